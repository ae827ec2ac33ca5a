#include "apps/cli/plans/plan.h"

static struct plan check_new(const struct init_facts *facts)
{
    struct plan plan = plan_own_disks(facts->disks, &(struct dfs_id){});

    if (plan.status != DFS_OK)
        return plan;
    if (facts->sets_up_host && facts->has_foreign_ca && !facts->disks->is_fresh)
        return plan_refusal(DFS_BAD_USAGE, "this host already has data servers of a cluster, in %.200s",
                            facts->config_dir);
    if (facts->has_secrets)
        return plan_misuse(plan_refusal(
            DFS_BAD_USAGE,
            "%s contains the secrets of a cluster; to rebuild it, use dfs cluster restore, or else move them aside",
            facts->config_dir));
    plan_add(&plan, INIT_CREATE, 0);
    return plan;
}

/* A repeated command must not ask for more than the first one, or take the place of a data server. */
static struct plan check_existing(const struct init_facts *facts)
{
    if (!facts->sets_up_host)
        return plan_misuse(plan_refusal(DFS_BAD_USAGE,
                                        "%s already contains a cluster; to create a join token, run: dfs cluster token",
                                        facts->config_dir));
    if (facts->adds_recommended)
        return plan_misuse(plan_refusal(DFS_BAD_USAGE,
                                        "the cluster was created without --recommended; omit that option, "
                                        "and run: dfs config recommend --apply"));
    if (facts->adds_recipient)
        return plan_misuse(plan_refusal(DFS_BAD_USAGE, "the cluster was created without this --backup-recipient; omit "
                                                       "that option, and run: dfs config set backup_recipient KEY"));
    if (facts->has_other_hosts)
        return plan_refusal(
            DFS_BAD_USAGE,
            "%.200s belongs to a cluster with several hosts; to add a disk or a host, see dfs host token",
            facts->config_dir);
    for (const struct host_disk *disk = facts->disks->at; disk < facts->disks->at + facts->disks->count; disk++)
        if (disk->kind == HOST_DISK_ADOPTED || disk->kind == HOST_DISK_EMPTY)
            return plan_refusal(
                DFS_REFUSED,
                "%.200s belongs to an existing data server; mount its disk, or see dfs host token --replace",
                disk->path);
    return (struct plan){};
}

struct plan plan_init(const struct init_facts *facts)
{
    struct plan plan = facts->exists ? check_existing(facts) : check_new(facts);

    for (int i = 0; i < facts->disks->count && plan.status == DFS_OK; i++)
        if (facts->disks->at[i].kind != HOST_DISK_CONFIGURED)
            plan_add(&plan, INIT_SET_UP_DISK, i);
    return plan;
}
