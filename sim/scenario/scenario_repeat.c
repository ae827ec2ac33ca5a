/*
 * Steps of several clients and repeated steps and faults. They become single ones as soon as the file is read, so
 * nothing else has to know about them.
 */
#include "sim/scenario/scenario_internal.h"

#include "core/base/hash.h"
#include "core/base/map.h"
#include "core/base/mem.h"

#include <stdio.h>
#include <string.h>

/* How often it happens from `at_ns` on: until `until_ns`, and always before the end of the scenario; at least once. */
static uint64_t times_of(const struct sim_scenario *scenario, int64_t at_ns, const struct sim_repeat *repeat)
{
    const int64_t end_ns = scenario->duration_ns - 1;
    const int64_t last_ns = repeat->until_seen && repeat->until_ns < end_ns ? repeat->until_ns : end_ns;

    return repeat->every_ns == 0 || last_ns < at_ns ? 1 : 1 + (uint64_t)((last_ns - at_ns) / repeat->every_ns);
}

enum dfs_status sim_repeat_check(struct dfs_key_reader *reader, const struct dfs_json_node *object, int64_t at_ns,
                                 const struct sim_repeat *repeat, const char *end_key)
{
    const struct dfs_json_node *until = dfs_json_get(reader->doc, object, "until");

    if (repeat->until_seen && repeat->every_ns == 0)
        return dfs_json_refuse_key(reader->doc, until, reader->error, "requires \"repeat\"; %s", end_key);
    if (repeat->until_seen && repeat->until_ns < at_ns)
        return dfs_json_refuse_key(reader->doc, until, reader->error, "must not be before \"at\"");
    return DFS_OK;
}

static enum dfs_status refuse_many(struct dfs_key_reader *reader, const struct dfs_json_node *node, uint64_t count)
{
    return dfs_key_refuse(reader, node, "generates %llu steps or faults; the limit is %d", (unsigned long long)count,
                          SIM_ENTRIES_MAX);
}

/* Names ------------------------------------------------------------------------------------------------------------ */

#define NUMBER_WORD "{n}"
#define CLIENT_WORD "{client}"

struct names {
    uint64_t number; /* from 1 */
    uint32_t client; /* from 0 */
};

/* Refuses other words in braces, where they would make one path of many. */
static enum dfs_status check_words(struct dfs_key_reader *reader, const struct dfs_json_node *node, const char *text)
{
    for (const char *at = strchr(text, '{'); at != NULL; at = strchr(at + 1, '{')) {
        const char *end = strchr(at, '}');

        if (end != NULL && strncmp(at, NUMBER_WORD, sizeof NUMBER_WORD - 1) != 0 &&
            strncmp(at, CLIENT_WORD, sizeof CLIENT_WORD - 1) != 0)
            return dfs_key_refuse(reader, node,
                                  "unknown placeholder \"%.*s\"; expected \"" NUMBER_WORD "\" or \"" CLIENT_WORD "\"",
                                  (int)(end - at + 1), at);
    }
    return DFS_OK;
}

/* Puts the number and the client into a text of `room` bytes. false: it would be too long. */
static bool fill(char *text, size_t room, const struct names *names)
{
    char filled[DFS_PATH_BYTES_MAX + 1];
    size_t count = 0;
    const char *at = text;

    if (strchr(text, '{') == NULL)
        return true;
    while (*at != '\0') {
        char word[32] = {*at};
        size_t taken = 1;

        if (strncmp(at, NUMBER_WORD, sizeof NUMBER_WORD - 1) == 0) {
            (void)snprintf(word, sizeof word, "%llu", (unsigned long long)names->number);
            taken = sizeof NUMBER_WORD - 1;
        } else if (strncmp(at, CLIENT_WORD, sizeof CLIENT_WORD - 1) == 0) {
            (void)snprintf(word, sizeof word, "c%u", names->client + 1);
            taken = sizeof CLIENT_WORD - 1;
        }
        if (count + strlen(word) >= room)
            return false;
        memcpy(filled + count, word, strlen(word));
        count += strlen(word);
        at += taken;
    }
    memcpy(text, filled, count);
    text[count] = '\0';
    return true;
}

/* Steps ------------------------------------------------------------------------------------------------------------ */

/* A step of the file and what is made of it. */
struct source {
    const struct dfs_json_node *node;
    const struct sim_work *work;
    uint64_t steps; /* that it stands for */
};

/* The id of a step, and who has it. */
struct known_id {
    uint64_t hash; /* must be first: the key of the map */
    struct known_id *next;
    const struct sim_work *source;
    uint32_t line;
    char id[SIM_NAME_BYTES];
};

/* All ids so far. A file may stand for a hundred thousand steps, so they are not compared one by one. */
struct ids {
    struct dfs_map by_hash;
    struct known_id *all;
};

static void ids_close(struct ids *ids)
{
    while (ids->all != NULL) {
        struct known_id *known = ids->all;

        ids->all = known->next;
        dfs_free(known);
    }
    dfs_map_close(&ids->by_hash);
}

static enum dfs_status check_id(struct dfs_key_reader *reader, struct ids *ids, const struct sim_work *work,
                                const struct source *source)
{
    const struct dfs_json_node *node = dfs_json_get(reader->doc, source->node, "id");
    const uint64_t hash = dfs_hash64(1, work->id, strlen(work->id));

    if (work->id[0] == '\0')
        return DFS_OK;
    struct known_id *known = dfs_map_find(&ids->by_hash, &hash);

    if (known == NULL) {
        known = dfs_alloc_zero(sizeof *known);
        *known = (struct known_id){.hash = hash, .next = ids->all, .source = source->work, .line = work->line};
        memcpy(known->id, work->id, sizeof known->id);
        ids->all = known;
        dfs_map_insert(&ids->by_hash, known);
        return DFS_OK;
    }
    if (strcmp(known->id, work->id) != 0)
        return DFS_OK; /* two ids of one hash */
    if (known->source == source->work)
        return dfs_key_refuse(reader, node,
                              "this step runs %llu times with the same id; include the placeholder " NUMBER_WORD
                              " or " CLIENT_WORD " to make it unique",
                              (unsigned long long)source->steps);
    return dfs_key_refuse(reader, node, "duplicates the id of the step on line %u", known->line);
}

static enum dfs_status step_add(struct dfs_key_reader *reader, struct sim_scenario *made, struct ids *ids,
                                const struct source *source, const struct names *names)
{
    struct sim_work *work = sim_scenario_work(made);
    const int64_t every_ns = source->work->repeat.every_ns;

    *work = *source->work;
    work->repeat = (struct sim_repeat){0};
    work->clients = (struct sim_host_refs){0};
    work->clients_seen = false;
    work->at_ns += (int64_t)(names->number - 1) * every_ns;
    work->client = (struct sim_host_ref){.kind = SIM_HOST_CLIENT, .index = (uint16_t)names->client};
    if (!fill(work->path, sizeof work->path, names) || !fill(work->to_path, sizeof work->to_path, names) ||
        !fill(work->id, sizeof work->id, names))
        return dfs_key_refuse(reader, source->node, "a path or id is too long after its placeholders are expanded");
    return check_id(reader, ids, work, source);
}

/* Each time, every client asks, in the order of their numbers. */
static enum dfs_status steps_add(struct dfs_key_reader *reader, const struct sim_scenario *scenario,
                                 struct sim_scenario *made, struct ids *ids, struct source *source)
{
    const struct sim_host_counts counts = sim_scenario_hosts(scenario);
    const struct sim_work *work = source->work;
    const uint64_t times = times_of(scenario, work->at_ns, &work->repeat);
    /* One client is taken as it stands: whether it exists is checked later. */
    const bool is_one = work->clients.count == 0;
    const uint32_t first = is_one ? work->client.index : 0;
    const uint32_t end = is_one ? first + 1 : counts.clients - counts.gateways;
    struct sim_host_set clients = {{0}};
    uint32_t asking = 0;

    sim_host_refs_expand(&work->clients, counts, &clients);
    for (uint32_t i = first; i < end; i++)
        asking += is_one || sim_host_set_has(&clients, 2 + counts.data + i);
    source->steps = times * asking;
    if (source->steps > SIM_ENTRIES_MAX - made->works_count)
        return refuse_many(reader, source->node, source->steps);
    if (source->steps > 1) {
        const enum dfs_status status =
            check_words(reader, dfs_json_get(reader->doc, source->node, sim_operation_name(work->kind)), work->path);

        if (status != DFS_OK)
            return status;
    }
    const size_t made_before = made->works_count;

    for (uint64_t n = 1; n <= times; n++) {
        for (uint32_t i = first; i < end; i++) {
            const struct names names = {.number = n, .client = i};

            if (!is_one && !sim_host_set_has(&clients, 2 + counts.data + i))
                continue;
            const enum dfs_status status = step_add(reader, made, ids, source, &names);

            if (status != DFS_OK)
                return status;
            made->works[made->works_count - 1].is_again = times > 1 && made->works_count - 1 > made_before;
        }
    }
    return DFS_OK;
}

enum dfs_status sim_repeat_steps(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                 struct sim_scenario *scenario)
{
    const struct dfs_json_node *list = dfs_json_get(reader->doc, object, "workload");
    const struct dfs_json_node *node = list != NULL ? dfs_json_first(reader->doc, list) : NULL;
    struct sim_scenario made = {0};
    enum dfs_status status = DFS_OK;
    struct ids ids = {.all = NULL};

    dfs_map_init(&ids.by_hash, offsetof(struct known_id, hash), sizeof(uint64_t), 0);
    for (size_t i = 0; i < scenario->works_count && node != NULL && status == DFS_OK;
         i++, node = dfs_json_next(reader->doc, node)) {
        struct source source = {.node = node, .work = &scenario->works[i]};

        if (source.work->is_mix) {
            struct sim_work *mix = sim_scenario_work(&made);

            *mix = *source.work;
            status = check_id(reader, &ids, mix, &source);
        } else {
            status = steps_add(reader, scenario, &made, &ids, &source);
        }
        if (status != DFS_OK && dfs_key_keep(reader))
            status = DFS_OK;
    }
    ids_close(&ids);
    dfs_free(scenario->works);
    scenario->works = made.works;
    scenario->works_count = made.works_count;
    return status;
}

/* Faults ----------------------------------------------------------------------------------------------------------- */

enum dfs_status sim_repeat_faults(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                  struct sim_scenario *scenario)
{
    const struct dfs_json_node *list = dfs_json_get(reader->doc, object, "faults");
    const struct dfs_json_node *node = list != NULL ? dfs_json_first(reader->doc, list) : NULL;
    struct sim_scenario made = {0};
    enum dfs_status status = DFS_OK;

    for (size_t i = 0; i < scenario->faults_count && node != NULL && status == DFS_OK;
         i++, node = dfs_json_next(reader->doc, node)) {
        const struct sim_fault *source = &scenario->faults[i];
        const uint64_t times = times_of(scenario, source->at_ns, &source->repeat);

        if (times > SIM_ENTRIES_MAX - made.faults_count) {
            status = refuse_many(reader, node, times);
            if (dfs_key_keep(reader))
                status = DFS_OK;
            continue;
        }
        for (uint64_t n = 0; n < times; n++) {
            struct sim_fault *fault = sim_scenario_fault(&made);

            *fault = *source;
            fault->repeat = (struct sim_repeat){0};
            fault->at_ns += (int64_t)n * source->repeat.every_ns;
            fault->is_again = n > 0;
        }
    }
    dfs_free(scenario->faults);
    scenario->faults = made.faults;
    scenario->faults_count = made.faults_count;
    return status;
}
