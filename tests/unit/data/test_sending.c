/* How much of the memory for sending a connection or user may use. */
#include "core/data/data_internal.h"
#include "tests/support/data_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define PIECE (64u * 1024)
#define PIECES 1024u
#define PEERS 16u

static struct data_rig r;
static struct data_peer *peers[PEERS];
static struct dfs_buf *held[PEERS][PIECES];
static unsigned counts[PEERS];
static struct data_buf_wait waiting[PEERS];
static unsigned runs;

static struct data_sending *sending(void)
{
    return &r.data->peers.sending;
}

static void on_run(struct data_buf_wait *wait)
{
    (void)wait;
    runs++;
}

static int set_up(void **state)
{
    (void)state;
    rig_init(&r);
    r.config.pool_bytes = 64u * 1024 * 1024;
    rig_start(&r);
    rig_join(&r);
    for (unsigned i = 0; i < PEERS; i++) {
        (void)rig_client(&r);
        peers[i] = dfs_container_of(r.data->peers.all[DATA_PEER_IN].prev, struct data_peer, at);
        data_buf_wait_init(&waiting[i], on_run);
    }
    runs = 0;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (unsigned i = 0; i < PEERS; i++) {
        while (counts[i] > 0)
            data_sending_drop(sending(), &peers[i]->share, held[i][--counts[i]]);
        dfs_list_remove(&waiting[i].link);
    }
    rig_close(&r);
    return 0;
}

/* Takes as much as the connection gets. Returns its share of the memory in per mille. */
static unsigned take_all(unsigned i)
{
    while (counts[i] < PIECES &&
           (held[i][counts[i]] = data_sending_take(sending(), &peers[i]->share, PIECE, &waiting[i])) != NULL)
        counts[i]++;
    return (unsigned)(peers[i]->share.bytes * 1000 / (r.config.pool_bytes / 2));
}

static void a_connection_may_use_half_of_the_free_memory(void **state)
{
    (void)state;
    assert_in_range(take_all(0), 490, 500);
    assert_in_range(take_all(1), 240, 250);
    assert_in_range(take_all(2), 115, 125);
    assert_in_range(take_all(3), 55, 63);
}

static void a_connection_over_its_share_does_not_delay_others(void **state)
{
    (void)state;
    (void)take_all(0);
    data_sending_feed(sending());
    assert_int_equal(runs, 0); /* it waits for its own frames */
    assert_true(take_all(1) > 0);
    data_sending_drop(sending(), &peers[0]->share, held[0][--counts[0]]);
    data_sending_feed(sending());
    assert_int_equal(runs, 1);
}

static void connections_of_one_user_have_a_share_together(void **state)
{
    unsigned all = 0;

    (void)state;
    for (unsigned i = 0; i < PEERS - 1; i++)
        data_user_join(sending(), &peers[i]->share, "ann");
    data_user_join(sending(), &peers[PEERS - 1]->share, "ben");
    for (unsigned i = 0; i < PEERS - 1; i++)
        all += take_all(i);
    assert_in_range(all, 700, 750);
    assert_in_range(take_all(PEERS - 1), 110, 130);
}

static void a_user_cannot_use_up_all_reads(void **state)
{
    unsigned reads = 0;

    (void)state;
    data_user_join(sending(), &peers[0]->share, "ann");
    data_user_join(sending(), &peers[1]->share, "ann");
    data_user_join(sending(), &peers[2]->share, "ben");
    while (data_user_may_read(sending(), &peers[reads & 1]->share)) {
        data_user_reads(&peers[reads & 1]->share, true);
        reads++;
    }
    assert_int_equal(reads, DFS_DATA_BOUNDS.reads * 3 / 4);
    assert_true(data_user_may_read(sending(), &peers[2]->share));
    assert_true(data_user_may_read(sending(), &peers[3]->share)); /* another data server, which shows no token */
    while (reads > 0)
        data_user_reads(&peers[--reads & 1]->share, false);
    assert_true(data_user_may_read(sending(), &peers[0]->share));
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_connection_may_use_half_of_the_free_memory, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_connection_over_its_share_does_not_delay_others, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_user_cannot_use_up_all_reads, set_up, tear_down),
        cmocka_unit_test_setup_teardown(connections_of_one_user_have_a_share_together, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
