#include "core/meta/persist/numbers.h"

#include "core/meta/journal/journal.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/folders.h"
#include "core/meta/state/namespace.h"

/* So many are reserved at a time: one more record for hundreds of PUTs, and a start skips no more than these. */
#define RESERVED_AT_ONCE 1000

/* What a skip adds if the wall clock is of no use. */
#define SKIP_WITHOUT_CLOCK (UINT64_C(1) << 32)

/* A wall clock beyond this (the year 2105) is wrong, and would use up the numbers of files. */
#define SKIP_CLOCK_MAX (META_FOLDERS_FIRST - META_FOLDERS_FIRST / 16)

/* Up to which number it is certain that a start will skip them. */
static uint64_t certain(const struct dfs_meta *meta)
{
    return meta->journal->synced >= meta->numbers.batch ? meta->numbers.reserved : meta->numbers.reserved_before;
}

void meta_numbers_reserve(struct dfs_meta *meta)
{
    const uint64_t before = certain(meta);

    if (!meta_lead_is_alone(meta->lead) || meta->numbers.reserved > meta->ns->sequence + RESERVED_AT_ONCE / 2)
        return;
    meta_append(meta, META_RECORD_SERVED,
                &(struct meta_r_served){.served_ms = meta_served_ms(meta),
                                        .numbers_reserved = meta->ns->sequence + RESERVED_AT_ONCE});
    meta->numbers.reserved_before = before;
    meta->numbers.batch = meta_journal_newest(meta->journal);
}

bool meta_numbers_may_tell(const struct dfs_meta *meta, uint64_t number)
{
    return number <= certain(meta);
}

void meta_numbers_begin(struct dfs_meta *meta)
{
    if (meta->numbers.reserved > meta->ns->sequence)
        meta->ns->sequence = meta->numbers.reserved;
}

/* No journal gives out a number each microsecond, so no copy of this one has reached the wall clock. */
static uint64_t beyond_all_copies(const struct dfs_meta *meta, uint64_t newest)
{
    const uint64_t wall_us = meta->wall / DFS_MICROSECONDS;

    return wall_us > newest && wall_us < SKIP_CLOCK_MAX ? wall_us : newest + SKIP_WITHOUT_CLOCK;
}

void meta_numbers_skip(struct dfs_meta *meta)
{
    struct meta_r_folder root;

    if (meta->numbers.skipped)
        return;
    meta->numbers.skipped = true;
    meta_folder_record(meta->ns, meta_folder_at(&meta->ns->folders, META_ROOT), &root);
    root.newest = META_FOLDERS_FIRST + beyond_all_copies(meta, root.newest - META_FOLDERS_FIRST);
    meta_append(meta, META_RECORD_FOLDER, &root);
    meta->numbers.reserved_before = certain(meta);
    meta_append(meta, META_RECORD_SERVED,
                &(struct meta_r_served){.served_ms = meta_served_ms(meta),
                                        .numbers_reserved = beyond_all_copies(meta, meta->ns->sequence)});
    meta->numbers.batch = meta_journal_newest(meta->journal);
    meta_numbers_begin(meta);
}
