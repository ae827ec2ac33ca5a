/*
 * handlers.h - the messages that metadata takes: from whom, and the function for each. dispatch.c calls them.
 */
#ifndef DFS_CORE_META_SERVER_HANDLERS_H
#define DFS_CORE_META_SERVER_HANDLERS_H

#include "core/meta/server/conn.h"
#include "core/wire/message.h"

/*
 * X(NAME, name, from): void meta_on_name(meta, peer, request, const struct dfs_m_name *body). `from` says who may send
 * the message; from anybody else it closes the connection. Until metadata is SERVING the answer is UNAVAILABLE, and only
 * HELLO, HELLO_2 and KEYS are handled.
 * A handler answers with meta_reply*, or closes with meta_peer_close. The body lives until it returns.
 */
#define META_FROM_CLIENT 1u
#define META_FROM_DATA 2u
#define META_FROM_AUTH 4u
#define META_FROM_STANDBY 16u
#define META_QUIET 8u /* only the handler sets meta->nodes_stirred, if it changes something for data servers */
/* clang-format off */
#define META_HANDLER_MAP(X) \
    X(HELLO, hello, META_FROM_CLIENT | META_FROM_DATA) X(KEYS, keys, META_FROM_AUTH) \
    X(PUT_OPEN, put_open, META_FROM_CLIENT | META_QUIET) X(PUT_PLACE, put_place, META_FROM_CLIENT | META_QUIET) \
    X(PUT_COMMIT, put_commit, META_FROM_CLIENT | META_QUIET) X(PUT_ABORT, put_abort, META_FROM_CLIENT) \
    X(GET_OPEN, get_open, META_FROM_CLIENT | META_QUIET) X(BLOCK_BAD, block_bad, META_FROM_CLIENT) \
    X(BLOCK_BAD_2, block_bad_2, META_FROM_CLIENT) \
    X(STAT, stat, META_FROM_CLIENT | META_QUIET) X(LIST, list, META_FROM_CLIENT | META_QUIET) X(MOVE, move, META_FROM_CLIENT) \
    X(REMOVE, remove, META_FROM_CLIENT) X(RESTORE, restore, META_FROM_CLIENT) \
    X(VERSIONS, versions, META_FROM_CLIENT) X(FSCK, fsck, META_FROM_CLIENT) \
    X(EXPLAIN, explain, META_FROM_CLIENT) \
    X(NODES, nodes, META_FROM_CLIENT) X(DRAIN, drain, META_FROM_CLIENT) X(HEALTH, health, META_FROM_CLIENT) \
    X(HEALTH_2, health_2, META_FROM_CLIENT | META_QUIET) X(BACKUP, backup, META_FROM_CLIENT | META_FROM_STANDBY | META_QUIET) \
    X(BACKUP_READ, backup_read, META_FROM_CLIENT | META_FROM_STANDBY | META_QUIET) X(BACKUP_END, backup_end, META_FROM_CLIENT | META_FROM_STANDBY | META_QUIET) \
    X(LOST, lost, META_FROM_CLIENT) X(LOST_REMOVE, lost_remove, META_FROM_CLIENT) \
    X(NODES_2, nodes_2, META_FROM_CLIENT | META_QUIET) X(WITHOUT, without, META_FROM_CLIENT | META_QUIET) \
    X(FORGET, forget, META_FROM_CLIENT) X(REBALANCE, rebalance, META_FROM_CLIENT) \
    X(TRASH, trash, META_FROM_CLIENT | META_QUIET) X(PURGE, purge, META_FROM_CLIENT) \
    X(LOOK, look, META_FROM_CLIENT | META_QUIET) X(READ_FOLDER, read_folder, META_FROM_CLIENT | META_QUIET) \
    X(MAKE, make, META_FROM_CLIENT | META_QUIET) X(SET_ATTRIBUTES, set_attributes, META_FROM_CLIENT | META_QUIET) \
    X(RENAME, rename, META_FROM_CLIENT) X(UNLINK, unlink, META_FROM_CLIENT) \
    X(PUT_OPEN_2, put_open_2, META_FROM_CLIENT | META_QUIET) X(PUT_COMMIT_2, put_commit_2, META_FROM_CLIENT | META_QUIET) \
    X(GET_OPEN_2, get_open_2, META_FROM_CLIENT | META_QUIET) X(SPACE, space, META_FROM_CLIENT | META_QUIET) \
    X(PROPERTIES, properties, META_FROM_CLIENT | META_QUIET) \
    X(SET_PROPERTIES, set_properties, META_FROM_CLIENT | META_QUIET) \
    X(HELLO_2, hello_2, META_FROM_CLIENT | META_FROM_DATA) \
    X(JOIN, join, META_FROM_DATA) X(JOIN_2, join_2, META_FROM_DATA) X(RESUME, resume, META_FROM_DATA) X(INVENTORY, inventory, META_FROM_DATA) \
    X(INVENTORY_END, inventory_end, META_FROM_DATA) X(BLOCK_EVENTS, block_events, META_FROM_DATA | META_QUIET) \
    X(COPY_DONE, copy_done, META_FROM_DATA) X(REMOVE_DONE, remove_done, META_FROM_DATA) \
    X(VERIFY_DONE, verify_done, META_FROM_DATA) X(LEAVE, leave, META_FROM_DATA)
/* clang-format on */

#define X(NAME, name, from) \
    void meta_on_##name(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, \
                        const struct dfs_m_##name *body);
META_HANDLER_MAP(X)
#undef X
/* STATUS of a data server: the answer to KEYS_UPDATE, or a refusal. */
void meta_on_status(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_status *body);

#endif
