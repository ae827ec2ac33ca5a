/*
 * explore.h - runs a world choice by choice, so that every order of events can be tried.
 *
 * sim_world_run takes the event that is due first. An explorer lists everything that is possible now, and its caller
 * takes one. After sim_explorer_begin:
 *   - Latencies, bandwidth and chance are off. A message can arrive as soon as it is sent, and a slow one is a choice
 *     that was not taken yet.
 *   - Time stands still while anything is possible. A choice of its own (SIM_CHOICE_TIME) moves it to the next
 *     deadline. The caller takes that when nothing else is left, or earlier to try an early timeout.
 *   - Events that happen inside one host, and that no other host notices, follow at once in a fixed order. These are
 *     starts, commands, local files, EV_SENT, and messages that find no receiver.
 *   - A datagram to a host that is down waits until the host is up again, and so comes late.
 *
 * The choices are:
 *   - the next frame, accept or orderly end of a direction of a connection
 *   - a datagram
 *   - a connect, with both of its round trips at once
 *   - the news that a connection is gone, after everything that the other end had sent before
 *   - the completion of a disk operation, in order for each name and in any order between names
 *   - the moment of a log's operation, and the arrival of its answer, in any order
 *   - a deadline that is due now
 *
 * The *key* of a choice is the same in all schedules that did the same at the hosts concerned. So the keys taken at
 * each host, in order, name a schedule. Schedules with the same keys differ only in the order of events that do not
 * influence each other.
 *
 * The *fingerprint* describes the present state. For each host it covers the events of its machine since its start, the
 * disk that the machine found then, and all messages of earlier lives. It also covers what is on its way. It reads no
 * private data of machines, since a machine's state follows from its events.
 *
 * A world without an explorer pays nothing for it, because an explorer is an observer.
 */
#ifndef DFS_NET_SIM_EXPLORE_H
#define DFS_NET_SIM_EXPLORE_H

#include "net_sim/world.h"

struct sim_explorer;
struct sim_item;

enum sim_choice_kind {
    SIM_CHOICE_FRAME,    /* the next frame of a stream is read */
    SIM_CHOICE_ACCEPT,   /* a machine learns of an incoming connection */
    SIM_CHOICE_END,      /* a machine learns of the orderly end of a stream */
    SIM_CHOICE_CLOSED,   /* a machine learns that a connection is gone */
    SIM_CHOICE_CONNECT,  /* a connect succeeds or is refused */
    SIM_CHOICE_DATAGRAM, /* a datagram arrives */
    SIM_CHOICE_DISK,     /* a disk operation is done */
    SIM_CHOICE_LOG,      /* a log carries out an operation of `other` */
    SIM_CHOICE_LOG_DONE, /* a machine gets the answer of the log */
    SIM_CHOICE_TICK,     /* a deadline that is due now; a paused host notices it when it resumes */
    SIM_CHOICE_TIME      /* time goes on to the next deadline, or to a call of the simulator */
};

struct sim_choice {
    enum sim_choice_kind kind;
    struct sim_host *host;  /* the host that acts; TIME: the host with the deadline, NULL: none */
    struct sim_host *other; /* the sender, or the host to connect to; NULL: none */
    uint64_t key;
    uint64_t number;     /* of the frame, datagram, disk or log operation */
    const uint8_t *head; /* FRAME, DATAGRAM: valid until the world changes */
    size_t head_bytes;
    const char *verb; /* DISK, LOG, LOG_DONE */
    const char *name; /* DISK: the file's name; "": none */
    dfs_time_ns at;   /* TIME: the world's time after it */
    struct sim_item *item;
};

/* No world that is small enough to explore has more choices at once. */
#define SIM_CHOICES_MAX 512

/* Observes the world from now on. Make it before anything runs, and free it after the world. */
struct sim_explorer *sim_explorer_new(struct sim_world *world);
void sim_explorer_free(struct sim_explorer *explorer);

/* Stops time, and lets everything happen that follows at once. */
void sim_explorer_begin(struct sim_explorer *explorer);

/* After this, sim_world_run can be called again. Latencies stay at zero. */
void sim_explorer_end(struct sim_explorer *explorer);

/* Lists what is possible now, in the order in which it became possible. TIME comes last, if there is a next deadline.
 * Returns how many. */
size_t sim_explorer_choices(struct sim_explorer *explorer, struct sim_choice choices[SIM_CHOICES_MAX]);

/* Lets the choice happen, and then everything that follows at once. A choice is valid until the world changes. */
void sim_explorer_take(struct sim_explorer *explorer, const struct sim_choice *choice);

/* Lets everything happen that follows at once. Call it after changing a host (crash, restart). */
void sim_explorer_follow(struct sim_explorer *explorer);

/* Whether the choice can be lost, and losing it. A datagram disappears. A stream breaks in front of a frame, and both
 * ends learn of it. Of a lost operation or answer of a log the machine learns when it stops to wait. */
bool sim_choice_can_be_lost(const struct sim_choice *choice);
void sim_explorer_lose(struct sim_explorer *explorer, const struct sim_choice *choice);

uint64_t sim_explorer_fingerprint(struct sim_explorer *explorer);

/* A hash of what is on its way in order of age, which the fingerprint leaves out. */
uint64_t sim_explorer_order(struct sim_explorer *explorer);

/* The part of the fingerprint for one host: everything that has happened to its machine, in order. */
uint64_t sim_explorer_history(struct sim_explorer *explorer, const struct sim_host *host);

/* A hash of all that is on a disk, now and on stable storage, in order of names. Two disks have the same hash if no
 * machine and no crash can tell them apart. */
uint64_t sim_disk_fingerprint(const struct sim_disk *disk);

/* Whether an explorer decides the order of events, which may then be delayed or lost without a fault. */
bool sim_world_is_explored(const struct sim_world *world);

#endif
