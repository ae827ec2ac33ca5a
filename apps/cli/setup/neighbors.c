#include "apps/cli/setup/neighbors.h"

#include "apps/common/control/local.h"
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

static json_t *read_configs(const char *config_dir)
{
    json_t *configs = json_object();
    DIR *open = opendir(config_dir);

    for (const struct dirent *entry; open != NULL && (entry = readdir(open)) != NULL;) {
        const char *suffix = strrchr(entry->d_name, '.');

        if (suffix != NULL && strcmp(suffix, SUFFIX) == 0)
            (void)json_object_setn_new(configs, entry->d_name, (size_t)(suffix - entry->d_name),
                                       control_read_json(config_dir, entry->d_name));
    }
    if (open != NULL)
        (void)closedir(open);
    return configs;
}

json_t *neighbors_data_servers(const char *config_dir)
{
    json_t *configs = read_configs(config_dir);
    const char *name;
    json_t *config;
    void *next;

    /* A profile has the key "metadata" too. */
    json_object_foreach_safe(configs, next, name, config)
    {
        if (json_object_get(config, "metadata") == NULL || json_object_get(config, "data_dir") == NULL)
            (void)json_object_del(configs, name);
    }
    return configs;
}

unsigned neighbors_port_of(json_t *config, const char *key)
{
    const char *colon = strrchr(control_text(config, key), ':');
    const unsigned long port = colon != NULL ? strtoul(colon + 1, NULL, 10) : 0;

    return port < PORTS ? (unsigned)port : 0;
}

static void take_with_http(struct taken *taken, unsigned port)
{
    taken->at[port] = true;
    taken->at[(port + NEIGHBORS_HTTP_STEP) % PORTS] = true;
}

static void take_configured(struct taken *taken, json_t *take_configs)
{
    const char *name;
    json_t *config;

    json_object_foreach(take_configs, name, config)
    {
        take_with_http(taken, neighbors_port_of(config, "listen"));
        taken->at[neighbors_port_of(config, "http")] = true;
    }
    json_decref(take_configs);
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

    take_configured(&taken, read_configs(config_dir));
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

    take_configured(&taken, neighbors_data_servers(config_dir));
    if (is_free(&taken, wanted))
        return wanted;
    take_configured(&taken, read_configs(config_dir));
    take_reserved(&taken);
    while (port < UINT16_MAX && !is_free(&taken, port))
        port++;
    return port;
}
