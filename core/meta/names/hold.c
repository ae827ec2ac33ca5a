/*
 * HOLD_SNAPSHOT: a reader keeps a snapshot from expiring. The holds are part of the snapshot's record.
 */
#include "core/env/marks.h"
#include "core/meta/admit/admit.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/snapshots.h"
#include "core/meta/tree/scope.h"

#define HOLD_MS_MAX (UINT64_C(7) * 24 * 3600 * 1000)

/* The limit that forbids another hold, or NULL. */
static const char *limit_of(const struct dfs_meta *meta, const struct meta_snapshot *snapshot, struct dfs_text name)
{
    const struct meta_account *account = meta_accounts_find(&meta->ns->accounts, name.at, name.count);

    if (account != NULL && account->snapshot_holds >= META_HOLDS_PER_ACCOUNT_MAX)
        return "your account has 2,048 holds, which is the limit; an administrator can run dfs snapshot release";
    if (snapshot->holds_count == META_HOLDS_PER_SNAPSHOT_MAX)
        return "the snapshot has 256 holds, which is the limit; an administrator can run dfs snapshot release";
    return NULL;
}

static struct meta_result set_hold(struct dfs_meta *meta, const struct meta_snapshot *snapshot, struct dfs_text account,
                                   const struct dfs_m_hold_snapshot *body)
{
    struct dfs_w_snapshot_hold holds[META_HOLDS_PER_SNAPSHOT_MAX];
    struct meta_r_snapshot record = meta_snapshot_record(snapshot, holds);
    uint32_t at = 0;

    while (at < record.holds_count &&
           !(dfs_id_equal(&holds[at].holder, &body->holder) && dfs_text_equal(holds[at].account, account)))
        at++;
    if (at < record.holds_count)
        holds[at] = holds[--record.holds_count];
    else if (body->keep_ms == 0 || snapshot->due_ms == META_FOREVER)
        return (struct meta_result){.version = record.tick};
    else if (limit_of(meta, snapshot, account) != NULL)
        return meta_status(DFS_QUOTA_EXCEEDED, limit_of(meta, snapshot, account));
    if (body->keep_ms != 0) {
        DFS_MARK(&meta->env, SNAPSHOT_HELD);
        holds[record.holds_count++] =
            (struct dfs_w_snapshot_hold){account, body->holder, meta_served_ms(meta) + body->keep_ms};
    }
    meta_append_group(meta);
    meta_append(meta, META_RECORD_SNAPSHOT, &record);
    return (struct meta_result){.is_applied = true, .version = record.tick};
}

struct meta_intent meta_intent_hold_snapshot(struct dfs_m_hold_snapshot *body)
{
    return (struct meta_intent){.operation = &body->operation, .appends = META_APPENDS_ALWAYS};
}

struct meta_result meta_on_hold_snapshot(struct dfs_meta *meta, struct meta_request *request,
                                         const struct dfs_m_hold_snapshot *body)
{
    const struct meta_snapshot *snapshot = meta_snapshots_find(&meta->ns->snapshots, body->within.tick);
    char path[META_PAST_PATH_BYTES];
    size_t bytes;

    if (body->keep_ms > HOLD_MS_MAX)
        return meta_status(DFS_BAD_REQUEST, "a hold lasts at most 7 days; renew it, or use dfs snapshot keep");
    if (snapshot == NULL || !meta_past_path(meta->ns, snapshot, body->within.folder, path, &bytes))
        return meta_status(DFS_NOT_FOUND, "the snapshot has expired or was deleted");
    /* An account can release its hold even after the directory has left its scope. */
    if (body->keep_ms != 0 && !meta_scope_allows(request->peer, "r", (struct dfs_text){path, (uint32_t)bytes}))
        return meta_denied(meta);
    return set_hold(meta, snapshot, dfs_text_of(request->peer->claims.subject), body);
}
