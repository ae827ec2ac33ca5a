#include "core/wire/probe.h"

#include <string.h>

#define EVERY_NS (10 * DFS_SECONDS)
#define FIRST_NS (5 * DFS_SECONDS) /* a server that has just started has more urgent work */
#define FAILURES_MIN 3
#define LASTING_NS (14 * DFS_SECONDS)

void dfs_reach_note(struct dfs_reach *reach, enum dfs_status status, dfs_time_ns now)
{
    if (status == DFS_UNAVAILABLE) {
        if (reach->cause != DFS_TOO_LARGE)
            *reach = (struct dfs_reach){0};
        return;
    }
    if (reach->last == 0 || (status == DFS_OK) != (reach->failures == 0))
        reach->since = now;
    reach->failures = status == DFS_OK ? 0 : reach->failures + 1;
    reach->cause = status;
    reach->last = now;
}

bool dfs_reach_is_broken(const struct dfs_reach *reach)
{
    return reach->failures >= FAILURES_MIN && reach->last - reach->since >= LASTING_NS;
}

bool dfs_reach_is_steady(const struct dfs_reach *reach)
{
    return reach->failures == 0 && reach->last - reach->since >= LASTING_NS;
}

const char *dfs_reach_words(const struct dfs_reach *reach)
{
    return reach->cause == DFS_TOO_LARGE ? "cannot exchange large messages with" : "cannot open a new connection to";
}

void dfs_echo_send(struct dfs_link *link)
{
    char padding[DFS_ECHO_BYTES];

    memset(padding, '.', sizeof padding);
    dfs_link_send(link, 0, DFS_MSG_ECHO,
                  &(struct dfs_m_echo){.padding = {padding, sizeof padding}, .words = dfs_text_of("")});
}

void dfs_probe_aim(struct dfs_probe *probe, const struct dfs_probe_target *target, dfs_time_ns now)
{
    static const struct dfs_probe_target none;
    const struct dfs_probe_target *next = target != NULL ? target : &none;

    if (next->role == probe->target.role && dfs_addr_equal(&next->addr, &probe->target.addr) &&
        dfs_id_equal(&next->node, &probe->target.node))
        return;
    dfs_link_close(&probe->link);
    *probe = (struct dfs_probe){.target = *next, .due = now + FIRST_NS};
}

static void finish(struct dfs_probe *probe, enum dfs_status status, dfs_time_ns now)
{
    dfs_link_close(&probe->link);
    dfs_reach_note(&probe->reach, status, now);
    if (dfs_reach_is_broken(&probe->reach))
        probe->reported.kind = DFS_OBSTACLE_NONE;
    probe->has_echoed = probe->has_sent && status == DFS_OK;
    probe->has_sent = false;
    probe->due =
        now + (probe->reach.failures > 0 || probe->reported.kind != DFS_OBSTACLE_NONE ? DFS_PROBE_RETRY_NS : EVERY_NS);
}

dfs_time_ns dfs_probe_step(struct dfs_probe *probe, const struct dfs_env *env, struct dfs_links *links, dfs_time_ns now,
                           dfs_duration_ns connect_timeout_ns)
{
    const struct dfs_probe_target *target = &probe->target;

    if (target->role == DFS_ROLE_NONE)
        return DFS_NEVER;
    if (now < probe->due)
        return probe->due;
    if (probe->link.conn != 0) {
        finish(probe, probe->has_sent ? DFS_TOO_LARGE : DFS_TIMEOUT, now);
        return probe->due;
    }
    dfs_link_connect(&probe->link, env, NULL, links, &target->addr, target->role,
                     dfs_id_is_zero(&target->node) ? NULL : &target->node, probe);
    probe->due = now + dfs_probe_timeout(connect_timeout_ns);
    return probe->due;
}

static void send_large(struct dfs_probe *probe)
{
    probe->has_sent = true;
    dfs_echo_send(&probe->link);
}

static void on_open(struct dfs_probe *probe)
{
    if (probe->target.role == DFS_ROLE_AUTH && !probe->has_echoed)
        dfs_link_send(&probe->link, 0, DFS_MSG_KEYS_GET, &(struct dfs_m_keys_get){.reserved = DFS_WANTS_ECHO});
    else
        send_large(probe);
}

/* Any reply proves the path. */
static void on_recv(struct dfs_probe *probe, dfs_time_ns now)
{
    struct dfs_incoming in;
    const enum dfs_status status = dfs_link_take(&probe->link, &in);

    if (status == DFS_UNAVAILABLE)
        return;
    const struct dfs_m_echo *echo = status == DFS_OK && in.number == DFS_MSG_ECHO ? in.body : NULL;

    probe->reported = echo != NULL ? dfs_obstacle_received(echo->obstacle, echo->words) : (struct dfs_obstacle){0};
    if (echo != NULL && !probe->has_sent)
        send_large(probe);
    else
        finish(probe, DFS_OK, now);
}

bool dfs_probe_on_event(struct dfs_probe *probe, const struct dfs_event *event, dfs_time_ns now)
{
    if (event->net.user != probe)
        return false;
    if (event->kind == DFS_EV_OPEN) {
        dfs_link_opened(&probe->link, event->net.peer);
        on_open(probe);
    } else if (event->kind == DFS_EV_RECV) {
        on_recv(probe, now);
    } else {
        /* A server that closes an open connection is stopping, or has too many. */
        const enum dfs_status status = probe->link.open ? DFS_UNAVAILABLE : DFS_UNREACHABLE;

        dfs_link_closed(&probe->link);
        finish(probe, status, now);
    }
    return true;
}

void dfs_probe_close(struct dfs_probe *probe)
{
    dfs_link_closed(&probe->link);
}
