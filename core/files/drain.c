#include "core/files/drain.h"

#include "core/base/assert.h"
#include "core/files/dirty/pages.h"
#include "core/files/state/mode.h"

bool dfs_files_writes_behind(const struct dfs_files *files)
{
    return dfs_files_mode_writes_behind(files) || dfs_files_has_unconfirmed(files);
}

bool dfs_files_has_unconfirmed(const struct dfs_files *files)
{
    return files->queue.count > 0 || dfs_files_queue_has_unreported(&files->queue);
}

bool dfs_files_has_kernel_writes(const struct dfs_files *files)
{
    for (const struct dfs_list *at = files->nodes.all.next; at != &files->nodes.all; at = at->next) {
        if (dfs_files_pages_may_be_modified(files, dfs_container_of_const(at, struct files_node, link)))
            return true;
    }
    return false;
}

static void step_done(struct dfs_files *files)
{
    DFS_ASSERT(files->drain.pending > 0);
    if (--files->drain.pending == 0)
        dfs_files_answer_status(files, files->drain.id, DFS_OK, NULL);
}

static void written_back(struct files_request *request, enum dfs_status status, const char *words)
{
    struct dfs_files *files = request->files;

    dfs_files_end_status(request, status, words);
    step_done(files);
}

static void write_back(struct dfs_files *files, struct files_node *node)
{
    struct files_request *request = dfs_files_request_new(files, 0, DFS_FILES_DRAIN, sizeof *request);

    request->node = dfs_files_node_use(node);
    request->go = written_back;
    files->drain.pending++;
    node->content++;
    const bool is_done = dfs_files_pages_are_valid(request);

    DFS_ASSERT(!is_done);
}

/* An invalidation waits for the reads of its file, which can take minutes in an outage. */
static void abort_reads(struct dfs_files *files)
{
    dfs_list_each(at, &files->requests)
    {
        struct files_request *request = dfs_container_of(at, struct files_request, link);

        if (request->code == DFS_FILES_READ) {
            dfs_files_answer_status(files, request->id, DFS_ABORTED, FILES_STOPPING_WORDS);
            request->id = 0;
        }
    }
}

/* Their programs can no longer be told at fsync or close. */
static void note_unreported_losses(struct dfs_files *files)
{
    dfs_list_each(at, &files->handles_all)
    {
        const struct files_handle *handle = dfs_container_of(at, struct files_handle, link);

        if (handle->has_unreported_loss)
            dfs_files_note_loss(files, handle->node);
    }
}

void dfs_files_on_drain(struct dfs_files *files, uint64_t id)
{
    if (!dfs_files_has_kernel(files)) {
        dfs_files_answer_status(files, id, DFS_BAD_USAGE, "only a mount has pages in the kernel");
        return;
    }
    DFS_ASSERT(!files->drain.has_begun && !files->is_stopping);
    files->drain = (struct files_drain){.has_begun = true, .id = id, .pending = 1};
    abort_reads(files);
    note_unreported_losses(files);
    dfs_list_each(at, &files->nodes.all)
    {
        struct files_node *node = dfs_container_of(at, struct files_node, link);

        if (dfs_files_pages_may_be_modified(files, node))
            write_back(files, node);
    }
    step_done(files);
}
