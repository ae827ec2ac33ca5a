/* Failure domains: what HEALTH says of them, and how misplaced replicas are moved. */
#include "tests/support/nodes_test.h"

#include "core/meta/copies/rebalance.h"

#include <stdio.h>
#include <string.h>

#define BLOCKS 30 /* of 100 KB */

static struct dfs_m_health_done said;
static char notes[4 * DFS_WORDS_BYTES_MAX];

static void ask_health(void)
{
    const dfs_conn conn = nrig_client(&r, "a:/");
    size_t count = 0;

    fake_receive(&r.f, conn, 5, DFS_MSG_HEALTH, &(struct dfs_m_health){.is_extended = true}, NULL, 0);
    fake_disk_run(&r.f);
    said = fake_expect(&r.f, conn, DFS_MSG_HEALTH_DONE).body->health_done;
    notes[0] = '\0';
    for (uint32_t i = 0; i < said.notes_count; i++)
        count += (size_t)snprintf(notes + count, sizeof notes - count, "%.*s\n", (int)said.notes[i].words.count,
                                  said.notes[i].words.at);
}

/* Data servers without a zone; each digit is the host of one. They join with protocol version 1. */
static void start(const char *hosts)
{
    r.config.rebalance_bandwidth_bytes_per_s = 1000000; /* ten blocks a second */
    for (unsigned n = 0; hosts[n] != '\0'; n++) {
        r.nodes[n].zone[0] = '\0';
        r.nodes[n].ip = (uint8_t)hosts[n];
    }
    nrig_start(&r);
}

static void up(unsigned first, unsigned last)
{
    for (unsigned n = first; n <= last; n++)
        nrig_up(&r, n);
}

/* Time passes; at each moment every block has three replicas. */
static void live(uint32_t intervals)
{
    for (uint32_t i = 0; i < 8 * intervals; i++) {
        nrig_live(&r, I / 8);
        for (uint32_t block = 0; block < BLOCKS; block++)
            assert_true(nrig_copies(&r, 0, block) >= 3);
    }
}

static uint32_t replicas_on(unsigned first, unsigned last)
{
    uint32_t count = 0;

    for (unsigned n = first; n <= last; n++)
        count += r.nodes[n].blocks_count;
    return count;
}

static void no_loss_is_survived_without_enough_servers(void **state)
{
    (void)state;
    start("123");
    nrig_live(&r, I);
    ask_health();
    assert_int_equal(said.losses_survivable, 0);
    for (unsigned n = 0; n < 3; n++) {
        nrig_up(&r, n);
        ask_health();
        assert_int_equal(said.losses_survivable, n);
    }
}

static void nothing_is_promised_before_the_servers_have_reported(void **state)
{
    (void)state;
    start("1234");
    up(0, 3);
    nrig_restart(&r);
    up(0, 2);
    ask_health();
    assert_int_equal(said.losses_survivable, 0);
    nrig_up(&r, 3);
    nrig_live(&r, I);
    ask_health();
    assert_int_equal(said.losses_survivable, 2);
}

static void the_block_with_the_fewest_replicas_decides(void **state)
{
    (void)state;
    start("123");
    up(0, 2);
    const uint32_t file = nrig_commit(&r, 1, 1, on_012, 1); /* stored when `replication` was 1 */

    ask_health();
    assert_int_equal(said.losses_survivable, 0);
    nrig_delete(&r, file);
    ask_health();
    assert_int_equal(said.losses_survivable, 2);
}

static void one_host_is_a_note_and_no_alarm(void **state)
{
    (void)state;
    start("1111");
    up(0, 3);
    nrig_commit(&r, BLOCKS, 3, on_012, 3);
    live(5);
    ask_health();
    assert_int_equal(said.hosts, 1);
    assert_int_equal(said.host_losses, 0);
    assert_int_equal(said.losses_survivable, 2); /* of data servers */
    assert_int_equal(said.misplaced, 0);
    assert_true(dfs_text_equal(said.health, dfs_text_of("well")));
    assert_non_null(strstr(notes, "all data servers are on one host"));
    assert_int_equal(replicas_on(3, 3), 0);
}

static void a_note_precedes_the_directory_limit_of_ext4(void **state)
{
    (void)state;
    start("123");
    up(0, 2);
    nrig_commit(&r, BLOCKS, 3, on_012, 3);
    live(5);
    r.meta->map->nodes[1].count = 4999999;
    ask_health();
    assert_null(strstr(notes, "million replicas"));
    r.meta->map->nodes[1].count++;
    ask_health();
    assert_non_null(strstr(notes, "has at least 5 million replicas"));
    assert_non_null(strstr(notes, "large_dir DEVICE)"));
    r.meta->map->nodes[1].count = BLOCKS;
}

static void replicas_move_to_further_hosts_within_the_bandwidth(void **state)
{
    (void)state;
    start("1112233");
    up(0, 2);
    nrig_commit(&r, BLOCKS, 3, on_012, 3);
    up(3, 4);
    ask_health();
    assert_int_equal(said.losses_survivable, 0);
    assert_int_equal(said.misplaced, BLOCKS);
    assert_non_null(strstr(notes, "are being moved"));
    live(1);
    assert_in_range(replicas_on(3, 4), 1, 11);
    live(8);
    ask_health();
    assert_int_equal(replicas_on(3, 4), BLOCKS);
    assert_int_equal(said.losses_survivable, 1);
    assert_int_equal(said.misplaced, 0);
    assert_non_null(strstr(notes, "2 hosts have data servers"));
    up(5, 6);
    live(8);
    ask_health();
    assert_int_equal(said.losses_survivable, 2);
    assert_null(strstr(notes, "hosts have data servers"));
    assert_null(strstr(notes, "moved"));
    assert_int_equal(r.meta->rebalance->moved_blocks, 2 * BLOCKS); /* none was moved in vain */
    for (unsigned n = 0; n < 3; n++)
        assert_in_range(replicas_on(n, n), BLOCKS / 3 - 2, BLOCKS / 3 + 2);
    assert_int_equal(replicas_on(0, 6), 3 * BLOCKS);
    assert_false(meta_rebalance_runs(r.meta));
    nrig_assert_quiet(&r);
}

static void a_nearly_full_host_gets_none_until_it_has_space(void **state)
{
    (void)state;
    start("1112");
    up(0, 2);
    nrig_commit(&r, BLOCKS, 3, on_012, 3);
    r.nodes[3].free_bytes = r.nodes[3].capacity_bytes / 9;
    nrig_up(&r, 3);
    live(5);
    ask_health();
    assert_int_equal(replicas_on(3, 3), 0);
    assert_int_equal(said.misplaced, BLOCKS);
    assert_non_null(strstr(notes, "cannot be moved now"));
    r.nodes[3].free_bytes = r.nodes[3].capacity_bytes / 2;
    live(20);
    assert_int_equal(replicas_on(3, 3), BLOCKS);
}

static void moving_begins_as_soon_as_a_target_is_there(void **state)
{
    (void)state;
    start("11122");
    up(0, 2);
    nrig_commit(&r, BLOCKS, 3, on_012, 3);
    r.nodes[3].free_bytes = r.nodes[3].capacity_bytes / 9;
    nrig_up(&r, 3);
    live(1);
    nrig_up(&r, 4);
    live(5);
    assert_int_equal(replicas_on(4, 4), BLOCKS);
}

static void replicas_follow_a_change_of_zones(void **state)
{
    (void)state;
    start("123456");
    up(0, 5);
    nrig_commit(&r, BLOCKS, 3, on_012, 3);
    for (unsigned n = 0; n < 6; n++) {
        r.nodes[n].zone[0] = n < 3 ? 'a' : 'b';
        nrig_break(&r, n);
    }
    up(0, 5);
    ask_health();
    assert_int_equal(said.zones, 2);
    assert_int_equal(said.zone_losses, 0);
    live(15);
    ask_health();
    assert_int_equal(said.zone_losses, 1);
    assert_int_equal(said.host_losses, 2);
    assert_int_equal(said.misplaced, 0);
    assert_int_equal(replicas_on(3, 5), BLOCKS);
}

static void a_lost_replica_is_made_again_on_its_host(void **state)
{
    (void)state;
    start("123112233");
    up(0, 8);
    nrig_commit(&r, BLOCKS, 3, on_012, 3);
    r.nodes[0].dead = true;
    nrig_break(&r, 0);
    nrig_live(&r, 30 * I);
    assert_int_equal(replicas_on(3, 4), BLOCKS);
    assert_int_equal(r.meta->rebalance->moved_blocks, 0);
}

static void of_surplus_replicas_those_that_share_a_host_go(void **state)
{
    (void)state;
    start("1123");
    r.nodes[3].free_bytes /= 2; /* otherwise the fullest server loses its replica */
    up(0, 3);
    nrig_commit(&r, BLOCKS, 3, (const uint16_t[]){0, 1, 2, 3}, 4);
    live(30);
    assert_int_equal(replicas_on(0, 1), BLOCKS);
    assert_int_equal(replicas_on(2, 3), 2 * BLOCKS);
    assert_int_equal(r.meta->rebalance->moved_blocks, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(no_loss_is_survived_without_enough_servers, set_up, tear_down),
        cmocka_unit_test_setup_teardown(nothing_is_promised_before_the_servers_have_reported, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_block_with_the_fewest_replicas_decides, set_up, tear_down),
        cmocka_unit_test_setup_teardown(one_host_is_a_note_and_no_alarm, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_note_precedes_the_directory_limit_of_ext4, set_up, tear_down),
        cmocka_unit_test_setup_teardown(replicas_move_to_further_hosts_within_the_bandwidth, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_nearly_full_host_gets_none_until_it_has_space, set_up, tear_down),
        cmocka_unit_test_setup_teardown(moving_begins_as_soon_as_a_target_is_there, set_up, tear_down),
        cmocka_unit_test_setup_teardown(replicas_follow_a_change_of_zones, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_lost_replica_is_made_again_on_its_host, set_up, tear_down),
        cmocka_unit_test_setup_teardown(of_surplus_replicas_those_that_share_a_host_go, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
