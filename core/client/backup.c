/*
 * One step runs at a time, either a request or an operation on the sink:
 *
 *     BACKUP... -> for each file: header, (BACKUP_READ, page)... -> last entry -> finish the sink -> BACKUP_END
 *
 * After a failure the sink is discarded. BACKUP_END then still lets the server release its files.
 */
#include "core/client/backup.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/wire/backup.h"
#include "core/wire/bytes_8.h"
#include "core/wire/tar.h"

#include <stdio.h>

#define INCOMPATIBLE "; check that the dfs versions are compatible"

enum phase {
    BEGINNING, /* BACKUP */
    COPYING,   /* BACKUP_READ, or a push */
    FINISHING, /* the sink is committed or discarded */
    ENDING     /* BACKUP_END */
};

struct backup {
    struct client_command base;
    struct dfs_client *client;
    struct client_request request;
    struct client_local local;
    enum phase phase;
    uint64_t sink;
    const enum dfs_backup_place *place;
    uint64_t sink_bytes;
    bool commits;                /* from FINISHING on */
    struct dfs_m_backup_end end; /* `done`: the sink was committed */
    struct dfs_tar_entry *files; /* NULL before BACKUP_FILES. The last one is DFS_BACKUP_LAST_NAME */
    uint32_t files_count;
    uint32_t headers; /* pushed so far; the pages of the newest one are being copied */
    uint64_t offset;  /* of the next page */
    enum dfs_status failure;
    char failure_words[CLIENT_WORDS_BYTES];
};

static struct backup *backup_of(struct client_command *command)
{
    return dfs_container_of(command, struct backup, base);
}

/* The end ---------------------------------------------------------------------------------------------------------- */

static void backup_free(struct backup *backup)
{
    dfs_client_request_stop(&backup->request);
    dfs_client_local_leave(&backup->local);
    dfs_free(backup->files);
    dfs_free(backup);
}

static void answer(struct backup *backup)
{
    const struct dfs_client_result result = {.status = backup->failure,
                                             .words =
                                                 backup->failure == DFS_OK ? "backup: done" : backup->failure_words,
                                             .number = backup->end.done ? DFS_MSG_BACKUP_END : 0,
                                             .message = backup->end.done ? &backup->end : NULL,
                                             .bytes = backup->base.total_bytes};

    DFS_ASSERT(backup->failure != DFS_OK || backup->end.done);
    dfs_client_command_end(&backup->base, &result);
    backup_free(backup);
}

static void note_failure(struct backup *backup, enum dfs_status status, const char *words)
{
    DFS_ASSERT(status != DFS_OK);
    if (backup->failure != DFS_OK)
        return;
    backup->failure = status;
    dfs_client_say(backup->failure_words, "backup: %s", words);
}

static void finish_sink(struct backup *backup)
{
    DFS_ASSERT(backup->phase < FINISHING && !dfs_client_local_is_busy(&backup->local));
    backup->phase = FINISHING;
    dfs_client_request_stop(&backup->request);
    backup->commits = backup->failure == DFS_OK;
    dfs_client_finish(&backup->local, backup->sink, backup->commits);
}

/* A sink that is busy has to answer first. */
static void fail(struct backup *backup, enum dfs_status status, const char *words)
{
    note_failure(backup, status, words);
    if (backup->phase == ENDING)
        answer(backup);
    else if (!dfs_client_local_is_busy(&backup->local))
        finish_sink(backup);
}

static void on_finished(struct backup *backup, bool has_succeeded)
{
    backup->end.done = backup->commits && has_succeeded;
    if (backup->failure == DFS_OK) {
        backup->phase = ENDING;
        if (backup->place != NULL)
            backup->end.place = (uint8_t)*backup->place;
        dfs_client_request_start(&backup->request);
        return;
    }
    /* The server may be the reason for the failure, so nothing waits for it. It also releases an idle backup. */
    if (backup->files != NULL && backup->client->session.hello == 0)
        dfs_client_session_notify(&backup->client->session, DFS_MSG_BACKUP_END, &backup->end);
    answer(backup);
}

/* Copying ---------------------------------------------------------------------------------------------------------- */

/* The single buffer of a backup does not wait for the blocks of other commands. */
static struct dfs_buf *zeros_new(struct backup *backup, size_t bytes)
{
    struct dfs_buf *buf = dfs_buf_new_forced(&backup->client->budget.pool, bytes);

    buf->count = bytes;
    memset(buf->bytes, 0, bytes);
    return buf;
}

static void push(struct backup *backup, struct dfs_buf *take_buf)
{
    dfs_client_push(&backup->local, backup->sink, backup->sink_bytes, take_buf, 0, take_buf->count);
    backup->sink_bytes += take_buf->count;
    dfs_buf_unref(take_buf);
}

/* With the padding of the file before it. Two empty blocks after the last header end the archive. */
static void push_header(struct backup *backup)
{
    const size_t padding = dfs_tar_padding(backup->sink_bytes);
    const size_t blocks = backup->headers + 1 == backup->files_count ? 3 : 1;
    struct dfs_buf *buf = zeros_new(backup, padding + blocks * DFS_TAR_BLOCK_BYTES);

    dfs_tar_encode(&backup->files[backup->headers++], buf->bytes + padding);
    backup->offset = 0;
    push(backup, buf);
}

static uint64_t bytes_left(const struct backup *backup)
{
    DFS_ASSERT(backup->phase == COPYING && backup->headers > 0);
    return backup->files[backup->headers - 1].size_bytes - backup->offset;
}

static void on_sink(void *user, struct client_transfer *transfer, const struct dfs_event *event)
{
    struct backup *backup = user;

    (void)transfer;
    dfs_client_command_progress(&backup->base);
    if (event->local.status != DFS_OK)
        note_failure(backup, event->local.status, "cannot write the local file");
    if (backup->phase == FINISHING)
        on_finished(backup, event->local.status == DFS_OK);
    else if (backup->failure != DFS_OK || backup->headers == backup->files_count)
        finish_sink(backup);
    else if (bytes_left(backup) > 0)
        dfs_client_request_start(&backup->request);
    else
        push_header(backup);
}

static void on_pending(struct backup *backup)
{
    dfs_client_command_progress(&backup->base);
    dfs_client_request_start(&backup->request);
}

static void on_files(struct backup *backup, const struct dfs_m_backup_files *m)
{
    backup->end.position = m->position;
    backup->end.taken_ms = m->taken_ms;
    backup->files_count = m->files_count + 1;
    backup->files = dfs_alloc_zero_array(backup->files_count, sizeof *backup->files);
    for (uint32_t i = 0; i < backup->files_count; i++) {
        struct dfs_tar_entry *file = &backup->files[i];
        const bool is_last = i == m->files_count;
        const struct dfs_text name = is_last ? dfs_text_of(DFS_BACKUP_LAST_NAME) : m->files[i].name;

        (void)snprintf(file->name, sizeof file->name, "%.*s", (int)name.count, name.at);
        file->size_bytes = is_last ? 0 : m->files[i].size_bytes;
        file->modified_s = m->taken_ms / 1000;
        backup->base.total_bytes += file->size_bytes;
    }
    backup->phase = COPYING;
    push_header(backup);
}

static void on_page(struct backup *backup, const struct dfs_m_backup_data *m)
{
    if (m->offset != backup->offset || m->count == 0 || m->count > bytes_left(backup) ||
        m->bytes_count != dfs_bytes_8_parts(m->count)) {
        fail(backup, DFS_BAD_REQUEST, "the metadata server sent the wrong part of a file" INCOMPATIBLE);
        return;
    }
    struct dfs_buf *buf = zeros_new(backup, m->count);

    dfs_bytes_8_read(m->bytes, m->count, buf->bytes);
    backup->offset += m->count;
    backup->base.done_bytes += m->count;
    push(backup, buf);
}

/* Requests --------------------------------------------------------------------------------------------------------- */

static void send_request(struct client_request *request)
{
    const struct backup *backup = dfs_container_of(request, struct backup, request);
    const struct dfs_id operation = backup->end.operation;

    DFS_ASSERT(backup->phase != FINISHING);
    if (backup->phase == BEGINNING)
        dfs_client_request_send(
            request, DFS_MSG_BACKUP,
            &(struct dfs_m_backup){.operation = operation, .batch = DFS_BACKUP_OF_OPERATOR, .wants_progress = true});
    else if (backup->phase == COPYING)
        dfs_client_request_send(
            request, DFS_MSG_BACKUP_READ,
            &(struct dfs_m_backup_read){.operation = operation,
                                        .name = dfs_text_of(backup->files[backup->headers - 1].name),
                                        .offset = backup->offset});
    else
        dfs_client_request_send(request, DFS_MSG_BACKUP_END, &backup->end);
}

static void on_answer(struct client_request *request, const struct dfs_incoming *in)
{
    struct backup *backup = dfs_container_of(request, struct backup, request);
    struct client_status status;

    if (dfs_client_is_status(in, &status) && status.status != DFS_OK)
        fail(backup, status.status, status.words);
    else if (backup->phase == BEGINNING && in->number == DFS_MSG_BACKUP_PENDING)
        on_pending(backup);
    else if (backup->phase == BEGINNING && in->number == DFS_MSG_BACKUP_FILES)
        on_files(backup, in->body);
    else if (backup->phase == COPYING && in->number == DFS_MSG_BACKUP_DATA)
        on_page(backup, in->body);
    else if (backup->phase == ENDING && in->number == DFS_MSG_STATUS)
        answer(backup);
    else
        fail(backup, DFS_BAD_REQUEST, "unexpected response from the metadata server" INCOMPATIBLE);
}

/* The command ------------------------------------------------------------------------------------------------------ */

static void command_fail(struct client_command *command, enum dfs_status status, const char *words)
{
    fail(backup_of(command), status, words);
}

static bool command_waits_for_host(struct client_command *command)
{
    return dfs_client_local_is_busy(&backup_of(command)->local);
}

static void command_note_wait(struct client_command *command)
{
    dfs_client_request_note_wait(&backup_of(command)->request);
}

static void command_drop(struct client_command *command)
{
    dfs_client_command_forget(command);
    backup_free(backup_of(command));
}

void dfs_client_backup_start(struct dfs_client *client, uint64_t id, const struct dfs_client_backup *wanted)
{
    static const struct client_command_kind kind = {.name = "backup",
                                                    .fail = command_fail,
                                                    .waits_for_host = command_waits_for_host,
                                                    .note_wait = command_note_wait,
                                                    .drop = command_drop};
    struct backup *backup = dfs_alloc_zero(sizeof *backup);
    struct dfs_id *operation = &backup->end.operation;

    dfs_client_command_init(&client->commands, &backup->base, &kind, id);
    dfs_client_local_init(&backup->local, &client->transfers, backup, on_sink);
    dfs_client_request_init(&backup->request, &client->session, &backup->base, send_request, on_answer);
    backup->client = client;
    backup->sink = wanted->sink;
    backup->place = wanted->place;
    client->env.rng->random(client->env.ctx, DFS_RNG_ID, operation->bytes, sizeof operation->bytes);
    dfs_id_make_random(operation);
    dfs_client_request_start(&backup->request);
}
