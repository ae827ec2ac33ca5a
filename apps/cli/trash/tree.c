#include "apps/cli/trash/tree.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <stdlib.h>
#include <string.h>

#define AT_ONCE 16

/* Ancestors -------------------------------------------------------------------------------------------------------- */

static int path_to_entry(const void *path, const void *entry)
{
    return strcmp(path, ((const struct removed *)entry)->path);
}

static struct removed *find(struct removed *all, size_t count, const char *path)
{
    return count == 0 ? nullptr : bsearch(path, all, count, sizeof *all, path_to_entry);
}

/* Drops the last name of the path. false: it has only one. */
static bool ascend(char *path)
{
    char *slash = strrchr(path, '/');

    if (slash != nullptr)
        *slash = '\0';
    return slash != nullptr;
}

/* Each removal has advanced the time of its directory, so the earliest one that they have noted is the original. */
static void note_above(struct trash *trash, const struct removed *entry)
{
    char path[DFS_PATH_BYTES_MAX + 1];

    (void)snprintf(path, sizeof path, "%s", entry->path);
    for (uint64_t noted_ns = entry->parent_modified_ns; ascend(path); noted_ns = 0) {
        struct removed *folder = find(trash->folders, trash->folders_count, path);

        if (folder == nullptr)
            continue;
        folder->is_empty = false;
        if (noted_ns != 0 && (folder->modified_ns == 0 || (int64_t)noted_ns < (int64_t)folder->modified_ns))
            folder->modified_ns = noted_ns;
        return;
    }
}

size_t trash_survey(struct trash *trash)
{
    size_t empty = 0;

    for (size_t i = 0; i < trash->folders_count; i++)
        trash->folders[i].is_empty = trash->folders[i].linked == nullptr;
    for (size_t i = 0; i < trash->count; i++)
        note_above(trash, &trash->versions[i]);
    for (size_t i = 0; i < trash->folders_count; i++)
        note_above(trash, &trash->folders[i]);
    for (size_t i = 0; i < trash->folders_count; i++)
        empty += trash->folders[i].is_empty;
    return empty;
}

bool trash_is_superseded(const struct trash *trash, const struct removed *folder)
{
    char path[DFS_PATH_BYTES_MAX + 1];

    (void)snprintf(path, sizeof path, "%s", folder->path);
    do {
        const struct removed *file = find(trash->versions, trash->count, path);

        if (file != nullptr && file->removed_ms > folder->removed_ms)
            return true;
    } while (ascend(path));
    return false;
}

/* One request for each entry --------------------------------------------------------------------------------------- */

/* `linked` may have been replaced since the listing, so the reply must show the expected version. */
static void take_link(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_made *made = result->message;
    struct removed *entry = ctx;

    if (result->status == DFS_OK && result->number == DFS_MSG_MADE && dfs_id_equal(&made->item.file, &entry->original))
        entry->linked_version = made->item.version;
}

static void start(struct cli_session *session, struct cli_job *job, enum dfs_client_command code, struct removed *entry)
{
    const struct dfs_text path = dfs_text_of(entry->path);
    union dfs_any_message request;

    *job = (struct cli_job){.is_done = false};
    if (code == DFS_CLIENT_RESTORE_FOLDER)
        request.restore_folder = (struct dfs_m_restore_folder){.path = path};
    else if (code == DFS_CLIENT_PURGE_FOLDER)
        request.purge_folder = (struct dfs_m_purge_folder){.path = path};
    else if (code == DFS_CLIENT_LINK)
        request.link = (struct dfs_m_link){.path = dfs_text_of(entry->linked), .to_path = path};
    else if (code == DFS_CLIENT_PURGE && entry->linked_version != 0)
        request.purge = (struct dfs_m_purge){.path = path, .version = entry->version};
    else if (code == DFS_CLIENT_SET_ATTRIBUTES && entry->modified_ns != 0 && entry->linked == nullptr)
        request.set_attributes = (struct dfs_m_set_attributes){.path = path,
                                                               .kind = DFS_KIND_FOLDER,
                                                               .sets = DFS_SETS_MODIFIED,
                                                               .attributes.modified_ns = entry->modified_ns};
    else
        job->is_done = true;
    if (!job->is_done)
        cli_session_start(session, job, code, &request, code == DFS_CLIENT_LINK ? take_link : nullptr, entry);
}

struct run {
    struct cli_session *session;
    enum dfs_status status;
    bool is_over; /* after an interruption or an outage */
};

static void note_status(struct run *run, enum dfs_status status)
{
    run->is_over = run->is_over || run->session->interrupts > 0;
    if (run->is_over && status == DFS_OK)
        run->status = DFS_ABORTED;
    else
        run->status = cli_worse(run->status, status);
}

/* A refused link is no failure, because the caller then restores a separate file. */
static void finish(struct run *run, struct cli_job *job, enum dfs_client_command code, const char *path)
{
    char what[DFS_PATH_BYTES_MAX + 16];

    cli_session_wait(run->session, job);
    const enum dfs_status status = job->result.fault.status;
    const bool is_outage = status == DFS_UNREACHABLE || status == DFS_TIMEOUT || status == DFS_UNAVAILABLE;
    const bool is_harmless =
        code == DFS_CLIENT_LINK ? !is_outage : status == DFS_NOT_FOUND && code != DFS_CLIENT_RESTORE_FOLDER;

    (void)snprintf(what, sizeof what, "TRASH %s", path);
    note_status(run, is_harmless || run->is_over ? DFS_OK : cli_session_end(run->session, job, what));
    run->is_over = run->is_over || is_outage;
}

static void send_each(struct run *run, enum dfs_client_command code, struct removed *all, size_t count)
{
    struct cli_job jobs[AT_ONCE];

    for (size_t first = 0; first < count && !run->is_over; first += AT_ONCE) {
        const size_t used = dfs_min(count - first, AT_ONCE);

        for (size_t i = 0; i < used; i++)
            start(run->session, &jobs[i], code, &all[first + i]);
        for (size_t i = 0; i < used; i++)
            finish(run, &jobs[i], code, all[first + i].path);
    }
}

enum dfs_status trash_purge_folders(struct cli_session *session, const struct trash *trash)
{
    struct run run = {.session = session};

    send_each(&run, DFS_CLIENT_PURGE_FOLDER, trash->folders, trash->folders_count);
    return run.status;
}

/* Restoring -------------------------------------------------------------------------------------------------------- */

/* The original precedes its clones, because it has the inode number and the account. */
static int by_original(const void *a, const void *b)
{
    const struct removed *left = a;
    const struct removed *right = b;
    const int order = memcmp(&left->original, &right->original, sizeof left->original);

    return order != 0 ? order
                      : dfs_id_equal(&right->file, &right->original) - dfs_id_equal(&left->file, &left->original);
}

static int links_last(const void *a, const void *b)
{
    const struct removed *left = a;
    const struct removed *right = b;
    const int order = (left->linked != nullptr) - (right->linked != nullptr);

    return order != 0 ? order : strcmp(left->path, right->path);
}

/* Points all names of a file but one at that one, and moves them to the end. Returns the number of other entries. */
static size_t plan_links(struct removed *all, size_t count)
{
    const struct removed *first = nullptr;
    size_t files = 0;

    qsort(all, count, sizeof *all, by_original);
    for (struct removed *at = all; at < all + count; at++) {
        if (at->linked != nullptr)
            continue;
        if (first != nullptr && !dfs_id_is_zero(&at->original) && dfs_id_equal(&at->original, &first->original)) {
            at->linked = first->path;
            at->original = first->file;
        } else {
            first = at;
            files++;
        }
    }
    qsort(all, count, sizeof *all, links_last);
    return files;
}

static size_t restore_files(struct run *run, struct cli *cli, struct removed *all, size_t count)
{
    size_t done = 0;

    if (count > 0 && !run->is_over)
        note_status(run,
                    trash_change(cli, DFS_CLIENT_RESTORE, &(struct trash){.versions = all, .count = count}, &done));
    return done;
}

static size_t restore_links(struct run *run, struct cli *cli, struct removed *all, size_t count)
{
    size_t refused = 0;

    send_each(run, DFS_CLIENT_LINK, all, count);
    send_each(run, DFS_CLIENT_PURGE, all, count);
    for (size_t i = 0; i < count; i++) {
        if (all[i].linked_version == 0)
            all[refused++] = all[i];
        else if (cli->json)
            cli_print_json_line(
                json_pack("{s:s, s:o}", "path", all[i].path, "version", cli_json_number(all[i].linked_version)));
    }
    const size_t separate = restore_files(run, cli, all, refused);

    if (separate > 0)
        (void)fprintf(stderr,
                      "dfs: restore: warning: %zu hard link%s came back as separate files, because a quota or "
                      "scope forbids the link, or the file has changed\n",
                      separate, cli_plural(separate));
    return count - refused + separate;
}

enum dfs_status trash_restore_tree(struct cli *cli, const struct trash *trash, size_t *ret_done)
{
    struct removed *plan = dfs_alloc_zero_array(trash->count + 1, sizeof *plan); /* borrows the texts */
    struct run run = {.session = &cli->session};

    for (size_t i = 0; i < trash->count; i++)
        plan[i] = trash->versions[i];
    const size_t files = plan_links(plan, trash->count);

    send_each(&run, DFS_CLIENT_RESTORE_FOLDER, trash->folders, trash->folders_count);
    *ret_done = restore_files(&run, cli, plan, files);
    *ret_done += restore_links(&run, cli, plan + files, trash->count - files);
    if (run.status == DFS_OK)
        send_each(&run, DFS_CLIENT_SET_ATTRIBUTES, trash->folders, trash->folders_count);
    dfs_free(plan);
    return run.status;
}
