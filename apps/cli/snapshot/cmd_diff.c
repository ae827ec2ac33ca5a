/* dfs snapshot diff. */
#include "apps/cli/snapshot/commands.h"
#include "apps/cli/snapshot/diff.h"
#include "apps/cli/snapshot/subject.h"

#include <stdio.h>

static void print_change(const struct change *change, bool json)
{
    const char *sign = change->old.kind == DFS_KIND_ANY ? "+" : change->new.kind == DFS_KIND_ANY ? "-" : "M";
    const char *path = change->parent != NULL ? change->path : "./";
    char shown[CLI_SHOWN_BYTES];

    if (json)
        cli_print_json_line(json_pack("{s:s, s:s}", "change", sign, "path", path));
    else
        (void)printf("%s %s\n", sign, cli_shown(path, shown));
}

static int run(struct subject *subject)
{
    const struct dfs_options *options = &subject->cli.options;
    struct tree old;
    struct tree new;
    struct diff diff = {.old = &old, .new = &new, .by_content = true, .is_shown = !subject->cli.json};
    const bool is_good = subject_open(subject, options->arguments[1], &old) &&
                         subject_open(subject, options->arguments_count > 2 ? options->arguments[2] : NULL, &new) &&
                         diff_run(&diff);

    for (size_t i = 0; is_good && i < diff.count; i++)
        if (diff.at[i]->differs)
            print_change(diff.at[i], subject->cli.json);
    diff_close(&diff);
    return is_good ? 0 : dfs_status_exit_code(DFS_IO);
}

int cli_snapshot_diff(int argc, char **argv)
{
    struct subject subject = {.command = "snapshot diff",
                              .verb = "DIFF",
                              .arguments = {"argument DIR", "argument OLD"},
                              .arguments_max = 3,
                              .run = run};

    return subject_run(&subject, argc, argv);
}
