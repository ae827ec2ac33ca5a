#include "apps/cli/host/progress.h"

#include "apps/cli/host/gateway.h"
#include "apps/common/control/call.h"
#include "apps/common/control/host_token.h"
#include "apps/common/control/plan.h"
#include "apps/common/daemon/data_dir.h"
#include "apps/common/daemon/orders.h"
#include "apps/common/os/waiting.h"
#include "apps/common/setup/making.h"
#include "core/base/mem.h"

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

static json_t *node_of(const struct host_disk *disk)
{
    struct dfs_id node = {{0}};

    (void)dfs_data_dir_owner(disk->path, &node);
    return making_id_json(&node);
}

static enum dfs_status ask(const struct waiter *waiter, json_t **ret_reply, struct dfs_why *ret_why)
{
    const struct host_roles *roles = waiter->roles;
    json_t *nodes = json_array();
    char file[HOST_DISK_NAME_BYTES + sizeof ".json"];
    struct dfs_daemon_config *config = dfs_alloc_zero(sizeof *config);
    struct dfs_conf_error error;

    for (int i = 0; i < roles->disks->count; i++)
        (void)json_array_append_new(nodes, node_of(&roles->disks->at[i]));
    (void)snprintf(file, sizeof file, "%s.json", roles->is_control ? "meta" : roles->disks->at[0].name);
    json_t *request = json_pack("{s:s, s:b, s:o}", "verb", "progress", "control", roles->is_control, "nodes", nodes);
    enum dfs_status status = dfs_config_read(control_path(roles->config_dir, file).text,
                                             roles->is_control ? DFS_ROLE_META : DFS_ROLE_DATA, config, &error);
    const struct control_route route = {.ca.path = config->ca,
                                        .certificate.path = config->certificate,
                                        .key.path = config->key,
                                        .to = *waiter->agent,
                                        .timeout_ns = CONTROL_COMMAND_NS};

    if (status == DFS_OK)
        status = control_ask(&route, json_incref(request), ret_reply, ret_why);
    else
        dfs_why_set(ret_why, "%s", error.text);
    json_decref(request);
    dfs_free(config);
    return status;
}

static void judge_disks(const struct host_disks *disks, json_t *reply, struct lack *lack)
{
    for (int i = 0; i < disks->count && lack->why.text[0] == '\0'; i++) {
        const struct host_disk *disk = &disks->at[i];
        json_t *id = node_of(disk);
        json_t *server = json_object_get(json_object_get(reply, "servers"), json_string_value(id));
        const char *state = control_text(server, "state");

        if (json_object_get(json_object_get(reply, "revoked"), json_string_value(id)) != NULL) {
            dfs_why_set(&lack->why, HOST_WORDS_REVOKED_DISK, disk->path);
            lack->is_final = true;
        } else if (server == NULL || json_is_true(json_object_get(server, "stopped"))) {
            dfs_why_set(
                &lack->why,
                "the data server of %.80s has not joined; see journalctl -u dfs-data@%s. Open the metadata port "
                "for TCP and UDP, or after a restore, run dfs host reconnect",
                disk->path, disk->name);
        } else if (!json_is_true(json_object_get(server, "reached"))) {
            dfs_why_set(&lack->why, "the cluster cannot connect to this host's data server at %s; open that port",
                        control_text(server, "address"));
            lack->is_lasting = true;
        } else if (strcmp(state, "ACTIVE") != 0 && strcmp(state, "DRAINING") != 0) {
            dfs_why_set(&lack->why, "the data server of %.150s is %s", disk->path, state);
        }
        json_decref(id);
    }
}

/* With three hosts, the join is complete only when there is failover. */
static void judge_control(struct waiter *waiter, json_t *reply, struct lack *lack)
{
    json_t *own = control_read_json(waiter->roles->config_dir, CONTROL_HOST_FILE);
    struct control_hosts hosts = {0};
    const bool has_list = control_hosts_from_json(json_object_get(reply, "list"), &hosts);
    const int at = control_find_name(&hosts, control_text(own, "name"));
    const struct control_host *host = &hosts.at[at >= 0 ? at : 0];
    const char *trouble = control_text(json_object_get(reply, "troubles"), host->name);

    json_decref(own);
    waiter->control_hosts = hosts.count == 0;
    for (int i = 0; i < hosts.count; i++)
        waiter->control_hosts += !control_is(&hosts.at[i], DFS_HOST_JOINING);
    const bool wants_etcd = waiter->control_hosts >= CONTROL_HOSTS_MIN || (hosts.flags & CONTROL_COMMITTED) != 0;

    if (has_list && hosts.count == 0) /* the first host */
        return;
    if (at < 0 || control_is(host, DFS_HOST_JOINING))
        dfs_why_set(&lack->why, "the cluster does not list this control host as started");
    else if (strcmp(trouble, "down") == 0)
        dfs_why_set(&lack->why, "the cluster cannot connect to this host's dfs-control; open the ports %u to %u",
                    host->auth.port - CONTROL_PORT_PEER, host->meta.port);
    else if (wants_etcd && !control_is(host, CONTROL_HOST_VOTER))
        dfs_why_set(&lack->why, "this host is not a voting member of etcd yet");
    else if (wants_etcd && (!hosts.is_shared || !host->has_metadata))
        dfs_why_set(&lack->why, "this host's metadata server does not have the metadata yet");
    else if (trouble[0] != '\0')
        dfs_why_set(&lack->why, "this control host is %s", trouble);
    lack->is_lasting = strcmp(trouble, "down") == 0;
    for (int i = 0; i < hosts.count && wants_etcd && lack->why.text[0] == '\0'; i++)
        if (control_serves(&hosts.at[i]) && !hosts.at[i].has_metadata &&
            json_object_get(json_object_get(reply, "troubles"), hosts.at[i].name) == NULL)
            dfs_why_set(&lack->why, "the metadata server of %s does not have the metadata yet", hosts.at[i].name);
}

static struct lack find_lack(struct waiter *waiter)
{
    const struct host_roles *roles = waiter->roles;
    json_t *missing = host_units_missing(roles);
    struct lack lack = {.why.text = ""};
    json_t *reply = NULL;

    if (json_array_size(missing) > 0) {
        dfs_why_set(&lack.why, "a server is not running (%s); see its log with journalctl",
                    json_string_value(json_array_get(missing, 0)));
        lack.is_lasting = true;
    } else if ((roles->is_control || roles->disks->count > 0) && ask(waiter, &reply, &lack.why) == DFS_OK) {
        lack.why.text[0] = '\0';
        if (roles->is_control)
            judge_control(waiter, reply, &lack);
        judge_disks(roles->disks, reply, &lack);
    }
    if (lack.why.text[0] == '\0' && roles->is_gateway && !host_gateway_answers(roles->config_dir, "/readyz"))
        dfs_why_set(&lack.why, "the gateway is not ready; see journalctl -u dfs-s3");
    json_decref(missing);
    json_decref(reply);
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
    enum dfs_status rc = uses_systemd ? host_units_start(roles) : DFS_OK;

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
