#include "apps/common/daemon/probe.h"

#include "net_real/endpoint.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

bool dfs_probe_http(struct dfs_addr addr, const char *path)
{
    static const char success[] = "HTTP/1.1 200";
    static const struct timeval limit = {.tv_sec = 2};
    struct sockaddr_storage system;
    const socklen_t bytes = dfs_endpoint_to_system(&addr, &system);
    const int fd = socket(system.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    char request[64];
    char reply[sizeof success] = "";

    if (fd < 0)
        return false;
    (void)snprintf(request, sizeof request, "GET %s HTTP/1.0\r\n\r\n", path);
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
    if (connect(fd, (const struct sockaddr *)&system, bytes) == 0 &&
        send(fd, request, strlen(request), MSG_NOSIGNAL) > 0)
        (void)recv(fd, reply, sizeof reply - 1, MSG_WAITALL);
    (void)close(fd);
    return strcmp(reply, success) == 0;
}
