/* release.h - the release of these programs. */
#ifndef DFS_APPS_COMMON_RELEASE_H
#define DFS_APPS_COMMON_RELEASE_H

#include <stdint.h>

/* DFS_VERSION as a number of core/wire/release.h. */
uint32_t dfs_own_release(void);

#endif
