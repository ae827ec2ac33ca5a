#include "sim/scenario/transitions.h"

#include "core/auth/auth.h"
#include "core/client/client.h"
#include "core/conf/words.h"
#include "core/data/data.h"
#include "core/files/files.h"
#include "core/meta/meta.h"
#include "core/s3/server/states.h"

#include <string.h>

#define MACHINES_MAX 64
#define SEE "dfs-sim paths"

const struct sim_role_gates sim_role_gates[] = {{"auth", dfs_auth_gates},
                                                {"meta", dfs_meta_gates},
                                                {"data", dfs_data_gates},
                                                {"client", dfs_client_gates},
                                                {"files", dfs_files_gates},
                                                {"s3", dfs_s3_gates},
                                                {NULL, NULL}};

static bool is_wanted(const char *wanted, const char *name)
{
    return wanted[0] == '\0' || strcmp(wanted, name) == 0;
}

bool sim_transition_matches(const struct sim_trigger *on, const char *machine, const char *from, const char *to)
{
    return strcmp(on->machine, machine) == 0 && is_wanted(on->leaves, from) && is_wanted(on->enters, to);
}

static enum dfs_status check_state(struct dfs_key_reader *reader, const struct dfs_json_node *node,
                                   const struct dfs_gate *gate, const char *state)
{
    for (unsigned i = 0; i < gate->count; i++) {
        if (is_wanted(state, gate->names[i]))
            return DFS_OK;
    }
    return dfs_key_refuse(reader, node, "the state machine \"%s\" has no state \"%s\"%s", gate->machine,
                          dfs_quote_text(state).text, dfs_words_suggest_see(state, gate->names, gate->count, SEE).text);
}

static enum dfs_status check_edge(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                  const struct dfs_gate *gate, const struct sim_trigger *on)
{
    enum dfs_status status = check_state(reader, dfs_json_get(reader->doc, object, "leaves"), gate, on->leaves);

    if (status == DFS_OK)
        status = check_state(reader, dfs_json_get(reader->doc, object, "enters"), gate, on->enters);
    if (status != DFS_OK)
        return status;
    for (unsigned from = 0; from < gate->count; from++) {
        for (unsigned to = 0; to < gate->count; to++) {
            if ((gate->edges[from] >> to & 1u) != 0 &&
                sim_transition_matches(on, gate->machine, gate->names[from], gate->names[to]))
                return DFS_OK;
        }
    }
    return dfs_key_refuse(reader, object, "the state machine \"%s\" has no such transition; see `" SEE "`",
                          gate->machine);
}

enum dfs_status sim_transition_check(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                     const struct sim_trigger *on)
{
    static const char *const keys[] = {"machine", "leaves", "enters"};
    const char *names[MACHINES_MAX];
    size_t count = 0;

    for (size_t i = 0; i < sizeof keys / sizeof keys[0] && on->event != SIM_EVENT_TRANSITION; i++) {
        const struct dfs_json_node *node = dfs_json_get(reader->doc, object, keys[i]);

        if (node != NULL)
            return dfs_json_refuse_key(reader->doc, node, reader->error, "is only valid for the event \"transition\"");
    }
    if (on->event != SIM_EVENT_TRANSITION)
        return DFS_OK;
    if (on->machine[0] == '\0')
        return dfs_key_refuse(reader, object, "missing key \"machine\"; `" SEE "` lists the state machines");
    for (const struct sim_role_gates *role = sim_role_gates; role->role != NULL; role++) {
        for (const struct dfs_gate *const *gate = role->gates; *gate != NULL; gate++) {
            if (strcmp((*gate)->machine, on->machine) == 0)
                return check_edge(reader, object, *gate, on);
            DFS_ASSERT(count < MACHINES_MAX);
            names[count++] = (*gate)->machine;
        }
    }
    return dfs_key_refuse(reader, dfs_json_get(reader->doc, object, "machine"), "unknown machine \"%s\"%s",
                          dfs_quote_text(on->machine).text, dfs_words_suggest_see(on->machine, names, count, SEE).text);
}
