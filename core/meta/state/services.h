/* services.h - the last report of each backup, mirror and gateway, by account and name. */
#ifndef DFS_CORE_META_STATE_SERVICES_H
#define DFS_CORE_META_STATE_SERVICES_H

#include "core/base/avl.h"
#include "core/base/time.h"
#include "core/wire/message.h"

struct meta_service {
    struct dfs_avl_node node;
    uint64_t key;                     /* a keyed hash of account and name; never 0 */
    struct dfs_w_service_entry entry; /* its texts are terminated, and follow this struct */
    struct dfs_id reporter;           /* the metadata server of the control host that has reported it, or zeros */
    dfs_time_ns heard_at;             /* fair; 0: not by this leader */
    char texts[];
};

struct meta_services {
    struct dfs_avl all;
    uint64_t seed;
    dfs_time_ns examine_at; /* mono: the leader next looks for overdue ones */
};

/* `seed` is a secret from clients, and the same on all metadata servers. */
struct meta_services *meta_services_new(uint64_t seed);
void meta_services_free(struct meta_services *services);

/* These return NULL if there is none. A service is valid until it is assigned or removed. */
struct meta_service *meta_services_find(const struct meta_services *services, const struct dfs_w_service_entry *entry);
struct meta_service *meta_services_after(const struct meta_services *services, uint64_t key); /* begin with 0 */

/* `entry` may point into the service that it replaces or removes. */
void meta_services_assign(struct meta_services *services, const struct dfs_w_service_entry *entry,
                          const struct dfs_id *reporter);
void meta_services_remove(struct meta_services *services, const struct dfs_w_service_entry *entry);

#endif
