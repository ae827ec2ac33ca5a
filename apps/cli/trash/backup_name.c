#include "apps/cli/trash/backup_name.h"

#include "apps/cli/sync/remote.h"
#include "core/base/mem.h"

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
        name->versions[name->count++] =
            (struct backup_version){version->version, version->size_bytes, version->created_ms, version->removed_ms};
    }
}

static void read_name(struct cli_session *session, const char *path, const char *suffix, struct backup_name *ret_name)
{
    *ret_name = (struct backup_name){.count = 0};
    if (snprintf(ret_name->path, sizeof ret_name->path, "%s%s", path, suffix) <= DFS_PATH_BYTES_MAX)
        (void)remote_call(&(struct remote){session, NULL}, DFS_CLIENT_VERSIONS,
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
        if (version == 0 || name->versions[i].number == version)
            return name->versions[i].number;
    }
    return 0;
}

/* This is the editor's save in reverse. */
static enum dfs_status put_back(struct cli_session *session, const struct cli *cli, const struct backup_name *backup,
                                const char *path, uint64_t version)
{
    const struct dfs_m_restore restore = {.path = dfs_text_of(backup->path), .version = version};
    const struct dfs_m_move move = {.path = restore.path, .to_path = dfs_text_of(path)};
    char what[DFS_PATH_BYTES_MAX + 16];
    char shown[2][CLI_SHOWN_BYTES];

    (void)snprintf(what, sizeof what, "RESTORE %s", backup->path);
    if (backup->exists)
        return cli_fail(what, DFS_EXISTS, "the earlier version has this name, which is in use; rename that file first");
    enum dfs_status rc = cli_session_do(session, what, DFS_CLIENT_RESTORE, &restore, NULL, NULL);

    if (rc == DFS_OK)
        rc = cli_session_do(session, what, DFS_CLIENT_MOVE, &move, NULL, NULL);
    if (rc == DFS_OK && cli->json)
        cli_print_json_line(json_pack("{s:s, s:s}", "path", path, "from", backup->path));
    else if (rc == DFS_OK)
        (void)printf("%s  restored from version %llu of %s\n", cli_shown(path, shown[0]), (unsigned long long)version,
                     cli_shown(backup->path, shown[1]));
    return rc;
}

enum dfs_status backup_name_restore(struct cli_session *session, const struct cli *cli, const char *path,
                                    uint64_t version, bool *ret_is_found)
{
    struct backup_name own;
    struct backup_name backup = {.count = 0};

    read_name(session, path, "", &own);
    if (own.exists && find(&own, version) == 0)
        backup_name_read(session, path, &backup);
    *ret_is_found = find(&backup, version) != 0;
    const enum dfs_status rc = *ret_is_found ? put_back(session, cli, &backup, path, find(&backup, version)) : DFS_OK;

    dfs_free(own.versions);
    dfs_free(backup.versions);
    return rc;
}
