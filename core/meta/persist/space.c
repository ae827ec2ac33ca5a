#include "core/meta/persist/space.h"

#include "core/base/mem.h"
#include "core/env/marks.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/checkpoint.h"
#include "core/meta/server/conn.h"
#include "core/meta/server/reply.h"
#include "core/meta/server/task.h"
#include "core/meta/state/layouts.h"
#include "core/meta/state/properties.h"
#include "core/meta/state/blockmap.h"
#include "core/meta/state/trees.h"

#include <string.h>

/* Between two questions for the free room; and when metadata wrote nothing meanwhile, since others may fill its disk. */
#define LOOK_EVERY_NS DFS_SECONDS
#define LOOK_IDLE_NS (7 * DFS_SECONDS)

/* A small segment, the outcomes that a checkpoint repeats, and what others write meanwhile. */
#define ROOM_LEAST_BYTES (8u * 1024 * 1024)

/* For a checkpoint and new segments. A disk with fewer counts as full. */
#define INODES_NEEDED 16

/* A disk is nearly full with less than this part of it free, unless that is plenty. */
#define LOW_PART 10
#define PLENTY_BYTES UINT64_C(2000000000)

/* Checkpoints that are made to free room while the disk is short: the second removes the segments that the first one still needed. */
#define CHECKPOINTS_WHILE_SHORT 2

/* Each version's record repeats the name of its account, which is in memory only once. */
static uint64_t account_names_bytes(const struct meta_namespace *ns)
{
    uint64_t bytes = 0;

    for (const struct meta_account *at = meta_accounts_from(&ns->accounts, 0); at != NULL; at = meta_account_next(at))
        bytes += (uint64_t)at->usage.files * strlen(at->name);
    return bytes;
}

/* Room for one more checkpoint. Its records take less than nine tenths of the state's memory. */
static uint64_t room_needed(const struct dfs_meta *meta)
{
    const uint64_t state_bytes = meta_blockmap_bytes(meta->map) + meta_layouts_bytes(meta->layouts) +
                                 meta_trees_bytes(meta->trees) + meta_properties_bytes(meta->properties) +
                                 meta_namespace_bytes(meta->ns);

    return ROOM_LEAST_BYTES + state_bytes / 10 * 9 + account_names_bytes(meta->ns);
}

bool meta_space_is_low(const struct dfs_meta *meta)
{
    const struct meta_space *space = meta->space;
    const uint64_t bytes = space->free_bytes + meta_checkpoint_reclaimable_bytes(meta);

    return bytes < 2 * space->needed_bytes || (bytes < space->capacity_bytes / LOW_PART && bytes < PLENTY_BYTES);
}

static bool is_running(const struct dfs_meta *meta)
{
    return meta_is_serving(meta) || meta->phase == META_FOLLOWING;
}

static void set_short(struct dfs_meta *meta)
{
    if (meta->space->is_short)
        return;
    DFS_MARK(&meta->env, JOURNAL_DISK_FULL);
    meta->space->is_short = true;
    meta->space->checkpoints = 0;
    dfs_trace_note(&meta->env, DFS_NO_SPACE,
                   meta->phase == META_FOLLOWING
                       ? "the metadata disk is full: this standby could not accept changes as the leader"
                       : META_WORDS_DISK_FULL);
}

void meta_space_ran_out(struct dfs_meta *meta)
{
    set_short(meta);
    meta->space->due = dfs_time_add(meta->now, LOOK_EVERY_NS);
}

static void space_init(struct dfs_meta *meta)
{
    meta->space = dfs_alloc_zero(sizeof *meta->space);
}

static void space_close(struct dfs_meta *meta)
{
    dfs_free(meta->space);
    meta->space = NULL;
}

static dfs_time_ns space_step(struct dfs_meta *meta)
{
    struct meta_space *space = meta->space;
    const struct dfs_disk_op op = {.verb = DFS_DISK_SPACE, .token = META_DISK_TOKEN(META_DISK_SPACE, 0)};

    const bool is_idle = !space->is_short && !space->is_urgent && meta->journal->bytes_written == space->bytes_seen;
    const dfs_time_ns due = is_idle ? dfs_time_add(space->due, LOOK_IDLE_NS - LOOK_EVERY_NS) : space->due;

    if (space->asked || (is_idle && !is_running(meta)))
        return DFS_NEVER; /* the answer wakes metadata, or the next write */
    if (meta->now < due)
        return due;
    space->asked = true;
    space->bytes_seen = meta->journal->bytes_written;
    meta->env.disk->submit(meta->env.ctx, &op);
    return DFS_NEVER;
}

/* There is less room than a checkpoint needs: what an older one still keeps may free some. */
static void free_some(struct dfs_meta *meta)
{
    set_short(meta);
    if (meta->space->checkpoints >= CHECKPOINTS_WHILE_SHORT)
        return;
    meta->space->checkpoints++;
    meta_checkpoint_ask(meta);
}

void meta_space_on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done)
{
    struct meta_space *space = meta->space;

    DFS_ASSERT(space->asked);
    space->asked = false;
    space->due = dfs_time_add(meta->now, LOOK_EVERY_NS);
    if (done->status == DFS_OK) {
        space->free_bytes = done->inodes != 0 && done->free_inodes < INODES_NEEDED ? 0 : done->free_bytes;
        space->capacity_bytes = done->capacity_bytes;
        space->needed_bytes = room_needed(meta);
    }
    if (meta->journal->blocked) {
        if (meta->phase == META_STOPPING)
            meta_fail(meta, DFS_NO_SPACE,
                      "the server was stopped while its disk was full; the last changes were neither saved nor "
                      "acknowledged to clients");
        else if (done->status != DFS_OK || done->free_bytes > 0) /* each failed attempt is logged */
            meta_journal_retry(meta->journal);
        return;
    }
    if (!is_running(meta) || done->status != DFS_OK || meta_checkpoint_is_running(meta))
        return; /* a checkpoint uses the room that is kept for it */
    if (space->free_bytes < space->needed_bytes) {
        free_some(meta);
    } else if (space->is_short) {
        space->is_short = false;
        dfs_trace_note(&meta->env, DFS_OK,
                       meta_is_serving(meta) ? "the metadata disk has free space again; accepting changes"
                                             : "the metadata disk has free space again");
        meta_checkpoint_ask(meta); /* the one that failed for want of room */
    }
}

const struct meta_task meta_space_task = {.init = space_init, .close = space_close, .step = space_step};
