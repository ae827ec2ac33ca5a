#include "core/s3/server/settings.h"

#include "core/base/mem.h"
#include "core/s3/rules/setting_anchor.h"
#include "core/s3/server/gateway.h"

#include <stdio.h>

/* Beyond these, an entry is dropped after its use. Anybody can make up names of buckets. */
#define ENTRIES_MAX 4096
#define DOCUMENT_BYTES_MAX (16u << 20)
/* An unused document is kept for so many times setting_ns, because checking it needs no data server. */
#define IDLE_PERIODS 120

struct s3_settings {
    struct dfs_s3 *s3;
    struct dfs_map by_name;
    struct dfs_list all;
    size_t document_bytes;
};

struct s3_cached {
    struct s3_setting_name name;
    struct dfs_list link;
    struct dfs_s3 *s3;
    struct s3_reading reading;
    struct dfs_id file;           /* of reading.setting */
    char anchor[S3_ANCHOR_BYTES]; /* that the file has */
    struct dfs_list readers;
    struct client_timer timer; /* notifies the readers, or drops the entry if it has none */

    uint64_t loads; /* that have begun */
    bool is_loading;
    bool has_failed;   /* to fetch `file` */
    bool lacks_anchor; /* the bucket lacked that of `file` during this load */
    struct s3_key_user own;
    struct s3_author author;
    struct s3_call call;
    struct s3_text content;
};

bool s3_settings_directory(const struct dfs_s3 *s3, char ret_path[S3_PATH_BYTES])
{
    (void)snprintf(ret_path, S3_PATH_BYTES, ".s3/buckets/user-%s/", s3->keys.gateway);
    return s3->keys.gateway[0] != '\0';
}

bool s3_settings_path(const struct dfs_s3 *s3, const struct s3_setting_name *name, char ret_path[S3_PATH_BYTES])
{
    const bool is_known = s3_settings_directory(s3, ret_path);
    const size_t used = strlen(ret_path);

    (void)snprintf(ret_path + used, S3_PATH_BYTES - used, "%s/%s", name->bucket, s3_setting_word(name->kind));
    return is_known;
}

/* Loading ---------------------------------------------------------------------------------------------------------- */

static void forget_document(struct s3_cached *cached)
{
    if (cached->reading.setting != NULL)
        cached->s3->settings->document_bytes -= cached->reading.setting->document.count;
    s3_setting_assign(&cached->reading.setting, NULL);
}

static void stop_loading(struct s3_cached *cached)
{
    s3_call_cancel(&cached->call);
    s3_key_leave(&cached->own);
    s3_author_leave(&cached->author);
    s3_text_close(&cached->content);
    cached->is_loading = false;
}

/* The timer notifies the readers, because a key may be notifying its own users now. */
static void finish(struct s3_cached *cached, enum s3_standing standing)
{
    stop_loading(cached);
    cached->reading.standing = standing;
    if (standing == S3_SETTING_UNAVAILABLE)
        cached->reading.valid_until = 0;
    else if (standing < S3_SETTING_DISABLED)
        forget_document(cached);
    dfs_client_timer_set_after(&cached->timer, 0);
}

static void look(struct s3_cached *cached);

/* A request that replaces the file also removes its anchor, so the loss counts only if the file is still there. */
static void confirm_loss(struct s3_cached *cached)
{
    cached->lacks_anchor = true;
    s3_author_leave(&cached->author);
    look(cached);
}

static void on_bucket(struct s3_call *call, const struct dfs_client_result *result)
{
    struct s3_cached *cached = dfs_container_of(call, struct s3_cached, call);
    const struct dfs_m_looked *looked = result->message;

    s3_key_note_status(cached->author.user.key, cached->author.account, result->status);
    if (result->status != DFS_OK && !s3_is_absent(result->status))
        finish(cached, S3_SETTING_UNAVAILABLE);
    else if (result->status != DFS_OK || looked->item.entry != cached->reading.setting->inode)
        finish(cached, S3_SETTING_ORPHANED);
    else if (s3_anchor_is_lost(cached->reading.setting, looked))
        confirm_loss(cached);
    else
        finish(cached, S3_SETTING_IN_FORCE);
}

static void on_author(struct s3_author *author, struct s3_error error)
{
    struct s3_cached *cached = dfs_container_of(author, struct s3_cached, author);
    struct s3_place place;

    if (error.code == S3_OK)
        error = s3_place_of(author->user.key->root, cached->name.bucket, "", &place);
    if (error.code != S3_OK) {
        finish(cached, error.code == S3_ACCESS_DENIED ? S3_SETTING_DISABLED : S3_SETTING_UNAVAILABLE);
        return;
    }
    struct dfs_m_look request = s3_look_request(place.path, true);

    request.wants_details = cached->anchor[0] != '\0';
    s3_call_start(author->account->client, &cached->call, DFS_CLIENT_LOOK, &request, on_bucket);
}

static void check_bucket(struct s3_cached *cached)
{
    strcpy(cached->reading.setting->anchor, cached->anchor);
    s3_author_use_for_check(cached->s3, cached->reading.setting, &cached->author, on_author);
}

static void on_content(struct s3_call *call, const struct dfs_client_result *result)
{
    struct s3_cached *cached = dfs_container_of(call, struct s3_cached, call);

    if (result->status == DFS_OK)
        cached->reading.setting = s3_setting_decode(&cached->name, &cached->content, cached->s3->seed);
    s3_text_close(&cached->content);
    if (cached->reading.setting != NULL) {
        cached->s3->settings->document_bytes += cached->reading.setting->document.count;
        check_bucket(cached);
    } else if (result->status == DFS_OK) {
        finish(cached, S3_SETTING_INVALID);
    } else {
        cached->has_failed = true;
        look(cached); /* it may have been replaced */
    }
}

static void fetch(struct s3_cached *cached, const struct dfs_w_item *item)
{
    char path[S3_PATH_BYTES];

    forget_document(cached);
    cached->file = item->file;
    cached->lacks_anchor = false;
    (void)s3_settings_path(cached->s3, &cached->name, path);
    s3_call_start(cached->s3->accounts.own.client, &cached->call, DFS_CLIENT_GET,
                  &(struct dfs_client_get){.path = path, .file = item->file, .last = DFS_SIZE_UNKNOWN, .ordered = true},
                  on_content);
}

static void on_file(struct s3_call *call, const struct dfs_client_result *result)
{
    struct s3_cached *cached = dfs_container_of(call, struct s3_cached, call);
    const struct dfs_m_looked *looked = result->message;

    if (result->status != DFS_OK) {
        finish(cached, s3_is_absent(result->status) ? S3_SETTING_ABSENT : S3_SETTING_UNAVAILABLE);
        return;
    }
    const bool is_genuine = dfs_text_equal(looked->writer, dfs_text_of(cached->s3->keys.gateway));
    const bool is_same = dfs_id_equal(&looked->item.file, &cached->file);

    cached->reading.version = looked->item.version;
    if (s3_anchor_is_needed(cached->name.kind))
        s3_anchor_read(looked, cached->anchor);
    if (!is_genuine || looked->item.size_bytes > S3_SETTING_FILE_BYTES_MAX)
        finish(cached, S3_SETTING_INVALID);
    else if (is_same && cached->lacks_anchor)
        finish(cached, S3_SETTING_OUTDATED);
    else if (is_same && cached->reading.setting != NULL)
        check_bucket(cached);
    else if (is_same && cached->has_failed)
        finish(cached, S3_SETTING_UNAVAILABLE);
    else
        fetch(cached, &looked->item);
}

static void look(struct s3_cached *cached)
{
    char path[S3_PATH_BYTES];
    const bool is_supported = s3_settings_path(cached->s3, &cached->name, path);
    const struct dfs_m_look request = s3_look_request(path, false);

    if (is_supported)
        s3_call_start(cached->s3->accounts.own.client, &cached->call, DFS_CLIENT_LOOK, &request, on_file);
    else
        finish(cached, S3_SETTING_ABSENT);
}

static void on_login(struct s3_key_user *user, struct s3_error error)
{
    struct s3_cached *cached = dfs_container_of(user, struct s3_cached, own);

    if (error.code == S3_OK)
        look(cached);
    else
        finish(cached, S3_SETTING_UNAVAILABLE);
}

static void load(struct s3_cached *cached)
{
    struct dfs_s3 *s3 = cached->s3;

    cached->loads++;
    cached->is_loading = true;
    cached->has_failed = false;
    cached->lacks_anchor = false;
    cached->reading.valid_until = s3->clients.tick.mono + s3->config.limits.setting_ns;
    s3_key_use(&s3->keys, s3_key_name_of(""), &cached->own, on_login);
}

/* The cache -------------------------------------------------------------------------------------------------------- */

static void cached_free(struct s3_cached *cached)
{
    DFS_ASSERT(dfs_list_empty(&cached->readers));
    stop_loading(cached);
    forget_document(cached);
    dfs_client_timer_stop(&cached->timer);
    (void)dfs_map_remove(&cached->s3->settings->by_name, &cached->name);
    dfs_list_remove(&cached->link);
    dfs_free(cached);
}

static dfs_duration_ns idle_ns(const struct s3_cached *cached)
{
    const struct s3_settings *settings = cached->s3->settings;
    const dfs_duration_ns period_ns = cached->s3->config.limits.setting_ns;

    if (cached->reading.setting == NULL)
        return settings->by_name.count > ENTRIES_MAX ? 0 : period_ns;
    return settings->document_bytes > DOCUMENT_BYTES_MAX ? 0 : IDLE_PERIODS * period_ns;
}

void s3_reader_cancel(struct s3_reader *reader)
{
    struct s3_cached *cached = reader->cached;

    if (cached == NULL)
        return;
    dfs_list_remove(&reader->link);
    reader->cached = NULL;
    if (dfs_list_empty(&cached->readers))
        dfs_client_timer_set_after(&cached->timer, idle_ns(cached));
}

static void on_due(struct client_timer *timer)
{
    struct s3_cached *cached = dfs_container_of(timer, struct s3_cached, timer);

    if (dfs_list_empty(&cached->readers)) {
        cached_free(cached);
        return;
    }
    while (!cached->is_loading && !dfs_list_empty(&cached->readers)) {
        struct s3_reader *reader = dfs_container_of(cached->readers.next, struct s3_reader, link);

        if (reader->load > cached->loads) {
            load(cached);
        } else {
            s3_reader_cancel(reader);
            reader->notify(reader, &cached->reading);
        }
    }
}

static struct s3_cached *cached_new(struct s3_settings *settings, const struct s3_setting_name *name)
{
    struct s3_cached *cached = dfs_alloc(sizeof *cached);

    *cached = (struct s3_cached){.name = *name, .s3 = settings->s3, .call.text = &cached->content};
    dfs_list_init(&cached->readers);
    dfs_client_timer_init(&cached->timer, &settings->s3->clock, on_due);
    dfs_list_push(&settings->all, &cached->link);
    dfs_map_insert(&settings->by_name, cached);
    return cached;
}

void s3_settings_read(struct s3_settings *settings, const struct s3_setting_name *name, struct s3_reader *reader,
                      void (*notify)(struct s3_reader *reader, const struct s3_reading *reading))
{
    struct s3_cached *cached = dfs_map_find(&settings->by_name, name);

    if (cached == NULL)
        cached = cached_new(settings, name);
    const bool is_stale = settings->s3->clients.tick.mono >= cached->reading.valid_until;

    DFS_ASSERT(reader->cached == NULL);
    if (!is_stale && !cached->is_loading) {
        notify(reader, &cached->reading);
        return;
    }
    *reader = (struct s3_reader){.cached = cached, .load = cached->loads + is_stale, .notify = notify};
    dfs_list_push(&cached->readers, &reader->link);
    dfs_client_timer_set_after(&cached->timer, 0);
}

void s3_settings_expire(struct s3_settings *settings, const struct s3_setting_name *name)
{
    struct s3_cached *cached = dfs_map_find(&settings->by_name, name);

    if (cached != NULL)
        cached->reading.valid_until = 0;
}

struct s3_settings *s3_settings_new(struct dfs_s3 *s3)
{
    struct s3_settings *settings = dfs_alloc_zero(sizeof *settings);

    settings->s3 = s3;
    dfs_map_init(&settings->by_name, offsetof(struct s3_cached, name), sizeof(struct s3_setting_name), s3->seed);
    dfs_list_init(&settings->all);
    return settings;
}

void s3_settings_free(struct s3_settings *settings)
{
    dfs_list_each(at, &settings->all)
    {
        cached_free(dfs_container_of(at, struct s3_cached, link));
    }
    dfs_map_close(&settings->by_name);
    dfs_free(settings);
}
