/*
 * Changes and uses accounts while faults are injected, and judges every reply of the auth servers to these users.
 *
 * For each property of an account, the model has the set of values that a server may hold. Starting a change adds the
 * new value; an acknowledgement removes the others. After a crash or an error, both remain possible. The secondary has
 * its own sets, because it may lack a change that the primary has acknowledged.
 */
#include "core/base/hash.h"
#include "core/base/mem.h"
#include "net_sim/prf.h"
#include "sim/nemesis/nemesis.h"
#include "sim/operator/activities.h"
#include "sim/world/exemptions.h"

#include <string.h>

#define USERS 2
#define VALUES 3
#define RECENT 64 /* requests and proofs that are remembered; older ones are not judged */

/* A primary that is not managed waits two seconds for its secondary, and then acknowledges a change anyway. */
#define REPLICATED_NS (1500 * DFS_MILLISECONDS)

/* After a fault has ended, the secondary follows the primary again within this time. */
#define RECONNECT_NS (30 * DFS_SECONDS)

enum { ABSENT = 1, PRESENT = 2 };

static const char *const users[VALUES] = {"ann", "dan", "nobody"};
static const char *const passwords[VALUES] = {"secret", "secret2", "p\"\\ \xc3\xa4"};
static const char *const scopes[VALUES] = {"r:/", "rw:/home", "w:/\"in\\box\""};

/* What a server may hold. */
struct possible {
    unsigned exists, passwords, scopes; /* bit sets */
    uint32_t revoked;                   /* the last revocation that it must have */
};

struct account {
    struct possible at_primary, anywhere;
    uint32_t revocations; /* begun so far */
    uint32_t password;    /* that the user believes to have */
    bool is_forgotten;    /* the time of a removal is only in memory, and a fault may have lost it */
    char token[DFS_TOKEN_BYTES_MAX + 1];
    char credential[DFS_CREDENTIAL_BYTES_MAX + 1];
};

/* A token or refresh credential. */
struct proof {
    uint64_t hash;
    uint32_t user;
    uint32_t revocations; /* of the account, when it was issued */
    bool is_settled;      /* none of them was undecided */
    bool is_of_replaced;  /* a former primary has issued it, unknown to the server that dates revocations */
    uint64_t expires_s;
};

struct request {
    uint64_t conn;
    uint32_t number;
    uint32_t password; /* LOGIN */
    struct proof proof;
};

struct sim_accounts {
    struct sim_console console;
    const struct sim_succession *succession; /* may be NULL */
    struct account of[VALUES];
    struct proof proofs[RECENT];
    struct request requests[RECENT];
    uint64_t proofs_count, requests_count, draws, failures, revocations;
    const struct sim_host *primary;  /* that has acknowledged the last change; NULL: none has since a promotion */
    struct sim_host_set rolled_back; /* a fault may have brought older files back */
    bool has_spread;                 /* one of those has been the primary since */
    bool is_misdated;                /* a clock was wrong, or the keys were replaced */
    struct {
        struct sim_host *host; /* NULL: no command is running */
        uint32_t code, user;
        struct possible before, after; /* an empty set in `after`: not changed */
        dfs_time_ns at;
    } change;
};

static uint32_t draw(struct sim_accounts *accounts, uint32_t count)
{
    return (uint32_t)sim_below(sim_world_draw(accounts->console.run->world, "operator-accounts", accounts->draws++),
                               count);
}

static uint32_t index_of(const char *const table[VALUES], struct dfs_text text)
{
    uint32_t index = 0;

    while (index < VALUES && !sim_text_is(text, table[index]))
        index++;
    return index;
}

static void require(struct sim_accounts *accounts, bool holds, struct sim_host *host, uint32_t user, const char *what)
{
    struct sim_run *run = accounts->console.run;

    if (!holds && !SIM_EXEMPT(run, ACCOUNTS_ROLLED_BACK,
                              accounts->has_spread || sim_host_set_has(&accounts->rolled_back, sim_host_index(host))))
        sim_run_violation(run, "accounts", host, "account %s: %s", users[user], what);
}

static const struct possible *possible_at(const struct sim_accounts *accounts, const struct sim_host *host,
                                          uint32_t user)
{
    const struct account *account = &accounts->of[user];
    const bool is_primary = host == accounts->primary && host == accounts->console.run->cluster->auth_primary->host;

    return is_primary ? &account->at_primary : &account->anywhere;
}

/* Commands on the auth server */

static void check_list(struct sim_accounts *accounts, struct sim_host *host, const struct dfs_auth_answer *answer)
{
    for (uint32_t user = 0; user < USERS; user++) {
        const struct possible *possible = possible_at(accounts, host, user);
        unsigned exists = ABSENT;

        for (size_t i = 0; i < answer->users_count; i++) {
            if (strcmp(answer->users[i].user, users[user]) != 0)
                continue;
            exists = PRESENT;
            require(accounts, possible->scopes >> index_of(scopes, dfs_text_of(answer->users[i].scope)) & 1, host, user,
                    "the list of users shows the wrong scope");
        }
        require(accounts, possible->exists & exists, host, user,
                exists == PRESENT ? "the account was removed, but is still in the list of users"
                                  : "the account is missing from the list of users");
    }
}

static bool is_replicated(const struct sim_accounts *accounts)
{
    const struct sim_run *run = accounts->console.run;
    const dfs_time_ns now = sim_world_now(run->world);

    return !run->cluster->options.has_auth2 || sim_succession_is_enforced(accounts->succession) ||
           (now - accounts->change.at < REPLICATED_NS && !sim_nemesis_touches(run->nemesis, 0, RECONNECT_NS) &&
            !sim_nemesis_touches(run->nemesis, sim_host_index(run->cluster->auth2.host), RECONNECT_NS));
}

static void on_changed(void *arg, const struct dfs_auth_answer *answer)
{
    struct sim_accounts *accounts = arg;
    struct sim_host *host = accounts->change.host;
    const uint32_t user = accounts->change.user;
    const struct possible *after = &accounts->change.after;
    struct possible *possible = &accounts->of[user].at_primary;

    accounts->change.host = NULL;
    if (accounts->change.code == DFS_AUTH_USER_LIST && answer->status == DFS_OK)
        check_list(accounts, host, answer);
    if (accounts->change.code == DFS_AUTH_USER_LIST || accounts->change.code == DFS_AUTH_RELOAD)
        return;
    if (answer->status == DFS_NOT_FOUND || answer->status == DFS_BAD_REQUEST)
        require(accounts, after->exists != PRESENT && (accounts->change.before.exists & ABSENT) != 0, host, user,
                "a valid change to the account was rejected");
    if (answer->status != DFS_OK)
        return;
    require(accounts, after->exists == PRESENT || (accounts->change.before.exists & PRESENT) != 0, host, user,
            "a change to the account succeeded, although the account does not exist");
    for (uint32_t i = 0; i < USERS && host != accounts->primary; i++)
        accounts->of[i].at_primary = accounts->of[i].anywhere;
    accounts->primary = host;
    possible->exists = after->exists != 0 ? after->exists : PRESENT;
    possible->passwords = after->passwords != 0 ? after->passwords : possible->passwords;
    possible->scopes = after->scopes != 0 ? after->scopes : possible->scopes;
    possible->revoked = after->revoked != 0 ? after->revoked : possible->revoked;
    if (SIM_EXEMPT(accounts->console.run, ACCOUNTS_UNREPLICATED, !is_replicated(accounts)))
        return;
    for (uint32_t i = 0; i < USERS; i++) /* the secondary copies all accounts at once */
        accounts->of[i].anywhere = accounts->of[i].at_primary;
}

static void widen(struct possible *possible, const struct possible *by)
{
    possible->exists |= by->exists;
    possible->passwords |= by->passwords;
    possible->scopes |= by->scopes;
}

static void command(struct sim_accounts *accounts, struct sim_host *host, uint32_t code, uint32_t user)
{
    struct account *account = &accounts->of[user];
    struct possible *after = &accounts->change.after;
    struct dfs_auth_user argument = {.user = users[user]};
    const uint32_t fields = code != DFS_AUTH_USER_SET                                        ? 0
                            : account->at_primary.exists != PRESENT && draw(accounts, 4) > 0 ? 3
                                                                                             : 1 + draw(accounts, 3);

    if (accounts->change.host != NULL || !sim_host_is_up(host))
        return;
    accounts->change.before = *possible_at(accounts, host, user);
    *after = (struct possible){.exists = fields == 3 ? PRESENT : code == DFS_AUTH_USER_REMOVE ? ABSENT : 0};
    if ((fields & 1) != 0) {
        account->password = draw(accounts, VALUES);
        argument.password = passwords[account->password];
        after->passwords = 1u << account->password;
    }
    if ((fields & 2) != 0) {
        const uint32_t scope = draw(accounts, VALUES);

        argument.scope = scopes[scope];
        after->scopes = 1u << scope;
    }
    if (argument.password != NULL || code == DFS_AUTH_USER_REMOVE || code == DFS_AUTH_USER_LOGOUT)
        after->revoked = ++account->revocations;
    accounts->revocations += after->revoked != 0;
    widen(&account->at_primary, after);
    widen(&account->anywhere, after);
    accounts->change.host = host;
    accounts->change.code = code;
    accounts->change.user = user;
    accounts->change.at = sim_world_now(accounts->console.run->world);
    (void)sim_host_command(host, SIM_AUTH_OPERATOR_COMMAND, code, &argument, sizeof argument);
}

/* Requests of users */

static void use(struct sim_accounts *accounts, uint32_t user)
{
    struct sim_console *console = &accounts->console;
    const struct account *account = &accounts->of[user];
    const uint32_t how = draw(accounts, 8);
    const struct dfs_client_login login = {users[how == 0 ? draw(accounts, VALUES) : user],
                                           passwords[how == 1 ? draw(accounts, VALUES) : account->password]};
    struct dfs_client_token token = {.token = how == 7 ? "" : account->token};

    if (console->is_busy)
        sim_console_send(console, DFS_CLIENT_CLOSE, NULL, 0);
    if (how < 3 || account->token[0] == '\0') {
        sim_console_send(console, DFS_CLIENT_LOGIN, &login, sizeof login);
        return;
    }
    token.expires_s = sim_host_wall(console->node.host) / DFS_SECONDS + 1; /* so that the client renews it soon */
    if (how >= 5) {
        token.user = users[user];
        token.is_credential = account->credential[0] != '\0';
        token.secret = token.is_credential ? account->credential : passwords[account->password];
    }
    sim_console_send(console, DFS_CLIENT_SET_TOKEN, &token, sizeof token);
    if (how % 2 == 0)
        sim_console_send(console, DFS_CLIENT_KEEP, NULL, 0);
}

static void on_request(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when)
{
    struct sim_accounts *accounts = state;
    const union dfs_any_message *body = seen->body;
    struct request request = {.conn = seen->message->conn, .number = seen->number, .proof.user = VALUES};

    (void)run, (void)when;
    if (seen->message->from != accounts->console.node.host || body == NULL)
        return;
    if (seen->number == DFS_MSG_LOGIN) {
        request.proof.user = index_of(users, body->login.user);
        request.password = index_of(passwords, body->login.password);
    } else {
        const struct dfs_text text = seen->number == DFS_MSG_LOGIN_AGAIN ? body->login_again.credential
                                     : seen->number == DFS_MSG_KEEP      ? body->keep.token
                                                                         : body->refresh.token;
        const uint64_t hash = dfs_hash64(0, text.at, text.count);

        /* Credentials of the same second are equal; the newest counts. */
        for (size_t i = 0; i < RECENT; i++) {
            if (accounts->proofs[(accounts->proofs_count + i) % RECENT].hash == hash)
                request.proof = accounts->proofs[(accounts->proofs_count + i) % RECENT];
        }
    }
    accounts->requests[accounts->requests_count++ % RECENT] = request;
}

/* Revocations are dated in whole seconds, and each is dated after the one before. That holds up to token_leeway. */
static bool has_inexact_dates(const struct sim_accounts *accounts, const struct account *account, bool is_of_replaced)
{
    const struct sim_run *run = accounts->console.run;

    return SIM_EXEMPT(run, ACCOUNTS_INEXACT_DATES,
                      accounts->is_misdated || account->is_forgotten || is_of_replaced ||
                          accounts->revocations >=
                              (uint64_t)run->cluster->options.settings.token_leeway_ns / DFS_SECONDS);
}

static void check_granted(struct sim_accounts *accounts, const struct request *request, const struct sim_seen *seen)
{
    const union dfs_any_message *body = seen->body;
    const bool is_token = seen->number == DFS_MSG_TOKEN;
    const struct dfs_text text = is_token ? body->token.token : body->kept.credential;
    const uint32_t user = request->proof.user;
    struct account *account = &accounts->of[user];
    struct sim_host *host = seen->message->from;
    const struct possible *possible = possible_at(accounts, host, user);
    const struct sim_cluster *cluster = accounts->console.run->cluster;

    require(accounts, possible->exists & PRESENT, host, user, "a login succeeded, although the account does not exist");
    if (request->number == DFS_MSG_LOGIN)
        require(accounts, possible->passwords >> request->password & 1, host, user, "a wrong password was accepted");
    else
        require(accounts,
                request->proof.revocations >= possible->revoked ||
                    has_inexact_dates(accounts, account, request->proof.is_of_replaced),
                host, user, "a revoked token or refresh credential was accepted");
    if (is_token)
        require(accounts, possible->scopes >> index_of(scopes, body->token.scope) & 1, host, user,
                "a token has the wrong scope");
    (void)snprintf(is_token ? account->token : account->credential,
                   is_token ? sizeof account->token : sizeof account->credential, "%.*s", (int)text.count, text.at);
    accounts->proofs[accounts->proofs_count++ % RECENT] =
        (struct proof){.hash = dfs_hash64(0, text.at, text.count),
                       .user = user,
                       .revocations = account->revocations,
                       .is_settled = account->anywhere.revoked == account->revocations,
                       .is_of_replaced = host == cluster->auth.host && host != cluster->auth_primary->host,
                       .expires_s = is_token ? body->token.expires_s : body->kept.expires_s};
}

static void check_refused(struct sim_accounts *accounts, const struct request *request, struct sim_host *host,
                          enum dfs_status status)
{
    const struct dfs_settings *settings = &accounts->console.run->cluster->options.settings;
    const struct proof *proof = &request->proof;
    const struct account *account = &accounts->of[proof->user];
    const struct possible *possible = possible_at(accounts, host, proof->user);

    if (status == DFS_UNAVAILABLE || possible->exists != PRESENT ||
        (request->number == DFS_MSG_KEEP && settings->login_lifetime_ns < (int64_t)DFS_SECONDS))
        return;
    if (status == DFS_RATE_LIMITED)
        require(accounts, accounts->failures >= (uint64_t)settings->login_rate_per_minute, host, proof->user,
                "a login was rate-limited before the number of failed logins reached login_rate");
    else if (request->number == DFS_MSG_LOGIN)
        require(accounts, possible->passwords != 1u << request->password, host, proof->user,
                "the correct password was rejected");
    else if (sim_host_wall(host) / DFS_SECONDS < proof->expires_s)
        require(accounts,
                !proof->is_settled || proof->revocations != account->revocations ||
                    has_inexact_dates(accounts, account, false),
                host, proof->user, "a valid token or refresh credential was rejected");
}

static void on_reply(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when)
{
    struct sim_accounts *accounts = state;
    const struct dfs_m_status *status = seen->number == DFS_MSG_STATUS ? seen->body : NULL;

    (void)when;
    if (seen->message->to != accounts->console.node.host || seen->body == NULL || run->settled)
        return;
    accounts->failures += status != NULL && status->status == DFS_LOGIN_FAILED;
    for (const struct request *request = accounts->requests; request < accounts->requests + RECENT; request++) {
        if (request->conn != seen->message->conn || request->proof.user == VALUES)
            continue;
        if (status != NULL)
            check_refused(accounts, request, seen->message->from, (enum dfs_status)status->status);
        else
            check_granted(accounts, request, seen);
    }
}

/* The run */

static void act(void *arg, struct sim_world *world)
{
    static const uint32_t codes[] = {DFS_AUTH_USER_SET,    DFS_AUTH_USER_SET,  DFS_AUTH_USER_REMOVE,
                                     DFS_AUTH_USER_LOGOUT, DFS_AUTH_USER_LIST, DFS_AUTH_RELOAD};
    struct sim_accounts *accounts = arg;
    struct sim_run *run = accounts->console.run;
    const uint32_t user = draw(accounts, USERS);
    const uint32_t action = draw(accounts, 16);

    if (run->over)
        return;
    if (action < sizeof codes / sizeof codes[0])
        command(accounts, run->cluster->auth_primary->host, codes[action], user);
    else if (accounts->of[user].at_primary.exists == ABSENT && action % 3 != 0)
        command(accounts, run->cluster->auth_primary->host, DFS_AUTH_USER_SET, user);
    else
        use(accounts, user);
    sim_world_call(world, sim_world_now(world) + (dfs_duration_ns)run->scenario->admin.accounts_ns, act, arg);
}

static void on_begun(struct sim_run *run, void *state)
{
    struct sim_accounts *accounts = state;

    sim_console_open(&accounts->console, run, "user", 1);
    run->cluster->auth_answered = on_changed;
    run->cluster->auth_answered_arg = accounts;
    act(accounts, run->world);
}

static void on_host(struct sim_run *run, void *state, struct sim_host *host, enum sim_host_change change)
{
    struct sim_accounts *accounts = state;

    (void)run;
    if (host == accounts->change.host && (change == SIM_HOST_CRASHED || change == SIM_HOST_STOPPED))
        accounts->change.host = NULL;
}

bool sim_accounts_may_lose(const struct sim_fault *fault)
{
    const enum sim_fault_kind kind = fault->kind;

    return kind == SIM_FAULT_START_ON || kind == SIM_FAULT_BIT_ROT || kind == SIM_FAULT_DISK_STALE ||
           kind == SIM_FAULT_DISK_MISDIRECT || kind == SIM_FAULT_DISK_VANISH;
}

static void on_fault(struct sim_run *run, void *state, size_t index, const struct sim_fault *fault,
                     struct sim_host *host, bool begins)
{
    struct sim_accounts *accounts = state;
    const enum sim_fault_kind kind = fault->kind;

    (void)index, (void)begins;
    if (kind == SIM_FAULT_PROMOTE) {
        accounts->primary = NULL;
        accounts->has_spread |= sim_host_set_count(&accounts->rolled_back) > 0;
    }
    if (host == NULL || (host != run->cluster->auth.host && host != run->cluster->auth2.host))
        return;
    if (sim_accounts_may_lose(fault)) {
        sim_host_set_add(&accounts->rolled_back, sim_host_index(host));
        accounts->has_spread |= host == run->cluster->auth_primary->host || accounts->succession != NULL;
    }
    for (uint32_t i = 0; i < USERS; i++)
        accounts->of[i].is_forgotten |= (accounts->of[i].anywhere.exists & ABSENT) != 0;
    accounts->is_misdated |= kind == SIM_FAULT_CLOCK || kind == SIM_FAULT_ROTATE_KEYS;
}

struct sim_accounts *sim_accounts_new(struct sim_run *run, const struct sim_succession *succession)
{
    static const struct sim_message_hook messages[] = {
        {DFS_MSG_LOGIN, SIM_SENT, on_request},   {DFS_MSG_LOGIN_AGAIN, SIM_SENT, on_request},
        {DFS_MSG_REFRESH, SIM_SENT, on_request}, {DFS_MSG_KEEP, SIM_SENT, on_request},
        {DFS_MSG_TOKEN, SIM_SENT, on_reply},     {DFS_MSG_KEPT, SIM_SENT, on_reply},
        {DFS_MSG_STATUS, SIM_SENT, on_reply}};
    static const struct sim_hooks hooks = {.begun = on_begun,
                                           .messages = messages,
                                           .messages_count = sizeof messages / sizeof messages[0],
                                           .host_changed = on_host,
                                           .fault = on_fault};
    struct sim_accounts *accounts = dfs_alloc_zero(sizeof *accounts);

    accounts->succession = succession;
    for (uint32_t i = 0; i < VALUES; i++)
        accounts->of[i].at_primary.exists = accounts->of[i].anywhere.exists = ABSENT;
    sim_run_listen(run, "accounts", &hooks, accounts);
    return accounts;
}

static void await_command(struct sim_accounts *accounts)
{
    for (unsigned i = 0; i < 6000 && accounts->change.host != NULL; i++)
        sim_console_sleep(&accounts->console, 10 * DFS_MILLISECONDS);
    require(accounts, accounts->change.host == NULL, accounts->change.host, accounts->change.user,
            "a command got no reply within a minute");
}

/* What each server has on its disk must match the model too. */
void sim_accounts_finish(struct sim_accounts *accounts)
{
    const struct sim_cluster *cluster = accounts->console.run->cluster;
    struct sim_host *const hosts[] = {cluster->auth.host, cluster->auth2.host};

    await_command(accounts);
    for (size_t i = 0; i < sizeof hosts / sizeof hosts[0] && hosts[i] != NULL; i++) {
        command(accounts, hosts[i], DFS_AUTH_RELOAD, 0);
        await_command(accounts);
        command(accounts, hosts[i], DFS_AUTH_USER_LIST, 0);
        await_command(accounts);
    }
}

void sim_accounts_free(struct sim_accounts *accounts)
{
    sim_console_close(&accounts->console);
    dfs_free(accounts);
}
