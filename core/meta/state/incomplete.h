/*
 * incomplete.h - the marks of unfinished versions (tree/completion.h). Other versions take no memory here.
 */
#ifndef DFS_CORE_META_STATE_INCOMPLETE_H
#define DFS_CORE_META_STATE_INCOMPLETE_H

#include "core/base/list.h"
#include "core/base/map.h"
#include "core/meta/journal/record.h"

struct meta_incomplete {
    struct dfs_map by_file;
    struct dfs_list all;
};

void meta_incomplete_init(struct meta_incomplete *marks);
void meta_incomplete_close(struct meta_incomplete *marks);

/* Copies the record. One without a session removes the mark. */
void meta_incomplete_set(struct meta_incomplete *marks, const struct meta_r_unfinished *record);
/* NULL: the version is finished. The result lasts until the next change. */
const struct meta_r_unfinished *meta_incomplete_find(const struct meta_incomplete *marks, const struct dfs_id *file);

#endif
