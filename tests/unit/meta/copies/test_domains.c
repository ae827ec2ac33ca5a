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
    r.config.rebalance_bandwidth_bytes_per_s = 1000000; /* ten blocks a second, but not for repair */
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

static void replicas_move_to_further_hosts_at_the_speed_of_repair(void **state)
{
    (void)state;
    start("1112233");
    up(0, 2);
    nrig_commit(&r, BLOCKS, 3, on_012, 3);
    up(3, 4);
    live(1);
    assert_int_equal(replicas_on(3, 4), BLOCKS);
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
    assert_int_equal(r.meta->counters.copies_done, 2 * BLOCKS); /* none was moved in vain */
    for (unsigned n = 0; n < 3; n++)
        assert_in_range(replicas_on(n, n), BLOCKS / 3 - 4, BLOCKS / 3 + 4); /* several trims are planned at once */
    assert_int_equal(replicas_on(0, 6), 3 * BLOCKS);
    assert_false(meta_rebalance_runs(r.meta));
    nrig_assert_quiet(&r);
}

static void moving_begins_as_soon_as_a_target_is_there(void **state)
{
    (void)state;
    start("11122");
    up(0, 2);
    nrig_commit(&r, BLOCKS, 3, on_012, 3);
    r.nodes[3].free_bytes = r.nodes[3].capacity_bytes / 11;
    nrig_up(&r, 3);
    live(1);
    nrig_up(&r, 4);
    live(5);
    assert_int_equal(replicas_on(4, 4), BLOCKS);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_note_precedes_the_directory_limit_of_ext4, set_up, tear_down),
        cmocka_unit_test_setup_teardown(replicas_move_to_further_hosts_at_the_speed_of_repair, set_up, tear_down),
        cmocka_unit_test_setup_teardown(moving_begins_as_soon_as_a_target_is_there, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
