#include "sim/sync/disk.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/wire/acl.h"
#include "sim/replicas/snapshots.h"

#define PAGE_ENTRIES_MAX 6
#define SYNC_ONE_IN 6 /* new files of a mirror */

struct trees_name {
    const char *path; /* with its root */
    struct trees_file *file;
};

struct trees_stage {
    const char *root;
    struct dfs_w_origin origin;
    uint64_t size;
    uint8_t *bytes;   /* NULL: it has ended */
    uint8_t *durable; /* as of the last MARK; NULL: there was none */
    uint64_t mark;
    bool is_open;
};

void trees_disk_init(struct trees_disk *disk, struct trees_store *store)
{
    *disk = (struct trees_disk){.store = store, .free_bytes = UINT64_MAX, .links_max = TREES_LINKS_MAX};
}

static void stage_end(struct trees_stage *stage)
{
    dfs_free(stage->bytes);
    dfs_free(stage->durable);
    *stage = (struct trees_stage){.is_open = false};
}

void trees_disk_close(struct trees_disk *disk)
{
    for (size_t i = 0; i < disk->stages_count; i++)
        stage_end(&disk->stages[i]);
    dfs_free(disk->stages);
    dfs_free(disk->names);
}

/* Names ------------------------------------------------------------------------------------------------------------ */

static const char *join(struct trees_disk *disk, const char *root, const char *path)
{
    return trees_text(disk->store, "%s/%s", root, path);
}

/* The position of the first name that does not precede the path. */
static size_t seek(const struct trees_disk *disk, const char *path)
{
    size_t low = 0;

    for (size_t high = disk->count; low < high;) {
        const size_t middle = (low + high) / 2;

        if (strcmp(disk->names[middle].path, path) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool is_within(const struct trees_disk *disk, size_t at, const char *top)
{
    return at < disk->count && trees_is_within(disk->names[at].path, top);
}

static struct trees_file *find(const struct trees_disk *disk, const char *path)
{
    const size_t at = seek(disk, path);

    return at < disk->count && disk->names[at].path == path ? disk->names[at].file : NULL;
}

struct trees_file *trees_disk_find(struct trees_disk *disk, const char *root, const char *path)
{
    return find(disk, join(disk, root, path));
}

static void touch_parent(struct trees_disk *disk, const char *path)
{
    struct trees_file *parent = find(disk, trees_parent(disk->store, path));

    if (parent != NULL)
        parent->is.attributes.modified_ns = ++disk->store->serial * DFS_SECONDS;
}

static void insert(struct trees_disk *disk, const char *path, struct trees_file *file)
{
    const size_t at = seek(disk, path);

    disk->names = dfs_realloc_array(disk->names, disk->count + 1, sizeof *disk->names);
    memmove(disk->names + at + 1, disk->names + at, (disk->count++ - at) * sizeof *disk->names);
    disk->names[at] = (struct trees_name){path, file};
    file->links++;
}

static void erase(struct trees_disk *disk, size_t at)
{
    disk->names[at].file->links--;
    memmove(disk->names + at, disk->names + at + 1, (--disk->count - at) * sizeof *disk->names);
}

struct trees_file *trees_disk_inode(struct trees_disk *disk, const struct trees_inode *is)
{
    struct trees_file *file = dfs_arena_take(&disk->store->arena, 1, sizeof *file);

    file->is = *is;
    file->is.number = ++disk->store->serial;
    file->is.xattrs = trees_text(disk->store, "%s", "");
    return file;
}

enum dfs_status trees_disk_link(struct trees_disk *disk, const char *root, const char *path, struct trees_file *file)
{
    const char *full = join(disk, root, path);
    const bool has_twin = find(disk, trees_twin(disk->store, full)) != NULL;

    DFS_ASSERT(dfs_tree_is_directory(path) == (file->is.kind == DFS_KIND_FOLDER));
    if (path[0] != '\0' && find(disk, trees_parent(disk->store, full)) == NULL)
        return DFS_NOT_FOUND;
    if (file->is.kind == DFS_KIND_FOLDER && (has_twin || find(disk, full) != NULL))
        return DFS_EXISTS;
    if (has_twin)
        return DFS_IS_A_FOLDER;
    if (file->links >= disk->links_max)
        return DFS_TOO_MANY_LINKS;
    if (find(disk, full) != NULL)
        erase(disk, seek(disk, full));
    insert(disk, full, file);
    touch_parent(disk, full);
    return DFS_OK;
}

void trees_disk_move(struct trees_disk *disk, const char *root, const char *path, const char *to)
{
    const char *top = join(disk, root, path);

    for (size_t at = seek(disk, top); is_within(disk, at, top); at = seek(disk, top)) {
        const struct trees_name name = disk->names[at];

        erase(disk, at);
        if (to != NULL)
            insert(disk, trees_text(disk->store, "%s/%s%s", root, to, name.path + strlen(top)), name.file);
    }
    touch_parent(disk, top);
    if (to != NULL)
        touch_parent(disk, join(disk, root, to));
}

void trees_disk_read(struct trees_disk *disk, const char *root, struct trees_image *image)
{
    const char *top = join(disk, root, "");

    trees_image_clear(image);
    for (size_t at = seek(disk, top); is_within(disk, at, top); at++) {
        const char *path = disk->names[at].path + strlen(top);

        trees_image_add(image, sim_tree_names_keep(&disk->store->texts, path, strlen(path)), &disk->names[at].file->is);
    }
}

/* Reading ---------------------------------------------------------------------------------------------------------- */

static struct dfs_tree_entry entry_of(const struct trees_disk *disk, const struct trees_file *file, const char *name)
{
    const struct trees_inode *is = &file->is;
    struct dfs_tree_entry entry = {.item = {.name = dfs_text_of(name),
                                            .kind = (uint8_t)is->kind,
                                            .entry = is->number,
                                            .attributes = is->attributes,
                                            .target = dfs_text_of(is->target != NULL ? is->target : "")},
                                   .details = {.xattrs = dfs_text_of(is->xattrs),
                                               .properties = file->properties,
                                               .properties_count = file->properties_count},
                                   .other_names = file->links - 1};

    entry.item.size_bytes = is->content != NULL ? is->content->size : entry.item.target.count;
    if (is->content != NULL) {
        entry.item.file = is->content->file;
        entry.has_holes = trees_content_beyond(is->content, NULL) < is->content->size;
    } else if (is->kind != DFS_KIND_FOLDER) {
        (void)snprintf((char *)entry.item.file.bytes, DFS_ID_BYTES, "%u", (unsigned)is->number);
    }
    if (disk->is_mirror && !file->is_unsynced)
        entry.details.origin = file->origin;
    return entry;
}

/* Like stat, it finds a name of either kind. */
static enum dfs_status look(struct trees_disk *disk, const struct dfs_tree_op *op, struct dfs_tree_done *done)
{
    const char *path = trees_disk_find(disk, op->root, op->path) != NULL ? trees_text(disk->store, "%s", op->path)
                                                                         : trees_twin(disk->store, op->path);
    const struct trees_file *file = trees_disk_find(disk, op->root, path);

    if (file == NULL)
        return DFS_NOT_FOUND;
    struct dfs_tree_entry *entry = dfs_arena_take(&disk->store->arena, 1, sizeof *entry);

    *entry = entry_of(disk, file, path + strlen(trees_parent(disk->store, path)));
    done->entries = entry;
    done->count = 1;
    return DFS_OK;
}

static enum dfs_status list(struct trees_disk *disk, const struct dfs_tree_op *op, struct dfs_tree_done *done)
{
    const char *top = join(disk, op->root, op->path);
    const size_t limit = 1 + trees_draw(disk->store, PAGE_ENTRIES_MAX);
    struct dfs_tree_entry *entries = dfs_arena_take(&disk->store->arena, limit, sizeof *entries);

    if (find(disk, top) == NULL)
        return DFS_NOT_FOUND;
    for (size_t at = seek(disk, top) + 1; is_within(disk, at, top) && done->count < limit; at++) {
        const char *name = disk->names[at].path + strlen(top);
        const char *slash = strchr(name, '/');

        if ((slash == NULL || slash[1] == '\0') && (op->after == NULL || strcmp(name, op->after) > 0))
            entries[done->count++] = entry_of(disk, disk->names[at].file, name);
    }
    done->entries = entries;
    done->more = done->count == limit;
    return DFS_OK;
}

static enum dfs_status read_range(const struct trees_file *file, uint64_t offset, uint8_t *bytes, size_t count)
{
    if (file == NULL || file->is.content == NULL)
        return DFS_NOT_FOUND;
    if (file->is.content->is_lost || offset + count > file->is.content->size)
        return DFS_IO;
    memcpy(bytes, file->is.content->bytes + offset, count);
    return DFS_OK;
}

static enum dfs_status extents(const struct trees_file *file, struct dfs_tree_done *done)
{
    if (file == NULL || file->is.content == NULL)
        return DFS_NOT_FOUND;
    done->spans = trees_content_spans(file->is.content);
    return DFS_OK;
}

/* Stages ----------------------------------------------------------------------------------------------------------- */

static struct trees_stage *stage_of(struct trees_disk *disk, uint64_t number)
{
    DFS_ASSERT(number > 0 && number <= disk->stages_count && disk->stages[number - 1].is_open);
    return &disk->stages[number - 1];
}

static enum dfs_status allocate(struct trees_disk *disk, uint64_t bytes)
{
    if (bytes > disk->free_bytes)
        return DFS_NO_SPACE;
    disk->free_bytes -= disk->free_bytes == UINT64_MAX ? 0 : bytes;
    return DFS_OK;
}

static bool resume(struct trees_disk *disk, const struct trees_stage *wanted, struct dfs_tree_done *done)
{
    for (size_t i = 0; i < disk->stages_count && disk->is_mirror && !dfs_id_is_zero(&wanted->origin.file); i++) {
        struct trees_stage *left = &disk->stages[i];

        if (left->is_open || left->durable == NULL || left->root != wanted->root ||
            memcmp(&left->origin, &wanted->origin, sizeof left->origin) != 0)
            continue;
        memcpy(left->bytes, left->durable, left->size);
        left->is_open = true;
        done->stage = i + 1;
        done->offset = left->mark;
        return true;
    }
    return false;
}

static enum dfs_status stage(struct trees_disk *disk, const struct dfs_tree_op *op, struct dfs_tree_done *done)
{
    struct trees_stage added = {.root = join(disk, op->root, ""),
                                .origin = op->entry->details.origin,
                                .size = op->entry->item.size_bytes,
                                .is_open = true};
    enum dfs_status status = DFS_OK;

    if (!resume(disk, &added, done)) {
        added.bytes = dfs_alloc_zero(added.size + 1);
        disk->stages = dfs_grow_array(disk->stages, disk->stages_count, sizeof added);
        disk->stages[disk->stages_count++] = added;
        done->stage = disk->stages_count;
    }
    for (size_t i = 0; i < op->spans.count && status == DFS_OK; i++) {
        const struct dfs_w_span span = op->spans.at[i];

        DFS_ASSERT(span.from <= span.to && span.to <= added.size);
        status = read_range(trees_disk_find(disk, op->from_root, op->from), span.from,
                            stage_of(disk, done->stage)->bytes + span.from, span.to - span.from);
        status = status == DFS_OK ? allocate(disk, span.to - span.from) : status;
    }
    if (status != DFS_OK) {
        stage_end(stage_of(disk, done->stage));
        done->stage = 0;
    }
    return status;
}

enum dfs_status trees_disk_write(struct trees_disk *disk, uint64_t number, uint64_t offset, const uint8_t *bytes,
                                 size_t count)
{
    const enum dfs_status status = allocate(disk, count);

    DFS_ASSERT(offset + count <= stage_of(disk, number)->size);
    if (status == DFS_OK)
        memcpy(stage_of(disk, number)->bytes + offset, bytes, count);
    return status;
}

static void mark(struct trees_stage *stage, uint64_t offset)
{
    dfs_free(stage->durable);
    stage->durable = memcpy(dfs_alloc(stage->size + 1), stage->bytes, stage->size);
    stage->mark = offset;
}

/* A marked stage stays for the next run. */
static void drop(struct trees_stage *stage)
{
    stage->is_open = false;
    if (stage->durable == NULL)
        stage_end(stage);
}

size_t trees_disk_abandon_stages(struct trees_disk *disk)
{
    size_t count = 0;

    for (size_t i = 0; i < disk->stages_count; i++) {
        count += disk->stages[i].is_open;
        disk->stages[i].is_open = false;
    }
    return count;
}

void trees_disk_sync(struct trees_disk *disk)
{
    for (size_t i = 0; i < disk->count; i++)
        disk->names[i].file->is_unsynced = false;
}

void trees_disk_crash(struct trees_disk *disk)
{
    for (size_t i = 0; i < disk->count; i++) {
        struct trees_file *file = disk->names[i].file;

        if (!file->is_unsynced)
            continue;
        const struct trees_content *old = file->is.content;

        file->is.content = trees_content_new(disk->store, trees_one_in(disk->store, 2) ? old->bytes : NULL, old->size);
        memset(&file->origin, 0, sizeof file->origin);
        file->is_unsynced = false;
    }
}

/* Changes ---------------------------------------------------------------------------------------------------------- */

static void set_owner(struct trees_disk *disk, struct trees_file *file, const struct dfs_tree_entry *entry)
{
    const struct dfs_w_attributes *given = &entry->item.attributes;
    struct dfs_w_attributes *has = &file->is.attributes;

    has->mode = given->mode;
    has->uid = given->uid != DFS_NOBODY ? given->uid : has->uid;
    has->gid = given->gid != DFS_NOBODY ? given->gid : has->gid;
    file->is.xattrs = trees_xattrs(disk->store, dfs_text_of(file->is.xattrs), DFS_XATTRS_ALL, has->mode);
    if (!dfs_id_is_zero(&entry->details.origin.key) || !dfs_id_is_zero(&entry->details.origin.file))
        file->origin = entry->details.origin;
}

static struct dfs_text keep(struct trees_disk *disk, struct dfs_text text)
{
    return dfs_text_of(sim_tree_names_keep(&disk->store->texts, text.at, text.count));
}

static void set_properties(struct trees_disk *disk, struct trees_file *file, const struct dfs_tree_op *op)
{
    const struct dfs_w_details *given = &op->entry->details;
    struct sim_facts facts = {.properties = 0};

    file->properties_count = op->keeps_properties ? given->properties_count : 0;
    file->properties = dfs_arena_take(&disk->store->arena, file->properties_count + 1, sizeof *file->properties);
    for (uint32_t i = 0; i < file->properties_count; i++)
        file->properties[i] =
            (struct dfs_w_property){keep(disk, given->properties[i].name), keep(disk, given->properties[i].value)};
    sim_facts_properties(&facts, file->properties, file->properties_count);
    file->is.properties = facts.properties;
}

static void set_attributes(struct trees_disk *disk, struct trees_file *file, const struct dfs_tree_op *op)
{
    struct dfs_xattrs_text all;
    struct dfs_xattr kept;
    struct dfs_xattr given;

    dfs_xattrs_select(op->entry->details.xattrs, DFS_XATTRS_ALL, op->entry->item.attributes.mode, &all);
    for (struct dfs_text rest = dfs_text_of(file->is.xattrs); dfs_xattrs_next(&rest, &kept);) {
        if ((dfs_xattr_class(kept.name) & op->classes) == 0 &&
            !dfs_xattrs_find(dfs_xattrs_view(&all), kept.name, &given))
            dfs_xattrs_append(&all, &kept);
    }
    file->is.xattrs = sim_tree_names_keep(&disk->store->texts, all.at, all.count);
    set_owner(disk, file, op->entry);
    set_properties(disk, file, op);
}

static enum dfs_status set(struct trees_disk *disk, struct trees_file *file, const struct dfs_tree_op *op)
{
    if (file == NULL)
        return DFS_NOT_FOUND;
    set_attributes(disk, file, op);
    file->is.attributes.modified_ns = op->entry->item.attributes.modified_ns;
    return DFS_OK;
}

static enum dfs_status make(struct trees_disk *disk, const struct dfs_tree_op *op)
{
    const struct dfs_w_item *item = &op->entry->item;
    const struct trees_file *parent = trees_disk_find(disk, op->root, trees_parent(disk->store, op->path));
    struct trees_file *file = trees_disk_inode(disk, &(struct trees_inode){.kind = item->kind});
    uint32_t mode = item->attributes.mode;
    struct dfs_xattrs_text inherited;

    if (item->kind == DFS_KIND_FILE) {
        struct trees_stage *staged = stage_of(disk, op->stage);

        file->is.content = trees_content_new(disk->store, staged->bytes, staged->size);
        file->is_unsynced = disk->is_mirror;
        stage_end(staged);
        if (trees_one_in(disk->store, SYNC_ONE_IN))
            trees_disk_sync(disk);
    }
    if (item->kind == DFS_KIND_LINK)
        file->is.target = sim_tree_names_keep(&disk->store->texts, item->target.at, item->target.count);
    else if (parent != NULL && dfs_acl_inherit(dfs_text_of(parent->is.xattrs), item->kind, 0, &mode, &inherited))
        file->is.xattrs = sim_tree_names_keep(&disk->store->texts, inherited.at, inherited.count);
    (void)set(disk, file, op);
    return allocate(disk, 1) == DFS_OK ? trees_disk_link(disk, op->root, op->path, file) : DFS_NO_SPACE;
}

static enum dfs_status add_link(struct trees_disk *disk, const struct dfs_tree_op *op)
{
    struct trees_file *file = trees_disk_find(disk, op->from_root, op->from);

    if (file == NULL)
        return DFS_NOT_FOUND;
    if (file->links + op->count > disk->links_max)
        return DFS_TOO_MANY_LINKS;
    if (op->entry != NULL)
        set_attributes(disk, file, op);
    return trees_disk_link(disk, op->root, op->path, file);
}

static enum dfs_status remove_name(struct trees_disk *disk, const struct dfs_tree_op *op)
{
    const char *path = join(disk, op->root, op->path);

    if (find(disk, path) == NULL)
        return DFS_NOT_FOUND;
    if (is_within(disk, seek(disk, path) + 1, path))
        return DFS_NOT_EMPTY;
    trees_disk_move(disk, op->root, op->path, NULL);
    return DFS_OK;
}

static enum dfs_status run(struct trees_disk *disk, const struct dfs_tree_op *op, struct dfs_tree_done *done)
{
    switch (op->verb) {
    case DFS_TREE_LOOK:
        return look(disk, op, done);
    case DFS_TREE_LIST:
        return list(disk, op, done);
    case DFS_TREE_EXTENTS:
        return extents(trees_disk_find(disk, op->root, op->path), done);
    case DFS_TREE_READ:
        return read_range(trees_disk_find(disk, op->root, op->path), op->offset, op->bytes, op->count);
    case DFS_TREE_STAGE:
        return stage(disk, op, done);
    case DFS_TREE_MARK:
        mark(stage_of(disk, op->stage), op->offset);
        return DFS_OK;
    case DFS_TREE_DROP:
        drop(stage_of(disk, op->stage));
        return DFS_OK;
    case DFS_TREE_MAKE:
        return make(disk, op);
    case DFS_TREE_LINK:
        return add_link(disk, op);
    case DFS_TREE_SET:
        return set(disk, trees_disk_find(disk, op->root, op->path), op);
    case DFS_TREE_REMOVE:
        return remove_name(disk, op);
    }
    dfs_unreachable("unknown operation on a local tree");
}

struct dfs_tree_done trees_disk_run(struct trees_disk *disk, const struct dfs_tree_op *op)
{
    struct dfs_tree_done done = {.status = DFS_OK};

    done.status = run(disk, op, &done);
    done.words = dfs_status_name(done.status);
    return done;
}
