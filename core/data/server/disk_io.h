/*
 * disk_io.h - disk operations that know their owner.
 *
 * The owner keeps a list of its operations. When it goes, it forgets them: the disk still answers, the buffers are given back, and
 * no function is called.
 */
#ifndef DFS_CORE_DATA_SERVER_DISK_IO_H
#define DFS_CORE_DATA_SERVER_DISK_IO_H

#include "core/base/list.h"
#include "core/env/env.h"

struct data_server;

struct data_io;

/* `io` is the caller's, and has ended: its owner, buffer and tag are those that were submitted. A callee that keeps the buffer takes a reference of its own. */
typedef void data_io_done(const struct data_io *io, const struct dfs_disk_done *done);

/* Each kind may hang while the others work, as on a frozen file system. Listing or syncing the whole store may take
 * minutes on a sound disk, so these are not timed. */
enum data_io_kind { DATA_IO_ANY, DATA_IO_WRITES, DATA_IO_SYNCS, DATA_IO_UNTIMED };

struct data_io_progress {
    uint32_t pending;
    dfs_time_ns at; /* fair: the last answer, or the first submission to an idle disk */
};

struct data_io {
    struct dfs_list link; /* in the owner's list */
    uint32_t slot;
    uint32_t generation;
    bool busy;
    data_io_done *done; /* NULL: the owner has gone */
    void *owner;
    struct data_io *next_free; /* while not busy */
    struct dfs_buf *buf;
    uint64_t tag;
    dfs_time_ns submitted_at; /* fair */
    enum data_io_kind kind;
};

struct data_disk {
    struct data_io **ios; /* by slot */
    uint32_t count;
    uint32_t room;
    struct data_io *free;
    struct data_io_progress progress[DATA_IO_UNTIMED];
    struct dfs_list store_ios; /* of the store's parts, which live as long as the server */
};

/* References op.buf until the answer. `done` is called once, in a later step. NULL: the answer is not of interest, and `owner_list` is not used. */
void data_io_submit(struct data_server *server, struct dfs_list *owner_list, data_io_done *done, void *owner,
                    uint64_t tag, struct dfs_disk_op op);
void data_io_forget(struct dfs_list *owner_list);

/* Is this the answer to an operation that is under way? Only then may it be given to data_io_answer. */
bool data_io_expects(const struct data_server *server, const struct dfs_disk_done *done);
dfs_duration_ns data_io_duration(const struct data_server *server, const struct dfs_disk_done *done);
void data_io_answer(struct data_server *server, const struct dfs_disk_done *done);
void data_io_close(struct data_server *server);

/* For how long the disk has had work of this kind, and has completed none of it. */
dfs_duration_ns data_io_silence(const struct data_server *server, enum data_io_kind kind);
/* The longest silence of any kind. */
dfs_duration_ns data_io_hang(const struct data_server *server);

#endif
