/* The retention and the legal hold of a version. The metadata server enforces them. */
#include "core/s3/format/date.h"
#include "core/s3/operations/lock_fields.h"
#include "core/s3/operations/lookup.h"
#include "core/s3/operations/operations.h"
#include "core/s3/server/body.h"

#include <string.h>

static bool is_about_hold(const struct s3_exchange *exchange)
{
    return s3_parameter(exchange, "legal-hold") != NULL;
}

static void respond_lock(struct s3_exchange *exchange)
{
    const struct s3_object *object = &exchange->found.object;
    const struct dfs_retention retention = s3_retention_of(object);
    char date[S3_DATE_BYTES];

    if (!exchange->found.exists) {
        s3_fail_absent(exchange, &exchange->place);
    } else if (is_about_hold(exchange)) {
        s3_text_element(s3_begin_xml(exchange, "LegalHold"), "Status",
                        object->values[S3_HOLD].count > 0 ? "ON" : "OFF");
        s3_respond_xml(exchange, "LegalHold");
    } else if (retention.mode == DFS_RETENTION_NONE) {
        s3_fail_code(exchange, S3_NO_RETENTION);
    } else {
        struct s3_text *xml = s3_begin_xml(exchange, "Retention");

        s3_date_print_until(retention.until_s, date);
        s3_text_element(xml, "Mode", dfs_retention_mode_name(retention.mode));
        s3_text_element(xml, "RetainUntilDate", date);
        s3_respond_xml(exchange, "Retention");
    }
}

static void get_lock(struct s3_exchange *exchange)
{
    if (exchange->versioning.has_lock == 0)
        s3_fail(exchange, s3_error(S3_INVALID_REQUEST, S3_NO_LOCK_WORDS));
    else
        s3_look_object(exchange, respond_lock);
}

void s3_get_object_lock(struct s3_exchange *exchange)
{
    s3_look_bucket(exchange, &exchange->place, get_lock);
}

static void set_lock(struct s3_exchange *exchange)
{
    if (exchange->versioning.has_lock == 0)
        s3_fail(exchange, s3_error(S3_INVALID_REQUEST, S3_NO_LOCK_WORDS));
    else if (exchange->place.is_directory)
        s3_fail(exchange, s3_error(S3_INVALID_REQUEST, "A key that ends in '/' is a directory, and cannot be locked."));
    else
        s3_set_property(exchange, is_about_hold(exchange) ? S3_HOLD : S3_RETENTION);
}

struct lock_document {
    struct dfs_retention retention;
    bool has_date;
    const char *hold; /* the property's value; NULL: the document has none */
};

static struct s3_error visit(void *ctx, const char *path, const char *text)
{
    struct lock_document *document = ctx;
    bool is_valid = false;

    if (strcmp(path, "Mode") == 0) {
        document->retention.mode = dfs_retention_mode_find(dfs_text_of(text));
        is_valid = document->retention.mode != DFS_RETENTION_NONE || text[0] == '\0';
    } else if (strcmp(path, "RetainUntilDate") == 0) {
        is_valid = document->has_date = s3_date_parse_iso(text, &document->retention.until_s);
    } else if (strcmp(path, "Status") == 0) {
        document->hold = strcmp(text, "ON") == 0 ? "ON" : "";
        is_valid = s3_list_has("ON OFF", ' ', text);
    }
    return s3_error(is_valid ? S3_OK : S3_MALFORMED_XML, NULL);
}

/* A Retention without elements removes a governance retention. */
void s3_put_object_lock(struct s3_exchange *exchange)
{
    const bool is_hold = is_about_hold(exchange);
    struct lock_document document = {.hold = NULL};

    if (!s3_body_parse(exchange, is_hold ? "LegalHold" : "Retention", visit, &document))
        return;
    const bool has_mode = document.retention.mode != DFS_RETENTION_NONE;

    if ((document.hold != NULL) != is_hold || has_mode != document.has_date || (is_hold && has_mode)) {
        s3_fail_code(exchange, S3_MALFORMED_XML);
        return;
    }
    s3_object_set(&exchange->target.object, S3_HOLD, is_hold ? document.hold : "");
    if (!s3_failed(exchange, s3_set_retention(exchange, &exchange->target.object, document.retention)))
        s3_look_bucket(exchange, &exchange->place, set_lock);
}
