/* Two hosts change a small tree of directories, files, symbolic links, FIFOs and sockets. */
#include "sim/workload/exercise_internal.h"

#include <string.h>

#define STEPS 40
#define NAMES 5
#define SET_GROUP 02000u

static const char *const names[NAMES] = {"a", "a.b", "a0", "b b\n", "\xc3\xa9\xff"};

struct item {
    struct item *parent; /* NULL: it is the top, or removed */
    struct item *children[NAMES];
    uint32_t name;
    enum dfs_kind kind;
    uint64_t entry;
    const char *target;
    struct dfs_w_attributes attributes;
};

struct tree {
    struct item items[STEPS + 1];
    uint32_t count;
};

static void check_item(struct exercise_mount *mount, const struct dfs_files_attributes *found, const struct item *item)
{
    exercise_equal(mount, "the file type", found->kind, item->kind);
    exercise_equal(mount, "st_ino", found->entry, item->entry);
    if (item->kind != DFS_KIND_LINK)
        exercise_check_attributes(mount, found, &item->attributes);
}

static uint64_t walk(struct exercise_mount *mount, const struct item *item)
{
    const struct item *path[STEPS];
    size_t depth = 0;
    uint64_t node = mount->top;

    for (; item->parent != NULL; item = item->parent)
        path[depth++] = item;
    while (depth-- > 0) {
        node = exercise_lookup(mount, node, names[path[depth]->name]);
        check_item(mount, &mount->last.result.attributes, path[depth]);
    }
    return node;
}

static struct item *draw_directory(struct exercise_mount *mount, struct tree *tree)
{
    struct item *item = &tree->items[exercise_draw(mount, tree->count)];

    return item->parent != NULL && item->kind == DFS_KIND_FOLDER ? item : tree->items;
}

static uint32_t children_of(const struct item *item)
{
    uint32_t count = 0;

    for (size_t i = 0; i < NAMES; i++)
        count += item->children[i] != NULL;
    return count;
}

static void attach(struct item *item, struct item *parent, uint32_t name)
{
    item->parent = parent;
    item->name = name;
    parent->children[name] = item;
}

static void detach(struct item *item)
{
    item->parent->children[item->name] = NULL;
    item->parent = NULL;
}

static void make(struct exercise_mount *mount, struct item *item)
{
    static const enum dfs_kind kinds[] = {DFS_KIND_FOLDER, DFS_KIND_FOLDER, DFS_KIND_FILE,
                                          DFS_KIND_LINK,   DFS_KIND_FIFO,   DFS_KIND_SOCKET};
    static const uint32_t codes[] = {DFS_FILES_MAKE_FOLDER, DFS_FILES_MAKE_FOLDER,  DFS_FILES_CREATE,
                                     DFS_FILES_MAKE_LINK,   DFS_FILES_MAKE_SPECIAL, DFS_FILES_MAKE_SPECIAL};
    const uint32_t way = exercise_draw(mount, sizeof kinds / sizeof kinds[0]);
    const uint32_t mode = exercise_draw(mount, 01000);
    const struct dfs_w_attributes *around = &item->parent->attributes;
    struct dfs_files_make wanted = {.parent = walk(mount, item->parent),
                                    .name = names[item->name],
                                    .mode = mode,
                                    .uid = mode + 1,
                                    .gid = mode + 2,
                                    .exclusive = true};

    item->kind = wanted.kind = kinds[way];
    item->target = wanted.target = item->kind == DFS_KIND_LINK ? names[mode % NAMES] : NULL;
    item->attributes =
        (struct dfs_w_attributes){.mode = mode | (item->kind == DFS_KIND_FOLDER ? around->mode & SET_GROUP : 0),
                                  .uid = wanted.uid,
                                  .gid = (around->mode & SET_GROUP) != 0 ? around->gid : wanted.gid};
    EXPECT(mount, DFS_NOT_FOUND, LOOKUP, name, wanted.parent, wanted.name);
    exercise_status(mount, "creating a name", exercise_call(mount, codes[way], &wanted, sizeof wanted), DFS_OK);
    item->entry = mount->last.result.attributes.entry;
    check_item(mount, &mount->last.result.attributes, item);
    const uint64_t handle = mount->last.result.handle;

    wanted.parent = walk(mount->other, item->parent);
    exercise_status(mount->other, "creating a name again",
                    exercise_call(mount->other, codes[way], &wanted, sizeof wanted), DFS_EXISTS);
    if (item->kind == DFS_KIND_FILE)
        exercise_status(mount, "closing a new file", exercise_close(mount, handle), DFS_OK);
}

static void remove_item(struct exercise_mount *mount, struct item *item)
{
    const uint32_t code = item->kind == DFS_KIND_FOLDER ? DFS_FILES_REMOVE_FOLDER : DFS_FILES_REMOVE;
    const enum dfs_status status =
        exercise_call(mount, code, ARGUMENT(name, walk(mount, item->parent), names[item->name]));

    if (exercise_status(mount, "removing a name", status, children_of(item) > 0 ? DFS_NOT_EMPTY : DFS_OK) &&
        status == DFS_OK)
        detach(item);
}

static void rename_item(struct exercise_mount *mount, struct item *item, struct item *to)
{
    const uint32_t name = exercise_draw(mount, NAMES);
    const bool if_absent = exercise_draw(mount, 4) == 0;
    struct item *old = to->children[name];
    enum dfs_status expected = DFS_OK;

    /* The kernel refuses these itself. */
    for (const struct item *above = to; above != NULL; above = above->parent) {
        if (above == item)
            return;
    }
    if (old == item || (old != NULL && (old->kind == DFS_KIND_FOLDER) != (item->kind == DFS_KIND_FOLDER)))
        return;
    if (old != NULL && (if_absent || children_of(old) > 0))
        expected = if_absent ? DFS_EXISTS : DFS_NOT_EMPTY;
    const uint64_t from = walk(mount, item->parent);

    if (old != NULL)
        walk(mount, old);
    EXPECT(mount, expected, RENAME, rename, from, names[item->name], walk(mount, to), names[name], if_absent, false);
    if (expected != DFS_OK)
        return;
    if (old != NULL)
        detach(old);
    detach(item);
    attach(item, to, name);
}

static bool is_within(const struct item *item, const struct item *directory)
{
    while (item != NULL && item != directory)
        item = item->parent;
    return item != NULL;
}

static void exchange_items(struct exercise_mount *mount, struct item *item, struct item *other)
{
    struct item *parent = item->parent;
    const uint32_t name = item->name;

    if (other->parent == NULL || is_within(item, other) || is_within(other, item))
        return;
    walk(mount, other);
    const uint64_t from = walk(mount, parent);

    EXPECT(mount, DFS_OK, RENAME, rename, from, names[name], walk(mount, other->parent), names[other->name], false,
           true);
    attach(item, other->parent, other->name);
    attach(other, parent, name);
}

static void use_item(struct exercise_mount *mount, struct item *item, uint64_t node)
{
    if (item->kind == DFS_KIND_LINK) {
        EXPECT(mount, DFS_OK, READ_LINK, node, node);
        exercise_equal(mount, "the number of links with a wrong target", strcmp(mount->text, item->target) != 0, 0);
        return;
    }
    struct dfs_files_set set = exercise_draw_attributes(mount, &item->attributes);

    set.node = node;
    exercise_status(mount, "SET_ATTRIBUTES", exercise_call(mount, DFS_FILES_SET_ATTRIBUTES, &set, sizeof set), DFS_OK);
    check_item(mount, &mount->last.result.attributes, item);
    if (item->kind == DFS_KIND_FOLDER)
        item->attributes.modified_ns = 0; /* it changes with the names in the directory */
}

/* Returns the bit of the entry's name. */
static uint32_t check_entry(struct exercise_mount *mount, const struct item *directory,
                            const struct dfs_files_entry *entry)
{
    for (uint32_t name = 0; name < NAMES; name++) {
        if (directory->children[name] == NULL || strcmp(entry->name, names[name]) != 0)
            continue;
        exercise_equal(mount, "d_ino", entry->attributes.entry, directory->children[name]->entry);
        exercise_equal(mount, "d_type", entry->attributes.kind, directory->children[name]->kind);
        if (entry->attributes.node != 0)
            check_item(mount, &entry->attributes, directory->children[name]);
        return 1u << name;
    }
    return 0;
}

/* Each name appears once, even with seekdir to earlier positions. */
static void list(struct exercise_mount *mount, const struct item *directory)
{
    uint64_t cookies[NAMES + 1] = {0};
    uint32_t seen[NAMES + 1] = {0};
    uint32_t count = 0;

    EXPECT(mount, DFS_OK, OPEN_FOLDER, node, walk(mount, directory));
    const uint64_t handle = mount->last.result.handle;

    do {
        const uint32_t most = 1 + exercise_draw(mount, EXERCISE_ENTRIES);

        count = exercise_draw(mount, 4) == 0 ? exercise_draw(mount, count + 1) : count;
        EXPECT(mount, DFS_OK, READ_FOLDER, read_folder, handle, cookies[count], most, exercise_draw(mount, 2) == 0);
        for (size_t i = 0; i < mount->last.result.entries_count; i++, count++) {
            const uint32_t bit = check_entry(mount, directory, &mount->entries[i]) & ~seen[count];

            if (!exercise_equal(mount, "the number of unknown or repeated names in a listing", bit == 0, 0))
                return;
            seen[count + 1] = seen[count] | bit;
            cookies[count + 1] = mount->entries[i].cookie;
        }
    } while (mount->last.result.entries_count > 0);
    exercise_equal(mount, "the number of names in a listing", count, children_of(directory));
    exercise_notify(mount, DFS_FILES_RELEASE, ARGUMENT(handle, .handle = handle));
}

void exercise_names(struct exercise_mount *mount)
{
    struct tree tree = {.count = 1};

    for (unsigned step = 0; step < STEPS; step++) {
        struct item *directory = draw_directory(mount, &tree);
        const uint32_t name = exercise_draw(mount, NAMES);
        const uint32_t way = exercise_draw(mount, 7);
        struct item *item = directory->children[name];

        mount = exercise_either(mount);
        const uint64_t node = item != NULL ? walk(mount, item) : 0;

        if (way == 0) {
            list(mount, directory);
        } else if (item == NULL) {
            attach(&tree.items[tree.count], directory, name);
            make(mount, &tree.items[tree.count++]);
        } else if (way == 1) {
            remove_item(mount, item);
        } else if (way <= 3) {
            rename_item(mount, item, draw_directory(mount, &tree));
        } else if (way == 4) {
            exchange_items(mount, item, &tree.items[exercise_draw(mount, tree.count)]);
        } else {
            use_item(mount, item, node);
        }
    }
}

static void refuse_names(struct exercise_mount *mount)
{
    static const char *const invalid[] = {"", "..", "a/b"};
    char name[DFS_PATH_BYTES_MAX + 2] = {0};

    for (size_t i = 0; i < sizeof invalid / sizeof invalid[0]; i++) {
        EXPECT(mount, DFS_BAD_REQUEST, CREATE, make, .parent = mount->top, .name = invalid[i]);
        EXPECT(mount, DFS_BAD_REQUEST, MAKE_FOLDER, make, .parent = mount->top, .name = invalid[i]);
    }
    memset(name, 'n', 255);
    EXPECT(mount, DFS_NOT_FOUND, LOOKUP, name, mount->top, name);
    name[255] = 'n';
    EXPECT(mount, DFS_TOO_LARGE, LOOKUP, name, mount->top, name);
    memset(name, 'n', sizeof name - 1);
    EXPECT(mount, DFS_TOO_LARGE, LOOKUP, name, mount->top, name);
}

void exercise_errors(struct exercise_mount *mount)
{
    const uint64_t handle = exercise_create(mount, "file", false);
    const uint64_t file = mount->last.result.attributes.node;
    const uint64_t reader = exercise_open(mount, "file", (struct dfs_files_access){.reads = true});
    const struct dfs_files_write beyond = {.handle = handle, .offset = INT64_MAX, .bytes = 1};

    refuse_names(mount);
    EXPECT(mount->other, DFS_NOT_FOUND, LOOKUP, name, mount->other->top, "file\n");
    EXPECT(mount, DFS_NOT_A_FOLDER, LOOKUP, name, file, "a");
    EXPECT(mount, DFS_NOT_A_FOLDER, OPEN_FOLDER, node, file);
    EXPECT(mount, DFS_BAD_REQUEST, READ_LINK, node, file);
    EXPECT(mount, DFS_IS_A_FOLDER, OPEN, open, .node = mount->top);
    EXPECT(mount, DFS_IS_A_FOLDER, SET_ATTRIBUTES, set, .node = mount->top, .sets = DFS_FILES_SETS_SIZE);
    EXPECT(mount, DFS_BAD_USAGE, READ_FOLDER, read_folder, .handle = handle);
    EXPECT(mount, DFS_BAD_USAGE, WRITE, write, .handle = reader);
    EXPECT(mount, DFS_OK, WRITE, write, .handle = handle);
    EXPECT(mount, DFS_BAD_REQUEST, LOCK, lock, .handle = handle, .range = {.first = 1});
    exercise_status(mount, "a write beyond the largest offset", exercise_write(mount, beyond, "x"), DFS_TOO_LARGE);
    exercise_status(mount, "closing a reader", exercise_close(mount, reader), DFS_OK);
    exercise_status(mount, "closing a writer", exercise_close(mount, handle), DFS_OK);
    exercise_status(mount, "closing a file twice", exercise_close(mount, handle), DFS_BAD_USAGE);
    EXPECT(mount, DFS_BAD_USAGE, READ, read, .handle = handle);
    EXPECT(mount, DFS_PRECONDITION_FAILED, GET_ATTRIBUTES, node, UINT32_MAX);
    exercise_check_file(mount->other, "file", "", 0);
}
