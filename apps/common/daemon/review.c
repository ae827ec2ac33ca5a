#include "apps/common/daemon/review.h"

#include "apps/common/auth/authority.h"
#include "apps/common/os/file.h"
#include "core/base/mem.h"
#include "net_real/ca.h"

#include <errno.h>
#include <string.h>

static bool has_same_root(const char *file, const struct dfs_key *in_use, struct dfs_why *ret_why)
{
    struct dfs_key stored;

    if (dfs_root_secret_read(file, &stored, ret_why) != DFS_OK)
        return false;
    const bool is_same = memcmp(&stored, in_use, sizeof stored) == 0;

    dfs_wipe(&stored, sizeof stored);
    dfs_why_set(ret_why, "%s differs from the root secret in use; delete the file, and this server recreates it", file);
    return is_same;
}

static bool accounts_for(const struct dfs_data_secrets *stored, const struct dfs_data_secret *secret)
{
    for (uint32_t i = 0; i < stored->count; i++) {
        if (stored->list[i].number == secret->number)
            return memcmp(&stored->list[i].key, &secret->key, sizeof secret->key) == 0;
    }
    for (uint32_t i = 0; i < stored->lost_count; i++) {
        if (stored->lost[i] == secret->number)
            return true;
    }
    return false;
}

static bool has_data_secrets(const char *file, const struct dfs_data_secrets *in_use, struct dfs_why *ret_why)
{
    struct dfs_data_secrets stored;
    bool has_all = dfs_data_secrets_read(file, &stored, ret_why) == DFS_OK;

    for (uint32_t i = 0; has_all && i < in_use->count; i++) {
        has_all = accounts_for(&stored, &in_use->list[i]);
        dfs_why_set(ret_why, "%s: data secret %u was changed or removed; put it back, unless no file uses it", file,
                    (unsigned)in_use->list[i].number);
    }
    dfs_wipe(&stored, sizeof stored);
    return has_all;
}

static bool can_issue(const struct dfs_daemon_config *config, struct dfs_why *ret_why)
{
    struct dfs_cert ca = {0};
    const bool is_read = dfs_authority_read(config, &ca, ret_why) == DFS_OK;

    dfs_cert_close(&ca);
    return is_read;
}

static enum dfs_obstacle_kind compare(const struct dfs_daemon_start *running, enum dfs_role role,
                                      struct dfs_daemon_config *next, struct dfs_why *ret_why)
{
    if (dfs_config_identify(next, role, ret_why) != DFS_OK)
        return DFS_OBSTACLE_START;
    if (!dfs_id_equal(&next->cluster, &running->config->cluster)) {
        dfs_why_set(ret_why, "%s belongs to another cluster", next->certificate);
        return DFS_OBSTACLE_START;
    }
    if (role == DFS_ROLE_META && (!has_same_root(next->root_secret, &running->root, ret_why) ||
                                  !has_data_secrets(next->data_secrets, &running->data_secrets, ret_why)))
        return DFS_OBSTACLE_START;
    return role == DFS_ROLE_AUTH && next->ca_key[0] != '\0' && !can_issue(next, ret_why) ? DFS_OBSTACLE_CA_KEY
                                                                                         : DFS_OBSTACLE_NONE;
}

static bool is_missed(const char *path, const struct dfs_why *why)
{
    return strstr(why->text, path) != NULL && !dfs_file_exists(path) && errno == ENOENT;
}

/* With another identity, the child sees only that the data directory is locked. */
static bool is_other_server(const struct dfs_daemon_config *running, struct dfs_daemon_config *next)
{
    struct dfs_why why;

    return dfs_config_identify(next, DFS_ROLE_DATA, &why) == DFS_OK && !dfs_id_equal(&next->node, &running->node);
}

enum dfs_obstacle_kind dfs_review_files(const struct dfs_daemon_start *running, enum dfs_role role,
                                        enum dfs_obstacle_kind found, struct dfs_why *why)
{
    if (found != DFS_OBSTACLE_NONE &&
        (is_missed(running->config->key, why) || is_missed(running->config->certificate, why)))
        return DFS_OBSTACLE_KEY;
    struct dfs_daemon_config *next = dfs_alloc_zero(sizeof *next);
    struct dfs_conf_error error;

    /* An upgraded program may accept keys that this one does not know. */
    if (dfs_config_read(running->config_file, role, next, &error) != DFS_OK)
        *next = *running->config;
    if (found == DFS_OBSTACLE_NONE)
        found = compare(running, role, next, why);
    else if (role == DFS_ROLE_DATA && is_other_server(running->config, next))
        dfs_why_set(why, "%s belongs to another server; put back this server's certificate and key", next->certificate);
    dfs_free(next);
    return found;
}
