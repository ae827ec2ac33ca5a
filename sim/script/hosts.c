/* Actions on processes, the network and etcd. */
#include "core/meta/status.h"
#include "net_sim/partition.h"
#include "sim/script/script_internal.h"
#include "sim/world/mounts.h"

/* crash: a power failure. */
static void crash(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    (void)script, (void)words;
    sim_host_crash(host, SIM_UNSYNCED_LOSE, SIM_STREAMS_SILENT);
}

/* kill: only the process ends. */
static void kill_process(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    (void)script, (void)words;
    sim_host_crash(host, SIM_UNSYNCED_KEEP, SIM_STREAMS_RESET);
}

/* stop: a clean shutdown. */
static void stop(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    struct sim_node *node = sim_host_user(host);

    script_await(script, script_call(script, node, node->role == DFS_ROLE_DATA ? "LEAVE" : "STOP", words));
    if (sim_host_is_up(host))
        sim_host_stop(host);
}

/* start [FIELD=VALUE...]: changes the configuration permanently. A running process is killed first. */
static void start(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    struct sim_node *node = sim_host_user(host);

    if (sim_host_lives(host) == 0) {
        script_fail(script, "the host has not joined yet");
        return;
    }
    if (sim_host_is_up(host))
        kill_process(script, host, words);
    script_fields_set(script, script_config_of(node), &node->config, words);
    sim_host_restart(host);
    script_sleep(script, 0);
}

static void on_replaced(void *arg, struct sim_host *host, enum sim_replacement_end end, const char *words,
                        dfs_duration_ns pause_ns)
{
    struct script_call *call = arg;

    (void)host;
    call->result = json_object();
    script_put(call->result, "status", dfs_status_name(end == SIM_REPLACED ? DFS_OK : DFS_REFUSED));
    script_put(call->result, "words", words);
    script_put_number(call->result, "pause_ns", pause_ns);
}

/* replace [rejected=1] [background=1] -> pause_ns: as `dfs mount --replace`. */
static void replace(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    struct script_call *call = script_alloc(script, sizeof *call);
    const bool is_rejected = script_number(script, script_option(words, "rejected", "0")) != 0;

    *call = (struct script_call){.next = script->calls,
                                 .node = sim_host_user(host),
                                 .id = script->calls != NULL ? script->calls->id + 1 : SIM_SCRIPT_COMMANDS};
    script->calls = call;
    call->is_background = script_number(script, script_option(words, "background", "0")) != 0;
    if (!sim_mount_replace(call->node, (struct sim_replacement_order){is_rejected, on_replaced, call}))
        script_fail(script, "the host has no mount");
    else if (!call->is_background)
        script_await(script, call);
}

/* journal local|etcd: that setting of a stopped metadata server. */
static void set_journal(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    if (sim_host_is_up(host))
        script_fail(script, "the host must be down");
    else
        sim_host_log_set(host, strcmp(words->at[0], "etcd") == 0 ? script->run->cluster->log : NULL);
}

/* pause TIME */
static void pause_for(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    sim_host_pause(host);
    script_sleep(script, script_number(script, words->at[0]));
    if (sim_host_is_paused(host))
        sim_host_resume(host);
}

/* clock OFFSET */
static void set_clock(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    sim_host_clock(host, (int64_t)script_number(script, words->at[0]), 0);
}

/* certificate TIME: new connections show one that expires after this time. */
static void set_certificate(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    struct dfs_peer peer = *sim_host_peer(host);

    peer.expires_s = (sim_host_wall(host) + script_number(script, words->at[0])) / DFS_SECONDS;
    sim_host_peer_set(host, &peer);
}

/* rekey: new connections show a certificate with another fingerprint. */
static void rekey(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    struct dfs_peer peer = *sim_host_peer(host);

    (void)script, (void)words;
    peer.fingerprint[0]++;
    sim_host_peer_set(host, &peer);
}

/* tenure AGE REPLACES: its certificate says that it got its identity AGE seconds ago, and whether by a replacement. */
static void set_tenure(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    struct dfs_peer peer = *sim_host_peer(host);

    peer.tenure.since_s = sim_host_wall(host) / DFS_SECONDS - script_number(script, words->at[0]);
    peer.tenure.replaces = script_number(script, words->at[1]) != 0;
    sim_host_peer_set(host, &peer);
}

/* foreign 1|0: whether its certificate is from another cluster. */
static void set_foreign(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    struct dfs_peer peer = *sim_host_peer(host);

    peer.kind = script_number(script, words->at[0]) != 0 ? DFS_PEER_CLIENT : DFS_PEER_NODE;
    sim_host_peer_set(host, &peer);
}

static void set_identity(struct sim_node *node, const struct dfs_id *id)
{
    struct dfs_peer peer = *sim_host_peer(node->host);

    node->config.meta.node = node->id = peer.node = *id;
    sim_host_peer_set(node->host, &peer);
}

static bool is_stopped_meta(struct sim_script *script, const struct sim_node *node)
{
    if (node->role == DFS_ROLE_META && !sim_host_is_up(node->host))
        return true;
    script_fail(script, "the host must be a metadata server that is down");
    return false;
}

/* clone HOST: a stopped metadata server gets the certificate of that one, and a copy of its disk. */
static void clone_server(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    struct sim_host *original = script_host(script, words->at[0]);
    struct sim_node *node = sim_host_user(host);

    if (original == NULL || !is_stopped_meta(script, node))
        return;
    set_identity(node, &sim_host_peer(original)->node);
    sim_cluster_disk_set(node, sim_cluster_disk_new(node->cluster, node, sim_host_disk(original)));
}

/* impersonate: starts a second data server with this one's certificate, on a copy of its disk. */
static void impersonate(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    const struct sim_node *node = sim_host_user(host);

    (void)words;
    if (node->role != DFS_ROLE_DATA || script->impostor != NULL)
        script_fail(script, "a script can impersonate one data server");
    else
        script->impostor = sim_cluster_double(node->cluster, node, 0);
}

/* relocate: a stopped metadata server gets a new address and a new certificate. */
static void relocate(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    struct sim_node *node = sim_host_user(host);
    struct dfs_id id = node->id;

    (void)words;
    if (!is_stopped_meta(script, node))
        return;
    id.bytes[0]++;
    set_identity(node, &id);
    node->config.meta.addr = *sim_host_addr(host);
    node->config.meta.addr.ip[1]++;
    sim_host_move(host, &node->config.meta.addr);
}

/* map -> meta, auth and revoked (counts), leader, transport: the cluster map that the host has stored. */
static void show_map(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    const struct dfs_cluster_map *map = sim_host_map(host);
    const struct sim_host *leader = sim_world_host_at(script->run->world, &map->leader);

    (void)words;
    script_add_number(script->result, "meta", map->meta.count);
    script_add_number(script->result, "auth", map->auth.count);
    script_add_number(script->result, "revoked", map->revoked_count);
    script_put_number(script->result, "transport", map->transport);
    script_put(script->result, "leader", leader != NULL ? sim_host_name(leader) : "");
}

static void separate(struct sim_script *script, struct sim_host *host, const struct script_words *words,
                     sim_partition_id (*how)(struct sim_world *, const struct sim_group *, size_t, bool))
{
    for (size_t i = 0; i < words->count; i++) {
        struct sim_host *other = script_host(script, words->at[i]);
        const struct sim_group groups[] = {{.hosts = &host, .count = 1}, {.hosts = &other, .count = 1}};

        if (other != NULL && other != host)
            (void)how(script->run->world, groups, 2, false);
    }
}

/* cut HOST...: a partition between this host and those. */
static void cut(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    separate(script, host, words, sim_partition_cut);
}

/* firewall HOST...: the same for new connections only. */
static void firewall(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    separate(script, host, words, sim_partition_firewall);
}

static sim_partition_id stop_large_frames(struct sim_world *world, const struct sim_group *groups, size_t count,
                                          bool one_way)
{
    return sim_partition_narrow(world, groups, count, one_way, 1400);
}

/* narrow HOST...: the same for frames of more than one packet. */
static void narrow(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    separate(script, host, words, stop_large_frames);
}

/* reset HOST -> count: breaks the connections between the two. */
static void reset(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    struct sim_host *other = script_host(script, words->at[0]);

    if (other != NULL)
        script_add_number(script->result, "count", sim_streams_reset(host, other));
}

/* heal: ends the faults of this host, and all partitions. */
static void heal(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    (void)words;
    sim_partition_heal_all(script->run->world);
    script_traffic_heal(script, host);
    if (sim_host_disk(host) != NULL) {
        sim_disk_full(sim_host_disk(host), false);
        sim_disk_lack_inodes(sim_host_disk(host), false);
        sim_disk_vanish(sim_host_disk(host), false);
        sim_disk_slow(sim_host_disk(host), 1);
        sim_disk_sync_slow(sim_host_disk(host), 1);
    }
}

static void put_client_state(json_t *result, const struct dfs_client *client, uint64_t command)
{
    const struct dfs_w_item *item = dfs_client_item(client, command);
    uint64_t done = 0;
    uint64_t total = 0;
    uint64_t expires_s = 0;

    script_put(result, "trouble", dfs_client_trouble(client));
    script_put(result, "warning", dfs_client_warning(client));
    script_put(result, "token", dfs_client_token(client, &expires_s));
    script_put_number(result, "expires_s", expires_s);
    script_put_number(result, "running", dfs_client_running(client));
    script_put_number(result, "has_progress", dfs_client_progress(client, command, &done, &total));
    script_put_number(result, "done", done);
    script_put_number(result, "total", total);
    script_put_number(result, "version", item != NULL ? item->version : 0);
}

/* The oldest command with "&" that the script has not waited for. */
static struct script_call *background_of(const struct sim_script *script, const struct sim_host *host)
{
    struct script_call *oldest = NULL;

    for (struct script_call *call = script->calls; call != NULL; call = call->next) {
        if (call->is_background && call->node->host == host)
            oldest = call;
    }
    return oldest;
}

/* state: what the machine reports to its program. The status is that with which a server would exit. */
static void state(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    const struct sim_node *node = sim_host_user(host);
    const struct script_call *call = background_of(script, host);
    const void *machine = sim_host_machine(host);
    enum dfs_status status = DFS_OK;
    const char *reason = "";

    (void)words;
    script_add_number(script->result, "up", machine != NULL);
    script_put_number(script->result, "pending", call != NULL && call->result == NULL);
    if (machine == NULL)
        return;
    if (node->role == DFS_ROLE_AUTH) {
        status = dfs_auth_failure(machine, &reason);
        script_add_number(script->result, "ready", dfs_auth_serves(machine));
        script_add_number(script->result, "has_store", dfs_auth_has_directory(machine));
    } else if (node->role == DFS_ROLE_META) {
        status = dfs_meta_failure(machine, &reason);
        script_add_number(script->result, "ready", dfs_meta_is_ready(machine));
    } else if (node->role == DFS_ROLE_DATA) {
        status = dfs_data_failure(machine, &reason);
        script_add_number(script->result, "ready", dfs_data_is_joined(machine));
        script_add_number(script->result, "has_store", dfs_data_has_store(machine));
    } else {
        put_client_state(script->result, node->is_mount ? dfs_files_client(machine) : machine,
                         call != NULL ? call->id : 0);
        script_put_number(script->result, "unstored", node->is_mount ? dfs_files_unstored_bytes(machine) : 0);
    }
    script_put(script->result, "status", dfs_status_name(status));
    script_put(script->result, "words", reason);
}

/* wait: the result of the oldest command with "&". */
static void wait_for(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    struct script_call *call = background_of(script, host);

    (void)words;
    if (call == NULL) {
        script_fail(script, "no command was started with \"&\"");
        return;
    }
    call->is_background = false;
    script_await(script, call);
}

static void on_metric(void *result, const char *name, const char *help, uint64_t value)
{
    char key[SCRIPT_KEY_BYTES];
    size_t count = 0;

    (void)help;
    for (name += strncmp(name, "dfs_", 4) == 0 ? strlen("dfs_meta_") : 0; *name != '\0' && count + 1 < sizeof key;
         name++) {
        if (strchr("{=,", *name) != NULL)
            key[count++] = '.';
        else if (strchr("\"}", *name) == NULL)
            key[count++] = *name;
    }
    key[count] = '\0';
    script_add_number(result, key, value);
}

/* metrics: dfs_meta_check{name="X"} is the field check.name.X. */
static void metrics(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    const struct sim_node *node = sim_host_user(host);
    const void *machine = sim_host_machine(host);

    (void)words;
    if (machine != NULL && node->role == DFS_ROLE_AUTH)
        dfs_auth_metrics(machine, on_metric, script->result);
    else if (machine != NULL && node->role == DFS_ROLE_META)
        dfs_meta_metrics(machine, on_metric, script->result);
    else if (machine != NULL && node->role == DFS_ROLE_DATA)
        dfs_data_metrics(machine, on_metric, script->result);
}

/* metric NAME -> is_counter: its type on an auth or data server. */
static void metric_type(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    const struct sim_node *node = sim_host_user(host);

    script_put_number(script->result, "is_counter",
                      node->role == DFS_ROLE_AUTH ? dfs_auth_metric_is_counter(words->at[0])
                                                  : dfs_data_metric_is_counter(words->at[0]));
}

static void put_item(struct sim_script *script, const struct dfs_layout *layout, const void *item, uint32_t index)
{
    char prefix[SCRIPT_KEY_BYTES];

    (void)snprintf(prefix, sizeof prefix, "%s.%u.", layout->name, index);
    script_fields_get(script, layout, item, prefix, script->result);
}

static void put_page(struct sim_script *script, const struct dfs_meta_status *status)
{
    script_fields_get(script, dfs_message_layout(DFS_TYPE_HEALTH_2_DONE), &status->health, "", script->result);
    script_put(script->result, "name", status->name);
    script_put(script->result, "role", status->role);
    script_put_number(script->result, "servers", status->servers_count);
    script_put_number(script->result, "quotas", status->quotas_count);
    script_put_number(script->result, "quotas_total", status->quotas_total);
    script_put_number(script->result, "sessions", status->sessions_count);
    script_put_number(script->result, "sessions_total", status->sessions_total);
    for (uint32_t i = 0; i < status->servers_count; i++)
        put_item(script, &dfs_layout_server, &status->servers[i].server, i);
    for (uint32_t i = 0; i < status->quotas_count; i++)
        put_item(script, &dfs_layout_quota, &status->quotas[i].quota, i);
    for (uint32_t i = 0; i < status->sessions_count; i++)
        put_item(script, &dfs_layout_session, &status->sessions[i], i);
}

/* page [CLIENT TOKEN]: a metadata server's status page, as the public or that client sees it. */
static void status_page(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    const struct sim_node *node = sim_host_user(host);
    const struct sim_host *viewer = words->count > 1 ? script_host(script, words->at[0]) : NULL;
    enum dfs_status access = DFS_OK;

    if (node == NULL || node->role != DFS_ROLE_META) {
        script_fail(script, "the host must be a metadata server");
        return;
    }
    if (viewer != NULL)
        access = dfs_meta_check_admin(sim_host_machine(host), dfs_text_of(words->at[1]),
                                      sim_host_peer(viewer)->fingerprint, sim_host_wall(host), 0);
    struct dfs_meta_status *status = dfs_meta_status_new(sim_host_machine(host), viewer == NULL || access != DFS_OK);

    put_page(script, status);
    script_put(script->result, "status", dfs_status_name(access));
    dfs_meta_status_free(status);
}

/* journal is down|full|healthy|saved|restored|erased */
static void change_etcd(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    struct sim_log *log = script->run->cluster->log;
    const char *how = words->at[0];

    (void)host;
    if (strcmp(how, "saved") == 0) {
        sim_log_snapshot_free(script->journal);
        script->journal = sim_log_snapshot_take(log);
    } else if (strcmp(how, "restored") == 0 || strcmp(how, "erased") == 0) {
        sim_log_snapshot_put_back(log, strcmp(how, "erased") == 0 ? NULL : script->journal);
    } else if (strcmp(how, "down") == 0 || strcmp(how, "full") == 0 || strcmp(how, "healthy") == 0) {
        sim_log_majority(log, strcmp(how, "down") != 0);
        sim_log_full(log, strcmp(how, "full") == 0);
    } else {
        script_fail(script, "unknown state \"%s\"", how);
    }
}

/* journal expires TIME: the etcd client certificates, after this time. */
static void set_etcd_certificate(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    sim_log_certificate(script->run->cluster->log,
                        (sim_host_wall(host) + script_number(script, words->at[0])) / DFS_SECONDS);
}

const struct script_action script_host_actions[] = {
    {"crash", 0, SCRIPT_UP, crash},
    {"kill", 0, SCRIPT_UP, kill_process},
    {"replace", 0, SCRIPT_UP, replace},
    {"stop", 0, SCRIPT_UP, stop},
    {"start", 0, SCRIPT_NODE, start},
    {"journal", 1, SCRIPT_JOURNAL, set_journal},
    {"pause", 1, SCRIPT_UP, pause_for},
    {"clock", 1, SCRIPT_NODE, set_clock},
    {"certificate", 1, SCRIPT_NODE, set_certificate},
    {"rekey", 0, SCRIPT_NODE, rekey},
    {"tenure", 2, SCRIPT_NODE, set_tenure},
    {"foreign", 1, SCRIPT_NODE, set_foreign},
    {"clone", 1, SCRIPT_NODE, clone_server},
    {"impersonate", 0, SCRIPT_NODE, impersonate},
    {"relocate", 0, SCRIPT_NODE, relocate},
    {"map", 0, SCRIPT_NODE, show_map},
    {"cut", 1, SCRIPT_ANY, cut},
    {"firewall", 1, SCRIPT_ANY, firewall},
    {"narrow", 1, SCRIPT_ANY, narrow},
    {"reset", 1, SCRIPT_NODE, reset},
    {"heal", 0, SCRIPT_ANY, heal},
    {"state", 0, SCRIPT_NODE, state},
    {"wait", 0, SCRIPT_NODE, wait_for},
    {"metrics", 0, SCRIPT_NODE, metrics},
    {"metric", 1, SCRIPT_NODE, metric_type},
    {"page", 0, SCRIPT_UP, status_page},
    {"is", 1, SCRIPT_JOURNAL, change_etcd},
    {"expires", 1, SCRIPT_JOURNAL, set_etcd_certificate},
    {0},
};
