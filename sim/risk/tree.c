#include "sim/risk/tree.h"

#include "core/base/hash.h"
#include "sim/job/process.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#define STEPS_MAX 100000

/* Branches for the second failure, and for each later one that a loss needs. */
#define BRANCHES_SECOND 6
#define BRANCHES_LATER 2

/* Further failures than a loss needs are simulated only if they are more probable than this. */
#define NEGLIGIBLE 0.005
#define DEPTH_MAX 16

struct timeline {
    bool is_stuck;
    dfs_duration_ns detection;
    struct sim_exposure left; /* by the failure */
    size_t count;
    struct sim_episode_step steps[STEPS_MAX];
};

struct branch {
    enum sim_unit_kind kind;
    double weight;
    double share;
    dfs_time_ns at;
    double real_s;
    size_t steps_before; /* that the episode takes before the failure */
};

/* The cluster just after a failure. */
struct node {
    struct sim_risk_tree *tree;
    struct sim_episode *episode;
    const struct sim_risk_options *options;
    struct sim_risk_cause cause; /* the failures so far; `losses` is the probability of this node */
    unsigned depth;
    bool is_leaf;
    struct timeline *timeline;
    const struct branch *branch; /* that a child is to take */
    double branching;            /* the probability of any further failure that loses no data */
};

double sim_risk_draw(uint64_t *random)
{
    *random = dfs_hash64(1, random, sizeof *random);
    return ldexp((double)(*random >> 11), -53);
}

void sim_risk_cause_add(struct sim_risk_causes *causes, const struct sim_risk_cause *cause)
{
    uint32_t at = 0;

    if (cause->losses <= 0)
        return;
    while (at < causes->count && memcmp(causes->list[at].failures, cause->failures, sizeof cause->failures) != 0)
        at++;
    if (at < causes->count || at == SIM_RISK_CAUSES_MAX)
        causes->list[at < causes->count ? at : at - 1].losses += cause->losses;
    else
        causes->list[causes->count++] = *cause;
}

static bool call(struct node *node, int (*run)(void *arg))
{
    int status = 0;

    if (!sim_process_call(run, node, &status) || status != 0)
        node->tree->is_broken = true;
    return !node->tree->is_broken;
}

/* The timeline ----------------------------------------------------------------------------------------------------- */

static bool is_exposed(const struct node *node)
{
    for (enum sim_unit_kind kind = 0; kind < SIM_UNIT_KINDS; kind++) {
        if (node->episode->exposure.fatal[kind] > 0 && node->options->failures[kind] > 0)
            return true;
    }
    return false;
}

/* In a child, so that the node can take the same steps again. */
static int probe(void *arg)
{
    const struct node *node = arg;
    struct timeline *timeline = node->timeline;

    timeline->left = node->episode->exposure;
    while (!sim_episode_is_over(node->episode) && (!node->is_leaf || is_exposed(node)) && !timeline->is_stuck) {
        const bool was_undetected = sim_episode_is_undetected(node->episode);

        timeline->is_stuck =
            timeline->count == STEPS_MAX || !sim_episode_step(node->episode, &timeline->steps[timeline->count++]);
        /* In a sample, the eviction stands for the moment of the failure: see place_in. */
        if (was_undetected && node->episode->sample.time_stretch > 1)
            timeline->left = node->episode->exposure;
    }
    timeline->detection = node->episode->detection;
    return 0;
}

/* The expected number of failures of any unit during the step. */
static double failures_in(const struct node *node, const struct sim_episode_step *step)
{
    double rate = 0;

    for (enum sim_unit_kind kind = 0; kind < SIM_UNIT_KINDS; kind++)
        rate += node->options->failures[kind] * (step->fatal[kind] + step->safe[kind]);
    return rate * step->real_s / SIM_RISK_YEAR_S;
}

/* The probability that the next failure happens in this step, and hits one of so many units of the kind. `survival` is
 * the probability that none has happened before the step. */
static double chance_in(const struct node *node, const struct sim_episode_step *step, double survival,
                        enum sim_unit_kind kind, double units)
{
    const double expected = failures_in(node, step);
    const double own = node->options->failures[kind] * units * step->real_s / SIM_RISK_YEAR_S;

    return expected > 0 ? survival * -expm1(-expected) * own / expected : 0;
}

static double chance_of(const struct node *node, enum sim_unit_kind kind, bool is_fatal)
{
    double survival = 1;
    double sum = 0;

    for (size_t i = 0; i < node->timeline->count; i++) {
        const struct sim_episode_step *step = &node->timeline->steps[i];

        sum += chance_in(node, step, survival, kind, is_fatal ? step->fatal[kind] : step->safe[kind]);
        survival *= exp(-failures_in(node, step));
    }
    return sum;
}

/* The probability that a block which this failure has degraded has an unreadable sector in every remaining replica.
 * What earlier failures had degraded was counted at their nodes. */
static double chance_unreadable(const struct node *node)
{
    const struct sim_sample *sample = &node->episode->sample;
    const double block_bits = 8 * (double)sample->data_bytes / (double)sample->real_blocks;
    const double replica_chance = sim_risk_chance(block_bits * node->options->sector_errors);
    double blocks = 0;

    for (uint32_t replicas = 1; replicas <= SIM_COPIES_PLACES_MAX; replicas++)
        blocks += ((double)node->timeline->left.degraded[replicas] - node->episode->before.degraded[replicas]) *
                  pow(replica_chance, replicas);
    return sim_risk_chance(fmax(0, blocks) * sample->stretch);
}

/* Branches --------------------------------------------------------------------------------------------------------- */

/* While a failure is being detected, the sample repairs `stretch` times too much. So in stretched time the server
 * crashes early, and is evicted at the intended moment. */
static void place_in(const struct timeline *timeline, size_t index, double fraction, struct branch *branch)
{
    const struct sim_episode_step *step = &timeline->steps[index];

    branch->real_s = step->real_from_s + fraction * step->real_s;
    branch->at = step->from + (dfs_duration_ns)(fraction * (double)(step->to - step->from));
    if (step->is_stretched) {
        branch->at -= dfs_time_min(timeline->detection, branch->at - timeline->steps[0].from);
        while (timeline->steps[index].from > branch->at)
            index--;
    }
    branch->steps_before = index;
}

/* Puts the branch where the probability of a harmless failure of its kind has summed up to `chance`. */
static void place(const struct node *node, double chance, struct branch *branch)
{
    const struct timeline *timeline = node->timeline;
    double survival = 1;

    for (size_t i = 0; i < timeline->count; i++) {
        const struct sim_episode_step *step = &timeline->steps[i];
        const double expected = failures_in(node, step);
        const double here = chance_in(node, step, survival, branch->kind, step->safe[branch->kind]);

        if (here > 0)
            place_in(timeline, i, -log1p(fmin(chance / here, 1 - 1e-9) * expm1(-expected)) / expected, branch);
        if (chance < here)
            return;
        chance -= here;
        survival *= exp(-expected);
    }
}

static int branch_order(const void *a, const void *b)
{
    const struct branch *left = a;
    const struct branch *right = b;

    if (left->steps_before != right->steps_before)
        return left->steps_before < right->steps_before ? -1 : 1;
    return (left->share > right->share) - (left->share < right->share);
}

static uint32_t replication_of(const struct node *node)
{
    const uint32_t replication = (uint32_t)node->episode->run->cluster->options.settings.replication;
    const bool has_shards = node->episode->sample.levels[SIM_LEVEL_CODED].blocks > 0;

    return has_shards && replication <= DFS_SHARDS_PARITY ? DFS_SHARDS_PARITY + 1 : replication;
}

/* Spreads the branches of each kind evenly over the timeline. Returns their number. */
static size_t branches_draw(struct node *node, struct branch ret_branches[SIM_UNIT_KINDS * BRANCHES_SECOND])
{
    const unsigned all = node->depth + 1 >= replication_of(node) ? 1
                         : node->depth == 1                      ? BRANCHES_SECOND
                                                                 : BRANCHES_LATER;
    unsigned kinds = 0;
    size_t count = 0;

    for (enum sim_unit_kind kind = 0; kind < SIM_UNIT_KINDS; kind++)
        kinds += node->options->failures[kind] > 0;
    for (enum sim_unit_kind kind = 0; kind < SIM_UNIT_KINDS && kinds > 0; kind++) {
        const double chance = chance_of(node, kind, false);
        const unsigned each = (all + kinds - 1) / kinds;

        node->branching += chance;
        for (unsigned i = 0; i < each && chance > 0; i++) {
            struct branch *branch = &ret_branches[count++];

            *branch =
                (struct branch){.kind = kind, .weight = chance / each, .share = sim_risk_draw(&node->tree->random)};
            place(node, (i + sim_risk_draw(&node->tree->random)) * branch->weight, branch);
        }
    }
    qsort(ret_branches, count, sizeof *ret_branches, branch_order);
    return count;
}

static void visit(struct node *node);

static int take_branch(void *arg)
{
    const struct node *parent = arg;
    const struct branch *branch = parent->branch;
    struct node node = {.tree = parent->tree,
                        .episode = parent->episode,
                        .options = parent->options,
                        .cause = parent->cause,
                        .depth = parent->depth + 1};

    node.cause.failures[branch->kind]++;
    node.cause.losses *= branch->weight;
    /* The next repair takes about as long as the last one, so a further failure is about as probable. */
    node.is_leaf =
        node.depth == DEPTH_MAX || (node.depth + 1 >= replication_of(&node) && parent->branching < NEGLIGIBLE);
    node.cause.losses *= sim_episode_fail(node.episode, branch->at, branch->real_s, branch->kind, branch->share);
    if (node.cause.losses > 0)
        visit(&node);
    return 0;
}

static void branch_out(struct node *node)
{
    struct branch branches[SIM_UNIT_KINDS * BRANCHES_SECOND];
    const size_t count = branches_draw(node, branches);
    struct sim_episode_step step;
    size_t taken = 0;

    if (node->depth + 1 >= replication_of(node) && node->branching < NEGLIGIBLE)
        return;
    for (size_t i = 0; i < count; i++) {
        for (; taken < branches[i].steps_before; taken++)
            (void)sim_episode_step(node->episode, &step);
        node->branch = &branches[i];
        if (!call(node, take_branch) || node->tree->is_stuck)
            return;
    }
}

static void visit(struct node *node)
{
    struct sim_risk_tree *tree = node->tree;
    void *shared = mmap(NULL, sizeof *node->timeline, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    if (shared == MAP_FAILED) {
        tree->is_broken = true;
        return;
    }
    node->timeline = shared;
    if (call(node, probe))
        tree->is_stuck = node->timeline->is_stuck;
    for (enum sim_unit_kind kind = 0; kind < SIM_UNIT_KINDS; kind++) {
        struct sim_risk_cause cause = node->cause;

        cause.failures[kind]++;
        cause.losses *= chance_of(node, kind, true);
        sim_risk_cause_add(&tree->causes[SIM_RISK_FAILURES], &cause);
    }
    struct sim_risk_cause unreadable = node->cause;

    unreadable.losses *= chance_unreadable(node);
    sim_risk_cause_add(&tree->causes[SIM_RISK_SECTORS], &unreadable);
    for (size_t i = 0; i < node->timeline->count && node->depth == 1; i++)
        tree->repair_s += node->timeline->steps[i].is_whole ? 0 : node->timeline->steps[i].real_s;
    if (!node->is_leaf && !tree->is_stuck && !tree->is_broken)
        branch_out(node);
    (void)munmap(shared, sizeof *node->timeline);
}

void sim_risk_tree_grow(struct sim_risk_tree *tree, struct sim_episode *episode, const struct sim_risk_options *options)
{
    struct node node = {.tree = tree, .episode = episode, .options = options, .depth = 1};
    const dfs_duration_ns interval = (dfs_duration_ns)episode->run->cluster->options.settings.heartbeat_interval_ns;
    /* The time to detect a failure depends on when the last heartbeat was sent. */
    const dfs_time_ns at =
        sim_world_now(episode->run->world) + (dfs_duration_ns)(sim_risk_draw(&tree->random) * (double)interval);

    node.cause.failures[tree->kind] = 1;
    node.cause.losses = sim_episode_fail(episode, at, 0, tree->kind, tree->share);
    visit(&node);
    tree->repair_s *= node.cause.losses;
}
