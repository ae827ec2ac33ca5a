#include "sim/search/plainer.h"

#include "core/conf/settings.h"

#include <string.h>

/* A file of so many bytes is small enough. */
#define SIZE_ENOUGH 1000

/* Gaps between what happens: shorter ones stay. */
#define GAP_ENOUGH_NS (200 * (int64_t)DFS_MILLISECONDS)
#define GRAIN_NS (100 * (int64_t)DFS_MILLISECONDS)

/* Entries: faults, then operations ------------------------------------------------------------------------------------------ */

static size_t entries(const struct sim_scenario *scenario)
{
    return scenario->faults_count + scenario->works_count;
}

/* NULL: a fault that an event starts has no time. */
static int64_t *at_of(struct sim_scenario *scenario, size_t number)
{
    if (number >= entries(scenario))
        return NULL;
    if (number >= scenario->faults_count)
        return &scenario->works[number - scenario->faults_count].at_ns;
    return scenario->faults[number].triggered ? NULL : &scenario->faults[number].at_ns;
}

/* Hosts --------------------------------------------------------------------------------------------------------------------- */

/* Every list of hosts that a fault has. */
#define LISTS (7 + SIM_GROUPS_MAX)

static void lists_of(struct sim_fault *fault, struct sim_host_refs *lists[LISTS])
{
    size_t count = 0;

    lists[count++] = &fault->hosts;
    lists[count++] = &fault->from;
    lists[count++] = &fault->to;
    lists[count++] = &fault->on.host;
    lists[count++] = &fault->on.from;
    lists[count++] = &fault->on.to;
    lists[count++] = &fault->random.hosts;
    for (size_t i = 0; i < SIM_GROUPS_MAX; i++)
        lists[count++] = &fault->groups[i];
}

static bool refs_name(const struct sim_host_refs *refs, enum sim_host_kind kind, uint32_t index)
{
    for (uint32_t i = 0; i < refs->count; i++) {
        if (refs->refs[i].kind == kind && refs->refs[i].index == index)
            return true;
    }
    return false;
}

static bool names_host(const struct sim_scenario *scenario, enum sim_host_kind kind, uint32_t index)
{
    for (size_t i = 0; i < scenario->works_count; i++) {
        if (scenario->works[i].client.kind == kind && scenario->works[i].client.index == index)
            return true;
    }
    for (size_t i = 0; i < scenario->faults_count; i++) {
        struct sim_host_refs *lists[LISTS];

        lists_of(&scenario->faults[i], lists);
        for (size_t j = 0; j < LISTS; j++) {
            if (refs_name(lists[j], kind, index))
                return true;
        }
    }
    for (size_t i = 0; i < scenario->expects_count; i++) {
        if (refs_name(&scenario->expects[i].hosts, kind, index))
            return true;
    }
    return false;
}

/* The server has no entry in "hosts" any more, and an entry without a server goes. */
static void forget_own(struct sim_cluster_words *cluster, uint32_t gone)
{
    size_t kept = 0;

    for (size_t i = 0; i < cluster->owns_count; i++) {
        struct sim_host_refs *refs = &cluster->owns[i].hosts;
        uint32_t count = 0;

        for (uint32_t j = 0; j < refs->count; j++) {
            if (refs->refs[j].kind != SIM_HOST_DATA || refs->refs[j].index != gone)
                refs->refs[count++] = refs->refs[j];
        }
        refs->count = count;
        if (count > 0)
            cluster->owns[kept++] = cluster->owns[i];
    }
    cluster->owns_count = kept;
}

static void close_gap(struct sim_host_refs *refs, enum sim_host_kind kind, uint32_t gone)
{
    for (uint32_t i = 0; i < refs->count; i++) {
        if (refs->refs[i].kind == kind && refs->refs[i].index > gone)
            refs->refs[i].index--;
    }
}

/* Those behind it get its number, and so on. */
static void renumber(struct sim_scenario *scenario, enum sim_host_kind kind, uint32_t gone)
{
    for (size_t i = 0; i < scenario->works_count; i++) {
        struct sim_host_ref *client = &scenario->works[i].client;

        if (client->kind == kind && client->index > gone)
            client->index--;
    }
    for (size_t i = 0; i < scenario->faults_count; i++) {
        struct sim_host_refs *lists[LISTS];

        lists_of(&scenario->faults[i], lists);
        for (size_t j = 0; j < LISTS; j++)
            close_gap(lists[j], kind, gone);
    }
    for (size_t i = 0; i < scenario->expects_count; i++)
        close_gap(&scenario->expects[i].hosts, kind, gone);
    for (size_t i = 0; i < scenario->cluster.owns_count; i++)
        close_gap(&scenario->cluster.owns[i].hosts, kind, gone);
}

static size_t of_one(const struct sim_scenario *scenario)
{
    (void)scenario;
    return 1;
}

static size_t of_servers(const struct sim_scenario *scenario)
{
    return (size_t)scenario->cluster.data;
}

static size_t of_entries(const struct sim_scenario *scenario)
{
    return entries(scenario);
}

static size_t of_faults(const struct sim_scenario *scenario)
{
    return scenario->faults_count;
}

/* All operations by one client, and no other client but those that faults name. */
static bool one_client(struct sim_scenario *scenario, size_t number)
{
    bool changed = false;

    (void)number;
    for (size_t i = 0; i < scenario->works_count; i++) {
        changed = changed || scenario->works[i].client.index != 0;
        scenario->works[i].client.index = 0;
    }
    while (scenario->cluster.clients > 1 &&
           !names_host(scenario, SIM_HOST_CLIENT, (uint32_t)scenario->cluster.clients - 1)) {
        scenario->cluster.clients--;
        if (scenario->cluster.mounts > scenario->cluster.clients)
            scenario->cluster.mounts = scenario->cluster.clients;
        changed = true;
    }
    return changed;
}

/* A server that nobody names; from behind, which changes no other's number. */
static bool server_less(struct sim_scenario *scenario, size_t number)
{
    if (scenario->cluster.data <= 1 || number >= (size_t)scenario->cluster.data)
        return false;
    const uint32_t gone = (uint32_t)scenario->cluster.data - 1 - (uint32_t)number;

    if (names_host(scenario, SIM_HOST_DATA, gone))
        return false;
    forget_own(&scenario->cluster, gone);
    renumber(scenario, SIM_HOST_DATA, gone);
    scenario->cluster.data--;
    return true;
}

static bool copy_less(struct sim_scenario *scenario, size_t number)
{
    (void)number;
    if (scenario->cluster.replication <= 1)
        return false;
    scenario->cluster.replication--;
    scenario->cluster.settings.replication = scenario->cluster.replication;
    return true;
}

/* One host of a list. */
static bool host_less(struct sim_scenario *scenario, size_t number)
{
    if (number >= scenario->faults_count || scenario->faults[number].hosts.count < 2)
        return false;
    scenario->faults[number].hosts.count--;
    return true;
}

/* Defaults ------------------------------------------------------------------------------------------------------------------ */

/* An object of the file whose keys can get their defaults. */
struct part {
    const struct dfs_keytable *table;
    size_t offset; /* of its struct in the scenario */
};

#define PARTS 4

static struct part part_of(size_t index)
{
    const struct part parts[PARTS] = {
        {sim_scenario_part("network"), 0},
        {sim_scenario_part("disk"), offsetof(struct sim_scenario, disk)},
        {&dfs_settings_table, offsetof(struct sim_scenario, cluster.settings)},
        {&sim_bounds_table, offsetof(struct sim_scenario, cluster.bounds)},
    };

    return parts[index];
}

static bool is_one(const struct dfs_spread *spread)
{
    return spread->count == 0 && spread->low == spread->high;
}

static bool is_same(const struct dfs_spread *a, const struct dfs_spread *b)
{
    return a->low == b->low && a->high == b->high && a->count == b->count &&
           memcmp(a->values, b->values, a->count * sizeof *a->values) == 0;
}

/* Gives the key its default. A spread that is one value already keeps it: no step may undo another, or the search would
 * not end. */
static bool default_key(const struct dfs_conf_key *row, char *base, const char *plain)
{
    bool changed = false;

    if (strcmp(row->name, "replication") == 0) /* copy_less lowers it */
        return false;
    if ((row->flags & DFS_KEY_SPREAD) != 0) {
        struct dfs_spread *spread = (void *)(base + row->offset);
        const struct dfs_spread *plain_spread = (const void *)(plain + row->offset);

        if (is_one(spread) || is_same(spread, plain_spread))
            return false;
        *spread = *plain_spread;
        changed = true;
    } else if (!dfs_key_is_number(row)) {
        return false;
    } else if (dfs_key_get(row, base) != dfs_key_get(row, plain)) {
        if (row->type == DFS_KEY_FLAG || row->type == DFS_KEY_CHOICE)
            dfs_key_put(row, base, dfs_key_get(row, plain));
        else /* a key without a default is 0 then, which may be out of its range */
            memcpy(base + row->offset, plain + row->offset, sizeof(int64_t));
        changed = true;
    }
    if (row->seen != 0 && base[row->seen - 1] != plain[row->seen - 1]) {
        base[row->seen - 1] = plain[row->seen - 1];
        changed = true;
    }
    return changed;
}

/* From a draw to one value, the fastest or the slowest. */
static bool one_value(const struct dfs_conf_key *row, char *base, bool slowest)
{
    struct dfs_spread *spread = (void *)(base + row->offset);

    if ((row->flags & DFS_KEY_SPREAD) == 0 || is_one(spread))
        return false;
    const int64_t value = slowest ? spread->high : spread->low;

    *spread = (struct dfs_spread){.low = value, .high = value};
    if (row->seen != 0)
        base[row->seen - 1] = true;
    return true;
}

/* Steps of a part: all defaults at once; then for each key its default, its lowest and its highest value. */
static size_t steps_of(const struct part *part)
{
    return 1 + 3 * part->table->count;
}

static size_t of_parts(const struct sim_scenario *scenario)
{
    size_t steps = 0;

    (void)scenario;
    for (size_t i = 0; i < PARTS; i++) {
        const struct part part = part_of(i);

        steps += steps_of(&part);
    }
    return steps;
}

static bool plain_part(struct sim_scenario *scenario, size_t number)
{
    struct part part = part_of(0);
    struct sim_scenario plain;
    bool changed = false;

    for (size_t i = 1; i < PARTS && number >= steps_of(&part); i++) {
        number -= steps_of(&part);
        part = part_of(i);
    }
    char *base = (char *)scenario + part.offset;

    if (number > 0 && (number - 1) % 3 > 0)
        return one_value(&part.table->rows[(number - 1) / 3], base, (number - 1) % 3 == 2);
    sim_scenario_init(&plain);
    for (size_t i = 0; i < part.table->count; i++) {
        if (number == 0 || i == (number - 1) / 3)
            changed = default_key(&part.table->rows[i], base, (const char *)&plain + part.offset) || changed;
    }
    return changed;
}

static size_t of_owns(const struct sim_scenario *scenario)
{
    return scenario->cluster.owns_count;
}

/* A host like all others. */
static bool own_less(struct sim_scenario *scenario, size_t number)
{
    struct sim_cluster_words *cluster = &scenario->cluster;

    if (number >= cluster->owns_count)
        return false;
    cluster->owns_count--;
    for (size_t i = number; i < cluster->owns_count; i++)
        cluster->owns[i] = cluster->owns[i + 1];
    return true;
}

static size_t of_operator(const struct sim_scenario *scenario)
{
    (void)scenario;
    return sim_scenario_part("operator")->count;
}

/* Turns off one activity of the operator. */
static bool operator_less(struct sim_scenario *scenario, size_t number)
{
    const struct dfs_conf_key *row = &sim_scenario_part("operator")->rows[number];
    const bool was_on = dfs_key_get(row, &scenario->admin) != 0;

    /* Zero means that the key is absent, and may be outside the range that dfs_key_put accepts. */
    memset((char *)&scenario->admin + row->offset, 0, row->type == DFS_KEY_FLAG ? sizeof(bool) : sizeof(int64_t));
    return was_on;
}

static size_t of_world(const struct sim_scenario *scenario)
{
    (void)scenario;
    return 6;
}

static bool plain_world(struct sim_scenario *scenario, size_t number)
{
    struct sim_scenario plain;

    sim_scenario_init(&plain);
    if (number == 0)
        scenario->cluster.zones = 1;
    else if (number == 1)
        scenario->cluster.capacity_bytes = plain.cluster.capacity_bytes;
    else if (number == 2)
        scenario->expects_count = 0;
    else if (number == 3)
        scenario->without = plain.without;
    else if (number == 4)
        scenario->cluster.servers_per_host = 1;
    else
        scenario->settle_ns = scenario->settle_restarts ? scenario->settle_ns : plain.settle_ns;
    return true;
}

/* What a crash does to unsynced bytes without a draw, where it can be so. */
static bool plain_crash(struct sim_scenario *scenario, size_t number)
{
    if (number / 2 >= scenario->faults_count)
        return false;
    struct sim_fault *fault = &scenario->faults[number / 2];

    if ((fault->kind != SIM_FAULT_CRASH && fault->kind != SIM_FAULT_START_ON) || fault->unsynced != SIM_UNSYNCED_SEEDED)
        return false;
    fault->unsynced = number % 2 == 0 ? SIM_UNSYNCED_LOSE : SIM_UNSYNCED_KEEP;
    return true;
}

static size_t of_crashes(const struct sim_scenario *scenario)
{
    return 2 * scenario->faults_count;
}

/* Sizes and times ----------------------------------------------------------------------------------------------------------- */

/* Halves are tried until one no longer fails. */
static bool half_size(struct sim_scenario *scenario, size_t number)
{
    if (number >= scenario->works_count || scenario->works[number].size.high <= SIZE_ENOUGH)
        return false;
    struct sim_work *work = &scenario->works[number];
    const int64_t half = work->size.low / 2 / SIZE_ENOUGH * SIZE_ENOUGH;

    work->size = (struct dfs_spread){.low = half, .high = half};
    return half > 0;
}

static size_t of_works(const struct sim_scenario *scenario)
{
    return scenario->works_count;
}

/* To whole seconds, tenths or milliseconds, which of them goes. */
static const int64_t grains[] = {(int64_t)DFS_SECONDS, GRAIN_NS, (int64_t)DFS_MILLISECONDS};

#define GRAINS (sizeof grains / sizeof grains[0])

static bool round_time(struct sim_scenario *scenario, size_t number)
{
    int64_t *at = at_of(scenario, number / GRAINS);
    const int64_t grain = grains[number % GRAINS];

    if (at == NULL || *at % grain == 0)
        return false;
    *at -= *at % grain;
    return true;
}

static size_t of_grains(const struct sim_scenario *scenario)
{
    return GRAINS * entries(scenario);
}

static bool shorter_fault(struct sim_scenario *scenario, size_t number)
{
    if (number >= scenario->faults_count || scenario->faults[number].for_ns < 2 * GRAIN_NS)
        return false;
    int64_t *length = &scenario->faults[number].for_ns;

    *length = *length / 2;
    *length -= *length % GRAIN_NS;
    return true;
}

/* All that happens from this entry on comes earlier, by half of the time in which nothing happened before it. */
static bool nearer(struct sim_scenario *scenario, size_t number)
{
    const int64_t *place = at_of(scenario, number);
    int64_t before = 0;

    if (place == NULL)
        return false;
    const int64_t at = *place;

    for (size_t i = 0; i < entries(scenario); i++) {
        const int64_t *other = at_of(scenario, i);

        if (other != NULL && *other < at && *other > before)
            before = *other;
    }
    const int64_t half = (at - before) / 2 / GRAIN_NS * GRAIN_NS;

    if (at - before <= GAP_ENOUGH_NS || half == 0)
        return false;
    for (size_t i = 0; i < entries(scenario); i++) {
        int64_t *other = at_of(scenario, i);

        if (other != NULL && *other >= at)
            *other -= half;
    }
    if (scenario->duration_ns > half + (int64_t)DFS_SECONDS)
        scenario->duration_ns -= half;
    return true;
}

/* The end comes with the last entry, or later by half of what is left. */
static bool shorter_run(struct sim_scenario *scenario, size_t number)
{
    int64_t last = 0;

    for (size_t i = 0; i < entries(scenario); i++) {
        const int64_t *at = at_of(scenario, i);

        if (at != NULL && *at > last)
            last = *at;
    }
    const int64_t rest = scenario->duration_ns - last;
    const int64_t less = number == 0 ? rest - (int64_t)DFS_SECONDS : rest / 2;
    const int64_t rounded = (last + rest - less) / (int64_t)DFS_SECONDS * (int64_t)DFS_SECONDS;
    const int64_t end = rounded > last ? rounded : rounded + (int64_t)DFS_SECONDS;

    if (end >= scenario->duration_ns)
        return false;
    scenario->duration_ns = end;
    return true;
}

static size_t of_ends(const struct sim_scenario *scenario)
{
    (void)scenario;
    return 2;
}

/* --------------------------------------------------------------------------------------------------------------------------- */

static const struct {
    size_t (*numbers)(const struct sim_scenario *scenario);
    bool (*step)(struct sim_scenario *scenario, size_t number);
} kinds[] = {
    {of_operator, operator_less}, {of_one, one_client},    {of_servers, server_less},  {of_one, copy_less},
    {of_parts, plain_part},       {of_owns, own_less},     {of_world, plain_world},    {of_faults, host_less},
    {of_crashes, plain_crash},    {of_works, half_size},   {of_faults, shorter_fault}, {of_ends, shorter_run},
    {of_entries, nearer},         {of_grains, round_time},
};

size_t sim_plainer_kinds(void)
{
    return sizeof kinds / sizeof kinds[0];
}

size_t sim_plainer_numbers(const struct sim_scenario *scenario, size_t kind)
{
    return kinds[kind].numbers(scenario);
}

bool sim_plainer_step(struct sim_scenario *scenario, size_t kind, size_t number)
{
    return kinds[kind].step(scenario, number);
}
