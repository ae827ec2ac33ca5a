/*
 * Calls every function of libdfs, from many threads at once, and checks what they do:
 *
 *     calls all THREADS     0: everything was as it should be
 *     calls loop            the same in one thread, which runs the connection itself
 *     calls lost            prints "ready", and stores until the cluster is gone; after a line of input, prints the statuses of further calls
 *
 * names.h has NAME(X) for each status of dfs.h. The program has a function named dfs_free, as core has: neither may be called in place of the other.
 */
#include <dfs.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PIECE 1000
#define BIG 900000 /* several blocks */

#define CHECK(condition) \
    do { \
        if (!(condition)) { \
            fprintf(stderr, "%s:%d: %s\n", __FILE__, __LINE__, #condition); \
            abort(); \
        } \
    } while (0)

void dfs_free(void *memory);
void dfs_free(void *memory)
{
    (void)memory;
    CHECK(!"the library calls the program's dfs_free");
}

static struct dfs *dfs;

/* What must succeed says why it did not. */
static void good(const char *what, enum dfs_status status, const struct dfs_fault *fault)
{
    if (status == DFS_OK)
        return;
    fprintf(stderr, "%s: %s: %s\n", what, dfs_status_name(status), fault->words);
    abort();
}

#define GOOD(call) good(#call, call, &fault)

/* Streams ------------------------------------------------------------------------------------------------------------ */

struct stream {
    const char *bytes;
    size_t count;
    size_t at;
    size_t give_up_at;
    unsigned progress;
};

static int64_t read_stream(void *ctx, void *bytes, size_t room)
{
    struct stream *stream = ctx;
    const size_t rest = stream->count - stream->at;
    const size_t count = rest < PIECE ? rest : PIECE;

    if (stream->give_up_at > 0 && stream->at >= stream->give_up_at)
        return -1;
    CHECK(room > 0);
    memcpy(bytes, stream->bytes + stream->at, count < room ? count : room);
    stream->at += count < room ? count : room;
    return (int64_t)(count < room ? count : room);
}

static int write_stream(void *ctx, const void *bytes, size_t count)
{
    struct stream *stream = ctx;
    struct dfs_fault fault;

    CHECK(stream->at + count <= stream->count && memcmp(stream->bytes + stream->at, bytes, count) == 0);
    stream->at += count;
    CHECK(dfs_stat(dfs, "any", 0, NULL, &fault) == DFS_BAD_USAGE); /* it would wait for itself */
    return stream->give_up_at > 0 && stream->at >= stream->give_up_at;
}

static int64_t read_slowly(void *ctx, void *bytes, size_t room)
{
    (void)ctx;
    (void)room;
    usleep(20000);
    memset(bytes, 'x', 1);
    return 1;
}

static int end_at_once(void *ctx, uint64_t done, uint64_t total)
{
    struct stream *stream = ctx;

    CHECK(done <= total);
    return ++stream->progress > 1;
}

/* All ---------------------------------------------------------------------------------------------------------------- */

static void use_files(const char *folder, const char *bytes)
{
    const struct dfs_get_options part = {.size = sizeof part, .offset = 250000, .length = 300000};
    struct dfs_put_options how = {.size = sizeof how, .if_absent = true, .ack = DFS_ACK_QUORUM};
    struct stream stream = {.bytes = bytes, .count = BIG};
    char path[DFS_PATH_BYTES];
    char *copy = malloc(BIG);
    struct dfs_entry entry;
    struct dfs_fault fault;
    size_t count = 0;

    snprintf(path, sizeof path, "%s/buffer", folder);
    GOOD(dfs_put_buffer(dfs, bytes, BIG, path, &how, &entry, &fault));
    CHECK(entry.size_bytes == BIG && entry.version > 0 && fault.words[0] == '\0');
    CHECK(dfs_put_buffer(dfs, bytes, BIG, path, &how, NULL, &fault) == DFS_EXISTS && fault.words[0] != '\0');
    how = (struct dfs_put_options){.size = sizeof how, .if_version = entry.version + 1000000};
    CHECK(dfs_put_buffer(dfs, bytes, 1, path, &how, NULL, NULL) == DFS_PRECONDITION_FAILED);
    how.size = 0;
    CHECK(dfs_put_buffer(dfs, bytes, 1, path, &how, NULL, NULL) == DFS_BAD_USAGE);
    GOOD(dfs_get_buffer(dfs, path, copy, BIG, &count, NULL, &entry, &fault));
    CHECK(count == BIG && memcmp(copy, bytes, BIG) == 0);
    GOOD(dfs_get_buffer(dfs, path, copy, 10, &count, &part, &entry, &fault));
    CHECK(count == 10 && memcmp(copy, bytes + part.offset, 10) == 0 && entry.size_bytes == BIG);
    stream.at = part.offset;
    GOOD(dfs_get_stream(dfs, path, write_stream, &stream, &part, NULL, &fault));
    CHECK(stream.at == part.offset + part.length);
    stream.at = 0;
    stream.give_up_at = 1;
    CHECK(dfs_get_stream(dfs, path, write_stream, &stream, NULL, NULL, &fault) == DFS_ABORTED);

    snprintf(path, sizeof path, "%s/stream", folder);
    stream.at = 0;
    stream.give_up_at = BIG / 2;
    CHECK(dfs_put_stream(dfs, read_stream, &stream, path, NULL, NULL, &fault) == DFS_ABORTED);
    how = (struct dfs_put_options){.size = sizeof how, .progress = end_at_once, .progress_ctx = &stream};
    CHECK(dfs_put_stream(dfs, read_slowly, NULL, path, &how, NULL, &fault) == DFS_ABORTED && stream.progress == 2);
    CHECK(dfs_stat(dfs, path, 0, NULL, &fault) == DFS_NOT_FOUND && dfs_errno(fault.status) == ENOENT);
    stream.at = stream.give_up_at = 0;
    GOOD(dfs_put_stream(dfs, read_stream, &stream, path, NULL, &entry, &fault));
    CHECK(entry.size_bytes == BIG);
    GOOD(dfs_put_buffer(dfs, NULL, 0, path, NULL, NULL, &fault));
    GOOD(dfs_get_buffer(dfs, path, NULL, 0, &count, NULL, NULL, &fault));
    CHECK(count == 0);
    free(copy);
}

static void use_names(const char *folder)
{
    char path[DFS_PATH_BYTES];
    char other[DFS_PATH_BYTES];
    struct dfs_entry entry;
    struct dfs_fault fault;
    struct dfs_page *page;

    snprintf(path, sizeof path, "%s/buffer", folder);
    snprintf(other, sizeof other, "%s/below/moved", folder);
    GOOD(dfs_stat(dfs, path, 0, &entry, &fault));
    CHECK(entry.size_bytes == BIG && entry.modified_ms > 0);
    GOOD(dfs_move(dfs, path, other, true, &fault));
    CHECK(dfs_move(dfs, path, other, false, &fault) == DFS_NOT_FOUND);
    snprintf(path, sizeof path, "%s/", folder);
    GOOD(dfs_list(dfs, path, "", false, &page, &fault));
    CHECK(page->count == 3 && !page->more && page->entries[0].is_folder && !page->entries[1].is_folder);
    CHECK(strcmp(page->entries[2].path + strlen(path), "stream") == 0);
    dfs_page_free(page);
    GOOD(dfs_list(dfs, path, other, true, &page, &fault));
    CHECK(page->count == 2);
    dfs_page_free(page);
    GOOD(dfs_remove(dfs, other, 0, &fault));
    CHECK(dfs_stat(dfs, other, 0, NULL, NULL) == DFS_NOT_FOUND);
    GOOD(dfs_restore(dfs, other, 0, &fault));
    GOOD(dfs_versions(dfs, other, &page, &fault));
    CHECK(page->count > 0 && page->entries[0].size_bytes == BIG && page->entries[0].removed_ms == 0);
    dfs_page_free(page);
    CHECK(dfs_stat(dfs, "a//b", 0, NULL, &fault) != DFS_OK);
    CHECK(dfs_stat(dfs, "\xff", 0, NULL, &fault) == DFS_BAD_REQUEST);
}

#define PAST_NS 1234567890123456789u

static void use_folders(const char *folder)
{
    const struct dfs_attributes mine = {
        .size = sizeof mine, .sets = DFS_SETS_MODE | DFS_SETS_UID | DFS_SETS_GID, .mode = 0750, .uid = 7, .gid = 8};
    const struct dfs_attributes then = {.size = sizeof then, .sets = DFS_SETS_MODIFIED, .modified_ns = PAST_NS};
    char top[128];
    char path[DFS_PATH_BYTES];
    char other[DFS_PATH_BYTES];
    char target[DFS_TARGET_BYTES + 1];
    struct dfs_entry entry;
    struct dfs_fault fault;
    struct dfs_page *page;
    struct dfs_space space;

    snprintf(top, sizeof top, "%s/tree", folder);
    snprintf(path, sizeof path, "%s/a/b", top);
    CHECK(dfs_make_folder(dfs, path, false, NULL, NULL, &fault) == DFS_NOT_FOUND);
    GOOD(dfs_make_folder(dfs, path, true, &mine, &entry, &fault));
    CHECK(entry.is_folder && entry.kind == DFS_KIND_FOLDER && entry.mode == 0750 && entry.uid == 7 && entry.gid == 8 &&
          entry.entry > 0);
    CHECK(dfs_make_folder(dfs, path, false, NULL, NULL, &fault) == DFS_EXISTS && dfs_errno(fault.status) == EEXIST);
    GOOD(dfs_make_folder(dfs, path, true, NULL, &entry, &fault));
    CHECK(entry.mode == 0750);
    GOOD(dfs_stat(dfs, path, 0, &entry, &fault));
    CHECK(entry.is_folder && entry.uid == 7);

    snprintf(other, sizeof other, "%s/a/link", top);
    GOOD(dfs_make_link(dfs, other, "b/../file", NULL, &entry, &fault));
    CHECK(entry.kind == DFS_KIND_LINK && entry.target == NULL);
    GOOD(dfs_read_link(dfs, other, target, sizeof target, &fault));
    CHECK(strcmp(target, "b/../file") == 0);
    CHECK(dfs_read_link(dfs, other, target, strlen(target), &fault) == DFS_TOO_LARGE);
    CHECK(dfs_read_link(dfs, path, target, sizeof target, &fault) == DFS_BAD_REQUEST);
    snprintf(other, sizeof other, "%s/a/file", top);
    GOOD(dfs_put_buffer(dfs, "x", 1, other, NULL, &entry, &fault));
    CHECK(dfs_make_folder(dfs, other, true, NULL, NULL, &fault) == DFS_EXISTS);
    GOOD(dfs_set_attributes(dfs, other, &then, &entry, &fault));
    CHECK(entry.kind == DFS_KIND_FILE && entry.modified_ns == PAST_NS && entry.mode == 0644 && entry.uid == DFS_NOBODY);

    snprintf(path, sizeof path, "%s/a", top);
    GOOD(dfs_read_folder(dfs, path, "", &page, &fault));
    CHECK(page->count == 3 && !page->more && page->entries[0].is_folder && page->entries[1].modified_ns == PAST_NS);
    CHECK(strcmp(page->entries[1].path, other) == 0 && strcmp(page->entries[2].target, "b/../file") == 0);
    dfs_page_free(page);
    GOOD(dfs_read_folder(dfs, path, other, &page, &fault));
    CHECK(page->count == 1);
    dfs_page_free(page);
    CHECK(dfs_read_folder(dfs, other, "", &page, &fault) == DFS_NOT_A_FOLDER && dfs_errno(fault.status) == ENOTDIR);
    CHECK(dfs_read_folder(dfs, path, "elsewhere", &page, &fault) == DFS_BAD_USAGE);

    CHECK(dfs_remove_folder(dfs, path, &fault) == DFS_NOT_EMPTY);
    CHECK(dfs_rename(dfs, path, other, false, &fault) == DFS_BAD_REQUEST);
    snprintf(other, sizeof other, "%s/moved", top);
    GOOD(dfs_rename(dfs, path, other, true, &fault));
    snprintf(path, sizeof path, "%s/moved/b", top);
    GOOD(dfs_remove_folder(dfs, path, &fault));
    CHECK(dfs_stat(dfs, path, 0, NULL, &fault) == DFS_NOT_FOUND);
    snprintf(path, sizeof path, "%s/moved/file", top);
    GOOD(dfs_stat(dfs, path, 0, &entry, &fault));
    CHECK(entry.size_bytes == 1 && entry.modified_ns == PAST_NS);
    GOOD(dfs_space(dfs, &space, &fault));
    CHECK(space.files > 0 && space.usable_bytes > 0 && space.capacity_bytes >= space.usable_bytes);
}

/* A local file keeps its mode and time through the cluster, unless the program wants otherwise. */
static void use_attributes(const char *folder)
{
    const struct dfs_attributes none = {.size = sizeof none};
    const struct dfs_put_options plain = {.size = sizeof plain, .attributes = &none};
    const struct dfs_get_options usual = {.size = sizeof usual, .no_attributes = true};
    const struct timespec times[2] = {{.tv_sec = 1}, {.tv_sec = 1000000000, .tv_nsec = 123456789}};
    char local[] = "/tmp/dfs-calls-XXXXXX";
    char path[DFS_PATH_BYTES];
    const int descriptor = mkstemp(local);
    struct dfs_entry entry;
    struct dfs_fault fault;
    struct stat now;

    snprintf(path, sizeof path, "%s/kept", folder);
    CHECK(write(descriptor, "kept", 4) == 4 && fchmod(descriptor, 0640) == 0 && futimens(descriptor, times) == 0);
    GOOD(dfs_put_file(dfs, local, path, NULL, &entry, &fault));
    CHECK(entry.mode == 0640 && entry.uid == getuid() && entry.modified_ns == 1000000000123456789u);
    CHECK(fchmod(descriptor, 0600) == 0);
    GOOD(dfs_get_file(dfs, path, local, NULL, NULL, &fault));
    CHECK(stat(local, &now) == 0 && (now.st_mode & 0777) == 0640 && now.st_mtim.tv_sec == 1000000000 &&
          now.st_mtim.tv_nsec == 123456789);
    CHECK(chmod(local, 0600) == 0);
    GOOD(dfs_get_file(dfs, path, local, &usual, NULL, &fault));
    CHECK(stat(local, &now) == 0 && (now.st_mode & 0777) == 0600 && now.st_mtim.tv_sec > 1000000000);
    GOOD(dfs_put_file(dfs, local, path, &plain, NULL, &fault));
    GOOD(dfs_stat(dfs, path, 0, &entry, &fault));
    CHECK(entry.mode == 0640 && entry.modified_ns > 1000000000123456789u);
    CHECK(close(descriptor) == 0 && unlink(local) == 0);
}

/* Open files: any place, one version at each sync, and a snapshot for those who read. */
static void use_open_files(const char *folder, const char *bytes)
{
    char path[DFS_PATH_BYTES];
    char other[DFS_PATH_BYTES];
    char *copy = malloc(BIG);
    struct dfs_file *file;
    struct dfs_file *reader;
    struct dfs_entry entry;
    struct dfs_fault fault;
    size_t count;

    snprintf(path, sizeof path, "%s/open", folder);
    snprintf(other, sizeof other, "%s/none/open", folder);
    CHECK(dfs_open(dfs, path, DFS_OPEN_READ, 0, &file, &fault) == DFS_NOT_FOUND && file == NULL);
    CHECK(dfs_open(dfs, other, DFS_OPEN_WRITE | DFS_OPEN_CREATE, 0644, &file, &fault) == DFS_NOT_FOUND);
    CHECK(dfs_open(dfs, folder, DFS_OPEN_READ, 0, &file, &fault) == DFS_IS_A_FOLDER);
    CHECK(dfs_open(dfs, path, DFS_OPEN_CREATE, 0, &file, &fault) == DFS_BAD_USAGE);
    GOOD(dfs_open(dfs, path, DFS_OPEN_WRITE | DFS_OPEN_CREATE | DFS_OPEN_EXCLUSIVE, 0600, &file, &fault));
    GOOD(dfs_write_at(file, bytes + BIG / 2, BIG - BIG / 2, BIG / 2, &fault));
    GOOD(dfs_write_at(file, bytes, BIG / 2, 0, &fault));
    CHECK(dfs_stat(dfs, path, 0, NULL, &fault) == DFS_NOT_FOUND); /* not before it is stored */
    GOOD(dfs_sync(file, &fault));
    GOOD(dfs_stat(dfs, path, 0, &entry, &fault));
    CHECK(entry.size_bytes == BIG && entry.mode == 0600 && entry.uid == getuid());

    GOOD(dfs_open(dfs, path, DFS_OPEN_READ, 0, &reader, &fault));
    CHECK(dfs_write_at(reader, bytes, 1, 0, &fault) == DFS_BAD_USAGE);
    CHECK(dfs_truncate(reader, 0, &fault) == DFS_BAD_USAGE);
    CHECK(dfs_truncate(file, UINT64_MAX, &fault) == DFS_TOO_LARGE);
    GOOD(dfs_write_at(file, "changed", 7, 300, &fault));
    GOOD(dfs_truncate(file, 1000, &fault));
    GOOD(dfs_stat_file(file, &entry, &fault));
    CHECK(entry.size_bytes == 1000 && entry.kind == DFS_KIND_FILE);
    GOOD(dfs_close(file, &fault));
    CHECK(dfs_open(dfs, path, DFS_OPEN_WRITE | DFS_OPEN_CREATE | DFS_OPEN_EXCLUSIVE, 0, &file, &fault) == DFS_EXISTS);
    GOOD(dfs_close(reader, &fault));
    GOOD(dfs_get_buffer(dfs, path, copy, BIG, &count, NULL, NULL, &fault));
    CHECK(count == 1000 && memcmp(copy, bytes, 300) == 0 && memcmp(copy + 300, "changed", 7) == 0);

    /* What others store is seen by the next open, and not by those before. */
    GOOD(dfs_open(dfs, path, DFS_OPEN_READ, 0, &reader, &fault));
    GOOD(dfs_put_buffer(dfs, "new", 3, path, NULL, NULL, &fault));
    GOOD(dfs_open(dfs, path, DFS_OPEN_WRITE | DFS_OPEN_APPEND, 0, &file, &fault));
    GOOD(dfs_read_at(reader, copy, BIG, 300, &count, &fault));
    CHECK(count == 700 && memcmp(copy, "changed", 7) == 0);
    GOOD(dfs_write_at(file, "er", 2, 0, &fault));
    GOOD(dfs_read_at(file, copy, BIG, 0, &count, &fault));
    CHECK(count == 5 && memcmp(copy, "newer", 5) == 0);
    GOOD(dfs_read_at(file, copy, BIG, 5, &count, &fault));
    CHECK(count == 0);
    GOOD(dfs_close(file, &fault));
    GOOD(dfs_close(reader, &fault));
    snprintf(other, sizeof other, "%s/log", folder);
    GOOD(dfs_open(dfs, other, DFS_OPEN_WRITE | DFS_OPEN_CREATE | DFS_OPEN_APPEND, 0644, &file, &fault));
    GOOD(dfs_write_at(file, "one", 3, 0, &fault));
    GOOD(dfs_write_at(file, "two", 3, 0, &fault));
    GOOD(dfs_close(file, &fault));
    GOOD(dfs_get_buffer(dfs, other, copy, BIG, &count, NULL, NULL, &fault));
    CHECK(count == 6 && memcmp(copy, "onetwo", 6) == 0);
    GOOD(dfs_remove(dfs, other, 0, &fault));
    GOOD(dfs_open(dfs, path, DFS_OPEN_READ, 0, &reader, &fault)); /* left open: the connection ends it */
    free(copy);
}

static void use_properties(const char *folder)
{
    const struct dfs_property two[] = {{"type", "text/plain"}, {"note", "a=b"}};
    const struct dfs_property gone = {"type", ""};
    struct dfs_properties *found;
    struct dfs_fault fault;
    char path[DFS_PATH_BYTES];

    snprintf(path, sizeof path, "%s/noted", folder);
    CHECK(dfs_set_properties(dfs, path, two, 2, &fault) == DFS_NOT_FOUND);
    GOOD(dfs_put_buffer(dfs, "x", 1, path, NULL, NULL, &fault));
    GOOD(dfs_get_properties(dfs, path, 0, &found, &fault));
    CHECK(found->count == 0);
    dfs_properties_free(found);
    GOOD(dfs_set_properties(dfs, path, two, 2, &fault));
    GOOD(dfs_set_properties(dfs, path, &gone, 1, &fault));
    GOOD(dfs_get_properties(dfs, path, 0, &found, &fault));
    CHECK(found->count == 1 && strcmp(found->all[0].name, "note") == 0 && strcmp(found->all[0].value, "a=b") == 0);
    dfs_properties_free(found);
    CHECK(dfs_get_properties(dfs, folder, 0, &found, &fault) == DFS_NOT_FOUND && found == NULL);
}

static void use_quotas(const char *folder)
{
    struct dfs_quota_page page;
    struct dfs_usage usage;
    struct dfs_fault fault;
    struct dfs_file *file;
    char path[DFS_PATH_BYTES];

    snprintf(path, sizeof path, "%s/limited", folder);
    GOOD(dfs_get_usage(dfs, DFS_OF_PATH, folder, &usage, &fault));
    CHECK(usage.files > 0 && usage.max_bytes == DFS_UNLIMITED && strcmp(usage.name, folder) == 0);
    GOOD(dfs_set_quota(dfs, DFS_OF_PATH, folder, usage.bytes + 1, DFS_UNCHANGED, &fault));
    CHECK(dfs_list_quotas(dfs, 0, &page, NULL) == DFS_OK && page.count > 0);
    GOOD(dfs_put_buffer(dfs, "x", 1, path, NULL, NULL, &fault));
    GOOD(dfs_open(dfs, path, DFS_OPEN_WRITE, 0, &file, &fault));
    GOOD(dfs_write_at(file, "y", 1, 1, &fault));
    CHECK(dfs_errno(dfs_sync(file, NULL)) == EDQUOT);
    GOOD(dfs_set_quota(dfs, DFS_OF_PATH, folder, DFS_UNLIMITED, DFS_UNLIMITED, &fault));
    GOOD(dfs_close(file, &fault));
    CHECK(dfs_get_usage(dfs, DFS_OF_PATH, path, &usage, NULL) == DFS_OK && usage.bytes == 2);
    CHECK(usage.max_links == DFS_UNLIMITED);
    CHECK(usage.max_trash_bytes == DFS_UNLIMITED);
    GOOD(dfs_set_trash_quota(dfs, folder, 7, &fault));
    CHECK(dfs_get_usage(dfs, DFS_OF_PATH, folder, &usage, NULL) == DFS_OK && usage.max_trash_bytes == 7);
    GOOD(dfs_set_trash_quota(dfs, folder, DFS_UNLIMITED, &fault));
    GOOD(dfs_set_link_quota(dfs, "ann", 7, &fault));
    CHECK(dfs_get_usage(dfs, DFS_OF_ACCOUNT, "ann", &usage, NULL) == DFS_OK && usage.max_links == 7);
}

static void use_replication(const char *folder)
{
    struct dfs_replication page;
    struct dfs_fault fault;
    char path[100];

    snprintf(path, sizeof path, "%s/replicated", folder);
    GOOD(dfs_put_buffer(dfs, "x", 1, path, NULL, NULL, &fault));
    CHECK(dfs_set_replication(dfs, path, DFS_REPLICATION_MAX + 1, NULL, &page, NULL) == DFS_BAD_USAGE);
    GOOD(dfs_set_replication(dfs, path, 1, NULL, &page, &fault));
    CHECK(page.files == 1 && page.changed_files == 1 && page.next[0] == '\0');
    GOOD(dfs_set_replication(dfs, path, DFS_RAISE, NULL, &page, &fault));
    CHECK(page.changed_files == 0);
    GOOD(dfs_get_replication(dfs, path, NULL, &page, &fault));
    CHECK(page.files_with[1] == 1 && page.low_files == 0 && page.blocks == 1);
    GOOD(dfs_remove(dfs, path, 0, &fault));
}

static void copy_files(const char *folder)
{
    const struct dfs_put_options absent = {.size = sizeof absent, .if_absent = true};
    char a[100], b[100], bytes[4];
    struct dfs_entry first, entry;
    struct dfs_fault fault;
    size_t count;

    snprintf(a, sizeof a, "%s/copies/a", folder);
    snprintf(b, sizeof b, "%s/copies/b", folder);
    CHECK(dfs_copy(dfs, a, b, 0, NULL, NULL, NULL) == DFS_NOT_FOUND);
    GOOD(dfs_put_buffer(dfs, "123", 3, a, NULL, &first, &fault));
    CHECK(dfs_copy(dfs, a, b, 2, NULL, NULL, NULL) == DFS_BAD_USAGE);
    GOOD(dfs_copy(dfs, a, b, 0, &absent, &entry, &fault));
    CHECK(entry.size_bytes == 3 && entry.entry != first.entry);
    CHECK(dfs_copy(dfs, a, b, DFS_COPY_SHARE_ALL, &absent, NULL, NULL) == DFS_EXISTS);
    GOOD(dfs_remove(dfs, a, 0, &fault));
    GOOD(dfs_get_buffer(dfs, b, bytes, sizeof bytes, &count, NULL, NULL, &fault));
    CHECK(count == 3 && memcmp(bytes, "123", 3) == 0);
    GOOD(dfs_remove(dfs, b, 0, &fault));
}

static void use_snapshots(const char *folder)
{
    char top[100], live[120], old[140], bytes[4];
    struct dfs_fault fault;
    struct dfs_file *file;
    size_t count;

    snprintf(top, sizeof top, "%s/kept", folder);
    snprintf(live, sizeof live, "%s/a", top);
    snprintf(old, sizeof old, "%s/.snapshots/s/a", top);
    GOOD(dfs_put_buffer(dfs, "old", 3, live, NULL, NULL, &fault));
    CHECK(dfs_create_snapshot(dfs, top, "s", 0, 2, NULL) == DFS_BAD_USAGE);
    GOOD(dfs_create_snapshot(dfs, top, "s", 0, DFS_SNAPSHOT_PROTECT, &fault));
    CHECK(dfs_create_snapshot(dfs, top, "s", 0, 0, NULL) == DFS_EXISTS);
    GOOD(dfs_remove(dfs, live, 0, &fault));
    CHECK(dfs_open(dfs, old, DFS_OPEN_WRITE, 0, &file, NULL) == DFS_READ_ONLY);
    GOOD(dfs_open(dfs, old, DFS_OPEN_READ, 0, &file, &fault));
    GOOD(dfs_read_at(file, bytes, sizeof bytes, 0, &count, &fault));
    CHECK(count == 3 && memcmp(bytes, "old", 3) == 0);
    GOOD(dfs_close(file, &fault));
    GOOD(dfs_delete_snapshot(dfs, top, "s", &fault));
    CHECK(dfs_delete_snapshot(dfs, top, "s", NULL) == DFS_NOT_FOUND);
    GOOD(dfs_remove_folder(dfs, top, &fault));
}

static void use_hard_links(const char *folder)
{
    const struct dfs_attributes early = {.size = sizeof early, .sets = DFS_SETS_MODIFIED, .modified_ns = (uint64_t)-5};
    char a[100], b[100], local[100], fifo[DFS_PATH_BYTES + 1];
    struct dfs_entry first, entry;
    struct dfs_fault fault;
    struct dfs_file *file;

    snprintf(a, sizeof a, "%s/hard/a", folder);
    snprintf(b, sizeof b, "%s/hard/b", folder);
    snprintf(local, sizeof local, "%s/hard/\t\xff", folder);
    GOOD(dfs_put_buffer(dfs, "1", 1, a, NULL, NULL, &fault));
    GOOD(dfs_stat(dfs, a, 0, &first, &fault));
    GOOD(dfs_make_hard_link(dfs, a, b, &entry, &fault));
    CHECK(entry.entry == first.entry && entry.links == 2);
    CHECK(dfs_make_hard_link(dfs, a, b, NULL, NULL) == DFS_EXISTS);
    CHECK(dfs_make_hard_link(dfs, folder, b, NULL, NULL) == DFS_IS_A_FOLDER);
    GOOD(dfs_open(dfs, b, DFS_OPEN_WRITE, 0, &file, &fault));
    GOOD(dfs_write_at(file, "23", 2, 1, &fault));
    GOOD(dfs_close(file, &fault));
    GOOD(dfs_set_attributes(dfs, b, &early, NULL, &fault));
    GOOD(dfs_stat(dfs, a, 0, &entry, &fault));
    CHECK(entry.size_bytes == 3 && entry.links == 2 && (int64_t)entry.modified_ns == -5);
    GOOD(dfs_open(dfs, b, DFS_OPEN_WRITE | DFS_OPEN_MERGE, 0, &file, &fault));
    GOOD(dfs_write_at(file, "x", 1, 0, &fault));
    GOOD(dfs_put_buffer(dfs, "12345", 5, a, NULL, NULL, &fault));
    GOOD(dfs_close(file, &fault));
    GOOD(dfs_stat(dfs, a, 0, &entry, &fault));
    CHECK(entry.size_bytes == 5);

    CHECK(dfs_escape(local, fifo) == DFS_OK);
    CHECK(dfs_make_special(dfs, fifo, DFS_KIND_FILE, NULL, NULL, NULL) == DFS_BAD_USAGE);
    CHECK(dfs_exchange(dfs, a, fifo, NULL) == DFS_NOT_FOUND);
    GOOD(dfs_make_special(dfs, fifo, DFS_KIND_FIFO, NULL, NULL, &fault));
    CHECK(dfs_open(dfs, fifo, DFS_OPEN_READ, 0, &file, NULL) == DFS_BAD_REQUEST);
    GOOD(dfs_exchange(dfs, a, fifo, &fault));
    GOOD(dfs_stat(dfs, a, 0, &entry, &fault));
    CHECK(entry.kind == DFS_KIND_FILE && entry.special == DFS_KIND_FIFO && entry.links == 1);
    GOOD(dfs_open(dfs, fifo, DFS_OPEN_READ, 0, &file, &fault));
    GOOD(dfs_stat_file(file, &entry, &fault));
    CHECK(entry.entry == first.entry && entry.links == 2 && entry.special == 0);
    GOOD(dfs_close(file, &fault));
    CHECK(strcmp(dfs_unescape(fifo), local) == 0);
}

static void use_xattrs(const char *path)
{
    char value[4096] = "";
    struct dfs_fault fault;
    struct dfs_entry entry;
    size_t count;

    CHECK(dfs_set_xattr(dfs, path, "user.a", "", 0, DFS_XATTR_REPLACE, NULL) == DFS_NO_XATTR);
    GOOD(dfs_set_xattr(dfs, path, "user.a", "a\0\xff", 3, DFS_XATTR_CREATE, &fault));
    GOOD(dfs_set_xattr(dfs, path, "user.b", NULL, 0, DFS_XATTR_SET, &fault));
    CHECK(dfs_set_xattr(dfs, path, "user.a", "", 0, DFS_XATTR_CREATE, NULL) == DFS_EXISTS);
    CHECK(dfs_set_xattr(dfs, path, "trusted.a", "", 0, DFS_XATTR_SET, NULL) == DFS_BAD_REQUEST);
    CHECK(dfs_set_xattr(dfs, path, "user.c", value, sizeof value - 6, DFS_XATTR_SET, NULL) == DFS_NO_SPACE);
    CHECK(dfs_get_xattr(dfs, path, "user.a", NULL, 0, &count, NULL) == DFS_OK && count == 3);
    CHECK(dfs_get_xattr(dfs, path, "user.a", value, 2, &count, NULL) == DFS_TOO_LARGE);
    CHECK(dfs_get_xattr(dfs, path, "user.a", value, 3, &count, NULL) == DFS_OK && memcmp(value, "a\0\xff", 3) == 0);
    GOOD(dfs_list_xattrs(dfs, path, value, sizeof value, &count, &fault));
    CHECK(count == 14 && memcmp(value, "user.a\0user.b", count) == 0);
    GOOD(dfs_set_xattr(dfs, path, "user.a", NULL, 0, DFS_XATTR_REMOVE, &fault));
    CHECK(dfs_errno(dfs_get_xattr(dfs, path, "user.a", NULL, 0, NULL, NULL)) == ENODATA);
    CHECK(dfs_stat(dfs, path, 0, &entry, NULL) == DFS_OK && entry.has_xattrs);
}

static void check_holes(struct dfs_file *file, uint64_t size)
{
    uint64_t at;

    CHECK(dfs_seek(file, 0, DFS_SEEK_HOLE, &at, NULL) == DFS_OK && at == 1000);
    CHECK(dfs_seek(file, at, DFS_SEEK_DATA, &at, NULL) == DFS_OK && at == 501000);
    CHECK(dfs_seek(file, BIG, DFS_SEEK_DATA, &at, NULL) == DFS_NOT_FOUND);
    CHECK(dfs_seek(file, size, DFS_SEEK_HOLE, &at, NULL) == DFS_NOT_FOUND);
}

static void use_holes(const char *folder, const char *bytes)
{
    static const char zeros[1000];
    const uint64_t size = UINT64_C(1) << 40;
    char path[100], back[2000];
    struct dfs_fault fault;
    struct dfs_entry entry;
    struct dfs_file *file;

    snprintf(path, sizeof path, "%s/holes", folder);
    GOOD(dfs_put_buffer(dfs, bytes, BIG, path, NULL, NULL, &fault));
    GOOD(dfs_open(dfs, path, DFS_OPEN_WRITE, 0, &file, &fault));
    GOOD(dfs_punch_hole(file, 1000, 500000, &fault));
    GOOD(dfs_punch_hole(file, BIG - 10, UINT64_MAX, &fault));
    CHECK(dfs_stat_file(file, &entry, NULL) == DFS_OK && entry.size_bytes == BIG);
    GOOD(dfs_truncate(file, size, &fault));
    check_holes(file, size);
    GOOD(dfs_close(file, &fault));
    GOOD(dfs_stat(dfs, path, 0, &entry, &fault));
    CHECK(entry.has_extents && entry.size_bytes == size && size - entry.hole_bytes == BIG - 500010);
    GOOD(dfs_open(dfs, path, DFS_OPEN_READ, 0, &file, &fault));
    check_holes(file, size);
    CHECK(dfs_punch_hole(file, 0, 1, NULL) == DFS_BAD_USAGE);
    GOOD(dfs_close(file, &fault));
    memset(back, 1, sizeof back);
    GOOD(dfs_get_buffer(dfs, path, back, sizeof back, NULL, NULL, NULL, &fault));
    CHECK(memcmp(back, bytes, 1000) == 0 && memcmp(back + 1000, zeros, 1000) == 0);
}

static void *use_all(void *ctx)
{
    char folder[64];
    char *bytes = malloc(BIG);

    for (size_t i = 0; i < BIG; i++)
        bytes[i] = (char)(i * 7 + i / 251 + (size_t)ctx);
    snprintf(folder, sizeof folder, "%d/%zu", (int)getpid(), (size_t)ctx);
    use_files(folder, bytes);
    use_open_files(folder, bytes);
    use_names(folder);
    use_folders(folder);
    use_attributes(folder);
    use_properties(folder);
    use_quotas(folder);
    use_replication(folder);
    use_hard_links(folder);
    copy_files(folder);
    use_snapshots(folder);
    use_xattrs(folder);
    use_holes(folder, bytes);
    free(bytes);
    return NULL;
}

static void check_statuses(void)
{
#define NAME(name) CHECK(strcmp(dfs_status_name(DFS_##name), #name) == 0 && dfs_status_words(DFS_##name)[0] != '\0');
#include <names.h>
    CHECK(strcmp(dfs_status_name((enum dfs_status)(DFS_READ_ONLY + 1)), "?") == 0);
    CHECK(dfs_errno(DFS_TOKEN_WRONG_ISSUER) == EACCES && dfs_errno(DFS_TIMEOUT) == EIO);
}

static int entries_of(const char *path)
{
    DIR *directory = opendir(path);
    int count = -2; /* "." and ".." */

    CHECK(directory != NULL);
    while (readdir(directory) != NULL)
        count++;
    CHECK(closedir(directory) == 0);
    return count;
}

/* The cache may be a relative path, and is empty after the connection. */
static void use_cache(void)
{
    const struct dfs_connect_options options = {.size = sizeof options, .cache = "."};
    static const char piece[1000000];
    char folder[] = "/tmp/dfs-calls-XXXXXX";
    struct dfs_file *file;
    struct dfs *other;
    struct dfs_fault fault;

    CHECK(mkdtemp(folder) != NULL && chdir(folder) == 0);
    GOOD(dfs_connect(&options, &other, &fault));
    CHECK(chdir("/") == 0);
    GOOD(dfs_open(other, "cached", DFS_OPEN_WRITE | DFS_OPEN_CREATE, 0644, &file, &fault));
    for (uint64_t i = 60; i > 0; i--) /* more than stays in memory */
        GOOD(dfs_write_at(file, piece, sizeof piece, i * sizeof piece, &fault));
    for (int waited_ms = 0; entries_of(folder) == 0; waited_ms += 10) { /* another thread creates the file */
        CHECK(waited_ms < 60000);
        usleep(10000);
    }
    GOOD(dfs_close(file, &fault));
    dfs_disconnect(other);
    CHECK(rmdir(folder) == 0);
}

/* Disconnects while a call runs: it ends first. */
static void ended(void *ctx, struct dfs_result *result)
{
    *(enum dfs_status *)ctx = result->fault.status;
}

static int all(size_t count)
{
    enum dfs_status status = DFS_OK;
    pthread_t threads[64];

    check_statuses();
    use_cache();
    for (size_t i = 0; i < count && i < 64; i++)
        CHECK(pthread_create(&threads[i], NULL, use_all, (void *)i) == 0);
    for (size_t i = 0; i < count && i < 64; i++)
        CHECK(pthread_join(threads[i], NULL) == 0);
    CHECK(dfs_start_put_stream(dfs, read_slowly, NULL, "never", NULL, ended, &status) > 0);
    dfs_disconnect(dfs);
    CHECK(status == DFS_ABORTED);
    return 0;
}

/* Loop --------------------------------------------------------------------------------------------------------------- */

/* A file is opened, written, read and closed; nobody waits. */
struct steps {
    struct dfs_file *file;
    char bytes[8];
    bool is_over;
};

static void step_closed(void *ctx, struct dfs_result *result)
{
    CHECK(result->fault.status == DFS_OK);
    ((struct steps *)ctx)->is_over = true;
}

static void step_read(void *ctx, struct dfs_result *result)
{
    struct steps *steps = ctx;

    CHECK(result->fault.status == DFS_OK && result->count == 5 && memcmp(steps->bytes, "steps", 5) == 0);
    CHECK(dfs_start_close(steps->file, step_closed, steps) > 0);
}

static void step_written(void *ctx, struct dfs_result *result)
{
    struct steps *steps = ctx;

    CHECK(result->fault.status == DFS_OK);
    CHECK(dfs_start_read_at(steps->file, steps->bytes, sizeof steps->bytes, 0, step_read, steps) > 0);
}

static void step_opened(void *ctx, struct dfs_result *result)
{
    struct steps *steps = ctx;

    CHECK(result->fault.status == DFS_OK && result->file != NULL);
    steps->file = result->file;
    CHECK(dfs_start_write_at(steps->file, "steps", 5, 0, step_written, steps) > 0);
}

static int loop(void)
{
    struct pollfd ready = {.fd = dfs_descriptor(dfs), .events = POLLIN};
    enum dfs_status first = DFS_OK;
    enum dfs_status second = DFS_OK;
    struct steps steps = {.file = NULL};
    uint64_t call;

    use_all(NULL);
    (void)dfs_start_open(dfs, "steps", DFS_OPEN_WRITE | DFS_OPEN_CREATE, 0644, step_opened, &steps);
    while (!steps.is_over) {
        CHECK(poll(&ready, 1, dfs_timeout_ms(dfs)) >= 0);
        dfs_dispatch(dfs);
    }
    call = dfs_start_put_stream(dfs, read_slowly, NULL, "never", NULL, ended, &first);
    (void)dfs_start_stat(dfs, "never", 0, ended, &second);
    while (second == DFS_OK) {
        CHECK(poll(&ready, 1, dfs_timeout_ms(dfs)) >= 0);
        dfs_dispatch(dfs);
    }
    CHECK(second == DFS_NOT_FOUND && first == DFS_OK);
    dfs_cancel(dfs, call);
    dfs_cancel(dfs, call + 100);
    while (first == DFS_OK) {
        CHECK(poll(&ready, 1, dfs_timeout_ms(dfs)) >= 0);
        dfs_dispatch(dfs);
    }
    CHECK(first == DFS_ABORTED);
    first = DFS_OK;
    (void)dfs_start_put_stream(dfs, read_slowly, NULL, "never", NULL, ended, &first);
    dfs_disconnect(dfs);
    CHECK(first == DFS_ABORTED);
    return 0;
}

/* Lost --------------------------------------------------------------------------------------------------------------- */

static int lost(void)
{
    char bytes[PIECE] = "";
    struct dfs_file *file;
    struct dfs_file *other;
    struct dfs_fault fault;

    while (dfs_put_buffer(dfs, bytes, sizeof bytes, "here", NULL, NULL, &fault) != DFS_OK ||
           dfs_open(dfs, "here", DFS_OPEN_WRITE, 0, &file, &fault) != DFS_OK) {
        /* on a busy machine, half a second may be too short */
    }
    printf("ready\n");
    fflush(stdout);
    while (dfs_put_buffer(dfs, bytes, sizeof bytes, "here", NULL, NULL, &fault) == DFS_OK) {
        /* until metadata is gone */
    }
    CHECK(getchar() == '\n');
    printf("%s\n", dfs_status_name(dfs_stat(dfs, "here", 0, NULL, &fault)));
    printf("%s\n", dfs_status_name(dfs_get_buffer(dfs, "here", bytes, sizeof bytes, NULL, NULL, NULL, &fault)));
    printf("%s\n", dfs_status_name(dfs_open(dfs, "here", DFS_OPEN_READ, 0, &other, &fault)));
    GOOD(dfs_write_at(file, "lost", 4, 0, &fault)); /* the close says that it is */
    printf("%s\n", dfs_status_name(dfs_close(file, &fault)));
    dfs_disconnect(dfs);
    return 0;
}

int main(int argc, char **argv)
{
    const bool is_loop = argc == 2 && strcmp(argv[1], "loop") == 0;
    const bool is_lost = argc == 2 && strcmp(argv[1], "lost") == 0;
    const struct dfs_connect_options options = {
        .size = sizeof options, .own_loop = is_loop, .give_up_after_ms = is_lost ? 500 : 0};
    struct sigaction pipe = {.sa_flags = 0};
    struct dfs_fault fault;

    GOOD(dfs_connect(&options, &dfs, &fault));
    CHECK(sigaction(SIGPIPE, NULL, &pipe) == 0 && pipe.sa_handler == SIG_DFL);
    return is_loop ? loop() : is_lost ? lost() : all((size_t)atoi(argv[2]));
}
