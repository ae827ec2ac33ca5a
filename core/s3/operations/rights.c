#include "core/s3/operations/rights.h"

#include <string.h>

bool s3_is_owner(const struct s3_exchange *exchange)
{
    return exchange->signature.kind != S3_UNSIGNED && exchange->policy == NULL;
}

bool s3_policy_permits(const struct s3_exchange *exchange, const struct s3_setting *setting, enum s3_action action,
                       const char *key)
{
    return (s3_public_actions(&exchange->s3->config) >> action & 1) != 0 &&
           s3_policy_allows(&setting->policy, action, key);
}

struct s3_error s3_check_policy(const struct s3_exchange *exchange, enum s3_action action, const char *bucket,
                                const char *key)
{
    const struct s3_setting *policy = exchange->policy;

    if (policy == NULL ||
        (strcmp(bucket, policy->name.bucket) == 0 && s3_policy_permits(exchange, policy, action, key)))
        return S3_FINE;
    return s3_error(S3_ACCESS_DENIED, "The policy of the request's bucket does not allow this.");
}

struct s3_error s3_check_whole_bucket(const struct s3_exchange *exchange)
{
    if (s3_account_may(exchange->account, 'r', exchange->place.path))
        return S3_FINE;
    return s3_error(S3_ACCESS_DENIED, "Settings and DeleteBucket need read access to the whole bucket.");
}

void s3_read_block(struct s3_exchange *exchange,
                   void (*notify)(struct s3_reader *reader, const struct s3_reading *reading))
{
    struct s3_setting_name name;

    if (s3_setting_name_init(&name, exchange->head.bucket, S3_ACCESS_BLOCK))
        s3_settings_read(exchange->s3->settings, &name, &exchange->reader, notify);
    else
        notify(&exchange->reader, &(struct s3_reading){.standing = S3_SETTING_ABSENT});
}

/* A block only takes rights away, so neither the loss of its author nor a damaged file lifts it. */
struct s3_error s3_check_block(const struct s3_reading *reading, enum s3_block_flag flag)
{
    if (reading->standing == S3_SETTING_UNAVAILABLE)
        return S3_SETTING_FAILURE;
    if (reading->standing == S3_SETTING_INVALID)
        return s3_error(S3_ACCESS_DENIED, "The bucket's public access block is invalid; store it again, or delete it.");
    if (reading->standing == S3_SETTING_ABSENT || reading->standing == S3_SETTING_ORPHANED ||
        (reading->setting->block & flag) == 0)
        return S3_FINE;
    return s3_error(S3_ACCESS_DENIED, "The bucket's public access block forbids this.");
}
