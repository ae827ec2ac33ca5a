/* dfs lost: blocks on data servers that no file has. core/meta/copies/deletion.h says which of them stay, and why. */
#include "apps/cli/admin/records.h"
#include "core/conf/words.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MARK_DIGITS 16

CLI_RECORDS(groups, lost_group);

static enum dfs_status read_groups(struct cli *cli, struct groups *groups)
{
    DFS_OWNED struct dfs_m_lost_page *page = nullptr;
    struct dfs_m_lost from = {};
    enum dfs_status status = cli_connect(cli, "LOST");

    while (status == DFS_OK && (status = cli_call_lost(&cli->session, "LOST", &from, &page)) == DFS_OK) {
        groups_add(groups, page->groups, page->groups_count);
        if (page->more == 0 || page->groups_count == 0 || cli->session.interrupts > 0)
            break;
        from.after = page->groups[page->groups_count - 1].mark;
    }
    return status;
}

static json_t *group_json(const struct dfs_w_lost_group *group)
{
    return json_pack("{s:o, s:o, s:b, s:o, s:o, s:o}", "mark", json_sprintf("%016llx", (unsigned long long)group->mark),
                     "epoch", cli_json_number(group->epoch), "foreign", (int)group->foreign, "blocks",
                     cli_json_number(group->blocks), "bytes", cli_json_number(group->bytes), "due_ms",
                     cli_json_number(group->due_ms));
}

/* dfs lost ls ------------------------------------------------------------------------------------------------------ */

static void print_groups(const struct groups *groups)
{
    const uint64_t now_ms = dfs_real_wall() / DFS_MILLISECONDS;

    if (groups->count == 0) {
        (void)printf("no orphaned blocks: every block on the connected data servers belongs to a file or an upload\n");
        return;
    }
    (void)printf("%-*s  %8s  %10s  %s\n", MARK_DIGITS, "MARK", "BLOCKS", "BYTES", "STATE");
    for (size_t i = 0; i < groups->count; i++) {
        const struct dfs_w_lost_group *group = groups->at[i];
        char size[CLI_SIZE_BYTES];
        char due[CLI_TIME_BYTES];

        (void)printf("%016llx  %8llu  %10s  ", (unsigned long long)group->mark, (unsigned long long)group->blocks,
                     cli_size(group->bytes, size));
        if (group->foreign != 0)
            (void)printf(
                "from unknown files, such as files created after the backup that was restored: kept until you run "
                "dfs lost rm\n");
        else if (group->due_ms > now_ms)
            (void)printf("left over from before the metadata server last started: will be removed on %s\n",
                         cli_time(group->due_ms, due));
        else
            (void)printf("left over from before the metadata server last started: being removed\n");
    }
}

/* The metadata server learns of orphans only from data servers that have joined. Warns if some may be missing, and
 * returns true if that is known. */
static bool warn_if_partial(struct cli_session *session)
{
    DFS_OWNED struct dfs_m_health_done *health = nullptr;

    if (cli_call_health(session, "LOST", nullptr, &health) != DFS_OK) {
        (void)fprintf(stderr,
                      "dfs: warning: cannot check that all data servers have joined; the list may be incomplete\n");
        return false;
    }
    for (uint32_t i = 0; i < health->checks_count; i++) {
        if (dfs_words_find("NO_SERVERS|OTHER_JOURNAL|STARTING", health->checks[i].name.at) < 0)
            continue;
        (void)fprintf(stderr, "dfs: warning: some data servers have not joined, so their orphaned blocks cannot be "
                              "listed; see dfs status\n");
        return true;
    }
    return false;
}

static enum dfs_status list(struct cli *cli)
{
    CLI_SCOPED(groups) groups = {};
    const enum dfs_status status = read_groups(cli, &groups);

    if (status != DFS_OK)
        return status;
    const bool is_partial = warn_if_partial(&cli->session);

    if (cli->json) {
        json_t *array = json_array();

        for (size_t i = 0; i < groups.count; i++)
            (void)json_array_append_new(array, group_json(groups.at[i]));
        cli_print_json(array);
    } else if (!is_partial || groups.count > 0) {
        print_groups(&groups);
    }
    return DFS_OK;
}

CLI_COMMAND(lost_ls, list);

/* dfs lost rm ------------------------------------------------------------------------------------------------------ */

struct removal {
    bool yes;
};

static const struct cli_option removal_options[] = {
    CLI_FLAG(removal, yes, "yes", 0, "do not ask for confirmation"),
};

static bool is_agreed(const struct dfs_w_lost_group *group)
{
    char question[CLI_WORDS_BYTES];
    char size[CLI_SIZE_BYTES];

    (void)snprintf(question, sizeof question,
                   "These blocks belong to no known file, but a newer metadata backup may refer to them.\n"
                   "Permanently remove %llu replica%s (%s)?",
                   (unsigned long long)group->blocks, cli_plural(group->blocks), cli_size(group->bytes, size));
    return cli_ask(question);
}

static enum dfs_status remove_group(struct cli *cli, const char *what, const struct dfs_w_lost_group *group, bool yes)
{
    char size[CLI_SIZE_BYTES];

    if (!yes) {
        cli_session_close(&cli->session); /* so that Ctrl-C ends the question */
        if (!is_agreed(group))
            return cli_bad_usage(cli, "nothing was removed");
    }
    enum dfs_status status = cli_connect(cli, what);

    if (status == DFS_OK)
        status = cli_call_lost_remove(&cli->session, what, &(struct dfs_m_lost_remove){.mark = group->mark}, nullptr);
    if (status == DFS_OK && cli->json)
        cli_print_json(group_json(group));
    else if (status == DFS_OK)
        (void)printf("removing %llu replica%s (%s) from the data servers\n", (unsigned long long)group->blocks,
                     cli_plural(group->blocks), cli_size(group->bytes, size));
    return status;
}

static enum dfs_status remove_mark(struct cli *cli, const struct removal *given)
{
    CLI_SCOPED(groups) groups = {};
    const char *typed = cli->operands[0];
    const unsigned long long mark = strtoull(typed, nullptr, 16);
    char what[MARK_DIGITS + 16];

    if (strlen(typed) != MARK_DIGITS || strspn(typed, "0123456789abcdefABCDEF") != MARK_DIGITS)
        return cli_bad_usage(
            cli, "invalid MARK \"%s\": expected %d hexadecimal digits, as in the first column of dfs lost ls",
            dfs_quote_text(typed).text, MARK_DIGITS);
    enum dfs_status status = cli_can_ask(cli, given->yes, "this command deletes blocks permanently");

    if (status == DFS_OK)
        status = read_groups(cli, &groups);
    if (status != DFS_OK)
        return status;
    (void)snprintf(what, sizeof what, "LOST %016llx", mark);
    for (size_t i = 0; i < groups.count; i++)
        if (groups.at[i]->mark == mark)
            return remove_group(cli, what, groups.at[i], given->yes);
    return cli_fail(what, DFS_NOT_FOUND, "no orphaned blocks are listed under this MARK; see dfs lost ls");
}

CLI_COMMAND_WITH(lost_rm, remove_mark, removal, removal_options, .required = {"argument MARK (see dfs lost ls)"});
