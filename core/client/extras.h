/*
 * extras.h - copies of the texts and properties of a PUT or CLONE that only the metadata server interprets.
 */
#ifndef DFS_CORE_CLIENT_EXTRAS_H
#define DFS_CORE_CLIENT_EXTRAS_H

#include "core/client/client.h"

struct client_extras {
    char *required; /* "": none, as for the next */
    char *consumed;
    struct dfs_m_set_properties *noted; /* only its properties are used; NULL: there are none */
    struct dfs_w_exact *exact;          /* followed by its text; NULL: none */
};

/* Why the server would reject them, or NULL. The result is static, or in `reason`. */
const char *dfs_client_extras_fault(const struct dfs_client_put *wanted, char reason[DFS_WORDS_BYTES_MAX]);
const char *dfs_client_properties_fault(const struct dfs_w_property *properties, uint32_t count,
                                        char reason[DFS_WORDS_BYTES_MAX]);

/* These two need arguments without a fault. */
void dfs_client_extras_init(struct client_extras *extras, const struct dfs_client_put *wanted);
void dfs_client_extras_set_properties(struct client_extras *extras, const struct dfs_w_property *properties,
                                      uint32_t count);

void dfs_client_extras_close(struct client_extras *extras);

#endif
