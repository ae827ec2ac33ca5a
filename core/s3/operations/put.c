/*
 * PutObject and UploadPart. A small body is verified before any of it is stored. A larger one is stored while it
 * arrives, and committed only after it is verified.
 */
#include "core/s3/operations/lookup.h"
#include "core/s3/operations/operations.h"
#include "core/s3/operations/upload.h"
#include "core/s3/server/body.h"

struct write {
    struct s3_work work;
    uint32_t part; /* 0: it is an object */
    struct s3_upload upload;
    bool is_streaming;
    uint64_t announced_bytes;
};

static void on_committed(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    const struct write *write = (const struct write *)exchange->work;
    char etag[S3_ETAG_BYTES];

    if (result->status != DFS_OK && write->part == 0) {
        s3_fail_commit(exchange, result);
    } else if (result->status != DFS_OK) {
        const struct s3_error error = s3_error_of(exchange, result);

        s3_fail(exchange, error.code == S3_NO_KEY ? s3_error(S3_NO_UPLOAD, NULL) : error);
    } else {
        s3_spool_close(&exchange->spool);
        s3_target_etag(exchange, result, etag);
        s3_add_field(exchange, "ETag", etag);
        s3_add_checksum_fields(exchange, &exchange->body.payload.checksum);
        s3_respond(exchange, 200);
    }
}

static void start_put(struct s3_exchange *exchange)
{
    const struct write *write = (const struct write *)exchange->work;
    struct dfs_w_property properties[S3_PROPERTY_COUNT];
    char path[S3_PATH_BYTES];
    struct dfs_client_put put = write->part > 0
                                    ? s3_upload_part_put(exchange, &write->upload, write->part, path, properties)
                                    : s3_target_put(exchange, path, properties);

    put.grows = write->is_streaming;
    put.size_bytes = write->is_streaming ? DFS_SIZE_UNKNOWN : exchange->body.payload.length;
    s3_ask(exchange, DFS_CLIENT_PUT, &put, on_committed);
}

/* Stored blocks leave the window only when it is full, so that the upload can restart for as long as possible. */
static void make_room(struct s3_exchange *exchange)
{
    struct dfs_client *client = exchange->account->client->machine;
    uint64_t stored_bytes;

    (void)dfs_client_put_stored(client, exchange->call.id, &stored_bytes);
    if (stored_bytes < s3_spool_begin(&exchange->spool) + exchange->s3->config.limits.piece_bytes)
        return;
    dfs_client_put_gave(client, exchange->call.id);
    s3_body_release(exchange, stored_bytes);
}

static void on_progress(struct s3_exchange *exchange)
{
    struct write *write = (struct write *)exchange->work;
    const uint64_t count = exchange->body.payload.count;

    if (count <= exchange->s3->config.limits.small_bytes)
        return;
    if (!write->is_streaming) {
        write->is_streaming = true;
        start_put(exchange);
    }
    if (count > write->announced_bytes)
        s3_client_tell(exchange->account->client, DFS_CLIENT_PUT_GREW,
                       &(struct dfs_client_put_grew){.command = exchange->call.id, .bytes = count});
    write->announced_bytes = count;
    if (s3_body_is_full(exchange))
        make_room(exchange);
}

static void on_verified(struct s3_exchange *exchange)
{
    const struct write *write = (const struct write *)exchange->work;
    const struct s3_payload *payload = &exchange->body.payload;
    struct dfs_w_property properties[S3_PROPERTY_COUNT];
    struct s3_object *object = &exchange->target.object;

    s3_object_set_etag(object, payload->md5, 0);
    s3_object_set_checksum(object, &payload->checksum);
    if (!write->is_streaming) {
        start_put(exchange);
        return;
    }
    s3_enter(exchange, S3_IS_STORING, "ready");
    s3_client_tell(exchange->account->client, DFS_CLIENT_PUT_GREW,
                   &(struct dfs_client_put_grew){.command = exchange->call.id,
                                                 .bytes = payload->length,
                                                 .is_whole = true,
                                                 .sets = write->part > 0 ? DFS_SETS_MODE : 0,
                                                 .attributes = {.mode = S3_UPLOAD_MODE},
                                                 .properties = properties,
                                                 .properties_count = s3_object_write(object, properties)});
}

static void receive(struct s3_exchange *exchange)
{
    s3_body_receive(exchange, on_verified, on_progress);
}

static bool prepare(struct s3_exchange *exchange, enum s3_algorithm algorithm)
{
    return s3_body_prepare(exchange, &(struct s3_payload_rules){
                                         .bytes_max = S3_PART_BYTES_MAX, .needs_md5 = true, .algorithm = algorithm});
}

/* Objects ---------------------------------------------------------------------------------------------------------- */

static void respond_directory(struct s3_exchange *exchange)
{
    char etag[S3_ETAG_BYTES];

    s3_object_etag(&exchange->target.object, &(struct dfs_w_item){.kind = DFS_KIND_FOLDER}, etag);
    s3_add_field(exchange, "ETag", etag);
    s3_respond(exchange, 200);
}

static void make_directory(struct s3_exchange *exchange)
{
    s3_make_directory(exchange, respond_directory);
}

static void on_directory_progress(struct s3_exchange *exchange)
{
    if (exchange->body.payload.count > 0)
        s3_fail(exchange, s3_error(S3_INVALID_ARGUMENT, "A key that ends in '/' is a directory, and has no content."));
}

static void on_conditions_hold(struct s3_exchange *exchange)
{
    if (exchange->place.is_directory)
        s3_body_receive(exchange, make_directory, on_directory_progress);
    else if (exchange->body.payload.length > exchange->s3->config.limits.piece_bytes) /* spare the sender the upload */
        s3_look_bucket(exchange, &exchange->place, receive);
    else
        receive(exchange);
}

void s3_put_object(struct s3_exchange *exchange)
{
    (void)s3_work_new(exchange, sizeof(struct write), (struct s3_work){0});
    if (prepare(exchange, S3_NO_ALGORITHM) && s3_target_describe(exchange))
        s3_check_conditions(exchange, on_conditions_hold);
}

/* Parts ------------------------------------------------------------------------------------------------------------ */

static void on_upload(struct s3_exchange *exchange)
{
    if (!exchange->found.exists)
        s3_fail_code(exchange, S3_NO_UPLOAD);
    else if (prepare(exchange, exchange->upload->algorithm))
        receive(exchange);
}

void s3_upload_part(struct s3_exchange *exchange)
{
    struct write *write = s3_work_new(exchange, sizeof *write, (struct s3_work){0});

    if (s3_read_part_number(exchange, &write->part))
        s3_upload_find(exchange, &write->upload, on_upload);
}
