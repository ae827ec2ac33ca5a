/* dfs-sim-exec: the commands `exec` and `replay` of dfs-sim, which need libfuse. */
#include "sim/exec/exec.h"

#include "apps/common/log.h"
#include "sim/commands/commands.h"
#include "sim/exec/recording.h"
#include "sim/report/report.h"
#include "sim/search/shell_word.h"

#include <commit.h>
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define BUILD DFS_VERSION DFS_COMMIT

static bool states_duration(const struct sim_source *source)
{
    json_t *scenario = json_loadb(source->bytes, source->count, 0, NULL);
    const bool states = scenario == NULL || json_object_get(scenario, "duration") != NULL;

    json_decref(scenario);
    return states;
}

/* Returns 0 and a new reference to the result, or an exit code after printing an error. */
static int run(struct exec *exec, const struct sim_source *source, uint64_t seed, json_t **ret_result)
{
    const struct sim_job_extension extension = exec_extension(exec);
    struct sim_job job = exec->options->job;

    exec->has_duration = states_duration(source);
    job.source = source;
    job.seed = seed;
    job.extension = &extension;
    json_t *outcome = sim_job_run(&job);
    const int code = (int)json_integer_value(json_object_get(outcome, "exit"));

    if (outcome == NULL)
        return sim_world_error("cannot start a process: %s", strerror(errno));
    if (code != 0)
        (void)fprintf(stderr, "dfs-sim: %s\n", json_string_value(json_object_get(outcome, "error")));
    else
        *ret_result = json_incref(json_object_get(outcome, "result"));
    json_decref(outcome);
    return code;
}

static void print_result(const struct sim_exec_options *options, const json_t *result, const char *file)
{
    const json_t *job = json_object_get(result, "job");
    char repeat[SIM_REPEAT_BYTES];

    (void)snprintf(repeat, sizeof repeat, "%s replay %s    # for details, add --html FILE or --trace FILE",
                   sim_shell_word(program_invocation_name).text, sim_shell_word(file).text);
    if (options->json) {
        (void)json_dumpf(result, stdout, JSON_COMPACT);
        (void)putchar('\n');
    } else if (options->first_seed == options->last_seed || sim_result_verdict(result) != SIM_PASS) {
        sim_report_run(stdout, result, repeat);
        if (job != NULL)
            (void)printf("  job          %s at %.3f s; calls: %lld, I/O errors: %zu\n",
                         json_is_true(json_object_get(job, "killed")) ? "killed with its client" : "ended",
                         json_number_value(json_object_get(job, "ended_at_ms")) / 1e3,
                         json_integer_value(json_object_get(job, "calls")),
                         json_array_size(json_object_get(job, "io_errors")));
    }
}

/* What a replay must reproduce; a new reference. */
static json_t *ending_of(const json_t *result)
{
    return json_pack("[O, O]", json_object_get(result, "verdict"), json_object_get(result, "trace_hash"));
}

/* exec ------------------------------------------------------------------------------------------------------------- */

static int save(const struct exec *exec, const struct sim_source *source, json_t *result, const char *file)
{
    json_t *header =
        json_pack("{s:s, s:s, s:s%, s:O, s:I, s:I, s:b, s:I, s:o}", "build", BUILD, "file",
                  dfs_quote_text(basename(source->file)).text, "scenario", source->bytes, source->count, "seed",
                  json_object_get(result, "seed"), "uid", (json_int_t)exec->uid, "gid", (json_int_t)exec->gid, "check",
                  exec->has_check, "wall", (json_int_t)exec->wall, "ending", ending_of(result));
    const int code = exec_recording_save(file, header, exec->tape.fd);

    if (code == 0)
        (void)json_object_set_new(result, "recording", json_string(file));
    json_decref(header);
    return code;
}

/* Of the seeds that have run. */
struct tally {
    enum sim_verdict_kind worst;
    uint64_t passed;
    uint64_t killed;
    uint64_t unexposed;
};

static void tally_add(struct tally *tally, const json_t *result)
{
    const enum sim_verdict_kind verdict = sim_result_verdict(result);

    tally->worst = verdict > tally->worst ? verdict : tally->worst;
    tally->passed += verdict == SIM_PASS;
    tally->killed += json_is_true(json_object_get(json_object_get(result, "job"), "killed"));
    tally->unexposed += json_object_get(json_object_get(result, "unchecked"), "job_faults") != NULL;
}

static dfs_wall_ns wall_now(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    return (dfs_wall_ns)now.tv_sec * DFS_SECONDS + (dfs_wall_ns)now.tv_nsec;
}

static int run_seed(const struct sim_exec_options *options, const struct sim_source *source, uint64_t seed,
                    struct tally *tally)
{
    struct exec exec = {.options = options,
                        .tape = {.is_live = true, .fd = memfd_create("tape", MFD_CLOEXEC)},
                        .has_check = options->check != NULL,
                        .uid = geteuid(),
                        .gid = getegid(),
                        .wall = wall_now()};
    const char *name = basename(source->file);
    const char *suffix = strrchr(name, '.');
    char file[2 * PATH_MAX];
    json_t *result = NULL;
    int code = run(&exec, source, seed, &result);

    (void)snprintf(file, sizeof file, "%s/%.*s-%" PRIu64 ".calls", options->recordings,
                   suffix != NULL ? (int)(suffix - name) : NAME_MAX, name, seed);
    if (code == 0) {
        tally_add(tally, result);
        if (sim_result_verdict(result) != SIM_PASS || options->records_all)
            code = save(&exec, source, result, file);
        print_result(options, result, file);
    }
    json_decref(result);
    (void)close(exec.tape.fd);
    return code;
}

/* Input is not forwarded: only the first seed would get it, and an idle pipe would block the job. */
static void warn_of_input(void)
{
    int bytes = 0;

    if (!isatty(STDIN_FILENO) && ioctl(STDIN_FILENO, FIONREAD, &bytes) == 0 && bytes != 0)
        (void)fputs("dfs-sim: warning: the job did not get the standard input; use -- sh -c 'COMMAND <FILE'\n", stderr);
}

static int run_seeds(const struct sim_exec_options *options, const struct sim_source *source)
{
    struct tally tally = {.worst = SIM_PASS};
    uint64_t seed = options->first_seed;

    for (; seed <= options->last_seed && (tally.worst == SIM_PASS || options->keeps_going); seed++) {
        const int code = run_seed(options, source, seed, &tally);

        if (code != 0)
            return code;
    }
    warn_of_input();
    if (options->json || options->first_seed == options->last_seed)
        return sim_verdict_exit_code(tally.worst);
    (void)printf("%" PRIu64 " of %" PRIu64 " seeds passed%s%s\n", tally.passed, seed - options->first_seed,
                 options->check == NULL ? "; without --check, the job's files were not verified" : "",
                 seed <= options->last_seed ? "; use --keep-going to run the rest" : "");
    if (tally.killed > 0)
        (void)printf("  in %" PRIu64 ", the job was killed with its client\n", tally.killed);
    if (tally.unexposed > 0)
        (void)printf("  in %" PRIu64 ", a fault is unchecked, because the job made no call that it could affect\n",
                     tally.unexposed);
    return sim_verdict_exit_code(tally.worst);
}

static int command_exec(const struct sim_exec_options *options)
{
    struct sim_source source;
    struct dfs_why why;
    int code;

    if (sim_source_load(&source, options->file, &why) != DFS_OK)
        return sim_world_error("%s", why.text);
    if (source.bytes == NULL)
        code = sim_usage_error("exec needs a scenario file, because the swarm has its own workloads");
    else if ((mkdir(options->recordings, 0777) != 0 && errno != EEXIST) ||
             access(options->recordings, W_OK | X_OK) != 0)
        code = sim_world_error("cannot write to the directory \"%s\": %s; choose another one with --recordings",
                               options->recordings, strerror(errno));
    else if (!exec_sandbox_prepare(&why))
        code = sim_world_error("%s", why.text);
    else
        code = run_seeds(options, &source);
    sim_source_close(&source);
    return code;
}

/* replay ----------------------------------------------------------------------------------------------------------- */

static void compare_ending(json_t *result, const json_t *recorded)
{
    json_t *ending = ending_of(result);
    const enum sim_verdict_kind verdict = sim_result_verdict(result);

    if (!json_equal(ending, recorded) && verdict < SIM_NONDETERMINISTIC)
        (void)json_object_update_new(result,
                                     json_pack("{s:s, s:s}", "verdict", sim_verdict_name(SIM_NONDETERMINISTIC),
                                               "reason", "the replay differs from the recording after the last input"));
    json_decref(ending);
}

static int replay(const struct sim_exec_options *options, const struct exec_recording *recording)
{
    struct sim_source source = {0};
    const char *build = "?";
    json_int_t seed, uid, gid, wall;
    int has_check;
    json_t *result = NULL;

    if (json_unpack(recording->header, "{s:s, s:s, s:s%, s:I, s:I, s:I, s:b, s:I}", "build", &build, "file",
                    &source.file, "scenario", &source.bytes, &source.count, "seed", &seed, "uid", &uid, "gid", &gid,
                    "check", &has_check, "wall", &wall) != 0 ||
        strcmp(build, BUILD) != 0)
        return sim_usage_error("%s was recorded by dfs-sim %s, but this is " BUILD "; replay it with that version",
                               options->file, dfs_quote_text(build).text);
    struct exec exec = {.options = options,
                        .tape = {.bytes = recording->tape, .count = recording->tape_bytes},
                        .has_check = has_check != 0,
                        .uid = (uint32_t)uid,
                        .gid = (uint32_t)gid,
                        .wall = (dfs_wall_ns)wall};
    int code = run(&exec, &source, (uint64_t)seed, &result);

    if (code != 0)
        return code;
    compare_ending(result, json_object_get(recording->header, "ending"));
    print_result(options, result, options->file);
    code = sim_verdict_exit_code(sim_result_verdict(result));
    json_decref(result);
    return code;
}

static int command_replay(const struct sim_exec_options *options)
{
    struct exec_recording recording;
    int code = exec_recording_load(&recording, options->file);

    if (code == 0)
        code = replay(options, &recording);
    exec_recording_close(&recording);
    return code;
}

int main(int argc, char **argv)
{
    const bool is_exec = argc > 1 && strcmp(argv[1], "exec") == 0;
    struct sim_exec_options options;

    if (!is_exec && (argc < 2 || strcmp(argv[1], "replay") != 0))
        return sim_usage_error("dfs-sim-exec is started by dfs-sim; see dfs-sim exec --help");
    json_object_seed(1);
    (void)signal(SIGCHLD, SIG_DFL);   /* if it were ignored, no exit status could be collected */
    dfs_log_set_level(DFS_LOG_ERROR); /* requests.c prints the handlers' warnings, with virtual times */
    int code = sim_exec_options_read(is_exec ? &sim_command_exec : &sim_command_replay, argc - 1, argv + 1, &options);

    if (code < 0)
        code = is_exec ? command_exec(&options) : command_replay(&options);
    return sim_command_flush(code);
}
