#include "apps/cli/trash/trash.h"

#include "apps/cli/transfer/transfer.h"
#include "core/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Reading ---------------------------------------------------------------------------------------------------------- */

struct reading {
    const struct trash_query *query;
    struct trash *trash;
    uint64_t next;
};

bool trash_is_in(const char *path, const char *removed_path)
{
    const size_t bytes = strlen(path);

    return bytes == 0 ||
           (strncmp(removed_path, path, bytes) == 0 && (removed_path[bytes] == '\0' || removed_path[bytes] == '/'));
}

static char *copy_of(struct dfs_text text)
{
    char *copy = dfs_alloc_zero(text.count + 1u);

    return text.count > 0 ? memcpy(copy, text.at, text.count) : copy;
}

static void take_page(void *ctx, const struct dfs_client_result *result)
{
    static const struct dfs_w_deletion unknown;
    struct reading *reading = ctx;
    struct trash *trash = reading->trash;
    const struct dfs_m_trash_page *page = result->message;

    if (result->status != DFS_OK || result->number != DFS_MSG_TRASH_PAGE)
        return;
    reading->next = page->next;
    for (uint32_t i = 0; i < page->versions_count; i++) {
        const struct dfs_w_trashed *version = &page->versions[i];
        const struct dfs_w_deletion *deletion = i < page->deletions_count ? &page->deletions[i] : &unknown;
        struct removed **all = version->version != 0 ? &trash->versions : &trash->folders;
        size_t *count = version->version != 0 ? &trash->count : &trash->folders_count;
        char *path = copy_of(version->path);

        if (!reading->query->matches(reading->query->path, path)) {
            dfs_free(path);
            continue;
        }
        *all = dfs_grow_array(*all, *count, sizeof **all);
        (*all)[(*count)++] = (struct removed){.path = path,
                                              .version = version->version,
                                              .bytes = version->size_bytes,
                                              .removed_ms = version->removed_ms,
                                              .due_ms = version->due_ms,
                                              .replaced = version->replaced != 0,
                                              .parent_modified_ns = deletion->parent_modified_ns,
                                              .file = deletion->file,
                                              .original = deletion->original,
                                              .linked = deletion->linked.count > 0 ? copy_of(deletion->linked) : NULL};
    }
}

static int compare(const void *a, const void *b)
{
    const struct removed *left = a;
    const struct removed *right = b;
    const int order = strcmp(left->path, right->path);

    return order != 0 ? order : (left->version < right->version) - (left->version > right->version);
}

enum dfs_status trash_read(struct cli_session *session, const struct trash_query *query, struct trash *ret_trash)
{
    struct dfs_m_trash page = {.prefix = dfs_text_of(query->prefix), .wants_trees = 1};
    struct reading reading = {.query = query, .trash = ret_trash};
    char what[TRANSFER_WHAT_BYTES];
    enum dfs_status rc;

    *ret_trash = (struct trash){.count = 0};
    (void)snprintf(what, sizeof what, "TRASH %s", query->path);
    do {
        reading.next = 0;
        rc = cli_session_do(session, what, DFS_CLIENT_TRASH, &page, take_page, &reading);
        page.after = reading.next;
    } while (rc == DFS_OK && page.after != 0 && session->interrupts == 0);
    if (rc == DFS_OK && session->interrupts > 0)
        rc = DFS_ABORTED;
    if (ret_trash->count > 1)
        qsort(ret_trash->versions, ret_trash->count, sizeof *ret_trash->versions, compare);
    if (ret_trash->folders_count > 1)
        qsort(ret_trash->folders, ret_trash->folders_count, sizeof *ret_trash->folders, compare);
    return rc;
}

void trash_close(struct trash *trash)
{
    trash_keep(trash->versions, &trash->count, NULL);
    trash_keep(trash->folders, &trash->folders_count, NULL);
    dfs_free(trash->versions);
    dfs_free(trash->folders);
}

void trash_keep(struct removed *all, size_t *count, const bool *keep)
{
    size_t kept = 0;

    for (size_t i = 0; i < *count; i++) {
        if (keep != NULL && keep[i]) {
            all[kept++] = all[i];
            continue;
        }
        dfs_free(all[i].path);
        dfs_free(all[i].linked);
    }
    *count = kept;
}

/* One request for each version ------------------------------------------------------------------------------------- */

struct change {
    enum dfs_client_command code;
    const struct cli *cli;
    const struct trash *trash;
    struct transfer files; /* in the order of the versions */
    uint64_t *versions;    /* the numbers in the answers, in the same order */
};

/* A success with words of its own is a warning of the metadata server. */
static void take_changed(void *ctx, const struct dfs_client_result *result)
{
    const struct transfer_job *job = ctx;
    const struct change *change = job->ctx;
    const struct dfs_m_changed *answer = result->message;
    const char *usual = dfs_status_words(DFS_OK);

    if (result->status != DFS_OK || result->number != DFS_MSG_CHANGED)
        return;
    change->versions[job->file - change->files.files] = answer->version;
    if (answer->words.count > 0 &&
        (answer->words.count != strlen(usual) || memcmp(answer->words.at, usual, answer->words.count) != 0)) {
        char words[DFS_WORDS_BYTES_MAX + 1];
        char shown[2][CLI_SHOWN_BYTES];

        (void)snprintf(words, sizeof words, "%.*s", (int)answer->words.count, answer->words.at);
        (void)fprintf(stderr, "dfs: %s: %s\n", cli_shown(job->what, shown[0]), cli_shown(words, shown[1]));
    }
}

static enum dfs_status start_change(struct cli_session *session, struct transfer_job *job, void *ctx)
{
    const struct change *change = ctx;
    const struct removed *version = &change->trash->versions[job->file - change->files.files];
    const struct dfs_m_purge purge = {.path = dfs_text_of(version->path), .version = version->version};
    const struct dfs_m_restore restore = {.path = dfs_text_of(version->path), .version = version->version};

    (void)snprintf(job->what, sizeof job->what, "%s %s", change->code == DFS_CLIENT_PURGE ? "PURGE" : "RESTORE",
                   version->path);
    job->ctx = ctx;
    cli_session_start(session, &job->job, change->code,
                      change->code == DFS_CLIENT_PURGE ? (const void *)&purge : &restore, take_changed, job);
    return DFS_OK;
}

static void changed(const struct transfer_job *job, uint64_t ms, void *ctx)
{
    const struct change *change = ctx;

    (void)ms;
    if (change->cli->json)
        cli_print_json_line(json_pack("{s:s, s:o}", "path", job->file->path, "version",
                                      cli_json_number(change->versions[job->file - change->files.files])));
}

enum dfs_status trash_change(struct cli_session *session, const struct cli *cli, enum dfs_client_command code,
                             const struct trash *trash, size_t *ret_done)
{
    const bool purges = code == DFS_CLIENT_PURGE;
    struct change change = {.code = code, .cli = cli, .trash = trash, .files = {.gone_is_done = purges}};
    enum dfs_status rc;

    change.versions = dfs_alloc_zero_array(trash->count + 1, sizeof *change.versions);
    for (size_t i = 0; i < trash->count; i++)
        transfer_add(&change.files, "", trash->versions[i].path, 0);
    rc = transfer_run(session, &change.files, start_change, changed, &change, true);
    transfer_say_missing(&change.files, cli->command->name, purges ? "deleted" : "restored", NULL, 0);
    *ret_done = change.files.done;
    transfer_close(&change.files);
    dfs_free(change.versions);
    return rc;
}
