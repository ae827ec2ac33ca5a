/*
 * outlook.h - what if these hosts stop?
 *
 * The checks ask this for no host, the status for each single one, and safe-to-stop and drains for those that were
 * named. Servers that are stopped, unfit or joining count as absent already. No blocks are scanned.
 */
#ifndef DFS_CORE_META_ADMIN_OUTLOOK_H
#define DFS_CORE_META_ADMIN_OUTLOOK_H

#include "core/meta/admin/machines.h"

/* A set of data servers and whole hosts. */
struct meta_stop {
    const struct meta_machines *machines;
    bool servers[DFS_NODES_MAX]; /* by index */
    uint16_t hosts[DFS_WITHOUT_NODES_MAX];
    uint32_t hosts_count;
};

/* Adds a host and its data servers. false: the set is full. */
bool meta_stop_add(struct meta_stop *stop, uint16_t machine);
/* Removes all hosts and their data servers. */
void meta_stop_clear(struct meta_stop *stop);

/* The first condition for a new block that too few data servers meet. */
enum meta_shortage {
    META_SHORT_OF_MEMBERS,
    META_SHORT_OF_DISKS,
    META_SHORT_OF_SPACE,
    META_SHORT_OF_LINKS,
    META_SHORT_OF_HOSTS,
    META_SHORT_OF_NOTHING
};

struct meta_outlook {
    uint8_t stops; /* DFS_STOPS_...; READS covers the blocks that depend on a single host of the set */
    enum meta_shortage shortage;
    uint32_t found;  /* the data servers that meet that condition */
    uint32_t needed; /* by a new block */
};

/* With `stop` NULL, describes reads and writes now. Otherwise it relies on no unfit server. */
struct meta_outlook meta_outlook(const struct dfs_meta *meta, const struct meta_stop *stop);

/* Why the hosts of the set should not be rebooted although no service would stop, as a clause; NULL: they can be.
 * The text may name local files, and is valid until the end of the step. */
const char *meta_outlook_objection(const struct dfs_meta *meta, const struct meta_stop *stop,
                                   char room[DFS_WORDS_BYTES_MAX]);

#endif
