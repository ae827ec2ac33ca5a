#include "core/s3/format/head.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/s3/format/text.h"
#include "core/s3/format/names.h"

#include <stdio.h>
#include <string.h>

#define METHOD_BYTES_MAX 16

/* All texts lie in one allocation, after the two arrays. */
struct store {
    char *next;
    char *end;
};

static char *keep_bytes(struct store *store, const char *bytes, size_t count)
{
    char *copy = store->next;

    DFS_ASSERT(count < (size_t)(store->end - copy));
    memcpy(copy, bytes, count);
    copy[count] = '\0';
    store->next += count + 1;
    return copy;
}

static char *keep(struct store *store, const char *string)
{
    return keep_bytes(store, string, strlen(string));
}

static const char *find(const struct dfs_s3_field *fields, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (fields[i].name[0] == name[0] && strcmp(fields[i].name, name) == 0)
            return fields[i].value;
    }
    return NULL;
}

const char *s3_head_field(const struct s3_head *head, const char *name)
{
    return find(head->fields, head->fields_count, name);
}

const char *s3_head_parameter(const struct s3_head *head, const char *name)
{
    return find(head->parameters, head->parameters_count, name);
}

bool s3_field_name_is_valid(const char *name)
{
    for (const char *at = name; *at != '\0'; at++) {
        const bool is_letter = (*at >= 'a' && *at <= 'z') || (*at >= 'A' && *at <= 'Z');

        if (!is_letter && (*at < '0' || *at > '9') && strchr("-_.!#$%&'*+^`|~", *at) == NULL)
            return false;
    }
    return name[0] != '\0';
}

bool s3_field_value_is_valid(const char *value)
{
    for (const char *at = value; *at != '\0'; at++) {
        if (((uint8_t)*at < ' ' && *at != '\t') || *at == '\x7f')
            return false;
    }
    return true;
}

/* Fields ----------------------------------------------------------------------------------------------------------- */

static void keep_trimmed(struct store *store, const char *value)
{
    const char *first = value + strspn(value, " \t");
    size_t count = strlen(first);

    while (count > 0 && (first[count - 1] == ' ' || first[count - 1] == '\t'))
        count--;
    (void)keep_bytes(store, first, count);
}

static struct s3_error read_fields(const struct dfs_s3_head *raw, struct store *store, struct s3_head *head)
{
    bool is_joined[S3_FIELDS_MAX] = {false};

    /* Before any is kept, because an error response repeats the Origin. */
    for (size_t i = 0; i < raw->fields_count; i++) {
        if (!s3_field_name_is_valid(raw->fields[i].name) || !s3_field_value_is_valid(raw->fields[i].value))
            return s3_error(S3_INVALID_ARGUMENT, "A header has an invalid name, or a control character in its value.");
    }
    for (size_t i = 0; i < raw->fields_count; i++) {
        if (is_joined[i])
            continue;
        char *name = keep(store, raw->fields[i].name);

        s3_lowercase(name);
        head->fields[head->fields_count++] = (struct dfs_s3_field){name, store->next};
        keep_trimmed(store, raw->fields[i].value);
        for (size_t later = i + 1; later < raw->fields_count; later++) {
            if (!s3_equal_ignoring_case(name, raw->fields[later].name))
                continue;
            is_joined[later] = true;
            store->next[-1] = ',';
            keep_trimmed(store, raw->fields[later].value);
        }
    }
    return S3_FINE;
}

static struct s3_error read_length(struct s3_head *head)
{
    const char *length = s3_head_field(head, "content-length");
    const char *coding = s3_head_field(head, "transfer-encoding");

    if (coding != NULL && !s3_equal_ignoring_case(coding, "chunked"))
        return s3_error(S3_NOT_IMPLEMENTED, "The only supported Transfer-Encoding is chunked.");
    if (coding != NULL && length != NULL)
        return s3_error(S3_INVALID_REQUEST, "Send either Content-Length or Transfer-Encoding.");
    head->length = coding != NULL ? UINT64_MAX : 0;
    if (length != NULL && !s3_number_parse(length, &head->length))
        return s3_error(S3_INVALID_REQUEST, "Content-Length must be one number.");
    return S3_FINE;
}

/* The target ------------------------------------------------------------------------------------------------------- */

/* Links to objects collect parameters, such as v=1&v=2, that mean nothing to the gateway. */
static bool may_repeat(const struct s3_head *head, const char *name)
{
    return s3_list_has("GET HEAD", ' ', head->method) && head->key[0] != '\0' && !s3_parameter_is_field(name) &&
           !s3_starts_ignoring_case(name, "x-amz-") && !s3_starts_with(name, "response-") &&
           !s3_list_has("AWSAccessKeyId Expires Signature encoding-type max-parts part-number-marker partNumber "
                        "uploadId versionId",
                        ' ', name);
}

static struct s3_error read_query(const char *query, struct store *store, struct s3_head *head)
{
    const char *item;
    size_t count;

    while (s3_list_next(&query, '&', &item, &count)) {
        char *name = keep_bytes(store, item, count);
        char *value = name + strcspn(name, "=");

        if (*value == '=')
            *value++ = '\0';
        if (!s3_percent_decode(value, true) || !s3_percent_decode(name, true))
            return s3_error(S3_INVALID_URI, NULL);
        if (s3_head_parameter(head, name) != NULL && !may_repeat(head, name))
            return s3_error(S3_INVALID_ARGUMENT, "A parameter of the URL is repeated.");
        head->parameters[head->parameters_count++] = (struct dfs_s3_field){name, value};
    }
    return S3_FINE;
}

/* The length of BUCKET in the host BUCKET.DOMAIN; 0: it has another form. The longest domain counts. */
static size_t bucket_bytes_in(const char *host, const char *domains)
{
    const size_t host_bytes = strcspn(host, ":");
    size_t found = SIZE_MAX;
    const char *domain;
    size_t count;
    char lowercase[DFS_S3_HEAD_BYTES_MAX + 1];

    s3_lowercase(strcpy(lowercase, host));
    while (domains != NULL && s3_list_next(&domains, ' ', &domain, &count)) {
        if (count > host_bytes || memcmp(lowercase + host_bytes - count, domain, count) != 0)
            continue;
        if (count == host_bytes)
            return 0;
        if (host[host_bytes - count - 1] == '.' && host_bytes - count - 1 < found)
            found = host_bytes - count - 1;
    }
    return found == SIZE_MAX ? 0 : found;
}

/* A target in absolute form must name the host that the signature covers. */
static const char *without_origin(const char *target, const char *host)
{
    if (host == NULL || !(s3_starts_ignoring_case(target, "http://") || s3_starts_ignoring_case(target, "https://")))
        return target;
    const char *authority = strchr(target, '/') + 2;

    return s3_starts_ignoring_case(authority, host) ? authority + strlen(host) : target;
}

static struct s3_error read_target(const char *raw, const char *domains, struct store *store, struct s3_head *head)
{
    const char *host = s3_head_field(head, "host");
    const char *target = without_origin(raw, host);
    const size_t path_bytes = strcspn(target, "?");
    const size_t in_host = host != NULL ? bucket_bytes_in(host, domains) : 0;
    char *path = keep_bytes(store, target, path_bytes);

    if (target[0] != '/' || strchr(target, ' ') != NULL || !s3_field_value_is_valid(target) ||
        !s3_percent_decode(path, false))
        return s3_error(S3_INVALID_URI, NULL);
    head->raw_path = keep_bytes(store, target, path_bytes);
    head->path = path;
    head->has_bucket_in_host = in_host > 0;
    if (in_host > 0) {
        head->bucket = keep_bytes(store, host, in_host);
        head->key = path + 1;
    } else {
        const char *end = path + 1 + strcspn(path + 1, "/");

        head->bucket = keep_bytes(store, path + 1, (size_t)(end - path - 1));
        head->key = *end == '/' ? end + 1 : end;
    }
    head->key = s3_key_trim(head->key);
    return target[path_bytes] == '?' ? read_query(target + path_bytes + 1, store, head) : S3_FINE;
}

struct s3_error s3_head_parse(const struct dfs_s3_head *raw, const char *domains, struct s3_head *ret_head)
{
    size_t bytes = strlen(raw->target);
    size_t parameters = 1;

    for (const char *at = strchr(raw->target, '?'); at != NULL; at = strchr(at + 1, '&'))
        parameters++;
    for (size_t i = 0; i < raw->fields_count; i++)
        bytes += strlen(raw->fields[i].name) + strlen(raw->fields[i].value) + strlen(": \r\n");
    const bool fits = bytes <= DFS_S3_HEAD_BYTES_MAX && raw->fields_count + parameters <= S3_FIELDS_MAX;
    const size_t slots = fits ? raw->fields_count + 2 * parameters : 0; /* parameters may become fields too */
    const size_t texts = METHOD_BYTES_MAX + 1 + (fits ? 3 * (bytes + 1) : 0);
    struct dfs_s3_field *arrays = dfs_alloc(slots * sizeof *arrays + texts);
    struct store store = {(char *)(arrays + slots), (char *)(arrays + slots) + texts};

    *ret_head = (struct s3_head){.raw_path = "", .path = "", .bucket = "", .key = "", .memory = arrays};
    ret_head->method = keep_bytes(&store, raw->method, strnlen(raw->method, METHOD_BYTES_MAX));
    if (!fits)
        return s3_error(S3_HEAD_TOO_LARGE, bytes <= DFS_S3_HEAD_BYTES_MAX ? "The request has over 250 headers." : NULL);
    ret_head->parameters = arrays;
    ret_head->fields = arrays + parameters;
    struct s3_error error = read_fields(raw, &store, ret_head);

    if (error.code == S3_OK)
        error = read_length(ret_head);
    return error.code == S3_OK ? read_target(raw->target, domains, &store, ret_head) : error;
}

void s3_head_close(struct s3_head *head)
{
    dfs_free(head->memory);
    *head = (struct s3_head){0};
}

bool s3_parameter_is_field(const char *name)
{
    static const char signing[] = "x-amz-algorithm x-amz-credential x-amz-date x-amz-expires x-amz-signedheaders "
                                  "x-amz-signature";
    char start[sizeof "x-amz-signedheaders" + 1] = ""; /* longer than all of those */

    (void)snprintf(start, sizeof start, "%.*s", (int)sizeof start - 1, name);
    s3_lowercase(start);
    return (s3_starts_with(start, "x-amz-") && !s3_list_has(signing, ' ', start)) ||
           s3_list_has("cache-control content-md5 content-type", ' ', start);
}

/* The AWS SDK for JavaScript presigns an upload without its body, and adds the checksum of that empty body. */
static bool is_checksum_of_nothing(const struct dfs_s3_field *parameter)
{
    static const struct dfs_s3_field empty[] = {
        {"x-amz-checksum-crc32", "AAAAAA=="},
        {"x-amz-checksum-crc32c", "AAAAAA=="},
        {"x-amz-checksum-crc64nvme", "AAAAAAAAAAA="},
        {"x-amz-checksum-sha1", "2jmj7l5rSw0yVb/vlWAYkK/YBwk="},
        {"x-amz-checksum-sha256", "47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU="},
    };
    const char *value = find(empty, sizeof empty / sizeof empty[0], parameter->name);

    return value != NULL && strcmp(value, parameter->value) == 0;
}

struct s3_error s3_head_adopt_parameters(struct s3_head *head)
{
    for (size_t i = 0; i < head->parameters_count; i++) {
        const struct dfs_s3_field *parameter = &head->parameters[i];
        char *name = (char *)head->memory + (parameter->name - (const char *)head->memory);

        if (!s3_parameter_is_field(name))
            continue;
        if (!s3_field_name_is_valid(name) || !s3_field_value_is_valid(parameter->value))
            return s3_error(S3_INVALID_ARGUMENT, "A header in the URL has an invalid name or a control character.");
        s3_lowercase(name);
        if (s3_head_field(head, name) == NULL && !is_checksum_of_nothing(parameter))
            head->fields[head->fields_count++] = *parameter;
    }
    return S3_FINE;
}
