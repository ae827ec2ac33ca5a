#include "core/meta/state/past.h"

#include "core/base/assert.h"
#include "core/base/minmax.h"
#include "core/meta/state/order.h"

#include <string.h>

/* Of a path. Also ends the walk through a cycle of damaged rows. */
#define DEPTH_MAX (DFS_PATH_BYTES_MAX / 2 + 1)

/* One state ---------------------------------------------------------------------------------------------- */

struct meta_slot meta_past_slot(const struct meta_past *past, char key[DFS_PATH_BYTES_MAX + 1])
{
    DFS_ASSERT(past->name_bytes <= DFS_PATH_BYTES_MAX);
    if (past->name_bytes > 0)
        memcpy(key, past->name, past->name_bytes);
    key[past->name_bytes] = '/';
    return (struct meta_slot){past->parent, key, past->name_bytes + past->is_folder};
}

struct meta_version *meta_past_version(const struct meta_namespace *ns, const struct meta_past *past)
{
    struct meta_version *version = past->is_folder ? NULL : meta_namespace_file(ns, &past->meaning.subject.file);

    return version != NULL && version->path != 0 ? version : NULL;
}

struct meta_attributes meta_past_attributes(const struct meta_namespace *ns, const struct meta_past *past)
{
    if (past->row == NULL && past->is_folder)
        return meta_folder_at(&ns->folders, past->path == NULL ? META_ROOT : past->path->current)->attributes;
    if (past->row == NULL)
        return meta_version_attributes(ns, meta_path_current(ns, past->path));
    const struct meta_owner *owner = meta_owner_at(&ns->owners, past->row->owner);

    return (struct meta_attributes){.modified_ns = past->row->modified_ns,
                                    .xattrs = owner->xattrs,
                                    .xattrs_bytes = owner->xattrs_bytes,
                                    .mode = owner->mode,
                                    .uid = owner->uid,
                                    .gid = owner->gid};
}

bool meta_past_is_implied(const struct meta_namespace *ns, const struct meta_past *past)
{
    if (past->row != NULL)
        return past->row->is_implied;
    return past->is_folder && past->path != NULL &&
           meta_folder_is_implied(meta_folder_at(&ns->folders, past->path->current));
}

uint32_t meta_past_names(const struct meta_namespace *ns, const struct meta_past *past)
{
    if (past->is_folder)
        return 1;
    return past->row != NULL ? past->row->names : meta_version_aliases(ns, meta_path_current(ns, past->path)) + 1;
}

struct meta_past meta_past_of_row(const struct meta_row *row)
{
    const bool is_folder = meta_slot_is_folder(meta_row_slot(row));

    return (struct meta_past){.parent = row->parent,
                              .name = row->text,
                              .name_bytes = (size_t)row->key_bytes - is_folder,
                              .is_folder = is_folder,
                              .meaning = row->meaning,
                              .row = row};
}

/* The live state, as if it had begun at its birth. */
static bool since_birth(const struct meta_namespace *ns, const struct meta_path *path, struct meta_past *ret_past)
{
    *ret_past = (struct meta_past){.name = "", .is_folder = path == NULL || path->is_folder, .path = path};
    if (path != NULL) {
        if (path->height == 0)
            return false;
        ret_past->parent = meta_folder_at(&ns->folders, path->folder)->number;
        ret_past->name = path->text;
        ret_past->name_bytes = path->text_bytes;
    }
    if (ret_past->is_folder) {
        const struct meta_folder *folder = meta_folder_at(&ns->folders, path == NULL ? META_ROOT : path->current);

        ret_past->meaning = (struct meta_meaning){.since = folder->birth,
                                                  .until = META_FOREVER,
                                                  .subject.number = folder->number,
                                                  .entry = folder->entry,
                                                  .changed_ns = folder->changed_ns};
        return true;
    }
    const struct meta_version *version = meta_path_current(ns, path);

    ret_past->meaning = (struct meta_meaning){.since = version->version,
                                              .until = META_FOREVER,
                                              .subject.file = version->file.id,
                                              .entry = version->entry,
                                              .version = version->version,
                                              .size_bytes = version->size_bytes,
                                              .changed_ns = meta_version_changed_ns(version)};
    return !meta_version_is_reserved(version);
}

bool meta_past_live(const struct meta_namespace *ns, const struct meta_path *path, struct meta_past *ret_past)
{
    char key[DFS_PATH_BYTES_MAX + 1];

    if (!since_birth(ns, path, ret_past))
        return false;
    ret_past->meaning.since = dfs_max(ret_past->meaning.since, meta_rows_end(&ns->rows, meta_past_slot(ret_past, key)));
    return true;
}

/* Reading ------------------------------------------------------------------------------------------------ */

bool meta_past_find(const struct meta_namespace *ns, uint64_t tick, uint64_t parent, bool is_folder, const char *name,
                    size_t name_bytes, struct meta_past *ret_past)
{
    const struct meta_past wanted = {.parent = parent, .name = name, .name_bytes = name_bytes, .is_folder = is_folder};
    char key[DFS_PATH_BYTES_MAX + 1];

    if (name_bytes == 0 || name_bytes > DFS_PATH_BYTES_MAX)
        return false;
    const struct meta_row *row = meta_rows_of_slot(&ns->rows, meta_past_slot(&wanted, key), tick);

    if (row != NULL) {
        *ret_past = meta_past_of_row(row);
        return row->meaning.since <= tick;
    }
    const struct meta_folder *folder = meta_folders_find(&ns->folders, parent);
    const meta_path_no path = folder == NULL ? 0 : meta_paths_find(&ns->paths, folder->no, is_folder, name, name_bytes);

    return path != 0 && meta_past_live(ns, meta_path_at(&ns->paths, path), ret_past) && ret_past->meaning.since <= tick;
}

/* The directory's first state that ends after the tick, even if it begins later. */
static bool folder_from(const struct meta_namespace *ns, uint64_t tick, uint64_t number, bool only_rows,
                        struct meta_past *ret_past)
{
    const struct meta_row *row = meta_rows_of_folder(&ns->rows, number, tick);

    if (row != NULL) {
        *ret_past = meta_past_of_row(row);
        return true;
    }
    const struct meta_folder *folder = only_rows ? NULL : meta_folders_find(&ns->folders, number);

    return folder != NULL &&
           meta_past_live(ns, folder->path == 0 ? NULL : meta_path_at(&ns->paths, folder->path), ret_past);
}

bool meta_past_folder(const struct meta_namespace *ns, uint64_t tick, uint64_t number, struct meta_past *ret_past)
{
    return folder_from(ns, tick, number, false, ret_past) && ret_past->meaning.since <= tick;
}

bool meta_past_next(const struct meta_namespace *ns, uint64_t tick, struct meta_slot after, bool or_equal,
                    struct meta_past *ret_past)
{
    const struct meta_folder *folder = meta_folders_find(&ns->folders, after.parent);
    const struct meta_path *path = folder == NULL ? NULL
                                                  : (or_equal ? meta_order_at_least : meta_order_above)(
                                                        &ns->paths, folder->first, after.key, after.key_bytes);
    const struct meta_row *row = meta_rows_after(&ns->rows, after, or_equal ? 0 : META_FOREVER);

    for (;;) {
        if (row != NULL && row->parent != after.parent)
            row = NULL;
        if (path != NULL && (row == NULL || meta_order_compare(path, row->text, row->key_bytes) < 0)) {
            if (since_birth(ns, path, ret_past) && ret_past->meaning.since <= tick) /* it has no rows */
                return true;
            path = meta_order_next(&ns->paths, path);
            continue;
        }
        if (row == NULL)
            return false;
        const struct meta_past named = meta_past_of_row(row);

        if (meta_past_find(ns, tick, after.parent, named.is_folder, named.name, named.name_bytes, ret_past))
            return true;
        if (path != NULL && meta_order_compare(path, row->text, row->key_bytes) == 0)
            path = meta_order_next(&ns->paths, path);
        row = meta_rows_after(&ns->rows, meta_row_slot(row), META_FOREVER);
    }
}

bool meta_past_path(const struct meta_namespace *ns, const struct meta_snapshot *snapshot, uint64_t folder,
                    char ret_path[META_PAST_PATH_BYTES], size_t *ret_bytes)
{
    const struct meta_folder *top = meta_folders_find(&ns->folders, snapshot->folder);
    char below[DFS_PATH_BYTES_MAX + 1];
    size_t at = sizeof below;
    struct meta_past past;

    for (; folder != snapshot->folder; folder = past.parent) {
        if (!meta_past_folder(ns, snapshot->tick, folder, &past) || past.name_bytes >= at)
            return false;
        at -= past.name_bytes;
        memcpy(below + at, past.name, past.name_bytes);
        below[--at] = '/';
    }
    if (top == NULL)
        return false;
    *ret_bytes = top->path == 0 ? 0 : meta_path_write(ns, meta_path_at(&ns->paths, top->path), ret_path);
    at += *ret_bytes == 0 && at < sizeof below; /* no path begins with a slash */
    memcpy(ret_path + *ret_bytes, below + at, sizeof below - at);
    *ret_bytes += sizeof below - at;
    return true;
}

/* Which snapshots contain a state ------------------------------------------------------------------------ */

struct search {
    const struct meta_namespace *ns;
    const struct meta_past *past;
    bool only_rows;
    meta_past_filter *accepts;
    const void *ctx;
};

static bool has_snapshot(const struct search *search, uint64_t folder, uint64_t from, uint64_t end)
{
    const struct meta_snapshot *snapshot = meta_snapshots_of_folder(&search->ns->snapshots, folder, from);

    return snapshot != NULL && snapshot->tick < end &&
           (search->accepts == NULL || search->accepts(search->ctx, snapshot, search->past));
}

/* Follows the directories that were above the state at the tick `from`. *end is lowered to where that chain changes. */
static bool is_below_snapshot(const struct search *search, uint64_t from, uint64_t *end)
{
    uint64_t folder = search->past->parent;
    struct meta_past above;

    for (uint32_t depth = 0; folder != 0 && depth < DEPTH_MAX; depth++, folder = above.parent) {
        if (has_snapshot(search, folder, from, *end))
            return true;
        if (!folder_from(search->ns, from, folder, search->only_rows, &above))
            return false;
        *end = dfs_min(*end, above.meaning.since > from ? above.meaning.since : above.meaning.until);
        if (above.meaning.since > from)
            return false;
    }
    return false;
}

static bool is_contained(const struct search *search)
{
    const struct meta_meaning *meaning = &search->past->meaning;
    const struct meta_snapshot *next;

    if (search->past->is_folder && has_snapshot(search, meaning->subject.number, meaning->since, meaning->until))
        return true;
    for (uint64_t from = meaning->since;
         (next = meta_snapshots_from(&search->ns->snapshots, from)) != NULL && next->tick < meaning->until;) {
        from = meaning->until;
        if (is_below_snapshot(search, next->tick, &from))
            return true;
    }
    return false;
}

bool meta_past_is_needed(const struct meta_namespace *ns, const struct meta_past *past)
{
    return is_contained(&(struct search){.ns = ns, .past = past, .only_rows = true});
}

bool meta_past_has_version(const struct meta_namespace *ns, const struct meta_version *version,
                           meta_past_filter *accepts, const void *ctx)
{
    struct meta_past past;
    const struct search search = {.ns = ns, .past = &past, .accepts = accepts, .ctx = ctx};

    if (ns->snapshots.by_tick.count == 0)
        return false;
    for (const struct meta_row *row = NULL; (row = meta_rows_of_file(&ns->rows, &version->file.id, row)) != NULL;) {
        past = meta_past_of_row(row);
        if (is_contained(&search))
            return true;
    }
    if (version->trash != 0 || version->path == 0 || (version->file.flags & META_FILE_ALIAS) != 0)
        return false;
    for (const struct meta_version *named = version; named != NULL;
         named = meta_namespace_alias(ns, version->entry, named == version ? NULL : named)) {
        if (meta_past_live(ns, meta_version_path(ns, named), &past) && is_contained(&search))
            return true;
    }
    return false;
}
