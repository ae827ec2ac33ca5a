/* The data servers that a monitoring system is told to scrape. */
#include "tests/support/nodes_test.h"

#include "core/meta/targets.h"

#include <stdio.h>
#include <string.h>

struct seen {
    unsigned count;
    struct dfs_addr http;
    char host[DFS_HOST_NAME_BYTES_MAX + 1];
};

static void see(void *ctx, const struct dfs_target *target)
{
    struct seen *seen = ctx;

    assert_int_equal(target->role, DFS_ROLE_DATA);
    seen->count++;
    seen->http = target->http;
    (void)snprintf(seen->host, sizeof seen->host, "%s", target->host);
}

static struct seen targets(void)
{
    struct seen seen = {0};

    assert_true(dfs_meta_targets(r.meta, &(struct dfs_addr){0}, see, &seen));
    return seen;
}

/* Returns the address of its service. */
static struct dfs_addr join_with(struct dfs_addr http, const char *host)
{
    nrig_connect(&r, 0);
    struct dfs_m_join join = nrig_join_message(&r, 0);

    join.http = http;
    join.host = dfs_text_of(host);
    nrig_send(&r, 0, DFS_MSG_JOIN, &join);
    fake_disk_run(&r.f);
    return join.addr;
}

static void expect_target(struct dfs_addr http, const char *host)
{
    const struct seen seen = targets();

    assert_int_equal(seen.count, 1);
    assert_true(dfs_addr_equal(&seen.http, &http));
    assert_string_equal(seen.host, host);
}

static void each_join_replaces_the_target(void **state)
{
    const struct dfs_addr own = {.ip = {0xfd, [15] = 9}, .port = 9100};
    struct dfs_addr derived = join_with((struct dfs_addr){.port = 7412}, "a");

    (void)state;
    derived.port = 7412;
    expect_target(derived, "a");
    (void)join_with(own, "a");
    expect_target(own, "a");
    (void)join_with(own, "b");
    expect_target(own, "b");
    (void)join_with((struct dfs_addr){0}, "b");
    assert_int_equal(targets().count, 0);
}

static void a_target_that_is_down_stays_until_it_is_forgotten(void **state)
{
    const struct dfs_addr http = {.ip = {0xfd, [15] = 9}, .port = 9100};
    const struct dfs_m_forget forget = {.operation = {{1}}, .node = r.nodes[0].id, .force = true};

    (void)state;
    (void)join_with(http, "a");
    r.nodes[0].dead = true;
    nrig_live(&r, 100 * I);
    assert_int_equal(nrig_state(&r, 0), DFS_NODE_EVICTED);
    nrig_restart(&r);
    expect_target(http, "a");
    fake_receive(&r.f, nrig_client(&r, "a:/"), 6, DFS_MSG_FORGET, &forget, NULL, 0);
    fake_disk_run(&r.f);
    assert_int_equal(targets().count, 0);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_join_replaces_the_target, set_up_started, tear_down),
        cmocka_unit_test_setup_teardown(a_target_that_is_down_stays_until_it_is_forgotten, set_up_started, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
