/* dfs rebalance: moves blocks to data servers that are emptier than the others, slowly and while clients work. */
#include "apps/cli/admin/servers.h"

#include <stdio.h>

struct rebalance {
    bool is_dry_run;
    bool stops;
};

static const struct cli_option options[] = {
    CLI_FLAG(rebalance, is_dry_run, "dry-run", 'n', "only report how much would be moved", .group = 1),
    CLI_FLAG(rebalance, stops, "stop", 0, "stop rebalancing; moves in progress are completed", .group = 1),
};

static json_t *balance_json(const struct dfs_m_rebalance_done *done)
{
    json_t *shares = json_array();

    for (uint32_t i = 0; i < done->shares_count; i++)
        (void)json_array_append_new(shares, json_pack("{s:o, s:o, s:o}", "node", cli_json_id(&done->shares[i].node),
                                                      "has_bytes", cli_json_number(done->shares[i].has_bytes),
                                                      "share_bytes", cli_json_number(done->shares[i].share_bytes)));
    return json_pack("{s:b, s:o, s:o, s:o, s:o, s:o, s:o}", "runs", (int)done->runs, "left_bytes",
                     cli_json_number(done->left_bytes), "moving", cli_json_number(done->moving), "moved_blocks",
                     cli_json_number(done->moved_blocks), "moved_bytes", cli_json_number(done->moved_bytes),
                     "bytes_per_s", cli_json_number(done->bytes_per_s), "servers", shares);
}

static void print_balance(struct cli_session *session, const struct dfs_m_rebalance_done *done)
{
    CLI_SCOPED(cli_servers) servers = cli_servers_fetch_quietly(session);
    const uint64_t left = done->left_bytes;
    const uint64_t rate = done->bytes_per_s;
    char sizes[2][CLI_SIZE_BYTES];

    (void)printf("%-22s  %10s  %10s\n", "NAME", "STORED", "TARGET");
    for (const struct dfs_w_share *share = done->shares; share < done->shares + done->shares_count; share++)
        (void)printf("%-22s  %10s  %10s\n", cli_label_of(&servers, &share->node).text,
                     cli_size(share->has_bytes, sizes[0]), cli_size(share->share_bytes, sizes[1]));
    if (done->shares_count == DFS_SHARES_MAX)
        (void)printf("only the first %d servers are listed; the others are rebalanced too\n", DFS_SHARES_MAX);
    if (left == 0)
        (void)printf("nothing to move: each server has its share. A host keeps its replica of a block if the other "
                     "hosts have theirs, so a full host may need another disk\n");
    else
        (void)printf("%s to move, which takes about %llu s at %s/s\n", cli_size(left, sizes[0]),
                     (unsigned long long)(rate == 0 ? 0 : left / rate), cli_size(rate, sizes[1]));
    if (done->runs != 0)
        (void)printf(
            "rebalancing is running; see its progress with dfs status, or cancel it with dfs rebalance --stop\n");
    else if (done->moving > 0)
        (void)printf("rebalancing is stopping; moves in progress are being completed\n");
    else
        (void)printf("rebalancing is not running\n");
}

static enum dfs_status rebalance(struct cli *cli, const struct rebalance *given)
{
    struct dfs_m_rebalance order = {.action = DFS_REBALANCE_BEGIN};
    DFS_OWNED struct dfs_m_rebalance_done *done = nullptr;
    enum dfs_status status = cli_connect(cli, "REBALANCE");

    if (given->is_dry_run)
        order.action = DFS_REBALANCE_ASK;
    else if (given->stops)
        order.action = DFS_REBALANCE_END;
    if (status == DFS_OK)
        status = cli_call_rebalance(&cli->session, "REBALANCE", &order, &done);
    if (status == DFS_OK && cli->json)
        cli_print_json(balance_json(done));
    else if (status == DFS_OK)
        print_balance(&cli->session, done);
    return status;
}

CLI_COMMAND_WITH(rebalance, rebalance, rebalance, options);
