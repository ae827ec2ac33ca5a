/*
 * address_list.h - the metadata servers of a cluster in one text: "meta1:7401" or "meta1:7401, meta2:7401". Or its auth servers.
 *
 * A program asks them in turn, until one serves (core/wire/finder.h). A single address is a list too.
 */
#ifndef DFS_APPS_COMMON_ADDRESS_LIST_H
#define DFS_APPS_COMMON_ADDRESS_LIST_H

#include "apps/common/address.h"
#include "core/env/others.h"

/* Room for the text, as people write it. */
#define DFS_ADDRESS_LIST_BYTES (DFS_METADATA_MAX * DFS_ADDRESS_TEXT_BYTES)

struct dfs_address_list {
    uint32_t count;
    char at[DFS_METADATA_MAX][DFS_ADDRESS_TEXT_BYTES];
};

/* BAD_CONFIG: ret_why says which address is wrong, missing or there twice, or that there are too many. No name is looked up. */
enum dfs_status dfs_address_list_read(const char *text, struct dfs_address_list *ret_list, struct dfs_why *ret_why);

/*
 * Looks up the names, which may block. `all` false: until one is found, since the others may be away; the addresses of the rest get port 0.
 * The statuses are those of dfs_address_resolve.
 */
enum dfs_status dfs_address_list_resolve(const char *text, bool all, struct dfs_addr ret_addrs[DFS_METADATA_MAX],
                                         struct dfs_why *ret_why);

/* The same servers as a machine's configuration has them: the first one, and the others. */
struct dfs_servers_at {
    struct dfs_addr addr;
    char name[DFS_HOST_TEXT_BYTES];
    struct dfs_others others;
};

/* As dfs_address_name, for each. `known`: where they were a moment ago, port 0 where that is not known; or NULL. */
enum dfs_status dfs_address_list_name(const char *text, struct dfs_real *real, const struct dfs_addr *known,
                                      struct dfs_servers_at *ret_at, struct dfs_why *ret_why);

#endif
