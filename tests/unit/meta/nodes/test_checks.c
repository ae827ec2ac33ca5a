/* What dfs status says is wrong, and when it says that all is well. */
#include "tests/support/nodes_test.h"

#include "core/meta/persist/apply.h"
#include "core/meta/persist/hosts.h"
#include "core/meta/persist/presence.h"
#include "core/meta/admin/checks.h"
#include "core/meta/access/hello.h"

#include <stdio.h>
#include <string.h>

static struct {
    uint32_t counts[META_CHECK_COUNT];
    uint32_t all;
    char words[META_CHECK_COUNT][DFS_WORDS_BYTES_MAX]; /* the newest of each */
} said;

static void on_said(void *ctx, enum meta_check_name check, const struct dfs_id *node, const char *, const char *words)
{
    (void)ctx, (void)node;
    said.counts[check]++;
    said.all++;
    strcpy(said.words[check], words);
}

static bool auth_is_away;

static void look(void)
{
    if (!auth_is_away) { /* in this rig it never answers */
        r.meta->hello->keys_asked_at = r.meta->now;
        r.meta->hello->away[0] = '\0';
        r.meta->hello->failed[0] = '\0';
    }
    memset(&said, 0, sizeof said);
    meta_checks(r.meta, on_said, NULL);
}

/* This is wrong, and nothing else. */
static void only(enum meta_check_name check, const char *words)
{
    look();
    assert_int_equal(said.counts[check], 1);
    assert_int_equal(said.all, 1);
    assert_non_null(strstr(said.words[check], words));
}

static void start_well(unsigned nodes)
{
    for (unsigned n = 0; n < nodes; n++)
        (void)snprintf(r.nodes[n].name, sizeof r.nodes[n].name, "web%u", n);
    nrig_up_all(&r, nodes);
    nrig_live(&r, 2 * I);
    look();
    assert_int_equal(said.all, 0);
}

static void a_cluster_without_servers_is_not_well(void **state)
{
    (void)state;
    only(META_CHECK_NO_SERVERS, "no data servers are connected");
    assert_null(strstr(meta_check_remedy(r.meta, META_CHECK_LOST_BLOCKS), "dfs rm"));
}

/* Its last words came after its last heartbeat. That does not mean that its connection works. */
static void one_that_hangs_after_an_answer_is_not_blocked(void **state)
{
    (void)state;
    start_well(5);
    nrig_beat(&r, 4);
    fake_pass(&r.f, I / 4);
    meta_node_by_id(r.meta, &r.nodes[4].id)->control.peer->heard_at = r.meta->fair;
    r.nodes[4].dead = true;
    nrig_live(&r, 4 * I);
    only(META_CHECK_SERVER_GONE, "without closing its connection");
}

static void an_expired_certificate_is_named(void **state)
{
    (void)state;
    start_well(5);
    meta_node_by_id(r.meta, &r.nodes[4].id)->control.certificate_s = r.meta->wall / DFS_SECONDS + 3 * 24 * 3600 + 60;
    only(META_CHECK_CERTIFICATE_ENDS, "web4: its certificate expires in 3 days");
    meta_node_by_id(r.meta, &r.nodes[4].id)->control.certificate_s = 1;
    r.nodes[4].dead = true;
    nrig_break(&r, 4);
    nrig_live(&r, 4 * I);
    only(META_CHECK_SERVER_GONE, "certificate has expired");
}

/* The server looks at its disk every few seconds. */
static void set_metadata_disk(uint64_t capacity_mb, uint64_t free_mb)
{
    r.f.disk_capacity_bytes = capacity_mb * 1000000;
    r.f.disk_free_bytes = free_mb * 1000000;
    nrig_live(&r, 10 * DFS_SECONDS);
    look();
}

static void a_nearly_full_metadata_disk_is_named(void **state)
{
    (void)state;
    start_well(5);
    set_metadata_disk(1000, 101);
    assert_int_equal(said.all, 0);
    set_metadata_disk(1000, 99);
    only(META_CHECK_METADATA_DISK_NEARLY_FULL, "its disk is nearly full, with 99 MB free");
    set_metadata_disk(1000000, 2001); /* a small part of the disk, but plenty */
    assert_int_equal(said.all, 0);
    set_metadata_disk(1000000, 1999);
    only(META_CHECK_METADATA_DISK_NEARLY_FULL, "1999 MB");
    set_metadata_disk(30, 15); /* half of the disk, but less than two checkpoints need */
    only(META_CHECK_METADATA_DISK_NEARLY_FULL, "15 MB");
    set_metadata_disk(30, 1);
    only(META_CHECK_METADATA_DISK_FULL, "metadata disk is full");
    set_metadata_disk(1000, 500);
    assert_int_equal(said.all, 0);
}

static void metadata_speaks_of_itself(void **state)
{
    (void)state;
    start_well(5);
    r.meta->space->is_short = true;
    only(META_CHECK_METADATA_DISK_FULL, "metadata disk is full");
    r.meta->space->is_short = false;
    r.meta->presence->lost = true;
    only(META_CHECK_METADATA_FILES_GONE, "deleted from the metadata directory");
    r.meta->presence->lost = false;
    r.meta->hello->certificate_s = r.meta->wall / DFS_SECONDS + 3600;
    only(META_CHECK_CERTIFICATE_ENDS, "auth server: its certificate expires in 0 days");
    r.meta->hello->certificate_s = 0;
    nrig_commit(&r, 1, 3, on_012, 3);
    r.meta->records->backup.wall_ms = 1;
    r.f.wall += 40 * 24 * 3600 * DFS_SECONDS;
    nrig_live(&r, I);
    only(META_CHECK_OLD_BACKUP, "days old");

    struct dfs_w_member removed = {.node = {{7}}};

    meta_hosts_apply(r.meta->hosts, &(struct meta_r_hosts){.revision = 1, .revoked = &removed, .revoked_count = 1});
    r.meta->records->backup.host = removed.node;
    only(META_CHECK_BACKUP_HOST_GONE, "has been removed");
}

static uint32_t failover_findings(uint32_t list_flags, struct dfs_id listed)
{
    struct dfs_w_host host = {.name = dfs_text_of("h1"), .flags = DFS_HOST_PRIMARY, .meta_node = listed};

    meta_hosts_apply(r.meta->hosts,
                     &(struct meta_r_hosts){.revision = 1, .flags = list_flags, .hosts = &host, .hosts_count = 1});
    look();
    return said.counts[META_CHECK_NO_FAILOVER];
}

static void one_control_host_fails_only_after_failover(void **state)
{
    const struct dfs_id own = r.meta->config.node;
    const struct dfs_id from_backup = {{7}};

    (void)state;
    start_well(3);
    assert_int_equal(failover_findings(0, own), 0);
    assert_int_equal(failover_findings(DFS_HOSTS_MOVED_BEFORE, own), 1);
    assert_int_equal(failover_findings(DFS_HOSTS_MOVED, from_backup), 1);
}

static void what_can_be_stored_counts_the_copies(void **state)
{
    static const struct dfs_keyring ring; /* one host */
    struct meta_rooms rooms = {0};

    (void)state;
    for (uint16_t i = 0; i < 4; i++)
        meta_room_rights_set(&rooms, i, META_RIGHT_TARGET);
    assert_int_equal(meta_rooms_usable(&rooms, &ring, 3), 0);
    rooms.at[0].free_bytes = 1000; /* more than all others together: a copy of each byte is all that it can have */
    rooms.at[1].free_bytes = 100;
    assert_int_equal(meta_rooms_usable(&rooms, &ring, 2), 100);
    assert_int_equal(meta_rooms_usable(&rooms, &ring, 3), 0);
    rooms.at[2].free_bytes = 100;
    rooms.at[3].free_bytes = 100;
    assert_int_equal(meta_rooms_usable(&rooms, &ring, 3), 150);
    assert_int_equal(meta_rooms_usable(&rooms, &ring, 2), 300);
    meta_rooms_close(&rooms);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_cluster_without_servers_is_not_well, set_up_started, tear_down),
        cmocka_unit_test_setup_teardown(one_that_hangs_after_an_answer_is_not_blocked, set_up_started, tear_down),
        cmocka_unit_test_setup_teardown(an_expired_certificate_is_named, set_up_started, tear_down),
        cmocka_unit_test_setup_teardown(a_nearly_full_metadata_disk_is_named, set_up_started, tear_down),
        cmocka_unit_test_setup_teardown(metadata_speaks_of_itself, set_up_started, tear_down),
        cmocka_unit_test_setup_teardown(one_control_host_fails_only_after_failover, set_up_started, tear_down),
        cmocka_unit_test(what_can_be_stored_counts_the_copies),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
