#include "core/data/store/store.h"

#include "core/base/assert.h"

void data_store_init(struct data_store *store, struct data_server *server, const struct data_store_events *events,
                     void *owner)
{
    data_work_init(&store->work);
    data_changes_init(&store->changes, server);
    store->room = (struct data_room){.config = &server->config};
    data_packs_init(&store->packs, server, &store->room);
    data_index_init(&store->index, server, &store->changes, &store->packs);
    data_log_init(&store->log, &store->packs);
    data_dir_init(&store->dir, server);
    store->marker = (struct data_marker){.server = server, .loading = true};
    data_seen_init(&store->seen, server, &store->marker, &store->dir);
    store->listing = (struct data_listing){.index = &store->index, .seen = &store->seen};
    data_index_init(&store->listing.found, server, &store->changes, &store->packs);
    data_load_init(&store->listing.load, &store->listing.found, &store->marker);
    store->probe = (struct data_probe){.server = server,
                                       .index = &store->index,
                                       .marker = &store->marker,
                                       .room = &store->room,
                                       .events = events,
                                       .owner = owner};
    store->invalid = (struct data_invalid){.index = &store->index, .work = &store->work};
    data_missing_init(&store->missing, &store->index, &store->probe, &store->work);
    data_upkeep_init(&store->upkeep, &store->log, &store->missing, &store->marker);
    data_audits_init(&store->audits, &store->index, &store->marker);
    store->watch = (struct data_watch){.server = server,
                                       .marker = &store->marker,
                                       .listing = &store->listing,
                                       .probe = &store->probe,
                                       .missing = &store->missing,
                                       .upkeep = &store->upkeep,
                                       .invalid = &store->invalid};
    data_watch_init(&store->watch);
    store->start = (struct data_start){.server = server,
                                       .marker = &store->marker,
                                       .listing = &store->listing,
                                       .watch = &store->watch,
                                       .events = events,
                                       .owner = owner};
    data_start_init(&store->start);
}

void data_store_stop(struct data_store *store)
{
    store->marker.loading = false;
    data_load_stop(&store->listing.load);
    data_upkeep_stop(&store->upkeep);
    data_log_stop(&store->log);
    data_io_forget(&store->index.server->disk.store_ios);
}

void data_store_close(struct data_store *store)
{
    DFS_ASSERT(store->work.writes.count == 0 && store->work.copies.count == 0);
    DFS_ASSERT(store->work.reads_count == 0 && store->work.removals_count == 0);
    data_listing_close(&store->listing);
    data_changes_close(&store->changes);
    data_index_close(&store->index);
    data_index_close(&store->listing.found);
    data_packs_close(&store->packs);
}
