#include "core/meta/failover/recovery.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/env/trace.h"
#include "core/env/trouble.h"
#include "core/meta/journal/journal.h"
#include "core/meta/failover/servers.h"

#include <stdarg.h>
#include <stdio.h>

/* Each running server reports at least twice in this time. */
#define LISTEN_NS (7 * DFS_SECONDS)

#define FORCE_HINT "or add --force to recover from this server anyway"

enum recovery_state {
    RECOVERY_IDLE,
    RECOVERY_COMPARING,
    RECOVERY_MARKING,
    RECOVERY_REPLACING,
    RECOVERY_DONE,
    RECOVERY_FAILED,
    RECOVERY_STATE_COUNT
};

static const char *const state_names[RECOVERY_STATE_COUNT] = {"IDLE",      "COMPARING", "MARKING",
                                                              "REPLACING", "DONE",      "FAILED"};

#define TO(state) (1u << RECOVERY_##state)
static const uint32_t state_edges[RECOVERY_STATE_COUNT] = {
    [RECOVERY_IDLE] = TO(COMPARING),
    [RECOVERY_COMPARING] = TO(MARKING) | TO(FAILED),
    [RECOVERY_MARKING] = TO(REPLACING) | TO(FAILED),
    [RECOVERY_REPLACING] = TO(DONE) | TO(FAILED),
};
static const struct dfs_path paths[] = {
    {RECOVERY_IDLE, "log", TO(COMPARING)},
    {RECOVERY_COMPARING, "newest forced", TO(MARKING)},
    {RECOVERY_COMPARING, "OLDER_JOURNAL REFUSED", TO(FAILED)},
    {RECOVERY_MARKING, "disk", TO(REPLACING) | TO(FAILED)},
    {RECOVERY_REPLACING, "OK", TO(DONE)},
    {RECOVERY_REPLACING, "EXISTS", TO(FAILED)},
};
#undef TO
const struct dfs_gate meta_recovery_gate = {
    "recovery",           state_names, state_edges, RECOVERY_STATE_COUNT, "the recovery of a lost journal",
    DFS_GATE_PATHS(paths)};

struct meta_recovery {
    enum recovery_state state;
    dfs_time_ns since; /* reports that were already in the journal then may come from a snapshot */
};

static void enter(struct dfs_meta *meta, enum recovery_state state, const char *event)
{
    DFS_GATE(&meta->env, &meta_recovery_gate, meta->recovery->state, state, event);
}

void meta_recovery_init(struct dfs_meta *meta)
{
    meta->recovery = dfs_alloc_zero(sizeof *meta->recovery);
}

void meta_recovery_close(struct dfs_meta *meta)
{
    dfs_free(meta->recovery);
    meta->recovery = NULL;
}

/* Logs a line. With a status other than OK, the recovery ends with it. */
__attribute__((format(printf, 3, 4))) static void report(struct dfs_meta *meta, enum dfs_status status,
                                                         const char *format, ...)
{
    char words[DFS_WORDS_BYTES_MAX];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(words, sizeof words, format, arguments);
    va_end(arguments);
    if (status == DFS_OK)
        dfs_trace_note(&meta->env, DFS_OK, words);
    else
        meta_fail(meta, status, words);
}

/* The other servers that decide the outcome; NULL: there is none of that kind. */
struct others {
    const struct meta_server *newest; /* of those that run */
    const struct meta_server *leader; /* serves the journal as it is now */
    const struct meta_server *silent;
    bool silent_is_ahead; /* one of those had reported more than the journal has */
};

/* With the stream, a server that was cut off may have many batches that were never committed, and one that has
 * restarted has not applied its last committed ones. */
static uint64_t reach_of(const struct meta_recovery_facts *facts, const struct meta_server *server)
{
    return facts->reach != 0 ? server->told.position : server->told.applied;
}

static struct others compare(struct dfs_meta *meta, const struct meta_recovery_facts *facts)
{
    struct others others = {.newest = NULL};
    char host[DFS_HOST_TEXT_BYTES];

    if (facts->position != 0)
        report(meta, DFS_OK, "the journal is streamed, so etcd does not have it");
    else if (facts->last == 0)
        report(meta, DFS_OK, "etcd has no journal for this cluster");
    else
        report(meta, DFS_OK, "the journal in etcd ends with batch number %llu", (unsigned long long)facts->last);
    report(meta, DFS_OK, "this server has the journal up to batch number %llu", (unsigned long long)facts->applied);
    for (uint32_t i = 0; i < meta->servers->count; i++) {
        const struct meta_server *server = &meta->servers->at[i];

        if (dfs_id_equal(&server->id, &meta->config.node))
            continue;
        (void)dfs_addr_text(&server->told.addr, host);
        if (server->heard_at <= meta->recovery->since) {
            report(meta, DFS_OK, "the metadata server at %s has not reported how much of the journal it has", host);
            others.silent = server;
            others.silent_is_ahead = others.silent_is_ahead || server->told.applied > facts->last;
            continue;
        }
        report(meta, DFS_OK, "the metadata server at %s has the journal up to batch number %llu", host,
               (unsigned long long)(reach_of(facts, server) & META_BATCH_MASK));
        if (server->told.leads != 0 && (facts->position != 0 || server->told.applied <= facts->last))
            others.leader = server;
        else if (others.newest == NULL || reach_of(facts, server) > reach_of(facts, others.newest))
            others.newest = server;
    }
    return others;
}

/* Fails the service if a recovery from this server could lose something that still exists. */
static void refuse_risks(struct dfs_meta *meta, const struct meta_recovery_facts *facts, const struct others *others)
{
    char host[DFS_HOST_TEXT_BYTES];

    if (others->leader != NULL && facts->position != 0)
        report(meta, DFS_REFUSED,
               "the server at %s is the leader, so there is nothing to recover; start this server "
               "normally",
               dfs_addr_text(&others->leader->told.addr, host));
    else if (others->leader != NULL || facts->diverges)
        report(meta, DFS_REFUSED,
               "etcd has changes that this server lacks. If another server has been the leader since etcd lost "
               "data, etcd and this server have diverged: add --force to keep this server's metadata and discard "
               "the changes in etcd");
    else if (others->silent != NULL)
        report(meta, DFS_REFUSED, "the server at %s may have newer changes; start it, " FORCE_HINT,
               dfs_addr_text(&others->silent->told.addr, host));
    else if (others->newest == NULL)
        report(meta, DFS_REFUSED,
               "no other metadata server has reported how much of the journal it has; start them all, " FORCE_HINT);
    else if (facts->needed > facts->applied)
        report(meta, DFS_REFUSED,
               "this server's copy of the journal is incomplete: it should reach batch %llu; run this command on "
               "another server, " FORCE_HINT,
               (unsigned long long)facts->needed);
}

static void decide(struct dfs_meta *meta, const struct meta_recovery_facts *facts)
{
    const struct others others = compare(meta, facts);
    const bool is_ahead =
        meta->epoch != 0 && (facts->position != 0 || facts->diverges || facts->last < facts->applied ||
                             facts->last < facts->needed || others.silent_is_ahead);
    const bool is_forced = is_ahead && meta->config.force;
    char host[DFS_HOST_TEXT_BYTES];
    const uint64_t newest = others.newest != NULL ? reach_of(facts, others.newest) : 0;
    const bool is_in_etcd = facts->position == 0 && (newest & META_BATCH_MASK) <= facts->last;

    if (!is_forced && newest > dfs_max(facts->reach, facts->applied) && !is_in_etcd)
        report(meta, DFS_OLDER_JOURNAL, "the server at %s has newer changes; run this command there",
               dfs_addr_text(&others.newest->told.addr, host));
    else if (!is_ahead)
        report(meta, DFS_REFUSED, "%s, so there is nothing to recover here",
               meta->epoch == 0 ? "this server's directory is empty" : "etcd already has all of this server's changes");
    else if (!is_forced)
        refuse_risks(meta, facts, &others);
    if (meta->phase == META_FAILED) {
        enter(meta, RECOVERY_FAILED, dfs_status_name(meta->failure));
        return;
    }
    enter(meta, RECOVERY_MARKING, is_forced ? "forced" : "newest");
    report(meta, DFS_OK, "recovering all changes up to journal batch %llu; start dfs-meta after this command exits",
           (unsigned long long)facts->applied);
    /* The checkpoint that follows syncs the directory. */
    meta->env.disk->submit(meta->env.ctx, &(struct dfs_disk_op){.verb = DFS_DISK_CREATE,
                                                                .token = META_DISK_TOKEN(META_DISK_RECOVERY, 0),
                                                                .name = META_RESTORED_NAME});
}

bool meta_recovery_may_begin(struct dfs_meta *meta, const struct meta_recovery_facts *facts)
{
    struct meta_recovery *recovery = meta->recovery;

    meta->servers->is_comparing = true;
    if (recovery->state == RECOVERY_IDLE && meta->servers->count > 0) {
        enter(meta, RECOVERY_COMPARING, "log");
        recovery->since = meta->now;
        report(meta, DFS_OK, "comparing this server's journal with those of etcd and the other metadata servers");
    }
    if (recovery->state == RECOVERY_COMPARING && meta->now - recovery->since >= LISTEN_NS)
        decide(meta, facts);
    return recovery->state == RECOVERY_REPLACING;
}

void meta_recovery_on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done)
{
    const bool is_marked = done->status == DFS_OK || done->status == DFS_EXISTS;

    enter(meta, is_marked ? RECOVERY_REPLACING : RECOVERY_FAILED, "disk");
    if (is_marked)
        meta->restored = true;
    else
        report(meta, done->status,
               "cannot create the file \"" META_RESTORED_NAME "\" in this server's data directory; check the disk");
}

void meta_recovery_on_claim(struct dfs_meta *meta, enum dfs_status status)
{
    if (meta->recovery->state == RECOVERY_REPLACING)
        enter(meta, status == DFS_OK ? RECOVERY_DONE : RECOVERY_FAILED, dfs_status_name(status));
}
