#include "apps/common/own_address.h"

#include "net_real/endpoint.h"

#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

int dfs_address_bind_error(const struct dfs_addr *addr)
{
    struct sockaddr_storage system;
    const socklen_t bytes = dfs_endpoint_to_system(addr, &system);
    const int fd = socket(system.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const int on = 1;

    if (fd < 0)
        return errno;
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    const int error = bind(fd, (const struct sockaddr *)&system, bytes) == 0 ? 0 : errno;

    (void)close(fd);
    return error;
}

bool dfs_address_is_own(const struct dfs_addr *addr)
{
    struct dfs_addr any_port = *addr;

    any_port.port = 0;
    return dfs_address_bind_error(&any_port) != EADDRNOTAVAIL;
}

static struct dfs_addr ip_of(const void *system, size_t bytes)
{
    struct sockaddr_storage storage = {0};
    struct dfs_addr addr;

    memcpy(&storage, system, bytes);
    dfs_endpoint_from_system(&storage, &addr);
    addr.port = 0;
    return addr;
}

bool dfs_address_towards(const struct dfs_addr *peer, struct dfs_addr *ret_own)
{
    struct sockaddr_storage system;
    socklen_t bytes = dfs_endpoint_to_system(peer, &system);
    const int fd = socket(system.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return false;
    const bool has_route = connect(fd, (const struct sockaddr *)&system, bytes) == 0 &&
                           getsockname(fd, (struct sockaddr *)&system, &bytes) == 0;

    (void)close(fd);
    if (has_route)
        *ret_own = ip_of(&system, sizeof system);
    return has_route;
}

unsigned dfs_address_guess(struct dfs_addr *ret_own)
{
    /* RFC 5737 reserves this address, so only a default route leads there. */
    static const struct dfs_addr elsewhere = {.ip = {[10] = 0xff, 0xff, 203, 0, 113, 1}, .port = 1};
    struct ifaddrs *all = NULL;
    struct dfs_addr routed;
    unsigned count = 0;

    if (getifaddrs(&all) != 0)
        return 0;
    for (const struct ifaddrs *at = all; at != NULL; at = at->ifa_next) {
        const bool is_usable = at->ifa_addr != NULL && at->ifa_addr->sa_family == AF_INET &&
                               (at->ifa_flags & (IFF_UP | IFF_LOOPBACK)) == IFF_UP;

        if (is_usable && count++ == 0)
            *ret_own = ip_of(at->ifa_addr, sizeof(struct sockaddr_in));
    }
    freeifaddrs(all);
    if (count > 1 && dfs_address_towards(&elsewhere, &routed) && !dfs_address_is_loopback(&routed))
        *ret_own = routed;
    return count;
}

bool dfs_address_has_ip_of(const struct dfs_addr *addr, const struct dfs_addr *other)
{
    return memcmp(addr->ip, other->ip, sizeof addr->ip) == 0;
}

struct dfs_addr dfs_address_with_ip_of(struct dfs_addr addr, const struct dfs_addr *other)
{
    memcpy(addr.ip, other->ip, sizeof addr.ip);
    return addr;
}

const char *dfs_address_print_ip(const struct dfs_addr *addr, char ret_text[DFS_ADDRESS_TEXT_BYTES])
{
    dfs_address_print(addr, ret_text);
    char *colon = strrchr(ret_text, ':');

    if (colon != NULL)
        *colon = '\0';
    return ret_text;
}
