/* What a host token admits, over all combinations of the token, the disk and the server. */
#include "apps/common/control/offer.h"
#include "tests/support/combinations.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum disk_state : uint8_t { DISK_NEW, DISK_WITH_STORE, DISK_LOST_STORE, DISK_STATES };
enum listing : uint8_t { UNLISTED, RUNNING, STOPPED, REVOKED, LISTINGS };

/* The host "h2" comes with one disk, and the cluster knows at most one data server, which has that name. */
struct scene {
    struct control_token token;
    struct control_server server;
    struct control_hosts hosts;
    struct offer_facts facts;
    struct control_disk_request disk;
    struct control_offer_request host;
    enum disk_state state;
    enum listing listing;
    bool names_server;
};

static void choose_scene(struct combinations *all, struct scene *scene)
{
    *scene = (struct scene){
        .server = {.node = {{7}}, .name = "h2", .addr = {.ip = {[10] = 0xff, 0xff, 10, 0, 0, 2}, .port = 7402}},
        .token.gateway = "",
        .facts = {.token = &scene->token, .hosts = &scene->hosts, .own_name = "h1"},
        .disk = {.path = "/srv/disk", .server = "", .advice = ""},
        .host = {.name = "h2", .disks = {&scene->disk, 1}}};
    scene->token.disks = either(all);
    scene->token.control = either(all);
    scene->names_server = either(all);
    scene->token.replaces = (struct control_id_list){&scene->server.node, scene->names_server};
    scene->listing = (enum listing)choose(all, LISTINGS);
    scene->server.is_stopped = scene->listing != RUNNING;
    scene->server.is_dispensable = either(all);
    scene->facts.listed =
        (struct control_servers){&scene->server, scene->listing == RUNNING || scene->listing == STOPPED};
    scene->facts.revoked = (struct control_servers){&scene->server, scene->listing == REVOKED};
    scene->facts.from = scene->server.addr;
    scene->facts.from.ip[15] += either(all);
    scene->host.fresh = either(all);
    scene->host.member = either(all);
    scene->host.control = either(all);
    scene->state = (enum disk_state)choose(all, DISK_STATES);
    scene->disk.empty = scene->state == DISK_LOST_STORE;
    scene->disk.stops = either(all) && scene->disk.empty;
    if (scene->state == DISK_NEW)
        scene->disk.server = "h2";
    else
        scene->disk.node = scene->server.node;
}

static void check_takeover(const struct scene *scene)
{
    assert_true(scene->listing != RUNNING && scene->listing != REVOKED);
    if (scene->listing == UNLISTED) {
        assert_int_equal(scene->state, DISK_WITH_STORE);
        return;
    }
    assert_true(scene->names_server || scene->token.control > 0);
    /* These two disks lack the server's blocks. */
    assert_true(scene->state != DISK_NEW || scene->server.is_dispensable);
    assert_true(scene->state != DISK_LOST_STORE || scene->names_server);
}

static void test_no_last_replica_is_given_up(void **)
{
    unsigned takeovers[DISK_STATES] = {};

    for (struct combinations all = {}; combinations_next(&all);) {
        CONTROL_SCOPED(offer_reply) reply = {};
        CONTROL_SCOPED(offer_reply) again = {};
        struct dfs_why why = {};
        struct scene scene;
        struct dfs_id node;

        choose_scene(&all, &scene);
        if (plan_offer(&scene.facts, &scene.host, &reply, &why) != DFS_OK) {
            assert_true(why.text[0] != '\0');
            continue;
        }
        assert_true(scene.token.disks);
        assert_int_equal(reply.control, scene.host.control && scene.token.control > 0);
        if (reply.replaces.count > 0)
            scene.disk = (struct control_disk_request){
                .path = "/srv/disk", .node = reply.replaces.at[0].value, .server = "", .advice = ""};
        const enum dfs_status status = plan_certificate(&scene.facts, &scene.disk, &node, &why);

        /* After an offer, only a server that the command is stopping delays the certificate. */
        if (status != DFS_OK) {
            assert_true(status == DFS_UNAVAILABLE && scene.disk.stops && scene.listing == RUNNING);
            continue;
        }
        if (!dfs_id_is_zero(&node)) {
            check_takeover(&scene);
            takeovers[scene.state]++;
        }
        /* The same command again, now that the disk has its certificate. */
        scene.disk = (struct control_disk_request){.path = "/srv/disk", .node = node, .server = ""};
        scene.host = (struct control_offer_request){.name = "h2", .kept = {&scene.disk, 1}};
        assert_int_equal(plan_offer(&scene.facts, &scene.host, &again, &why), DFS_OK);
        assert_int_equal(again.replaces.count, 0);
    }
    for (int state = 0; state < DISK_STATES; state++)
        assert_true(takeovers[state] > 0);
}

static void test_control_hosts_are_counted_once(void **)
{
    const char *admitted = "h2";
    struct control_token token = {.control = 1, .admitted = {&admitted, 1}};

    assert_true(offer_admits_control(&token, "h2"));
    assert_false(offer_admits_control(&token, "h3"));
    token.control = 2;
    assert_true(offer_admits_control(&token, "h3"));
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_last_replica_is_given_up),
        cmocka_unit_test(test_control_hosts_are_counted_once),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
