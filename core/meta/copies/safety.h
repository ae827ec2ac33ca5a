/*
 * safety.h - when metadata repairs and deletes less than it could: after a start, and when many data servers vanish at once.
 *
 * Start-up safe mode lasts until all known data servers have joined, or had the time to. Until then nothing is missing yet: nothing is repaired or deleted.
 *
 * Safe mode begins when so many servers vanish within a short time that metadata's own network is more likely at fault. Then only blocks with a single copy
 * are repaired, and nothing is deleted. It ends by itself after a while without further losses, or by an operator's command. (Settings and metrics call it the
 * brake.)
 */
#ifndef DFS_CORE_META_COPIES_SAFETY_H
#define DFS_CORE_META_COPIES_SAFETY_H

#include "core/meta/nodes/table.h"

/* After its longest pause a known server needs a moment to connect and to join: start-up safe mode lasts at least so many intervals more. */
#define META_WARMUP_MARGIN_INTERVALS 2

/* Known servers that are listing their blocks at the end of start-up safe mode are waited for, but a minority no longer than this. */
#define META_WARMUP_LISTING_INTERVALS 300

/* Servers that vanished within so many intervals count together. */
#define META_SAFE_MODE_WINDOW_INTERVALS 10

#define META_WORDS_MAINTENANCE_EXPIRED \
    "the server was shut down cleanly, but did not return within the time set by \"maintenance\""

struct meta_safety {
    dfs_time_ns away_next;  /* the earliest meta_node.away_until */
    dfs_time_ns warm_until; /* fair: the end of start-up safe mode (nodes->warm) */
    bool awaits_late;       /* safe mode began only because servers had not joined when startup ended */
    bool safe_mode;
    dfs_time_ns until; /* fair: safe mode ends, if no further server vanishes */
};

void meta_safety_init(struct dfs_meta *meta);
void meta_safety_close(struct dfs_meta *meta);

/* The journal is replayed, and requests are served from now on. */
void meta_safety_start(struct dfs_meta *meta);
/* A server known from the journal has joined completely. */
void meta_safety_met(struct dfs_meta *meta, struct meta_node *node);
/* Blocks that no server has reported wait for the servers in maintenance, unless those are being drained. */
void meta_safety_update_away(struct dfs_meta *meta);
/* A server was evicted, or is missing at the end of start-up safe mode: begins safe mode if too many were. */
void meta_safety_test(struct dfs_meta *meta);
/* Ends safe mode; nothing happens without it. */
void meta_safety_release(struct dfs_meta *meta);

/* true: start-up safe mode ends in this step, so the caller has all blocks evaluated (scan.h). */
bool meta_safety_step(struct dfs_meta *meta);
dfs_time_ns meta_safety_deadline(const struct dfs_meta *meta); /* fair */

/* No deletions now: start-up safe mode, safe mode, or too many data servers refuse this journal. */
bool meta_deletions_are_held(const struct dfs_meta *meta);

#endif
