/* Local sources and sinks: whole files or none, pipes in order, functions of the program. */
#include "tests/support/close_test.h"
#include "tests/unit/net_real/toy.h"

#include <fcntl.h>
#include <glob.h>
#include <sys/mman.h>
#include <sys/stat.h>

static struct toy_cluster home;
static struct toy toy;
static char directory[64];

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

static int set_up(void **state)
{
    struct dfs_real_config config = toy_config(&toy, &home, DFS_ROLE_CLIENT, 0);

    (void)state;
    toy_mkdir(directory);
    toy_start(&toy, &config);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    toy_stop(&toy);
    toy_rmdir(directory);
    return 0;
}

static struct dfs_local *local(void)
{
    return dfs_real_local(toy.real);
}

static const char *in_directory(const char *name)
{
    static char full[128];

    (void)snprintf(full, sizeof full, "%s/%s", directory, name);
    return full;
}

static void put_file(const char *name, const char *text)
{
    FILE *file = fopen(in_directory(name), "w");

    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static const char *get_file(const char *name)
{
    static char text[256];
    FILE *file = fopen(in_directory(name), "r");
    size_t count;

    if (file == NULL)
        return NULL;
    count = fread(text, 1, sizeof text - 1, file);
    text[count] = '\0';
    (void)fclose(file);
    return text;
}

static unsigned files(void)
{
    char command[160];
    unsigned count = 0;
    FILE *pipe;

    (void)snprintf(command, sizeof command, "ls -A '%s' | wc -l", directory);
    pipe = popen(command, "r");
    assert_int_equal(fscanf(pipe, "%u", &count), 1);
    (void)pclose(pipe);
    return count;
}

static enum dfs_status pull(uint64_t source, uint64_t offset, size_t length, char *ret_text)
{
    struct dfs_buf *buf = dfs_buf_new(&toy.pool, 65536);
    const unsigned before = toy.seen[DFS_EV_SOURCE];

    toy.env.local->pull(toy.env.ctx, source, offset, buf, 5, length, 77);
    assert_int_equal(toy.seen[DFS_EV_SOURCE], before);
    TOY_UNTIL(toy.seen[DFS_EV_SOURCE] == before + 1, &toy, NULL, NULL);
    assert_int_equal(toy.local_token, 77);
    memcpy(ret_text, buf->bytes + 5, toy.local_count);
    ret_text[toy.local_count] = '\0';
    dfs_buf_unref(buf);
    return toy.local_status;
}

static enum dfs_status push(uint64_t sink, uint64_t offset, const char *text)
{
    struct dfs_buf *buf = dfs_buf_new(&toy.pool, 65536);
    const unsigned before = toy.seen[DFS_EV_SINK];

    memcpy(buf->bytes + 5, text, strlen(text));
    toy.env.local->push(toy.env.ctx, sink, offset, buf, 5, strlen(text), 78);
    TOY_UNTIL(toy.seen[DFS_EV_SINK] == before + 1, &toy, NULL, NULL);
    assert_int_equal(toy.local_token, 78);
    assert_false(toy.local_finished);
    dfs_buf_unref(buf);
    return toy.local_status;
}

static enum dfs_status finish(uint64_t sink, bool commit)
{
    toy.local_finished = false;
    toy.env.local->finish(toy.env.ctx, sink, commit, 79);
    TOY_UNTIL(toy.local_finished, &toy, NULL, NULL);
    assert_int_equal(toy.local_token, 79);
    return toy.local_status;
}

static void a_file_is_read_at_any_offset(void **state)
{
    struct dfs_local_info info;
    uint64_t number;
    char text[64];

    (void)state;
    put_file("in", "0123456789");
    assert_int_equal(dfs_local_source_file(local(), in_directory("in"), NULL, &number, &info), DFS_OK);
    assert_true(info.seekable);
    assert_int_equal(info.bytes, 10);
    assert_int_equal(pull(number, 4, 3, text), DFS_OK);
    assert_string_equal(text, "456");
    assert_int_equal(pull(number, 8, 50, text), DFS_OK);
    assert_string_equal(text, "89");
    assert_int_equal(pull(number, 10, 50, text), DFS_OK);
    assert_string_equal(text, "");
    dfs_local_forget(local(), number);
    assert_int_equal(pull(number, 0, 1, text), DFS_NOT_FOUND);
}

static void a_missing_file_is_reported(void **state)
{
    struct dfs_local_info info;
    char words[DFS_WORDS_BYTES_MAX];
    uint64_t number;

    (void)state;
    assert_int_equal(dfs_local_source_file(local(), in_directory("none"), words, &number, &info), DFS_NOT_FOUND);
    assert_non_null(strstr(words, "No such file"));
    assert_int_equal(dfs_local_source_file(local(), directory, words, &number, &info), DFS_BAD_USAGE);
    assert_int_equal(dfs_local_sink_file(local(), in_directory("none/x"), false, words, &number), DFS_NOT_FOUND);
    assert_int_equal(dfs_local_sink_file(local(), directory, false, words, &number), DFS_BAD_USAGE);
    assert_int_equal(files(), 0);
}

/* Files of /proc report size 0. Empty files and files with one large hole report their true size. */
static void a_file_with_a_wrong_size_is_read_to_its_end(void **state)
{
    struct dfs_local_info info;
    uint64_t number;
    char text[64];
    int fd;

    (void)state;
    assert_int_equal(dfs_local_source_file(local(), "/proc/sys/kernel/ostype", NULL, &number, &info), DFS_OK);
    assert_false(info.seekable);
    assert_int_equal(pull(number, 0, 50, text), DFS_OK);
    assert_string_equal(text, "Linux\n");
    fd = open("/proc/sys/kernel/ostype", O_RDONLY);
    assert_int_equal(dfs_local_source_descriptor(local(), fd, &number, &info), DFS_OK);
    assert_false(info.seekable);
    assert_int_equal(pull(number, 0, 50, text), DFS_OK);
    assert_string_equal(text, "Linux\n");
    (void)close(fd);

    put_file("empty", "");
    assert_int_equal(dfs_local_source_file(local(), in_directory("empty"), NULL, &number, &info), DFS_OK);
    assert_true(info.seekable && info.bytes == 0);
    assert_int_equal(truncate(in_directory("empty"), 1000000), 0);
    assert_int_equal(dfs_local_source_file(local(), in_directory("empty"), NULL, &number, &info), DFS_OK);
    assert_true(info.seekable && info.bytes == 1000000);

    fd = memfd_create("largest", 0);
    assert_int_equal(ftruncate(fd, INT64_MAX), 0);
    assert_int_equal(dfs_local_source_descriptor(local(), fd, &number, &info), DFS_OK);
    assert_true(info.seekable && info.bytes == INT64_MAX);
    (void)close(fd);
}

/* Overwrites bytes of the file with "ab", appends to it or cuts it. */
static void write_at(const char *name, long offset)
{
    FILE *file = fopen(in_directory(name), "r+");

    assert_non_null(file);
    assert_int_equal(fseek(file, offset, SEEK_SET), 0);
    assert_true(fputs("ab", file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static void cut(const char *name, long offset)
{
    assert_int_equal(truncate(in_directory(name), offset), 0);
}

static const struct timespec long_ago[2] = {{.tv_sec = 1000}, {.tv_sec = 1000}};

static void write_unseen(const char *name, long offset)
{
    (void)usleep(20000); /* lets the kernel's clock for file times advance */
    write_at(name, offset);
    assert_int_equal(utimensat(AT_FDCWD, in_directory(name), long_ago, 0), 0);
}

static void replace(const char *name, long offset)
{
    char to[128];

    (void)offset;
    put_file("new", "another file");
    (void)snprintf(to, sizeof to, "%s", in_directory(name));
    assert_int_equal(rename(in_directory("new"), to), 0);
}

static void close_to_others(const char *name, long offset)
{
    (void)offset;
    assert_int_equal(chmod(in_directory(name), 0400), 0);
}

/* Registers a file of ten bytes, reads the first half, changes the file, and reads the other half. */
static enum dfs_status pull_changed(void (*change)(const char *name, long offset), long offset, bool grows,
                                    int *ret_error)
{
    struct dfs_local_info info;
    enum dfs_status status;
    uint64_t number;
    char text[64];

    put_file("in", "0123456789");
    assert_int_equal(utimensat(AT_FDCWD, in_directory("in"), long_ago, 0), 0);
    assert_int_equal(dfs_local_source_file(local(), in_directory("in"), NULL, &number, &info), DFS_OK);
    if (grows)
        dfs_local_source_grows(local(), number);
    assert_int_equal(pull(number, 5, 5, text), DFS_OK);
    change("in", offset);
    status = pull(number, 0, 5, text);
    *ret_error = dfs_local_error(local(), number);
    dfs_local_forget(local(), number);
    return status;
}

static void a_file_that_changes_while_it_is_read_is_refused(void **state)
{
    int error = 0;

    (void)state;
    assert_int_equal(pull_changed(write_at, 6, false, &error), DFS_IO); /* changes the half that was read already */
    assert_int_equal(error, DFS_LOCAL_CHANGED);
    assert_int_equal(pull_changed(write_at, 10, false, &error), DFS_IO);
    assert_int_equal(error, DFS_LOCAL_CHANGED);
    assert_int_equal(pull_changed(cut, 7, false, &error), DFS_IO);
    assert_int_equal(error, DFS_LOCAL_CHANGED);
    assert_int_equal(pull_changed(write_unseen, 6, false, &error), DFS_IO);
    assert_int_equal(error, DFS_LOCAL_CHANGED);
    /* A replaced file stays whole for programs that have it open. */
    assert_int_equal(pull_changed(replace, 0, false, &error), DFS_OK);
    assert_int_equal(pull_changed(close_to_others, 0, false, &error), DFS_OK);
}

static void a_growing_log_is_read_up_to_its_first_size(void **state)
{
    int error = 0;

    (void)state;
    assert_int_equal(pull_changed(write_at, 10, true, &error), DFS_OK);
    assert_int_equal(pull_changed(cut, 7, true, &error), DFS_IO);
    assert_int_equal(error, DFS_LOCAL_CHANGED);
}

static void a_sink_appears_whole_at_the_commit(void **state)
{
    uint64_t number;

    (void)state;
    put_file("out", "old");
    assert_int_equal(chmod(in_directory("out"), 0640), 0);
    if (geteuid() == 0) /* only root may change a file's owner */
        assert_int_equal(chown(in_directory("out"), 12, 34), 0);
    assert_int_equal(dfs_local_sink_file(local(), in_directory("out"), true, NULL, &number), DFS_OK);
    assert_int_equal(push(number, 6, "world"), DFS_OK);
    assert_int_equal(push(number, 0, "hello "), DFS_OK);
    assert_string_equal(get_file("out"), "old");
    assert_int_equal(finish(number, true), DFS_OK);
    assert_string_equal(get_file("out"), "hello world");
    {
        struct stat stat_buf;

        assert_int_equal(stat(in_directory("out"), &stat_buf), 0);
        assert_int_equal(stat_buf.st_mode & 0777, 0640);
        assert_true(geteuid() != 0 || (stat_buf.st_uid == 12 && stat_buf.st_gid == 34));
    }
    dfs_local_forget(local(), number);
    assert_int_equal(files(), 1);
}

/* The file may be private, which is known only at the end. */
static void an_unfinished_file_is_for_its_owner_alone(void **state)
{
    const mode_t mask = umask(022);
    struct stat stat_buf;
    uint64_t number;
    glob_t found;

    (void)state;
    assert_int_equal(dfs_local_sink_file(local(), in_directory("out"), false, NULL, &number), DFS_OK);
    assert_int_equal(push(number, 0, "hello"), DFS_OK);
    assert_int_equal(glob(in_directory(".out.part-*"), 0, NULL, &found), 0);
    assert_int_equal(stat(found.gl_pathv[0], &stat_buf), 0);
    globfree(&found);
    assert_int_equal(stat_buf.st_mode & 0777, 0600);
    assert_int_equal(finish(number, true), DFS_OK);
    assert_int_equal(stat(in_directory("out"), &stat_buf), 0);
    assert_int_equal(stat_buf.st_mode & 0777, 0644);
    (void)umask(mask);
}

static void a_sink_without_commit_leaves_no_file(void **state)
{
    uint64_t number;

    (void)state;
    assert_int_equal(dfs_local_sink_file(local(), in_directory("out"), false, NULL, &number), DFS_OK);
    assert_int_equal(push(number, 0, "hello"), DFS_OK);
    assert_int_equal(files(), 1);
    assert_int_equal(finish(number, false), DFS_OK);
    assert_int_equal(files(), 0);
    dfs_local_forget(local(), number);

    assert_int_equal(dfs_local_sink_file(local(), in_directory("out"), false, NULL, &number), DFS_OK);
    dfs_local_forget(local(), number); /* there was no finish */
    assert_int_equal(files(), 0);

    assert_int_equal(dfs_local_sink_file(local(), in_directory("out"), false, NULL, &number), DFS_OK);
    toy_stop(&toy); /* the program ends */
    assert_int_equal(files(), 0);
}

/* Some file systems report only at the close that they lost bytes. */
static void the_old_file_stays_when_the_new_one_cannot_be_closed(void **state)
{
    uint64_t number;

    (void)state;
    for (int durable = 0; durable <= 1; durable++) {
        put_file("out", "old");
        assert_int_equal(dfs_local_sink_file(local(), in_directory("out"), durable == 1, NULL, &number), DFS_OK);
        assert_int_equal(push(number, 0, "new"), DFS_OK);
        close_error = EDQUOT;
        assert_int_equal(finish(number, true), DFS_NO_SPACE);
        assert_int_equal(close_error, 0);
        assert_int_equal(dfs_local_error(local(), number), EDQUOT);
        dfs_local_forget(local(), number);
        assert_string_equal(get_file("out"), "old");
        assert_int_equal(files(), 1);
    }
}

static void an_impossible_file_name_is_refused_at_once(void **state)
{
    char words[DFS_WORDS_BYTES_MAX];
    char name[300];
    uint64_t number;

    (void)state;
    memset(name, 'n', sizeof name);
    name[256] = '\0';
    assert_int_equal(chdir(directory), 0);
    assert_int_equal(dfs_local_sink_file(local(), name, false, words, &number), DFS_IO);
    assert_non_null(strstr(words, "File name too long"));
    name[255] = '\0';
    assert_int_equal(dfs_local_sink_file(local(), name, false, words, &number), DFS_OK);
    assert_int_equal(finish(number, true), DFS_OK);
    assert_int_equal(chdir("/"), 0);
    assert_int_equal(dfs_local_sink_file(local(), in_directory("none/"), false, words, &number), DFS_NOT_FOUND);
}

static void a_link_is_followed_and_not_replaced(void **state)
{
    char target[128];
    struct stat stat_buf;
    uint64_t number;

    (void)state;
    put_file("real", "old");
    (void)snprintf(target, sizeof target, "%s", in_directory("real"));
    assert_int_equal(symlink(target, in_directory("link")), 0);
    assert_int_equal(dfs_local_sink_file(local(), in_directory("link"), false, NULL, &number), DFS_OK);
    assert_int_equal(push(number, 0, "new"), DFS_OK);
    assert_int_equal(finish(number, true), DFS_OK);
    assert_int_equal(lstat(in_directory("link"), &stat_buf), 0);
    assert_true(S_ISLNK(stat_buf.st_mode));
    assert_string_equal(get_file("real"), "new");
}

static void a_device_is_written_in_place(void **state)
{
    uint64_t number;

    (void)state;
    assert_int_equal(dfs_local_sink_file(local(), "/dev/null", false, NULL, &number), DFS_OK);
    assert_int_equal(push(number, 0, "nothing"), DFS_OK);
    assert_int_equal(finish(number, true), DFS_OK);
    assert_int_equal(dfs_local_sink_file(local(), "/dev/full", false, NULL, &number), DFS_OK);
    assert_int_equal(push(number, 0, "nothing"), DFS_NO_SPACE);
}

static void a_pipe_is_pulled_in_order_to_its_end(void **state)
{
    struct dfs_local_info info;
    uint64_t number;
    char text[64];
    int fds[2];

    (void)state;
    assert_int_equal(pipe(fds), 0);
    assert_int_equal(dfs_local_source_descriptor(local(), fds[0], &number, &info), DFS_OK);
    assert_false(info.seekable);
    assert_int_equal(write(fds[1], "hello world", 11), 11);
    assert_int_equal(pull(number, 0, 6, text), DFS_OK);
    assert_string_equal(text, "hello ");
    assert_int_equal(close(fds[1]), 0);
    assert_int_equal(pull(number, 6, 60, text), DFS_OK);
    assert_string_equal(text, "world");
    assert_int_equal(pull(number, 11, 60, text), DFS_OK);
    assert_string_equal(text, "");
    dfs_local_forget(local(), number);
    assert_int_equal(close(fds[0]), 0); /* the descriptor still belongs to the caller */
}

static void a_pipe_without_data_does_not_delay_the_end(void **state)
{
    struct dfs_buf *buf = dfs_buf_new(&toy.pool, 4096);
    struct dfs_local_info info;
    uint64_t number;
    int fds[2];

    (void)state;
    assert_int_equal(pipe(fds), 0);
    assert_int_equal(dfs_local_source_descriptor(local(), fds[0], &number, &info), DFS_OK);
    toy.env.local->pull(toy.env.ctx, number, 0, buf, 0, 10, 1);
    toy_for_ms(&toy, NULL, 20);
    dfs_real_end(toy.real);
    dfs_buf_unref(buf);
    (void)close(fds[0]);
    (void)close(fds[1]);
}

static void a_pipe_by_name_waits_for_its_writer(void **state)
{
    struct dfs_buf *buf = dfs_buf_new(&toy.pool, 4096);
    struct dfs_local_info info;
    uint64_t number;
    int fd;

    (void)state;
    assert_int_equal(mkfifo(in_directory("pipe"), 0600), 0);
    assert_int_equal(dfs_local_source_file(local(), in_directory("pipe"), NULL, &number, &info), DFS_OK);
    toy.env.local->pull(toy.env.ctx, number, 0, buf, 0, 50, 1);
    toy_for_ms(&toy, NULL, 20);
    assert_int_equal(toy.seen[DFS_EV_SOURCE], 0);
    fd = open(in_directory("pipe"), O_WRONLY);
    assert_int_equal(write(fd, "hello", 5), 5);
    assert_int_equal(close(fd), 0);
    TOY_UNTIL(toy.seen[DFS_EV_SOURCE] == 1, &toy, NULL, NULL);
    assert_int_equal(toy.local_status, DFS_OK);
    assert_memory_equal(buf->bytes, "hello", 5);
    dfs_buf_unref(buf);
}

/* Blocks arrive in any order, but a pipe gets them in sequence. */
static void a_pipe_is_pushed_in_order(void **state)
{
    struct dfs_buf *buf = dfs_buf_new(&toy.pool, 4096);
    uint64_t number;
    char text[64] = "";
    int fds[2];

    (void)state;
    assert_int_equal(pipe(fds), 0);
    assert_int_equal(dfs_local_sink_descriptor(local(), fds[1], &number), DFS_OK);
    memcpy(buf->bytes, "hello world", 11);
    toy.env.local->push(toy.env.ctx, number, 8, buf, 8, 3, 3);
    toy.env.local->push(toy.env.ctx, number, 5, buf, 5, 3, 2);
    toy_for_ms(&toy, NULL, 20);
    assert_int_equal(toy.seen[DFS_EV_SINK], 0);
    toy.env.local->push(toy.env.ctx, number, 0, buf, 0, 5, 1);
    TOY_UNTIL(toy.seen[DFS_EV_SINK] == 3, &toy, NULL, NULL);
    assert_int_equal(read(fds[0], text, sizeof text - 1), 11);
    assert_string_equal(text, "hello world");
    toy.env.local->push(toy.env.ctx, number, 20, buf, 0, 5, 4); /* the bytes before it are missing */
    assert_int_equal(finish(number, true), DFS_IO);
    assert_int_equal(toy.seen[DFS_EV_SINK], 5);
    dfs_local_forget(local(), number);
    dfs_buf_unref(buf);
    (void)close(fds[0]);
    (void)close(fds[1]);
}

static void a_pipe_by_name_waits_for_its_reader(void **state)
{
    struct dfs_buf *buf = dfs_buf_new(&toy.pool, 4096);
    uint64_t number;
    char text[64] = "";
    int fd;

    (void)state;
    assert_int_equal(mkfifo(in_directory("pipe"), 0600), 0);
    assert_int_equal(dfs_local_sink_file(local(), in_directory("pipe"), false, NULL, &number), DFS_OK);
    memcpy(buf->bytes, "hello", 5);
    toy.env.local->push(toy.env.ctx, number, 0, buf, 0, 5, 1);
    toy_for_ms(&toy, NULL, 50);
    assert_int_equal(toy.seen[DFS_EV_SINK], 0);
    fd = open(in_directory("pipe"), O_RDONLY);
    assert_int_equal(read(fd, text, sizeof text), 5);
    assert_string_equal(text, "hello");
    assert_int_equal(finish(number, true), DFS_OK);
    dfs_local_forget(local(), number);
    assert_int_equal(read(fd, text, sizeof text), 0);
    (void)close(fd);

    /* No reader comes, but the end of the host does not wait for one. */
    assert_int_equal(dfs_local_sink_file(local(), in_directory("pipe"), false, NULL, &number), DFS_OK);
    toy.env.local->push(toy.env.ctx, number, 0, buf, 0, 5, 1);
    toy_for_ms(&toy, NULL, 20);
    dfs_real_end(toy.real);
    dfs_buf_unref(buf);
}

static void a_full_pipe_does_not_delay_the_end(void **state)
{
    struct dfs_buf *buf = dfs_buf_new(&toy.pool, 1000000);
    uint64_t number;
    int fds[2];

    (void)state;
    assert_int_equal(pipe(fds), 0);
    assert_int_equal(dfs_local_sink_descriptor(local(), fds[1], &number), DFS_OK);
    toy.env.local->push(toy.env.ctx, number, 0, buf, 0, 1000000, 1);
    toy_for_ms(&toy, NULL, 20);
    dfs_real_end(toy.real);
    dfs_buf_unref(buf);
    (void)close(fds[0]);
    (void)close(fds[1]);
}

struct memory {
    char bytes[64];
    bool finished;
    bool committed;
    bool closed;
};

static enum dfs_status memory_read(void *ctx, uint64_t offset, uint8_t *bytes, size_t length, size_t *ret_count)
{
    struct memory *memory = ctx;
    const size_t all = strlen(memory->bytes);

    *ret_count = offset >= all ? 0 : length < all - offset ? length : all - offset;
    memcpy(bytes, memory->bytes + offset, *ret_count);
    return DFS_OK;
}

static enum dfs_status memory_write(void *ctx, uint64_t offset, const uint8_t *bytes, size_t length)
{
    struct memory *memory = ctx;

    if (offset + length > sizeof memory->bytes)
        return DFS_NO_SPACE;
    memcpy(memory->bytes + offset, bytes, length);
    return DFS_OK;
}

static enum dfs_status memory_finish(void *ctx, bool commit)
{
    struct memory *memory = ctx;

    memory->finished = true;
    memory->committed = commit;
    return DFS_OK;
}

static void memory_close(void *ctx)
{
    struct memory *memory = ctx;

    memory->closed = true;
}

static void the_program_may_read_and_write_by_functions(void **state)
{
    static const struct dfs_local_source_ops source_ops = {.read = memory_read, .close = memory_close};
    static const struct dfs_local_sink_ops sink_ops = {
        .write = memory_write, .finish = memory_finish, .close = memory_close};
    struct memory in = {.bytes = "from memory"};
    struct memory out = {0};
    uint64_t source;
    uint64_t sink;
    char text[64];

    (void)state;
    assert_int_equal(dfs_local_source_custom(local(), &source_ops, &in, true, &source), DFS_OK);
    assert_int_equal(pull(source, 5, 50, text), DFS_OK);
    assert_string_equal(text, "memory");
    assert_int_equal(dfs_local_sink_custom(local(), &sink_ops, &out, true, &sink), DFS_OK);
    assert_int_equal(push(sink, 0, "to memory"), DFS_OK);
    assert_int_equal(push(sink, 60, "too far"), DFS_NO_SPACE);
    assert_int_equal(finish(sink, true), DFS_OK);
    assert_string_equal(out.bytes, "to memory");
    assert_true(out.finished && out.committed && !out.closed);
    dfs_local_forget(local(), source);
    dfs_local_forget(local(), sink);
    assert_true(in.closed && out.closed);
}

static void a_source_is_not_found_as_a_sink_nor_the_reverse(void **state)
{
    struct dfs_local_info info;
    uint64_t number;

    (void)state;
    put_file("in", "x");
    assert_int_equal(dfs_local_source_file(local(), in_directory("in"), NULL, &number, &info), DFS_OK);
    assert_int_equal(push(number, 0, "x"), DFS_NOT_FOUND);
    assert_int_equal(finish(12345, true), DFS_NOT_FOUND);
}

static void times_of_files_are_signed_and_clamped(void **state)
{
    (void)state;
    assert_int_equal(dfs_local_time_ns(&(struct timespec){.tv_sec = 2, .tv_nsec = 5}), 2000000005);
    assert_int_equal(dfs_local_time_ns(&(struct timespec){.tv_sec = -2, .tv_nsec = 5}), -1999999995);
    assert_int_equal(dfs_local_timespec((uint64_t)-1999999995).tv_sec, -2);
    assert_int_equal(dfs_local_timespec((uint64_t)-1999999995).tv_nsec, 5);
    assert_int_equal(dfs_local_time_ns(&(struct timespec){.tv_sec = -20000000000}), -9223372036000000000);
    assert_int_equal(dfs_local_time_ns(&(struct timespec){.tv_sec = 20000000000}), 9223372036 * DFS_SECONDS);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_file_is_read_at_any_offset),
        TEST(a_missing_file_is_reported),
        TEST(a_file_with_a_wrong_size_is_read_to_its_end),
        TEST(a_file_that_changes_while_it_is_read_is_refused),
        TEST(a_growing_log_is_read_up_to_its_first_size),
        TEST(a_sink_appears_whole_at_the_commit),
        TEST(an_unfinished_file_is_for_its_owner_alone),
        TEST(a_sink_without_commit_leaves_no_file),
        TEST(the_old_file_stays_when_the_new_one_cannot_be_closed),
        TEST(an_impossible_file_name_is_refused_at_once),
        TEST(a_link_is_followed_and_not_replaced),
        TEST(a_device_is_written_in_place),
        TEST(a_pipe_is_pulled_in_order_to_its_end),
        TEST(a_pipe_by_name_waits_for_its_writer),
        TEST(a_pipe_without_data_does_not_delay_the_end),
        TEST(a_pipe_is_pushed_in_order),
        TEST(a_pipe_by_name_waits_for_its_reader),
        TEST(a_full_pipe_does_not_delay_the_end),
        TEST(the_program_may_read_and_write_by_functions),
        TEST(a_source_is_not_found_as_a_sink_nor_the_reverse),
        TEST(times_of_files_are_signed_and_clamped),
    };

    return cmocka_run_group_tests_name("net_real/local", tests, set_up_group, tear_down_group);
}
