#include "apps/mount/login.h"

#include "apps/common/os/file.h"
#include "apps/common/log.h"
#include "apps/mount/system/place.h"
#include "core/base/mac.h"
#include "core/base/mem.h"
#include "core/client/text.h"
#include "core/conf/text.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* While the cluster refuses the login, the profile is looked at as often. */
#define LOOK_NS DFS_SECONDS

static const char *const pem_fields[MOUNT_PEMS] = {"ca", "certificate", "key"};

static uint64_t changed_at(const char *file)
{
    struct stat found = {.st_size = 0};

    (void)stat(file, &found);
    return dfs_local_time_ns(&found.st_mtim);
}

static void free_secret(char *text)
{
    if (text != NULL)
        dfs_wipe(text, strlen(text));
    dfs_free(text);
}

void mount_login_start(struct mount_login *login, const struct lib_account *account, struct dfs_real *real,
                       atomic_uint_fast64_t *numbers)
{
    login->real = real;
    login->numbers = numbers;
    lib_keeper_close(&login->keeper);
    login->keeper = (struct lib_keeper){.file = NULL};
    if (account->password[0] == '\0' && account->profile.login[0] != '\0')
        lib_keeper_init(&login->keeper, real, numbers, login->profile, account->profile.login);
    lib_account_login(account, real);
}

static char *copy_pem(const char *value)
{
    const char *path = dfs_profile_pem(value).path;
    struct stat facts;
    char *text = NULL;

    if (path == NULL)
        return lib_copy_text(value);
    if (stat(path, &facts) == 0 && S_ISREG(facts.st_mode) &&
        dfs_file_read(path, DFS_TLS_FILE_BYTES_MAX, &text, NULL, NULL) == DFS_OK)
        return text;
    return lib_copy_text("");
}

static char *path_in_folder(const struct mount_login *login, const char *name)
{
    struct dfs_conf_text path = {0};

    dfs_conf_text_add(&path, "/proc/self/fd/%d/%s", login->folder, name);
    return dfs_conf_text_take(&path);
}

/* The loop would wait for itself if it read the password file through its own mount. */
static void avoid_place(const struct mount_login *login, struct lib_account *account, const char *folder,
                        const char *place)
{
    char *source = account->password_source;

    if (source != NULL && mount_would_hide(place, source)) {
        const bool is_beside = strncmp(source, folder, strlen(folder)) == 0;

        account->password_source = is_beside ? path_in_folder(login, source + strlen(folder)) : NULL;
        dfs_free(source);
    }
}

void mount_login_open(struct mount_login *login, struct lib_account *account, const char *file, const char *place)
{
    const char *name = strrchr(file, '/') + 1; /* it is an absolute path */
    char *folder = dfs_path_absolute(file);

    folder[name - file] = '\0';
    login->folder = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
    login->profile = path_in_folder(login, name);
    login->changed = changed_at(login->profile);
    login->text = lib_copy_text(account->profile.text);
    login->pems[MOUNT_PEM_CA] = copy_pem(account->profile.ca);
    login->pems[MOUNT_PEM_CERTIFICATE] = copy_pem(account->profile.certificate);
    login->pems[MOUNT_PEM_KEY] = copy_pem(account->profile.key);
    login->map_key = account->map_key;
    avoid_place(login, account, folder, place);
    dfs_free(folder);
}

void mount_login_save(const struct mount_login *login, const struct dfs_client *client, struct mount_state_writer *out)
{
    const struct dfs_client_token credentials = dfs_client_credentials(client);
    char *map = dfs_map_file_print(&login->map_key, &(struct dfs_learned){.map = *dfs_real_map(login->real)});

    mount_state_put_number(out, "profile_directory", (uint64_t)login->folder);
    mount_state_put_text(out, "profile_path", login->profile);
    mount_state_put_number(out, "profile_changed", login->changed);
    mount_state_put_text(out, "profile", login->text);
    for (size_t i = 0; i < MOUNT_PEMS; i++)
        mount_state_put_text(out, pem_fields[i], login->pems[i]);
    mount_state_put_text(out, "map_cluster", login->map_key.cluster);
    mount_state_put_text(out, "map_configured", login->map_key.configured);
    mount_state_put_text(out, "map", map);
    mount_state_put_text(out, "token", credentials.token);
    mount_state_put_number(out, "token_expires_s", credentials.expires_s);
    mount_state_put_text(out, "user", credentials.user);
    mount_state_put_text(out, "login", credentials.is_credential ? credentials.secret : NULL);
    mount_state_put_text(out, "password", credentials.is_credential ? NULL : credentials.secret);
    mount_state_put_text(out, "password_file", credentials.source);
    free(map);
}

static void restore_credentials(struct mount_state *state, struct lib_account *account)
{
    struct dfs_profile *profile = &account->profile;
    const char *source = mount_state_text(state, "password_file");

    mount_state_copy(state, "token", profile->token, sizeof profile->token);
    profile->token_expires_s = (int64_t)mount_state_number(state, "token_expires_s");
    mount_state_copy(state, "user", profile->user, sizeof profile->user);
    mount_state_copy(state, "login", profile->login, sizeof profile->login);
    mount_state_copy(state, "password", account->password, sizeof account->password);
    account->password_source = source[0] != '\0' ? lib_copy_text(source) : NULL;
    account->continues_login = true;
}

bool mount_login_restore(struct mount_login *login, struct mount_state *state, struct lib_account *account,
                         struct dfs_why *ret_why)
{
    struct dfs_conf_error error = {.text = ""};

    memset(account, 0, sizeof *account);
    login->folder = (int)mount_state_number(state, "profile_directory");
    login->profile = lib_copy_text(mount_state_text(state, "profile_path"));
    login->changed = mount_state_number(state, "profile_changed");
    login->text = lib_copy_text(mount_state_text(state, "profile"));
    for (size_t i = 0; i < MOUNT_PEMS; i++) {
        login->pems[i] = lib_copy_text(mount_state_text(state, pem_fields[i]));
        if (login->pems[i][0] == '\0') {
            dfs_why_set(ret_why, "the profile's \"%s\" was not a regular file", pem_fields[i]);
            return false;
        }
    }
    mount_state_copy(state, "map_cluster", login->map_key.cluster, sizeof login->map_key.cluster);
    mount_state_copy(state, "map_configured", login->map_key.configured, sizeof login->map_key.configured);
    account->map_key = login->map_key;
    if (!dfs_map_file_parse(mount_state_text(state, "map"), &account->map_key, &account->learned)) {
        dfs_why_set(ret_why, "the saved addresses of the cluster are invalid");
        return false;
    }
    if (dfs_profile_parse(login->profile, login->text, &account->profile, &error) != DFS_OK) {
        dfs_why_set(ret_why, "%s", error.text);
        return false;
    }
    restore_credentials(state, account);
    return true;
}

void mount_login_retry(const struct mount_login *login, const struct dfs_client *client)
{
    struct dfs_client_token credentials = dfs_client_credentials(client);

    if (credentials.token[0] != '\0' || credentials.user == NULL)
        return;
    /* The client wipes its own texts before it reads these. */
    char *const texts[] = {lib_copy_text(credentials.user), lib_copy_text(credentials.secret),
                           credentials.source != NULL ? lib_copy_text(credentials.source) : NULL};

    credentials.user = texts[0];
    credentials.secret = texts[1];
    credentials.source = texts[2];
    dfs_real_command(login->real, 0, DFS_CLIENT_SET_TOKEN, &credentials);
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        free_secret(texts[i]);
}

void mount_login_close(struct mount_login *login)
{
    lib_keeper_close(&login->keeper);
    if (login->profile != NULL)
        (void)close(login->folder);
    dfs_free(login->profile);
    free_secret(login->text);
    for (size_t i = 0; i < MOUNT_PEMS; i++)
        free_secret(login->pems[i]);
}

void mount_login_judge(struct mount_login *login, enum dfs_status status)
{
    if (status == DFS_OK) {
        login->has_worked = true;
        login->is_refused = false;
    } else if (status == DFS_LOGIN_FAILED || dfs_client_is_about_token(status)) {
        login->is_refused = true;
    }
}

/* Somebody may have logged in again. */
static void look(struct mount_login *login)
{
    const struct dfs_connect_options from = {.size = sizeof from, .profile = login->profile};
    const uint64_t changed = changed_at(login->profile);
    struct lib_account *account;
    struct dfs_fault fault;

    if (changed == login->changed)
        return;
    login->changed = changed;
    account = dfs_alloc(sizeof *account);
    if (lib_account_open(account, &from, &fault) == DFS_OK) {
        dfs_log(DFS_LOG_INFO, "login", "the profile was updated; using its new credentials for %s",
                account->profile.user);
        mount_login_start(login, account, login->real, login->numbers);
    }
    lib_account_close(account);
    dfs_free(account);
}

void mount_login_tend(struct mount_login *login, bool is_ending)
{
    const dfs_time_ns now = dfs_real_mono();

    if (login->is_refused && !is_ending && now >= dfs_time_add(login->looked, LOOK_NS)) {
        login->looked = now;
        look(login);
    }
    lib_keeper_tend(&login->keeper, login->has_worked && !login->is_refused && !is_ending);
}
