/*
 * PutObject and UploadPart. A small body is verified before any of it is stored. A larger one is stored while it
 * arrives, and committed only after it is verified. While memory is scarce, that begins earlier, with smaller blocks.
 */
#include "core/s3/operations/lookup.h"
#include "core/s3/operations/operations.h"
#include "core/s3/operations/upload.h"
#include "core/s3/server/body.h"
#include "core/base/minmax.h"
#include "core/s3/operations/directory.h"
#include "core/s3/operations/lock_fields.h"
#include "core/s3/operations/put.h"

#define FRUGAL_BLOCKS_PER_SMALL 8
/* The blocks of all parts must fit in one commit. */
#define PART_BLOCKS 32
static_assert((PART_BLOCKS + 1) * S3_PARTS_MAX <= DFS_COMMIT_EXTENTS_MAX, "an upload can be completed");

/* FRUGAL is streaming while memory is scarce: blocks are small, and each is freed as soon as it is stored. */
enum flow { FLOW_BUFFERED, FLOW_STREAMED, FLOW_FRUGAL };

struct write {
    struct s3_work work;
    struct s3_write_rules rules;
    uint32_t part; /* 0: it is an object */
    struct s3_upload upload;
    enum flow flow;
    uint64_t seen_bytes;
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
        s3_target_add_version(exchange, result);
        s3_add_checksum_fields(exchange, &exchange->body.payload.checksum);
        if (write->rules.respond != NULL)
            write->rules.respond(exchange, etag);
        else
            s3_respond(exchange, 200);
    }
}

static uint32_t stream_block_bytes(const struct s3_exchange *exchange, const struct write *write)
{
    const uint32_t small_bytes = exchange->s3->config.limits.small_bytes;
    const uint32_t bytes = small_bytes / (write->flow == FLOW_FRUGAL ? FRUGAL_BLOCKS_PER_SMALL : 2);
    const uint64_t least = write->part > 0 ? exchange->body.payload.length / PART_BLOCKS : 0;

    return (uint32_t)dfs_min(dfs_max(bytes, least), DFS_BLOCK_BYTES_MAX);
}

static void start_put(struct s3_exchange *exchange)
{
    const struct write *write = (const struct write *)exchange->work;
    struct dfs_w_property properties[S3_PROPERTY_COUNT];
    char path[S3_PATH_BYTES];
    struct dfs_client_put put = write->part > 0
                                    ? s3_upload_part_put(exchange, &write->upload, write->part, path, properties)
                                    : s3_target_put(exchange, path, properties);

    put.grows = write->flow != FLOW_BUFFERED;
    put.size_bytes = put.grows ? DFS_SIZE_UNKNOWN : exchange->body.payload.length;
    put.block_size_bytes = put.grows ? stream_block_bytes(exchange, write) : 0;
    s3_ask(exchange, DFS_CLIENT_PUT, &put, on_committed);
}

/* Stored blocks stay in the window while there is room, so that the upload can restart for as long as possible. */
static bool make_room(struct s3_exchange *exchange, const struct write *write)
{
    struct dfs_client *client = exchange->account->client->machine;
    uint64_t stored_bytes;
    const bool is_storing = dfs_client_put_stored(client, exchange->call.id, &stored_bytes);

    if (stored_bytes >= s3_spool_begin(&exchange->spool) + exchange->s3->config.limits.piece_bytes &&
        (write->flow == FLOW_FRUGAL || s3_body_is_full(exchange) || s3_spool_is_scarce(&exchange->spool))) {
        dfs_client_put_gave(client, exchange->call.id);
        s3_body_release(exchange, stored_bytes);
    }
    return is_storing;
}

static enum flow choose_flow(const struct s3_exchange *exchange)
{
    const struct s3_payload *payload = &exchange->body.payload;
    const uint32_t small_bytes = exchange->s3->config.limits.small_bytes;

    if (payload->count >= small_bytes / FRUGAL_BLOCKS_PER_SMALL && s3_spool_is_scarce(&exchange->spool))
        return FLOW_FRUGAL;
    /* With a form, the smallest window is full a few bytes before its end. */
    return payload->count + (exchange->body.form != NULL ? S3_FORM_DELIMITER_BYTES : 0) > small_bytes ? FLOW_STREAMED
                                                                                                      : FLOW_BUFFERED;
}

static bool on_progress(struct s3_exchange *exchange)
{
    struct write *write = (struct write *)exchange->work;
    const uint64_t count = exchange->body.payload.count;
    const bool has_grown = count > write->seen_bytes;

    write->seen_bytes = count;
    if (write->flow == FLOW_BUFFERED) {
        write->flow = has_grown ? choose_flow(exchange) : FLOW_BUFFERED;
        if (write->flow == FLOW_BUFFERED)
            return false;
        start_put(exchange);
    }
    if (has_grown)
        s3_client_tell(exchange->account->client, DFS_CLIENT_PUT_GREW,
                       &(struct dfs_client_put_grew){.command = exchange->call.id, .bytes = count});
    return make_room(exchange, write);
}

static void on_verified(struct s3_exchange *exchange)
{
    const struct write *write = (const struct write *)exchange->work;
    const struct s3_payload *payload = &exchange->body.payload;
    struct dfs_w_property properties[S3_PROPERTY_COUNT];
    struct s3_object *object = &exchange->target.object;

    if (payload->length < write->rules.bytes_min) {
        s3_fail(exchange, s3_error(S3_TOO_SMALL, "The file is smaller than the policy allows."));
        return;
    }
    s3_object_set_etag(object, payload->md5, 0);
    s3_object_set_checksum(object, &payload->checksum);
    if (write->flow == FLOW_BUFFERED) {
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

/* HTTP treats a body without a length as empty, but its sender may have meant to end it by closing the connection. */
static bool lacks_length(const struct s3_exchange *exchange)
{
    const char *digest = s3_field(exchange, "x-amz-content-sha256");

    return exchange->head.length == 0 && s3_field(exchange, "content-length") == NULL &&
           !exchange->place.is_directory && (digest == NULL || strcmp(digest, S3_EMPTY_SHA256) != 0);
}

static bool prepare(struct s3_exchange *exchange, enum s3_algorithm algorithm, uint64_t bytes_max)
{
    const struct s3_payload_rules rules = {
        .bytes_max = dfs_min(bytes_max, S3_PART_BYTES_MAX), .needs_md5 = true, .algorithm = algorithm};

    return !s3_failed(exchange, s3_error(lacks_length(exchange) ? S3_NO_LENGTH : S3_OK, NULL)) &&
           s3_body_prepare(exchange, &rules);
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

static bool on_directory_progress(struct s3_exchange *exchange)
{
    if (exchange->body.payload.count > 0)
        s3_fail(exchange, s3_error(S3_INVALID_ARGUMENT, "A key that ends in '/' is a directory, and has no content."));
    return false;
}

static void on_bucket(struct s3_exchange *exchange)
{
    if (s3_bucket_accepts_locks(exchange))
        receive(exchange);
}

static void on_conditions_hold(struct s3_exchange *exchange)
{
    const bool is_large = exchange->body.payload.length > exchange->s3->config.limits.piece_bytes;
    const bool is_worth_a_lookup = is_large || s3_has_locks(&exchange->target.object);

    if (exchange->place.is_directory)
        s3_body_receive(exchange, make_directory, on_directory_progress);
    else if (is_worth_a_lookup)
        s3_look_bucket(exchange, &exchange->place, on_bucket);
    else
        receive(exchange);
}

void s3_write_object(struct s3_exchange *exchange, const struct s3_write_rules *rules)
{
    struct write *write = s3_work_new(exchange, sizeof *write, (struct s3_work){0});

    write->rules = *rules;
    if (prepare(exchange, S3_NO_ALGORITHM, rules->bytes_max) && s3_target_describe(exchange))
        s3_check_conditions(exchange, on_conditions_hold);
}

void s3_put_object(struct s3_exchange *exchange)
{
    s3_write_object(exchange, &(struct s3_write_rules){.bytes_max = UINT64_MAX});
}

/* Parts ------------------------------------------------------------------------------------------------------------ */

static void on_upload(struct s3_exchange *exchange)
{
    if (!exchange->found.exists)
        s3_fail_code(exchange, S3_NO_UPLOAD);
    else if (prepare(exchange, exchange->upload->algorithm, UINT64_MAX))
        receive(exchange);
}

void s3_upload_part(struct s3_exchange *exchange)
{
    struct write *write = s3_work_new(exchange, sizeof *write, (struct s3_work){0});

    if (s3_read_part_number(exchange, &write->part))
        s3_upload_find(exchange, &write->upload, on_upload);
}
