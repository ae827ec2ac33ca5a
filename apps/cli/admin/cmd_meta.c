/* dfs meta backup, restore: save the names of all files in a tar, and make a metadata directory of it. */
#include "apps/cli/cli.h"
#include "apps/common/os/file.h"
#include "apps/common/backup/journal_check.h"
#include "apps/common/os/output.h"
#include "apps/common/backup/restore.h"
#include "apps/common/backup/tar.h"
#include "core/base/mem.h"
#include "core/conf/words.h"
#include "core/meta/journal/journal.h"
#include "core/wire/bytes_8.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define BACKUP_FILES_MAX 64
#define BACKUP_ATTEMPTS 4

/* The file that is written ------------------------------------------------------------------------------------------ */

/* Bytes go into a temporary file beside the target until all of them are synced, or to standard output. */
struct output {
    const char *path; /* NULL: standard output */
    char *temporary;
    int fd;
};

static enum dfs_status output_open(struct output *output, const char *path, struct dfs_why *why)
{
    struct dfs_conf_text text = {0};
    struct stat stat;

    *output = (struct output){.fd = STDOUT_FILENO};
    if (strcmp(path, "-") == 0)
        return DFS_OK;
    *output = (struct output){.path = path, .fd = -1};
    if (lstat(path, &stat) == 0 && !S_ISREG(stat.st_mode)) {
        dfs_why_set(why, "%s: not a regular file; specify another file, or - for standard output", path);
        return DFS_BAD_USAGE;
    }
    dfs_conf_text_add(&text, "%s.new-XXXXXX", path);
    output->temporary = dfs_conf_text_take(&text);
    output->fd = mkostemp(output->temporary, O_CLOEXEC); /* mode 0600 */
    return output->fd >= 0 ? DFS_OK : dfs_file_failed(output->temporary, errno, why);
}

static enum dfs_status output_write(const struct output *output, const void *bytes, size_t count, struct dfs_why *why)
{
    const int error = dfs_file_write_all(output->fd, bytes, count);

    return error == 0 ? DFS_OK : dfs_file_failed(output->path != NULL ? output->path : "standard output", error, why);
}

static enum dfs_status sync_folder(const char *path, struct dfs_why *why)
{
    char *folder = dfs_path_beside(path, ".");
    const int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const enum dfs_status status = fd >= 0 && fsync(fd) == 0 ? DFS_OK : dfs_file_failed(folder, errno, why);

    if (fd >= 0)
        (void)close(fd);
    dfs_free(folder);
    return status;
}

/* Renames the temporary file if all went well, otherwise removes it. So the old file stays until the new one is
 * whole. */
static enum dfs_status output_close(struct output *output, enum dfs_status status, struct dfs_why *why)
{
    if (output->path != NULL && output->fd >= 0) {
        if (status == DFS_OK && fsync(output->fd) != 0)
            status = dfs_file_failed(output->path, errno, why);
        if (close(output->fd) != 0 && status == DFS_OK)
            status = dfs_file_failed(output->path, errno, why);
        if (status == DFS_OK && rename(output->temporary, output->path) != 0)
            status = dfs_file_failed(output->path, errno, why);
        if (status != DFS_OK)
            (void)unlink(output->temporary);
        else
            status = sync_folder(output->path, why);
    }
    dfs_free(output->temporary);
    return status;
}

/* dfs meta backup --------------------------------------------------------------------------------------------------- */

struct backup {
    struct cli_session session;
    struct output output;
    struct dfs_m_backup_end end; /* which server's backup, and when it was taken */
    struct dfs_tar_entry files[BACKUP_FILES_MAX];
    size_t files_count;
    uint64_t bytes; /* of all files */
    uint64_t bytes_done;
    struct cli_progress progress;
    bool may_retry;
    bool must_retry; /* the server no longer has this backup, as after a failover */
    /* The newest page. */
    uint64_t offset;
    size_t count;
    uint8_t page[DFS_BACKUP_PAGE_BYTES];
};

static void take_files(void *ctx, const struct dfs_client_result *result)
{
    struct backup *backup = ctx;
    const struct dfs_m_backup_files *answer = result->message;

    if (result->status != DFS_OK || result->number != DFS_MSG_BACKUP_FILES)
        return;
    backup->files_count = 0;
    backup->bytes = 0;
    backup->bytes_done = 0;
    backup->end = (struct dfs_m_backup_end){
        .operation = answer->operation, .position = answer->position, .taken_ms = answer->taken_ms};
    for (uint32_t i = 0; i < answer->files_count && i < BACKUP_FILES_MAX; i++) {
        struct dfs_tar_entry *file = &backup->files[backup->files_count++];

        *file =
            (struct dfs_tar_entry){.size_bytes = answer->files[i].size_bytes, .modified_s = answer->taken_ms / 1000};
        (void)snprintf(file->name, sizeof file->name, "%.*s", (int)answer->files[i].name.count,
                       answer->files[i].name.at);
        backup->bytes += file->size_bytes;
    }
}

static void take_page(void *ctx, const struct dfs_client_result *result)
{
    struct backup *backup = ctx;
    const struct dfs_m_backup_data *page = result->message;

    backup->count = 0;
    if (result->status != DFS_OK || result->number != DFS_MSG_BACKUP_DATA ||
        page->bytes_count != dfs_bytes_8_parts(page->count))
        return;
    backup->offset = page->offset;
    backup->count = page->count;
    dfs_bytes_8_read(page->bytes, page->count, backup->page);
}

static int fail(enum dfs_status status, const struct dfs_why *why)
{
    return cli_fail("BACKUP", status, why->text);
}

/* Returns 0 or the exit code. Errors that will be retried are not printed. */
static int read_page(struct backup *backup, const struct dfs_m_backup_read *read)
{
    struct cli_job job;

    cli_session_start(&backup->session, &job, DFS_CLIENT_BACKUP_READ, read, take_page, backup);
    cli_session_wait(&backup->session, &job);
    backup->must_retry = backup->may_retry && job.result.fault.status == DFS_NOT_FOUND && !backup->session.cancelled;
    return backup->must_retry ? dfs_status_exit_code(DFS_NOT_FOUND) : cli_session_end(&backup->session, &job, "BACKUP");
}

/* Copies the bytes of one file, page by page. Returns 0 or the exit code. */
static int copy_pages(struct backup *backup, const struct dfs_tar_entry *file, struct dfs_journal_check *check)
{
    struct dfs_m_backup_read read = {.operation = backup->end.operation, .name = dfs_text_of(file->name)};
    struct dfs_why why;
    int rc = 0;

    while (rc == 0 && read.offset < file->size_bytes) {
        enum dfs_status status = DFS_OK;

        rc = read_page(backup, &read);
        if (rc != 0)
            break;
        if (backup->count == 0 || backup->offset != read.offset || backup->count > file->size_bytes - read.offset)
            return cli_fail("BACKUP", DFS_BAD_REQUEST,
                            "backup failed: the metadata server sent the wrong part of a file; "
                            "check that the dfs versions are compatible");
        dfs_journal_check_take(check, backup->page, backup->count);
        status = output_write(&backup->output, backup->page, backup->count, &why);
        if (status != DFS_OK)
            rc = fail(status, &why);
        read.offset += backup->count;
        backup->bytes_done += backup->count;
        cli_progress_show(&backup->progress, "backup", backup->bytes_done, backup->bytes);
    }
    return rc;
}

static int copy_file(struct backup *backup, const struct dfs_tar_entry *file)
{
    static const uint8_t zeros[DFS_TAR_BLOCK_BYTES];
    struct dfs_journal_check check;
    uint8_t header[DFS_TAR_BLOCK_BYTES];
    struct dfs_why why;
    enum dfs_status status;
    int rc;

    if (!dfs_journal_check_begin(&check, file->name))
        return cli_fail(
            "BACKUP", DFS_BAD_REQUEST,
            "backup failed: the metadata server listed an unexpected file; check that the dfs versions are compatible");
    dfs_tar_encode(file, header);
    status = output_write(&backup->output, header, sizeof header, &why);
    rc = status == DFS_OK ? copy_pages(backup, file, &check) : fail(status, &why);
    if (!dfs_journal_check_end(&check) && rc == 0)
        rc = cli_fail(
            "BACKUP", DFS_IO,
            "checksum mismatch in the metadata server's files, so no backup was written; check the server's disk");
    if (rc != 0)
        return rc;
    status = output_write(&backup->output, zeros, dfs_tar_padding(file->size_bytes), &why);
    return status == DFS_OK ? 0 : fail(status, &why);
}

/* Writes the last entry, "restored". With it, `tar x` alone makes a directory from which metadata can start, as
 * `dfs meta restore` does. */
static int write_end(struct backup *backup)
{
    const struct dfs_tar_entry entry = {.name = META_RESTORED_NAME, .modified_s = backup->end.taken_ms / 1000};
    uint8_t blocks[3 * DFS_TAR_BLOCK_BYTES] = {0};
    struct dfs_why why;
    enum dfs_status status;

    dfs_tar_encode(&entry, blocks);
    status = output_write(&backup->output, blocks, sizeof blocks, &why);
    return status == DFS_OK ? 0 : fail(status, &why);
}

static int copy_all(struct backup *backup)
{
    int rc = 0;

    cli_progress_begin(&backup->progress, true);
    for (size_t i = 0; i < backup->files_count && rc == 0; i++)
        rc = copy_file(backup, &backup->files[i]);
    cli_progress_end(&backup->progress);
    return rc == 0 ? write_end(backup) : rc;
}

static void print_backup(const struct backup *backup, const char *path, bool as_json)
{
    char size[CLI_SIZE_BYTES];
    char taken[CLI_TIME_BYTES];

    if (backup->output.path == NULL || !dfs_output_is_open())
        return;
    if (as_json) {
        cli_print_json(json_pack("{s:o, s:o, s:o, s:o}", "file", cli_json_name(path), "bytes",
                                 cli_json_number(backup->bytes), "taken_ms", cli_json_number(backup->end.taken_ms),
                                 "position", cli_json_number(backup->end.position)));
        return;
    }
    (void)printf("%s: metadata as of %s, %s\n"
                 "Back these up separately: data.secrets (encrypted files cannot be read without it), root.secret,\n"
                 "the CA and its key, and the auth server's data directory (accounts and keys).\n"
                 "To restore, see dfs meta --help and /usr/share/doc/dfs/docs/backup.md.\n",
                 path, cli_time(backup->end.taken_ms, taken), cli_size(backup->bytes, size));
}

static int take_backup(struct backup *backup, const char *path)
{
    struct dfs_why why;
    enum dfs_status status = output_open(&backup->output, path, &why);
    int rc;

    if (status != DFS_OK)
        return fail(status, &why);
    rc = cli_session_do(&backup->session, "BACKUP", DFS_CLIENT_BACKUP, NULL, take_files, backup);
    if (rc != 0) {
        (void)output_close(&backup->output, DFS_ABORTED, &why);
        return rc;
    }
    rc = copy_all(backup);
    status = output_close(&backup->output, rc == 0 ? DFS_OK : DFS_ABORTED, &why);
    if (rc == 0 && status != DFS_OK)
        rc = fail(status, &why);
    if (backup->must_retry)
        return rc;
    backup->end.done = rc == 0;
    backup->session.quiet = rc != 0; /* the failure was already printed */
    const int ended = cli_session_do(&backup->session, "BACKUP", DFS_CLIENT_BACKUP_END, &backup->end, NULL, NULL);

    return rc != 0 ? rc : ended;
}

/* Standard output cannot be rewound, so it gets only one attempt. */
static int take_with_retries(struct backup *backup, const char *path)
{
    for (unsigned attempt = 1;; attempt++) {
        backup->may_retry = strcmp(path, "-") != 0 && attempt < BACKUP_ATTEMPTS;
        backup->must_retry = false;
        const int rc = take_backup(backup, path);

        if (!backup->must_retry)
            return rc;
        (void)fprintf(stderr, "dfs: the backup was interrupted on the metadata server; starting over\n");
    }
}

static int backup_to(const struct cli_options *cli, const char *path)
{
    struct backup *backup;
    int rc;

    if (strcmp(path, "-") == 0 && (cli->json || isatty(STDOUT_FILENO) == 1))
        return cli_bad_usage(cli, "with the file name \"-\", the backup goes to standard output; redirect it to a file "
                                  "or pipe, and do not use --json");
    backup = dfs_alloc_zero(sizeof *backup);
    rc = cli_session_open(&backup->session, cli, true, "BACKUP");
    if (rc == 0) {
        rc = take_with_retries(backup, path);
        cli_session_close(&backup->session);
    }
    if (rc == 0)
        print_backup(backup, path, cli->json);
    dfs_free(backup);
    return rc;
}

/* dfs meta restore -------------------------------------------------------------------------------------------------- */

static int restore_from(const struct cli_options *cli, const char *from, const char *directory)
{
    struct dfs_restored restored;
    char size[CLI_SIZE_BYTES];
    char as_of[CLI_TIME_BYTES];
    struct dfs_why why;
    enum dfs_status status;

    if (directory == NULL)
        return cli_bad_usage(cli, "missing option --dir (the \"data_dir\" of dfs-meta)");
    status = dfs_restore_backup(from, directory, &restored, &why);
    if (status != DFS_OK)
        return cli_fail("RESTORE", status, why.text);
    if (restored.has_gap)
        (void)fprintf(stderr,
                      "dfs: warning: the journal files (batches-*) in %s are damaged, so the newest changes are "
                      "missing. If possible, restore from another metadata server's directory.\n",
                      from);
    if (restored.is_inconsistent)
        (void)fprintf(stderr,
                      "dfs: warning: %s has a checkpoint (metadata snapshot) but not the journal files (batches-*) "
                      "that belong to it. Files that changed while the checkpoint was being written may be missing; "
                      "look for them in the trash. If possible, restore from a complete copy of the data directory.\n",
                      from);
    if (cli->json) {
        cli_print_json(json_pack("{s:o, s:o, s:o, s:o}", "directory", cli_json_name(directory), "files",
                                 cli_json_number(restored.files), "bytes", cli_json_number(restored.bytes), "as_of_ms",
                                 cli_json_number(restored.as_of_s * 1000)));
        return 0;
    }
    (void)printf("%s: metadata as of %s, %s\n"
                 "Start dfs-meta, unless the journal is in etcd. In that case, first stop all metadata servers, move\n"
                 "the other servers' data directories aside, and run this command here:\n"
                 "    dfs-meta --config FILE --move-journal etcd --force\n"
                 "The data servers rejoin automatically. Files created after the backup are not\n"
                 "listed, but their blocks are kept; see dfs lost ls.\n",
                 directory, cli_time(restored.as_of_s * 1000, as_of), cli_size(restored.bytes, size));
    return 0;
}

/* dfs meta ----------------------------------------------------------------------------------------------------------- */

enum { META_DIR };

static const struct dfs_option meta_list[] = {
    [META_DIR] = {"dir", 0, "DIRECTORY", "restore: the target directory (the \"data_dir\" of dfs-meta)"},
    CLI_OPTIONS,
};

int cli_meta(int argc, char **argv)
{
    static const char *const verbs[] = {"backup", "restore", "leader"};
    const char *directory = NULL;
    struct cli_options cli;
    const char *verb;
    int at;
    int rc;

    cli_options_init(&cli, "meta", meta_list, sizeof meta_list / sizeof meta_list[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0)
        directory = cli.options.value;
    if (at == DFS_OPTIONS_BAD)
        return dfs_status_exit_code(DFS_BAD_USAGE);
    if (cli.options.arguments_count > 0 && strcmp(cli.options.arguments[0], "leader") == 0)
        return directory == NULL ? cli_meta_leader(&cli) : cli_bad_usage(&cli, "--dir applies only to restore");
    rc = cli_check_arguments(&cli, 2, 2, "subcommand (backup, restore or leader) or argument FILE");
    if (rc >= 0)
        return rc;
    verb = cli.options.arguments[0];
    if (strcmp(verb, "restore") == 0)
        return restore_from(&cli, cli.options.arguments[1], directory);
    if (strcmp(verb, "backup") != 0)
        return cli_bad_usage(&cli, "unknown command \"%s\"%s", dfs_quote_text(verb).text,
                             dfs_words_suggest(verb, verbs, sizeof verbs / sizeof verbs[0]).text);
    if (directory != NULL)
        return cli_bad_usage(&cli, "--dir applies only to restore; a backup is read from the running server");
    return backup_to(&cli, cli.options.arguments[1]);
}
