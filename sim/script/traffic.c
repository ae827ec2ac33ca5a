/*
 * Actions on what a host sends, logs and asks of its disk.
 *
 * Faults accept skip=N and times=N, and otherwise last until "heal". One that never applies fails the script.
 * "drop", "delay" and "sent" also know requests to etcd: etcd_read, etcd_append and so on.
 */
#include "core/wire/frame.h"
#include "core/wire/value.h"
#include "sim/script/script_internal.h"

#include <fnmatch.h>

enum rule_kind { DROP, DELAY, ALTER, GARBLE, FAIL };

struct script_rule {
    struct script_rule *next;
    const struct sim_host *host;
    enum rule_kind kind;
    const char *name; /* a pattern for messages or disk operations */
    const char *file;
    struct script_words fields;
    uint64_t skip;
    uint64_t times;
    uint64_t value; /* DELAY: the time; FAIL: the status; GARBLE: the type */
    bool has_applied;
};

static bool applies(struct script_rule *rule, const struct sim_host *host, const char *name)
{
    if (rule->host != host || rule->times == 0 || fnmatch(rule->name, name, 0) != 0)
        return false;
    if (rule->skip > 0) {
        rule->skip--;
        return false;
    }
    rule->times--;
    rule->has_applied = true;
    return true;
}

static void rewrite(struct sim_script *script, const struct script_rule *rule, const struct dfs_frame *frame,
                    uint8_t *body)
{
    const struct dfs_layout *layout = dfs_message_layout(frame->type);
    struct dfs_rd reader = dfs_rd_make(script_copy(script, (const char *)body, frame->body_bytes), frame->body_bytes);
    struct dfs_wr writer = dfs_wr_make(body, frame->body_bytes);
    char reason[DFS_WORDS_BYTES_MAX] = "its length must not change";
    union dfs_any_message value;

    if (dfs_decode(layout, &reader, &script->arena, &value) != DFS_OK)
        return;
    script_fields_set(script, layout, &value, &rule->fields);
    if (dfs_encoded_bytes(layout, &value) == frame->body_bytes &&
        dfs_message_is_valid(dfs_message_number(frame->type), &value, reason))
        dfs_encode(layout, &value, &writer);
    else
        script_fail(script, "cannot alter %s: %s", rule->name, reason);
}

/* The host's entry in `table`, which `make` creates if necessary. */
static json_t *entry_of(json_t *table, const struct sim_host *host, json_t *(*make)(void))
{
    if (json_object_get(table, sim_host_name(host)) == NULL)
        (void)json_object_set_new(table, sim_host_name(host), make());
    return json_object_get(table, sim_host_name(host));
}

void script_traffic_count(struct sim_script *script, const struct sim_host *host, const char *name)
{
    json_t *counts = entry_of(script->sent, host, json_object);

    (void)json_object_set_new(counts, name, json_integer(json_integer_value(json_object_get(counts, name)) + 1));
}

static void set_type(uint8_t *head, uint64_t type)
{
    struct dfs_wr writer = dfs_wr_make(head + 2 * sizeof(uint32_t), sizeof(uint16_t));

    dfs_wr_be(&writer, type, sizeof(uint16_t));
}

static void on_message(void *arg, const struct sim_message *message, struct sim_verdict *verdict)
{
    struct sim_script *script = arg;
    uint8_t *head = (uint8_t *)(uintptr_t)message->head; /* the network has not delivered it yet */
    struct dfs_frame frame;

    if (message->head_bytes < DFS_FRAME_HEADER_BYTES || dfs_frame_decode(head, &frame) != DFS_OK)
        return;
    const char *name = dfs_message_name(dfs_message_number(frame.type));

    script_traffic_count(script, message->from, name);
    if (dfs_message_number(frame.type) != frame.type)
        script_traffic_count(script, message->from, dfs_message_name(frame.type));
    for (struct script_rule *rule = script->rules; rule != NULL; rule = rule->next) {
        if (rule->kind == FAIL || !applies(rule, message->from, name))
            continue;
        verdict->drop |= rule->kind == DROP;
        verdict->delay += rule->kind == DELAY ? rule->value : 0;
        if (rule->kind == ALTER)
            rewrite(script, rule, &frame, head + DFS_FRAME_HEADER_BYTES);
        else if (rule->kind == GARBLE)
            set_type(head, rule->value);
    }
}

static void on_disk(void *arg, const struct sim_disk_event *event, struct sim_disk_verdict *verdict)
{
    struct sim_script *script = arg;
    const char *name = dfs_disk_verb_name(event->op->verb);

    script_traffic_count(script, event->host, name);
    for (struct script_rule *rule = script->rules; rule != NULL; rule = rule->next) {
        if (rule->kind == FAIL && fnmatch(rule->file, event->name, 0) == 0 && applies(rule, event->host, name))
            verdict->status = (enum dfs_status)rule->value;
    }
}

static void etcd_name(enum dfs_log_verb verb, char ret_name[SCRIPT_KEY_BYTES])
{
    (void)snprintf(ret_name, SCRIPT_KEY_BYTES, "etcd_%s", dfs_log_verb_name(verb));
}

static void on_etcd(void *arg, const struct sim_log_event *event, struct sim_log_verdict *verdict)
{
    struct sim_script *script = arg;
    char name[SCRIPT_KEY_BYTES];

    etcd_name(event->op->verb, name);
    script_traffic_count(script, event->host, name);
    for (struct script_rule *rule = script->rules; rule != NULL; rule = rule->next) {
        if (strncmp(rule->name, "etcd_", 5) != 0) /* "*" means all messages */
            continue;
        if (rule->kind == DROP && applies(rule, event->host, name))
            verdict->fault = SIM_LOG_LOST_THERE;
        else if (rule->kind == DELAY && applies(rule, event->host, name))
            verdict->delay += rule->value;
    }
}

static void on_trace(void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    const char *const texts[] = {trace->text, trace->text2, trace->text4, trace->name};
    struct sim_script *script = arg;
    char line[1024];

    if (trace->kind == DFS_TRACE_STATE || trace->kind == DFS_TRACE_STAY || trace->kind == DFS_TRACE_MARK)
        return;
    size_t used =
        (size_t)snprintf(line, sizeof line, "%s %s", dfs_trace_name(trace->kind), dfs_status_name(trace->status));

    for (size_t i = 0; i < SCRIPT_COUNT(texts) && used < sizeof line; i++)
        used += texts[i] != NULL ? (size_t)snprintf(line + used, sizeof line - used, " %s", texts[i]) : 0;
    (void)json_array_append_new(entry_of(script->logs, host, json_array), json_string_nocheck(line));
}

void script_traffic_begin(struct sim_script *script)
{
    const struct sim_observer observer = {.arg = script,
                                          .frame_sent = on_message,
                                          .datagram_sent = on_message,
                                          .disk_submitted = on_disk,
                                          .log_submitted = on_etcd,
                                          .trace = on_trace};

    sim_world_observe(script->run->world, &observer);
}

void script_traffic_heal(struct sim_script *script, const struct sim_host *host)
{
    for (struct script_rule *rule = script->rules; rule != NULL; rule = rule->next)
        rule->times = rule->host == host ? 0 : rule->times;
}

void script_traffic_end(struct sim_script *script)
{
    for (const struct script_rule *rule = script->rules; rule != NULL; rule = rule->next) {
        bool has_applied = false;

        /* The rules of one step for "data" share their words. */
        for (const struct script_rule *other = script->rules; other != NULL; other = other->next)
            has_applied |= other->name == rule->name && other->has_applied;
        if (!has_applied)
            script_fail(script, "a fault of %s never applied to %s", sim_host_name(rule->host), rule->name);
    }
}

static struct script_rule *add_rule(struct sim_script *script, const struct sim_host *host, enum rule_kind kind,
                                    const struct script_words *words)
{
    struct script_rule *rule = script_alloc(script, sizeof *rule);

    *rule = (struct script_rule){
        .next = script->rules,
        .host = host,
        .kind = kind,
        .name = words->at[0],
        .file = script_option(words, "file", "*"),
        .skip = script_number(script, script_option(words, "skip", "0")),
        .times = script_number(script, script_option(words, "times", kind == ALTER || kind == GARBLE ? "1" : "-1"))};
    script->rules = rule;
    return rule;
}

/* drop MESSAGE: on a stream, this breaks the connection. */
static void drop(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    (void)add_rule(script, host, DROP, words);
}

/* delay MESSAGE TIME */
static void delay(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    add_rule(script, host, DELAY, words)->value = script_number(script, words->at[1]);
}

/* alter MESSAGE FIELD=VALUE...: once by default, as a faulty or incompatible program would send it. */
static void alter(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    struct script_words *fields = &add_rule(script, host, ALTER, words)->fields;

    for (size_t i = 1; i < words->count; i++) {
        if (strncmp(words->at[i], "skip=", 5) != 0 && strncmp(words->at[i], "times=", 6) != 0)
            fields->at[fields->count++] = words->at[i];
    }
}

/* garble MESSAGE [type=MESSAGE]: once by default, it gets that type, or an unknown one. */
static void garble(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    const char *name = script_option(words, "type", "");
    uint32_t type = UINT16_MAX;

    if (name[0] != '\0' && !dfs_message_find(name, &type))
        script_fail(script, "unknown message \"%s\"", name);
    add_rule(script, host, GARBLE, words)->value = type;
}

/* fail DISK_OPERATION [file=PATTERN] [with=STATUS] */
static void fail(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    add_rule(script, host, FAIL, words)->value =
        script_number(script, script_option(words, "with", "IO")) % DFS_STATUS_COUNT;
}

/*
 * sent: counts messages, disk operations and a mount's INVALIDATE by name, and all messages, since the last one.
 * An extended message, such as PUT_OPEN_2, also counts under its base name.
 */
static void sent(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    json_t *counts = entry_of(script->sent, host, json_object);

    (void)words;
    for (uint32_t i = 0; i < (uint32_t)DFS_TYPE_END + DFS_DISK_VERB_COUNT; i++) {
        const char *name =
            i < DFS_TYPE_END ? dfs_message_name(i) : dfs_disk_verb_name((enum dfs_disk_verb)(i - DFS_TYPE_END));
        const uint64_t number = (uint64_t)json_integer_value(json_object_get(counts, name));

        script_add_number(script->result, name, number);
        script_add_number(script->result, "all", i < DFS_TYPE_END && dfs_message_number(i) == i ? number : 0);
    }
    script_add_number(script->result, "INVALIDATE",
                      (uint64_t)json_integer_value(json_object_get(counts, "INVALIDATE")));
    for (enum dfs_log_verb verb = 0; verb < DFS_LOG_VERB_COUNT; verb++) {
        char name[SCRIPT_KEY_BYTES];

        etcd_name(verb, name);
        script_add_number(script->result, name, (uint64_t)json_integer_value(json_object_get(counts, name)));
    }
    (void)json_object_clear(counts);
}

/* log PATTERN -> count: consumes the lines "KIND STATUS TEXT" that contain it. NOT_FOUND: there is none. */
static void search_log(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    json_t *lines = entry_of(script->logs, host, json_array);
    const size_t before = json_array_size(lines);
    char pattern[SCRIPT_KEY_BYTES];

    (void)snprintf(pattern, sizeof pattern, "*%s*", words->at[0]);
    for (size_t i = before; i-- > 0;) {
        if (fnmatch(pattern, json_string_value(json_array_get(lines, i)), 0) == 0)
            (void)json_array_remove(lines, i);
    }
    script_add_number(script->result, "count", before - json_array_size(lines));
    if (before == json_array_size(lines)) {
        script_put(script->result, "status", "NOT_FOUND");
        script_put(script->result, "words", json_string_value(json_array_get(lines, before - 1)));
    }
}

const struct script_action script_traffic_actions[] = {
    {"drop", 1, SCRIPT_NODE, drop},      {"delay", 2, SCRIPT_NODE, delay},
    {"alter", 2, SCRIPT_NODE, alter},    {"garble", 1, SCRIPT_NODE, garble},
    {"fail", 1, SCRIPT_DISK, fail},      {"sent", 0, SCRIPT_NODE, sent},
    {"log", 1, SCRIPT_NODE, search_log}, {0},
};
