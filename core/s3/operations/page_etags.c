#include "core/s3/operations/page_etags.h"

#include "core/base/hex.h"
#include "core/base/mem.h"
#include "core/wire/value.h"

#include <string.h>

#define READERS 16

struct reader {
    struct s3_digest digest;
    struct s3_page_etags *etags;
    uint32_t index;
};

struct s3_page_etags {
    struct s3_exchange *exchange;
    struct dfs_m_objects_page *page;
    s3_then then;
    uint32_t next; /* the index of the first object that no reader has taken */
    uint32_t running;
    struct reader readers[READERS];
    char md5s[][2 * S3_MD5_BYTES + 1]; /* as in struct s3_object */
};

struct s3_page_etags *s3_page_etags_new(struct s3_exchange *exchange, const struct dfs_m_objects_page *page)
{
    struct s3_page_etags *etags = dfs_alloc_zero(sizeof *etags + page->objects_count * sizeof etags->md5s[0]);

    etags->exchange = exchange;
    etags->page = dfs_message_copy(DFS_MSG_OBJECTS_PAGE, page);
    return etags;
}

void s3_page_etags_free(struct s3_page_etags *etags)
{
    if (etags == NULL)
        return;
    for (size_t i = 0; i < READERS; i++)
        s3_digest_cancel(&etags->readers[i].digest);
    dfs_free(etags->page);
    dfs_free(etags);
}

static void on_digest(struct s3_digest *digest, const struct dfs_client_result *result);

static void read_next(struct s3_page_etags *etags, struct reader *reader)
{
    struct s3_exchange *exchange = etags->exchange;
    struct s3_object *properties = &exchange->found.object;

    while (etags->next < etags->page->objects_count) {
        const uint32_t index = etags->next++;
        const struct dfs_w_object *object = &etags->page->objects[index];

        s3_object_read(properties, object->properties, object->properties_count);
        if (s3_digest_is_missing(exchange->s3, properties, &object->item)) {
            reader->etags = etags;
            reader->index = index;
            etags->running++;
            s3_digest_start(&reader->digest, exchange->s3, exchange->account->client, object->item.name.at,
                            &object->item, on_digest);
            return;
        }
        memcpy(etags->md5s[index], properties->md5, sizeof properties->md5);
    }
}

static void on_digest(struct s3_digest *digest, const struct dfs_client_result *result)
{
    struct reader *reader = dfs_container_of(digest, struct reader, digest);
    struct s3_page_etags *etags = reader->etags;

    if (dfs_client_is_outage(result->status)) {
        s3_fail(etags->exchange, s3_error_of(etags->exchange, result));
        return;
    }
    if (result->status == DFS_OK)
        dfs_hex_encode(digest->md5, S3_MD5_BYTES, etags->md5s[reader->index]);
    etags->running--;
    read_next(etags, reader);
    if (etags->running == 0)
        etags->then(etags->exchange);
}

void s3_page_etags_read(struct s3_page_etags *etags, s3_then then)
{
    etags->then = then;
    for (size_t i = 0; i < READERS; i++)
        read_next(etags, &etags->readers[i]);
    if (etags->running == 0)
        then(etags->exchange);
}

const struct dfs_m_objects_page *s3_page_etags_page(const struct s3_page_etags *etags)
{
    return etags->page;
}

void s3_page_etags_apply(const struct s3_page_etags *etags, uint32_t index, struct s3_object *object)
{
    DFS_ASSERT(index < etags->page->objects_count);
    memcpy(object->md5, etags->md5s[index], sizeof object->md5);
}
