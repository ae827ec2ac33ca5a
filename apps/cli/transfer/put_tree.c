#include "apps/cli/transfer/put_tree.h"

#include "apps/cli/files/entry.h"
#include "apps/cli/files/link.h"
#include "apps/cli/transfer/copy_xattrs.h"
#include "apps/common/os/file.h"
#include "core/base/escape.h"
#include "core/base/mem.h"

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

/* Makes a folder, or gives it its attributes once more: its time has changed by what was made in it. */
static int start_folder(struct cli_session *session, struct transfer_job *job, void *ctx)
{
    const struct put_tree *tree = ctx;
    char path[DFS_PATH_BYTES_MAX + 2];
    struct stat stat;

    (void)snprintf(job->what, sizeof job->what, "PUT %s", job->file->path);
    if (!look(job, true, &stat))
        return 0;
    const struct dfs_attributes attributes = attributes_of(&stat);

    (void)snprintf(path, sizeof path, "%s/", job->file->path); /* a file may have the same path */
    if (tree->are_made)
        job->job.id = dfs_start_set_attributes(session->dfs, path, &attributes, cli_job_done, &job->job);
    else
        job->job.id = dfs_start_make_folder(session->dfs, job->file->path, true, &attributes, cli_job_done, &job->job);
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
    cli_job_done(ctx, result);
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
    link.attributes = attributes_of(&stat);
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
    const int rc = copy_xattrs_put(session, &xattrs);

    return rc > tree->worst ? rc : tree->worst;
}

void put_tree_close(struct put_tree *tree)
{
    transfer_close(&tree->given);
    transfer_close(&tree->folders);
    transfer_close(&tree->links);
}
