/* version.h - agreeing on a version of the protocol. */
#ifndef DFS_CORE_WIRE_VERSION_H
#define DFS_CORE_WIRE_VERSION_H

#include "core/wire/message.h"

/* A release speaks its own protocol and that of its predecessor (previous.h). */
#define DFS_PROTOCOL_PREVIOUS 9
#define DFS_PROTOCOL_MOST 10

/* The newest version that a machine offers. `cap` is its `protocol_cap`, with which the simulator stands for the
 * previous release; 0: none. */
uint16_t dfs_version_newest(uint16_t cap);

/* The HELLO_2 that opens a connection. It refers to the token. */
struct dfs_m_hello dfs_version_hello(struct dfs_text token, uint16_t cap);

/* The newest version of the offered range that this machine speaks too; 0: there is none. */
uint16_t dfs_version_choose(uint16_t least, uint16_t most, uint16_t cap);

/* For a peer with which there is none: what has to be upgraded. `most` is the newest version that it has offered. */
const char *dfs_version_remedy(uint16_t most);

#endif
