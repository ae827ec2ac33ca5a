#include "core/meta/tree/view.h"

#include "core/base/hash.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/persist/versions.h"
#include "core/meta/tree/item.h"
#include "core/meta/tree/read.h"
#include "core/meta/tree/scope.h"
#include "core/wire/acl.h"

#include <string.h>

#define MODE_INDEX 0555
#define MODE_SEARCH 0111

/* Mounts keep these across a failover, so the bytes are hashed in a fixed order. */
static uint64_t inode_of(uint64_t seed, uint64_t number)
{
    uint8_t bytes[sizeof number];

    for (size_t i = 0; i < sizeof bytes; i++)
        bytes[i] = (uint8_t)(number >> (8 * i));
    return DFS_PAST_ENTRIES + dfs_hash64(seed, bytes, sizeof bytes) % DFS_PAST_ENTRIES;
}

/* Splits off the first name. `path` keeps what follows its slash. */
static struct dfs_text take_name(struct dfs_text *path)
{
    const char *slash = memchr(path->at, '/', path->count);
    const struct dfs_text name = {path->at, slash == NULL ? path->count : (uint32_t)(slash - path->at)};

    path->at += name.count + (slash != NULL);
    path->count -= name.count + (slash != NULL);
    return name;
}

static const struct meta_path *name_of(const struct meta_namespace *ns, const struct meta_folder *folder)
{
    return folder->path == 0 ? NULL : meta_path_at(&ns->paths, folder->path);
}

/* The index ---------------------------------------------------------------------------------------------- */

struct meta_view meta_view_of_index(const struct meta_folder *folder)
{
    return (struct meta_view){
        .tick = DFS_TICK_INDEX, .folder = folder->number, .inode = inode_of(DFS_TICK_INDEX, folder->entry)};
}

/* A kernel has checked the live directory on its way to the index. It never sees the one that the index skips. */
static bool is_as_searchable(const struct meta_attributes *then, const struct meta_attributes *now)
{
    const struct dfs_text xattrs = {then->xattrs, then->xattrs_bytes};
    struct dfs_xattr acl;

    if ((then->mode & MODE_SEARCH) == MODE_SEARCH && !dfs_xattrs_find(xattrs, DFS_XATTR_ACCESS_ACL, &acl))
        return true;
    return then->mode == now->mode && then->uid == now->uid && then->gid == now->gid &&
           dfs_text_equal(xattrs, (struct dfs_text){now->xattrs, now->xattrs_bytes});
}

/* What the snapshot has at `path`, which leads from its directory, and with `checks_modes` to a live one. */
static bool descend(const struct meta_namespace *ns, const struct meta_snapshot *snapshot, struct dfs_text path,
                    bool checks_modes, struct meta_past *ret_past)
{
    const struct meta_folder *live = meta_folders_find(&ns->folders, snapshot->folder);
    bool exists = meta_past_folder(ns, snapshot->tick, snapshot->folder, ret_past);

    while (exists && path.count > 0) {
        const struct meta_attributes then = meta_past_attributes(ns, ret_past);
        const struct dfs_text name = take_name(&path);
        const meta_path_no next = meta_paths_find(&ns->paths, live->no, true, name.at, name.count);

        exists =
            (!checks_modes || is_as_searchable(&then, &live->attributes)) &&
            meta_past_find(ns, snapshot->tick, ret_past->meaning.subject.number, true, name.at, name.count, ret_past);
        if (checks_modes)
            live = meta_folder_at(&ns->folders, meta_path_at(&ns->paths, next)->current);
    }
    return exists;
}

/* The length of a path below the directory, once it is relative to the parent. */
static size_t with_name(const struct meta_namespace *ns, const struct meta_folder *folder, size_t bytes)
{
    return folder->path == 0 ? bytes : name_of(ns, folder)->text_bytes + (bytes > 0 ? 1 + bytes : 0);
}

static bool index_find(const struct meta_namespace *ns, struct meta_view index, struct dfs_text name,
                       struct meta_seen *ret_seen)
{
    const struct meta_folder *folder = meta_folders_find(&ns->folders, index.folder);
    char text[DFS_PATH_BYTES_MAX + 1];
    const size_t bytes = folder == NULL || folder->path == 0 ? 0 : meta_path_write(ns, name_of(ns, folder), text);

    for (size_t below = 0; folder != NULL; folder = meta_folder_parent(ns, folder)) {
        const struct meta_snapshot *snapshot =
            meta_snapshots_named(&ns->snapshots, folder->number, name.at, name.count);

        if (snapshot != NULL && !snapshot->is_temporary &&
            descend(ns, snapshot, (struct dfs_text){text + bytes - below, (uint32_t)below}, index.checks_modes,
                    &ret_seen->past)) {
            ret_seen->view = (struct meta_view){.tick = snapshot->tick,
                                                .folder = ret_seen->past.meaning.subject.number,
                                                .inode = inode_of(index.inode, snapshot->tick)};
            ret_seen->name = (struct dfs_text){snapshot->key, snapshot->key_bytes - 1u};
            return true;
        }
        below = with_name(ns, folder, below);
    }
    return false;
}

static bool index_next(const struct meta_namespace *ns, struct meta_view index, struct dfs_text key, bool or_equal,
                       struct meta_seen *ret_seen)
{
    for (;; or_equal = false) {
        const struct meta_snapshot *first = NULL;

        for (const struct meta_folder *folder = meta_folders_find(&ns->folders, index.folder); folder != NULL;
             folder = meta_folder_parent(ns, folder)) {
            const struct meta_snapshot *next =
                meta_snapshots_after(&ns->snapshots, (struct meta_slot){folder->number, key.at, key.count}, or_equal);

            if (next != NULL &&
                (first == NULL || meta_slot_compare((struct meta_slot){0, next->key, next->key_bytes},
                                                    (struct meta_slot){0, first->key, first->key_bytes}) < 0))
                first = next;
        }
        if (first == NULL)
            return false;
        if (index_find(ns, index, (struct dfs_text){first->key, first->key_bytes - 1u}, ret_seen))
            return true;
        key = (struct dfs_text){first->key, first->key_bytes};
    }
}

const struct meta_snapshot *meta_view_snapshot_after(const struct dfs_meta *meta, const struct meta_folder *folder,
                                                     struct dfs_text whole, uint64_t tick, struct meta_past *ret_past)
{
    const struct meta_namespace *ns = meta->ns;
    char text[DFS_PATH_BYTES_MAX + 1];
    const size_t bytes = folder->path == 0 ? 0 : meta_path_write(ns, name_of(ns, folder), text);

    while (tick < UINT64_MAX) {
        const struct meta_snapshot *first = NULL;
        struct dfs_text path = {text, 0};
        size_t below = whole.count - bytes - (bytes > 0 && bytes < whole.count);

        for (const struct meta_folder *at = folder; at != NULL; at = meta_folder_parent(ns, at)) {
            const struct meta_snapshot *next = meta_snapshots_of_folder(&ns->snapshots, at->number, tick + 1);

            if (next != NULL && (first == NULL || next->tick < first->tick)) {
                first = next;
                path =
                    below == 0 ? dfs_text_of("") : (struct dfs_text){whole.at + whole.count - below, (uint32_t)below};
            }
            below = with_name(ns, at, below);
        }
        if (first == NULL || descend(ns, first, path, false, ret_past))
            return first;
        tick = first->tick;
    }
    return NULL;
}

static const struct meta_path *shown_name(const struct meta_namespace *ns, const struct meta_folder *folder,
                                          bool is_folder, struct dfs_text name)
{
    const meta_path_no found =
        name.count == 0 ? 0 : meta_paths_find(&ns->paths, folder->no, is_folder, name.at, name.count);

    return found != 0 && meta_path_at(&ns->paths, found)->height != 0 ? meta_path_at(&ns->paths, found) : NULL;
}

static bool has_index_name(struct dfs_text path)
{
    while (path.count > 0) {
        if (dfs_text_equal(take_name(&path), dfs_text_of(DFS_SNAPSHOTS_NAME)))
            return true;
    }
    return false;
}

bool meta_view_split(const struct dfs_meta *meta, struct dfs_text path, struct meta_view *ret_index, size_t *ret_above)
{
    const struct meta_namespace *ns = meta->ns;
    const struct meta_folder *folder = meta_folder_at(&ns->folders, META_ROOT);
    struct meta_seen first;

    if (ns->snapshots.by_tick.count == 0 || !has_index_name(path))
        return false;
    for (struct dfs_text rest = path; rest.count > 0;) {
        const struct dfs_text name = take_name(&rest);
        const struct meta_path *next = shown_name(ns, folder, true, name);

        if (next != NULL) {
            folder = meta_folder_at(&ns->folders, next->current);
            continue;
        }
        if (meta->config.indexes_only_top && meta_snapshots_of_folder(&ns->snapshots, folder->number, 0) == NULL)
            return false;
        *ret_index = meta_view_of_index(folder);
        *ret_above = (size_t)(name.at - path.at);
        return dfs_text_equal(name, dfs_text_of(DFS_SNAPSHOTS_NAME)) && shown_name(ns, folder, false, name) == NULL &&
               index_next(ns, *ret_index, dfs_text_of(""), true, &first);
    }
    return false;
}

/* Entries ------------------------------------------------------------------------------------------------ */

/* A kernel allows a directory only one parent, but several indexes may lead to it. Hard links must stay one file. */
static void complete(struct meta_view parent, struct meta_seen *seen)
{
    const struct meta_past *past = &seen->past;

    seen->name = (struct dfs_text){past->name, (uint32_t)past->name_bytes};
    seen->view =
        (struct meta_view){.tick = parent.tick,
                           .folder = past->is_folder ? past->meaning.subject.number : parent.folder,
                           .inode = inode_of(past->is_folder ? parent.inode : parent.tick, past->meaning.entry)};
}

static bool find_name(const struct meta_namespace *ns, struct meta_view view, struct dfs_text name, bool is_folder,
                      struct meta_seen *ret_seen)
{
    if (view.tick == DFS_TICK_INDEX)
        return is_folder && index_find(ns, view, name, ret_seen);
    if (!meta_past_find(ns, view.tick, view.folder, is_folder, name.at, name.count, &ret_seen->past))
        return false;
    complete(view, ret_seen);
    return true;
}

static bool find_itself(const struct meta_namespace *ns, struct meta_view view, struct meta_seen *ret_seen)
{
    const struct meta_folder *folder = meta_folders_find(&ns->folders, view.folder);

    ret_seen->view = view;
    ret_seen->name = dfs_text_of(view.tick == DFS_TICK_INDEX ? DFS_SNAPSHOTS_NAME : "");
    if (view.tick != DFS_TICK_INDEX)
        return meta_past_folder(ns, view.tick, view.folder, &ret_seen->past);
    return folder != NULL && meta_past_live(ns, name_of(ns, folder), &ret_seen->past);
}

bool meta_view_find(const struct dfs_meta *meta, struct meta_view view, struct dfs_text path, enum dfs_kind kind,
                    struct meta_seen *ret_seen)
{
    const bool takes_folder = kind == DFS_KIND_ANY || kind == DFS_KIND_FOLDER;

    if (path.count == 0)
        return takes_folder && find_itself(meta->ns, view, ret_seen);
    while (memchr(path.at, '/', path.count) != NULL) {
        if (!find_name(meta->ns, view, take_name(&path), true, ret_seen))
            return false;
        view = ret_seen->view;
    }
    return (takes_folder && find_name(meta->ns, view, path, true, ret_seen)) ||
           (kind != DFS_KIND_FOLDER && find_name(meta->ns, view, path, false, ret_seen));
}

bool meta_view_next(const struct dfs_meta *meta, struct meta_view view, struct dfs_text key, bool or_equal,
                    struct meta_seen *ret_seen)
{
    if (view.tick == DFS_TICK_INDEX)
        return index_next(meta->ns, view, key, or_equal, ret_seen);
    if (!meta_past_next(meta->ns, view.tick, (struct meta_slot){view.folder, key.at, key.count}, or_equal,
                        &ret_seen->past))
        return false;
    complete(view, ret_seen);
    return true;
}

struct dfs_text meta_seen_key(const struct meta_seen *seen, char ret_key[DFS_PATH_BYTES_MAX + 1])
{
    memcpy(ret_key, seen->name.at, seen->name.count);
    ret_key[seen->name.count] = '/';
    return (struct dfs_text){ret_key, seen->name.count + seen->past.is_folder};
}

void meta_seen_describe(const struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_seen *seen,
                        struct dfs_w_item *ret_item, struct dfs_w_state *ret_state, struct dfs_w_past *ret_past)
{
    const struct meta_meaning *meaning = &seen->past.meaning;
    const struct meta_version *version = meta_past_version(meta->ns, &seen->past);
    const struct meta_attributes attributes = meta_past_attributes(meta->ns, &seen->past);
    const bool is_index = seen->view.tick == DFS_TICK_INDEX;

    *ret_item = (struct dfs_w_item){.name = seen->name,
                                    .kind = seen->past.is_folder ? DFS_KIND_FOLDER : DFS_KIND_FILE,
                                    .entry = seen->view.inode,
                                    .attributes = meta_attributes_shown(meta, peer, attributes),
                                    .changed_ns = meaning->changed_ns,
                                    .size_bytes = meaning->size_bytes,
                                    .version = meaning->version,
                                    .file = seen->past.is_folder ? (struct dfs_id){{0}} : meaning->subject.file};
    if (is_index)
        ret_item->attributes.mode = MODE_INDEX;
    *ret_state = (struct dfs_w_state){.generation = 0};
    if (version != NULL) {
        const struct dfs_w_state live = meta_state_of(meta, version);

        ret_item->kind = (uint8_t)meta_version_kind(version);
        ret_item->blocks = meta_version_blocks(meta, version);
        if (ret_item->kind == DFS_KIND_LINK)
            ret_item->target = (struct dfs_text){version->file.blocks.target, (uint32_t)version->size_bytes};
        *ret_state =
            (struct dfs_w_state){.is_async = live.is_async, .is_sliced = live.is_sliced, .hole_bytes = live.hole_bytes};
    }
    ret_state->is_read_only = 1;
    ret_state->other_names = (uint16_t)(meta_past_names(meta->ns, &seen->past) - 1);
    ret_state->has_xattrs = !is_index && attributes.xattrs_bytes > 0;
    *ret_past = (struct dfs_w_past){seen->view.tick, seen->view.folder, meaning->entry, meaning->until};
}

enum dfs_status meta_version_requested(const struct dfs_meta *meta, const struct meta_request *request, uint64_t number,
                                       const struct meta_version **ret_version, struct meta_seen *ret_seen)
{
    if (request->view.tick == 0) {
        *ret_version = meta_version_asked(meta, *request->intent.target.path, number);
        return *ret_version != NULL ? DFS_OK : DFS_NOT_FOUND;
    }
    if (!meta_view_find(meta, request->view, request->in_view, DFS_KIND_FILE, ret_seen) ||
        (number != 0 && number != ret_seen->past.meaning.version))
        return DFS_NOT_FOUND;
    *ret_version = meta_past_version(meta->ns, &ret_seen->past);
    return *ret_version != NULL ? DFS_OK : DFS_DATA_LOST;
}

/* Scopes ------------------------------------------------------------------------------------------------- */

struct reader {
    const struct meta_namespace *ns;
    const struct meta_peer *peer;
};

static bool is_readable(const void *ctx, const struct meta_snapshot *snapshot, const struct meta_past *name)
{
    const struct reader *reader = ctx;
    char path[META_PAST_PATH_BYTES + DFS_PATH_BYTES_MAX];
    size_t bytes;

    if (!meta_past_path(reader->ns, snapshot, name->parent, path, &bytes))
        return false;
    if (bytes > 0)
        path[bytes++] = '/';
    memcpy(path + bytes, name->name, name->name_bytes);
    return meta_scope_allows(reader->peer, "r", (struct dfs_text){path, (uint32_t)(bytes + name->name_bytes)});
}

bool meta_claims_may_read(const struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_version *version)
{
    return meta_claims_cover(meta, peer, 'r', version) ||
           meta_past_has_version(meta->ns, version, is_readable, &(struct reader){meta->ns, peer});
}

/* Walks -------------------------------------------------------------------------------------------------- */

/* Enters the directory that was seen last, whose key ends the text. */
static void walk_down(struct meta_view_walk *walk)
{
    DFS_ASSERT(walk->depth + 1 < sizeof walk->levels / sizeof walk->levels[0]);
    walk->depth++;
    walk->levels[walk->depth].view = walk->seen.view;
    walk->levels[walk->depth].text_bytes = walk->text_bytes;
}

/* The text after that of a level is the key at which this level continues. */
static bool walk_on(struct meta_view_walk *walk, bool or_equal)
{
    for (;; or_equal = false) {
        const size_t above = walk->levels[walk->depth].text_bytes;
        const struct dfs_text key = {walk->text + above, (uint32_t)(walk->text_bytes - above)};

        if (!meta_view_next(walk->meta, walk->levels[walk->depth].view, key, or_equal, &walk->seen)) {
            if (walk->depth == 0)
                return false;
            walk->depth--;
            walk->text_bytes = above;
            continue;
        }
        DFS_ASSERT(above + walk->seen.name.count < sizeof walk->text);
        walk->text_bytes = above + meta_seen_key(&walk->seen, walk->text + above).count;
        if (!walk->seen.past.is_folder)
            return true;
        walk_down(walk);
    }
}

bool meta_view_walk_seek(struct meta_view_walk *walk, const struct dfs_meta *meta, struct meta_view view,
                         struct dfs_text key, bool or_equal)
{
    struct dfs_text rest = key;

    DFS_ASSERT(key.count <= sizeof walk->text);
    walk->meta = meta;
    walk->depth = 0;
    walk->levels[0].view = view;
    walk->levels[0].text_bytes = 0;
    if (key.count > 0)
        memcpy(walk->text, key.at, key.count);
    while (rest.count > 0 && memchr(rest.at, '/', rest.count) != NULL &&
           find_name(meta->ns, walk->levels[walk->depth].view, take_name(&rest), true, &walk->seen)) {
        walk->text_bytes = key.count - rest.count;
        walk_down(walk);
    }
    walk->text_bytes = key.count;
    return walk_on(walk, or_equal);
}

bool meta_view_walk_next(struct meta_view_walk *walk)
{
    return walk_on(walk, false);
}
