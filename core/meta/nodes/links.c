#include "core/meta/nodes/links.h"

#include "core/base/assert.h"
#include "core/base/minmax.h"
#include "core/meta/nodes/table.h"

#include <string.h>

#define HOST_WEIGHT UINT64_C(720720) /* every count up to 16 divides it */

struct meta_link *meta_links_find(struct meta_links *links, uint16_t to)
{
    for (uint32_t i = 0; i < links->count; i++) {
        if (links->at[i].to == to)
            return &links->at[i];
    }
    return NULL;
}

struct meta_link *meta_links_add(struct meta_links *links, uint16_t to)
{
    struct meta_link *link = meta_links_find(links, to);

    if (link != NULL || links->count == META_LINKS_MAX)
        return link;
    links->at[links->count] = (struct meta_link){.to = to};
    return &links->at[links->count++];
}

bool meta_links_remove(struct meta_links *links, uint16_t to)
{
    struct meta_link *link = meta_links_find(links, to);

    if (link == NULL)
        return false;
    const bool had_failed = link->failures > 0;

    *link = links->at[--links->count];
    return had_failed;
}

const struct meta_link *meta_link_broken(const struct meta_nodes *nodes, uint16_t from, uint16_t to)
{
    const struct meta_link *link = meta_links_find(&nodes->by_index[from]->evidence.links, to);

    return link != NULL && link->failures == META_LINK_FAILURES ? link : NULL;
}

/* Blame ------------------------------------------------------------------------------------------------------------ */

/* Of the links between a server and those that are not blamed yet. */
struct tally {
    uint64_t failures; /* weighted; also of links that are not broken yet, which tell early which end is at fault */
    uint32_t broken_in;
    uint32_t broken_out;
};

/* The servers of a host share its weight, so that a host with many disks outvotes nobody. A server that takes
 * no blocks hardly counts. */
static uint64_t weight_of(const struct meta_nodes *nodes, uint32_t index)
{
    const uint16_t host = dfs_keyring_domain(&nodes->ring, (uint16_t)index).host;

    if ((meta_room_rights(&nodes->rooms, (uint16_t)index) & META_RIGHT_TARGET) == 0 ||
        !meta_room_fits(&nodes->rooms, (uint16_t)index, 1))
        return 1;
    return HOST_WEIGHT / dfs_max(nodes->ring.host_members[host], 1);
}

static void count_links(const struct meta_nodes *nodes, const bool *blamed, struct tally *ret_tallies)
{
    memset(ret_tallies, 0, nodes->count * sizeof *ret_tallies);
    for (uint32_t from = 0; from < nodes->count; from++) {
        const struct meta_links *links = &nodes->by_index[from]->evidence.links;

        for (uint32_t i = 0; i < links->count && !blamed[from]; i++) {
            const struct meta_link *link = &links->at[i];

            if (blamed[link->to])
                continue;
            ret_tallies[from].failures += link->failures * weight_of(nodes, link->to);
            ret_tallies[link->to].failures += link->failures * weight_of(nodes, from);
            ret_tallies[from].broken_out += link->failures == META_LINK_FAILURES;
            ret_tallies[link->to].broken_in += link->failures == META_LINK_FAILURES;
        }
    }
}

/* 0: none of its links is broken. Among equals the blame stays where it is, or goes to the target of the link. */
static uint64_t guilt_of(const struct meta_node *node, const struct tally *tally)
{
    if (tally->broken_in == 0 && tally->broken_out == 0)
        return 0;
    return tally->failures << 17 | (uint64_t)node->evidence.is_blamed << 16 | tally->broken_in;
}

static bool can_probe(const struct meta_node *node)
{
    return node->member.present && meta_node_has_joined(node);
}

static bool is_unreached(const struct meta_nodes *nodes, uint16_t to)
{
    uint32_t broken = 0;

    for (uint32_t from = 0; from < nodes->count; from++) {
        if (from == to || !can_probe(nodes->by_index[from]))
            continue;
        if (meta_link_broken(nodes, (uint16_t)from, to) == NULL)
            return false;
        broken++;
    }
    return broken > 0;
}

/* false: no link between the others is broken. */
static bool blame_worst(const struct meta_nodes *nodes, bool *blamed)
{
    struct tally tallies[DFS_NODES_MAX];
    uint64_t most = 0;
    uint32_t worst = 0;

    count_links(nodes, blamed, tallies);
    for (uint32_t i = 0; i < nodes->count; i++) {
        const uint64_t guilt = guilt_of(nodes->by_index[i], &tallies[i]);

        if (guilt >= most) {
            most = guilt;
            worst = i;
        }
    }
    blamed[worst] |= most != 0;
    return most != 0;
}

void meta_links_blame(const struct meta_nodes *nodes, bool *ret_blamed)
{
    uint32_t left = 0;
    uint16_t last = 0;

    for (uint32_t i = 0; i < nodes->count; i++)
        ret_blamed[i] = !nodes->by_index[i]->member.present;
    while (blame_worst(nodes, ret_blamed))
        continue;
    for (uint32_t i = 0; i < nodes->count; i++) {
        left += !ret_blamed[i];
        last = ret_blamed[i] ? last : (uint16_t)i;
    }
    if (left == 1 && is_unreached(nodes, last))
        ret_blamed[last] = true;
}

/* Chains ----------------------------------------------------------------------------------------------------------- */

bool meta_links_exclude(const struct meta_nodes *nodes, uint16_t to)
{
    for (uint16_t from = 0; from < nodes->count && nodes->by_index[to]->evidence.is_blamed; from++) {
        const struct meta_node *peer = nodes->by_index[from];

        if (can_probe(peer) && !peer->evidence.is_blamed && meta_link_broken(nodes, from, to) == NULL)
            return false;
    }
    return nodes->by_index[to]->evidence.is_blamed;
}

static bool is_connected(const struct meta_nodes *nodes, const uint16_t *chain, uint32_t count)
{
    for (uint32_t i = 1; i < count; i++) {
        if (meta_link_broken(nodes, chain[i - 1], chain[i]) != NULL)
            return false;
    }
    return true;
}

void meta_links_order(const struct meta_nodes *nodes, uint16_t *chain, uint32_t count)
{
    uint16_t other[DFS_REPLICAS_MAX];

    DFS_ASSERT(count <= DFS_REPLICAS_MAX);
    for (uint32_t turn = 0; turn < 2 * count; turn++) {
        for (uint32_t i = 0; i < count; i++)
            other[i] = chain[(turn < count ? turn + i : turn - i) % count];
        if (is_connected(nodes, other, count)) {
            memcpy(chain, other, count * sizeof *chain);
            return;
        }
    }
}
