#include "sim/commands/commands.h"

#include <string.h>

bool sim_command_read_with(void *with, const char *text, struct dfs_why *ret_why)
{
    const size_t bytes = strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-");

    if (bytes == 0 || bytes >= SIM_VARIANT_TEXT_BYTES || text[bytes] != '\0') {
        dfs_why_set(ret_why, "invalid text \"%s\": expected one word of a scenario, such as start_on",
                    dfs_quote_text(text).text);
        return false;
    }
    memcpy(with, text, bytes + 1);
    return true;
}

const struct sim_command *const sim_commands[] = {
    &sim_command_init,     &sim_command_run,       &sim_command_sweep,
    &sim_command_check,    &sim_command_schema,    &sim_command_bench,
    &sim_command_coverage, &sim_command_paths,     &sim_command_exemptions,
    &sim_command_marks,    &sim_command_dissector, &sim_command_costs,
    &sim_command_explore,  &sim_command_shrink,    &sim_command_compare,
    &sim_command_diverge,  &sim_command_risk,      &sim_command_drill,
    &sim_command_exec,     &sim_command_replay,    NULL,
};
