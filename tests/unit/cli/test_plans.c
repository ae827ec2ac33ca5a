/* The plans of the commands for hosts, over all combinations of their facts. */
#include "apps/cli/plans/plan.h"
#include "tests/support/combinations.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const struct dfs_id ours = {{1}};
static const struct dfs_id theirs = {{2}};
static char path[] = "/srv/disk";
static struct host_disks disks;

/* Returns whether the plan is no refusal. */
static bool is_accepted(const struct plan *plan)
{
    if (plan->status == DFS_OK)
        return true;
    assert_int_equal(plan->count, 0);
    assert_true(plan->why.text[0] != '\0');
    return false;
}

/* Every state that host_disks_examine and an offer can leave, after an absent disk. */
static void choose_disk(struct combinations *all)
{
    const struct host_disk states[] = {
        {.kind = HOST_DISK_NEW},
        {.kind = HOST_DISK_EMPTY},
        {.kind = HOST_DISK_EMPTY, .is_successor = true},
        {.kind = HOST_DISK_UNFINISHED, .cluster = ours},
        {.kind = HOST_DISK_CONFIGURED, .cluster = ours},
        {.kind = HOST_DISK_ADOPTED, .cluster = ours},
        {.kind = HOST_DISK_ADOPTED, .cluster = theirs},
    };
    const unsigned choice = choose(all, 1 + sizeof states / sizeof states[0]);

    if (choice == 0)
        return;
    disks.at[disks.count] = states[choice - 1];
    disks.at[disks.count++].path = path;
}

static void choose_disks(struct combinations *all)
{
    disks.count = 0;
    disks.is_fresh = either(all);
    choose_disk(all);
    choose_disk(all);
}

/* No store is touched unless it is this cluster's, and no working server is set up again. */
static void set_up(struct host_disk *disk)
{
    assert_false(dfs_id_equal(&disk->cluster, &theirs));
    assert_int_not_equal(disk->kind, HOST_DISK_CONFIGURED);
    *disk = (struct host_disk){.kind = HOST_DISK_CONFIGURED, .cluster = ours, .path = path};
    disks.is_fresh = false;
}

static void test_init(void **)
{
    unsigned created = 0;

    for (struct combinations all = {}; combinations_next(&all);) {
        struct init_facts facts = {.config_dir = "/etc/dfs", .disks = &disks};

        choose_disks(&all);
        facts.sets_up_host = either(&all) || disks.count > 0;
        facts.exists = either(&all);
        facts.has_other_hosts = either(&all) && facts.exists;
        facts.adds_recommended = either(&all);
        facts.adds_recipient = either(&all);
        facts.has_secrets = either(&all);
        facts.has_foreign_ca = either(&all);
        struct plan plan = plan_init(&facts);

        if (!is_accepted(&plan))
            continue;
        for (int i = 0; i < plan.count; i++) {
            if (plan.at[i].action == INIT_CREATE) {
                /* New secrets would make the old cluster's blocks unreadable. */
                assert_false(facts.exists || facts.has_secrets);
                facts = (struct init_facts){.config_dir = facts.config_dir,
                                            .sets_up_host = facts.sets_up_host,
                                            .exists = true,
                                            .has_secrets = true,
                                            .disks = &disks};
                created++;
                continue;
            }
            struct host_disk *disk = &disks.at[plan.at[i].disk];

            /* Only the agent may let a disk take the place of a server of this cluster. */
            assert_true(facts.exists && disk->kind != HOST_DISK_ADOPTED);
            assert_true(disk->kind != HOST_DISK_EMPTY || plan_has(&plan, INIT_CREATE));
            set_up(disk);
        }
        plan = plan_init(&facts);
        assert_int_equal(plan.count, 0);
        assert_int_equal(plan.status == DFS_OK, facts.sets_up_host);
    }
    assert_true(created > 0);
}

static struct join_facts choose_join(struct combinations *all)
{
    static const enum dfs_status answers[] = {DFS_OK, DFS_DENIED, DFS_REFUSED};
    struct join_facts facts = {.disks = &disks, .denial = "the agent's reason", .cluster = ours};

    choose_disks(all);
    facts.declines_control = either(all);
    facts.has_gateway_options = either(all);
    facts.gives_name = either(all);
    facts.controls_units = either(all);
    facts.standing = (enum control_standing)choose(all, 3);
    facts.was_joining = either(all);
    facts.has_gateway = either(all);
    facts.has_name = either(all);
    facts.offer = answers[choose(all, 3)];
    facts.admits_control = either(all) && facts.standing != CONTROL_MEMBER && !facts.declines_control;
    facts.admits_gateway = either(all);
    return facts;
}

static void apply_join(struct join_facts *facts, const struct plan *plan, int at)
{
    struct host_disk *disk = &disks.at[plan->at[at].disk];

    switch ((enum join_action)plan->at[at].action) {
    case JOIN_ADD_CONTROL:
        assert_int_equal(at, 0);
        assert_true(facts->offer == DFS_OK && facts->admits_control);
        facts->standing = CONTROL_MEMBER;
        facts->admits_control = false;
        facts->has_name = true;
        break;
    case JOIN_STOP_DISK: /* so never a server that has blocks */
        assert_true(facts->offer == DFS_OK && facts->controls_units && host_disk_has_lost_store(disk));
        break;
    case JOIN_SET_UP_DISK:
        assert_true(facts->offer == DFS_OK || disk->kind == HOST_DISK_UNFINISHED);
        facts->has_name |= disk->kind != HOST_DISK_EMPTY || disks.is_fresh;
        set_up(disk);
        break;
    case JOIN_ADD_GATEWAY:
        assert_true(facts->offer == DFS_OK && facts->admits_gateway && !facts->has_gateway);
        facts->has_gateway = true;
        break;
    }
}

static void test_join(void **)
{
    unsigned changed = 0;

    for (struct combinations all = {}; combinations_next(&all);) {
        struct join_facts facts = choose_join(&all);
        struct plan plan = plan_join(&facts);

        if (!is_accepted(&plan))
            continue;
        for (int i = 0; i < plan.count; i++)
            apply_join(&facts, &plan, i);
        changed += plan.count > 0;
        plan = plan_join(&facts);
        assert_int_equal(plan.status, DFS_OK);
        assert_int_equal(plan.count, 0);
        facts.offer = DFS_DENIED; /* the token has expired since */
        plan = plan_join(&facts);
        assert_int_equal(plan.count, 0);
        assert_true(plan.status == DFS_OK || facts.standing != CONTROL_MEMBER);
    }
    assert_true(changed > 0);
}

/* What the command may find each time that it looks. */
static void choose_look(struct combinations *all, struct removal_facts *facts)
{
    facts->is_running = either(all);
    facts->left = (struct cli_without){.wanted = 2, .thin_bytes = 1000};
    facts->left.nowhere_else = either(all);
    facts->left.unreadable = either(all);
    facts->left.disputed = either(all);
    facts->left.orphans = either(all);
    facts->left.thin = either(all);
    facts->left.keepers = 1 + choose(all, 2);
    facts->left.room_bytes = UINT64_C(1000) * either(all);
    facts->left.refusal[0] = (char)('x' * either(all));
}

static void apply_removal(struct removal_facts *facts, enum removal_action action)
{
    const struct cli_without *left = &facts->left;
    const bool has_last = facts->has_servers && left->nowhere_else + left->unreadable + left->disputed > 0;

    /* The user can give up the blocks only of a dead host, and a refusal must precede all that cannot be undone. */
    if (action != REMOVAL_DRAIN) {
        assert_true(!has_last || (facts->forces && !facts->is_running));
        assert_true(!facts->has_servers || !facts->is_running || (facts->is_drained && left->orphans == 0));
    }
    switch (action) {
    case REMOVAL_DRAIN:
        facts->has_own_drain = facts->is_drained = true;
        break;
    case REMOVAL_LEAVE_CONTROL:
        facts->is_control = false;
        break;
    case REMOVAL_UNDRAIN:
        facts->has_own_drain = false;
        break;
    case REMOVAL_FORGET_GATEWAYS:
        facts->has_gateways = false;
        break;
    case REMOVAL_FORGET_SERVERS:
    case REMOVAL_REVOKE_SERVERS:
        assert_int_equal(action == REMOVAL_REVOKE_SERVERS, facts->is_running || facts->revokes);
        assert_false(facts->is_control || facts->has_gateways);
        assert_true(facts->is_running || !facts->has_own_drain);
        facts->has_servers = false;
        break;
    }
}

/* The command plans anew after each step, so these combinations include a host that dies or returns in between. */
static void test_removal(void **)
{
    unsigned removed = 0;

    for (struct combinations all = {}; combinations_next(&all);) {
        struct removal_facts facts = {};

        facts.forces = either(&all);
        facts.revokes = either(&all);
        facts.is_control = either(&all);
        facts.has_gateways = either(&all);
        facts.has_servers = either(&all);
        facts.has_own_drain = either(&all);
        facts.is_drained = either(&all);
        choose_look(&all, &facts);
        struct plan plan = plan_removal(&facts);

        for (int steps = 0; is_accepted(&plan) && plan.count > 0; steps++) {
            assert_true(steps < 5);
            apply_removal(&facts, plan.at[0].action);
            plan = plan_removal(&facts);
        }
        if (plan.status == DFS_OK)
            assert_false(facts.is_control || facts.has_gateways || facts.has_servers);
        removed += plan.status == DFS_OK;
    }
    assert_true(removed > 0);
}

static const char *maybe(struct combinations *all, const char *text)
{
    if (either(all))
        return text;
    return nullptr;
}

static void check_restore(const struct restore_facts *facts, const struct plan *plan)
{
    const bool has_used_store = facts->locked != nullptr || (facts->filled != nullptr && !facts->was_interrupted);
    bool is_clear = !facts->is_configured && facts->secret == nullptr && !has_used_store;
    bool is_confirmed = facts->is_confirmed;

    for (int i = 0; i < plan->count; i++) {
        switch ((enum restore_action)plan->at[i].action) {
        case RESTORE_CONFIRM:
            assert_true(facts->can_ask);
            is_confirmed = true;
            break;
        case RESTORE_SET_ASIDE:
            assert_true(is_confirmed && facts->has_ca && !facts->has_other_ca && facts->obstacle == nullptr);
            is_clear = true;
            break;
        case RESTORE_REPLACE_STORES:
            assert_true(is_confirmed && facts->is_local && !facts->is_running && !facts->has_standbys);
            break;
        case RESTORE_WRITE: /* the only step that deletes or overwrites anything */
            assert_true(is_clear && !facts->is_local && !facts->has_other_ca);
            break;
        }
    }
}

static void test_restore(void **)
{
    unsigned restored = 0;

    for (struct combinations all = {}; combinations_next(&all);) {
        struct restore_facts facts = {.config_dir = "/etc/dfs"};

        facts.is_confirmed = either(&all);
        facts.can_ask = either(&all);
        facts.is_local = either(&all);
        facts.has_standbys = either(&all);
        facts.is_running = either(&all);
        facts.has_ca = either(&all);
        facts.has_other_ca = either(&all);
        facts.was_interrupted = either(&all);
        facts.is_configured = either(&all);
        facts.secret = maybe(&all, "root.secret");
        facts.locked = maybe(&all, "meta");
        facts.filled = maybe(&all, "auth");
        facts.obstacle = maybe(&all, "it is running");
        struct plan plan = plan_restore(&facts);

        if (!is_accepted(&plan))
            continue;
        check_restore(&facts, &plan);
        restored++;
        /* The restored host may have newer metadata by now, so it is replaced again only if the user says so again. */
        facts = (struct restore_facts){.config_dir = facts.config_dir,
                                       .can_ask = facts.can_ask,
                                       .is_local = facts.is_local,
                                       .has_ca = true,
                                       .is_configured = true,
                                       .filled = "auth"};
        plan = plan_restore(&facts);
        assert_true(!is_accepted(&plan) || plan.at[0].action == RESTORE_CONFIRM);
    }
    assert_true(restored > 0);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_init),
        cmocka_unit_test(test_join),
        cmocka_unit_test(test_removal),
        cmocka_unit_test(test_restore),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
