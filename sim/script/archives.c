/* Stores backup archives on a data server, as dfs cluster backup does on a control host. */
#include "core/client/archive_sender.h"
#include "core/wire/backup.h"
#include "sim/script/script_internal.h"

#define ADDRESS_FIRST 0x50000u

struct sending {
    struct sim_node node;
    struct sim_host *target;
    struct dfs_archive_order order;
    struct dfs_archive_sender *sender;
    char name[DFS_FILE_NAME_BYTES_MAX];
    struct dfs_archive_outcome outcome;
    bool is_durable; /* at the moment of the outcome */
};

static uint8_t byte_at(const struct sending *sending, uint64_t offset)
{
    return (uint8_t)((sending->order.taken_ms + offset) % 251);
}

static bool read_archive(void *ctx, uint64_t offset, uint8_t *bytes, size_t count)
{
    for (size_t i = 0; i < count; i++)
        bytes[i] = byte_at(ctx, offset + i);
    return true;
}

static bool would_survive_power_cut(const struct sending *sending)
{
    const struct sim_file *file = sim_disk_find(sim_host_disk(sending->target), SIM_DURABLE, sending->name);

    if (file == nullptr || sim_file_bytes(file, SIM_DURABLE) != sending->order.size_bytes)
        return false;
    uint8_t *bytes = dfs_alloc(sending->order.size_bytes);
    bool is_intact = true;

    (void)sim_file_read(file, SIM_DURABLE, 0, bytes, sending->order.size_bytes);
    for (uint64_t offset = 0; offset < sending->order.size_bytes; offset++)
        is_intact &= bytes[offset] == byte_at(sending, offset);
    dfs_free(bytes);
    return is_intact;
}

static void *create(void *arg, const struct dfs_env *env)
{
    struct sending *sending = arg;

    sending->sender = dfs_archive_sender_new(&sending->order, env);
    return sending;
}

static dfs_time_ns step(void *machine, const struct dfs_event *event)
{
    struct sending *sending = machine;
    const bool was_sending = sending->outcome.fate == DFS_ARCHIVE_SENDING;
    const dfs_time_ns next = dfs_archive_sender_step(sending->sender, event);

    sending->outcome = *dfs_archive_sender_outcome(sending->sender);
    if (was_sending && sending->outcome.fate != DFS_ARCHIVE_SENDING)
        sending->is_durable = would_survive_power_cut(sending);
    return next;
}

static void destroy(void *machine)
{
    dfs_archive_sender_free(((struct sending *)machine)->sender);
}

/* `role` is that of its certificate: meta, or data. */
static void add_host(struct sim_script *script, struct sending *sending, const char *name, const char *role)
{
    struct sim_cluster *cluster = script->run->cluster;
    const struct dfs_addr addr = sim_cluster_addr(ADDRESS_FIRST + (uint32_t)sim_world_host_count(cluster->world));
    struct sim_host_options options = sim_host_options_default();

    options.peer = (struct dfs_peer){.kind = DFS_PEER_NODE, .role = DFS_ROLE_META, .node = {{1}}};
    if (strcmp(role, "data") == 0)
        options.peer.role = DFS_ROLE_DATA;
    sending->node = (struct sim_node){.cluster = cluster, .role = SCRIPT_CLIENT};
    sending->node.host = sim_host_add(cluster->world, name, &addr, &options);
    sim_host_user_set(sending->node.host, &sending->node);
}

/*
 * archive SENDER [age=TIME] [bytes=SIZE] [role=data] [system=1] [for=TIME] -> fate, words, name, durable
 *
 * SENDER names a new host. With `for`, the step ends after that time, and the transfer continues.
 */
static void archive(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    static const struct sim_machine_ops ops = {create, step, destroy};
    static const char *const fates[] = {[DFS_ARCHIVE_SENDING] = "SENDING",
                                        [DFS_ARCHIVE_STORED] = "STORED",
                                        [DFS_ARCHIVE_STORED_ON_SYSTEM_DISK] = "STORED_ON_SYSTEM_DISK",
                                        [DFS_ARCHIVE_NOT_FOR_SYSTEM_DISK] = "NOT_FOR_SYSTEM_DISK",
                                        [DFS_ARCHIVE_SERVER_TOO_OLD] = "SERVER_TOO_OLD",
                                        [DFS_ARCHIVE_FAILED] = "FAILED"};
    struct sim_world *world = script->run->world;
    const dfs_time_ns until = sim_world_now(world) + script_number(script, script_option(words, "for", "10m"));
    const dfs_duration_ns age_ns = script_number(script, script_option(words, "age", "0"));
    struct sending *sending = script_alloc(script, sizeof *sending);

    if (sim_world_host(world, words->at[0]) != nullptr || strlen(words->at[0]) >= SIM_HOST_NAME_BYTES) {
        script_fail(script, "the host name is taken or too long");
        return;
    }
    *sending = (struct sending){.target = host,
                                .order = {.to = *sim_host_addr(host),
                                          .node = sim_host_peer(host)->node,
                                          .taken_ms = (sim_host_wall(host) - age_ns) / DFS_MILLISECONDS,
                                          .size_bytes = script_number(script, script_option(words, "bytes", "100001")),
                                          .accepts_system_disk = script_option(words, "system", nullptr) != nullptr,
                                          .connect_timeout_ns = 5 * DFS_SECONDS,
                                          .timeout_ns = 60 * DFS_SECONDS,
                                          .read = read_archive,
                                          .ctx = sending}};
    dfs_archive_name(sending->order.taken_ms, sending->name);
    add_host(script, sending, words->at[0], script_option(words, "role", "meta"));
    sim_host_start(sending->node.host, &ops, sending);
    while (sending->outcome.fate == DFS_ARCHIVE_SENDING && sim_world_now(world) < until && script->error[0] == '\0')
        script_sleep(script, DFS_MILLISECONDS);
    script_put(script->result, "fate", fates[sending->outcome.fate]);
    script_put(script->result, "words", sending->outcome.words);
    script_put(script->result, "name", sending->name);
    script_put_number(script->result, "durable", sending->is_durable);
}

const struct script_action script_archive_actions[] = {{"archive", 1, SCRIPT_DISK, archive}, {0}};
