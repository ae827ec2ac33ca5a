#include "core/meta/tree/file_id.h"

#include "core/meta/journal/epochs.h"
#include "core/meta/state/namespace.h"
#include "core/meta/state/uploads.h"

/* Random ids never meet; a source of randomness that repeats itself must not overwrite. */
#define FILE_ID_DRAWS 4

bool meta_upload_id_draw(struct dfs_meta *meta, const struct meta_seal_uploader *uploader, struct dfs_id *ret_file)
{
    for (uint32_t i = 0; i < FILE_ID_DRAWS; i++) {
        meta->env.rng->random(meta->env.ctx, DFS_RNG_ID, ret_file->bytes, sizeof ret_file->bytes);
        dfs_id_make_random(ret_file);
        meta_epochs_sign_file(meta->mark, ret_file);
        if (uploader->secret != 0)
            meta_seal_bind_id(meta, uploader, ret_file);
        if (meta_namespace_file(meta->ns, ret_file) == NULL && meta_uploads_find(meta->uploads, ret_file) == NULL)
            return true;
    }
    return false;
}

bool meta_file_id_draw(struct dfs_meta *meta, struct dfs_id *ret_file)
{
    return meta_upload_id_draw(meta, &(struct meta_seal_uploader){.secret = 0}, ret_file);
}
