/* Which replicas count when an operator asks whether data servers are safe to stop. */
#include "tests/support/nodes_test.h"

#include <string.h>

static struct dfs_m_without_page without(const uint16_t *nodes, uint32_t count)
{
    static struct dfs_w_fsck_path paths[16];
    struct dfs_w_member members[NRIG_NODES];
    const struct dfs_m_without request = {.nodes = members, .nodes_count = count};
    const dfs_conn conn = nrig_client(&r, "a:/");
    struct dfs_m_without_page page;

    for (uint32_t i = 0; i < count; i++)
        members[i].node = r.nodes[nodes[i]].id;
    fake_receive(&r.f, conn, 5, DFS_MSG_WITHOUT, &request, NULL, 0);
    struct fake_message in = fake_sent(&r.f, conn);

    if (in.number == DFS_MSG_STATUS) { /* the data servers must first probe each other */
        nrig_live(&r, 2 * I);
        fake_receive(&r.f, conn, 6, DFS_MSG_WITHOUT, &request, NULL, 0);
        in = fake_sent(&r.f, conn);
    }
    assert_int_equal(in.number, DFS_MSG_WITHOUT_PAGE);
    page = in.body->without_page;
    for (uint32_t i = 0; i < page.paths_count; i++)
        paths[i] = page.paths[i];
    page.paths = paths;
    return page;
}

static void a_copy_that_is_drained_or_in_doubt_does_not_help(void **state)
{
    static const uint16_t on_01[] = {0, 1};
    static const uint16_t first[] = {0};
    static const uint16_t other[] = {4};
    const struct dfs_m_drain drain = {.operation = {{9}}, .node = r.nodes[1].id, .on = 1};

    (void)state;
    nrig_up_all(&r, 5);
    nrig_commit(&r, 1, 2, on_01, 2);
    assert_int_equal(without(first, 1).unreadable, 0);
    const meta_copy_no copy =
        meta_blockmap_find(r.meta->map, nrig_block_no(&r, 0, 0), meta_node_by_id(r.meta, &r.nodes[1].id)->index);

    meta_blockmap_flags(r.meta->map, copy, META_COPY_DOUBTED, 0);
    assert_int_equal(without(first, 1).unreadable, 1);
    meta_blockmap_flags(r.meta->map, copy, 0, META_COPY_DOUBTED);
    assert_int_equal(without(first, 1).unreadable, 0);
    for (unsigned n = 2; n < 5; n++)
        r.nodes[n].free_bytes = DFS_ROOM_FULL; /* so that nothing is copied */
    nrig_live(&r, 2 * I);
    fake_receive(&r.f, nrig_client(&r, "a:/"), 8, DFS_MSG_DRAIN, &drain, NULL, 0);
    fake_disk_run(&r.f);
    assert_int_equal(without(first, 1).unreadable, 1);
    assert_int_equal(without(other, 1).unreadable, 0); /* it has none of these blocks */
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_copy_that_is_drained_or_in_doubt_does_not_help, set_up_started, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
