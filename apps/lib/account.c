/* From a profile or options to what a host and its client machine need. */
#include "apps/lib/account.h"

#include "apps/common/os/file.h"
#include "apps/common/os/password.h"
#include "core/base/hash.h"
#include "core/base/mem.h"
#include "core/setup/setup.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

/* A token that expires sooner than this is replaced first, if the library can log in by itself. */
#define TOKEN_LEFT_MIN_S 30

/* Copies an option into the profile. NULL: leaves it empty. */
static bool copy_option(char *field, size_t room, const char *option)
{
    const size_t bytes = option != NULL ? strlen(option) + 1 : 0;

    if (bytes > room)
        return false;
    if (bytes > 0)
        memcpy(field, option, bytes);
    return true;
}

#define COPY(field, option) copy_option(field, sizeof(field), option)

static enum dfs_status take_options(struct lib_account *account, struct dfs_fault *ret_fault)
{
    const struct dfs_connect_options *options = &account->options;
    struct dfs_profile *profile = &account->profile;

    dfs_settings_init(&profile->settings);
    if (!COPY(profile->metadata, options->metadata) || !COPY(profile->auth, options->auth) ||
        !COPY(profile->ca, options->ca) || !COPY(profile->certificate, options->certificate) ||
        !COPY(profile->key, options->key) || !COPY(profile->user, options->user) ||
        !COPY(account->password, options->password))
        return lib_fault(ret_fault, DFS_BAD_CONFIG,
                         "dfs_connect_options: `metadata`, `auth`, `ca`, `certificate`, `key`, `user` or `password` "
                         "is too long");
    if (profile->auth[0] == '\0' || profile->ca[0] == '\0' || profile->user[0] == '\0' || account->password[0] == '\0')
        return lib_fault(
            ret_fault, DFS_BAD_CONFIG,
            "dfs_connect_options: if `metadata` is set, `auth`, `ca`, `user` and `password` must be set too");
    return DFS_OK;
}

/* A fault of the profile. */
static enum dfs_status refuse(struct dfs_fault *ret_fault, enum dfs_status status, const struct lib_account *account,
                              const char *what)
{
    char words[DFS_FAULT_BYTES];

    (void)snprintf(words, sizeof words, "%.200s: %.300s", account->profile.file, what);
    return lib_fault(ret_fault, status, words);
}

static bool can_login(const struct lib_account *account)
{
    return account->profile.user[0] != '\0' && (account->password[0] != '\0' || account->profile.login[0] != '\0');
}

static bool has_token(const struct lib_account *account)
{
    const int64_t now_s = (int64_t)(dfs_real_wall() / DFS_SECONDS);

    return account->profile.token[0] != '\0' && account->profile.token_expires_s >= now_s + TOKEN_LEFT_MIN_S;
}

static void read_map(struct lib_account *account)
{
    const struct dfs_profile *profile = &account->profile;
    const char *path = dfs_profile_pem(profile->ca).path;
    struct stat facts;
    char *text = NULL;
    /* The host reads the CA again, which a pipe would not allow. */
    const bool is_file = path != NULL && stat(path, &facts) == 0 && S_ISREG(facts.st_mode) &&
                         dfs_file_read(path, DFS_TLS_FILE_BYTES_MAX, &text, NULL, NULL) == DFS_OK;

    account->map_key = dfs_map_key_of_client(is_file ? text : profile->ca, profile->auth, profile->metadata);
    (void)dfs_map_file_read(profile->file, &account->map_key, &account->learned);
    dfs_free(text);
}

static enum dfs_status read_profile(struct lib_account *account, struct dfs_fault *ret_fault)
{
    char *file = dfs_profile_path(account->options.profile);
    struct dfs_conf_error error = {.text = ""};
    const enum dfs_status status = dfs_profile_read(file, &account->profile, &error);

    dfs_free(file);
    if (status == DFS_OK)
        read_map(account);
    return status == DFS_OK ? DFS_OK : lib_fault(ret_fault, status, error.text);
}

/* Tokens are bound to the client's certificate, so a connection without one gets its own. */
static enum dfs_status need_certificate(struct lib_account *account, struct dfs_fault *ret_fault)
{
    struct dfs_profile *profile = &account->profile;
    enum dfs_status status;

    if (profile->certificate[0] != '\0')
        return DFS_OK;
    status = dfs_cert_self_signed(profile->user[0] != '\0' ? profile->user : "dfs", &account->own);
    if (status != DFS_OK) {
        char words[DFS_FAULT_BYTES];

        (void)snprintf(words, sizeof words, "cannot create a client certificate: %s", dfs_ca_reason());
        return lib_fault(ret_fault, DFS_INTERNAL, words);
    }
    if (!COPY(profile->certificate, account->own.certificate) || !COPY(profile->key, account->own.key))
        return lib_fault(ret_fault, DFS_INTERNAL,
                         "cannot connect: the generated client certificate or key is too large; this is a bug in dfs");
    return DFS_OK;
}

enum dfs_status lib_account_need_login(struct lib_account *account, struct dfs_fault *ret_fault)
{
    const struct dfs_profile *profile = &account->profile;
    struct dfs_why why;

    if (account->password[0] == '\0' && profile->user[0] != '\0' && profile->password_file[0] != '\0') {
        if (dfs_password_read(profile->password_file, "", false, account->password, &why) == DFS_OK)
            account->password_source = dfs_path_absolute(profile->password_file);
        else if (!has_token(account))
            return refuse(ret_fault, DFS_BAD_CONFIG, account, why.text);
    }
    if (profile->token[0] == '\0' && !can_login(account))
        return refuse(ret_fault, DFS_TOKEN_MISSING, account, "contains no token; log in with: dfs login USER");
    return need_certificate(account, ret_fault);
}

enum dfs_status lib_account_read(struct lib_account *account, const struct dfs_connect_options *options,
                                 struct dfs_fault *ret_fault)
{
    *account = (struct lib_account){.password = ""};
    if (!lib_take_options(&account->options, sizeof account->options, options))
        return lib_fault(ret_fault, DFS_BAD_USAGE, "dfs_connect_options: `size` must be the size of the struct");
    return account->options.metadata != NULL ? take_options(account, ret_fault) : read_profile(account, ret_fault);
}

enum dfs_status lib_account_open(struct lib_account *account, const struct dfs_connect_options *options,
                                 struct dfs_fault *ret_fault)
{
    const enum dfs_status status = lib_account_read(account, options, ret_fault);

    return status == DFS_OK ? lib_account_need_login(account, ret_fault) : status;
}

void lib_account_close(struct lib_account *account)
{
    dfs_profile_close(&account->profile);
    dfs_cert_close(&account->own);
    dfs_free(account->password_source);
    dfs_wipe(account, sizeof *account);
}

void lib_account_host(const struct lib_account *account, struct dfs_real_config *host)
{
    const struct dfs_profile *profile = &account->profile;

    host->role = DFS_ROLE_CLIENT;
    host->ca = dfs_profile_pem(profile->ca);
    host->certificate = dfs_profile_pem(profile->certificate);
    host->key = dfs_profile_pem(profile->key);
    host->congestion = profile->settings.congestion;
    host->clear_bulk = dfs_config_clear_bulk(&profile->settings);
    host->follows_transport = !profile->has_transport;
    host->connect_ms = dfs_config_connect_ms(&profile->settings);
    host->io_threads = dfs_config_io_threads(&profile->settings);
}

static enum dfs_status refuse_address(struct dfs_fault *ret_fault, enum dfs_status status, const char *key,
                                      const struct dfs_why *why)
{
    char words[DFS_FAULT_BYTES];

    (void)snprintf(words, sizeof words, "\"%s\": %.400s", key, why->text);
    return lib_fault(ret_fault, status, words);
}

/* Where the servers are. */
static enum dfs_status take_addresses(const struct lib_account *account, struct dfs_real *real,
                                      struct dfs_client_config *client, struct dfs_fault *ret_fault)
{
    const struct dfs_profile *profile = &account->profile;
    struct dfs_servers_at auth;
    struct dfs_servers_at metadata;
    struct dfs_why why;
    enum dfs_status status = dfs_address_list_name(profile->auth, real, account->auth_at, &auth, &why);

    if (status != DFS_OK)
        return refuse_address(ret_fault, status, "auth", &why);
    status = dfs_address_list_name(profile->metadata, real, account->meta_at, &metadata, &why);
    if (status != DFS_OK)
        return refuse_address(ret_fault, status, "metadata", &why);
    dfs_real_remember(real, &account->learned,
                      profile->file != NULL ? dfs_map_file_store(profile->file, &account->map_key) : NULL);
    client->map = account->learned.map;
    client->auth = auth.addr;
    client->auth_others = auth.others;
    client->meta = metadata.addr;
    client->others = metadata.others;
    (void)snprintf(client->auth_name, sizeof client->auth_name, "%s", auth.name);
    (void)snprintf(client->meta_name, sizeof client->meta_name, "%s", metadata.name);
    return DFS_OK;
}

/* A request is asked a second time before the deadline: a leader that has just lost etcd holds back its first answer. */
static void keep_deadline(dfs_time_ns deadline, struct dfs_client_config *client)
{
    const dfs_time_ns now = dfs_real_mono();

    client->give_up_after_ns = dfs_time_max(deadline, now + DFS_MILLISECONDS) - now;
    client->request_timeout_ns = dfs_time_min(client->request_timeout_ns, client->give_up_after_ns / 2);
}

enum dfs_status lib_account_client(const struct lib_account *account, struct dfs_real *real,
                                   struct dfs_client_config *ret_client, struct dfs_fault *ret_fault)
{
    *ret_client = (struct dfs_client_config){.parallel = 0};
    dfs_setup_client(&account->profile.settings, ret_client);
    ret_client->unreached_after_ns = account->unreached_after_ns;
    if (account->options.parallel > 0)
        ret_client->parallel = account->options.parallel;
    if (account->options.give_up_after_ms > 0)
        ret_client->give_up_after_ns = account->options.give_up_after_ms * DFS_MILLISECONDS;
    if (account->profile.require_sealed || account->options.require_sealed)
        ret_client->unsealed = DFS_UNSEALED_REFUSE;
    if (account->deadline != 0)
        keep_deadline(account->deadline, ret_client);
    return take_addresses(account, real, ret_client, ret_fault);
}

/* While auth is down, servers still accept a token that has expired a short time ago. */
static bool has_late_token(const struct lib_account *account)
{
    const int64_t now_s = (int64_t)(dfs_real_wall() / DFS_SECONDS);

    return account->profile.token[0] != '\0' && account->profile.token_expires_s > now_s - (int64_t)DFS_TOKEN_LATE_S;
}

/* A pipe could block, and would not have a new password. */
static bool reread_password(const char *path, char ret_password[DFS_PASSWORD_BYTES_MAX + 1])
{
    struct stat facts;

    return stat(path, &facts) == 0 && S_ISREG(facts.st_mode) &&
           dfs_password_read(path, "", false, ret_password, NULL) == DFS_OK;
}

struct dfs_client_token lib_account_token(const struct lib_account *account)
{
    const struct dfs_profile *profile = &account->profile;
    const bool has_password = account->password[0] != '\0';
    const bool is_over = can_login(account) && !account->continues_login &&
                         !(account->deadline != 0 ? has_late_token(account) : has_token(account));
    const struct dfs_client_token token = {.token = is_over ? "" : profile->token,
                                           .expires_s = is_over ? 0 : (uint64_t)profile->token_expires_s,
                                           .user = can_login(account) ? profile->user : NULL,
                                           .secret = has_password ? account->password : profile->login,
                                           .is_credential = !has_password,
                                           .reread = account->password_source != NULL ? reread_password : NULL,
                                           .source = account->password_source};

    return token;
}

void lib_account_login(const struct lib_account *account, struct dfs_real *real)
{
    const struct dfs_client_token token = lib_account_token(account);

    dfs_real_command(real, 0, DFS_CLIENT_SET_TOKEN, &token);
}

uint64_t lib_account_cluster(const struct lib_account *account)
{
    return dfs_hash64(0, account->map_key.cluster, strlen(account->map_key.cluster));
}
