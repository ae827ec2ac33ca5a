/* A bucket's versioning and object lock. The metadata server stores them, so they apply to every client at once. */
#include "core/s3/operations/lookup.h"
#include "core/s3/operations/operations.h"
#include "core/s3/server/body.h"
#include "core/s3/rules/setting_copy.h"

#define VERSIONING "VersioningConfiguration"
#define LOCK "ObjectLockConfiguration"
#define DEFAULT "Rule/DefaultRetention"

/* Terraform destroys a locked bucket only if it gets these words of Amazon S3. */
#define CANNOT_SUSPEND \
    "An Object Lock configuration is present on this bucket, so the versioning state cannot be changed."

static void respond_versioning(struct s3_exchange *exchange)
{
    struct s3_text *xml = s3_begin_xml(exchange, VERSIONING);

    if (exchange->versioning.state != DFS_VERSIONING_OFF)
        s3_text_element(xml, "Status", exchange->versioning.state == DFS_VERSIONING_ENABLED ? "Enabled" : "Suspended");
    s3_respond_xml(exchange, VERSIONING);
}

void s3_get_bucket_versioning(struct s3_exchange *exchange)
{
    s3_look_bucket(exchange, &exchange->place, respond_versioning);
}

static void respond_lock(struct s3_exchange *exchange)
{
    const struct dfs_w_versioning *versioning = &exchange->versioning;

    if (versioning->has_lock == 0) {
        s3_fail_code(exchange, S3_NO_OBJECT_LOCK);
        return;
    }
    struct s3_text *xml = s3_begin_xml(exchange, LOCK);

    s3_text_element(xml, "ObjectLockEnabled", "Enabled");
    if (versioning->mode != DFS_RETENTION_NONE) {
        s3_text_add(xml, "<Rule><DefaultRetention>");
        s3_text_element(xml, "Mode", dfs_retention_mode_name((enum dfs_retention_mode)versioning->mode));
        s3_text_number_element(xml, versioning->days != 0 ? "Days" : "Years",
                               (uint64_t)versioning->days + versioning->years);
        s3_text_add(xml, "</DefaultRetention></Rule>");
    }
    s3_respond_xml(exchange, LOCK);
}

void s3_get_lock_configuration(struct s3_exchange *exchange)
{
    s3_look_bucket(exchange, &exchange->place, respond_lock);
}

/* Changes ---------------------------------------------------------------------------------------------------------- */

static struct s3_error error_of(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    if (s3_is_absent(result->status))
        return s3_error(S3_NO_BUCKET, NULL);
    if (result->status == DFS_PRECONDITION_FAILED)
        return s3_error(S3_INVALID_BUCKET_STATE,
                        exchange->versioning.state == DFS_VERSIONING_SUSPENDED ? CANNOT_SUSPEND : NULL);
    return s3_error_of_change(exchange, result);
}

/* The versioning has changed, so the request fails only if repeating it may help. */
static void on_copied(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    const struct s3_error error = result->status == DFS_OK ? S3_FINE : s3_error_of_change(exchange, result);

    exchange->versioned(exchange, error.code == S3_INTERNAL ? error : S3_FINE);
}

static void on_bucket(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    const struct dfs_m_looked *looked = result->message;
    struct dfs_xattrs_text xattr;

    if (result->status != DFS_OK || looked->versioning.state == DFS_VERSIONING_OFF) {
        on_copied(exchange, result);
        return;
    }
    s3_versioning_copy_encode(&looked->versioning, &xattr);
    s3_ask(exchange, DFS_CLIENT_SET_XATTR,
           &(struct dfs_m_set_xattr){.path = dfs_text_of(exchange->place.path),
                                     .kind = DFS_KIND_FOLDER,
                                     .action = DFS_XATTR_SET,
                                     .xattr = dfs_xattrs_view(&xattr)},
           on_copied);
}

static void on_set(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    const struct dfs_m_look look = s3_look_request(exchange->place.path, true);

    if (result->status == DFS_OK)
        s3_ask(exchange, DFS_CLIENT_LOOK, &look, on_bucket);
    else
        exchange->versioned(exchange, error_of(exchange, result));
}

void s3_set_versioning(struct s3_exchange *exchange, struct dfs_w_versioning wanted,
                       void (*done)(struct s3_exchange *exchange, struct s3_error error))
{
    exchange->versioning = wanted;
    exchange->versioned = done;
    s3_ask(exchange, DFS_CLIENT_VERSIONING,
           &(struct dfs_m_versioning){.path = dfs_text_of(exchange->place.path), .wanted = wanted}, on_set);
}

static void respond_set(struct s3_exchange *exchange, struct s3_error error)
{
    if (!s3_failed(exchange, error))
        s3_respond(exchange, 200);
}

static struct s3_error visit_versioning(void *ctx, const char *path, const char *text)
{
    struct dfs_w_versioning *wanted = ctx;

    if (strcmp(path, "Status") == 0 && s3_list_has("Enabled Suspended", ' ', text)) {
        wanted->state = strcmp(text, "Enabled") == 0 ? DFS_VERSIONING_ENABLED : DFS_VERSIONING_SUSPENDED;
        return S3_FINE;
    }
    if (strcmp(path, "MfaDelete") == 0)
        return strcmp(text, "Disabled") == 0 ? S3_FINE : s3_error(S3_NOT_IMPLEMENTED, "MFA delete is not supported.");
    if (s3_starts_with(path, "Exclude")) /* of MinIO */
        return s3_error(S3_NOT_IMPLEMENTED, "Keys cannot be excluded from versioning.");
    return s3_error(S3_MALFORMED_XML, "The Status must be Enabled or Suspended.");
}

void s3_put_bucket_versioning(struct s3_exchange *exchange)
{
    struct dfs_w_versioning wanted = {.state = DFS_VERSIONING_OFF};

    if (!s3_body_parse(exchange, VERSIONING, visit_versioning, &wanted))
        return;
    if (wanted.state == DFS_VERSIONING_OFF)
        s3_fail(exchange, s3_error(S3_MALFORMED_XML, "The Status must be Enabled or Suspended."));
    else
        s3_set_versioning(exchange, wanted, respond_set);
}

static struct s3_error read_period(const char *text, uint64_t most, uint64_t *ret_number)
{
    const bool is_negative = text[0] == '-';

    if (!s3_number_parse(text + is_negative, ret_number))
        return s3_error(S3_MALFORMED_XML, "Days and Years must be numbers.");
    return s3_error(is_negative || *ret_number == 0 || *ret_number > most ? S3_INVALID_RETENTION : S3_OK, NULL);
}

static struct s3_error visit_lock(void *ctx, const char *path, const char *text)
{
    struct dfs_w_versioning *wanted = ctx;
    struct s3_error error = S3_FINE;
    uint64_t number = 0;

    if (strcmp(path, "ObjectLockEnabled") == 0) {
        wanted->has_lock = strcmp(text, "Enabled") == 0;
    } else if (strcmp(path, DEFAULT "/Mode") == 0) {
        wanted->mode = (uint8_t)dfs_retention_mode_find(dfs_text_of(text));
    } else if (strcmp(path, DEFAULT "/Days") == 0) {
        error = read_period(text, DFS_RETENTION_DAYS_MAX, &number);
        wanted->days = (uint16_t)number;
    } else if (strcmp(path, DEFAULT "/Years") == 0) {
        error = read_period(text, DFS_RETENTION_DAYS_MAX / 365, &number);
        wanted->years = (uint8_t)number;
    } else if (!s3_list_has("Rule " DEFAULT, ' ', path) || wanted->mode == DFS_RETENTION_NONE ||
               (wanted->days != 0) == (wanted->years != 0)) {
        error = s3_error(S3_MALFORMED_XML, "A Rule needs the Mode GOVERNANCE or COMPLIANCE, and either Days or Years.");
    }
    return error;
}

void s3_put_lock_configuration(struct s3_exchange *exchange)
{
    struct dfs_w_versioning wanted = {.state = DFS_VERSIONING_OFF};

    if (!s3_body_parse(exchange, LOCK, visit_lock, &wanted))
        return;
    if (wanted.has_lock == 0)
        s3_fail(exchange, s3_error(S3_MALFORMED_XML, "ObjectLockEnabled must be Enabled; a lock cannot be removed."));
    else
        s3_set_versioning(exchange, wanted, respond_set);
}
