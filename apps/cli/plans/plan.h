/*
 * plan.h - what dfs cluster init, dfs join, dfs host remove and dfs cluster restore decide.
 *
 * A command gathers facts without changing anything, gets a plan for them from a pure function, and applies its steps
 * in order. A repeated command therefore finds what is left to do. tests/unit/cli runs each function over all
 * combinations of its facts.
 */
#ifndef DFS_APPS_CLI_PLANS_PLAN_H
#define DFS_APPS_CLI_PLANS_PLAN_H

#include "apps/cli/admin/without.h"
#include "apps/cli/host/disks.h"
#include "apps/cli/setup/control_join.h"

struct plan_step {
    uint8_t action; /* from the enum of the command */
    uint8_t disk;   /* its position among the facts, if the action concerns one */
};

struct plan {
    enum dfs_status status; /* not OK: a refusal, which has no steps */
    bool is_misuse;         /* it is printed without the status, as a mistake on the command line */
    struct dfs_why why;
    int count;
    struct plan_step at[2 * HOST_DISKS_MAX + 4];
};

[[gnu::format(printf, 2, 3)]] struct plan plan_refusal(enum dfs_status status, const char *format, ...);
struct plan plan_misuse(struct plan refusal);
void plan_add(struct plan *plan, int action, int disk);
bool plan_has(const struct plan *plan, int action);

/* Prints a refusal, and returns the status. */
enum dfs_status plan_report(const struct plan *plan, const struct cli *cli, const char *what);

/* Refuses a disk that has the store of another cluster. A zero ID stands for a cluster that does not exist yet. */
struct plan plan_own_disks(const struct host_disks *disks, const struct dfs_id *cluster);

/* dfs cluster init ------------------------------------------------------------------------------------------------- */

struct init_facts {
    const char *config_dir;
    bool sets_up_host;     /* with --disk or --start */
    bool exists;           /* an earlier command has created the cluster */
    bool has_other_hosts;  /* that cluster has */
    bool adds_recommended; /* it was created without this option */
    bool adds_recipient;   /* or without this key for backups */
    bool has_secrets;      /* of a cluster, and not of an interrupted attempt */
    bool has_foreign_ca;   /* a CA without its key, as on a host that has joined */
    const struct host_disks *disks;
};

enum init_action : uint8_t { INIT_CREATE, INIT_SET_UP_DISK };

struct plan plan_init(const struct init_facts *facts);

/* dfs join --------------------------------------------------------------------------------------------------------- */

struct join_facts {
    bool declines_control;
    bool has_gateway_options;
    bool gives_name;
    bool controls_units; /* with --start under systemd */

    enum control_standing standing;
    bool was_joining; /* it has begun to become a control host */
    bool has_gateway;
    bool has_name; /* as a control host, or else in the name of a data server */
    const struct host_disks *disks;

    /* The agent's answer. After DENIED, the rest is unknown. */
    enum dfs_status offer;
    const char *denial;
    struct dfs_id cluster;
    bool admits_control;
    bool admits_gateway;
};

enum join_action : uint8_t { JOIN_ADD_CONTROL, JOIN_STOP_DISK, JOIN_SET_UP_DISK, JOIN_ADD_GATEWAY };

struct plan plan_join(const struct join_facts *facts);

/* dfs host remove -------------------------------------------------------------------------------------------------- */

struct removal_facts {
    bool forces;
    bool revokes;

    bool is_control;
    bool has_gateways;
    bool has_servers;
    bool is_running;    /* one of them has just sent a heartbeat */
    bool has_own_drain; /* this command, or an interrupted one, has marked some as draining */
    bool is_drained;    /* that drain has ended while the host ran */
    struct cli_without left;
};

enum removal_action : uint8_t {
    REMOVAL_DRAIN,
    REMOVAL_LEAVE_CONTROL,
    REMOVAL_UNDRAIN,
    REMOVAL_FORGET_GATEWAYS,
    REMOVAL_FORGET_SERVERS, /* they stay out until dfs join adopts their disks */
    REMOVAL_REVOKE_SERVERS
};

/* The host may die or return during any step, so the command applies only the first one, and plans again. */
struct plan plan_removal(const struct removal_facts *facts);

/* dfs cluster restore ---------------------------------------------------------------------------------------------- */

struct restore_facts {
    const char *config_dir;
    bool is_confirmed; /* with --yes */
    bool can_ask;

    /* If the archive is of a cluster of dfs local, only these count. */
    bool is_local;
    bool has_standbys;
    bool is_running;

    bool has_ca;
    bool has_other_ca;
    bool was_interrupted; /* so its stores have never been used */
    bool is_configured;   /* as a control host, and not by that attempt */
    const char *secret;   /* a file with a secret that the archive lacks, or nullptr */
    const char *locked;   /* the directory of a store that is in use, or nullptr */
    const char *filled;   /* that of one with files, or nullptr */
    const char *obstacle; /* why the former files cannot be set aside, or nullptr */
};

enum restore_action : uint8_t {
    RESTORE_CONFIRM,
    RESTORE_SET_ASIDE,      /* a former control host's files; nothing is deleted */
    RESTORE_REPLACE_STORES, /* those of dfs local, which are set aside too */
    RESTORE_WRITE           /* it deletes whatever is left in the stores */
};

struct plan plan_restore(const struct restore_facts *facts);

#endif
