#include "core/s3/operations/lookup.h"

#include "core/env/marks.h"
#include "core/s3/format/controls.h"
#include "core/s3/operations/lock_fields.h"
#include "core/s3/server/body.h"
#include "core/s3/operations/rights.h"

bool s3_found_read(struct s3_found *found, const struct dfs_client_result *result)
{
    const struct dfs_m_looked *looked = result->message;

    found->version = result->status == DFS_OK ? looked->object_version : 0;
    found->exists = result->status == DFS_OK && (looked->item.kind == DFS_KIND_FILE || looked->is_explicit != 0) &&
                    (found->version & DFS_OBJECT_MARKER) == 0;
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

/* Deleting or replacing a public object must end the access to it, unless the policy names old versions too. */
static bool may_read_version(const struct s3_exchange *exchange)
{
    const struct s3_found *found = &exchange->found;
    const bool is_old = found->version != 0 && (found->version & DFS_OBJECT_LATEST) == 0;
    char key[S3_PATH_BYTES];

    if (s3_is_owner(exchange) || (!is_old && !dfs_object_has_id(found->asked)))
        return true;
    if (exchange->policy == NULL)
        return false;
    (void)s3_key_unescape(strcpy(key, found->path + exchange->place.bucket_bytes + 1), S3_CONTROLS);
    return s3_check_policy(exchange, S3_MAY_GET_VERSION, exchange->head.bucket, key).code == S3_OK;
}

static void look(struct s3_exchange *exchange, const char *path, bool is_directory, uint64_t code, s3_then then);

static bool compares_etags(const struct s3_exchange *exchange)
{
    const struct s3_conditions own = s3_conditions_of(&exchange->head);
    const struct s3_conditions source = s3_conditions_of_source(&exchange->head);

    return own.match != NULL || own.none_match != NULL || source.match != NULL || source.none_match != NULL;
}

/* A file whose bytes are lost can still be examined, with the ETag of a large one. */
static void on_digest(struct s3_digest *digest, const struct dfs_client_result *result)
{
    struct s3_exchange *exchange = dfs_container_of(digest, struct s3_exchange, digest);
    struct s3_found *found = &exchange->found;

    if (result->status == DFS_OK) {
        s3_object_set_md5(&found->object, digest->md5);
        s3_object_etag(&found->object, &found->item, found->etag);
        exchange->then(exchange);
    } else if (s3_digest_was_overtaken(result)) {
        if (++exchange->tries < S3_TRIES_MAX)
            look(exchange, found->path, false, found->asked, exchange->then);
        else
            s3_fail(exchange, s3_error(S3_SLOW_DOWN, "The object keeps changing; try again."));
    } else if (dfs_client_is_outage(result->status) || compares_etags(exchange)) {
        s3_fail(exchange, s3_error_of(exchange, result));
    } else {
        exchange->then(exchange);
    }
}

bool s3_found_lacks_etag(struct s3_exchange *exchange)
{
    struct s3_found *found = &exchange->found;

    if (s3_digest_is_missing(exchange->s3, &found->object, &found->item))
        return true;
    s3_object_etag(&found->object, &found->item, found->etag);
    return false;
}

static void on_looked(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    const struct dfs_m_looked *looked = result->message;

    if (!s3_found_read(&exchange->found, result))
        s3_fail(exchange, s3_error_of(exchange, result));
    else if (!may_read_version(exchange))
        s3_fail(exchange, s3_error(S3_ACCESS_DENIED, "Reading a version needs the action s3:GetObjectVersion."));
    else if (exchange->found.exists && looked->item.kind == DFS_KIND_FOLDER && looked->state.has_xattrs != 0)
        s3_ask(exchange, DFS_CLIENT_XATTRS,
               &(struct dfs_m_xattrs){.path = dfs_text_of(exchange->found.path), .kind = DFS_KIND_FOLDER}, on_xattrs);
    else if (exchange->found.exists && s3_found_lacks_etag(exchange))
        s3_digest_start(&exchange->digest, exchange->s3, exchange->account->client, exchange->found.path,
                        &exchange->found.item, on_digest);
    else
        exchange->then(exchange);
}

static void look(struct s3_exchange *exchange, const char *path, bool is_directory, uint64_t code, s3_then then)
{
    struct dfs_m_look request = s3_look_request(path, is_directory);

    request.knows_versions = 1;
    request.object_version = exchange->found.asked = code;
    exchange->then = then;
    exchange->found.path = path;
    s3_ask(exchange, DFS_CLIENT_LOOK, &request, on_looked);
}

void s3_look(struct s3_exchange *exchange, const char *path, bool is_directory, s3_then then)
{
    look(exchange, path, is_directory, 0, then);
}

void s3_look_version(struct s3_exchange *exchange, const struct s3_place *place, uint64_t code, s3_then then)
{
    look(exchange, place->path, place->is_directory, code, then);
}

void s3_look_object(struct s3_exchange *exchange, s3_then then)
{
    s3_look_version(exchange, &exchange->place, exchange->version, then);
}

static void on_bucket(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    if (result->status != DFS_OK) {
        s3_fail(exchange, s3_is_absent(result->status) ? s3_error(S3_NO_BUCKET, NULL) : s3_error_of(exchange, result));
        return;
    }
    const struct dfs_m_looked *looked = result->message;

    exchange->bucket_entry = looked->item.entry;
    exchange->versioning = looked->versioning;
    exchange->then(exchange);
}

void s3_look_bucket(struct s3_exchange *exchange, const struct s3_place *place, s3_then then)
{
    char path[S3_PATH_BYTES];

    s3_place_bucket(place, false, path);
    const struct dfs_m_look request = s3_look_request(path, true);

    exchange->then = then;
    s3_ask(exchange, DFS_CLIENT_LOOK, &request, on_bucket);
}

static void fail_without_key(struct s3_exchange *exchange)
{
    const uint64_t asked = exchange->found.asked;
    const bool lacks_version =
        dfs_object_has_id(asked) || (asked != 0 && exchange->versioning.state != DFS_VERSIONING_OFF);

    s3_fail_code(exchange, lacks_version ? S3_NO_VERSION : S3_NO_KEY);
}

void s3_fail_absent(struct s3_exchange *exchange, const struct s3_place *place)
{
    const struct s3_found *found = &exchange->found;

    if ((found->version & DFS_OBJECT_MARKER) == 0) {
        s3_look_bucket(exchange, place, fail_without_key);
        return;
    }
    s3_add_version_fields(exchange, "x-amz-version-id", found->version);
    if (found->asked == 0)
        s3_fail_code(exchange, S3_NO_KEY);
    else
        s3_fail(exchange, s3_error(place == &exchange->place ? S3_BAD_METHOD : S3_INVALID_REQUEST,
                                   "This version is a delete marker."));
}

/* Writes ----------------------------------------------------------------------------------------------------------- */

static void explain_absence(struct s3_exchange *exchange)
{
    s3_fail_absent(exchange, &exchange->place);
}

static void on_set(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    if (result->status == DFS_OK) {
        s3_add_version_fields(exchange, "x-amz-version-id",
                              ((const struct dfs_m_made *)result->message)->object_version);
        s3_respond(exchange, strcmp(exchange->head.method, "DELETE") == 0 ? 204 : 200);
    } else if (s3_is_absent(result->status) && s3_account_may(exchange->account, 'r', exchange->place.path)) {
        s3_look_object(exchange, explain_absence); /* it may be a delete marker */
    } else if (s3_is_absent(result->status)) {
        explain_absence(exchange);
    } else {
        s3_fail(exchange, result->status == DFS_TOO_LARGE ? s3_error(S3_METADATA_TOO_LARGE, NULL)
                                                          : s3_error_of_change(exchange, result));
    }
}

void s3_set_property(struct s3_exchange *exchange, enum s3_property property)
{
    struct dfs_w_property wanted = {dfs_text_of(s3_property_name(property)),
                                    dfs_text_of(s3_object_get(&exchange->target.object, property))};

    s3_ask(exchange, DFS_CLIENT_SET_PROPERTIES,
           &(struct dfs_m_set_properties){.path = dfs_text_of(exchange->place.path),
                                          .properties = &wanted,
                                          .properties_count = 1,
                                          .knows_versions = exchange->version == 0 || s3_is_owner(exchange),
                                          .object_version = exchange->version,
                                          .bypasses = s3_bypasses_governance(exchange),
                                          .now_s = exchange->s3->clock.wall / DFS_SECONDS},
           on_set);
}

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
                                   .knows_versions = true,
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

void s3_target_add_version(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    const uint64_t code = ((const struct dfs_m_put_done *)result->message)->object_version;

    s3_add_version_fields(exchange, "x-amz-version-id", dfs_object_has_id(code) ? code : 0);
}

bool s3_target_describe(struct s3_exchange *exchange)
{
    struct s3_object *object = &exchange->target.object;

    return !s3_failed(exchange, s3_object_take_headers(object, &exchange->head)) &&
           !s3_failed(exchange, s3_object_take_tags(object, &exchange->head)) &&
           !s3_failed(exchange, s3_take_locks(exchange, object)) &&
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
