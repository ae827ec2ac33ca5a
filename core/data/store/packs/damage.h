/*
 * damage.h - what the status says about a store's logs and packs, and the corrupt ones that wait to be removed.
 */
#ifndef DFS_CORE_DATA_STORE_PACKS_DAMAGE_H
#define DFS_CORE_DATA_STORE_PACKS_DAMAGE_H

#include "core/data/server/server.h"
#include "core/wire/schema.h"

struct data_damage {
    struct data_server *server;
    uint32_t found;       /* damaged or missing files */
    dfs_time_ns found_at; /* the last of them */
    uint32_t unreadable;  /* packs that are left alone, because they may be intact */
    uint32_t *corrupt;    /* the IDs of packs without a usable record */
    uint32_t corrupt_count;
    uint32_t stuck; /* obsolete packs that cannot be removed */
};

/* Logs "the file NAME in the data directory PROBLEM". */
void data_damage_log(const struct data_damage *damage, uint32_t id, enum dfs_status status, const char *problem);
/* Counts a damaged or missing file. */
void data_damage_count(struct data_damage *damage);
void data_damage_add_corrupt(struct data_damage *damage, uint32_t id);
/* The store is listed anew, or the server ends. */
void data_damage_forget(struct data_damage *damage);

struct dfs_m_pack_damage data_damage_report(const struct data_damage *damage);
/* No block lacks a replica, so the corrupt packs are removed. */
void data_damage_discard(struct data_damage *damage);

#endif
