#include "core/meta/state/buckets.h"

#include "core/base/mem.h"

#include <string.h>

/* The place of the first bucket whose folder is at least this. */
static uint32_t place_of(const struct meta_buckets *buckets, uint64_t folder)
{
    uint32_t low = 0;
    uint32_t high = buckets->count;

    while (low < high) {
        const uint32_t middle = (low + high) / 2;

        if (buckets->at[middle].folder < folder)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

void meta_buckets_close(struct meta_buckets *buckets)
{
    dfs_free(buckets->at);
    *buckets = (struct meta_buckets){.at = NULL};
}

void meta_buckets_set(struct meta_buckets *buckets, const struct meta_r_bucket *bucket)
{
    const uint32_t place = place_of(buckets, bucket->folder);
    const bool exists = place < buckets->count && buckets->at[place].folder == bucket->folder;

    if (bucket->versioning.state == DFS_VERSIONING_OFF) {
        if (exists)
            memmove(buckets->at + place, buckets->at + place + 1, (--buckets->count - place) * sizeof *bucket);
        return;
    }
    if (!exists) {
        buckets->at = dfs_realloc_array(buckets->at, (size_t)buckets->count + 1, sizeof *bucket);
        memmove(buckets->at + place + 1, buckets->at + place, (buckets->count++ - place) * sizeof *bucket);
    }
    buckets->at[place] = *bucket;
}

const struct meta_r_bucket *meta_buckets_find(const struct meta_buckets *buckets, uint64_t folder)
{
    const uint32_t place = place_of(buckets, folder);

    return place < buckets->count && buckets->at[place].folder == folder ? &buckets->at[place] : NULL;
}

const struct meta_r_bucket *meta_buckets_after(const struct meta_buckets *buckets, uint64_t folder)
{
    const uint32_t place = place_of(buckets, folder + 1);

    return place < buckets->count ? &buckets->at[place] : NULL;
}
