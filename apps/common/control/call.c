#include "apps/common/control/call.h"

#include "apps/common/control/moves.h"
#include "apps/common/os/waiting.h"
#include "core/base/minmax.h"
#include "core/wire/link.h"
#include "core/wire/version.h"
#include "net_real/endpoint.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#define RETRY_PAUSE_US 500000

struct page {
    struct control_servers *listed;
    struct control_servers *revoked;
    struct dfs_m_nodes_2 ask;
    bool has_more;
};

struct loss {
    struct dfs_m_without ask;
    uint64_t blocks;
};

struct call {
    const struct control_route *route;
    uint32_t number;
    const void *body;
    json_t **ret_json;               /* for CONTROL */
    struct control_hosts *ret_hosts; /* for HOSTS */
    struct page *page;               /* for NODES_2 */
    struct loss *loss;               /* for WITHOUT */
    char *ret_keys;                  /* for SETTINGS */
    control_take take;               /* for any other request */
    void *ctx;
    struct dfs_why *why;

    struct dfs_real *real;
    struct dfs_env env;
    struct dfs_links links;
    struct dfs_link link;
    uint32_t request;
    dfs_time_ns deadline;
    bool is_done;
    enum dfs_status status;
};

static void finish(struct call *call, enum dfs_status status, struct dfs_text words)
{
    if (words.count == 0)
        words = dfs_text_of(dfs_status_words(status));
    if (status != DFS_OK)
        dfs_why_set(call->why, "%.*s", (int)words.count, words.at);
    call->status = status;
    call->is_done = true;
    dfs_link_close(&call->link);
    dfs_real_stop(call->real);
}

static void fail(struct call *call, enum dfs_status status, const char *reason)
{
    char address[DFS_ADDRESS_TEXT_BYTES];
    struct dfs_why why;

    dfs_address_print(&call->route->to, address);
    dfs_why_set(&why, "%s at %s: %s", call->number == DFS_MSG_CONTROL ? "dfs-control" : "dfs-meta", address, reason);
    finish(call, status, dfs_text_of(why.text));
}

static void start(struct call *call, dfs_time_ns now)
{
    const bool is_agent = call->number == DFS_MSG_CONTROL;
    const struct dfs_m_hello hello = dfs_version_hello(dfs_text_of(""), 0);
    struct dfs_id operation;
    struct dfs_m_set_hosts change;
    const void *body = call->body;

    call->deadline = dfs_time_add(now, call->route->timeout_ns);
    dfs_link_connect(&call->link, &call->env, NULL, &call->links, &call->route->to,
                     is_agent ? DFS_ROLE_AUTH : DFS_ROLE_META, call->route->node, call);
    if (!is_agent)
        dfs_link_send(&call->link, dfs_link_request(&call->link), DFS_MSG_HELLO, &hello);
    if (call->number == DFS_MSG_SET_HOSTS) {
        call->env.rng->random(call->env.ctx, DFS_RNG_ID, operation.bytes, sizeof operation.bytes);
        change = *(const struct dfs_m_set_hosts *)body;
        change.operation = operation;
        body = &change;
    }
    call->request = dfs_link_request(&call->link);
    dfs_link_send(&call->link, call->request, call->number, body);
}

static void take_page(struct page *page, const struct dfs_m_nodes_2_page *message)
{
    for (uint32_t i = 0; i < message->servers_count; i++) {
        const uint32_t flags = i < message->flags_count ? message->flags[i].value : 0;

        if ((flags & DFS_SERVER_REVOKED) != 0)
            CONTROL_ADD(*page->revoked, control_server_of(&message->servers[i], flags));
        else
            CONTROL_ADD(*page->listed, control_server_of(&message->servers[i], flags));
        page->ask.after = message->servers[i].node;
    }
    page->has_more = message->more != 0 && message->servers_count > 0;
}

static void take_loss(struct loss *loss, const struct dfs_m_without_page *page)
{
    loss->blocks += dfs_max(dfs_max(page->nowhere_else, page->unreadable), page->disputed);
    loss->ask.next = page->next;
}

static void on_message(struct call *call, const struct dfs_incoming *in)
{
    const union dfs_any_message *m = in->body;
    const struct dfs_text none = dfs_text_of("");

    if (in->number == DFS_MSG_STATUS && m->status.status != DFS_OK) {
        finish(call, (enum dfs_status)m->status.status, m->status.words);
    } else if (in->request != call->request) {
        return; /* the welcome, or a cluster map */
    } else if (call->take != NULL && call->take(call->ctx, in->number, m)) {
        finish(call, DFS_OK, none);
    } else if (in->number == DFS_MSG_CONTROL_DONE && call->ret_json != NULL) {
        *call->ret_json = json_loadb(m->control_done.json.at, m->control_done.json.count, 0, NULL);
        finish(call, *call->ret_json != NULL ? DFS_OK : DFS_BAD_REQUEST, none);
    } else if (in->number == DFS_MSG_HOSTS_DONE && call->ret_hosts != NULL) {
        control_hosts_from_wire(&m->hosts_done, call->ret_hosts);
        finish(call, DFS_OK, none);
    } else if (in->number == DFS_MSG_NODES_2_PAGE && call->page != NULL) {
        take_page(call->page, &m->nodes_2_page);
        finish(call, DFS_OK, none);
    } else if (in->number == DFS_MSG_WITHOUT_PAGE && call->loss != NULL) {
        take_loss(call->loss, &m->without_page);
        finish(call, DFS_OK, none);
    } else if (in->number == DFS_MSG_CHANGED && call->number == DFS_MSG_SET_HOSTS) {
        finish(call, (enum dfs_status)m->changed.status, m->changed.words);
    } else if (in->number == DFS_MSG_SETTINGS_DONE && call->ret_keys != NULL) {
        const struct dfs_text keys = m->settings_done.backup_recipient;

        (void)snprintf(call->ret_keys, DFS_RECIPIENT_BYTES_MAX + 1, "%.*s", (int)keys.count,
                       keys.count > 0 ? keys.at : "");
        finish(call, DFS_OK, none);
    } else if (call->number == DFS_MSG_REPORT_SERVICE ||
               (in->number == DFS_MSG_STATUS && call->number == DFS_MSG_HAND_OVER)) {
        finish(call, DFS_OK, none);
    } else {
        fail(call, DFS_BAD_REQUEST, "unexpected response");
    }
}

static void on_recv(struct call *call)
{
    struct dfs_incoming in;
    enum dfs_status status;

    while (!call->is_done && (status = dfs_link_take(&call->link, &in)) != DFS_UNAVAILABLE) {
        if (status == DFS_OK)
            on_message(call, &in);
        else
            fail(call, status, "invalid response");
    }
}

static dfs_time_ns step(void *machine, const struct dfs_event *event)
{
    struct call *call = machine;

    if (call->is_done)
        return DFS_NEVER;
    if (event->kind == DFS_EV_START) {
        start(call, event->mono);
    } else if (event->kind == DFS_EV_OPEN) {
        dfs_link_opened(&call->link, event->net.peer);
    } else if (event->kind == DFS_EV_RECV) {
        on_recv(call);
    } else if (event->kind == DFS_EV_CLOSED) {
        dfs_link_closed(&call->link);
        fail(call, DFS_UNREACHABLE,
             event->net.status != DFS_OK && event->net.words != NULL ? event->net.words : "connection closed");
    } else if (event->mono >= call->deadline) {
        fail(call, DFS_TIMEOUT, "no response");
    }
    dfs_links_resume_due(&call->links);
    return call->is_done ? DFS_NEVER : call->deadline;
}

static enum dfs_status run(struct call *call)
{
    char words[DFS_WORDS_BYTES_MAX] = "";
    struct dfs_real_config config;

    dfs_real_config_init(&config);
    config.role = DFS_ROLE_CLIENT;
    config.ca = call->route->ca;
    config.certificate = call->route->certificate;
    config.key = call->route->key;
    config.disk_threads = 1;
    call->status = dfs_real_new(&config, words, &call->real);
    if (call->status != DFS_OK) {
        dfs_why_set(call->why, "%s", words);
        return call->status;
    }
    call->env = dfs_real_env(call->real);
    dfs_links_init(&call->links);
    dfs_real_run(call->real, step, call);
    dfs_links_close(&call->links);
    dfs_real_free(call->real);
    return call->status;
}

struct dfs_addr control_own_address(struct dfs_addr listen)
{
    static const uint8_t any_v6[16];
    static const uint8_t any_v4[16] = {[10] = 0xff, [11] = 0xff};

    if (memcmp(listen.ip, any_v4, sizeof any_v4) != 0 && memcmp(listen.ip, any_v6, sizeof any_v6) != 0)
        return listen;
    return (struct dfs_addr){.ip = {[10] = 0xff, [11] = 0xff, [12] = 127, [15] = 1}, .port = listen.port};
}

struct control_route control_route_to(const struct control_local *local, const struct control_host *host)
{
    const struct control_host own = control_local_entry(local, control_own_address(local->auth_listen));

    return (struct control_route){.ca.path = local->ca.text,
                                  .certificate.path = local->certificate.text,
                                  .key.path = local->key.text,
                                  .to = control_address(host != NULL ? host : &own, CONTROL_PORT_AGENT),
                                  .node = host != NULL ? &host->auth_node : &local->auth.node,
                                  .timeout_ns = host != NULL ? CONTROL_CALL_NS : CONTROL_COMMAND_NS};
}

static dfs_duration_ns patience_for(const struct control_route *route, enum dfs_status status)
{
    const bool is_silent = status == DFS_UNREACHABLE || status == DFS_TIMEOUT;

    /* A handover of the primary auth server may follow a failover. */
    if (route->patience == CONTROL_THROUGH_START && status == DFS_PRECONDITION_FAILED)
        return 3 * CONTROL_RETRY_NS;
    if (route->patience == CONTROL_THROUGH_START && is_silent)
        return CONTROL_RETRY_NS;
    if (route->patience != CONTROL_ONCE && status == DFS_UNAVAILABLE)
        return CONTROL_RETRY_NS;
    return 0;
}

static enum dfs_status ask(const struct control_route *route, const char *verb, json_t *take_request,
                           json_t **ret_reply, struct dfs_why *ret_why)
{
    const dfs_time_ns began = dfs_real_mono();
    struct dfs_waiting *waiting = nullptr;
    enum dfs_status status;

    (void)json_object_set_new(take_request, "verb", json_string(verb));
    char *text = json_dumps(take_request, JSON_COMPACT);
    struct dfs_m_control message = {.json = dfs_text_of(text)};

    if (route->token != nullptr) {
        message.user = dfs_text_of(route->token);
        message.secret = dfs_text_of(route->secret);
    }
    if (route->waiting != nullptr)
        waiting = dfs_waiting_start("%s", route->waiting);
    for (;; (void)usleep(RETRY_PAUSE_US)) {
        status = run(&(struct call){
            .route = route, .number = DFS_MSG_CONTROL, .body = &message, .ret_json = ret_reply, .why = ret_why});
        if (dfs_real_mono() - began >= patience_for(route, status))
            break;
    }
    dfs_waiting_stop(waiting);
    free(text);
    json_decref(take_request);
    return status;
}

static enum dfs_status refuse_reply(struct dfs_why *ret_why)
{
    dfs_why_set(ret_why, "invalid response from dfs-control; install the same version of dfs on both hosts");
    return DFS_BAD_REQUEST;
}

#define RECORD(...)
#define REQUEST(name, ...) \
    enum dfs_status control_ask_##name(const struct control_route *route, \
                                       const struct control_##name##_request *request, \
                                       struct control_##name##_reply *ret_reply, struct dfs_why *ret_why) \
    { \
        static const struct control_##name##_request nothing; \
        CONTROL_SCOPED(name##_reply) unwanted = {}; \
        json_t *json = nullptr; \
        if (request == nullptr) \
            request = &nothing; \
        if (ret_reply == nullptr) \
            ret_reply = &unwanted; \
        const enum dfs_status status = ask(route, #name, control_write_##name##_request(request), &json, ret_why); \
        control_close_##name##_reply(ret_reply); \
        *ret_reply = control_read_##name##_reply(json); \
        if (ret_reply->is_malformed) \
            return refuse_reply(ret_why); \
        return status; \
    }
#include "apps/common/control/schema.def"

bool control_port_accepts(const struct dfs_addr *addr)
{
    static const struct timeval timeout = {.tv_sec = 1};
    struct sockaddr_storage system;
    const socklen_t bytes = dfs_endpoint_to_system(addr, &system);
    const int fd = socket(system.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return true; /* that says nothing about the peer */
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
    const bool is_connected = connect(fd, (const struct sockaddr *)&system, bytes) == 0;

    (void)close(fd);
    return is_connected;
}

/* Calls the metadata server of a host; -1: this host's. */
static enum dfs_status call_meta(const struct control_local *local, const struct control_hosts *hosts, int host,
                                 struct call call)
{
    const struct dfs_id node = host >= 0 ? hosts->at[host].meta_node : local->node;
    struct control_route route = control_route_to(local, NULL);

    route.to = control_own_address(local->meta_listen);
    /* Once the journal is in etcd, a server with a loopback address listens only there. */
    if (host >= 0 && (!dfs_id_equal(&node, &local->node) || dfs_address_is_loopback(&hosts->at[host].meta)))
        route.to = hosts->at[host].meta;
    route.node = &node;
    route.timeout_ns = CONTROL_CALL_NS;
    call.route = &route;
    return run(&call);
}

enum dfs_status control_fetch_hosts(const struct control_local *local, struct control_hosts *hosts,
                                    struct dfs_why *ret_why)
{
    static const struct dfs_m_hosts message;
    struct dfs_why why;
    struct call call = {.number = DFS_MSG_HOSTS, .body = &message, .ret_hosts = hosts, .why = &why};
    const int last = control_find_node(hosts, &hosts->leader);
    bool is_fetched = call_meta(local, hosts, last, call) == DFS_OK;

    call.why = NULL;
    for (int i = 0; i < hosts->count && !is_fetched; i++)
        is_fetched =
            i != last && !control_is(&hosts->at[i], DFS_HOST_WITNESS) && call_meta(local, hosts, i, call) == DFS_OK;
    if (is_fetched)
        control_moves_apply(local->directory, hosts);
    else
        dfs_why_set(ret_why, "no metadata leader responds (%s)", why.text);
    return is_fetched ? DFS_OK : DFS_UNAVAILABLE;
}

enum dfs_status control_fetch_servers(const struct control_local *local, const struct control_hosts *hosts,
                                      struct control_servers *listed, struct control_servers *revoked,
                                      struct dfs_why *ret_why)
{
    struct page page = {.listed = listed, .revoked = revoked, .ask.with_revoked = true, .has_more = true};
    enum dfs_status status = DFS_OK;

    while (status == DFS_OK && page.has_more)
        status = call_meta(local, hosts, control_find_node(hosts, &hosts->leader),
                           (struct call){.number = DFS_MSG_NODES_2, .body = &page.ask, .page = &page, .why = ret_why});
    return status == DFS_OK ? DFS_OK : DFS_UNAVAILABLE;
}

enum dfs_status control_count_loss(const struct control_local *local, const struct control_hosts *hosts,
                                   struct control_server *server, struct dfs_why *ret_why)
{
    struct dfs_w_member member = {.node = server->node};
    struct loss loss = {.ask = {.nodes = &member, .nodes_count = 1}};
    enum dfs_status status;

    do
        status = call_meta(local, hosts, control_find_node(hosts, &hosts->leader),
                           (struct call){.number = DFS_MSG_WITHOUT, .body = &loss.ask, .loss = &loss, .why = ret_why});
    while (status == DFS_OK && loss.ask.next != 0);
    server->is_dispensable = status == DFS_OK && loss.blocks == 0;
    return status == DFS_OK ? DFS_OK : DFS_UNAVAILABLE;
}

enum dfs_status control_store_hosts(const struct control_local *local, struct control_hosts *hosts,
                                    struct dfs_why *ret_why)
{
    struct dfs_w_host list[DFS_METADATA_MAX];
    const struct dfs_m_set_hosts message = {
        .revision = hosts->revision, .flags = hosts->flags, .hosts = list, .hosts_count = (uint32_t)hosts->count};

    for (int i = 0; i < hosts->count; i++) {
        const struct control_host *host = &hosts->at[i];

        list[i] = (struct dfs_w_host){.name = dfs_text_of(host->name),
                                      .flags = host->flags,
                                      .meta_node = host->meta_node,
                                      .meta = host->meta,
                                      .auth_node = host->auth_node,
                                      .auth = host->auth,
                                      .etcd = host->etcd,
                                      .etcd_member = host->member};
    }
    const enum dfs_status status =
        call_meta(local, hosts, control_find_node(hosts, &hosts->leader),
                  (struct call){.number = DFS_MSG_SET_HOSTS, .body = &message, .why = ret_why});

    hosts->revision += status == DFS_OK;
    return status;
}

enum dfs_status control_hand_over(const struct control_local *local, const struct control_hosts *hosts, int to,
                                  struct dfs_why *ret_why)
{
    const struct dfs_m_hand_over message = {.node = hosts->at[to].meta_node};

    return call_meta(local, hosts, control_find_node(hosts, &hosts->leader),
                     (struct call){.number = DFS_MSG_HAND_OVER, .body = &message, .why = ret_why});
}

static enum dfs_status call_address(const struct control_local *local, struct dfs_addr to, struct call call)
{
    struct control_route route = control_route_to(local, NULL);

    route.to = to;
    route.node = NULL;
    route.timeout_ns = CONTROL_CALL_NS;
    call.route = &route;
    return run(&call);
}

enum dfs_status control_call_meta(const struct control_local *local, struct dfs_addr to, uint32_t number,
                                  const void *body, control_take take, void *ctx)
{
    return call_address(local, to, (struct call){.number = number, .body = body, .take = take, .ctx = ctx});
}

enum dfs_status control_fetch_recipient(const struct control_local *local, struct dfs_addr to,
                                        char ret_keys[DFS_RECIPIENT_BYTES_MAX + 1])
{
    static const struct dfs_m_settings message;

    return call_address(local, to, (struct call){.number = DFS_MSG_SETTINGS, .body = &message, .ret_keys = ret_keys});
}

enum dfs_status control_fetch_servers_at(const struct control_local *local, struct dfs_addr to,
                                         struct control_servers *listed)
{
    struct page page = {.listed = listed, .revoked = listed, .has_more = true};
    enum dfs_status status = DFS_OK;

    while (status == DFS_OK && page.has_more)
        status = call_address(local, to, (struct call){.number = DFS_MSG_NODES_2, .body = &page.ask, .page = &page});
    return status;
}

void control_report_service(const struct control_local *local, struct dfs_addr to,
                            const struct dfs_m_report_service *report)
{
    (void)call_address(local, to, (struct call){.number = DFS_MSG_REPORT_SERVICE, .body = report});
}
