/*
 * Lists what was acknowledged.
 *
 * The ledger knows the paths at which a PUT has certainly left a file. The model of replicas knows every commit,
 * by any client. After a change with an unknown outcome neither knows a file's name, so that is taken from the
 * leader. What the model requires and the leader lacks is listed as forgotten.
 */
#include "sim/run/audit_internal.h"

#include "core/base/mem.h"
#include "core/meta/state/namespace.h"
#include "core/meta/state/walk.h"
#include "sim/nemesis/nemesis.h"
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

static const struct meta_version *regular_at(const struct meta_namespace *ns, const char *name)
{
    const struct meta_path *path = meta_namespace_path(ns, name, strlen(name));
    const struct meta_version *version = path == NULL ? NULL : meta_path_current(ns, path);

    return meta_version_is_public(version) && meta_version_is_regular(version) ? version : NULL;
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
    return !listing->is_last && (sim_path_must_exist(path) || sim_path_is_revoked(path)) &&
           !(sim_holds_has(listing->run, path) && is_outside_sample(listing, path));
}

static void add_from_ledger(struct listing *listing)
{
    const struct sim_ledger *ledger = &listing->run->ledger;

    for (size_t i = 0; i < ledger->paths_count; i++) {
        struct sim_path *path = ledger->paths[i];

        if (is_required_by_ledger(listing, path))
            (void)add(listing, path, &(struct dfs_id){{0}});
        if (path->is_rolled_back && !listing->is_last)
            add(listing, path, &(struct dfs_id){{0}})->is_forgotten = true;
    }
}

/* Where the ledger cannot tell, each committed file counts. */
static bool is_acknowledged(const struct listing *listing, const struct sim_path *path, const struct dfs_id *file)
{
    const struct sim_ledger *ledger = &listing->run->ledger;

    return ledger->has_folders || path->floor_present || sim_ledger_has_stored(ledger, file) ||
           (listing->is_last && !path->is_changed);
}

static void add_from_leader(struct listing *listing)
{
    struct sim_run *run = listing->run;
    char name[DFS_PATH_BYTES_MAX + 1];
    struct meta_walk walk;

    for (meta_walk_seek(&walk, listing->ns, "", 0, false); walk.path != NULL; meta_walk_next(&walk)) {
        memcpy(name, walk.text, walk.text_bytes);
        name[walk.text_bytes] = '\0';
        const struct meta_version *version = regular_at(listing->ns, name);
        struct sim_path *path = version == NULL ? NULL : sim_ledger_path(&run->ledger, name);

        if (path == NULL || path->finding == SIM_FINDING_LOST || is_required_by_ledger(listing, path) ||
            !is_acknowledged(listing, path, &version->file.id))
            continue;
        add(listing, path, &version->file.id)->is_unsampled =
            version->serial > 0 && version->serial <= run->files_held && is_outside_sample(listing, path);
    }
}

/* A crash can hide a removal from the model. So unless changes may have been lost, only a certain version with blocks
 * is required, as it is by the checker acked_data. */
static bool must_be_known(const struct sim_run *run, const struct sim_version *version)
{
    return sim_nemesis_may_have_lost_changes(run->nemesis) ||
           !SIM_EXEMPT(run, AUDIT_UNCERTAIN, version->uncertain || version->blocks_count == 0);
}

/* Whether a file that was written later has taken its path. */
static bool is_overwritten(const struct listing *listing, const struct sim_version *lost)
{
    const struct meta_version *current = regular_at(listing->ns, lost->path);
    const struct sim_version *other =
        current == NULL ? NULL : sim_copies_version_of(listing->run->copies, &current->file.id);

    return current != NULL && (other == NULL || !other->committed || other->committed_at > lost->committed_at);
}

/* The ledger knows better which of its own files may have been removed. */
static bool is_left_to_ledger(const struct listing *listing, const struct sim_path *path)
{
    if (listing->run->ledger.has_folders)
        return false;
    if (listing->is_last)
        return path->is_changed && !sim_path_must_exist(path);
    return !sim_path_must_exist(path) || is_required_by_ledger(listing, path);
}

static void add_missing(struct listing *listing, const struct sim_version *version)
{
    struct sim_path *path = sim_ledger_path(&listing->run->ledger, version->path);

    if (is_left_to_ledger(listing, path) || (listing->ns == NULL && is_required_by_ledger(listing, path)))
        return;
    if (listing->ns == NULL)
        (void)add(listing, path, &version->file);
    else if (meta_namespace_file(listing->ns, &version->file) == NULL && must_be_known(listing->run, version) &&
             !SIM_EXEMPT(listing->run, AUDIT_REWRITTEN, is_overwritten(listing, version)))
        add(listing, path, &version->file)->is_forgotten = true;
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

/* A version that a rollback had taken never reached the trash when its name was written again. */
static void add_missing_trash(struct listing *listing, const struct sim_version *version)
{
    struct sim_run *run = listing->run;

    if (version->is_hidden || version->blocks_count == 0 || version->number == 0 ||
        !sim_copies_are_kept(run, version) ||
        (listing->ns != NULL && meta_namespace_file(listing->ns, &version->file) != NULL))
        return;
    /* The model of settings does not see the commands of a script. */
    if (listing->is_last && SIM_EXEMPT(run, AUDIT_TRASH_ENDED, strstr(run->scenario->script, "trash_keep") != NULL))
        return;
    if (SIM_EXEMPT(run, AUDIT_REWRITTEN, run->rolled_back_at != 0 && version->removed_at > run->rolled_back_at))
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

    if (has_current)
        add_from_ledger(&listing);
    if (has_current && listing.ns != NULL)
        add_from_leader(&listing);
    if (has_trash && listing.ns != NULL)
        add_trash_from_leader(&listing);
    for (const struct sim_version *version = NULL; (version = sim_copies_version_next(run->copies, version)) != NULL;) {
        if (version->committed && version->path[0] != '\0' && (version->removed ? has_trash : has_current))
            (version->removed ? add_missing_trash : add_missing)(&listing, version);
    }
    return listing.list;
}
