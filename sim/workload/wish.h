/*
 * wish.h - an operation that a client is to do, and the command that its machine gets for it.
 *
 * The steps and mixes of a scenario make wishes (workload.c, mix.h), and so does the audit.
 */
#ifndef DFS_SIM_WORKLOAD_WISH_H
#define DFS_SIM_WORKLOAD_WISH_H

#include "sim/world/state.h"

struct sim_wish {
    enum sim_operation_kind kind;
    const char *path; /* NULL: the operation has none */
    const char *to_path;
    const char *user; /* LOGIN; NULL: the client's own, with its password */
    const char *password;
    uint64_t size_bytes; /* this and the positions are full sizes; the cluster may be simulated smaller */
    uint64_t first;
    uint64_t last;
    uint64_t after_bytes;
    uint64_t version;
    uint32_t file_count;
    enum dfs_ack ack;
    enum dfs_durability durability;
    bool if_absent;
    bool stream;
    bool sparse;
    bool in_folder;
    uint32_t step; /* UINT32_MAX: no single step asks for it */
    uint32_t work;
    bool audit;
};

/*
 * Gives the client's machine the command for this operation, which the ledger has made of the wish. Returns the command's
 * number; 0: the client is down. User and password must stay valid until the answer. A program gets only a number here, and
 * begins later (programs.h).
 */
uint64_t sim_wish_send(struct sim_run *run, const struct sim_wish *wish, struct sim_operation *operation);

/* Sends the second command of a COPY, whose STAT has found the source. */
uint64_t sim_wish_clone(struct sim_run *run, struct sim_operation *operation, const struct dfs_m_stat_done *found);

#endif
