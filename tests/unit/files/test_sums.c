/* Sums of edits, against a byte array: applying a sum equals applying its parts. */
#include "core/base/minmax.h"
#include "core/files/dirty/edits.h"
#include "tests/support/files_test.h"

#include <string.h>

#define SEEDS 20000
#define SPAN 24 /* of offsets and lengths */
#define ROOM 512

struct content {
    uint8_t bytes[ROOM]; /* zeros beyond `size` */
    uint64_t size;
};

/* Edits, and the content that the host saw after them, which has their bytes. */
struct part {
    struct files_edits edits;
    struct content seen;
};

static uint64_t seed;
static uint64_t drawn;

static uint64_t draw(uint64_t below)
{
    return sim_below(sim_prf(seed, 1, ++drawn), below);
}

static void resize(struct content *content, uint64_t size)
{
    memset(content->bytes + size, 0, ROOM - size);
    content->size = size;
}

static void fill(struct content *content, uint64_t from, uint64_t to)
{
    for (uint64_t i = from; i < to; i++)
        content->bytes[i] = (uint8_t)(1 + draw(255));
    content->size = dfs_max(content->size, to);
}

static void change(struct part *part)
{
    enum { TRUNCATE, APPEND, WRITE, ACTIONS };
    const uint64_t action = draw(ACTIONS);
    const uint64_t from = action == APPEND ? part->seen.size : draw(SPAN);
    const uint64_t to = from + 1 + draw(SPAN / 4);

    part->edits.sets |= 1u << draw(4);
    part->edits.keeps_previous |= draw(4) == 0;
    if (action == TRUNCATE) {
        resize(&part->seen, from);
        dfs_files_edits_truncate(&part->edits, from);
        return;
    }
    fill(&part->seen, from, to);
    dfs_files_extents_put(&part->edits.written, from, to, from);
    if (action == WRITE)
        dfs_files_edits_fix(&part->edits, to, part->seen.size);
}

static void draw_part(struct part *part, const struct content *base)
{
    part->seen = *base;
    dfs_files_edits_init(&part->edits, base->size);
    for (uint64_t count = draw(4); count > 0; count--)
        change(part);
}

/* As edits.h defines it. */
static void apply(struct content *content, const struct part *part)
{
    const struct files_edits *edits = &part->edits;

    resize(content, dfs_min(content->size, edits->cut_to));
    resize(content, dfs_max(content->size, edits->least_bytes));
    for (const struct files_extent *at = dfs_files_extents_find(&edits->written, 0); at != NULL;
         at = dfs_files_extents_next(at)) {
        for (uint64_t i = at->from; i < at->to; i++)
            content->bytes[i < edits->append_from ? i : content->size++] = part->seen.bytes[i];
    }
}

static void assert_gives(struct content base, const struct part *part, const struct content *expected)
{
    apply(&base, part);
    if (base.size != expected->size || memcmp(base.bytes, expected->bytes, ROOM) != 0)
        fail_msg("seed %llu: the sum differs from its parts", (unsigned long long)seed);
}

/* Returns whether the sum could also be compared on the version of another host. */
static bool add_a_part(struct part *sum, const struct content *base, const struct content *foreign)
{
    const struct files_edits before = sum->edits;
    struct content expected = *foreign;
    struct part next;

    draw_part(&next, &sum->seen);
    /* An offset among earlier appends has no meaning in a version of another size. */
    const bool is_movable = before.append_from == sum->seen.size || !dfs_files_edits_have_offsets(&next.edits);

    apply(&expected, sum);
    apply(&expected, &next);
    dfs_files_edits_add(&sum->edits, &next.edits);
    sum->seen = next.seen;
    assert_gives(*base, sum, &next.seen);
    if (is_movable)
        assert_gives(*foreign, sum, &expected);
    assert_int_equal(sum->edits.sets, before.sets | next.edits.sets);
    assert_int_equal(sum->edits.kind, dfs_max(before.kind, next.edits.kind));
    assert_int_equal(sum->edits.keeps_previous, before.keeps_previous || next.edits.keeps_previous);
    dfs_files_edits_close(&next.edits);
    return is_movable;
}

static void a_sum_equals_its_parts(void **state)
{
    unsigned moved = 0;

    (void)state;
    for (seed = 1; seed <= SEEDS; seed++) {
        struct content base = {.size = 0};
        struct content foreign = {.size = 0};
        struct part sum;

        drawn = 0;
        fill(&base, 0, draw(SPAN));
        fill(&foreign, 0, draw(SPAN));
        draw_part(&sum, &base);
        for (unsigned i = 0; i < 3; i++)
            moved += add_a_part(&sum, &base, &foreign);
        dfs_files_edits_close(&sum.edits);
    }
    assert_true(moved > SEEDS);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_sum_equals_its_parts)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
