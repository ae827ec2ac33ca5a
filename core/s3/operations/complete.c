/* CompleteMultipartUpload: one clone of the parts, by their file IDs, whose commit also removes the upload's file. */
#include "core/base/hex.h"
#include "core/base/mem.h"
#include "core/env/marks.h"
#include "core/s3/operations/janitor.h"
#include "core/s3/operations/lookup.h"
#include "core/s3/operations/operations.h"
#include "core/s3/operations/walk.h"
#include "core/s3/server/body.h"

#include <stdio.h>

#define OBJECT_BYTES_MAX (UINT64_C(2) << 40)

struct part {
    uint32_t number;
    char etag[S3_ETAG_BYTES];
    struct s3_checksum checksum; /* as the request has it, and then as it is stored */
    uint8_t md5[S3_MD5_BYTES];
};

struct completion {
    struct s3_walk walk;
    struct s3_upload upload;
    struct part parsed;
    struct part *parts;
    struct dfs_w_source *sources; /* one for each part */
    uint32_t count;
    uint32_t matched;
    bool may_have_ended; /* the clone was sent, and the janitor has not been told */
};

static void begin(struct s3_exchange *exchange);

static void purge(struct s3_exchange *exchange)
{
    struct completion *completion = (struct completion *)exchange->work;

    if (completion->may_have_ended)
        s3_janitor_purge(exchange->s3->janitor, &completion->upload);
    completion->may_have_ended = false;
}

static void release(struct s3_exchange *exchange)
{
    struct completion *completion = (struct completion *)exchange->work;

    dfs_free(completion->parts);
    dfs_free(completion->sources);
}

static void respond(struct s3_exchange *exchange, const struct s3_object *object, const char *etag)
{
    const struct s3_checksum checksum = s3_object_checksum(object);
    struct s3_text *xml = s3_begin_xml(exchange, "CompleteMultipartUploadResult");
    struct s3_text url = {0};

    s3_add_url(exchange, &url);
    s3_text_element(xml, "Location", url.at);
    s3_text_close(&url);
    s3_text_element(xml, "Bucket", exchange->head.bucket);
    s3_text_element(xml, "Key", exchange->head.key);
    s3_text_element(xml, "ETag", etag);
    s3_checksum_element(xml, &checksum);
    if (checksum.algorithm != S3_NO_ALGORITHM)
        s3_text_element(xml, "ChecksumType", checksum.parts > 0 ? "COMPOSITE" : "FULL_OBJECT");
    s3_respond_xml(exchange, "CompleteMultipartUploadResult");
}

/* The commit ------------------------------------------------------------------------------------------------------- */

static void on_cloned(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    const bool is_refused =
        result->status == DFS_NOT_FOUND || result->status == DFS_EXISTS || result->status == DFS_PRECONDITION_FAILED;
    char etag[S3_ETAG_BYTES];

    purge(exchange);
    if (result->status == DFS_OK) {
        s3_target_etag(exchange, result, etag);
        s3_target_add_version(exchange, result);
        respond(exchange, &exchange->target.object, etag);
    } else if (is_refused && !result->may_be_committed && ++exchange->tries < S3_TRIES_MAX) {
        begin(exchange); /* finds out what has changed; an earlier try of this request may have completed it */
    } else if (result->status == DFS_NOT_FOUND && !result->may_be_committed) {
        s3_fail(exchange, s3_error(S3_SLOW_DOWN, "The parts or the key keep changing; try again."));
    } else {
        s3_fail_commit(exchange, result);
    }
}

static void commit(struct s3_exchange *exchange)
{
    struct completion *completion = (struct completion *)exchange->work;
    struct dfs_w_property properties[S3_PROPERTY_COUNT];
    char bucket[S3_PATH_BYTES];
    struct dfs_client_clone clone = {.put = s3_target_put(exchange, bucket, properties),
                                     .sources = completion->sources,
                                     .sources_count = completion->count};

    clone.put.consumed = completion->upload.file;
    clone.put.from = completion->upload.parts;
    completion->may_have_ended = true;
    s3_ask(exchange, DFS_CLIENT_CLONE, &clone, on_cloned);
}

/* Its algorithm is S3_NO_ALGORITHM if a part, such as a copied one, lacks that checksum. */
static struct s3_checksum combine(const struct s3_exchange *exchange, enum s3_algorithm algorithm, bool is_composite)
{
    const struct completion *completion = (const struct completion *)exchange->work;
    struct s3_checksum checksum = {.algorithm = algorithm, .parts = is_composite ? completion->count : 0};
    struct s3_hash hash;

    for (uint32_t i = 0; i < completion->count; i++) {
        if (algorithm == S3_NO_ALGORITHM || completion->parts[i].checksum.algorithm != algorithm)
            return (struct s3_checksum){0};
    }
    s3_hash_init(&hash, exchange->s3->hashes, algorithm);
    for (uint32_t i = 0; i < completion->count; i++) {
        if (is_composite)
            s3_hash_add(&hash, completion->parts[i].checksum.digest, s3_algorithm_bytes(algorithm));
        else
            s3_hash_add_crc(&hash, completion->parts[i].checksum.digest, completion->sources[i].length);
    }
    s3_hash_finish(&hash, checksum.digest);
    s3_hash_close(&hash);
    return checksum;
}

static struct s3_error set_checksum(struct s3_exchange *exchange)
{
    const struct s3_upload *upload = &((const struct completion *)exchange->work)->upload;
    struct s3_checksum claimed;
    const struct s3_error error = s3_checksum_of_head(&exchange->head, &claimed);

    if (error.code != S3_OK)
        return error;
    const struct s3_checksum checksum =
        upload->algorithm != S3_NO_ALGORITHM
            ? combine(exchange, upload->algorithm, upload->is_composite)
            : combine(exchange, claimed.algorithm, claimed.parts > 0 || !s3_algorithm_is_crc(claimed.algorithm));

    if (claimed.algorithm != S3_NO_ALGORITHM && claimed.algorithm != checksum.algorithm)
        return s3_error(S3_INVALID_REQUEST, "The checksum cannot be verified, since a part has none of that kind.");
    if (claimed.algorithm != S3_NO_ALGORITHM &&
        (!s3_checksum_has_same_digest(&claimed, &checksum) || (claimed.parts > 0 && claimed.parts != checksum.parts)))
        return s3_error(S3_BAD_DIGEST, "The parts do not match the checksum of the object.");
    s3_object_set_checksum(&exchange->target.object, &checksum);
    return S3_FINE;
}

static struct s3_error check_sizes(const struct s3_exchange *exchange)
{
    const struct completion *completion = (const struct completion *)exchange->work;
    const char *claimed = s3_field(exchange, "x-amz-mp-object-size");
    uint64_t total = 0;
    uint64_t wanted;

    for (uint32_t i = 0; i < completion->count; i++) {
        if (i + 1 < completion->count && completion->sources[i].length < exchange->s3->config.limits.part_min_bytes)
            return s3_error(S3_TOO_SMALL, NULL);
        if ((total += completion->sources[i].length) > OBJECT_BYTES_MAX)
            return s3_error(S3_TOO_LARGE, "An object has at most 2 TiB.");
    }
    if (claimed != NULL && (!s3_number_parse(claimed, &wanted) || wanted != total))
        return s3_error(S3_INVALID_REQUEST, "The parts do not add up to x-amz-mp-object-size.");
    return S3_FINE;
}

static void fail_part(struct s3_exchange *exchange)
{
    const struct completion *completion = (const struct completion *)exchange->work;
    char message[96];

    (void)snprintf(message, sizeof message, "Part %u does not exist, or has another ETag or checksum.",
                   completion->parts[completion->matched].number);
    s3_fail(exchange, s3_error(S3_INVALID_PART, message));
}

/* Parts also vanish when their upload ends. */
static void on_part_missing(struct s3_exchange *exchange)
{
    if (exchange->found.exists)
        fail_part(exchange);
    else
        begin(exchange);
}

static void on_parts_listed(struct s3_exchange *exchange)
{
    const struct completion *completion = (const struct completion *)exchange->work;
    uint8_t md5[S3_MD5_BYTES];
    struct s3_hash hash;

    if (completion->matched < completion->count) {
        s3_look(exchange, completion->upload.file, false, on_part_missing);
        return;
    }
    if (s3_failed(exchange, check_sizes(exchange)) || s3_failed(exchange, set_checksum(exchange)))
        return;
    s3_hash_init(&hash, exchange->s3->hashes, S3_MD5);
    for (uint32_t i = 0; i < completion->count; i++)
        s3_hash_add(&hash, completion->parts[i].md5, S3_MD5_BYTES);
    s3_hash_finish(&hash, md5);
    s3_hash_close(&hash);
    s3_object_set_etag(&exchange->target.object, md5, completion->count);
    s3_object_set_parts(&exchange->target.object, completion->upload.id, completion->sources, completion->count);
    if (s3_object_fits(&exchange->target.object, 0))
        s3_check_conditions(exchange, commit);
    else
        s3_fail_code(exchange, S3_METADATA_TOO_LARGE);
}

/* The parts -------------------------------------------------------------------------------------------------------- */

static bool visit_stored(struct s3_exchange *exchange, const char *path)
{
    struct completion *completion = (struct completion *)exchange->work;
    struct part *part = &completion->parts[completion->matched];
    const struct s3_found *found = &exchange->found;
    const struct s3_checksum checksum = s3_object_checksum(&found->object);
    const uint32_t number = s3_upload_part_number(&completion->upload, path);

    if (number < part->number)
        return true;
    if (number > part->number || strcmp(part->etag, "*") == 0 || !s3_etag_matches(part->etag, found->etag) ||
        (part->checksum.algorithm != S3_NO_ALGORITHM && !s3_checksum_has_same_digest(&part->checksum, &checksum)) ||
        !dfs_hex_decode(found->etag + 1, S3_MD5_BYTES, part->md5))
        return false;
    part->checksum = checksum;
    completion->sources[completion->matched] = (struct dfs_w_source){found->item.file, 0, found->item.size_bytes};
    return ++completion->matched < completion->count;
}

static void respond_again(struct s3_exchange *exchange)
{
    DFS_MARK(&exchange->s3->env, S3_COMPLETION_REPEATED);
    s3_add_version_fields(exchange, "x-amz-version-id", exchange->found.version);
    respond(exchange, &exchange->found.object, exchange->found.etag);
}

static void on_object(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    struct s3_found *found = &exchange->found;
    const bool is_hidden =
        result->status == DFS_DENIED && !s3_account_may(exchange->account, 'r', exchange->place.path);

    if (!s3_found_read(found, result) && !is_hidden)
        s3_fail(exchange, s3_error_of(exchange, result));
    else if (found->exists && s3_object_is_of_upload(&found->object, exchange->upload->id))
        respond_again(exchange);
    else
        s3_fail_code(exchange, S3_NO_UPLOAD);
}

static void on_upload(struct s3_exchange *exchange)
{
    struct completion *completion = (struct completion *)exchange->work;
    struct s3_walk *walk = &completion->walk;

    if (!exchange->found.exists) { /* the request may be a repetition */
        struct dfs_m_look look = s3_look_request(exchange->place.path, false);

        look.upload = dfs_text_of(completion->upload.id);
        s3_ask(exchange, DFS_CLIENT_LOOK, &look, on_object);
        return;
    }
    for (enum s3_property i = 0; i < S3_PROPERTY_COUNT; i++)
        s3_object_set(&exchange->target.object, i,
                      i == S3_HEADERS || i == S3_TAGS || i == S3_RETENTION || i == S3_HOLD
                          ? s3_object_get(&exchange->found.object, i)
                          : "");
    completion->matched = 0;
    strcpy(walk->prefix, completion->upload.parts);
    walk->after[0] = '\0';
    walk->limit = DFS_LIST_PAGE_MAX;
    walk->properties = 1u << S3_ETAG | 1u << S3_CHECKSUM;
    walk->visit = visit_stored;
    walk->end = on_parts_listed;
    s3_walk_start(exchange);
}

static void begin(struct s3_exchange *exchange)
{
    s3_upload_find(exchange, &((struct completion *)exchange->work)->upload, on_upload);
}

static struct s3_error add_part(struct completion *completion)
{
    const struct part *part = &completion->parsed;

    if (part->number == 0 || part->etag[0] == '\0')
        return s3_error(S3_MALFORMED_XML, "Each part needs a PartNumber and an ETag.");
    if (completion->count > 0 && part->number <= completion->parts[completion->count - 1].number)
        return s3_error(S3_INVALID_PART_ORDER, NULL);
    completion->parts = dfs_grow_array(completion->parts, completion->count, sizeof *part);
    completion->parts[completion->count++] = *part;
    completion->parsed = (struct part){0};
    return S3_FINE;
}

static struct s3_error visit_listed(void *ctx, const char *path, const char *text)
{
    struct completion *completion = ctx;
    struct part *part = &completion->parsed;
    uint64_t number;

    if (strcmp(path, "Part") == 0)
        return add_part(completion);
    if (!s3_starts_with(path, "Part/"))
        return s3_error(S3_MALFORMED_XML, NULL);
    const char *name = path + strlen("Part/");
    const enum s3_algorithm algorithm = s3_algorithm_find(name);

    if (strcmp(name, "PartNumber") == 0) {
        if (!s3_number_parse(text, &number) || number < 1 || number > S3_PARTS_MAX)
            return s3_error(S3_INVALID_PART, "PartNumber must be a number from 1 to 10000.");
        part->number = (uint32_t)number;
    } else if (strcmp(name, "ETag") == 0) {
        (void)snprintf(part->etag, sizeof part->etag, "%s", text);
    } else if (algorithm != S3_NO_ALGORITHM && text[0] != '\0' &&
               !s3_checksum_parse(algorithm, text, &part->checksum)) {
        return s3_error(S3_INVALID_PART, "The checksum of a part is malformed.");
    }
    return S3_FINE;
}

void s3_complete_multipart_upload(struct s3_exchange *exchange)
{
    struct completion *completion =
        s3_work_new(exchange, sizeof *completion, (struct s3_work){.stop = purge, .release = release});

    if (!s3_body_parse(exchange, "CompleteMultipartUpload", visit_listed, completion))
        return;
    if (completion->count == 0) {
        s3_fail(exchange, s3_error(S3_MALFORMED_XML, "The request names no part."));
        return;
    }
    completion->sources = dfs_alloc_zero_array(completion->count, sizeof *completion->sources);
    s3_keep_alive(exchange);
    begin(exchange);
}
