/*
 * listener.h - accepts CONTROL requests, with the auth server's certificate.
 *
 * It has a thread of its own, because agents call each other. It shares only files with the main thread.
 */
#ifndef DFS_APPS_CONTROL_LISTENER_H
#define DFS_APPS_CONTROL_LISTENER_H

#include "apps/common/control/local.h"

struct listener;

/* The caller keeps `local` unchanged until the listener is closed. */
enum dfs_status listener_open(const struct control_local *local, struct listener **ret_listener,
                              struct dfs_why *ret_why);
void listener_close(struct listener *listener); /* NULL is fine */

#endif
