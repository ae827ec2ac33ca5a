#include "apps/common/daemon/dial.h"

#include "core/base/mem.h"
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

/* The attempts that are under way, oldest first. */
struct dialing {
    struct pollfd *watches;
    struct attempt {
        size_t index;
        dfs_time_ns ends_at;
    } *attempts;
    size_t count;
    enum dfs_dial_result *results;
};

static bool is_local_shortage(int error)
{
    return error == EMFILE || error == ENFILE || error == ENOBUFS || error == ENOMEM || error == EAGAIN;
}

/* false: this host has no resources for it now. */
static bool begin_dial(struct dialing *dialing, const struct dfs_addr *addr, size_t index)
{
    struct sockaddr_storage system;
    const socklen_t bytes = dfs_endpoint_to_system(addr, &system);
    const int fd = socket(system.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (fd >= 0 && (connect(fd, (const struct sockaddr *)&system, bytes) == 0 || errno == EINPROGRESS)) {
        dialing->watches[dialing->count] = (struct pollfd){.fd = fd, .events = POLLOUT};
        dialing->attempts[dialing->count++] = (struct attempt){index, dfs_time_add(dfs_real_mono(), DFS_DIAL_NS)};
        return true;
    }
    const bool is_short = is_local_shortage(errno);

    if (fd >= 0)
        (void)close(fd);
    dialing->results[index] = is_short ? DFS_DIAL_UNTESTED : DFS_DIAL_FAILED;
    return !is_short;
}

/* Waits until some attempts have ended, and removes them. */
static void end_dials(struct dialing *dialing, dfs_time_ns until)
{
    const dfs_time_ns wake_at = dfs_time_min(dialing->attempts[0].ends_at, until);
    const dfs_time_ns before = dfs_real_mono();
    const int wait_ms = before < wake_at ? (int)((wake_at - before) / DFS_MILLISECONDS) + 1 : 0;
    size_t kept = 0;

    if (poll(dialing->watches, dialing->count, wait_ms) < 0 && errno == EINTR)
        return;
    /* An attempt fails by time only if a poll that began after its end has found nothing. */
    for (size_t i = 0; i < dialing->count; i++) {
        const struct pollfd watch = dialing->watches[i];
        const struct attempt attempt = dialing->attempts[i];

        if (watch.revents == 0 && before < dfs_time_min(attempt.ends_at, until)) {
            dialing->watches[kept] = watch;
            dialing->attempts[kept++] = attempt;
            continue;
        }
        if (watch.revents != 0 || before >= attempt.ends_at)
            dialing->results[attempt.index] = watch.revents == POLLOUT ? DFS_DIAL_ACCEPTED : DFS_DIAL_FAILED;
        (void)close(watch.fd);
    }
    dialing->count = kept;
}

void dfs_dial_many(const struct dfs_addr *addrs, size_t count, dfs_time_ns until, enum dfs_dial_result *ret_results)
{
    struct dialing dialing = {.watches = dfs_alloc_zero_array(count + 1, sizeof *dialing.watches),
                              .attempts = dfs_alloc_zero_array(count + 1, sizeof *dialing.attempts),
                              .results = ret_results};
    size_t next = 0;

    for (size_t i = 0; i < count; i++)
        ret_results[i] = DFS_DIAL_UNTESTED;
    while (true) {
        while (next < count && dfs_real_mono() < until && begin_dial(&dialing, &addrs[next], next))
            next++;
        if (dialing.count == 0)
            break;
        end_dials(&dialing, until);
    }
    dfs_free(dialing.watches);
    dfs_free(dialing.attempts);
}

uint32_t dfs_dial_each(const struct dfs_addr *addrs, unsigned count)
{
    enum dfs_dial_result results[DFS_DIAL_MAX];
    uint32_t accepted = 0;

    DFS_ASSERT(count <= DFS_DIAL_MAX);
    dfs_dial_many(addrs, count, DFS_NEVER, results);
    for (unsigned i = 0; i < count; i++)
        accepted |= (uint32_t)(results[i] == DFS_DIAL_ACCEPTED) << i;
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
