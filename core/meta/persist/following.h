/*
 * following.h - which data servers follow this journal, and whether they are enough to go on with it.
 *
 * Metadata may run on an older copy of its own directory, or on another cluster's restored by mistake. Data servers notice, because they remember the newest
 * position. A data server that has seen more than this journal has is refused, keeps its blocks and asks again. While as many refuse as follow, nothing is
 * changed or deleted: the newest journal is most likely elsewhere. Nor is anything changed after a start before half of the known data servers have joined, or
 * had time to: what the others have seen is not known yet.
 *
 * A recovered copy of a shared journal may be stale, or the other servers may still be running. It is unconfirmed, and
 * accepts no changes, until all data servers follow it, except those that the operator has declared lost.
 */
#ifndef DFS_CORE_META_PERSIST_FOLLOWING_H
#define DFS_CORE_META_PERSIST_FOLLOWING_H

#include "core/meta/server/server.h"

/* A data server that asks again does so every five intervals at most: after this many in silence it no longer counts as one that refuses. */
#define META_REFUSAL_INTERVALS 30

/* A file with this prefix, and then a data server's name or at least eight digits of its ID, declares it lost. */
#define META_LOST_PREFIX "unconfirmed-by-"

/* A data server that this journal does not satisfy. */
struct meta_refusal {
    struct dfs_list link;
    struct dfs_id node;
    dfs_time_ns heard_at; /* fair */
};

struct meta_following {
    struct dfs_list refusals; /* struct meta_refusal */
    char (*lost)[DFS_FILE_NAME_BYTES_MAX];
    size_t lost_count;
};

/*
 * May this data server follow this journal? After `dfs meta restore`, or when the data server was started with the permission (`accept`), a
 * mark that the journal lacks is journaled as cut off, and the answer is yes. false: it is remembered as one that refuses.
 */
bool meta_following_admit(struct dfs_meta *meta, const struct dfs_m_join *join);

/* Takes note of a file that a start has found, if it begins with META_LOST_PREFIX. */
void meta_following_found(struct dfs_meta *meta, const char *file);

/* Whether the confirmation of recovered metadata waits for this data server. */
struct meta_node;
bool meta_following_awaits(const struct dfs_meta *meta, const struct meta_node *node);

/* NULL when changes can be taken; otherwise why not, for people. */
const char *meta_following_trouble(const struct dfs_meta *meta);

/* How many data servers wait for another journal now. */
uint32_t meta_following_refusals(const struct dfs_meta *meta);

#endif
