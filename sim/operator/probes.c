#include "sim/operator/probes.h"

#include "core/base/minmax.h"
#include "net_sim/prf.h"
#include "sim/nemesis/bound.h"
#include "sim/nemesis/heal.h"
#include "sim/nemesis/loss.h"
#include "sim/s3/s3.h"

#include <string.h>

#define PATH "probe"
#define LOCKED_NAME "probe-locked"
#define BUCKET "/probes"
#define BLOCKS_MAX 3
#define FILE_BYTES_MAX 20000
#define STAGE_BYTES 1000000
#define HOST_NUMBER 10 /* of the newcomer, and then the mounts */
#define OWNER 1

static const struct dfs_client_token credentials = {.token = "", .user = "admin", .secret = "password-admin"};

static uint32_t draw(struct sim_probes *self, uint64_t below)
{
    return (uint32_t)sim_below(sim_world_draw(self->console->run->world, "operator-probes", self->draws++), below);
}

static dfs_time_ns now(const struct sim_probes *self)
{
    return sim_world_now(self->console->run->world);
}

static bool has_failed(const struct sim_probes *self)
{
    return self->console->mismatch[0] != '\0';
}

/* An operation that has just ended. */
struct timing {
    const char *name;
    dfs_time_ns began_at;
    unsigned needs;
    uint64_t bytes;
    dfs_duration_ns allowed_ns; /* beyond the bound */
};

static bool judge(struct sim_probes *self, struct timing timing, enum dfs_status status)
{
    const dfs_duration_ns took_ns = now(self) - timing.began_at;
    const dfs_duration_ns bound_ns =
        sim_bound(self->console->run, timing.needs, timing.bytes, self->since) + timing.allowed_ns;

    if (has_failed(self) || !sim_console_status(self->console, timing.name, status, DFS_OK))
        return false;
    self->count += self->are_timed;
    if (self->are_timed && took_ns > bound_ns)
        sim_console_mismatch(self->console, "%s took %.2f s; the settings allow %.2f s", timing.name,
                             (double)took_ns / 1e9, (double)bound_ns / 1e9);
    return !has_failed(self);
}

/* Commands --------------------------------------------------------------------------------------------------------- */

static void begin_put(struct sim_probes *self, struct sim_console *client)
{
    const uint64_t block_bytes = (uint64_t)client->run->cluster->options.settings.block_min_bytes;
    struct dfs_client_put put = {.path = PATH, .durability = DFS_DURABILITY_SYNC, .rereadable = draw(self, 2) == 0};

    client->file = (struct sim_console_file){.key = draw(self, UINT32_MAX)};
    put.size_bytes = 1 + draw(self, dfs_min(BLOCKS_MAX * block_bytes, FILE_BYTES_MAX));
    client->file.size_bytes = put.size_bytes;
    sim_console_send(client, DFS_CLIENT_PUT, &put, sizeof put);
}

static enum dfs_status get(struct sim_console *client, struct dfs_id file)
{
    const struct dfs_client_get get = {
        .path = PATH, .file = file, .sink = client->commands + 1, .last = DFS_SIZE_UNKNOWN};

    return sim_console_call(client, DFS_CLIENT_GET, &get, sizeof get);
}

/* Also reads the file back. */
static void finish_put(struct sim_probes *self, struct sim_console *client, const char *put_name, const char *get_name)
{
    struct timing timing = {put_name, now(self), SIM_NEEDS_WRITE, client->file.size_bytes, 0};

    sim_console_await(client, &client->is_busy);
    if (!judge(self, timing, client->status))
        return;
    timing = (struct timing){get_name, now(self), SIM_NEEDS_READ, client->file.size_bytes, 0};
    if (!judge(self, timing, get(client, (struct dfs_id){{0}})))
        return;
    SIM_EQUAL(self->console, client->file.is_wrong, false);
    SIM_EQUAL(self->console, client->file.written_bytes, client->file.size_bytes);
}

static void probe_put(struct sim_probes *self)
{
    begin_put(self, self->console);
    finish_put(self, self->console, "PUT", "GET");
}

static void probe_newcomer(struct sim_probes *self)
{
    struct sim_console *client = &self->newcomer;
    const struct timing timing = {"the LOGIN of a new client", now(self), SIM_NEEDS_LOGIN, 0, 0};

    sim_host_crash(client->node.host, SIM_UNSYNCED_KEEP, SIM_STREAMS_RESET);
    sim_host_restart(client->node.host);
    if (!judge(self, timing, sim_console_login(client, credentials.user, credentials.secret)))
        return;
    begin_put(self, client);
    finish_put(self, client, "the PUT of a new client", "the GET of a new client");
}

static bool has_damage(struct sim_run *run, const struct sim_version *version)
{
    for (uint32_t i = 0; i < version->blocks_count; i++) {
        if (version->blocks[i] != NULL && sim_copies_was_taken(run, version->blocks[i]))
            return true;
    }
    return false;
}

/* Reads those that the disks show to be at risk, and a few others. They may be coded. */
static void probe_files(struct sim_probes *self)
{
    struct sim_run *run = self->console->run;

    for (uint32_t i = 0; i < self->files_count && !has_failed(self); i++) {
        const struct sim_version *version = sim_copies_version_of(run->copies, &self->files[i]);

        if (version == NULL || !sim_version_is_live(version) || version->blocks_count == 0)
            continue;
        const bool is_wanted = draw(self, self->files_count) < 2 || sim_loss_of(run, version, 0) != SIM_LOSS_NONE;
        const struct timing timing = {"the GET of an earlier file", now(self), SIM_NEEDS_READ, version->size_bytes, 0};

        if (!is_wanted || sim_unless_healed(run, has_damage(run, version)))
            continue;
        const enum dfs_status status = get(self->console, self->files[i]);

        if (sim_version_is_live(version)) /* a lifecycle rule may have removed it meanwhile */
            (void)judge(self, timing, status);
    }
}

/* The gateway looks its key up at the auth server. */
static void probe_s3(struct sim_probes *self)
{
    struct sim_s3 *s3 = self->console->run->s3;
    struct timing timing = {"a PUT through S3", now(self), SIM_NEEDS_WRITE | SIM_NEEDS_LOGIN, 0, 0};
    char content[32];

    if (s3 == NULL || !self->are_timed)
        return;
    (void)snprintf(content, sizeof content, "probe %llu", (unsigned long long)self->draws);
    if (!self->has_bucket && !judge(self, timing, sim_s3_probe(s3, "PUT", BUCKET, "")))
        return;
    self->has_bucket = true;
    timing.began_at = now(self);
    if (!judge(self, timing, sim_s3_probe(s3, "PUT", BUCKET "/object", content)))
        return;
    timing = (struct timing){"a GET through S3", now(self), SIM_NEEDS_READ | SIM_NEEDS_LOGIN, 0, 0};
    (void)judge(self, timing, sim_s3_probe(s3, "GET", BUCKET "/object", content));
}

/* Mounts ----------------------------------------------------------------------------------------------------------- */

/* Any call may have to wait for the other mount's lease. */
static struct timing call(const struct sim_probes *self, const char *name, unsigned needs)
{
    return (struct timing){name, now(self), needs | SIM_NEEDS_LEASE, sizeof self->stamp, 0};
}

/* Returns the handle, or 0. */
static uint64_t open_locked(struct sim_probes *self, struct sim_program *mount)
{
    const struct dfs_files_access access = {.reads = true, .writes = true};
    const struct timing timing = call(self, "open on a mount", 0);
    enum dfs_status status = SIM_CALL(mount, LOOKUP, name, DFS_NODE_ROOT, LOCKED_NAME);

    if (status == DFS_NOT_FOUND && self->stamp == 0)
        status = SIM_CALL(mount, CREATE, make, DFS_NODE_ROOT, LOCKED_NAME, .mode = 0644, .access = access);
    else if (status == DFS_OK)
        status = SIM_CALL(mount, OPEN, open, mount->result.attributes.node, access);
    const uint64_t handle = mount->result.handle;

    sim_program_forget(mount);
    return judge(self, timing, status) ? handle : 0;
}

static enum dfs_status lock(struct sim_program *mount, uint64_t handle, bool waits)
{
    return SIM_CALL(mount, LOCK, lock, handle, OWNER, .range = {.type = DFS_LOCK_EXCLUSIVE}, .waits = waits);
}

static void write_stamp(struct sim_probes *self, struct sim_program *mount, uint64_t handle)
{
    const struct timing timing = call(self, "write and fsync on a mount", SIM_NEEDS_READ | SIM_NEEDS_WRITE);
    const struct dfs_files_write write = {.handle = handle, .bytes = sizeof self->stamp};

    self->stamp++;
    enum dfs_status status = sim_program_write(mount, write, (const uint8_t *)&self->stamp);

    if (status == DFS_OK)
        status = SIM_CALL(mount, SYNC, handle, handle, OWNER);
    (void)judge(self, timing, status);
}

static void read_stamp(struct sim_probes *self, struct sim_program *mount, uint64_t handle)
{
    const struct timing timing = call(self, "read on a mount", SIM_NEEDS_READ);

    if (judge(self, timing, SIM_CALL(mount, READ, read, handle, 0, sizeof self->stamp)))
        SIM_TRUE(self->console, mount->bytes_count == sizeof self->stamp &&
                                    memcmp(mount->bytes, &self->stamp, sizeof self->stamp) == 0);
}

static void close_locked(struct sim_probes *self, struct sim_program *mount, uint64_t handle)
{
    const struct timing timing = call(self, "close on a mount", 0);
    const enum dfs_status status = SIM_CALL(mount, FLUSH, handle, handle, OWNER);

    if (judge(self, timing, status))
        (void)sim_program_close_file(mount, handle);
}

static void hold_lock(struct sim_probes *self)
{
    struct sim_program *holder = &self->mounts[0];

    if (holder->node.host == NULL || self->held != 0)
        return;
    self->held = open_locked(self, holder);
    const struct timing timing = call(self, "a lock on a mount", 0);

    if (judge(self, timing, lock(holder, self->held, true)))
        write_stamp(self, holder, self->held);
}

/* The second mount then has the file's plan, which a fault may outdate. */
static void begin_reading(struct sim_probes *self)
{
    if (self->held == 0 || self->reading != 0)
        return;
    self->reading = open_locked(self, &self->mounts[1]);
    read_stamp(self, &self->mounts[1], self->reading);
}

static void end_reading(struct sim_probes *self)
{
    if (self->reading == 0)
        return;
    read_stamp(self, &self->mounts[1], self->reading);
    close_locked(self, &self->mounts[1], self->reading);
    self->reading = 0;
}

/* The second mount gets the lock within `allowed_ns`, and then sees what the first has written. */
static void inherit_lock(struct sim_probes *self, uint64_t handle, dfs_duration_ns allowed_ns)
{
    struct sim_program *heir = &self->mounts[1];
    struct timing timing = call(self, "a lock that another mount had", 0);

    timing.allowed_ns += allowed_ns;
    self->held = 0;
    if (!judge(self, timing, lock(heir, handle, true)))
        return;
    read_stamp(self, heir, handle);
    close_locked(self, heir, handle);
}

/* A lock outlasts the fault, and then passes on. */
static void probe_mounts(struct sim_probes *self)
{
    hold_lock(self);
    if (self->held == 0)
        return;
    write_stamp(self, &self->mounts[0], self->held);
    const uint64_t handle = open_locked(self, &self->mounts[1]);

    if (!has_failed(self))
        (void)sim_console_status(self->console, "a lock that another mount has", lock(&self->mounts[1], handle, false),
                                 DFS_LOCKED);
    close_locked(self, &self->mounts[0], self->held);
    inherit_lock(self, handle, 0);
}

void sim_probes_mount(struct sim_probes *self)
{
    for (uint32_t i = 0; i < 2; i++) {
        struct sim_console *console = self->console;
        struct dfs_files_config config = sim_cluster_mount_config(console->run->cluster, &console->node.config.client);

        config.durability = DFS_DURABILITY_SYNC;
        config.stage_bytes += STAGE_BYTES;
        (void)snprintf(config.host, sizeof config.host, "probe%u", i + 1);
        sim_program_start(&self->mounts[i], console, HOST_NUMBER + i, &config, &credentials);
        (void)sim_program_expect(&self->mounts[i], "mounting",
                                 SIM_CALL(&self->mounts[i], GET_ATTRIBUTES, node, DFS_NODE_ROOT));
    }
}

void sim_probes_lose_mount(struct sim_probes *self)
{
    struct sim_program *holder = &self->mounts[0];
    struct sim_host *host = holder->node.host;

    end_reading(self);
    if (draw(self, 2) == 0)
        sim_host_pause(host);
    else
        sim_host_crash(host, SIM_UNSYNCED_SEEDED, draw(self, 2) == 0 ? SIM_STREAMS_SILENT : SIM_STREAMS_RESET);
    const uint64_t handle = open_locked(self, &self->mounts[1]);

    read_stamp(self, &self->mounts[1], handle);
    write_stamp(self, &self->mounts[1], handle);
    inherit_lock(self, handle, DFS_SESSION_TIMEOUT_NS);
    if (sim_host_is_up(host))
        sim_host_crash(host, SIM_UNSYNCED_KEEP, SIM_STREAMS_RESET);
    sim_host_restart(host);
    (void)sim_program_call(holder, DFS_CLIENT_SET_TOKEN, &credentials, sizeof credentials);
}

/* All of them ------------------------------------------------------------------------------------------------------ */

void sim_probes_prepare(struct sim_probes *self, bool starts_put)
{
    struct sim_run *run = self->console->run;
    const struct sim_version *version = NULL;

    if (self->newcomer.run == NULL)
        sim_console_open(&self->newcomer, run, "newcomer", HOST_NUMBER);
    hold_lock(self);
    if (!self->has_bucket)
        probe_s3(self);
    self->files_count = 0;
    while (self->files_count < SIM_PROBES_FILES_MAX &&
           (version = sim_copies_version_next(run->copies, version)) != NULL) {
        if (sim_version_is_live(version) && sim_loss_of(run, version, 0) == SIM_LOSS_NONE)
            self->files[self->files_count++] = version->file;
    }
    if (self->are_timed)
        begin_reading(self);
    self->since = now(self);
    self->has_put = starts_put;
    if (!starts_put)
        return;
    begin_put(self, self->console);
    sim_console_sleep(self->console, draw(self, DFS_MILLISECONDS << draw(self, 6)));
}

void sim_probes_run(struct sim_probes *self)
{
    static void (*const probes[])(struct sim_probes *) = {probe_put, probe_files, probe_newcomer, probe_mounts,
                                                          probe_s3};
    const size_t count = sizeof probes / sizeof probes[0];
    const size_t first = draw(self, count);

    if (self->has_put)
        finish_put(self, self->console, "the PUT that had begun", "GET");
    self->has_put = false;
    end_reading(self);
    for (size_t i = 0; i < count && !has_failed(self); i++)
        probes[(first + i) % count](self);
}

size_t sim_probes_hosts(const struct sim_probes *self, struct sim_host *ret_hosts[static 4])
{
    ret_hosts[0] = self->console->node.host;
    ret_hosts[1] = self->newcomer.node.host;
    ret_hosts[2] = self->mounts[0].node.host;
    ret_hosts[3] = self->mounts[1].node.host;
    return ret_hosts[2] != NULL ? 4 : 2;
}

void sim_probes_close(struct sim_probes *self)
{
    sim_console_close(&self->newcomer);
    sim_program_close(&self->mounts[0]);
    sim_program_close(&self->mounts[1]);
}
