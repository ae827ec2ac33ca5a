/*
 * bench_trash.c - what early expiry costs a metadata server with a large trash. Exits with 1 if it stalls the server.
 *
 *   bench_trash [VERSIONS]     default: 1,000,000
 */
#include "core/meta/content/shortage.h"
#include "tests/support/timed_rig.h"

#include <stdio.h>
#include <stdlib.h>

#define VERSIONS_PER_PATH 10
#define FILE_BYTES 4096
#define STEP_MAX_MS 20
#define INTERVALS_MAX 60

static struct timed_server server;

static dfs_time_ns untimed_step(void *meta, const struct dfs_event *event)
{
    return dfs_meta_step(meta, event);
}

/* Limits the trash to this many versions, and returns whether the goal is met. */
static bool shrink_to(uint64_t versions)
{
    struct clients_rig *rig = &server.rig.c;
    const struct dfs_meta *meta = rig->n.meta;
    const uint32_t before = meta->ns->trash.count;
    const dfs_conn admin = crig_client(rig, 2, "a:/");
    const struct dfs_m_set_quota limit = {.operation = crig_operation(rig),
                                          .path = dfs_text_of("top"),
                                          .sets_trash = 1,
                                          .trash_max = versions * FILE_BYTES};

    server.cpu_ns = server.longest_step_ns = 0;
    (void)crig_ask(rig, admin, DFS_MSG_SET_QUOTA, &limit);
    for (int i = 0; i < INTERVALS_MAX && (meta->ns->trash.count > versions || meta->reclaim->round != NULL); i++)
        nrig_live(&rig->n, NRIG_INTERVAL);
    (void)printf("from %u to %u versions: %.2f s of CPU, longest step %.1f ms (goal: at most %d)\n", before,
                 meta->ns->trash.count, server.cpu_ns / 1e9, server.longest_step_ns / 1e6, STEP_MAX_MS);
    return meta->ns->trash.count == versions && server.longest_step_ns <= STEP_MAX_MS * 1e6;
}

int main(int argc, char **argv)
{
    const uint64_t paths = (argc > 1 ? strtoull(argv[1], NULL, 10) : 1000000) / VERSIONS_PER_PATH;
    const uint64_t versions = paths * VERSIONS_PER_PATH;
    char path[64];

    if (paths == 0) {
        (void)fprintf(stderr, "bench_trash: give at least %d versions\n", VERSIONS_PER_PATH);
        return 2;
    }
    timed_calibrate();
    timed_start(&server);
    timed_charge(&server);
    struct nodes_rig *n = &server.rig.c.n;
    dfs_time_ns (*const timed_step)(void *, const struct dfs_event *) = n->f.step;

    fake_attach(&n->f, n->meta, untimed_step); /* reading the clock would take most of the time */
    for (uint64_t i = 0; i < versions + paths; i++) {
        (void)snprintf(path, sizeof path, "top/d%u/f%u", (unsigned)(i % paths % 1000), (unsigned)(i % paths));
        timed_put(&server, path);
    }
    fake_attach(&n->f, n->meta, timed_step);
    const bool is_met = shrink_to(versions - 1);

    return shrink_to(versions - paths) && is_met ? 0 : 1;
}
