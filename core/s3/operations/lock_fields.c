#include "core/s3/operations/lock_fields.h"

#include "core/s3/format/date.h"
#include "core/s3/operations/rights.h"

#include <string.h>

#define MODE_FIELD "x-amz-object-lock-mode"
#define UNTIL_FIELD "x-amz-object-lock-retain-until-date"
#define HOLD_FIELD "x-amz-object-lock-legal-hold"

struct dfs_retention s3_retention_of(const struct s3_object *object)
{
    return dfs_retention_parse(dfs_text_of(s3_object_get(object, S3_RETENTION)));
}

struct s3_error s3_set_retention(const struct s3_exchange *exchange, struct s3_object *object,
                                 struct dfs_retention retention)
{
    char text[DFS_RETENTION_BYTES];

    if (retention.mode != DFS_RETENTION_NONE && retention.until_s <= exchange->s3->clock.wall / DFS_SECONDS)
        return s3_error(S3_INVALID_ARGUMENT, "The retain-until date must be in the future.");
    s3_object_set(object, S3_RETENTION, dfs_retention_print(retention, text));
    return S3_FINE;
}

struct s3_error s3_take_locks(const struct s3_exchange *exchange, struct s3_object *object)
{
    const char *mode = s3_field(exchange, MODE_FIELD);
    const char *until = s3_field(exchange, UNTIL_FIELD);
    const char *hold = s3_field(exchange, HOLD_FIELD);
    struct dfs_retention retention = {mode != NULL ? dfs_retention_mode_find(dfs_text_of(mode)) : DFS_RETENTION_NONE,
                                      0};

    if ((mode != NULL) != (until != NULL))
        return s3_error(S3_INVALID_ARGUMENT, MODE_FIELD " and " UNTIL_FIELD " must be sent together.");
    if (mode != NULL && (retention.mode == DFS_RETENTION_NONE || !s3_date_parse_iso(until, &retention.until_s)))
        return s3_error(S3_INVALID_ARGUMENT,
                        "The lock's mode must be GOVERNANCE or COMPLIANCE, and its date like 2030-01-31T00:00:00Z.");
    if (hold != NULL && !s3_list_has("ON OFF", ' ', hold))
        return s3_error(S3_INVALID_ARGUMENT, HOLD_FIELD " must be ON or OFF.");
    s3_object_set(object, S3_HOLD, hold != NULL && strcmp(hold, "ON") == 0 ? "ON" : "");
    const struct s3_error error = s3_set_retention(exchange, object, retention);

    if (error.code != S3_OK || !s3_has_locks(object))
        return error;
    if (!s3_is_owner(exchange))
        return s3_error(S3_ACCESS_DENIED, "A bucket's policy cannot allow locks.");
    return exchange->place.is_directory
               ? s3_error(S3_INVALID_REQUEST, "A key that ends in '/' is a directory, and cannot be locked.")
               : S3_FINE;
}

bool s3_has_locks(const struct s3_object *object)
{
    return object->values[S3_RETENTION].count + object->values[S3_HOLD].count > 0;
}

bool s3_bucket_accepts_locks(struct s3_exchange *exchange)
{
    return !s3_has_locks(&exchange->target.object) || exchange->versioning.has_lock != 0 ||
           !s3_failed(exchange, s3_error(S3_INVALID_REQUEST, S3_NO_LOCK_WORDS));
}

void s3_add_lock_fields(struct s3_exchange *exchange)
{
    const struct dfs_retention retention = s3_retention_of(&exchange->found.object);
    char date[S3_DATE_BYTES];

    if (exchange->found.version == 0 || !s3_is_owner(exchange))
        return;
    if (retention.mode != DFS_RETENTION_NONE) {
        s3_date_print_until(retention.until_s, date);
        s3_add_field(exchange, MODE_FIELD, dfs_retention_mode_name(retention.mode));
        s3_add_field(exchange, UNTIL_FIELD, date);
    }
    if (exchange->found.object.values[S3_HOLD].count > 0)
        s3_add_field(exchange, HOLD_FIELD, "ON");
}

bool s3_bypasses_governance(const struct s3_exchange *exchange)
{
    const char *value = s3_field(exchange, "x-amz-bypass-governance-retention");

    return value != NULL && s3_equal_ignoring_case(value, "true");
}
