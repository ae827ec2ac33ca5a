#include "net_real/sparse.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

/* A file is sparse if its holes add up to this size, and to a hundredth of the file. */
#define HOLE_BYTES_MIN (UINT64_C(1) << 20)
#define HOLE_SHARE 100

static int ascending(const void *a, const void *b)
{
    return (*(const uint64_t *)a > *(const uint64_t *)b) - (*(const uint64_t *)a < *(const uint64_t *)b);
}

static void fill_smallest_holes(struct dfs_sparse *sparse, size_t most)
{
    struct dfs_sparse_range *ranges = sparse->ranges;

    if (sparse->count <= most)
        return;
    const size_t excess = sparse->count - most;
    uint64_t *holes = dfs_alloc_zero_array(sparse->count - 1, sizeof *holes);

    for (size_t i = 1; i < sparse->count; i++)
        holes[i - 1] = ranges[i].from - ranges[i - 1].to;
    qsort(holes, sparse->count - 1, sizeof *holes, ascending);
    const uint64_t largest = holes[excess - 1];
    size_t ties = 0; /* holes of exactly that size to fill */
    size_t last = 0;

    for (size_t i = 0; i < excess; i++)
        ties += holes[i] == largest;
    for (size_t i = 1; i < sparse->count; i++) {
        const uint64_t hole = ranges[i].from - ranges[last].to;

        if (hole < largest || (hole == largest && ties > 0)) {
            ties -= hole == largest;
            ranges[last].to = ranges[i].to;
        } else {
            ranges[++last] = ranges[i];
        }
    }
    sparse->count = last + 1;
    dfs_free(holes);
}

static bool find_ranges(struct dfs_sparse *sparse, int fd, off_t start, off_t end, size_t most)
{
    for (off_t at = start; at < end;) {
        const off_t from = lseek(fd, at, SEEK_DATA);

        if (from >= end || (from < 0 && errno == ENXIO))
            break;
        const off_t to = from < at ? from : lseek(fd, from, SEEK_HOLE);

        if (to <= from)
            return false;
        at = to < end ? to : end;
        sparse->ranges = dfs_grow_array(sparse->ranges, sparse->count, sizeof *sparse->ranges);
        sparse->ranges[sparse->count++] =
            (struct dfs_sparse_range){.from = (uint64_t)(from - start), .to = (uint64_t)(at - start)};
        if (sparse->count == 2 * most) /* this bounds the memory, and still keeps the largest holes */
            fill_smallest_holes(sparse, most);
    }
    fill_smallest_holes(sparse, most);
    return true;
}

struct dfs_sparse *dfs_sparse_scan(int fd, uint64_t start, uint64_t bytes, size_t most)
{
    DFS_ASSERT(most > 0);
    if (bytes < HOLE_BYTES_MIN)
        return NULL;
    struct dfs_sparse *sparse = dfs_alloc_zero(sizeof *sparse);
    const off_t position = lseek(fd, 0, SEEK_CUR);
    const bool is_known = find_ranges(sparse, fd, (off_t)start, (off_t)(start + bytes), most);

    (void)lseek(fd, position, SEEK_SET);
    for (size_t i = 0; i < sparse->count; i++) {
        sparse->ranges[i].position = sparse->data_bytes;
        sparse->data_bytes += sparse->ranges[i].to - sparse->ranges[i].from;
    }
    if (is_known && bytes - sparse->data_bytes >= dfs_max(HOLE_BYTES_MIN, bytes / HOLE_SHARE))
        return sparse;
    dfs_sparse_free(sparse);
    return NULL;
}

void dfs_sparse_free(struct dfs_sparse *sparse)
{
    if (sparse != NULL)
        dfs_free(sparse->ranges);
    dfs_free(sparse);
}

const struct dfs_sparse_range *dfs_sparse_find(const struct dfs_sparse *sparse, uint64_t position)
{
    size_t low = 0;

    for (size_t high = sparse->count; high - low > 1;) {
        const size_t middle = low + (high - low) / 2;

        if (sparse->ranges[middle].position <= position)
            low = middle;
        else
            high = middle;
    }
    return &sparse->ranges[low];
}
