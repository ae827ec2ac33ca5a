/* "s3": {"steps": [...]}: single requests at chosen times. */
#include "sim/scenario/scenario_s3.h"

#include "core/base/assert.h"
#include "core/base/list.h"

#include <string.h>

#define AT(member) offsetof(struct sim_s3_step, member)
#define SEEN(member) DFS_KEY_SEEN_AT(struct sim_s3_step, member)

/* The bucket is created before this time. */
#define FIRST_STEP_NS (500 * SIM_MS)
#define PERIOD_MAX_NS (INT64_C(36500) * 86400000 * SIM_MS)
#define REPETITIONS_MAX 10000
#define STATUS_MIN 200
#define STATUS_MAX 599

#define STATUS_SCHEMA "{\"type\":\"integer\",\"minimum\":200,\"maximum\":599}"

static enum dfs_status add_status(struct dfs_key_reader *reader, const struct dfs_json_node *node,
                                  struct sim_s3_statuses *statuses)
{
    const json_int_t status = json_integer_value(node->value);

    if (status < STATUS_MIN || status > STATUS_MAX)
        return dfs_key_refuse(reader, node, "expected an HTTP status such as 403, a list of them, or \"any\"; found %s",
                              dfs_json_described(node->value).text);
    if (statuses->count == SIM_S3_STATUSES_MAX)
        return dfs_key_refuse(reader, node, "a step can list at most %d statuses", SIM_S3_STATUSES_MAX);
    statuses->at[statuses->count++] = (uint16_t)status;
    return DFS_OK;
}

static enum dfs_status statuses_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                     const struct dfs_json_node *node, void *field)
{
    struct sim_s3_statuses *statuses = field;
    enum dfs_status status = DFS_OK;

    (void)row;
    statuses->allows_any = json_is_string(node->value) && strcmp(json_string_value(node->value), "any") == 0;
    if (statuses->allows_any)
        return DFS_OK;
    if (json_array_size(node->value) == 0)
        return add_status(reader, node, statuses);
    for (const struct dfs_json_node *at = dfs_json_first(reader->doc, node); at != NULL && status == DFS_OK;
         at = dfs_json_next(reader->doc, at))
        status = add_status(reader, at, statuses);
    return status;
}

#define TEXT_ROW(word, member, ...) \
    {.name = (word), \
     .type = DFS_KEY_TEXT, \
     .flags = DFS_KEY_FIXED, \
     .offset = AT(member), \
     .size = sizeof((struct sim_s3_step){}.member), \
     .min = 1, \
     __VA_ARGS__}

/* The first rows are the verbs, in their order. */
static const struct dfs_conf_key rows[] = {
    TEXT_ROW("put", key, .group = 1, .help = "Stores a new version of the object with this key."),
    TEXT_ROW("get", key, .group = 1, .help = "Reads this object, and compares it with the bytes that were stored."),
    TEXT_ROW("head", key, .group = 1, .help = "Reads the headers of this object, and checks its length and ETag."),
    TEXT_ROW("delete", key, .group = 1,
             .help = "Adds a delete marker to this key or, with `version`, deletes that version permanently."),
    TEXT_ROW("lock", key, .group = 1, .help = "Changes the `retention` or the `legal_hold` of this object."),
    {.name = "at",
     .type = DFS_KEY_DURATION,
     .flags = DFS_KEY_REQUIRED,
     .offset = AT(at_ns),
     .help = "When the request is sent: at 500ms or later, because the bucket is created first."},
    SIM_REPEAT_ROWS(struct sim_s3_step),
    {.name = "gateway",
     .type = DFS_KEY_CHOICE,
     .offset = AT(gateway),
     .words = "g1|g2|g3|g4",
     .default_text = "g1",
     .help = "The gateway that receives the request."},
    TEXT_ROW("id", id, .help = "The step's name, by which later steps refer to the version that it has created."),
    TEXT_ROW("version", version,
             .help = "The `id` of the earlier step that created the version or delete marker (default: the latest "
                     "version). If that step repeats, this is the last one that it has created."),
    {.name = "size",
     .type = DFS_KEY_SIZE,
     .offset = AT(size_bytes),
     .seen = SEEN(size_seen),
     .max = SIM_S3_SIZE_MAX,
     .help = "With `put`: the size of the object (default: the `size` of `s3`)."},
    {.name = "retention",
     .type = DFS_KEY_CHOICE,
     .offset = AT(retention),
     .seen = SEEN(retention_seen),
     .words = "none|governance|compliance",
     .help = "With `put` or `lock`: the mode of the retention. Compliance requires the setting `retention_max`."},
    {.name = "for",
     .type = DFS_KEY_DURATION,
     .offset = AT(for_ns),
     .min = 1000 * SIM_MS,
     .max = PERIOD_MAX_NS,
     .help = "The period of the `retention`, from the time of the request. Its end is rounded down to a second."},
    {.name = "legal_hold",
     .type = DFS_KEY_FLAG,
     .offset = AT(legal_hold),
     .seen = SEEN(legal_hold_seen),
     .help = "With `put` or `lock`: places a legal hold, or removes it."},
    {.name = "bypass",
     .type = DFS_KEY_FLAG,
     .offset = AT(bypass),
     .help = "Bypasses a governance retention, to delete a `version` or to change its `retention`."},
    {.name = "status",
     .type = DFS_KEY_CUSTOM,
     .flags = DFS_KEY_FIXED,
     .offset = AT(statuses),
     .read = statuses_read,
     .words = "an HTTP status, a list of them, or \"any\"",
     .schema = "{\"anyOf\":[" STATUS_SCHEMA ",{\"type\":\"array\",\"minItems\":1,\"items\":" STATUS_SCHEMA
               "},{\"const\":\"any\"}]}",
     .help = "The expected status (default: success). With \"any\", the request may also get no response."},
};
static_assert(SIM_GATEWAYS_MAX == 4, "the key \"gateway\" must name each gateway");

const char *sim_s3_step_verb(const struct sim_s3_step *step)
{
    return rows[step->verb].name;
}

/* One step --------------------------------------------------------------------------------------------------------- */

/* Refuses the keys that would have no effect on the request. */
static enum dfs_status check_keys(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                  const struct sim_s3_step *step)
{
    const bool puts = step->verb == SIM_S3_STEP_PUT;
    const bool locks = step->verb == SIM_S3_STEP_LOCK;
    const bool deletes_version = step->verb == SIM_S3_STEP_DELETE && step->version[0] != '\0';
    const struct {
        const char *key;
        bool is_valid;
        const char *advice;
    } rules[] = {
        {"size", puts, "requires \"put\""},
        {"version", !puts, "is not valid with \"put\", which creates a version; name that with \"id\""},
        {"retention", puts || locks, "requires \"put\" or \"lock\""},
        {"legal_hold", puts || locks, "requires \"put\" or \"lock\""},
        {"for", step->retention != SIM_S3_RETENTION_NONE, "requires the \"retention\" governance or compliance"},
        {"bypass", deletes_version || (locks && step->retention_seen),
         "requires \"delete\" with \"version\", or \"lock\" with \"retention\""},
    };

    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        const struct dfs_json_node *node = dfs_json_get(reader->doc, object, rules[i].key);

        if (node != NULL && !rules[i].is_valid)
            return dfs_json_refuse_key(reader->doc, node, reader->error, "%s", rules[i].advice);
    }
    if (step->retention != SIM_S3_RETENTION_NONE && step->for_ns == 0)
        return dfs_key_refuse(reader, object, "a \"retention\" needs a period, such as \"for\": \"1h\"");
    if (locks && step->retention_seen == step->legal_hold_seen)
        return dfs_key_refuse(reader, object, "\"lock\" needs either \"retention\" or \"legal_hold\"");
    return DFS_OK;
}

static enum dfs_status check_step(struct dfs_key_reader *reader, const struct dfs_json_node *object, void *base)
{
    struct sim_s3_step *step = base;
    const struct dfs_json_node *key;

    step->line = object->line;
    while ((key = dfs_json_get(reader->doc, object, sim_s3_step_verb(step))) == NULL) {
        DFS_ASSERT(step->verb < SIM_S3_STEP_LOCK);
        step->verb++;
    }
    if (step->key[strlen(step->key) - 1] == '/')
        return dfs_key_refuse(reader, key, "a key that ends in \"/\" has no versions; remove the slash");
    if (strchr(step->key, '{') != NULL || strchr(step->id, '{') != NULL)
        return dfs_key_refuse(reader, object, "S3 steps have no placeholders; a repeated \"put\" adds versions");
    if (step->at_ns < FIRST_STEP_NS)
        return dfs_key_refuse(reader, dfs_json_get(reader->doc, object, "at"),
                              "must be at least 500ms, because the bucket is created first");
    const enum dfs_status status = check_keys(reader, object, step);

    if (status != DFS_OK)
        return status;
    return sim_repeat_check(reader, object, step->at_ns, &step->repeat, "the period of a retention is \"for\"");
}

static const struct dfs_key_synonym synonyms[] = {
    {"time", "at"},     {"when", "at"},       {"every", "repeat"},    {"name", "id"},        {"client", "gateway"},
    {"is", "status"},   {"expect", "status"}, {"remove", "delete"},   {"mode", "retention"}, {"period", "for"},
    {"retain", "lock"}, {"of", "version"},    {"hold", "legal_hold"}, {NULL, NULL},
};

static const struct dfs_keytable step_table = {.name = "s3_step",
                                               SIM_ROWS(rows),
                                               .check = check_step,
                                               .synonyms = synonyms,
                                               .help = "One S3 request, and its expected status."};

const struct dfs_conf_key sim_s3_step_item = {
    .name = "step", .type = DFS_KEY_OBJECT, .flags = DFS_KEY_FIXED, .table = &step_table};

void *sim_s3_steps_grow(struct dfs_key_reader *reader, void *field, size_t index)
{
    struct sim_s3_words *words = dfs_container_of(field, struct sim_s3_words, steps);

    (void)reader;
    if (index >= SIM_S3_STEPS_MAX)
        return NULL;
    words->steps_count = index + 1;
    words->steps[index] = (struct sim_s3_step){};
    return &words->steps[index];
}

/* All steps -------------------------------------------------------------------------------------------------------- */

const struct sim_s3_step *sim_s3_step_find(const struct sim_s3_words *words, const char *id)
{
    for (size_t i = 0; i < words->steps_count && id[0] != '\0'; i++) {
        if (strcmp(words->steps[i].id, id) == 0)
            return &words->steps[i];
    }
    return NULL;
}

uint64_t sim_s3_step_times(const struct sim_s3_step *step, int64_t duration_ns)
{
    int64_t last_ns = duration_ns - 1;

    if (step->repeat.until_seen && step->repeat.until_ns < last_ns)
        last_ns = step->repeat.until_ns;
    if (step->repeat.every_ns == 0 || last_ns < step->at_ns)
        return 1;
    return 1 + (uint64_t)((last_ns - step->at_ns) / step->repeat.every_ns);
}

static bool is_stored(const struct sim_s3_words *words, const char *key)
{
    for (size_t i = 0; i < words->steps_count; i++) {
        if (words->steps[i].verb == SIM_S3_STEP_PUT && strcmp(words->steps[i].key, key) == 0)
            return true;
    }
    return false;
}

static enum dfs_status check_version(struct dfs_key_reader *reader, const struct dfs_json_node *node,
                                     const struct sim_s3_words *words, const struct sim_s3_step *step)
{
    const struct sim_s3_step *creator = sim_s3_step_find(words, step->version);

    if (creator == NULL)
        return dfs_key_refuse(reader, node, "no S3 step has the \"id\" \"%s\"", dfs_quote_text(step->version).text);
    if (!sim_s3_step_creates(creator))
        return dfs_key_refuse(reader, node,
                              "the step on line %u creates no version; name a \"put\", or a \"delete\" without "
                              "\"version\"",
                              creator->line);
    if (creator->at_ns >= step->at_ns)
        return dfs_key_refuse(reader, node, "the step on line %u creates this version too late; choose a later \"at\"",
                              creator->line);
    if (strcmp(creator->key, step->key) != 0)
        return dfs_key_refuse(reader, node, "the step on line %u creates a version of another key; use \"%s\"",
                              creator->line, dfs_quote_text(creator->key).text);
    return DFS_OK;
}

static enum dfs_status check_in_scenario(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                         const struct sim_scenario *scenario, const struct sim_s3_step *step)
{
    const struct sim_s3_words *words = &scenario->s3;
    const struct sim_s3_step *namesake = sim_s3_step_find(words, step->id);
    const struct dfs_json_doc *doc = reader->doc;

    if (step->at_ns >= scenario->duration_ns)
        return dfs_key_refuse(reader, dfs_json_get(doc, object, "at"), SIM_S3_TOO_LATE);
    if (step->repeat.until_ns > scenario->duration_ns)
        return dfs_key_refuse(reader, dfs_json_get(doc, object, "until"), SIM_S3_TOO_LATE);
    const uint64_t times = sim_s3_step_times(step, scenario->duration_ns);

    if (step->repeat.every_ns > 0 && times == 1)
        return dfs_key_refuse(reader, dfs_json_get(doc, object, "repeat"),
                              "leaves no time for a second request; shorten it, or raise \"until\" or \"duration\"");
    if (times > REPETITIONS_MAX)
        return dfs_key_refuse(reader, dfs_json_get(doc, object, "repeat"), "generates %llu requests; the limit is %d",
                              (unsigned long long)times, REPETITIONS_MAX);
    if (step->gateway >= words->gateways)
        return dfs_key_refuse(reader, dfs_json_get(doc, object, "gateway"), "g%d does not exist; raise \"gateways\"",
                              step->gateway + 1);
    if (namesake != NULL && namesake != step)
        return dfs_key_refuse(reader, dfs_json_get(doc, object, "id"), "duplicates the id of the step on line %u",
                              namesake->line);
    if (!is_stored(words, step->key))
        return dfs_key_refuse(reader, dfs_json_get(doc, object, sim_s3_step_verb(step)),
                              "no S3 step stores this key; add one with \"put\"");
    if (step->version[0] == '\0')
        return DFS_OK;
    return check_version(reader, dfs_json_get(doc, object, "version"), words, step);
}

enum dfs_status sim_s3_steps_check(struct dfs_key_reader *reader, const struct dfs_json_node *list,
                                   const struct sim_scenario *scenario)
{
    const struct dfs_json_node *node = dfs_json_first(reader->doc, list);
    enum dfs_status status = DFS_OK;

    for (size_t i = 0; i < scenario->s3.steps_count && status == DFS_OK; i++, node = dfs_json_next(reader->doc, node))
        status = check_in_scenario(reader, node, scenario, &scenario->s3.steps[i]);
    return status;
}

/* Writing ---------------------------------------------------------------------------------------------------------- */

static json_t *statuses_json(const struct sim_s3_statuses *statuses)
{
    if (statuses->allows_any)
        return json_string("any");
    json_t *list = json_array();

    for (uint32_t i = 0; i < statuses->count; i++)
        (void)json_array_append_new(list, json_integer(statuses->at[i]));
    return list;
}

json_t *sim_s3_step_json(const struct sim_s3_step *step)
{
    json_t *object = json_object();

    for (const struct dfs_conf_key *row = rows; row < rows + step_table.count; row++) {
        const char *field = (const char *)step + row->offset;
        const bool is_seen = row->seen != 0 && *((const bool *)step + row->seen - 1);

        if (row->group != 0 && row != &rows[step->verb])
            continue;
        if (row->type == DFS_KEY_TEXT && field[0] != '\0')
            (void)json_object_set_new(object, row->name, json_string(field));
        else if (dfs_key_is_number(row) && (is_seen || dfs_key_get(row, step) != 0))
            (void)json_object_update_new(object,
                                         dfs_keytable_export(&(struct dfs_keytable){.rows = row, .count = 1}, step));
    }
    if (step->statuses.allows_any || step->statuses.count > 0)
        (void)json_object_set_new(object, "status", statuses_json(&step->statuses));
    return object;
}
