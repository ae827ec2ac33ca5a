/*
 * write.h - a block being written here: from the first frame to the receipt.
 *
 *     RECEIVING    frames are verified, written to a temporary from the buffer they came in, and forwarded out of the same buffer
 *     SYNCING      all bytes and the footer are written
 *     PUBLISHING   renamed, without replacing. Without a sync, PUBLISH is submitted right behind the last WRITE
 *     COMPARING    the name was taken: are these the same bytes?
 *     NAMING       the directory is being synced
 *     CHAINING     our copy is stored; the answer waits for the replicas behind us
 *
 * A small block that goes to the log (store/packs/log.h) is received into memory, and is stored after SYNCING.
 *
 * With a grant for a quorum, the sender hears of stored copies before the slowest replica has answered (data_write_check_done).
 *
 * A block that is published already is not written again: the frames are compared with what is stored (`matching`), and what is forwarded comes from our own
 * copy, so that replicas agree whatever the sender sends.
 */
#ifndef DFS_CORE_DATA_BLOCKS_WRITE_H
#define DFS_CORE_DATA_BLOCKS_WRITE_H

#include "core/data/blocks/chain.h"
#include "core/data/blocks/doubt.h"
#include "core/data/blocks/tags.h"

#define DATA_WRITE_PHASES(X) X(RECEIVING) X(SYNCING) X(PUBLISHING) X(COMPARING) X(NAMING) X(CHAINING) X(ENDED)
enum data_write_phase {
#define X(name) DATA_WRITE_##name,
    DATA_WRITE_PHASES(X)
#undef X
        DATA_WRITE_COUNT
};
extern const struct dfs_gate data_write_gate;

/* What is under way stands in store->work.writes. */
struct data_writes {
    struct data_server *server;
    struct data_store *store;
    struct data_peers *peers;
    struct data_control *control; /* keys and lease */
    struct data_doubts *doubts;
};

#define DATA_CRCS_INLINE 16 /* a block of 1 MB needs no second allocation */

struct data_write {
    struct data_busy busy;
    struct data_writes *writes;
    struct data_request request; /* of the sender: a client, or the server before us */
    enum data_write_phase phase;
    uint32_t length_bytes;
    bool ordered; /* by BLOCK_COPY: no chain, and the checksum is known */
    bool sync;
    bool matching;  /* the block is published: bytes are compared, not written */
    bool matched;   /* its checksums are known (footer) */
    bool published; /* the file is ours to account for: it stands under its name, and no index has it */
    bool waits;     /* the name is taken: waits for the PUBLISH or the append of another write of the block */
    bool room_taken;
    enum dfs_status broken; /* PUBLISHING: a status with which it ends once PUBLISH has answered; OK: it goes on */
    bool is_renamed;        /* PUBLISH has answered `renamed` before a WRITE that went ahead of it */
    enum dfs_status renamed;
    int sender; /* the sender's place in the grant; -1: the client */
    uint32_t order_crc;

    uint32_t received;
    uint32_t writing; /* WRITEs under way */
    uint64_t file_bytes;
    bool temp_made;
    uint32_t crc;
    uint32_t *crcs;
    struct data_tags tags;
    struct dfs_list ios;
    uint8_t *image; /* of the block file, for the log; NULL: the block gets a file of its own */
    struct data_append append;
    struct data_dir_wait naming;
    struct data_footer footer; /* of the published block, when comparing */
    struct data_check proof;   /* the copy that is here is being read whole */
    struct data_timer timer;
    dfs_time_ns progress; /* fair time of the last frame */

    struct data_chain chain; /* the replicas behind us */
    dfs_time_ns began;
    struct data_timer early; /* the sender is told then which copies are stored */
    uint32_t told;           /* copies that it was told of */
    char name[DFS_FILE_NAME_BYTES_MAX];
    char temp[DFS_FILE_NAME_BYTES_MAX];
    uint32_t crcs_inline[DATA_CRCS_INLINE];
};

/* BLOCK_WRITE from a client or a server, BLOCK_COPY from the source of a copy, and their frames. */
void data_on_block_write(struct data_writes *writes, struct data_peer *peer, const struct dfs_incoming *in);
void data_on_block_copy(struct data_writes *writes, struct data_peer *peer, const struct dfs_incoming *in);
void data_on_block_data(struct data_writes *writes, struct data_peer *peer, const struct dfs_incoming *in);
void data_writes_stop(struct data_writes *writes); /* without an answer: the machine ends */

/*
 * May a new write of the block begin? Others that are still receiving are taken over (OK), or stay: ABORTED, they are of a newer attempt;
 * UNAVAILABLE, a replica before this sender has skipped it and writes here itself.
 */
enum dfs_status data_write_contest(struct data_writes *writes, const struct dfs_block_id *block, uint32_t attempt,
                                   int sender);

/*
 * OK              *ret_matching: the block is published and as long. Otherwise room is taken for a new file. data_write_new comes next.
 * EXISTS          it is published with another length.
 * UNAVAILABLE     it is being removed.
 * NO_SPACE, IO    there is no room, or the store cannot be written.
 */
enum dfs_status data_write_prepare(struct data_writes *writes, const struct dfs_block_id *id, uint32_t length_bytes,
                                   bool *ret_matching);

/* The caller sets what it knows of sender, chain and order, and then begins. */
struct data_write *data_write_new(struct data_writes *writes, struct data_peer *sender, uint32_t request,
                                  const struct dfs_block_id *block, uint32_t length_bytes, bool matching);
void data_write_begin(struct data_write *write);
void data_write_refuse(struct data_writes *writes, struct data_peer *peer, uint32_t request,
                       const struct dfs_w_block *block, uint32_t attempt, enum dfs_status status);

/* Between write.c and write_publish.c ------------------------------------------------------------------ */

/* All bytes are on the disk under the temporary name: gives the file its own name, then receipts. */
void data_write_publish(struct data_write *write, const char *why);

/* `image` is complete: appends it to the log, then receipts. */
void data_write_log(struct data_write *write);

/* PUBLISH has answered, and so has each WRITE before it. */
void data_write_renamed(struct data_write *write, enum dfs_status status);

/* The published block has the same checksums: makes sure that its bytes are good, and takes it for ours. */
void data_write_prove(struct data_write *write);

void data_write_enter(struct data_write *write, enum data_write_phase phase, const char *why);
struct data_block *data_write_index_block(const struct data_write *write); /* NULL: the index does not have the block */
/* Answers and frees it once the chain has ended too. Until then, an early answer may become due. */
void data_write_check_done(struct data_write *write);

/* These answer the sender, remove the temporary, and free the write. */
void data_write_fail(struct data_write *write, enum dfs_status status, const char *why);
void data_write_disk_failed(struct data_write *write, enum dfs_status status);

#endif
