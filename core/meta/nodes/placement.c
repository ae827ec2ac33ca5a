#include "core/meta/nodes/placement.h"

#include "core/base/assert.h"
#include "core/base/cursor.h"
#include "core/base/hash.h"

#include <string.h>

/* One bit for each server: whether the search has met it. */
struct seen {
    uint64_t bits[DFS_NODES_MAX / 64];
};

/* As far as there are members: a small ring shall not pay for the largest. */
static void seen_nobody(struct seen *seen, const struct dfs_keyring *ring)
{
    memset(seen->bits, 0, (ring->members_room + 63) / 64 * sizeof seen->bits[0]);
}

static bool seen_before(struct seen *seen, uint16_t index)
{
    const uint64_t bit = UINT64_C(1) << (index % 64);
    const bool was = (seen->bits[index / 64] & bit) != 0;

    seen->bits[index / 64] |= bit;
    return was;
}

uint64_t dfs_placement_hash(const struct dfs_id *file, uint32_t block_index, uint32_t generation)
{
    uint8_t bytes[DFS_ID_BYTES + 8];
    struct dfs_wr w = dfs_wr_make(bytes, sizeof bytes);

    dfs_wr_bytes(&w, file->bytes, DFS_ID_BYTES);
    dfs_wr_be(&w, block_index, 4);
    dfs_wr_be(&w, generation, 4);
    return dfs_hash64(1, bytes, sizeof bytes);
}

unsigned dfs_placement_gain(const struct dfs_keyring *ring, const uint16_t *nodes, uint32_t count, uint16_t node)
{
    const struct dfs_domain own = dfs_keyring_domain(ring, node);
    unsigned gain = DFS_GAINS_ALL;

    for (uint32_t i = 0; i < count; i++) {
        const struct dfs_domain other = dfs_keyring_domain(ring, nodes[i]);

        if (nodes[i] == node)
            continue;
        if (other.zone == own.zone)
            gain &= ~DFS_GAINS_ZONE;
        if (other.host == own.host)
            gain &= ~DFS_GAINS_HOST;
        if (other.disk == own.disk)
            gain &= ~DFS_GAINS_DISK;
    }
    return gain;
}

struct dfs_domains dfs_placement_domains(const struct dfs_keyring *ring, const uint16_t *nodes, uint32_t count)
{
    struct dfs_domains domains = {0, 0};

    for (uint32_t i = 0; i < count; i++) {
        const unsigned gain = dfs_placement_gain(ring, nodes, i, nodes[i]);

        domains.zones += (gain & DFS_GAINS_ZONE) != 0;
        domains.hosts += (gain & DFS_GAINS_HOST) != 0;
    }
    return domains;
}

/* One search. It goes round the ring at most once, and only as far as it has to. */
struct walk {
    const struct dfs_keyring *ring;
    const struct dfs_placement_rule *rule;
    enum meta_verdict worst; /* that is accepted */
    const struct dfs_keyring_position *at;
    struct seen seen;
    uint32_t members_left;
    uint16_t found[DFS_NODES_MAX]; /* the eligible servers so far, clockwise */
    uint32_t found_count;
    uint16_t taken[DFS_PLACEMENT_HOLDERS_MAX + DFS_REPLICAS_MAX]; /* the holders, then those that were chosen */
    uint32_t taken_count;
    struct dfs_domains unused; /* domains of the ring's members that none of `taken` is in */
};

static enum meta_verdict fitness_of(const struct dfs_placement_rule *rule, uint16_t index)
{
    return rule->on_trial != NULL && *rule->on_trial == index ? META_FIT : meta_room_fitness(rule->rooms, index);
}

/* Appends the next eligible server to `found`; false: there is none. */
static bool walk_on(struct walk *walk)
{
    while (walk->members_left > 0) {
        const uint16_t index = walk->at->index;

        walk->at = dfs_keyring_next(walk->ring, walk->at);
        if (seen_before(&walk->seen, index))
            continue;
        walk->members_left--;
        if ((walk->worst == META_UNFIT || fitness_of(walk->rule, index) <= walk->worst) &&
            walk->rule->eligible(walk->rule->ctx, index)) {
            walk->found[walk->found_count++] = index;
            return true;
        }
    }
    return false;
}

static bool is_taken(const struct walk *walk, uint16_t index)
{
    for (uint32_t i = 0; i < walk->taken_count; i++) {
        if (walk->taken[i] == index)
            return true;
    }
    return false;
}

/* Takes the server if it has at least the gains `needed`. */
static bool take(struct walk *walk, uint16_t index, unsigned needed)
{
    const struct dfs_domain domain = dfs_keyring_domain(walk->ring, index);
    const unsigned gain = dfs_placement_gain(walk->ring, walk->taken, walk->taken_count, index);

    if ((gain & needed) != needed || is_taken(walk, index))
        return false;
    walk->unused.zones -= (gain & DFS_GAINS_ZONE) != 0 && walk->ring->zone_members[domain.zone] > 0;
    walk->unused.hosts -= (gain & DFS_GAINS_HOST) != 0 && walk->ring->host_members[domain.host] > 0;
    walk->taken[walk->taken_count++] = index;
    return true;
}

static bool can_gain(const struct walk *walk, unsigned gain)
{
    return ((gain & DFS_GAINS_ZONE) == 0 || walk->unused.zones > 0) &&
           ((gain & DFS_GAINS_HOST) == 0 || walk->unused.hosts > 0);
}

/* Adds servers with this gain to the `chosen` ones, and returns their new number. */
static uint32_t take_all(struct walk *walk, unsigned gain, bool only_preferred, uint32_t chosen, uint32_t count,
                         uint16_t *ret_nodes)
{
    for (uint32_t i = 0; chosen < count && can_gain(walk, gain) && (i < walk->found_count || walk_on(walk)); i++) {
        if (only_preferred && meta_room_is_fast(walk->rule->rooms, walk->found[i]) != walk->rule->wants_fast)
            continue;
        if (take(walk, walk->found[i], gain))
            ret_nodes[chosen++] = walk->found[i];
    }
    return chosen;
}

static uint32_t search(const struct dfs_keyring *ring, uint64_t hash, uint32_t count,
                       const struct dfs_placement_rule *rule, enum meta_verdict worst, uint16_t *ret_nodes)
{
    struct walk walk; /* not zeroed: a small ring shall not pay for the largest */
    uint32_t chosen = 0;

    DFS_ASSERT(count <= DFS_REPLICAS_MAX &&
               rule->holders_count + count <= DFS_PLACEMENT_HOLDERS_MAX + DFS_REPLICAS_MAX);
    walk.worst = worst;
    walk.ring = ring;
    walk.rule = rule;
    walk.at = dfs_keyring_at(ring, hash);
    walk.members_left = ring->members_count;
    walk.found_count = 0;
    walk.taken_count = 0;
    walk.unused = ring->domains;
    seen_nobody(&walk.seen, ring);
    for (uint32_t i = 0; i < rule->holders_count; i++) {
        const uint16_t index = rule->holders[i];

        (void)take(&walk, index, 0);
        walk.members_left -= dfs_keyring_has(ring, index) && !seen_before(&walk.seen, index);
    }
    for (unsigned gain = DFS_GAINS_ALL + 1; gain-- > 0;) {
        if (rule->rooms != NULL && rule->rooms->fast > 0)
            chosen = take_all(&walk, gain, true, chosen, count, ret_nodes);
        chosen = take_all(&walk, gain, false, chosen, count, ret_nodes);
    }
    return chosen;
}

static bool choose_next(const struct dfs_keyring *ring, uint64_t hash, const struct dfs_placement_rule *rule,
                        uint16_t *ret_node)
{
    uint16_t fit;

    if (search(ring, hash, 1, rule, META_SLOW, ret_node) == 0)
        return search(ring, hash, 1, rule, META_UNFIT, ret_node) == 1;
    if (fitness_of(rule, *ret_node) == META_SLOW && search(ring, hash, 1, rule, META_FIT, &fit) == 1 &&
        dfs_placement_gain(ring, rule->holders, rule->holders_count, fit) >=
            dfs_placement_gain(ring, rule->holders, rule->holders_count, *ret_node))
        *ret_node = fit;
    return true;
}

uint32_t dfs_placement_choose(const struct dfs_keyring *ring, uint64_t hash, uint32_t count,
                              const struct dfs_placement_rule *rule, uint16_t ret_nodes[DFS_REPLICAS_MAX])
{
    uint16_t holders[DFS_PLACEMENT_HOLDERS_MAX + DFS_REPLICAS_MAX] = {0};
    struct dfs_placement_rule next = *rule;
    uint32_t chosen = 0;

    DFS_ASSERT(count <= DFS_REPLICAS_MAX && rule->holders_count <= DFS_PLACEMENT_HOLDERS_MAX);
    if (rule->rooms == NULL || rule->rooms->impaired == 0)
        return search(ring, hash, count, rule, META_UNFIT, ret_nodes);
    for (uint32_t i = 0; i < rule->holders_count; i++)
        holders[i] = rule->holders[i];
    next.holders = holders;
    while (chosen < count && choose_next(ring, hash, &next, &ret_nodes[chosen]))
        holders[next.holders_count++] = ret_nodes[chosen++];
    return chosen;
}
