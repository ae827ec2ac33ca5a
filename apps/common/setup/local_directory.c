#include "apps/common/setup/local_directory.h"

#include "apps/common/os/file.h"
#include "core/base/mem.h"
#include "core/conf/text.h"

#include <stdlib.h>

char *dfs_local_default_directory(void)
{
    const char *data = getenv("XDG_DATA_HOME");
    const char *home = getenv("HOME");
    struct dfs_conf_text text = {0};

    if (data != NULL && data[0] == '/')
        dfs_conf_text_add(&text, "%s/dfs/local", data);
    else
        dfs_conf_text_add(&text, "%s/.local/share/dfs/local", home != NULL ? home : "");
    return dfs_conf_text_take(&text);
}

static char *path_of(const char *profile, const char *name)
{
    if (profile != NULL && profile[0] != '\0')
        return dfs_path_beside(profile, name);
    char *directory = dfs_local_default_directory();
    char *path = dfs_path_join(directory, name);

    dfs_free(directory);
    return path;
}

char *dfs_local_cluster_file(const char *profile, const char *name)
{
    char *description = path_of(profile, "cluster.json");
    const bool exists = dfs_file_exists(description);

    dfs_free(description);
    return exists ? path_of(profile, name) : NULL;
}
