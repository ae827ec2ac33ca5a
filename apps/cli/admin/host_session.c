#include "apps/cli/admin/host_session.h"

#include "apps/cli/admin/servers.h"
#include "apps/common/control/call.h"
#include "apps/common/map_file.h"
#include "apps/lib/account.h"
#include "core/base/mem.h"
#include "core/wire/host_login.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* The client must never try to renew it. */
#define LOGIN_LIFE_S (INT64_C(365) * 86400)

bool cli_host_session_is_default(const struct cli *cli, const char *config_dir)
{
    if (cli->profile != NULL || getenv("DFS_PROFILE") != NULL ||
        access(control_path(config_dir, "auth.json").text, R_OK) != 0)
        return false;
    char *file = dfs_profile_path(NULL);
    struct dfs_profile *profile = dfs_alloc_zero(sizeof *profile);
    struct dfs_conf_error error;
    const enum dfs_status status = dfs_profile_read(file, profile, &error);
    const bool lacks_login =
        status == DFS_NOT_FOUND || (status == DFS_OK && profile->token[0] == '\0' && profile->login[0] == '\0' &&
                                    profile->password_file[0] == '\0');

    dfs_profile_close(profile);
    dfs_free(profile);
    dfs_free(file);
    return lacks_login;
}

/* This host's own server may be down, and may never have stored the others' addresses. */
static void add_control_hosts(const struct control_local *local, struct dfs_addrs *addrs)
{
    struct control_hosts hosts;

    control_cached_hosts(local->directory, &hosts);
    for (int i = 0; i < hosts.count; i++)
        if (control_serves(&hosts.at[i]))
            dfs_addrs_add(addrs, &hosts.at[i].meta);
}

struct manner {
    unsigned timeouts;
    dfs_time_ns deadline;
    bool administers;
};

static enum dfs_status connect_as_host(const struct control_local *local, struct manner manner,
                                       struct cli_session *session, struct dfs_fault *ret_fault)
{
    if (local->is_witness) {
        *ret_fault = (struct dfs_fault){.status = DFS_DENIED,
                                        .words = "run this command on a control host that is not a witness"};
        return DFS_DENIED;
    }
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
    add_control_hosts(local, &account->learned.map.meta);
    /* Time for a server that is starting; and for a failover, another backup or a large checkpoint. */
    account->unreached_after_ns = timeout_ms / 4 * DFS_MILLISECONDS;
    account->options.give_up_after_ms = manner.timeouts * timeout_ms;
    account->no_login = !manner.administers;
    if (manner.administers) {
        (void)snprintf(profile->token, sizeof profile->token, DFS_HOST_LOGIN_TOKEN);
        profile->token_expires_s = (int64_t)(dfs_real_wall() / DFS_SECONDS) + LOGIN_LIFE_S;
    }
    account->deadline = manner.deadline;
    const enum dfs_status status = cli_session_connect(session, account, ret_fault);

    lib_account_close(account);
    dfs_free(account);
    return status;
}

enum dfs_status cli_host_session_open(const struct control_local *local, unsigned timeouts, struct cli_session *session,
                                      struct dfs_fault *ret_fault)
{
    const enum dfs_status status = connect_as_host(local, (struct manner){.timeouts = timeouts}, session, ret_fault);

    session->quiet = true; /* it mostly runs unattended, so only the outcome is printed */
    return status;
}

static enum dfs_status begin(const char *directory, struct manner manner, const char *what, struct cli_session *session)
{
    struct control_local *local = dfs_alloc_zero(sizeof *local);
    struct dfs_fault fault;
    struct dfs_why why;
    enum dfs_status status = control_check_member(directory, &why);
    enum dfs_status rc = DFS_OK;

    *session = (struct cli_session){.dfs = NULL};
    if (status == DFS_OK)
        status = control_local_read(directory, local, &why);
    if (status != DFS_OK)
        rc = cli_fail(what, status, why.text);
    else if ((status = connect_as_host(local, manner, session, &fault)) != DFS_OK)
        rc = cli_fail(what, status, fault.words);
    dfs_free(local);
    return rc;
}

enum dfs_status cli_host_session_begin(const char *directory, dfs_time_ns deadline, const char *what,
                                       struct cli_session *session)
{
    return begin(directory, (struct manner){.timeouts = 1, .deadline = deadline}, what, session);
}

enum dfs_status cli_host_session_administer(const char *directory, dfs_time_ns deadline, const char *what,
                                            struct cli_session *session)
{
    return begin(directory, (struct manner){.timeouts = 2, .deadline = deadline, .administers = true}, what, session);
}
