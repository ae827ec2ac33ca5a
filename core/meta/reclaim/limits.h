/* limits.h - which limits the trash exceeds, and by how much. Garbage counts as free space. */
#ifndef DFS_CORE_META_RECLAIM_LIMITS_H
#define DFS_CORE_META_RECLAIM_LIMITS_H

#include "core/meta/content/shortage.h"
#include "core/meta/nodes/table.h"
#include "core/meta/reclaim/ranks.h"
#include "core/meta/reclaim/reclaim.h"

/* What is to be freed on one file system, or under a quota; in bytes or files. Both fall as versions expire. */
struct meta_gauge {
    meta_total need;      /* for the write or repair to succeed */
    meta_total goal;      /* with a margin, so that the next one does not wait again */
    meta_total available; /* in the trash, by the survey */
    meta_total spared;    /* the part of that which headroom must leave */
    uint32_t servers;     /* that it stands for; 0: it is of no interest */
};

struct meta_limit_key {
    uint64_t kind; /* enum meta_limit_kind */
    uint64_t of;   /* the number of a directory, the key of an account, or 0 */
};

struct meta_limit {
    struct meta_limit_key key;
    uint32_t depth;                     /* of a directory */
    const struct meta_account *account; /* whose quota it is, or NULL */
    struct meta_shortage *shortage;     /* of the write that waits for it, or NULL */
    meta_total trash;                   /* as that shortage counts it, when the round began */
    enum meta_rank ceiling;             /* the most valuable versions that it may take */
    struct meta_gauge *gauges;          /* for disks by meta_room.first; otherwise one */
    uint32_t gauges_count;
    uint32_t wanted;   /* servers whose gauges must reach 0 */
    meta_total spared; /* the weight that must remain, unless it is of intermediate versions */

    /* For round.h. */
    struct meta_group **groups;
    size_t groups_count;
    meta_total weight;    /* of all groups */
    enum meta_rank taken; /* the highest rank that has expired */
};

struct meta_exceeded {
    struct meta_limit *at; /* by kind; the deepest directory first */
    size_t count;
};

static inline bool meta_limit_is_of_disks(const struct meta_limit *limit)
{
    return limit->key.kind >= META_LIMIT_DISKS_SOON;
}

/* Whether enough gauges have reached their goal, or only their need. */
bool meta_limit_is_met(const struct meta_limit *limit, bool with_margin);

/* False while missing servers make blocks unreadable: an old version may then be the only readable one. */
bool meta_reclaim_is_routine(const struct dfs_meta *meta);

/* Whether the disk is about to be nearly full, even with this much more free space. */
bool meta_limit_lacks_headroom(const struct dfs_meta *meta, const struct meta_node *node, uint64_t coming_bytes);

/* Takes up the waiting writes. O(quotas + accounts + data servers). */
struct meta_exceeded meta_exceeded_find(struct dfs_meta *meta);
void meta_exceeded_close(struct meta_exceeded *exceeded);

#endif
