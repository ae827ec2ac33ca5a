#include "apps/cli/host/invite.h"

#include "apps/cli/setup/join_token.h"
#include "apps/cli/setup/neighbors.h"
#include "apps/common/control/host_token.h"
#include "apps/common/control/moves.h"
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

static json_t *line_of(const char *address, const char *token, json_t *record)
{
    struct dfs_conf_text line = {0};
    char word[CLI_SHOWN_BYTES];

    dfs_conf_text_add(&line, "dfs join %s --token %s", cli_shell_word(address, word), token);
    if (json_is_true(json_object_get(record, "disks")) && json_array_size(json_object_get(record, "paths")) == 0)
        dfs_conf_text_add(&line, " --disk DIR");
    for (size_t i = 0; i < json_array_size(json_object_get(record, "paths")); i++)
        dfs_conf_text_add(&line, " --disk %s",
                          cli_shell_word(json_string_value(json_array_get(json_object_get(record, "paths"), i)), word));
    if (json_object_get(record, "gateway") != NULL)
        dfs_conf_text_add(&line, " --tls-certificate FILE --tls-key FILE");
    dfs_conf_text_add(&line, " --start");
    json_t *json = json_string(line.bytes);

    dfs_conf_text_close(&line);
    return json;
}

/* Hosts of a cluster are mostly alike, so the line suggests the disks of this one. */
static json_t *own_disks(const char *config_dir)
{
    json_t *configs = neighbors_data_servers(config_dir);
    json_t *paths = json_array();
    const char *name;
    json_t *config;

    json_object_foreach(configs, name, config)
    {
        const char *path = control_text(config, "data_dir");
        size_t at = 0;

        while (at < json_array_size(paths) && strverscmp(json_string_value(json_array_get(paths, at)), path) < 0)
            at++;
        (void)json_array_insert_new(paths, at, json_string(path));
    }
    json_decref(configs);
    return paths;
}

enum dfs_status host_invite(const struct control_local *local, const char *address, json_t *take_record,
                            uint64_t life_s, json_t **ret_invitation, struct dfs_why *ret_why)
{
    char fingerprint[FINGERPRINT_TEXT_BYTES];
    json_t *secret = NULL;
    enum dfs_status status = fingerprint_of_file(local->auth.ca, fingerprint, ret_why);

    if (status == DFS_OK)
        status = control_local_write(local, ret_why);
    if (status == DFS_OK)
        status = host_token_create(local->directory, json_incref(take_record), life_s, &secret, ret_why);
    if (status == DFS_OK) {
        json_t *token = json_sprintf("%s.%s", json_string_value(secret), fingerprint);

        /* The cluster does not know the paths of the disks that are replaced. */
        if (json_is_true(json_object_get(take_record, "disks")) && json_object_get(take_record, "replaces") == NULL)
            (void)json_object_set_new(take_record, "paths", own_disks(local->directory));
        *ret_invitation = json_pack("{s:O, s:s, s:s, s:o}", "token", token, "fingerprint", fingerprint, "address",
                                    address, "join", line_of(address, json_string_value(token), take_record));
        json_decref(token);
    }
    json_decref(secret);
    json_decref(take_record);
    return status;
}
