/*
 * sending.h - buffers for outgoing frames: how many a connection may hold, and which one is next.
 *
 * Outgoing frames may hold half of the pool. The other half is for incoming ones, which wait for our own disk only. So every server keeps
 * reading, and two servers that send to each other cannot block each other with full pools.
 *
 * A connection may hold as much of the first half as it leaves free, and all connections of a user together three times as much. One slow
 * reader therefore holds half at most, two hold a third each, and others always find room. A connection over its share waits until one of its own
 * frames has left, and holds up no other. The others wait in one queue.
 */
#ifndef DFS_CORE_DATA_NET_SENDING_H
#define DFS_CORE_DATA_NET_SENDING_H

#include "core/base/list.h"
#include "core/base/map.h"
#include "core/data/server/server.h"
#include "core/data/store/index.h"

/* Waits for a buffer. Part of the struct that needs one, which takes `link` out of its list before it goes. */
struct data_buf_wait {
    struct dfs_list link;
    void (*run)(struct data_buf_wait *wait); /* there may be one now: ask again */
};

struct data_user;

/* What one connection holds. Functions take NULL for a buffer that stays here. */
struct data_share {
    size_t bytes;
    struct dfs_list waiting; /* struct data_buf_wait, until one of its own frames has left */
    struct data_user *user;  /* whose token the connection has shown; NULL: it needed none */
};

struct data_sending {
    struct data_server *server;
    const struct data_index *index; /* through which blocks are read */
    size_t bytes;                   /* held by frames that wait to leave, or are being read for that */
    struct dfs_map users;           /* struct data_user */
    struct dfs_list waiting;        /* struct data_buf_wait */
    bool in_vain;                   /* the wait that was run just now found nothing again */
};

void data_sending_init(struct data_sending *sending, struct data_server *server);
void data_sending_close(struct data_sending *sending); /* all users have left */
void data_share_init(struct data_share *share);
void data_buf_wait_init(struct data_buf_wait *wait, void (*run)(struct data_buf_wait *wait));

/* A buffer that counts for the share until data_sending_drop. NULL: there is none now, and `wait` is run when there may be. */
struct dfs_buf *data_sending_take(struct data_sending *sending, struct data_share *share, size_t bytes,
                                  struct data_buf_wait *wait);

/* Counts a received buffer that is forwarded, and references it. False: the share is used up, and nothing has changed. */
bool data_sending_add(struct data_sending *sending, struct data_share *share, struct dfs_buf *buf);

/* Gives a buffer back, with the reference. */
void data_sending_drop(struct data_sending *sending, struct data_share *share, struct dfs_buf *buf);

/* A buffer that was taken with NULL counts for this share from now on. */
void data_sending_move(struct data_sending *sending, struct data_share *share, const struct dfs_buf *buf);

/* In every step: runs those that wait, in order, until there is nothing left for one. That one goes first the next time. */
void data_sending_feed(struct data_sending *sending);

/* Counts the connection as this user's, unless it has a user already or holds buffers that were counted for none. */
void data_user_join(struct data_sending *sending, struct data_share *share, const char *name);
void data_user_leave(struct data_sending *sending, struct data_share *share);
bool data_user_may_read(const struct data_sending *sending, const struct data_share *share); /* one more block */
void data_user_reads(struct data_share *share, bool begins);

#endif
