#include "apps/cli/setup/cluster_metadata.h"

#include "apps/cli/setup/cluster_files.h"
#include "apps/common/address_list.h"
#include "apps/common/os/file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define PORT_METADATA "7401"

struct order {
    struct cluster_files files;
    char address[DFS_ADDRESS_TEXT_BYTES]; /* HOST:PORT of the new server */
};

/* The first auth server runs beside the first metadata server, which knows it by a loopback address. Others find it at that host. */
static void name_auth(const struct order *order)
{
    const char *auth = order->files.model.auth;
    const char *own = order->files.model.advertise;
    const char *port = strchr(auth, ':');
    const char *end = strrchr(own, ':');
    char text[DFS_ADDRESS_TEXT_BYTES + DFS_ADDRESS_LIST_BYTES];

    if (port == NULL || end == NULL || (strncmp(auth, "127.", 4) != 0 && strncmp(auth, "localhost:", 10) != 0))
        return;
    (void)snprintf(text, sizeof text, "%.*s%s", (int)(end - own), own, port);
    (void)json_object_set_new(order->files.config, "auth", json_string(text));
}

static enum dfs_status read_config(struct order *order, struct dfs_why *ret_why)
{
    const enum dfs_status status = cluster_files_read(&order->files, ret_why);

    if (status != DFS_OK)
        return status;
    if (strcmp(order->files.model.journal, "etcd") == 0 && order->files.model.advertise[0] != '\0')
        return DFS_OK;
    dfs_why_set(ret_why,
                "multiple metadata servers require a journal in etcd, but this host's journal is local; "
                "set \"journal\", \"journal_servers\" and \"advertise\", then run dfs-meta --move-journal etcd");
    return DFS_BAD_CONFIG;
}

static enum dfs_status make_all(struct order *order, struct dfs_why *ret_why)
{
    const struct control_config *model = &order->files.model;
    enum dfs_status status = read_config(order, ret_why);
    const struct {
        const char *key;
        const char *given;
        const char *name;
        bool is_default;
        bool may_be_missing;
    } copies[] = {
        {"ca", model->ca, "ca.pem", true, false},
        {"root_secret", model->root_secret, "root.secret", true, false},
        {"data_secrets", model->data_secrets, "data.secrets", true, true}, /* only sealed files need it */
        {"journal_ca", model->journal_ca, "journal-ca.pem", false, false},
        {"journal_certificate", model->journal_certificate, "journal.pem", false, false},
        {"journal_key", model->journal_key, "journal.key", false, false},
    };

    if (status == DFS_OK && mkdir(order->files.out, 0700) != 0)
        status = dfs_file_failed(order->files.out, errno, ret_why);
    for (size_t i = 0; i < sizeof copies / sizeof copies[0] && status == DFS_OK; i++) {
        status = cluster_files_copy(&order->files, copies[i].key, copies[i].given, copies[i].name, copies[i].is_default,
                                    ret_why);
        if (status == DFS_NOT_FOUND && copies[i].may_be_missing)
            status = DFS_OK;
    }
    if (status != DFS_OK)
        return status;
    name_auth(order);
    (void)json_object_del(order->files.config, "name");
    (void)json_object_set_new(order->files.config, "advertise", json_string(order->address));
    return cluster_files_write(&order->files, DFS_ROLE_META, ret_why);
}

enum dfs_status cluster_metadata(const struct cli *cli, const char *config_dir, const char *address, const char *out)
{
    struct order order = {.files = {.config_dir = config_dir, .out = out, .name = "meta"}};
    struct dfs_why why = {.text = ""};
    const char *port = strrchr(address, ':');
    enum dfs_status status;

    (void)snprintf(order.address, sizeof order.address, "%s%s", address, port == NULL ? ":" PORT_METADATA : "");
    status = make_all(&order, &why);
    cluster_files_close(&order.files);
    if (status != DFS_OK)
        return cli_fail("cluster metadata", status, why.text);
    if (cli->json) {
        cli_print_json(json_pack("{s:s, s:s}", "directory", out, "address", order.address));
        return DFS_OK;
    }
    (void)printf("%s contains the files for the metadata server %s.\n"
                 "The files include secret keys. Copy the files to the new host, then delete them from this "
                 "host.\n\n"
                 "  on the new host:             install -o dfs -g dfs -m 600 FILE... /etc/dfs\n"
                 "                               systemctl enable --now dfs-meta\n"
                 "  on data hosts and clients:   add %s to the \"metadata\" setting in each configuration file and "
                 "profile\n",
                 out, order.address, order.address);
    return DFS_OK;
}
