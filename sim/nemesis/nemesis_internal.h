/*
 * nemesis_internal.h - structs and functions that the files of this folder share. No other file includes it.
 */
#ifndef DFS_SIM_NEMESIS_NEMESIS_INTERNAL_H
#define DFS_SIM_NEMESIS_NEMESIS_INTERNAL_H

#include "sim/nemesis/nemesis.h"

#include "core/base/list.h"

/* How many earlier datagrams are kept for `replay` and `forge`. That is more than all heartbeats of twenty servers in a
 * minute. */
#define SIM_CAPTURES_MAX 4096

/* A fault of the scenario. */
struct sim_planned {
    struct sim_nemesis *nemesis;
    const struct sim_fault *fault;
    size_t index;
    uint64_t effect;        /* how often it had an effect */
    uint64_t trigger_seen;  /* how many of the events for which it waits have happened */
    uint64_t asked;         /* RANDOM: faults that its rate or count asks for */
    uint64_t applied;       /* RANDOM: faults that began */
    uint64_t passed_over;   /* RANDOM: faults that found no host */
    dfs_time_ns last_start; /* of the scenario; set at the end of the run */
    bool fired;
    struct sim_host_ref vacant;        /* of the kind NOBODY if it has named a role that no server had */
    struct dfs_why error;              /* the last one that an operator's command returned */
    struct sim_log_snapshot *snapshot; /* JOURNAL, PUT_BACK; NULL: not taken yet */
};

/* One host that an injection affects. */
struct sim_affected {
    uint32_t host;
    uint32_t life; /* the host's life at that time; effects that end with a life need no undoing in the next */
    sim_rule_id rules[DFS_DISK_VERB_COUNT];
    uint32_t rules_count;
    struct sim_disk *disk; /* the host's disk at that time */
    struct sim_disk *put;  /* START_ON: the disk that replaced it */
};

/* One time that a fault begins. Random faults begin many times. */
struct sim_injection {
    struct dfs_list link; /* in nemesis->injections */
    struct dfs_list rule; /* in nemesis->rules while it filters messages */
    struct sim_planned *plan;
    const struct sim_fault *fault; /* the plan's, or `drawn` */
    struct sim_fault drawn;
    dfs_time_ns at;  /* of the scenario */
    uint64_t key;    /* for its random draws; does not depend on its place among the faults */
    uint64_t effect; /* how often it had an effect, without the hits of disk rules in force */
    bool undone;
    struct sim_affected *affected;
    size_t affected_count;
    struct sim_host_set touched;
    struct sim_host_set ever_touched;
    dfs_time_ns ended_at; /* in the world's time; 0: not yet */
    sim_partition_id partition;
    sim_rule_id log_rules[SIM_METADATA_MAX]; /* JOURNAL */
    uint32_t log_rules_count;
    uint64_t seen; /* messages that matched its filter */
    uint64_t hits;
    struct sim_host_set from;
    struct sim_host_set to;
    bool from_any;
    bool to_any;
};

/* A copy of a disk, made for a later START_ON with an older disk. */
struct sim_disk_copy {
    const struct sim_planned *plan;
    uint32_t host;
    struct sim_disk *disk;
};

struct sim_capture {
    uint32_t from; /* host */
    uint32_t to;
    uint32_t message;
    uint32_t count;
    uint8_t bytes[DFS_DATAGRAM_BYTES_MAX];
};

struct sim_touch {
    uint32_t in_force;
    uint32_t gray;          /* of `in_force`: bad links that still let something through */
    dfs_time_ns last_end;   /* in the world's time; DFS_NEVER: never */
    dfs_time_ns started_at; /* when it last started, in the world's time */
};

/* The backups that were restored. All times are the world's, and 0 before the first restore. */
struct sim_restores {
    dfs_time_ns first_at;
    dfs_time_ns oldest_taken_at;
};

/* The operator's recoveries of a lost journal. */
struct sim_recovery {
    uint32_t pending;      /* that have not ended; they run one after another */
    uint32_t refused;      /* bits of the metadata servers that have refused in this round */
    uint32_t outdated;     /* those of them that named a server with newer changes */
    bool has_missed;       /* a server was down for a while in this round */
    bool forces;           /* this round uses --force */
    struct sim_node *node; /* on which the operator works; NULL: none */
};

struct sim_nemesis {
    struct sim_run *run;
    struct sim_fault_records *records;
    struct sim_etcd etcd;
    struct sim_planned *planned;
    size_t planned_count;
    struct dfs_list injections;
    struct dfs_list rules;
    struct sim_touch *touches; /* by host number */
    uint32_t hosts_count;
    uint32_t places_count;   /* the hosts, and the journal that several metadata servers share */
    struct dfs_list turns;   /* faults that affect their hosts one after another */
    struct dfs_list moments; /* times of random faults to come, and those that a new draw has replaced */
    bool has_job_ended;
    bool stopped;
    bool is_healed;
    bool calm;    /* sim_nemesis_calm */
    bool filters; /* some fault or trigger looks at messages */
    bool captures_on;
    struct sim_capture *captures;
    size_t captures_count;
    uint64_t captured;
    struct sim_host_set leavers;                    /* hosts that were told to leave and have not stopped yet */
    struct sim_node *copies_nodes[SIM_CLIENTS_MAX]; /* hosts made by `impersonate`; owned */
    size_t copies_count;
    dfs_time_ns
        outdated_until; /* until when metadata ran on an older copy of its disk, in the world's time; 0: it never did */
    struct sim_restores restores;
    bool copy_changed; /* it has changed files while it ran on that copy */
    struct sim_disk_copy *disk_copies;
    size_t disk_copies_count;
    struct sim_backups *backups;   /* NULL: no fault restores one */
    struct sim_control *control;   /* NULL: no fault has needed it */
    struct dfs_settings *settings; /* by host number; NULL: no fault has changed any */
    struct sim_recovery recovery;
};

/* Notes that metadata has changed a file. In nemesis_operators.c. */
void sim_nemesis_changed(struct sim_nemesis *nemesis);

/* nemesis.c */
void sim_injection_effect(struct sim_injection *injection, struct sim_host *host); /* counts one effect */
void sim_injection_touch(struct sim_injection *injection, uint32_t host);
/* Ends the injection now, if it has not ended before. */
void sim_injection_over(struct sim_injection *injection);

void sim_nemesis_message(struct sim_nemesis *nemesis, uint32_t number, struct sim_host *from, struct sim_host *to);

/* Begin and end the effects of a fault. In nemesis_apply.c. */
void sim_injection_begin(struct sim_injection *injection);
void sim_injection_end(struct sim_injection *injection);

struct sim_affected *sim_injection_affect(struct sim_injection *injection, uint32_t number);

/* Ends faults of these kinds that have no end of their own, because the host is up again or is not drained any more. */
void sim_nemesis_release(struct sim_nemesis *nemesis, uint32_t number, sim_fault_kinds kinds);
#define SIM_FAULTS_DOWN (UINT64_C(1) << SIM_FAULT_CRASH | UINT64_C(1) << SIM_FAULT_LEAVE)

/* Calls `each` for each host of `refs`, in order. */
void sim_injection_each_host(struct sim_injection *injection, const struct sim_host_refs *refs,
                             void (*each)(struct sim_injection *injection, uint32_t number, struct sim_host *host));

/* NULL: the injection has not affected this host. */
const struct sim_affected *sim_injection_affected(const struct sim_injection *injection, uint32_t number);

/* Walks over the faults of the same kind that are in force on the host, `injection` included. `after` NULL: returns the
 * first. Returns NULL at the end. */
const struct sim_injection *sim_injection_next_in_force(const struct sim_injection *injection, uint32_t number,
                                                        const struct sim_injection *after);

/* Faults that operators cause, and hosts without descriptors or memory. In nemesis_operators.c. */
void sim_injection_start_on(struct sim_injection *injection);
void sim_injection_start_on_end(struct sim_injection *injection);
void sim_injection_exhaust(struct sim_injection *injection, uint32_t number, struct sim_host *host);
void sim_injection_exhaust_end(struct sim_injection *injection, struct sim_affected *affected, struct sim_host *host);
void sim_injection_wrong_address(struct sim_injection *injection, uint32_t number, struct sim_host *host);
void sim_injection_wrong_address_end(struct sim_injection *injection, struct sim_affected *affected,
                                     struct sim_host *host);
void sim_injection_drain(struct sim_injection *injection, uint32_t number, struct sim_host *host);
void sim_injection_drain_end(struct sim_injection *injection);
void sim_injection_undrain(struct sim_injection *injection, uint32_t number, struct sim_host *host);

/* Called at time 0: schedules the backups and the copies of disks that later faults need. */
void sim_nemesis_backups(struct sim_nemesis *nemesis);

/* nemesis_backups.c. With a shared journal, a fault with `restored` uses a copy of the disk instead. */
void sim_backups_listen(struct sim_nemesis *nemesis);
void sim_backups_schedule_regular(struct sim_nemesis *nemesis); /* the scenario's operator.backups */
void sim_backups_free(struct sim_backups *backups);             /* NULL is fine */
bool sim_backup_is_restored_by(const struct sim_planned *plan);
void sim_backup_schedule(const struct sim_planned *plan);
bool sim_backup_is_complete(const struct sim_planned *plan);
struct sim_disk *sim_backup_unpack(const struct sim_planned *plan, const struct sim_node *node); /* onto a new disk */

/* nemesis_etcd.c */
/* A crash, pause or leave of a site, its end, and a restart, for the members that have hosts of their own. */
void sim_members_stop(struct sim_injection *injection);
void sim_members_update(struct sim_injection *injection);
void sim_members_restart(struct sim_injection *injection);
/* Moves each member to the group of its host, unless the partition names "journal". */
void sim_members_group(const struct sim_injection *injection, struct sim_host_set *groups);
/* Whether this `link` fault applies to the link between two places. A member uses the links of its host. */
bool sim_link_covers(const struct sim_injection *injection, uint32_t from, uint32_t to);

/* nemesis_config.c */
void sim_injection_configure(struct sim_injection *injection, uint32_t number, struct sim_host *host);

/* nemesis_control.c */
void sim_injection_set(struct sim_injection *injection);
void sim_injection_command(struct sim_injection *injection);
void sim_injection_quota(struct sim_injection *injection);
void sim_injection_quota_end(struct sim_injection *injection);
void sim_injection_control_hosts(struct sim_injection *injection);
void sim_injection_hand_over(struct sim_injection *injection, uint32_t number, struct sim_host *host);
void sim_injection_replace_mount(struct sim_injection *injection, uint32_t number, struct sim_host *host);
void sim_injection_clone_mount(struct sim_injection *injection, uint32_t number, struct sim_host *host);
void sim_injection_add_secret(struct sim_injection *injection, uint32_t number, struct sim_host *host);
void sim_nemesis_control_free(struct sim_nemesis *nemesis);

/* nemesis_roles.c */
/* As sim_host_refs_expand, but the roles add only the server that has the role now. */
void sim_nemesis_hosts_now(const struct sim_nemesis *nemesis, const struct sim_host_refs *refs,
                           struct sim_host_set *set);
/* Replaces the roles among the hosts that the fault affects. Returns whether there were any. */
bool sim_nemesis_resolve_roles(const struct sim_nemesis *nemesis, struct sim_fault *fault);

/* nemesis_recovery.c */
void sim_nemesis_recover(struct sim_nemesis *nemesis);

/* nemesis_journal.c */
void sim_injection_journal(struct sim_injection *injection);
void sim_injection_journal_end(struct sim_injection *injection);
uint64_t sim_injection_journal_hits(const struct sim_injection *injection); /* of rules in force */
void sim_nemesis_snapshots(struct sim_nemesis *nemesis); /* called at time 0: schedules those that later faults need */

/* nemesis_messages.c */
void sim_nemesis_observe(struct sim_nemesis *nemesis);
void sim_injection_filter(struct sim_injection *injection);
/* What it has hit so far while it is in force: disk operations of its rules, messages of its partition. Hits of rules and
 * partitions that have ended are counted in its effect. */
uint64_t sim_injection_hits(const struct sim_injection *injection);
/* A fault whose "count" ends within so many more hits is transient: retries get past it. */
#define SIM_TRANSIENT_HITS_MAX 16
/* The probability that no lasting fault drops such a message between these host numbers, or delays it by more than
 * `limit`. */
uint64_t sim_nemesis_passes_ppb(const struct sim_nemesis *nemesis, uint32_t number, uint32_t from, uint32_t to,
                                dfs_duration_ns limit);
void sim_injection_forge(struct sim_injection *injection);
void sim_injection_replay(struct sim_injection *injection);

/* nemesis_random.c */
void sim_planned_random(struct sim_planned *plan);
void sim_nemesis_moments_free(struct sim_nemesis *nemesis);

/* Begins a fault with "in_turn". In nemesis_turn.c. */
void sim_planned_in_turn(struct sim_planned *plan);
/* Whether the run ended before the last host had its turn. If so, *ret_why continues a sentence about the fault. */
bool sim_planned_turns_are_cut(const struct sim_planned *plan, struct dfs_why *ret_why);
void sim_nemesis_turns_free(struct sim_nemesis *nemesis);

/* A random draw of an injection. It depends on what the fault does, on its hosts and on its time. So removing another
 * fault changes nothing, and a recorded fault gets the same values. */
uint64_t sim_injection_draw(const struct sim_injection *injection, const char *purpose, uint64_t number,
                            uint64_t count);

/* A random draw of the nemesis itself, by purpose, fault and number. */
uint64_t sim_nemesis_draw(const struct sim_nemesis *nemesis, const char *purpose, size_t fault, uint64_t number,
                          uint64_t count);

struct sim_injection *sim_planned_fire(struct sim_planned *plan, const struct sim_fault *drawn);

/* nemesis_records.c. The run's listeners own the records. */
struct sim_fault_records *sim_fault_records_new(struct sim_run *run);
/* Why a fault that was injected has changed nothing all the same; NULL: it may have. */
const char *sim_planned_idle_words(const struct sim_planned *plan);
void sim_planned_note_start(const struct sim_planned *plan);

#endif
