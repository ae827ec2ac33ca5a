/* Who may stay when all places for clients are taken. */
#include "tests/unit/net_real/toy.h"

static struct toy_cluster home;
static struct dfs_cert cert;
static struct toy meta;
static struct toy client;
static struct toy other;

static int set_up(void **state)
{
    (void)state;
    toy_cluster_init(&home, 1);
    assert_int_equal(dfs_cert_self_signed("somebody", &cert), DFS_OK);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    dfs_cert_close(&cert);
    toy_cluster_close(&home);
    return 0;
}

static void start_meta(unsigned places)
{
    struct dfs_real_config config = toy_config(&meta, &home, DFS_ROLE_META, 10);
    struct dfs_cert own;

    assert_int_equal(dfs_ca_issue(&home.ca, DFS_ROLE_META, &home.id, &config.node, &own), DFS_OK);
    config.certificate.text = own.certificate;
    config.key.text = own.key;
    config.connections_max = places;
    toy_start(&meta, &config);
    dfs_cert_close(&own);
}

/* A client at 127.0.0.`last`. */
static void start_client_at(struct toy *toy, uint8_t last, bool has_certificate)
{
    struct dfs_real_config config = toy_config(toy, &home, DFS_ROLE_CLIENT, 0);

    if (has_certificate) {
        config.certificate.text = cert.certificate;
        config.key.text = cert.key;
    }
    config.binds_source = true;
    config.source = toy_loopback(0);
    config.source.ip[15] = last;
    toy_start(toy, &config);
}

/* Connects, and waits until metadata has judged. */
static struct toy_conn *come(struct toy *toy)
{
    struct dfs_real_stats before;
    struct dfs_real_stats now;
    struct toy_conn *conn = toy_connect(toy, &meta, DFS_ROLE_META, NULL);

    dfs_real_get_stats(meta.real, &before);
    do {
        toy_turn(&client, &meta, &other);
        dfs_real_get_stats(meta.real, &now);
    } while (now.accepted + now.refused == before.accepted + before.refused);
    return conn;
}

static unsigned open_at_meta(void)
{
    unsigned open = 0;

    for (size_t i = 0; i < TOY_CONNS; i++)
        open += meta.conns[i].open;
    return open;
}

static void those_without_a_certificate_go_first(void **state)
{
    struct toy_conn *first;

    (void)state;
    start_meta(3);
    start_client_at(&client, 1, false);
    start_client_at(&other, 1, true);
    first = come(&client);
    (void)come(&client);
    (void)come(&client);
    (void)come(&client); /* refused */
    assert_int_equal(open_at_meta(), 3);
    (void)come(&other);
    TOY_UNTIL(first->closed && open_at_meta() == 3, &client, &meta, &other);
    assert_non_null(
        strstr(meta.log, "all 3 client connections are in use, 3 of them from the same host as 127.0.0.1:"));
    toy_stop(&client);
    toy_stop(&other);
    toy_stop(&meta);
}

static void an_address_with_many_gives_one_up(void **state)
{
    struct toy_conn *first;
    struct toy_conn *last;

    (void)state;
    start_meta(4);
    start_client_at(&client, 2, true);
    start_client_at(&other, 3, true);
    first = come(&client);
    for (int i = 0; i < 3; i++)
        (void)come(&client);
    assert_int_equal(open_at_meta(), 4);
    (void)come(&other);
    TOY_UNTIL(first->closed && open_at_meta() == 4, &client, &meta, &other);
    (void)come(&other);
    TOY_UNTIL(client.seen[DFS_EV_CLOSED] == 2 && open_at_meta() == 4, &client, &meta, &other);
    last = come(&other); /* now both have two */
    TOY_UNTIL(last->closed, &client, &meta, &other);
    assert_int_equal(client.seen[DFS_EV_CLOSED], 2);
    toy_stop(&client);
    toy_stop(&other);
    toy_stop(&meta);
}

static void some_are_told_why(void **state)
{
    (void)state;
    start_meta(16);
    start_client_at(&client, 1, true);
    start_client_at(&other, 1, true);
    for (int i = 0; i < 16; i++)
        (void)come(&client);
    TOY_UNTIL(meta.seen[DFS_EV_ACCEPT] == 16, &client, &meta, &other);
    assert_null(meta.conns[14].peer.refused);
    assert_non_null(strstr(meta.conns[15].peer.refused, "all client connections are in use"));
    (void)come(&client); /* there is one place for that */
    assert_int_equal(meta.seen[DFS_EV_ACCEPT], 16);
    toy_stop(&client);
    toy_stop(&other);
    toy_stop(&meta);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(those_without_a_certificate_go_first),
        cmocka_unit_test(an_address_with_many_gives_one_up),
        cmocka_unit_test(some_are_told_why),
    };

    return cmocka_run_group_tests_name("net_real/crowd", tests, set_up, tear_down);
}
