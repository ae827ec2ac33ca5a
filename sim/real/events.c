#include "sim/real/events.h"

#include "core/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static enum sim_event kind_of(const char *name)
{
    unsigned kind = 0;

    while (name != NULL && kind < SIM_EVENT_COUNT && strcmp(name, sim_event_name((enum sim_event)kind)) != 0)
        kind++;
    return name == NULL ? SIM_EVENT_COUNT : (enum sim_event)kind;
}

static uint32_t data_of(const struct sim_real_daemons *daemons, const char *node)
{
    for (uint32_t i = 2; node != NULL && i < daemons->count; i++) {
        if (strcmp(node, daemons->list[i].node) == 0)
            return i - 2;
    }
    return UINT32_MAX;
}

static void event_add(struct sim_real_events *events, enum sim_event kind, uint32_t data)
{
    events->list = dfs_realloc_array(events->list, events->count + 1, sizeof *events->list);
    events->list[events->count++] = (struct sim_real_event){kind, data, sim_real_now(events->daemons->site)};
}

static bool has_text(const json_t *event, const char *key, const char *wanted)
{
    const char *text = json_string_value(json_object_get(event, key));

    return text != NULL && strcmp(text, wanted) == 0;
}

/* Updates `leader` and returns true if the event shows that this daemon has begun to serve as the newest leader. */
static bool take_leader(struct sim_real_events *events, uint32_t number, const json_t *event)
{
    const int64_t at_ns = json_integer_value(json_object_get(event, "mono_ns"));

    if (events->daemons->scenario->cluster.metadata == 1 || !has_text(event, "machine", "meta") ||
        !has_text(event, "from", "FOLLOWING") || !has_text(event, "to", "SERVING") || at_ns < events->leader_since_ns)
        return false;
    events->leader = number;
    events->leader_since_ns = at_ns;
    return true;
}

static void term_end(struct sim_real_events *events)
{
    json_t *last = json_array_get(events->leaders, json_array_size(events->leaders) - 1);

    if (json_is_null(json_object_get(last, "to_ms")))
        (void)json_object_set_new(last, "to_ms",
                                  json_integer((json_int_t)(sim_real_now(events->daemons->site) / DFS_MILLISECONDS)));
}

static void term_begin(struct sim_real_events *events, dfs_time_ns at)
{
    (void)json_array_append_new(events->leaders,
                                json_pack("{s:s, s:I, s:n}", "host", events->daemons->list[events->leader].name,
                                          "from_ms", (json_int_t)(at / DFS_MILLISECONDS), "to_ms"));
}

static void take_event(struct sim_real_events *events, uint32_t number, const json_t *event)
{
    const uint32_t former_leader = events->leader;
    const enum sim_event kind = kind_of(json_string_value(json_object_get(event, "event")));
    const uint32_t data = data_of(events->daemons, json_string_value(json_object_get(event, "node")));
    const dfs_time_ns now = sim_real_now(events->daemons->site);

    if (kind == SIM_EVENT_REPAIR_DONE && json_object_get(event, "status") == NULL) {
        if (events->copies++ == 0)
            events->copies_first = now;
        events->copies_bytes += (uint64_t)json_integer_value(json_object_get(event, "a"));
        events->copies_last = now;
        if (json_object_get(event, "b") == NULL)
            events->repairs_last = now;
    }
    if (kind == SIM_EVENT_EVICTED && data != UINT32_MAX)
        (void)json_array_append_new(events->evictions,
                                    json_pack("{s:s, s:I}", "host", events->daemons->list[data + 2].name, "at_ms",
                                              (json_int_t)(now / DFS_MILLISECONDS)));
    if (kind != SIM_EVENT_COUNT)
        event_add(events, kind, data);
    if (!take_leader(events, number, event))
        return;
    term_end(events);
    term_begin(events, now);
    if (events->leader != former_leader)
        event_add(events, SIM_EVENT_FAILOVER, UINT32_MAX);
}

/* `skip`: the events are not counted. A line that is not complete yet is read the next time. */
static void read_log(struct sim_real_events *events, uint32_t number, bool skip)
{
    char path[SIM_REAL_PATH_BYTES];
    char *line = NULL;
    size_t room = 0;
    ssize_t count;

    sim_real_path(events->daemons->site, path, "cluster/%s.events", events->daemons->list[number].name);
    FILE *file = fopen(path, "r");

    if (file == NULL)
        return;
    if (fseek(file, events->read_bytes[number], SEEK_SET) == 0) {
        while ((count = getline(&line, &room, file)) > 0 && line[count - 1] == '\n') {
            json_t *event = json_loadb(line, (size_t)count, 0, NULL);

            events->read_bytes[number] += count;
            if (skip)
                (void)take_leader(events, number, event);
            else
                take_event(events, number, event);
            json_decref(event);
        }
    }
    free(line);
    (void)fclose(file);
}

void sim_real_events_init(struct sim_real_events *events, const struct sim_real_daemons *daemons)
{
    *events =
        (struct sim_real_events){.daemons = daemons, .evictions = json_array(), .leaders = json_array(), .leader = 1};
    events->read_bytes = dfs_alloc_zero(daemons->count * sizeof *events->read_bytes);
    for (uint32_t i = 0; i < daemons->count; i++)
        read_log(events, i, true);
    if (daemons->scenario->cluster.metadata > 1)
        term_begin(events, 0);
}

void sim_real_events_close(struct sim_real_events *events)
{
    dfs_free(events->read_bytes);
    dfs_free(events->list);
    json_decref(events->evictions);
    json_decref(events->leaders);
}

void sim_real_events_read(struct sim_real_events *events)
{
    for (uint32_t i = 0; i < events->daemons->count; i++)
        read_log(events, i, false);
    if (!events->daemons->list[events->leader].up)
        term_end(events);
}

uint64_t sim_real_events_count(const struct sim_real_events *events, enum sim_event kind, dfs_time_ns from,
                               dfs_time_ns to)
{
    uint64_t count = 0;

    for (size_t i = 0; i < events->count; i++)
        count += events->list[i].kind == kind && events->list[i].at >= from && events->list[i].at <= to;
    return count;
}

bool sim_real_events_within(const struct sim_real_events *events, enum sim_event kind, uint32_t data, dfs_time_ns from,
                            dfs_time_ns to)
{
    for (size_t i = 0; i < events->count; i++) {
        const struct sim_real_event *event = &events->list[i];

        if (event->kind == kind && event->data == data && event->at >= from && event->at <= to)
            return true;
    }
    return false;
}
