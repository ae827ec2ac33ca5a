#include "apps/common/daemon/dial.h"

#include "net_real/endpoint.h"
#include "net_real/log_servers.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

/* Long enough for one lost SYN. */
#define CONNECT_S 2

static bool dial_address(const struct dfs_addr *addr)
{
    const struct timeval limit = {.tv_sec = CONNECT_S};
    struct sockaddr_storage system;
    const socklen_t bytes = dfs_endpoint_to_system(addr, &system);
    const int fd = socket(system.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return false;
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
    const bool is_accepted = connect(fd, (const struct sockaddr *)&system, bytes) == 0;

    (void)close(fd);
    return is_accepted;
}

static bool dial_server(const char *server)
{
    const char *scheme_end = strstr(server, "://");
    const char *place = scheme_end != NULL ? scheme_end + strlen("://") : server;
    const char *colon = strrchr(place, ':');
    const int is_v6 = place[0] == '[';
    struct dfs_addr addrs[DFS_ENDPOINTS_MAX];
    char host[DFS_LOG_SERVER_BYTES];
    const char *why;

    if (colon == NULL)
        return false;
    (void)snprintf(host, sizeof host, "%.*s", (int)(colon - place) - 2 * is_v6, place + is_v6);
    const unsigned count = dfs_endpoint_look_up(host, addrs, &why);

    for (unsigned i = 0; i < count; i++) {
        addrs[i].port = (uint16_t)strtoul(colon + 1, NULL, 10);
        if (dial_address(&addrs[i]))
            return true;
    }
    return false;
}

bool dfs_dial_any(const char *servers)
{
    char server[DFS_LOG_SERVER_BYTES];

    for (const char *at = servers; *(at += strspn(at, " ,")) != '\0'; at += strlen(server)) {
        (void)snprintf(server, sizeof server, "%.*s", (int)strcspn(at, " ,"), at);
        if (dial_server(server))
            return true;
    }
    return false;
}

int dfs_try_bind(const struct dfs_addr *addr)
{
    const int on = 1;
    struct sockaddr_storage system;
    const socklen_t bytes = dfs_endpoint_to_system(addr, &system);
    const int fd = socket(system.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return errno;
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    const int error = bind(fd, (const struct sockaddr *)&system, bytes) == 0 ? 0 : errno;

    (void)close(fd);
    return error;
}
