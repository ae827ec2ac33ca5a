/*
 * release.h - release numbers, as servers report them. They are only displayed: behavior depends on protocol versions.
 *
 * A machine gets its own number from its configuration. The simulator leaves it 0, so that traces do not change from
 * one release to the next.
 */
#ifndef DFS_CORE_WIRE_RELEASE_H
#define DFS_CORE_WIRE_RELEASE_H

#include <stdint.h>

#define DFS_RELEASE(major, minor, patch) (1000000u * (major) + 1000u * (minor) + (patch))

#define DFS_RELEASE_UNKNOWN 0u
/* One of the next three, which report no number. */
#define DFS_RELEASE_BEFORE_0_4 1u
#define DFS_RELEASE_0_1 DFS_RELEASE(0, 1, 0)
#define DFS_RELEASE_0_2 DFS_RELEASE(0, 2, 0)
#define DFS_RELEASE_0_3 DFS_RELEASE(0, 3, 0)

/* The number that a peer has reported, or else the release that its protocol version implies (0: none is known). */
uint32_t dfs_release_of_peer(uint32_t reported, uint16_t protocol);

/* "0.4.0", "0.3", "<0.4" or "unknown". Accepts any number. Returns ret_text. */
#define DFS_RELEASE_TEXT_BYTES 16
const char *dfs_release_text(uint32_t release, char ret_text[DFS_RELEASE_TEXT_BYTES]);

#endif
