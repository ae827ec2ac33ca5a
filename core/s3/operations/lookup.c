#include "core/s3/operations/lookup.h"

#include "core/env/marks.h"
#include "core/s3/server/body.h"

bool s3_found_read(struct s3_found *found, const struct dfs_client_result *result)
{
    const struct dfs_m_looked *looked = result->message;

    found->exists = result->status == DFS_OK && (looked->item.kind == DFS_KIND_FILE || looked->is_explicit != 0);
    if (!found->exists)
        return result->status == DFS_OK || s3_is_absent(result->status);
    found->item = looked->item;
    found->item.name = found->item.target = dfs_text_of("");
    s3_object_read(&found->object, looked->properties, looked->properties_count);
    s3_object_etag(&found->object, &found->item, found->etag);
    return true;
}

static void on_xattrs(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    const struct dfs_m_xattrs_done *done = result->message;

    if (result->status != DFS_OK && !s3_is_absent(result->status)) {
        s3_fail(exchange, s3_error_of(exchange, result));
        return;
    }
    exchange->found.exists = result->status == DFS_OK;
    if (exchange->found.exists)
        s3_object_read_xattrs(&exchange->found.object, done->xattrs);
    exchange->then(exchange);
}

static void on_looked(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    const struct dfs_m_looked *looked = result->message;

    if (!s3_found_read(&exchange->found, result))
        s3_fail(exchange, s3_error_of(exchange, result));
    else if (exchange->found.exists && looked->item.kind == DFS_KIND_FOLDER && looked->state.has_xattrs != 0)
        s3_ask(exchange, DFS_CLIENT_XATTRS,
               &(struct dfs_m_xattrs){.path = dfs_text_of(exchange->found.path), .kind = DFS_KIND_FOLDER}, on_xattrs);
    else
        exchange->then(exchange);
}

void s3_look(struct s3_exchange *exchange, const char *path, bool is_directory, s3_then then)
{
    const struct dfs_m_look look = s3_look_request(path, is_directory);

    exchange->then = then;
    exchange->found.path = path;
    s3_ask(exchange, DFS_CLIENT_LOOK, &look, on_looked);
}

static void on_bucket(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    if (result->status != DFS_OK) {
        s3_fail(exchange, s3_is_absent(result->status) ? s3_error(S3_NO_BUCKET, NULL) : s3_error_of(exchange, result));
        return;
    }
    const struct dfs_m_looked *looked = result->message;

    exchange->bucket_entry = looked->item.entry;
    exchange->reports_writers = looked->reports_writers != 0;
    exchange->then(exchange);
}

void s3_look_bucket(struct s3_exchange *exchange, const struct s3_place *place, s3_then then)
{
    char path[S3_PATH_BYTES];

    s3_place_bucket(place, false, path);
    const struct dfs_m_look look = s3_look_request(path, true);

    exchange->then = then;
    s3_ask(exchange, DFS_CLIENT_LOOK, &look, on_bucket);
}

static void fail_without_key(struct s3_exchange *exchange)
{
    s3_fail_code(exchange, S3_NO_KEY);
}

void s3_fail_absent(struct s3_exchange *exchange, const struct s3_place *place)
{
    s3_look_bucket(exchange, place, fail_without_key);
}

/* Writes ----------------------------------------------------------------------------------------------------------- */

static void compare_target(struct s3_exchange *exchange)
{
    struct s3_conditions conditions = s3_conditions_of(&exchange->head);
    const struct s3_found *found = &exchange->found;

    conditions.modified_since = NULL; /* it applies only to reads */
    if (!found->exists && conditions.match != NULL) {
        s3_fail_absent(exchange, &exchange->place);
    } else if (found->exists &&
               s3_conditions_check(&conditions, found->etag, found->item.changed_ns / DFS_SECONDS) != S3_OK) {
        s3_fail_code(exchange, S3_PRECONDITION_FAILED);
    } else {
        exchange->target.precondition = found->exists ? DFS_IF_VERSION : DFS_IF_ABSENT;
        exchange->target.if_version = found->exists ? found->item.version : 0;
        exchange->target.then(exchange);
    }
}

static bool only_creates(const struct s3_conditions *conditions)
{
    return conditions->match == NULL && conditions->none_match != NULL && strcmp(conditions->none_match, "*") == 0;
}

void s3_check_conditions(struct s3_exchange *exchange, s3_then then)
{
    const struct s3_conditions conditions = s3_conditions_of(&exchange->head);

    if (only_creates(&conditions)) {
        exchange->target.precondition = DFS_IF_ABSENT;
        then(exchange);
    } else if (conditions.match != NULL || conditions.none_match != NULL || conditions.unmodified_since != NULL) {
        exchange->target.then = then;
        s3_look(exchange, exchange->place.path, exchange->place.is_directory, compare_target);
    } else {
        then(exchange);
    }
}

struct dfs_client_put s3_target_put(const struct s3_exchange *exchange, char bucket[S3_PATH_BYTES],
                                    struct dfs_w_property properties[S3_PROPERTY_COUNT])
{
    s3_place_bucket(&exchange->place, true, bucket);
    return (struct dfs_client_put){.path = exchange->place.path,
                                   .precondition = exchange->target.precondition,
                                   .if_version = exchange->target.if_version,
                                   .rereadable = true,
                                   .is_object = true,
                                   .required = bucket,
                                   .properties = properties,
                                   .properties_count = s3_object_write(&exchange->target.object, properties)};
}

static void fail_in_conflict(struct s3_exchange *exchange)
{
    DFS_MARK(&exchange->s3->env, S3_CONDITION_OVERTAKEN);
    s3_fail_code(exchange, S3_CONFLICT);
}

void s3_fail_commit(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    const struct s3_conditions conditions = s3_conditions_of(&exchange->head);
    const struct s3_error error = s3_error_of(exchange, result);

    s3_body_stop(exchange);
    if (error.code == S3_NO_KEY && exchange->target.precondition != DFS_IF_VERSION)
        s3_fail_code(exchange, S3_NO_BUCKET);
    else if (error.code == S3_PRECONDITION_FAILED && only_creates(&conditions))
        s3_fail_code(exchange, S3_PRECONDITION_FAILED);
    else if (error.code == S3_NO_KEY || error.code == S3_PRECONDITION_FAILED)
        s3_check_conditions(exchange, fail_in_conflict); /* they may hold for the new version too */
    else
        s3_fail(exchange, error);
}

bool s3_target_describe(struct s3_exchange *exchange)
{
    struct s3_object *object = &exchange->target.object;

    return !s3_failed(exchange, s3_object_take_headers(object, &exchange->head)) &&
           !s3_failed(exchange, s3_object_take_tags(object, &exchange->head)) &&
           !s3_failed(exchange,
                      s3_object_fits(object, S3_OBJECT_SUMS_BYTES) ? S3_FINE : s3_error(S3_METADATA_TOO_LARGE, NULL));
}

void s3_target_etag(const struct s3_exchange *exchange, const struct dfs_client_result *result,
                    char ret_etag[S3_ETAG_BYTES])
{
    const struct dfs_w_item item = {.kind = DFS_KIND_FILE,
                                    .file = ((const struct dfs_m_put_done *)result->message)->file};

    s3_object_etag(&exchange->target.object, &item, ret_etag);
}
