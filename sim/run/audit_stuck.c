/* Explains why a run does not come to rest. */
#include "sim/run/audit_internal.h"

#include "sim/nemesis/nemesis.h"
#include "sim/workload/workload.h"

#include <stdio.h>
#include <string.h>

struct explained {
    uint32_t index; /* the index of the block that lacks copies */
    bool answered;
    bool is_whole; /* metadata misses no copy */
    char words[256];
};

static void on_explain(void *arg, const struct dfs_client_result *result)
{
    struct explained *explained = arg;

    explained->answered = true;
    if (result == NULL || result->status != DFS_OK || result->number != DFS_MSG_EXPLAIN_PAGE) {
        (void)snprintf(explained->words, sizeof explained->words, "%s",
                       result != NULL ? dfs_status_name(result->status) : "the client went down");
        return;
    }
    const struct dfs_m_explain_page *page = result->message;

    for (uint32_t i = 0; i < page->blocks_count; i++) {
        const struct dfs_w_explain_block *block = &page->blocks[i];

        if (block->index != explained->index)
            continue;
        explained->is_whole = block->copies >= block->wanted;
        (void)snprintf(explained->words, sizeof explained->words,
                       "%u of %u replicas; %.*s; repair queue: %.*s, position %llu", block->copies, block->wanted,
                       (int)block->why.count, block->why.at, (int)block->queue.count, block->queue.at,
                       (unsigned long long)block->position);
    }
}

static void say_explained(struct sim_run *run, const struct sim_copies_count *count)
{
    const struct dfs_m_explain path = {.path = dfs_text_of(count->first_of->path), .first_block = count->first.index};
    struct explained explained = {.index = count->first.index};
    struct sim_audit_readers readers;

    sim_audit_readers_choose(run, &readers);
    if (readers.count == 0 || !sim_workload_question(run->workload, readers.clients[0], DFS_CLIENT_EXPLAIN, &path,
                                                     sizeof path, on_explain, &explained))
        return;
    for (dfs_time_ns waited = 0; !explained.answered && waited < SIM_AUDIT_ANSWER_NS && sim_audit_wait(run);)
        waited += SIM_AUDIT_SLICE_NS;
    sim_workload_question_drop(run->workload);
    sim_run_verdict(run, SIM_STUCK, "the metadata server reports for block %u of %s: %s", count->first.index,
                    count->first_of->path, explained.answered ? explained.words : "nothing");
    if (explained.is_whole)
        sim_run_verdict(run, SIM_STUCK,
                        "a replica is corrupt, but nothing has read it yet; the periodic checksum scan will find it "
                        "within \"scrub_interval\" (%s)",
                        dfs_duration_text(run->cluster->options.settings.scrub_interval_ns).text);
}

static const char *state_of(struct sim_run *run, const struct sim_node *node)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);
    struct dfs_meta_node_view view;

    for (size_t i = 0; meta != NULL && dfs_meta_is_ready(meta) && dfs_meta_node_at(meta, i, &view); i++) {
        if (dfs_id_equal(&view.node, &node->id))
            return dfs_node_state_name(view.state);
    }
    return "unknown to the metadata server";
}

void sim_audit_stuck(struct sim_run *run)
{
    struct sim_copies_count count;

    sim_copies_look(run, NULL, &count);
    const struct sim_block *block = count.missing > 0 ? sim_copies_block(run->copies, &count.first) : NULL;

    for (uint32_t i = 0; i < run->cluster->options.data; i++) {
        const struct sim_node *node = &run->cluster->data[i];
        const bool up = sim_host_is_up(node->host);
        const bool touched = sim_nemesis_touches(run->nemesis, 2 + i, 0);
        const bool has = block != NULL && sim_copies_has(run, i, block);

        if (up && !touched && !has && strcmp(state_of(run, node), "ACTIVE") == 0)
            continue;
        sim_run_verdict(run, SIM_STUCK, "%s is %s, %s%s%s", sim_host_name(node->host), state_of(run, node),
                        up ? "is running" : "is down", up && touched ? " with an active fault" : "",
                        has ? ", and has an intact replica of that block" : "");
    }
    if (block != NULL)
        say_explained(run, &count);
}
