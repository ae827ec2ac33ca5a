#include "core/wire/discovery.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* Servers differ by their ports. Only 1 is configured. */
struct rig {
    struct dfs_env env;
    struct dfs_finder finder;
    struct dfs_discovery discovery;
    struct dfs_cluster_map stored;
    unsigned writes;
};

static void learned(void *ctx, const struct dfs_cluster_map *map)
{
    struct rig *rig = ctx;

    rig->stored = *map;
    rig->writes++;
}

static void start(struct rig *rig)
{
    static const struct dfs_net_ops net = {.learned = learned};
    static const struct dfs_addr configured = {.port = 1};
    static const struct dfs_others none;

    rig->env = (struct dfs_env){.ctx = rig, .net = &net};
    dfs_finder_init(&rig->finder, &configured, "", &none);
    dfs_discovery_init(&rig->discovery, &rig->env, &rig->finder, &rig->stored);
}

/* `ports` has a digit for each server. With a hint, the map is a standby's. */
static void receive(struct rig *rig, const char *ports, uint16_t hint)
{
    struct dfs_w_member revoked = {.node = {{7}}};
    struct dfs_w_address servers[DFS_METADATA_MAX] = {0};
    struct dfs_m_cluster_map map = {.from_leader = hint == 0,
                                    .leader = {.port = hint},
                                    .meta = servers,
                                    .transport = DFS_TRANSPORT_PLAIN,
                                    .revoked = &revoked,
                                    .revoked_count = 1};

    for (; *ports != '\0'; ports++)
        servers[map.meta_count++].addr.port = (uint16_t)(*ports - '0');
    dfs_discovery_on_map(&rig->discovery, &map);
}

/* Fails until the round ends, and compares the servers that were asked. */
static void assert_round(struct rig *rig, const char *expected)
{
    char asked[2 * DFS_METADATA_MAX + 1] = "";
    size_t count = 0;

    do
        asked[count++] = (char)('0' + dfs_finder_addr(&rig->finder)->port);
    while (!dfs_finder_failed(&rig->finder, "down") && count + 1 < sizeof asked);
    assert_string_equal(asked, expected);
}

static void a_hint_comes_first_and_each_server_once(void **state)
{
    struct rig rig = {0};

    (void)state;
    start(&rig);
    receive(&rig, "1234", 3);
    assert_int_equal(dfs_finder_count(&rig.finder), 4);
    assert_round(&rig, "1342");
}

static void a_hint_to_a_server_that_was_asked_begins_the_next_round(void **state)
{
    struct rig rig = {0};

    (void)state;
    start(&rig);
    receive(&rig, "123", 2);
    assert_false(dfs_finder_failed(&rig.finder, "a standby"));
    assert_false(dfs_finder_failed(&rig.finder, "not the leader yet"));
    receive(&rig, "123", 2);
    assert_round(&rig, "3");
    assert_round(&rig, "231");
}

static void a_standby_only_adds_addresses(void **state)
{
    struct rig rig = {0};

    (void)state;
    start(&rig);
    receive(&rig, "12", 2);
    receive(&rig, "3", 4);
    assert_int_equal(rig.stored.meta.count, 4);
    assert_int_equal(rig.stored.revoked_count, 0);
    assert_int_equal(rig.stored.transport, DFS_TRANSPORT_UNSET);

    receive(&rig, "12", 0);
    receive(&rig, "12", 0);
    assert_int_equal(rig.stored.meta.count, 2);
    assert_true(dfs_cluster_map_revokes(&rig.stored, &(struct dfs_id){{7}}));
    assert_int_equal(rig.stored.transport, DFS_TRANSPORT_PLAIN);
    assert_int_equal(rig.writes, 3);
}

static void a_removed_address_is_the_last_resort(void **state)
{
    struct rig rig = {0};

    (void)state;
    start(&rig);
    receive(&rig, "123", 2);
    assert_false(dfs_finder_failed(&rig.finder, "a standby"));
    receive(&rig, "23", 0);
    dfs_finder_found(&rig.finder);
    for (unsigned i = 0; i < DFS_FINDER_ROUNDS_SOON / 2; i++)
        assert_round(&rig, "23");
    assert_round(&rig, "123");
}

static void a_restart_begins_at_the_last_leader_even_if_it_lists_no_address(void **state)
{
    struct rig rig = {
        .stored = {.meta = {2, {{.port = 2}, {.port = 3}}}, .leader = {.port = 3}, .transport = DFS_TRANSPORT_PLAIN}};

    (void)state;
    start(&rig);
    dfs_discovery_on_admitted(&rig.discovery);
    assert_int_equal(rig.stored.transport, DFS_TRANSPORT_UNSET);
    start(&rig);
    assert_round(&rig, "31");
}

static void a_full_list_has_room_for_the_hint(void **state)
{
    struct rig rig = {0};

    (void)state;
    start(&rig);
    receive(&rig, "123456789", 10);
    assert_int_equal(rig.stored.meta.count, DFS_METADATA_MAX);
    assert_false(dfs_finder_failed(&rig.finder, "a standby"));
    assert_int_equal(dfs_finder_addr(&rig.finder)->port, 10);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_hint_comes_first_and_each_server_once),
        cmocka_unit_test(a_hint_to_a_server_that_was_asked_begins_the_next_round),
        cmocka_unit_test(a_standby_only_adds_addresses),
        cmocka_unit_test(a_removed_address_is_the_last_resort),
        cmocka_unit_test(a_restart_begins_at_the_last_leader_even_if_it_lists_no_address),
        cmocka_unit_test(a_full_list_has_room_for_the_hint),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
