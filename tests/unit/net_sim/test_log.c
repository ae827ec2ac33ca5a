/* The log that several metadata servers share: what each operation does, and what its faults never do. */
#include "tests/unit/net_sim/toy.h"

#include "net_sim/explore.h"
#include "net_sim/faults.h"
#include "net_sim/log_state.h"

#define SERVERS 3
#define ANSWERS 64
#define MS DFS_MILLISECONDS

struct answer {
    struct dfs_log_done done; /* its pointers are not valid any more */
    char term[16];
    char beat[16];
    uint8_t batches[64];
    char told[4][16];
    dfs_time_ns at;
};

struct rig {
    struct sim_world *world;
    struct sim_log *log;
    struct toy_plan plans[SERVERS];
    struct answer answers[SERVERS][ANSWERS];
    unsigned count[SERVERS];
    struct dfs_buf_pool pool;
    struct dfs_buf *into[SERVERS]; /* where READ puts batches */
    struct dfs_buf *from;          /* where APPEND takes them from */
};

static void text_of(char *text, struct dfs_log_record record)
{
    assert_true(record.count < 16);
    if (record.count > 0)
        memcpy(text, record.at, record.count);
    text[record.count] = '\0';
}

static void on_log(struct toy *toy, const struct dfs_event *event)
{
    struct rig *rig = toy->plan->arg;
    const size_t number = (size_t)(toy->plan - rig->plans);

    if (event->kind == DFS_EV_COMMAND) {
        toy->env.log->submit(toy->env.ctx, event->command.argument);
    } else if (event->kind == DFS_EV_LOG) {
        struct answer *answer = &rig->answers[number][rig->count[number]++ % ANSWERS];

        answer->done = event->log;
        answer->at = sim_world_now(rig->world);
        text_of(answer->term, event->log.term);
        text_of(answer->beat, event->log.beat);
        assert_true(event->log.count <= sizeof answer->batches);
        memcpy(answer->batches, rig->into[number]->bytes, event->log.count);
        for (size_t i = 0; i < event->log.told_count; i++)
            text_of(answer->told[i], event->log.told[i].record);
    }
}

static void rig_open_with(struct rig *rig, uint64_t seed, const struct sim_log_options *log_options)
{
    static const char *const names[SERVERS] = {"m1", "m2", "m3"};
    const struct dfs_addr place = toy_addr(99);

    memset(rig, 0, sizeof *rig);
    rig->world = sim_world_new(seed, NULL);
    rig->log = sim_log_new(rig->world, "journal", &place, log_options);
    dfs_buf_pool_init(&rig->pool, (size_t)16 << 20);
    rig->from = dfs_buf_new(&rig->pool, 1024);
    for (unsigned i = 0; i < SERVERS; i++) {
        const struct dfs_addr addr = toy_addr(i + 1);
        const struct sim_host_options options = sim_host_options_default();

        rig->into[i] = dfs_buf_new(&rig->pool, 1024);
        rig->plans[i].on = on_log;
        rig->plans[i].arg = rig;
        rig->plans[i].host = sim_host_add(rig->world, names[i], &addr, &options);
        sim_host_log_set(rig->plans[i].host, rig->log);
        sim_host_start(rig->plans[i].host, &toy_ops, &rig->plans[i]);
    }
    (void)sim_world_run(rig->world, 1);
}

static void rig_open(struct rig *rig, uint64_t seed)
{
    rig_open_with(rig, seed, NULL);
}

static void rig_close(struct rig *rig)
{
    sim_world_free(rig->world);
    for (unsigned i = 0; i < SERVERS; i++)
        dfs_buf_unref(rig->into[i]);
    dfs_buf_unref(rig->from);
    dfs_buf_pool_close(&rig->pool);
}

static struct dfs_log_record words(const char *text)
{
    return (struct dfs_log_record){.at = (const uint8_t *)text, .count = text == NULL ? 0 : strlen(text)};
}

/* Operations. The texts are literals, so they live until the machine has submitted them. */
static struct dfs_log_op read_op(struct rig *rig, unsigned server, uint64_t from, size_t room)
{
    return (struct dfs_log_op){.verb = DFS_LOG_READ, .number = from, .buf = rig->into[server], .length = room};
}

static struct dfs_log_op claim_op(const char *term, const char *beat, const char *claim, uint64_t number)
{
    return (struct dfs_log_op){.verb = DFS_LOG_CLAIM,
                               .term = words(term),
                               .beat = words(beat),
                               .claim = words(claim),
                               .news = words("b0"),
                               .number = number};
}

static struct dfs_log_op beat_op(const char *term, const char *beat)
{
    return (struct dfs_log_op){.verb = DFS_LOG_BEAT, .term = words(term), .news = words(beat)};
}

/* The batch has four times the byte. */
static struct dfs_log_op append_op(struct rig *rig, const char *term, uint64_t number, char byte)
{
    memset(rig->from->bytes, byte, 4);
    return (struct dfs_log_op){
        .verb = DFS_LOG_APPEND, .term = words(term), .number = number, .buf = rig->from, .length = 4};
}

static struct dfs_log_op trim_op(const char *term, uint64_t number)
{
    return (struct dfs_log_op){.verb = DFS_LOG_TRIM, .term = words(term), .number = number};
}

static void submit(struct rig *rig, unsigned server, struct dfs_log_op op)
{
    assert_true(sim_host_command(rig->plans[server].host, 1, 1, &op, sizeof op));
    (void)sim_world_run(rig->world, sim_world_now(rig->world)); /* the machine has it, and APPEND's bytes are copied */
}

static const struct answer *last_answer(const struct rig *rig, unsigned server)
{
    assert_true(rig->count[server] > 0);
    return &rig->answers[server][(rig->count[server] - 1) % ANSWERS];
}

static enum dfs_status run_op(struct rig *rig, unsigned server, struct dfs_log_op op)
{
    const unsigned count = rig->count[server];

    submit(rig, server, op);
    while (rig->count[server] == count)
        assert_true(sim_world_step_one(rig->world));
    assert_int_equal(last_answer(rig, server)->done.verb, op.verb);
    return last_answer(rig, server)->done.status;
}

static void wait_for(struct rig *rig, dfs_duration_ns length)
{
    (void)sim_world_run(rig->world, sim_world_now(rig->world) + length);
}

/* Server 0 leads from batch 10 on. */
static void lead(struct rig *rig)
{
    assert_int_equal(run_op(rig, 0, claim_op(NULL, NULL, "one", 10)), DFS_OK);
}

static bool has_batch(const struct rig *rig, uint64_t number, char byte)
{
    struct dfs_log_record batch;

    return sim_log_batch_get(rig->log, number, &batch) && batch.count == 4 && batch.at[0] == (uint8_t)byte &&
           batch.at[3] == (uint8_t)byte;
}

/* What operations do ------------------------------------------------------------------------------------------------- */

static void test_a_log_from_its_first_claim_to_its_first_trim(void **state)
{
    struct rig rig;
    const struct answer *answer;

    (void)state;
    rig_open(&rig, 1);
    assert_int_equal(run_op(&rig, 0, read_op(&rig, 0, 1, 64)), DFS_OK);
    answer = last_answer(&rig, 0);
    assert_string_equal(answer->term, "");
    assert_true(answer->done.first == 0 && answer->done.last == 0 && answer->done.count == 0);
    lead(&rig);
    assert_int_equal(run_op(&rig, 0, append_op(&rig, "one", 10, 'a')), DFS_EXISTS); /* the empty one */
    assert_int_equal(run_op(&rig, 0, append_op(&rig, "one", 11, 'a')), DFS_OK);
    assert_int_equal(run_op(&rig, 0, append_op(&rig, "one", 12, 'b')), DFS_OK);
    assert_int_equal(run_op(&rig, 0, append_op(&rig, "one", 12, 'c')), DFS_EXISTS);
    assert_int_equal(run_op(&rig, 0, append_op(&rig, "one", 14, 'c')), DFS_NOT_FOUND);
    assert_int_equal(run_op(&rig, 0, append_op(&rig, "one", 13, 'c')), DFS_OK);
    assert_int_equal(run_op(&rig, 0, beat_op("one", "b1")), DFS_OK);

    assert_int_equal(run_op(&rig, 1, read_op(&rig, 1, 11, 11)), DFS_OK); /* room for two of three */
    answer = last_answer(&rig, 1);
    assert_string_equal(answer->term, "one");
    assert_string_equal(answer->beat, "b1");
    assert_true(answer->done.first == 10 && answer->done.last == 13 && answer->done.count == 8);
    assert_memory_equal(answer->batches, "aaaabbbb", 8);

    assert_int_equal(run_op(&rig, 0, trim_op("one", 12)), DFS_OK);
    assert_int_equal(run_op(&rig, 1, read_op(&rig, 1, 11, 64)), DFS_OK); /* it is gone, and so nothing is shown */
    assert_true(last_answer(&rig, 1)->done.first == 12 && last_answer(&rig, 1)->done.count == 0);
    assert_int_equal(run_op(&rig, 0, trim_op("one", 99)), DFS_OK); /* never the newest */
    assert_int_equal(run_op(&rig, 1, read_op(&rig, 1, 13, 64)), DFS_OK);
    assert_true(last_answer(&rig, 1)->done.first == 13 && last_answer(&rig, 1)->done.last == 13);
    assert_memory_equal(last_answer(&rig, 1)->batches, "cccc", 4);
    rig_close(&rig);
}

static void test_one_claim_wins_and_the_server_before_changes_nothing_more(void **state)
{
    struct rig rig;

    (void)state;
    rig_open(&rig, 1);
    lead(&rig);
    submit(&rig, 1, claim_op("one", "b0", "two", 0));
    submit(&rig, 2, claim_op("one", "b0", "three", 0));
    wait_for(&rig, 20 * MS);
    assert_int_equal((last_answer(&rig, 1)->done.status == DFS_OK) + (last_answer(&rig, 2)->done.status == DFS_OK), 1);
    assert_int_equal(last_answer(&rig, 1)->done.status + last_answer(&rig, 2)->done.status, DFS_OK + DFS_EXISTS);
    assert_int_equal(run_op(&rig, 0, append_op(&rig, "one", 11, 'a')), DFS_SUPERSEDED);
    assert_int_equal(run_op(&rig, 0, beat_op("one", "b1")), DFS_SUPERSEDED);
    assert_int_equal(run_op(&rig, 0, trim_op("one", 11)), DFS_SUPERSEDED);
    assert_int_equal(sim_log_look(rig.log).last, 10);
    rig_close(&rig);
}

static void test_a_beat_that_came_in_between_makes_a_claim_fail(void **state)
{
    struct rig rig;

    (void)state;
    rig_open(&rig, 1);
    lead(&rig);
    assert_int_equal(run_op(&rig, 0, beat_op("one", "b1")), DFS_OK);
    assert_int_equal(run_op(&rig, 1, claim_op("one", "b0", "two", 0)), DFS_EXISTS);
    assert_int_equal(run_op(&rig, 1, claim_op("one", "b1", "two", 0)), DFS_OK);
    rig_close(&rig);
}

static void test_each_server_hears_what_all_have_told(void **state)
{
    struct rig rig;
    const struct answer *answer;

    (void)state;
    rig_open(&rig, 1);
    for (unsigned i = SERVERS; i-- > 0;) {
        static const char *const news[SERVERS] = {"n0", "n1", "n2"};

        assert_int_equal(
            run_op(&rig, i, (struct dfs_log_op){.verb = DFS_LOG_TELL, .server = toy_id(i), .news = words(news[i])}),
            DFS_OK);
    }
    assert_int_equal(
        run_op(&rig, 1, (struct dfs_log_op){.verb = DFS_LOG_TELL, .server = toy_id(1), .news = words("new")}), DFS_OK);
    answer = last_answer(&rig, 1);
    assert_int_equal(answer->done.told_count, 3);
    assert_string_equal(answer->told[0], "n0");
    assert_string_equal(answer->told[1], "new");
    assert_string_equal(answer->told[2], "n2");
    assert_int_equal(run_op(&rig, 2, (struct dfs_log_op){.verb = DFS_LOG_TELL, .server = toy_id(0)}), DFS_OK);
    assert_int_equal(last_answer(&rig, 2)->done.told_count, 2); /* it has forgotten what that one had told */
    assert_string_equal(last_answer(&rig, 2)->told[0], "new");
    rig_close(&rig);
}

/* Faults ------------------------------------------------------------------------------------------------------------- */

static sim_partition_id cut(struct rig *rig, unsigned server)
{
    struct sim_host *const sides[] = {rig->plans[server].host, sim_log_place(rig->log)};
    const struct sim_group groups[] = {{&sides[0], 1}, {&sides[1], 1}};

    return sim_partition_cut(rig->world, groups, 2, false);
}

static void test_a_server_that_is_cut_from_the_log_hears_that_it_does_not_answer(void **state)
{
    struct rig rig;
    sim_partition_id id;
    dfs_time_ns began;

    (void)state;
    rig_open(&rig, 1);
    lead(&rig);
    id = cut(&rig, 0);
    began = sim_world_now(rig.world);
    assert_int_equal(run_op(&rig, 0, read_op(&rig, 0, 1, 0)), DFS_UNAVAILABLE);
    assert_int_equal(last_answer(&rig, 0)->at - began, sim_log_options_default().patience_ns);
    assert_int_equal(run_op(&rig, 1, read_op(&rig, 1, 1, 0)), DFS_OK); /* the others are not cut */
    assert_true(sim_partition_hits(rig.world, id) > 0);
    assert_true(sim_partition_heal(rig.world, id));
    assert_int_equal(run_op(&rig, 0, read_op(&rig, 0, 1, 0)), DFS_OK);
    rig_close(&rig);
}

/* Sends an APPEND during a cut of three seconds, after which the server knows nothing. Returns whether it was done. */
static bool appends_into_a_cut(uint64_t seed)
{
    struct rig rig;
    sim_partition_id id;
    bool done;

    rig_open(&rig, seed);
    lead(&rig);
    id = cut(&rig, 0);
    assert_int_equal(run_op(&rig, 0, append_op(&rig, "one", 11, 'a')), DFS_UNAVAILABLE);
    assert_int_equal(sim_log_look(rig.log).last, 10);
    assert_true(sim_partition_heal(rig.world, id));
    wait_for(&rig, 20 * DFS_SECONDS);
    done = has_batch(&rig, 11, 'a');
    assert_int_equal(sim_log_look(rig.log).last, done ? 11 : 10);
    assert_int_equal(rig.count[0], 2); /* no second answer */
    rig_close(&rig);
    return done;
}

static void test_after_a_cut_an_unanswered_operation_is_done_or_not(void **state)
{
    unsigned done = 0;

    (void)state;
    for (uint64_t seed = 1; seed <= 40; seed++)
        done += appends_into_a_cut(seed);
    assert_in_range(done, 5, 35);
}

static enum dfs_status append_under(struct rig *rig, enum sim_log_fault fault, uint64_t number, char byte)
{
    const struct sim_log_rule rule = {.fault = fault, .verb = DFS_LOG_APPEND, .host = rig->plans[0].host, .count = 1};
    const sim_rule_id id = sim_log_rule_add(rig->log, &rule);
    const enum dfs_status status = run_op(rig, 0, append_op(rig, "one", number, byte));

    assert_int_equal(sim_log_rule_remove(rig->log, id), 1);
    return status;
}

static void test_operations_or_answers_are_lost_late_or_repeated(void **state)
{
    struct rig rig;

    (void)state;
    rig_open(&rig, 1);
    lead(&rig);
    assert_int_equal(append_under(&rig, SIM_LOG_LOST_THERE, 11, 'a'), DFS_UNAVAILABLE);
    wait_for(&rig, 20 * DFS_SECONDS);
    assert_int_equal(sim_log_look(rig.log).last, 10);
    assert_int_equal(append_under(&rig, SIM_LOG_LOST_BACK, 11, 'b'), DFS_UNAVAILABLE);
    assert_true(has_batch(&rig, 11, 'b'));
    assert_int_equal(append_under(&rig, SIM_LOG_TWICE, 12, 'c'), DFS_EXISTS);
    assert_true(has_batch(&rig, 12, 'c'));
    assert_int_equal(append_under(&rig, SIM_LOG_LATE, 13, 'd'), DFS_UNAVAILABLE);
    assert_int_equal(sim_log_look(rig.log).last, 12);
    wait_for(&rig, SIM_LOG_LATE_MAX_NS);
    assert_true(has_batch(&rig, 13, 'd'));
    assert_int_equal(rig.count[0], 5); /* the claim, and one answer for each */
    rig_close(&rig);
}

static void test_a_late_operation_keeps_its_conditions(void **state)
{
    struct rig rig;

    (void)state;
    rig_open(&rig, 1);
    lead(&rig);
    assert_int_equal(append_under(&rig, SIM_LOG_LATE, 11, 'a'), DFS_UNAVAILABLE);
    assert_int_equal(run_op(&rig, 1, claim_op("one", "b0", "two", 0)), DFS_OK);
    wait_for(&rig, SIM_LOG_LATE_MAX_NS + DFS_SECONDS);
    assert_int_equal(sim_log_look(rig.log).last, 10);
    assert_int_equal(run_op(&rig, 1, append_op(&rig, "two", 11, 'b')), DFS_OK);
    rig_close(&rig);
}

static void test_without_a_majority_nothing_is_done_and_nothing_is_lost(void **state)
{
    struct rig rig;

    (void)state;
    rig_open(&rig, 1);
    lead(&rig);
    assert_int_equal(run_op(&rig, 0, append_op(&rig, "one", 11, 'a')), DFS_OK);
    sim_log_majority(rig.log, false);
    assert_int_equal(run_op(&rig, 0, beat_op("one", "b1")), DFS_UNAVAILABLE);
    assert_int_equal(run_op(&rig, 1, read_op(&rig, 1, 11, 64)), DFS_UNAVAILABLE);
    submit(&rig, 0, append_op(&rig, "one", 12, 'b')); /* waits for the majority, and its server for it */
    wait_for(&rig, 500 * MS);
    sim_log_majority(rig.log, true);
    wait_for(&rig, 1200 * MS);
    assert_int_equal(last_answer(&rig, 0)->done.verb, DFS_LOG_APPEND);
    assert_int_equal(last_answer(&rig, 0)->done.status, DFS_OK);
    assert_true(has_batch(&rig, 11, 'a') && has_batch(&rig, 12, 'b'));
    rig_close(&rig);
}

static void test_a_full_log_refuses_all_that_needs_room(void **state)
{
    struct rig rig;

    (void)state;
    rig_open(&rig, 1);
    lead(&rig);
    assert_int_equal(run_op(&rig, 0, append_op(&rig, "one", 11, 'a')), DFS_OK);
    sim_log_full(rig.log, true);
    assert_int_equal(run_op(&rig, 0, append_op(&rig, "one", 12, 'b')), DFS_NO_SPACE);
    assert_int_equal(run_op(&rig, 0, beat_op("one", "b1")), DFS_NO_SPACE);
    assert_int_equal(run_op(&rig, 0, beat_op("one", "")), DFS_OK);
    assert_int_equal(run_op(&rig, 1, claim_op("one", "b0", "two", 0)), DFS_NO_SPACE);
    assert_int_equal(run_op(&rig, 1, append_op(&rig, "two", 12, 'b')), DFS_SUPERSEDED);
    assert_int_equal(run_op(&rig, 1, read_op(&rig, 1, 11, 64)), DFS_OK);
    assert_int_equal(run_op(&rig, 0, trim_op("one", 11)), DFS_OK);
    sim_log_full(rig.log, false);
    assert_int_equal(run_op(&rig, 0, append_op(&rig, "one", 12, 'b')), DFS_OK);
    assert_int_equal(sim_log_look(rig.log).first, 11);
    rig_close(&rig);
}

static struct dfs_log_op compact_op(uint64_t revision)
{
    return (struct dfs_log_op){.verb = DFS_LOG_COMPACT, .number = revision};
}

static void test_history_fills_the_quota_unless_it_is_compacted(void **state)
{
    struct sim_log_options options = sim_log_options_default();
    struct rig rig;
    unsigned beats = 0;

    (void)state;
    options.quota_bytes = 100 * SIM_LOG_ENTRY_BYTES;
    rig_open_with(&rig, 1, &options);
    lead(&rig);
    for (unsigned i = 0; i < 200; i++) {
        assert_int_equal(run_op(&rig, 0, beat_op("one", "b1")), DFS_OK);
        assert_int_equal(run_op(&rig, 0, beat_op("one", "")), DFS_OK);
        assert_int_equal(run_op(&rig, 0, compact_op(sim_log_look(rig.log).revision)), DFS_OK);
    }
    assert_int_equal(sim_log_look(rig.log).revision, 201);
    assert_int_equal(run_op(&rig, 0, compact_op(202)), DFS_NOT_FOUND);
    while (run_op(&rig, 0, beat_op("one", "b1")) == DFS_OK)
        assert_true(++beats < 100);
    assert_int_equal(run_op(&rig, 0, compact_op(sim_log_look(rig.log).revision)), DFS_OK);
    assert_int_equal(run_op(&rig, 0, beat_op("one", "b1")), DFS_NO_SPACE); /* the alarm stays */
    rig_close(&rig);
}

static void test_a_log_that_refuses_compaction_may_compact_by_itself(void **state)
{
    struct sim_log_options options = sim_log_options_default();
    struct rig rig;

    (void)state;
    for (int automatic = 0; automatic < 2; automatic++) {
        options.compaction = automatic ? SIM_LOG_COMPACTION_AUTOMATIC : SIM_LOG_COMPACTION_REFUSED;
        rig_open_with(&rig, 1, &options);
        lead(&rig);
        for (unsigned period = 0; period < 2; period++) {
            assert_int_equal(run_op(&rig, 0, compact_op(1)), DFS_DENIED);
            (void)sim_world_run(rig.world, sim_world_now(rig.world) + SIM_LOG_AUTOMATIC_NS);
        }
        assert_int_equal(run_op(&rig, 0, compact_op(1)), automatic ? DFS_OK : DFS_DENIED);
        rig_close(&rig);
    }
}

static void test_a_snapshot_that_is_put_back_takes_the_log_back(void **state)
{
    struct rig rig;
    struct sim_log_snapshot *snapshot;

    (void)state;
    rig_open(&rig, 1);
    lead(&rig);
    assert_int_equal(run_op(&rig, 0, append_op(&rig, "one", 11, 'a')), DFS_OK);
    snapshot = sim_log_snapshot_take(rig.log);
    assert_int_equal(run_op(&rig, 0, append_op(&rig, "one", 12, 'b')), DFS_OK);
    assert_int_equal(run_op(&rig, 1, claim_op("one", "b0", "two", 0)), DFS_OK);
    sim_log_snapshot_put_back(rig.log, snapshot);
    assert_int_equal(sim_log_look(rig.log).last, 11);
    assert_int_equal(run_op(&rig, 1, append_op(&rig, "two", 13, 'c')), DFS_SUPERSEDED);
    assert_int_equal(run_op(&rig, 0, append_op(&rig, "one", 13, 'c')), DFS_NOT_FOUND);
    assert_true(has_batch(&rig, 11, 'a'));
    sim_log_snapshot_free(snapshot);
    rig_close(&rig);
}

/* Hosts -------------------------------------------------------------------------------------------------------------- */

static void test_the_log_works_on_while_a_server_is_paused(void **state)
{
    struct rig rig;

    (void)state;
    rig_open(&rig, 1);
    lead(&rig);
    submit(&rig, 0, append_op(&rig, "one", 11, 'a'));
    sim_host_pause(rig.plans[0].host);
    wait_for(&rig, 10 * DFS_SECONDS);
    assert_int_equal(rig.count[0], 1);
    assert_true(has_batch(&rig, 11, 'a'));
    sim_host_resume(rig.plans[0].host);
    wait_for(&rig, 1);
    assert_int_equal(rig.count[0], 2);
    assert_int_equal(last_answer(&rig, 0)->done.status, DFS_OK); /* it lay there before the server gave up */
    rig_close(&rig);
}

static void test_a_restarted_server_gets_no_answers_from_before(void **state)
{
    struct rig rig;

    (void)state;
    rig_open(&rig, 1);
    lead(&rig);
    submit(&rig, 0, append_op(&rig, "one", 11, 'a'));
    submit(&rig, 0, read_op(&rig, 0, 11, 64));
    sim_host_crash(rig.plans[0].host, SIM_UNSYNCED_LOSE, SIM_STREAMS_RESET);
    sim_host_restart(rig.plans[0].host);
    wait_for(&rig, 10 * DFS_SECONDS);
    assert_int_equal(rig.count[0], 1);
    assert_true(has_batch(&rig, 11, 'a')); /* it had left the host */
    rig_close(&rig);
}

/* An explorer -------------------------------------------------------------------------------------------------------- */

static const struct sim_choice *choice_of(struct sim_explorer *explorer, enum sim_choice_kind kind, const char *verb)
{
    static struct sim_choice choices[SIM_CHOICES_MAX];
    const size_t count = sim_explorer_choices(explorer, choices);

    for (size_t i = 0; i < count; i++)
        if (choices[i].kind == kind && strcmp(choices[i].verb, verb) == 0)
            return &choices[i];
    fail_msg("\"%s\" is not possible", verb);
    return NULL;
}

static void explorer_submit(struct rig *rig, struct sim_explorer *explorer, unsigned server, struct dfs_log_op op)
{
    assert_true(sim_host_command(rig->plans[server].host, 1, 1, &op, sizeof op));
    sim_explorer_follow(explorer);
}

/* Server 1 takes over while an append of server 0 is on its way. Returns the fingerprint of the end. */
static uint64_t takeover(bool append_first, enum dfs_status expected)
{
    struct rig rig;
    struct sim_explorer *explorer;
    uint64_t fingerprint;

    rig_open(&rig, 1);
    lead(&rig);
    explorer = sim_explorer_new(rig.world);
    sim_explorer_begin(explorer);
    explorer_submit(&rig, explorer, 0, append_op(&rig, "one", 11, 'a'));
    explorer_submit(&rig, explorer, 1, claim_op("one", "b0", "two", 0));
    sim_explorer_take(explorer, choice_of(explorer, SIM_CHOICE_LOG, append_first ? "append" : "claim"));
    sim_explorer_take(explorer, choice_of(explorer, SIM_CHOICE_LOG, append_first ? "claim" : "append"));
    sim_explorer_take(explorer, choice_of(explorer, SIM_CHOICE_LOG_DONE, "claim"));
    sim_explorer_take(explorer, choice_of(explorer, SIM_CHOICE_LOG_DONE, "append"));
    assert_int_equal(last_answer(&rig, 0)->done.status, expected);
    fingerprint = sim_explorer_fingerprint(explorer);
    sim_explorer_end(explorer);
    rig_close(&rig);
    sim_explorer_free(explorer);
    return fingerprint;
}

static void test_an_explorer_tries_each_order_of_operations(void **state)
{
    (void)state;
    assert_int_not_equal(takeover(true, DFS_OK), takeover(false, DFS_SUPERSEDED));
    assert_int_equal(takeover(true, DFS_OK), takeover(true, DFS_OK));
}

static void test_an_explorer_loses_an_answer_and_time_tells_the_server(void **state)
{
    struct rig rig;
    struct sim_explorer *explorer;

    (void)state;
    rig_open(&rig, 1);
    lead(&rig);
    explorer = sim_explorer_new(rig.world);
    sim_explorer_begin(explorer);
    explorer_submit(&rig, explorer, 0, append_op(&rig, "one", 11, 'a'));
    sim_explorer_take(explorer, choice_of(explorer, SIM_CHOICE_LOG, "append"));
    sim_explorer_lose(explorer, choice_of(explorer, SIM_CHOICE_LOG_DONE, "append"));
    assert_int_equal(rig.count[0], 1);
    sim_explorer_take(explorer, choice_of(explorer, SIM_CHOICE_TIME, ""));
    assert_int_equal(last_answer(&rig, 0)->done.status, DFS_UNAVAILABLE);
    assert_true(has_batch(&rig, 11, 'a'));
    sim_explorer_end(explorer);
    rig_close(&rig);
    sim_explorer_free(explorer);
}

/* Three servers and all faults --------------------------------------------------------------------------------------- */

/*
 * Each server does what one that leads or wants to lead does, in the simplest way: it reads, claims when it likes, and appends the next number under its own
 * term. After an unknown outcome it sends the same batch again.
 */
#define CLAIMS 512

struct crowd {
    struct rig rig;
    struct member {
        uint64_t claims; /* so far; the newest one names its term */
        char term[16];
        bool leads;
        uint64_t next;
        uint8_t salt;
    } members[SERVERS];
    uint8_t acked[1 << 14]; /* by number: the byte of the batch that was answered OK; 0: none */
    uint64_t acks;
    uint64_t takeovers;
};

static void member_append(struct toy *toy, struct crowd *crowd, struct member *member)
{
    struct dfs_log_op op = append_op(&crowd->rig, member->term, member->next, (char)member->salt);

    op.token = member->salt;
    toy->env.log->submit(toy->env.ctx, &op);
}

static void member_reads(struct toy *toy, struct crowd *crowd, unsigned number)
{
    struct dfs_log_op op = read_op(&crowd->rig, number, 0, 0);

    toy->env.log->submit(toy->env.ctx, &op);
}

static uint8_t new_salt(struct toy *toy)
{
    uint8_t salt;

    toy->env.rng->random(toy->env.ctx, DFS_RNG_CHOICE, &salt, sizeof salt);
    return salt == 0 ? 1 : salt;
}

static void on_member_read(struct toy *toy, struct crowd *crowd, struct member *member, unsigned number,
                           const struct dfs_log_done *done)
{
    struct dfs_log_op op = {.verb = DFS_LOG_CLAIM, .term = done->term, .beat = done->beat, .number = 1};

    if (done->status != DFS_OK) {
        member_reads(toy, crowd, number);
        return;
    }
    if (member->leads) { /* the end of the log after the claim */
        member->next = done->last + 1;
        member->salt = new_salt(toy);
        member_append(toy, crowd, member);
        return;
    }
    if (new_salt(toy) > 20) {
        member_reads(toy, crowd, number);
        return;
    }
    (void)snprintf(member->term, sizeof member->term, "%u.%u", number, (unsigned)++member->claims);
    op.claim = words(member->term);
    op.news = words(member->term);
    toy->env.log->submit(toy->env.ctx, &op);
}

static void on_member_append(struct toy *toy, struct crowd *crowd, struct member *member, unsigned number,
                             const struct dfs_log_done *done)
{
    if (done->status == DFS_SUPERSEDED || done->status == DFS_NOT_FOUND) {
        member->leads = false;
        member_reads(toy, crowd, number);
        return;
    }
    if (done->status == DFS_OK ||
        done->status == DFS_EXISTS) { /* EXISTS: its own batch, since nobody else has this term */
        assert_true(member->next < sizeof crowd->acked);
        assert_int_equal(crowd->acked[member->next], 0);
        crowd->acked[member->next++] = member->salt;
        crowd->acks++;
        member->salt = new_salt(toy);
    }
    member_append(toy, crowd, member);
}

static void on_member(struct toy *toy, const struct dfs_event *event)
{
    struct crowd *crowd = toy->plan->arg;
    const unsigned number = (unsigned)(toy->plan - crowd->rig.plans);
    struct member *member = &crowd->members[number];

    if (event->kind == DFS_EV_START) {
        member->leads = false;
        member_reads(toy, crowd, number);
    } else if (event->kind == DFS_EV_LOG && event->log.verb == DFS_LOG_READ) {
        on_member_read(toy, crowd, member, number, &event->log);
    } else if (event->kind == DFS_EV_LOG && event->log.verb == DFS_LOG_APPEND) {
        on_member_append(toy, crowd, member, number, &event->log);
    } else if (event->kind == DFS_EV_LOG) {
        member->leads = event->log.status == DFS_OK; /* after an unknown outcome it claims anew */
        crowd->takeovers += member->leads;
        member_reads(toy, crowd, number);
    }
}

/* Asserts that each batch that was answered OK is there. Returns the hash of the run. */
static uint64_t crowd_run(uint64_t seed)
{
    static struct crowd crowd;
    struct rig *rig = &crowd.rig;
    uint64_t hash;

    memset(&crowd, 0, sizeof crowd);
    rig_open(rig, seed);
    for (enum sim_log_fault fault = SIM_LOG_LOST_THERE; fault < SIM_LOG_FAULT_COUNT; fault++) {
        const struct sim_log_rule rule = {.fault = fault,
                                          .verb = fault == SIM_LOG_TWICE ? DFS_LOG_APPEND : DFS_LOG_VERB_COUNT,
                                          .ppb = SIM_PPB_ONE / 50};

        (void)sim_log_rule_add(rig->log, &rule);
    }
    for (unsigned i = 0; i < SERVERS; i++) {
        sim_host_crash(rig->plans[i].host, SIM_UNSYNCED_LOSE, SIM_STREAMS_RESET);
        rig->plans[i].on = on_member;
        rig->plans[i].arg = &crowd;
        sim_host_restart(rig->plans[i].host);
    }
    for (unsigned round = 0; round < 20; round++) {
        const unsigned server = (unsigned)sim_below(sim_world_draw(rig->world, "server", round), SERVERS);
        const sim_partition_id id = cut(rig, server);

        wait_for(rig, 2 * DFS_SECONDS);
        assert_true(sim_partition_heal(rig->world, id));
        sim_log_majority(rig->log, round % 4 != 0);
        wait_for(rig, 2 * DFS_SECONDS);
        sim_log_majority(rig->log, true);
        sim_host_crash(rig->plans[server].host, SIM_UNSYNCED_LOSE, SIM_STREAMS_SILENT);
        sim_host_restart(rig->plans[server].host);
    }
    for (uint64_t number = 1; number < sizeof crowd.acked; number++)
        if (crowd.acked[number] != 0)
            assert_true(has_batch(rig, number, (char)crowd.acked[number]));
    assert_true(crowd.acks > 100 && crowd.takeovers > 5);
    hash = sim_world_hash(rig->world);
    rig_close(rig);
    return hash;
}

static void test_acknowledged_batches_stay_under_all_faults(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++)
        (void)crowd_run(seed);
    assert_int_equal(crowd_run(7), crowd_run(7));
    assert_int_not_equal(crowd_run(7), crowd_run(8));
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_log_from_its_first_claim_to_its_first_trim),
        cmocka_unit_test(test_one_claim_wins_and_the_server_before_changes_nothing_more),
        cmocka_unit_test(test_a_beat_that_came_in_between_makes_a_claim_fail),
        cmocka_unit_test(test_each_server_hears_what_all_have_told),
        cmocka_unit_test(test_a_server_that_is_cut_from_the_log_hears_that_it_does_not_answer),
        cmocka_unit_test(test_after_a_cut_an_unanswered_operation_is_done_or_not),
        cmocka_unit_test(test_operations_or_answers_are_lost_late_or_repeated),
        cmocka_unit_test(test_a_late_operation_keeps_its_conditions),
        cmocka_unit_test(test_without_a_majority_nothing_is_done_and_nothing_is_lost),
        cmocka_unit_test(test_a_full_log_refuses_all_that_needs_room),
        cmocka_unit_test(test_history_fills_the_quota_unless_it_is_compacted),
        cmocka_unit_test(test_a_log_that_refuses_compaction_may_compact_by_itself),
        cmocka_unit_test(test_a_snapshot_that_is_put_back_takes_the_log_back),
        cmocka_unit_test(test_the_log_works_on_while_a_server_is_paused),
        cmocka_unit_test(test_a_restarted_server_gets_no_answers_from_before),
        cmocka_unit_test(test_an_explorer_tries_each_order_of_operations),
        cmocka_unit_test(test_an_explorer_loses_an_answer_and_time_tells_the_server),
        cmocka_unit_test(test_acknowledged_batches_stay_under_all_faults),
    };

    return cmocka_run_group_tests_name("net_sim/log", tests, NULL, NULL);
}
