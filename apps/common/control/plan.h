/*
 * plan.h - the control agent's decisions, as pure functions of what it observes.
 *
 * Each step changes one thing, and no decision depends on an earlier one. So an agent may crash, or another host may
 * take over, between any two steps.
 */
#ifndef DFS_APPS_COMMON_CONTROL_PLAN_H
#define DFS_APPS_COMMON_CONTROL_PLAN_H

#include "apps/common/control/etcd_program.h"
#include "apps/common/control/hosts.h"

/* Four times the largest journal (core/meta/failover/allowance.h). Only what is stored takes memory and disk space. */
#define CONTROL_ETCD_QUOTA_BYTES (UINT64_C(16) << 30)

struct control_member {
    uint64_t id; /* 0: this host has no member */
    bool is_learner;
    bool is_healthy; /* it responds, and has a leader */
    bool is_leader;
    bool has_just_failed;
    bool has_old_url;  /* its peer URL is not the host's present address */
    bool blocks_other; /* that URL is the present address of another host */
    bool is_full;      /* it reports the NOSPACE alarm, with which the whole cluster rejects writes */
    uint64_t applied;  /* its position in the Raft log */
    struct control_release release;
    uint64_t size_bytes;
    uint64_t used_bytes;
};

struct control_members {
    bool is_known;                              /* etcd's leader has listed them */
    struct control_member at[DFS_METADATA_MAX]; /* in the order of the hosts */
    uint64_t stray_learner;                     /* belongs to no host; 0: none */
};

enum control_action {
    CONTROL_REST,
    CONTROL_WAIT,
    CONTROL_RECORD_ADDRESSES,
    CONTROL_PARK_MEMBER, /* it gives up its peer URL, which another member needs */
    CONTROL_UPDATE_MEMBER,
    CONTROL_HAND_OVER, /* away from the host */
    CONTROL_LEAD_ETCD, /* the host becomes etcd's leader */
    CONTROL_REMOVE_MEMBER,
    CONTROL_KEEP_MEMBER, /* it was to be replaced, but works again */
    CONTROL_REMOVE_STRAY,
    CONTROL_DROP_HOST,
    CONTROL_ADD_LEARNER,
    CONTROL_RECORD_MEMBER,
    CONTROL_PROMOTE_LEARNER,
    CONTROL_COMMIT,
    CONTROL_MOVE_JOURNAL,
    CONTROL_RECORD_MOVE,
    CONTROL_DEFRAGMENT,
    CONTROL_CLEAR_ALARM
};

struct control_step {
    enum control_action action;
    int host; /* 0 if the action concerns none */
};

/* The next step of the agent on the metadata leader's host. */
struct control_step control_plan(const struct control_hosts *hosts, const struct control_members *members);

/* The next step out of a NOSPACE alarm. The agent of the step's host takes it, as there may be no metadata leader. */
struct control_step control_plan_space(const struct control_hosts *hosts, const struct control_members *members);

/* The oldest release among the members, which etcd's cluster works at; `installed` if no member has responded. */
struct control_release control_cluster_release(const struct control_members *members, struct control_release installed);

/* Whether a member of release `own` can join: etcd allows the cluster's minor version, and the next one. */
bool control_release_can_join(struct control_release own, struct control_release cluster);

/* Whether the healthy voters beside this host's member are a majority of etcd, both with that member and without it. */
bool control_has_majority_without(const struct control_hosts *hosts, const struct control_members *members, int host);

/* Before the list is COMMITTED, a primary without a member would create a second etcd cluster. */
bool control_member_is_replaceable(const struct control_hosts *hosts, const struct control_host *host);

/* Why this host must not be removed now; NULL: it may. */
const char *control_removal_obstacle(const struct control_hosts *hosts, const struct control_members *members,
                                     int host);

/* LOST: the member has voted and lost its data, so it must never run again. */
enum control_etcd_mode { CONTROL_ETCD_OFF, CONTROL_ETCD_NEW, CONTROL_ETCD_EXISTING, CONTROL_ETCD_LOST };

enum control_etcd_mode control_etcd_mode(const struct control_hosts *hosts, int host, bool has_data);

#endif
