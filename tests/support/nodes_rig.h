/*
 * nodes_rig.h - one metadata server with a fake env, and fake data servers (puppets).
 *
 *     struct nodes_rig r;
 *     nrig_init(&r);  nrig_start(&r);  nrig_up_all(&r, 4);      four nodes, ACTIVE
 *     nrig_commit(&r, 2, 3, (uint16_t[]){0, 1, 2});              a file of two blocks, three copies each
 *     r.nodes[1].dead = true;                                    it no longer beats, nor answers
 *     nrig_live(&r, 3 * DFS_SECONDS);                            time passes; the others beat every interval
 *     and carry out orders
 *
 * Puppets keep their promises: they copy, remove and verify as told, number their changes and know their
 * digest. What a test wants different is a field of the puppet.
 */
#ifndef DFS_TESTS_SUPPORT_NODES_RIG_H
#define DFS_TESTS_SUPPORT_NODES_RIG_H

#include "core/meta/copies/copymap.h"
#include "core/meta/copies/doubts.h"
#include "core/meta/copies/removals.h"
#include "core/meta/copies/safety.h"
#include "core/meta/copies/scan.h"
#include "core/meta/copies/transfers.h"
#include "core/meta/copies/trim.h"
#include "core/meta/copies/verify.h"
#include "core/meta/journal/epochs.h"
#include "core/meta/journal/journal.h"
#include "core/meta/members/key_rotation.h"
#include "core/meta/members/members.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/space.h"
#include "core/meta/access/hello.h"
#include "core/meta/server/handlers.h"
#include "core/meta/server/reply.h"
#include "core/meta/state/namespace.h"
#include "core/meta/state/outcomes.h"
#include "core/meta/state/uploads.h"
#include "tests/support/fake_env.h"

#define NRIG_NODES 12
#define NRIG_BLOCKS 2048
#define NRIG_INTERVAL DFS_SECONDS

struct nrig_block {
    struct dfs_w_block block;
    uint32_t length_bytes;
    uint32_t crc32c;
    bool bad; /* its node has reported it as bad */
};

struct nrig_node {
    struct dfs_id id;
    struct dfs_id boot;
    char zone[8];
    uint8_t ip;   /* the last byte of its address */
    char host[8]; /* it reports these two if it has a name */
    uint64_t filesystem;
    char name[16]; /* "": it joins as a server of version 1, which tells none */
    dfs_conn conn; /* 0: not connected */
    uint64_t incarnation;
    struct dfs_mac heartbeat_mac;
    struct dfs_mac grant_mac;
    uint32_t key_id;
    uint64_t sequence;
    uint64_t change;
    uint64_t capacity_bytes;
    uint64_t free_bytes;
    uint64_t journal_seen;
    struct nrig_block *blocks;
    uint32_t blocks_count;
    uint32_t folded_count; /* see nrig_fold */
    uint64_t folded_digest;
    dfs_time_ns beat_at; /* next heartbeat; 0: none yet */
    bool up;             /* joined, with its inventory sent */
    /* How it behaves */
    bool dead;       /* sends no heartbeats and reads nothing */
    bool silent;     /* reads, but its heartbeats are lost */
    bool deaf;       /* sends, but reads nothing: its connection is dead in one direction until it gets a new one */
    bool fenced;     /* reports that it is fenced */
    bool keeps;      /* refuses every removal */
    bool slow;       /* takes orders and never answers */
    bool rejoins;    /* joins again on request */
    bool store_lost; /* reports it when it joins */
    enum dfs_status copy_status;   /* its answer to orders to copy; OK: it copies */
    enum dfs_status verify_status; /* its answer to orders to verify; OK: the true result */
    /* What it was told */
    enum dfs_status status; /* the newest STATUS that it got */
    uint32_t status_count;
    uint32_t copies; /* number of orders to copy */
    uint32_t verifies;
    uint32_t keys;     /* number of KEYS_UPDATE */
    uint32_t removals; /* number of blocks to remove */
    uint32_t removals_of[DFS_REMOVE_LAST + 1];
    struct dfs_m_heartbeat_ack ack; /* the newest */
    uint32_t acks;
};

struct nodes_rig {
    struct fake_env f;
    struct dfs_meta_config config;
    struct dfs_meta *meta;
    struct nrig_node nodes[NRIG_NODES];
    uint32_t files;
};

void nrig_init(struct nodes_rig *r); /* the configuration may be changed between this and nrig_start */
void nrig_start(struct nodes_rig *r);
void nrig_close(struct nodes_rig *r);
void nrig_restart(struct nodes_rig *r); /* metadata restarts with its disk; all connections break */

void nrig_connect(struct nodes_rig *r, unsigned n);
void nrig_send(struct nodes_rig *r, unsigned n, uint32_t number, const void *value);
struct dfs_m_join nrig_join_message(const struct nodes_rig *r, unsigned n);
/* Connects if necessary, sends JOIN and takes JOINED. Returns the status of a refusal, otherwise OK. */
enum dfs_status nrig_join(struct nodes_rig *r, unsigned n);
void nrig_take_joined(struct nodes_rig *r, unsigned n,
                      const struct dfs_m_joined *message); /* for a JOIN that the test has sent itself */
void nrig_tell(struct nodes_rig *r, unsigned n);           /* sends the inventory, in pages of 100 */
void nrig_beat(struct nodes_rig *r, unsigned n);           /* sends the next heartbeat */
void nrig_beat_as(struct nodes_rig *r, unsigned n, uint64_t sequence);
void nrig_up(struct nodes_rig *r, unsigned n);          /* does all of these */
void nrig_await_probe(struct nodes_rig *r, unsigned n); /* after a JOIN, while the node's last process is connected */
void nrig_up_all(struct nodes_rig *r, unsigned count);
void nrig_break(struct nodes_rig *r, unsigned n); /* breaks the control connection */
enum dfs_status nrig_resume(struct nodes_rig *r, unsigned n);
dfs_conn nrig_client(struct nodes_rig *r, const char *scope); /* a client that has shown a token with this scope */
void nrig_pump(struct nodes_rig *r);                          /* lets the puppets read and answer their messages */
/* Lets time pass in small steps; puppets send heartbeats, read and answer. */
void nrig_live(struct nodes_rig *r, dfs_duration_ns length);

/* Puts a block on a puppet's disk. `tell`: it reports the block in an event; otherwise only an inventory shows it. */
void nrig_put(struct nodes_rig *r, unsigned n, const struct nrig_block *block, bool tell);
void nrig_take(struct nodes_rig *r, unsigned n, uint32_t index, bool tell);
/* Makes space in `blocks`: from now on, the present ones only count in heartbeats. */
void nrig_fold(struct nodes_rig *r, unsigned n);
bool nrig_has(const struct nodes_rig *r, unsigned n, const struct dfs_w_block *block);
struct nrig_block nrig_block(const struct nodes_rig *r, uint32_t file, uint32_t index);
/* Adds file number r->files with `blocks` blocks and copies on these nodes. Returns its number. */
uint32_t nrig_commit(struct nodes_rig *r, uint32_t blocks, uint8_t wanted, const uint16_t *nodes, uint32_t nodes_count);
void nrig_delete(struct nodes_rig *r, uint32_t file); /* as expiry does */
struct dfs_id nrig_file_id(uint32_t file);
meta_block_no nrig_block_no(const struct nodes_rig *r, uint32_t file, uint32_t index);

enum dfs_node_state nrig_state(const struct nodes_rig *r, unsigned n);
/* number of puppets that have the block */
uint32_t nrig_copies(const struct nodes_rig *r, uint32_t file, uint32_t index);
/* Checks that the block map, the queues and the ring are consistent, and that counters match. */
void nrig_assert_sound(const struct nodes_rig *r);
/* Also checks that nothing is under way. */
void nrig_assert_quiet(const struct nodes_rig *r);

/* dfs_meta_step, with the type that fake_attach needs. */
dfs_time_ns nrig_step(void *machine, const struct dfs_event *event);

#endif
