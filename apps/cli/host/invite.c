#include "apps/cli/host/invite.h"

#include "apps/cli/host/step.h"
#include "apps/cli/setup/neighbors.h"
#include "apps/common/control/moves.h"
#include "apps/common/os/owner.h"
#include "apps/common/own_address.h"
#include "core/conf/units.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LIFE_MAX_S (INT64_C(30) * 86400)

enum dfs_status host_invite_read_life(const struct cli *cli, const char *life, uint64_t *ret_life_s)
{
    struct dfs_why why;
    int64_t life_ns;

    if (dfs_duration_parse(life, &life_ns, &why) != DFS_OK)
        return cli_bad_usage(cli, "--expires: %s", why.text);
    if (life_ns < (int64_t)DFS_SECONDS || life_ns / (int64_t)DFS_SECONDS > LIFE_MAX_S)
        return cli_bad_usage(cli, "--expires must be from 1s to 30d");
    *ret_life_s = (uint64_t)life_ns / DFS_SECONDS;
    return DFS_OK;
}

void host_invite_address(const char *name, unsigned port, char ret_text[DFS_ADDRESS_TEXT_BYTES])
{
    char host[DFS_ADDRESS_TEXT_BYTES];
    struct dfs_addr addr;

    if (control_resolve_name(name, &addr) && dfs_address_is_own(&addr))
        (void)snprintf(host, sizeof host, "%s", name);
    else if (dfs_address_guess(&addr) > 0)
        (void)dfs_address_print_ip(&addr, host);
    else
        (void)snprintf(host, sizeof host, "127.0.0.1");
    if (port == strtoul(DFS_PORT_AUTH, NULL, 10))
        (void)snprintf(ret_text, DFS_ADDRESS_TEXT_BYTES, "%s", host);
    else
        (void)snprintf(ret_text, DFS_ADDRESS_TEXT_BYTES, "%.250s:%u", host, (uint16_t)port);
}

static int by_directory(const void *a, const void *b)
{
    return strverscmp(((const struct control_config_entry *)a)->value.data_dir,
                      ((const struct control_config_entry *)b)->value.data_dir);
}

/* Hosts of a cluster are mostly alike, so the line suggests the disks of this one. The cluster does not know the paths
 * of the disks that are replaced. */
static void suggest_disks(const char *config_dir, const struct control_token *record, struct dfs_conf_text *line)
{
    CONTROL_SCOPED(configs) own = neighbors_data_servers(config_dir);
    char word[CLI_SHOWN_BYTES];

    if (own.by_name.count == 0 || record->replaces.count > 0) {
        dfs_conf_text_add(line, " --disk DIR");
        return;
    }
    qsort(own.by_name.at, own.by_name.count, sizeof *own.by_name.at, by_directory);
    for (size_t i = 0; i < own.by_name.count; i++)
        dfs_conf_text_add(line, " --disk %s", cli_shell_word(own.by_name.at[i].value.data_dir, word));
}

struct storing {
    const struct control_local *local;
    const struct control_token *record;
};

static enum dfs_status store(void *ctx)
{
    const struct storing *storing = ctx;
    const struct control_local *local = storing->local;
    struct dfs_why why;
    enum dfs_status status = dfs_become_owner(local->key.text, local->key.text, &why);

    if (status == DFS_OK)
        status = control_local_write(local, &why);
    if (status == DFS_OK)
        status = host_token_store(local->directory, storing->record, &why);
    return cli_report("TOKEN", status, &why);
}

enum dfs_status host_invite(const struct control_local *local, struct control_token record, uint64_t life_s,
                            struct host_invitation *invitation)
{
    struct control_draft draft;
    char word[CLI_SHOWN_BYTES];
    struct dfs_why why;
    enum dfs_status status = fingerprint_of_file(local->auth.ca, invitation->fingerprint, &why);

    if (status != DFS_OK)
        return cli_report("TOKEN", status, &why);
    control_token_draw(HOST_TOKEN_PREFIX, life_s, &draft, &record);
    status = host_step(store, &(struct storing){local, &record});
    (void)snprintf(invitation->token, sizeof invitation->token, "%s.%s", draft.text, invitation->fingerprint);
    dfs_wipe(&draft, sizeof draft);
    dfs_conf_text_add(&invitation->line, "dfs join %s --token %s", cli_shell_word(invitation->address, word),
                      invitation->token);
    if (record.disks)
        suggest_disks(local->directory, &record, &invitation->line);
    if (record.gateway != nullptr)
        dfs_conf_text_add(&invitation->line, " --tls-certificate FILE --tls-key FILE");
    dfs_conf_text_add(&invitation->line, " --start");
    return status;
}

json_t *host_invitation_json(const struct host_invitation *invitation)
{
    return json_pack("{s:s, s:s, s:s, s:s}", "token", invitation->token, "fingerprint", invitation->fingerprint,
                     "address", invitation->address, "join", invitation->line.bytes);
}

void host_invitation_close(struct host_invitation *invitation)
{
    dfs_conf_text_close(&invitation->line);
    dfs_wipe(invitation, sizeof *invitation);
}
