#include "core/auth/token_jwt.h"

#include "core/auth/base64url.h"
#include "core/auth/jws.h"
#include "core/base/assert.h"
#include "core/base/mem.h"

#include <jansson.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <string.h>

/* base64url of a SHA-256, without padding (RFC 8705, section 3.1). */
#define THUMBPRINT_CHARS DFS_BASE64URL_CHARS(DFS_FINGERPRINT_BYTES)

/* The shortest possible token: a header, a dot, claims, a dot, and 86 characters of signature. */
#define TOKEN_BYTES_MIN 100

/* Empties the error queue of libcrypto: TLS in the same thread would take a leftover error for its own. */
static void forget_errors(void)
{
    ERR_clear_error();
}

bool dfs_jwt_key_is_public_p256(const char *pem, size_t count)
{
    char group[32] = "";
    size_t group_count = 0;

    if (count == 0 || count > DFS_PEM_BYTES_MAX || memchr(pem, '\0', count) != NULL)
        return false;
    BIO *bio = BIO_new_mem_buf(pem, (int)count);

    DFS_ASSERT(bio != NULL);
    EVP_PKEY *key = PEM_read_bio_PUBKEY(bio, NULL, NULL, NULL);
    const bool good = key != NULL && EVP_PKEY_is_a(key, "EC") == 1 &&
                      EVP_PKEY_get_group_name(key, group, sizeof group, &group_count) == 1 &&
                      strcmp(group, "prime256v1") == 0;

    EVP_PKEY_free(key);
    BIO_free(bio);
    forget_errors();
    return good;
}

bool dfs_jwt_is_plausible(const char *token, size_t count)
{
    unsigned dots = 0;

    if (count < TOKEN_BYTES_MIN || count > DFS_TOKEN_BYTES_MAX)
        return false;
    for (size_t i = 0; i < count; i++) {
        if (token[i] == '.')
            dots++;
        else if (!dfs_base64url_is_char(token[i]))
            return false;
    }
    return dots == 2;
}

/* The JSON before the next dot, to be released with json_decref. NULL: malformed; jansson's getters accept that. */
static json_t *part_new(const char *text)
{
    uint8_t bytes[DFS_TOKEN_BYTES_MAX];
    const size_t chars = strcspn(text, ".");

    if (chars > sizeof bytes || !dfs_base64url_decode(text, chars, bytes))
        return NULL;
    return json_loadb((const char *)bytes, chars * 3 / 4, 0, NULL);
}

static json_t *claims_new(const char *token)
{
    const char *dot = strchr(token, '.');

    return dot != NULL ? part_new(dot + 1) : NULL;
}

static bool text_member(const json_t *object, const char *name, char *ret_text, size_t room)
{
    const char *value = json_string_value(json_object_get(object, name));

    if (value == NULL || strlen(value) >= room)
        return false;
    memcpy(ret_text, value, strlen(value) + 1);
    return true;
}

static bool time_member(const json_t *object, const char *name, uint64_t *ret_seconds)
{
    const json_int_t value = json_integer_value(json_object_get(object, name));

    if (value <= 0)
        return false;
    *ret_seconds = (uint64_t)value;
    return true;
}

/* `cnf` has to be exactly {"x5t#S256":"..."}. */
static bool bearer_member(const json_t *claims, uint8_t ret_bearer[DFS_FINGERPRINT_BYTES])
{
    const json_t *cnf = json_object_get(claims, "cnf");
    char text[THUMBPRINT_CHARS + 1];

    return json_object_size(cnf) == 1 && text_member(cnf, "x5t#S256", text, sizeof text) &&
           strlen(text) == THUMBPRINT_CHARS && dfs_base64url_decode(text, THUMBPRINT_CHARS, ret_bearer);
}

bool dfs_jwt_header(const char *token, char ret_kid[DFS_KID_BYTES_MAX + 1])
{
    json_t *header = part_new(token);
    char alg[sizeof "ES256"];
    /* "crit" names extensions that a verifier must know (RFC 7515, 4.1.11). */
    const bool good = json_object_get(header, "crit") == NULL && text_member(header, "alg", alg, sizeof alg) &&
                      strcmp(alg, "ES256") == 0 && text_member(header, "kid", ret_kid, DFS_KID_BYTES_MAX + 1) &&
                      ret_kid[0] != '\0';

    json_decref(header);
    return good;
}

uint64_t dfs_jwt_life_s(const char *token)
{
    char kid[DFS_KID_BYTES_MAX + 1];
    uint64_t issued_s = 0;
    uint64_t expires_s = 0;

    if (!dfs_jwt_is_plausible(token, strlen(token)) || !dfs_jwt_header(token, kid))
        return 0;
    json_t *json = claims_new(token);
    const bool good =
        time_member(json, "iat", &issued_s) && time_member(json, "exp", &expires_s) && expires_s > issued_s;

    json_decref(json);
    return good ? expires_s - issued_s : 0;
}

enum dfs_status dfs_jwt_verify(const char *token, const char *public_pem, struct dfs_claims *ret_claims)
{
    const bool is_signed = dfs_jws_verify(token, public_pem);

    forget_errors();
    if (!is_signed)
        return DFS_TOKEN_INVALID;
    json_t *json = claims_new(token);
    const char *subject = json_object_get(json, "act") != NULL ? "account" : "sub";
    const bool good =
        text_member(json, "iss", ret_claims->issuer, sizeof ret_claims->issuer) &&
        text_member(json, "aud", ret_claims->audience, sizeof ret_claims->audience) &&
        text_member(json, subject, ret_claims->subject, sizeof ret_claims->subject) && ret_claims->subject[0] != '\0' &&
        text_member(json, "jti", ret_claims->id, sizeof ret_claims->id) &&
        text_member(json, "scope", ret_claims->scope, sizeof ret_claims->scope) &&
        time_member(json, "iat", &ret_claims->issued_s) && time_member(json, "nbf", &ret_claims->not_before_s) &&
        time_member(json, "exp", &ret_claims->expires_s) && bearer_member(json, ret_claims->bearer);

    json_decref(json);
    return good ? DFS_OK : DFS_TOKEN_INVALID;
}

bool dfs_jwt_has_actor(const char *token, size_t count)
{
    char text[DFS_TOKEN_BYTES_MAX + 1];

    (void)snprintf(text, sizeof text, "%.*s", (int)count, token);
    json_t *json = claims_new(text);
    const bool has_actor = json_object_get(json, "act") != NULL;

    json_decref(json);
    return has_actor;
}

/* Account names cannot contain ':', so `sub` alone never identifies this token as the account's own. */
static void add_actor(json_t *json, const char *account, const char *actor)
{
    char subject[DFS_USER_BYTES_MAX + 1];

    (void)snprintf(subject, sizeof subject, "s3:%.*s", (int)(sizeof subject - sizeof "s3:"), account);
    DFS_ASSERT(json_object_set_new(json, "sub", json_string(subject)) == 0);
    DFS_ASSERT(json_object_set_new(json, "account", json_string(account)) == 0);
    DFS_ASSERT(json_object_set_new(json, "act", json_pack("{s:s}", "sub", actor)) == 0);
}

/* To be freed with dfs_free. NULL: a text is not UTF-8. */
static char *claims_text(const struct dfs_claims *claims, const char *actor)
{
    char thumbprint[THUMBPRINT_CHARS + 1];

    dfs_base64url_encode(claims->bearer, DFS_FINGERPRINT_BYTES, thumbprint);
    json_t *json = json_pack("{s:s, s:s, s:s, s:s, s:s, s:I, s:I, s:I, s:{s:s}}", "iss", claims->issuer, "aud",
                             claims->audience, "sub", claims->subject, "jti", claims->id, "scope", claims->scope, "iat",
                             (json_int_t)claims->issued_s, "nbf", (json_int_t)claims->not_before_s, "exp",
                             (json_int_t)claims->expires_s, "cnf", "x5t#S256", thumbprint);

    if (json != NULL && actor != NULL)
        add_actor(json, claims->subject, actor);
    char *text = json_dumps(json, JSON_COMPACT); /* jansson's allocator is malloc */

    json_decref(json);
    return text;
}

enum dfs_status dfs_jwt_sign(const struct dfs_claims *claims, const char *kid, const char *private_pem,
                             char ret_token[DFS_TOKEN_BYTES_MAX + 1], size_t *ret_count)
{
    return dfs_jwt_sign_for(claims, NULL, kid, private_pem, ret_token, ret_count);
}

enum dfs_status dfs_jwt_sign_for(const struct dfs_claims *claims, const char *actor, const char *kid,
                                 const char *private_pem, char ret_token[DFS_TOKEN_BYTES_MAX + 1], size_t *ret_count)
{
    char *json = claims_text(claims, actor);
    char *text = json != NULL ? dfs_jws_sign(kid, json, private_pem) : NULL;

    dfs_free(json);
    forget_errors();
    if (text == NULL)
        return DFS_INTERNAL;
    const size_t count = strlen(text);

    if (count <= DFS_TOKEN_BYTES_MAX) {
        memcpy(ret_token, text, count + 1);
        *ret_count = count;
    }
    dfs_free(text);
    return count <= DFS_TOKEN_BYTES_MAX ? DFS_OK : DFS_TOO_LARGE;
}
