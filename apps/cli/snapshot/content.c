#include "apps/cli/snapshot/content.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "net_real/real.h"

#define BUFFERS_BYTES_MAX (4 * CONTENT_PART_BYTES)
#define READS_PER_S 4 /* under a limit, so that bursts are short */
#define PAUSE_NS (100 * DFS_MILLISECONDS)

/* Ranges ----------------------------------------------------------------------------------------------------------- */

void spans_add(struct spans *spans, uint64_t from, uint64_t to)
{
    if (from >= to)
        return;
    if (spans->count > 0 && spans->at[spans->count - 1].to >= from) {
        spans->at[spans->count - 1].to = dfs_max(spans->at[spans->count - 1].to, to);
        return;
    }
    spans->at = dfs_grow_array(spans->at, spans->count, sizeof *spans->at);
    spans->at[spans->count++] = (struct dfs_w_span){from, to};
}

uint64_t spans_bytes(const struct spans *spans)
{
    uint64_t bytes = 0;

    for (size_t i = 0; i < spans->count; i++)
        bytes += spans->at[i].to - spans->at[i].from;
    return bytes;
}

struct spans spans_common(const struct spans *a, const struct spans *b)
{
    struct spans common = {.at = NULL};

    for (size_t i = 0, k = 0; i < a->count && k < b->count;) {
        spans_add(&common, dfs_max(a->at[i].from, b->at[k].from), dfs_min(a->at[i].to, b->at[k].to));
        if (a->at[i].to < b->at[k].to)
            i++;
        else
            k++;
    }
    return common;
}

struct spans spans_inverse(const struct spans *spans, uint64_t size_bytes)
{
    struct spans gaps = {.at = NULL};
    uint64_t from = 0;

    for (size_t i = 0; i < spans->count; i++) {
        spans_add(&gaps, from, spans->at[i].from);
        from = spans->at[i].to;
    }
    spans_add(&gaps, from, size_bytes);
    return gaps;
}

void spans_coarsen(struct spans *spans, size_t count_max)
{
    for (uint64_t gap = 1; spans->count > count_max; gap *= 2) {
        size_t last = 0;

        for (size_t i = 1; i < spans->count; i++) {
            if (spans->at[i].from - spans->at[last].to <= gap)
                spans->at[last].to = spans->at[i].to;
            else
                spans->at[++last] = spans->at[i];
        }
        spans->count = last + 1;
    }
}

struct spans spans_part(const struct spans *spans, uint64_t offset, uint64_t bytes_max, size_t count_max)
{
    struct spans part = {.at = NULL};

    for (size_t i = 0; i < spans->count && bytes_max > 0 && part.count < count_max; i++) {
        const uint64_t from = dfs_max(spans->at[i].from, offset);
        const uint64_t bytes = from < spans->at[i].to ? dfs_min(spans->at[i].to - from, bytes_max) : 0;

        spans_add(&part, from, from + bytes);
        bytes_max -= bytes;
    }
    return part;
}

/* Asking the server ------------------------------------------------------------------------------------------------ */

struct pages {
    struct spans *spans;
    uint64_t next;
    uint64_t end;
};

static void take_spans(void *ctx, const struct dfs_client_result *result)
{
    struct pages *pages = ctx;
    const struct dfs_m_extents_page *page = result->message;

    for (uint32_t i = 0; i < page->spans_count; i++)
        spans_add(pages->spans, page->spans[i].from, dfs_min(page->spans[i].to, pages->end));
    pages->next = page->next;
}

enum dfs_status content_data(const struct remote *remote, const struct tree_item *item, struct spans *ret_spans)
{
    struct pages pages = {.spans = ret_spans, .end = item->size_bytes};
    enum dfs_status status = DFS_OK;

    *ret_spans = (struct spans){.at = NULL};
    if (!item->has_holes)
        spans_add(ret_spans, 0, item->size_bytes);
    while (item->has_holes && status == DFS_OK && pages.next < pages.end)
        status = remote_call(remote, DFS_CLIENT_EXTENTS,
                             &(struct dfs_m_extents){.file = item->file, .which = DFS_SPANS_DATA, .offset = pages.next},
                             take_spans, &pages);
    return status;
}

enum dfs_status content_changed(const struct remote *remote, const struct tree_item *item,
                                const struct tree_item *other, struct spans *ret_spans)
{
    struct pages pages = {.spans = ret_spans, .end = other != NULL ? dfs_min(item->size_bytes, other->size_bytes) : 0};
    enum dfs_status status = DFS_OK;

    *ret_spans = (struct spans){.at = NULL};
    while (other != NULL && status == DFS_OK && pages.next < pages.end && !dfs_id_equal(&item->file, &other->file))
        status = remote_call(remote, DFS_CLIENT_COMPARE,
                             &(struct dfs_m_compare){.file = item->file, .other = other->file, .offset = pages.next},
                             take_spans, &pages);
    spans_add(ret_spans, pages.end, item->size_bytes);
    return status;
}

/* Reading ---------------------------------------------------------------------------------------------------------- */

static void wait_for_turn(struct meter *meter, uint64_t bytes)
{
    const dfs_time_ns now = dfs_real_mono();
    const dfs_time_ns takes = (dfs_time_ns)((double)bytes * DFS_SECONDS / (double)meter->bytes_per_s);
    dfs_time_ns before = meter->busy_until;

    while (!atomic_compare_exchange_weak(&meter->busy_until, &before, dfs_max(before, now) + takes))
        continue;
    for (dfs_time_ns at = now; at < before && !remote_is_stopped(); at = dfs_real_mono())
        remote_sleep(dfs_min(before - at, PAUSE_NS));
}

enum dfs_status content_read(const struct remote *remote, struct meter *meter, const char *path,
                             const struct tree_item *item, const struct spans *spans, uint8_t *ret_bytes)
{
    const uint64_t step =
        meter->bytes_per_s > 0 ? dfs_max(meter->bytes_per_s / READS_PER_S, DFS_CHUNK_BYTES) : UINT64_MAX;

    for (size_t i = 0; i < spans->count; i++) {
        for (uint64_t at = spans->at[i].from; at < spans->at[i].to;) {
            const uint64_t count = dfs_min(step, spans->at[i].to - at);

            if (meter->bytes_per_s > 0)
                wait_for_turn(meter, count);
            const enum dfs_status status = remote_read(remote, path, &item->file, at, ret_bytes, count);

            if (status != DFS_OK)
                return status;
            meter->bytes += count;
            ret_bytes += count;
            at += count;
        }
    }
    return DFS_OK;
}

static pthread_mutex_t buffers_mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t buffer_freed = PTHREAD_COND_INITIALIZER;
static size_t buffers_bytes;

uint8_t *content_buffer(size_t bytes)
{
    (void)pthread_mutex_lock(&buffers_mutex);
    while (buffers_bytes > 0 && buffers_bytes + bytes > BUFFERS_BYTES_MAX)
        (void)pthread_cond_wait(&buffer_freed, &buffers_mutex);
    buffers_bytes += bytes;
    (void)pthread_mutex_unlock(&buffers_mutex);
    return dfs_alloc(bytes);
}

void content_buffer_free(uint8_t *take_buffer, size_t bytes)
{
    dfs_free(take_buffer);
    (void)pthread_mutex_lock(&buffers_mutex);
    buffers_bytes -= bytes;
    (void)pthread_cond_broadcast(&buffer_freed);
    (void)pthread_mutex_unlock(&buffers_mutex);
}
