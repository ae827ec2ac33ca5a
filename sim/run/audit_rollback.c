#include "sim/run/audit_rollback.h"

#include "core/base/mem.h"
#include "core/meta/state/namespace.h"
#include "sim/nemesis/nemesis.h"
#include "sim/run/audit_internal.h"
#include "sim/world/listen.h"

#include <string.h>

struct mark {
    struct sim_path *path;
    struct dfs_id found; /* the older file at the path; zeros: none */
};

struct state {
    struct mark *marks;
    size_t count;
    size_t room;
    const struct sim_disk *backup; /* on which the metadata server runs; NULL: none */
    dfs_time_ns restored_at;       /* all times are the world's */
    dfs_time_ns lacks_from;        /* the new disk lacks the changes since then; DFS_NEVER: none */
    bool has_new_disk;             /* its namespace has not been compared yet */
    bool has_changed;
};

static const struct meta_version *version_at(const struct meta_namespace *ns, const char *name)
{
    const struct meta_path *path = meta_namespace_path(ns, name, strlen(name));
    const struct meta_version *version = path == NULL ? NULL : meta_path_current(ns, path);

    return meta_version_is_public(version) ? version : NULL;
}

static struct dfs_id file_at(const struct meta_namespace *ns, const char *name)
{
    const struct meta_version *version = version_at(ns, name);

    return version == NULL ? (struct dfs_id){{0}} : version->file.id;
}

/* Marking ---------------------------------------------------------------------------------------------------------- */

static void mark(struct state *state, const struct meta_namespace *ns, struct sim_path *path)
{
    if (state->count == state->room) {
        state->room = 2 * state->room + 16;
        state->marks = dfs_realloc_array(state->marks, state->room, sizeof *state->marks);
    }
    state->marks[state->count++] = (struct mark){.path = path, .found = file_at(ns, path->name)};
}

static void mark_by_ledger(struct sim_run *run, struct state *state, const struct meta_namespace *ns)
{
    for (size_t i = 0; i < run->ledger.paths_count; i++) {
        struct sim_path *path = run->ledger.paths[i];
        const struct meta_version *version = version_at(ns, path->name);

        if (sim_path_must_exist(path) && (version == NULL || version->version < path->floor_version))
            mark(state, ns, path);
    }
}

static bool has_changed_since(const struct sim_run *run, const struct sim_version *version, dfs_time_ns since)
{
    return sim_run_world_time(run, version->committed_at) >= since ||
           (version->stays != NULL && version->stays->until >= since);
}

/* A crash may have hidden an earlier change from the model, so only changes that the disk lacks count. The model does
 * not know when a hard link was created. */
static void mark_name(struct sim_run *run, struct state *state, const struct meta_namespace *ns,
                      const struct sim_version *version, const char *name)
{
    const struct dfs_id found = file_at(ns, name);

    if (has_changed_since(run, version, state->lacks_from) ? !dfs_id_equal(&found, &version->file)
                                                           : version->links_count > 0 && dfs_id_is_zero(&found))
        mark(state, ns, sim_ledger_path(&run->ledger, name));
}

/* With directories or programs, the ledger does not follow paths. */
static void mark_by_model(struct sim_run *run, struct state *state, const struct meta_namespace *ns)
{
    for (const struct sim_version *version = NULL; (version = sim_copies_version_next(run->copies, version)) != NULL;) {
        if (!version->committed || version->removed || version->path[0] == '\0')
            continue;
        mark_name(run, state, ns, version, version->path);
        for (uint32_t i = 0; i < version->links_count; i++)
            mark_name(run, state, ns, version, version->links[i]);
    }
}

/* Later changes ---------------------------------------------------------------------------------------------------- */

static bool is_only_appended(const struct sim_ledger *ledger, const struct sim_path *path)
{
    bool appends = false;

    for (const struct dfs_list *at = ledger->running.next; at != &ledger->running; at = at->next) {
        const struct sim_operation *operation = dfs_container_of_const(at, struct sim_operation, of_running);

        if ((operation->path != path && operation->to_path != path) || !sim_operation_changes(operation))
            continue;
        if (operation->kind != SIM_OP_APPEND)
            return false;
        appends = true;
    }
    return appends;
}

static bool has_name(const struct meta_namespace *ns, const struct dfs_id *file)
{
    const struct meta_version *version = meta_namespace_file(ns, file);

    return version != NULL && version->path != 0 && version->trash == 0;
}

static bool stays(const struct sim_run *run, const struct state *state, const struct meta_namespace *ns,
                  struct mark *mark)
{
    const struct dfs_id now = file_at(ns, mark->path->name);

    if (dfs_id_equal(&now, &mark->found))
        return true;
    if (state->has_new_disk)
        return false;
    if (dfs_id_is_zero(&now))
        return has_name(ns, &mark->found); /* the older content was only renamed */
    mark->found = now;
    return is_only_appended(&run->ledger, mark->path);
}

static void review(struct sim_run *run, struct state *state, const struct meta_namespace *ns)
{
    size_t kept = 0;

    for (size_t i = 0; i < state->count; i++) {
        if (stays(run, state, ns, &state->marks[i]))
            state->marks[kept++] = state->marks[i];
    }
    state->count = kept;
    if (state->lacks_from != DFS_NEVER)
        (run->ledger.has_folders ? mark_by_model : mark_by_ledger)(run, state, ns);
    state->lacks_from = DFS_NEVER;
    state->has_new_disk = false;
    state->has_changed = false;
}

/* Hooks ------------------------------------------------------------------------------------------------------------ */

static bool is_backup(const struct sim_fault *fault)
{
    return fault->kind == SIM_FAULT_START_ON && fault->disk == SIM_START_OLDER;
}

static void on_fault(struct sim_run *run, void *arg, size_t index, const struct sim_fault *fault, struct sim_host *host,
                     bool begins)
{
    struct state *state = arg;

    if (!is_backup(fault))
        return;
    if (begins && host == run->cluster->meta.host) {
        state->backup = run->cluster->meta.disk;
        state->restored_at = sim_world_now(run->world);
        state->lacks_from = dfs_time_min(state->lacks_from, sim_nemesis_taken_at(run->nemesis, index));
        state->has_new_disk = true;
        run->rolled_back_at = sim_world_now(run->world);
    } else if (!begins && state->backup != NULL && state->backup != run->cluster->meta.disk) {
        /* Its own disk is back, and lacks only what was changed on a restored backup. */
        state->backup = NULL;
        state->count = 0;
        state->lacks_from = fault->restored ? state->restored_at : DFS_NEVER;
        state->has_new_disk = true;
        run->rolled_back_at = sim_world_now(run->world);
    }
}

static void on_trace(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    (void)run, (void)host, (void)trace;
    ((struct state *)arg)->has_changed = true;
}

static void after_step(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_event *event,
                       dfs_time_ns deadline)
{
    struct state *state = arg;
    const struct meta_namespace *ns = sim_audit_namespace(run);

    (void)host, (void)event, (void)deadline;
    if (ns != NULL && (state->has_new_disk || state->has_changed))
        review(run, state, ns);
}

static void end(struct sim_run *run, void *arg, bool settled)
{
    struct state *state = arg;
    const struct meta_namespace *ns = sim_audit_namespace(run);

    (void)settled;
    if (ns == NULL)
        return;
    review(run, state, ns);
    for (size_t i = 0; i < state->count; i++)
        state->marks[i].path->is_rolled_back = true;
}

static void init(struct sim_run *run, void *arg)
{
    (void)run;
    ((struct state *)arg)->lacks_from = DFS_NEVER;
}

static void close_state(struct sim_run *run, void *arg)
{
    (void)run;
    dfs_free(((struct state *)arg)->marks);
}

static const struct sim_hooks hooks = {
    .init = init,
    .close = close_state,
    .traces = 1u << DFS_TRACE_COMMITTED | 1u << DFS_TRACE_REMOVED | 1u << DFS_TRACE_MOVED | 1u << DFS_TRACE_LINKED |
              1u << DFS_TRACE_UNLINKED | 1u << DFS_TRACE_EXCHANGED,
    .trace = on_trace,
    .steps = 1u << DFS_ROLE_META,
    .after_step = after_step,
    .fault = on_fault,
    .end = end,
};

void sim_audit_rollback_listen(struct sim_run *run)
{
    bool has_backup = false;

    for (size_t i = 0; i < run->scenario->faults_count; i++)
        has_backup |= is_backup(&run->scenario->faults[i]);
    if (has_backup && run->cluster->log == NULL) /* a shared journal is not rolled back */
        (void)sim_listeners_add_owned(run, "rollback", &hooks, sizeof(struct state));
}
