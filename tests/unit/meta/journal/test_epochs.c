/* Which journals a data server may accept, and which epoch drew a file id. */
#include "core/meta/journal/epochs.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define MARK(stem) ((uint64_t)(stem) << 32 | 7)
#define POSITION(epoch, batch) ((uint64_t)(epoch) << 40 | (batch))

static struct meta_epochs epochs;

static int set_up(void **state)
{
    const struct meta_epoch entries[] = {
        {.mark = MARK(1), .number = 5, .batch_end = 100},
        {.mark = MARK(2), .number = 6, .batch_end = META_EPOCH_RUNS},
        {.mark = MARK(3), .cut = true}, /* of another copy of this journal */
    };

    (void)state;
    meta_epochs_init(&epochs);
    for (size_t i = 0; i < sizeof entries / sizeof entries[0]; i++)
        assert_true(meta_epochs_assign(&epochs, &entries[i]));
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    meta_epochs_close(&epochs);
    return 0;
}

static void a_journal_is_accepted_if_it_has_the_mark_and_the_position(void **state)
{
    static const struct {
        uint64_t mark;
        uint64_t position;
        enum meta_epochs_verdict verdict;
    } cases[] = {
        {MARK(1), POSITION(5, 100), META_EPOCHS_FOLLOWS},  {MARK(1), POSITION(5, 101), META_EPOCHS_MISSES},
        {MARK(2), POSITION(6, 150), META_EPOCHS_FOLLOWS},  {MARK(2), POSITION(6, 151), META_EPOCHS_MISSES},
        {MARK(3), POSITION(6, 1), META_EPOCHS_CUT_OFF},    {MARK(4), POSITION(1, 1), META_EPOCHS_MISSES},
        {MARK(1) + 1, POSITION(5, 1), META_EPOCHS_MISSES}, /* the same stem with another mark */
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        assert_int_equal(meta_epochs_judge(&epochs, cases[i].mark, cases[i].position, 150), cases[i].verdict);
}

static void a_file_id_names_its_epoch(void **state)
{
    struct dfs_id file = {{0}};
    struct dfs_id old = {{0}};

    (void)state;
    meta_epochs_sign_file(MARK(2), &file);
    dfs_id_make_random(&old);
    assert_int_equal(meta_epochs_of_file(&epochs, &file)->number, 6);
    assert_false(meta_epochs_is_unmarked(&file));
    assert_null(meta_epochs_of_file(&epochs, &old));
    assert_true(meta_epochs_is_unmarked(&old));
    meta_epochs_sign_file(MARK(9), &file);
    assert_null(meta_epochs_of_file(&epochs, &file));
    assert_int_equal(meta_epochs_stem(&file), UINT64_C(9) << 32);
}

static void a_mark_replaces_its_stem_but_no_other_mark(void **state)
{
    (void)state;
    assert_true(meta_epochs_assign(&epochs, &(struct meta_epoch){.mark = UINT64_C(9) << 32, .released = true}));
    assert_true(meta_epochs_assign(&epochs, &(struct meta_epoch){.mark = MARK(9), .cut = true}));
    assert_true(meta_epochs_find(&epochs, MARK(9))->cut);
    assert_false(meta_epochs_assign(&epochs, &(struct meta_epoch){.mark = MARK(9) + 1}));
    assert_false(meta_epochs_assign(&epochs, &(struct meta_epoch){.mark = 0}));
}

static void the_oldest_epochs_are_forgotten(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < META_EPOCHS_MAX; i++)
        assert_true(meta_epochs_assign(&epochs, &(struct meta_epoch){.mark = MARK(100 + i), .number = 7 + i}));
    assert_int_equal(epochs.count, META_EPOCHS_MAX);
    assert_null(meta_epochs_find(&epochs, MARK(1)));
    assert_non_null(meta_epochs_find(&epochs, MARK(100)));
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_journal_is_accepted_if_it_has_the_mark_and_the_position, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_file_id_names_its_epoch, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_mark_replaces_its_stem_but_no_other_mark, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_oldest_epochs_are_forgotten, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
