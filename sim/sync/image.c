#include "sim/sync/image.h"

#include "core/base/assert.h"
#include "core/base/hash.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/copies/copymap.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/slices.h"
#include "core/meta/persist/versions.h"
#include "core/meta/state/order.h"
#include "core/wire/acl.h"
#include "sim/replicas/snapshots.h"
#include "sim/replicas/stored.h"

#include <stdarg.h>
#include <stdlib.h>

void trees_store_init(struct trees_store *store, struct sim_run *run, const char *stream)
{
    *store = (struct trees_store){.run = run, .stream = sim_world_stream(stream)};
    dfs_arena_init(&store->arena, SIZE_MAX);
    sim_tree_names_init(&store->texts);
    dfs_map_init(&store->contents, offsetof(struct trees_content, file), sizeof(struct dfs_id), 0);
}

void trees_store_close(struct trees_store *store)
{
    dfs_map_close(&store->contents);
    sim_tree_names_close(&store->texts);
    dfs_arena_close(&store->arena);
}

uint64_t trees_draw(struct trees_store *store, uint64_t count)
{
    return sim_below(sim_world_draw_of(store->run->world, store->stream, store->draws++), count);
}

/* Texts ------------------------------------------------------------------------------------------------------------ */

const char *trees_text(struct trees_store *store, const char *format, ...)
{
    char text[DFS_XATTRS_TEXT_BYTES + 1];
    va_list arguments;

    va_start(arguments, format);
    const size_t bytes = (size_t)vsnprintf(text, sizeof text, format, arguments);

    va_end(arguments);
    DFS_ASSERT(bytes < sizeof text);
    return sim_tree_names_keep(&store->texts, text, bytes);
}

/* For arrays of texts, and of structs that begin with one. */
static int by_text(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

const char *trees_xattrs(struct trees_store *store, struct dfs_text xattrs, unsigned classes, uint32_t mode)
{
    const char *sorted = sim_tree_names_keep(&store->texts, "", 0);
    const char *parts[DFS_XATTRS_MAX];
    struct dfs_xattrs_text selected;
    size_t count = 0;

    dfs_xattrs_select(xattrs, classes, mode, &selected);
    for (uint32_t from = 0, i = 0; i < selected.count; i++) {
        if (selected.at[i] != ';')
            continue;
        selected.at[i] = '\0';
        parts[count++] = selected.at + from;
        from = i + 1;
    }
    qsort(parts, count, sizeof *parts, by_text);
    for (size_t i = 0; i < count; i++)
        sorted = trees_text(store, "%s%s;", sorted, parts[i]);
    return sorted;
}

const char *trees_parent(struct trees_store *store, const char *path)
{
    size_t bytes = strlen(path) - (path[0] != '\0');

    while (bytes > 0 && path[bytes - 1] != '/')
        bytes--;
    return sim_tree_names_keep(&store->texts, path, bytes);
}

const char *trees_twin(struct trees_store *store, const char *path)
{
    return path[0] != '\0' && dfs_tree_is_directory(path) ? sim_tree_names_keep(&store->texts, path, strlen(path) - 1)
                                                          : trees_text(store, "%s/", path);
}

/* Contents --------------------------------------------------------------------------------------------------------- */

static struct trees_content *content_add(struct trees_store *store, const struct dfs_id *file, uint64_t size)
{
    struct trees_content *content = dfs_arena_take(&store->arena, 1, sizeof *content);

    content->file = *file;
    content->size = content->key = size;
    content->bytes = dfs_arena_take(&store->arena, size + 1, 1);
    content->places = dfs_arena_take(&store->arena, size / TREES_PAGE_BYTES + 1, sizeof *content->places);
    dfs_map_insert(&store->contents, content);
    return content;
}

struct trees_content *trees_content_new(struct trees_store *store, const uint8_t *bytes, uint64_t size)
{
    static const uint8_t zeros[TREES_PAGE_BYTES];
    struct dfs_id file = {{0}};

    (void)snprintf((char *)file.bytes, sizeof file.bytes, "%u", (unsigned)++store->serial);
    struct trees_content *content = content_add(store, &file, size);

    content->key = sim_mix(size, store->serial);
    if (bytes != NULL)
        memcpy(content->bytes, bytes, size);
    for (uint64_t at = 0; at < size; at += TREES_PAGE_BYTES) {
        if (memcmp(content->bytes + at, zeros, dfs_min(TREES_PAGE_BYTES, size - at)) != 0)
            content->places[at / TREES_PAGE_BYTES] = store->serial;
    }
    return content;
}

static struct trees_content *content_of(struct trees_store *store, const struct dfs_meta *meta,
                                        const struct meta_version *version)
{
    struct trees_content *content = dfs_map_find(&store->contents, &version->file.id);
    struct meta_slice slice;

    if (content != NULL)
        return content;
    content = content_add(store, &version->file.id, version->size_bytes);
    if (!sim_read_from_disks(store->run, meta, version, content->bytes))
        content->bytes = NULL;
    for (struct meta_slices slices = meta_slices_of(meta, version, 0, UINT64_MAX); meta_slices_next(&slices, &slice);) {
        struct dfs_block_id id;

        meta_block_id(meta, slice.block, &id);
        const uint64_t place = sim_mix(dfs_hash64(id.index, &id.file, sizeof id.file), slice.offset - slice.skip);

        content->key = sim_mix(sim_mix(content->key, place), sim_mix(slice.offset, slice.length));
        for (uint64_t i = slice.offset / TREES_PAGE_BYTES; i * TREES_PAGE_BYTES < slice.offset + slice.length; i++)
            content->places[i] += place;
    }
    return content;
}

struct dfs_spans_list trees_content_spans(const struct trees_content *content)
{
    struct dfs_spans_list spans = {NULL, 0};

    for (uint64_t at = 0; at < content->size; at += TREES_PAGE_BYTES) {
        if (content->places[at / TREES_PAGE_BYTES] != 0)
            dfs_spans_add(&spans, at, dfs_min(at + TREES_PAGE_BYTES, content->size));
    }
    return spans;
}

uint64_t trees_content_beyond(const struct trees_content *content, const struct trees_content *base)
{
    uint64_t bytes = 0;

    for (uint64_t at = 0; at < content->size; at += TREES_PAGE_BYTES) {
        const uint64_t end = dfs_min(at + TREES_PAGE_BYTES, content->size);
        const uint64_t place = content->places[at / TREES_PAGE_BYTES];

        if (place != 0 && (base == NULL || base->size < end || base->places[at / TREES_PAGE_BYTES] != place))
            bytes += end - at;
    }
    return bytes;
}

bool trees_content_equal(const struct trees_content *a, const struct trees_content *b)
{
    return a == b || (a != NULL && b != NULL && a->size == b->size &&
                      (a->bytes == NULL || b->bytes == NULL || memcmp(a->bytes, b->bytes, a->size) == 0));
}

/* Images ----------------------------------------------------------------------------------------------------------- */

const struct dfs_meta *trees_leader(const struct sim_run *run)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);

    return meta != NULL && meta_is_serving(meta) ? meta : NULL;
}

static struct trees_inode inode_of(struct trees_store *store, enum dfs_kind kind, uint64_t number,
                                   struct meta_attributes has)
{
    return (struct trees_inode){
        .kind = kind,
        .number = number,
        .attributes = {.mode = has.mode, .uid = has.uid, .gid = has.gid, .modified_ns = has.modified_ns},
        .xattrs = trees_xattrs(store, (struct dfs_text){has.xattrs, has.xattrs_bytes}, DFS_XATTRS_ALL, has.mode)};
}

static void add_file(struct trees_store *store, const struct dfs_meta *meta, const struct meta_version *version,
                     const char *path, struct trees_image *image)
{
    struct trees_inode is =
        inode_of(store, meta_version_kind(version), version->entry, meta_version_attributes(meta->ns, version));
    struct dfs_w_property properties[DFS_PROPERTIES_MAX];
    struct sim_facts facts = {.properties = 0};

    sim_facts_properties(&facts, properties, meta_version_properties(meta, version, properties));
    is.properties = facts.properties;
    if (is.kind == DFS_KIND_FILE)
        is.content = content_of(store, meta, version);
    if (is.kind == DFS_KIND_LINK)
        is.target = sim_tree_names_keep(&store->texts, version->file.blocks.target, version->size_bytes);
    trees_image_add(image, path, &is);
}

static void add_directory(struct trees_store *store, const struct dfs_meta *meta, const struct meta_folder *folder,
                          const char *path, struct trees_image *image)
{
    const struct meta_namespace *ns = meta->ns;
    struct trees_inode is = inode_of(store, DFS_KIND_FOLDER, folder->entry, folder->attributes);

    is.is_implied = meta_folder_is_implied(folder);
    trees_image_add(image, path, &is);
    for (const struct meta_path *at = meta_order_at_least(&ns->paths, folder->first, "", 0); at != NULL;
         at = meta_order_next(&ns->paths, at)) {
        const char *below =
            trees_text(store, "%s%.*s%s", path, (int)at->text_bytes, at->text, at->is_folder ? "/" : "");

        if (at->is_folder)
            add_directory(store, meta, meta_folder_at(&ns->folders, at->current), below, image);
        else if (!meta_version_is_reserved(meta_path_current(ns, at)))
            add_file(store, meta, meta_path_current(ns, at), below, image);
    }
}

void trees_image_read(struct trees_store *store, const struct dfs_meta *meta, const char *root,
                      struct trees_image *image)
{
    const struct meta_folder *top = meta_namespace_folder(meta->ns, root, strlen(root));

    trees_image_clear(image);
    if (top != NULL && meta_folder_is_shown(top))
        add_directory(store, meta, top, trees_text(store, "%s", ""), image);
}

void trees_image_add(struct trees_image *image, const char *path, const struct trees_inode *is)
{
    DFS_ASSERT(image->count == 0 || strcmp(image->entries[image->count - 1].path, path) < 0);
    image->entries = dfs_grow_array(image->entries, image->count, sizeof *image->entries);
    image->entries[image->count++] = (struct trees_entry){path, *is};
}

void trees_image_assign(struct trees_image *image, const struct trees_image *from)
{
    trees_image_clear(image);
    TREES_EACH (entry, from)
        trees_image_add(image, entry->path, &entry->is);
}

void trees_image_clear(struct trees_image *image)
{
    dfs_free(image->entries);
    *image = (struct trees_image){NULL, 0};
}

const struct trees_inode *trees_image_find(const struct trees_image *image, const char *path)
{
    const struct trees_entry *entry =
        image->count == 0 ? NULL : bsearch(&path, image->entries, image->count, sizeof *entry, by_text);

    return entry != NULL ? &entry->is : NULL;
}

bool trees_inode_same(const struct trees_inode *a, const struct trees_inode *b)
{
    if (a == NULL || b == NULL)
        return a == b;
    return a->number == b->number && a->content == b->content && a->target == b->target && a->xattrs == b->xattrs &&
           a->properties == b->properties && a->attributes.mode == b->attributes.mode &&
           a->attributes.uid == b->attributes.uid && a->attributes.gid == b->attributes.gid &&
           a->attributes.modified_ns == b->attributes.modified_ns;
}

const char *trees_image_change(const struct trees_image *a, const struct trees_image *b)
{
    const char *path = NULL;

    TREES_EACH (entry, a)
        path = trees_inode_same(&entry->is, trees_image_find(b, entry->path)) ? path : entry->path;
    TREES_EACH (entry, b)
        path = trees_image_find(a, entry->path) != NULL ? path : entry->path;
    return path;
}
