/* The settings that no bucket has. Tools read them before they use a bucket, and some delete them. */
#include "core/s3/operations/lookup.h"
#include "core/s3/operations/operations.h"

/* The response is an error, or else a document. */
static const struct setting {
    const char *parameter;
    enum s3_code code;
    const char *root;
    const char *content;
} settings[] = {
    {"accelerate", S3_OK, "AccelerateConfiguration", ""},
    {"encryption", .code = S3_NO_ENCRYPTION},
    {"location", S3_OK, "LocationConstraint", ""},
    {"logging", S3_OK, "BucketLoggingStatus", ""},
    {"notification", S3_OK, "NotificationConfiguration", ""},
    {"ownershipControls", .code = S3_NO_OWNERSHIP},
    {"replication", .code = S3_NO_REPLICATION},
    {"requestPayment", S3_OK, "RequestPaymentConfiguration", "<Payer>BucketOwner</Payer>"},
    {"website", .code = S3_NO_WEBSITE},
};

static void respond_absent(struct s3_exchange *exchange)
{
    for (const struct setting *at = settings; at < settings + sizeof settings / sizeof settings[0]; at++) {
        if (s3_parameter(exchange, at->parameter) == NULL)
            continue;
        if (!s3_failed(exchange, s3_error(at->code, NULL))) {
            s3_text_add(s3_begin_xml(exchange, at->root), at->content);
            s3_respond_xml(exchange, at->root);
        }
        return;
    }
    dfs_unreachable("a route selects an unknown setting");
}

void s3_get_absent_setting(struct s3_exchange *exchange)
{
    s3_look_bucket(exchange, &exchange->place, respond_absent);
}

static void respond_deleted(struct s3_exchange *exchange)
{
    s3_respond(exchange, 204);
}

void s3_delete_absent_setting(struct s3_exchange *exchange)
{
    s3_look_bucket(exchange, &exchange->place, respond_deleted);
}
