/*
 * targets.h - the servers that a monitoring system should scrape.
 *
 * A server reports an address `http`. Port 0: it has none. An IP of zeros stands for the IP at
 * which the cluster reaches that server. Data servers report it in JOIN, and it is journaled. A metadata server reports
 * its own, and that of its host's auth server, to the others through the log. Therefore every metadata server has the
 * same list, and it includes servers that are down.
 */
#ifndef DFS_CORE_META_TARGETS_H
#define DFS_CORE_META_TARGETS_H

#include "core/meta/meta.h"

/* The texts may be empty, and are valid during the call. */
struct dfs_target {
    enum dfs_role role; /* CLIENT: an S3 gateway, from its REPORT_SERVICE */
    struct dfs_addr http;
    const char *name;
    const char *host; /* "": `addr` names the host */
    const char *zone;
    struct dfs_addr addr; /* of its service; only the IP counts */
};

typedef void (*dfs_target_visit)(void *ctx, const struct dfs_target *target);

/* `reached_at` is used as this server's address if it has never been told one. Returns false, without a visit, while
 * the list would be incomplete. Call it between steps. */
bool dfs_meta_targets(const struct dfs_meta *meta, const struct dfs_addr *reached_at, dfs_target_visit visit,
                      void *ctx);

#endif
