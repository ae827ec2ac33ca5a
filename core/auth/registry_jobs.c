/* The queue of changes to accounts, keys and rank. */
#include "core/auth/registry_internal.h"

#include "core/base/assert.h"
#include "core/base/mac.h"
#include "core/base/mem.h"

#include <string.h>

void dfs_auth_registry_answer(struct dfs_auth_registry *registry, uint64_t command, enum dfs_status status,
                              const char *words)
{
    const struct dfs_auth_answer result = {.status = status, .words = words != NULL ? words : dfs_status_words(status)};

    if (command != 0 && registry->env->local != NULL)
        registry->env->local->answer(registry->env->ctx, command, &result);
}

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

void dfs_auth_job_free(struct dfs_auth_registry *registry, struct auth_job *job)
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

struct auth_job *dfs_auth_job_add(struct dfs_auth_registry *registry, uint64_t id, enum dfs_auth_command code,
                                  const struct dfs_auth_user *user)
{
    struct auth_job *job = dfs_alloc_zero(sizeof *job);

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
    return job;
}

struct auth_job *dfs_auth_job_add_text(struct dfs_auth_registry *registry, enum dfs_auth_family family)
{
    struct auth_job *job = dfs_auth_job_add(registry, 0, DFS_AUTH_RELOAD, NULL);

    job->is_text = true;
    job->family = family;
    registry->texts++;
    return job;
}

void dfs_auth_job_text_ended(struct dfs_auth_registry *registry, enum dfs_status status)
{
    DFS_ASSERT(registry->texts > 0);
    registry->texts--;
    if (status != DFS_OK)
        registry->texts_failure = status;
}

void dfs_auth_job_end(struct dfs_auth_registry *registry, enum dfs_status status, const char *words)
{
    struct auth_job *job = dfs_auth_job_current(registry);

    if (job != NULL) {
        dfs_auth_registry_answer(registry, job->id, status, words);
        dfs_auth_job_free(registry, job);
    }
}
