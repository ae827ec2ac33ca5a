#include "sim/report/causes.h"

#include "core/base/mem.h"
#include "sim/report/report.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Reduces a reason to its kind, which stays the same while the scenario shrinks. It keeps the first line up to its
 * details, with N for numbers. */
static void reason_kind(const char *reason, char *out, size_t room)
{
    size_t count = 0;

    for (; *reason != '\0' && *reason != ':' && *reason != '\n' && count + 1 < room; reason++) {
        const bool is_digit = *reason >= '0' && *reason <= '9';

        if (!is_digit)
            out[count++] = *reason;
        else if (reason[1] < '0' || reason[1] > '9')
            out[count++] = 'N';
    }
    out[count] = '\0';
}

void sim_cause_of(const json_t *result, char *text, size_t room)
{
    const char *checker =
        json_string_value(json_object_get(json_array_get(json_object_get(result, "violations"), 0), "checker"));
    const char *reason = json_string_value(json_object_get(result, "reason"));
    const json_t *expectations = json_object_get(result, "expectations");

    text[0] = '\0';
    if (checker != NULL) {
        (void)snprintf(text, room, "%s", checker);
        return;
    }
    for (size_t i = 0; i < json_array_size(expectations); i++) {
        if (!json_is_true(json_object_get(json_array_get(expectations, i), "ok"))) {
            (void)snprintf(text, room, "expectation %zu", i + 1);
            return;
        }
    }
    if (reason != NULL && sim_result_verdict(result) == SIM_ABORTED)
        (void)snprintf(text, room, "%s", reason);
    else if (reason != NULL)
        reason_kind(reason, text, room);
}

void sim_causes_close(struct sim_causes *causes)
{
    for (size_t i = 0; i < causes->count; i++)
        json_decref(causes->all[i].result);
    dfs_free(causes->all);
    *causes = (struct sim_causes){.count = 0};
}

static struct sim_cause *cause_new(struct sim_causes *causes)
{
    if (causes->count == causes->room) {
        causes->room = causes->room == 0 ? 8 : 2 * causes->room;
        causes->all = dfs_realloc_array(causes->all, causes->room, sizeof *causes->all);
    }
    return &causes->all[causes->count++];
}

const struct sim_cause *sim_causes_add(struct sim_causes *causes, const char *file, uint64_t seed, json_t *result)
{
    struct sim_cause cause = {.file = file, .seed = seed, .count = 1, .result = result};

    (void)snprintf(cause.verdict, sizeof cause.verdict, "%s", sim_verdict_name(sim_result_verdict(result)));
    sim_cause_of(result, cause.text, sizeof cause.text);
    for (size_t i = 0; i < causes->count; i++) {
        struct sim_cause *known = &causes->all[i];

        if (strcmp(known->file, file) != 0 || strcmp(known->verdict, cause.verdict) != 0 ||
            strcmp(known->text, cause.text) != 0)
            continue;
        known->count++;
        return known;
    }
    struct sim_cause *added = cause_new(causes);

    *added = cause;
    json_incref(result);
    return added;
}

static int by_count(const void *a, const void *b)
{
    const struct sim_cause *left = a;
    const struct sim_cause *right = b;

    if (left->count != right->count)
        return left->count > right->count ? -1 : 1;
    return left->seed < right->seed ? -1 : left->seed > right->seed;
}

void sim_causes_sort(struct sim_causes *causes)
{
    if (causes->count > 1)
        qsort(causes->all, causes->count, sizeof *causes->all, by_count);
}
