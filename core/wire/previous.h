/*
 * previous.h - what a rolling upgrade from the previous release, 0.6, needs.
 *
 * ci/check_layers.py lists the files that may use this, and fails once the protocol version is raised again.
 */
#ifndef DFS_CORE_WIRE_PREVIOUS_H
#define DFS_CORE_WIRE_PREVIOUS_H

#include "core/wire/message.h"

/* `version`: of a connection, or the `protocol_cap` of a simulated program. */
bool dfs_peer_is_previous(uint16_t version);

#endif
