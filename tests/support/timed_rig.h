/*
 * timed_rig.h - for benchmarks: a whole metadata server with fake peers, whose steps are timed, and whose disk discards
 * what is written.
 */
#ifndef DFS_TESTS_SUPPORT_TIMED_RIG_H
#define DFS_TESTS_SUPPORT_TIMED_RIG_H

#include "tests/support/shared_rig.h"

#define TIMED_NODES 6

struct timed_server {
    struct shared_rig rig;
    dfs_conn client;
    uint64_t files;
    double cpu_ns;
    double longest_step_ns;
    double checkpoint_bytes;
    uint64_t journal_bytes_max; /* in the shared journal */
};

/* What malloc has handed out, including its own headers. */
uint64_t timed_held_bytes(void);

/* Measures the cost of reading the clock, which is subtracted from each step afterwards. */
void timed_calibrate(void);

/* All steps and writes count for this server from now on. */
void timed_charge(struct timed_server *server);

void timed_init(struct timed_server *server);
/* Also starts it with a client, and begins to time its steps. */
void timed_start(struct timed_server *server);

/* Stores a file of 4 KiB: PUT_OPEN, a report from three data servers, and PUT_COMMIT. Exits if that fails. */
void timed_put(struct timed_server *server, const char *path);

#endif
