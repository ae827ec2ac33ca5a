/*
 * SESSIONS: lists the sessions for an operator, or the locks, reservations or open files of one.
 */
#include "core/meta/admin/sessions_page.h"

#include "core/meta/admit/admit.h"
#include "core/meta/sessions/session.h"
#include "core/meta/tree/read.h"

#include <string.h>

/* The message's own limits. */
#define SESSIONS_PAGE 64
#define HOLDS_PAGE 32

struct dfs_w_session meta_session_describe(const struct dfs_meta *meta, const struct meta_session *session)
{
    const dfs_time_ns heard_at = dfs_time_max(session->renewed_at, meta->clients->begun_at);

    return (struct dfs_w_session){.id = session->id,
                                  .user = dfs_text_of(session->user),
                                  .host = dfs_text_of(session->host),
                                  .is_mount = session->is_mount,
                                  .silent_ms = (meta->fair - heard_at) / DFS_MILLISECONDS,
                                  .pins = session->pins.files,
                                  .locks = session->locked_files,
                                  .reservations = session->reservations};
}

/* Empty if the file has no name any more. */
static struct dfs_text path_of(struct dfs_meta *meta, uint64_t entry)
{
    const struct meta_version *version = meta_namespace_entry(meta->ns, entry);
    const struct meta_path *path = version != NULL ? meta_version_path(meta->ns, version) : NULL;

    return path != NULL ? meta_path_text(meta, path) : dfs_text_of("");
}

static void list_sessions(const struct dfs_meta *meta, uint64_t after, struct dfs_m_sessions_page *page)
{
    const struct meta_session *session = meta_sessions_after(meta->sessions, after);

    for (; session != NULL && page->sessions_count < SESSIONS_PAGE;
         session = meta_sessions_after(meta->sessions, session->id))
        page->sessions[page->sessions_count++] = meta_session_describe(meta, session);
    page->more = session != NULL;
}

/* The trailing slash tells a write lease from a reserved name. */
static struct dfs_text directory_path(struct dfs_meta *meta, const struct meta_folder *folder)
{
    char *text = dfs_arena_take(&meta->scratch, DFS_PATH_BYTES_MAX, 1);

    if (text == NULL)
        return dfs_text_of("");
    size_t bytes = meta_path_write(meta->ns, meta_path_at(&meta->ns->paths, folder->path), text);

    if (bytes < DFS_PATH_BYTES_MAX)
        text[bytes++] = '/';
    return (struct dfs_text){.at = text, .count = (uint32_t)bytes};
}

static void list_holds(struct dfs_meta *meta, uint64_t session, uint64_t after, struct dfs_m_sessions_page *page)
{
    const struct meta_hold *hold = meta_holds_of_session(meta->sessions, session, after);

    for (; hold != NULL && page->holds_count < HOLDS_PAGE;
         hold = meta_holds_of_session(meta->sessions, session, hold->entry)) {
        struct dfs_w_hold *shown = &page->holds[page->holds_count++];

        *shown = (struct dfs_w_hold){.entry = hold->entry, .reserves = hold->reserves, .ranges = hold->locks.count};
        shown->path = path_of(meta, hold->entry);
        if (hold->locks.count > 0)
            shown->range = hold->locks.at[0];
        const struct meta_folder *leased = meta_folders_find_entry(&meta->ns->folders, hold->entry);

        if (leased != NULL && leased->path != 0)
            shown->path = directory_path(meta, leased);
    }
    page->more = hold != NULL;
}

/* Pins are unordered and may repeat an entry, so each page selects the lowest entries above `after`. */
static void list_open_files(struct dfs_meta *meta, uint64_t id, uint64_t after, struct dfs_m_sessions_page *page)
{
    const struct meta_session *session = meta_sessions_find(meta->sessions, id);
    uint64_t lowest[HOLDS_PAGE + 1];
    uint32_t count = 0;

    for (uint32_t i = 0; session != NULL && i < session->pins.count; i++) {
        const uint64_t entry = session->pins.at[i]->key.entry;
        uint32_t at = count;

        if (entry <= after)
            continue;
        while (at > 0 && lowest[at - 1] > entry)
            at--;
        if (at > 0 && lowest[at - 1] == entry)
            continue;
        memmove(lowest + at + 1, lowest + at, (count - at) * sizeof lowest[0]);
        lowest[at] = entry;
        if (count == HOLDS_PAGE)
            page->more = 1;
        else
            count++;
    }
    for (uint32_t i = 0; i < count; i++)
        page->holds[page->holds_count++] = (struct dfs_w_hold){.entry = lowest[i], .path = path_of(meta, lowest[i])};
}

struct meta_result meta_on_sessions(struct dfs_meta *meta, struct meta_request *request,
                                    const struct dfs_m_sessions *body)
{
    struct dfs_w_session sessions[SESSIONS_PAGE];
    struct dfs_w_hold holds[HOLDS_PAGE];
    struct dfs_m_sessions_page page = {.sessions = sessions, .holds = holds};

    if (body->session == 0)
        list_sessions(meta, body->after, &page);
    else if (body->open_files != 0)
        list_open_files(meta, body->session, body->after, &page);
    else
        list_holds(meta, body->session, body->after, &page);
    return meta_answer(meta, request, &page);
}
