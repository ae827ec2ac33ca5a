#include "apps/cli/files/below.h"

#include "apps/lib/inside.h"
#include "core/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Folders that are read at the same time. */
#define READERS 8

/* Listings of a tree whose directories keep being renamed. */
#define ATTEMPTS 3

struct reader {
    struct cli_job job;
    bool is_used;
    struct dfs_entry listed; /* the directory that is expected at this path; its `entry` is 0 if unknown */
    char folder[DFS_PATH_BYTES_MAX + 2];
};

struct reading {
    struct cli_session *session;
    struct below *below;
    const char *prefix;
    size_t looked; /* entries of which the folders are being read, or were */
    int rc;
    struct dfs_entry *missing; /* directories that were no longer at their paths */
    size_t missing_count;
    struct reader readers[READERS];
};

static void start(struct reading *reading, struct reader *reader, const char *after)
{
    reader->is_used = true;
    reader->job.is_done = false;
    reader->job.id = dfs_start_read_folder(reading->session->dfs, reader->folder, after, cli_job_done, &reader->job);
}

static void start_next(struct reading *reading, struct reader *reader)
{
    const struct below *below = reading->below;

    while (reading->looked < below->count && !below->entries[reading->looked].is_folder)
        reading->looked++;
    if (reading->looked == below->count)
        return;
    reader->listed = below->entries[reading->looked++];
    (void)snprintf(reader->folder, sizeof reader->folder, "%s", reader->listed.path);
    start(reading, reader, "");
}

static void keep(struct below *below, struct dfs_page *take_page, const char *prefix)
{
    if (below->pages_count == below->pages_capacity) {
        below->pages_capacity = 2 * below->pages_capacity + 16;
        below->pages = dfs_realloc_array(below->pages, below->pages_capacity, sizeof(struct dfs_page *));
    }
    below->pages[below->pages_count++] = take_page;
    if (below->capacity < below->count + take_page->count) {
        below->capacity = 2 * below->capacity + take_page->count;
        below->entries = dfs_realloc_array(below->entries, below->capacity, sizeof *below->entries);
    }
    for (size_t i = 0; i < take_page->count; i++)
        if (strncmp(take_page->entries[i].path, prefix, strlen(prefix)) == 0)
            below->entries[below->count++] = take_page->entries[i];
}

static void note_missing(struct reading *reading, const struct dfs_entry *listed)
{
    if (listed->entry == 0)
        return;
    reading->missing = dfs_realloc_array(reading->missing, reading->missing_count + 1, sizeof *reading->missing);
    reading->missing[reading->missing_count++] = *listed;
}

static void finish(struct reading *reading, struct reader *reader)
{
    const struct dfs_fault *fault = &reader->job.result.fault;
    struct dfs_page *page = reader->job.result.page;
    char what[DFS_PATH_BYTES_MAX + 16];

    reader->is_used = false;
    if (fault->status == DFS_OK) {
        const uint64_t found = reader->job.result.entry.entry; /* older servers do not report it */

        if (found != 0 && found != reader->listed.entry) {
            note_missing(reading, &reader->listed);
            reader->listed.entry = found;
        }
        keep(reading->below, page, reading->prefix);
        if (page->more)
            start(reading, reader, page->entries[page->count - 1].path);
        return;
    }
    if (fault->status == DFS_NOT_FOUND || fault->status == DFS_NOT_A_FOLDER) {
        note_missing(reading, &reader->listed);
        return;
    }
    (void)snprintf(what, sizeof what, "LIST %s", reader->folder);
    reading->rc = cli_fail(what, fault->status, fault->words);
}

/* false: nothing is left to do. */
static bool turn(struct reading *reading)
{
    struct cli_session *session = reading->session;
    size_t used = 0;

    for (size_t i = 0; i < READERS; i++) {
        struct reader *reader = &reading->readers[i];

        if (!reader->is_used && session->interrupts == 0 && reading->rc == 0)
            start_next(reading, reader);
        used += reader->is_used;
    }
    if (used == 0)
        return false;
    cli_session_poll(session, -1);
    for (size_t i = 0; i < READERS; i++) {
        struct reader *reader = &reading->readers[i];

        if (reader->is_used && !reader->job.is_done && session->cancelled)
            cli_session_leave(session, &reader->job);
        if (reader->is_used && reader->job.is_done)
            finish(reading, reader);
    }
    return true;
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct dfs_entry *)a)->path, ((const struct dfs_entry *)b)->path);
}

/* Returns the path of a missing directory that may still exist elsewhere; NULL: all have been removed. */
static const char *find_renamed(const struct reading *reading)
{
    for (size_t i = 0; i < reading->missing_count; i++) {
        const struct dfs_m_look look = {.path = dfs_text_of(""), .at = reading->missing[i].entry};
        struct cli_job job;

        cli_session_start(reading->session, &job, DFS_CLIENT_LOOK, &look, NULL, NULL);
        cli_session_wait(reading->session, &job);
        if (job.result.fault.status != DFS_NOT_FOUND)
            return reading->missing[i].path;
    }
    return NULL;
}

/* Returns the exit code. If that is 0, *ret_renamed is the result of find_renamed. */
static int read_once(struct cli_session *session, const char *folder, const char *prefix, struct below *below,
                     const char **ret_renamed)
{
    struct reading *reading = dfs_alloc_zero(sizeof *reading);
    int rc;

    reading->session = session;
    reading->below = below;
    reading->prefix = prefix;
    reading->readers[0].listed = (struct dfs_entry){.path = folder, .entry = below->top.entry};
    (void)snprintf(reading->readers[0].folder, sizeof reading->readers[0].folder, "%s", folder);
    start(reading, &reading->readers[0], "");
    while (turn(reading)) {
        /* goes on */
    }
    *ret_renamed = reading->rc == 0 && session->interrupts == 0 ? find_renamed(reading) : NULL;
    rc = reading->rc == 0 && session->interrupts > 0 ? dfs_status_exit_code(DFS_ABORTED) : reading->rc;
    dfs_free(reading->missing);
    dfs_free(reading);
    return rc;
}

static int read_all(struct cli_session *session, const char *folder, const char *prefix, struct below *below)
{
    const struct dfs_entry top = below->top;
    char what[DFS_PATH_BYTES_MAX + 16];
    const char *renamed;
    int rc = read_once(session, folder, prefix, below, &renamed);

    /* Another attempt cannot find the top directory under a new name. */
    for (unsigned attempt = 1; rc == 0 && renamed != NULL && renamed != folder && attempt < ATTEMPTS; attempt++) {
        below_close(below);
        *below = (struct below){.top = top};
        rc = read_once(session, folder, prefix, below, &renamed);
    }
    if (rc == 0 && renamed != NULL) {
        (void)snprintf(what, sizeof what, "LIST %s", renamed);
        rc = cli_fail(what, DFS_NOT_FOUND,
                      "the directory was renamed while the tree was being listed; retry, or read from a snapshot");
    }
    if (below->count > 1)
        qsort(below->entries, below->count, sizeof *below->entries, by_path);
    return rc;
}

int below_read(struct cli_session *session, const char *folder, const char *prefix, struct below *ret_below)
{
    *ret_below = (struct below){.count = 0};
    return read_all(session, folder, prefix, ret_below);
}

static void take_top(void *ctx, const struct dfs_client_result *result)
{
    struct below *below = ctx;

    if (result->status == DFS_OK && result->item != NULL)
        below->top = lib_result_entry(result);
}

int below_read_folder(struct cli_session *session, const char *folder, struct below *ret_below)
{
    const struct dfs_m_look look = {.path = dfs_text_of(folder), .kind = DFS_KIND_FOLDER};
    const struct dfs_fault *fault;
    char what[DFS_PATH_BYTES_MAX + 16];
    struct cli_job job;

    *ret_below = (struct below){.count = 0};
    cli_session_start(session, &job, DFS_CLIENT_LOOK, &look, take_top, ret_below);
    cli_session_wait(session, &job);
    fault = &job.result.fault;
    if (fault->status == DFS_NOT_FOUND)
        return 0;
    (void)snprintf(what, sizeof what, "LIST %s", folder);
    if (fault->status != DFS_OK && fault->status != DFS_REFUSED)
        return cli_fail(what, fault->status, fault->words);
    return read_all(session, folder, "", ret_below);
}

static void take_is_filtered(void *ctx, const struct dfs_client_result *result)
{
    *(bool *)ctx = result->status == DFS_OK && result->number == DFS_MSG_FOLDER_PAGE &&
                   ((const struct dfs_m_folder_page *)result->message)->is_filtered != 0;
}

bool below_is_filtered(struct cli_session *session, const char *folder)
{
    const struct dfs_m_read_folder request = {.path = dfs_text_of(folder), .after = dfs_text_of(""), .limit = 1};
    bool is_filtered = false;
    struct cli_job job;

    cli_session_start(session, &job, DFS_CLIENT_READ_FOLDER, &request, take_is_filtered, &is_filtered);
    cli_session_wait(session, &job);
    return is_filtered;
}

void below_close(struct below *below)
{
    for (size_t i = 0; i < below->pages_count; i++)
        dfs_page_free(below->pages[i]);
    dfs_free(below->pages);
    dfs_free(below->entries);
}
