#include "apps/cli/setup/cluster_auth.h"

#include "apps/cli/setup/cluster_files.h"
#include "apps/common/setup/making.h"
#include "apps/cli/setup/join_token.h"
#include "apps/common/auth/stored_rank.h"
#include "apps/common/control/local.h"
#include "apps/common/os/file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

static bool is_secondary(const char *config_dir)
{
    struct dfs_daemon_config config;
    struct dfs_conf_error error;

    return dfs_config_read(control_path(config_dir, "auth.json").text, DFS_ROLE_AUTH, &config, &error) == DFS_OK &&
           dfs_stored_rank(&config).place != DFS_AUTH_FIRST;
}

static enum dfs_status make_all(struct cluster_files *files, const char *first, const char *address,
                                struct dfs_why *ret_why)
{
    enum dfs_status status = cluster_files_read(files, ret_why);
    char listen[32];

    if (status == DFS_OK && is_secondary(files->config_dir)) {
        dfs_why_set(ret_why,
                    "this host's auth server is a secondary; run this command on the host of the primary auth server");
        status = DFS_BAD_CONFIG;
    }
    if (status == DFS_OK && mkdir(files->out, 0700) != 0)
        status = dfs_file_failed(files->out, errno, ret_why);
    if (status == DFS_OK)
        status = cluster_files_copy(files, "ca", files->model.ca, "ca.pem", true, ret_why);
    if (status == DFS_OK)
        status = cluster_files_copy(files, "ca_key", files->model.ca_key, "ca.key", false, ret_why);
    if (status != DFS_OK)
        return status;
    (void)snprintf(listen, sizeof listen, "%s%s", making_wildcard(address), strrchr(address, ':'));
    (void)json_object_set_new(files->config, "listen", json_string(listen));
    (void)json_object_set_new(files->config, "follow", json_string(first));
    return cluster_files_write(files, DFS_ROLE_AUTH, ret_why);
}

enum dfs_status cluster_auth(const struct cli *cli, const char *config_dir, const char *typed, const char *first,
                             const char *out)
{
    struct cluster_files files = {.config_dir = config_dir, .out = out, .name = "auth"};
    char address[DFS_ADDRESS_TEXT_BYTES];
    struct dfs_why why = {.text = ""};
    enum dfs_status status;

    if (cluster_address(typed, 0, address, &why) != DFS_OK)
        return cli_bad_usage(cli, "auth: %s", why.text);
    status = make_all(&files, first, address, &why);
    cluster_files_close(&files);
    if (status != DFS_OK)
        return cli_fail("cluster auth", status, why.text);
    if (cli->json) {
        cli_print_json(json_pack("{s:s, s:s, s:s}", "directory", out, "address", address, "follow", first));
        return DFS_OK;
    }
    (void)printf("%s contains the files for the auth server %s, a secondary of %s.\n"
                 "The files include private keys. Copy the files to the new host, then delete them from this host.\n\n"
                 "  on the new host:          install -o dfs -g dfs -m 600 FILE... /etc/dfs\n"
                 "                            systemctl enable --now dfs-auth\n"
                 "  on all other hosts:       add %s to the \"auth\" setting in each configuration file and profile\n"
                 "  optional:                 if the new server should not issue certificates, delete its ca.key and "
                 "\"ca_key\" setting\n",
                 out, address, first, address);
    return DFS_OK;
}
