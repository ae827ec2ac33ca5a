/*
 * services.h - backups, mirrors and gateways report their state, and the leader notices when they stop doing so.
 *
 * Every change of state is journaled, so the next leader knows it. A gateway's unchanged reports are not.
 */
#ifndef DFS_CORE_META_ADMIN_SERVICES_H
#define DFS_CORE_META_ADMIN_SERVICES_H

#include "core/meta/admit/admit.h"
#include "core/meta/state/services.h"

/* There is no limit for the cluster, which one account could use up. */
#define META_SERVICES_PER_ACCOUNT_MAX 256

/* Whether the service fails the check SERVICE_FAILED. */
bool meta_service_fails(const struct dfs_meta *meta, const struct dfs_w_service_entry *entry);

/* FORGET of a service: removes the entries of all accounts that have this name. */
struct meta_result meta_services_forget(struct dfs_meta *meta, const struct meta_peer *peer, struct dfs_text name);

/* The control hosts' scheduled backups are no longer expected. One that a timer runs returns with its next report. */
void meta_services_forget_nightly(struct dfs_meta *meta);

#endif
