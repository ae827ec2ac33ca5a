/* How a run affects quotas, what else a restore checks first, and the directories that it renames back. */
#include "core/sync/inside.h"
#include "core/wire/snapshot.h"

/* Of each side. Further moved directories are restored file by file. */
#define CANDIDATES_MAX 65536

void sync_refuse(struct sync_job *job, enum dfs_status status, const char *words)
{
    job->sync->refusals++;
    if (job->sync->pass == SYNC_CHECK)
        sync_report(job, DFS_SYNC_REFUSED, status, words);
}

/* Quotas, snapshots and schedules belong to a directory, and no snapshot brings them back -------------------------- */

static struct sync_pin *pin_at(struct dfs_sync *sync, struct dfs_text path, const char *what)
{
    struct sync_note *note = sync_note(sync, SYNC_PIN, path.at, path.count, what != NULL);

    if (what != NULL && note->more == NULL)
        ((struct sync_pin *)(note->more = dfs_alloc_zero(sizeof(struct sync_pin))))->what = what;
    return note != NULL ? note->more : NULL;
}

static void read_quotas(struct sync_job *job);
static void read_snapshots(struct sync_job *job);

static void take_quotas(struct sync_job *job, const struct dfs_client_result *result)
{
    const struct dfs_m_quotas_page *page = result->message;

    for (uint32_t i = 0; i < page->quotas_count; i++) {
        const struct dfs_w_quota *quota = &page->quotas[i];

        if (quota->is_account == 0)
            *pin_at(job->sync, quota->name, "") =
                (struct sync_pin){"a quota", true, {quota->bytes, quota->files}, {quota->bytes_max, quota->files_max}};
    }
    job->sync->listing.after = page->next;
    if (page->next != 0)
        SYNC_DO(job, read_quotas);
}

static void read_quotas(struct sync_job *job)
{
    sync_call(job, DFS_TARGET, DFS_CLIENT_QUOTAS, &(struct dfs_m_quotas){job->sync->listing.after}, take_quotas);
}

static bool is_earlier_undo(const struct sync_job *job, const struct dfs_w_snapshot *snapshot)
{
    const struct dfs_sync_policy *policy = job->policy;
    char room[DFS_SNAPSHOT_NAME_BYTES_MAX + 1];

    if (snapshot->tick <= policy->trees[DFS_TARGET_BASE].past.tick || snapshot->tick == job->sync->view.undo_tick)
        return false;
    return dfs_text_equal(snapshot->path, dfs_text_of(policy->trees[DFS_TARGET].path)) &&
           dfs_text_equal(snapshot->name, dfs_snapshot_name_with_tick(dfs_text_of(policy->undo), snapshot->tick, room));
}

static void take_snapshots(struct sync_job *job, const struct dfs_client_result *result)
{
    const struct dfs_m_snapshots_page *page = result->message;
    struct dfs_sync *sync = job->sync;

    for (uint32_t i = 0; i < page->snapshots_count; i++)
        if (i >= page->retentions_count || page->retentions[i].use == DFS_SNAPSHOT_ORDINARY)
            (void)pin_at(sync, page->snapshots[i].path, "snapshots of its own");
    for (uint32_t i = 0; i < page->snapshots_count; i++)
        sync->has_earlier_undo |= is_earlier_undo(job, &page->snapshots[i]);
    for (uint32_t i = 0; i < page->schedules_count; i++)
        (void)pin_at(sync, page->schedules[i].path, "a schedule");
    (void)snprintf(sync->listing_name, sizeof sync->listing_name, "%.*s",
                   page->more != 0 ? (int)page->after_name.count : 0, page->after_name.at);
    sync->listing.after = page->more != 0 ? page->after : 0;
    if (page->more != 0 || sync->listing.of_schedules++ == 0)
        SYNC_DO(job, read_snapshots);
}

static void read_snapshots(struct sync_job *job)
{
    job->sync->listing.after_name = dfs_text_of(job->sync->listing_name);
    sync_call(job, DFS_TARGET, DFS_CLIENT_SNAPSHOTS, &job->sync->listing, take_snapshots);
}

void sync_read_pins(struct sync_job *job)
{
    job->sync->listing = (struct dfs_m_snapshots){.path = {"", 0}, .is_all = 1};
    if (job->policy->undo != NULL) {
        SYNC_DO(job, read_quotas, read_snapshots);
    } else {
        sync_catch(job, sync_ignore); /* the server enforces them anyway */
        SYNC_DO(job, read_quotas);
    }
}

bool sync_is_planned(const struct sync_job *job)
{
    const bool may_have_quotas = !sync_is_local(job, DFS_TARGET);

    return job->policy->undo != NULL || (job->policy->weighs_risks && may_have_quotas && !job->is_blind);
}

static struct dfs_text present_path(const struct sync_job *job, char ret_path[DFS_TREE_PATH_BYTES])
{
    const char *path = job->place != NULL ? job->place : job->path;

    return dfs_text_of(dfs_tree_path(job->policy->trees[DFS_TARGET].path, path, ret_path));
}

/* Moves ------------------------------------------------------------------------------------------------------------ */

/* One within another is not followed, so the old paths stay valid. Neither is one that changes a quota's usage. */
static bool is_followed(const struct sync_move *move)
{
    if (move->is_too_long)
        return false;
    for (size_t side = 0; side < 2; side++)
        for (const struct sync_move *above = move->above[side]; above != NULL; above = above->above[side])
            if (above->is_seen[DFS_SOURCE] && above->is_seen[DFS_TARGET])
                return false;
    return move->is_seen[DFS_SOURCE] && move->is_seen[DFS_TARGET] && move->quota[DFS_SOURCE] == move->quota[DFS_TARGET];
}

static void note_candidate(struct sync_job *job, struct sync_note *note, enum dfs_sync_side side)
{
    struct sync_move *move = note->more;

    if (move == NULL) {
        move = note->more = dfs_alloc_zero(sizeof *move);
        move->next = job->sync->last_move;
        job->sync->last_move = move;
    }
    if (move->is_seen[side]) /* a dry run reads a live tree */
        return;
    job->move = note;
    move->is_seen[side] = true;
    move->above[side] = job->parent->move != NULL ? job->parent->move->more : NULL;
    move->quota[side] = job->quota;
    job->sync->has_moves |= move->is_seen[DFS_SOURCE] && move->is_seen[DFS_TARGET];
    if (side == DFS_TARGET) {
        move->entry = dfs_tree_entry_copy(job->at[side]);
        sync_set_text(&note->path, job->path, "");
    }
}

bool sync_follow_move(struct sync_job *job)
{
    const enum dfs_sync_side side = sync_exists(job->at[DFS_SOURCE]) ? DFS_SOURCE : DFS_TARGET;
    struct dfs_sync *sync = job->sync;

    if (!job->policy->revives || !job->policy->removes || job->policy->undo == NULL || !job->is_directory ||
        sync_exists(job->at[DFS_SOURCE]) == sync_exists(job->at[DFS_TARGET]))
        return true;
    const bool adds = sync->pass == SYNC_SURVEY && sync->candidates[side]++ < CANDIDATES_MAX;
    struct sync_note *note = sync_note(sync, SYNC_MOVE, &job->at[side]->item.entry, sizeof(uint64_t), adds);

    if (adds)
        note_candidate(job, note, side);
    if (note == NULL || sync->pass == SYNC_SURVEY || !is_followed(note->more))
        return true;
    job->parent->is_touched = true;
    if (side == DFS_TARGET)
        return false;
    job->move = note;
    sync_keep(job, &job->at[DFS_TARGET], ((const struct sync_move *)note->more)->entry);
    sync_set_text(&job->place, note->path, "");
    return true;
}

/* Entries ---------------------------------------------------------------------------------------------------------- */

void sync_plan_entry(struct sync_job *job)
{
    const struct dfs_tree_entry *source = job->at[DFS_SOURCE];
    const struct dfs_tree_entry *target = job->at[DFS_TARGET];
    char text[DFS_TREE_PATH_BYTES];

    if (!job->is_directory) {
        const uint64_t common = dfs_min(sync_quota_bytes(source), sync_quota_bytes(target));

        job->grown[SYNC_BYTES] = sync_quota_bytes(source) - common;
        job->shrunk[SYNC_BYTES] = sync_quota_bytes(target) - common;
        job->grown[SYNC_FILES] = !sync_exists(target);
        job->shrunk[SYNC_FILES] = !sync_exists(source);
        return;
    }
    const struct sync_pin *pin = pin_at(job->sync, present_path(job, text), NULL);

    if (pin != NULL && pin->is_quota)
        job->quota = pin;
    if (pin == NULL || sync_exists(source) || job->policy->undo == NULL)
        return;
    (void)snprintf(text, sizeof text, "the snapshot lacks this directory, which has %s; first move it elsewhere",
                   pin->what);
    sync_refuse(job, DFS_NOT_EMPTY, text);
}

static uint64_t sum(uint64_t a, uint64_t b)
{
    return a + dfs_min(b, UINT64_MAX - a);
}

static void check_quota(struct sync_job *job, struct dfs_text path)
{
    const struct sync_pin *pin = pin_at(job->sync, path, NULL);
    char words[DFS_TREE_PATH_BYTES];

    for (size_t unit = 0; pin != NULL && pin->is_quota && unit < SYNC_UNITS; unit++) {
        const uint64_t most = sum(pin->used[unit], job->grown[unit]);
        const uint64_t last = most - dfs_min(most, job->shrunk[unit]);

        if (job->grown[unit] == 0 || most <= pin->max[unit])
            continue;
        job->sync->is_tight |= job->policy->undo != NULL || (job->policy->removes && last <= pin->max[unit]);
        (void)snprintf(words, sizeof words, "/%.*s would have %llu %s, but its quota allows %llu; raise it, or %s less",
                       (int)path.count, path.at, (unsigned long long)last, unit == SYNC_BYTES ? "bytes" : "files",
                       (unsigned long long)pin->max[unit], job->policy->undo != NULL ? "restore" : "copy");
        if (last > pin->max[unit] && job->policy->undo != NULL)
            sync_refuse(job, DFS_QUOTA_EXCEEDED, words);
        else if (last > pin->max[unit])
            sync_risk_add(job->sync, DFS_RISK_QUOTA, words);
    }
}

void sync_plan_end(struct sync_job *job)
{
    char room[DFS_TREE_PATH_BYTES];

    for (size_t unit = 0; unit < SYNC_UNITS; unit++) {
        job->parent->grown[unit] = sum(job->parent->grown[unit], job->grown[unit]);
        job->parent->shrunk[unit] = sum(job->parent->shrunk[unit], job->shrunk[unit]);
    }
    if (!job->is_directory)
        return;
    struct dfs_text path = present_path(job, room);

    check_quota(job, path);
    while (job->path[0] == '\0' && path.count-- > 0)
        if (path.count == 0 || path.at[path.count] == '/')
            check_quota(job, path);
}
