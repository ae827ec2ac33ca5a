/* The ledger: which answers agree with earlier ones, and which are violations. */
#include "core/base/mem.h"
#include "sim/model/content.h"
#include "sim/model/ledger.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define SIZE 1000

struct fixture {
    struct sim_ledger ledger;
    struct sim_ledger_violation violation;
    dfs_time_ns now;
    uint64_t keys;
};

static int setup(void **state)
{
    struct fixture *f = dfs_alloc_zero(sizeof *f);

    sim_ledger_init(&f->ledger);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    sim_ledger_close(&f->ledger);
    dfs_free(f);
    return 0;
}

static struct dfs_id file_id(uint8_t number)
{
    return (struct dfs_id){.bytes = {1, number}};
}

static struct sim_operation *ask(struct fixture *f, enum sim_operation_kind kind, const char *path, const char *to_path)
{
    return sim_ledger_ask(&f->ledger, kind, 0, path, to_path, ++f->now);
}

static struct sim_operation *ask_put(struct fixture *f, const char *path)
{
    struct sim_operation *put = ask(f, SIM_OP_PUT, path, NULL);

    sim_ledger_put(&f->ledger, put, ++f->keys, SIZE);
    return put;
}

static bool answer(struct fixture *f, struct sim_operation *operation, enum dfs_status status, uint64_t version,
                   uint8_t file)
{
    const struct dfs_id id = file_id(file);

    return sim_ledger_answer(&f->ledger, operation, ++f->now, status, version, file == 0 ? NULL : &id, &f->violation);
}

static struct sim_operation *put(struct fixture *f, const char *path, uint64_t version, uint8_t file)
{
    struct sim_operation *operation = ask_put(f, path);

    assert_true(answer(f, operation, DFS_OK, version, file));
    return operation;
}

/* Gives a GET all the bytes of `key`. */
static void bring(struct sim_operation *get, uint64_t key)
{
    uint8_t bytes[SIZE];

    sim_content_fill(key, 0, bytes, SIZE);
    sim_ledger_got(get, 0, bytes, SIZE);
    get->got_all = true;
}

static bool get_answers(struct fixture *f, const char *path, uint64_t key, uint64_t version, uint8_t file)
{
    struct sim_operation *get = ask(f, SIM_OP_GET, path, NULL);

    bring(get, key);
    return answer(f, get, DFS_OK, version, file);
}

static void only_a_rollback_takes_an_acknowledged_put(void **state)
{
    struct fixture *f = *state;
    const uint64_t key = put(f, "a", 2, 2)->key;
    struct sim_operation *late = ask_put(f, "late");

    (void)put(f, "a", 3, 3);
    assert_false(get_answers(f, "a", key, 2, 2));
    sim_ledger_roll_back(&f->ledger, ++f->now);
    assert_true(answer(f, late, DFS_OK, 4, 4)); /* its reply was already in transit */
    assert_true(answer(f, ask(f, SIM_OP_GET, "late", NULL), DFS_NOT_FOUND, 0, 0));
    assert_true(get_answers(f, "a", key, 2, 2));
    assert_false(answer(f, ask(f, SIM_OP_GET, "a", NULL), DFS_NOT_FOUND, 0, 0));
}

static void content_is_a_function_of_key_and_offset(void **state)
{
    uint8_t whole[300];
    uint8_t part[300];

    (void)state;
    sim_content_fill(7, 0, whole, sizeof whole);
    for (size_t from = 0; from < sizeof whole; from += 37) {
        sim_content_fill(7, from, part, sizeof whole - from);
        assert_memory_equal(part, whole + from, sizeof whole - from);
        assert_true(sim_content_is(7, from, whole + from, sizeof whole - from));
        assert_false(sim_content_is(8, from, whole + from, sizeof whole - from));
    }
    whole[299] ^= 1;
    assert_false(sim_content_is(7, 0, whole, sizeof whole));
    assert_true(sim_content_is(7, 0, whole, sizeof whole - 1));
}

static void a_get_returns_the_acknowledged_bytes(void **state)
{
    struct fixture *f = *state;
    const struct sim_operation *first = put(f, "x", 1, 1);

    assert_true(get_answers(f, "x", first->key, 1, 1));
    assert_false(get_answers(f, "x", first->key + 1, 1, 1));
    assert_string_equal(f->violation.checker, "acked_data");
}

static void truncated_get_is_a_violation(void **state)
{
    struct fixture *f = *state;

    put(f, "x", 1, 1);
    assert_false(answer(f, ask(f, SIM_OP_GET, "x", NULL), DFS_OK, 1, 1));
    assert_string_equal(f->violation.checker, "acked_data");
}

static void reads_never_go_back(void **state)
{
    struct fixture *f = *state;
    const struct sim_operation *old = put(f, "x", 1, 1);
    const struct sim_operation *new = put(f, "x", 2, 2);

    assert_true(get_answers(f, "x", new->key, 2, 2));
    assert_false(get_answers(f, "x", old->key, 1, 1));
    assert_string_equal(f->violation.checker, "reads_never_go_back");
}

static void a_read_asked_before_a_change_may_show_the_older_version(void **state)
{
    struct fixture *f = *state;
    const struct sim_operation *old = put(f, "x", 1, 1);
    struct sim_operation *get = ask(f, SIM_OP_GET, "x", NULL);

    put(f, "x", 2, 2);
    bring(get, old->key);
    assert_true(answer(f, get, DFS_OK, 1, 1));
}

static void a_version_that_was_read_once_is_certain(void **state)
{
    struct fixture *f = *state;
    const struct sim_operation *old = put(f, "x", 1, 1);
    struct sim_operation *lost = ask_put(f, "x");

    assert_true(answer(f, lost, DFS_TIMEOUT, 0, 0));
    assert_true(get_answers(f, "x", lost->key, 2, 2)); /* it did happen after all */
    assert_false(get_answers(f, "x", old->key, 1, 1));
    assert_string_equal(f->violation.checker, "reads_never_go_back");
}

static void a_restarted_upload_may_show_both_files(void **state)
{
    struct fixture *f = *state;
    struct sim_operation *twice = ask_put(f, "x");

    assert_true(answer(f, twice, DFS_OK, 3, 3));
    assert_true(get_answers(f, "x", twice->key, 3, 3));
    /* the first attempt also succeeded, with another file id */
    struct sim_operation *get = ask(f, SIM_OP_GET, "x", NULL);

    bring(get, twice->key);
    assert_true(answer(f, get, DFS_OK, 4, 9));
}

static void bytes_of_no_put_are_a_violation(void **state)
{
    struct fixture *f = *state;

    put(f, "x", 1, 1);
    assert_false(get_answers(f, "x", 4711, 2, 2));
    assert_string_equal(f->violation.checker, "acked_data");
}

static void an_acknowledged_file_is_found(void **state)
{
    struct fixture *f = *state;

    put(f, "x", 1, 1);
    assert_true(answer(f, ask(f, SIM_OP_GET, "y", NULL), DFS_NOT_FOUND, 0, 0));
    assert_false(answer(f, ask(f, SIM_OP_GET, "x", NULL), DFS_NOT_FOUND, 0, 0));
    assert_string_equal(f->violation.checker, "acked_data");
}

static void a_removed_file_may_be_absent(void **state)
{
    struct fixture *f = *state;

    put(f, "x", 1, 1);
    struct sim_operation *remove = ask(f, SIM_OP_REMOVE, "x", NULL);

    assert_false(sim_path_must_exist(sim_ledger_path(&f->ledger, "x")));
    assert_true(answer(f, ask(f, SIM_OP_GET, "x", NULL), DFS_NOT_FOUND, 0, 0));
    assert_true(answer(f, remove, DFS_OK, 2, 0));
    assert_true(answer(f, ask(f, SIM_OP_GET, "x", NULL), DFS_NOT_FOUND, 0, 0));
    assert_false(sim_path_must_exist(sim_ledger_path(&f->ledger, "x")));
}

static void an_unanswered_remove_may_have_happened_or_not(void **state)
{
    struct fixture *f = *state;

    put(f, "x", 1, 1);
    sim_ledger_lose(&f->ledger, ask(f, SIM_OP_REMOVE, "x", NULL));
    assert_false(sim_path_must_exist(sim_ledger_path(&f->ledger, "x")));
    assert_true(answer(f, ask(f, SIM_OP_GET, "x", NULL), DFS_NOT_FOUND, 0, 0));
}

static void a_move_takes_the_file_along(void **state)
{
    struct fixture *f = *state;
    const struct sim_operation *first = put(f, "x", 1, 1);

    assert_true(answer(f, ask(f, SIM_OP_MOVE, "x", "y"), DFS_OK, 2, 0));
    assert_true(sim_path_must_exist(sim_ledger_path(&f->ledger, "y")));
    assert_false(sim_path_must_exist(sim_ledger_path(&f->ledger, "x")));
    assert_true(get_answers(f, "y", first->key, 2, 1));
    assert_false(answer(f, ask(f, SIM_OP_GET, "y", NULL), DFS_NOT_FOUND, 0, 0));
}

static void an_operation_with_a_bad_token_must_fail(void **state)
{
    struct fixture *f = *state;
    struct sim_operation *forged = ask_put(f, "x");

    forged->token = SIM_TOKEN_FORGED;
    assert_false(answer(f, forged, DFS_OK, 1, 1));
    assert_string_equal(f->violation.checker, "authority");
}

static void a_range_must_have_the_bytes_of_its_version(void **state)
{
    struct fixture *f = *state;
    const struct sim_operation *first = put(f, "x", 1, 1);
    uint8_t bytes[SIZE];

    sim_content_fill(first->key, 0, bytes, SIZE);
    for (int wrong = 0; wrong < 2; wrong++) {
        struct sim_operation *get = ask(f, SIM_OP_RANGE_GET, "x", NULL);

        get->first = 900;
        get->last = 5000; /* beyond the end: the answer has the bytes up to the end */
        sim_ledger_got(get, 0, bytes + 900 - wrong, 100);
        get->got_all = true;
        assert_int_equal(answer(f, get, DFS_OK, 1, 1), !wrong);
    }
}

static void an_append_has_not_made_its_own_base(void **state)
{
    struct fixture *f = *state;
    const uint64_t key = ask_put(f, "x")->key;
    struct sim_operation *append = ask(f, SIM_OP_APPEND, "x", NULL);
    const struct dfs_id base = file_id(1);

    sim_ledger_put(&f->ledger, append, ++f->keys, 0);
    assert_true(sim_ledger_append(&f->ledger, append, &base, 1, SIZE));
    assert_false(get_answers(f, "x", key + 100, 1, 1));
    assert_true(get_answers(f, "x", key, 1, 1));
}

/* A replica turned out to be damaged half-way, so its bytes are pushed again. */
static void a_repeated_push_replaces_the_bytes(void **state)
{
    struct fixture *f = *state;
    const struct sim_operation *first = put(f, "x", 1, 1);
    struct sim_operation *get = ask(f, SIM_OP_GET, "x", NULL);
    uint8_t junk[SIZE];

    memset(junk, 0xEE, sizeof junk);
    sim_ledger_got(get, 300, junk, 200);
    bring(get, first->key);
    assert_true(answer(f, get, DFS_OK, 1, 1));
}

/* The answer to a REMOVE names the version that it took away. */
static void a_removed_version_is_not_shown_again(void **state)
{
    struct fixture *f = *state;
    const struct sim_operation *first = put(f, "x", 1, 1);
    struct sim_operation *early = ask(f, SIM_OP_GET, "x", NULL);

    assert_true(answer(f, ask(f, SIM_OP_REMOVE, "x", NULL), DFS_OK, 1, 0));
    bring(early, first->key);
    assert_true(answer(f, early, DFS_OK, 1, 1)); /* asked before the version was removed */
    assert_false(get_answers(f, "x", first->key, 1, 1));
    assert_string_equal(f->violation.checker, "linearizable");
}

static void a_path_that_was_seen_absent_stays_absent(void **state)
{
    struct fixture *f = *state;
    const struct sim_operation *first = put(f, "x", 1, 1);

    ask(f, SIM_OP_REMOVE, "x", NULL); /* its answer never comes */
    assert_true(get_answers(f, "x", first->key, 1, 1));
    assert_true(answer(f, ask(f, SIM_OP_GET, "x", NULL), DFS_NOT_FOUND, 0, 0));
    assert_false(get_answers(f, "x", first->key, 1, 1));
    assert_string_equal(f->violation.checker, "linearizable");
}

static void a_put_that_failed_for_certain_is_not_shown(void **state)
{
    struct fixture *f = *state;
    struct sim_operation *open = ask_put(f, "x");
    struct sim_operation *failed = ask_put(f, "x");

    assert_true(answer(f, open, DFS_TIMEOUT, 0, 0));
    assert_true(get_answers(f, "x", open->key, 1, 1));
    assert_true(answer(f, failed, DFS_NO_SPACE, 0, 0));
    assert_false(get_answers(f, "x", failed->key, 2, 2));
    assert_string_equal(f->violation.checker, "linearizable");
}

static void bytes_of_another_path_need_a_move(void **state)
{
    struct fixture *f = *state;
    const struct sim_operation *first = put(f, "x", 1, 1);

    assert_false(get_answers(f, "y", first->key, 1, 1));
    assert_string_equal(f->violation.checker, "linearizable");
    ask(f, SIM_OP_MOVE, "x", "y"); /* may happen at any time */
    assert_true(get_answers(f, "y", first->key, 2, 1));
}

static void if_absent_needs_a_moment_without_a_file(void **state)
{
    struct fixture *f = *state;
    struct sim_operation *second;

    put(f, "x", 1, 1);
    second = ask_put(f, "x");
    second->if_absent = true;
    assert_false(answer(f, second, DFS_OK, 2, 2));
    assert_string_equal(f->violation.checker, "linearizable");
}

static void a_named_version_may_be_an_old_one(void **state)
{
    struct fixture *f = *state;
    const struct sim_operation *old = put(f, "x", 1, 1);
    struct sim_operation *get;

    put(f, "x", 2, 2);
    for (uint64_t other = 0; other < 2; other++) {
        get = ask(f, SIM_OP_GET, "x", NULL);
        get->wanted_version = 1 + 2 * other;
        bring(get, old->key);
        assert_int_equal(answer(f, get, DFS_OK, 1, 1), !other);
    }
}

/* The ledger remembers which operation wrote which bytes, even when the operation itself is forgotten. */
static void bytes_of_a_forgotten_put_are_still_recognised(void **state)
{
    struct fixture *f = *state;
    struct sim_operation *first = put(f, "x", 1, 1);
    struct sim_operation *failed = ask_put(f, "x");

    sim_ledger_forget(&f->ledger, first);
    assert_null(sim_ledger_operation(&f->ledger, 1));
    assert_true(answer(f, failed, DFS_NO_SPACE, 0, 0));
    sim_ledger_forget(&f->ledger, failed);
    struct sim_operation *second = put(f, "y", 2, 2); /* in the memory of one of them */

    assert_true(second == first || second == failed);
    assert_int_equal(second->number, 3);
    assert_ptr_equal(sim_ledger_operation(&f->ledger, 3), second);
    assert_int_equal(sim_ledger_put_of(&f->ledger, 1)->key, 1);
    assert_int_equal(sim_ledger_put_of(&f->ledger, 3)->key, 3);
    assert_true(get_answers(f, "x", 1, 1, 1));
    assert_false(get_answers(f, "x", 3, 1, 1)); /* x has its own bytes, not those of y */
    assert_false(get_answers(f, "x", 2, 3, 3)); /* the bytes of the failed put */
    assert_string_equal(f->violation.checker, "linearizable");
    assert_null(sim_ledger_put_of(&f->ledger, 4));
}

static void a_forgotten_change_may_still_happen(void **state)
{
    struct fixture *f = *state;
    struct sim_operation *operation;

    (void)put(f, "x", 1, 1);
    operation = ask(f, SIM_OP_REMOVE, "x", NULL);
    assert_true(answer(f, operation, DFS_TIMEOUT, 0, 0));
    assert_true(operation->maybe);
    sim_ledger_forget(&f->ledger, operation);
    operation = ask(f, SIM_OP_GET, "x", NULL);
    assert_true(answer(f, operation, DFS_NOT_FOUND, 0, 0));
}

static void operations_of_steps_are_not_forgotten(void **state)
{
    struct fixture *f = *state;
    struct sim_operation *step = ask_put(f, "x");

    step->step = 0;
    assert_true(answer(f, step, DFS_OK, 1, 1));
    sim_ledger_forget(&f->ledger, step);
    assert_ptr_equal(sim_ledger_operation(&f->ledger, 1), step);
}

/* Half of the answers came within the median, and all within the longest time. A lost operation has no time. */
static void answers_are_counted_by_status_and_time(void **state)
{
    struct fixture *f = *state;
    const struct sim_answers *answers = &f->ledger.answers[SIM_OP_GET];
    struct sim_ledger_violation violation;

    assert_int_equal(sim_answers_waits(answers).longest_us, 0);
    for (uint64_t i = 200; i > 0; i--) {
        struct sim_operation *get = ask(f, SIM_OP_GET, "x", NULL);

        assert_true(sim_ledger_answer(&f->ledger, get, get->asked_at + i * DFS_MICROSECONDS,
                                      i > 190 ? DFS_TIMEOUT : DFS_NOT_FOUND, 0, NULL, &violation));
    }
    sim_ledger_lose(&f->ledger, ask(f, SIM_OP_GET, "x", NULL));
    const struct sim_waits waits = sim_answers_waits(answers);

    assert_int_equal(waits.p50_us, 100);
    assert_int_equal(waits.p99_us, 198);
    assert_int_equal(waits.longest_us, 200);
    assert_int_equal(answers->by_status[DFS_TIMEOUT], 10);
    assert_int_equal(answers->by_status[DFS_NOT_FOUND], 190);
    assert_int_equal(answers->unanswered, 1);
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
        TEST(content_is_a_function_of_key_and_offset),
        TEST(a_get_returns_the_acknowledged_bytes),
        TEST(truncated_get_is_a_violation),
        TEST(reads_never_go_back),
        TEST(a_read_asked_before_a_change_may_show_the_older_version),
        TEST(a_version_that_was_read_once_is_certain),
        TEST(a_restarted_upload_may_show_both_files),
        TEST(bytes_of_no_put_are_a_violation),
        TEST(an_acknowledged_file_is_found),
        TEST(a_removed_file_may_be_absent),
        TEST(an_unanswered_remove_may_have_happened_or_not),
        TEST(a_move_takes_the_file_along),
        TEST(an_operation_with_a_bad_token_must_fail),
        TEST(a_range_must_have_the_bytes_of_its_version),
        TEST(an_append_has_not_made_its_own_base),
        TEST(a_repeated_push_replaces_the_bytes),
        TEST(a_removed_version_is_not_shown_again),
        TEST(a_path_that_was_seen_absent_stays_absent),
        TEST(a_put_that_failed_for_certain_is_not_shown),
        TEST(bytes_of_another_path_need_a_move),
        TEST(if_absent_needs_a_moment_without_a_file),
        TEST(a_named_version_may_be_an_old_one),
        TEST(bytes_of_a_forgotten_put_are_still_recognised),
        TEST(a_forgotten_change_may_still_happen),
        TEST(operations_of_steps_are_not_forgotten),
        TEST(only_a_rollback_takes_an_acknowledged_put),
        TEST(answers_are_counted_by_status_and_time),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
