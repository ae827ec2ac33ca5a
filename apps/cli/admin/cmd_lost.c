/* dfs lost ls, rm: blocks on data servers that no file has. core/meta/copies/deletion.h says which of them stay, and why. */
#include "apps/cli/cli.h"
#include "core/conf/words.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MARK_DIGITS 16

static unsigned long long number_of(json_t *group, const char *key)
{
    return (unsigned long long)json_integer_value(json_object_get(group, key));
}

static const char *mark_of(json_t *group)
{
    return json_string_value(json_object_get(group, "mark"));
}

/* Groups ------------------------------------------------------------------------------------------------------------ */

struct lost {
    json_t *groups;
    uint64_t after; /* the next page begins after this mark */
    bool more;
};

static void take_groups(void *ctx, const struct dfs_client_result *result)
{
    struct lost *lost = ctx;
    const struct dfs_m_lost_page *page = result->message;

    if (result->status != DFS_OK || result->number != DFS_MSG_LOST_PAGE)
        return;
    for (uint32_t i = 0; i < page->groups_count; i++) {
        const struct dfs_w_lost_group *group = &page->groups[i];
        char mark[MARK_DIGITS + 1];

        (void)snprintf(mark, sizeof mark, "%016llx", (unsigned long long)group->mark);
        (void)json_array_append_new(lost->groups,
                                    json_pack("{s:s, s:o, s:b, s:o, s:o, s:o}", "mark", mark, "epoch",
                                              cli_json_number(group->epoch), "foreign", (int)group->foreign, "blocks",
                                              cli_json_number(group->blocks), "bytes", cli_json_number(group->bytes),
                                              "due_ms", cli_json_number(group->due_ms)));
        lost->after = group->mark;
    }
    lost->more = page->more != 0 && page->groups_count > 0;
}

/* Reads all groups in a session of its own. Returns 0 or the exit code; the caller frees *ret_groups. */
static enum dfs_status read_groups(const struct cli *cli, json_t **ret_groups)
{
    struct lost lost = {.groups = json_array()};
    struct cli_session session;
    enum dfs_status rc = cli_session_open(&session, cli, true, "LOST");

    *ret_groups = lost.groups;
    if (rc != DFS_OK)
        return rc;
    do {
        const struct dfs_m_lost from = {.after = lost.after};

        lost.more = false;
        rc = cli_session_do(&session, "LOST", DFS_CLIENT_LOST, &from, take_groups, &lost);
    } while (rc == DFS_OK && lost.more && session.interrupts == 0);
    cli_session_close(&session);
    return rc;
}

/* dfs lost ls ------------------------------------------------------------------------------------------------------- */

static void print_groups(json_t *groups)
{
    const uint64_t now_ms = dfs_real_wall() / DFS_MILLISECONDS;
    json_t *group;
    size_t i;

    if (json_array_size(groups) == 0) {
        (void)printf("no orphaned blocks: every block on the connected data servers belongs to a file or an upload\n");
        return;
    }
    (void)printf("%-*s  %8s  %10s  %s\n", MARK_DIGITS, "MARK", "BLOCKS", "BYTES", "STATE");
    json_array_foreach(groups, i, group)
    {
        const uint64_t due_ms = number_of(group, "due_ms");
        char size[CLI_SIZE_BYTES];
        char due[CLI_TIME_BYTES];

        (void)printf("%s  %8llu  %10s  ", mark_of(group), number_of(group, "blocks"),
                     cli_size(number_of(group, "bytes"), size));
        if (json_is_true(json_object_get(group, "foreign")))
            (void)printf(
                "from unknown files, such as files created after the backup that was restored: kept until you run "
                "dfs lost rm\n");
        else if (due_ms > now_ms)
            (void)printf("left over from before the metadata server last started: will be removed on %s\n",
                         cli_time(due_ms, due));
        else
            (void)printf("left over from before the metadata server last started: being removed\n");
    }
}

static void take_health(void *ctx, const struct dfs_client_result *result)
{
    static const char *const names[] = {"NO_SERVERS", "OTHER_JOURNAL", "STARTING"};
    const struct dfs_m_health_done *health = result->message;
    bool *is_partial = ctx;

    if (result->status != DFS_OK || result->number != DFS_MSG_HEALTH_DONE)
        return;
    for (uint32_t i = 0; i < health->checks_count; i++) {
        for (size_t name = 0; name < sizeof names / sizeof names[0]; name++)
            *is_partial = *is_partial || dfs_text_equal(health->checks[i].name, dfs_text_of(names[name]));
    }
}

/* The metadata server learns of orphans only from data servers that have joined. Returns 0 or the exit code. */
static enum dfs_status check_servers(const struct cli *cli, bool *is_partial)
{
    struct cli_session session;
    enum dfs_status rc = cli_session_open(&session, cli, true, "LOST");

    if (rc != DFS_OK)
        return rc;
    rc = cli_session_do(&session, "LOST", DFS_CLIENT_HEALTH, NULL, take_health, is_partial);
    cli_session_close(&session);
    return rc;
}

static enum dfs_status list(const struct cli *cli)
{
    json_t *groups;
    bool is_partial = false;
    enum dfs_status rc = read_groups(cli, &groups);

    if (rc == DFS_OK && check_servers(cli, &is_partial) != DFS_OK)
        (void)fprintf(stderr,
                      "dfs: warning: cannot check that all data servers have joined; the list may be incomplete\n");
    if (is_partial)
        (void)fprintf(stderr, "dfs: warning: some data servers have not joined, so their orphaned blocks cannot be "
                              "listed; see dfs status\n");
    if (rc == DFS_OK && cli->json)
        cli_print_json(json_incref(groups));
    else if (rc == DFS_OK && (!is_partial || json_array_size(groups) > 0))
        print_groups(groups);
    json_decref(groups);
    return rc;
}

/* dfs lost rm ------------------------------------------------------------------------------------------------------- */

static bool read_mark(const char *typed, uint64_t *ret_mark)
{
    if (strlen(typed) != MARK_DIGITS || strspn(typed, "0123456789abcdefABCDEF") != MARK_DIGITS)
        return false;
    *ret_mark = strtoull(typed, NULL, 16);
    return true;
}

static json_t *find_group(json_t *groups, uint64_t mark)
{
    json_t *group;
    size_t i;

    json_array_foreach(groups, i, group) if (strtoull(mark_of(group), NULL, 16) == mark) return group;
    return NULL;
}

static bool is_agreed(json_t *group)
{
    char question[CLI_WORDS_BYTES];
    char size[CLI_SIZE_BYTES];

    (void)snprintf(question, sizeof question,
                   "These blocks belong to no known file, but a newer metadata backup may refer to them.\n"
                   "Permanently remove %llu replica%s (%s)?",
                   number_of(group, "blocks"), cli_plural(number_of(group, "blocks")),
                   cli_size(number_of(group, "bytes"), size));
    return cli_ask(question);
}

static enum dfs_status remove_group(const struct cli *cli, const char *what, uint64_t mark, json_t *group)
{
    const struct dfs_m_lost_remove order = {.mark = mark};
    struct cli_session session;
    char size[CLI_SIZE_BYTES];
    enum dfs_status rc = cli_session_open(&session, cli, true, what);

    if (rc != DFS_OK)
        return rc;
    rc = cli_session_do(&session, what, DFS_CLIENT_LOST_REMOVE, &order, NULL, NULL);
    cli_session_close(&session);
    if (rc == DFS_OK && cli->json)
        cli_print_json(json_incref(group));
    else if (rc == DFS_OK)
        (void)printf("removing %llu replica%s (%s) from the data servers\n", number_of(group, "blocks"),
                     cli_plural(number_of(group, "blocks")), cli_size(number_of(group, "bytes"), size));
    return rc;
}

static enum dfs_status remove_mark(const struct cli *cli, const char *typed, bool yes)
{
    char what[MARK_DIGITS + 16];
    json_t *groups;
    json_t *group;
    uint64_t mark;
    enum dfs_status rc;

    if (!read_mark(typed, &mark))
        return cli_bad_usage(
            cli, "invalid MARK \"%s\": expected %d hexadecimal digits, as in the first column of dfs lost ls",
            dfs_quote_text(typed).text, MARK_DIGITS);
    rc = cli_can_ask(cli, yes, "this command deletes blocks permanently");
    if (rc != DFS_OK)
        return rc;
    (void)snprintf(what, sizeof what, "LOST %016llx", (unsigned long long)mark);
    rc = read_groups(cli, &groups);
    group = rc == DFS_OK ? find_group(groups, mark) : NULL;
    if (rc == DFS_OK && group == NULL)
        rc = cli_fail(what, DFS_NOT_FOUND, "no orphaned blocks are listed under this MARK; see dfs lost ls");
    else if (rc == DFS_OK && !yes && !is_agreed(group))
        rc = cli_bad_usage(cli, "nothing was removed");
    else if (rc == DFS_OK)
        rc = remove_group(cli, what, mark, group);
    json_decref(groups);
    return rc;
}

/* dfs lost ---------------------------------------------------------------------------------------------------------- */

enum { LOST_YES };

static const struct dfs_option lost_list[] = {
    [LOST_YES] = {"yes", 0, NULL, "do not ask for confirmation"},
    CLI_OPTIONS,
};

enum dfs_status cli_lost(int argc, char **argv)
{
    struct cli cli;
    bool yes = false;
    int at;
    enum dfs_status rc;

    cli_options_init(&cli, "lost", lost_list, sizeof lost_list / sizeof lost_list[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0)
        yes = true;
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    if (cli_is(&cli, "ls")) {
        rc = cli_check_arguments(&cli, 1, 1, "ls");
        return rc != DFS_OK ? rc : list(&cli);
    }
    rc = cli_check_arguments(&cli, 2, 2, "argument MARK (see dfs lost ls)");
    return rc != DFS_OK ? rc : remove_mark(&cli, cli.operands[1], yes);
}
