/*
 * Lists what was acknowledged.
 *
 * The ledger knows where the clients were told that a file is. The history knows every commit, by any client, and
 * audit_rollback.h knows the names that a rollback has taken.
 */
#include "sim/run/audit_internal.h"

#include "core/base/mem.h"
#include "core/meta/state/namespace.h"
#include "sim/run/expect.h"
#include "sim/run/holds.h"
#include "sim/world/exemptions.h"

#include <string.h>

struct listing {
    struct sim_run *run;
    const struct meta_namespace *ns; /* NULL: there is no leader */
    bool is_last;
    bool takes_sample;
    struct sim_audit_list list;
};

static struct sim_audit_file *add(struct listing *listing, struct sim_path *path, const struct dfs_id *listed)
{
    struct sim_audit_list *list = &listing->list;

    if (list->count == list->room) {
        list->room = 2 * list->room + 16;
        list->at = dfs_realloc_array(list->at, list->room, sizeof *list->at);
    }
    list->at[list->count] = (struct sim_audit_file){.path = path, .listed = *listed, .status = DFS_TIMEOUT};
    return &list->at[list->count++];
}

/* Current versions ------------------------------------------------------------------------------------------------- */

static bool is_outside_sample(const struct listing *listing, const struct sim_path *path)
{
    const struct sim_run *run = listing->run;

    return listing->takes_sample &&
           sim_world_draw(run->world, "held-read", path->number) % run->files_held >= SIM_HELD_READ;
}

/* The final steps bypass the ledger. */
static bool is_required_by_ledger(const struct listing *listing, const struct sim_path *path)
{
    return !listing->is_last && sim_path_must_exist(path) &&
           !(sim_holds_has(listing->run, path) && is_outside_sample(listing, path));
}

static void add_from_ledger(struct listing *listing)
{
    const struct sim_ledger *ledger = &listing->run->ledger;

    for (size_t i = 0; i < ledger->paths_count; i++) {
        struct sim_path *path = ledger->paths[i];

        if (is_required_by_ledger(listing, path))
            (void)add(listing, path, &(struct dfs_id){{0}});
        if (path->is_rolled_back)
            add(listing, path, &(struct dfs_id){{0}})->is_forgotten = true;
    }
}

/* Where the ledger cannot tell, each file counts that a client may have seen. */
static bool is_acknowledged(const struct listing *listing, const struct sim_path *path, const struct dfs_id *file)
{
    const struct sim_ledger *ledger = &listing->run->ledger;
    const struct sim_version *version = sim_copies_version_of(listing->run->copies, file);

    if (listing->ns == NULL && version->stays == NULL && !sim_change_counts(version->changed_by))
        return false;
    return ledger->has_folders || path->floor_present || sim_ledger_has_stored(ledger, file) ||
           (listing->is_last && !path->is_changed);
}

static void add_from_history(struct listing *listing)
{
    struct sim_run *run = listing->run;
    const struct sim_tree_node *root = sim_history_tree(run->history)->root;
    char name[SIM_TREE_PATH_BYTES];

    for (const struct sim_tree_node *node = root; node != NULL; node = sim_tree_next(root, node)) {
        struct sim_path *path =
            sim_tree_is_regular(node) ? sim_ledger_path(&run->ledger, sim_tree_path(node, name).at) : NULL;
        const struct sim_tree_choice *file = &node->inode->is;

        if (path == NULL || path->finding == SIM_FINDING_LOST || is_required_by_ledger(listing, path) ||
            !is_acknowledged(listing, path, &file->file))
            continue;
        add(listing, path, &file->file)->is_unsampled =
            file->version <= run->files_held && is_outside_sample(listing, path);
    }
}

/* The trash -------------------------------------------------------------------------------------------------------- */

static void add_trash_from_leader(struct listing *listing)
{
    char name[DFS_PATH_BYTES_MAX + 1];
    const struct meta_version *stored;

    for (meta_version_no next = 1; (stored = meta_namespace_each(listing->ns, &next)) != NULL;) {
        if (stored->path == 0 || stored->trash == 0 || !meta_version_is_public(stored) ||
            !meta_version_is_regular(stored))
            continue;
        const struct sim_version *version = sim_copies_version_of(listing->run->copies, &stored->file.id);

        if (version == NULL || !version->committed)
            continue;
        name[meta_path_write(listing->ns, meta_version_path(listing->ns, stored), name)] = '\0';
        add(listing, sim_ledger_path(&listing->run->ledger, name), &stored->file.id)->trashed = stored->version;
    }
}

static void add_missing_trash(struct listing *listing, const struct sim_version *version)
{
    struct sim_run *run = listing->run;

    /* With a leader, sim_audit_snapshots judges what only a snapshot keeps. */
    const bool is_in_snapshot = listing->ns == NULL && version->snapshots > 0;

    if (((version->is_hidden || version->is_purged) && !is_in_snapshot) || version->blocks_count == 0 ||
        !sim_copies_are_kept(run, version) ||
        (listing->ns != NULL && meta_namespace_file(listing->ns, &version->file) != NULL))
        return;
    /* The model of settings does not see the commands of a script. */
    if (listing->is_last && SIM_EXEMPT(run, AUDIT_TRASH_ENDED, strstr(run->scenario->script, "trash_keep") != NULL))
        return;
    struct sim_audit_file *file = add(listing, sim_ledger_path(&run->ledger, version->path), &version->file);

    file->trashed = version->number;
    file->is_forgotten = listing->ns != NULL;
}

struct sim_audit_list sim_audit_list(struct sim_run *run, enum sim_audit_pass pass)
{
    struct listing listing = {.run = run,
                              .ns = sim_audit_namespace(run),
                              .is_last = pass == SIM_AUDIT_LAST,
                              .takes_sample = run->files_held > 0 && !sim_expect_wants_all_verified(run->scenario)};
    const bool has_current = pass != SIM_AUDIT_TRASH;
    const bool has_trash = pass != SIM_AUDIT_CURRENT;

    if (has_current) {
        add_from_ledger(&listing);
        add_from_history(&listing);
    }
    if (has_trash && listing.ns != NULL)
        add_trash_from_leader(&listing);
    for (const struct sim_version *version = NULL; (version = sim_copies_version_next(run->copies, version)) != NULL;) {
        if (version->removed && has_trash && sim_history_is_valid(run->history))
            add_missing_trash(&listing, version);
    }
    return listing.list;
}
