/* error.h - the error codes of S3. */
#ifndef DFS_CORE_S3_FORMAT_ERROR_H
#define DFS_CORE_S3_FORMAT_ERROR_H

#include <stddef.h>
#include <stdint.h>

/* X(NAME, code, HTTP status, the message unless a more specific one is given) */
#define S3_ERROR_MAP(X) \
    X(OK, "", 200, "") \
    X(NOT_MODIFIED, "NotModified", 304, "The object has not changed.") \
    X(BAD_AUTHORIZATION, "AuthorizationHeaderMalformed", 400, "The Authorization header is malformed.") \
    X(BAD_DIGEST, "BadDigest", 400, "The body does not match its checksum.") \
    X(BAD_PRESIGNED, "AuthorizationQueryParametersError", 400, "The X-Amz- parameters of the URL are malformed.") \
    X(BAD_SHA256, "XAmzContentSHA256Mismatch", 400, "The body does not match x-amz-content-sha256.") \
    X(FORM_TOO_LARGE, "MaxPostPreDataLengthExceededError", 400, \
      "A form has at most 128 fields with 20 KiB in all. The file must be in the field \"file\".") \
    X(HEAD_TOO_LARGE, "RequestHeaderSectionTooLarge", 400, "The URL and headers exceed 16 KiB.") \
    X(INCOMPLETE_BODY, "IncompleteBody", 400, "The body is not as long as the request says.") \
    X(INVALID_ARGUMENT, "InvalidArgument", 400, "An argument is invalid.") \
    X(INVALID_BUCKET_NAME, "InvalidBucketName", 400, \
      "A bucket name has 3 to 63 lowercase letters, digits, dots and hyphens, and follows the rules for host names.") \
    X(INVALID_DIGEST, "InvalidDigest", 400, "Content-MD5 must be 16 bytes in base64.") \
    X(INVALID_FORM_POLICY, "InvalidPolicyDocument", 400, "The policy of the form is invalid.") \
    X(INVALID_PART, "InvalidPart", 400, "A part does not exist, or has another ETag or checksum.") \
    X(INVALID_PART_ORDER, "InvalidPartOrder", 400, "List the parts in ascending order, each once.") \
    X(INVALID_REQUEST, "InvalidRequest", 400, "The request is invalid.") \
    X(INVALID_RETENTION, "InvalidRetentionPeriod", 400, "A default retention lasts from 1 day to 100 years.") \
    X(INVALID_TAG, "InvalidTag", 400, \
      "Objects have up to 10 tags and buckets 50, with distinct keys of 1 to 128 characters and values up to 256.") \
    X(INVALID_TOKEN, "InvalidToken", 400, "This gateway has no session tokens; unset AWS_SESSION_TOKEN.") \
    X(INVALID_URI, "InvalidURI", 400, "The URL is malformed, or encodes a NUL.") \
    X(KEY_TOO_LONG, "KeyTooLongError", 400, "The gateway's root, the bucket and the key together exceed 1024 bytes.") \
    X(MALFORMED_FORM, "MalformedPOSTRequest", 400, "The body is not well-formed multipart/form-data.") \
    X(MALFORMED_POLICY, "MalformedPolicy", 400, "The policy is invalid.") \
    X(MALFORMED_XML, "MalformedXML", 400, "The XML is not well-formed, or is not what this request needs.") \
    X(METADATA_TOO_LARGE, "MetadataTooLarge", 400, \
      "An object has at most 2 KiB of user metadata, and 4 KiB of headers and tags in all.") \
    X(REQUEST_TIMEOUT, "RequestTimeout", 400, "The body stopped arriving.") \
    X(TOO_LARGE, "EntityTooLarge", 400, "The body is too large.") \
    X(TOO_SMALL, "EntityTooSmall", 400, "Each part but the last must have at least 5 MiB.") \
    X(ACCESS_DENIED, "AccessDenied", 403, "The scope of the key's account does not allow this.") \
    X(BAD_SIGNATURE, "SignatureDoesNotMatch", 403, "The signature is wrong; check the secret key.") \
    X(QUOTA_EXCEEDED, "QuotaExceeded", 403, "A quota is exceeded.") \
    X(SKEWED, "RequestTimeTooSkewed", 403, "The request's time and the gateway's differ by more than 15 minutes.") \
    X(UNKNOWN_KEY, "InvalidAccessKeyId", 403, "This gateway has no such access key; see dfs-auth access list.") \
    X(NO_BUCKET, "NoSuchBucket", 404, "The bucket does not exist.") \
    X(NO_KEY, "NoSuchKey", 404, "The key does not exist.") \
    X(NO_UPLOAD, "NoSuchUpload", 404, "The upload does not exist; it may have been completed or aborted.") \
    X(NO_VERSION, "NoSuchVersion", 404, "The version does not exist.") \
    X(NO_RETENTION, "NoSuchObjectLockConfiguration", 404, "The version has no such lock.") \
    X(NO_ACCESS_BLOCK, "NoSuchPublicAccessBlockConfiguration", 404, "The bucket has no public access block.") \
    X(NO_CORS, "NoSuchCORSConfiguration", 404, "The bucket has no CORS rules.") \
    X(NO_ENCRYPTION, "ServerSideEncryptionConfigurationNotFoundError", 404, "The bucket has no encryption rules.") \
    X(NO_LIFECYCLE, "NoSuchLifecycleConfiguration", 404, "The bucket has no lifecycle rules.") \
    X(NO_OBJECT_LOCK, "ObjectLockConfigurationNotFoundError", 404, "The bucket has no object lock.") \
    X(NO_OWNERSHIP, "OwnershipControlsNotFoundError", 404, "The bucket has no ownership controls.") \
    X(NO_POLICY, "NoSuchBucketPolicy", 404, "The bucket has no policy.") \
    X(NO_REPLICATION, "ReplicationConfigurationNotFoundError", 404, "The bucket has no replication rules.") \
    X(NO_TAGS, "NoSuchTagSet", 404, "The bucket has no tags.") \
    X(NO_WEBSITE, "NoSuchWebsiteConfiguration", 404, "The bucket has no website configuration.") \
    X(BAD_METHOD, "MethodNotAllowed", 405, "This method is not allowed here.") \
    X(BUCKET_NOT_EMPTY, "BucketNotEmpty", 409, "The bucket still has objects, versions, symbolic links or snapshots.") \
    X(INVALID_BUCKET_STATE, "InvalidBucketState", 409, "A bucket with an object lock must have versioning enabled.") \
    X(CONFLICT, "ConditionalRequestConflict", 409, "Another request has changed the object meanwhile; try again.") \
    X(NO_LENGTH, "MissingContentLength", 411, "The request needs a Content-Length header.") \
    X(PRECONDITION_FAILED, "PreconditionFailed", 412, "A condition of the request does not hold.") \
    X(INVALID_RANGE, "InvalidRange", 416, "The range lies beyond the end of the object.") \
    X(INTERNAL, "InternalError", 500, "The request failed; try again.") \
    X(NOT_IMPLEMENTED, "NotImplemented", 501, "This gateway does not support the request.") \
    X(SLOW_DOWN, "SlowDown", 503, "The gateway or its cluster is unavailable or overloaded; try again.") \
    X(STORAGE_FULL, "InsufficientStorage", 507, "The cluster is full.")

enum s3_code {
#define X(name, code, status, message) S3_##name,
    S3_ERROR_MAP(X)
#undef X
        S3_CODE_COUNT
};

/* An outcome. `message` is static, or lasts as long as what was examined; NULL: that of the code. */
struct s3_error {
    enum s3_code code;
    const char *message;
};

static inline struct s3_error s3_error(enum s3_code code, const char *message)
{
    return (struct s3_error){code, message};
}

#define S3_FINE s3_error(S3_OK, NULL)

const char *s3_code_name(enum s3_code code);
uint16_t s3_code_status(enum s3_code code);
const char *s3_error_message(struct s3_error error);

#endif
