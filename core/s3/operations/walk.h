/* walk.h - reads the pages of LIST_OBJECTS for an operation, and what all listings share. */
#ifndef DFS_CORE_S3_OPERATIONS_WALK_H
#define DFS_CORE_S3_OPERATIONS_WALK_H

#include "core/s3/server/exchange.h"

#define S3_PAGE_MAX 1000

/* The first member of the operation's struct. The caller sets all but `work` before s3_walk_start. */
struct s3_walk {
    struct s3_work work;
    char prefix[S3_PATH_BYTES];
    char after[S3_PATH_BYTES];
    bool is_recursive;
    uint32_t limit;     /* of a page */
    bool wants_created; /* as in LIST_OBJECTS */
    bool wants_versions;
    bool wants_md5;         /* as the ETag of small files; work.stop must then be s3_walk_stop */
    uint64_t after_version; /* `seek` must reset it if it changes `after` */
    uint32_t properties;    /* bits of enum s3_property */
    size_t skipped_bytes;   /* `visit` may set it: no more paths that begin with so many bytes of this one are wanted */
    /* Gets each path, with the rest in exchange->found. false: the walk ends, or the exchange has failed. */
    bool (*visit)(struct s3_exchange *exchange, const char *path);
    /* May be NULL. Before each page, it may advance `after` and change `limit`. false: the walk ends. */
    bool (*seek)(struct s3_exchange *exchange, bool *skips_below);
    s3_then end;
    struct s3_page_etags *etags; /* of the page that waits for them, or NULL; the caller leaves it alone */
};

void s3_walk_start(struct s3_exchange *exchange);
void s3_walk_stop(struct s3_exchange *exchange);
/* Sets `after` to directory and name, cut to the longest path. The caller still has to skip what lies between. */
void s3_walk_after(struct s3_walk *walk, const char *directory, const char *name);

/* Reads a parameter such as max-keys. Larger values count as `most`. false: the exchange has failed. */
[[nodiscard]] bool s3_read_limit(struct s3_exchange *exchange, const char *name, uint32_t most, uint32_t *ret_limit);
/* Checks encoding-type, and that the parameters are UTF-8. false: the exchange has failed. */
[[nodiscard]] bool s3_check_listing(struct s3_exchange *exchange);
/* "" if it is absent. */
const char *s3_parameter_or_empty(const struct s3_exchange *exchange, const char *name);
const char *s3_listing_prefix(const struct s3_exchange *exchange); /* trimmed like a key */
/* How large the entries of a response may become. It is small while memory is scarce. */
size_t s3_listing_room(struct s3_exchange *exchange);
/* An element with a key, encoded as the request asks. */
void s3_key_element(const struct s3_exchange *exchange, struct s3_text *xml, const char *name, const char *key);
void s3_checksum_element(struct s3_text *xml, const struct s3_checksum *checksum); /* nothing if there is none */
void s3_time_element(struct s3_text *xml, const char *name, dfs_wall_ns time_ns);
/* An element such as Owner. It names the requester, since files belong to Unix users and not to accounts. */
void s3_owner_element(const struct s3_exchange *exchange, struct s3_text *xml, const char *name);

/* An opaque continuation token for a key, and back. false: the exchange has failed. */
void s3_token_element(struct s3_text *xml, const char *name, const char *key);
[[nodiscard]] bool s3_read_token(struct s3_exchange *exchange, const char *token, char ret_key[S3_PATH_BYTES]);

#endif
