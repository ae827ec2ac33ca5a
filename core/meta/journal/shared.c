#include "core/meta/journal/shared.h"

#include "core/base/assert.h"
#include "core/env/marks.h"
#include "core/meta/journal/tail.h"

#include <string.h>

/* After an append without a known outcome, and when the engine is full. */
#define AGAIN_NS (50 * DFS_MILLISECONDS)
#define AGAIN_FULL_NS DFS_SECONDS

/* What a token says beside the owner: the number of an append, or that a batch is read to compare it. */
#define READ_BIT (UINT64_C(1) << 55)

void meta_shared_key(const struct dfs_key *root, struct dfs_key *ret_key)
{
    static const char info[] = "dfs shared journal";

    dfs_key_derive(root, sizeof *root, info, strlen(info), ret_key);
}

void meta_shared_init(struct meta_journal *journal, struct meta_lead *lead, const struct dfs_key *key)
{
    journal->lead = lead;
    if (!meta_lead_is_alone(lead))
        dfs_mac_init(&journal->shared.mac, key);
}

void meta_shared_close(struct meta_journal *journal)
{
    dfs_buf_unref(journal->shared.there);
    journal->shared.there = NULL;
    dfs_mac_close(&journal->shared.mac);
}

void meta_shared_applied(struct meta_journal *journal, uint64_t epoch, uint64_t next, size_t bytes)
{
    DFS_ASSERT(next > 0 && next > journal->synced && dfs_list_empty(&journal->flight));
    journal->epoch = epoch;
    journal->number_next = next;
    journal->synced = next - 1;
    journal->bytes_since += bytes;
    journal->segment.offset += bytes;
    journal->shared.total += bytes;
    if (next > meta_tail_last(journal) + 1) /* numbers are skipped */
        meta_backlog_reset(&journal->backlog, next);
}

void meta_shared_open(struct meta_journal *journal, uint64_t epoch, uint64_t next, uint64_t mark)
{
    meta_shared_applied(journal, epoch, next, 0);
    journal->shared.mark_before = mark;
    journal->own = next;
    journal->segment.phase = META_SEGMENT_READY; /* there are no segments: batches may leave */
}

/* Tags --------------------------------------------------------------------------------------------------- */

void meta_shared_mark(struct meta_journal *journal, uint64_t mark)
{
    journal->shared.mark = mark;
}

uint64_t meta_shared_mark_for(const struct meta_journal *journal, uint64_t number, uint64_t mark)
{
    return meta_journal_is_shared(journal) && number == journal->own ? journal->shared.mark_before : mark;
}

/* The tag of `count` bytes of a batch. */
static void tag_make(struct meta_journal *journal, const uint8_t *bytes, size_t count, uint64_t mark,
                     uint8_t ret_tag[DFS_MAC_BYTES])
{
    dfs_mac_make(&journal->shared.mac, bytes, count, ret_tag);
    for (unsigned i = 0; i < 8; i++)
        ret_tag[i] ^= (uint8_t)(mark >> (56 - 8 * i));
}

bool meta_shared_parse(const uint8_t *bytes, size_t count, struct meta_batch *ret_batch, size_t *ret_bytes)
{
    if (meta_batch_parse(bytes, count, META_MAGIC_JOURNAL, ret_batch) != META_BATCH_GOOD)
        return false;
    *ret_bytes = meta_batch_room(ret_batch->bytes) + DFS_MAC_BYTES;
    return count >= *ret_bytes;
}

bool meta_shared_check(struct meta_journal *journal, const uint8_t *bytes, size_t count, uint64_t mark)
{
    uint8_t tag[DFS_MAC_BYTES];
    uint8_t other = 0;

    tag_make(journal, bytes, count - DFS_MAC_BYTES, mark, tag);
    for (unsigned i = 0; i < DFS_MAC_BYTES; i++)
        other |= tag[i] ^ bytes[count - DFS_MAC_BYTES + i]; /* in constant time */
    return other == 0;
}

bool meta_shared_is_authentic(struct dfs_mac *mac, const uint8_t *bytes, size_t count)
{
    uint8_t tag[DFS_MAC_BYTES];
    const size_t mark_bytes = sizeof(uint64_t);

    dfs_mac_make(mac, bytes, count - DFS_MAC_BYTES, tag);
    return memcmp(tag + mark_bytes, bytes + count - DFS_MAC_BYTES + mark_bytes, DFS_MAC_BYTES - mark_bytes) == 0;
}

/* The batch as it goes to the log, now and at each repetition. */
static void seal(struct meta_journal *journal, struct dfs_buf *buf)
{
    const struct meta_batch batch = meta_journal_header(journal, buf);
    const size_t room = meta_batch_seal(&batch, buf->bytes, buf->capacity);

    DFS_ASSERT(room + DFS_MAC_BYTES <= buf->capacity && batch.number == journal->synced + 1);
    tag_make(journal, buf->bytes, room, meta_shared_mark_for(journal, batch.number, journal->shared.mark),
             buf->bytes + room);
    journal->shared.bytes = room + DFS_MAC_BYTES;
    journal->shared.number = batch.number;
}

/* The flight --------------------------------------------------------------------------------------------- */

static struct dfs_buf *first_of(struct meta_journal *journal)
{
    struct dfs_list *at = dfs_list_first(&journal->flight);

    DFS_ASSERT(at != NULL);
    return dfs_container_of(at, struct dfs_buf, link);
}

static void append(struct meta_journal *journal)
{
    struct meta_lead *lead = journal->lead;

    lead->appending = meta_lead_ask(lead);
    const struct dfs_log_op op = {.verb = DFS_LOG_APPEND,
                                  .token = META_LOG_TOKEN(META_LOG_JOURNAL, lead->appending),
                                  .term = {.at = lead->claim.at, .count = lead->claim.count},
                                  .number = journal->shared.number,
                                  .buf = first_of(journal),
                                  .length = journal->shared.bytes};

    journal->shared.again_at = DFS_NEVER;
    journal->env->log->submit(journal->env->ctx, &op);
}

void meta_shared_send(struct meta_journal *journal)
{
    seal(journal, first_of(journal));
    journal->lead->append_at = dfs_time_max(journal->lead->now, 1);
    append(journal);
}

dfs_time_ns meta_shared_step(struct meta_journal *journal)
{
    if (journal->shared.again_at > journal->lead->now)
        return journal->shared.again_at;
    if (journal->lead->phase == META_LEAD_LEADING)
        append(journal);
    return journal->shared.again_at = DFS_NEVER;
}

static bool land(struct meta_journal *journal)
{
    struct dfs_list *at = dfs_list_pop(&journal->flight);

    DFS_ASSERT(at != NULL);
    struct dfs_buf *buf = dfs_container_of(at, struct dfs_buf, link);
    struct meta_batch batch;

    meta_batch_noted(buf->bytes, &batch);
    meta_tail_put(journal, &batch, buf->bytes);
    dfs_buf_unref(buf);
    journal->synced = journal->committed = journal->shared.number;
    meta_journal_count_shared(journal, journal->shared.bytes - DFS_MAC_BYTES);
    journal->lead->append_at = 0;
    journal->shared.is_full = false;
    if (!dfs_list_empty(&journal->flight))
        meta_shared_send(journal);
    return true;
}

static bool fail(struct meta_journal *journal, const char *words)
{
    journal->failed = true;
    journal->failed_words = words;
    return true;
}

static void again(struct meta_journal *journal, dfs_duration_ns wait_ns)
{
    journal->shared.again_at = dfs_time_add(journal->lead->now, wait_ns);
}

/* There is a batch with this number: read it. */
static void look_there(struct meta_journal *journal)
{
    struct dfs_buf **there = &journal->shared.there;

    if (*there == NULL)
        *there = dfs_buf_new(&journal->pool, DFS_FRAME_BULK_BYTES_MAX);
    if (*there == NULL) {
        again(journal, AGAIN_NS);
        return;
    }
    const struct dfs_log_op op = {.verb = DFS_LOG_READ,
                                  .token = META_LOG_TOKEN(META_LOG_JOURNAL, READ_BIT),
                                  .number = journal->shared.number,
                                  .buf = *there,
                                  .length = DFS_FRAME_BULK_BYTES_MAX};

    journal->env->log->submit(journal->env->ctx, &op);
}

static bool on_there(struct meta_journal *journal, const struct dfs_log_done *done)
{
    const size_t bytes = journal->shared.bytes;

    if (done->status != DFS_OK) {
        again(journal, AGAIN_NS);
        return false;
    }
    if (done->count < bytes || memcmp(journal->shared.there->bytes, first_of(journal)->bytes, bytes) != 0)
        return fail(journal, "another process with this metadata server's identity is writing to the journal; stop "
                             "one of the two processes, and give that one a new certificate and node ID");
    return land(journal);
}

bool meta_shared_on_log(struct meta_journal *journal, const struct dfs_log_done *done)
{
    struct meta_lead *lead = journal->lead;

    if (journal->failed || lead->phase != META_LEAD_LEADING)
        return false;
    if (done->verb == DFS_LOG_READ)
        return on_there(journal, done);
    DFS_ASSERT(META_LOG_REST(done->token) == lead->appending);
    meta_lead_answer(lead, lead->appending, done->status);
    lead->appending = 0;
    if (done->status == DFS_OK)
        return land(journal);
    if (done->status == DFS_SUPERSEDED)
        return true;
    if (done->status == DFS_NOT_FOUND) {
        journal->is_ahead = true;
        return fail(journal, "the journal in etcd lacks changes that this server wrote; stepping down as leader");
    }
    if (done->status == DFS_EXISTS) {
        DFS_MARK(journal->env, JOURNAL_APPEND_COMPARED);
        look_there(journal);
        return false;
    }
    /* Otherwise it may have been done, or may still be. */
    journal->shared.is_full = done->status == DFS_NO_SPACE;
    if (journal->shared.is_full)
        lead->append_at = 0; /* no other server could write either */
    again(journal, journal->shared.is_full ? AGAIN_FULL_NS : AGAIN_NS);
    return false;
}
