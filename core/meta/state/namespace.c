#include "core/meta/state/namespace.h"

#include "core/base/assert.h"
#include "core/base/escape.h"
#include "core/base/hash.h"
#include "core/base/list.h"
#include "core/base/mem.h"
#include "core/meta/state/order.h"
#include "core/meta/state/tally.h"

#include <stdlib.h>
#include <string.h>

/* Paths -------------------------------------------------------------------------------------------------- */

static bool component_is_valid(const char *at, size_t count)
{
    return count > 0 && !(count == 1 && at[0] == '.') && !(count == 2 && at[0] == '.' && at[1] == '.');
}

bool meta_path_is_valid(const char *path, size_t path_bytes)
{
    size_t begin = 0;

    if (path_bytes == 0 || path_bytes > DFS_PATH_BYTES_MAX)
        return false;
    for (size_t i = 0; i < path_bytes;) {
        const size_t length = dfs_path_character((const uint8_t *)path + i, path_bytes - i);

        if (length == 0)
            return false;
        if (path[i] == '/') {
            if (!component_is_valid(path + begin, i - begin))
                return false;
            begin = i + 1;
        }
        i += length;
    }
    return component_is_valid(path + begin, path_bytes - begin);
}

/* Init and close ----------------------------------------------------------------------------------------- */

static_assert(sizeof(struct meta_version) == 128,
              "the size of struct meta_version has changed; update the documented memory use");
static_assert(sizeof(struct meta_trash) == 56,
              "the size of struct meta_trash has changed; update the documented memory use");

static uint64_t hash_of(const struct dfs_id *file)
{
    uint64_t halves[2] = {0, 0};

    /* File ids are metadata's own random numbers, and no client chooses them: no secret is needed, and little mixing. */
    memcpy(halves, file->bytes, META_FILE_STEM_BYTES);
    return (halves[0] * UINT64_C(0x9e3779b97f4a7c15) + halves[1]) * UINT64_C(0xc2b2ae3d27d4eb4f) >> 32;
}

static uint64_t hash_of_version(const void *owner, uint32_t number)
{
    return hash_of(&meta_version_at(owner, number)->file.id);
}

static uint32_t *chain_of_version(const void *owner, uint32_t number)
{
    return &meta_version_at(owner, number)->chain;
}

static uint64_t hash_of_entry(const void *owner, uint32_t number)
{
    return meta_index_hash(meta_version_at(owner, number)->entry);
}

static uint32_t *chain_of_entry(const void *owner, uint32_t number)
{
    return &meta_version_at(owner, number)->entry_chain;
}

void meta_namespace_init(struct meta_namespace *ns, uint64_t seed)
{
    *ns = (struct meta_namespace){.sequence = 0};
    meta_paths_init(&ns->paths, seed);
    meta_folders_init(&ns->folders);
    meta_owners_init(&ns->owners, seed);
    meta_accounts_init(&ns->accounts);
    meta_rows_init(&ns->rows);
    meta_snapshots_init(&ns->snapshots);
    meta_pool_init(&ns->versions, sizeof(struct meta_version));
    meta_pool_init(&ns->trash, sizeof(struct meta_trash));
    meta_index_init(&ns->files, ns, hash_of_version, chain_of_version);
    meta_index_init(&ns->entries, ns, hash_of_entry, chain_of_entry);
    meta_index_init(&ns->aliases, ns, hash_of_entry, chain_of_entry);
    dfs_heap_init(&ns->due);
}

uint64_t meta_namespace_bytes(const struct meta_namespace *ns)
{
    return meta_paths_bytes(&ns->paths) + meta_folders_bytes(&ns->folders) + meta_owners_bytes(&ns->owners) +
           meta_pool_bytes(&ns->versions) + meta_pool_bytes(&ns->trash) +
           ns->accounts.count * sizeof(struct meta_account) + ns->rows.bytes + meta_snapshots_bytes(&ns->snapshots) +
           ((uint64_t)ns->files.room + ns->entries.room + ns->aliases.room) * sizeof ns->files.heads[0] +
           ns->due.capacity * sizeof ns->due.entries[0];
}

/* Questions ---------------------------------------------------------------------------------------------- */

void meta_namespace_follow(const struct meta_namespace *ns, const char *path, size_t path_bytes,
                           struct meta_place *ret_place)
{
    *ret_place = (struct meta_place){.folder = META_ROOT, .name = path, .name_bytes = path_bytes};
    for (;;) {
        const char *slash = ret_place->name_bytes == 0 ? NULL : memchr(ret_place->name, '/', ret_place->name_bytes);
        const size_t bytes = slash == NULL ? 0 : (size_t)(slash - ret_place->name);
        const meta_path_no found =
            bytes == 0 ? 0 : meta_paths_find(&ns->paths, ret_place->folder, true, ret_place->name, bytes);

        if (found == 0 || meta_path_at(&ns->paths, found)->current == 0)
            return;
        ret_place->folder = meta_path_at(&ns->paths, found)->current;
        ret_place->name += bytes + 1;
        ret_place->name_bytes -= bytes + 1;
    }
}

struct meta_path *meta_namespace_path(const struct meta_namespace *ns, const char *path, size_t path_bytes)
{
    struct meta_place place;
    meta_path_no number;

    meta_namespace_follow(ns, path, path_bytes, &place);
    number = meta_paths_find(&ns->paths, place.folder, false, place.name, place.name_bytes);
    return number == 0 ? NULL : meta_path_at(&ns->paths, number);
}

struct meta_folder *meta_namespace_folder(const struct meta_namespace *ns, const char *path, size_t path_bytes)
{
    struct meta_place place;
    meta_path_no number;

    if (path_bytes == 0)
        return meta_folder_at(&ns->folders, META_ROOT);
    meta_namespace_follow(ns, path, path_bytes, &place);
    number = meta_paths_find(&ns->paths, place.folder, true, place.name, place.name_bytes);
    if (number == 0 || meta_path_at(&ns->paths, number)->current == 0)
        return NULL;
    return meta_folder_at(&ns->folders, meta_path_at(&ns->paths, number)->current);
}

struct meta_version *meta_namespace_current(const struct meta_namespace *ns, const char *path, size_t path_bytes)
{
    const struct meta_path *found = meta_namespace_path(ns, path, path_bytes);

    return found == NULL ? NULL : meta_path_current(ns, found);
}

struct meta_version *meta_namespace_version(const struct meta_namespace *ns, const char *path, size_t path_bytes,
                                            uint64_t version)
{
    const struct meta_path *found = meta_namespace_path(ns, path, path_bytes);
    struct meta_version *at;

    if (found == NULL)
        return NULL;
    at = meta_path_current(ns, found);
    if (at != NULL && at->version == version)
        return at;
    for (meta_trash_no no = found->trash; no != 0; no = meta_trash_at(ns, no)->older) {
        at = meta_version_at(ns, meta_trash_at(ns, no)->version);
        if (at->version == version)
            return at;
    }
    return NULL;
}

static struct meta_version *find_file(const struct meta_namespace *ns, const struct dfs_id *file, size_t bytes)
{
    meta_version_no number = meta_index_first(&ns->files, hash_of(file));

    while (number != 0) {
        struct meta_version *version = meta_version_at(ns, number);

        if (memcmp(version->file.id.bytes, file->bytes, bytes) == 0)
            return version;
        number = version->chain;
    }
    return NULL;
}

struct meta_version *meta_namespace_file(const struct meta_namespace *ns, const struct dfs_id *file)
{
    return find_file(ns, file, sizeof file->bytes);
}

struct meta_version *meta_namespace_file_by_stem(const struct meta_namespace *ns, const struct dfs_id *file)
{
    return find_file(ns, file, META_FILE_STEM_BYTES);
}

static struct meta_version *find_in_chain(const struct meta_namespace *ns, meta_version_no number, uint64_t entry)
{

    while (number != 0 && meta_version_at(ns, number)->entry != entry)
        number = meta_version_at(ns, number)->entry_chain;
    return number == 0 ? NULL : meta_version_at(ns, number);
}

struct meta_version *meta_namespace_entry(const struct meta_namespace *ns, uint64_t entry)
{
    return find_in_chain(ns, meta_index_first(&ns->entries, meta_index_hash(entry)), entry);
}

struct meta_version *meta_namespace_alias(const struct meta_namespace *ns, uint64_t entry,
                                          const struct meta_version *after)
{
    return find_in_chain(
        ns, after != NULL ? after->entry_chain : meta_index_first(&ns->aliases, meta_index_hash(entry)), entry);
}

uint32_t meta_version_aliases(const struct meta_namespace *ns, const struct meta_version *version)
{
    const struct meta_version *alias = NULL;
    uint32_t count = 0;

    while (version->trash == 0 && (alias = meta_namespace_alias(ns, version->entry, alias)) != NULL)
        count++;
    return count;
}

struct meta_version *meta_namespace_each(const struct meta_namespace *ns, meta_version_no *number)
{
    while (*number <= ns->versions.used) {
        struct meta_version *version = meta_version_at(ns, (*number)++);

        if (version->number != 0)
            return version;
    }
    return NULL;
}

struct meta_trash *meta_namespace_due(const struct meta_namespace *ns)
{
    return ns->due.count == 0 ? NULL : dfs_container_of(ns->due.entries[0].item, struct meta_trash, by_due);
}

/* Whole paths -------------------------------------------------------------------------------------------- */

/* The path of the folder in which it lies; NULL: that is the root. */
static const struct meta_path *path_above(const struct meta_namespace *ns, const struct meta_path *path)
{
    const meta_path_no above = meta_folder_at(&ns->folders, path->folder)->path;

    DFS_ASSERT(above != 0 || path->folder == META_ROOT);
    return above == 0 ? NULL : meta_path_at(&ns->paths, above);
}

static size_t path_length(const struct meta_namespace *ns, const struct meta_path *path)
{
    size_t bytes = path->text_bytes;

    while ((path = path_above(ns, path)) != NULL)
        bytes += path->text_bytes + 1u;
    return bytes;
}

size_t meta_path_write(const struct meta_namespace *ns, const struct meta_path *path, char ret_text[DFS_PATH_BYTES_MAX])
{
    const size_t bytes = path_length(ns, path);
    size_t at = bytes;

    DFS_ASSERT(bytes <= DFS_PATH_BYTES_MAX);
    for (; path != NULL; path = path_above(ns, path)) {
        if (at < bytes)
            ret_text[--at] = '/';
        at -= path->text_bytes;
        memcpy(ret_text + at, path->text, path->text_bytes);
    }
    return bytes;
}

/* The length of a path as seen from `top`; 0: it is not below it. */
static size_t bytes_below(const struct meta_namespace *ns, const struct meta_path *path, meta_folder_no top)
{
    size_t bytes = (size_t)path->text_bytes + path->is_folder;

    while (path->folder != top) {
        const struct meta_folder *around = meta_folder_at(&ns->folders, path->folder);

        if (around->path == 0)
            return 0;
        path = meta_path_at(&ns->paths, around->path);
        bytes += path->text_bytes + 1u;
    }
    return bytes;
}

bool meta_folder_fits(const struct meta_namespace *ns, const struct meta_folder *folder, size_t path_bytes)
{
    meta_path_no at = 0;
    meta_path_no number;

    if (path_bytes + 1u + folder->longest <= DFS_PATH_BYTES_MAX)
        return true;
    /* The bound does not shrink when paths go. The folder's order lacks those in the trash, so look at all. */
    while ((number = meta_paths_each(&ns->paths, &at)) != 0) {
        if (path_bytes + 1u + bytes_below(ns, meta_path_at(&ns->paths, number), folder->no) > DFS_PATH_BYTES_MAX)
            return false;
    }
    return true;
}

/* Attributes --------------------------------------------------------------------------------------------- */

struct meta_attributes meta_version_attributes(const struct meta_namespace *ns, const struct meta_version *version)
{
    struct meta_attributes attributes = {.modified_ns = version->owner != 0 ? version->modified_ns
                                                                            : version->created_ms * DFS_MILLISECONDS,
                                         .mode = META_MODE_FILE,
                                         .uid = META_NOBODY,
                                         .gid = META_NOBODY};

    if (version->owner != 0) {
        const struct meta_owner *owner = meta_owner_at(&ns->owners, version->owner);

        attributes.mode = owner->mode;
        attributes.uid = owner->uid;
        attributes.gid = owner->gid;
        attributes.xattrs = owner->xattrs;
        attributes.xattrs_bytes = owner->xattrs_bytes;
    }
    return attributes;
}

uint64_t meta_version_changed_ns(const struct meta_version *version)
{
    const uint64_t created_ns = version->created_ms * DFS_MILLISECONDS;
    const uint64_t changed_ns = version->changed_s * DFS_SECONDS + (uint64_t)version->changed_ms * DFS_MILLISECONDS;

    return changed_ns > created_ns ? changed_ns : created_ns;
}

struct meta_ctime meta_version_next_ctime(const struct meta_version *version, uint64_t wall_ns)
{
    const uint64_t last_ms = meta_version_changed_ns(version) / DFS_MILLISECONDS;
    const uint64_t wall_ms = wall_ns / DFS_MILLISECONDS;
    const uint64_t next_ms = last_ms > wall_ms ? last_ms + 1 : wall_ms;

    return (struct meta_ctime){(uint32_t)(next_ms / 1000), (uint16_t)(next_ms % 1000)};
}

void meta_version_ctime_set(struct meta_version *version, struct meta_ctime ctime)
{
    DFS_ASSERT(ctime.ms < 1000);
    version->changed_s = ctime.s;
    version->changed_ms = ctime.ms & 0x3ffu;
}

/* Names come and go with what they are for --------------------------------------------------------------- */

/* Something `bytes` long now lies in this folder. */
static void folders_stretch(struct meta_namespace *ns, meta_folder_no no, size_t bytes)
{
    while (no != 0) {
        struct meta_folder *folder = meta_folder_at(&ns->folders, no);
        const struct meta_path *path = folder->path == 0 ? NULL : meta_path_at(&ns->paths, folder->path);

        if (bytes > DFS_PATH_BYTES_MAX) /* only the bound of a moved folder is, never a path */
            bytes = DFS_PATH_BYTES_MAX;
        if (folder->longest >= bytes)
            return; /* and those above it know */
        folder->longest = (uint16_t)bytes;
        no = path == NULL ? 0 : path->folder;
        bytes += path == NULL ? 0 : path->text_bytes + 1u;
    }
}

/* The name, made if need be, and one holder more. */
static meta_path_no path_enter(struct meta_namespace *ns, struct meta_place place, bool is_folder)
{
    meta_path_no number = meta_paths_find(&ns->paths, place.folder, is_folder, place.name, place.name_bytes);

    if (number == 0) {
        number = meta_paths_add(&ns->paths, place.folder, is_folder, place.name, place.name_bytes);
        meta_folder_at(&ns->folders, place.folder)->names++;
    }
    meta_path_at(&ns->paths, number)->versions++;
    return number;
}

static bool is_shown(const struct meta_namespace *ns, const struct meta_path *path)
{
    if (path->versions == 0 || path->current == 0)
        return false;
    return !path->is_folder || meta_folder_is_shown(meta_folder_at(&ns->folders, path->current));
}

/* In the order of its folder, or not. false: it was so already. */
static bool order_set(struct meta_namespace *ns, struct meta_folder *folder, meta_path_no number, bool in)
{
    if ((meta_path_at(&ns->paths, number)->height != 0) == in)
        return false;
    if (in)
        meta_order_enter(&ns->paths, &folder->first, number);
    else
        meta_order_leave(&ns->paths, &folder->first, number);
    return true;
}

static void folder_leave(struct meta_namespace *ns, struct meta_folder *folder)
{
    struct meta_path *path = meta_path_at(&ns->paths, folder->path);

    if (path->current == folder->no)
        path->current = 0;
    path->versions--;
    folder->path = 0;
}

static bool folder_stays(const struct meta_namespace *ns, const struct meta_folder *folder)
{
    return folder->made || folder->trash != NULL || meta_folder_is_in_use(ns, folder);
}

/* Removes an empty folder. The caller settles its name afterwards. */
static void folder_drop(struct meta_namespace *ns, struct meta_folder *folder)
{
    if (folder->path != 0)
        folder_leave(ns, folder);
    meta_folders_remove(&ns->folders, folder);
}

/* A name is listed or not, or gone when nothing is left of it. The same may then be true of the folder in which it lies. */
static void path_settle(struct meta_namespace *ns, meta_path_no number)
{
    while (number != 0 && !ns->replaying) {
        const struct meta_path *path = meta_path_at(&ns->paths, number);
        struct meta_folder *folder = meta_folder_at(&ns->folders, path->folder);
        const bool has_changed = order_set(ns, folder, number, is_shown(ns, path));

        if (path->versions == 0) {
            meta_paths_remove(&ns->paths, number);
            if (--folder->names == 0)
                folder->longest = 0;
        } else if (!has_changed) {
            return;
        }
        number = folder->path;
        if (!folder_stays(ns, folder))
            folder_drop(ns, folder);
    }
}

/* To the front: the newest removal. */
static void trash_push(struct meta_namespace *ns, struct meta_path *path, meta_trash_no number)
{
    struct meta_trash *trash = meta_trash_at(ns, number);

    trash->newer = 0;
    trash->older = path->trash;
    if (path->trash != 0)
        meta_trash_at(ns, path->trash)->newer = number;
    path->trash = number;
}

/* The target of a link takes no space on data servers. A hidden sliced version shares nearly all of its own. */
static uint64_t content_bytes(const struct meta_version *version)
{
    const bool is_shared = meta_version_is_sliced(version) && meta_version_is_hidden(version);

    return (version->file.flags & META_FILE_LINK) != 0 || is_shared ? 0 : version->size_bytes;
}

static void count_retained(struct meta_namespace *ns, const struct meta_version *version, int sign)
{
    if (!meta_version_is_retained(ns, version))
        return;
    ns->retained += (uint32_t)sign;
    ns->retained_bytes += sign * (meta_total)content_bytes(version);
}

static void trash_enter(struct meta_namespace *ns, struct meta_version *version, meta_path_no to, uint64_t removed_ms,
                        dfs_time_ns due)
{
    struct meta_path *path = meta_path_at(&ns->paths, to);
    const meta_trash_no number = meta_pool_take(&ns->trash);
    struct meta_trash *trash = meta_trash_at(ns, number);

    trash->version = version->number;
    trash->removed_ms = removed_ms & (UINT64_MAX >> 19);
    trash->shown_s = ns->clock_s;
    trash->due = due;
    trash_push(ns, path, number);
    dfs_heap_item_init(&trash->by_due);
    dfs_heap_set(&ns->due, &trash->by_due, due);
    version->trash = number;
    ns->trash_bytes += content_bytes(version);
    count_retained(ns, version, 1);
}

static void trash_leave(struct meta_namespace *ns, struct meta_version *version)
{
    struct meta_trash *trash;

    if (version->trash == 0)
        return;
    count_retained(ns, version, -1);
    trash = meta_trash_at(ns, version->trash);
    if (trash->newer != 0)
        meta_trash_at(ns, trash->newer)->older = trash->older;
    else
        meta_path_at(&ns->paths, version->path)->trash = trash->older;
    if (trash->older != 0)
        meta_trash_at(ns, trash->older)->newer = trash->newer;
    ns->deferred -= trash->is_deferred;
    trash->is_deferred = false;
    dfs_heap_remove(&ns->due, &trash->by_due);
    meta_pool_give(&ns->trash, version->trash);
    ns->trash_bytes -= content_bytes(version);
    version->trash = 0;
}

static bool is_alias(const struct meta_version *version)
{
    return (version->file.flags & META_FILE_ALIAS) != 0;
}

static void entry_leave(struct meta_namespace *ns, struct meta_version *version)
{
    if ((version->marks & META_VERSION_NEWEST) != 0)
        meta_index_remove(is_alias(version) ? &ns->aliases : &ns->entries, meta_index_hash(version->entry),
                          version->number);
    version->marks &= ~META_VERSION_NEWEST & 0xffu;
    meta_tally_charge(ns, version);
}

/* The version has got a place. It stands for its entry if it is current, or newer than the others in the trash. */
static void entry_enter(struct meta_namespace *ns, struct meta_version *version)
{
    struct meta_version *other = is_alias(version) ? NULL : meta_namespace_entry(ns, version->entry);

    if (ns->replaying || (version->marks & (META_VERSION_SPILLED | META_VERSION_NEWEST)) != 0 ||
        (other != NULL && version->trash != 0 && (other->trash == 0 || other->version > version->version)))
        return;
    if (other != NULL)
        entry_leave(ns, other);
    version->marks |= META_VERSION_NEWEST;
    meta_index_add(is_alias(version) ? &ns->aliases : &ns->entries, meta_index_hash(version->entry), version->number);
}

/* Counts a version that has got a place. */
static void usage_enter(struct meta_namespace *ns, struct meta_version *version)
{
    if (is_alias(version))
        version->size_bytes = (uint64_t)meta_usage_of_name(meta_namespace_entry(ns, version->entry)).bytes;
    meta_tally_version(ns, version, 1);
    meta_tally_charge(ns, version);
}

/* The other names of the file count with the size of its new current version. */
static void aliases_resize(struct meta_namespace *ns, const struct meta_version *version)
{
    struct meta_version *alias = NULL;

    while (!is_alias(version) && (alias = meta_namespace_alias(ns, version->entry, alias)) != NULL) {
        meta_tally_version(ns, alias, -1);
        usage_enter(ns, alias);
    }
}

/* Takes the version from where it is; its name, and implied folders around it, may be gone after. */
static void leave(struct meta_namespace *ns, struct meta_version *version)
{
    const meta_path_no from = version->path;
    struct meta_path *path;

    meta_tally_version(ns, version, -1);
    trash_leave(ns, version);
    version->path = 0;
    meta_tally_charge(ns, version);
    if (from == 0)
        return;
    path = meta_path_at(&ns->paths, from);
    if (path->current == version->number)
        path->current = 0;
    path->versions--;
    path_settle(ns, from);
}

/* Assignments -------------------------------------------------------------------------------------------- */

struct meta_version *meta_namespace_add(struct meta_namespace *ns, const struct dfs_id *file, uint64_t serial)
{
    const meta_version_no number = meta_pool_take(&ns->versions);
    struct meta_version *version = meta_version_at(ns, number);

    DFS_ASSERT(meta_namespace_file(ns, file) == NULL);
    version->number = number;
    version->file.id = *file;
    version->serial = serial & META_SERIAL_MASK;
    meta_index_add(&ns->files, hash_of(file), number);
    if (serial > ns->sequence)
        ns->sequence = serial;
    return version;
}

static void number_set(struct meta_namespace *ns, struct meta_version *version, uint64_t number)
{
    version->version = number;
    if (number > ns->sequence)
        ns->sequence = number;
}

void meta_version_account_set(struct meta_namespace *ns, struct meta_version *version, const char *name,
                              size_t name_bytes)
{
    const struct meta_attributes usual = meta_version_attributes(ns, version);

    DFS_ASSERT(version->owner == 0);
    if (name_bytes > 0)
        version->owner = meta_owners_take(&ns->owners, &usual, meta_accounts_take(&ns->accounts, name, name_bytes));
}

void meta_version_entry_set(struct meta_namespace *ns, struct meta_version *version, uint64_t entry)
{
    if (version->entry != entry)
        entry_leave(ns, version);
    version->entry = entry;
}

void meta_version_attributes_set(struct meta_namespace *ns, struct meta_version *version,
                                 const struct meta_attributes *attributes)
{
    const uint32_t before = version->owner;

    version->owner = meta_owners_take(&ns->owners, attributes, meta_version_account(ns, version));
    version->modified_ns = attributes->modified_ns;
    if (before != 0)
        meta_owners_give(&ns->owners, before);
}

void meta_version_link_set(struct meta_version *version, const char *target, size_t target_bytes)
{
    DFS_ASSERT(version->file.blocks_count == 0 && target_bytes > 0);
    if ((version->file.flags & META_FILE_LINK) != 0)
        return; /* assigned again */
    version->file.flags |= META_FILE_LINK;
    version->file.blocks.target = dfs_alloc(target_bytes);
    memcpy(version->file.blocks.target, target, target_bytes);
    version->size_bytes = target_bytes;
}

void meta_namespace_unname(struct meta_namespace *ns, struct meta_version *version)
{
    if ((version->file.flags & META_FILE_NAMELESS) != 0)
        return;
    entry_leave(ns, version);
    leave(ns, version);
    version->file.flags = (uint8_t)((version->file.flags & ~META_FILE_EXPIRING) | META_FILE_NAMELESS);
    ns->nameless++;
}

/* During a replay an older record gives a version its place back. */
static void name_again(struct meta_namespace *ns, struct meta_version *version)
{
    if ((version->file.flags & META_FILE_NAMELESS) == 0)
        return;
    DFS_ASSERT(ns->replaying);
    version->file.flags &= (uint8_t)~META_FILE_NAMELESS;
    ns->nameless--;
}

/* These functions enter the new place before they leave the old one, because the caller's name may be that of the old path, which goes then. */

void meta_namespace_place(struct meta_namespace *ns, struct meta_version *version, struct meta_place to,
                          uint64_t number)
{
    const meta_path_no path = path_enter(ns, to, false);

    name_again(ns, version);
    leave(ns, version);
    /* During a replay another version may still be flagged as current here; its own assignment comes. */
    meta_path_at(&ns->paths, path)->current = version->number;
    version->path = path;
    number_set(ns, version, number);
    entry_enter(ns, version);
    usage_enter(ns, version);
    aliases_resize(ns, version);
    path_settle(ns, path);
    if (!ns->replaying)
        folders_stretch(ns, to.folder, meta_path_at(&ns->paths, path)->text_bytes);
}

static bool is_in_trash_of(const struct meta_namespace *ns, const struct meta_version *version, struct meta_place at,
                           uint64_t removed_ms)
{
    return version->trash != 0 && meta_trash_at(ns, version->trash)->removed_ms == removed_ms &&
           meta_paths_find(&ns->paths, at.folder, false, at.name, at.name_bytes) == version->path;
}

void meta_namespace_trash(struct meta_namespace *ns, struct meta_version *version, struct meta_place at,
                          uint64_t number, uint64_t removed_ms, dfs_time_ns due)
{
    meta_path_no path;

    number_set(ns, version, number);
    if (is_in_trash_of(ns, version, at, removed_ms))
        return;
    path = path_enter(ns, at, false);
    name_again(ns, version);
    leave(ns, version);
    version->path = path;
    trash_enter(ns, version, path, removed_ms, due);
    entry_enter(ns, version);
    usage_enter(ns, version);
    if (!ns->replaying)
        folders_stretch(ns, at.folder, meta_path_at(&ns->paths, path)->text_bytes);
}

void meta_namespace_folder_place(struct meta_namespace *ns, struct meta_folder *folder, struct meta_place to, bool made)
{
    const meta_path_no from = folder->path;
    const meta_path_no path = path_enter(ns, to, true);
    struct meta_path *there = meta_path_at(&ns->paths, path);

    DFS_ASSERT(folder->no != META_ROOT);
    if (!ns->replaying && there->current != 0 && there->current != folder->no)
        folder_drop(ns, meta_folder_at(&ns->folders, there->current));
    meta_tally_folder(ns, folder, -1);
    if (from != 0)
        folder_leave(ns, folder);
    there->current = folder->no;
    folder->path = path;
    folder->made = made;
    meta_tally_folder(ns, folder, 1);
    if (from != 0 && from != path)
        path_settle(ns, from);
    if (from != 0 && !folder_stays(ns, folder) && !ns->replaying)
        folder_drop(ns, folder);
    path_settle(ns, path);
    if (!ns->replaying && there->text_bytes != 0)
        folders_stretch(ns, to.folder, there->text_bytes + 1u + folder->longest);
}

void meta_namespace_snapshot_drop(struct meta_namespace *ns, struct meta_snapshot *snapshot)
{
    struct meta_folder *folder = meta_folders_find(&ns->folders, snapshot->folder);

    meta_snapshots_remove(&ns->snapshots, snapshot);
    if (ns->replaying || folder == NULL || folder_stays(ns, folder))
        return;
    const meta_path_no path = folder->path;

    folder_drop(ns, folder);
    path_settle(ns, path);
}

void meta_namespace_expiring(struct meta_namespace *ns, struct meta_version *version)
{
    DFS_ASSERT(version->trash != 0);
    version->file.flags |= META_FILE_EXPIRING;
    entry_leave(ns, version);
    leave(ns, version);
}

void meta_namespace_hide(struct meta_namespace *ns, struct meta_version *version)
{
    count_retained(ns, version, -1);
    ns->trash_bytes -= content_bytes(version);
    meta_tally_version(ns, version, -1);
    version->marks |= META_VERSION_HIDDEN;
    usage_enter(ns, version);
    count_retained(ns, version, 1);
    ns->trash_bytes += content_bytes(version);
}

void meta_namespace_due_set(struct meta_namespace *ns, const struct meta_version *version, dfs_time_ns due)
{
    struct meta_trash *trash = meta_trash_at(ns, version->trash);

    count_retained(ns, version, -1);
    ns->deferred -= trash->is_deferred;
    trash->is_deferred = false;
    trash->due = due;
    dfs_heap_set(&ns->due, &trash->by_due, due);
    count_retained(ns, version, 1);
}

void meta_version_note_shown(const struct meta_namespace *ns, const struct meta_version *version)
{
    if (version->trash != 0)
        meta_trash_at(ns, version->trash)->shown_s = ns->clock_s;
}

/* When the clock wraps, the result is too short, which is safe. */
dfs_duration_ns meta_version_unseen_ns(const struct meta_namespace *ns, const struct meta_version *version)
{
    DFS_ASSERT(version->trash != 0);
    const uint16_t seconds = (uint16_t)(ns->clock_s - meta_trash_at(ns, version->trash)->shown_s);

    return seconds == 0 ? 0 : (dfs_duration_ns)(seconds - 1) * DFS_SECONDS;
}

void meta_namespace_defer(struct meta_namespace *ns, const struct meta_version *version)
{
    struct meta_trash *trash = meta_trash_at(ns, version->trash);

    DFS_ASSERT(!trash->is_deferred && !meta_version_is_hidden(version));
    trash->is_deferred = true;
    ns->deferred++;
    dfs_heap_set(&ns->due, &trash->by_due, DFS_NEVER);
}

void meta_namespace_resume(struct meta_namespace *ns)
{
    for (meta_trash_no number = 1; ns->deferred > 0; number++) {
        DFS_ASSERT(number <= ns->trash.used);
        const struct meta_trash *trash = meta_trash_at(ns, number);

        if (trash->version != 0 && trash->is_deferred)
            meta_namespace_due_set(ns, meta_version_at(ns, trash->version), trash->due);
    }
}

/* Each version that became current at a path had a larger number than the one that it replaced, so this is the order of removals too, and no
 * wall clock has a say in it. */
struct removed {
    uint64_t version;
    meta_version_no number;
};

static int compare_removed(const void *a, const void *b)
{
    const struct removed *left = a;
    const struct removed *right = b;

    return (left->version > right->version) - (left->version < right->version);
}

static void trash_sort(struct meta_namespace *ns)
{
    struct removed *all = dfs_alloc_zero_array(ns->trash.count, sizeof *all);
    const struct meta_version *version;
    meta_version_no number = 1;
    uint32_t count = 0;

    while ((version = meta_namespace_each(ns, &number)) != NULL) {
        if (version->trash == 0)
            continue;
        all[count++] = (struct removed){.version = version->version, .number = version->number};
        meta_version_path(ns, version)->trash = 0;
    }
    if (count > 1)
        qsort(all, count, sizeof *all, compare_removed);
    for (uint32_t i = 0; i < count; i++) {
        version = meta_version_at(ns, all[i].number);
        trash_push(ns, meta_path_at(&ns->paths, version->path), version->trash);
    }
    dfs_free(all);
}

/* Every folder is the root, or below it, or was named by a record that a later one has overtaken: then nothing lies in it. */
static bool folders_are_tree(const struct meta_namespace *ns)
{
    const struct meta_folder *folder;
    meta_folder_no no = 0;

    while ((folder = meta_folders_each(&ns->folders, &no)) != NULL) {
        const struct meta_folder *at = folder;
        uint32_t depth = 0;

        while (at->path != 0 && depth++ <= DFS_PATH_BYTES_MAX)
            at = meta_folder_at(&ns->folders, meta_path_at(&ns->paths, at->path)->folder);
        if (at->path != 0)
            return false;
    }
    return true;
}

static bool is_at_its_path(const struct meta_namespace *ns, const struct meta_folder *folder)
{
    return folder->path != 0 && meta_path_at(&ns->paths, folder->path)->current == folder->no;
}

/* Removes names that an older record has made and a newer one has left, and folders whose place another folder has taken. Such a folder was empty then, but during
 * the replay an older record may have put something into it again. That goes first, and the folder with the last of it. */
static void leftovers_drop(struct meta_namespace *ns)
{
    struct meta_folder *folder;
    meta_folder_no no = 0;
    meta_path_no number = 0;

    while ((folder = meta_folders_each(&ns->folders, &no)) != NULL) {
        if (folder->no == META_ROOT || is_at_its_path(ns, folder))
            continue;
        folder->made = false;
        meta_folders_set_trash(&ns->folders, folder, NULL);
    }
    while (meta_paths_each(&ns->paths, &number) != 0) {
        if (meta_path_at(&ns->paths, number)->versions == 0)
            path_settle(ns, number);
    }
    no = 0;
    while ((folder = meta_folders_each(&ns->folders, &no)) != NULL) {
        const meta_path_no path = folder->path;

        if (folder_stays(ns, folder))
            continue;
        folder_drop(ns, folder);
        path_settle(ns, path);
    }
}

static void entries_build(struct meta_namespace *ns)
{
    struct meta_version *version;
    meta_version_no number = 1;

    while ((version = meta_namespace_each(ns, &number)) != NULL) {
        if (version->path != 0)
            entry_enter(ns, version);
    }
}

static void usage_build(struct meta_namespace *ns)
{
    struct meta_version *version;
    meta_version_no number = 1;

    meta_tally_reset(ns);
    while ((version = meta_namespace_each(ns, &number)) != NULL)
        usage_enter(ns, version);
}

bool meta_namespace_replayed(struct meta_namespace *ns)
{
    const struct meta_folder *folder;
    meta_folder_no no = 0;
    meta_path_no number = 0;

    trash_sort(ns);
    if (!folders_are_tree(ns))
        return false;
    ns->replaying = false;
    entries_build(ns);
    usage_build(ns);
    leftovers_drop(ns);
    while ((folder = meta_folders_each(&ns->folders, &no)) != NULL) {
        if (folder->no != META_ROOT && !is_at_its_path(ns, folder))
            return false; /* something lies in a folder that nowhere is */
    }
    while (meta_paths_each(&ns->paths, &number) != 0) {
        path_settle(ns, number);
        folders_stretch(ns, meta_path_at(&ns->paths, number)->folder,
                        (size_t)meta_path_at(&ns->paths, number)->text_bytes +
                            meta_path_at(&ns->paths, number)->is_folder);
    }
    return true;
}

void meta_namespace_drop(struct meta_namespace *ns, struct meta_version *version)
{
    DFS_ASSERT(version->file.blocks_count == 0);
    entry_leave(ns, version);
    leave(ns, version);
    if ((version->file.flags & META_FILE_NAMELESS) != 0)
        ns->nameless--;
    if (version->owner != 0)
        meta_owners_give(&ns->owners, version->owner);
    if ((version->file.flags & META_FILE_LINK) != 0)
        dfs_free(version->file.blocks.target);
    meta_index_remove(&ns->files, hash_of(&version->file.id), version->number);
    meta_pool_give(&ns->versions, version->number);
}

/* Nothing is put in order any more: what a replay has left half done may not even be a tree. */
static void folders_close(struct meta_namespace *ns)
{
    struct meta_folder *folder;
    meta_folder_no no = 0;
    meta_path_no number = 0;

    while (meta_paths_each(&ns->paths, &number) != 0) {
        meta_path_at(&ns->paths, number)->height = 0;
        meta_paths_remove(&ns->paths, number);
    }
    while ((folder = meta_folders_each(&ns->folders, &no)) != NULL) {
        folder->names = 0;
        folder->first = 0;
        if (folder->no != META_ROOT)
            meta_folders_remove(&ns->folders, folder);
    }
}

void meta_namespace_close(struct meta_namespace *ns)
{
    struct meta_version *version;
    meta_version_no number = 1;

    if (ns->versions.entry_bytes == 0)
        return; /* zeroed */
    ns->replaying = true;
    while ((version = meta_namespace_each(ns, &number)) != NULL)
        meta_namespace_drop(ns, version);
    folders_close(ns);
    meta_rows_close(&ns->rows, &ns->owners);
    meta_snapshots_close(&ns->snapshots);
    dfs_heap_close(&ns->due);
    meta_index_close(&ns->files);
    meta_index_close(&ns->entries);
    meta_index_close(&ns->aliases);
    meta_pool_close(&ns->versions);
    meta_pool_close(&ns->trash);
    meta_paths_close(&ns->paths);
    meta_folders_close(&ns->folders);
    meta_owners_close(&ns->owners);
    meta_accounts_close(&ns->accounts);
}

/* Soundness ---------------------------------------------------------------------------------------------- */

/* Where a version says that it is, it is. Once a replay is over every version is its path's current one or in its trash. */
static bool version_is_sound(const struct meta_namespace *ns, const struct meta_version *version)
{
    const struct meta_path *path = meta_version_path(ns, version);

    if ((version->file.flags & (META_FILE_NAMELESS | META_FILE_EXPIRING)) != 0)
        return path == NULL && version->trash == 0;
    if (version->version > ns->sequence || version->serial > ns->sequence || path == NULL)
        return false;
    const struct meta_version *file = is_alias(version) ? meta_namespace_entry(ns, version->entry) : NULL;

    if (is_alias(version) && (version->trash != 0 || file == NULL || file->trash != 0))
        return false;
    if (version->trash == 0)
        return path->current == version->number && path->height != 0;
    return path->current != version->number && meta_trash_at(ns, version->trash)->version == version->number;
}

/* Versions of a path as it counts them: what is current, and its trash, in both directions. */
static bool path_is_sound(const struct meta_namespace *ns, const struct meta_path *path, uint64_t *trash)
{
    uint32_t count = path->current != 0;
    meta_trash_no newer = 0;

    for (meta_trash_no no = path->trash; no != 0; no = meta_trash_at(ns, no)->older) {
        if (meta_trash_at(ns, no)->newer != newer || count++ > path->versions)
            return false;
        newer = no;
        (*trash)++;
    }
    return count == path->versions && (path->height != 0) == (path->current != 0);
}

/* Each folder lies where its path says, and shows and counts what lies in it. */
static bool folders_are_sound(const struct meta_namespace *ns)
{
    const struct meta_folder *folder;
    meta_folder_no no = 0;
    meta_path_no number = 0;
    uint64_t names = 0;
    uint64_t shown = 0;

    if (!folders_are_tree(ns))
        return false;
    while (meta_paths_each(&ns->paths, &number) != 0) {
        const struct meta_path *path = meta_path_at(&ns->paths, number);

        if ((path->height != 0) != is_shown(ns, path))
            return false;
        names++;
        shown += path->height != 0;
    }
    while ((folder = meta_folders_each(&ns->folders, &no)) != NULL) {
        const struct meta_path *path = folder->path == 0 ? NULL : meta_path_at(&ns->paths, folder->path);
        const uint32_t count = meta_order_count(&ns->paths, folder->first);

        if (count > shown || folder->names > names || (path == NULL) != (folder->no == META_ROOT) ||
            (path != NULL && (path->current != folder->no || path->versions != 1 || !folder_stays(ns, folder))))
            return false;
        shown -= count;
        names -= folder->names;
    }
    return names == 0 && shown == 0;
}

bool meta_namespace_is_sound(const struct meta_namespace *ns)
{
    uint64_t versions = 0;
    uint64_t trash = 0;
    meta_total trash_bytes = 0;
    meta_version_no number = 1;
    const struct meta_version *version;

    if (!meta_paths_is_sound(&ns->paths) || !meta_index_is_sound(&ns->files) || !meta_index_is_sound(&ns->entries) ||
        !meta_index_is_sound(&ns->aliases) || !folders_are_sound(ns) || !meta_tally_is_sound(ns))
        return false;
    while ((version = meta_namespace_each(ns, &number)) != NULL) {
        const struct meta_path *path = meta_version_path(ns, version);

        versions++;
        trash_bytes += version->trash != 0 ? content_bytes(version) : 0;
        if (!version_is_sound(ns, version))
            return false;
        /* Each path once: by its current version, or by the one that was removed last. */
        if (path != NULL &&
            (path->current == version->number || (path->current == 0 && path->trash == version->trash)) &&
            !path_is_sound(ns, path, &trash))
            return false;
    }
    return versions == ns->versions.count && versions == ns->files.count && trash == ns->trash.count &&
           trash_bytes == ns->trash_bytes;
}
