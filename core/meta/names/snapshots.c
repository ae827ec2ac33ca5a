/*
 * SET_SNAPSHOT, KEEP_SNAPSHOT, SET_SCHEDULE and SNAPSHOTS.
 */
#include "core/base/minmax.h"
#include "core/meta/access/audit.h"
#include "core/meta/admit/admit.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/folders.h"
#include "core/meta/snapshots/take.h"
#include "core/meta/tree/read.h"
#include "core/meta/tree/scope.h"
#include "core/meta/tree/view.h"

#include <stdio.h>
#include <string.h>

/* A snapshot or schedule on the wire, with room for all its texts but the path. */
#define ENTRY_BYTES 512
#define TEMPORARY_MS_MAX (UINT64_C(24) * 3600 * 1000)
/* The clock of the cluster that a snapshot is copied from may be this far ahead. */
#define CLOCK_SLACK_MS (UINT64_C(3600) * 1000)

static struct meta_result find_folder(const struct dfs_meta *meta, struct dfs_text path,
                                      struct meta_folder **ret_folder)
{
    const struct meta_found found = meta_find(meta, path, DFS_KIND_ANY);

    *ret_folder = found.folder;
    if (found.folder != NULL)
        return meta_status(DFS_OK, NULL);
    return found.version != NULL ? meta_status(DFS_NOT_A_FOLDER, "only a directory can have snapshots")
                                 : meta_status(DFS_NOT_FOUND, "no such directory");
}

static struct meta_result check(const struct dfs_meta *meta, struct dfs_text path, struct dfs_text name,
                                struct meta_folder **ret_folder)
{
    if (dfs_snapshot_name_fault(name) != NULL)
        return meta_status(DFS_BAD_REQUEST, dfs_snapshot_name_fault(name));
    return find_folder(meta, path, ret_folder);
}

/* A removed directory keeps some of its snapshots. `tick` 0: any. *ret_snapshot stays NULL after a refusal. */
static struct meta_result find_to_change(struct dfs_meta *meta, const struct meta_request *request,
                                         struct dfs_text name, uint64_t tick, const struct meta_snapshot **ret_snapshot)
{
    const struct dfs_text path = *request->intent.target.path;
    const struct meta_folder *folder = meta_namespace_folder(meta->ns, path.at, path.count);
    const struct meta_snapshot *snapshot =
        folder == NULL ? NULL : meta_snapshots_named(&meta->ns->snapshots, folder->number, name.at, name.count);
    struct meta_folder *shown;
    const struct meta_result checked = check(meta, path, name, &shown);

    if (snapshot == NULL && checked.status != DFS_OK)
        return checked;
    if (snapshot == NULL || (tick != 0 && tick != snapshot->tick))
        return meta_status(DFS_NOT_FOUND, "the directory has no snapshot with this name; dfs snapshot list shows to "
                                          "which directory each belongs");
    if (snapshot->is_protected && !meta_scope_allows(request->peer, "a", path))
        return meta_status(meta_denied(meta).status,
                           "the snapshot is protected; only an administrator can delete it or change its expiry");
    *ret_snapshot = snapshot;
    return meta_status(DFS_OK, NULL);
}

/* `what` NULL: the audit log omits it. */
static struct meta_result applied(struct dfs_meta *meta, const struct meta_request *request, const char *what,
                                  struct dfs_text name, uint64_t tick)
{
    const struct dfs_text path = *request->intent.target.path;
    char text[DFS_PATH_BYTES_MAX + DFS_SNAPSHOT_NAME_BYTES_MAX + 8];

    (void)snprintf(text, sizeof text, "%.*s of /%.*s", (int)name.count, name.at, (int)path.count, path.at);
    if (what != NULL)
        meta_audit(meta, request->peer, what, text, strlen(text));
    return (struct meta_result){.is_applied = true, .version = tick};
}

/* SET_SNAPSHOT ------------------------------------------------------------------------------------------- */

static bool has_real_index(const struct meta_namespace *ns, const struct meta_folder *folder, bool is_folder)
{
    const meta_path_no found =
        meta_paths_find(&ns->paths, folder->no, is_folder, DFS_SNAPSHOTS_NAME, strlen(DFS_SNAPSHOTS_NAME));

    return found != 0 && meta_path_at(&ns->paths, found)->height != 0;
}

static struct meta_result create(struct dfs_meta *meta, const struct meta_request *request,
                                 const struct dfs_m_set_snapshot *body, const struct meta_folder *folder)
{
    char numbered[DFS_SNAPSHOT_NAME_BYTES_MAX + 1];
    const struct meta_snapshot_order order = {
        .folder = folder,
        .name = body->adds_tick != 0 ? dfs_snapshot_name_with_tick(body->name, meta->ns->sequence + 1, numbered)
                                     : body->name,
        .account = request->peer->claims.subject,
        .keep_ms = body->keep_ms,
        .shown_ms = body->created_ms <= meta->wall / DFS_MILLISECONDS + CLOCK_SLACK_MS ? body->created_ms : 0,
        .use = (enum dfs_snapshot_use)body->use,
        .is_protected = body->is_protected != 0,
        .operation = &body->operation,
        .has_given_up = request->has_given_up,
        .is_privileged = meta_scope_allows(request->peer, "a", body->path)};
    const char *limit = meta_snapshot_limit(meta, &order);
    const bool is_temporary = body->use == DFS_SNAPSHOT_TEMPORARY;

    if (is_temporary && (body->keep_ms == 0 || body->keep_ms > TEMPORARY_MS_MAX))
        return meta_status(DFS_BAD_REQUEST, "a temporary snapshot must expire within a day; a hold can extend it");
    if (meta_snapshots_named(&meta->ns->snapshots, folder->number, order.name.at, order.name.count) != NULL)
        return meta_status(DFS_EXISTS, "the directory already has a snapshot with this name");
    /* Restore addresses its safety snapshot by tick, and must work whatever was put into the directory. */
    if (body->adds_tick == 0 && (has_real_index(meta->ns, folder, true) || has_real_index(meta->ns, folder, false)))
        return meta_status(DFS_EXISTS, "the directory has an entry named .snapshots, which would hide the snapshot; "
                                       "rename that entry");
    if (limit != NULL)
        return meta_status(DFS_QUOTA_EXCEEDED, limit);
    struct meta_result result =
        applied(meta, request, is_temporary ? NULL : "snapshot created", order.name, meta_snapshot_take(meta, &order));

    if (request->has_given_up)
        result.words = "the snapshot may lack recent changes of a mount with --write-behind that has not stored them "
                       "within 5 s; see dfs sessions";
    return result;
}

static struct meta_result delete(struct dfs_meta *meta, const struct meta_request *request,
                                 const struct dfs_m_set_snapshot *body)
{
    const struct meta_snapshot *snapshot = NULL;
    const struct meta_result found = find_to_change(meta, request, body->name, body->tick, &snapshot);

    if (snapshot == NULL)
        return found;
    const uint64_t tick = snapshot->tick;
    const char *what = snapshot->is_temporary ? NULL : "snapshot deleted";

    meta_snapshot_delete(meta, tick, "set_snapshot");
    return applied(meta, request, what, body->name, tick);
}

struct meta_intent meta_intent_set_snapshot(struct dfs_m_set_snapshot *body)
{
    return (struct meta_intent){.operation = &body->operation,
                                .appends = META_APPENDS_ALWAYS,
                                .target = {.path = &body->path,
                                           .modes = body->is_protected != 0 ? "a" : "w",
                                           .reach = body->deletes != 0 ? META_REACH_NAME : META_REACH_SNAPSHOT}};
}

struct meta_result meta_on_set_snapshot(struct dfs_meta *meta, struct meta_request *request,
                                        const struct dfs_m_set_snapshot *body)
{
    if (body->deletes != 0)
        return delete(meta, request, body);
    struct meta_folder *folder = NULL;
    const struct meta_result checked = check(meta, body->path, body->name, &folder);

    return folder == NULL ? checked : create(meta, request, body, folder);
}

/* KEEP_SNAPSHOT ------------------------------------------------------------------------------------------ */

/* An expired snapshot counts toward the limits again, and an ordinary one needs its directory. */
static struct meta_result check_extension(const struct dfs_meta *meta, const struct meta_snapshot *snapshot)
{
    const struct meta_snapshot_order order = {.folder = meta_folders_find(&meta->ns->folders, snapshot->folder),
                                              .account = snapshot->account->name,
                                              .shown_ms = snapshot->shown_ms,
                                              .use = snapshot->is_undo ? DFS_SNAPSHOT_UNDO : DFS_SNAPSHOT_ORDINARY,
                                              .is_protected = snapshot->is_protected,
                                              .is_privileged = true};
    const char *limit = snapshot->is_expired ? meta_snapshot_limit(meta, &order) : NULL;

    if (snapshot->is_temporary)
        return meta_status(DFS_BAD_REQUEST, "only a hold can extend a temporary snapshot");
    if (!snapshot->is_undo && !order.folder->made)
        return meta_status(DFS_NOT_FOUND, "the directory was removed; create it again with dfs mkdir first");
    return meta_status(limit != NULL ? DFS_QUOTA_EXCEEDED : DFS_OK, limit);
}

struct meta_intent meta_intent_keep_snapshot(struct dfs_m_keep_snapshot *body)
{
    return (struct meta_intent){.operation = &body->operation,
                                .appends = META_APPENDS_ALWAYS,
                                .target = {.path = &body->path, .modes = body->ends_holds != 0 ? "a" : "w"}};
}

struct meta_result meta_on_keep_snapshot(struct dfs_meta *meta, struct meta_request *request,
                                         const struct dfs_m_keep_snapshot *body)
{
    struct dfs_w_snapshot_hold holds[META_HOLDS_PER_SNAPSHOT_MAX];
    const struct meta_snapshot *snapshot = NULL;
    struct meta_result checked = find_to_change(meta, request, body->name, 0, &snapshot);

    if (snapshot != NULL && body->keep_ms != 0)
        checked = check_extension(meta, snapshot);
    if (snapshot == NULL || checked.status != DFS_OK)
        return checked;
    struct meta_r_snapshot record = meta_snapshot_record(snapshot, holds);

    if (body->keep_ms != 0) {
        record.due_ms = dfs_max(record.due_ms, meta_served_ms(meta) + body->keep_ms);
        record.is_expired = 0;
    }
    if (body->ends_holds != 0)
        record.holds_count = 0;
    meta_append_group(meta);
    meta_append(meta, META_RECORD_SNAPSHOT, &record);
    return applied(meta, request, body->ends_holds != 0 ? "snapshot released" : "snapshot extended", body->name,
                   record.tick);
}

/* SET_SCHEDULE ------------------------------------------------------------------------------------------- */

static struct meta_result check_schedule(const struct meta_snapshots *snapshots, const struct dfs_m_set_schedule *body,
                                         const struct meta_schedule *before)
{
    if (body->every_ms == 0)
        return meta_status(before != NULL ? DFS_OK : DFS_NOT_FOUND, "the directory has no schedule with this name");
    if (body->every_ms < 1000 || body->keep_ms < 1000)
        return meta_status(DFS_BAD_REQUEST, "--every and --keep must be at least 1s");
    if (body->keep_ms / body->every_ms >= META_PROTECTED_PER_FOLDER_MAX)
        return meta_status(DFS_BAD_REQUEST, "the schedule would exceed the limit of 1,024 snapshots for one directory; "
                                            "shorten --keep, or lengthen --every");
    if (before == NULL && snapshots->schedules.count >= META_SCHEDULES_MAX)
        return meta_status(DFS_QUOTA_EXCEEDED, "the cluster has 4,096 schedules, which is the limit; one on a parent "
                                               "directory covers everything below it");
    return meta_status(DFS_OK, NULL);
}

/* How many snapshots the schedules of a directory will have at most. */
static uint64_t scheduled_count(const struct meta_snapshots *snapshots, uint64_t folder)
{
    uint64_t count = 0;

    for (const struct meta_schedule *at = meta_schedules_after(snapshots, folder, "");
         at != NULL && at->folder == folder; at = meta_schedules_after(snapshots, folder, at->name))
        count += at->keep_ms / at->every_ms + 1;
    return count;
}

struct meta_intent meta_intent_set_schedule(struct dfs_m_set_schedule *body)
{
    return (struct meta_intent){
        .operation = &body->operation, .appends = META_APPENDS_ALWAYS, .target = {.path = &body->path, .modes = "a"}};
}

struct meta_result meta_on_set_schedule(struct dfs_meta *meta, struct meta_request *request,
                                        const struct dfs_m_set_schedule *body)
{
    char name[DFS_SCHEDULE_NAME_BYTES_MAX + 1];
    struct meta_folder *folder = NULL;

    if (body->name.count > DFS_SCHEDULE_NAME_BYTES_MAX)
        return meta_status(DFS_BAD_REQUEST, "the name of a schedule must not exceed 47 bytes");
    struct meta_result checked = check(meta, body->path, body->name, &folder);

    if (folder == NULL)
        return checked;
    (void)snprintf(name, sizeof name, "%.*s", (int)body->name.count, body->name.at);
    const struct meta_schedule *before = meta_schedules_find(&meta->ns->snapshots, folder->number, name);
    const struct meta_r_schedule record = {
        .folder = folder->number,
        .name = body->name,
        .account = dfs_text_of(request->peer->claims.subject),
        .every_ms = body->every_ms,
        .keep_ms = body->keep_ms,
        .period = before != NULL && before->every_ms == body->every_ms ? before->period : UINT64_MAX};

    checked = check_schedule(&meta->ns->snapshots, body, before);
    if (checked.status != DFS_OK)
        return checked;
    meta_append_group(meta);
    if (!folder->made)
        meta_folder_keep_keyless(meta, folder);
    meta_append(meta, META_RECORD_SCHEDULE, &record);
    checked = applied(meta, request, body->every_ms != 0 ? "schedule set" : "schedule removed", body->name, 0);
    if (scheduled_count(&meta->ns->snapshots, folder->number) > META_PROTECTED_PER_FOLDER_MAX)
        checked.words = "together, the schedules of this directory will exceed its limit of 1,024 snapshots, and then "
                        "skip some; shorten a --keep, or lengthen an --every";
    return checked;
}

/* SNAPSHOTS ---------------------------------------------------------------------------------------------- */

struct listing {
    struct dfs_meta *meta;
    const struct meta_peer *peer;
    const struct dfs_m_snapshots *query;
    const struct meta_folder *folder; /* the deepest one on the path; NULL: all that the peer may read */
    struct dfs_m_snapshots_page page;
    size_t bytes;
    uint32_t looks;
};

static bool is_full(struct listing *listing)
{
    const uint32_t count = listing->page.snapshots_count + listing->page.schedules_count;

    listing->page.more = listing->looks++ == listing->meta->config.bounds.list_looks ||
                         count == meta_entries_max(listing->meta, DFS_SNAPSHOTS_PAGE_MAX) ||
                         listing->bytes > META_PAGE_BYTES_MAX - DFS_PATH_BYTES_MAX - ENTRY_BYTES;
    return listing->page.more != 0;
}

/* false: the peer may not see what belongs to this directory. */
static bool take_path(struct listing *listing, uint64_t number, struct dfs_text *ret_path)
{
    const struct meta_namespace *ns = listing->meta->ns;
    const struct meta_folder *folder = meta_folders_find(&ns->folders, number);

    if (folder == NULL)
        return false;
    *ret_path =
        folder->path == 0 ? dfs_text_of("") : meta_path_text(listing->meta, meta_path_at(&ns->paths, folder->path));
    listing->bytes += ENTRY_BYTES + ret_path->count;
    return listing->folder != NULL || meta_scope_allows(listing->peer, "r", *ret_path);
}

/* Converts a service time. */
static uint64_t wall_ms_at(const struct dfs_meta *meta, uint64_t at_ms)
{
    return meta->wall / DFS_MILLISECONDS + at_ms - dfs_min(at_ms, meta_served_ms(meta));
}

static struct dfs_w_retention retention_of(const struct dfs_meta *meta, const struct meta_r_snapshot *record)
{
    struct dfs_w_retention retention = {
        .use = record->use, .is_expired = record->is_expired, .holds = record->holds_count};

    for (uint32_t i = 0; i < record->holds_count; i++) {
        const uint64_t held_ms = wall_ms_at(meta, record->holds[i].until_ms);

        if (held_ms > retention.held_ms) {
            retention.held_ms = held_ms;
            retention.holder = record->holds[i].account;
        }
    }
    return retention;
}

static void add_snapshot(struct listing *listing, const struct meta_snapshot *snapshot, uint64_t folder)
{
    struct dfs_m_snapshots_page *page = &listing->page;
    struct dfs_w_snapshot_hold holds[META_HOLDS_PER_SNAPSHOT_MAX];
    const struct meta_r_snapshot record = meta_snapshot_record(snapshot, holds);
    struct dfs_w_snapshot shown = {
        .name = record.name,
        .tick = snapshot->tick,
        .folder = folder,
        .account = record.account,
        .created_ms = snapshot->shown_ms != 0 ? snapshot->shown_ms : snapshot->created_ms,
        .due_ms = snapshot->due_ms == META_FOREVER ? 0 : wall_ms_at(listing->meta, snapshot->due_ms),
        .is_protected = snapshot->is_protected};

    page->after = snapshot->tick;
    if ((snapshot->is_temporary && listing->query->lists_temporary == 0) ||
        !take_path(listing, snapshot->folder, &shown.path))
        return;
    page->snapshots[page->snapshots_count++] = shown;
    page->retentions[page->retentions_count++] = retention_of(listing->meta, &record);
}

static void list_snapshots(struct listing *listing)
{
    const struct meta_snapshots *snapshots = &listing->meta->ns->snapshots;
    const struct dfs_m_snapshots_page *page = &listing->page;
    const struct meta_snapshot *snapshot;
    struct meta_past past;

    if (listing->folder == NULL) {
        while (page->after < UINT64_MAX && (snapshot = meta_snapshots_from(snapshots, page->after + 1)) != NULL &&
               !is_full(listing))
            add_snapshot(listing, snapshot, snapshot->folder);
        return;
    }
    while ((snapshot = meta_view_snapshot_after(listing->meta, listing->folder, listing->query->path, page->after,
                                                &past)) != NULL &&
           !is_full(listing))
        add_snapshot(listing, snapshot, past.meaning.subject.number);
}

static bool covers(const struct listing *listing, const struct meta_schedule *schedule)
{
    const struct meta_folder *folder = listing->folder;

    while (folder != NULL && folder->number != schedule->folder)
        folder = meta_folder_parent(listing->meta->ns, folder);
    return folder != NULL || listing->folder == NULL;
}

static void list_schedules(struct listing *listing)
{
    const struct meta_snapshots *snapshots = &listing->meta->ns->snapshots;
    struct dfs_m_snapshots_page *page = &listing->page;
    char name[DFS_SNAPSHOT_NAME_BYTES_MAX + 2];

    (void)snprintf(name, sizeof name, "%.*s", (int)page->after_name.count, page->after_name.at);
    for (const struct meta_schedule *at = meta_schedules_after(snapshots, page->after, name);
         at != NULL && !is_full(listing); at = meta_schedules_after(snapshots, at->folder, at->name)) {
        struct dfs_w_schedule shown = {.name = dfs_text_of(at->name),
                                       .every_ms = at->every_ms,
                                       .keep_ms = at->keep_ms,
                                       .failure = dfs_text_of(at->failure != NULL ? at->failure : "")};

        page->after = at->folder;
        page->after_name = shown.name;
        if (covers(listing, at) && take_path(listing, at->folder, &shown.path))
            page->schedules[page->schedules_count++] = shown;
    }
}

/* A removed directory is found only if a snapshot contains it. */
static struct meta_result find_listed(const struct dfs_meta *meta, const struct dfs_m_snapshots *body,
                                      struct meta_folder **ret_folder)
{
    const struct meta_result found = find_folder(meta, body->path, ret_folder);
    struct meta_place place;
    struct meta_past past;

    if (found.status != DFS_NOT_FOUND || body->may_be_removed == 0 ||
        !meta_path_is_valid(body->path.at, body->path.count))
        return found;
    meta_namespace_follow(meta->ns, body->path.at, body->path.count, &place);
    *ret_folder = meta_namespace_folder(meta->ns, body->path.at, body->path.count);
    if (*ret_folder == NULL)
        *ret_folder = meta_folder_at(&meta->ns->folders, place.folder);
    return meta_view_snapshot_after(meta, *ret_folder, body->path, 0, &past) != NULL ? meta_status(DFS_OK, NULL)
                                                                                     : found;
}

struct meta_intent meta_intent_snapshots(struct dfs_m_snapshots *body)
{
    return (struct meta_intent){.target = {.path = body->is_all != 0 ? NULL : &body->path, .modes = "r"}};
}

struct meta_result meta_on_snapshots(struct dfs_meta *meta, struct meta_request *request,
                                     const struct dfs_m_snapshots *body)
{
    struct dfs_w_snapshot snapshots[DFS_SNAPSHOTS_PAGE_MAX];
    struct dfs_w_schedule schedules[DFS_SNAPSHOTS_PAGE_MAX];
    struct dfs_w_retention retentions[DFS_SNAPSHOTS_PAGE_MAX];
    struct meta_folder *folder = NULL;
    const struct meta_result found = body->is_all != 0 ? meta_status(DFS_OK, NULL) : find_listed(meta, body, &folder);
    struct listing listing = {.meta = meta,
                              .peer = request->peer,
                              .query = body,
                              .folder = folder,
                              .page = {.after = body->after,
                                       .after_name = body->after_name,
                                       .cluster = meta->config.cluster,
                                       .snapshots = snapshots,
                                       .schedules = schedules,
                                       .retentions = retentions}};

    if (found.status != DFS_OK)
        return found;
    if (body->of_schedules != 0)
        list_schedules(&listing);
    else
        list_snapshots(&listing);
    return meta_answer(meta, request, &listing.page);
}
