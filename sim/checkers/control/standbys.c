/*
 * standbys: all metadata servers have the same state after the same batch of the shared journal, whether they wrote
 * it, followed it or replayed it over a checkpoint.
 *
 * A server is sampled after a step that leaves its state at a batch boundary. A sample reads all of its private state,
 * so a large state is sampled at fewer batches, which are the same on all servers.
 *
 * The samples also serve restarts.h, even with a single server. A backup must restore the state of its last batch. A
 * checkpoint is tried whenever a field of the leader's state has a kind of value that no earlier trial has had.
 */
#include "core/base/minmax.h"
#include "core/meta/journal/journal.h"
#include "core/meta/server/server.h"
#include "core/meta/state/blockmap.h"
#include "sim/checkers/checkers.h"
#include "sim/checkers/control/restarts.h"
#include "sim/world/exemptions.h"

/* Samples of the newest batches. */
#define SAMPLES 256

/* Each batch is sampled up to this many names; with twice as many, every second one, and so on. */
#define NAMES_PER_BATCH 64
#define BLOCKS_PER_NAME 16

struct sample {
    uint64_t batch;
    uint64_t mark; /* tells apart batches that different leaders gave the same number */
    const struct sim_host *host;
    struct sim_digests digests;
};

struct state {
    struct sample samples[SAMPLES];
    uint32_t tried[SIM_DIGEST_FIELDS]; /* the kinds of values that trial checkpoints have had */
    struct {
        uint64_t batch;
        uint64_t mark;
    } newest[SIM_METADATA_MAX]; /* the position at which each server was last looked at */
};

static bool is_sampled(const struct dfs_meta *meta, uint64_t batch)
{
    const struct meta_namespace *ns = meta->ns;
    const uint64_t names = ns->paths.index.count + ns->trash.count + ns->rows.by_slot.count;
    uint64_t every = 1;

    while (every * NAMES_PER_BATCH < dfs_max(names, meta->map->blocks.count / BLOCKS_PER_NAME))
        every *= 2;
    return batch % every == 0;
}

static void compare(struct sim_run *run, struct sim_host *host, const struct sample *own, const struct sample *other)
{
    const struct sim_difference difference = sim_digests_difference(&own->digests, &other->digests, SIM_SAME_BATCH);

    if (difference.record != NULL)
        sim_run_violation(
            run, "standbys", host,
            "after applying journal batch %llu, this metadata server differs from %s in the field %s of %s",
            (unsigned long long)own->batch, sim_host_name(other->host), difference.field, difference.record);
}

/* Notes the kinds of values in the sample, and returns whether one of them is new. */
static bool note_kinds(struct state *state, const struct sample *sample)
{
    uint32_t untried = 0;

    for (size_t i = 0; i < SIM_DIGEST_FIELDS; i++) {
        untried |= sample->digests.kinds[i] & ~state->tried[i];
        state->tried[i] |= sample->digests.kinds[i];
    }
    return untried != 0;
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
    if (!has_moved(run, state, host))
        return;
    const uint64_t batch = meta_journal_newest(meta->journal);
    struct sample *kept = &state->samples[batch % SAMPLES];

    if (SIM_EXEMPT(run, STANDBYS_SAMPLED, !is_sampled(meta, batch)))
        return;
    struct sample sample;

    sample.batch = batch;
    sample.mark = meta->mark;
    sample.host = host;
    sim_digests_of(meta, &sample.digests);
    if (meta->phase == META_SERVING && note_kinds(state, &sample))
        sim_restart_from_trial_checkpoint(run, host, &sample.digests);
    if (kept->batch == batch && kept->mark == meta->mark)
        compare(run, host, &sample, kept);
    else
        *kept = sample;
}

static void on_backup_files(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned)
{
    struct sim_host *host = seen->message->from;
    const struct state *state = arg;
    struct sim_dry_start start;
    struct sim_digests live;
    const bool is_offer = seen->body != NULL && !seen->message->injected && sim_cluster_is_meta(run->cluster, host);

    if (!is_offer || !sim_restart_from_backup(run, host, seen->body, &start))
        return;
    const struct sample *kept = &state->samples[start.batch % SAMPLES];

    if (kept->batch == start.batch && kept->mark == start.mark)
        live = kept->digests;
    else if (!SIM_EXEMPT(run, STANDBYS_SAMPLED, !sim_dry_start_is_level_with(&start, sim_host_machine(host))))
        sim_digests_of(sim_host_machine(host), &live);
    else
        return;
    const struct sim_difference difference = sim_digests_difference(&live, &start.digests, SIM_SAME_BATCH);

    if (difference.record != NULL)
        sim_run_violation(run, "power_cut", host,
                          "a restore of the backup that it offers would change the field %s of %s", difference.field,
                          difference.record);
}

static const struct sim_message_hook messages[] = {
    {.number = DFS_MSG_BACKUP_FILES, .when = SIM_SENT, .seen = on_backup_files},
};

const struct sim_checker sim_checker_standbys = {.name = "standbys",
                                                 .state_bytes = sizeof(struct state),
                                                 .hooks = {.steps = 1u << DFS_ROLE_META,
                                                           .after_step = after_step,
                                                           .messages = messages,
                                                           .messages_count = sizeof messages / sizeof messages[0]}};
