/* Faults of calls, and their statuses as errno. */
#include "apps/lib/lib.h"

#include "core/client/text.h"

#include <errno.h>
#include <stdio.h>

enum dfs_status lib_fault(struct dfs_fault *ret_fault, enum dfs_status status, const char *words)
{
    if (ret_fault != NULL) {
        *ret_fault = (struct dfs_fault){.status = status};
        if (status != DFS_OK)
            (void)snprintf(ret_fault->words, sizeof ret_fault->words, "%s",
                           words != NULL ? words : dfs_status_words(status));
    }
    return status;
}

int dfs_errno(enum dfs_status status)
{
    static const struct {
        enum dfs_status status;
        int error;
    } table[] = {
        {DFS_OK, 0},
        {DFS_NOT_FOUND, ENOENT},
        {DFS_EXISTS, EEXIST},
        {DFS_PRECONDITION_FAILED, ESTALE},
        {DFS_DENIED, EACCES},
        {DFS_LOGIN_FAILED, EACCES},
        {DFS_RATE_LIMITED, EAGAIN},
        {DFS_NO_SPACE, ENOSPC},
        {DFS_QUOTA_EXCEEDED, EDQUOT},
        {DFS_TOO_LARGE, EFBIG},
        {DFS_BAD_REQUEST, EINVAL},
        {DFS_BAD_CONFIG, EINVAL},
        {DFS_BAD_USAGE, EINVAL},
        {DFS_REFUSED, EOPNOTSUPP},
        {DFS_ABORTED, EINTR},
        {DFS_NOT_A_FOLDER, ENOTDIR},
        {DFS_IS_A_FOLDER, EISDIR},
        {DFS_NOT_EMPTY, ENOTEMPTY},
        {DFS_LOCKED, EAGAIN},
        {DFS_TOO_MANY_LINKS, EMLINK},
        {DFS_NO_XATTR, ENODATA},
        {DFS_READ_ONLY, EROFS},
    };

    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++)
        if (table[i].status == status)
            return table[i].error;
    return dfs_client_is_about_token(status) ? EACCES : EIO;
}
