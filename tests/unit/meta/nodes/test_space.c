/* The metadata server's disk is nearly full: changes wait, and space is left for a checkpoint. */
#include "tests/support/clients_test.h"

#include <string.h>

/* Longer than metadata's pause between two checks of its disk. */
#define A_LOOK (2 * DFS_SECONDS)

static void set_free(uint64_t bytes)
{
    r.n.f.disk_free_bytes = bytes;
    nrig_live(&r.n, A_LOOK);
}

/* Room for a checkpoint is reserved, because checkpoints free segments. */
static void changes_do_not_use_up_the_room_for_a_checkpoint(void **state)
{
    const uint64_t free_bytes = r.n.f.disk_free_bytes;

    (void)state;
    assert_int_equal(crig_put(&r, ann, "a", 1000), DFS_OK);
    set_free(4000000);
    assert_int_equal(crig_put(&r, ann, "b", 1000), DFS_UNAVAILABLE);
    assert_int_equal(fake_traces(&r.n.f, DFS_TRACE_CHECKPOINT), 2); /* and it is used */
    set_free(free_bytes);
    assert_int_equal(crig_put(&r, ann, "b", 1000), DFS_OK);
}

static void an_upload_under_way_is_committed_when_there_is_room(void **state)
{
    const struct dfs_m_put_open open = crig_open_message(&r, "a", 1000);
    const uint64_t free_bytes = r.n.f.disk_free_bytes;

    (void)state;
    assert_int_equal(crig_open(&r, ann, &open), DFS_OK);
    crig_store_all(&r);
    set_free(0);
    assert_int_equal(crig_commit(&r, ann, NULL), DFS_UNAVAILABLE);
    set_free(free_bytes);
    assert_int_equal(crig_commit(&r, ann, NULL), DFS_OK);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(changes_do_not_use_up_the_room_for_a_checkpoint, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_upload_under_way_is_committed_when_there_is_room, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
