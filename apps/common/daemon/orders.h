/*
 * orders.h - how the control agent and commands direct the servers of their host.
 *
 * An order is a file named after the server's configuration file. It needs no privileges or process IDs, and survives a
 * crash of either side.
 */
#ifndef DFS_APPS_COMMON_ORDERS_H
#define DFS_APPS_COMMON_ORDERS_H

#include "core/base/obstacle.h"
#include "net_real/real.h"

#define DFS_ORDER_RELOAD ".reload"       /* as SIGHUP */
#define DFS_ORDER_NEXT ".next"           /* restart with this file as the configuration */
#define DFS_ORDER_MOVE ".move"           /* once configured for etcd, move the journal there before serving */
#define DFS_ORDER_REMOVED ".removed"     /* stop, and do not start again */
#define DFS_ORDER_UNREACHED ".unreached" /* report the etcd peer address in this file as unreachable */
#define DFS_ORDER_OBSTACLE ".obstacle"   /* report this text: why the agent or etcd could not restart */
#define DFS_ORDER_WITNESS ".witness"     /* the same for a witness */
#define DFS_ORDER_FINDINGS ".findings"   /* what the agent cannot do, and why: one sentence on each line */
#define DFS_ORDER_REJOIN ".rejoin"       /* from a removed data server to dfs join: get a new certificate for it */

/* Creates an empty order. A failure is logged. */
void dfs_order_give(const char *config_file, const char *order);
bool dfs_order_exists(const char *config_file, const char *order);
/* Deletes the order, or for DFS_ORDER_NEXT renames it. false: there is none, or that failed. */
bool dfs_order_take(const char *config_file, const char *order);

/* The address of DFS_ORDER_UNREACHED; port 0: there is none. */
struct dfs_addr dfs_order_unreached(const char *config_file);

/* DFS_ORDER_OBSTACLE, or else DFS_ORDER_WITNESS. Each lapses unless the agent keeps touching it. */
struct dfs_obstacle dfs_order_obstacle(const char *config_file);

/* The text of DFS_ORDER_FINDINGS, which lapses in the same way. NULL: there is none. The caller frees it. */
char *dfs_order_findings(const char *config_file);

struct dfs_orders_timer;

/* Calls check(ctx) regularly on the loop's thread. NULL: the system refuses a timer. */
struct dfs_orders_timer *dfs_orders_timer_new(struct dfs_real *real, void (*check)(void *ctx), void *ctx);
void dfs_orders_timer_free(struct dfs_orders_timer *timer); /* NULL is fine */

#endif
