#include "tests/unit/net_sim/toy.h"

/* Hosts with ports of 10 MB/s. Some send frames of 1 MB, and count when the last of them came. */

#define RATE 10000000
#define FRAME 1000000
#define LATENCY (500 * DFS_MICROSECONDS) /* the default */
#define HOSTS 6

enum { DO_CONNECT = 1, DO_SEND, DO_PING };

struct place {
    struct toy_plan plan;
    dfs_conn conn;
    unsigned to;
    unsigned frames;
    uint64_t pings; /* datagrams that came, and how long the slowest took */
    dfs_duration_ns ping_max;
};

struct net {
    struct sim_world *world;
    struct place places[HOSTS];
};

static void send_frames(struct toy *toy, const struct place *place)
{
    for (unsigned i = 0; i < place->frames; i++) {
        struct dfs_buf *buf = dfs_buf_new(&toy->pool, FRAME);

        assert_non_null(buf);
        memset(buf->bytes, (int)i, FRAME);
        toy_sending(toy, buf);
        toy->env.net->send(toy->env.ctx, place->conn, "", 0, buf, 0, FRAME);
    }
}

static void on_event(struct toy *toy, const struct dfs_event *event)
{
    struct place *place = toy->plan->arg;
    const dfs_time_ns now = sim_world_now(sim_host_world(toy->plan->host));

    if (event->kind == DFS_EV_DATAGRAM) {
        dfs_time_ns sent_at;

        memcpy(&sent_at, event->datagram.bytes, sizeof sent_at);
        place->pings++;
        place->ping_max = now - sent_at > place->ping_max ? now - sent_at : place->ping_max;
    } else if (event->kind == DFS_EV_COMMAND && event->command.code == DO_CONNECT) {
        place->conn = toy_connect(toy, place->to);
    } else if (event->kind == DFS_EV_COMMAND && event->command.code == DO_SEND) {
        send_frames(toy, place);
    } else if (event->kind == DFS_EV_COMMAND) {
        uint8_t bytes[500] = {0};

        memcpy(bytes, &now, sizeof now);
        toy_datagram(toy, place->to, bytes, sizeof bytes);
    }
}

/* Host i is in zone i / 2 + 1 and site i / 4. */
static void host_start(struct sim_world *world, const char *name, unsigned number, struct toy_plan *plan)
{
    const struct dfs_addr addr = toy_addr(number);
    struct sim_host_options options = sim_host_options_default();

    options.listens = true;
    options.peer = (struct dfs_peer){.kind = DFS_PEER_NODE, .role = DFS_ROLE_DATA, .node = toy_id(number)};
    options.zone = number / 2 + 1;
    options.site = number / 4;
    plan->host = sim_host_add(world, name, &addr, &options);
    sim_host_start(plan->host, &toy_ops, plan);
}

static void net_open(struct net *net, const struct sim_world_options *options)
{
    memset(net, 0, sizeof *net);
    net->world = sim_world_new(1, options);
    for (unsigned i = 0; i < HOSTS; i++) {
        struct place *place = &net->places[i];
        char name[8];

        (void)snprintf(name, sizeof name, "h%u", i);
        place->plan = (struct toy_plan){.on = on_event, .arg = place, .attach = true};
        host_start(net->world, name, i, &place->plan);
    }
}

static void net_close(struct net *net)
{
    sim_world_free(net->world);
    for (unsigned i = 0; i < HOSTS; i++)
        toy_plan_close(&net->places[i].plan);
}

static void run_for(struct net *net, dfs_duration_ns length)
{
    (void)sim_world_run(net->world, sim_world_now(net->world) + length);
}

/* Hosts first ... last send so many frames to `to` at once. Returns when that begins. */
static dfs_time_ns all_send(struct net *net, unsigned first, unsigned last, unsigned to, unsigned frames)
{
    for (unsigned i = first; i <= last; i++) {
        net->places[i].to = to;
        net->places[i].frames = frames;
        toy_do(&net->places[i].plan, DO_CONNECT);
    }
    run_for(net, 10 * DFS_MILLISECONDS);
    for (unsigned i = first; i <= last; i++)
        toy_do(&net->places[i].plan, DO_SEND);
    return sim_world_now(net->world);
}

static struct sim_world_options with_ports(void)
{
    struct sim_world_options options = sim_world_options_default();

    options.port_bytes_per_second = RATE;
    return options;
}

static void test_a_long_frame_takes_its_time_once(void **state)
{
    const struct sim_world_options options = with_ports();
    struct net net;

    (void)state;
    net_open(&net, &options);
    const dfs_time_ns begun = all_send(&net, 1, 1, 0, 1);

    run_for(&net, DFS_SECONDS);
    assert_int_equal(net.places[0].plan.sinks[0].count, FRAME);
    assert_int_equal(net.places[0].plan.recv_at - begun, 100 * DFS_MILLISECONDS + LATENCY); /* 1 MB at 10 MB/s */
    assert_int_equal(net.places[1].plan.sent_at - begun, 100 * DFS_MILLISECONDS);
    net_close(&net);
}

/* Four times 2 MB through one port of 10 MB/s: 0.8 s, and nobody is done long before the others. */
static void test_senders_share_the_port_of_the_receiver(void **state)
{
    const struct sim_world_options options = with_ports();
    struct net net;

    (void)state;
    net_open(&net, &options);
    const dfs_time_ns begun = all_send(&net, 1, 4, 0, 2);

    run_for(&net, 780 * DFS_MILLISECONDS);
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(net.places[0].plan.sinks[i].count, FRAME);
    run_for(&net, DFS_SECONDS);
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(net.places[0].plan.sinks[i].count, 2 * FRAME);
    assert_in_range(net.places[0].plan.recv_at - begun, 800 * DFS_MILLISECONDS, 801 * DFS_MILLISECONDS);
    net_close(&net);
}

static void test_a_host_sends_to_all_others_through_one_port(void **state)
{
    const struct sim_world_options options = with_ports();
    struct net net;
    dfs_time_ns begun;

    (void)state;
    net_open(&net, &options);
    (void)all_send(&net, 1, 1, 2, 2);
    begun = all_send(&net, 1, 1, 3, 2) - 10 * DFS_MILLISECONDS;
    run_for(&net, DFS_SECONDS);
    assert_int_equal(net.places[2].plan.sinks[0].count + net.places[3].plan.sinks[0].count, 4 * FRAME);
    assert_in_range(net.places[3].plan.recv_at - begun, 400 * DFS_MILLISECONDS, 401 * DFS_MILLISECONDS);
    net_close(&net);
}

/* Heartbeats get through a port that is full of frames, and hardly later than through an idle one. */
static void test_frames_do_not_hold_up_datagrams(void **state)
{
    const struct sim_world_options options = with_ports();
    struct net net;

    (void)state;
    net_open(&net, &options);
    (void)all_send(&net, 1, 4, 0, 4);
    for (unsigned i = 0; i < 100; i++) {
        toy_do(&net.places[1].plan, DO_PING);
        run_for(&net, 10 * DFS_MILLISECONDS);
    }
    assert_int_equal(net.places[0].pings, 100);
    assert_true(net.places[0].ping_max <= LATENCY + DFS_MILLISECONDS);
    net_close(&net);
}

/* 1000 datagrams of 0.05 ms each at once: those that would wait longer than the queue are dropped. */
static void test_datagrams_that_would_wait_too_long_are_dropped(void **state)
{
    struct sim_world_options options = with_ports();
    struct net net;

    (void)state;
    options.link.queue_max_ns = 10 * DFS_MILLISECONDS;
    net_open(&net, &options);
    for (unsigned i = 0; i < 1000; i++)
        toy_do(&net.places[1].plan, DO_PING);
    run_for(&net, DFS_SECONDS);
    assert_in_range(net.places[0].pings, 200, 202);
    net_close(&net);
}

/* Hosts 2 and 3 send 2 MB each to two other zones: 4 MB leave theirs at 10 MB/s. What stays in the zone has no limit. */
static void test_a_zone_shares_its_uplink(void **state)
{
    struct sim_world_options options = sim_world_options_default();
    struct net net;
    dfs_time_ns begun;

    (void)state;
    options.uplink_bytes_per_second = RATE;
    net_open(&net, &options);
    (void)all_send(&net, 2, 2, 0, 0);
    (void)all_send(&net, 3, 3, 4, 0);
    run_for(&net, DFS_SECONDS);
    net.places[2].frames = net.places[3].frames = 2;
    toy_do(&net.places[2].plan, DO_SEND);
    toy_do(&net.places[3].plan, DO_SEND);
    begun = sim_world_now(net.world);
    run_for(&net, DFS_SECONDS);
    assert_in_range(net.places[0].plan.recv_at - begun, 399 * DFS_MILLISECONDS, 401 * DFS_MILLISECONDS);
    assert_in_range(net.places[4].plan.recv_at - begun, 399 * DFS_MILLISECONDS, 401 * DFS_MILLISECONDS);
    begun = all_send(&net, 2, 2, 3, 2);
    run_for(&net, DFS_SECONDS);
    assert_int_equal(net.places[3].plan.recv_at - begun, LATENCY);
    net_close(&net);
}

/* Hosts 2 and 3 are in one site, 4 and 5 in the other one, 30 ms away. */
static void test_two_sites_share_the_way_between_them(void **state)
{
    struct sim_world_options options = sim_world_options_default();
    struct net net;
    dfs_time_ns begun;

    (void)state;
    options.between_sites.latency = (struct sim_range){30 * DFS_MILLISECONDS, 30 * DFS_MILLISECONDS};
    options.site_bytes_per_second = RATE;
    net_open(&net, &options);
    (void)all_send(&net, 2, 3, 4, 0);
    run_for(&net, DFS_SECONDS);
    net.places[2].frames = net.places[3].frames = 1;
    toy_do(&net.places[2].plan, DO_SEND);
    toy_do(&net.places[3].plan, DO_SEND);
    begun = sim_world_now(net.world);
    run_for(&net, DFS_SECONDS);
    assert_in_range(net.places[4].plan.recv_at - begun, 230 * DFS_MILLISECONDS, 231 * DFS_MILLISECONDS);
    begun = all_send(&net, 2, 2, 0, 1);
    run_for(&net, DFS_SECONDS);
    assert_int_equal(net.places[0].plan.recv_at - begun, LATENCY);
    net_close(&net);
}

/* In a world where each byte counts as a million, two streams bring 20 TB each to a port of 1 TB/s that is never idle. */
static void test_a_port_counts_on_without_end(void **state)
{
    struct sim_world_options options = sim_world_options_default();
    struct net net;

    (void)state;
    options.scale = 1000000;
    options.port_bytes_per_second = UINT64_C(1000000000000);
    net_open(&net, &options);
    const dfs_time_ns begun = all_send(&net, 1, 2, 0, 20);

    run_for(&net, 100 * DFS_SECONDS);
    assert_int_equal(net.places[0].plan.sinks[0].count + net.places[0].plan.sinks[1].count, 40 * FRAME);
    assert_in_range(net.places[0].plan.recv_at - begun, 40 * DFS_SECONDS, 40 * DFS_SECONDS + DFS_MILLISECONDS);
    net_close(&net);
}

/* The half that has not left goes with the host, and the port is free for others. */
static void test_what_waits_at_a_port_goes_with_its_host(void **state)
{
    const struct sim_world_options options = with_ports();

    (void)state;
    for (unsigned whose = 0; whose < 2; whose++) {
        struct net net;
        dfs_time_ns begun;

        net_open(&net, &options);
        (void)all_send(&net, 1, 3, 0, 4);
        run_for(&net, 500 * DFS_MILLISECONDS);
        if (whose == 0) {
            for (unsigned i = 1; i <= 3; i++)
                sim_host_crash(net.places[i].plan.host, SIM_UNSYNCED_LOSE, SIM_STREAMS_RESET);
        } else {
            sim_host_crash(net.places[0].plan.host, SIM_UNSYNCED_LOSE, SIM_STREAMS_RESET);
            sim_host_restart(net.places[0].plan.host);
        }
        run_for(&net, 10 * DFS_MILLISECONDS);
        begun = all_send(&net, 4, 4, 0, 1);
        run_for(&net, DFS_SECONDS);
        assert_in_range(net.places[0].plan.recv_at - begun, 100 * DFS_MILLISECONDS, 101 * DFS_MILLISECONDS);
        net_close(&net);
    }
}

/* A host that has started again refuses what comes for its earlier life. The sender gets back the buffers of what is still at its port, as of all frames,
 * before it hears of the end. */
static void test_buffers_come_back_when_the_receiver_refuses(void **state)
{
    const struct sim_world_options options = with_ports();
    struct net net;

    (void)state;
    net_open(&net, &options);
    (void)all_send(&net, 1, 1, 0, 4);
    run_for(&net, 150 * DFS_MILLISECONDS);
    sim_host_crash(net.places[0].plan.host, SIM_UNSYNCED_LOSE, SIM_STREAMS_SILENT);
    sim_host_restart(net.places[0].plan.host);
    run_for(&net, DFS_SECONDS);
    assert_int_equal(net.places[1].plan.events[DFS_EV_SENT], 4);
    assert_int_equal(net.places[1].plan.events[DFS_EV_CLOSED], 1);
    net_close(&net);
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_long_frame_takes_its_time_once),
        cmocka_unit_test(test_senders_share_the_port_of_the_receiver),
        cmocka_unit_test(test_a_host_sends_to_all_others_through_one_port),
        cmocka_unit_test(test_frames_do_not_hold_up_datagrams),
        cmocka_unit_test(test_datagrams_that_would_wait_too_long_are_dropped),
        cmocka_unit_test(test_a_zone_shares_its_uplink),
        cmocka_unit_test(test_two_sites_share_the_way_between_them),
        cmocka_unit_test(test_a_port_counts_on_without_end),
        cmocka_unit_test(test_buffers_come_back_when_the_receiver_refuses),
        cmocka_unit_test(test_what_waits_at_a_port_goes_with_its_host),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
