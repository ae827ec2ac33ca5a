#include "core/s3/format/object.h"

#include "core/base/escape.h"
#include "core/base/hex.h"
#include "core/s3/format/types.h"

#include <stdio.h>

#define USER_PREFIX "x-amz-meta-"
#define USER_BYTES_MAX 2048
#define PARTS_BYTES_MAX 1024 /* leaves room for later tags */
#define EXTENSION_BYTES_MAX 16
#define TAG_KEY_MAX 128
#define TAG_VALUE_MAX 256
#define MD5_DIGITS (2 * (size_t)S3_MD5_BYTES)
#define EMPTY_MD5 "d41d8cd98f00b204e9800998ecf8427e"

static const char *const names[] = {"s3.etag",  "s3.checksum", "s3.headers",           DFS_PROPERTY_TAGS,
                                    "s3.parts", "s3.key",      DFS_PROPERTY_RETENTION, DFS_PROPERTY_HOLD};

const char *s3_property_name(enum s3_property property)
{
    return names[property];
}

void s3_object_close(struct s3_object *object)
{
    for (size_t i = 0; i < S3_PROPERTY_COUNT; i++)
        s3_text_close(&object->values[i]);
}

void s3_object_read(struct s3_object *object, const struct dfs_w_property *properties, uint32_t count)
{
    object->md5[0] = '\0';
    for (size_t i = 0; i < S3_PROPERTY_COUNT; i++) {
        s3_text_cut(&object->values[i], 0);
        for (uint32_t k = 0; k < count && object->values[i].count == 0; k++) {
            if (dfs_text_equal(properties[k].name, dfs_text_of(names[i])))
                s3_text_add_bytes(&object->values[i], properties[k].value.at, properties[k].value.count);
        }
    }
}

uint32_t s3_object_write(const struct s3_object *object, struct dfs_w_property ret_properties[S3_PROPERTY_COUNT])
{
    uint32_t count = 0;

    for (size_t i = 0; i < S3_PROPERTY_COUNT; i++) {
        if (object->values[i].count > 0)
            ret_properties[count++] = (struct dfs_w_property){dfs_text_of(names[i]), dfs_text_of(object->values[i].at)};
    }
    return count;
}

void s3_object_read_xattrs(struct s3_object *object, struct dfs_text xattrs)
{
    struct dfs_xattr xattr;

    s3_object_read(object, NULL, 0);
    if (!dfs_xattrs_find(xattrs, S3_XATTR, &xattr))
        return;
    const struct dfs_text value = {(const char *)xattr.value, (uint32_t)xattr.value_bytes};
    const char *feed = memchr(value.at, '\n', value.count);

    if (feed == NULL || memchr(value.at, '\0', value.count) != NULL || !dfs_text_is_utf8(value))
        return;
    s3_text_add_bytes(&object->values[S3_HEADERS], value.at, (size_t)(feed - value.at));
    s3_text_add_bytes(&object->values[S3_TAGS], feed + 1, (size_t)(value.at + value.count - feed - 1));
}

static_assert(DFS_PROPERTIES_BYTES_MAX <= DFS_XATTRS_BYTES_MAX, "a directory holds what a version holds");

bool s3_object_write_xattr(const struct s3_object *object, struct dfs_xattrs_text *ret_xattr)
{
    const bool has_value = object->values[S3_HEADERS].count + object->values[S3_TAGS].count > 0;
    struct s3_text value = {0};

    s3_text_format(&value, "%s\n%s", s3_object_get(object, S3_HEADERS), s3_object_get(object, S3_TAGS));
    const enum dfs_status status = dfs_xattr_encode(S3_XATTR, value.at, has_value ? value.count : 0, ret_xattr);

    DFS_ASSERT(status == DFS_OK);
    s3_text_close(&value);
    return has_value;
}

const char *s3_object_get(const struct s3_object *object, enum s3_property property)
{
    return s3_text_string(&object->values[property]);
}

void s3_object_set(struct s3_object *object, enum s3_property property, const char *value)
{
    s3_text_set(&object->values[property], value);
}

bool s3_object_fits(const struct s3_object *object, size_t more)
{
    size_t bytes = more;

    for (size_t i = 0; i < S3_PROPERTY_COUNT; i++)
        bytes += object->values[i].count > 0 ? strlen(names[i]) + object->values[i].count : 0;
    return bytes <= DFS_PROPERTIES_BYTES_MAX;
}

/* ETag and checksum ------------------------------------------------------------------------------------------------ */

static bool is_etag(const char *text)
{
    uint64_t parts;

    return strspn(text, "0123456789abcdef") == MD5_DIGITS &&
           (text[MD5_DIGITS] == '\0' || (text[MD5_DIGITS] == '-' && strlen(text) <= MD5_DIGITS + strlen("-10000") &&
                                         s3_number_parse(text + MD5_DIGITS + 1, &parts)));
}

void s3_object_etag(const struct s3_object *object, const struct dfs_w_item *item, char ret_etag[S3_ETAG_BYTES])
{
    const char *stored = s3_object_get(object, S3_ETAG);
    char digits[2 * DFS_ID_BYTES + 1];

    if (item->kind == DFS_KIND_FOLDER) {
        strcpy(ret_etag, "\"" EMPTY_MD5 "\"");
    } else if (is_etag(stored) || object->md5[0] != '\0') {
        (void)snprintf(ret_etag, S3_ETAG_BYTES, "\"%s\"", is_etag(stored) ? stored : object->md5);
    } else {
        dfs_hex_encode(item->file.bytes, DFS_ID_BYTES, digits);
        (void)snprintf(ret_etag, S3_ETAG_BYTES, "\"%s-1\"", digits);
    }
}

bool s3_object_has_etag(const struct s3_object *object)
{
    return is_etag(s3_object_get(object, S3_ETAG));
}

void s3_object_set_md5(struct s3_object *object, const uint8_t *md5)
{
    if (md5 != NULL)
        dfs_hex_encode(md5, S3_MD5_BYTES, object->md5);
    else
        strcpy(object->md5, EMPTY_MD5);
}

void s3_object_set_etag(struct s3_object *object, const uint8_t md5[S3_MD5_BYTES], uint32_t parts)
{
    char digits[MD5_DIGITS + 1];

    dfs_hex_encode(md5, S3_MD5_BYTES, digits);
    s3_object_set(object, S3_ETAG, digits);
    if (parts > 0)
        s3_text_format(&object->values[S3_ETAG], "-%u", parts);
}

struct s3_checksum s3_object_checksum(const struct s3_object *object)
{
    const char *stored = s3_object_get(object, S3_CHECKSUM);
    struct s3_checksum checksum;

    for (enum s3_algorithm i = S3_NO_ALGORITHM + 1; i < S3_MD5; i++) {
        const char *name = s3_algorithm_name(i);

        if (s3_starts_with(stored, name) && stored[strlen(name)] == ':' &&
            s3_checksum_parse(i, stored + strlen(name) + 1, &checksum))
            return checksum;
    }
    return (struct s3_checksum){0};
}

void s3_object_set_checksum(struct s3_object *object, const struct s3_checksum *checksum)
{
    char text[S3_CHECKSUM_BYTES];

    s3_text_cut(&object->values[S3_CHECKSUM], 0);
    if (checksum->algorithm == S3_NO_ALGORITHM)
        return;
    s3_checksum_print(checksum, text);
    s3_text_format(&object->values[S3_CHECKSUM], "%s:%s", s3_algorithm_name(checksum->algorithm), text);
}

/* Headers and tags ------------------------------------------------------------------------------------------------- */

/* Escapes as little as it can, because room is scarce. */
static void add_escaped(struct s3_text *list, const char *text)
{
    for (size_t left = strlen(text), length; left > 0; left -= length, text += length) {
        length = dfs_path_character((const uint8_t *)text, left);
        if (length > 0 && strchr("%&=+", *text) == NULL) {
            s3_text_add_bytes(list, text, length);
            continue;
        }
        s3_text_format(list, "%%%02X", (uint8_t)*text);
        length = 1;
    }
}

static void add_pair(struct s3_text *list, const char *name, const char *value)
{
    s3_text_add(list, list->count > 0 ? "&" : "");
    add_escaped(list, name);
    s3_text_add(list, "=");
    add_escaped(list, value);
}

void s3_pairs_init(struct s3_pairs *pairs, const char *list)
{
    pairs->rest = list;
}

/* false: it is malformed. */
static bool read_pair(struct s3_pairs *pairs)
{
    const size_t count = strcspn(pairs->rest, "&");

    DFS_ASSERT(count < sizeof pairs->item);
    memcpy(pairs->item, pairs->rest, count);
    pairs->item[count] = '\0';
    pairs->rest += count + (pairs->rest[count] == '&');
    char *value = pairs->item + strcspn(pairs->item, "=");

    if (*value == '=')
        *value++ = '\0';
    pairs->name = pairs->item;
    pairs->value = value;
    return s3_percent_decode(value, true) && s3_percent_decode(pairs->item, true);
}

bool s3_pairs_next(struct s3_pairs *pairs)
{
    while (*pairs->rest != '\0') {
        if (read_pair(pairs))
            return true;
    }
    return false;
}

bool s3_header_is_stored(const char *name)
{
    return s3_starts_with(name, USER_PREFIX) ||
           s3_list_has("cache-control content-disposition content-encoding content-language content-type expires", ' ',
                       name);
}

/* The header holds only an extension, so that nobody can pass off another type as a guess. */
const char *s3_object_guess_type(const struct s3_object *object, const char *key)
{
    struct s3_pairs pairs;

    for (s3_pairs_init(&pairs, s3_object_get(object, S3_HEADERS)); s3_pairs_next(&pairs);) {
        if (strcmp(pairs.name, S3_GUESSED_TYPE) == 0)
            return s3_type_of_name(pairs.value);
    }
    return s3_type_of_name(object->values[S3_ETAG].count > 0 ? "" : key);
}

void s3_object_keep_type(struct s3_object *object, const char *key)
{
    const char *dot = strrchr(key, '.');
    char name[EXTENSION_BYTES_MAX + 2];

    if (object->values[S3_ETAG].count > 0 || object->values[S3_HEADERS].count > 0)
        return;
    (void)snprintf(name, sizeof name, "x%s", dot != NULL && strlen(dot) <= EXTENSION_BYTES_MAX ? dot : "");
    add_pair(&object->values[S3_HEADERS], S3_GUESSED_TYPE, s3_type_of_name(key) == s3_type_of_name(name) ? name : "x");
}

/* aws-chunked describes the request, and not the object. */
static void add_codings(struct s3_text *headers, const char *codings)
{
    struct s3_text kept = {0};
    const char *item;
    size_t count;

    for (const char *at = codings; s3_list_next(&at, ',', &item, &count);) {
        if (count == strlen("aws-chunked") && s3_starts_with(item, "aws-chunked"))
            continue;
        s3_text_add(&kept, kept.count == 0 ? "" : item[-1] == ' ' ? ", " : ",");
        s3_text_add_bytes(&kept, item, count);
    }
    if (kept.count > 0)
        add_pair(headers, "content-encoding", kept.at);
    s3_text_close(&kept);
}

struct s3_error s3_object_take_headers(struct s3_object *object, const struct s3_head *head)
{
    struct s3_text *headers = &object->values[S3_HEADERS];
    size_t user_bytes = 0;

    s3_text_cut(headers, 0);
    for (const struct dfs_s3_field *field = head->fields; field < head->fields + head->fields_count; field++) {
        const bool is_user = s3_starts_with(field->name, USER_PREFIX);

        if (is_user)
            user_bytes += strlen(field->name) - strlen(USER_PREFIX) + strlen(field->value);
        if (strcmp(field->name, "content-encoding") == 0)
            add_codings(headers, field->value);
        else if (is_user || (s3_header_is_stored(field->name) && field->value[0] != '\0'))
            add_pair(headers, field->name, field->value);
    }
    return user_bytes <= USER_BYTES_MAX ? S3_FINE : s3_error(S3_METADATA_TOO_LARGE, NULL);
}

/* SIZE_MAX: it has a control character, or is not UTF-8. */
static size_t count_characters(const char *text)
{
    size_t count = 0;

    for (size_t left = strlen(text), length; left > 0; left -= length, text += length, count++) {
        if ((length = dfs_path_character((const uint8_t *)text, left)) == 0)
            return SIZE_MAX;
    }
    return count;
}

struct s3_error s3_tags_add(struct s3_text *tags, size_t count_max, const char *key, const char *value)
{
    struct s3_pairs pairs;
    size_t count = 0;

    if (key[0] == '\0' || count_characters(key) > TAG_KEY_MAX || count_characters(value) > TAG_VALUE_MAX)
        return s3_error(S3_INVALID_TAG, NULL);
    for (s3_pairs_init(&pairs, s3_text_string(tags)); s3_pairs_next(&pairs);) {
        if (strcmp(pairs.name, key) == 0 || ++count == count_max)
            return s3_error(S3_INVALID_TAG, NULL);
    }
    add_pair(tags, key, value);
    return S3_FINE;
}

struct s3_error s3_object_add_tag(struct s3_object *object, const char *key, const char *value)
{
    return s3_tags_add(&object->values[S3_TAGS], S3_TAGS_MAX, key, value);
}

struct s3_error s3_object_take_tags(struct s3_object *object, const struct s3_head *head)
{
    const char *list = s3_head_field(head, "x-amz-tagging");
    struct s3_error error = S3_FINE;
    struct s3_pairs pairs;

    s3_text_cut(&object->values[S3_TAGS], 0);
    for (s3_pairs_init(&pairs, list != NULL ? list : ""); *pairs.rest != '\0' && error.code == S3_OK;) {
        error = read_pair(&pairs) ? s3_object_add_tag(object, pairs.name, pairs.value)
                                  : s3_error(S3_INVALID_ARGUMENT, "x-amz-tagging must be encoded like a query.");
    }
    return error;
}

/* Parts ------------------------------------------------------------------------------------------------------------ */

void s3_object_set_parts(struct s3_object *object, const char *upload, const struct dfs_w_source *parts, uint32_t count)
{
    struct s3_text *text = &object->values[S3_PARTS];

    s3_object_set(object, S3_PARTS, upload);
    for (uint32_t first = 0, end = 0; first < count; first = end) {
        while (end < count && parts[end].length == parts[first].length)
            end++;
        s3_text_format(text, ",%llu*%u", (unsigned long long)parts[first].length, end - first);
    }
    if (text->count > PARTS_BYTES_MAX || !s3_object_fits(object, 0))
        s3_text_cut(text, strlen(upload));
}

bool s3_object_is_of_upload(const struct s3_object *object, const char *upload)
{
    const char *stored = s3_object_get(object, S3_PARTS);

    return strcspn(stored, ",") == strlen(upload) && s3_starts_with(stored, upload);
}

struct s3_error s3_object_find_part(const struct s3_object *object, uint64_t size, uint64_t number,
                                    struct s3_range *ret_range, uint32_t *ret_parts)
{
    const char *stored = s3_object_get(object, S3_PARTS);
    const char *at = stored + strcspn(stored, ",");
    uint64_t offset = 0;
    uint64_t parts = 0;

    *ret_range = (struct s3_range){0, size, size > 0};
    while (at != NULL && *at == ',') {
        uint64_t length = 0;
        uint64_t count = 0;

        at = s3_digits_parse(at + 1, &length);
        at = at != NULL && *at == '*' ? s3_digits_parse(at + 1, &count) : NULL;
        if (count == 0 || count > S3_PARTS_MAX - parts || length > (size - offset) / count)
            at = NULL;
        else if (number > parts && number <= parts + count)
            *ret_range = (struct s3_range){offset + (number - parts - 1) * length, length, length > 0};
        offset += length * count;
        parts += count;
    }
    *ret_parts = (uint32_t)parts;
    if (stored[0] != '\0' && (at == NULL || *at != '\0' || parts == 0 || offset != size))
        return s3_error(S3_NOT_IMPLEMENTED, "The sizes of this object's parts were not stored; use a Range header.");
    return number >= 1 && number <= (parts > 0 ? parts : 1) ? S3_FINE : s3_error(S3_INVALID_PART, "No such part.");
}
