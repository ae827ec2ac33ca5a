/*
 * auth_control.h - accounts and keys of the authorization server, changed by lines of JSON.
 *
 *     {"add":{"user":"ann","password":"...","scope":"rw:/home/ann","expires_s":0}}      {"passwd":{"user":"ann","password":"..."}}
 *     {"remove":{"user":"ann"}}      {"logout":{"user":"ann"}}      {"list":{}}      {"rotate":{}}      {"promote":{}}
 *     {"set":{"user":"ann","scope":"r:/home/ann"}}
 *     {"gateway_add":{"user":"gw","password":"...","root":"/s3","scope":"r:/s3/site"}}      {"access_list":{}}
 *     {"access_add":{"user":"ann","gateway":"gw","key":"ID","secret":"..."}}      {"access_remove":{"key":"ID"}}
 *
 * In a list, a gateway also has "root". access_list returns "keys":[{"key":"ID","user":"ann","gateway":"gw"}].
 *
 * Answers: {"ok":true} or {"ok":true,"users":[{"user":"ann","scope":"..."}]} or {"ok":false,"status":"EXISTS","error":"..."}.
 * The running server reads them from its control socket. When no server runs, `dfs-auth user` hands them to a machine of
 * its own over the same directory.
 */
#ifndef DFS_APPS_COMMON_AUTH_CONTROL_H
#define DFS_APPS_COMMON_AUTH_CONTROL_H

#include "apps/common/daemon/ask.h"
#include "core/auth/auth.h"

/* Requests under way. People type them, so there are few. */
#define DFS_CONTROL_REQUESTS_MAX 64

struct dfs_control;

/* Command ids begin at `first`. */
struct dfs_control *dfs_control_new(struct dfs_real *real, uint64_t first);
void dfs_control_free(struct dfs_control *control); /* NULL is fine; call it after the loop has ended */

/* `done` gets the answer later, during a step. It must not keep `reply`. */
typedef void (*dfs_control_done)(void *ctx, struct dfs_conf_text *reply);
void dfs_control_do(struct dfs_control *control, const char *line, dfs_control_done done, void *ctx);

/* Passes on the machine's answer to a command whose id belongs to dfs_control. */
void dfs_control_answer(struct dfs_control *control, uint64_t command, const struct dfs_auth_answer *answer);

#endif
