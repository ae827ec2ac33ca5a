#include "apps/cli/setup/neighbors.h"

#include "apps/common/own_address.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define SUFFIX ".json"
#define PORTS (UINT16_MAX + 1)
#define PORT_GATEWAY 7480

struct taken {
    bool at[PORTS];
};

static struct control_configs read_configs(const char *config_dir, bool wants_all)
{
    json_t *configs = json_object();
    DIR *open = opendir(config_dir);

    for (const struct dirent *entry; open != NULL && (entry = readdir(open)) != NULL;) {
        const char *suffix = strrchr(entry->d_name, '.');

        if (suffix == nullptr || strcmp(suffix, SUFFIX) != 0)
            continue;
        CONTROL_SCOPED(config) config = control_load_config(config_dir, entry->d_name);

        /* A profile has the key "metadata" too. */
        if (wants_all || (config.has_metadata && config.has_data_dir))
            (void)json_object_setn(configs, entry->d_name, (size_t)(suffix - entry->d_name), config.source);
    }
    if (open != NULL)
        (void)closedir(open);
    return control_read_configs(configs);
}

struct control_configs neighbors_data_servers(const char *config_dir)
{
    return read_configs(config_dir, false);
}

unsigned neighbors_port_of(const char *address)
{
    if (address == nullptr || strchr(address, ':') == nullptr)
        return 0;
    const unsigned long port = strtoul(strrchr(address, ':') + 1, NULL, 10);

    return port < PORTS ? (unsigned)port : 0;
}

static void take_with_http(struct taken *taken, unsigned port)
{
    taken->at[port] = true;
    taken->at[(port + NEIGHBORS_HTTP_STEP) % PORTS] = true;
}

static void take_configured(struct taken *taken, const char *config_dir, bool wants_all)
{
    CONTROL_SCOPED(configs) configs = read_configs(config_dir, wants_all);

    for (size_t i = 0; i < configs.by_name.count; i++) {
        take_with_http(taken, neighbors_port_of(configs.by_name.at[i].value.listen));
        taken->at[neighbors_port_of(configs.by_name.at[i].value.http)] = true;
    }
}

/* Any host may later become a control host or a gateway. */
static void take_reserved(struct taken *taken)
{
    take_with_http(taken, (unsigned)strtoul(DFS_PORT_AUTH, NULL, 10));
    take_with_http(taken, (unsigned)strtoul(DFS_PORT_META, NULL, 10));
    take_with_http(taken, PORT_GATEWAY);
}

static bool is_free(const struct taken *taken, unsigned port)
{
    const struct dfs_addr any = {.ip = {[10] = 0xff, [11] = 0xff}, .port = (uint16_t)port};

    return !taken->at[port] && dfs_address_bind_error(&any) != EADDRINUSE;
}

unsigned neighbors_data_port(const char *config_dir)
{
    struct taken taken = {{false}};
    unsigned port = (unsigned)strtoul(DFS_PORT_DATA, NULL, 10);

    take_configured(&taken, config_dir, true);
    take_reserved(&taken);
    while (port + NEIGHBORS_HTTP_STEP < UINT16_MAX &&
           !(is_free(&taken, port) && is_free(&taken, port + NEIGHBORS_HTTP_STEP)))
        port++;
    return port;
}

unsigned neighbors_http_port(const char *config_dir, unsigned wanted)
{
    struct taken taken = {{false}};
    unsigned port = wanted;

    take_configured(&taken, config_dir, false);
    if (is_free(&taken, wanted))
        return wanted;
    take_configured(&taken, config_dir, true);
    take_reserved(&taken);
    while (port < UINT16_MAX && !is_free(&taken, port))
        port++;
    return port;
}
