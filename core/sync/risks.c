/* The one check before a copy changes anything: whether what the survey has found looks like a mistake. */
#include "core/sync/inside.h"

/* A rotation removes this many files, and a user reverts as many by hand. */
#define FEW_FILES 2

/* So many entries of the source are looked for beside the target. */
#define LOOKS_BESIDE_MAX 32

void sync_risk_add(struct dfs_sync *sync, enum dfs_sync_risk_kind kind, const char *example)
{
    char **examples = sync->risks[kind].examples;
    size_t at = 0;

    DFS_ASSERT(sync->policy.weighs_risks && sync->pass == SYNC_SURVEY);
    sync->risks[kind].count++;
    while (at < DFS_RISK_EXAMPLES && examples[at] != NULL && strcmp(examples[at], example) < 0)
        at++;
    if (at == DFS_RISK_EXAMPLES)
        return;
    dfs_free(examples[DFS_RISK_EXAMPLES - 1]);
    memmove(examples + at + 1, examples + at, (DFS_RISK_EXAMPLES - 1 - at) * sizeof *examples);
    examples[at] = NULL;
    sync_set_text(&examples[at], example, "");
}

void sync_risks_close(struct dfs_sync *sync)
{
    for (size_t kind = 0; kind < DFS_RISK_KINDS; kind++)
        for (size_t i = 0; i < DFS_RISK_EXAMPLES; i++)
            dfs_free(sync->risks[kind].examples[i]);
    dfs_free(sync->parent_path);
}

static bool weighs(const struct sync_job *job)
{
    return job->policy->weighs_risks && job->sync->pass == SYNC_SURVEY;
}

/* Files ------------------------------------------------------------------------------------------------------------ */

/* Times before 1970 are negative. */
static int64_t time_of(const struct dfs_tree_entry *entry)
{
    return (int64_t)entry->item.attributes.modified_ns;
}

static int64_t change_time_of(const struct dfs_tree_entry *entry)
{
    return (int64_t)entry->item.changed_ns;
}

/* A file that only one side has was probably renamed if one that only the other side has is of equal size and time. */
static void note_unpaired(struct sync_job *job, enum dfs_sync_side side)
{
    const struct dfs_w_item *item = &job->at[side]->item;
    const uint64_t own[] = {side, item->size_bytes, item->attributes.modified_ns};
    const uint64_t other[] = {DFS_SOURCE + DFS_TARGET - side, own[1], own[2]};

    DFS_ASSERT(side == DFS_SOURCE || side == DFS_TARGET);
    job->sync->renamed_files += sync_filter(job->sync, other, sizeof other, false);
    (void)sync_filter(job->sync, own, sizeof own, true);
}

/* Deleting a file gives its directory a later time. So a file that is newer than that was never in the source. Local
 * files have no trash, so their change times are consulted too. A copy sets the times of what it writes. */
static bool is_new_work(const struct sync_job *job)
{
    const struct dfs_tree_entry *file = job->at[DFS_TARGET];
    const struct sync_job *extra = job;

    while (!sync_exists(extra->parent->at[DFS_SOURCE]))
        extra = extra->parent;
    DFS_ASSERT(extra->parent != job->sync->run);
    const struct dfs_tree_entry *directory = extra->parent->at[DFS_SOURCE];
    const int64_t since = directory->is_implied || time_of(directory) == 0 ? INT64_MAX : time_of(directory);
    const bool was_written_here = change_time_of(file) == time_of(file);
    const bool was_moved_in =
        time_of(extra->parent->at[DFS_TARGET]) > since && change_time_of(extra->at[DFS_TARGET]) > since;

    return time_of(file) > since || (sync_is_local(job, DFS_TARGET) && (was_written_here || was_moved_in));
}

static void note_replaced(struct sync_job *job)
{
    const struct dfs_tree_entry *source = job->at[DFS_SOURCE];
    const struct dfs_tree_entry *target = job->at[DFS_TARGET];
    const uint32_t owner = target->item.attributes.uid;

    if (time_of(target) > time_of(source)) {
        sync_risk_add(job->sync, DFS_RISK_REPLACES_NEWER, job->path);
        job->sync->reverted_files += sync_is_local(job, DFS_SOURCE) && change_time_of(source) > change_time_of(target);
    }
    if (job->policy->drops_owners && owner != job->policy->uid && owner != 0)
        sync_risk_add(job->sync, DFS_RISK_DISOWNS, job->path);
}

static void note_file(struct sync_job *job)
{
    const bool has_source = sync_exists(job->at[DFS_SOURCE]);

    job->sync->source_files += has_source;
    if (has_source && sync_exists(job->at[DFS_TARGET])) {
        job->sync->common_files++;
        if ((job->differs & DFS_DIFFERS_CONTENT) != 0 && job->policy->put.precondition == DFS_IF_ANY)
            note_replaced(job);
        return;
    }
    if (!job->policy->removes)
        return;
    note_unpaired(job, has_source ? DFS_SOURCE : DFS_TARGET);
    if (has_source)
        return;
    sync_risk_add(job->sync, DFS_RISK_EMPTIES, job->path);
    if (is_new_work(job))
        sync_risk_add(job->sync, DFS_RISK_REMOVES_NEWER, job->path);
}

/* Directories ------------------------------------------------------------------------------------------------------ */

static bool is_top(const struct sync_job *job)
{
    return job->parent == job->sync->run;
}

/* Whether this is a directory in the target's top that has the name of the source itself. */
static bool is_named_as_source(const struct sync_job *job)
{
    const char *source = job->policy->trees[DFS_SOURCE].path;
    const size_t bytes = strlen(source) - (source[0] != '\0' && dfs_tree_is_directory(source));
    const size_t name_bytes = strlen(job->path) - 1;

    if (!job->is_directory || !is_top(job->parent) || name_bytes > bytes)
        return false;
    const char *name = source + bytes - name_bytes;

    return (name == source || name[-1] == '/') && memcmp(name, job->path, name_bytes) == 0;
}

void sync_risks_note_extra(struct sync_job *job)
{
    DFS_ASSERT(!sync_exists(job->at[DFS_SOURCE]));
    if (!weighs(job) || !sync_exists(job->at[DFS_TARGET]) || strcmp(job->path, "lost+found/") == 0)
        return;
    job->parent->has_extras = true;
    if (is_named_as_source(job))
        sync_risk_add(job->sync, DFS_RISK_FILLS_PARENT, job->path);
}

static bool changes_owner(const struct sync_job *job)
{
    const uint32_t from = job->at[DFS_TARGET]->item.attributes.uid;
    const uint32_t to = job->at[DFS_SOURCE]->item.attributes.uid;

    return !job->policy->drops_owners && from != to && from != DFS_NOBODY && to != DFS_NOBODY;
}

static bool changes_access(const struct sync_job *job)
{
    const bool has_both = sync_exists(job->at[DFS_SOURCE]) && sync_exists(job->at[DFS_TARGET]);

    return has_both && (job->differs & DFS_DIFFERS_ATTRIBUTES) != 0 && (is_top(job) || changes_owner(job));
}

/* An empty directory protects nothing. */
static bool reopens(const struct sync_job *job)
{
    const struct dfs_tree_entry *source = job->at[DFS_SOURCE];
    const struct dfs_tree_entry *target = job->at[DFS_TARGET];

    if (!sync_exists(source) || !sync_exists(target) || (job->differs & DFS_DIFFERS_ATTRIBUTES) == 0)
        return false;
    const bool widens = (source->item.attributes.mode & ~target->item.attributes.mode & 077) != 0;
    const bool is_restricted_later = change_time_of(source) != 0 && change_time_of(target) > change_time_of(source);

    return widens && is_restricted_later && (job->is_directory ? job->has_common : target->item.size_bytes > 0);
}

void sync_risks_note_end(struct sync_job *job)
{
    if (weighs(job) && reopens(job))
        sync_risk_add(job->sync, DFS_RISK_REOPENS, job->path);
    if (!weighs(job) || !job->is_directory)
        return;
    const struct dfs_tree_entry *target = job->at[DFS_TARGET];
    /* A run that removes leaves no other entries to be affected. */
    const bool has_bystanders = job->has_extras && !job->policy->removes;
    const bool is_of_user = is_top(job) && job->has_common && target->item.attributes.uid != 0;

    if (changes_access(job) && (has_bystanders || (is_of_user && changes_owner(job))))
        sync_risk_add(job->sync, DFS_RISK_TAKES_OVER, job->path);
    if (target->is_mount_point && !is_top(job) && job->policy->removes && job->has_extras && !job->has_common)
        sync_risk_add(job->sync, DFS_RISK_ENTERS_MOUNT, job->path);
}

/* A second copy ---------------------------------------------------------------------------------------------------- */

static void on_looked_beside(struct sync_job *job)
{
    if (job->status == DFS_OK && sync_exists(job->found))
        sync_risk_add(job->sync, DFS_RISK_NESTS, job->path);
    sync_ignore(job);
}

static void look_beside(struct sync_job *job)
{
    const char *target = job->policy->trees[DFS_TARGET].path;
    const char *slash = strrchr(target, '/');
    struct dfs_sync *sync = job->sync;

    DFS_ASSERT(!sync_is_local(job, DFS_TARGET));
    if (sync->looks_beside++ == 0) {
        sync_set_text(&sync->parent_path, target, "");
        sync->parent_path[slash != NULL ? slash - target : 0] = '\0';
        sync->parent = (struct dfs_sync_tree){job->policy->trees[DFS_TARGET].site, .path = sync->parent_path};
    }
    sync_catch(job, on_looked_beside);
    sync_look(job, DFS_TARGET, &sync->parent, job->path, &job->found);
}

void sync_risks_note(struct sync_job *job)
{
    if (!weighs(job))
        return;
    const bool is_in_new_top = is_top(job->parent) && !sync_exists(job->parent->at[DFS_TARGET]);

    job->parent->has_common |= sync_exists(job->at[DFS_SOURCE]) && sync_exists(job->at[DFS_TARGET]);
    if (job->is_directory)
        job->seeks_extras = changes_access(job);
    else
        note_file(job);
    if (job->policy->nests && is_in_new_top && !job->is_blind && job->sync->looks_beside < LOOKS_BESIDE_MAX)
        look_beside(job);
}

/* The verdict ------------------------------------------------------------------------------------------------------ */

static bool empties(const struct dfs_sync *sync)
{
    const uint64_t removed = sync->risks[DFS_RISK_EMPTIES].count;
    const uint64_t lost = removed - dfs_min(removed, sync->renamed_files);
    const uint64_t kept = sync->common_files + removed - lost;

    return sync->source_files == 0 || (lost > FEW_FILES && lost > kept);
}

void sync_risks_ask(struct sync_job *job)
{
    struct dfs_sync *sync = job->sync;
    bool has_risks = false;

    DFS_ASSERT(job == sync->run && !sync->view.has_changed);
    if (!job->policy->weighs_risks || sync->view.status != DFS_OK)
        return;
    sync->risks[DFS_RISK_ITSELF].count = job->policy->may_be_itself;
    if (!empties(sync))
        sync->risks[DFS_RISK_EMPTIES].count = 0;
    if (sync->risks[DFS_RISK_EMPTIES].count > 0) /* that says it all */
        sync->risks[DFS_RISK_REMOVES_NEWER].count = 0;
    if (sync->risks[DFS_RISK_REPLACES_NEWER].count == sync->reverted_files && sync->reverted_files <= FEW_FILES)
        sync->risks[DFS_RISK_REPLACES_NEWER].count = 0;
    if (2 * sync->risks[DFS_RISK_NESTS].count <= sync->looks_beside) /* a few names can be equal by chance */
        sync->risks[DFS_RISK_NESTS].count = 0;
    for (size_t kind = 0; kind < DFS_RISK_KINDS; kind++)
        has_risks |= sync->risks[kind].count > 0;
    if (!has_risks)
        return;
    sync_wait(job, NULL);
    sync->host.ask(sync->host.ctx, sync->risks);
}

void dfs_sync_consent(struct dfs_sync *sync, bool consents)
{
    if (!consents) {
        sync->refusals++;
        sync_fail(sync->run, DFS_REFUSED, DFS_RISK_REFUSED_WORDS);
    }
    sync_wake(sync->run);
}
