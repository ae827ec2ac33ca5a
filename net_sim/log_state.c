#include "net_sim/log_state.h"

#include "core/base/assert.h"
#include "core/base/hash.h"
#include "core/base/mem.h"
#include "net_sim/prf.h"

#include <string.h>

/* Parts ------------------------------------------------------------------------------------------------------------ */

void sim_log_record_set(struct sim_log_record *record, struct dfs_log_record from)
{
    DFS_ASSERT(from.count <= sizeof record->at);
    record->count = (uint32_t)from.count;
    if (from.count > 0)
        memcpy(record->at, from.at, from.count);
}

static bool is_same(const struct sim_log_record *record, struct dfs_log_record other)
{
    return dfs_log_record_equal(sim_log_record_of(record), other);
}

struct sim_log_batch *sim_log_batch_new(const uint8_t *bytes, size_t count)
{
    struct sim_log_batch *batch = dfs_alloc(sizeof *batch + count);

    DFS_ASSERT(count <= DFS_LOG_BATCH_BYTES_MAX);
    batch->references = 1;
    batch->count = (uint32_t)count;
    if (count > 0)
        memcpy(batch->bytes, bytes, count);
    return batch;
}

void sim_log_batch_unref(struct sim_log_batch *batch)
{
    if (batch != NULL && --batch->references == 0)
        dfs_free(batch);
}

static void batches_drop(struct sim_log_state *state, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        state->bytes -= state->batches[i]->count;
        sim_log_batch_unref(state->batches[i]);
    }
    state->count -= count;
    state->first += count;
    if (count > 0)
        memmove(state->batches, state->batches + count, state->count * sizeof(struct sim_log_batch *));
}

static void batch_add(struct sim_log_state *state, struct sim_log_batch *batch)
{
    if (state->count == state->capacity) {
        state->capacity = state->capacity == 0 ? 64 : 2 * state->capacity;
        state->batches = dfs_realloc_array(state->batches, state->capacity, sizeof(struct sim_log_batch *));
    }
    batch->references++;
    state->batches[state->count++] = batch;
    state->bytes += batch->count;
}

static uint64_t stored_bytes(const struct sim_log_record *record)
{
    return record->count == 0 ? 0 : SIM_LOG_ENTRY_BYTES + record->count;
}

/* A write, which has replaced or removed so many bytes. */
static void revision_add(struct sim_log_state *state, uint64_t bytes)
{
    if (state->history_count == state->history_capacity) {
        state->history_capacity = state->history_capacity == 0 ? 64 : 2 * state->history_capacity;
        state->history = dfs_realloc_array(state->history, state->history_capacity, sizeof *state->history);
    }
    state->history[state->history_count++] = bytes;
    state->history_bytes += bytes;
}

uint64_t sim_log_state_size(const struct sim_log_state *state)
{
    uint64_t bytes = state->history_bytes + state->bytes + state->count * SIM_LOG_ENTRY_BYTES;

    for (size_t i = 0; i < state->told_count; i++)
        bytes += stored_bytes(&state->told[i].record);
    return bytes + stored_bytes(&state->term) + stored_bytes(&state->beat);
}

void sim_log_state_close(struct sim_log_state *state)
{
    batches_drop(state, state->count);
    dfs_free(state->batches);
    dfs_free(state->told);
    dfs_free(state->history);
    *state = (struct sim_log_state){.count = 0};
}

void sim_log_state_copy(struct sim_log_state *state, const struct sim_log_state *from)
{
    sim_log_state_close(state);
    state->term = from->term;
    state->beat = from->beat;
    state->first = from->first;
    for (size_t i = 0; i < from->count; i++)
        batch_add(state, from->batches[i]);
    state->compacted = from->compacted;
    for (size_t i = 0; i < from->history_count; i++)
        revision_add(state, from->history[i]);
    if (from->told_count == 0)
        return;
    state->told = dfs_realloc_array(NULL, from->told_count, sizeof *state->told);
    memcpy(state->told, from->told, from->told_count * sizeof *state->told);
    state->told_count = from->told_count;
}

const struct sim_log_batch *sim_log_state_batch(const struct sim_log_state *state, uint64_t number)
{
    return number >= state->first && number - state->first < state->count ? state->batches[number - state->first]
                                                                          : NULL;
}

uint64_t sim_log_state_fingerprint(const struct sim_log_state *state)
{
    uint64_t hash = sim_mix(state->first, state->count);

    hash = dfs_hash64(hash, state->term.at, state->term.count);
    hash = dfs_hash64(hash, state->beat.at, state->beat.count);
    for (size_t i = 0; i < state->count; i++)
        hash = dfs_hash64(hash, state->batches[i]->bytes, state->batches[i]->count);
    for (size_t i = 0; i < state->told_count; i++)
        hash = dfs_hash64(hash ^ state->told[i].server.bytes[0], state->told[i].record.at, state->told[i].record.count);
    return hash;
}

/* Operations ------------------------------------------------------------------------------------------------------- */

bool sim_log_is_superseded(const struct sim_log_state *state, const struct dfs_log_op *op)
{
    return (op->verb == DFS_LOG_BEAT || op->verb == DFS_LOG_APPEND || op->verb == DFS_LOG_TRIM) &&
           !is_same(&state->term, op->term);
}

enum dfs_status sim_log_claim(struct sim_log_state *state, const struct dfs_log_op *op)
{
    DFS_ASSERT(op->claim.count > 0 && op->news.count > 0);
    if (!is_same(&state->term, op->term) || !is_same(&state->beat, op->beat))
        return DFS_EXISTS;
    if (op->replaces && sim_log_state_last(state) >= op->number)
        return DFS_EXISTS;
    if (op->replaces)
        batches_drop(state, state->count);
    if (state->term.count == 0 || op->replaces) {
        struct sim_log_batch *empty = sim_log_batch_new(NULL, 0);

        DFS_ASSERT(state->count == 0);
        state->first = op->number;
        batch_add(state, empty);
        sim_log_batch_unref(empty);
    }
    revision_add(state, stored_bytes(&state->term) + stored_bytes(&state->beat));
    sim_log_record_set(&state->term, op->claim);
    sim_log_record_set(&state->beat, op->news);
    return DFS_OK;
}

enum dfs_status sim_log_beat(struct sim_log_state *state, const struct dfs_log_op *op)
{
    DFS_ASSERT(op->term.count > 0);
    if (sim_log_is_superseded(state, op))
        return DFS_SUPERSEDED;
    if (op->news.count == 0)
        return DFS_OK;
    revision_add(state, stored_bytes(&state->beat));
    sim_log_record_set(&state->beat, op->news);
    return DFS_OK;
}

enum dfs_status sim_log_append(struct sim_log_state *state, const struct dfs_log_op *op, struct sim_log_batch *batch)
{
    DFS_ASSERT(op->term.count > 0 && op->number > 0);
    if (sim_log_is_superseded(state, op))
        return DFS_SUPERSEDED;
    if (sim_log_state_batch(state, op->number) != NULL)
        return DFS_EXISTS;
    if (sim_log_state_batch(state, op->number - 1) == NULL)
        return DFS_NOT_FOUND;
    batch_add(state, batch);
    revision_add(state, 0);
    return DFS_OK;
}

enum dfs_status sim_log_trim(struct sim_log_state *state, const struct dfs_log_op *op)
{
    const uint64_t last = sim_log_state_last(state);
    const uint64_t until = op->number < last ? op->number : last;

    DFS_ASSERT(op->term.count > 0);
    if (sim_log_is_superseded(state, op))
        return DFS_SUPERSEDED;
    if (until <= state->first)
        return DFS_OK;
    const size_t count = (size_t)(until - state->first);
    const uint64_t before = state->bytes;

    batches_drop(state, count);
    revision_add(state, before - state->bytes + 2 * count * SIM_LOG_ENTRY_BYTES); /* each leaves a tombstone */
    return DFS_OK;
}

enum dfs_status sim_log_compact(struct sim_log_state *state, uint64_t revision)
{
    if (revision > sim_log_state_revision(state))
        return DFS_NOT_FOUND;
    if (revision <= state->compacted)
        return DFS_OK;
    const size_t count = (size_t)(revision - state->compacted);

    for (size_t i = 0; i < count; i++)
        state->history_bytes -= state->history[i];
    state->history_count -= count;
    state->compacted = revision;
    memmove(state->history, state->history + count, state->history_count * sizeof *state->history);
    return DFS_OK;
}

void sim_log_tell(struct sim_log_state *state, const struct dfs_log_op *op)
{
    size_t place = 0;

    while (place < state->told_count && dfs_id_compare(&state->told[place].server, &op->server) < 0)
        place++;
    const bool is_there = place < state->told_count && dfs_id_equal(&state->told[place].server, &op->server);

    if (is_there || op->news.count > 0)
        revision_add(state, is_there ? stored_bytes(&state->told[place].record) : 0);
    if (op->news.count == 0) {
        if (is_there)
            memmove(state->told + place, state->told + place + 1, (--state->told_count - place) * sizeof *state->told);
        return;
    }
    if (!is_there) {
        state->told = dfs_realloc_array(state->told, state->told_count + 1, sizeof *state->told);
        memmove(state->told + place + 1, state->told + place, (state->told_count - place) * sizeof *state->told);
        state->told_count++;
        state->told[place].server = op->server;
    }
    sim_log_record_set(&state->told[place].record, op->news);
}
