#include "core/meta/state/usage.h"

#include "core/base/assert.h"
#include "core/base/hash.h"
#include "core/base/list.h"
#include "core/base/mem.h"

#include <string.h>

/* Keys lie between the number of the root and those of other directories. */
#define KEY_BIT (UINT64_C(1) << 51)

static struct meta_account *account_of(struct dfs_avl_node *node)
{
    return node == NULL ? NULL : dfs_container_of(node, struct meta_account, node);
}

static int compare(const struct dfs_avl_node *a, const struct dfs_avl_node *b)
{
    const struct meta_account *left = dfs_container_of_const(a, struct meta_account, node);
    const struct meta_account *right = dfs_container_of_const(b, struct meta_account, node);

    if (left->key != right->key)
        return left->key < right->key ? -1 : 1;
    return strcmp(left->name, right->name);
}

static struct meta_account named(const char *name, size_t bytes)
{
    struct meta_account account = {
        .key = KEY_BIT | dfs_hash64(0, name, bytes) % KEY_BIT, .limits = META_NO_LIMITS, .links_max = META_UNLIMITED};

    DFS_ASSERT(bytes < sizeof account.name);
    memcpy(account.name, name, bytes);
    return account;
}

void meta_accounts_init(struct dfs_avl *accounts)
{
    dfs_avl_init(accounts, compare);
}

void meta_accounts_close(struct dfs_avl *accounts)
{
    struct meta_account *account;

    while ((account = meta_accounts_from(accounts, 0)) != NULL) {
        dfs_avl_remove(accounts, &account->node);
        dfs_free(account);
    }
}

struct meta_account *meta_accounts_find(const struct dfs_avl *accounts, const char *name, size_t bytes)
{
    const struct meta_account probe = named(name, bytes);

    return account_of(dfs_avl_find(accounts, &probe.node));
}

struct meta_account *meta_accounts_take(struct dfs_avl *accounts, const char *name, size_t bytes)
{
    struct meta_account *account = meta_accounts_find(accounts, name, bytes);

    if (account == NULL) {
        account = dfs_alloc(sizeof *account);
        *account = named(name, bytes);
        (void)dfs_avl_insert(accounts, &account->node);
    }
    return account;
}

struct meta_account *meta_accounts_from(const struct dfs_avl *accounts, uint64_t key)
{
    const struct meta_account probe = {.key = key};

    return account_of(dfs_avl_at_least(accounts, &probe.node));
}

struct meta_account *meta_account_next(const struct meta_account *account)
{
    return account_of(dfs_avl_next(&account->node));
}
