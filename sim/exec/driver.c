/* The course of a run: mount, run the job, and after the audit remount and run the check. */
#include "sim/exec/exec.h"

#include "core/base/mem.h"
#include "sim/nemesis/nemesis.h"
#include "sim/workload/workload.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/wait.h>

/* The virtual time that a program spends before each call. */
#define CALL_NS (DFS_MILLISECONDS / 10)
#define POLL_NS DFS_MILLISECONDS

/* For the check, whose faults have ended: only a permanent one can delay it this long. */
#define CHECK_LIMIT_NS (3600 * DFS_SECONDS)

/* The usual default of "duration" is shorter than the outages that a mount survives. */
#define JOB_LIMIT_NS (3600 * DFS_SECONDS)

struct phase {
    struct exec *exec;
    const char *name; /* of the program, in messages and as the checker of violations */
    char *const *argv;
    dfs_time_ns deadline;
    const char *advice; /* for missing it */
    bool is_abandoned;
    bool has_called; /* a mount */
};

/* Time ------------------------------------------------------------------------------------------------------------- */

static void tend(struct exec *exec)
{
    for (uint32_t i = 0; i < exec->mounts_count && exec->is_open; i++)
        exec_mount_tend(&exec->mounts[i]);
}

/* Stops early when there is output for a kernel, so that the program can react at that virtual time. */
static void advance(struct phase *phase, dfs_duration_ns duration)
{
    struct exec *exec = phase->exec;
    const dfs_time_ns until = dfs_time_add(sim_world_now(exec->run->world), duration);
    const uint64_t outputs = exec->outputs;
    enum sim_end end;

    do {
        end = sim_world_run(exec->run->world, until);
        tend(exec);
    } while (end == SIM_END_STOPPED && exec->outputs == outputs);
    if (!phase->is_abandoned && (end == SIM_END_BUDGET || sim_run_time(exec->run) > phase->deadline)) {
        sim_run_verdict(exec->run, SIM_STUCK, "the %s had not finished at %.3f s; %s", phase->name,
                        (double)sim_run_time(exec->run) / 1e9,
                        end == SIM_END_BUDGET ? "the run has used up its events" : phase->advice);
        phase->is_abandoned = true;
    }
}

/* Mounts ----------------------------------------------------------------------------------------------------------- */

/* A program runs on the clients whose mounts it uses, and dies with any of them. */
static void kill_program(struct exec *exec)
{
    exec->has_lost_client = true;
    exec_faults_expose(exec);
    if (exec->is_running && exec->tape.is_live)
        exec_sandbox_kill(&exec->live.sandbox);
}

static void on_host(struct sim_run *run, void *state, struct sim_host *host, enum sim_host_change change)
{
    struct exec *exec = state;

    for (uint32_t i = 0; i < exec->mounts_count && exec->is_open; i++) {
        if (exec->mounts[i].host != host)
            continue;
        sim_world_stop(run->world);
        if (change != SIM_HOST_CRASHED && change != SIM_HOST_STOPPED)
            return;
        exec->mounts[i].is_down = true;
        if ((exec->used & 1u << i) != 0)
            kill_program(exec);
    }
}

static void open_mounts(struct exec *exec)
{
    for (uint32_t i = 0; i < exec->mounts_count; i++)
        exec_mount_open(&exec->mounts[i]);
    exec->is_open = true;
    exec->used = 0;
}

/* A client is restarted for a fresh mount, or because it has open files that no kernel will release. */
static void close_mounts(struct exec *exec, bool restarts)
{
    exec->is_open = false;
    for (uint32_t i = 0; i < exec->mounts_count; i++) {
        struct sim_host *host = exec->mounts[i].host;

        exec_mount_close(&exec->mounts[i]);
        if (restarts && sim_host_is_up(host))
            sim_host_stop(host);
        if (restarts)
            sim_host_restart(host);
    }
}

static void on_mounted(struct mount_call *call, const struct dfs_files_result *result)
{
    struct phase *phase = call->ctx;

    if (result->status == DFS_OK || phase->is_abandoned)
        return;
    sim_run_verdict(phase->exec->run, SIM_STUCK, "cannot mount c%u for the %s: %s",
                    dfs_container_of(call->mount, struct exec_mount, mount)->index + 1, phase->name, result->words);
    phase->is_abandoned = true;
}

static void on_unmounted(struct mount_call *call, const struct dfs_files_result *result)
{
    if (result->status != DFS_OK && result->status != DFS_ABORTED)
        exec_io_error(dfs_container_of(call->mount, struct exec_mount, mount), "umount", "/", EIO);
}

/* Sends a command about the root directory to each mount, and waits for the answers. */
static void ask_mounts(struct phase *phase, enum dfs_files_command code,
                       void (*reply)(struct mount_call *call, const struct dfs_files_result *result))
{
    const struct dfs_files_node root = {DFS_NODE_ROOT};

    for (uint32_t i = 0; i < phase->exec->mounts_count; i++) {
        struct mount *mount = &phase->exec->mounts[i].mount;
        struct mount_call *call = mount_call_new(mount, NULL, reply);

        while (!phase->is_abandoned && sim_workload_login(phase->exec->run->workload, i))
            advance(phase, POLL_NS);
        call->ctx = phase;
        mount_call_start_later(call, code, &root, sizeof root);
        while (!phase->is_abandoned && !dfs_list_empty(&mount->running))
            advance(phase, POLL_NS);
    }
}

/* Programs --------------------------------------------------------------------------------------------------------- */

static void admit(struct phase *phase, struct exec_mount *mount, const struct exec_input *request)
{
    struct sim_run *run = phase->exec->run;

    if (exec_request_is_call(request->bytes)) {
        phase->exec->used |= 1u << mount->index;
        phase->has_called = true;
        if (mount->is_down && !phase->exec->has_lost_client)
            kill_program(phase->exec);
        if (!run->over) {
            phase->exec->calls++;
            sim_run_event(run, SIM_EVENT_CALL, mount->host);
        }
        (void)sim_workload_login(run->workload, mount->index);
        advance(phase, CALL_NS);
        if (!exec_request_is_release(request->bytes))
            exec_faults_expose(phase->exec);
    }
    exec_mount_request(mount, request->bytes, request->count);
}

static void judge_exit(const struct phase *phase, const struct exec_input *input)
{
    struct exec *exec = phase->exec;
    const int status = (int)input->value;

    /* These are the shell's codes for a bad command. After a call, they may mean that a file on a mount is lost. */
    if (exec->run->over && exec->used == 0 && (WEXITSTATUS(status) == 126 || WEXITSTATUS(status) == 127)) {
        exec->failure_code = 2;
        dfs_why_set(&exec->failure, "--check: the command was not found or is not executable");
    }
    if (exec->has_lost_client && !exec->run->over && WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL)
        exec->is_killed = true;
    else if (WIFSIGNALED(status))
        sim_run_violation(exec->run, phase->name, NULL, "the %s was terminated by signal %d (%s)", phase->name,
                          WTERMSIG(status), strsignal(WTERMSIG(status)));
    else if (WEXITSTATUS(status) != 0)
        sim_run_violation(exec->run, phase->name, NULL, "the %s exited with code %d%s%.*s", phase->name,
                          WEXITSTATUS(status), input->count > 0 ? ": " : "", (int)input->count,
                          (const char *)input->bytes);
}

static void apply(struct phase *phase, const struct exec_input *input)
{
    struct exec *exec = phase->exec;
    struct exec_mount *mount = &exec->mounts[input->mount];

    if (input->kind == EXEC_REQUEST && input->count >= sizeof(struct fuse_in_header)) {
        admit(phase, mount, input);
    } else if (input->kind == EXEC_ADVANCE) {
        advance(phase, input->value);
    } else if (input->kind == EXEC_EXITED) {
        judge_exit(phase, input);
    } else if (input->kind == EXEC_LIMIT) {
        sim_run_verdict(exec->run, SIM_STUCK, "the %s was killed at %.3f s, because it exceeded %.*s", phase->name,
                        (double)sim_run_time(exec->run) / 1e9, (int)input->count, (const char *)input->bytes);
        phase->is_abandoned = true;
    } else if (input->kind != EXEC_INVALIDATED || !exec_mount_invalidated(mount, input->value)) {
        exec_tape_diverge(&exec->tape);
    }
    tend(exec);
}

static void run_program(struct phase *phase)
{
    struct exec *exec = phase->exec;
    const bool is_live = exec->tape.is_live;
    struct exec_input input = {.kind = EXEC_ADVANCE};

    phase->is_abandoned = is_live && !exec_live_start(exec, phase->argv);
    if (phase->is_abandoned)
        return;
    for (uint32_t i = 0; i < exec->mounts_count; i++)
        exec_mount_connect(&exec->mounts[i],
                           is_live ? exec->live.sandbox.kernels[i] : open("/dev/null", O_WRONLY | O_CLOEXEC));
    exec->is_running = true;
    while (!phase->is_abandoned && input.kind != EXEC_EXITED) {
        if (is_live ? exec_live_next(exec, &input) : exec_tape_read(&exec->tape, &input))
            apply(phase, &input);
        else
            phase->is_abandoned = true;
    }
    exec->is_running = false;
    if (is_live)
        exec_live_stop(exec);
}

static void run_phase(struct phase *phase)
{
    open_mounts(phase->exec);
    ask_mounts(phase, DFS_FILES_GET_ATTRIBUTES, on_mounted);
    ask_mounts(phase, DFS_FILES_SPACE, on_mounted); /* statfs falls back on this answer */
    ask_mounts(phase, DFS_FILES_ADOPT_DEFAULTS, on_mounted);
    if (!phase->is_abandoned)
        run_program(phase);
    close_mounts(phase->exec, phase->is_abandoned);
}

static void run_job(struct sim_run *run, void *arg)
{
    struct exec *exec = arg;
    struct phase job = {exec, "job", exec->options->command, (dfs_time_ns)run->scenario->duration_ns,
                        .advice = "raise \"duration\" in the scenario, unless it waits for a permanent fault"};

    run_phase(&job);
    exec->is_complete = !job.is_abandoned;
    exec->scenario->duration_ns = (int64_t)sim_run_time(run);
    sim_nemesis_job_ended(run->nemesis);
    exec_faults_report(exec);
    if (exec->is_complete && exec->calls == 0)
        SIM_NOTHING(run, SIM_OF_WORKLOAD, "job", "the job never used a mount; it must work in $DFS_MOUNT");
    if (!exec->has_check || !exec->is_complete)
        SIM_UNCHECKED(run, "job_files", "the contents of the job's files were not verified, because %s",
                      exec->has_check ? "it did not finish" : "there is no --check");
}

static void run_check(struct sim_run *run, void *arg)
{
    struct exec *exec = arg;
    char *const argv[] = {"/bin/sh", "-c", exec->options->check, NULL};
    struct phase check = {exec, "check", argv, sim_run_time(run) + CHECK_LIMIT_NS,
                          .advice = "it probably waits for a permanent fault"};

    if (!exec->has_check || !exec->is_complete)
        return;
    open_mounts(exec);
    ask_mounts(&check, DFS_FILES_STOP, on_unmounted);
    close_mounts(exec, true);
    run_phase(&check);
    if (!check.has_called)
        SIM_NOTHING(run, SIM_OF_EXPECTATION, "check",
                    "the check never used a mount; it must look in $DFS_MOUNT, so put it in single quotes");
}

/* The extension of the job ----------------------------------------------------------------------------------------- */

/* Whether the duration decides how many operations or faults there are, or when. */
static bool fills_duration(const struct sim_scenario *scenario)
{
    bool fills = scenario->works_count > 0 || scenario->s3.gateways > 0;

    for (size_t i = 0; i < scenario->faults_count; i++)
        fills |= scenario->faults[i].kind == SIM_FAULT_RANDOM || scenario->faults[i].is_again;
    return fills;
}

static bool prepare(struct sim_scenario *scenario, void *arg, struct dfs_why *ret_why)
{
    struct exec *exec = arg;
    struct sim_cluster_words *cluster = &scenario->cluster;
    const int64_t mounts = cluster->mounts > 0 ? cluster->mounts : cluster->clients;
    const char *problem = NULL;

    cluster->mounts = 0; /* now only the workload can need any */
    if (sim_scenario_mounts(scenario) > 0)
        problem = "operations on mounts, because the job uses them; remove these from \"workload\"";
    else if (cluster->scale > 1)
        problem = "\"scale\", because the job's files have their real size; remove it";
    else if (cluster->mount.exercise + cluster->mount.bursts > 0 || cluster->mount.unmount)
        problem = "\"exercise\", \"bursts\" or \"unmount\", which need the simulated kernel; remove them";
    else if (mounts > EXEC_MOUNTS_MAX)
        problem = "more than 16 mounts; set a lower \"mounts\" in \"cluster\"";
    cluster->mounts = mounts;
    if (!exec->has_duration && !fills_duration(scenario))
        scenario->duration_ns = JOB_LIMIT_NS;
    exec->scenario = scenario;
    if (problem != NULL)
        dfs_why_set(ret_why, "%s: exec does not support %s", dfs_quote_text(exec->options->file).text, problem);
    return problem == NULL;
}

static void attach(struct sim_run *run, void *arg)
{
    static const struct sim_hooks hooks = {.host_changed = on_host};
    struct exec *exec = arg;

    exec->run = exec->tape.run = run;
    run->ledger.has_folders = true; /* as for other programs: the history, not the ledger, knows the job's files */
    exec->io_errors = json_array();
    exec->mount_options.writes_behind = run->scenario->cluster.mount.write_behind;
    exec->mounts_count = run->cluster->options.mounts;
    for (uint32_t i = 0; i < exec->mounts_count; i++) {
        struct sim_node *client = &run->cluster->clients[i];

        client->config.files.uid = exec->uid;
        client->config.files.gid = exec->gid;
        exec->mounts[i] = (struct exec_mount){.exec = exec, .index = i, .host = client->host};
        dfs_buf_pool_init(&exec->mounts[i].mount.receiver.pool, SIZE_MAX / 2);
    }
    sim_run_listen(run, "exec", &hooks, exec);
    exec_faults_attach(exec);
}

static void finish(json_t *outcome, void *arg)
{
    struct exec *exec = arg;

    for (uint32_t i = 0; i < exec->mounts_count; i++)
        dfs_buf_pool_close(&exec->mounts[i].mount.receiver.pool);
    dfs_free(exec->faults);
    (void)json_object_set_new(json_object_get(outcome, "result"), "job",
                              json_pack("{s:I, s:I, s:b, s:o}", "calls", (json_int_t)exec->calls, "ended_at_ms",
                                        (json_int_t)exec->scenario->duration_ns / 1000000, "killed", exec->is_killed,
                                        "io_errors", exec->io_errors));
    if (exec->tape.error != 0) {
        exec->failure_code = 7;
        dfs_why_set(&exec->failure, "cannot record the run: %s", strerror(exec->tape.error));
    }
    if (exec->failure_code != 0)
        (void)json_object_update_new(outcome,
                                     json_pack("{s:s, s:i}", "error", exec->failure.text, "exit", exec->failure_code));
}

struct sim_job_extension exec_extension(struct exec *exec)
{
    return (struct sim_job_extension){prepare, attach, {run_job, run_check, exec}, finish, exec->wall};
}
