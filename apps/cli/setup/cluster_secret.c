/* dfs cluster secret: begins a new data secret for the files that are sealed from now on, or declares one lost. */
#include "apps/cli/host/options.h"
#include "apps/common/setup/making.h"
#include "apps/common/control/call.h"
#include "apps/common/control/primary.h"
#include "apps/common/daemon/orders.h"
#include "apps/common/os/file.h"
#include "apps/common/os/owner.h"
#include "apps/common/os/waiting.h"
#include "core/base/mem.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define POLL_US 200000

/* The file with one more line. What it had stays as it is, comments too. */
static enum dfs_status add_line(const char *file, uint32_t number, bool is_lost, struct dfs_why *ret_why)
{
    char secret[DFS_SECRET_TEXT_BYTES] = DFS_SECRET_LOST;
    struct dfs_conf_text text = {0};
    char *old = NULL;
    size_t count = 0;
    enum dfs_status status = dfs_file_read(file, DFS_SECRETS_FILE_BYTES_MAX, &old, &count, ret_why);

    if (status != DFS_OK && status != DFS_NOT_FOUND)
        return status;
    if (!is_lost)
        making_secret(secret);
    dfs_conf_text_add(&text, "%s%s%u %s\n", old != NULL ? old : MAKING_DATA_SECRETS_HEAD,
                      old != NULL && count > 0 && old[count - 1] != '\n' ? "\n" : "", number, secret);
    status = dfs_file_write(file, text.bytes, text.count, 0600, ret_why);
    dfs_wipe(secret, sizeof secret);
    dfs_wipe(text.bytes, text.count);
    dfs_conf_text_close(&text);
    if (old != NULL)
        dfs_wipe(old, count);
    dfs_free(old);
    return status;
}

static enum dfs_status choose_number(const char *file, const struct dfs_data_secrets *secrets, uint32_t *ret_number,
                                     struct dfs_why *ret_why)
{
    *ret_number = dfs_data_secrets_next(secrets);
    if (*ret_number != 0)
        return DFS_OK;
    dfs_why_set(ret_why,
                "cannot add a data secret to %.200s: the limit is %d secrets, numbered up to %d. Remove a secret that "
                "no stored file is encrypted with (dfs-meta refuses to start if you remove one that is in use)",
                file, DFS_DATA_SECRETS_MAX, DFS_DATA_SECRET_MAX);
    return DFS_BAD_CONFIG;
}

/* A secret that is in the file is never overwritten: the number may have been mistyped. */
static enum dfs_status check_lost(const char *file, const struct dfs_data_secrets *secrets, uint32_t number,
                                  struct dfs_why *ret_why)
{
    for (uint32_t i = 0; i < secrets->count; i++) {
        if (secrets->list[i].number == number) {
            dfs_why_set(
                ret_why,
                "%.200s still contains data secret %u, so it is not lost. If dfs-meta reports that this is the "
                "wrong secret, give the secret a higher, unused number in that file, and run this command again",
                file, number);
            return DFS_BAD_CONFIG;
        }
    }
    for (uint32_t i = 0; i < secrets->lost_count; i++) {
        if (secrets->lost[i] == number) {
            dfs_why_set(ret_why, "%.200s already marks data secret %u as lost", file, number);
            return DFS_BAD_CONFIG;
        }
    }
    if (secrets->count + secrets->lost_count < DFS_DATA_SECRETS_MAX)
        return DFS_OK;
    dfs_why_set(ret_why,
                "%.200s already contains the maximum of %d secrets; remove one that no stored file is encrypted with, "
                "and retry",
                file, DFS_DATA_SECRETS_MAX);
    return DFS_BAD_CONFIG;
}

static enum dfs_status fetch_hosts(const struct control_local *local, struct control_hosts *hosts,
                                   struct dfs_why *ret_why)
{
    struct dfs_waiting *waiting = dfs_waiting_start("dfs: cluster secret: waiting for the metadata leader");
    const dfs_time_ns began = dfs_real_mono();
    enum dfs_status status;

    while ((status = control_fetch_hosts(local, hosts, ret_why)) != DFS_OK &&
           dfs_real_mono() - began < CONTROL_RETRY_NS)
        (void)usleep(POLL_US);
    dfs_waiting_stop(waiting);
    return status;
}

/* Two hosts could give different secrets the same number. */
static enum dfs_status check_primary(const char *config_dir, struct dfs_why *ret_why)
{
    struct control_local local;
    struct control_hosts hosts;
    enum dfs_status status = DFS_OK;

    control_cached_hosts(config_dir, &hosts);
    /* This host may have missed a handover. */
    if ((hosts.flags & CONTROL_MOVED) != 0 && !control_has_external_etcd(config_dir)) {
        status = control_local_read(config_dir, &local, ret_why);
        if (status == DFS_OK)
            status = fetch_hosts(&local, &hosts, ret_why);
    }
    return status == DFS_OK ? control_check_primary(config_dir, &hosts, ret_why) : status;
}

static const char *next_step(const char *config_dir)
{
    if (control_has_external_etcd(config_dir))
        return "Next: copy the file to the other metadata servers, and reload dfs-meta there.\n";
    return control_has_peers(config_dir) ? "The other control hosts fetch it automatically.\n" : "";
}

/* This host's agent fetches the new secret from there. */
static enum dfs_status add_on_primary(const char *config_dir, const char *file, uint32_t *ret_number,
                                      struct dfs_why *ret_why)
{
    const dfs_time_ns until = dfs_time_add(dfs_real_mono(), CONTROL_COMMAND_NS);
    struct dfs_data_secrets secrets;
    const enum dfs_status status = control_create_secret(config_dir, ret_number, ret_why);

    while (status == DFS_OK) {
        const bool has_arrived =
            dfs_data_secrets_read(file, &secrets, NULL) == DFS_OK &&
            (dfs_data_secrets_next(&secrets) == 0 || dfs_data_secrets_next(&secrets) > *ret_number);

        dfs_wipe(&secrets, sizeof secrets);
        if (has_arrived)
            break;
        if (dfs_real_mono() >= until) {
            dfs_why_set(ret_why, "data secret %u was created, but this host has not fetched it; start dfs-control",
                        *ret_number);
            return DFS_TIMEOUT;
        }
        (void)usleep(POLL_US);
    }
    return status;
}

/* *number: the secret to declare lost; 0: a new one is generated, and its number is returned. */
static enum dfs_status add(const char *config_dir, struct dfs_daemon_config *config, uint32_t *number,
                           struct dfs_why *ret_why)
{
    const bool is_lost = *number != 0;
    struct dfs_data_secrets secrets;
    struct dfs_conf_error error;
    char *file = dfs_path_join(config_dir, "meta.json");
    enum dfs_status status = dfs_config_read(file, DFS_ROLE_META, config, &error);

    dfs_free(file);
    if (status != DFS_OK) {
        dfs_why_set(ret_why, "%s", error.text);
        return status;
    }
    status = dfs_become_owner(config->root_secret, config->key, ret_why);
    if (status == DFS_OK)
        status = control_check_member(config_dir, ret_why);
    if (status == DFS_OK && !is_lost && control_primary_is_elsewhere(config_dir))
        return add_on_primary(config_dir, config->data_secrets, number, ret_why);
    if (status == DFS_OK && !is_lost)
        status = check_primary(config_dir, ret_why);
    if (status == DFS_OK)
        status = dfs_data_secrets_read(config->data_secrets, &secrets, ret_why);
    if (status != DFS_OK)
        return status;
    status = is_lost ? check_lost(config->data_secrets, &secrets, *number, ret_why)
                     : choose_number(config->data_secrets, &secrets, number, ret_why);
    dfs_wipe(&secrets, sizeof secrets);
    if (status == DFS_OK)
        status = add_line(config->data_secrets, *number, is_lost, ret_why);
    if (status == DFS_OK && !is_lost &&
        control_write_text(config_dir, "meta.json" DFS_ORDER_RELOAD, "", ret_why) != DFS_OK)
        (void)fprintf(stderr, "dfs: warning: %s; reload dfs-meta yourself\n", ret_why->text);
    return status;
}

static void print_lost(const char *file, uint32_t number)
{
    (void)printf(
        "%s now declares data secret %u lost. Files that are encrypted with it cannot be read.\n\n"
        "Next: if this was the newest secret and you still encrypt new files, generate another: dfs cluster secret\n"
        "Copy the file to any other metadata servers, and start dfs-meta.\n"
        "dfs fsck lists the unreadable files. They are kept: if you find the secret, use it to replace the line "
        "\"%u " DFS_SECRET_LOST "\".\n",
        file, number, number);
}

struct given {
    const char *config_dir;
    const char *lost;
};

static const struct cli_option option_list[] = {
    CLUSTER_CONFIG_DIR(given, config_dir),
    CLI_TEXT(given, lost, "lost", 0, "NUMBER", "mark secret NUMBER as lost, so that dfs-meta starts without it"),
};

static enum dfs_status run_secret(const struct cli *cli, const struct given *given)
{
    const char *config_dir = cli_given_or(given->config_dir, SERVICE_CONFIG_DIR);
    const char *lost = given->lost;
    struct dfs_why why = {.text = ""};
    uint32_t number = 0;

    if (lost != NULL && !dfs_data_secret_number_read(lost, strlen(lost), &number))
        return cli_bad_usage(cli,
                             "--lost: expected the number (1 to %d) that identifies the lost secret in data.secrets",
                             DFS_DATA_SECRET_MAX);
    struct dfs_daemon_config *config = dfs_alloc_zero(sizeof *config);
    const enum dfs_status status = add(config_dir, config, &number, &why);

    if (status == DFS_OK && cli->json)
        cli_print_json(json_pack("{s:s, s:I}", "file", config->data_secrets, "number", (json_int_t)number));
    else if (status == DFS_OK && lost != NULL)
        print_lost(config->data_secrets, number);
    else if (status == DFS_OK)
        (void)printf(
            "%s now contains the new data secret %u. Back up this file: "
            "encrypted files cannot be read without it.\n\n"
            "%s"
            "New files will use the new secret. Existing files still need the old secrets, so keep all lines.\n",
            config->data_secrets, number, next_step(config_dir));
    dfs_free(config);
    return cli_report("cluster secret", status, &why);
}

CLI_COMMAND_WITH(cluster_secret, run_secret, given, option_list);
