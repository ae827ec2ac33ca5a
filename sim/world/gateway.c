#include "sim/world/gateway.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <ctype.h>
#include <string.h>

#define KEY(name, grants, id) \
    {.user = (name), \
     .password = "password-" name, \
     .scope = (grants), \
     .key = id, \
     .secret = "secret/of+" id "-0123456789"}

const struct dfs_auth_user sim_access_keys[SIM_KEY_COUNT] = {
    [SIM_KEY_OWNER] = KEY("s3-owner", "rwa:/", "DFSOWNER000000000001"),
    [SIM_KEY_SPARE] = KEY("s3-owner", "rwa:/", "DFSOWNER000000000002"),
    [SIM_KEY_WRITER] = KEY("s3-writer", "r:/s3/shared rw:/s3/shared/f0 rw:/elsewhere", "DFSWRITER00000000001"),
    [SIM_KEY_READER] = KEY("s3-reader", "r:/", "DFSREADER00000000001"),
};

/* A command of the host to itself: the client of this exchange has something to do. */
#define WAKE 1000

struct sim_gateway {
    struct sim_node *node;
    struct dfs_s3 *s3; /* NULL while the host is down */
    struct dfs_list exchanges;
    struct dfs_list due;
    uint64_t ids;
    uint64_t open, most_open;      /* exchanges */
    const struct dfs_event *event; /* of the present step */
    dfs_time_ns deadline;
};

struct sim_gateway *sim_gateway_new(struct sim_node *node)
{
    struct sim_gateway *gateway = dfs_alloc_zero(sizeof *gateway);

    gateway->node = node;
    dfs_list_init(&gateway->exchanges);
    dfs_list_init(&gateway->due);
    return gateway;
}

const struct dfs_s3 *sim_gateway_machine(const struct sim_node *node)
{
    return node->gateway->s3;
}

const struct sim_exchange *sim_gateway_oldest(const struct sim_node *node)
{
    const struct dfs_list *all = &node->gateway->exchanges;

    return dfs_list_empty(all) ? NULL : dfs_container_of_const(all->next, struct sim_exchange, own.link);
}

uint64_t sim_gateway_most_open(const struct sim_node *node)
{
    return node->gateway->most_open;
}

static void command(struct sim_gateway *gateway, uint64_t id, enum dfs_s3_command code, const void *argument)
{
    const struct dfs_event event = {.kind = DFS_EV_COMMAND,
                                    .mono = gateway->event->mono,
                                    .wall = gateway->event->wall,
                                    .command = {.id = id, .code = code, .argument = argument}};

    gateway->deadline = dfs_s3_step(gateway->s3, &event);
}

/* Exchanges -------------------------------------------------------------------------------------------------------- */

static void end(struct sim_exchange *exchange)
{
    exchange->own.gateway->open--;
    dfs_list_remove(&exchange->own.link);
    dfs_list_remove(&exchange->own.of_due);
    exchange->ended(exchange);
    dfs_conf_text_close(&exchange->fields);
    dfs_free(exchange->bytes);
    exchange->bytes = NULL;
}

/* This and the other functions that move an exchange return whether it can continue at once. */
static bool disconnect(struct sim_exchange *exchange)
{
    command(exchange->own.gateway, exchange->own.id, DFS_S3_CLOSE, NULL);
    end(exchange);
    return false;
}

static void wake(void *arg, struct sim_world *world)
{
    const struct sim_exchange *exchange = arg;

    (void)world;
    if (dfs_list_linked(&exchange->own.link))
        (void)sim_host_command(exchange->own.gateway->node->host, exchange->own.id, WAKE, NULL, 0);
}

static bool wait_for(struct sim_exchange *exchange, dfs_duration_ns time)
{
    struct sim_world *world = exchange->own.gateway->node->cluster->world;

    if (time == 0)
        return true;
    exchange->own.resumes_at = sim_world_now(world) + time;
    sim_world_call(world, exchange->own.resumes_at, wake, exchange);
    return false;
}

static bool has_trouble(const struct sim_pace *pace)
{
    return pace->disconnects || pace->stall_ns > 0;
}

static bool make_trouble(struct sim_exchange *exchange, struct sim_pace *pace)
{
    const dfs_duration_ns stall_ns = pace->stall_ns;

    pace->stall_ns = 0;
    return pace->disconnects ? disconnect(exchange) : wait_for(exchange, stall_ns);
}

static size_t next_piece(const struct sim_pace *pace, size_t done, size_t possible)
{
    const size_t count = pace->piece_bytes > 0 ? dfs_min(pace->piece_bytes, possible) : possible;

    return has_trouble(pace) ? dfs_min(count, pace->trouble_at - done) : count;
}

static bool send_body(struct sim_exchange *exchange, size_t room)
{
    const size_t sent = exchange->own.sent;

    if (exchange->own.has_sent_all)
        return false;
    if (has_trouble(&exchange->sending) && sent == exchange->sending.trouble_at)
        return make_trouble(exchange, &exchange->sending);
    if (sent == exchange->body_bytes) {
        exchange->own.has_sent_all = true;
        command(exchange->own.gateway, exchange->own.id, DFS_S3_BODY_END, NULL);
        return true;
    }
    const size_t count = next_piece(&exchange->sending, sent, dfs_min(room, exchange->body_bytes - sent));

    if (count == 0)
        return false;
    exchange->own.sent += count;
    command(exchange->own.gateway, exchange->own.id, DFS_S3_BODY, &(struct dfs_s3_bytes){exchange->body + sent, count});
    return wait_for(exchange, exchange->sending.pause_ns);
}

static void read_head(struct sim_exchange *exchange, const struct dfs_s3_view *view)
{
    exchange->status = view->status;
    exchange->length = view->length;
    for (size_t i = 0; i < view->fields_count; i++) {
        const size_t from = exchange->fields.count;

        dfs_conf_text_add(&exchange->fields, "\n%s:%s", view->fields[i].name, view->fields[i].value);
        for (char *at = exchange->fields.bytes + from; *at != ':'; at++)
            *at = (char)tolower((unsigned char)*at);
    }
}

static bool read_body(struct sim_exchange *exchange, const struct dfs_s3_view *view)
{
    exchange->is_broken = view->is_broken;
    exchange->is_complete = !view->is_broken && view->is_complete && view->count == 0;
    if (exchange->is_broken || exchange->is_complete)
        return disconnect(exchange);
    if (has_trouble(&exchange->reading) && exchange->count == exchange->reading.trouble_at)
        return make_trouble(exchange, &exchange->reading);
    const size_t count = next_piece(&exchange->reading, exchange->count, view->count);

    if (count == 0)
        return false;
    exchange->bytes = dfs_realloc_array(exchange->bytes, exchange->count + count + 1, 1);
    memcpy(exchange->bytes + exchange->count, view->bytes, count);
    exchange->count += count;
    exchange->bytes[exchange->count] = '\0';
    command(exchange->own.gateway, exchange->own.id, DFS_S3_SENT, &(struct dfs_s3_bytes){.count = count});
    return wait_for(exchange, exchange->reading.pause_ns);
}

/* Called at each change of the exchange. The gateway may restart its timer then, so each wait counts on its own. */
static void note_wait(struct sim_exchange *exchange)
{
    const dfs_time_ns now = sim_world_now(exchange->own.gateway->node->cluster->world);
    struct dfs_s3_view view;

    dfs_s3_view(exchange->own.gateway->s3, exchange->own.id, &view);
    const bool awaits_client =
        !view.is_broken && (view.status == 0 ? view.room > 0 && !exchange->own.has_sent_all : view.count > 0);
    const bool is_same_wait =
        awaits_client && exchange->own.awaited_since != 0 && view.status == exchange->own.awaited_status;

    if (is_same_wait)
        exchange->waited_ns = dfs_max(exchange->waited_ns, now - exchange->own.awaited_since);
    exchange->own.awaited_since = awaits_client ? now : 0;
    exchange->own.awaited_status = view.status;
}

static bool advance(struct sim_exchange *exchange)
{
    struct sim_gateway *gateway = exchange->own.gateway;
    struct dfs_s3_view view;

    if (exchange->own.has_begun)
        note_wait(exchange);
    if (sim_world_now(gateway->node->cluster->world) < exchange->own.resumes_at)
        return false;
    if (!exchange->own.has_begun)
        command(gateway, exchange->own.id, DFS_S3_REQUEST, &exchange->head);
    exchange->own.has_begun = true;
    dfs_s3_view(gateway->s3, exchange->own.id, &view);
    if (view.status == 0 && !view.is_broken)
        return send_body(exchange, view.room);
    if (exchange->status == 0)
        read_head(exchange, &view);
    return read_body(exchange, &view);
}

static void mark_due(void *arg, uint64_t id, const void *result)
{
    struct sim_gateway *gateway = ((struct sim_node *)arg)->gateway;

    (void)result;
    dfs_list_each(at, &gateway->exchanges)
    {
        struct sim_exchange *exchange = dfs_container_of(at, struct sim_exchange, own.link);

        if (exchange->own.id == id && !dfs_list_linked(&exchange->own.of_due))
            dfs_list_push(&gateway->due, &exchange->own.of_due);
    }
}

void sim_gateway_send(struct sim_node *node, struct sim_exchange *exchange)
{
    DFS_ASSERT(sim_host_is_up(node->host));
    exchange->own.gateway = node->gateway;
    exchange->own.id = ++node->gateway->ids;
    dfs_list_init(&exchange->own.of_due);
    dfs_list_push(&node->gateway->exchanges, &exchange->own.link);
    node->gateway->open++;
    node->gateway->most_open = dfs_max(node->gateway->most_open, node->gateway->open);
    wake(exchange, NULL);
}

void sim_gateway_down(struct sim_node *node)
{
    for (struct dfs_list *at; (at = dfs_list_first(&node->gateway->exchanges)) != NULL;)
        end(dfs_container_of(at, struct sim_exchange, own.link));
}

/* The machine ------------------------------------------------------------------------------------------------------ */

static void *create(void *arg, const struct dfs_env *env)
{
    struct sim_node *node = arg;
    struct dfs_s3_config config = {
        .client = node->config.client, .limits = node->cluster->options.s3_limits, .anonymous = DFS_S3_ANONYMOUS_WRITE};

    config.client.map = *sim_host_map(node->host);
    node->gateway->s3 = dfs_s3_new(&config, env);
    return node->gateway;
}

static dfs_time_ns step(void *machine, const struct dfs_event *event)
{
    static const struct dfs_client_token login = {
        .token = "", .user = SIM_GATEWAY_USER, .secret = SIM_GATEWAY_PASSWORD};
    struct sim_gateway *gateway = machine;

    gateway->event = event;
    if (event->kind == DFS_EV_COMMAND && event->command.code == WAKE)
        mark_due(gateway->node, event->command.id, NULL);
    else
        gateway->deadline = dfs_s3_step(gateway->s3, event);
    if (event->kind == DFS_EV_START)
        command(gateway, 0, DFS_S3_LOGIN, &login);
    for (struct dfs_list *at; (at = dfs_list_pop(&gateway->due)) != NULL;) {
        while (advance(dfs_container_of(at, struct sim_exchange, own.of_due)))
            continue;
    }
    return gateway->deadline;
}

static void destroy(void *machine)
{
    struct sim_gateway *gateway = machine;

    dfs_s3_free(gateway->s3);
    gateway->s3 = NULL;
}

const struct sim_machine_ops sim_gateway_ops = {create, step, destroy};
const struct sim_local_ops sim_gateway_local = {.answer = mark_due};
