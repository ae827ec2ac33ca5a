/* Reads, stores and deletes the settings of a bucket. The gateway's own account changes their files. */
#include "core/s3/operations/lookup.h"
#include "core/s3/operations/operations.h"
#include "core/s3/operations/sweeper.h"
#include "core/s3/server/body.h"

#define FILE_MODE 0600

struct request {
    struct s3_work work;
    struct s3_setting_name name;
    bool has_name; /* the bucket can have settings */
    struct s3_setting *setting;
    struct s3_text file;
    struct s3_call call;
    struct s3_exchange *exchange;
};

static void stop(struct s3_exchange *exchange)
{
    s3_call_cancel(&((struct request *)exchange->work)->call);
}

static void release(struct s3_exchange *exchange)
{
    struct request *request = (struct request *)exchange->work;

    s3_setting_assign(&request->setting, NULL);
    s3_text_close(&request->file);
}

static bool asks_for_status(const struct s3_exchange *exchange)
{
    return s3_parameter(exchange, "policyStatus") != NULL;
}

static struct request *request_new(struct s3_exchange *exchange)
{
    struct request *request =
        s3_work_new(exchange, sizeof *request, (struct s3_work){.stop = stop, .release = release});
    enum s3_setting_kind kind = S3_POLICY;

    for (enum s3_setting_kind i = 0; i < S3_SETTING_KINDS; i++) {
        if (s3_parameter(exchange, s3_setting_word(i)) != NULL)
            kind = i;
    }
    request->has_name = s3_setting_name_init(&request->name, exchange->head.bucket, kind);
    request->exchange = exchange;
    request->call.text = &request->file;
    return request;
}

/* false: the exchange has failed. The route has checked write access. */
static bool may_read_bucket(struct s3_exchange *exchange)
{
    return s3_account_may(exchange->account, 'r', exchange->place.path) ||
           !s3_failed(exchange, s3_error(S3_ACCESS_DENIED, "Settings need read access to the whole bucket."));
}

/* Reading ---------------------------------------------------------------------------------------------------------- */

/* `setting` NULL: there is none. */
static void respond(struct s3_exchange *exchange, const struct s3_setting *setting)
{
    static const enum s3_code absences[S3_SETTING_KINDS] = {S3_NO_CORS, S3_NO_LIFECYCLE, S3_NO_POLICY, S3_NO_TAGS};
    const enum s3_setting_kind kind = ((const struct request *)exchange->work)->name.kind;

    if (setting != NULL && !may_read_bucket(exchange))
        return;
    if (asks_for_status(exchange)) {
        s3_text_element(s3_begin_xml(exchange, "PolicyStatus"), "IsPublic",
                        setting != NULL && setting->policy.actions != 0 ? "true" : "false");
        s3_respond_xml(exchange, "PolicyStatus");
    } else if (setting == NULL) {
        s3_fail_code(exchange, absences[kind]);
    } else {
        if (kind == S3_LIFECYCLE) /* Terraform waits until it reads this default */
            s3_add_field(exchange, "x-amz-transition-default-minimum-object-size", "all_storage_classes_128K");
        exchange->response.is_json = kind == S3_POLICY;
        s3_text_add_bytes(&exchange->response.text, setting->document.at, setting->document.count);
        s3_respond(exchange, 200);
    }
}

/* A disabled setting is shown, because it applies again if its author regains access. */
static void on_read(struct s3_reader *reader, const struct s3_reading *reading)
{
    struct s3_exchange *exchange = dfs_container_of(reader, struct s3_exchange, reader);
    const struct s3_setting *setting = reading->setting;

    if (reading->standing == S3_SETTING_UNAVAILABLE)
        s3_fail(exchange, S3_SETTING_FAILURE);
    else
        respond(exchange, setting != NULL && setting->inode == exchange->bucket_entry ? setting : NULL);
}

/* Clients add a rule by reading and storing all, so this bypasses the cache. */
static void read_setting(struct s3_exchange *exchange)
{
    const struct request *request = (const struct request *)exchange->work;

    s3_settings_expire(exchange->s3->settings, &request->name);
    if (request->has_name)
        s3_settings_read(exchange->s3->settings, &request->name, &exchange->reader, on_read);
    else
        respond(exchange, NULL);
}

void s3_get_bucket_setting(struct s3_exchange *exchange)
{
    (void)request_new(exchange);
    s3_look_bucket(exchange, &exchange->place, read_setting);
}

/* Changing --------------------------------------------------------------------------------------------------------- */

static void fail_unsupported(struct s3_exchange *exchange)
{
    if (exchange->s3->keys.own->is_known)
        s3_fail(exchange, s3_error(S3_NOT_IMPLEMENTED, "The auth or metadata servers are too old for bucket settings; "
                                                       "upgrade them, and try again after a minute."));
    else
        s3_fail_code(exchange, S3_SLOW_DOWN);
}

static void on_changed(struct s3_call *call, const struct dfs_client_result *result)
{
    const struct request *request = dfs_container_of(call, struct request, call);
    struct s3_exchange *exchange = request->exchange;
    const bool stores = request->setting != NULL;

    s3_settings_expire(exchange->s3->settings, &request->name);
    if (result->status != DFS_OK && (stores || !s3_is_absent(result->status))) {
        s3_fail(exchange, (stores ? s3_error_of : s3_error_of_change)(exchange, result));
        return;
    }
    if (stores && request->name.kind == S3_LIFECYCLE)
        s3_sweeper_visit(exchange->s3->sweeper, request->name.bucket, 0);
    s3_sweeper_note(exchange->s3->sweeper, false);
    s3_respond(exchange, stores && request->name.kind != S3_POLICY ? 200 : 204);
}

static void store(struct s3_exchange *exchange)
{
    struct request *request = (struct request *)exchange->work;
    char path[S3_PATH_BYTES];

    request->setting->inode = exchange->bucket_entry;
    request->setting->author_id = exchange->account->id;
    strcpy(request->setting->author, exchange->account->name);
    if (!s3_settings_path(exchange->s3, &request->name, path) || exchange->account->id == 0 ||
        !exchange->reports_writers) {
        fail_unsupported(exchange);
        return;
    }
    s3_setting_encode(request->setting, &request->file);
    s3_call_start(exchange->s3->accounts.own.client, &request->call, DFS_CLIENT_PUT,
                  &(struct dfs_client_put){.path = path,
                                           .size_bytes = request->file.count,
                                           .rereadable = true,
                                           .is_object = true,
                                           .discards = true,
                                           .sets = DFS_SETS_MODE,
                                           .attributes = {.mode = FILE_MODE}},
                  on_changed);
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

void s3_put_bucket_setting(struct s3_exchange *exchange)
{
    struct request *request = request_new(exchange);
    const uint64_t length = exchange->body.payload.length;

    if (!may_read_bucket(exchange) ||
        s3_failed(exchange, s3_error(request->has_name ? S3_OK : S3_INVALID_BUCKET_NAME, NULL)))
        return;
    request->setting = s3_setting_new(&request->name);
    for (size_t done = 0, count; done < length && done <= S3_SETTING_FILE_BYTES_MAX; done += count) {
        const uint8_t *bytes = s3_spool_at(&exchange->spool, done, length - done, &count);

        s3_text_add_bytes(&request->setting->document, bytes, count);
    }
    if (!s3_failed(exchange, s3_setting_parse(request->setting, exchange->s3->seed)) &&
        !s3_failed(exchange, check_limit(&exchange->s3->config, request->setting->policy.actions)))
        s3_look_bucket(exchange, &exchange->place, store);
}

static void unlink_file(struct s3_exchange *exchange)
{
    struct request *request = (struct request *)exchange->work;
    char path[S3_PATH_BYTES];

    if (!request->has_name)
        s3_respond(exchange, 204);
    else if (!s3_settings_path(exchange->s3, &request->name, path)) /* another gateway may have stored it */
        fail_unsupported(exchange);
    else
        s3_call_start(
            exchange->s3->accounts.own.client, &request->call, DFS_CLIENT_UNLINK,
            &(struct dfs_m_unlink){.path = dfs_text_of(path), .kind = DFS_KIND_FILE, .is_object = 1, .discards = 1},
            on_changed);
}

void s3_delete_bucket_setting(struct s3_exchange *exchange)
{
    (void)request_new(exchange);
    if (may_read_bucket(exchange))
        s3_look_bucket(exchange, &exchange->place, unlink_file);
}
