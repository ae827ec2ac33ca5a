#include "core/meta/persist/presence.h"

#include "core/base/mem.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/checkpoint.h"
#include "core/meta/server/reply.h"

/* Between two listings. */
#define LOOK_EVERY_NS (7 * DFS_SECONDS)

void meta_presence_init(struct dfs_meta *meta)
{
    meta->presence = dfs_alloc_zero(sizeof *meta->presence);
}

void meta_presence_close(struct dfs_meta *meta)
{
    dfs_free(meta->presence);
    meta->presence = NULL;
}

static void set_lost(struct dfs_meta *meta, bool lost)
{
    meta->presence->lost = lost;
    meta->answers->files_are_missing = lost;
}

dfs_time_ns meta_presence_step(struct dfs_meta *meta)
{
    struct meta_presence *presence = meta->presence;
    const struct dfs_disk_op op = {.verb = DFS_DISK_LIST, .token = META_DISK_TOKEN(META_DISK_PRESENCE, 0)};

    if (presence->asked)
        return DFS_NEVER; /* the answer wakes metadata */
    if (meta->now < presence->due)
        return presence->due;
    presence->asked = true;
    presence->segment = meta->journal->segment.number;
    presence->bytes = meta_journal_is_shared(meta->journal) ? 0 : meta_journal_synced_bytes(meta->journal);
    meta->env.disk->submit(meta->env.ctx, &op);
    return DFS_NEVER;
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
                       "files were deleted from the metadata directory, or truncated; recreating them from memory");
    set_lost(meta, true);
    if (!meta_checkpoint_is_running(meta))
        meta_checkpoint_ask(meta);
}

void meta_presence_on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done)
{
    struct meta_presence *presence = meta->presence;

    DFS_ASSERT(presence->asked);
    presence->asked = false;
    presence->due = dfs_time_add(meta->now, LOOK_EVERY_NS);
    /* A checkpoint makes and removes files: what was listed beside one is old. */
    if (!meta_is_serving(meta) || done->status != DFS_OK || meta_checkpoint_is_running(meta) ||
        presence->segment != meta->journal->segment.number)
        return;
    if (!presence->lost && meta_checkpoint_has_files(meta, presence->bytes, done->entries, done->count))
        return;
    meta_presence_lost(meta);
}

void meta_presence_on_checkpoint(struct dfs_meta *meta, enum dfs_status status)
{
    if (!meta->presence->lost || status != DFS_OK || meta->journal->displaced)
        return; /* the last one that began before the files were gone. The next listing asks for another */
    set_lost(meta, false);
    dfs_trace_note(&meta->env, DFS_OK, "the files in the metadata directory have been rewritten");
    meta_answers_release(meta);
}
