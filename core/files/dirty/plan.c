#include "core/files/dirty/plan.h"

#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

/* So many can be read at the same time. */
#define BLOCKS_FEW 4

/* What the plan is made from. */
struct making {
    const struct files_layout *layout;
    uint64_t size_bytes;
    uint64_t most_bytes;
    struct files_plan plan;
    bool is_too_long;
};

static uint64_t length_of(const struct files_layout *layout, uint32_t index)
{
    return layout->blocks[index].end - dfs_files_block_begins(layout, index);
}

static struct dfs_client_part *part_add(struct making *making)
{
    struct files_plan *plan = &making->plan;

    if (plan->parts_count == DFS_RUNS_PAGE_MAX) {
        making->is_too_long = true;
        return &plan->parts[0];
    }
    if (plan->parts == NULL)
        plan->parts = dfs_alloc_zero_array(DFS_RUNS_PAGE_MAX, sizeof *plan->parts);
    return &plan->parts[plan->parts_count++];
}

/* New blocks are as long as the old ones, but a few are enough for what is new. */
static uint64_t length_new(const struct making *making, uint64_t from, uint64_t to)
{
    const uint64_t few = (to - from) / BLOCKS_FEW + 1;

    return dfs_max(dfs_min(few, making->most_bytes), making->layout->longest_bytes);
}

static void send_in_blocks(struct making *making, uint64_t from, uint64_t to, uint64_t length)
{
    struct files_plan *plan = &making->plan;
    const uint64_t bytes = to - from;
    const uint64_t blocks = bytes == 0 ? 0 : (bytes - 1) / length + 1;

    if (bytes == 0)
        return;
    plan->ranges = dfs_realloc_array(plan->ranges, plan->ranges_count + 1, sizeof *plan->ranges);
    plan->ranges[plan->ranges_count++] = (struct files_range){.from = from, .to = to};
    for (uint64_t i = 0; i < blocks && !making->is_too_long; i++)
        *part_add(making) =
            (struct dfs_client_part){.count = 1, .length_bytes = bytes * (i + 1) / blocks - bytes * i / blocks};
}

static void send(struct making *making, uint64_t from, uint64_t to)
{
    send_in_blocks(making, from, to, length_new(making, from, to));
}

static void keep(struct making *making, uint32_t first, uint32_t end)
{
    const struct files_layout *layout = making->layout;
    struct dfs_client_part part = {.version = layout->version, .first = first, .count = end - first};

    for (uint32_t i = first; i < end; i++) {
        part.crc32c = dfs_crc32c_combine(part.crc32c, layout->blocks[i].crc32c, (size_t)length_of(layout, i));
        part.length_bytes += length_of(layout, i);
    }
    *part_add(making) = part;
}

/* The blocks from here on are sent. Small ones at the end go along with what comes behind them, each when that is as long as they are: so a file
 * to which little is added again and again has few small blocks, and little is sent again. */
static uint32_t tail_of(const struct making *making)
{
    const struct files_layout *layout = making->layout;
    uint32_t index = layout->count;

    while (index > 0 && 2 * length_of(layout, index - 1) <= layout->longest_bytes &&
           length_of(layout, index - 1) <= making->size_bytes - dfs_files_block_begins(layout, index))
        index--;
    return index;
}

static void make(struct making *making)
{
    const uint32_t tail = tail_of(making);

    if (tail > 0)
        keep(making, 0, tail);
    send(making, dfs_files_block_begins(making->layout, tail), making->size_bytes);
}

static bool has_old_part(const struct files_plan *plan)
{
    for (uint32_t i = 0; i < plan->parts_count; i++)
        if (plan->parts[i].version != 0)
            return true;
    return false;
}

static struct making making_of(const struct files_plan_input *input)
{
    return (struct making){.layout = input->layout, .size_bytes = input->append_from, .most_bytes = input->most_bytes};
}

static void send_appended(struct making *making, const struct files_plan_input *input)
{
    const uint32_t before = making->plan.parts_count;

    send_in_blocks(making, input->append_from, input->size_bytes, input->most_bytes);
    making->plan.appended = making->plan.parts_count - before;
}

void dfs_files_plan_range(struct files_plan *ret_plan, uint64_t from, uint64_t to)
{
    *ret_plan = (struct files_plan){.ranges = dfs_alloc(sizeof *ret_plan->ranges), .ranges_count = 1};
    ret_plan->ranges[0] = (struct files_range){.from = from, .to = to};
}

void dfs_files_plan_changes(struct files_plan *ret_plan, const struct files_plan_input *input)
{
    struct making making = making_of(input);

    if (input->layout->count > 0) {
        make(&making);
        send_appended(&making, input);
    }
    if (has_old_part(&making.plan) && !making.is_too_long) {
        *ret_plan = making.plan;
        return;
    }
    dfs_files_plan_close(&making.plan);
    dfs_files_plan_range(ret_plan, 0, input->size_bytes);
}

/* Merging begins at the first small block that is no longer than all blocks after it. So the lengths of those that
 * remain fall geometrically, and a byte is rewritten a logarithmic number of times. */
bool dfs_files_plan_compaction(struct files_plan *ret_plan, const struct files_plan_input *input)
{
    const struct files_layout *layout = input->layout;
    struct making making = making_of(input);
    uint32_t first = layout->count;

    for (uint32_t i = layout->count; i > 0 && 2 * length_of(layout, i - 1) < input->most_bytes; i--) {
        const uint64_t after = input->append_from - layout->blocks[i - 1].end;

        if (after > 2 * input->most_bytes)
            break;
        if (length_of(layout, i - 1) <= after)
            first = i - 1;
    }
    if (first == layout->count)
        return false;
    if (first > 0)
        keep(&making, 0, first);
    send_in_blocks(&making, dfs_files_block_begins(layout, first), input->append_from, input->most_bytes);
    send_appended(&making, input);
    if (making.is_too_long)
        dfs_files_plan_close(&making.plan);
    *ret_plan = making.plan;
    return !making.is_too_long;
}

void dfs_files_plan_close(struct files_plan *plan)
{
    dfs_free(plan->ranges);
    dfs_free(plan->parts);
    dfs_free(plan->patches);
    *plan = (struct files_plan){.ranges_count = 0};
}
