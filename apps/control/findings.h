/* findings.h - the agent's tasks that keep failing. It logs them, and lists them for dfs status and the status page. */
#ifndef DFS_APPS_CONTROL_FINDINGS_H
#define DFS_APPS_CONTROL_FINDINGS_H

#include "core/base/status.h"
#include "core/base/time.h"
#include "core/conf/text.h"

/* In the order in which findings are listed: causes before their effects. */
enum task {
    START,
    ADDRESS,
    REPLACEMENT,
    ETCD,
    PEERS,
    OTHER_ETCD,
    CERTIFICATE,
    CRL,
    SPACE,
    LIST,
    JOIN,
    AUTH,
    META,
    PORTS,
    PLAN,
    TASKS
};

struct findings {
    struct {
        dfs_time_ns warn_at; /* 0: the task succeeded last time */
        dfs_time_ns failed_at;
        bool is_warned;
        struct dfs_why why;
    } tasks[TASKS];
};

/* Notes the outcome of a task. `why` is read only after a failure. Returns whether it has succeeded. */
bool findings_note(struct findings *findings, enum task task, enum dfs_status status, const struct dfs_why *why);

/* Writes DFS_ORDER_FINDINGS (apps/common/daemon/orders.h), or removes it. */
void findings_publish(const struct findings *findings, const char *directory);

/* The published finding about this host's etcd member, or "". Any thread may call it. */
struct dfs_why findings_of_etcd(const char *directory);

#endif
