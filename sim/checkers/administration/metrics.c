/* metrics: at the end, each server's metrics match the traces, messages and disk operations seen since it started. */
#include "core/base/mem.h"
#include "sim/checkers/checkers.h"
#include "sim/world/figures.h"

#include <string.h>

/* What is counted for each host. Each of the first four starts a range. */
enum tally {
    TRACED,
    TRACED_OK = TRACED + DFS_TRACE_COUNT,
    SENT = TRACED_OK + DFS_TRACE_COUNT,
    RECEIVED = SENT + DFS_TYPE_END,
    NOTHING = RECEIVED + DFS_TYPE_END,
    BULK_SENT,
    BULK_RECEIVED,
    REPAIRED_BYTES,
    REPAIRS_CANCELLED,
    WRITES_ENDED,
    WRITES_STORED,
    RESUMES,
    DISK_ERRORS,
    FILES_PUBLISHED,
    LOGINS_FAILED,
    LOGINS_LIMITED,
    TALLIES
};

/* Most messages give only a bound, because a reply is dropped if its connection has closed. */
enum relation { EQUALS, AT_LEAST, AT_MOST };

#define TRACE(NAME) (TRACED + (unsigned)DFS_TRACE_##NAME)
#define OUT(NAME) (SENT + (unsigned)DFS_MSG_##NAME)
#define IN(NAME) (RECEIVED + (unsigned)DFS_MSG_##NAME)

/* The sum of the metrics, named without their role's prefix, is compared with a tally. */
static const struct rule {
    enum dfs_role role;
    const char *names[3];
    enum relation relation;
    unsigned tally;
} rules[] = {
    {DFS_ROLE_META, {"evictions_total"}, EQUALS, TRACE(EVICTED)},
    {DFS_ROLE_META, {"brakes_total"}, EQUALS, TRACE(BRAKE_ON)},
    {DFS_ROLE_META, {"trimmed_total"}, EQUALS, TRACE(TRIMMED)},
    {DFS_ROLE_META, {"copies_bad_total"}, EQUALS, TRACE(BLOCK_BAD)},
    {DFS_ROLE_META, {"copies_total"}, EQUALS, TRACED_OK + (unsigned)DFS_TRACE_REPAIR_DONE},
    {DFS_ROLE_META, {"copies_total", "copies_failed_total", "copies_cancelled_total"}, EQUALS, TRACE(REPAIR_DONE)},
    {DFS_ROLE_META, {"copies_cancelled_total"}, AT_MOST, REPAIRS_CANCELLED},
    {DFS_ROLE_META, {"copied_bytes_total"}, EQUALS, REPAIRED_BYTES},
    {DFS_ROLE_META, {"joins_total"}, AT_LEAST, OUT(JOINED)},
    {DFS_ROLE_META, {"joins_total"}, AT_MOST, IN(JOIN)},
    {DFS_ROLE_META, {"inventories_total"}, AT_LEAST, TRACE(JOINED)},
    {DFS_ROLE_META, {"resumes_total", "resumes_refused_total"}, AT_LEAST, OUT(RESUMED)},
    {DFS_ROLE_META, {"heartbeats_total", "heartbeats_repeated_total"}, AT_LEAST, OUT(HEARTBEAT_ACK)},
    {DFS_ROLE_META, {"verified_total"}, AT_MOST, IN(VERIFY_DONE)},
    {DFS_ROLE_META, {"tokens_refused_total"}, AT_LEAST, TRACE(TOKEN_REFUSED)},
    {DFS_ROLE_META, {"messages_total"}, AT_LEAST, OUT(PUT_PLAN)},
    {DFS_ROLE_META, {"answer_ms_count{operation=\"put\"}"}, AT_LEAST, OUT(PUT_DONE)},
    {DFS_ROLE_META, {"answer_ms_count{operation=\"change\"}"}, AT_LEAST, OUT(CHANGED)},
    {DFS_ROLE_META, {"answer_ms_count{operation=\"read\"}"}, AT_LEAST, OUT(GET_PLAN)},
    {DFS_ROLE_DATA, {"fenced"}, EQUALS, TRACE(FENCED)},
    {DFS_ROLE_DATA, {"scrub_passes"}, EQUALS, TRACE(SCRUB_DONE)},
    {DFS_ROLE_DATA, {"blocks_bad"}, EQUALS, TRACE(BLOCK_BAD)},
    {DFS_ROLE_DATA, {"tokens_refused"}, EQUALS, TRACE(TOKEN_REFUSED)},
    {DFS_ROLE_DATA, {"joins"}, AT_LEAST, OUT(JOIN)},
    {DFS_ROLE_DATA, {"joined"}, AT_LEAST, OUT(INVENTORY_END)},
    {DFS_ROLE_DATA, {"resumed"}, EQUALS, RESUMES},
    {DFS_ROLE_DATA, {"heartbeats"}, AT_LEAST, OUT(HEARTBEAT)},
    {DFS_ROLE_DATA, {"heartbeats_acknowledged"}, AT_MOST, IN(HEARTBEAT_ACK)},
    {DFS_ROLE_DATA, {"peers_bad"}, EQUALS, NOTHING},
    {DFS_ROLE_DATA, {"writes_started"}, AT_LEAST, WRITES_ENDED},
    {DFS_ROLE_DATA, {"writes_stored"}, EQUALS, WRITES_STORED},
    {DFS_ROLE_DATA, {"writes_stored", "writes_failed"}, EQUALS, WRITES_ENDED},
    {DFS_ROLE_DATA, {"writes_started", "writes_refused"}, AT_LEAST, IN(BLOCK_WRITE)},
    {DFS_ROLE_DATA, {"writes_bytes"}, AT_MOST, BULK_RECEIVED},
    {DFS_ROLE_DATA, {"block_ms_count{operation=\"write\"}"}, EQUALS, WRITES_STORED},
    {DFS_ROLE_DATA, {"reads_started", "reads_refused"}, AT_LEAST, OUT(BLOCK_END)},
    {DFS_ROLE_DATA, {"reads_started", "reads_refused"}, AT_MOST, IN(BLOCK_READ)},
    {DFS_ROLE_DATA, {"block_ms_count{operation=\"read\"}", "reads_failed", "reads_refused"}, AT_LEAST, OUT(BLOCK_END)},
    {DFS_ROLE_DATA, {"reads_bytes"}, AT_LEAST, BULK_SENT},
    {DFS_ROLE_DATA, {"copies_done", "copies_failed"}, AT_LEAST, OUT(COPY_DONE)},
    {DFS_ROLE_DATA, {"verifies"}, AT_LEAST, OUT(VERIFY_DONE)},
    {DFS_ROLE_DATA, {"disk_errors"}, EQUALS, DISK_ERRORS},
    {DFS_ROLE_AUTH, {"refreshes_refused"}, EQUALS, TRACE(TOKEN_REFUSED)},
    {DFS_ROLE_AUTH, {"keys_served"}, AT_LEAST, OUT(KEYS)},
    {DFS_ROLE_AUTH, {"conns_accepted"}, AT_LEAST, OUT(TOKEN)},
    {DFS_ROLE_AUTH, {"logins", "refreshes"}, AT_LEAST, OUT(TOKEN)},
    {DFS_ROLE_AUTH, {"logins_failed"}, AT_LEAST, LOGINS_FAILED},
    {DFS_ROLE_AUTH, {"logins_limited"}, AT_LEAST, LOGINS_LIMITED},
    {DFS_ROLE_AUTH, {"certificates"}, AT_LEAST, OUT(ENROLLED)},
    {DFS_ROLE_AUTH, {"saves"}, AT_MOST, FILES_PUBLISHED},
    {DFS_ROLE_AUTH, {"frames_bad"}, EQUALS, NOTHING},
};

struct state {
    uint64_t (*seen)[TALLIES]; /* by host */
};

static void init(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    state->seen = dfs_alloc_zero_array(sim_hosts_count(sim_scenario_hosts(run->scenario)), sizeof *state->seen);
}

static void close_state(struct sim_run *run, void *arg)
{
    (void)run;
    dfs_free(((struct state *)arg)->seen);
}

/* NULL: the host is not one of the scenario. */
static uint64_t *tallies_of(const struct sim_run *run, struct state *state, const struct sim_host *host)
{
    const uint32_t number = sim_run_host_number(run, host);

    return number == UINT32_MAX ? NULL : state->seen[number];
}

static void on_trace(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    uint64_t *tallies = tallies_of(run, arg, host);

    if (tallies == NULL)
        return;
    tallies[TRACED + (unsigned)trace->kind]++;
    tallies[TRACED_OK + (unsigned)trace->kind] += trace->status == DFS_OK;
    if (trace->kind == DFS_TRACE_REPAIR_DONE) {
        tallies[REPAIRED_BYTES] += trace->status == DFS_OK ? trace->a : 0;
        tallies[REPAIRS_CANCELLED] += trace->status == DFS_ABORTED;
    } else if (trace->kind == DFS_TRACE_STATE && strcmp(trace->text, "write") == 0) {
        tallies[WRITES_ENDED] += strcmp(trace->text3, "ENDED") == 0;
        tallies[WRITES_STORED] += strcmp(trace->text4, "stored") == 0;
    } else if (trace->kind == DFS_TRACE_STATE && strcmp(trace->text2, "RESUMING") == 0) {
        tallies[RESUMES] += strcmp(trace->text3, "SERVING") == 0;
    }
}

static void on_message(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct sim_message *message = seen->message;
    const bool is_sent = when == SIM_SENT;
    uint64_t *tallies =
        is_sent && message->injected ? NULL : tallies_of(run, arg, is_sent ? message->from : message->to);

    if (tallies == NULL)
        return;
    tallies[(is_sent ? SENT : RECEIVED) + (seen->number == DFS_MSG_SHARD_READ ? DFS_MSG_BLOCK_READ : seen->number)]++;
    tallies[is_sent ? BULK_SENT : BULK_RECEIVED] += message->bulk_bytes;
    const struct dfs_m_status *status = is_sent && seen->number == DFS_MSG_STATUS ? sim_seen_body(run, seen) : NULL;

    if (status != NULL) {
        tallies[LOGINS_FAILED] += status->status == DFS_LOGIN_FAILED;
        tallies[LOGINS_LIMITED] += status->status == DFS_RATE_LIMITED;
    }
}

static void on_disk(struct sim_run *run, void *arg, const struct sim_disk_event *event)
{
    uint64_t *tallies = tallies_of(run, arg, event->host);

    if (tallies == NULL)
        return;
    tallies[DISK_ERRORS] += event->done->status == DFS_IO;
    tallies[FILES_PUBLISHED] += event->done->verb == DFS_DISK_PUBLISH && event->done->status == DFS_OK;
}

static void on_host(struct sim_run *run, void *arg, struct sim_host *host, enum sim_host_change change)
{
    uint64_t *tallies = tallies_of(run, arg, host);

    if (change == SIM_HOST_STARTED && tallies != NULL)
        memset(tallies, 0, TALLIES * sizeof *tallies);
}

#define RULES (sizeof rules / sizeof rules[0])
#define NAMES (sizeof rules[0].names / sizeof rules[0].names[0])

struct reading {
    enum dfs_role role;
    uint64_t sums[RULES];
    bool is_exported[RULES][NAMES];
};

static void on_metric(void *arg, const char *name, const char *help, uint64_t value)
{
    struct reading *reading = arg;

    (void)help;
    if (reading->role != DFS_ROLE_AUTH)
        name += strlen("dfs_meta_"); /* or "dfs_data_" */
    for (size_t i = 0; i < RULES; i++) {
        for (size_t k = 0; rules[i].role == reading->role && k < NAMES && rules[i].names[k] != NULL; k++) {
            if (name[0] == rules[i].names[k][0] && strcmp(name, rules[i].names[k]) == 0) {
                reading->sums[i] += value;
                reading->is_exported[i][k] = true;
            }
        }
    }
}

static void check_host(struct sim_run *run, struct sim_host *host, const uint64_t *tallies)
{
    struct reading reading = {.role = sim_checker_role(run, host)};

    sim_metrics_each(host, on_metric, &reading);
    for (size_t i = 0; i < RULES; i++) {
        const struct rule *rule = &rules[i];
        const uint64_t sum = reading.sums[i], seen = tallies[rule->tally];

        if (rule->role != reading.role)
            continue;
        for (size_t k = 0; k < NAMES && rule->names[k] != NULL; k++) {
            if (!reading.is_exported[i][k])
                sim_run_violation(run, "metrics", host, "the metric %s is missing", rule->names[k]);
        }
        if ((sum < seen && rule->relation != AT_MOST) || (sum > seen && rule->relation != AT_LEAST))
            sim_run_violation(run, "metrics", host, "the metric %s%s is %llu, but the observed events give %llu",
                              rule->names[0], rule->names[1] != NULL ? " plus the other outcomes" : "",
                              (unsigned long long)sum, (unsigned long long)seen);
    }
}

static void check(struct sim_run *run, void *arg)
{
    for (uint32_t number = 0; number < sim_hosts_count(sim_scenario_hosts(run->scenario)); number++) {
        struct sim_host *host = sim_run_host(run, number);

        /* Listeners do not get the traces of other metadata servers. */
        if (sim_host_is_up(host) &&
            (sim_checker_role(run, host) != DFS_ROLE_META || sim_host_machine(host) == sim_cluster_meta(run->cluster)))
            check_host(run, host, tallies_of(run, arg, host));
    }
}

/* The operator's last checks cause further events, but may also stop the servers. So both moments are checked. */
static void end(struct sim_run *run, void *arg, bool settled)
{
    (void)settled;
    check(run, arg);
}

static const struct sim_message_hook messages[] = {
#define X(number, NAME, ...) {DFS_MSG_##NAME, SIM_SENT | SIM_DELIVERED | SIM_BLIND, on_message},
    DFS_MESSAGE_MAP(X)
#undef X
};

const struct sim_checker sim_checker_metrics = {
    .name = "metrics",
    .state_bytes = sizeof(struct state),
    .hooks = {.init = init,
              .close = close_state,
              .traces = ~(1u << DFS_TRACE_STAY | 1u << DFS_TRACE_MARK),
              .traces_of = 1u << DFS_ROLE_AUTH | 1u << DFS_ROLE_META | 1u << DFS_ROLE_DATA,
              .trace = on_trace,
              .messages = messages,
              .messages_count = sizeof messages / sizeof messages[0],
              .disk_done = on_disk,
              .host_changed = on_host,
              .end = end,
              .finish = check}};
