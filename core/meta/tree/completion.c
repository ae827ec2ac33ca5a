#include "core/meta/tree/completion.h"

#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/state/incomplete.h"
#include "core/meta/state/sessions.h"

static const struct meta_r_unfinished *mark_of(const struct dfs_meta *meta, const struct meta_version *version)
{
    return version != NULL ? meta_incomplete_find(&meta->records->incomplete, &version->file.id) : NULL;
}

struct meta_r_unfinished meta_completion_mark_after(const struct dfs_meta *meta, const struct meta_version *previous,
                                                    uint64_t session)
{
    const struct meta_r_unfinished *before = mark_of(meta, previous);
    struct meta_r_unfinished mark = {.session = session};

    if (before != NULL)
        mark.shown = before->shown;
    else if (meta_version_is_public(previous) && meta_version_is_regular(previous))
        mark.shown = previous->file.id;
    return mark;
}

uint64_t meta_completion_writer(const struct dfs_meta *meta, const struct meta_version *version)
{
    const struct meta_r_unfinished *mark = mark_of(meta, version);
    const struct meta_session *session = mark != NULL ? meta_sessions_find(meta->sessions, mark->session) : NULL;

    return session != NULL && !session->has_lapsed ? session->id : 0;
}

void meta_completion_mark(struct dfs_meta *meta, const struct dfs_id *file, struct meta_r_unfinished mark)
{
    mark.file = *file;
    if (mark.session != 0)
        meta_append(meta, META_RECORD_UNFINISHED, &mark);
}

void meta_completion_finish(struct dfs_meta *meta, const struct meta_version *version)
{
    if (mark_of(meta, version) != NULL)
        meta_append(meta, META_RECORD_UNFINISHED, &(struct meta_r_unfinished){.file = version->file.id});
}

void meta_completion_on_move(struct dfs_meta *meta, const struct meta_version *version,
                             const struct meta_version *replaced)
{
    const struct meta_r_unfinished *mark = mark_of(meta, version);

    if (mark != NULL)
        meta_completion_mark(meta, &version->file.id, meta_completion_mark_after(meta, replaced, mark->session));
}

struct meta_found meta_completion_shown(const struct dfs_meta *meta, struct meta_found found)
{
    const struct meta_r_unfinished *mark = mark_of(meta, found.version);

    if (mark == NULL)
        return found;
    found.version = meta_namespace_file(meta->ns, &mark->shown);
    /* Under another name, it was never the object of this key, and its readers may have other scopes. */
    const bool is_kept = meta_version_is_public(found.version) && found.version->trash != 0 &&
                         meta_version_path(meta->ns, found.version) == found.name;

    return is_kept ? found : (struct meta_found){.folder = NULL};
}
