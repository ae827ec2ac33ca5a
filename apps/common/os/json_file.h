/* json_file.h - loads a JSON file that a person may have edited. */
#ifndef DFS_APPS_COMMON_OS_JSON_FILE_H
#define DFS_APPS_COMMON_OS_JSON_FILE_H

#include <jansson.h>

/* As json_load_file, but skips a byte order mark, like the readers of configurations. ret_error may be NULL. */
json_t *dfs_json_file_load(const char *path, json_error_t *ret_error);

#endif
