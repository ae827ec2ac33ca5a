#include "core/meta/content/shortage.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/copies/ack.h"
#include "core/meta/copies/garbage.h"
#include "core/meta/copies/removals.h"
#include "core/meta/copies/safety.h"
#include "core/meta/persist/apply.h"
#include "core/meta/sessions/session.h"
#include "core/meta/tree/usage.h"

#include <stdio.h>

/* A waiting client retries at least twice in this time, so it meets a verdict, and renews its request. */
#define RETRY_NS (5 * DFS_SECONDS)

/* See is_runaway(). */
#define RUNAWAY_FACTOR 4

void meta_shortages_init(struct dfs_meta *meta)
{
    meta->reclaim = dfs_alloc_zero(sizeof *meta->reclaim);
    dfs_map_init(&meta->reclaim->accounts, offsetof(struct meta_account_shortage, key), sizeof(uint64_t), 0);
}

void meta_shortages_close(struct dfs_meta *meta)
{
    for (struct meta_account *at = meta_accounts_from(&meta->ns->accounts, 0); at != NULL; at = meta_account_next(at))
        dfs_free(dfs_map_remove(&meta->reclaim->accounts, &at->key));
    dfs_map_close(&meta->reclaim->accounts);
    dfs_free(meta->reclaim->commits);
    dfs_free(meta->reclaim);
    meta->reclaim = NULL;
}

struct meta_account_shortage *meta_shortage_of(struct dfs_meta *meta, const struct meta_account *account)
{
    struct meta_account_shortage *shortage = dfs_map_find(&meta->reclaim->accounts, &account->key);

    if (shortage == NULL) {
        shortage = dfs_alloc_zero(sizeof *shortage);
        shortage->key = account->key;
        dfs_map_insert(&meta->reclaim->accounts, shortage);
    }
    return shortage;
}

static bool is_recent(const struct dfs_meta *meta, dfs_time_ns at)
{
    return at != 0 && meta->now - at < RETRY_NS;
}

bool meta_shortage_is_asked(const struct dfs_meta *meta, const struct meta_shortage *shortage)
{
    return is_recent(meta, shortage->asked_at);
}

void meta_shortage_freeing(struct dfs_meta *meta, struct meta_shortage *shortage)
{
    shortage->freeing_at = meta->reclaim->freeing_at = meta->now;
    meta->reclaim->is_settling = true;
    if (shortage == &meta->reclaim->disks)
        meta->reclaim->drained = 0;
}

/* The disks also wait for deletions and heartbeats, and reclaim/settle.h then clears their time. */
bool meta_shortage_is_freeing(const struct dfs_meta *meta, const struct meta_shortage *shortage)
{
    return shortage->freeing_at != 0 &&
           (shortage == &meta->reclaim->disks || meta->reclaim->freed_until <= shortage->freeing_at);
}

/* `trash` counts shared blocks once for each version, so it is an upper bound until a round has measured it. */
static bool may_suffice(const struct dfs_meta *meta, const struct meta_shortage *shortage, meta_total trash,
                        meta_total need)
{
    return need <= trash - (is_recent(meta, shortage->judged_at) ? shortage->unusable : 0);
}

static void ask(struct dfs_meta *meta, struct meta_shortage *shortage)
{
    const bool is_deleting = dfs_heap_next(&meta->ns->due) <= meta->now || meta->removals->count > 0;

    /* What is being deleted anyway may be enough. */
    if (is_deleting && !meta_shortage_is_asked(meta, shortage) && !meta_shortage_is_freeing(meta, shortage))
        meta_shortage_freeing(meta, shortage);
    shortage->asked_at = meta->now;
    meta->reclaim->is_asked = true;
}

/* An upload that cannot fit in the end must not empty the trash on its way. */
static meta_total bytes_lacking(const struct dfs_meta *meta, const struct meta_upload *upload, uint32_t index,
                                uint32_t servers)
{
    if (upload->size_bytes == DFS_SIZE_UNKNOWN)
        return 1;
    const uint64_t left = upload->size_bytes - dfs_block_offset(upload->size_bytes, upload->blocks, index);
    const uint64_t usable = meta_rooms_usable(&meta->nodes->rooms, &meta->nodes->ring, servers);

    return left > usable ? left - usable : 1;
}

/* A stream that is a large part of all data, and far larger than the trash, is unlikely to be saved by the rest. */
static bool is_runaway(const struct dfs_meta *meta, const struct meta_upload *upload, uint32_t index)
{
    const meta_total written = (meta_total)index * upload->block_size_bytes;
    const bool has_full_blocks = !upload->composed && !upload->is_patch;

    return upload->size_bytes == DFS_SIZE_UNKNOWN && has_full_blocks &&
           written > RUNAWAY_FACTOR * meta_trash_listed_bytes(meta) &&
           written * upload->copies_wanted > meta_blockmap_stored(meta->map) / RUNAWAY_FACTOR;
}

/*
 * With trash_when_full=keep, a write gets the space that it would have without a backup: all that is overdue expires.
 * Returns whether the write should wait.
 */
static bool claim_overdue(struct dfs_meta *meta, struct meta_shortage *shortage, bool may_help)
{
    if (meta_deletions_are_held(meta))
        return false;
    if (may_help && shortage->has_overdue && meta->ns->deferred > 0) {
        shortage->has_overdue = false;
        shortage->overdue_at = meta->now;
        meta_namespace_resume(meta->ns);
        meta_shortage_freeing(meta, shortage);
    }
    return shortage->overdue_at != 0 && meta_shortage_is_freeing(meta, shortage);
}

bool meta_shortage_takes_overdue(struct dfs_meta *meta, const struct meta_version *version)
{
    const struct meta_account *account = meta_version_account(meta->ns, version);
    struct meta_account_shortage *both = account != NULL ? meta_shortage_of(meta, account) : NULL;
    struct meta_shortage *const shortages[] = {&meta->reclaim->disks, both != NULL ? &both->bytes : NULL,
                                               both != NULL ? &both->files : NULL, NULL};
    bool is_claimed = false;

    for (size_t i = 0; shortages[i] != NULL; i++) {
        if (shortages[i]->overdue_at == 0 || meta_trash_at(meta->ns, version->trash)->due > shortages[i]->overdue_at)
            continue;
        meta_shortage_freeing(meta, shortages[i]);
        is_claimed = true;
    }
    for (size_t i = 0; shortages[i] != NULL && !is_claimed; i++)
        shortages[i]->has_overdue = true;
    return is_claimed;
}

uint32_t meta_shortage_servers(const struct dfs_meta *meta)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++)
        count += !meta_ack_is_absent(meta, (uint16_t)i);
    return count;
}

/* An upload that cannot fit in the end fails at once, since rewriting packs may take hours. */
static bool awaits_garbage(const struct dfs_meta *meta, meta_total lacking, uint32_t length_bytes, uint32_t servers)
{
    meta_total hope = meta->config.trash_yields ? meta_trash_listed_bytes(meta) : 0;

    if (!meta_garbage_makes_room(meta, length_bytes, servers))
        return false;
    for (uint32_t i = 0; i < meta->nodes->count; i++)
        hope += meta_garbage_orphans(meta, meta->nodes->by_index[i], META_GARBAGE_NOW);
    return lacking <= 1 + hope;
}

bool meta_shortage_of_disks(struct dfs_meta *meta, struct meta_upload *upload, uint32_t index, uint32_t length_bytes,
                            uint32_t servers)
{
    struct meta_reclaim *reclaim = meta->reclaim;
    struct meta_shortage *disks = &reclaim->disks;

    if (upload->is_compaction || upload->is_spare) /* no program waits for these */
        return false;
    /* Blocks are placed in parallel, and the last ones alone might fit. */
    const uint32_t first =
        is_recent(meta, upload->refused_at) && upload->refused_index < index ? upload->refused_index : index;

    if (awaits_garbage(meta, bytes_lacking(meta, upload, first, servers), length_bytes, servers)) {
        reclaim->garbage_at = meta->now;
        reclaim->waiting_bytes = (uint32_t)dfs_max(reclaim->waiting_bytes, length_bytes);
        return true;
    }
    if (!meta->config.trash_yields) {
        disks->asked_at = meta->now; /* the limits of directories then apply even while blocks are unreadable */
        return claim_overdue(meta, disks, bytes_lacking(meta, upload, index, servers) <= meta_trash_listed_bytes(meta));
    }
    if (!is_runaway(meta, upload, index) &&
        may_suffice(meta, disks, meta_trash_listed_bytes(meta), bytes_lacking(meta, upload, first, servers))) {
        if (!meta_shortage_is_asked(meta, disks) || length_bytes < reclaim->block_bytes) {
            reclaim->block_bytes = length_bytes;
            reclaim->block_servers = servers;
        }
        reclaim->waiting_bytes = (uint32_t)dfs_max(reclaim->waiting_bytes, length_bytes);
        ask(meta, disks);
        return true;
    }
    if (first == index) {
        upload->refused_at = meta->now;
        upload->refused_index = index;
    }
    return meta_shortage_is_freeing(meta, disks);
}

bool meta_shortage_of_quota(struct dfs_meta *meta, const struct meta_account *account, bool of_files, meta_total excess)
{
    struct meta_account_shortage *both = meta_shortage_of(meta, account);
    struct meta_shortage *shortage = of_files ? &both->files : &both->bytes;
    const meta_total target = (of_files ? account->usage.files : account->usage.bytes) - excess;
    const meta_total trash = of_files ? account->trash_files : account->usage.trash_bytes;

    if (target < 0)
        return false;
    if (!meta->config.trash_yields)
        return claim_overdue(meta, shortage, excess <= trash);
    if (meta->safety->safe_mode || !may_suffice(meta, shortage, trash, excess))
        return meta_shortage_is_freeing(meta, shortage);
    if (!meta_shortage_is_asked(meta, shortage) || target < shortage->target)
        shortage->target = target;
    ask(meta, shortage);
    return true;
}

const char *meta_shortage_wait_words(struct dfs_meta *meta)
{
    const struct meta_session *silent = meta_session_delaying(meta, dfs_heap_next(&meta->ns->due));

    if (silent == NULL)
        return "waiting for space; old versions are being deleted from the trash";
    char *words = dfs_arena_take(&meta->scratch, DFS_WORDS_BYTES_MAX, 1);

    DFS_ASSERT(words != NULL);
    (void)snprintf(words, DFS_WORDS_BYTES_MAX,
                   "waiting for space; old versions stay for up to a minute, because session %llu is silent and may "
                   "have them open; see dfs sessions",
                   (unsigned long long)silent->id);
    return words;
}

const char *meta_shortage_words(struct dfs_meta *meta, enum dfs_status status)
{
    const struct meta_shortage *disks = &meta->reclaim->disks;
    const bool may_wait =
        meta->config.trash_yields || (disks->overdue_at != 0 && meta_shortage_is_freeing(meta, disks));
    char size[META_SIZE_WORDS_BYTES];

    if (status == DFS_UNAVAILABLE && meta->reclaim->garbage_at == meta->now)
        return "waiting for space; data servers are reclaiming the space of deleted files";
    if (status == DFS_UNAVAILABLE && may_wait && meta_nodes_have_reported(meta))
        return meta->safety->safe_mode ? "waiting for space; the trash is kept until safe mode ends, so see dfs status"
                                       : meta_shortage_wait_words(meta);
    if (status != DFS_NO_SPACE || meta_trash_listed_bytes(meta) == 0)
        return NULL;
    char *words = dfs_arena_take(&meta->scratch, DFS_WORDS_BYTES_MAX, 1);

    DFS_ASSERT(words != NULL);
    (void)snprintf(words, DFS_WORDS_BYTES_MAX, "no space left, and the trash holds up to %s; %s",
                   meta_size_words(meta_total_saturated(meta_trash_listed_bytes(meta)), size),
                   meta->config.trash_yields
                       ? "it cannot free enough now, so see dfs status and dfs node list"
                       : "run dfs trash empty, set trash_when_full to expire, or see dfs node list");
    return words;
}

void meta_shortage_note_commit(struct dfs_meta *meta, struct meta_commit_note note)
{
    struct meta_reclaim *reclaim = meta->reclaim;

    note.has_overwritten &= meta->config.trash_yields;
    if (!note.has_overwritten && reclaim->round == NULL)
        return;
    reclaim->commits = dfs_grow_array(reclaim->commits, reclaim->commits_count, sizeof note);
    reclaim->commits[reclaim->commits_count++] = note;
}

struct dfs_w_trash_state meta_trash_state(const struct dfs_meta *meta)
{
    const struct meta_r_backup *backup = &meta->records->backup;
    const uint64_t keep_ms = meta->config.trash_keep_ns / DFS_MILLISECONDS;

    return (struct dfs_w_trash_state){
        .bytes = meta_total_saturated(meta_trash_listed_bytes(meta)),
        .keep_ms = keep_ms,
        .yields = meta->config.trash_yields,
        .reach_ms = backup->reach_ms + keep_ms > meta->wall / DFS_MILLISECONDS ? backup->reach_ms : 0,
        .backup_is_incomplete = backup->is_incomplete};
}
