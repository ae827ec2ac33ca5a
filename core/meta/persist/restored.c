#include "core/meta/persist/restored.h"

#include "core/base/mem.h"
#include "core/meta/journal/epochs.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/sharing.h"

/* The orphans of the epoch that uploaded this file then stay until an operator removes them (copies/deletion.h). */
static void keep_orphans_of(struct dfs_meta *meta, const struct dfs_id *file)
{
    const struct meta_epoch *epoch = meta_epochs_of_file(meta->epochs, file);

    if (epoch == NULL || (epoch->beyond && !epoch->released))
        return;
    meta_append_group(meta);
    meta_append(meta, META_RECORD_EPOCH,
                &(struct meta_r_epoch){.mark = epoch->mark,
                                       .epoch = epoch->number,
                                       .batch_end = epoch->batch_end,
                                       .ended_ms = epoch->ended_ms,
                                       .cut = epoch->cut,
                                       .beyond = 1,
                                       .restoring = epoch->restoring});
}

static void orphan(struct dfs_meta *meta, struct meta_version *version)
{
    const struct meta_r_expire record = {.file = version->file.id};
    meta_block_no *blocks;
    const uint32_t count = meta_version_release(meta, version, &blocks);

    for (uint32_t i = 0; i < count; i++)
        keep_orphans_of(meta, &meta_blockmap_block(meta->map, blocks[i])->file->id);
    meta_append_group(meta);
    meta_journal_append(meta->journal, META_RECORD_EXPIRE, &record);
    meta_blocks_drop(meta, version, blocks, count);
    dfs_free(blocks);
}

bool meta_restored_orphan_hidden(struct dfs_meta *meta)
{
    struct meta_version *version;
    bool has_appended = false;

    DFS_ASSERT(meta->restored && !meta->ns->replaying);
    for (meta_version_no number = 1; (version = meta_namespace_each(meta->ns, &number)) != NULL;) {
        if (version->trash == 0 || !meta_version_is_hidden(version) ||
            meta_rows_pin(&meta->ns->rows, &version->file.id))
            continue;
        orphan(meta, version);
        has_appended = true;
    }
    return has_appended;
}
