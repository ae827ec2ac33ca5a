#include "core/meta/persist/presence.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/checkpoint.h"
#include "core/meta/server/reply.h"
#include "core/meta/server/task.h"

/* Between two passes: the more there is to read, the longer. */
#define REST_MIN_NS (7 * DFS_SECONDS)
#define REST_MAX_NS (20 * DFS_SECONDS)
#define REST_NS_PER_BYTE 20000

/* 3 MB/s, unless a pass would then take longer than PASS_NS. */
#define READ_NS_PER_BYTE 333
#define PASS_NS (1800 * DFS_SECONDS)
#define PAUSE_MIN_NS (20 * DFS_MILLISECONDS)

/* While reads fail, each finding adds this to the time between two checkpoints. */
#define REWRITE_STEP_NS (15 * DFS_SECONDS)

static void presence_init(struct dfs_meta *meta)
{
    meta->presence = dfs_alloc_zero(sizeof *meta->presence);
}

static void presence_close(struct dfs_meta *meta)
{
    meta_reread_close(&meta->presence->reread);
    dfs_free(meta->presence);
    meta->presence = NULL;
}

static void set_lost(struct dfs_meta *meta, bool lost)
{
    meta->presence->lost = lost;
    meta->answers->files_are_missing = lost;
}

static dfs_time_ns presence_step(struct dfs_meta *meta)
{
    struct meta_presence *presence = meta->presence;

    if (presence->due == 0) /* the start has just read everything */
        presence->due = dfs_time_add(meta->now, REST_MIN_NS);
    if (presence->reread.buf != NULL)
        return DFS_NEVER;
    if (meta->now < presence->due)
        return presence->due;
    if (meta_checkpoint_is_running(meta)) {
        presence->due = dfs_time_add(meta->now, DFS_SECONDS);
        return presence->due;
    }
    if (presence->lost)
        meta_checkpoint_ask(meta);
    else if (meta_reread_submit(meta, &presence->reread))
        return DFS_NEVER;
    presence->due = dfs_time_add(meta->now, REST_MIN_NS);
    return presence->due;
}

void meta_presence_lost(struct dfs_meta *meta)
{
    if (!meta_lead_is_alone(meta->lead)) { /* the journal lies elsewhere: only the checkpoint is written anew */
        if (!meta_checkpoint_is_running(meta))
            meta_checkpoint_ask(meta);
        return;
    }
    if (!meta->presence->lost)
        dfs_trace_note(&meta->env, DFS_IO,
                       "files were deleted from the metadata directory, or damaged; recreating them from memory");
    set_lost(meta, true);
    if (!meta_checkpoint_is_running(meta))
        meta_checkpoint_ask(meta);
}

static dfs_duration_ns pause_after_read(const struct dfs_meta *meta)
{
    const uint64_t total = 1 + meta_checkpoint_bytes(meta) + meta->journal->bytes_since;

    return dfs_max(PAUSE_MIN_NS, meta->presence->reread.wanted * dfs_min(READ_NS_PER_BYTE, PASS_NS / total));
}

static void on_finding(struct dfs_meta *meta, bool is_damaged)
{
    struct meta_presence *presence = meta->presence;
    const struct dfs_obstacle obstacle = dfs_obstacle_make(
        DFS_OBSTACLE_START, "dfs-meta cannot restart: %s in its data directory is %s", presence->reread.name,
        is_damaged ? "missing or corrupt" : "unreadable; check the disk and the permissions");

    presence->due = dfs_time_add(meta->now, REST_MIN_NS);
    if (presence->findings++ > 0)
        presence->obstacle = obstacle;
    if (!is_damaged && meta->now < presence->rewrite_at)
        return;
    dfs_trace_note(&meta->env, DFS_IO, obstacle.words);
    presence->rewrite_at = dfs_time_add(meta->now, presence->findings * REWRITE_STEP_NS);
    /* The bytes of an unreadable file may be intact, so changes continue. */
    if (is_damaged)
        meta_presence_lost(meta);
    else
        meta_checkpoint_ask(meta);
}

void meta_presence_on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done)
{
    struct meta_presence *presence = meta->presence;
    const enum meta_reread_verdict verdict = meta_reread_on_disk(meta, &presence->reread, done);
    const bool has_failed = verdict == META_REREAD_DAMAGED || verdict == META_REREAD_UNREADABLE;
    const bool is_confirmed = has_failed && presence->is_doubted;

    presence->is_doubted = has_failed && !is_confirmed;
    presence->due = dfs_time_add(meta->now, done->status == DFS_UNAVAILABLE ? DFS_SECONDS : pause_after_read(meta));
    if (is_confirmed && (meta_is_serving(meta) || meta->phase == META_FOLLOWING))
        on_finding(meta, verdict == META_REREAD_DAMAGED);
    if (verdict != META_REREAD_INTACT)
        return;
    presence->passes++;
    presence->findings = 0;
    presence->obstacle = (struct dfs_obstacle){0};
    presence->due =
        dfs_time_add(meta->now, dfs_min(REST_MAX_NS, REST_MIN_NS + presence->reread.pass_bytes * REST_NS_PER_BYTE));
}

void meta_presence_on_checkpoint(struct dfs_meta *meta, enum dfs_status status)
{
    if (!meta->presence->lost || status != DFS_OK || meta->journal->displaced)
        return; /* the last one that began before the files were gone. The step asks for another */
    set_lost(meta, false);
    dfs_trace_note(&meta->env, DFS_OK, "the files in the metadata directory have been rewritten");
    meta_answers_release(meta);
}

const struct meta_task meta_presence_task = {.init = presence_init, .close = presence_close, .step = presence_step};
