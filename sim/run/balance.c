#include "sim/run/balance.h"

#include "sim/nemesis/serving.h"
#include "sim/replicas/copies.h"
#include "sim/replicas/packed.h"

static double magnitude(double value)
{
    return value < 0 ? -value : value;
}

struct sim_imbalance sim_balance_measure(struct sim_run *run)
{
    const struct sim_cluster *cluster = run->cluster;
    struct sim_imbalance worst = {.is_measured = false};
    struct sim_host_set active;
    double used_bytes = 0;
    double capacity_bytes = 0;

    if (sim_serving_members(run, &active) < 2 || sim_copies_version_next(run->copies, NULL) == NULL)
        return worst;
    for (uint32_t i = 0; i < cluster->options.data; i++) {
        if (!sim_host_set_has(&active, 2 + i))
            continue;
        const struct sim_disk_usage usage = sim_disk_usage(cluster->data[i].disk);

        used_bytes += (double)sim_store_used_bytes(cluster->data[i].disk);
        capacity_bytes += (double)usage.capacity_bytes;
    }
    for (uint32_t i = 0; i < cluster->options.data && used_bytes > 0; i++) {
        if (!sim_host_set_has(&active, 2 + i))
            continue;
        const struct sim_disk_usage usage = sim_disk_usage(cluster->data[i].disk);
        const double share_bytes = used_bytes * (double)usage.capacity_bytes / capacity_bytes;
        const double deviation = (double)sim_store_used_bytes(cluster->data[i].disk) / share_bytes - 1;

        if (!worst.is_measured || magnitude(deviation) > magnitude(worst.deviation))
            worst = (struct sim_imbalance){.data = i, .deviation = deviation, .is_measured = true};
    }
    return worst;
}
