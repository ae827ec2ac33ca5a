#include "core/auth/report.h"

/* The leader only replies, so a primary whose change waits for the other servers asks this often. */
#define WAITING_EVERY_NS (50 * DFS_MILLISECONDS)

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
    report->ordered_at = registry->clock->now;
    dfs_auth_registry_obey(registry, order, report->sent_at);
}

void dfs_auth_report_on_closed(struct dfs_auth_report *report, const struct dfs_link *wire)
{
    if (wire == report->wire)
        report->wire = NULL;
}

static bool differs(const struct dfs_m_auth_report *a, const struct dfs_m_auth_report *b)
{
    return a->is_primary != b->is_primary || a->is_managed != b->is_managed || a->edition != b->edition ||
           a->settled != b->settled || a->cannot_write != b->cannot_write ||
           (a->recorded != b->recorded && a->edition < a->recorded);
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
                                           .settled = report->followed->settled,
                                           .recorded = registry->order.recorded,
                                           .wall_s = dfs_auth_registry_now_s(registry),
                                           .misses_primary =
                                               registry->rank.place == DFS_AUTH_FOLLOWS &&
                                               registry->clock->mono - registry->heard_at > DFS_AUTH_LEASE_NS,
                                           .cannot_write = registry->cannot_write && registry->rank.is_managed};
    const bool is_waiting = !dfs_list_empty(&report->followed->held) &&
                            (registry->order.enforced < registry->order.recorded ||
                             (registry->order.quorum > 1 && registry->order.recorded < next.settled));
    const dfs_time_ns due = dfs_time_add(report->ordered_at, is_waiting ? WAITING_EVERY_NS : DFS_AUTH_REPORT_EVERY_NS);

    if (report->has_sent && registry->clock->now < due && !differs(&next, &report->sent))
        return due;
    report->has_sent = true;
    report->sent = next;
    report->sent_at = registry->clock->mono;
    report->awaits_order = true;
    dfs_link_send(report->wire, 0, DFS_MSG_AUTH_REPORT, &next);
    return DFS_NEVER;
}
