#include "core/files/state/suspension.h"

#include "core/base/utf8.h"

#include <stdio.h>
#include <string.h>

/* The end of a longer path is kept, so that the reason still fits. */
#define PATH_BYTES 80

void dfs_files_suspension_refuse(struct dfs_files *files, const struct files_node *node, const char *reason)
{
    struct files_suspension *suspension = files->suspension;
    char path[DFS_PATH_BYTES_MAX + 1] = "";

    if (suspension == NULL || suspension->refusal[0] != '\0')
        return;
    const bool has_path = strncmp(reason, "put ", strlen("put ")) == 0; /* the error of an upload */
    const size_t bytes = node != NULL && !has_path ? strlen(dfs_files_path_said(&files->nodes, node, path)) : 0;
    const char *shown = bytes > PATH_BYTES ? path + bytes - PATH_BYTES : path;

    while (dfs_utf8_continues(*shown))
        shown++;
    suspension->store_to = 0;
    (void)snprintf(suspension->refusal, sizeof suspension->refusal, "%s%.*s%s%s", shown != path ? "..." : "",
                   PATH_BYTES, shown, bytes > 0 ? ": " : "", reason);
}
