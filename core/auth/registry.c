/* Turns commands, copies from the primary and orders of the metadata leader into jobs, and starts them in turn. */
#include "core/auth/registry_internal.h"

#include "core/base/assert.h"

#include <stdio.h>
#include <string.h>

/* People and scripts type these commands one at a time. */
#define COMMANDS_MAX 256

/* Two pieces of 256 KiB for each of accounts, keys and rank, and their slack. */
#define POOL_BYTES (2 * 1024 * 1024)

/* Starting jobs ---------------------------------------------------------------------------------------------------- */

/* Parses the text, but stores it unchanged, because a newer primary may have added fields. */
static bool start_text(struct dfs_auth_registry *registry, struct auth_job *job)
{
    enum dfs_status status = DFS_OK;

    if (job->is_rewrite && job->family == DFS_AUTH_ACCOUNTS) {
        dfs_accounts_write(&registry->accounts, &job->text);
    } else if (job->is_rewrite && job->family == DFS_AUTH_KEYS) {
        dfs_signing_keys_write(&registry->keys, &job->text);
    } else if (job->is_rewrite) {
        dfs_auth_rank_write(&registry->rank, &job->text);
    } else if (registry->rank.place == DFS_AUTH_FIRST) { /* promoted while the job was queued */
        dfs_auth_job_text_ended(registry, DFS_REFUSED);
        return false;
    }
    if (job->is_replicated && registry->texts_failure != DFS_OK) {
        dfs_auth_job_text_ended(registry, registry->texts_failure);
        return false;
    }
    if (job->family == DFS_AUTH_ACCOUNTS)
        status = dfs_accounts_read(job->text.text, job->text.count, &registry->accounts_next);
    else if (job->family == DFS_AUTH_KEYS)
        status = dfs_signing_keys_read(job->text.text, job->text.count, &registry->keys_next);
    else
        status = dfs_auth_rank_read(job->text.text, job->text.count, &registry->rank_next);
    if (status == DFS_OK && job->family == DFS_AUTH_KEYS && registry->keys_next.count == 0)
        status = DFS_BAD_CONFIG;
    if (status != DFS_OK) {
        dfs_auth_job_text_ended(registry, status);
        return false;
    }
    if (job->family == DFS_AUTH_RANK) {
        registry->rank_next.is_managed = registry->rank.is_managed; /* an order may have overtaken the text */
        dfs_auth_role_save(registry, registry->rank_next);
    } else {
        dfs_auth_store_save(dfs_auth_store_of(registry, job->family), &job->text);
    }
    return true;
}

static bool is_list(enum dfs_auth_command code)
{
    return code == DFS_AUTH_USER_LIST || code == DFS_AUTH_ACCESS_LIST;
}

static void answer_list(struct dfs_auth_registry *registry, uint64_t id, enum dfs_auth_command code)
{
    if (dfs_auth_is_loaded(registry))
        dfs_auth_list_users(registry, id, code == DFS_AUTH_ACCESS_LIST);
    else
        dfs_auth_registry_answer(registry, id, DFS_UNAVAILABLE, dfs_auth_registry_refusal(registry));
}

static bool job_start(struct dfs_auth_registry *registry, struct auth_job *job)
{
    if (job->is_text)
        return start_text(registry, job);
    switch (job->code) {
    case DFS_AUTH_RELOAD:
        dfs_auth_registry_load(registry);
        return true;
    case DFS_AUTH_USER_SET:
    case DFS_AUTH_GATEWAY_ADD:
        return dfs_auth_start_user_set(registry, job);
    case DFS_AUTH_ACCESS_ADD:
    case DFS_AUTH_ACCESS_REMOVE:
        return dfs_auth_start_access(registry, job);
    case DFS_AUTH_USER_REMOVE:
    case DFS_AUTH_USER_LOGOUT:
        return dfs_auth_start_user_end(registry, job);
    case DFS_AUTH_KEY_ROTATE:
    case DFS_AUTH_KEY_REPLACE:
        return dfs_auth_start_rotate(registry, job->id, job->code);
    case DFS_AUTH_PROMOTE:
        return dfs_auth_role_start(registry, job);
    case DFS_AUTH_USER_LIST: /* needs no disk */
    case DFS_AUTH_ACCESS_LIST:
    case DFS_AUTH_STOP:
        break;
    }
    dfs_unreachable("unexpected account or key command");
}

static bool is_change(const struct auth_job *job)
{
    return !job->is_text && job->code != DFS_AUTH_RELOAD && job->code != DFS_AUTH_PROMOTE;
}

/* Why the metadata leader would not record a change now; NULL: it would, or need not. */
static const char *not_confirmed(const struct dfs_auth_registry *registry, const struct auth_job *job)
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
    if (order->recorded > dfs_auth_registry_edition(registry))
        return "nothing was changed: this auth server has lost acknowledged changes; see dfs status";
    if (registry->has_quorum != NULL && !registry->has_quorum(registry->holds_ctx, dfs_auth_registry_edition(registry)))
        return "nothing was changed: too few secondary auth servers could store the change; see dfs status, and start "
               "them, or remove a lost host with: dfs control remove NAME";
    return NULL;
}

/* Why accounts and keys are not changed here; NULL: they are, or the command changes none. */
static const char *not_here(const struct dfs_auth_registry *registry, const struct auth_job *job)
{
    if (!is_change(job))
        return NULL;
    return registry->rank.place == DFS_AUTH_FOLLOWS ? registry->elsewhere
           : registry->rank.place == DFS_AUTH_REPLACED
               ? "another auth server was promoted to primary; change accounts and keys there"
               : NULL;
}

/* Starts the next job if the disk is idle. Answers a stop when no job is left. */
static void advance_jobs(struct dfs_auth_registry *registry)
{
    const char *words;
    struct auth_job *job;

    while (dfs_auth_stores_idle(registry) && (job = dfs_auth_job_current(registry)) != NULL) {
        if (is_list(job->code)) {
            answer_list(registry, job->id, job->code);
        } else if (registry->rank_known && (words = not_here(registry, job)) != NULL) {
            dfs_auth_registry_answer(registry, job->id, DFS_DENIED, words);
        } else if (!dfs_auth_is_loaded(registry) && !job->is_text && job->code != DFS_AUTH_RELOAD &&
                   !(job->code == DFS_AUTH_PROMOTE && registry->rank_known)) {
            /* Before everything is read, nothing may be written. After a failed load only another load helps. */
            if (registry->failure == NULL)
                return;
            dfs_auth_registry_answer(registry, job->id, DFS_IO, registry->failure);
        } else if ((words = not_confirmed(registry, job)) != NULL) {
            if (registry->clock->now < job->due && !registry->stopping && !registry->config->only_commands)
                return;
            dfs_auth_registry_answer(registry, job->id, DFS_UNAVAILABLE, words);
        } else if (job_start(registry, job)) {
            job->started = true;
            return;
        }
        dfs_auth_job_free(registry, job);
    }
    if (registry->stopping && registry->stop_command != 0 && dfs_auth_stores_idle(registry)) {
        const uint64_t id = registry->stop_command;

        registry->stop_command = 0;
        dfs_auth_registry_answer(registry, id, DFS_OK, NULL);
    }
}

void dfs_auth_registry_on_disk(struct dfs_auth_registry *registry, const struct dfs_disk_done *done)
{
    if (dfs_auth_disk_done(registry, done))
        advance_jobs(registry);
}

/* Copies and orders ------------------------------------------------------------------------------------------------ */

static void queue_text(struct dfs_auth_registry *registry, enum dfs_auth_family family, struct dfs_lines *take_text,
                       bool is_replicated)
{
    struct auth_job *job = dfs_auth_job_add_text(registry, family);

    job->is_replicated = is_replicated;
    job->text = *take_text;
    *take_text = (struct dfs_lines){0};
    advance_jobs(registry);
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

/* An order goes to the front of the queue, because queued changes may be waiting for it. */
static void queue_order(struct dfs_auth_registry *registry)
{
    if (registry->is_obeying)
        return;
    struct auth_job *running = dfs_auth_job_current(registry);
    struct auth_job *job = dfs_auth_job_add(registry, 0, DFS_AUTH_PROMOTE, NULL);

    job->is_order = true;
    registry->is_obeying = true;
    dfs_list_remove(&job->link);
    dfs_list_push_front(running != NULL && running->started ? &running->link : &registry->jobs, &job->link);
    advance_jobs(registry);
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
        dfs_auth_role_name_primary(registry, registry->primary_name);
    }
    queue_order(registry);
}

static dfs_time_ns step_orders(struct dfs_auth_registry *registry)
{
    if (!registry->rank.is_managed)
        return DFS_NEVER;
    advance_jobs(registry);
    const struct auth_job *job = dfs_auth_job_current(registry);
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

    return dfs_time_min(due, dfs_auth_presence_step(registry));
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
    dfs_auth_role_trace(registry, "SUPERSEDED");
    dfs_auth_registry_write_rank(registry, &registry->rank);
}

/* Commands --------------------------------------------------------------------------------------------------------- */

void dfs_auth_registry_on_command(struct dfs_auth_registry *registry, uint64_t id, uint32_t code, const void *argument)
{
    const struct dfs_auth_user *user = argument;

    if (registry->stopping) {
        dfs_auth_registry_answer(registry, id, DFS_ABORTED, "the auth server is shutting down");
        return;
    }
    switch ((enum dfs_auth_command)code) {
    case DFS_AUTH_USER_LIST:
    case DFS_AUTH_ACCESS_LIST:
        if (dfs_auth_is_loaded(registry) || registry->jobs_count >= COMMANDS_MAX) {
            answer_list(registry, id, (enum dfs_auth_command)code);
            return;
        }
        /* It waits for the disk like a change, because "user add" begins with a list and may follow a restart. */
        dfs_auth_job_add(registry, id, (enum dfs_auth_command)code, NULL);
        break;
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
            dfs_auth_registry_answer(registry, id, DFS_UNAVAILABLE,
                                     "too many changes are waiting to be written to disk; try again");
            return;
        }
        if (code == DFS_AUTH_RELOAD || code == DFS_AUTH_KEY_ROTATE || code == DFS_AUTH_KEY_REPLACE ||
            code == DFS_AUTH_PROMOTE)
            user = NULL; /* no argument */
        dfs_auth_job_add(registry, id, (enum dfs_auth_command)code, user);
        break;
    default:
        dfs_auth_registry_answer(registry, id, DFS_BAD_USAGE, "unknown auth server command");
        return;
    }
    advance_jobs(registry);
}

/* Begin and end ---------------------------------------------------------------------------------------------------- */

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
    dfs_auth_role_name_primary(registry, config->follow_name);
    memcpy(verifier.issuer, config->issuer, sizeof verifier.issuer);
    memcpy(verifier.audience, audience, strlen(audience) + 1);
    registry->verifier = dfs_verifier_new(&verifier);
}

void dfs_auth_registry_close(struct dfs_auth_registry *registry)
{
    struct auth_job *job;

    while ((job = dfs_auth_job_current(registry)) != NULL)
        dfs_auth_job_free(registry, job);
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
