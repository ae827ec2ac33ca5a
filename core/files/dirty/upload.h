/*
 * upload.h - the PUT of a dirty file, and the bytes that the client pulls for it.
 *
 * It sees a snapshot, whatever is written meanwhile. A stream instead follows a file that is being written from its
 * beginning, and takes its snapshot when it is closed.
 */
#ifndef DFS_CORE_FILES_DIRTY_UPLOAD_H
#define DFS_CORE_FILES_DIRTY_UPLOAD_H

#include "core/files/dirty/dirty.h"
#include "core/files/dirty/plan.h"
#include "core/files/dirty/relay.h"

struct files_upload {
    struct files_dirty *dirty;
    struct files_call call;
    uint64_t number; /* of a clone's call, also after its end */
    struct files_pipe pipe;
    void (*done)(struct files_upload *upload, const struct dfs_client_result *result); /* frees it */
    bool by_entry;
    uint64_t session;
    dfs_time_ns began_at;
    bool is_unfinished; /* as in FINISH */
    bool is_sync;       /* as requested; the cluster's setting may make it so too */
    bool reuses_blocks;
    bool merges; /* the server may apply it to another host's edits */
    bool is_patch;
    bool is_optional;   /* a spill that only a handover needs, whose failure must not affect programs */
    uint64_t pulled_to; /* bytes below were asked for */

    /* The snapshot. */
    enum dfs_edit kind; /* NONE: it has not been taken yet */
    struct files_edits edits;
    bool has_edits;               /* they go back to the dirty file when the upload is freed */
    struct files_extents extents; /* of what is sent */
    struct files_relay relay;     /* the rest of it */
    uint64_t bytes;               /* that are sent */
    uint64_t size_bytes;          /* of the file */
    struct dfs_id rewrites;       /* the base, if unchanged bytes of it are sent; or zeros */
    uint64_t change;
};

/* Whether it makes or changes a version that consists of slices. */
static inline bool dfs_files_upload_has_slices(const struct files_upload *upload)
{
    return upload->is_patch || (upload->reuses_blocks && upload->dirty->node->state.is_sliced != 0);
}

/* Makes dirty->upload. `plan` NULL and `kind` NONE: a stream. A failure: the file has no path, and there is no upload. */
enum dfs_status dfs_files_upload_start(struct files_dirty *dirty, const struct files_plan *plan, enum dfs_edit kind,
                                       bool is_sync,
                                       void (*done)(struct files_upload *, const struct dfs_client_result *));
/* Makes dirty->upload a spill that has the base, its truncations and the source at `offset`, but no staged bytes. */
void dfs_files_upload_clone(struct files_dirty *dirty, const struct dfs_w_source *source, uint64_t offset,
                            void (*done)(struct files_upload *, const struct dfs_client_result *));
void dfs_files_upload_grew(struct files_upload *upload); /* more may have been written */
/* Whether the servers sync the blocks of this running upload. false until the metadata server has said so. */
bool dfs_files_upload_syncs(const struct files_upload *upload);
/* Drops what the servers have of a stream from the stage. Returns whether more is on its way to them. */
bool dfs_files_upload_give(struct files_upload *upload);
void dfs_files_upload_close(struct files_upload *upload, enum dfs_edit kind); /* of a stream */
void dfs_files_upload_free(struct files_upload *upload);                      /* cancels it, if it runs */

#endif
