/*
 * marker.h - the file that says whose store a directory is.
 *
 * It names the format, the cluster and the node, with a checksum, and is written before the first JOIN. A store without its marker is not
 * trusted: an unmounted disk is an empty directory.
 */
#ifndef DFS_CORE_DATA_STORE_MARKER_H
#define DFS_CORE_DATA_STORE_MARKER_H

#include "core/data/server/server.h"

#define DATA_MARKER_NAME "marker"
#define DATA_MARKER_BYTES (4 + 2 + 2 * DFS_ID_BYTES + 4)

#define DATA_MARKER_FORMAT 2

/* The marker is missed this often in succession before it counts as gone: one answer of a disk decides nothing. */
#define DATA_MARKER_LOOKS 3

struct data_marker {
    struct data_server *server;
    bool loading; /* the start has not found out yet whose store this is */
    bool found;   /* the store is there, and it is ours */
    bool foreign; /* it is another cluster's or another node's */
    bool away;    /* it went while the server ran: nothing is written until the same marker is back */
    bool writing;
    uint32_t misses; /* looks in succession that did not find it (start: that found something else) */
    void (*written)(void *owner, enum dfs_status status); /* while writing */
    void *owner;
    struct dfs_list *ios; /* of a conversion */
};

/* Reads the file, bypassing the cache. False: there is no memory for it, and done() is not called. */
bool data_marker_read(struct data_marker *marker, data_io_done *done, void *owner);

/* Whose marker this is. false: it is none. */
bool data_marker_parse(const uint8_t *bytes, size_t count, struct dfs_id *ret_cluster, struct dfs_id *ret_node);

/* Is this a marker at all? *ret_ours: it is this cluster's and this node's. */
bool data_marker_decode(const struct data_marker *marker, const uint8_t *bytes, size_t count, bool *ret_ours);

/* Writes a marker in place of any other, durably. written() is called once; after OK the store is found. */
void data_marker_write(struct data_marker *marker, void (*written)(void *owner, enum dfs_status status), void *owner);

/* Writes this server's marker again in today's format, durably. It is overwritten within one sector, so a crash
 * leaves the old or the new one. written() is called once, in a later step, unless the owner forgets its `ios`. */
void data_marker_convert(struct data_marker *marker, struct dfs_list *ios,
                         void (*written)(void *owner, enum dfs_status status), void *owner);

#endif
