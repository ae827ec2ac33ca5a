#include "core/s3/operations/directory.h"

#include "core/s3/operations/lookup.h"

/* A failure gets 500, because the directory was already created. If it is gone, a later request has deleted it. */
static void on_described(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    if (result->status == DFS_OK || result->status == DFS_NO_XATTR || s3_is_absent(result->status))
        exchange->then(exchange);
    else
        s3_fail(exchange, s3_error(S3_INTERNAL, s3_error_of(exchange, result).message));
}

static void describe(struct s3_exchange *exchange, bool may_have_xattr)
{
    struct dfs_xattrs_text text;
    const bool has_value = s3_object_write_xattr(&exchange->target.object, &text);
    const struct dfs_m_set_xattr set = {.path = dfs_text_of(exchange->place.path),
                                        .kind = DFS_KIND_FOLDER,
                                        .action = has_value ? DFS_XATTR_SET : DFS_XATTR_REMOVE,
                                        .xattr = dfs_xattrs_view(&text)};

    if (has_value || may_have_xattr)
        s3_ask(exchange, DFS_CLIENT_SET_XATTR, &set, on_described);
    else
        exchange->then(exchange);
}

static void on_made(struct s3_exchange *exchange, const struct dfs_client_result *result)
{
    if (result->status == DFS_OK || (result->status == DFS_EXISTS && exchange->target.precondition != DFS_IF_ABSENT))
        describe(exchange,
                 result->status != DFS_OK || ((const struct dfs_m_made *)result->message)->state.has_xattrs != 0);
    else if (result->status != DFS_EXISTS && result->status != DFS_NOT_FOUND)
        s3_fail(exchange, s3_error_of_change(exchange, result));
    else
        s3_fail_commit(exchange, result);
}

void s3_make_directory(struct s3_exchange *exchange, s3_then then)
{
    char bucket[S3_PATH_BYTES];

    if (!s3_object_fits(&exchange->target.object, sizeof S3_XATTR)) {
        s3_fail_code(exchange, S3_METADATA_TOO_LARGE);
        return;
    }
    s3_place_bucket(&exchange->place, true, bucket);
    exchange->then = then;
    s3_ask(exchange, DFS_CLIENT_MAKE,
           &(struct dfs_m_make){.path = dfs_text_of(exchange->place.path),
                                .kind = DFS_KIND_FOLDER,
                                .is_object = 1,
                                .required = dfs_text_of(bucket)},
           on_made);
}
