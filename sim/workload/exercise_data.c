/* Two hosts take turns at changing one file, in the manner of fsx. */
#include "sim/workload/exercise_internal.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "sim/model/content.h"

#include <stdio.h>
#include <string.h>

#define NAME "data"
#define LINK_NAME "link"
#define TURNS 4
#define WRITE_BYTES_MAX 16384u
#define TIMED_COMMIT_NS (5 * DFS_SECONDS)

struct file {
    struct exercise_mount *mount; /* whose turn it is */
    const char *name;             /* under which it is open; libdfs shows uncommitted writes only there */
    uint64_t handle;
    uint64_t node;
    bool appends;
    bool is_direct;
    bool has_written; /* as its last change */
    bool has_only_appended;
    bool is_linked;
    uint8_t xattr; /* the value of user.a; 0: there is none */
    struct dfs_w_attributes attributes;
    uint64_t written_ns;
    uint32_t size;
    uint8_t bytes[EXERCISE_FILE_BYTES];
    uint8_t copied[EXERCISE_FILE_BYTES];
};

static const struct dfs_files_config *config_of(const struct file *file)
{
    return &file->mount->exercise->run->cluster->clients[file->mount->client].config.files;
}

static bool succeeded(struct file *file, const char *what, enum dfs_status status)
{
    return exercise_status(file->mount, what, status, DFS_OK);
}

static const char *draw_name(const struct file *file)
{
    return file->is_linked && exercise_draw(file->mount, 2) == 0 ? LINK_NAME : NAME;
}

static uint32_t draw_offset(const struct file *file)
{
    const uint32_t offset = exercise_draw(file->mount, file->size + WRITE_BYTES_MAX) % EXERCISE_FILE_BYTES;

    return exercise_draw(file->mount, 3) == 0 ? offset - offset % 4096 : offset;
}

static void resize(struct file *file, uint32_t size)
{
    if (size > file->size)
        memset(file->bytes + file->size, 0, size - file->size);
    file->size = size;
    file->attributes.modified_ns = 0;
}

static void clear_set_id(struct file *file)
{
    file->attributes.mode &= (file->attributes.mode & 010) != 0 ? ~06000u : ~04000u;
}

static void write_at(struct file *file, uint32_t offset, uint32_t bytes_max)
{
    const uint32_t bytes = 1 + exercise_draw(file->mount, exercise_draw(file->mount, 3) == 0 ? 100 : bytes_max);
    const struct dfs_files_write write = {.handle = file->handle,
                                          .offset = offset,
                                          .bytes = bytes,
                                          .appends = file->appends,
                                          .is_unprivileged = exercise_draw(file->mount, 4) == 0};

    if (offset + bytes > EXERCISE_FILE_BYTES)
        return;
    if (write.is_unprivileged)
        clear_set_id(file);
    resize(file, offset + bytes > file->size ? offset + bytes : file->size);
    file->has_written = true;
    file->written_ns = (uint64_t)sim_host_wall(exercise_host(file->mount));
    sim_content_fill(file->mount->exercise->draws, 0, file->bytes + offset, bytes);
    succeeded(file, "WRITE", exercise_write(file->mount, write, file->bytes + offset));
}

static void write_anywhere(struct file *file)
{
    write_at(file, file->appends ? file->size : draw_offset(file), WRITE_BYTES_MAX);
}

static void write_sequentially(struct file *file)
{
    for (uint32_t count = 1 + exercise_draw(file->mount, 8); count > 0; count--)
        write_at(file, file->size, WRITE_BYTES_MAX);
}

/* Many small ranges make deep trees, spills and work for compaction. */
static void write_scattered(struct file *file)
{
    for (uint32_t count = 1 + exercise_draw(file->mount, 40); count > 0; count--)
        write_at(file, file->appends ? file->size : exercise_draw(file->mount, file->size + 1000), 500);
}

static void check_attributes(const struct file *file, struct exercise_mount *mount)
{
    const struct dfs_files_attributes *found = &mount->last.result.attributes;

    exercise_equal(mount, "st_size", found->size_bytes, file->size);
    exercise_equal(mount, "st_nlink", found->links, 1u + file->is_linked);
    exercise_check_attributes(mount, found, &file->attributes);
    if (found->modified_ns + DFS_SECONDS < file->written_ns)
        exercise_equal(mount, "st_mtime after a write", found->modified_ns, file->written_ns);
}

static void send_set(struct file *file, struct dfs_files_set set)
{
    set.node = file->node;
    file->has_only_appended = file->has_written = false;
    if (succeeded(file, "SET_ATTRIBUTES", exercise_call(file->mount, DFS_FILES_SET_ATTRIBUTES, &set, sizeof set)))
        check_attributes(file, file->mount);
}

static void change_size(struct file *file)
{
    enum { TRUNCATE, FTRUNCATE, FALLOCATE, WAYS };
    const uint32_t way = exercise_draw(file->mount, WAYS);
    const uint32_t size = draw_offset(file);

    resize(file, way == FALLOCATE && size < file->size ? file->size : size);
    send_set(file, (struct dfs_files_set){.handle = way == TRUNCATE ? 0 : file->handle,
                                          .sets = DFS_FILES_SETS_SIZE,
                                          .size_bytes = size,
                                          .only_extends = way == FALLOCATE});
}

static void punch_hole(struct file *file)
{
    const uint32_t from = exercise_draw(file->mount, file->size + 1);
    const uint32_t to = from + 1 + exercise_draw(file->mount, WRITE_BYTES_MAX);

    memset(file->bytes + from, 0, dfs_min(to, file->size) - from);
    resize(file, file->size);
    send_set(file, (struct dfs_files_set){
                       .handle = file->handle, .sets = DFS_FILES_SETS_SIZE, .only_extends = true, .zeros = {from, to}});
}

/* As copy_file_range(2), but if the mount declines, nothing is copied. Returns whether it has copied. */
static bool copy_range(struct file *file, struct dfs_files_copy copy)
{
    const enum dfs_status status = exercise_call(file->mount, DFS_FILES_COPY, &copy, sizeof copy);

    return status != DFS_REFUSED && succeeded(file, "COPY", status) &&
           exercise_equal(file->mount, "the number of copied bytes", file->mount->last.result.count, copy.bytes);
}

/* Copies the end of the file, with any uncommitted writes, to a new file. From there it returns to another offset. */
static void copy_through_file(struct file *file)
{
    struct exercise_mount *mount = file->mount;
    char name[EXERCISE_NAME_BYTES];

    if (file->appends || file->size == 0 || (file->attributes.mode & 06000) != 0)
        return;
    const uint32_t from = exercise_draw(mount, file->size);
    const uint32_t to = draw_offset(file);
    const uint32_t bytes = (uint32_t)dfs_min(file->size - from, EXERCISE_FILE_BYTES - to);

    (void)snprintf(name, sizeof name, "copy-%llu", (unsigned long long)mount->exercise->draws);
    const uint64_t copy = exercise_create(mount, name, false);

    if (copy_range(file, (struct dfs_files_copy){file->handle, from, copy, 0, bytes})) {
        EXPECT(mount, DFS_OK, SYNC, handle, .handle = copy);
        exercise_check_file(exercise_either(mount), name, file->bytes + from, bytes);
        memcpy(file->copied, file->bytes + from, bytes);
        write_anywhere(file);
        if (copy_range(file, (struct dfs_files_copy){copy, 0, file->handle, to, bytes})) {
            resize(file, (uint32_t)dfs_max(file->size, to + bytes));
            memcpy(file->bytes + to, file->copied, bytes);
            file->has_written = false;
        }
    }
    succeeded(file, "closing a copy", exercise_close(mount, copy));
}

/* SEEK_DATA skips only zeros, and SEEK_HOLE stops at one or at the end. */
static void seek(struct file *file)
{
    struct exercise_mount *mount = file->mount;
    const bool wants_hole = exercise_draw(mount, 2) == 0;
    const uint32_t offset = exercise_draw(mount, file->size + 1);
    uint32_t data = offset;

    if (!succeeded(file, "SEEK", CALL(mount, SEEK, seek, file->handle, offset, wants_hole)))
        return;
    const uint64_t found = mount->last.result.count;

    while (data < file->size && file->bytes[data] == 0)
        data++;
    const bool is_right = found == DFS_SIZE_UNKNOWN ? (wants_hole ? offset : data) == file->size
                          : wants_hole ? found == file->size || (found < file->size && file->bytes[found] == 0)
                                       : found <= data;

    exercise_equal(mount, "the number of wrong results of SEEK_DATA and SEEK_HOLE", !is_right || found < offset, 0);
}

static void change_link(struct file *file)
{
    struct exercise_mount *mount = file->mount;

    if (!config_of(file)->is_mount)
        return;
    if (file->is_linked) {
        exercise_lookup(mount, mount->top, LINK_NAME);
        EXPECT(mount, DFS_OK, REMOVE, name, mount->top, LINK_NAME);
    } else {
        succeeded(file, "LINK", CALL(mount, LINK, link, file->node, mount->top, LINK_NAME));
    }
    file->is_linked = !file->is_linked;
}

static void change_xattr(struct file *file)
{
    const uint8_t value = (uint8_t)exercise_draw(file->mount, 4);

    if (!config_of(file)->is_mount)
        return;
    EXPECT(file->mount, value == 0 && file->xattr == 0 ? DFS_NO_XATTR : DFS_OK, SET_XATTR, xattr, .node = file->node,
           .action = value == 0 ? DFS_XATTR_REMOVE : DFS_XATTR_SET, .name = "user.a", .value = &value,
           .value_bytes = 1);
    file->xattr = value;
}

static void check_xattr(const struct file *file, struct exercise_mount *mount, uint64_t node)
{
    char expected[EXERCISE_NAME_BYTES] = "";

    if (file->xattr != 0)
        (void)snprintf(expected, sizeof expected, "757365722e61=%02x;", file->xattr);
    EXPECT(mount, DFS_OK, GET_XATTRS, get_xattrs, .node = node);
    exercise_equal(mount, "the number of files with wrong extended attributes", strcmp(mount->text, expected) != 0, 0);
}

static void change_attributes(struct file *file)
{
    if (!config_of(file)->is_mount) /* libdfs sets them by path, without this machine */
        return;
    const struct dfs_files_set set = exercise_draw_attributes(file->mount, &file->attributes);

    if ((set.sets & DFS_SETS_MODIFIED) != 0)
        file->written_ns = 0;
    send_set(file, set);
}

static void read_back(struct file *file)
{
    struct dfs_files_read read = {.handle = file->handle, .offset = draw_offset(file)};

    read.bytes = 1 + exercise_draw(file->mount, 4 * WRITE_BYTES_MAX);
    if (file->appends)
        exercise_check_file(file->mount, config_of(file)->is_mount ? NAME : file->name, file->bytes, file->size);
    else
        exercise_check_read(file->mount, read, file->bytes, file->size);
    EXPECT(file->mount, DFS_OK, GET_ATTRIBUTES, node, file->node);
    check_attributes(file, file->mount);
    if (config_of(file)->is_mount)
        check_xattr(file, file->mount, file->node);
}

static void check_committed(const struct file *file)
{
    struct exercise_mount *other = file->mount->other;

    exercise_lookup(other, other->top, draw_name(file));
    check_attributes(file, other);
    check_xattr(file, other, other->last.result.attributes.node);
    exercise_check_file(other, draw_name(file), file->bytes, file->size);
}

static void commit(struct file *file)
{
    const struct dfs_files_config *config = config_of(file);
    const bool is_timed = config->is_mount && file->has_written &&
                          (file->has_only_appended || config->commits_all_by_time || config->is_posix);

    file->has_written = false;
    if (is_timed && exercise_draw(file->mount, 3) == 0)
        exercise_sleep(file->mount, TIMED_COMMIT_NS);
    else if (!succeeded(file, "SYNC", CALL(file->mount, SYNC, handle, .handle = file->handle)))
        return;
    EXPECT(file->mount, DFS_OK, GET_ATTRIBUTES, node, file->node);
    check_committed(file);
}

static void reopen(struct file *file)
{
    struct dfs_files_access access = {.writes = true, .appends = exercise_draw(file->mount, 4) == 0};

    access.reads = !access.appends;
    access.truncates = exercise_draw(file->mount, 4) == 0;
    access.is_unprivileged = exercise_draw(file->mount, 2) == 0;
    if (access.truncates)
        resize(file, 0);
    if (access.truncates && access.is_unprivileged)
        clear_set_id(file);
    file->has_written = false;
    file->appends = access.appends;
    file->has_only_appended = access.appends && !access.truncates;
    file->mount = exercise_either(file->mount);
    file->name = draw_name(file);
    file->handle = exercise_open(file->mount, file->name, access);
}

void exercise_data(struct exercise_mount *mount)
{
    static void (*const steps[])(struct file *) = {
        write_anywhere, write_anywhere,    write_anywhere,    write_sequentially, write_sequentially,
        change_size,    change_attributes, read_back,         read_back,          commit,
        commit,         write_scattered,   write_scattered,   punch_hole,         seek,
        change_link,    change_xattr,      copy_through_file, copy_through_file};
    struct file *file = dfs_alloc_zero(sizeof *file);

    file->mount = mount;
    file->name = NAME;
    file->attributes.mode = 0644;
    file->handle = exercise_create(mount, NAME, exercise_draw(mount, 2) == 0);
    for (unsigned turn = 0; turn < TURNS; turn++) {
        if (turn > 0)
            reopen(file);
        file->node = file->mount->last.result.attributes.node;
        file->is_direct = file->mount->last.result.is_direct;
        for (uint32_t count = exercise_draw(mount, 14); count > 0; count--)
            steps[exercise_draw(mount, sizeof steps / sizeof steps[0])](file);
        if (succeeded(file, "closing a writer", exercise_close(file->mount, file->handle)))
            check_committed(file);
    }
    dfs_free(file);
}

static void append_and_close(struct exercise_mount *mount, uint64_t handle, const char *text, enum dfs_status expected)
{
    const struct dfs_files_write write = {.handle = handle, .bytes = strlen(text), .appends = true};

    exercise_status(mount, "an append", exercise_write(mount, write, text), DFS_OK);
    exercise_status(mount, "closing after an append", exercise_close(mount, handle), expected);
}

/* libdfs reserves no names, so it learns only at its commit that another host was first. */
void exercise_races(struct exercise_mount *library)
{
    const struct dfs_files_access access = {.writes = true, .appends = true};
    const bool exclusive = exercise_draw(library, 2) == 0;
    const char *expected = exclusive ? "acd" : "abcd";
    struct exercise_mount *other = library->other;
    uint64_t handle = exercise_create(library, NAME, exclusive);

    append_and_close(other, exercise_create(other, NAME, true), "a", DFS_OK);
    append_and_close(library, handle, "b", exclusive ? DFS_EXISTS : DFS_OK);
    EXPECT(library, DFS_EXISTS, CREATE, make, .parent = library->top, .name = NAME);
    handle = exercise_open(library, NAME, access);
    append_and_close(other, exercise_open(other, NAME, access), "c", DFS_OK);
    append_and_close(library, handle, "d", DFS_OK);
    exercise_check_file(exercise_either(library), NAME, expected, strlen(expected));
}
