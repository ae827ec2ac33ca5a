#include "apps/cli/trash/trash.h"

#include "apps/cli/calls.h"
#include "apps/cli/transfer/transfer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Reading ---------------------------------------------------------------------------------------------------------- */

bool trash_is_in(const char *path, const char *removed_path)
{
    const size_t bytes = strlen(path);

    return bytes == 0 ||
           (strncmp(removed_path, path, bytes) == 0 && (removed_path[bytes] == '\0' || removed_path[bytes] == '/'));
}

static char *copy_of(struct dfs_text text)
{
    return memcpy(dfs_alloc_zero(text.count + 1u), text.at, text.count);
}

static void append(struct removed **all, size_t *count, const struct removed *removed)
{
    *all = dfs_grow_array(*all, *count, sizeof **all);
    (*all)[(*count)++] = *removed;
}

static void add_page(struct trash *trash, const struct trash_query *query, const struct dfs_m_trash_page *page)
{
    static const struct dfs_w_deletion unknown;

    for (uint32_t i = 0; i < page->versions_count; i++) {
        const struct dfs_w_trashed *version = &page->versions[i];
        const struct dfs_w_deletion *deletion = i < page->deletions_count ? &page->deletions[i] : &unknown;

        if (!query->matches(query->path, version->path.at))
            continue;
        struct removed removed = {.path = copy_of(version->path),
                                  .version = version->version,
                                  .bytes = version->size_bytes,
                                  .removed_ms = version->removed_ms,
                                  .due_ms = version->due_ms,
                                  .replaced = version->replaced != 0,
                                  .parent_modified_ns = deletion->parent_modified_ns,
                                  .file = deletion->file,
                                  .original = deletion->original};

        if (deletion->linked.count > 0)
            removed.linked = copy_of(deletion->linked);
        if (version->version != 0)
            append(&trash->versions, &trash->count, &removed);
        else
            append(&trash->folders, &trash->folders_count, &removed);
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
    struct dfs_m_trash request = {.prefix = dfs_text_of(query->prefix), .wants_trees = 1};
    DFS_OWNED struct dfs_m_trash_page *page = nullptr;
    char what[TRANSFER_WHAT_BYTES];
    enum dfs_status status;

    *ret_trash = (struct trash){.count = 0};
    (void)snprintf(what, sizeof what, "TRASH %s", query->path);
    do {
        status = cli_call_trash(session, what, &request, &page);
        if (status != DFS_OK)
            break;
        add_page(ret_trash, query, page);
        request.after = page->next;
    } while (request.after != 0 && session->interrupts == 0);
    if (status == DFS_OK && session->interrupts > 0)
        status = DFS_ABORTED;
    if (ret_trash->count > 1)
        qsort(ret_trash->versions, ret_trash->count, sizeof *ret_trash->versions, compare);
    if (ret_trash->folders_count > 1)
        qsort(ret_trash->folders, ret_trash->folders_count, sizeof *ret_trash->folders, compare);
    return status;
}

void trash_close(struct trash *trash)
{
    trash_keep(trash->versions, &trash->count, nullptr);
    trash_keep(trash->folders, &trash->folders_count, nullptr);
    dfs_free(trash->versions);
    dfs_free(trash->folders);
}

void trash_keep(struct removed *all, size_t *count, const bool *keep)
{
    size_t kept = 0;

    for (size_t i = 0; i < *count; i++) {
        if (keep != nullptr && keep[i]) {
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

static void take_changed(void *ctx, const struct dfs_client_result *result)
{
    const struct transfer_job *job = ctx;
    const struct change *change = job->ctx;
    const struct dfs_m_changed *answer = result->message;

    if (result->status != DFS_OK || result->number != DFS_MSG_CHANGED)
        return;
    change->versions[job->file - change->files.files] = answer->version;
    if (result->reason == DFS_REASON_WARNING) {
        char shown[2][CLI_SHOWN_BYTES];

        (void)fprintf(stderr, "dfs: %s: %s\n", cli_shown(job->what, shown[0]),
                      cli_shown(result->words + result->head_bytes, shown[1]));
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

static void changed(const struct transfer_job *job, uint64_t, void *ctx)
{
    const struct change *change = ctx;

    if (change->cli->json)
        cli_print_json_line(json_pack("{s:s, s:o}", "path", job->file->path, "version",
                                      cli_json_number(change->versions[job->file - change->files.files])));
}

enum dfs_status trash_change(struct cli *cli, enum dfs_client_command code, const struct trash *trash, size_t *ret_done)
{
    const bool purges = code == DFS_CLIENT_PURGE;
    struct change change = {.code = code, .cli = cli, .trash = trash, .files = {.gone_is_done = purges}};
    enum dfs_status status;

    change.versions = dfs_alloc_zero_array(trash->count + 1, sizeof *change.versions);
    for (size_t i = 0; i < trash->count; i++)
        transfer_add(&change.files, "", trash->versions[i].path, 0);
    status = transfer_run(&cli->session, &change.files, start_change, changed, &change, true);
    transfer_say_missing(&change.files, cli_group_of(cli->command)->name, purges ? "deleted" : "restored", nullptr, 0);
    *ret_done = change.files.done;
    transfer_close(&change.files);
    dfs_free(change.versions);
    return status;
}
