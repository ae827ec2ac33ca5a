/* CopyObject and UploadPartCopy. Both are clones, which share the source's blocks. */
#include "core/base/minmax.h"
#include "core/s3/operations/directory.h"
#include "core/s3/operations/lock_fields.h"
#include "core/s3/operations/lookup.h"
#include "core/s3/operations/operations.h"
#include "core/s3/operations/upload.h"
#include "core/s3/operations/walk.h"
#include "core/s3/operations/rights.h"

#define SAME_OBJECT s3_error(S3_INVALID_REQUEST, "A copy onto itself must replace the metadata or the tags.")

struct copy {
    struct s3_work work;
    struct s3_place source;
    uint64_t version; /* of the source; 0: the latest */
    uint32_t part;    /* 0: the target is an object */
    struct s3_upload upload;
    bool replaces_headers;
    bool replaces_tags;
    bool is_conditional;         /* on the version of the source, which is also the target */
    bool reads_plus_as_space;    /* in the name of the source */
    enum s3_algorithm algorithm; /* that the request asks for */
    struct s3_hash hash;         /* of the source, if that has another */
    uint64_t hashed_bytes;
};

static void begin(struct s3_exchange *exchange);

static void respond(struct s3_exchange *exchange, const char *etag, dfs_wall_ns changed_ns)
{
    const char *root = ((const struct copy *)exchange->work)->part > 0 ? "CopyPartResult" : "CopyObjectResult";
    struct s3_text *xml = s3_begin_xml(exchange, root);
    const struct s3_checksum checksum = s3_object_checksum(&exchange->target.object);

    s3_time_element(xml, "LastModified", changed_ns);
    s3_text_element(xml, "ETag", etag);
    s3_checksum_element(xml, &checksum);
    s3_respond_xml(exchange, root);
}

static void on_cloned(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    /* The source may have left the scope since its lookup. */
    const bool may_have_moved = result->status == DFS_DENIED && exchange->tries == 0 &&
                                s3_account_may(exchange->account, 'w', exchange->place.path);
    const bool has_raced =
        may_have_moved || result->status == DFS_NOT_FOUND ||
        (result->status == DFS_PRECONDITION_FAILED && ((const struct copy *)exchange->work)->is_conditional);
    char etag[S3_ETAG_BYTES];

    if (result->status == DFS_OK) {
        s3_target_etag(exchange, result, etag);
        s3_target_add_version(exchange, result);
        s3_add_version_fields(exchange, "x-amz-copy-source-version-id", exchange->found.version);
        const bool has_item = result->item != NULL && result->item->changed_ns != 0;

        respond(exchange, etag, has_item ? result->item->changed_ns : exchange->s3->clock.wall);
    } else if (!has_raced || result->may_be_committed) {
        s3_fail_commit(exchange, result);
    } else if (++exchange->tries < S3_TRIES_MAX) {
        begin(exchange); /* finds out whether the source, the bucket or the upload is gone */
    } else {
        s3_fail(exchange, s3_error(S3_SLOW_DOWN, "The source keeps changing, or is still being written; try again."));
    }
}

static void respond_directory(struct s3_exchange *exchange)
{
    char etag[S3_ETAG_BYTES];

    s3_object_etag(&exchange->target.object, &(struct dfs_w_item){.kind = DFS_KIND_FOLDER}, etag);
    respond(exchange, etag, exchange->s3->clock.wall);
}

static struct s3_error describe_object(struct s3_exchange *exchange, const struct copy *copy)
{
    const struct s3_object *source = &exchange->found.object;
    struct s3_object *target = &exchange->target.object;

    for (enum s3_property i = 0; i < S3_PROPERTY_COUNT; i++)
        s3_object_set(target, i, i == S3_KEY ? "" : s3_object_get(source, i));
    memcpy(target->md5, source->md5, sizeof target->md5);
    if (!copy->replaces_headers && !copy->source.is_directory)
        s3_object_keep_type(target, s3_place_key(&copy->source));
    struct s3_error error = copy->replaces_headers ? s3_object_take_headers(target, &exchange->head) : S3_FINE;

    if (error.code == S3_OK)
        error = s3_take_locks(exchange, target);
    if (error.code == S3_OK && copy->replaces_tags)
        error = s3_object_take_tags(target, &exchange->head);
    return error.code != S3_OK || s3_object_fits(target, 0) ? error : s3_error(S3_METADATA_TOO_LARGE, NULL);
}

static struct s3_error choose_range(const struct s3_exchange *exchange, struct s3_range *range)
{
    const char *text = s3_field(exchange, "x-amz-copy-source-range");
    const struct s3_error error = text != NULL ? s3_range_parse_exact(text, range->count, range) : S3_FINE;

    return error.code != S3_OK || range->count <= S3_PART_BYTES_MAX
               ? error
               : s3_error(S3_TOO_LARGE, "A part has at most 5 GiB.");
}

/* This is how clients change metadata. Programs that have the file open must not lose it, nor their latest writes. */
static void keep_inode(struct copy *copy, uint64_t version, struct dfs_client_put *put)
{
    put->is_object = false;
    copy->is_conditional = put->precondition == DFS_IF_ANY;
    if (copy->is_conditional) {
        put->precondition = DFS_IF_VERSION;
        put->if_version = version;
    }
}

static void clone_range(struct s3_exchange *exchange, struct copy *copy, struct s3_range range)
{
    const struct s3_found *found = &exchange->found;
    struct dfs_w_property properties[S3_PROPERTY_COUNT];
    char path[S3_PATH_BYTES];
    const struct dfs_w_source source = {found->item.file, range.first, range.count};
    struct dfs_client_clone clone = {
        .put = copy->part > 0 ? s3_upload_part_put(exchange, &copy->upload, copy->part, path, properties)
                              : s3_target_put(exchange, path, properties),
        .sources = &source,
        .sources_count = range.count > 0};

    clone.put.from = copy->source.path;
    if (copy->part == 0 && exchange->versioning.state == DFS_VERSIONING_OFF && !copy->source.is_directory &&
        strcmp(copy->source.path, exchange->place.path) == 0)
        keep_inode(copy, found->item.version, &clone.put);
    s3_ask(exchange, DFS_CLIENT_CLONE, &clone, on_cloned);
}

static void hash_next(struct s3_exchange *exchange, struct copy *copy);

static void on_read(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    struct copy *copy = (struct copy *)exchange->work;
    struct s3_spool *spool = &exchange->spool;
    const uint64_t end = dfs_min(s3_spool_end(spool), spool->length);

    if (result->status != DFS_OK) {
        on_cloned(exchange, result);
        return;
    }
    for (size_t count; copy->hashed_bytes < end; copy->hashed_bytes += count) {
        const uint8_t *bytes = s3_spool_at(spool, copy->hashed_bytes, end - copy->hashed_bytes, &count);

        s3_hash_add(&copy->hash, bytes, count);
    }
    s3_spool_release(spool, end);
    hash_next(exchange, copy);
}

static void hash_next(struct s3_exchange *exchange, struct copy *copy)
{
    const struct dfs_w_item *item = &exchange->found.item;
    struct s3_checksum checksum = {.algorithm = copy->algorithm};

    if (copy->hashed_bytes < item->size_bytes) {
        exchange->call.spool_offset = copy->hashed_bytes;
        s3_ask(exchange, DFS_CLIENT_GET,
               &(struct dfs_client_get){.path = copy->source.path,
                                        .file = item->file,
                                        .first = copy->hashed_bytes,
                                        .last = dfs_min(s3_spool_end(&exchange->spool), item->size_bytes) - 1,
                                        .use = DFS_GET_OPEN_FILE},
               on_read);
        return;
    }
    s3_hash_finish(&copy->hash, checksum.digest);
    s3_object_set_checksum(&exchange->target.object, &checksum);
    if (s3_object_fits(&exchange->target.object, 0))
        clone_range(exchange, copy, (struct s3_range){0, item->size_bytes, false});
    else
        s3_fail_code(exchange, S3_METADATA_TOO_LARGE);
}

static void hash_source(struct s3_exchange *exchange, struct copy *copy)
{
    struct dfs_s3 *s3 = exchange->s3;
    const uint64_t size = exchange->found.item.size_bytes;

    s3_hash_close(&copy->hash);
    s3_hash_init(&copy->hash, s3->hashes, copy->algorithm);
    copy->hashed_bytes = 0;
    s3_spool_close(&exchange->spool);
    s3_spool_init(&exchange->spool, &s3->buffers, &exchange->account->share, size);
    (void)s3_spool_try_reserve(&exchange->spool, dfs_min(size, s3->config.limits.download_bytes / 4));
    hash_next(exchange, copy);
}

/* [/]BUCKET/KEY[?versionId=ID], percent-encoded. */
static struct s3_error read_source(const struct s3_exchange *exchange, struct copy *copy)
{
    const char *field = s3_field(exchange, "x-amz-copy-source");
    char text[DFS_S3_HEAD_BYTES_MAX + 1];

    strcpy(text, field + (field[0] == '/'));
    char *version = strstr(text, "?versionId=");

    copy->version = version != NULL ? dfs_object_id_parse(dfs_text_of(version + strlen("?versionId="))) : 0;
    if (version != NULL && copy->version == 0)
        return s3_error(S3_INVALID_ARGUMENT, "The version ID of the source is invalid.");
    if (version != NULL)
        *version = '\0';
    char *bucket = s3_percent_decode(text, copy->reads_plus_as_space) ? text + (text[0] == '/') : NULL;
    char *slash = bucket != NULL ? strchr(bucket, '/') : NULL;

    if (slash == NULL || slash[1] == '\0')
        return s3_error(S3_INVALID_ARGUMENT, "x-amz-copy-source must be BUCKET/KEY, percent-encoded.");
    *slash = '\0';
    const char *key = s3_key_trim(slash + 1);
    const struct s3_error error = s3_check_policy(exchange, S3_MAY_GET, bucket, key);

    return error.code != S3_OK ? error : s3_place_of(s3_root(exchange), bucket, key, &copy->source);
}

/* Some clients encode a space as '+', and others leave a '+' as it is. */
static void on_source_absent(struct s3_exchange *exchange, struct copy *copy)
{
    if (copy->reads_plus_as_space || exchange->tries > 0 ||
        strchr(s3_field(exchange, "x-amz-copy-source"), '+') == NULL) {
        s3_fail_absent(exchange, &copy->source);
        return;
    }
    copy->reads_plus_as_space = true;
    if (!s3_failed(exchange, read_source(exchange, copy)))
        begin(exchange);
}

static bool changes_nothing(const struct s3_exchange *exchange, const struct copy *copy)
{
    return copy->part == 0 && strcmp(copy->source.path, exchange->place.path) == 0 &&
           copy->source.is_directory == exchange->place.is_directory && copy->algorithm == S3_NO_ALGORITHM &&
           !copy->replaces_headers && !copy->replaces_tags;
}

static void on_source(struct s3_exchange *exchange)
{
    struct copy *copy = (struct copy *)exchange->work;
    const struct s3_conditions conditions = s3_conditions_of_source(&exchange->head);
    const struct s3_found *found = &exchange->found;
    struct s3_range range = {0, found->item.size_bytes, false};

    if (!found->exists) {
        on_source_absent(exchange, copy);
        return;
    }
    if (found->version == 0 && changes_nothing(exchange, copy)) { /* otherwise it restores a version */
        s3_fail(exchange, SAME_OBJECT);
        return;
    }
    if (s3_conditions_check(&conditions, found->etag, found->item.changed_ns / DFS_SECONDS) != S3_OK) {
        s3_fail_code(exchange, S3_PRECONDITION_FAILED);
        return;
    }
    if (s3_failed(exchange, copy->part > 0 ? choose_range(exchange, &range) : describe_object(exchange, copy)))
        return;
    if (!s3_bucket_accepts_locks(exchange))
        return;
    if (exchange->place.is_directory && range.count > 0) {
        s3_fail(exchange, s3_error(S3_INVALID_ARGUMENT, "A key that ends in '/' is a directory, and has no content."));
        return;
    }
    if (exchange->place.is_directory) {
        s3_make_directory(exchange, respond_directory);
        return;
    }
    if (copy->algorithm != S3_NO_ALGORITHM && copy->algorithm != s3_object_checksum(&found->object).algorithm)
        hash_source(exchange, copy);
    else
        clone_range(exchange, copy, range);
}

static void look_at_source(struct s3_exchange *exchange)
{
    const struct copy *copy = (const struct copy *)exchange->work;

    s3_look_version(exchange, &copy->source, copy->version, on_source);
}

static void on_upload(struct s3_exchange *exchange)
{
    if (exchange->found.exists)
        look_at_source(exchange);
    else
        s3_fail_code(exchange, S3_NO_UPLOAD);
}

static void on_bucket(struct s3_exchange *exchange)
{
    s3_check_conditions(exchange, look_at_source);
}

static void begin(struct s3_exchange *exchange)
{
    struct copy *copy = (struct copy *)exchange->work;

    s3_keep_alive(exchange);
    if (copy->part > 0)
        s3_upload_find(exchange, &copy->upload, on_upload);
    else
        s3_look_bucket(exchange, &exchange->place, on_bucket);
}

static struct s3_error read_directive(const struct s3_exchange *exchange, const char *name, bool *ret_replaces)
{
    const char *value = s3_field(exchange, name);

    *ret_replaces = value != NULL && strcmp(value, "REPLACE") == 0;
    return value == NULL || *ret_replaces || strcmp(value, "COPY") == 0
               ? S3_FINE
               : s3_error(S3_INVALID_ARGUMENT, "A directive must be COPY or REPLACE.");
}

static void release(struct s3_exchange *exchange)
{
    s3_hash_close(&((struct copy *)exchange->work)->hash);
}

void s3_copy_object(struct s3_exchange *exchange)
{
    struct copy *copy = s3_work_new(exchange, sizeof *copy, (struct s3_work){.release = release});
    const char *algorithm = s3_field(exchange, "x-amz-checksum-algorithm");

    copy->algorithm = algorithm != NULL ? s3_algorithm_find(algorithm) : S3_NO_ALGORITHM;
    if (s3_failed(exchange, read_source(exchange, copy)) ||
        s3_failed(exchange, read_directive(exchange, "x-amz-metadata-directive", &copy->replaces_headers)) ||
        s3_failed(exchange, read_directive(exchange, "x-amz-tagging-directive", &copy->replaces_tags)))
        return;
    if (s3_field(exchange, "x-amz-copy-source-range") != NULL)
        s3_fail(exchange, s3_error(S3_INVALID_ARGUMENT, "Only a part can be a copy of a range."));
    else if (algorithm != NULL && copy->algorithm == S3_NO_ALGORITHM)
        s3_fail(exchange,
                s3_error(S3_NOT_IMPLEMENTED, "The checksum algorithms are CRC32, CRC32C, CRC64NVME, SHA1 and SHA256."));
    else if (copy->version == 0 && changes_nothing(exchange, copy))
        s3_fail(exchange, SAME_OBJECT);
    else
        begin(exchange);
}

void s3_upload_part_copy(struct s3_exchange *exchange)
{
    struct copy *copy = s3_work_new(exchange, sizeof *copy, (struct s3_work){0});

    if (s3_read_part_number(exchange, &copy->part) && !s3_failed(exchange, read_source(exchange, copy)))
        begin(exchange);
}
