/* A program that treats libdfs as daemons and interpreters do. The argument says how; it must exit with 0. */
#include <dfs.h>

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static char bytes[300000];
static struct dfs *dfs;
static atomic_bool has_stored;

static void store(void)
{
    if (dfs_put_buffer(dfs, bytes, sizeof bytes, "file", NULL, NULL, NULL) != DFS_OK)
        _exit(10);
    has_stored = true;
}

static void *store_forever(void *unused)
{
    for (;;)
        store();
    return unused;
}

/* As a slow destructor of another library. */
static void linger(void)
{
    (void)usleep(100000);
}

static void store_at_exit(void)
{
    store();
    dfs_disconnect(dfs);
}

/* Too much for memory, so it goes into the library's directory. */
static void write_much(void)
{
    struct dfs_file *file;

    if (dfs_open(dfs, "open", DFS_OPEN_WRITE | DFS_OPEN_CREATE, 0644, &file, NULL) != DFS_OK)
        _exit(11);
    for (uint64_t i = 100; i > 0; i--)
        if (dfs_write_at(file, bytes, sizeof bytes, i * sizeof bytes, NULL) != DFS_OK)
            _exit(12);
}

static bool is_closed(int fd)
{
    return read(fd, bytes, 1) < 0 && errno == EBADF && write(fd, bytes, 1) < 0 && errno == EBADF;
}

static void close_standard(void)
{
    for (int fd = 0; fd <= 2; fd++)
        (void)close(fd);
}

int main(int argc, char **argv)
{
    const char *how = argc > 1 ? argv[1] : "";
    pthread_t thread;

    (void)atexit(strcmp(how, "handler") == 0 ? store_at_exit : linger);
    if (strcmp(how, "closed") == 0)
        close_standard();
    if (dfs_connect(NULL, &dfs, NULL) != DFS_OK)
        return 13;
    if (strcmp(how, "busy") == 0) {
        (void)pthread_create(&thread, NULL, store_forever, NULL);
        while (!has_stored)
            (void)usleep(1000);
    } else if (strcmp(how, "unclosed") == 0) {
        write_much();
    } else if (strcmp(how, "sudden") == 0) {
        store();
        _exit(0);
    } else if (strcmp(how, "handler") != 0) {
        if (strcmp(how, "closed later") == 0)
            close_standard();
        store();
        if (strcmp(how, "closed") == 0 && !(is_closed(0) && is_closed(1) && is_closed(2)))
            return 14;
        dfs_disconnect(dfs);
    }
    return 0;
}
