#include "tests/support/timed_rig.h"

#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static struct timed_server *charged;
static const struct dfs_disk_ops *fake_disk;
static double clock_cost_ns;

uint64_t timed_held_bytes(void)
{
    const struct mallinfo2 info = mallinfo2();

    return info.uordblks + info.hblkhd;
}

static double cpu_ns(void)
{
    struct timespec at;

    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &at);
    return (double)at.tv_sec * 1e9 + (double)at.tv_nsec;
}

void timed_calibrate(void)
{
    const unsigned samples = 1000000;
    const double begin = cpu_ns();

    for (unsigned i = 0; i < samples; i++)
        clock_cost_ns = (cpu_ns() - begin) / samples;
}

void timed_charge(struct timed_server *server)
{
    charged = server;
}

/* The time of the fake peers and of the clock is constant, and would hide a rise. */
static dfs_time_ns timed_step(void *machine, const struct dfs_event *event)
{
    const double begin = cpu_ns();
    const dfs_time_ns deadline = nrig_step(machine, event);
    const double took = cpu_ns() - begin - clock_cost_ns;

    charged->cpu_ns += took;
    if (took > charged->longest_step_ns)
        charged->longest_step_ns = took;
    return deadline;
}

static void discard_writes(void *ctx, const struct dfs_disk_op *op)
{
    struct dfs_disk_op empty = *op;

    /* The server would find its files truncated, and write checkpoints that a real disk does not cause. */
    if (op->token == META_DISK_TOKEN(META_DISK_PRESENCE, 0))
        return;
    if (op->verb == DFS_DISK_WRITE && strstr(op->name, "checkpoint") != NULL)
        charged->checkpoint_bytes += (double)op->length;
    empty.length = 0;
    fake_disk->submit(ctx, &empty);
}

void timed_init(struct timed_server *server)
{
    static const struct dfs_disk_ops disk = {.submit = discard_writes};
    struct nodes_rig *n = &server->rig.c.n;

    crig_init(&server->rig.c);
    n->config.checkpoint_every_bytes = 0;
    n->f.disk_capacity_bytes = n->f.disk_free_bytes = UINT64_C(1) << 40;
    for (unsigned i = 0; i < TIMED_NODES; i++)
        n->nodes[i].capacity_bytes = n->nodes[i].free_bytes = UINT64_C(1) << 44;
    fake_disk = n->f.env.disk;
    n->f.env.disk = &disk;
    charged = server;
}

void timed_start(struct timed_server *server)
{
    struct nodes_rig *n = &server->rig.c.n;

    timed_init(server);
    crig_start(&server->rig.c, TIMED_NODES);
    server->client = crig_client(&server->rig.c, 1, "rw:/");
    fake_attach(&n->f, n->meta, timed_step);
}

void timed_put(struct timed_server *server, const char *path)
{
    struct nodes_rig *n = &server->rig.c.n;
    struct fake_conn *client = fake_conn_of(&n->f, server->client);

    if (crig_put(&server->rig.c, server->client, path, 4096) != DFS_OK) {
        (void)fprintf(stderr, "cannot create a file: %s\n", server->rig.c.words);
        exit(1);
    }
    server->files++;
    client->out_at = client->out_count = 0;
    for (unsigned k = 0; k < TIMED_NODES; k++)
        nrig_fold(n, k);
}
