/* The buffers of bodies: windows, the shares of accounts, and the order of waiting. */
#include "core/base/minmax.h"
#include "core/s3/server/spool.h"
#include "tests/unit/base/check.h"

#define PIECE UINT64_C(512) /* a size class of the pool */
#define COST (PIECE + DFS_BULK_SLACK_BYTES)
#define SPOOLS 8

static struct s3_buffers buffers;
static struct s3_share shares[3];
static struct s3_spool spools[SPOOLS];
static char granted[SPOOLS + 1]; /* the numbers of the spools, in order */

/* 20 pieces can be reserved, and 10 by one account. */
static int set_up(void **state)
{
    (void)state;
    s3_buffers_init(&buffers, &(struct dfs_s3_limits){.buffer_bytes = (SPOOLS + 20) * COST,
                                                      .exchanges = SPOOLS,
                                                      .piece_bytes = PIECE,
                                                      .upload_bytes = 10 * PIECE});
    memset(shares, 0, sizeof shares);
    memset(granted, 0, sizeof granted);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (size_t i = 0; i < SPOOLS; i++)
        s3_spool_close(&spools[i]);
    assert_int_equal(buffers.pool.bytes_out + shares[0].reserved_bytes + shares[1].reserved_bytes, 0);
    s3_buffers_close(&buffers);
    return 0;
}

static void on_granted(struct s3_spool *spool)
{
    granted[strlen(granted)] = (char)('0' + (spool - spools));
}

/* `pieces` does not count the first, which needs no reservation. */
static void reserve(size_t spool, size_t account, uint64_t pieces)
{
    s3_spool_init(&spools[spool], &buffers, &shares[account], UINT64_MAX);
    s3_spool_reserve(&spools[spool], (pieces + 1) * PIECE, on_granted);
}

static void an_account_at_its_limit_delays_only_itself(void **state)
{
    (void)state;
    reserve(0, 0, 9);
    reserve(1, 0, 2);
    reserve(2, 0, 1); /* it would fit, but must not overtake */
    reserve(3, 1, 9);
    assert_string_equal(granted, "03");
    assert_true(s3_spool_is_waiting(&spools[1]));
    s3_spool_close(&spools[0]);
    assert_string_equal(granted, "0312");
    assert_int_equal(buffers.reserved_bytes, 12 * COST);
}

static void small_reservations_do_not_starve_a_large_one(void **state)
{
    (void)state;
    reserve(0, 0, 9);
    reserve(1, 1, 9);
    reserve(2, 2, 5);
    reserve(3, 0, 1);
    assert_string_equal(granted, "01");
    s3_spool_close(&spools[1]);
    assert_string_equal(granted, "0123");
}

static void a_spool_that_stops_waiting_lets_the_next_proceed(void **state)
{
    (void)state;
    reserve(0, 0, 8);
    reserve(1, 0, 5);
    reserve(2, 0, 1);
    reserve(3, 0, 5);
    reserve(4, 0, 1);
    s3_spool_stop_waiting(&spools[1]);
    assert_string_equal(granted, "02");
    s3_spool_close(&spools[3]);
    assert_string_equal(granted, "024");
}

static void optional_reservations_leave_room(void **state)
{
    static const struct {
        size_t account;
        uint64_t pieces;
        bool succeeds;
    } rows[] = {{0, 6, true}, {0, 1, false}, {1, 5, true}, {1, 6, false}, {2, 5, false}, {2, 4, true}};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        s3_spool_init(&spools[i], &buffers, &shares[rows[i].account], UINT64_MAX);
        assert_int_equal(s3_spool_try_reserve(&spools[i], (rows[i].pieces + 1) * PIECE), rows[i].succeeds);
    }
    reserve(7, 2, 5);
    assert_string_equal(granted, "7");
}

static void bytes_pass_through_the_window_unchanged(void **state)
{
    static uint8_t bytes[50001];
    struct s3_spool *spool = &spools[0];
    struct sequence sequence = {1};
    size_t count;

    (void)state;
    draw_bytes(&sequence, bytes, sizeof bytes);
    s3_spool_init(spool, &buffers, &shares[0], sizeof bytes);
    for (uint64_t written = 0, taken = 0; taken < sizeof bytes;) {
        if (spool->window == 1 && written > 1000) /* a download widens its window after it has moved */
            assert_true(s3_spool_try_reserve(spool, 4 * PIECE));
        count = draw_below(&sequence, dfs_min(s3_spool_end(spool), sizeof bytes) - written + 1);
        s3_spool_write(spool, written, bytes + written, count);
        written += count;
        assert_true(buffers.pool.bytes_out <= spool->window * COST);
        if (taken == written)
            continue;
        const uint8_t *at = s3_spool_at(spool, taken, 1 + draw_below(&sequence, written - taken), &count);

        assert_memory_equal(at, bytes + taken, count);
        taken += count;
        s3_spool_release(spool, taken);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_account_at_its_limit_delays_only_itself, set_up, tear_down),
        cmocka_unit_test_setup_teardown(small_reservations_do_not_starve_a_large_one, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_spool_that_stops_waiting_lets_the_next_proceed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(optional_reservations_leave_room, set_up, tear_down),
        cmocka_unit_test_setup_teardown(bytes_pass_through_the_window_unchanged, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
