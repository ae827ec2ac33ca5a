/*
 * acked_data: acknowledged data is on stable storage when it is acknowledged, and stays readable.
 *
 * The ledger checks the reads: every GET, and the audit at the end. This file checks the order. A data server may send
 * a receipt that says `durable` only when the block's file is in the durable image of its disk. Metadata may send
 * PUT_DONE only when the commit is in the durable image of the journal, unless it says that no copy is durable either, and
 * when its receipts satisfy the acknowledgement rule. An answer that names durable copies covers the blocks of older versions too.
 */
#include "core/base/mem.h"
#include "core/data/data.h"
#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"
#include "sim/checkers/checkers.h"
#include "sim/history/history.h"
#include "sim/replicas/copies.h"
#include "sim/nemesis/loss.h"
#include "sim/world/exemptions.h"
#include "sim/replicas/packed.h"

#include <string.h>

/* Receipts of one block of an upload, by data server. */
struct stored {
    uint32_t generation;
    uint32_t nodes_count;
    uint32_t nodes[DFS_REPLICAS_MAX];
    uint64_t incarnations[DFS_REPLICAS_MAX]; /* incarnations of the receipts */
    uint64_t changes[DFS_REPLICAS_MAX];      /* change numbers of the receipts */
    bool durable[DFS_REPLICAS_MAX];
};

/* A data server reported to metadata that its copy is damaged, unreadable or gone. */
struct bad_copy {
    uint32_t index;
    uint32_t generation;
    uint32_t node;
    uint64_t incarnation;
    uint64_t change;
    dfs_time_ns at;
};

/* A data server named a replica in its inventory, and its disk had that replica then. */
struct listed_copy {
    uint32_t index;
    uint32_t generation;
    uint32_t node;
    uint64_t incarnation;
};

/* The newest state of a data server that metadata has announced. */
struct member {
    uint64_t incarnation;
    dfs_time_ns joined_at; /* with it */
    uint64_t join_conn;    /* the newest connection with a JOIN; one on an older connection was delayed */
    bool evicted;
    dfs_time_ns evicted_at;
    dfs_time_ns store_lost_at; /* since when it has been joining without its disk; 0: it has its disk */
};

/* The part of a file's record that belongs to this checker. Zeros: no message has named the file. */
struct upload {
    struct dfs_id file; /* set when the upload is planned or committed */
    uint8_t ack;
    uint8_t copies_wanted;
    uint8_t durability;
    bool is_heard_of;
    bool journaled; /* its id is in the durable journal */
    bool waiting;   /* in state->pending */
    /* when the last page of the commit arrived: copies count on servers that are members at that moment */
    dfs_time_ns commit_at;
    /* Connection and request of the newest commit. An older one may be refused while that one waits for the journal. */
    uint64_t commit_conn;
    uint32_t commit_request;
    bool planned;
    bool is_unsized; /* a mount that streams a file may have dropped its beginning by the commit */
    bool acknowledged;
    bool revives;          /* its blocks are as durable as they were, whatever the plan says */
    bool compacts;         /* the answer covers all of its own blocks, and no others */
    uint32_t own_blocks;   /* a composed file has the others from older versions */
    bool once;             /* the client cannot send its blocks again */
    struct stored *blocks; /* NULL: none */
    uint32_t blocks_room;
    uint32_t bad_copies_count;
    struct bad_copy *bad_copies; /* reports that came before the acknowledgement */
    uint32_t listed_copies_count;
    struct listed_copy *listed_copies;
};

/* The journal file that a metadata server synced last. */
struct searched {
    char name[DFS_FILE_NAME_BYTES_MAX];
    uint64_t life;
    uint64_t bytes;
};

struct state {
    size_t part;             /* offset of struct upload in a file's record */
    struct upload **pending; /* commits that are not in the durable journal yet */
    size_t pending_count;
    size_t pending_room;
    struct member *members; /* indexed by data server */
    struct searched searched[SIM_METADATA_MAX];
    uint8_t *bytes;
    size_t bytes_room;
};

static void init(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    state->members = dfs_alloc_zero((run->cluster->options.data + 1) * sizeof *state->members);
    state->part = sim_files_part(&run->ledger.files, sizeof(struct upload));
}

static void close_state(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    for (size_t i = 0; i < run->ledger.files.count; i++) {
        const struct upload *upload = sim_about_part(run->ledger.files.all[i], state->part);

        dfs_free(upload->blocks);
        dfs_free(upload->bad_copies);
        dfs_free(upload->listed_copies);
    }
    dfs_free(state->pending);
    dfs_free(state->bytes);
    dfs_free(state->members);
}

static struct upload *upload_of(struct sim_run *run, const struct state *state, const struct dfs_id *file)
{
    struct upload *upload = sim_about_part(sim_files_of(&run->ledger.files, file), state->part);

    upload->is_heard_of = true;
    upload->file = *file;
    return upload;
}

/* NULL: the upload was neither planned nor committed. */
static struct upload *upload_find(struct sim_run *run, const struct state *state, const struct dfs_id *file)
{
    struct sim_about *about = sim_files_find(&run->ledger.files, file);
    struct upload *upload = about == NULL ? NULL : sim_about_part(about, state->part);

    return upload != NULL && upload->is_heard_of ? upload : NULL;
}

static void on_put_plan(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_put_plan *plan = seen->body;
    struct upload *upload;

    (void)when;
    if (plan == NULL)
        return;
    upload = upload_of(run, arg, &plan->file);
    /* A higher replication cannot apply to blocks that were stored before the upload was resumed. */
    if (!upload->planned || plan->copies_wanted < upload->copies_wanted)
        upload->copies_wanted = plan->copies_wanted;
    upload->planned = true;
    upload->is_unsized = plan->blocks == 0;
    upload->ack = plan->ack;
    upload->durability = plan->durability;
}

static void on_changed(struct sim_run *run, void *arg, const struct sim_change *change)
{
    if (change->request.revives)
        upload_of(run, arg, &change->request.operation)->revives = true;
}

static void note_receipt(struct sim_run *run, struct upload *upload, const struct dfs_w_receipt *receipt)
{
    const uint32_t node = sim_checker_data_index(run, &receipt->node);
    const uint32_t index = receipt->block.index;

    if (node == UINT32_MAX || index >= DFS_BLOCKS_PER_FILE_MAX)
        return;
    if (index >= upload->blocks_room) {
        uint32_t room = upload->blocks_room == 0 ? 1 : upload->blocks_room; /* most files have one block */

        while (room <= index)
            room *= 2;
        upload->blocks = dfs_realloc_array(upload->blocks, room, sizeof *upload->blocks);
        memset(upload->blocks + upload->blocks_room, 0, (room - upload->blocks_room) * sizeof *upload->blocks);
        upload->blocks_room = room;
    }
    struct stored *stored = &upload->blocks[index];

    if (receipt->block.generation > stored->generation)
        *stored = (struct stored){.generation = receipt->block.generation};
    if (receipt->block.generation < stored->generation)
        return;
    for (uint32_t i = 0; i < stored->nodes_count; i++) {
        if (stored->nodes[i] != node)
            continue;
        if (receipt->incarnation > stored->incarnations[i]) {
            stored->incarnations[i] = receipt->incarnation;
            stored->changes[i] = receipt->change;
            stored->durable[i] = receipt->durable != 0;
        } else if (receipt->incarnation == stored->incarnations[i] && receipt->change > stored->changes[i]) {
            stored->changes[i] = receipt->change;
        }
        return;
    }
    if (stored->nodes_count == DFS_REPLICAS_MAX)
        return;
    stored->incarnations[stored->nodes_count] = receipt->incarnation;
    stored->changes[stored->nodes_count] = receipt->change;
    stored->durable[stored->nodes_count] = receipt->durable != 0;
    stored->nodes[stored->nodes_count++] = node;
}

static void note_commit(struct upload *upload, const struct dfs_m_put_commit *commit)
{
    upload->own_blocks = commit->blocks;
    upload->compacts = commit->edit.kind == DFS_EDIT_COMPACT;
    upload->once = commit->once != 0 || (upload->is_unsized && commit->runs_count == 0);
    for (uint32_t i = 0; i < commit->runs_count; i++)
        upload->own_blocks -= commit->runs[i].version != 0 ? commit->runs[i].count : 0;
}

static void on_put_commit(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_put_commit *commit = seen->body;
    struct state *state = arg;

    (void)when;
    if (commit == NULL)
        return;
    struct upload *upload = upload_of(run, state, &commit->file);

    for (uint32_t i = 0; i < commit->receipts_count && !upload->acknowledged; i++)
        note_receipt(run, upload, &commit->receipts[i]);
    if (commit->last) {
        note_commit(upload, commit);
        upload->commit_conn = seen->message->conn;
        upload->commit_request = seen->request;
    }
    if (commit->last && !upload->waiting && !upload->journaled) {
        if (state->pending_count == state->pending_room) {
            state->pending_room = state->pending_room == 0 ? 64 : 2 * state->pending_room;
            state->pending = dfs_realloc_array(state->pending, state->pending_room, sizeof(struct upload *));
        }
        upload->waiting = true;
        upload->commit_at = sim_world_now(run->world);
        state->pending[state->pending_count++] = upload;
    }
}

static void pending_forget(struct state *state, struct upload *upload)
{
    for (size_t i = 0; upload->waiting && i < state->pending_count; i++) {
        if (state->pending[i] != upload)
            continue;
        state->pending[i] = state->pending[--state->pending_count];
        upload->waiting = false;
    }
}

/* Finds the pending commits whose ids are in bytes that have just become durable. */
static void search(struct state *state, const uint8_t *bytes, size_t count)
{
    for (size_t i = 0; i < state->pending_count;) {
        struct upload *upload = state->pending[i];

        if (memmem(bytes, count, upload->file.bytes, sizeof upload->file.bytes) == NULL) {
            i++;
            continue;
        }
        upload->journaled = true;
        upload->waiting = false;
        state->pending[i] = state->pending[--state->pending_count];
    }
}

static void on_disk_done(struct sim_run *run, void *arg, const struct sim_disk_event *event)
{
    struct state *state = arg;
    const bool may_stream_or_is_local = sim_cluster_metas(run->cluster) != 2 || run->scenario->cluster.stream_pair;
    /* With the stream, the checker in_sync judges which servers must have a batch. */
    const char *prefix = run->cluster->log == NULL ? "journal-" : "batches-";
    uint32_t server = 0;

    if (!may_stream_or_is_local || event->done->status != DFS_OK || strncmp(event->name, prefix, strlen(prefix)) != 0)
        return;
    while (server < sim_cluster_metas(run->cluster) && sim_cluster_meta_node(run->cluster, server)->host != event->host)
        server++;
    if (server == sim_cluster_metas(run->cluster))
        return;
    struct searched *searched = &state->searched[server];
    const struct sim_file *file = sim_disk_find(event->disk, SIM_DURABLE, event->name);

    if (file == NULL)
        file = sim_disk_find(event->disk, SIM_NOW, event->name);
    if (file == NULL)
        return;
    if (strcmp(searched->name, event->name) != 0 || searched->life != sim_host_lives(event->host) ||
        event->done->verb == DFS_DISK_CREATE) {
        searched->life = sim_host_lives(event->host);
        memset(searched->name, 0, sizeof searched->name);
        strncpy(searched->name, event->name, sizeof searched->name - 1);
        searched->bytes = 0;
    }
    /* An id may end with zeros. */
    const uint64_t end = sim_file_written_bytes(file, SIM_DURABLE) + DFS_ID_BYTES;
    /* An id may begin in the bytes that were searched last. */
    const uint64_t begin = searched->bytes < DFS_ID_BYTES ? 0 : searched->bytes - DFS_ID_BYTES;

    if (end <= begin)
        return;
    const size_t count = (size_t)(end - begin);

    if (count > state->bytes_room) {
        state->bytes_room = 2 * count;
        state->bytes = dfs_realloc_array(state->bytes, state->bytes_room, 1);
    }
    size_t used = sim_file_read(file, SIM_DURABLE, begin, state->bytes, count);

    search(state, state->bytes, used);
    while (used > 0 && state->bytes[used - 1] == 0) /* later batches overwrite the zeros at the end */
        used--;
    if (begin + used > searched->bytes)
        searched->bytes = begin + used;
}

/* Several metadata servers have the journal in their log. */
static void on_log(struct sim_run *run, void *arg, const struct sim_log_event *event)
{
    (void)run;
    if (event->op->verb == DFS_LOG_APPEND && event->status == DFS_OK)
        search(arg, event->batch.at, event->batch.count);
}

/* Tells whether metadata knew before the commit that the copy of this receipt was bad or gone. */
static bool is_known_bad(const struct upload *upload, uint32_t index, uint32_t which)
{
    const struct stored *stored = &upload->blocks[index];

    for (uint32_t i = 0; i < upload->bad_copies_count; i++) {
        const struct bad_copy *bad = &upload->bad_copies[i];

        const bool is_later = bad->incarnation > stored->incarnations[which] ||
                              (bad->incarnation == stored->incarnations[which] && bad->change > stored->changes[which]);

        if (bad->index == index && bad->generation == stored->generation && bad->node == stored->nodes[which] &&
            is_later && bad->at < upload->commit_at)
            return true;
    }
    return false;
}

static bool is_listed(const struct upload *upload, const struct dfs_block_id *block, uint32_t node,
                      uint64_t incarnation)
{
    for (uint32_t i = 0; i < upload->listed_copies_count; i++) {
        const struct listed_copy *listed = &upload->listed_copies[i];

        if (listed->index == block->index && listed->generation == block->generation && listed->node == node &&
            listed->incarnation == incarnation)
            return true;
    }
    return false;
}

/*
 * Tells whether the receipt proved a replica when the commit arrived. Its server must have been a member, and must not
 * have reported the replica as bad. If the server has joined again since the receipt, its disk must have the block, or
 * have had it when the server listed it in this incarnation. A disk that has vanished or was swapped since then still
 * counts, because the metadata server learns of that only at the next JOIN.
 */
static bool counts(struct sim_run *run, const struct state *state, const struct upload *upload, uint32_t index,
                   uint32_t which)
{
    const struct stored *stored = &upload->blocks[index];
    const struct member *member = &state->members[stored->nodes[which]];
    const struct dfs_block_id block = {upload->file, index, stored->generation};
    const struct sim_disk *disk = sim_host_disk(sim_copies_host(run, stored->nodes[which]));
    char name[DFS_FILE_NAME_BYTES_MAX];

    if ((member->evicted && member->evicted_at < upload->commit_at) || is_known_bad(upload, index, which))
        return false;
    if (member->incarnation == stored->incarnations[which] || member->joined_at > upload->commit_at)
        return true;
    dfs_block_name(&block, name);
    if (member->store_lost_at != 0 && member->store_lost_at <= upload->commit_at)
        return false;
    if (sim_store_find(disk, SIM_NOW, name) != NULL)
        return true;
    const bool was_swapped = is_listed(upload, &block, stored->nodes[which], member->incarnation);

    return SIM_EXEMPT(run, ACKED_DISK_SWAPPED, SIM_MARK(run, DISK_SWAPPED, was_swapped));
}

/* The members that hold a block, by receipts and, for a stream, also by repair since its commit. */
static struct sim_host_set holders_of(struct sim_run *run, const struct state *state, const struct upload *upload,
                                      uint32_t index)
{
    const struct stored *stored = &upload->blocks[index];
    const struct sim_block *block =
        sim_copies_block(run->copies, &(struct dfs_block_id){upload->file, index, stored->generation});
    struct sim_host_set holders = {{0}};

    for (uint32_t i = 0; i < stored->nodes_count; i++) {
        if ((stored->durable[i] || upload->durability != DFS_DURABILITY_SYNC) && counts(run, state, upload, index, i))
            sim_host_set_add(&holders, stored->nodes[i]);
    }
    for (uint32_t i = 0; upload->once && block != NULL && i < block->holders_count; i++) {
        const struct member *member = &state->members[block->holders[i].data];

        if (!(member->evicted && member->evicted_at < upload->commit_at) &&
            sim_copies_has(run, block->holders[i].data, block))
            sim_host_set_add(&holders, block->holders[i].data);
    }
    return holders;
}

static bool is_retained(const struct sim_run *run, const struct sim_version *version)
{
    const struct dfs_meta *leader = sim_cluster_meta(run->cluster);

    return !version->removed || version->snapshots > 0 || leader == NULL ||
           meta_namespace_file(leader->ns, &version->file) != NULL;
}

/* While its acknowledgement waits for repair, a version may be replaced and freed. Its blocks then need no replicas,
 * unless another version shares them. */
static bool is_freed(const struct sim_run *run, const struct upload *upload, uint32_t index)
{
    const struct sim_version *version = sim_copies_version_of(run->copies, &upload->file);
    const struct dfs_block_id block = {upload->file, index, upload->blocks[index].generation};

    return version != NULL && !is_retained(run, version) && sim_copies_owner(run, &block, is_retained) == NULL;
}

/* With ack "available", a stream is no exception, and fewer than all replicas must be on two hosts. */
static void check_available(struct sim_run *run, const struct state *state, const struct upload *upload, uint32_t index)
{
    const struct sim_host_set holders = holders_of(run, state, upload, index);
    const struct dfs_addr *first = NULL;
    bool has_other_host = false;
    bool spans_hosts = false;
    uint32_t count = 0;

    for (uint32_t i = 0; i < run->cluster->options.data; i++) {
        if (sim_host_set_has(&holders, i) && count++ == 0)
            first = sim_host_addr(sim_copies_host(run, i));
    }
    for (uint32_t i = 0; i < run->cluster->options.data && first != NULL; i++) {
        const bool is_elsewhere = memcmp(first->ip, sim_host_addr(sim_copies_host(run, i))->ip, sizeof first->ip) != 0;

        has_other_host |= is_elsewhere && run->cluster->data[i].joined;
        spans_hosts |= is_elsewhere && sim_host_set_has(&holders, i);
    }
    /* A drain, which the operator's host shows, may leave a cluster of one host. */
    if (2 * count <= upload->copies_wanted ||
        (count < upload->copies_wanted && has_other_host && !spans_hosts && run->cluster->admin == NULL))
        sim_run_violation(
            run, "acked_data", sim_cluster_meta_host(run->cluster),
            "a PUT was acknowledged with %u replicas of block %u%s, but \"available\" requires a majority on two hosts",
            count, index, spans_hosts ? "" : " on one host");
}

static void check_rule(struct sim_run *run, const struct state *state, const struct upload *upload,
                       const struct dfs_m_put_done *done)
{
    const uint32_t wanted = upload->ack == DFS_ACK_QUORUM ? upload->copies_wanted / 2u + 1 : upload->copies_wanted;
    const bool sync = upload->durability == DFS_DURABILITY_SYNC;

    for (uint32_t i = 0; i < upload->own_blocks && (i < done->blocks || upload->compacts); i++) {
        const struct stored *stored = i < upload->blocks_room ? &upload->blocks[i] : NULL;
        uint32_t copies = 0;
        uint32_t made = 0; /* copies that were stored, be they there or not */

        if (upload->ack == DFS_ACK_AVAILABLE && stored != NULL) {
            if (!SIM_MARK(run, FREED_BEFORE_ACK, is_freed(run, upload, i)))
                check_available(run, state, upload, i);
            continue;
        }
        for (uint32_t k = 0; stored != NULL && k < stored->nodes_count; k++) {
            made += stored->durable[k] || !sync;
            copies += (stored->durable[k] || !sync) && counts(run, state, upload, i, k);
        }
        if (copies < wanted && !SIM_EXEMPT(run, ACKED_STREAM, upload->once && made >= wanted && copies > 0)) {
            sim_run_violation(run, "acked_data", sim_cluster_meta_host(run->cluster),
                              "a PUT was acknowledged with %u %sreplicas of block %u on cluster members, but its "
                              "\"ack\" setting requires %u",
                              copies, sync ? "durable " : "", i, wanted);
            return;
        }
    }
}

/* Do data servers have the block, and all of them in memory only? */
static bool is_unsynced(struct sim_run *run, const struct sim_block *block)
{
    char name[DFS_FILE_NAME_BYTES_MAX];
    bool is_stored = false;

    dfs_block_name(&block->id, name);
    for (uint32_t i = 0; i < block->holders_count; i++) {
        const struct sim_disk *disk = sim_host_disk(sim_copies_host(run, block->holders[i].data));
        const struct sim_file *file = sim_store_find(disk, SIM_DURABLE, name);

        if (file != NULL && sim_file_bytes(file, SIM_DURABLE) > block->length_bytes)
            return false;
        is_stored = is_stored || sim_store_find(disk, SIM_NOW, name) != NULL;
    }
    return is_stored;
}

static void check_older_blocks(struct sim_run *run, const struct dfs_m_put_done *done)
{
    const struct sim_version *version = sim_copies_version_of(run->copies, &done->file);

    for (uint32_t i = 0; version != NULL && i < version->blocks_count; i++) {
        if (version->blocks[i] == NULL || !version->blocks[i]->is_async || !is_unsynced(run, version->blocks[i]))
            continue;
        sim_run_violation(
            run, "acked_data", sim_cluster_meta_host(run->cluster),
            "a PUT was acknowledged with %u durable replicas, but block %u of the file is not on stable storage",
            done->replicas_durable, i);
        return;
    }
}

static void on_put_done(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_put_done *done = seen->body;
    struct state *state = arg;

    (void)when;
    if (done == NULL || seen->message->injected)
        return;
    struct upload *upload = upload_find(run, state, &done->file);

    if (upload != NULL && done->status != DFS_OK && upload->commit_conn == seen->message->conn &&
        upload->commit_request == seen->request)
        pending_forget(state, upload); /* the client asks again, or never */
    if (upload == NULL || done->status != DFS_OK)
        return;
    if (!upload->journaled && !(upload->durability == DFS_DURABILITY_ASYNC && done->replicas_durable == 0))
        sim_run_violation(run, "acked_data", sim_cluster_meta_host(run->cluster),
                          "a commit was acknowledged before its journal record was on stable storage");
    if (upload->planned && !upload->acknowledged)
        check_rule(run, state, upload, done);
    if (!upload->compacts && done->blocks > upload->own_blocks &&
        (done->replicas_durable > 0 || (upload->durability == DFS_DURABILITY_SYNC && !upload->revives)))
        check_older_blocks(run, done);
    upload->acknowledged = true; /* a repeated answer describes the state at the first one */
    dfs_free(upload->blocks);    /* its receipts are not needed any more */
    dfs_free(upload->bad_copies);
    dfs_free(upload->listed_copies);
    upload->blocks = NULL;
    upload->blocks_room = 0;
    upload->bad_copies = NULL;
    upload->bad_copies_count = 0;
    upload->listed_copies = NULL;
    upload->listed_copies_count = 0;
}

static void on_inventory(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_inventory *page = seen->body;
    const struct sim_node *node = sim_cluster_node(run->cluster, seen->message->from);
    const uint32_t index = page == NULL || node == NULL ? UINT32_MAX : sim_checker_data_index(run, &node->id);
    const struct state *state = arg;

    (void)when;
    for (uint32_t i = 0; index != UINT32_MAX && i < page->blocks_count; i++) {
        const struct dfs_w_block *block = &page->blocks[i].block;
        struct upload *upload = upload_find(run, state, &block->file);
        char name[DFS_FILE_NAME_BYTES_MAX];

        if (upload == NULL || upload->acknowledged)
            continue;
        dfs_block_name(&(struct dfs_block_id){block->file, block->index, block->generation}, name);
        if (sim_store_find(sim_host_disk(seen->message->from), SIM_NOW, name) == NULL)
            continue;
        upload->listed_copies =
            dfs_realloc_array(upload->listed_copies, upload->listed_copies_count + 1, sizeof *upload->listed_copies);
        upload->listed_copies[upload->listed_copies_count++] =
            (struct listed_copy){block->index, block->generation, index, state->members[index].incarnation};
    }
}

static void on_events(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_block_events *events = seen->body;
    const struct sim_node *node = sim_cluster_node(run->cluster, seen->message->from);
    const uint32_t index = events == NULL || node == NULL ? UINT32_MAX : sim_checker_data_index(run, &node->id);
    const struct state *state = arg;

    (void)when;
    for (uint32_t i = 0; index != UINT32_MAX && i < events->changes_count; i++) {
        const struct dfs_w_change *change = &events->changes[i];
        struct upload *upload = change->kind == DFS_CHANGE_ADDED ? NULL : upload_find(run, state, &change->block.file);

        if (upload == NULL || upload->acknowledged)
            continue;
        upload->bad_copies =
            dfs_realloc_array(upload->bad_copies, upload->bad_copies_count + 1, sizeof *upload->bad_copies);
        upload->bad_copies[upload->bad_copies_count++] =
            (struct bad_copy){.index = change->block.index,
                              .generation = change->block.generation,
                              .node = index,
                              .incarnation = state->members[index].incarnation,
                              .change = events->first + i,
                              .at = sim_world_now(run->world)};
    }
}

static void on_joined(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_joined *joined = seen->body;
    const struct sim_node *node = seen->message->to == NULL ? NULL : sim_cluster_node(run->cluster, seen->message->to);
    const uint32_t index = joined == NULL || node == NULL ? UINT32_MAX : sim_checker_data_index(run, &node->id);
    struct state *state = arg;

    (void)when;
    if (index != UINT32_MAX && !sim_checker_is_late_joined(run, seen, state->members[index].incarnation))
        state->members[index] = (struct member){.incarnation = joined->incarnation,
                                                .joined_at = sim_world_now(run->world),
                                                .join_conn = state->members[index].join_conn,
                                                .store_lost_at = state->members[index].store_lost_at};
}

static void on_join(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_join *join = seen->body;
    const uint32_t index = join == NULL ? UINT32_MAX : sim_checker_data_index(run, &join->node);
    struct state *state = arg;

    (void)when;
    if (index == UINT32_MAX || seen->message->conn < state->members[index].join_conn)
        return;
    state->members[index].join_conn = seen->message->conn;
    if (join->store_lost == 0 || state->members[index].store_lost_at == 0)
        state->members[index].store_lost_at = join->store_lost != 0 ? sim_world_now(run->world) : 0;
}

static void on_evicted(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    const uint32_t index = sim_checker_data_index(run, &trace->node);
    struct state *state = arg;

    (void)host;
    if (index != UINT32_MAX && state->members[index].incarnation == trace->a)
        state->members[index].evicted = true;
    if (index != UINT32_MAX && state->members[index].incarnation == trace->a)
        state->members[index].evicted_at = sim_world_now(run->world);
}

static void on_block_written(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_block_written *written = seen->body;

    (void)arg, (void)when;
    if (written == NULL || sim_checker_role(run, seen->message->from) != DFS_ROLE_DATA)
        return;
    struct sim_node *node = sim_cluster_node(run->cluster, seen->message->from);

    for (uint32_t i = 0; i < written->receipts_count; i++) {
        const struct dfs_w_receipt *receipt = &written->receipts[i];
        const struct dfs_block_id block = {receipt->block.file, receipt->block.index, receipt->block.generation};
        char name[DFS_FILE_NAME_BYTES_MAX];

        if (!dfs_id_equal(&receipt->node, &node->id) || !receipt->durable)
            continue;
        dfs_block_name(&block, name);
        const struct sim_file *file = sim_store_find(node->disk, SIM_DURABLE, name);

        /* A record that a fault has damaged during its sync may look torn. */
        if (file == NULL ? !sim_packed_was_damaged(node->disk, &block)
                         : sim_file_bytes(file, SIM_DURABLE) <= receipt->length_bytes)
            sim_run_violation(run, "acked_data", seen->message->from,
                              "reported block %u of a file as synced to disk before it was actually synced",
                              block.index);
    }
}

/* A block is lost if no disk has a good copy, those of stopped servers included. Only a fault of the disks themselves
 * excuses that. */
static void end(struct sim_run *run, void *arg, bool settled)
{
    const struct sim_version *first = NULL;
    struct sim_copies_count count;
    uint64_t gone = 0;

    (void)arg;
    if (!settled)
        return;
    sim_copies_look(run, NULL, &count);
    for (const struct sim_version *version = NULL;
         count.lost > 0 && (version = sim_copies_version_next(run->copies, version)) != NULL;) {
        if (!sim_version_is_live(version) || sim_loss_of(run, version, 0) != SIM_LOSS_GONE ||
            SIM_EXEMPT(run, ACKED_DESTROYED, sim_loss_of_version_is_by_faults(run, version)))
            continue;
        gone++;
        first = first == NULL ? version : first;
    }
    if (first != NULL)
        sim_run_violation(run, "acked_data", NULL,
                          "%llu acknowledged files have blocks with no intact replica on any disk; the first is \"%s\"",
                          (unsigned long long)gone, first->path);
}

static const struct sim_message_hook messages[] = {
    {.number = DFS_MSG_PUT_PLAN, .when = SIM_SENT, .seen = on_put_plan},
    {.number = DFS_MSG_PUT_COMMIT, .when = SIM_DELIVERED, .seen = on_put_commit},
    {.number = DFS_MSG_PUT_DONE, .when = SIM_SENT, .seen = on_put_done},
    {.number = DFS_MSG_BLOCK_WRITTEN, .when = SIM_SENT, .seen = on_block_written},
    {.number = DFS_MSG_JOIN, .when = SIM_DELIVERED, .seen = on_join},
    {.number = DFS_MSG_JOINED, .when = SIM_SENT, .seen = on_joined},
    {.number = DFS_MSG_INVENTORY, .when = SIM_SENT, .seen = on_inventory},
    {.number = DFS_MSG_BLOCK_EVENTS, .when = SIM_DELIVERED, .seen = on_events},
};

const struct sim_checker sim_checker_acked_data = {
    .name = "acked_data",
    .state_bytes = sizeof(struct state),
    .hooks = {.init = init,
              .close = close_state,
              .traces = 1u << DFS_TRACE_EVICTED,
              .trace = on_evicted,
              .changed = on_changed,
              .messages = messages,
              .messages_count = sizeof messages / sizeof messages[0],
              .disk_done_verbs = 1u << DFS_DISK_SYNC | 1u << DFS_DISK_CREATE,
              .disk_done_of = 1u << DFS_ROLE_META,
              .disk_done = on_disk_done,
              .log_happened = on_log,
              .end = end}};
