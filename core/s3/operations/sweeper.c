#include "core/s3/operations/sweeper.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/env/trace.h"
#include "core/s3/operations/expiry.h"

#include <stdio.h>

#define JOBS_MAX 256     /* further visits are left to the sweeps */
#define GRACE_PER_DAY 96 /* the day's sweep waits until midnight has passed on the leader's clock too */

struct job {
    char bucket[DFS_BUCKET_BYTES_MAX + 1]; /* "": all */
    uint64_t deleted_inode;
};

struct s3_sweeper {
    struct dfs_s3 *s3;
    struct client_timer timer;
    struct job jobs[JOBS_MAX + 1]; /* the first is running, and the last place is for the sweep */
    uint32_t jobs_count;
    uint64_t finished_day; /* on which all rules were applied */
    uint32_t last_failures;

    /* Of the running job. */
    uint64_t day; /* 0: some rules were not applied */
    bool applies_rules;
    uint32_t failures;
    char path[S3_PATH_BYTES]; /* of the setting */
    struct s3_setting_name name;
    struct s3_call call;
    struct s3_reader reader;
    struct s3_expiry *expiry;
};

/* Jobs ------------------------------------------------------------------------------------------------------------- */

static void on_listed(struct s3_call *call, const struct dfs_client_result *result);

static void find_next(struct s3_sweeper *sweeper)
{
    char prefix[S3_PATH_BYTES];

    (void)s3_settings_directory(sweeper->s3, prefix);
    if (sweeper->jobs[0].bucket[0] != '\0')
        strcat(strcat(prefix, sweeper->jobs[0].bucket), "/");
    s3_call_start(sweeper->s3->accounts.own.client, &sweeper->call, DFS_CLIENT_LIST_OBJECTS,
                  &(struct dfs_m_list_objects){
                      .prefix = dfs_text_of(prefix), .after = dfs_text_of(sweeper->path), .recursive = 1, .limit = 1},
                  on_listed);
}

static void begin_job(struct s3_sweeper *sweeper)
{
    const dfs_duration_ns day_ns = sweeper->s3->config.limits.day_ns;

    sweeper->day = (sweeper->s3->clock.wall - day_ns / GRACE_PER_DAY) / day_ns;
    sweeper->applies_rules = sweeper->jobs[0].bucket[0] != '\0' || sweeper->day != sweeper->finished_day;
    sweeper->failures = 0;
    sweeper->path[0] = '\0';
    find_next(sweeper);
}

static void end_job(struct s3_sweeper *sweeper)
{
    if (sweeper->jobs[0].bucket[0] == '\0') {
        sweeper->finished_day = sweeper->day;
        sweeper->last_failures = sweeper->failures;
        dfs_client_timer_set_after(&sweeper->timer, sweeper->s3->config.limits.sweep_ns);
    }
    memmove(sweeper->jobs, sweeper->jobs + 1, --sweeper->jobs_count * sizeof *sweeper->jobs);
    if (sweeper->jobs_count > 0)
        begin_job(sweeper);
}

static void add_job(struct s3_sweeper *sweeper, const char *bucket, uint64_t deleted_inode)
{
    struct job *job = &sweeper->jobs[sweeper->jobs_count++];

    DFS_ASSERT(sweeper->jobs_count <= JOBS_MAX + 1);
    strcpy(job->bucket, bucket);
    job->deleted_inode = deleted_inode;
    if (sweeper->jobs_count == 1)
        begin_job(sweeper);
}

/* One setting ------------------------------------------------------------------------------------------------------ */

static void report(struct s3_sweeper *sweeper, const char *reason)
{
    struct s3_text line = {0};

    sweeper->failures++;
    s3_text_format(&line, "the bucket setting /%s is not applied: %s", sweeper->path, reason);
    dfs_trace_note(&sweeper->s3->env, DFS_BAD_CONFIG, line.at);
    s3_text_close(&line);
}

static void on_expired(void *ctx, const char *failure)
{
    struct s3_sweeper *sweeper = ctx;

    if (failure != NULL) {
        report(sweeper, failure);
        sweeper->day = 0;
    }
    s3_expiry_free(sweeper->expiry);
    sweeper->expiry = NULL;
    find_next(sweeper);
}

static void on_removed(struct s3_call *call, const struct dfs_client_result *result)
{
    (void)result; /* the next sweep tries again */
    find_next(dfs_container_of(call, struct s3_sweeper, call));
}

static void report_standing(struct s3_sweeper *sweeper, const struct s3_reading *reading)
{
    const enum s3_setting_kind kind = sweeper->name.kind;
    char reason[DFS_WORDS_BYTES_MAX];

    if (reading->standing == S3_SETTING_UNAVAILABLE) {
        report(sweeper, "it cannot be read; see dfs status");
        sweeper->day = kind == S3_LIFECYCLE && sweeper->applies_rules ? 0 : sweeper->day;
    } else if (reading->standing == S3_SETTING_INVALID) {
        report(sweeper, "this gateway's account did not write it; store it again, or use dfs rm");
    } else if (reading->standing == S3_SETTING_OUTDATED) {
        report(sweeper, "a restore or copy has replaced the bucket's contents and its copies of the settings; "
                        "restore those as in docs/mirror.md, or store or delete this one");
    } else if (reading->standing == S3_SETTING_DISABLED && kind != S3_BUCKET_TAGS && kind != S3_ACCESS_BLOCK) {
        (void)snprintf(reason, sizeof reason,
                       "its author %s is gone, has no key, or lacks rw on the bucket; store it again, or use dfs rm",
                       reading->setting->author);
        report(sweeper, reason);
    }
}

static bool is_leftover(const struct s3_reading *reading, uint64_t deleted_inode)
{
    if (reading->standing == S3_SETTING_DISABLED)
        return reading->setting->inode == deleted_inode;
    return reading->standing == S3_SETTING_ORPHANED || (reading->standing == S3_SETTING_INVALID && deleted_inode != 0);
}

static void on_read(struct s3_reader *reader, const struct s3_reading *reading)
{
    struct s3_sweeper *sweeper = dfs_container_of(reader, struct s3_sweeper, reader);
    const struct dfs_m_unlink unlink = {.path = dfs_text_of(sweeper->path),
                                        .kind = DFS_KIND_FILE,
                                        .if_version = reading->version,
                                        .is_object = 1,
                                        .discards = 1};

    if (is_leftover(reading, sweeper->jobs[0].deleted_inode)) {
        s3_call_start(sweeper->s3->accounts.own.client, &sweeper->call, DFS_CLIENT_UNLINK, &unlink, on_removed);
    } else if (reading->standing == S3_SETTING_IN_FORCE && sweeper->name.kind == S3_LIFECYCLE &&
               sweeper->applies_rules) {
        sweeper->expiry = s3_expiry_new(sweeper->s3, reading->setting, on_expired, sweeper);
    } else {
        report_standing(sweeper, reading);
        find_next(sweeper);
    }
}

/* false: the path is no setting. */
static bool read_name(struct s3_sweeper *sweeper)
{
    char bucket[S3_PATH_BYTES];

    (void)s3_settings_directory(sweeper->s3, bucket);
    strcpy(bucket, sweeper->path + dfs_min(strlen(bucket), strlen(sweeper->path)));
    char *slash = strchr(bucket, '/');

    for (enum s3_setting_kind kind = 0; slash != NULL && kind < S3_SETTING_KINDS; kind++) {
        *slash = '\0';
        if (strcmp(slash + 1, s3_setting_word(kind)) == 0)
            return s3_setting_name_init(&sweeper->name, bucket, kind);
    }
    return false;
}

static void on_listed(struct s3_call *call, const struct dfs_client_result *result)
{
    struct s3_sweeper *sweeper = dfs_container_of(call, struct s3_sweeper, call);
    const struct dfs_m_objects_page *page = result->message;

    if (result->status != DFS_OK) {
        sweeper->day = 0;
        sweeper->failures = (uint32_t)dfs_max(sweeper->failures, sweeper->last_failures);
    }
    if (result->status != DFS_OK || (page->objects_count == 0 && page->more == 0)) {
        end_job(sweeper);
        return;
    }
    strcpy(sweeper->path, page->objects_count > 0 ? page->objects[0].item.name.at : page->next.at);
    if (read_name(sweeper))
        s3_settings_read(sweeper->s3->settings, &sweeper->name, &sweeper->reader, on_read);
    else
        find_next(sweeper);
}

/* The interface ---------------------------------------------------------------------------------------------------- */

static void on_due(struct client_timer *timer)
{
    struct s3_sweeper *sweeper = dfs_container_of(timer, struct s3_sweeper, timer);

    if (sweeper->s3->keys.gateway[0] != '\0')
        add_job(sweeper, "", 0);
    else
        s3_sweeper_start(sweeper);
}

struct s3_sweeper *s3_sweeper_new(struct dfs_s3 *s3)
{
    struct s3_sweeper *sweeper = dfs_alloc_zero(sizeof *sweeper);

    sweeper->s3 = s3;
    dfs_client_timer_init(&sweeper->timer, &s3->clock, on_due);
    return sweeper;
}

void s3_sweeper_free(struct s3_sweeper *sweeper)
{
    s3_expiry_free(sweeper->expiry);
    s3_reader_cancel(&sweeper->reader);
    s3_call_cancel(&sweeper->call);
    dfs_client_timer_stop(&sweeper->timer);
    dfs_free(sweeper);
}

void s3_sweeper_start(struct s3_sweeper *sweeper)
{
    dfs_client_timer_set_after(&sweeper->timer, DFS_SECONDS);
}

void s3_sweeper_visit(struct s3_sweeper *sweeper, const char *bucket, uint64_t deleted_inode)
{
    struct s3_setting_name name;

    if (!s3_setting_name_init(&name, bucket, 0))
        return;
    for (; name.kind < S3_SETTING_KINDS; name.kind++)
        s3_settings_expire(sweeper->s3->settings, &name);
    for (uint32_t i = 1; i < sweeper->jobs_count; i++) {
        if (strcmp(sweeper->jobs[i].bucket, bucket) == 0 && sweeper->jobs[i].deleted_inode == deleted_inode)
            return;
    }
    if (sweeper->jobs_count < JOBS_MAX)
        add_job(sweeper, bucket, deleted_inode);
}

void s3_sweeper_note(struct s3_sweeper *sweeper, bool fails)
{
    if (fails != (sweeper->last_failures > 0) && dfs_heap_has(&sweeper->timer.item))
        dfs_client_timer_set_after(&sweeper->timer, 0);
}

uint32_t s3_sweeper_jobs(const struct s3_sweeper *sweeper)
{
    return sweeper->jobs_count;
}

uint32_t s3_sweeper_failures(const struct s3_sweeper *sweeper)
{
    return sweeper->last_failures;
}
