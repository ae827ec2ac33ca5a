#include "net_real/etcd/member.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "net_real/limits.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Larger than any size, and small enough to convert. */
#define METRIC_MAX 1e18

void dfs_etcd_member_begin(struct dfs_etcd_member *member, const char *url)
{
    member->url = url;
    member->step = DFS_ETCD_MEMBER_READ;
}

struct dfs_etcd_message dfs_etcd_member_ask(const struct dfs_etcd_member *member,
                                            const struct dfs_etcd_journal *journal)
{
    switch (member->step) {
    case DFS_ETCD_MEMBER_READ:
        return dfs_etcd_term_ask(journal);
    case DFS_ETCD_MEMBER_STATUS:
        return (struct dfs_etcd_message){.method = "etcdserverpb.Maintenance/Status",
                                         .bytes = dfs_alloc_zero(DFS_ETCD_HEAD_BYTES),
                                         .count = DFS_ETCD_HEAD_BYTES};
    case DFS_ETCD_MEMBER_METRICS:
        return (struct dfs_etcd_message){.method = "metrics"};
    }
    dfs_unreachable("unexpected state while querying an etcd member");
}

/* Returns whether it had both size and quota. */
static bool take_status(struct dfs_etcd_member *member, const struct dfs_etcd_outcome *outcome)
{
    Etcd__StatusResponse *status =
        outcome->status == DFS_OK ? etcd__status_response__unpack(NULL, outcome->count, outcome->bytes) : NULL;

    if (status == NULL)
        return false;
    const bool has_quota = status->db_size_quota > 0;

    member->bytes = status->db_size > 0 ? (uint64_t)status->db_size : 0;
    if (has_quota)
        member->quota_bytes = (uint64_t)status->db_size_quota;
    for (size_t i = 0; i < status->n_errors; i++) {
        if (strstr(status->errors[i], "NOSPACE") != NULL)
            continue; /* a full member still votes, and every write reports this alarm */
        member->is_present = false;
        (void)snprintf(member->words, sizeof member->words, "etcd at %.80s: %.150s", member->url, status->errors[i]);
    }
    etcd__status_response__free_unpacked(status, NULL);
    return has_quota;
}

/* Reads a line such as "NAME 2.147483648e+09". Any other line leaves *ret_value as it is. */
static void read_metric(const char *line, const char *name, uint64_t *ret_value)
{
    const size_t count = strlen(name);

    if (strncmp(line, name, count) != 0 || line[count] != ' ')
        return;
    const double value = strtod(line + count, NULL);

    *ret_value = value > 0 && value < METRIC_MAX ? (uint64_t)value : 0; /* a negative quota is none */
}

static void take_metrics(struct dfs_etcd_member *member, const struct dfs_etcd_outcome *outcome)
{
    for (size_t at = 0; outcome->status == DFS_OK && at < outcome->count;) {
        const uint8_t *end = memchr(outcome->bytes + at, '\n', outcome->count - at);
        const size_t count = end != NULL ? (size_t)(end - outcome->bytes) - at : outcome->count - at;
        char line[96] = "";

        memcpy(line, outcome->bytes + at, count < sizeof line ? count : 0);
        read_metric(line, "etcd_mvcc_db_total_size_in_bytes", &member->bytes);
        read_metric(line, "etcd_server_quota_backend_bytes", &member->quota_bytes);
        at += count + 1;
    }
}

bool dfs_etcd_member_take(struct dfs_etcd_member *member, const struct dfs_etcd_outcome *outcome, dfs_time_ns now)
{
    switch (member->step) {
    case DFS_ETCD_MEMBER_READ:
        member->is_present = outcome->status == DFS_OK;
        member->step = DFS_ETCD_MEMBER_STATUS;
        if (member->is_present)
            return false;
        (void)snprintf(member->words, sizeof member->words, "%s", outcome->words);
        member->metrics_due = 0; /* it may return with another quota */
        return true;
    case DFS_ETCD_MEMBER_STATUS:
        member->step = DFS_ETCD_MEMBER_METRICS;
        return take_status(member, outcome) || now < member->metrics_due;
    case DFS_ETCD_MEMBER_METRICS:
        take_metrics(member, outcome);
        member->metrics_due = now + DFS_ETCD_METRICS_EVERY_NS;
        return true;
    }
    dfs_unreachable("unexpected state while querying an etcd member");
}

void dfs_etcd_members_report(const struct dfs_etcd_member *members, unsigned count, struct dfs_etcd_verb *tell)
{
    struct dfs_log_engine_state *engine = &tell->done.engine;

    *engine = (struct dfs_log_engine_state){.members = count};
    for (unsigned i = 0; i < count; i++) {
        const struct dfs_etcd_member *member = &members[i];

        if (!member->is_present) {
            memcpy(tell->absent_words, member->words, sizeof tell->absent_words);
            tell->done.absent_words = tell->absent_words;
            continue;
        }
        engine->members_present++;
        if (member->bytes > engine->bytes)
            engine->bytes = member->bytes;
        if (member->quota_bytes != 0 && (engine->quota_bytes == 0 || member->quota_bytes < engine->quota_bytes))
            engine->quota_bytes = member->quota_bytes;
    }
}
