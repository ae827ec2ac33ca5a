#include "core/s3/server/clients.h"

#include "core/base/mem.h"
#include "core/wire/value.h"

struct connection {
    dfs_conn conn;
    struct s3_client *client;
    struct dfs_list link; /* client->connections */
};

/* The answer to a call, or an event that the client is owed. */
struct report {
    struct dfs_list link;
    struct s3_client *client;
    uint64_t call; /* 0: it is an event */
    struct dfs_event event;
    struct dfs_client_result result;
    struct dfs_w_item item;
    void *message;
    char words[];
};

static const struct dfs_env *outer(void *ctx)
{
    return ((struct s3_client *)ctx)->clients->env;
}

/* The network ------------------------------------------------------------------------------------------------------ */

static void forget(struct s3_clients *clients, dfs_conn conn)
{
    struct connection *connection = dfs_map_remove(&clients->connections, &conn);

    if (connection != NULL)
        dfs_list_remove(&connection->link);
    dfs_free(connection);
}

static dfs_conn on_connect(void *ctx, const struct dfs_addr *to, enum dfs_role role, const struct dfs_id *node,
                           void *user)
{
    struct connection *connection = dfs_alloc(sizeof *connection);

    connection->client = ctx;
    connection->conn = outer(ctx)->net->connect(outer(ctx)->ctx, to, role, node, user);
    dfs_list_push(&connection->client->connections, &connection->link);
    dfs_map_insert(&connection->client->clients->connections, connection);
    return connection->conn;
}

static void on_close(void *ctx, dfs_conn conn)
{
    forget(((struct s3_client *)ctx)->clients, conn);
    outer(ctx)->net->close(outer(ctx)->ctx, conn);
}

static void on_attach(void *ctx, dfs_conn conn, struct dfs_sink *sink, void *user)
{
    outer(ctx)->net->attach(outer(ctx)->ctx, conn, sink, user);
}

static void on_resume(void *ctx, dfs_conn conn)
{
    outer(ctx)->net->resume(outer(ctx)->ctx, conn);
}

static void on_send(void *ctx, dfs_conn conn, const void *head, size_t head_bytes, struct dfs_buf *bulk,
                    size_t bulk_offset, size_t bulk_bytes)
{
    outer(ctx)->net->send(outer(ctx)->ctx, conn, head, head_bytes, bulk, bulk_offset, bulk_bytes);
}

static void on_learned(void *ctx, const struct dfs_cluster_map *map)
{
    if (outer(ctx)->net->learned != NULL)
        outer(ctx)->net->learned(outer(ctx)->ctx, map);
}

static void on_random(void *ctx, uint32_t purpose, void *bytes, size_t count)
{
    outer(ctx)->rng->random(outer(ctx)->ctx, purpose, bytes, count);
}

static void on_trace(void *ctx, const struct dfs_trace *trace)
{
    outer(ctx)->trace->trace(outer(ctx)->ctx, trace);
}

/* Sources, sinks and answers --------------------------------------------------------------------------------------- */

static struct report *report_new(struct s3_client *client, const char *words)
{
    struct report *report = dfs_alloc_zero(sizeof *report + strlen(words) + 1);

    report->client = client;
    strcpy(report->words, words);
    dfs_list_push(&client->clients->reports, &report->link);
    return report;
}

static void report_free(struct report *report)
{
    dfs_free(report->message);
    dfs_free(report);
}

static struct dfs_event *owe(struct s3_client *client, enum dfs_event_kind kind, uint64_t token, enum dfs_status status)
{
    struct dfs_event *event = &report_new(client, "")->event;

    event->kind = kind;
    event->local.token = token;
    event->local.status = status;
    return event;
}

static struct s3_call *call_of(void *ctx, uint64_t id)
{
    return dfs_map_find(&((struct s3_client *)ctx)->clients->calls, &id);
}

static void on_pull(void *ctx, uint64_t source, uint64_t offset, struct dfs_buf *buf, size_t buf_offset, size_t length,
                    uint64_t token)
{
    const struct s3_call *call = call_of(ctx, source);

    /* A block that was lost after its bytes had left the window fails the upload. */
    if (call == NULL || (call->text == NULL && offset < s3_spool_begin(call->spool))) {
        (void)owe(ctx, DFS_EV_SOURCE, token, call == NULL ? DFS_ABORTED : DFS_BLOCK_LOST);
        return;
    }
    if (call->text != NULL)
        memcpy(buf->bytes + buf_offset, call->text->at + offset, length);
    for (size_t done = 0, count; call->text == NULL && done < length; done += count) {
        const uint8_t *bytes = s3_spool_at(call->spool, offset + done, length - done, &count);

        memcpy(buf->bytes + buf_offset + done, bytes, count);
    }
    owe(ctx, DFS_EV_SOURCE, token, DFS_OK)->local.count = length;
}

static void on_push(void *ctx, uint64_t sink, uint64_t offset, struct dfs_buf *buf, size_t buf_offset, size_t length,
                    uint64_t token)
{
    const struct s3_call *call = call_of(ctx, sink);

    if (call != NULL && call->text != NULL)
        s3_text_add_bytes(call->text, buf->bytes + buf_offset, length);
    else if (call != NULL && call->hash != NULL)
        s3_hash_add(call->hash, buf->bytes + buf_offset, length);
    else if (call != NULL)
        s3_spool_write(call->spool, call->spool_offset + offset, buf->bytes + buf_offset, length);
    (void)owe(ctx, DFS_EV_SINK, token, call != NULL ? DFS_OK : DFS_ABORTED);
}

static void on_finish(void *ctx, uint64_t sink, bool commit, uint64_t token)
{
    (void)sink, (void)commit;
    owe(ctx, DFS_EV_SINK, token, DFS_OK)->local.finished = true;
}

static void on_answer(void *ctx, uint64_t command, const void *answer)
{
    const struct dfs_client_result *result = answer;

    if (call_of(ctx, command) == NULL)
        return;
    struct report *report = report_new(ctx, result->words);

    if (result->message != NULL && result->number != DFS_MSG_GET_PLAN)
        report->message = dfs_message_copy(result->number, result->message);
    if (result->item != NULL)
        report->item = *result->item;
    report->item.name = report->item.target = dfs_text_of("");
    report->call = command;
    report->result = *result;
    report->result.words = report->words;
    report->result.message = report->message;
    report->result.item = result->item != NULL ? &report->item : NULL;
}

static const struct dfs_net_ops net_ops = {.connect = on_connect,
                                           .close = on_close,
                                           .attach = on_attach,
                                           .resume = on_resume,
                                           .send = on_send,
                                           .learned = on_learned};
static const struct dfs_local_ops local_ops = {
    .pull = on_pull, .push = on_push, .finish = on_finish, .answer = on_answer};
static const struct dfs_rng_ops rng_ops = {.random = on_random};

/* Clients ---------------------------------------------------------------------------------------------------------- */

static void step(struct s3_client *client, struct dfs_event event)
{
    event.mono = client->clients->tick.mono;
    event.wall = client->clients->tick.wall;
    client->deadline = dfs_client_step(client->machine, &event);
}

void s3_clients_init(struct s3_clients *clients, const struct dfs_env *env, const struct dfs_client_config *config)
{
    *clients = (struct s3_clients){.env = env, .config = config, .trace = {on_trace, env->trace->stays}};
    dfs_list_init(&clients->all);
    dfs_list_init(&clients->reports);
    dfs_map_init(&clients->connections, offsetof(struct connection, conn), sizeof(dfs_conn), 0);
    dfs_map_init(&clients->calls, offsetof(struct s3_call, id), sizeof(uint64_t), 0);
}

void s3_clients_close(struct s3_clients *clients)
{
    dfs_list_each(at, &clients->all)
    {
        struct s3_client *client = dfs_container_of(at, struct s3_client, link);

        dfs_client_free(client->machine);
        dfs_list_each(open, &client->connections)
        {
            dfs_free(dfs_container_of(open, struct connection, link));
        }
        dfs_free(client);
    }
    dfs_list_each(at, &clients->reports)
    {
        report_free(dfs_container_of(at, struct report, link));
    }
    dfs_map_close(&clients->connections);
    dfs_map_close(&clients->calls);
}

struct s3_client *s3_client_new(struct s3_clients *clients)
{
    struct s3_client *client = dfs_alloc_zero(sizeof *client);
    const struct dfs_env env = {
        .ctx = client, .net = &net_ops, .local = &local_ops, .rng = &rng_ops, .trace = &clients->trace};

    client->clients = clients;
    client->deadline = DFS_NEVER;
    dfs_list_init(&client->connections);
    dfs_list_push(&clients->all, &client->link);
    client->machine = dfs_client_new(clients->config, &env);
    return client;
}

void s3_clients_on_event(struct s3_clients *clients, const struct dfs_event *event)
{
    clients->tick = (struct dfs_event){.kind = DFS_EV_TICK, .mono = event->mono, .wall = event->wall};
    if (event->kind == DFS_EV_ACCEPT)
        clients->env->net->close(clients->env->ctx, event->net.conn);
    if (event->kind != DFS_EV_OPEN && event->kind != DFS_EV_RECV && event->kind != DFS_EV_SENT &&
        event->kind != DFS_EV_CLOSED)
        return;
    const struct connection *connection = dfs_map_find(&clients->connections, &event->net.conn);

    DFS_ASSERT(connection != NULL);
    step(connection->client, *event);
    if (event->kind == DFS_EV_CLOSED)
        forget(clients, event->net.conn);
}

void s3_clients_run(struct s3_clients *clients)
{
    struct dfs_list *first;

    dfs_list_each(at, &clients->all)
    {
        struct s3_client *client = dfs_container_of(at, struct s3_client, link);

        if (client->deadline <= clients->tick.mono)
            step(client, clients->tick);
    }
    while ((first = dfs_list_pop(&clients->reports)) != NULL) {
        struct report *report = dfs_container_of(first, struct report, link);
        struct s3_call *call = dfs_map_remove(&clients->calls, &report->call);

        if (report->call == 0) {
            step(report->client, report->event);
        } else if (call != NULL) {
            call->id = 0;
            call->done(call, &report->result);
        }
        report_free(report);
    }
}

dfs_time_ns s3_clients_deadline(const struct s3_clients *clients)
{
    dfs_time_ns deadline = DFS_NEVER;

    for (const struct dfs_list *at = clients->all.next; at != &clients->all; at = at->next)
        deadline = dfs_time_min(deadline, dfs_container_of_const(at, struct s3_client, link)->deadline);
    return deadline;
}

/* Calls ------------------------------------------------------------------------------------------------------------ */

static void command(struct s3_client *client, uint64_t id, enum dfs_client_command code, const void *argument)
{
    if (!client->clients->is_closing)
        step(client, (struct dfs_event){.kind = DFS_EV_COMMAND, .command = {id, code, argument}});
}

void s3_call_start(struct s3_client *client, struct s3_call *call, enum dfs_client_command code, const void *argument,
                   s3_call_done done)
{
    struct dfs_client_put put;
    struct dfs_client_get get;

    DFS_ASSERT(call->id == 0);
    call->id = ++client->clients->last_id;
    call->client = client;
    call->done = done;
    dfs_map_insert(&client->clients->calls, call);
    if (code == DFS_CLIENT_PUT) {
        put = *(const struct dfs_client_put *)argument;
        put.source = call->id;
        argument = &put;
    } else if (code == DFS_CLIENT_GET) {
        get = *(const struct dfs_client_get *)argument;
        get.sink = call->id;
        argument = &get;
    }
    command(client, call->id, code, argument);
}

void s3_call_cancel(struct s3_call *call)
{
    const struct dfs_client_cancel cancel = {call->id};

    if (call->id == 0)
        return;
    (void)dfs_map_remove(&call->client->clients->calls, &call->id);
    call->id = 0;
    s3_client_tell(call->client, DFS_CLIENT_CANCEL, &cancel);
}

void s3_client_tell(struct s3_client *client, enum dfs_client_command code, const void *argument)
{
    command(client, ++client->clients->last_id, code, argument);
}

struct dfs_m_look s3_look_request(const char *path, bool is_directory)
{
    return (struct dfs_m_look){
        .path = dfs_text_of(path), .kind = is_directory ? DFS_KIND_FOLDER : DFS_KIND_FILE, .is_object = 1};
}

bool s3_is_absent(enum dfs_status status)
{
    return status == DFS_NOT_FOUND || status == DFS_NOT_A_FOLDER || status == DFS_IS_A_FOLDER;
}
