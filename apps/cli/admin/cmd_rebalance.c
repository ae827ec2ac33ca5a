/* dfs rebalance: moves blocks to data servers that are emptier than the others, slowly and while clients work. */
#include "apps/cli/admin/servers.h"

#include <stdio.h>

enum { REBALANCE_DRY_RUN, REBALANCE_STOP };
static const struct dfs_option rebalance_list[] = {
    [REBALANCE_DRY_RUN] = {"dry-run", 'n', NULL, "only report how much would be moved"},
    [REBALANCE_STOP] = {"stop", 0, NULL, "stop rebalancing; moves in progress are completed"},
    CLI_OPTIONS,
};

static void take_balance(void *ctx, const struct dfs_client_result *result)
{
    json_t **balance = ctx;
    const struct dfs_m_rebalance_done *done = result->message;
    json_t *shares;

    if (result->status != DFS_OK || result->number != DFS_MSG_REBALANCE_DONE)
        return;
    shares = json_array();
    for (uint32_t i = 0; i < done->shares_count; i++)
        (void)json_array_append_new(shares, json_pack("{s:o, s:o, s:o}", "node", cli_json_id(&done->shares[i].node),
                                                      "has_bytes", cli_json_number(done->shares[i].has_bytes),
                                                      "share_bytes", cli_json_number(done->shares[i].share_bytes)));
    *balance = json_pack("{s:b, s:o, s:o, s:o, s:o, s:o, s:o}", "runs", (int)done->runs, "left_bytes",
                         cli_json_number(done->left_bytes), "moving", cli_json_number(done->moving), "moved_blocks",
                         cli_json_number(done->moved_blocks), "moved_bytes", cli_json_number(done->moved_bytes),
                         "bytes_per_s", cli_json_number(done->bytes_per_s), "servers", shares);
}

static void print_balance(json_t *balance, json_t *servers)
{
    const uint64_t left = cli_number_of(balance, "left_bytes");
    const uint64_t rate = cli_number_of(balance, "bytes_per_s");
    json_t *labels = cli_server_labels(servers);
    char sizes[2][CLI_SIZE_BYTES];
    json_t *server;
    size_t i;

    (void)printf("%-22s  %10s  %10s\n", "NAME", "STORED", "TARGET");
    json_array_foreach(json_object_get(balance, "servers"), i, server)
    {
        (void)printf("%-22s  %10s  %10s\n", cli_server_label(labels, cli_text_of(server, "node")),
                     cli_size(cli_number_of(server, "has_bytes"), sizes[0]),
                     cli_size(cli_number_of(server, "share_bytes"), sizes[1]));
    }
    json_decref(labels);
    if (json_array_size(json_object_get(balance, "servers")) == DFS_SHARES_MAX)
        (void)printf("only the first %d servers are listed; the others are rebalanced too\n", DFS_SHARES_MAX);
    if (left == 0)
        (void)printf("nothing to move: each server has its share. A host keeps its replica of a block if the other "
                     "hosts have theirs, so a full host may need another disk\n");
    else
        (void)printf("%s to move, which takes at least %llu s at %s/s (setting rebalance_bandwidth)\n",
                     cli_size(left, sizes[0]), (unsigned long long)(rate == 0 ? 0 : left / rate),
                     cli_size(rate, sizes[1]));
    (void)printf(
        "%s\n", json_is_true(json_object_get(balance, "runs"))
                    ? "rebalancing is running; see its progress with dfs status, or cancel it with dfs rebalance --stop"
                : cli_number_of(balance, "moving") > 0
                    ? "rebalancing is stopping; moves in progress are being completed"
                    : "rebalancing is not running");
}

enum dfs_status cli_rebalance(int argc, char **argv)
{
    struct dfs_m_rebalance order = {.action = DFS_REBALANCE_BEGIN};
    struct cli_session session;
    struct cli cli;
    json_t *balance = NULL;
    int at;
    enum dfs_status rc;

    cli_options_init(&cli, "rebalance", rebalance_list, sizeof rebalance_list / sizeof rebalance_list[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0)
        order.action = at == REBALANCE_DRY_RUN ? DFS_REBALANCE_ASK : DFS_REBALANCE_END;
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    rc = cli_check_arguments(&cli, 0, 0, "nothing");
    if (rc != DFS_OK)
        return rc;
    rc = cli_session_open(&session, &cli, true, "REBALANCE");
    if (rc != DFS_OK)
        return rc;
    rc = cli_session_do(&session, "REBALANCE", DFS_CLIENT_REBALANCE, &order, take_balance, &balance);
    if (rc == DFS_OK && cli.json) {
        cli_print_json(json_incref(balance));
    } else if (rc == DFS_OK) {
        json_t *servers = cli_servers_names(&session);

        print_balance(balance, servers);
        json_decref(servers);
    }
    json_decref(balance);
    cli_session_close(&session);
    return rc;
}
