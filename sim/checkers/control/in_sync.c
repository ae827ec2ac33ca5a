/*
 * in_sync: the rules of the streamed journal (core/meta/failover/stream.h), judged by the disks and by etcd's own term.
 *
 * - When a batch is committed, and when the set changes, each server that may claim the term has the newest committed
 *   batch on stable storage. A disk that a fault has damaged or replaced makes no such promise.
 * - Only a member claims the term, and a standby loses no synced batch without such a fault.
 * - No leader replaces a committed batch, and no standby applies any other.
 */
#include "core/base/minmax.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/checkpoint.h"
#include "sim/checkers/checkers.h"
#include "sim/checkers/durability/dry_start.h"
#include "sim/world/term.h"

/* Where the last search of a server's disk has ended. */
struct cursor {
    const struct sim_file *file;
    uint64_t offset; /* of the batch that was found */
    uint64_t number;
};

struct state {
    struct meta_r_term term; /* as etcd has it */
    bool is_void;            /* an operator has put the journal back, and has not recovered it yet */
    bool has_disk_fault;     /* a start may have been unable to read a file */
    uint64_t committed;      /* the newest batch */
    uint64_t epoch;          /* of that */
    uint64_t own;            /* the first batch of that epoch */
    uint64_t in_etcd;        /* the newest that etcd has */
    struct cursor cursors[SIM_METADATA_MAX];
    bool was_replaced[SIM_METADATA_MAX]; /* its disk, by an older or an empty one */
};

/* Disks ------------------------------------------------------------------------------------------------------------ */

struct search {
    const struct sim_disk *disk;
    uint64_t number;
    const struct sim_file *file;
};

/* Names ascend, and a later file overrules. */
static bool find_file(void *arg, const char *name, const struct sim_file *file)
{
    struct search *search = arg;
    uint64_t first;

    if (meta_mirror_name_parse(name, &first) && first <= search->number)
        search->file = sim_surviving_file(search->disk, name) != NULL ? file : search->file;
    return true;
}

static bool has_batch(struct cursor *cursor, const struct sim_disk *disk, uint64_t number, uint64_t epoch)
{
    struct search search = {.disk = disk, .number = number};

    sim_disk_each(disk, SIM_DURABLE, find_file, &search);
    if (search.file == NULL)
        return false;
    uint64_t offset = cursor->offset;

    if (search.file != cursor->file || cursor->number > number ||
        sim_durable_batch(search.file, &offset).number != cursor->number)
        *cursor = (struct cursor){.file = search.file};
    for (offset = cursor->offset;;) {
        const uint64_t start = offset;
        const struct meta_batch batch = sim_durable_batch(search.file, &offset);

        if (batch.number == 0 || batch.number >= number) {
            *cursor = (struct cursor){search.file, start, batch.number};
            return batch.number == number && batch.epoch == epoch;
        }
    }
}

static bool makes_promises(const struct sim_run *run, const struct state *state, uint32_t server)
{
    const struct sim_node *node = sim_cluster_meta_node(run->cluster, server);

    return !state->was_replaced[server] && sim_disk_is_intact(node->disk) &&
           !sim_host_set_has(&run->destroyed, sim_run_host_number(run, node->host));
}

static void check_members(struct sim_run *run, struct state *state)
{
    for (uint32_t i = 0; i < sim_cluster_metas(run->cluster) && state->committed > state->in_etcd; i++) {
        const struct sim_node *node = sim_cluster_meta_node(run->cluster, i);
        const struct dfs_meta *meta = sim_host_is_up(node->host) ? sim_host_machine(node->host) : NULL;

        if (!meta_term_includes(&state->term, &node->id) ||
            has_batch(&state->cursors[i], node->disk, state->committed, state->epoch))
            continue;
        if ((meta == NULL || meta_checkpoint_batch(meta) <= state->committed) && makes_promises(run, state, i))
            sim_run_violation(run, "in_sync", node->host,
                              "journal batch %llu is committed, and this server may become the leader, but a power "
                              "failure would leave it without that batch",
                              (unsigned long long)state->committed);
    }
}

/* Steps ------------------------------------------------------------------------------------------------------------ */

static void look_at_leader(struct sim_run *run, struct state *state, struct sim_host *host,
                           const struct meta_journal *journal)
{
    const bool has_committed = journal->committed >= journal->own;
    const bool replaces = journal->epoch > state->epoch   ? journal->own <= state->committed
                          : journal->epoch < state->epoch ? has_committed && journal->committed >= state->own
                                                          : false;

    if (replaces && has_committed)
        sim_run_violation(run, "in_sync", host,
                          "the leaders of the epochs %llu and %llu have committed different batches",
                          (unsigned long long)state->epoch, (unsigned long long)journal->epoch);
    if (!has_committed || journal->committed <= state->committed)
        return;
    state->committed = journal->committed;
    state->epoch = journal->epoch;
    state->own = journal->own;
    if (state->term.revision != 0 && state->term.epoch == state->epoch)
        check_members(run, state);
}

static void after_step(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_event *event,
                       dfs_time_ns deadline)
{
    const struct dfs_meta *meta = sim_host_machine(host);
    const struct meta_journal *journal = meta->journal;
    struct state *state = arg;

    (void)event, (void)deadline;
    if (!meta_lead_streams(meta->lead) || state->is_void || meta->lead->replaces)
        return;
    if (meta->lead->has_led)
        look_at_leader(run, state, host, journal);
    else if (journal->committed > dfs_max(state->committed, state->in_etcd) ||
             (state->own != 0 && journal->committed >= state->own && journal->committed > state->in_etcd &&
              journal->epoch != state->epoch))
        sim_run_violation(run, "in_sync", host, "the standby has applied journal batch %llu, which was not committed",
                          (unsigned long long)journal->committed);
}

/* etcd and faults -------------------------------------------------------------------------------------------------- */

static void log_happened(struct sim_run *run, void *arg, const struct sim_log_event *event)
{
    struct state *state = arg;

    if (event->status == DFS_OK && event->op->verb == DFS_LOG_APPEND)
        state->in_etcd = event->op->number;
    if (event->status != DFS_OK || event->op->verb != DFS_LOG_CLAIM)
        return;
    const struct meta_r_term before = sim_term_of(event->op->term);

    state->term = sim_term_of(event->op->claim);
    if (state->term.revision == 0) {
        state->is_void = state->is_void && !event->op->replaces;
        state->committed = state->epoch = state->own = 0;
        state->in_etcd = event->op->replaces || before.epoch == 0 ? event->op->number : state->in_etcd;
    } else if (before.revision != 0 && !meta_term_includes(&before, &state->term.node)) {
        sim_run_violation(run, "in_sync", event->host, "the server has claimed the term, although it is only a spare");
    } else if (!state->is_void && !sim_term_changes_hands(event)) {
        check_members(run, state);
    }
}

static void on_fault(struct sim_run *run, void *arg, size_t index, const struct sim_fault *fault, struct sim_host *host,
                     bool begins)
{
    struct state *state = arg;

    (void)index, (void)begins;
    state->is_void |= fault->kind == SIM_FAULT_JOURNAL && fault->journal >= SIM_JOURNAL_PUT_BACK;
    state->has_disk_fault |= sim_checker_role(run, host) == DFS_ROLE_META &&
                             (fault->kind == SIM_FAULT_BIT_ROT || fault->kind == SIM_FAULT_DISK_VANISH ||
                              fault->kind == SIM_FAULT_DISK_ERROR || fault->kind == SIM_FAULT_DISK_STALE ||
                              fault->kind == SIM_FAULT_DISK_MISDIRECT || fault->kind == SIM_FAULT_EXHAUST);
    for (uint32_t i = 0; i < sim_cluster_metas(run->cluster) && fault->kind == SIM_FAULT_START_ON; i++)
        state->was_replaced[i] |= sim_cluster_meta_node(run->cluster, i)->host == host;
}

/* A restart alone loses nothing that was synced. */
static void on_mark(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    const struct state *state = arg;
    bool is_explained = state->has_disk_fault || state->is_void || run->scenario->script[0] != '\0';

    if (trace->a != DFS_MARK_STREAM_MEMBER_REFILLED)
        return;
    for (uint32_t i = 0; i < sim_cluster_metas(run->cluster); i++)
        is_explained |= !makes_promises(run, state, i);
    if (!is_explained)
        sim_run_violation(run, "in_sync", host, "a standby has returned without batches that it had synced");
}

const struct sim_checker sim_checker_in_sync = {.name = "in_sync",
                                                .state_bytes = sizeof(struct state),
                                                .hooks = {.steps = 1u << DFS_ROLE_META,
                                                          .after_step = after_step,
                                                          .log_happened = log_happened,
                                                          .traces = 1u << DFS_TRACE_MARK,
                                                          .traces_of = 1u << DFS_ROLE_META,
                                                          .trace = on_mark,
                                                          .fault = on_fault}};
