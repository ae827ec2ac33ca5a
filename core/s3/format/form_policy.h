/* form_policy.h - checks the fields of a POST form against its policy, a JSON document in base64. */
#ifndef DFS_CORE_S3_FORMAT_FORM_POLICY_H
#define DFS_CORE_S3_FORMAT_FORM_POLICY_H

#include "core/s3/format/form.h"

struct s3_form_verdict {
    uint64_t bytes_min; /* of the file */
    uint64_t bytes_max;
    char message[256]; /* that an error points to */
};

/* The form must have a policy. Every condition must hold, and every field needs one. */
struct s3_error s3_form_policy_check(const struct s3_form *form, const char *bucket, uint64_t now_s,
                                     struct s3_form_verdict *ret_verdict);

#endif
