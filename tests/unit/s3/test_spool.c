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
static size_t grants;

/* 20 pieces can be reserved, and 10 by one account. */
static int set_up(void **state)
{
    (void)state;
    s3_buffers_init(&buffers, &(struct dfs_s3_limits){.buffer_bytes = (SPOOLS + 20) * COST,
                                                      .exchanges = SPOOLS,
                                                      .piece_bytes = PIECE,
                                                      .upload_bytes = 10 * PIECE});
    memset(shares, 0, sizeof shares);
    grants = 0;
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
    (void)spool;
    grants++;
}

/* Returns whether it got `pieces` of the `most` that it may need. Neither counts the first, which is not reserved. */
static bool grow(size_t number, size_t account, uint32_t pieces, uint32_t most)
{
    struct s3_spool *spool = &spools[number];

    if (spool->buffers == NULL)
        s3_spool_init(spool, &buffers, &shares[account], UINT64_MAX);
    while (spool->window <= pieces && !s3_spool_is_waiting(spool))
        s3_spool_grow(spool, (most + 1) * PIECE, on_granted);
    return spool->window > pieces;
}

static void an_account_at_its_limit_delays_only_itself(void **state)
{
    (void)state;
    assert_true(grow(0, 0, 9, 9));
    assert_false(grow(1, 0, 1, 2));
    assert_true(grow(2, 1, 9, 9));
    assert_false(grow(3, 2, 1, 3));
    s3_spool_close(&spools[0]);
    assert_int_equal(grants, 9 + 9 + 2);
    assert_int_equal(buffers.reserved_bytes, 11 * COST);
}

static void small_uploads_pass_large_ones(void **state)
{
    (void)state;
    assert_true(grow(0, 0, 2, 6) && grow(1, 0, 2, 6) && grow(2, 0, 2, 6));
    assert_false(grow(3, 0, 1, 6));
    assert_true(grow(4, 0, 3, 3));
    s3_spool_close(&spools[4]);
    assert_true(s3_spool_is_waiting(&spools[3]) && s3_spool_is_scarce(&spools[3]));
    s3_spool_shrink(&spools[0], 0);
    assert_false(s3_spool_is_waiting(&spools[3]));
}

static void some_upload_can_always_proceed(void **state)
{
    struct sequence sequence = {2};
    uint32_t needs[SPOOLS] = {0};

    (void)state;
    for (unsigned step = 0; step < 20000; step++) {
        const size_t number = draw_below(&sequence, SPOOLS);
        bool may_proceed = false;

        if (spools[number].buffers == NULL)
            needs[number] = 1 + (uint32_t)draw_below(&sequence, 9);
        if (spools[number].window > needs[number])
            s3_spool_close(&spools[number]);
        else if (spools[number].window > 1 && !s3_spool_is_waiting(&spools[number]) && step % 11 == 0)
            s3_spool_shrink(&spools[number], PIECE);
        else
            (void)grow(number, number % 3, spools[number].window, needs[number]);
        for (size_t i = 0; i < SPOOLS; i++)
            may_proceed |= spools[i].window > 1 && !s3_spool_is_waiting(&spools[i]);
        assert_true(may_proceed || dfs_list_empty(&buffers.waiting));
        assert_true(buffers.reserved_bytes <= 20 * COST && shares[number % 3].reserved_bytes <= 10 * COST);
    }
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
    assert_true(grow(7, 2, 5, 5));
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

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_account_at_its_limit_delays_only_itself, set_up, tear_down),
        cmocka_unit_test_setup_teardown(small_uploads_pass_large_ones, set_up, tear_down),
        cmocka_unit_test_setup_teardown(some_upload_can_always_proceed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(optional_reservations_leave_room, set_up, tear_down),
        cmocka_unit_test_setup_teardown(bytes_pass_through_the_window_unchanged, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
