/* version.h - agreeing on a version of the protocol. */
#ifndef DFS_CORE_WIRE_VERSION_H
#define DFS_CORE_WIRE_VERSION_H

#include "core/wire/message.h"

/* The text of the OK with which the metadata server answers HELLO. A client that knows HELLO_2 then reconnects with that,
 * and a data server sends JOIN_2. Released programs compare this text, so it must never change. */
#define DFS_WORDS_KNOWS_HELLO_2 "metadata knows HELLO_2"

/* The newest released version that the sender supports too; 0: there is none. */
uint16_t dfs_version_of_hello(const struct dfs_m_hello *hello);
uint16_t dfs_version_of_join(const struct dfs_m_join *join);

/* Limits a version to the `protocol_cap` of a configuration. */
static inline uint16_t dfs_version_capped(uint16_t version, uint16_t cap)
{
    return cap != 0 && cap < version ? cap : version;
}

#endif
