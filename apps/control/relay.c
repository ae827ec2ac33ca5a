#include "apps/control/relay.h"

#include "apps/common/control/moves.h"
#include "apps/common/os/file.h"
#include "core/base/mem.h"
#include "net_real/endpoint.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define TUNNELS_MAX 128
#define HEAD_BYTES_MAX 1024
#define BUFFER_BYTES 65536
#define TIMEOUT_S 5
#define ACCEPT_PAUSE_US 100000

static struct {
    pthread_mutex_t lock;
    struct control_hosts hosts;
    unsigned turn;
    int listener;
    uint16_t port;
    atomic_uint tunnels;
} relay = {.lock = PTHREAD_MUTEX_INITIALIZER};

void relay_set_hosts(const struct control_hosts *hosts)
{
    (void)pthread_mutex_lock(&relay.lock);
    relay.hosts = *hosts;
    (void)pthread_mutex_unlock(&relay.lock);
}

static bool is_or_was_at(struct control_host host, const char *target)
{
    for (int i = 0; i <= host.former_count; i++) {
        const struct dfs_addr peer = control_address(&host, CONTROL_PORT_PEER);
        char text[DFS_ADDRESS_TEXT_BYTES];

        dfs_address_print(&peer, text);
        if (strcmp(text, target) == 0)
            return true;
        if (i < host.former_count)
            control_host_move(&host, &host.former[i]);
    }
    return false;
}

/* One host may have taken another's address. Connections then alternate, and etcd rejects those to the wrong member. */
static bool find_peer(const char *target, struct dfs_addr *ret_addr)
{
    struct dfs_addr matches[DFS_METADATA_MAX];
    unsigned count = 0;

    (void)pthread_mutex_lock(&relay.lock);
    for (int i = 0; i < relay.hosts.count; i++)
        if (is_or_was_at(relay.hosts.at[i], target))
            matches[count++] = control_address(&relay.hosts.at[i], CONTROL_PORT_PEER);
    /* etcd retries its connections in a fixed order, so a plain counter could give each the same answer every time. */
    relay.turn = relay.turn * 1103515245U + 12345U;
    if (count > 0)
        *ret_addr = matches[(relay.turn >> 16) % count];
    (void)pthread_mutex_unlock(&relay.lock);
    return count > 0;
}

static void set_options(int fd)
{
    static const struct timeval timeout = {.tv_sec = TIMEOUT_S};
    const int on = 1;

    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

/* The client sends nothing after its request until it has the response. */
static bool read_request(int fd, struct dfs_addr *ret_addr)
{
    char head[HEAD_BYTES_MAX] = "";
    char target[64];
    size_t count = 0;

    while (strstr(head, "\r\n\r\n") == NULL) {
        const ssize_t got = read(fd, head + count, sizeof head - 1 - count);

        if (got <= 0)
            return false;
        count += (size_t)got;
    }
    return sscanf(head, "CONNECT %63s ", target) == 1 && find_peer(target, ret_addr);
}

/* -1: it failed. */
static int connect_to(const struct dfs_addr *addr)
{
    struct sockaddr_storage system;
    const socklen_t bytes = dfs_endpoint_to_system(addr, &system);
    const int fd = socket(system.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return -1;
    set_options(fd);
    if (connect(fd, (const struct sockaddr *)&system, bytes) == 0)
        return fd;
    (void)close(fd);
    return -1;
}

static void copy_both_ways(int client, int peer)
{
    struct pollfd ends[] = {{.fd = client, .events = POLLIN}, {.fd = peer, .events = POLLIN}};
    char buffer[BUFFER_BYTES];

    while (poll(ends, 2, -1) > 0) {
        for (int i = 0; i < 2; i++) {
            if (ends[i].revents == 0)
                continue;
            const ssize_t got = read(ends[i].fd, buffer, sizeof buffer);

            if (got <= 0 || dfs_file_write_all(ends[1 - i].fd, buffer, (size_t)got) != 0)
                return;
        }
    }
}

static void *run_tunnel(void *take_fd)
{
    static const char established[] = "HTTP/1.1 200 OK\r\n\r\n";
    const int client = *(int *)take_fd;
    struct dfs_addr addr;

    dfs_free(take_fd);
    set_options(client);
    const int peer = read_request(client, &addr) ? connect_to(&addr) : -1;

    if (peer >= 0) {
        if (dfs_file_write_all(client, established, strlen(established)) == 0)
            copy_both_ways(client, peer);
        (void)close(peer);
    }
    (void)close(client);
    relay.tunnels--;
    return NULL;
}

static bool start_thread(void *(*run)(void *), void *argument)
{
    pthread_t thread;

    return pthread_create(&thread, NULL, run, argument) == 0 && pthread_detach(thread) == 0;
}

static void *accept_all(void *unused)
{
    for (;;) {
        const int fd = accept4(relay.listener, NULL, NULL, SOCK_CLOEXEC);

        if (fd < 0) {
            (void)usleep(ACCEPT_PAUSE_US);
            continue;
        }
        int *argument = dfs_alloc(sizeof *argument);

        *argument = fd;
        if (++relay.tunnels <= TUNNELS_MAX && start_thread(run_tunnel, argument))
            continue;
        relay.tunnels--;
        dfs_free(argument);
        (void)close(fd);
    }
    return unused;
}

uint16_t relay_start(void)
{
    struct sockaddr_in own = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t bytes = sizeof own;

    if (relay.port != 0)
        return relay.port;
    relay.listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (relay.listener < 0)
        return 0;
    if (bind(relay.listener, (struct sockaddr *)&own, bytes) == 0 && listen(relay.listener, TUNNELS_MAX) == 0 &&
        getsockname(relay.listener, (struct sockaddr *)&own, &bytes) == 0 && start_thread(accept_all, NULL))
        relay.port = ntohs(own.sin_port);
    else
        (void)close(relay.listener);
    return relay.port;
}
