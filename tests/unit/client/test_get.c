/*
 * GET from fake servers: every byte is verified before the file is committed, even when servers fail, are silent or
 * send wrong bytes.
 */
#include "tests/unit/client/stories.h"

#include "core/base/crc32c.h"

/* Without failures ------------------------------------------------------------------------------------------------------- */

static void a_file_of_many_blocks_comes_from_all_servers(void **state)
{
    struct client_rig *r = *state;

    r->placement_page = 7;
    client_rig_have(r, 100000 * 90 + 17);
    client_rig_get(r, 1, "a/big");
    assert_ok(r, 1);
    client_rig_check_sink(r, 0, 100000 * 90 + 17);
    assert_int_equal(r->asked[DFS_MSG_GET_OPEN], 13);
    assert_int_equal(r->asked[DFS_MSG_BLOCK_READ], 91);
    for (uint32_t i = 0; i < 4; i++)
        assert_in_range(r->nodes[i].reads, 12, 34); /* spread over the servers */
}

/* Ranges ------------------------------------------------------------------------------------------------------------------- */

static void ranges_bring_exactly_their_bytes(void **state)
{
    static const struct {
        uint64_t first;
        uint64_t last;
    } ranges[] = {{0, 0},           {0, 99999},         {1, 100000},           {99999, 100000},     {65536, 131071},
                  {199999, 600001}, {1234566, 1234566}, {1234000, UINT64_MAX}, {1200000, 99999999}, {700001, 700001},
                  {0, UINT64_MAX}};
    struct client_rig *r = *state;

    r->block_max = 200000;
    r->placement_page = 3;
    client_rig_have(r, 1234567);
    for (uint64_t i = 0; i < sizeof ranges / sizeof *ranges; i++) {
        struct dfs_client_get get = client_rig_get_of("a/one");
        const uint64_t last = ranges[i].last < 1234566 ? ranges[i].last : 1234566;

        get.first = ranges[i].first;
        get.last = ranges[i].last;
        r->finishes = 0;
        r->sink_bytes = 0;
        memset(r->sink, 0, 1300000);
        client_rig_do(r, i + 1, DFS_CLIENT_GET, &get);
        assert_ok(r, i + 1);
        assert_int_equal(r->results[i + 1].bytes, last - ranges[i].first + 1);
        client_rig_check_sink(r, ranges[i].first, last - ranges[i].first + 1);
    }
}

/* Standard output ---------------------------------------------------------------------------------------------------------- */

static void in_order(struct client_rig *r, uint64_t id)
{
    struct dfs_client_get get = client_rig_get_of("a/one");

    get.ordered = true;
    r->sink_is_ordered = true;
    r->push_next = 0;
    client_rig_do(r, id, DFS_CLIENT_GET, &get);
}

static void an_ordered_sink_gets_its_bytes_in_order(void **state)
{
    struct client_rig *r = *state;

    client_rig_have(r, 3000000);
    r->nodes[1].mode = RIG_MUTE; /* some blocks come late */
    in_order(r, 1);
    client_rig_pass(r, 60 * DFS_SECONDS);
    assert_ok(r, 1);
    client_rig_check_sink(r, 0, 3000000);
}

static void with_little_memory_order_is_kept(void **state)
{
    struct client_rig *r = *state;

    r->config.pool_bytes = 1024 * 1024;
    r->config.parallel = 8;
    boot_anew(r);
    client_rig_have(r, 5000000);
    r->nodes[0].mode = RIG_MUTE;
    in_order(r, 1);
    client_rig_pass(r, 60 * DFS_SECONDS);
    assert_ok(r, 1);
    client_rig_check_sink(r, 0, 5000000);
}

/* Bad copies --------------------------------------------------------------------------------------------------------------- */

static void a_copy_of_another_block_is_found_by_the_checksum_of_the_block(void **state)
{
    struct client_rig *r = *state;

    client_rig_have(r, 100000);
    r->nodes[0].wrong_block = true;
    r->nodes[1].wrong_block = true;
    for (uint64_t i = 1; i < 9; i++) {
        r->finishes = 0;
        client_rig_get(r, i, "a/one");
        assert_ok(r, i);
        client_rig_check_sink(r, 0, 100000);
    }
    assert_true(r->bad_count > 0);
    assert_int_equal(r->bad.status, DFS_BLOCK_CORRUPT);
}

static void a_missing_copy_is_reported_and_another_one_is_read(void **state)
{
    struct client_rig *r = *state;

    client_rig_have(r, 100000);
    client_rig_drop_copy(client_rig_copy(&r->nodes[0], &r->file.id, 0));
    client_rig_drop_copy(client_rig_copy(&r->nodes[1], &r->file.id, 0));
    for (uint64_t i = 1; i < 6; i++)
        client_rig_get(r, i, "a/one");
    assert_ok(r, 5);
    assert_true(r->bad_count > 0);
    assert_int_equal(r->bad.status, DFS_BLOCK_MISSING);
}

/* The plan was old: metadata has repaired the block meanwhile. */
static bool repaired(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    (void)conn;
    (void)node;
    if (m->number == DFS_MSG_GET_OPEN && r->story++ == 1)
        for (uint32_t i = 0; i < 4; i++)
            r->nodes[i].refuses = DFS_OK;
    return false;
}

static void a_new_plan_finds_copies_that_were_moved(void **state)
{
    static const enum dfs_status reasons[] = {DFS_GRANT_EXPIRED, DFS_STALE_INCARNATION, DFS_UNAVAILABLE, DFS_FENCED,
                                              DFS_IO};
    struct client_rig *r = *state;

    client_rig_have(r, 100000);
    r->on_message = repaired;
    for (uint64_t i = 0; i < sizeof reasons / sizeof *reasons; i++) {
        for (uint32_t k = 0; k < 4; k++) {
            r->nodes[k].refuses = reasons[i];
            r->nodes[k].reads = 0;
        }
        r->story = 0;
        client_rig_get(r, i + 1, "a/one");
        assert_ok(r, i + 1);
        assert_int_equal(r->story, 2);
        /* the other reasons do not mean that the copy is bad */
        assert_int_equal(r->bad_count > 0, reasons[i] == DFS_IO);
        if (reasons[i] == DFS_GRANT_EXPIRED) /* the grants for the other servers are as old */
            assert_int_equal(r->nodes[0].reads + r->nodes[1].reads + r->nodes[2].reads, 2);
    }
}

/* When metadata knows that no server is away, the client asks for one new plan and does not wait. */
static void a_block_whose_servers_are_gone_for_good_is_lost_at_once(void **state)
{
    struct client_rig *r = *state;

    client_rig_have(r, 100000);
    r->file.placed[0].nodes_count = 0;
    r->file.lost = true;
    client_rig_get(r, 1, "a/one");
    client_rig_pass(r, 1 * DFS_SECONDS);
    assert_status(r, 1, DFS_DATA_LOST);
    assert_int_equal(r->asked[DFS_MSG_GET_OPEN], 2);
}

/* While the first version is read, another one replaces it. The first is not committed. */
static bool replace_once(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    const uint64_t version = r->file.version;

    (void)conn;
    (void)node;
    if (m->number != DFS_MSG_GET_OPEN || m->body->get_open.first_block == 0 || r->story == 0)
        return false;
    memmove(r->source, r->source + 12345, 2000000); /* other bytes */
    client_rig_drop_copies(r);
    client_rig_have(r, r->story);
    r->file.version = version + 1;
    r->story = 0;
    return false;
}

static void a_file_that_is_replaced_while_it_is_read_is_read_anew(void **state)
{
    struct client_rig *r = *state;

    r->placement_page = 4;
    r->on_message = replace_once;
    client_rig_have(r, 1000000);
    r->story = 1200000;
    client_rig_get(r, 1, "a/one");
    assert_ok(r, 1);
    assert_int_equal(r->results[1].version, 501);
    client_rig_check_sink(r, 0, 1200000);
    r->story = 300000; /* shorter than the part that is already written */
    client_rig_get(r, 2, "a/one");
    assert_status(r, 2, DFS_UNAVAILABLE);
    assert_words(r, 2, "was replaced");
    assert_false(r->committed);
}

/* Missing servers ------------------------------------------------------------------------------------------------------------ */

static void silent_servers_are_asked_until_one_answers(void **state)
{
    struct client_rig *r = *state;

    client_rig_have(r, 100000);
    for (uint32_t i = 0; i < 4; i++)
        r->nodes[i].mode = RIG_MUTE;
    client_rig_get(r, 1, "a/one");
    client_rig_pass(r, 14 * DFS_SECONDS);
    assert_running(r, 1);
    assert_true(r->bad_count >= 2);
    assert_int_equal(r->bad.status, DFS_TIMEOUT);
    for (uint32_t i = 0; i < 4; i++)
        r->nodes[i].mode = RIG_WELL;
    client_rig_pass(r, 6 * DFS_SECONDS);
    assert_ok(r, 1);
    client_rig_check_sink(r, 0, 100000);
}

/* The first two servers get no requests for the first block, but otherwise work. */
static bool swallow(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    (void)conn;
    return m->number == DFS_MSG_BLOCK_READ && m->body->block_read.grant.block.index == 0 && r->story > 0 &&
           node != &r->nodes[2];
}

static void a_block_may_get_stuck_at_a_server_that_answers_others(void **state)
{
    struct client_rig *r = *state;
    struct dfs_client_get second = client_rig_get_of("a/one");

    r->config.hedge_after_ns = 60 * DFS_SECONDS; /* no second servers */
    boot_anew(r);
    client_rig_have(r, 700000);
    r->on_message = swallow;
    r->story = 1;
    client_rig_get(r, 1, "a/one");
    for (uint64_t i = 2; i < 20 && r->results[1].count == 0; i++) {
        second.first = 100000; /* all other requests arrive */
        r->sink_is_ordered = false;
        client_rig_pass(r, 2 * DFS_SECONDS);
        if (r->results[1].count == 0)
            client_rig_do(r, i, DFS_CLIENT_GET, &second);
    }
    assert_int_equal(r->results[1].status, DFS_OK);
}

/* Statuses with which a data server may refuse a valid token or grant. */
static const enum dfs_status token_refusals[] = {
    DFS_TOKEN_EXPIRED,      DFS_TOKEN_NOT_YET_VALID,  DFS_TOKEN_INVALID, DFS_TOKEN_MISSING, DFS_TOKEN_NOT_YOURS,
    DFS_TOKEN_WRONG_ISSUER, DFS_TOKEN_WRONG_AUDIENCE, DFS_TOKEN_REVOKED, DFS_DENIED,        DFS_GRANT_EXPIRED,
    DFS_GRANT_INVALID,      DFS_STALE_INCARNATION,    DFS_RATE_LIMITED,  DFS_BAD_REQUEST,   DFS_FENCED};

/* Its clock or its keys may be wrong, and the others have good copies. The first server is drawn at random, so several
 * files are read. */
static void another_copy_is_read_when_one_data_server_refuses(void **state)
{
    struct client_rig *r = *state;
    uint64_t id = 0;

    client_rig_have(r, 100000);
    for (size_t i = 0; i < sizeof token_refusals / sizeof *token_refusals; i++) {
        r->nodes[0].refuses = token_refusals[i];
        r->nodes[0].reads = 0;
        for (uint32_t k = 0; k < 4; k++) {
            client_rig_get(r, ++id % RIG_COMMANDS_MAX, "a/one");
            assert_ok(r, id % RIG_COMMANDS_MAX);
            memset(&r->results[id % RIG_COMMANDS_MAX], 0, sizeof r->results[0]);
        }
    }
}

static bool refuse_hello(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    if (m->number != DFS_MSG_HELLO || node == NULL || (r->story >> (node - r->nodes) & 1) == 0)
        return false;
    client_rig_status(r, conn, m->request, DFS_TOKEN_EXPIRED, "by my clock it is over");
    return true;
}

static void clocks_of_two_data_servers_are_wrong_and_the_third_is_read(void **state)
{
    struct client_rig *r = *state;

    client_rig_have(r, 100000);
    r->on_message = refuse_hello;
    for (uint32_t good = 0; good < 3; good++) {
        r->story = 7u & ~(1u << good);
        boot_anew(r);
        client_rig_get(r, good + 1, "a/one");
        assert_ok(r, good + 1);
    }
}

static bool expired_everywhere(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    (void)node;
    if (m->number != DFS_MSG_GET_OPEN || r->story++ == 0)
        return false;
    client_rig_status(r, conn, m->request, DFS_TOKEN_EXPIRED, "log in again");
    return true;
}

/* All data servers refuse the token, and so does metadata when it is asked for another plan. */
static void an_expired_token_is_reported(void **state)
{
    struct client_rig *r = *state;

    client_rig_have(r, 100000);
    r->on_message = expired_everywhere;
    for (uint32_t i = 0; i < 4; i++)
        r->nodes[i].refuses = DFS_TOKEN_EXPIRED;
    client_rig_get(r, 1, "a/one");
    assert_status(r, 1, DFS_TOKEN_EXPIRED);
    assert_words(r, 1, "log in again");
}

static bool refuse_replan(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    (void)node;
    if (m->number != DFS_MSG_GET_OPEN || r->story++ == 0)
        return false;
    if (r->story == 2) {
        client_rig_status(r, conn, m->request, DFS_DENIED, "no longer yours");
    } else {
        const struct dfs_m_changed changed = {.status = DFS_OK};

        fake_receive(&r->f, conn, m->request, DFS_MSG_CHANGED, &changed, NULL, 0);
    }
    return true;
}

static void a_fresh_plan_may_be_refused(void **state)
{
    struct client_rig *r = *state;

    client_rig_have(r, 100000);
    r->on_message = refuse_replan;
    for (uint32_t i = 0; i < 4; i++)
        r->nodes[i].refuses = DFS_GRANT_EXPIRED;
    client_rig_get(r, 1, "a/one");
    assert_status(r, 1, DFS_DENIED);
    assert_words(r, 1, "no longer yours");
    r->story = 0;
    r->on_message = NULL;
    for (uint32_t i = 0; i < 4; i++)
        r->nodes[i].refuses = DFS_OK;
    client_rig_get(r, 2, "a/one");
    assert_ok(r, 2);
    r->on_message = refuse_replan;
    for (uint32_t i = 0; i < 4; i++)
        r->nodes[i].refuses = DFS_STALE_INCARNATION;
    client_rig_get(r, 3, "a/one");
    assert_status(r, 3, DFS_DENIED);
}

static void dead_servers_are_skipped_at_once(void **state)
{
    struct client_rig *r = *state;

    client_rig_have(r, 1600000);
    r->nodes[0].mode = RIG_REFUSES;
    r->nodes[3].mode = RIG_REFUSES;
    client_rig_get(r, 1, "a/one");
    assert_ok(r, 1);
    client_rig_check_sink(r, 0, 1600000);
}

/* The servers of the plan have new incarnations meanwhile. A new plan from metadata has them. */
static bool lives_anew(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    (void)node;
    if (m->number != DFS_MSG_BLOCK_READ || r->asked[DFS_MSG_GET_OPEN] > 1)
        return false;
    client_rig_status(r, conn, m->request, DFS_STALE_INCARNATION, "another life");
    return true;
}

static void an_old_plan_is_no_reason_to_wait_for_a_server_that_failed(void **state)
{
    struct client_rig *r = *state;

    client_rig_have(r, 1600000);
    r->nodes[0].mode = RIG_REFUSES;
    client_rig_get(r, 1, "a/one");
    assert_ok(r, 1);
    r->nodes[0].mode = RIG_UNSEEN;
    r->asked[DFS_MSG_GET_OPEN] = 0;
    r->on_message = lives_anew;
    r->finishes = 0;
    client_rig_get(r, 2, "a/one");
    assert_ok(r, 2);
    client_rig_check_sink(r, 0, 1600000);
    assert_true(r->asked[DFS_MSG_GET_OPEN] > 1);
}

static void unreachable_servers_are_tried_until_give_up_after(void **state)
{
    struct client_rig *r = *state;

    client_rig_have(r, 100000);
    for (uint32_t i = 0; i < 4; i++)
        r->nodes[i].mode = RIG_REFUSES;
    client_rig_get(r, 1, "a/one");
    client_rig_pass(r, 10 * DFS_SECONDS);
    assert_running(r, 1);
    client_rig_pass(r, 20 * DFS_SECONDS);
    assert_status(r, 1, DFS_UNREACHABLE);
    assert_words(r, 1, "10.0.0.1");
    assert_int_equal(r->bad_count, 0);
    assert_in_range(r->asked[DFS_MSG_GET_OPEN], 5, 60);
}

/* Invalid answers --------------------------------------------------------------------------------------------------------------- */

static bool wrong_data(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    struct dfs_w_crc crcs[2] = {{.crc32c = dfs_crc32c(0, r->source, 1000)}, {.crc32c = 0}};
    struct dfs_m_block_data data = {.crcs = crcs, .crcs_count = 1};
    const struct dfs_m_block_end end = {.block = m->body->block_read.grant.block, .status = DFS_OK};
    const struct dfs_m_list_page page = {.more = 0};

    (void)node;
    if (m->number != DFS_MSG_BLOCK_READ || (r->story & 1) == 0)
        return false;
    r->story &= ~UINT64_C(1);
    switch (r->story) {
    case 0: /* wrong offset */
        data.offset = 65536;
        fake_receive(&r->f, conn, m->request, DFS_MSG_BLOCK_DATA, &data, r->source, 1000);
        break;
    case 2: /* an end before the last byte */
        fake_receive(&r->f, conn, m->request, DFS_MSG_BLOCK_DATA, &data, r->source, 1000);
        fake_receive(&r->f, conn, m->request, DFS_MSG_BLOCK_END, &end, NULL, 0);
        break;
    case 4: /* a message of another kind */
        fake_receive(&r->f, conn, m->request, DFS_MSG_LIST_PAGE, &page, NULL, 0);
        break;
    case 6: /* too many checksums */
        data.crcs_count = 2;
        fake_receive(&r->f, conn, m->request, DFS_MSG_BLOCK_DATA, &data, r->source, 1000);
        break;
    case 8: /* none */
        data.crcs_count = 0;
        fake_receive(&r->f, conn, m->request, DFS_MSG_BLOCK_DATA, &data, r->source, 1000);
        break;
    case 10: /* no bytes */
        fake_receive(&r->f, conn, m->request, DFS_MSG_BLOCK_DATA, &data, NULL, 0);
        break;
    default:
        client_rig_status(r, conn, m->request, DFS_INTERNAL, "broken");
        break;
    }
    return true;
}

static void servers_with_invalid_answers_are_skipped(void **state)
{
    struct client_rig *r = *state;

    client_rig_have(r, 100000);
    r->on_message = wrong_data;
    for (uint64_t i = 0; i < 7; i++) {
        r->story = 2 * i + 1;
        r->finishes = 0;
        client_rig_get(r, i + 1, "a/one");
        client_rig_pass(r, 6 * DFS_SECONDS);
        assert_ok(r, i + 1);
        client_rig_check_sink(r, 0, 100000);
    }
}

static bool wrong_plan(struct client_rig *r, dfs_conn conn, struct rig_node *node, const struct fake_message *m)
{
    struct dfs_w_plan_block block = {.length_bytes = 1000,
                                     .grant = {.block = {.file = r->file.id, .index = 0, .generation = 1},
                                               .length_max_bytes = 1000,
                                               .operation = DFS_GRANT_READ}};
    struct dfs_m_get_plan plan = {.is_extended = true,
                                  .file = r->file.id,
                                  .version = 1,
                                  .size_bytes = 1000,
                                  .blocks = 1,
                                  .plan = &block,
                                  .plan_count = 1};

    (void)node;
    if (m->number != DFS_MSG_GET_OPEN)
        return false;
    switch (r->story) {
    case 0: /* no blocks, though the file has bytes */
        plan.blocks = 0;
        plan.plan_count = 0;
        break;
    case 2: /* blocks longer than the file */
        block.length_bytes = 1001;
        break;
    case 3: /* an empty page */
        plan.plan_count = 0;
        break;
    case 4: /* another page */
        plan.blocks = 2;
        plan.first_block = 1;
        block.grant.block.index = 1;
        break;
    case 1: /* grants for writing */
        block.grant.operation = DFS_GRANT_WRITE;
        break;
    default:
        client_rig_status(r, conn, m->request, DFS_OK, "fine");
        return true;
    }
    fake_receive(&r->f, conn, m->request, DFS_MSG_GET_PLAN, &plan, NULL, 0);
    return true;
}

static void invalid_plans_fail_the_get(void **state)
{
    struct client_rig *r = *state;

    client_rig_have(r, 1000);
    r->on_message = wrong_plan;
    for (uint64_t i = 0; i < 6; i++) {
        r->story = i;
        client_rig_get(r, i + 1, "a/one");
        assert_status(r, i + 1, DFS_BAD_REQUEST);
        assert_false(r->committed);
    }
}

/* The sink and the user ----------------------------------------------------------------------------------------------------------- */

static void a_slow_sink_is_waited_for(void **state)
{
    struct client_rig *r = *state;

    r->config.pool_bytes = 1024 * 1024;
    boot_anew(r);
    client_rig_have(r, 5000000);
    r->sink_stalls = true;
    client_rig_get(r, 1, "a/one");
    client_rig_pass(r, 300 * DFS_SECONDS);
    assert_running(r, 1);
    assert_int_equal(r->bad_count, 0);
    r->sink_stalls = false;
    client_rig_pass(r, 30 * DFS_SECONDS);
    assert_ok(r, 1);
    client_rig_check_sink(r, 0, 5000000);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(a_file_of_many_blocks_comes_from_all_servers),
        STORY(ranges_bring_exactly_their_bytes),
        STORY(an_ordered_sink_gets_its_bytes_in_order),
        STORY(with_little_memory_order_is_kept),
        STORY(a_copy_of_another_block_is_found_by_the_checksum_of_the_block),
        STORY(a_missing_copy_is_reported_and_another_one_is_read),
        STORY(a_new_plan_finds_copies_that_were_moved),
        STORY(a_block_whose_servers_are_gone_for_good_is_lost_at_once),
        STORY(a_file_that_is_replaced_while_it_is_read_is_read_anew),
        STORY(dead_servers_are_skipped_at_once),
        STORY(an_old_plan_is_no_reason_to_wait_for_a_server_that_failed),
        STORY(unreachable_servers_are_tried_until_give_up_after),
        STORY(servers_with_invalid_answers_are_skipped),
        STORY(invalid_plans_fail_the_get),
        STORY(silent_servers_are_asked_until_one_answers),
        STORY(a_block_may_get_stuck_at_a_server_that_answers_others),
        STORY(another_copy_is_read_when_one_data_server_refuses),
        STORY(clocks_of_two_data_servers_are_wrong_and_the_third_is_read),
        STORY(an_expired_token_is_reported),
        STORY(a_fresh_plan_may_be_refused),
        STORY(a_slow_sink_is_waited_for),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
