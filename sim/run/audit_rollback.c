#include "sim/run/audit_rollback.h"

#include "core/base/mem.h"
#include "sim/replicas/copies.h"
#include "sim/world/listen.h"

#include <string.h>

struct mark {
    struct sim_path *path;
    struct dfs_id lost;              /* the acknowledged file; zeros: the last acknowledged change removed the name */
    struct dfs_id older;             /* what the path had instead, or the last edit of that; zeros: nothing */
    const struct sim_change *by;     /* the last change that concerned it since; NULL: none */
    const struct sim_change *undone; /* the change that made `lost` */
};

struct state {
    struct mark *marks;
    size_t count;
    struct dfs_id *edits; /* the files of commits that keep a part of the previous content */
    size_t edits_count;
    const struct sim_change *other; /* a durable change that stores no content, and is lost; NULL: none */
};

/* Rollbacks -------------------------------------------------------------------------------------------------------- */

static void mark_lost(struct state *state, struct sim_path *path, const struct sim_effect *effect,
                      const struct sim_change *undone)
{
    size_t i = 0;

    while (i < state->count && state->marks[i].path != path)
        i++;
    if (i == state->count)
        state->marks = dfs_grow_array(state->marks, state->count++, sizeof *state->marks);
    state->marks[i] =
        (struct mark){.path = path, .lost = effect->has_name ? effect->file : (struct dfs_id){{0}}, .undone = undone};
}

static void compare(const struct sim_run *run, struct mark *mark)
{
    const struct sim_tree_inode *inode = sim_history_file(run->history, mark->path->name);
    const struct dfs_id found = inode != NULL ? inode->is.file : (struct dfs_id){{0}};

    if (dfs_id_equal(&found, &mark->lost) || sim_history_has(run->history, mark->undone))
        mark->lost = (struct dfs_id){{0}};
    mark->older = found;
    mark->path->is_rolled_back = !dfs_id_is_zero(&mark->lost);
}

static void on_rolled_back(struct sim_run *run, void *arg, const struct sim_rollback *rollback)
{
    struct state *state = arg;

    if (sim_history_has(run->history, state->other))
        state->other = NULL; /* the server has its own disk again */
    for (size_t i = 0; i < rollback->lost_count; i++) {
        const struct sim_change *change = rollback->lost[i];

        if (!sim_change_counts(change) || change->request.verb >= SIM_TREE_OTHER)
            continue;
        if (change->request.verb < SIM_TREE_RESTORE)
            state->other = change;
        for (const struct sim_effect *effect = change->effects; effect != NULL; effect = effect->next)
            mark_lost(state, sim_ledger_path(&run->ledger, effect->path), effect, change);
    }
    for (size_t i = 0; i < state->count; i++) {
        if (!sim_history_has(run->history, state->marks[i].by))
            compare(run, &state->marks[i]);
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

static bool is_edit(const struct state *state, const struct dfs_id *file)
{
    for (size_t i = state->edits_count; i-- > 0;) {
        if (dfs_id_equal(&state->edits[i], file))
            return true;
    }
    return false;
}

static void follow(const struct sim_run *run, const struct state *state, struct mark *mark,
                   const struct sim_change *change)
{
    bool has_older = false;
    bool takes_path = false;

    for (const struct sim_effect *effect = change->effects; effect != NULL; effect = effect->next) {
        if (dfs_id_equal(&effect->file, &mark->older))
            has_older = true;
        else if (effect->has_name && strcmp(effect->path, mark->path->name) == 0)
            takes_path = true;
    }
    if (!has_older && !takes_path)
        return;
    mark->by = change;
    const bool extends_older =
        mark->path->is_rolled_back && ((has_older && is_edit(state, &change->request.operation)) ||
                                       (takes_path && is_only_appended(&run->ledger, mark->path)));

    if (SIM_MARK(run, APPEND_AFTER_ROLLBACK, extends_older))
        mark->older = change->request.operation;
    else if (takes_path)
        mark->path->is_rolled_back = false;
    else /* a restore brings the older content back */
        mark->path->is_rolled_back |= sim_version_is_live(sim_copies_version_of(run->copies, &mark->older));
}

static void on_changed(struct sim_run *run, void *arg, const struct sim_change *change)
{
    struct state *state = arg;

    for (size_t i = 0; i < state->count && change->request.verb != SIM_TREE_TRASH; i++) {
        if (!dfs_id_is_zero(&state->marks[i].lost))
            follow(run, state, &state->marks[i], change);
    }
}

/* A durable file would still be in the trash after its removal, but an asynchronous one is no longer missed. */
static void on_answered(struct sim_run *run, void *arg, const struct sim_operation *operation,
                        const struct dfs_client_result *result)
{
    struct state *state = arg;

    (void)run, (void)result;
    for (size_t i = 0; i < state->count && (operation->kind == SIM_OP_REMOVE || operation->kind == SIM_OP_MOVE); i++) {
        if (state->marks[i].path == operation->path && !state->marks[i].undone->is_durable) {
            state->marks[i].lost = (struct dfs_id){{0}};
            operation->path->is_rolled_back = false;
        }
    }
}

static void end(struct sim_run *run, void *arg, bool settled)
{
    (void)settled;
    if (((struct state *)arg)->other != NULL)
        SIM_UNCHECKED(run, "rollback",
                      "the backup may lack changes of directories, attributes or names; only files were compared");
}

static void close_state(struct sim_run *run, void *arg)
{
    (void)run;
    dfs_free(((struct state *)arg)->marks);
    dfs_free(((struct state *)arg)->edits);
}

void sim_audit_rollback_listen(struct sim_run *run)
{
    static const struct sim_message_hook commit = {DFS_MSG_PUT_COMMIT, SIM_DELIVERED | SIM_BLIND, on_commit};
    static const struct sim_hooks hooks = {.close = close_state,
                                           .messages = &commit,
                                           .messages_count = 1,
                                           .changed = on_changed,
                                           .answered = on_answered,
                                           .rolled_back = on_rolled_back,
                                           .end = end};

    (void)sim_listeners_add_owned(run, "rollback", &hooks, sizeof(struct state));
}
