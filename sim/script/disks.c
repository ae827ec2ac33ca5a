/* Actions on a host's data directory. A PATTERN is that of a shell. */
#include "sim/replicas/forged.h"
#include "sim/script/script_internal.h"
#include "sim/replicas/packed.h"

#include <fnmatch.h>

struct script_snapshot {
    struct script_snapshot *next;
    const char *name;
    struct sim_disk *disk;
};

struct matches {
    const char *pattern;
    uint64_t count;
    uint64_t bytes; /* of the last one */
    char last[DFS_FILE_NAME_BYTES_MAX];
};

static bool on_file(void *arg, const char *name, const struct sim_file *file)
{
    struct matches *matches = arg;

    if (fnmatch(matches->pattern, name, 0) == 0) {
        matches->count++;
        matches->bytes = sim_file_bytes(file, SIM_NOW);
        (void)snprintf(matches->last, sizeof matches->last, "%s", name);
    }
    return true;
}

static struct matches find(struct sim_host *host, const char *pattern)
{
    struct matches matches = {.pattern = pattern};

    sim_store_each(sim_host_disk(host), on_file, &matches);
    return matches;
}

const char *script_last_file(struct sim_script *script, struct sim_host *host, const char *pattern)
{
    const struct matches matches = find(host, pattern);

    return script_copy(script, matches.last, strlen(matches.last));
}

/* files PATTERN -> count, and the name of the last one */
static void files(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    const struct matches matches = find(host, words->at[0]);

    script_add_number(script->result, "count", matches.count);
    script_put(script->result, "name", matches.last);
}

/* delete PATTERN */
static void delete_files(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    struct matches matches = find(host, words->at[0]);

    if (matches.count == 0)
        script_fail(script, "no such file");
    for (; matches.count > 0; matches = find(host, words->at[0])) {
        if (sim_disk_find(sim_host_disk(host), SIM_NOW, matches.last) == NULL) {
            script_fail(script, "this block is packed; delete its pack instead");
            return;
        }
        sim_disk_delete(sim_host_disk(host), matches.last);
        sim_packed_changes(sim_host_disk(host), sim_host_lives(host), NULL, NULL); /* the server is not to blame */
    }
}

/* damage PATTERN OFFSET: flips a bit in the last match. A negative offset counts from the end. */
static void damage(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    const struct matches matches = find(host, words->at[0]);
    const uint64_t offset = script_number(script, words->at[1]) + (words->at[1][0] == '-' ? matches.bytes : 0);

    if (matches.count == 0 || !sim_store_flip(sim_host_disk(host), matches.last, offset, 0))
        script_fail(script, "no such file or offset");
}

/* forge PATTERN: changes the block in the last match so that its checksums stay valid. */
static void forge(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    const struct matches matches = find(host, words->at[0]);

    if (matches.count == 0)
        script_fail(script, "no such file");
    else
        sim_forge_file(sim_host_disk(host), matches.last);
}

/* touch NAME */
static void touch(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    if (words->at[0][0] == '\0' || strlen(words->at[0]) >= DFS_FILE_NAME_BYTES_MAX)
        script_fail(script, "invalid file name");
    else
        sim_disk_touch(sim_host_disk(host), words->at[0]);
}

/* save NAME: a snapshot of what is on stable storage. */
static void save(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    struct script_snapshot *snapshot = script_alloc(script, sizeof *snapshot);

    *snapshot =
        (struct script_snapshot){script->snapshots, words->at[0],
                                 sim_cluster_disk_new(script->run->cluster, sim_host_user(host), sim_host_disk(host))};
    script->snapshots = snapshot;
}

/* load NAME|empty|new: kills the process and replaces its disk. On a new one, a data server has --fresh-store. */
static void load(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    const struct script_snapshot *snapshot = script->snapshots;
    const bool is_new = strcmp(words->at[0], "new") == 0;
    struct sim_node *node = sim_host_user(host);

    while (snapshot != NULL && strcmp(snapshot->name, words->at[0]) != 0)
        snapshot = snapshot->next;
    if (snapshot == NULL && !is_new && strcmp(words->at[0], "empty") != 0)
        script_fail(script, "no such snapshot");
    if (sim_host_is_up(host))
        sim_host_crash(host, SIM_UNSYNCED_KEEP, SIM_STREAMS_RESET);
    (is_new ? sim_cluster_disk_replace : sim_cluster_disk_set)(
        node, sim_cluster_disk_new(node->cluster, node, snapshot != NULL ? snapshot->disk : NULL));
}

/* disk full|no_inodes|missing|slow|slow_syncs: until "heal". */
static void break_disk(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    if (strcmp(words->at[0], "full") == 0)
        sim_disk_full(sim_host_disk(host), true);
    else if (strcmp(words->at[0], "no_inodes") == 0)
        sim_disk_lack_inodes(sim_host_disk(host), true);
    else if (strcmp(words->at[0], "missing") == 0)
        sim_disk_vanish(sim_host_disk(host), true);
    else if (strcmp(words->at[0], "slow_syncs") == 0)
        sim_disk_sync_slow(sim_host_disk(host), 10000);
    else if (strcmp(words->at[0], "slow") == 0)
        sim_disk_slow(sim_host_disk(host), 1000);
    else
        script_fail(script, "unknown state \"%s\"", words->at[0]);
}

const struct script_action script_disk_actions[] = {
    {"files", 1, SCRIPT_DISK, files},     {"delete", 1, SCRIPT_DISK, delete_files}, {"damage", 2, SCRIPT_DISK, damage},
    {"touch", 1, SCRIPT_DISK, touch},     {"save", 1, SCRIPT_DISK, save},           {"load", 1, SCRIPT_DISK, load},
    {"disk", 1, SCRIPT_DISK, break_disk}, {"forge", 1, SCRIPT_DISK, forge},         {0},
};
