#include "core/files/dirty/appends.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <string.h>

void dfs_files_appends_add(struct files_dirty *dirty, uint64_t handle, uint64_t bytes)
{
    struct files_appends *appends = &dirty->appends;

    if (appends->count == 0 || appends->at[appends->count - 1].handle != handle) {
        appends->at = dfs_grow_array(appends->at, appends->count, sizeof *appends->at);
        appends->at[appends->count++] = (struct files_append){.handle = handle};
    }
    appends->at[appends->count - 1].bytes += bytes;
}

/* Appended bytes are always the end of the file, so the records are matched to them from behind. */
void dfs_files_appends_trim(struct files_dirty *dirty)
{
    struct files_appends *appends = &dirty->appends;
    uint64_t left = dirty->size_bytes - dirty->edits.append_from;
    size_t first = appends->count;

    for (; first > 0 && left > 0; left -= appends->at[first].bytes) {
        first--;
        appends->at[first].bytes = dfs_min(appends->at[first].bytes, left);
    }
    appends->count -= first;
    if (appends->count > 0)
        memmove(appends->at, appends->at + first, appends->count * sizeof *appends->at);
}

void dfs_files_appends_retract(struct files_dirty *dirty, uint64_t handle)
{
    struct files_appends *appends = &dirty->appends;
    uint64_t offset = dirty->edits.append_from;
    struct files_extents removed;
    size_t kept = 0;

    DFS_ASSERT(!dfs_files_edits_have_offsets(&dirty->edits));
    dfs_files_appends_trim(dirty);
    dfs_files_extents_init(&removed);
    for (size_t i = 0; i < appends->count; i++) {
        const struct files_append append = appends->at[i];

        if (append.handle == handle)
            dfs_files_extents_put(&removed, offset, offset + append.bytes, offset);
        else
            appends->at[kept++] = append;
        offset += append.bytes;
    }
    DFS_ASSERT(offset == dirty->size_bytes);
    appends->count = kept;
    dfs_files_dirty_retract(dirty, &removed);
    dfs_files_extents_close(&removed);
}
