#include "core/s3/operations/walk.h"

#include "core/base/hex.h"
#include "core/base/minmax.h"
#include "core/base/utf8.h"
#include "core/s3/operations/page_etags.h"

#include <stdio.h>

#define LISTING_BYTES (1u << 20)

static void on_page(struct s3_exchange *exchange, const struct dfs_client_result *result);

static void ask(struct s3_exchange *exchange, bool skips_below)
{
    const struct s3_walk *walk = (const struct s3_walk *)exchange->work;
    struct dfs_w_note names[DFS_OBJECT_PROPERTIES_MAX];

    if (walk->seek != NULL && !walk->seek(exchange, &skips_below)) {
        walk->end(exchange);
        return;
    }
    struct dfs_m_list_objects list = {.prefix = dfs_text_of(walk->prefix),
                                      .after = dfs_text_of(walk->after),
                                      .skips_below = skips_below,
                                      .recursive = walk->is_recursive,
                                      .wants_created = walk->wants_created,
                                      .wants_versions = walk->wants_versions,
                                      .after_version = walk->after_version,
                                      .limit = (uint32_t)dfs_min(walk->limit, DFS_LIST_PAGE_MAX),
                                      .names = names};

    for (enum s3_property i = 0; i < S3_PROPERTY_COUNT; i++) {
        if ((walk->properties >> i & 1) != 0)
            names[list.names_count++].words = dfs_text_of(s3_property_name(i));
    }
    s3_ask(exchange, DFS_CLIENT_LIST_OBJECTS, &list, on_page);
}

/* `etags` may be NULL. */
static void visit_page(struct s3_exchange *exchange, const struct dfs_m_objects_page *page,
                       const struct s3_page_etags *etags)
{
    struct s3_walk *walk = (struct s3_walk *)exchange->work;
    struct s3_found *found = &exchange->found;
    bool wants_more = true;

    walk->skipped_bytes = 0;
    for (uint32_t i = 0; i < page->objects_count && wants_more; i++) {
        const struct dfs_w_object *object = &page->objects[i];

        found->item = object->item;
        found->version = i < page->versions_count ? page->versions[i].value : 0;
        s3_object_read(&found->object, object->properties, object->properties_count);
        if (etags != NULL)
            s3_page_etags_apply(etags, i, &found->object);
        s3_object_etag(&found->object, &found->item, found->etag);
        walk->skipped_bytes = 0;
        wants_more = walk->visit(exchange, object->item.name.at);
    }
    found->item.name = found->item.target = dfs_text_of("");
    found->version = 0;
    if (exchange->response.is_complete)
        return;
    if (!wants_more || page->more == 0) {
        walk->end(exchange);
        return;
    }
    const bool skips =
        walk->skipped_bytes > 0 &&
        strncmp(page->next.at, page->objects[page->objects_count - 1].item.name.at, walk->skipped_bytes) == 0;

    strcpy(walk->after, page->next.at);
    walk->after_version = page->next_version;
    if (skips)
        walk->after[walk->skipped_bytes] = '\0';
    ask(exchange, skips);
}

static void on_etags(struct s3_exchange *exchange)
{
    struct s3_walk *walk = (struct s3_walk *)exchange->work;
    struct s3_page_etags *etags = walk->etags;

    walk->etags = NULL; /* the visit may stop the exchange */
    visit_page(exchange, s3_page_etags_page(etags), etags);
    s3_page_etags_free(etags);
}

static void on_page(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    struct s3_walk *walk = (struct s3_walk *)exchange->work;

    if (result->status != DFS_OK) {
        s3_fail(exchange, s3_error_of(exchange, result));
    } else if (walk->wants_md5) {
        walk->etags = s3_page_etags_new(exchange, result->message);
        s3_page_etags_read(walk->etags, on_etags);
    } else {
        visit_page(exchange, result->message, NULL);
    }
}

void s3_walk_stop(struct s3_exchange *exchange)
{
    struct s3_walk *walk = (struct s3_walk *)exchange->work;

    s3_page_etags_free(walk->etags);
    walk->etags = NULL;
}

void s3_walk_start(struct s3_exchange *exchange)
{
    ask(exchange, false);
}

void s3_walk_after(struct s3_walk *walk, const char *directory, const char *name)
{
    const size_t first = strlen(directory);
    size_t count = dfs_min(strlen(name), sizeof walk->after - 1 - first);

    while (count > 0 && dfs_utf8_continues(name[count]))
        count--;
    memcpy(walk->after, directory, first);
    memcpy(walk->after + first, name, count);
    walk->after[name[0] != '\0' ? first + count : 0] = '\0';
}

/* Parameters ------------------------------------------------------------------------------------------------------- */

bool s3_read_limit(struct s3_exchange *exchange, const char *name, uint32_t most, uint32_t *ret_limit)
{
    const char *text = s3_parameter(exchange, name);
    char message[80];
    uint64_t limit = most;

    if (text != NULL && !s3_number_parse(text, &limit)) {
        (void)snprintf(message, sizeof message, "%s must be a number of at least 0.", name);
        s3_fail(exchange, s3_error(S3_INVALID_ARGUMENT, message));
        return false;
    }
    *ret_limit = (uint32_t)dfs_min(limit, most);
    return true;
}

bool s3_check_listing(struct s3_exchange *exchange)
{
    const char *encoding = s3_parameter(exchange, "encoding-type");

    for (size_t i = 0; i < exchange->head.parameters_count; i++) {
        if (!dfs_text_is_utf8(dfs_text_of(exchange->head.parameters[i].value)))
            return !s3_failed(exchange, s3_error(S3_INVALID_ARGUMENT, "The parameters of a listing must be UTF-8."));
    }
    return encoding == NULL || strcmp(encoding, "url") == 0 ||
           !s3_failed(exchange, s3_error(S3_INVALID_ARGUMENT, "The only encoding-type is url."));
}

const char *s3_parameter_or_empty(const struct s3_exchange *exchange, const char *name)
{
    const char *value = s3_parameter(exchange, name);

    return value != NULL ? value : "";
}

const char *s3_listing_prefix(const struct s3_exchange *exchange)
{
    return s3_key_trim(s3_parameter_or_empty(exchange, "prefix"));
}

size_t s3_listing_room(struct s3_exchange *exchange)
{
    const struct dfs_s3_limits *limits = &exchange->s3->config.limits;
    const size_t wanted = dfs_min(LISTING_BYTES, limits->upload_bytes);

    return s3_spool_try_reserve(&exchange->spool, wanted) ? wanted : limits->piece_bytes;
}

/* Elements --------------------------------------------------------------------------------------------------------- */

void s3_key_element(const struct s3_exchange *exchange, struct s3_text *xml, const char *name, const char *key)
{
    if (s3_parameter(exchange, "encoding-type") == NULL) {
        s3_text_element(xml, name, key);
        return;
    }
    s3_text_format(xml, "<%s>", name);
    s3_text_add_percent(xml, key, true);
    s3_text_format(xml, "</%s>", name);
}

void s3_checksum_element(struct s3_text *xml, const struct s3_checksum *checksum)
{
    char text[S3_CHECKSUM_BYTES];

    if (checksum->algorithm == S3_NO_ALGORITHM)
        return;
    s3_checksum_print(checksum, text);
    s3_text_element(xml, s3_algorithm_element(checksum->algorithm), text);
}

void s3_time_element(struct s3_text *xml, const char *name, dfs_wall_ns time_ns)
{
    char date[S3_DATE_BYTES];

    s3_date_print_xml(time_ns, date);
    s3_text_element(xml, name, date);
}

void s3_owner_element(const struct s3_exchange *exchange, struct s3_text *xml, const char *name)
{
    s3_text_format(xml, "<%s>", name);
    s3_text_element(xml, "ID", exchange->account->name);
    s3_text_element(xml, "DisplayName", exchange->account->name);
    s3_text_format(xml, "</%s>", name);
}

void s3_token_element(struct s3_text *xml, const char *name, const char *key)
{
    char digits[2 * S3_PATH_BYTES];

    DFS_ASSERT(strlen(key) < S3_PATH_BYTES);
    dfs_hex_encode((const uint8_t *)key, strlen(key), digits);
    s3_text_element(xml, name, digits);
}

bool s3_read_token(struct s3_exchange *exchange, const char *token, char ret_key[S3_PATH_BYTES])
{
    const size_t count = strlen(token) / 2;

    if (strlen(token) % 2 == 0 && count < S3_PATH_BYTES && dfs_hex_decode(token, count, (uint8_t *)ret_key) &&
        dfs_text_is_utf8((struct dfs_text){ret_key, (uint32_t)count})) {
        ret_key[count] = '\0';
        return true;
    }
    s3_fail(exchange, s3_error(S3_INVALID_ARGUMENT, "The continuation token is not one that a listing has returned."));
    return false;
}
