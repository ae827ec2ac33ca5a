/* Sets of lock ranges, compared with a map that has a type for each byte. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/base/hash.h"
#include "core/wire/ranges.h"

#define BYTES 16
#define CLASSES (DFS_LOCK_CLASS_LAST + 1)
#define SEEDS 200
#define STEPS 100

struct model {
    uint64_t origin; /* the offset of the map's first byte */
    uint8_t types[CLASSES][BYTES];
    uint64_t seed;
    uint64_t drawn;
};

static uint8_t draw(struct model *model, unsigned below)
{
    model->drawn++;
    return (uint8_t)(dfs_hash64(model->seed, &model->drawn, sizeof model->drawn) % below);
}

static struct dfs_w_range draw_range(struct model *model, uint8_t least_type)
{
    const uint8_t first = draw(model, BYTES);
    struct dfs_w_range range = {.first = model->origin + first};

    range.last = range.first + draw(model, draw(model, 2) == 0 || first > BYTES - 2 ? BYTES - first : 2);
    range.lock_class = draw(model, CLASSES);
    range.type = (uint8_t)(least_type + draw(model, DFS_LOCK_EXCLUSIVE + 1u - least_type));
    return range;
}

static void model_set(struct model *model, const struct dfs_w_range *range, bool only_raises)
{
    for (uint64_t at = range->first - model->origin; at <= range->last - model->origin; at++) {
        uint8_t *type = &model->types[range->lock_class][at];

        *type = only_raises && *type > range->type ? *type : range->type;
    }
}

/* The set has one range for each run of equal bytes, in order. */
static void assert_same(const struct model *model, const struct dfs_ranges *set)
{
    uint32_t count = 0;

    for (unsigned lock_class = 0; lock_class < CLASSES; lock_class++) {
        const uint8_t *types = model->types[lock_class];

        for (unsigned first = 0, end = 0; first < BYTES; first = end) {
            while (end < BYTES && types[end] == types[first])
                end++;
            if (types[first] == DFS_LOCK_NONE)
                continue;
            assert_true(count < set->count);
            const struct dfs_w_range *range = &set->at[count++];

            assert_int_equal(range->lock_class, lock_class);
            assert_int_equal(range->type, types[first]);
            assert_int_equal(range->first, model->origin + first);
            assert_int_equal(range->last, model->origin + end - 1);
        }
    }
    assert_int_equal(set->count, count);
    assert_true(dfs_ranges_are_valid(set));
}

static void assert_answers(const struct model *model, const struct dfs_ranges *set, struct dfs_w_range probe)
{
    const struct dfs_w_range *found = dfs_ranges_conflict(set, &probe);
    bool conflicts = false;
    bool covers = true;

    for (uint64_t at = probe.first - model->origin; at <= probe.last - model->origin; at++) {
        const uint8_t type = model->types[probe.lock_class][at];

        covers = covers && type >= probe.type;
        if (conflicts || type == DFS_LOCK_NONE || (type == DFS_LOCK_SHARED && probe.type == DFS_LOCK_SHARED))
            continue;
        conflicts = true;
        assert_true(found != NULL && found->lock_class == probe.lock_class && found->first <= model->origin + at &&
                    model->origin + at <= found->last);
    }
    assert_int_equal(found != NULL, conflicts);
    assert_int_equal(dfs_ranges_cover(set, &probe), covers);
    assert_int_equal(dfs_ranges_cover_all(set, &(struct dfs_ranges){&probe, 1}), covers);
}

static void a_set_behaves_like_a_map_of_bytes_at_both_ends_of_the_offsets(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct model model = {.origin = seed % 2 == 0 ? 0 : UINT64_MAX - (BYTES - 1), .seed = seed};
        struct dfs_ranges set = {.count = 0};

        for (unsigned step = 0; step < STEPS; step++) {
            const struct dfs_w_range range = draw_range(&model, DFS_LOCK_NONE);
            const bool only_raises = draw(&model, 3) == 0;

            (only_raises ? dfs_ranges_raise : dfs_ranges_set)(&set, &range);
            model_set(&model, &range, only_raises);
            assert_same(&model, &set);
            assert_answers(&model, &set, draw_range(&model, DFS_LOCK_SHARED));
        }
        dfs_ranges_assign(&set, &set);
        assert_same(&model, &set);
        dfs_ranges_clear(&set);
    }
}

static void inverted_overlapping_unsorted_and_unlocked_ranges_are_invalid(void **state)
{
    struct dfs_w_range ranges[][2] = {
        {{0, DFS_LOCK_SHARED, 0, 4}, {0, DFS_LOCK_SHARED, 9, 8}},
        {{0, DFS_LOCK_SHARED, 0, 4}, {0, DFS_LOCK_EXCLUSIVE, 4, 8}},
        {{0, DFS_LOCK_SHARED, 6, 8}, {0, DFS_LOCK_SHARED, 0, 4}},
        {{1, DFS_LOCK_SHARED, 0, 4}, {0, DFS_LOCK_SHARED, 6, 8}},
        {{0, DFS_LOCK_SHARED, 0, 4}, {0, DFS_LOCK_NONE, 6, 8}},
    };

    (void)state;
    for (size_t i = 0; i < sizeof ranges / sizeof *ranges; i++) {
        assert_true(dfs_ranges_are_valid(&(struct dfs_ranges){ranges[i], 1}));
        assert_false(dfs_ranges_are_valid(&(struct dfs_ranges){ranges[i], 2}));
    }
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_set_behaves_like_a_map_of_bytes_at_both_ends_of_the_offsets),
        cmocka_unit_test(inverted_overlapping_unsorted_and_unlocked_ranges_are_invalid),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
