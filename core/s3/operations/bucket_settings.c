/* Reads, stores and deletes the settings of a bucket. */
#include "core/s3/operations/lookup.h"
#include "core/s3/operations/operations.h"
#include "core/s3/operations/rights.h"
#include "core/s3/operations/setting_change.h"

static bool asks_for_status(const struct s3_exchange *exchange)
{
    return s3_parameter(exchange, "policyStatus") != NULL;
}

static struct s3_change *request_new(struct s3_exchange *exchange)
{
    enum s3_setting_kind kind = S3_POLICY;

    for (enum s3_setting_kind i = 0; i < S3_SETTING_KINDS; i++) {
        if (s3_parameter(exchange, s3_setting_word(i)) != NULL)
            kind = i;
    }
    return s3_change_new(exchange, sizeof(struct s3_change), kind);
}

/* Reading ---------------------------------------------------------------------------------------------------------- */

/* `setting` NULL: there is none. */
static void respond(struct s3_exchange *exchange, const struct s3_setting *setting)
{
    static const enum s3_code absences[S3_SETTING_KINDS] = {S3_NO_CORS, S3_NO_LIFECYCLE, S3_NO_POLICY, S3_NO_TAGS,
                                                            S3_NO_ACCESS_BLOCK};
    const enum s3_setting_kind kind = ((const struct s3_change *)exchange->work)->name.kind;

    if (setting != NULL && s3_failed(exchange, s3_check_whole_bucket(exchange)))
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

/* A disabled setting is shown, because it applies again if its author regains access. An outdated one is not, because
 * a client that adds a rule would store the old ones with it. */
static void on_read(struct s3_reader *reader, const struct s3_reading *reading)
{
    struct s3_exchange *exchange = dfs_container_of(reader, struct s3_exchange, reader);
    const struct s3_setting *setting = reading->standing != S3_SETTING_OUTDATED ? reading->setting : NULL;

    if (reading->standing == S3_SETTING_UNAVAILABLE)
        s3_fail(exchange, S3_SETTING_FAILURE);
    else
        respond(exchange, setting != NULL && setting->inode == exchange->bucket_entry ? setting : NULL);
}

/* Clients add a rule by reading and storing all, so this bypasses the cache. */
static void read_setting(struct s3_exchange *exchange)
{
    const struct s3_change *request = (const struct s3_change *)exchange->work;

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

static void on_changed(struct s3_exchange *exchange, struct s3_error error)
{
    const struct s3_change *request = (const struct s3_change *)exchange->work;

    if (!s3_failed(exchange, error))
        s3_respond(exchange, request->setting != NULL && request->name.kind != S3_POLICY ? 200 : 204);
}

static void on_block(struct s3_reader *reader, const struct s3_reading *reading)
{
    struct s3_exchange *exchange = dfs_container_of(reader, struct s3_exchange, reader);

    if (!s3_failed(exchange, s3_check_block(reading, S3_BLOCKS_POLICIES)))
        s3_change_apply(exchange, on_changed);
}

void s3_put_bucket_setting(struct s3_exchange *exchange)
{
    struct s3_change *request = request_new(exchange);
    struct s3_text *document = s3_change_begin(request, request->name.kind);
    struct s3_setting_name block = request->name;
    const uint64_t length = exchange->body.payload.length;

    for (size_t done = 0, count; done < length && done <= S3_SETTING_FILE_BYTES_MAX; done += count) {
        const uint8_t *bytes = s3_spool_at(&exchange->spool, done, length - done, &count);

        s3_text_add_bytes(document, bytes, count);
    }
    if (s3_failed(exchange, s3_change_check(request)))
        return;
    if (request->setting->policy.actions == 0) {
        s3_change_apply(exchange, on_changed);
        return;
    }
    block.kind = S3_ACCESS_BLOCK; /* Terraform changes it just before, possibly at another gateway */
    s3_settings_expire(exchange->s3->settings, &block);
    s3_read_block(exchange, on_block);
}

void s3_delete_bucket_setting(struct s3_exchange *exchange)
{
    (void)request_new(exchange);
    if (!s3_failed(exchange, s3_check_whole_bucket(exchange)))
        s3_change_apply(exchange, on_changed);
}
