#include "sim/run/held_store.h"

#include "core/base/mac.h"
#include "core/base/mem.h"
#include "sim/history/history.h"
#include "sim/nemesis/nemesis.h"
#include "sim/operator/console.h"
#include "sim/scenario/held_store.h"
#include "sim/world/evidence.h"
#include "sim/world/listen.h"

#include <dirent.h>
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

/* A crash comes within this many changes of the server's disk. A start of the metadata server makes about as many. */
#define CHANGES_MAX 12

#define CONSOLE_NUMBER 900

/* A server whose first start is interrupted. */
struct victim {
    struct sim_run *run;
    struct sim_host *host;
    uint64_t crashes;
    uint64_t changes; /* of its disk, since the last crash */
    bool is_doomed;   /* its crash is scheduled */
};

struct state {
    struct sim_held_store store;
    struct victim *victims;
    size_t victims_count;

    struct sim_console console;
    typeof(((struct dfs_local_ops *)NULL)->push) console_push;
    uint8_t *bytes; /* of the version that is being read */
    size_t count;
};

/* Disks and identities --------------------------------------------------------------------------------------------- */

static bool load_file(struct sim_disk *disk, const char *directory, const char *name, struct dfs_why *ret_why)
{
    const struct sim_disk_usage usage = sim_disk_usage(disk);
    char path[PATH_MAX];
    struct stat facts;

    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    if (stat(path, &facts) != 0 || !S_ISREG(facts.st_mode) || strlen(name) >= DFS_FILE_NAME_BYTES_MAX) {
        dfs_why_set(ret_why, "%s is not a file of a dfs server", path);
        return false;
    }
    const size_t count = (size_t)facts.st_size;

    if (usage.used_bytes + sim_disk_charge(disk, count) > usage.capacity_bytes) {
        dfs_why_set(ret_why, "%s does not fit on the simulated disk; raise \"capacity\"", directory);
        return false;
    }
    FILE *file = fopen(path, "rb");
    uint8_t *bytes = dfs_alloc(count);
    const bool is_read = file != NULL && fread(bytes, 1, count, file) == count;

    if (is_read)
        sim_disk_put(disk, name, bytes, count);
    else
        dfs_why_set(ret_why, "cannot read %s: %s", path, strerror(errno));
    if (file != NULL)
        (void)fclose(file);
    dfs_free(bytes);
    return is_read;
}

static int is_visible(const struct dirent *entry)
{
    return entry->d_name[0] != '.';
}

/* The files are numbered in this order, and the outcome of a crash depends on their numbers. */
static int by_name(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

static bool load_directory(struct sim_disk *disk, const char *directory, struct dfs_why *ret_why)
{
    struct dirent **entries;
    const int count = scandir(directory, &entries, is_visible, by_name);
    bool is_loaded = true;

    if (count < 0) {
        dfs_why_set(ret_why, "cannot list %s: %s", directory, strerror(errno));
        return false;
    }
    for (int i = 0; i < count; i++) {
        is_loaded = is_loaded && load_file(disk, directory, entries[i]->d_name, ret_why);
        free(entries[i]);
    }
    free(entries);
    return is_loaded;
}

static void adopt_identity(struct sim_node *node, const struct sim_held_store *store, const struct dfs_id *id)
{
    struct dfs_peer peer = *sim_host_peer(node->host);

    if (node->role == DFS_ROLE_DATA)
        (void)dfs_map_remove(&node->cluster->data_by_id, &node->id);
    peer.node = node->id = *id;
    sim_host_peer_set(node->host, &peer);
    if (node->role == DFS_ROLE_AUTH) {
        node->config.auth.cluster = store->cluster;
        node->config.auth.fresh_store = false;
    } else if (node->role == DFS_ROLE_DATA) {
        node->config.data.cluster = store->cluster;
        node->config.data.node = *id;
        dfs_map_insert(&node->cluster->data_by_id, node);
    } else {
        node->config.meta.cluster = store->cluster;
        node->config.meta.node = *id;
        node->config.meta.root = store->root;
    }
}

static bool load_servers(struct sim_cluster *cluster, const struct sim_held_store *store, struct dfs_why *ret_why)
{
    struct sim_node *next[DFS_ROLE_COUNT] = {
        [DFS_ROLE_AUTH] = &cluster->auth, [DFS_ROLE_META] = &cluster->meta, [DFS_ROLE_DATA] = cluster->data};

    cluster->id = store->cluster;
    cluster->root = store->root;
    if (store->secrets_count > 0) {
        cluster->data_secret = store->secrets[0].key;
        cluster->meta.config.meta.data_secrets_count = store->secrets_count;
        memcpy(cluster->meta.config.meta.data_secrets, store->secrets, store->secrets_count * sizeof *store->secrets);
    }
    for (const struct sim_held_server *at = store->servers; at < store->servers + store->servers_count; at++) {
        if (at->role == DFS_ROLE_NONE)
            continue;
        struct sim_node *node = next[at->role]++;

        adopt_identity(node, store, &at->id);
        if (!load_directory(node->disk, at->directory, ret_why))
            return false;
    }
    return true;
}

/* Crashes ---------------------------------------------------------------------------------------------------------- */

static uint64_t draw(const struct victim *victim, const char *purpose, uint64_t count)
{
    return sim_world_draw(victim->run->world, purpose, sim_mix(sim_host_index(victim->host), victim->crashes)) % count;
}

static void crash_now(void *arg, struct sim_world *)
{
    struct victim *victim = arg;
    struct sim_run *run = victim->run;
    const enum sim_unsynced unsynced = (enum sim_unsynced)draw(victim, "store-unsynced", SIM_UNSYNCED_COUNT);

    if (run->zero != DFS_NEVER || !sim_host_is_up(victim->host))
        return;
    sim_nemesis_note_fault(run->nemesis, victim->host, true);
    sim_host_crash(victim->host, unsynced, SIM_STREAMS_RESET);
    sim_host_restart(victim->host);
    sim_nemesis_note_fault(run->nemesis, victim->host, false);
    *victim = (struct victim){.run = run, .host = victim->host, .crashes = victim->crashes + 1};
}

/* The crash comes while the drawn operation is under way. */
static void on_disk_submitted(void *arg, const struct sim_disk_event *event, struct sim_disk_verdict *)
{
    const struct state *state = arg;
    const enum dfs_disk_verb verb = event->op->verb;

    if (verb == DFS_DISK_READ || verb == DFS_DISK_LIST || verb == DFS_DISK_SPACE)
        return;
    for (struct victim *victim = state->victims; victim < state->victims + state->victims_count; victim++) {
        struct sim_run *run = victim->run;

        if (victim->host != event->host || victim->is_doomed ||
            victim->crashes == (uint64_t)run->scenario->cluster.holds.crashes)
            continue;
        victim->is_doomed = victim->changes++ == draw(victim, "store-crash", CHANGES_MAX);
        if (victim->is_doomed)
            sim_world_call(run->world, sim_world_now(run->world), crash_now, victim);
    }
}

static void choose_victims(struct sim_run *run, struct state *state)
{
    state->victims_count = 1 + run->cluster->options.data;
    state->victims = dfs_alloc_zero_array(state->victims_count, sizeof *state->victims);
    for (size_t i = 0; i < state->victims_count; i++)
        state->victims[i] =
            (struct victim){.run = run, .host = i == 0 ? run->cluster->meta.host : run->cluster->data[i - 1].host};
    sim_world_observe(run->world, &(struct sim_observer){.arg = state, .disk_submitted = on_disk_submitted});
}

/* Reading back ----------------------------------------------------------------------------------------------------- */

/* The reads are ordered, so each part follows the last. */
static void on_push(void *ctx, uint64_t sink, uint64_t offset, struct dfs_buf *buf, size_t buf_offset, size_t length,
                    uint64_t token)
{
    struct sim_node *node = sim_host_user(ctx);
    struct state *state = dfs_container_of(node, struct state, console.node);

    state->bytes = dfs_realloc_array(state->bytes, state->count + length, 1);
    memcpy(state->bytes + state->count, buf->bytes + buf_offset, length);
    state->count += length;
    state->console_push(ctx, sink, offset, buf, buf_offset, length, token);
}

static bool read_back(struct sim_run *run, struct state *state, const struct sim_held_version *version)
{
    const struct dfs_client_get get = {.path = version->path,
                                       .version = version->version,
                                       .sink = state->console.commands + 1,
                                       .last = DFS_SIZE_UNKNOWN,
                                       .ordered = true};
    uint8_t sha256[sizeof version->sha256];

    state->count = 0;
    const enum dfs_status status = sim_console_call(&state->console, DFS_CLIENT_GET, &get, sizeof get);

    dfs_sha256(state->bytes, state->count, sha256);
    if (status == DFS_OK && memcmp(sha256, version->sha256, sizeof sha256) == 0) {
        run->audited += version->version == 0;
        run->audited_trash += version->version != 0;
        return true;
    }
    sim_run_violation(run, "migration", NULL, "the store's file \"%s\" (version %llu) %s%s", version->path,
                      (unsigned long long)version->version,
                      status == DFS_OK ? "has other content than the manifest says" : "cannot be read: ",
                      status == DFS_OK ? "" : dfs_status_words(status));
    return false;
}

static void finish(struct sim_run *run, void *arg)
{
    struct state *state = arg;
    struct sim_console *console = &state->console;

    if (run->zero == DFS_NEVER || run->verdict > SIM_VACUOUS)
        return;
    sim_console_open(console, run, "store-reader", CONSOLE_NUMBER);
    const enum dfs_status status = sim_console_login(console, "admin", "password-admin");

    if (status != DFS_OK) {
        sim_run_verdict(run, SIM_STUCK, "the store's files were not read back, because the login failed: %s",
                        dfs_status_words(status));
        return;
    }
    state->console_push = console->local.push;
    console->local.push = on_push;
    for (size_t i = 0; i < state->store.versions_count && read_back(run, state, &state->store.versions[i]); i++)
        continue;
    (void)sim_console_call(console, DFS_CLIENT_CLOSE, NULL, 0);
    sim_host_stop(console->node.host); /* this state is freed before the world */
}

static void close_state(struct sim_run *, void *arg)
{
    struct state *state = arg;

    sim_held_store_close(&state->store);
    sim_console_close(&state->console);
    dfs_free(state->victims);
    dfs_free(state->bytes);
}

bool sim_held_store_load(struct sim_run *run)
{
    static const struct sim_hooks hooks = {.finish = finish, .close = close_state};
    struct state *state = sim_listeners_add_owned(run, "store", &hooks, sizeof *state);
    struct dfs_why why;

    if (!sim_held_store_read(&run->scenario->cluster.holds, &state->store, &why) ||
        !load_servers(run->cluster, &state->store, &why)) {
        sim_run_verdict(run, SIM_STUCK, "the store was not loaded: %s", why.text);
        return false;
    }
    sim_history_begin_unknown(run->history);
    choose_victims(run, state);
    return true;
}
