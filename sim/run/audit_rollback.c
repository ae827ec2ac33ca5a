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
    uint64_t entry;      /* its inode, which an edit keeps; 0: none */
    bool is_dormant;     /* `found` was replaced or removed, but may be restored */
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
    struct dfs_id *edits; /* the files of commits that keep a part of the previous content */
    size_t edits_count;
    dfs_time_ns other_change_at; /* the last request for a change that stores no content; 0: none */
    bool lacks_other_changes;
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

static void follow(struct mark *mark, const struct meta_version *version)
{
    if (version == NULL)
        return;
    mark->found = version->file.id;
    mark->entry = version->entry;
}

static void mark(struct state *state, const struct meta_namespace *ns, struct sim_path *path)
{
    if (state->count == state->room) {
        state->room = 2 * state->room + 16;
        state->marks = dfs_realloc_array(state->marks, state->room, sizeof *state->marks);
    }
    state->marks[state->count] = (struct mark){.path = path};
    follow(&state->marks[state->count++], version_at(ns, path->name));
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

/* A new file is committed as an edit too, but has another inode. `version` may be NULL. */
static bool is_edit_of(const struct state *state, const struct meta_version *version, const struct mark *mark)
{
    if (version == NULL || version->entry != mark->entry)
        return false;
    for (size_t i = state->edits_count; i-- > 0;) {
        if (dfs_id_equal(&state->edits[i], &version->file.id))
            return true;
    }
    return false;
}

/* Follows the older content. Returns false if it cannot come back. */
static bool stays(const struct sim_run *run, const struct state *state, const struct meta_namespace *ns,
                  struct mark *mark)
{
    const struct meta_version *current = version_at(ns, mark->path->name);
    const struct dfs_id now = file_at(ns, mark->path->name);

    if (dfs_id_equal(&now, &mark->found)) {
        mark->is_dormant = false;
        return true;
    }
    if (state->has_new_disk)
        return false;
    const struct meta_version *renamed =
        dfs_id_is_zero(&now) && mark->entry != 0 ? meta_namespace_entry(ns, mark->entry) : NULL;

    if (!mark->is_dormant && is_edit_of(state, renamed, mark))
        follow(mark, renamed);
    if (dfs_id_is_zero(&now))
        mark->is_dormant |= !has_name(ns, &mark->found); /* otherwise it was only renamed */
    else if (!mark->is_dormant && (is_edit_of(state, current, mark) || is_only_appended(&run->ledger, mark->path)))
        follow(mark, current);
    else
        mark->is_dormant = true;
    return !mark->is_dormant || meta_namespace_file(ns, &mark->found) != NULL;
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
        state->lacks_other_changes |= state->other_change_at > state->lacks_from;
        state->has_new_disk = true;
        run->rolled_back_at = sim_world_now(run->world);
    } else if (!begins && state->backup != NULL && state->backup != run->cluster->meta.disk) {
        /* Its own disk is back, and lacks only what was changed on a restored backup. */
        state->backup = NULL;
        state->count = 0;
        state->lacks_from = fault->restored ? state->restored_at : DFS_NEVER;
        state->lacks_other_changes = state->other_change_at > state->lacks_from;
        state->has_new_disk = true;
        run->rolled_back_at = sim_world_now(run->world);
    }
}

/* libdfs commits its edits as replacements. */
static void on_commit(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    struct state *state = arg;
    const struct dfs_m_put_commit *commit = state->count > 0 ? sim_seen_body(run, seen) : NULL;
    bool is_of_mount = false;

    (void)when;
    if (commit == NULL || commit->edit.kind == DFS_EDIT_NONE)
        return;
    for (uint32_t i = 0; i < run->cluster->options.mounts; i++)
        is_of_mount |= run->cluster->clients[i].host == seen->message->from;
    if (commit->edit.kind == DFS_EDIT_REPLACE && (is_of_mount || commit->edit.merges != 0))
        return;
    state->edits = dfs_realloc_array(state->edits, state->edits_count + 1, sizeof *state->edits);
    state->edits[state->edits_count++] = commit->file;
}

static void on_other_change(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    (void)seen, (void)when;
    ((struct state *)arg)->other_change_at = sim_world_now(run->world);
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
    if (state->lacks_other_changes)
        sim_run_unchecked(run, "rollback",
                          "the backup may lack changes of directories, attributes or names; only files were compared");
    if (ns == NULL)
        return;
    review(run, state, ns);
    for (size_t i = 0; i < state->count; i++)
        state->marks[i].path->is_rolled_back |= !state->marks[i].is_dormant;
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
    dfs_free(((struct state *)arg)->edits);
}

static const struct sim_message_hook messages[] = {
    {DFS_MSG_PUT_COMMIT, SIM_DELIVERED | SIM_BLIND, on_commit},
    {DFS_MSG_MAKE, SIM_DELIVERED | SIM_BLIND, on_other_change},
    {DFS_MSG_MAKE_SPECIAL, SIM_DELIVERED | SIM_BLIND, on_other_change},
    {DFS_MSG_SET_ATTRIBUTES, SIM_DELIVERED | SIM_BLIND, on_other_change},
    {DFS_MSG_SET_XATTR, SIM_DELIVERED | SIM_BLIND, on_other_change},
    {DFS_MSG_RENAME, SIM_DELIVERED | SIM_BLIND, on_other_change},
    {DFS_MSG_REMOVE, SIM_DELIVERED | SIM_BLIND, on_other_change},
    {DFS_MSG_UNLINK, SIM_DELIVERED | SIM_BLIND, on_other_change},
};

static const struct sim_hooks hooks = {
    .init = init,
    .close = close_state,
    .traces = 1u << DFS_TRACE_COMMITTED | 1u << DFS_TRACE_REMOVED | 1u << DFS_TRACE_MOVED | 1u << DFS_TRACE_LINKED |
              1u << DFS_TRACE_UNLINKED | 1u << DFS_TRACE_EXCHANGED,
    .trace = on_trace,
    .messages = messages,
    .messages_count = sizeof messages / sizeof messages[0],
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
