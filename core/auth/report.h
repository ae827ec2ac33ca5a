/*
 * report.h - reports this server's role and edition to the metadata leader, and passes its orders to the registry.
 *
 * Only the newest connection counts, and each report waits for its order. The leader confirms its leadership after it
 * has received the report, so no order is older than the one before it.
 */
#ifndef DFS_CORE_AUTH_REPORT_H
#define DFS_CORE_AUTH_REPORT_H

#include "core/auth/followed.h"

struct dfs_auth_report {
    struct dfs_auth_followed *followed;
    struct dfs_link *wire; /* NULL: no leader is connected */
    bool awaits_order;
    bool has_sent; /* on this connection */
    struct dfs_m_auth_report sent;
    dfs_time_ns sent_at;    /* monotonic */
    dfs_time_ns ordered_at; /* by clock->now */
};

void dfs_auth_report_init(struct dfs_auth_report *report, struct dfs_auth_followed *followed);

/* A metadata server asks for reports. The caller keeps `wire` until it calls dfs_auth_report_on_closed. */
void dfs_auth_report_begin(struct dfs_auth_report *report, struct dfs_link *wire);
void dfs_auth_report_on_order(struct dfs_auth_report *report, const struct dfs_link *wire,
                              const struct dfs_m_auth_order *order);
/* Harmless for other connections. */
void dfs_auth_report_on_closed(struct dfs_auth_report *report, const struct dfs_link *wire);

/* Call it in every step. Returns the next deadline, by clock->now. */
dfs_time_ns dfs_auth_report_step(struct dfs_auth_report *report);

#endif
