/*
 * prefetch.h - fills the cache of names from listings, and fetches listings and leases before programs need them.
 */
#ifndef DFS_CORE_FILES_CACHE_PREFETCH_H
#define DFS_CORE_FILES_CACHE_PREFETCH_H

#include "core/files/state/request.h"

/* A listing that may be complete so far. Begin with zeros. */
struct files_sweep {
    uint64_t tag; /* 0: it is not */
    uint32_t gaps;
};

/* Caches a page of request->node. `is_first`: it begins the directory; otherwise it must follow the previous one. */
void dfs_files_listing_cache(const struct files_request *request, const struct dfs_m_folder_page *page, bool is_first,
                             struct files_sweep *sweep);

/* Fetches the first page of its listing in the background, if that is allowed and useful. */
void dfs_files_prefetch_listing(struct dfs_files *files, struct files_node *folder);
/* A lookup of this name has to ask the server. */
void dfs_files_prefetch_on_miss(struct dfs_files *files, const struct files_name *name);
/* The same for anything else that the directory's lease would have covered. */
void dfs_files_prefetch_leases(struct dfs_files *files, struct files_node *folder);
/* A program has listed it. If that is part of a tree walk, its subdirectories and next siblings are fetched. */
void dfs_files_prefetch_on_listed(struct dfs_files *files, struct files_node *folder);

#endif
