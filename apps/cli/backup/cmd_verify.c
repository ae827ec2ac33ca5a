/* dfs cluster verify: replays an archive, and shows what it contains. */
#include "apps/cli/backup/search.h"
#include "core/meta/server/server.h"
#include "core/meta/state/walk.h"

#include <stdio.h>

static void print_files(const struct meta_namespace *ns, bool as_json)
{
    char path[DFS_PATH_BYTES_MAX + 1];
    char shown[CLI_SHOWN_BYTES];
    struct meta_walk walk;
    const char *separator = "";

    (void)printf("%s", as_json ? "[" : "");
    for (meta_walk_seek(&walk, ns, "", 0, false); walk.path != NULL; meta_walk_next(&walk)) {
        const struct meta_version *version = meta_path_current(ns, walk.path);

        if (!meta_version_is_public(version))
            continue;
        (void)snprintf(path, sizeof path, "%.*s", (int)walk.text_bytes, walk.text);
        if (as_json) {
            (void)printf("%s", separator);
            cli_print_json_line(
                json_pack("{s:o, s:o}", "path", cli_json_name(path), "bytes", cli_json_number(version->size_bytes)));
            separator = ",";
        } else {
            (void)printf("%s\n", cli_shown(path, shown));
        }
    }
    (void)printf("%s", as_json ? "]\n" : "");
}

static void print_summary(const struct archive *archive, const char *path, bool as_json)
{
    const struct meta_namespace *ns = archive->replay.meta->ns;
    const struct dfs_data_secrets *secrets = &archive->bundle.secrets;
    char cluster[DFS_ID_TEXT_BYTES];
    char taken[CLI_TIME_BYTES];
    char size[CLI_SIZE_BYTES];
    char shown[CLI_SHOWN_BYTES];
    struct meta_walk walk;
    uint64_t files = 0;
    uint64_t bytes = 0;

    for (meta_walk_seek(&walk, ns, "", 0, false); walk.path != NULL; meta_walk_next(&walk)) {
        const struct meta_version *version = meta_path_current(ns, walk.path);

        if (meta_version_is_public(version)) {
            files++;
            bytes = cli_size_add(bytes, version->size_bytes);
        }
    }
    dfs_id_print(&archive->replay.cluster, cluster);
    if (as_json) {
        cli_print_json(json_pack("{s:o, s:s, s:o, s:o, s:o, s:i, s:i}", "file", cli_json_name(path), "cluster", cluster,
                                 "taken_ms", cli_json_number(archive->replay.taken_ms), "files", cli_json_number(files),
                                 "bytes", cli_json_number(bytes), "data_secrets", (int)secrets->count, "lost_secrets",
                                 (int)secrets->lost_count));
        return;
    }
    (void)printf("The backup is intact. It holds no file contents, and those on the data servers were not checked.\n"
                 "archive       %s\n"
                 "cluster       %s\n"
                 "taken         %s\n"
                 "files         %llu (%s)\n"
                 "data secrets  %u\n",
                 cli_shown(path, shown), cluster, cli_time(archive->replay.taken_ms, taken), (unsigned long long)files,
                 cli_size(bytes, size), secrets->count);
    if (secrets->lost_count > 0)
        (void)printf("lost secrets  %u; their files are unreadable\n", secrets->lost_count);
}

enum dfs_status cluster_verify(const struct cli *cli, const struct backup_options *options)
{
    struct archive archive;
    struct dfs_why why;
    struct search search;
    const enum dfs_status status = search_archive(&search, &archive, options, &why);

    if (status == DFS_OK && options->lists)
        print_files(archive.replay.meta->ns, cli->json);
    else if (status == DFS_OK)
        print_summary(&archive, search.path, cli->json);
    archive_close(&archive);
    return status == DFS_OK ? DFS_OK : cli_fail("cluster verify", status, why.text);
}
