/* Each draw is a statement of its own, because the order of evaluation within an expression is unspecified. */
#include "sim/sync/change.h"

#include "core/base/assert.h"
#include "core/base/minmax.h"
#include "core/wire/acl.h"

#define TRIES_MAX 20
#define NAMES_MAX 4 /* of an inode, so that two local copies can share it */
#define KIND(NAME) (1u << DFS_KIND_##NAME)
#define NO_DIRECTORY (KIND(FILE) | KIND(LINK) | KIND(FIFO))
#define ONE_OF(change, array) (array)[draw(change, sizeof(array) / sizeof *(array))]

struct change {
    struct trees_editor *editor;
    struct trees_client *client;
    struct trees_store *store;
    struct trees_disk *disk; /* NULL: the tree is in the cluster */
    const char *root;
    const struct trees_image *image;
};

static uint64_t draw(const struct change *change, uint64_t count)
{
    return trees_draw(change->store, count);
}

static struct dfs_text full(const struct change *change, const char *path)
{
    char joined[DFS_TREE_PATH_BYTES];

    return dfs_text_of(trees_text(change->store, "%s", dfs_tree_path(change->root, path, joined)));
}

static uint8_t kind_of(const char *path)
{
    return dfs_tree_is_directory(path) ? DFS_KIND_FOLDER : DFS_KIND_FILE;
}

static const struct trees_entry *any(const struct change *change, unsigned kinds)
{
    const struct trees_entry *chosen = NULL;
    uint64_t count = 0;

    TREES_EACH (entry, change->image) {
        if ((kinds >> entry->is.kind & 1) != 0 && draw(change, ++count) == 0)
            chosen = entry;
    }
    return chosen;
}

/* NULL: the drawn name is taken. Some names sort between a file and the directory of the same name. */
static const char *free_path(const struct change *change, bool is_directory)
{
    static const char *const names[] = {"a", "a-", "a.b", "a0", "b", "c", "d", "e"};
    const char *vacated = change->editor->vacated;
    const char *parent = any(change, KIND(FOLDER))->path;
    const char *path = trees_text(change->store, "%s%s", parent, ONE_OF(change, names));

    if (vacated != NULL && draw(change, 2) == 0 &&
        trees_image_find(change->image, trees_parent(change->store, vacated)) != NULL)
        path = vacated;
    const size_t bytes = strlen(change->root) + 1 + strlen(path);

    if (change->editor->makes_long_paths && !dfs_tree_is_directory(path) && bytes < DFS_PATH_BYTES_MAX &&
        draw(change, 12) == 0)
        path = trees_text(change->store, "%s%0*d", path, (int)(DFS_PATH_BYTES_MAX - bytes), 0);
    if (dfs_tree_is_directory(path) != is_directory)
        path = trees_twin(change->store, path);
    if ((!change->editor->makes_twins || change->disk != NULL) &&
        trees_image_find(change->image, trees_twin(change->store, path)) != NULL)
        return NULL;
    return trees_image_find(change->image, path) == NULL ? path : NULL;
}

static struct dfs_w_attributes any_attributes(const struct change *change, enum dfs_kind kind)
{
    static const uint32_t of_files[] = {0644, 0644, 0600, 0660, 0444, 0755, 04755};
    static const uint32_t of_directories[] = {0755, 0755, 0700, 0770, 02775, 0555};
    struct dfs_w_attributes attributes = {.mode = 0777, .modified_ns = ++change->store->serial * DFS_SECONDS + 1};

    if (kind != DFS_KIND_LINK)
        attributes.mode = kind == DFS_KIND_FOLDER ? ONE_OF(change, of_directories) : ONE_OF(change, of_files);
    attributes.uid = 1000 + (uint32_t)draw(change, 2);
    attributes.gid = 100 + (uint32_t)draw(change, 2);
    return attributes;
}

/* Content ---------------------------------------------------------------------------------------------------------- */

/* New bytes or a hole in one range, and around it the bytes of `base`, or holes. */
struct edit {
    const struct trees_content *base;
    uint64_t size;
    struct dfs_w_patch range;
    struct dfs_w_attributes attributes;
};

static void write_local(const struct change *change, const char *path, const struct edit *edit, const uint8_t *bytes)
{
    struct trees_file *file = trees_disk_find(change->disk, change->root, path);

    if (file == NULL) {
        file = trees_disk_inode(change->disk,
                                &(struct trees_inode){.kind = DFS_KIND_FILE, .attributes = edit->attributes});
        (void)trees_disk_link(change->disk, change->root, path, file);
    }
    file->is.content = trees_content_new(change->store, bytes, edit->size);
    file->is.attributes.modified_ns = edit->attributes.modified_ns;
    memset(&file->origin, 0, sizeof file->origin);
}

static void write_remote(const struct change *change, const char *path, const struct edit *edit, uint8_t *bytes)
{
    const uint64_t kept = edit->base != NULL ? dfs_min(edit->base->size, edit->size) : 0;
    const struct dfs_w_patch all[] = {
        {0, dfs_min(kept, edit->range.from), DFS_PATCH_CLONE}, edit->range, {edit->range.to, kept, DFS_PATCH_CLONE}};
    const uint64_t count = edit->range.source == DFS_PATCH_UPLOAD ? edit->range.to - edit->range.from : 0;
    struct dfs_w_patch patches[3];
    struct dfs_w_source sources[2];
    struct dfs_client_put put = {.path = full(change, path).at,
                                 .size_bytes = count,
                                 .ack = DFS_ACK_ALL,
                                 .durability = DFS_DURABILITY_SYNC,
                                 .sets = edit->base != NULL || draw(change, 6) == 0 ? DFS_SETS_MODIFIED : DFS_SETS_ALL,
                                 .attributes = edit->attributes,
                                 .is_patch = count < edit->size,
                                 .edit.least_bytes = count < edit->size ? edit->size : 0,
                                 .patches = patches,
                                 .sources = sources};

    for (size_t i = 0; i < 3 && put.is_patch; i++) {
        if (all[i].from >= all[i].to || all[i].source == DFS_PATCH_HOLE)
            continue;
        patches[put.patches_count++] = all[i];
        if (all[i].source == DFS_PATCH_CLONE && edit->base != NULL)
            sources[put.sources_count++] =
                (struct dfs_w_source){edit->base->file, all[i].from, all[i].to - all[i].from};
    }
    trees_client_send(change->client, 0, DFS_CLIENT_PUT, &put,
                      &(struct dfs_sync_data){.bytes = bytes + edit->range.from, .count = count});
}

static bool write_file(const struct change *change, const char *path, const struct edit *edit)
{
    if (path == NULL || (edit->base != NULL && (edit->base->is_lost || edit->base->bytes == NULL)))
        return false;
    uint8_t *bytes = dfs_arena_take(&change->store->arena, edit->size + 1, 1);
    const uint64_t key = ++change->store->serial;

    if (edit->base != NULL)
        memcpy(bytes, edit->base->bytes, dfs_min(edit->base->size, edit->size));
    for (uint64_t at = edit->range.from; at < edit->range.to; at++)
        bytes[at] = edit->range.source == DFS_PATCH_UPLOAD ? (uint8_t)(sim_mix(key, at) | 1) : 0;
    if (change->disk != NULL)
        write_local(change, path, edit, bytes);
    else
        write_remote(change, path, edit, bytes);
    return true;
}

static uint64_t any_size(const struct change *change)
{
    const uint64_t most = change->editor->size_bytes;

    return draw(change, 8) == 0 ? 0 : draw(change, 1 + (draw(change, 2) == 0 ? most : most / 10));
}

static struct dfs_w_patch any_range(const struct change *change, uint64_t size)
{
    const uint64_t pages = size / TREES_PAGE_BYTES + 1;
    const uint64_t from = draw(change, pages) * TREES_PAGE_BYTES;
    const uint64_t to = from + (1 + draw(change, pages / 3 + 1)) * TREES_PAGE_BYTES;

    return (struct dfs_w_patch){from, dfs_min(to, size), draw(change, 5) == 0 ? DFS_PATCH_HOLE : DFS_PATCH_UPLOAD};
}

static bool add_file(const struct change *change)
{
    const bool implies = change->disk == NULL && draw(change, 6) == 0;
    const char *path = free_path(change, implies);
    struct edit edit = {.size = any_size(change)};

    edit.attributes = any_attributes(change, DFS_KIND_FILE);
    edit.range =
        draw(change, 5) == 0 ? any_range(change, edit.size) : (struct dfs_w_patch){0, edit.size, DFS_PATCH_UPLOAD};
    return write_file(change, path != NULL && implies ? trees_text(change->store, "%sa", path) : path, &edit);
}

static bool edit_file(const struct change *change)
{
    const struct trees_entry *file = any(change, KIND(FILE));

    if (file == NULL)
        return false;
    struct edit edit = {.base = file->is.content, .attributes = any_attributes(change, DFS_KIND_FILE)};

    edit.size = draw(change, 3) == 0 ? any_size(change) : edit.base->size;
    edit.range = any_range(change, edit.size);
    if (change->disk == NULL && draw(change, 3) == 0) /* only the content shows this edit */
        edit.attributes = file->is.attributes;
    return write_file(change, file->path, &edit);
}

static bool clone_file(const struct change *change)
{
    const struct trees_entry *file = any(change, KIND(FILE));

    if (file == NULL)
        return false;
    const struct edit edit = {
        .base = file->is.content, .size = file->is.content->size, .attributes = file->is.attributes};

    return write_file(change, free_path(change, false), &edit);
}

/* Names ------------------------------------------------------------------------------------------------------------ */

static bool make(const struct change *change, const char *path, enum dfs_kind kind)
{
    struct trees_inode is = {.kind = kind, .attributes = any_attributes(change, kind)};

    if (path == NULL)
        return false;
    if (kind == DFS_KIND_LINK)
        is.target = trees_text(change->store, "../%u", (unsigned)draw(change, 3));
    if (change->disk != NULL)
        (void)trees_disk_link(change->disk, change->root, path, trees_disk_inode(change->disk, &is));
    else if (kind == DFS_KIND_FIFO)
        TREES_REQUEST(change->client, MAKE_SPECIAL, make_special, .path = full(change, path), .kind = DFS_KIND_FIFO,
                      .attributes = is.attributes);
    else
        TREES_REQUEST(change->client, MAKE, make, .path = full(change, path), .kind = (uint8_t)kind,
                      .attributes = is.attributes, .target = dfs_text_of(is.target != NULL ? is.target : ""));
    return true;
}

static bool add_directory(const struct change *change)
{
    return make(change, free_path(change, true), DFS_KIND_FOLDER);
}

static bool add_special(const struct change *change)
{
    const char *path = free_path(change, false);

    return make(change, path, draw(change, 3) == 0 ? DFS_KIND_FIFO : DFS_KIND_LINK);
}

static bool add_link(const struct change *change)
{
    const struct trees_entry *file = any(change, draw(change, 4) == 0 ? NO_DIRECTORY : KIND(FILE));
    const char *path = free_path(change, false);
    uint32_t names = 0;

    if (file == NULL || path == NULL)
        return false;
    TREES_EACH (entry, change->image)
        names += entry->is.number == file->is.number;
    if (names >= NAMES_MAX)
        return false;
    if (change->disk != NULL)
        (void)trees_disk_link(change->disk, change->root, path,
                              trees_disk_find(change->disk, change->root, file->path));
    else
        TREES_REQUEST(change->client, LINK, link, .path = full(change, file->path), .to_path = full(change, path));
    return true;
}

static bool rename_entry(const struct change *change)
{
    const struct trees_entry *entry = any(change, draw(change, 3) == 0 ? NO_DIRECTORY : KIND(FOLDER));
    const char *to = entry != NULL ? free_path(change, entry->is.kind == DFS_KIND_FOLDER) : NULL;

    if (to == NULL || trees_is_within(to, entry->path))
        return false;
    change->editor->vacated = entry->path;
    if (change->disk != NULL)
        trees_disk_move(change->disk, change->root, entry->path, to);
    else
        TREES_REQUEST(change->client, RENAME, rename, .path = full(change, entry->path), .kind = kind_of(entry->path),
                      .to_path = full(change, to));
    return true;
}

/* A directory goes with its contents, deepest first. */
static bool remove_entry(const struct change *change)
{
    const char *top = any(change, NO_DIRECTORY | KIND(FOLDER))->path;

    if (top[0] == '\0')
        return false;
    change->editor->vacated = top;
    if (change->disk != NULL)
        trees_disk_move(change->disk, change->root, top, NULL);
    for (size_t i = change->image->count; change->disk == NULL && i-- > 0;) {
        const char *path = change->image->entries[i].path;

        if (trees_is_within(path, top))
            TREES_REQUEST(change->client, UNLINK, unlink, .path = full(change, path), .kind = kind_of(path));
    }
    return true;
}

/* Attributes ------------------------------------------------------------------------------------------------------- */

static bool set_attributes(const struct change *change)
{
    const struct trees_entry *entry = any(change, NO_DIRECTORY | KIND(FOLDER));
    const struct dfs_w_attributes drawn = any_attributes(change, entry->is.kind);
    const uint32_t sets = 1u << draw(change, 4);

    if (change->disk == NULL) {
        TREES_REQUEST(change->client, SET_ATTRIBUTES, set_attributes, .path = full(change, entry->path),
                      .kind = kind_of(entry->path), .sets = sets, .attributes = drawn);
        return true;
    }
    struct trees_inode *is = &trees_disk_find(change->disk, change->root, entry->path)->is;

    is->attributes = drawn;
    if (sets != DFS_SETS_MODIFIED)
        is->attributes.modified_ns = entry->is.attributes.modified_ns;
    is->xattrs = trees_xattrs(change->store, dfs_text_of(is->xattrs), DFS_XATTRS_ALL, drawn.mode);
    return true;
}

static bool set_xattr(const struct change *change)
{
    static const char *const names[] = {"user.a",
                                        "user.b",
                                        "trusted.a",
                                        DFS_XATTR_CAPABILITY,
                                        DFS_XATTR_ACCESS_ACL,
                                        DFS_XATTR_ACCESS_ACL,
                                        DFS_XATTR_DEFAULT_ACL,
                                        DFS_XATTR_DEFAULT_ACL};
    const char *name = ONE_OF(change, names);
    const uint8_t user = (uint8_t)(1 + draw(change, 3));
    /* u::rwx, u:USER:rw-, g::---, m::rwx, o::---, which serves as any other value too */
    const uint8_t value[][4] = {{2},
                                {1, 0, 7},
                                {255, 255, 255, 255},
                                {2, 0, 6},
                                {user},
                                {4, 0, 0},
                                {255, 255, 255, 255},
                                {16, 0, 7},
                                {255, 255, 255, 255},
                                {32, 0, 0},
                                {255, 255, 255, 255}};
    const struct trees_entry *entry = any(change, (strcmp(name, DFS_XATTR_DEFAULT_ACL) != 0 ? KIND(FILE) : 0) |
                                                      (strcmp(name, DFS_XATTR_CAPABILITY) != 0 ? KIND(FOLDER) : 0));
    struct dfs_xattrs_text one;
    struct dfs_xattrs_text all;
    struct dfs_xattr old;

    if (entry == NULL || (dfs_xattr_class(name) == DFS_XATTRS_ACL && !change->editor->makes_acls))
        return false;
    const bool removes = dfs_xattrs_find(dfs_text_of(entry->is.xattrs), name, &old) && draw(change, 3) != 0;
    const enum dfs_xattr_action action = removes ? DFS_XATTR_REMOVE : DFS_XATTR_SET;
    const enum dfs_status status = dfs_xattr_encode(name, value, removes ? 0 : sizeof value, &one);

    DFS_ASSERT(status == DFS_OK);
    if (change->disk == NULL)
        TREES_REQUEST(change->client, SET_XATTR, set_xattr, .path = full(change, entry->path),
                      .kind = kind_of(entry->path), .action = (uint8_t)action, .xattr = dfs_xattrs_view(&one));
    else if (dfs_xattrs_change(dfs_text_of(entry->is.xattrs), dfs_xattrs_view(&one), action, &all) == DFS_OK)
        trees_disk_find(change->disk, change->root, entry->path)->is.xattrs =
            trees_xattrs(change->store, dfs_xattrs_view(&all), DFS_XATTRS_ALL, entry->is.attributes.mode);
    return true;
}

static bool set_property(const struct change *change)
{
    static const char *const values[] = {"", "one", "two"};
    const struct trees_entry *file = any(change, KIND(FILE));
    struct dfs_w_property property = {.name = dfs_text_of(draw(change, 2) == 0 ? "color" : "shape")};

    if (file == NULL || change->disk != NULL)
        return false;
    property.value = dfs_text_of(ONE_OF(change, values));
    TREES_REQUEST(change->client, SET_PROPERTIES, set_properties, .path = full(change, file->path),
                  .properties = &property, .properties_count = 1);
    return true;
}

void trees_change(struct trees_editor *editor, const struct dfs_sync_tree *tree, const struct trees_image *image,
                  enum trees_season season)
{
    static const struct {
        bool (*make)(const struct change *change);
        uint64_t weights[TREES_SEASONS];
    } kinds[] = {{add_file, {3, 8, 1}},      {add_directory, {2, 4, 0}}, {add_special, {1, 2, 0}},
                 {add_link, {2, 3, 0}},      {clone_file, {2, 1, 0}},    {edit_file, {4, 1, 2}},
                 {rename_entry, {5, 0, 12}}, {remove_entry, {4, 0, 3}},  {set_attributes, {2, 0, 0}},
                 {set_xattr, {3, 4, 0}},     {set_property, {1, 1, 0}}};
    struct trees_disk *disk = editor->client.disk;
    const struct change change = {
        editor, &editor->client, disk->store, tree->site == DFS_SITE_LOCAL ? disk : NULL, tree->path, image};
    bool is_made = image->count == 0 && make(&change, "", DFS_KIND_FOLDER);

    for (int tries = 0; tries < TRIES_MAX && !is_made; tries++) {
        uint64_t total = kinds[0].weights[season];
        size_t chosen = 0;

        for (size_t i = 1; i < sizeof kinds / sizeof *kinds; i++) {
            const uint64_t weight = (editor->shunned >> i & 1) != 0 ? 0 : kinds[i].weights[season];

            total += weight;
            chosen = draw(&change, total) < weight ? i : chosen;
        }
        is_made = kinds[chosen].make(&change);
    }
}
