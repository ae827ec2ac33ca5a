#include "apps/control/coordinator.h"

#include "apps/common/control/call.h"
#include "apps/control/etcd_admin.h"
#include "apps/control/servers.h"

/* For the buffers of etcd's connections to fill up, and for their writes to time out. */
#define SETTLE_NS (30 * DFS_SECONDS)

static const struct {
    const char *text;
    bool names_host;
} descriptions[] = {
    [CONTROL_WAIT] = {"wait for etcd's members", false},
    [CONTROL_RECORD_ADDRESSES] = {"record the new addresses of control hosts", false},
    [CONTROL_PARK_MEMBER] = {"release the former address of the etcd member of ", true},
    [CONTROL_UPDATE_MEMBER] = {"update the address of the etcd member of ", true},
    [CONTROL_HAND_OVER] = {"move the metadata leadership away from ", true},
    [CONTROL_LEAD_ETCD] = {"move etcd's leadership to ", true},
    [CONTROL_REMOVE_MEMBER] = {"remove the etcd member of ", true},
    [CONTROL_KEEP_MEMBER] = {"keep the recovered etcd member of ", true},
    [CONTROL_REMOVE_STRAY] = {"remove an etcd learner that belongs to no control host", false},
    [CONTROL_DROP_HOST] = {"revoke the control host ", true},
    [CONTROL_ADD_LEARNER] = {"add an etcd learner for ", true},
    [CONTROL_RECORD_MEMBER] = {"record the etcd member of ", true},
    [CONTROL_PROMOTE_LEARNER] = {"promote the etcd learner of ", true},
    [CONTROL_COMMIT] = {"record that etcd is ready for the journal", false},
    [CONTROL_MOVE_JOURNAL] = {"move the journal to etcd", false},
    [CONTROL_RECORD_MOVE] = {"record that the journal is in etcd", false},
    [CONTROL_DEFRAGMENT] = {"defragment the etcd member of ", true},
    [CONTROL_CLEAR_ALARM] = {"clear etcd's NOSPACE alarm", false},
};

static enum dfs_status hand_over(const struct control_local *local, const struct control_hosts *hosts,
                                 struct dfs_why *ret_why)
{
    enum dfs_status status = DFS_UNAVAILABLE;

    for (int i = 0; i < hosts->count && status != DFS_OK; i++)
        if (control_serves(&hosts->at[i]))
            status = control_hand_over(local, hosts, i, ret_why);
    return status;
}

static enum dfs_status carry_out(const struct control_local *local, const struct control_hosts *hosts,
                                 const struct control_members *members, struct control_step step,
                                 struct dfs_why *ret_why)
{
    struct control_hosts next = *hosts;
    struct control_host *host = &next.at[step.host];

    switch (step.action) {
    case CONTROL_REST:
    case CONTROL_WAIT:
        return DFS_UNAVAILABLE;
    case CONTROL_HAND_OVER:
        return hand_over(local, hosts, ret_why);
    case CONTROL_MOVE_JOURNAL:
        return servers_move_journal(local, hosts, control_find_node(hosts, &local->node), ret_why);
    case CONTROL_PARK_MEMBER:
    case CONTROL_UPDATE_MEMBER:
    case CONTROL_LEAD_ETCD:
    case CONTROL_REMOVE_MEMBER:
    case CONTROL_REMOVE_STRAY:
    case CONTROL_ADD_LEARNER:
    case CONTROL_PROMOTE_LEARNER:
    case CONTROL_DEFRAGMENT:
    case CONTROL_CLEAR_ALARM:
        return etcd_admin_change(local, hosts, members, step, ret_why);
    case CONTROL_RECORD_ADDRESSES:
        break;
    case CONTROL_DROP_HOST:
        control_hosts_drop(&next, step.host);
        break;
    case CONTROL_RECORD_MEMBER:
        host->member = members->at[step.host].id;
        host->flags &= ~CONTROL_HOST_VOTER;
        if (host->member != 0 && !members->at[step.host].is_learner)
            host->flags |= CONTROL_HOST_VOTER;
        break;
    case CONTROL_KEEP_MEMBER:
        host->flags &= ~CONTROL_HOST_REPLACING;
        break;
    case CONTROL_COMMIT:
        next.flags |= CONTROL_COMMITTED;
        break;
    case CONTROL_RECORD_MOVE:
        next.flags |= CONTROL_MOVED;
        break;
    }
    return control_store_hosts(local, &next, ret_why);
}

static void note_failures(struct coordinator *coordinator, struct control_members *members)
{
    for (int i = 0; i < DFS_METADATA_MAX; i++) {
        const uint64_t down = members->at[i].is_healthy ? 0 : members->at[i].id;

        if (coordinator->down[i].member != down)
            coordinator->down[i].since = dfs_real_mono();
        coordinator->down[i].member = down;
        members->at[i].has_just_failed = down != 0 && dfs_real_mono() - coordinator->down[i].since < SETTLE_NS;
    }
}

/* `why` has what the observation has found. */
static enum dfs_status take(const struct control_local *local, const struct control_hosts *hosts,
                            const struct control_members *members, struct control_step step, struct dfs_why why,
                            struct dfs_why *ret_why)
{
    const char *name = descriptions[step.action].names_host ? hosts->at[step.host].name : "";
    const enum dfs_status status = carry_out(local, hosts, members, step, &why);

    if (status == DFS_OK)
        dfs_log(DFS_LOG_INFO, "step", "%s%s", descriptions[step.action].text, name);
    else
        dfs_why_set(ret_why, "%s%s: %s", descriptions[step.action].text, name, why.text);
    return status;
}

enum dfs_status coordinator_step(struct coordinator *coordinator, const struct control_local *local,
                                 const struct control_hosts *hosts, bool *ret_has_acted, struct dfs_why *ret_why)
{
    struct dfs_why why = {.text = "still in progress"};
    struct control_members members;

    etcd_admin_observe(local, hosts, &members, &why);
    if (members.is_known)
        note_failures(coordinator, &members);
    const struct control_step step = control_plan(hosts, &members);

    if (step.action == CONTROL_REST)
        return DFS_OK;
    const enum dfs_status status = take(local, hosts, &members, step, why, ret_why);

    *ret_has_acted = status == DFS_OK;
    return status;
}

enum dfs_status coordinator_free_space(const struct control_local *local, const struct control_hosts *hosts, int own,
                                       struct dfs_why *ret_why)
{
    struct dfs_why why = {.text = "the database is full, and its history is not compacted yet"};
    struct control_members members;

    if (!etcd_admin_is_full(local, &hosts->at[own]))
        return DFS_OK;
    etcd_admin_observe(local, hosts, &members, &why);
    const struct control_step step = control_plan_space(hosts, &members);

    if (step.action == CONTROL_REST || (step.action != CONTROL_WAIT && step.host != own))
        return DFS_OK;
    return take(local, hosts, &members, step, why, ret_why);
}
