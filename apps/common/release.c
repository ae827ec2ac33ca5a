#include "apps/common/release.h"

#include "core/wire/release.h"

uint32_t dfs_own_release(void)
{
    return DFS_RELEASE(PROJECT_MAJOR, PROJECT_MINOR, PROJECT_PATCH);
}
