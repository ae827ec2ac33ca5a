#include "core/meta/persist/holds.h"

#include <stdio.h>
#include <string.h>

struct meta_r_session meta_session_record(const struct meta_session *session)
{
    struct meta_r_session record = {.id = session->id,
                                    .user = dfs_text_of(session->user),
                                    .host = dfs_text_of(session->host),
                                    .is_mount = session->is_mount,
                                    .first_entry = session->first_entry,
                                    .wants_heir = session->wants_heir};

    memcpy(record.bearer, session->bearer, sizeof record.bearer);
    return record;
}

struct meta_r_hold meta_hold_record(const struct meta_hold *hold)
{
    return (struct meta_r_hold){.session = hold->session,
                                .entry = hold->entry,
                                .reserves = hold->reserves,
                                .locks = hold->locks.at,
                                .locks_count = hold->locks.count};
}

enum dfs_status meta_session_apply(struct meta_sessions *sessions, const struct meta_r_session *record)
{
    if (record->id == 0)
        return DFS_BAD_REQUEST;
    struct meta_session *session = meta_sessions_add(sessions, record->id);

    if (record->ended != 0) {
        meta_sessions_remove(sessions, session);
        return DFS_OK;
    }
    (void)snprintf(session->user, sizeof session->user, "%.*s", (int)record->user.count, record->user.at);
    (void)snprintf(session->host, sizeof session->host, "%.*s", (int)record->host.count, record->host.at);
    memcpy(session->bearer, record->bearer, sizeof session->bearer);
    session->is_mount = record->is_mount != 0;
    session->first_entry = record->first_entry;
    session->wants_heir = record->wants_heir != 0;
    return DFS_OK;
}

enum dfs_status meta_hold_apply(struct meta_sessions *sessions, const struct meta_r_hold *record)
{
    const struct dfs_ranges locks = {.at = record->locks, .count = record->locks_count};
    struct meta_session *session = meta_sessions_find(sessions, record->session);

    if (record->entry == 0 || !dfs_ranges_are_valid(&locks))
        return DFS_BAD_REQUEST;
    if (session != NULL) /* otherwise it has ended since, and the checkpoint knows */
        meta_holds_assign(sessions, session, record->entry, record->reserves != 0, &locks);
    return DFS_OK;
}
