/*
 * Before a mirror sends a file, it looks for a donor: a file at the target's site that has the same content, or an
 * earlier version of it. The survey puts what is wanted into the filter, so the search remembers only likely donors.
 */
#include "core/base/hash.h"
#include "core/sync/inside.h"

/* About what they cost on the network. */
#define LOOK_BYTES 1024
#define SEND_BYTES 2048

static bool is_regular(const struct dfs_tree_entry *entry)
{
    return entry->item.kind == DFS_KIND_FILE && !entry->details.is_lost;
}

static bool has_base(const struct sync_job *job)
{
    return sync_is_same_time(job->at[DFS_SOURCE_BASE], job->at[DFS_TARGET_BASE]);
}

/* What a donor may be known by, the best first. After a failover, a large file that was both edited and moved has only
 * its size or its name in common with its donor. */
enum clue { KEY, ORIGIN, INODE, SIZE, NAME, CLUES };

/* Zeros stand for nothing. */
static struct dfs_id clue_of(const struct sync_job *job, const struct dfs_tree_entry *entry, size_t clue)
{
    const struct dfs_w_item *item = &entry->item;
    const bool may_have_moved = !sync_exists(job->at[entry == job->at[DFS_SOURCE] ? DFS_TARGET : DFS_SOURCE]);
    struct dfs_id id = {{0}};

    if (clue == INODE)
        dfs_store_be64(id.bytes, item->entry);
    else if (may_have_moved && item->size_bytes >= job->policy->limits.shared_bytes)
        dfs_store_be64(id.bytes + 8, clue == SIZE ? item->size_bytes : dfs_hash64(0, item->name.at, item->name.count));
    return clue == KEY ? entry->details.key : clue == ORIGIN ? entry->details.origin.key : id;
}

void sync_note_wanted(struct sync_job *job)
{
    const struct dfs_tree_entry *source = job->at[DFS_SOURCE];

    if (source->item.kind != DFS_KIND_FILE || sync_is_one_site(job) || sync_has_content(job, job->at[DFS_TARGET_BASE]))
        return;
    job->sync->credit_bytes += (int64_t)dfs_min(source->item.size_bytes, UINT32_MAX) + SEND_BYTES;
    for (size_t i = 0; i < CLUES; i++) {
        const struct dfs_id clue = clue_of(job, source, i);

        if (!dfs_id_is_zero(&clue) && sync_filter(job->sync, &clue, sizeof clue, true) && i == KEY &&
            source->item.size_bytes >= job->policy->limits.shared_bytes)
            (void)sync_note(job->sync, SYNC_TWIN, &clue, sizeof clue, true);
    }
}

/* The entry on `side` is a donor, if one of the first clues of `known` is wanted. */
static bool offer(struct sync_job *job, enum dfs_sync_side side, const struct dfs_tree_entry *known, size_t clues)
{
    bool is_wanted = false;

    for (size_t i = 0; i < clues && is_regular(job->at[side]); i++) {
        const struct dfs_id clue = clue_of(job, known, i);
        const bool has_clue = !dfs_id_is_zero(&clue) && sync_filter(job->sync, &clue, sizeof clue, false);
        struct sync_note *note = has_clue ? sync_note(job->sync, SYNC_DONOR, &clue, sizeof clue, true) : NULL;

        is_wanted |= has_clue;
        if (note != NULL && (note->path == NULL || note->number == DFS_TARGET)) {
            sync_set_text(&note->path, job->path, "");
            note->number = side;
        }
    }
    return is_wanted;
}

/* A local file is read by its path, so one in the target might be replaced meanwhile. */
void sync_note_donors(struct sync_job *job)
{
    job->sync->credit_bytes -= job->is_proved ? LOOK_BYTES : 0;
    if (!has_base(job) || !offer(job, DFS_TARGET_BASE, job->at[DFS_SOURCE_BASE], CLUES))
        (void)offer(job, DFS_TARGET_BASE, job->at[DFS_TARGET_BASE], INODE);
    if (!sync_is_local(job, DFS_TARGET))
        (void)offer(job, DFS_TARGET, job->at[DFS_TARGET], INODE);
}

/* Finding one ------------------------------------------------------------------------------------------------------ */

/* This run has written the candidate, so the undo snapshot lacks it, and a local one may not show its origin yet. */
static bool is_twin(const struct sync_job *job)
{
    return job->twin != NULL && job->content.donor_path == job->twin->path;
}

/* The base of the job becomes job->found, if that has the content. */
static void on_candidate(struct sync_job *job)
{
    const struct dfs_sync_tree *tree = job->content.donor_tree;

    sync_ignore(job);
    if (!is_regular(job->found) ||
        !(sync_has_content(job, job->found) || (is_twin(job) && sync_is_local(job, DFS_TARGET))))
        return;
    sync_keep(job, &job->at[DFS_TARGET_BASE], job->found);
    sync_keep(job, &job->at[DFS_SOURCE_BASE], NULL);
    job->content.donor = job->at[DFS_TARGET_BASE];
    if (tree != &job->policy->trees[DFS_TARGET])
        job->sync->last_copy = (size_t)(tree - job->policy->copies);
}

static void try_candidate(struct sync_job *job, const struct dfs_sync_tree *tree, const char *path)
{
    job->content.donor_tree = tree;
    job->content.donor_path = path;
    sync_catch(job, on_candidate);
    sync_look(job, DFS_TARGET, is_twin(job) ? &(struct dfs_sync_tree){tree->site, .path = tree->path} : tree, path,
              &job->found);
}

static const struct sync_note *noted_donor(const struct sync_job *job)
{
    const struct sync_note *note = NULL;

    for (size_t i = 0; i < CLUES && note == NULL; i++) {
        const struct dfs_id clue = clue_of(job, job->at[DFS_SOURCE], i);

        note = sync_note(job->sync, SYNC_DONOR, &clue, sizeof clue, false);
    }
    return note;
}

static const char *base_path(const struct sync_job *job)
{
    const struct sync_note *note = noted_donor(job);

    return note != NULL && note->number == DFS_TARGET_BASE ? note->path : job->path;
}

static bool choose(struct sync_job *job, enum dfs_sync_side side, const char *path, bool is_good)
{
    job->content.donor = is_good ? job->at[side] : NULL;
    job->content.donor_tree = &job->policy->trees[side];
    job->content.donor_path = is_good ? path : NULL;
    return is_good;
}

static void on_moved_base(struct sync_job *job)
{
    sync_ignore(job);
    (void)choose(job, DFS_TARGET_BASE, base_path(job), sync_has_content(job, job->at[DFS_TARGET_BASE]));
}

static void look_source_base(struct sync_job *job)
{
    sync_look(job, DFS_SOURCE, &job->policy->trees[DFS_SOURCE_BASE], base_path(job), &job->at[DFS_SOURCE_BASE]);
}

/* A renamed file takes its bases from its old path. */
static void try_noted(struct sync_job *job)
{
    const struct sync_note *note = noted_donor(job);

    if (note != NULL && note->number == DFS_TARGET) {
        try_candidate(job, &job->policy->trees[DFS_TARGET], note->path);
    } else if (note != NULL && strcmp(note->path, job->path) != 0) {
        sync_catch(job, on_moved_base);
        SYNC_DO(job, look_source_base);
        sync_look(job, DFS_TARGET, &job->policy->trees[DFS_TARGET_BASE], note->path, &job->at[DFS_TARGET_BASE]);
    }
}

static void try_twin(struct sync_job *job)
{
    const struct dfs_id *key = &job->at[DFS_SOURCE]->details.key;
    struct sync_note *twin = job->twin = sync_note(job->sync, SYNC_TWIN, key, sizeof *key, false);

    if (job->content.donor != NULL || twin == NULL)
        return;
    if (twin->path != NULL) {
        try_candidate(job, &job->policy->trees[DFS_TARGET], twin->path);
    } else if (twin->writer != NULL && twin->writer != job) {
        SYNC_DO(job, try_twin);
        sync_wait(job, &job->sync->blocked);
    } else {
        twin->writer = job;
    }
}

/* A restored file is at its path in a copy that is newer than the file. Its neighbors are in the same copy. */
static void try_copies(struct sync_job *job)
{
    const struct dfs_w_item *item = &job->at[DFS_SOURCE]->item;
    const size_t tries = job->content.tries++;

    if (tries == 0)
        job->sync->credit_bytes += (int64_t)dfs_min(item->size_bytes, UINT32_MAX) + SEND_BYTES;
    if (job->content.donor != NULL || job->policy->copies_count < tries + (tries == 0) ||
        (tries == 1 && job->sync->credit_bytes < 0))
        return;
    const struct dfs_sync_tree *copy = &job->policy->copies[tries == 0 ? job->sync->last_copy : tries - 1];

    SYNC_DO(job, try_copies);
    if (copy->created_ms == 0 || (int64_t)copy->created_ms >= (int64_t)item->attributes.modified_ns / 1000000) {
        job->sync->credit_bytes -= LOOK_BYTES;
        try_candidate(job, copy, job->path);
    }
}

/* The version that the donor is a copy of may be gone. */
static void on_changes(struct sync_job *job)
{
    struct sync_content *content = &job->content;
    const uint64_t size_bytes = job->at[DFS_SOURCE]->item.size_bytes;

    dfs_spans_add(&content->changed, content->donor->item.size_bytes, size_bytes);
    if (job->status != DFS_OK || size_bytes - dfs_spans_bytes(&content->changed) < job->policy->limits.shared_bytes)
        sync_content_close(job);
    sync_ignore(job);
}

static bool try_version(struct sync_job *job, enum dfs_sync_side side, const struct dfs_id *original)
{
    const uint64_t common = dfs_min(job->at[side]->item.size_bytes, job->at[DFS_SOURCE]->item.size_bytes);

    if (!choose(job, side, side == DFS_TARGET ? job->path : base_path(job),
                is_regular(job->at[side]) && !dfs_id_is_zero(original) && common >= job->policy->limits.shared_bytes))
        return false;
    sync_catch(job, on_changes);
    sync_read_changes(job, original);
    return true;
}

static void try_versions(struct sync_job *job)
{
    const struct dfs_tree_entry *base = job->at[DFS_SOURCE_BASE];
    const struct dfs_tree_entry *target = job->at[DFS_TARGET];

    if (job->content.donor == NULL && !(has_base(job) && try_version(job, DFS_TARGET_BASE, &base->item.file)) &&
        !try_version(job, DFS_TARGET, sync_is_copy_of(base, target) ? &base->item.file : &target->details.origin.file))
        (void)try_version(job, DFS_TARGET_BASE, &job->at[DFS_TARGET_BASE]->details.origin.file);
}

/* Using it --------------------------------------------------------------------------------------------------------- */

/* A donor may be damaged or gone, and each edit adds slices until there are too many for a clone. */
static void on_transferred(struct sync_job *job)
{
    if (sync_caught(job, DFS_TOO_LARGE) || sync_caught(job, DFS_NOT_FOUND) || sync_caught(job, DFS_IO) ||
        sync_caught(job, DFS_DENIED)) {
        sync_content_close(job);
        sync_transfer(job);
    }
}

static void create(struct sync_job *job)
{
    const bool has_donor = job->content.donor != NULL && !sync_is_one_site(job);

    if (has_donor)
        sync_catch(job, on_transferred);
    if (job->at[DFS_SOURCE]->item.kind != DFS_KIND_FILE)
        sync_write(job, SYNC_WRITE_NEW);
    else if (job->at[DFS_SOURCE]->details.is_lost && !has_donor)
        sync_fail(job, DFS_DATA_LOST, NULL);
    else
        sync_transfer(job);
}

static void on_shared(struct sync_job *job)
{
    if (job->status != DFS_OK)
        SYNC_DO(job, create);
    sync_ignore(job);
}

/* Local copies share an inode for as long as the source's is unchanged, and has room for all its names. */
static void share_or_create(struct sync_job *job)
{
    const struct sync_content *content = &job->content;
    const struct dfs_tree_entry *source = job->at[DFS_SOURCE];
    const struct dfs_tree_entry *model = has_base(job) ? job->at[DFS_SOURCE_BASE] : content->donor;

    if (!sync_is_local(job, DFS_TARGET) || content->donor == NULL ||
        content->donor_tree == &job->policy->trees[DFS_TARGET] ||
        !dfs_id_equal(has_base(job) ? &model->item.file : &model->details.origin.file, &source->item.file) ||
        (has_base(job) && model->item.entry != source->item.entry) ||
        sync_compare_attributes(job, source, model) != 0 ||
        !sync_has_xattrs(source->details.xattrs, content->donor->details.xattrs, sync_classes(job))) {
        create(job);
        return;
    }
    sync_keep(job, &job->found, source);
    job->found->details.origin = sync_origin(job);
    job->sync->view.has_changed = job->parent->is_touched = true;
    sync_catch(job, on_shared);
    sync_call_local(job, (struct dfs_tree_op){DFS_TREE_LINK, .from_root = content->donor_tree->path,
                                              .from = content->donor_path, .entry = job->found,
                                              .count = source->other_names + 1u});
}

void sync_build(struct sync_job *job)
{
    sync_content_close(job);
    SYNC_DO(job, share_or_create);
    if (!choose(job, DFS_SOURCE, job->path, sync_is_one_site(job)) &&
        !choose(job, DFS_TARGET_BASE, job->path, sync_has_content(job, job->at[DFS_TARGET_BASE])) &&
        !choose(job, DFS_TARGET, job->path, (job->differs & DFS_DIFFERS_CONTENT) == 0) &&
        job->policy->staging != NULL && job->at[DFS_SOURCE]->item.kind == DFS_KIND_FILE &&
        job->at[DFS_SOURCE]->item.size_bytes > 0)
        SYNC_DO(job, try_noted, try_twin, try_copies, try_versions);
}
