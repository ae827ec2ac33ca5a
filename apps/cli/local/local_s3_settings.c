#include "apps/cli/local/local_s3_settings.h"

#include "apps/common/os/file.h"
#include "apps/lib/profile.h"
#include "core/base/mem.h"
#include "core/s3/format/lists.h"

#include <string.h>

static json_t *read_list(const char *text)
{
    const char *item;
    size_t count;

    if (text[0] == '[')
        return json_loads(text, 0, NULL);
    json_t *list = json_array();

    while (s3_list_next(&text, ',', &item, &count)) {
        if (json_array_append_new(list, json_stringn(item, count)) != 0) {
            json_decref(list);
            return NULL;
        }
    }
    return list;
}

/* Policies write a prefix with a final *, which would be taken literally here. */
static bool add_prefix(struct s3_text *list, const char *item)
{
    return strchr(item, '*') == NULL && s3_list_add_public(list, item);
}

static const struct setting {
    const char *key;
    s3_list_add add;   /* NULL: it is no list */
    const char *words; /* that it may have; NULL: it is a list or a flag */
    const char *example;
} settings[] = {
    {"access_log", NULL, NULL, "true"},
    {"anonymous", NULL, "none read write", "read"},
    {"cors_origins", s3_list_add_origin, NULL, "https://example.org,http://localhost:3000"},
    {"domains", s3_list_add_domain, NULL, "localhost,s3.example.org"},
    {"public", add_prefix, NULL, "photos,site/assets/"},
    {"sandbox", NULL, NULL, "false"},
};

/* NULL: it is invalid. */
static json_t *read_value(const struct setting *setting, const char *text)
{
    if (setting->words != NULL)
        return s3_list_has(setting->words, ' ', text) ? json_string(text) : NULL;
    if (setting->add == NULL)
        return strcmp(text, "true") == 0 ? json_true() : strcmp(text, "false") == 0 ? json_false() : NULL;
    json_t *list = read_list(text);
    struct s3_text items = {0};

    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *item = json_string_value(json_array_get(list, i));

        if (item == NULL || !setting->add(&items, item)) {
            json_decref(list);
            list = NULL;
        }
    }
    s3_text_close(&items);
    return list;
}

static const struct setting *find(const char *pair)
{
    for (const struct setting *at = settings; at < settings + sizeof settings / sizeof settings[0]; at++) {
        if (s3_starts_with(pair, at->key) && pair[strlen(at->key)] == '=')
            return at;
    }
    return NULL;
}

bool local_s3_has_setting(const char *pair)
{
    return find(pair) != NULL;
}

enum dfs_status local_s3_configure(const struct local_cluster *cluster, const char *pair, struct dfs_why *ret_why)
{
    const struct setting *setting = find(pair);
    json_t *value = read_value(setting, pair + strlen(setting->key) + 1);

    if (value == NULL) {
        dfs_why_set(ret_why, "invalid value for %s; an example is %s=%s", setting->key, setting->key, setting->example);
        return DFS_BAD_USAGE;
    }
    char *path = local_path(cluster, "s3", ".json");
    const enum dfs_status status = dfs_profile_change(path, json_pack("{s:o}", setting->key, value), ret_why);

    dfs_free(path);
    return status;
}

enum dfs_status local_s3_recommend(const struct local_cluster *cluster, struct dfs_why *ret_why)
{
    static const char origins[] =
        "cors_origins=http://localhost:*,https://localhost:*,http://127.0.0.1:*,http://[::1]:*";
    char *path = local_path(cluster, "s3", ".json");
    const bool exists = dfs_file_exists(path);

    dfs_free(path);
    if (exists)
        return DFS_OK;
    const enum dfs_status status = local_s3_configure(cluster, origins, ret_why);

    return status != DFS_OK ? status : local_s3_configure(cluster, "anonymous=write", ret_why);
}

enum dfs_status local_s3_leave_loopback(const struct local_cluster *cluster, struct dfs_why *ret_why)
{
    char *path = local_path(cluster, "s3", ".json");
    json_t *config = json_load_file(path, 0, NULL);
    const char *anonymous = json_string_value(json_object_get(config, "anonymous"));
    const bool was_on_loopback = !json_is_true(json_object_get(config, "allow_http"));
    const bool lowers = was_on_loopback && anonymous != NULL && strcmp(anonymous, "write") == 0;

    json_decref(config);
    dfs_free(path);
    return lowers ? local_s3_configure(cluster, "anonymous=read", ret_why) : DFS_OK;
}
