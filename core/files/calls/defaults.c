#include "core/files/calls/defaults.h"

static void on_defaults(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_request *request = dfs_container_of(call, struct files_request, call);
    struct dfs_files_config *config = &request->files->config;
    const struct dfs_m_mount_defaults_done *done = result->message;

    /* REFUSED: the server is too old to have any defaults. */
    if (result->status == DFS_REFUSED && config->has_acls) {
        dfs_files_end_status(request, DFS_REFUSED, "the metadata server is too old for --acl; upgrade it first");
        return;
    }
    if (result->status != DFS_OK && result->status != DFS_REFUSED) {
        dfs_files_end_status(request, result->status, result->words);
        return;
    }
    request->files->lacks_unnamed = result->status == DFS_REFUSED;
    if (result->status == DFS_OK && config->adopts_mode)
        config->is_posix = done->mode == DFS_MOUNT_POSIX;
    if (config->adopts_mode && config->is_posix) /* the caller turns the kernel's cache off too */
        config->has_writeback_cache = false;
    if (result->status == DFS_OK && (done->features & DFS_FEATURE_ACLS) != 0)
        config->has_acls = true;
    request->files->cluster_writes_behind = result->status == DFS_OK && done->writes_behind != 0;
    dfs_files_end(request, &(struct dfs_files_result){.is_posix = config->is_posix, .has_acls = config->has_acls});
}

void dfs_files_on_adopt_defaults(struct dfs_files *files, uint64_t id)
{
    if (!dfs_files_has_kernel(files) || files->handles.count > 0) {
        dfs_files_answer_status(files, id, DFS_BAD_USAGE, "only a mount without open files can adopt the defaults");
        return;
    }
    struct files_request *request = dfs_files_request_new(files, id, DFS_FILES_ADOPT_DEFAULTS, sizeof *request);

    dfs_files_call_start(&files->adapter, &request->call, DFS_CLIENT_MOUNT_DEFAULTS, &(struct dfs_m_mount_defaults){0},
                         on_defaults);
}
