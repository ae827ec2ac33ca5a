/*
 * Compares the reports of a cluster at rest with a census of the simulated disks. Versions still expire and heartbeats
 * still get lost, so a mismatch counts only if every one of several attempts has one.
 */
#include "core/base/mem.h"
#include "core/data/data_internal.h"
#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"
#include "sim/nemesis/nemesis.h"
#include "sim/operator/activities.h"
#include "sim/replicas/copies.h"
#include "sim/world/figures.h"
#include "sim/world/settings.h"
#include "sim/replicas/packed.h"
#include "core/base/minmax.h"
#include "sim/replicas/shards.h"

#include <string.h>

/* The pause doubles, so the attempts span four minutes: longer than any server waits before it retries. */
#define ATTEMPTS 11
#define FIRST_PAUSE_NS (250 * DFS_MILLISECONDS)

/* Sets of servers are bit masks. */
#define SERVERS_MAX 64

struct block {
    struct dfs_block_id id; /* the key */
    uint32_t length_bytes;
    uint64_t holders;
    uint64_t shards[DFS_SHARDS]; /* the holders of each */
    struct block *next;
};

struct census {
    struct sim_run *run;
    uint32_t replication;
    struct dfs_map by_id;
    struct block *blocks;
    uint32_t current; /* the server whose disk is being read */
    uint64_t up;
    struct {
        uint64_t blocks;
        uint64_t bytes;
    } servers[SERVERS_MAX];
    uint64_t replicas;
    uint64_t bytes;
    bool is_damaged;    /* a replica is corrupt, which the metadata server may or may not know */
    bool had_full_disk; /* so the deletion of a surplus replica may not be logged either */
    struct sim_copies_count live;
};

static uint32_t count_of(uint64_t servers)
{
    return (uint32_t)__builtin_popcountll(servers);
}

static uint32_t shards_on(const struct block *block, uint64_t servers)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < DFS_SHARDS; i++)
        count += (block->shards[i] & servers) != 0;
    return count;
}

/* The replicas on these servers, or as many as would be as safe as the shards there. */
static uint32_t safety_on(const struct block *block, uint64_t servers)
{
    return (uint32_t)dfs_max(count_of(block->holders & servers), sim_shards_as_replicas(shards_on(block, servers)));
}

/* The replicas that the block lacks on these servers, or else the shards. *ret_bytes is the length of one. */
static uint32_t missing_on(const struct census *census, const struct block *block, uint64_t servers,
                           uint32_t *ret_bytes)
{
    const uint32_t wanted = sim_copies_wanted(census->run, &block->id);
    const uint32_t replicas = count_of(block->holders & servers);
    const uint32_t shards = shards_on(block, servers);

    *ret_bytes = block->length_bytes;
    if (replicas >= wanted || shards < DFS_SHARDS_NEEDED)
        return wanted - (uint32_t)dfs_min(wanted, replicas);
    *ret_bytes = dfs_shard_bytes(block->length_bytes);
    return DFS_SHARDS - shards + wanted - (uint32_t)dfs_min(wanted, sim_shards_as_replicas(DFS_SHARDS));
}

/* A deletion that found no room in the log counts until a restart, although the record stays in its pack. */
static bool was_deleted(const struct census *census, const struct sim_block *block)
{
    const struct sim_node *node = &census->run->cluster->data[census->current];
    const struct dfs_data *data = sim_host_machine(node->host);
    char name[DFS_FILE_NAME_BYTES_MAX];

    dfs_block_name(&block->id, name);
    return (block->live == 0 || census->had_full_disk) && sim_disk_find(node->disk, SIM_NOW, name) == NULL &&
           data_block_find(&data->store.index, &block->id) == NULL;
}

static bool count_file(void *arg, const char *name, const struct sim_file *file)
{
    struct census *census = arg;
    struct dfs_block_id id;

    (void)file;
    if (!dfs_block_name_parse(name, &id))
        return true;
    const struct sim_block *known = sim_copies_block(census->run->copies, &id);

    if (known == NULL || known->length_bytes == 0 || !sim_copies_has(census->run, census->current, known)) {
        census->is_damaged = true;
        return true;
    }
    if (was_deleted(census, known))
        return true;
    const struct sim_block *whole = known->whole != NULL ? known->whole : known;
    struct block *block = dfs_map_find(&census->by_id, &whole->id);

    if (block == NULL) {
        block = dfs_alloc(sizeof *block);
        *block = (struct block){.id = whole->id, .length_bytes = whole->length_bytes, .next = census->blocks};
        census->blocks = block;
        dfs_map_insert(&census->by_id, block);
    }
    *(known == whole ? &block->holders : &block->shards[dfs_shard_number(id.generation)]) |= UINT64_C(1)
                                                                                             << census->current;
    census->servers[census->current].blocks++;
    census->servers[census->current].bytes += known->length_bytes;
    census->replicas++;
    census->bytes += known->length_bytes;
    return true;
}

/* A replica that is deleted while its disk is detached returns with the disk, and its server does not notice. */
static void note_vanished(void *arg, const struct sim_begun_fault *begun)
{
    ((struct census *)arg)->is_damaged |= begun->fault->kind == SIM_FAULT_DISK_VANISH;
}

static void note_full(void *arg, const struct sim_begun_fault *begun)
{
    ((struct census *)arg)->had_full_disk |= begun->fault->kind == SIM_FAULT_DISK_FULL;
}

static void census_take(struct census *census, struct sim_run *run)
{
    *census = (struct census){.run = run, .replication = (uint32_t)run->cluster->options.settings.replication};
    dfs_map_init(&census->by_id, 0, sizeof(struct dfs_block_id), 0);
    sim_nemesis_each(run->nemesis, note_full, census);
    for (; census->current < run->cluster->options.data; census->current++) {
        const struct sim_node *node = &run->cluster->data[census->current];

        if (!sim_host_is_up(node->host))
            continue;
        census->up |= UINT64_C(1) << census->current;
        sim_store_each(node->disk, count_file, census);
    }
    for (const struct block *block = census->blocks; block != NULL; block = block->next)
        census->is_damaged |= safety_on(block, census->up) == 0;
    census->is_damaged |= sim_copies_has_forged(run);
    sim_nemesis_each(run->nemesis, note_vanished, census);
    sim_copies_look(run, NULL, &census->live);
}

static void census_close(struct census *census)
{
    dfs_map_close(&census->by_id);
    for (struct block *block = census->blocks, *next; block != NULL; block = next) {
        next = block->next;
        dfs_free(block);
    }
}

/* The number of zones, or of hosts, that these servers are in. */
static uint32_t domains_of(const struct census *census, uint64_t servers, bool zones)
{
    const struct sim_node *data = census->run->cluster->data;
    uint32_t count = 0;

    for (; servers != 0; servers &= servers - 1) {
        const struct sim_node *node = &data[__builtin_ctzll(servers)];
        bool is_last = true;

        for (uint64_t rest = servers & (servers - 1); rest != 0; rest &= rest - 1) {
            const struct sim_node *other = &data[__builtin_ctzll(rest)];

            is_last &= zones ? node->has.zone != other->has.zone
                             : memcmp(node->config.data.addr.ip, other->config.data.addr.ip,
                                      sizeof node->config.data.addr.ip) != 0;
        }
        count += is_last;
    }
    return count;
}

/* The fewest zones, or hosts, whose loss leaves too few shards. It tries the holders of every three shards. */
static uint32_t fatal_for_shards(const struct census *census, const struct block *block, bool zones)
{
    uint32_t least = UINT32_MAX;

    for (uint32_t lost = 0; lost <= DFS_SHARDS_ALL; lost++) {
        uint64_t servers = 0;

        for (uint32_t i = 0; i < DFS_SHARDS; i++)
            servers |= (lost >> i & 1) != 0 ? block->shards[i] : 0;
        if (dfs_shards_count(lost) > DFS_SHARDS_PARITY)
            least = (uint32_t)dfs_min(least, domains_of(census, servers, zones));
    }
    return least;
}

static uint32_t losses_survived(const struct census *census, bool zones)
{
    uint32_t least = census->replication;

    for (const struct block *block = census->blocks; block != NULL; block = block->next) {
        const uint32_t domains =
            (uint32_t)dfs_max(domains_of(census, block->holders, zones), fatal_for_shards(census, block, zones));

        least = domains < least ? domains : least;
    }
    return least - 1;
}

static void check_redundancy(struct sim_console *console, const struct census *census,
                             const struct dfs_m_health_done *health)
{
    const bool has_lost = sim_findings(health, "LOST_BLOCKS", NULL) > 0;
    uint64_t under = 0;
    uint64_t single = 0;

    for (const struct block *block = census->blocks; block != NULL; block = block->next) {
        const bool is_under = missing_on(census, block, census->up, &(uint32_t){0}) > 0;

        under += is_under;
        single += is_under && safety_on(block, census->up) == 1;
    }
    SIM_EQUAL(console, health->own_bytes, census->bytes);
    SIM_EQUAL(console, health->one_copy, single);
    SIM_EQUAL(console, health->repair_running, 0);
    SIM_WITHIN(console, health->under, under + has_lost, has_lost ? UINT64_MAX : under);
    SIM_TRUE(console, has_lost || census->live.lost == 0);
    /* Without any block, nothing is under-replicated even if too few servers are left. */
    const bool lacks_servers = census->blocks == NULL && count_of(census->up) < census->replication;

    /* Repair puts three shards on one host if it has no other place. */
    const bool needs_host = sim_scenario_may_code(census->run->scenario) && sim_findings(health, "ONE_HOST", NULL) > 0;

    SIM_TRUE(console, !needs_host || losses_survived(census, false) == 0);
    SIM_EQUAL(console, sim_text_is(health->health, "well"), under == 0 && !has_lost && !lacks_servers && !needs_host);
    if (has_lost || single > 0 || census->blocks == NULL)
        return;
    SIM_EQUAL(console, health->host_losses, losses_survived(census, false));
    SIM_EQUAL(console, health->zone_losses, losses_survived(census, true));
    if (health->hosts > 1)
        SIM_EQUAL(console, health->losses_survivable, health->host_losses);
}

static void check_standbys(struct sim_console *console, const struct dfs_m_health_done *health)
{
    struct sim_cluster *cluster = console->run->cluster;
    const struct sim_node *leader = sim_host_user(sim_cluster_meta_host(cluster));
    uint32_t least = 0;
    uint32_t most = 0;

    for (uint32_t i = 0; i < sim_cluster_metas(cluster) && cluster->log != NULL; i++) {
        const struct sim_node *node = sim_cluster_meta_node(cluster, i);

        least += !node->may_be_revoked;
        most += !node->is_revoked;
    }
    SIM_WITHIN(console, health->metadata_count, least, most);
    SIM_WITHIN(console, health->engine_members - health->engine_present, 0,
               least > 0 ? sim_cluster_metas(cluster) - least : 0);
    for (uint32_t i = 0; i < health->metadata_count; i++) {
        SIM_EQUAL(console, health->metadata[i].leads, dfs_id_equal(&health->metadata[i].node, &leader->id));
        SIM_WITHIN(console, health->metadata[i].silent_ms, 0, health->metadata[i].leads ? 0 : 60000);
    }
}

static void check_health(struct sim_console *console, const struct census *census)
{
    static const char *const transient[] = {
        "STARTING",     "SERVER_SILENT",      "SERVER_DISK",         "UDP_BLOCKED",
        "AUTH_AWAY",    "METADATA_DISK_FULL", "METADATA_FILES_GONE", "OTHER_JOURNAL",
        "STANDBY_GONE", "JOURNAL_AWAY",       "SERVER_UNREACHABLE",  "JOURNAL_STALLED"};
    const struct sim_cluster *cluster = console->run->cluster;
    const struct dfs_m_health_done *health = SIM_REQUEST(console, DFS_OK, HEALTH, health, 0);
    const uint32_t up = count_of(census->up);
    uint64_t capacity_bytes = 0;
    uint32_t gone = 0;

    if (health == NULL)
        return;
    for (uint32_t i = 0; i < cluster->options.data; i++) {
        const struct sim_node *node = &cluster->data[i];
        const bool is_up = sim_host_is_up(node->host);
        const struct sim_disk_usage usage = sim_disk_usage(node->disk);

        gone += !is_up && sim_host_lives(node->host) > 0;
        capacity_bytes += is_up ? usage.capacity_bytes : 0;
        if (cluster->admin == NULL && node->joined) /* a drained server is not missed */
            SIM_EQUAL(console, sim_findings(health, "SERVER_GONE", &node->id), !is_up);
        if (usage.used_bytes < usage.capacity_bytes / 4)
            SIM_EQUAL(console,
                      sim_findings(health, "SERVER_FULL", &node->id) +
                          sim_findings(health, "SERVER_NEARLY_FULL", &node->id),
                      0);
    }
    for (size_t i = 0; i < sizeof transient / sizeof transient[0]; i++)
        sim_console_equal(console, transient[i], sim_findings(health, transient[i], NULL), 0);
    SIM_EQUAL(console, health->nodes[DFS_NODE_ACTIVE].value, up);
    SIM_WITHIN(console, health->nodes[DFS_NODE_EVICTED].value, sim_findings(health, "SERVER_GONE", NULL), gone);
    SIM_EQUAL(console, health->capacity_bytes, capacity_bytes);
    /* The usable space includes the part of the overhead that rewrites of packs will free. Without a
     * member, the replicas beyond a majority may be spare. */
    const uint32_t copies = gone > 0 ? census->replication / 2 + 1 : census->replication;
    const uint64_t promised_bytes = health->usable_bytes * (up >= census->replication ? copies : 0);

    SIM_WITHIN(console, promised_bytes, 0, capacity_bytes - census->bytes);
    SIM_WITHIN(console, health->free_bytes, promised_bytes - dfs_min(promised_bytes, health->overhead_bytes),
               capacity_bytes - census->bytes);
    SIM_EQUAL(console, health->hosts, domains_of(census, census->up, false));
    SIM_EQUAL(console, health->zones, domains_of(census, census->up, true));
    SIM_EQUAL(console, sim_has_note(health, "add data servers on other hosts"),
              health->hosts < census->replication && health->hosts < up);
    SIM_WITHIN(console, sim_findings(health, "FEW_SERVERS", NULL), up > 0 && 2 * up <= census->replication,
               up < census->replication);
    check_standbys(console, health);
    if (!census->is_damaged)
        check_redundancy(console, census, health);
}

static void check_server(struct sim_console *console, const struct census *census, const struct dfs_w_server *server)
{
    const struct sim_node *node = sim_cluster_data_by_id(console->run->cluster, &server->node);

    SIM_TRUE(console, node != NULL);
    if (node == NULL)
        return;
    const size_t index = (size_t)(node - console->run->cluster->data);
    const bool is_up = sim_host_is_up(node->host);

    sim_console_subject(console, "the entry for %s in the list of data servers", sim_host_name(node->host));
    SIM_EQUAL(console, server->state, is_up ? DFS_NODE_ACTIVE : DFS_NODE_EVICTED);
    SIM_EQUAL(console, server->gone_ms == 0, is_up);
    SIM_EQUAL(console, server->gone.count == 0, is_up);
    if (!is_up)
        return;
    SIM_TRUE(console, sim_text_is(server->name, node->config.data.name));
    SIM_TRUE(console, sim_text_is(server->zone, node->config.data.zone));
    SIM_TRUE(console, memcmp(&server->addr, sim_host_addr(node->host), sizeof server->addr) == 0);
    SIM_EQUAL(console, server->incarnation, sim_metric(node->host, "dfs_data_incarnation"));
    SIM_EQUAL(console, server->capacity_bytes, sim_disk_usage(node->disk).capacity_bytes);
    SIM_WITHIN(console, server->free_bytes, 1, server->capacity_bytes - census->servers[index].bytes);
    SIM_WITHIN(console, server->last_heartbeat_ms, 0,
               3 * (uint64_t)node->cluster->options.settings.heartbeat_interval_ns / DFS_MILLISECONDS);
    SIM_TRUE(console, !server->fenced && !server->draining);
    SIM_EQUAL(console, sim_metric(node->host, "dfs_data_joined_now"), 1);
    SIM_EQUAL(console, sim_metric(node->host, "dfs_data_is_fenced"), 0);
    SIM_EQUAL(console, sim_metric(node->host, "dfs_data_writes_running"), 0);
    SIM_EQUAL(console, sim_metric(node->host, "dfs_data_reads_running"), 0);
    SIM_EQUAL(console, sim_metric(node->host, "dfs_data_copies_running"), 0);
    SIM_EQUAL(console, sim_metric(node->host, "dfs_data_changes_kept"), 0);
    if (census->is_damaged)
        return;
    SIM_EQUAL(console, server->blocks, census->servers[index].blocks);
    SIM_EQUAL(console, server->own_bytes, census->servers[index].bytes);
    SIM_EQUAL(console, sim_metric(node->host, "dfs_data_blocks"), census->servers[index].blocks);
}

static void check_servers(struct sim_console *console, const struct census *census)
{
    const struct dfs_m_nodes_2_page *page;
    struct dfs_id after = {{0}};
    uint32_t active = 0;

    do {
        page = SIM_REQUEST(console, DFS_OK, NODES_2, nodes_2, .after = after);
        for (uint32_t i = 0; page != NULL && i < page->servers_count; i++) {
            SIM_TRUE(console, dfs_id_compare(&after, &page->servers[i].node) < 0);
            after = page->servers[i].node;
            active += page->servers[i].state == DFS_NODE_ACTIVE;
            check_server(console, census, &page->servers[i]);
        }
    } while (page != NULL && page->more);
    SIM_EQUAL(console, active, count_of(census->up));
}

static void check_short_list(struct sim_console *console, const struct census *census)
{
    const struct dfs_m_nodes_page *page;
    struct dfs_id after = {{0}};
    uint64_t replicas = 0;
    uint64_t used_bytes = 0;

    sim_console_subject(console, "the short list of data servers");
    do {
        page = SIM_REQUEST(console, DFS_OK, NODES, nodes, .after = after);
        for (uint32_t i = 0; page != NULL && i < page->nodes_count; i++) {
            SIM_TRUE(console, dfs_id_compare(&after, &page->nodes[i].node) < 0);
            SIM_WITHIN(console, page->nodes[i].used_bytes, 0, page->nodes[i].capacity_bytes);
            after = page->nodes[i].node;
            replicas += page->nodes[i].state == DFS_NODE_ACTIVE ? page->nodes[i].blocks : 0;
            used_bytes += page->nodes[i].used_bytes;
        }
    } while (page != NULL && page->more);
    SIM_EQUAL(console, replicas, census->replicas);
    SIM_WITHIN(console, used_bytes, census->bytes, UINT64_MAX);
}

static void check_without(struct sim_console *console, const struct census *census, uint64_t absent)
{
    const uint32_t left = count_of(census->up & ~absent);
    struct sim_range replication = sim_setting_range(census->run->cluster, DFS_SETTING_AT_replication, 0);
    struct dfs_w_member members[SERVERS_MAX];
    struct dfs_m_without_page expected = {0};
    struct dfs_m_without_page sum = {0};
    uint32_t count = 0;

    if (census->run->cluster->replicated.least != 0 && census->run->cluster->replicated.least < replication.min)
        replication.min = census->run->cluster->replicated.least;
    if (census->run->cluster->replicated.most > replication.max)
        replication.max = census->run->cluster->replicated.most;
    for (uint64_t rest = absent; rest != 0; rest &= rest - 1)
        members[count++].node = console->run->cluster->data[__builtin_ctzll(rest)].id;
    for (const struct block *block = census->blocks; block != NULL; block = block->next) {
        uint32_t bytes = 0;
        const uint64_t missing = missing_on(census, block, ~absent, &bytes);

        expected.unreadable += safety_on(block, ~absent) == 0;
        expected.thin += missing > 0;
        expected.thin_bytes += missing * bytes;
        if (missing > 0 && bytes != block->length_bytes)
            replication.max = DFS_SHARDS;
    }
    sim_console_subject(console, "the predicted effect of stopping %u data servers", count);
    do {
        const struct dfs_m_without_page *page =
            SIM_REQUEST(console, DFS_OK, WITHOUT, without, .nodes = members, .nodes_count = count, .next = sum.next);

        if (page == NULL)
            return;
        SIM_EQUAL(console, page->keepers, left);
        SIM_WITHIN(console, page->wanted, page->thin > 0 ? replication.min : 0, page->thin > 0 ? replication.max : 0);
        SIM_WITHIN(console, page->paths_count, 0, page->unreadable);
        SIM_WITHIN(console, page->refusal.count > 0,
                   count_of(census->up) >= census->replication && 2 * left <= census->replication,
                   left < census->replication);
        sum.next = page->next;
        sum.blocks += page->blocks;
        sum.unreadable += page->unreadable;
        sum.thin += page->thin;
        sum.thin_bytes += page->thin_bytes;
    } while (sum.next != 0);
    const uint64_t lost = sum.blocks - census->by_id.count;

    SIM_EQUAL(console, sim_metric(sim_cluster_meta_host(console->run->cluster), "dfs_meta_blocks_lost"), lost);
    SIM_EQUAL(console, sum.unreadable, expected.unreadable);
    SIM_EQUAL(console, sum.thin, expected.thin + lost);
    SIM_WITHIN(console, sum.thin_bytes, expected.thin_bytes, lost > 0 ? UINT64_MAX : expected.thin_bytes);
}

/* What `dfs cluster scenario` exports. */
static void check_export(struct sim_console *console, const struct census *census)
{
    const uint64_t lost = sim_metric(sim_cluster_meta_host(console->run->cluster), "dfs_meta_blocks_lost");
    uint64_t blocks = 0;
    uint64_t uncounted_bytes = 0;
    uint64_t servers = 0;
    uint32_t next = 0;

    sim_console_subject(console, "the description of the cluster");
    for (const struct block *block = census->blocks; block != NULL; block = block->next)
        uncounted_bytes += block->length_bytes;
    do {
        const struct dfs_m_census_page *page = SIM_REQUEST(console, DFS_OK, CENSUS, census, .next = next);

        for (uint32_t i = 0; page != NULL && i < page->classes_count; i++) {
            blocks += page->classes[i].blocks;
            uncounted_bytes -= page->classes[i].bytes;
        }
        next = page != NULL ? page->next : 0;
    } while (next != 0);
    SIM_EQUAL(console, blocks, census->by_id.count + lost);
    SIM_TRUE(console, uncounted_bytes == 0 || lost > 0);
    do {
        const struct dfs_m_domains_page *page = SIM_REQUEST(console, DFS_OK, DOMAINS, domains, .next = next);

        for (uint32_t i = 0; page != NULL && i < page->servers_count; i++) {
            const struct sim_node *node = sim_cluster_data_by_id(console->run->cluster, &page->servers[i].node);

            servers += node != NULL && sim_host_is_up(node->host);
        }
        next = page != NULL ? page->next : 0;
    } while (next != 0);
    SIM_EQUAL(console, servers, count_of(census->up));
}

static void check_settings(struct sim_console *console)
{
    const struct dfs_settings *settings = &console->run->cluster->options.settings;

    sim_console_subject(console, "the settings");
    const struct dfs_m_settings_done *done = SIM_REQUEST(console, DFS_OK, SETTINGS, settings, 0);

    for (uint32_t i = 0; done != NULL && i < done->settings_count; i++) {
        const struct dfs_w_setting *shown = &done->settings[i];

        for (const struct dfs_conf_key *row = dfs_settings_table.rows;
             row < dfs_settings_table.rows + DFS_SETTING_COUNT; row++) {
            if (sim_text_is(shown->name, row->name))
                sim_console_equal(console, row->name, shown->value,
                                  shown->is_set ? (uint64_t)dfs_key_get(row, settings) : shown->file_value);
        }
    }
    const struct dfs_m_mount_defaults_done *defaults = SIM_REQUEST(console, DFS_OK, MOUNT_DEFAULTS, mount_defaults, 0);

    if (defaults != NULL)
        SIM_EQUAL(console, defaults->mode, (uint64_t)settings->mount_mode);
}

/* A listing gives the length of a link's target as its size, but df counts only what is on data servers. */
static uint64_t trashed_link_bytes(const struct dfs_meta *meta)
{
    uint64_t bytes = 0;

    for (meta_trash_no no = 1; meta != NULL && no <= meta->ns->trash.used; no++) {
        const struct meta_trash *trash = meta_trash_at(meta->ns, no);
        const struct meta_version *version = trash->version == 0 ? NULL : meta_version_at(meta->ns, trash->version);

        if (meta_version_is_public(version) && (version->file.flags & META_FILE_LINK) != 0)
            bytes += version->size_bytes;
    }
    return bytes;
}

/* df also counts the hidden versions that a lapsed session keeps. The checker `sessions` reports any others. */
static void add_kept(const struct sim_run *run, struct dfs_m_space_done *sum)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);

    for (meta_trash_no no = 1; meta != NULL && no <= meta->ns->trash.used; no++) {
        const struct meta_trash *trash = meta_trash_at(meta->ns, no);
        const struct meta_version *version = trash->version == 0 ? NULL : meta_version_at(meta->ns, trash->version);

        if (version == NULL || !meta_version_is_hidden(version) || meta_version_is_retained(meta->ns, version))
            continue;
        sum->trash_versions++;
        sum->trash_bytes += meta_version_is_sliced(version) ? 0 : version->size_bytes; /* it shares its blocks */
    }
}

/* df, the listing of all files and that of the trash count the same things in different ways. */
static void check_space(struct sim_console *console)
{
    const struct dfs_m_list_page *list;
    char after[DFS_PATH_BYTES_MAX + 1] = "";
    struct dfs_m_space_done sum = {0};
    uint64_t next = 0;

    sim_console_subject(console, "df");
    do {
        list = SIM_REQUEST(console, DFS_OK, LIST, list, .after = dfs_text_of(after), .recursive = true, .limit = 20);
        for (uint32_t i = 0; list != NULL && i < list->entries_count; i++, sum.files++)
            (void)snprintf(after, sizeof after, "%.*s", (int)list->entries[i].path.count, list->entries[i].path.at);
    } while (list != NULL && list->more);
    do {
        const struct dfs_m_trash_page *trash = SIM_REQUEST(console, DFS_OK, TRASH, trash, .after = next);

        for (uint32_t i = 0; trash != NULL && i < trash->versions_count; i++, sum.trash_versions++)
            sum.trash_bytes += trash->versions[i].size_bytes;
        next = trash != NULL ? trash->next : 0;
    } while (next != 0);
    add_kept(console->run, &sum);
    const struct dfs_m_space_done *space = SIM_REQUEST(console, DFS_OK, SPACE, space, 0);

    if (space == NULL)
        return;
    SIM_WITHIN(console, space->files, sum.files, console->run->ledger.has_programs ? UINT64_MAX : sum.files);
    SIM_EQUAL(console, space->trash_versions, sum.trash_versions);
    SIM_EQUAL(console, space->trash_bytes + trashed_link_bytes(sim_cluster_meta(console->run->cluster)),
              sum.trash_bytes);
    SIM_WITHIN(console, space->usable_bytes, 0, space->capacity_bytes);
}

/* Orphaned blocks are on the disks but in no other report. Once they are removed, a later attempt can be exact. */
static void remove_orphans(struct sim_console *console)
{
    const struct dfs_m_lost_page *page = SIM_REQUEST(console, DFS_OK, LOST, lost, 0);
    const uint32_t groups_left = page != NULL ? page->groups_count : 0;
    struct dfs_m_lost_remove *removals = dfs_alloc_zero_array(groups_left + 1, sizeof *removals);

    for (uint32_t i = 0; i < groups_left; i++) /* the next request overwrites the page */
        removals[i].mark = page->groups[i].mark;
    for (uint32_t i = 0; i < groups_left; i++)
        (void)sim_console_call(console, DFS_CLIENT_LOST_REMOVE, &removals[i], sizeof removals[i]);
    dfs_free(removals);
    SIM_EQUAL(console, groups_left, 0);
}

static void check_all(struct sim_console *console, const struct census *census)
{
    sim_console_subject(console, "the status");
    const struct dfs_m_health_done *health = SIM_REQUEST(console, DFS_OK, HEALTH, health, 0);

    /* The census does not model these states. */
    if (health == NULL || health->nodes[DFS_NODE_MAINTENANCE].value > 0 || sim_findings(health, "SAFE_MODE", NULL) > 0)
        return;
    remove_orphans(console);
    check_health(console, census);
    check_servers(console, census);
    check_space(console);
    check_settings(console);
    if (census->is_damaged)
        return;
    check_short_list(console, census);
    check_export(console, census);
    check_without(console, census, census->up & sim_world_draw(console->run->world, "operator-without", 0));
}

void sim_reports_check(struct sim_console *console)
{
    struct census census;

    for (unsigned i = 0; i < ATTEMPTS && console->run->cluster->options.data <= SERVERS_MAX; i++) {
        if (i > 0)
            sim_console_sleep(console, FIRST_PAUSE_NS << (i - 1));
        console->mismatch[0] = '\0';
        census_take(&census, console->run);
        check_all(console, &census);
        census_close(&census);
        if (console->mismatch[0] == '\0')
            return;
    }
    sim_console_report(console, "status");
}
