/* The records of the control plane. The JSON here is as release 0.6 writes and reads it. */
#include "apps/common/control/record.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#define NODE "6fa459ea-ee8a-4ca4-894e-db77e160355e"

/* Single quotes stand for double ones. */
static json_t *json_of(const char *text)
{
    char *copy = strdup(text);

    for (char *at = copy; (at = strchr(at, '\'')) != nullptr;)
        *at = '"';
    json_t *json = json_loads(copy, 0, nullptr);

    free(copy);
    assert_non_null(json);
    return json;
}

static void expect_json(json_t *take_json, const char *text)
{
    json_auto_t *json = take_json;
    json_auto_t *expected = json_of(text);

    assert_true(json_equal(json, expected));
}

static void test_reads_nested_lists_and_ignores_unknown_keys(void **)
{
    CONTROL_SCOPED(offer_request)
    offer = control_read_offer_request(
        json_of("{'verb':'offer','name':'h2','later':[1],'fresh':true,'kept':[],'disks':["
                "{'path':'/a','node':'','server':'h2','empty':false},{'path':'/b','node':'" NODE "','empty':true}]}"));
    char id[DFS_ID_TEXT_BYTES];

    assert_false(offer.is_malformed);
    assert_true(offer.fresh && !offer.member);
    assert_string_equal(offer.etcd, "");
    assert_int_equal(offer.disks.count, 2);
    assert_true(dfs_id_is_zero(&offer.disks.at[0].node));
    assert_string_equal(offer.disks.at[1].server, "");
    dfs_id_print(&offer.disks.at[1].node, id);
    assert_string_equal(id, NODE);
}

static void test_notices_wrong_types(void **)
{
    static const char *const cases[] = {"[]",           "{'name':1}",    "{'fresh':'yes'}",
                                        "{'disks':{}}", "{'disks':[1]}", "{'disks':[{'node':'x'}]}"};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        CONTROL_SCOPED(offer_request) offer = control_read_offer_request(json_of(cases[i]));

        assert_true(offer.is_malformed);
        assert_string_equal(offer.name, "");
    }
}

static void test_missing_file_has_the_defaults(void **)
{
    CONTROL_SCOPED(config) config = control_read_config(nullptr);

    assert_true(config.source == nullptr && config.http == nullptr && !config.is_malformed);
    assert_string_equal(config.data_dir, "");
}

/* The key itself requests the data secrets, even with the value 0. */
static void test_only_a_set_number_is_sent(void **)
{
    CONTROL_SCOPED(state_request) zero = control_read_state_request(json_of("{'highest_secret':0}"));

    assert_true(zero.highest_secret.is_set);
    expect_json(control_write_state_request(&zero), "{'highest_secret':0}");
    expect_json(control_write_state_request(&(struct control_state_request){}), "{}");
}

static void test_entries_are_replaced_and_removed(void **)
{
    CONTROL_SCOPED(token_reply) reply = control_read_token_reply(json_of("{'h2':'a','h3':'b','h4':'c'}"));

    assert_string_equal(*control_text_at(&reply.by_name, "h3"), "b");
    reply.by_name.at[1].key = nullptr;
    assert_null(control_text_at(&reply.by_name, "h3"));
    CONTROL_ADD(reply.by_name, (struct control_text_entry){"h2", "d"});
    expect_json(control_write_token_reply(&reply), "{'h2':'d','h4':'c'}");
}

static void test_token_keeps_what_it_admits(void **)
{
    static const char text[] = "{'id':'host-a','hash':'00','expires_s':9,'disks':true,'control':2,'admitted':['h2'],"
                               "'replaces':['" NODE "'],'gateway':'gw','witness':false}";
    CONTROL_SCOPED(token) token = control_read_token(json_of(text));

    expect_json(control_write_token(&token), text);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_reads_nested_lists_and_ignores_unknown_keys),
        cmocka_unit_test(test_notices_wrong_types),
        cmocka_unit_test(test_missing_file_has_the_defaults),
        cmocka_unit_test(test_only_a_set_number_is_sent),
        cmocka_unit_test(test_entries_are_replaced_and_removed),
        cmocka_unit_test(test_token_keeps_what_it_admits),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
