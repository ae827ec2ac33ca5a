/*
 * Disk operations in a real directory: statuses, order for one name, shared directory syncs, files that are left over.
 */
#include "tests/unit/net_real/toy.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>

static struct toy_cluster home;
static struct toy toy;
static char path[64];

/* Stands in for the system's function, which is only a hint. */
static atomic_uint write_backs;

int sync_file_range(int fd, off_t offset, off_t length, unsigned flags)
{
    (void)fd;
    (void)offset;
    (void)length;
    (void)flags;
    write_backs++;
    return 0;
}

static atomic_uint syncs;
static atomic_bool fails_next_sync; /* Linux reports a failed write-back only once */

static int counted_sync(long call, int fd)
{
    syncs++;
    if (!atomic_exchange(&fails_next_sync, false))
        return (int)syscall(call, fd);
    errno = EIO;
    return -1;
}

int fsync(int fd)
{
    return counted_sync(SYS_fsync, fd);
}

int fdatasync(int fd)
{
    return counted_sync(SYS_fdatasync, fd);
}

static int set_up_group(void **state)
{
    (void)state;
    toy_cluster_init(&home, 1);
    return 0;
}

static int tear_down_group(void **state)
{
    (void)state;
    toy_cluster_close(&home);
    return 0;
}

static struct dfs_real_config disk_config(void)
{
    struct dfs_real_config config = toy_config(&toy, &home, DFS_ROLE_CLIENT, 0);

    config.disk_directory = path;
    config.disk_threads = 4;
    return config;
}

static int set_up(void **state)
{
    struct dfs_real_config config;

    (void)state;
    toy_mkdir(path);
    config = disk_config();
    toy_start(&toy, &config);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    toy_stop(&toy);
    toy_rmdir(path);
    return 0;
}

static void submit(const struct dfs_disk_op *op)
{
    toy.env.disk->submit(toy.env.ctx, op);
}

static void wait_for(unsigned count)
{
    TOY_UNTIL(toy.seen[DFS_EV_DISK] == count, &toy, NULL, NULL);
}

static enum dfs_status carry_out(const struct dfs_disk_op *op)
{
    const unsigned before = toy.seen[DFS_EV_DISK];

    submit(op);
    assert_int_equal(toy.seen[DFS_EV_DISK], before); /* no event during the call */
    wait_for(before + 1);
    assert_int_equal(toy.done.verb, op->verb);
    assert_true(toy.done.token == op->token);
    return toy.done.status;
}

static enum dfs_status verb(enum dfs_disk_verb what, const char *name, const char *name2)
{
    static uint64_t token = 1000;
    const struct dfs_disk_op op = {.verb = what, .token = token++, .name = name, .name2 = name2};

    return carry_out(&op);
}

static enum dfs_status write_text(const char *name, uint64_t offset, const char *text)
{
    struct dfs_buf *buf = dfs_buf_new(&toy.pool, 4096);
    const struct dfs_disk_op op = {
        .verb = DFS_DISK_WRITE, .name = name, .buf = buf, .buf_offset = 7, .offset = offset, .length = strlen(text)};
    enum dfs_status status;

    memcpy(buf->bytes + 7, text, strlen(text));
    status = carry_out(&op);
    dfs_buf_unref(buf);
    return status;
}

static enum dfs_status read_text(const char *name, uint64_t offset, char *ret_text, size_t length)
{
    struct dfs_buf *buf = dfs_buf_new(&toy.pool, 65536);
    const struct dfs_disk_op op = {
        .verb = DFS_DISK_READ, .name = name, .buf = buf, .buf_offset = 3, .offset = offset, .length = length};
    const enum dfs_status status = carry_out(&op);

    memcpy(ret_text, buf->bytes + 3, toy.done.count);
    ret_text[toy.done.count] = '\0';
    dfs_buf_unref(buf);
    return status;
}

static void a_file_is_written_synced_published_and_read(void **state)
{
    char text[64];

    (void)state;
    assert_int_equal(verb(DFS_DISK_CREATE, "one.tmp", NULL), DFS_OK);
    assert_int_equal(write_text("one.tmp", 0, "hello "), DFS_OK);
    assert_int_equal(write_text("one.tmp", 6, "world"), DFS_OK);
    assert_int_equal(verb(DFS_DISK_SYNC, "one.tmp", NULL), DFS_OK);
    assert_int_equal(verb(DFS_DISK_PUBLISH, "one.tmp", "one"), DFS_OK);
    assert_int_equal(verb(DFS_DISK_SYNC_DIR, NULL, NULL), DFS_OK);
    assert_int_equal(read_text("one", 0, text, 50), DFS_OK);
    assert_string_equal(text, "hello world");
    assert_int_equal(read_text("one", 6, text, 3), DFS_OK);
    assert_string_equal(text, "wor");
    assert_int_equal(read_text("one", 11, text, 3), DFS_OK);
    assert_int_equal(toy.done.count, 0);
    assert_int_equal(read_text("one.tmp", 0, text, 3), DFS_NOT_FOUND);
}

static void creating_is_exclusive(void **state)
{
    (void)state;
    assert_int_equal(verb(DFS_DISK_CREATE, "a", NULL), DFS_OK);
    assert_int_equal(verb(DFS_DISK_CREATE, "a", NULL), DFS_EXISTS);
    assert_int_equal(write_text("a", 0, "mine"), DFS_OK);
    assert_int_equal(verb(DFS_DISK_FORGET, "a", NULL), DFS_OK);
    assert_int_equal(verb(DFS_DISK_CREATE, "a", NULL), DFS_EXISTS);
    assert_int_equal(write_text("a", 0, "not open any more"), DFS_NOT_FOUND);
    assert_int_equal(verb(DFS_DISK_SYNC, "a", NULL), DFS_NOT_FOUND);
}

static void publishing_never_replaces(void **state)
{
    char text[64];

    (void)state;
    assert_int_equal(verb(DFS_DISK_CREATE, "a.tmp", NULL), DFS_OK);
    assert_int_equal(write_text("a.tmp", 0, "first"), DFS_OK);
    assert_int_equal(verb(DFS_DISK_PUBLISH, "a.tmp", "a"), DFS_OK);
    assert_int_equal(verb(DFS_DISK_CREATE, "b.tmp", NULL), DFS_OK);
    assert_int_equal(write_text("b.tmp", 0, "second"), DFS_OK);
    assert_int_equal(verb(DFS_DISK_PUBLISH, "b.tmp", "a"), DFS_EXISTS);
    assert_int_equal(read_text("a", 0, text, 50), DFS_OK);
    assert_string_equal(text, "first");
    assert_int_equal(write_text("b.tmp", 0, "still open"), DFS_OK);
    assert_int_equal(verb(DFS_DISK_PUBLISH, "nothing", "c"), DFS_NOT_FOUND);
}

static void removing(void **state)
{
    char text[64];

    (void)state;
    assert_int_equal(verb(DFS_DISK_REMOVE, "a", NULL), DFS_NOT_FOUND);
    assert_int_equal(verb(DFS_DISK_CREATE, "a", NULL), DFS_OK);
    assert_int_equal(verb(DFS_DISK_REMOVE, "a", NULL), DFS_OK);
    assert_int_equal(write_text("a", 0, "gone"), DFS_NOT_FOUND);
    assert_int_equal(read_text("a", 0, text, 1), DFS_NOT_FOUND);
    assert_int_equal(verb(DFS_DISK_CREATE, "a", NULL), DFS_OK);
}

static void listing_is_in_byte_order(void **state)
{
    (void)state;
    assert_int_equal(verb(DFS_DISK_LIST, NULL, NULL), DFS_OK);
    assert_int_equal(toy.done.count, 0);
    assert_int_equal(verb(DFS_DISK_CREATE, "b", NULL), DFS_OK);
    assert_int_equal(verb(DFS_DISK_CREATE, "a-2", NULL), DFS_OK);
    assert_int_equal(verb(DFS_DISK_CREATE, "a", NULL), DFS_OK);
    assert_int_equal(verb(DFS_DISK_CREATE, "Z", NULL), DFS_OK);
    assert_int_equal(verb(DFS_DISK_CREATE, "\xc3\xa9", NULL), DFS_OK);
    assert_int_equal(write_text("a", 2, "xyz"), DFS_OK);
    assert_int_equal(verb(DFS_DISK_LIST, NULL, NULL), DFS_OK);
    assert_string_equal(toy.names, "Z:0 a:5 a-2:0 b:0 \xc3\xa9:0 ");
}

static void space_counts_only_what_this_user_may_use(void **state)
{
    (void)state;
    assert_int_equal(verb(DFS_DISK_SPACE, NULL, NULL), DFS_OK);
    assert_true(toy.done.capacity_bytes > 0);
    assert_true(toy.done.free_bytes <= toy.done.capacity_bytes);
}

static void reserved_room_does_not_show_in_the_size(void **state)
{
    const struct dfs_disk_op op = {.verb = DFS_DISK_CREATE, .name = "big", .length = 1000000};
    char full[128];
    struct stat stat_buf;

    (void)state;
    assert_int_equal(carry_out(&op), DFS_OK);
    (void)snprintf(full, sizeof full, "%s/big", path);
    assert_int_equal(stat(full, &stat_buf), 0);
    assert_int_equal(stat_buf.st_size, 0);
    assert_true(stat_buf.st_blocks * 512 >= 1000000 || stat_buf.st_blocks == 0);
}

static void a_reservation_beyond_the_free_space_is_no_space(void **state)
{
    /* No file may be as large. If fallocate were tried after all, it would fail before it fills the disk. */
    const struct dfs_disk_op op = {.verb = DFS_DISK_CREATE, .name = "huge", .length = INT64_MAX};

    (void)state;
    assert_int_equal(carry_out(&op), DFS_NO_SPACE);
    assert_non_null(strstr(toy.log, "No space left on device"));
    assert_int_equal(verb(DFS_DISK_LIST, NULL, NULL), DFS_OK);
    assert_int_equal(toy.done.count, 0);
}

static void a_limit_of_file_sizes_is_no_space(void **state)
{
    struct rlimit old;
    struct rlimit low;
    enum dfs_status status;

    (void)state;
    (void)signal(SIGXFSZ, SIG_IGN); /* as the programs do */
    assert_int_equal(verb(DFS_DISK_CREATE, "a", NULL), DFS_OK);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &old), 0);
    low = old;
    low.rlim_cur = 4;
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &low), 0);
    status = write_text("a", 4, "more");
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &old), 0);
    assert_int_equal(status, DFS_NO_SPACE);
    assert_int_equal(write_text("a", 4, "more"), DFS_OK);
}

/* All operations are submitted at once. Operations on one name run in this order, so each has its usual result. */
static void operations_on_a_name_keep_their_order(void **state)
{
    struct dfs_buf *out = dfs_buf_new(&toy.pool, 1000000);
    struct dfs_buf *in = dfs_buf_new(&toy.pool, 1000000);
    unsigned before;

    (void)state;
    for (unsigned round = 0; round < 50; round++) {
        before = toy.seen[DFS_EV_DISK];
        memset(out->bytes, (int)round, 1000000);
        memset(in->bytes, 0xff, 1000000);
        submit(&(struct dfs_disk_op){.verb = DFS_DISK_CREATE, .name = "t"});
        for (unsigned i = 0; i < 10; i++)
            submit(&(struct dfs_disk_op){.verb = DFS_DISK_WRITE,
                                         .name = "t",
                                         .buf = out,
                                         .buf_offset = i * 100000,
                                         .offset = i * 100000,
                                         .length = 100000});
        submit(&(struct dfs_disk_op){.verb = DFS_DISK_PUBLISH, .name = "t", .name2 = "u"});
        for (unsigned i = 0; i < 4; i++)
            submit(&(struct dfs_disk_op){.verb = DFS_DISK_READ,
                                         .name = "u",
                                         .buf = in,
                                         .buf_offset = i * 250000,
                                         .offset = i * 250000,
                                         .length = 250000});
        submit(&(struct dfs_disk_op){.verb = DFS_DISK_REMOVE, .name = "u"});
        wait_for(before + 17);
        assert_int_equal(toy.done.status, DFS_OK);
        assert_memory_equal(in->bytes, out->bytes, 1000000);
    }
    dfs_buf_unref(in);
    dfs_buf_unref(out);
}

static void a_later_write_replaces_an_earlier_one(void **state)
{
    struct dfs_buf *bufs[20];
    const unsigned before = toy.seen[DFS_EV_DISK];
    char text[64];

    (void)state;
    submit(&(struct dfs_disk_op){.verb = DFS_DISK_CREATE, .name = "t"});
    for (unsigned i = 0; i < 20; i++) {
        bufs[i] = dfs_buf_new(&toy.pool, 512);
        (void)snprintf((char *)bufs[i]->bytes, 512, "%05u", i);
        submit(&(struct dfs_disk_op){.verb = DFS_DISK_WRITE, .name = "t", .buf = bufs[i], .length = 5});
    }
    wait_for(before + 21);
    assert_int_equal(read_text("t", 0, text, 50), DFS_OK);
    assert_string_equal(text, "00019");
    for (unsigned i = 0; i < 20; i++)
        dfs_buf_unref(bufs[i]);
}

static void directory_syncs_are_all_answered(void **state)
{
    const unsigned before = toy.seen[DFS_EV_DISK];

    (void)state;
    for (unsigned i = 0; i < 500; i++) {
        submit(&(struct dfs_disk_op){.verb = DFS_DISK_SYNC_DIR, .token = i});
        if (i % 100 == 0)
            toy_turn(&toy, NULL, NULL);
    }
    wait_for(before + 500);
    assert_int_equal(toy.done.status, DFS_OK);
}

/* Reads more files than the disk keeps open, each of them twice. */
static void many_files_are_read_with_few_descriptors(void **state)
{
    char name[32];
    char text[64];

    (void)state;
    for (unsigned i = 0; i < 600; i++) {
        (void)snprintf(name, sizeof name, "f%u", i);
        assert_int_equal(verb(DFS_DISK_CREATE, name, NULL), DFS_OK);
        assert_int_equal(write_text(name, 0, name), DFS_OK);
        assert_int_equal(verb(DFS_DISK_FORGET, name, NULL), DFS_OK);
    }
    for (unsigned i = 0; i < 1200; i++) {
        (void)snprintf(name, sizeof name, "f%u", i % 600);
        assert_int_equal(read_text(name, 0, text, 50), DFS_OK);
        assert_string_equal(text, name);
    }
}

/* Takes all descriptors that this process may have. Returns how many. */
static unsigned take_descriptors(int *ret_taken, unsigned most)
{
    unsigned count = 0;

    while (count < most && (ret_taken[count] = open("/dev/null", O_RDONLY | O_CLOEXEC)) >= 0)
        count++;
    assert_true(count < most);
    assert_int_equal(errno, EMFILE);
    return count;
}

static void lack_of_descriptors_is_not_a_failed_disk(void **state)
{
    struct rlimit old, low;
    int taken[512];
    char text[64];
    unsigned count;

    (void)state;
    assert_int_equal(verb(DFS_DISK_CREATE, "a", NULL), DFS_OK);
    assert_int_equal(write_text("a", 0, "text"), DFS_OK);
    assert_int_equal(verb(DFS_DISK_FORGET, "a", NULL), DFS_OK);
    assert_int_equal(verb(DFS_DISK_CREATE, "b", NULL), DFS_OK);
    assert_int_equal(verb(DFS_DISK_FORGET, "b", NULL), DFS_OK);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &old), 0);
    low = old;
    low.rlim_cur = 256;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &low), 0);
    count = take_descriptors(taken, 512);
    assert_int_equal(read_text("a", 0, text, 50), DFS_UNAVAILABLE);
    assert_int_equal(verb(DFS_DISK_CREATE, "c", NULL), DFS_UNAVAILABLE);
    assert_int_equal(verb(DFS_DISK_LIST, NULL, NULL), DFS_UNAVAILABLE);
    (void)close(taken[--count]);
    assert_int_equal(read_text("b", 0, text, 50), DFS_OK); /* its descriptor is kept open, and was the last free one */
    assert_int_equal(read_text("a", 0, text, 50), DFS_UNAVAILABLE);
    assert_int_equal(read_text("a", 0, text, 50), DFS_OK); /* the kept descriptor was closed for it */
    assert_string_equal(text, "text");
    while (count > 0)
        (void)close(taken[--count]);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &old), 0);
    assert_int_equal(verb(DFS_DISK_CREATE, "c", NULL), DFS_OK);
}

/* A user removed the file: a descriptor that is still open must not be used to read it. */
static void a_file_removed_by_another_process_is_not_found(void **state)
{
    char full[128];
    char text[64];

    (void)state;
    assert_int_equal(verb(DFS_DISK_CREATE, "a", NULL), DFS_OK);
    assert_int_equal(write_text("a", 0, "old"), DFS_OK);
    assert_int_equal(verb(DFS_DISK_FORGET, "a", NULL), DFS_OK);
    assert_int_equal(read_text("a", 0, text, 50), DFS_OK);
    (void)snprintf(full, sizeof full, "%s/a", path);
    assert_int_equal(unlink(full), 0);
    assert_int_equal(read_text("a", 0, text, 50), DFS_NOT_FOUND);
    assert_int_equal(verb(DFS_DISK_CREATE, "a", NULL), DFS_OK);
    assert_int_equal(write_text("a", 0, "new"), DFS_OK);
    assert_int_equal(read_text("a", 0, text, 50), DFS_OK);
    assert_string_equal(text, "new");
}

/* Reads that end within the file are served from the page cache, without a thread. */
static void cached_reads_see_earlier_writes_and_removals(void **state)
{
    struct dfs_buf *buf = dfs_buf_new(&toy.pool, 4096);
    char full[128];
    char text[64];

    (void)state;
    assert_int_equal(verb(DFS_DISK_CREATE, "a", NULL), DFS_OK);
    assert_int_equal(write_text("a", 0, "old"), DFS_OK);
    const unsigned before = toy.seen[DFS_EV_DISK];

    memcpy(buf->bytes, "new......", 10);
    submit(&(struct dfs_disk_op){.verb = DFS_DISK_READ, .name = "a", .buf = buf, .buf_offset = 3, .length = 3});
    submit(&(struct dfs_disk_op){.verb = DFS_DISK_SYNC, .name = "a"});
    submit(&(struct dfs_disk_op){.verb = DFS_DISK_WRITE, .name = "a", .buf = buf, .length = 3});
    submit(&(struct dfs_disk_op){.verb = DFS_DISK_READ, .name = "a", .buf = buf, .buf_offset = 6, .length = 3});
    wait_for(before + 4);
    assert_memory_equal(buf->bytes, "newoldnew", 9);
    dfs_buf_unref(buf);
    assert_int_equal(read_text("a", 0, text, 3), DFS_OK);
    assert_string_equal(text, "new");
    (void)snprintf(full, sizeof full, "%s/a", path);
    assert_int_equal(unlink(full), 0);
    assert_int_equal(read_text("a", 0, text, 3), DFS_NOT_FOUND);
}

/* Metadata then writes its files anew. A directory that somebody else made meanwhile is left alone. */
static void a_removed_directory_is_made_anew(void **state)
{
    char full[128];
    char text[64];

    (void)state;
    assert_int_equal(rmdir(path), 0);
    assert_int_equal(verb(DFS_DISK_CREATE, "a", NULL), DFS_OK);
    assert_int_equal(write_text("a", 0, "new"), DFS_OK);
    assert_int_equal(verb(DFS_DISK_SYNC, "a", NULL), DFS_OK);
    assert_int_equal(read_text("a", 0, text, 50), DFS_OK);
    (void)snprintf(full, sizeof full, "%s/a", path);
    assert_int_equal(unlink(full), 0);
    assert_int_equal(rmdir(path), 0);
    assert_int_equal(mkdir(path, 0700), 0);
    assert_int_equal(verb(DFS_DISK_CREATE, "b", NULL), DFS_NOT_FOUND);
}

/* A sync reports that the file was removed, because a restart would not find its bytes. */
static void a_sync_tells_when_the_name_is_gone(void **state)
{
    char full[128];
    char other[160];

    (void)state;
    (void)snprintf(full, sizeof full, "%s/a", path);
    (void)snprintf(other, sizeof other, "%s.old", full);
    assert_int_equal(verb(DFS_DISK_CREATE, "a", NULL), DFS_OK);
    assert_int_equal(write_text("a", 0, "text"), DFS_OK);
    assert_int_equal(verb(DFS_DISK_SYNC, "a", NULL), DFS_OK);
    assert_int_equal(rename(full, other), 0);
    assert_int_equal(verb(DFS_DISK_SYNC, "a", NULL), DFS_NOT_FOUND);
    assert_int_equal(rename(other, full), 0);
    assert_int_equal(verb(DFS_DISK_SYNC, "a", NULL), DFS_OK);
    assert_int_equal(unlink(full), 0);
    assert_int_equal(close(open(full, O_CREAT | O_WRONLY, 0600)), 0);
    assert_int_equal(verb(DFS_DISK_SYNC, "a", NULL), DFS_NOT_FOUND); /* the name belongs to another file now */
}

static void a_directory_is_locked_by_one_process(void **state)
{
    static struct toy second;
    struct dfs_real_config config;
    char words[DFS_WORDS_BYTES_MAX] = "";

    (void)state;
    config = disk_config();
    assert_int_equal(toy_try(&second, &config, words), DFS_IO);
    assert_non_null(strstr(words, "in use"));
    config.disk_directory = "/does/not/exist";
    assert_int_equal(toy_try(&second, &config, words), DFS_IO);
    assert_non_null(strstr(words, "/does/not/exist"));
}

static void temporary_files_survive_a_restart(void **state)
{
    struct dfs_real_config config;

    (void)state;
    assert_int_equal(verb(DFS_DISK_CREATE, "x.tmp", NULL), DFS_OK);
    assert_int_equal(write_text("x.tmp", 0, "half"), DFS_OK);
    toy_stop(&toy);
    config = disk_config();
    toy_start(&toy, &config);
    assert_int_equal(verb(DFS_DISK_LIST, NULL, NULL), DFS_OK);
    assert_string_equal(toy.names, "x.tmp:4 ");
    assert_int_equal(write_text("x.tmp", 4, "?"), DFS_NOT_FOUND);
    assert_int_equal(verb(DFS_DISK_REMOVE, "x.tmp", NULL), DFS_OK);
}

static void another_machine_finds_the_directory_as_after_a_restart(void **state)
{
    (void)state;
    assert_int_equal(verb(DFS_DISK_CREATE, "x.tmp", NULL), DFS_OK);
    assert_int_equal(write_text("x.tmp", 0, "half"), DFS_OK);
    dfs_real_end(toy.real);
    dfs_real_renew(toy.real);
    dfs_real_start(toy.real, toy_step, &toy);
    assert_int_equal(toy.seen[DFS_EV_START], 2);
    assert_int_equal(verb(DFS_DISK_LIST, NULL, NULL), DFS_OK);
    assert_string_equal(toy.names, "x.tmp:4 ");
    assert_int_equal(write_text("x.tmp", 4, "?"), DFS_NOT_FOUND);
    assert_int_equal(verb(DFS_DISK_REMOVE, "x.tmp", NULL), DFS_OK);
}

static void closing_waits_for_running_operations(void **state)
{
    struct dfs_buf *buf = dfs_buf_new(&toy.pool, 1000000);

    (void)state;
    submit(&(struct dfs_disk_op){.verb = DFS_DISK_CREATE, .name = "t"});
    for (unsigned i = 0; i < 20; i++)
        submit(&(struct dfs_disk_op){
            .verb = DFS_DISK_WRITE, .name = "t", .buf = buf, .offset = i * 1000000, .length = 1000000});
    submit(&(struct dfs_disk_op){.verb = DFS_DISK_SYNC, .name = "t"});
    submit(&(struct dfs_disk_op){.verb = DFS_DISK_SYNC_DIR});
    dfs_real_end(toy.real);
    assert_int_equal(toy.seen[DFS_EV_DISK], 0); /* no events after the end, and no job uses buf any more */
    dfs_buf_unref(buf);
}

static void a_failure_names_operation_file_and_reason(void **state)
{
    char full[128];
    char text[64];

    (void)state;
    (void)snprintf(full, sizeof full, "%s/directory", path);
    assert_int_equal(mkdir(full, 0700), 0);
    assert_int_equal(read_text("directory", 0, text, 5), DFS_IO);
    assert_string_equal(toy.log, "disk: read directory: Is a directory");
    for (unsigned i = 0; i < 40; i++)
        assert_int_equal(read_text("directory", 0, text, 5), DFS_IO);
    assert_non_null(strstr(toy.log, "further disk errors in this minute are not logged"));
}

static void write_back_starts_early_only_before_a_sync(void **state)
{
    static const size_t bytes = 2 * DFS_DISK_EARLY_BYTES;

    (void)state;
    for (unsigned never_sync = 0; never_sync < 2; never_sync++) {
        const struct dfs_disk_op create = {.verb = DFS_DISK_CREATE, .name = "big", .never_sync = never_sync};
        struct dfs_buf *buf = dfs_buf_new(&toy.pool, bytes);
        const struct dfs_disk_op write = {.verb = DFS_DISK_WRITE, .name = "big", .buf = buf, .length = bytes};

        memset(buf->bytes, 1, bytes);
        write_backs = 0;
        assert_int_equal(carry_out(&create), DFS_OK);
        assert_int_equal(carry_out(&write), DFS_OK);
        assert_int_equal(write_backs, never_sync ? 0 : 1);
        dfs_buf_unref(buf);
        assert_int_equal(verb(DFS_DISK_REMOVE, "big", NULL), DFS_OK);
    }
}

static mode_t mode_of(const char *name)
{
    char full[128];
    struct stat found;

    (void)snprintf(full, sizeof full, "%s/%s", path, name);
    assert_int_equal(stat(full, &found), 0);
    return found.st_mode;
}

static void change_flag(const char *name, enum dfs_disk_flag flag)
{
    assert_int_equal(carry_out(&(struct dfs_disk_op){.verb = DFS_DISK_FORGET, .name = name, .suspect = flag}), DFS_OK);
}

static void a_file_that_is_never_synced_is_flagged_until_that_is_cleared(void **state)
{
    (void)state;
    assert_int_equal(verb(DFS_DISK_CREATE, "synced", NULL), DFS_OK);
    assert_int_equal(carry_out(&(struct dfs_disk_op){.verb = DFS_DISK_CREATE, .name = "t", .never_sync = true}),
                     DFS_OK);
    assert_int_equal(verb(DFS_DISK_PUBLISH, "t", "a"), DFS_OK);
    assert_int_equal(carry_out(&(struct dfs_disk_op){.verb = DFS_DISK_SYNC_DIR, .with_contents = true}), DFS_OK);
    assert_int_equal(mode_of("a"), mode_of("synced") | S_ISVTX);
    change_flag("a", DFS_DISK_FLAG_CLEAR);
    assert_int_equal(mode_of("a"), mode_of("synced"));
    change_flag("a", DFS_DISK_FLAG_SET);
    assert_int_equal(mode_of("a"), mode_of("synced") | S_ISVTX);
}

static void write_before_sync(const char *name)
{
    struct dfs_buf *buf = dfs_buf_new(&toy.pool, 1);

    buf->bytes[0] = 'x';
    assert_int_equal(carry_out(&(struct dfs_disk_op){
                         .verb = DFS_DISK_WRITE, .name = name, .buf = buf, .length = 1, .sync_follows = true}),
                     DFS_OK);
    dfs_buf_unref(buf);
}

static enum dfs_status publish_before_sync(const char *name, const char *name2)
{
    return carry_out(
        &(struct dfs_disk_op){.verb = DFS_DISK_PUBLISH, .name = name, .name2 = name2, .sync_follows = true});
}

/* The system calls that a successful SYNC, or SYNC_DIR without a name, takes. */
static unsigned syncs_for(const char *name)
{
    const unsigned before = syncs;

    assert_int_equal(verb(name != NULL ? DFS_DISK_SYNC : DFS_DISK_SYNC_DIR, name, NULL), DFS_OK);
    return syncs - before;
}

static void a_sync_in_advance_covers_no_later_change(void **state)
{
    (void)state;
    assert_int_equal(verb(DFS_DISK_CREATE, "a", NULL), DFS_OK);
    syncs = 0;
    write_before_sync("a");
    assert_int_equal(syncs, 1);
    assert_int_equal(syncs_for("a"), 0);
    write_before_sync("a");
    assert_int_equal(write_text("a", 1, "y"), DFS_OK);
    assert_int_equal(syncs_for("a"), 1);

    syncs = 0;
    assert_int_equal(publish_before_sync("a", "b"), DFS_OK);
    assert_int_equal(syncs, 1);
    assert_int_equal(syncs_for(NULL), 0);
    assert_int_equal(publish_before_sync("b", "c"), DFS_OK);
    assert_int_equal(verb(DFS_DISK_CREATE, "d", NULL), DFS_OK);
    assert_int_equal(syncs_for(NULL), 1);
    assert_int_equal(publish_before_sync("c", "d"), DFS_EXISTS);
    assert_int_equal(syncs_for(NULL), 1);
}

static void a_failed_sync_in_advance_is_reported(void **state)
{
    (void)state;
    assert_int_equal(verb(DFS_DISK_CREATE, "a", NULL), DFS_OK);
    fails_next_sync = true;
    write_before_sync("a");
    assert_int_equal(verb(DFS_DISK_SYNC, "a", NULL), DFS_IO);
    assert_int_equal(verb(DFS_DISK_CREATE, "b", NULL), DFS_OK);
    fails_next_sync = true;
    assert_int_equal(publish_before_sync("b", "c"), DFS_OK);
    assert_int_equal(verb(DFS_DISK_SYNC_DIR, NULL, NULL), DFS_IO);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_file_is_written_synced_published_and_read),
        TEST(creating_is_exclusive),
        TEST(publishing_never_replaces),
        TEST(removing),
        TEST(listing_is_in_byte_order),
        TEST(space_counts_only_what_this_user_may_use),
        TEST(reserved_room_does_not_show_in_the_size),
        TEST(a_reservation_beyond_the_free_space_is_no_space),
        TEST(a_limit_of_file_sizes_is_no_space),
        TEST(operations_on_a_name_keep_their_order),
        TEST(a_later_write_replaces_an_earlier_one),
        TEST(directory_syncs_are_all_answered),
        TEST(many_files_are_read_with_few_descriptors),
        TEST(lack_of_descriptors_is_not_a_failed_disk),
        TEST(a_file_removed_by_another_process_is_not_found),
        TEST(cached_reads_see_earlier_writes_and_removals),
        TEST(a_removed_directory_is_made_anew),
        TEST(a_sync_tells_when_the_name_is_gone),
        TEST(a_directory_is_locked_by_one_process),
        TEST(temporary_files_survive_a_restart),
        TEST(another_machine_finds_the_directory_as_after_a_restart),
        TEST(closing_waits_for_running_operations),
        TEST(a_failure_names_operation_file_and_reason),
        TEST(a_file_that_is_never_synced_is_flagged_until_that_is_cleared),
        TEST(write_back_starts_early_only_before_a_sync),
        TEST(a_sync_in_advance_covers_no_later_change),
        TEST(a_failed_sync_in_advance_is_reported),
    };

    return cmocka_run_group_tests_name("net_real/disk", tests, set_up_group, tear_down_group);
}
