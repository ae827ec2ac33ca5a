#include "sim/commands/command_exec.h"

#include "core/base/mem.h"
#include "core/conf/units.h"
#include "sim/commands/commands.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

static bool read_seeds(void *base, const char *text, struct dfs_why *ret_why)
{
    struct sim_exec_options *options = base;

    dfs_why_set(ret_why, "invalid seed range \"%s\": expected N, or A..B with A <= B", dfs_quote_text(text).text);
    return sim_seeds_read(text, &options->first_seed, &options->last_seed);
}

static bool read_max_bytes(void *base, const char *text, struct dfs_why *ret_why)
{
    return dfs_size_parse(text, &((struct sim_exec_options *)base)->max_bytes, ret_why) == DFS_OK;
}

static bool read_check(void *base, const char *text, struct dfs_why *ret_why)
{
    struct sim_exec_options *options = base;
    const bool is_first = options->check == NULL;

    options->check = (char *)(uintptr_t)text;
    dfs_why_set(ret_why, "may be given only once; join the commands with &&");
    return is_first;
}

#define AT(member) offsetof(struct sim_exec_options, member)

static const struct sim_option exec_options[] = {
    {.name = "seeds",
     .argument = "A..B",
     .type = SIM_OPTION_CUSTOM,
     .read = read_seeds,
     .help = "run COMMAND once for each of these seeds (default: 1)"},
    {.name = "check",
     .argument = "CMD",
     .type = SIM_OPTION_CUSTOM,
     .read = read_check,
     .help = "when the cluster has recovered, run this shell command on fresh mounts; it must exit with 0"},
    {.name = "pace",
     .argument = "fast|real",
     .type = SIM_OPTION_WORD,
     .offset = AT(pace),
     .words = (const char *const[]){"fast", "real", NULL},
     .help = "fast (default): simulated time passes only during calls to a mount;\n"
             "real: it follows the wall clock, for programs that sleep or have timeouts"},
    {.name = "keep-going",
     .type = SIM_OPTION_FLAG,
     .offset = AT(keeps_going),
     .help = "continue after a seed that does not pass"},
    {.name = "recordings",
     .argument = "DIR",
     .type = SIM_OPTION_TEXT,
     .offset = AT(recordings),
     .help = "save each run that does not pass as DIR/SCENARIO-SEED.calls (default: the current directory)"},
    {.name = "record-all", .type = SIM_OPTION_FLAG, .offset = AT(records_all), .help = "save runs that pass too"},
    {.name = "timeout",
     .argument = "10m",
     .type = SIM_OPTION_DURATION,
     .offset = AT(timeout_ns),
     .min = 1,
     .help = "kill COMMAND or CMD after this much real time (default: 10m)"},
    {.name = "max-bytes",
     .argument = "2GB",
     .type = SIM_OPTION_CUSTOM,
     .read = read_max_bytes,
     .help = "kill it when the replicas and the recording, which are in memory, exceed this size (default: 2GB)"},
    SIM_OPTION_JSON(AT(json), "print each result as a line of JSON, and the programs' output on standard error"),
};

static const struct sim_option replay_options[] = {
    SIM_OPTION_JSON(AT(json), "print the result as a line of JSON"),
    SIM_OPTION_TRACE(AT(job.trace_file), ""),
    SIM_OPTION_HTML(AT(job.html_file), ""),
    SIM_OPTION_FILE("pcap", AT(job.pcap_file), "write all messages to FILE for Wireshark"),
    SIM_OPTION_FILE("perfetto", AT(job.perfetto_file), "write a trace to FILE for ui.perfetto.dev"),
};

int sim_exec_options_read(const struct sim_command *command, int argc, char **argv,
                          struct sim_exec_options *ret_options)
{
    const bool is_exec = command == &sim_command_exec;
    int own = 0;
    int first = 0;

    while (own < argc && !(is_exec && strcmp(argv[own], "--") == 0))
        own++;
    *ret_options = (struct sim_exec_options){
        .first_seed = 1, .last_seed = 1, .timeout_ns = 600 * DFS_SECONDS, .max_bytes = 2000000000, .recordings = "."};
    const enum sim_options_end end = sim_options_read(command, own, argv, ret_options, &first);

    if (end != SIM_OPTIONS_READ)
        return sim_options_code(end);
    if (own - first != 1 || (is_exec && own + 1 >= argc))
        return sim_usage_error("%s requires %s; see dfs-sim %s --help", command->name,
                               is_exec ? "one SCENARIO, then -- and a COMMAND" : "exactly one FILE", command->name);
    if (ret_options->check != NULL && ret_options->check[0] == '\0')
        return sim_usage_error("--check: the command is empty, so it would verify nothing");
    ret_options->file = argv[first];
    ret_options->command = is_exec ? argv + own + 1 : NULL;
    return -1;
}

static int become_helper(char *const *argv)
{
    char self[PATH_MAX] = "";
    char helper[PATH_MAX + 16];

    if (readlink("/proc/self/exe", self, sizeof self - 1) < 0)
        return sim_world_error("cannot read /proc/self/exe: %s", strerror(errno));
    (void)snprintf(helper, sizeof helper, "%s/dfs-sim-exec", dirname(self));
    (void)execv(helper, argv);
    return sim_world_error("cannot run %s: %s; install the package dfs-sim-exec, or build dfs with libfuse", helper,
                           strerror(errno));
}

static int forward(const struct sim_command *command, const char *program, int argc, char **argv)
{
    char **original = dfs_alloc_zero_array((size_t)argc + 2, sizeof *original);
    struct sim_exec_options options;

    memcpy(original, &program, sizeof program);
    memcpy(original + 1, argv, (size_t)argc * sizeof *argv);
    int code = sim_exec_options_read(command, argc, argv, &options);

    if (code < 0)
        code = become_helper(original);
    dfs_free(original);
    return code;
}

const struct sim_command sim_command_exec = {
    .name = "exec",
    .line = "exec SCENARIO [--seeds A..B] [--check CMD] [--pace real] [--json] -- COMMAND [ARGUMENT...]",
    .run = forward,
    SIM_OPTIONS(exec_options),
    .before = "dfs-sim exec SCENARIO [options] -- COMMAND [ARGUMENT...]\n"
              "Run a real program on FUSE mounts of a simulated cluster, under the faults of SCENARIO. It finds the\n"
              "mounts in $DFS_MOUNT, $DFS_MOUNT_2 and so on, and the seed in $DFS_SEED.\n",
    .after = "Exit codes:\n"
             "  0  All seeds passed.\n"
             "  1  COMMAND, CMD, a checker or an expectation failed.\n"
             "  2  The command line or the scenario is invalid, or COMMAND cannot be started.\n"
             "  3  A run was vacuous: COMMAND used no mount, or ended before a fault.\n"
             "  4  COMMAND exceeded \"duration\", --timeout or --max-bytes, or the cluster did not recover.\n"
             "  6  A simulated server or client aborted.\n"
             "  7  FUSE is not available, or a file could not be read or written.\n",
};

const struct sim_command sim_command_replay = {
    .name = "replay",
    .line = "replay FILE [--json] [--trace FILE] [--html FILE] [--pcap FILE] [--perfetto FILE]",
    .run = forward,
    SIM_OPTIONS(replay_options),
    .before = "dfs-sim replay FILE [options]\n"
              "Repeat a run that dfs-sim exec has recorded, without its program and without mounting anything.\n",
    .after = "The exit code is that of the recorded run, or:\n"
             "  2  FILE is damaged, or was recorded by another version of dfs-sim.\n"
             "  5  The replay differed from the recording.\n"
             "  7  A file could not be read or written.\n",
};
