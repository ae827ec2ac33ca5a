#include "apps/common/control/plan.h"

/* A member stalls while it is defragmented, so that must free at least this, and half of its file. */
#define WASTE_BYTES_MIN (UINT64_C(64) << 20)

/* An alarm that was cleared with less free space than this leaves would soon return. */
#define ROOMY_BYTES (CONTROL_ETCD_QUOTA_BYTES / 10 * 9)
/* etcd sends a snapshot to a member that is 5,000 entries behind. */
#define LAG_ENTRIES_MAX 1000

struct tally {
    int voters;
    int healthy;
    int any_healthy; /* an index */
};

static struct tally tally_without(const struct control_hosts *hosts, const struct control_members *members, int host)
{
    struct tally tally = {0};

    for (int i = 0; i < hosts->count; i++) {
        if (i == host || members->at[i].id == 0 || members->at[i].is_learner)
            continue;
        tally.voters++;
        if (members->at[i].is_healthy) {
            tally.healthy++;
            tally.any_healthy = i;
        }
    }
    return tally;
}

static bool is_committed(const struct control_hosts *hosts)
{
    return (hosts->flags & CONTROL_COMMITTED) != 0;
}

static bool wants_etcd(const struct control_hosts *hosts)
{
    int started = 0;

    for (int i = 0; i < hosts->count; i++)
        started += !control_is(&hosts->at[i], DFS_HOST_JOINING);
    return is_committed(hosts) || started >= CONTROL_HOSTS_MIN;
}

bool control_has_majority_without(const struct control_hosts *hosts, const struct control_members *members, int host)
{
    return members->is_known &&
           2 * tally_without(hosts, members, host).healthy > tally_without(hosts, members, -1).voters;
}

bool control_member_is_replaceable(const struct control_hosts *hosts, const struct control_host *host)
{
    return is_committed(hosts) && host->member != 0 && !control_is(host, CONTROL_HOST_LEAVING);
}

const char *control_removal_obstacle(const struct control_hosts *hosts, const struct control_members *members, int host)
{
    const struct tally rest = tally_without(hosts, members, host);
    const int leaving = control_find_flag(hosts, CONTROL_HOST_LEAVING);

    if (leaving >= 0 && leaving != host)
        return "another control host is still being removed; see dfs control list";
    if (!hosts->is_shared && control_find_node(hosts, &hosts->leader) == host)
        return "it has the only copy of the metadata; add control hosts until there are three";
    if (is_committed(hosts) && (!members->is_known || 2 * rest.healthy <= rest.voters))
        return "etcd would have no majority without it; "
               "first start or remove the hosts that dfs control list shows as down";
    return NULL;
}

static struct control_step step(enum control_action action, int host)
{
    return (struct control_step){action, host};
}

/* Stalling or removing etcd's leader would stall the cluster until the next election. */
static struct control_step as_follower(const struct control_hosts *hosts, const struct control_members *members,
                                       enum control_action action, int host)
{
    return members->at[host].is_leader ? step(CONTROL_LEAD_ETCD, tally_without(hosts, members, host).any_healthy)
                                       : step(action, host);
}

static struct control_step plan_removal(const struct control_hosts *hosts, const struct control_members *members,
                                        int host)
{
    if (control_removal_obstacle(hosts, members, host) != NULL)
        return step(CONTROL_WAIT, host);
    if (control_find_node(hosts, &hosts->leader) == host)
        return step(CONTROL_HAND_OVER, host);
    /* etcd stalls if it removes a member while a write to that member is still blocked. */
    if (is_committed(hosts) && members->at[host].has_just_failed)
        return step(CONTROL_WAIT, host);
    if (is_committed(hosts) && members->at[host].id != 0)
        return as_follower(hosts, members, CONTROL_REMOVE_MEMBER, host);
    return step(CONTROL_DROP_HOST, host);
}

/* It precedes growth, because etcd adds no learner while a voter is down. */
static struct control_step plan_replacement(const struct control_hosts *hosts, const struct control_members *members)
{
    struct control_step next = step(CONTROL_REST, 0);

    for (int i = 0; i < hosts->count; i++) {
        const struct control_member *member = &members->at[i];

        if (!control_is(&hosts->at[i], CONTROL_HOST_REPLACING) || hosts->at[i].member == 0)
            continue;
        if (member->id != hosts->at[i].member)
            return step(CONTROL_RECORD_MEMBER, i);
        if (member->is_healthy)
            return step(CONTROL_KEEP_MEMBER, i);
        if (!member->has_just_failed && control_has_majority_without(hosts, members, i))
            return step(CONTROL_REMOVE_MEMBER, i);
        next = step(CONTROL_WAIT, i);
    }
    return next;
}

/* etcd allows one learner at a time. */
static struct control_step plan_growth(const struct control_hosts *hosts, const struct control_members *members)
{
    if (members->stray_learner != 0)
        return step(CONTROL_REMOVE_STRAY, 0);
    for (int i = 0; i < hosts->count; i++) {
        const struct control_member *member = &members->at[i];

        if (member->id != 0 &&
            (member->id != hosts->at[i].member || member->is_learner == control_is(&hosts->at[i], CONTROL_HOST_VOTER)))
            return step(CONTROL_RECORD_MEMBER, i);
    }
    for (int i = 0; i < hosts->count; i++)
        if (members->at[i].is_learner)
            return step(members->at[i].is_healthy ? CONTROL_PROMOTE_LEARNER : CONTROL_WAIT, i);
    for (int i = 0; i < hosts->count; i++)
        if (hosts->at[i].member == 0 && !control_is(&hosts->at[i], DFS_HOST_JOINING | CONTROL_HOST_REPLACING))
            return step(CONTROL_ADD_LEARNER, i);
    return step(CONTROL_REST, 0);
}

static bool is_full(const struct control_members *members)
{
    for (int i = 0; i < DFS_METADATA_MAX; i++)
        if (members->at[i].is_full)
            return true;
    return false;
}

/* Many releases of etcd can corrupt a member that installs a snapshot while it is defragmented. */
static bool is_caught_up(const struct control_members *members, int host)
{
    for (int i = 0; i < DFS_METADATA_MAX; i++)
        if (members->at[i].applied > members->at[host].applied + LAG_ENTRIES_MAX)
            return false;
    return true;
}

struct control_step control_plan_space(const struct control_hosts *hosts, const struct control_members *members)
{
    struct control_step next = step(CONTROL_WAIT, 0);
    bool has_room = true;

    if (!is_full(members))
        return step(CONTROL_REST, 0);
    for (int i = 0; i < hosts->count && members->is_known; i++) {
        const struct control_member *member = &members->at[i];

        if (member->is_leader)
            next = step(CONTROL_CLEAR_ALARM, i);
        if (member->size_bytes < ROOMY_BYTES)
            continue;
        /* Otherwise etcd has yet to compact its history, which it does by itself. */
        if (member->used_bytes < ROOMY_BYTES && is_caught_up(members, i))
            return step(CONTROL_DEFRAGMENT, i);
        has_room = false;
    }
    return has_room ? next : step(CONTROL_WAIT, 0);
}

static struct control_step plan_upkeep(const struct control_hosts *hosts, const struct control_members *members)
{
    const struct tally all = tally_without(hosts, members, -1);
    const bool can_spare_one = all.healthy >= CONTROL_HOSTS_MIN && all.healthy == all.voters;

    if (!is_committed(hosts))
        return step(can_spare_one ? CONTROL_COMMIT : CONTROL_WAIT, 0);
    if (!hosts->is_shared && (hosts->flags & CONTROL_MOVED) == 0)
        return step(can_spare_one ? CONTROL_MOVE_JOURNAL : CONTROL_WAIT, 0);
    for (int i = 0; i < hosts->count && can_spare_one && !is_full(members); i++) {
        const struct control_member *member = &members->at[i];

        if (member->size_bytes >= member->used_bytes + WASTE_BYTES_MIN &&
            member->size_bytes >= 2 * member->used_bytes && is_caught_up(members, i))
            return as_follower(hosts, members, CONTROL_DEFRAGMENT, i);
    }
    return step(CONTROL_REST, 0);
}

/* etcd refuses a URL that another member has, as when two hosts have swapped their addresses. */
static struct control_step plan_addresses(const struct control_hosts *hosts, const struct control_members *members)
{
    if (hosts->has_unrecorded_move)
        return step(CONTROL_RECORD_ADDRESSES, 0);
    for (int i = 0; i < hosts->count; i++)
        if (members->at[i].blocks_other)
            return step(CONTROL_PARK_MEMBER, i);
    for (int i = 0; i < hosts->count; i++)
        if (members->at[i].has_old_url)
            return step(CONTROL_UPDATE_MEMBER, i);
    return step(CONTROL_REST, 0);
}

struct control_step control_plan(const struct control_hosts *hosts, const struct control_members *members)
{
    const int leaving = control_find_flag(hosts, CONTROL_HOST_LEAVING);

    if (hosts->is_shared && is_committed(hosts) && (hosts->flags & CONTROL_MOVED) == 0)
        return step(CONTROL_RECORD_MOVE, 0);
    const struct control_step addresses = plan_addresses(hosts, members);

    if (addresses.action != CONTROL_REST)
        return addresses;
    if (leaving >= 0)
        return plan_removal(hosts, members, leaving);
    if (!wants_etcd(hosts))
        return step(CONTROL_REST, 0);
    if (!members->is_known)
        return step(CONTROL_WAIT, 0);
    const struct control_step replacement = plan_replacement(hosts, members);

    if (replacement.action != CONTROL_REST)
        return replacement;
    const struct control_step growth = plan_growth(hosts, members);

    return growth.action != CONTROL_REST ? growth : plan_upkeep(hosts, members);
}

enum control_etcd_mode control_etcd_mode(const struct control_hosts *hosts, int host, bool has_data)
{
    const struct control_host *own = &hosts->at[host];

    if (has_data)
        return CONTROL_ETCD_EXISTING;
    if (own->member != 0)
        return control_is(own, CONTROL_HOST_VOTER) ? CONTROL_ETCD_LOST : CONTROL_ETCD_EXISTING;
    return wants_etcd(hosts) && !is_committed(hosts) && control_is(own, DFS_HOST_PRIMARY) ? CONTROL_ETCD_NEW
                                                                                          : CONTROL_ETCD_OFF;
}

struct control_release control_cluster_release(const struct control_members *members, struct control_release installed)
{
    struct control_release oldest = {0};

    for (int i = 0; i < DFS_METADATA_MAX; i++) {
        const struct control_release release = members->at[i].release;

        if (release.series != 0 && (oldest.series == 0 || release.series < oldest.series))
            oldest = release;
    }
    return oldest.series != 0 ? oldest : installed;
}

bool control_release_can_join(struct control_release own, struct control_release cluster)
{
    return own.series == cluster.series || own.series == cluster.series + 1;
}
