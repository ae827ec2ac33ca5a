#include "apps/cli/trash/removals.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <stdlib.h>
#include <string.h>

/* A pause is longer than PAUSE_MEDIANS times the median gap between removals, within these bounds. With few gaps the
 * median says nothing about the cluster's speed, and the lower bound applies. */
#define PAUSE_MS_MIN 10
#define PAUSE_MS_MAX 1000
#define PAUSE_MEDIANS 5
#define MEDIAN_GAPS_MIN 8

/* One rm -r may stall for so long, as when a mount does not return a lease. */
#define STALL_MS_MAX 3000

#define PATHS_SHOWN 3

static int by_removal(const void *a, const void *b)
{
    const struct removed *left = *(const struct removed *const *)a;
    const struct removed *right = *(const struct removed *const *)b;

    if (left->removed_ms != right->removed_ms)
        return left->removed_ms < right->removed_ms ? 1 : -1;
    return strcmp(right->path, left->path);
}

static int longest_first(const void *a, const void *b)
{
    const uint64_t left = *(const uint64_t *)a;
    const uint64_t right = *(const uint64_t *)b;

    return (left < right) - (left > right);
}

static uint64_t gap_ms(const struct removals *removals, size_t index)
{
    return removals->files[index]->removed_ms - removals->files[index + 1]->removed_ms;
}

/* Whether a file soon followed the previous one in the order of a listing, as with rm -r. */
static bool is_in_order(const struct removals *removals, size_t index)
{
    return strcmp(removals->files[index]->path, removals->files[index + 1]->path) > 0 &&
           gap_ms(removals, index) <= STALL_MS_MAX;
}

/* Two files are in order by chance half of the time, so it takes a third. */
static bool continues_walk(const struct removals *removals, size_t index, size_t count)
{
    return is_in_order(removals, index) && index + 2 < count && is_in_order(removals, index + 1);
}

/* Longer gaps than this separate groups. */
static uint64_t pause_ms(const struct removals *removals, size_t count)
{
    uint64_t *gaps = dfs_alloc_zero_array(count + 1, sizeof *gaps);
    uint64_t ms = 0;

    for (size_t i = 0; i < count; i++)
        gaps[i] = gap_ms(removals, i);
    qsort(gaps, count, sizeof *gaps, longest_first);
    if (count >= MEDIAN_GAPS_MIN)
        ms = PAUSE_MEDIANS * gaps[count / 2];
    ms = ms < PAUSE_MS_MIN ? PAUSE_MS_MIN : ms > PAUSE_MS_MAX ? PAUSE_MS_MAX : ms;
    if (count >= REMOVALS_GROUPS_MAX && gaps[REMOVALS_GROUPS_MAX - 2] > ms)
        ms = gaps[REMOVALS_GROUPS_MAX - 2] - 1;
    dfs_free(gaps);
    return ms;
}

void removals_init(struct removals *removals, const struct trash *trash)
{
    *removals =
        (struct removals){.trash = trash, .files = dfs_alloc_zero_array(trash->count, sizeof(const struct removed *))};
    for (size_t i = 0; i < trash->count; i++)
        removals->files[i] = &trash->versions[i];
    qsort(removals->files, trash->count, sizeof(const struct removed *), by_removal);
    const uint64_t longer_ms = pause_ms(removals, trash->count - 1);

    for (size_t i = 0; i + 1 < trash->count && removals->groups + 1 < REMOVALS_GROUPS_MAX; i++)
        if (gap_ms(removals, i) > longer_ms && !continues_walk(removals, i, trash->count))
            removals->ends[removals->groups++] = i + 1;
    removals->ends[removals->groups++] = trash->count;
}

void removals_close(struct removals *removals)
{
    dfs_free(removals->files);
}

size_t removals_of_last_command(const struct removals *removals)
{
    size_t groups = 1;

    while (groups < removals->groups && gap_ms(removals, removals->ends[groups - 1] - 1) <= STALL_MS_MAX)
        groups++;
    return groups;
}

/* An rm -r may have removed empty directories before its first file. */
uint64_t removals_since_ms(const struct removals *removals, size_t group)
{
    const size_t end = removals->ends[group];
    const struct trash *trash = removals->trash;
    const uint64_t first_ms = removals->files[end - 1]->removed_ms;
    const uint64_t reach_ms = dfs_min(end < trash->count ? gap_ms(removals, end - 1) / 2 : UINT64_MAX, STALL_MS_MAX);
    uint64_t ms = first_ms;

    for (size_t i = 0; i < trash->folders_count; i++)
        if (trash->folders[i].is_empty && trash->folders[i].removed_ms + reach_ms >= first_ms)
            ms = dfs_min(ms, trash->folders[i].removed_ms);
    return ms;
}

void removals_print(const struct removals *removals, size_t skipped, FILE *to)
{
    for (size_t group = skipped; group < removals->groups; group++) {
        const size_t first = group > 0 ? removals->ends[group - 1] : 0;
        const size_t count = removals->ends[group] - first;
        char since[CLI_TIME_BYTES];
        char path[CLI_SHOWN_BYTES];

        (void)fprintf(to, "  --since \"%s\"  %zu file%s:", cli_time_zoned(removals_since_ms(removals, group), since),
                      count, count == 1 ? "" : "s");
        for (size_t i = 0; i < count && i < PATHS_SHOWN; i++)
            (void)fprintf(to, " %s", cli_shell_word(removals->files[first + count - 1 - i]->path, path));
        (void)fprintf(to, "%s\n", count > PATHS_SHOWN ? " ..." : "");
    }
}
