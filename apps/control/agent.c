#include "apps/control/agent.h"

#include "apps/common/auth/stored_rank.h"
#include "apps/common/control/call.h"
#include "apps/common/control/moves.h"
#include "apps/common/daemon/orders.h"
#include "apps/common/daemon/rehearsal.h"
#include "apps/common/own_address.h"
#include "apps/control/certificates.h"
#include "apps/control/coordinator.h"
#include "apps/control/data_secrets.h"
#include "apps/control/etcd_admin.h"
#include "apps/control/etcd_process.h"
#include "apps/control/findings.h"
#include "apps/control/listener.h"
#include "apps/control/obstacles.h"
#include "apps/control/peer_ports.h"
#include "apps/control/replacement.h"
#include "apps/control/restored.h"
#include "apps/control/search.h"
#include "apps/control/servers.h"
#include "apps/control/wal_watch.h"
#include "core/base/mem.h"

#include <sys/stat.h>

#define NEXT_STEP_MS 50
#define BUSY_MS 500
#define QUIET_MS 3000
/* Rounds are frequent for so long after a change of the list. */
#define BUSY_NS (10 * DFS_SECONDS)
#define PEERS_EVERY_NS (5 * DFS_SECONDS)
#define RENEW_EVERY_NS (3600 * DFS_SECONDS)
/* A search may wait for a name server, so it is rare while the cluster has a leader. */
#define SEARCH_EVERY_NS (20 * DFS_SECONDS)
#define URGENT_SEARCH_EVERY_NS (2 * DFS_SECONDS)
/* An interface that is only being restarted has its address back by then. */
#define ADDRESS_PATIENCE_NS (5 * DFS_SECONDS)

struct agent {
    const char *directory;
    bool is_active; /* this is a control host, and `local` describes it */
    struct control_local local;
    struct listener *listener;
    struct etcd_process etcd;
    struct peer_ports ports;
    struct dfs_rehearsal *rehearsal; /* while it is active */
    struct wal_watch wal;
    pid_t wal_pid;        /* the etcd process that `wal` watches */
    struct stat etcd_dir; /* when that process started; zeros: unknown */
    struct dfs_obstacle obstacle;
    struct coordinator coordinator;
    struct control_hosts hosts;
    int own; /* this host in `hosts`, or -1 */
    bool is_removed;
    bool is_crl_current;
    dfs_time_ns busy_until;
    dfs_time_ns peers_at;
    dfs_time_ns renew_at;
    dfs_time_ns searched_at;
    dfs_time_ns lost_since; /* this host lacks its listed address; 0: it has it */
    struct findings findings;
    struct dfs_why other_etcd; /* what another agent has found about its member, in this round of ask_peers */
    struct dfs_why why;
};

/* Returns whether the task has succeeded. */
static bool report(struct agent *agent, enum task task, enum dfs_status status)
{
    return findings_note(&agent->findings, task, status, &agent->why);
}

static enum dfs_status reload_meta(struct agent *agent)
{
    return agent->local.is_witness
               ? DFS_OK
               : control_write_text(agent->directory, "meta.json" DFS_ORDER_RELOAD, "", &agent->why);
}

static enum dfs_status load(struct agent *agent)
{
    const enum dfs_status status = control_local_read(agent->directory, &agent->local, &agent->why);

    if (status != DFS_OK)
        return status;
    control_cached_hosts(agent->directory, &agent->hosts);
    agent->own = control_find_node(&agent->hosts, &agent->local.node);
    return DFS_OK;
}

/* etcd panics if it starts from a stale copy of its directory. */
static enum dfs_obstacle_kind review(void *ctx, enum dfs_obstacle_kind found, struct dfs_why *why)
{
    const struct agent *agent = ctx;
    struct control_local *next = dfs_alloc(sizeof *next);
    struct stat facts;

    if (found == DFS_OBSTACLE_NONE && agent->etcd_dir.st_ino != 0 &&
        control_local_read(agent->directory, next, why) == DFS_OK) {
        const struct control_path path = etcd_process_data_dir(next, agent->etcd.generation);

        dfs_why_set(why, "%s is not the directory that etcd is using, and may lack recent changes", path.text);
        if (stat(path.text, &facts) == 0 &&
            (facts.st_dev != agent->etcd_dir.st_dev || facts.st_ino != agent->etcd_dir.st_ino))
            found = DFS_OBSTACLE_START;
    }
    dfs_free(next);
    return found;
}

static enum dfs_status activate(struct agent *agent)
{
    enum dfs_status status = load(agent);

    /* The previous agent may have crashed just after it wrote a secret or a certificate. */
    if (status == DFS_OK)
        status = reload_meta(agent);
    if (status == DFS_OK && !agent->local.is_witness)
        status = listener_open(&agent->local, &agent->listener, &agent->why);
    if (status != DFS_OK)
        return status;
    agent->rehearsal = dfs_rehearsal_new(&(struct dfs_rehearsal_config){
        .program = "dfs-control", .option = "--config-dir", .path = agent->directory, .review = review, .ctx = agent});
    agent->is_active = true;
    agent->is_removed = false;
    agent->is_crl_current = false;
    agent->busy_until = dfs_time_add(dfs_real_mono(), BUSY_NS);
    dfs_log(DFS_LOG_INFO, "active", "this is the %s %s", agent->local.is_witness ? "witness" : "control host",
            agent->local.name);
    return DFS_OK;
}

static void deactivate(struct agent *agent)
{
    etcd_process_stop(&agent->etcd);
    listener_close(agent->listener);
    agent->listener = NULL;
    dfs_rehearsal_free(agent->rehearsal);
    agent->rehearsal = NULL;
    agent->is_active = false;
}

/* Learning the list ------------------------------------------------------------------------------------------------ */

static enum dfs_status adopt(struct agent *agent, const struct control_hosts *hosts)
{
    if (hosts->revision != agent->hosts.revision)
        agent->busy_until = dfs_time_add(dfs_real_mono(), BUSY_NS);
    if (hosts->revision != agent->hosts.revision || hosts->revoked_count != agent->hosts.revoked_count)
        agent->is_crl_current = false;
    agent->hosts = *hosts;
    agent->own = control_find_node(hosts, &agent->local.node);
    control_moves_apply(agent->directory, &agent->hosts);
    return control_write_json(agent->directory, CONTROL_HOSTS_FILE, control_hosts_to_json(&agent->hosts), &agent->why);
}

/* Older metadata was restored, but the hosts are still there. Repeated until the revision has caught up. */
static enum dfs_status reinstate(struct agent *agent, const struct control_hosts *older)
{
    struct control_hosts known = agent->hosts;

    known.revision = older->revision;
    known.leader = older->leader;
    agent->busy_until = dfs_time_add(dfs_real_mono(), BUSY_NS);
    dfs_why_set(&agent->why, "the metadata has an outdated list of control hosts");
    if (dfs_id_equal(&older->leader, &agent->local.node) &&
        control_store_hosts(&agent->local, &known, &agent->why) == DFS_OK)
        dfs_log(DFS_LOG_INFO, "hosts", "replaced an outdated list of control hosts");
    return DFS_OLDER_JOURNAL;
}

static enum dfs_status ask_leader(struct agent *agent)
{
    struct control_hosts hosts = agent->hosts;
    const enum dfs_status status = control_fetch_hosts(&agent->local, &hosts, &agent->why);

    if (status != DFS_OK)
        return status;
    return control_hosts_are_outdated(&hosts, &agent->hosts) ? reinstate(agent, &hosts) : adopt(agent, &hosts);
}

/* A restore gives the host at this address a new identity. Of its reply, only this host's revocation counts. */
static bool is_revoked_by_successor(struct control_route route)
{
    route.node = NULL;
    return control_ask_state(&route, nullptr, nullptr, nullptr) == DFS_FENCED;
}

/* A stored list may lack the revoked identities of its revision. */
static bool is_newer(const struct control_hosts *hosts, const struct control_hosts *known)
{
    return hosts->revision > known->revision ||
           (hosts->revision == known->revision && hosts->revoked_count > known->revoked_count);
}

/* Takes what another agent knows of this host's address and of the others'. */
static enum dfs_status compare_addresses(struct agent *agent, const struct control_hosts *theirs,
                                         const struct dfs_addr *present)
{
    search_suggest_all(&agent->hosts, theirs);
    if (agent->own < 0 || dfs_address_is_own(&agent->hosts.at[agent->own].etcd))
        return DFS_OK;
    const enum dfs_status status =
        control_moves_record(agent->directory, &agent->hosts.at[agent->own], present, &agent->why);

    control_moves_apply(agent->directory, &agent->hosts);
    return status;
}

static enum dfs_status ask_peer(struct agent *agent, const struct control_host *own, const struct control_host *peer)
{
    const struct control_route route = control_route_to(&agent->local, peer);
    const struct dfs_addr present = search_own_address(own, &route.to);
    const struct control_address_text address = control_address_text(present);
    CONTROL_SCOPED(state_reply) reply = {};
    uint32_t highest = 0;
    enum dfs_status status = DFS_OK;

    if (!agent->local.is_witness && (status = data_secrets_highest(&agent->local, &highest, &agent->why)) != DFS_OK)
        return status;
    const struct control_state_request ask = {
        .address = address.text, .highest_secret = {true, highest}, .obstacle = agent->obstacle.words};

    status = control_ask_state(&route, &ask, &reply, &agent->why);
    agent->is_removed |= status == DFS_FENCED || (status == DFS_UNREACHABLE && is_revoked_by_successor(route));
    if (status == DFS_OK && is_newer(&reply.list, &agent->hosts))
        status = adopt(agent, &reply.list);
    if (status == DFS_OK)
        status = compare_addresses(agent, &reply.list, &present);
    if (status == DFS_OK && !agent->local.is_witness && reply.secrets[0] != '\0')
        status = data_secrets_append(&agent->local, reply.secrets, &agent->why);
    if (reply.etcd_finding[0] != '\0')
        dfs_why_set(&agent->other_etcd, "on %s, %s", peer->name, reply.etcd_finding);
    return status;
}

static void explain_silence(struct agent *agent, const char *names)
{
    const struct dfs_why last = agent->why;

    dfs_why_set(&agent->why,
                "no response from the control hosts %.200s (%.150s); start them, or after a change of addresses, run "
                "dfs host reconnect",
                names, last.text);
}

/* The other agents have new data secrets. They also inform witnesses and removed hosts, as the leader does not. */
static enum dfs_status ask_peers(struct agent *agent, bool has_leader)
{
    const bool searches =
        dfs_real_mono() - agent->searched_at >= (has_leader ? SEARCH_EVERY_NS : URGENT_SEARCH_EVERY_NS);
    const struct control_hosts known = agent->hosts;
    const int own = agent->own;
    const struct control_host unlisted = {0};
    struct dfs_conf_text silent = {0};
    enum dfs_status result = DFS_OK;

    agent->other_etcd.text[0] = '\0';
    for (int i = 0; i < known.count && !agent->is_removed; i++) {
        if (i == own || !control_serves(&known.at[i]))
            continue;
        const enum dfs_status status = ask_peer(agent, own >= 0 ? &known.at[own] : &unlisted, &known.at[i]);

        if (status != DFS_OK)
            result = status;
        if (status != DFS_UNREACHABLE && status != DFS_TIMEOUT)
            continue;
        dfs_conf_text_add(&silent, "%s%s", silent.count > 0 ? ", " : "", known.at[i].name);
        if (own >= 0 && search_peer(&agent->local, &known, own, i, searches))
            agent->busy_until = dfs_time_add(dfs_real_mono(), BUSY_NS);
    }
    if (silent.count > 0)
        explain_silence(agent, silent.bytes);
    if (silent.count > 0 && searches)
        agent->searched_at = dfs_real_mono();
    if (result == DFS_OK)
        control_remove(agent->directory, CONTROL_HINT_FILE);
    (void)findings_note(&agent->findings, OTHER_ETCD, agent->other_etcd.text[0] == '\0' ? DFS_OK : DFS_UNAVAILABLE,
                        &agent->other_etcd);
    dfs_conf_text_close(&silent);
    agent->peers_at = dfs_time_add(dfs_real_mono(), PEERS_EVERY_NS);
    return result;
}

/* Addresses -------------------------------------------------------------------------------------------------------- */

static bool has_peers(const struct agent *agent)
{
    for (int i = 0; i < agent->hosts.count; i++)
        if (i != agent->own && control_serves(&agent->hosts.at[i]))
            return true;
    return false;
}

/* With peers, this host takes the address from which it has reached one of them. */
static enum dfs_status tend_address(struct agent *agent)
{
    char text[DFS_ADDRESS_TEXT_BYTES];

    control_moves_apply(agent->directory, &agent->hosts);
    if (agent->own < 0 || dfs_address_is_own(&agent->hosts.at[agent->own].etcd)) {
        if (agent->lost_since != 0)
            agent->renew_at = 0;
        agent->lost_since = 0;
        return DFS_OK;
    }
    const struct control_host *own = &agent->hosts.at[agent->own];

    if (agent->lost_since == 0)
        agent->lost_since = dfs_real_mono();
    agent->busy_until = dfs_time_add(dfs_real_mono(), BUSY_NS);
    if (!has_peers(agent) && dfs_real_mono() - agent->lost_since >= ADDRESS_PATIENCE_NS &&
        search_own_alone(&agent->local, own))
        return DFS_OK;
    dfs_why_set(&agent->why,
                "this host no longer has its address %s, and has not found another control host; "
                "run dfs host reconnect with the present address of one",
                dfs_address_print_ip(&own->etcd, text));
    return DFS_UNAVAILABLE;
}

/* The former addresses are needed until the journal and etcd have the new ones. */
static void forget_moves(const struct agent *agent)
{
    const struct control_hosts *hosts = &agent->hosts;
    struct control_members members;

    if (hosts->has_unrecorded_move || !control_has(agent->directory, CONTROL_MOVES_FILE))
        return;
    etcd_admin_observe(&agent->local, hosts, &members, NULL);
    for (int i = 0; i < hosts->count; i++)
        if (members.at[i].has_old_url || (hosts->at[i].member != 0 && !members.is_known))
            return;
    if (hosts->at[agent->own].member == 0 || members.at[agent->own].is_healthy)
        control_moves_forget(agent->directory, hosts);
}

/* This host -------------------------------------------------------------------------------------------------------- */

static enum dfs_status renew(struct agent *agent)
{
    if (dfs_real_mono() < agent->renew_at || !control_has(agent->directory, CONTROL_ETCD_CA) ||
        !certificates_are_due(&agent->local, &agent->hosts.at[agent->own]))
        return DFS_OK;
    const enum dfs_status status = certificates_renew(&agent->local, &agent->hosts, agent->own, &agent->why);

    if (status != DFS_OK)
        return status;
    if (!certificates_have_address(&agent->local, &agent->hosts.at[agent->own])) {
        dfs_why_set(&agent->why,
                    "the control host that signs this witness's certificate does not know its new address");
        return DFS_UNAVAILABLE;
    }
    if (certificates_are_due(&agent->local,
                             &agent->hosts.at[agent->own])) /* the signer has another clock, or is older */
        agent->renew_at = dfs_time_add(dfs_real_mono(), RENEW_EVERY_NS);
    dfs_log(DFS_LOG_INFO, "certificate", "renewed the certificate for etcd");
    return reload_meta(agent); /* etcd reads the file for each connection */
}

static void tend_etcd(struct agent *agent)
{
    if (!report(agent, ADDRESS, tend_address(agent)) || agent->lost_since != 0 || agent->own < 0)
        return;
    (void)report(agent, CERTIFICATE, renew(agent));
    if (!agent->is_crl_current && control_has(agent->directory, CONTROL_ETCD_CA))
        agent->is_crl_current = report(agent, CRL, certificates_revoke(&agent->local, &agent->hosts, &agent->why));
    (void)report(agent, ETCD, etcd_process_tend(&agent->etcd, &agent->local, &agent->hosts, agent->own, &agent->why));
}

static enum dfs_status announce_start(struct agent *agent)
{
    enum dfs_status status = DFS_UNAVAILABLE;

    if (!agent->local.is_witness && dfs_stored_rank(&agent->local.auth).heard_s == 0) {
        dfs_why_set(&agent->why,
                    "dfs-auth has not copied the accounts yet; check that it runs here and on the primary");
        return status;
    }
    for (int i = 0; i < agent->hosts.count && status != DFS_OK; i++) {
        const struct control_route route = control_route_to(&agent->local, &agent->hosts.at[i]);

        if (control_serves(&agent->hosts.at[i]))
            status = control_ask_started(&route, nullptr, nullptr, &agent->why);
    }
    return status;
}

static void retire(struct agent *agent)
{
    etcd_process_stop(&agent->etcd);
    if (!report(agent, START, servers_retire(&agent->local, &agent->why)))
        return;
    deactivate(agent);
    dfs_log(DFS_LOG_WARNING, "removed", "this control host was removed from the cluster; stopping its servers");
}

static void rehearse(struct agent *agent)
{
    const struct control_path data_dir = etcd_process_data_dir(&agent->local, agent->etcd.generation);

    if (agent->wal_pid != agent->etcd.pid) {
        agent->wal = (struct wal_watch){0};
        if (agent->etcd.pid == 0 || stat(data_dir.text, &agent->etcd_dir) != 0)
            agent->etcd_dir = (struct stat){0};
    }
    agent->wal_pid = agent->etcd.pid;
    const char *damage = agent->etcd.has_log ? wal_watch_step(&agent->wal, data_dir.text, dfs_real_mono()) : NULL;

    if (damage != NULL && agent->obstacle.kind == DFS_OBSTACLE_NONE)
        dfs_log(DFS_LOG_WARNING, "rehearsal", "etcd in %s cannot restart: %s", data_dir.text, damage);
    (void)dfs_rehearsal_tend(agent->rehearsal);
    agent->obstacle = damage != NULL ? dfs_obstacle_make(DFS_OBSTACLE_START, "etcd cannot restart: %s", damage)
                                     : *dfs_rehearsal_result(agent->rehearsal);
    if (!agent->local.is_witness)
        obstacles_report_own(agent->directory, agent->obstacle.words);
}

static unsigned reconcile(struct agent *agent)
{
    const struct control_local *local = &agent->local;
    const struct control_hosts *hosts = &agent->hosts;
    bool has_acted = false;

    tend_etcd(agent); /* there may be no leader without it */
    rehearse(agent);
    /* A host that has lost its address spends no time on calls to the leader's former one. */
    const bool is_current = !local->is_witness && agent->lost_since == 0 && report(agent, LIST, ask_leader(agent));

    if (!is_current || dfs_real_mono() >= agent->peers_at)
        (void)report(agent, PEERS, ask_peers(agent, is_current));
    if (agent->is_removed)
        retire(agent);
    if (agent->is_removed || agent->own < 0)
        return QUIET_MS;
    tend_etcd(agent);
    (void)report(agent, REPLACEMENT, replacement_tend(&agent->etcd, local, hosts, agent->own, &agent->why));
    if (agent->etcd.pid != 0)
        (void)report(agent, SPACE, coordinator_free_space(local, hosts, agent->own, &agent->why));
    if (control_is(&hosts->at[agent->own], DFS_HOST_JOINING))
        (void)report(agent, JOIN, announce_start(agent));
    if (is_current)
        (void)report(agent, AUTH, servers_tend_auth(local, hosts, agent->own, &agent->why));
    if (!local->is_witness)
        (void)report(agent, META, servers_tend_meta(local, hosts, agent->own, &agent->why));
    if (!local->is_witness)
        (void)report(agent, PORTS, peer_ports_check(&agent->ports, local, hosts, agent->own, &agent->why));
    if (is_current && dfs_id_equal(&hosts->leader, &local->node))
        (void)report(agent, PLAN, coordinator_step(&agent->coordinator, local, hosts, &has_acted, &agent->why));
    else if (is_current)
        agent->coordinator = (struct coordinator){0};
    if (is_current || local->is_witness)
        forget_moves(agent);
    if (has_acted)
        return NEXT_STEP_MS;
    return dfs_real_mono() < agent->busy_until ? BUSY_MS : QUIET_MS;
}

static bool is_idle(const char *directory)
{
    return !control_has(directory, CONTROL_HOST_FILE) || control_has(directory, CONTROL_REMOVED_FILE) ||
           control_has_external_etcd(directory);
}

static enum dfs_status check_start(struct agent *agent)
{
    enum control_etcd_mode mode = CONTROL_ETCD_OFF;
    struct control_etcd etcd;
    enum dfs_status status = load(agent);

    if (status == DFS_OK && agent->hosts.count == 0 &&
        (agent->local.is_witness || agent->local.meta.journal == DFS_JOURNAL_ETCD)) {
        dfs_why_set(&agent->why,
                    "%s/" CONTROL_HOSTS_FILE " is missing, damaged or unreadable; copy it from another control host",
                    agent->directory);
        return DFS_BAD_CONFIG;
    }
    agent->local.auth_listen.port = CONTROL_PORT_AGENT; /* the listener then takes any free port */
    if (status == DFS_OK && !agent->local.is_witness)
        status = listener_open(&agent->local, &agent->listener, &agent->why);
    if (status == DFS_OK && agent->own >= 0)
        status = etcd_process_prepare(&agent->local, &agent->hosts, agent->own, &mode, &etcd, &agent->why);
    if (status == DFS_OK && mode != CONTROL_ETCD_OFF)
        status = certificates_check(&agent->local, &agent->hosts.at[agent->own], &agent->why);
    return status;
}

enum dfs_status agent_check(const char *directory, struct dfs_why *ret_why)
{
    if (control_has(directory, CONTROL_RESTORED_FILE) || control_has(directory, CONTROL_REMOVED_FILE))
        return DFS_OK;
    if (!control_has(directory, CONTROL_HOST_FILE) && control_has(directory, CONTROL_ETCD_CA)) {
        dfs_why_set(ret_why, "%s/" CONTROL_HOST_FILE " is missing, so etcd would not be started", directory);
        return DFS_BAD_CONFIG;
    }
    struct agent *agent = agent_new(directory);
    const enum dfs_status status = is_idle(directory) ? DFS_OK : check_start(agent);

    *ret_why = agent->why;
    agent_free(agent);
    return status;
}

void agent_hurry(struct agent *agent)
{
    dfs_rehearsal_hurry(agent->rehearsal);
}

unsigned agent_round(struct agent *agent)
{
    const char *directory = agent->directory;
    unsigned pause_ms = BUSY_MS;

    if (control_has(directory, CONTROL_RESTORED_FILE) && !control_has_external_etcd(directory)) {
        deactivate(agent);
        (void)report(agent, START, restored_complete(directory, &agent->why));
    } else if (is_idle(directory)) {
        deactivate(agent);
    } else if (agent->is_active || report(agent, START, activate(agent))) {
        pause_ms = reconcile(agent);
    }
    findings_publish(&agent->findings, directory);
    return pause_ms;
}

struct agent *agent_new(const char *directory)
{
    struct agent *agent = dfs_alloc_zero(sizeof *agent);

    agent->directory = directory;
    return agent;
}

void agent_free(struct agent *agent)
{
    deactivate(agent);
    dfs_free(agent);
}
