#include "core/files/calls/seek.h"

#include "core/base/minmax.h"
#include "core/files/dirty/dirty.h"
#include "core/files/dirty/pages.h"

#define RETRIES_MAX 8

struct seek {
    struct files_request base;
    uint64_t start;  /* the file may shrink below it while the server is asked */
    uint64_t offset; /* nothing before it matches */
    bool wants_hole;
    struct dfs_id asked;
    unsigned retries;
};

/* Bytes of one kind, from some offset on. */
struct stretch {
    uint64_t to; /* 0: the metadata server must be asked */
    bool is_hole;
};

static struct stretch stored_stretch(const struct dfs_m_extents_page *page, uint64_t offset)
{
    if (page == NULL || offset >= page->next)
        return (struct stretch){.to = 0};
    for (uint32_t i = 0; i < page->spans_count; i++) {
        const struct dfs_w_span *span = &page->spans[i];

        if (span->to > offset)
            return span->from > offset ? (struct stretch){span->from, true} : (struct stretch){span->to, false};
    }
    return (struct stretch){page->next, true};
}

static struct stretch stretch_at(const struct files_node *node, const struct dfs_m_extents_page *page, uint64_t offset)
{
    const struct files_dirty *dirty = node->dirty;
    const bool may_have_holes = node->state.hole_bytes > 0 || (dirty != NULL && dirty->is_spilled);
    struct stretch stretch = may_have_holes ? stored_stretch(page, offset) : (struct stretch){UINT64_MAX, false};

    if (dirty == NULL)
        return stretch;
    /* An upload has taken its edits along, but the stage still has their bytes. */
    const struct files_extent *extent =
        dfs_files_extents_find(dirty->upload != NULL ? &dirty->extents : &dirty->edits.written, offset);

    if (offset < dirty->sent_to)
        return (struct stretch){dirty->sent_to, false};
    if (extent != NULL && extent->from <= offset)
        return (struct stretch){extent->to, dfs_files_extent_is_zeros(extent)};
    if (offset >= dirty->base_bytes)
        stretch = (struct stretch){UINT64_MAX, true};
    else
        stretch.to = dfs_min(stretch.to, dirty->base_bytes);
    stretch.to = dfs_min(stretch.to, extent != NULL ? extent->from : UINT64_MAX);
    return stretch;
}

static void on_page(struct files_call *call, const struct dfs_client_result *result);

static void advance(struct seek *seek, const struct dfs_m_extents_page *page)
{
    const struct files_node *node = seek->base.node;
    const uint64_t size_bytes = dfs_files_visible_size(node);
    struct dfs_files_result result = {.count =
                                          seek->wants_hole && seek->start < size_bytes ? size_bytes : DFS_SIZE_UNKNOWN};

    while (seek->offset < size_bytes) {
        const struct stretch stretch = stretch_at(node, page, seek->offset);

        if (stretch.to == 0) {
            seek->asked = *dfs_files_base_of(node);
            dfs_files_call_start(&seek->base.files->adapter, &seek->base.call, DFS_CLIENT_EXTENTS,
                                 &(struct dfs_m_extents){seek->asked, DFS_SPANS_DATA, seek->offset}, on_page);
            return;
        }
        if (stretch.is_hole == seek->wants_hole) {
            result.count = seek->offset;
            break;
        }
        seek->offset = stretch.to;
    }
    dfs_files_end(&seek->base, &result);
}

static void on_page(struct files_call *call, const struct dfs_client_result *result)
{
    struct seek *seek = dfs_container_of(call, struct seek, base.call);
    struct dfs_w_span all = {0, UINT64_MAX};

    /* A busy file may change again before every reply, and data is always a correct answer. */
    if (!dfs_id_equal(&seek->asked, dfs_files_base_of(seek->base.node)))
        advance(seek, ++seek->retries < RETRIES_MAX ? NULL : &(struct dfs_m_extents_page){UINT64_MAX, &all, 1});
    else if (result->status == DFS_OK)
        advance(seek, result->message);
    else
        dfs_files_end_status(&seek->base, result->status == DFS_NOT_FOUND ? DFS_IO : result->status, result->words);
}

static void begin(struct files_request *request, enum dfs_status status, const char *words)
{
    struct seek *seek = dfs_container_of(request, struct seek, base);

    if (status != DFS_OK)
        dfs_files_end_status(request, status, words);
    else
        advance(seek, NULL);
}

/* The kernel asks without writing back its modified pages, which may lie in a hole. */
static bool kernel_may_have_data(const struct dfs_files *files, const struct files_node *node)
{
    const bool may_have_holes = node->state.hole_bytes > 0 || node->dirty != NULL;

    return node->writers > 0 && (files->config.has_writeback_cache || (node->may_be_mapped && may_have_holes));
}

void dfs_files_on_seek(struct dfs_files *files, uint64_t id, const struct dfs_files_seek *wanted)
{
    struct files_handle *handle = dfs_files_handle_of(files, id, wanted->handle);

    if (handle == NULL)
        return;
    struct seek *seek = dfs_files_request_new(files, id, DFS_FILES_SEEK, sizeof *seek);

    dfs_files_request_handle(&seek->base, handle);
    seek->start = seek->offset = wanted->offset;
    seek->wants_hole = wanted->wants_hole;
    seek->base.go = begin;
    if (!kernel_may_have_data(files, handle->node) || dfs_files_pages_are_written(&seek->base))
        begin(&seek->base, DFS_OK, NULL);
}
