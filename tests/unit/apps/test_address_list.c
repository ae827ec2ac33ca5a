#include "apps/common/address_list.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static void reads_one_and_several(void **state)
{
    struct dfs_address_list list;
    struct dfs_why why;

    (void)state;
    assert_int_equal(dfs_address_list_read("meta1:7401", &list, &why), DFS_OK);
    assert_int_equal(list.count, 1);
    assert_string_equal(list.at[0], "meta1:7401");
    assert_int_equal(dfs_address_list_read(" meta1:7401,[::1]:7402 ,  10.0.0.3:7403", &list, &why), DFS_OK);
    assert_int_equal(list.count, 3);
    assert_string_equal(list.at[0], "meta1:7401");
    assert_string_equal(list.at[1], "[::1]:7402");
    assert_string_equal(list.at[2], "10.0.0.3:7403");
}

static void says_what_is_wrong(void **state)
{
    static const struct {
        const char *text;
        const char *words;
    } cases[] = {
        {"", "invalid address \"\": expected HOST:PORT"},
        {"meta1", "invalid address \"meta1\""},
        {"meta1:7401,meta2", "invalid address \"meta2\""},
        {"meta1:7401,meta2:x", "\"meta2:x\": the port must be a number"},
        {"meta1:7401,", "empty address"},
        {"meta1:7401,,meta2:7401", "empty address"},
        {"meta1:7401, meta1:7401", "duplicate address \"meta1:7401\""},
        {"m:1,m:2,m:3,m:4,m:5,m:6,m:7,m:8,m:9,m:10", "the limit is 9"},
    };
    char text[DFS_ADDRESS_LIST_BYTES + 1];
    struct dfs_address_list list;
    struct dfs_why why;

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(dfs_address_list_read(cases[i].text, &list, &why), DFS_BAD_CONFIG);
        if (strstr(why.text, cases[i].words) == NULL)
            fail_msg("\"%s\": %s", cases[i].text, why.text);
    }
    memset(text, ' ', sizeof text);
    memcpy(text, "m:1,m:2", 7);
    text[sizeof text - 1] = '\0';
    assert_int_equal(dfs_address_list_read(text, &list, &why), DFS_BAD_CONFIG);
    assert_non_null(strstr(why.text, "longer than"));
}

static void resolves_all_addresses_or_only_the_first(void **state)
{
    struct dfs_addr addrs[DFS_METADATA_MAX];
    struct dfs_why why;

    (void)state;
    assert_int_equal(dfs_address_list_resolve("127.0.0.1:1,127.0.0.2:2", true, addrs, &why), DFS_OK);
    assert_int_equal(addrs[0].port, 1);
    assert_int_equal(addrs[1].port, 2);
    assert_int_equal(dfs_address_list_resolve("127.0.0.1:1,127.0.0.2:2", false, addrs, &why), DFS_OK);
    assert_int_equal(addrs[0].port, 1);
    assert_int_equal(addrs[1].port, 0);
    assert_int_equal(dfs_address_list_resolve("127.0.0.1:1,", false, addrs, &why), DFS_BAD_CONFIG);
}

static void gives_the_first_address_and_the_others(void **state)
{
    const struct dfs_addr *none = NULL;
    struct dfs_servers_at at;
    struct dfs_why why;

    (void)state;
    assert_int_equal(dfs_address_list_name("127.0.0.1:1", NULL, none, &at, &why), DFS_OK);
    assert_int_equal(at.addr.port, 1);
    assert_string_equal(at.name, "127.0.0.1:1");
    assert_int_equal(at.others.count, 0);
    assert_int_equal(dfs_address_list_name("127.0.0.1:1, 127.0.0.1:2,127.0.0.1:3", NULL, none, &at, &why), DFS_OK);
    assert_int_equal(at.others.count, 2);
    assert_int_equal(at.others.at[0].addr.port, 2);
    assert_int_equal(at.others.at[1].addr.port, 3);
    assert_string_equal(at.others.at[1].name, "127.0.0.1:3");
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(reads_one_and_several),
        cmocka_unit_test(says_what_is_wrong),
        cmocka_unit_test(resolves_all_addresses_or_only_the_first),
        cmocka_unit_test(gives_the_first_address_and_the_others),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
