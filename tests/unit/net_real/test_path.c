/* Who is on the path between two hosts: what it reads, and what happens when it changes something, with each pair of settings. */
#include "core/env/cluster_map.h"
#include "tests/unit/net_real/toy.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>

#define BULK_BYTES 70000 /* two parts */
#define EXCERPT_BYTES 64
#define SEEN_BYTES ((size_t)4 * 1024 * 1024)

enum way { TO_SERVER, TO_CLIENT, WAYS };

/* What came from one side. It is passed on from here. */
struct seen {
    int from;
    uint8_t *bytes;
    size_t count;
    size_t passed;
};

/* Between the client and the server. */
static struct {
    int listener;
    struct dfs_addr server;
    struct seen seen[WAYS]; /* what goes this way */
    const uint8_t *changes; /* an excerpt of which it changes a byte; NULL: none */
} path;

static struct toy_cluster home;
static struct toy client;
static struct toy server;

/* Hands over what has arrived. */
static void path_turn(void)
{
    if (path.seen[TO_SERVER].from < 0) {
        struct sockaddr_storage to;
        const socklen_t to_bytes = dfs_endpoint_to_system(&path.server, &to);
        const int from = accept4(path.listener, NULL, NULL, SOCK_NONBLOCK);

        if (from < 0)
            return;
        path.seen[TO_SERVER].from = from;
        path.seen[TO_CLIENT].from = socket(AF_INET, SOCK_STREAM, 0);
        assert_int_equal(connect(path.seen[TO_CLIENT].from, (struct sockaddr *)&to, to_bytes), 0);
        assert_int_equal(fcntl(path.seen[TO_CLIENT].from, F_SETFL, O_NONBLOCK), 0);
    }
    for (int way = 0; way < WAYS; way++) {
        struct seen *seen = &path.seen[way];
        const ssize_t got = recv(seen->from, seen->bytes + seen->count, SEEN_BYTES - seen->count, 0);
        uint8_t *change = NULL;
        ssize_t sent;

        seen->count += got > 0 ? (size_t)got : 0;
        if (path.changes != NULL)
            change = memmem(seen->bytes, seen->count, path.changes, EXCERPT_BYTES);
        if (change != NULL)
            change[EXCERPT_BYTES - 1] ^= 1; /* it came just now, so it is not passed on yet */
        sent = send(path.seen[!way].from, seen->bytes + seen->passed, seen->count - seen->passed, MSG_NOSIGNAL);
        seen->passed += sent > 0 ? (size_t)sent : 0;
    }
}

#define UNTIL(condition) TOY_UNTIL((path_turn(), condition), &client, &server, NULL)

static struct dfs_cluster_map map;

/* Starts both hosts, and lets the client connect to the server through the path. */
static struct toy_conn *meet_as(enum dfs_role role, enum dfs_clear_bulk client_allows,
                                enum dfs_clear_bulk server_allows)
{
    const struct dfs_addr any = toy_loopback(0);
    struct sockaddr_storage system;
    socklen_t system_bytes = dfs_endpoint_to_system(&any, &system);
    struct dfs_addr addr;
    struct toy_conn *conn;

    home.clear_bulk = server_allows;
    toy_start_node(&server, &home, DFS_ROLE_META, 10);
    home.clear_bulk = client_allows;
    if (role == DFS_ROLE_CLIENT) {
        struct dfs_cert cert;

        assert_int_equal(dfs_cert_self_signed("somebody", &cert), DFS_OK);
        toy_start_client(&client, &home, &cert);
        dfs_cert_close(&cert);
    } else {
        toy_start_node(&client, &home, role, 11);
    }
    server.env.net->learned(server.env.ctx, &map);
    client.env.net->learned(client.env.ctx, &map);
    path.server = toy_loopback(dfs_real_port(server.real));
    path.listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    assert_int_equal(bind(path.listener, (struct sockaddr *)&system, system_bytes), 0);
    assert_int_equal(listen(path.listener, 1), 0);
    assert_int_equal(getsockname(path.listener, (struct sockaddr *)&system, &system_bytes), 0);
    addr = toy_loopback(ntohs(((struct sockaddr_in *)&system)->sin_port));
    conn = toy_connect_to(&client, &addr, DFS_ROLE_META, NULL);
    UNTIL(conn->open && server.conns[0].open);
    return conn;
}

static struct toy_conn *meet(enum dfs_clear_bulk client_allows, enum dfs_clear_bulk server_allows)
{
    return meet_as(DFS_ROLE_DATA, client_allows, server_allows);
}

static int set_up(void **state)
{
    (void)state;
    toy_cluster_init(&home, 1);
    path.changes = NULL;
    home.follows_transport = false;
    map.transport = DFS_TRANSPORT_UNSET;
    for (int way = 0; way < WAYS; way++)
        path.seen[way] = (struct seen){.from = -1, .bytes = dfs_alloc(SEEN_BYTES)};
    return 0;
}

static void part(void)
{
    toy_stop(&client);
    toy_stop(&server);
    (void)close(path.listener);
    for (int way = 0; way < WAYS; way++) {
        (void)close(path.seen[way].from);
        path.seen[way].from = -1;
        path.seen[way].count = path.seen[way].passed = 0;
    }
}

static int tear_down(void **state)
{
    (void)state;
    part();
    for (int way = 0; way < WAYS; way++)
        dfs_free(path.seen[way].bytes);
    toy_cluster_close(&home);
    return 0;
}

/* A buffer whose bytes no other has. */
static struct dfs_buf *bulk_of(struct toy *toy, uint32_t seed, bool is_sealed)
{
    struct dfs_buf *buf = dfs_buf_new(&toy->pool, BULK_BYTES);

    assert_non_null(buf);
    buf->is_sealed = is_sealed;
    for (size_t i = 0; i < BULK_BYTES; i++) {
        seed = seed * 1664525 + 1013904223;
        buf->bytes[i] = (uint8_t)(seed >> 24);
    }
    return buf;
}

/* Whether somebody on the path can read the first bytes of the buffer, and the last. */
static bool is_seen(enum way way, const struct dfs_buf *buf)
{
    const struct seen *seen = &path.seen[way];
    const bool first = memmem(seen->bytes, seen->count, buf->bytes, EXCERPT_BYTES) != NULL;
    const bool last = memmem(seen->bytes, seen->count, buf->bytes + BULK_BYTES - EXCERPT_BYTES, EXCERPT_BYTES) != NULL;

    assert_int_equal(first, last);
    return first;
}

/* Sends a sealed buffer between two others. */
static void look(struct toy *from, struct toy_conn *conn, struct toy_conn *to, enum way way,
                 enum dfs_clear_bulk expected)
{
    struct dfs_buf *const bufs[] = {bulk_of(from, 1 + way, false), bulk_of(from, 11 + way, true),
                                    bulk_of(from, 21 + way, false)};
    uint32_t crc = 0;

    for (int i = 0; i < 3; i++) {
        toy_send(from, conn, "names and tokens", 16, bufs[i], BULK_BYTES);
        crc = dfs_crc32c(crc, bufs[i]->bytes, BULK_BYTES);
    }
    UNTIL(to->frames == 3 && conn->sent == 3);
    assert_int_equal(to->crc, crc);
    assert_string_equal(to->last, "names and tokens");
    assert_int_equal(is_seen(way, bufs[0]), expected == DFS_CLEAR_ALL);
    assert_int_equal(is_seen(way, bufs[1]), expected >= DFS_CLEAR_SEALED);
    assert_int_equal(is_seen(way, bufs[2]), expected == DFS_CLEAR_ALL);
    assert_null(memmem(path.seen[way].bytes, path.seen[way].count, "names and tokens", 16));
    for (int i = 0; i < 3; i++)
        dfs_buf_unref(bufs[i]);
}

static void the_less_trusting_host_decides_what_is_seen(void **state)
{
    (void)state;
    for (enum dfs_clear_bulk ours = DFS_CLEAR_NONE; ours <= DFS_CLEAR_ALL; ours++)
        for (enum dfs_clear_bulk theirs = DFS_CLEAR_NONE; theirs <= DFS_CLEAR_ALL; theirs++) {
            const enum dfs_clear_bulk expected = ours < theirs ? ours : theirs;
            struct toy_conn *conn = meet(ours, theirs);

            look(&client, conn, &server.conns[0], TO_SERVER, expected);
            look(&server, &server.conns[0], conn, TO_CLIENT, expected);
            part();
        }
}

static void the_cluster_decides_unless_the_host_has_its_own_setting(void **state)
{
    (void)state;
    map.transport = DFS_TRANSPORT_PLAIN;
    look(&client, meet(DFS_CLEAR_NONE, DFS_CLEAR_NONE), &server.conns[0], TO_SERVER, DFS_CLEAR_NONE);
    part();
    home.follows_transport = true;
    struct toy_conn *conn = meet(DFS_CLEAR_NONE, DFS_CLEAR_NONE);

    look(&client, conn, &server.conns[0], TO_SERVER, DFS_CLEAR_ALL);
    map.transport = DFS_TRANSPORT_SEALED;
    client.env.net->learned(client.env.ctx, &map);
    UNTIL(conn->closed);
    part();
    look(&client, meet(DFS_CLEAR_NONE, DFS_CLEAR_NONE), &server.conns[0], TO_SERVER, DFS_CLEAR_SEALED);
}

static void what_is_changed_on_the_path_ends_the_connection(void **state)
{
    (void)state;
    for (enum dfs_clear_bulk allowed = DFS_CLEAR_SEALED; allowed <= DFS_CLEAR_ALL; allowed++) {
        struct toy_conn *conn = meet(allowed, allowed);
        struct dfs_buf *buf = bulk_of(&client, 1, true);

        path.changes = buf->bytes + 1000;
        toy_send(&client, conn, "text", 4, buf, BULK_BYTES);
        UNTIL(server.conns[0].closed);
        assert_int_equal(server.conns[0].status, DFS_UNREACHABLE);
        assert_int_equal(server.conns[0].frames, 0);
        dfs_buf_unref(buf);
        path.changes = NULL;
        part();
    }
}

static void changes_arrive_only_where_the_receiver_checks_the_bytes_itself(void **state)
{
    (void)state;
    for (int is_checked = 0; is_checked < 2; is_checked++) {
        struct toy_conn *conn = meet(DFS_CLEAR_SEALED, DFS_CLEAR_SEALED);
        struct dfs_buf *buf = bulk_of(&server, 1, true);

        buf->is_checked = is_checked;
        path.changes = buf->bytes + 1000;
        toy_send(&server, &server.conns[0], "text", 4, buf, BULK_BYTES);
        UNTIL(conn->closed || conn->frames == 1);
        assert_int_equal(conn->frames, is_checked);
        if (is_checked)
            assert_int_not_equal(conn->crc, dfs_crc32c(0, buf->bytes, BULK_BYTES));
        dfs_buf_unref(buf);
        path.changes = NULL;
        part();
    }
}

static void a_client_gets_many_sealed_buffers(void **state)
{
    struct toy_conn *conn = meet_as(DFS_ROLE_CLIENT, DFS_CLEAR_SEALED, DFS_CLEAR_SEALED);
    uint32_t crc = 0;

    (void)state;
    for (uint32_t i = 0; i < 24; i++) {
        struct dfs_buf *buf = bulk_of(&server, i, i % 3 != 0);
        const size_t bytes = i % 4 == 0 ? 4096 + i : BULK_BYTES - i;

        buf->is_checked = i % 5 != 0;
        toy_send(&server, &server.conns[0], "text", 4, buf, bytes);
        crc = dfs_crc32c(crc, buf->bytes, bytes);
        dfs_buf_unref(buf);
    }
    UNTIL(conn->frames == 24);
    assert_int_equal(conn->crc, crc);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_less_trusting_host_decides_what_is_seen, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_cluster_decides_unless_the_host_has_its_own_setting, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_is_changed_on_the_path_ends_the_connection, set_up, tear_down),
        cmocka_unit_test_setup_teardown(changes_arrive_only_where_the_receiver_checks_the_bytes_itself, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_client_gets_many_sealed_buffers, set_up, tear_down),
    };

    return cmocka_run_group_tests_name("net_real/path", tests, NULL, NULL);
}
