/*
 * seen.h - whose journal this data server follows: the newest position that metadata told it, and the mark of that metadata's epoch.
 *
 * Both stand in the name of an empty file, `seen-POSITION-MARK`. A new position is written at most SEEN_NS late, and the new name is synced before the
 * old one goes. `seen-POSITION` comes from a version without marks. JOIN tells them, so that metadata with an older copy of its journal is found out.
 */
#ifndef DFS_CORE_DATA_STORE_SEEN_H
#define DFS_CORE_DATA_STORE_SEEN_H

#include "core/data/store/dir_sync.h"
#include "core/data/store/marker.h"

struct data_position {
    uint64_t position;
    uint64_t mark; /* 0: told by metadata without marks */
};

struct data_seen {
    struct data_server *server;
    const struct data_marker *marker;
    struct data_dir *dir;
    uint64_t mark;               /* of the journal that was joined; 0: none */
    struct data_position newest; /* change of a journal that this server was told of */
    struct data_position stored; /* the newest that is written down */
    struct data_position target; /* being written */
    bool writing;
    struct data_timer timer;
    struct data_dir_wait wait;
};

void data_seen_init(struct data_seen *seen, struct data_server *server, const struct data_marker *marker,
                    struct data_dir *dir);

/* At the start: takes a file of the store; false: it is not one of these. After all files, the newest counts. */
bool data_seen_listed(struct data_seen *seen, const char *name);
void data_seen_listed_all(struct data_seen *seen);

/* Writes the position down now, unless it is already there or the store is away. */
void data_seen_store(struct data_seen *seen);

/* The journal that was joined is at this position; 0: it has changed nothing. The first time it is written down at once, later lazily. */
void data_seen_told(struct data_seen *seen, uint64_t position);

#endif
