#include "core/client/clone_plan.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

bool dfs_client_plan_init(struct client_clone_plan *plan, const struct dfs_client_clone *wanted)
{
    *plan =
        (struct client_clone_plan){.sources = dfs_alloc_zero_array(wanted->sources_count + 1, sizeof *plan->sources),
                                   .ends = dfs_alloc_zero_array(wanted->sources_count + 1, sizeof *plan->ends),
                                   .sources_count = wanted->sources_count};
    for (uint32_t i = 0; i < wanted->sources_count; i++) {
        if (wanted->offset > INT64_MAX || wanted->sources[i].length > INT64_MAX - wanted->offset - plan->bytes)
            return false;
        plan->sources[i] = wanted->sources[i];
        plan->bytes += wanted->sources[i].length;
        plan->ends[i] = plan->bytes;
    }
    return true;
}

void dfs_client_plan_close(struct client_clone_plan *plan)
{
    dfs_client_plan_copy_nothing(plan);
    dfs_free(plan->sources);
    dfs_free(plan->ends);
}

void dfs_client_plan_copy_nothing(struct client_clone_plan *plan)
{
    dfs_free(plan->copies);
    dfs_free(plan->copied_ends);
    plan->copies = NULL;
    plan->copied_ends = NULL;
    plan->copies_count = 0;
    plan->copied_bytes = 0;
}

bool dfs_client_plan_copy(struct client_clone_plan *plan, uint64_t from, uint64_t to)
{
    const uint64_t end = plan->copies_count > 0 ? plan->copies[plan->copies_count - 1].to : 0;

    if (from < end || from >= to || to > plan->bytes)
        return false;
    if (plan->copies_count == 0 || from > end) {
        plan->copies = dfs_grow_array(plan->copies, plan->copies_count, sizeof *plan->copies);
        plan->copied_ends = dfs_grow_array(plan->copied_ends, plan->copies_count, sizeof *plan->copied_ends);
        plan->copies[plan->copies_count++].from = from;
    }
    plan->copied_bytes += to - from;
    plan->copies[plan->copies_count - 1].to = to;
    plan->copied_ends[plan->copies_count - 1] = plan->copied_bytes;
    return true;
}

/* The first of the ascending `ends` that is above `value`, which the last one must be. */
static uint32_t first_above(const uint64_t *ends, uint32_t count, uint64_t value)
{
    uint32_t low = 0;

    DFS_ASSERT(count > 0 && ends[count - 1] > value);
    for (uint32_t high = count - 1; low < high;) {
        const uint32_t middle = low + (high - low) / 2;

        if (ends[middle] > value)
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

static struct dfs_w_source source_at(const struct client_clone_plan *plan, uint64_t position, uint64_t most)
{
    const uint32_t index = first_above(plan->ends, plan->sources_count, position);
    const struct dfs_w_source *source = &plan->sources[index];
    const uint64_t left = plan->ends[index] - position;

    return (struct dfs_w_source){source->file, source->offset + (source->length - left), dfs_min(left, most)};
}

struct dfs_w_source dfs_client_plan_find(const struct client_clone_plan *plan, uint64_t offset, uint64_t most)
{
    const uint32_t index = first_above(plan->copied_ends, plan->copies_count, offset);
    const uint64_t left = plan->copied_ends[index] - offset;

    return source_at(plan, plan->copies[index].to - left, dfs_min(left, most));
}

bool dfs_client_plan_is_scattered(const struct client_clone_plan *plan, uint32_t ranges, uint64_t bytes)
{
    uint64_t behind = 0;

    for (uint64_t ahead = 0, count = 0; ahead < plan->copied_bytes; count++) {
        if (count >= ranges && ahead - behind < bytes)
            return true;
        if (count >= ranges)
            behind += dfs_client_plan_find(plan, behind, UINT64_MAX).length;
        ahead += dfs_client_plan_find(plan, ahead, UINT64_MAX).length;
    }
    return false;
}

struct client_clone_patches dfs_client_plan_patches(const struct client_clone_plan *plan, uint64_t offset)
{
    const size_t sources_max = (size_t)plan->sources_count + plan->copies_count + 1;
    struct client_clone_patches patches = {
        .at = dfs_alloc_zero_array(sources_max + plan->copies_count, sizeof *patches.at),
        .sources = dfs_alloc_zero_array(sources_max, sizeof *patches.sources)};
    uint32_t next = 0;

    for (uint64_t at = 0, to; at < plan->bytes; at = to) {
        const uint64_t shared_to = next < plan->copies_count ? plan->copies[next].from : plan->bytes;

        if (at < shared_to) {
            patches.sources[patches.sources_count] = source_at(plan, at, shared_to - at);
            to = at + patches.sources[patches.sources_count++].length;
        } else {
            to = plan->copies[next++].to;
        }
        patches.at[patches.count++] =
            (struct dfs_w_patch){offset + at, offset + to, at < shared_to ? DFS_PATCH_CLONE : DFS_PATCH_UPLOAD};
    }
    return patches;
}
