#include "apps/cli/transfer/put_tree.h"

#include "apps/cli/files/entry.h"
#include "apps/cli/files/link.h"
#include "apps/cli/transfer/copy_xattrs.h"
#include "apps/common/os/file.h"
#include "apps/common/os/xattrs.h"
#include "core/base/escape.h"
#include "core/base/mem.h"
#include "core/wire/acl.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* A directory that was given may be a link to one: `follows`. false: the job has failed. */
static bool look(struct transfer_job *job, bool follows, struct stat *ret_stat)
{
    const char *local = job->file->local;
    struct dfs_result failure = {.fault = {.status = DFS_IO}};

    if ((follows ? stat(local, ret_stat) : lstat(local, ret_stat)) == 0)
        return true;
    (void)snprintf(failure.fault.words, sizeof failure.fault.words, "%.300s: %s", local, strerror(errno));
    cli_job_done(&job->job, &failure);
    return false;
}

static struct dfs_attributes attributes_of(const struct stat *stat)
{
    return (struct dfs_attributes){
        .size = sizeof(struct dfs_attributes),
        .sets = DFS_SETS_MODE | DFS_SETS_UID | DFS_SETS_GID | DFS_SETS_MODIFIED,
        .mode = stat->st_mode & 07777,
        .uid = stat->st_uid,
        .gid = stat->st_gid,
        .modified_ns = dfs_local_time_ns(&stat->st_mtim),
    };
}

/* An ACL that cannot be read counts too: the entry stays private, and copy_xattrs_put reports the error. */
static bool has_acl(const char *local)
{
    struct dfs_xattr acl;

    return dfs_file_read_acl(local, &acl) != ENODATA;
}

static struct dfs_attributes first_attributes(const char *local, const struct stat *stat)
{
    struct dfs_attributes attributes = attributes_of(stat);

    if (!S_ISLNK(stat->st_mode) && has_acl(local))
        attributes.mode &= COPY_MODE_PRIVATE;
    return attributes;
}

bool put_tree_private_attributes(const char *local, struct dfs_attributes *ret_attributes)
{
    struct stat facts;

    if (!has_acl(local) || stat(local, &facts) != 0 || !S_ISREG(facts.st_mode))
        return false;
    *ret_attributes = attributes_of(&facts);
    ret_attributes->mode &= COPY_MODE_PRIVATE;
    return true;
}

/* A file may have the same path as a directory. */
static const char *exact_path(const struct transfer_job *job, char ret_path[DFS_PATH_BYTES_MAX + 2])
{
    (void)snprintf(ret_path, DFS_PATH_BYTES_MAX + 2, "%s%s", job->file->path,
                   job->job.result.entry.is_folder ? "/" : "");
    return ret_path;
}

/* job->job.result is that of the entry's creation. */
static void end_job(void *ctx, struct dfs_result *result)
{
    struct dfs_result created = transfer_job_of(ctx)->job.result;

    created.fault = result->fault;
    cli_job_done(ctx, &created);
}

static void acl_stored(void *ctx, struct dfs_result *result)
{
    struct transfer_job *job = transfer_job_of(ctx);
    struct put_tree *tree = job->ctx;
    struct dfs_attributes attributes = {.size = sizeof attributes, .sets = DFS_SETS_MODE};
    char path[DFS_PATH_BYTES_MAX + 2];
    struct dfs_xattr acl;
    struct stat facts;

    if (result->fault.status == DFS_TOO_LARGE) /* copy_xattrs_put first removes the attributes that are in the way */
        result->fault.status = DFS_OK;
    if (copy_xattrs_lacks_acls(&result->fault, &tree->has_warned_acls) && stat(job->file->local, &facts) == 0 &&
        dfs_file_read_acl(job->file->local, &acl) == 0) {
        attributes.mode = dfs_acl_mode_without(&acl, facts.st_mode & 07777);
        job->job.id = dfs_start_set_attributes(job->dfs, exact_path(job, path), &attributes, end_job, ctx);
    } else {
        end_job(ctx, result);
    }
}

void put_tree_store_acl(void *ctx, struct dfs_result *result)
{
    struct transfer_job *job = transfer_job_of(ctx);
    char path[DFS_PATH_BYTES_MAX + 2];
    struct dfs_xattr acl;

    if (result->fault.status != DFS_OK || result->entry.entry == 0 || result->entry.kind == DFS_KIND_LINK ||
        dfs_file_read_acl(job->file->local, &acl) != 0) {
        cli_job_done(ctx, result);
        return;
    }
    job->job.result = *result;
    job->job.id = dfs_start_set_xattr(job->dfs, exact_path(job, path), acl.name, acl.value, acl.value_bytes,
                                      DFS_XATTR_SET, acl_stored, ctx);
}

static void set_folder(struct transfer_job *job, const struct dfs_attributes *attributes, dfs_done *done)
{
    char path[DFS_PATH_BYTES_MAX + 2];

    (void)snprintf(path, sizeof path, "%s/", job->file->path); /* a file may have the same path */
    job->job.id = dfs_start_set_attributes(job->dfs, path, attributes, done, &job->job);
}

/* A directory that already existed must lose its extra rights before it receives files. */
static void folder_made(void *ctx, struct dfs_result *result)
{
    struct transfer_job *job = transfer_job_of(ctx);
    const struct put_tree *tree = job->ctx;
    const struct dfs_entry *entry = &result->entry;
    struct stat stat;

    /* With --if-absent, only a private one can be the one that was just created. */
    if (result->fault.status != DFS_OK || (tree->if_absent && (entry->mode & ~COPY_MODE_PRIVATE) != 0)) {
        cli_job_done(ctx, result);
        return;
    }
    if (!look(job, true, &stat))
        return;
    const struct dfs_attributes attributes = first_attributes(job->file->local, &stat);
    const bool differs = (entry->mode & ~stat.st_mode) != 0 || ((entry->mode ^ stat.st_mode) & 07000) != 0 ||
                         entry->uid != stat.st_uid || entry->gid != stat.st_gid;

    if (differs && !tree->if_absent)
        set_folder(job, &attributes, put_tree_store_acl);
    else
        put_tree_store_acl(ctx, result);
}

/* Makes a folder, or gives it its attributes once more: its time has changed by what was made in it. */
static int start_folder(struct cli_session *session, struct transfer_job *job, void *ctx)
{
    const struct put_tree *tree = ctx;
    struct stat stat;

    (void)snprintf(job->what, sizeof job->what, "PUT %s", job->file->path);
    job->dfs = session->dfs;
    job->ctx = ctx;
    if (!look(job, true, &stat))
        return 0;
    struct dfs_attributes attributes = first_attributes(job->file->local, &stat);

    if (!tree->are_made) {
        job->job.id = dfs_start_make_folder(job->dfs, job->file->path, true, &attributes, folder_made, &job->job);
        return 0;
    }
    if (has_acl(job->file->local)) /* that has set the mode */
        attributes.sets &= ~DFS_SETS_MODE;
    set_folder(job, &attributes, cli_job_done);
    return 0;
}

void put_tree_link(const struct put_tree *tree, struct transfer_job *job, dfs_done *done)
{
    const struct link_spec link = {.type = LINK_HARD, .target = job->file->first->path, .replaces = !tree->if_absent};

    link_start(job->dfs, job->file->path, &link, done, &job->job);
}

bool put_tree_must_copy(struct put_tree *tree, const struct dfs_fault *fault)
{
    if (fault->status != DFS_REFUSED && fault->status != DFS_DENIED && fault->status != DFS_TOO_MANY_LINKS)
        return false;
    transfer_warn_once(&tree->has_copied_link, "hard links are stored as separate files", fault->words);
    return true;
}

static void say_too_old(struct put_tree *tree, const char *local)
{
    char shown[CLI_SHOWN_BYTES];

    (void)fprintf(stderr, "dfs: put: %s: not stored, because a metadata server is too old to support this file type\n",
                  cli_shown(local, shown));
    tree->older++;
}

static void link_created(void *ctx, struct dfs_result *result)
{
    struct transfer_job *job = transfer_job_of(ctx);

    if (result->fault.status == DFS_REFUSED) {
        say_too_old(job->ctx, job->file->local);
        result->fault.status = DFS_OK;
    }
    put_tree_store_acl(ctx, result);
}

static void create_link(struct transfer_job *job)
{
    const struct put_tree *tree = job->ctx;
    char target[DFS_TARGET_BYTES + 2] = "";
    struct link_spec link = {.target = target, .replaces = !tree->if_absent};
    struct dfs_result too_long = {
        .fault = {.status = DFS_TOO_LARGE, .words = "link target too long: the limit is 1024 bytes"}};
    struct stat stat;

    if (!look(job, false, &stat))
        return;
    link.type = S_ISFIFO(stat.st_mode) ? LINK_FIFO : S_ISSOCK(stat.st_mode) ? LINK_SOCKET : LINK_SYMBOLIC;
    link.attributes = first_attributes(job->file->local, &stat);
    (void)!readlink(job->file->local, target, sizeof target - 1);
    if (dfs_path_escape(target, target))
        link_start(job->dfs, job->file->path, &link, link_created, &job->job);
    else
        cli_job_done(&job->job, &too_long);
}

static void hard_linked(void *ctx, struct dfs_result *result)
{
    struct transfer_job *job = transfer_job_of(ctx);

    if (put_tree_must_copy(job->ctx, &result->fault))
        create_link(job);
    else
        cli_job_done(ctx, result);
}

static int start_link(struct cli_session *session, struct transfer_job *job, void *ctx)
{
    (void)snprintf(job->what, sizeof job->what, "PUT %s", job->file->path);
    job->dfs = session->dfs;
    job->ctx = ctx;
    if (transfer_can_link(job->file))
        put_tree_link(ctx, job, hard_linked);
    else
        create_link(job);
    return 0;
}

static void link_done(const struct transfer_job *job, uint64_t ms, void *ctx)
{
    const struct put_tree *tree = ctx;
    const struct dfs_result *result = &job->job.result;
    char path[CLI_SHOWN_BYTES];

    if (result->entry.entry == 0) /* it was left out */
        return;
    if (tree->json)
        cli_print_json_line(json_pack("{s:s, s:o, s:o, s:o, s:s, s:o}", "path", job->file->path, "version",
                                      cli_json_number(result->entry.version), "size",
                                      cli_json_number(result->entry.size_bytes), "blocks", cli_json_number(0), "kind",
                                      entry_kind_name(&result->entry), "ms", cli_json_number(ms)));
    else
        (void)printf("%s  %s, %llu ms\n", cli_shown(job->file->path, path), entry_kind_name(&result->entry),
                     (unsigned long long)ms);
}

static void run(struct put_tree *tree, struct cli_session *session, struct transfer *transfer, transfer_start start,
                transfer_done done)
{
    int rc = 0;

    if (transfer->count > 0 && session->interrupts == 0)
        rc = transfer_run(session, transfer, start, done, tree, !tree->json);
    tree->worst = rc > tree->worst ? rc : tree->worst;
}

/* For older metadata, which makes folders only with the files in them, and no links. */
static void leave_out(struct put_tree *tree)
{
    for (size_t i = 0; i < tree->links.count; i++)
        say_too_old(tree, tree->links.files[i].local);
    put_tree_close(tree);
}

int put_tree_begin(struct put_tree *tree, struct cli_session *session)
{
    struct dfs_fault fault;

    if (tree->given.count + tree->folders.count + tree->links.count == 0)
        return -1;
    fault = cli_session_find_folder(session, "");
    if (fault.status == DFS_UNREACHABLE || fault.status == DFS_TIMEOUT)
        return cli_fail("PUT", fault.status, fault.words);
    if (fault.status == DFS_REFUSED)
        leave_out(tree);
    for (size_t i = 0; i < tree->given.count; i++) {
        const struct transfer_file *folder = &tree->given.files[i];
        char *followed = dfs_path_join(folder->local, "");

        if (cli_session_find_folder(session, folder->path).status != DFS_OK)
            transfer_add(&tree->folders, followed, folder->path, 0);
        else
            tree->is_new = false;
        dfs_free(followed);
    }
    run(tree, session, &tree->folders, start_folder, NULL);
    tree->are_made = true;
    return -1;
}

static void add_xattrs(const struct put_tree *tree, struct transfer *list, const struct transfer *from)
{
    const bool are_directories = from == &tree->folders;

    for (size_t i = 0; i < from->count; i++) {
        const struct transfer_file *file = &from->files[i];

        if (file->state == TRANSFER_DONE && (are_directories || from == &tree->links || file->is_in_tree) &&
            !(tree->if_absent && file->has_xattrs))
            copy_xattrs_add(list, file->local, file->path, are_directories, file->has_xattrs);
    }
}

int put_tree_end(struct put_tree *tree, struct cli_session *session, const struct transfer *files)
{
    struct transfer xattrs = {0};

    transfer_find_hard_links(&tree->links);
    run(tree, session, &tree->links, start_link, link_done);
    if (tree->worst == 0 && !tree->if_absent)
        run(tree, session, &tree->folders, start_folder, NULL);
    add_xattrs(tree, &xattrs, files);
    add_xattrs(tree, &xattrs, &tree->links); /* FIFOs and sockets can have ACLs */
    add_xattrs(tree, &xattrs, &tree->folders);
    const int rc = copy_xattrs_put(session, &xattrs, &tree->has_warned_acls);

    return rc > tree->worst ? rc : tree->worst;
}

void put_tree_close(struct put_tree *tree)
{
    transfer_close(&tree->given);
    transfer_close(&tree->folders);
    transfer_close(&tree->links);
}
