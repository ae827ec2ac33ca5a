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

/* "0.7.0" or "unknown". Accepts any number. Returns ret_text. */
#define DFS_RELEASE_TEXT_BYTES 16
const char *dfs_release_text(uint32_t release, char ret_text[DFS_RELEASE_TEXT_BYTES]);

#endif
