#include "core/s3/operations/expiry.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/env/marks.h"
#include "core/env/trace.h"
#include "core/s3/operations/janitor.h"
#include "core/wire/value.h"

#include <stdio.h>

#define PAGE_ENTRIES 1000
#define AT_A_TIME 32
#define SKEW_MAX_NS (900 * DFS_SECONDS)

struct removal {
    struct s3_call call;
    struct s3_expiry *expiry;
};

struct s3_expiry {
    struct dfs_s3 *s3;
    s3_expiry_done done;
    void *ctx;
    struct client_timer timer; /* calls `done` */
    const char *failure;

    struct s3_setting *rules;
    struct s3_reader reader;
    dfs_time_ns reread_at; /* on the monotonic clock */
    struct s3_author author;

    bool is_at_uploads;
    char prefix[S3_PATH_BYTES]; /* of the listing */
    size_t key_at;              /* in the path of an object */
    struct s3_call call;
    struct dfs_m_objects_page *page;
    uint32_t next; /* in the page */
    dfs_wall_ns now;
    struct removal removals[AT_A_TIME];
    uint32_t running;
    uint64_t removed; /* objects, versions and markers */

    /* Of the key's versions that precede page->objects[next]. */
    dfs_wall_ns successor_at;
    uint64_t newer;
};

static void stop(struct s3_expiry *expiry)
{
    s3_reader_cancel(&expiry->reader);
    s3_call_cancel(&expiry->call);
    for (size_t i = 0; i < AT_A_TIME; i++)
        s3_call_cancel(&expiry->removals[i].call);
    s3_author_leave(&expiry->author);
}

static void end(struct s3_expiry *expiry, const char *failure)
{
    stop(expiry);
    expiry->failure = failure != NULL ? failure : expiry->failure;
    dfs_client_timer_set_after(&expiry->timer, 0);
}

/* Uploads belong to any account. */
static struct s3_client *client_of(const struct s3_expiry *expiry)
{
    return expiry->is_at_uploads ? expiry->s3->accounts.own.client : expiry->author.account->client;
}

/* The one property that decides about a file. */
static struct dfs_text property_name(const struct s3_expiry *expiry)
{
    return dfs_text_of(s3_property_name(expiry->is_at_uploads ? S3_KEY : S3_TAGS));
}

static struct dfs_text property_value(const struct dfs_w_object *object)
{
    return object->properties_count > 0 ? object->properties[0].value : dfs_text_of("");
}

/* Listing ---------------------------------------------------------------------------------------------------------- */

static void proceed(struct s3_expiry *expiry);

static void on_page(struct s3_call *call, const struct dfs_client_result *result)
{
    struct s3_expiry *expiry = dfs_container_of(call, struct s3_expiry, call);
    const dfs_wall_ns own_clock = expiry->s3->clock.wall;

    s3_key_note_status(expiry->author.user.key, expiry->author.account, result->status);
    if (result->status != DFS_OK) {
        end(expiry, dfs_status_words(result->status));
        return;
    }
    dfs_free(expiry->page);
    expiry->page = dfs_message_copy(DFS_MSG_OBJECTS_PAGE, result->message);
    const dfs_wall_ns leader_clock = expiry->page->now_ms * DFS_MILLISECONDS;

    expiry->next = 0;
    expiry->reread_at = 0;
    expiry->now = dfs_min(own_clock, leader_clock);
    if (dfs_max(own_clock, leader_clock) - expiry->now > SKEW_MAX_NS) {
        DFS_MARK(&expiry->s3->env, EXPIRY_CLOCKS_DIFFER);
        end(expiry, "the clocks of the gateway and the metadata server differ by more than 15 minutes");
        return;
    }
    proceed(expiry);
}

static void list(struct s3_expiry *expiry, const char *after, uint64_t after_version)
{
    s3_call_start(client_of(expiry), &expiry->call, DFS_CLIENT_LIST_OBJECTS,
                  &(struct dfs_m_list_objects){.prefix = dfs_text_of(expiry->prefix),
                                               .after = dfs_text_of(after),
                                               .recursive = 1,
                                               .limit = PAGE_ENTRIES,
                                               .names = &(struct dfs_w_note){property_name(expiry)},
                                               .names_count = 1,
                                               .wants_versions = 1,
                                               .after_version = after_version},
                  on_page);
}

static void list_next_prefix(struct s3_expiry *expiry, const char *prefix)
{
    const struct s3_lifecycle *lifecycle = &expiry->rules->lifecycle;
    const struct dfs_s3_limits *limits = &expiry->s3->config.limits;

    do
        prefix = s3_lifecycle_next_prefix(lifecycle, prefix);
    while (prefix != NULL && (!s3_prefix_is_possible(prefix) || expiry->key_at + strlen(prefix) > DFS_PATH_BYTES_MAX));
    expiry->is_at_uploads = prefix == NULL;
    if (prefix != NULL) {
        strcpy(expiry->prefix + expiry->key_at, prefix);
    } else if (lifecycle->upload_days != 0 && lifecycle->upload_days <= (limits->upload_keep_ns - 1) / limits->day_ns) {
        strcpy(expiry->prefix, S3_UPLOADS_ROOT "user-");
    } else {
        end(expiry, NULL);
        return;
    }
    list(expiry, "", 0);
}

/* Removing --------------------------------------------------------------------------------------------------------- */

/* The code of the entry that is next; 0: its bucket has no versioning. */
static uint64_t next_version(const struct s3_expiry *expiry)
{
    return expiry->next < expiry->page->versions_count ? expiry->page->versions[expiry->next].value : 0;
}

static enum s3_candidate_kind next_kind(const struct s3_expiry *expiry)
{
    const uint64_t version = next_version(expiry);

    if (version == 0)
        return expiry->is_at_uploads ? S3_UPLOAD : S3_CURRENT_VERSION;
    if ((version & DFS_OBJECT_LATEST) == 0)
        return S3_OLD_VERSION;
    return (version & DFS_OBJECT_MARKER) != 0 ? S3_LONE_MARKER : S3_CURRENT_VERSION;
}

static void advance(struct s3_expiry *expiry)
{
    const bool is_old = next_kind(expiry) == S3_OLD_VERSION;

    expiry->newer = is_old ? expiry->newer + ((next_version(expiry) & DFS_OBJECT_MARKER) == 0) : 0;
    expiry->successor_at = expiry->page->objects[expiry->next++].item.changed_ns;
}

static bool is_due(const struct s3_expiry *expiry, const struct dfs_w_object *object)
{
    const struct dfs_w_item *item = &object->item;
    const enum s3_candidate_kind kind = next_kind(expiry);
    const bool is_upload = expiry->is_at_uploads;
    const struct s3_candidate candidate = {
        .key = is_upload ? property_value(object).at : item->name.at + expiry->key_at,
        .tags = is_upload ? "" : property_value(object).at,
        .size_bytes = item->size_bytes,
        .arrived_at = kind == S3_OLD_VERSION ? expiry->successor_at : item->changed_ns,
        .kind = kind,
        .newer = expiry->newer};

    return item->kind == DFS_KIND_FILE && (kind != S3_LONE_MARKER || (next_version(expiry) & DFS_OBJECT_OLDEST) != 0) &&
           (!is_upload || s3_upload_file_bucket(item->name.at) == expiry->rules->inode) &&
           s3_lifecycle_is_due(&expiry->rules->lifecycle, &candidate, expiry->now, expiry->s3->config.limits.day_ns);
}

static void on_removed(struct s3_call *call, const struct dfs_client_result *result)
{
    struct s3_expiry *expiry = dfs_container_of(call, struct removal, call)->expiry;
    const enum dfs_status status = result->status;
    const bool is_locked = status == DFS_READ_ONLY; /* a later sweep finds the version again */

    expiry->running--;
    s3_key_note_status(expiry->author.user.key, expiry->author.account, status);
    if (status == DFS_OK && expiry->is_at_uploads) {
        s3_janitor_start(expiry->s3->janitor);
    } else if (status == DFS_OK) {
        expiry->s3->counters.expired++;
        expiry->removed++;
    } else if (status != DFS_PRECONDITION_FAILED && !is_locked && !s3_is_absent(status)) {
        expiry->failure = dfs_status_words(status);
    }
    if (status == DFS_PRECONDITION_FAILED)
        DFS_MARK(&expiry->s3->env, EXPIRY_OBJECT_CHANGED);
    if (dfs_client_is_outage(status))
        end(expiry, NULL);
    else
        proceed(expiry);
}

static void start_removal(struct s3_expiry *expiry, const struct dfs_w_object *object)
{
    struct dfs_w_property property = {property_name(expiry), property_value(object)};
    const bool names_version = next_kind(expiry) == S3_OLD_VERSION || next_kind(expiry) == S3_LONE_MARKER;
    struct removal *removal = expiry->removals;

    while (removal->call.id != 0)
        removal++;
    DFS_MARK(&expiry->s3->env, EXPIRY_OBJECT_DUE);
    removal->expiry = expiry;
    expiry->running++;
    s3_call_start(client_of(expiry), &removal->call, DFS_CLIENT_UNLINK,
                  &(struct dfs_m_unlink){.path = object->item.name,
                                         .kind = DFS_KIND_FILE,
                                         .if_version = object->item.version,
                                         .if_property = &property,
                                         .if_property_count = 1,
                                         .is_object = 1,
                                         .discards = expiry->is_at_uploads,
                                         .knows_versions = 1,
                                         .object_version = names_version ? next_version(expiry) : 0,
                                         .now_s = expiry->now / DFS_SECONDS,
                                         .is_expiry = 1,
                                         .bucket_bytes = expiry->is_at_uploads ? 0 : (uint16_t)(expiry->key_at - 1)},
                  on_removed);
}

static void on_rules(struct s3_reader *reader, const struct s3_reading *reading)
{
    struct s3_expiry *expiry = dfs_container_of(reader, struct s3_expiry, reader);

    if (reading->standing != S3_SETTING_IN_FORCE || reading->setting->inode != expiry->rules->inode ||
        reading->setting->author_id != expiry->rules->author_id) {
        DFS_MARK(&expiry->s3->env, EXPIRY_RULES_CHANGED);
        end(expiry, reading->standing == S3_SETTING_UNAVAILABLE ? "the rules cannot be read" : NULL);
        return;
    }
    s3_setting_assign(&expiry->rules, reading->setting);
    expiry->reread_at = expiry->s3->clients.tick.mono + expiry->s3->config.limits.setting_ns;
    proceed(expiry);
}

static void proceed(struct s3_expiry *expiry)
{
    const struct dfs_m_objects_page *page = expiry->page;
    struct dfs_s3 *s3 = expiry->s3;

    for (; expiry->next < page->objects_count; advance(expiry)) {
        if (expiry->running == AT_A_TIME || expiry->reader.cached != NULL)
            return;
        if (!is_due(expiry, &page->objects[expiry->next]))
            continue;
        if (s3->clients.tick.mono >= expiry->reread_at) {
            s3_settings_expire(s3->settings, &expiry->rules->name);
            s3_settings_read(s3->settings, &expiry->rules->name, &expiry->reader, on_rules);
            return;
        }
        start_removal(expiry, &page->objects[expiry->next]);
    }
    if (expiry->running > 0)
        return;
    if (page->more != 0)
        list(expiry, page->next.at, page->next_version);
    else if (!expiry->is_at_uploads)
        list_next_prefix(expiry, expiry->prefix + expiry->key_at);
    else
        end(expiry, NULL);
}

/* The interface ---------------------------------------------------------------------------------------------------- */

static void on_author(struct s3_author *author, struct s3_error error)
{
    struct s3_expiry *expiry = dfs_container_of(author, struct s3_expiry, author);
    struct s3_place place;

    if (error.code == S3_OK)
        error = s3_place_of(author->user.key->root, expiry->rules->name.bucket, "", &place);
    if (error.code != S3_OK) {
        end(expiry, s3_error_message(error));
        return;
    }
    s3_place_bucket(&place, true, expiry->prefix);
    expiry->key_at = strlen(expiry->prefix);
    list_next_prefix(expiry, NULL);
}

static void on_ended(struct client_timer *timer)
{
    const struct s3_expiry *expiry = dfs_container_of(timer, struct s3_expiry, timer);
    char note[S3_PATH_BYTES];

    (void)snprintf(note, sizeof note, "the lifecycle rules of bucket %.255s have expired %llu objects or versions",
                   expiry->rules->name.bucket, (unsigned long long)expiry->removed);
    if (expiry->removed > 0)
        dfs_trace_note(&expiry->s3->env, DFS_OK, note);
    expiry->done(expiry->ctx, expiry->failure);
}

struct s3_expiry *s3_expiry_new(struct dfs_s3 *s3, struct s3_setting *lifecycle, s3_expiry_done done, void *ctx)
{
    struct s3_expiry *expiry = dfs_alloc(sizeof *expiry);

    *expiry = (struct s3_expiry){.s3 = s3, .done = done, .ctx = ctx};
    dfs_client_timer_init(&expiry->timer, &s3->clock, on_ended);
    s3_setting_assign(&expiry->rules, lifecycle);
    s3_author_use(s3, lifecycle, &expiry->author, on_author);
    return expiry;
}

void s3_expiry_free(struct s3_expiry *expiry)
{
    if (expiry == NULL)
        return;
    stop(expiry);
    dfs_client_timer_stop(&expiry->timer);
    s3_setting_assign(&expiry->rules, NULL);
    dfs_free(expiry->page);
    dfs_free(expiry);
}
