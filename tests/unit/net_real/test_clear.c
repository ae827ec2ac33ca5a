/* Bulk outside TLS: what is on the wire, and what happens when somebody changes it. */
#include "tests/unit/net_real/toy.h"

#include "net_real/limits.h"
#include "net_real/net_clear.h"

#include <sys/socket.h>

#define TAG_BYTES 16
#define PART_BYTES ((size_t)DFS_CLEAR_PART_BYTES)

/* Two ends of TLS, and the test between them: it takes what one sends, and hands it to the other. */
struct end {
    struct dfs_tls tls;
    struct dfs_tls_stream stream;
    int far; /* the test's side of its socket */
};

static struct toy_cluster home;
static struct end client;
static struct end server;

static void end_open(struct end *end, enum dfs_role role, enum dfs_clear_bulk clear_bulk)
{
    struct dfs_tls_config config = {.role = role,
                                    .cluster = home.id,
                                    .node = toy_id((uint8_t)role),
                                    .serves = true,
                                    .clear_bulk = clear_bulk,
                                    .ca.text = home.ca.certificate};
    char words[DFS_WORDS_BYTES_MAX] = "";
    struct dfs_cert cert;

    assert_int_equal(dfs_ca_issue(&home.ca, role, &home.id, &config.node, &cert), DFS_OK);
    config.certificate.text = cert.certificate;
    config.key.text = cert.key;
    if (dfs_tls_init(&end->tls, &config, words) != DFS_OK)
        fail_msg("%s", words);
    dfs_cert_close(&cert);
}

static int near_socket(struct end *end)
{
    const int room = 4 * 1024 * 1024;
    int pair[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    for (int i = 0; i < 2; i++)
        assert_int_equal(setsockopt(pair[i], SOL_SOCKET, SO_SNDBUF, &room, sizeof room), 0);
    end->far = pair[1];
    return pair[0];
}

/* Hands over what `from` has sent. Returns how many bytes that were. */
static size_t carry(const struct end *from, const struct end *to)
{
    uint8_t bytes[65536];
    size_t all = 0;
    ssize_t got;

    while ((got = recv(from->far, bytes, sizeof bytes, 0)) > 0) {
        assert_int_equal(send(to->far, bytes, (size_t)got, MSG_NOSIGNAL), got);
        all += (size_t)got;
    }
    return all;
}

/* After end_open of both. Returns how it ended for the client. */
static enum dfs_tls_result shake_hands(enum dfs_clear_bulk client_allows)
{
    const struct dfs_addr addr = toy_loopback(1);
    enum dfs_tls_result ours = DFS_TLS_AGAIN;
    enum dfs_tls_result theirs = DFS_TLS_AGAIN;

    dfs_tls_connect(&client.stream, &client.tls, near_socket(&client), &addr, DFS_ROLE_META, NULL);
    client.stream.clear_bulk = client_allows;
    dfs_tls_accept(&server.stream, &server.tls, near_socket(&server));
    while (ours == DFS_TLS_AGAIN || (ours == DFS_TLS_DONE && theirs == DFS_TLS_AGAIN)) {
        client.stream.drained = server.stream.drained = false;
        ours = ours == DFS_TLS_AGAIN ? dfs_tls_handshake(&client.stream) : ours;
        assert_int_equal(dfs_tls_flush(&client.stream), DFS_TLS_DONE);
        (void)carry(&client, &server);
        theirs = theirs == DFS_TLS_AGAIN ? dfs_tls_handshake(&server.stream) : theirs;
        assert_int_equal(dfs_tls_flush(&server.stream), DFS_TLS_DONE);
        (void)carry(&server, &client);
    }
    return ours;
}

static void meet(enum dfs_clear_bulk both_allow)
{
    end_open(&client, DFS_ROLE_DATA, both_allow);
    end_open(&server, DFS_ROLE_META, both_allow);
    assert_int_equal(shake_hands(both_allow), DFS_TLS_DONE);
}

static void end_close(struct end *end)
{
    const int fd = end->stream.fd;

    dfs_tls_stream_close(&end->stream);
    dfs_tls_close(&end->tls);
    (void)close(fd);
    (void)close(end->far);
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
    end_close(&client);
    end_close(&server);
    toy_cluster_close(&home);
    return 0;
}

/* Lets the client send `count` bytes of bulk. Returns what is on the wire, for the caller to free. */
static uint8_t *send_bulk(const uint8_t *bytes, size_t count, size_t *ret_wire)
{
    const size_t parts = (count + PART_BYTES - 1) / PART_BYTES;
    uint8_t *wire = dfs_alloc(count + parts * TAG_BYTES);
    size_t at = 0;

    for (size_t done = 0, taken; done < count; done += taken) {
        assert_int_equal(dfs_clear_write(&client.stream, bytes + done, count - done, &taken), DFS_TLS_DONE);
        assert_true(taken > 0);
    }
    assert_false(dfs_clear_is_sending(&client.stream));
    assert_int_equal(dfs_tls_flush(&client.stream), DFS_TLS_DONE);
    for (ssize_t got; at < count + parts * TAG_BYTES; at += (size_t)got) {
        got = recv(client.far, wire + at, count + parts * TAG_BYTES - at, 0);
        assert_true(got > 0);
    }
    assert_int_equal(recv(client.far, wire, 1, 0), -1);
    *ret_wire = at;
    return wire;
}

/* Gives these bytes to the server, which expects `count` bytes of bulk. BROKEN: it refused a part; DONE: all came. */
static enum dfs_tls_result receive_bulk(const uint8_t *wire, size_t wire_bytes, uint8_t *bytes, size_t count)
{
    assert_int_equal(send(server.far, wire, wire_bytes, MSG_NOSIGNAL), wire_bytes);
    for (size_t done = 0, got; done < count; done += got) {
        server.stream.drained = false;
        const enum dfs_tls_result result = dfs_clear_read(&server.stream, bytes + done, count - done, &got);

        if (result != DFS_TLS_DONE)
            return result;
    }
    return DFS_TLS_DONE;
}

static uint8_t *pattern(size_t count)
{
    uint8_t *bytes = dfs_alloc(count);

    for (size_t i = 0; i < count; i++)
        bytes[i] = (uint8_t)(i * 7 + i / 251);
    return bytes;
}

static void bulk_is_in_the_clear_with_a_tag_for_each_part(void **state)
{
    const size_t count = 2 * PART_BYTES + 1000;
    uint8_t *bytes = pattern(count);
    uint8_t *got = dfs_alloc(count);
    size_t wire_bytes;

    (void)state;
    meet(DFS_CLEAR_ALL);
    uint8_t *wire = send_bulk(bytes, count, &wire_bytes);

    assert_memory_equal(wire, bytes, PART_BYTES);
    assert_memory_equal(wire + PART_BYTES + TAG_BYTES, bytes + PART_BYTES, PART_BYTES);
    assert_int_equal(receive_bulk(wire, wire_bytes, got, count), DFS_TLS_DONE);
    assert_memory_equal(got, bytes, count);
    dfs_free(wire);
    dfs_free(got);
    dfs_free(bytes);
}

/* Sends two parts, lets `change` tamper with them, and expects that the server refuses. */
static void refused_after(void (*change)(uint8_t *wire))
{
    const size_t count = 2 * PART_BYTES;
    uint8_t *bytes = pattern(count);
    uint8_t *got = dfs_alloc(count);
    size_t wire_bytes;

    meet(DFS_CLEAR_ALL);
    uint8_t *wire = send_bulk(bytes, count, &wire_bytes);

    change(wire);
    assert_int_equal(receive_bulk(wire, wire_bytes, got, count), DFS_TLS_BROKEN);
    dfs_free(wire);
    dfs_free(got);
    dfs_free(bytes);
}

static void flip_a_byte(uint8_t *wire)
{
    wire[1234] ^= 1;
}

static void flip_a_tag(uint8_t *wire)
{
    wire[PART_BYTES + 3] ^= 1;
}

static void swap_parts(uint8_t *wire)
{
    for (size_t i = 0; i < PART_BYTES + TAG_BYTES; i++) {
        const uint8_t byte = wire[i];

        wire[i] = wire[PART_BYTES + TAG_BYTES + i];
        wire[PART_BYTES + TAG_BYTES + i] = byte;
    }
}

static void repeat_a_part(uint8_t *wire)
{
    memcpy(wire + PART_BYTES + TAG_BYTES, wire, PART_BYTES + TAG_BYTES);
}

static void a_changed_byte_is_refused(void **state)
{
    (void)state;
    refused_after(flip_a_byte);
}

static void a_changed_tag_is_refused(void **state)
{
    (void)state;
    refused_after(flip_a_tag);
}

static void swapped_parts_are_refused(void **state)
{
    (void)state;
    refused_after(swap_parts);
}

static void a_repeated_part_is_refused(void **state)
{
    (void)state;
    refused_after(repeat_a_part);
}

/* Somebody on the path sends the client's own bytes back to it. The client must not take them for the server's. */
static void each_direction_has_keys_of_its_own(void **state)
{
    uint8_t *bytes = pattern(5000);
    size_t wire_bytes;
    size_t got;

    (void)state;
    meet(DFS_CLEAR_ALL);
    uint8_t *wire = send_bulk(bytes, 5000, &wire_bytes);

    assert_int_equal(send(client.far, wire, wire_bytes, MSG_NOSIGNAL), wire_bytes);
    client.stream.drained = false;
    assert_int_equal(dfs_clear_read(&client.stream, bytes, 5000, &got), DFS_TLS_BROKEN);
    dfs_free(wire);
    dfs_free(bytes);
}

/* OpenSSL refuses a name that was not offered, but only since 3.0.15. So here the client offers all, and then allows less. */
static void a_server_that_takes_more_than_the_client_allows_gets_no_more(void **state)
{
    (void)state;
    end_open(&client, DFS_ROLE_DATA, DFS_CLEAR_ALL);
    end_open(&server, DFS_ROLE_META, DFS_CLEAR_ALL);
    assert_int_equal(shake_hands(DFS_CLEAR_SEALED), DFS_TLS_DONE);
    assert_true(dfs_clear_takes(&client.stream, true));
    assert_false(dfs_clear_takes(&client.stream, false));
}

static void an_unknown_mark_is_refused(void **state)
{
    uint8_t mark = 4;
    size_t got;

    (void)state;
    meet(DFS_CLEAR_SEALED);
    assert_int_equal(dfs_tls_write(&client.stream, &mark, 1), DFS_TLS_DONE);
    assert_int_equal(dfs_tls_flush(&client.stream), DFS_TLS_DONE);
    (void)carry(&client, &server);
    server.stream.drained = false;
    assert_int_equal(dfs_clear_read(&server.stream, &mark, 1, &got), DFS_TLS_BROKEN);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(bulk_is_in_the_clear_with_a_tag_for_each_part, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_changed_byte_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_changed_tag_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(swapped_parts_are_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_repeated_part_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(each_direction_has_keys_of_its_own, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_server_that_takes_more_than_the_client_allows_gets_no_more, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(an_unknown_mark_is_refused, set_up, tear_down),
    };

    return cmocka_run_group_tests_name("net_real/clear", tests, NULL, NULL);
}
