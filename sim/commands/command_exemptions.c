/* `dfs-sim exemptions` lists the cases in which a checker looks away. */
#include "sim/commands/commands.h"
#include "sim/world/exemptions.h"

#include <stdio.h>

struct exemptions_options {
    bool json;
};

static const struct sim_option options[] = {
    SIM_OPTION_JSON(offsetof(struct exemptions_options, json), "print a JSON object with the reason for each name"),
};

static int command_exemptions(const struct sim_command *command, const char *program, int argc, char **argv)
{
    struct exemptions_options wanted = {.json = false};
    int first = 0;
    const enum sim_options_end end = sim_options_read(command, argc, argv, &wanted, &first);

    (void)program;
    if (end != SIM_OPTIONS_READ)
        return sim_options_code(end);
    if (first < argc)
        return sim_usage_error("exemptions accepts no arguments other than --json");
    json_t *reasons = json_object();

    for (unsigned i = 0; i < SIM_EXEMPTION_COUNT; i++) {
        const char *name = sim_exemption_name((enum sim_exemption)i);
        const char *reason = sim_exemption_reason((enum sim_exemption)i);

        if (wanted.json)
            (void)json_object_set_new(reasons, name, json_string(reason));
        else
            (void)printf("%s\n    %s\n", name, reason);
    }
    if (wanted.json) {
        (void)json_dumpf(reasons, stdout, JSON_COMPACT);
        (void)putchar('\n');
    }
    json_decref(reasons);
    return 0;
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
