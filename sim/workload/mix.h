/*
 * mix.h - the operations of a random mix.
 *
 * When each is asked, by which client, and what it is follow from the seed, the mix and the operation's number in it. So
 * removing one operation does not change others.
 */
#ifndef DFS_SIM_WORKLOAD_MIX_H
#define DFS_SIM_WORKLOAD_MIX_H

#include "sim/workload/wish.h"

struct sim_mix;

/* `work` is the place of the mix in scenario->works. */
struct sim_mix *sim_mix_new(const struct sim_run *run, uint32_t work);
void sim_mix_free(struct sim_mix *mix); /* NULL is fine */

/* When the next operation is asked, in the scenario's time. DFS_NEVER: the mix is over. */
dfs_time_ns sim_mix_next_at(const struct sim_mix *mix);

/* Takes the next operation, and returns the client that asks for it. The texts of the wish are valid until the next call. */
uint32_t sim_mix_next(struct sim_mix *mix, struct sim_wish *ret_wish);

/* A multiple of any number of writing programs, so that each has the same chance. */
#define SIM_MIX_WRITER_CHOICES 60

/* Writes the path that a program of the mix uses. `file` is a draw below work->paths. `choice`, a draw below
 * SIM_MIX_WRITER_CHOICES, selects whose file a `read` opens. */
void sim_mix_program_path(const struct sim_work *work, enum sim_operation_kind kind, uint64_t file, uint64_t choice,
                          char *text, size_t text_bytes);

#endif
