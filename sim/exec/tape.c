#include "sim/exec/tape.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/uio.h>

/* In the host's byte order, like the FUSE requests that follow it. */
struct record {
    uint16_t kind;
    uint16_t mount;
    uint32_t count;
    uint64_t value;
    uint64_t trace_hash;
};

void exec_tape_write(struct exec_tape *tape, const struct exec_input *input)
{
    struct record record = {(uint16_t)input->kind, (uint16_t)input->mount, (uint32_t)input->count, input->value,
                            sim_world_hash(tape->run->world)};
    const struct iovec parts[] = {{&record, sizeof record}, {(void *)(uintptr_t)input->bytes, input->count}};
    const ssize_t written = writev(tape->fd, parts, 2);

    if (written != (ssize_t)(sizeof record + input->count))
        tape->error = written < 0 ? errno : ENOSPC;
    tape->position += sizeof record + input->count;
}

void exec_tape_diverge(struct exec_tape *tape)
{
    DFS_ASSERT(!tape->is_live);
    if (!tape->has_diverged)
        sim_run_verdict(tape->run, SIM_NONDETERMINISTIC,
                        "the replay differs from the recording at input %" PRIu64 ", at %.6f s", tape->inputs,
                        (double)sim_run_time(tape->run) / 1e9);
    tape->has_diverged = true;
}

bool exec_tape_read(struct exec_tape *tape, struct exec_input *ret_input)
{
    const size_t left = tape->count - tape->position;
    struct record record = {0};

    tape->inputs++;
    if (left >= sizeof record)
        memcpy(&record, tape->bytes + tape->position, sizeof record);
    if (left < sizeof record + record.count || record.trace_hash != sim_world_hash(tape->run->world) ||
        record.kind > EXEC_FACT || record.mount >= tape->run->cluster->options.mounts)
        exec_tape_diverge(tape);
    if (tape->has_diverged)
        return false;
    *ret_input = (struct exec_input){(enum exec_input_kind)record.kind, record.mount, record.value,
                                     tape->bytes + tape->position + sizeof record, record.count};
    tape->position += sizeof record + record.count;
    return true;
}

uint64_t exec_tape_fact(struct exec_tape *tape, uint64_t value)
{
    struct exec_input input = {.kind = EXEC_FACT, .value = value};

    if (tape->is_live)
        exec_tape_write(tape, &input);
    else if (exec_tape_read(tape, &input) && input.kind != EXEC_FACT)
        exec_tape_diverge(tape);
    return tape->has_diverged ? value : input.value;
}
