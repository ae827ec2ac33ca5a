/*
 * delay MICROSECONDS: a link with this one-way delay, between the device "servers" in this network namespace and the
 * device "client" in a new one. It prints a line when both exist. Many kernels in containers have no netem.
 */
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <sched.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/queue.h>
#include <time.h>
#include <unistd.h>

#define SECOND_NS INT64_C(1000000000)
#define PACKET_BYTES_MAX 65536

struct packet {
    STAILQ_ENTRY(packet) link;
    int64_t due_ns;
    int to;
    size_t count;
    char bytes[];
};

STAILQ_HEAD(packets, packet);

static void check(bool has_worked, const char *what)
{
    if (has_worked)
        return;
    perror(what);
    _exit(1);
}

static int64_t now_ns(void)
{
    struct timespec now;

    check(clock_gettime(CLOCK_MONOTONIC, &now) == 0, "clock");
    return now.tv_sec * SECOND_NS + now.tv_nsec;
}

static struct pollfd device_new(const char *name)
{
    struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
    const int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);

    (void)snprintf(request.ifr_name, sizeof request.ifr_name, "%s", name);
    check(fd >= 0 && ioctl(fd, TUNSETIFF, &request) == 0, "/dev/net/tun");
    return (struct pollfd){.fd = fd, .events = POLLIN};
}

static void receive(struct packets *queue, const struct pollfd *from, int to, int64_t delay_ns)
{
    char bytes[PACKET_BYTES_MAX];
    ssize_t count;

    while (from->revents != 0 && (count = read(from->fd, bytes, sizeof bytes)) > 0) {
        struct packet *packet = malloc(sizeof *packet + (size_t)count);

        check(packet != NULL, "malloc");
        *packet = (struct packet){.due_ns = now_ns() + delay_ns, .to = to, .count = (size_t)count};
        memcpy(packet->bytes, bytes, packet->count);
        STAILQ_INSERT_TAIL(queue, packet, link);
    }
}

/* Returns the time until the next packet is due. */
static struct timespec deliver(struct packets *queue)
{
    while (!STAILQ_EMPTY(queue)) {
        struct packet *packet = STAILQ_FIRST(queue);
        const int64_t left_ns = packet->due_ns - now_ns();

        if (left_ns > 0)
            return (struct timespec){left_ns / SECOND_NS, left_ns % SECOND_NS};
        (void)!write(packet->to, packet->bytes, packet->count); /* a device that is down drops it */
        STAILQ_REMOVE_HEAD(queue, link);
        free(packet);
    }
    return (struct timespec){.tv_sec = 1};
}

int main(int argc, char **argv)
{
    struct packets queue = STAILQ_HEAD_INITIALIZER(queue);
    struct pollfd ends[2];

    check(argc == 2, "usage: delay MICROSECONDS");
    const int64_t delay_ns = strtoll(argv[1], NULL, 10) * 1000;

    (void)prctl(PR_SET_TIMERSLACK, 1000);
    ends[0] = device_new("servers");
    check(unshare(CLONE_NEWNET) == 0, "unshare");
    ends[1] = device_new("client");
    check(puts("ready") >= 0 && fflush(stdout) == 0, "stdout");
    for (;;) {
        const struct timespec wait = deliver(&queue);

        check(ppoll(ends, 2, &wait, NULL) >= 0, "ppoll");
        receive(&queue, &ends[0], ends[1].fd, delay_ns);
        receive(&queue, &ends[1], ends[0].fd, delay_ns);
    }
}
