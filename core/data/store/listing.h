/*
 * listing.h - takes what is in the store's directory: blocks, the journal position, temporaries, and files of others.
 */
#ifndef DFS_CORE_DATA_STORE_LISTING_H
#define DFS_CORE_DATA_STORE_LISTING_H

#include "core/data/store/archive_files.h"
#include "core/data/store/packs/load.h"
#include "core/data/store/scrubbed.h"
#include "core/data/store/seen.h"

struct data_listing {
    struct data_index *index;
    struct data_seen *seen;
    struct data_index found; /* no other part sees it until it is complete */
    struct data_load load;
    struct data_scrubbed scrubbed;
    struct data_archive_files archives;
    uint64_t temp_next; /* the number of the next temporary: none that is there has it */
    uint32_t foreign_count;
    char foreign_words[DFS_WORDS_BYTES_MAX]; /* whose files they are */
    char (*temporaries)[DFS_FILE_NAME_BYTES_MAX];
    size_t temporaries_count;
    struct dfs_block_id *rejected;
    size_t rejected_count;
};

void data_listing_close(struct data_listing *listing);

/* The disk has answered LIST with OK. `found` gets the block files; `load` adds the packed blocks. */
void data_listing_take(struct data_listing *listing, const struct dfs_disk_done *done);

/* Removes temporaries of an earlier process. Only for a store that is known to be ours: a wrong "data_dir" must not cost anybody a file. */
void data_listing_clean(struct data_listing *listing);

/* `found` is complete, and replaces the index. */
void data_listing_finish(struct data_listing *listing);

#endif
