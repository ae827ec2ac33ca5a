#include "core/wire/previous.h"

bool dfs_peer_is_previous(uint16_t version)
{
    return version == DFS_PROTOCOL_PREVIOUS;
}
