/* The validation of ACLs, and who certainly has access. */
#include "core/wire/acl.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define NONE UINT32_MAX
#define ACL(...) acl_of((const struct entry[]){__VA_ARGS__, {0, 0, 0}})

enum { OWNER = 1, USER = 2, OWNING_GROUP = 4, GROUP = 8, MASK = 16, OTHER = 32 };

struct entry {
    uint32_t tag;
    uint32_t permissions;
    uint32_t id;
};

static struct dfs_xattr acl;

static void put(uint32_t value, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++)
        acl.value[acl.value_bytes++] = (uint8_t)(value >> (8 * i));
}

static const struct dfs_xattr *acl_of(const struct entry *entries)
{
    acl = (struct dfs_xattr){.name = DFS_XATTR_DEFAULT_ACL};
    put(2, 4);
    for (; entries->tag != 0; entries++) {
        put(entries->tag, 2);
        put(entries->permissions, 2);
        put(entries->id, 4);
    }
    return &acl;
}

static void validation_is_that_of_linux(void **state)
{
    const struct entry owner = {OWNER, 6, NONE};
    const struct entry user = {USER, 6, 7};
    const struct entry group = {OWNING_GROUP, 4, NONE};
    const struct entry mask = {MASK, 6, NONE};
    const struct entry other = {OTHER, 0, NONE};

    (void)state;
    assert_true(dfs_acl_is_valid(ACL(owner, group, other)));
    assert_true(dfs_acl_is_valid(ACL(owner, group, mask, other)));
    assert_true(dfs_acl_is_valid(ACL(owner, user, user, group, {GROUP, 7, 0}, mask, other)));
    assert_false(dfs_acl_is_valid(ACL(owner, user, group, other)));
    assert_false(dfs_acl_is_valid(ACL(owner, group, user, mask, other)));
    assert_false(dfs_acl_is_valid(ACL(owner, owner, group, other)));
    assert_false(dfs_acl_is_valid(ACL(owner, group, mask, mask, other)));
    assert_false(dfs_acl_is_valid(ACL(owner, mask, other)));
    assert_false(dfs_acl_is_valid(ACL(owner, group, mask)));
    assert_false(dfs_acl_is_valid(ACL(group, mask, other)));
    assert_false(dfs_acl_is_valid(ACL(owner, {USER, 6, NONE}, group, mask, other)));
    assert_false(dfs_acl_is_valid(ACL(owner, {USER, 8, 7}, group, mask, other)));
    assert_false(dfs_acl_is_valid(ACL(owner, {3, 6, 7}, group, mask, other)));
    assert_false(dfs_acl_is_valid(ACL(owner, group, other, {64, 0, NONE})));
    for (size_t bytes = ACL(owner, group, other)->value_bytes; bytes-- > 0;) {
        acl.value_bytes = bytes;
        assert_false(dfs_acl_is_valid(&acl));
    }
    assert_true(dfs_acl_is_valid(ACL(owner, group, other)));
    acl.value[0] = 1;
    assert_false(dfs_acl_is_valid(&acl));
}

static void access_is_sure_only_if_no_group_can_deny_it(void **state)
{
    (void)state;
    (void)ACL({OWNER, 6, NONE}, {USER, 7, 7}, {USER, 0, 8}, {OWNING_GROUP, 4, NONE}, {GROUP, 6, 20}, {MASK, 6, NONE},
              {OTHER, 6, NONE});
    assert_true(dfs_acl_surely_grants(&acl, 10, 7, 99, 6));
    assert_false(dfs_acl_surely_grants(&acl, 10, 7, 99, 1)); /* the mask */
    assert_false(dfs_acl_surely_grants(&acl, 10, 8, 20, 4));
    assert_true(dfs_acl_surely_grants(&acl, 10, 9, 20, 6));
    assert_false(dfs_acl_surely_grants(&acl, 10, 9, 10, 6));
    assert_true(dfs_acl_surely_grants(&acl, 10, 9, 99, 4));
    assert_false(dfs_acl_surely_grants(&acl, 10, 9, 99, 6)); /* the user may be in the owning group */
}

static void a_directory_has_room_for_the_largest_default_acl(void **state)
{
    struct entry entries[DFS_ACL_DEFAULT_ENTRIES_MAX + 1] = {{OWNER, 7, NONE}};
    struct dfs_xattrs_text parent = {.count = 0};
    struct dfs_xattrs_text child;
    struct dfs_xattr found;
    uint32_t mode = 02755;
    size_t count = 1;

    (void)state;
    for (; count < DFS_ACL_DEFAULT_ENTRIES_MAX - 3; count++)
        entries[count] = (struct entry){USER, 7, (uint32_t)count};
    entries[count++] = (struct entry){OWNING_GROUP, 5, NONE};
    entries[count++] = (struct entry){MASK, 7, NONE};
    entries[count] = (struct entry){OTHER, 0, NONE};
    dfs_xattrs_append(&parent, acl_of(entries));
    assert_true(dfs_acl_inherit(dfs_xattrs_view(&parent), DFS_KIND_FOLDER, 022, &mode, &child));
    assert_int_equal(mode, 02770);
    assert_true(dfs_xattrs_find(dfs_xattrs_view(&child), DFS_XATTR_ACCESS_ACL, &found));
    assert_int_equal(dfs_acl_entries(&found), DFS_ACL_DEFAULT_ENTRIES_MAX);
    assert_true(dfs_xattrs_find(dfs_xattrs_view(&child), DFS_XATTR_DEFAULT_ACL, &found));
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(validation_is_that_of_linux),
        cmocka_unit_test(access_is_sure_only_if_no_group_can_deny_it),
        cmocka_unit_test(a_directory_has_room_for_the_largest_default_acl),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
