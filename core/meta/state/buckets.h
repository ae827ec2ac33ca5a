/* buckets.h - the directories that are versioned S3 buckets. */
#ifndef DFS_CORE_META_STATE_BUCKETS_H
#define DFS_CORE_META_STATE_BUCKETS_H

#include "core/meta/journal/record.h"

#define META_BUCKETS_MAX 10000 /* the rename of a directory looks at each */

/*
 * No compliance retention that the server has granted in a bucket ends after its horizon_s. Files can arrive with any
 * properties before the bucket is versioned, so a later one counts as governance. That keeps them within retention_max.
 */
struct meta_buckets {
    struct meta_r_bucket *at; /* by ascending folder */
    uint32_t count;
};

void meta_buckets_close(struct meta_buckets *buckets);
void meta_buckets_set(struct meta_buckets *buckets, const struct meta_r_bucket *bucket);

/* The results are valid until the next change; NULL: there is none. */
const struct meta_r_bucket *meta_buckets_find(const struct meta_buckets *buckets, uint64_t folder);
const struct meta_r_bucket *meta_buckets_after(const struct meta_buckets *buckets, uint64_t folder);

#endif
