/*
 * metrics.c - figures of the metadata server, for metrics and for the checkers of the simulator.
 */
#include "core/meta/content/shortage.h"
#include "core/meta/admin/health_hosts.h"
#include "core/meta/copies/ack.h"
#include "core/meta/copies/rebalance.h"
#include "core/meta/copies/removals.h"
#include "core/meta/copies/repair.h"
#include "core/meta/copies/safety.h"
#include "core/meta/copies/transfers.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/presence.h"
#include "core/meta/persist/space.h"
#include "core/meta/failover/servers.h"
#include "core/meta/admin/checks.h"
#include "core/meta/members/fitness.h"
#include "core/meta/state/services.h"
#include "core/meta/tree/usage.h"
#include "core/meta/server/reply.h"
#include "core/meta/state/layouts.h"
#include "core/meta/state/properties.h"
#include "core/meta/state/trees.h"
#include "core/meta/state/uploads.h"
#include "core/wire/service.h"
#include "core/meta/copies/labels.h"

#include <stdio.h>
#include <string.h>

#define ANSWER_HELP "Time that responses waited for the journal to be written, in ms."

void dfs_meta_account(const struct dfs_meta *meta, struct dfs_meta_accounting *ret_accounting)
{
    *ret_accounting = (struct dfs_meta_accounting){
        .copies_running = meta->repair->running,
        .receiving_bytes = meta_rooms_reserved(&meta->nodes->rooms),
        .uploads_open = meta->uploads->count,
        .removals_waiting = meta->removals->count,
        .blocks_under = meta->repair->under,
        .blocks = meta_blockmap_count(meta->map),
        .bytes_of_memory = meta_blockmap_bytes(meta->map) + meta_layouts_bytes(meta->layouts) +
                           meta_trees_bytes(meta->trees) + meta_properties_bytes(meta->properties) +
                           meta_namespace_bytes(meta->ns),
    };
    for (uint32_t i = 0; i < meta->nodes->count; i++)
        ret_accounting->removals_waiting += meta->nodes->by_index[i]->removals->forgot;
}

static uint32_t count_slow(const struct dfs_meta *meta)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++)
        count += meta_node_slowness(meta, meta->nodes->by_index[i]) != META_SLOW_NOT;
    return count;
}

/* One series of dfs_meta_problem. */
struct problem {
    const char *name;
    char subject[DFS_WORDS_BYTES_MAX];
    uint64_t count;
};

/* Beyond so many, problems lose their subjects, so that a large failure cannot flood the monitoring. */
#define SUBJECTS_MAX META_CHECKS_SHOWN_MAX
#define PROBLEMS_MAX (SUBJECTS_MAX + META_CHECK_COUNT + 1)

struct findings {
    const struct dfs_meta *meta;
    struct meta_machines machines;
    uint64_t all[META_CHECK_COUNT];
    uint64_t explained[META_CHECK_COUNT];
    struct problem problems[PROBLEMS_MAX];
    uint32_t problems_count;
};

static void count_problem(struct findings *found, const char *name, const char *subject)
{
    struct problem *problem = found->problems;
    const struct problem *end = found->problems + found->problems_count;

    if (found->problems_count >= SUBJECTS_MAX)
        subject = "";
    while (problem < end && (strcmp(problem->name, name) != 0 || strcmp(problem->subject, subject) != 0))
        problem++;
    if (problem == end) {
        DFS_ASSERT(found->problems_count < PROBLEMS_MAX);
        found->problems_count++;
        problem->name = name;
        (void)snprintf(problem->subject, sizeof problem->subject, "%s", subject);
    }
    problem->count++;
}

static void count_check(void *ctx, enum meta_check_name check, const struct dfs_id *node, const char *subject,
                        const char *words)
{
    struct findings *found = ctx;

    (void)words;
    found->all[check]++;
    if (meta_host_down_explains(found->meta, &found->machines, check, node))
        found->explained[check]++;
    else
        count_problem(found, meta_check_name(check), subject);
}

static void emit_problem(const struct problem *problem,
                         void (*emit)(void *ctx, const char *name, const char *help, uint64_t value), void *ctx)
{
    char escaped[2 * sizeof problem->subject] = "";
    char name[sizeof escaped + 96];
    size_t count = 0;

    for (const char *at = problem->subject; *at != '\0'; at++) {
        if (*at == '"' || *at == '\\')
            escaped[count++] = '\\';
        escaped[count++] = (char)((unsigned char)*at < ' ' ? '?' : *at);
    }
    (void)snprintf(name, sizeof name, "dfs_meta_problem{name=\"%s\",subject=\"%s\"}", problem->name, escaped);
    emit(ctx, name, "The problems of dfs status, each with the server, disk or host that it is about.", problem->count);
}

/* What is not known is left out: a 0 would set off alerts. */
static void emit_etcd(const struct dfs_meta *meta,
                      void (*emit)(void *ctx, const char *name, const char *help, uint64_t value), void *ctx)
{
    const struct meta_servers *servers = meta->servers;

    if (servers->engine_bytes != 0)
        emit(ctx, "dfs_meta_etcd_bytes", "Size of the largest database among the etcd members.", servers->engine_bytes);
    if (servers->quota_bytes != 0)
        emit(ctx, "dfs_meta_etcd_quota_bytes", "Smallest quota among the etcd members.", servers->quota_bytes);
    if (servers->certificate_s != 0)
        emit(ctx, "dfs_meta_etcd_certificate_end_seconds",
             "Expiry time of the etcd client certificate, in Unix seconds.", servers->certificate_s);
}

/* Without names, because metrics need no login. */
static void emit_quotas(const struct dfs_meta *meta,
                        void (*emit)(void *ctx, const char *name, const char *help, uint64_t value), void *ctx)
{
    const struct meta_quota_census census = meta_quota_census(meta);

    emit(ctx, "dfs_meta_quotas_nearly_full", "Directory and account quotas that are at least 90% full.",
         census.nearly_full);
    emit(ctx, "dfs_meta_quota_fullest_percent", "Usage of the fullest directory or account quota, up to 100.",
         census.percent);
}

static void emit_snapshots(const struct meta_namespace *ns,
                           void (*emit)(void *ctx, const char *name, const char *help, uint64_t value), void *ctx)
{
    const struct meta_snapshot *newest = meta_snapshots_newest(&ns->snapshots);

    emit(ctx, "dfs_meta_snapshots", "Snapshots of directories.", ns->snapshots.listed);
    emit(ctx, "dfs_meta_snapshot_schedules", "Schedules of snapshots.", ns->snapshots.schedules.count);
    emit(ctx, "dfs_meta_snapshot_newest_seconds", "Time of the newest snapshot, in Unix seconds; 0 if there is none.",
         newest != NULL ? newest->created_ms / 1000 : 0);
    emit(ctx, "dfs_meta_snapshot_rows", "Earlier states of names that snapshots keep in memory.",
         ns->rows.by_slot.count);
    emit(ctx, "dfs_meta_snapshot_bytes",
         "Total size of the versions that only snapshots keep, except those of files that were edited in place.",
         meta_total_saturated(ns->retained_bytes));
}

static void emit_services(const struct dfs_meta *meta,
                          void (*emit)(void *ctx, const char *name, const char *help, uint64_t value), void *ctx)
{
    uint64_t counts[DFS_SERVICE_KINDS][DFS_SERVICE_STATES] = {{0}};
    const struct meta_service *at;
    char name[96];

    for (uint64_t key = 0; (at = meta_services_after(meta->services, key)) != NULL; key = at->key)
        counts[at->entry.report.kind][at->entry.report.state] += meta_is_serving(meta);
    for (enum dfs_service_kind kind = 0; kind < DFS_SERVICE_KINDS; kind++) {
        for (enum dfs_service_state state = 0; state < DFS_SERVICE_STATES; state++) {
            (void)snprintf(name, sizeof name, "dfs_meta_services{kind=\"%s\",state=\"%s\"}",
                           dfs_service_kind_name(kind), dfs_service_state_name(state));
            emit(ctx, name, "Backups, mirrors and gateways in each state; 0 on a standby.", counts[kind][state]);
        }
    }
}

static void emit_checks(const struct dfs_meta *meta,
                        void (*emit)(void *ctx, const char *name, const char *help, uint64_t value), void *ctx)
{
    struct findings found = {.meta = meta};
    uint32_t down = 0;
    char name[96];

    if (meta_is_serving(meta))
        meta_machines_init(&found.machines, meta);
    meta_checks(meta, count_check, &found);
    for (uint32_t i = 0; i < found.machines.count; i++) {
        if (!meta_host_is_missed(meta, &found.machines, (uint16_t)i))
            continue;
        down++;
        count_problem(&found, "HOST_DOWN", found.machines.at[i].name);
    }
    meta_machines_close(&found.machines);
    for (uint32_t i = 0; i < found.problems_count; i++)
        emit_problem(&found.problems[i], emit, ctx);
    if (found.problems_count == 0) /* so that the metric exists */
        emit_problem(&(struct problem){.name = "HOST_DOWN"}, emit, ctx);
    emit(ctx, "dfs_meta_hosts_down", "Hosts on which no server responds.", down);
    for (enum meta_check_name check = 0; check < META_CHECK_COUNT; check++) {
        (void)snprintf(name, sizeof name, "dfs_meta_check{name=\"%s\"}", meta_check_name(check));
        emit(ctx, name, "Number of problems that this health check of dfs status has found; 0 means healthy.",
             found.all[check]);
    }
    for (enum meta_check_name check = 0; check < META_CHECK_COUNT; check++) {
        (void)snprintf(name, sizeof name, "dfs_meta_check_host_down{name=\"%s\"}", meta_check_name(check));
        emit(ctx, name, "The part of dfs_meta_check that only repeats that hosts are down.", found.explained[check]);
    }
}

/* Repair and rebalancing share their transfers, and so their rate. An estimate is left out if nothing is moving. */
static void emit_estimates(const struct dfs_meta *meta,
                           void (*emit)(void *ctx, const char *name, const char *help, uint64_t value), void *ctx)
{
    const struct meta_repair *repair = meta->repair;
    const uint64_t rate = meta->transfers->rate_per_s;
    const uint64_t stuck = repair->lost + repair->queues[META_QUEUE_UNPLACED].count;

    if (rate == 0 || meta->map->copies_count == 0)
        return;
    const uint64_t block_bytes = meta_blockmap_stored(meta->map) / meta->map->copies_count;

    if (repair->under > stuck)
        emit(ctx, "dfs_meta_repair_left_seconds", "Estimated time until repair ends; present only while it progresses.",
             (repair->under - stuck) * block_bytes / rate + 1);
    if (meta_rebalance_runs(meta))
        emit(ctx, "dfs_meta_rebalance_left_seconds",
             "Estimated time until rebalancing ends; present only while it progresses.",
             meta_rebalance_look(meta) / rate + 1);
}

/* Data servers report only to the leader. Zeros from a standby would describe an empty cluster. */
static void emit_cluster(const struct dfs_meta *meta,
                         void (*emit)(void *ctx, const char *name, const char *help, uint64_t value), void *ctx)
{
    const struct meta_nodes *nodes = meta->nodes;

    emit(ctx, "dfs_meta_nodes_joining", "Data servers that are in the process of joining the cluster.",
         nodes->states[DFS_NODE_JOINING]);
    emit(ctx, "dfs_meta_nodes_active", "Data servers that are active.", nodes->states[DFS_NODE_ACTIVE]);
    emit(ctx, "dfs_meta_nodes_suspect", "Data servers that missed a heartbeat or lost their connection.",
         nodes->states[DFS_NODE_SUSPECT]);
    emit(ctx, "dfs_meta_nodes_evicted", "Known data servers that are evicted (treated as failed).",
         meta_nodes_reported(meta, DFS_NODE_EVICTED));
    emit(ctx, "dfs_meta_nodes_draining", "Data servers that are being drained.", nodes->states[DFS_NODE_DRAINING]);
    emit(ctx, "dfs_meta_nodes_maintenance", "Data servers that were shut down cleanly and are expected to return.",
         meta_nodes_reported(meta, DFS_NODE_MAINTENANCE));
    emit(ctx, "dfs_meta_nodes_slow", "Data servers that are much slower than the others.", count_slow(meta));
    emit(ctx, "dfs_meta_nodes_unfit",
         "Data servers with broken links to their peers, or whose disks hang or fail many reads.",
         meta_nodes_unfit(meta));
    emit(ctx, "dfs_meta_warm", "0 while the metadata server waits at startup for data servers to rejoin, then 1.",
         nodes->warm);
    emit(ctx, "dfs_meta_brake", "1 in safe mode, which pauses repair because too many data servers failed at once.",
         meta->safety->safe_mode);
    emit(ctx, "dfs_meta_block_copies", "Block replicas that the metadata server knows of.", meta->map->copies_count);
    if (!meta_is_counting_replicas(meta)) {
        emit(ctx, "dfs_meta_blocks_under", "Under-replicated blocks; absent while a new leader counts them.",
             meta->repair->under);
        emit(ctx, "dfs_meta_blocks_one_copy", "Under-replicated blocks with only one live replica.",
             meta->repair->one_copy);
        emit(ctx, "dfs_meta_blocks_degraded", "Blocks with too few replicas on running, fit servers.",
             meta->repair->census.degraded);
    }
    emit(ctx, "dfs_meta_coded_blocks", "Blocks that have erasure-coded shards.", meta->map->stripes.count);
    emit(ctx, "dfs_meta_coded_bytes", "Size of the blocks that have erasure-coded shards.", meta->map->striped_bytes);
    emit(ctx, "dfs_meta_conversion_waiting_bytes", "Size of the blocks that are to be converted to or from shards.",
         meta_labels_waiting(meta));
    emit(ctx, "dfs_meta_converted_bytes_total", "Size of the blocks that were converted to or from shards.",
         meta->counters.converted_bytes);
    emit(ctx, "dfs_meta_blocks_lost", "Blocks without a live replica.", meta->repair->lost);
    emit(ctx, "dfs_meta_blocks_misplaced", "Blocks whose replicas could be spread over more hosts or zones.",
         meta->repair->census.misplaced);
    emit(ctx, "dfs_meta_usable_bytes", "Bytes of file data that can still be stored, allowing for replication.",
         meta_ack_usable_bytes(meta));
    emit(ctx, "dfs_meta_trash_bytes", "Total size of the versions in the trash.",
         meta_total_saturated(meta->ns->trash_bytes - meta->ns->retained_bytes));
    emit(ctx, "dfs_meta_files_current", "Files, without older versions and the trash.",
         meta->ns->versions.count - meta->ns->trash.count - meta->ns->nameless);
    emit_estimates(meta, emit, ctx);
    emit_quotas(meta, emit, ctx);
    emit(ctx, "dfs_meta_expired_early_total", "Versions that left the trash before trash_keep, because of a limit.",
         meta->reclaim->expired);
    emit_services(meta, emit, ctx);
    emit_snapshots(meta->ns, emit, ctx);
    emit_checks(meta, emit, ctx);
}

static void emit_files(const struct dfs_meta *meta,
                       void (*emit)(void *ctx, const char *name, const char *help, uint64_t value), void *ctx)
{
    emit(ctx, "dfs_meta_files", "File versions, including those in the trash.", meta->ns->versions.count);
    emit(ctx, "dfs_meta_files_in_trash", "Deleted and replaced versions in the trash.",
         meta->ns->trash.count - meta->ns->retained);
    emit(ctx, "dfs_meta_blocks", "Blocks of completely uploaded files.", meta_blockmap_count(meta->map));
}

static void emit_nodes(const struct dfs_meta *meta,
                       void (*emit)(void *ctx, const char *name, const char *help, uint64_t value), void *ctx)
{
    const struct meta_counters *c = &meta->counters;

    emit(ctx, "dfs_meta_brakes_total",
         "Times that repair was paused (safe mode) because too many data servers failed at once.", c->safe_modes);
    emit(ctx, "dfs_meta_copies_running", "Repair transfers in progress.", meta->repair->running);
    emit(ctx, "dfs_meta_copies_total", "Repair transfers completed.", c->copies_done);
    emit(ctx, "dfs_meta_copies_failed_total", "Repair transfers that failed.", c->copies_failed);
    emit(ctx, "dfs_meta_copies_cancelled_total",
         "Repair transfers cancelled because they were no longer needed or a data server failed.", c->copies_cancelled);
    emit(ctx, "dfs_meta_copied_bytes_total", "Bytes copied by repair transfers.", c->copied_bytes);
    emit(ctx, "dfs_meta_joins_total", "Data servers' requests to join that were accepted.", c->joins);
    emit(ctx, "dfs_meta_joins_refused_total", "Data servers' requests to join that were rejected.", c->joins_refused);
    emit(ctx, "dfs_meta_superseded_total",
         "Data server processes that were stopped because another had the same identity.", c->superseded);
    emit(ctx, "dfs_meta_older_journal_total",
         "Join requests rejected because the data server has seen newer metadata than this server has.",
         c->older_journal);
    emit(ctx, "dfs_meta_resumes_total", "Times that a data server reconnected without having to rejoin the cluster.",
         c->resumes);
    emit(ctx, "dfs_meta_resumes_refused_total",
         "Times that a data server reconnected but had to join the cluster again.", c->resumes_refused);
    emit(ctx, "dfs_meta_inventories_total", "Completed block reports, in which a data server lists all its blocks.",
         c->inventories);
    emit(ctx, "dfs_meta_inventories_bad_total",
         "Block reports (a data server's list of all its blocks) that were inconsistent and had to be repeated.",
         c->inventories_bad);
    emit(ctx, "dfs_meta_inventory_missing_total", "Replicas found missing when a data server sent its full block list.",
         c->inventory_missing);
    emit(ctx, "dfs_meta_block_changes_total", "Added or removed blocks that data servers reported.", c->events);
    emit(ctx, "dfs_meta_changes_bad_total",
         "Times that a data server had to resend its full block list because an incremental update was missing.",
         c->events_bad);
    emit(ctx, "dfs_meta_heartbeats_total", "Heartbeats accepted.", c->heartbeats);
    emit(ctx, "dfs_meta_heartbeats_repeated_total", "Heartbeats that were received twice.", c->heartbeats_again);
    emit(ctx, "dfs_meta_heartbeats_late_total", "Heartbeats ignored because they were late or replayed.",
         c->heartbeats_late);
    emit(ctx, "dfs_meta_heartbeats_stale_total",
         "Heartbeats ignored because they were sent before the data server last joined.", c->heartbeats_stale);
    emit(ctx, "dfs_meta_heartbeats_forged_total", "Heartbeats ignored because they failed authentication.",
         c->heartbeats_forged);
    emit(ctx, "dfs_meta_datagrams_bad_total", "Datagrams that were not a heartbeat from a known data server.",
         c->datagrams_bad);
    emit(ctx, "dfs_meta_controls_silent_total", "Connections to data servers closed because they were unresponsive.",
         c->controls_silent);
    emit(ctx, "dfs_meta_digests_wrong_total",
         "Times that a data server had to resend its full block list because a heartbeat showed that the metadata "
         "server's copy of the list was wrong.",
         c->digests_wrong);
    emit(ctx, "dfs_meta_evictions_total", "Evictions.", c->evictions);
    emit(ctx, "dfs_meta_copies_bad_total", "Replicas found corrupt.", c->copies_bad);
    emit(ctx, "dfs_meta_receipts_of_copies_bad_total",
         "Repair transfers for which the receiving data server returned an invalid confirmation.",
         c->copy_receipts_bad);
    emit(ctx, "dfs_meta_orphans_total", "Blocks found on data servers that belong to no file.", c->orphans);
    emit(ctx, "dfs_meta_removals_waiting", "Replica removals pending.", meta->removals->count);
    emit(ctx, "dfs_meta_removals_total", "Replica removals completed.", c->removals);
    emit(ctx, "dfs_meta_removals_refused_total", "Replica removals rejected by a data server.", c->removals_refused);
    emit(ctx, "dfs_meta_removals_forgotten_total", "Replica removals that were postponed because the queue was full.",
         c->removals_forgotten);
    emit(ctx, "dfs_meta_verified_total", "Replicas verified on request and found intact.", c->verified);
    emit(ctx, "dfs_meta_verify_failed_total", "Replica verifications that failed or got no response.",
         c->verify_failed);
    emit(ctx, "dfs_meta_doubts_dropped_total",
         "Client reports of corrupt replicas that were dropped without being verified.", c->doubts_dropped);
    emit(ctx, "dfs_meta_trimmed_total", "Surplus replicas scheduled for removal.", c->trimmed);
    emit(ctx, "dfs_meta_data_complaints_total", "Messages from this server that a data server rejected.",
         c->complaints);
    emit(ctx, "dfs_meta_trims_given_up_total",
         "Times that a surplus replica was kept because one of the block's other replicas could not be verified.",
         c->trims_given_up);
}

void dfs_meta_metrics(const struct dfs_meta *meta,
                      void (*emit)(void *ctx, const char *name, const char *help, uint64_t value), void *ctx)
{
    const struct meta_counters *c = &meta->counters;
    struct dfs_meta_accounting accounting;

    dfs_meta_account(meta, &accounting);
    dfs_times_emit(&meta->answers->put_times, "dfs_meta_answer_ms", "put", ANSWER_HELP, emit, ctx);
    dfs_times_emit(&meta->answers->change_times, "dfs_meta_answer_ms", "change", ANSWER_HELP, emit, ctx);
    dfs_times_emit(&meta->answers->read_times, "dfs_meta_answer_ms", "read", ANSWER_HELP, emit, ctx);
    emit(ctx, "dfs_meta_ready", "1 once the journal is replayed and requests are served.", meta_is_serving(meta));
    emit(ctx, "dfs_meta_standby",
         "1 on a standby, which omits the checks and the gauges of data servers, replicas and space.",
         meta->phase == META_FOLLOWING);
    emit(ctx, "dfs_meta_epoch", "Number of metadata server starts and failovers since the cluster was created.",
         meta->epoch);
    emit(ctx, "dfs_meta_clients", "Open client connections.", meta->conns->clients_count);
    emit(ctx, "dfs_meta_data_connections", "Open data server connections.", meta->conns->datas_count);
    emit(ctx, "dfs_meta_connections_refused_total", "Connections rejected at the connection limit.", c->conns_refused);
    emit(ctx, "dfs_meta_connections_timed_out_total", "Idle, slow and half-open connections closed.",
         c->conns_timed_out);
    emit(ctx, "dfs_meta_messages_total", "Messages handled.", c->messages);
    emit(ctx, "dfs_meta_messages_bad_total", "Malformed or unexpected messages.", c->messages_bad);
    emit(ctx, "dfs_meta_tokens_refused_total", "Tokens rejected.", c->tokens_refused);
    emit(ctx, "dfs_meta_denied_total", "Requests denied because the user lacks permission.", c->denied);
    emit(ctx, "dfs_meta_commits_total", "Uploads completed.", c->commits);
    emit(ctx, "dfs_meta_committed_bytes_total", "Bytes of completed uploads, before replication.", c->committed_bytes);
    emit(ctx, "dfs_meta_commits_block_lost_total",
         "Times that a client had to resend blocks because their replicas were lost before the upload completed.",
         c->commits_lost);
    emit(ctx, "dfs_meta_receipts_bad_total",
         "Invalid receipts sent by clients. A receipt is a data server's signed proof that it stored a block.",
         c->receipts_bad);
    emit(ctx, "dfs_meta_reads_total", "Files opened for reading.", c->reads);
    emit(ctx, "dfs_meta_granted_bytes_total",
         "Bytes for which clients received read grants; they may read only a part.", c->granted_bytes);
    emit(ctx, "dfs_meta_changes_total", "Renames, deletions and restores.", c->changes);
    emit(ctx, "dfs_meta_expired_total", "Versions permanently removed from the trash.", c->expired);
    emit(ctx, "dfs_meta_uploads_open", "Uploads in progress.", meta->uploads->count);
    emit(ctx, "dfs_meta_uploads_expired_total", "Uploads aborted because they were idle for longer than upload_lease.",
         c->uploads_expired);
    emit(ctx, "dfs_meta_map_bytes", "Memory used by the directory tree and the block locations.",
         accounting.bytes_of_memory);
    emit(ctx, "dfs_meta_disk_full", "1 while changes are rejected because the metadata disk is full.",
         meta->space->is_short);
    emit(ctx, "dfs_meta_journal_position",
         "Position of the last synced write in the journal (the metadata's write-ahead log).",
         meta_journal_position(meta->journal));
    emit(ctx, "dfs_meta_journal_bytes_total", "Bytes written to the journal since startup.",
         meta->journal->bytes_written);
    emit(ctx, "dfs_meta_journal_batches_total", "Journal writes (batches of records) since startup.",
         meta->journal->batches);
    emit(ctx, "dfs_meta_rereads_total", "Times that the stored metadata was completely reread and found intact.",
         meta->presence->passes);
    emit(ctx, "dfs_meta_journal_records_total", "Journal records written since startup.", meta->journal->records);
    emit(ctx, "dfs_meta_answers_held_total", "Responses that were held back until changes were written to the journal.",
         c->answers_held);
    emit(ctx, "dfs_meta_stalled_ns_total",
         "Total time for which this process was unable to run, for example because it was suspended.",
         meta->stall.total_ns);
    emit_nodes(meta, emit, ctx);
    emit_etcd(meta, emit, ctx);
    if (meta->phase > META_BOOTING)
        emit_files(meta, emit, ctx);
    if (meta->phase >= META_SERVING)
        emit_cluster(meta, emit, ctx);
}
