#include "core/s3/format/text.h"

#include "core/base/assert.h"
#include "core/base/escape.h"
#include "core/base/hex.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <openssl/evp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define FIRST_ROOM 256

static char *reserve(struct s3_text *text, size_t more)
{
    if (text->count + more >= text->room) {
        text->room = dfs_max(dfs_max(2 * text->room, FIRST_ROOM), text->count + more + 1);
        text->at = dfs_realloc_array(text->at, text->room, 1);
    }
    return text->at + text->count;
}

void s3_text_close(struct s3_text *text)
{
    dfs_free(text->at);
    *text = (struct s3_text){0};
}

void s3_text_cut(struct s3_text *text, size_t count)
{
    DFS_ASSERT(count <= text->count);
    text->count = count;
    if (text->at != NULL)
        text->at[count] = '\0';
}

const char *s3_text_string(const struct s3_text *text)
{
    return text->at != NULL ? text->at : "";
}

void s3_text_add_bytes(struct s3_text *text, const void *bytes, size_t count)
{
    char *end = reserve(text, count);

    if (count > 0)
        memcpy(end, bytes, count);
    end[count] = '\0';
    text->count += count;
}

void s3_text_add(struct s3_text *text, const char *string)
{
    s3_text_add_bytes(text, string, strlen(string));
}

void s3_text_set(struct s3_text *text, const char *string)
{
    s3_text_cut(text, 0);
    s3_text_add(text, string);
}

void s3_text_format(struct s3_text *text, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    const int count = vsnprintf(NULL, 0, format, arguments);

    va_end(arguments);
    DFS_ASSERT(count >= 0);
    va_start(arguments, format);
    (void)vsnprintf(reserve(text, (size_t)count), (size_t)count + 1, format, arguments);
    va_end(arguments);
    text->count += (size_t)count;
}

static bool is_unreserved(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '.' ||
           c == '_' || c == '~';
}

void s3_text_add_percent(struct s3_text *text, const char *string, bool keeps_slashes)
{
    static const char digits[] = "0123456789ABCDEF";
    char *end = reserve(text, 3 * strlen(string));

    for (const char *at = string; *at != '\0'; at++) {
        if (is_unreserved(*at) || (keeps_slashes && *at == '/')) {
            *end++ = *at;
            continue;
        }
        *end++ = '%';
        *end++ = digits[(uint8_t)*at >> 4];
        *end++ = digits[(uint8_t)*at & 15];
    }
    *end = '\0';
    text->count = (size_t)(end - text->at);
}

void s3_text_add_escape(struct s3_text *text, char control)
{
    const uint8_t escape[] = {0xf4, 0x8f, (uint8_t)(0xbc | control >> 6), (uint8_t)(0x80 | (control & 0x3f))};

    s3_text_add_bytes(text, escape, sizeof escape);
}

static const char *entity_of(char c)
{
    switch (c) {
    case '&':
        return "&amp;";
    case '<':
        return "&lt;";
    case '>':
        return "&gt;";
    case '"':
        return "&quot;";
    case '\t':
        return "&#x9;";
    case '\n':
        return "&#xA;";
    case '\r':
        return "&#xD;";
    case '\x7f':
        return "&#x7F;";
    default:
        return NULL;
    }
}

void s3_text_add_xml(struct s3_text *text, const char *string)
{
    const char *end = string + strlen(string);
    const char *plain = string;

    for (const char *at = string; at < end;) {
        const size_t length = dfs_path_character((const uint8_t *)at, (size_t)(end - at));
        const bool is_noncharacter = length == 3 && memcmp(at, "\xef\xbf", 2) == 0 && (uint8_t)at[2] >= 0xbe;
        const char *entity = entity_of(*at);

        if (entity == NULL && length > 0 && !is_noncharacter) {
            at += length;
            continue;
        }
        s3_text_add_bytes(text, plain, (size_t)(at - plain));
        if (entity == NULL && (uint8_t)*at < ' ')
            s3_text_add_escape(text, *at);
        else
            s3_text_add(text, entity != NULL ? entity : "\xef\xbf\xbd");
        at += dfs_max(length, 1);
        plain = at;
    }
    s3_text_add_bytes(text, plain, (size_t)(end - plain));
}

void s3_text_element(struct s3_text *text, const char *name, const char *value)
{
    s3_text_add(text, "<");
    s3_text_add(text, name);
    s3_text_add(text, ">");
    s3_text_add_xml(text, value);
    s3_text_add(text, "</");
    s3_text_add(text, name);
    s3_text_add(text, ">");
}

void s3_text_number_element(struct s3_text *text, const char *name, uint64_t value)
{
    char digits[24];

    (void)snprintf(digits, sizeof digits, "%llu", (unsigned long long)value);
    s3_text_element(text, name, digits);
}

bool s3_percent_decode(char *string, bool plus_is_space)
{
    uint8_t *end = (uint8_t *)string;

    for (const char *at = string; *at != '\0'; at++) {
        uint8_t byte = plus_is_space && *at == '+' ? ' ' : (uint8_t)*at;

        if (*at == '%') {
            if (!dfs_hex_decode(at + 1, 1, &byte) || byte == 0)
                return false;
            at += 2;
        }
        *end++ = byte;
    }
    *end = 0;
    return true;
}

void s3_base64_print(const uint8_t *bytes, size_t count, char *ret_string)
{
    (void)EVP_EncodeBlock((unsigned char *)ret_string, bytes, (int)count);
}

bool s3_base64_parse(const char *string, size_t count, uint8_t *ret_bytes)
{
    uint8_t padded[S3_BASE64_DECODED_MAX + 2] = {0};
    char again[S3_BASE64_BYTES(S3_BASE64_DECODED_MAX)];
    const size_t length = strlen(string);

    DFS_ASSERT(count <= S3_BASE64_DECODED_MAX);
    if (length + 1 != S3_BASE64_BYTES(count) || EVP_DecodeBlock(padded, (const unsigned char *)string, (int)length) < 0)
        return false;
    memcpy(ret_bytes, padded, count);
    s3_base64_print(padded, count, again); /* OpenSSL tolerates spaces and stray bits */
    return strcmp(again, string) == 0;
}

bool s3_text_add_from_base64(struct s3_text *text, const char *string)
{
    unsigned char *end = (unsigned char *)reserve(text, strlen(string));
    EVP_ENCODE_CTX *context = EVP_ENCODE_CTX_new();
    int count = 0;
    int rest = 0;

    DFS_ASSERT(context != NULL);
    EVP_DecodeInit(context);
    const bool is_valid =
        EVP_DecodeUpdate(context, end, &count, (const unsigned char *)string, (int)strlen(string)) >= 0 &&
        EVP_DecodeFinal(context, end + count, &rest) == 1;

    EVP_ENCODE_CTX_free(context);
    text->count += is_valid ? (size_t)(count + rest) : 0;
    text->at[text->count] = '\0';
    return is_valid;
}

const char *s3_digits_parse(const char *string, uint64_t *ret_value)
{
    const char *at = string;
    uint64_t value = 0;

    for (; *at >= '0' && *at <= '9'; at++)
        value = value > INT64_MAX / 10 ? INT64_MAX : dfs_min(value * 10 + (uint64_t)(*at - '0'), INT64_MAX);
    *ret_value = value;
    return at > string ? at : NULL;
}

bool s3_number_parse(const char *string, uint64_t *ret_value)
{
    const char *end = s3_digits_parse(string, ret_value);

    return end != NULL && *end == '\0';
}

bool s3_starts_with(const char *string, const char *prefix)
{
    return strncmp(string, prefix, strlen(prefix)) == 0;
}

static int lowercase_of(char c)
{
    return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c;
}

void s3_lowercase(char *string)
{
    for (char *at = string; *at != '\0'; at++)
        *at = (char)lowercase_of(*at);
}

bool s3_starts_ignoring_case(const char *string, const char *prefix)
{
    for (; *prefix != '\0' && lowercase_of(*string) == lowercase_of(*prefix); prefix++)
        string++;
    return *prefix == '\0';
}

bool s3_equal_ignoring_case(const char *a, const char *b)
{
    return s3_starts_ignoring_case(a, b) && a[strlen(b)] == '\0';
}

bool s3_list_next(const char **at, char separator, const char **ret_item, size_t *ret_count)
{
    const char *item = *at;

    while (*item == ' ' || *item == separator)
        item++;
    const char *end = strchr(item, separator);

    *at = end = end != NULL ? end : item + strlen(item);
    while (end > item && end[-1] == ' ')
        end--;
    *ret_item = item;
    *ret_count = (size_t)(end - item);
    return end > item;
}

bool s3_list_has(const char *list, char separator, const char *item)
{
    const size_t wanted = strlen(item);
    const char *found;
    size_t count;

    while (list != NULL && s3_list_next(&list, separator, &found, &count)) {
        if (count == wanted && memcmp(found, item, count) == 0)
            return true;
    }
    return false;
}
