/* CreateMultipartUpload and AbortMultipartUpload. */
#include "core/base/hex.h"
#include "core/s3/operations/janitor.h"
#include "core/s3/operations/lock_fields.h"
#include "core/s3/operations/lookup.h"
#include "core/s3/operations/operations.h"

#define TIME_BYTES 6

struct multipart {
    struct s3_work work;
    struct s3_upload upload;
};

static struct s3_upload *upload_of(const struct s3_exchange *exchange)
{
    return &((struct multipart *)exchange->work)->upload;
}

static void on_created(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    const struct s3_upload *upload = upload_of(exchange);

    if (result->status != DFS_OK) {
        s3_fail(exchange, s3_error_of(exchange, result));
        return;
    }
    struct s3_text *xml = s3_begin_xml(exchange, "InitiateMultipartUploadResult");

    s3_text_element(xml, "Bucket", exchange->head.bucket);
    s3_text_element(xml, "Key", exchange->head.key);
    s3_text_element(xml, "UploadId", upload->id);
    if (upload->algorithm != S3_NO_ALGORITHM) {
        s3_add_field(exchange, "x-amz-checksum-algorithm", s3_algorithm_name(upload->algorithm));
        s3_add_field(exchange, "x-amz-checksum-type", upload->is_composite ? "COMPOSITE" : "FULL_OBJECT");
    }
    s3_respond_xml(exchange, "InitiateMultipartUploadResult");
}

static struct s3_error read_checksum(const struct s3_exchange *exchange, struct s3_upload *upload)
{
    const char *name = s3_field(exchange, "x-amz-checksum-algorithm");
    const char *type = s3_field(exchange, "x-amz-checksum-type");

    upload->algorithm = name != NULL ? s3_algorithm_find(name) : S3_NO_ALGORITHM;
    upload->is_composite = type != NULL ? strcmp(type, "COMPOSITE") == 0 : upload->algorithm != S3_CRC64NVME;
    if (name != NULL && upload->algorithm == S3_NO_ALGORITHM)
        return s3_error(S3_NOT_IMPLEMENTED, "The checksum algorithms are CRC32, CRC32C, CRC64NVME, SHA1 and SHA256.");
    if (type != NULL && !upload->is_composite &&
        (strcmp(type, "FULL_OBJECT") != 0 || !s3_algorithm_is_crc(upload->algorithm)))
        return s3_error(S3_INVALID_REQUEST, "x-amz-checksum-type must be COMPOSITE, or FULL_OBJECT for a CRC.");
    return S3_FINE;
}

static void create(struct s3_exchange *exchange)
{
    const struct dfs_s3 *s3 = exchange->s3;
    struct s3_upload *upload = upload_of(exchange);
    struct s3_object *object = &exchange->target.object;
    struct dfs_w_property properties[S3_PROPERTY_COUNT];
    uint8_t bytes[S3_UPLOAD_ID_DIGITS / 2];
    char id[S3_UPLOAD_ID_DIGITS + 1];

    dfs_store_be64(bytes, s3->clock.wall / DFS_MILLISECONDS << 8 * (sizeof(uint64_t) - TIME_BYTES));
    s3->env.rng->random(s3->env.ctx, DFS_RNG_ID, bytes + TIME_BYTES, sizeof bytes - TIME_BYTES);
    dfs_hex_encode(bytes, sizeof bytes, id);
    s3_upload_init(upload, exchange, id);
    if (s3_failed(exchange, read_checksum(exchange, upload)) || !s3_bucket_accepts_locks(exchange))
        return;
    s3_upload_describe_checksum(upload, object);
    s3_object_set(object, S3_KEY, s3_place_key(&exchange->place));
    if (!s3_object_fits(object, 0)) {
        s3_fail_code(exchange, S3_METADATA_TOO_LARGE);
        return;
    }
    s3_ask(exchange, DFS_CLIENT_PUT,
           &(struct dfs_client_put){.path = upload->file,
                                    .rereadable = true,
                                    .is_object = true,
                                    .sets = DFS_SETS_MODE,
                                    .attributes = {.mode = S3_UPLOAD_MODE},
                                    .properties = properties,
                                    .properties_count = s3_object_write(object, properties)},
           on_created);
}

void s3_create_multipart_upload(struct s3_exchange *exchange)
{
    (void)s3_work_new(exchange, sizeof(struct multipart), (struct s3_work){0});
    if (exchange->place.is_directory)
        s3_fail(exchange, s3_error(S3_INVALID_ARGUMENT, "A key that ends in '/' is a directory, and has no content."));
    else if (s3_target_describe(exchange))
        s3_look_bucket(exchange, &exchange->place, create);
}

static void on_aborted(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    s3_janitor_purge(exchange->s3->janitor, upload_of(exchange));
    if (result->status == DFS_OK)
        s3_respond(exchange, 204);
    else if (result->status == DFS_NOT_FOUND)
        s3_fail_code(exchange, S3_NO_UPLOAD);
    else
        s3_fail(exchange, s3_error_of_change(exchange, result));
}

static void abort_upload(struct s3_exchange *exchange)
{
    const struct dfs_m_unlink unlink = {
        .path = dfs_text_of(upload_of(exchange)->file), .kind = DFS_KIND_FILE, .is_object = 1, .discards = 1};

    if (exchange->found.exists)
        s3_ask(exchange, DFS_CLIENT_UNLINK, &unlink, on_aborted);
    else
        s3_fail_code(exchange, S3_NO_UPLOAD);
}

void s3_abort_multipart_upload(struct s3_exchange *exchange)
{
    (void)s3_work_new(exchange, sizeof(struct multipart), (struct s3_work){0});
    s3_upload_find(exchange, upload_of(exchange), abort_upload);
}
