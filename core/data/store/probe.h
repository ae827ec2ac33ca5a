/*
 * probe.h - whether the store can be written and has room, and what room metadata is offered.
 *
 * A disk that turned read-only goes on answering reads. What it holds stays good and counts as copies, but each block that is placed on it costs its
 * writer a try. So a write that fails with IO raises the question, and a probe goes through all that the write of a block needs, with files of its own.
 * A step that fails several times in succession is the answer: the server offers no room, in heartbeats and at BLOCK_WRITE, until a later probe comes to
 * its end. A disk that fails now and then passes.
 *
 * NO_SPACE asks for the room at once. A store that is full, or cannot be written, is looked at every second: uploads may have no other place to go.
 */
#ifndef DFS_CORE_DATA_STORE_PROBE_H
#define DFS_CORE_DATA_STORE_PROBE_H

#include "core/data/store/events.h"
#include "core/data/store/index.h"
#include "core/data/store/marker.h"

/* How often room and marker are looked at; and while the store is full or cannot be written. */
#define DATA_STORE_CHECK_NS (7 * DFS_SECONDS)
#define DATA_STORE_SHORT_NS DFS_SECONDS

/* The first two clear away what an earlier probe could not remove; how they end says nothing. */
enum data_probe_step {
    DATA_PROBE_CLEAR_TEMP,
    DATA_PROBE_CLEAR_NAMED,
    DATA_PROBE_CREATE,
    DATA_PROBE_WRITE,
    DATA_PROBE_SYNC,
    DATA_PROBE_PUBLISH,
    DATA_PROBE_SYNC_DIR,
    DATA_PROBE_COUNT
};

struct data_probe {
    struct data_server *server;
    const struct data_index *index;
    const struct data_marker *marker;
    struct data_room *room;
    const struct data_store_events *events;
    void *owner;                        /* of the events */
    struct data_timer *check_timer;     /* the next regular check of the store (watch.c) */
    bool running;                       /* a probe is under way */
    bool room_asked;                    /* SPACE is under way */
    bool refused;                       /* the store cannot be written: no room is offered */
    bool short_told;                    /* metadata was told so since the last heartbeat that came by itself */
    uint64_t room_told;                 /* by the last heartbeat */
    uint8_t failures[DATA_PROBE_COUNT]; /* of each step, in succession */
};

/* A CREATE, WRITE, SYNC, PUBLISH, REMOVE or SYNC_DIR has failed. */
void data_write_failed(struct data_probe *probe, enum dfs_status status);
void data_probe_run(struct data_probe *probe);

/* The bytes that metadata may count on, or DFS_ROOM_NONE. data_room_tell: and it is told them now, by a heartbeat. */
uint64_t data_room_offered(const struct data_probe *probe);
uint64_t data_room_tell(struct data_probe *probe);

void data_room_back(struct data_probe *probe);  /* SPACE was answered: is there room that metadata does not know of? */
void data_room_short(struct data_probe *probe); /* a write was refused: metadata may think that there is room */
void data_room_short_over(struct data_probe *probe); /* a heartbeat comes by itself: the next shortage is news again */

/* Measures the free space now. */
void data_room_ask(struct data_probe *probe);

#endif
