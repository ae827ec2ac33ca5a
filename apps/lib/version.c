/* The version of the library. */
#include "apps/lib/lib.h"

const char *dfs_library_version(void)
{
    return DFS_VERSION_STRING;
}

uint32_t dfs_library_version_number(void)
{
    return DFS_VERSION_NUMBER;
}
