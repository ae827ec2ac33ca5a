#include "apps/cli/plans/plan.h"

static struct plan after_confirmation(const struct restore_facts *facts, enum restore_action action)
{
    struct plan plan = {};

    if (!facts->is_confirmed && !facts->can_ask)
        return plan_refusal(DFS_EXISTS, "%s already configures a control host; to set its files aside, use --yes",
                            facts->config_dir);
    if (!facts->is_confirmed)
        plan_add(&plan, RESTORE_CONFIRM, 0);
    plan_add(&plan, action, 0);
    return plan;
}

static struct plan plan_local(const struct restore_facts *facts)
{
    if (facts->has_standbys)
        return plan_refusal(DFS_BAD_CONFIG,
                            "the cluster in %s has several metadata servers, so it cannot be restored in place; "
                            "use another --config-dir and --data-dir",
                            facts->config_dir);
    if (facts->is_running)
        return plan_refusal(DFS_EXISTS, "the cluster in %s is running; stop it with dfs local down", facts->config_dir);
    return after_confirmation(facts, RESTORE_REPLACE_STORES);
}

/* Refuses whatever the restore would overwrite. */
static struct plan check_empty(const struct restore_facts *facts)
{
    if (facts->is_configured)
        return plan_refusal(DFS_EXISTS,
                            "%s already configures a control host, and has no ca.pem to tell of which cluster; "
                            "move the directory aside",
                            facts->config_dir);
    if (facts->secret != nullptr)
        return plan_refusal(DFS_EXISTS, "%s/%s has a secret that the archive lacks; move the file aside",
                            facts->config_dir, facts->secret);
    if (facts->locked != nullptr)
        return plan_refusal(DFS_EXISTS, "%s is in use; stop dfs-auth and dfs-meta first", facts->locked);
    if (facts->filled != nullptr && !facts->was_interrupted)
        return plan_refusal(DFS_EXISTS, "%s is not empty; move it aside, or use another --data-dir", facts->filled);
    return (struct plan){};
}

struct plan plan_restore(const struct restore_facts *facts)
{
    if (facts->is_local)
        return plan_local(facts);
    if (facts->has_other_ca)
        return plan_refusal(DFS_WRONG_CLUSTER,
                            "this host belongs to another cluster: %s/ca.pem does not match the archive",
                            facts->config_dir);
    struct plan plan = check_empty(facts);

    /* Only ca.pem shows that the files are this cluster's. It stays in place, also after an interruption. */
    if (plan.status != DFS_OK && facts->has_ca && facts->obstacle != nullptr)
        return plan_refusal(DFS_EXISTS, "%s", facts->obstacle);
    if (plan.status != DFS_OK && facts->has_ca)
        plan = after_confirmation(facts, RESTORE_SET_ASIDE);
    if (plan.status == DFS_OK)
        plan_add(&plan, RESTORE_WRITE, 0);
    return plan;
}
