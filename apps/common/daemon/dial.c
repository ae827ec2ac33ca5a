#include "apps/common/daemon/dial.h"

#include "net_real/endpoint.h"
#include "net_real/log_servers.h"
#include "net_real/real.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* Returns a socket that becomes writable when the attempt ends, or -1 if it has failed already. */
static int begin_dial(const struct dfs_addr *addr)
{
    struct sockaddr_storage system;
    const socklen_t bytes = dfs_endpoint_to_system(addr, &system);
    const int fd = socket(system.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (fd < 0 || connect(fd, (const struct sockaddr *)&system, bytes) == 0 || errno == EINPROGRESS)
        return fd;
    (void)close(fd);
    return -1;
}

static bool end_dial(int fd, dfs_time_ns until)
{
    struct pollfd watch = {.fd = fd, .events = POLLOUT};
    int ready;

    do {
        const dfs_time_ns now = dfs_real_mono();

        ready = poll(&watch, 1, now < until ? (int)((until - now) / DFS_MILLISECONDS) : 0);
    } while (ready < 0 && errno == EINTR);
    (void)close(fd);
    return ready == 1 && watch.revents == POLLOUT;
}

uint32_t dfs_dial_each(const struct dfs_addr *addrs, unsigned count)
{
    int fds[DFS_DIAL_MAX];
    uint32_t accepted = 0;

    DFS_ASSERT(count <= DFS_DIAL_MAX);
    for (unsigned i = 0; i < count; i++)
        fds[i] = begin_dial(&addrs[i]);
    const dfs_time_ns until = dfs_time_add(dfs_real_mono(), DFS_DIAL_NS);

    for (unsigned i = 0; i < count; i++)
        accepted |= (uint32_t)(fds[i] >= 0 && end_dial(fds[i], until)) << i;
    return accepted;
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
        if (dfs_dial_each(&addrs[i], 1) != 0)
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
