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
