/* `dfs-sim exemptions` and `dfs-sim marks` list the names that results use, each with its meaning. */
#include "sim/commands/commands.h"
#include "sim/scenario/marks.h"
#include "sim/world/exemptions.h"

#include <stdio.h>

struct names_options {
    bool json;
};

static const struct sim_option options[] = {
    SIM_OPTION_JSON(offsetof(struct names_options, json), "print a JSON object with the text for each name"),
};

/* Takes over `texts`, an object of strings. */
static int print_names(const struct sim_command *command, int argc, char **argv, json_t *texts)
{
    struct names_options wanted = {.json = false};
    int first = 0;
    int code = 0;
    const enum sim_options_end end = sim_options_read(command, argc, argv, &wanted, &first);

    if (end != SIM_OPTIONS_READ) {
        code = sim_options_code(end);
    } else if (first < argc) {
        code = sim_usage_error("%s accepts no arguments other than --json", command->name);
    } else if (wanted.json) {
        (void)json_dumpf(texts, stdout, JSON_COMPACT);
        (void)putchar('\n');
    } else {
        for (void *at = json_object_iter(texts); at != NULL; at = json_object_iter_next(texts, at))
            (void)printf("%s\n    %s\n", json_object_iter_key(at), json_string_value(json_object_iter_value(at)));
    }
    json_decref(texts);
    return code;
}

static int command_exemptions(const struct sim_command *command, const char *program, int argc, char **argv)
{
    json_t *reasons = json_object();

    (void)program;
    for (unsigned i = 0; i < SIM_EXEMPTION_COUNT; i++)
        (void)json_object_set_new(reasons, sim_exemption_name((enum sim_exemption)i),
                                  json_string(sim_exemption_reason((enum sim_exemption)i)));
    return print_names(command, argc, argv, reasons);
}

static int command_marks(const struct sim_command *command, const char *program, int argc, char **argv)
{
    (void)program;
    return print_names(command, argc, argv, sim_marks_json());
}

const struct sim_command sim_command_exemptions = {
    .name = "exemptions",
    .line = "exemptions [--json]",
    .run = command_exemptions,
    SIM_OPTIONS(options),
    .before = "dfs-sim exemptions [--json]\n\n"
              "List the cases in which a checker accepts what it would otherwise report, or omits a check, with the\n"
              "reason for each. `run` names those that it used, and `sweep` counts the runs for each.\n",
};

const struct sim_command sim_command_marks = {
    .name = "marks",
    .line = "marks [--json]",
    .run = command_marks,
    SIM_OPTIONS(options),
    .before =
        "dfs-sim marks [--json]\n\n"
        "List the marks: named branches of the code, such as an error path or one side of a race. A scenario can\n"
        "expect one with {\"reaches\": MARK}, or start a fault with \"on\": {\"event\": \"mark\", \"mark\": MARK}.\n",
};
