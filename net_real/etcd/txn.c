#include "net_real/etcd/txn.h"

#include "core/base/assert.h"
#include "core/base/cursor.h"
#include "core/base/mem.h"

#include <string.h>

/* Messages have plain pointers, though nothing is written through them. */
static ProtobufCBinaryData bytes_of(const void *at, size_t count)
{
    union {
        const void *lent;
        uint8_t *data;
    } both = {.lent = at};

    return (ProtobufCBinaryData){.len = count, .data = both.data};
}

static ProtobufCBinaryData bytes_of_key(const struct dfs_etcd_key *key)
{
    return bytes_of(key->text, strlen(key->text));
}

void dfs_etcd_txn_init(struct dfs_etcd_txn *txn)
{
    etcd__txn_request__init(&txn->request);
    txn->request.compare = txn->condition_list;
    txn->request.success = txn->part_list[DFS_ETCD_THEN];
    txn->request.failure = txn->part_list[DFS_ETCD_ELSE];
}

/* Conditions ------------------------------------------------------------------------------------------------------------ */

static struct dfs_etcd_condition *add_condition(struct dfs_etcd_txn *txn, struct dfs_etcd_key key)
{
    struct dfs_etcd_condition *condition = &txn->conditions[txn->request.n_compare];

    DFS_ASSERT(txn->request.n_compare < DFS_ETCD_CONDITIONS_MAX);
    txn->condition_list[txn->request.n_compare++] = &condition->compare;
    etcd__compare__init(&condition->compare);
    condition->key = key;
    condition->compare.key = bytes_of_key(&condition->key);
    return condition;
}

void dfs_etcd_txn_if_key(struct dfs_etcd_txn *txn, struct dfs_etcd_key key, bool is_there)
{
    Etcd__Compare *compare = &add_condition(txn, key)->compare;

    /* The version counts the changes of a key since it was made. It is 0 when there is none. */
    compare->target = ETCD__COMPARE__COMPARE_TARGET__VERSION;
    compare->result = is_there ? ETCD__COMPARE__COMPARE_RESULT__GREATER : ETCD__COMPARE__COMPARE_RESULT__EQUAL;
    compare->target_union_case = ETCD__COMPARE__TARGET_UNION_VERSION;
    compare->version = 0;
}

void dfs_etcd_txn_if_value(struct dfs_etcd_txn *txn, struct dfs_etcd_key key, struct dfs_log_record value)
{
    Etcd__Compare *compare;

    if (value.count == 0) {
        dfs_etcd_txn_if_key(txn, key, false);
        return;
    }
    compare = &add_condition(txn, key)->compare;
    compare->target = ETCD__COMPARE__COMPARE_TARGET__VALUE;
    compare->target_union_case = ETCD__COMPARE__TARGET_UNION_VALUE;
    compare->value = bytes_of(value.at, value.count);
}

void dfs_etcd_txn_if_none(struct dfs_etcd_txn *txn, struct dfs_etcd_key from, struct dfs_etcd_key to)
{
    struct dfs_etcd_condition *condition = &txn->conditions[txn->request.n_compare];

    dfs_etcd_txn_if_key(txn, from, false);
    condition->to = to;
    condition->compare.range_end = bytes_of_key(&condition->to);
}

/* Parts ----------------------------------------------------------------------------------------------------------------- */

static struct dfs_etcd_part *add_part(struct dfs_etcd_txn *txn, enum dfs_etcd_branch branch, struct dfs_etcd_key from)
{
    size_t *count = branch == DFS_ETCD_THEN ? &txn->request.n_success : &txn->request.n_failure;
    struct dfs_etcd_part *part = &txn->parts[branch][*count];

    DFS_ASSERT(*count < DFS_ETCD_PARTS_MAX);
    txn->part_list[branch][(*count)++] = &part->op;
    etcd__request_op__init(&part->op);
    part->from = from;
    return part;
}

void dfs_etcd_txn_put(struct dfs_etcd_txn *txn, struct dfs_etcd_key key, struct dfs_log_record value)
{
    struct dfs_etcd_part *part = add_part(txn, DFS_ETCD_THEN, key);

    etcd__put_request__init(&part->put);
    part->put.key = bytes_of_key(&part->from);
    part->put.value = bytes_of(value.at, value.count);
    part->op.request_case = ETCD__REQUEST_OP__REQUEST_REQUEST_PUT;
    part->op.request_put = &part->put;
}

void dfs_etcd_txn_remove(struct dfs_etcd_txn *txn, struct dfs_etcd_key from, struct dfs_etcd_key to)
{
    struct dfs_etcd_part *part = add_part(txn, DFS_ETCD_THEN, from);

    part->to = to;
    etcd__delete_range_request__init(&part->remove);
    part->remove.key = bytes_of_key(&part->from);
    part->remove.range_end = bytes_of_key(&part->to);
    part->op.request_case = ETCD__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
    part->op.request_delete_range = &part->remove;
}

static struct dfs_etcd_part *add_range(struct dfs_etcd_txn *txn, enum dfs_etcd_branch branch, struct dfs_etcd_key from)
{
    struct dfs_etcd_part *part = add_part(txn, branch, from);

    etcd__range_request__init(&part->range);
    part->range.key = bytes_of_key(&part->from);
    part->op.request_case = ETCD__REQUEST_OP__REQUEST_REQUEST_RANGE;
    part->op.request_range = &part->range;
    return part;
}

void dfs_etcd_txn_get(struct dfs_etcd_txn *txn, enum dfs_etcd_branch branch, struct dfs_etcd_key key)
{
    (void)add_range(txn, branch, key);
}

void dfs_etcd_txn_range(struct dfs_etcd_txn *txn, enum dfs_etcd_branch branch, struct dfs_etcd_key from,
                        struct dfs_etcd_key to, enum dfs_etcd_show show)
{
    struct dfs_etcd_part *part = add_range(txn, branch, from);

    part->to = to;
    part->range.range_end = bytes_of_key(&part->to);
    part->range.limit = show == DFS_ETCD_FIRST_KEY;
    part->range.keys_only = show == DFS_ETCD_FIRST_KEY;
    part->range.count_only = show == DFS_ETCD_COUNT;
}

/* Bytes ----------------------------------------------------------------------------------------------------------------- */

struct dfs_etcd_message dfs_etcd_pack(const char *method, const ProtobufCMessage *message)
{
    const size_t count = protobuf_c_message_get_packed_size(message);
    uint8_t *bytes = dfs_alloc(DFS_ETCD_HEAD_BYTES + count);

    bytes[0] = 0; /* not compressed */
    dfs_store_be32(bytes + 1, (uint32_t)count);
    (void)protobuf_c_message_pack(message, bytes + DFS_ETCD_HEAD_BYTES);
    return (struct dfs_etcd_message){.method = method, .bytes = bytes, .count = DFS_ETCD_HEAD_BYTES + count};
}

struct dfs_etcd_message dfs_etcd_txn_pack(const struct dfs_etcd_txn *txn)
{
    return dfs_etcd_pack("etcdserverpb.KV/Txn", &txn->request.base);
}

struct dfs_etcd_message dfs_etcd_get_pack(struct dfs_etcd_key key, uint64_t revision)
{
    Etcd__RangeRequest request = ETCD__RANGE_REQUEST__INIT;
    struct dfs_etcd_message message;

    request.key = bytes_of_key(&key);
    request.revision = (int64_t)revision;
    message = dfs_etcd_pack("etcdserverpb.KV/Range", &request.base);
    message.names_revision = revision != 0;
    return message;
}

const Etcd__RangeResponse *dfs_etcd_found(const Etcd__TxnResponse *response, size_t at)
{
    static const Etcd__RangeResponse nothing;
    const Etcd__ResponseOp *op = at < response->n_responses ? response->responses[at] : NULL;

    return op != NULL && op->response_case == ETCD__RESPONSE_OP__RESPONSE_RESPONSE_RANGE ? op->response_range
                                                                                         : &nothing;
}

struct dfs_log_record dfs_etcd_value(const Etcd__TxnResponse *response, size_t at)
{
    const Etcd__RangeResponse *found = dfs_etcd_found(response, at);

    if (found->n_kvs == 0)
        return (struct dfs_log_record){NULL, 0};
    return (struct dfs_log_record){found->kvs[0]->value.data, found->kvs[0]->value.len};
}
