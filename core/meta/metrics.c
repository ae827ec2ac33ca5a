/*
 * metrics.c - figures of the metadata server, for metrics and for the checkers of the simulator.
 */
#include "core/meta/copies/removals.h"
#include "core/meta/copies/repair.h"
#include "core/meta/copies/safety.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/space.h"
#include "core/meta/persist/servers.h"
#include "core/meta/requests/checks.h"
#include "core/meta/server/reply.h"
#include "core/meta/state/layouts.h"
#include "core/meta/state/properties.h"
#include "core/meta/state/uploads.h"

#include <stdio.h>

#define ANSWER_HELP "How long answers waited for the journal, in ms."

void dfs_meta_account(const struct dfs_meta *meta, struct dfs_meta_accounting *ret_accounting)
{
    *ret_accounting = (struct dfs_meta_accounting){
        .copies_running = meta->repair->running,
        .receiving_bytes = meta_rooms_reserved(&meta->nodes->rooms),
        .uploads_open = meta->uploads->count,
        .removals_waiting = meta->removals->count,
        .blocks_under = meta->repair->under,
        .blocks = meta->map->blocks.count,
        .bytes_of_memory = meta_blockmap_bytes(meta->map) + meta_layouts_bytes(meta->layouts) +
                           meta_properties_bytes(meta->properties) + meta_namespace_bytes(meta->ns),
    };
    for (uint32_t i = 0; i < meta->nodes->count; i++)
        ret_accounting->removals_waiting += meta->nodes->by_index[i]->removals->forgot;
}

/* How often each check speaks. */
static void count_check(void *ctx, enum meta_check_name check, const struct dfs_id *node, const char *words)
{
    uint64_t *counts = ctx;

    (void)node, (void)words;
    counts[check]++;
}

/* What is not known is left out: a 0 would set off alerts. */
static void emit_etcd(const struct dfs_meta *meta,
                      void (*emit)(void *ctx, const char *name, const char *help, uint64_t value), void *ctx)
{
    const struct meta_servers *servers = meta->servers;

    if (servers->engine_bytes != 0)
        emit(ctx, "dfs_meta_etcd_bytes", "Size of the largest database of a member of etcd.", servers->engine_bytes);
    if (servers->quota_bytes != 0)
        emit(ctx, "dfs_meta_etcd_quota_bytes", "The smallest quota of a member of etcd.", servers->quota_bytes);
    if (servers->certificate_s != 0)
        emit(ctx, "dfs_meta_etcd_certificate_end_seconds",
             "When the certificate for etcd expires, in seconds since 1970.", servers->certificate_s);
}

static void emit_checks(const struct dfs_meta *meta,
                        void (*emit)(void *ctx, const char *name, const char *help, uint64_t value), void *ctx)
{
    uint64_t counts[META_CHECK_COUNT] = {0};

    meta_checks(meta, count_check, counts);
    for (enum meta_check_name check = 0; check < META_CHECK_COUNT; check++) {
        char name[96];

        (void)snprintf(name, sizeof name, "dfs_meta_check{name=\"%s\"}", meta_check_name(check));
        emit(ctx, name, "How often dfs status says so; 0: all is well.", counts[check]);
    }
}

static void emit_nodes(const struct dfs_meta *meta,
                       void (*emit)(void *ctx, const char *name, const char *help, uint64_t value), void *ctx)
{
    const struct meta_nodes *nodes = meta->nodes;
    const struct meta_counters *c = &meta->counters;

    emit(ctx, "dfs_meta_nodes_joining", "Data servers that are joining.", nodes->states[DFS_NODE_JOINING]);
    emit(ctx, "dfs_meta_nodes_active", "Data servers that are active.", nodes->states[DFS_NODE_ACTIVE]);
    emit(ctx, "dfs_meta_nodes_suspect", "Data servers that missed a heartbeat or lost their connection.",
         nodes->states[DFS_NODE_SUSPECT]);
    emit(ctx, "dfs_meta_nodes_evicted", "Known data servers that are not members.",
         nodes->states[DFS_NODE_EVICTED] - nodes->forgotten);
    emit(ctx, "dfs_meta_nodes_draining", "Data servers that are being emptied.", nodes->states[DFS_NODE_DRAINING]);
    emit(ctx, "dfs_meta_nodes_maintenance", "Data servers that left cleanly.", nodes->states[DFS_NODE_MAINTENANCE]);
    emit(ctx, "dfs_meta_nodes_slow", "Data servers whose copies of new blocks come long after those of others.",
         meta_nodes_slow(meta));
    emit(ctx, "dfs_meta_warm", "1 when warm-up is over.", nodes->warm);
    emit(ctx, "dfs_meta_brake", "1 while repair is held because too many nodes went at once.", meta->safety->safe_mode);
    emit(ctx, "dfs_meta_brakes_total", "Times the brake was pulled.", c->safe_modes);
    emit(ctx, "dfs_meta_blocks_one_copy", "Blocks with one live copy though more are wanted.", meta->repair->one_copy);
    emit(ctx, "dfs_meta_blocks_lost", "Blocks without a live copy.", meta->repair->lost);
    emit(ctx, "dfs_meta_copies_running", "Copies under way.", meta->repair->running);
    emit(ctx, "dfs_meta_copies_total", "Copies made.", c->copies_done);
    emit(ctx, "dfs_meta_copies_failed_total", "Copies that failed.", c->copies_failed);
    emit(ctx, "dfs_meta_copies_cancelled_total", "Copies given up because they were not needed or a node went.",
         c->copies_cancelled);
    emit(ctx, "dfs_meta_copied_bytes_total", "Bytes of the copies made.", c->copied_bytes);
    emit(ctx, "dfs_meta_joins_total", "Joins accepted.", c->joins);
    emit(ctx, "dfs_meta_joins_refused_total", "Joins refused.", c->joins_refused);
    emit(ctx, "dfs_meta_superseded_total", "Processes told that another one took their identity.", c->superseded);
    emit(ctx, "dfs_meta_older_journal_total", "Joins refused: the node has seen a newer journal.", c->older_journal);
    emit(ctx, "dfs_meta_resumes_total", "Control connections taken up again.", c->resumes);
    emit(ctx, "dfs_meta_resumes_refused_total", "Resumes refused: the node had to join again.", c->resumes_refused);
    emit(ctx, "dfs_meta_inventories_total", "Complete inventories.", c->inventories);
    emit(ctx, "dfs_meta_inventories_bad_total", "Inventories that did not add up.", c->inventories_bad);
    emit(ctx, "dfs_meta_inventory_missing_total", "Copies that a complete inventory no longer named.",
         c->inventory_missing);
    emit(ctx, "dfs_meta_block_changes_total", "Changes told by data servers.", c->events);
    emit(ctx, "dfs_meta_changes_bad_total", "Changes with gaps: the node had to join again.", c->events_bad);
    emit(ctx, "dfs_meta_heartbeats_total", "Heartbeats accepted.", c->heartbeats);
    emit(ctx, "dfs_meta_heartbeats_repeated_total", "Repetitions of the newest heartbeat.", c->heartbeats_again);
    emit(ctx, "dfs_meta_heartbeats_late_total", "Late or replayed heartbeats, ignored.", c->heartbeats_late);
    emit(ctx, "dfs_meta_heartbeats_stale_total", "Heartbeats of ended incarnations, ignored.", c->heartbeats_stale);
    emit(ctx, "dfs_meta_heartbeats_forged_total", "Heartbeats with a wrong tag, ignored.", c->heartbeats_forged);
    emit(ctx, "dfs_meta_datagrams_bad_total", "Datagrams that are no heartbeat of a known node.", c->datagrams_bad);
    emit(ctx, "dfs_meta_controls_silent_total", "Control connections closed since nothing came through any more.",
         c->controls_silent);
    emit(ctx, "dfs_meta_digests_wrong_total", "Heartbeats whose digest differed: the node had to join again.",
         c->digests_wrong);
    emit(ctx, "dfs_meta_evictions_total", "Evictions.", c->evictions);
    emit(ctx, "dfs_meta_copies_bad_total", "Copies found bad.", c->copies_bad);
    emit(ctx, "dfs_meta_receipts_of_copies_bad_total", "Receipts of copies that did not verify.", c->copy_receipts_bad);
    emit(ctx, "dfs_meta_orphans_total", "Blocks found that no file has.", c->orphans);
    emit(ctx, "dfs_meta_removals_waiting", "Removals not yet answered.", meta->removals->count);
    emit(ctx, "dfs_meta_removals_total", "Removals done.", c->removals);
    emit(ctx, "dfs_meta_removals_refused_total", "Removals that a data server refused.", c->removals_refused);
    emit(ctx, "dfs_meta_removals_forgotten_total", "Removals left to the next inventory.", c->removals_forgotten);
    emit(ctx, "dfs_meta_verified_total", "Copies read on order and found right.", c->verified);
    emit(ctx, "dfs_meta_verify_failed_total", "Copies read on order that did not verify or gave no answer.",
         c->verify_failed);
    emit(ctx, "dfs_meta_doubts_dropped_total", "Readers' complaints dropped.", c->doubts_dropped);
    emit(ctx, "dfs_meta_trimmed_total", "Copies too many ordered away.", c->trimmed);
    emit(ctx, "dfs_meta_data_complaints_total", "Messages of ours that a data server refused.", c->complaints);
    emit(ctx, "dfs_meta_trims_given_up_total", "Trims given up because a kept copy was not confirmed.",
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
    emit(ctx, "dfs_meta_ready", "1 when the journal is replayed and requests are served", meta_is_serving(meta));
    emit(ctx, "dfs_meta_epoch", "starts of this metadata", meta->epoch);
    emit(ctx, "dfs_meta_clients", "connections of clients", meta->conns->clients_count);
    emit(ctx, "dfs_meta_data_connections", "connections of data servers", meta->conns->datas_count);
    emit(ctx, "dfs_meta_connections_refused_total", "connections over the limit", c->conns_refused);
    emit(ctx, "dfs_meta_connections_timed_out_total", "idle, slow and half-open connections closed",
         c->conns_timed_out);
    emit(ctx, "dfs_meta_messages_total", "messages handled", c->messages);
    emit(ctx, "dfs_meta_messages_bad_total", "messages that made no sense", c->messages_bad);
    emit(ctx, "dfs_meta_tokens_refused_total", "tokens that did not hold", c->tokens_refused);
    emit(ctx, "dfs_meta_denied_total", "requests outside the token's scope", c->denied);
    emit(ctx, "dfs_meta_commits_total", "files committed", c->commits);
    emit(ctx, "dfs_meta_commits_block_lost_total", "commits that have to place blocks again", c->commits_lost);
    emit(ctx, "dfs_meta_receipts_bad_total", "receipts that did not verify", c->receipts_bad);
    emit(ctx, "dfs_meta_reads_total", "files opened for reading", c->reads);
    emit(ctx, "dfs_meta_changes_total", "moves, removals and restores", c->changes);
    emit(ctx, "dfs_meta_expired_total", "versions that left the trash for good", c->expired);
    emit(ctx, "dfs_meta_uploads_open", "uploads under way", meta->uploads->count);
    emit(ctx, "dfs_meta_uploads_expired_total", "uploads given up", c->uploads_expired);
    emit(ctx, "dfs_meta_files", "files, the trash included", meta->ns->versions.count);
    emit(ctx, "dfs_meta_files_in_trash", "removed and replaced versions still kept", meta->ns->trash.count);
    emit(ctx, "dfs_meta_blocks", "blocks of committed files", accounting.blocks);
    emit(ctx, "dfs_meta_block_copies", "copies known", meta->map->copies_count);
    emit(ctx, "dfs_meta_blocks_under", "blocks with fewer live copies than wanted", accounting.blocks_under);
    emit(ctx, "dfs_meta_blocks_misplaced", "blocks whose replicas could be spread over more hosts or zones",
         meta->repair->census.misplaced);
    emit(ctx, "dfs_meta_map_bytes", "memory of the block map and the namespace", accounting.bytes_of_memory);
    emit(ctx, "dfs_meta_disk_full", "1 while changes are refused because the disk of metadata has no room",
         meta->space->is_short);
    emit(ctx, "dfs_meta_journal_position", "synced journal position", meta_journal_position(meta->journal));
    emit(ctx, "dfs_meta_journal_bytes_total", "bytes written to the journal in this life",
         meta->journal->bytes_written);
    emit(ctx, "dfs_meta_journal_batches_total", "batches of this life", meta->journal->batches);
    emit(ctx, "dfs_meta_journal_records_total", "records of this life", meta->journal->records);
    emit(ctx, "dfs_meta_answers_held_total", "answers that waited for the journal", c->answers_held);
    emit(ctx, "dfs_meta_stalled_ns_total", "time this server did not run though it wanted to", meta->stall.total_ns);
    emit_nodes(meta, emit, ctx);
    emit(ctx, "dfs_meta_usable_bytes", "bytes that can still be stored, with the wanted copies",
         meta_rooms_usable(&meta->nodes->rooms, meta->config.replication));
    emit_etcd(meta, emit, ctx);
    emit_checks(meta, emit, ctx);
}
