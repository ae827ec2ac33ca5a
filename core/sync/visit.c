/* What each pass does with one entry. */
#include "core/sync/inside.h"
#include "core/wire/snapshot.h"
#include "core/base/hash.h"

/* So many failures in a row mean an outage, in which each further entry would wait for half a minute. */
#define OUTAGES_MAX 8
#define CONFLICT_WORDS "it was changed on the target"

static bool changes_target(const struct sync_job *job)
{
    return job->policy->mode == DFS_SYNC_COPY && job->sync->pass >= SYNC_DIRECTORIES;
}

/* With an undo snapshot, the passes do not see each other's changes, and the last two report everything. */
static void report_change(struct sync_job *job)
{
    const bool has_source = sync_exists(job->at[DFS_SOURCE]);

    if (job->differs == 0 || (job->sync->pass < SYNC_COPY && job->sync->view.undo_tick != 0))
        return;
    sync_report(job,
                !has_source                        ? DFS_SYNC_REMOVED
                : sync_exists(job->at[DFS_TARGET]) ? DFS_SYNC_MODIFIED
                                                   : DFS_SYNC_ADDED,
                DFS_OK, NULL);
    if (job->policy->revives && job->at[DFS_SOURCE]->details.has_old_secret)
        sync_report(job, DFS_SYNC_WARNING, DFS_OK,
                    "restored files are encrypted with an old secret, which must be kept");
}

/* Whether the progress counts the entry, and how many bytes. */
static bool is_counted(const struct sync_job *job, uint64_t *ret_bytes)
{
    const struct dfs_tree_entry *source = job->at[DFS_SOURCE];
    const bool verifies = job->policy->mode == DFS_SYNC_VERIFY;
    const bool is_sent = (job->differs & DFS_DIFFERS_CONTENT) != 0 && !sync_is_one_site(job) &&
                         !sync_has_content(job, job->at[DFS_TARGET_BASE]);

    *ret_bytes = verifies || is_sent ? source->item.size_bytes - source->state.hole_bytes : 0;
    return !job->is_directory && (verifies || job->differs != 0);
}

/* Files ------------------------------------------------------------------------------------------------------------ */

/* A file of an unconfirmed copy may have no origin, and that of a restored file names a version that will expire. */
static bool lacks_origin(const struct sync_job *job)
{
    const struct dfs_w_origin origin = sync_origin(job);

    return job->policy->staging != NULL && job->policy->undo == NULL && !sync_is_one_site(job) &&
           !dfs_id_equal(&origin.file, &job->at[DFS_TARGET]->details.origin.file);
}

static void on_linked(struct sync_job *job)
{
    job->replicas = job->group->replicas;
    if (!job->policy->tolerates || !(sync_caught(job, DFS_DENIED) || sync_caught(job, DFS_TOO_MANY_LINKS)))
        return;
    sync_report(job, DFS_SYNC_WARNING, DFS_OK,
                "hard links are stored as separate files: the target has too many, or cannot be read");
    sync_build(job);
}

static void on_looked_again(struct sync_job *job)
{
    if (job->found->item.kind != DFS_KIND_FILE) {
        sync_fail(job, DFS_NOT_FOUND, "it was moved or removed during the copy");
        return;
    }
    sync_keep(job, &job->at[DFS_SOURCE], job->found);
    SYNC_DO(job, sync_adapt, sync_build);
}

/* A mount's edit of a live source has freed the version that was listed. */
static void on_built(struct sync_job *job)
{
    if (job->sync->view.source_tick != 0 || sync_is_local(job, DFS_SOURCE) || !sync_caught(job, DFS_NOT_FOUND))
        return;
    SYNC_DO(job, on_looked_again);
    sync_look(job, DFS_SOURCE, &job->policy->trees[DFS_SOURCE], job->path, &job->found);
}

static void write_file(struct sync_job *job)
{
    struct sync_note *group = job->group;

    if (group != NULL && group->writer != NULL) {
        SYNC_DO(job, write_file);
        sync_wait(job, &job->sync->blocked);
        return;
    }
    if (group != NULL && group->number != 0 && strcmp(group->path, job->path) != 0) {
        sync_catch(job, on_linked);
        if (group->number != job->at[DFS_TARGET]->item.entry) /* a rename onto the same inode would do nothing */
            sync_write(job, SYNC_WRITE_LINK);
        return;
    }
    if (group != NULL)
        group->writer = job;
    sync_catch(job, on_built);
    if (job->differs == DFS_DIFFERS_ATTRIBUTES && job->at[DFS_TARGET]->other_names == 0)
        sync_write(job, SYNC_WRITE_ATTRIBUTES);
    else
        sync_build(job);
}

static void copy_file(struct sync_job *job)
{
    SYNC_DO(job, report_change);
    if (job->policy->mode == DFS_SYNC_VERIFY && job->at[DFS_SOURCE]->item.kind == DFS_KIND_FILE &&
        (job->differs & DFS_DIFFERS_CONTENT) == 0)
        sync_verify(job);
    else if (changes_target(job) && job->differs != 0)
        write_file(job);
    else if (changes_target(job) && lacks_origin(job))
        sync_write(job, SYNC_WRITE_ATTRIBUTES);
}

/* Directories ------------------------------------------------------------------------------------------------------ */

static bool may_spare(const struct sync_job *job)
{
    const char *only = job->policy->only;

    return job->policy->repairs || job->policy->spares == DFS_SPARES_ALL ||
           (job->policy->spares == DFS_SPARES_TOP && job->path[0] == '\0') ||
           (only != NULL && strncmp(only, job->path, strlen(job->path)) == 0);
}

static bool needs_finish(const struct sync_job *job)
{
    const struct dfs_tree_entry *source = job->at[DFS_SOURCE];
    const struct dfs_tree_entry *target = job->at[DFS_TARGET];

    return source->item.attributes.modified_ns != target->item.attributes.modified_ns ||
           (source->is_implied != target->is_implied && !sync_is_local(job, DFS_TARGET));
}

static void on_probed(struct sync_job *job)
{
    if (job->status == DFS_NOT_FOUND || job->status == DFS_NOT_A_FOLDER)
        sync_fail(job, DFS_EXISTS, "a file or link has the name of this directory; remove it");
}

/* The account cannot list the target, or an earlier pass or another program has made the directory. */
static void on_made(struct sync_job *job)
{
    if (sync_is_local(job, DFS_TARGET) || !sync_caught(job, DFS_EXISTS))
        return;
    job->is_spared = may_spare(job) && job->sync->view.undo_tick == 0;
    sync_catch(job, on_probed);
    if (job->is_spared)
        sync_set_attributes(job, 0);
    else
        sync_write(job, SYNC_WRITE_ATTRIBUTES);
}

/* It gets its permissions before anything is put into it. A move may have taken an implied one's last entry. */
static void open_directory(struct sync_job *job)
{
    const bool is_closed = sync_is_local(job, DFS_TARGET) && (job->at[DFS_TARGET]->item.attributes.mode & 0700) != 0700;
    const bool may_be_gone = job->sync->has_moves && job->at[DFS_TARGET]->is_implied && !job->is_proved;

    if (!changes_target(job) || job->is_spared || (job->differs == 0 && !is_closed && !may_be_gone))
        return;
    job->is_touched = true;
    sync_catch(job, on_made);
    sync_write(job, sync_exists(job->at[DFS_TARGET]) && !may_be_gone ? SYNC_WRITE_ATTRIBUTES : SYNC_WRITE_NEW);
}

/* A long path in the directory, even one in the trash, may prevent the rename. It is then restored file by file. */
static void on_moved(struct sync_job *job)
{
    struct sync_move *move = job->move->more;

    if (job->status == DFS_TOO_LARGE && job->sync->pass == SYNC_DIRECTORIES)
        move->is_too_long = job->sync->has_failed_move = true;
    if (job->status != DFS_OK)
        return;
    move->is_done = true;
    sync_report(job, DFS_SYNC_MOVED, DFS_OK, job->place);
}

static void move_back(struct sync_job *job)
{
    char paths[2][DFS_TREE_PATH_BYTES];

    if (job->move == NULL || ((const struct sync_move *)job->move->more)->is_done)
        return;
    sync_catch(job, on_moved);
    if (!changes_target(job))
        return;
    job->sync->view.has_changed = true;
    sync_call(job, DFS_TARGET, DFS_CLIENT_RENAME,
              &(struct dfs_m_rename){
                  .path = dfs_text_of(dfs_tree_path(job->policy->trees[DFS_TARGET].path, job->place, paths[0])),
                  .kind = DFS_KIND_FOLDER,
                  .to_path = dfs_text_of(sync_target_path(job, paths[1])),
                  .if_absent = 1},
              NULL);
}

static void sweep(struct sync_job *job)
{
    if (job->path[0] != '\0' || job->policy->staging == NULL || sync_is_local(job, DFS_TARGET) ||
        !changes_target(job) || job->sync->view.has_kept_extras)
        return;
    sync_catch(job, sync_ignore);
    sync_sweep_parts(job);
}

static void close_directory(struct sync_job *job)
{
    if (changes_target(job) && !job->is_spared &&
        (job->is_touched || (job->sync->pass == SYNC_COPY && needs_finish(job))))
        sync_finish_directory(job);
}

/* The passes ------------------------------------------------------------------------------------------------------- */

static void descend(struct sync_job *job)
{
    struct dfs_sync *sync = job->sync;

    sync->has_skipped |= job->is_directory && job->is_proved;
    if (job->is_directory && !sync_is_boundary(job, DFS_SOURCE) &&
        (!job->is_proved || (sync->pass == SYNC_SEARCH && (sync->unsettled > 0 || sync->credit_bytes > 0))))
        sync_walk(job);
}

static void survey(struct sync_job *job)
{
    struct dfs_sync *sync = job->sync;
    uint64_t bytes;

    sync->view.seen++;
    sync->view.entries_planned += is_counted(job, &bytes);
    sync->view.bytes_planned += bytes;
    sync->has_extras |= !sync_exists(job->at[DFS_SOURCE]);
    if (sync_is_conflict(job))
        sync_refuse(job, DFS_PRECONDITION_FAILED, CONFLICT_WORDS);
    if (job->policy->staging != NULL && (job->differs & DFS_DIFFERS_CONTENT) != 0 && sync->pass == SYNC_SURVEY)
        sync_note_wanted(job);
    if (sync_is_planned(job))
        SYNC_DO(job, sync_risks_note, sync_plan_entry, descend, sync_plan_end, sync_risks_note_end);
    else
        SYNC_DO(job, sync_risks_note, descend, sync_risks_note_end);
}

/* After an omission, the extra name may be all that is left of a renamed file. */
static void remove_extra(struct sync_job *job)
{
    job->parent->keeps_entries |= job->keeps_entries;
    if (job->keeps_entries || (job->sync->view.has_kept_extras && changes_target(job)))
        return;
    SYNC_DO(job, report_change);
    if (changes_target(job))
        sync_remove(job);
}

static void check_excess(struct sync_job *job)
{
    if (job->at[DFS_SOURCE]->has_excess_xattrs)
        sync_fail(job, DFS_TOO_LARGE,
                  "some extended attributes were left out; the limit is 32, with 4096 bytes in total");
}

static void act(struct sync_job *job)
{
    const enum sync_pass pass = job->sync->pass;
    const bool has_source = sync_exists(job->at[DFS_SOURCE]);

    /* With an undo snapshot, a later pass meets the removed files again. */
    const bool frees_for_good = pass == SYNC_FREE && (!job->sync->is_tight || job->policy->undo == NULL);

    job->is_counted = (pass >= SYNC_COPY || frees_for_good) && is_counted(job, &job->planned_bytes);
    if (pass <= SYNC_CHECK)
        survey(job);
    else if (pass == SYNC_SEARCH)
        SYNC_DO(job, sync_note_donors, descend);
    else if (!has_source && job->is_directory && pass == SYNC_FREE && job->sync->is_tight)
        descend(job);
    else if ((pass == SYNC_COPY || !has_source) && sync_is_conflict(job))
        sync_fail(job, DFS_PRECONDITION_FAILED, CONFLICT_WORDS);
    else if (!has_source || (pass == SYNC_FREE && !job->is_directory))
        SYNC_DO(job, descend, remove_extra);
    else if (!job->is_directory)
        SYNC_DO(job, copy_file, check_excess);
    else if (pass == SYNC_COPY)
        SYNC_DO(job, move_back, open_directory, report_change, descend, sweep, close_directory, check_excess);
    else if (pass == SYNC_DIRECTORIES)
        SYNC_DO(job, move_back, open_directory, report_change, descend);
    else if (pass == SYNC_REMOVE)
        SYNC_DO(job, descend, close_directory);
    else
        descend(job);
}

/* Examining -------------------------------------------------------------------------------------------------------- */

static void compare(struct sync_job *job)
{
    const struct dfs_sync_policy *policy = job->policy;
    const struct dfs_tree_entry *source = job->at[DFS_SOURCE];
    const struct dfs_tree_entry *target = job->at[DFS_TARGET];
    const bool overwrites = policy->overwrites && !job->is_directory;

    if (overwrites || !sync_has_content(job, target))
        job->differs = DFS_DIFFERS_CONTENT;
    if (source->item.kind == target->item.kind)
        job->differs |= sync_compare_attributes(job, source, target);
    job->is_spared =
        job->is_directory && sync_exists(source) && sync_exists(target) && may_spare(job) &&
        (job->differs != 0 || policy->spares != DFS_SPARES_ALL || policy->put.precondition == DFS_IF_ABSENT);
    if (job->is_spared)
        job->differs = 0;
}

/* No listing shows which files are sealed. The survey asks, and the copy again if the survey has missed entries. */
static void check_sealing(struct sync_job *job)
{
    const struct dfs_sync *sync = job->sync;
    const struct dfs_w_item *item = &job->at[DFS_SOURCE]->item;

    if (!job->policy->keeps_sealed || job->policy->mode == DFS_SYNC_VERIFY || sync_is_one_site(job))
        return;
    const bool is_due = sync->pass == SYNC_SURVEY || (sync->pass == SYNC_COPY && sync->has_gaps);
    const bool is_sent =
        item->kind == DFS_KIND_FILE && item->size_bytes > 0 && (job->differs & DFS_DIFFERS_CONTENT) != 0;

    if (is_due && is_sent)
        sync_refuse_sealed(job);
}

static void check(struct sync_job *job)
{
    const struct dfs_sync_policy *policy = job->policy;
    const struct dfs_tree_entry *source = job->at[DFS_SOURCE];
    const bool is_stored = policy->trees[DFS_TARGET].site >= DFS_SITE_FIRST && policy->mode == DFS_SYNC_COPY;
    char path[DFS_TREE_PATH_BYTES];

    if (source->error != NULL)
        sync_fail(job, DFS_IO, source->error);
    else if (policy->repairs && !job->is_directory && source->item.kind != DFS_KIND_FILE)
        sync_fail(job, DFS_DATA_LOST, "the file has lost blocks, and the copy has no file at its path");
    else if (!sync_exists(source) || job->differs == 0)
        return;
    else if (source->item.kind == DFS_KIND_DEVICE)
        sync_fail(job, DFS_REFUSED, "a device");
    else if (is_stored && strlen(sync_target_path(job, path)) > DFS_PATH_BYTES_MAX)
        sync_fail(job, DFS_TOO_LARGE, "its path in the target would be longer than 1024 bytes");
    else if (is_stored && policy->staging != NULL && dfs_tree_contains(DFS_SNAPSHOTS_NAME, job->path))
        sync_fail(job, DFS_READ_ONLY, "this name would hide the copies; rename it");
    else if (source->details.is_lost && policy->revives && (job->differs & DFS_DIFFERS_CONTENT) != 0)
        sync_fail(job, DFS_DATA_LOST, NULL);
    else if (sync_is_local(job, DFS_TARGET) && policy->staging == NULL && !job->is_directory && sync_has_namesake(job))
        sync_fail(job, DFS_IS_A_FOLDER, "a directory has the same name; download this file separately");
}

static void pair_links(struct sync_job *job)
{
    if (!job->is_directory && sync_exists(job->at[DFS_SOURCE]) && !job->policy->repairs &&
        job->policy->put.if_version == 0)
        sync_compare_links(job);
}

/* Whether this pass has anything to do with the entry. */
static bool is_concerned(const struct sync_job *job)
{
    const struct dfs_tree_entry *source = job->at[DFS_SOURCE];
    const struct dfs_tree_entry *target = job->at[DFS_TARGET];
    const enum sync_pass pass = job->sync->pass;

    if (job->policy->repairs)
        return job->is_directory ? sync_exists(target) : target->details.is_lost;
    if (pass == SYNC_SEARCH || source->error != NULL)
        return true;
    if (!sync_exists(source)) /* a shortened name is removed, and then written again if it is still wanted */
        return sync_exists(target) && job->policy->removes &&
               (changes_target(job) ? pass == SYNC_FREE || pass == SYNC_REMOVE
                                    : pass != SYNC_COPY || !sync_is_local(job, DFS_TARGET) ||
                                          strstr(job->path, DFS_TREE_SHORTENED) == NULL);
    if (pass == SYNC_FREE && !job->is_directory)
        return job->sync->is_tight && job->policy->undo != NULL && sync_quota_bytes(source) < sync_quota_bytes(target);
    return pass < SYNC_DIRECTORIES || pass == SYNC_COPY ||
           (job->is_directory && (pass == SYNC_DIRECTORIES || sync_exists(target) || job->sync->has_moves));
}

/* A name that has left a live source since the survey may have moved to where the passes missed it. The target then has
 * its only copy. */
static bool has_vanished(const struct sync_job *job)
{
    struct dfs_sync *sync = job->sync;

    if (sync->view.source_tick != 0 || sync_exists(job->at[DFS_SOURCE]) || !sync_exists(job->parent->at[DFS_SOURCE]))
        return false;
    return !sync_filter(sync, job->path, strlen(job->path), sync->pass == SYNC_SURVEY) && sync->pass == SYNC_REMOVE;
}

static void examine(struct sync_job *job)
{
    struct dfs_sync *sync = job->sync;
    const struct dfs_w_item *item = &job->at[DFS_SOURCE]->item;

    /* If a live source has renamed this since the copy, the pass removes the only name that the target has for it. */
    sync->directories += sync->pass == SYNC_REMOVE && sync->view.source_tick == 0 && item->kind == DFS_KIND_FOLDER &&
                         !sync_exists(job->at[DFS_TARGET]);
    if (!sync_exists(job->at[DFS_SOURCE]))
        sync_risks_note_extra(job);
    if (!sync_follow_move(job) || !is_concerned(job))
        return;
    if (has_vanished(job)) {
        sync_mark(job, DFS_MARK_TREE_ENTRY_LEFT_SOURCE);
        sync_fail(job, DFS_NOT_FOUND, "it has left the source during the run, and was kept; run the command again");
        return;
    }
    /* A live directory that the copy does not meet again may have moved into a part that it had finished. */
    if (item->kind == DFS_KIND_FOLDER && sync->view.source_tick == 0 && job->policy->mode == DFS_SYNC_COPY) {
        const bool is_old = sync_filter(sync, &item->entry, sizeof item->entry, sync->pass == SYNC_SURVEY);

        sync->directories += (sync->pass == SYNC_SURVEY) - (sync->pass == SYNC_COPY && is_old);
    }
    if (!job->is_directory && sync_exists(job->at[DFS_SOURCE]) && sync->view.source_tick == 0 &&
        (sync->pass == SYNC_SURVEY || sync->pass == SYNC_COPY))
        sync->paths ^= dfs_hash64(0, job->path, strlen(job->path));
    if (sync_keeps_newer(job))
        return;
    job->is_proved = sync_is_proved(job);
    if (job->policy->repairs && job->is_directory)
        SYNC_DO(job, sync_walk, sweep);
    else
        SYNC_DO(job, check, check_sealing, pair_links, act);
    if (!job->is_proved)
        SYNC_DO(job, sync_adapt, compare);
}

/* The end ---------------------------------------------------------------------------------------------------------- */

static bool is_outage(const struct sync_job *job)
{
    const enum dfs_status status = job->status;

    return status == DFS_UNREACHABLE || status == DFS_TIMEOUT || status == DFS_UNAVAILABLE ||
           (status >= DFS_LOGIN_FAILED && status <= DFS_TOKEN_REVOKED) ||
           (!job->policy->tolerates && (status == DFS_NO_SPACE || status == DFS_NOT_ENOUGH_NODES));
}

static void on_failure(struct sync_job *job)
{
    struct dfs_sync *sync = job->sync;
    const struct dfs_tree_entry *source = job->at[DFS_SOURCE];
    const bool is_final = job->status == DFS_DATA_LOST || job->status == DFS_TOO_LARGE ||
                          job->status == DFS_READ_ONLY || source->item.kind == DFS_KIND_DEVICE;

    sync->has_gaps |= sync->pass <= SYNC_CHECK && !is_final;
    /* What a survey could not list may have names that the source lacks, and later passes may succeed. */
    sync->has_extras |= sync->pass <= SYNC_CHECK && job->is_directory && job->policy->removes && !is_final;
    if ((job->path[0] == '\0' && !source->has_excess_xattrs) || (is_outage(job) && sync->pass < SYNC_DIRECTORIES)) {
        sync_stop(sync, job->status, job->words);
    } else if (sync->pass >= SYNC_COPY || (sync->pass == SYNC_FREE && !sync->is_tight && !is_final)) {
        if (sync->pass != SYNC_REMOVE || !is_final || !sync_exists(source))
            sync_report(job, DFS_SYNC_OMITTED, job->status, job->words);
        sync->view.has_kept_extras |= !is_final && (sync->pass == SYNC_COPY || source->error != NULL);
    } else if (sync->pass < SYNC_DIRECTORIES &&
               (job->policy->undo != NULL ? job->status != DFS_DATA_LOST
                                          : job->policy->guard != DFS_GUARD_NONE && !is_final)) {
        sync_refuse(job, job->status, job->words);
    }
    if (is_outage(job) && ++sync->outages == OUTAGES_MAX)
        sync_stop(sync, job->status,
                  "the cluster is not responding or is full, so the rest was skipped; check dfs status");
}

static void release(struct sync_job *job, struct sync_note *note)
{
    if (note == NULL || note->writer != job)
        return;
    note->writer = NULL;
    note->number = job->status == DFS_OK ? UINT64_MAX : 0;
    note->replicas = job->replicas;
    if (job->status == DFS_OK)
        sync_set_text(&note->path, job->path, "");
}

static void end(struct sync_job *job)
{
    struct dfs_sync *sync = job->sync;

    release(job, job->group);
    release(job, job->twin);
    if (job->status != DFS_OK && sync->view.status == DFS_OK)
        on_failure(job);
    if (job->is_counted && (job->status == DFS_OK || sync->view.status == DFS_OK)) {
        sync->view.entries_done++;
        sync->view.bytes_done += job->planned_bytes - job->counted_bytes;
        sync->outages *= job->status != DFS_OK;
    }
}

/* The beginning ---------------------------------------------------------------------------------------------------- */

static void look_base(struct sync_job *job)
{
    sync_look(job, DFS_TARGET, &job->policy->trees[DFS_TARGET_BASE], job->path, &job->at[DFS_TARGET_BASE]);
}

void sync_visit(struct sync_job *job)
{
    if (!sync_select(job))
        return;
    sync_catch(job, end);
    if (job->policy->mode == DFS_SYNC_LIST) {
        sync_report(job, DFS_SYNC_ADDED, DFS_OK, NULL);
        descend(job);
        return;
    }
    SYNC_DO(job, examine);
    if (job->at[DFS_SOURCE]->item.name.count > DFS_TREE_NAME_BYTES && sync_is_local(job, DFS_TARGET) &&
        job->policy->staging != NULL && job->sync->pass != SYNC_FREE) {
        SYNC_DO(job, look_base);
        sync_look(job, DFS_TARGET, &job->policy->trees[DFS_TARGET], job->path, &job->at[DFS_TARGET]);
    }
}
