#include "apps/cli/transfer/copy_xattrs.h"

#include "apps/cli/files/xattrs.h"
#include "apps/common/os/file.h"
#include "apps/common/os/xattrs.h"
#include "core/base/mem.h"
#include "net_real/os.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define MODE_STAYS UINT32_MAX

struct run {
    const char *verb;
    dfs_done *on_stored; /* the cluster's attributes have been read */
    bool has_warned;
    bool *has_warned_acls;
    bool only_permissions;
};

struct copy {
    struct transfer_job *job;
    struct run *run;
    struct dfs_xattrs_text stored;
    struct dfs_xattrs_text local;
    struct dfs_text to_remove; /* what is left to compare of `stored` */
    struct dfs_text to_set;    /* and of `local` */
    bool sets_acl;             /* the request in flight does */
    int error;
};

void copy_xattrs_add(struct transfer *list, const char *local, const char *path, bool is_directory, bool has_xattrs)
{
    if (!has_xattrs && !dfs_file_has_xattrs(local))
        return;
    const size_t bytes = strlen(path);
    char *directory = is_directory && bytes > 0 && path[bytes - 1] != '/' ? dfs_path_join(path, "") : NULL;

    transfer_add(list, local, directory != NULL ? directory : path, 0)->mode = MODE_STAYS;
    dfs_free(directory);
}

void copy_xattrs_add_local(struct transfer *list, const char *local, const char *path, const struct dfs_entry *source,
                           uint32_t mode)
{
    /* Nobody chose this mode, so the umask applies, as it does to such entries without extended attributes. */
    const bool is_usual = source->uid == DFS_NOBODY && source->mode == (source->is_folder ? 0755 : 0644);

    copy_xattrs_add(list, local, path, source->is_folder, source->has_xattrs);
    if (source->has_xattrs)
        list->files[list->count - 1].mode = is_usual ? mode & ~dfs_os_umask() : mode;
}

static void finish(struct copy *take_copy, struct dfs_result *result)
{
    struct dfs_fault *fault = &result->fault;
    const int error = take_copy->error;

    if (fault->status == DFS_OK && error != 0) {
        fault->status = error == ENOTSUP ? DFS_REFUSED : error == E2BIG ? DFS_TOO_LARGE : DFS_IO;
        (void)snprintf(
            fault->words, sizeof fault->words, "extended attributes of %.300s: %s", take_copy->job->file->local,
            error == E2BIG ? "some were left out; the limit is 32, with 4096 bytes in total" : strerror(error));
    }
    if (fault->status == DFS_REFUSED) {
        transfer_warn_once(&take_copy->run->has_warned, "extended attributes were not copied", fault->words);
        fault->status = DFS_OK;
    }
    cli_job_done(&take_copy->job->job, result);
    dfs_free(take_copy);
}

/* Removals and values that shrink come first, so that no intermediate state exceeds the limits. */
static bool next_change(struct copy *copy, struct dfs_xattr *ret_xattr, enum dfs_xattr_action *ret_action)
{
    struct dfs_xattr stored;

    *ret_action = DFS_XATTR_SET;
    while (dfs_xattrs_next(&copy->to_remove, &stored)) {
        if (!dfs_xattrs_find(dfs_xattrs_view(&copy->local), stored.name, ret_xattr)) {
            if (dfs_xattr_class(stored.name) != DFS_XATTRS_USER)
                continue;
            *ret_xattr = stored;
            *ret_action = DFS_XATTR_REMOVE;
            return true;
        }
        if (ret_xattr->value_bytes < stored.value_bytes)
            return true;
    }
    while (dfs_xattrs_next(&copy->to_set, ret_xattr)) {
        if (!dfs_xattrs_find(dfs_xattrs_view(&copy->stored), ret_xattr->name, &stored) ||
            ret_xattr->value_bytes > stored.value_bytes ||
            (ret_xattr->value_bytes == stored.value_bytes &&
             memcmp(ret_xattr->value, stored.value, stored.value_bytes) != 0))
            return true;
    }
    return false;
}

bool copy_xattrs_lacks_acls(const struct dfs_fault *fault, bool *has_warned)
{
    /* A server of 0.3 takes the name of an ACL for malformed. */
    if (fault->status != DFS_REFUSED && fault->status != DFS_BAD_REQUEST)
        return false;
    transfer_warn_once(has_warned, "ACLs were not copied",
                       fault->status == DFS_REFUSED ? fault->words : "the metadata server is too old");
    return true;
}

static void put_next(void *ctx, struct dfs_result *result)
{
    struct copy *copy = ctx;
    struct transfer_job *job = copy->job;
    enum dfs_xattr_action action;
    struct dfs_xattr xattr;

    if (result->fault.status == DFS_NO_XATTR) /* it was just removed under another name of the file */
        result->fault.status = DFS_OK;
    if (copy->sets_acl && copy_xattrs_lacks_acls(&result->fault, copy->run->has_warned_acls))
        result->fault.status = DFS_OK;
    if (result->fault.status != DFS_OK || (copy->error != 0 && copy->error != E2BIG) ||
        !next_change(copy, &xattr, &action)) {
        finish(copy, result);
        return;
    }
    copy->sets_acl = dfs_xattr_class(xattr.name) == DFS_XATTRS_ACL;
    job->job.id = dfs_start_set_xattr(job->dfs, job->file->path, xattr.name, xattr.value, xattr.value_bytes, action,
                                      put_next, copy);
}

static void put_all(void *ctx, struct dfs_result *result)
{
    struct copy *copy = ctx;

    if (result->fault.status == DFS_DENIED) /* a write-only account can still add them */
        result->fault.status = DFS_OK;
    copy->error = dfs_file_read_xattrs(copy->job->file->local, &copy->local);
    copy->to_remove = dfs_xattrs_view(&copy->stored);
    copy->to_set = dfs_xattrs_view(&copy->local);
    put_next(copy, result);
}

/* The permissions come last, because they may take write permission away. */
static int write_local(const struct copy *copy)
{
    const struct transfer_file *file = copy->job->file;
    const struct dfs_text all = dfs_xattrs_view(&copy->stored);
    const int error = copy->run->only_permissions ? 0 : dfs_file_write_xattrs(file->local, all);
    const int later = file->mode != MODE_STAYS ? dfs_file_write_permissions(file->local, all, file->mode) : 0;

    return copy->run->only_permissions ? 0 : error != 0 ? error : later;
}

static void get_all(void *ctx, struct dfs_result *result)
{
    struct copy *copy = ctx;

    if (result->fault.status == DFS_OK)
        copy->error = write_local(copy);
    else if (result->fault.status == DFS_DENIED) /* a directory above the account's scope stays private */
        result->fault.status = DFS_OK;
    finish(copy, result);
}

static int start(struct cli_session *session, struct transfer_job *job, void *ctx)
{
    const char *path = job->file->path;
    struct copy *copy = dfs_alloc_zero(sizeof *copy);

    copy->job = job;
    copy->run = ctx;
    job->dfs = session->dfs;
    (void)snprintf(job->what, sizeof job->what, "%s %s", copy->run->verb, path);
    job->job.id = xattrs_start_read(job->dfs, path, path[0] == '\0' || path[strlen(path) - 1] == '/', &copy->stored,
                                    copy->run->on_stored, copy);
    return 0;
}

static int copy_all(struct cli_session *session, struct transfer *take_list, struct run run)
{
    const int rc = transfer_run(session, take_list, start, NULL, &run, false);

    transfer_close(take_list);
    return rc;
}

int copy_xattrs_put(struct cli_session *session, struct transfer *take_list, bool *has_warned_acls)
{
    return copy_all(session, take_list,
                    (struct run){.verb = "PUT", .on_stored = put_all, .has_warned_acls = has_warned_acls});
}

int copy_xattrs_get(struct cli_session *session, struct transfer *take_list)
{
    return copy_all(session, take_list, (struct run){.verb = "GET", .on_stored = get_all});
}

int copy_xattrs_get_permissions(struct cli_session *session, struct transfer *take_list)
{
    return copy_all(session, take_list, (struct run){.verb = "GET", .on_stored = get_all, .only_permissions = true});
}
