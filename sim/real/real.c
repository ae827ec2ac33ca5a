#include "sim/real/real.h"

#include "sim/real/clients.h"
#include "sim/real/daemons.h"
#include "sim/real/events.h"
#include "sim/real/faults.h"
#include "sim/real/form.h"
#include "sim/real/judge.h"
#include "sim/real/mounts.h"
#include "sim/real/site.h"
#include "sim/job/process.h"
#include "sim/run/expect.h"
#include "sim/workload/programs.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct real {
    const struct sim_scenario *scenario;
    struct sim_real_site site;
    struct sim_real_daemons daemons;
    struct sim_real_mounts mounts;
    struct sim_real_faults faults;
    struct sim_real_events events;
    struct sim_real_clients clients;
};

static void step(struct real *real)
{
    struct dfs_why why;

    if (sim_real_mounts_reap(&real->mounts, &why))
        sim_real_clients_violation(&real->clients, "exits", why.text);
    sim_real_faults_step(&real->faults);
    sim_real_clients_step(&real->clients);
    sim_real_events_read(&real->events);
    sim_real_clients_wait(&real->clients);
}

/* End of the workload ----------------------------------------------------------------------------------------------- */

/* Runs a `dfs` command and returns its JSON as a new reference; NULL: it failed. `path` may be NULL. */
static json_t *facts_of(const struct real *real, const char *verb, const char *operand)
{
    const char *words[] = {"dfs", verb, operand, "--json", NULL};
    char out[SIM_REAL_PATH_BYTES];

    sim_real_path(&real->site, out, "facts.out");
    const pid_t pid = sim_real_start(&real->site, words, (struct sim_real_output){.out = out});

    return sim_real_finish(pid, SIM_REAL_COMMAND_LIMIT_NS) == 0 ? sim_real_slurp_json(out) : NULL;
}

/* Counts the nodes or replicas with the state ACTIVE; NULL counts as an empty list. */
static int64_t active_count(const json_t *list)
{
    int64_t count = 0;
    size_t index;
    const json_t *each;

    json_array_foreach(list, index, each)
    {
        const char *state = json_string_value(json_object_get(each, "state"));

        count += state != NULL && strcmp(state, "ACTIVE") == 0;
    }
    return count;
}

static bool is_loss_allowed(const struct sim_scenario *scenario, const char *path)
{
    for (size_t i = 0; i < scenario->expects_count; i++) {
        if (scenario->expects[i].kind == SIM_EXPECT_REPLICATED)
            return false;
    }
    return sim_expect_means_loss(scenario, NULL, path);
}

static bool file_is_whole(const struct real *real, const char *path, int64_t wanted, bool must_exist)
{
    const bool may_be_lost = is_loss_allowed(real->scenario, path);
    json_t *stat = facts_of(real, "stat", path);
    bool whole = stat != NULL || !must_exist;
    size_t index;
    const json_t *block;

    json_array_foreach(json_object_get(stat, "blocks"), index, block)
    {
        const int64_t replicas = active_count(json_object_get(block, "replicas"));

        whole &= replicas >= wanted || (replicas == 0 && may_be_lost);
    }
    json_decref(stat);
    return whole;
}

struct census {
    const struct real *real;
    int64_t wanted;
    bool is_whole;
};

static void count_closed(void *arg, const char *path)
{
    struct census *census = arg;

    census->is_whole = census->is_whole && file_is_whole(census->real, path, census->wanted, false);
}

/* Tells whether every block of every acknowledged file has as many copies on ACTIVE servers as it can have. */
static bool all_whole(const struct real *real)
{
    const struct sim_ledger *ledger = &real->clients.ledger;
    const int64_t replication = real->scenario->cluster.settings.replication;
    json_t *nodes = facts_of(real, "node", "list");
    const int64_t active = active_count(nodes);
    const int64_t possible = active < replication ? active : replication;
    struct census census = {real, possible > 0 ? possible : 1, nodes != NULL};

    json_decref(nodes);
    for (size_t i = 0; census.is_whole && i < ledger->paths_count; i++) {
        const struct sim_path *path = ledger->paths[i];

        if (sim_path_must_exist(path))
            census.is_whole = file_is_whole(real, path->name, census.wanted, true);
    }
    sim_programs_files(real->clients.programs, count_closed, &census);
    return census.is_whole;
}

/* Whether faults have stopped all metadata servers. */
static bool is_metadata_down(const struct real *real)
{
    const struct sim_host_counts counts = sim_scenario_hosts(real->scenario);

    for (uint32_t i = 0; i < sim_metas_count(counts); i++) {
        if (real->daemons.list[sim_host_meta(counts, i)].up)
            return false;
    }
    return real->faults.moments_done == real->faults.moments_count;
}

/* Waits until all operations are answered and all blocks have their copies. Returns the time; DFS_NEVER: not within the
 * scenario's time, and *ret_stuck says what was missing, unless no metadata server is left to ask. */
static dfs_time_ns settle(struct real *real, const char **ret_stuck)
{
    const dfs_time_ns end = sim_real_now(&real->site) + (dfs_duration_ns)real->scenario->settle_ns;

    while (sim_real_now(&real->site) < end) {
        step(real);
        if (sim_real_clients_all_answered(&real->clients) && is_metadata_down(real))
            return DFS_NEVER;
        if (sim_real_clients_all_answered(&real->clients) && all_whole(real))
            return sim_real_now(&real->site);
    }
    *ret_stuck =
        sim_real_clients_all_answered(&real->clients) ? "blocks are under-replicated" : "operations are still pending";
    return DFS_NEVER;
}

static void audit_trash(struct real *real)
{
    json_t *trash = facts_of(real, "trash", "ls");
    size_t index;
    const json_t *each;

    if (trash == NULL)
        sim_real_clients_violation(&real->clients, "acked_data", "the trash cannot be listed at the end of the run");
    json_array_foreach(trash, index, each)
    {
        sim_real_clients_audit_trashed(&real->clients, json_string_value(json_object_get(each, "path")),
                                       (uint64_t)json_integer_value(json_object_get(each, "version")));
    }
    json_decref(trash);
}

/* Reads every file that must exist, and the trash. */
static void audit(struct real *real)
{
    const dfs_time_ns end = sim_real_now(&real->site) + SIM_REAL_COMMAND_LIMIT_NS;

    sim_real_clients_audit_begin(&real->clients);
    audit_trash(real);
    while (!sim_real_clients_all_answered(&real->clients) && sim_real_now(&real->site) < end)
        step(real);
    sim_real_clients_audit_end(&real->clients);
}

/* A dfs-sim that is killed ------------------------------------------------------------------------------------------ */

/* Does the command line of this process name the folder? `pid` is a name in /proc. */
static bool is_about(const char *pid, const char *folder)
{
    char path[64];
    char line[SIM_REAL_PATH_BYTES * 4];

    (void)snprintf(path, sizeof path, "/proc/%.16s/cmdline", pid);
    FILE *file = fopen(path, "re");

    if (file == NULL)
        return false;
    const size_t count = fread(line, 1, sizeof line, file);

    (void)fclose(file);
    return memmem(line, count, folder, strlen(folder)) != NULL;
}

/* Ends what `dfs local down` does not know: a daemon whose start was under way when this program was killed. */
static void end_strays(const struct sim_real_site *site)
{
    DIR *processes = opendir("/proc");

    for (const struct dirent *at; processes != NULL && (at = readdir(processes)) != NULL;) {
        const long pid = strtol(at->d_name, NULL, 10);

        if (pid > 1 && pid != getpid() && is_about(at->d_name, site->top))
            (void)kill((pid_t)pid, SIGKILL);
    }
    if (processes != NULL)
        (void)closedir(processes);
}

/*
 * Starts a process that ends the daemons and removes their files if this one is killed: `dfs local up` lets them go on
 * without a parent. -1: it could not be started, and the run goes on without it.
 */
static pid_t keeper_start(struct real *real)
{
    int fds[2];
    char last = 0;

    if (pipe2(fds, O_CLOEXEC) != 0)
        return -1;
    const pid_t pid = fork(); /* not sim_process_fork: it has to outlive this process */

    if (pid != 0) {
        (void)close(fds[0]); /* the other end closes when this process ends */
        return pid;
    }
    (void)setsid(); /* what ends this process from the terminal does not end it */
    (void)close(fds[1]);
    (void)!read(fds[0], &last, 1);
    sim_real_daemons_down(&real->daemons);
    end_strays(&real->site);
    sim_real_mounts_down(&real->mounts);
    sim_real_site_close(&real->site);
    _exit(0);
}

static void keeper_end(pid_t keeper)
{
    if (keeper <= 0)
        return;
    (void)kill(keeper, SIGKILL);
    (void)sim_process_wait(keeper, NULL);
}

/* The run ----------------------------------------------------------------------------------------------------------- */

/* Runs the scenario on a cluster that is up: workload and faults, the wait for the last copies, the audit, the
 * judgement. */
static json_t *play(struct real *real, uint64_t seed)
{
    struct sim_real_course course = {.scenario = real->scenario,
                                     .seed = seed,
                                     .faults = &real->faults,
                                     .events = &real->events,
                                     .clients = &real->clients};

    sim_real_events_init(&real->events, &real->daemons);
    sim_real_faults_init(&real->faults, &real->daemons, &real->events);
    sim_real_site_zero(&real->site);
    while (sim_real_judge_waits(&course, sim_real_now(&real->site)))
        step(real);
    course.replicated_at = settle(real, &course.stuck);
    course.is_metadata_down = is_metadata_down(real);
    if (!course.is_metadata_down)
        audit(real);
    course.end = sim_real_now(&real->site);
    json_t *result = sim_real_judge(&course);

    sim_real_faults_close(&real->faults);
    sim_real_events_close(&real->events);
    return result;
}

json_t *sim_real_run(const struct sim_scenario *scenario, uint64_t seed, const char *program, struct dfs_why *ret_why,
                     int *ret_code)
{
    struct real real = {.scenario = scenario};
    json_t *result = NULL;

    *ret_code = 2;
    if (sim_real_form(scenario, ret_why) != DFS_OK)
        return NULL;
    *ret_code = 7;
    if (sim_real_mounts_init(&real.mounts, &real.site, scenario, ret_why) != DFS_OK ||
        sim_real_site_open(&real.site, program, ret_why) != DFS_OK)
        return NULL;
    real.daemons.site = &real.site;
    const pid_t keeper = keeper_start(&real);

    if (sim_real_daemons_up(&real.daemons, &real.site, scenario, ret_why) == DFS_OK &&
        sim_real_mounts_up(&real.mounts, ret_why) == DFS_OK) {
        sim_real_clients_init(&real.clients, &real.site, scenario, seed);
        if (sim_real_clients_preload(&real.clients, ret_why) == DFS_OK)
            result = play(&real, seed);
        sim_real_mounts_down(&real.mounts); /* first: a worker cannot exit while its mount hangs */
        sim_real_clients_close(&real.clients);
    }
    sim_real_daemons_down(&real.daemons);
    sim_real_site_close(&real.site);
    keeper_end(keeper);
    return result;
}
