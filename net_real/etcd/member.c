#include "net_real/etcd/member.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "net_real/limits.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Larger than any size, and small enough to convert. */
#define METRIC_MAX 1e18

void dfs_etcd_member_close(struct dfs_etcd_member *member)
{
    if (member->list != NULL)
        etcd__member_list_response__free_unpacked(member->list, NULL);
    member->list = NULL;
}

void dfs_etcd_member_begin(struct dfs_etcd_member *member, const char *url, dfs_time_ns now)
{
    dfs_etcd_member_close(member);
    member->url = url;
    member->step = DFS_ETCD_MEMBER_READ;
    member->begun_at = now;
}

static struct dfs_etcd_message empty_request(const char *method)
{
    return (struct dfs_etcd_message){
        .method = method, .bytes = dfs_alloc_zero(DFS_ETCD_HEAD_BYTES), .count = DFS_ETCD_HEAD_BYTES};
}

struct dfs_etcd_message dfs_etcd_member_ask(const struct dfs_etcd_member *member,
                                            const struct dfs_etcd_journal *journal)
{
    switch (member->step) {
    case DFS_ETCD_MEMBER_READ:
        return dfs_etcd_term_ask(journal);
    case DFS_ETCD_MEMBER_LIST:
        return empty_request("etcdserverpb.Cluster/MemberList");
    case DFS_ETCD_MEMBER_STATUS:
        return empty_request("etcdserverpb.Maintenance/Status");
    case DFS_ETCD_MEMBER_METRICS:
        return (struct dfs_etcd_message){.method = "metrics"};
    }
    dfs_unreachable("unexpected state while querying an etcd member");
}

static void take_identity(struct dfs_etcd_member *member, const struct dfs_etcd_outcome *outcome)
{
    Etcd__RangeResponse *found =
        outcome->status == DFS_OK ? etcd__range_response__unpack(NULL, outcome->count, outcome->bytes) : NULL;

    if (found == NULL)
        return;
    member->id = found->header != NULL ? found->header->member_id : 0;
    member->cluster = found->header != NULL ? found->header->cluster_id : 0;
    etcd__range_response__free_unpacked(found, NULL);
}

/* Before these releases, a linearizable read can be stale after a process pause (etcd issue 20418). */
static void take_release(struct dfs_etcd_member *member, const char *version)
{
    static const struct {
        const char *series;
        unsigned long patch;
    } fixes[] = {{"3.4.", 42}, {"3.5.", 28}, {"3.6.", 9}};

    member->flawed_release[0] = '\0';
    for (size_t i = 0; i < sizeof fixes / sizeof fixes[0]; i++) {
        const size_t count = strlen(fixes[i].series);

        if (strncmp(version, fixes[i].series, count) == 0 && strtoul(version + count, NULL, 10) < fixes[i].patch)
            (void)snprintf(member->flawed_release, sizeof member->flawed_release, "%s%lu", fixes[i].series,
                           strtoul(version + count, NULL, 10));
    }
}

/* Returns whether it had both size and quota. */
static bool take_status(struct dfs_etcd_member *member, const struct dfs_etcd_outcome *outcome)
{
    Etcd__StatusResponse *status =
        outcome->status == DFS_OK ? etcd__status_response__unpack(NULL, outcome->count, outcome->bytes) : NULL;

    if (status == NULL)
        return false;
    const bool has_quota = status->db_size_quota > 0;

    member->is_leader = status->leader != 0 && status->leader == member->id;
    take_release(member, status->version);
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
    uint64_t is_leader = member->is_leader;

    for (size_t at = 0; outcome->status == DFS_OK && at < outcome->count;) {
        const uint8_t *end = memchr(outcome->bytes + at, '\n', outcome->count - at);
        const size_t count = end != NULL ? (size_t)(end - outcome->bytes) - at : outcome->count - at;
        char line[96] = "";

        memcpy(line, outcome->bytes + at, count < sizeof line ? count : 0);
        read_metric(line, "etcd_mvcc_db_total_size_in_bytes", &member->bytes);
        read_metric(line, "etcd_server_quota_backend_bytes", &member->quota_bytes);
        read_metric(line, "etcd_server_is_leader", &is_leader);
        at += count + 1;
    }
    member->is_leader = is_leader != 0;
}

bool dfs_etcd_member_take(struct dfs_etcd_member *member, const struct dfs_etcd_outcome *outcome, dfs_time_ns now)
{
    switch (member->step) {
    case DFS_ETCD_MEMBER_READ:
        member->is_present = outcome->status == DFS_OK;
        member->silent_at = now - member->begun_at >= DFS_ETCD_MEMBER_SILENCE_NS ? now : 0;
        member->step = DFS_ETCD_MEMBER_LIST;
        take_identity(member, outcome);
        if (member->is_present)
            return false;
        (void)snprintf(member->words, sizeof member->words, "%s", outcome->words);
        member->metrics_due = 0; /* it may return with another quota */
        return true;
    case DFS_ETCD_MEMBER_LIST:
        if (outcome->status == DFS_OK)
            member->list = etcd__member_list_response__unpack(NULL, outcome->count, outcome->bytes);
        member->step = DFS_ETCD_MEMBER_STATUS;
        return false;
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
