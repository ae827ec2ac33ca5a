#include "core/s3/operations/features.h"

#include "core/s3/format/checksum.h"

#include <string.h>

#define AMZ "x-amz-"

/* The beginnings of the headers that ask for something missing, without their prefix. Others are ignored: proxies add
 * their own, and some clients repeat those of a response. */
static const char *const missing[] = {"checksum-",
                                      "copy-source-server-side-encryption",
                                      "grant-",
                                      "if-match-",
                                      "mfa",
                                      "object-lock-event-",
                                      "rename-",
                                      "server-side-encryption",
                                      "website-redirect-location",
                                      "write-offset-bytes"};

/* Clients send these values by default, and ignoring them loses nothing. */
static const struct dfs_s3_field defaults[] = {
    {"storage-class", "STANDARD REDUCED_REDUNDANCY"},
    {"object-ownership", "BucketOwnerEnforced BucketOwnerPreferred ObjectWriter"},
    {"server-side-encryption-bucket-key-enabled", "false False"},
};

bool s3_field_is_supported(const struct dfs_s3_field *field, bool seals)
{
    if (!s3_starts_with(field->name, AMZ))
        return true;
    const char *name = field->name + strlen(AMZ);

    if (strcmp(name, "meta-snowball-auto-extract") == 0) /* MinIO's clients expect the archive to be unpacked */
        return strcmp(field->value, "true") != 0;
    if (s3_list_has("checksum-algorithm checksum-mode checksum-type", ' ', name) ||
        s3_algorithm_find(field->name) != S3_NO_ALGORITHM)
        return true;
    for (size_t i = 0; i < sizeof defaults / sizeof defaults[0]; i++) {
        if (strcmp(name, defaults[i].name) == 0)
            return field->value[0] == '\0' || s3_list_has(defaults[i].value, ' ', field->value);
    }
    for (size_t i = 0; i < sizeof missing / sizeof missing[0]; i++) {
        if (s3_starts_with(name, missing[i]))
            return seals && strcmp(name, "server-side-encryption") == 0 && strcmp(field->value, "AES256") == 0;
    }
    return true;
}

struct s3_error s3_check_access_fields(const struct s3_head *head, const char *account)
{
    static const char canned[] = "private public-read public-read-write authenticated-read aws-exec-read "
                                 "bucket-owner-read bucket-owner-full-control log-delivery-write";

    for (const struct dfs_s3_field *field = head->fields; field < head->fields + head->fields_count; field++) {
        if (field->value[0] == '\0')
            continue;
        if (strcmp(field->name, AMZ "acl") == 0 && !s3_list_has(canned, ' ', field->value))
            return s3_error(S3_INVALID_ARGUMENT, "x-amz-acl must name a canned ACL, such as private.");
        if (s3_list_has(AMZ "expected-bucket-owner " AMZ "source-expected-bucket-owner", ' ', field->name) &&
            strcmp(field->value, account) != 0)
            return s3_error(S3_ACCESS_DENIED, "The expected bucket owner must be the account of the access key.");
    }
    return S3_FINE;
}

bool s3_has_public_acl(const struct s3_head *head)
{
    const char *acl = s3_head_field(head, AMZ "acl");

    return acl != NULL && s3_list_has("public-read public-read-write authenticated-read", ' ', acl);
}

/* Amazon S3 ignores other names that begin with "x-". SDKs add x-id, and applications tag their requests that way. */
bool s3_parameter_is_general(const char *name)
{
    return s3_starts_with(name, "X-Amz-") || s3_starts_with(name, "x-") || s3_parameter_is_field(name) ||
           s3_list_has("AWSAccessKeyId Expires Signature", ' ', name);
}

bool s3_parameter_is_subresource(const char *name)
{
    return s3_list_has("acl attributes legal-hold restore retention select tagging torrent uploadId uploads", ' ',
                       name);
}
