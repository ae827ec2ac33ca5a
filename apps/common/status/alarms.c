#include "apps/common/status/alarms.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/meta/admin/checks.h"

#include <string.h>

#define ALARMS_MAX 256
#define END_MAX_NS (3600 * DFS_SECONDS)
/* A problem that returns within this time has relapsed. */
#define REMEMBER_NS (2 * END_MAX_NS)
/* A problem of this age joins a message that is sent anyway, so that a cause comes with its effects. */
#define JOIN_NS (DFS_ALARM_BEGIN_NS / 3)

struct alarm {
    json_t *key;
    json_t *told;             /* its name and text as they were sent; nullptr: it was not sent, or has ended */
    dfs_duration_ns end_ns;   /* of rule 2 */
    uint64_t epoch;           /* of the last leader that has found it */
    dfs_time_ns shown_since;  /* of rule 1 */
    dfs_time_ns shown_at;     /* 0: never */
    dfs_time_ns passes_since; /* 0: its check fails */
};

struct dfs_alarms {
    struct alarm at[ALARMS_MAX];
    size_t count;
    json_t *shown; /* the problems of the last status, by key */
    uint64_t epoch;
};

struct dfs_alarms *dfs_alarms_new(void)
{
    return dfs_alloc_zero(sizeof(struct dfs_alarms));
}

static void drop(struct dfs_alarms *alarms, size_t index)
{
    json_decref(alarms->at[index].key);
    json_decref(alarms->at[index].told);
    alarms->at[index] = alarms->at[--alarms->count];
}

void dfs_alarms_free(struct dfs_alarms *alarms)
{
    while (alarms->count > 0)
        drop(alarms, 0);
    json_decref(alarms->shown);
    dfs_free(alarms);
}

static const char *text_of(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));

    return text != nullptr ? text : "";
}

/* alarms->count: there is none. */
static size_t find(const struct dfs_alarms *alarms, const char *key)
{
    size_t i = 0;

    while (i < alarms->count && strcmp(json_string_value(alarms->at[i].key), key) != 0)
        i++;
    return i;
}

/* A full table forgets a past problem. nullptr: it has none. */
static struct alarm *find_or_add(struct dfs_alarms *alarms, const char *key)
{
    const size_t index = find(alarms, key);

    if (index < alarms->count)
        return &alarms->at[index];
    for (size_t i = 0; i < alarms->count && alarms->count == ALARMS_MAX; i++)
        if (alarms->at[i].told == nullptr && alarms->at[i].passes_since != 0)
            drop(alarms, i);
    if (alarms->count == ALARMS_MAX)
        return nullptr;
    alarms->at[alarms->count] = (struct alarm){.key = json_string(key), .end_ns = DFS_ALARM_END_NS};
    return &alarms->at[alarms->count++];
}

/* Keys ------------------------------------------------------------------------------------------------------------- */

/* Texts have changing figures, so they are no part of a key. */
static void add_keyed(json_t *keyed, json_t *problem)
{
    const char *node = text_of(problem, "node");
    json_auto_t *key =
        json_sprintf("%s/%s", text_of(problem, "name"), node[0] != '\0' ? node : text_of(problem, "subject"));

    if (json_object_get(keyed, json_string_value(key)) == nullptr)
        (void)json_object_set(keyed, json_string_value(key), problem);
}

/* The status has one problem for all hosts that are down, but each begins and ends by itself. */
static void add_hosts(json_t *keyed, json_t *health, json_t *problem)
{
    json_t *hosts = json_object_get(health, "hosts_down");

    for (size_t i = 0; i < json_array_size(hosts); i++) {
        const char *host = json_string_value(json_array_get(hosts, i));
        json_auto_t *one =
            json_pack("{s:s, s:s, s:s+, s:s, s:s}", "name", "HOST_DOWN", "subject", host, "text", host,
                      " is down or cut off", "remedy", text_of(problem, "remedy"), "severity", "warning");

        add_keyed(keyed, one);
    }
}

static json_t *by_key(json_t *health, const char *list)
{
    json_t *problems = json_object_get(health, list);
    json_t *keyed = json_object();

    for (size_t i = 0; i < json_array_size(problems); i++) {
        json_t *problem = json_array_get(problems, i);

        if (strcmp(text_of(problem, "name"), "HOST_DOWN") == 0)
            add_hosts(keyed, health, problem);
        else if (strcmp(text_of(problem, "name"), "WEBHOOK_FAILED") != 0) /* it is over when a message arrives */
            add_keyed(keyed, problem);
    }
    return keyed;
}

/* Decisions -------------------------------------------------------------------------------------------------------- */

static bool is_incomplete(json_t *health)
{
    return json_is_null(json_object_get(health, "under")) ||
           json_array_size(json_object_get(health, "checks")) >= META_CHECKS_SHOWN_MAX;
}

static void note_shown(struct alarm *alarm, dfs_time_ns now)
{
    if (alarm->shown_at == 0 || now - alarm->shown_at >= DFS_ALARM_END_NS)
        alarm->shown_since = now;
    alarm->shown_at = now;
}

void dfs_alarms_observe(struct dfs_alarms *alarms, json_t *health, dfs_time_ns now)
{
    /* A check that HOST_DOWN hides has not ended. */
    json_auto_t *failing = by_key(health, "checks");
    const char *key;
    json_t *problem;

    DFS_ASSERT(now != 0);
    add_hosts(failing, health, nullptr);
    json_decref(alarms->shown);
    alarms->shown = by_key(health, "problems");
    alarms->epoch = (uint64_t)json_integer_value(json_object_get(health, "epoch"));
    json_object_foreach(alarms->shown, key, problem)
    {
        struct alarm *alarm = find_or_add(alarms, key);

        if (alarm != nullptr)
            note_shown(alarm, now);
    }
    for (size_t i = alarms->count; i-- > 0;) {
        struct alarm *alarm = &alarms->at[i];

        if (json_object_get(failing, json_string_value(alarm->key)) != nullptr) {
            alarm->passes_since = 0;
            alarm->epoch = alarms->epoch;
        } else if (alarm->passes_since == 0 || is_incomplete(health)) {
            alarm->passes_since = now;
        } else if (alarm->told == nullptr && now - alarm->passes_since >= REMEMBER_NS) {
            drop(alarms, i);
        }
    }
}

static json_t *with_key(json_t *problem, json_t *key)
{
    json_t *copy = json_copy(problem);

    (void)json_object_set(copy, "key", key);
    return copy;
}

/* The problems that have not been sent, and are at least so old. */
static json_t *untold(const struct dfs_alarms *alarms, dfs_duration_ns age_ns, dfs_time_ns now)
{
    json_t *problems = json_array();
    const char *key;
    json_t *problem;

    json_object_foreach(alarms->shown, key, problem)
    {
        const size_t i = find(alarms, key);

        if (i < alarms->count && alarms->at[i].told == nullptr && now - alarms->at[i].shown_since >= age_ns)
            (void)json_array_append_new(problems, with_key(problem, alarms->at[i].key));
    }
    return problems;
}

static bool has_ended(const struct dfs_alarms *alarms, const struct alarm *alarm, dfs_time_ns now)
{
    dfs_duration_ns wait_ns = alarm->end_ns;

    if (alarm->epoch != alarms->epoch)
        wait_ns = dfs_time_max(wait_ns, DFS_ALARM_NEW_LEADER_NS);
    return alarm->told != nullptr && alarm->passes_since != 0 && now - alarm->passes_since >= wait_ns;
}

json_t *dfs_alarms_news(const struct dfs_alarms *alarms, dfs_time_ns now)
{
    json_auto_t *due = untold(alarms, DFS_ALARM_BEGIN_NS, now);
    json_t *ended = json_array();

    for (const struct alarm *alarm = alarms->at; alarm < alarms->at + alarms->count; alarm++)
        if (has_ended(alarms, alarm, now))
            (void)json_array_append_new(ended, with_key(alarm->told, alarm->key));
    return json_pack("{s:o, s:o}", "began", json_array_size(due) > 0 ? untold(alarms, JOIN_NS, now) : json_array(),
                     "ended", ended);
}

static void set_told(struct alarm *alarm, json_t *problem)
{
    json_decref(alarm->told);
    alarm->told = nullptr;
    if (problem != nullptr)
        alarm->told = json_pack("{s:s, s:s}", "name", text_of(problem, "name"), "text", text_of(problem, "text"));
}

static struct alarm *alarm_of(struct dfs_alarms *alarms, json_t *problems, size_t index)
{
    const size_t i = find(alarms, text_of(json_array_get(problems, index), "key"));

    DFS_ASSERT(i < alarms->count);
    return &alarms->at[i];
}

void dfs_alarms_note_sent(struct dfs_alarms *alarms, json_t *news)
{
    json_t *began = json_object_get(news, "began");
    json_t *ended = json_object_get(news, "ended");

    for (size_t i = 0; i < json_array_size(began); i++)
        set_told(alarm_of(alarms, began, i), json_array_get(began, i));
    for (size_t i = 0; i < json_array_size(ended); i++) {
        struct alarm *alarm = alarm_of(alarms, ended, i);

        set_told(alarm, nullptr);
        alarm->end_ns = dfs_time_min(4 * alarm->end_ns, END_MAX_NS);
    }
}

json_t *dfs_alarms_told(const struct dfs_alarms *alarms)
{
    json_t *told = json_object();

    for (const struct alarm *alarm = alarms->at; alarm < alarms->at + alarms->count; alarm++)
        if (alarm->told != nullptr)
            (void)json_object_set(told, json_string_value(alarm->key), alarm->told);
    return told;
}

void dfs_alarms_adopt(struct dfs_alarms *alarms, json_t *told)
{
    const char *key;
    json_t *problem;

    for (size_t i = 0; i < alarms->count; i++)
        set_told(&alarms->at[i], nullptr);
    json_object_foreach(told, key, problem)
    {
        struct alarm *alarm = find_or_add(alarms, key);

        if (alarm == nullptr)
            continue;
        set_told(alarm, problem);
        alarm->passes_since = 0; /* another sender may have seen it fail since */
    }
}
