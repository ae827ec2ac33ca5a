/*
 * store.h - the pages of all disks of a world. Equal pages are kept once and shared.
 *
 * A page has up to SIM_PAGE_BYTES. Bytes after its count read as zeros, and a missing page (NULL) is all zeros.
 * Interned pages are found by their bytes, and never change. So the copies of a block on several disks need the memory
 * of one.
 */
#ifndef DFS_NET_SIM_STORE_H
#define DFS_NET_SIM_STORE_H

#include "net_sim/pool.h"
#include "net_sim/table.h"

#include <stddef.h>
#include <stdint.h>

struct sim_page {
    uint64_t hash; /* of the bytes; interned pages only */
    uint32_t references;
    uint16_t count; /* bytes in use */
    uint16_t room : 15;
    uint16_t interned : 1;
    uint8_t bytes[];
};

struct sim_store {
    struct sim_pool *pool;     /* where the pages come from */
    struct sim_table interned; /* pages, by their bytes */
    uint64_t pages;            /* all that exist */
    uint64_t bytes;            /* their room */
};

void sim_store_init(struct sim_store *store, struct sim_pool *pool);
void sim_store_close(struct sim_store *store); /* every page must have been dropped */

/* Makes an empty page with one reference. The owner of the only reference may change it until it is interned. */
struct sim_page *sim_page_new(struct sim_store *store, size_t room);

/* Returns a reference to the interned page with exactly these bytes. */
struct sim_page *sim_page_intern(struct sim_store *store, const uint8_t *bytes, size_t count);

/* NULL is fine for both. */
static inline struct sim_page *sim_page_ref(struct sim_page *page)
{
    if (page != NULL)
        page->references++;
    return page;
}

void sim_page_free(struct sim_store *store, struct sim_page *page);

static inline void sim_page_unref(struct sim_store *store, struct sim_page *page)
{
    if (page != NULL && --page->references == 0)
        sim_page_free(store, page);
}

#endif
