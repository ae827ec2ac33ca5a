/*
 * verify.h - VERIFY: metadata wants to know whether a block is whole here, now.
 */
#ifndef DFS_CORE_DATA_BLOCKS_VERIFY_H
#define DFS_CORE_DATA_BLOCKS_VERIFY_H

#include "core/data/blocks/doubt.h"
#include "core/data/shards/decoder.h"

struct data_verifies {
    struct data_server *server;
    struct data_store *store;
    struct data_sending *sending;
    struct data_control *control;
    struct data_doubts *doubts;
    struct data_decoders *decoders; /* set by the owner */
    struct dfs_list running;        /* struct verify (verify.c) */
    uint32_t count;
    uint64_t tokens;
};

void data_verifies_init(struct data_verifies *verifies, struct data_server *server, struct data_store *store,
                        struct data_sending *sending, struct data_control *control, struct data_doubts *doubts);
void data_on_verify(struct data_verifies *verifies, struct data_peer *peer, const struct dfs_incoming *in);
void data_on_verify_shards(struct data_verifies *verifies, struct data_peer *peer, const struct dfs_incoming *in);
void data_verifies_on_hashed(struct data_verifies *verifies, uint64_t token); /* for EV_SOURCE */
void data_verifies_on_searched(struct data_verifies *verifies);
void data_verifies_stop(struct data_verifies *verifies);

#endif
