/*
 * load.c - copies and reads files for the comparison. An interpreter would cost as much per file as the file system.
 *
 *     load write FROM TO     copies the files of directory FROM into directory TO
 *     load read FROM         reads the files of FROM
 *
 * Four threads take one file each at a time.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define THREADS 4
#define PIECE_BYTES ((size_t)1024 * 1024)

#define CHECK(condition) \
    do { \
        if (!(condition)) { \
            (void)fprintf(stderr, "load: %s: %s\n", #condition, strerror(errno)); \
            _exit(1); \
        } \
    } while (0)

struct job {
    int from;
    int to; /* -1: the files are only read */
    struct dirent **names;
    int count;
    atomic_int next;
};

static void copy(const struct job *job, const char *name, char *piece)
{
    const int from = openat(job->from, name, O_RDONLY | O_CLOEXEC);
    const int to = job->to < 0 ? -1 : openat(job->to, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    ssize_t count;

    CHECK(from >= 0 && (job->to < 0 || to >= 0));
    while ((count = read(from, piece, PIECE_BYTES)) > 0)
        CHECK(to < 0 || write(to, piece, (size_t)count) == count);
    CHECK(count == 0 && close(from) == 0);
    CHECK(to < 0 || close(to) == 0);
}

static void *work(void *argument)
{
    struct job *job = argument;
    char *piece = aligned_alloc(4096, PIECE_BYTES);

    CHECK(piece != NULL);
    for (int i = job->next++; i < job->count; i = job->next++)
        copy(job, job->names[i]->d_name, piece);
    free(piece);
    return NULL;
}

static int is_file(const struct dirent *entry)
{
    return entry->d_name[0] != '.';
}

int main(int argc, char **argv)
{
    const bool writes = argc == 4 && strcmp(argv[1], "write") == 0;
    struct job job = {.to = -1};
    pthread_t threads[THREADS];

    if (!writes && (argc != 3 || strcmp(argv[1], "read") != 0)) {
        (void)fprintf(stderr, "usage: load write FROM TO | load read FROM\n");
        return 2;
    }
    job.from = open(argv[2], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (writes)
        job.to = open(argv[3], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    job.count = scandir(argv[2], &job.names, is_file, NULL);
    CHECK(job.from >= 0 && (!writes || job.to >= 0) && job.count > 0);
    for (size_t i = 0; i < THREADS; i++)
        CHECK(pthread_create(&threads[i], NULL, work, &job) == 0);
    for (size_t i = 0; i < THREADS; i++)
        CHECK(pthread_join(threads[i], NULL) == 0);
    return 0;
}
