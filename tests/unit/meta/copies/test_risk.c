/* The policy of repair as a pure function: which copies help, which pieces may go, and how full a disk may get. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/meta/copies/margin.h"
#include "core/meta/copies/stripe.h"

#define ALL (META_RIGHT_COUNTS | META_RIGHT_STAYS | META_RIGHT_SOURCE | META_RIGHT_TARGET)
#define CAPACITY 100000

static struct {
    struct meta_blockmap map;
    struct dfs_keyring ring;
    struct meta_rooms rooms;
    struct meta_repair repair;
} w;

static void fill(uint16_t node, uint64_t percent)
{
    const struct meta_room_report report = {
        .capacity_bytes = CAPACITY, .reserve_bytes = CAPACITY / 20, .free_bytes = CAPACITY / 100 * (100 - percent)};

    meta_repair_room(&w.repair, node, report, 0);
}

/* One server for each letter, which is its host. Each has its own disk. */
static void world_init(const char *hosts)
{
    memset(&w, 0, sizeof w);
    meta_blockmap_init(&w.map);
    dfs_keyring_init(&w.ring, 4);
    meta_repair_init(&w.repair, &(struct meta_repair_policy){}, &w.map, &w.ring, &w.rooms);
    for (uint16_t i = 0; hosts[i] != '\0'; i++) {
        dfs_keyring_locate(&w.ring, i, (struct dfs_domain){.host = (uint16_t)(hosts[i] - 'a'), .disk = i});
        meta_repair_rights(&w.repair, i, ALL, 0);
        fill(i, 0);
        w.rooms.at[i].is_member = true;
    }
    (void)meta_repair_members_changed(&w.repair, false);
}

static int world_close(void **)
{
    meta_repair_close(&w.repair);
    meta_rooms_close(&w.rooms);
    dfs_keyring_close(&w.ring);
    meta_blockmap_close(&w.map);
    return 0;
}

static struct meta_pieces replicas(const char *nodes)
{
    struct meta_pieces pieces;

    meta_pieces_init_replicas(&pieces, &w.repair, 3);
    for (; *nodes != '\0'; nodes++)
        meta_pieces_add(&pieces, (uint16_t)(*nodes - '0'), DFS_SHARDS_ALL);
    return pieces;
}

/* The servers of shards 0 to 5, and then of their duplicates; a dash where there is none. */
static struct meta_pieces shards(const char *nodes)
{
    struct meta_pieces pieces;

    meta_pieces_init_shards(&pieces, &w.repair);
    for (uint32_t i = 0; nodes[i] != '\0'; i++) {
        if (nodes[i] != '-')
            meta_pieces_add(&pieces, (uint16_t)(nodes[i] - '0'), 1u << i % DFS_SHARDS);
    }
    return pieces;
}

static enum meta_use use_of(struct meta_pieces pieces, uint16_t node, uint32_t number)
{
    return meta_pieces_use(&pieces, node, pieces.are_shards ? 1u << number : DFS_SHARDS_ALL);
}

static bool yields(struct meta_pieces pieces, uint32_t index)
{
    return meta_piece_yields(&pieces, index);
}

static bool is_surplus(struct meta_pieces pieces, uint32_t index)
{
    return meta_piece_is_surplus(&pieces, index);
}

static void a_replica_is_needed_only_on_a_further_host(void **)
{
    world_init("aabbcc");
    assert_int_equal(use_of(replicas("0"), 1, 0), META_USE_VITAL);
    assert_int_equal(use_of(replicas("02"), 4, 0), META_USE_NEEDED);
    assert_int_equal(use_of(replicas("02"), 1, 0), META_USE_SPARE);
    assert_int_equal(use_of(replicas("012"), 4, 0), META_USE_NEEDED);
    assert_int_equal(use_of(replicas("012"), 3, 0), META_USE_NONE);
    assert_int_equal(use_of(replicas("024"), 1, 0), META_USE_NONE);
    assert_true(is_surplus(replicas("0124"), 1));
    assert_false(is_surplus(replicas("0124"), 2));
}

static void removing_a_host_makes_spare_replicas_regular(void **)
{
    world_init("aabbcc");
    w.rooms.at[4].is_member = w.rooms.at[5].is_member = false;
    assert_true(meta_repair_members_changed(&w.repair, false));
    assert_int_equal(use_of(replicas("02"), 1, 0), META_USE_NEEDED);
    assert_int_equal(use_of(replicas("012"), 3, 0), META_USE_NONE);
}

static void shards_go_beside_others_until_any_disk_can_fail(void **)
{
    world_init("aabbcc");
    assert_int_equal(use_of(shards("0123--"), 0, 4), META_USE_NEEDED);
    assert_int_equal(use_of(shards("01230-"), 2, 5), META_USE_NEEDED);
    assert_int_equal(use_of(shards("01230-"), 0, 5), META_USE_SPARE);
    assert_int_equal(use_of(shards("012302"), 3, 0), META_USE_SPARE); /* the duplicate covers the first host */
    assert_int_equal(use_of(shards("012302"), 1, 0), META_USE_NONE);
    assert_int_equal(use_of(shards("012302"), 4, 4), META_USE_NEEDED);
    assert_true(is_surplus(shards("012302----45"), 4));
    assert_false(is_surplus(shards("012302----45"), 6));
}

static void a_spare_replica_yields_only_to_an_absent_member_on_a_filling_disk(void **)
{
    world_init("aabbcc");
    for (uint16_t node = 0; node < 4; node++)
        fill(node, 76);
    assert_false(yields(replicas("012"), 1));
    meta_repair_rights(&w.repair, 4, 0, 0);
    assert_true(yields(replicas("012"), 1));
    assert_false(yields(replicas("012"), 2));
    assert_false(yields(replicas("02"), 0));
    assert_false(yields(replicas("025"), 0));
    fill(1, 74);
    assert_false(yields(replicas("012"), 1));
    fill(4, 95);
    assert_false(yields(replicas("012"), 0));
}

static void only_a_duplicate_of_a_shard_yields(void **)
{
    world_init("aaabbbccc");
    meta_repair_rights(&w.repair, 6, 0, 0);
    for (uint16_t node = 0; node < 6; node++)
        fill(node, 80);
    assert_false(yields(shards("012345"), 2));
    assert_true(yields(shards("0123453"), 6));
}

static void a_duplicate_is_no_further_shard(void **)
{
    struct meta_file file = {.copies_wanted = 3};

    world_init("abcdefg");
    meta_blockmap_add(&w.map, &file, &(struct meta_extent){.generation = 1, .length_bytes = 1000}, 1);
    const struct meta_stripe *stripe = meta_stripe_add(&w.map, file.blocks.one);

    for (uint16_t node = 0; node < DFS_SHARDS; node++)
        (void)meta_blockmap_put(&w.map, stripe->shards[node % 5], node, 0);
    const struct meta_margin margin = meta_margin_of(&w.repair, file.blocks.one, NULL);

    assert_int_equal(margin.missing, 1);
    assert_int_equal(margin.fatal.disks, 2);
    meta_blockmap_drop(&w.map, &file);
}

static void each_use_has_its_budget(void **)
{
    world_init("aa");
    fill(0, 60);
    assert_int_equal(meta_room_for(&w.rooms, 0, META_USE_SPARE), 10000);
    assert_int_equal(meta_room_for(&w.rooms, 0, META_USE_NEEDED), 30000);
    assert_int_equal(meta_room_for(&w.rooms, 0, META_USE_VITAL), 35000);
    assert_int_equal(meta_room_for(&w.rooms, 0, META_USE_CODING_BESIDE), 40000);
    meta_room_reserve(&w.rooms, 1, 4000);
    assert_int_equal(meta_room_for(&w.rooms, 0, META_USE_SPARE), 10000);
    meta_room_filesystem_set(&w.rooms, 0, 7);
    meta_room_filesystem_set(&w.rooms, 1, 7);
    assert_int_equal(meta_room_for(&w.rooms, 0, META_USE_SPARE), 6000);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_replica_is_needed_only_on_a_further_host, world_close),
        cmocka_unit_test_teardown(removing_a_host_makes_spare_replicas_regular, world_close),
        cmocka_unit_test_teardown(shards_go_beside_others_until_any_disk_can_fail, world_close),
        cmocka_unit_test_teardown(a_spare_replica_yields_only_to_an_absent_member_on_a_filling_disk, world_close),
        cmocka_unit_test_teardown(only_a_duplicate_of_a_shard_yields, world_close),
        cmocka_unit_test_teardown(a_duplicate_is_no_further_shard, world_close),
        cmocka_unit_test_teardown(each_use_has_its_budget, world_close),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
