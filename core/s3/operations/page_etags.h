/* page_etags.h - reads the files of a page of LIST_OBJECTS whose ETag is an MD5 (server/digests.h). */
#ifndef DFS_CORE_S3_OPERATIONS_PAGE_ETAGS_H
#define DFS_CORE_S3_OPERATIONS_PAGE_ETAGS_H

#include "core/s3/server/exchange.h"

struct s3_page_etags;

/* Copies the page. */
struct s3_page_etags *s3_page_etags_new(struct s3_exchange *exchange, const struct dfs_m_objects_page *page);
void s3_page_etags_free(struct s3_page_etags *etags); /* cancels its reads; NULL is allowed */

/* Calls `then`, possibly at once, or fails the exchange in an outage. It overwrites exchange->found. */
void s3_page_etags_read(struct s3_page_etags *etags, s3_then then);

const struct dfs_m_objects_page *s3_page_etags_page(const struct s3_page_etags *etags);
/* Gives the object with this index its MD5. A file that is lost, or was replaced meanwhile, has none. */
void s3_page_etags_apply(const struct s3_page_etags *etags, uint32_t index, struct s3_object *object);

#endif
