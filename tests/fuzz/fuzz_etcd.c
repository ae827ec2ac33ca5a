/* Answers of etcd: the first byte chooses the verb, the second says what was seen before, the rest is the answer. */
#include "core/base/assert.h"
#include "net_real/etcd/member.h"
#include "net_real/etcd/verbs.h"

#include <stdlib.h>

#define ROOM 4096

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

static bool is_sane(const struct dfs_log_done *done, size_t room)
{
    bool good = done->count <= room && done->term.count <= DFS_LOG_RECORD_BYTES_MAX &&
                done->beat.count <= DFS_LOG_RECORD_BYTES_MAX;

    for (size_t i = 0; i < done->told_count; i++)
        good = good && done->told[i].record.count <= DFS_LOG_RECORD_BYTES_MAX;
    return good;
}

/* The same bytes as a member's answer to each call. */
static void ask_member(const uint8_t *bytes, size_t count)
{
    const struct dfs_etcd_outcome outcome = {.status = DFS_OK, .bytes = bytes, .count = count};
    struct dfs_etcd_member member = {.url = NULL};

    dfs_etcd_member_begin(&member, "https://e1", 0);
    while (!dfs_etcd_member_take(&member, &outcome, 0))
        continue;
    dfs_etcd_member_close(&member);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    static const struct dfs_id cluster = {.bytes = {7}};
    struct dfs_etcd_journal journal;
    struct dfs_buf_pool pool;
    struct dfs_log_op op = {.number = 2, .term = {(const uint8_t *)"term", 4}, .length = ROOM};
    struct dfs_etcd_verb *verb;

    if (count < 2)
        return 0;
    ask_member(bytes + 2, count - 2);
    dfs_etcd_journal_init(&journal, &cluster);
    journal.first = journal.last = bytes[1] % 4;
    dfs_buf_pool_init(&pool, (size_t)1 << 20);
    op.verb = bytes[0] % DFS_LOG_VERB_COUNT;
    op.buf = op.verb == DFS_LOG_READ || op.verb == DFS_LOG_APPEND ? dfs_buf_new(&pool, ROOM) : NULL;
    verb = dfs_etcd_verb_new(&op);
    if (op.verb == DFS_LOG_TRIM && bytes[0] > 127)
        verb->step = DFS_ETCD_STEP_REMOVE;
    if (dfs_etcd_verb_take(verb, &journal,
                           &(struct dfs_etcd_outcome){.status = DFS_OK, .bytes = bytes + 2, .count = count - 2}) &&
        verb->done.status == DFS_OK)
        DFS_ASSERT(is_sane(&verb->done, ROOM));
    dfs_etcd_verb_free(verb);
    dfs_buf_unref(op.buf);
    dfs_buf_pool_close(&pool);
    return 0;
}
