#include "core/files/calls/seek.h"

#include "core/base/mem.h"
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

/* The last page of data ranges that a handle has fetched. Compaction may fill a version's holes, but with zeros. */
struct files_spans {
    struct dfs_id file;
    uint64_t from;
    uint64_t to;
    uint32_t count;
    struct dfs_w_span at[];
};

static void spans_keep(struct seek *seek, const struct dfs_m_extents_page *page)
{
    struct files_spans *spans = dfs_alloc(sizeof *spans + page->spans_count * sizeof *spans->at);

    *spans =
        (struct files_spans){.file = seek->asked, .from = seek->offset, .to = page->next, .count = page->spans_count};
    for (uint32_t i = 0; i < spans->count; i++)
        spans->at[i] = page->spans[i];
    dfs_free(seek->base.handle->spans);
    seek->base.handle->spans = spans;
}

static struct stretch stored_stretch(const struct files_handle *handle, uint64_t offset)
{
    const struct files_spans *spans = handle->spans;
    uint32_t low = 0;

    if (spans == NULL || !dfs_id_equal(&spans->file, dfs_files_base_of(handle->node)) || offset < spans->from ||
        offset >= spans->to)
        return (struct stretch){.to = 0};
    for (uint32_t high = spans->count; low < high;) {
        const uint32_t middle = low + (high - low) / 2;

        if (spans->at[middle].to > offset)
            high = middle;
        else
            low = middle + 1;
    }
    if (low == spans->count)
        return (struct stretch){spans->to, true};
    const struct dfs_w_span *span = &spans->at[low];

    return span->from > offset ? (struct stretch){span->from, true} : (struct stretch){span->to, false};
}

static struct stretch stretch_at(const struct seek *seek, uint64_t offset)
{
    const struct files_node *node = seek->base.node;
    const struct files_dirty *dirty = node->dirty;
    /* A busy file may change again before every reply, and data is always a correct answer. */
    const bool may_have_holes = seek->retries < RETRIES_MAX &&
                                (node->state.hole_bytes > 0 || (dirty != NULL && dfs_files_dirty_is_spilled(dirty)));
    struct stretch stretch =
        may_have_holes ? stored_stretch(seek->base.handle, offset) : (struct stretch){UINT64_MAX, false};

    if (dirty == NULL)
        return stretch;
    /* An upload has taken its edits along, but the stage still has their bytes. */
    const struct files_extent *extent =
        dfs_files_extents_find(dirty->upload != NULL ? &dirty->extents : &dirty->edits.written, offset);

    if (offset < dirty->stream.sent_to)
        return (struct stretch){dirty->stream.sent_to, false};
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

static void advance(struct seek *seek)
{
    const struct files_node *node = seek->base.node;
    const uint64_t size_bytes = dfs_files_visible_size(node);
    struct dfs_files_result result = {.count =
                                          seek->wants_hole && seek->start < size_bytes ? size_bytes : DFS_SIZE_UNKNOWN};

    while (seek->offset < size_bytes) {
        const struct stretch stretch = stretch_at(seek, seek->offset);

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

    if (!dfs_id_equal(&seek->asked, dfs_files_base_of(seek->base.node))) {
        seek->retries++;
    } else if (result->status == DFS_OK) {
        spans_keep(seek, result->message);
    } else {
        dfs_files_end_status(&seek->base, result->status == DFS_NOT_FOUND ? DFS_IO : result->status, result->words);
        return;
    }
    advance(seek);
}

static void begin(struct files_request *request, enum dfs_status status, const char *words)
{
    struct seek *seek = dfs_container_of(request, struct seek, base);

    if (status != DFS_OK)
        dfs_files_end_status(request, status, words);
    else
        advance(seek);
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
