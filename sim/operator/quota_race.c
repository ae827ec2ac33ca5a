/*
 * Three mounts write new files until a quota is full, while the leader may crash. Usage only grows, so a refusal is
 * unjust if the file would fit beside those that were stored or being written before its close returned. A
 * file that could not fit when it was created must fail at its write, because programs ignore close. For the same
 * reason, a write that has succeeded must be stored, unless that would double the quota.
 */
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "net_sim/prf.h"
#include "sim/operator/activities.h"
#include "sim/operator/quotas.h"

#include <string.h>

#define DIRECTORY ".quota-race"
#define WRITERS 3
#define FILES 8 /* of each */
#define FILE_BYTES_MAX UINT64_C(8000)
#define ADDRESS_FIRST 0x38000u
#define SLICE_NS (2 * DFS_MILLISECONDS)
#define PATIENCE_NS (600 * DFS_SECONDS)

struct writer {
    struct sim_node node;
    uint64_t commands;
    uint32_t code; /* of the last one */
    bool is_busy;
    struct dfs_files_result result;
    uint64_t handle;
    uint32_t files;
    char name[32];
    struct dfs_buf *buf;
    uint64_t bytes;   /* of the open file */
    bool is_hopeless; /* the file did not fit when it was created */
    bool is_refused;  /* its write was */
    uint64_t beside;  /* the most that the others were writing meanwhile, plus what was stored by then */
};

struct sim_quota_race {
    struct sim_console *console;
    struct writer writers[WRITERS];
    struct dfs_buf_pool pool;
    uint64_t draws;
    uint64_t limit;
    uint64_t stored;
    uint64_t least_refused;
};

static uint64_t draw(struct sim_quota_race *race, uint64_t count)
{
    return sim_below(sim_world_draw(race->console->run->world, "operator-quota-race", race->draws++), count);
}

static void on_answer(void *arg, uint64_t command, const void *answer)
{
    struct writer *writer = arg;

    if (command != writer->commands)
        return;
    writer->is_busy = false;
    if (writer->code != DFS_CLIENT_SET_TOKEN)
        writer->result = *(const struct dfs_files_result *)answer;
}

static void start(struct writer *writer, uint32_t code, const void *argument, size_t bytes)
{
    writer->code = code;
    writer->is_busy = sim_host_command(writer->node.host, ++writer->commands, code, argument, bytes);
}

static void mount(struct sim_quota_race *race, uint32_t number)
{
    static const struct sim_local_ops local = {.answer = on_answer};
    static const struct dfs_client_token token = {.token = "", .user = "admin", .secret = "password-admin"};
    struct sim_cluster *cluster = race->console->run->cluster;
    struct writer *writer = &race->writers[number];
    struct sim_node *node = &writer->node;
    struct dfs_files_config *config = &node->config.files;
    struct sim_host_options options = sim_host_options_default();
    const struct sim_disk_options disk = sim_disk_options_default();
    const struct dfs_addr addr = sim_cluster_addr(ADDRESS_FIRST + number);

    *node = (struct sim_node){.cluster = cluster, .role = DFS_ROLE_NONE, .is_mount = true};
    *config = sim_cluster_mount_config(cluster, &race->console->node.config.client);
    config->root = DIRECTORY;
    config->ack = DFS_ACK_ALL;
    config->durability = DFS_DURABILITY_SYNC;
    config->commits_all_by_time = false;
    config->stage_bytes += 1000000;
    config->bounds.stream = (uint32_t)(1 + draw(race, 2 * FILE_BYTES_MAX));
    (void)snprintf(config->host, sizeof config->host, "writer%u", number + 1);
    options.disk = node->disk = sim_disk_new(cluster->world, config->host, &disk);
    options.peer.kind = DFS_PEER_CLIENT;
    options.local = &local;
    options.local_arg = writer;
    sim_client_fingerprint(cluster, ADDRESS_FIRST + number, options.peer.fingerprint);
    node->host = sim_host_add(cluster->world, config->host, &addr, &options);
    sim_host_user_set(node->host, node);
    sim_host_start(node->host, sim_cluster_client_ops(node), node);
    writer->buf = dfs_buf_new(&race->pool, FILE_BYTES_MAX);
    DFS_ASSERT(writer->buf != NULL);
    writer->buf->count = FILE_BYTES_MAX;
    memset(writer->buf->bytes, 'q', FILE_BYTES_MAX);
    start(writer, DFS_CLIENT_SET_TOKEN, &token, sizeof token);
}

static void create(struct sim_quota_race *race, struct writer *writer)
{
    const struct dfs_files_make make = {
        .parent = DFS_NODE_ROOT, .name = writer->name, .mode = 0644, .access = {.writes = true}};

    writer->bytes = 1 + draw(race, FILE_BYTES_MAX);
    writer->beside = 0;
    writer->is_hopeless = race->stored + writer->bytes > race->limit;
    (void)snprintf(writer->name, sizeof writer->name, "%u-%u", (unsigned)(writer - race->writers), writer->files++);
    start(writer, DFS_FILES_CREATE, &make, sizeof make);
    uint64_t all = race->stored;

    for (uint32_t i = 0; i < WRITERS; i++)
        all += race->writers[i].bytes;
    for (struct writer *at = race->writers; at < race->writers + WRITERS; at++)
        at->beside = dfs_max(at->beside, all - at->bytes);
}

static void closed(struct sim_quota_race *race, struct writer *writer)
{
    const struct dfs_files_handle handle = {.handle = writer->handle};

    if (writer->result.status == DFS_OK && !writer->is_refused) {
        race->stored += writer->bytes;
        SIM_WITHIN(race->console, race->stored, 0, race->limit + WRITERS * FILE_BYTES_MAX);
    } else {
        SIM_TRUE(race->console, writer->beside + writer->bytes > (writer->is_refused ? 1 : 2) * race->limit);
        race->least_refused = dfs_min(race->least_refused, writer->bytes);
    }
    writer->bytes = 0;
    (void)sim_host_command(writer->node.host, 0, DFS_FILES_RELEASE, &handle, sizeof handle);
}

/* The writer's last command has ended. */
static void advance(struct sim_quota_race *race, struct writer *writer)
{
    const bool checks_write = writer->code == DFS_FILES_WRITE;

    if (checks_write)
        writer->is_refused = writer->result.status == DFS_QUOTA_EXCEEDED;
    if (checks_write && writer->is_hopeless)
        (void)sim_console_status(race->console, "a write beyond the quota", writer->result.status, DFS_QUOTA_EXCEEDED);
    else if ((writer->code != DFS_FILES_FLUSH && !checks_write) || writer->result.status != DFS_QUOTA_EXCEEDED)
        (void)sim_console_status(race->console, "a call on a mount", writer->result.status, DFS_OK);
    if (writer->code == DFS_FILES_FLUSH)
        closed(race, writer);
    if (writer->code == DFS_CLIENT_SET_TOKEN) {
        start(writer, DFS_FILES_GET_ATTRIBUTES, &(struct dfs_files_node){DFS_NODE_ROOT}, sizeof(struct dfs_files_node));
    } else if (writer->code == DFS_FILES_CREATE) {
        const struct dfs_files_write write = {
            .handle = writer->result.handle, .buf = writer->buf, .bytes = writer->bytes};

        writer->handle = write.handle;
        start(writer, DFS_FILES_WRITE, &write, sizeof write);
    } else if (writer->code == DFS_FILES_WRITE) {
        start(writer, DFS_FILES_FLUSH, &(struct dfs_files_handle){writer->handle, 1}, sizeof(struct dfs_files_handle));
    } else if (writer->files < FILES) {
        create(race, writer);
    } else {
        start(writer, DFS_FILES_LEAVE, NULL, 0);
    }
}

static void run_writers(struct sim_quota_race *race)
{
    struct sim_console *console = race->console;
    uint64_t crash_in = draw(race, UINT64_C(6) * WRITERS * FILES); /* commands; half of the runs have fewer */
    uint32_t running = WRITERS;

    for (dfs_duration_ns time = 0; running > 0 && time < PATIENCE_NS && console->mismatch[0] == '\0';
         time += SLICE_NS) {
        sim_console_sleep(console, SLICE_NS);
        running = 0;
        for (struct writer *writer = race->writers; writer < race->writers + WRITERS; writer++) {
            if (!writer->is_busy && writer->code != DFS_FILES_LEAVE) {
                if (crash_in-- == 0)
                    sim_commands_restart(console, 1);
                advance(race, writer);
            }
            running += writer->is_busy || writer->code != DFS_FILES_LEAVE;
        }
    }
    SIM_EQUAL(console, running, 0);
}

struct sim_quota_race *sim_quota_race_run(struct sim_console *console)
{
    sim_console_subject(console, "three mounts under one quota");
    if (!sim_quota_has_room(console, FILE_BYTES_MAX * WRITERS * FILES))
        return NULL;
    struct sim_quota_race *race = dfs_alloc(sizeof *race);

    *race = (struct sim_quota_race){.console = console, .least_refused = UINT32_MAX};
    dfs_buf_pool_init(&race->pool, 1000000);
    race->limit = draw(race, FILE_BYTES_MAX * WRITERS * FILES / 2);
    (void)SIM_REQUEST(console, DFS_OK, MAKE, make, .path = dfs_text_of(DIRECTORY), .kind = DFS_KIND_FOLDER);
    const char *path = sim_quota_may_limit_account(console) && draw(race, 2) == 0 ? NULL : DIRECTORY;
    const uint64_t before = sim_quota_get(console, path).bytes;

    sim_quota_set(console, path, DFS_UNLIMITED, before + race->limit);
    for (uint32_t i = 0; i < WRITERS; i++)
        mount(race, i);
    run_writers(race);
    for (uint32_t i = 0; i < WRITERS; i++)
        sim_host_stop(race->writers[i].node.host);
    SIM_EQUAL(console, sim_quota_get(console, path).bytes, before + race->stored);
    /* Uploads in progress do not count for a directory. */
    SIM_TRUE(console, path == NULL || race->stored + race->least_refused > race->limit);
    sim_quota_set(console, path, DFS_UNLIMITED, DFS_UNLIMITED);
    sim_console_report(console, "quotas");
    return race;
}

void sim_quota_race_free(struct sim_quota_race *race)
{
    if (race == NULL)
        return;
    for (uint32_t i = 0; i < WRITERS; i++)
        dfs_buf_unref(race->writers[i].buf);
    dfs_buf_pool_close(&race->pool);
    dfs_free(race);
}
