#include "core/s3/server/accounts.h"

#include "core/auth/access.h"
#include "core/auth/token.h"
#include "core/base/mem.h"

void s3_accounts_init(struct s3_accounts *accounts, struct s3_clients *clients, uint32_t count_max)
{
    *accounts = (struct s3_accounts){.clients = clients, .count_max = count_max};
    accounts->others = dfs_alloc_zero_array(count_max, sizeof *accounts->others);
    accounts->own.client = s3_client_new(clients);
}

void s3_accounts_close(struct s3_accounts *accounts)
{
    dfs_free(accounts->others);
}

/* The name alone is not enough: a key that is still cached may belong to an earlier account with that name. */
static struct s3_account *find(const struct s3_accounts *accounts, const struct s3_grant *grant)
{
    for (uint32_t i = 0; i < accounts->count; i++) {
        if (strcmp(accounts->others[i].name, grant->account) == 0 && accounts->others[i].id == grant->account_id &&
            strcmp(accounts->others[i].scope, grant->scope) == 0)
            return &accounts->others[i];
    }
    return NULL;
}

/* A token that is no renewal closes the connections of the old one. */
static void install(struct s3_account *account, const struct s3_grant *grant, bool is_renewal)
{
    strcpy(account->name, grant->account);
    strcpy(account->scope, grant->scope);
    account->id = grant->account_id;
    account->serial = grant->serial;
    account->renew_at = grant->half_life_at;
    s3_client_tell(account->client, DFS_CLIENT_SET_TOKEN,
                   &(struct dfs_client_token){.token = grant->token, .is_renewal = is_renewal});
}

static void offer(const struct s3_accounts *accounts, struct s3_account *account, const struct s3_grant *grant)
{
    if (grant->serial > account->serial && accounts->clients->tick.mono >= account->renew_at)
        install(account, grant, true);
}

void s3_accounts_offer(struct s3_accounts *accounts, const struct s3_grant *grant)
{
    struct s3_account *account = find(accounts, grant);

    if (account != NULL)
        offer(accounts, account, grant);
}

static struct s3_account *vacancy(struct s3_accounts *accounts)
{
    struct s3_account *oldest = NULL;

    if (accounts->count < accounts->count_max) {
        accounts->others[accounts->count].client = s3_client_new(accounts->clients);
        return &accounts->others[accounts->count++];
    }
    for (struct s3_account *account = accounts->others; account < accounts->others + accounts->count; account++) {
        if (account->users == 0 && dfs_client_running(account->client->machine) == 0 &&
            (oldest == NULL || account->used_at < oldest->used_at))
            oldest = account;
    }
    return oldest;
}

/* Unsigned requests to many buckets must leave a quarter of the clients to others. */
static bool has_room_for_public(const struct s3_accounts *accounts)
{
    uint32_t busy = 0;

    for (uint32_t i = 0; i < accounts->count; i++)
        busy += accounts->others[i].users > 0 && s3_starts_with(accounts->others[i].name, DFS_ACCESS_PUBLIC);
    return busy < accounts->count_max - accounts->count_max / 4;
}

struct s3_account *s3_account_use(struct s3_accounts *accounts, const struct s3_grant *grant)
{
    const bool is_own = grant->account[0] == '\0';
    struct s3_account *account = is_own ? &accounts->own : find(accounts, grant);

    if (!is_own && s3_starts_with(grant->account, DFS_ACCESS_PUBLIC) && (account == NULL || account->users == 0) &&
        !has_room_for_public(accounts))
        return NULL;
    if (!is_own && account == NULL) {
        if ((account = vacancy(accounts)) == NULL)
            return NULL;
        install(account, grant, false);
    } else if (!is_own) {
        offer(accounts, account, grant);
    }
    account->users++;
    account->used_at = accounts->clients->tick.mono;
    return account;
}

void s3_account_leave(struct s3_account *account)
{
    DFS_ASSERT(account->users > 0);
    account->users--;
}

bool s3_account_may(const struct s3_account *account, char mode, const char *path)
{
    return dfs_scope_allows(account->scope, mode, path, strlen(path));
}
