#include "net_real/etcd/verbs.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "net_real/limits.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define UNREADABLE "cannot decode the response from etcd"

/* Keys ------------------------------------------------------------------------------------------------------------------ */

static struct dfs_etcd_key key_of(const struct dfs_etcd_journal *journal, const char *name)
{
    struct dfs_etcd_key key;

    (void)snprintf(key.text, sizeof key.text, "%.*s%s", DFS_ETCD_KEY_BYTES - 40, journal->prefix, name);
    return key;
}

static struct dfs_etcd_key batch_key(const struct dfs_etcd_journal *journal, uint64_t number)
{
    char name[24];

    (void)snprintf(name, sizeof name, "j/%016" PRIx64, number);
    return key_of(journal, name);
}

/* 0: it is not the key of a batch. */
static uint64_t batch_number(const struct dfs_etcd_journal *journal, const Etcd__KeyValue *batch)
{
    const size_t digits_at = strlen(journal->prefix) + strlen("j/");
    char digits[17] = "";

    if (batch->key.len != digits_at + sizeof digits - 1)
        return 0;
    memcpy(digits, batch->key.data + digits_at, sizeof digits - 1);
    return strtoull(digits, NULL, 16);
}

/* "0" follows "/": so this is the first key behind all of "j/...". */
static struct dfs_etcd_key batches_end(const struct dfs_etcd_journal *journal)
{
    return key_of(journal, "j0");
}

void dfs_etcd_journal_init(struct dfs_etcd_journal *journal, const struct dfs_id *cluster)
{
    char id[DFS_ID_TEXT_BYTES];

    *journal = (struct dfs_etcd_journal){.batches = DFS_ETCD_BATCHES_FIRST, .stride = DFS_ETCD_TRIM_BATCHES};
    dfs_id_print(cluster, id);
    (void)snprintf(journal->prefix, sizeof journal->prefix, "dfs/%s/", id);
}

/* Operations ------------------------------------------------------------------------------------------------------------ */

static void copy_record(struct dfs_log_record *record, uint8_t **at)
{
    DFS_ASSERT(record->count <= DFS_LOG_RECORD_BYTES_MAX);
    if (record->count > 0)
        memcpy(*at, record->at, record->count);
    record->at = *at;
    *at += record->count;
}

struct dfs_etcd_verb *dfs_etcd_verb_new(const struct dfs_log_op *op)
{
    const size_t bytes = op->term.count + op->beat.count + op->claim.count + op->news.count;
    struct dfs_etcd_verb *verb = dfs_alloc_zero(sizeof *verb + bytes);
    uint8_t *at = verb->records;

    DFS_ASSERT(op->verb != DFS_LOG_APPEND || op->length <= DFS_LOG_BATCH_BYTES_MAX);
    verb->op = *op;
    copy_record(&verb->op.term, &at);
    copy_record(&verb->op.beat, &at);
    copy_record(&verb->op.claim, &at);
    copy_record(&verb->op.news, &at);
    verb->done = (struct dfs_log_done){.verb = op->verb, .token = op->token};
    return verb;
}

void dfs_etcd_verb_free(struct dfs_etcd_verb *verb)
{
    if (verb->response != NULL)
        etcd__txn_response__free_unpacked(verb->response, NULL);
    dfs_free(verb->told);
    dfs_free(verb->report);
    dfs_free(verb);
}

/* Requests -------------------------------------------------------------------------------------------------------------- */

/* The parts of a READ, by their place. */
enum { READ_TERM, READ_BEAT, READ_NUMBERS, READ_BATCHES };

static void add_look(struct dfs_etcd_txn *txn, const struct dfs_etcd_verb *verb, const struct dfs_etcd_journal *journal,
                     enum dfs_etcd_branch branch, uint64_t from, enum dfs_etcd_show show)
{
    const uint64_t number = verb->op.number;

    dfs_etcd_txn_get(txn, branch, key_of(journal, "term"));
    dfs_etcd_txn_get(txn, branch, key_of(journal, "beat"));
    dfs_etcd_txn_range(txn, branch, batch_key(journal, from), batches_end(journal), show);
    if (verb->op.buf != NULL)
        dfs_etcd_txn_range(txn, branch, batch_key(journal, number), batch_key(journal, number + journal->batches),
                           DFS_ETCD_VALUES);
}

/* etcd accepts no write while it counts, so a long journal is not counted again after a trim. */
static bool is_long(const struct dfs_etcd_journal *journal)
{
    return journal->last >= journal->first + journal->stride;
}

static void ask_read(struct dfs_etcd_txn *txn, const struct dfs_etcd_verb *verb, const struct dfs_etcd_journal *journal)
{
    if (journal->last == 0) {
        add_look(txn, verb, journal, DFS_ETCD_THEN, 0, DFS_ETCD_FIRST_KEY);
        return;
    }
    dfs_etcd_txn_if_key(txn, batch_key(journal, journal->first - 1), false);
    dfs_etcd_txn_if_key(txn, batch_key(journal, journal->first), true);
    dfs_etcd_txn_if_key(txn, batch_key(journal, journal->last), true);
    add_look(txn, verb, journal, DFS_ETCD_THEN, journal->last, DFS_ETCD_COUNT);
    if (is_long(journal))
        dfs_etcd_txn_range(txn, DFS_ETCD_ELSE, batch_key(journal, journal->first),
                           batch_key(journal, journal->first + journal->stride), DFS_ETCD_FIRST_KEY);
    else
        add_look(txn, verb, journal, DFS_ETCD_ELSE, 0, DFS_ETCD_FIRST_KEY);
}

static void ask_claim(struct dfs_etcd_txn *txn, const struct dfs_etcd_verb *verb,
                      const struct dfs_etcd_journal *journal)
{
    const struct dfs_log_op *op = &verb->op;

    dfs_etcd_txn_if_value(txn, key_of(journal, "term"), op->term);
    dfs_etcd_txn_if_value(txn, key_of(journal, "beat"), op->beat);
    dfs_etcd_txn_put(txn, key_of(journal, "term"), op->claim);
    dfs_etcd_txn_put(txn, key_of(journal, "beat"), op->news);
    if (op->replaces)
        dfs_etcd_txn_remove(txn, batch_key(journal, 0), batch_key(journal, op->number));
    if (op->replaces || op->term.count == 0) { /* batches without a term are what somebody has left of an old log */
        dfs_etcd_txn_if_none(txn, batch_key(journal, op->replaces ? op->number : 0), batches_end(journal));
        dfs_etcd_txn_put(txn, batch_key(journal, op->number), (struct dfs_log_record){NULL, 0});
    }
    dfs_etcd_txn_get(txn, DFS_ETCD_ELSE, key_of(journal, "term"));
}

static void ask_beat(struct dfs_etcd_txn *txn, const struct dfs_etcd_verb *verb, const struct dfs_etcd_journal *journal)
{
    dfs_etcd_txn_if_value(txn, key_of(journal, "term"), verb->op.term);
    dfs_etcd_txn_put(txn, key_of(journal, "beat"), verb->op.news);
}

static void ask_append(struct dfs_etcd_txn *txn, const struct dfs_etcd_verb *verb,
                       const struct dfs_etcd_journal *journal)
{
    const struct dfs_log_op *op = &verb->op;

    DFS_ASSERT(op->number > 0);
    dfs_etcd_txn_if_value(txn, key_of(journal, "term"), op->term);
    dfs_etcd_txn_if_key(txn, batch_key(journal, op->number), false);
    dfs_etcd_txn_if_key(txn, batch_key(journal, op->number - 1), true);
    dfs_etcd_txn_put(txn, batch_key(journal, op->number), (struct dfs_log_record){op->buf->bytes, op->length});
    dfs_etcd_txn_get(txn, DFS_ETCD_ELSE, key_of(journal, "term"));
    dfs_etcd_txn_range(txn, DFS_ETCD_ELSE, batch_key(journal, op->number), batch_key(journal, op->number + 1),
                       DFS_ETCD_COUNT);
}

/* No part of it puts anything: etcd refuses that when its database is full. */
static void ask_trim(struct dfs_etcd_txn *txn, const struct dfs_etcd_verb *verb, const struct dfs_etcd_journal *journal)
{
    const uint64_t piece = verb->trim_at + journal->stride;

    dfs_etcd_txn_if_value(txn, key_of(journal, "term"), verb->op.term);
    if (verb->step == DFS_ETCD_STEP_FIRST)
        dfs_etcd_txn_range(txn, DFS_ETCD_THEN, batch_key(journal, verb->op.number - 1),
                           batch_key(journal, verb->op.number + 1), DFS_ETCD_FIRST_KEY);
    else if (verb->step == DFS_ETCD_STEP_COUNT)
        dfs_etcd_txn_range(txn, DFS_ETCD_THEN, batch_key(journal, 0), batches_end(journal), DFS_ETCD_FIRST_KEY);
    else
        dfs_etcd_txn_remove(txn, batch_key(journal, verb->trim_from),
                            batch_key(journal, dfs_min(piece, verb->trim_to)));
}

static void ask_tell(struct dfs_etcd_txn *txn, const struct dfs_etcd_verb *verb, const struct dfs_etcd_journal *journal)
{
    char id[DFS_ID_TEXT_BYTES];
    char name[3 + DFS_ID_TEXT_BYTES];
    char next[3 + DFS_ID_TEXT_BYTES];

    dfs_id_print(&verb->op.server, id);
    (void)snprintf(name, sizeof name, "m/%s", id);
    (void)snprintf(next, sizeof next, "m/%s ", id); /* the first key behind it, since none has a blank */
    dfs_etcd_txn_get(txn, DFS_ETCD_THEN, key_of(journal, name));
    if (verb->op.news.count > 0)
        dfs_etcd_txn_put(txn, key_of(journal, name), verb->op.news);
    else
        dfs_etcd_txn_remove(txn, key_of(journal, name), key_of(journal, next));
    dfs_etcd_txn_range(txn, DFS_ETCD_THEN, key_of(journal, "m/"), key_of(journal, "m0"), DFS_ETCD_VALUES);
}

static struct dfs_etcd_message ask_compact(const struct dfs_etcd_verb *verb, const struct dfs_etcd_journal *journal)
{
    Etcd__CompactionRequest request = ETCD__COMPACTION_REQUEST__INIT;
    struct dfs_etcd_message message;

    if (verb->step == DFS_ETCD_STEP_PROBE)
        return dfs_etcd_get_pack(key_of(journal, "term"), verb->op.number - 1);
    request.revision = (int64_t)verb->op.number;
    message = dfs_etcd_pack("etcdserverpb.KV/Compact", &request.base);
    message.names_revision = true;
    return message;
}

/* Not a transaction with a condition alone: etcd answers that from the member's own, possibly stale, data. */
struct dfs_etcd_message dfs_etcd_term_ask(const struct dfs_etcd_journal *journal)
{
    return dfs_etcd_get_pack(key_of(journal, "term"), 0);
}

static bool only_checks_term(const struct dfs_log_op *op)
{
    return op->verb == DFS_LOG_BEAT && op->news.count == 0;
}

struct dfs_etcd_message dfs_etcd_verb_ask(const struct dfs_etcd_verb *verb, const struct dfs_etcd_journal *journal)
{
    static void (*const asks[DFS_LOG_VERB_COUNT])(struct dfs_etcd_txn *, const struct dfs_etcd_verb *,
                                                  const struct dfs_etcd_journal *) = {
        [DFS_LOG_READ] = ask_read,     [DFS_LOG_CLAIM] = ask_claim, [DFS_LOG_BEAT] = ask_beat,
        [DFS_LOG_APPEND] = ask_append, [DFS_LOG_TRIM] = ask_trim,   [DFS_LOG_TELL] = ask_tell,
    };
    struct dfs_etcd_txn txn;

    if (verb->op.verb == DFS_LOG_COMPACT)
        return ask_compact(verb, journal);
    if (only_checks_term(&verb->op))
        return dfs_etcd_term_ask(journal);
    dfs_etcd_txn_init(&txn);
    asks[verb->op.verb](&txn, verb, journal);
    return dfs_etcd_txn_pack(&txn);
}

/* Answers --------------------------------------------------------------------------------------------------------------- */

static void fail(struct dfs_etcd_verb *verb, enum dfs_status status, const char *words)
{
    verb->done.status = status;
    if (words != NULL) {
        (void)snprintf(verb->words, sizeof verb->words, "%s", words);
        verb->done.words = verb->words;
    }
}

/* Somebody has changed the keys by hand. The next READ looks at all of them anew. */
static void fail_changed(struct dfs_etcd_verb *verb, struct dfs_etcd_journal *journal, const char *words)
{
    journal->last = 0;
    verb->done.count = 0;
    fail(verb, DFS_IO, words);
}

static bool is_batch(const struct dfs_etcd_journal *journal, const Etcd__KeyValue *batch, uint64_t number)
{
    return batch_number(journal, batch) == number && batch->value.len <= DFS_LOG_BATCH_BYTES_MAX;
}

/* Copies as many whole batches as there is room for, and says how many to ask for next time. */
static void take_batches(struct dfs_etcd_verb *verb, struct dfs_etcd_journal *journal, const Etcd__RangeResponse *found)
{
    const struct dfs_log_op *op = &verb->op;
    size_t taken = 0;

    for (; taken < found->n_kvs; taken++) {
        const Etcd__KeyValue *batch = found->kvs[taken];

        if (!is_batch(journal, batch, op->number + taken) || batch->value.len > op->length - verb->done.count)
            break;
        if (batch->value.len > 0)
            memcpy(op->buf->bytes + verb->done.count, batch->value.data, batch->value.len);
        verb->done.count += batch->value.len;
    }
    if (taken == 0 && op->number <= verb->done.last &&
        (found->n_kvs == 0 || !is_batch(journal, found->kvs[0], op->number)))
        fail_changed(
            verb, journal,
            "part of the journal in etcd is missing or was modified; "
            "run dfs meta restore with the data directory of the metadata server that has the newest checkpoint");
    else if (taken < found->n_kvs)
        journal->batches = taken > 1 ? (unsigned)taken : 1;
    else if (taken == journal->batches && verb->done.count <= op->length / 2 && taken < DFS_ETCD_BATCHES_MAX)
        journal->batches *= 2;
}

/* Guesses where a long journal begins now. The next call checks that. */
static void find_first(const Etcd__RangeResponse *found, struct dfs_etcd_journal *journal)
{
    const uint64_t first = found->n_kvs > 0 ? batch_number(journal, found->kvs[0]) : journal->first + journal->stride;

    if (first > journal->first && first <= journal->last)
        journal->first = first;
    else
        journal->last = 0;
}

static void take_read(struct dfs_etcd_verb *verb, struct dfs_etcd_journal *journal)
{
    const Etcd__TxnResponse *response = verb->response;
    const Etcd__RangeResponse *numbers = dfs_etcd_found(response, READ_NUMBERS);
    struct dfs_log_done *done = &verb->done;

    if (journal->last > 0 && response->succeeded) { /* counted from the newest one on that was known */
        journal->last += (uint64_t)numbers->count - 1;
    } else {
        journal->first = numbers->n_kvs > 0 ? batch_number(journal, numbers->kvs[0]) : 0;
        journal->last = journal->first > 0 ? journal->first + (uint64_t)numbers->count - 1 : 0;
    }
    done->term = dfs_etcd_value(response, READ_TERM);
    done->beat = dfs_etcd_value(response, READ_BEAT);
    done->first = journal->first;
    done->last = journal->last;
    if (done->term.count > DFS_LOG_RECORD_BYTES_MAX || done->beat.count > DFS_LOG_RECORD_BYTES_MAX)
        fail_changed(
            verb, journal,
            "the leader election keys \"term\" and \"beat\" in etcd were overwritten by something other than a "
            "metadata server");
    else if (verb->op.buf != NULL && verb->op.number >= done->first)
        take_batches(verb, journal, dfs_etcd_found(response, READ_BATCHES));
}

static void take_claim(struct dfs_etcd_verb *verb)
{
    const struct dfs_log_record term = dfs_etcd_value(verb->response, 0);

    /* The same claim may have been sent before, and have been done without an answer. */
    if (verb->response->succeeded || dfs_log_record_equal(term, verb->op.claim))
        return;
    fail(verb, DFS_EXISTS,
         term.count == 0 && verb->op.term.count == 0
             ? "etcd has a journal for this cluster, but the key \"term\", which records the leader, was deleted"
             : NULL);
}

static void take_append(struct dfs_etcd_verb *verb)
{
    if (verb->response->succeeded)
        return;
    if (!dfs_log_record_equal(dfs_etcd_value(verb->response, 0), verb->op.term))
        fail(verb, DFS_SUPERSEDED, NULL);
    else
        fail(verb, dfs_etcd_found(verb->response, 1)->count > 0 ? DFS_EXISTS : DFS_NOT_FOUND, NULL);
}

/* Takes the batches around the new oldest one (FIRST), or all of them (COUNT). true: nothing is to be removed. */
static bool plan_trim(struct dfs_etcd_verb *verb, const struct dfs_etcd_journal *journal)
{
    const Etcd__RangeResponse *found = dfs_etcd_found(verb->response, 0);
    const uint64_t first = found->n_kvs > 0 ? batch_number(journal, found->kvs[0]) : 0;
    const uint64_t last = first + (uint64_t)found->count - 1;
    const uint64_t oldest = verb->step == DFS_ETCD_STEP_COUNT ? first : dfs_max(journal->first, journal->trimmed);

    if (verb->step == DFS_ETCD_STEP_FIRST && (first == 0 || oldest == 0)) {
        verb->step = DFS_ETCD_STEP_COUNT;
        return false;
    }
    if (first == 0 || first >= verb->op.number)
        return true;
    verb->trim_at = oldest;
    verb->trim_to = dfs_min(verb->op.number, last);
    verb->step = DFS_ETCD_STEP_REMOVE;
    return false;
}

/* false: another call follows. */
static bool take_trim(struct dfs_etcd_verb *verb, struct dfs_etcd_journal *journal)
{
    if (!verb->response->succeeded) {
        fail(verb, DFS_SUPERSEDED, NULL);
        return true;
    }
    if (verb->step != DFS_ETCD_STEP_REMOVE)
        return plan_trim(verb, journal);
    /* etcd would also walk over the keys that earlier pieces have removed. */
    verb->trim_from = verb->trim_at = dfs_min(verb->trim_at + journal->stride, verb->trim_to);
    journal->trimmed = verb->trim_at;
    return verb->trim_at == verb->trim_to;
}

static void take_tell(struct dfs_etcd_verb *verb, const struct dfs_etcd_journal *journal)
{
    const size_t id_at = strlen(journal->prefix) + strlen("m/");
    const Etcd__RangeResponse *found = dfs_etcd_found(verb->response, verb->response->n_responses - 1);

    verb->told = dfs_alloc_zero_array(found->n_kvs, sizeof verb->told[0]);
    for (size_t i = 0; i < found->n_kvs; i++) {
        const Etcd__KeyValue *at = found->kvs[i];
        struct dfs_log_told *told = &verb->told[verb->done.told_count];

        if (at->key.len == id_at + DFS_ID_TEXT_BYTES - 1 && at->value.len <= DFS_LOG_RECORD_BYTES_MAX &&
            dfs_id_parse_printed((const char *)at->key.data + id_at, &told->server)) {
            told->record = (struct dfs_log_record){at->value.data, at->value.len};
            verb->done.told_count++;
        }
    }
    verb->done.told = verb->told;
    if (dfs_etcd_value(verb->response, 0).count <= DFS_LOG_RECORD_BYTES_MAX)
        verb->done.replaced = dfs_etcd_value(verb->response, 0);
    verb->done.revision = verb->response->header != NULL ? (uint64_t)verb->response->header->revision : 0;
}

static void take_term(struct dfs_etcd_verb *verb, const struct dfs_etcd_outcome *outcome)
{
    Etcd__RangeResponse *found = etcd__range_response__unpack(NULL, outcome->count, outcome->bytes);

    if (found == NULL) {
        fail(verb, DFS_UNAVAILABLE, UNREADABLE);
        return;
    }
    if (found->n_kvs == 0 ||
        !dfs_log_record_equal((struct dfs_log_record){found->kvs[0]->value.data, found->kvs[0]->value.len},
                              verb->op.term))
        fail(verb, DFS_SUPERSEDED, NULL);
    etcd__range_response__free_unpacked(found, NULL);
}

/* Newer releases of etcd let only root compact. false: another call follows. */
static bool take_compact(struct dfs_etcd_verb *verb, const struct dfs_etcd_outcome *outcome)
{
    if (outcome->status == DFS_DENIED && verb->step == DFS_ETCD_STEP_FIRST) {
        verb->step = DFS_ETCD_STEP_PROBE;
        return false;
    }
    if (outcome->status == DFS_OK && verb->step == DFS_ETCD_STEP_PROBE)
        fail(verb, DFS_DENIED, "only etcd's root user may compact its history");
    else if (outcome->status != DFS_OK && outcome->status != DFS_EXISTS)
        fail(verb, outcome->status, outcome->words);
    return true;
}

static bool take_response(struct dfs_etcd_verb *verb, struct dfs_etcd_journal *journal)
{
    switch (verb->op.verb) {
    case DFS_LOG_READ:
        if (!verb->response->succeeded && is_long(journal)) {
            find_first(dfs_etcd_found(verb->response, 0), journal);
            return false;
        }
        take_read(verb, journal);
        return true;
    case DFS_LOG_CLAIM:
        take_claim(verb);
        return true;
    case DFS_LOG_BEAT:
        if (!verb->response->succeeded)
            fail(verb, DFS_SUPERSEDED, NULL);
        return true;
    case DFS_LOG_APPEND:
        take_append(verb);
        return true;
    case DFS_LOG_TRIM:
        return take_trim(verb, journal);
    case DFS_LOG_TELL:
        take_tell(verb, journal);
        return true;
    case DFS_LOG_COMPACT: /* it is no transaction */
    case DFS_LOG_VERB_COUNT:
        break;
    }
    dfs_unreachable("unexpected journal operation");
}

bool dfs_etcd_verb_take(struct dfs_etcd_verb *verb, struct dfs_etcd_journal *journal,
                        const struct dfs_etcd_outcome *outcome)
{
    if (verb->op.verb == DFS_LOG_COMPACT)
        return take_compact(verb, outcome);
    if (outcome->status != DFS_OK) {
        fail(verb, outcome->status, outcome->words);
        return true;
    }
    if (only_checks_term(&verb->op)) {
        take_term(verb, outcome);
        return true;
    }
    if (verb->response != NULL)
        etcd__txn_response__free_unpacked(verb->response, NULL);
    verb->response = etcd__txn_response__unpack(NULL, outcome->count, outcome->bytes);
    if (verb->response == NULL) {
        fail(verb, DFS_UNAVAILABLE, UNREADABLE);
        return true;
    }
    return take_response(verb, journal);
}
