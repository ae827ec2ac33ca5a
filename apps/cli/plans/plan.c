#include "apps/cli/plans/plan.h"

#include <stdio.h>

struct plan plan_refusal(enum dfs_status status, const char *format, ...)
{
    struct plan plan = {.status = status};
    va_list arguments;

    DFS_ASSERT(status != DFS_OK);
    va_start(arguments, format);
    (void)vsnprintf(plan.why.text, sizeof plan.why.text, format, arguments);
    va_end(arguments);
    return plan;
}

struct plan plan_misuse(struct plan refusal)
{
    DFS_ASSERT(refusal.status == DFS_BAD_USAGE);
    refusal.is_misuse = true;
    return refusal;
}

void plan_add(struct plan *plan, int action, int disk)
{
    DFS_ASSERT(plan->status == DFS_OK && (size_t)plan->count < sizeof plan->at / sizeof plan->at[0]);
    plan->at[plan->count++] = (struct plan_step){(uint8_t)action, (uint8_t)disk};
}

bool plan_has(const struct plan *plan, int action)
{
    for (int i = 0; i < plan->count; i++)
        if (plan->at[i].action == action)
            return true;
    return false;
}

enum dfs_status plan_report(const struct plan *plan, const struct cli *cli, const char *what)
{
    if (plan->status == DFS_OK)
        return DFS_OK;
    if (plan->is_misuse)
        return cli_bad_usage(cli, "%s", plan->why.text);
    return cli_fail(what, plan->status, plan->why.text);
}

struct plan plan_own_disks(const struct host_disks *disks, const struct dfs_id *cluster)
{
    for (const struct host_disk *disk = disks->at; disk < disks->at + disks->count; disk++)
        if (!dfs_id_is_zero(&disk->cluster) && !dfs_id_equal(&disk->cluster, cluster))
            return plan_refusal(DFS_WRONG_CLUSTER,
                                "%.200s holds the blocks of another cluster; use another disk, or erase it",
                                disk->path);
    return (struct plan){};
}
