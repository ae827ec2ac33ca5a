#include "sim/posix/history.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void *sim_posix_alloc(size_t count, size_t size)
{
    void *memory = calloc(count + 1, size);

    if (memory == NULL)
        abort();
    return memory;
}

/* Makes room for one more zeroed element. The array doubles when its length is a power of two. */
static void *grow(void *array, size_t count, size_t size)
{
    if ((count & (count - 1)) != 0)
        return array;
    void *larger = sim_posix_alloc(2 * count, size);

    if (count > 0)
        memcpy(larger, array, count * size);
    free(array);
    return larger;
}

void sim_posix_history_init(struct sim_posix_history *history)
{
    *history = (struct sim_posix_history){.faults_from = SIM_POSIX_NEVER,
                                          .delays_from = SIM_POSIX_NEVER,
                                          .losses_from = SIM_POSIX_NEVER,
                                          .skews_from = SIM_POSIX_NEVER};
}

void sim_posix_history_close(struct sim_posix_history *history)
{
    for (size_t i = 0; i < history->calls_count; i++)
        free(history->calls[i].runs);
    free(history->calls);
    free(history->steps);
}

uint64_t sim_posix_stamp(struct sim_posix_history *history, uint64_t now)
{
    history->clock = now > history->clock ? now : history->clock + 1;
    return history->clock;
}

struct sim_posix_call *sim_posix_call_add(struct sim_posix_history *history)
{
    history->calls = grow(history->calls, history->calls_count, sizeof *history->calls);
    return &history->calls[history->calls_count++];
}

struct sim_posix_step *sim_posix_step_add(struct sim_posix_history *history)
{
    history->steps = grow(history->steps, history->steps_count, sizeof *history->steps);
    return &history->steps[history->steps_count++];
}

/* Cells ------------------------------------------------------------------------------------------------------------ */

void sim_posix_fill(uint32_t index, uint64_t offset, uint8_t *bytes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const uint64_t within = (offset + i) % SIM_POSIX_CELL_BYTES;
        const uint64_t cell = (offset + i - within) << 32 | (index + 1);

        bytes[i] = (uint8_t)(cell >> 8 * within);
    }
}

static uint32_t word_at(const uint8_t *bytes)
{
    return bytes[0] | (uint32_t)bytes[1] << 8 | (uint32_t)bytes[2] << 16 | (uint32_t)bytes[3] << 24;
}

void sim_posix_call_got(struct sim_posix_call *call, const uint8_t *bytes, size_t count)
{
    struct sim_posix_run *run = NULL;

    call->size = (uint32_t)count;
    for (uint32_t at = 0; at + SIM_POSIX_CELL_BYTES <= count; at += SIM_POSIX_CELL_BYTES) {
        const uint32_t source = word_at(bytes + at);
        const uint32_t source_offset = word_at(bytes + at + 4);

        if (run == NULL || source != run->source ||
            source_offset != run->source_offset + (source == 0 ? 0 : run->bytes)) {
            call->runs = grow(call->runs, call->runs_count, sizeof *call->runs);
            run = &call->runs[call->runs_count++];
            *run = (struct sim_posix_run){
                .offset = call->request.offset + at, .source = source, .source_offset = source_offset};
        }
        run->bytes += SIM_POSIX_CELL_BYTES;
    }
}

void sim_posix_call_sought(struct sim_posix_call *call, uint32_t offset)
{
    const bool wants_hole = (call->request.flags & SIM_POSIX_HOLE) != 0;
    const uint32_t cell = offset - offset % SIM_POSIX_CELL_BYTES;

    call->size = offset;
    if (wants_hole ? offset == SIM_POSIX_NO_OFFSET : cell <= call->request.offset)
        return;
    call->runs = sim_posix_alloc(1, sizeof *call->runs);
    call->runs_count = 1;
    call->runs->offset = wants_hole ? cell : call->request.offset;
    call->runs->bytes = wants_hole ? SIM_POSIX_CELL_BYTES : cell - call->request.offset;
}

/* Commits ---------------------------------------------------------------------------------------------------------- */

static bool is_open_at(const struct sim_posix_history *history, const struct sim_posix_call *open, uint64_t at)
{
    for (const struct sim_posix_call *call = open; call < history->calls + history->calls_count; call++) {
        if (call->request.kind == SIM_POSIX_CLOSE && history->calls + call->open == open)
            return call->ended + SIM_POSIX_RELEASE_NS >= at;
    }
    return open->result == SIM_POSIX_OK;
}

/* The earliest open, with these flags among those in `mask`, of a descriptor that the host still has for the file. */
static uint64_t open_since(const struct sim_posix_history *history, const struct sim_posix_call *change, uint32_t mask,
                           uint32_t flags)
{
    for (const struct sim_posix_call *call = history->calls; call < change; call++) {
        if (call->request.kind == SIM_POSIX_OPEN && call->host == change->host && call->entry == change->entry &&
            (call->request.flags & mask) == flags && is_open_at(history, call, change->began))
            return call->began;
    }
    return SIM_POSIX_NEVER;
}

static bool may_be_replaced_since(const struct sim_posix_history *history, const struct sim_posix_call *change,
                                  uint64_t since)
{
    const struct sim_posix_call *end = history->calls + history->calls_count;

    for (const struct sim_posix_call *call = history->calls; call < end; call++) {
        const enum sim_posix_kind kind = call->request.kind;
        const bool may_replace = kind == SIM_POSIX_PUT || kind == SIM_POSIX_TRUNCATE ||
                                 (kind == SIM_POSIX_OPEN && (call->request.flags & SIM_POSIX_TRUNCATES) != 0) ||
                                 (call->uses_library && sim_posix_edits(kind));

        if (!may_replace || call->host == change->host || call->entry != change->entry || call->began > change->ended)
            continue;
        const struct sim_posix_call *commit = kind == SIM_POSIX_PUT ? call : sim_posix_next_commit(history, call);

        if (since != SIM_POSIX_NEVER && (commit == NULL || commit->ended > since))
            return true;
    }
    return false;
}

/* A read-only descriptor keeps a kernel inode at its old content if another host replaces the file. */
static bool may_have_old_content(const struct sim_posix_history *history, const struct sim_posix_call *change)
{
    return may_be_replaced_since(history, change, open_since(history, change, SIM_POSIX_WRITES, 0));
}

/* A mount commits each change at once while programs use the current content through two inodes. An open creates the
 * second one, or an append does while a descriptor that can read has the old content. */
static bool may_write_through(const struct sim_posix_history *history, const struct sim_posix_call *change)
{
    if (!sim_posix_edits(change->request.kind))
        return false;
    for (const struct sim_posix_call *call = history->calls; call < history->calls + history->calls_count; call++) {
        if (call->request.kind == SIM_POSIX_OPEN && call->host == change->host && call->entry == change->entry &&
            call->node != change->node && call->began <= change->ended && is_open_at(history, call, change->began))
            return true;
    }
    return open_since(history, change, SIM_POSIX_APPENDS, SIM_POSIX_APPENDS) != SIM_POSIX_NEVER &&
           may_be_replaced_since(history, change, open_since(history, change, SIM_POSIX_READS, SIM_POSIX_READS));
}

/* Once the last reader of the old content has closed, a write makes the inode follow the file. That needs a commit. */
static bool may_thaw(const struct sim_posix_history *history, const struct sim_posix_call *write, uint64_t since)
{
    for (const struct sim_posix_call *call = history->calls; call < write && write->request.kind == SIM_POSIX_WRITE;
         call++) {
        if (call->request.kind == SIM_POSIX_CLOSE && call->host == write->host && call->node == write->node &&
            call->ended + SIM_POSIX_RELEASE_NS >= since &&
            (sim_posix_open_flags(history, call) & SIM_POSIX_WRITES) == 0 &&
            may_be_replaced_since(history, write, history->calls[call->open].began))
            return true;
    }
    return false;
}

/* The timer commits a write that extends the file, if its descriptor has committed before. */
static bool may_be_timed(const struct sim_posix_history *history, const struct sim_posix_call *write, uint64_t since)
{
    if (write->request.kind != SIM_POSIX_WRITE || write->uses_library)
        return false;
    const struct sim_posix_call *next = sim_posix_next_commit(history, write);

    if (next != NULL && next->result == SIM_POSIX_OK && next->ended < since)
        return false;
    for (const struct sim_posix_call *call = history->calls + write->open; call < write; call++) {
        if (call->request.kind == SIM_POSIX_FSYNC && call->open == write->open)
            return true;
    }
    return false;
}

uint64_t sim_posix_may_commit_at(const struct sim_posix_history *history, uint32_t host, uint64_t entry, uint64_t since)
{
    bool has_locked = false;

    if (history->has_timed_commits)
        return since;
    for (const struct sim_posix_call *call = history->calls; call < history->calls + history->calls_count; call++) {
        const enum sim_posix_kind kind = call->request.kind;
        const bool renames = kind == SIM_POSIX_RENAME || kind == SIM_POSIX_EXCHANGE;

        /* A rename commits a new file, and need not find the entry that was looked up before it. */
        if (call->host != host || (call->entry != entry && !renames))
            continue;
        if (call->is_posix)
            return since;
        if (may_be_timed(history, call, since))
            return call->began > since ? call->began : since;
        has_locked |= kind == SIM_POSIX_LOCK;
        const bool commits = kind == SIM_POSIX_CLOSE
                                 ? has_locked || (sim_posix_open_flags(history, call) & SIM_POSIX_WRITES) != 0
                                 : kind == SIM_POSIX_FSYNC || kind == SIM_POSIX_LOCK || kind == SIM_POSIX_UNLOCK ||
                                       kind == SIM_POSIX_LINK || renames;
        /* These are committed at once if they go to another kernel inode than the descriptor's. */
        const bool truncates_at_once =
            (kind == SIM_POSIX_TRUNCATE || kind == SIM_POSIX_PUNCH) &&
            ((sim_posix_open_flags(history, call) & SIM_POSIX_APPENDS) != 0 || may_have_old_content(history, call));
        const uint64_t ended = call->ended + (kind == SIM_POSIX_CLOSE ? SIM_POSIX_RELEASE_NS : 0);

        if ((ended >= since || call->result == SIM_POSIX_FAILED) &&
            (commits || truncates_at_once || may_write_through(history, call) || may_thaw(history, call, since)))
            return call->began > since ? call->began : since;
    }
    return SIM_POSIX_NEVER;
}

const struct sim_posix_call *sim_posix_next_commit(const struct sim_posix_history *history,
                                                   const struct sim_posix_call *call)
{
    for (const struct sim_posix_call *next = call + 1; next < history->calls + history->calls_count; next++) {
        const enum sim_posix_kind kind = next->request.kind;

        if (!sim_posix_uses_descriptor(kind) || next->open != call->open)
            continue;
        if (next->result == SIM_POSIX_CRASHED)
            return NULL;
        if (kind == SIM_POSIX_FSYNC || kind == SIM_POSIX_CLOSE || kind == SIM_POSIX_UNLOCK ||
            (kind == SIM_POSIX_LOCK && next->result == SIM_POSIX_FAILED))
            return next;
    }
    return NULL;
}

uint64_t sim_posix_committed_by(const struct sim_posix_history *history, const struct sim_posix_call *call)
{
    const struct sim_posix_call *commit = sim_posix_next_commit(history, call);

    /* An unlock does not commit a file that was only created. */
    while (commit != NULL && commit->request.kind == SIM_POSIX_UNLOCK && commit->result == SIM_POSIX_OK)
        commit = sim_posix_next_commit(history, commit);
    const bool is_over = call->result == SIM_POSIX_OK && commit != NULL && commit->result == SIM_POSIX_OK;

    return is_over ? commit->ended : SIM_POSIX_NEVER;
}

/* Messages --------------------------------------------------------------------------------------------------------- */

struct sim_posix_text sim_posix_describe(const struct sim_posix_history *history, const struct sim_posix_call *call)
{
    struct sim_posix_text described;
    char request[SIM_POSIX_TEXT_BYTES];

    sim_posix_request_print(&call->request, request);
    (void)snprintf(described.text, sizeof described.text, "call %u (%s, at %.3f s)", (unsigned)(call - history->calls),
                   request, (double)call->began / 1e9);
    return described;
}

enum sim_posix_verdict sim_posix_violated(const struct sim_posix_history *history, const struct sim_posix_call *call,
                                          struct sim_posix_violation *ret, const char *format, ...)
{
    const size_t used = (size_t)snprintf(ret->text, sizeof ret->text, "%s ", sim_posix_describe(history, call).text);
    va_list arguments;

    ret->call = (uint32_t)(call - history->calls);
    va_start(arguments, format);
    (void)vsnprintf(ret->text + used, sizeof ret->text - used, format, arguments);
    va_end(arguments);
    return SIM_POSIX_VIOLATED;
}
