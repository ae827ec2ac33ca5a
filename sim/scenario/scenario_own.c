/* "cluster": {"hosts": [...]}: zone, bandwidth, capacity, disk and time of arrival of single hosts. */
#include "core/wire/previous.h"
#include "sim/scenario/scenario_internal.h"

#include "core/base/mem.h"

#include <string.h>

#define AT(member) offsetof(struct sim_own, member)
#define SEEN(member) DFS_KEY_SEEN_AT(struct sim_own, member)

#define OF_REAL_CLUSTERS "it describes a real cluster"
#define LABEL_ROW(word, member, what) \
    {.name = (word), \
     .type = DFS_KEY_TEXT, \
     .flags = DFS_KEY_FIXED, \
     .offset = AT(member), \
     .size = SIM_LABEL_BYTES, \
     SIM_NOT_DRAWN(OF_REAL_CLUSTERS), \
     .help = (what)}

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
     .size = 4,
     .seen = SEEN(zone_seen),
     .schema = "{\"allOf\":[" SIM_HOST_SCHEMA ",{\"not\":{\"type\":\"string\",\"not\":{\"pattern\":\"^zone-\"}}}]}",
     .words = "a zone such as \"zone-1\"",
     .help = "The zone of these hosts (default: data servers are spread over `zones`; other hosts have none). "
             "Only data servers are limited to the first `zones` zones."},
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
    {.name = "stored",
     .type = DFS_KEY_SIZE,
     .offset = AT(stored_bytes),
     .seen = SEEN(stored_seen),
     SIM_NOT_DRAWN(OF_REAL_CLUSTERS),
     .help = "How much of the preloaded replicas (`holds`) each of these data servers stores, as far as the failure "
             "domains allow (default: a share in proportion to its capacity)."},
    {.name = "other",
     .type = DFS_KEY_SIZE,
     .offset = AT(other_bytes),
     SIM_NOT_DRAWN(OF_REAL_CLUSTERS),
     .help = "Disk space of each of these data servers that is used by anything but replicas."},
    LABEL_ROW("machine", machine,
              "The machine on which these servers run. Data servers on one machine count as one host when replicas "
              "are placed, and a drill loses a machine with all its servers."),
    LABEL_ROW("filesystem", filesystem,
              "The file system in which these data servers store their blocks. `drill` and `risk` lose all servers "
              "that have the same `filesystem` with one disk (default: each has its own)."),
    LABEL_ROW("label", label, "The name of this server in the report of a drill."),
    LABEL_ROW("zone_label", zone_label, "The name of these servers' zone in the report of a drill."),
    {.name = "disk", .type = DFS_KEY_OBJECT, .flags = DFS_KEY_FIXED, .offset = AT(disk), .table = &disk_table},
    {.name = "fast",
     .type = DFS_KEY_FLAG,
     .offset = AT(fast),
     .default_text = "false",
     .help = "These data servers belong to the storage class fast."},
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
     .min = 1,
     .max = DFS_PROTOCOL_MOST,
     .help =
         "The newest protocol version that these hosts offer: 9, as release 0.6 does, or 10 (the default). A metadata server of protocol 9 also has the defaults of 0.6, and does not migrate the journal."},
    {.name = "upgraded",
     .type = DFS_KEY_DURATION,
     .offset = AT(upgraded_ns),
     .min = 1,
     .help = "The time at which these hosts are upgraded. From their next restart on, they ignore `protocol` and "
             "offer the newest protocol version."},
};

enum dfs_status sim_protocol_check(struct dfs_key_reader *reader, const struct dfs_json_node *object, int64_t protocol)
{
    if (protocol == 0 || protocol >= DFS_PROTOCOL_PREVIOUS)
        return DFS_OK;
    return dfs_key_refuse(reader, dfs_json_get(reader->doc, object, "protocol"),
                          "protocol %lld is no longer supported; use %d to simulate an upgrade from the previous "
                          "release, or remove this key",
                          (long long)protocol, DFS_PROTOCOL_PREVIOUS);
}

static enum dfs_status check(struct dfs_key_reader *reader, const struct dfs_json_node *object, void *base)
{
    static const char *const of_data[] = {"capacity", "stored", "other", "filesystem"};
    struct sim_own *own = base;

    if (sim_protocol_check(reader, object, own->protocol) != DFS_OK)
        return DFS_BAD_CONFIG;
    if (own->upgraded_ns != 0 && own->protocol == 0)
        return dfs_key_refuse(reader, object, "missing key \"protocol\" (the version before the upgrade)");
    if (own->zone_seen && own->zone.kind != SIM_HOST_ZONE)
        return dfs_key_refuse(reader, dfs_json_get(reader->doc, object, "zone"), "expected a zone such as \"zone-1\"");
    for (uint32_t i = 0; i < own->hosts.count; i++) {
        const enum sim_host_kind kind = own->hosts.refs[i].kind;
        const bool is_data = kind == SIM_HOST_DATA || kind == SIM_HOST_ALL_DATA || kind == SIM_HOST_ZONE;

        if (sim_host_ref_is_client((struct sim_host_ref){.kind = (uint8_t)kind}) &&
            dfs_json_get(reader->doc, object, "disk") != NULL)
            return dfs_json_refuse_key(reader->doc, dfs_json_get(reader->doc, object, "disk"), reader->error,
                                       "is only valid for servers; clients have no disk");
        for (size_t k = 0; k < sizeof of_data / sizeof of_data[0] && !is_data; k++) {
            const struct dfs_json_node *node = dfs_json_get(reader->doc, object, of_data[k]);

            if (node != NULL)
                return dfs_json_refuse_key(reader->doc, node, reader->error,
                                           "is only valid for data servers, such as \"d1\"");
        }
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

/* Data servers that "servers_per_host" puts on one host cannot be on different machines. */
static enum dfs_status check_machines(struct dfs_key_reader *reader, const struct dfs_json_node *list,
                                      const struct sim_scenario *scenario)
{
    const struct sim_host_counts counts = sim_scenario_hosts(scenario);
    const uint32_t per_host = (uint32_t)scenario->cluster.servers_per_host;

    for (uint32_t number = 2; number < 2 + counts.data && list != NULL && per_host > 1; number++) {
        uint32_t first;

        (void)sim_host_slot(counts, per_host, number, &first);
        if (strcmp(sim_scenario_has(scenario, first).machine, sim_scenario_has(scenario, number).machine) != 0)
            return dfs_key_refuse(reader, list,
                                  "\"servers_per_host\" puts d%u and d%u on one host; give both the same \"machine\"",
                                  first - 1, number - 1);
    }
    return DFS_OK;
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
            if (!is_about(own, plain, number))
                continue;
            if (number >= 2 && number < 2 + plain.data && !sim_host_ref_is_there(own->zone, plain))
                return dfs_key_refuse(reader, dfs_json_get(reader->doc, node, "zone"),
                                      "zone-%u does not exist: the cluster has \"zone-0\" to \"zone-%u\"",
                                      (unsigned)own->zone.index, plain.zones - 1);
            zones[sim_host_place(plain, number)] = own->zone.index;
        }
    }
    return check_machines(reader, list, scenario);
}

/* The reserve is a share of the whole disk, so space that others use costs more than its size. */
static int64_t capacity_without_other(const struct sim_has *has, int64_t reserve_ppb)
{
    const double usable = 1 - (double)reserve_ppb / (double)DFS_SHARE_ONE;
    const double left = (double)has->disk_bytes - (double)has->other_bytes / usable;
    const double least = (double)(has->stored_bytes > SIM_CAPACITY_MIN ? has->stored_bytes : SIM_CAPACITY_MIN) / usable;
    const double bytes = left > least ? left : least;

    return bytes < (double)has->disk_bytes ? (int64_t)bytes : has->disk_bytes;
}

struct sim_has sim_scenario_has(const struct sim_scenario *scenario, uint32_t number)
{
    const struct sim_host_counts counts = sim_scenario_hosts(scenario);
    const struct sim_disk_words *disk = &scenario->disk;
    struct sim_has has = {.disk_bytes = scenario->cluster.capacity_bytes,
                          .stored_bytes = -1,
                          .label = "",
                          .machine = "",
                          .filesystem = "",
                          .zone_label = "",
                          .latency = &disk->latency,
                          .sync_latency = disk->sync_latency_seen ? &disk->sync_latency : NULL,
                          .throughput_bytes_per_s = disk->throughput_bytes_per_s};

    for (size_t i = 0; i < scenario->cluster.owns_count; i++) {
        const struct sim_own *own = &scenario->cluster.owns[i];

        if (!is_about(own, counts, number))
            continue;
        has.disk_bytes = own->capacity_seen ? own->capacity_bytes : has.disk_bytes;
        has.stored_bytes = own->stored_seen ? own->stored_bytes : has.stored_bytes;
        has.other_bytes = own->other_bytes != 0 ? own->other_bytes : has.other_bytes;
        has.label = own->label[0] != '\0' ? own->label : has.label;
        has.machine = own->machine[0] != '\0' ? own->machine : has.machine;
        has.filesystem = own->filesystem[0] != '\0' ? own->filesystem : has.filesystem;
        has.zone_label = own->zone_label[0] != '\0' ? own->zone_label : has.zone_label;
        if (own->bandwidth_bytes_per_s != 0)
            has.bandwidth_bytes_per_s = own->bandwidth_bytes_per_s;
        if (own->protocol != 0) {
            has.protocol = own->protocol;
            has.upgraded_ns = own->upgraded_ns;
        }
        has.fast |= own->fast;
        has.joins_ns = own->joins_seen ? own->joins_ns : has.joins_ns;
        has.latency = own->disk.latency_seen ? &own->disk.latency : has.latency;
        has.sync_latency = own->disk.sync_latency_seen ? &own->disk.sync_latency : has.sync_latency;
        if (own->disk.throughput_seen)
            has.throughput_bytes_per_s = own->disk.throughput_bytes_per_s;
    }
    has.capacity_bytes = capacity_without_other(&has, scenario->cluster.settings.reserve_ppb);
    return has;
}

uint32_t sim_scenario_slot(const struct sim_scenario *scenario, uint32_t number, uint32_t *ret_first)
{
    const struct sim_host_counts counts = sim_scenario_hosts(scenario);
    struct sim_host_set named = {{0}};
    struct sim_host_set same = {{0}};
    const char *machine = sim_scenario_has(scenario, number).machine;
    uint32_t slot = 0;

    if (number < 2 || number >= 2 + counts.data)
        return sim_host_slot(counts, 1, number, ret_first);
    for (size_t i = 0; i < scenario->cluster.owns_count; i++) {
        const struct sim_own *own = &scenario->cluster.owns[i];

        if (own->machine[0] != '\0')
            sim_host_refs_expand(&own->hosts, counts, strcmp(own->machine, machine) == 0 ? &same : &named);
    }
    if (machine[0] == '\0')
        return sim_host_slot(counts, (uint32_t)scenario->cluster.servers_per_host, number, ret_first);
    *ret_first = number;
    for (uint32_t other = number - 1; other >= 2; other--) {
        /* A later entry overrides an earlier one. */
        if (!sim_host_set_has(&same, other) ||
            (sim_host_set_has(&named, other) && strcmp(sim_scenario_has(scenario, other).machine, machine) != 0))
            continue;
        *ret_first = other;
        slot++;
    }
    return slot;
}
