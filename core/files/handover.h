/*
 * handover.h - replaces the machine of a mount with a new one, which may belong to another release, while the kernel
 * keeps its inodes, pages, descriptors and locks. handover/README.md describes the design and the format.
 *
 * The caller proceeds as follows:
 *
 * 1. It sends DFS_FILES_SUSPEND, and keeps stepping the machine. That command is answered only when the suspension is
 *    over and the machine serves as before: with REFUSED and the reason in `words`, or with OK after DFS_FILES_RESUME.
 *    The machine refuses after DFS_FILES_SUSPEND_NS at the latest, and at DRAIN or STOP.
 * 2. Between steps it consults dfs_files_suspension, whose value can change in any direction at every step.
 *    The caller never holds back a request that it has read: the machine accepts every command at any time, and an
 *    unexpected one only delays the suspension. Invalidations, evictions and interrupts also continue as usual.
 * 3. When the value is SUSPENDED and the caller has no command left to deliver, it calls dfs_files_save.
 *    Any further step makes that state obsolete. The caller has the successor run dfs_files_check, and then
 *    - drops this machine and its connections without DRAIN or STOP (by exec or dfs_files_free), or
 *    - discards the state and sends DFS_FILES_RESUME.
 * 4. The successor calls dfs_files_restore in place of dfs_files_new, and sends EV_START but no ADOPT_DEFAULTS.
 *    The machine does nothing until its first command, which must supply the credentials (DFS_CLIENT_SET_TOKEN).
 *
 * In a SUSPENDED machine, the only unanswered commands of files.h are SUSPEND itself, which the successor does not
 * answer, and LOCKs with `waits`. The successor answers those under their old command IDs, at any time, and
 * accepts INTERRUPT for them. So the caller must carry its own record of them, and must not reuse their IDs. No
 * invalidation is in progress. Commands of client.h, such as a login, are not carried over.
 *
 * The successor needs the same monotonic clock, account and client certificate, because the session belongs to them.
 * The state contains neither credentials nor file data, and nothing in env.disk is needed.
 */
#ifndef DFS_CORE_FILES_HANDOVER_H
#define DFS_CORE_FILES_HANDOVER_H

#include "core/files/files.h"

#define DFS_FILES_SUSPEND_NS (30 * DFS_SECONDS)

enum dfs_files_suspension {
    /* Read the kernel's requests as usual. During a suspension, the machine is storing data ahead of the pause, or it
     * depends on a request that is still in the kernel: one that blocks an invalidation, or the rest of an append. */
    DFS_FILES_SERVING,
    DFS_FILES_PAUSING,  /* leave new requests in the kernel's queue */
    DFS_FILES_SUSPENDED /* the same, and the state can be saved now */
};

/* O(1). */
enum dfs_files_suspension dfs_files_suspension(const struct dfs_files *files);

/* Returns the state of a SUSPENDED machine, which it leaves unchanged. The caller frees it with dfs_free. */
uint8_t *dfs_files_save(struct dfs_files *files, size_t *ret_bytes);

/* Whether dfs_files_restore will accept these bytes, which may be arbitrary, with this configuration. It has no side
 * effects, and ignores config->client. REFUSED: `ret_words` has the reason. */
enum dfs_status dfs_files_check(const struct dfs_files_config *config, const uint8_t *state, size_t bytes,
                                char ret_words[DFS_WORDS_BYTES_MAX]);

/* As dfs_files_new. `root` must be as before. The state overrides `is_posix`, `has_writeback_cache`, `follows_loss`
 * and `predecessor`, and includes the last SET_CALLER. NULL: `ret_words` says why it is rejected. */
struct dfs_files *dfs_files_restore(const struct dfs_files_config *config, const struct dfs_env *env,
                                    const uint8_t *state, size_t bytes, char ret_words[DFS_WORDS_BYTES_MAX]);

#endif
