/*
 * sessions_rig.h - fake mounts over clients_rig.h: each has a connection and a session, and sends what the test says.
 *
 * Calls return the status of the reply. They expect that reply to be the next message, so a test takes each RECALL
 * itself.
 */
#ifndef DFS_TESTS_SUPPORT_SESSIONS_RIG_H
#define DFS_TESTS_SUPPORT_SESSIONS_RIG_H

#include "tests/support/clients_rig.h"

/* The length of each block that an edit uploads. */
#define MOUNT_BLOCK_BYTES 1000

struct fake_mount {
    struct clients_rig *rig;
    unsigned client; /* its account and certificate */
    const char *scope;
    dfs_conn conn;
    uint64_t session;
    uint64_t sequence;
    uint64_t epoch; /* of the last RENEWED, as is the stamp */
    uint64_t stamp;
    struct dfs_w_pin pin;           /* zeros: none */
    bool is_pin_stale;              /* by the last RENEWED */
    enum dfs_durability durability; /* of its uploads */
};

/* Connects, and opens a session. */
struct fake_mount mount_start(struct clients_rig *rig, unsigned client, const char *scope);
void mount_connect(struct fake_mount *mount); /* again, after a restart or a long silence */
enum dfs_status mount_open_session(struct fake_mount *mount, bool is_mount);
enum dfs_status mount_close_session(const struct fake_mount *mount, uint64_t session);
enum dfs_status mount_renew(struct fake_mount *mount);
/* Time passes, and the mount renews its session every second. */
void mount_live(struct fake_mount *mount, unsigned seconds);

/* `at` 0: the path begins at the root. The results are zeros after a failure, and their texts are not valid. */
struct dfs_m_looked mount_look(const struct fake_mount *mount, uint64_t at, const char *path);
struct dfs_m_made mount_create(struct fake_mount *mount, const char *path, bool exclusive);
enum dfs_status mount_abandon(struct fake_mount *mount, uint64_t entry);

/* A LOCK with the next sequence number that keeps nothing, and reports what it holds as in use. NULL: it only
 * unlocks. */
struct dfs_m_lock mount_lock_message(struct fake_mount *mount, uint64_t entry, struct dfs_w_range *wanted);
/* LOCKED: the reply names a conflict. TIMEOUT: there is no reply yet. */
enum dfs_status mount_lock_reply(const struct fake_mount *mount);
enum dfs_status mount_lock_as(const struct fake_mount *mount, const struct dfs_m_lock *lock);
enum dfs_status mount_lock(struct fake_mount *mount, uint64_t entry, struct dfs_w_range *wanted);

/* Opens an upload for the entry, and stores this many new blocks. It is composed if it is for a CHANGE. */
enum dfs_status mount_upload(const struct fake_mount *mount, uint64_t entry, enum dfs_edit kind, uint32_t blocks);
/* The commit of that upload, with only its own blocks. */
struct dfs_m_put_commit mount_commit_message(const struct fake_mount *mount, struct dfs_w_edit edit);
/* Uploads one block, and commits it as an APPEND, REPLACE or SPILL. rig->upload.file is the new version. */
enum dfs_status mount_edit(const struct fake_mount *mount, uint64_t entry, enum dfs_edit kind);

#endif
