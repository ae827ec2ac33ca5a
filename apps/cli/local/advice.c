#include "apps/cli/local/advice.h"

#include "apps/cli/cli.h"
#include "apps/cli/local/local.h"
#include "apps/common/os/file.h"
#include "apps/mount/system/place.h"
#include "core/base/mem.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

void local_advise_directory(const struct local_cluster *used, const char *verb)
{
    struct local_cluster loaded = {.directory = used->directory};
    struct local_cluster named;
    char words[2][CLI_SHOWN_BYTES];
    struct dfs_why why;

    if (local_load_owner(getenv("DFS_PROFILE"), &named) &&
        (local_load(&loaded, &why) != DFS_OK || !dfs_id_equal(&loaded.cluster, &named.cluster)))
        (void)fprintf(stderr,
                      "dfs: local: warning: this applies to %s; for the cluster of DFS_PROFILE, run: "
                      "dfs local %s --dir %s\n",
                      cli_shown(used->directory, words[0]), verb, cli_shell_word(named.directory, words[1]));
    local_close(&named);
}

void local_advise_start(const char *profile)
{
    struct local_cluster cluster;
    char word[CLI_SHOWN_BYTES];

    if (local_load_owner(profile, &cluster) && !local_is_running(&cluster))
        (void)fprintf(stderr, "dfs: this local cluster is stopped; to start it, run: dfs local up --dir %s\n",
                      cli_shell_word(cluster.directory, word));
    local_close(&cluster);
}

/* The mount table does not say which cluster a mount shows. */
void local_advise_unmount(void)
{
    FILE *table = fopen("/proc/self/mountinfo", "re");
    struct mount_entry mount;
    char word[CLI_SHOWN_BYTES];

    if (table == NULL)
        return;
    while (mount_next(table, &mount))
        if (mount.is_dfs && mount.owner == getuid())
            (void)printf("a mount blocks while its cluster is stopped; if this is one, run: dfs umount %s\n",
                         cli_shell_word(mount.place, word));
    (void)fclose(table);
}
