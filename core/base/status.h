/*
 * status.h - the list of all outcomes: name, exit code of `dfs`, words.
 *
 * A status travels on the wire as its position in this list. New ones go to the end, because all versions must agree on
 * the positions.
 *
 * A status reports what peers, disks and people caused. An error in the program itself is no status: an assertion ends
 * the process (assert.h).
 */
#ifndef DFS_CORE_BASE_STATUS_H
#define DFS_CORE_BASE_STATUS_H

/*
 * X(name, exit code of dfs, words)
 *
 * Some texts are frozen. Servers send them, and a released `dfs` adds its advice only if they equal its own: NOT_FOUND,
 * EXISTS, PRECONDITION_FAILED, DENIED, TOKEN_MISSING, TOKEN_INVALID, TOKEN_NOT_YOURS, TOKEN_REVOKED, BLOCK_CORRUPT,
 * DATA_LOST, NO_SPACE and NOT_ENOUGH_NODES.
 */
#define DFS_STATUS_MAP(X) \
    X(OK, 0, "done") \
    X(NOT_FOUND, 3, "no such path, version, user or node") \
    X(EXISTS, 3, "the path or block already exists with different content") \
    X(PRECONDITION_FAILED, 3, "the file's version does not match --if-version") \
    X(DENIED, 3, "your account does not have permission for this operation") \
    X(LOGIN_FAILED, 3, "wrong user name or password") \
    X(RATE_LIMITED, 3, "too many attempts; try again later") \
    X(TOKEN_MISSING, 3, "not logged in on this connection") \
    X(TOKEN_INVALID, 3, "the token is damaged, or its signing key was retired; log in again") \
    X(TOKEN_EXPIRED, 3, "the token has expired; log in again") \
    X(TOKEN_NOT_YET_VALID, 3, "the token is not valid yet; check that the hosts' clocks are in sync") \
    X(TOKEN_WRONG_ISSUER, 3, "the token was issued by a different auth server") \
    X(TOKEN_WRONG_AUDIENCE, 3, "the token belongs to another cluster") \
    X(TOKEN_NOT_YOURS, 3, "the token belongs to another client certificate; log in again") \
    X(TOKEN_REVOKED, 3, "the token was revoked; log in again") \
    X(GRANT_INVALID, 3, \
      "the metadata server's signed permission to access this block is invalid or is for another block") \
    X(GRANT_EXPIRED, 3, "the metadata server's signed permission to access this block has expired") \
    X(RECEIPT_INVALID, 3, "a data server's signed confirmation that it stored a block is invalid") \
    X(LEASE_EXPIRED, 3, "the upload was idle for too long, so the metadata server aborted it") \
    X(UPLOAD_LOST, 3, "the metadata server restarted during the upload") \
    X(BLOCK_MISSING, 3, "this data server does not have the block") \
    X(BLOCK_CORRUPT, 3, "the stored bytes do not match their checksum") \
    X(BLOCK_LOST, 3, "replicas of a block were lost before the upload completed; the block must be sent again") \
    X(DATA_LOST, 3, "all copies of a block are lost") \
    X(NO_SPACE, 3, "no space left") \
    X(NOT_ENOUGH_NODES, 3, "too few data servers for the number of copies that must be stored") \
    X(QUOTA_EXCEEDED, 3, "quota exceeded") \
    X(TOO_LARGE, 3, "size limit exceeded") \
    X(BAD_REQUEST, 3, "malformed request") \
    X(BAD_CONFIG, 2, "invalid configuration") \
    X(BAD_USAGE, 2, "invalid command line") \
    X(UNREACHABLE, 3, "cannot connect to the host") \
    X(TIMEOUT, 3, "timed out waiting for a response") \
    X(UNAVAILABLE, 3, "the server is starting or overloaded; try again") \
    X(STALE_INCARNATION, 3, "the data server was declared failed or has restarted, so it must rejoin the cluster") \
    X(SUPERSEDED, 3, "another process is running with this server's identity, or the server was removed") \
    X(WRONG_CLUSTER, 3, "the peer belongs to another cluster") \
    X(OLDER_JOURNAL, 3, "the metadata server has older metadata than this data server has already seen") \
    X(STORE_LOST, 3, "the data directory is missing; its disk may not be mounted") \
    X(FENCED, 3, "the data server has lost contact with the metadata server and rejects writes") \
    X(REFUSED, 3, "refused, for example because it is unsafe now, was not confirmed, or a server is too old") \
    X(IO, 3, "disk I/O error") \
    X(ABORTED, 3, "cancelled") \
    X(INTERNAL, 3, "internal error") \
    X(NOT_A_FOLDER, 3, "not a directory") \
    X(IS_A_FOLDER, 3, "is a directory") \
    X(NOT_EMPTY, 3, "directory not empty") \
    X(SESSION_ENDED, 3, "the mount's session has timed out or was ended; close and reopen its files") \
    X(LOCKED, 3, "another process holds a conflicting lock") \
    X(TOO_MANY_LINKS, 3, "a file can have at most 1024 hard links") \
    X(NO_XATTR, 3, "no such extended attribute") \
    X(READ_ONLY, 3, "snapshots are read-only")

/* The compiler reports every status that is ignored without a cast to void. */
enum [[nodiscard]] dfs_status {
#define X(name, exit_code, words) DFS_##name,
    DFS_STATUS_MAP(X)
#undef X
        DFS_STATUS_COUNT /* not a status */
};

/* "NOT_FOUND"; "?" for a number outside the list. Static memory. */
const char *dfs_status_name(enum dfs_status status);

/* One sentence without the name. Static memory; "unknown status" for a number outside the list. */
const char *dfs_status_words(enum dfs_status status);

/* Exit code of `dfs` for this status. */
int dfs_status_exit_code(enum dfs_status status);

/* true and *ret_status when `name` is the exact name of a status; false and *ret_status untouched otherwise. */
bool dfs_status_find(const char *name, enum dfs_status *ret_status);

#endif
