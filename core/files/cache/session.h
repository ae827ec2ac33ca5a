/*
 * session.h - the session with the metadata server: opened when it is first needed, renewed with the pins of the open
 * files, and closed when it is idle. Reads do not depend on it, so they also work while the journal refuses changes.
 */
#ifndef DFS_CORE_FILES_CACHE_SESSION_H
#define DFS_CORE_FILES_CACHE_SESSION_H

#include "core/base/gate.h"
#include "core/files/state/request.h"

void dfs_files_session_init(struct dfs_files *files);
void dfs_files_session_free(struct dfs_files *files);

/* Something would benefit from a session, or a file has been opened. */
void dfs_files_session_touch(struct dfs_files *files);

/* Sends a RENEW, unless there is no session or one is in flight. */
void dfs_files_session_renew_now(struct dfs_files *files);

/* A handover has filled in the session's fields. */
void dfs_files_session_inherit(struct dfs_files *files);

/* Whether it was known to be alive no longer than `age_ns` ago. */
bool dfs_files_session_is_fresh(const struct dfs_files *files, dfs_duration_ns age_ns);

/* Whether changes can be sent now. */
bool dfs_files_session_is_usable(const struct dfs_files *files);

/* The session is not usable. Calls request->go: with OK to look again, or with an error. */
void dfs_files_session_await(struct files_request *request);

/* true: the request may send its change. Otherwise request->go is called: with OK to try again, or with an error. */
bool dfs_files_session_admits(struct files_request *request);

/* A request of this session has ended with `status`, which may mean that the session has. */
void dfs_files_session_check(struct dfs_files *files, uint64_t session, enum dfs_status status);

/* Whether a hard mount sends the request again, because its session ended while it waited. Call this after
 * dfs_files_session_check; dfs_files_session_admits then waits for the next session. */
bool dfs_files_session_repeats(const struct files_request *request, enum dfs_status status);

/* The account may have changed: changes wait for the next RENEW. */
void dfs_files_session_doubt(struct dfs_files *files);

/* Forgets the session, and returns its ID for a SESSION_CLOSE. `event` is the reason, for the trace. */
uint64_t dfs_files_session_leave(struct dfs_files *files, const char *event);

/* Sends SESSION_OPEN in session.call, for the heir of the lost session if there is one. */
void dfs_files_session_ask(struct dfs_files *files,
                           void (*done)(struct files_call *call, const struct dfs_client_result *result));

/* Replaces the lost session by session.next. */
void dfs_files_session_succeed(struct dfs_files *files);

/* A change may still be applied later, which only the end of this session prevents. */
void dfs_files_session_abandon(struct dfs_files *files, uint64_t session);

void dfs_files_on_leave(struct dfs_files *files, uint64_t id);

/* For a program whose mount is fenced. */
extern const char dfs_files_fenced_words[];

/* For a change that is refused because the leader is of the previous release, and lacks extents. */
extern const char dfs_files_upgrade_words[];

extern const struct dfs_gate dfs_files_session_gate;

#endif
