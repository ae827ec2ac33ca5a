#include "core/wire/release.h"

#include <stdio.h>

const char *dfs_release_text(uint32_t release, char ret_text[DFS_RELEASE_TEXT_BYTES])
{
    const unsigned major = release / DFS_RELEASE(1, 0, 0);
    const unsigned minor = release / DFS_RELEASE(0, 1, 0) % 1000;

    if (release == DFS_RELEASE_UNKNOWN)
        (void)snprintf(ret_text, DFS_RELEASE_TEXT_BYTES, "unknown");
    else
        (void)snprintf(ret_text, DFS_RELEASE_TEXT_BYTES, "%u.%u.%u", major, minor, release % 1000);
    return ret_text;
}
