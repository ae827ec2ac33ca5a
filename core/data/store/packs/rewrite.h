/*
 * rewrite.h - copies what is still needed of a closed log, or of some packs, into a new pack.
 *
 * Only one runs at a time, and logs are copied oldest first. So whatever is logged during a rewrite overrides the new
 * pack, first from its log and then from a later pack.
 */
#ifndef DFS_CORE_DATA_STORE_PACKS_REWRITE_H
#define DFS_CORE_DATA_STORE_PACKS_REWRITE_H

#include "core/data/store/index.h"
#include "core/data/store/packs/scan.h"
#include "core/data/store/probe.h"

#define DATA_SOURCES_MAX 32

struct data_rewrite {
    struct data_index *index;
    struct data_probe *probe;
    void (*done)(struct data_rewrite *rewrite, enum dfs_status status);
    struct data_pack *sources[DATA_SOURCES_MAX]; /* set by the owner */
    uint32_t sources_count;
    struct data_pack *unreadable; /* the source that caused the failure, or NULL */

    struct data_scan scan;
    uint32_t scanned;
    uint32_t horizon; /* for the source that is being scanned */
    struct data_move *moves;
    uint32_t moves_count;

    struct data_header header;
    struct data_window window;
    struct dfs_list ios;
    struct dfs_buf *out;
    uint32_t parts; /* that were put in `out`: the records, and then the entries of the index */
    uint32_t written_bytes;
    bool has_damage;
    char temp[DFS_FILE_NAME_BYTES_MAX]; /* "": there is no such file */
};

void data_rewrite_init(struct data_rewrite *rewrite, struct data_index *index, struct data_probe *probe,
                       struct data_marker *marker, void (*done)(struct data_rewrite *rewrite, enum dfs_status status));
/* done() is called once, in a later step. After OK the sources are SPENT; otherwise they are unchanged. */
void data_rewrite_begin(struct data_rewrite *rewrite);
/* done() is not called any more. */
void data_rewrite_stop(struct data_rewrite *rewrite);

#endif
