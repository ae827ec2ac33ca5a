/* Whether this server is the primary or a secondary, and whether it may serve logins. */
#include "core/auth/registry_internal.h"

#include "core/env/derived.h"

#include <stdio.h>

/* A primary that has responded within this time is still running. */
#define RUNS_STILL_NS (3 * DFS_SECONDS)

/* The metadata leader connects once a second. */
#define QUIET_NS (3 * DFS_SECONDS)

/* As rank.heard_s: the copy is complete, but too old to serve logins. */
#define HEARD_LONG_AGO_S 1

/* Changes of the role ---------------------------------------------------------------------------------------------- */

void dfs_auth_role_trace(struct dfs_auth_registry *registry, const char *event)
{
    const struct dfs_auth_rank *rank = &registry->rank;
    const enum dfs_auth_role role = !registry->rank_known              ? DFS_AUTH_ROLE_UNKNOWN
                                    : rank->place == DFS_AUTH_FIRST    ? DFS_AUTH_ROLE_PRIMARY
                                    : rank->place == DFS_AUTH_REPLACED ? DFS_AUTH_ROLE_REPLACED
                                    : registry->is_promoting           ? DFS_AUTH_ROLE_PROMOTING
                                    : rank->heard_s == 0               ? DFS_AUTH_ROLE_COPYING
                                                                       : DFS_AUTH_ROLE_SECONDARY;

    dfs_derived_follow(registry->env, &dfs_auth_role_gate, &registry->traced_role, role, event);
}

void dfs_auth_role_save(struct dfs_auth_registry *registry, struct dfs_auth_rank rank)
{
    struct dfs_lines lines = {0};

    registry->rank_next = rank;
    registry->is_promoting = rank.place == DFS_AUTH_FIRST && registry->rank.place == DFS_AUTH_FOLLOWS;
    dfs_auth_rank_write(&rank, &lines);
    dfs_auth_store_save(&registry->rank_store, &lines);
}

/* Takes effect before it is on the disk, which may be full. */
static void step_down(struct dfs_auth_registry *registry)
{
    const uint64_t edition = dfs_auth_registry_whole_edition(registry);

    registry->rank.place = DFS_AUTH_FOLLOWS;
    registry->rank.changes = dfs_auth_edition_changes(edition);
    registry->rank.heard_s = edition != 0 ? HEARD_LONG_AGO_S : 0;
    dfs_trace_note(registry->env, DFS_OK, "another auth server is now the primary; continuing as a secondary");
}

static bool start_order(struct dfs_auth_registry *registry)
{
    const struct dfs_m_auth_order *order = &registry->order;
    const bool is_deposed = !order->is_primary && order->turn >= registry->rank.turn && registry->rank.is_managed;
    const bool steps_down = registry->rank.place == DFS_AUTH_FIRST && (is_deposed || registry->is_outranked);

    if (steps_down)
        step_down(registry);
    dfs_auth_role_trace(registry, registry->is_outranked ? "SUPERSEDED" : "auth_order");
    registry->is_outranked = false;
    struct dfs_auth_rank next = registry->rank;

    if (order->primary.port != 0) /* a server may be outranked before its first order */
        next.is_managed = order->is_managed;
    if (order->is_primary && order->recorded != 0 && order->turn > next.turn &&
        dfs_auth_registry_whole_edition(registry) >= order->recorded)
        next = (struct dfs_auth_rank){.place = DFS_AUTH_FIRST, .turn = order->turn, .is_managed = true};
    const bool probes = next.is_managed && registry->clock->now >= registry->probe_at;

    if (!steps_down && !probes && next.turn == registry->rank.turn && next.is_managed == registry->rank.is_managed)
        return false;
    dfs_auth_role_save(registry, next);
    dfs_auth_role_trace(registry, "auth_order");
    return true;
}

/* An operator promotes this server, because the primary is gone. */
static bool start_promote(struct dfs_auth_registry *registry, const struct auth_job *job)
{
    const struct dfs_auth_rank *rank = &registry->rank;
    const uint64_t now_s = dfs_auth_registry_now_s(registry);

    if (rank->place == DFS_AUTH_FIRST) {
        dfs_auth_registry_answer(registry, job->id, DFS_OK, NULL);
        return false;
    }
    if (rank->is_managed) {
        dfs_auth_registry_answer(
            registry, job->id, DFS_REFUSED,
            "cannot promote this auth server by hand: the metadata leader chooses the primary; see dfs status");
        return false;
    }
    if (rank->heard_s == 0 || !registry->accounts_loaded || !registry->keys_loaded) {
        dfs_auth_registry_answer(
            registry, job->id, DFS_REFUSED,
            "cannot promote this auth server: it has not yet copied all accounts and keys from the primary");
        return false;
    }
    if (registry->clock->mono - registry->heard_at < RUNS_STILL_NS) {
        dfs_auth_registry_answer(
            registry, job->id, DFS_REFUSED,
            "cannot promote this server while the primary auth server is running; stop the primary so that no "
            "change is lost, then retry in a few seconds");
        return false;
    }
    dfs_auth_role_save(
        registry, (struct dfs_auth_rank){.place = DFS_AUTH_FIRST, .turn = now_s > rank->turn ? now_s : rank->turn + 1});
    dfs_auth_role_trace(registry, "command");
    return true;
}

bool dfs_auth_role_start(struct dfs_auth_registry *registry, const struct auth_job *job)
{
    return job->is_order ? start_order(registry) : start_promote(registry, job);
}

void dfs_auth_refuse_directory(struct dfs_auth_registry *registry, enum dfs_status status, const char *words)
{
    registry->refused = status;
    (void)snprintf(registry->refused_words, sizeof registry->refused_words, "%s", words);
    registry->failure = registry->refused_words;
    dfs_trace_note(registry->env, status, registry->refused_words);
}

void dfs_auth_role_settle(struct dfs_auth_registry *registry)
{
    struct dfs_auth_rank *rank = &registry->rank;
    const bool follows = registry->config->follows;

    registry->rank_known = true;
    if (rank->is_managed) { /* the configuration may lag behind the orders */
        registry->order_at = registry->clock->mono;
        registry->quiet_until = dfs_time_add(registry->clock->now, QUIET_NS);
        registry->probe_at = dfs_time_add(registry->clock->now, PROBE_AGAIN_NS);
        return;
    }
    if (follows && (registry->rank_store.version == 0 || rank->place == DFS_AUTH_REPLACED)) {
        /* Its own accounts and keys count as an old copy. */
        rank->place = DFS_AUTH_FOLLOWS;
        rank->changes = registry->accounts_store.version + registry->keys_store.version;
        rank->heard_s = 0;
    } else if (!follows && !registry->config->only_commands && rank->place == DFS_AUTH_FOLLOWS) {
        dfs_auth_refuse_directory(
            registry, DFS_BAD_CONFIG,
            "the data directory belongs to a secondary auth server; set \"follow\" to the address "
            "of the primary");
    } else if (!follows && !registry->config->only_commands && rank->place == DFS_AUTH_REPLACED) {
        dfs_auth_refuse_directory(
            registry, DFS_BAD_CONFIG,
            "another auth server has replaced this one as primary; set \"follow\" to the new primary's address");
    }
}

void dfs_auth_role_end_replaced(struct dfs_auth_registry *registry)
{
    dfs_auth_refuse_directory(
        registry, DFS_SUPERSEDED,
        "another auth server has replaced this one as primary; set \"follow\" to the new primary's "
        "address and restart this server");
}

void dfs_auth_role_saved(struct dfs_auth_registry *registry)
{
    struct dfs_auth_rank next = registry->rank_next;

    if (registry->rank.place == DFS_AUTH_REPLACED) {
        dfs_auth_role_end_replaced(registry);
        return;
    }
    /* The primary may have answered while this was written. */
    if (next.place == DFS_AUTH_FOLLOWS && next.heard_s < registry->rank.heard_s)
        next.heard_s = registry->rank.heard_s;
    registry->rank = next;
    registry->is_promoting = false;
    dfs_auth_role_trace(registry, "disk");
}

void dfs_auth_role_name_primary(struct dfs_auth_registry *registry, const char *name)
{
    (void)snprintf(registry->elsewhere, sizeof registry->elsewhere,
                   "this auth server is a secondary of %.150s; change accounts and keys there",
                   name[0] != '\0' ? name : "another server");
}

/* How current the accounts are ------------------------------------------------------------------------------------- */

bool dfs_auth_registry_is_ready(const struct dfs_auth_registry *registry)
{
    return dfs_auth_is_loaded(registry) && !registry->stopping;
}

uint64_t dfs_auth_registry_edition(const struct dfs_auth_registry *registry)
{
    const struct dfs_auth_rank *rank = &registry->rank;

    return dfs_auth_edition(rank->turn, rank->place == DFS_AUTH_FOLLOWS
                                            ? rank->changes
                                            : registry->accounts_store.version + registry->keys_store.version);
}

uint64_t dfs_auth_registry_whole_edition(const struct dfs_auth_registry *registry)
{
    return dfs_auth_is_loaded(registry) && (registry->rank.place == DFS_AUTH_FIRST || registry->rank.heard_s != 0)
               ? dfs_auth_registry_edition(registry)
               : 0;
}

void dfs_auth_registry_heard(struct dfs_auth_registry *registry, dfs_time_ns mono, dfs_wall_ns wall)
{
    registry->heard_at = mono;
    registry->rank.heard_s = wall / DFS_SECONDS;
    dfs_auth_role_trace(registry, "synced");
}

dfs_duration_ns dfs_auth_registry_alone_ns(const struct dfs_auth_registry *registry)
{
    const struct dfs_auth_clock *clock = registry->clock;
    const dfs_wall_ns heard = registry->rank.heard_s * DFS_SECONDS;

    if (registry->rank.place == DFS_AUTH_FIRST)
        return 0;
    if (registry->rank.place == DFS_AUTH_REPLACED || heard == 0)
        return DFS_NEVER;
    /* The wall clock counts across restarts, and may be set back. The monotonic clock restarts. */
    const dfs_duration_ns by_wall = clock->wall > heard ? clock->wall - heard : 0;
    const dfs_duration_ns by_mono = clock->mono - registry->heard_at;

    return by_wall > by_mono ? by_wall : by_mono;
}

bool dfs_auth_registry_is_cut_off(const struct dfs_auth_registry *registry)
{
    return registry->rank.place == DFS_AUTH_FIRST && registry->rank.is_managed &&
           registry->clock->mono - registry->order_at >
               dfs_time_max(registry->config->follow_limit_ns, DFS_AUTH_LEASE_NS);
}

const char *dfs_auth_registry_keys_refusal(const struct dfs_auth_registry *registry)
{
    static const char no_copy[] = "this secondary auth server has not yet copied all accounts from the primary";
    const dfs_duration_ns alone_ns = dfs_auth_registry_alone_ns(registry);

    if (!dfs_auth_registry_is_ready(registry))
        return registry->failure != NULL                  ? registry->failure
               : registry->rank.place == DFS_AUTH_FOLLOWS ? no_copy
                                                          : "the auth server is loading its accounts; try again";

    if (registry->clock->now < registry->quiet_until && !registry->config->only_commands)
        return "the auth server is checking whether its accounts are current; try again";
    /* Without a lease there may be no leader, and none can start without the keys. */
    if (dfs_auth_registry_edition(registry) < registry->order.recorded && registry->clock->mono < registry->lease_until)
        return "this auth server lacks the latest account changes; see dfs status";
    if (dfs_auth_registry_is_cut_off(registry))
        return "this auth server has had no contact with the metadata leader for longer than follow_limit, and may no "
               "longer be the primary; check the control hosts";
    if (alone_ns <= registry->config->follow_limit_ns || registry->rank.place == DFS_AUTH_FIRST)
        return NULL;
    return alone_ns == DFS_NEVER || registry->rank.heard_s == HEARD_LONG_AGO_S ? no_copy
           : registry->rank.is_managed
               ? "this secondary auth server has had no contact with the primary for longer than follow_limit; "
                 "start the primary, or remove its host with: dfs control remove NAME"
               : "this secondary auth server has had no contact with the primary for longer than follow_limit; "
                 "start the primary, or promote this server with: dfs-auth promote";
}

const char *dfs_auth_registry_refusal(const struct dfs_auth_registry *registry)
{
    const char *refusal = dfs_auth_registry_keys_refusal(registry);
    const bool is_managed = registry->rank.is_managed || registry->order.is_managed; /* its disk may be full */

    if (refusal != NULL || !is_managed || registry->config->only_commands)
        return refusal;
    if (registry->order.has_wrong_clock)
        return "this auth server's clock differs from those of the other control hosts; see dfs status";
    return registry->clock->mono < registry->lease_until
               ? NULL
               : "no metadata leader confirms that this auth server's accounts are current; on a control host, run: "
                 "dfs status --config-dir /etc/dfs";
}
