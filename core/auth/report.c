#include "core/auth/report.h"

void dfs_auth_report_init(struct dfs_auth_report *report, struct dfs_auth_followed *followed)
{
    report->followed = followed;
}

void dfs_auth_report_begin(struct dfs_auth_report *report, struct dfs_link *wire)
{
    *report = (struct dfs_auth_report){.followed = report->followed, .wire = wire};
}

void dfs_auth_report_on_order(struct dfs_auth_report *report, const struct dfs_link *wire,
                              const struct dfs_m_auth_order *order)
{
    struct dfs_auth_registry *registry = report->followed->registry;

    if (wire != report->wire || !report->awaits_order || registry->stopping ||
        registry->rank.place == DFS_AUTH_REPLACED)
        return;
    report->awaits_order = false;
    report->due = dfs_time_add(registry->clock->now, DFS_AUTH_REPORT_EVERY_NS);
    dfs_auth_registry_obey(registry, order);
}

void dfs_auth_report_on_closed(struct dfs_auth_report *report, const struct dfs_link *wire)
{
    if (wire == report->wire)
        report->wire = NULL;
}

static bool differs(const struct dfs_m_auth_report *a, const struct dfs_m_auth_report *b)
{
    return a->is_primary != b->is_primary || a->is_managed != b->is_managed || a->edition != b->edition ||
           a->settled != b->settled;
}

dfs_time_ns dfs_auth_report_step(struct dfs_auth_report *report)
{
    const struct dfs_auth_registry *registry = report->followed->registry;

    /* While an order is being written, the rank is about to change. */
    if (report->wire == NULL || report->awaits_order || !registry->rank_known || registry->is_obeying)
        return DFS_NEVER;
    const struct dfs_m_auth_report next = {.is_primary = registry->rank.place == DFS_AUTH_FIRST,
                                           .is_managed = registry->rank.is_managed,
                                           .turn = registry->rank.turn,
                                           .edition = dfs_auth_registry_whole_edition(registry),
                                           .settled = report->followed->settled};

    if (registry->clock->now < report->due && !differs(&next, &report->sent))
        return report->due;
    report->sent = next;
    report->awaits_order = true;
    dfs_link_send(report->wire, 0, DFS_MSG_AUTH_REPORT, &next);
    return DFS_NEVER;
}
