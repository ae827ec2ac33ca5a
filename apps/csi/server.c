#include "apps/csi/server.h"

#include "apps/common/log.h"
#include "apps/common/os/file.h"
#include "core/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define CONNECTIONS_MAX 256
#define CALLS_MAX 256

enum { SIGNALS, RESULTS, LISTENER, FIRST_CONNECTION };

struct server {
    const struct csi_config *config;
    const struct csi_method *methods;
    int results; /* the pipe to which a thread writes the address of its call */
    unsigned running;
    nfds_t count;
    struct pollfd polled[FIRST_CONNECTION + CONNECTIONS_MAX];
    struct grpc_connection *connections[FIRST_CONNECTION + CONNECTIONS_MAX];
};

static struct server server; /* the threads of calls outlive csi_serve */

/* Calls ------------------------------------------------------------------------------------------------------------ */

static void *run_call(void *call)
{
    csi_call_run(server.config, server.methods, call);
    const int error = dfs_file_write_all(server.results, &call, sizeof call);

    DFS_ASSERT(error == 0);
    return NULL;
}

static void start_call(void *ctx, struct grpc_call *call)
{
    (void)ctx;
    if (server.running < CALLS_MAX && csi_detach(run_call, call)) {
        server.running++;
        return;
    }
    (void)grpc_fail(call, GRPC_UNAVAILABLE, "too many calls are in progress");
    grpc_finish(call);
}

static void finish_call(void)
{
    void *call;

    if (read(server.polled[RESULTS].fd, &call, sizeof call) == sizeof call) {
        server.running--;
        grpc_finish(call);
    }
}

/* Connections ------------------------------------------------------------------------------------------------------ */

static void accept_connection(void)
{
    const int fd = accept4(server.polled[LISTENER].fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

    if (fd >= 0) {
        server.polled[server.count] = (struct pollfd){.fd = fd};
        server.connections[server.count++] = grpc_connection_new(start_call, NULL);
    }
}

/* false: it has ended. */
static bool transfer(struct pollfd *polled, struct grpc_connection *connection)
{
    uint8_t input[1 << 16];
    const uint8_t *output;

    if ((polled->revents & ~POLLOUT) != 0) {
        const ssize_t count = read(polled->fd, input, sizeof input);

        if (count <= 0)
            return count < 0 && errno == EAGAIN;
        grpc_receive(connection, input, (size_t)count);
    }
    polled->events = POLLOUT;
    for (size_t count; (count = grpc_output(connection, &output)) > 0;) {
        const ssize_t sent = send(polled->fd, output, count, MSG_NOSIGNAL);

        if (sent < 0)
            return errno == EAGAIN;
        grpc_sent(connection, (size_t)sent);
    }
    polled->events = POLLIN;
    return !grpc_has_ended(connection);
}

static void turn(void)
{
    server.polled[LISTENER].events = server.count < FIRST_CONNECTION + CONNECTIONS_MAX ? POLLIN : 0;
    if (poll(server.polled, server.count, -1) < 0)
        return;
    if (server.polled[RESULTS].revents != 0)
        finish_call();
    if ((server.polled[LISTENER].revents & POLLIN) != 0)
        accept_connection();
    for (nfds_t i = server.count; i-- > FIRST_CONNECTION;) {
        if (transfer(&server.polled[i], server.connections[i]))
            continue;
        (void)close(server.polled[i].fd);
        grpc_connection_free(server.connections[i]);
        server.polled[i] = server.polled[--server.count];
        server.connections[i] = server.connections[server.count];
    }
}

/* Starting --------------------------------------------------------------------------------------------------------- */

/* -1: see errno. It replaces only a socket on which nobody listens. */
static int listen_at(const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const struct sockaddr *generic = (const struct sockaddr *)&address;
    struct stat status;

    if (strlen(path) >= sizeof address.sun_path) {
        errno = ENAMETOOLONG;
        return -1;
    }
    memcpy(address.sun_path, path, strlen(path));
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return -1;
    if (lstat(path, &status) == 0 && S_ISSOCK(status.st_mode) && connect(fd, generic, sizeof address) != 0 &&
        errno == ECONNREFUSED)
        (void)unlink(path);
    (void)umask(S_IRWXG | S_IRWXO); /* any client of the socket can delete volumes */
    return bind(fd, generic, sizeof address) == 0 && listen(fd, SOMAXCONN) == 0 ? fd : -1;
}

enum dfs_status csi_serve(const struct csi_config *config, const struct csi_method *methods, struct dfs_why *ret_why)
{
    sigset_t stops;
    int results[2];

    (void)sigemptyset(&stops);
    (void)sigaddset(&stops, SIGTERM);
    (void)sigaddset(&stops, SIGINT);
    (void)pthread_sigmask(SIG_BLOCK, &stops, NULL);
    const int signals = signalfd(-1, &stops, SFD_CLOEXEC);
    const int listener = signals >= 0 && pipe2(results, O_CLOEXEC) == 0 ? listen_at(config->socket) : -1;

    if (listener < 0)
        return dfs_file_failed(config->socket, errno, ret_why);
    server = (struct server){.config = config,
                             .methods = methods,
                             .results = results[1],
                             .count = FIRST_CONNECTION,
                             .polled = {{signals, POLLIN, 0}, {results[0], POLLIN, 0}, {listener, POLLIN, 0}}};
    dfs_log(DFS_LOG_INFO, "started", "serving /%s on %s", config->root, config->socket);
    while (server.polled[SIGNALS].revents == 0)
        turn();
    (void)unlink(config->socket);
    return DFS_OK;
}
