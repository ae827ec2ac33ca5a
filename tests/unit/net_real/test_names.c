/* Names of other hosts: looked up when needed, again when connecting fails, and never on the loop's thread. */
#include "tests/unit/net_real/toy.h"

#include <semaphore.h>

static struct toy_cluster home;
static struct toy meta;
static struct toy data;

/* The name service of these tests. Threads read it while no test writes it. */
static struct dfs_addr found[DFS_ENDPOINTS_MAX];
static unsigned found_count;

static unsigned look_up(const char *host, struct dfs_addr ret_addrs[DFS_ENDPOINTS_MAX], const char **ret_why)
{
    assert_string_equal(host, "metadata");
    *ret_why = "nobody knows it yet";
    memcpy(ret_addrs, found, sizeof found);
    return found_count;
}

static int set_up(void **state)
{
    (void)state;
    toy_cluster_init(&home, 1);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    toy_cluster_close(&home);
    return 0;
}

/* Metadata at 127.0.0.`last`; port 0: any. */
static void start_meta(uint8_t last, uint16_t port)
{
    struct dfs_real_config config = toy_config(&meta, &home, DFS_ROLE_META, 10);
    struct dfs_cert cert;

    assert_int_equal(dfs_ca_issue(&home.ca, DFS_ROLE_META, &home.id, &config.node, &cert), DFS_OK);
    config.certificate.text = cert.certificate;
    config.key.text = cert.key;
    config.listen = toy_loopback(port);
    config.listen.ip[15] = last;
    config.udp = DFS_REAL_UDP_SAME_PORT;
    toy_start(&meta, &config);
    dfs_cert_close(&cert);
}

static void found_at(unsigned count, uint8_t first, uint8_t second)
{
    found[0] = toy_loopback(0);
    found[0].ip[15] = first;
    found[1] = toy_loopback(0);
    found[1].ip[15] = second;
    found_count = count;
}

/* A data server that knows metadata by its name. Returns the address that stands for it. */
static struct dfs_addr start_data(uint16_t port,
                                  unsigned (*names)(const char *, struct dfs_addr[DFS_ENDPOINTS_MAX], const char **))
{
    struct dfs_real_config config = toy_config(&data, &home, DFS_ROLE_CLIENT, 0);
    char words[DFS_WORDS_BYTES_MAX] = "";
    struct dfs_addr addr;

    config.look_up = names;
    config.udp = DFS_REAL_UDP_EPHEMERAL;
    data = (struct toy){.name = "data", .deadline = DFS_NEVER};
    assert_int_equal(dfs_real_new(&config, words, &data.real), DFS_OK);
    addr = dfs_real_name(data.real, "metadata", port, NULL);
    data.env = dfs_real_env(data.real);
    dfs_buf_pool_init(&data.pool, 1024 * 1024);
    dfs_real_start(data.real, toy_step, &data);
    return addr;
}

static struct toy_conn *try_once(const struct dfs_addr *addr)
{
    struct toy_conn *conn = toy_connect_to(&data, addr, DFS_ROLE_META, NULL);

    TOY_UNTIL(conn->open || conn->closed, &data, &meta, NULL);
    return conn;
}

static void a_server_that_moves_is_found(void **state)
{
    struct dfs_addr addr;
    struct toy_conn *conn;
    uint16_t port;
    unsigned tries = 0;

    (void)state;
    start_meta(1, 0);
    port = dfs_real_port(meta.real);
    found_at(1, 1, 0);
    addr = start_data(port, look_up);
    assert_true(try_once(&addr)->open);
    data.env.net->datagram(data.env.ctx, &addr, "here", 4);
    TOY_UNTIL(strcmp(meta.datagram, "here") == 0, &data, &meta, NULL);

    toy_stop(&meta);
    start_meta(2, port);
    found_at(1, 2, 0);
    do {
        conn = try_once(&addr);
        tries++;
    } while (!conn->open && tries < TOY_CONNS - 2);
    assert_true(conn->open);
    assert_true(tries > 1); /* the first one went to the old address */
    data.env.net->datagram(data.env.ctx, &addr, "there", 5);
    TOY_UNTIL(strcmp(meta.datagram, "there") == 0, &data, &meta, NULL);
    toy_stop(&data);
    toy_stop(&meta);
}

static void of_two_addresses_the_next_is_tried(void **state)
{
    struct dfs_addr addr;

    (void)state;
    start_meta(9, 0);
    found_at(2, 8, 9);
    addr = start_data(dfs_real_port(meta.real), look_up);
    assert_true(try_once(&addr)->closed);
    assert_true(try_once(&addr)->open);
    toy_stop(&data);
    toy_stop(&meta);
}

static void a_name_that_does_not_resolve_yet_is_waited_for(void **state)
{
    struct dfs_addr addr;
    struct toy_conn *conn;

    (void)state;
    start_meta(1, 0);
    found_at(0, 0, 0);
    addr = start_data(dfs_real_port(meta.real), look_up);
    conn = try_once(&addr);
    assert_int_equal(conn->status, DFS_UNREACHABLE);
    assert_string_equal(conn->words, "cannot resolve the host name metadata yet: nobody knows it yet");
    data.env.net->datagram(data.env.ctx, &addr, "lost", 4);
    found_at(1, 1, 0);
    assert_true(try_once(&addr)->open);
    toy_stop(&data);
    toy_stop(&meta);
}

static sem_t name_server;
static sem_t asked;

static unsigned look_up_late(const char *host, struct dfs_addr ret_addrs[DFS_ENDPOINTS_MAX], const char **ret_why)
{
    (void)host;
    (void)ret_addrs;
    *ret_why = "too late";
    (void)sem_post(&asked);
    while (sem_wait(&name_server) != 0) {
        /* interrupted by a signal */
    }
    return 0;
}

/* The loop goes on while the name server is silent, and the host can end. */
static void nobody_waits_for_a_name_server(void **state)
{
    struct dfs_addr addr;
    struct toy_conn *conn;

    (void)state;
    assert_int_equal(sem_init(&name_server, 0, 0) + sem_init(&asked, 0, 0), 0);
    start_meta(1, 0);
    addr = start_data(dfs_real_port(meta.real), look_up_late);
    conn = toy_connect_to(&data, &addr, DFS_ROLE_META, NULL);
    while (sem_wait(&asked) != 0) {
        /* interrupted by a signal */
    }
    assert_true(toy_connect(&data, &meta, DFS_ROLE_META, NULL) != conn);
    TOY_UNTIL(data.seen[DFS_EV_OPEN] == 1, &data, &meta, NULL);
    assert_false(conn->open || conn->closed);
    toy_stop(&data);
    toy_stop(&meta);
    (void)sem_post(&name_server);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_server_that_moves_is_found),
        cmocka_unit_test(of_two_addresses_the_next_is_tried),
        cmocka_unit_test(a_name_that_does_not_resolve_yet_is_waited_for),
        cmocka_unit_test(nobody_waits_for_a_name_server),
    };

    return cmocka_run_group_tests_name("net_real/names", tests, set_up, tear_down);
}
