/* scenario_internal.h - shared by the files of the scenario reader only. */
#ifndef DFS_SIM_SCENARIO_SCENARIO_INTERNAL_H
#define DFS_SIM_SCENARIO_SCENARIO_INTERNAL_H

#include "sim/scenario/scenario.h"

/* A check that must wait for the end of the file: a host may be missing in the cluster, or a step may not be
 * allowed. */
struct sim_pending {
    const struct dfs_json_node *node;
    struct sim_host_ref ref;
    const char *id; /* the step's id; NULL: check `ref` */
    bool rest_ok;
    bool journal_ok;
};

/* The reader's draw_context. */
struct sim_reading {
    uint64_t seed;
    struct sim_overrides overrides;
    bool is_sampled; /* the caller runs only a sample of `holds`, which may therefore have any size */
    const struct dfs_json_doc *doc;
    struct sim_scenario *scenario;
    bool cluster_is_read; /* without a mistake: the numbers of its hosts are what was meant */
    struct sim_pending *pending;
    size_t pending_count;
    size_t pending_room;
};

void sim_reading_pend(struct dfs_key_reader *reader, const struct sim_pending *pending);

/* Readers of custom keys. The first adds a host or a list of them to a struct sim_host_refs. The second reads one host
 * into a struct sim_host_ref, the third a message's name into a uint32_t. */
enum dfs_status sim_hosts_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                               const struct dfs_json_node *node, void *field);
enum dfs_status sim_host_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                              const struct dfs_json_node *node, void *field);
enum dfs_status sim_message_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                 const struct dfs_json_node *node, void *field);

/* The command that prints the language reference. Errors cite it, with a topic, when they shorten a list. */
#define SIM_REFERENCE "dfs-sim schema --text"

/* "config" of a fault (scenario_changes.c). The reader fills a struct sim_changes; the schema is a new reference. */
enum dfs_status sim_changes_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                 const struct dfs_json_node *node, void *field);
enum dfs_status sim_changes_check(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                  const struct sim_fault *fault);
json_t *sim_changes_schema(const json_t *settings_schema);
/* The same for the fault "set" (scenario_stored.c). */
enum dfs_status sim_stored_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                const struct dfs_json_node *node, void *field);
json_t *sim_stored_schema(const json_t *settings_schema);

/* Removes a leading slash, as the `dfs` command does. */
void sim_path_trim(char *path);

/* Reads the name of an event. */
enum dfs_status sim_event_read(struct dfs_key_reader *reader, const struct dfs_json_node *node,
                               enum sim_event *ret_event);

/* Their types in JSON Schema. */
#define SIM_REF_SCHEMA(name) "{\"$ref\":\"#/$defs/" name "\"}" /* refers to a definition of sim_scenario_schema */
#define SIM_HOST_SCHEMA SIM_REF_SCHEMA("host")
#define SIM_HOSTS_SCHEMA SIM_REF_SCHEMA("hosts")
#define SIM_MESSAGE_SCHEMA SIM_REF_SCHEMA("message")
#define SIM_EVENT_SCHEMA SIM_REF_SCHEMA("event")
#define SIM_STATUS_SCHEMA SIM_REF_SCHEMA("status")
#define SIM_KIND_SCHEMA SIM_REF_SCHEMA("fault_kind")

/* These keys are FIXED for the reader of the table, because sim_hosts_read draws hosts itself: {"between": ["d1",
 * "d4"]} only makes sense for hosts, and every host of a "one_of" must exist, drawn or not. */
#define SIM_HOSTS_ROW(key, type_name, member, more_flags, ...) \
    {.name = (key), \
     .type = DFS_KEY_CUSTOM, \
     .flags = DFS_KEY_FIXED | (more_flags), \
     .offset = offsetof(type_name, member), \
     .read = sim_hosts_read, \
     .words = "a host such as \"d3\" or a set such as \"data\"", \
     .schema = SIM_HOSTS_SCHEMA, \
     __VA_ARGS__}

extern const struct dfs_keytable sim_work_table;
extern const struct dfs_keytable sim_fault_table;
extern const struct dfs_keytable sim_expect_table;
extern const struct dfs_keytable sim_own_table;
extern const struct dfs_keytable sim_holds_table;
extern const struct dfs_keytable sim_holds_group_table;
extern const struct dfs_keytable sim_without_table;
extern const struct dfs_keytable sim_operator_table;
extern const struct dfs_keytable sim_s3_table;
extern const struct dfs_keytable sim_trees_table;
extern const struct dfs_keytable sim_mirror_table;

/* When all was read: refuses "trees", "mirror" and "mirror_lag" without what they require. */
enum dfs_status sim_sync_check(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                               const struct sim_scenario *scenario);

/* When all was read: refuses gateways in a cluster that cannot have them. */
enum dfs_status sim_s3_check(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                             const struct sim_scenario *scenario);

#define SIM_CAPACITY_MIN 1000000

/*
 * Every key says what the swarm does with it: it draws a value from LOW to HIGH in so many of a hundred scenarios, or it
 * has a reason to leave it out. Of an object, only the percentage counts: without one, its keys are drawn always. A key
 * with neither must be drawn by hand in sim/swarm. test_swarm.c looks for it.
 */
#define SIM_DRAWN(in_percent, from_low, to_high) \
    .swarm = {.percent = (in_percent), .low = (from_low), .high = (to_high)}
#define SIM_NOT_DRAWN(reason) .swarm = {.why_not = (reason)}
#define SIM_MS INT64_C(1000000)
#define SIM_MB INT64_C(1000000)

/* When all was read: finds the zones of data servers that "hosts" gives. `cluster` may be NULL. */
enum dfs_status sim_holds_check(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                const struct sim_scenario *scenario);
enum dfs_status sim_own_settle(struct dfs_key_reader *reader, const struct dfs_json_node *cluster,
                               struct sim_scenario *scenario);

/* Rows of `disk`, for all hosts with these defaults or for some without any. */
#define SIM_DISK_ROWS(T, latency_default, throughput_default) \
    {.name = "latency", \
     .type = DFS_KEY_DURATION, \
     .flags = DFS_KEY_SPREAD, \
     .offset = offsetof(T, latency), \
     .seen = DFS_KEY_SEEN_AT(T, latency_seen), \
     .max = SIM_NETWORK_LATENCY_MAX_NS, \
     .default_text = (latency_default), \
     SIM_DRAWN(100, 20000, 2 * SIM_MS), \
     .help = "Latency of a disk operation, not counting the time that it waits in the disk's queue. If this is a " \
             "range, each operation gets a random value from the range."}, \
        {.name = "sync_latency", \
         .type = DFS_KEY_DURATION, \
         .flags = DFS_KEY_SPREAD, \
         .offset = offsetof(T, sync_latency), \
         .seen = DFS_KEY_SEEN_AT(T, sync_latency_seen), \
         .max = SIM_NETWORK_LATENCY_MAX_NS, \
         SIM_DRAWN(30, 20000, 30 * SIM_MS), \
         .help = "Latency of a disk sync (default: the value of `latency`)."}, \
        {.name = "throughput", \
         .type = DFS_KEY_RATE, \
         .offset = offsetof(T, throughput_bytes_per_s), \
         .seen = DFS_KEY_SEEN_AT(T, throughput_seen), \
         .min = 1, \
         .default_text = (throughput_default), \
         SIM_DRAWN(100, 50 * SIM_MB, 500 * SIM_MB), \
         .help = "Disk throughput in bytes per second. A disk performs one transfer at a time."}

/* The keys "repeat" and "until" of a step or fault. `end_key` says which other key people may have meant by "until". */
#define SIM_REPEAT_ROWS(type_name) \
    {.name = "repeat", \
     .type = DFS_KEY_DURATION, \
     .offset = offsetof(type_name, repeat.every_ns), \
     .min = 1, \
     SIM_DRAWN(15, 200 * SIM_MS, 5000 * SIM_MS), \
     .help = "The interval between repetitions."}, \
        {.name = "until", \
         .type = DFS_KEY_DURATION, \
         .offset = offsetof(type_name, repeat.until_ns), \
         .seen = DFS_KEY_SEEN_AT(type_name, repeat.until_seen), \
         SIM_DRAWN(50, 10000 * SIM_MS, 19000 * SIM_MS), \
         .help = "With `repeat`: the time after which the repetitions stop (default: the end of the scenario)."}
enum dfs_status sim_repeat_check(struct dfs_key_reader *reader, const struct dfs_json_node *object, int64_t at_ns,
                                 const struct sim_repeat *repeat, const char *end_key);

/* When all was read: put single steps and faults in the place of those that say "repeat" or "clients". They also refuse
 * two steps with one id, because an expectation could mean either. DFS_BAD_CONFIG: the reader wants the first mistake
 * only. */
enum dfs_status sim_repeat_steps(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                 struct sim_scenario *scenario);
enum dfs_status sim_repeat_faults(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                  struct sim_scenario *scenario);

/* The check of sim_fault_table. `base` is the struct sim_fault that was read from `object`. */
/* scenario_implied.c. Extends the default duration beyond the written times, before repetitions are expanded. */
void sim_implied_duration(struct sim_scenario *scenario, int64_t max_ns);

/* Makes the zones of a fault include their hosts other than data servers. false: a list has no room for them. */
bool sim_implied_zones(struct sim_fault *fault, struct sim_host_counts counts);

enum dfs_status sim_fault_check(struct dfs_key_reader *reader, const struct dfs_json_node *object, void *base);

/* scenario_unused.c. Before repetitions are expanded: refuses times after the end, and keys that can have no effect.
 * DFS_BAD_CONFIG: the reader wants the first mistake only. */
enum dfs_status sim_unused_check(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                 const struct sim_scenario *scenario);

/* Fills a zeroed expectation. */
void sim_expect_defaults(struct sim_expect *expect);

/* Rows of `network` for a struct that contains a struct sim_network at the prefix, for example "network.". The prefix
 * is empty for the struct itself. */
#define SIM_NETWORK_LATENCY_MAX_NS (INT64_C(3600) * 1000000000)
#define SIM_NETWORK_ROW(type_name, prefix, key, key_type, key_flags, field, field_seen, low, high, words, ...) \
    {.name = (key), \
     .type = (key_type), \
     .flags = (key_flags), \
     .offset = offsetof(type_name, prefix field), \
     .seen = DFS_KEY_SEEN_AT(type_name, prefix field_seen), \
     .min = (low), \
     .max = (high), \
     .help = (words), \
     __VA_ARGS__}
#define SIM_NETWORK_ROWS(T, P) \
    SIM_NETWORK_ROW(T, P, "latency", DFS_KEY_DURATION, DFS_KEY_SPREAD, latency, latency_seen, 0, \
                    SIM_NETWORK_LATENCY_MAX_NS, \
                    "One-way network latency. If this is a range, each message gets a random value from the " \
                    "range (default: 0.2ms to 2ms).", \
                    SIM_DRAWN(100, 20000, 3 * SIM_MS)), \
        SIM_NETWORK_ROW(T, P, "loss", DFS_KEY_SHARE, 0, loss_ppb, loss_seen, 0, 0, \
                        "Fraction of packets lost. TCP packets are retransmitted; UDP datagrams are not.", \
                        SIM_DRAWN(60, 0, 20000000)), \
        SIM_NETWORK_ROW(T, P, "duplicate", DFS_KEY_SHARE, 0, duplicate_ppb, duplicate_seen, 0, 0, \
                        "Fraction of datagrams that are delivered twice.", SIM_DRAWN(50, 0, 20000000)), \
        SIM_NETWORK_ROW(T, P, "reorder", DFS_KEY_SHARE, 0, reorder_ppb, reorder_seen, 0, 0, \
                        "Fraction of datagrams that are delayed so that they arrive out of order.", \
                        SIM_DRAWN(50, 0, 50000000)), \
        SIM_NETWORK_ROW(T, P, "reorder_by", DFS_KEY_DURATION, 0, reorder_by_ns, reorder_by_seen, 0, \
                        SIM_NETWORK_LATENCY_MAX_NS, \
                        "Maximum delay of a reordered datagram (default: ten times the maximum latency).", \
                        SIM_DRAWN(20, 1 * SIM_MS, 100 * SIM_MS)), \
        SIM_NETWORK_ROW(T, P, "bandwidth", DFS_KEY_RATE, 0, bandwidth_bytes_per_s, bandwidth_seen, 1, 0, \
                        "Bandwidth of each host in each direction, shared by all its traffic (default: " \
                        "unlimited). In a `link` fault, the limit applies to each pair of hosts instead.", \
                        SIM_DRAWN(100, 10 * SIM_MB, 125 * SIM_MB)), \
        SIM_NETWORK_ROW(T, P, "queue", DFS_KEY_DURATION, 0, queue_ns, queue_seen, 1, SIM_NETWORK_LATENCY_MAX_NS, \
                        "Maximum time that a datagram may be queued before it is dropped (default: 100ms).", \
                        SIM_DRAWN(10, 20 * SIM_MS, 500 * SIM_MS)), \
        SIM_NETWORK_ROW(T, P, "cut", DFS_KEY_SHARE, 0, cut_ppb, cut_seen, 0, 0, \
                        "Fraction of TCP segments that arrive in fragments.", SIM_DRAWN(40, 0, 300000000)), \
        SIM_NETWORK_ROW(T, P, "dribble", DFS_KEY_SHARE, 0, dribble_ppb, dribble_seen, 0, 0, \
                        "Fraction of TCP segments that arrive one byte at a time.", SIM_DRAWN(15, 0, 20000000))

#define SIM_ROWS(array) .rows = (array), .count = sizeof(array) / sizeof((array)[0])

/* scenario_defaults.c: completes the keys that `node` lacks. That is the document's "cluster", or NULL. */
void sim_defaults_settle(struct dfs_key_reader *reader, const struct dfs_json_node *node,
                         struct sim_cluster_words *cluster);

/* Refuses a first journal and releases of hosts that no real cluster could have. */
enum dfs_status sim_upgrade_check(struct dfs_key_reader *reader, const struct dfs_json_node *node,
                                  const struct sim_scenario *scenario);

/* Sets the keys of "mount" whose defaults are settings. */
void sim_mount_defaults(const struct dfs_settings *settings, struct sim_mount_words *mount);

/* scenario_own.c: refuses the key "protocol" of `object` if this release cannot talk to that version. */
enum dfs_status sim_protocol_check(struct dfs_key_reader *reader, const struct dfs_json_node *object, int64_t protocol);

/* scenario_script.c */
enum dfs_status sim_script_lines_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                      const struct dfs_json_node *node, void *field);
json_t *sim_script_lines_json(const char *script);

#endif
