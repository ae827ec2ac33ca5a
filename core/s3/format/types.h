/* types.h - the content type of a file that was not stored through S3. */
#ifndef DFS_CORE_S3_FORMAT_TYPES_H
#define DFS_CORE_S3_FORMAT_TYPES_H

/* By the extension, in any case; application/octet-stream if that is unknown. All gateways must agree on the result,
 * so the host's list of types is not used. */
const char *s3_type_of_name(const char *name);

/* Whether a browser runs the scripts in a document of a type that s3_type_of_name has returned. */
bool s3_type_is_active(const char *type);

#endif
