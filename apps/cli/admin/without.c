#include "apps/cli/admin/without.h"

#include "apps/cli/admin/servers.h"

#include <stdio.h>

/* Files that safe-to-stop names. */
#define PATHS_SHOWN 10

static void take_without(void *ctx, const struct dfs_client_result *result)
{
    struct cli_without *without = ctx;
    const struct dfs_m_without_page *page = result->message;

    if (result->status != DFS_OK || result->number != DFS_MSG_WITHOUT_PAGE)
        return;
    without->next = page->next;
    without->stops |= page->stops;
    if (page->objection.count > 0)
        (void)snprintf(without->objection, sizeof without->objection, "%.*s", (int)page->objection.count,
                       page->objection.at);
    without->unreadable += page->unreadable;
    without->nowhere_else += page->nowhere_else;
    without->thin += page->thin;
    without->uncompared += page->uncompared;
    without->incomparable += page->incomparable;
    without->crowded += page->crowded;
    without->disputed += page->disputed;
    without->thin_bytes += page->thin_bytes;
    without->wanted = page->wanted > without->wanted ? page->wanted : without->wanted;
    without->keepers = page->keepers;
    without->orphans = page->orphans;
    without->room_bytes = page->room_bytes;
    without->bytes_per_s = page->repair_bytes_per_s;
    (void)snprintf(without->refusal, sizeof without->refusal, "%.*s", (int)page->refusal.count, page->refusal.at);
    for (uint32_t i = 0; i < page->paths_count && json_array_size(without->paths) < PATHS_SHOWN; i++)
        (void)json_array_append_new(without->paths, cli_json_text(&page->paths[i].path));
}

enum dfs_status cli_without_ask(struct cli_session *session, const char *what, struct cli_stopping *typed,
                                struct cli_without *without)
{
    enum dfs_status rc;

    *without = (struct cli_without){.paths = without->paths};
    do {
        const struct dfs_m_without ask = {.nodes = typed->nodes,
                                          .nodes_count = typed->count,
                                          .next = without->next,
                                          .hosts = typed->hosts,
                                          .hosts_count = typed->hosts_count};

        without->next = 0;
        rc = cli_session_do(session, what, DFS_CLIENT_WITHOUT, &ask, take_without, without);
    } while (rc == DFS_OK && without->next != 0 && session->interrupts == 0);
    return rc == DFS_OK && without->next != 0 ? DFS_ABORTED : rc;
}

enum dfs_status cli_stopping_read(struct cli_session *session, const struct cli *cli, const char *what,
                                  struct cli_stopping *typed, json_t **ret_servers)
{
    enum dfs_status rc = cli_servers_read(session, what, ret_servers);

    for (int i = 0; rc == DFS_OK && i < cli->operands_count; i++) {
        json_t *server = NULL;

        rc = cli_server_find(session, *ret_servers, what, cli->operands[i], &server);
        if (rc == DFS_OK && dfs_id_parse(cli_text_of(server, "node"), &typed->nodes[typed->count].node))
            typed->count++;
    }
    return rc;
}
