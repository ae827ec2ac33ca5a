/*
 * copies: a data server sends, and makes visible, only bytes that match their checksums. It removes a good copy of a
 * file, in the trash or not, only while as many others as wanted are on the disks of members. It never removes the last
 * good copy. At the end of a run, every block of a live file has min(replication, active servers) good copies on disks
 * of active servers. A surplus replica is trimmed only if those that stay have the same content. Rewriting logs and
 * packs keeps every synced replica synced, and brings no deleted one back.
 */
#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/data/data.h"
#include "sim/checkers/checkers.h"
#include "sim/nemesis/loss.h"
#include "sim/nemesis/nemesis.h"
#include "sim/replicas/copies.h"
#include "sim/replicas/forged.h"
#include "sim/world/exemptions.h"
#include "sim/world/settings.h"
#include "sim/replicas/packed.h"
#include "sim/checkers/durability/shards.h"
#include "sim/nemesis/heal.h"

static void on_block_data(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct sim_message *message = seen->message;
    size_t at = 0;

    (void)arg, (void)when;
    if (sim_checker_role(run, message->from) != DFS_ROLE_DATA)
        return;
    const struct dfs_m_block_data *data = sim_seen_body(run, seen);

    if (data == NULL)
        return;
    uint32_t offset = data->offset;
    for (uint32_t i = 0; i < data->crcs_count && at < message->bulk_bytes; i++) {
        const size_t to_boundary = DFS_CHUNK_BYTES - offset % DFS_CHUNK_BYTES;
        const size_t part = to_boundary < message->bulk_bytes - at ? to_boundary : message->bulk_bytes - at;

        if (dfs_crc32c(0, message->bulk + at, part) != data->crcs[i].crc32c) {
            sim_run_violation(run, "copies", message->from,
                              "sent block data at offset %u that fails checksum verification", offset);
            return;
        }
        at += part;
        offset += (uint32_t)part;
    }
    if (at < message->bulk_bytes)
        sim_run_violation(run, "copies", message->from, "sent %zu bytes of block data without checksums",
                          message->bulk_bytes - at);
}

/* Healing gives up the files that only a replaced journal has. */
static bool is_kept(const struct sim_run *run, const struct sim_version *version)
{
    return sim_copies_are_kept(run, version) && (version->committed || !sim_is_healed(run));
}

/* A good copy of a file may leave a disk only while as many others as wanted are on members. There are two exceptions:
 * its server has read it and found it damaged, or has written another copy in its place. */
static void check_removal(struct sim_run *run, const struct sim_disk_event *event, struct dfs_block_id id)
{
    const struct sim_node *node = sim_cluster_node(run->cluster, event->host);
    struct sim_copies_left left;
    const struct sim_block *block = sim_copies_block(run->copies, &id);

    if (block != NULL && block->whole != NULL)
        id = block->whole->id;
    const uint32_t wanted = block != NULL && block->whole != NULL ? 1 : sim_copies_least(run, &id);
    const struct sim_version *version = block == NULL ? NULL : sim_copies_owner(run, &id, is_kept);
    const char *checker =
        version == NULL || dfs_id_equal(&version->file, &id.file) ? "copies" : sim_checker_references.name;

    if (version == NULL ||
        !sim_copies_removed(run, sim_checker_data_index(run, &node->id), event->disk, block, &left) || !left.was_good)
        return;
    if ((left.anywhere > 0 && left.members >= wanted) || sim_copies_is_replaced(run, event->disk, block))
        return;
    const char *lack = NULL;

    /* The checker `repair` has judged the leader's decision that a spare replica yields its space. */
    if (block->has_yielded && left.anywhere > 1 && 2 * (left.members + left.just_lost) > wanted)
        return;
    if (sim_other_form_stands(run, block, &lack))
        return;
    if (SIM_EXEMPT(run, COPIES_GOOD_FAITH, left.anywhere > 0 && left.members + left.just_lost >= wanted) ||
        SIM_EXEMPT(run, COPIES_REPORTED_CORRUPT, (left.anywhere > 0 || lack != NULL) && left.was_corrupt) ||
        SIM_EXEMPT(run, COPIES_RESTORED, sim_loss_has_expired_since_restore(run, &id)))
        return;
    if (lack != NULL)
        sim_run_violation(run, sim_checker_shards.name, event->host,
                          "deleted an intact %s of block %u of \"%s\", although %s",
                          block->whole != NULL ? "shard" : "replica", id.index, version->path, lack);
    else if (left.anywhere == 0)
        sim_run_violation(run, checker, event->host, "deleted the last intact replica of block %u of \"%s\"", id.index,
                          version->path);
    else
        sim_run_violation(run, checker, event->host,
                          "deleted an intact replica of block %u of \"%s\", which leaves only %u replicas in the "
                          "cluster, although %u are required",
                          id.index, version->path, left.members, wanted);
}

struct packed_look {
    struct sim_run *run;
    const struct sim_disk_event *event;
    bool has_failed_writes;
};

/* A write whose sync has failed is rejected, so the next pack omits its record. */
static bool was_rejected(const struct packed_look *look, const struct dfs_block_id *id)
{
    return look->event->done->verb == DFS_DISK_PUBLISH && sim_packed_is_doubtful(look->event->disk, id);
}

/* A record that was never synced is durable for a moment if the publication of its pack fails halfway. */
static bool was_in_failed_pack(const struct packed_look *look, const struct dfs_block_id *id)
{
    return look->event->done->verb == DFS_DISK_SYNC_DIR && sim_packed_is_doubtful(look->event->disk, id);
}

static void on_packed_change(void *arg, const struct dfs_block_id *block, enum sim_packed_change change)
{
    const struct packed_look *look = arg;

    if (change == SIM_PACKED_GONE && was_rejected(look, block))
        return;
    if (change == SIM_PACKED_UNSYNCED && sim_packed_was_damaged(look->event->disk, block))
        return; /* a new replica is replacing the damaged one */
    if (change == SIM_PACKED_UNSYNCED && was_in_failed_pack(look, block))
        return;
    if (change == SIM_PACKED_GONE)
        check_removal(look->run, look->event, *block);
    else if (change == SIM_PACKED_UNSYNCED)
        sim_run_violation(look->run, "acked_data", look->event->host,
                          "gave up the synced record of block %u before its new pack was on stable storage",
                          block->index);
    else if (!SIM_EXEMPT(look->run, COPIES_DELETION_FAILED, look->has_failed_writes))
        sim_run_violation(look->run, "copies", look->event->host,
                          "forgot the deletion of block %u, which a restart would find in a pack", block->index);
}

/* `arg` is the set of data servers on which a write or sync has failed. */
static void on_disk_done(struct sim_run *run, void *arg, const struct sim_disk_event *event)
{
    const bool is_done = event->done->status == DFS_OK;
    struct dfs_block_id id;

    if (is_done && event->done->verb == DFS_DISK_REMOVE && dfs_block_name_parse(event->name, &id))
        check_removal(run, event, id);
    if (!sim_scenario_has_packs(run->scenario))
        return;
    const uint32_t data = sim_checker_data_index(run, &sim_cluster_node(run->cluster, event->host)->id);

    if (event->done->status == DFS_IO)
        sim_host_set_add(arg, data);
    sim_packed_note_done(event->disk, event->done);
    sim_packed_changes(event->disk, sim_host_lives(event->host), is_done ? on_packed_change : NULL,
                       &(struct packed_look){run, event, sim_host_set_has(arg, data)});
}

/* A copy may rot while it is published. If it rotted earlier than this, the server must notice and not publish it. */
#define PUBLISHING_NS (10 * DFS_SECONDS)

static bool rots_now(const struct sim_run *run, const struct sim_disk *disk, const struct sim_file *file)
{
    const dfs_time_ns at = sim_disk_rotted_at(disk, file);

    return at != DFS_NEVER && sim_world_now(run->world) - at < PUBLISHING_NS;
}

static void on_published(struct sim_run *run, struct sim_host *host, const struct dfs_trace *trace)
{
    const struct sim_disk *disk = sim_host_disk(host);
    char name[DFS_FILE_NAME_BYTES_MAX];

    if (disk == NULL)
        return;
    dfs_block_name(&trace->block, name);
    const struct sim_file *file = sim_store_find(disk, SIM_NOW, name);

    if (file == NULL)
        sim_run_violation(run, "copies", host, "reported block %u as stored, but its file is not on the disk",
                          trace->block.index);
    else if (!sim_copies_verifies(run, &trace->block, file) &&
             !SIM_EXEMPT(run, COPIES_ROT_WHILE_STORING, rots_now(run, disk, file)))
        sim_run_violation(run, "copies", host, "stored block %u with data that fails checksum verification",
                          trace->block.index);
}

static void on_verify(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_verify *verify = sim_copies_has_forged(run) ? sim_seen_body(run, seen) : NULL;

    (void)arg, (void)when;
    if (verify == NULL || !verify->is_extended)
        return;
    const struct dfs_block_id id = {verify->block.file, verify->block.index, verify->block.generation};

    sim_forged_asked(run, sim_copies_block(run->copies, &id), sim_host_disk(seen->message->to));
}

/* No server knows which content is right, so the forged one must not be trimmed either, until it is rejected. */
static void on_trimmed(struct sim_run *run, struct sim_host *host, const struct dfs_trace *trace)
{
    const struct sim_block *block = sim_copies_block(run->copies, &trace->block);
    const uint32_t victim = sim_checker_data_index(run, &trace->node);
    uint32_t same = 0;
    uint32_t different = 0;

    if (block == NULL || !block->is_forged || !sim_forged_was_asked(run, block) ||
        sim_forged_is_rejected(run, block, victim))
        return;
    const bool is_forged = sim_forged_state(run, block, victim) != SIM_FORGED_NOT;

    for (uint32_t i = 0; i < block->holders_count; i++) {
        const uint32_t data = block->holders[i].data;
        const bool has_forged = sim_forged_state(run, block, data) != SIM_FORGED_NOT;
        const bool has_intact = sim_copies_has(run, data, block);

        same += data != victim && (is_forged ? has_forged : has_intact);
        different += is_forged ? has_intact : has_forged;
    }
    if (different > 0 && same < sim_copies_least(run, &block->id))
        sim_run_violation(run, "copies", host,
                          "trimmed the replica of block %u on d%u, although it differs from one that stays",
                          block->id.index, victim + 1);
}

static void on_trace(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    (void)arg;
    (trace->kind == DFS_TRACE_TRIMMED ? on_trimmed : on_published)(run, host, trace);
}

/* The operator's last change of replication has reached each file that stayed in its place meanwhile. */
static void check_replicated(struct sim_run *run, const struct sim_version *version)
{
    const uint32_t replicas = run->cluster->replicated.last;
    const dfs_time_ns began_at = sim_run_world_time(run, run->cluster->replicated.began_at);
    const struct sim_range setting = sim_setting_range(run->cluster, DFS_SETTING_AT_replication, began_at);
    /* A file that was not set below the cluster's replication is not lowered below a later, higher one. */
    const uint64_t most = setting.max > setting.min && setting.max > replicas ? setting.max : replicas;

    if (!sim_version_is_live(version) || version->committed_at >= run->cluster->replicated.began_at ||
        version->stays != NULL || version->removed_at != 0)
        return;
    for (uint32_t i = 0; i < version->blocks_count; i++) {
        const struct sim_block *block = version->blocks[i];
        const uint32_t wanted = block != NULL ? sim_copies_wanted(run, &block->id) : replicas;
        const bool may_keep_more =
            version->is_edit || version->own != NULL || (block != NULL && block->sharers != NULL);

        if (wanted < replicas || (wanted > most && !may_keep_more))
            sim_run_violation(run, "copies", NULL, "block %u of \"%s\" is kept with %u replicas, but was set to %u", i,
                              version->path, wanted, replicas);
    }
}

static void end(struct sim_run *run, void *arg, bool settled)
{
    struct sim_copies_count count;

    (void)arg;
    if (!settled)
        return;
    if (run->cluster->replicated.last != 0 &&
        !SIM_EXEMPT(run, COPIES_JOURNAL_REPLACED, sim_nemesis_was_outdated(run->nemesis, 0))) {
        for (const struct sim_version *at = NULL; (at = sim_copies_version_next(run->copies, at)) != NULL;)
            check_replicated(run, at);
    }
    sim_copies_look(run, NULL, &count);
    /* The count leaves out three cases: blocks that are lost (acked_data reports them), copies on servers in
     * maintenance, and copies whose rot no read has found yet. */
    if (!sim_unless_healed(run, count.unread > 0) && !sim_copies_has_forged(run))
        count.missing += count.unread;
    if (count.missing > 0)
        sim_run_violation(run, "copies", NULL,
                          "at the end of the run, %llu of %llu blocks are still under-replicated; "
                          "the first is block %u of \"%s\" with %u replicas",
                          (unsigned long long)count.missing, (unsigned long long)count.blocks, count.first.index,
                          count.first_of != NULL ? count.first_of->path : "?", count.first_copies);
}

/* An attempt that has timed out may still arrive, even after a later command. */
static void on_replication(struct sim_run *run, void *, const struct sim_seen *seen, unsigned)
{
    const struct dfs_m_replication *request = seen->body;

    if (request != NULL && request->action == DFS_REPLICATION_SET && request->replicas != run->cluster->replicated.last)
        run->cluster->replicated.last = 0;
}

static const struct sim_message_hook messages[] = {
    {.number = DFS_MSG_REPLICATION, .when = SIM_DELIVERED, .seen = on_replication},
    {.number = DFS_MSG_BLOCK_DATA, .when = SIM_SENT | SIM_BLIND, .seen = on_block_data},
    {.number = DFS_MSG_VERIFY, .when = SIM_DELIVERED | SIM_BLIND, .seen = on_verify},
};

const struct sim_checker sim_checker_copies = {.name = "copies",
                                               .state_bytes = sizeof(struct sim_host_set),
                                               .hooks = {.traces = 1u << DFS_TRACE_PUBLISHED | 1u << DFS_TRACE_TRIMMED,
                                                         .trace = on_trace,
                                                         .disk_done_verbs = ~(1u << DFS_DISK_READ),
                                                         .disk_done_of = 1u << DFS_ROLE_DATA,
                                                         .disk_done = on_disk_done,
                                                         .messages = messages,
                                                         .messages_count = sizeof messages / sizeof messages[0],
                                                         .end = end}};
