#include "core/base/mem.h"
#include "sim/nemesis/features.h"
#include "sim/replicas/shards.h"
#include "sim/report/html_parts.h"

#include <string.h>

/* The page shows the copies of this many blocks. More are only counted. */
#define BLOCKS_MAX 5000

/* Changes of one block that are kept. A copy that comes and goes every second for an hour needs this many. */
#define CHANGES_MAX 4000

struct followed {
    struct dfs_block_id id; /* must be first: the key of its map */
    json_t *row;
    uint64_t places;
    uint32_t good;
    uint32_t anywhere;
    uint32_t wanted;
    uint64_t look; /* number of the newest sample that found it */
    bool is_coded; /* then the three counts are of shards */
    bool gone;
};

struct sim_html_blocks {
    struct sim_run *run;
    uint32_t wanted; /* the replication at the start; a block may have its own */
    json_t *samples;
    struct dfs_map by_id;
    struct followed *followed[BLOCKS_MAX];
    size_t count;
    uint64_t more; /* blocks of the present sample that are not followed */
    uint64_t look; /* number of the present sample, from 1 */
    uint64_t lost;
    uint64_t under; /* blocks with fewer good copies than their own replication, and with more */
    uint64_t over;
    uint64_t coded;
    uint64_t coded_whole;
    struct sim_host_set active;
    struct sim_host_set running;
    uint64_t *by_copies; /* counts of the present sample; wanted + 2 entries */
};

static double now_ms(const struct sim_html_blocks *blocks)
{
    return (double)sim_run_time(blocks->run) / 1e6;
}

static json_t *hosts_of(const struct sim_block *block, uint64_t places)
{
    json_t *hosts = json_array();

    for (uint32_t i = 0; i < block->holders_count && i < SIM_COPIES_PLACES_MAX; i++) {
        if ((places >> i & 1) != 0)
            (void)json_array_append_new(hosts, json_integer(2 + (json_int_t)block->holders[i].data));
    }
    return hosts;
}

/* NULL: too many blocks are followed already. */
static struct followed *follow(struct sim_html_blocks *blocks, const struct sim_version *version,
                               const struct sim_block *block)
{
    struct followed *followed = dfs_map_find(&blocks->by_id, &block->id);

    if (followed != NULL)
        return followed;
    if (blocks->count == BLOCKS_MAX) {
        blocks->more++;
        return NULL;
    }
    followed = dfs_alloc_zero(sizeof *followed);
    followed->id = block->id;
    followed->row = json_pack("[s,i,i]", version->path, (int)block->id.index, (int)block->id.generation);
    followed->gone = true; /* until its first change */
    dfs_map_insert(&blocks->by_id, followed);
    blocks->followed[blocks->count++] = followed;
    return followed;
}

static void change(struct sim_html_blocks *blocks, struct followed *followed, int copies, json_t *hosts,
                   uint32_t anywhere)
{
    if (json_array_size(followed->row) < CHANGES_MAX)
        (void)json_array_append_new(followed->row,
                                    json_pack("[f,i,o,i,i,i]", now_ms(blocks), copies, hosts, (int)anywhere,
                                              (int)followed->wanted, (int)followed->is_coded));
    else
        json_decref(hosts);
}

/* The active servers that have a shard. */
static json_t *shard_hosts_of(const struct sim_html_blocks *blocks, const struct sim_block *block)
{
    json_t *hosts = json_array();

    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        const struct sim_block *shard = block->stripe->shards[i];

        for (uint32_t k = 0; shard != NULL && k < shard->holders_count; k++) {
            const uint32_t data = shard->holders[k].data;

            if (sim_host_set_has(&blocks->active, 2 + data) && sim_copies_has(blocks->run, data, shard))
                (void)json_array_append_new(hosts, json_integer(2 + (json_int_t)data));
        }
    }
    return hosts;
}

/* A block counts by its shards as soon as they are safer than the replicas that its conversion has yet to delete. */
static struct followed state_of(const struct sim_html_blocks *blocks, const struct sim_block *block,
                                const struct sim_block_copies *copies)
{
    if (!sim_block_is_coded(blocks->run, block, copies) && sim_shards_as_replicas(copies->shards) <= copies->good)
        return (struct followed){.places = copies->places,
                                 .good = copies->good,
                                 .anywhere = copies->anywhere,
                                 .wanted = block->risk.wanted != 0 ? block->risk.wanted : blocks->wanted};
    const uint32_t running = sim_shards_on(blocks->run, block, &blocks->running);

    return (struct followed){.is_coded = true,
                             .good = copies->shards,
                             .anywhere = running >= DFS_SHARDS_NEEDED ? running : copies->anywhere,
                             .wanted = DFS_SHARDS};
}

static void on_block(void *arg, const struct sim_version *version, const struct sim_block *block,
                     const struct sim_block_copies *copies)
{
    struct sim_html_blocks *blocks = arg;
    struct followed *followed = follow(blocks, version, block);
    struct followed now = state_of(blocks, block, copies);

    blocks->under += now.good < now.wanted;
    blocks->over += now.good > now.wanted;
    blocks->lost += now.anywhere == 0;
    blocks->coded += now.is_coded;
    blocks->coded_whole += now.is_coded && now.good == now.wanted;
    if (!now.is_coded)
        blocks->by_copies[now.good <= blocks->wanted ? now.good : blocks->wanted + 1]++;
    if (followed == NULL)
        return;
    json_t *hosts = now.is_coded ? shard_hosts_of(blocks, block) : NULL;

    for (size_t i = 0; i < json_array_size(hosts); i++) /* so that a moved shard is a change */
        now.places = sim_mix(now.places, (uint64_t)json_integer_value(json_array_get(hosts, i)));
    followed->look = blocks->look;
    if (!followed->gone && followed->places == now.places && followed->good == now.good &&
        followed->anywhere == now.anywhere && followed->wanted == now.wanted) {
        json_decref(hosts);
        return;
    }
    now.id = followed->id;
    now.row = followed->row;
    now.look = followed->look;
    *followed = now;
    change(blocks, followed, (int)now.good, now.is_coded ? hosts : hosts_of(block, now.places), now.anywhere);
}

static void note_servers(struct sim_html_blocks *blocks)
{
    (void)sim_copies_active(blocks->run, &blocks->active);
    blocks->running = blocks->active;
    for (uint32_t i = 0; i < blocks->run->cluster->options.data; i++) {
        const struct sim_host *host = sim_copies_host(blocks->run, i);

        if (sim_host_is_up(host) && !sim_host_is_paused(host))
            sim_host_set_add(&blocks->running, 2 + i);
    }
}

void sim_html_blocks_look(struct sim_html_blocks *blocks)
{
    blocks->look++;
    blocks->lost = 0;
    blocks->under = 0;
    blocks->over = 0;
    blocks->coded = 0;
    blocks->coded_whole = 0;
    blocks->more = 0;
    note_servers(blocks);
    memset(blocks->by_copies, 0, (blocks->wanted + 2) * sizeof *blocks->by_copies);
    const uint32_t active = sim_copies_each(blocks->run, on_block, blocks);

    for (size_t i = 0; i < blocks->count; i++) {
        struct followed *followed = blocks->followed[i];

        if (followed->look == blocks->look || followed->gone)
            continue;
        followed->gone = true;
        change(blocks, followed, -1, json_array(), 0);
    }
    json_t *row =
        json_pack("[f,i,I,I,I,I,I]", now_ms(blocks), (int)active, (json_int_t)blocks->lost, (json_int_t)blocks->under,
                  (json_int_t)blocks->over, (json_int_t)blocks->coded_whole, (json_int_t)blocks->coded);

    for (uint32_t i = 0; i < blocks->wanted + 2; i++)
        (void)json_array_append_new(row, json_integer((json_int_t)blocks->by_copies[i]));
    (void)json_array_append_new(blocks->samples, row);
}

struct sim_html_blocks *sim_html_blocks_new(struct sim_run *run)
{
    struct sim_html_blocks *blocks = dfs_alloc_zero(sizeof *blocks);

    blocks->run = run;
    blocks->wanted = (uint32_t)run->scenario->cluster.settings.replication;
    blocks->by_copies = dfs_alloc_zero((blocks->wanted + 2) * sizeof *blocks->by_copies);
    blocks->samples = json_array();
    dfs_map_init(&blocks->by_id, offsetof(struct followed, id), sizeof(struct dfs_block_id), 0);
    return blocks;
}

void sim_html_blocks_free(struct sim_html_blocks *blocks)
{
    for (size_t i = 0; i < blocks->count; i++) {
        json_decref(blocks->followed[i]->row);
        dfs_free(blocks->followed[i]);
    }
    dfs_map_close(&blocks->by_id);
    json_decref(blocks->samples);
    dfs_free(blocks->by_copies);
    dfs_free(blocks);
}

json_t *sim_html_blocks_samples(const struct sim_html_blocks *blocks)
{
    return json_incref(blocks->samples);
}

json_t *sim_html_blocks_json(const struct sim_html_blocks *blocks)
{
    json_t *rows = json_array();

    for (size_t i = 0; i < blocks->count; i++)
        (void)json_array_append(rows, blocks->followed[i]->row);
    return rows;
}

uint64_t sim_html_blocks_more(const struct sim_html_blocks *blocks)
{
    return blocks->more;
}
