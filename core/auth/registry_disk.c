/* Loads accounts, keys and rank, applies them when they have been saved, and rewrites lost files. */
#include "core/auth/registry_internal.h"

#include "core/base/assert.h"
#include "core/env/directory.h"
#include "core/env/trace.h"

#include <string.h>

#define DISK_PRESENCE (UINT64_C(8) << 32)
#define DISK_SCRUB (UINT64_C(16) << 32) /* ORed with a store's token */

/* Loading ---------------------------------------------------------------------------------------------------------- */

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

/* Refuses a directory that belongs to another kind of server, or is unexpectedly empty. */
static void judge_directory(struct dfs_auth_registry *registry, const struct dfs_disk_done *done)
{
    const enum dfs_role role = dfs_directory_role(done->entries, done->count, DFS_ROLE_AUTH);
    char words[DFS_WORDS_BYTES_MAX];

    if (role == DFS_ROLE_META || role == DFS_ROLE_DATA) {
        dfs_directory_other(role, DFS_ROLE_AUTH, words);
        dfs_auth_refuse_directory(registry, DFS_WRONG_CLUSTER, words);
    } else if (role == DFS_ROLE_NONE && !registry->config->fresh_store && !registry->config->follows) {
        dfs_auth_refuse_directory(
            registry, DFS_BAD_CONFIG,
            "no accounts found in the data directory; mount the disk if it is unmounted. For a new "
            "cluster only: create the first account with dfs-auth user add, or start once with "
            "--fresh-store");
    }
}

/* The first start makes a key. It signs only when it is on the disk. */
static void make_first_key(struct dfs_auth_registry *registry)
{
    struct auth_job *job = dfs_auth_job_add(registry, 0, DFS_AUTH_KEY_ROTATE, NULL);

    dfs_list_remove(&job->link);
    dfs_list_push_front(&registry->jobs, &job->link);
    if (!dfs_auth_start_rotate(registry, 0, DFS_AUTH_KEY_ROTATE))
        dfs_unreachable("cannot create the first signing key");
    job->started = true;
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
    dfs_auth_registry_set_verifier_keys(registry);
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
        return; /* only a temporary file from an interrupted first write */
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

/* All stores have been read, or cannot be. */
static void load_ended(struct dfs_auth_registry *registry)
{
    if (!registry->rank_known && registry->rank_store.status == DFS_OK)
        dfs_auth_role_settle(registry); /* a secondary's corrupt accounts are replaced by the primary's */
    dfs_auth_role_trace(registry, "load");
    if (registry->failure == NULL && !registry->keys_loaded && registry->rank.place == DFS_AUTH_FIRST) {
        make_first_key(registry);
        return;
    }
    struct auth_job *job = dfs_auth_job_current(registry);

    if (job != NULL && job->started && !job->is_text && job->code == DFS_AUTH_RELOAD)
        dfs_auth_job_end(registry, registry->failure == NULL ? DFS_OK : DFS_IO, registry->failure);
}

/* Saving ----------------------------------------------------------------------------------------------------------- */

static void saved(struct dfs_auth_registry *registry, enum dfs_auth_family family)
{
    struct auth_job *job = dfs_auth_job_current(registry);

    DFS_ASSERT(job != NULL);
    if (job->is_text)
        dfs_auth_job_text_ended(registry, DFS_OK);
    else
        dfs_auth_audit_job(registry, job);
    registry->counters->saves++;
    registry->cannot_write = false;
    registry->probe_at = dfs_time_add(registry->clock->now, PROBE_EVERY_NS);
    if (family == DFS_AUTH_RANK) {
        dfs_auth_role_saved(registry);
    } else if (family == DFS_AUTH_KEYS) {
        dfs_signing_keys_close(&registry->keys);
        registry->keys = registry->keys_next;
        registry->keys_next = (struct dfs_signing_keys){.count = 0};
        registry->keys_loaded = true;
        dfs_auth_registry_set_verifier_keys(registry);
    } else {
        if (job->code == DFS_AUTH_USER_REMOVE)
            registry->removed_s = dfs_time_max(dfs_auth_registry_not_before(registry, registry->removed_s),
                                               dfs_auth_revocation_time_s(registry, job->user));
        dfs_accounts_close(&registry->accounts);
        registry->accounts = registry->accounts_next;
        registry->accounts_next = (struct dfs_accounts){0};
        registry->accounts_loaded = true;
    }
    if (job->id != 0 && registry->holds != NULL && registry->holds(registry->holds_ctx, job->id))
        job->id = 0;
    dfs_auth_job_end(registry, DFS_OK, NULL);
}

static void save_failed(struct dfs_auth_registry *registry, enum dfs_status status)
{
    static const char raced[] =
        "nothing was changed: another process modified the accounts or keys at the same time; retry the command";
    static const char unwritable[] = "cannot write to this auth server's disk; dfs control list will shortly name "
                                     "another primary, if one can take over; repeat the command there";

    registry->counters->saves_failed++;
    registry->is_promoting = false;
    dfs_auth_role_trace(registry, "error");
    registry->cannot_write = status != DFS_EXISTS;
    registry->probe_at = dfs_time_add(registry->clock->now, PROBE_AGAIN_NS);
    dfs_accounts_close(&registry->accounts_next);
    dfs_signing_keys_close(&registry->keys_next);
    dfs_trace_note(registry->env, status, "cannot write accounts or keys; check the auth server's disk");
    if (registry->rank.place == DFS_AUTH_REPLACED)
        dfs_auth_role_end_replaced(registry);
    if (dfs_auth_job_current(registry) != NULL && dfs_auth_job_current(registry)->is_text) {
        dfs_auth_job_text_ended(registry, status);
        dfs_auth_job_end(registry, status, NULL);
        return;
    }
    if (!registry->keys_loaded)
        cannot_read(registry,
                    "cannot write the first signing key; free some space or repair the auth server's disk, then reload "
                    "dfs-auth");
    if (status == DFS_EXISTS) {
        dfs_auth_job_end(registry, status, raced);
        dfs_auth_job_add(registry, 0, DFS_AUTH_RELOAD, NULL);
    } else {
        dfs_auth_job_end(registry, status, registry->rank.is_managed ? unwritable : NULL);
    }
}

/* Lost files ------------------------------------------------------------------------------------------------------- */

/* The next start could not read deleted or corrupt files, so they are written again while memory still has them. */
static bool on_presence(struct dfs_auth_registry *registry, const struct dfs_disk_done *done)
{
    registry->presence_at = dfs_time_add(registry->clock->now, registry->config->presence_ns);
    /* A rewrite raises the edition, which must not hide that acknowledged changes are missing. */
    if (done->status != DFS_OK || registry->jobs_count > 0 || !dfs_auth_registry_is_ready(registry) ||
        (registry->rank.place == DFS_AUTH_FIRST && registry->order.recorded > dfs_auth_registry_edition(registry)))
        return false;
    for (int family = 0; family < DFS_AUTH_FAMILY_COUNT; family++) {
        struct dfs_auth_store *store = dfs_auth_store_of(registry, (enum dfs_auth_family)family);

        if (!dfs_auth_store_is_lost(store, done)) {
            dfs_auth_store_scrub(store, store->token_base | DISK_SCRUB);
            continue;
        }
        dfs_auth_job_add_text(registry, (enum dfs_auth_family)family)->is_rewrite = true;
        dfs_trace_note(registry->env, DFS_IO,
                       "a file in the auth server's directory was deleted or is corrupt; recreating it from memory");
    }
    return true;
}

dfs_time_ns dfs_auth_presence_step(struct dfs_auth_registry *registry)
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

/* Completions ------------------------------------------------------------------------------------------------------ */

bool dfs_auth_disk_done(struct dfs_auth_registry *registry, const struct dfs_disk_done *done)
{
    const enum dfs_auth_family family = (done->token & DISK_KEYS) != 0   ? DFS_AUTH_KEYS
                                        : (done->token & DISK_RANK) != 0 ? DFS_AUTH_RANK
                                                                         : DFS_AUTH_ACCOUNTS;
    struct dfs_auth_store *store = dfs_auth_store_of(registry, family);
    const bool loading = store->phase == DFS_AUTH_STORE_LISTING || store->phase == DFS_AUTH_STORE_READING;

    if (done->token == DISK_ACCOUNTS || done->token == DISK_KEYS || done->token == DISK_RANK)
        return false; /* the result of a removal is ignored */
    if (done->token == DISK_PRESENCE)
        return on_presence(registry, done);
    if ((done->token & DISK_SCRUB) != 0) {
        dfs_auth_store_on_scrub(store, done);
        return false;
    }
    if (store->phase == DFS_AUTH_STORE_LISTING && done->status == DFS_OK && !registry->keys_loaded &&
        registry->refused == DFS_OK)
        judge_directory(registry, done);
    if (registry->refused != DFS_OK)
        return false;
    /* Most clusters have one auth server, and no such file. */
    if (family == DFS_AUTH_ACCOUNTS && store->phase == DFS_AUTH_STORE_LISTING && done->status == DFS_OK &&
        !registry->rank_known && registry->rank_store.phase == DFS_AUTH_STORE_IDLE && has_rank(done))
        dfs_auth_store_load(&registry->rank_store);
    const enum dfs_auth_store_outcome outcome = dfs_auth_store_step(store, done);

    if (outcome == DFS_AUTH_STORE_BUSY)
        return false;
    if (loading && store->status == DFS_WRONG_CLUSTER && !registry->keys_loaded) {
        dfs_auth_refuse_directory(registry, DFS_WRONG_CLUSTER,
                                  "the accounts in the data directory belong to another cluster; check \"data_dir\"");
        return false;
    }
    if (loading) {
        if (family == DFS_AUTH_KEYS)
            keys_read(registry, outcome);
        else if (family == DFS_AUTH_RANK)
            rank_read(registry, outcome);
        else
            accounts_read(registry, outcome);
        if (dfs_auth_stores_idle(registry))
            load_ended(registry);
    } else if (outcome == DFS_AUTH_STORE_SAVED) {
        saved(registry, family);
    } else {
        save_failed(registry, store->status);
    }
    return true;
}
