/*
 * holds.h - the records of sessions, and of their locks and reservations.
 */
#ifndef DFS_CORE_META_PERSIST_HOLDS_H
#define DFS_CORE_META_PERSIST_HOLDS_H

#include "core/meta/journal/record.h"
#include "core/meta/state/sessions.h"

/* The records point into the state. */
struct meta_r_session meta_session_record(const struct meta_session *session);
struct meta_r_hold meta_hold_record(const struct meta_hold *hold);

/* BAD_REQUEST: the record is damaged. */
enum dfs_status meta_session_apply(struct meta_sessions *sessions, const struct meta_r_session *record);
enum dfs_status meta_hold_apply(struct meta_sessions *sessions, const struct meta_r_hold *record);

#endif
