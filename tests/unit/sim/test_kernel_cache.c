/* The simulated kernel looks for unused inodes only among those without a name, so a large tree is not rescanned. */
#include "sim/workload/kernel_internal.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define FILES 1000

static uint64_t node_at(struct dfs_list *link)
{
    return dfs_container_of(link, struct inode, link)->node;
}

static void only_unnamed_inodes_are_candidates(void **state)
{
    const struct sim_world_options options = sim_world_options_default();
    struct sim_run run = {.world = sim_world_new(1, &options)};
    struct sim_kernel *kernel = sim_kernel_new(&run, 0);
    struct dfs_list *root = kernel->unnamed.next;
    char name[16];

    (void)state;
    for (unsigned node = 2; node < FILES; node++) {
        (void)snprintf(name, sizeof name, "%u", node);
        (void)sim_inode_found(kernel, &(struct dfs_files_attributes){.node = node}, 0);
        sim_dentry_set(kernel, DFS_NODE_ROOT, name, node, 0);
    }
    assert_ptr_equal(root->next, &kernel->unnamed);

    sim_dentry_set(kernel, DFS_NODE_ROOT, "9", 8, 0); /* a rename replaces node 9 */
    sim_dentry_drop(kernel, DFS_NODE_ROOT, "8");
    sim_dentries_evict(kernel, 5);
    assert_int_equal(sim_dentry_find(kernel, DFS_NODE_ROOT, "9")->node, 8);
    assert_null(sim_dentry_find(kernel, DFS_NODE_ROOT, "5"));
    assert_int_equal(node_at(root->next), 5);
    assert_int_equal(node_at(root->next->next), 9);
    assert_ptr_equal(root->next->next->next, &kernel->unnamed);
    sim_kernel_free(kernel);
    sim_world_free(run.world);
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_unnamed_inodes_are_candidates)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
