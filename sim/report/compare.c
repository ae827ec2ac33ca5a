#include "sim/report/compare.h"

#include "core/base/mem.h"
#include "sim/model/ledger.h"
#include "sim/report/report.h"

#include <stdlib.h>
#include <string.h>

/* Keys on the way to a figure. */
#define DEPTH_MAX 3

struct figure {
    const char *label; /* the kind of operation stands before it */
    const char *unit;  /* "": it is a number */
    const char *keys[DEPTH_MAX];
    double divisor; /* from the unit of the result to that of the label */
};

static const struct figure of_operations[] = {
    {"p50", "ms", {"operations", NULL, "p50_us"}, 1e3},
    {"p99", "ms", {"operations", NULL, "p99_us"}, 1e3},
    {"longest", "ms", {"operations", NULL, "longest_us"}, 1e3},
};

/* In a result, "failed" includes "refused". */
static const struct figure failed = {"failed", "", {"operations", NULL, "failed"}, 1};
static const struct figure refused = {"refused", "", {"operations", NULL, "refused"}, 1};

static const struct figure of_runs[] = {
    {"copies by repair", "", {"repairs", "copies"}, 1},
    {"bytes by repair", "MB", {"repairs", "bytes"}, 1e6},
    {"blocks lacked copies in all", "s", {"stats", "under_replicated", "block_ms"}, 1e3},
    {"the longest of them", "s", {"stats", "under_replicated", "longest_ms"}, 1e3},
    {"longest with one copy", "s", {"stats", "under_replicated", "one_copy_longest_ms"}, 1e3},
    {"evictions", "", {"evictions"}, 1},
};

/* The figures of one side, sorted. */
struct values {
    double *sorted;
    size_t count;
};

static int by_size(const void *a, const void *b)
{
    const double left = *(const double *)a;
    const double right = *(const double *)b;

    return (left > right) - (left < right);
}

/* Returns the value at these keys, where `kind` stands for the missing one. NULL: the run has none. */
static const json_t *value_at(const json_t *result, const struct figure *figure, const char *kind)
{
    const json_t *value = result;

    if (kind != NULL) {
        const json_t *counts = json_object_get(json_object_get(result, "operations"), kind);

        if (json_integer_value(json_object_get(counts, "ok")) + json_integer_value(json_object_get(counts, "failed")) ==
            0)
            return NULL;
    }
    for (size_t i = 0; i < DEPTH_MAX; i++) {
        const char *key = kind != NULL && figure->keys[i] == NULL ? kind : figure->keys[i];

        if (key != NULL)
            value = json_object_get(value, key);
    }
    return value;
}

static struct values values_of(const json_t *results, const struct figure *figure, const struct figure *minus,
                               const char *kind)
{
    struct values values = {.sorted = dfs_alloc_zero_array(json_array_size(results) + 1, sizeof(double))};

    for (size_t i = 0; i < json_array_size(results); i++) {
        const json_t *value = value_at(json_array_get(results, i), figure, kind);
        const json_t *less = minus != NULL ? value_at(json_array_get(results, i), minus, kind) : NULL;

        if (json_is_array(value))
            values.sorted[values.count++] = (double)json_array_size(value);
        else if (json_is_integer(value))
            values.sorted[values.count++] =
                (double)(json_integer_value(value) - json_integer_value(less)) / figure->divisor;
    }
    qsort(values.sorted, values.count, sizeof *values.sorted, by_size);
    return values;
}

static double median(const struct values *values)
{
    const size_t half = values->count / 2;

    return values->count % 2 == 1 ? values->sorted[half] : (values->sorted[half - 1] + values->sorted[half]) / 2;
}

/* Returns the range of the middle half. */
static double spread(const struct values *values)
{
    const size_t quarter = values->count / 4;

    return values->count == 0 ? 0 : values->sorted[values->count - 1 - quarter] - values->sorted[quarter];
}

static json_t *median_json(const struct values *values)
{
    return values->count > 0 ? json_real(median(values)) : json_null();
}

/* Adds the figure, less `minus` if that is not NULL, unless both sides have none. */
static void add(json_t *figures, const json_t *a, const json_t *b, const struct figure *figure,
                const struct figure *minus, const char *kind)
{
    const struct values left = values_of(a, figure, minus, kind);
    const struct values right = values_of(b, figure, minus, kind);
    const double wider = spread(&left) > spread(&right) ? spread(&left) : spread(&right);
    char name[64];

    if (left.count + right.count > 0) {
        const double apart = left.count > 0 && right.count > 0 ? median(&left) - median(&right) : 0;
        /* One run has no spread, so it shows nothing. */
        const bool differs = left.count > 1 && right.count > 1 && (apart > wider || -apart > wider);

        (void)snprintf(name, sizeof name, "%s%s%s", kind != NULL ? kind : "", kind != NULL ? " " : "", figure->label);
        (void)json_array_append_new(figures, json_pack("{s:s, s:s, s:o, s:o, s:f, s:b}", "name", name, "unit",
                                                       figure->unit, "a", median_json(&left), "b", median_json(&right),
                                                       "spread", wider, "differs", differs));
    }
    dfs_free(left.sorted);
    dfs_free(right.sorted);
}

static json_int_t not_passed(const json_t *results)
{
    json_int_t count = 0;

    for (size_t i = 0; i < json_array_size(results); i++)
        count += sim_result_verdict(json_array_get(results, i)) != SIM_PASS;
    return count;
}

/* The first release does not. A comparison with it counts refusals as failures on both sides. */
static bool counts_refusals(const json_t *results, const char *kind)
{
    for (size_t i = 0; i < json_array_size(results); i++) {
        const json_t *result = json_array_get(results, i);

        if (value_at(result, &failed, kind) != NULL && value_at(result, &refused, kind) == NULL)
            return false;
    }
    return true;
}

json_t *sim_compare(const json_t *a, const json_t *b)
{
    json_t *figures = json_array();

    for (unsigned kind = 0; kind < SIM_OP_S3_END; kind++) {
        const char *name = sim_operation_name((enum sim_operation_kind)kind);

        for (size_t i = 0; i < sizeof of_operations / sizeof of_operations[0]; i++)
            add(figures, a, b, &of_operations[i], NULL, name);
        add(figures, a, b, &failed, counts_refusals(a, name) && counts_refusals(b, name) ? &refused : NULL, name);
        add(figures, a, b, &refused, NULL, name);
    }
    for (size_t i = 0; i < sizeof of_runs / sizeof of_runs[0]; i++)
        add(figures, a, b, &of_runs[i], NULL, NULL);
    return json_pack("{s:{s:I, s:I}, s:{s:I, s:I}, s:o}", "runs", "a", (json_int_t)json_array_size(a), "b",
                     (json_int_t)json_array_size(b), "not_passed", "a", not_passed(a), "b", not_passed(b), "figures",
                     figures);
}

static void print_value(FILE *out, const json_t *value)
{
    if (json_is_real(value))
        (void)fprintf(out, " %12.1f", json_real_value(value));
    else
        (void)fprintf(out, " %12s", "-");
}

/* The heading of a figure in the table. Scripts select figures by their names in JSON, so those never change. */
static const char *heading_of(const char *name)
{
    static const char *const headings[][2] = {
        {"copies by repair", "replicas repaired"},
        {"bytes by repair", "data repaired"},
        {"blocks lacked copies in all", "under-replicated (total)"},
        {"the longest of them", "under-replicated (longest)"},
        {"longest with one copy", "single replica (longest)"},
    };

    for (size_t i = 0; i < sizeof headings / sizeof headings[0]; i++) {
        if (strcmp(name, headings[i][0]) == 0)
            return headings[i][1];
    }
    return name;
}

static void print_row(FILE *out, const char *name, const json_t *pair)
{
    (void)fprintf(out, "%-32s %12lld %12lld\n", name, (long long)json_integer_value(json_object_get(pair, "a")),
                  (long long)json_integer_value(json_object_get(pair, "b")));
}

void sim_compare_print(FILE *out, const json_t *comparison)
{
    const json_t *figures = json_object_get(comparison, "figures");

    (void)fprintf(out, "%-32s %12s %12s %12s\n", "median of the runs", "A", "B", "spread");
    for (size_t i = 0; i < json_array_size(figures); i++) {
        const json_t *figure = json_array_get(figures, i);

        const char *unit = json_string_value(json_object_get(figure, "unit"));
        char name[96];

        (void)snprintf(name, sizeof name, "%s%s%s", heading_of(json_string_value(json_object_get(figure, "name"))),
                       unit[0] != '\0' ? ", " : "", unit);
        (void)fprintf(out, "%-32s", name);
        print_value(out, json_object_get(figure, "a"));
        print_value(out, json_object_get(figure, "b"));
        print_value(out, json_object_get(figure, "spread"));
        (void)fprintf(out, "%s\n", json_is_true(json_object_get(figure, "differs")) ? "  differs" : "");
    }
    print_row(out, "runs", json_object_get(comparison, "runs"));
    print_row(out, "runs that did not pass", json_object_get(comparison, "not_passed"));
}
