/*
 * log_state.h - what a simulated log holds, and what each operation does to it. There is no time here, no way to it and no fault: log_sim.c has those.
 *
 * Batches never change and are counted, so a copy of the log shares them, and so does an answer on its way.
 */
#ifndef DFS_NET_SIM_LOG_STATE_H
#define DFS_NET_SIM_LOG_STATE_H

#include "core/env/log.h"

#include <stddef.h>
#include <stdint.h>

/* Bytes of a machine, copied. None: there is no such record. */
struct sim_log_record {
    uint32_t count;
    uint8_t at[DFS_LOG_RECORD_BYTES_MAX];
};

void sim_log_record_set(struct sim_log_record *record, struct dfs_log_record from);

static inline struct dfs_log_record sim_log_record_of(const struct sim_log_record *record)
{
    return (struct dfs_log_record){.at = record->at, .count = record->count};
}

struct sim_log_batch {
    uint32_t references;
    uint32_t count;
    uint8_t bytes[];
};

struct sim_log_batch *sim_log_batch_new(const uint8_t *bytes, size_t count);
void sim_log_batch_unref(struct sim_log_batch *batch); /* NULL is fine */

struct sim_log_told {
    struct dfs_id server;
    struct sim_log_record record;
};

/* What the engine stores with each value: key, revision, and index. As measured in etcd. */
#define SIM_LOG_ENTRY_BYTES 108

struct sim_log_state {
    struct sim_log_record term;
    struct sim_log_record beat;
    struct sim_log_batch **batches;
    size_t count;
    size_t capacity;
    uint64_t first;            /* the number of batches[0] */
    uint64_t bytes;            /* of all batches */
    struct sim_log_told *told; /* by id */
    size_t told_count;

    uint64_t compacted; /* the history before this revision is gone */
    uint64_t *history;  /* for each later revision: the bytes that it has made history */
    size_t history_count;
    size_t history_capacity;
    uint64_t history_bytes; /* their sum */
};

void sim_log_state_close(struct sim_log_state *state);

/* Both hold the same after this. What `state` held before is dropped. */
void sim_log_state_copy(struct sim_log_state *state, const struct sim_log_state *from);

/* 0: the log has no batch. */
static inline uint64_t sim_log_state_last(const struct sim_log_state *state)
{
    return state->count == 0 ? 0 : state->first + state->count - 1;
}

static inline uint64_t sim_log_state_revision(const struct sim_log_state *state)
{
    return state->compacted + state->history_count;
}

/* What counts against the quota. */
uint64_t sim_log_state_size(const struct sim_log_state *state);

/* NULL: there is none with this number. */
const struct sim_log_batch *sim_log_state_batch(const struct sim_log_state *state, uint64_t number);

/* The operation is under another term than the log's. */
bool sim_log_is_superseded(const struct sim_log_state *state, const struct dfs_log_op *op);

/* The operations that change something, as core/env/log.h describes them. */
enum dfs_status sim_log_claim(struct sim_log_state *state, const struct dfs_log_op *op);
enum dfs_status sim_log_beat(struct sim_log_state *state, const struct dfs_log_op *op);
enum dfs_status sim_log_append(struct sim_log_state *state, const struct dfs_log_op *op, struct sim_log_batch *batch);
enum dfs_status sim_log_trim(struct sim_log_state *state, const struct dfs_log_op *op);
void sim_log_tell(struct sim_log_state *state, const struct dfs_log_op *op);
enum dfs_status sim_log_compact(struct sim_log_state *state, uint64_t revision);

/* Equal for two logs if no machine can tell them apart, other than by their revisions and sizes. */
uint64_t sim_log_state_fingerprint(const struct sim_log_state *state);

#endif
