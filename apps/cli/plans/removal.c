#include "apps/cli/plans/plan.h"

#include "core/base/minmax.h"

/* Orphans hold up only a running host, whose disks must be erased afterward. A dead host's removal leaves them as they
 * are. */
static struct plan check_orphans(const struct removal_facts *facts)
{
    const uint64_t count = facts->left.orphans;

    if (count == 0 || !facts->is_running)
        return (struct plan){};
    return plan_refusal(DFS_REFUSED,
                        "this host holds %llu orphaned block%s, such as those of files newer than a restored backup, "
                        "and a drain does not copy orphans. Unless you have a newer backup to restore, list them with "
                        "dfs lost ls, delete them with dfs lost rm, and repeat this command",
                        (unsigned long long)count, cli_plural(count));
}

/* Whether the other hosts can take the blocks. */
static struct plan check_drain(const struct removal_facts *facts)
{
    const struct cli_without *left = &facts->left;
    char needed[CLI_SIZE_BYTES];
    char room[CLI_SIZE_BYTES];

    if (left->thin > 0 && left->keepers < left->wanted)
        return plan_refusal(
            DFS_REFUSED, "blocks need %u different data servers, but only %u other%s can hold them; first add a host",
            left->wanted, left->keepers, cli_plural(left->keepers));
    if (left->thin > 0 && left->room_bytes < left->thin_bytes)
        return plan_refusal(DFS_REFUSED,
                            "%s must be copied, but the other hosts have only %s free; first add a host or a disk",
                            cli_size(left->thin_bytes, needed), cli_size(left->room_bytes, room));
    if (left->refusal[0] != '\0')
        return plan_refusal(DFS_REFUSED, "without this host, %s; first add a host", left->refusal);
    return check_orphans(facts);
}

/* Whether removing the servers now would lose anything. */
static struct plan check_loss(const struct removal_facts *facts)
{
    const uint64_t last = dfs_max(facts->left.nowhere_else, facts->left.unreadable);

    if (facts->forces && !facts->is_running)
        return (struct plan){};
    if (last > 0)
        return plan_refusal(DFS_REFUSED,
                            "no other running host has a replica of %llu block%s. Start the missing servers, or move "
                            "this host's disks with dfs host token --replace; to give the blocks up, add --force",
                            (unsigned long long)last, cli_plural(last));
    if (facts->left.disputed > 0)
        return plan_refusal(DFS_REFUSED,
                            "this host's replicas differ from others, and may be the only intact ones; see dfs fsck");
    return check_orphans(facts);
}

/* The drain comes first, because it can be undone, and the control role next, because another removal may still block
 * it. The data servers go last, because a revocation is permanent. */
struct plan plan_removal(const struct removal_facts *facts)
{
    const bool drains = facts->has_servers && facts->is_running && !facts->is_drained;
    struct plan plan = {};

    if (drains)
        plan = check_drain(facts);
    else if (facts->has_servers)
        plan = check_loss(facts);
    if (plan.status != DFS_OK)
        return plan;
    if (drains)
        plan_add(&plan, REMOVAL_DRAIN, 0);
    if (facts->is_control)
        plan_add(&plan, REMOVAL_LEAVE_CONTROL, 0);
    /* Its disks must accept blocks if they return. */
    if (facts->has_servers && !facts->is_running && facts->has_own_drain)
        plan_add(&plan, REMOVAL_UNDRAIN, 0);
    if (facts->has_gateways)
        plan_add(&plan, REMOVAL_FORGET_GATEWAYS, 0);
    /* Only a revocation removes a running server. */
    if (facts->has_servers && (facts->is_running || facts->revokes))
        plan_add(&plan, REMOVAL_REVOKE_SERVERS, 0);
    else if (facts->has_servers)
        plan_add(&plan, REMOVAL_FORGET_SERVERS, 0);
    return plan;
}
