/*
 * crash_at.c - a library for LD_PRELOAD that kills its process at a chosen step of its writes.
 *
 * $DFS_CRASH_AT is the number of that step, counted from 1 over all threads. There is a step before each write, sync,
 * rename and removal, in the middle of each write, and on both sides of sending a batch of the journal without TLS.
 */
#include <dlfcn.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define NEXT(function) ((typeof(&function))dlsym(RTLD_NEXT, #function))

static atomic_long steps;

static bool is_last_step(void)
{
    const char *last = getenv("DFS_CRASH_AT");

    return last != NULL && ++steps >= strtol(last, NULL, 10);
}

static void step(void)
{
    if (is_last_step())
        (void)raise(SIGKILL);
}

ssize_t pwrite64(int fd, const void *bytes, size_t count, off64_t offset)
{
    step();
    if (is_last_step()) {
        (void)NEXT(pwrite64)(fd, bytes, count / 2, offset);
        (void)raise(SIGKILL);
    }
    return NEXT(pwrite64)(fd, bytes, count, offset);
}

ssize_t pwrite(int fd, const void *bytes, size_t count, off_t offset)
{
    return pwrite64(fd, bytes, count, offset);
}

int fsync(int fd)
{
    step();
    return NEXT(fsync)(fd);
}

int fdatasync(int fd)
{
    step();
    return NEXT(fdatasync)(fd);
}

int renameat2(int from_directory, const char *from, int to_directory, const char *to, unsigned flags)
{
    step();
    return NEXT(renameat2)(from_directory, from, to_directory, to, flags);
}

int unlinkat(int directory, const char *name, int flags)
{
    step();
    return NEXT(unlinkat)(directory, name, flags);
}

ssize_t send(int fd, const void *bytes, size_t count, int flags)
{
    static const char magic[] = "DFSJRNL1";
    const bool has_batch = memmem(bytes, count, magic, strlen(magic)) != NULL;

    if (has_batch)
        step();
    const ssize_t sent = NEXT(send)(fd, bytes, count, flags);

    if (has_batch)
        step();
    return sent;
}
