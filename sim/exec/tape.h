/*
 * tape.h - the inputs of a run: everything that the simulation learns from the kernel, the job or the real clock.
 *
 * A live run appends each input before it acts on it, and a replay reads them back. Each is stored with the trace hash
 * at that moment, which covers all replies to the kernel, so a replay stops at the first difference.
 */
#ifndef DFS_SIM_EXEC_TAPE_H
#define DFS_SIM_EXEC_TAPE_H

#include "sim/world/state.h"

enum exec_input_kind {
    EXEC_REQUEST,     /* `bytes` have come from the kernel of `mount` */
    EXEC_INVALIDATED, /* invalidation number `value` of `mount` is complete */
    EXEC_ADVANCE,     /* the world runs for `value` nanoseconds, or until it has something for a kernel */
    EXEC_EXITED,      /* the program has ended with wait status `value` and message `bytes`; the mounts are idle */
    EXEC_LIMIT,       /* the program has exceeded the limit that the text in `bytes` names */
    EXEC_FACT         /* see exec_tape_fact */
};

struct exec_input {
    enum exec_input_kind kind;
    uint32_t mount;
    uint64_t value;
    const void *bytes;
    size_t count;
};

struct exec_tape {
    struct sim_run *run;
    bool is_live;
    int fd;               /* live: unbuffered, so that an abort loses nothing */
    int error;            /* live: of a failed write */
    const uint8_t *bytes; /* replay */
    size_t count;
    size_t position;
    uint64_t inputs;
    bool has_diverged;
};

void exec_tape_write(struct exec_tape *tape, const struct exec_input *input);

/* Returns false once the replay has diverged. */
bool exec_tape_read(struct exec_tape *tape, struct exec_input *ret_input);

/* For the result of a system call. A live run records and returns `value`; a replay returns the recorded one. */
uint64_t exec_tape_fact(struct exec_tape *tape, uint64_t value);

/* Ends a replay whose last input does not fit its state. */
void exec_tape_diverge(struct exec_tape *tape);

#endif
