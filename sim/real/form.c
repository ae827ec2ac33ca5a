#include "sim/real/form.h"

#include "core/env/env.h"
#include "sim/real/clients.h"
#include "sim/real/mounts.h"
#include "sim/scenario/roles.h"

#include <stdio.h>
#include <string.h>

static bool fault_is_real(const struct sim_fault *fault)
{
    switch ((int)fault->kind) {
    case SIM_FAULT_START_ON:
        return fault->disk == SIM_START_EMPTY && fault->starts <= 1;
    case SIM_FAULT_LEAVE:
    case SIM_FAULT_DRAIN:
    case SIM_FAULT_UNDRAIN:
    case SIM_FAULT_CRASH:
    case SIM_FAULT_RESTART:
    case SIM_FAULT_PAUSE:
    case SIM_FAULT_DROP:
        return true;
    case SIM_FAULT_PARTITION:
        return !fault->firewall && fault->mtu_bytes == 0;
    default:
        return false;
    }
}

/* Whether a partition may separate a metadata server from the journal. Fault sockets do not reach etcd connections. */
static bool cuts_journal(const struct sim_fault *fault, struct sim_host_counts counts)
{
    for (uint32_t leader = 0; fault->kind == SIM_FAULT_PARTITION && leader < sim_metas_count(counts); leader++) {
        const struct sim_roles roles = sim_roles_assumed(sim_metas_count(counts), leader);
        struct sim_fault resolved = *fault;
        struct sim_host_set groups[SIM_GROUPS_MAX];
        uint32_t with_journal = 0; /* bits of groups */
        uint32_t with_metadata = 0;

        (void)sim_roles_resolve_fault(&roles, &resolved);
        sim_host_groups_expand(resolved.groups, resolved.groups_count, counts, groups);
        for (uint32_t g = 0; g < resolved.groups_count; g++) {
            for (uint32_t i = 0; i < sim_journal_places(counts); i++)
                with_journal |= (uint32_t)sim_host_set_has(&groups[g], sim_host_journal(counts) + i) << g;
            for (uint32_t i = 0; i < roles.count; i++)
                with_metadata |= (uint32_t)sim_host_set_has(&groups[g], sim_host_meta(counts, i)) << g;
        }
        if (with_journal != 0 && with_metadata != 0 && __builtin_popcount(with_journal | with_metadata) > 1)
            return true;
    }
    return false;
}

/* The checkers of `calls` need each lookup and inode of the kernel, which only the simulated one reveals. */
static bool work_is_real(const struct sim_work *work)
{
    static const uint32_t kinds = 1u << SIM_OP_PUT | 1u << SIM_OP_GET | 1u << SIM_OP_STAT | 1u << SIM_OP_LIST |
                                  1u << SIM_OP_MOVE | 1u << SIM_OP_REMOVE | 1u << SIM_OP_READ | 1u << SIM_OP_EDIT |
                                  1u << SIM_OP_LOG | 1u << SIM_OP_UNTAR | 1u << SIM_OP_RSYNC | 1u << SIM_OP_DATABASE;

    if (work->sparse || work->if_absent || work->version != 0)
        return false;
    if (!work->is_mix)
        return (kinds >> work->kind & 1u) != 0 && work->token == SIM_TOKEN_GOOD;
    for (unsigned kind = 0; kind < SIM_OP_COUNT; kind++) {
        if (work->weights[kind] > 0 && (kinds >> kind & 1u) == 0)
            return false;
    }
    return true;
}

static bool affects_mount(const struct sim_fault *fault, const struct sim_scenario *scenario)
{
    const struct sim_host_counts counts = sim_scenario_hosts(scenario);
    struct sim_host_set groups[SIM_GROUPS_MAX];
    struct sim_host_set named = {{0}};
    bool affects = false;

    sim_host_refs_expand(&fault->hosts, counts, &named);
    sim_host_refs_expand(&fault->from, counts, &named);
    sim_host_refs_expand(&fault->to, counts, &named);
    sim_host_groups_expand(fault->groups, fault->groups_count, counts, groups);
    for (uint32_t i = 0; i < sim_scenario_mounts(scenario); i++) {
        affects |= sim_host_set_has(&named, 2 + counts.data + i);
        for (uint32_t g = 0; g < fault->groups_count; g++)
            affects |= sim_host_set_has(&groups[g], 2 + counts.data + i);
    }
    return affects;
}

/* Linux would resolve other paths to a file that the model knows by another name, or to one outside the mount. */
static bool is_canonical(const char *path)
{
    char enclosed[DFS_PATH_BYTES_MAX + 3];

    (void)snprintf(enclosed, sizeof enclosed, "/%s/", path);
    return strstr(enclosed, "//") == NULL && strstr(enclosed, "/./") == NULL && strstr(enclosed, "/../") == NULL;
}

static enum dfs_status check_mounts(const struct sim_scenario *scenario, struct dfs_why *ret_why)
{
    if (sim_scenario_mounts(scenario) >= SIM_CLIENTS_MAX) {
        dfs_why_set(ret_why, "--real supports at most %d mounts", SIM_CLIENTS_MAX - 1);
        return DFS_BAD_CONFIG;
    }
    if (scenario->cluster.libdfs) {
        dfs_why_set(ret_why, "--real does not support \"libdfs\"; remove it from \"cluster\"");
        return DFS_BAD_CONFIG;
    }
    if (scenario->cluster.mount.write_behind || scenario->cluster.mount.bursts > 0) {
        dfs_why_set(ret_why, "--real does not support the keys \"write_behind\" and \"bursts\"");
        return DFS_BAD_CONFIG;
    }
    if (scenario->cluster.mount.exercise > 0 || scenario->cluster.mount.unmount) {
        dfs_why_set(ret_why, "--real does not support the keys \"exercise\" and \"unmount\"");
        return DFS_BAD_CONFIG;
    }
    if (scenario->cluster.settings.durability == DFS_SETTING_DURABILITY_ASYNC) {
        dfs_why_set(ret_why, "--real does not support mounts with the durability \"async\"");
        return DFS_BAD_CONFIG;
    }
    for (size_t i = 0; i < scenario->faults_count; i++) {
        if (!affects_mount(&scenario->faults[i], scenario))
            continue;
        dfs_why_set(ret_why,
                    "line %u: --real does not support faults on a client with a mount; "
                    "name only servers (\"rest\" includes the clients)",
                    scenario->faults[i].line);
        return DFS_BAD_CONFIG;
    }
    for (size_t i = 0; i < scenario->works_count; i++) {
        const struct sim_work *work = &scenario->works[i];

        if (work->is_mix || work->kind < SIM_OP_PROGRAMS || is_canonical(work->path))
            continue;
        dfs_why_set(ret_why, "line %u: --real does not support \".\", \"..\" or empty names in a path on a mount",
                    work->line);
        return DFS_BAD_CONFIG;
    }
    return DFS_OK;
}

/* Whether the event logs of the daemons show this event. */
static bool is_logged(enum sim_event event)
{
    for (unsigned kind = 0; kind < DFS_TRACE_COUNT; kind++) {
        if (strcmp(dfs_trace_name((enum dfs_trace_kind)kind), sim_event_name(event)) == 0)
            return true;
    }
    return event == SIM_EVENT_FAILOVER;
}

/* A new leader logs no eviction for a data server that does not rejoin it. That needs a fault of each. */
static bool may_miss_evictions(const struct sim_scenario *scenario, const struct sim_host_refs *watched)
{
    const struct sim_host_counts counts = sim_scenario_hosts(scenario);
    const struct sim_roles roles = sim_roles_assumed(sim_metas_count(counts), 0);
    struct sim_host_set servers = {{0}};
    bool has_new_leader = false;
    bool has_absentee = false;

    sim_host_refs_expand(watched, counts, &servers);
    for (size_t i = 0; i < scenario->faults_count; i++) {
        struct sim_fault fault = scenario->faults[i];
        struct sim_host_set hosts = {{0}};

        if (fault.kind == SIM_FAULT_DRAIN || fault.kind == SIM_FAULT_UNDRAIN)
            continue;
        (void)sim_roles_resolve_fault(&roles, &fault);
        sim_host_refs_expand(&fault.hosts, counts, &hosts);
        has_absentee |= fault.kind == SIM_FAULT_PARTITION || fault.kind == SIM_FAULT_DROP;
        for (uint32_t k = 0; k < roles.count && (fault.kind != SIM_FAULT_PAUSE || roles.count > 1); k++)
            has_new_leader |= sim_host_set_has(&hosts, sim_host_meta(counts, k));
        for (uint32_t k = 2; k < 2 + counts.data; k++)
            has_absentee |= sim_host_set_has(&hosts, k) && (watched->count == 0 || sim_host_set_has(&servers, k));
    }
    return has_new_leader && has_absentee;
}

/* Describes an expectation that a real run cannot judge as the simulator does. NULL: it can. */
static const char *unsupported(const struct sim_scenario *scenario, const struct sim_expect *expect)
{
    const bool is_about_evictions = expect->kind == SIM_EXPECT_EVICTED || expect->kind == SIM_EXPECT_NEVER_EVICTED ||
                                    (expect->kind == SIM_EXPECT_EVENT && expect->event == SIM_EVENT_EVICTED);

    if (is_about_evictions && may_miss_evictions(scenario, &expect->hosts))
        return "about evictions if a metadata server fails too, because a new leader does not log them all";
    switch ((int)expect->kind) {
    case SIM_EXPECT_BALANCED:
        return "\"balanced\"";
    case SIM_EXPECT_CODED:
        return "\"coded\"";
    case SIM_EXPECT_DRAINED:
        return "\"drained\"";
    case SIM_EXPECT_MIRROR_LAG:
        return "\"mirror_lag\"";
    case SIM_EXPECT_REACHES:
        return "\"reaches\"";
    case SIM_EXPECT_VERIFIED:
        return "\"verified\"";
    case SIM_EXPECT_OPERATIONS:
        return expect->in_time ? "\"in_time\"; use \"within\"" : NULL;
    case SIM_EXPECT_LOST:
        return expect->path[0] != '\0' ? "\"lost\" with a path; specify the number of lost files instead" : NULL;
    case SIM_EXPECT_REPLICATED:
        if (expect->at_least_seen)
            return "\"replicated\" with \"at_least\"";
        return expect->all ? NULL : "\"replicated\" with a path; use \"all\"";
    case SIM_EXPECT_READABLE:
        if (expect->within_seen)
            return "\"readable\" with \"within\"";
        return expect->client.count > 0 ? "\"readable\" with a client, because all commands run on one host" : NULL;
    case SIM_EXPECT_EVENT:
        if (expect->event == SIM_EVENT_PUT_ACKNOWLEDGED)
            return expect->from_ns > 0 || expect->to_seen
                       ? "\"event\" for uploads with \"from\" or \"to\"; use \"operations\" instead"
                       : NULL;
        return is_logged(expect->event) ? NULL : "\"event\" for this event, because the daemons do not log it";
    default:
        return NULL;
    }
}

enum dfs_status sim_real_form(const struct sim_scenario *scenario, struct dfs_why *ret_why)
{
    for (size_t i = 0; i < scenario->cluster.owns_count; i++) {
        if (scenario->cluster.owns[i].protocol != 0 || scenario->cluster.owns[i].fast) {
            dfs_why_set(ret_why, "--real does not support the key \"%s\"",
                        scenario->cluster.owns[i].fast ? "fast" : "protocol");
            return DFS_BAD_CONFIG;
        }
        if (scenario->cluster.owns[i].machine[0] != '\0' || scenario->cluster.owns[i].stored_seen ||
            scenario->cluster.owns[i].other_bytes > 0) {
            dfs_why_set(ret_why, "--real does not support the keys \"machine\", \"stored\" and \"other\"");
            return DFS_BAD_CONFIG;
        }
        if (scenario->cluster.owns[i].joins_seen) {
            dfs_why_set(ret_why, "--real does not support data servers that start later (the key \"joins\")");
            return DFS_BAD_CONFIG;
        }
    }
    if (scenario->cluster.auth_handover || scenario->cluster.stream_pair) {
        dfs_why_set(ret_why, "--real does not support the key \"%s\"",
                    scenario->cluster.stream_pair ? "stream_pair" : "auth_handover");
        return DFS_BAD_CONFIG;
    }
    if (sim_scenario_is_migrated(scenario)) {
        dfs_why_set(ret_why, "--real creates only new clusters; remove the keys \"features\", \"acls\", \"packs\", "
                             "\"stream\" and \"erasure\"");
        return DFS_BAD_CONFIG;
    }
    if (scenario->cluster.block_files) {
        dfs_why_set(ret_why, "--real does not support the key \"block_files\"");
        return DFS_BAD_CONFIG;
    }
    if (scenario->cluster.colocated) {
        dfs_why_set(ret_why, "--real does not support the key \"colocated\"");
        return DFS_BAD_CONFIG;
    }
    if (scenario->cluster.one_address) {
        dfs_why_set(ret_why, "--real does not support the key \"one_address\"");
        return DFS_BAD_CONFIG;
    }
    if (scenario->cluster.holds.groups_count > 0 || scenario->cluster.holds.store[0] != '\0') {
        dfs_why_set(ret_why,
                    "--real does not support \"groups\" or \"store\" in \"holds\"; use \"files\" and \"file\"");
        return DFS_BAD_CONFIG;
    }
    const struct sim_holds_plan held = sim_holds_plan(scenario, 0);

    if (scenario->cluster.scale > 1 || scenario->cluster.holds.full_ppb > 0 || held.files > SIM_REAL_HELD_FILES_MAX ||
        (held.files > 0 &&
         (held.file_bytes > SIM_REAL_FILE_BYTES_MAX || held.files * held.file_bytes > SIM_REAL_HELD_BYTES_MAX))) {
        dfs_why_set(
            ret_why,
            "--real uploads the files of \"holds\", so it supports at most %d files, %d MB each and %d MB in all, "
            "and neither \"full\" nor \"scale\"",
            SIM_REAL_HELD_FILES_MAX, SIM_REAL_FILE_BYTES_MAX / 1000000, SIM_REAL_HELD_BYTES_MAX / 1000000);
        return DFS_BAD_CONFIG;
    }
    if (scenario->admin.status_ns > 0 || scenario->admin.accounts_ns > 0 || scenario->admin.commands > 0 ||
        scenario->admin.quotas > 0 || scenario->admin.lifecycle + scenario->admin.lifecycle_acls > 0 ||
        scenario->admin.snapshots_ns > 0 || scenario->admin.backups_ns > 0 || scenario->admin.reboots > 0 ||
        scenario->admin.shutdown) {
        dfs_why_set(ret_why, "--real does not support the key \"operator\"");
        return DFS_BAD_CONFIG;
    }
    if (scenario->cluster.auth > 1) {
        dfs_why_set(ret_why, "--real does not support a secondary auth server");
        return DFS_BAD_CONFIG;
    }
    for (size_t i = 0; i < scenario->faults_count; i++) {
        const struct sim_fault *fault = &scenario->faults[i];

        if (!fault_is_real(fault)) {
            dfs_why_set(ret_why,
                        "line %u: --real does not support the fault \"%s\" (only crash, restart, leave, pause, "
                        "partition, drop, drain, undrain, and start_on with an empty directory)",
                        fault->line, sim_fault_name(fault->kind));
            return DFS_BAD_CONFIG;
        }
        if (cuts_journal(fault, sim_scenario_hosts(scenario))) {
            dfs_why_set(ret_why,
                        "line %u: --real cannot separate a metadata server from the journal; put all metadata "
                        "servers and the journal in the same group (\"rest\" includes the journal)",
                        fault->line);
            return DFS_BAD_CONFIG;
        }
        if (fault->changes.count > 0) {
            dfs_why_set(ret_why, "line %u: --real does not support \"config\" in a fault", fault->line);
            return DFS_BAD_CONFIG;
        }
        if (fault->in_turn_seen) {
            dfs_why_set(ret_why, "line %u: --real does not support \"in_turn\"; write one fault per host", fault->line);
            return DFS_BAD_CONFIG;
        }
        if (fault->triggered) {
            dfs_why_set(ret_why,
                        "line %u: --real does not support faults triggered by an event (\"on\"); use a time (\"at\")",
                        fault->line);
            return DFS_BAD_CONFIG;
        }
    }
    if (scenario->script[0] != '\0' || scenario->s3.gateways > 0) {
        dfs_why_set(ret_why, "--real does not support \"%s\"", scenario->s3.gateways > 0 ? "s3" : "script");
        return DFS_BAD_CONFIG;
    }
    for (size_t i = 0; i < scenario->expects_count; i++) {
        const char *what = unsupported(scenario, &scenario->expects[i]);

        if (what != NULL) {
            dfs_why_set(ret_why, "line %u: --real does not support the expectation %s", scenario->expects[i].line,
                        what);
            return DFS_BAD_CONFIG;
        }
    }
    if (scenario->trees.runs > 0 || scenario->mirror.interval_ns > 0) {
        dfs_why_set(ret_why, "--real does not support \"%s\"", scenario->trees.runs > 0 ? "trees" : "mirror");
        return DFS_BAD_CONFIG;
    }
    for (size_t i = 0; i < scenario->works_count; i++) {
        if (work_is_real(&scenario->works[i]))
            continue;
        dfs_why_set(
            ret_why,
            "line %u: --real does not support this step (only put, get, stat, "
            "list, move, remove, read, edit, log, untar, rsync and database, with a valid token and without \"sparse\", \"if_absent\" or \"version\")",
            scenario->works[i].line);
        return DFS_BAD_CONFIG;
    }
    return sim_real_mounts_used(scenario) > 0 ? check_mounts(scenario, ret_why) : DFS_OK;
}
