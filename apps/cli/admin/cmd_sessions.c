/* dfs sessions: the clients that have files open, with their locks and reserved names. */
#include "apps/cli/admin/records.h"
#include "apps/common/status/json.h"
#include "core/base/minmax.h"
#include "core/conf/text.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* dfs sessions ls -------------------------------------------------------------------------------------------------- */

struct listing {
    bool with_files;
};

static const struct cli_option listing_options[] = {
    CLI_FLAG(listing, with_files, "files", 0, "also list the files that each client last reported as open"),
};

CLI_RECORDS(holds, hold);

struct client {
    struct dfs_w_session *session;
    struct holds holds;
    struct holds files;
};

struct clients {
    struct client *at;
    size_t count;
};

static void clients_close(struct clients *clients)
{
    for (size_t i = 0; i < clients->count; i++) {
        dfs_free(clients->at[i].session);
        holds_close(&clients->at[i].holds);
        holds_close(&clients->at[i].files);
    }
    dfs_free(clients->at);
}

static enum dfs_status read_sessions(struct cli_session *cluster, struct clients *clients)
{
    DFS_OWNED struct dfs_m_sessions_page *page = nullptr;
    struct dfs_m_sessions from = {};

    do {
        const enum dfs_status status = cli_call_sessions(cluster, "SESSIONS", &from, &page);

        if (status != DFS_OK)
            return status;
        for (uint32_t i = 0; i < page->sessions_count; i++) {
            clients->at = dfs_grow_array(clients->at, clients->count, sizeof *clients->at);
            clients->at[clients->count++] =
                (struct client){.session = cli_copy(&dfs_layout_session, &page->sessions[i])};
            from.after = page->sessions[i].id;
        }
    } while (page->more != 0 && page->sessions_count > 0 && cluster->interrupts == 0);
    return DFS_OK;
}

/* Reads what a session holds, or what it has open. */
static enum dfs_status read_holds(struct cli_session *cluster, uint64_t id, bool open_files, struct holds *holds)
{
    DFS_OWNED struct dfs_m_sessions_page *page = nullptr;
    struct dfs_m_sessions from = {.session = id, .open_files = open_files};
    enum dfs_status status;

    while ((status = cli_call_sessions(cluster, "SESSIONS", &from, &page)) == DFS_OK) {
        holds_add(holds, page->holds, page->holds_count);
        if (page->more == 0 || page->holds_count == 0 || cluster->interrupts > 0)
            break;
        from.after = page->holds[page->holds_count - 1].entry;
    }
    return status;
}

static bool is_lease(const struct dfs_w_hold *hold)
{
    return hold->path.count > 0 && hold->path.at[hold->path.count - 1] == '/';
}

/* The first lock of a hold, as it is shown. */
struct lock {
    const char *class;
    const char *type;
    uint64_t first;
    bool has_last;
};

static struct lock lock_of(const struct dfs_w_range *range)
{
    return (struct lock){.class = range->lock_class == DFS_LOCK_FLOCK ? "flock" : "fcntl",
                         .type = range->type == DFS_LOCK_EXCLUSIVE ? "exclusive" : "shared",
                         .first = dfs_min(range->first, INT64_MAX),
                         .has_last = range->last < INT64_MAX};
}

static json_t *hold_json(const struct dfs_w_hold *hold)
{
    const struct lock lock = lock_of(&hold->range);
    json_t *first_lock = json_null();

    if (hold->ranges > 0)
        first_lock = json_pack("{s:s, s:s, s:o, s:o}", "class", lock.class, "type", lock.type, "first",
                               cli_json_number(lock.first), "last",
                               lock.has_last ? cli_json_number(hold->range.last) : json_null());
    return json_pack("{s:o, s:o, s:b, s:b, s:o, s:o}", "entry", cli_json_number(hold->entry), "path",
                     cli_json_text(&hold->path), "reserved", hold->reserves != 0 && !is_lease(hold), "write_lease",
                     is_lease(hold), "locked_ranges", cli_json_number(hold->ranges), "first_lock", first_lock);
}

static json_t *client_json(const struct client *client, bool with_files)
{
    json_t *json = dfs_session_json(client->session);
    json_t *holds = json_array();
    json_auto_t *files = json_array();

    for (size_t i = 0; i < client->holds.count; i++)
        (void)json_array_append_new(holds, hold_json(client->holds.at[i]));
    for (size_t i = 0; i < client->files.count; i++)
        (void)json_array_append_new(files, json_pack("{s:o, s:o}", "entry", cli_json_number(client->files.at[i]->entry),
                                                     "path", cli_json_text(&client->files.at[i]->path)));
    (void)json_object_set_new(json, "holds", holds);
    if (with_files)
        (void)json_object_set(json, "files", files);
    return json;
}

static void print_hold(const struct dfs_w_hold *hold)
{
    const struct lock lock = lock_of(&hold->range);
    char shown[CLI_SHOWN_BYTES];

    (void)printf("    %s:", cli_shown(hold->path.at, shown));
    if (is_lease(hold))
        (void)printf(" write lease");
    else if (hold->reserves != 0 && hold->ranges > 0)
        (void)printf(" name reserved,");
    else if (hold->reserves != 0)
        (void)printf(" name reserved");
    if (hold->ranges > 0) {
        (void)printf(" %s %s lock", lock.type, lock.class);
        if (lock.has_last)
            (void)printf(" on bytes %llu to %llu", (unsigned long long)lock.first,
                         (unsigned long long)hold->range.last);
        else if (lock.first > 0)
            (void)printf(" from byte %llu", (unsigned long long)lock.first);
    }
    if (hold->ranges > 1)
        (void)printf(" and %u more", hold->ranges - 1);
    (void)printf("\n");
}

static void print_clients(const struct clients *clients)
{
    char shown[2][CLI_SHOWN_BYTES];

    if (clients->count == 0) {
        (void)printf("no sessions: no mount or program has used a file recently\n");
        return;
    }
    (void)printf("%-16s  %-16s  %-20s  %-6s  %10s  %10s\n", "ID", "ACCOUNT", "HOST", "KIND", "LAST SEEN", "OPEN FILES");
    for (const struct client *client = clients->at; client < clients->at + clients->count; client++) {
        const struct dfs_w_session *session = client->session;

        (void)printf("%-16llu  %-16s  %-20s  %-6s  %4llu s ago  %10u\n", (unsigned long long)session->id,
                     cli_shown(session->user.at, shown[0]), cli_shown(session->host.at, shown[1]),
                     session->is_mount != 0 ? "mount" : "libdfs", (unsigned long long)(session->silent_ms / 1000),
                     session->pins);
        for (size_t i = 0; i < client->holds.count; i++)
            print_hold(client->holds.at[i]);
        for (size_t i = 0; i < client->files.count; i++) {
            if (client->files.at[i]->path.count == 0)
                (void)printf("    (deleted file): open\n");
            else
                (void)printf("    %s: open\n", cli_shown(client->files.at[i]->path.at, shown[0]));
        }
    }
}

static enum dfs_status list(struct cli *cli, const struct listing *given)
{
    CLI_SCOPED(clients) clients = {};
    enum dfs_status status = cli_connect(cli, "SESSIONS");

    if (status == DFS_OK)
        status = read_sessions(&cli->session, &clients);
    for (size_t i = 0; status == DFS_OK && i < clients.count; i++) {
        struct client *client = &clients.at[i];

        if (client->session->locks > 0 || client->session->reservations > 0)
            status = read_holds(&cli->session, client->session->id, false, &client->holds);
        if (status == DFS_OK && given->with_files)
            status = read_holds(&cli->session, client->session->id, true, &client->files);
    }
    if (status == DFS_OK && cli->json) {
        json_t *array = json_array();

        for (size_t i = 0; i < clients.count; i++)
            (void)json_array_append_new(array, client_json(&clients.at[i], given->with_files));
        cli_print_json(array);
    } else if (status == DFS_OK) {
        print_clients(&clients);
    }
    return status;
}

CLI_COMMAND_WITH(sessions_ls, list, listing, listing_options);

/* dfs sessions end ------------------------------------------------------------------------------------------------- */

struct ending {
    bool yes;
};

static const struct cli_option ending_options[] = {
    CLI_FLAG(ending, yes, "yes", 0, "do not ask for confirmation"),
};

static enum dfs_status end(struct cli *cli, const struct ending *given)
{
    const char *typed = cli->operands[0];
    char what[48];

    errno = 0;
    const struct dfs_m_session_close order = {.session = strtoull(typed, nullptr, 10)};

    if (order.session == 0 || errno != 0 || typed[strspn(typed, "0123456789")] != '\0')
        return cli_bad_usage(cli, "invalid ID \"%s\": expected a number from the first column of dfs sessions",
                             dfs_quote_text(typed).text);
    enum dfs_status status = cli_can_ask(
        cli, given->yes, "ending a session can discard writes that the client has not stored in the cluster yet");

    if (status != DFS_OK)
        return status;
    if (!given->yes &&
        !cli_ask("If the client is still running, it loses its locks and any writes that it has not stored yet.\n"
                 "End its session?"))
        return cli_bad_usage(cli, "the session was not ended");
    (void)snprintf(what, sizeof what, "SESSION %llu", (unsigned long long)order.session);
    status = cli_connect(cli, what);
    if (status == DFS_OK)
        status = cli_call_session_close(&cli->session, what, &order, nullptr);
    if (status == DFS_OK && cli->json)
        cli_print_json(json_pack("{s:o}", "id", cli_json_number(order.session)));
    else if (status == DFS_OK)
        (void)printf("session %llu has ended; its locks and reserved file names were released\n",
                     (unsigned long long)order.session);
    return status;
}

CLI_COMMAND_WITH(sessions_end, end, ending, ending_options, .required = {"argument ID (see dfs sessions)"});
