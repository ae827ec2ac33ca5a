/*
 * shards: every stored shard is what the format derives from its block. Replicas give way to shards only if all six
 * were read for a proof and are intact, and no host or zone has more than two. Shards give way only to enough replicas.
 * In a calm cluster, no block is left with both forms. The leader knows every host on which a coded block depends.
 */
#include "sim/checkers/durability/shards.h"

#include "core/base/mem.h"
#include "core/meta/copies/conversions.h"
#include "core/meta/copies/copymap.h"
#include "core/meta/copies/labels.h"
#include "core/meta/copies/removals.h"
#include "core/meta/copies/scan.h"
#include "core/meta/nodes/table.h"
#include "sim/checkers/checkers.h"
#include "sim/nemesis/nemesis.h"
#include "sim/replicas/copies_internal.h"
#include "sim/world/exemptions.h"

/* Deletions -------------------------------------------------------------------------------------------------------- */

typedef uint32_t domain_fn(const struct sim_run *run, uint32_t data);

/* Whether fewer than four shards are left without some domain. `holders` is by shard. */
static bool depends_on_one(const struct sim_run *run, const struct sim_host_set holders[DFS_SHARDS],
                           domain_fn *domain_of)
{
    const uint32_t servers = run->cluster->options.data;

    for (uint32_t lost = 0; lost < servers; lost++) {
        uint32_t left = 0;

        for (uint32_t i = 0; i < DFS_SHARDS; i++) {
            bool is_elsewhere = false;

            for (uint32_t data = 0; data < servers; data++)
                is_elsewhere |= sim_host_set_has(&holders[i], data) && domain_of(run, data) != domain_of(run, lost);
            left += is_elsewhere;
        }
        if (left < DFS_SHARDS_NEEDED)
            return true;
    }
    return false;
}

static bool has_several(const struct sim_run *run, domain_fn *domain_of)
{
    for (uint32_t data = 1; data < run->cluster->options.data; data++) {
        if (domain_of(run, data) != domain_of(run, 0))
            return true;
    }
    return false;
}

static const char *lack_of_shards(struct sim_run *run, const struct sim_block *block)
{
    struct sim_host_set holders[DFS_SHARDS] = {{{0}}};
    bool is_in_good_faith = false;

    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        const struct sim_block *shard = block->stripe->shards[i];
        const struct sim_copies_left left = sim_copies_standing(run, shard, &holders[i]);

        if (left.members + left.just_lost == 0)
            return "one of its shards is missing or wrong";
        if (shard->risk.over_since == 0)
            return "one of its shards was never read for a proof";
        is_in_good_faith |= left.members == 0;
    }
    (void)SIM_EXEMPT(run, COPIES_GOOD_FAITH, is_in_good_faith);
    if (has_several(run, sim_server_host) && depends_on_one(run, holders, sim_server_host))
        return "three of its shards share a host";
    if (has_several(run, sim_server_zone) && depends_on_one(run, holders, sim_server_zone))
        return "three of its shards share a zone";
    return sim_copies_least(run, &block->id) > sim_shards_as_replicas(DFS_SHARDS) ? "it needs more than three replicas"
                                                                                  : NULL;
}

static const char *lack_of_replicas(struct sim_run *run, const struct sim_block *block)
{
    const struct sim_copies_left left = sim_copies_standing(run, block, &(struct sim_host_set){{0}});
    const uint32_t wanted = sim_copies_least(run, &block->id);

    if (left.members >= wanted || SIM_EXEMPT(run, COPIES_GOOD_FAITH, left.members + left.just_lost >= wanted))
        return NULL;
    return "it has no duplicate, and the block has too few replicas";
}

bool sim_other_form_stands(struct sim_run *run, const struct sim_block *block, const char **ret_lack)
{
    if (block->whole == NULL && block->stripe == NULL)
        return false;
    *ret_lack = block->whole != NULL ? lack_of_replicas(run, block->whole) : lack_of_shards(run, block);
    return *ret_lack == NULL;
}

/* The leader cannot know of damage to a copy after it has had it read. */
static void on_proof(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_verify_shards *order = sim_seen_body(run, seen);

    (void)arg, (void)when;
    if (order == NULL)
        return;
    const struct sim_block *block =
        sim_block_find(run->copies, &(struct dfs_block_id){order->grant.block.file, order->grant.block.index,
                                                           order->grant.block.generation});

    for (uint32_t i = 0; block != NULL && block->stripe != NULL && i < DFS_SHARDS; i++) {
        if ((order->numbers >> i & 1) != 0 && order->numbers != DFS_SHARDS_ALL)
            block->stripe->shards[i]->risk.over_since = sim_world_now(run->world);
    }
}

static void on_verify(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_verify *order = sim_seen_body(run, seen);
    struct sim_block *block =
        order != NULL ? sim_block_find(run->copies, &(struct dfs_block_id){order->block.file, order->block.index,
                                                                           order->block.generation})
                      : NULL;

    (void)arg, (void)when;
    if (block != NULL && block->stripe != NULL && block->risk.over_since == 0)
        block->risk.over_since = sim_world_now(run->world);
}

/* Contents --------------------------------------------------------------------------------------------------------- */

static void on_published(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    struct sim_block *shard =
        dfs_generation_is_shard(trace->block.generation) ? sim_block_of(run->copies, &trace->block) : NULL;

    (void)arg;
    if (shard == NULL)
        return;
    sim_shards_link(run->copies, shard);
    const struct sim_file *file = sim_block_file(sim_host_disk(host), SIM_NOW, shard);
    const struct sim_block *block = shard->whole;

    if (file == NULL || block->length_bytes == 0 || sim_disk_rotted_at(sim_host_disk(host), file) != DFS_NEVER ||
        sim_copies_has_forged(run))
        return;
    uint8_t *bytes = dfs_alloc(block->length_bytes);

    if (sim_block_read(run, block, bytes) && !sim_shard_is_right(shard, file, bytes))
        sim_run_violation(run, "shards", host, "stored shard %u of block %u, but it does not follow from that block",
                          dfs_shard_number(shard->id.generation), block->id.index);
    dfs_free(bytes);
}

/* The end of a run ------------------------------------------------------------------------------------------------- */

struct survey {
    struct sim_run *run;
    const struct dfs_meta *meta;
    struct sim_host_set active;
    bool is_calm; /* no server is absent, and nothing is known to keep blocks from being converted or moved */
};

static bool is_known_vital(const struct survey *survey, uint32_t host)
{
    for (uint32_t data = 0; data < survey->run->cluster->options.data; data++) {
        const struct meta_node *node = meta_node_by_id(survey->meta, &survey->run->cluster->data[data].id);

        if (node != NULL && sim_server_host(survey->run, data) == host &&
            meta_repair_vital_blocks(survey->meta->repair, node->index) > 0)
            return true;
    }
    return false;
}

static void check_vital_hosts(const struct survey *survey, const struct sim_version *version,
                              const struct sim_block *block)
{
    struct sim_run *run = survey->run;

    for (uint32_t data = 0; data < run->cluster->options.data; data++) {
        struct sim_host_set others = survey->active;

        for (uint32_t other = 0; other < run->cluster->options.data; other++) {
            if (sim_server_host(run, other) == sim_server_host(run, data))
                sim_host_set_remove(&others, 2 + other);
        }
        if (sim_shards_on(run, block, &others) < DFS_SHARDS_NEEDED &&
            !is_known_vital(survey, sim_server_host(run, data)))
            sim_run_violation(
                run, "shards", sim_cluster_meta_host(run->cluster),
                "block %u of \"%s\" cannot be read without the host of d%u, but the leader does not know that",
                block->id.index, version->path, data + 1);
    }
}

static bool are_all_fit(const struct dfs_meta *meta)
{
    return meta->nodes->rooms.impaired == 0 &&
           meta->nodes->states[DFS_NODE_DRAINING] + meta->nodes->states[DFS_NODE_SUSPECT] == 0;
}

static void survey_block(void *arg, const struct sim_version *version, const struct sim_block *block,
                         const struct sim_block_copies *copies)
{
    const struct survey *survey = arg;
    struct sim_run *run = survey->run;

    if (copies->shards < DFS_SHARDS_NEEDED || sim_copies_was_taken(run, block))
        return;
    if (copies->anywhere == 0 && are_all_fit(survey->meta) && survey->meta->nodes->states[DFS_NODE_JOINING] == 0)
        check_vital_hosts(survey, version, block);
    /* A deleted replica stays in its pack if the disk was too full to log that. */
    const meta_block_no known = meta_block_find(survey->meta, &block->id);
    const bool awaits_trim = copies->good > sim_copies_wanted(run, &block->id); /* its conversion continues then */

    if (survey->is_calm && copies->good > 0 && !awaits_trim && known != 0 &&
        meta_blockmap_first(survey->meta->map, known) != 0)
        sim_run_violation(run, "shards", sim_cluster_meta_host(run->cluster),
                          "at the end of the run, block %u of \"%s\" still has both %u replicas and %u shards",
                          block->id.index, version->path, copies->good, copies->shards);
}

/* The leader's word that conversions are held up counts only if a fault or a filling disk can be the cause. */
static bool may_have_obstacle(const struct sim_run *run)
{
    const dfs_duration_ns ever = sim_world_now(run->world);

    for (uint32_t data = 0; data < run->cluster->options.data; data++) {
        const struct sim_disk_usage usage = sim_disk_usage(run->cluster->data[data].disk);

        if (sim_nemesis_touches(run->nemesis, 2 + data, ever) || usage.used_bytes > usage.capacity_bytes / 2)
            return true;
    }
    return sim_nemesis_touches_metadata(run->nemesis, ever);
}

static void end(struct sim_run *run, void *arg, bool settled)
{
    struct survey survey = {.run = run, .meta = sim_cluster_meta(run->cluster)};

    (void)arg;
    if (!settled || !sim_scenario_may_code(run->scenario) || survey.meta == NULL || !dfs_meta_is_ready(survey.meta) ||
        !survey.meta->nodes->warm || meta_scans_are_running(survey.meta))
        return;
    const uint32_t active = sim_copies_active(run, &survey.active);

    const bool claims_obstacle = !are_all_fit(survey.meta) || meta_conversions_obstacle(survey.meta) != NULL ||
                                 meta_conversions_are_busy(survey.meta) || survey.meta->removals->count > 0;

    survey.is_calm = active == run->cluster->options.data && !(claims_obstacle && may_have_obstacle(run));
    if (active == survey.meta->nodes->states[DFS_NODE_ACTIVE])
        (void)sim_copies_each(run, survey_block, &survey);
}

static const struct sim_message_hook messages[] = {
    {.number = DFS_MSG_VERIFY_SHARDS, .when = SIM_SENT | SIM_BLIND, .seen = on_proof},
    {.number = DFS_MSG_VERIFY, .when = SIM_SENT | SIM_BLIND, .seen = on_verify},
};

const struct sim_checker sim_checker_shards = {.name = "shards",
                                               .hooks = {.traces = 1u << DFS_TRACE_PUBLISHED,
                                                         .trace = on_published,
                                                         .messages = messages,
                                                         .messages_count = sizeof messages / sizeof messages[0],
                                                         .end = end}};
