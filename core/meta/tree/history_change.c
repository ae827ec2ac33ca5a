#include "core/meta/tree/history_change.h"

#include "core/base/minmax.h"
#include "core/env/marks.h"
#include "core/meta/persist/append.h"
#include "core/meta/tree/links.h"
#include "core/meta/tree/note.h"
#include "core/meta/tree/object.h"
#include "core/meta/tree/read.h"
#include "core/meta/tree/trace.h"
#include "core/meta/tree/directory.h"
#include "core/meta/journal/journal.h"

/* Files keep their modes, but no longer lie below the directories that protected them. */
#define HISTORY_MODE 0700

/* Plans ------------------------------------------------------------------------------------------------------------ */

static bool is_at_key(const struct dfs_meta *meta, const struct meta_key *key,
                      const struct meta_object_version *version)
{
    return version->code != 0 && version->found.name == meta_namespace_path(meta->ns, key->path.at, key->path.count);
}

static void set_where_it_is(const struct dfs_meta *meta, struct meta_history_step *step,
                            struct meta_object_version version)
{
    step->version = version;
    if (version.code != 0)
        step->path = meta_path_text_in(meta, version.found.name, step->buffer);
}

static void set_in_history(struct meta_history_plan *plan, struct meta_history_step *step,
                           struct meta_object_version version)
{
    step->version = version;
    step->path = meta_history_path(&plan->key, version.code, step->buffer);
}

static void plan_addition(const struct dfs_meta *meta, struct meta_history_plan *plan, bool is_marker)
{
    const struct meta_key *key = &plan->key;
    const struct meta_object_version latest = meta_history_find(meta, key, 0);
    const bool is_suspended = key->bucket.versioning.state == DFS_VERSIONING_SUSPENDED;
    /* The counter of a mirror's site may be lower than the one that numbered the earlier versions. */
    const uint64_t order = dfs_max(meta->ns->sequence + 1, dfs_object_order(latest.code) + 1);
    const uint64_t flags = (is_suspended ? DFS_OBJECT_NULL : 0) | (is_marker ? DFS_OBJECT_MARKER : 0);
    char buffer[META_HISTORY_PATH_BYTES];

    /* Every version that is accepted must be able to move, and to be hidden. */
    if (meta_history_path(key, dfs_object_code(0, DFS_OBJECT_NULL | DFS_OBJECT_MARKER), buffer).count >
        DFS_PATH_BYTES_MAX) {
        plan->status = DFS_BAD_REQUEST;
        plan->words = "the key is too long for a versioned bucket, which needs 45 more bytes, and one for each space";
    } else if (order > DFS_OBJECT_ORDER_MAX || meta_paths_are_full(&meta->ns->paths)) {
        plan->status = DFS_NO_SPACE;
        plan->words = META_PATHS_FULL;
    }
    if (plan->status != DFS_OK)
        return;
    if (is_suspended)
        set_where_it_is(meta, &plan->named, meta_history_find(meta, key, dfs_object_code(0, DFS_OBJECT_NULL)));
    if (is_at_key(meta, key, &latest) && !is_at_key(meta, key, &plan->named.version))
        set_in_history(plan, &plan->kept, latest);
    plan->added.version.code = dfs_object_code(order, flags | DFS_OBJECT_LATEST);
    if (is_marker)
        set_in_history(plan, &plan->added, plan->added.version);
}

static void plan_removal(const struct dfs_meta *meta, struct meta_history_plan *plan)
{
    const uint64_t code = plan->named.version.code;

    if ((code & DFS_OBJECT_LATEST) == 0)
        return;
    const struct meta_object_version next = meta_history_before(meta, &plan->key, dfs_object_order(code));

    if ((next.code & DFS_OBJECT_MARKER) == 0)
        set_where_it_is(meta, &plan->revived, next);
}

struct meta_history_plan *meta_history_plan(struct dfs_meta *meta, const struct meta_intent *intent)
{
    if (intent->versions < META_VERSIONS_WRITE)
        return NULL;
    const struct meta_key key = meta_key_of(meta, *intent->target.path);

    if (key.top == NULL)
        return NULL;
    struct meta_history_plan *plan = dfs_arena_take(&meta->scratch, 1, sizeof *plan);

    DFS_ASSERT(plan != NULL);
    *plan = (struct meta_history_plan){.key = key};
    if (intent->versions == META_VERSIONS_WRITE ||
        (intent->versions == META_VERSIONS_DELETE && intent->object_version == 0)) {
        plan_addition(meta, plan, intent->versions == META_VERSIONS_DELETE);
        return plan;
    }
    set_where_it_is(meta, &plan->named, meta_history_find(meta, &key, intent->object_version));
    if (intent->versions == META_VERSIONS_DELETE)
        plan_removal(meta, plan);
    return plan;
}

/* Changes ---------------------------------------------------------------------------------------------------------- */

/* Hard links may have swapped places since the plan was made. */
static struct meta_version *file_at(const struct dfs_meta *meta, struct dfs_text path)
{
    return meta_namespace_current(meta->ns, path.at, path.count);
}

void meta_history_prepare(struct dfs_meta *meta, struct meta_history_plan *plan)
{
    if (plan->kept.version.code != 0)
        meta_name_prefer(meta, file_at(meta, plan->key.path), plan->key.path);
    if (plan->revived.version.code != 0)
        meta_name_prefer(meta, file_at(meta, plan->revived.path), plan->revived.path);
    if (plan->named.version.code != 0)
        plan->clone = meta_name_prepare_removal(meta, file_at(meta, plan->named.path), plan->named.path);
}

static struct meta_spot history_spot(struct dfs_meta *meta, const struct meta_key *key, struct dfs_text path)
{
    const struct meta_attributes attributes = {
        .mode = HISTORY_MODE, .uid = key->top->attributes.uid, .gid = key->top->attributes.gid};

    return meta_spot_make_with(meta, path, &attributes);
}

static void move(struct dfs_meta *meta, struct dfs_text path, struct dfs_text to_path, const struct meta_spot *spot)
{
    const struct meta_version *inode = file_at(meta, path);

    meta_name_prefer(meta, inode, path);
    const uint64_t number = meta_version_show(meta, inode, spot, inode->entry, inode->generation);

    meta_aliases_renumber(meta, inode, number);
    meta_trace_moved(meta, &inode->file.id, path, to_path, inode->size_bytes, number);
}

static void keep(struct dfs_meta *meta, const struct meta_history_plan *plan)
{
    const struct meta_folder *parent = meta_path_shown_above(meta->ns, plan->key.path);

    /* Otherwise it would vanish before the new version arrives, and return with another inode number. */
    if (!parent->made && (plan->added.version.code & DFS_OBJECT_MARKER) == 0)
        meta_folder_keep_keyless(meta, parent);
    const struct meta_spot spot = history_spot(meta, &plan->key, plan->kept.path);

    DFS_MARK(&meta->env, VERSION_KEPT);
    move(meta, plan->key.path, plan->kept.path, &spot);
}

static void revive(struct dfs_meta *meta, const struct meta_history_plan *plan)
{
    const struct meta_spot spot = meta_spot_make_for_object(meta, plan->key.path);
    struct meta_version *obstacle = file_at(meta, plan->key.path); /* a symbolic link, FIFO or socket */

    DFS_MARK(&meta->env, VERSION_REVIVED);
    if (obstacle != NULL)
        meta_name_remove(meta, obstacle, plan->key.path, META_ENDS_REPLACED);
    move(meta, plan->revived.path, plan->key.path, &spot);
    meta_history_name(meta, file_at(meta, plan->key.path), plan->revived.version.code);
}

void meta_history_begin(struct dfs_meta *meta, const struct meta_history_plan *plan)
{
    meta_journal_join_groups(meta->journal, true);
    if (plan->named.version.code != 0 && plan->added.version.code != 0)
        DFS_MARK(&meta->env, VERSION_NULL_REPLACED);
    else if (plan->named.version.code != 0)
        DFS_MARK(&meta->env, VERSION_DELETED);
    if (plan->named.version.code != 0)
        meta_name_finish_removal(meta, file_at(meta, plan->named.path), plan->named.path, META_ENDS_REMOVED,
                                 &plan->clone);
    if (plan->kept.version.code != 0)
        keep(meta, plan);
    if (plan->revived.version.code != 0)
        revive(meta, plan);
}

void meta_history_add_marker(struct dfs_meta *meta, const struct meta_request *request, const struct dfs_id *file)
{
    const struct meta_history_plan *plan = request->history;
    const struct meta_spot spot = history_spot(meta, &plan->key, plan->added.path);
    const struct meta_attributes *owner = &plan->key.top->attributes;
    struct meta_r_file_2 marker = meta_content_without_blocks(
        meta, file, &(struct dfs_w_attributes){.mode = HISTORY_MODE & 0666, .uid = owner->uid, .gid = owner->gid});

    marker.account = dfs_text_of(request->peer->claims.subject);
    marker.folder = spot.folder;
    marker.name = spot.name;
    marker.current = 1;
    marker.version = marker.serial = meta->ns->sequence + 1;
    marker.stored_ms = meta->wall / DFS_MILLISECONDS;
    marker.entry = meta_entry_of(marker.serial);
    DFS_MARK(&meta->env, VERSION_MARKER_ADDED);
    meta_append(meta, META_RECORD_FILE_2, &marker);
    meta_trace_committed(meta, file, plan->added.path, 0, marker.version);
}

void meta_history_name(struct dfs_meta *meta, const struct meta_version *version, uint64_t code)
{
    char id[DFS_OBJECT_ID_BYTES];
    const struct dfs_w_property property = {dfs_text_of(DFS_PROPERTY_VERSION),
                                            dfs_text_of(dfs_object_id_print(code, id))};

    /* Only a null version can lack the room, and it is one without the property too. */
    if (!dfs_text_equal(meta_property_value(meta, version, property.name), property.value))
        (void)meta_note(meta, version, &property, 1);
}

void meta_history_end(struct dfs_meta *meta)
{
    meta_journal_join_groups(meta->journal, false);
}
