/*
 * status.h - a snapshot of the cluster for the status page, taken between steps.
 */
#ifndef DFS_CORE_META_STATUS_H
#define DFS_CORE_META_STATUS_H

#include "core/base/arena.h"
#include "core/meta/meta.h"
#include "core/wire/message.h"

/* A page cannot usefully show more. The commands list everything. */
#define DFS_STATUS_QUOTAS_MAX 50
#define DFS_STATUS_SESSIONS_MAX 100
#define DFS_STATUS_SERVICES_MAX 32 /* of each kind */

struct dfs_status_server {
    struct dfs_w_server server;
    uint64_t overhead_bytes;
    char host[DFS_SERVER_NAME_BYTES_MAX + 1];
    const char *path;   /* of its disk; "": not known */
    const char *device; /* likewise */
    uint32_t release;   /* core/wire/release.h */
};

struct dfs_status_quota {
    struct dfs_w_quota quota;
    uint32_t percent;
};

struct dfs_meta_status {
    const char *name;
    const char *role; /* "leader", "standby", "starting" or "stopping" */
    /* Otherwise `health` has only metadata servers, etcd members and control hosts, and the lists are empty. */
    bool is_leader;
    struct dfs_m_health_done health;
    struct dfs_status_server *servers;
    uint32_t servers_count;
    struct dfs_status_quota quotas[DFS_STATUS_QUOTAS_MAX]; /* the fullest first */
    uint32_t quotas_count;
    uint64_t quotas_total;
    struct dfs_w_session sessions[DFS_STATUS_SESSIONS_MAX];
    uint32_t sessions_count;
    uint64_t sessions_total;
    struct dfs_w_service_entry services[DFS_SERVICE_KINDS * DFS_STATUS_SERVICES_MAX]; /* the failing ones first */
    uint32_t services_count;
    struct dfs_arena arena;
};

/* Valid until the next step. is_public: without paths and account names. */
struct dfs_meta_status *dfs_meta_status_new(const struct dfs_meta *meta, bool is_public);
void dfs_meta_status_free(struct dfs_meta_status *status);

/* Whether this server neither leads nor follows a leader. ret_words then says what it waits for. */
#define DFS_STATUS_WAIT_BYTES (2 * DFS_WORDS_BYTES_MAX + 4)
bool dfs_meta_is_waiting(const struct dfs_meta *meta, char ret_words[DFS_STATUS_WAIT_BYTES]);

/* Checks that this is an administrator's token for the certificate `bearer`, and expired at most `late` ago. The caller
 * must prove that the sender has the certificate's key. Returns OK, DENIED or TOKEN_... */
enum dfs_status dfs_meta_check_admin(const struct dfs_meta *meta, struct dfs_text token,
                                     const uint8_t bearer[DFS_FINGERPRINT_BYTES], dfs_wall_ns wall,
                                     dfs_duration_ns late);

#endif
