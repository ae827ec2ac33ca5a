#include "apps/cli/host/progress.h"

#include "apps/cli/host/gateway.h"
#include "apps/common/control/call.h"
#include "apps/common/control/offer.h"
#include "apps/common/daemon/data_dir.h"
#include "apps/common/daemon/orders.h"
#include "apps/common/os/waiting.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define POLL_US 500000
/* etcd accepts one new member every five seconds, and a new standby first fetches all metadata. */
#define PATIENCE_NS (300 * DFS_SECONDS)
/* For a cause that time does not remove, such as a closed port or a server that exits. */
#define SHORT_PATIENCE_NS (30 * DFS_SECONDS)

/* What the host still lacks. */
struct lack {
    struct dfs_why why; /* "": nothing */
    bool is_lasting;
    bool is_final; /* waiting is useless */
};

struct waiter {
    const struct host_roles *roles;
    const struct dfs_addr *agent;
    int control_hosts;
};

/* The host asks with the certificate of one of its servers. */
static enum dfs_status ask(const struct waiter *waiter, const struct control_progress_request *request,
                           struct control_progress_reply *ret_reply, struct dfs_why *ret_why)
{
    const struct host_roles *roles = waiter->roles;
    char file[HOST_DISK_NAME_BYTES + sizeof ".json"] = "meta.json";
    enum dfs_role role = DFS_ROLE_META;
    struct dfs_daemon_config config;
    struct dfs_conf_error error;

    if (!roles->is_control) {
        (void)snprintf(file, sizeof file, "%s.json", roles->disks->at[0].name);
        role = DFS_ROLE_DATA;
    }
    const enum dfs_status status = dfs_config_read(control_path(roles->config_dir, file).text, role, &config, &error);
    const struct control_route route = {.ca.path = config.ca,
                                        .certificate.path = config.certificate,
                                        .key.path = config.key,
                                        .to = *waiter->agent,
                                        .timeout_ns = CONTROL_COMMAND_NS};

    if (status == DFS_OK)
        return control_ask_progress(&route, request, ret_reply, ret_why);
    dfs_why_set(ret_why, "%s", error.text);
    return status;
}

static void judge_disk(const struct host_disk *disk, const struct dfs_id *node,
                       const struct control_progress_reply *reply, struct lack *lack)
{
    char id[DFS_ID_TEXT_BYTES];

    dfs_id_print(node, id);
    const struct control_server_state *server = control_server_state_at(&reply->servers, id);

    if (control_flag_at(&reply->revoked, id) != nullptr) {
        dfs_why_set(&lack->why, OFFER_WORDS_REVOKED_DISK, disk->path);
        lack->is_final = true;
    } else if (server == nullptr || server->stopped) {
        dfs_why_set(&lack->why,
                    "the data server of %.80s has not joined; see journalctl -u dfs-data@%s. Open the metadata port "
                    "for TCP and UDP, or after a restore, run dfs host reconnect",
                    disk->path, disk->name);
    } else if (!server->reached) {
        dfs_why_set(&lack->why, "the cluster cannot connect to this host's data server at %s; open that port",
                    server->address);
        lack->is_lasting = true;
    } else if (strcmp(server->state, dfs_node_state_name(DFS_NODE_ACTIVE)) != 0 &&
               strcmp(server->state, dfs_node_state_name(DFS_NODE_DRAINING)) != 0) {
        dfs_why_set(&lack->why, "the data server of %.150s is %s", disk->path, server->state);
    }
}

/* A host with a trouble of its own is not waited for. */
static void judge_standbys(const struct control_progress_reply *reply, struct lack *lack)
{
    for (const struct control_host *host = reply->list.at; host < reply->list.at + reply->list.count; host++) {
        const bool is_sound = control_serves(host) && control_text_at(&reply->troubles, host->name) == nullptr;

        if (is_sound && !host->has_metadata) {
            dfs_why_set(&lack->why, "the metadata server of %s does not have the metadata yet", host->name);
            return;
        }
    }
}

/* With three hosts, the join is complete only when there is failover. */
static void judge_control(struct waiter *waiter, const struct control_progress_reply *reply, struct lack *lack)
{
    CONTROL_SCOPED(identity) own = control_load_identity(waiter->roles->config_dir, CONTROL_HOST_FILE);
    const struct control_hosts *hosts = &reply->list;
    const int at = control_find_name(hosts, own.name);
    const char *const *trouble = control_text_at(&reply->troubles, own.name);

    waiter->control_hosts = hosts->count == 0;
    for (int i = 0; i < hosts->count; i++)
        waiter->control_hosts += !control_is(&hosts->at[i], DFS_HOST_JOINING);
    const bool wants_etcd = waiter->control_hosts >= CONTROL_HOSTS_MIN || (hosts->flags & CONTROL_COMMITTED) != 0;

    if (hosts->count == 0) /* the first host */
        return;
    lack->is_lasting = control_has_trouble(&reply->troubles, own.name, CONTROL_TROUBLE_DOWN);
    if (at < 0 || control_is(&hosts->at[at], DFS_HOST_JOINING))
        dfs_why_set(&lack->why, "the cluster does not list this control host as started");
    else if (lack->is_lasting)
        dfs_why_set(&lack->why, "the cluster cannot connect to this host's dfs-control; open the ports %u to %u",
                    hosts->at[at].auth.port - CONTROL_PORT_PEER, hosts->at[at].meta.port);
    else if (wants_etcd && !control_is(&hosts->at[at], CONTROL_HOST_VOTER))
        dfs_why_set(&lack->why, "this host is not a voting member of etcd yet");
    else if (wants_etcd && (!hosts->is_shared || !hosts->at[at].has_metadata))
        dfs_why_set(&lack->why, "this host's metadata server does not have the metadata yet");
    else if (trouble != nullptr)
        dfs_why_set(&lack->why, "this control host is %s", *trouble);
    else if (wants_etcd)
        judge_standbys(reply, lack);
}

static struct lack find_lack(struct waiter *waiter)
{
    const struct host_roles *roles = waiter->roles;
    const struct host_disks *disks = roles->disks;
    json_auto_t *missing = host_units_missing(roles);
    struct dfs_id nodes[HOST_DISKS_MAX] = {};
    const struct control_progress_request request = {.nodes = {nodes, (size_t)disks->count},
                                                     .control = roles->is_control};
    CONTROL_SCOPED(progress_reply) reply = {};
    struct lack lack = {.why.text = ""};

    for (int i = 0; i < disks->count; i++)
        (void)dfs_data_dir_owner(disks->at[i].path, &nodes[i]);
    if (json_array_size(missing) > 0) {
        dfs_why_set(&lack.why, "a server is not running (%s); see its log with journalctl",
                    json_string_value(json_array_get(missing, 0)));
        lack.is_lasting = true;
    } else if ((roles->is_control || disks->count > 0) && ask(waiter, &request, &reply, &lack.why) == DFS_OK) {
        if (roles->is_control)
            judge_control(waiter, &reply, &lack);
        for (int i = 0; i < disks->count && lack.why.text[0] == '\0'; i++)
            judge_disk(&disks->at[i], &nodes[i], &reply, &lack);
    }
    if (lack.why.text[0] == '\0' && roles->is_gateway && !host_gateway_answers(roles->config_dir, "/readyz"))
        dfs_why_set(&lack.why, "the gateway is not ready; see journalctl -u dfs-s3");
    return lack;
}

static enum dfs_status give_up(const struct host_roles *roles, const struct lack *lack)
{
    char *findings = dfs_order_findings(control_path(roles->config_dir, "meta.json").text);
    struct dfs_why why;

    if (findings != NULL)
        (void)fprintf(stderr, "dfs: this host's agent reports: %s\n",
                      cli_shown(strtok_r(findings, "\n", &(char *){NULL}), (char[CLI_SHOWN_BYTES]){0}));
    dfs_free(findings);
    dfs_why_set(&why, "this host is set up, but does not work yet: %s. Then repeat this command", lack->why.text);
    return cli_fail("JOIN", DFS_UNAVAILABLE, why.text);
}

static enum dfs_status await(struct waiter *waiter)
{
    const dfs_time_ns began = dfs_real_mono();
    dfs_time_ns reported_at = began;
    dfs_time_ns lasting_since = began;

    for (;;) {
        const struct lack lack = find_lack(waiter);
        const dfs_time_ns now = dfs_real_mono();
        char shown[CLI_SHOWN_BYTES];

        if (lack.why.text[0] == '\0')
            return DFS_OK;
        if (lack.is_final)
            return cli_fail("JOIN", DFS_REFUSED, lack.why.text);
        if (!lack.is_lasting)
            lasting_since = now;
        if (now - began >= PATIENCE_NS || now - lasting_since >= SHORT_PATIENCE_NS)
            return give_up(waiter->roles, &lack);
        if (now - reported_at >= DFS_WAITING_REPEAT_MS * DFS_MILLISECONDS) {
            reported_at = now;
            (void)fprintf(stderr, "dfs: %s (retrying)\n", cli_shown(lack.why.text, shown));
        }
        (void)usleep(POLL_US);
    }
}

enum dfs_status host_progress_await(const struct host_roles *roles, bool starts, const struct dfs_addr *agent,
                                    struct host_progress *ret_progress)
{
    struct waiter waiter = {.roles = roles, .agent = agent};
    const bool uses_systemd = starts && host_units_apply(roles->config_dir);
    enum dfs_status rc = DFS_OK;

    if (uses_systemd)
        rc = host_units_start(roles);
    *ret_progress = (struct host_progress){.to_start = uses_systemd ? json_array() : host_units_missing(roles)};
    if (rc != DFS_OK || json_array_size(ret_progress->to_start) > 0)
        return rc;
    rc = await(&waiter);
    ret_progress->is_working = rc == DFS_OK;
    ret_progress->control_hosts = waiter.control_hosts;
    return rc;
}

void host_progress_print(const struct host_progress *progress, const char *again)
{
    if (json_array_size(progress->to_start) == 0)
        return;
    (void)printf("\nThis host is set up, but not started. Start these, and then %s:\n\n", again);
    for (size_t i = 0; i < json_array_size(progress->to_start); i++)
        (void)printf("  %s\n", json_string_value(json_array_get(progress->to_start, i)));
}
