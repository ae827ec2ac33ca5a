/*
 * assert.h - assertions that stay on in release builds.
 *
 * They are for errors in the program itself. Whatever a peer, a disk or a person can cause is a status instead. A
 * failed assertion prints its place and condition, and aborts. A daemon then starts again from its disk, as after a
 * crash.
 */
#ifndef DFS_CORE_BASE_ASSERT_H
#define DFS_CORE_BASE_ASSERT_H

/* Prints "FILE:LINE: FUNCTION: assertion failed: WHAT" through the panic hook and aborts. */
[[noreturn]] void dfs_panic(const char *file, int line, const char *function, const char *what) __attribute__((cold));

/*
 * Called with the finished line just before abort(). The program lets it write to standard error or a log. The process
 * has only one, because a panic ends the process. With NULL, the default, nothing is printed, since core has no output
 * of its own.
 */
extern void (*dfs_panic_hook)(const char *line);

#define DFS_ASSERT(condition) \
    do { \
        if (__builtin_expect(!(condition), 0)) \
            dfs_panic(__FILE__, __LINE__, __func__, #condition); \
    } while (0)

/* For the end of a switch over an enum that names every case. */
#define dfs_unreachable(where) dfs_panic(__FILE__, __LINE__, __func__, "internal error: " where)

#endif
