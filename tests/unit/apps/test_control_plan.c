/* The control agent's decisions, as tables. */
#include "apps/common/control/plan.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

/* Where the journal is. RESTORED: the operator has put a local one in the place of that in etcd. */
enum journal { LOCAL, COMMITTED, ARRIVED, MOVED, RESTORED };

struct scene {
    struct control_hosts hosts;
    struct control_members members;
};

/*
 * A word for each host. The first host runs the metadata leader and the primary auth server.
 *
 *     in the list:  - started   j joining   l learner   v voter   x leaving   r replacing
 *     in etcd:      L learner   V voter   * leader   ! down   f fragmented   s small and fragmented
 *                   n down only just now   ? a stray learner exists
 *                   a alarm   q at its quota   u uncompacted   b far behind
 *                   o at an old URL   t at another host's URL   m moved, which the journal lacks
 */
static void describe(struct scene *scene, const char *word)
{
    const int i = scene->hosts.count++;
    struct control_host *host = &scene->hosts.at[i];
    struct control_member *member = &scene->members.at[i];
    const uint64_t id = UINT64_MAX - (uint64_t)i;

    (void)snprintf(host->name, sizeof host->name, "h%d", i);
    host->meta_node.bytes[0] = (uint8_t)(i + 1);
    host->flags = (i == 0 ? DFS_HOST_PRIMARY : 0) | (strchr(word, 'j') ? DFS_HOST_JOINING : 0) |
                  (strchr(word, 'v') ? CONTROL_HOST_VOTER : 0) | (strchr(word, 'x') ? CONTROL_HOST_LEAVING : 0);
    if (strchr(word, 'r') != NULL)
        host->flags |= CONTROL_HOST_REPLACING;
    host->member = strpbrk(word, "lv") ? id : 0;
    member->id = strpbrk(word, "LV") ? id : 0;
    member->is_learner = strchr(word, 'L') != NULL;
    member->is_leader = strchr(word, '*') != NULL;
    member->is_healthy = member->id != 0 && strchr(word, '!') == NULL;
    member->has_just_failed = strchr(word, 'n') != NULL;
    member->used_bytes = strchr(word, 's') ? 1 : UINT64_C(100) << 20;
    member->size_bytes = strchr(word, 's') ? UINT64_C(64) << 20 : 2 * member->used_bytes - (strchr(word, 'f') == NULL);
    member->is_full = strchr(word, 'a') != NULL;
    member->has_old_url = strpbrk(word, "ot") != NULL;
    member->blocks_other = strchr(word, 't') != NULL;
    scene->hosts.has_unrecorded_move |= strchr(word, 'm') != NULL;
    member->applied = strchr(word, 'b') ? 1 : 5000;
    if (strchr(word, 'q') != NULL)
        member->size_bytes = CONTROL_ETCD_QUOTA_BYTES - 1;
    if (strchr(word, 'u') != NULL)
        member->used_bytes = member->size_bytes;
    scene->members.is_known |= member->is_leader;
    scene->members.stray_learner |= strchr(word, '?') != NULL;
}

static struct scene scene_of(enum journal journal, const char *words)
{
    struct scene scene = {
        .hosts = {.flags = (journal >= COMMITTED ? CONTROL_COMMITTED : 0) | (journal >= MOVED ? CONTROL_MOVED : 0),
                  .is_shared = journal == ARRIVED || journal == MOVED,
                  .leader = {{1}}}};
    char word[8];

    for (int count = 0; sscanf(words, "%7s%n", word, &count) == 1; words += count)
        describe(&scene, word);
    return scene;
}

static void plans_the_next_step(void **state)
{
    static const struct {
        enum journal journal;
        const char *hosts;
        enum control_action action;
        int host;
    } rows[] = {
        /* From one host to three */
        {LOCAL, "- -", CONTROL_REST, 0},
        {LOCAL, "- - j", CONTROL_REST, 0},
        {LOCAL, "- - -", CONTROL_WAIT, 0},
        {LOCAL, "V* - -", CONTROL_RECORD_MEMBER, 0},
        {LOCAL, "vV* j - -", CONTROL_ADD_LEARNER, 2},
        {LOCAL, "vV* L! -", CONTROL_RECORD_MEMBER, 1},
        {LOCAL, "vV* - lL!", CONTROL_WAIT, 2},
        {LOCAL, "vV* lL -", CONTROL_PROMOTE_LEARNER, 1},
        {LOCAL, "vV* lV -", CONTROL_RECORD_MEMBER, 1},
        {LOCAL, "vV* vV vV!", CONTROL_WAIT, 0},
        {LOCAL, "vV* vV vV", CONTROL_COMMIT, 0},
        {COMMITTED, "vV* vV vV!", CONTROL_WAIT, 0},
        {COMMITTED, "vV* vV vV", CONTROL_MOVE_JOURNAL, 0},
        {ARRIVED, "vV* vV vV", CONTROL_RECORD_MOVE, 0},
        {MOVED, "vV* vV vV", CONTROL_REST, 0},
        {RESTORED, "vV* vV vV", CONTROL_REST, 0},
        /* Later changes */
        {MOVED, "vV* -", CONTROL_ADD_LEARNER, 1},
        {MOVED, "vV*? vV -", CONTROL_REMOVE_STRAY, 0},
        {MOVED, "vV* vV v", CONTROL_REST, 0},
        {LOCAL, "v vx -", CONTROL_DROP_HOST, 1},
        {MOVED, "vVx* vV vV", CONTROL_HAND_OVER, 0},
        {MOVED, "vV vVx* vV", CONTROL_LEAD_ETCD, 2},
        {MOVED, "vV* vVx! vV -", CONTROL_REMOVE_MEMBER, 1},
        {MOVED, "vV* vV Lx!", CONTROL_REMOVE_MEMBER, 2},
        {MOVED, "vV* vVx vV!", CONTROL_WAIT, 1},
        {MOVED, "vV* vVx!n vV", CONTROL_WAIT, 1},
        {MOVED, "v vx v", CONTROL_WAIT, 1},
        {MOVED, "vV* vx vV", CONTROL_DROP_HOST, 1},
        /* The replacement of a member */
        {MOVED, "vV* vV vVr!n", CONTROL_WAIT, 2},
        {MOVED, "vV* vV vVr!", CONTROL_REMOVE_MEMBER, 2},
        {MOVED, "vV* vV vr", CONTROL_RECORD_MEMBER, 2},
        {MOVED, "vV* vV r", CONTROL_REST, 0},
        {MOVED, "vV* vV vVr", CONTROL_KEEP_MEMBER, 2},
        {MOVED, "vV* vV lLr!", CONTROL_REMOVE_MEMBER, 2},
        {MOVED, "vV* vV! vVr!", CONTROL_WAIT, 2},
        {MOVED, "vV* vVr! vVr!", CONTROL_WAIT, 2},
        {MOVED, "vV* vVr!", CONTROL_WAIT, 1},
        {MOVED, "vr vr vr", CONTROL_WAIT, 0},
        {MOVED, "vV* vV vV! vVr!", CONTROL_WAIT, 3},
        {MOVED, "vV* vV vV - vVr!", CONTROL_REMOVE_MEMBER, 4},
        /* New addresses */
        {MOVED, "vV* vVom vV", CONTROL_RECORD_ADDRESSES, 0},
        {LOCAL, "-m", CONTROL_RECORD_ADDRESSES, 0},
        {MOVED, "vV* vVo vVx", CONTROL_UPDATE_MEMBER, 1},
        {MOVED, "vVo* vVo vVt", CONTROL_PARK_MEMBER, 2},
        /* Defragmentation */
        {MOVED, "vV* vVf vVf", CONTROL_DEFRAGMENT, 1},
        {MOVED, "vVf* vV vV", CONTROL_LEAD_ETCD, 2},
        {MOVED, "vV* vVs vV", CONTROL_REST, 0},
        {MOVED, "vV* vVf vV vV vV!", CONTROL_REST, 0},
        {MOVED, "vV* vVf", CONTROL_REST, 0},
        {MOVED, "vV* vVfb vV", CONTROL_REST, 0},
        {MOVED, "vVa* vVaq vVa", CONTROL_REST, 0},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct scene scene = scene_of(rows[i].journal, rows[i].hosts);
        const struct control_step step = control_plan(&scene.hosts, &scene.members);

        if (step.action != rows[i].action || step.host != rows[i].host)
            fail_msg("row %zu (%s): action %d for host %d", i, rows[i].hosts, (int)step.action, step.host);
    }
}

static void clears_the_alarm_once_there_is_space(void **state)
{
    static const struct {
        const char *hosts;
        enum control_action action;
        int host;
    } rows[] = {
        {"vVq* vVq vVq", CONTROL_REST, 0},           {"vVaqu* vVaqu vVaqu", CONTROL_WAIT, 0},
        {"vVaqu vVaq* vVaq", CONTROL_DEFRAGMENT, 1}, {"vVa vVa* vVaq", CONTROL_DEFRAGMENT, 2},
        {"vVa vVa* vVaqb", CONTROL_WAIT, 0},         {"vVaqu vVa* vVa", CONTROL_WAIT, 0},
        {"vVa vVa* vVa", CONTROL_CLEAR_ALARM, 1},    {"vV! vVaq vVa*", CONTROL_DEFRAGMENT, 1},
        {"vV! vVa vVa*", CONTROL_CLEAR_ALARM, 2},    {"vV! vV! vVaq", CONTROL_WAIT, 0},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct scene scene = scene_of(MOVED, rows[i].hosts);
        const struct control_step step = control_plan_space(&scene.hosts, &scene.members);

        if (step.action != rows[i].action || step.host != rows[i].host)
            fail_msg("row %zu (%s): action %d for host %d", i, rows[i].hosts, (int)step.action, step.host);
    }
}

static void admits_only_compatible_releases(void **state)
{
    const struct control_release installed = control_release_of("3.6.0-rc.3\n");
    struct control_members members = {0};

    (void)state;
    assert_string_equal(control_cluster_release(&members, installed).text, "3.6.0");
    members.at[1].release = control_release_of("3.5.16");
    members.at[2].release = control_release_of("3.4.23");
    const struct control_release cluster = control_cluster_release(&members, installed);

    assert_string_equal(cluster.text, "3.4.23");
    assert_true(control_release_can_join(control_release_of("3.4.1"), cluster));
    assert_true(control_release_can_join(control_release_of("3.5.28"), cluster));
    assert_false(control_release_can_join(installed, cluster));
    assert_false(control_release_can_join(cluster, members.at[1].release));
    assert_int_equal(control_release_of("3").series + control_release_of("v3.4.1").series, 0);
}

static void guards_a_removal(void **state)
{
    static const struct {
        enum journal journal;
        const char *hosts;
        int host;
        const char *obstacle;
    } rows[] = {
        {LOCAL, "- -", 0, "only copy"},
        {COMMITTED, "vV* vV vV", 0, "only copy"},
        {LOCAL, "- -", 1, "none"},
        {MOVED, "vV* vV vV", 0, "none"},
        {MOVED, "vV* vV vV!", 2, "none"},
        {MOVED, "vV* vV vV!", 1, "majority"},
        {MOVED, "vV* vV vV! lL", 1, "majority"},
        {MOVED, "vV* vV vV vV!", 1, "none"},
        {MOVED, "vV* vV vV vV! vV!", 1, "majority"},
        {MOVED, "vV* vV", 1, "none"},
        {MOVED, "vV* j", 0, "majority"},
        {MOVED, "vV* vV vVx", 1, "still being removed"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct scene scene = scene_of(rows[i].journal, rows[i].hosts);
        const char *obstacle = control_removal_obstacle(&scene.hosts, &scene.members, rows[i].host);

        if (strstr(obstacle != NULL ? obstacle : "none", rows[i].obstacle) == NULL)
            fail_msg("row %zu (%s): expected %s", i, rows[i].hosts, rows[i].obstacle);
    }
}

static void creates_etcd_only_once(void **state)
{
    static const struct {
        enum journal journal;
        const char *hosts;
        int host;
        bool has_data;
        enum control_etcd_mode mode;
    } rows[] = {
        {LOCAL, "- - j", 0, false, CONTROL_ETCD_OFF},      {LOCAL, "- - -", 0, false, CONTROL_ETCD_NEW},
        {LOCAL, "- - -", 0, true, CONTROL_ETCD_EXISTING},  {LOCAL, "- - -", 1, false, CONTROL_ETCD_OFF},
        {LOCAL, "v l -", 1, false, CONTROL_ETCD_EXISTING}, {MOVED, "v v v", 0, false, CONTROL_ETCD_LOST},
        {MOVED, "- v v", 0, false, CONTROL_ETCD_OFF},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct scene scene = scene_of(rows[i].journal, rows[i].hosts);

        if (control_etcd_mode(&scene.hosts, rows[i].host, rows[i].has_data) != rows[i].mode)
            fail_msg("row %zu (%s)", i, rows[i].hosts);
    }
}

static void replaces_only_members_of_a_committed_list(void **)
{
    const struct scene early = scene_of(LOCAL, "v v v");
    const struct scene late = scene_of(MOVED, "v vx -");

    assert_false(control_member_is_replaceable(&early.hosts, &early.hosts.at[0]));
    assert_true(control_member_is_replaceable(&late.hosts, &late.hosts.at[0]));
    assert_false(control_member_is_replaceable(&late.hosts, &late.hosts.at[1]));
    assert_false(control_member_is_replaceable(&late.hosts, &late.hosts.at[2]));
}

static void discards_etcd_only_before_the_move(void **state)
{
    struct scene early = scene_of(LOCAL, "v v l -");
    struct scene late = scene_of(COMMITTED, "v v v");

    (void)state;
    control_hosts_drop(&early.hosts, 1);
    assert_int_equal(early.hosts.flags, CONTROL_GENERATION);
    assert_int_equal(control_etcd_mode(&early.hosts, 0, false), CONTROL_ETCD_NEW);
    assert_int_equal(control_etcd_mode(&early.hosts, 1, false), CONTROL_ETCD_OFF);
    control_hosts_drop(&late.hosts, 1);
    assert_int_equal(late.hosts.flags, CONTROL_COMMITTED);
    assert_int_equal(late.hosts.at[1].member, UINT64_MAX - 2);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(plans_the_next_step),
        cmocka_unit_test(clears_the_alarm_once_there_is_space),
        cmocka_unit_test(admits_only_compatible_releases),
        cmocka_unit_test(guards_a_removal),
        cmocka_unit_test(creates_etcd_only_once),
        cmocka_unit_test(replaces_only_members_of_a_committed_list),
        cmocka_unit_test(discards_etcd_only_before_the_move),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
