/*
 * webhook.h - the leader's part in sending problems to the setting webhook. Control agents do the sending.
 *
 * Each agent sends WEBHOOK every few seconds. The leader gives one of them a lease as the sender, and gives it to
 * another when that one is silent or cannot deliver. It also passes on the newest *ledger*, the list of the problems
 * that were sent, which it does not read. Every agent stores that, so a new leader soon has it again.
 */
#ifndef DFS_CORE_META_ADMIN_WEBHOOK_H
#define DFS_CORE_META_ADMIN_WEBHOOK_H

#include "core/meta/admin/checks_inside.h"
#include "core/meta/admit/finish.h"

/* Longer than an agent's round with a delivery that times out. */
#define META_WEBHOOK_LEASE_NS (20 * DFS_SECONDS)

/* SET_SETTING for this setting. */
struct meta_result meta_webhook_set(struct dfs_meta *meta, const struct meta_request *request,
                                    const struct dfs_m_set_setting *body);

void meta_check_webhook(const struct meta_saying *saying);

#endif
