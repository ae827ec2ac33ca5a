/* How much can still be stored: over all disks, with each file system counted once. */
#include "core/meta/nodes/room.h"

#include "core/meta/nodes/keyring.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static struct meta_rooms rooms;
static struct dfs_keyring ring; /* all servers are on one host until they are located */

static void servers(uint16_t count, uint64_t free_bytes)
{
    for (uint16_t i = 0; i < count; i++) {
        meta_room_rights_set(&rooms, i, META_RIGHT_TARGET);
        rooms.at[i].free_bytes = free_bytes;
    }
}

static int tear_down(void **state)
{
    (void)state;
    meta_rooms_close(&rooms);
    dfs_keyring_close(&ring);
    ring = (struct dfs_keyring){0};
    return 0;
}

static void more_than_one_disk_can_be_stored(void **state)
{
    (void)state;
    assert_int_equal(meta_rooms_usable(&rooms, &ring, 3), 0);
    servers(9, 100);
    assert_int_equal(meta_rooms_usable(&rooms, &ring, 1), 900);
    assert_int_equal(meta_rooms_usable(&rooms, &ring, 3), 300);
    assert_int_equal(meta_rooms_usable(&rooms, &ring, 9), 100);
    rooms.at[0].free_bytes = 10000; /* it takes one replica of everything, and the other eight the rest */
    assert_int_equal(meta_rooms_usable(&rooms, &ring, 3), 400);
    meta_room_reserve(&rooms, 1, 40);
    assert_int_equal(meta_rooms_usable(&rooms, &ring, 3), 380);
}

static void absurd_figures_do_not_wrap(void **state)
{
    (void)state;
    servers(4, UINT64_MAX / 2);
    assert_true(meta_rooms_usable(&rooms, &ring, 3) == UINT64_MAX / 3);
}

static void a_file_system_counts_once(void **state)
{
    bool absent[16] = {false};

    (void)state;
    servers(4, 900);
    for (uint16_t i = 0; i < 3; i++)
        meta_room_filesystem_set(&rooms, i, 77);
    assert_int_equal(meta_rooms_free(&rooms, absent), 1800);
    assert_int_equal(meta_rooms_usable(&rooms, &ring, 3), 450); /* two replicas are on the shared one */
    meta_room_reserve(&rooms, 1, 100);
    meta_room_reserve(&rooms, 2, 100);
    assert_int_equal(meta_rooms_usable(&rooms, &ring, 3), 350);
    absent[0] = true;
    assert_int_equal(meta_rooms_free(&rooms, absent), 1600); /* the others still have it */
    absent[0] = false;
    meta_room_filesystem_set(&rooms, 0, 0);
    assert_int_equal(meta_rooms_free(&rooms, absent), 2500);
}

static void server(uint16_t index, uint16_t zone, uint16_t host, uint64_t free_bytes)
{
    meta_room_rights_set(&rooms, index, META_RIGHT_TARGET);
    rooms.at[index].free_bytes = free_bytes;
    dfs_keyring_locate(&ring, index, (struct dfs_domain){.zone = zone, .host = host});
}

static void small_hosts_fill_up_first(void **state)
{
    (void)state;
    server(0, 0, 0, 600);
    server(1, 0, 0, 600);
    server(2, 0, 1, 300);
    server(3, 0, 2, 150);
    assert_int_equal(meta_rooms_usable(&rooms, &ring, 3), 300); /* both small hosts get a replica of the first 150 */
    assert_int_equal(meta_rooms_usable(&rooms, &ring, 2), 825); /* the large host alone has two servers */
    server(4, 0, 3, 250);
    assert_int_equal(meta_rooms_usable(&rooms, &ring, 3), 350);
}

static void small_zones_fill_up_first(void **state)
{
    (void)state;
    server(0, 0, 0, 600);
    server(1, 0, 1, 600);
    server(2, 1, 2, 300);
    server(3, 2, 3, 100);
    server(4, 2, 4, 50);
    assert_int_equal(meta_rooms_usable(&rooms, &ring, 3), 300);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(more_than_one_disk_can_be_stored, tear_down),
        cmocka_unit_test_teardown(absurd_figures_do_not_wrap, tear_down),
        cmocka_unit_test_teardown(a_file_system_counts_once, tear_down),
        cmocka_unit_test_teardown(small_hosts_fill_up_first, tear_down),
        cmocka_unit_test_teardown(small_zones_fill_up_first, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
