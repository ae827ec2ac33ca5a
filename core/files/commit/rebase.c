#include "core/files/commit/rebase.h"

#include "core/base/mem.h"
#include "core/env/marks.h"
#include "core/files/cache/refresh.h"
#include "core/files/cache/session.h"
#include "core/files/dirty/origin.h"

#include <stdio.h>

struct files_rebase {
    struct files_dirty *dirty;
    struct files_call call;
    struct files_pipe pipe;
    uint64_t session;
    uint64_t turn;
    struct dfs_id onto; /* the newest version when the first step was committed */
    uint64_t offset;    /* the ranges below it have been applied */
    uint64_t size_bytes;
    uint32_t blocks;
};

void dfs_files_rebase_drop(struct files_dirty *dirty)
{
    struct files_rebase *rebase = dirty->rebase;

    if (rebase == NULL)
        return;
    dfs_files_call_drop(&dirty->files->adapter, &rebase->call);
    dfs_files_pipe_close(&dirty->files->adapter, &rebase->pipe);
    dfs_free(rebase);
    dirty->rebase = NULL;
    dirty->rebased = (struct dfs_id){{0}};
    dfs_files_dirty_due(dirty);
}

/* Ends the rebase if it has failed. A lost session is no failure, because the next one can repeat it. */
static bool has_failed(struct files_rebase *rebase, const struct dfs_client_result *result)
{
    struct files_dirty *dirty = rebase->dirty;

    if (result->status == DFS_OK)
        return false;
    dfs_files_session_check(dirty->files, rebase->session, result->status);
    if (result->status != DFS_SESSION_ENDED) {
        dirty->fill_status = result->status;
        (void)snprintf(dirty->fill_words, sizeof dirty->fill_words, "%s", result->words);
    }
    dfs_files_rebase_drop(dirty);
    return true;
}

static void on_looked(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_rebase *rebase = dfs_container_of(call, struct files_rebase, call);
    struct files_dirty *dirty = rebase->dirty;
    const struct dfs_m_looked *looked = result->message;

    if (has_failed(rebase, result))
        return;
    if (dfs_files_origin_stays_whole(dirty, looked->state.generation)) {
        dirty->spill.state = FILES_SPILL_MOVABLE;
    } else if (dfs_id_equal(&looked->item.file, &rebase->onto)) {
        const struct files_sighting seen = {&looked->item, &looked->state, rebase->turn, dirty->files->clock.now};

        dirty->spill.state = FILES_SPILL_MOVABLE;
        dirty->spill.blocks = rebase->blocks;
        dfs_files_observe_rebase(dirty, &seen, &dirty->rebased, rebase->size_bytes);
    }
    dfs_files_rebase_drop(dirty);
}

static void step(struct files_rebase *rebase);

static void on_stepped(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_rebase *rebase = dfs_container_of(call, struct files_rebase, call);
    struct files_dirty *dirty = rebase->dirty;
    const struct dfs_m_put_done *done = result->message;

    if (has_failed(rebase, result))
        return;
    if (dfs_id_is_zero(&dirty->rebased))
        rebase->onto = done->previous; /* zeros after a retry, so that it all begins again */
    dirty->rebased = done->file;
    rebase->size_bytes = done->item.size_bytes;
    rebase->blocks = done->blocks;
    if (dfs_files_extents_find(&dirty->spill.edits.written, rebase->offset) != NULL) {
        step(rebase);
        return;
    }
    const struct dfs_m_look look = {
        .path = dfs_text_of(""), .kind = DFS_KIND_FILE, .session = rebase->session, .at = dirty->node->entry};

    rebase->turn = ++dirty->files->nodes.turn;
    dfs_files_call_start(&dirty->files->adapter, &rebase->call, DFS_CLIENT_LOOK, &look, on_looked);
}

static void step(struct files_rebase *rebase)
{
    const struct files_dirty *dirty = rebase->dirty;
    struct dfs_files *files = dirty->files;
    const bool cuts = dfs_id_is_zero(&dirty->rebased) && dirty->spill.edits.cut_to != UINT64_MAX;
    struct dfs_w_patch *patches = dfs_alloc_zero_array(files->config.bounds.patches, sizeof *patches);
    char path[DFS_PATH_BYTES_MAX + 1];
    struct dfs_client_put put = {.path = dfs_files_path_said(&files->nodes, dirty->node, path),
                                 .source = rebase->pipe.number,
                                 .durability = DFS_DURABILITY_ASYNC, /* the newest version may be */
                                 .rereadable = true,
                                 .entry = dirty->node->entry,
                                 .session = rebase->session,
                                 .edit = {.kind = DFS_EDIT_REBASE,
                                          .base = dirty->base,
                                          .expected = dirty->rebased,
                                          .keep_bytes = cuts ? dirty->spill.edits.cut_to : INT64_MAX,
                                          .least_bytes = dirty->spill.edits.least_bytes},
                                 .is_patch = true,
                                 .patches = patches};

    for (const struct files_extent *at = dfs_files_extents_find(&dirty->spill.edits.written, rebase->offset);
         at != NULL && put.patches_count < files->config.bounds.patches; at = dfs_files_extents_next(at)) {
        patches[put.patches_count++] =
            (struct dfs_w_patch){at->from, at->to, dfs_files_extent_is_zeros(at) ? DFS_PATCH_HOLE : DFS_PATCH_BASE};
        rebase->offset = at->to;
    }
    DFS_MARK(&files->adapter.env, MOUNT_SPILL_REBASED);
    dfs_files_call_start(&files->adapter, &rebase->call, DFS_CLIENT_PUT, &put, on_stepped);
    dfs_free(patches);
}

static void on_pull(struct files_pipe *pipe, const struct files_pull *pull)
{
    dfs_files_pulled(&dfs_container_of(pipe, struct files_rebase, pipe)->dirty->files->adapter, pull->token, 0, DFS_OK);
}

void dfs_files_rebase_start(struct files_dirty *dirty)
{
    static const struct files_pipe_ops no_bytes = {.pull = on_pull};
    struct files_rebase *rebase = dfs_alloc_zero(sizeof *rebase);

    DFS_ASSERT(dirty->rebase == NULL && dirty->upload == NULL && dirty->spill.state == FILES_SPILL_CONFLICTED);
    rebase->dirty = dirty;
    rebase->session = dirty->files->session.id;
    dfs_files_pipe_open(&dirty->files->adapter, &rebase->pipe, &no_bytes);
    dirty->rebase = rebase;
    step(rebase);
}
