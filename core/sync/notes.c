/* What a run remembers of entries that it has passed: above all, hard links. */
#include "core/base/hash.h"
#include "core/sync/inside.h"

/* With default limits, the filter has 2 MiB. */
#define FILTER_BYTES_PER_PAGE_ENTRY 8192

static struct dfs_id hash_of(uint64_t seed, const void *key, size_t bytes)
{
    struct dfs_id id;

    dfs_store_be64(id.bytes, dfs_hash64(2 * seed, key, bytes));
    dfs_store_be64(id.bytes + 8, dfs_hash64(2 * seed + 1, key, bytes));
    return id;
}

struct sync_note *sync_note(struct dfs_sync *sync, enum sync_note_kind kind, const void *key, size_t bytes, bool adds)
{
    const struct dfs_id id = hash_of(kind, key, bytes);
    struct sync_note *note = dfs_map_find(&sync->notes, &id);

    if (note != NULL || !adds)
        return note;
    note = dfs_alloc(sizeof *note);
    *note = (struct sync_note){.key = id, .kind = kind, .next = sync->last_note};
    dfs_map_insert(&sync->notes, note);
    return sync->last_note = note;
}

bool sync_filter(struct dfs_sync *sync, const void *key, size_t bytes, bool adds)
{
    const uint64_t size = (uint64_t)sync->policy.limits.page_entries * FILTER_BYTES_PER_PAGE_ENTRY;
    bool has = true;

    if (sync->filter == NULL)
        sync->filter = dfs_alloc_zero(size);
    for (uint64_t seed = 0; seed < 3; seed++) {
        const uint64_t bit = dfs_hash64(seed, key, bytes) % (8 * size);

        has &= (sync->filter[bit / 8] >> bit % 8 & 1) != 0;
        sync->filter[bit / 8] |= (uint8_t)(adds << bit % 8);
    }
    return has;
}

/* A file and a directory of one name ------------------------------------------------------------------------------- */

bool sync_has_namesake(const struct sync_job *job)
{
    return job->sync->has_namesakes && job->path[0] != '\0' &&
           sync_note(job->sync, SYNC_NAMESAKE, job->path, strlen(job->path) - job->is_directory, false) != NULL;
}

/* All names between "a" and "a/" begin with "a". */
void sync_note_name(struct sync_job *directory, struct dfs_text name)
{
    const size_t bytes = dfs_min(name.count - dfs_tree_is_directory(name.at), DFS_PATH_BYTES_MAX);
    uint8_t *bits = directory->prefixes;
    size_t common = 0;

    while (directory->previous != NULL && common < bytes && directory->previous[common] == name.at[common])
        common++;
    bits[common / 8] &= (uint8_t)((2u << common % 8) - 1);
    memset(bits + common / 8 + 1, 0, sizeof directory->prefixes - common / 8 - 1);
    if (bytes == name.count) {
        bits[bytes / 8] |= (uint8_t)(1u << bytes % 8);
    } else if ((bits[bytes / 8] >> bytes % 8 & 1) != 0) {
        sync_set_text(&directory->previous, directory->path, name.at);
        (void)sync_note(directory->sync, SYNC_NAMESAKE, directory->previous, strlen(directory->previous) - 1, true);
        directory->sync->has_namesakes = true;
    }
    sync_set_text(&directory->previous, name.at, "");
}

/* Hard links ------------------------------------------------------------------------------------------------------- */

/* Below the index, each snapshot has inodes of its own. */
static struct sync_note *note_inode(struct sync_job *job, enum dfs_sync_side side, uint64_t inode, bool adds)
{
    const uint64_t key[] = {inode, job->at[side]->past.tick};

    return sync_note(job->sync, side == DFS_SOURCE ? SYNC_GROUP : SYNC_CLAIM, key, sizeof key, adds);
}

/* NULL: the inode has one name. Other names of one that is not steady may be in directories that the survey skips. */
static struct sync_note *count_name(struct sync_job *job, enum dfs_sync_side side, bool is_steady)
{
    const struct dfs_tree_entry *entry = job->at[side];
    struct sync_note *note = entry->other_names > 0 ? note_inode(job, side, entry->item.entry, true) : NULL;

    if (note == NULL || note->is_settled || job->sync->pass > SYNC_CHECK)
        return note;
    job->sync->unsettled += note->names_seen++ == 0;
    note->is_settled = is_steady || note->names_seen > entry->other_names;
    job->sync->unsettled -= note->is_settled;
    return note;
}

/* Whether the name has had the same inode on both sides since they were last equal. */
static bool is_steady(const struct sync_job *job)
{
    struct dfs_tree_entry *const *at = job->at;

    if (sync_is_one_site(job))
        return at[DFS_SOURCE]->item.entry == at[DFS_TARGET]->item.entry;
    return !job->policy->reads_all && sync_exists(at[DFS_TARGET]) &&
           at[DFS_SOURCE]->item.entry == at[DFS_SOURCE_BASE]->item.entry &&
           at[DFS_TARGET]->item.entry == at[DFS_TARGET_BASE]->item.entry;
}

/* Pairs each inode of the source with one of the target: that of a steady name, or else of the first equal one. */
void sync_compare_links(struct sync_job *job)
{
    const struct dfs_tree_entry *source = job->at[DFS_SOURCE];
    const struct dfs_tree_entry *target = job->at[DFS_TARGET];
    const bool wins = job->sync->pass < SYNC_DIRECTORIES && is_steady(job);
    struct sync_note *group = job->group = count_name(job, DFS_SOURCE, wins);
    /* Nearly every file of a local mirror has links, in other copies. Its origin tells whose it is. */
    const bool has_origin = sync_is_local(job, DFS_TARGET) && !dfs_id_is_zero(&target->details.origin.file);

    if ((job->differs & (job->policy->mode == DFS_SYNC_VERIFY ? DFS_DIFFERS_CONTENT : ~0u)) != 0)
        return;
    struct sync_note *claim = has_origin ? NULL : count_name(job, DFS_TARGET, wins);
    struct sync_note *loser = claim != NULL && wins ? note_inode(job, DFS_SOURCE, claim->number, false) : NULL;

    if (loser != NULL && loser->number == target->item.entry)
        loser->number = 0;
    if (has_origin ? target->other_names > 0 && !dfs_id_equal(&target->details.origin.file, &source->item.file)
                   : !wins && claim != NULL && claim->number != 0 && claim->number != source->item.entry) {
        job->differs |= DFS_DIFFERS_JOINED;
    } else if (!wins && group != NULL && (group->number != 0 || group->writer != NULL)) {
        job->differs |= group->number != target->item.entry ? DFS_DIFFERS_SPLIT : 0;
    } else {
        if (claim != NULL)
            claim->number = source->item.entry;
        if (group != NULL) {
            group->number = target->item.entry;
            sync_set_text(&group->path, job->path, "");
        }
    }
}

void sync_forget_links(struct dfs_sync *sync)
{
    for (struct sync_note *note = sync->last_note; note != NULL; note = note->next) {
        if (note->kind != SYNC_GROUP && note->kind != SYNC_CLAIM)
            continue;
        DFS_ASSERT(note->writer == NULL);
        note->number = note->names_seen = 0;
        note->is_settled = false;
    }
    sync->unsettled = 0;
}
