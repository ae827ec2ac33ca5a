/* GetObject and HeadObject. The bytes are read by file ID, so they belong to the version that the headers describe. */
#include "core/base/minmax.h"
#include "core/env/marks.h"
#include "core/s3/operations/lookup.h"
#include "core/s3/operations/operations.h"
#include "core/s3/format/types.h"
#include "core/s3/operations/lock_fields.h"
#include "core/s3/operations/rights.h"

#include <stdio.h>

#define SEGMENTS 4 /* ranged reads at a time */
#define OVERRIDE "response-"

struct segment {
    struct s3_call call;
    struct s3_exchange *exchange;
    uint64_t end; /* in the response */
};

struct download {
    struct s3_work work;
    struct s3_range range;
    uint32_t parts;
    uint64_t requested; /* bytes of the range */
    uint64_t oldest;    /* segments are numbered, and lie in a ring */
    uint64_t next;
    struct segment segments[SEGMENTS];
};

/* Headers ---------------------------------------------------------------------------------------------------------- */

static const char *override_of(const struct s3_exchange *exchange, const char *name)
{
    char parameter[sizeof OVERRIDE "content-disposition"];

    if (s3_starts_with(name, "x-amz-"))
        return NULL;
    (void)snprintf(parameter, sizeof parameter, OVERRIDE "%.19s", name);
    return s3_parameter(exchange, parameter);
}

static bool is_override(const char *parameter)
{
    return s3_starts_with(parameter, OVERRIDE) && !s3_starts_with(parameter, OVERRIDE "x-amz-") &&
           s3_header_is_stored(parameter + strlen(OVERRIDE));
}

static bool is_for_caches(const char *name)
{
    return strcmp(name, "cache-control") == 0 || strcmp(name, "expires") == 0;
}

/* A guessed type must not let a file from a mount run scripts with the gateway's origin. */
static void add_default_type(struct s3_exchange *exchange)
{
    const char *type = s3_object_guess_type(&exchange->found.object, exchange->head.key);

    s3_add_field(exchange, "Content-Type", exchange->place.is_directory ? "application/x-directory" : type);
    if (s3_type_is_active(type) && !exchange->s3->config.runs_guessed_types)
        s3_add_field(exchange, "Content-Security-Policy", "sandbox");
}

/* A 304 response repeats only the headers that renew a cache's copy. */
static void add_stored_headers(struct s3_exchange *exchange, bool is_not_modified)
{
    const struct s3_head *head = &exchange->head;
    bool has_type = is_not_modified || override_of(exchange, "content-type") != NULL;
    struct s3_pairs pairs;

    for (size_t i = 0; i < head->parameters_count; i++) {
        const char *name = head->parameters[i].name;

        if (is_override(name) && (!is_not_modified || is_for_caches(name + strlen(OVERRIDE))))
            s3_add_field(exchange, name + strlen(OVERRIDE), head->parameters[i].value);
    }
    for (s3_pairs_init(&pairs, s3_object_get(&exchange->found.object, S3_HEADERS)); s3_pairs_next(&pairs);) {
        if (!s3_field_name_is_valid(pairs.name) || !s3_header_is_stored(pairs.name) ||
            !s3_field_value_is_valid(pairs.value) || override_of(exchange, pairs.name) != NULL ||
            (is_not_modified && !is_for_caches(pairs.name)))
            continue;
        s3_add_field(exchange, pairs.name, pairs.value);
        has_type |= strcmp(pairs.name, "content-type") == 0;
    }
    if (!has_type)
        add_default_type(exchange);
}

static void add_validators(struct s3_exchange *exchange)
{
    char date[S3_DATE_BYTES];

    s3_date_print_http(exchange->found.item.changed_ns / DFS_SECONDS, date);
    s3_add_field(exchange, "ETag", exchange->found.etag);
    s3_add_field(exchange, "Last-Modified", date);
    s3_add_version_fields(exchange, "x-amz-version-id", exchange->found.version);
}

/* rclone compares this with the time of its own file. Whoever stores an object through S3 can send it. */
static void add_file_time(struct s3_exchange *exchange)
{
    const struct s3_found *found = &exchange->found;
    const uint64_t time_ns = found->item.attributes.modified_ns;
    char text[32];

    if (exchange->place.is_directory ||
        found->object.values[S3_ETAG].count + found->object.values[S3_HEADERS].count > 0)
        return;
    (void)snprintf(text, sizeof text, "%llu.%09llu", (unsigned long long)(time_ns / DFS_SECONDS),
                   (unsigned long long)(time_ns % DFS_SECONDS));
    s3_add_field(exchange, "x-amz-meta-mtime", text);
}

static uint32_t count_tags(const struct s3_object *object)
{
    struct s3_pairs pairs;
    uint32_t count = 0;

    for (s3_pairs_init(&pairs, s3_object_get(object, S3_TAGS)); s3_pairs_next(&pairs);)
        count++;
    return count;
}

static void respond(struct s3_exchange *exchange)
{
    const struct download *download = (const struct download *)exchange->work;
    const struct s3_range *range = &download->range;
    const struct s3_found *found = &exchange->found;
    const struct s3_checksum checksum = s3_object_checksum(&found->object);
    const char *mode = s3_field(exchange, "x-amz-checksum-mode");
    const uint32_t tags = count_tags(&found->object);
    char text[80];

    add_validators(exchange);
    add_stored_headers(exchange, false);
    add_file_time(exchange);
    s3_add_lock_fields(exchange);
    s3_add_field(exchange, "Accept-Ranges", "bytes");
    s3_add_field(exchange, "X-Content-Type-Options", "nosniff");
    if (tags > 0 && s3_check_policy(exchange, S3_MAY_GET_TAGS, exchange->head.bucket, exchange->head.key).code == S3_OK)
        s3_add_number_field(exchange, "x-amz-tagging-count", tags);
    if (download->parts > 0)
        s3_add_number_field(exchange, "x-amz-mp-parts-count", download->parts);
    if (mode != NULL && s3_equal_ignoring_case(mode, "ENABLED") && range->count == found->item.size_bytes)
        s3_add_checksum_fields(exchange, &checksum);
    if (range->is_partial) {
        (void)snprintf(text, sizeof text, "bytes %llu-%llu/%llu", (unsigned long long)range->first,
                       (unsigned long long)(range->first + range->count - 1),
                       (unsigned long long)found->item.size_bytes);
        s3_add_field(exchange, "Content-Range", text);
    }
    s3_respond_spooled(exchange, range->is_partial ? 206 : 200, range->count);
}

/* Bytes ------------------------------------------------------------------------------------------------------------ */

static void on_found(struct s3_exchange *exchange);
static void on_segment(struct s3_call *call, const struct dfs_client_result *result);

static void stop(struct s3_exchange *exchange)
{
    struct download *download = (struct download *)exchange->work;

    for (size_t i = 0; i < SEGMENTS; i++)
        s3_call_cancel(&download->segments[i].call);
}

/* Without a reservation the download continues one piece at a time, so stalled readers cannot stop it. */
static void read_ahead(struct s3_exchange *exchange)
{
    struct download *download = (struct download *)exchange->work;
    const struct dfs_s3_limits *limits = &exchange->s3->config.limits;
    struct s3_spool *spool = &exchange->spool;
    const uint64_t count = download->range.count;

    s3_spool_release(spool, exchange->response.sent);
    if (spool->window == 1 && count - download->requested > limits->piece_bytes)
        (void)s3_spool_try_reserve(spool, dfs_min(count - s3_spool_begin(spool), limits->download_bytes));
    const uint64_t step = dfs_min(dfs_max(limits->download_bytes / limits->piece_bytes / SEGMENTS, 1), spool->window);

    while (download->requested < count && download->next - download->oldest < SEGMENTS) {
        const uint64_t end = dfs_min(download->requested + step * limits->piece_bytes, count);
        struct segment *segment = &download->segments[download->next % SEGMENTS];

        if (end > s3_spool_end(spool))
            return;
        *segment = (struct segment){{.spool = spool, .spool_offset = download->requested}, exchange, end};
        download->next++;
        download->requested = end;
        s3_call_start(exchange->account->client, &segment->call, DFS_CLIENT_GET,
                      &(struct dfs_client_get){.path = exchange->place.path,
                                               .file = exchange->found.item.file,
                                               .first = download->range.first + segment->call.spool_offset,
                                               .last = download->range.first + end - 1,
                                               .use = DFS_GET_OPEN_FILE},
                      on_segment);
    }
}

static void on_read_failed(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    const bool is_gone = result->status == DFS_NOT_FOUND || result->status == DFS_DENIED;

    if (exchange->response.status != 0 || !is_gone) {
        s3_fail(exchange, s3_error_of(exchange, result));
    } else if (++exchange->tries == S3_TRIES_MAX) {
        s3_fail(exchange, s3_error(S3_SLOW_DOWN, "The object keeps changing; try again."));
    } else { /* it was replaced or moved since the lookup */
        DFS_MARK(&exchange->s3->env, S3_READ_OVERTAKEN);
        stop(exchange);
        s3_look_object(exchange, on_found);
    }
}

static void on_segment(struct s3_call *call, const struct dfs_client_result *result)
{
    struct s3_exchange *exchange = dfs_container_of(call, struct segment, call)->exchange;
    struct download *download = (struct download *)exchange->work;
    struct s3_response *response = &exchange->response;
    const uint64_t before = response->ready;

    if (result->status != DFS_OK) {
        on_read_failed(exchange, result);
        return;
    }
    for (; download->oldest < download->next; download->oldest++) {
        const struct segment *oldest = &download->segments[download->oldest % SEGMENTS];

        if (oldest->call.id != 0)
            break;
        response->ready = oldest->end;
    }
    if (response->ready == before)
        return;
    read_ahead(exchange);
    if (response->status == 0) {
        respond(exchange);
        return;
    }
    response->is_complete = response->ready == download->range.count;
    if (response->is_complete)
        s3_enter(exchange, S3_IS_DONE, "ready");
    if (response->sent == before)
        s3_wake(exchange, true);
}

/* The request ------------------------------------------------------------------------------------------------------ */

/* If-Range asks for the whole object if that has changed. Dates are too coarse to show that it has not. */
static const char *range_of(const struct s3_exchange *exchange)
{
    const char *validator = s3_field(exchange, "if-range");

    return validator == NULL || strcmp(validator, exchange->found.etag) == 0 ? s3_field(exchange, "range") : NULL;
}

static struct s3_error choose_range(struct s3_exchange *exchange, struct download *download)
{
    const char *part = s3_parameter(exchange, "partNumber");
    const uint64_t size = exchange->found.item.size_bytes;
    uint64_t number;
    char text[32];

    if (part != NULL && (!s3_number_parse(part, &number) || s3_field(exchange, "range") != NULL))
        return s3_error(S3_INVALID_ARGUMENT, "partNumber must be a number, and excludes a Range header.");
    if (part != NULL)
        return s3_object_find_part(&exchange->found.object, size, number, &download->range, &download->parts);
    if (s3_range_parse(range_of(exchange), size, &download->range))
        return S3_FINE;
    (void)snprintf(text, sizeof text, "bytes */%llu", (unsigned long long)size);
    s3_add_field(exchange, "Content-Range", text);
    return s3_error(S3_INVALID_RANGE, NULL);
}

static void on_found(struct s3_exchange *exchange)
{
    struct download *download = (struct download *)exchange->work;
    const struct s3_found *found = &exchange->found;
    const struct s3_conditions conditions = s3_conditions_of(&exchange->head);

    if (!found->exists) {
        s3_fail_absent(exchange, &exchange->place);
        return;
    }
    const enum s3_code code = s3_conditions_check(&conditions, found->etag, found->item.changed_ns / DFS_SECONDS);

    if (code == S3_NOT_MODIFIED) {
        add_validators(exchange);
        add_stored_headers(exchange, true);
        s3_respond_spooled(exchange, s3_code_status(code), found->item.size_bytes);
        return;
    }
    *download = (struct download){.work = download->work};
    if (s3_failed(exchange, s3_error(code, NULL)) || s3_failed(exchange, choose_range(exchange, download)))
        return;
    if (s3_is_head(exchange) || download->range.count == 0) {
        respond(exchange);
        return;
    }
    s3_spool_close(&exchange->spool);
    s3_spool_init(&exchange->spool, &exchange->s3->buffers, &exchange->account->share, download->range.count);
    read_ahead(exchange);
}

/* Any other override would let a link turn a public object into a page with scripts. */
static bool asks_for_download(const struct dfs_s3_field *parameter)
{
    return strcmp(parameter->name, OVERRIDE "content-disposition") == 0 &&
           (strcmp(parameter->value, "attachment") == 0 || s3_starts_with(parameter->value, "attachment;"));
}

static struct s3_error check_overrides(const struct s3_exchange *exchange)
{
    for (size_t i = 0; i < exchange->head.parameters_count; i++) {
        const struct dfs_s3_field *parameter = &exchange->head.parameters[i];

        if (is_override(parameter->name) && exchange->signature.kind == S3_UNSIGNED && !asks_for_download(parameter))
            return s3_error(
                S3_INVALID_REQUEST,
                "Without a signature, the only response- parameter is response-content-disposition=attachment.");
        if (is_override(parameter->name) && !s3_field_value_is_valid(parameter->value))
            return s3_error(S3_INVALID_ARGUMENT,
                            "A response- parameter has a line break or another control character.");
    }
    return S3_FINE;
}

void s3_get_object(struct s3_exchange *exchange)
{
    (void)s3_work_new(exchange, sizeof(struct download), (struct s3_work){.stop = stop, .sent = read_ahead});
    if (!s3_failed(exchange, check_overrides(exchange)))
        s3_look_object(exchange, on_found);
}
