/*
 * gate.h - the state transitions of machines. DFS_GATE is the only way to change a state: it asserts that the
 * transition is allowed, and traces it with its reason.
 *
 *     #define PUT_PHASES(X) X(PLANNING) X(WRITING) X(COMMITTING) X(DONE) X(FAILED)
 *     static const struct dfs_path put_paths[] = {{PUT_PLANNING, "put_plan", TO(WRITING)}, ...};
 *     const struct dfs_gate put_gate = {"put", put_phase_names, put_edges, PUT_PHASE_COUNT, "a PUT",
 * DFS_GATE_PATHS(put_paths)};
 *     DFS_GATE(env, &put_gate, put->phase, PUT_WRITING, "put_plan");   // then set the deadline of the new phase
 *
 * `why` names the event, as a static string that core/wire/cause.h knows. It is a message's name in lower case, the
 * name of a status, or a word such as "timeout", "closed", "disk" or "command".
 *
 * A running machine asserts the edges. A path adds the event: (machine, from, why, to). Paths cost a running machine
 * nothing. Path coverage compares them with the transitions that runs made, and lists in words those that never
 * happened.
 */
#ifndef DFS_CORE_BASE_GATE_H
#define DFS_CORE_BASE_GATE_H

#include "core/base/assert.h"

#include <stdint.h>

/* In state `from`, each of `events` leads to one of the states in `to`. Blanks separate the events; `to` has a bit for
 * each state. The bit of `from` itself means that the machine stays in the state or enters it anew. */
struct dfs_path {
    unsigned from;
    const char *events;
    uint32_t to;
};

struct dfs_gate {
    const char *machine; /* unique in core */
    const char *const *names;
    const uint32_t *edges; /* edges[from] has bit `to` */
    unsigned count;        /* at most 32 states */
    const char *who;       /* in a sentence: "metadata's member" in DRAINING never ... */
    const struct dfs_path *paths;
    unsigned paths_count;
};

/* Sets the last two members of a gate. */
#define DFS_GATE_PATHS(paths_) .paths = (paths_), .paths_count = sizeof(paths_) / sizeof(paths_)[0]

/* `phase` is an lvalue of an enum type; env is a const struct dfs_env *. Needs core/env/trace.h. */
#define DFS_GATE(env, gate, phase, to, why) \
    do { \
        DFS_ASSERT(((gate)->edges[(phase)] >> (unsigned)(to) & 1u) != 0); \
        dfs_trace_state((env), (gate)->machine, (gate)->names[(phase)], (gate)->names[(to)], (why)); \
        (phase) = (to); \
    } while (0)

/* Traces that `event` was handled and left the machine in `phase`. Does so only when paths are counted. Needs
 * core/env/trace.h. */
#define DFS_GATE_STAY(env, gate, phase, event) \
    do { \
        if ((env)->trace->stays) \
            dfs_trace_stay((env), (gate)->machine, (gate)->names[(phase)], (event)); \
    } while (0)

#endif
