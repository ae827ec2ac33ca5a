#include "apps/cli/snapshot/fault.h"

#include "apps/common/os/file.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

static _Thread_local struct dfs_fault last;

enum dfs_status fault_set(enum dfs_status status, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(last.words, sizeof last.words, format, arguments);
    va_end(arguments);
    last.status = status;
    return status;
}

enum dfs_status fault_errno(const char *what)
{
    struct dfs_why why;
    const enum dfs_status status = dfs_file_failed(what, errno, &why);

    return fault_set(status, "%s", why.text);
}

int fault_report(const char *verb, const char *path)
{
    char what[2 * DFS_PATH_BYTES_MAX];

    (void)snprintf(what, sizeof what, "%s %s", verb, path);
    return cli_fail(what, last.status, last.words);
}
