#include "core/s3/operations/route.h"

#include "core/s3/operations/access.h"
#include "core/s3/operations/features.h"
#include "core/s3/operations/operations.h"
#include "core/s3/operations/probe.h"
#include "core/s3/operations/rights.h"
#include "core/s3/rules/cross_origin.h"
#include "core/s3/server/body.h"

#include <stdio.h>

enum level { SERVICE, BUCKET, OBJECT };

enum {
    WRITES = 1,   /* the scope must allow writing the place */
    COPIES = 2,   /* it has x-amz-copy-source */
    XML_BODY = 4, /* without this and the next, the body must be empty */
    OWN_BODY = 8, /* the operation receives it */
    OWN_SUM = 16, /* x-amz-checksum-* is that of the object */
    CONDITIONAL = 32,
    LINKED = 64, /* it ignores parameters that select no operation, as browsers add them */
    FORM = 128,  /* the body is a form, which has the key and the signature */
};

struct route {
    const char *name;
    const char *method;
    enum level level;
    unsigned flags;
    const char *selector; /* it must have one of these parameters; the first row that fits is taken */
    const char *parameters;
    s3_then start;
    enum s3_action action; /* with which a policy allows it */
};

/* With metadata, mc asks MinIO for more elements. With allow-unordered, s3cmd permits Ceph not to sort. */
#define LISTING "prefix delimiter encoding-type metadata allow-unordered "
#define READING "partNumber versionId"

static const struct route routes[] = {
    {"Other", "", SERVICE, 0, NULL, NULL, NULL, S3_NO_ACTION},
    {"ListBuckets", "GET", SERVICE, 0, NULL, "prefix max-buckets continuation-token bucket-region", s3_list_buckets,
     S3_NO_ACTION},
    {"ListObjectsV2", "GET", BUCKET, 0, "list-type", LISTING "max-keys continuation-token start-after fetch-owner",
     s3_list_objects_v2, S3_MAY_LIST},
    {"ListObjectVersions", "GET", BUCKET, 0, "versions", LISTING "max-keys key-marker version-id-marker",
     s3_list_object_versions, S3_MAY_LIST_VERSIONS},
    {"ListMultipartUploads", "GET", BUCKET, 0, "uploads", LISTING "max-uploads key-marker upload-id-marker",
     s3_list_multipart_uploads, S3_MAY_LIST_UPLOADS},
    {"GetBucketLocation", "GET", BUCKET, 0, "location", NULL, s3_get_absent_setting, S3_MAY_LOCATE},
    {"GetBucketVersioning", "GET", BUCKET, 0, "versioning", NULL, s3_get_bucket_versioning, S3_NO_ACTION},
    {"PutBucketVersioning", "PUT", BUCKET, WRITES | XML_BODY, "versioning", NULL, s3_put_bucket_versioning,
     S3_NO_ACTION},
    {"GetObjectLockConfiguration", "GET", BUCKET, 0, "object-lock", NULL, s3_get_lock_configuration, S3_NO_ACTION},
    {"PutObjectLockConfiguration", "PUT", BUCKET, WRITES | XML_BODY, "object-lock", NULL, s3_put_lock_configuration,
     S3_NO_ACTION},
    {"GetBucketCors", "GET", BUCKET, 0, "cors", NULL, s3_get_bucket_setting, S3_NO_ACTION},
    {"PutBucketCors", "PUT", BUCKET, WRITES | XML_BODY, "cors", NULL, s3_put_bucket_setting, S3_NO_ACTION},
    {"DeleteBucketCors", "DELETE", BUCKET, WRITES, "cors", NULL, s3_delete_bucket_setting, S3_NO_ACTION},
    {"GetBucketLifecycleConfiguration", "GET", BUCKET, 0, "lifecycle", "withUpdatedAt", s3_get_bucket_setting,
     S3_NO_ACTION},
    {"PutBucketLifecycleConfiguration", "PUT", BUCKET, WRITES | XML_BODY, "lifecycle", NULL, s3_put_bucket_setting,
     S3_NO_ACTION},
    {"DeleteBucketLifecycle", "DELETE", BUCKET, WRITES, "lifecycle", NULL, s3_delete_bucket_setting, S3_NO_ACTION},
    {"GetBucketPolicy", "GET", BUCKET, 0, "policy", NULL, s3_get_bucket_setting, S3_NO_ACTION},
    {"PutBucketPolicy", "PUT", BUCKET, WRITES | XML_BODY, "policy", NULL, s3_put_bucket_setting, S3_NO_ACTION},
    {"DeleteBucketPolicy", "DELETE", BUCKET, WRITES, "policy", NULL, s3_delete_bucket_setting, S3_NO_ACTION},
    {"GetBucketTagging", "GET", BUCKET, 0, "tagging", NULL, s3_get_bucket_setting, S3_NO_ACTION},
    {"PutBucketTagging", "PUT", BUCKET, WRITES | XML_BODY, "tagging", NULL, s3_put_bucket_setting, S3_NO_ACTION},
    {"DeleteBucketTagging", "DELETE", BUCKET, WRITES, "tagging", NULL, s3_delete_bucket_setting, S3_NO_ACTION},
    {"GetPublicAccessBlock", "GET", BUCKET, 0, "publicAccessBlock", NULL, s3_get_bucket_setting, S3_NO_ACTION},
    {"PutPublicAccessBlock", "PUT", BUCKET, WRITES | XML_BODY, "publicAccessBlock", NULL, s3_put_bucket_setting,
     S3_NO_ACTION},
    {"DeletePublicAccessBlock", "DELETE", BUCKET, WRITES, "publicAccessBlock", NULL, s3_delete_bucket_setting,
     S3_NO_ACTION},
    {"RestoreBucketSettings", "POST", BUCKET, WRITES, "restore-settings", NULL, s3_restore_bucket_settings,
     S3_NO_ACTION},
    {"GetBucketPolicyStatus", "GET", BUCKET, 0, "policyStatus", NULL, s3_get_bucket_setting, S3_NO_ACTION},
    {"GetBucketSetting", "GET", BUCKET, 0, S3_ABSENT_SETTINGS, NULL, s3_get_absent_setting, S3_NO_ACTION},
    {"DeleteBucketSetting", "DELETE", BUCKET, WRITES, S3_DELETABLE_SETTINGS, NULL, s3_delete_absent_setting,
     S3_NO_ACTION},
    {"GetBucketAcl", "GET", BUCKET, 0, "acl", NULL, s3_get_acl, S3_NO_ACTION},
    {"PutBucketAcl", "PUT", BUCKET, WRITES | XML_BODY, "acl", NULL, s3_put_acl, S3_NO_ACTION},
    {"ListObjects", "GET", BUCKET, 0, NULL, LISTING "max-keys marker", s3_list_objects, S3_MAY_LIST},
    {"HeadBucket", "HEAD", BUCKET, 0, NULL, NULL, s3_head_bucket, S3_MAY_LIST},
    {"CreateBucket", "PUT", BUCKET, WRITES | XML_BODY, NULL, NULL, s3_create_bucket, S3_NO_ACTION},
    {"DeleteBucket", "DELETE", BUCKET, WRITES, NULL, NULL, s3_delete_bucket, S3_NO_ACTION},
    {"DeleteObjects", "POST", BUCKET, XML_BODY, "delete", NULL, s3_delete_objects, S3_MAY_DELETE},
    {"PostObject", "POST", BUCKET, WRITES | OWN_BODY | FORM, NULL, NULL, s3_post_object, S3_MAY_PUT},
    {"GetObjectAcl", "GET", OBJECT, 0, "acl", "versionId", s3_get_acl, S3_MAY_GET_ACL},
    {"PutObjectAcl", "PUT", OBJECT, WRITES | XML_BODY, "acl", "versionId", s3_put_acl, S3_MAY_PUT_ACL},
    {"GetObjectRetention", "GET", OBJECT, 0, "retention", "versionId", s3_get_object_lock, S3_NO_ACTION},
    {"PutObjectRetention", "PUT", OBJECT, WRITES | XML_BODY, "retention", "versionId", s3_put_object_lock,
     S3_NO_ACTION},
    {"GetObjectLegalHold", "GET", OBJECT, 0, "legal-hold", "versionId", s3_get_object_lock, S3_NO_ACTION},
    {"PutObjectLegalHold", "PUT", OBJECT, WRITES | XML_BODY, "legal-hold", "versionId", s3_put_object_lock,
     S3_NO_ACTION},
    {"GetObjectAttributes", "GET", OBJECT, 0, "attributes", "versionId", s3_get_object_attributes,
     S3_MAY_GET_ATTRIBUTES},
    {"ListParts", "GET", OBJECT, WRITES, "uploadId", "max-parts part-number-marker encoding-type", s3_list_parts,
     S3_MAY_LIST_PARTS},
    {"GetObjectTagging", "GET", OBJECT, 0, "tagging", "versionId", s3_get_object_tagging, S3_MAY_GET_TAGS},
    {"GetObject", "GET", OBJECT, LINKED | CONDITIONAL, NULL, READING, s3_get_object, S3_MAY_GET},
    {"HeadObject", "HEAD", OBJECT, LINKED | CONDITIONAL, NULL, READING, s3_get_object, S3_MAY_GET},
    {"UploadPartCopy", "PUT", OBJECT, WRITES | COPIES, "uploadId", "partNumber", s3_upload_part_copy, S3_MAY_PUT},
    {"UploadPart", "PUT", OBJECT, WRITES | OWN_BODY, "uploadId", "partNumber", s3_upload_part, S3_MAY_PUT},
    {"PutObjectTagging", "PUT", OBJECT, WRITES | XML_BODY, "tagging", "versionId", s3_put_object_tagging,
     S3_MAY_PUT_TAGS},
    {"CopyObject", "PUT", OBJECT, WRITES | COPIES | CONDITIONAL, NULL, NULL, s3_copy_object, S3_MAY_PUT},
    {"PutObject", "PUT", OBJECT, WRITES | OWN_BODY | CONDITIONAL, NULL, NULL, s3_put_object, S3_MAY_PUT},
    {"AbortMultipartUpload", "DELETE", OBJECT, WRITES, "uploadId", NULL, s3_abort_multipart_upload, S3_MAY_ABORT},
    {"DeleteObjectTagging", "DELETE", OBJECT, WRITES, "tagging", "versionId", s3_delete_object_tagging,
     S3_MAY_DELETE_TAGS},
    {"DeleteObject", "DELETE", OBJECT, WRITES | CONDITIONAL, NULL, "versionId", s3_delete_object, S3_MAY_DELETE},
    {"CreateMultipartUpload", "POST", OBJECT, WRITES | OWN_SUM, "uploads", NULL, s3_create_multipart_upload,
     S3_MAY_PUT},
    {"CompleteMultipartUpload", "POST", OBJECT, WRITES | XML_BODY | OWN_SUM | CONDITIONAL, "uploadId", NULL,
     s3_complete_multipart_upload, S3_MAY_PUT},
};

#define ROUTES (sizeof routes / sizeof routes[0])
static_assert(ROUTES <= S3_OPERATIONS_MAX, "each operation has counters");

const char *s3_operation_name(uint32_t index)
{
    return index < ROUTES ? routes[index].name : NULL;
}

/* Choosing the operation ------------------------------------------------------------------------------------------- */

static bool is_selected(const struct route *route, const struct s3_head *head)
{
    for (size_t i = 0; i < head->parameters_count; i++) {
        if (s3_list_has(route->selector, ' ', head->parameters[i].name))
            return true;
    }
    return (route->flags & FORM) != 0 ? s3_is_form(s3_head_field(head, "content-type")) : route->selector == NULL;
}

/* 0: none. */
static uint32_t find_route(const struct s3_head *head)
{
    const enum level level = head->key[0] != '\0' ? OBJECT : head->bucket[0] != '\0' ? BUCKET : SERVICE;
    const bool copies = s3_head_field(head, "x-amz-copy-source") != NULL;

    for (uint32_t i = 1; i < ROUTES; i++) {
        const struct route *route = &routes[i];

        if (route->level == level && strcmp(route->method, head->method) == 0 &&
            ((route->flags & COPIES) != 0) == copies && is_selected(route, head))
            return i;
    }
    return 0;
}

static bool accepts_parameter(const struct route *route, const struct dfs_s3_field *parameter)
{
    if (s3_list_has(route->selector, ' ', parameter->name) || s3_list_has(route->parameters, ' ', parameter->name) ||
        s3_parameter_is_general(parameter->name))
        return true;
    return (route->flags & LINKED) != 0 && !s3_parameter_is_subresource(parameter->name);
}

/* false: the exchange has failed. What is not built must never be taken for a plain PUT or DELETE. */
static bool is_supported(struct s3_exchange *exchange, const struct route *route)
{
    const struct s3_head *head = &exchange->head;
    const struct s3_conditions conditions = s3_conditions_of(head);
    const bool seals = exchange->s3->config.client.unsealed == DFS_UNSEALED_REFUSE;
    const char *kind = NULL;
    const char *name = "";
    char message[160];

    for (size_t i = 0; i < head->parameters_count && kind == NULL; i++) {
        name = head->parameters[i].name;
        kind = accepts_parameter(route, &head->parameters[i]) ? NULL : "parameter";
    }
    for (size_t i = 0; i < head->fields_count && kind == NULL; i++) {
        name = head->fields[i].name;
        kind = s3_field_is_supported(&head->fields[i], seals) ? NULL : "header";
    }
    if (kind == NULL && (route->flags & (CONDITIONAL | WRITES)) == WRITES &&
        (conditions.match != NULL || conditions.none_match != NULL || conditions.unmodified_since != NULL)) {
        kind = "header";
        name = conditions.match != NULL        ? "if-match"
               : conditions.none_match != NULL ? "if-none-match"
                                               : "if-unmodified-since";
    }
    if (kind == NULL && (route->flags & WRITES) != 0 && s3_field(exchange, "content-range") != NULL) {
        kind = "header";
        name = "content-range";
    }
    if (kind == NULL)
        return true;
    (void)snprintf(message, sizeof message, "This gateway does not support the %s \"%.64s\" here, or its value.", kind,
                   name);
    s3_fail(exchange, s3_error(S3_NOT_IMPLEMENTED, message));
    return false;
}

static struct s3_error find_place(struct s3_exchange *exchange, const struct route *route)
{
    const struct s3_head *head = &exchange->head;

    if (route->start == NULL)
        return s3_error(s3_list_has("GET HEAD PUT POST DELETE", ' ', head->method) ? S3_NOT_IMPLEMENTED : S3_BAD_METHOD,
                        NULL);
    if (route->level == SERVICE)
        return S3_FINE;
    const char *version = s3_parameter(exchange, "versionId");
    struct s3_error error = s3_place_of(s3_root(exchange), head->bucket, head->key, &exchange->place);

    if (error.code == S3_INVALID_ARGUMENT && route->start == s3_delete_object) /* such a key counts as deleted */
        error = s3_place_of(s3_root(exchange), head->bucket, "", &exchange->place);
    exchange->version = version != NULL ? dfs_object_id_parse(dfs_text_of(version)) : 0;
    if (version != NULL && exchange->version == 0)
        return s3_error(S3_INVALID_ARGUMENT, "The version ID is invalid.");
    if (error.code == S3_OK && (route->flags & WRITES) != 0 &&
        !s3_account_may(exchange->account, 'w', exchange->place.path))
        return s3_error(S3_ACCESS_DENIED, NULL);
    return error;
}

/*
 * Version 2 does not sign the newer selectors, so it cannot tell their operations from each other, or from the one
 * without a selector. A URL for DeleteBucketEncryption, for example, is also one for DeleteBucket.
 */
static struct s3_error check_version_2(const struct s3_exchange *exchange, const struct route *route)
{
    const struct s3_head *head = &exchange->head;
    const bool is_url = exchange->signature.kind == S3_QUERY_V2;
    bool is_ambiguous = is_url && route->start == s3_delete_bucket;

    /* A header is not handed to others, and both listings show the same. */
    if ((!is_url && (exchange->signature.kind != S3_HEADER_V2 || (route->flags & WRITES) == 0)) ||
        route->action == S3_MAY_LIST)
        return S3_FINE;
    for (const struct dfs_s3_field *at = head->parameters; at < head->parameters + head->parameters_count; at++)
        is_ambiguous |= s3_list_has(route->selector, ' ', at->name) && !s3_version_2_covers(at->name);
    if (!is_ambiguous)
        return S3_FINE;
    return s3_error(S3_INVALID_REQUEST, "Signature version 2 does not cover this operation; use AWS4-HMAC-SHA256.");
}

static void start(struct s3_exchange *exchange)
{
    const struct route *route = &routes[exchange->operation_index];
    const struct s3_payload_rules rules = {.bytes_max =
                                               (route->flags & XML_BODY) != 0 ? s3_body_xml_max(exchange->s3) : 0,
                                           .ignores_checksum = (route->flags & (XML_BODY | OWN_SUM)) != XML_BODY};

    if ((route->flags & OWN_BODY) != 0)
        route->start(exchange);
    else if (s3_body_prepare(exchange, &rules))
        s3_body_receive(exchange, route->start, NULL);
}

static void on_block(struct s3_reader *reader, const struct s3_reading *reading)
{
    struct s3_exchange *exchange = dfs_container_of(reader, struct s3_exchange, reader);

    if (!s3_failed(exchange, s3_check_block(reading, S3_BLOCKS_ACLS)))
        start(exchange);
}

static void dispatch(struct s3_exchange *exchange)
{
    const struct route *route = &routes[exchange->operation_index];

    if (route->start != NULL && !is_supported(exchange, route))
        return;
    if (s3_failed(exchange, check_version_2(exchange, route)) ||
        s3_failed(exchange, s3_check_access_fields(&exchange->head, exchange->account->name)) ||
        s3_failed(exchange, find_place(exchange, route)))
        return;
    if ((route->flags & WRITES) != 0 && s3_has_public_acl(&exchange->head))
        s3_read_block(exchange, on_block);
    else
        start(exchange);
}

/* Authentication --------------------------------------------------------------------------------------------------- */

static void choose_route(struct s3_exchange *exchange)
{
    exchange->operation_index = find_route(&exchange->head);
    exchange->operation = routes[exchange->operation_index].name;
    exchange->action = routes[exchange->operation_index].action;
}

static void fail_signature(struct s3_exchange *exchange)
{
    char name[DFS_S3_HEAD_BYTES_MAX];
    char message[200];
    const bool lacks_header = s3_signature_lacks_header(&exchange->signature, &exchange->head, name);

    if (lacks_header)
        (void)snprintf(message, sizeof message,
                       "The signed header \"%.64s\" is missing. Send it, and check that no proxy removes it.", name);
    s3_fail(exchange, s3_error(S3_BAD_SIGNATURE, lacks_header ? message : NULL));
}

/* false: the exchange has failed. */
static bool verify_signature(struct s3_exchange *exchange, struct s3_key *key)
{
    const struct s3_signature *signature = &exchange->signature;
    const bool is_form = exchange->body.form != NULL;

    if (!s3_signature_is_valid(signature, &exchange->head, key->secret, &key->signing)) {
        fail_signature(exchange);
        return false;
    }
    if (signature->kind == S3_HEADER_V4)
        s3_chain_init(&exchange->chain, signature, &key->signing);
    const struct s3_error error = is_form ? s3_post_adopt_fields(exchange) : s3_head_adopt_parameters(&exchange->head);
    const char *token = s3_field(exchange, "x-amz-security-token");

    if (!is_form && s3_field(exchange, "x-amz-copy-source") != NULL) /* it may have been in the URL */
        choose_route(exchange);
    return !s3_failed(exchange, token != NULL && token[0] != '\0' ? s3_error(S3_INVALID_TOKEN, NULL) : error);
}

static void on_key(struct s3_key_user *user, struct s3_error error)
{
    struct s3_exchange *exchange = dfs_container_of(user, struct s3_exchange, key);

    if (error.code != S3_OK)
        s3_interrupt(exchange, error);
    else if (exchange->signature.kind == S3_UNSIGNED || verify_signature(exchange, user->key))
        s3_authorize(exchange, dispatch);
}

static void answer_preflight(struct s3_exchange *exchange)
{
    if (s3_field(exchange, "origin") == NULL)
        s3_fail(exchange, s3_error(S3_INVALID_REQUEST, "OPTIONS needs the header Origin."));
    else if (s3_origin_is_allowed(
                 &(struct s3_cors_request){&exchange->head, exchange->cors, exchange->s3->config.cors_origins}))
        s3_respond(exchange, 200);
    else
        s3_fail(exchange,
                s3_error(S3_ACCESS_DENIED,
                         exchange->cors != NULL
                             ? "No CORS rule of the bucket allows this origin, method and headers."
                             : "The origin is in no CORS rule of the bucket, and not in the gateway's cors_origins."));
}

/* Load balancers and scripts that were set up for MinIO use its paths. */
static bool is_health_check(const struct s3_exchange *exchange)
{
    return exchange->action == S3_MAY_GET && !exchange->head.has_bucket_in_host &&
           strcmp(exchange->head.bucket, "minio") == 0 &&
           s3_list_has("health/live health/ready health/cluster health/cluster/read", ' ', exchange->head.key);
}

static void answer_health_check(struct s3_exchange *exchange)
{
    const struct dfs_s3 *s3 = exchange->s3;
    const bool is_ready = s3->keys.own->is_known && !s3_probe_is_cut_off(s3->probe);

    exchange->operation_index = 0;
    exchange->operation = routes[0].name;
    s3_respond(exchange, is_ready || strcmp(exchange->head.key, "health/live") == 0 ? 200 : 503);
}

static void authenticate(struct s3_exchange *exchange)
{
    const struct s3_form *form = exchange->body.form;
    const uint64_t now_s = exchange->s3->clock.wall / DFS_SECONDS;

    if (s3_failed(exchange, form != NULL ? s3_signature_parse_form(form, &exchange->signature)
                                         : s3_signature_parse(&exchange->head, now_s, &exchange->signature)))
        return;
    if (exchange->signature.kind != S3_UNSIGNED || s3_is_listed_as_public(exchange))
        s3_key_use(&exchange->s3->keys, s3_key_name_of(exchange->signature.key), &exchange->key, on_key);
    else if (is_health_check(exchange))
        answer_health_check(exchange);
    else if (form == NULL || !s3_failed(exchange, s3_post_adopt_fields(exchange)))
        s3_authorize(exchange, dispatch);
}

static void begin(struct s3_exchange *exchange)
{
    if (strcmp(exchange->head.method, "OPTIONS") == 0)
        answer_preflight(exchange);
    else if ((routes[exchange->operation_index].flags & FORM) == 0)
        authenticate(exchange);
    else if (s3_field(exchange, "content-length") == NULL)
        s3_fail_code(exchange, S3_NO_LENGTH);
    else if (is_supported(exchange, &routes[exchange->operation_index]))
        s3_body_receive_fields(exchange, authenticate);
}

static void on_cors(struct s3_reader *reader, const struct s3_reading *reading)
{
    struct s3_exchange *exchange = dfs_container_of(reader, struct s3_exchange, reader);

    if (reading->standing == S3_SETTING_IN_FORCE)
        s3_setting_assign(&exchange->cors, reading->setting);
    if (reading->standing == S3_SETTING_UNAVAILABLE)
        s3_fail(exchange, S3_SETTING_FAILURE);
    else
        begin(exchange);
}

void s3_route(struct s3_exchange *exchange, const struct dfs_s3_head *head)
{
    struct dfs_s3 *s3 = exchange->s3;
    struct s3_setting_name name;

    exchange->operation = routes[0].name;
    if (s3_failed(exchange, s3_head_parse(head, s3->config.domains, &exchange->head)))
        return;
    choose_route(exchange);
    if (s3->exchanges_by_id.count > s3->config.limits.exchanges)
        s3_fail(exchange, s3_error(S3_SLOW_DOWN, "The gateway has too many requests at once; try again."));
    else if (s3_field(exchange, "origin") != NULL && s3_setting_name_init(&name, exchange->head.bucket, S3_CORS))
        s3_settings_read(s3->settings, &name, &exchange->reader, on_cors);
    else
        begin(exchange);
}
