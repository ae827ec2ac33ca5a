/* Reads and writes the lines of "script". sim/script interprets them. */
#include "sim/scenario/scenario_internal.h"

#include <stdio.h>
#include <string.h>

static bool is_line(const json_t *value)
{
    for (size_t i = 0; i < json_string_length(value); i++) {
        if (json_string_value(value)[i] < ' ' || json_string_value(value)[i] > '~')
            return false;
    }
    return json_is_string(value);
}

enum dfs_status sim_script_lines_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                      const struct dfs_json_node *node, void *field)
{
    static const char *const need_checkers[] = {"workload", "faults", "operator"};
    size_t used = 0;

    (void)row;
    for (size_t i = 0; i < sizeof need_checkers / sizeof need_checkers[0]; i++) {
        const json_t *other = json_object_get(dfs_json_root(reader->doc)->value, need_checkers[i]);

        if (json_array_size(other) + json_object_size(other) > 0)
            return dfs_key_refuse(reader, node, "cannot be combined with \"%s\"", need_checkers[i]);
    }
    if (!json_is_array(node->value))
        return dfs_key_refuse(reader, node, "expected a list of lines");
    for (const struct dfs_json_node *at = dfs_json_first(reader->doc, node); at != NULL;
         at = dfs_json_next(reader->doc, at)) {
        if (!is_line(at->value))
            return dfs_key_refuse(reader, at, "expected a line of printable ASCII");
        used += (size_t)snprintf((char *)field + used, SIM_SCENARIO_SCRIPT_BYTES - used, "%s\n",
                                 json_string_value(at->value));
        if (used >= SIM_SCENARIO_SCRIPT_BYTES)
            return dfs_key_refuse(reader, at, "the script must be shorter than %d bytes", SIM_SCENARIO_SCRIPT_BYTES);
    }
    return DFS_OK;
}

json_t *sim_script_lines_json(const char *script)
{
    json_t *lines = json_array();

    for (const char *end; (end = strchr(script, '\n')) != NULL; script = end + 1)
        (void)json_array_append_new(lines, json_stringn(script, (size_t)(end - script)));
    return lines;
}
