#include "apps/cli/admin/without.h"

#include "core/base/minmax.h"

#include <stdio.h>

/* Files that safe-to-stop names. */
#define PATHS_SHOWN 10

static void add_page(struct cli_without *without, const struct dfs_m_without_page *page)
{
    without->stops |= page->stops;
    if (page->objection.count > 0)
        (void)snprintf(without->objection, sizeof without->objection, "%s", page->objection.at);
    without->unreadable += page->unreadable;
    without->nowhere_else += page->nowhere_else;
    without->thin += page->thin;
    without->uncompared += page->uncompared;
    without->incomparable += page->incomparable;
    without->crowded += page->crowded;
    without->disputed += page->disputed;
    without->thin_bytes += page->thin_bytes;
    without->wanted = (uint32_t)dfs_max(without->wanted, page->wanted);
    without->keepers = page->keepers;
    without->orphans = page->orphans;
    without->room_bytes = page->room_bytes;
    without->bytes_per_s = page->repair_bytes_per_s;
    (void)snprintf(without->refusal, sizeof without->refusal, "%s", page->refusal.at);
    if (without->paths != nullptr)
        cli_fsck_paths_add(without->paths, page->paths,
                           dfs_min(page->paths_count, PATHS_SHOWN - without->paths->count));
}

enum dfs_status cli_without_ask(struct cli_session *session, const char *what, struct cli_stopping *typed,
                                struct cli_without *without)
{
    DFS_OWNED struct dfs_m_without_page *page = nullptr;
    struct dfs_m_without ask = {
        .nodes = typed->nodes, .nodes_count = typed->count, .hosts = typed->hosts, .hosts_count = typed->hosts_count};

    *without = (struct cli_without){.paths = without->paths};
    do {
        const enum dfs_status status = cli_call_without(session, what, &ask, &page);

        if (status != DFS_OK)
            return status;
        add_page(without, page);
        if (page->next == 0)
            return DFS_OK;
        ask.next = page->next;
    } while (session->interrupts == 0);
    return DFS_ABORTED;
}

enum dfs_status cli_stopping_read(struct cli *cli, const char *what, struct cli_stopping *typed,
                                  struct cli_servers *servers)
{
    enum dfs_status status = cli_servers_fetch(&cli->session, what, servers);

    DFS_ASSERT(typed->count == 0 && cli->operands_count <= DFS_WITHOUT_NODES_MAX);
    for (int i = 0; status == DFS_OK && i < cli->operands_count; i++) {
        const struct cli_server *server = nullptr;

        status = cli_servers_pick(&cli->session, servers, what, cli->operands[i], &server);
        if (status == DFS_OK)
            typed->nodes[typed->count++].node = server->record->node;
    }
    return status;
}
