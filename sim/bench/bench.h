/*
 * bench.h - the speed of the simulator: events a second with hashing and checkers, compared with a bare event loop.
 *
 * load-5, load-50 and load-500 have that many data servers, four clients and 2,000 operations a second for 25 s of
 * virtual time. Half are PUTs and half GETs, of 4 KB files on 1,000 paths. Replaced files are kept for a second
 * (trash_keep), so as many blocks are removed as are written, and a longer run needs no more memory. idle-5 is an hour
 * with nothing but heartbeats. keep-5 is load-5 with the default trash_keep of a day, so a longer run needs more
 * memory.
 *
 * The measurement begins after 5 s, because each server verifies a token at its first sight (half a millisecond of
 * cryptography). It ends when the cluster has finished its work. The final checks and the audit are left out. The best
 * of three runs counts; the later ones reuse the memory of the first. The column "an event" tells how many times as
 * much an event costs as in the first case.
 *
 * The bare loop (bench_bare.h) has as many events in flight as load-5 on average; a separate run counts them.
 *
 * --capacity fills a thousand data servers in 25 zones (977 files of 1,024 blocks of 256 bytes, checkers on). Then the
 * forty servers of one zone crash for good. It measures from the crash until all blocks have three good copies again
 * and the checkers have verified them.
 *
 * All times are processor time of this process, which has one thread. So other programs on the machine do not matter.
 */
#ifndef DFS_SIM_BENCH_BENCH_H
#define DFS_SIM_BENCH_BENCH_H

#include <stddef.h>

struct sim_bench_options {
    bool json;
    const char *only; /* the name of a case; NULL: all of them */
};

/* Runs the cases and prints a table or one JSON object. The object has "events_per_second", "bare_events_per_second"
 * and "ratio" of the first case, and "cases". An event is one step of one machine. Returns the exit code of dfs-sim: 0,
 * or that of a case that did not pass. */
int sim_bench(const struct sim_bench_options *options);

/* Returns the name of a case by its position; NULL after the last. */
const char *sim_bench_case_name(size_t index);

#endif
