#include "apps/csi/store.h"

#include "apps/csi/command.h"

#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

struct csi_path csi_path(const struct csi_call *call, const char *format, ...)
{
    struct csi_path path;
    const size_t used = (size_t)snprintf(path.text, sizeof path.text, "%s/", call->config->root);
    va_list arguments;

    va_start(arguments, format);
    const size_t count = (size_t)vsnprintf(path.text + used, sizeof path.text - used, format, arguments);

    va_end(arguments);
    DFS_ASSERT(used + count < sizeof path.text);
    return path;
}

/* After any code but UNAVAILABLE, the sidecars assume that nothing was created. */
static enum grpc_code code_of(enum dfs_status status)
{
    static const struct {
        enum dfs_status status;
        enum grpc_code code;
    } permanent[] = {
        {DFS_NO_SPACE, GRPC_RESOURCE_EXHAUSTED},     {DFS_QUOTA_EXCEEDED, GRPC_RESOURCE_EXHAUSTED},
        {DFS_DENIED, GRPC_PERMISSION_DENIED},        {DFS_TOO_LARGE, GRPC_OUT_OF_RANGE},
        {DFS_TOO_MANY_LINKS, GRPC_OUT_OF_RANGE},     {DFS_DATA_LOST, GRPC_DATA_LOSS},
        {DFS_REFUSED, GRPC_FAILED_PRECONDITION},     {DFS_BAD_REQUEST, GRPC_FAILED_PRECONDITION},
        {DFS_BAD_USAGE, GRPC_FAILED_PRECONDITION},   {DFS_NOT_A_FOLDER, GRPC_FAILED_PRECONDITION},
        {DFS_IS_A_FOLDER, GRPC_FAILED_PRECONDITION}, {DFS_READ_ONLY, GRPC_FAILED_PRECONDITION},
    };

    for (size_t i = 0; i < sizeof permanent / sizeof permanent[0]; i++) {
        if (permanent[i].status == status)
            return permanent[i].code;
    }
    return GRPC_UNAVAILABLE;
}

bool csi_check(struct csi_call *call, enum dfs_status status, enum dfs_status tolerated, const struct dfs_fault *fault)
{
    return status == DFS_OK || status == tolerated ||
           csi_fail(call, code_of(status), "%s%s", fault->words,
                    status == DFS_DENIED ? "; the controller needs the scope rwa:/" : "");
}

bool csi_step(struct csi_call *call, enum dfs_status status, enum dfs_status tolerated, const struct dfs_fault *fault)
{
    static atomic_uint_fast64_t steps;

    if (status == DFS_OK && ++steps == call->config->crash_after)
        (void)raise(SIGKILL);
    return csi_check(call, status, tolerated, fault);
}

/* Directories ------------------------------------------------------------------------------------------------------ */

bool csi_find_directory(struct csi_call *call, const char *path, uint64_t *ret_inode)
{
    char directory[DFS_PATH_BYTES + 2];
    struct dfs_fault fault;
    struct dfs_entry entry;

    (void)snprintf(directory, sizeof directory, "%s/", path);
    const enum dfs_status status = dfs_stat(call->config->dfs, directory, 0, &entry, &fault);

    *ret_inode = status == DFS_OK ? entry.entry : 0;
    return csi_check(call, status, DFS_NOT_FOUND, &fault);
}

bool csi_make_directory(struct csi_call *call, const char *path)
{
    struct dfs_fault fault;

    return csi_step(call, dfs_make_folder(call->config->dfs, path, true, NULL, NULL, &fault), DFS_OK, &fault);
}

bool csi_remove_if_empty(struct csi_call *call, const char *path)
{
    struct dfs_fault fault;
    const enum dfs_status status = dfs_remove_folder(call->config->dfs, path, &fault);

    return status == DFS_NOT_EMPTY || csi_step(call, status, DFS_NOT_FOUND, &fault);
}

/* Only the nodes' account can get at the overwritten bytes of a shared block, and it may read every volume. */
bool csi_copy_tree(struct csi_call *call, const char *from, const char *to)
{
    const char *const words[] = {"cp", "-r", "--force", "--share-all", "--", from, to, NULL};
    struct dfs_fault fault;

    return csi_step(call, csi_command(call->config->profile, words, &fault), DFS_OK, &fault);
}

static bool has_no_files(const struct csi_call *call, const char *path)
{
    struct dfs_usage usage;
    struct dfs_fault fault;

    return dfs_get_usage(call->config->dfs, DFS_OF_PATH, path, &usage, &fault) == DFS_OK && usage.files == 0;
}

bool csi_remove_tree(struct csi_call *call, const char *path)
{
    struct dfs_fault fault;
    uint64_t inode;

    if (!csi_find_directory(call, path, &inode))
        return false;
    if (inode == 0)
        return true;
    const enum dfs_status status =
        csi_command(call->config->profile, (const char *[]){"rm", "-rf", "--", path, NULL}, &fault);

    return (status == DFS_NOT_EMPTY && has_no_files(call, path)) || csi_step(call, status, DFS_OK, &fault);
}

/* Records ---------------------------------------------------------------------------------------------------------- */

struct csi_path csi_record_path(const struct csi_call *call, const char *kind, const struct csi_id *id)
{
    return csi_path(call, "records/%s.%s", kind, id->text);
}

bool csi_record_read(struct csi_call *call, const char *kind, const struct csi_id *id, struct csi_record *ret_record)
{
    const struct csi_path path = csi_record_path(call, kind, id);
    char text[DFS_TARGET_BYTES + 1];
    struct dfs_fault fault;
    char *rest;
    const enum dfs_status status = dfs_read_link(call->config->dfs, path.text, text, sizeof text, &fault);

    *ret_record = (struct csi_record){.exists = status == DFS_OK};
    if (status != DFS_OK)
        return csi_check(call, status, DFS_NOT_FOUND, &fault);
    ret_record->created_s = strtoll(text, &rest, 10);
    ret_record->number = strtoull(rest, &rest, 10);
    if (*rest != ' ' || strlen(rest) > sizeof ret_record->source)
        return csi_fail(call, GRPC_FAILED_PRECONDITION, "the record /%s is damaged; restore it with dfs restore",
                        path.text);
    memcpy(ret_record->source, rest + 1, strlen(rest));
    return true;
}

bool csi_record_add(struct csi_call *call, const char *kind, const struct csi_id *id, struct csi_record *record)
{
    char text[DFS_TARGET_BYTES + 1];
    struct dfs_fault fault;

    record->exists = true;
    record->created_s = time(NULL);
    (void)snprintf(text, sizeof text, "%lld %llu %s", (long long)record->created_s, (unsigned long long)record->number,
                   record->source);
    return csi_make_directory(call, csi_path(call, "records").text) &&
           csi_step(call,
                    dfs_make_link(call->config->dfs, csi_record_path(call, kind, id).text, text, NULL, NULL, &fault),
                    DFS_OK, &fault);
}

bool csi_record_remove(struct csi_call *call, const char *kind, const struct csi_id *id)
{
    struct dfs_fault fault;

    return csi_step(call, dfs_remove(call->config->dfs, csi_record_path(call, kind, id).text, 0, &fault), DFS_NOT_FOUND,
                    &fault);
}
