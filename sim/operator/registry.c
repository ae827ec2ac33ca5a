/* Random changes of accounts, gateways and access keys, one at a time. A model predicts the replies and listings. */
#include "net_sim/prf.h"
#include "sim/operator/activities.h"

#include <string.h>

#define USERS 2
#define ACCOUNTS 4 /* the others are gateways */
#define KEYS 3
#define SCOPES 4
#define LOAD_POLLS_MAX 50 /* a slow disk reads the accounts in many small pieces */
#define STEPS 40

static const char *const names[ACCOUNTS] = {"reg-a", "reg-ab", "reg-g", "reg-gh"};
static const char *const roots[ACCOUNTS] = {NULL, NULL, "/g", "/gh"};
static const char *const keys[KEYS] = {"key", "key1", "key2"};
static const char *const passwords[] = {"password", "password2"};
static const char *const scopes[SCOPES] = {"rw:/", "r:/x w:/g/b", "r:/gh", "rw:/x"};
static const bool covers_root[SCOPES][ACCOUNTS - USERS] = {{true, true}, {true, false}, {false, true}, {false, false}};

struct registry {
    struct sim_console *console;
    uint64_t draws;
    uint32_t listed; /* entries of the model in the last listing */
    int64_t failures_left;
    struct account {
        bool exists;
        uint32_t password, scope;
        uint64_t expires_s;
    } accounts[ACCOUNTS];
    struct key {
        bool exists;
        uint32_t user, gateway, secret;
    } keys[KEYS];
};

static uint32_t draw(struct registry *self, uint64_t count)
{
    return (uint32_t)sim_below(sim_world_draw(self->console->run->world, "operator-registry", self->draws++), count);
}

static struct sim_host *host_of(const struct registry *self)
{
    return self->console->run->cluster->auth_primary->host;
}

static uint32_t index_of(const char *const *table, uint32_t count, const char *text)
{
    uint32_t i = 0;

    while (i < count && (text == NULL || strcmp(table[i], text) != 0))
        i++;
    return i;
}

static void on_answer(void *arg, const struct dfs_auth_answer *answer)
{
    struct registry *self = arg;
    struct sim_console *console = self->console;

    console->status = answer->status;
    console->is_busy = false;
    self->listed = 0;
    for (size_t at = 0; at < answer->users_count; at++) {
        const struct dfs_auth_user *shown = &answer->users[at];
        const uint32_t i = index_of(names, ACCOUNTS, shown->user);
        const uint32_t k = index_of(keys, KEYS, shown->key);

        if (i == ACCOUNTS)
            continue;
        self->listed++;
        SIM_TRUE(console, self->accounts[i].exists);
        SIM_EQUAL(console, shown->expires_s, self->accounts[i].expires_s);
        if (i < USERS)
            SIM_EQUAL(console, index_of(scopes, SCOPES, shown->scope), self->accounts[i].scope);
        else
            SIM_TRUE(console, shown->root != NULL && strcmp(shown->root, roots[i]) == 0);
        if (k < KEYS)
            SIM_TRUE(console, self->keys[k].exists && self->keys[k].user == i &&
                                  self->keys[k].gateway == index_of(names, ACCOUNTS, shown->gateway));
    }
}

/* Returns whether the command was meant to succeed. */
static bool command(struct registry *self, enum dfs_status expected, uint32_t code, struct dfs_auth_user user)
{
    struct sim_console *console = self->console;

    console->run->cluster->auth_answered = on_answer;
    console->run->cluster->auth_answered_arg = self;
    console->status = DFS_TIMEOUT;
    console->is_busy = sim_host_command(host_of(self), SIM_AUTH_OPERATOR_COMMAND, code, &user, sizeof user);
    sim_console_await(console, &console->is_busy);
    (void)sim_console_status(console, "the command", console->status, expected);
    return expected == DFS_OK;
}

static void set_account(struct registry *self, uint32_t i)
{
    struct account next = self->accounts[i];
    struct dfs_auth_user user = {.user = names[i]};
    const uint32_t fields = next.exists ? 1 + draw(self, i < USERS ? 3 : 1) : 3;

    if ((fields & 1) != 0) {
        user.password = passwords[next.password = draw(self, 2)];
        user.expires_s = next.expires_s = draw(self, 2) * (sim_host_wall(host_of(self)) / DFS_SECONDS + 86400);
    }
    if ((fields & 2) != 0)
        user.scope = scopes[next.scope = draw(self, SCOPES)];
    user.root = next.exists ? NULL : roots[i];
    next.exists = command(self, DFS_OK, user.root != NULL ? DFS_AUTH_GATEWAY_ADD : DFS_AUTH_USER_SET, user);
    self->accounts[i] = next;
}

/* Removes the account, or lets it expire. Its keys go with it, and so do those that a gateway has issued. */
static void end_account(struct registry *self, uint32_t i)
{
    struct dfs_auth_user user = {.user = names[i]};
    const bool expires = self->accounts[i].exists && draw(self, 2) == 0;

    if (expires) {
        user.password = passwords[self->accounts[i].password];
        user.expires_s = sim_host_wall(host_of(self)) / DFS_SECONDS;
        (void)command(self, DFS_OK, DFS_AUTH_USER_SET, user);
        if (!self->console->run->cluster->options.has_auth2 && self->failures_left-- > 0)
            SIM_EQUAL(self->console, sim_console_login(self->console, user.user, user.password), DFS_LOGIN_FAILED);
    } else {
        (void)command(self, self->accounts[i].exists ? DFS_OK : DFS_NOT_FOUND, DFS_AUTH_USER_REMOVE, user);
    }
    self->accounts[i].exists = false;
    for (struct key *key = self->keys; key < self->keys + KEYS; key++)
        key->exists &= key->user != i && key->gateway != i;
    if (expires) /* its successor inherits nothing */
        set_account(self, i);
}

static void add_key(struct registry *self, uint32_t i)
{
    const uint32_t k = draw(self, KEYS);
    const struct key *old = &self->keys[k];
    const struct key key = {true, i % USERS, USERS + i / USERS, draw(self, 2)};
    const struct dfs_auth_user user = {
        .user = names[key.user], .gateway = names[key.gateway], .key = keys[k], .secret = passwords[key.secret]};
    enum dfs_status expected = DFS_OK;

    if (!self->accounts[key.user].exists || !self->accounts[key.gateway].exists)
        expected = DFS_NOT_FOUND;
    else if (!covers_root[self->accounts[key.user].scope][key.gateway - USERS])
        expected = DFS_BAD_REQUEST;
    else if (old->exists && (old->user != key.user || old->gateway != key.gateway || old->secret != key.secret))
        expected = DFS_EXISTS;
    if (command(self, expected, DFS_AUTH_ACCESS_ADD, user))
        self->keys[k] = key;
}

static void remove_key(struct registry *self, uint32_t i)
{
    struct key *key = &self->keys[i % KEYS];

    (void)command(self, key->exists ? DFS_OK : DFS_NOT_FOUND, DFS_AUTH_ACCESS_REMOVE,
                  (struct dfs_auth_user){.key = keys[i % KEYS]});
    key->exists = false;
}

static void log_in(struct registry *self, uint32_t i)
{
    const uint32_t password = draw(self, 2);
    const bool is_right = self->accounts[i].exists && self->accounts[i].password == password;

    if (is_right || self->failures_left-- > 0)
        (void)sim_console_status(self->console, "LOGIN",
                                 sim_console_login(self->console, names[i], passwords[password]),
                                 is_right ? DFS_OK : DFS_LOGIN_FAILED);
}

static void restart(struct registry *self, uint32_t i)
{
    (void)i;
    sim_host_crash(host_of(self), SIM_UNSYNCED_LOSE, SIM_STREAMS_RESET);
    sim_host_restart(host_of(self));
    for (unsigned polls = 0; polls < LOAD_POLLS_MAX; polls++) {
        sim_console_sleep(self->console, 100 * DFS_MILLISECONDS);
        const struct dfs_auth *auth = sim_host_machine(host_of(self));

        if (auth != NULL && dfs_auth_is_ready(auth))
            return;
    }
}

static void check_listings(struct registry *self)
{
    uint32_t accounts = 0;
    uint32_t access_keys = 0;

    for (uint32_t i = 0; i < ACCOUNTS; i++) {
        accounts += self->accounts[i].exists;
        access_keys += i < KEYS && self->keys[i].exists;
    }
    (void)command(self, DFS_OK, DFS_AUTH_USER_LIST, (struct dfs_auth_user){0});
    SIM_EQUAL(self->console, self->listed, accounts);
    (void)command(self, DFS_OK, DFS_AUTH_ACCESS_LIST, (struct dfs_auth_user){0});
    SIM_EQUAL(self->console, self->listed, access_keys);
}

void sim_registry_check(struct sim_console *console)
{
    static void (*const steps[])(struct registry *, uint32_t) = {
        set_account, set_account, set_account, add_key, add_key, add_key, remove_key, end_account, log_in, restart};
    const struct sim_cluster_options *options = &console->run->cluster->options;
    /* A secondary may lag behind, or take over during a restart. */
    const size_t count = sizeof steps / sizeof steps[0] - (options->has_auth2 ? 2 : 0);
    struct registry self = {.console = console, .failures_left = options->settings.login_rate_per_minute / 4};

    for (uint32_t i = 0; i < STEPS && console->mismatch[0] == '\0'; i++) {
        const uint32_t account = i < ACCOUNTS ? i : draw(&self, ACCOUNTS);

        sim_console_subject(console, "change %u of accounts and access keys", i + 1);
        steps[i < ACCOUNTS ? 0 : draw(&self, count)](&self, account);
        check_listings(&self);
    }
    console->run->cluster->auth_answered = NULL;
}
