/* dfs sessions: the clients that have files open, with their locks and reserved names. */
#include "apps/cli/cli.h"
#include "apps/common/status/json.h"
#include "core/conf/words.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct listing {
    json_t *rows;
    uint64_t after;
    bool more;
};

static unsigned long long number_of(json_t *row, const char *key)
{
    return (unsigned long long)json_integer_value(json_object_get(row, key));
}

static const char *text_of(json_t *row, const char *key)
{
    return json_string_value(json_object_get(row, key));
}

static json_t *hold_json(const struct dfs_w_hold *hold)
{
    const struct dfs_w_range *range = &hold->range;
    json_t *lock = json_null();
    const bool is_lease = hold->path.count > 0 && hold->path.at[hold->path.count - 1] == '/';

    if (hold->ranges > 0)
        lock = json_pack("{s:s, s:s, s:o, s:o}", "class", range->lock_class == DFS_LOCK_FLOCK ? "flock" : "fcntl",
                         "type", range->type == DFS_LOCK_EXCLUSIVE ? "exclusive" : "shared", "first",
                         cli_json_number(range->first < INT64_MAX ? range->first : INT64_MAX), "last",
                         range->last < INT64_MAX ? cli_json_number(range->last) : json_null());
    return json_pack("{s:o, s:o, s:b, s:b, s:o, s:o}", "entry", cli_json_number(hold->entry), "path",
                     cli_json_text(&hold->path), "reserved", hold->reserves != 0 && !is_lease, "write_lease", is_lease,
                     "locked_ranges", cli_json_number(hold->ranges), "first_lock", lock);
}

static void take_page(void *ctx, const struct dfs_client_result *result)
{
    struct listing *listing = ctx;
    const struct dfs_m_sessions_page *page = result->message;

    if (result->status != DFS_OK || result->number != DFS_MSG_SESSIONS_PAGE)
        return;
    for (uint32_t i = 0; i < page->sessions_count; i++) {
        (void)json_array_append_new(listing->rows, dfs_session_json(&page->sessions[i]));
        listing->after = page->sessions[i].id;
    }
    for (uint32_t i = 0; i < page->holds_count; i++) {
        (void)json_array_append_new(listing->rows, hold_json(&page->holds[i]));
        listing->after = page->holds[i].entry;
    }
    listing->more = page->more != 0 && page->sessions_count + page->holds_count > 0;
}

/* Appends all sessions to `rows`, or what the session `id` holds or has open. Returns 0 or the exit code. */
static enum dfs_status read_rows(struct cli_session *cluster, uint64_t id, bool open_files, json_t *rows)
{
    struct listing listing = {.rows = rows};
    enum dfs_status rc;

    do {
        const struct dfs_m_sessions from = {.session = id, .after = listing.after, .open_files = open_files};

        listing.more = false;
        rc = cli_session_do(cluster, "SESSIONS", DFS_CLIENT_SESSIONS, &from, take_page, &listing);
    } while (rc == DFS_OK && listing.more && cluster->interrupts == 0);
    return rc;
}

static enum dfs_status add_open_files(struct cli_session *cluster, json_t *session)
{
    json_t *rows = json_array();
    json_t *files = json_array();
    const enum dfs_status rc = read_rows(cluster, number_of(session, "id"), true, rows);

    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);

        (void)json_array_append_new(files, json_pack("{s:O, s:O}", "entry", json_object_get(row, "entry"), "path",
                                                     json_object_get(row, "path")));
    }
    (void)json_object_set_new(session, "files", files);
    json_decref(rows);
    return rc;
}

static void print_hold(json_t *hold)
{
    json_t *lock = json_object_get(hold, "first_lock");
    char shown[CLI_SHOWN_BYTES];

    (void)printf("    %s:", cli_shown(text_of(hold, "path"), shown));
    if (json_is_true(json_object_get(hold, "write_lease")))
        (void)printf(" write lease");
    if (json_is_true(json_object_get(hold, "reserved")))
        (void)printf(" name reserved%s", json_is_null(lock) ? "" : ",");
    if (!json_is_null(lock)) {
        (void)printf(" %s %s lock", text_of(lock, "type"), text_of(lock, "class"));
        if (!json_is_null(json_object_get(lock, "last")))
            (void)printf(" on bytes %llu to %llu", number_of(lock, "first"), number_of(lock, "last"));
        else if (number_of(lock, "first") > 0)
            (void)printf(" from byte %llu", number_of(lock, "first"));
    }
    if (number_of(hold, "locked_ranges") > 1)
        (void)printf(" and %llu more", number_of(hold, "locked_ranges") - 1);
    (void)printf("\n");
}

static void print_sessions(json_t *sessions)
{
    char shown[2][CLI_SHOWN_BYTES];

    if (json_array_size(sessions) == 0) {
        (void)printf("no sessions: no mount or program has used a file recently\n");
        return;
    }
    (void)printf("%-16s  %-16s  %-20s  %-6s  %10s  %10s\n", "ID", "ACCOUNT", "HOST", "KIND", "LAST SEEN", "OPEN FILES");
    for (size_t i = 0; i < json_array_size(sessions); i++) {
        json_t *session = json_array_get(sessions, i);
        json_t *holds = json_object_get(session, "holds");
        json_t *files = json_object_get(session, "files");

        (void)printf("%-16llu  %-16s  %-20s  %-6s  %4llu s ago  %10llu\n", number_of(session, "id"),
                     cli_shown(text_of(session, "account"), shown[0]), cli_shown(text_of(session, "host"), shown[1]),
                     text_of(session, "kind"), number_of(session, "silent_ms") / 1000,
                     number_of(session, "open_files"));
        for (size_t k = 0; k < json_array_size(holds); k++)
            print_hold(json_array_get(holds, k));
        for (size_t k = 0; k < json_array_size(files); k++) {
            const char *path = text_of(json_array_get(files, k), "path");

            (void)printf("    %s: open\n", path[0] != '\0' ? cli_shown(path, shown[0]) : "(deleted file)");
        }
    }
}

static enum dfs_status list(const struct cli *cli, bool open_files)
{
    struct cli_session cluster;
    enum dfs_status rc = cli_session_open(&cluster, cli, true, "SESSIONS");

    if (rc != DFS_OK)
        return rc;
    json_t *sessions = json_array();

    rc = read_rows(&cluster, 0, false, sessions);
    for (size_t i = 0; rc == DFS_OK && i < json_array_size(sessions); i++) {
        json_t *session = json_array_get(sessions, i);
        json_t *holds = json_array();

        if (number_of(session, "locked_files") + number_of(session, "reserved_names") > 0)
            rc = read_rows(&cluster, number_of(session, "id"), false, holds);
        (void)json_object_set_new(session, "holds", holds);
        if (rc == DFS_OK && open_files)
            rc = add_open_files(&cluster, session);
    }
    cli_session_close(&cluster);
    if (rc == DFS_OK && cli->json)
        cli_print_json(json_incref(sessions));
    else if (rc == DFS_OK)
        print_sessions(sessions);
    json_decref(sessions);
    return rc;
}

static enum dfs_status end(const struct cli *cli, const char *typed, bool yes)
{
    struct cli_session cluster;
    char what[48];

    errno = 0;
    const struct dfs_m_session_close order = {.session = strtoull(typed, NULL, 10)};

    if (order.session == 0 || errno != 0 || typed[strspn(typed, "0123456789")] != '\0')
        return cli_bad_usage(cli, "invalid ID \"%s\": expected a number from the first column of dfs sessions",
                             dfs_quote_text(typed).text);
    enum dfs_status rc =
        cli_can_ask(cli, yes, "ending a session can discard writes that the client has not stored in the cluster yet");

    if (rc != DFS_OK)
        return rc;
    if (!yes &&
        !cli_ask("If the client is still running, it loses its locks and any writes that it has not stored yet.\n"
                 "End its session?"))
        return cli_bad_usage(cli, "the session was not ended");
    (void)snprintf(what, sizeof what, "SESSION %llu", (unsigned long long)order.session);
    rc = cli_session_open(&cluster, cli, true, what);
    if (rc != DFS_OK)
        return rc;
    rc = cli_session_do(&cluster, what, DFS_CLIENT_SESSION_CLOSE, &order, NULL, NULL);
    cli_session_close(&cluster);
    if (rc == DFS_OK && cli->json)
        cli_print_json(json_pack("{s:o}", "id", cli_json_number(order.session)));
    else if (rc == DFS_OK)
        (void)printf("session %llu has ended; its locks and reserved file names were released\n",
                     (unsigned long long)order.session);
    return rc;
}

enum { OPTION_FILES, OPTION_YES };
static const struct dfs_option sessions_list[] = {
    [OPTION_FILES] = {"files", 0, NULL, "also list the files that each client last reported as open"},
    [OPTION_YES] = {"yes", 0, NULL, "do not ask for confirmation"},
    CLI_OPTIONS,
};

enum dfs_status cli_sessions(int argc, char **argv)
{
    struct cli cli;
    bool open_files = false;
    bool yes = false;
    int at;

    cli_options_init(&cli, "sessions", sessions_list, sizeof sessions_list / sizeof sessions_list[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0)
        *(at == OPTION_YES ? &yes : &open_files) = true;
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    const bool ends = cli_is(&cli, "end");
    const enum dfs_status rc = cli_check_arguments(&cli, ends ? 2 : 0, ends ? 2 : 1, "argument ID (see dfs sessions)");

    if (rc == DFS_OK && !ends)
        return list(&cli, open_files);
    return rc != DFS_OK ? rc : end(&cli, cli.operands[1], yes);
}
