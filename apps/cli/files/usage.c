#include "apps/cli/files/usage.h"

#include "core/base/minmax.h"

#include <inttypes.h>
#include <stdio.h>

static json_t *limit_json(uint64_t limit)
{
    return limit == DFS_UNLIMITED ? json_null() : cli_json_number(limit);
}

static json_t *usage_json(const struct dfs_usage *usage)
{
    json_t *row = json_pack("{s:o, s:o, s:o, s:o, s:o, s:o}", usage->of == DFS_OF_ACCOUNT ? "account" : "path",
                            cli_json_name(usage->name), "size", cli_json_number(usage->bytes), "files",
                            cli_json_number(usage->files), "trash", cli_json_number(usage->trash_bytes), "max_size",
                            limit_json(usage->max_bytes), "max_files", limit_json(usage->max_files));

    if (usage->of == DFS_OF_ACCOUNT) {
        (void)json_object_set_new(row, "uploading", cli_json_number(usage->uploading_bytes));
        (void)json_object_set_new(row, "links", cli_json_number(usage->links));
        (void)json_object_set_new(row, "max_links", limit_json(usage->max_links));
    } else {
        (void)json_object_set_new(row, "max_trash", limit_json(usage->max_trash_bytes));
    }
    return row;
}

static uint64_t percent(uint64_t used, uint64_t limit)
{
    if (limit == DFS_UNLIMITED)
        return 0;
    if (limit == 0)
        return 100;
    return used / limit >= 10 ? 999 : (uint64_t)((double)used * 100 / (double)limit);
}

static void print_limits(const struct dfs_usage *usage)
{
    char size[CLI_SIZE_BYTES];
    char files[24] = "-";

    if (usage->max_files != DFS_UNLIMITED)
        (void)snprintf(files, sizeof files, "%" PRIu64, usage->max_files);
    (void)printf("%10s  %10s  %3" PRIu64 "%%  ",
                 usage->max_bytes != DFS_UNLIMITED ? cli_size(usage->max_bytes, size) : "-", files,
                 dfs_max(percent(usage->bytes, usage->max_bytes), percent(usage->files, usage->max_files)));
}

void cli_usage_print(struct cli_usage_table *table, const struct dfs_usage *usage)
{
    const bool is_first = table->rows++ == 0;
    char sizes[2][CLI_SIZE_BYTES];
    char name[CLI_SHOWN_BYTES];

    if (table->is_json) {
        (void)putchar(is_first ? '[' : ',');
        cli_print_json_line(usage_json(usage));
        return;
    }
    if (is_first)
        (void)printf("      SIZE       FILES       TRASH  %sNAME\n",
                     table->has_limits ? "  MAX SIZE   MAX FILES   USE  " : "");
    (void)printf("%10s  %10" PRIu64 "  %10s  ", cli_size(usage->bytes, sizes[0]), usage->files,
                 cli_size(usage->trash_bytes, sizes[1]));
    if (table->has_limits)
        print_limits(usage);
    (void)printf("%s%s", usage->of == DFS_OF_ACCOUNT ? "account " : "/", cli_shown(usage->name, name));
    if (usage->max_links != DFS_UNLIMITED)
        (void)printf(" (%" PRIu64 " of %" PRIu64 " hard links)", usage->links, usage->max_links);
    if (table->has_limits && usage->max_trash_bytes != DFS_UNLIMITED)
        (void)printf(" (at most %s of trash)", cli_size(usage->max_trash_bytes, sizes[0]));
    (void)putchar('\n');
}

void cli_usage_end(const struct cli_usage_table *table)
{
    if (table->is_json)
        (void)puts(table->rows == 0 ? "[]" : "]");
}
