#include "sim/world/figures.h"

#include <string.h>

struct metric {
    const char *name;
    uint64_t value;
};

static void on_metric(void *arg, const char *name, const char *help, uint64_t value)
{
    struct metric *metric = arg;

    (void)help;
    if (strcmp(name, metric->name) == 0)
        metric->value = value;
}

void sim_metrics_each(struct sim_host *host,
                      void (*each)(void *arg, const char *name, const char *help, uint64_t value), void *arg)
{
    const struct sim_node *node = sim_host_user(host);

    if (node->role == DFS_ROLE_META)
        dfs_meta_metrics(sim_host_machine(host), each, arg);
    else if (node->role == DFS_ROLE_DATA)
        dfs_data_metrics(sim_host_machine(host), each, arg);
    else if (node->role == DFS_ROLE_AUTH)
        dfs_auth_metrics(sim_host_machine(host), each, arg);
}

uint64_t sim_metric(struct sim_host *host, const char *name)
{
    struct metric metric = {name, UINT64_MAX};

    sim_metrics_each(host, on_metric, &metric);
    return metric.value;
}

uint32_t sim_findings(const struct dfs_m_health_done *health, const char *name, const struct dfs_id *node)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < health->checks_count; i++)
        count += dfs_text_equal(health->checks[i].name, dfs_text_of(name)) &&
                 (node == NULL || dfs_id_equal(node, &health->checks[i].node));
    return count;
}

static bool contains(struct dfs_text words, const char *text)
{
    const size_t count = strlen(text);

    for (size_t at = 0; at + count <= words.count; at++) {
        if (memcmp(words.at + at, text, count) == 0)
            return true;
    }
    return false;
}

bool sim_has_note(const struct dfs_m_health_done *health, const char *text)
{
    for (uint32_t i = 0; i < health->notes_count; i++) {
        if (contains(health->notes[i].words, text))
            return true;
    }
    return false;
}

bool sim_check_says(const struct dfs_m_health_done *health, const char *name, const char *text)
{
    for (uint32_t i = 0; i < health->checks_count; i++) {
        if (dfs_text_equal(health->checks[i].name, dfs_text_of(name)) && contains(health->checks[i].words, text))
            return true;
    }
    return false;
}
