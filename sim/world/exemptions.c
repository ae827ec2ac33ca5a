#include "sim/world/exemptions.h"

#include "core/base/assert.h"
#include "sim/world/state.h"

static const struct {
    const char *name;
    const char *reason;
    bool stops;
} rows[SIM_EXEMPTION_COUNT] = {
#define X(NAME, name, reason) {name, reason, false},
#define STOPS(NAME, name, reason) {name, reason, true},
#include "sim/world/exemptions.def"
#undef STOPS
#undef X
};

const char *sim_exemption_name(enum sim_exemption exemption)
{
    DFS_ASSERT((unsigned)exemption < SIM_EXEMPTION_COUNT);
    return rows[exemption].name;
}

const char *sim_exemption_reason(enum sim_exemption exemption)
{
    DFS_ASSERT((unsigned)exemption < SIM_EXEMPTION_COUNT);
    return rows[exemption].reason;
}

bool sim_exempt(const struct sim_run *run, enum sim_exemption exemption, bool applies)
{
    DFS_ASSERT((unsigned)exemption < SIM_EXEMPTION_COUNT);
    run->exempted[exemption] |= applies;
    return applies;
}

void sim_exemptions_list_stopped(struct sim_run *run)
{
    for (unsigned i = 0; i < SIM_EXEMPTION_COUNT; i++) {
        if (run->exempted[i] && rows[i].stops)
            SIM_UNCHECKED(run, rows[i].name, "%s: %s", rows[i].name, rows[i].reason);
    }
}

json_t *sim_exemptions_json(const struct sim_run *run)
{
    json_t *names = json_array();

    for (unsigned i = 0; i < SIM_EXEMPTION_COUNT; i++) {
        if (run->exempted[i])
            (void)json_array_append_new(names, json_string(rows[i].name));
    }
    return names;
}
