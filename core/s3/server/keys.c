#include "core/s3/server/keys.h"

#include "core/auth/access.h"
#include "core/auth/token.h"
#include "core/base/mac.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <stdio.h>

#define KEYS_MAX 2048
#define UNKNOWN_MAX 16 /* lookups at a time, because anybody can make up keys */
#define IDLE_CHECKS 10 /* an unused key is dropped after so many */
#define CHECKS_PER_TOKEN 3
#define RETRY_NS DFS_SECONDS

static dfs_time_ns mono_of(const struct s3_keys *keys)
{
    return keys->accounts->clients->tick.mono;
}

static void key_free(struct s3_key *key)
{
    struct s3_keys *keys = key->keys;

    DFS_ASSERT(dfs_list_empty(&key->users));
    s3_call_cancel(&key->call);
    dfs_client_timer_stop(&key->timer);
    keys->unknown -= key->is_new;
    (void)dfs_map_remove(&keys->by_id, &key->name);
    dfs_list_remove(&key->link);
    dfs_list_remove(&key->queue_link);
    dfs_wipe(key, sizeof *key);
    dfs_free(key);
}

static void copy_text(char *ret_string, struct dfs_text text)
{
    if (text.count > 0)
        memcpy(ret_string, text.at, text.count);
    ret_string[text.count] = '\0';
}

static void learn(struct s3_key *key, const struct dfs_m_access_key_done *done)
{
    struct s3_keys *keys = key->keys;

    key->is_known = true;
    copy_text(key->root, done->root);
    if (key == keys->own) {
        key->auth_time_s = done->expires_s;
        if (done->account.count > 0)
            copy_text(keys->gateway, done->account);
        return;
    }
    if (!dfs_text_equal(done->secret, dfs_text_of(key->secret)))
        key->signing = (struct s3_signing_key){0};
    copy_text(key->secret, done->secret);
    copy_text(key->grant.account, done->account);
    if (dfs_load_be64(key->name.author) != 0) /* the public must see neither the author's name nor its uploads */
        (void)snprintf(key->grant.account, sizeof key->grant.account, DFS_ACCESS_PUBLIC "%.63s", key->name.id);
    key->grant.account_id = done->account_id;
    copy_text(key->grant.scope, done->scope);
    copy_text(key->grant.token, done->token);
    const dfs_duration_ns life_ns = dfs_max(dfs_token_life_s(key->grant.token), 1) * DFS_SECONDS;

    key->check_ns = dfs_min(keys->check_ns, life_ns / CHECKS_PER_TOKEN);
    key->ends_at = mono_of(keys) + life_ns + DFS_TOKEN_LATE_S * DFS_SECONDS;
    key->grant.serial = ++keys->serial;
    key->grant.half_life_at = mono_of(keys) + life_ns / 2;
    s3_accounts_offer(keys->accounts, &key->grant);
}

/* A key that was removed may come back for another account, or with another secret. */
static bool is_replaced(const struct s3_key *key, const struct dfs_m_access_key_done *done)
{
    return key->secret[0] != '\0' && (!dfs_text_equal(done->secret, dfs_text_of(key->secret)) ||
                                      !dfs_text_equal(done->account, dfs_text_of(key->grant.account)));
}

static bool is_narrowed(const struct s3_key *key, const struct dfs_m_access_key_done *done)
{
    char scope[DFS_SCOPE_BYTES_MAX + 1];

    copy_text(scope, done->scope);
    return !dfs_scope_covers(scope, key->grant.scope);
}

static void tell_users(struct s3_key *key, bool are_waiting, struct s3_error error)
{
    dfs_list_each(at, &key->users)
    {
        struct s3_key_user *user = dfs_container_of(at, struct s3_key_user, link);

        if (user->is_waiting != are_waiting)
            continue;
        user->is_waiting = false;
        if (error.code != S3_OK)
            s3_key_leave(user);
        user->notify(user, error);
    }
}

static bool is_refusal(enum dfs_status status)
{
    return status == DFS_NOT_FOUND || status == DFS_DENIED || status == DFS_LOGIN_FAILED;
}

static void start_queued(struct s3_keys *keys)
{
    for (struct dfs_list *link; keys->unknown < UNKNOWN_MAX && (link = dfs_list_pop(&keys->queued)) != NULL;) {
        struct s3_key *key = dfs_container_of(link, struct s3_key, queue_link);

        key->is_new = true;
        keys->unknown++;
        s3_key_refresh(key);
    }
}

/* In an outage, they would otherwise wait for one timeout after another. */
static void fail_queued(struct s3_keys *keys, struct s3_error error)
{
    for (struct dfs_list *link; (link = dfs_list_pop(&keys->queued)) != NULL;) {
        struct s3_key *key = dfs_container_of(link, struct s3_key, queue_link);

        tell_users(key, true, error);
        key_free(key);
    }
}

static void on_looked_up(struct s3_call *call, const struct dfs_client_result *result)
{
    struct s3_key *key = dfs_container_of(call, struct s3_key, call);
    struct s3_keys *keys = key->keys;
    const struct dfs_m_access_key_done *done = result->message;
    const enum dfs_status status = result->status;
    const struct s3_error error = status == DFS_NOT_FOUND || status == DFS_OK
                                      ? s3_error(S3_UNKNOWN_KEY, NULL)
                                      : s3_error(S3_SLOW_DOWN, "The gateway cannot look up access keys; try again.");

    keys->unknown -= key->is_new;
    key->is_new = false;
    if (key == keys->own) {
        keys->is_refused = is_refusal(status);
        (void)dfs_client_say(keys->trouble, "%s", result->words);
    }
    if (status == DFS_OK ? is_replaced(key, done) : is_refusal(status) || mono_of(keys) >= key->ends_at) {
        key->is_known = false;
        tell_users(key, false, error);
    } else if (status == DFS_OK && is_narrowed(key, done)) {
        tell_users(key, false, s3_error(S3_SLOW_DOWN, "The permissions of this access key have changed; try again."));
    }
    if (status == DFS_OK)
        learn(key, done);
    dfs_client_timer_set_after(&key->timer, status == DFS_OK ? key->check_ns : RETRY_NS);
    tell_users(key, true, key->is_known ? S3_FINE : error);
    if (!key->is_known && dfs_list_empty(&key->users) && key != keys->own)
        key_free(key);
    if (error.code == S3_SLOW_DOWN)
        fail_queued(keys, error);
    start_queued(keys);
}

void s3_key_refresh(struct s3_key *key)
{
    if (key->call.id != 0 || dfs_list_linked(&key->queue_link))
        return;
    dfs_client_timer_stop(&key->timer);
    s3_call_start(key->keys->accounts->own.client, &key->call, DFS_CLIENT_ACCESS_KEY,
                  &(struct dfs_client_access_key){key->name.id, dfs_load_be64(key->name.author), key->name.reads,
                                                  key->name.writes},
                  on_looked_up);
}

static bool is_unused(const struct s3_key *key)
{
    return dfs_list_empty(&key->users) && key != key->keys->own;
}

static void on_due(struct client_timer *timer)
{
    struct s3_key *key = dfs_container_of(timer, struct s3_key, timer);

    if (is_unused(key) && mono_of(key->keys) - key->used_at >= IDLE_CHECKS * key->keys->check_ns)
        key_free(key);
    else
        s3_key_refresh(key);
}

struct s3_key_name s3_key_name_of(const char *id)
{
    struct s3_key_name name = {.id = ""};

    strcpy(name.id, id);
    return name;
}

static struct s3_key *key_new(struct s3_keys *keys, struct s3_key_name name)
{
    struct s3_key *key = dfs_alloc_zero(sizeof *key);

    key->name = name;
    key->keys = keys;
    key->check_ns = keys->check_ns;
    dfs_list_init(&key->users);
    dfs_list_init(&key->queue_link);
    dfs_list_push(&keys->all, &key->link);
    dfs_map_insert(&keys->by_id, key);
    dfs_client_timer_init(&key->timer, keys->clock, on_due);
    return key;
}

/* NULL: there is no room. */
static struct s3_key *admit(struct s3_keys *keys, struct s3_key_name name)
{
    for (struct dfs_list *at = keys->all.next; keys->by_id.count >= KEYS_MAX;) {
        struct s3_key *oldest = dfs_container_of(at, struct s3_key, link);

        if (at == &keys->all)
            return NULL;
        at = at->next;
        if (is_unused(oldest))
            key_free(oldest);
    }
    struct s3_key *key = key_new(keys, name);

    dfs_list_push(&keys->queued, &key->queue_link);
    start_queued(keys);
    return key;
}

void s3_key_use(struct s3_keys *keys, struct s3_key_name name, struct s3_key_user *user,
                void (*notify)(struct s3_key_user *user, struct s3_error error))
{
    struct s3_key *key = dfs_map_find(&keys->by_id, &name);

    if (key == NULL && (key = admit(keys, name)) == NULL) {
        notify(user, s3_error(S3_SLOW_DOWN, "Too many access keys are being looked up; try again."));
        return;
    }
    *user = (struct s3_key_user){.key = key, .is_waiting = !key->is_known, .notify = notify};
    dfs_list_push(&key->users, &user->link);
    dfs_list_remove(&key->link);
    dfs_list_push(&keys->all, &key->link);
    key->used_at = mono_of(keys);
    if (key->is_known)
        notify(user, S3_FINE);
    else
        s3_key_refresh(key);
}

void s3_key_leave(struct s3_key_user *user)
{
    struct s3_key *key = user->key;

    if (key == NULL)
        return;
    dfs_list_remove(&user->link);
    user->key = NULL;
    if (dfs_list_linked(&key->queue_link) && is_unused(key))
        key_free(key);
}

struct s3_error s3_key_use_account(const struct s3_key *key, struct s3_account **ret_account)
{
    *ret_account = s3_account_use(key->keys->accounts, &key->grant);
    return *ret_account != NULL
               ? S3_FINE
               : s3_error(S3_SLOW_DOWN, "Too many accounts are using this gateway at once; try again.");
}

void s3_key_note_status(struct s3_key *key, struct s3_account *account, enum dfs_status status)
{
    if (dfs_client_is_about_token(status)) {
        account->renew_at = 0;
        s3_key_refresh(key);
    }
}

void s3_keys_distrust(struct s3_keys *keys)
{
    dfs_list_each(at, &keys->all)
    {
        struct s3_key *key = dfs_container_of(at, struct s3_key, link);

        key->is_known &= key == keys->own;
    }
}

void s3_keys_init(struct s3_keys *keys, struct s3_accounts *accounts, struct client_clock *clock,
                  dfs_duration_ns check_ns, uint64_t seed)
{
    *keys = (struct s3_keys){.accounts = accounts, .clock = clock, .check_ns = check_ns};
    dfs_map_init(&keys->by_id, offsetof(struct s3_key, name), sizeof(struct s3_key_name), seed);
    dfs_list_init(&keys->all);
    dfs_list_init(&keys->queued);
    keys->own = key_new(keys, s3_key_name_of(""));
    keys->own->ends_at = DFS_NEVER;
    (void)dfs_client_say(keys->trouble, "the auth server has not answered yet");
}

void s3_keys_close(struct s3_keys *keys)
{
    dfs_list_each(at, &keys->all)
    {
        key_free(dfs_container_of(at, struct s3_key, link));
    }
    dfs_map_close(&keys->by_id);
}
