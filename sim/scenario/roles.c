#include "sim/scenario/roles.h"

struct sim_roles sim_roles_assumed(uint32_t count, uint32_t leader)
{
    struct sim_roles roles = {.count = count, .leader = leader};

    for (uint32_t i = 0; i < count; i++)
        roles.is_up[i] = true;
    return roles;
}

static bool has_role(const struct sim_roles *roles, uint32_t server, enum sim_host_kind role, bool is_up)
{
    const bool is_spare = roles->is_streamed && !roles->is_in_sync[server];

    if (role == SIM_HOST_LEADER)
        return server == roles->leader;
    if (server == roles->leader || roles->is_up[server] != is_up)
        return false;
    return !is_up || is_spare == (role == SIM_HOST_SPARE);
}

static bool resolve(const struct sim_roles *roles, struct sim_host_refs *refs, bool is_up)
{
    bool is_taken[SIM_METADATA_MAX] = {};
    bool has_any = false;

    for (uint32_t i = 0; i < refs->count; i++) {
        const enum sim_host_kind role = refs->refs[i].kind;
        uint32_t server = 0;

        if (!sim_host_ref_is_role(refs->refs[i]))
            continue;
        has_any = true;
        while (server < roles->count && (is_taken[server] || !has_role(roles, server, role, is_up)))
            server++;
        if (server == roles->count) {
            refs->refs[i] = (struct sim_host_ref){SIM_HOST_NOBODY, (uint16_t)role};
            continue;
        }
        refs->refs[i] = (struct sim_host_ref){SIM_HOST_META, (uint16_t)server};
        is_taken[server] = role != SIM_HOST_LEADER;
    }
    return has_any;
}

bool sim_roles_resolve(const struct sim_roles *roles, struct sim_host_refs *refs)
{
    return resolve(roles, refs, true);
}

bool sim_roles_resolve_fault(const struct sim_roles *roles, struct sim_fault *fault)
{
    bool has_any = resolve(roles, &fault->hosts, fault->kind != SIM_FAULT_RESTART);

    has_any |= sim_roles_resolve(roles, &fault->from);
    has_any |= sim_roles_resolve(roles, &fault->to);
    has_any |= sim_roles_resolve(roles, &fault->other);
    for (uint32_t g = 0; g < fault->groups_count; g++)
        has_any |= sim_roles_resolve(roles, &fault->groups[g]);
    return has_any;
}

const struct sim_host_ref *sim_roles_vacant(const struct sim_fault *fault)
{
    const struct sim_host_refs *lists[4 + SIM_GROUPS_MAX] = {&fault->hosts, &fault->from, &fault->to, &fault->other};
    size_t count = 4;

    for (uint32_t g = 0; g < fault->groups_count; g++)
        lists[count++] = &fault->groups[g];
    for (size_t list = 0; list < count; list++) {
        for (uint32_t i = 0; i < lists[list]->count; i++) {
            if (lists[list]->refs[i].kind == SIM_HOST_NOBODY)
                return &lists[list]->refs[i];
        }
    }
    return NULL;
}
