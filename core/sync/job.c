/* The steps of jobs, their calls to the host, and the answers. */
#include "core/sync/inside.h"

void sync_set_text(char **text, const char *first, const char *second)
{
    const size_t bytes[] = {strlen(first), strlen(second) + 1};
    char *both = memcpy(dfs_alloc(bytes[0] + bytes[1]), first, bytes[0]);

    memcpy(both + bytes[0], second, bytes[1]);
    dfs_free(*text);
    *text = both;
}

void sync_keep(struct sync_job *job, struct dfs_tree_entry **slot, const struct dfs_tree_entry *entry)
{
    struct dfs_tree_entry *old = *slot;

    *slot = entry != NULL ? dfs_tree_entry_copy(entry) : &job->sync->nothing;
    if (old != &job->sync->nothing)
        dfs_free(old);
}

struct sync_job *sync_job_new(struct dfs_sync *sync, struct sync_job *parent, const char *name)
{
    struct sync_job *job = dfs_alloc(sizeof *job);

    *job = (struct sync_job){
        .id = ++sync->jobs_made, .sync = sync, .policy = &sync->policy, .began = sync->now, .parent = parent};
    sync_set_text(&job->path, parent != NULL ? parent->path : "", name);
    job->is_directory = dfs_tree_is_directory(name) && !sync->policy.is_file;
    job->found = &sync->nothing;
    for (size_t side = 0; side < DFS_SIDES; side++)
        job->at[side] = &sync->nothing;
    if (parent != NULL) {
        job->depth = parent->depth + 1;
        parent->children++;
    }
    sync->busy++;
    dfs_map_insert(&sync->jobs, job);
    dfs_list_push(&sync->all, &job->all);
    dfs_list_push(&sync->ready, &job->link);
    return job;
}

void sync_content_close(struct sync_job *job)
{
    struct sync_content *content = &job->content;

    job->sync->buffered_bytes -= content->buffer_bytes;
    dfs_free(content->buffer);
    dfs_free(content->changed.at);
    dfs_free(content->wanted.at);
    dfs_free(content->part.at);
    dfs_free(content->sources);
    *content = (struct sync_content){.donor = NULL};
}

void sync_job_free(struct sync_job *job)
{
    for (size_t side = 0; side < DFS_SIDES; side++) {
        struct sync_page *page = &job->pages[side];

        while (page->next < page->count)
            dfs_free(page->at[page->next++]);
        dfs_free(page->at);
        dfs_free(page->after);
        sync_keep(job, &job->at[side], NULL);
    }
    sync_keep(job, &job->found, NULL);
    sync_content_close(job);
    (void)dfs_map_remove(&job->sync->jobs, &job->id);
    dfs_list_remove(&job->all);
    dfs_free(job->previous);
    dfs_free(job->words);
    dfs_free(job->place);
    dfs_free(job->path);
    dfs_free(job);
}

void sync_job_run(struct sync_job *job)
{
    while (!job->is_waiting && job->steps_count > 0) {
        const uint32_t bit = 1u << --job->steps_count;
        const bool runs = job->status == DFS_OK || (job->catches & bit) != 0;

        job->catches &= ~bit;
        if (runs)
            job->steps[job->steps_count](job);
    }
    if (job->is_waiting)
        return;
    job->sync->busy--;
    if (job->parent != NULL && --job->parent->children == 0 && job->parent->wakes_at == DFS_NEVER)
        sync_wake(job->parent);
    sync_unblock(job->sync);
    sync_job_free(job);
}

void sync_push(struct sync_job *job, sync_step *const *steps)
{
    if (steps[1] != NULL)
        sync_push(job, steps + 1);
    DFS_ASSERT(job->steps_count < SYNC_STEPS_MAX);
    job->steps[job->steps_count++] = steps[0];
}

void sync_catch(struct sync_job *job, sync_step *step)
{
    SYNC_DO(job, step);
    job->catches |= 1u << (job->steps_count - 1);
}

bool sync_caught(struct sync_job *job, enum dfs_status status)
{
    if (job->status != status)
        return false;
    job->status = DFS_OK;
    return true;
}

void sync_ignore(struct sync_job *job)
{
    job->status = DFS_OK;
}

void sync_ignore_missing(struct sync_job *job)
{
    if (job->status == DFS_NOT_FOUND || job->status == DFS_NOT_A_FOLDER || job->status == DFS_IS_A_FOLDER)
        job->status = DFS_OK;
}

void sync_fail(struct sync_job *job, enum dfs_status status, const char *words)
{
    job->status = status;
    job->reason = DFS_REASON_NONE;
    sync_set_text(&job->words, words != NULL ? words : "", "");
}

void sync_stop(struct dfs_sync *sync, enum dfs_status status, const char *words)
{
    if (sync->view.status != DFS_OK)
        return;
    sync->view.status = status;
    (void)snprintf(sync->view.words, sizeof sync->view.words, "%s", words);
}

/* Waiting ---------------------------------------------------------------------------------------------------------- */

void sync_wait(struct sync_job *job, struct dfs_list *before)
{
    DFS_ASSERT(!job->is_waiting);
    job->is_waiting = true;
    if (before != NULL)
        dfs_list_insert(before, &job->link);
}

/* It counts as waiting until its turn, because an answer may come while its step still runs. */
void sync_wake(struct sync_job *job)
{
    DFS_ASSERT(job->is_waiting);
    job->sync->busy += job->wakes_at == DFS_NEVER;
    job->wakes_at = 0;
    dfs_list_remove(&job->link);
    dfs_list_push(&job->sync->ready, &job->link);
}

void sync_unblock(struct dfs_sync *sync)
{
    dfs_list_move_all(&sync->ready, &sync->blocked);
}

/* Calls ------------------------------------------------------------------------------------------------------------ */

static bool begin_call(struct sync_job *job, bool cleans_up)
{
    if (job->sync->view.status != DFS_OK && !cleans_up)
        sync_fail(job, DFS_ABORTED, "cancelled");
    else
        sync_wait(job, NULL);
    return job->is_waiting;
}

void sync_call(struct sync_job *job, enum dfs_sync_side side, enum dfs_client_command code, const void *argument,
               sync_take *take)
{
    const struct dfs_sync_host *host = &job->sync->host;

    job->side = side;
    job->site = job->policy->trees[side].site;
    job->take = take;
    DFS_ASSERT(job->site >= DFS_SITE_FIRST);
    if (begin_call(job, job->sync->view.is_closing))
        host->command(host->ctx, job->id, job->site, code, argument,
                      code == DFS_CLIENT_PUT || code == DFS_CLIENT_GET ? &job->data : NULL);
}

void sync_call_local(struct sync_job *job, struct dfs_tree_op op)
{
    job->op = op;
    job->op.root = op.root != NULL ? op.root : job->policy->trees[DFS_TARGET].path;
    job->op.path = op.path != NULL ? op.path : job->path;
    job->op.keeps_properties = job->policy->is_exact || job->policy->staging != NULL;
    if (begin_call(job, op.verb == DFS_TREE_DROP))
        job->sync->host.local(job->sync->host.ctx, job->id, &job->op);
}

static struct sync_job *answered(struct dfs_sync *sync, uint64_t id, enum dfs_status status, const char *words)
{
    struct sync_job *job = dfs_map_find(&sync->jobs, &id);

    DFS_ASSERT(job != NULL);
    if (status != DFS_OK)
        sync_fail(job, status, words);
    sync_wake(job);
    return job;
}

void dfs_sync_answer(struct dfs_sync *sync, uint64_t id, const struct dfs_client_result *result)
{
    struct sync_job *job = answered(sync, id, result->status, result->words);

    job->reason = result->reason;
    if (result->status == DFS_OK && job->take != NULL)
        job->take(job, result);
}

void sync_page_add(struct sync_job *job, const struct dfs_tree_entry *entry)
{
    struct sync_page *page = &job->pages[job->side];
    struct dfs_tree_entry *copy = dfs_tree_entry_copy(entry);

    if (job->policy->removes && strcmp(copy->item.name.at, page->after) <= 0)
        sync_fail(job, DFS_INTERNAL, "the directory was not listed in order");
    sync_set_text(&page->after, copy->item.name.at, "");
    if (entry->state.is_reserved != 0 && job->policy->mode != DFS_SYNC_LIST) {
        dfs_free(copy);
        return;
    }
    page->at = dfs_grow_array(page->at, page->count, sizeof(struct dfs_tree_entry *));
    page->at[page->count++] = copy;
}

void dfs_sync_answer_local(struct dfs_sync *sync, uint64_t id, const struct dfs_tree_done *done)
{
    struct sync_job *job = answered(sync, id, done->status, done->words);
    const enum dfs_tree_verb verb = job->op.verb;

    if (verb == DFS_TREE_MAKE || verb == DFS_TREE_DROP)
        job->content.stage = 0;
    if (done->status != DFS_OK)
        return;
    if (verb == DFS_TREE_LOOK)
        sync_keep(job, job->into, done->entries);
    if (verb == DFS_TREE_LIST)
        job->pages[job->side].more = done->more;
    for (size_t i = 0; verb == DFS_TREE_LIST && i < done->count; i++)
        sync_page_add(job, &done->entries[i]);
    for (size_t i = 0; verb == DFS_TREE_EXTENTS && i < done->spans.count; i++)
        dfs_spans_add(job->spans, done->spans.at[i].from, done->spans.at[i].to);
    if (verb == DFS_TREE_STAGE) {
        job->content.stage = done->stage;
        job->content.range.to = done->offset;
    }
}

void sync_mark(const struct sync_job *job, enum dfs_mark_name mark)
{
    if (job->sync->host.mark != NULL)
        job->sync->host.mark(job->sync->host.ctx, mark);
}

void sync_report(const struct sync_job *job, enum dfs_sync_news news, enum dfs_status status, const char *words)
{
    struct dfs_sync *sync = job->sync;

    sync->view.counts[news]++;
    sync->host.report(sync->host.ctx,
                      &(struct dfs_sync_report){news, job->path, job->at[DFS_SOURCE], job->at[DFS_TARGET], job->differs,
                                                status, job->reason, words, job->stored, job->replicas,
                                                sync->now - job->began});
}
