#include "apps/common/daemon/review.h"

#include "apps/common/auth/authority.h"
#include "apps/common/os/file.h"
#include "core/base/mem.h"
#include "net_real/ca.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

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

/* Compares the texts, because a lookup would block the daemon. */
static bool still_listens(const struct dfs_daemon_config *running, const char *listen)
{
    const char *port = strrchr(listen, ':');
    const char *old_port = strrchr(running->listen, ':');
    const bool is_wildcard =
        strstr(listen, "[::]:") == listen || (strstr(listen, "0.0.0.0:") == listen && running->listen[0] != '[');

    return strcmp(listen, running->listen) == 0 || strcmp(listen, running->advertise) == 0 ||
           (is_wildcard && port != NULL && old_port != NULL && strcmp(port, old_port) == 0);
}

static const char *advertised(const struct dfs_daemon_config *config)
{
    return config->advertise[0] != '\0' ? config->advertise : config->listen;
}

static bool keeps_address(const struct dfs_daemon_config *running, enum dfs_role role,
                          const struct dfs_daemon_config *next, struct dfs_why *ret_why)
{
    const bool advertises = role == DFS_ROLE_DATA || (role == DFS_ROLE_META && running->journal == DFS_JOURNAL_ETCD);
    const bool listens = still_listens(running, next->listen);

    dfs_why_set(ret_why,
                "\"%s\" was changed to %s, where others may not find this server; restart it if the change is "
                "intended",
                listens ? "advertise" : "listen", listens ? advertised(next) : next->listen);
    return listens && (!advertises || strcmp(advertised(running), advertised(next)) == 0);
}

static bool can_create_socket(const char *path, struct dfs_why *ret_why)
{
    char *directory = dfs_path_beside(path, ".");
    const bool is_writable = access(directory, W_OK | X_OK) == 0;

    if (!is_writable)
        dfs_why_set(ret_why, "key \"control\": cannot create %s: %s", path, strerror(errno));
    dfs_free(directory);
    return is_writable;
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
    if (!keeps_address(running->config, role, next, ret_why) ||
        (role == DFS_ROLE_AUTH && !can_create_socket(next->control, ret_why)))
        return DFS_OBSTACLE_START;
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

static bool is_other_server(const struct dfs_daemon_config *running, enum dfs_role role, struct dfs_daemon_config *next)
{
    struct dfs_why why;

    return dfs_config_identify(next, role, &why) == DFS_OK && dfs_id_equal(&next->cluster, &running->cluster) &&
           !dfs_id_equal(&next->node, &running->node);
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
    if (is_other_server(running->config, role, next)) { /* the child sees at most that the data directory is locked */
        dfs_why_set(why, "%s belongs to another server; put back this server's certificate and key", next->certificate);
        found = DFS_OBSTACLE_START;
    } else if (found == DFS_OBSTACLE_NONE) {
        found = compare(running, role, next, why);
    }
    dfs_free(next);
    return found;
}
