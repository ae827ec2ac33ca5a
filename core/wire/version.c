#include "core/wire/version.h"

static uint16_t choose(uint16_t least, uint16_t most)
{
    const uint16_t newest = most < DFS_PROTOCOL_MOST ? most : DFS_PROTOCOL_MOST;

    if (newest >= DFS_PROTOCOL_5 && newest >= least)
        return newest;
    return least == DFS_PROTOCOL_1 ? DFS_PROTOCOL_1 : 0;
}

static uint16_t choose_first(uint16_t version)
{
    return version == DFS_PROTOCOL_1 ? DFS_PROTOCOL_1 : 0;
}

uint16_t dfs_version_of_hello(const struct dfs_m_hello *hello)
{
    return hello->is_extended ? choose(hello->least, hello->most) : choose_first(hello->version);
}

uint16_t dfs_version_of_join(const struct dfs_m_join *join)
{
    return join->is_extended ? choose(join->least, join->most) : choose_first(join->version);
}
