/*
 * replies: every request gets one reply, unless its connection closes. No machine considers another's message
 * malformed, no send queue overflows, and texts for people are readable.
 *
 * A retry hides a lost reply, and a time limit would fail under overload. So a reply counts as lost when the server has
 * had no work left since the request arrived, and then replies to another one on the same connection.
 */
#include "core/base/mem.h"
#include "core/data/data_internal.h"
#include "core/meta/server/parked.h"
#include "core/meta/server/reply.h"
#include "core/wire/object_version.h"
#include "sim/checkers/checkers.h"
#include "sim/world/exemptions.h"

struct request {
    struct dfs_list link;
    uint32_t id;
    uint32_t number;
    dfs_time_ns arrived_at;
    bool is_optional; /* it need not get a reply */
    bool may_exceed_retention;
};

/* The end of a connection at which requests arrive. */
struct end {
    uint64_t key[2]; /* connection, host */
    struct dfs_list link;
    struct dfs_list requests; /* without a reply, oldest first */
};

struct state {
    struct dfs_map by_key;
    struct dfs_list ends;
    dfs_time_ns *idle_at; /* by host: its last step that left no work */
};

static void init(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    dfs_map_init(&state->by_key, offsetof(struct end, key), sizeof(uint64_t[2]), 0);
    dfs_list_init(&state->ends);
    state->idle_at = dfs_alloc_zero_array(sim_hosts_count(sim_scenario_hosts(run->scenario)), sizeof *state->idle_at);
}

static struct end *end_find(struct state *state, uint64_t conn, const struct sim_host *host)
{
    return dfs_map_find(&state->by_key, (uint64_t[]){conn, sim_host_index(host)});
}

static void end_free(struct state *state, struct end *end)
{
    dfs_list_each(at, &end->requests) dfs_free(dfs_container_of(at, struct request, link));
    dfs_list_remove(&end->link);
    (void)dfs_map_remove(&state->by_key, end->key);
    dfs_free(end);
}

static void close_state(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    (void)run;
    dfs_list_each(at, &state->ends) end_free(state, dfs_container_of(at, struct end, link));
    dfs_map_close(&state->by_key);
    dfs_free(state->idle_at);
}

static bool has_work(struct sim_host *host, enum dfs_role role)
{
    if (role == DFS_ROLE_META) {
        const struct dfs_meta *meta = sim_host_machine(host);

        return meta->phase != META_SERVING || meta->answers->count > 0 || meta->parked->count > 0;
    }
    if (role == DFS_ROLE_DATA) {
        const struct dfs_data *data = sim_host_machine(host);
        const struct data_work *work = &data->store.work;

        return work->writes.count + work->copies.count + work->reads_count + work->removals_count > 0 ||
               data->verifies.count > 0;
    }
    return false;
}

static void after_step(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_event *event,
                       dfs_time_ns deadline)
{
    const enum dfs_role role = sim_checker_role(run, host);
    struct state *state = arg;

    (void)event, (void)deadline;
    if (role != DFS_ROLE_NONE && !has_work(host, role))
        state->idle_at[sim_host_index(host)] = sim_world_now(run->world);
}

/* These wait for work that has_work does not see: keys, other servers, files or a scan. A waiting LOCK is replaced
 * by the next one without a reply. */
static bool may_wait(uint32_t number)
{
    return number == DFS_MSG_HELLO || number == DFS_MSG_HEALTH || number == DFS_MSG_BACKUP ||
           number == DFS_MSG_BACKUP_READ || number == DFS_MSG_BACKUP_END || number == DFS_MSG_INVENTORY_END ||
           number == DFS_MSG_LOCK || number == DFS_MSG_FETCH;
}

static void check_lost(struct sim_run *run, const struct state *state, struct end *end, const struct sim_host *host)
{
    dfs_list_each(at, &end->requests)
    {
        struct request *request = dfs_container_of(at, struct request, link);

        if (request->arrived_at >= state->idle_at[sim_host_index(host)])
            return;
        if (SIM_EXEMPT(run, REPLIES_MAY_WAIT, request->is_optional))
            continue;
        sim_run_violation(run, "replies", host, "the server has finished its work without replying to %s (request %u)",
                          dfs_message_name(request->number), request->id);
        dfs_list_remove(at);
        dfs_free(request);
    }
}

/* No gateway knows retention_max, so the server may refuse such a commit. */
static bool asks_for_compliance(struct sim_run *run, const struct sim_seen *seen)
{
    const struct dfs_m_put_commit *commit = seen->number == DFS_MSG_PUT_COMMIT ? sim_seen_body(run, seen) : NULL;

    for (uint32_t i = 0; commit != NULL && i < commit->properties_count; i++) {
        if (dfs_text_equal(commit->properties[i].name, dfs_text_of(DFS_PROPERTY_RETENTION)))
            return dfs_retention_parse(commit->properties[i].value).mode == DFS_RETENTION_COMPLIANCE;
    }
    return false;
}

static void on_request(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct sim_message *message = seen->message;
    struct state *state = arg;

    (void)when;
    if (sim_checker_role(run, message->to) == DFS_ROLE_NONE)
        return;
    struct end *end = end_find(state, message->conn, message->to);
    struct request *request = dfs_alloc(sizeof *request);

    if (end == NULL) {
        end = dfs_alloc(sizeof *end);
        *end = (struct end){.key = {message->conn, sim_host_index(message->to)}};
        dfs_list_init(&end->requests);
        dfs_list_push(&state->ends, &end->link);
        dfs_map_insert(&state->by_key, end);
    }
    *request = (struct request){.id = seen->request,
                                .number = seen->number,
                                .arrived_at = sim_world_now(run->world),
                                .is_optional = may_wait(seen->number),
                                .may_exceed_retention = asks_for_compliance(run, seen)};
    dfs_list_push(&end->requests, &request->link);
}

static struct request *request_find(struct end *end, uint32_t id)
{
    dfs_list_each(at, &end->requests)
    {
        struct request *request = dfs_container_of(at, struct request, link);

        if (request->id == id)
            return request;
    }
    return NULL;
}

/* A write reports its quorum before its last replica, and a secondary auth server is told of each change. A metadata
 * server that refuses another server does so for every message, even for replies. */
static bool may_be_unrequested(const struct sim_run *run, const struct sim_seen *seen)
{
    if (seen->number != DFS_MSG_STATUS)
        return seen->number == DFS_MSG_BLOCK_WRITTEN || seen->number == DFS_MSG_BACKUP_FILES;
    const struct dfs_m_status *body = seen->body;

    return body != NULL && body->status != DFS_OK && sim_checker_role(run, seen->message->from) == DFS_ROLE_META &&
           sim_host_peer(seen->message->to)->kind == DFS_PEER_NODE;
}

static void on_reply(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct sim_host *host = seen->message->from;

    (void)when;
    if (seen->request == 0 || sim_checker_role(run, host) == DFS_ROLE_NONE)
        return;
    struct end *end = end_find(arg, seen->message->conn, host);
    struct request *request = end == NULL ? NULL : request_find(end, seen->request);

    if (request == NULL) {
        if (!may_be_unrequested(run, seen))
            sim_run_violation(run, "replies", host, "%s replies to request %u, which is unknown or already has a reply",
                              dfs_message_name(seen->number), seen->request);
    } else if (seen->number == DFS_MSG_STATUS && may_be_unrequested(run, seen)) {
        request->is_optional = true; /* the ID may be the same by chance */
    } else {
        dfs_list_remove(&request->link);
        dfs_free(request);
        check_lost(run, arg, end, host);
    }
}

static void on_closed(struct sim_run *run, void *arg, const struct sim_connection *connection, struct sim_host *told,
                      enum dfs_status status)
{
    struct end *end = end_find(arg, connection->conn, told);

    if (status == DFS_TOO_LARGE)
        sim_run_violation(run, "replies", told, "a connection was closed because its send queue overflowed");
    if (end != NULL)
        end_free(arg, end);
}

static void check_text(struct sim_run *run, const struct sim_host *host, struct dfs_text text, enum dfs_status status)
{
    if (text.count == 0 || (uint8_t)text.at[0] < ' ')
        sim_run_violation(run, "replies", host, "a reply or log message with the status %s has no readable text",
                          dfs_status_name(status));
}

/* Other requests carry a path from the scenario, or may name a block that has just been replaced. */
static bool is_always_valid(uint32_t number)
{
    return number == DFS_MSG_PUT_COMMIT || number == DFS_MSG_PUT_ABORT || number == DFS_MSG_RENEW ||
           number == DFS_MSG_LOCK || number == DFS_MSG_LEASE_RETURN || number == DFS_MSG_KEYS_UPDATE ||
           number == DFS_MSG_INVENTORY || number == DFS_MSG_INVENTORY_END;
}

static void on_status(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_status *body = seen->body;
    struct end *end = end_find(arg, seen->message->conn, seen->message->from);
    const struct request *request = end == NULL ? NULL : request_find(end, seen->request);
    const bool must_be_valid = request != NULL && is_always_valid(request->number) && !request->may_exceed_retention;

    on_reply(run, arg, seen, when);
    if (body == NULL || body->status == DFS_OK)
        return;
    check_text(run, seen->message->from, body->words, body->status);
    /* The operator sends bad requests on purpose. */
    if (((body->status == DFS_BAD_REQUEST && must_be_valid) || body->status == DFS_INTERNAL) &&
        sim_checker_role(run, seen->message->to) != DFS_ROLE_NONE)
        sim_run_violation(run, "replies", seen->message->from, "%s is told %s: %.*s", sim_host_name(seen->message->to),
                          dfs_status_name(body->status), (int)body->words.count, body->words.at);
}

static void on_trace(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    (void)arg;
    if (trace->kind == DFS_TRACE_NOTE)
        check_text(run, host, dfs_text_of(trace->text), trace->status);
    else
        sim_run_violation(run, "replies", host, "a message cannot be decoded: %s", trace->text);
}

#define REQUEST(NAME) {DFS_MSG_##NAME, SIM_DELIVERED | SIM_BLIND, on_request},
#define REPLY(NAME) {DFS_MSG_##NAME, SIM_SENT | SIM_BLIND, on_reply},
#define REQUEST_ROW(number, NAME, ...) REQUEST(NAME)
#define REPLY_ROW(number, NAME, ...) REPLY(NAME)
/* COPY is left out, because its reply may use a later connection. */
/* clang-format off */
static const struct sim_message_hook messages[] = {
    {DFS_MSG_STATUS, SIM_SENT, on_status},
    DFS_REQUEST_MAP(REQUEST_ROW) DFS_REPLY_MAP(REPLY_ROW)
    REQUEST(HELLO) REQUEST(FETCH) REQUEST(GET_OPEN) REQUEST(BLOCK_BAD)
    REQUEST(PUT_OPEN) REQUEST(PUT_PLACE) REQUEST(PUT_COMMIT) REQUEST(PUT_ABORT)
    REQUEST(LOGIN) REQUEST(LOGIN_AGAIN) REQUEST(REFRESH) REPLY(TOKEN)
    REQUEST(KEYS_GET) REPLY(KEYS) REQUEST(ENROLL) REPLY(ENROLLED) REQUEST(KEEP) REPLY(KEPT)
    REQUEST(ACCESS_KEY) REPLY(ACCESS_KEY_DONE)
    REQUEST(JOIN) REPLY(JOINED) REQUEST(RESUME) REPLY(RESUMED)
    REQUEST(INVENTORY) REQUEST(INVENTORY_END) REQUEST(LEAVE) REQUEST(KEYS_UPDATE)
    REQUEST(REMOVE_BLOCK) REPLY(REMOVE_DONE) REQUEST(VERIFY) REPLY(VERIFY_DONE) REQUEST(LOCATE) REPLY(LOCATED)
    REQUEST(BLOCK_WRITE) REQUEST(BLOCK_COPY) REPLY(BLOCK_WRITTEN) REQUEST(BLOCK_READ) REPLY(BLOCK_END)
    REQUEST(SHARD_READ) REQUEST(VERIFY_SHARDS)
};
/* clang-format on */

const struct sim_checker sim_checker_replies = {
    .name = "replies",
    .state_bytes = sizeof(struct state),
    .hooks = {.init = init,
              .close = close_state,
              .traces = 1u << DFS_TRACE_NOTE | 1u << DFS_TRACE_FRAME_BAD,
              .trace = on_trace,
              .messages = messages,
              .messages_count = sizeof messages / sizeof messages[0],
              .steps = 1u << DFS_ROLE_AUTH | 1u << DFS_ROLE_META | 1u << DFS_ROLE_DATA,
              .after_step = after_step,
              .connection_closed = on_closed}};
