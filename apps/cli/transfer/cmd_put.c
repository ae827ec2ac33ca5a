/* dfs put: local files, directories or standard input into the cluster. */
#include "apps/cli/files/beside.h"
#include "apps/cli/files/entry.h"
#include "apps/cli/files/link.h"
#include "apps/cli/transfer/put_tree.h"
#include "apps/cli/transfer/transfer.h"
#include "apps/common/os/file.h"
#include "apps/common/os/tree.h"
#include "apps/lib/inside.h"
#include "core/base/escape.h"
#include "core/base/mem.h"
#include "core/conf/units.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    PUT_RECURSIVE,
    PUT_ACK,
    PUT_DURABILITY,
    PUT_IF_ABSENT,
    PUT_IF_VERSION,
    PUT_BLOCK_SIZE,
    PUT_GROWING,
    PUT_PARALLEL,
};

static const struct dfs_option put_list[] = {
    [PUT_RECURSIVE] = {"recursive", 'r', NULL, "upload directories recursively"},
    [PUT_ACK] = {"ack", 0, "all|quorum",
                 "wait until all replicas are stored, or only a majority (quorum); default: the cluster's setting"},
    [PUT_DURABILITY] = {"durability", 0, "sync|async",
                        "async: acknowledge before the data is synced to disk; default: the cluster's setting"},
    [PUT_IF_ABSENT] = {"if-absent", 0, NULL, "fail if the path already exists"},
    [PUT_IF_VERSION] = {"if-version", 0, "ID", "fail unless the stored file currently has this version number"},
    [PUT_BLOCK_SIZE] = {"block-size", 0, "SIZE", "block size, such as 4MB; default: chosen by the cluster"},
    [PUT_GROWING] = {"growing", 0, NULL,
                     "allow files, such as logs, to grow during the upload; the added data is not stored"},
    [PUT_PARALLEL] = CLI_OPTION_PARALLEL,
    CLI_OPTIONS,
};

struct put {
    struct put_tree tree; /* first, because a job's `ctx` serves as both */
    struct dfs_put_options how;
    bool recursive;
    bool json;
};

/* Options ---------------------------------------------------------------------------------------------------------- */

static int take_option(struct put *put, struct cli_options *cli, int at)
{
    const char *value = cli->options.value;
    struct dfs_why why;
    int64_t number = 0;
    int word = 0;
    int rc;

    switch (at) {
    case PUT_RECURSIVE:
        put->recursive = true;
        return -1;
    case PUT_ACK:
        rc = cli_read_word(cli, "ack", "all|quorum", &word);
        put->how.ack = word == 1 ? DFS_ACK_QUORUM : DFS_ACK_ALL;
        return rc;
    case PUT_DURABILITY:
        rc = cli_read_word(cli, "durability", "sync|async", &word);
        put->how.durability = word == 1 ? DFS_DURABILITY_ASYNC : DFS_DURABILITY_SYNC;
        return rc;
    case PUT_IF_ABSENT:
        put->how.if_absent = put->tree.if_absent = true;
        put->how.if_version = 0;
        return -1;
    case PUT_IF_VERSION:
        put->how.if_absent = put->tree.if_absent = false;
        return cli_read_version(cli, "if-version", &put->how.if_version);
    case PUT_BLOCK_SIZE:
        if (dfs_size_parse(value, &number, &why) != DFS_OK)
            return cli_bad_usage(cli, "--block-size: %s", why.text);
        if (number < DFS_BLOCK_BYTES_MIN || number > DFS_BLOCK_BYTES_MAX)
            return cli_bad_usage(cli, "--block-size: %s must be from %s to %s", dfs_quote_text(value).text,
                                 dfs_size_text(DFS_BLOCK_BYTES_MIN).text, dfs_size_text(DFS_BLOCK_BYTES_MAX).text);
        put->how.block_bytes = (uint32_t)number;
        return -1;
    case PUT_GROWING:
        put->how.growing = true;
        return -1;
    case PUT_PARALLEL:
        return cli_read_parallel(cli);
    default:
        return -1;
    }
}

/* Which local file gets which path --------------------------------------------------------------------------------- */

/* For the progress bar. */
static uint64_t size_of(const char *path)
{
    struct stat stat_of;

    return stat(path, &stat_of) == 0 && S_ISREG(stat_of.st_mode) ? (uint64_t)stat_of.st_size : DFS_SIZE_UNKNOWN;
}

static char *under(const char *directory, const char *name)
{
    struct dfs_conf_text text = {0};
    const size_t bytes = strlen(directory);

    dfs_conf_text_add(&text, "%s%s%s", directory, bytes > 0 && directory[bytes - 1] != '/' ? "/" : "", name);
    return dfs_conf_text_take(&text);
}

/* The same for a local name. One that is too long stays as it is, and fails when it is stored. */
static char *escaped_under(const char *directory, const char *local_name)
{
    char name[DFS_PATH_BYTES_MAX + 1];

    return under(directory, dfs_path_escape(local_name, name) ? name : local_name);
}

struct addition {
    struct put_tree *tree;
    struct transfer *transfer;
    const char *path; /* of the folder in the cluster */
};

static void add_name(const struct addition *addition, struct transfer *list, const char *local, const char *below,
                     uint64_t bytes)
{
    char *name = escaped_under(addition->path, below);
    struct transfer_file *file = transfer_add(list, local, name, bytes);
    struct stat stat;

    file->is_in_tree = true;
    if (lstat(local, &stat) == 0 && stat.st_nlink > 1) {
        file->inode[0] = stat.st_ino;
        file->inode[1] = stat.st_dev;
    }
    dfs_free(name);
}

static void add_file(void *ctx, const char *local, const char *below, uint64_t bytes)
{
    const struct addition *addition = ctx;

    add_name(addition, addition->transfer, local, below, bytes);
}

static void add_folder(void *ctx, const char *local, const char *below)
{
    const struct addition *addition = ctx;
    char *name = below[0] != '\0' ? escaped_under(addition->path, below) : under("", addition->path);

    if (name[0] != '\0') /* the topmost folder of the cluster is always there */
        transfer_add(below[0] != '\0' ? &addition->tree->folders : &addition->tree->given, local, name, 0);
    else
        addition->tree->is_new = false;
    dfs_free(name);
}

static void add_link(void *ctx, const char *local, const char *below)
{
    const struct addition *addition = ctx;

    add_name(addition, &addition->tree->links, local, below, 0);
}

static void say(const char *local, const char *words)
{
    char name[CLI_WORDS_BYTES];

    dfs_quote_into(name, sizeof name, local, strlen(local));
    (void)fprintf(stderr, "dfs: put: %s: %s\n", name, words);
}

static void say_left_out(void *ctx, const char *local, const char *why)
{
    char words[CLI_WORDS_BYTES];

    (void)ctx;
    (void)snprintf(words, sizeof words, "%s: not stored", why);
    say(local, words);
}

static void add_directory(struct put *put, struct transfer *transfer, const char *local, const char *path,
                          struct dfs_tree_count *count)
{
    struct addition addition = {.tree = &put->tree, .transfer = transfer, .path = path};
    const struct dfs_tree_visitor visitor = {.file = add_file,
                                             .folder = add_folder,
                                             .link = add_link,
                                             .special = add_link,
                                             .left_out = say_left_out,
                                             .ctx = &addition};

    dfs_tree_walk(local, &visitor, count);
}

/* "." and ".." are no names to store under: the files in them go right below the path. */
static bool has_name(const char *base)
{
    return base[0] != '\0' && strcmp(base, ".") != 0 && strcmp(base, "..") != 0;
}

/* Names the targets as cp does: several files, or a path that ends in "/", go below the path under their own names.
 * Returns -1, or the exit code. */
static int collect(struct put *put, const struct cli_options *cli, struct transfer *transfer,
                   struct dfs_tree_count *count)
{
    const int locals = cli->options.arguments_count - 1;
    const char *path = cli_path(cli->options.arguments[locals]);
    const size_t bytes = strlen(path);
    const bool is_folder = bytes == 0 || path[bytes - 1] == '/';
    const bool is_below = locals > 1 || is_folder;
    char folder[DFS_PATH_BYTES_MAX + 1];
    int rc = is_folder ? cli_take_folder(cli, path, folder) : cli_take_path(cli, path, &path);

    if (is_folder && rc < 0)
        path = folder;
    for (int i = 0; i < locals && rc < 0; i++) {
        const char *local = cli->options.arguments[i];
        const bool is_input = strcmp(local, "-") == 0;
        char *base = dfs_path_base(local);
        char *target = is_below && has_name(base) ? escaped_under(path, base) : under("", path);

        if (is_input && is_below)
            rc = cli_bad_usage(cli, "to upload standard input, the target must be the path of a file, not \"%s\"",
                               dfs_quote_text(path).text);
        else if (!is_input && dfs_directory_exists(local) && !put->recursive)
            rc = cli_bad_usage(cli, "%s is a directory; use -r to upload it", dfs_quote_text(local).text);
        else if (!is_input && dfs_directory_exists(local))
            add_directory(put, transfer, local, target, count);
        else
            transfer_add(transfer, local, target, size_of(local));
        dfs_free(base);
        dfs_free(target);
    }
    return rc < 0 ? transfer_check_names(cli, transfer, false) : rc;
}

/* One file --------------------------------------------------------------------------------------------------------- */

/* The files of a tree already travel in parallel. Splitting a small one would only cost inodes and syncs. */
#define UNSPLIT_BYTES_MAX (UINT64_C(1) << 20)

/* With -r, a file that has an ACL is private until that is stored too. Returns what must follow the upload. */
static dfs_done *protect(const struct transfer_job *job, struct dfs_put_options *how, struct dfs_attributes *room)
{
    const struct put *put = job->ctx;

    if (!put->recursive || !put_tree_private_attributes(job->file->local, room))
        return cli_job_done;
    how->attributes = room;
    return put_tree_store_acl;
}

static void store(struct transfer_job *job, const struct dfs_put_options *wanted)
{
    const struct transfer_file *file = job->file;
    struct cli_job *call = &job->job;
    struct dfs_put_options how = *wanted;
    struct dfs_attributes attributes;

    if (file->is_in_tree && file->bytes <= UNSPLIT_BYTES_MAX && how.block_bytes == 0)
        how.block_bytes = DFS_BLOCK_BYTES_MAX;
    if (strcmp(file->local, "-") == 0) {
        call->id = lib_start_put_descriptor(job->dfs, STDIN_FILENO, "-", file->path, &how, cli_job_done, call);
        return;
    }
    dfs_done *done = protect(job, &how, &attributes);

    call->id = dfs_start_put_file(job->dfs, file->local, file->path, &how, done, call);
}

static void store_as_new_file(struct transfer_job *job, const struct dfs_put_options *wanted)
{
    struct link_spec link = {.type = LINK_UPLOAD, .target = job->file->local, .how = *wanted};
    struct dfs_attributes attributes;
    dfs_done *done = protect(job, &link.how, &attributes);

    link_start(job->dfs, job->file->path, &link, done, &job->job);
}

/* A new file that comes from a pipe has the mode and owner that the shell would give one. */
static void looked(void *ctx, struct dfs_result *result)
{
    struct transfer_job *job = transfer_job_of(ctx);
    const struct put *put = job->ctx;
    const struct dfs_attributes usual = entry_new(0666);
    struct dfs_put_options how = put->how;

    if (result->fault.status == DFS_NOT_FOUND || result->entry.is_folder)
        how.attributes = &usual;
    if (result->fault.status == DFS_UNREACHABLE || result->fault.status == DFS_TIMEOUT)
        cli_job_done(ctx, result);
    else
        store(job, &how);
}

/* An upload changes a file under all its names, but the tree may have other contents for those. */
static void target_looked(void *ctx, struct dfs_result *result)
{
    struct transfer_job *job = transfer_job_of(ctx);
    const struct put *put = job->ctx;
    const enum dfs_status status = result->fault.status;

    if (status == DFS_OK && result->entry.is_folder)
        beside_warn(job->file->local, job->file->path);
    if (status == DFS_OK && result->entry.links > 1)
        store_as_new_file(job, &put->how);
    else if (status == DFS_UNREACHABLE || status == DFS_TIMEOUT || status == DFS_ABORTED)
        cli_job_done(ctx, result);
    else
        store(job, &put->how);
}

static void start_upload(struct transfer_job *job)
{
    const struct put *put = job->ctx;

    if (job->file->bytes == DFS_SIZE_UNKNOWN)
        job->job.id = dfs_start_stat(job->dfs, job->file->path, 0, looked, &job->job);
    else if (job->file->is_in_tree && !put->tree.is_new && !put->how.if_absent && put->how.if_version == 0)
        job->job.id = dfs_start_stat(job->dfs, job->file->path, 0, target_looked, &job->job);
    else
        store(job, &put->how);
}

static void hard_linked(void *ctx, struct dfs_result *result)
{
    struct transfer_job *job = transfer_job_of(ctx);
    struct put *put = job->ctx;

    if (put_tree_must_copy(&put->tree, &result->fault)) {
        start_upload(job);
        return;
    }
    memcpy(result->file_id, job->file->first->file_id, sizeof result->file_id);
    result->copies = job->file->first->copies;
    result->count = result->entry.size_bytes;
    cli_job_done(ctx, result);
}

static int start_file(struct cli_session *session, struct transfer_job *job, void *ctx)
{
    const struct put *put = ctx;

    (void)snprintf(job->what, sizeof job->what, "PUT %s", job->file->path);
    job->dfs = session->dfs;
    job->ctx = ctx;
    if (transfer_can_link(job->file) && put->how.if_version == 0)
        put_tree_link(&put->tree, job, hard_linked);
    else
        start_upload(job);
    return 0;
}

static void file_done(const struct transfer_job *job, uint64_t ms, void *ctx)
{
    const struct put *put = ctx;
    const struct dfs_result *result = &job->job.result;
    char path[CLI_SHOWN_BYTES];
    char size[CLI_SIZE_BYTES];

    if (put->json)
        cli_print_json_line(json_pack("{s:s, s:o, s:o, s:o, s:o, s:i, s:o}", "path", job->file->path, "file",
                                      cli_json_file(result), "version", cli_json_number(result->entry.version), "size",
                                      cli_json_number(result->count), "blocks", cli_json_number(result->entry.blocks),
                                      "replicas_durable", (int)result->copies, "ms", cli_json_number(ms)));
    else
        (void)printf("%s  version %llu, %s in %u block%s, %u durable replica%s, %llu ms\n",
                     cli_shown(job->file->path, path), (unsigned long long)result->entry.version,
                     cli_size(result->count, size), result->entry.blocks, result->entry.blocks == 1 ? "" : "s",
                     result->copies, result->copies == 1 ? "" : "s", (unsigned long long)ms);
}

static int run(struct put *put, const struct cli_options *cli, struct transfer *transfer)
{
    struct put_tree *tree = &put->tree;
    struct cli_session session;
    char what[TRANSFER_WHAT_BYTES];
    int others;
    int rc;

    if (transfer->count + tree->given.count + tree->folders.count + tree->links.count == 0)
        return 0;
    (void)snprintf(what, sizeof what, "PUT %s", transfer->count > 0 ? transfer->files[0].path : "");
    rc = cli_session_open(&session, cli, true, what);
    if (rc != 0)
        return rc;
    transfer_find_hard_links(transfer);
    rc = put_tree_begin(tree, &session);
    if (rc < 0) {
        rc = transfer->count > 0 ? transfer_run(&session, transfer, start_file, file_done, put, !cli->json) : 0;
        others = put_tree_end(tree, &session, transfer);
        rc = others > rc ? others : rc;
    }
    beside_check(&session, transfer);
    if (isatty(STDERR_FILENO) == 1) /* for a job that may only write, each lookup would be audited as denied */
        beside_check_parent(&session, transfer);
    cli_session_close(&session);
    return rc;
}

int cli_put(int argc, char **argv)
{
    struct put put = {.tree = {.is_new = true}, .how = {.size = sizeof put.how}};
    struct transfer transfer = {0};
    struct dfs_tree_count count = {0};
    struct cli_options cli;
    int at;
    int rc;

    cli_options_init(&cli, "put", put_list, sizeof put_list / sizeof put_list[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0) {
        rc = take_option(&put, &cli, at);
        if (rc >= 0)
            return rc;
    }
    if (at == DFS_OPTIONS_BAD)
        return dfs_status_exit_code(DFS_BAD_USAGE);
    put.json = put.tree.json = cli.json;
    rc = cli_check_arguments(&cli, 2, INT32_MAX, cli.options.arguments_count == 0 ? "argument LOCAL" : "argument PATH");
    if (rc >= 0)
        return rc;
    rc = collect(&put, &cli, &transfer, &count);
    if (rc < 0) {
        rc = run(&put, &cli, &transfer);
        const struct transfer_left_out left_out[] = {{count.passed_over, "devices"},
                                                     {put.tree.older, "links, FIFOs or sockets"},
                                                     {count.unreadable, "unreadable"}};

        transfer_say_missing(&transfer, "put", "stored", left_out, sizeof left_out / sizeof left_out[0]);
        if (count.unreadable > 0)
            rc = dfs_status_exit_code(DFS_IO);
        else if (count.passed_over + put.tree.older > 0 && rc == 0)
            rc = 1; /* the command worked, but some files were left out */
    }
    put_tree_close(&put.tree);
    transfer_close(&transfer);
    return rc;
}
