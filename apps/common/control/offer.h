/*
 * offer.h - the cluster's side of dfs join, as pure functions: which disks and which name a host token admits.
 *
 * A disk takes the identity of a listed data server only if that server has stopped, and the token names it or admits
 * control hosts. A new disk never takes the place of a server that may have a last replica, unless the host still has
 * that server's configuration and the token names it.
 */
#ifndef DFS_APPS_COMMON_CONTROL_OFFER_H
#define DFS_APPS_COMMON_CONTROL_OFFER_H

#include "apps/common/control/record.h"
#include "apps/common/control/servers.h"

/* A format that takes the disk's path. */
#define OFFER_WORDS_REVOKED_DISK \
    "the disk at %.150s was removed from the cluster, and its data server is revoked; erase the disk, and retry"

struct offer_facts {
    const struct control_token *token;
    const struct control_hosts *hosts;
    const char *own_name;
    struct dfs_addr from; /* the joining host */
    struct control_servers listed;
    struct control_servers revoked;
};

bool offer_has_admitted(const struct control_token *token, const char *name);
/* Whether the token has admitted this control host, or admits another one. */
bool offer_admits_control(const struct control_token *token, const char *name);

/* The stopped server whose name a new disk would get, as on a reinstalled host, or nullptr. plan_offer needs to know
 * whether it is dispensable. */
struct control_server *offer_namesake(const struct offer_facts *facts, const struct control_offer_request *host,
                                      const struct control_disk_request *disk);

/* Fills in the roles and the replacements. The reply points into `host`. */
enum dfs_status plan_offer(const struct offer_facts *facts, const struct control_offer_request *host,
                           struct control_offer_reply *reply, struct dfs_why *ret_why);

/* *ret_node: the identity that the disk's certificate takes over; zero: it gets a new one. */
enum dfs_status plan_certificate(const struct offer_facts *facts, const struct control_disk_request *disk,
                                 struct dfs_id *ret_node, struct dfs_why *ret_why);

#endif
