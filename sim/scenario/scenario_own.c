/* "cluster": {"hosts": [...]}: zone, bandwidth, capacity, disk and time of arrival of single hosts. */
#include "sim/scenario/scenario_internal.h"

#include "core/base/mem.h"

#define AT(member) offsetof(struct sim_own, member)
#define SEEN(member) DFS_KEY_SEEN_AT(struct sim_own, member)

static const struct dfs_conf_key disk_rows[] = {SIM_DISK_ROWS(struct sim_disk_words, NULL, NULL)};
static const struct dfs_keytable disk_table = {
    .name = "own_disk",
    SIM_ROWS(disk_rows),
    .help = "The disk performance of these hosts. Omitted keys default to the scenario's top-level `disk`."};

static const struct dfs_conf_key rows[] = {
    SIM_HOSTS_ROW("host", struct sim_own, hosts, DFS_KEY_REQUIRED, .help = "The hosts that this entry applies to."),
    {.name = "zone",
     .type = DFS_KEY_CUSTOM,
     .flags = DFS_KEY_FIXED,
     .offset = AT(zone),
     .read = sim_host_read,
     .seen = SEEN(zone_seen),
     .schema = "{\"allOf\":[" SIM_HOST_SCHEMA ",{\"not\":{\"type\":\"string\",\"not\":{\"pattern\":\"^zone-\"}}}]}",
     .words = "a zone such as \"zone-1\"",
     .help = "The zone of these hosts (default: data servers are spread over `zones`; other hosts have none)."},
    {.name = "bandwidth",
     .type = DFS_KEY_RATE,
     .offset = AT(bandwidth_bytes_per_s),
     .min = 1,
     SIM_DRAWN(50, 5 * SIM_MB, 125 * SIM_MB),
     .help = "Bandwidth of each of these hosts in each direction (default: as in `network`)."},
    {.name = "capacity",
     .type = DFS_KEY_SIZE,
     .offset = AT(capacity_bytes),
     .seen = SEEN(capacity_seen),
     .min = SIM_CAPACITY_MIN,
     SIM_DRAWN(50, 100 * SIM_MB, 4000 * SIM_MB),
     .help = "Disk capacity of each of these data servers."},
    {.name = "disk", .type = DFS_KEY_OBJECT, .flags = DFS_KEY_FIXED, .offset = AT(disk), .table = &disk_table},
    {.name = "joins",
     .type = DFS_KEY_DURATION,
     .offset = AT(joins_ns),
     .seen = SEEN(joins_seen),
     .min = 1,
     SIM_DRAWN(30, 100 * SIM_MS, 12000 * SIM_MS),
     .help = "When these data servers or standby metadata servers first start (default: before the workload begins)."},
    {.name = "protocol",
     .type = DFS_KEY_COUNT,
     .offset = AT(protocol),
     .min = DFS_PROTOCOL_LEAST,
     .max = DFS_PROTOCOL_MOST,
     .help = "The newest protocol version that these hosts offer: 1, 5, 6 or 7 (the default)."},
    {.name = "upgraded",
     .type = DFS_KEY_DURATION,
     .offset = AT(upgraded_ns),
     .min = 1,
     .help = "The time at which these hosts are upgraded. From their next restart on, they ignore `protocol` and "
             "offer the newest protocol version."},
};

static enum dfs_status check(struct dfs_key_reader *reader, const struct dfs_json_node *object, void *base)
{
    struct sim_own *own = base;

    if (own->protocol > DFS_PROTOCOL_1 && own->protocol < DFS_PROTOCOL_5)
        return dfs_key_refuse(reader, dfs_json_get(reader->doc, object, "protocol"),
                              "expected 1, 5 or 6; the other versions were never released");
    if (own->upgraded_ns != 0 && own->protocol == 0)
        return dfs_key_refuse(reader, object, "missing key \"protocol\" (the version before the upgrade)");
    if (own->zone_seen && own->zone.kind != SIM_HOST_ZONE)
        return dfs_key_refuse(reader, dfs_json_get(reader->doc, object, "zone"), "expected a zone such as \"zone-1\"");
    for (uint32_t i = 0; i < own->hosts.count; i++) {
        const enum sim_host_kind kind = own->hosts.refs[i].kind;
        const bool is_data = kind == SIM_HOST_DATA || kind == SIM_HOST_ALL_DATA || kind == SIM_HOST_ZONE;

        if ((kind == SIM_HOST_CLIENT || kind == SIM_HOST_ALL_CLIENTS) &&
            dfs_json_get(reader->doc, object, "disk") != NULL)
            return dfs_json_refuse_key(reader->doc, dfs_json_get(reader->doc, object, "disk"), reader->error,
                                       "is only valid for servers; clients have no disk");
        if (own->capacity_seen && !is_data)
            return dfs_json_refuse_key(reader->doc, dfs_json_get(reader->doc, object, "capacity"), reader->error,
                                       "is only valid for data servers, such as \"d1\"");
        if (own->joins_seen && !is_data && (kind != SIM_HOST_META || own->hosts.refs[i].index == 0))
            return dfs_json_refuse_key(reader->doc, dfs_json_get(reader->doc, object, "joins"), reader->error,
                                       "is only valid for data servers and standbys, such as \"d1\" or \"meta2\"");
    }
    return DFS_OK;
}

static const struct dfs_key_synonym synonyms[] = {
    {"hosts", "host"}, {"name", "host"},    {"rack", "zone"},    {"size", "capacity"}, {"disk_size", "capacity"},
    {"at", "joins"},   {"starts", "joins"}, {"joined", "joins"}, {NULL, NULL},
};
const struct dfs_keytable sim_own_table = {
    .name = "own", SIM_ROWS(rows), .help = "Overrides for individual hosts.", .check = check, .synonyms = synonyms};

/* Use -------------------------------------------------------------------------------------------------------------- */

/* Whether the entry is about the host with this number. */
static bool is_about(const struct sim_own *own, struct sim_host_counts counts, uint32_t number)
{
    struct sim_host_set set = {{0}};

    sim_host_refs_expand(&own->hosts, counts, &set);
    return sim_host_set_has(&set, number);
}

enum dfs_status sim_own_settle(struct dfs_key_reader *reader, const struct dfs_json_node *cluster,
                               struct sim_scenario *scenario)
{
    const struct dfs_json_node *list = cluster != NULL ? dfs_json_get(reader->doc, cluster, "hosts") : NULL;
    const struct dfs_json_node *node = list != NULL ? dfs_json_first(reader->doc, list) : NULL;
    /* "zone-1" in an entry that gives a zone means the servers that would be there without any entry. */
    const struct sim_host_counts plain = sim_scenario_hosts(scenario);
    uint16_t *zones = NULL;

    for (size_t i = 0; i < scenario->cluster.owns_count && node != NULL; i++, node = dfs_json_next(reader->doc, node)) {
        const struct sim_own *own = &scenario->cluster.owns[i];

        if (own->joins_seen && own->joins_ns >= scenario->duration_ns)
            return dfs_json_refuse_key(reader->doc, dfs_json_get(reader->doc, node, "joins"), reader->error,
                                       "must be before the end of the scenario (\"duration\")");
        if (!own->zone_seen)
            continue;
        if (zones == NULL) {
            /* The scenario owns them at once: a later entry may be refused. */
            zones = dfs_alloc_zero_array(sim_host_places(plain), sizeof *zones);
            scenario->cluster.zone_of = zones;
            for (uint32_t number = 0; number < sim_hosts_count(plain); number++)
                zones[sim_host_place(plain, number)] = (uint16_t)sim_host_zone(plain, number);
        }
        for (uint32_t number = 0; number < sim_hosts_count(plain); number++) {
            if (is_about(own, plain, number))
                zones[sim_host_place(plain, number)] = own->zone.index;
        }
    }
    return DFS_OK;
}

struct sim_has sim_scenario_has(const struct sim_scenario *scenario, uint32_t number)
{
    const struct sim_host_counts counts = sim_scenario_hosts(scenario);
    const struct sim_disk_words *disk = &scenario->disk;
    struct sim_has has = {.capacity_bytes = scenario->cluster.capacity_bytes,
                          .latency = &disk->latency,
                          .sync_latency = disk->sync_latency_seen ? &disk->sync_latency : NULL,
                          .throughput_bytes_per_s = disk->throughput_bytes_per_s};

    for (size_t i = 0; i < scenario->cluster.owns_count; i++) {
        const struct sim_own *own = &scenario->cluster.owns[i];

        if (!is_about(own, counts, number))
            continue;
        has.capacity_bytes = own->capacity_seen ? own->capacity_bytes : has.capacity_bytes;
        if (own->bandwidth_bytes_per_s != 0)
            has.bandwidth_bytes_per_s = own->bandwidth_bytes_per_s;
        if (own->protocol != 0) {
            has.protocol = own->protocol;
            has.upgraded_ns = own->upgraded_ns;
        }
        has.joins_ns = own->joins_seen ? own->joins_ns : has.joins_ns;
        has.latency = own->disk.latency_seen ? &own->disk.latency : has.latency;
        has.sync_latency = own->disk.sync_latency_seen ? &own->disk.sync_latency : has.sync_latency;
        if (own->disk.throughput_seen)
            has.throughput_bytes_per_s = own->disk.throughput_bytes_per_s;
    }
    return has;
}
