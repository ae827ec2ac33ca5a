#include "apps/cli/trash/backup_name.h"

#include "apps/cli/calls.h"
#include "apps/cli/sync/remote.h"

#include <stdio.h>
#include <string.h>

static void take_versions(void *ctx, const struct dfs_client_result *result)
{
    struct backup_name *name = ctx;
    const struct dfs_m_versions_page *page = result->message;

    for (uint32_t i = 0; i < page->versions_count; i++) {
        const struct dfs_w_version *version = &page->versions[i];

        name->exists |= version->removed_ms == 0;
        if (version->removed_ms == 0)
            continue;
        name->versions = dfs_grow_array(name->versions, name->count, sizeof *name->versions);
        name->versions[name->count++] = *version;
    }
}

static void read_name(struct cli_session *session, const char *path, const char *suffix, struct backup_name *ret_name)
{
    *ret_name = (struct backup_name){.count = 0};
    if (snprintf(ret_name->path, sizeof ret_name->path, "%s%s", path, suffix) <= DFS_PATH_BYTES_MAX)
        (void)remote_call(&(struct remote){session, nullptr}, DFS_CLIENT_VERSIONS,
                          &(struct dfs_m_versions){.path = dfs_text_of(ret_name->path)}, take_versions, ret_name);
}

void backup_name_read(struct cli_session *session, const char *path, struct backup_name *ret_backup)
{
    read_name(session, path, "~", ret_backup);
}

/* 0: the trash lacks it. */
static uint64_t find(const struct backup_name *name, uint64_t version)
{
    for (size_t i = 0; i < name->count; i++) {
        if (version == 0 || name->versions[i].version == version)
            return name->versions[i].version;
    }
    return 0;
}

/* This is the editor's save in reverse. */
static enum dfs_status put_back(struct cli *cli, const struct backup_name *backup, const char *path, uint64_t version)
{
    const struct dfs_m_restore restore = {.path = dfs_text_of(backup->path), .version = version};
    const struct dfs_m_move move = {.path = restore.path, .to_path = dfs_text_of(path)};
    char what[DFS_PATH_BYTES_MAX + 16];
    char shown[2][CLI_SHOWN_BYTES];

    (void)snprintf(what, sizeof what, "RESTORE %s", backup->path);
    if (backup->exists)
        return cli_fail(what, DFS_EXISTS, "the earlier version has this name, which is in use; rename that file first");
    enum dfs_status status = cli_call_restore(&cli->session, what, &restore, nullptr);

    if (status == DFS_OK)
        status = cli_call_move(&cli->session, what, &move, nullptr);
    if (status == DFS_OK && cli->json)
        cli_print_json_line(json_pack("{s:s, s:s}", "path", path, "from", backup->path));
    else if (status == DFS_OK)
        (void)printf("%s  restored from version %llu of %s\n", cli_shown(path, shown[0]), (unsigned long long)version,
                     cli_shown(backup->path, shown[1]));
    return status;
}

enum dfs_status backup_name_restore(struct cli *cli, const char *path, uint64_t version, bool *ret_is_found)
{
    struct backup_name own;
    struct backup_name backup = {};
    enum dfs_status status = DFS_OK;

    read_name(&cli->session, path, "", &own);
    if (own.exists && find(&own, version) == 0)
        backup_name_read(&cli->session, path, &backup);
    *ret_is_found = find(&backup, version) != 0;
    if (*ret_is_found)
        status = put_back(cli, &backup, path, find(&backup, version));
    dfs_free(own.versions);
    dfs_free(backup.versions);
    return status;
}
