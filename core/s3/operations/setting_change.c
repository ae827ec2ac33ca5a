#include "core/s3/operations/setting_change.h"

#include "core/env/trace.h"
#include "core/s3/operations/rights.h"
#include "core/s3/operations/sweeper.h"
#include "core/s3/rules/setting_anchor.h"
#include "core/s3/rules/setting_copy.h"

#include <string.h>

#define FILE_MODE 0600

static struct s3_change *change_of(const struct s3_exchange *exchange)
{
    return (struct s3_change *)exchange->work;
}

static void stop(struct s3_exchange *exchange)
{
    s3_call_cancel(&change_of(exchange)->call);
}

static void release(struct s3_exchange *exchange)
{
    s3_setting_assign(&change_of(exchange)->setting, NULL);
    s3_text_close(&change_of(exchange)->file);
}

void *s3_change_new(struct s3_exchange *exchange, size_t bytes, enum s3_setting_kind kind)
{
    struct s3_change *change = s3_work_new(exchange, bytes, (struct s3_work){.stop = stop, .release = release});

    change->has_name = s3_setting_name_init(&change->name, exchange->head.bucket, kind);
    change->exchange = exchange;
    change->call.text = &change->file;
    return change;
}

void s3_change_begin_deletion(struct s3_change *change, enum s3_setting_kind kind)
{
    release(change->exchange);
    change->name.kind = kind;
}

struct s3_text *s3_change_begin(struct s3_change *change, enum s3_setting_kind kind)
{
    s3_change_begin_deletion(change, kind);
    change->setting = s3_setting_new(&change->name);
    return &change->setting->document;
}

static struct s3_error check_limit(const struct dfs_s3_config *config, uint32_t actions)
{
    if ((actions & ~s3_public_actions(config)) == 0)
        return S3_FINE;
    return s3_error(S3_ACCESS_DENIED,
                    (actions & S3_WRITING_ACTIONS) != 0
                        ? "A policy that lets everybody write needs the gateway setting anonymous=write."
                        : "A policy that lets everybody read needs the gateway setting anonymous=read.");
}

struct s3_error s3_change_check(struct s3_change *change)
{
    const struct dfs_s3 *s3 = change->exchange->s3;
    struct s3_error error = s3_check_whole_bucket(change->exchange);

    if (error.code == S3_OK)
        error = change->has_name ? s3_setting_parse(change->setting, s3->seed) : s3_error(S3_INVALID_BUCKET_NAME, NULL);
    return error.code == S3_OK ? check_limit(&s3->config, change->setting->policy.actions) : error;
}

/* The copy and the anchor ------------------------------------------------------------------------------------------ */

static void warn_of_copy(const struct s3_change *change, const char *reason)
{
    struct s3_text line = {0};

    s3_text_format(&line, "mirrors and snapshots of the bucket %s will not have its present %s setting: %s",
                   change->name.bucket, s3_setting_word(change->name.kind), reason);
    dfs_trace_note(&change->exchange->s3->env, DFS_BAD_CONFIG, line.at);
    s3_text_close(&line);
}

/* The setting has changed, so the request fails only if repeating it may help. */
static void finish(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    const struct s3_change *change = change_of(exchange);
    const bool is_done = result->status == DFS_OK || result->status == DFS_NO_XATTR || s3_is_absent(result->status);
    const struct s3_error error = is_done ? S3_FINE : s3_error_of_change(exchange, result);

    if (!is_done && error.code != S3_INTERNAL)
        warn_of_copy(change, s3_error_message(error));
    change->done(exchange, error.code == S3_INTERNAL ? error : S3_FINE);
}

static void on_tied(struct s3_call *call, const struct dfs_client_result *result)
{
    const struct s3_change *change = dfs_container_of(call, struct s3_change, call);

    s3_settings_expire(change->exchange->s3->settings, &change->name);
    finish(change->exchange, result);
}

/* The file names its anchor last, so that an interrupted request leaves a setting that applies. */
static void on_anchored(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    struct s3_change *change = change_of(exchange);
    char name[S3_ANCHOR_PROPERTY_BYTES];
    char path[S3_PATH_BYTES];
    struct dfs_w_property property = {dfs_text_of(s3_anchor_property(change->file_version, name)),
                                      dfs_text_of(change->setting->anchor)};

    if (result->status != DFS_OK) {
        finish(exchange, result);
        return;
    }
    (void)s3_settings_path(exchange->s3, &change->name, path);
    s3_call_start(
        exchange->s3->accounts.own.client, &change->call, DFS_CLIENT_SET_PROPERTIES,
        &(struct dfs_m_set_properties){.path = dfs_text_of(path), .properties = &property, .properties_count = 1},
        on_tied);
}

static void set_xattr(struct s3_exchange *exchange, enum dfs_xattr_action action, const struct dfs_xattrs_text *xattr,
                      s3_answered answered)
{
    s3_ask(exchange, DFS_CLIENT_SET_XATTR,
           &(struct dfs_m_set_xattr){.path = dfs_text_of(exchange->place.path),
                                     .kind = DFS_KIND_FOLDER,
                                     .action = (uint8_t)action,
                                     .xattr = dfs_xattrs_view(xattr)},
           answered);
}

static void on_copied(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    struct s3_change *change = change_of(exchange);
    struct dfs_xattrs_text xattr;

    if (result->status != DFS_OK || change->setting == NULL || !s3_anchor_is_needed(change->name.kind)) {
        finish(exchange, result);
        return;
    }
    s3_anchor_make(change->setting, &change->file_id, &xattr);
    set_xattr(exchange, DFS_XATTR_SET, &xattr, on_anchored);
}

static void on_xattrs(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    const struct s3_change *change = change_of(exchange);
    const struct s3_text *document = change->setting != NULL ? &change->setting->document : &(struct s3_text){0};
    struct dfs_xattrs_text xattr;

    if (result->status != DFS_OK) {
        finish(exchange, result);
        return;
    }
    const struct dfs_text all = ((const struct dfs_m_xattrs_done *)result->message)->xattrs;

    if (!s3_setting_copy_encode(all, change->name.kind, document, &xattr) && change->setting != NULL)
        warn_of_copy(change, "the settings and other extended attributes exceed 3 KiB");
    set_xattr(exchange, change->setting != NULL ? DFS_XATTR_SET : DFS_XATTR_REMOVE, &xattr, on_copied);
}

static void on_anchor_removed(struct s3_exchange *exchange, const struct dfs_client_result *result);

static void on_end_marked(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    if (result->status == DFS_OK)
        set_xattr(exchange, DFS_XATTR_REMOVE, &change_of(exchange)->outdated.anchor, on_anchor_removed);
    else
        finish(exchange, result);
}

/* These anchors were read before the file was changed, so none of them belongs to a later file. */
static void remove_anchors(struct s3_exchange *exchange)
{
    struct s3_change *change = change_of(exchange);

    if (s3_anchor_next_outdated(&change->unchecked, change->name.kind, change->inode, &change->outdated))
        set_xattr(exchange, DFS_XATTR_SET, &change->outdated.mark, on_end_marked);
    else
        s3_ask(exchange, DFS_CLIENT_XATTRS,
               &(struct dfs_m_xattrs){.path = dfs_text_of(exchange->place.path), .kind = DFS_KIND_FOLDER}, on_xattrs);
}

static void on_anchor_removed(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    if (result->status == DFS_OK || result->status == DFS_NO_XATTR)
        remove_anchors(exchange);
    else
        finish(exchange, result);
}

/* The file --------------------------------------------------------------------------------------------------------- */

static void on_changed(struct s3_call *call, const struct dfs_client_result *result)
{
    struct s3_change *change = dfs_container_of(call, struct s3_change, call);
    struct s3_exchange *exchange = change->exchange;
    const bool stores = change->setting != NULL;

    s3_settings_expire(exchange->s3->settings, &change->name);
    if (result->status != DFS_OK && (stores || !s3_is_absent(result->status))) {
        change->done(exchange, (stores ? s3_error_of : s3_error_of_change)(exchange, result));
        return;
    }
    change->has_changed = result->status == DFS_OK;
    if (stores) {
        const struct dfs_m_put_done *done = result->message;

        DFS_ASSERT(result->number == DFS_MSG_PUT_DONE);
        change->file_id = done->file;
        change->file_version = done->version;
    }
    if (stores && change->name.kind == S3_LIFECYCLE)
        s3_sweeper_visit(exchange->s3->sweeper, change->name.bucket, 0);
    s3_sweeper_note(exchange->s3->sweeper, false);
    remove_anchors(exchange);
}

static void store(struct s3_change *change, const struct dfs_m_looked *bucket)
{
    struct s3_exchange *exchange = change->exchange;
    char path[S3_PATH_BYTES];

    change->setting->inode = bucket->item.entry;
    change->setting->author_id = exchange->account->id;
    strcpy(change->setting->author, exchange->account->name);
    if (!s3_settings_path(exchange->s3, &change->name, path)) {
        change->done(exchange, s3_error(S3_SLOW_DOWN, NULL));
        return;
    }
    s3_setting_encode(change->setting, &change->file);
    s3_call_start(exchange->s3->accounts.own.client, &change->call, DFS_CLIENT_PUT,
                  &(struct dfs_client_put){.path = path,
                                           .size_bytes = change->file.count,
                                           .rereadable = true,
                                           .is_object = true,
                                           .discards = true,
                                           .sets = DFS_SETS_MODE,
                                           .attributes = {.mode = FILE_MODE}},
                  on_changed);
}

static void unlink_file(struct s3_change *change)
{
    struct s3_exchange *exchange = change->exchange;
    char path[S3_PATH_BYTES];

    if (!change->has_name)
        change->done(exchange, S3_FINE);
    else if (!s3_settings_path(exchange->s3, &change->name, path)) /* another gateway may have stored it */
        change->done(exchange, s3_error(S3_SLOW_DOWN, NULL));
    else
        s3_call_start(
            exchange->s3->accounts.own.client, &change->call, DFS_CLIENT_UNLINK,
            &(struct dfs_m_unlink){.path = dfs_text_of(path), .kind = DFS_KIND_FILE, .is_object = 1, .discards = 1},
            on_changed);
}

static void note_bucket(struct s3_change *change, const struct dfs_m_looked *bucket)
{
    const struct dfs_text all = bucket->details_count > 0 ? bucket->details->xattrs : dfs_text_of("");

    DFS_ASSERT(all.count <= sizeof change->before.at);
    memcpy(change->before.at, all.at, all.count);
    change->before.count = all.count;
    change->unchecked = dfs_xattrs_view(&change->before);
    change->inode = bucket->item.entry;
}

static void on_bucket(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    struct s3_change *change = change_of(exchange);

    if (result->status == DFS_OK)
        note_bucket(change, result->message);
    if (result->status != DFS_OK)
        change->done(exchange,
                     s3_is_absent(result->status) ? s3_error(S3_NO_BUCKET, NULL) : s3_error_of(exchange, result));
    else if (change->setting != NULL)
        store(change, result->message);
    else
        unlink_file(change);
}

void s3_change_apply(struct s3_exchange *exchange, s3_changed done)
{
    struct dfs_m_look look = s3_look_request(exchange->place.path, true);

    look.wants_details = 1;
    change_of(exchange)->has_changed = false;
    change_of(exchange)->done = done;
    s3_ask(exchange, DFS_CLIENT_LOOK, &look, on_bucket);
}
