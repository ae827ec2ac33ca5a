/* The model of inodes: it predicts what the manual promises, and its judges reject each kind of wrong reply. */
#include "sim/model/inodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { HOME, HOME_2, INBOX, VAULT, SHARED, NESTED };

#define OK SIM_STATUS_BIT(DFS_OK)
#define DENIED SIM_STATUS_BIT(DFS_DENIED)
#define CONTENTS 8

/* Content N has N bytes, and is version N with the file ID N. */
static struct sim_bytes contents[CONTENTS];
static struct sim_protection protections[CONTENTS];
static struct sim_inodes model;
static struct dfs_why why;

static int setup(void **state)
{
    static const enum sim_access access[] = {SIM_ACCESS_BOTH, SIM_ACCESS_BOTH, SIM_ACCESS_WRITE,
                                             SIM_ACCESS_NONE, SIM_ACCESS_READ, SIM_ACCESS_BOTH};

    (void)state;
    for (uint32_t i = 0; i < CONTENTS; i++) {
        contents[i] = (struct sim_bytes){.number = i, .size = i, .protections = protections};
        protections[i] = (struct sim_protection){.replicas = i < 2 ? 3 : 1, .is_sealed = i == 2};
    }
    sim_inodes_init(&model, access);
    return 0;
}

static sim_statuses change(struct sim_inodes_change wanted)
{
    static struct sim_inodes after;
    const sim_statuses statuses = sim_inodes_change(&model, &wanted, &after);

    if ((statuses & OK) != 0)
        model = after;
    return statuses;
}
#define OWNER(VERB, ...) change((struct sim_inodes_change){.verb = SIM_INODES_##VERB, __VA_ARGS__})
#define GUEST(VERB, ...) OWNER(VERB, .is_guest = true, __VA_ARGS__)

static void put(uint32_t name, uint32_t content)
{
    assert_int_equal(OWNER(PUT, .name = name, .content = &contents[content]), OK);
}

/* Judges a listing with a current and a trashed version. 0: none. */
static bool lists(uint32_t name, uint8_t current, uint8_t trashed)
{
    const struct dfs_w_version versions[] = {
        {.version = current, .file = {{current}}, .size_bytes = current},
        {.version = trashed, .file = {{trashed}}, .size_bytes = trashed, .removed_ms = 1}};

    return sim_inodes_judge_versions(&model, name, versions + (current == 0), (uint32_t)(current != 0) + (trashed != 0),
                                     &why);
}

static void restoring_another_inode_changes_one_name(void **state)
{
    (void)state;
    put(HOME, 1);
    put(HOME_2, 2);
    assert_int_equal(OWNER(REMOVE, .name = HOME), OK);
    assert_true(lists(HOME, 0, 1));
    assert_int_equal(OWNER(LINK, .name = HOME_2, .to_name = HOME), OK);
    assert_int_equal(OWNER(RESTORE, .name = HOME, .trashed = 0), OK);
    assert_false(lists(HOME_2, 1, 0));
    assert_true(lists(HOME_2, 2, 0));
    assert_true(lists(HOME, 1, 2));
}

static void restoring_the_same_inode_changes_all_names(void **state)
{
    (void)state;
    put(HOME, 1);
    assert_int_equal(OWNER(LINK, .name = HOME, .to_name = VAULT), OK);
    put(HOME, 2);
    assert_true(lists(HOME, 2, 1));
    assert_int_equal(OWNER(RESTORE, .name = HOME, .trashed = 0), OK);
    assert_false(lists(VAULT, 2, 0));
    assert_true(lists(VAULT, 1, 0));
}

static void the_trash_neither_loses_nor_invents_versions(void **state)
{
    (void)state;
    put(HOME, 1);
    put(HOME, 2);
    assert_true(lists(HOME, 2, 0));
    assert_false(sim_inodes_judge_trash(&model, &why));
    assert_false(lists(HOME_2, 0, 1));
    assert_false(lists(HOME, 2, 3));
    assert_true(lists(HOME, 2, 1));
    assert_true(sim_inodes_judge_trash(&model, &why));
    assert_false(lists(HOME, 2, 0));
    assert_false(lists(HOME, 0, 1));
}

static void a_restored_file_keeps_its_entry_and_attributes(void **state)
{
    const struct dfs_w_item item = {.entry = 7, .size_bytes = 1, .attributes = {0600, 1, 2, 3}};
    struct dfs_w_item wrong[] = {item, item, item, item};

    (void)state;
    wrong[0].entry++;
    wrong[1].attributes.mode = 0644;
    wrong[2].attributes.uid++;
    wrong[3].attributes.modified_ns++;
    put(HOME, 1);
    assert_int_equal(OWNER(SET_ATTRIBUTES, .name = HOME, .attributes = item.attributes), OK);
    assert_int_equal(OWNER(SET_PROPERTY, .name = HOME, .property = 5), OK);
    assert_true(sim_inodes_judge_entry(&model, model.names[HOME].inode, 7, &why));
    assert_int_equal(OWNER(REMOVE, .name = HOME), OK);
    assert_true(lists(HOME, 0, 1));
    assert_int_equal(OWNER(RESTORE, .name = HOME, .trashed = 0), OK);
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        assert_false(sim_inodes_judge_item(&model, &model.names[HOME], &wrong[i], &why));
    assert_true(sim_inodes_judge_item(&model, &model.names[HOME], &item, &why));
    assert_int_equal(model.names[HOME].property, 5);
    put(VAULT, 1);
    assert_false(sim_inodes_judge_item(&model, &model.names[VAULT], &item, &why));
}

static void a_descriptor_follows_edits_but_no_replacement(void **state)
{
    (void)state;
    put(HOME, 1);
    sim_inodes_open(&model, 0, HOME, (struct sim_descriptor){.is_fixed = false});
    sim_inodes_open(&model, 1, HOME, (struct sim_descriptor){.is_fixed = false});
    sim_inodes_open(&model, 2, HOME, (struct sim_descriptor){.is_fixed = true});
    assert_int_equal(OWNER(EDIT, .descriptor = 0, .content = &contents[2]), OK);
    assert_true(sim_inodes_judge_trash(&model, &why));
    put(HOME, 3);
    assert_false(sim_inodes_judge_read(&model, 0, &contents[1], &why));
    assert_true(sim_inodes_judge_read(&model, 1, &contents[1], &why));
    assert_true(sim_inodes_judge_read(&model, 1, &contents[2], &why));
    assert_false(sim_inodes_judge_read(&model, 1, &contents[3], &why));
    assert_false(sim_inodes_judge_read(&model, 1, NULL, &why));
    assert_false(sim_inodes_judge_read(&model, 2, &contents[2], &why));
}

static void the_guest_gains_no_read_access(void **state)
{
    (void)state;
    put(HOME, 1);
    assert_int_equal(GUEST(LINK, .name = HOME, .to_name = INBOX), DENIED);
    assert_int_equal(GUEST(LINK, .name = HOME, .to_name = NESTED), OK);
    assert_int_equal(GUEST(RENAME, .name = NESTED, .to_name = INBOX), DENIED);
    assert_int_equal(GUEST(MOVE_DIRECTORY, .name = NESTED, .access = SIM_ACCESS_WRITE), DENIED);
    put(INBOX, 2);
    assert_int_equal(GUEST(RENAME, .name = INBOX, .to_name = HOME_2), DENIED);
    assert_int_equal(GUEST(EXCHANGE, .name = HOME, .to_name = INBOX), DENIED);
    assert_true(sim_inodes_judge_trash(&model, &why));
    model.names[HOME_2] = model.names[INBOX];
    assert_false(sim_inodes_judge_trash(&model, &why));
}

static void a_pin_shows_the_guest_no_later_version(void **state)
{
    (void)state;
    put(HOME, 1);
    sim_inodes_open(&model, 0, HOME, (struct sim_descriptor){.is_guest = true});
    sim_inodes_open(&model, 1, HOME, (struct sim_descriptor){.is_guest = false});
    assert_int_equal(OWNER(RENAME, .name = HOME, .to_name = VAULT), OK);
    assert_int_equal(OWNER(EDIT, .descriptor = 1, .content = &contents[2]), OK);
    assert_true(sim_inodes_judge_read(&model, 0, &contents[1], &why));
    assert_false(sim_inodes_judge_read(&model, 0, &contents[2], &why));
}

static void an_upload_changes_all_names_whoever_makes_it(void **state)
{
    (void)state;
    put(HOME, 1);
    assert_int_equal(OWNER(LINK, .name = HOME, .to_name = SHARED), OK);
    assert_int_equal(GUEST(PUT, .name = SHARED, .content = &contents[2]), DENIED);
    assert_int_equal(GUEST(PUT, .name = HOME, .content = &contents[2]), OK);
    assert_false(lists(SHARED, 1, 0));
    assert_true(lists(SHARED, 2, 0));
}

static void the_guest_reverts_a_readable_file_only_to_what_it_can_read(void **state)
{
    static struct sim_inodes before;

    (void)state;
    put(INBOX, 1);
    put(INBOX, 2);
    assert_true(lists(INBOX, 2, 1));
    assert_int_equal(OWNER(LINK, .name = INBOX, .to_name = HOME), OK);
    before = model;
    assert_int_equal(GUEST(RESTORE, .name = INBOX, .can_read = false), OK);
    assert_ptr_equal(model.names[INBOX].content, &contents[1]);
    assert_ptr_equal(model.names[HOME].content, &contents[2]);
    model = before;
    assert_int_equal(GUEST(RESTORE, .name = INBOX, .can_read = true), OK);
    assert_ptr_equal(model.names[HOME].content, &contents[1]);
}

/* Leaves the versions 1 and 2 of the inode with the entry 7 in the trash. */
static void remove_replaced_file(void)
{
    put(HOME, 1);
    assert_true(sim_inodes_judge_entry(&model, model.names[HOME].inode, 7, &why));
    put(HOME, 2);
    assert_true(lists(HOME, 2, 1));
    assert_int_equal(OWNER(RENAME, .name = HOME, .to_name = HOME_2), OK);
    sim_inodes_open(&model, 0, HOME_2, (struct sim_descriptor){.is_fixed = true});
    assert_int_equal(OWNER(REMOVE, .name = HOME_2), OK);
    assert_true(lists(HOME_2, 0, 2));
}

static bool may_restore_with_entry(uint32_t name, uint32_t trashed, uint64_t entry)
{
    static struct sim_inodes after;
    const struct sim_inodes_change restore = {
        .verb = SIM_INODES_RESTORE, .name = name, .trashed = trashed, .entry = entry};

    assert_int_equal(sim_inodes_change(&model, &restore, &after), OK);
    return sim_inodes_judge_entry(&after, after.names[name].inode, entry, &why);
}

static void only_the_newest_version_returns_with_its_entry(void **state)
{
    (void)state;
    remove_replaced_file();
    assert_false(may_restore_with_entry(HOME, 0, 7));
    assert_true(may_restore_with_entry(HOME, 0, 8));
    assert_true(may_restore_with_entry(HOME_2, 1, 7));
    assert_false(may_restore_with_entry(HOME_2, 1, 8));
    sim_inodes_fall_back(&model, 0);
    assert_true(may_restore_with_entry(HOME_2, 1, 7));
    assert_true(may_restore_with_entry(HOME_2, 1, 8));
}

static void an_open_file_keeps_its_entry_from_older_versions(void **state)
{
    (void)state;
    remove_replaced_file();
    assert_int_equal(OWNER(PURGE, .name = HOME_2, .trashed = 1), OK);
    assert_false(may_restore_with_entry(HOME, 0, 7));
    model.descriptors[0].inode = 0;
    assert_true(may_restore_with_entry(HOME, 0, 7));
    assert_true(may_restore_with_entry(HOME, 0, 8));
}

static void only_a_move_ends_the_access_to_an_open_file(void **state)
{
    (void)state;
    put(HOME, 1);
    put(NESTED, 2);
    sim_inodes_open(&model, 0, HOME, (struct sim_descriptor){.is_guest = true});
    sim_inodes_open(&model, 1, NESTED, (struct sim_descriptor){.is_guest = true});
    assert_int_equal(OWNER(LINK, .name = HOME, .to_name = VAULT), OK);
    assert_int_equal(OWNER(REMOVE, .name = HOME), OK);
    assert_true(lists(HOME, 0, 1));
    assert_int_equal(OWNER(RENAME, .name = VAULT, .to_name = INBOX), OK);
    assert_int_equal(OWNER(MOVE_DIRECTORY, .name = NESTED, .access = SIM_ACCESS_WRITE), OK);
    assert_false(model.descriptors[0].may_be_denied);
    assert_true(model.descriptors[1].may_be_denied);
    assert_int_equal(OWNER(RESTORE, .name = HOME), OK);
    assert_int_equal(OWNER(RENAME, .name = HOME, .to_name = VAULT), OK);
    assert_true(model.descriptors[0].may_be_denied);
}

static void each_name_counts_for_the_quota(void **state)
{
    (void)state;
    model.bytes_max = 5;
    put(HOME, 2);
    assert_int_equal(OWNER(LINK, .name = HOME, .to_name = HOME_2), OK);
    assert_int_equal(OWNER(LINK, .name = HOME, .to_name = VAULT), OK);
    assert_int_equal(OWNER(PUT, .name = VAULT, .content = &contents[3]), SIM_STATUS_BIT(DFS_QUOTA_EXCEEDED));
}

static void bytes_keep_their_replicas_and_encryption(void **state)
{
    const struct sim_bytes *content = &contents[4];

    (void)state;
    assert_true(sim_inodes_judge_block(content, (struct dfs_w_span){0, 4}, (struct sim_protection){3, true}, &why));
    assert_true(sim_inodes_judge_block(content, (struct dfs_w_span){3, 4}, (struct sim_protection){1, false}, &why));
    assert_false(sim_inodes_judge_block(content, (struct dfs_w_span){1, 4}, (struct sim_protection){2, true}, &why));
    assert_false(sim_inodes_judge_block(content, (struct dfs_w_span){0, 4}, (struct sim_protection){3, false}, &why));
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(restoring_another_inode_changes_one_name, setup),
        cmocka_unit_test_setup(restoring_the_same_inode_changes_all_names, setup),
        cmocka_unit_test_setup(the_trash_neither_loses_nor_invents_versions, setup),
        cmocka_unit_test_setup(a_restored_file_keeps_its_entry_and_attributes, setup),
        cmocka_unit_test_setup(a_descriptor_follows_edits_but_no_replacement, setup),
        cmocka_unit_test_setup(the_guest_gains_no_read_access, setup),
        cmocka_unit_test_setup(a_pin_shows_the_guest_no_later_version, setup),
        cmocka_unit_test_setup(an_upload_changes_all_names_whoever_makes_it, setup),
        cmocka_unit_test_setup(the_guest_reverts_a_readable_file_only_to_what_it_can_read, setup),
        cmocka_unit_test_setup(only_the_newest_version_returns_with_its_entry, setup),
        cmocka_unit_test_setup(an_open_file_keeps_its_entry_from_older_versions, setup),
        cmocka_unit_test_setup(only_a_move_ends_the_access_to_an_open_file, setup),
        cmocka_unit_test_setup(each_name_counts_for_the_quota, setup),
        cmocka_unit_test_setup(bytes_keep_their_replicas_and_encryption, setup),
    };

    return cmocka_run_group_tests_name("sim/inodes", tests, NULL, NULL);
}
