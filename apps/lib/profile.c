#include "apps/lib/profile.h"

#include "apps/common/os/file.h"
#include "core/base/mac.h"
#include "core/base/mem.h"
#include "core/conf/keytable.h"
#include "apps/common/setup/local_directory.h"

#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PEM_BEGIN "-----BEGIN"

static enum dfs_status read_names(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                  const struct dfs_json_node *node, void *field)
{
    json_t **names = field;
    const char *key;
    json_t *value;

    (void)row;
    if (!json_is_object(node->value))
        return dfs_key_refuse(reader, node, "must be an object that maps node IDs to names, not %s",
                              dfs_json_described(node->value).text);
    json_object_foreach(node->value, key, value) if (!json_is_string(value)) return dfs_key_refuse(
        reader, node, "the display name for node %s must be a string", dfs_quote_text(key).text);
    *names = json_incref(node->value);
    return DFS_OK;
}

#define AT(member) .offset = offsetof(struct dfs_profile, member)
#define TEXT_AT(member) AT(member), .size = sizeof(((struct dfs_profile *)NULL)->member), .min = 0, .default_text = ""

static const struct dfs_conf_key rows[] = {
    {.name = "$schema",
     .type = DFS_KEY_IGNORED,
     .help = "Ignored by dfs; tells text editors where to find the JSON Schema of this file."},
    {.name = "auth",
     .type = DFS_KEY_CUSTOM,
     AT(auth),
     .read = dfs_config_read_addresses,
     .help = "Addresses of the auth servers, as \"HOST:PORT,HOST:PORT\"."},
    {.name = "metadata",
     .type = DFS_KEY_CUSTOM,
     AT(metadata),
     .read = dfs_config_read_addresses,
     .help = "Addresses of the metadata servers, as \"HOST:PORT,HOST:PORT\"."},
    {.name = "ca",
     .type = DFS_KEY_TEXT,
     TEXT_AT(ca),
     .help = "The cluster's CA certificate, as a file name or PEM text."},
    {.name = "certificate",
     .type = DFS_KEY_TEXT,
     TEXT_AT(certificate),
     .help = "The client's certificate, as a file name or PEM text. It may be self-signed."},
    {.name = "key",
     .type = DFS_KEY_TEXT,
     TEXT_AT(key),
     .help = "The private key of the client's certificate, as a file name or PEM text."},
    {.name = "user", .type = DFS_KEY_TEXT, TEXT_AT(user), .help = "The user name."},
    {.name = "password_file",
     .type = DFS_KEY_TEXT,
     TEXT_AT(password_file),
     .help = "File with the user's password, for logging in automatically."},
    {.name = "token", .type = DFS_KEY_TEXT, TEXT_AT(token), .help = "The access token; written by dfs login."},
    {.name = "login",
     .type = DFS_KEY_TEXT,
     TEXT_AT(login),
     .help =
         "A long-lived credential with which the client obtains new tokens without a password; written by dfs login."},
    {.name = "token_expires_s",
     .type = DFS_KEY_COUNT,
     AT(token_expires_s),
     .default_text = "0",
     .help = "Expiry time of the token, in seconds since 1970."},
    {.name = "require_sealed",
     .type = DFS_KEY_FLAG,
     AT(require_sealed),
     .seen = DFS_KEY_SEEN_AT(struct dfs_profile, has_require_sealed),
     .default_text = "false",
     .help = "Refuse to store files unencrypted; dfs login turns this on if the cluster uses client-side encryption."},
    {.name = "names",
     .type = DFS_KEY_CUSTOM,
     AT(names),
     .read = read_names,
     .help = "Display names for servers, by node ID."},
};

static const struct dfs_keytable table = {.name = "profile",
                                          .rows = rows,
                                          .count = sizeof rows / sizeof rows[0],
                                          .help = "The cluster's addresses and the client's credentials."};

void dfs_profile_help(struct dfs_conf_text *text)
{
    const struct dfs_keytable *const tables[] = {&table, &dfs_settings_table};

    dfs_keytable_help(tables, sizeof tables / sizeof tables[0], DFS_FOR_CLIENT, text);
}

char *dfs_profile_path(const char *option)
{
    const char *set = option != NULL ? option : getenv("DFS_PROFILE");
    const char *home = getenv("HOME");
    const struct passwd *entry;

    if (set != NULL && set[0] != '\0')
        return dfs_path_beside("", set);
    if (home == NULL || home[0] == '\0') {
        entry = getpwuid(getuid());
        home = entry != NULL ? entry->pw_dir : "/";
    }
    return dfs_path_join(home, ".config/dfs/profile.json");
}

static bool is_text(const char *value)
{
    return strncmp(value, PEM_BEGIN, strlen(PEM_BEGIN)) == 0;
}

struct dfs_real_pem dfs_profile_pem(const char *value)
{
    if (value[0] == '\0')
        return (struct dfs_real_pem){0};
    return is_text(value) ? (struct dfs_real_pem){.text = value} : (struct dfs_real_pem){.path = value};
}

/* Makes a relative path absolute, starting from the profile's directory. */
static void place(const char *file, char *path, size_t room)
{
    char *whole;

    if (path[0] == '\0' || is_text(path))
        return;
    whole = dfs_path_beside(file, path);
    (void)snprintf(path, room, "%s", whole);
    dfs_free(whole);
}

/* Replaces a path by the file's text. OpenSSL would open the path itself, without the check of the file's owner. */
static enum dfs_status load_pem(char value[DFS_PROFILE_PEM_BYTES], struct dfs_conf_error *ret_error)
{
    struct dfs_why why;
    char *bytes = NULL;
    size_t count = 0;

    if (value[0] == '\0' || is_text(value))
        return DFS_OK;
    if (dfs_file_read(value, DFS_JSON_BYTES_MAX, &bytes, &count, &why) == DFS_OK) {
        const char *pem = strstr(bytes, PEM_BEGIN);
        const bool fits = pem != NULL && strlen(pem) < DFS_PROFILE_PEM_BYTES;

        if (fits)
            memcpy(value, pem, strlen(pem) + 1);
        else
            dfs_why_set(&why, "%.300s: expected PEM text of less than %d bytes", value, DFS_PROFILE_PEM_BYTES);
        dfs_wipe(bytes, count);
        dfs_free(bytes);
        if (fits)
            return DFS_OK;
    }
    ret_error->status = DFS_BAD_CONFIG;
    (void)snprintf(ret_error->text, sizeof ret_error->text, "%s", why.text);
    return DFS_BAD_CONFIG;
}

static void init(struct dfs_profile *profile, const char *file)
{
    memset(profile, 0, sizeof *profile);
    profile->file = dfs_path_beside("", file);
    dfs_settings_init(&profile->settings);
}

static enum dfs_status parse(struct dfs_profile *profile, size_t count, struct dfs_conf_error *ret_error)
{
    struct dfs_key_part parts[] = {{&table, profile}, {&dfs_settings_table, &profile->settings}};
    struct dfs_key_reader reader = {.roles = DFS_FOR_CLIENT, .error = ret_error};
    struct dfs_json_doc *doc = NULL;
    const char *file = profile->file;
    enum dfs_status status = dfs_json_doc_new(file, profile->text, count, &doc, ret_error);

    if (status != DFS_OK)
        return status;
    reader.doc = doc;
    status = dfs_keytable_read(&reader, dfs_json_root(doc), parts, 2);
    profile->has_transport = json_object_get(dfs_json_root(doc)->value, "data_transport") != NULL;
    dfs_json_doc_free(doc);
    place(file, profile->ca, sizeof profile->ca);
    place(file, profile->certificate, sizeof profile->certificate);
    place(file, profile->key, sizeof profile->key);
    place(file, profile->password_file, sizeof profile->password_file);
    return status;
}

enum dfs_status dfs_profile_parse(const char *file, const char *text, struct dfs_profile *profile,
                                  struct dfs_conf_error *ret_error)
{
    const size_t count = strlen(text);

    init(profile, file);
    profile->text = memcpy(dfs_alloc(count + 1), text, count + 1);
    return parse(profile, count, ret_error);
}

static struct dfs_why ways_to_a_profile(void)
{
    char *local = dfs_local_cluster_file(NULL, "profile.json");
    struct dfs_why why;

    dfs_why_set(&why, "; select a profile with --profile, create one with dfs login, or %s%s",
                local != NULL ? "use your local cluster with: export DFS_PROFILE="
                              : "start a test cluster with dfs local up",
                local != NULL ? local : "");
    dfs_free(local);
    return why;
}

enum dfs_status dfs_profile_read(const char *file, struct dfs_profile *profile, struct dfs_conf_error *ret_error)
{
    struct dfs_why why;
    size_t count = 0;
    enum dfs_status status;

    init(profile, file);
    status = dfs_file_read(file, DFS_JSON_BYTES_MAX, &profile->text, &count, &why);
    if (status != DFS_OK) {
        ret_error->status = DFS_BAD_CONFIG;
        (void)snprintf(ret_error->text, sizeof ret_error->text, "%s%s", why.text,
                       status == DFS_NOT_FOUND ? ways_to_a_profile().text : "");
        return status == DFS_NOT_FOUND ? DFS_NOT_FOUND : DFS_BAD_CONFIG;
    }
    status = parse(profile, count, ret_error);
    char *const pems[] = {profile->ca, profile->certificate, profile->key};

    for (size_t i = 0; i < sizeof pems / sizeof pems[0] && status == DFS_OK && dfs_file_trusts_root_only(); i++)
        status = load_pem(pems[i], ret_error);
    return status;
}

void dfs_profile_close(struct dfs_profile *profile)
{
    dfs_free(profile->file);
    profile->file = NULL;
    if (profile->text != NULL)
        dfs_wipe(profile->text, strlen(profile->text));
    dfs_free(profile->text);
    profile->text = NULL;
    json_decref(profile->names);
    profile->names = NULL;
    dfs_wipe(profile->token, sizeof profile->token);
    dfs_wipe(profile->key, sizeof profile->key);
    dfs_wipe(profile->login, sizeof profile->login);
}

enum dfs_status dfs_profile_change(const char *file, json_t *take_keys, struct dfs_why *ret_why)
{
    json_error_t error;
    json_t *whole = NULL;
    char *directory;
    char *slash;
    char *bytes = NULL;
    size_t count = 0;
    const char *key;
    json_t *value;
    enum dfs_status status = dfs_file_read(file, DFS_JSON_BYTES_MAX, &bytes, &count, ret_why);

    if (status == DFS_OK)
        whole = json_loadb(bytes, count, 0, &error);
    else if (status == DFS_NOT_FOUND)
        whole = json_object();
    dfs_free(bytes);
    if (!json_is_object(whole)) {
        if (status == DFS_OK)
            dfs_why_set(ret_why, "%s: not a JSON object", file);
        json_decref(whole);
        json_decref(take_keys);
        return DFS_BAD_CONFIG;
    }
    json_object_foreach(take_keys, key, value)
    {
        if (json_is_null(value))
            (void)json_object_del(whole, key);
        else
            (void)json_object_set(whole, key, value);
    }
    json_decref(take_keys);
    directory = dfs_path_absolute(file);
    slash = strrchr(directory, '/');
    *slash = '\0';
    status = slash == directory ? DFS_OK : dfs_directory_make(directory, 0700, ret_why);
    dfs_free(directory);
    if (status == DFS_OK) {
        char *text = json_dumps(whole, JSON_INDENT(2));

        count = strlen(text);
        text[count] = '\n'; /* replaces the NUL */
        status = dfs_file_write(file, text, count + 1, 0600, ret_why);
        dfs_wipe(text, count);
        free(text);
    }
    json_decref(whole);
    return status;
}

const char *dfs_profile_name(const struct dfs_profile *profile, const struct dfs_id *node)
{
    char text[DFS_ID_TEXT_BYTES];

    dfs_id_print(node, text);
    return json_string_value(json_object_get(profile->names, text));
}
