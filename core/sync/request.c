/* The one request that writes an entry in a cluster. */
#include "core/sync/inside.h"

/* The files of a tree already travel in parallel. Splitting a small one would only cost inodes and syncs. */
#define UNSPLIT_BYTES_MAX (UINT64_C(1) << 20)

const char *sync_target_path(const struct sync_job *job, char ret_path[DFS_TREE_PATH_BYTES])
{
    return dfs_tree_path(job->policy->trees[DFS_TARGET].path, job->path, ret_path);
}

static void take_stored(struct sync_job *job, const struct dfs_client_result *result)
{
    job->stored = result->item != NULL ? *result->item : job->sync->nothing.item;
    job->stored.name = job->stored.target = dfs_text_of("");
    job->sync->view.transferred_bytes += result->copied_bytes;
    if (result->number != DFS_MSG_PUT_DONE)
        return;
    const struct dfs_m_put_done *done = result->message;

    job->stored.file = done->file;
    job->stored.version = done->version;
    job->stored.blocks = done->blocks;
    job->stored.size_bytes = result->item != NULL ? result->item->size_bytes : result->bytes;
    job->replicas = done->replicas_durable;
    if (job->data.root != NULL)
        job->sync->view.transferred_bytes += job->stored.size_bytes - done->state.hole_bytes;
}

/* Stores content.range of the file, which is holes outside content.part. */
void sync_put_part(struct sync_job *job, struct dfs_client_put put)
{
    const struct sync_content *content = &job->content;
    const uint64_t from = content->range.from;
    struct dfs_w_patch *patches = dfs_alloc_zero_array(content->part.count, sizeof *patches);

    for (size_t i = 0; i < content->part.count; i++)
        patches[i] =
            (struct dfs_w_patch){content->part.at[i].from - from, content->part.at[i].to - from, DFS_PATCH_UPLOAD};
    put.size_bytes = content->buffer_bytes;
    put.rereadable = true;
    if (put.size_bytes < content->range.to - from) {
        put.is_patch = true;
        put.patches = patches;
        put.patches_count = (uint32_t)content->part.count;
        put.edit.least_bytes = content->range.to - from;
    }
    job->data = (struct dfs_sync_data){.bytes = content->buffer, .count = content->buffer_bytes};
    sync_call(job, DFS_TARGET, DFS_CLIENT_PUT, &put, take_stored);
    dfs_free(patches);
}

/* Like cp, a copy overwrites a file under the programs that have it open, and a repair under all its names. A restore
 * and a mirror leave them the old one. */
static uint8_t separation(const struct sync_job *job)
{
    if (job->policy->repairs || job->policy->put.precondition == DFS_IF_VERSION)
        return 0;
    return job->policy->revives || job->policy->staging != NULL ? DFS_SEPARATES_ALL : 1;
}

/* `how` has what all new entries have in common. */
static void store_file(struct sync_job *job, const struct dfs_m_make *how)
{
    const struct dfs_tree_entry *source = job->at[DFS_SOURCE];
    struct dfs_client_clone clone = {.put = job->policy->put,
                                     .sources = job->content.sources,
                                     .sources_count = job->content.sources_count,
                                     .shares_all = job->policy->shares_all || !sync_is_one_site(job)};
    struct dfs_client_put *put = &clone.put;

    put->path = how->path.at;
    put->in_folder = how->in_folder != 0;
    put->sets = DFS_SETS_ALL;
    put->attributes = how->attributes;
    put->exact = how->exact;
    put->replaces = how->replaces & DFS_REPLACES_BESIDE;
    put->properties = source->details.properties;
    put->properties_count = source->details.properties_count;
    put->separates_links = separation(job);
    if (job->policy->revives)
        put->revives = source->past;
    if (put->block_size_bytes == 0 && source->item.size_bytes <= UNSPLIT_BYTES_MAX)
        put->block_size_bytes = DFS_BLOCK_BYTES_MAX;
    if (clone.sources != NULL) {
        sync_call(job, DFS_TARGET, DFS_CLIENT_CLONE, &clone, take_stored);
    } else if (sync_is_local(job, DFS_SOURCE)) {
        job->data =
            (struct dfs_sync_data){.root = job->policy->trees[DFS_SOURCE].path, .path = job->path, .entry = source};
        sync_call(job, DFS_TARGET, DFS_CLIENT_PUT, put, take_stored);
    } else {
        sync_put_part(job, *put);
    }
}

static void set_attributes(struct sync_job *job, struct dfs_m_set_attributes request)
{
    char path[DFS_TREE_PATH_BYTES];

    request.path = dfs_text_of(sync_target_path(job, path));
    request.kind = job->is_directory ? DFS_KIND_FOLDER : DFS_KIND_FILE;
    request.sets &= job->at[DFS_SOURCE]->item.kind == DFS_KIND_LINK ? ~DFS_SETS_MODE : ~0u;
    sync_call(job, DFS_TARGET, DFS_CLIENT_SET_ATTRIBUTES, &request, take_stored);
}

void sync_set_attributes(struct sync_job *job, uint32_t sets)
{
    set_attributes(job,
                   (struct dfs_m_set_attributes){.sets = sets, .attributes = job->at[DFS_SOURCE]->item.attributes});
}

void sync_request(struct sync_job *job)
{
    const struct dfs_tree_entry *source = job->at[DFS_SOURCE];
    const bool replaces = job->policy->put.precondition != DFS_IF_ABSENT && !job->is_directory;
    struct dfs_w_exact exact = {(uint8_t)sync_classes(job), source->details.xattrs, sync_origin(job)};
    char paths[2][DFS_TREE_PATH_BYTES];
    struct dfs_m_make make = {.path = dfs_text_of(sync_target_path(job, paths[0])),
                              .kind = source->item.kind,
                              .attributes = source->item.attributes,
                              .target = source->item.target,
                              .in_folder = job->path[0] != '\0',
                              .exact = &exact,
                              .exact_count = 1,
                              .replaces =
                                  (replaces ? DFS_REPLACES_FILE : 0) | (job->goes_beside ? DFS_REPLACES_BESIDE : 0)};

    if (job->write == SYNC_WRITE_ATTRIBUTES)
        set_attributes(job,
                       (struct dfs_m_set_attributes){
                           .sets = DFS_SETS_ALL, .attributes = make.attributes, .exact = &exact, .exact_count = 1});
    else if (job->write == SYNC_WRITE_LINK)
        sync_call(job, DFS_TARGET, DFS_CLIENT_LINK,
                  &(struct dfs_m_link){.path = dfs_text_of(dfs_tree_path(job->policy->trees[DFS_TARGET].path,
                                                                         job->group->path, paths[1])),
                                       .to_path = make.path,
                                       .in_folder = 1,
                                       .replaces = make.replaces},
                  take_stored);
    else if (make.kind == DFS_KIND_FILE)
        store_file(job, &make);
    else if (make.kind <= DFS_KIND_LINK)
        sync_call(job, DFS_TARGET, DFS_CLIENT_MAKE, &make, take_stored);
    else
        sync_call(job, DFS_TARGET, DFS_CLIENT_MAKE_SPECIAL,
                  &(struct dfs_m_make_special){.path = make.path,
                                               .kind = make.kind,
                                               .attributes = make.attributes,
                                               .in_folder = 1,
                                               .exact = &exact,
                                               .exact_count = 1,
                                               .replaces = make.replaces},
                  take_stored);
}
