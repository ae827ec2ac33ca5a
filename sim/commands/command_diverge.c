/*
 * `dfs-sim diverge` finds the first event in which two runs of one seed differ. Two processes run the scenario and
 * write their events into pipes. Only the last few events are kept, however long the run is. The second process has
 * other heap contents and a larger environment, so that code that depends on them shows.
 */
#include "sim/commands/commands.h"

#include "sim/job/process.h"
#include "sim/job/own_seed.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define EXIT_USAGE 2
#define EXIT_DIFFERENT 5
#define EXIT_WORLD 7

/* The number of events printed before the one that differs. */
#define CONTEXT 5

/* In the second process this byte fills new and freed memory, and the environment is larger by PADDING_BYTES. */
#define FILL_BYTE "165"
#define PADDING_BYTES 3000

struct side {
    const char *program;
    const char *scenario;
    const char *seed;
    bool perturbed;
    pid_t pid;
    FILE *events;
    int result; /* the file with its output, the object of run --json */
    char *line;
    size_t room;
    bool there;
};

/* Runs in the child, which becomes `dfs-sim run` and writes its events to the descriptor `events`. Returns only if the
 * program cannot be started. */
static int side_main(void *arg, int events)
{
    const struct side *side = arg;
    const char *program = side->program;
    char trace[32];
    char padding[PADDING_BYTES + 1];

    if (side->perturbed) {
        memset(padding, 'x', PADDING_BYTES);
        padding[PADDING_BYTES] = '\0';
        (void)setenv("DFS_DIVERGE_PADDING", padding, 1);
        (void)setenv("MALLOC_PERTURB_", FILL_BYTE, 1); /* glibc fills fresh memory with it */
    }
    (void)snprintf(trace, sizeof trace, "/dev/fd/%d", events);
    (void)dup2(side->result, STDOUT_FILENO);
    (void)fcntl(events, F_SETFD, 0);
    (void)execlp(program, program, "run", side->scenario, "--seed", side->seed, "--trace", trace, "--json",
                 (char *)NULL);
    (void)fprintf(stderr, "dfs-sim: diverge: cannot start %s: %s\n", program, strerror(errno));
    return EXIT_WORLD;
}

static bool side_start(struct side *side)
{
    int events = -1;

    side->result = memfd_create("result", MFD_CLOEXEC);
    if (side->result < 0)
        return false;
    side->pid = sim_process_start(side_main, side, &events);
    side->events = side->pid > 0 ? fdopen(events, "r") : NULL;
    return side->events != NULL;
}

static void side_next(struct side *side)
{
    side->there = getline(&side->line, &side->room, side->events) >= 0;
}

/* Returns the exit code of the process. If it was still writing events, closing the pipe ends it. */
static int side_end(struct side *side)
{
    int status = 0;

    if (side->events != NULL)
        (void)fclose(side->events);
    free(side->line); /* allocated by getline */
    if (side->pid <= 0)
        return EXIT_WORLD;
    (void)sim_process_wait(side->pid, &status);
    if (WIFSIGNALED(status) && WTERMSIG(status) == SIGPIPE)
        return 0; /* it ended because this process had closed the pipe */
    return WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_WORLD;
}

static void print_event(const char *mark, const struct side *side)
{
    (void)printf("%s %s", mark, side->there ? side->line : "(end of the run)\n");
}

/* Reads both to the end or to the first difference. Returns the number of equal events. */
static uint64_t compare(struct side *first, struct side *second, bool *ret_differ)
{
    char *before[CONTEXT] = {0};
    uint64_t number = 0;

    for (;;) {
        side_next(first);
        side_next(second);
        *ret_differ = first->there != second->there || (first->there && strcmp(first->line, second->line) != 0);
        if (*ret_differ || !first->there)
            break;
        free(before[number % CONTEXT]);
        before[number % CONTEXT] = strdup(first->line);
        number++;
    }
    /* A process without any event did not run. It has printed the reason on standard error. */
    if (*ret_differ && (number > 0 || (first->there && second->there))) {
        (void)printf("line %" PRIu64 " of the trace is the first that differs:\n", number + 1);
        for (uint64_t i = number > CONTEXT ? number - CONTEXT : 0; i < number; i++)
            (void)printf("  %s", before[i % CONTEXT] != NULL ? before[i % CONTEXT] : "\n");
        print_event("1", first);
        print_event("2", second);
        for (int i = 0; i < 2; i++) {
            side_next(first);
            side_next(second);
            print_event("1", first);
            print_event("2", second);
        }
    }
    for (size_t i = 0; i < CONTEXT; i++)
        free(before[i]);
    return number;
}

/* Returns a copy of the trace hash that the process printed; NULL: it printed none. */
static char *side_hash(struct side *side)
{
    FILE *stream = side->result >= 0 ? fdopen(side->result, "r") : NULL;
    char *hash = NULL;

    if (stream == NULL)
        return NULL;
    json_t *result = fseek(stream, 0, SEEK_SET) == 0 ? json_loadf(stream, JSON_DISABLE_EOF_CHECK, NULL) : NULL;
    const char *text = json_string_value(json_object_get(result, "trace_hash"));

    if (text != NULL)
        hash = strdup(text);
    json_decref(result);
    (void)fclose(stream);
    return hash;
}

/* Called when the lines of events are the same. The hash covers more: payload bytes, draws and deadlines. */
static int compare_hashes(struct side *first, struct side *second, uint64_t equal)
{
    char *hashes[] = {side_hash(first), side_hash(second)};
    int code = 0;

    if (hashes[0] == NULL && hashes[1] == NULL) { /* an aborted run has no hash; both aborted at the same event */
        (void)printf("the same %" PRIu64 " trace lines in both runs; neither has a trace hash\n", equal);
    } else if (hashes[0] != NULL && hashes[1] != NULL && strcmp(hashes[0], hashes[1]) == 0) {
        (void)printf("the same %" PRIu64 " trace lines in both runs, trace hash %s\n", equal, hashes[0]);
    } else {
        code = EXIT_DIFFERENT;
        (void)printf(
            "the same %" PRIu64 " trace lines in both runs, but the trace hashes differ: %s and %s.\n"
            "The hash also covers payloads, random numbers and timer deadlines, which the trace does not show.\n",
            equal, hashes[0] != NULL ? hashes[0] : "none", hashes[1] != NULL ? hashes[1] : "none");
    }
    free(hashes[0]); /* allocated by strdup */
    free(hashes[1]);
    return code;
}

static int diverge(const char *scenario, const char *seed, const char *against)
{
    struct side first = {.program = "/proc/self/exe", .scenario = scenario, .seed = seed, .result = -1};
    struct side second = {.program = against != NULL ? against : "/proc/self/exe",
                          .scenario = scenario,
                          .seed = seed,
                          .perturbed = true,
                          .result = -1};
    bool differ = false;
    uint64_t equal = 0;
    const bool started = side_start(&first) && side_start(&second);

    if (started)
        equal = compare(&first, &second, &differ);
    const int codes[] = {side_end(&first), side_end(&second)};

    if (!started || codes[0] == EXIT_WORLD || codes[0] == EXIT_USAGE)
        return started ? codes[0] : EXIT_WORLD;
    if (codes[1] == EXIT_WORLD || codes[1] == EXIT_USAGE)
        return codes[1];
    if (differ && equal == 0 && first.there && !second.there)
        return sim_world_error("diverge: %s produced no trace; check that it is a dfs-sim program", second.program);
    return differ ? EXIT_DIFFERENT : compare_hashes(&first, &second, equal);
}

/* Checks the scenario once here, because both runs would print its errors. Sets *ret_seed if none was given. Returns 0
 * or an exit code. */
static int scenario_check(const char *file, bool seed_given, uint64_t *ret_seed)
{
    struct sim_source source;
    struct sim_scenario scenario;
    struct dfs_conf_error error;
    struct dfs_why why;

    if (sim_source_load(&source, file, &why) != DFS_OK)
        return sim_world_error("%s", why.text);
    if (!seed_given)
        (void)sim_own_seed(&source, ret_seed);
    const enum dfs_status status = sim_source_read(&source, *ret_seed, &scenario, &error);

    sim_scenario_close(&scenario);
    sim_source_close(&source);
    if (status != DFS_OK)
        (void)fprintf(stderr, "%s\n", error.text);
    return status == DFS_OK ? 0 : EXIT_USAGE;
}

struct diverge_options {
    uint64_t seed;
    bool seed_given;
    const char *against;
};

#define AT(member) offsetof(struct diverge_options, member)

static const struct sim_option options[] = {
    SIM_OPTION_OWN_SEED(AT(seed), SIM_OPTION_SEEN_AT(struct diverge_options, seed_given)),
    {.name = "against",
     .argument = "PROGRAM",
     .type = SIM_OPTION_TEXT,
     .offset = AT(against),
     .help = "use this dfs-sim for the second run, such as a build from another compiler or commit"},
};

static int command_diverge(const struct sim_command *command, const char *program, int argc, char **argv)
{
    struct diverge_options wanted = {.seed = 1};
    char seed[24];
    int first = 0;
    const enum sim_options_end end = sim_options_read(command, argc, argv, &wanted, &first);

    (void)program;
    if (end != SIM_OPTIONS_READ)
        return sim_options_code(end);
    if (argc - first != 1)
        return sim_usage_error("diverge requires exactly one SCENARIO; see dfs-sim diverge --help");
    const int code = scenario_check(argv[first], wanted.seed_given, &wanted.seed);

    if (code != 0)
        return code;
    (void)snprintf(seed, sizeof seed, "%" PRIu64, wanted.seed);
    return diverge(argv[first], seed, wanted.against);
}

const struct sim_command sim_command_diverge = {
    .name = "diverge",
    .line = "diverge SCENARIO --seed N [--against PROGRAM]",
    .run = command_diverge,
    SIM_OPTIONS(options),
    .before = "dfs-sim diverge SCENARIO --seed N [--against PROGRAM]    find the first event at which two runs of a "
              "seed differ\n\n"
              "Each run has its own process. The second starts with different heap contents and a larger set of\n"
              "environment variables, to expose code that depends on either. The trace hashes are also compared,\n"
              "because they include data that the trace does not show.\n",
    .after = "Exit codes: 0 the runs are identical, 5 they differ, 2 usage error or invalid scenario,\n"
             "7 a program could not be run or a file could not be read or written.\n",
};
