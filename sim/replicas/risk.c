#include "sim/replicas/risk.h"

#include "core/base/mem.h"
#include "sim/replicas/copies.h"
#include "sim/replicas/shards.h"
#include "core/base/minmax.h"

struct server {
    bool up;
    struct sim_block **blocks; /* the blocks that it has */
    size_t count;
    size_t room;
};

struct sim_risks {
    struct server *servers;
    uint32_t servers_count;
    uint32_t wanted;
    struct sim_risk_figures figures;
};

struct sim_risks *sim_risks_new(uint32_t servers, uint32_t copies_wanted)
{
    struct sim_risks *risks = dfs_alloc_zero(sizeof *risks);

    risks->servers = dfs_alloc_zero_array(servers + 1, sizeof *risks->servers);
    risks->servers_count = servers;
    risks->wanted = copies_wanted;
    return risks;
}

void sim_risks_free(struct sim_risks *risks)
{
    if (risks == NULL)
        return;
    for (uint32_t i = 0; i < risks->servers_count; i++)
        dfs_free(risks->servers[i].blocks);
    dfs_free(risks->servers);
    dfs_free(risks);
}

static void span(bool now_so, bool *was_so, dfs_time_ns *since, dfs_time_ns now, uint64_t *sum, uint64_t *longest)
{
    if (*was_so && now_so)
        return;
    if (*was_so) {
        *sum += now - *since;
        if (now - *since > *longest)
            *longest = now - *since;
    }
    *was_so = now_so;
    *since = dfs_time_max(*since, now); /* a loss that is reported late counts from the block's last change at most */
}

static uint32_t count_intact(const struct sim_risks *risks, const struct sim_block *block)
{
    uint32_t intact = block->risk.copies;

    for (uint64_t rest = block->risk.damaged; rest != 0; rest &= rest - 1)
        intact -= risks->servers[block->holders[__builtin_ctzll(rest)].data].up;
    return intact;
}

static void count_one(struct sim_risks *risks, struct sim_block *block, dfs_time_ns now)
{
    struct sim_risk *risk = &block->risk;
    struct sim_risk_figures *figures = &risks->figures;
    const uint32_t wanted = risk->wanted != 0 ? risk->wanted : risks->wanted;
    uint32_t shards = 0;

    for (uint32_t i = 0; block->stripe != NULL && i < DFS_SHARDS; i++)
        shards += count_intact(risks, block->stripe->shards[i]) > 0;
    const uint32_t intact = (uint32_t)dfs_max(count_intact(risks, block), sim_shards_as_replicas(shards));

    if (!risk->is_over && risk->copies > wanted)
        risk->over_since = now;
    risk->is_over = risk->copies > wanted;
    span(risk->live && intact < wanted, &risk->is_under, &risk->under_since, now, &figures->under_ns,
         &figures->under_longest_ns);
    span(risk->live && intact <= 1 && wanted > 1, &risk->is_one, &risk->one_since, now, &figures->one_ns,
         &figures->one_longest_ns);
}

static void count(struct sim_risks *risks, struct sim_block *block, dfs_time_ns now)
{
    count_one(risks, block, now);
    if (block->whole != NULL)
        count_one(risks, block->whole, now);
}

/* block->holding has bits by place in block->holders. Later places are not counted. */
#define PLACES_MAX 64

/* The place of this server in block->holders; PLACES_MAX: none. */
static uint32_t place_of(const struct sim_block *block, uint32_t server)
{
    for (uint32_t i = 0; i < block->holders_count && i < PLACES_MAX; i++) {
        if (block->holders[i].data == server)
            return i;
    }
    return PLACES_MAX;
}

static bool holds(const struct sim_block *block, uint32_t place)
{
    return place < PLACES_MAX && (block->holding & UINT64_C(1) << place) != 0;
}

void sim_risk_copy(struct sim_risks *risks, struct sim_block *block, uint32_t server, dfs_time_ns now)
{
    struct server *holder = &risks->servers[server];
    const uint32_t place = place_of(block, server);

    if (place >= PLACES_MAX || holds(block, place))
        return;
    block->holding |= UINT64_C(1) << place;
    if (holder->count == holder->room) {
        holder->room = holder->room == 0 ? 64 : 2 * holder->room;
        holder->blocks = dfs_realloc_array(holder->blocks, holder->room, sizeof(struct sim_block *));
    }
    block->holders[place].listed = (uint32_t)holder->count;
    holder->blocks[holder->count++] = block;
    block->risk.copies += holder->up;
    count(risks, block, now);
}

void sim_risk_copy_gone(struct sim_risks *risks, struct sim_block *block, uint32_t server, dfs_time_ns now)
{
    struct server *holder = &risks->servers[server];
    const uint32_t place = place_of(block, server);

    if (!holds(block, place))
        return;
    const uint32_t listed = block->holders[place].listed;
    struct sim_block *last = holder->blocks[--holder->count]; /* takes its place in the list */

    holder->blocks[listed] = last;
    last->holders[place_of(last, server)].listed = listed;
    block->holding &= ~(UINT64_C(1) << place);
    block->risk.damaged &= block->holding;
    block->risk.copies -= holder->up;
    count(risks, block, now);
}

void sim_risk_live(struct sim_risks *risks, struct sim_block *block, bool live, dfs_time_ns now)
{
    block->risk.live = live;
    count(risks, block, now);
}

void sim_risk_wanted(struct sim_risks *risks, struct sim_block *block, uint32_t wanted, dfs_time_ns now)
{
    if (block->risk.wanted == wanted)
        return;
    block->risk.wanted = (uint8_t)wanted;
    count(risks, block, now);
}

void sim_risk_server(struct sim_risks *risks, uint32_t server, bool up, dfs_time_ns now)
{
    struct server *holder = &risks->servers[server];

    if (holder->up == up)
        return;
    holder->up = up;
    for (size_t i = 0; i < holder->count; i++) {
        struct sim_block *block = holder->blocks[i];

        block->risk.copies = up ? block->risk.copies + 1 : block->risk.copies - 1;
        count(risks, block, now);
    }
}

void sim_risk_each(const struct sim_risks *risks, uint32_t server, void (*each)(void *arg, struct sim_block *block),
                   void *arg)
{
    const struct server *holder = &risks->servers[server];

    for (size_t i = holder->count;
         i-- > 0;) /* a removed block is replaced by the last one, which was handled already */
        each(arg, holder->blocks[i]);
}

struct sim_risk_figures sim_risk_figures(const struct sim_risks *risks)
{
    return risks->figures;
}

static void add_open(dfs_duration_ns lasted, uint64_t *sum, uint64_t *longest)
{
    *sum += lasted;
    if (lasted > *longest)
        *longest = lasted;
}

void sim_risk_add_open(const struct sim_block *block, dfs_time_ns now, struct sim_risk_figures *figures)
{
    const struct sim_risk *risk = &block->risk;

    if (risk->is_under)
        add_open(now - risk->under_since, &figures->under_ns, &figures->under_longest_ns);
    if (risk->is_one)
        add_open(now - risk->one_since, &figures->one_ns, &figures->one_longest_ns);
}

void sim_risk_inspect(struct sim_risks *risks, struct sim_run *run, uint32_t server, bool only_async)
{
    const struct server *holder = &risks->servers[server];

    if (sim_disk_vanished_at(sim_host_disk(sim_copies_host(run, server))) != DFS_NEVER)
        return;
    for (size_t i = 0; i < holder->count; i++) {
        struct sim_block *block = holder->blocks[i];
        const uint32_t place = place_of(block, server);

        if (place == PLACES_MAX || (only_async && !block->is_async) || sim_copies_has(run, server, block))
            continue;
        block->risk.damaged |= UINT64_C(1) << place;
        count(risks, block, sim_world_now(run->world));
    }
}

struct survey {
    const struct sim_run *run;
    struct sim_shortfall found;
    uint32_t fewest; /* replicas, or as safe as so many */
};

static void survey_block(void *arg, const struct sim_version *version, const struct sim_block *block,
                         const struct sim_block_copies *copies)
{
    struct survey *survey = arg;
    const uint32_t wanted = sim_copies_wanted(survey->run, &block->id);
    const uint32_t intact = (uint32_t)dfs_max(copies->good, sim_shards_as_replicas(copies->shards));

    (void)version;
    if (intact < wanted && (survey->found.blocks++ == 0 || intact < survey->fewest)) {
        const bool is_coded = copies->shards > 0 && (copies->good == 0 || intact > copies->good);

        survey->fewest = intact;
        survey->found.intact = is_coded ? copies->shards : intact;
        survey->found.wanted = is_coded ? DFS_SHARDS : wanted;
        survey->found.is_coded = is_coded;
    }
}

struct sim_shortfall sim_risk_shortfall(struct sim_run *run)
{
    struct survey survey = {.run = run};

    (void)sim_copies_each(run, survey_block, &survey);
    return survey.found;
}
