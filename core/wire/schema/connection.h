/* connection.h - opening a connection, discovery, and the general replies. See core/wire/schema.h. */
#ifndef DFS_CORE_WIRE_SCHEMA_CONNECTION_H
#define DFS_CORE_WIRE_SCHEMA_CONNECTION_H

#include "core/wire/schema/parts.h"

/* clang-format off */

/* The general answer. retry_after_ns: how long to wait before another try; 0: not given. */
#define DFS_FIELDS_M_STATUS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_STATUS_FIELD(NUM, S, status) DFS_U64(NUM, S, retry_after_ns) TEXT(S, words, DFS_WORDS_BYTES_MAX)

/* As STATUS, with an enum dfs_reason (reason.h). */
#define DFS_FIELDS_M_STATUS_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_FIELDS_M_STATUS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U8(NUM, S, reason)

/* The answer to MOVE, REMOVE, RESTORE, PURGE and LOST_REMOVE. */
#define DFS_FIELDS_M_CHANGED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_STATUS_FIELD(NUM, S, status) DFS_U64(NUM, S, version) TEXT(S, words, DFS_WORDS_BYTES_MAX)

/* As CHANGED, with an enum dfs_reason. */
#define DFS_FIELDS_M_CHANGED_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_FIELDS_M_CHANGED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U8(NUM, S, reason)

/* The first message to metadata or a data server. Nodes send no token. Answered by STATUS. Requests may follow at once;
 * the server handles them after it. */
#define DFS_FIELDS_M_HELLO(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, version, uint16_t, 2, 1, UINT16_MAX) SECRET(S, token, DFS_TOKEN_BYTES_MAX)

/* As HELLO, with the oldest and the newest version that the sender speaks. Answered by WELCOME, or by STATUS when it is
 * refused. `features` has no meaning yet. */
#define DFS_FIELDS_M_HELLO_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    NUM(S, least, uint16_t, 2, 1, UINT16_MAX) NUM(S, most, uint16_t, 2, 1, UINT16_MAX) DFS_U64(NUM, S, features) \
    SECRET(S, token, DFS_TOKEN_BYTES_MAX)
#define DFS_FIELDS_M_WELCOME(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U16(NUM, S, version) DFS_U64(NUM, S, features)

/* Sent with request ID 0: before the reply to HELLO_2 or JOIN_2 unless the map is empty, and whenever it changes. A
 * leader also sends it to absent data servers, on a connection of its own. The fields are those of
 * core/env/cluster_map.h.
 * leader: a standby's hint; port 0: none. */
#define DFS_FIELDS_M_CLUSTER_MAP(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, from_leader) ADDR(S, leader) LIST(S, meta, address, DFS_METADATA_MAX) \
    LIST(S, auth, address, DFS_METADATA_MAX) DFS_U8(NUM, S, transport) LIST(S, revoked, member, DFS_REVOKED_MAX) \
    DFS_BOOL(NUM, S, shares_metrics)

/* clang-format on */

#endif
