#include "apps/cli/backup/take.h"

#include "apps/common/os/file.h"
#include "apps/lib/inside.h"
#include "core/base/mem.h"
#include "core/meta/journal/archive.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define ATTEMPTS 4
#define PROGRESS_MS 100

/* The output of one attempt. While the command runs, only the sink's functions touch it. */
struct output {
    const struct backup_target *target;
    char *temporary; /* NULL: there is none, or it has taken its name */
    int file;
    bool is_encrypting;
    struct age age;
    struct meta_archive_ops ops;
    struct meta_archive archive;
    enum dfs_backup_place place;
    enum dfs_status status; /* of the first local failure */
    struct dfs_why why;
};

static const char *name_of(const struct output *output)
{
    return output->target->path != NULL ? output->target->path : "standard output";
}

static enum dfs_status create_file(struct output *output)
{
    const char *path = output->target->path;
    struct dfs_conf_text text = {0};
    struct stat facts;

    if (lstat(path, &facts) == 0 && !S_ISREG(facts.st_mode)) {
        dfs_why_set(&output->why, "%s: not a regular file; specify another file%s", path,
                    output->target->key == NULL ? ", or - for standard output" : " or a directory");
        return DFS_BAD_USAGE;
    }
    dfs_conf_text_add(&text, "%s.new-XXXXXX", path);
    output->file = mkostemp(text.bytes, O_CLOEXEC);
    const int error = errno;

    if (output->file >= 0)
        output->temporary = dfs_conf_text_take(&text);
    dfs_conf_text_close(&text);
    return output->file >= 0 ? DFS_OK : dfs_file_failed(path, error, &output->why);
}

static void output_open(struct output *output, const struct backup_target *target)
{
    *output = (struct output){
        .target = target, .file = target->path == NULL ? STDOUT_FILENO : -1, .ops.on_records = target->on_records};
    meta_archive_begin(&output->archive, &output->ops, target->ctx);
    if (target->path != NULL)
        output->status = create_file(output);
    output->is_encrypting = output->status == DFS_OK && target->key != NULL;
    if (output->is_encrypting)
        output->status = age_start(&output->age, target->key, true, output->file, &output->why);
}

static void end_encryption(struct output *output)
{
    if (output->is_encrypting)
        output->status = age_finish(&output->age, output->status, &output->why);
    output->is_encrypting = false;
}

static void output_close(struct output *output)
{
    (void)meta_archive_end(&output->archive);
    end_encryption(output);
    if (output->temporary != NULL)
        (void)unlink(output->temporary);
    if (output->target->path != NULL && output->file >= 0)
        (void)close(output->file);
    dfs_free(output->temporary);
}

/* The sink --------------------------------------------------------------------------------------------------------- */

static enum dfs_status explain_damage(struct output *output)
{
    dfs_why_set(&output->why, "no backup was written, because %s; check the metadata server's disk",
                output->archive.fault);
    return DFS_IO;
}

static enum dfs_status sink_write(void *ctx, uint64_t offset, const uint8_t *bytes, size_t length)
{
    struct output *output = ctx;
    const struct backup_target *target = output->target;
    const int fd = output->is_encrypting ? output->age.plaintext : output->file;
    int error;

    if (meta_archive_take(&output->archive, bytes, length) != DFS_OK)
        output->status = explain_damage(output);
    else if (offset == 0 && target->write_preface != NULL)
        output->status = target->write_preface(target->ctx, fd, output->archive.entry.modified_s, &output->why);
    if (output->status == DFS_OK && (error = dfs_file_write_all(fd, bytes, length)) != 0)
        output->status = dfs_file_failed(name_of(output), error, &output->why);
    return output->status;
}

static enum dfs_status publish(struct output *output)
{
    const char *path = output->target->path;

    if (fsync(output->file) != 0 || rename(output->temporary, path) != 0)
        return dfs_file_failed(path, errno, &output->why);
    dfs_free(output->temporary);
    output->temporary = NULL;
    char *directory = dfs_path_beside(path, ".");
    const int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const enum dfs_status status = fd >= 0 && fsync(fd) == 0 ? DFS_OK : dfs_file_failed(directory, errno, &output->why);

    if (fd >= 0)
        (void)close(fd);
    dfs_free(directory);
    return status;
}

static enum dfs_status sink_finish(void *ctx, bool commit)
{
    struct output *output = ctx;
    const struct backup_target *target = output->target;

    if (!commit)
        return DFS_OK;
    if (meta_archive_end(&output->archive) != DFS_OK)
        output->status = explain_damage(output);
    else if (target->approve != NULL)
        output->status = target->approve(target->ctx, &output->why);
    end_encryption(output);
    if (output->status == DFS_OK && target->path != NULL)
        output->status = publish(output);
    if (output->status == DFS_OK && target->place != NULL)
        output->place = target->place(target->ctx, output->file, output->archive.entry.modified_s * 1000);
    return output->status;
}

/* The command ------------------------------------------------------------------------------------------------------ */

static void take_result(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_backup_end *end = result->message;

    if (result->number == DFS_MSG_BACKUP_END)
        *(struct backup_taken *)ctx = (struct backup_taken){
            .is_written = true, .bytes = result->bytes, .taken_ms = end->taken_ms, .position = end->position};
}

static void run_command(struct cli_session *session, struct output *output, struct backup_taken *taken)
{
    static const struct dfs_local_sink_ops ops = {.write = sink_write, .finish = sink_finish};
    struct dfs_local *local = dfs_real_local(session->dfs->real);
    struct dfs_client_backup backup = {.place = &output->place};
    struct cli_progress progress;
    struct cli_job job;
    uint64_t done_bytes;
    uint64_t total_bytes;
    const enum dfs_status status = dfs_local_sink_custom(local, &ops, output, false, &backup.sink);

    DFS_ASSERT(status == DFS_OK); /* it is the only one */
    cli_session_start(session, &job, DFS_CLIENT_TAKE_BACKUP, &backup, take_result, taken);
    cli_progress_begin(&progress, true);
    while (!job.is_done && !session->cancelled) {
        cli_session_poll(session, PROGRESS_MS);
        if (lib_progress(session->dfs, job.id, &done_bytes, &total_bytes) && total_bytes > 0)
            cli_progress_show(&progress, "backup", done_bytes, total_bytes);
    }
    cli_progress_end(&progress);
    cli_session_leave(session, &job);
    dfs_local_forget(local, backup.sink);
    taken->fault = job.result.fault;
}

/* true: it has to start over, and the session is still open. */
static bool attempt(struct cli_session *session, const struct backup_target *target, bool may_retry,
                    struct backup_taken *taken)
{
    struct output output;

    *taken = (struct backup_taken){.is_written = false};
    output_open(&output, target);
    if (output.status == DFS_OK)
        run_command(session, &output, taken);
    const bool retries =
        may_retry && !session->cancelled && taken->fault.status == DFS_NOT_FOUND && output.status == DFS_OK;

    if (!retries)
        cli_session_close(session); /* first: after a cancellation, the sink may still be writing */
    output_close(&output);
    if (output.status != DFS_OK && !session->cancelled)
        (void)lib_fault(&taken->fault, output.status, output.why.text);
    return retries;
}

enum dfs_status backup_take(struct cli_session *session, const struct backup_target *target,
                            struct backup_taken *ret_taken)
{
    /* Standard output cannot be rewound. */
    for (int i = 1; attempt(session, target, target->path != NULL && i < ATTEMPTS, ret_taken); i++)
        (void)fprintf(stderr, "dfs: the backup was interrupted on the metadata server; starting over\n");
    return ret_taken->fault.status;
}
