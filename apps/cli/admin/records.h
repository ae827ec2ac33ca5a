/* records.h - lists that collect the records of a reply from all its pages. */
#ifndef DFS_APPS_CLI_ADMIN_RECORDS_H
#define DFS_APPS_CLI_ADMIN_RECORDS_H

#include "apps/cli/calls.h"

/* Defines `struct tag`, a list of struct dfs_w_PART that starts zeroed. TAG_add appends copies, whose texts are
 * terminated, and TAG_close empties the list. */
#define CLI_RECORDS(tag, part) \
    struct tag { \
        struct dfs_w_##part **at; \
        size_t count; \
    }; \
    static inline void tag##_add(struct tag *list, const struct dfs_w_##part *records, size_t count) \
    { \
        for (size_t i = 0; i < count; i++) { \
            list->at = dfs_grow_array(list->at, list->count, sizeof(struct dfs_w_##part *)); \
            list->at[list->count++] = cli_copy(&dfs_layout_##part, &records[i]); \
        } \
    } \
    static inline void tag##_close(struct tag *list) \
    { \
        for (size_t i = 0; i < list->count; i++) \
            dfs_free(list->at[i]); \
        dfs_free(list->at); \
        *list = (struct tag){}; \
    } \
    struct tag

/* The type of a variable that is given to TAG_close when it leaves its scope. It must be initialized. */
#define CLI_SCOPED(tag) [[gnu::cleanup(tag##_close)]] struct tag

CLI_RECORDS(cli_fsck_paths, fsck_path);

/* Only the paths, without their statuses. */
static inline json_t *cli_fsck_paths_json(const struct cli_fsck_paths *paths)
{
    json_t *array = json_array();

    for (size_t i = 0; i < paths->count; i++)
        (void)json_array_append_new(array, cli_json_text(&paths->at[i]->path));
    return array;
}

#endif
