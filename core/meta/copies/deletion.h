/*
 * deletion.h - the reasons for which a copy may leave a disk. There are no others, and every order to remove is judged here, once more when it is sent.
 *
 *   ORPHAN    no file and no upload has the block, and one of these is true:
 *             ABANDONED  this epoch drew the file id. Within an epoch the memory is the journal: a committed file would be in the map.
 *             UNKNOWN    an earlier epoch of this journal drew it, and `lost_keep` has passed since that epoch ended (in time served). Until then the
 *                        journal may turn out to be an older copy that lacks the file.
 *             released   an operator gave up the blocks of that epoch (`dfs lost rm`), or a full disk did (garbage.h).
 *   DELETED   the file's EXPIRE is synced. A server that was absent then gets the order when it returns (missed.h).
 *   EXCESS    as many others as wanted were read since the copy became one too many, and all of these still stand on ACTIVE data servers that are not drained.
 *             It has the same digest as they have, unless it was rejected. For a spare replica that yields (risk.h), a majority suffices.
 *             Or it belongs to one form of a block, and the other was proved and still stands in the same way (conversions.h).
 *   BAD       the checksum was seen to be wrong, or the copy cannot be read however often it is tried, and it is replaced.
 *
 * FOREIGN blocks leave only when an operator says so: this journal did not draw their file ids, or it was cut off from their epoch. They and the UNKNOWN ones
 * are counted for each data server by epoch, not kept one by one.
 */
#ifndef DFS_CORE_META_COPIES_DELETION_H
#define DFS_CORE_META_COPIES_DELETION_H

#include "core/meta/nodes/table.h"

/* Groups that are counted apart on one data server; the last one takes all further ones. */
#define META_LOST_GROUPS_MAX 256

/* The group of file ids that were drawn before epochs had marks. */
#define META_MARK_NONE 1

/* The copies that were read when another one became one too many: where, and in which incarnation. */
struct meta_kept {
    uint8_t form;  /* enum meta_goal: the replicas of its block, or its shards in order. NONE: copies like itself */
    bool is_short; /* a spare replica yields, so a majority of the wanted ones suffices */
    uint32_t count;
    uint16_t nodes[DFS_REPLICAS_MAX];
    uint64_t incarnations[DFS_REPLICAS_MAX];
};

struct meta_removal {
    struct dfs_list link; /* removals.h */
    struct dfs_block_id block;
    uint8_t reason;        /* enum dfs_remove_reason */
    struct meta_kept kept; /* EXCESS */
};

/* Blocks on a data server that no file has and that stay for now. */
struct meta_lost {
    uint64_t mark; /* of the epoch; of an unknown one only its upper half; META_MARK_NONE */
    uint64_t blocks;
    uint64_t bytes;
};

/* Part of struct meta_node. */
struct meta_node_lost {
    struct meta_lost *groups;
    uint32_t count;
};

enum meta_unowned {
    META_UNOWNED_GOES,   /* ABANDONED, UNKNOWN for long enough, or released */
    META_UNOWNED_WAITS,  /* UNKNOWN */
    META_UNOWNED_FOREIGN /* until an operator says so */
};

/* What becomes of a block that no file and no upload has. *ret_mark: its group; *ret_due_ms (may be NULL): for WAITS, what metadata will have served in all when it goes. */
enum meta_unowned meta_deletion_unowned(const struct dfs_meta *meta, const struct dfs_id *file, uint64_t *ret_mark,
                                        uint64_t *ret_due_ms);

/* Is the copy still to be removed, now that the order is sent? Otherwise the map is set right: it counts again. */
bool meta_deletion_holds(struct dfs_meta *meta, struct meta_node *node, const struct meta_removal *removal);

/* The same by group, for people: mark as in struct meta_lost. */
enum meta_unowned meta_deletion_group(const struct dfs_meta *meta, uint64_t mark, uint64_t *ret_due_ms);

/* Counts on one data server. */
void meta_node_lost_init(struct meta_node *node);
void meta_node_lost_close(struct meta_node *node);
void meta_lost_add(struct meta_node *node, uint64_t mark, uint64_t bytes);
void meta_lost_take(struct meta_node *node, uint64_t mark, uint64_t bytes);
void meta_lost_forget(struct meta_node *node); /* its next inventory counts anew */

/* Of all orphans that stay on the server for now. */
uint64_t meta_lost_bytes(const struct meta_node *node);

/* The server's orphans that stay until an operator removes them, because a newer backup may need them. They are not
 * re-replicated. */
uint64_t meta_lost_kept(const struct dfs_meta *meta, const struct meta_node *node);

/* Asks a data server whose blocks have waited long enough for a new inventory, after which they are deleted. A server
 * takes no writes meanwhile, so only one is asked at a time. Call this again when an inventory is complete. */
void meta_lost_recall(struct dfs_meta *meta);

#endif
