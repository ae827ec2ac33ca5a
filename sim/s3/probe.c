/* Single requests after the workload has been judged, for the operator's probes. */
#include "core/base/assert.h"
#include "sim/s3/internal.h"

#include <string.h>

#define PATIENCE_MS 300000
#define RETRY_NS (100 * DFS_MILLISECONDS)

struct probe {
    struct sim_exchange exchange;
    struct dfs_text expected;
    bool has_ended;
    enum dfs_status status;
};

static void on_ended(struct sim_exchange *exchange)
{
    struct probe *probe = dfs_container_of(exchange, struct probe, exchange);
    const struct dfs_text body = {(const char *)exchange->bytes, (uint32_t)exchange->count};

    probe->has_ended = true;
    if (exchange->status == 503)
        probe->status = DFS_UNAVAILABLE;
    else if (exchange->status != 200 || !exchange->is_complete)
        probe->status = DFS_REFUSED;
    else if (probe->expected.count > 0 && !dfs_text_equal(body, probe->expected))
        probe->status = DFS_BLOCK_CORRUPT;
    else
        probe->status = DFS_OK;
}

static struct probe *send_probe(struct sim_s3 *s3, const char *method, const char *path, const char *content)
{
    struct sim_node *gateway = s3->run->cluster->gateways;
    struct probe *probe = dfs_arena_take(&s3->arena, 1, sizeof *probe);
    const bool is_put = strcmp(method, "PUT") == 0;
    const char *body = is_put ? content : "";
    struct sim_s3_draft draft = {.arena = &s3->arena,
                                 .method = method,
                                 .path = path,
                                 .body = (const uint8_t *)sim_s3_print(&s3->arena, "%s", body),
                                 .body_bytes = strlen(body),
                                 .key = sim_access_keys[SIM_KEY_OWNER].key,
                                 .secret = sim_access_keys[SIM_KEY_OWNER].secret,
                                 .now = sim_host_wall(gateway->host)};

    *probe = (struct probe){.exchange.ended = on_ended, .status = DFS_TIMEOUT};
    if (!is_put)
        probe->expected = dfs_text_of(sim_s3_print(&s3->arena, "%s", content));
    sim_s3_sign(&draft, &probe->exchange);
    sim_gateway_send(gateway, &probe->exchange);
    return probe;
}

enum dfs_status sim_s3_probe(struct sim_s3 *s3, const char *method, const char *path, const char *content)
{
    struct sim_world *world = s3->run->world;
    struct sim_host *host = s3->run->cluster->gateways->host;
    const dfs_time_ns end = sim_world_now(world) + PATIENCE_MS * DFS_MILLISECONDS;

    DFS_ASSERT(s3->is_finished);
    s3->history.is_unwatched = true;
    if (!sim_host_is_up(host))
        sim_host_restart(host);
    for (;;) {
        const struct probe *probe = send_probe(s3, method, path, content);

        while (!probe->has_ended && sim_world_now(world) < end)
            (void)sim_world_run(world, sim_world_now(world) + DFS_MILLISECONDS);
        if (probe->status != DFS_UNAVAILABLE || sim_world_now(world) >= end)
            return probe->status;
        (void)sim_world_run(world, sim_world_now(world) + RETRY_NS);
    }
}
