/* The verbs over etcd do what the simulated log does. A small etcd in memory carries out the calls; tests/real/etcd.py asks a real one. */
#include "core/base/mem.h"
#include "net_real/etcd/verbs.h"
#include "net_sim/log_state.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* An etcd ----------------------------------------------------------------------------------------------------------- */

#define ENTRIES 512

struct entry {
    char key[DFS_ETCD_KEY_BYTES];
    uint8_t *value;
    size_t count;
};

static struct {
    struct entry entries[ENTRIES]; /* by key */
    size_t count;
    int64_t revision;
    int64_t compacted;
    bool refuses_compaction;
    size_t widest; /* the most keys in one range */
} etcd;

/* Where the key stands, or would stand. */
static size_t place_of(const ProtobufCBinaryData *key)
{
    char text[DFS_ETCD_KEY_BYTES] = "";
    size_t at = 0;

    assert_true(key->len < sizeof text);
    memcpy(text, key->data, key->len);
    while (at < etcd.count && strcmp(etcd.entries[at].key, text) < 0)
        at++;
    return at;
}

/* The entries [*ret_from, *ret_to) that a request means: a single key, or those before `end`. */
static void range_of(const ProtobufCBinaryData *key, const ProtobufCBinaryData *end, size_t *ret_from, size_t *ret_to)
{
    *ret_from = place_of(key);
    if (end->len > 0)
        *ret_to = place_of(end);
    else
        *ret_to = *ret_from + (*ret_from < etcd.count && strlen(etcd.entries[*ret_from].key) == key->len &&
                               memcmp(etcd.entries[*ret_from].key, key->data, key->len) == 0);
    if (*ret_to < *ret_from)
        *ret_to = *ret_from;
    if (*ret_to - *ret_from > etcd.widest)
        etcd.widest = *ret_to - *ret_from;
}

static void remove_range(size_t from, size_t to)
{
    for (size_t i = from; i < to; i++)
        dfs_free(etcd.entries[i].value);
    memmove(&etcd.entries[from], &etcd.entries[to], (etcd.count - to) * sizeof etcd.entries[0]);
    etcd.count -= to - from;
}

static void put(const Etcd__PutRequest *request)
{
    static const ProtobufCBinaryData single;
    struct entry *entry;
    size_t from;
    size_t to;

    range_of(&request->key, &single, &from, &to);
    remove_range(from, to);
    assert_true(etcd.count < ENTRIES);
    entry = &etcd.entries[from];
    memmove(entry + 1, entry, (etcd.count++ - from) * sizeof *entry);
    *entry = (struct entry){.value = dfs_alloc(request->value.len), .count = request->value.len};
    memcpy(entry->key, request->key.data, request->key.len);
    if (entry->count > 0)
        memcpy(entry->value, request->value.data, entry->count);
}

/* All keys of the range must pass. A range without keys is compared as one key of version 0, but has no value. */
static bool holds(const Etcd__Compare *compare)
{
    size_t from;
    size_t to;

    range_of(&compare->key, &compare->range_end, &from, &to);
    if (compare->target == ETCD__COMPARE__COMPARE_TARGET__VERSION)
        return compare->result == ETCD__COMPARE__COMPARE_RESULT__GREATER ? to > from : to == from;
    return to == from + 1 && etcd.entries[from].count == compare->value.len &&
           memcmp(etcd.entries[from].value, compare->value.data, compare->value.len) == 0;
}

/* A later part of the transaction may change the entry. */
static ProtobufCBinaryData copy_of(const void *bytes, size_t count)
{
    return (ProtobufCBinaryData){count, count > 0 ? memcpy(dfs_alloc(count), bytes, count) : NULL};
}

static Etcd__RangeResponse *look(const Etcd__RangeRequest *request)
{
    Etcd__RangeResponse *response = dfs_alloc(sizeof *response);
    size_t from;
    size_t to;

    etcd__range_response__init(response);
    range_of(&request->key, &request->range_end, &from, &to);
    response->count = (int64_t)(to - from);
    if (request->count_only)
        return response;
    if (request->limit > 0 && to - from > (size_t)request->limit)
        to = from + (size_t)request->limit;
    response->kvs = dfs_alloc_zero_array(to - from, sizeof response->kvs[0]);
    for (size_t i = from; i < to; i++) {
        Etcd__KeyValue *kv = dfs_alloc(sizeof *kv);

        etcd__key_value__init(kv);
        kv->key = copy_of(etcd.entries[i].key, strlen(etcd.entries[i].key));
        if (!request->keys_only)
            kv->value = copy_of(etcd.entries[i].value, etcd.entries[i].count);
        response->kvs[response->n_kvs++] = kv;
    }
    return response;
}

/* Returns whether it has changed something. */
static bool carry_out(const Etcd__RequestOp *request, Etcd__ResponseOp *response)
{
    size_t from;
    size_t to;

    if (request->request_case == ETCD__REQUEST_OP__REQUEST_REQUEST_PUT) {
        put(request->request_put);
        return true;
    }
    if (request->request_case == ETCD__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE) {
        range_of(&request->request_delete_range->key, &request->request_delete_range->range_end, &from, &to);
        remove_range(from, to);
        return to > from;
    }
    response->response_case = ETCD__RESPONSE_OP__RESPONSE_RESPONSE_RANGE;
    response->response_range = look(request->request_range);
    return false;
}

static void range_free(Etcd__RangeResponse *range)
{
    for (size_t k = 0; range != NULL && k < range->n_kvs; k++) {
        dfs_free(range->kvs[k]->key.data);
        dfs_free(range->kvs[k]->value.data);
        dfs_free(range->kvs[k]);
    }
    if (range != NULL)
        dfs_free(range->kvs);
    dfs_free(range);
}

static size_t answer_txn(const Etcd__TxnRequest *request, uint8_t *ret_bytes, size_t room)
{
    Etcd__TxnResponse response = ETCD__TXN_RESPONSE__INIT;
    Etcd__Header header = ETCD__HEADER__INIT;
    Etcd__ResponseOp ops[DFS_ETCD_PARTS_MAX];
    Etcd__ResponseOp *list[DFS_ETCD_PARTS_MAX];
    bool writes = false;

    response.succeeded = true;
    for (size_t i = 0; i < request->n_compare; i++)
        response.succeeded = response.succeeded && holds(request->compare[i]);
    response.n_responses = response.succeeded ? request->n_success : request->n_failure;
    response.responses = list;
    for (size_t i = 0; i < response.n_responses; i++) {
        etcd__response_op__init(&ops[i]);
        list[i] = &ops[i];
        writes |= carry_out(response.succeeded ? request->success[i] : request->failure[i], &ops[i]);
    }
    etcd.revision += writes;
    header.revision = etcd.revision;
    response.header = &header;
    assert_true(etcd__txn_response__get_packed_size(&response) <= room);
    room = etcd__txn_response__pack(&response, ret_bytes);
    for (size_t i = 0; i < response.n_responses; i++)
        range_free(ops[i].response_range);
    return room;
}

static struct dfs_etcd_outcome serve(const struct dfs_etcd_message *message)
{
    static uint8_t bytes[1 << 20];
    const uint8_t *body = message->bytes + DFS_ETCD_HEAD_BYTES;
    const size_t count = message->count - DFS_ETCD_HEAD_BYTES;
    struct dfs_etcd_outcome outcome = {.status = DFS_OK, .bytes = bytes};

    if (strcmp(message->method, "etcdserverpb.KV/Compact") == 0) {
        Etcd__CompactionRequest *request = etcd__compaction_request__unpack(NULL, count, body);

        if (etcd.refuses_compaction)
            outcome.status = DFS_DENIED;
        else if (request->revision <= etcd.compacted || request->revision > etcd.revision)
            outcome.status = request->revision > etcd.revision ? DFS_NOT_FOUND : DFS_EXISTS;
        else
            etcd.compacted = request->revision;
        etcd__compaction_request__free_unpacked(request, NULL);
    } else if (strcmp(message->method, "etcdserverpb.KV/Range") == 0) {
        Etcd__RangeRequest *request = etcd__range_request__unpack(NULL, count, body);
        Etcd__RangeResponse *found = look(request);

        if (request->revision != 0 && (request->revision < etcd.compacted || request->revision > etcd.revision))
            outcome.status = request->revision > etcd.revision ? DFS_NOT_FOUND : DFS_EXISTS;
        outcome.count = etcd__range_response__pack(found, bytes);
        range_free(found);
        etcd__range_request__free_unpacked(request, NULL);
    } else {
        Etcd__TxnRequest *request = etcd__txn_request__unpack(NULL, count, body);

        assert_string_equal(message->method, "etcdserverpb.KV/Txn");
        outcome.count = answer_txn(request, bytes, sizeof bytes);
        etcd__txn_request__free_unpacked(request, NULL);
    }
    return outcome;
}

/* Both logs --------------------------------------------------------------------------------------------------------- */

#define SERVERS 2
#define ROOM 4096

static struct dfs_etcd_journal journals[SERVERS]; /* each server remembers what it has seen */
static struct sim_log_state model;
static struct dfs_buf_pool pool;

static int set_up(void **state)
{
    static const struct dfs_id cluster = {.bytes = {7}};

    (void)state;
    for (int i = 0; i < SERVERS; i++)
        dfs_etcd_journal_init(&journals[i], &cluster);
    model = (struct sim_log_state){.count = 0};
    dfs_buf_pool_init(&pool, (size_t)1 << 24);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    remove_range(0, etcd.count);
    etcd.revision = etcd.compacted = 0;
    etcd.refuses_compaction = false;
    sim_log_state_close(&model);
    dfs_buf_pool_close(&pool);
    return 0;
}

/* To be freed. */
static struct dfs_etcd_verb *ask_etcd(int server, const struct dfs_log_op *op)
{
    struct dfs_etcd_verb *verb = dfs_etcd_verb_new(op);
    struct dfs_etcd_outcome outcome;

    do {
        const struct dfs_etcd_message message = dfs_etcd_verb_ask(verb, &journals[server]);

        outcome = serve(&message);
        dfs_free(message.bytes);
    } while (!dfs_etcd_verb_take(verb, &journals[server], &outcome));
    return verb;
}

static enum dfs_status ask_model(const struct dfs_log_op *op)
{
    enum dfs_status status = DFS_OK;

    if (op->verb == DFS_LOG_CLAIM) {
        status = sim_log_claim(&model, op);
    } else if (op->verb == DFS_LOG_BEAT) {
        status = sim_log_beat(&model, op);
    } else if (op->verb == DFS_LOG_TRIM) {
        status = sim_log_trim(&model, op);
    } else if (op->verb == DFS_LOG_COMPACT) {
        status = sim_log_compact(&model, op->number);
    } else if (op->verb == DFS_LOG_TELL) {
        sim_log_tell(&model, op);
    } else if (op->verb == DFS_LOG_APPEND) {
        struct sim_log_batch *batch = sim_log_batch_new(op->buf->bytes, op->length);

        status = sim_log_append(&model, op, batch);
        sim_log_batch_unref(batch);
    }
    return status;
}

static void check_read(const struct dfs_log_op *op, const struct dfs_log_done *done)
{
    size_t at = 0;

    assert_true(dfs_log_record_equal(done->term, sim_log_record_of(&model.term)));
    assert_true(dfs_log_record_equal(done->beat, sim_log_record_of(&model.beat)));
    assert_int_equal(done->first, model.count == 0 ? 0 : model.first);
    assert_int_equal(done->last, sim_log_state_last(&model));
    for (uint64_t number = op->number; op->buf != NULL; number++) {
        const struct sim_log_batch *batch = sim_log_state_batch(&model, number);

        if (batch == NULL || at + batch->count > op->length) {
            assert_int_equal(done->count, at); /* there is no more, or no room */
            return;
        }
        if (at == done->count && number > op->number && batch->count > 0)
            return; /* it may show fewer, but whole ones, and one at least */
        assert_true(at + batch->count <= done->count);
        assert_memory_equal(op->buf->bytes + at, batch->bytes, batch->count);
        at += batch->count;
    }
}

static void check_told(const struct dfs_log_done *done)
{
    assert_int_equal(done->revision, sim_log_state_revision(&model));
    assert_int_equal(done->told_count, model.told_count);
    for (size_t i = 0; i < model.told_count; i++) {
        assert_true(dfs_id_equal(&done->told[i].server, &model.told[i].server));
        assert_true(dfs_log_record_equal(done->told[i].record, sim_log_record_of(&model.told[i].record)));
    }
}

/* Random operations -------------------------------------------------------------------------------------------------- */

static unsigned draw(unsigned below)
{
    return (unsigned)rand() % below;
}

static struct dfs_log_record word(char text[16], const char *kind, unsigned number)
{
    (void)snprintf(text, 16, "%s%u", kind, number);
    return (struct dfs_log_record){(const uint8_t *)text, strlen(text)};
}

/* Mostly what the log has, so that operations succeed. */
static struct dfs_log_record seen(const struct sim_log_record *record, char text[16])
{
    if (record->count == 0)
        return (struct dfs_log_record){NULL, 0};
    return draw(8) > 0 ? sim_log_record_of(record) : word(text, "old", draw(3));
}

/* stride 0: the usual one. */
static void compare_with_the_simulated_log(void **state, uint64_t stride)
{
    unsigned done[DFS_LOG_VERB_COUNT][2] = {{0}};

    srand(1);
    for (unsigned i = 0; i < 20000; i++) {
        struct dfs_buf *buf = dfs_buf_new(&pool, ROOM);
        const uint64_t last = sim_log_state_last(&model);
        char texts[4][16];
        struct dfs_log_op op = {.verb = draw(DFS_LOG_VERB_COUNT), .token = i, .number = 1 + last + draw(3) - draw(2)};
        enum dfs_status status;
        struct dfs_etcd_verb *verb;

        op.term = seen(&model.term, texts[0]);
        op.beat = seen(&model.beat, texts[1]);
        op.news = word(texts[2], "news", i);
        op.claim = word(texts[3], "claim", i);
        op.server.bytes[15] = (uint8_t)draw(4);
        if (op.verb == DFS_LOG_CLAIM && op.term.count > 0 && draw(4) > 0)
            op.verb = DFS_LOG_APPEND;
        if ((op.verb == DFS_LOG_TELL || op.verb == DFS_LOG_BEAT) && draw(3) == 0)
            op.news.count = 0;
        if (op.verb == DFS_LOG_COMPACT)
            op.number = 1 + (draw(4) == 0 ? (unsigned)etcd.revision : draw((unsigned)etcd.revision + 1));
        if (op.verb == DFS_LOG_TRIM || op.verb == DFS_LOG_READ)
            op.number = 1 + last - draw(last < 20 ? (unsigned)last + 1 : 20);
        if (op.verb == DFS_LOG_APPEND || (op.verb == DFS_LOG_READ && draw(4) > 0)) {
            op.buf = buf;
            op.length = op.verb == DFS_LOG_READ ? ROOM : draw(4) > 0 ? draw(100) : draw(ROOM);
            memset(buf->bytes, (int)i, ROOM);
        }
        if (op.term.count == 0 && (op.verb == DFS_LOG_APPEND || op.verb == DFS_LOG_BEAT || op.verb == DFS_LOG_TRIM))
            op.term = word(texts[0], "old", 0);
        for (int server = 0; server < SERVERS && stride != 0; server++)
            journals[server].stride = stride;
        verb = ask_etcd((int)draw(SERVERS), &op);
        status = ask_model(&op);
        if (op.verb == DFS_LOG_TRIM && stride != 0) /* the model trims in one piece */
            etcd.revision = (int64_t)sim_log_state_revision(&model);
        assert_string_equal(dfs_status_name(verb->done.status), dfs_status_name(status));
        assert_int_equal(verb->done.token, i);
        assert_int_equal(etcd.revision, sim_log_state_revision(&model));
        assert_int_equal(etcd.compacted, model.compacted);
        if (op.verb == DFS_LOG_READ)
            check_read(&op, &verb->done);
        if (op.verb == DFS_LOG_TELL)
            check_told(&verb->done);
        done[op.verb][status != DFS_OK]++;
        dfs_etcd_verb_free(verb);
        dfs_buf_unref(buf);
        if (model.count > 200 || etcd.count > ENTRIES - 4)
            (void)tear_down(state), (void)set_up(state);
    }
    for (int verb = 0; verb < DFS_LOG_VERB_COUNT; verb++) {
        assert_true(done[verb][0] > 100);
        assert_true(done[verb][1] > 100 || verb == DFS_LOG_READ || verb == DFS_LOG_TELL);
    }
}

static void does_as_the_simulated_log(void **state)
{
    compare_with_the_simulated_log(state, 0);
}

static void does_so_with_a_journal_that_is_longer_than_its_stride(void **state)
{
    compare_with_the_simulated_log(state, 2);
}

static enum dfs_status compact_status(uint64_t revision)
{
    struct dfs_etcd_verb *verb = ask_etcd(0, &(struct dfs_log_op){.verb = DFS_LOG_COMPACT, .number = revision});
    const enum dfs_status status = verb->done.status;

    dfs_etcd_verb_free(verb);
    return status;
}

static void a_refused_compaction_is_denied_until_etcd_has_compacted_by_itself(void **state)
{
    (void)state;
    etcd.refuses_compaction = true;
    etcd.revision = 100;
    etcd.compacted = 49;
    assert_int_equal(compact_status(50), DFS_DENIED);
    etcd.compacted = 50;
    assert_int_equal(compact_status(50), DFS_OK);
    assert_int_equal(compact_status(200), DFS_NOT_FOUND);
}

/* Somebody has changed etcd by hand --------------------------------------------------------------------------------- */

static const char *read_words(uint64_t number, enum dfs_status status)
{
    static char words[DFS_WORDS_BYTES_MAX];
    struct dfs_buf *buf = dfs_buf_new(&pool, ROOM);
    struct dfs_etcd_verb *verb =
        ask_etcd(0, &(struct dfs_log_op){.verb = DFS_LOG_READ, .number = number, .buf = buf, .length = ROOM});

    assert_string_equal(dfs_status_name(verb->done.status), dfs_status_name(status));
    (void)snprintf(words, sizeof words, "%s", verb->done.words != NULL ? verb->done.words : "");
    dfs_etcd_verb_free(verb);
    dfs_buf_unref(buf);
    return words;
}

static void append(uint64_t number)
{
    struct dfs_buf *buf = dfs_buf_new(&pool, ROOM);
    const struct dfs_log_op op = {
        .verb = DFS_LOG_APPEND, .term = {(const uint8_t *)"term", 4}, .number = number, .buf = buf, .length = 10};
    struct dfs_etcd_verb *verb;

    memset(buf->bytes, 0, op.length);
    verb = ask_etcd(1, &op);
    assert_int_equal(verb->done.status, DFS_OK);
    dfs_etcd_verb_free(verb);
    dfs_buf_unref(buf);
}

static void change(const char *name, size_t count)
{
    static uint8_t bytes[DFS_LOG_RECORD_BYTES_MAX + 1];
    char key[DFS_ETCD_KEY_BYTES];
    Etcd__PutRequest request = ETCD__PUT_REQUEST__INIT;

    (void)snprintf(key, sizeof key, "%.50s%s", journals[0].prefix, name);
    request.key = (ProtobufCBinaryData){strlen(key), (uint8_t *)key};
    request.value = (ProtobufCBinaryData){count, bytes};
    put(&request);
}

static void changes_by_hand_are_noticed(void **state)
{
    const struct dfs_log_op claim = {.verb = DFS_LOG_CLAIM,
                                     .claim = {(const uint8_t *)"term", 4},
                                     .news = {(const uint8_t *)"beat", 4},
                                     .number = 1};

    (void)state;
    dfs_etcd_verb_free(ask_etcd(1, &claim));
    for (uint64_t number = 2; number < 10; number++)
        append(number);
    assert_string_equal(read_words(2, DFS_OK), "");
    remove_range(6, 7); /* beat, then the batches from 1 on */
    assert_non_null(strstr(read_words(6, DFS_IO), "missing"));
    assert_string_equal(read_words(7, DFS_OK), "");
    change("j/other", 1);
    assert_non_null(strstr(read_words(10, DFS_IO), "missing"));
    change("term", DFS_LOG_RECORD_BYTES_MAX + 1);
    assert_non_null(strstr(read_words(10, DFS_IO), "term"));
}

static void a_trim_makes_nobody_count_a_long_journal(void **state)
{
    const struct dfs_log_record term = {(const uint8_t *)"term", 4};
    const struct dfs_log_op claim = {.verb = DFS_LOG_CLAIM, .claim = term, .news = term, .number = 1};
    const struct dfs_log_op read = {.verb = DFS_LOG_READ};

    (void)state;
    dfs_etcd_verb_free(ask_etcd(1, &claim));
    for (uint64_t number = 2; number <= 200; number++)
        append(number);
    for (int server = 0; server < SERVERS; server++) {
        journals[server].stride = 10;
        dfs_etcd_verb_free(ask_etcd(server, &read));
    }
    etcd.widest = 0;
    for (uint64_t first = 55; first < 200; first += 55) {
        dfs_etcd_verb_free(ask_etcd(1, &(struct dfs_log_op){.verb = DFS_LOG_TRIM, .term = term, .number = first}));
        struct dfs_etcd_verb *verb = ask_etcd(0, &read);

        assert_int_equal(verb->done.first, first);
        assert_int_equal(verb->done.last, 200);
        dfs_etcd_verb_free(verb);
    }
    assert_int_equal(etcd.widest, 10);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(does_as_the_simulated_log, set_up, tear_down),
        cmocka_unit_test_setup_teardown(does_so_with_a_journal_that_is_longer_than_its_stride, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_trim_makes_nobody_count_a_long_journal, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_refused_compaction_is_denied_until_etcd_has_compacted_by_itself, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(changes_by_hand_are_noticed, set_up, tear_down)};

    return cmocka_run_group_tests_name("etcd/verbs", tests, NULL, NULL);
}
