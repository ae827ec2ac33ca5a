/* recorded_edition.h - finds in a journal which edition of the accounts has every acknowledged change. */
#ifndef DFS_APPS_COMMON_RECORDED_EDITION_H
#define DFS_APPS_COMMON_RECORDED_EDITION_H

#include <stddef.h>
#include <stdint.h>

/* All zeros is the initial state. */
struct dfs_recorded_edition {
    uint64_t revision; /* of the newest list of control hosts */
    uint64_t edition;  /* 0: none was recorded for that list */
};

/* Takes the records of one batch. The order of batches does not matter. */
void dfs_recorded_edition_take(struct dfs_recorded_edition *recorded, const uint8_t *records, size_t count);

/* From the readable batches of the checkpoints and segments in a metadata directory. */
uint64_t dfs_recorded_edition_in(const char *directory);

#endif
