#include "sim/risk/estimate.h"

#include "sim/job/process.h"
#include "sim/risk/metadata.h"
#include "sim/risk/tree.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* Errors that more trees do not reduce, as shares of the result: one cluster is built from the seed, time advances in
 * steps, and a sample's repair is stretched. tests/risk checks them. */
#define MODEL_ERROR 0.05
#define SAMPLE_ERROR 0.15

double sim_risk_chance(double losses)
{
    return -expm1(-losses);
}

/* The 97.5% quantile of Student's t-distribution: exact to 1% from three degrees of freedom on. */
static double student(uint32_t degrees)
{
    const double n = degrees;

    return degrees == 1 ? 12.71 : degrees == 2 ? 4.30 : 1.96 + 2.37 / n + 2.82 / (n * n) + 2.56 / (n * n * n);
}

/* Returns the number of trees. */
static size_t trees_plan(struct sim_risk_tree *trees, const struct sim_exposure *healthy,
                         const struct sim_risk_options *options)
{
    uint64_t random = options->seed;
    size_t count = 0;

    for (enum sim_unit_kind kind = 0; kind < SIM_UNIT_KINDS; kind++) {
        for (uint32_t i = 0; i < options->trees && options->failures[kind] > 0 && healthy->safe[kind] > 0; i++) {
            const double share = (i + sim_risk_draw(&random)) / options->trees;

            trees[count++] = (struct sim_risk_tree){.kind = kind, .share = fmin(share, 1 - 1e-9), .random = ~random};
        }
    }
    return count;
}

/* false: a process could not be started, or has aborted. */
static bool trees_grow(struct sim_risk_tree *trees, size_t count, struct sim_episode *episode,
                       const struct sim_risk_options *options)
{
    uint32_t running = 0;
    bool is_well = true;
    int status = 0;

    (void)fflush(NULL);
    for (size_t next = 0; running > 0 || (next < count && is_well);) {
        if (next == count || running == options->jobs || !is_well) {
            is_well = sim_process_wait(-1, &status) > 0 && status == 0 && is_well;
            running--;
            continue;
        }
        const pid_t pid = sim_process_fork();

        if (pid == 0) {
            sim_risk_tree_grow(&trees[next], episode, options);
            _exit(trees[next].is_broken || trees[next].is_stuck);
        }
        is_well = pid > 0;
        running += pid > 0;
        next++;
    }
    return is_well;
}

/* Adds the trees of one kind, whose first failure happens `rate` times a year. Returns the variance of their sum. */
static double trees_add(struct sim_risk_estimate *estimate, enum sim_risk_part part, const struct sim_risk_tree *trees,
                        uint32_t count, double rate)
{
    double sum = 0;
    double squares = 0;

    for (uint32_t i = 0; i < count; i++) {
        double losses = 0;

        for (uint32_t k = 0; k < trees[i].causes[part].count; k++) {
            struct sim_risk_cause cause = trees[i].causes[part].list[k];

            losses += cause.losses * rate;
            cause.losses *= rate / count;
            sim_risk_cause_add(&estimate->causes[part], &cause);
        }
        sum += losses;
        squares += losses * losses;
    }
    estimate->parts[part].mean += sum / count;
    return fmax(0, squares - sum * sum / count) / (count - 1) / count;
}

static int cause_order(const void *a, const void *b)
{
    const struct sim_risk_cause *left = a;
    const struct sim_risk_cause *right = b;

    if (left->losses != right->losses)
        return left->losses > right->losses ? -1 : 1;
    return memcmp(left->failures, right->failures, sizeof left->failures);
}

/* The intervals are added too, because the parts come from the same trees and so err together. */
static struct sim_risk_losses losses_sum(struct sim_risk_losses a, struct sim_risk_losses b)
{
    return (struct sim_risk_losses){.mean = a.mean + b.mean, .least = a.least + b.least, .most = a.most + b.most};
}

static void part_sum_up(struct sim_risk_estimate *estimate, enum sim_risk_part part, const struct sim_risk_tree *trees,
                        size_t count, const struct sim_exposure *healthy, const struct sim_risk_options *options)
{
    struct sim_risk_losses *losses = &estimate->parts[part];
    struct sim_risk_causes *causes = &estimate->causes[part];
    double variance = 0;

    for (size_t i = 0; i < count; i += options->trees) {
        const enum sim_unit_kind kind = trees[i].kind;

        variance += trees_add(estimate, part, &trees[i], options->trees, options->failures[kind] * healthy->safe[kind]);
    }
    const double margin = student(options->trees - 1) * sqrt(variance) +
                          losses->mean * (estimate->sample.stretch > 1 ? SAMPLE_ERROR : MODEL_ERROR);

    /* A single failure that loses data. */
    for (enum sim_unit_kind kind = 0; kind < SIM_UNIT_KINDS && part == SIM_RISK_FAILURES; kind++) {
        struct sim_risk_cause cause = {.losses = options->failures[kind] * healthy->fatal[kind]};

        cause.failures[kind] = 1;
        sim_risk_cause_add(causes, &cause);
        losses->mean += cause.losses;
    }
    losses->least = fmax(0, losses->mean - margin);
    losses->most = losses->mean + margin;
    qsort(causes->list, causes->count, sizeof *causes->list, cause_order);
}

static void sum_up(struct sim_risk_estimate *estimate, const struct sim_risk_tree *trees, size_t count,
                   const struct sim_exposure *healthy, const struct sim_risk_options *options)
{
    for (size_t i = 0; i < count; i++)
        estimate->repair_s[trees[i].kind] += trees[i].repair_s / options->trees;
    for (enum sim_unit_kind kind = 0; kind < SIM_UNIT_KINDS; kind++) {
        estimate->units[kind] = healthy->fatal[kind] + healthy->safe[kind];
        estimate->never_fails[kind] = options->failures[kind] == 0;
    }
    for (enum sim_risk_part part = 0; part < SIM_RISK_BLOCK_PARTS; part++) {
        part_sum_up(estimate, part, trees, count, healthy, options);
        estimate->blocks = losses_sum(estimate->blocks, estimate->parts[part]);
    }
    const double metadata = sim_risk_metadata_losses(&estimate->control, options);

    estimate->parts[SIM_RISK_METADATA] =
        (struct sim_risk_losses){.mean = metadata, .least = metadata, .most = metadata};
    estimate->total = losses_sum(estimate->blocks, estimate->parts[SIM_RISK_METADATA]);
}

static enum dfs_status failure_of(const struct sim_risk_tree *trees, size_t count, struct dfs_why *ret_why)
{
    for (size_t i = 0; i < count; i++) {
        if (trees[i].is_stuck) {
            dfs_why_set(ret_why, "a repair did not finish; check that the disks have free space, and that "
                                 "network, disks and repair_bandwidth can copy a block within a few seconds");
            return DFS_BAD_CONFIG;
        }
    }
    dfs_why_set(ret_why, "a simulation aborted, or the system refused to start another process");
    return DFS_INTERNAL;
}

static enum dfs_status measure(struct sim_episode *episode, const struct sim_risk_options *options,
                               struct sim_risk_estimate *estimate, struct dfs_why *ret_why)
{
    const size_t bytes = (size_t)SIM_UNIT_KINDS * options->trees * sizeof(struct sim_risk_tree);
    struct sim_risk_tree *trees = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    enum dfs_status status = DFS_OK;

    if (trees == MAP_FAILED)
        return failure_of(NULL, 0, ret_why);
    const size_t count = trees_plan(trees, &episode->exposure, options);

    if (trees_grow(trees, count, episode, options))
        sum_up(estimate, trees, count, &episode->exposure, options);
    else
        status = failure_of(trees, count, ret_why);
    (void)munmap(trees, bytes);
    return status;
}

enum dfs_status sim_risk_estimate(struct sim_scenario *scenario, const struct sim_risk_options *options,
                                  struct sim_risk_estimate *ret_estimate, struct dfs_why *ret_why)
{
    struct sim_episode episode;
    enum dfs_status status = DFS_BAD_CONFIG;

    *ret_estimate = (struct sim_risk_estimate){.replication = (uint32_t)scenario->cluster.replication,
                                               .metadata_servers = (uint32_t)scenario->cluster.metadata,
                                               .control = sim_risk_control_of(scenario)};
    if (!sim_sample_make(scenario, options->sample_blocks, &ret_estimate->sample, ret_why))
        return DFS_BAD_CONFIG;
    if (sim_episode_open(&episode, scenario, &ret_estimate->sample, options->replace_s, options->seed, ret_why))
        status = measure(&episode, options, ret_estimate, ret_why);
    sim_episode_close(&episode);
    return status;
}
