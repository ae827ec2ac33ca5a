/*
 * handlers.h - HELLO and the messages from other servers. Requests of clients are in admit/admit.h.
 */
#ifndef DFS_CORE_META_SERVER_HANDLERS_H
#define DFS_CORE_META_SERVER_HANDLERS_H

#include "core/meta/server/conn.h"
#include "core/wire/message.h"

/*
 * Each row below has a handler
 * void meta_on_name(meta, peer, request, const struct dfs_m_name *body). It answers with meta_reply*, or closes with
 * meta_peer_close. The body lives until it returns. Until the server is SERVING the answer is UNAVAILABLE, and only HELLO
 * and KEYS are handled.
 *
 * X(NAME, name, from): `from` says who may send the message; from anybody else it closes the connection.
 */
#define META_FROM_CLIENT 1u
#define META_FROM_DATA 2u
#define META_FROM_AUTH 4u
#define META_FROM_STANDBY 16u
#define META_QUIET 8u /* only the handler sets meta->nodes_stirred, if it changes something for data servers */
/* clang-format off */
#define META_HANDLER_MAP(X) \
    X(HELLO, hello, META_FROM_CLIENT | META_FROM_DATA | META_FROM_STANDBY) X(KEYS, keys, META_FROM_AUTH) \
    X(JOIN, join, META_FROM_DATA) X(RESUME, resume, META_FROM_DATA) X(INVENTORY, inventory, META_FROM_DATA) \
    X(INVENTORY_END, inventory_end, META_FROM_DATA) X(BLOCK_EVENTS, block_events, META_FROM_DATA | META_QUIET) \
    X(COPY_DONE, copy_done, META_FROM_DATA) X(REMOVE_DONE, remove_done, META_FROM_DATA) \
    X(VERIFY_DONE, verify_done, META_FROM_DATA) X(LEAVE, leave, META_FROM_DATA) \
    X(LOCATED, located, META_FROM_DATA | META_QUIET) X(PROBED, probed, META_FROM_DATA | META_QUIET) \
    X(PACK_DAMAGE, pack_damage, META_FROM_DATA | META_QUIET) \
    X(CONDITION, condition, META_FROM_DATA | META_QUIET) X(REHEARSED, rehearsed, META_FROM_DATA | META_QUIET) \
    X(FETCH, fetch, META_FROM_STANDBY | META_QUIET)
/* clang-format on */

#define X(NAME, name, from) \
    void meta_on_##name(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, \
                        const struct dfs_m_##name *body);
META_HANDLER_MAP(X)
#undef X
/* STATUS of a data server: the answer to KEYS_UPDATE, or a refusal. */
void meta_on_status(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_status *body);

#endif
