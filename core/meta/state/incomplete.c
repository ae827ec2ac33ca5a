#include "core/meta/state/incomplete.h"

#include "core/base/mem.h"

#include <stddef.h>

struct mark {
    struct meta_r_unfinished record;
    struct dfs_list link;
};

void meta_incomplete_init(struct meta_incomplete *marks)
{
    dfs_map_init(&marks->by_file, offsetof(struct mark, record.file), sizeof(struct dfs_id), 0);
    dfs_list_init(&marks->all);
}

void meta_incomplete_close(struct meta_incomplete *marks)
{
    dfs_list_each(at, &marks->all) dfs_free(dfs_container_of(at, struct mark, link));
    dfs_map_close(&marks->by_file);
}

void meta_incomplete_set(struct meta_incomplete *marks, const struct meta_r_unfinished *record)
{
    struct mark *mark = dfs_map_remove(&marks->by_file, &record->file);

    if (mark != NULL)
        dfs_list_remove(&mark->link);
    dfs_free(mark);
    if (record->session == 0)
        return;
    mark = dfs_alloc(sizeof *mark);
    mark->record = *record;
    dfs_list_push(&marks->all, &mark->link);
    dfs_map_insert(&marks->by_file, mark);
}

const struct meta_r_unfinished *meta_incomplete_find(const struct meta_incomplete *marks, const struct dfs_id *file)
{
    const struct mark *mark = dfs_map_find(&marks->by_file, file);

    return mark != NULL ? &mark->record : NULL;
}
