#include "sim/world/cluster.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "sim/scenario/new_defaults.h"
#include "sim/world/gateway.h"
#include "sim/world/mounts.h"
#include "sim/world/others.h"
#include "sim/world/random.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Second hosts with the identity of a data server have addresses after those of all hosts. */
#define DOUBLES_FIRST 0x10000u

/* Every host its own address: fd00::INDEX. */
struct dfs_addr sim_cluster_addr(uint32_t index)
{
    struct dfs_addr addr = {.ip = {0xFD}, .port = SIM_PORT};

    addr.ip[12] = (uint8_t)(index >> 24);
    addr.ip[13] = (uint8_t)(index >> 16);
    addr.ip[14] = (uint8_t)(index >> 8);
    addr.ip[15] = (uint8_t)index;
    return addr;
}

static void bytes_of(const struct sim_cluster *cluster, const char *stream, uint64_t number, uint8_t *bytes,
                     size_t count)
{
    for (size_t i = 0; i < count; i++)
        bytes[i] = (uint8_t)sim_world_identity(cluster->world, stream, number << 8 | i);
}

static struct dfs_id id_of(const struct sim_cluster *cluster, const char *stream, uint64_t number)
{
    struct dfs_id id;

    bytes_of(cluster, stream, number, id.bytes, sizeof id.bytes);
    dfs_id_make_random(&id);
    return id;
}

void sim_client_fingerprint(const struct sim_cluster *cluster, uint32_t client,
                            uint8_t ret_fingerprint[DFS_FINGERPRINT_BYTES])
{
    bytes_of(cluster, "fingerprint", client, ret_fingerprint, DFS_FINGERPRINT_BYTES);
}

/* Machines ------------------------------------------------------------------------------------------------------------ */

static void *auth_create(void *arg, const struct dfs_env *env)
{
    const struct sim_node *node = arg;

    return dfs_auth_new(&node->config.auth, env);
}

static uint64_t new_defaults_except(uint64_t in_file)
{
    uint64_t all = 0;

    for (size_t i = 0; i < SIM_NEW_DEFAULTS_COUNT; i++)
        all |= sim_new_default_bit(i);
    return all & ~in_file;
}

static void *meta_create(void *arg, const struct dfs_env *env)
{
    struct sim_node *node = arg;

    /* An operator says at the first start that the directory is new. Later an empty directory means that the disk is
     * not mounted. Further metadata servers get their state from the first. */
    node->config.meta.fresh_store = node->cluster->active_now == 0 && node == &node->cluster->meta;
    node->config.meta.protocol_cap = node->protocol = node->has.protocol;
    node->config.meta.observer = node->cluster->observer;
    dfs_setup_meta_ranges(&node->config.meta, true);
    *sim_host_map(node->host) = (struct dfs_cluster_map){0}; /* it has the journal instead */
    struct dfs_meta_config config = node->config.meta;

    if (sim_node_is_previous(node))
        sim_previous_defaults(&config);
    else if (node->cluster->options.is_migrated)
        node->cluster->stored_defaults |= new_defaults_except(config.in_file);
    return dfs_meta_new(&config, env);
}

static void *data_create(void *arg, const struct dfs_env *env)
{
    struct sim_node *node = arg;

    /* An operator says at the first start that the directory is new. Later an empty directory means that the blocks are
     * lost. */
    node->config.data.fresh_store = !node->joined;
    node->config.data.protocol_cap = node->protocol = node->has.protocol;
    node->config.data.map = *sim_host_map(node->host);
    return dfs_data_new(&node->config.data, env);
}

static void *client_create(void *arg, const struct dfs_env *env)
{
    struct sim_node *node = arg;

    node->config.client.protocol_cap = node->protocol = node->has.protocol;
    node->config.client.map = *sim_host_map(node->host);
    return dfs_client_new(&node->config.client, env);
}

static dfs_time_ns auth_step(void *machine, const struct dfs_event *event)
{
    return dfs_auth_step(machine, event);
}

static dfs_time_ns meta_step(void *machine, const struct dfs_event *event)
{
    return dfs_meta_step(machine, event);
}

static dfs_time_ns data_step(void *machine, const struct dfs_event *event)
{
    return dfs_data_step(machine, event);
}

static dfs_time_ns client_step(void *machine, const struct dfs_event *event)
{
    return dfs_client_step(machine, event);
}

static void auth_destroy(void *machine)
{
    dfs_auth_free(machine);
}

static void meta_destroy(void *machine)
{
    dfs_meta_free(machine);
}

static void data_destroy(void *machine)
{
    dfs_data_free(machine);
}

static void client_destroy(void *machine)
{
    dfs_client_free(machine);
}

const struct sim_machine_ops *sim_cluster_machine_ops(enum dfs_role role)
{
    static const struct sim_machine_ops auth_ops = {auth_create, auth_step, auth_destroy};
    static const struct sim_machine_ops meta_ops = {meta_create, meta_step, meta_destroy};
    static const struct sim_machine_ops data_ops = {data_create, data_step, data_destroy};
    static const struct sim_machine_ops client_ops = {client_create, client_step, client_destroy};

    switch (role) {
    case DFS_ROLE_AUTH:
        return &auth_ops;
    case DFS_ROLE_META:
        return &meta_ops;
    case DFS_ROLE_DATA:
        return &data_ops;
    case DFS_ROLE_CLIENT:
        return &client_ops;
    case DFS_ROLE_NONE:
    case DFS_ROLE_COUNT:
        break;
    }
    dfs_unreachable("unexpected host role");
}

const struct sim_machine_ops *sim_cluster_client_ops(const struct sim_node *node)
{
    if (node->gateway != NULL)
        return &sim_gateway_ops;
    return node->is_mount ? &sim_mount_ops : sim_cluster_machine_ops(DFS_ROLE_CLIENT);
}

/* Local files of clients ------------------------------------------------------------------------------------------------ */

static uint32_t client_index(const struct sim_node *node)
{
    return (uint32_t)(node - node->cluster->clients);
}

static size_t local_fill(void *arg, uint64_t source, uint64_t offset, uint8_t *bytes, size_t count,
                         enum dfs_status *ret_status)
{
    const struct sim_node *node = arg;
    const struct sim_client_hooks *hooks = &node->cluster->hooks;

    *ret_status = DFS_OK;
    return hooks->fill(hooks->arg, client_index(node), source, offset, bytes, count);
}

static enum dfs_status local_accept(void *arg, uint64_t sink, uint64_t offset, const uint8_t *bytes, size_t count)
{
    const struct sim_node *node = arg;
    const struct sim_client_hooks *hooks = &node->cluster->hooks;

    hooks->accept(hooks->arg, client_index(node), sink, offset, bytes, count);
    return DFS_OK;
}

static enum dfs_status local_finish(void *arg, uint64_t sink, bool commit)
{
    const struct sim_node *node = arg;
    const struct sim_client_hooks *hooks = &node->cluster->hooks;

    hooks->finish(hooks->arg, client_index(node), sink, commit);
    return DFS_OK;
}

static bool is_stopping(const struct sim_node *node)
{
    return node->stopping && sim_host_is_up(node->host) && sim_host_lives(node->host) == node->stopping_life;
}

/* Stops the host after its machine has reported that it is done. */
static void stop_now(void *arg, struct sim_world *world)
{
    struct sim_node *node = arg;

    (void)world;
    if (is_stopping(node))
        sim_host_stop(node->host);
    node->stopping = false;
}

static void stop_soon(struct sim_node *node)
{
    sim_world_call(node->cluster->world, sim_world_now(node->cluster->world), stop_now, node);
}

/* The cluster itself sends the first logins. Their numbers have this bit. */
#define OWN_COMMAND (UINT64_C(1) << 63)

static void local_answer(void *arg, uint64_t command, const void *result)
{
    struct sim_node *node = arg;
    struct sim_cluster *cluster = node->cluster;
    const struct dfs_client_result *answer = result;

    if (sim_mount_answered(node, command, result))
        return;
    if ((command & OWN_COMMAND) != 0 && command != DFS_FILES_INVALIDATE && command != DFS_FILES_EVICT) {
        if (answer->status == DFS_OK)
            cluster->clients_ready++;
        return;
    }
    if (command == SIM_STOP_COMMAND) {
        stop_soon(node);
        return;
    }
    cluster->hooks.answer(cluster->hooks.arg, client_index(node), command, answer);
}

static void server_answer(void *arg, uint64_t command, const void *result)
{
    const struct sim_cluster *cluster = ((struct sim_node *)arg)->cluster;

    if (command >= SIM_SCRIPT_COMMANDS && cluster->script != NULL)
        cluster->script_answered(cluster->script, command, result);
    if (command == SIM_STOP_COMMAND)
        stop_soon(arg);
}

static void auth_answer(void *arg, uint64_t command, const void *result)
{
    struct sim_node *node = arg;
    const struct dfs_auth_answer *answer = result;

    if (command == SIM_AUTH_PROMOTE_COMMAND && answer->status == DFS_OK)
        node->cluster->auth_primary = node;
    if (command == SIM_AUTH_OPERATOR_COMMAND && node->cluster->auth_answered != NULL)
        node->cluster->auth_answered(node->cluster->auth_answered_arg, answer);
    if (command == SIM_AUTH_REMOVE_KEY_COMMAND && answer->status == DFS_OK)
        node->cluster->key_removed_at = sim_world_now(node->cluster->world);
    if (command == SIM_AUTH_COUNTER_COMMAND)
        node->cluster->counter_answered(node->cluster->counter_answered_arg, node->host, answer);
    if (command >= SIM_STOP_COMMAND) {
        server_answer(arg, command, result);
        return;
    }
    DFS_ASSERT(answer->status == DFS_OK);
    node->cluster->accounts_made = true;
}

static const struct sim_local_ops server_local = {.answer = server_answer};
static const struct sim_local_ops auth_local = {.answer = auth_answer};

/* Building -------------------------------------------------------------------------------------------------------------- */

/* Puts the host into its zone and site, and gives it its bandwidth. */
static void place(const struct sim_cluster_host *has, struct sim_host_options *options)
{
    options->zone = has->zone == SIM_ZONE_NONE ? 0 : has->zone + 1;
    options->site = has->site;
    options->port_bytes_per_second = has->port_bytes_per_second;
}

static struct dfs_addr address_at(const struct sim_cluster *cluster, uint32_t index)
{
    const struct sim_cluster_host has = cluster->options.host(cluster->options.host_arg, index - 1);
    struct dfs_addr addr = sim_cluster_addr(has.slot > 0 ? has.first + 1 : index);

    addr.port += (uint16_t)has.slot;
    return addr;
}

/* Colocated servers use the ports after those of the data servers. */
static struct dfs_addr address_of(const struct sim_cluster *cluster, const struct sim_node *node, enum dfs_role role,
                                  uint32_t index)
{
    uint32_t rank = node == &cluster->auth2;

    if (role == DFS_ROLE_META && node != &cluster->meta)
        rank = 1 + (uint32_t)(node - cluster->metas);
    if (!cluster->options.is_colocated || (role != DFS_ROLE_META && role != DFS_ROLE_AUTH) ||
        rank >= cluster->options.data)
        return address_at(cluster, index);
    struct dfs_addr addr = address_at(cluster, 3 + rank);

    addr.port = (uint16_t)(addr.port + SIM_PER_HOST_MAX * (role == DFS_ROLE_META ? 1 : 2));
    return addr;
}

static void node_add(struct sim_cluster *cluster, struct sim_node *node, enum dfs_role role, const char *name,
                     uint32_t index, const struct sim_local_ops *local)
{
    struct sim_host_options options = sim_host_options_default();
    const struct sim_cluster_host has = cluster->options.host(cluster->options.host_arg, index - 1);
    const struct dfs_addr addr = address_of(cluster, node, role, index);

    node->cluster = cluster;
    node->role = role;
    node->id = id_of(cluster, "node", index);
    node->has = has;
    place(&node->has, &options);
    options.listens = role != DFS_ROLE_CLIENT;
    options.local = local;
    options.local_arg = node;
    options.has_threads = cluster->options.settings.io_threads > 1;
    bytes_of(cluster, "certificate", index, options.peer.fingerprint, sizeof options.peer.fingerprint);
    if (role == DFS_ROLE_CLIENT) {
        options.peer.kind = DFS_PEER_CLIENT;
        sim_client_fingerprint(cluster, client_index(node), options.peer.fingerprint);
        node->is_mount =
            client_index(node) < cluster->options.mounts || (cluster->options.has_libdfs && node->gateway == NULL);
    } else {
        cluster->later += role == DFS_ROLE_DATA && node->has.joins_ns > 0;
        options.peer.kind = DFS_PEER_NODE;
        options.peer.role = role;
        options.peer.node = node->id;
    }
    if (role != DFS_ROLE_CLIENT || node->is_mount) {
        node->disk = sim_disk_new(cluster->world, name, &node->has.disk);
        node->own_disk = node->disk;
        options.disk = node->disk;
    }
    node->host = sim_host_add(cluster->world, name, &addr, &options);
    sim_host_user_set(node->host, node);
}

/* Small files then take the paths of large ones. */
static struct dfs_files_bounds mount_bounds(const struct sim_cluster_mount *mount)
{
    const uint64_t large_bytes = mount->large_bytes;
    struct dfs_files_bounds bounds = DFS_FILES_BOUNDS;
    uint32_t *const thresholds[] = {&bounds.stream, &bounds.whole, &bounds.read_whole, &bounds.fill, &bounds.clone};

    for (size_t i = 0; large_bytes > 0 && i < sizeof thresholds / sizeof thresholds[0]; i++) {
        if (large_bytes < *thresholds[i])
            *thresholds[i] = (uint32_t)large_bytes;
    }
    bounds.repeat_pins = large_bytes > 0 ? 1 : bounds.repeat_pins;
    bounds.patches = mount->patches > 0 ? mount->patches : bounds.patches;
    bounds.behind = mount->queue > 0 ? mount->queue : bounds.behind;
    bounds.burst = mount->burst_start > 0 ? mount->burst_start : bounds.burst;
    bounds.compact = mount->compact_bytes > 0 ? mount->compact_bytes : bounds.compact;
    return bounds;
}

static bool examine_process(void *ctx, uint32_t pid, uint64_t entry, struct dfs_files_process *ret_process)
{
    const struct dfs_files_processes *processes = &((const struct sim_cluster *)ctx)->processes;

    return processes->examine != NULL && processes->examine(processes->ctx, pid, entry, ret_process);
}

struct dfs_files_config sim_cluster_mount_config(const struct sim_cluster *cluster,
                                                 const struct dfs_client_config *client)
{
    return (struct dfs_files_config){.client = *client,
                                     .outage =
                                         cluster->options.mount.is_hard ? DFS_FILES_OUTAGE_HARD : DFS_FILES_OUTAGE_SOFT,
                                     .root = "",
                                     .bounds = mount_bounds(&cluster->options.mount),
                                     .ack = DFS_ACK_DEFAULT,
                                     .durability = DFS_DURABILITY_DEFAULT,
                                     .stage_bytes = cluster->options.mount.stage_bytes,
                                     .memory_bytes = cluster->options.mount.memory_bytes,
                                     .uid = 1000,
                                     .gid = 1000,
                                     .keep_ns = cluster->options.mount.keep_ns,
                                     .cached_names = cluster->options.mount.cached_names,
                                     .writes_behind = cluster->options.mount.writes_behind,
                                     .commits_all_by_time = cluster->options.mount.commits_all_by_time,
                                     .is_posix = cluster->options.mount.posix == SIM_MOUNTS_ALL,
                                     .has_acls = true,
                                     .is_mount = true};
}

struct dfs_files_config sim_cluster_library_config(const struct sim_cluster *cluster,
                                                   const struct dfs_client_config *client)
{
    return (struct dfs_files_config){.client = *client,
                                     .root = "",
                                     .bounds = mount_bounds(&cluster->options.mount),
                                     .stage_bytes = cluster->options.mount.stage_bytes,
                                     .memory_bytes = cluster->options.mount.memory_bytes,
                                     .uid = DFS_NOBODY,
                                     .gid = DFS_NOBODY};
}

/* libdfs cannot spill, so a small cache would only refuse writes. */
static struct dfs_files_config library_config(const struct sim_cluster *cluster, const struct dfs_client_config *client)
{
    return (struct dfs_files_config){.client = *client,
                                     .bounds = mount_bounds(&cluster->options.mount),
                                     .stage_bytes = UINT64_C(1) << 30,
                                     .memory_bytes = cluster->options.mount.memory_bytes,
                                     .uid = DFS_NOBODY,
                                     .gid = DFS_NOBODY};
}

/* The auth servers other than the first. */
static struct dfs_others auth_others_of(const struct sim_cluster *cluster)
{
    struct dfs_others others = {.count = cluster->options.has_auth2};

    if (others.count > 0) {
        others.at[0].addr = *sim_host_addr(cluster->auth2.host);
        (void)snprintf(others.at[0].name, sizeof others.at[0].name, "%s", sim_host_name(cluster->auth2.host));
    }
    return others;
}

void sim_cluster_setup(struct sim_node *node, const struct dfs_settings *settings)
{
    const struct sim_cluster_options *options = &node->cluster->options;

    if (node->role == DFS_ROLE_META) {
        dfs_setup_meta(settings, &node->config.meta);
        sim_bounds_meta(&options->bounds, &node->config.meta.bounds);
        if (options->has_block_files)
            node->config.meta.packed_bytes_max = 0;
    } else if (node->role == DFS_ROLE_DATA) {
        dfs_setup_data(settings, &node->config.data);
        sim_bounds_data(&options->bounds, &node->config.data.bounds);
        if (options->has_block_files)
            node->config.data.packed_bytes_max = 0;
    } else {
        dfs_setup_auth(settings, &node->config.auth);
        sim_bounds_auth(&options->bounds, &node->config.auth.bounds);
    }
}

/* As dfs-meta --recommended. */
static void recommend(struct sim_cluster *cluster, struct dfs_meta_config *config)
{
    cluster->stored_defaults = new_defaults_except(config->in_file);
    for (size_t i = 0; i < SIM_NEW_DEFAULTS_COUNT; i++) {
        const int64_t value = dfs_key_get(sim_new_default_row(i), &cluster->options.settings);

        if ((cluster->stored_defaults & sim_new_default_bit(i)) != 0)
            config->initial_settings[sim_new_default(i)] =
                (struct dfs_meta_initial){.is_set = true, .value = (uint64_t)value};
    }
}

static void configure_metadata(struct sim_cluster *cluster, struct dfs_addr auth)
{
    for (uint32_t i = 0; i < sim_cluster_metas(cluster); i++) {
        struct sim_node *node = sim_cluster_meta_node(cluster, i);
        struct dfs_meta_config *config = &node->config.meta;

        *config = (struct dfs_meta_config){.cluster = cluster->id,
                                           .root = cluster->root,
                                           .auth = auth,
                                           .auth_others = auth_others_of(cluster),
                                           .data_secrets = {{.number = 1, .key = cluster->data_secret}},
                                           .data_secrets_count = 1};
        memcpy(config->issuer, cluster->issuer, sizeof cluster->issuer);
        sim_cluster_setup(node, &cluster->options.settings);
        config->initial_features = cluster->options.features;
        config->in_file = cluster->options.in_file;
        if (cluster->options.is_recommended)
            recommend(cluster, config);
        config->node = node->id;
        if (cluster->log != NULL)
            config->addr = *sim_host_addr(node->host);
    }
}

/* The metadata servers but for the first. */
static struct dfs_others others_of(const struct sim_cluster *cluster)
{
    struct dfs_others others = {.count = sim_cluster_metas(cluster) - 1};

    for (uint32_t i = 0; i < others.count; i++) {
        others.at[i].addr = *sim_host_addr(cluster->metas[i].host);
        (void)snprintf(others.at[i].name, sizeof others.at[i].name, "%s", sim_host_name(cluster->metas[i].host));
    }
    return others;
}

/* The simulated network has no X.509, so a certificate is just the text of what it certifies. */
static enum dfs_status certify(void *ctx, const char *public_key, enum dfs_role role, const struct dfs_id *node,
                               struct dfs_tenure tenure, char ret_certificate[DFS_CERTIFICATE_BYTES_MAX + 1],
                               uint64_t *ret_expires_s)
{
    (void)ctx, (void)node, (void)tenure;
    (void)snprintf(ret_certificate, DFS_CERTIFICATE_BYTES_MAX + 1, "%s %s", dfs_role_name(role), public_key);
    *ret_expires_s = UINT32_MAX;
    return public_key[0] != '\0' ? DFS_OK : DFS_BAD_REQUEST;
}

static void configure(struct sim_cluster *cluster)
{
    const struct dfs_settings *settings = &cluster->options.settings;
    const struct sim_bounds *bounds = &cluster->options.bounds;
    const struct dfs_addr auth = *sim_host_addr(cluster->auth.host);
    const struct dfs_addr meta = *sim_host_addr(cluster->meta.host);
    const struct dfs_others none = {.count = 0};
    const struct dfs_others others = cluster->options.one_address ? none : others_of(cluster);
    const struct dfs_others auth_others = cluster->options.one_address ? none : auth_others_of(cluster);

    cluster->auth.config.auth =
        (struct dfs_auth_config){.cluster = cluster->id, .fresh_store = true, .presence_ns = 7 * DFS_SECONDS};
    memcpy(cluster->auth.config.auth.issuer, cluster->issuer, sizeof cluster->issuer);
    sim_cluster_setup(&cluster->auth, settings);
    cluster->auth.config.auth.authority.issue = certify;
    cluster->auth2.config.auth = cluster->auth.config.auth;
    cluster->auth2.config.auth.follows = true;
    cluster->auth2.config.auth.follow = auth;
    configure_metadata(cluster, auth);

    for (uint32_t i = 0; i < cluster->options.data; i++) {
        struct sim_node *node = &cluster->data[i];
        struct dfs_data_config *config = &node->config.data;

        *config = (struct dfs_data_config){.cluster = cluster->id,
                                           .node = node->id,
                                           .addr = *sim_host_addr(node->host),
                                           .meta = meta,
                                           .others = others};
        memcpy(config->issuer, cluster->issuer, sizeof cluster->issuer);
        (void)snprintf(config->name, sizeof config->name, "%s", sim_host_name(node->host));
        (void)snprintf(config->zone, sizeof config->zone, "zone-%u", node->has.zone);
        config->is_fast = node->has.is_fast;
        sim_cluster_setup(node, settings);
    }
    for (uint32_t i = 0; i < cluster->options.clients + cluster->options.gateways; i++) {
        struct sim_node *node = &cluster->clients[i];
        struct dfs_client_config config = {.auth = auth, .auth_others = auth_others, .meta = meta, .others = others};

        dfs_setup_client(settings, &config);
        sim_bounds_client(bounds, &config.bounds);
        if (node->is_mount)
            node->config.files = i < cluster->options.mounts ? sim_cluster_mount_config(cluster, &config)
                                                             : library_config(cluster, &config);
        else
            node->config.client = config;
        if (i < cluster->options.mounts && i < cluster->options.mount.posix)
            node->config.files.is_posix = true;
        if (node->is_mount)
            node->config.files.processes = (struct dfs_files_processes){cluster, examine_process, NULL};
    }
}

struct dfs_client_config sim_cluster_operator_config(const struct sim_cluster *cluster)
{
    const struct sim_node *first = &cluster->clients[0];
    struct dfs_client_config config = first->is_mount ? first->config.files.client : first->config.client;

    config.others = others_of(cluster);
    config.auth_others = auth_others_of(cluster);
    return config;
}

static bool random_place(void *arg, uint64_t *ret_host, uint64_t *ret_step)
{
    const struct sim_world *world = arg;
    const struct sim_host *host = sim_world_stepping(world);

    if (host == NULL)
        return false;
    *ret_host = sim_host_index(host);
    *ret_step = sim_world_counts(world)->events;
    return true;
}

static void hears(void *arg, const struct sim_host *host, struct sim_hearing *hearing)
{
    (void)arg, (void)host;
    hearing->traces = 1u << DFS_TRACE_JOINED | 1u << DFS_TRACE_NOTE;
}

/* After this time a supervisor restarts a daemon that ended with an error, as systemd does with Restart=on-failure. */
#define SUPERVISOR_NS (5 * DFS_SECONDS)

/* Whether the status means that the directory is not this server's own, because its disk is not mounted or is another
 * one. */
static bool is_wrong_directory(enum dfs_status status)
{
    return status == DFS_BAD_CONFIG || status == DFS_STORE_LOST || status == DFS_WRONG_CLUSTER;
}

/* Whether the process ends with this status. Metadata also ends when it cannot write its journal, for example while its
 * disk is unmounted, or when it starts without file descriptors. */
static bool ends_process(const struct sim_node *node, enum dfs_status status)
{
    return is_wrong_directory(status) ||
           (node->role == DFS_ROLE_META && (status == DFS_IO || status == DFS_UNAVAILABLE));
}

static void start_again(void *arg, struct sim_world *world)
{
    struct sim_node *node = arg;
    const void *machine = sim_host_machine(node->host);

    (void)world;
    if (machine == NULL || !ends_process(node, node->role == DFS_ROLE_META ? dfs_meta_failure(machine, NULL)
                                                                           : dfs_data_failure(machine, NULL)))
        return;
    sim_host_stop(node->host);
    sim_host_restart(node->host);
}

/* Another metadata server has taken over. Unless it is stopping, the process makes a new machine, which follows. */
static void follow_now(void *arg, struct sim_world *world)
{
    struct sim_node *node = arg;
    const struct dfs_meta *machine = sim_host_machine(node->host);

    (void)world;
    if (machine != NULL && dfs_meta_failure(machine, NULL) == DFS_SUPERSEDED && !is_stopping(node))
        sim_host_renew(node->host);
}

/* A primary auth server exits when it learns that it was replaced, and again whenever it is restarted. */
static void exit_if_replaced(void *arg, struct sim_world *world)
{
    struct sim_node *node = arg;
    const struct dfs_auth *machine = sim_host_machine(node->host);

    (void)world;
    if (machine != NULL && dfs_auth_failure(machine, NULL) != DFS_OK)
        sim_host_stop(node->host);
}

static void on_trace(void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    struct sim_cluster *cluster = arg;
    struct sim_node *node = sim_host_user(host);

    if (trace->kind == DFS_TRACE_NOTE && trace->status == DFS_SUPERSEDED && sim_cluster_is_meta(cluster, host))
        sim_world_call(cluster->world, sim_world_now(cluster->world), follow_now, node);
    if (trace->kind == DFS_TRACE_NOTE && node != NULL && ends_process(node, trace->status) &&
        (node->role == DFS_ROLE_META || node->role == DFS_ROLE_DATA))
        sim_world_call(cluster->world, sim_world_now(cluster->world) + SUPERVISOR_NS, start_again, node);
    if (trace->kind == DFS_TRACE_NOTE && node == &cluster->auth && cluster->auth_primary != node)
        sim_world_call(cluster->world, sim_world_now(cluster->world), exit_if_replaced, node);
    if (trace->kind == DFS_TRACE_AUDIT && trace->text3 != NULL && strcmp(trace->text3, DFS_AUTH_BY_LEADER) == 0)
        cluster->auth_primary = node;
    if (trace->kind != DFS_TRACE_JOINED)
        return;
    node = sim_cluster_data_by_id(cluster, &trace->node);
    if (node != NULL && !node->joined) {
        node->joined = true;
        cluster->active_now++;
    }
}

/* Who leads is what the log says, not what a server believes. */
static void on_log(void *arg, const struct sim_log_event *event)
{
    struct sim_cluster *cluster = arg;

    if (event->op->verb == DFS_LOG_CLAIM && event->status == DFS_OK)
        cluster->claimer = event->host;
}

/* Operations are given up as the daemon gives them up: appends after the time in which a server loses its seat, all others
 * after a fifth of it. */
static struct sim_log_options log_options(const struct sim_cluster *cluster)
{
    struct sim_log_options options = sim_log_options_default();

    options.append_patience_ns = (dfs_duration_ns)cluster->options.settings.lead_timeout_ns;
    options.patience_ns = options.append_patience_ns / 5;
    options.quota_bytes = cluster->options.journal_quota_bytes;
    options.compaction = cluster->options.journal_compaction;
    return options;
}

static void journal_add(struct sim_cluster *cluster, uint32_t index)
{
    const struct sim_observer observer = {.arg = cluster, .log_happened = on_log};
    const struct dfs_addr addr = sim_cluster_addr(index);
    const struct sim_log_options options = log_options(cluster);

    cluster->log = sim_log_new(cluster->world, "journal", &addr, &options);
    static_assert(SIM_JOURNAL_PLACES_MAX == SIM_LOG_MEMBERS_MAX, "each member of etcd needs a place");
    const struct sim_etcd *etcd = &cluster->options.etcd;
    struct sim_log_seat seats[SIM_LOG_MEMBERS_MAX] = {};

    for (uint32_t i = 0; i < etcd->places; i++) {
        seats[i] = (struct sim_log_seat){.site = i % cluster->options.sites, .addr = sim_cluster_addr(index + i)};
        if (etcd->hosts[i] != SIM_OWN_HOST)
            seats[i].host = sim_world_host_get(cluster->world, etcd->hosts[i]);
    }
    if (etcd->places > 1 || seats[0].host != NULL)
        sim_log_spread(cluster->log, seats, etcd->places, etcd->failed);
    for (uint32_t i = 0; i < sim_cluster_metas(cluster); i++)
        sim_host_log_set(sim_cluster_meta_node(cluster, i)->host, cluster->log);
    sim_world_observe(cluster->world, &observer);
}

struct sim_cluster *sim_cluster_new(struct sim_world *world, const struct sim_cluster_options *options,
                                    const struct sim_client_hooks *hooks)
{
    static const struct sim_local_ops client_local = {local_fill, local_accept, local_finish, local_answer};
    struct sim_cluster *cluster = dfs_alloc_zero(sizeof *cluster);
    uint32_t index = 1;
    char name[16];

    DFS_ASSERT(options->data <= SIM_DATA_MAX && options->clients <= SIM_CLIENTS_MAX && options->zones > 0 &&
               options->metadata <= SIM_METADATA_MAX);
    cluster->world = world;
    cluster->options = *options; /* node_add asks it what each server has */
    cluster->hooks = *hooks;
    cluster->command_next = 1;
    dfs_map_init(&cluster->data_by_id, offsetof(struct sim_node, id), sizeof(struct dfs_id), 0);
    const bool seeded = sim_random_install(sim_world_seed(world));

    DFS_ASSERT(seeded);
    sim_random_follow(random_place, world);
    cluster->id = id_of(cluster, "cluster", 0);
    bytes_of(cluster, "root", 0, cluster->root.bytes, sizeof cluster->root.bytes);
    bytes_of(cluster, "data secret", 0, cluster->data_secret.bytes, sizeof cluster->data_secret.bytes);
    (void)snprintf(cluster->issuer, sizeof cluster->issuer, "dfs-auth");
    cluster->data = dfs_alloc_zero((options->data + 1) * sizeof *cluster->data);
    cluster->clients = dfs_alloc_zero((options->clients + options->gateways + 1) * sizeof *cluster->clients);
    cluster->gateways = cluster->clients + options->clients;
    node_add(cluster, &cluster->auth, DFS_ROLE_AUTH, "auth", index++, &auth_local);
    node_add(cluster, &cluster->meta, DFS_ROLE_META, "meta", index++, &server_local);
    for (uint32_t i = 0; i < options->data; i++) {
        (void)snprintf(name, sizeof name, "d%u", i + 1);
        node_add(cluster, &cluster->data[i], DFS_ROLE_DATA, name, index++, &server_local);
        dfs_map_insert(&cluster->data_by_id, &cluster->data[i]);
    }
    for (uint32_t i = 0; i < options->clients; i++) {
        cluster->clients[i].cluster = cluster;
        (void)snprintf(name, sizeof name, "c%u", i + 1);
        node_add(cluster, &cluster->clients[i], DFS_ROLE_CLIENT, name, index++, &client_local);
    }
    for (uint32_t i = 0; i < options->gateways; i++) {
        cluster->gateways[i].gateway = sim_gateway_new(&cluster->gateways[i]);
        (void)snprintf(name, sizeof name, "g%u", i + 1);
        node_add(cluster, &cluster->gateways[i], DFS_ROLE_CLIENT, name, index++, &sim_gateway_local);
    }
    for (uint32_t i = 1; i < sim_cluster_metas(cluster); i++) {
        (void)snprintf(name, sizeof name, "meta%u", i + 1);
        node_add(cluster, sim_cluster_meta_node(cluster, i), DFS_ROLE_META, name, index++, &server_local);
    }
    if (options->has_auth2)
        node_add(cluster, &cluster->auth2, DFS_ROLE_AUTH, "auth2", index++, &auth_local);
    if (sim_cluster_metas(cluster) > 1)
        journal_add(cluster, index);
    cluster->auth_primary = &cluster->auth;
    configure(cluster);
    const struct sim_observer observer = {.arg = cluster, .trace = on_trace, .hears = hears};

    sim_world_observe(world, &observer);
    return cluster;
}

void sim_cluster_free(struct sim_cluster *cluster)
{
    if (cluster == NULL)
        return;
    sim_random_follow(NULL, NULL);
    sim_others_free(cluster);
    dfs_map_close(&cluster->data_by_id);
    dfs_free(cluster->values);
    dfs_free(cluster->data);
    for (uint32_t i = 0; i < cluster->options.gateways; i++)
        dfs_free(cluster->gateways[i].gateway);
    for (uint32_t i = 0; i < cluster->options.mounts; i++)
        sim_mount_close(&cluster->clients[i]);
    dfs_free(cluster->clients);
    dfs_wipe(&cluster->root, sizeof cluster->root);
    dfs_wipe(&cluster->data_secret, sizeof cluster->data_secret);
    dfs_free(cluster);
}

/* Start ------------------------------------------------------------------------------------------------------------------ */

/* How often the start checks whether the cluster is up, in virtual time. */
#define START_SLICE_NS (50 * DFS_MILLISECONDS)

/* After this time the leader has read the first reports of the standbys. */
#define STANDBYS_KNOWN_NS (3 * DFS_SECONDS)

static bool run_until(struct sim_cluster *cluster, dfs_time_ns limit, bool (*done)(const struct sim_cluster *))
{
    while (!done(cluster)) {
        const dfs_time_ns now = sim_world_now(cluster->world);

        if (now >= limit)
            return false;
        (void)sim_world_run(cluster->world, dfs_time_min(now + START_SLICE_NS, limit));
    }
    return true;
}

static bool auth_is_ready(const struct sim_cluster *cluster)
{
    return dfs_auth_is_ready(sim_host_machine(cluster->auth.host));
}

static bool auth2_is_in_sync(const struct sim_cluster *cluster)
{
    const struct dfs_auth *machine = cluster->options.has_auth2 ? sim_host_machine(cluster->auth2.host) : NULL;

    return !cluster->options.has_auth2 || (machine != NULL && dfs_auth_serves(machine));
}

static bool accounts_are_made(const struct sim_cluster *cluster)
{
    return cluster->accounts_made;
}

static bool metadata_serves(const struct sim_cluster *cluster)
{
    const struct dfs_meta *meta = sim_cluster_meta(cluster);

    return meta != NULL && dfs_meta_is_ready(meta);
}

static bool servers_are_up(const struct sim_cluster *cluster)
{
    return cluster->active_now == cluster->options.data - cluster->later;
}

static bool clients_are_ready(const struct sim_cluster *cluster)
{
    return cluster->clients_ready == cluster->options.clients;
}

static bool gateways_are_ready(const struct sim_cluster *cluster)
{
    bool is_final;

    for (uint32_t i = 0; i < cluster->options.gateways; i++) {
        if (dfs_s3_trouble(sim_gateway_machine(&cluster->gateways[i]), &is_final) != NULL)
            return false;
    }
    return true;
}

static bool accounts_change(struct sim_cluster *cluster, uint64_t id, uint32_t code, const struct dfs_auth_user *user,
                            dfs_time_ns limit)
{
    cluster->accounts_made = false;
    return sim_host_command(cluster->auth.host, id, code, user, sizeof *user) &&
           run_until(cluster, limit, accounts_are_made);
}

static bool access_keys_make(struct sim_cluster *cluster, dfs_time_ns limit)
{
    static const struct dfs_auth_user gateway = {
        .user = SIM_GATEWAY_USER, .password = SIM_GATEWAY_PASSWORD, .root = "/" SIM_GATEWAY_ROOT};
    bool is_made = accounts_change(cluster, 1, DFS_AUTH_GATEWAY_ADD, &gateway, limit);

    for (size_t i = 0; i < SIM_KEY_COUNT && is_made; i++)
        is_made = accounts_change(cluster, 1, DFS_AUTH_USER_SET, &sim_access_keys[i], limit) &&
                  accounts_change(cluster, 1, DFS_AUTH_ACCESS_ADD, &sim_access_keys[i], limit);
    return is_made;
}

static bool accounts_make(struct sim_cluster *cluster, dfs_time_ns limit)
{
    char user[32];
    char password[64];

    for (uint32_t i = 0; i <= cluster->options.clients; i++) {
        if (i == 0)
            (void)snprintf(user, sizeof user, "admin");
        else
            (void)snprintf(user, sizeof user, "c%u", i);
        (void)snprintf(password, sizeof password, "password-%s", user);
        const struct dfs_auth_user account = {.user = user, .password = password, .scope = i == 0 ? "rwa:/" : "rw:/"};

        if (!accounts_change(cluster, i + 1, DFS_AUTH_USER_SET, &account, limit))
            return false;
    }
    return cluster->options.gateways == 0 || access_keys_make(cluster, limit);
}

static void join_now(void *arg, struct sim_world *world)
{
    struct sim_node *node = arg;

    (void)world;
    sim_host_start(node->host, sim_cluster_machine_ops(node->role), node);
}

static void upgrade_now(void *arg, struct sim_world *world)
{
    struct sim_node *node = arg;

    (void)world;
    node->has.protocol = 0;
}

static void hosts_schedule(struct sim_cluster *cluster)
{
    const uint32_t clients = cluster->options.clients + cluster->options.gateways;

    for (uint32_t i = 1; i <= sim_cluster_metas(cluster) + cluster->options.data + clients; i++) {
        struct sim_node *node = sim_host_user(sim_world_host_get(cluster->world, i));

        if (node->has.upgraded_ns > 0)
            sim_world_call(cluster->world, sim_world_now(cluster->world) + node->has.upgraded_ns, upgrade_now, node);
        if (node->has.joins_ns > 0)
            sim_world_call(cluster->world, sim_world_now(cluster->world) + node->has.joins_ns, join_now, node);
    }
}

bool sim_cluster_start(struct sim_cluster *cluster, dfs_duration_ns limit)
{
    const dfs_time_ns end = sim_world_now(cluster->world) + limit;

    sim_host_start(cluster->auth.host, sim_cluster_machine_ops(DFS_ROLE_AUTH), &cluster->auth);
    if (!run_until(cluster, end, auth_is_ready) || !accounts_make(cluster, end))
        return false;
    if (cluster->options.has_auth2)
        sim_host_start(cluster->auth2.host, sim_cluster_machine_ops(DFS_ROLE_AUTH), &cluster->auth2);
    if (!run_until(cluster, end, auth2_is_in_sync))
        return false;
    sim_host_start(cluster->meta.host, sim_cluster_machine_ops(DFS_ROLE_META), &cluster->meta);
    /* The first one leads at time 0. */
    if (cluster->log != NULL && !run_until(cluster, end, metadata_serves))
        return false;
    for (uint32_t i = 1; i < sim_cluster_metas(cluster); i++) {
        if (cluster->metas[i - 1].has.joins_ns == 0)
            sim_host_start(cluster->metas[i - 1].host, sim_cluster_machine_ops(DFS_ROLE_META), &cluster->metas[i - 1]);
    }
    if (cluster->options.one_address)
        (void)sim_world_run(cluster->world, sim_world_now(cluster->world) + STANDBYS_KNOWN_NS);
    for (uint32_t i = 0; i < cluster->options.data; i++) {
        if (cluster->data[i].has.joins_ns == 0)
            sim_host_start(cluster->data[i].host, sim_cluster_machine_ops(DFS_ROLE_DATA), &cluster->data[i]);
    }
    for (uint32_t i = 0; i < cluster->options.clients; i++)
        sim_host_start(cluster->clients[i].host, sim_cluster_client_ops(&cluster->clients[i]), &cluster->clients[i]);
    if (!run_until(cluster, end, servers_are_up))
        return false;
    for (uint32_t i = 0; i < cluster->options.clients; i++) {
        char user[32];
        char password[64];

        (void)snprintf(user, sizeof user, "c%u", i + 1);
        (void)snprintf(password, sizeof password, "password-c%u", i + 1);
        const struct dfs_client_login login = {.user = user, .password = password};

        /* Running the world up to now delivers the command, whose texts must stay valid until then. */
        if (!sim_host_command(cluster->clients[i].host, OWN_COMMAND | (i + 1), DFS_CLIENT_LOGIN, &login, sizeof login))
            return false;
        (void)sim_world_run(cluster->world, sim_world_now(cluster->world));
    }
    for (uint32_t i = 0; i < cluster->options.gateways; i++)
        sim_host_start(cluster->gateways[i].host, &sim_gateway_ops, &cluster->gateways[i]);
    if (!run_until(cluster, end, clients_are_ready) || !run_until(cluster, end, gateways_are_ready))
        return false;
    hosts_schedule(cluster);
    return true;
}

void sim_cluster_waits_for(const struct sim_cluster *cluster, char *why, size_t room)
{
    struct dfs_meta *meta = sim_host_machine(cluster->meta.host);
    const char *words = NULL;

    if (!dfs_auth_is_ready(sim_host_machine(cluster->auth.host)) || !cluster->accounts_made) {
        (void)snprintf(why, room, "the auth server is not ready or has not created the accounts");
    } else if (!auth2_is_in_sync(cluster)) {
        (void)snprintf(why, room, "the secondary auth server has not copied the accounts");
    } else if (meta != NULL && dfs_meta_failure(meta, &words) != DFS_OK) {
        (void)snprintf(why, room, "the metadata server failed to start: %s", words);
    } else if (!servers_are_up(cluster)) {
        uint32_t first = 0;

        while (cluster->data[first].joined || cluster->data[first].has.joins_ns > 0)
            first++;
        (void)snprintf(why, room, "%u of %u data servers are ACTIVE; d%u is not", cluster->active_now,
                       cluster->options.data - cluster->later, first + 1);
    } else if (clients_are_ready(cluster)) {
        (void)snprintf(why, room, "a gateway is not ready");
    } else {
        (void)snprintf(why, room, "%u of %u clients are logged in", cluster->clients_ready, cluster->options.clients);
    }
}

/* Use -------------------------------------------------------------------------------------------------------------------- */

uint64_t sim_client_command(struct sim_cluster *cluster, uint32_t client, uint32_t code, const void *argument,
                            size_t argument_bytes)
{
    DFS_ASSERT(client < cluster->options.clients);
    const uint64_t command = cluster->command_next++;

    return sim_host_command(cluster->clients[client].host, command, code, argument, argument_bytes) ? command : 0;
}

bool sim_cluster_stop(struct sim_cluster *cluster, struct sim_host *host, uint32_t code)
{
    struct sim_node *node = sim_host_user(host);

    (void)cluster;
    if (node->gateway != NULL && sim_host_is_up(host))
        stop_soon(node); /* its machine has nothing to finish */
    else if (!sim_host_command(host, SIM_STOP_COMMAND, code, NULL, 0))
        return false;
    node->stopping = true;
    node->stopping_life = sim_host_lives(host);
    return true;
}

struct sim_node *sim_cluster_double(struct sim_cluster *cluster, const struct sim_node *node, uint32_t number)
{
    struct sim_node *made = dfs_alloc_zero(sizeof *made);
    struct sim_host_options options = sim_host_options_default();
    const struct dfs_addr addr = sim_cluster_addr(DOUBLES_FIRST + number);
    char name[32];

    (void)snprintf(name, sizeof name, "%s-double-%u", sim_host_name(node->host), number + 1);
    *made = *node;
    made->disk = sim_disk_new(cluster->world, name, &node->has.disk);
    made->own_disk = made->disk;
    sim_disk_clone_synced(made->disk, node->disk);
    options.listens = true;
    options.disk = made->disk;
    options.peer = *sim_host_peer(node->host);
    options.local = &server_local;
    options.local_arg = made;
    place(&node->has, &options);
    made->host = sim_host_add(cluster->world, name, &addr, &options);
    made->config.data.addr = addr;
    sim_host_user_set(made->host, made);
    sim_host_start(made->host, sim_cluster_machine_ops(DFS_ROLE_DATA), made);
    return made;
}

bool sim_cluster_add_secret(struct sim_node *node)
{
    struct dfs_meta_config *config = &node->config.meta;

    if (config->data_secrets_count == DFS_DATA_SECRETS_MAX)
        return false;
    struct dfs_data_secret *secret = &config->data_secrets[config->data_secrets_count++];

    secret->number = config->data_secrets_count;
    bytes_of(node->cluster, "data secret", secret->number - 1, secret->key.bytes, sizeof secret->key.bytes);
    (void)sim_host_command(node->host, SIM_ADD_SECRET_COMMAND, DFS_META_ADD_SECRET, secret, sizeof *secret);
    return true;
}

/* Other disks --------------------------------------------------------------------------------------------------------------- */

void sim_cluster_disk_set(struct sim_node *node, struct sim_disk *disk)
{
    sim_host_disk_set(node->host, disk);
    node->disk = disk;
}

void sim_cluster_disk_replace(struct sim_node *node, struct sim_disk *disk)
{
    sim_cluster_disk_set(node, disk);
    node->own_disk = disk;
    node->cluster->active_now -= node->joined;
    node->joined = false;
}

struct sim_disk *sim_cluster_disk_new(struct sim_cluster *cluster, const struct sim_node *node,
                                      const struct sim_disk *source)
{
    struct sim_disk *disk;
    char name[48];

    (void)snprintf(name, sizeof name, "%s-disk-%u", sim_host_name(node->host), ++cluster->disks_made);
    disk = sim_disk_new(cluster->world, name, &node->has.disk);
    if (source != NULL)
        sim_disk_clone_synced(disk, source);
    return disk;
}

struct sim_node *sim_cluster_node(struct sim_cluster *cluster, const struct sim_host *host)
{
    (void)cluster;
    return sim_host_user(host);
}

struct sim_node *sim_cluster_data_by_id(struct sim_cluster *cluster, const struct dfs_id *id)
{
    return dfs_map_find(&cluster->data_by_id, id);
}

bool sim_cluster_is_meta(const struct sim_cluster *cluster, const struct sim_host *host)
{
    for (uint32_t i = 1; i < sim_cluster_metas(cluster); i++) {
        if (cluster->metas[i - 1].host == host)
            return true;
    }
    return host == cluster->meta.host;
}

bool sim_cluster_any_meta_is_up(const struct sim_cluster *cluster)
{
    bool any = sim_host_is_up(cluster->meta.host);

    for (uint32_t i = 1; i < sim_cluster_metas(cluster); i++)
        any = any || sim_host_is_up(cluster->metas[i - 1].host);
    return any;
}

struct sim_host *sim_cluster_meta_host(const struct sim_cluster *cluster)
{
    return cluster->claimer != NULL ? cluster->claimer : cluster->meta.host;
}

struct dfs_meta *sim_cluster_meta(const struct sim_cluster *cluster)
{
    struct dfs_meta *meta = sim_host_machine(sim_cluster_meta_host(cluster));

    return cluster->log == NULL || (meta != NULL && dfs_meta_is_ready(meta)) ? meta : NULL;
}
