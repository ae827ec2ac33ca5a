/* Names of hosts in scenarios: single hosts, sets, and groups of a partition. */
#include "sim/scenario/hosts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static const struct sim_host_counts counts = {.data = 4, .clients = 2, .zones = 2, .sites = 2};

/* The names with blanks between them. */
static struct sim_host_refs refs_of(const char *names)
{
    struct sim_host_refs refs = {.count = 0};

    while (*names != '\0') {
        char name[SIM_HOST_NAME_BYTES] = "";
        const size_t length = strcspn(names, " ");

        assert_in_range(length, 1, sizeof name - 1);
        memcpy(name, names, length);
        assert_true(sim_host_ref_parse(name, &refs.refs[refs.count++]));
        names += length + (names[length] == ' ');
    }
    return refs;
}

/* auth, meta, d1..d4, c1, c2 as "1" and "0" */
static void assert_set(const struct sim_host_set *set, const char *expected)
{
    for (uint32_t i = 0; i < sim_hosts_count(counts); i++) {
        if (sim_host_set_has(set, i) != (expected[i] == '1'))
            fail_msg("host %u of %s", i, expected);
    }
    assert_int_equal(strlen(expected), sim_hosts_count(counts));
}

static void sets_are_the_hosts_that_they_name(void **state)
{
    static const char *const rows[][2] = {
        {"auth meta", "11000000"}, {"data", "00111100"}, {"clients d2", "00010011"}, {"zone-1 zone-1", "00010100"},
        {"all", "11111111"},       {"rest", "00000000"}, {"site-0", "11101010"},     {"site-1", "00010101"}};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct sim_host_refs refs = refs_of(rows[i][0]);
        struct sim_host_set set = {{0}};

        sim_host_refs_expand(&refs, counts, &set);
        assert_set(&set, rows[i][1]);
    }
}

static void hosts_without_a_group_belong_to_rest(void **state)
{
    const struct sim_host_refs groups[3] = {refs_of("d1 c1"), refs_of("rest"), refs_of("data auth")};
    struct sim_host_set sets[3];

    (void)state;
    sim_host_groups_expand(groups, 3, counts, sets);
    assert_set(&sets[0], "00100010"); /* d1 is also in the third group */
    assert_set(&sets[1], "01000001");
    assert_set(&sets[2], "10011100");
    sim_host_groups_expand(groups, 1, counts, sets);
    assert_set(&sets[0], "00100010");
}

/* auth, meta, d1..d4, c1, c2, meta2, meta3 and the journal */
static void several_metadata_servers_come_after_all_others(void **state)
{
    static const struct sim_host_counts three = {.data = 4, .clients = 2, .zones = 2, .sites = 2, .metadata = 3};
    static const char *const rows[][2] = {
        {"meta", "0100000000000"},    {"meta2", "0000000010000"},  {"metadata", "0100000011000"},
        {"all", "1111111111000"},     {"site-0", "1110101001000"}, {"site-1", "0001010110000"},
        {"journal", "0000000000111"},
    };
    const struct sim_host_refs groups[2] = {refs_of("meta c1"), refs_of("rest")};
    const struct sim_host_refs sites[2] = {refs_of("site-1"), refs_of("rest")};
    struct sim_host_set sets[2];

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct sim_host_refs refs = refs_of(rows[i][0]);
        struct sim_host_set set = {{0}};
        char name[SIM_HOST_NAME_BYTES];

        sim_host_refs_expand(&refs, three, &set);
        for (uint32_t host = 0; host < sim_places_count(three); host++)
            if (sim_host_set_has(&set, host) != (rows[i][1][host] == '1'))
                fail_msg("%s: host %u of %s", rows[i][0], host, rows[i][1]);
        sim_host_ref_print(refs.refs[0], name);
        assert_string_equal(name, rows[i][0]);
    }
    sim_host_groups_expand(groups, 2, three, sets);
    assert_true(sim_host_set_has(&sets[1], sim_host_journal(three)));
    assert_false(sim_host_set_has(&sets[0], sim_host_journal(three)));
    sim_host_groups_expand(sites, 2, three, sets);
    for (uint32_t member = 0; member < sim_journal_places(three); member++)
        assert_int_equal(sim_host_set_has(&sets[0], sim_host_journal(three) + member), member == 1);
    for (uint32_t host = 0; host < sim_hosts_count(three); host++) {
        struct sim_host_refs refs = {.count = 0};
        struct sim_host_set set = {{0}};

        sim_host_refs_add_number(&refs, three, host);
        sim_host_refs_expand(&refs, three, &set);
        assert_true(sim_host_set_has(&set, host) && sim_host_set_count(&set) == 1);
        assert_int_equal(sim_host_is_meta(three, host), refs.refs[0].kind == SIM_HOST_META);
        for (uint32_t other = 0; other < host; other++)
            assert_int_not_equal(sim_host_place(three, host), sim_host_place(three, other));
        assert_in_range(sim_host_place(three, host), 0, sim_host_places(three) - 1);
    }
    assert_false(sim_host_ref_is_there((struct sim_host_ref){.kind = SIM_HOST_JOURNAL}, counts));
    assert_false(sim_host_ref_is_there((struct sim_host_ref){.kind = SIM_HOST_META, .index = 1}, counts));
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sets_are_the_hosts_that_they_name),
        cmocka_unit_test(hosts_without_a_group_belong_to_rest),
        cmocka_unit_test(several_metadata_servers_come_after_all_others),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
