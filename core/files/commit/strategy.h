/*
 * strategy.h - how a dirty file is uploaded:
 *
 *     patches      a mount (patch.c)
 *     library      libdfs, which may have to commit by path (library.c)
 */
#ifndef DFS_CORE_FILES_COMMIT_STRATEGY_H
#define DFS_CORE_FILES_COMMIT_STRATEGY_H

#include "core/files/dirty/upload.h"

struct files_strategy {
    /* Returns the kind of the upload, and a plan that the caller closes. NONE: there is no plan yet, because something
     * is being fetched; the file then becomes due again. */
    enum dfs_edit (*plan)(struct files_dirty *dirty, struct files_plan *ret_plan);
    /* The server has accepted an upload that is no spill. Frees it, now or after a further request. */
    void (*committed)(struct files_upload *upload, const struct dfs_m_put_done *done);
    /* The server has not applied the upload. Returns whether another attempt can succeed, which is then arranged. */
    bool (*failed)(const struct files_upload *upload, enum dfs_status status);
};

extern const struct files_strategy dfs_files_by_patches;
extern const struct files_strategy dfs_files_by_library;

static inline const struct files_strategy *dfs_files_strategy(const struct dfs_files *files)
{
    return dfs_files_names_entries(files) ? &dfs_files_by_patches : &dfs_files_by_library;
}

#endif
