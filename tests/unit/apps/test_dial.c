/* Testing thousands of addresses at once, against sockets of this test. */
#include "apps/common/daemon/dial.h"

#include "apps/common/address.h"
#include "net_real/real.h"

#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#define COUNT 4096
#define REFUSES (-1)

/* Returns the socket. With REFUSES, it only holds its port. */
static int open_port(int backlog, struct dfs_addr *ret_addr)
{
    struct sockaddr_in system = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t bytes = sizeof system;
    const int fd = socket(AF_INET, SOCK_STREAM, 0);

    assert_int_equal(bind(fd, (struct sockaddr *)&system, bytes), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&system, &bytes), 0);
    assert_true(backlog == REFUSES || listen(fd, backlog) == 0);
    assert_int_equal(dfs_address_resolve("127.0.0.1:1", ret_addr, NULL), DFS_OK);
    ret_addr->port = ntohs(system.sin_port);
    return fd;
}

static void more_addresses_than_descriptors(void **state)
{
    static struct dfs_addr addrs[COUNT];
    static enum dfs_dial_result results[COUNT];
    struct dfs_addr ports[2];
    const int fds[] = {open_port(128, &ports[0]), open_port(REFUSES, &ports[1])};
    struct rlimit limit;

    (void)state;
    for (size_t i = 0; i < COUNT; i++)
        addrs[i] = ports[i % 64 != 63];
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){48, limit.rlim_max}), 0);
    dfs_dial_many(addrs, COUNT, DFS_NEVER, results);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
    for (size_t i = 0; i < COUNT; i++)
        assert_int_equal(results[i], i % 64 == 63 ? DFS_DIAL_ACCEPTED : DFS_DIAL_FAILED);
    assert_int_equal(close(fds[0]) | close(fds[1]), 0);
}

/* A full backlog drops packets, as a firewall does. One after another, these attempts would exceed the deadline. */
static void silence_fails_only_after_its_time(void **state)
{
    static struct dfs_addr addrs[500];
    static enum dfs_dial_result results[500];
    const int fd = open_port(0, &addrs[0]);

    (void)state;
    assert_int_equal(dfs_dial_each(addrs, 1), 1);
    for (size_t i = 0; i < 500; i++)
        addrs[i] = addrs[0];
    dfs_dial_many(addrs, 1, dfs_real_mono(), results);
    assert_int_equal(results[0], DFS_DIAL_UNTESTED);
    dfs_dial_many(addrs, 500, dfs_real_mono() + 100 * DFS_DIAL_NS, results);
    for (size_t i = 0; i < 500; i++)
        assert_int_equal(results[i], DFS_DIAL_FAILED);
    assert_int_equal(close(fd), 0);
}

/* Tier: gate. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(more_addresses_than_descriptors),
        cmocka_unit_test(silence_fails_only_after_its_time),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
