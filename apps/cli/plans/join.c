#include "apps/cli/plans/plan.h"

/* A repeated command that has nothing left to set up needs no valid token. */
static bool is_complete(const struct join_facts *facts)
{
    const bool is_member = facts->standing == CONTROL_MEMBER;
    const bool lacks_control = facts->was_joining && !is_member && !facts->declines_control;
    const bool lacks_gateway = facts->has_gateway_options && !facts->has_gateway;
    const bool has_role = is_member || facts->disks->count > 0 || facts->has_gateway;

    for (int i = 0; i < facts->disks->count; i++)
        if (host_disk_needs_certificate(&facts->disks->at[i]))
            return false;
    return has_role && !lacks_control && !lacks_gateway && facts->standing != CONTROL_FORMER;
}

static struct plan check_offer(const struct join_facts *facts)
{
    const bool has_role = facts->disks->count > 0 || facts->standing == CONTROL_MEMBER;

    if (facts->offer == DFS_DENIED && is_complete(facts))
        return (struct plan){};
    if (facts->offer != DFS_OK)
        return plan_refusal(facts->offer, "%s", facts->denial);
    if (facts->has_gateway_options && !facts->admits_gateway)
        return plan_refusal(DFS_BAD_USAGE, "this token admits no gateway; get one with: dfs host token --gateway");
    if (!has_role && !facts->admits_control && !facts->admits_gateway)
        return plan_refusal(DFS_BAD_USAGE, "missing option --disk: this host would have no role");
    return plan_own_disks(facts->disks, &facts->cluster);
}

/* Whether something has the host's name, or will get it. */
static bool name_applies(const struct join_facts *facts, bool adds_control)
{
    if (facts->has_name || facts->standing == CONTROL_MEMBER)
        return facts->has_name;
    for (int i = 0; i < facts->disks->count; i++)
        if (facts->disks->at[i].kind != HOST_DISK_CONFIGURED && facts->disks->at[i].kind != HOST_DISK_EMPTY)
            return true;
    return facts->disks->is_fresh || adds_control;
}

struct plan plan_join(const struct join_facts *facts)
{
    const bool may_add_control = facts->standing != CONTROL_MEMBER && !facts->declines_control;
    const bool adds_control = facts->offer == DFS_OK && facts->admits_control && may_add_control;
    struct plan plan = check_offer(facts);

    if (plan.status != DFS_OK)
        return plan;
    if (facts->gives_name && !name_applies(facts, adds_control))
        return plan_refusal(DFS_BAD_USAGE,
                            "this host has joined under another name, and cannot be renamed; omit --name");
    /* The control role comes first, because it is the one that the cluster may still refuse. */
    if (adds_control)
        plan_add(&plan, JOIN_ADD_CONTROL, 0);
    for (int i = 0; i < facts->disks->count; i++) {
        /* The server of a failed disk may still be running. */
        if (facts->controls_units && host_disk_has_lost_store(&facts->disks->at[i]))
            plan_add(&plan, JOIN_STOP_DISK, i);
        if (facts->disks->at[i].kind != HOST_DISK_CONFIGURED)
            plan_add(&plan, JOIN_SET_UP_DISK, i);
    }
    if (facts->offer == DFS_OK && facts->admits_gateway && !facts->has_gateway)
        plan_add(&plan, JOIN_ADD_GATEWAY, 0);
    return plan;
}
