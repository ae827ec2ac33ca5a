/*
 * table.h - the logs and packs of a store, and how much of each is still needed. It does no I/O.
 */
#ifndef DFS_CORE_DATA_STORE_PACKS_TABLE_H
#define DFS_CORE_DATA_STORE_PACKS_TABLE_H

#include "core/base/map.h"
#include "core/data/store/packs/damage.h"
#include "core/data/store/packs/format.h"
#include "core/data/store/room.h"

#define DATA_PASS_NONE UINT32_MAX

/* Where a block is stored. Zeros: in a file of its own. */
struct data_place {
    uint32_t pack;   /* the ID of a log or pack */
    uint32_t offset; /* of the record */
};

enum data_pack_state {
    DATA_PACK_SPENT, /* nothing in it is needed: a pack is to be removed, and a log reset */
    DATA_PACK_OPEN,  /* a log that accepts records */
    DATA_PACK_CLOSED
};

/* Which store wrote a log or pack. */
enum data_origin {
    DATA_ORIGIN_UNKNOWN,   /* its trailer is damaged; it counts as this store's */
    DATA_ORIGIN_UNSTAMPED, /* release 0.5 wrote it */
    DATA_ORIGIN_OWN,
    DATA_ORIGIN_FOREIGN /* its blocks are imported by a rewrite, and its deletions are dropped */
};

/* The record of a block that was deleted or replaced. */
struct data_death {
    uint32_t offset;
    uint32_t length_bytes;
};

/* A log or a pack. */
struct data_pack {
    struct dfs_list link;
    uint32_t id;
    enum data_pack_state state;
    struct data_header header;
    enum data_origin origin;
    struct data_stamp stamp; /* zeros if it has none */
    uint32_t bytes;          /* of the file; 0 for a log that has none */
    bool is_suspect;
    dfs_time_ns since; /* fair: listings that began later show the file */

    uint32_t block_bytes;    /* data_packed_bytes of the blocks that the index has here */
    uint32_t deletion_bytes; /* the same for its deletions */
    uint32_t last_deletion;  /* their newest pass */
    uint32_t first_death;    /* deletions since this pass may refer to its records; DATA_PASS_NONE: none does */
    dfs_time_ns erase_at;    /* when deleted bytes must leave it */
    bool needs_rewrite;      /* then, because overwriting them is not enough or not possible */

    /* For audit.h. */
    bool is_damaged;
    uint8_t audits;         /* counts the times that it was dropped from the cache; it wraps, but skips 0 */
    uint32_t audited_to;    /* the last of them covers the records before this offset */
    dfs_time_ns audited_at; /* or when the damage was found */

    enum dfs_status failure; /* of the last work on it */
    uint32_t failures;       /* of attempts in a row to erase or to remove it */
    dfs_time_ns retry_at;

    /* Only of a pack. */
    uint32_t dead_records;
    struct data_death *deaths; /* those that may not have been erased yet */
    uint32_t deaths_count;
    dfs_time_ns died_at; /* the last one */

    /* Only of a log. */
    bool is_reusable;     /* no write or sync of the file has failed */
    dfs_time_ns check_at; /* from then on, its header is read before a write */
    uint32_t end;
    uint32_t zeros_from; /* no pass has written a record after this since the file was last erased */
    struct data_entry *entries;
    uint32_t entries_count;
};

enum data_reserve {
    DATA_RESERVE_NONE,
    DATA_RESERVE_FOUND, /* at the start; it is created again, because a copy of the file has no space allocated */
    DATA_RESERVE_MADE
};

struct data_packs {
    struct data_server *server;
    struct data_room *room;
    bool is_enabled; /* false only in simulations without packs */
    bool is_loaded;
    dfs_time_ns short_until; /* until then, a write or repair waits for space */
    enum data_reserve reserve;
    struct data_pack logs[DATA_LOGS];
    struct dfs_list all; /* the logs, and then the packs in ascending order */
    struct dfs_map by_id;
    uint64_t bytes;          /* of all their files */
    uint32_t number;         /* the highest one used */
    uint32_t pass;           /* of the last record that was logged */
    uint32_t covered;        /* the last pass that was copied to a pack */
    uint32_t last_unstamped; /* for new stamps */
    struct data_damage damage;
    dfs_time_ns urgent_until;  /* until then, deleted bytes are erased promptly */
    dfs_time_ns erase_from;    /* until then, no pack is erased */
    struct data_timer *review; /* of upkeep.h */
};

void data_packs_init(struct data_packs *packs, struct data_server *server, struct data_room *room);
void data_packs_close(struct data_packs *packs);
/* The store is listed anew. No index may have packed blocks. */
void data_packs_forget(struct data_packs *packs);

/* Notes a file, which is CLOSED. A pack's ID must be higher than those of all others. */
struct data_pack *data_pack_add(struct data_packs *packs, uint32_t id, uint32_t bytes);
/* Its file has gone. A pack is freed, and a log is SPENT. */
void data_pack_drop(struct data_packs *packs, struct data_pack *pack);
struct data_pack *data_pack_get(const struct data_packs *packs, uint32_t id);
/* NULL: there is none. */
struct data_pack *data_pack_find(const struct data_packs *packs, uint32_t id);
/* The first one for NULL; NULL: there are no more. */
struct data_pack *data_pack_next(const struct data_packs *packs, const struct data_pack *pack);
/* The log with the lowest number among those in this state, or NULL. */
struct data_pack *data_packs_oldest_log(struct data_packs *packs, enum data_pack_state state);

/* Notes an entry of the file. Only a log keeps it. */
void data_pack_note(struct data_pack *pack, const struct data_entry *entry);
/* All its blocks have moved or gone. */
void data_pack_spend(struct data_pack *pack);
/* One of its blocks was deleted or replaced. `is_final`: a durable record says so, and no start will list it again. */
void data_pack_note_death(struct data_packs *packs, struct data_pack *pack, struct data_death death, bool is_final);
void data_pack_erase_by(struct data_packs *packs, struct data_pack *pack, dfs_time_ns at);
/* Has it replaced by a new file soon. */
void data_pack_replace(struct data_packs *packs, struct data_pack *pack);
/* An attempt to remove a spent pack has failed. */
void data_pack_note_stuck(struct data_packs *packs, struct data_pack *pack);

/* The stamp of a new log or pack. */
struct data_stamp data_packs_stamp(const struct data_packs *packs);
/* The next number and a new salt. */
struct data_header data_packs_new_header(struct data_packs *packs);
/* The size of a new log, and the most that is merged into one pack. It is smaller on a small disk. */
uint32_t data_packs_unit(const struct data_packs *packs);
/* Space that lets a full disk empty both logs, and then rewrite a pack. */
uint32_t data_packs_reserve_bytes(const struct data_packs *packs);
/* Deletions before this pass refer to no record outside `except`, which may be NULL. Takes linear time. */
uint32_t data_packs_horizon(const struct data_packs *packs, const struct data_pack *except);

void data_packs_review_by(struct data_packs *packs, dfs_time_ns at);
/* For `urgent_ns`, deleted bytes are erased promptly. */
void data_packs_hurry(struct data_packs *packs, dfs_duration_ns urgent_ns);

#endif
