#include "apps/mount/replace/control.h"

#include "apps/mount/system/place.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stddef.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define NAME_PREFIX "dfs-mount/%s/"
#define REQUEST "replace"
#define MESSAGE_BYTES 1024

/* The request follows the connection at once. The loop waits for it, but only for the mount's own user. */
#define REQUEST_MS 2000

/* Longer than a suspension and a check can take, and shorter than systemd waits for a reload. */
#define REPLY_MS 80000

static int new_socket(void)
{
    return socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
}

static socklen_t address_of(const char *name, struct sockaddr_un *ret_address)
{
    const size_t bytes = strnlen(name, sizeof ret_address->sun_path - 1);

    *ret_address = (struct sockaddr_un){.sun_family = AF_UNIX};
    memcpy(ret_address->sun_path + 1, name, bytes);
    return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + bytes);
}

static bool is_own_user(int connection)
{
    struct ucred peer;
    socklen_t bytes = sizeof peer;

    return getsockopt(connection, SOL_SOCKET, SO_PEERCRED, &peer, &bytes) == 0 && peer.uid == geteuid();
}

/* Yields "" if nothing arrives. */
static void receive(int connection, int wait_ms, char ret_message[MESSAGE_BYTES])
{
    struct pollfd readable = {.fd = connection, .events = POLLIN};
    const ssize_t count = poll(&readable, 1, wait_ms) > 0 ? recv(connection, ret_message, MESSAGE_BYTES - 1, 0) : 0;

    ret_message[count > 0 ? count : 0] = '\0';
}

int mount_control_listen(const char *device)
{
    const int fd = new_socket();
    uint64_t suffix = (uint64_t)getpid();
    struct sockaddr_un address;
    char name[64];

    if (fd < 0)
        return -1;
    (void)!getrandom(&suffix, sizeof suffix, GRND_NONBLOCK);
    (void)snprintf(name, sizeof name, NAME_PREFIX "%016" PRIx64, device, suffix);
    const socklen_t bytes = address_of(name, &address);

    if (bind(fd, (const struct sockaddr *)&address, bytes) == 0 && listen(fd, SOMAXCONN) == 0)
        return fd;
    (void)close(fd);
    return -1;
}

int mount_control_accept(int listener)
{
    const int connection = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    char request[MESSAGE_BYTES];

    if (connection < 0)
        return -1;
    if (!is_own_user(connection)) {
        mount_control_reply(connection, false, "only the user that the mount runs as may replace it");
        return -1;
    }
    receive(connection, REQUEST_MS, request);
    if (strcmp(request, REQUEST) == 0)
        return connection;
    mount_control_reply(connection, false, "the mount received no valid request");
    return -1;
}

bool mount_control_is_closed(int connection)
{
    return poll(&(struct pollfd){.fd = connection}, 1, 0) > 0;
}

void mount_control_reply(int connection, bool is_done, const char *message)
{
    char reply[MESSAGE_BYTES];

    (void)snprintf(reply, sizeof reply, "%c%s", is_done ? '+' : '-', message);
    (void)send(connection, reply, strlen(reply), MSG_NOSIGNAL);
    (void)close(connection);
}

/* Returns the connection, or -1. */
static int send_request(const char *name)
{
    struct sockaddr_un address;
    const socklen_t bytes = address_of(name, &address);
    const int fd = new_socket();

    if (fd < 0)
        return -1;
    if (connect(fd, (const struct sockaddr *)&address, bytes) == 0 && is_own_user(fd) &&
        send(fd, REQUEST, strlen(REQUEST), MSG_NOSIGNAL) > 0)
        return fd;
    (void)close(fd);
    return -1;
}

static int ask_mount(const char *device)
{
    FILE *sockets = fopen("/proc/net/unix", "re");
    char wanted[64];
    char line[256];
    int connection = -1;

    if (sockets == NULL)
        return -1;
    (void)snprintf(wanted, sizeof wanted, " @" NAME_PREFIX, device);
    while (connection < 0 && fgets(line, sizeof line, sockets) != NULL) {
        const char *found = strstr(line, wanted);

        line[strcspn(line, "\n")] = '\0';
        if (found != NULL)
            connection = send_request(found + strlen(" @"));
    }
    (void)fclose(sockets);
    return connection;
}

static int refuse(enum dfs_status status, const char *place, const char *why)
{
    (void)fprintf(stderr, "dfs: mount: cannot replace the mount at %s: %s\n", place, why);
    return dfs_status_exit_code(status);
}

int mount_control_replace(const char *place)
{
    struct mount_entry entry;
    char reply[MESSAGE_BYTES];

    if (!mount_find(place, &entry) || !entry.is_dfs)
        return refuse(DFS_BAD_USAGE, place, "it is not a dfs mount; list the mounts with: findmnt -t fuse.dfs");
    if (entry.owner != geteuid()) {
        (void)snprintf(reply, sizeof reply, "it belongs to user %u; run this command as that user", entry.owner);
        return refuse(DFS_DENIED, place, reply);
    }
    const int connection = ask_mount(entry.device);

    if (connection < 0 && mount_is_dead(place))
        return refuse(DFS_IO, place, "its process has exited; mount it again");
    if (connection < 0)
        return refuse(
            DFS_REFUSED, place,
            "its process cannot be reached, and keeps running; repeat this in its network namespace, or remount");
    receive(connection, REPLY_MS, reply);
    (void)close(connection);
    if (reply[0] != '+')
        return refuse(DFS_REFUSED, place,
                      reply[0] != '\0'
                          ? reply + 1
                          : "its process did not reply, perhaps because of another replacement; see its log");
    (void)printf("%s: %s\n", place, reply + 1);
    return 0;
}
