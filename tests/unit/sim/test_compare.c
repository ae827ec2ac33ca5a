/* Two lists of results side by side. */
#include "sim/report/compare.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

/* Makes results whose PUTs have these medians in milliseconds. The last run did not pass. */
static json_t *results_of(const int *ms, size_t count)
{
    json_t *results = json_array();

    for (size_t i = 0; i < count; i++)
        (void)json_array_append_new(results, json_pack("{s:s, s:{s:{s:i, s:i, s:i}}, s:[{}, {}]}", "verdict",
                                                       i + 1 < count ? "pass" : "fail", "operations", "put", "ok", 5,
                                                       "failed", 0, "p50_us", ms[i] * 1000, "evictions"));
    return results;
}

static const json_t *figure(const json_t *comparison, const char *name)
{
    const json_t *figures = json_object_get(comparison, "figures");

    for (size_t i = 0; i < json_array_size(figures); i++) {
        if (strcmp(json_string_value(json_object_get(json_array_get(figures, i), "name")), name) == 0)
            return json_array_get(figures, i);
    }
    return NULL;
}

static double number(const json_t *object, const char *key)
{
    return json_real_value(json_object_get(object, key));
}

/* One run out of the ordinary changes neither the median nor the spread. */
static void a_difference_is_larger_than_the_spread(void **state)
{
    static const int a[] = {10, 12, 11, 90, 13};
    static const int near[] = {12, 14, 13, 11, 15};
    static const int far[] = {22, 24, 23, 21, 25};
    json_t *left = results_of(a, 5);
    json_t *right = results_of(near, 5);
    json_t *comparison = sim_compare(left, right);
    const json_t *put = figure(comparison, "put p50");

    (void)state;
    assert_true(number(put, "a") == 12);
    assert_true(number(put, "b") == 13);
    assert_true(number(put, "spread") == 2);
    assert_false(json_is_true(json_object_get(put, "differs")));
    assert_true(number(figure(comparison, "evictions"), "b") == 2);
    assert_null(figure(comparison, "get p50")); /* nobody asked one */
    assert_int_equal(json_integer_value(json_object_get(json_object_get(comparison, "not_passed"), "a")), 1);
    json_decref(comparison);
    json_decref(right);

    right = results_of(far, 5);
    comparison = sim_compare(left, right);
    assert_true(json_is_true(json_object_get(figure(comparison, "put p50"), "differs")));
    json_decref(comparison);
    json_decref(right);
    json_decref(left);
}

/* A single seed says nothing about the spread. */
static void one_run_shows_no_difference(void **state)
{
    static const int a[] = {10};
    static const int b[] = {500};
    json_t *left = results_of(a, 1);
    json_t *right = results_of(b, 1);
    json_t *comparison = sim_compare(left, right);

    (void)state;
    assert_false(json_is_true(json_object_get(figure(comparison, "put p50"), "differs")));
    json_decref(comparison);
    json_decref(right);
    json_decref(left);
}

static void refusals_are_not_failures(void **state)
{
    json_t *now = json_pack("[{s:{s:{s:i, s:i}}}]", "operations", "get", "failed", 7, "refused", 5);
    json_t *old = json_pack("[{s:{s:{s:i}}}]", "operations", "get", "failed", 7);
    json_t *comparison = sim_compare(now, now);

    (void)state;
    assert_true(number(figure(comparison, "get failed"), "a") == 2);
    assert_true(number(figure(comparison, "get refused"), "b") == 5);
    json_decref(comparison);
    comparison = sim_compare(now, old);
    assert_true(number(figure(comparison, "get failed"), "a") == 7);
    assert_true(number(figure(comparison, "get failed"), "b") == 7);
    json_decref(comparison);
    json_decref(old);
    json_decref(now);
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(refusals_are_not_failures),
        cmocka_unit_test(a_difference_is_larger_than_the_spread),
        cmocka_unit_test(one_run_shows_no_difference),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
