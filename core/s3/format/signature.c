#include "core/s3/format/signature.h"

#include "core/base/assert.h"
#include "core/base/hex.h"
#include "core/base/mac.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ALGORITHM "AWS4-HMAC-SHA256"
#define SKEW_S 900
#define EXPIRES_S_MAX 604800
#define DAY_DIGITS 8
#define SHA1_BYTES 20

static bool copy_part(char *ret_text, size_t room, const char *at, size_t count)
{
    if (count == 0 || count >= room)
        return false;
    memset(ret_text, 0, room);
    memcpy(ret_text, at, count);
    return true;
}

/* Parsing ---------------------------------------------------------------------------------------------------------- */

/* KEY/DATE/REGION/s3/aws4_request. Any region is accepted, also an empty one. */
static bool read_credential(const char *at, size_t count, struct s3_signature *signature)
{
    const char *slash = memchr(at, '/', count);

    if (slash == NULL || !copy_part(signature->key, sizeof signature->key, at, (size_t)(slash - at)) ||
        !copy_part(signature->scope, sizeof signature->scope, slash + 1, count - (size_t)(slash - at) - 1) ||
        strspn(signature->scope, "0123456789") != DAY_DIGITS || signature->scope[DAY_DIGITS] != '/')
        return false;
    const char *service = strchr(signature->scope + DAY_DIGITS + 1, '/');

    return service != NULL && strcmp(service, "/s3/aws4_request") == 0;
}

static bool read_authorization(const char *list, struct s3_signature *signature)
{
    const char *item;
    size_t count;

    while (s3_list_next(&list, ',', &item, &count)) {
        const char *equals = memchr(item, '=', count);
        const size_t bytes = equals != NULL ? count - (size_t)(equals + 1 - item) : 0;

        if (bytes == 0)
            return false;
        if (s3_starts_with(item, "SignedHeaders=")) {
            signature->headers = equals + 1;
            signature->headers_bytes = bytes;
        } else if (s3_starts_with(item, "Credential=")) {
            if (!read_credential(equals + 1, bytes, signature))
                return false;
        } else if (!s3_starts_with(item, "Signature=") ||
                   !copy_part(signature->value, sizeof signature->value, equals + 1, bytes)) {
            return false;
        }
    }
    return signature->key[0] != '\0' && signature->headers != NULL && signature->value[0] != '\0';
}

/* Copies the next name of the signed headers. false: there is none. */
static bool next_signed(const struct s3_signature *signature, size_t *at, char ret_name[DFS_S3_HEAD_BYTES_MAX])
{
    size_t count = 0;

    for (; *at < signature->headers_bytes && signature->headers[*at] != ';'; ++*at)
        ret_name[count++] = signature->headers[*at];
    ret_name[count] = '\0';
    return (*at)++ <= signature->headers_bytes;
}

/* Also requires ascending names, so that repeating one cannot multiply the work. */
static struct s3_error check_coverage(const struct s3_head *head, const struct s3_signature *signature)
{
    char names[2][DFS_S3_HEAD_BYTES_MAX];
    size_t required = 1;
    size_t count = 0;
    size_t at = 0;

    for (size_t i = 0; i < head->fields_count; i++)
        required +=
            s3_starts_with(head->fields[i].name, "x-amz-") && strcmp(head->fields[i].name, "x-amz-content-sha256") != 0;
    for (; next_signed(signature, &at, names[count % 2]); count++) {
        const char *name = names[count % 2];

        if (count == S3_FIELDS_MAX || (count > 0 && strcmp(names[(count + 1) % 2], name) >= 0))
            return s3_error(S3_BAD_AUTHORIZATION, "SignedHeaders must list distinct names in ascending order.");
        required -= s3_head_field(head, name) != NULL && strcmp(name, "x-amz-content-sha256") != 0 &&
                    (s3_starts_with(name, "x-amz-") || strcmp(name, "host") == 0);
    }
    return required == 0 ? S3_FINE : s3_error(S3_ACCESS_DENIED, "Host and all x-amz- headers must be signed.");
}

bool s3_signature_lacks_header(const struct s3_signature *signature, const struct s3_head *head,
                               char ret_name[DFS_S3_HEAD_BYTES_MAX])
{
    for (size_t at = 0; signature->headers != NULL && next_signed(signature, &at, ret_name);) {
        if (s3_head_field(head, ret_name) == NULL)
            return true;
    }
    return false;
}

/* KEY:SIGNATURE */
static bool read_authorization_v2(const char *text, struct s3_signature *signature)
{
    const char *colon = strrchr(text, ':');

    return colon != NULL && copy_part(signature->key, sizeof signature->key, text, (size_t)(colon - text)) &&
           copy_part(signature->value, sizeof signature->value, colon + 1, strlen(colon + 1));
}

static bool read_date(const char *text, struct s3_signature *signature, uint64_t *ret_time_s)
{
    if (text == NULL || !s3_date_parse(text, ret_time_s))
        return false;
    s3_date_print_compact(*ret_time_s, signature->date);
    return true;
}

static struct s3_error parse_header(const struct s3_head *head, const char *authorization, uint64_t now_s,
                                    struct s3_signature *signature)
{
    const char *date = s3_head_field(head, "x-amz-date");
    const bool is_v2 = s3_starts_with(authorization, "AWS ");
    uint64_t time_s;

    signature->kind = is_v2 ? S3_HEADER_V2 : S3_HEADER_V4;
    if (!is_v2 && !s3_starts_with(authorization, ALGORITHM " "))
        return s3_error(S3_INVALID_REQUEST, "Please use AWS4-HMAC-SHA256, that is, signature version 4.");
    if (is_v2 ? !read_authorization_v2(authorization + strlen("AWS "), signature)
              : !read_authorization(authorization + sizeof ALGORITHM, signature))
        return s3_error(S3_BAD_AUTHORIZATION, NULL);
    if (!read_date(date != NULL ? date : s3_head_field(head, "date"), signature, &time_s))
        return s3_error(S3_ACCESS_DENIED, "A signed request needs a valid Date or x-amz-date header.");
    if (time_s > now_s + SKEW_S || now_s > time_s + SKEW_S)
        return s3_error(S3_SKEWED, NULL);
    if (is_v2)
        return S3_FINE;
    if (memcmp(signature->date, signature->scope, DAY_DIGITS) != 0)
        return s3_error(S3_BAD_AUTHORIZATION, "The date of the credential is not that of the request.");
    if (s3_head_field(head, "x-amz-content-sha256") == NULL && head->length != 0)
        return s3_error(S3_INVALID_REQUEST, "The header x-amz-content-sha256 is missing; it may be UNSIGNED-PAYLOAD.");
    return check_coverage(head, signature);
}

static const char *parameter_or_empty(const struct s3_head *head, const char *name)
{
    const char *value = s3_head_parameter(head, name);

    return value != NULL ? value : "";
}

static struct s3_error expired(void)
{
    return s3_error(S3_ACCESS_DENIED, "Request has expired"); /* clients look for this text */
}

/* A URL may fix the digest of the body. These headers need no signature, and would take precedence. */
static bool overrides_digest(const struct s3_head *head)
{
    static const char *const names[] = {"x-amz-content-sha256", "content-md5"};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        const char *value = s3_head_field(head, names[i]);

        for (size_t k = 0; value != NULL && k < head->parameters_count; k++) {
            const struct dfs_s3_field *parameter = &head->parameters[k];

            if (s3_equal_ignoring_case(parameter->name, names[i]) && strcmp(parameter->value, value) != 0 &&
                strcmp(parameter->value, "UNSIGNED-PAYLOAD") != 0)
                return true;
        }
    }
    return false;
}

static struct s3_error parse_query(const struct s3_head *head, uint64_t now_s, struct s3_signature *signature)
{
    const char *credential = parameter_or_empty(head, "X-Amz-Credential");
    const char *value = parameter_or_empty(head, "X-Amz-Signature");
    const char *expires = parameter_or_empty(head, "X-Amz-Expires");
    uint64_t expires_s;
    uint64_t time_s;

    signature->kind = S3_QUERY_V4;
    signature->headers = parameter_or_empty(head, "X-Amz-SignedHeaders");
    signature->headers_bytes = strlen(signature->headers);
    if (expires[0] == '-')
        return expired();
    if (strcmp(parameter_or_empty(head, "X-Amz-Algorithm"), ALGORITHM) != 0 ||
        !read_credential(credential, strlen(credential), signature) ||
        !copy_part(signature->value, sizeof signature->value, value, strlen(value)) ||
        !read_date(s3_head_parameter(head, "X-Amz-Date"), signature, &time_s) ||
        memcmp(signature->date, signature->scope, DAY_DIGITS) != 0 || !s3_number_parse(expires, &expires_s))
        return s3_error(S3_BAD_PRESIGNED, NULL);
    if (expires_s > EXPIRES_S_MAX)
        return s3_error(S3_BAD_PRESIGNED, "X-Amz-Expires must not exceed 604800 seconds, which is a week.");
    if (time_s > now_s + SKEW_S)
        return s3_error(S3_ACCESS_DENIED, "The URL is not valid yet.");
    if (overrides_digest(head))
        return s3_error(S3_ACCESS_DENIED, "A header contradicts the digest that the URL has signed.");
    return now_s > time_s + expires_s || expires_s == 0 ? expired() : check_coverage(head, signature);
}

static struct s3_error parse_query_v2(const struct s3_head *head, uint64_t now_s, struct s3_signature *signature)
{
    const char *key = parameter_or_empty(head, "AWSAccessKeyId");
    const char *value = parameter_or_empty(head, "Signature");
    uint64_t expires_s;

    signature->kind = S3_QUERY_V2;
    if (!copy_part(signature->key, sizeof signature->key, key, strlen(key)) ||
        !copy_part(signature->value, sizeof signature->value, value, strlen(value)) ||
        !s3_number_parse(parameter_or_empty(head, "Expires"), &expires_s))
        return s3_error(S3_ACCESS_DENIED, "A presigned URL needs AWSAccessKeyId, Expires and Signature.");
    return now_s > expires_s ? expired() : S3_FINE;
}

/* The ID is sent to the auth server, in a field that must be UTF-8. */
static struct s3_error check_key(const char *key)
{
    for (const char *at = key; *at != '\0'; at++) {
        if ((uint8_t)*at <= ' ' || (uint8_t)*at > '~')
            return s3_error(S3_UNKNOWN_KEY, NULL);
    }
    return S3_FINE;
}

struct s3_error s3_signature_parse(const struct s3_head *head, uint64_t now_s, struct s3_signature *ret_signature)
{
    const char *authorization = s3_head_field(head, "authorization");
    const bool has_v4 = s3_head_parameter(head, "X-Amz-Algorithm") != NULL;
    const bool has_v2 = s3_head_parameter(head, "AWSAccessKeyId") != NULL;

    *ret_signature = (struct s3_signature){.kind = S3_UNSIGNED};
    if ((authorization != NULL) + has_v4 + has_v2 > 1)
        return s3_error(S3_INVALID_ARGUMENT, "Sign the request in only one way: by a header or by the URL.");
    const struct s3_error error = authorization != NULL ? parse_header(head, authorization, now_s, ret_signature)
                                  : has_v4              ? parse_query(head, now_s, ret_signature)
                                  : has_v2              ? parse_query_v2(head, now_s, ret_signature)
                                                        : S3_FINE;

    return error.code != S3_OK ? error : check_key(ret_signature->key);
}

struct s3_error s3_signature_parse_form(const struct s3_form *form, struct s3_signature *ret_signature)
{
    const char *credential = s3_form_value(form, "x-amz-credential");
    const char *key = credential != NULL ? credential : s3_form_value(form, "awsaccesskeyid");
    const char *value = s3_form_value(form, credential != NULL ? "x-amz-signature" : "signature");

    *ret_signature = (struct s3_signature){.kind = S3_UNSIGNED, .policy = s3_form_value(form, "policy")};
    if (key == NULL && value == NULL && ret_signature->policy == NULL)
        return S3_FINE;
    ret_signature->kind = credential != NULL ? S3_FORM_V4 : S3_FORM_V2;
    if (key == NULL || value == NULL || ret_signature->policy == NULL)
        return s3_error(S3_INVALID_ARGUMENT,
                        "The fields policy, x-amz-credential and x-amz-signature must precede the file.");
    if (credential != NULL && !read_credential(key, strlen(key), ret_signature))
        return s3_error(S3_INVALID_ARGUMENT, "x-amz-credential must be KEY/DATE/REGION/s3/aws4_request.");
    if (credential == NULL && !copy_part(ret_signature->key, sizeof ret_signature->key, key, strlen(key)))
        return s3_error(S3_UNKNOWN_KEY, NULL);
    if (!copy_part(ret_signature->value, sizeof ret_signature->value, value, strlen(value)))
        return s3_error(S3_BAD_SIGNATURE, NULL);
    return check_key(ret_signature->key);
}

/* Version 4 -------------------------------------------------------------------------------------------------------- */

static void hmac(const char *digest, const void *key, size_t key_bytes, const char *bytes, size_t count,
                 uint8_t ret_mac[S3_SHA256_BYTES])
{
    const unsigned char *made = EVP_Q_mac(NULL, "HMAC", NULL, digest, NULL, key, key_bytes, (const uint8_t *)bytes,
                                          count, ret_mac, S3_SHA256_BYTES, NULL);

    DFS_ASSERT(made != NULL);
}

static bool is_same(const char *calculated, const char *claimed)
{
    return strlen(claimed) == strlen(calculated) && CRYPTO_memcmp(calculated, claimed, strlen(calculated)) == 0;
}

static void derive(const char *secret, const char *scope, struct s3_signing_key *ret_key)
{
    char key[sizeof "AWS4" + DFS_ACCESS_KEY_BYTES_MAX] = "AWS4";
    size_t key_bytes = strlen(key) + strlen(secret);

    DFS_ASSERT(key_bytes < sizeof key);
    strcat(key, secret);
    for (const char *at = scope;; at++) {
        const size_t count = strcspn(at, "/");

        hmac("SHA256", key, key_bytes, at, count, ret_key->bytes);
        key_bytes = sizeof ret_key->bytes;
        memcpy(key, ret_key->bytes, key_bytes);
        at += count;
        if (*at == '\0')
            break;
    }
    dfs_wipe(key, sizeof key);
    strcpy(ret_key->scope, scope);
}

static bool signs_text(const struct s3_signing_key *key, const char *text, const char *claimed)
{
    uint8_t mac[S3_SHA256_BYTES];
    char digits[S3_SIGNATURE_BYTES];

    hmac("SHA256", key->bytes, sizeof key->bytes, text, strlen(text), mac);
    dfs_hex_encode(mac, sizeof mac, digits);
    return is_same(digits, claimed);
}

/* The string to sign consists of the algorithm, the date, the scope, `middle` and the digest. */
static bool signs(const struct s3_signing_key *key, const char *algorithm, const char *date, const char *middle,
                  const uint8_t digest[S3_SHA256_BYTES], const char *claimed)
{
    const char *const lines[] = {algorithm, "\n", date, "\n", key->scope, "\n", middle};
    struct s3_text text = {0};
    char digits[S3_SIGNATURE_BYTES];

    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++)
        s3_text_add(&text, lines[i]);
    dfs_hex_encode(digest, S3_SHA256_BYTES, digits);
    s3_text_add(&text, digits);
    const bool is_valid = signs_text(key, text.at, claimed);

    s3_text_close(&text);
    return is_valid;
}

static int by_name(const void *a, const void *b)
{
    const struct dfs_s3_field *first = a;
    const struct dfs_s3_field *second = b;
    const int order = strcmp(first->name, second->name);

    return order != 0 ? order : strcmp(first->value, second->value);
}

static void add_canonical_query(struct s3_text *text, const struct s3_head *head)
{
    struct dfs_s3_field sorted[S3_FIELDS_MAX];
    struct s3_text encoded = {0};
    size_t count = 0;

    for (size_t i = 0; i < head->parameters_count; i++) {
        s3_text_add_percent(&encoded, head->parameters[i].name, false);
        s3_text_add_bytes(&encoded, "", 1);
        s3_text_add_percent(&encoded, head->parameters[i].value, false);
        s3_text_add_bytes(&encoded, "", 1);
    }
    const char *name = encoded.at;

    for (size_t i = 0; i < head->parameters_count; i++) {
        const char *value = name + strlen(name) + 1;

        if (strcmp(name, "X-Amz-Signature") != 0)
            sorted[count++] = (struct dfs_s3_field){name, value};
        name = value + strlen(value) + 1;
    }
    qsort(sorted, count, sizeof sorted[0], by_name);
    for (size_t i = 0; i < count; i++) {
        s3_text_add(text, i > 0 ? "&" : "");
        s3_text_add(text, sorted[i].name);
        s3_text_add(text, "=");
        s3_text_add(text, sorted[i].value);
    }
    s3_text_close(&encoded);
}

static void add_canonical_headers(struct s3_text *text, const struct s3_signature *signature,
                                  const struct s3_head *head)
{
    char name[DFS_S3_HEAD_BYTES_MAX];

    for (size_t at = 0; next_signed(signature, &at, name);) {
        const char *value = s3_head_field(head, name);

        s3_text_add(text, name);
        s3_text_add(text, ":");
        while (value != NULL && *value != '\0') { /* a run of spaces counts as one */
            const size_t word = strcspn(value, " \t");
            const size_t gap = strspn(value + word, " \t");

            s3_text_add_bytes(text, value, word);
            s3_text_add(text, gap > 0 ? " " : "");
            value += word + gap;
        }
        s3_text_add(text, "\n");
    }
    s3_text_add(text, "\n");
    s3_text_add_bytes(text, signature->headers, signature->headers_bytes);
}

static const char *payload_of(const struct s3_signature *signature, const struct s3_head *head)
{
    const char *hash = signature->kind == S3_HEADER_V4 ? s3_head_field(head, "x-amz-content-sha256")
                                                       : s3_head_parameter(head, "X-Amz-Content-Sha256");

    return hash != NULL ? hash : signature->kind == S3_HEADER_V4 ? S3_EMPTY_SHA256 : "UNSIGNED-PAYLOAD";
}

static bool is_valid_v4(const struct s3_signature *signature, const struct s3_head *head, const char *path,
                        const struct s3_signing_key *key)
{
    struct s3_text text = {0};
    uint8_t digest[S3_SHA256_BYTES];

    s3_text_add(&text, head->method);
    s3_text_add(&text, "\n");
    s3_text_add(&text, path);
    s3_text_add(&text, "\n");
    add_canonical_query(&text, head);
    s3_text_add(&text, "\n");
    add_canonical_headers(&text, signature, head);
    s3_text_add(&text, "\n");
    s3_text_add(&text, payload_of(signature, head));
    dfs_sha256(text.at, text.count, digest);
    s3_text_close(&text);
    return signs(key, ALGORITHM, signature->date, "", digest, signature->value);
}

void s3_chain_init(struct s3_chain *chain, const struct s3_signature *signature, const struct s3_signing_key *key)
{
    chain->key = *key;
    strcpy(chain->date, signature->date);
    strcpy(chain->previous, signature->value);
}

bool s3_chain_accepts(struct s3_chain *chain, bool is_trailer, const uint8_t digest[S3_SHA256_BYTES],
                      const char *claimed)
{
    char middle[S3_SIGNATURE_BYTES + sizeof S3_EMPTY_SHA256 + 1];

    strcpy(middle, chain->previous);
    strcat(middle, is_trailer ? "\n" : "\n" S3_EMPTY_SHA256 "\n");
    if (!signs(&chain->key, is_trailer ? ALGORITHM "-TRAILER" : ALGORITHM "-PAYLOAD", chain->date, middle, digest,
               claimed))
        return false;
    strcpy(chain->previous, claimed);
    return true;
}

/* Version 2 -------------------------------------------------------------------------------------------------------- */

/* The parameters that clients sign. */
static const char subresources[] =
    "accelerate acl analytics cors defaultObjectAcl delete inventory lifecycle location logging metrics notification "
    "object-lock partNumber policy replication requestPayment response-cache-control response-content-disposition "
    "response-content-encoding response-content-language response-content-type response-expires restore select "
    "select-type storageClass tagging torrent uploadId uploads versionId versioning versions website";

bool s3_version_2_covers(const char *parameter)
{
    return s3_list_has(subresources, ' ', parameter);
}

static const char *field_or_parameter(const struct s3_head *head, const char *name)
{
    const char *value = s3_head_field(head, name);

    return value != NULL ? value : parameter_or_empty(head, name);
}

/* false: the URL has an x-amz- parameter in another case, which would become a header without being signed. */
static bool add_amz_headers(struct s3_text *text, const struct s3_head *head)
{
    struct dfs_s3_field sorted[S3_FIELDS_MAX];
    size_t count = 0;

    for (size_t i = 0; i < head->fields_count; i++) {
        if (s3_starts_with(head->fields[i].name, "x-amz-"))
            sorted[count++] = head->fields[i];
    }
    for (size_t i = 0; i < head->parameters_count; i++) {
        const char *name = head->parameters[i].name;

        if (s3_starts_with(name, "x-amz-") && s3_head_field(head, name) == NULL)
            sorted[count++] = head->parameters[i];
        if (s3_equal_ignoring_case(name, "cache-control")) /* version 2 does not sign that header either */
            continue;
        if (s3_parameter_is_field(name) && strpbrk(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") != NULL)
            return false;
    }
    qsort(sorted, count, sizeof sorted[0], by_name);
    for (size_t i = 0; i < count; i++)
        s3_text_format(text, "%s:%s\n", sorted[i].name, sorted[i].value);
    return true;
}

/* Values are signed without their escapes, so "a=1%26b" has the signature of "a=1&b". */
static bool hides_subresource(const char *value)
{
    char name[sizeof "response-content-disposition" + 1]; /* longer than all of them */

    for (const char *at = strchr(value, '&'); at != NULL; at = strchr(at + 1, '&')) {
        (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(at + 1, "=&"), at + 1);
        if (s3_version_2_covers(name))
            return true;
    }
    return false;
}

/* false: the signature could be that of other parameters. */
static bool add_subresources(struct s3_text *text, const struct s3_head *head)
{
    struct dfs_s3_field sorted[S3_FIELDS_MAX];
    size_t count = 0;

    for (size_t i = 0; i < head->parameters_count; i++) {
        if (!s3_version_2_covers(head->parameters[i].name))
            continue;
        if (hides_subresource(head->parameters[i].value))
            return false;
        sorted[count++] = head->parameters[i];
    }
    qsort(sorted, count, sizeof sorted[0], by_name);
    for (size_t i = 0; i < count; i++)
        s3_text_format(text, "%s%s%s%s", i == 0 ? "?" : "&", sorted[i].name, sorted[i].value[0] != '\0' ? "=" : "",
                       sorted[i].value);
    return true;
}

static bool signs_text_v2(const char *secret, const char *text, const char *claimed)
{
    uint8_t mac[S3_SHA256_BYTES];
    char calculated[S3_BASE64_BYTES(SHA1_BYTES)];

    hmac("SHA1", secret, strlen(secret), text, strlen(text), mac);
    s3_base64_print(mac, SHA1_BYTES, calculated);
    return is_same(calculated, claimed);
}

static const char *time_line(const struct s3_signature *signature, const struct s3_head *head)
{
    if (signature->kind == S3_QUERY_V2)
        return parameter_or_empty(head, "Expires");
    return s3_head_field(head, "x-amz-date") != NULL ? "" : s3_head_field(head, "date");
}

static bool is_valid_v2(const struct s3_signature *signature, const struct s3_head *head, const char *secret,
                        const char *after_path)
{
    struct s3_text text = {0};

    s3_text_format(&text, "%s\n%s\n%s\n%s\n", head->method, field_or_parameter(head, "content-md5"),
                   field_or_parameter(head, "content-type"), time_line(signature, head));
    const bool is_covered = add_amz_headers(&text, head);

    if (head->has_bucket_in_host)
        s3_text_format(&text, "/%s", head->bucket);
    s3_text_format(&text, "%s%s", head->raw_path, after_path);
    const bool is_valid =
        is_covered && add_subresources(&text, head) && signs_text_v2(secret, text.at, signature->value);

    s3_text_close(&text);
    return is_valid;
}

bool s3_signature_is_valid(const struct s3_signature *signature, const struct s3_head *head, const char *secret,
                           struct s3_signing_key *cached)
{
    struct s3_text path = {0};

    DFS_ASSERT(signature->kind != S3_UNSIGNED);
    if (signature->kind == S3_FORM_V2)
        return signs_text_v2(secret, signature->policy, signature->value);
    if (signature->kind == S3_QUERY_V2 || signature->kind == S3_HEADER_V2) /* boto3 signs /BUCKET as /BUCKET/ */
        return is_valid_v2(signature, head, secret, "") ||
               (head->key[0] == '\0' && strchr(head->raw_path + 1, '/') == NULL && !head->has_bucket_in_host &&
                is_valid_v2(signature, head, secret, "/"));
    if (strcmp(cached->scope, signature->scope) != 0)
        derive(secret, signature->scope, cached);
    if (signature->kind == S3_FORM_V4)
        return signs_text(cached, signature->policy, signature->value);
    /* Some clients sign the path as they send it, and not in its canonical encoding. Both name the same key. */
    s3_text_add_percent(&path, head->path, true);
    const bool is_valid =
        is_valid_v4(signature, head, path.at, cached) ||
        (strcmp(path.at, head->raw_path) != 0 && is_valid_v4(signature, head, head->raw_path, cached));

    s3_text_close(&path);
    return is_valid;
}
