/* activities.h - the parts of the operator. Functions that take a console need the administrator's login. */
#ifndef DFS_SIM_OPERATOR_ACTIVITIES_H
#define DFS_SIM_OPERATOR_ACTIVITIES_H

#include "sim/operator/console.h"

/* reports.c: compares all reports with the disks. */
void sim_reports_check(struct sim_console *console);

/* resolve.c: checks drains, runs a deep check, and resolves the disputed blocks. */
void sim_resolve_check(struct sim_console *console);

/* commands.c: runs random commands on files, and invalid ones. */
void sim_commands_check(struct sim_console *console, uint32_t count);
/* 0 stops and restarts the metadata server, 1 crashes it, and 2 has it write a checkpoint. Others do nothing. */
void sim_commands_restart(struct sim_console *console, uint32_t how);

/* sparse.c: uses a sparse file. `has_trash`: no version expires meanwhile. */
void sim_sparse_check(struct sim_console *console, bool has_trash);

/* access.c: scopes, rate limits and join tokens. `joiner` must outlive the world. */
void sim_access_check(struct sim_console *console, struct sim_node *joiner);
void sim_access_set_user(struct sim_console *console, const char *user, const char *password, const char *scope);
/* false: clients ask a former primary auth server first, which does not know new accounts. */
bool sim_access_has_one_primary(const struct sim_run *run);

/* registry.c: random changes of accounts, gateways and access keys. It replaces the console's login. */
void sim_registry_check(struct sim_console *console);

/* catalog.c: so many random changes and listings of snapshots and schedules. */
void sim_catalog_check(struct sim_console *console, uint32_t count);

/* trash.c: so many random removals, restores and purges of directories and hard links. */
void sim_trash_check(struct sim_console *console, uint32_t count);

/* service.c: the scenario's `reboots` and `outages`. It logs in. */
struct sim_service *sim_service_check(struct sim_console *console);
void sim_service_free(struct sim_service *self); /* after the world; may be NULL */

/* machines.c */
bool sim_machines_share(const struct sim_node *a, const struct sim_node *b);
void sim_machines_working(const struct sim_run *run, struct sim_host_set *ret_set); /* the servers */
/* By this status, or by a request if it is NULL. */
bool sim_machine_is_safe(struct sim_console *console, const struct sim_node *node,
                         const struct dfs_m_health_done *health);

/* healer.c: the scenario's `heal`. The run is then at rest only when all servers work and no orphan is kept. */
struct sim_healer *sim_healer_new(struct sim_run *run); /* adds its listener */
void sim_healer_heal(struct sim_healer *healer, struct sim_run *run);
void sim_healer_free(struct sim_healer *healer); /* may be NULL */

/* shutdown.c: takes a backup, retires a data server and stops the cluster. */
void sim_shutdown_check(struct sim_console *console);

/* accounts.c: changes and uses accounts while the workload runs. */
struct sim_succession;
struct sim_accounts *sim_accounts_new(struct sim_run *run,
                                      const struct sim_succession *succession); /* adds its listener */
void sim_accounts_finish(struct sim_accounts *accounts);
void sim_accounts_free(struct sim_accounts *accounts);
/* On an auth server, this fault may bring older files back. */
bool sim_accounts_may_lose(const struct sim_fault *fault);

/* succession.c: checks handovers between the auth servers. Adds its listener; the caller frees it with dfs_free. */
struct sim_succession *sim_succession_new(struct sim_run *run);
/* Both servers are managed, so an acknowledged change holds for every login. false for NULL. */
bool sim_succession_is_enforced(const struct sim_succession *succession);

/* snapshots.c: works with snapshots while the workload runs. Adds its listener. */
struct sim_snapshotter *sim_snapshotter_new(struct sim_run *run);
void sim_snapshotter_free(struct sim_snapshotter *self); /* may be NULL */
/* For the final steps, if the scenario has snapshots. Before some steps, the first replaces one of a few snapshots of
 * the directory. No model learns of them, because they must not affect the live tree. The second deletes them. */
void sim_snapshots_rotate(struct sim_console *console, const char *path, uint32_t step);
void sim_snapshots_clear(struct sim_console *console, const char *path);

#endif
