#include "sim/scenario/scenario_internal.h"

#include "core/conf/words.h"

#include <string.h>

#define AT(member) offsetof(struct sim_expect, member)
#define SEEN(member) DFS_KEY_SEEN_AT(struct sim_expect, member)

static const char *const kind_names[SIM_EXPECT_COUNT] = {
    [SIM_EXPECT_EVICTED] = "evicted",
    [SIM_EXPECT_JOINED] = "joined",
    [SIM_EXPECT_NEVER_EVICTED] = "never_evicted",
    [SIM_EXPECT_REPLICATED] = "replicated",
    [SIM_EXPECT_READABLE] = "readable",
    [SIM_EXPECT_OPERATION] = "operation",
    [SIM_EXPECT_REPAIRS] = "repairs",
    [SIM_EXPECT_EVENT] = "event",
    [SIM_EXPECT_LOST] = "lost",
    [SIM_EXPECT_OPERATIONS] = "operations",
    [SIM_EXPECT_BALANCED] = "balanced",
    [SIM_EXPECT_DRAINED] = "drained",
    [SIM_EXPECT_VERIFIED] = "verified",
    [SIM_EXPECT_MIRROR_LAG] = "mirror_lag",
    [SIM_EXPECT_REACHES] = "reaches",
    [SIM_EXPECT_CODED] = "coded",
};

const char *sim_expect_name(enum sim_expect_kind kind)
{
    return kind_names[kind];
}

/* Reads "all" or a path. */
static enum dfs_status what_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                 const struct dfs_json_node *node, void *field)
{
    static const struct dfs_conf_key path = {
        .name = "path", .type = DFS_KEY_TEXT, .offset = AT(path), .size = DFS_PATH_BYTES_MAX + 1, .min = 1};
    struct sim_expect *expect = field;

    (void)row;
    expect->all = json_is_string(node->value) && strcmp(json_string_value(node->value), "all") == 0;
    return dfs_key_read(reader, &path, node, expect);
}

static enum dfs_status operation_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                      const struct dfs_json_node *node, void *field)
{
    static const struct dfs_conf_key id = {
        .name = "id", .type = DFS_KEY_TEXT, .flags = DFS_KEY_FIXED, .offset = AT(id), .size = SIM_NAME_BYTES, .min = 1};
    const enum dfs_status status = dfs_key_read(reader, &id, node, field);

    (void)row;
    if (status == DFS_OK)
        sim_reading_pend(reader, &(struct sim_pending){.node = node, .id = json_string_value(node->value)});
    return status;
}

static const char *const status_names[] = {
#define X(name, exit_code, words) #name,
    DFS_STATUS_MAP(X)
#undef X
};

static enum dfs_status status_read(struct dfs_key_reader *reader, const struct dfs_json_node *node,
                                   struct sim_expect *expect)
{
    if (!json_is_string(node->value))
        return dfs_key_refuse(reader, node, "expected a status such as \"OK\", found %s",
                              dfs_json_described(node->value).text);
    if (expect->statuses_count == DFS_STATUS_COUNT)
        return dfs_key_refuse(reader, node, "too many statuses");
    if (!dfs_status_find(json_string_value(node->value), &expect->statuses[expect->statuses_count]))
        return dfs_key_refuse(reader, node, "unknown status \"%s\"%s",
                              dfs_quote_text(json_string_value(node->value)).text,
                              dfs_words_suggest_see(json_string_value(node->value), status_names, DFS_STATUS_COUNT,
                                                    SIM_REFERENCE " statuses")
                                  .text);
    expect->statuses_count++;
    return DFS_OK;
}

/* Reads a status, or a list of statuses of which any will do. */
static enum dfs_status is_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                               const struct dfs_json_node *node, void *field)
{
    (void)row;
    if (!json_is_array(node->value))
        return status_read(reader, node, field);
    if (json_array_size(node->value) == 0)
        return dfs_key_refuse(reader, node, "expected at least one status such as \"OK\"");
    for (const struct dfs_json_node *at = dfs_json_first(reader->doc, node); at != NULL;
         at = dfs_json_next(reader->doc, at)) {
        const enum dfs_status status = status_read(reader, at, field);

        if (status != DFS_OK)
            return status;
    }
    return DFS_OK;
}

static enum dfs_status event_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                  const struct dfs_json_node *node, void *field)
{
    struct sim_expect *expect = field;

    (void)row;
    const enum dfs_status status = sim_event_read(reader, node, &expect->event);

    return status == DFS_OK && expect->event == SIM_EVENT_MARK
               ? dfs_key_refuse(reader, node, "to expect a mark, write {\"reaches\": NAME}")
               : status;
}

static enum dfs_status mark_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                 const struct dfs_json_node *node, void *field)
{
    const enum dfs_status status = sim_mark_check(reader, node, SIM_MARK_COUNT);

    (void)row;
    if (status == DFS_OK)
        ((struct sim_expect *)field)->mark = sim_mark_find(json_string_value(node->value));
    return status;
}

static const struct dfs_conf_key bounds_rows[] = {
    {.name = "at_least", .type = DFS_KEY_COUNT, .offset = AT(inner_at_least), .seen = SEEN(inner_at_least_seen)},
    {.name = "at_most", .type = DFS_KEY_COUNT, .offset = AT(inner_at_most), .seen = SEEN(inner_at_most_seen)},
};
static const struct dfs_keytable bounds_table = {.name = "bounds", SIM_ROWS(bounds_rows)};

/* Reads the path of a file, or how many files: a number, or its bounds. */
static enum dfs_status lost_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                 const struct dfs_json_node *node, void *field)
{
    static const struct dfs_conf_key path = {
        .name = "path", .type = DFS_KEY_TEXT, .offset = AT(path), .size = DFS_PATH_BYTES_MAX + 1, .min = 1};
    const struct dfs_key_part part = {row->table, field};
    struct sim_expect *expect = field;

    if (json_is_integer(node->value) && json_integer_value(node->value) >= 0) {
        expect->inner_at_least = expect->inner_at_most = json_integer_value(node->value);
        expect->inner_at_least_seen = expect->inner_at_most_seen = true;
        return DFS_OK;
    }
    return json_is_string(node->value) ? dfs_key_read(reader, &path, node, field)
                                       : dfs_keytable_read(reader, node, &part, 1);
}

#define KIND(NAME, text, type_word, ...) \
    {.name = text, .type = type_word, .group = 1, .seen = SEEN(kinds_seen[SIM_EXPECT_##NAME]), __VA_ARGS__}
#define OF_HOSTS .flags = DFS_KEY_FIXED, .offset = AT(hosts), .read = sim_hosts_read, .schema = SIM_HOSTS_SCHEMA
#define WHAT .offset = 0, .read = what_read, .schema = "{\"type\":\"string\",\"minLength\":1}"

/* All operations, in the order of enum sim_operation_kind. */
#define WORD_BEFORE(name, text) text "|"
#define WORD_AFTER(name, text) "|" text
#define OPERATION_WORDS SIM_OPERATION_MAP(WORD_BEFORE) "s3" SIM_S3_OPERATION_MAP(WORD_AFTER) "|all"

static const struct dfs_conf_key rows[] = {
    KIND(EVICTED, "evicted", DFS_KEY_CUSTOM, OF_HOSTS,
         .help = "Expects this data server to be declared failed (evicted) between the times `from` and `to`."),
    KIND(JOINED, "joined", DFS_KEY_CUSTOM, OF_HOSTS,
         .help = "Expects this data server to join the cluster (become ACTIVE) between the times `from` and `to`."),
    KIND(NEVER_EVICTED, "never_evicted", DFS_KEY_CUSTOM, OF_HOSTS,
         .help = "Expects that this data server is never declared failed (evicted)."),
    KIND(REPLICATED, "replicated", DFS_KEY_CUSTOM, WHAT,
         .help = "Expects all blocks of this path, or of all files (\"all\"), to be fully replicated at the time `by`. "
                 "Only replicas on servers that can serve reads count, even before a failure has been detected. "
                 "A coded block counts if it has all its shards."),
    KIND(READABLE, "readable", DFS_KEY_CUSTOM, WHAT,
         .help = "Expects that a client that starts reading at the time `at` receives the stored data. "
                 "It may wait for as long as `within` allows."),
    KIND(OPERATION, "operation", DFS_KEY_CUSTOM, .offset = 0, .read = operation_read, .schema = "{\"type\":\"string\"}",
         .help = "The `id` of a workload step. The step must end with the status given in the key `is`."),
    KIND(REPAIRS, "repairs", DFS_KEY_OBJECT, .offset = 0, .table = &bounds_table,
         .help = "The expected number of replicas copied between data servers, by repair or by rebalancing."),
    KIND(EVENT, "event", DFS_KEY_CUSTOM, .offset = 0, .read = event_read, .schema = SIM_EVENT_SCHEMA,
         .help = "An event that must occur at least `at_least` times and at most `at_most` times."),
    KIND(
        LOST, "lost", DFS_KEY_CUSTOM, .flags = DFS_KEY_FIXED, .offset = 0, .read = lost_read, .table = &bounds_table,
        .schema =
            "{\"anyOf\":[{\"type\":\"string\",\"minLength\":1},{\"type\":\"integer\",\"minimum\":0}," SIM_REF_SCHEMA(
                "bounds") "]}",
        .help =
            "Expects data loss. The value is either the path of a file that must be unreadable at the end of "
            "the run, or the number of such files, exactly or as bounds. A file also counts if only a version in its trash is lost. "
            "Any other unreadable file fails the run."),
    KIND(OPERATIONS, "operations", DFS_KEY_CHOICE, .offset = AT(operations), .words = OPERATION_WORDS,
         .help = "The kind of operation whose success rate (`succeed`) or longest outage (`longest_gap`) is checked "
                 "between `from` and `to`. An error that is the correct answer, such as NOT_FOUND for a missing file, "
                 "is not a failure. \"s3\" stands for all kinds of S3 requests, and \"all\" for these and all others."),
    KIND(BALANCED, "balanced", DFS_KEY_SHARE, .offset = AT(tolerance_ppb),
         SIM_NOT_DRAWN("random scenarios set no deadlines for rebalancing"),
         .help = "Expects the data to be evenly spread at the time `by`. The value is the tolerance: with 0.1, each "
                 "active data server must store within 10% of its fair share, which is proportional to its disk "
                 "capacity."),
    KIND(DRAINED, "drained", DFS_KEY_CUSTOM, OF_HOSTS, SIM_NOT_DRAWN("random scenarios set no deadlines for drains"),
         .help = "Expects the drain of this data server to end by the time `by`: each of its blocks, including those "
                 "in the trash, is then fully replicated on other servers that can serve reads."),
    KIND(VERIFIED, "verified", DFS_KEY_CHOICE, .offset = AT(verified), .words = "all",
         SIM_NOT_DRAWN("random faults may prevent the final steps"),
         .help = "Expects that the result lists nothing as unchecked: no file that could not be reached, and no "
                 "skipped call or final step. All preloaded files are then read back, instead of a sample."),
    KIND(MIRROR_LAG, "mirror_lag", DFS_KEY_DURATION, .offset = AT(lag_ns), .min = 1,
         SIM_NOT_DRAWN("random scenarios set no deadlines for mirrors"),
         .help =
             "Expects that the snapshot in the newest complete copy of `mirror` is never older than this, between "
             "`from` and `to` and within the scenario's duration. Until the first copy, the lag counts from time 0."),
    KIND(REACHES, "reaches", DFS_KEY_CUSTOM, .flags = DFS_KEY_FIXED, .offset = 0, .read = mark_read,
         .schema = "{\"type\":\"string\"}", SIM_NOT_DRAWN("random scenarios need not reach any mark"),
         .help = "The name of a mark, as listed by `dfs-sim marks`. A run that does not reach it is vacuous."),
    KIND(CODED, "coded", DFS_KEY_CUSTOM, WHAT, SIM_NOT_DRAWN("random scenarios set no deadlines for conversions"),
         .help = "Expects all blocks of this path, or of all files (\"all\"), to be stored as shards instead of "
                 "replicas at the time `by`."),
    {.name = "succeed",
     .type = DFS_KEY_SHARE,
     .offset = AT(succeed_ppb),
     .seen = SEEN(succeed_seen),
     .default_text = "1",
     .help = "Fraction of the operations that must succeed. 0 allows all of them to fail."},
    {.name = "within",
     .type = DFS_KEY_DURATION,
     .offset = AT(within_ns),
     .seen = SEEN(within_seen),
     .min = 1,
     .help = "Time limit for each operation; a slower one counts as failed (default: no limit). "
             "For `readable`: the time from `at` until all files are read (default: 30 s for each file)."},
    {.name = "in_time",
     .type = DFS_KEY_FLAG,
     .offset = AT(in_time),
     .help = "An operation also counts as failed if it takes longer than dfs is designed to, with these settings and "
             "the faults that are in force meanwhile."},
    {.name = "longest_gap",
     .type = DFS_KEY_DURATION,
     .offset = AT(longest_gap_ns),
     .seen = SEEN(longest_gap_seen),
     .min = 1,
     .help = "The longest allowed outage. An outage is a period in which operations are attempted but none succeeds."},
    SIM_HOSTS_ROW("clients", struct sim_expect, clients, 0,
                  .help = "The clients whose operations this expectation checks (default: all)."),
    {.name = "client",
     .type = DFS_KEY_CUSTOM,
     .flags = DFS_KEY_FIXED,
     .offset = AT(client),
     .read = sim_hosts_read,
     .schema = SIM_REF_SCHEMA("client"),
     .help = "The client that reads the files for this expectation (default: a client that no fault affects)."},
    {.name = "from",
     .type = DFS_KEY_DURATION,
     .offset = AT(from_ns),
     .seen = SEEN(from_seen),
     .help = "The start of the time window (default: the start of the run)."},
    {.name = "to",
     .type = DFS_KEY_DURATION,
     .offset = AT(to_ns),
     .seen = SEEN(to_seen),
     .help = "The end of the time window (default: the end of the run)."},
    {.name = "by",
     .type = DFS_KEY_DURATION,
     .offset = AT(by_ns),
     .seen = SEEN(by_seen),
     .help = "For `replicated`, `balanced`, `drained` and `coded`: the time by which the expectation must be met."},
    {.name = "at",
     .type = DFS_KEY_DURATION,
     .offset = AT(at_ns),
     .seen = SEEN(at_seen),
     .help = "For `readable`: when the client starts reading."},
    {.name = "is",
     .type = DFS_KEY_CUSTOM,
     .offset = 0,
     .read = is_read,
     .seen = SEEN(is_seen),
     .words = "a status such as \"OK\", or a list of them",
     .help = "For `operation`: the expected status.",
     .schema =
         "{\"anyOf\":[" SIM_STATUS_SCHEMA ",{\"type\":\"array\",\"minItems\":1,\"items\":" SIM_STATUS_SCHEMA "}]}"},
    {.name = "at_least",
     .type = DFS_KEY_COUNT,
     .offset = AT(at_least),
     .seen = SEEN(at_least_seen),
     .help =
         "For `event`: the minimum count. For `replicated`: the minimum number of data servers that must be able "
         "to serve. Without it, a block needs no more replicas than servers remain. A coded block always needs six shards."},
    {.name = "at_most",
     .type = DFS_KEY_COUNT,
     .offset = AT(at_most),
     .seen = SEEN(at_most_seen),
     .help = "For `event`: the maximum count."},
};

/* The keys that go with each kind. */
#define OF(NAME) (1u << SIM_EXPECT_##NAME)
#define DEADLINES (OF(REPLICATED) | OF(BALANCED) | OF(DRAINED) | OF(CODED))
static const struct {
    const char *key;
    uint32_t kinds;
} goes_with[] = {
    {"from", OF(EVICTED) | OF(JOINED) | OF(EVENT) | OF(OPERATIONS) | OF(MIRROR_LAG)},
    {"to", OF(EVICTED) | OF(JOINED) | OF(EVENT) | OF(OPERATIONS) | OF(MIRROR_LAG)},
    {"succeed", OF(OPERATIONS)},
    {"within", OF(OPERATIONS) | OF(READABLE)},
    {"in_time", OF(OPERATIONS)},
    {"longest_gap", OF(OPERATIONS)},
    {"clients", OF(OPERATIONS)},
    {"client", OF(READABLE)},
    {"by", DEADLINES},
    {"at", OF(READABLE)},
    {"is", OF(OPERATION)},
    {"at_least", OF(EVENT) | OF(REPLICATED)},
    {"at_most", OF(EVENT)},
};

static enum dfs_status missing(struct dfs_key_reader *reader, const struct dfs_json_node *object, const char *key)
{
    return dfs_key_refuse(reader, object, "missing key \"%s\"", key);
}

static enum dfs_status check_clients(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                     const struct sim_expect *expect)
{
    for (uint32_t i = 0; i < expect->clients.count; i++) {
        const enum sim_host_kind kind = expect->clients.refs[i].kind;

        if (kind != SIM_HOST_CLIENT && kind != SIM_HOST_ALL_CLIENTS && kind != SIM_HOST_ALL)
            return dfs_json_refuse_key(reader->doc, dfs_json_get(reader->doc, object, "clients"), reader->error,
                                       "expected only clients, such as \"c1\"");
    }
    if (expect->clients.count > 0 && sim_operation_is_s3((unsigned)expect->operations))
        return dfs_json_refuse_key(reader->doc, dfs_json_get(reader->doc, object, "clients"), reader->error,
                                   "cannot be combined with S3 requests, which go to any running gateway");
    if (expect->client.count > 0 && (expect->client.count > 1 || expect->client.refs[0].kind != SIM_HOST_CLIENT))
        return dfs_key_refuse(reader, dfs_json_get(reader->doc, object, "client"),
                              "expected one client such as \"c1\"");
    return DFS_OK;
}

static enum dfs_status check(struct dfs_key_reader *reader, const struct dfs_json_node *object, void *base)
{
    struct sim_expect *expect = base;

    sim_path_trim(expect->path);
    for (size_t i = 0; i < SIM_EXPECT_COUNT; i++) {
        if (expect->kinds_seen[i])
            expect->kind = (enum sim_expect_kind)i;
    }
    expect->line = object->line;
    const bool has_inner =
        expect->kind == SIM_EXPECT_REPAIRS || (expect->kind == SIM_EXPECT_LOST && expect->path[0] == '\0');

    /* These kinds have their limits in an object. The keys of the same name beside it do not go with them
     * (goes_with). */
    if (has_inner) {
        expect->at_least = expect->inner_at_least;
        expect->at_most = expect->inner_at_most;
        expect->at_least_seen |= expect->inner_at_least_seen;
        expect->at_most_seen |= expect->inner_at_most_seen;
    }
    for (size_t i = 0; i < sizeof goes_with / sizeof goes_with[0]; i++) {
        const struct dfs_json_node *node = dfs_json_get(reader->doc, object, goes_with[i].key);

        if (node != NULL && (goes_with[i].kinds >> expect->kind & 1u) == 0)
            return dfs_json_refuse_key(reader->doc, node, reader->error, "cannot be combined with \"%s\"",
                                       sim_expect_name(expect->kind));
    }
    if (!expect->to_seen)
        expect->to_ns = INT64_MAX;
    if (!expect->at_most_seen)
        expect->at_most = INT64_MAX;
    if (expect->to_ns < expect->from_ns)
        return dfs_key_refuse(reader, dfs_json_get(reader->doc, object, "to"), "must not be before \"from\"");
    if (expect->at_most < expect->at_least)
        return dfs_key_refuse(reader, object, "\"at_most\" must not be less than \"at_least\"");
    for (uint32_t i = 0; i < expect->hosts.count && expect->kind != SIM_EXPECT_NEVER_EVICTED; i++) {
        const enum sim_host_kind kind = expect->hosts.refs[i].kind;

        if (kind == SIM_HOST_AUTH || kind == SIM_HOST_META || kind == SIM_HOST_CLIENT || kind == SIM_HOST_ALL_CLIENTS)
            return dfs_json_refuse_key(
                reader->doc, dfs_json_get(reader->doc, object, sim_expect_name(expect->kind)), reader->error,
                "expected only data servers, such as \"d3\"; other hosts never join the cluster and are never evicted");
    }
    if (check_clients(reader, object, expect) != DFS_OK)
        return DFS_BAD_CONFIG;
    if ((DEADLINES >> expect->kind & 1u) != 0 && !expect->by_seen)
        return missing(reader, object, "by");
    if (expect->kind == SIM_EXPECT_READABLE && !expect->at_seen)
        return missing(reader, object, "at");
    if (expect->kind == SIM_EXPECT_OPERATION && !expect->is_seen)
        return missing(reader, object, "is");
    if ((expect->kind == SIM_EXPECT_EVENT || has_inner) && !expect->at_least_seen && !expect->at_most_seen)
        return dfs_key_refuse(reader, object, "requires \"at_least\" or \"at_most\"");
    return DFS_OK;
}

static const struct dfs_key_synonym synonyms[] = {
    {"evict", "evicted"},
    {"join", "joined"},
    {"not_evicted", "never_evicted"},
    {"copies", "replicated"},
    {"repaired", "replicated"},
    {"restored", "replicated"},
    {"until", "to"},
    {"end", "to"},
    {"start", "from"},
    {"before", "by"},
    {"deadline", "by"},
    {"status", "is"},
    {"result", "is"},
    {"equals", "is"},
    {"min", "at_least"},
    {"max", "at_most"},
    {"loss", "lost"},
    {"data_loss", "lost"},
    {"readable_by", "readable"},
    {"step", "operation"},
    {"latency", "within"},
    {"p50", "within"},
    {"p95", "within"},
    {"p99", "within"},
    {"p999", "within"},
    {"faster_than", "within"},
    {"max_latency", "within"},
    {"share", "succeed"},
    {"success", "succeed"},
    {"stall", "longest_gap"},
    {"stalls", "longest_gap"},
    {"outage", "longest_gap"},
    {"gap", "longest_gap"},
    {"max_gap", "longest_gap"},
    {"downtime", "longest_gap"},
    {"repair", "repairs"},
    {"rebalanced", "balanced"},
    {"drain", "drained"},
    {"checked", "verified"},
    {"lag", "mirror_lag"},
    {"rpo", "mirror_lag"},
    {"mark", "reaches"},
    {"converted", "coded"},
    {NULL, NULL},
};
const struct dfs_keytable sim_expect_table = {.name = "expectation",
                                              SIM_ROWS(rows),
                                              .help = "A condition that the run must meet.",
                                              .check = check,
                                              .synonyms = synonyms};
