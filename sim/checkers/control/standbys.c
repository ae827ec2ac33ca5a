/*
 * standbys: all metadata servers have the same state after the same batch of the shared journal, whether they wrote
 * it, followed it or replayed it over a checkpoint.
 *
 * A server is sampled after a step that leaves its state at a batch boundary. A sample reads all of its private state,
 * so a large state is sampled at fewer batches, which are the same on all servers.
 */
#include "core/base/mem.h"
#include "core/meta/journal/journal.h"
#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"
#include "sim/checkers/checkers.h"
#include "sim/checkers/control/digests.h"
#include "sim/world/exemptions.h"

/* Samples of the newest batches. */
#define SAMPLES 256

/* Each batch is sampled up to this many names; with twice as many, every second one, and so on. */
#define NAMES_PER_BATCH 64

struct sample {
    uint64_t batch;
    uint64_t mark; /* tells apart batches that different leaders gave the same number */
    const struct sim_host *host;
    struct sim_digests digests;
};

struct state {
    struct sample *samples;
    struct {
        uint64_t batch;
        uint64_t mark;
    } newest[SIM_METADATA_MAX]; /* the position at which each server was last looked at */
};

static bool is_sampled(const struct dfs_meta *meta, uint64_t batch)
{
    uint64_t every = 1;

    while (every * NAMES_PER_BATCH < meta->ns->paths.index.count + meta->ns->trash.count + meta->ns->rows.by_slot.count)
        every *= 2;
    return batch % every == 0;
}

static void compare(struct sim_run *run, struct sim_host *host, const struct sample *own, const struct sample *other)
{
    const char *part = sim_digests_difference(&own->digests, &other->digests);

    if (part != NULL)
        sim_run_violation(run, "standbys", host,
                          "after applying journal batch %llu, this metadata server's %s differ from those of %s",
                          (unsigned long long)own->batch, part, sim_host_name(other->host));
}

/* Whether the server is at a batch boundary at which it has not been looked at. */
static bool has_moved(const struct sim_run *run, struct state *state, struct sim_host *host)
{
    const struct dfs_meta *meta = sim_host_machine(host);
    uint32_t server = 0;

    while (sim_cluster_meta_node(run->cluster, server)->host != host)
        server++;
    if (meta->phase != META_SERVING && meta->phase != META_FOLLOWING) {
        state->newest[server].batch = 0; /* a replay may end where the last process was */
        return false;
    }
    const uint64_t batch = meta_journal_newest(meta->journal);

    if (meta->journal->open_records > 0 ||
        (state->newest[server].batch == batch && state->newest[server].mark == meta->mark))
        return false;
    state->newest[server].batch = batch;
    state->newest[server].mark = meta->mark;
    return true;
}

static void after_step(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_event *event,
                       dfs_time_ns deadline)
{
    const struct dfs_meta *meta = sim_host_machine(host);
    struct state *state = arg;

    (void)event, (void)deadline;
    if (state->samples == NULL || !has_moved(run, state, host))
        return;
    const uint64_t batch = meta_journal_newest(meta->journal);
    struct sample *kept = &state->samples[batch % SAMPLES];

    if (SIM_EXEMPT(run, STANDBYS_SAMPLED, !is_sampled(meta, batch)))
        return;
    const struct sample sample = {.batch = batch, .mark = meta->mark, .host = host, .digests = sim_digests_of(meta)};

    if (kept->batch == batch && kept->mark == meta->mark)
        compare(run, host, &sample, kept);
    else
        *kept = sample;
}

static void init(struct sim_run *run, void *arg)
{
    struct state *state = arg;

    if (run->cluster->log != NULL)
        state->samples = dfs_alloc_zero_array(SAMPLES, sizeof *state->samples);
}

static void close_state(struct sim_run *run, void *arg)
{
    (void)run;
    dfs_free(((struct state *)arg)->samples);
}

const struct sim_checker sim_checker_standbys = {
    .name = "standbys",
    .state_bytes = sizeof(struct state),
    .hooks = {.init = init, .close = close_state, .steps = 1u << DFS_ROLE_META, .after_step = after_step}};
