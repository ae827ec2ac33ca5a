/* CopyObject and UploadPartCopy. Both are clones, which share the source's blocks. */
#include "core/s3/operations/lookup.h"
#include "core/s3/operations/operations.h"
#include "core/s3/operations/upload.h"
#include "core/s3/operations/walk.h"

struct copy {
    struct s3_work work;
    struct s3_place source;
    uint32_t part; /* 0: the target is an object */
    struct s3_upload upload;
    bool replaces_headers;
    bool replaces_tags;
    bool is_conditional; /* on the version of the source, which is also the target */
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
    const bool has_raced = result->status == DFS_NOT_FOUND || (result->status == DFS_PRECONDITION_FAILED &&
                                                               ((const struct copy *)exchange->work)->is_conditional);
    char etag[S3_ETAG_BYTES];

    if (result->status == DFS_OK) {
        s3_target_etag(exchange, result, etag);
        const bool has_item = result->item != NULL && result->item->changed_ns != 0;

        respond(exchange, etag, has_item ? result->item->changed_ns : exchange->s3->clock.wall);
    } else if (!has_raced || result->may_be_committed) {
        s3_fail_commit(exchange, result);
    } else if (++exchange->tries < S3_TRIES_MAX) {
        begin(exchange); /* finds out whether the source, the bucket or the upload is gone */
    } else {
        s3_fail(exchange, s3_error(S3_SLOW_DOWN, "The source keeps changing; try again."));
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
    const char *algorithm = s3_field(exchange, "x-amz-checksum-algorithm");

    for (enum s3_property i = 0; i < S3_PROPERTY_COUNT; i++)
        s3_object_set(target, i, i == S3_KEY ? "" : s3_object_get(source, i));
    if (algorithm != NULL && s3_algorithm_find(algorithm) != s3_object_checksum(source).algorithm)
        return s3_error(S3_NOT_IMPLEMENTED, "A copy keeps the checksum of its source, and cannot get another.");
    struct s3_error error = copy->replaces_headers ? s3_object_take_headers(target, &exchange->head) : S3_FINE;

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

static void on_source(struct s3_exchange *exchange)
{
    struct copy *copy = (struct copy *)exchange->work;
    const struct s3_conditions conditions = s3_conditions_of_source(&exchange->head);
    const struct s3_found *found = &exchange->found;
    struct s3_range range = {0, found->item.size_bytes, false};
    struct dfs_w_property properties[S3_PROPERTY_COUNT];
    char path[S3_PATH_BYTES];

    if (!found->exists) {
        s3_fail_absent(exchange, &copy->source);
        return;
    }
    if (s3_conditions_check(&conditions, found->etag, found->item.changed_ns / DFS_SECONDS) != S3_OK) {
        s3_fail_code(exchange, S3_PRECONDITION_FAILED);
        return;
    }
    if (s3_failed(exchange, copy->part > 0 ? choose_range(exchange, &range) : describe_object(exchange, copy)))
        return;
    if (exchange->place.is_directory && range.count > 0) {
        s3_fail(exchange, s3_error(S3_INVALID_ARGUMENT, "A key that ends in '/' is a directory, and has no content."));
        return;
    }
    if (exchange->place.is_directory) {
        s3_make_directory(exchange, respond_directory);
        return;
    }
    const struct dfs_w_source source = {found->item.file, range.first, range.count};
    struct dfs_client_clone clone = {
        .put = copy->part > 0 ? s3_upload_part_put(exchange, &copy->upload, copy->part, path, properties)
                              : s3_target_put(exchange, path, properties),
        .sources = &source,
        .sources_count = range.count > 0};

    clone.put.from = copy->source.path;
    if (copy->part == 0 && !copy->source.is_directory && strcmp(copy->source.path, exchange->place.path) == 0)
        keep_inode(copy, found->item.version, &clone.put);
    s3_ask(exchange, DFS_CLIENT_CLONE, &clone, on_cloned);
}

static void look_at_source(struct s3_exchange *exchange)
{
    const struct copy *copy = (const struct copy *)exchange->work;

    s3_look(exchange, copy->source.path, copy->source.is_directory, on_source);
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

/* [/]BUCKET/KEY[?versionId=null], percent-encoded. */
static struct s3_error read_source(const struct s3_exchange *exchange, struct s3_place *ret_place)
{
    const char *field = s3_field(exchange, "x-amz-copy-source");
    char text[DFS_S3_HEAD_BYTES_MAX + 1];

    strcpy(text, field + (field[0] == '/'));
    char *version = strstr(text, "?versionId=");

    if (version != NULL && strcmp(version, "?versionId=null") != 0)
        return s3_error(S3_NOT_IMPLEMENTED, "Versioning is not supported; the only version is null.");
    if (version != NULL)
        *version = '\0';
    char *bucket = s3_percent_decode(text, false) ? text + (text[0] == '/') : NULL;
    char *slash = bucket != NULL ? strchr(bucket, '/') : NULL;

    if (slash == NULL || slash[1] == '\0')
        return s3_error(S3_INVALID_ARGUMENT, "x-amz-copy-source must be BUCKET/KEY, percent-encoded.");
    *slash = '\0';
    return s3_place_of(s3_root(exchange), bucket, slash + 1, ret_place);
}

static struct s3_error read_directive(const struct s3_exchange *exchange, const char *name, bool *ret_replaces)
{
    const char *value = s3_field(exchange, name);

    *ret_replaces = value != NULL && strcmp(value, "REPLACE") == 0;
    return value == NULL || *ret_replaces || strcmp(value, "COPY") == 0
               ? S3_FINE
               : s3_error(S3_INVALID_ARGUMENT, "A directive must be COPY or REPLACE.");
}

void s3_copy_object(struct s3_exchange *exchange)
{
    struct copy *copy = s3_work_new(exchange, sizeof *copy, (struct s3_work){0});

    if (s3_failed(exchange, read_source(exchange, &copy->source)) ||
        s3_failed(exchange, read_directive(exchange, "x-amz-metadata-directive", &copy->replaces_headers)) ||
        s3_failed(exchange, read_directive(exchange, "x-amz-tagging-directive", &copy->replaces_tags)))
        return;
    if (s3_field(exchange, "x-amz-copy-source-range") != NULL)
        s3_fail(exchange, s3_error(S3_INVALID_ARGUMENT, "Only a part can be a copy of a range."));
    else if (strcmp(copy->source.path, exchange->place.path) == 0 && !copy->replaces_headers && !copy->replaces_tags &&
             copy->source.is_directory == exchange->place.is_directory)
        s3_fail(exchange, s3_error(S3_INVALID_REQUEST, "A copy onto itself must replace the metadata or the tags."));
    else
        begin(exchange);
}

void s3_upload_part_copy(struct s3_exchange *exchange)
{
    struct copy *copy = s3_work_new(exchange, sizeof *copy, (struct s3_work){0});

    if (s3_read_part_number(exchange, &copy->part) && !s3_failed(exchange, read_source(exchange, &copy->source)))
        begin(exchange);
}
