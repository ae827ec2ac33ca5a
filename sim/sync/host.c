#include "sim/sync/host.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "sim/history/history.h"
#include "sim/nemesis/nemesis.h"
#include "sim/replicas/snapshots.h"

#define LOCAL_LATENCY_NS (300 * DFS_MICROSECONDS)
#define DAWDLE_NS (50 * DFS_MILLISECONDS)
#define OVERDUE_NS (90 * DFS_SECONDS)
#define HANG_NS (5 * DFS_SECONDS)
#define SLOW_PER_HOLD 25 /* several requests lie between two renewals */

/* Each change pays for the comparison of this many names, so large trees are compared less often. */
#define NAMES_PER_CHANGE 200

struct trees_pending {
    uint64_t id;
    const struct dfs_tree_op *op;
};

static dfs_time_ns now_of(const struct trees_host *host)
{
    return sim_world_now(host->store.run->world);
}

static const struct dfs_meta *leader_of(const struct trees_host *host)
{
    return sim_host_machine(sim_cluster_meta_host(host->store.run->cluster));
}

/* Trees and snapshots ---------------------------------------------------------------------------------------------- */

void trees_host_read(struct trees_host *host, const struct dfs_sync_tree *tree, struct trees_image *image)
{
    size_t kept = 0;

    if (tree->site == DFS_SITE_LOCAL)
        trees_disk_read(&host->disk, tree->path, image);
    else
        trees_image_read(&host->store, leader_of(host), tree->path, image);
    TREES_EACH (entry, image) {
        if (!trees_is_within(entry->path, TREES_STAGING "/"))
            image->entries[kept++] = *entry;
    }
    host->has_parts = kept < image->count;
    image->count = kept;
}

struct trees_snapshot *trees_host_publish(struct trees_host *host, const struct dfs_sync_tree *tree)
{
    struct trees_snapshot *snapshot = dfs_arena_take(&host->store.arena, 1, sizeof *snapshot);

    *snapshot = (struct trees_snapshot){.tree = *tree, .name = tree->path, .older = host->snapshots};
    trees_host_read(host, tree, &snapshot->image);
    return host->snapshots = snapshot;
}

bool trees_host_has(struct trees_host *host, const struct trees_snapshot *snapshot)
{
    if (snapshot == NULL || snapshot->taken_by == NULL)
        return snapshot != NULL && trees_disk_find(&host->disk, snapshot->tree.path, "") != NULL;
    return sim_history_has(host->store.run->history, snapshot->taken_by) &&
           meta_snapshots_find(&leader_of(host)->ns->snapshots, snapshot->tree.past.tick) != NULL;
}

struct trees_snapshot *trees_host_named(struct trees_host *host, const char *name)
{
    struct trees_snapshot *snapshot = host->snapshots;

    while (snapshot != NULL && (snapshot->name != name || !trees_host_has(host, snapshot)))
        snapshot = snapshot->older;
    return snapshot;
}

void trees_host_delete(struct trees_host *host, const struct trees_snapshot *snapshot)
{
    char path[DFS_PATH_BYTES_MAX + 1];

    if (snapshot->taken_by == NULL) {
        trees_disk_move(&host->disk, snapshot->tree.path, "", NULL);
        return;
    }
    const struct meta_namespace *ns = leader_of(host)->ns;
    const struct meta_folder *folder = meta_folders_find(&ns->folders, snapshot->tree.past.folder);
    const size_t bytes = meta_path_write(ns, meta_path_at(&ns->paths, folder->path), path); /* it may have moved */

    TREES_REQUEST(&host->client, SET_SNAPSHOT, set_snapshot, .path = {path, (uint32_t)bytes},
                  .name = dfs_text_of(snapshot->name), .deletes = 1);
}

static void record_snapshot(struct trees_host *host, const struct sim_change *change)
{
    const struct meta_namespace *ns = leader_of(host)->ns;
    const struct meta_snapshot *taken = meta_snapshots_find(&ns->snapshots, change->request.number);

    for (const struct trees_snapshot *at = host->snapshots; at != NULL; at = at->older) {
        if (at->tree.past.tick == change->request.number && trees_host_has(host, at))
            return; /* only its holds or its expiry have changed */
    }
    for (const struct dfs_sync_tree *tree = host->watched; tree < host->watched + 2 && taken != NULL; tree++) {
        const struct meta_folder *folder =
            tree->site >= DFS_SITE_FIRST ? meta_namespace_folder(ns, tree->path, strlen(tree->path)) : NULL;

        if (folder == NULL || folder->number != taken->folder)
            continue;
        struct trees_snapshot *snapshot = trees_host_publish(host, tree);

        snapshot->tree.past = (struct dfs_w_past){.tick = taken->tick, .folder = taken->folder};
        snapshot->name = sim_tree_names_keep(&host->store.texts, taken->key, taken->key_bytes - 1u);
        snapshot->taken_by = change;
    }
}

static void note_latency(struct trees_host *host, const struct trees_call *call)
{
    host->was_slow |=
        now_of(host) - call->sent_at > host->attempt.policy.limits.hold_ms * DFS_MILLISECONDS / SLOW_PER_HOLD;
}

static void on_snapshot_gone(struct trees_host *host, const struct sim_change *change)
{
    struct trees_attempt *attempt = &host->attempt;
    const bool has_expired = change->request.to_path.count == 0;

    for (size_t i = 0; i < host->client.count; i++)
        note_latency(host, &host->client.calls[i]);
    if (has_expired && host->engine != NULL && change->request.number == attempt->view.source_tick &&
        host->has_listed && !host->is_closing && host->held_until <= now_of(host) && !host->was_slow &&
        !attempt->has_trouble && !attempt->is_interrupted)
        trees_violation(attempt, "sync_steps", "", "lost its source, which expired during the run");
    if (!attempt->view.is_planned && change->request.number == attempt->policy.trees[DFS_TARGET_BASE].past.tick)
        attempt->has_lost_base = true;
    /* The run's own deletions are its last request. */
    for (const struct trees_snapshot *at = host->snapshots; at != NULL && !host->is_closing; at = at->older)
        attempt->has_trouble |= at->tree.past.tick == change->request.number;
}

/* The judges' view ------------------------------------------------------------------------------------------------- */

static void look_at_source(struct trees_host *host)
{
    struct trees_attempt *attempt = &host->attempt;

    for (const struct trees_snapshot *at = host->snapshots; at != NULL; at = at->older) {
        if (attempt->snapshots[DFS_SOURCE] != NULL || at->taken_by == NULL ||
            at->tree.past.tick != attempt->view.source_tick)
            continue;
        attempt->snapshots[DFS_SOURCE] = at; /* the run's temporary one */
        trees_image_assign(&attempt->source, &at->image);
        trees_image_assign(&attempt->later, &at->image);
        attempt->needed_bytes = trees_needed_bytes(attempt);
    }
    if (attempt->snapshots[DFS_SOURCE] == NULL && host->attempt.is_source_changing &&
        (trees_is_local(attempt, DFS_SOURCE) || trees_leader(host->store.run) != NULL))
        trees_host_read(host, &attempt->policy.trees[DFS_SOURCE], &attempt->later);
}

static void look(struct trees_host *host)
{
    struct trees_attempt *attempt = &host->attempt;
    struct trees_image next = {NULL, 0};

    host->credit += NAMES_PER_CHANGE;
    if (host->is_undone || attempt->snapshots[DFS_TARGET] != NULL ||
        (host->is_open && host->credit < attempt->now.count))
        return;
    host->credit = 0;
    look_at_source(host);
    trees_host_read(host, &attempt->policy.trees[DFS_TARGET], &next);
    if (host->is_rolled_back)
        trees_image_assign(&attempt->now, &next);
    host->is_rolled_back = false;
    trees_judge_step(attempt, next);
}

static void on_changed(struct sim_run *run, void *arg, const struct sim_change *change)
{
    struct trees_host *host = arg;

    (void)run;
    if (change->request.verb == SIM_TREE_TICK && !change->request.discards)
        record_snapshot(host, change);
    else if (change->request.verb == SIM_TREE_TICK && host->is_open && !host->is_undone)
        on_snapshot_gone(host, change);
    else if (host->is_open && change->request.session == 0 &&
             (host->attempt.is_source_changing || !trees_is_local(&host->attempt, DFS_TARGET)))
        look(host);
}

static void on_rolled_back(struct sim_run *run, void *arg, const struct sim_rollback *rollback)
{
    struct trees_host *host = arg;

    (void)run;
    host->is_undone |= rollback->is_journal_replaced;
    for (size_t i = 0; i < rollback->lost_count; i++)
        host->is_undone |= rollback->lost[i]->is_acknowledged || rollback->lost[i]->index < host->first_change;
    host->is_rolled_back = !trees_is_local(&host->attempt, DFS_TARGET);
}

static void judge_leftovers(struct trees_host *host, size_t stages)
{
    struct trees_attempt *attempt = &host->attempt;
    const bool is_tidy = trees_is_complete(attempt) && !attempt->has_trouble && !attempt->is_interrupted;
    struct trees_image image = {NULL, 0};

    if ((stages > 0 && attempt->view.is_over) ||
        (is_tidy && host->has_parts && attempt->policy.staging != NULL && attempt->policy.mode == DFS_SYNC_COPY))
        trees_violation(attempt, "sync_result", "", "still has staged files after the run");
    if (is_tidy && host->has_listed && !host->is_closing && attempt->view.source_tick != 0)
        trees_violation(attempt, "sync_result", "", "is complete, but the run has not released its source");
    for (struct trees_snapshot *copy = host->snapshots; copy != NULL; copy = copy->older) {
        if (copy->taken_by != NULL || !trees_host_has(host, copy))
            continue;
        trees_host_read(host, &copy->tree, &image);
        const char *path = trees_image_change(&copy->image, &image);

        /* Before it shares an inode, a run undoes a foreign change of its attributes. */
        if (path != NULL && attempt->has_foreign_work)
            trees_image_assign(&copy->image, &image);
        else if (path != NULL)
            trees_violation(attempt, "sync_steps", path, "has changed in the earlier copy %s", copy->name);
    }
    trees_image_clear(&image);
}

bool trees_host_settle(struct trees_host *host)
{
    if (host->engine != NULL || !trees_client_is_quiet(&host->client) || trees_leader(host->store.run) == NULL)
        return false;
    if (!host->is_open)
        return true;
    const size_t stages = trees_disk_abandon_stages(&host->disk);

    host->is_open = false;
    look(host);
    if (!host->is_undone) {
        trees_judge_result(&host->attempt);
        judge_leftovers(host, stages);
    }
    if (!host->attempt.view.is_over)
        trees_disk_crash(&host->disk);
    trees_disk_sync(&host->disk);
    return true;
}

/* Stepping --------------------------------------------------------------------------------------------------------- */

static void end_engine(struct trees_host *host)
{
    const struct dfs_sync_view *view = &host->attempt.view;

    trees_client_note(&host->client, view->status, "%s %s %s", host->attempt.name,
                      view->is_over ? "has ended" : "is killed", view->words);
    dfs_sync_free(host->engine);
    host->engine = NULL;
    host->ended_at = now_of(host);
    host->pending_count = 0;
    host->incident.strike = NULL;
}

static void step_at(struct trees_host *host, dfs_time_ns at);

static void on_step(void *arg, struct sim_world *world)
{
    struct trees_host *host = arg;
    const dfs_time_ns now = sim_world_now(world);

    if (host->engine == NULL || now < host->steps_at)
        return;
    host->steps_at = DFS_NEVER;
    const dfs_time_ns next = dfs_sync_step(host->engine, now);
    const bool is_idle = host->client.count + host->pending_count == 0;

    host->attempt.view = *dfs_sync_view(host->engine);
    step_at(host, next);
    if (host->attempt.view.is_over) {
        DFS_ASSERT(is_idle);
        end_engine(host);
    } else if (is_idle && (host->steps_at == DFS_NEVER || (now - host->active_at > HANG_NS &&
                                                           host->attempt.policy.bytes_per_s == 0 && !host->was_slow))) {
        trees_violation(&host->attempt, "sync_result", "", "is not finished, but the run waits for nothing");
        trees_host_kill(host);
    }
}

static void step_at(struct trees_host *host, dfs_time_ns at)
{
    if (at >= host->steps_at)
        return;
    host->steps_at = at;
    sim_world_call(host->store.run->world, at, on_step, host);
}

static void step_soon(struct trees_host *host)
{
    step_at(host, now_of(host) + (now_of(host) < host->dawdles_until ? trees_draw(&host->store, DAWDLE_NS) : 0));
}

static void on_incident(void *arg, struct sim_world *world)
{
    struct trees_host *host = arg;
    const struct trees_incident incident = host->incident;

    (void)world;
    host->incident.strike = NULL;
    if (incident.strike != NULL && host->engine != NULL)
        incident.strike(incident.arg);
}

static void count_call(struct trees_host *host, bool is_later_part)
{
    struct trees_incident *incident = &host->incident;
    const bool counts[] = {[TREES_ALL_CALLS] = true,
                           [TREES_CALLS_AFTER_PLAN] = host->attempt.view.is_planned,
                           [TREES_LATER_PARTS] = is_later_part};

    host->active_at = now_of(host);
    if (incident->strike != NULL && counts[incident->counts] && incident->calls-- == 0)
        sim_world_call(host->store.run->world, now_of(host) + trees_draw(&host->store, DFS_MILLISECONDS), on_incident,
                       host);
}

bool trees_host_is_overdue(const struct trees_host *host)
{
    const struct sim_run *run = host->store.run;

    return sim_run_time(run) > (dfs_time_ns)run->scenario->duration_ns +
                                   dfs_time_min(OVERDUE_NS, (dfs_duration_ns)run->scenario->settle_ns / 2);
}

void trees_host_kill(void *arg)
{
    struct trees_host *host = arg;

    trees_client_kill(&host->client);
    if (host->engine == NULL)
        return;
    host->attempt.is_interrupted = true;
    host->attempt.view = *dfs_sync_view(host->engine);
    end_engine(host);
}

void trees_host_cancel(void *arg)
{
    struct trees_host *host = arg;

    host->attempt.is_interrupted = true;
    dfs_sync_cancel(host->engine);
    trees_client_cancel(&host->client);
    step_soon(host);
}

/* The engine's calls ----------------------------------------------------------------------------------------------- */

static bool is_lost(const struct trees_host *host, const struct dfs_id *file)
{
    const struct trees_content *content = dfs_map_find(&host->store.contents, file);

    return content != NULL && content->is_lost;
}

static enum dfs_status read_error(struct trees_host *host, enum dfs_client_command code, const void *argument,
                                  const struct dfs_sync_data *data)
{
    if (code == DFS_CLIENT_GET && is_lost(host, &((const struct dfs_client_get *)argument)->file))
        return DFS_DATA_LOST;
    return code == DFS_CLIENT_PUT && data->root != NULL && is_lost(host, &data->entry->item.file) ? DFS_IO : DFS_OK;
}

/* It would succeed here, but not between two clusters. */
static void forbid_clone_across_sites(struct trees_attempt *attempt, const struct dfs_client_clone *clone)
{
    TREES_EACH (entry, &attempt->source) {
        for (uint32_t i = 0; i < clone->sources_count && entry->is.content != NULL; i++) {
            if (dfs_id_equal(&clone->sources[i].file, &entry->is.content->file))
                trees_violation(attempt, "sync_steps", entry->path, "is cloned from the other site");
        }
    }
}

/* The checker `snapshots` judges whether the server honors it. */
static void note_hold(struct trees_host *host, const struct dfs_m_hold_snapshot *hold)
{
    host->is_closing |= hold->keep_ms == 0;
    if (hold->within.tick == dfs_sync_view(host->engine)->source_tick)
        host->held_until = now_of(host) + hold->keep_ms * DFS_MILLISECONDS;
}

static void on_command(void *arg, uint64_t id, enum dfs_site site, enum dfs_client_command code, const void *argument,
                       const struct dfs_sync_data *data)
{
    struct trees_host *host = arg;
    const enum dfs_status error = read_error(host, code, argument, data);

    DFS_ASSERT(id != 0 && site >= DFS_SITE_FIRST);
    host->is_closing |= code == DFS_CLIENT_SET_SNAPSHOT && ((const struct dfs_m_set_snapshot *)argument)->deletes != 0;
    host->has_listed |= code == DFS_CLIENT_READ_FOLDER;
    if (code == DFS_CLIENT_CLONE && !trees_is_one_site(&host->attempt))
        forbid_clone_across_sites(&host->attempt, argument);
    if (code == DFS_CLIENT_HOLD_SNAPSHOT)
        note_hold(host, argument);
    else
        count_call(host, code == DFS_CLIENT_GET &&
                             ((const struct dfs_client_get *)argument)->first > host->attempt.policy.limits.part_bytes);
    if (error != DFS_OK)
        dfs_sync_answer(host->engine, id, &(struct dfs_client_result){.status = error, .words = "it is unreadable"});
    else
        trees_client_send(&host->client, id, code, argument, data);
}

/* Whether only a fault explains the status, and not the request. */
static bool is_trouble(const struct trees_attempt *attempt, enum dfs_status status)
{
    static const enum dfs_status definite[] = {
        DFS_OK,        DFS_NOT_FOUND,   DFS_EXISTS,  DFS_PRECONDITION_FAILED, DFS_DENIED,
        DFS_TOO_LARGE, DFS_BAD_REQUEST, DFS_REFUSED, DFS_NOT_A_FOLDER,        DFS_IS_A_FOLDER,
        DFS_NOT_EMPTY, DFS_READ_ONLY,   DFS_NO_XATTR};
    const struct sim_scenario *scenario = attempt->store->run->scenario;
    bool is_own_quota = status == DFS_QUOTA_EXCEEDED && attempt->is_cramped;

    for (size_t i = 0; i < sizeof definite / sizeof *definite; i++) {
        if (status == definite[i])
            return false;
    }
    for (size_t i = 0; i < scenario->faults_count; i++)
        is_own_quota &= scenario->faults[i].kind != SIM_FAULT_QUOTA;
    return !is_own_quota && !(status == DFS_ABORTED && attempt->is_interrupted);
}

/* Returns a copy of the details in which the unreadable files are lost. */
static struct dfs_w_details *show_losses(struct trees_host *host, const struct dfs_w_item *items,
                                         const struct dfs_w_details *details, uint32_t count)
{
    struct dfs_w_details *shown = dfs_alloc_zero_array(count + 1, sizeof *shown);

    for (uint32_t i = 0; i < count; i++) {
        struct trees_content *content = dfs_map_find(&host->store.contents, &items[i].file);

        if (content != NULL && details[i].is_lost != 0)
            content->is_listed_lost = true;
        shown[i] = details[i];
        shown[i].is_lost |= host->attempt.shows_losses && is_lost(host, &items[i].file);
        host->attempt.has_trouble |= details[i].is_lost != 0;
    }
    return shown;
}

static void pass_answer(struct trees_host *host, uint64_t id, struct dfs_client_result result)
{
    struct dfs_w_details *details = NULL;
    struct dfs_m_folder_page page;
    struct dfs_m_looked looked;

    if (result.number == DFS_MSG_FOLDER_PAGE) {
        page = *(const struct dfs_m_folder_page *)result.message;
        page.details = details = show_losses(host, page.items, page.details, page.details_count);
        result.message = &page;
    } else if (result.number == DFS_MSG_LOOKED) {
        looked = *(const struct dfs_m_looked *)result.message;
        looked.details = details = show_losses(host, &looked.item, looked.details, looked.details_count);
        result.message = &looked;
    }
    dfs_sync_answer(host->engine, id, &result);
    dfs_free(details);
}

static void on_answer(void *arg, const struct trees_call *call, const struct dfs_client_result *result)
{
    struct trees_host *host = arg;
    struct trees_attempt *attempt = &host->attempt;
    struct trees_content *read = dfs_map_find(&host->store.contents, &call->file);

    if (call->id == 0)
        return;
    note_latency(host, call);
    attempt->has_trouble |= is_trouble(attempt, result->status);
    if (result->status == DFS_OK && read != NULL) {
        /* The client repeats ranges after a fault, which is not the engine's doing. */
        const uint64_t bytes = call->data.stage != 0 && attempt->policy.staging == NULL
                                   ? trees_content_beyond(read, NULL)
                                   : call->data.count;

        read->read_bytes += bytes;
        attempt->sent_bytes += bytes;
    }
    attempt->sent_bytes += trees_is_one_site(attempt) ? result->copied_bytes : 0;
    pass_answer(host, call->id, *result);
    step_soon(host);
}

static void run_local(struct trees_host *host, struct trees_pending call)
{
    static const char *const verbs[] = {[DFS_TREE_MAKE] = "make", "link", "set", "remove"};
    const struct dfs_tree_done done = trees_disk_run(&host->disk, call.op);

    if (call.op->verb >= DFS_TREE_MAKE) {
        trees_client_note(&host->client, done.status, "%s %s/%s", verbs[call.op->verb], call.op->root, call.op->path);
        host->attempt.view = *dfs_sync_view(host->engine);
        look(host);
    }
    dfs_sync_answer_local(host->engine, call.id, &done);
    dfs_free(done.spans.at);
}

static void on_local_time(void *arg, struct sim_world *world)
{
    struct trees_host *host = arg;

    (void)world;
    if (host->pending_count == 0)
        return;
    struct trees_pending *drawn = &host->pending[trees_draw(&host->store, host->pending_count)];
    const struct trees_pending call = *drawn;

    *drawn = host->pending[--host->pending_count];
    run_local(host, call);
    step_soon(host);
}

static void on_local(void *arg, uint64_t id, const struct dfs_tree_op *op)
{
    struct trees_host *host = arg;

    count_call(host, false);
    if (trees_one_in(&host->store, 4)) {
        run_local(host, (struct trees_pending){id, op});
        return;
    }
    host->pending = dfs_realloc_array(host->pending, host->pending_count + 1, sizeof *host->pending);
    host->pending[host->pending_count++] = (struct trees_pending){id, op};
    sim_world_call(host->store.run->world, now_of(host) + trees_draw(&host->store, LOCAL_LATENCY_NS), on_local_time,
                   host);
}

static void on_report(void *arg, const struct dfs_sync_report *report)
{
    static const char *const names[] = {"added", "modified", "removed", "moved", "omitted", "refused", "warning"};
    struct trees_host *host = arg;
    struct trees_attempt *attempt = &host->attempt;
    const char *words = trees_text(&host->store, "%s", report->words != NULL ? report->words : "");

    trees_client_note(&host->client, report->status, "%s \"%s\" %s", names[report->news], report->path, words);
    attempt->reports = dfs_grow_array(attempt->reports, attempt->reports_count, sizeof *attempt->reports);
    attempt->reports[attempt->reports_count++] =
        (struct trees_report){report->news, report->status, trees_text(&host->store, "%s", report->path), words};
}

/* Commands run as with --force. */
static void on_ask(void *arg, const struct dfs_sync_risk risks[DFS_RISK_KINDS])
{
    struct trees_host *host = arg;

    trees_judge_risks(&host->attempt, risks);
    dfs_sync_consent(host->engine, true);
}

static void on_mark(void *arg, enum dfs_mark_name mark)
{
    const struct trees_host *host = arg;

    sim_nemesis_mark(host->store.run->nemesis, NULL, mark);
}

/* Attempts --------------------------------------------------------------------------------------------------------- */

static void close_attempt(struct trees_attempt *attempt)
{
    trees_image_clear(&attempt->source);
    trees_image_clear(&attempt->later);
    trees_image_clear(&attempt->before);
    trees_image_clear(&attempt->now);
    dfs_free(attempt->reports);
}

static void read_side(struct trees_host *host, enum dfs_sync_side side, struct trees_image *image)
{
    if (host->attempt.snapshots[side] != NULL)
        trees_image_assign(image, &host->attempt.snapshots[side]->image);
    else
        trees_host_read(host, &host->attempt.policy.trees[side], image);
}

static bool has_earlier_undo(struct trees_host *host)
{
    const struct dfs_sync_policy *policy = &host->attempt.policy;
    const struct trees_snapshot *base = host->attempt.snapshots[DFS_TARGET_BASE];

    if (policy->undo == NULL || base == NULL)
        return false;
    for (const struct trees_snapshot *at = host->snapshots; at != base; at = at->older) {
        const bool is_undo = at->tree.path == base->tree.path && strstr(at->name, policy->undo) == at->name;

        if (is_undo && trees_host_has(host, at))
            return true;
    }
    return false;
}

static void name_trees(struct trees_host *host)
{
    struct trees_attempt *attempt = &host->attempt;
    struct dfs_sync_policy *policy = &attempt->policy;

    for (size_t side = 0; side < DFS_SIDES; side++) {
        if (attempt->snapshots[side] == NULL)
            continue;
        policy->trees[side] = attempt->snapshots[side]->tree;
        attempt->has_trouble |= !trees_host_has(host, attempt->snapshots[side]);
        attempt->has_lost_base |= side == DFS_TARGET_BASE && !trees_host_has(host, attempt->snapshots[side]);
    }
    for (size_t i = 0; i < TREES_COPIES_MAX && attempt->copies[i] != NULL; i++) {
        host->copies[policy->copies_count++] = attempt->copies[i]->tree;
        attempt->has_trouble |= !trees_host_has(host, attempt->copies[i]);
    }
    policy->copies = host->copies;
}

/* A file that was copied back may get its own copy as its origin, which replaces the earlier one. */
static void reset_contents(const struct trees_attempt *attempt)
{
    TREES_EACH (entry, &attempt->before) {
        if (entry->is.content != NULL)
            entry->is.content->is_listed_lost = false;
    }
    TREES_EACH (entry, &attempt->source) {
        const struct trees_inode *old = trees_image_find(&attempt->before, entry->path);
        struct trees_content *content = entry->is.content;

        if (content == NULL)
            continue;
        content->read_bytes = 0;
        if (old != NULL && old->content != NULL && content->original != NULL &&
            content->original->key == old->content->key && attempt->policy.undo == NULL)
            old->content->original = old->content;
    }
}

void trees_host_start(struct trees_host *host, const struct trees_attempt *wanted)
{
    struct trees_attempt *attempt = &host->attempt;
    struct dfs_sync_policy *policy = &attempt->policy;

    close_attempt(attempt);
    *attempt = *wanted;
    attempt->store = &host->store;
    attempt->client = &host->client;
    policy->holder.bytes[0] = 1;
    name_trees(host);
    attempt->has_earlier_undo = has_earlier_undo(host);
    read_side(host, DFS_SOURCE, &attempt->source);
    read_side(host, DFS_TARGET, &attempt->before);
    trees_image_assign(&attempt->later, &attempt->source);
    trees_image_assign(&attempt->now, &attempt->before);
    attempt->has_trouble |= attempt->source.count == 0;
    attempt->needed_bytes = trees_needed_bytes(attempt);
    reset_contents(attempt);
    (void)sim_history_changes(host->store.run->history, &host->first_change);
    host->disk.is_mirror = policy->staging != NULL;
    host->is_open = true;
    host->held_until = 0;
    host->has_listed = host->was_slow = host->is_closing = host->is_rolled_back = false;
    host->steps_at = DFS_NEVER;
    trees_client_note(&host->client, DFS_OK, "%s%s begins, from %s to %s/%s", attempt->name,
                      policy->mode == DFS_SYNC_DRY_RUN ? " (dry run)" : "",
                      attempt->snapshots[DFS_SOURCE] != NULL ? attempt->snapshots[DFS_SOURCE]->name
                                                             : policy->trees[DFS_SOURCE].path,
                      policy->trees[DFS_TARGET].path, policy->only != NULL ? policy->only : "");
    host->engine =
        dfs_sync_new(policy, &(struct dfs_sync_host){host, on_command, on_local, on_report, on_ask, on_mark});
    step_soon(host);
}

void trees_host_init(struct trees_host *host, struct sim_run *run, const char *name)
{
    static const struct sim_hooks hooks = {.changed = on_changed, .rolled_back = on_rolled_back};

    trees_store_init(&host->store, run, name);
    trees_disk_init(&host->disk, &host->store);
    host->client = (struct trees_client){.disk = &host->disk, .answered = on_answer, .arg = host};
    sim_run_listen(run, name, &hooks, host);
}

void trees_host_close(struct trees_host *host)
{
    if (host->engine != NULL)
        dfs_sync_free(host->engine);
    for (struct trees_snapshot *snapshot = host->snapshots; snapshot != NULL; snapshot = snapshot->older)
        trees_image_clear(&snapshot->image);
    close_attempt(&host->attempt);
    dfs_free(host->pending);
    trees_client_close(&host->client);
    trees_disk_close(&host->disk);
    trees_store_close(&host->store);
}
