/* The faults `replace_mount` and `clone_mount`. Programs must not notice them, so they touch no host. */
#include "sim/nemesis/nemesis_internal.h"
#include "sim/world/mounts.h"

#include <string.h>

static void on_replaced(void *arg, struct sim_host *host, enum sim_replacement_end end, const char *words,
                        dfs_duration_ns pause_ns)
{
    struct sim_injection *injection = arg;
    struct sim_run *run = injection->plan->nemesis->run;

    (void)pause_ns;
    if (end == SIM_REPLACEMENT_REFUSED) {
        dfs_why_set(&injection->plan->error, "the replacement was refused: %s", words);
        /* Without a fault, only a program can keep a mount from becoming idle. */
        if (run->fault_last == DFS_NEVER && strstr(words, "timed out") != NULL && strstr(words, "its program") == NULL)
            sim_run_violation(run, "successors", host, "the replacement of the mount was stuck: %s", words);
        return;
    }
    if (end != (injection->fault->rejected ? SIM_STATE_REJECTED : SIM_REPLACED))
        sim_run_violation(run, "successors", host, "the new mount %s%s",
                          end == SIM_REPLACED ? "accepted a damaged state" : "rejected a valid state: ", words);
    sim_injection_effect(injection, host);
}

void sim_injection_replace_mount(struct sim_injection *injection, uint32_t number, struct sim_host *host)
{
    (void)number;
    (void)sim_mount_replace(sim_host_user(host),
                            (struct sim_replacement_order){injection->fault->rejected, on_replaced, injection});
}

void sim_injection_clone_mount(struct sim_injection *injection, uint32_t number, struct sim_host *host)
{
    struct sim_nemesis *nemesis = injection->plan->nemesis;
    struct sim_node *clone = nemesis->copies_count < SIM_CLIENTS_MAX
                                 ? sim_mount_clone(sim_host_user(host), (uint32_t)nemesis->copies_count)
                                 : NULL;

    (void)number;
    if (clone == NULL)
        return;
    nemesis->copies_nodes[nemesis->copies_count++] = clone;
    sim_injection_effect(injection, host);
}
