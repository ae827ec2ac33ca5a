#include "sim/workload/exercise_internal.h"

#include "core/base/mem.h"
#include "core/files/files_internal.h"
#include "sim/nemesis/heal.h"
#include "sim/nemesis/lasting.h"
#include "sim/nemesis/nemesis.h"

#include <stdio.h>

/* Longer than any request that a mount may still be retrying. */
#define IDLE_NS (300 * DFS_SECONDS)

/* Fewer bursts may be too short to use write-behind. */
#define BURSTS_ENOUGH 5

static void attach(struct exercise *exercise, struct exercise_mount *mount, uint32_t client)
{
    mount->exercise = exercise;
    mount->client = client;
    mount->other = &exercise->mounts[mount == exercise->mounts];
    sim_kernel_intercept(exercise->kernels[client], exercise_take, mount);
    const struct dfs_files *files = sim_host_machine(exercise_host(mount));

    /* Otherwise a loss during the run would make later calls fail. */
    if (sim_kernel_lost_since(exercise->kernels[client]) != DFS_NEVER && !files->is_stopping)
        (void)exercise_sync_directory(mount);
}

static bool is_reachable(const struct sim_run *run, uint32_t client)
{
    return sim_host_is_up(run->cluster->clients[client].host) && !sim_nemesis_touches_metadata(run->nemesis, 0) &&
           !sim_nemesis_touches(run->nemesis, 2 + run->cluster->options.data + client, 0);
}

static bool is_healthy(const struct sim_run *run)
{
    for (uint32_t host = 0; host < 2 + run->cluster->options.data; host++) {
        if (sim_nemesis_touches(run->nemesis, host, 0))
            return false;
    }
    return is_reachable(run, 0) && is_reachable(run, 1) && !sim_nemesis_was_outdated(run->nemesis, 0) &&
           !sim_nemesis_destroyed_metadata(run->nemesis) && !sim_lasting_has_quota(run, "c1") &&
           !sim_lasting_has_quota(run, "c2");
}

/* Leaks ------------------------------------------------------------------------------------------------------------ */

/* Returns what a mount still has although its kernel refers to nothing, or NULL. */
static const char *leak_of(const struct dfs_files *files)
{
    if (!dfs_list_empty(&files->requests))
        return "a request";
    if (files->handles.count > 0 || !dfs_list_empty(&files->released) || files->fences.count > 0)
        return "a file handle";
    if (!dfs_list_empty(&files->dirty_files) || files->stages.bytes > 0 || files->stages.memory > 0)
        return "a write buffer";
    if (files->ahead_bytes > 0 || files->readers > 0)
        return "a read-ahead buffer";
    if (files->lock_waits > 0 || files->lock_parked > 0)
        return "a lock request";
    return files->nodes.by_number.count > 1 || files->nodes.root->uses > 0 ? "an inode" : NULL;
}

static void check_leaks(struct exercise_mount *mount)
{
    struct exercise *exercise = mount->exercise;
    const char *leak = NULL;

    for (dfs_duration_ns wait = SIM_RELEASE_NS; wait < IDLE_NS && sim_host_is_up(exercise_host(mount)); wait *= 2) {
        const bool is_unused = sim_kernel_drop_caches(exercise->kernels[mount->client]);

        leak = is_unused ? leak_of(sim_host_machine(exercise_host(mount))) : NULL;
        if (is_unused && leak == NULL)
            return;
        exercise_sleep(mount, wait);
    }
    if (leak != NULL && !exercise->is_over)
        sim_run_violation(exercise->run, "sessions", exercise_host(mount),
                          "the mount has leaked %s, although all files are closed and the kernel has forgotten all "
                          "inodes",
                          leak);
    exercise->is_over = true;
}

/* Rounds ----------------------------------------------------------------------------------------------------------- */

static void check_space(struct exercise_mount *mount)
{
    const struct dfs_files_result *result = &mount->last.result;

    exercise_status(mount, "closing a new file", exercise_close(mount, exercise_create(mount, "file", false)), DFS_OK);
    exercise_sleep(mount, DFS_SECONDS);
    for (unsigned i = 0; i < 2; i++) { /* the second answer is cached */
        exercise_status(mount, "statfs", exercise_call(mount, DFS_FILES_SPACE, NULL, 0), DFS_OK);
        exercise_equal(mount, "the number of statfs calls that returned impossible values",
                       result->files == 0 || result->usable_bytes == 0 || result->usable_bytes > result->capacity_bytes,
                       0);
    }
}

static void run_round(struct exercise_mount *mount, void (*round)(struct exercise_mount *mount))
{
    struct exercise *exercise = mount->exercise;

    (void)snprintf(exercise->directory, sizeof exercise->directory, "exercise-%llu",
                   (unsigned long long)exercise->draws++);
    EXPECT(mount->other, DFS_OK, MAKE_FOLDER, make, .parent = DFS_NODE_ROOT, .name = exercise->directory, .mode = 0755);
    mount->other->top = mount->other->last.result.attributes.node;
    mount->top = exercise_lookup(mount, DFS_NODE_ROOT, exercise->directory);
    EXPECT(mount, DFS_OK, GET_ATTRIBUTES, node, DFS_NODE_ROOT);
    round(mount);
    exercise_forget(mount);
    exercise_forget(mount->other);
}

static void unmount(struct exercise_mount *mount)
{
    exercise_status(mount, "unmounting", exercise_call(mount, DFS_FILES_STOP, NULL, 0), DFS_OK);
    EXPECT(mount, DFS_ABORTED, GET_ATTRIBUTES, node, DFS_NODE_ROOT);
}

/* As at SIGTERM: pending writes are stored, and locks are released. */
static void unmount_while_writing(struct exercise_mount *mount)
{
    const struct dfs_w_range range = {.type = DFS_LOCK_EXCLUSIVE};
    const struct dfs_files_write write = {.handle = exercise_create(mount, "file", false), .bytes = 4};

    EXPECT(mount, DFS_OK, LOCK, lock, .handle = write.handle, .range = range);
    exercise_status(mount, "WRITE", exercise_write(mount, write, "last"), DFS_OK);
    exercise_equal(mount, "the number of written bytes that are not uploaded yet",
                   dfs_files_unstored_bytes(sim_host_machine(exercise_host(mount))), 4);
    exercise_status(mount, "draining", exercise_call(mount, DFS_FILES_DRAIN, NULL, 0), DFS_OK);
    unmount(mount);
    mount = mount->other;
    exercise_check_file(mount, "file", "last", 4);
    const uint64_t handle = exercise_open(mount, "file", (struct dfs_files_access){.writes = true});

    EXPECT(mount, DFS_OK, LOCK, lock, .handle = handle, .owner = handle, .range = range);
    exercise_status(mount, "closing a locked file", exercise_close(mount, handle), DFS_OK);
}

/* The cache's disk refuses a share of its files or writes, which no program may notice. */
static void write_with_failing_cache(struct exercise_mount *mount)
{
    struct sim_disk *disk = mount->exercise->run->cluster->clients[mount->client].disk;
    struct sim_disk_rule rule = {.fault = SIM_DISK_ERROR, .status = DFS_NO_SPACE};

    rule.verb = exercise_draw(mount, 4) == 0 ? DFS_DISK_CREATE : DFS_DISK_WRITE;
    rule.ppb = 100000000 * exercise_draw(mount, 5);
    const sim_rule_id id = sim_disk_rule_add(disk, &rule);

    exercise_data(mount);
    (void)sim_disk_rule_remove(disk, id);
}

/* Starts the unmounted host again, as a program that uses libdfs or as a mount with other options. */
static void run_other_mode(struct exercise_mount *mount)
{
    enum { LIBRARY, WRITEBACK_CACHE, SMALL_PAGES, MODES };
    const uint32_t mode = exercise_draw(mount, MODES);
    struct sim_run *run = mount->exercise->run;
    struct dfs_files_config *config = &run->cluster->clients[mount->client].config.files;

    check_leaks(mount);
    if (mount->exercise->is_over)
        return;
    config->is_mount = mode != LIBRARY;
    config->is_posix &= mode != LIBRARY;
    config->keep_ns = mode == LIBRARY ? 0 : config->keep_ns;
    config->stage_bytes += mode == LIBRARY ? 16 * EXERCISE_FILE_BYTES : 0; /* it cannot spill */
    config->has_writeback_cache = mode == WRITEBACK_CACHE;
    config->bounds.folder_page = 1 + exercise_draw(mount, 3);
    config->bounds.memory_file = exercise_draw(mount, EXERCISE_FILE_BYTES / 2);
    config->bounds.read_ahead = exercise_draw(mount, EXERCISE_FILE_BYTES);
    config->bounds.plans = exercise_draw(mount, 8);
    config->bounds.clone = 1;
    sim_host_stop(exercise_host(mount));
    exercise_restart(mount);
    run_round(mount, exercise_data);
    if (mode != LIBRARY)
        run_round(mount, write_with_failing_cache);
    run_round(mount, mode == LIBRARY ? exercise_races : exercise_names);
    if (mode == LIBRARY && exercise_draw(mount, 2) == 0)
        exercise_status(mount, "LEAVE", exercise_call(mount, DFS_FILES_LEAVE, NULL, 0), DFS_OK);
}

static void run_bursts(struct exercise *exercise)
{
    const struct sim_mount_words *words = &exercise->run->scenario->cluster.mount;

    for (int64_t i = 0; i < words->bursts; i++)
        run_round(exercise_either(exercise->mounts), exercise_burst);
    if (words->write_behind && words->bursts >= BURSTS_ENOUGH && exercise->queued == 0 && !exercise->is_over)
        SIM_NOTHING(exercise->run, SIM_OF_WORKLOAD, "bursts", "write-behind has not delayed any change of the bursts");
}

static void run_rounds(struct exercise *exercise)
{
    static void (*const rounds[])(struct exercise_mount *) = {
        exercise_data,  exercise_data,  exercise_data,    exercise_names,  exercise_names,
        exercise_locks, exercise_locks, exercise_fencing, exercise_errors, check_space};
    struct exercise_mount *mount = exercise->mounts;

    attach(exercise, mount, 0);
    attach(exercise, mount->other, 1);
    run_bursts(exercise);
    for (int64_t i = 0; i < exercise->run->scenario->cluster.mount.exercise; i++) {
        mount = exercise_either(mount);
        run_round(mount, rounds[exercise_draw(mount, sizeof rounds / sizeof rounds[0])]);
    }
    check_leaks(mount);
    run_round(mount, unmount_while_writing);
    run_other_mode(mount);
    exercise->directory[0] = '\0';
}

bool sim_exercise_finish(struct sim_run *run, struct sim_kernel *const *kernels)
{
    const struct sim_mount_words *words = &run->scenario->cluster.mount;
    const uint32_t mounts = run->cluster->options.mounts;

    if ((mounts == 0 && words->bursts == 0) || run->options.no_checkers)
        return false;
    struct exercise *exercise = dfs_alloc_zero(sizeof *exercise);

    exercise->run = run;
    exercise->kernels = kernels;
    if (words->exercise + words->bursts > 0 && mounts < 2)
        SIM_NOTHING(run, SIM_OF_WORKLOAD, "exercise",
                    "\"exercise\" and \"bursts\" need two mounts; raise \"mounts\" in \"cluster\"");
    else if (words->exercise + words->bursts > 0 && !sim_unless_healed(run, !is_healthy(run)))
        run_rounds(exercise);
    else if (words->exercise + words->bursts > 0)
        SIM_UNCHECKED(run, "exercise", "\"exercise\" and \"bursts\" were skipped, because of a lasting fault");
    for (uint32_t client = 0; client < mounts; client++) {
        if (words->unmount && is_reachable(run, client)) {
            const struct dfs_files *files = sim_host_machine(run->cluster->clients[client].host);
            const bool is_mounted = !files->is_stopping;

            attach(exercise, exercise->mounts, client);
            check_leaks(exercise->mounts);
            if (is_mounted)
                unmount(exercise->mounts);
        } else if (words->unmount) {
            SIM_UNCHECKED(run, "unmount", "\"unmount\" was skipped for c%u, because of a lasting fault", client + 1);
        }
        sim_kernel_intercept(kernels[client], NULL, NULL);
    }
    const bool has_written = exercise->draws > 0;

    dfs_free(exercise);
    return has_written;
}
