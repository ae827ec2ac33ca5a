#include "apps/common/map_file.h"

#include "apps/common/os/file.h"
#include "core/base/hash.h"
#include "core/base/list.h"
#include "core/base/mem.h"
#include "core/conf/words.h"
#include "net_real/real.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_BYTES_MAX 32768
/* In the order of enum dfs_transport. */
#define TRANSPORTS "unset|tls|plain|sealed"

struct store {
    struct dfs_learned_store base;
    struct dfs_map_key key;
    char *path;
    int directory; /* stays valid if the program changes its directory, or mounts the cluster over this one */
    uid_t uid;
    gid_t gid;
};

static uint64_t hash_text(uint64_t seed, const char *text)
{
    return dfs_hash64(seed, text, strlen(text));
}

struct dfs_map_key dfs_map_key_of_daemon(const struct dfs_daemon_config *config)
{
    struct dfs_map_key key;

    dfs_id_print(&config->cluster, key.cluster);
    (void)snprintf(key.configured, sizeof key.configured, "%016" PRIx64,
                   hash_text(hash_text(0, config->metadata), config->journal_servers));
    return key;
}

struct dfs_map_key dfs_map_key_of_client(const char *ca_text, const char *auth, const char *metadata)
{
    struct dfs_map_key key;

    (void)snprintf(key.cluster, sizeof key.cluster, "%016" PRIx64, hash_text(0, ca_text));
    (void)snprintf(key.configured, sizeof key.configured, "%016" PRIx64, hash_text(hash_text(0, auth), metadata));
    return key;
}

static char *path_of(const char *file)
{
    struct dfs_conf_text text = {0};

    dfs_conf_text_add(&text, "%s.map", file);
    return dfs_conf_text_take(&text);
}

/* Reading ---------------------------------------------------------------------------------------------------------- */

static bool is_trusted(const struct stat *map, const char *file)
{
    struct stat config;

    if (!S_ISREG(map->st_mode) || (map->st_mode & (S_IWGRP | S_IWOTH)) != 0)
        return false;
    if (map->st_uid == 0 || map->st_uid == geteuid())
        return true;
    return !dfs_file_trusts_root_only() && stat(file, &config) == 0 && config.st_uid == map->st_uid;
}

static json_t *load(const char *file)
{
    char *path = path_of(file);
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    struct stat facts;

    dfs_free(path);
    if (fd < 0)
        return NULL;
    char *bytes = dfs_alloc(FILE_BYTES_MAX);
    const ssize_t count = fstat(fd, &facts) == 0 && is_trusted(&facts, file) ? read(fd, bytes, FILE_BYTES_MAX) : 0;
    json_t *json = count > 0 ? json_loadb(bytes, (size_t)count, 0, NULL) : NULL;

    dfs_free(bytes);
    (void)close(fd);
    return json;
}

/* Numbers only: a damaged file must not make a program wait for a name server. */
static bool parse_address(const char *text, struct dfs_addr *ret_addr)
{
    struct dfs_addr addr = {.ip = {[10] = 0xff, [11] = 0xff}};
    char host[INET6_ADDRSTRLEN];
    struct dfs_why why;

    if (text == NULL || dfs_address_check(text, &why) != DFS_OK)
        return false;
    const char *colon = strrchr(text, ':');
    const int is_v6 = text[0] == '[';

    (void)snprintf(host, sizeof host, "%.*s", (int)(colon - text) - 2 * is_v6, text + is_v6);
    addr.port = (uint16_t)strtoul(colon + 1, NULL, 10);
    *ret_addr = addr;
    return inet_pton(is_v6 ? AF_INET6 : AF_INET, host, ret_addr->ip + (is_v6 ? 0 : 12)) == 1;
}

static bool parse_addresses(const json_t *list, struct dfs_addrs *ret_addrs)
{
    struct dfs_addr addr;

    for (size_t i = 0; i < json_array_size(list); i++) {
        if (!parse_address(json_string_value(json_array_get(list, i)), &addr))
            return false;
        dfs_addrs_add(ret_addrs, &addr);
    }
    return json_is_array(list);
}

static bool parse_revoked(const json_t *list, struct dfs_cluster_map *map)
{
    if (!json_is_array(list) || json_array_size(list) > DFS_REVOKED_MAX)
        return false;
    for (; map->revoked_count < json_array_size(list); map->revoked_count++) {
        const char *text = json_string_value(json_array_get(list, map->revoked_count));

        if (text == NULL || !dfs_id_parse(text, &map->revoked[map->revoked_count]))
            return false;
    }
    return true;
}

static const char *text_at(const json_t *json, const char *key)
{
    const char *text = json_string_value(json_object_get(json, key));

    return text != NULL ? text : "";
}

static bool parse(const json_t *json, const struct dfs_map_key *key, struct dfs_learned *learned)
{
    struct dfs_cluster_map *map = &learned->map;
    const int transport = dfs_words_find(TRANSPORTS, text_at(json, "data_transport"));
    const char *leader = text_at(json, "leader");

    if (strcmp(text_at(json, "cluster"), key->cluster) != 0 || transport < 0 ||
        !parse_revoked(json_object_get(json, "revoked"), map))
        return false;
    map->shares_metrics = json_is_true(json_object_get(json, "shares_metrics"));
    if (strcmp(text_at(json, "configured"), key->configured) != 0)
        return true;
    map->transport = (enum dfs_transport)transport;
    (void)snprintf(learned->journal_servers, sizeof learned->journal_servers, "%s", text_at(json, "journal_servers"));
    return parse_addresses(json_object_get(json, "metadata_servers"), &map->meta) &&
           parse_addresses(json_object_get(json, "auth_servers"), &map->auth) &&
           (leader[0] == '\0' || parse_address(leader, &map->leader));
}

bool dfs_map_file_read(const char *file, const struct dfs_map_key *key, struct dfs_learned *ret_learned)
{
    json_t *json = load(file);

    memset(ret_learned, 0, sizeof *ret_learned);
    const bool is_usable = json != NULL && parse(json, key, ret_learned);

    if (!is_usable)
        memset(ret_learned, 0, sizeof *ret_learned);
    json_decref(json);
    return is_usable;
}

bool dfs_map_file_parse(const char *text, const struct dfs_map_key *key, struct dfs_learned *ret_learned)
{
    json_t *json = json_loads(text, 0, NULL);

    memset(ret_learned, 0, sizeof *ret_learned);
    const bool is_usable = json != NULL && parse(json, key, ret_learned);

    json_decref(json);
    return is_usable;
}

void dfs_map_file_extend_auth(const char *file, struct dfs_daemon_config *config)
{
    const struct dfs_map_key key = dfs_map_key_of_daemon(config);
    struct dfs_address_list configured;
    struct dfs_conf_text text = {0};
    struct dfs_learned learned;
    struct dfs_addr addr;
    struct dfs_why why;

    if (!dfs_map_file_read(file, &key, &learned) || learned.map.auth.count == 0 ||
        dfs_address_list_read(config->auth, &configured, &why) != DFS_OK)
        return;
    uint32_t count = 0;

    for (; count < learned.map.auth.count; count++) {
        char address[DFS_ADDRESS_TEXT_BYTES];

        dfs_address_print(&learned.map.auth.at[count], address);
        dfs_conf_text_add(&text, "%s%s", count > 0 ? "," : "", address);
    }
    for (uint32_t i = 0; i < configured.count && count < DFS_METADATA_MAX; i++) {
        if (parse_address(configured.at[i], &addr) && dfs_addrs_has(&learned.map.auth, &addr))
            continue;
        dfs_conf_text_add(&text, ",%s", configured.at[i]);
        count++;
    }
    (void)snprintf(config->auth, sizeof config->auth, "%s", text.bytes);
    dfs_conf_text_close(&text);
}

/* Writing ---------------------------------------------------------------------------------------------------------- */

static json_t *address_json(const struct dfs_addr *addr)
{
    char text[DFS_ADDRESS_TEXT_BYTES] = "";

    if (addr->port != 0)
        dfs_address_print(addr, text);
    return json_string(text);
}

static json_t *addresses_json(const struct dfs_addrs *addrs)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < addrs->count; i++)
        (void)json_array_append_new(list, address_json(&addrs->at[i]));
    return list;
}

/* No key is called "metadata" or "listen": by those, dfs node join recognizes the configurations in this directory. */
static json_t *learned_json(const struct dfs_map_key *key, const struct dfs_learned *learned)
{
    const struct dfs_cluster_map *map = &learned->map;
    json_t *revoked = json_array();
    char id[DFS_ID_TEXT_BYTES];

    for (uint32_t i = 0; i < map->revoked_count; i++) {
        dfs_id_print(&map->revoked[i], id);
        (void)json_array_append_new(revoked, json_string(id));
    }
    return json_pack("{s:s, s:s, s:o, s:o, s:o, s:s, s:s, s:o, s:b}", "cluster", key->cluster, "configured",
                     key->configured, "metadata_servers", addresses_json(&map->meta), "leader",
                     address_json(&map->leader), "auth_servers", addresses_json(&map->auth), "journal_servers",
                     learned->journal_servers, "data_transport", dfs_words_at(TRANSPORTS, map->transport).text,
                     "revoked", revoked, "shares_metrics", map->shares_metrics);
}

char *dfs_map_file_print(const struct dfs_map_key *key, const struct dfs_learned *learned)
{
    json_t *json = learned_json(key, learned);
    char *text = json_dumps(json, JSON_COMPACT);

    json_decref(json);
    return text;
}

/* Unlike dfs_file_write, never follows a link: nobody has named this file, and root may be writing it. */
static int replace(const struct store *store, const char *bytes, size_t count)
{
    const char *slash = strrchr(store->path, '/');
    char temporary[64];

    (void)snprintf(temporary, sizeof temporary, ".map.new-%d-%" PRIx64, (int)gettid(), (uint64_t)dfs_real_wall());
    const int fd = openat(store->directory, temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    if (fd < 0)
        return errno;
    int error = dfs_file_write_all(fd, bytes, count);

    if (geteuid() == 0 && store->uid != 0 && !dfs_file_trusts_root_only())
        (void)!fchown(fd, store->uid, store->gid);
    if (error == 0 && fsync(fd) != 0)
        error = errno;
    (void)close(fd);
    if (error == 0 &&
        renameat(store->directory, temporary, store->directory, slash != NULL ? slash + 1 : store->path) != 0)
        error = errno;
    if (error != 0)
        (void)unlinkat(store->directory, temporary, 0);
    return error;
}

static int save(struct dfs_learned_store *base, const struct dfs_learned *learned)
{
    const struct store *store = dfs_container_of(base, struct store, base);
    json_t *json = learned_json(&store->key, learned);
    char *bytes = dfs_alloc(FILE_BYTES_MAX);
    const size_t count = json_dumpb(json, bytes, FILE_BYTES_MAX, JSON_INDENT(2));
    int error = EINVAL;

    if (count > 0 && count < FILE_BYTES_MAX) {
        bytes[count] = '\n';
        error = replace(store, bytes, count + 1);
    }
    dfs_free(bytes);
    json_decref(json);
    return error;
}

static void free_store(struct dfs_learned_store *base)
{
    struct store *store = dfs_container_of(base, struct store, base);

    (void)close(store->directory);
    dfs_free(store->path);
    dfs_free(store);
}

struct dfs_learned_store *dfs_map_file_store(const char *file, const struct dfs_map_key *key)
{
    struct stat facts;

    if (stat(file, &facts) != 0 || !S_ISREG(facts.st_mode))
        return NULL;
    char *parent = dfs_path_beside(file, ".");
    const int directory = open(parent, O_PATH | O_DIRECTORY | O_CLOEXEC);

    dfs_free(parent);
    if (directory < 0)
        return NULL;
    struct store *store = dfs_alloc(sizeof *store);

    *store = (struct store){
        .key = *key, .path = path_of(file), .directory = directory, .uid = facts.st_uid, .gid = facts.st_gid};
    store->base = (struct dfs_learned_store){.name = store->path, .save = save, .free = free_store};
    return &store->base;
}
