/* dfs snapshot du: the bytes that each snapshot has and the next one lacks. The live tree follows the newest. */
#include "apps/cli/snapshot/commands.h"
#include "apps/cli/snapshot/content.h"
#include "apps/cli/snapshot/diff.h"
#include "apps/cli/snapshot/subject.h"
#include "apps/cli/snapshot/work.h"
#include "core/base/mem.h"

#include <stdio.h>

struct usage {
    struct diff diff;
    struct inodes old;
    struct inodes new;
    _Atomic uint64_t bytes;
    _Atomic uint64_t files;
};

/* What the file has become: the same inode under any name, or else what has replaced it. NULL: nothing. */
static const struct tree_item *successor(const struct usage *usage, const struct change *change, size_t names)
{
    size_t count;
    const size_t first = inodes_find(&usage->new, change->old.past.entry, &count);

    if (count > 0)
        return &usage->new.at[first]->new;
    if (names <= change->old.other_names)
        return &change->old; /* it lives on under a name that has not changed */
    return change->new.kind == DFS_KIND_FILE ? &change->new : NULL;
}

static enum dfs_status count_file(void *ctx, size_t index, const char **ret_path)
{
    struct usage *usage = ctx;
    const struct change *change = usage->old.at[index];
    const struct remote *remote = usage->diff.old->remote;
    struct spans changed;
    struct spans data = {.at = NULL};
    size_t names;

    *ret_path = change->path;
    if (inodes_find(&usage->old, change->old.past.entry, &names) != index || change->old.kind != DFS_KIND_FILE)
        return DFS_OK;
    enum dfs_status status = content_changed(remote, &change->old, successor(usage, change, names), &changed);

    if (status == DFS_OK && changed.count > 0)
        status = content_data(remote, &change->old, &data);
    const struct spans lost = spans_common(&changed, &data);

    usage->bytes += spans_bytes(&lost);
    usage->files += lost.count > 0;
    dfs_free(lost.at);
    dfs_free(data.at);
    dfs_free(changed.at);
    return status;
}

static void print_usage(const struct subject *subject, const char *name, const struct usage *usage)
{
    char size[CLI_SIZE_BYTES];
    char shown[CLI_SHOWN_BYTES];

    if (subject->cli.json)
        cli_print_json_line(json_pack("{s:s, s:o, s:o}", "name", name, "bytes", cli_json_number(usage->bytes), "files",
                                      cli_json_number(usage->files)));
    else
        (void)printf("%10s  %8llu  %s\n", cli_size(usage->bytes, size), (unsigned long long)usage->files,
                     cli_shown(name, shown));
}

static bool measure(const struct subject *subject, const struct tree_snapshot *snapshot,
                    const struct tree_snapshot *next)
{
    struct tree old;
    struct tree new;
    struct usage usage = {.diff = {.old = &old, .new = &new, .is_shown = !subject->cli.json}};
    bool is_good = subject_open_snapshot(subject, snapshot, &old) && subject_open_snapshot(subject, next, &new) &&
                   diff_run(&usage.diff);

    usage.old = diff_inodes(&usage.diff, true);
    usage.new = diff_inodes(&usage.diff, false);
    is_good =
        is_good && work_run(&(struct work){.count = usage.old.count, .run = count_file, .ctx = &usage, .verb = "DU"});
    if (is_good)
        print_usage(subject, snapshot->name, &usage);
    dfs_free(usage.old.at);
    dfs_free(usage.new.at);
    diff_close(&usage.diff);
    return is_good;
}

static int run(struct subject *subject)
{
    const struct tree_snapshots *list = &subject->snapshots;

    if (!subject->cli.json)
        (void)printf("%10s  %8s  %s\n", "SIZE", "FILES", "SNAPSHOT");
    for (size_t i = 0; i < list->count; i++)
        if (!measure(subject, &list->at[i], i + 1 < list->count ? &list->at[i + 1] : NULL))
            return dfs_status_exit_code(DFS_IO);
    return 0;
}

int cli_snapshot_du(int argc, char **argv)
{
    struct subject subject = {
        .command = "snapshot du", .verb = "DU", .arguments = {"argument DIR"}, .arguments_max = 1, .run = run};

    return subject_run(&subject, argc, argv);
}
