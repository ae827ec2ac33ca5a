#include "core/s3/operations/janitor.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/s3/operations/lookup.h"
#include "core/wire/value.h"

#include <stdio.h>

#define JOBS_MAX 4096
#define PAGE_ENTRIES 256
#define AT_A_TIME 32
#define RETRIES_PER_SWEEP 60 /* after a failure, the next sweep comes this much sooner */

/* Examines every path with this prefix. */
struct job {
    struct dfs_list link;
    char prefix[S3_UPLOAD_PATH_BYTES];
    uint64_t deleted_bucket; /* 0: none */
};

struct removal {
    struct s3_call call;
    struct s3_janitor *janitor;
};

struct s3_janitor {
    struct dfs_s3 *s3;
    struct dfs_list jobs; /* the first is running */
    uint32_t jobs_count;
    bool is_sweeping;
    struct client_timer sweep;
    dfs_time_ns sweep_at;
    struct s3_call call; /* a listing, or the lookup of an upload */
    struct dfs_m_objects_page *page;
    uint32_t next;                      /* in the page */
    char checked[S3_UPLOAD_PATH_BYTES]; /* the upload's file that was looked up last */
    bool is_gone;                       /* that file */
    struct removal removals[AT_A_TIME];
};

static void proceed(struct s3_janitor *janitor);

static struct s3_client *client_of(const struct s3_janitor *janitor)
{
    return janitor->s3->accounts.own.client;
}

static void sweep_within(struct s3_janitor *janitor, dfs_duration_ns wait_ns)
{
    if (janitor->s3->clock.now + wait_ns >= janitor->sweep_at)
        return;
    janitor->sweep_at = janitor->s3->clock.now + wait_ns;
    dfs_client_timer_set_after(&janitor->sweep, wait_ns);
}

static void sweep_soon(struct s3_janitor *janitor)
{
    sweep_within(janitor, dfs_max(janitor->s3->config.limits.sweep_ns / RETRIES_PER_SWEEP, DFS_SECONDS));
}

/* Jobs ------------------------------------------------------------------------------------------------------------- */

static void on_page(struct s3_call *call, const struct dfs_client_result *result);

static const struct job *running_job(const struct s3_janitor *janitor)
{
    return dfs_container_of_const(janitor->jobs.next, struct job, link);
}

static void list(struct s3_janitor *janitor, const char *after)
{
    const struct job *job = running_job(janitor);

    s3_call_start(
        client_of(janitor), &janitor->call, DFS_CLIENT_LIST_OBJECTS,
        &(struct dfs_m_list_objects){
            .prefix = dfs_text_of(job->prefix), .after = dfs_text_of(after), .recursive = 1, .limit = PAGE_ENTRIES},
        on_page);
}

static void add_job(struct s3_janitor *janitor, const char *prefix, uint64_t deleted_bucket)
{
    if (janitor->jobs_count == JOBS_MAX) {
        sweep_soon(janitor);
        return;
    }
    struct job *job = dfs_alloc(sizeof *job);

    strcpy(job->prefix, prefix);
    job->deleted_bucket = deleted_bucket;
    janitor->is_sweeping |= strcmp(prefix, S3_UPLOADS_ROOT) == 0;
    dfs_list_push(&janitor->jobs, &job->link);
    if (janitor->jobs_count++ == 0)
        list(janitor, "");
}

static void end_job(struct s3_janitor *janitor)
{
    struct dfs_list *first = dfs_list_pop(&janitor->jobs);

    DFS_ASSERT(first != NULL);
    struct job *job = dfs_container_of(first, struct job, link);

    janitor->is_sweeping &= strcmp(job->prefix, S3_UPLOADS_ROOT) != 0;
    janitor->checked[0] = '\0';
    dfs_free(job);
    if (--janitor->jobs_count > 0)
        list(janitor, "");
}

static void on_page(struct s3_call *call, const struct dfs_client_result *result)
{
    struct s3_janitor *janitor = dfs_container_of(call, struct s3_janitor, call);

    if (result->status != DFS_OK) {
        sweep_soon(janitor);
        end_job(janitor);
        return;
    }
    janitor->page = dfs_message_copy(DFS_MSG_OBJECTS_PAGE, result->message);
    janitor->next = 0;
    proceed(janitor);
}

/* Entries ---------------------------------------------------------------------------------------------------------- */

static void on_checked(struct s3_call *call, const struct dfs_client_result *result)
{
    struct s3_janitor *janitor = dfs_container_of(call, struct s3_janitor, call);

    janitor->is_gone = result->status == DFS_NOT_FOUND;
    if (result->status != DFS_OK && !janitor->is_gone)
        sweep_soon(janitor);
    proceed(janitor);
}

static void on_removed(struct s3_call *call, const struct dfs_client_result *result)
{
    struct s3_janitor *janitor = dfs_container_of(call, struct removal, call)->janitor;

    if (result->status != DFS_OK && result->status != DFS_NOT_FOUND)
        sweep_soon(janitor);
    proceed(janitor);
}

/* By the earlier of two clocks, so that one wrong clock ends no upload. */
static bool has_expired(const struct s3_janitor *janitor, const struct dfs_w_item *item)
{
    const struct dfs_s3 *s3 = janitor->s3;
    const dfs_wall_ns now = dfs_min(s3->clock.wall, s3->keys.own->auth_time_s * DFS_SECONDS);

    return now > dfs_time_add(item->changed_ns, s3->config.limits.upload_keep_ns);
}

/* Splits .s3/user-ACCOUNT/BUCKET/ from a path, and returns what follows. NULL: it has another form. */
static const char *below_bucket(const char *path, uint64_t *ret_bucket)
{
    const char *at = s3_starts_with(path, S3_UPLOADS_ROOT "user-") ? strchr(path + strlen(S3_UPLOADS_ROOT), '/') : NULL;

    at = at != NULL ? s3_digits_parse(at + 1, ret_bucket) : NULL;
    return at != NULL && *at == '/' && strlen(path) + strlen(S3_UPLOAD_FILES) < S3_UPLOAD_PATH_BYTES ? at + 1 : NULL;
}

uint64_t s3_upload_file_bucket(const char *path)
{
    uint64_t bucket = 0;
    const char *rest = below_bucket(path, &bucket);

    return rest != NULL && s3_starts_with(rest, S3_UPLOAD_FILES) ? bucket : 0;
}

enum verdict { KEEP, REMOVE, WAIT };

static enum verdict judge_part(struct s3_janitor *janitor, const char *path, const char *rest)
{
    const char *id = rest + strlen(S3_UPLOAD_PARTS);
    char file[S3_UPLOAD_PATH_BYTES];

    if (!s3_upload_id_is_valid(id, strcspn(id, "/")) || id[S3_UPLOAD_ID_DIGITS] != '/')
        return KEEP;
    (void)snprintf(file, sizeof file, "%.*s" S3_UPLOAD_FILES "%.*s", (int)(rest - path), path, S3_UPLOAD_ID_DIGITS, id);
    if (strcmp(file, janitor->checked) == 0)
        return janitor->is_gone ? REMOVE : KEEP;
    const struct dfs_m_look look = s3_look_request(file, false);

    strcpy(janitor->checked, file);
    s3_call_start(client_of(janitor), &janitor->call, DFS_CLIENT_LOOK, &look, on_checked);
    return WAIT;
}

static enum verdict judge(struct s3_janitor *janitor, const struct dfs_w_item *item)
{
    const char *path = item->name.at;
    uint64_t bucket = 0;
    const char *rest = item->kind == DFS_KIND_FILE ? below_bucket(path, &bucket) : NULL;
    char parts[S3_UPLOAD_PATH_BYTES];

    if (rest != NULL && s3_starts_with(rest, S3_UPLOAD_PARTS))
        return judge_part(janitor, path, rest);
    if (rest == NULL || !s3_starts_with(rest, S3_UPLOAD_FILES))
        return KEEP;
    const char *id = rest + strlen(S3_UPLOAD_FILES);
    const bool has_lost_bucket = bucket != 0 && bucket == running_job(janitor)->deleted_bucket;

    if (!s3_upload_id_is_valid(id, strlen(id)) || !(has_lost_bucket || has_expired(janitor, item)))
        return KEEP;
    (void)snprintf(parts, sizeof parts, "%.*s" S3_UPLOAD_PARTS "%s/", (int)(rest - path), path, id);
    add_job(janitor, parts, 0);
    return REMOVE;
}

/* NULL: there is none. */
static struct removal *find_removal(struct s3_janitor *janitor, bool is_running)
{
    for (size_t i = 0; i < AT_A_TIME; i++) {
        if ((janitor->removals[i].call.id != 0) == is_running)
            return &janitor->removals[i];
    }
    return NULL;
}

static void proceed(struct s3_janitor *janitor)
{
    struct dfs_m_objects_page *page = janitor->page;

    for (; janitor->next < page->objects_count; janitor->next++) {
        const struct dfs_w_item *item = &page->objects[janitor->next].item;
        struct removal *removal = find_removal(janitor, false);
        const enum verdict verdict = removal != NULL && janitor->call.id == 0 ? judge(janitor, item) : WAIT;

        if (verdict == WAIT)
            return;
        if (verdict == REMOVE)
            s3_call_start(
                client_of(janitor), &removal->call, DFS_CLIENT_UNLINK,
                &(struct dfs_m_unlink){.path = item->name, .kind = DFS_KIND_FILE, .is_object = 1, .discards = 1},
                on_removed);
    }
    if (find_removal(janitor, true) != NULL)
        return;
    janitor->page = NULL;
    if (page->more != 0)
        list(janitor, page->next.at);
    else
        end_job(janitor);
    dfs_free(page);
}

/* The interface ---------------------------------------------------------------------------------------------------- */

static void on_sweep(struct client_timer *timer)
{
    struct s3_janitor *janitor = dfs_container_of(timer, struct s3_janitor, sweep);

    janitor->sweep_at = DFS_NEVER;
    sweep_within(janitor, janitor->s3->config.limits.sweep_ns);
    if (janitor->is_sweeping || !janitor->s3->keys.own->is_known)
        sweep_within(janitor, DFS_SECONDS);
    else
        add_job(janitor, S3_UPLOADS_ROOT, 0);
}

struct s3_janitor *s3_janitor_new(struct dfs_s3 *s3)
{
    struct s3_janitor *janitor = dfs_alloc_zero(sizeof *janitor);

    janitor->s3 = s3;
    janitor->sweep_at = DFS_NEVER;
    dfs_list_init(&janitor->jobs);
    dfs_client_timer_init(&janitor->sweep, &s3->clock, on_sweep);
    for (size_t i = 0; i < AT_A_TIME; i++)
        janitor->removals[i].janitor = janitor;
    return janitor;
}

void s3_janitor_free(struct s3_janitor *janitor)
{
    s3_call_cancel(&janitor->call);
    for (size_t i = 0; i < AT_A_TIME; i++)
        s3_call_cancel(&janitor->removals[i].call);
    dfs_list_each(at, &janitor->jobs)
    {
        dfs_free(dfs_container_of(at, struct job, link));
    }
    dfs_client_timer_stop(&janitor->sweep);
    dfs_free(janitor->page);
    dfs_free(janitor);
}

void s3_janitor_start(struct s3_janitor *janitor)
{
    sweep_within(janitor, DFS_SECONDS);
}

void s3_janitor_purge(struct s3_janitor *janitor, const struct s3_upload *upload)
{
    add_job(janitor, upload->parts, 0);
}

void s3_janitor_purge_bucket(struct s3_janitor *janitor, uint64_t bucket)
{
    add_job(janitor, S3_UPLOADS_ROOT "user-", bucket);
}

uint32_t s3_janitor_jobs(const struct s3_janitor *janitor)
{
    return janitor->jobs_count;
}
