/* The date of an object is the time at which its content arrived at its path. */
#include "core/base/minmax.h"
#include "core/base/time.h"
#include "sim/model/tree_internal.h"

static struct sim_tree_date now(const struct sim_tree_step *step)
{
    const uint64_t wall_ns = step->request.wall_ns;

    step->tree->latest_ns = dfs_max(step->tree->latest_ns, wall_ns);
    return (struct sim_tree_date){wall_ns - wall_ns % DFS_MILLISECONDS,
                                  wall_ns != 0 ? step->tree->latest_ns : UINT64_MAX};
}

void sim_tree_date_content(const struct sim_tree_step *step, struct sim_tree_inode *inode)
{
    inode->stored = now(step);
}

/* A new name needs no date, but a directory that the trash has kept may still have an earlier one. */
void sim_tree_date_name(const struct sim_tree_step *step, struct sim_tree_node *node, bool is_moved)
{
    node->named = now(step);
    if (!is_moved)
        node->named.least_ns = 0;
}

const char *sim_tree_date_misfit(const struct sim_tree_node *node, uint64_t date_ns)
{
    /* The model does not know when a directory has become a key. */
    struct sim_tree_date date = node->is_folder ? (struct sim_tree_date){0, UINT64_MAX} : node->inode->stored;

    for (; node->parent != NULL; node = node->parent) {
        date.least_ns = dfs_max(date.least_ns, node->named.least_ns);
        date.most_ns = dfs_max(date.most_ns, node->named.most_ns);
    }
    if (date_ns < date.least_ns)
        return "object date (before its arrival)";
    return date_ns > date.most_ns ? "object date (after its arrival)" : NULL;
}
