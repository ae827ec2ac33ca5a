/* The rules of membership as tables: every time limit, and every kind of heartbeat. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/meta/nodes/membership.h"

#define I 1000u  /* an interval */
#define H 50000u /* the last heartbeat */

/* An ACTIVE member whose last heartbeat came at H. */
static struct meta_member active(void)
{
    return (struct meta_member){.incarnation = 7,
                                .sequence = 10,
                                .heard_at = H,
                                .until = DFS_NEVER,
                                .present = true,
                                .inventory_done = true,
                                .heartbeat_seen = true,
                                .was_active = true,
                                .linked = true};
}

static void boundaries_of_time(void **state)
{
    static const struct {
        dfs_time_ns at;
        enum dfs_node_state state;
        dfs_time_ns deadline;
    } rows[] = {
        {H, DFS_NODE_ACTIVE, H + 1500},         {H + 1000, DFS_NODE_ACTIVE, H + 1500},
        {H + 1499, DFS_NODE_ACTIVE, H + 1500},  {H + 1500, DFS_NODE_SUSPECT, H + 2500},
        {H + 2000, DFS_NODE_SUSPECT, H + 2500}, {H + 2499, DFS_NODE_SUSPECT, H + 2500},
        {H + 2500, DFS_NODE_EVICTED, H + 2500}, {H + 9999, DFS_NODE_EVICTED, H + 2500},
    };
    const struct meta_member member = active();

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_int_equal(meta_member_state(&member, I, rows[i].at), rows[i].state);
        assert_int_equal(meta_member_deadline(&member, I, rows[i].at), rows[i].deadline);
    }
}

/* With odd intervals, half a nanosecond is lost, not an interval. */
static void the_window_of_the_checker_is_kept_for_any_interval(void **state)
{
    static const dfs_duration_ns intervals[] = {1, 2, 3, 7, 999999, 1000000001, 600 * DFS_SECONDS};
    const struct meta_member member = active();

    (void)state;
    for (size_t i = 0; i < sizeof intervals / sizeof intervals[0]; i++) {
        const dfs_duration_ns interval = intervals[i];

        assert_int_not_equal(meta_member_state(&member, interval, H + 2 * interval - 1), DFS_NODE_EVICTED);
        assert_int_equal(meta_member_state(&member, interval, H + 3 * interval), DFS_NODE_EVICTED);
    }
}

static void facts_and_the_states_that_they_mean(void **state)
{
    static const struct {
        /* p present o join_pending t inventory_done b heartbeat_seen s was_active l linked L leaving d draining f fenced */
        const char *facts;
        dfs_duration_ns after;
        enum dfs_node_state state;
    } rows[] = {
        {"", 0, DFS_NODE_EVICTED},
        {"tbsl", 0, DFS_NODE_EVICTED}, /* an ended incarnation stays evicted */
        {"po", 0, DFS_NODE_JOINING},   /* JOINED was not sent yet, so nothing is expected */
        {"po", 99 * I, DFS_NODE_JOINING},
        {"pl", 0, DFS_NODE_JOINING},
        {"ptl", 0, DFS_NODE_JOINING}, /* no heartbeat yet */
        {"pbl", 0, DFS_NODE_JOINING}, /* no inventory yet */
        {"ptb", 0, DFS_NODE_JOINING}, /* no connection */
        {"ptbl", 0, DFS_NODE_ACTIVE},
        {"ptbl", 1500, DFS_NODE_JOINING}, /* too late to become a member */
        {"pl", 2499, DFS_NODE_JOINING},
        {"pl", 2500, DFS_NODE_EVICTED}, /* JOINED counts as the first heartbeat */
        {"ptbs", 0, DFS_NODE_SUSPECT},  /* the connection broke */
        {"ptbs", 2499, DFS_NODE_SUSPECT},
        {"ptbslf", 0, DFS_NODE_ACTIVE}, /* fenced: a member, but no target */
        {"ptbld", 0, DFS_NODE_DRAINING},
        {"ptbsd", 2000, DFS_NODE_DRAINING}, /* stays out of the ring after a missed heartbeat */
        {"ptbsd", 2500, DFS_NODE_EVICTED},
        {"ptbslL", 0, DFS_NODE_MAINTENANCE},
        {"ptbsL", 2 * I + 999, DFS_NODE_MAINTENANCE}, /* heartbeats do not matter */
        {"ptbsL", 5 * I - 1, DFS_NODE_MAINTENANCE},
        {"ptbsL", 5 * I, DFS_NODE_EVICTED}, /* the maintenance time is over */
        {"ptbsldL", 0, DFS_NODE_MAINTENANCE},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct meta_member member = {.incarnation = 7, .heard_at = H, .until = H + 5 * I};

        for (const char *at = rows[i].facts; *at != '\0'; at++) {
            member.present |= *at == 'p';
            member.join_pending |= *at == 'o';
            member.inventory_done |= *at == 't';
            member.heartbeat_seen |= *at == 'b';
            member.was_active |= *at == 's';
            member.linked |= *at == 'l';
            member.leaving |= *at == 'L';
            member.draining |= *at == 'd';
            member.fenced |= *at == 'f';
        }
        assert_int_equal(meta_member_state(&member, I, H + rows[i].after), rows[i].state);
    }
}

static void heartbeats_are_new_repeated_late_or_stale(void **state)
{
    static const struct {
        uint64_t incarnation;
        uint64_t sequence;
        enum meta_heard heard;
        dfs_time_ns heard_at; /* afterwards */
    } rows
        [] =
            {
                {7, 11, META_HEARD_NEW, H + 1},
                {7, 11, META_HEARD_AGAIN, H + 1}, /* repeated after I/4: acknowledged again, but counts once */
                {7, 10, META_HEARD_LATE, H + 1},  /* overtaken by a later one */
                {7, 1, META_HEARD_LATE, H + 1},   /* replayed */
                {6, 99, META_HEARD_STALE, H + 1}, /* of an older incarnation */
                {8, 1, META_HEARD_STALE, H + 1},  /* of an incarnation that was never given */
                {7, 500, META_HEARD_NEW, H + 8},  /* the ones between were lost */
                {7, 11, META_HEARD_LATE, H + 8},
                {7, UINT64_MAX, META_HEARD_NEW, H + 10},
                {7, 0, META_HEARD_LATE, H + 10},
            };
    struct meta_member member = active();

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_int_equal(
            meta_member_hear(&member, rows[i].incarnation, rows[i].sequence, false, H + i + (i < 6 ? 1 : 2)),
            rows[i].heard);
        assert_int_equal(member.heard_at, rows[i].heard_at);
    }
    member.present = false;
    assert_int_equal(meta_member_hear(&member, 7, UINT64_MAX, false, H + 99), META_HEARD_STALE);
    assert_int_equal(member.heard_at, H + 10);
}

static void the_first_heartbeat_may_have_any_number(void **state)
{
    struct meta_member member = {0};

    (void)state;
    meta_member_join(&member, 1, H);
    assert_int_equal(meta_member_hear(&member, 1, 0, true, H + 5), META_HEARD_NEW);
    assert_true(member.heartbeat_seen && member.fenced);
    assert_int_equal(meta_member_hear(&member, 1, 0, false, H + 6), META_HEARD_AGAIN);
    assert_true(member.fenced);
    assert_int_equal(meta_member_hear(&member, 1, 1, false, H + 7), META_HEARD_NEW);
    assert_false(member.fenced);
}

static void a_new_incarnation_replaces_the_old_one(void **state)
{
    struct meta_member member = active();

    (void)state;
    member.draining = true;
    member.leaving = true;
    member.fenced = true;
    meta_member_join(&member, 8, H + 100);
    assert_true(member.present && member.join_pending && member.linked && member.draining);
    assert_false(member.inventory_done || member.heartbeat_seen || member.was_active || member.leaving ||
                 member.fenced);
    assert_int_equal(member.heard_at, H + 100);
    assert_int_equal(meta_member_deadline(&member, I, H + 100), DFS_NEVER); /* until JOINED was sent */
    assert_int_equal(meta_member_state(&member, I, H + 100 + 99 * I), DFS_NODE_JOINING);
}

static void every_edge_that_the_rules_can_take_exists(void **state)
{
    struct meta_member member = {.incarnation = 7, .heard_at = H, .until = H + 5 * I};

    (void)state;
    /* For all facts and two moments: every change of state by time alone must be an allowed transition. */
    for (unsigned bits = 0; bits < 256; bits++) {
        static const dfs_duration_ns moments[] = {0, 1499, 1500, 2499, 2500, 5 * I, 9 * I};

        member.present = bits & 1;
        member.join_pending = bits & 2;
        member.inventory_done = bits & 4;
        member.heartbeat_seen = bits & 8;
        member.was_active = bits & 16;
        member.linked = bits & 32;
        member.leaving = bits & 64;
        member.draining = bits & 128;
        if (member.was_active && !(member.inventory_done && member.heartbeat_seen))
            continue;
        for (size_t a = 0; a + 1 < sizeof moments / sizeof moments[0]; a++) {
            const enum dfs_node_state from = meta_member_state(&member, I, H + moments[a]);
            const enum dfs_node_state to = meta_member_state(&member, I, H + moments[a + 1]);

            if (!member.was_active && from != DFS_NODE_JOINING)
                continue; /* impossible, because it would have been marked as was_active */
            if (from != to)
                assert_true(meta_member_gate.edges[from] >> to & 1u);
        }
    }
    for (unsigned from = 0; from < DFS_NODE_STATE_COUNT; from++)
        assert_true(meta_member_gate.edges[from] >> DFS_NODE_JOINING & 1u);
    assert_int_equal(meta_member_gate.edges[DFS_NODE_EVICTED], UINT32_C(1) << DFS_NODE_JOINING);
    assert_string_equal(meta_member_gate.names[DFS_NODE_MAINTENANCE], "MAINTENANCE");
}

static void deadlines_lie_ahead(void **state)
{
    struct meta_member member = active();

    (void)state;
    member.leaving = true;
    member.until = H + 5 * I;
    assert_int_equal(meta_member_deadline(&member, I, H), H + 5 * I);
    member.present = false;
    assert_int_equal(meta_member_deadline(&member, I, H), DFS_NEVER);
}

static void safe_mode_needs_a_share_and_a_number_of_lost_nodes(void **state)
{
    static const struct {
        uint32_t gone, before, share_ppb, nodes_min;
        bool pulls;
    } rows[] = {
        {3, 5, 400000000, 3, true},
        {2, 5, 400000000, 3, false},
        {2, 5, 400000000, 2, false}, /* 40 % is not more than 40 % */
        {3, 7, 400000000, 3, true},
        {3, 8, 400000000, 3, false},
        {0, 0, 400000000, 1, false},
        {1, 1, 400000000, 1, true},
        {4096, 4096, 1000000000, 3, false}, /* a share of 1: never */
        {1, 4096, 0, 1, true},
        {1639, 4096, 400000000, 3, true},
        {1638, 4096, 400000000, 3, false},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        assert_int_equal(meta_safe_mode_is_due(rows[i].gone, rows[i].before, rows[i].share_ppb, rows[i].nodes_min),
                         rows[i].pulls);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(boundaries_of_time),
        cmocka_unit_test(the_window_of_the_checker_is_kept_for_any_interval),
        cmocka_unit_test(facts_and_the_states_that_they_mean),
        cmocka_unit_test(heartbeats_are_new_repeated_late_or_stale),
        cmocka_unit_test(the_first_heartbeat_may_have_any_number),
        cmocka_unit_test(a_new_incarnation_replaces_the_old_one),
        cmocka_unit_test(every_edge_that_the_rules_can_take_exists),
        cmocka_unit_test(deadlines_lie_ahead),
        cmocka_unit_test(safe_mode_needs_a_share_and_a_number_of_lost_nodes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
