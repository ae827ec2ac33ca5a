/* commands.h - the list of dfs-sim's commands. Each has a file of its own, command_NAME.c. */
#ifndef DFS_SIM_COMMANDS_COMMANDS_H
#define DFS_SIM_COMMANDS_COMMANDS_H

#include "sim/commands/options.h"
#include "sim/job/job.h"
#include "sim/scenario/hosts.h"

/*
 * Options that several commands have, so that they have the same name and help everywhere. `at` is the offset of the
 * field in the command's struct.
 */

#define SIM_OPTION_SEED(at, seen_at, otherwise) \
    {.name = "seed", \
     .argument = "N", \
     .type = SIM_OPTION_NUMBER, \
     .offset = (at), \
     .seen = (seen_at), \
     .max = INT64_MAX, \
     .help = "the seed (default: " otherwise ")"}

/* For commands that take the seed from the scenario if none is given (sim_own_seed). */
#define SIM_OPTION_OWN_SEED(at, seen_at) \
    SIM_OPTION_SEED(at, seen_at, "N if the scenario's \"description\" ends with \"Seed N.\", otherwise 1")

#define SIM_OPTION_JOBS(at, most) \
    {.name = "jobs", \
     .letter = 'j', \
     .argument = "N", \
     .type = SIM_OPTION_NUMBER_32, \
     .offset = (at), \
     .min = 1, \
     .max = (most), \
     .help = "number of parallel processes (default: one per core)"}

/* `then` says what happens after this time. */
#define SIM_OPTION_TIME(at, seen_at, usual, then) SIM_OPTION_LIMIT(at, seen_at, usual, "after this time, " then)
#define SIM_OPTION_CPU_TIME(at, seen_at, usual, then) \
    SIM_OPTION_LIMIT(at, seen_at, usual, "after this much CPU time, " then)
#define SIM_OPTION_LIMIT(at, seen_at, usual, words) \
    {.name = "time", \
     .argument = usual, \
     .type = SIM_OPTION_DURATION, \
     .offset = (at), \
     .seen = (seen_at), \
     .min = 1, \
     .help = words}

/* The time limit of one run. sim_command_seconds converts it for seconds_max. */
#define SIM_OPTION_TIMEOUT(at) \
    {.name = "timeout", \
     .argument = "10m", \
     .type = SIM_OPTION_DURATION, \
     .offset = (at), \
     .min = 1, \
     .help = "kill a run that uses more CPU time than this, and count it as aborted (default: no limit)"}

#define SIM_OPTION_FEATURES(at, swarm) \
    {.name = "features", \
     .type = SIM_OPTION_FLAG, \
     .offset = (at), \
     .help = "does not affect SCENARIO, which has all features unless it says otherwise" swarm}
#define SIM_FEATURES_OF_SWARM ";\nthe swarm generates only new clusters, which need no migration"

#define SIM_OPTION_RECOMMENDED(at, swarm) \
    {.name = "recommended", \
     .type = SIM_OPTION_FLAG, \
     .offset = (at), \
     .help = "set \"recommended\" in SCENARIO, unless it has that key" swarm}
#define SIM_RECOMMENDED_OF_SWARM ";\nthe swarm generates only default clusters"

#define SIM_OPTION_PRIVATE(at) \
    {.name = "private", \
     .type = SIM_OPTION_FLAG, \
     .offset = (at), \
     .help = "use the private mount mode, unless SCENARIO sets mount_mode or \"posix\" in \"mount\""}

#define SIM_OPTION_OF_VARIANT(at, member, word, what) \
    {.name = word, .type = SIM_OPTION_FLAG, .offset = (at) + offsetof(struct sim_variant, member), .help = what}

/* All options of a struct sim_variant. */
#define SIM_OPTIONS_OF_VARIANT(at) \
    {.name = "metadata", \
     .argument = "N", \
     .type = SIM_OPTION_NUMBER_32, \
     .offset = (at) + offsetof(struct sim_variant, metadata), \
     .min = 1, \
     .max = SIM_METADATA_MAX, \
     .help = "use N metadata servers, overriding SCENARIO"}, \
        SIM_OPTION_RECOMMENDED((at) + offsetof(struct sim_variant, recommended), SIM_RECOMMENDED_OF_SWARM), \
        SIM_OPTION_FEATURES((at) + offsetof(struct sim_variant, features), SIM_FEATURES_OF_SWARM), \
        SIM_OPTION_PRIVATE((at) + offsetof(struct sim_variant, is_private)), \
        SIM_OPTION_OF_VARIANT(at, sealed, "sealed", \
                              "turn on client-side encryption, overriding data_transport in SCENARIO"), \
        SIM_OPTION_OF_VARIANT( \
            at, write_behind, "write-behind", \
            "turn on write-behind in all mounts; the swarm then generates only clusters with mounts"), \
        SIM_OPTION_OF_VARIANT( \
            at, s3, "s3", "the swarm generates only clusters with S3 gateways, and mounts that use the same paths"), \
        SIM_OPTION_OF_VARIANT( \
            at, trees, "trees", \
            "the swarm generates only scenarios with restores, copies, imports and mirrors of trees"), \
        SIM_OPTION_OF_VARIANT(at, mounts, "mounts", "the swarm generates only clusters with mounts, in all modes"), \
        SIM_OPTION_OF_VARIANT(at, packs, "packs", "the swarm generates only clusters that pack small blocks"), \
        SIM_OPTION_OF_VARIANT(at, erasure, "erasure", \
                              "the swarm generates only clusters that convert their blocks to shards"), \
        {.name = "with", \
         .argument = "TEXT", \
         .type = SIM_OPTION_CUSTOM, \
         .offset = (at) + offsetof(struct sim_variant, with), \
         .read = sim_command_read_with, \
         .help = "the swarm generates only scenarios that contain TEXT, such as start_on or lifecycle"}

/* Reads the value of --with into a struct sim_variant's `with`. */
bool sim_command_read_with(void *with, const char *text, struct dfs_why *ret_why);

#define SIM_OPTION_FILE(word, at, what) \
    {.name = word, .argument = "FILE", .type = SIM_OPTION_OUTPUT, .offset = (at), .help = what}

#define SIM_OPTION_TRACE(at, of) SIM_OPTION_FILE("trace", at, of "write every event to FILE, one per line")
#define SIM_OPTION_HTML(at, of) SIM_OPTION_FILE("html", at, of "write an interactive HTML report to FILE")

#define SIM_OPTION_JSON(at, what) {.name = "json", .type = SIM_OPTION_FLAG, .offset = (at), .help = what}

extern const struct sim_command sim_command_init;
extern const struct sim_command sim_command_run;
extern const struct sim_command sim_command_sweep;
extern const struct sim_command sim_command_compare;
extern const struct sim_command sim_command_risk;
extern const struct sim_command sim_command_drill;
extern const struct sim_command sim_command_check;
extern const struct sim_command sim_command_schema;
extern const struct sim_command sim_command_bench;
extern const struct sim_command sim_command_coverage;
extern const struct sim_command sim_command_paths;
extern const struct sim_command sim_command_exemptions;
extern const struct sim_command sim_command_marks;
extern const struct sim_command sim_command_dissector;
extern const struct sim_command sim_command_costs;
extern const struct sim_command sim_command_explore;
extern const struct sim_command sim_command_shrink;
extern const struct sim_command sim_command_diverge;
extern const struct sim_command sim_command_exec;
extern const struct sim_command sim_command_replay;

/* All commands; NULL ends the list. */
extern const struct sim_command *const sim_commands[];

/* `init` writes this file beside the first scenario, whose "$schema" names it. */
#define SIM_SCHEMA_NAME "dfs-scenario.schema.json"

/* Removes it from the arguments, unless there are no others, because a shell's pattern matches it too. Returns argc. */
int sim_command_skip_schemas(int first, int argc, char **argv);

#endif
