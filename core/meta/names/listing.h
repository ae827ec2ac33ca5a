/*
 * listing.h - what the two forms of LIST_OBJECTS share: the page, and a walk in byte order.
 *
 * A directory sorts as its path with a '/', so it comes just before its contents.
 */
#ifndef DFS_CORE_META_NAMES_LISTING_H
#define DFS_CORE_META_NAMES_LISTING_H

#include "core/meta/server/conn.h"
#include "core/meta/tree/history.h"

/* It is above every byte of UTF-8. */
#define META_BEYOND_TEXT '\xff'

struct meta_listing {
    struct dfs_meta *meta;
    const struct meta_peer *peer; /* NULL: the walk is not restricted */
    const struct dfs_m_list_objects *body;
    const struct meta_folder *top; /* that the prefix names, up to its last '/' */
    struct meta_key key;           /* only its bucket is valid */
    struct dfs_m_objects_page page;
    uint32_t most;
    size_t bytes;
    char next[DFS_PATH_BYTES_MAX + 1];
};

bool meta_text_begins_with(struct dfs_text text, struct dfs_text prefix);
bool meta_text_precedes(struct dfs_text a, struct dfs_text b);
uint32_t meta_text_directory_bytes(struct dfs_text path); /* up to and with its last '/' */

/* `code`: of the version; 0: none. false: the page is full. */
bool meta_listing_add(struct meta_listing *listing, const struct meta_found *found, uint64_t code,
                      struct dfs_text path);
/* Lists `top` if the prefix is its key. The first `above` bytes of the prefix name it, also in the functions below. */
void meta_listing_add_top(struct meta_listing *listing, uint32_t above);
/* The next page begins after this path, which the peer must be allowed to know. */
void meta_listing_advance(struct meta_listing *listing, struct dfs_text path);
/* Lists a name that the peer may see, if it is an object or stands for others. false: the page is full. */
bool meta_listing_visit(struct meta_listing *listing, const struct meta_path *name, struct dfs_text text);

/* The path of a name. That of a directory ends in '/'. */
struct dfs_text meta_listing_text(const struct meta_listing *listing, const struct meta_path *name,
                                  char buffer[DFS_PATH_BYTES_MAX + 1]);
bool meta_listing_may_see(const struct meta_listing *listing, struct dfs_text text);
/* Whether it is the history of a versioned bucket. */
bool meta_listing_hides(const struct meta_listing *listing, const struct meta_path *name);

/* The first name that is not below `prefix`, the first above `key`, and the next one. NULL: the end of `top`. */
const struct meta_path *meta_listing_first(const struct meta_listing *listing, struct dfs_text prefix, uint32_t above);
const struct meta_path *meta_listing_seek(const struct meta_listing *listing, struct dfs_text key, uint32_t above);
const struct meta_path *meta_listing_step(const struct meta_listing *listing, const struct meta_path *name,
                                          bool enters);

/* list_versions.c. `after` has META_BEYOND_TEXT at its end for skips_below; an empty one begins at the prefix. */
void meta_list_versions(struct meta_listing *listing, struct dfs_text after);

#endif
