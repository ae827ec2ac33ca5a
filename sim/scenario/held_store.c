#include "sim/scenario/held_store.h"

#include "core/base/hex.h"
#include "core/base/mem.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool read_hex(const char *digits, uint8_t *ret_bytes, size_t count)
{
    return strlen(digits) == 2 * count && dfs_hex_decode(digits, count, ret_bytes);
}

static json_t *load_json(const char *file, struct dfs_why *ret_why)
{
    json_error_t error;
    json_t *json = json_load_file(file, 0, &error);

    if (json == NULL)
        dfs_why_set(ret_why, "cannot read %s: %s", file, error.text);
    return json;
}

static bool read_server(const char *top, json_t *daemon, struct sim_held_server *ret_server)
{
    static const struct {
        const char *name;
        enum dfs_role role;
    } roles[] = {{"auth", DFS_ROLE_AUTH}, {"meta", DFS_ROLE_META}, {"data", DFS_ROLE_DATA}};
    const char *name;
    const char *role;
    const char *node = "";

    if (json_unpack(daemon, "{s:s, s:s, s?s}", "name", &name, "role", &role, "node", &node) != 0)
        return false;
    for (size_t i = 0; i < sizeof roles / sizeof *roles; i++) {
        if (strcmp(role, roles[i].name) == 0)
            ret_server->role = roles[i].role;
    }
    (void)snprintf(ret_server->directory, sizeof ret_server->directory, "%s/%s", top, name);
    return ret_server->role == DFS_ROLE_NONE || dfs_id_parse(node, &ret_server->id); /* a gateway has no disk */
}

static bool read_servers(const char *top, struct sim_held_store *store, struct dfs_why *ret_why)
{
    char file[2 * SIM_HOLDS_PATH_BYTES];
    const char *cluster;
    json_t *daemons = NULL;

    (void)snprintf(file, sizeof file, "%s/cluster.json", top);
    json_t *json = load_json(file, ret_why);

    if (json == NULL)
        return false;
    bool is_valid = json_unpack(json, "{s:s, s:o}", "cluster", &cluster, "daemons", &daemons) == 0 &&
                    dfs_id_parse(cluster, &store->cluster);

    store->servers_count = json_array_size(daemons);
    store->servers = dfs_alloc_zero_array(store->servers_count, sizeof *store->servers);
    for (size_t i = 0; i < store->servers_count && is_valid; i++)
        is_valid = read_server(top, json_array_get(daemons, i), &store->servers[i]);
    json_decref(json);
    if (!is_valid)
        dfs_why_set(ret_why, "%s is not a file of dfs local up", file);
    return is_valid;
}

static FILE *open_in(const char *top, const char *name)
{
    char file[2 * SIM_HOLDS_PATH_BYTES];

    (void)snprintf(file, sizeof file, "%s/%s", top, name);
    return fopen(file, "r");
}

static bool read_root(const char *top, struct sim_held_store *store, struct dfs_why *ret_why)
{
    FILE *file = open_in(top, "root.secret");
    char digits[2 * DFS_KEY_BYTES + 1];
    const bool is_valid =
        file != NULL && fscanf(file, "%64s", digits) == 1 && read_hex(digits, store->root.bytes, DFS_KEY_BYTES);

    if (file != NULL)
        (void)fclose(file);
    if (!is_valid)
        dfs_why_set(ret_why, "%s/root.secret is missing or invalid", top);
    return is_valid;
}

/* The first release had no such file. A secret that is not found here makes the metadata server refuse to start. */
static void read_data_secrets(const char *top, struct sim_held_store *store)
{
    FILE *file = open_in(top, "data.secrets");
    char digits[2 * DFS_KEY_BYTES + 1];
    char line[256];

    if (file == NULL)
        return;
    while (store->secrets_count < DFS_DATA_SECRETS_MAX && fgets(line, sizeof line, file) != NULL) {
        struct dfs_data_secret *secret = &store->secrets[store->secrets_count];
        char *rest = line;

        secret->number = (uint32_t)strtoul(line, &rest, 10);
        store->secrets_count +=
            rest != line && sscanf(rest, "%64s", digits) == 1 && read_hex(digits, secret->key.bytes, DFS_KEY_BYTES);
    }
    (void)fclose(file);
}

static bool read_version(json_t *item, struct sim_held_version *ret_version)
{
    const char *path;
    const char *sha256;
    json_int_t version = 0;

    if (json_unpack(item, "{s:s, s:s, s?I!}", "path", &path, "sha256", &sha256, "version", &version) != 0 ||
        version < 0 || strlen(path) >= sizeof ret_version->path)
        return false;
    strcpy(ret_version->path, path);
    ret_version->version = (uint64_t)version;
    return read_hex(sha256, ret_version->sha256, sizeof ret_version->sha256);
}

static bool read_manifest(const char *file, struct sim_held_store *store, struct dfs_why *ret_why)
{
    json_t *json = load_json(file, ret_why);

    if (json == NULL)
        return false;
    store->versions_count = json_array_size(json);
    store->versions = dfs_alloc_zero_array(store->versions_count, sizeof *store->versions);
    bool is_valid = store->versions_count > 0;

    for (size_t i = 0; i < store->versions_count && is_valid; i++)
        is_valid = read_version(json_array_get(json, i), &store->versions[i]);
    json_decref(json);
    if (!is_valid)
        dfs_why_set(ret_why, "%s must list objects with \"path\", \"sha256\" and optionally \"version\"", file);
    return is_valid;
}

bool sim_held_store_read(const struct sim_holds_words *holds, struct sim_held_store *ret_store, struct dfs_why *ret_why)
{
    *ret_store = (struct sim_held_store){0};
    read_data_secrets(holds->store, ret_store);
    return read_servers(holds->store, ret_store, ret_why) && read_root(holds->store, ret_store, ret_why) &&
           read_manifest(holds->manifest, ret_store, ret_why);
}

void sim_held_store_close(struct sim_held_store *store)
{
    dfs_free(store->servers);
    dfs_free(store->versions);
}

uint32_t sim_held_store_count(const struct sim_held_store *store, enum dfs_role role)
{
    uint32_t count = 0;

    for (size_t i = 0; i < store->servers_count; i++)
        count += store->servers[i].role == role;
    return count;
}
