#include "core/wire/version.h"

#include "core/base/minmax.h"

uint16_t dfs_version_newest(uint16_t cap)
{
    return cap != 0 ? cap : DFS_PROTOCOL_MOST;
}

struct dfs_m_hello dfs_version_hello(struct dfs_text token, uint16_t cap)
{
    return (struct dfs_m_hello){
        .is_extended = true, .least = DFS_PROTOCOL_PREVIOUS, .most = dfs_version_newest(cap), .token = token};
}

uint16_t dfs_version_choose(uint16_t least, uint16_t most, uint16_t cap)
{
    const uint16_t newest = (uint16_t)dfs_min(most, dfs_version_newest(cap));

    return newest >= least && newest >= DFS_PROTOCOL_PREVIOUS ? newest : 0;
}

const char *dfs_version_remedy(uint16_t most)
{
    if (most < DFS_PROTOCOL_PREVIOUS)
        return "this program is too old for the cluster, which serves release 0.6 and later; upgrade dfs on this host";
    return "this program is too new for the cluster; upgrade the servers first, one release at a time";
}
