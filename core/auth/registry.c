/* Reads accounts, keys and rank, and changes them by commands or as the first server says. */
#include "core/auth/registry.h"

#include "core/auth/access.h"
#include "core/base/assert.h"
#include "core/base/mac.h"
#include "core/base/mem.h"
#include "core/env/derived.h"
#include "core/env/directory.h"

#include <stdio.h>
#include <string.h>

/* People and scripts type these commands one at a time. */
#define COMMANDS_MAX 256

/* Two pieces of 256 KiB for each of accounts, keys and rank, and their slack. */
#define POOL_BYTES (2 * 1024 * 1024)

/* A larger file could not be read again. The store adds a final line. */
#define ACCOUNTS_BYTES_MAX (DFS_AUTH_STORE_BYTES_MAX - 1024)

/* Tokens of the stores on the one disk. */
#define DISK_ACCOUNTS (UINT64_C(1) << 32)
#define DISK_KEYS (UINT64_C(2) << 32)
#define DISK_RANK (UINT64_C(4) << 32)
#define DISK_PRESENCE (UINT64_C(8) << 32)
#define DISK_SCRUB (UINT64_C(16) << 32) /* ORed with a store's token */

/* A first server that was heard within this time runs still. */
#define RUNS_STILL_NS (3 * DFS_SECONDS)

/* Between two tests of the disk. A failure stands for long enough that the metadata leader hands over. */
#define PROBE_EVERY_NS (60 * DFS_SECONDS)
#define PROBE_AGAIN_NS (15 * DFS_SECONDS)

/* The metadata leader connects once a second. */
#define QUIET_NS (3 * DFS_SECONDS)

/* As rank.heard_s: the copy is complete, but too old to serve logins. */
#define HEARD_LONG_AGO_S 1

/* A command that waits for the disk, with copies of its texts. Or, with `is_text`, the new text of a family. */
struct job {
    struct dfs_list link; /* registry->jobs */
    bool is_text;
    bool is_replicated; /* part of a copy from the primary */
    bool is_rewrite;    /* of a lost file; its text is made when it starts */
    bool is_order;      /* of the metadata leader; its code is PROMOTE */
    dfs_time_ns due;    /* the end of waiting for the metadata leader */
    enum dfs_auth_family family;
    struct dfs_lines text;
    uint64_t id;
    enum dfs_auth_command code;
    bool started;
    char *user;
    char *password;
    char *scope;
    uint64_t expires_s;
    char *root;
    char *gateway;
    char *key;
    char *secret;
};

static void answer(struct dfs_auth_registry *registry, uint64_t id, enum dfs_status status, const char *words)
{
    const struct dfs_auth_answer result = {.status = status, .words = words != NULL ? words : dfs_status_words(status)};

    if (id != 0 && registry->env->local != NULL)
        registry->env->local->answer(registry->env->ctx, id, &result);
}

/* Jobs -------------------------------------------------------------------------------------------------------------------- */

static char *copy_text(const char *text)
{
    if (text == NULL)
        return NULL;
    const size_t bytes = strlen(text) + 1;

    return memcpy(dfs_alloc(bytes), text, bytes);
}

static void free_secret(char *text)
{
    if (text != NULL)
        dfs_wipe(text, strlen(text));
    dfs_free(text);
}

static void job_free(struct dfs_auth_registry *registry, struct job *job)
{
    DFS_ASSERT(registry->jobs_count > 0);
    dfs_list_remove(&job->link);
    registry->jobs_count--;
    if (job->is_order)
        registry->is_obeying = false;
    dfs_free(job->user);
    free_secret(job->password);
    dfs_free(job->scope);
    dfs_free(job->root);
    dfs_free(job->gateway);
    dfs_free(job->key);
    free_secret(job->secret);
    dfs_lines_close(&job->text);
    dfs_free(job);
}

static void job_add(struct dfs_auth_registry *registry, uint64_t id, enum dfs_auth_command code,
                    const struct dfs_auth_user *user)
{
    struct job *job = dfs_alloc_zero(sizeof *job);

    job->id = id;
    job->code = code;
    job->due = dfs_time_add(registry->clock->now, DFS_AUTH_LEADER_WAIT_NS);
    if (user != NULL) {
        job->user = copy_text(user->user);
        job->password = copy_text(user->password);
        job->scope = copy_text(user->scope);
        job->expires_s = user->expires_s;
        job->root = copy_text(user->root);
        job->gateway = copy_text(user->gateway);
        job->key = copy_text(user->key);
        job->secret = copy_text(user->secret);
    }
    dfs_list_push(&registry->jobs, &job->link);
    registry->jobs_count++;
}

static struct job *job_current(struct dfs_auth_registry *registry)
{
    struct dfs_list *first = dfs_list_first(&registry->jobs);

    return first == NULL ? NULL : dfs_container_of(first, struct job, link);
}

static bool stores_idle(const struct dfs_auth_registry *registry)
{
    return registry->accounts_store.phase == DFS_AUTH_STORE_IDLE && registry->keys_store.phase == DFS_AUTH_STORE_IDLE &&
           registry->rank_store.phase == DFS_AUTH_STORE_IDLE;
}

static struct dfs_auth_store *store_of(struct dfs_auth_registry *registry, enum dfs_auth_family family)
{
    return family == DFS_AUTH_RANK   ? &registry->rank_store
           : family == DFS_AUTH_KEYS ? &registry->keys_store
                                     : &registry->accounts_store;
}

/* A time after the date of every token that the user has, even if it was issued in this second or the clock has stepped
 * back since. */
static uint64_t revocation_time_s(const struct dfs_auth_registry *registry, const char *user)
{
    const struct dfs_account *account = dfs_accounts_find(&registry->accounts, user, strlen(user));
    const uint64_t issued_s = dfs_auth_registry_not_before(registry, registry->issued_s);

    /* A new account may reuse the name of one that was just removed, and must not inherit its tokens. */
    if (account == NULL)
        return dfs_time_max(issued_s, dfs_auth_registry_not_before(registry, registry->removed_s));
    const uint64_t since_s = dfs_auth_registry_not_before(registry, account->since_s);

    return 1 + (issued_s > since_s ? issued_s : since_s);
}

/* Each of these begins a job. true: it waits for the disk. false: it was answered, and changed nothing. */

/* Writes accounts_next, unless changing it has failed. */
static bool save_accounts(struct dfs_auth_registry *registry, const struct job *job, enum dfs_status status,
                          const char *words)
{
    struct dfs_lines lines = {0};

    if (status == DFS_OK)
        dfs_accounts_write(&registry->accounts_next, &lines);
    if (lines.count > ACCOUNTS_BYTES_MAX) {
        status = DFS_TOO_LARGE;
        words = "the accounts file would exceed 32 MiB; remove unused accounts or access keys";
    }
    if (status != DFS_OK) {
        dfs_lines_close(&lines);
        dfs_accounts_close(&registry->accounts_next);
        answer(registry, job->id, status, words);
        return false;
    }
    dfs_auth_store_save(&registry->accounts_store, &lines);
    return true;
}

static bool start_user_set(struct dfs_auth_registry *registry, const struct job *job)
{
    const bool is_gateway = job->code == DFS_AUTH_GATEWAY_ADD;
    struct dfs_accounts *next = &registry->accounts_next;
    char gateway_scope[DFS_SCOPE_BYTES_MAX + 1];
    uint8_t salt[DFS_SALT_BYTES] = {0};
    enum dfs_status status = DFS_OK;
    const char *words = NULL;

    registry->env->rng->random(registry->env->ctx, DFS_RNG_KEY, salt, sizeof salt);
    dfs_accounts_copy(&registry->accounts, next);
    dfs_accounts_expire(next, job->user, dfs_auth_registry_now_s(registry));
    if (is_gateway)
        status = dfs_gateway_scope(next, job->user, job->root, job->scope, gateway_scope, &words);
    if (status == DFS_OK)
        status =
            dfs_accounts_set(next, job->user, job->password, is_gateway ? gateway_scope : job->scope, job->expires_s,
                             registry->config->scrypt_n, salt, revocation_time_s(registry, job->user), &words);
    if (status == DFS_OK && is_gateway)
        dfs_accounts_set_root(next, job->user, job->root);
    return save_accounts(registry, job, status, words);
}

static bool start_user_end(struct dfs_auth_registry *registry, const struct job *job)
{
    dfs_accounts_copy(&registry->accounts, &registry->accounts_next);
    const enum dfs_status status =
        job->code == DFS_AUTH_USER_LOGOUT
            ? dfs_accounts_logout(&registry->accounts_next, job->user, revocation_time_s(registry, job->user))
            : dfs_accounts_remove(&registry->accounts_next, job->user);

    return save_accounts(registry, job, status, "no such user");
}

static bool start_access(struct dfs_auth_registry *registry, const struct job *job)
{
    const char *words = "no such access key; see dfs-auth access list";
    struct dfs_accounts *next = &registry->accounts_next;
    enum dfs_status status = DFS_NOT_FOUND;

    dfs_accounts_copy(&registry->accounts, next);
    if (job->code == DFS_AUTH_ACCESS_ADD) {
        dfs_accounts_expire(next, job->user, dfs_auth_registry_now_s(registry));
        status = dfs_access_add(next, job->user, job->gateway, job->key, job->secret, &words);
    } else if (job->key != NULL) {
        status = dfs_accounts_remove_key(next, job->key);
    }
    return save_accounts(registry, job, status, words);
}

static bool start_rotate(struct dfs_auth_registry *registry, uint64_t id, enum dfs_auth_command code)
{
    uint8_t random[DFS_KEY_KID_RANDOM_BYTES] = {0};
    enum dfs_status status = DFS_OK;
    struct dfs_lines lines = {0};

    registry->env->rng->random(registry->env->ctx, DFS_RNG_KEY, random, sizeof random);
    dfs_signing_keys_copy(&registry->keys, &registry->keys_next);
    if (code == DFS_AUTH_KEY_REPLACE)
        dfs_signing_keys_replace(&registry->keys_next, random, dfs_auth_registry_now_s(registry));
    else
        status = dfs_signing_keys_rotate(&registry->keys_next, random, dfs_auth_registry_now_s(registry),
                                         registry->config->token_lifetime_ns / DFS_SECONDS);
    if (status != DFS_OK) {
        dfs_signing_keys_close(&registry->keys_next);
        answer(registry, id, status,
               "cannot rotate: the limit of eight signing keys is reached; wait until the tokens signed with the "
               "oldest key have expired");
        return false;
    }
    dfs_signing_keys_write(&registry->keys_next, &lines);
    dfs_auth_store_save(&registry->keys_store, &lines);
    return true;
}

static void trace_role(struct dfs_auth_registry *registry, const char *event)
{
    const struct dfs_auth_rank *rank = &registry->rank;
    const enum dfs_auth_role role = !registry->rank_known              ? DFS_AUTH_ROLE_UNKNOWN
                                    : rank->place == DFS_AUTH_FIRST    ? DFS_AUTH_ROLE_PRIMARY
                                    : rank->place == DFS_AUTH_REPLACED ? DFS_AUTH_ROLE_REPLACED
                                    : registry->is_promoting           ? DFS_AUTH_ROLE_PROMOTING
                                    : rank->heard_s == 0               ? DFS_AUTH_ROLE_COPYING
                                                                       : DFS_AUTH_ROLE_SECONDARY;

    dfs_derived_follow(registry->env, &dfs_auth_role_gate, &registry->traced_role, role, event);
}

static void save_rank(struct dfs_auth_registry *registry, struct dfs_auth_rank rank)
{
    struct dfs_lines lines = {0};

    registry->rank_next = rank;
    registry->is_promoting = rank.place == DFS_AUTH_FIRST && registry->rank.place == DFS_AUTH_FOLLOWS;
    dfs_auth_rank_write(&rank, &lines);
    dfs_auth_store_save(&registry->rank_store, &lines);
}

/* Takes effect before it is on the disk, which may be full. */
static void step_down(struct dfs_auth_registry *registry)
{
    const uint64_t edition = dfs_auth_registry_whole_edition(registry);

    registry->rank.place = DFS_AUTH_FOLLOWS;
    registry->rank.changes = dfs_auth_edition_changes(edition);
    registry->rank.heard_s = edition != 0 ? HEARD_LONG_AGO_S : 0;
    dfs_trace_note(registry->env, DFS_OK, "another auth server is now the primary; continuing as a secondary");
}

static bool start_order(struct dfs_auth_registry *registry)
{
    const struct dfs_m_auth_order *order = &registry->order;
    const bool is_deposed = !order->is_primary && order->turn >= registry->rank.turn && registry->rank.is_managed;
    const bool steps_down = registry->rank.place == DFS_AUTH_FIRST && (is_deposed || registry->is_outranked);

    if (steps_down)
        step_down(registry);
    trace_role(registry, registry->is_outranked ? "SUPERSEDED" : "auth_order");
    registry->is_outranked = false;
    struct dfs_auth_rank next = registry->rank;

    if (order->primary.port != 0) /* a server may be outranked before its first order */
        next.is_managed = order->is_managed;
    if (order->is_primary && order->recorded != 0 && order->turn > next.turn &&
        dfs_auth_registry_whole_edition(registry) >= order->recorded)
        next = (struct dfs_auth_rank){.place = DFS_AUTH_FIRST, .turn = order->turn, .is_managed = true};
    const bool probes = next.is_managed && registry->clock->now >= registry->probe_at;

    if (!steps_down && !probes && next.turn == registry->rank.turn && next.is_managed == registry->rank.is_managed)
        return false;
    save_rank(registry, next);
    trace_role(registry, "auth_order");
    return true;
}

/* An operator makes this server the first one, in place of one that is gone. */
static bool start_promote(struct dfs_auth_registry *registry, const struct job *job)
{
    const struct dfs_auth_rank *rank = &registry->rank;
    const uint64_t now_s = dfs_auth_registry_now_s(registry);

    if (rank->place == DFS_AUTH_FIRST) {
        answer(registry, job->id, DFS_OK, NULL);
        return false;
    }
    if (rank->is_managed) {
        answer(registry, job->id, DFS_REFUSED,
               "cannot promote this auth server by hand: the metadata leader chooses the primary; see dfs status");
        return false;
    }
    if (rank->heard_s == 0 || !registry->accounts_loaded || !registry->keys_loaded) {
        answer(registry, job->id, DFS_REFUSED,
               "cannot promote this auth server: it has not yet copied all accounts and keys from the primary");
        return false;
    }
    if (registry->clock->mono - registry->heard_at < RUNS_STILL_NS) {
        answer(registry, job->id, DFS_REFUSED,
               "cannot promote this server while the primary auth server is running; stop the primary so that no "
               "change is lost, then retry in a few seconds");
        return false;
    }
    save_rank(registry,
              (struct dfs_auth_rank){.place = DFS_AUTH_FIRST, .turn = now_s > rank->turn ? now_s : rank->turn + 1});
    trace_role(registry, "command");
    return true;
}

static void text_ended(struct dfs_auth_registry *registry, enum dfs_status status)
{
    DFS_ASSERT(registry->texts > 0);
    registry->texts--;
    if (status != DFS_OK)
        registry->texts_failure = status;
}

/* Reads the text as after a start, and writes it as it is: a newer first server may say more in it than this one understands. */
static bool start_text(struct dfs_auth_registry *registry, struct job *job)
{
    enum dfs_status status = DFS_OK;
    struct dfs_lines copy = {0}; /* for the readers, which write into the text */

    if (job->is_rewrite && job->family == DFS_AUTH_ACCOUNTS) {
        dfs_accounts_write(&registry->accounts, &job->text);
    } else if (job->is_rewrite && job->family == DFS_AUTH_KEYS) {
        dfs_signing_keys_write(&registry->keys, &job->text);
    } else if (job->is_rewrite) {
        dfs_auth_rank_write(&registry->rank, &job->text);
    } else if (registry->rank.place == DFS_AUTH_FIRST) { /* made so while the text waited */
        text_ended(registry, DFS_REFUSED);
        return false;
    }
    if (job->is_replicated && registry->texts_failure != DFS_OK) {
        text_ended(registry, registry->texts_failure);
        return false;
    }
    dfs_lines_add(&copy, "", 1);
    copy.count = 0;
    dfs_lines_add(&copy, job->text.text, job->text.count);
    if (job->family == DFS_AUTH_ACCOUNTS)
        status = dfs_accounts_read(copy.text, copy.count, &registry->accounts_next);
    else if (job->family == DFS_AUTH_KEYS)
        status = dfs_signing_keys_read(copy.text, copy.count, &registry->keys_next);
    else
        status = dfs_auth_rank_read(copy.text, copy.count, &registry->rank_next);
    if (status == DFS_OK && job->family == DFS_AUTH_KEYS && registry->keys_next.count == 0)
        status = DFS_BAD_CONFIG;
    dfs_lines_close(&copy);
    if (status != DFS_OK) {
        text_ended(registry, status);
        return false;
    }
    if (job->family == DFS_AUTH_RANK) {
        registry->rank_next.is_managed = registry->rank.is_managed; /* an order may have overtaken the text */
        save_rank(registry, registry->rank_next);
    } else {
        dfs_auth_store_save(store_of(registry, job->family), &job->text);
    }
    return true;
}

static bool job_start(struct dfs_auth_registry *registry, struct job *job)
{
    if (job->is_text)
        return start_text(registry, job);
    switch (job->code) {
    case DFS_AUTH_RELOAD:
        dfs_auth_registry_load(registry);
        return true;
    case DFS_AUTH_USER_SET:
    case DFS_AUTH_GATEWAY_ADD:
        return start_user_set(registry, job);
    case DFS_AUTH_ACCESS_ADD:
    case DFS_AUTH_ACCESS_REMOVE:
        return start_access(registry, job);
    case DFS_AUTH_USER_REMOVE:
    case DFS_AUTH_USER_LOGOUT:
        return start_user_end(registry, job);
    case DFS_AUTH_KEY_ROTATE:
    case DFS_AUTH_KEY_REPLACE:
        return start_rotate(registry, job->id, job->code);
    case DFS_AUTH_PROMOTE:
        return job->is_order ? start_order(registry) : start_promote(registry, job);
    case DFS_AUTH_USER_LIST: /* needs no disk */
    case DFS_AUTH_ACCESS_LIST:
    case DFS_AUTH_STOP:
        break;
    }
    dfs_unreachable("unexpected account or key command");
}

static bool is_change(const struct job *job)
{
    return !job->is_text && job->code != DFS_AUTH_RELOAD && job->code != DFS_AUTH_PROMOTE;
}

/* Why the metadata leader would not record a change now; NULL: it would, or need not. */
static const char *not_confirmed(const struct dfs_auth_registry *registry, const struct job *job)
{
    const struct dfs_m_auth_order *order = &registry->order;

    if (!is_change(job) || !registry->rank.is_managed)
        return NULL;
    if (registry->config->only_commands)
        return "nothing was changed: dfs-auth is not running, and another control host may have become the primary; "
               "start it, or see dfs control list";
    if (!order->is_primary || registry->clock->mono >= registry->lease_until)
        return "nothing was changed: no metadata leader confirms that this auth server is still the primary; see "
               "dfs status";
    if (order->has_wrong_clock)
        return "nothing was changed: this host's clock is wrong; see dfs status";
    return order->recorded > dfs_auth_registry_edition(registry)
               ? "nothing was changed: this auth server has lost acknowledged changes; see dfs status"
               : NULL;
}

/* Why accounts and keys are not changed here; NULL: they are, or the command changes none. */
static const char *not_here(const struct dfs_auth_registry *registry, const struct job *job)
{
    if (!is_change(job))
        return NULL;
    return registry->rank.place == DFS_AUTH_FOLLOWS ? registry->elsewhere
           : registry->rank.place == DFS_AUTH_REPLACED
               ? "another auth server was promoted to primary; change accounts and keys there"
               : NULL;
}

/* Without its rank, a secondary would pass for the primary. */
static bool is_loaded(const struct dfs_auth_registry *registry)
{
    return registry->accounts_loaded && registry->keys_loaded && registry->rank_known;
}

/* Starts the next job that needs the disk, when the disk is free. Answers a stop when no job is left. */
static void jobs_go_on(struct dfs_auth_registry *registry)
{
    const char *words;
    struct job *job;

    while (stores_idle(registry) && (job = job_current(registry)) != NULL) {
        /* Before everything is read, nothing may be written. After a failed load only another load helps. */
        if (registry->rank_known && (words = not_here(registry, job)) != NULL) {
            answer(registry, job->id, DFS_DENIED, words);
        } else if (!is_loaded(registry) && !job->is_text && job->code != DFS_AUTH_RELOAD &&
                   !(job->code == DFS_AUTH_PROMOTE && registry->rank_known)) {
            if (registry->failure == NULL)
                return;
            answer(registry, job->id, DFS_IO, registry->failure);
        } else if ((words = not_confirmed(registry, job)) != NULL) {
            if (registry->clock->now < job->due && !registry->stopping && !registry->config->only_commands)
                return;
            answer(registry, job->id, DFS_UNAVAILABLE, words);
        } else if (job_start(registry, job)) {
            job->started = true;
            return;
        }
        job_free(registry, job);
    }
    if (registry->stopping && registry->stop_command != 0 && stores_idle(registry)) {
        const uint64_t id = registry->stop_command;

        registry->stop_command = 0;
        answer(registry, id, DFS_OK, NULL);
    }
}

static void job_end(struct dfs_auth_registry *registry, enum dfs_status status, const char *words)
{
    struct job *job = job_current(registry);

    if (job != NULL) {
        answer(registry, job->id, status, words);
        job_free(registry, job);
    }
}

/* The verifier --------------------------------------------------------------------------------------------------------------- */

bool dfs_auth_registry_key_is_live(const struct dfs_auth_registry *registry, const struct dfs_signing_key *key)
{
    return dfs_signing_key_is_live(key, dfs_auth_registry_now_s(registry),
                                   registry->config->token_lifetime_ns / DFS_SECONDS);
}

/* Gives the verifier the public keys that are live now. Costs nothing when they are the same as before. */
static void set_verifier_keys(struct dfs_auth_registry *registry)
{
    struct dfs_token_public_key keys[DFS_TOKEN_KEYS_MAX];
    size_t count = 0;

    for (size_t i = 0; i < registry->keys.count; i++) {
        const struct dfs_signing_key *key = &registry->keys.all[i];

        if (!dfs_auth_registry_key_is_live(registry, key))
            continue;
        keys[count++] = (struct dfs_token_public_key){.kid = key->kid,
                                                      .kid_bytes = strlen(key->kid),
                                                      .pem = key->public_pem,
                                                      .pem_bytes = strlen(key->public_pem)};
    }
    /* They were derived from private keys on P-256, which the verifier takes. */
    DFS_ASSERT(dfs_verifier_set_keys(registry->verifier, keys, count) == DFS_OK);
}

enum dfs_status dfs_auth_registry_check_token(struct dfs_auth_registry *registry, const char *token, size_t count,
                                              dfs_duration_ns late, const uint8_t bearer[DFS_FINGERPRINT_BYTES],
                                              struct dfs_claims *ret_claims)
{
    DFS_ASSERT(dfs_auth_registry_is_ready(registry));
    set_verifier_keys(registry); /* a key may have ended by the clock since the last token */
    return dfs_verifier_check(registry->verifier, token, count, registry->clock->wall, late, bearer, ret_claims, NULL);
}

/* Load ---------------------------------------------------------------------------------------------------------------------- */

void dfs_auth_registry_load(struct dfs_auth_registry *registry)
{
    registry->failure = NULL;
    registry->rank_store.status = DFS_OK; /* a damaged rank file may have been removed */
    dfs_auth_store_load(&registry->accounts_store);
    dfs_auth_store_load(&registry->keys_store);
}

static void cannot_read(struct dfs_auth_registry *registry, const char *words)
{
    registry->failure = words;
    dfs_trace_note(registry->env, DFS_IO, words);
}

static void accounts_read(struct dfs_auth_registry *registry, enum dfs_auth_store_outcome outcome)
{
    static const char damaged[] = "all accounts-* files in the auth server's data directory are corrupt; restore one "
                                  "from a backup, then reload dfs-auth";
    struct dfs_accounts accounts = {0};

    if (outcome == DFS_AUTH_STORE_NONE && registry->accounts.count > 0)
        outcome = DFS_AUTH_STORE_FAILED; /* the disk may not be mounted: the accounts in memory stay */
    if (outcome == DFS_AUTH_STORE_LOADED) {
        struct dfs_lines *lines = &registry->accounts_store.lines;
        const enum dfs_status status = dfs_accounts_read(lines->text, lines->count, &accounts);

        dfs_lines_close(lines);
        if (status != DFS_OK)
            outcome = DFS_AUTH_STORE_FAILED;
    }
    if (outcome == DFS_AUTH_STORE_FAILED) {
        cannot_read(registry, damaged);
        return;
    }
    dfs_accounts_close(&registry->accounts);
    registry->accounts = accounts;
    registry->accounts_loaded = true;
}

/* Auth does not serve the directory of another server, nor an empty one that may be a disk which is not mounted: all logins would fail, and files would
 * be written where they do not belong. */
static void refuse_directory(struct dfs_auth_registry *registry, enum dfs_status status, const char *words)
{
    registry->refused = status;
    (void)snprintf(registry->refused_words, sizeof registry->refused_words, "%s", words);
    registry->failure = registry->refused_words;
    dfs_trace_note(registry->env, status, registry->refused_words);
}

/* Looks at the first listing: whose directory is it? */
static void judge_directory(struct dfs_auth_registry *registry, const struct dfs_disk_done *done)
{
    const enum dfs_role role = dfs_directory_role(done->entries, done->count, DFS_ROLE_AUTH);
    char words[DFS_WORDS_BYTES_MAX];

    if (role == DFS_ROLE_META || role == DFS_ROLE_DATA) {
        dfs_directory_other(role, DFS_ROLE_AUTH, words);
        refuse_directory(registry, DFS_WRONG_CLUSTER, words);
    } else if (role == DFS_ROLE_NONE && !registry->config->fresh_store && !registry->config->follows) {
        refuse_directory(registry, DFS_BAD_CONFIG,
                         "no accounts found in the data directory; mount the disk if it is unmounted. For a new "
                         "cluster only: create the first account with dfs-auth user add, or start once with "
                         "--fresh-store");
    }
}

/* The first start makes a key. It signs only when it is on the disk. */
static void make_first_key(struct dfs_auth_registry *registry)
{
    job_add(registry, 0, DFS_AUTH_KEY_ROTATE, NULL);
    struct dfs_list *last = registry->jobs.prev;

    dfs_list_remove(last);
    dfs_list_push_front(&registry->jobs, last);
    if (!start_rotate(registry, 0, DFS_AUTH_KEY_ROTATE))
        dfs_unreachable("cannot create the first signing key");
    job_current(registry)->started = true;
}

static void keys_read(struct dfs_auth_registry *registry, enum dfs_auth_store_outcome outcome)
{
    static const char damaged[] = "all keys-* files in the auth server's data directory are corrupt; restore one from "
                                  "a backup, then reload dfs-auth";
    struct dfs_signing_keys keys = {.count = 0};

    if (outcome == DFS_AUTH_STORE_NONE) {
        if (!registry->keys_loaded)
            return; /* load_ended makes the first key */
        outcome = DFS_AUTH_STORE_FAILED;
    } else if (outcome == DFS_AUTH_STORE_LOADED) {
        struct dfs_lines *lines = &registry->keys_store.lines;
        const enum dfs_status status = dfs_signing_keys_read(lines->text, lines->count, &keys);

        dfs_lines_close(lines);
        if (status != DFS_OK || keys.count == 0)
            outcome = DFS_AUTH_STORE_FAILED;
    }
    if (outcome == DFS_AUTH_STORE_FAILED) {
        dfs_signing_keys_close(&keys);
        cannot_read(registry, damaged);
        return;
    }
    dfs_signing_keys_close(&registry->keys);
    registry->keys = keys;
    registry->keys_loaded = true;
    set_verifier_keys(registry);
}

static bool has_rank(const struct dfs_disk_done *done)
{
    for (uint64_t i = 0; i < done->count; i++)
        if (strncmp(done->entries[i].name, "rank-", strlen("rank-")) == 0)
            return true;
    return false;
}

static void rank_read(struct dfs_auth_registry *registry, enum dfs_auth_store_outcome outcome)
{
    struct dfs_lines *lines = &registry->rank_store.lines;

    if (outcome == DFS_AUTH_STORE_NONE)
        return; /* only the temporary file of a first one */
    if (outcome == DFS_AUTH_STORE_LOADED && dfs_auth_rank_read(lines->text, lines->count, &registry->rank) != DFS_OK)
        outcome = DFS_AUTH_STORE_FAILED;
    dfs_lines_close(lines);
    if (outcome == DFS_AUTH_STORE_FAILED) {
        registry->rank_store.status = DFS_IO;
        cannot_read(registry,
                    "all rank-* files, which record whether this auth server is the primary, are corrupt; restore one "
                    "from a backup, or remove them if this server is the primary; then reload dfs-auth");
    }
    registry->heard_at = registry->clock->mono;
}

/* The disk has said what this server was, and the configuration says what it is to be. */
static void settle_rank(struct dfs_auth_registry *registry)
{
    struct dfs_auth_rank *rank = &registry->rank;
    const bool follows = registry->config->follows;

    registry->rank_known = true;
    if (rank->is_managed) { /* the configuration may lag behind the orders */
        registry->order_at = registry->clock->mono;
        registry->quiet_until = dfs_time_add(registry->clock->now, QUIET_NS);
        registry->probe_at = dfs_time_add(registry->clock->now, PROBE_AGAIN_NS);
        return;
    }
    if (follows && (registry->rank_store.version == 0 || rank->place == DFS_AUTH_REPLACED)) {
        /* Its own accounts and keys count as an old copy. */
        rank->place = DFS_AUTH_FOLLOWS;
        rank->changes = registry->accounts_store.version + registry->keys_store.version;
        rank->heard_s = 0;
    } else if (!follows && !registry->config->only_commands && rank->place == DFS_AUTH_FOLLOWS) {
        refuse_directory(registry, DFS_BAD_CONFIG,
                         "the data directory belongs to a secondary auth server; set \"follow\" to the address "
                         "of the primary");
    } else if (!follows && !registry->config->only_commands && rank->place == DFS_AUTH_REPLACED) {
        refuse_directory(
            registry, DFS_BAD_CONFIG,
            "another auth server has replaced this one as primary; set \"follow\" to the new primary's address");
    }
}

/* All stores have been read, or cannot be. */
static void load_ended(struct dfs_auth_registry *registry)
{
    if (!registry->rank_known && registry->rank_store.status == DFS_OK)
        settle_rank(registry); /* damaged accounts of a server that follows are replaced by those of the first */
    trace_role(registry, "load");
    if (registry->failure == NULL && !registry->keys_loaded && registry->rank.place == DFS_AUTH_FIRST) {
        make_first_key(registry);
        return;
    }
    struct job *job = job_current(registry);

    if (job != NULL && job->started && !job->is_text && job->code == DFS_AUTH_RELOAD)
        job_end(registry, registry->failure == NULL ? DFS_OK : DFS_IO, registry->failure);
}

/* Save ---------------------------------------------------------------------------------------------------------------------- */

/* Commands come from operators on auth's own host. */
static void audit(const struct dfs_auth_registry *registry, const struct job *job)
{
    char key[DFS_ACCESS_KEY_BYTES_MAX + sizeof " of " + DFS_USER_BYTES_MAX];
    const char *object = job->user;
    const char *what = NULL;

    switch (job->code) {
    case DFS_AUTH_GATEWAY_ADD:
        what = "gateway added";
        break;
    case DFS_AUTH_ACCESS_ADD:
        what = "access key added";
        (void)snprintf(key, sizeof key, "%s of %s", job->key, job->user);
        object = key;
        break;
    case DFS_AUTH_ACCESS_REMOVE:
        what = "access key removed";
        object = job->key;
        break;
    case DFS_AUTH_USER_SET:
        what = "account set";
        break;
    case DFS_AUTH_USER_REMOVE:
        what = "account removed";
        break;
    case DFS_AUTH_USER_LOGOUT:
        what = "logins ended";
        break;
    case DFS_AUTH_KEY_ROTATE:
        what = "signing key rotated";
        break;
    case DFS_AUTH_KEY_REPLACE:
        what = "signing keys replaced";
        break;
    case DFS_AUTH_PROMOTE:
        if (registry->rank_next.turn == registry->rank.turn)
            return;
        what = "made the first auth server";
        break;
    case DFS_AUTH_RELOAD:
    case DFS_AUTH_USER_LIST:
    case DFS_AUTH_ACCESS_LIST:
    case DFS_AUTH_STOP:
        return;
    }
    dfs_trace_audit(registry->env, DFS_OK, what, NULL, job->is_order ? DFS_AUTH_BY_LEADER : "the control socket",
                    object);
}

static void end_replaced(struct dfs_auth_registry *registry)
{
    refuse_directory(registry, DFS_SUPERSEDED,
                     "another auth server has replaced this one as primary; set \"follow\" to the new primary's "
                     "address and restart this server");
}

static void rank_saved(struct dfs_auth_registry *registry)
{
    struct dfs_auth_rank next = registry->rank_next;

    if (registry->rank.place == DFS_AUTH_REPLACED) {
        end_replaced(registry);
        return;
    }
    /* The first server may have answered while this was written. */
    if (next.place == DFS_AUTH_FOLLOWS && next.heard_s < registry->rank.heard_s)
        next.heard_s = registry->rank.heard_s;
    registry->rank = next;
    registry->is_promoting = false;
    trace_role(registry, "disk");
}

static void saved(struct dfs_auth_registry *registry, enum dfs_auth_family family)
{
    struct job *job = job_current(registry);

    DFS_ASSERT(job != NULL);
    if (job->is_text)
        text_ended(registry, DFS_OK);
    else
        audit(registry, job);
    registry->counters->saves++;
    registry->cannot_write = false;
    registry->probe_at = dfs_time_add(registry->clock->now, PROBE_EVERY_NS);
    if (family == DFS_AUTH_RANK) {
        rank_saved(registry);
    } else if (family == DFS_AUTH_KEYS) {
        dfs_signing_keys_close(&registry->keys);
        registry->keys = registry->keys_next;
        registry->keys_next = (struct dfs_signing_keys){.count = 0};
        registry->keys_loaded = true;
        set_verifier_keys(registry);
    } else {
        if (job->code == DFS_AUTH_USER_REMOVE)
            registry->removed_s = dfs_time_max(dfs_auth_registry_not_before(registry, registry->removed_s),
                                               revocation_time_s(registry, job->user));
        dfs_accounts_close(&registry->accounts);
        registry->accounts = registry->accounts_next;
        registry->accounts_next = (struct dfs_accounts){0};
        registry->accounts_loaded = true;
    }
    if (job->id != 0 && registry->holds != NULL && registry->holds(registry->holds_ctx, job->id))
        job->id = 0;
    job_end(registry, DFS_OK, NULL);
}

void dfs_auth_registry_done(struct dfs_auth_registry *registry, uint64_t command, enum dfs_status status,
                            const char *words)
{
    answer(registry, command, status, words);
}

static void save_failed(struct dfs_auth_registry *registry, enum dfs_status status)
{
    static const char raced[] =
        "nothing was changed: another process modified the accounts or keys at the same time; retry the command";
    static const char unwritable[] = "cannot write to this auth server's disk; dfs control list will shortly name "
                                     "another primary, if one can take over; repeat the command there";

    registry->counters->saves_failed++;
    registry->is_promoting = false;
    trace_role(registry, "error");
    registry->cannot_write = status != DFS_EXISTS;
    registry->probe_at = dfs_time_add(registry->clock->now, PROBE_AGAIN_NS);
    dfs_accounts_close(&registry->accounts_next);
    dfs_signing_keys_close(&registry->keys_next);
    dfs_trace_note(registry->env, status, "cannot write accounts or keys; check the auth server's disk");
    if (registry->rank.place == DFS_AUTH_REPLACED)
        end_replaced(registry);
    if (job_current(registry) != NULL && job_current(registry)->is_text) {
        text_ended(registry, status);
        job_end(registry, status, NULL);
        return;
    }
    if (!registry->keys_loaded)
        cannot_read(registry,
                    "cannot write the first signing key; free some space or repair the auth server's disk, then reload "
                    "dfs-auth");
    if (status == DFS_EXISTS) {
        job_end(registry, status, raced);
        job_add(registry, 0, DFS_AUTH_RELOAD, NULL);
    } else {
        job_end(registry, status, registry->rank.is_managed ? unwritable : NULL);
    }
}

static struct job *text_job_add(struct dfs_auth_registry *registry, enum dfs_auth_family family)
{
    job_add(registry, 0, DFS_AUTH_RELOAD, NULL);
    struct job *job = dfs_container_of(registry->jobs.prev, struct job, link);

    job->is_text = true;
    job->family = family;
    registry->texts++;
    return job;
}

/* The next start could not read deleted or corrupt files, so they are written again while memory still has them. */
static void on_presence(struct dfs_auth_registry *registry, const struct dfs_disk_done *done)
{
    registry->presence_at = dfs_time_add(registry->clock->now, registry->config->presence_ns);
    /* A rewrite raises the edition, which must not hide that acknowledged changes are missing. */
    if (done->status != DFS_OK || registry->jobs_count > 0 || !dfs_auth_registry_is_ready(registry) ||
        (registry->rank.place == DFS_AUTH_FIRST && registry->order.recorded > dfs_auth_registry_edition(registry)))
        return;
    for (int family = 0; family < DFS_AUTH_FAMILY_COUNT; family++) {
        struct dfs_auth_store *store = store_of(registry, (enum dfs_auth_family)family);

        if (!dfs_auth_store_is_lost(store, done)) {
            dfs_auth_store_scrub(store, store->token_base | DISK_SCRUB);
            continue;
        }
        text_job_add(registry, (enum dfs_auth_family)family)->is_rewrite = true;
        dfs_trace_note(registry->env, DFS_IO,
                       "a file in the auth server's directory was deleted or is corrupt; recreating it from memory");
    }
    jobs_go_on(registry);
}

static dfs_time_ns step_presence(struct dfs_auth_registry *registry)
{
    if (registry->config->presence_ns == 0 || registry->config->only_commands || !dfs_auth_registry_is_ready(registry))
        return DFS_NEVER;
    if (registry->clock->now >= registry->presence_at) {
        registry->presence_at = DFS_NEVER;
        registry->env->disk->submit(registry->env->ctx,
                                    &(struct dfs_disk_op){.verb = DFS_DISK_LIST, .token = DISK_PRESENCE});
    }
    return registry->presence_at;
}

void dfs_auth_registry_on_disk(struct dfs_auth_registry *registry, const struct dfs_disk_done *done)
{
    const enum dfs_auth_family family = (done->token & DISK_KEYS) != 0   ? DFS_AUTH_KEYS
                                        : (done->token & DISK_RANK) != 0 ? DFS_AUTH_RANK
                                                                         : DFS_AUTH_ACCOUNTS;
    struct dfs_auth_store *store = store_of(registry, family);
    const bool loading = store->phase == DFS_AUTH_STORE_LISTING || store->phase == DFS_AUTH_STORE_READING;

    if (done->token == DISK_ACCOUNTS || done->token == DISK_KEYS || done->token == DISK_RANK)
        return; /* a removal, whose end changes nothing */
    if (done->token == DISK_PRESENCE) {
        on_presence(registry, done);
        return;
    }
    if ((done->token & DISK_SCRUB) != 0) {
        dfs_auth_store_on_scrub(store, done);
        return;
    }
    if (store->phase == DFS_AUTH_STORE_LISTING && done->status == DFS_OK && !registry->keys_loaded &&
        registry->refused == DFS_OK)
        judge_directory(registry, done);
    if (registry->refused != DFS_OK)
        return;
    /* Most clusters have one auth server, and no such file. */
    if (family == DFS_AUTH_ACCOUNTS && store->phase == DFS_AUTH_STORE_LISTING && done->status == DFS_OK &&
        !registry->rank_known && registry->rank_store.phase == DFS_AUTH_STORE_IDLE && has_rank(done))
        dfs_auth_store_load(&registry->rank_store);
    const enum dfs_auth_store_outcome outcome = dfs_auth_store_step(store, done);

    if (outcome == DFS_AUTH_STORE_BUSY)
        return;
    if (loading && store->status == DFS_WRONG_CLUSTER && !registry->keys_loaded) {
        refuse_directory(registry, DFS_WRONG_CLUSTER,
                         "the accounts in the data directory belong to another cluster; check \"data_dir\"");
        return;
    }
    if (loading) {
        if (family == DFS_AUTH_KEYS)
            keys_read(registry, outcome);
        else if (family == DFS_AUTH_RANK)
            rank_read(registry, outcome);
        else
            accounts_read(registry, outcome);
        if (stores_idle(registry))
            load_ended(registry);
    } else if (outcome == DFS_AUTH_STORE_SAVED) {
        saved(registry, family);
    } else {
        save_failed(registry, store->status);
    }
    jobs_go_on(registry);
}

/* Following, and being followed -------------------------------------------------------------------------------------------------- */

static void name_primary(struct dfs_auth_registry *registry, const char *name)
{
    (void)snprintf(registry->elsewhere, sizeof registry->elsewhere,
                   "this auth server is a secondary of %.150s; change accounts and keys there",
                   name[0] != '\0' ? name : "another server");
}

static void queue_text(struct dfs_auth_registry *registry, enum dfs_auth_family family, struct dfs_lines *take_text,
                       bool is_replicated)
{
    struct job *job = text_job_add(registry, family);

    job->is_replicated = is_replicated;
    job->text = *take_text;
    *take_text = (struct dfs_lines){0};
    jobs_go_on(registry);
}

void dfs_auth_registry_write(struct dfs_auth_registry *registry, enum dfs_auth_family family,
                             struct dfs_lines *take_text)
{
    queue_text(registry, family, take_text, true);
}

void dfs_auth_registry_write_rank(struct dfs_auth_registry *registry, const struct dfs_auth_rank *rank)
{
    struct dfs_lines lines = {0};

    dfs_auth_rank_write(rank, &lines);
    queue_text(registry, DFS_AUTH_RANK, &lines, false);
}

uint64_t dfs_auth_registry_edition(const struct dfs_auth_registry *registry)
{
    const struct dfs_auth_rank *rank = &registry->rank;

    return dfs_auth_edition(rank->turn, rank->place == DFS_AUTH_FOLLOWS
                                            ? rank->changes
                                            : registry->accounts_store.version + registry->keys_store.version);
}

uint64_t dfs_auth_registry_whole_edition(const struct dfs_auth_registry *registry)
{
    return is_loaded(registry) && (registry->rank.place == DFS_AUTH_FIRST || registry->rank.heard_s != 0)
               ? dfs_auth_registry_edition(registry)
               : 0;
}

void dfs_auth_registry_heard(struct dfs_auth_registry *registry, dfs_time_ns mono, dfs_wall_ns wall)
{
    registry->heard_at = mono;
    registry->rank.heard_s = wall / DFS_SECONDS;
    trace_role(registry, "synced");
}

dfs_duration_ns dfs_auth_registry_alone_ns(const struct dfs_auth_registry *registry)
{
    const struct dfs_auth_clock *clock = registry->clock;
    const dfs_wall_ns heard = registry->rank.heard_s * DFS_SECONDS;

    if (registry->rank.place == DFS_AUTH_FIRST)
        return 0;
    if (registry->rank.place == DFS_AUTH_REPLACED || heard == 0)
        return DFS_NEVER;
    /* The wall clock counts across restarts, and may be set back. The other one is never set, and begins anew. */
    const dfs_duration_ns by_wall = clock->wall > heard ? clock->wall - heard : 0;
    const dfs_duration_ns by_mono = clock->mono - registry->heard_at;

    return by_wall > by_mono ? by_wall : by_mono;
}

bool dfs_auth_registry_is_cut_off(const struct dfs_auth_registry *registry)
{
    return registry->rank.place == DFS_AUTH_FIRST && registry->rank.is_managed &&
           registry->clock->mono - registry->order_at >
               dfs_time_max(registry->config->follow_limit_ns, DFS_AUTH_LEASE_NS);
}

const char *dfs_auth_registry_keys_refusal(const struct dfs_auth_registry *registry)
{
    static const char no_copy[] = "this secondary auth server has not yet copied all accounts from the primary";
    const dfs_duration_ns alone_ns = dfs_auth_registry_alone_ns(registry);

    if (!dfs_auth_registry_is_ready(registry))
        return registry->failure != NULL                  ? registry->failure
               : registry->rank.place == DFS_AUTH_FOLLOWS ? no_copy
                                                          : "the auth server is loading its accounts; try again";

    if (registry->clock->now < registry->quiet_until && !registry->config->only_commands)
        return "the auth server is checking whether its accounts are current; try again";
    /* Without a lease there may be no leader, and none can start without the keys. */
    if (dfs_auth_registry_edition(registry) < registry->order.recorded && registry->clock->mono < registry->lease_until)
        return "this auth server lacks the latest account changes; see dfs status";
    if (dfs_auth_registry_is_cut_off(registry))
        return "this auth server has had no contact with the metadata leader for longer than follow_limit, and may no "
               "longer be the primary; check the control hosts";
    if (alone_ns <= registry->config->follow_limit_ns || registry->rank.place == DFS_AUTH_FIRST)
        return NULL;
    return alone_ns == DFS_NEVER || registry->rank.heard_s == HEARD_LONG_AGO_S ? no_copy
           : registry->rank.is_managed
               ? "this secondary auth server has had no contact with the primary for longer than follow_limit; "
                 "start the primary, or remove its host with: dfs control remove NAME"
               : "this secondary auth server has had no contact with the primary for longer than follow_limit; "
                 "start the primary, or promote this server with: dfs-auth promote";
}

const char *dfs_auth_registry_refusal(const struct dfs_auth_registry *registry)
{
    const char *refusal = dfs_auth_registry_keys_refusal(registry);
    const bool is_managed = registry->rank.is_managed || registry->order.is_managed; /* its disk may be full */

    if (refusal != NULL || !is_managed || registry->config->only_commands)
        return refusal;
    if (registry->order.has_wrong_clock)
        return "this auth server's clock differs from those of the other control hosts; see dfs status";
    return registry->clock->mono < registry->lease_until
               ? NULL
               : "no metadata leader confirms that this auth server's accounts are current; on a control host, run: "
                 "dfs status --config-dir /etc/dfs";
}

/* It overtakes the changes that wait for it. */
static void queue_order(struct dfs_auth_registry *registry)
{
    if (registry->is_obeying)
        return;
    struct job *running = job_current(registry);

    job_add(registry, 0, DFS_AUTH_PROMOTE, NULL);
    struct job *job = dfs_container_of(registry->jobs.prev, struct job, link);

    job->is_order = true;
    registry->is_obeying = true;
    dfs_list_remove(&job->link);
    dfs_list_push_front(running != NULL && running->started ? &running->link : &registry->jobs, &job->link);
    jobs_go_on(registry);
}

void dfs_auth_registry_obey(struct dfs_auth_registry *registry, const struct dfs_m_auth_order *order,
                            dfs_time_ns asked_at)
{
    DFS_ASSERT(registry->rank_known);
    registry->order = *order;
    registry->order.name = (struct dfs_text){0};
    registry->order_at = registry->clock->mono;
    registry->lease_until = dfs_time_add(asked_at, DFS_AUTH_LEASE_NS);
    registry->quiet_until = 0;
    if (!order->is_primary && (order->is_managed || registry->rank.is_managed)) {
        registry->primary = order->primary;
        (void)snprintf(registry->primary_name, sizeof registry->primary_name, "%.*s", (int)order->name.count,
                       order->name.at);
        name_primary(registry, registry->primary_name);
    }
    queue_order(registry);
}

static dfs_time_ns step_orders(struct dfs_auth_registry *registry)
{
    if (!registry->rank.is_managed)
        return DFS_NEVER;
    jobs_go_on(registry);
    const struct job *job = job_current(registry);
    const dfs_time_ns now = registry->clock->now;
    const dfs_time_ns mono = registry->clock->mono;
    /* dfs_auth_serves judges by the time of the last step. */
    const dfs_time_ns lease_due = registry->lease_until > mono ? now + (registry->lease_until - mono) : DFS_NEVER;

    return dfs_time_min(job != NULL && job->due > now ? job->due : DFS_NEVER,
                        registry->quiet_until > now ? registry->quiet_until : lease_due);
}

dfs_time_ns dfs_auth_registry_step(struct dfs_auth_registry *registry)
{
    const dfs_time_ns due = step_orders(registry);

    return dfs_time_min(due, step_presence(registry));
}

void dfs_auth_registry_replaced(struct dfs_auth_registry *registry)
{
    if (registry->rank.is_managed) {
        registry->is_outranked = true;
        queue_order(registry);
        return;
    }
    if (registry->rank.place == DFS_AUTH_REPLACED)
        return;
    registry->rank.place = DFS_AUTH_REPLACED;
    trace_role(registry, "SUPERSEDED");
    dfs_auth_registry_write_rank(registry, &registry->rank);
}

/* Commands ------------------------------------------------------------------------------------------------------------------ */

/* Lists the accounts, or their access keys. */
static void list_users(struct dfs_auth_registry *registry, uint64_t id, bool lists_keys)
{
    struct dfs_auth_user *users =
        dfs_alloc_zero_array(registry->accounts.count * (lists_keys ? DFS_ACCESS_KEYS_MAX : 1), sizeof *users);
    struct dfs_auth_answer result = {.status = DFS_OK, .words = dfs_status_words(DFS_OK), .users = users};

    for (size_t i = 0; i < registry->accounts.count; i++) {
        const struct dfs_account *account = &registry->accounts.all[i];
        struct dfs_auth_user user = {
            .user = account->user, .scope = account->scope, .expires_s = account->expires_s, .root = account->root};

        if (dfs_account_has_expired(account, dfs_auth_registry_now_s(registry)))
            continue;
        if (!lists_keys)
            users[result.users_count++] = user;
        for (size_t k = 0; lists_keys && k < account->access_count; k++) {
            user.key = account->access[k].id;
            user.gateway = account->access[k].gateway;
            users[result.users_count++] = user;
        }
    }
    if (id != 0 && registry->env->local != NULL)
        registry->env->local->answer(registry->env->ctx, id, &result);
    dfs_free(users);
}

void dfs_auth_registry_on_command(struct dfs_auth_registry *registry, uint64_t id, uint32_t code, const void *argument)
{
    const struct dfs_auth_user *user = argument;

    if (registry->stopping) {
        answer(registry, id, DFS_ABORTED, "the auth server is shutting down");
        return;
    }
    switch ((enum dfs_auth_command)code) {
    case DFS_AUTH_USER_LIST:
    case DFS_AUTH_ACCESS_LIST:
        if (!dfs_auth_registry_is_ready(registry))
            answer(registry, id, DFS_UNAVAILABLE, dfs_auth_registry_refusal(registry));
        else
            list_users(registry, id, code == DFS_AUTH_ACCESS_LIST);
        return;
    case DFS_AUTH_STOP:
        registry->stopping = true;
        registry->stop_command = id;
        break;
    case DFS_AUTH_USER_SET:
    case DFS_AUTH_USER_REMOVE:
    case DFS_AUTH_USER_LOGOUT:
    case DFS_AUTH_GATEWAY_ADD:
    case DFS_AUTH_ACCESS_ADD:
    case DFS_AUTH_ACCESS_REMOVE:
    case DFS_AUTH_RELOAD:
    case DFS_AUTH_KEY_ROTATE:
    case DFS_AUTH_KEY_REPLACE:
    case DFS_AUTH_PROMOTE:
        if (registry->jobs_count >= COMMANDS_MAX) {
            answer(registry, id, DFS_UNAVAILABLE, "too many changes are waiting to be written to disk; try again");
            return;
        }
        if (code == DFS_AUTH_RELOAD || code == DFS_AUTH_KEY_ROTATE || code == DFS_AUTH_KEY_REPLACE ||
            code == DFS_AUTH_PROMOTE)
            user = NULL; /* no argument */
        job_add(registry, id, (enum dfs_auth_command)code, user);
        break;
    default:
        answer(registry, id, DFS_BAD_USAGE, "unknown auth server command");
        return;
    }
    jobs_go_on(registry);
}

/* Begin and end ---------------------------------------------------------------------------------------------------------------- */

void dfs_auth_registry_init(struct dfs_auth_registry *registry, const struct dfs_env *env,
                            const struct dfs_auth_config *config, const struct dfs_auth_clock *clock,
                            struct dfs_auth_counters *counters, const char *audience)
{
    /* Each token is renewed once, so a cache is of no use. */
    struct dfs_verifier_config verifier = {.cache_max = 0, .leeway_s = config->token_leeway_ns / DFS_SECONDS};

    registry->env = env;
    registry->config = config;
    registry->clock = clock;
    registry->counters = counters;
    dfs_list_init(&registry->jobs);
    dfs_buf_pool_init(&registry->pool, POOL_BYTES);
    dfs_auth_store_init(&registry->accounts_store, env, &registry->pool, "accounts", audience, DISK_ACCOUNTS,
                        config->bounds.store_piece);
    dfs_auth_store_init(&registry->keys_store, env, &registry->pool, "keys", audience, DISK_KEYS,
                        config->bounds.store_piece);
    dfs_auth_store_init(&registry->rank_store, env, &registry->pool, "rank", audience, DISK_RANK,
                        config->bounds.store_piece);
    name_primary(registry, config->follow_name);
    memcpy(verifier.issuer, config->issuer, sizeof verifier.issuer);
    memcpy(verifier.audience, audience, strlen(audience) + 1);
    registry->verifier = dfs_verifier_new(&verifier);
}

void dfs_auth_registry_close(struct dfs_auth_registry *registry)
{
    struct job *job;

    while ((job = job_current(registry)) != NULL)
        job_free(registry, job);
    dfs_accounts_close(&registry->accounts_next);
    dfs_signing_keys_close(&registry->keys_next);
    dfs_auth_store_close(&registry->accounts_store);
    dfs_auth_store_close(&registry->keys_store);
    dfs_auth_store_close(&registry->rank_store);
    dfs_accounts_close(&registry->accounts);
    dfs_signing_keys_close(&registry->keys);
    dfs_verifier_free(registry->verifier);
    dfs_buf_pool_close(&registry->pool);
}

bool dfs_auth_registry_is_ready(const struct dfs_auth_registry *registry)
{
    return is_loaded(registry) && !registry->stopping;
}
