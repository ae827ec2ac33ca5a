/* mode.h - permission bits as people write and read them. */
#ifndef DFS_APPS_COMMON_MODE_H
#define DFS_APPS_COMMON_MODE_H

#include <stdint.h>

/* Reads "644" or, as a change of `before`, "u+x,go-w" (letters ugoa, rwxXst). Without ugoa, the bits of `mask` stay as they are, as chmod does it with
 * those of umask. false: it is neither. */
bool dfs_mode_read(const char *text, uint32_t before, bool is_folder, uint32_t mask, uint32_t *ret_mode);

/* "rwxr-xr-x". */
#define DFS_MODE_BYTES 10
const char *dfs_mode_print(uint32_t mode, char ret_text[DFS_MODE_BYTES]);

#endif
