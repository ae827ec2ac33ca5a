/* `dfs-sim init` writes a first scenario for new users. */
#include "sim/commands/commands.h"
#include "sim/search/shell_word.h"
#include "sim/report/json_lines.h"
#include "sim/scenario/reference.h"
#include "sim/scenario/scenario.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define FILE_DEFAULT "scenario.json"

#define PATH_BYTES 4096

static int cannot_write(const char *file)
{
    return sim_world_error("cannot write %s: %s", file, strerror(errno));
}

static bool close_whole(FILE *stream)
{
    const bool failed = ferror(stream) != 0;

    return fclose(stream) == 0 && !failed;
}

/* Returns 0 or an exit code. */
static int write_scenario(const char *file)
{
    FILE *stream = fopen(file, "wx"); /* "x" never overwrites a file */

    if (stream == NULL && errno == EEXIST)
        return sim_usage_error("%s already exists; choose another file name", file);
    if (stream == NULL)
        return cannot_write(file);
    (void)fputs(sim_first_json, stream);
    return close_whole(stream) ? 0 : cannot_write(file);
}

static int write_schema(const char *file)
{
    FILE *stream = fopen(file, "w");

    if (stream == NULL)
        return cannot_write(file);
    json_t *schema = sim_scenario_schema();

    sim_json_lines_print(stream, schema);
    json_decref(schema);
    return close_whole(stream) ? 0 : cannot_write(file);
}

int sim_command_skip_schemas(int first, int argc, char **argv)
{
    int kept = first;

    for (int i = first; i < argc; i++) {
        const char *slash = strrchr(argv[i], '/');

        if (strcmp(slash != NULL ? slash + 1 : argv[i], SIM_SCHEMA_NAME) != 0)
            argv[kept++] = argv[i];
    }
    return kept > first ? kept : argc;
}

static int command_init(const struct sim_command *command, const char *program, int argc, char **argv)
{
    char schema[PATH_BYTES];
    int first = 0;
    const enum sim_options_end end = sim_options_read(command, argc, argv, NULL, &first);

    if (end != SIM_OPTIONS_READ)
        return sim_options_code(end);
    if (argc - first > 1)
        return sim_usage_error("init accepts at most one FILE");
    const char *file = first < argc ? argv[first] : FILE_DEFAULT;
    const char *slash = strrchr(file, '/');
    const int folder = slash != NULL ? (int)(slash - file) + 1 : 0;

    if (snprintf(schema, sizeof schema, "%.*s%s", folder, file, SIM_SCHEMA_NAME) >= (int)sizeof schema)
        return sim_usage_error("the file name is too long");
    int code = write_scenario(file);

    if (code == 0)
        code = write_schema(schema);
    if (code != 0)
        return code;
    (void)printf("Wrote the example scenario %s, and %s for validation and completion in editors. Next:\n\n", file,
                 schema);
    (void)printf("    %s run %s\n", sim_shell_word(program).text, sim_shell_word(file).text);
    (void)printf("    %s sweep %s --seeds 1..100\n", sim_shell_word(program).text, sim_shell_word(file).text);
    return 0;
}

const struct sim_command sim_command_init = {
    .name = "init",
    .line = "init [FILE]",
    .run = command_init,
    .before = "dfs-sim init [FILE]    write an example scenario (default " FILE_DEFAULT
              ")\n\nThe command also writes " SIM_SCHEMA_NAME
              " to the same directory, for validation and completion in editors.\n",
};
