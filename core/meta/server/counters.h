/*
 * counters.h - what has happened since this start, for the metrics. Each module counts its own; nothing is decided by them.
 */
#ifndef DFS_CORE_META_SERVER_COUNTERS_H
#define DFS_CORE_META_SERVER_COUNTERS_H

#include <stdint.h>

struct meta_counters {
    /* Clients and their requests */
    uint64_t messages;
    uint64_t messages_bad;
    uint64_t tokens_refused;
    uint64_t conns_refused;
    uint64_t conns_timed_out;
    uint64_t commits;
    uint64_t committed_bytes;
    uint64_t commits_lost;
    uint64_t receipts_bad;
    uint64_t denied;
    uint64_t reads;
    uint64_t granted_bytes; /* for reading */
    uint64_t changes;
    uint64_t expired;
    uint64_t uploads_expired;
    uint64_t answers_held; /* had to wait for the journal */

    /* Data servers */
    uint64_t joins;
    uint64_t joins_refused;
    uint64_t superseded;
    uint64_t older_journal;
    uint64_t resumes;
    uint64_t resumes_refused;
    uint64_t inventories;
    uint64_t inventories_bad;
    uint64_t inventory_missing; /* copies that an inventory did not name */
    uint64_t events;
    uint64_t events_bad;
    uint64_t heartbeats;
    uint64_t heartbeats_again;
    uint64_t heartbeats_late;
    uint64_t heartbeats_stale;
    uint64_t heartbeats_forged;
    uint64_t datagrams_bad;
    uint64_t digests_wrong;
    uint64_t controls_silent;
    uint64_t evictions;
    uint64_t complaints; /* STATUS from data servers */

    /* Copies */
    uint64_t copies_done;
    uint64_t copies_failed;
    uint64_t copies_cancelled;
    uint64_t copied_bytes;
    uint64_t copy_receipts_bad;
    uint64_t copies_bad;
    uint64_t orphans;
    uint64_t removals;
    uint64_t removals_refused;
    uint64_t removals_forgotten;
    uint64_t verified;
    uint64_t verify_failed;
    uint64_t doubts_dropped;
    uint64_t converted_bytes;
    uint64_t trimmed;
    uint64_t trims_given_up;
    uint64_t safe_modes;
};

#endif
