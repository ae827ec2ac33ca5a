/*
 * process.h - keeps the library from harming the process that has loaded it.
 *
 * OpenSSL frees its state in an atexit handler, under any thread that still uses it. The library turns that handler off
 * when it is loaded. If the program has initialized OpenSSL before, as one that calls dlopen may have, that is too
 * late. So the library's own handler, which runs first, also stops all threads outside OpenSSL.
 */
#ifndef DFS_APPS_LIB_PROCESS_H
#define DFS_APPS_LIB_PROCESS_H

#include "apps/lib/lib.h"

/* Occupies the closed ones of descriptors 0 to 2. libuv aborts when it has to close one of them, and what the program
 * prints would go into a socket. They still fail with EBADF, and are closed after exec. */
void lib_process_reserve_descriptors(void);

/* At exit, a connection in the list is woken up and its directory is removed. */
void lib_process_add(struct dfs *dfs);
void lib_process_remove(struct dfs *dfs);

/* Surround everything that may use OpenSSL; they nest. Entering blocks while the process exits. */
void lib_process_enter(void);
void lib_process_leave(void);

/* One turn of the connection's loop, between these two. */
void lib_process_turn(struct dfs *dfs, int wait_ms);

#endif
