/*
 * registry_internal.h - what the parts of the registry share.
 *
 * Every change of accounts, keys or rank is a job in one queue. Only the first job writes to the disk. A function
 * that starts a job returns true if the job waits for the disk, and false if it was answered and has changed nothing.
 */
#ifndef DFS_CORE_AUTH_REGISTRY_INTERNAL_H
#define DFS_CORE_AUTH_REGISTRY_INTERNAL_H

#include "core/auth/registry.h"

/* Disk tokens of the three stores. */
#define DISK_ACCOUNTS (UINT64_C(1) << 32)
#define DISK_KEYS (UINT64_C(2) << 32)
#define DISK_RANK (UINT64_C(4) << 32)

/* Between two tests of the disk. A failure lasts long enough for the metadata leader to choose another primary. */
#define PROBE_EVERY_NS (60 * DFS_SECONDS)
#define PROBE_AGAIN_NS (15 * DFS_SECONDS)

/* A command that waits for the disk, with copies of its texts. Or, with `is_text`, the new text of a family. */
struct auth_job {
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

static inline struct auth_job *dfs_auth_job_current(struct dfs_auth_registry *registry)
{
    struct dfs_list *first = dfs_list_first(&registry->jobs);

    return first == NULL ? NULL : dfs_container_of(first, struct auth_job, link);
}

static inline bool dfs_auth_stores_idle(const struct dfs_auth_registry *registry)
{
    return registry->accounts_store.phase == DFS_AUTH_STORE_IDLE && registry->keys_store.phase == DFS_AUTH_STORE_IDLE &&
           registry->rank_store.phase == DFS_AUTH_STORE_IDLE;
}

static inline struct dfs_auth_store *dfs_auth_store_of(struct dfs_auth_registry *registry, enum dfs_auth_family family)
{
    return family == DFS_AUTH_RANK   ? &registry->rank_store
           : family == DFS_AUTH_KEYS ? &registry->keys_store
                                     : &registry->accounts_store;
}

/* Without its rank, a secondary would pass for the primary. */
static inline bool dfs_auth_is_loaded(const struct dfs_auth_registry *registry)
{
    return registry->accounts_loaded && registry->keys_loaded && registry->rank_known;
}

/* registry_jobs.c -------------------------------------------------------------------------------------------------- */

/* Both append a job to the queue, which owns it. */
struct auth_job *dfs_auth_job_add(struct dfs_auth_registry *registry, uint64_t id, enum dfs_auth_command code,
                                  const struct dfs_auth_user *user);
struct auth_job *dfs_auth_job_add_text(struct dfs_auth_registry *registry, enum dfs_auth_family family);
void dfs_auth_job_free(struct dfs_auth_registry *registry, struct auth_job *job);
/* Answers and frees the first job. */
void dfs_auth_job_end(struct dfs_auth_registry *registry, enum dfs_status status, const char *words);
void dfs_auth_job_text_ended(struct dfs_auth_registry *registry, enum dfs_status status);

/* registry_role.c -------------------------------------------------------------------------------------------------- */

/* Starts a promotion, or an order of the metadata leader. */
bool dfs_auth_role_start(struct dfs_auth_registry *registry, const struct auth_job *job);
/* Writes the rank. It takes effect in dfs_auth_role_saved. */
void dfs_auth_role_save(struct dfs_auth_registry *registry, struct dfs_auth_rank rank);
void dfs_auth_role_saved(struct dfs_auth_registry *registry);
/* Decides the role at startup, from the stored rank and the configuration. */
void dfs_auth_role_settle(struct dfs_auth_registry *registry);
void dfs_auth_role_end_replaced(struct dfs_auth_registry *registry);
void dfs_auth_role_name_primary(struct dfs_auth_registry *registry, const char *name);
void dfs_auth_role_trace(struct dfs_auth_registry *registry, const char *event);
/* The server stops serving. An empty directory may be an unmounted disk, and another server's must not be written. */
void dfs_auth_refuse_directory(struct dfs_auth_registry *registry, enum dfs_status status, const char *words);

/* registry_accounts.c ---------------------------------------------------------------------------------------------- */

bool dfs_auth_start_user_set(struct dfs_auth_registry *registry, const struct auth_job *job);
bool dfs_auth_start_user_end(struct dfs_auth_registry *registry, const struct auth_job *job);
bool dfs_auth_start_access(struct dfs_auth_registry *registry, const struct auth_job *job);
bool dfs_auth_start_rotate(struct dfs_auth_registry *registry, uint64_t id, enum dfs_auth_command code);
/* A time after the date of every token that the user has, even if it was issued in this second or the clock has stepped
 * back since. */
uint64_t dfs_auth_revocation_time_s(const struct dfs_auth_registry *registry, const char *user);
/* Logs a command that has been stored. */
void dfs_auth_audit_job(const struct dfs_auth_registry *registry, const struct auth_job *job);
/* Answers with the accounts, or with their access keys. */
void dfs_auth_list_users(struct dfs_auth_registry *registry, uint64_t id, bool lists_keys);
/* Gives the verifier the public keys that are live now. This is cheap if they have not changed. */
void dfs_auth_registry_set_verifier_keys(struct dfs_auth_registry *registry);

/* registry_disk.c -------------------------------------------------------------------------------------------------- */

/* Returns whether a job may be able to start now. */
bool dfs_auth_disk_done(struct dfs_auth_registry *registry, const struct dfs_disk_done *done);
/* Looks for deleted and corrupt files. Returns the next deadline. */
dfs_time_ns dfs_auth_presence_step(struct dfs_auth_registry *registry);

#endif
