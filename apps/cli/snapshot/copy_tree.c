#include "apps/cli/snapshot/copy_tree.h"

#include "apps/cli/snapshot/cluster_target.h"

#include <stdio.h>

struct run {
    const struct copy_tree *copy;
    struct remote remote;
};

static void print_result(const struct copy_tree *copy, const struct diff *diff, uint64_t bytes)
{
    char shown[CLI_SHOWN_BYTES];
    char size[CLI_SIZE_BYTES];

    if (copy->json)
        cli_print_json_line(json_pack("{s:s, s:s, s:o, s:o}", "path", copy->target, "source", copy->source, "entries",
                                      cli_json_number(diff->count - 1), "transferred", cli_json_number(bytes)));
    else
        (void)printf("%s/  %zu entr%s, %s transferred\n", cli_shown(copy->target, shown), diff->count - 1,
                     diff->count == 2 ? "y" : "ies", cli_size(bytes, size));
}

static int run_copy(void *ctx)
{
    static const struct tree empty;
    const struct run *run = ctx;
    const struct copy_tree *copy = run->copy;
    struct cluster_target to = cluster_target(&run->remote, copy->target);
    struct tree source;
    struct diff diff = {.old = &empty, .new = &source, .is_shown = !copy->json};

    to.durability = copy->durability;
    to.shares_all = copy->shares_all;
    to.if_absent = copy->if_absent;
    to.merges = true;
    if (tree_open(&run->remote, copy->source, NULL, &source) != DFS_OK)
        return fault_report("COPY", copy->source);
    const struct dfs_m_look look = {.path = dfs_text_of(copy->target), .kind = DFS_KIND_FOLDER};
    bool is_good = diff_run(&diff);

    diff.at[0]->was_there = remote_call(&run->remote, DFS_CLIENT_LOOK, &look, NULL, NULL) == DFS_OK;
    /* A target that cannot be written gets one message, not one for each file. */
    if (is_good && !diff.at[0]->was_there && cluster_make_directory(&run->remote, copy->target, 0700) != DFS_OK) {
        diff_close(&diff);
        return fault_report("COPY", copy->target);
    }
    is_good = is_good && apply_run(&diff, &to.target, NULL, "COPY");
    if (is_good)
        print_result(copy, &diff, to.target.meter.bytes);
    else
        (void)fprintf(stderr, "dfs: cp: the copy of \"%s\" is incomplete; remove it before you retry\n",
                      dfs_quote_text(copy->source).text);
    diff_close(&diff);
    return is_good ? 0 : dfs_status_exit_code(DFS_IO);
}

int copy_tree_run(struct cli_session *session, const struct copy_tree *copy)
{
    struct run run = {.copy = copy, .remote.session = session};

    return remote_run(session, NULL, run_copy, &run);
}
