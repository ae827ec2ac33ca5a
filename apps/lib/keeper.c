/* The login that the profile keeps. */
#include "apps/lib/lib.h"

#include "apps/lib/profile.h"
#include "core/base/mac.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <stdlib.h>
#include <string.h>

#define FRESH_S 86400

/* A credential reads "ISSUED.EXPIRES.TAG". */
static void schedule(struct lib_keeper *keeper, const char *credential)
{
    char *end;

    keeper->since_s = strtoull(credential, &end, 10);
    const uint64_t expires_s = *end == '.' ? strtoull(end + 1, NULL, 10) : 0;

    keeper->fresh_s =
        expires_s > keeper->since_s ? dfs_min(FRESH_S, dfs_max(1, (expires_s - keeper->since_s) / 3)) : FRESH_S;
}

void lib_keeper_init(struct lib_keeper *keeper, struct dfs_real *real, atomic_uint_fast64_t *numbers, const char *file,
                     const char *credential)
{
    keeper->real = real;
    keeper->numbers = numbers;
    keeper->file = lib_copy_text(file);
    keeper->known = lib_copy_text(credential);
    schedule(keeper, credential);
}

static void forget_known(struct lib_keeper *keeper)
{
    if (keeper->known != NULL)
        dfs_wipe(keeper->known, strlen(keeper->known));
    dfs_free(keeper->known);
}

void lib_keeper_close(struct lib_keeper *keeper)
{
    dfs_free(keeper->file);
    forget_known(keeper);
    dfs_wipe(keeper->credential, sizeof keeper->credential);
}

bool lib_keeper_on_answer(struct lib_keeper *keeper, uint64_t id, const struct dfs_client_result *result)
{
    const struct dfs_m_kept *m = result->message;

    if (keeper->asked == 0 || id != keeper->asked)
        return false;
    keeper->asked = 0;
    if (result->status == DFS_OK && result->number == DFS_MSG_KEPT)
        memcpy(keeper->credential, m->credential.at, m->credential.count);
    return true;
}

void lib_keep_token(const char *profile, const char *before, const char *token, uint64_t expires_s)
{
    struct dfs_profile *now = dfs_alloc(sizeof *now);
    struct dfs_conf_error error;
    struct dfs_why why;

    if (dfs_profile_read(profile, now, &error) == DFS_OK && strcmp(now->token, before) == 0)
        (void)!dfs_profile_change(
            profile, json_pack("{s:s, s:I}", "token", token, "token_expires_s", (json_int_t)expires_s), &why);
    dfs_profile_close(now);
    dfs_free(now);
}

/* Whether the profile still has the login that was replaced. If the user has logged in or out since, the profile stays as he left it. */
static bool is_known(const struct lib_keeper *keeper)
{
    struct dfs_profile *now = dfs_alloc(sizeof *now);
    struct dfs_conf_error error;
    const bool is_same =
        dfs_profile_read(keeper->file, now, &error) == DFS_OK && strcmp(now->login, keeper->known) == 0;

    dfs_profile_close(now);
    dfs_free(now);
    return is_same;
}

/* A profile that cannot be written stays as it is: this process goes on with the new login all the same. */
static void write_profile(struct lib_keeper *keeper)
{
    struct dfs_why why;
    const uint64_t asked_s = keeper->since_s;

    schedule(keeper, keeper->credential);
    keeper->since_s = asked_s; /* by this host's clock, which may differ from the server's */
    if (is_known(keeper) &&
        dfs_profile_change(keeper->file, json_pack("{s:s}", "login", keeper->credential), &why) == DFS_OK) {
        forget_known(keeper);
        keeper->known = lib_copy_text(keeper->credential);
    }
    dfs_wipe(keeper->credential, sizeof keeper->credential);
}

void lib_keeper_tend(struct lib_keeper *keeper, bool may_ask)
{
    const uint64_t now_s = dfs_real_wall() / DFS_SECONDS;

    if (keeper->credential[0] != '\0')
        write_profile(keeper);
    if (!may_ask || keeper->file == NULL || now_s < keeper->since_s + keeper->fresh_s)
        return;
    keeper->since_s = now_s; /* if auth keeps no logins, it is asked again after the same time */
    keeper->asked = atomic_fetch_add(keeper->numbers, 1) + 1;
    dfs_real_command(keeper->real, keeper->asked, DFS_CLIENT_KEEP, NULL);
}
