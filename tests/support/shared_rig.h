/*
 * shared_rig.h - the server of clients_rig.h as the leader of a shared journal. The log answers at once, and keeps only
 * the numbers of its batches.
 *
 *     crig_init(&r.c);  shrig_start(&r, 4, quota_bytes);  shrig_scale(&r, 0.01);
 */
#ifndef DFS_TESTS_SUPPORT_SHARED_RIG_H
#define DFS_TESTS_SUPPORT_SHARED_RIG_H

#include "core/meta/journal/lead.h"
#include "tests/support/clients_rig.h"

#define SHRIG_ANSWERS_MAX 8

struct shared_rig {
    struct clients_rig c;
    uint64_t quota_bytes;
    struct meta_lead_record term;
    struct meta_lead_record beat;
    struct meta_lead_record reports[2]; /* of the server, and of another one that a test may invent */
    uint64_t first;
    uint64_t last;
    struct dfs_log_done answers[SHRIG_ANSWERS_MAX];
    size_t answers_count;
};

/* In place of crig_start. */
void shrig_start(struct shared_rig *r, unsigned nodes, uint64_t quota_bytes);

/* Multiplies the quota and the built-in sizes that decide when a checkpoint is due. */
void shrig_scale(struct shared_rig *r, double factor);

/* The server reports now, as if two seconds had passed. Only then does it look at the room of the journal. */
void shrig_report(struct shared_rig *r);

#endif
