#include "apps/cli/admin/host_session.h"

#include "apps/cli/admin/servers.h"
#include "apps/common/control/call.h"
#include "apps/common/map_file.h"
#include "apps/lib/account.h"
#include "core/base/mem.h"

#include <limits.h>
#include <stdio.h>

enum dfs_status cli_host_session_open(const struct control_local *local, unsigned timeouts, struct cli_session *session,
                                      struct dfs_fault *ret_fault)
{
    const struct dfs_map_key key = dfs_map_key_of_daemon(&local->meta);
    const struct dfs_addr own = control_own_address(local->meta_listen);
    const uint64_t timeout_ms = (uint64_t)local->meta.settings.request_timeout_ns / DFS_MILLISECONDS;
    struct lib_account *account = dfs_alloc_zero(sizeof *account);
    struct dfs_profile *profile = &account->profile;

    profile->settings = local->meta.settings;
    dfs_address_print(&own, profile->metadata);
    dfs_address_print(&own, profile->auth);
    (void)snprintf(profile->ca, sizeof profile->ca, "%.*s", PATH_MAX, local->ca.text);
    (void)snprintf(profile->certificate, sizeof profile->certificate, "%.*s", PATH_MAX, local->certificate.text);
    (void)snprintf(profile->key, sizeof profile->key, "%.*s", PATH_MAX, local->key.text);
    (void)dfs_map_file_read(control_path(local->directory, "meta.json").text, &key, &account->learned);
    /* Time for a server that is starting; and for a failover, another backup or a large checkpoint. */
    account->unreached_after_ns = timeout_ms / 4 * DFS_MILLISECONDS;
    account->options.give_up_after_ms = timeouts * timeout_ms;
    account->no_login = true;
    const enum dfs_status status = cli_session_connect(session, account, ret_fault);

    session->quiet = true; /* it mostly runs unattended, so only the outcome is printed */
    lib_account_close(account);
    dfs_free(account);
    return status;
}

int cli_host_servers_read(const char *directory, const char *what, struct cli_session *session, json_t **ret_servers)
{
    struct control_local *local = dfs_alloc_zero(sizeof *local);
    struct dfs_fault fault;
    struct dfs_why why;
    enum dfs_status status = control_local_read(directory, local, &why);
    int rc;

    *session = (struct cli_session){.dfs = NULL};
    if (status != DFS_OK) {
        rc = cli_fail(what, status, why.text);
    } else if ((status = cli_host_session_open(local, 1, session, &fault)) != DFS_OK) {
        rc = cli_fail(what, status, fault.words);
    } else {
        session->quiet = false;
        rc = cli_servers_read(session, what, ret_servers);
    }
    dfs_free(local);
    return rc;
}
