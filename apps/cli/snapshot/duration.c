#include "apps/cli/snapshot/duration.h"

#include "core/conf/units.h"
#include "core/wire/snapshot.h"

enum dfs_status duration_take(const struct cli *cli, const char *what, const char *typed, uint64_t *ret_ms)
{
    struct dfs_why why;
    int64_t ns = 0;

    if (dfs_duration_parse(typed, &ns, &why) != DFS_OK)
        return cli_bad_usage(cli, "%s: %s", what, why.text);
    if (ns < (int64_t)DFS_SECONDS || (uint64_t)ns / DFS_MILLISECONDS > DFS_KEEP_MS_MAX)
        return cli_bad_usage(cli, "%s: the duration must be between 1s and 100 years", what);
    *ret_ms = (uint64_t)ns / DFS_MILLISECONDS;
    return DFS_OK;
}

enum dfs_status duration_option(struct cli *cli, const struct cli_option *option, const char *value, void *field)
{
    struct dfs_why what;

    dfs_why_set(&what, "--%s", option->form.name);
    return duration_take(cli, what.text, value, field);
}
