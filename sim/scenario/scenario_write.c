#include "sim/scenario/scenario_write.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/wire/message.h"
#include "sim/scenario/new_defaults.h"
#include "sim/scenario/scenario_internal.h"
#include "sim/scenario/scenario_s3.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DUMP (JSON_REAL_PRECISION(15))

static void put(json_t *object, const char *key, json_t *value)
{
    DFS_ASSERT(value != NULL && json_object_set_new(object, key, value) == 0);
}

static json_t *host_json(struct sim_host_ref ref)
{
    char name[SIM_HOST_NAME_BYTES];

    sim_host_ref_print(ref, name);
    return json_string(name);
}

static json_t *hosts_json(const struct sim_host_refs *refs)
{
    json_t *list;

    if (refs->count == 1)
        return host_json(refs->refs[0]);
    list = json_array();
    for (uint32_t i = 0; i < refs->count; i++)
        (void)json_array_append_new(list, host_json(refs->refs[i]));
    return list;
}

static json_t *spread_json(const struct dfs_conf_key *row, const struct dfs_spread *spread)
{
    json_t *list = json_array();

    if (spread->count == 0 && spread->low == spread->high) {
        json_decref(list);
        return json_string(dfs_key_value_text(row, spread->low).text);
    }
    for (uint32_t i = 0; i < spread->count; i++)
        (void)json_array_append_new(list, json_string(dfs_key_value_text(row, spread->values[i]).text));
    if (spread->count > 0)
        return json_pack("{s:o}", "one_of", list);
    (void)json_array_append_new(list, json_string(dfs_key_value_text(row, spread->low).text));
    (void)json_array_append_new(list, json_string(dfs_key_value_text(row, spread->high).text));
    return json_pack("{s:o}", "between", list);
}

static bool is_one_of(const char *name, const char *const *names, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(names[i], name) == 0)
            return true;
    }
    return false;
}

/* A number, choice or flag in its unit. */
static void put_number(json_t *object, const struct dfs_conf_key *row, const void *base)
{
    const struct dfs_keytable one = {.name = "one", .rows = row, .count = 1};
    json_t *exported = dfs_keytable_export(&one, base);

    (void)json_object_update(object, exported);
    json_decref(exported);
}

static bool is_seen(const struct dfs_conf_key *row, const void *base)
{
    return row->seen != 0 && *((const bool *)base + row->seen - 1);
}

/* An object that says nothing is left out. Takes it. */
static void put_some(json_t *object, const char *key, json_t *part)
{
    if (json_object_size(part) > 0)
        put(object, key, json_incref(part));
    json_decref(part);
}

static json_t *table_json(const struct dfs_keytable *table, const void *base, const void *defaults);

static json_t *changes_json(const struct sim_changes *changes)
{
    json_t *object = json_object();
    struct dfs_settings settings;

    dfs_settings_init(&settings);
    for (uint32_t i = 0; i < changes->count; i++) {
        const struct dfs_conf_key *row = &dfs_settings_table.rows[changes->at[i].setting];

        dfs_key_put(row, &settings, changes->at[i].value);
        if (changes->at[i].is_unset)
            put(object, row->name, json_null());
        else
            put_number(object, row, &settings);
    }
    return object;
}

/* One row, unless it holds what `defaults` does and nobody has given it. */
static void put_row(json_t *object, const struct dfs_conf_key *row, const void *base, const void *defaults)
{
    const void *field = (const char *)base + row->offset;

    if ((row->flags & DFS_KEY_SPREAD) != 0) {
        const void *other = (const char *)defaults + row->offset;

        if (row->seen != 0 ? is_seen(row, base) : memcmp(field, other, sizeof(struct dfs_spread)) != 0)
            put(object, row->name, spread_json(row, field));
    } else if (dfs_key_is_number(row)) {
        if (is_seen(row, base) || dfs_key_get(row, base) != dfs_key_get(row, defaults))
            put_number(object, row, base);
    } else if (row->type == DFS_KEY_TEXT) {
        if (*(const char *)field != '\0')
            put(object, row->name, json_string(field));
    } else if (row->read == sim_hosts_read) {
        if (((const struct sim_host_refs *)field)->count > 0)
            put(object, row->name, hosts_json(field));
    } else if (row->read == sim_host_read) {
        struct sim_host_ref ref;

        memcpy(&ref, field, sizeof ref);
        if (is_seen(row, base))
            put(object, row->name, host_json(ref));
    } else if (row->read == sim_message_read) {
        uint32_t number;

        memcpy(&number, field, sizeof number);
        if (number != 0)
            put(object, row->name, json_string(dfs_message_name(number)));
    } else if (row->read == sim_changes_read) {
        put_some(object, row->name, changes_json(field));
    } else if (row->type == DFS_KEY_OBJECT) {
        put_some(object, row->name, table_json(row->table, field, (const char *)defaults + row->offset));
    }
}

/* All rows that the object does not have yet. The kinds of an entry, which are a group, are written by hand. */
static void put_rows(json_t *object, const struct dfs_keytable *table, const void *base, const void *defaults)
{
    for (size_t i = 0; i < table->count; i++) {
        if (table->rows[i].group == 0 && json_object_get(object, table->rows[i].name) == NULL)
            put_row(object, &table->rows[i], base, defaults);
    }
}

static json_t *table_json(const struct dfs_keytable *table, const void *base, const void *defaults)
{
    json_t *object = json_object();

    put_rows(object, table, base, defaults);
    return object;
}

static void put_named(json_t *object, const struct dfs_keytable *table, const char *name, const void *base)
{
    const struct dfs_conf_key *row = dfs_keytable_find(table, name);

    DFS_ASSERT(row != NULL);
    put_number(object, row, base);
}

static void put_duration(json_t *object, const char *name, int64_t ns)
{
    static const struct dfs_conf_key row = {.name = "duration", .type = DFS_KEY_DURATION};

    put(object, name, json_string(dfs_key_value_text(&row, ns).text));
}

/* Workload ---------------------------------------------------------------------------------------------------------------- */

static json_t *work_json(const struct sim_work *work)
{
    struct sim_work *defaults = dfs_alloc_zero(sizeof *defaults);
    json_t *object = json_object();
    const bool puts = sim_operation_has_size(work->kind);

    dfs_keytable_defaults(&sim_work_table, defaults);
    if (work->is_mix) {
        put_rows(object, &sim_work_table, work, defaults);
        dfs_free(defaults);
        return object;
    }
    put_duration(object, "at", work->at_ns);
    if (work->clients.count == 0)
        put(object, "client", host_json(work->client));
    put(object, sim_operation_name(work->kind),
        work->kind == SIM_OP_LOGIN && work->path[0] == '\0' ? json_true() : json_string(work->path));
    if (puts)
        put(object, "size", spread_json(dfs_keytable_find(&sim_work_table, "size"), &work->size));
    if (work->kind == SIM_OP_RANGE_GET)
        put(object, "range", json_pack("[I,I]", (json_int_t)work->first, (json_int_t)work->last));
    if (work->kind == SIM_OP_ABORT_PUT && work->after_bytes_seen)
        put(object, "after_bytes", json_integer((json_int_t)work->after_bytes));
    put_rows(object, &sim_work_table, work, defaults);
    dfs_free(defaults);
    return object;
}

/* Faults ------------------------------------------------------------------------------------------------------------------ */

static json_t *groups_json(const struct sim_fault *fault)
{
    json_t *groups = json_array();

    for (uint32_t i = 0; i < fault->groups_count; i++)
        (void)json_array_append_new(groups, hosts_json(&fault->groups[i]));
    return groups;
}

/* What stands under the kind's own key. */
static json_t *kind_json(const struct sim_fault *fault, const struct sim_fault *zero)
{
    const struct dfs_conf_key *row = dfs_keytable_find(&sim_fault_table, sim_fault_name(fault->kind));

    switch ((int)fault->kind) {
    case SIM_FAULT_PARTITION:
        return groups_json(fault);
    case SIM_FAULT_RESET:
    case SIM_FAULT_STALL:
    case SIM_FAULT_HALF_OPEN:
        return json_pack("{s:o, s:o}", "from", hosts_json(&fault->from), "to", hosts_json(&fault->to));
    case SIM_FAULT_ROTATE_KEYS:
        return fault->now ? json_string("now") : json_true();
    case SIM_FAULT_SET:
        return changes_json(&fault->stored);
    case SIM_FAULT_STORAGE:
        return json_string((const char *[]){"unset", "coded", "replicated", "fast"}[fault->label]);
    case SIM_FAULT_REPLICATION:
        return json_integer(fault->replicas);
    case SIM_FAULT_REBALANCE:
        return json_true();
    default:
        return row->table != NULL ? table_json(row->table, fault, zero) : hosts_json(&fault->hosts);
    }
}

static json_t *trigger_json(const struct sim_fault *fault, const struct sim_fault *zero)
{
    json_t *object = table_json(dfs_keytable_find(&sim_fault_table, "on")->table, fault, zero);

    put(object, "event", json_string(sim_event_name(fault->on.event)));
    return object;
}

static json_t *fault_json(const struct sim_fault *fault)
{
    /* These are written by hand: a fault that a program made, or that waited for an event, may hold values of keys that do not go with it. */
    static const char *const by_hand[] = {"at", "on", "after", "every", "from", "to", "one_way", "unsynced", "streams"};
    struct sim_fault *zero = dfs_alloc_zero(sizeof *zero);
    json_t *object = json_object();

    DFS_ASSERT(fault->kind != SIM_FAULT_RANDOM);
    if (fault->triggered) {
        put(object, "on", trigger_json(fault, zero));
        if (fault->after_ns > 0)
            put_duration(object, "after", fault->after_ns);
        if (fault->every)
            put(object, "every", json_true());
    } else {
        put_duration(object, "at", fault->at_ns);
    }
    put(object, sim_fault_name(fault->kind), kind_json(fault, zero));
    for (size_t i = 0; i < sim_fault_table.count; i++) {
        const struct dfs_conf_key *row = &sim_fault_table.rows[i];

        if (row->group == 0 && !is_one_of(row->name, by_hand, sizeof by_hand / sizeof by_hand[0]))
            put_row(object, row, fault, zero);
    }
    if (fault->kind == SIM_FAULT_PARTITION && fault->one_way)
        put(object, "one_way", json_true());
    if (fault->kind == SIM_FAULT_CRASH || fault->kind == SIM_FAULT_START_ON) {
        put_named(object, &sim_fault_table, "unsynced", fault);
        if (fault->streams != 0)
            put_named(object, &sim_fault_table, "streams", fault);
    }
    dfs_free(zero);
    return object;
}

/* Expectations ------------------------------------------------------------------------------------------------------------ */

static void put_bounds(json_t *object, const struct sim_expect *expect)
{
    if (expect->at_least_seen)
        put(object, "at_least", json_integer((json_int_t)expect->at_least));
    if (expect->at_most_seen)
        put(object, "at_most", json_integer((json_int_t)expect->at_most));
}

static json_t *statuses_json(const struct sim_expect *expect)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < expect->statuses_count; i++)
        (void)json_array_append_new(list, json_string(dfs_status_name(expect->statuses[i])));
    return list;
}

static json_t *expect_json(const struct sim_expect *expect)
{
    const char *key = sim_expect_name(expect->kind);
    struct sim_expect *defaults = dfs_alloc_zero(sizeof *defaults);
    struct sim_expect *rest = dfs_alloc(sizeof *rest);
    json_t *object = json_object();
    json_t *bounds = json_object();

    sim_expect_defaults(defaults);
    *rest = *expect;

    switch (expect->kind) {
    case SIM_EXPECT_EVICTED:
    case SIM_EXPECT_JOINED:
    case SIM_EXPECT_NEVER_EVICTED:
        put(object, key, hosts_json(&expect->hosts));
        break;
    case SIM_EXPECT_CODED:
    case SIM_EXPECT_REPLICATED:
        put(object, key, json_string(expect->path));
        put_duration(object, "by", expect->by_ns);
        break;
    case SIM_EXPECT_READABLE:
        put(object, key, json_string(expect->path));
        put_duration(object, "at", expect->at_ns);
        break;
    case SIM_EXPECT_OPERATION:
        put(object, key, json_string(expect->id));
        put(object, "is", statuses_json(expect));
        break;
    case SIM_EXPECT_REPAIRS:
    case SIM_EXPECT_LOST:
        put_bounds(bounds, expect);
        put(object, key, expect->path[0] != '\0' ? json_string(expect->path) : json_incref(bounds));
        rest->at_least_seen = rest->at_most_seen = false;
        rest->at_least = defaults->at_least;
        rest->at_most = defaults->at_most;
        break;
    case SIM_EXPECT_EVENT:
        put(object, key, json_string(sim_event_name(expect->event)));
        break;
    case SIM_EXPECT_OPERATIONS:
        put(object, key, json_string(sim_operation_name((enum sim_operation_kind)expect->operations)));
        break;
    case SIM_EXPECT_BALANCED:
        put_named(object, &sim_expect_table, key, expect);
        put_duration(object, "by", expect->by_ns);
        break;
    case SIM_EXPECT_DRAINED:
        put(object, key, hosts_json(&expect->hosts));
        put_duration(object, "by", expect->by_ns);
        break;
    case SIM_EXPECT_MIRROR_LAG:
        put_duration(object, key, expect->lag_ns);
        break;
    case SIM_EXPECT_REACHES:
        put(object, key, json_string(sim_mark_name(expect->mark)));
        break;
    case SIM_EXPECT_VERIFIED:
        put(object, key, json_string("all"));
        break;
    case SIM_EXPECT_COUNT:
        dfs_unreachable("unknown expectation type");
    }
    put_rows(object, &sim_expect_table, rest, defaults);
    json_decref(bounds);
    dfs_free(rest);
    dfs_free(defaults);
    return object;
}

/* The file ---------------------------------------------------------------------------------------------------------------- */

/* Adds the list to a part of the cluster, unless it is empty. */
static void put_list(json_t *cluster, const char *part, const char *key, json_t *take_list)
{
    if (json_array_size(take_list) > 0 && json_object_get(cluster, part) == NULL)
        put(cluster, part, json_object());
    if (json_array_size(take_list) > 0)
        put(json_object_get(cluster, part), key, json_incref(take_list));
    json_decref(take_list);
}

static void put_lists(json_t *object, const struct sim_cluster_words *cluster)
{
    const struct sim_holds_group none = {.files = 0};
    json_t *groups = json_array();
    json_t *machines = json_array();

    for (size_t i = 0; i < cluster->holds.groups_count; i++)
        (void)json_array_append_new(groups, table_json(&sim_holds_group_table, &cluster->holds.groups[i], &none));
    for (size_t i = 0; i < cluster->journal.machines_count; i++)
        (void)json_array_append_new(machines, json_string(cluster->journal.machines[i]));
    put_list(object, "holds", "groups", groups);
    put_list(object, "journal", "machines", machines);
}

static json_t *cluster_json(const struct sim_scenario *scenario, const struct sim_scenario *defaults)
{
    static const char *const always[] = {"data", "clients", "zones", "capacity", "replication"};
    const struct dfs_keytable *table = sim_scenario_part("cluster");
    json_t *object = json_object();
    const struct sim_own none = {.joins_ns = 0};
    json_t *owns = json_array();
    json_t *config = table_json(&dfs_settings_table, &scenario->cluster.settings, &defaults->cluster.settings);

    for (size_t i = 0; i < sizeof always / sizeof always[0]; i++)
        put_named(object, table, always[i], &scenario->cluster);
    for (size_t i = 0; i < SIM_NEW_DEFAULTS_COUNT; i++) {
        if ((scenario->cluster.named & sim_new_default_bit(i)) != 0)
            put_named(config, &dfs_settings_table, sim_new_default_row(i)->name, &scenario->cluster.settings);
    }
    (void)json_object_del(config, "replication"); /* the cluster's word says it */
    put(object, "config", config);
    put_rows(object, table, &scenario->cluster, &defaults->cluster);
    put_lists(object, &scenario->cluster);
    if (json_object_size(config) == 0)
        (void)json_object_del(object, "config");
    for (size_t i = 0; i < scenario->cluster.owns_count; i++)
        (void)json_array_append_new(owns, table_json(&sim_own_table, &scenario->cluster.owns[i], &none));
    if (json_array_size(owns) > 0)
        put(object, "hosts", json_incref(owns));
    json_decref(owns);
    return object;
}

json_t *sim_scenario_json(const struct sim_scenario *scenario)
{
    struct sim_scenario defaults;
    json_t *object = json_object();
    json_t *works = json_array();
    json_t *faults = json_array();
    json_t *expects = json_array();

    sim_scenario_init(&defaults);
    sim_mount_defaults(&scenario->cluster.settings, &defaults.cluster.mount);
    put(object, "dfs_scenario", json_integer(SIM_SCENARIO_VERSION));
    put(object, "name", json_string(scenario->name));
    if (scenario->description[0] != '\0')
        put(object, "description", json_string(scenario->description));
    put_duration(object, "duration", scenario->duration_ns);
    put_duration(object, "settle", scenario->settle_ns);
    put_row(object, dfs_keytable_find(&sim_scenario_table, "settle_restarts"), scenario, &defaults);
    put(object, "cluster", cluster_json(scenario, &defaults));
    put(object, "network", table_json(sim_scenario_part("network"), scenario, &defaults));
    put(object, "disk", table_json(sim_scenario_part("disk"), &scenario->disk, &defaults.disk));
    put_some(object, "operator", table_json(sim_scenario_part("operator"), &scenario->admin, &defaults.admin));
    if (scenario->s3.gateways > 0)
        put(object, "s3", sim_s3_json(scenario, table_json(&sim_s3_table, &scenario->s3, &defaults.s3)));
    if (scenario->trees.runs > 0)
        put(object, "trees", table_json(&sim_trees_table, &scenario->trees, &defaults.trees));
    if (scenario->mirror.interval_ns > 0)
        put(object, "mirror", table_json(&sim_mirror_table, &scenario->mirror, &defaults.mirror));
    put_some(object, "without", sim_scenario_without_json(scenario));
    for (size_t i = 0; i < scenario->works_count; i++)
        (void)json_array_append_new(works, work_json(&scenario->works[i]));
    for (size_t i = 0; i < scenario->faults_count; i++)
        (void)json_array_append_new(faults, fault_json(&scenario->faults[i]));
    for (size_t i = 0; i < scenario->expects_count; i++)
        (void)json_array_append_new(expects, expect_json(&scenario->expects[i]));
    put(object, "workload", works);
    put(object, "faults", faults);
    put(object, "expect", expects);
    if (scenario->script[0] != '\0')
        put(object, "script", sim_script_lines_json(scenario->script));
    sim_scenario_close(&defaults);
    return object;
}

static void text_value(struct dfs_conf_text *text, const json_t *value)
{
    char *line = json_dumps(value, DUMP | JSON_ENCODE_ANY);

    DFS_ASSERT(line != NULL);
    dfs_conf_text_add(text, "%s", line);
    free(line); /* jansson's own allocation */
}

char *sim_scenario_text(const struct sim_scenario *scenario)
{
    struct dfs_conf_text text = {0};
    json_t *object = sim_scenario_json(scenario);
    const char *key;
    json_t *value;
    const char *before = "{\n";

    json_object_foreach(object, key, value)
    {
        dfs_conf_text_add(&text, "%s  \"%s\": ", before, key);
        before = ",\n";
        if (!json_is_array(value) || json_array_size(value) == 0) {
            text_value(&text, value);
            continue;
        }
        for (size_t i = 0; i < json_array_size(value); i++) {
            dfs_conf_text_add(&text, "%s    ", i == 0 ? "[\n" : ",\n");
            text_value(&text, json_array_get(value, i));
        }
        dfs_conf_text_add(&text, "\n  ]");
    }
    dfs_conf_text_add(&text, "\n}\n");
    json_decref(object);
    return dfs_conf_text_take(&text);
}
