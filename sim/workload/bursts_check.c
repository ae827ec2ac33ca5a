/* Compares the tree of a burst with the changes that made it. */
#include "sim/workload/bursts.h"

#include "core/base/mem.h"
#include "sim/model/content.h"

#include <string.h>

struct walk {
    const struct burst *burst;
    struct exercise_mount *reader;
    struct burst_item found[BURST_CHANGES];
};

size_t burst_content(uint32_t content, uint8_t bytes[BURST_FILE_BYTES])
{
    const size_t size = content % 8 == 0 ? 0 : content % BURST_FILE_BYTES;

    sim_content_fill(content, 0, bytes, size);
    return size;
}

static void check_content(struct exercise_mount *reader, uint64_t node, uint32_t content)
{
    uint8_t bytes[BURST_FILE_BYTES];
    const size_t size = burst_content(content, bytes);

    EXPECT(reader, DFS_OK, OPEN, open, node, {.reads = true});
    const struct dfs_files_read read = {.handle = reader->last.result.handle, .bytes = BURST_FILE_BYTES};

    exercise_check_read(reader, read, bytes, size);
    exercise_status(reader, "closing a reader", exercise_close(reader, read.handle), DFS_OK);
}

static void read_directory(struct walk *walk, uint32_t directory, uint64_t node);

static void read_item(struct walk *walk, uint32_t directory, uint64_t parent, char letter)
{
    struct exercise_mount *reader = walk->reader;
    const char name[] = {letter, '\0'};
    const uint64_t node = exercise_lookup(reader, parent, name);
    uint32_t item = walk->burst->last;

    EXPECT(reader, DFS_OK, GET_ATTRIBUTES, node, node);
    const struct dfs_files_attributes has = reader->last.result.attributes;

    while (item > 0 && walk->burst->items[item].entry != has.entry)
        item--;
    if (!exercise_equal(reader, "the number of unknown or duplicate inodes", item == 0 || walk->found[item].exists, 0))
        return;
    walk->found[item] = (struct burst_item){
        .exists = true, .parent = directory, .name = {letter}, .mode = has.mode, .modified_ns = has.modified_ns};
    exercise_equal(reader, "the file type", has.kind, walk->burst->items[item].kind);
    if (has.kind == DFS_KIND_FOLDER)
        read_directory(walk, item, node);
    else if (has.kind == DFS_KIND_FILE)
        check_content(reader, node, walk->burst->items[item].content);
}

static void read_directory(struct walk *walk, uint32_t directory, uint64_t node)
{
    struct exercise_mount *reader = walk->reader;

    EXPECT(reader, DFS_OK, OPEN_FOLDER, node, node);
    const uint64_t handle = reader->last.result.handle;

    for (uint64_t cookie = 0; EXPECT(reader, DFS_OK, READ_FOLDER, read_folder, handle, cookie, 1, true) &&
                              reader->last.result.entries_count > 0;) {
        cookie = reader->entries[0].cookie;
        read_item(walk, directory, node, reader->names[0][0]);
    }
    exercise_notify(reader, DFS_FILES_RELEASE, ARGUMENT(handle, .handle = handle));
}

/* Whether the item has the name, or the mode, that it had after this change or a later one. */
static bool has_reached(const struct walk *walk, uint32_t number, enum burst_verb verb)
{
    const struct burst_change *changes = walk->burst->changes;
    const struct burst_item *found = &walk->found[changes[number].item];

    for (uint32_t i = number; i <= walk->burst->last; i++) {
        const struct burst_item *after = &changes[i].after;

        if (changes[i].item == changes[number].item &&
            (verb == BURST_SET ? found->mode == after->mode
                               : found->parent == after->parent && found->name[0] == after->name[0]))
            return true;
    }
    return false;
}

static bool is_lost(const struct walk *walk, uint32_t number)
{
    const struct burst_change *change = &walk->burst->changes[number];

    if (!walk->found[change->item].exists)
        return walk->burst->items[change->item].exists;
    if (change->verb == BURST_CREATE)
        return false;
    return change->verb == BURST_REMOVE || !has_reached(walk, number, change->verb);
}

static void check_item(struct walk *walk, uint32_t item, bool is_exact)
{
    const uint64_t modified_ns = walk->burst->items[item].modified_ns;

    exercise_equal(walk->reader, "the number of files with a name or mode that they never had",
                   !has_reached(walk, item, BURST_RENAME) || !has_reached(walk, item, BURST_SET), 0);
    if (is_exact && modified_ns != 0)
        exercise_equal(walk->reader, "st_mtime", walk->found[item].modified_ns, modified_ns);
}

uint32_t burst_check(const struct burst *burst, struct exercise_mount *reader, uint32_t stored)
{
    static const char *const missing[] = {"the number of missing files", "the number of lost renames",
                                          "the number of lost attribute changes", "the number of lost removals"};
    struct walk *walk = dfs_alloc_zero(sizeof *walk);
    bool has_lost_work = false;
    uint32_t lost = 0;

    walk->burst = burst;
    walk->reader = reader;
    read_directory(walk, 0, reader->top);
    for (uint32_t number = 1; number <= burst->last; number++) {
        const struct burst_change *change = &burst->changes[number];

        if (walk->found[number].exists)
            check_item(walk, number, stored == burst->last);
        if (is_lost(walk, number)) {
            exercise_equal(reader, missing[change->verb], number <= stored, 0);
            has_lost_work |= change->verb != BURST_REMOVE;
            lost++;
        } else if (change->verb == BURST_REMOVE && change->item <= stored) { /* a newer one may never have existed */
            exercise_equal(reader, "the number of removals that overtook a lost change", has_lost_work, 0);
        }
    }
    dfs_free(walk);
    return lost;
}
