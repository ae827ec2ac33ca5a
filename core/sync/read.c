/* Reads entries, listings and ranges from a local tree, a cluster or a snapshot. */
#include "core/sync/inside.h"

/* How a request names the job's entry on one side. */
struct address {
    char room[DFS_TREE_PATH_BYTES];
    struct dfs_text path;
    struct dfs_w_past within;
    uint32_t count;
};

static void address_of(const struct sync_job *job, enum dfs_sync_side side, struct address *ret_at)
{
    const char *path = side == DFS_TARGET && job->place != NULL ? job->place : job->path;
    const char *slash = strrchr(dfs_tree_path(job->policy->trees[side].path, path, ret_at->room), '/');
    const char *name = slash != NULL ? slash + 1 : ret_at->room;

    ret_at->within = job->at[side]->past;
    ret_at->count = ret_at->within.tick != 0;
    ret_at->path = dfs_text_of(ret_at->count == 0 ? ret_at->room : job->is_directory ? "" : name);
}

static struct dfs_tree_entry entry_of(const struct dfs_w_item *item, const struct dfs_w_state *state,
                                      const struct dfs_w_past *past, const struct dfs_w_details *details)
{
    struct dfs_tree_entry entry = {.item = *item};

    if (state != NULL)
        entry.state = *state;
    if (details != NULL)
        entry.details = *details;
    if (past != NULL) {
        entry.past = *past;
        entry.item.entry = past->entry;
    }
    entry.other_names = entry.state.other_names;
    entry.has_holes = entry.state.hole_bytes > 0;
    return entry;
}

static void take_entry(struct sync_job *job, const struct dfs_client_result *result)
{
    const struct dfs_m_looked *m = result->message;
    const struct dfs_tree_entry entry =
        entry_of(&m->item, &m->state, m->pasts_count > 0 ? m->pasts : NULL, m->details_count > 0 ? m->details : NULL);

    sync_keep(job, job->into, &entry);
}

void sync_look(struct sync_job *job, enum dfs_sync_side side, const struct dfs_sync_tree *tree, const char *path,
               struct dfs_tree_entry **into)
{
    struct dfs_w_past within = tree->past;
    char full[DFS_TREE_PATH_BYTES];

    sync_keep(job, job->into = into, NULL);
    sync_catch(job, sync_ignore_missing);
    if (tree->site == DFS_SITE_LOCAL)
        sync_call_local(job, (struct dfs_tree_op){.verb = DFS_TREE_LOOK, .root = tree->path, .path = path});
    if (tree->site < DFS_SITE_FIRST)
        return;
    const struct dfs_m_look look = {.path = dfs_text_of(dfs_tree_path(within.tick != 0 ? "" : tree->path, path, full)),
                                    .kind = job->is_directory ? DFS_KIND_FOLDER : DFS_KIND_FILE,
                                    .within = &within,
                                    .within_count = within.tick != 0,
                                    .wants_details = job->policy->mode != DFS_SYNC_LIST};

    sync_call(job, side, DFS_CLIENT_LOOK, &look, take_entry);
}

/* Listings --------------------------------------------------------------------------------------------------------- */

static void take_page(struct sync_job *job, const struct dfs_client_result *result)
{
    const struct dfs_m_folder_page *m = result->message;
    const struct dfs_tree_entry *directory = job->at[job->side];
    char name[DFS_PATH_BYTES_MAX + 2];

    if (directory->past.tick == 0 && m->folder.entry != 0 && m->folder.entry != directory->item.entry)
        sync_fail(job, DFS_NOT_FOUND, "another directory has taken its name");
    else if (m->is_filtered != 0 && (!job->policy->tolerates || job->policy->removes))
        sync_fail(job, DFS_DENIED, "your account may read only part of this directory");
    else if (m->is_filtered != 0 && job->side == DFS_SOURCE && job->sync->pass == SYNC_COPY)
        sync_report(job, DFS_SYNC_WARNING, DFS_OK, "your account may read only part of the source");
    job->pages[job->side].more = job->status == DFS_OK && m->more != 0 && m->items_count > 0;
    for (uint32_t i = 0, implied = 0; i < m->items_count && job->status == DFS_OK; i++) {
        struct dfs_tree_entry entry =
            entry_of(&m->items[i], i < m->states_count ? &m->states[i] : NULL, i < m->pasts_count ? &m->pasts[i] : NULL,
                     i < m->details_count ? &m->details[i] : NULL);

        (void)snprintf(name, sizeof name, "%.*s%s", (int)entry.item.name.count, entry.item.name.at,
                       entry.item.kind == DFS_KIND_FOLDER ? "/" : "");
        entry.item.name = dfs_text_of(name);
        entry.is_implied = implied < m->implied_count && m->implied[implied].value == i;
        implied += entry.is_implied;
        sync_page_add(job, &entry);
    }
}

static void on_found_elsewhere(struct sync_job *job)
{
    if (!sync_caught(job, DFS_NOT_FOUND))
        sync_fail(job, DFS_NOT_FOUND,
                  "the directory was renamed while the tree was being listed; retry, or read from a snapshot");
}

/* A live directory that was removed meanwhile is empty, but one that was renamed must be reported. */
static void on_listed(struct sync_job *job)
{
    const struct dfs_tree_entry *directory = job->at[job->side];

    if (job->side == DFS_TARGET && job->policy->overwrites && !job->policy->removes && sync_caught(job, DFS_DENIED))
        job->is_blind = true;
    else if (job->side == DFS_TARGET_BASE && sync_is_local(job, DFS_TARGET))
        sync_ignore(job);
    if (sync_is_local(job, job->side) || directory->past.tick != 0 ||
        (!sync_caught(job, DFS_NOT_FOUND) && !sync_caught(job, DFS_NOT_A_FOLDER)))
        return;
    sync_catch(job, on_found_elsewhere);
    sync_call(job, job->side, DFS_CLIENT_LOOK, &(struct dfs_m_look){.path = {"", 0}, .at = directory->item.entry},
              NULL);
}

void sync_list(struct sync_job *job, enum dfs_sync_side side)
{
    struct sync_page *page = &job->pages[side];
    struct address at;

    DFS_ASSERT(page->next == page->count);
    dfs_free(page->at);
    *page = (struct sync_page){.after = page->after};
    job->side = side;
    address_of(job, side, &at);
    sync_catch(job, on_listed);
    if (sync_is_local(job, side))
        sync_call_local(job, (struct dfs_tree_op){DFS_TREE_LIST, job->policy->trees[side].path, .after = page->after});
    else
        sync_call(job, side, DFS_CLIENT_READ_FOLDER,
                  &(struct dfs_m_read_folder){.path = at.path,
                                              .after = dfs_text_of(page->after),
                                              .limit = job->policy->limits.page_entries,
                                              .within = &at.within,
                                              .within_count = at.count,
                                              .wants_details = job->policy->mode != DFS_SYNC_LIST},
                  take_page);
}

/* Encryption ------------------------------------------------------------------------------------------------------- */

static void take_secrets(struct sync_job *job, const struct dfs_client_result *result)
{
    if (((const struct dfs_m_properties_done *)result->message)->secrets_count == 0)
        return;
    job->sync->refusals++;
    sync_stop(job->sync, DFS_REFUSED, DFS_SEALED_REFUSED_WORDS);
    sync_fail(job, DFS_REFUSED, DFS_SEALED_REFUSED_WORDS);
}

void sync_refuse_sealed(struct sync_job *job)
{
    struct address at;

    address_of(job, DFS_SOURCE, &at);
    sync_catch(job, sync_ignore_missing); /* then it cannot be copied either */
    sync_call(job, DFS_SOURCE, DFS_CLIENT_PROPERTIES,
              &(struct dfs_m_properties){.path = at.path, .within = &at.within, .within_count = at.count},
              take_secrets);
}

/* Ranges ----------------------------------------------------------------------------------------------------------- */

static void take_spans(struct sync_job *job, const struct dfs_client_result *result)
{
    const struct dfs_m_extents_page *m = result->message;

    for (uint32_t i = 0; i < m->spans_count; i++)
        dfs_spans_add(job->spans, m->spans[i].from, dfs_min(m->spans[i].to, job->at[job->side]->item.size_bytes));
    job->query.offset = m->next;
}

static void read_spans(struct sync_job *job)
{
    const struct dfs_m_extents extents = {
        .file = job->query.file, .which = DFS_SPANS_DATA, .offset = job->query.offset};

    if (job->query.offset >= job->at[job->side]->item.size_bytes)
        return;
    SYNC_DO(job, read_spans);
    if (dfs_id_is_zero(&job->query.other))
        sync_call(job, job->side, DFS_CLIENT_EXTENTS, &extents, take_spans);
    else
        sync_call(job, job->side, DFS_CLIENT_COMPARE, &job->query, take_spans);
}

void sync_read_extents(struct sync_job *job, enum dfs_sync_side side, struct dfs_spans_list *into)
{
    job->side = side;
    job->spans = into;
    job->query = (struct dfs_m_compare){.file = job->at[side]->item.file};
    if (!job->at[side]->has_holes)
        dfs_spans_add(into, 0, job->at[side]->item.size_bytes);
    else if (sync_is_local(job, side))
        sync_call_local(job, (struct dfs_tree_op){DFS_TREE_EXTENTS, .root = job->policy->trees[side].path});
    else
        read_spans(job);
}

void sync_read_changes(struct sync_job *job, const struct dfs_id *other)
{
    job->side = DFS_SOURCE;
    job->spans = &job->content.changed;
    job->query = (struct dfs_m_compare){.file = job->at[DFS_SOURCE]->item.file, .other = *other};
    read_spans(job);
}
