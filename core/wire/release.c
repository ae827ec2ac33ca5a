#include "core/wire/release.h"

#include "core/wire/capability.h"

#include <stdio.h>

uint32_t dfs_release_of_peer(uint32_t reported, uint16_t protocol)
{
    if (reported != DFS_RELEASE_UNKNOWN)
        return reported;
    if (protocol == DFS_PROTOCOL_1)
        return DFS_RELEASE_0_1;
    if (protocol == DFS_PROTOCOL_5)
        return DFS_RELEASE_0_2;
    return protocol == DFS_PROTOCOL_6 ? DFS_RELEASE_0_3 : DFS_RELEASE_UNKNOWN;
}

const char *dfs_release_text(uint32_t release, char ret_text[DFS_RELEASE_TEXT_BYTES])
{
    const unsigned major = release / DFS_RELEASE(1, 0, 0);
    const unsigned minor = release / DFS_RELEASE(0, 1, 0) % 1000;

    if (release <= DFS_RELEASE_BEFORE_0_4)
        (void)snprintf(ret_text, DFS_RELEASE_TEXT_BYTES, "%s", release == DFS_RELEASE_UNKNOWN ? "unknown" : "<0.4");
    else if (release <= DFS_RELEASE_0_3) /* "0.1.0" would be ambiguous, because all three call themselves that */
        (void)snprintf(ret_text, DFS_RELEASE_TEXT_BYTES, "%u.%u", major, minor);
    else
        (void)snprintf(ret_text, DFS_RELEASE_TEXT_BYTES, "%u.%u.%u", major, minor, release % 1000);
    return ret_text;
}
