/* The job of the whole run: it opens and holds the trees, and chooses the passes. */
#include "core/sync/inside.h"
#include "core/wire/snapshot.h"

#define TEMPORARY_NAME "copy"
#define TEMPORARY_MS (UINT64_C(10) * 60 * 1000)
#define RENEWALS 24
#define TURNS_MAX 1024

/* Snapshots and holds ---------------------------------------------------------------------------------------------- */

static void take_tick(struct sync_job *job, const struct dfs_client_result *result)
{
    const struct dfs_m_changed *changed = result->message;

    *(job->side == DFS_SOURCE ? &job->sync->temporary_tick : &job->sync->view.undo_tick) = changed->version;
    job->sync->listing.after = changed->version - 1;
    if (result->reason == DFS_REASON_WARNING)
        sync_report(job, DFS_SYNC_WARNING, DFS_OK, "a mount with --write-behind has not stored its changes within 5 s");
}

static void take_folder(struct sync_job *job, const struct dfs_client_result *result)
{
    const struct dfs_m_snapshots_page *page = result->message;

    if (page->snapshots_count > 0 && page->snapshots[0].tick == job->sync->listing.after + 1)
        job->sync->policy.trees[job->side].past =
            (struct dfs_w_past){.tick = page->snapshots[0].tick, .folder = page->snapshots[0].folder};
    else
        sync_fail(job, DFS_NOT_FOUND, "the directory was moved, or its new snapshot was deleted");
}

static void find_snapshot(struct sync_job *job)
{
    const struct dfs_m_snapshots request = {.path = dfs_text_of(job->policy->trees[job->side].path),
                                            .after = job->sync->listing.after,
                                            .lists_temporary = 1};

    sync_call(job, job->side, DFS_CLIENT_SNAPSHOTS, &request, take_folder);
}

static void take_snapshot(struct sync_job *job, enum dfs_sync_side side, const char *name, uint64_t keep_ms,
                          enum dfs_snapshot_use use)
{
    const struct dfs_m_set_snapshot request = {.path = dfs_text_of(job->policy->trees[side].path),
                                               .name = dfs_text_of(name),
                                               .keep_ms = keep_ms,
                                               .adds_tick = 1,
                                               .use = (uint8_t)use};

    SYNC_DO(job, find_snapshot);
    sync_call(job, side, DFS_CLIENT_SET_SNAPSHOT, &request, take_tick);
}

/* Clears *tick. If this fails, the snapshot expires. */
static void delete_snapshot(struct sync_job *job, enum dfs_sync_side side, const char *name, uint64_t *tick)
{
    char room[DFS_SNAPSHOT_NAME_BYTES_MAX + 1];
    const struct dfs_m_set_snapshot request = {.path = dfs_text_of(job->policy->trees[side].path),
                                               .name = dfs_snapshot_name_with_tick(dfs_text_of(name), *tick, room),
                                               .deletes = 1,
                                               .tick = *tick};

    *tick = 0;
    sync_call(job, side, DFS_CLIENT_SET_SNAPSHOT, &request, NULL);
}

static void on_held(struct sync_job *job)
{
    const struct dfs_sync_policy *policy = job->policy;

    if (job->status == DFS_QUOTA_EXCEEDED && job->side == DFS_SOURCE && policy->removes &&
        policy->mode == DFS_SYNC_COPY && !job->sync->view.is_closing)
        sync_report(job, DFS_SYNC_WARNING, DFS_OK,
                    "the snapshot is not held, so it may expire during a long run; see dfs snapshot list");
    sync_ignore(job);
}

/* Takes, renews or releases the holds of sync->holds_due. */
static void hold(struct sync_job *job)
{
    struct dfs_sync *sync = job->sync;
    const uint64_t keep_ms =
        dfs_min(job->policy->limits.hold_ms, sync->temporary_tick != 0 ? TEMPORARY_MS : UINT64_MAX);

    sync->renews_at = sync->now + keep_ms * DFS_MILLISECONDS / RENEWALS;
    if (sync->holds_due == 0)
        return;
    const enum dfs_sync_side side = (enum dfs_sync_side)__builtin_ctz(sync->holds_due);
    const struct dfs_m_hold_snapshot request = {.within = job->policy->trees[side].past,
                                                .holder = job->policy->holder,
                                                .keep_ms = sync->view.is_closing ? 0 : keep_ms};

    sync->holds_due &= ~(1u << side);
    SYNC_DO(job, hold);
    sync_catch(job, on_held);
    if (request.within.tick != 0 && request.within.tick != DFS_TICK_INDEX)
        sync_call(job, side, DFS_CLIENT_HOLD_SNAPSHOT, &request, NULL);
}

static void hold_all(struct sync_job *job)
{
    job->sync->holds_due = job->policy->mode != DFS_SYNC_LIST ? (1u << DFS_SIDES) - 1 : 0;
    hold(job);
}

/* Opening ---------------------------------------------------------------------------------------------------------- */

static void on_opened(struct sync_job *job)
{
    const enum dfs_sync_side side = job->sync->opened++;
    struct dfs_sync_tree *tree = &job->sync->policy.trees[side];

    if (side == DFS_TARGET && job->policy->overwrites && !job->policy->removes && sync_caught(job, DFS_DENIED))
        job->is_blind = true;
    /* Files that only a base proved equal now differ, so their inodes cannot stand for the source's any longer. */
    if (side > DFS_TARGET && job->sync->had_tree[side] && !sync_exists(job->at[side]))
        sync_forget_links(job->sync);
    job->sync->had_tree[side] = sync_exists(job->at[side]);
    if (job->status != DFS_OK || side > DFS_TARGET)
        return;
    if (!sync_exists(job->at[side]) && (tree->past.tick != 0 || (side == DFS_SOURCE && tree->site != DFS_SITE_NONE)))
        sync_fail(job, DFS_NOT_FOUND,
                  tree->past.tick != 0 ? "the snapshot has been deleted" : "the source does not exist");
    else if (side == DFS_TARGET && tree->past.tick == 0 && job->at[side]->past.tick != 0 &&
             job->policy->mode == DFS_SYNC_COPY)
        sync_fail(job, DFS_READ_ONLY, DFS_READ_ONLY_WORDS);
    else if (job->at[side]->past.tick == DFS_TICK_INDEX && !job->policy->tolerates)
        sync_fail(job, DFS_BAD_USAGE, "this is the list of snapshots; name one of them");
    else if (job->is_directory)
        tree->past = job->at[side]->past;
    job->sync->view.source_tick = job->at[DFS_SOURCE]->past.tick;
}

static void open_trees(struct sync_job *job)
{
    const enum dfs_sync_side side = job->sync->opened;

    if (side == DFS_SIDES) {
        job->sync->opened = DFS_SOURCE;
        return;
    }
    SYNC_DO(job, open_trees);
    sync_catch(job, on_opened);
    sync_look(job, side, &job->policy->trees[side], "", &job->at[side]);
}

static void prepare(struct sync_job *job)
{
    const struct dfs_sync_policy *policy = job->policy;

    if (sync_is_local(job, DFS_TARGET) && !sync_exists(job->at[DFS_TARGET]))
        job->sync->policy.spares = DFS_SPARES_NONE; /* not even what an earlier pass makes */
    if (sync_is_planned(job))
        sync_read_pins(job);
    if (policy->repairs && !sync_exists(job->at[DFS_TARGET]))
        sync_fail(job, DFS_NOT_FOUND, "the target does not exist");
    if (policy->mode != DFS_SYNC_COPY || job->status != DFS_OK)
        return;
    if (policy->undo != NULL && sync_exists(job->at[DFS_TARGET])) {
        sync_mark(job, DFS_MARK_TREE_UNDO_SNAPSHOT);
        take_snapshot(job, DFS_TARGET, policy->undo, policy->undo_keep_ms,
                      policy->undo_keep_ms != 0 ? DFS_SNAPSHOT_UNDO : DFS_SNAPSHOT_ORDINARY);
    } else if (policy->freezes && job->sync->view.source_tick == 0 && job->is_directory) {
        sync_mark(job, DFS_MARK_TREE_SOURCE_FROZEN);
        sync_catch(job, sync_ignore);
        take_snapshot(job, DFS_SOURCE, TEMPORARY_NAME, dfs_min(TEMPORARY_MS, policy->limits.hold_ms),
                      DFS_SNAPSHOT_TEMPORARY);
    }
}

/* Passes ----------------------------------------------------------------------------------------------------------- */

static void await_root(struct sync_job *job)
{
    if (job->children == 0)
        return;
    SYNC_DO(job, await_root);
    if (job->sync->now >= job->sync->renews_at) {
        sync_mark(job, DFS_MARK_TREE_HOLD_RENEWED);
        hold_all(job);
        return;
    }
    job->sync->busy--;
    job->wakes_at = DFS_NEVER;
    sync_wait(job, NULL);
}

static void spawn_root(struct sync_job *job)
{
    struct sync_job *root = sync_job_new(job->sync, job, "");

    for (size_t side = 0; side < DFS_SIDES; side++)
        sync_keep(root, &root->at[side], job->at[side]);
    root->inherits = job->policy->inherits;
    root->is_blind = job->is_blind;
    SYNC_DO(root, sync_visit);
}

/* A quota may need the space first. A local directory cannot have a file's name, and a mirror has what it removes. */
static bool removes_first(const struct sync_job *job)
{
    return job->policy->undo == NULL && (sync_is_local(job, DFS_TARGET) || job->policy->staging != NULL);
}

static bool is_needed(const struct sync_job *job, enum sync_pass pass)
{
    const struct dfs_sync *sync = job->sync;
    const bool copies = job->policy->mode == DFS_SYNC_COPY;

    switch (pass) {
    case SYNC_SURVEY:
        return job->policy->mode != DFS_SYNC_LIST;
    case SYNC_CHECK:
        return sync->has_moves || sync->refusals > 0;
    case SYNC_SEARCH:
        return (sync->unsettled > 0 && (sync->has_skipped || sync->has_moves)) ||
               (copies && sync->credit_bytes > 0 && (sync->has_extras || sync_exists(job->at[DFS_TARGET_BASE])));
    case SYNC_DIRECTORIES:
        return copies && (sync->has_moves || (sync->has_namesakes && sync_is_local(job, DFS_TARGET)));
    case SYNC_FREE:
        return copies && (sync->is_tight || (sync->has_extras && removes_first(job)));
    case SYNC_COPY:
        return true;
    case SYNC_REMOVE:
        return copies && sync->has_extras && !removes_first(job) && !sync->view.has_kept_extras;
    }
    return false;
}

static void next_pass(struct sync_job *job)
{
    struct dfs_sync *sync = job->sync;

    if (sync->has_failed_move)
        sync->passes = SYNC_CHECK;
    sync->has_failed_move = false;
    if (sync->passes > SYNC_CHECK && sync->refusals > 0) {
        sync_mark(job, DFS_MARK_TREE_REFUSED);
        sync_fail(job, DFS_REFUSED, sync->view.has_changed ? "only directories were restored" : "nothing was changed");
    }
    if (sync->passes > SYNC_REMOVE || job->status != DFS_OK || sync->view.status != DFS_OK)
        return;
    sync->pass = (enum sync_pass)sync->passes++;
    sync->view.is_planned = sync->pass > SYNC_SEARCH;
    SYNC_DO(job, next_pass);
    if (sync->pass == SYNC_SURVEY)
        SYNC_DO(job, sync_risks_ask);
    /* Without an undo snapshot, an extra file may be the only copy of one that cannot be read. */
    if (sync->pass == SYNC_FREE && job->policy->undo == NULL)
        sync->is_tight &= sync->has_extras && !sync->has_gaps && sync->risks[DFS_RISK_QUOTA].count == 0;
    if (!is_needed(job, sync->pass))
        return;
    if (sync->pass == SYNC_CHECK) {
        sync->refusals = sync->view.entries_planned = sync->view.bytes_planned = 0;
        sync->has_extras = sync->is_tight = false;
        /* The survey has counted names in moved directories, which may be skipped from now on. */
        sync_forget_links(sync);
    }
    if (sync->pass == SYNC_FREE && sync->is_tight)
        sync_mark(job, DFS_MARK_TREE_SPACE_FREED_FIRST);
    if (sync->pass == SYNC_COPY)
        sync->credit_bytes = 0;
    SYNC_DO(job, open_trees, spawn_root, await_root);
}

/* Closing ---------------------------------------------------------------------------------------------------------- */

/* Omissions may mean that the snapshot has been deleted. */
static void check_source(struct sync_job *job)
{
    if (job->sync->view.counts[DFS_SYNC_OMITTED] > 0)
        open_trees(job);
    else if (job->sync->directories > 0)
        sync_fail(job, DFS_NOT_FOUND, "directories of the source were moved or removed during the copy; run it again");
    else if (job->sync->paths != 0 && job->policy->mode == DFS_SYNC_COPY && !job->policy->repairs)
        sync_report(job, DFS_SYNC_WARNING, DFS_OK,
                    "names in the source changed during the copy, so moved files may be missing; run it again");
}

static void delete_snapshots(struct sync_job *job)
{
    struct dfs_sync *sync = job->sync;

    if (sync->temporary_tick != 0)
        delete_snapshot(job, DFS_SOURCE, TEMPORARY_NAME, &sync->temporary_tick);
    else if (sync->view.undo_tick != 0 && !sync->view.has_changed)
        delete_snapshot(job, DFS_TARGET, job->policy->undo, &sync->view.undo_tick);
}

static void close_run(struct sync_job *job)
{
    struct dfs_sync *sync = job->sync;
    struct dfs_sync_view *view = &sync->view;

    if (job->status != DFS_OK)
        sync_stop(sync, job->status, job->words);
    const bool is_repeated =
        job->policy->removes && job->policy->mode == DFS_SYNC_COPY &&
        (view->status != DFS_OK ? sync->refusals == 0 : view->has_kept_extras && !removes_first(job));

    sync_ignore(job);
    sync->view.is_closing = true;
    view->has_kept_extras &= sync->has_extras && job->policy->mode == DFS_SYNC_COPY && !removes_first(job);
    if (view->status == DFS_UNREACHABLE || view->status == DFS_TIMEOUT)
        return;
    SYNC_DO(job, delete_snapshots);
    if (!is_repeated && sync->temporary_tick == 0)
        hold_all(job);
}

/* The machine ------------------------------------------------------------------------------------------------------ */

struct dfs_sync *dfs_sync_new(const struct dfs_sync_policy *policy, const struct dfs_sync_host *host)
{
    struct dfs_sync *sync = dfs_alloc(sizeof *sync);
    const struct dfs_sync_limits *given = &policy->limits;
    struct dfs_list *const lists[] = {&sync->all, &sync->ready, &sync->parked, &sync->sleeping, &sync->blocked};

    DFS_ASSERT(!policy->weighs_risks || (policy->undo == NULL && policy->guard == DFS_GUARD_NONE && host->ask != NULL));
    *sync = (struct dfs_sync){.policy = *policy, .host = *host, .visit = sync_visit, .renews_at = DFS_NEVER};
    sync->policy.limits = (struct dfs_sync_limits){
        .window = given->window != 0 ? given->window : 32,
        .page_entries = given->page_entries != 0 ? given->page_entries : 256,
        .part_bytes = given->part_bytes != 0 ? given->part_bytes : 6 * (uint64_t)DFS_BLOCK_BYTES_MAX,
        .shared_bytes = given->shared_bytes != 0 ? given->shared_bytes : 65536,
        .hold_ms = given->hold_ms != 0 ? given->hold_ms : UINT64_C(24) * 3600 * 1000};
    sync->nothing.item.name = sync->nothing.item.target = sync->nothing.details.xattrs = dfs_text_of("");
    dfs_map_init(&sync->jobs, offsetof(struct sync_job, id), sizeof(uint64_t), 0);
    dfs_map_init(&sync->notes, offsetof(struct sync_note, key), sizeof(struct dfs_id), 0);
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
        dfs_list_init(lists[i]);
    sync->run = sync_job_new(sync, NULL, "");
    sync_catch(sync->run, close_run);
    SYNC_DO(sync->run, open_trees, hold_all, prepare, hold, next_pass, check_source);
    return sync;
}

void dfs_sync_free(struct dfs_sync *sync)
{
    dfs_list_each(at, &sync->all)
    {
        sync_job_free(dfs_container_of(at, struct sync_job, all));
    }
    for (const struct sync_move *move = sync->last_move; move != NULL; move = move->next)
        dfs_free(move->entry);
    for (struct sync_note *note; (note = sync->last_note) != NULL; dfs_free(note)) {
        sync->last_note = note->next;
        dfs_free(note->more);
        dfs_free(note->path);
    }
    dfs_map_close(&sync->jobs);
    dfs_map_close(&sync->notes);
    dfs_free(sync->filter);
    sync_risks_close(sync);
    dfs_free(sync);
}

void dfs_sync_cancel(struct dfs_sync *sync)
{
    if (!sync->view.is_closing)
        sync_stop(sync, DFS_ABORTED, "cancelled");
}

static struct sync_job *first_of(struct dfs_list *list)
{
    return dfs_list_empty(list) ? NULL : dfs_container_of(list->next, struct sync_job, link);
}

/* NULL: none can continue now. */
static struct sync_job *next_job(struct dfs_sync *sync)
{
    struct sync_job *sleeper = first_of(&sync->sleeping);

    if (sleeper != NULL && (sleeper->wakes_at <= sync->now || sync->view.status != DFS_OK))
        return sleeper;
    if (!dfs_list_empty(&sync->ready) || sync->busy >= sync->policy.limits.window || dfs_list_empty(&sync->parked))
        return first_of(&sync->ready);
    sync->busy++;
    return first_of(&sync->parked);
}

dfs_time_ns dfs_sync_step(struct dfs_sync *sync, dfs_time_ns now)
{
    sync->now = now;
    if (!sync->view.is_over && sync->run->wakes_at == DFS_NEVER && now >= sync->renews_at)
        sync_wake(sync->run);
    /* A host that answers at once must still get to its other work. */
    for (uint32_t turns = 0; turns < TURNS_MAX; turns++) {
        struct sync_job *job = next_job(sync);

        sync->view.is_over = dfs_list_empty(&sync->all);
        if (job == NULL)
            return dfs_time_min(dfs_list_empty(&sync->sleeping) ? DFS_NEVER : first_of(&sync->sleeping)->wakes_at,
                                !sync->view.is_over && sync->run->wakes_at == DFS_NEVER ? sync->renews_at : DFS_NEVER);
        dfs_list_remove(&job->link);
        job->is_waiting = false;
        sync_job_run(job);
    }
    sync->view.is_over = dfs_list_empty(&sync->all);
    return now;
}

const struct dfs_sync_view *dfs_sync_view(const struct dfs_sync *sync)
{
    return &sync->view;
}
