#include "tests/support/files_rig.h"

#include "core/base/mem.h"
#include "core/client/text.h"
#include "sim/world/digest.h"
#include "tests/support/paths.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

/* A kernel asks for at most so much at a time. */
#define READ_BYTES ((size_t)128 * 1024)
#define WRITE_BYTES ((size_t)128 * 1024)

/* More steps without an answer: a machine loops for ever. */
#define STEPS_MAX UINT64_C(20000000)

#define START_LIMIT_NS (300 * DFS_SECONDS)

/* The hosts have addresses behind those of the cluster. */
#define ADDRESS_FIRST 0x200u

/* Answers --------------------------------------------------------------------------------------------------------------- */

static void bytes_take(struct host_ask *ask, const struct dfs_files_result *result)
{
    for (size_t i = 0; i < result->pieces_count; i++)
        ask->bytes_count += result->pieces[i].bytes;
    ask->bytes = dfs_alloc(ask->bytes_count + 1);
    ask->bytes_count = 0;
    for (size_t i = 0; i < result->pieces_count; i++) {
        const struct dfs_files_piece *piece = &result->pieces[i];

        memcpy(ask->bytes + ask->bytes_count, piece->buf->bytes + piece->offset, piece->bytes);
        ask->bytes_count += piece->bytes;
    }
}

static void result_take(struct host_ask *ask, const struct dfs_files_result *result)
{
    ask->status = result->status;
    (void)snprintf(ask->words, sizeof ask->words, "%s", result->words);
    ask->attributes = result->attributes;
    ask->handle = result->handle;
    ask->keeps_data = result->keeps_data;
    ask->lock = result->lock;
    ask->pid = result->pid;
    ask->text = result->text == NULL ? NULL : dfs_client_copy_text(result->text);
    ask->count = result->count;
    bytes_take(ask, result);
    ask->entries_count = result->entries_count;
    ask->entries = dfs_alloc_zero_array(result->entries_count + 1, sizeof *ask->entries);
    for (size_t i = 0; i < result->entries_count; i++)
        ask->entries[i] = (struct host_entry){.name = dfs_client_copy_text(result->entries[i].name),
                                              .cookie = result->entries[i].cookie,
                                              .attributes = result->entries[i].attributes};
    ask->capacity_bytes = result->capacity_bytes;
    ask->usable_bytes = result->usable_bytes;
    ask->files = result->files;
}

/* The rig caches no pages, so they are dropped at once. */
static void on_invalidate(struct rig_host *host, const struct dfs_files_result *notice)
{
    const struct dfs_files_node node = {.node = notice->attributes.node};

    host->invalidated = node.node;
    host->stale_from = notice->stale_from;
    for (size_t i = 0; host->drops != NULL && i <= notice->stale_count; i++)
        host->drops(i < notice->stale_count ? notice->stale[i] : (struct dfs_w_span){notice->stale_from, UINT64_MAX});
    assert_true(sim_host_command(host->host, 0, DFS_FILES_INVALIDATED, &node, sizeof node));
}

static void on_answer(void *arg, uint64_t command, const void *result)
{
    struct rig_host *host = arg;

    if (command == DFS_FILES_EVICT) /* a hint */
        return;
    if (command == DFS_FILES_INVALIDATE) {
        on_invalidate(host, result);
        return;
    }
    dfs_list_each(at, &host->asks)
    {
        struct host_ask *ask = dfs_container_of(at, struct host_ask, link);

        if (ask->id != command)
            continue;
        ask->answers++;
        assert_int_equal(ask->answers, 1);
        ask->step = sim_world_counts(host->rig->world)->events;
        if (ask->code < DFS_FILES_LOOKUP)
            ask->status = ((const struct dfs_client_result *)result)->status;
        else
            result_take(ask, result);
        return;
    }
    fail_msg("%s answered the command %llu, which nobody has given", sim_host_name(host->host),
             (unsigned long long)command);
}

/* Machines -------------------------------------------------------------------------------------------------------------- */

static void *files_create(void *arg, const struct dfs_env *env)
{
    const struct rig_host *host = arg;

    return dfs_files_new(&host->config, env);
}

static dfs_time_ns files_step(void *machine, const struct dfs_event *event)
{
    return dfs_files_step(machine, event);
}

static void files_destroy(void *machine)
{
    dfs_files_free(machine);
}

static const struct sim_machine_ops files_ops = {files_create, files_step, files_destroy};
static const struct sim_local_ops files_local = {.answer = on_answer};

/* Life ------------------------------------------------------------------------------------------------------------------- */

static struct sim_cluster_host host_has(const void *arg, uint32_t number)
{
    (void)arg, (void)number;
    return (struct sim_cluster_host){.disk = sim_disk_options_default()};
}

static void on_trace(void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    (void)arg, (void)host;
    support_paths_add(trace);
}

void files_rig_init(struct files_rig *r, uint64_t seed)
{
    struct dfs_settings *settings = &r->options.settings;

    *r = (struct files_rig){.world_options = sim_world_options_default()};
    r->world_options.digest = sim_token_digest;
    r->world_options.stays = support_paths_wanted();
    r->options.data = RIG_DATA;
    r->options.zones = 1;
    r->options.host = host_has;
    dfs_settings_init(settings);
    dfs_keytable_defaults(&sim_bounds_table, &r->options.bounds);
    settings->scrypt_n = 16;
    settings->login_rate_per_minute = 100000;
    settings->repair_grace_ns = 0;
    settings->block_min_bytes = 1000;
    settings->block_max_bytes = 16000;
    settings->frame_bytes = 4000;
    r->world = sim_world_new(seed, &r->world_options);
    dfs_buf_pool_init(&r->pool, (size_t)256 << 20);
    r->config = (struct dfs_files_config){
        .root = "",
        .ack = DFS_ACK_ALL,
        .durability = DFS_DURABILITY_SYNC,
        .stage_bytes = (uint64_t)64 << 20,
        .memory_bytes = (uint64_t)4 << 20,
        .uid = 1000,
        .gid = 1000,
        .keep_ns = DFS_SECONDS,
        .is_mount = true,
        .bounds = DFS_FILES_BOUNDS,
    };
    r->config.bounds.memory_file = 100000;
    r->config.bounds.stream = 64000;
    r->config.bounds.read_whole = 8000;
    r->config.bounds.read_ahead = 64000;
    r->config.bounds.fill = 4000;
    r->config.bounds.folder_page = 5;
}

static void add_host(struct files_rig *r, uint32_t number)
{
    struct rig_host *host = &r->hosts[number];
    struct sim_host_options options = sim_host_options_default();
    const struct sim_disk_options disk = sim_disk_options_default();
    const struct dfs_addr addr = sim_cluster_addr(ADDRESS_FIRST + number);
    char name[16];

    (void)snprintf(name, sizeof name, "host-%u", number + 1);
    host->rig = r;
    host->config = r->config;
    (void)snprintf(host->config.host, sizeof host->config.host, "%s", name);
    dfs_list_init(&host->asks);
    dfs_setup_client(&r->options.settings, &host->config.client);
    host->config.client.auth = *sim_host_addr(r->cluster->auth.host);
    host->config.client.meta = *sim_host_addr(r->cluster->meta.host);
    host->disk = sim_disk_new(r->world, name, &disk);
    options.disk = host->disk;
    options.local = &files_local;
    options.local_arg = host;
    options.peer.kind = DFS_PEER_CLIENT;
    memset(options.peer.fingerprint, (int)(0xA0 + number), sizeof options.peer.fingerprint);
    host->host = sim_host_add(r->world, name, &addr, &options);
}

static void log_in(struct rig_host *host)
{
    static const struct dfs_client_login login = {.user = "admin", .password = "password-admin"};
    static const struct dfs_files_node root = {.node = DFS_NODE_ROOT};

    assert_int_equal(host_end(host_begin(host, DFS_CLIENT_LOGIN, &login, sizeof login)), DFS_OK);
    if (host->config.is_mount) /* as a kernel does before its first lookup */
        assert_int_equal(host_end(host_begin(host, DFS_FILES_GET_ATTRIBUTES, &root, sizeof root)), DFS_OK);
}

void files_rig_start(struct files_rig *r)
{
    static const struct sim_client_hooks no_clients;
    const struct sim_observer observer = {.trace = on_trace};
    char why[256];

    r->cluster = sim_cluster_new(r->world, &r->options, &no_clients);
    if (support_paths_wanted())
        sim_world_observe(r->world, &observer);
    for (uint32_t i = 0; i < RIG_HOSTS; i++)
        add_host(r, i);
    if (!sim_cluster_start(r->cluster, START_LIMIT_NS)) {
        sim_cluster_waits_for(r->cluster, why, sizeof why);
        fail_msg("the cluster did not start: %s", why);
    }
    for (uint32_t i = 0; i < RIG_HOSTS; i++) {
        sim_host_start(r->hosts[i].host, &files_ops, &r->hosts[i]);
        log_in(&r->hosts[i]);
    }
}

void files_rig_close(struct files_rig *r)
{
    for (uint32_t i = 0; i < RIG_HOSTS; i++) {
        struct rig_host *host = &r->hosts[i];

        if (host->rig == NULL)
            continue;
        host_crash(host);
        while (!dfs_list_empty(&host->asks))
            host_drop(dfs_container_of(dfs_list_first(&host->asks), struct host_ask, link));
    }
    sim_world_free(r->world);
    sim_cluster_free(r->cluster);
    dfs_buf_pool_close(&r->pool);
}

void files_rig_pass(struct files_rig *r, dfs_duration_ns length)
{
    (void)sim_world_run(r->world, sim_world_now(r->world) + length);
}

void files_rig_steps(struct files_rig *r, uint64_t count)
{
    for (uint64_t i = 0; i < count; i++)
        assert_true(sim_world_step_one(r->world));
}

/* Faults ------------------------------------------------------------------------------------------------------------------ */

void host_crash(struct rig_host *host)
{
    if (sim_host_is_up(host->host))
        sim_host_crash(host->host, SIM_UNSYNCED_CACHED, SIM_STREAMS_RESET);
    dfs_list_each(at, &host->asks)
    {
        struct host_ask *ask = dfs_container_of(at, struct host_ask, link);

        if (ask->answers == 0) {
            ask->is_lost = true;
            ask->status = DFS_ABORTED;
        }
    }
}

void host_restart(struct rig_host *host)
{
    sim_host_restart(host->host);
    log_in(host);
}

static void up_again(void *arg, struct sim_world *world)
{
    struct sim_node *node = arg;

    (void)world;
    if (!sim_host_is_up(node->host))
        sim_host_restart(node->host);
}

void files_rig_server_blinks(struct sim_node *node, dfs_duration_ns length)
{
    struct sim_world *world = node->cluster->world;

    if (!sim_host_is_up(node->host))
        return;
    sim_host_crash(node->host, SIM_UNSYNCED_SEEDED, SIM_STREAMS_RESET);
    sim_world_call(world, sim_world_now(world) + length, up_again, node);
}

static void heal(void *arg, struct sim_world *world)
{
    struct rig_host *host = arg;

    (void)sim_partition_heal(world, host->cut);
    host->cut = 0;
}

void host_is_cut_off(struct rig_host *host, dfs_duration_ns length)
{
    struct sim_world *world = host->rig->world;
    struct sim_host *others[2 + RIG_DATA];
    size_t count = 0;

    if (host->cut != 0)
        return;
    for (size_t i = 0; i < sim_world_host_count(world); i++) {
        struct sim_host *other = sim_world_host_get(world, i);

        if (sim_host_user(other) != NULL) /* a server of the cluster */
            others[count++] = other;
    }
    const struct sim_group groups[2] = {{.hosts = &host->host, .count = 1}, {.hosts = others, .count = count}};

    host->cut = sim_partition_cut(world, groups, 2, false);
    sim_world_call(world, sim_world_now(world) + length, heal, host);
}

/* Commands ------------------------------------------------------------------------------------------------------------------ */

struct host_ask *host_begin(struct rig_host *host, uint32_t code, const void *argument, size_t argument_bytes)
{
    struct host_ask *ask = dfs_alloc_zero(sizeof *ask);

    ask->host = host;
    ask->id = ++host->id_last;
    ask->code = code;
    dfs_list_push(&host->asks, &ask->link);
    if (!sim_host_command(host->host, ask->id, code, argument, argument_bytes)) {
        ask->is_lost = true;
        ask->status = DFS_ABORTED;
    }
    return ask;
}

void host_wait(struct host_ask *ask)
{
    struct sim_world *world = ask->host->rig->world;
    const dfs_time_ns end = sim_world_now(world) + RIG_ANSWER_LIMIT_NS;
    const uint64_t steps = sim_world_counts(world)->events + STEPS_MAX;

    while (ask->answers == 0 && !ask->is_lost) {
        if (sim_world_now(world) >= end)
            fail_msg("%s has not answered the command %u for %llu s", sim_host_name(ask->host->host), ask->code,
                     (unsigned long long)(RIG_ANSWER_LIMIT_NS / DFS_SECONDS));
        if (sim_world_counts(world)->events >= steps)
            fail_msg("%s has not answered the command %u, and something spins", sim_host_name(ask->host->host),
                     ask->code);
        assert_true(sim_world_step_one(world));
    }
}

void host_drop(struct host_ask *ask)
{
    assert_true(ask->answers == 1 || ask->is_lost);
    for (size_t i = 0; i < ask->entries_count; i++)
        dfs_free(ask->entries[i].name);
    dfs_free(ask->entries);
    dfs_free(ask->bytes);
    dfs_free(ask->text);
    dfs_buf_unref(ask->buf);
    dfs_list_remove(&ask->link);
    dfs_free(ask);
}

enum dfs_status host_end(struct host_ask *ask)
{
    enum dfs_status status;

    host_wait(ask);
    status = ask->status;
    host_drop(ask);
    return status;
}

struct host_ask *host_begin_write(struct rig_host *host, uint64_t handle, uint64_t offset, const void *bytes,
                                  size_t count)
{
    struct dfs_buf *buf = dfs_buf_new(&host->rig->pool, count);
    struct host_ask *ask;

    assert_non_null(buf);
    memcpy(buf->bytes, bytes, count);
    buf->count = count;
    const struct dfs_files_write write = {
        .handle = handle, .offset = offset, .buf = buf, .bytes = count, .appends = offset == RIG_AT_END};

    ask = host_begin(host, DFS_FILES_WRITE, &write, sizeof write);
    ask->buf = buf;
    return ask;
}

static struct host_ask *ask_now(struct rig_host *host, uint32_t code, const void *argument, size_t argument_bytes)
{
    struct host_ask *ask = host_begin(host, code, argument, argument_bytes);

    host_wait(ask);
    return ask;
}

/* Gives a command that has no answer, and lets it begin. */
static void tell(struct rig_host *host, uint32_t code, const void *argument, size_t argument_bytes)
{
    struct sim_world *world = host->rig->world;

    (void)sim_host_command(host->host, 0, code, argument, argument_bytes);
    (void)sim_world_run(world, sim_world_now(world));
}

/* Paths --------------------------------------------------------------------------------------------------------------------- */

static void forget(struct rig_host *host, uint64_t node)
{
    const struct dfs_files_forget forget = {.node = node, .times = 1};

    if (node != DFS_NODE_ROOT)
        tell(host, DFS_FILES_FORGET, &forget, sizeof forget);
}

/* The node is looked at once more if it is found. */
static enum dfs_status lookup(struct rig_host *host, uint64_t parent, const char *name,
                              struct dfs_files_attributes *ret_attributes)
{
    const struct dfs_files_name wanted = {.parent = parent, .name = name};
    struct host_ask *ask = ask_now(host, DFS_FILES_LOOKUP, &wanted, sizeof wanted);

    *ret_attributes = ask->attributes;
    return host_end(ask);
}

/* A path on its way: the folder around the last name, and that name. */
struct place {
    uint64_t parent;
    char name[DFS_PATH_BYTES_MAX + 1];
};

static enum dfs_status walk(struct rig_host *host, const char *path, struct place *ret_place)
{
    const char *slash;

    ret_place->parent = DFS_NODE_ROOT;
    while ((slash = strchr(path, '/')) != NULL) {
        const uint64_t parent = ret_place->parent;
        struct dfs_files_attributes found;

        memcpy(ret_place->name, path, (size_t)(slash - path));
        ret_place->name[slash - path] = '\0';
        const enum dfs_status status = lookup(host, parent, ret_place->name, &found);

        forget(host, parent);
        if (status != DFS_OK)
            return status;
        ret_place->parent = found.node;
        if (found.kind != DFS_KIND_FOLDER) {
            forget(host, found.node);
            return DFS_NOT_A_FOLDER;
        }
        path = slash + 1;
    }
    (void)snprintf(ret_place->name, sizeof ret_place->name, "%s", path);
    return DFS_OK;
}

/* Finds the node of a path; "" is the root. It has to be forgotten. */
static enum dfs_status find(struct rig_host *host, const char *path, struct dfs_files_attributes *ret_attributes)
{
    struct place place;
    enum dfs_status status;

    if (path[0] == '\0') {
        *ret_attributes = (struct dfs_files_attributes){.node = DFS_NODE_ROOT, .kind = DFS_KIND_FOLDER};
        return DFS_OK;
    }
    status = walk(host, path, &place);
    if (status != DFS_OK)
        return status;
    status = lookup(host, place.parent, place.name, ret_attributes);
    forget(host, place.parent);
    return status;
}

/* Open files ------------------------------------------------------------------------------------------------------------------ */

static struct dfs_files_access access_of(unsigned how)
{
    return (struct dfs_files_access){.reads = (how & RIG_APPENDS) == 0,
                                     .writes = (how & RIG_WRITES) != 0,
                                     .appends = (how & RIG_APPENDS) != 0,
                                     .truncates = (how & RIG_TRUNCATES) != 0,
                                     .merges = (how & RIG_MERGES) != 0};
}

static enum dfs_status create(struct rig_host *host, const struct place *place, unsigned how,
                              struct host_file *ret_file)
{
    const struct dfs_files_make make = {.parent = place->parent,
                                        .name = place->name,
                                        .mode = 0644,
                                        .exclusive = (how & RIG_EXCLUSIVE) != 0,
                                        .access = access_of(how)};
    struct host_ask *ask = ask_now(host, DFS_FILES_CREATE, &make, sizeof make);

    *ret_file = (struct host_file){.host = host, .node = ask->attributes.node, .handle = ask->handle};
    return host_end(ask);
}

static enum dfs_status open_node(struct rig_host *host, uint64_t node, unsigned how, struct host_file *ret_file)
{
    const struct dfs_files_open open = {.node = node, .access = access_of(how)};
    struct host_ask *ask = ask_now(host, DFS_FILES_OPEN, &open, sizeof open);

    *ret_file = (struct host_file){.host = host, .node = node, .handle = ask->handle};
    return host_end(ask);
}

/* As a kernel does: it looks the name up, and once more if the node is not current any more, or the file came or went in between. */
static enum dfs_status open_at(struct rig_host *host, const struct place *place, unsigned how,
                               struct host_file *ret_file)
{
    enum dfs_status status = DFS_OK;

    for (unsigned tries = 0; tries < 2; tries++) {
        struct dfs_files_attributes found;

        status = lookup(host, place->parent, place->name, &found);
        if (status == DFS_NOT_FOUND && (how & RIG_CREATES) != 0) {
            status = create(host, place, how, ret_file);
            if (status != DFS_EXISTS || (how & RIG_EXCLUSIVE) != 0)
                return status;
            continue;
        }
        if (status != DFS_OK)
            return status;
        status = (how & RIG_EXCLUSIVE) != 0 ? DFS_EXISTS : open_node(host, found.node, how, ret_file);
        if (status == DFS_OK)
            return DFS_OK; /* the open file keeps the node */
        forget(host, found.node);
        if (status != DFS_PRECONDITION_FAILED)
            return status;
    }
    return status;
}

enum dfs_status host_open(struct rig_host *host, const char *path, unsigned how, struct host_file *ret_file)
{
    struct place place;
    enum dfs_status status = walk(host, path, &place);

    *ret_file = (struct host_file){.host = host};
    if (status != DFS_OK)
        return status;
    status = open_at(host, &place, how, ret_file);
    ret_file->appends = (how & RIG_APPENDS) != 0;
    forget(host, place.parent);
    return status;
}

enum dfs_status host_write(const struct host_file *file, uint64_t offset, const void *bytes, size_t count)
{
    size_t done = 0;

    do {
        const size_t part = count - done < WRITE_BYTES ? count - done : WRITE_BYTES;
        struct host_ask *ask = host_begin_write(file->host, file->handle, file->appends ? RIG_AT_END : offset + done,
                                                (const uint8_t *)bytes + done, part);
        enum dfs_status status;

        host_wait(ask);
        status = ask->status;
        assert_int_equal(ask->count, status == DFS_OK ? part : 0);
        host_drop(ask);
        if (status != DFS_OK)
            return status;
        done += part;
    } while (done < count);
    return DFS_OK;
}

enum dfs_status host_read(const struct host_file *file, uint64_t offset, void *bytes, size_t count, size_t *ret_count)
{
    *ret_count = 0;
    while (*ret_count < count) {
        const size_t part = count - *ret_count < READ_BYTES ? count - *ret_count : READ_BYTES;
        const struct dfs_files_read read = {.handle = file->handle, .offset = offset + *ret_count, .bytes = part};
        struct host_ask *ask = ask_now(file->host, DFS_FILES_READ, &read, sizeof read);
        const enum dfs_status status = ask->status;
        const size_t got = ask->bytes_count;

        assert_in_range(got, 0, part);
        memcpy((uint8_t *)bytes + *ret_count, ask->bytes, got);
        host_drop(ask);
        if (status != DFS_OK)
            return status;
        *ret_count += got;
        if (got < part)
            break;
    }
    return DFS_OK;
}

static enum dfs_status with_handle(const struct host_file *file, uint32_t code)
{
    const struct dfs_files_handle handle = {.handle = file->handle, .owner = file->handle};

    return host_end(host_begin(file->host, code, &handle, sizeof handle));
}

enum dfs_status host_sync(const struct host_file *file)
{
    return with_handle(file, DFS_FILES_SYNC);
}

enum dfs_status host_flush(const struct host_file *file)
{
    return with_handle(file, DFS_FILES_FLUSH);
}

enum dfs_status host_close(const struct host_file *file)
{
    const struct dfs_files_handle handle = {.handle = file->handle};
    const enum dfs_status status = host_flush(file);

    tell(file->host, DFS_FILES_RELEASE, &handle, sizeof handle);
    forget(file->host, file->node);
    return status;
}

static enum dfs_status cut(struct rig_host *host, uint64_t node, uint64_t handle, uint64_t size_bytes)
{
    const struct dfs_files_set set = {
        .node = node, .handle = handle, .sets = DFS_FILES_SETS_SIZE, .size_bytes = size_bytes};

    return host_end(host_begin(host, DFS_FILES_SET_ATTRIBUTES, &set, sizeof set));
}

enum dfs_status host_cut(const struct host_file *file, uint64_t size_bytes)
{
    return cut(file->host, file->node, file->handle, size_bytes);
}

enum dfs_status host_size(const struct host_file *file, uint64_t *ret_bytes)
{
    const struct dfs_files_node node = {.node = file->node};
    struct host_ask *ask = ask_now(file->host, DFS_FILES_GET_ATTRIBUTES, &node, sizeof node);

    *ret_bytes = ask->attributes.size_bytes;
    return host_end(ask);
}

struct host_ask *host_begin_lock(const struct host_file *file, uint8_t type, uint64_t first, uint64_t last, bool waits)
{
    const struct dfs_files_lock lock = {.handle = file->handle,
                                        .owner = file->handle,
                                        .pid = (uint32_t)file->handle,
                                        .range = {DFS_LOCK_POSIX, type, first, last},
                                        .waits = waits};

    return host_begin(file->host, DFS_FILES_LOCK, &lock, sizeof lock);
}

enum dfs_status host_lock(const struct host_file *file, uint8_t type)
{
    return host_end(host_begin_lock(file, type, 0, UINT64_MAX, false));
}

/* Names ------------------------------------------------------------------------------------------------------------------------ */

enum dfs_status host_look(struct rig_host *host, const char *path, struct dfs_files_attributes *ret_attributes)
{
    const enum dfs_status status = find(host, path, ret_attributes);

    if (status == DFS_OK)
        forget(host, ret_attributes->node);
    return status;
}

enum dfs_status host_cut_path(struct rig_host *host, const char *path, uint64_t size_bytes)
{
    struct dfs_files_attributes found;
    enum dfs_status status = find(host, path, &found);

    if (status != DFS_OK)
        return status;
    status = cut(host, found.node, 0, size_bytes);
    forget(host, found.node);
    return status;
}

enum dfs_status host_make_folder(struct rig_host *host, const char *path)
{
    struct place place;
    enum dfs_status status = walk(host, path, &place);

    if (status != DFS_OK)
        return status;
    const struct dfs_files_make make = {.parent = place.parent, .name = place.name, .mode = 0755};
    struct host_ask *ask = ask_now(host, DFS_FILES_MAKE_FOLDER, &make, sizeof make);

    if (ask->status == DFS_OK)
        forget(host, ask->attributes.node);
    forget(host, place.parent);
    return host_end(ask);
}

static enum dfs_status remove_name(struct rig_host *host, const char *path, uint32_t code)
{
    struct place place;
    enum dfs_status status = walk(host, path, &place);

    if (status != DFS_OK)
        return status;
    const struct dfs_files_name name = {.parent = place.parent, .name = place.name};

    status = host_end(host_begin(host, code, &name, sizeof name));
    forget(host, place.parent);
    return status;
}

enum dfs_status host_remove(struct rig_host *host, const char *path)
{
    return remove_name(host, path, DFS_FILES_REMOVE);
}

enum dfs_status host_remove_folder(struct rig_host *host, const char *path)
{
    return remove_name(host, path, DFS_FILES_REMOVE_FOLDER);
}

enum dfs_status host_rename(struct rig_host *host, const char *path, const char *to_path)
{
    struct place from;
    struct place to;
    enum dfs_status status = walk(host, path, &from);

    if (status != DFS_OK)
        return status;
    status = walk(host, to_path, &to);
    if (status == DFS_OK) {
        const struct dfs_files_rename rename = {
            .parent = from.parent, .name = from.name, .to_parent = to.parent, .to_name = to.name};
        struct dfs_files_attributes target;
        const bool replaces = lookup(host, to.parent, to.name, &target) == DFS_OK;

        status = host_end(host_begin(host, DFS_FILES_RENAME, &rename, sizeof rename));
        if (replaces)
            forget(host, target.node);
        forget(host, to.parent);
    }
    forget(host, from.parent);
    return status;
}

/* Adds the next entries to `names`. Returns how many came. */
static size_t list_some(struct rig_host *host, uint64_t handle, uint64_t *cookie, char *names, size_t room,
                        enum dfs_status *ret_status)
{
    const struct dfs_files_read_folder read = {.handle = handle, .cookie = *cookie, .most = 3};
    struct host_ask *ask = ask_now(host, DFS_FILES_READ_FOLDER, &read, sizeof read);
    const size_t count = ask->entries_count;

    *ret_status = ask->status;
    for (size_t i = 0; i < count; i++) {
        const size_t at = strlen(names);

        assert_in_range(strlen(ask->entries[i].name), 1, room - at - 2);
        (void)snprintf(names + at, room - at, "%s ", ask->entries[i].name);
        *cookie = ask->entries[i].cookie;
    }
    host_drop(ask);
    return count;
}

enum dfs_status host_list(struct rig_host *host, const char *path, char *names, size_t room)
{
    struct dfs_files_attributes folder;
    enum dfs_status status = find(host, path, &folder);
    uint64_t cookie = 0;

    names[0] = '\0';
    if (status != DFS_OK)
        return status;
    const struct dfs_files_node node = {.node = folder.node};
    struct host_ask *ask = ask_now(host, DFS_FILES_OPEN_FOLDER, &node, sizeof node);
    const struct dfs_files_handle handle = {.handle = ask->handle};

    status = host_end(ask);
    if (status == DFS_OK) {
        while (list_some(host, handle.handle, &cookie, names, room, &status) > 0)
            continue;
        tell(host, DFS_FILES_RELEASE, &handle, sizeof handle);
    }
    forget(host, folder.node);
    return status;
}

/* Texts ------------------------------------------------------------------------------------------------------------------------ */

enum dfs_status host_put(struct rig_host *host, const char *path, const char *text)
{
    struct host_file file;
    enum dfs_status status = host_open(host, path, RIG_WRITES | RIG_CREATES | RIG_TRUNCATES, &file);
    enum dfs_status closed;

    if (status != DFS_OK)
        return status;
    if (text[0] != '\0')
        status = host_write(&file, 0, text, strlen(text));
    closed = host_close(&file);
    return status != DFS_OK ? status : closed;
}

const char *host_get(struct rig_host *host, const char *path)
{
    static char text[4096];
    struct host_file file;
    size_t count;
    enum dfs_status status = host_open(host, path, RIG_READS, &file);

    if (status == DFS_OK) {
        status = host_read(&file, 0, text, sizeof text - 1, &count);
        text[count] = '\0';
        assert_int_equal(host_close(&file), DFS_OK);
    }
    if (status != DFS_OK)
        (void)snprintf(text, sizeof text, "[%s]", dfs_status_name(status));
    return text;
}
