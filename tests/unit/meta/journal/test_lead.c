/* Who leads when several metadata servers share a journal, and the way of a batch into it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "core/meta/journal/shared.h"
#include "tests/support/fake_env.h"

#define TIMEOUT (2500 * DFS_MILLISECONDS)
#define OPS_MAX 64
#define MARK 77 /* the mark of the epoch before */

/* The operations that were submitted; the test answers them. */
struct rig {
    struct fake_env f;
    struct meta_lead lead;
    struct meta_journal journal;
    struct dfs_log_op ops[OPS_MAX];
    uint8_t claims[OPS_MAX][DFS_LOG_RECORD_BYTES_MAX];
    uint8_t news[OPS_MAX][DFS_LOG_RECORD_BYTES_MAX];
    uint8_t sent[2048]; /* the newest append */
    size_t count;
};

static struct rig *the_rig;

static void submit(void *ctx, const struct dfs_log_op *op)
{
    struct rig *r = the_rig;

    (void)ctx;
    assert_true(r->count < OPS_MAX);
    r->ops[r->count] = *op;
    if (op->claim.count > 0)
        memcpy(r->claims[r->count], op->claim.at, op->claim.count);
    if (op->news.count > 0)
        memcpy(r->news[r->count], op->news.at, op->news.count);
    if (op->verb == DFS_LOG_APPEND) {
        assert_true(op->length <= sizeof r->sent);
        memcpy(r->sent, op->buf->bytes, op->length);
    }
    r->count++;
}

static const struct dfs_log_ops log_ops = {submit};

static struct meta_lead_who who_of(uint8_t number)
{
    return (struct meta_lead_who){.node = {{number}}, .addr = {.port = number}, .timeout_ns = TIMEOUT};
}

static int setup(void **state)
{
    struct rig *r = calloc(1, sizeof *r);
    const struct meta_lead_who who = who_of(1);
    const struct dfs_key key = {{1}};

    assert_non_null(r);
    fake_init(&r->f);
    r->f.env.log = &log_ops;
    the_rig = r;
    meta_lead_init(&r->lead, &r->f.env, &who);
    r->lead.now = 100 * DFS_SECONDS;
    meta_journal_init(&r->journal, &r->f.env, 1000);
    meta_shared_init(&r->journal, &r->lead, &key);
    *state = r;
    return 0;
}

static int teardown(void **state)
{
    struct rig *r = *state;

    meta_journal_close(&r->journal);
    fake_close(&r->f);
    free(r);
    return 0;
}

static const struct dfs_log_op *newest(const struct rig *r, enum dfs_log_verb verb)
{
    assert_true(r->count > 0);
    assert_int_equal(r->ops[r->count - 1].verb, verb);
    return &r->ops[r->count - 1];
}

static void answer(struct rig *r, enum dfs_status status)
{
    const struct dfs_log_op *op = &r->ops[r->count - 1];
    const struct dfs_log_done done = {.verb = op->verb, .token = op->token, .status = status};

    if (META_LOG_OWNER(op->token) == META_LOG_LEAD)
        meta_lead_on_log(&r->lead, &done);
    else
        (void)meta_shared_on_log(&r->journal, &done);
}

/* The log shows the term of the server `number`, and its `beats`-th beat. */
static void show(struct rig *r, uint8_t number, uint64_t beats, bool released)
{
    const struct meta_r_term term = {
        .epoch = 7, .node = {{number}}, .timeout_ns = TIMEOUT, .draw = number, .released = released};
    const struct meta_r_beat beat = {.draw = number, .count = beats};
    uint8_t bytes[2][DFS_LOG_RECORD_BYTES_MAX];
    struct dfs_wr w[2] = {dfs_wr_make(bytes[0], sizeof bytes[0]), dfs_wr_make(bytes[1], sizeof bytes[1])};

    meta_record_encode(META_RECORD_TERM, &term, &w[0]);
    meta_record_encode(META_RECORD_BEAT, &beat, &w[1]);
    const struct dfs_log_done done = {.verb = DFS_LOG_READ,
                                      .term = {.at = bytes[0], .count = dfs_wr_count(&w[0])},
                                      .beat = {.at = bytes[1], .count = dfs_wr_count(&w[1])}};

    assert_true(meta_lead_see(&r->lead, &done));
}

static void show_own(struct rig *r)
{
    const struct dfs_log_op *op = newest(r, DFS_LOG_CLAIM);
    const struct dfs_log_done done = {.verb = DFS_LOG_READ,
                                      .term = {.at = r->claims[r->count - 1], .count = op->claim.count},
                                      .beat = {.at = r->news[r->count - 1], .count = op->news.count}};

    assert_true(meta_lead_see(&r->lead, &done));
}

static void lead(struct rig *r)
{
    show(r, 2, 1, true);
    meta_lead_claim(&r->lead, 8, 1);
    answer(r, DFS_OK);
    show_own(r);
    assert_true(meta_lead_has_term(&r->lead));
    meta_lead_begin(&r->lead);
    meta_shared_open(&r->journal, 8, 5, MARK);
}

static void a_claim_counts_only_when_the_log_shows_it(void **state)
{
    struct rig *r = *state;

    show(r, 2, 1, true);
    meta_lead_claim(&r->lead, 8, 1);
    answer(r, DFS_UNAVAILABLE);
    assert_int_equal(r->lead.phase, META_LEAD_CLAIMING);
    show(r, 3, 1, false);
    assert_false(meta_lead_has_term(&r->lead));
    show_own(r);
    assert_true(meta_lead_has_term(&r->lead));
}

static void an_answer_waits_for_a_log_operation_that_began_after_it(void **state)
{
    struct rig *r = *state;

    lead(r);
    (void)meta_lead_step(&r->lead, false, 0);
    (void)newest(r, DFS_LOG_BEAT);
    const uint64_t asked = r->lead.asked; /* an answer is decided now */

    answer(r, DFS_OK);
    assert_false(meta_lead_has_confirmed(&r->lead, asked));
    (void)meta_lead_step(&r->lead, true, asked);              /* at once, though the next beat is not due */
    assert_int_equal(newest(r, DFS_LOG_BEAT)->news.count, 0); /* it writes nothing */
    answer(r, DFS_OK);
    assert_true(meta_lead_has_confirmed(&r->lead, asked));
}

static void beats_are_written_on_time_while_answers_wait(void **state)
{
    struct rig *r = *state;
    unsigned written = 0;

    lead(r);
    for (unsigned i = 0; i < 10 * META_LEAD_BEATS; i++) {
        (void)meta_lead_step(&r->lead, true, r->lead.asked);
        written += newest(r, DFS_LOG_BEAT)->news.count > 0;
        answer(r, DFS_OK);
        r->lead.now += TIMEOUT / META_LEAD_BEATS / 10;
    }
    assert_int_equal(written, META_LEAD_BEATS);
}

static void a_server_whose_term_was_replaced_is_deposed(void **state)
{
    struct rig *r = *state;

    lead(r);
    (void)meta_lead_step(&r->lead, true, r->lead.asked);
    answer(r, DFS_SUPERSEDED);
    assert_int_equal(r->lead.phase, META_LEAD_DEPOSED);
    assert_false(meta_lead_has_confirmed(&r->lead, 0));
}

/* One record in a batch of its own, on its way. */
static void append(struct rig *r)
{
    meta_journal_append(&r->journal, META_RECORD_KEY, &(struct meta_r_key){.key_id = 1});
    (void)meta_journal_flush(&r->journal, 0, false);
    (void)newest(r, DFS_LOG_APPEND);
}

static void an_append_without_a_known_outcome_is_repeated_byte_for_byte(void **state)
{
    struct rig *r = *state;
    uint8_t first[sizeof r->sent];

    lead(r);
    append(r);
    assert_int_equal(newest(r, DFS_LOG_APPEND)->number, 5);
    memcpy(first, r->sent, sizeof first);
    answer(r, DFS_UNAVAILABLE);
    assert_int_equal(r->journal.synced, 4);
    r->lead.now += DFS_SECONDS;
    (void)meta_shared_step(&r->journal);
    assert_int_equal(newest(r, DFS_LOG_APPEND)->number, 5);
    assert_memory_equal(first, r->sent, sizeof first);
    answer(r, DFS_OK);
    assert_int_equal(r->journal.synced, 5);
}

/* The log has a batch with this number: `bytes`. */
static void show_there(struct rig *r, const uint8_t *bytes, size_t count)
{
    const struct dfs_log_op op = *newest(r, DFS_LOG_READ);
    const struct dfs_log_done done = {
        .verb = op.verb, .token = op.token, .count = count, .first = 1, .last = op.number};

    memcpy(op.buf->bytes, bytes, count);
    (void)meta_shared_on_log(&r->journal, &done);
}

static void a_batch_that_the_log_has_already_is_compared(void **state)
{
    struct rig *r = *state;
    size_t bytes;

    lead(r);
    append(r);
    bytes = newest(r, DFS_LOG_APPEND)->length;
    answer(r, DFS_EXISTS);
    show_there(r, r->sent, bytes);
    assert_int_equal(r->journal.synced, 5);
    append(r);
    answer(r, DFS_EXISTS);
    r->sent[100] ^= 1;
    show_there(r, r->sent, bytes);
    assert_true(r->journal.failed);
    assert_non_null(strstr(r->journal.failed_words, "identity"));
}

static void a_server_fails_when_the_log_is_an_older_copy(void **state)
{
    struct rig *r = *state;

    lead(r);
    append(r);
    answer(r, DFS_NOT_FOUND);
    assert_true(r->journal.failed);
    assert_true(r->journal.is_ahead);
}

static void a_server_that_the_log_does_not_answer_gives_up_the_lead(void **state)
{
    struct rig *r = *state;

    lead(r);
    (void)meta_lead_step(&r->lead, false, 0);
    answer(r, DFS_OK);
    r->lead.now += TIMEOUT;
    assert_true(meta_lead_is_cut_off(&r->lead));
    assert_false(meta_lead_makes_way(&r->lead));
    r->lead.now += TIMEOUT;
    assert_true(meta_lead_makes_way(&r->lead));
    assert_int_equal(r->lead.phase, META_LEAD_DEPOSED);
}

static void a_batch_with_a_wrong_tag_is_refused(void **state)
{
    struct rig *r = *state;
    struct meta_batch batch;
    size_t bytes;
    size_t length;

    lead(r);
    append(r);
    length = newest(r, DFS_LOG_APPEND)->length;
    assert_true(meta_shared_parse(r->sent, length, &batch, &bytes));
    assert_int_equal(batch.number, 5);
    assert_int_equal(bytes, length);
    assert_true(meta_shared_check(&r->journal, r->sent, length, MARK));
    assert_false(meta_shared_check(&r->journal, r->sent, length, MARK + 1)); /* of another journal */
    r->sent[length - 1] ^= 1;
    assert_false(meta_shared_check(&r->journal, r->sent, length, MARK));
}

/* Tier: quick. */
int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_claim_counts_only_when_the_log_shows_it),
        TEST(an_answer_waits_for_a_log_operation_that_began_after_it),
        TEST(beats_are_written_on_time_while_answers_wait),
        TEST(a_server_whose_term_was_replaced_is_deposed),
        TEST(an_append_without_a_known_outcome_is_repeated_byte_for_byte),
        TEST(a_batch_that_the_log_has_already_is_compared),
        TEST(a_server_fails_when_the_log_is_an_older_copy),
        TEST(a_server_that_the_log_does_not_answer_gives_up_the_lead),
        TEST(a_batch_with_a_wrong_tag_is_refused),
    };
#undef TEST

    return cmocka_run_group_tests(tests, NULL, NULL);
}
