/* rights.h - what a request may do with the account that access.h has chosen. */
#ifndef DFS_CORE_S3_OPERATIONS_RIGHTS_H
#define DFS_CORE_S3_OPERATIONS_RIGHTS_H

#include "core/s3/server/exchange.h"

/* Whether an account has signed the request, and needs no policy. No other may change versions or locks. */
bool s3_is_owner(const struct s3_exchange *exchange);

/* Whether both this policy and the gateway's configuration allow the action. */
bool s3_policy_permits(const struct s3_exchange *exchange, const struct s3_setting *setting, enum s3_action action,
                       const char *key);

/* For each key that a request touches besides its own. It holds for a request that needs no policy. */
struct s3_error s3_check_policy(const struct s3_exchange *exchange, enum s3_action action, const char *bucket,
                                const char *key);

/* For those who change settings, or delete them with their bucket. The route has checked write access. */
struct s3_error s3_check_whole_bucket(const struct s3_exchange *exchange);

/* Reads the public access block of the request's bucket with exchange->reader, as s3_settings_read does. */
void s3_read_block(struct s3_exchange *exchange,
                   void (*notify)(struct s3_reader *reader, const struct s3_reading *reading));
/* An error if that block has the flag, or cannot be read. */
struct s3_error s3_check_block(const struct s3_reading *reading, enum s3_block_flag flag);

#endif
