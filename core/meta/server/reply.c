#include "core/meta/server/reply.h"

#include "core/base/mac.h"
#include "core/base/mem.h"
#include "core/meta/journal/journal.h"
#include "core/meta/server/observer.h"

#include <string.h>

/* How soon a client asks again that has to wait: a few syncs of the journal, or a step of the start. */
#define RETRY_SOON_NS (200 * DFS_MILLISECONDS)

/* Answers that wait -------------------------------------------------------------------------------------- */

/* Either a finished frame for a peer, or something to be done. */
struct meta_answer {
    struct dfs_list link;
    uint64_t batch;      /* waits for it */
    uint64_t operations; /* lead->asked when it was decided: it leaves when the log has confirmed the term after that */
    meta_peer_name peer;
    uint32_t request;
    uint32_t number;  /* of the frame's message */
    bool is_answer;   /* to a request, and not an order. Only answers count in peer->answers_waiting */
    bool is_unsynced; /* it need not wait for the sync */
    dfs_time_ns asked;
    meta_after_fn fn; /* NULL: a frame */
    struct meta_after after;
    size_t bytes;
    uint8_t frame[];
};

static struct meta_answer *answer_new(struct dfs_meta *meta, size_t bytes)
{
    struct meta_answer *answer = dfs_alloc(sizeof *answer + bytes);

    *answer = (struct meta_answer){
        .batch = meta_journal_newest(meta->journal), .operations = meta->lead->asked, .bytes = bytes};
    dfs_list_init(&answer->link);
    dfs_list_push(&meta->answers->waiting, &answer->link);
    meta->answers->count++;
    return answer;
}

/* A frame may hold keys of a data server. */
static void answer_free(struct meta_answer *answer)
{
    dfs_wipe(answer->frame, answer->bytes);
    dfs_free(answer);
}

static void answer_take(struct dfs_meta *meta, struct meta_answer *answer)
{
    DFS_ASSERT(meta->answers->count > 0 && meta->answers->unsynced >= answer->is_unsynced);
    dfs_list_remove(&answer->link);
    meta->answers->count--;
    meta->answers->unsynced -= answer->is_unsynced;
    meta->answers->calls -= answer->fn != NULL;
}

/* Init and close ----------------------------------------------------------------------------------------- */

void meta_answers_init(struct dfs_meta *meta)
{
    meta->answers = dfs_alloc_zero(sizeof *meta->answers);
    dfs_list_init(&meta->answers->waiting);
}

void meta_answers_drop(struct dfs_meta *meta)
{
    struct dfs_list *first;

    while ((first = dfs_list_first(&meta->answers->waiting)) != NULL) {
        struct meta_answer *answer = dfs_container_of(first, struct meta_answer, link);

        answer_take(meta, answer);
        answer_free(answer);
    }
}

void meta_answers_close(struct dfs_meta *meta)
{
    meta_answers_drop(meta);
    DFS_ASSERT(meta->answers->count == 0);
    dfs_free(meta->answers);
    meta->answers = NULL;
}

/* Answers ------------------------------------------------------------------------------------------------ */

static bool says_changed(uint32_t number)
{
    return number == DFS_MSG_CHANGED || number == DFS_MSG_MADE;
}

static void note_time(struct dfs_meta *meta, uint32_t number, dfs_duration_ns took)
{
    struct meta_answers *answers = meta->answers;

    dfs_times_add(number == DFS_MSG_PUT_DONE ? &answers->put_times
                  : says_changed(number)     ? &answers->change_times
                                             : &answers->read_times,
                  took);
}

/* All is synced, and no older answer waits, so order is kept. */
static bool is_settled(const struct dfs_meta *meta)
{
    return dfs_list_empty(&meta->answers->waiting) && meta_journal_is_synced(meta->journal);
}

/* Nobody else can have taken over. */
static bool can_answer_now(const struct dfs_meta *meta)
{
    return meta_lead_is_alone(meta->lead) && is_settled(meta);
}

/* While all files are written anew, only answers to changes wait. Reads go on: what they show is not on the disk then, old or new. */
static bool may_overtake(const struct dfs_meta *meta, uint32_t number)
{
    return meta->answers->files_are_missing && meta_journal_is_synced(meta->journal) && !says_changed(number) &&
           number != DFS_MSG_PUT_DONE;
}

static struct meta_answer *answer_hold(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, uint32_t number,
                                       const void *value, bool is_answer)
{
    const uint32_t type = dfs_message_type(number, value);
    const struct dfs_layout *layout = dfs_message_layout(type);
    const size_t body_bytes = dfs_encoded_bytes(layout, value);
    struct meta_answer *answer = answer_new(meta, DFS_FRAME_HEADER_BYTES + body_bytes);
    const struct dfs_frame frame = {.body_bytes = (uint32_t)body_bytes, .type = (uint16_t)type, .request = request};
    struct dfs_wr w = dfs_wr_make(answer->frame + DFS_FRAME_HEADER_BYTES, body_bytes);

    DFS_ASSERT(body_bytes <= DFS_FRAME_BODY_BYTES_MAX);
    answer->peer = meta_peer_name_of(peer);
    answer->request = request;
    answer->number = number;
    answer->is_answer = is_answer;
    answer->asked = meta->now;
    dfs_frame_encode(&frame, answer->frame);
    dfs_encode(layout, value, &w);
    DFS_ASSERT(!w.bad && w.at == w.end);
    meta->counters.answers_held++;
    peer->answers_waiting += is_answer;
    peer->answers_bytes += is_answer ? answer->bytes : 0;
    meta_peer_flow(meta, peer);
    return answer;
}

/* Returns the answer if it waits. */
static struct meta_answer *reply(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, uint32_t number,
                                 const void *value)
{
    const struct dfs_m_status again = {
        .status = DFS_UNAVAILABLE, .words = dfs_text_of("waiting for this mount to report whether it enforces ACLs")};

    if (meta->answers->guessed_for == peer) {
        meta->answers->guessed_for = NULL;
        number = DFS_MSG_STATUS;
        value = &again;
    }
    META_OBSERVE(meta, replied, &(struct meta_observed){peer, request, number, value});
    if (peer->phase == META_PEER_CLOSED)
        return NULL;
    if (!can_answer_now(meta) && !may_overtake(meta, number))
        return answer_hold(meta, peer, request, number, value, true);
    note_time(meta, number, 0);
    dfs_link_send(&peer->link, request, number, value);
    return NULL;
}

void meta_reply(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, uint32_t number, const void *value)
{
    (void)reply(meta, peer, request, number, value);
}

void meta_reply_written(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, uint32_t number,
                        const void *value)
{
    struct meta_answer *answer = reply(meta, peer, request, number, value);

    if (answer == NULL || !meta_lead_is_alone(meta->lead))
        return;
    answer->is_unsynced = true;
    meta->answers->unsynced++;
}

enum dfs_reason meta_reason_of(enum dfs_status status, const char *words)
{
    if (status == DFS_OK && words != nullptr)
        return DFS_REASON_WARNING;
    if (status != DFS_OK && words == nullptr)
        return DFS_REASON_PLAIN;
    return DFS_REASON_NONE;
}

struct dfs_m_status meta_status_for(const struct meta_peer *peer, enum dfs_status status, enum dfs_reason reason,
                                    const char *words)
{
    if (words == nullptr)
        words = dfs_status_words(status);
    return (struct dfs_m_status){.is_extended = reason != DFS_REASON_NONE && !dfs_previous_lacks_reasons(peer->version),
                                 .status = (uint8_t)status,
                                 .words = dfs_text_of(words),
                                 .reason = reason};
}

void meta_reply_retry(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, enum dfs_status status,
                      const char *words, dfs_duration_ns retry_after_ns)
{
    struct dfs_m_status answer = meta_status_for(peer, status, meta_reason_of(status, words), words);

    answer.retry_after_ns = retry_after_ns;
    meta_reply(meta, peer, request, DFS_MSG_STATUS, &answer);
}

struct dfs_m_status meta_outage_status(enum dfs_reason outage, const char *words)
{
    return (struct dfs_m_status){
        .is_extended = true, .status = DFS_UNAVAILABLE, .words = dfs_text_of(words), .reason = outage};
}

void meta_reply_status(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, enum dfs_status status,
                       const char *words)
{
    meta_reply_retry(meta, peer, request, status, words, status == DFS_UNAVAILABLE ? RETRY_SOON_NS : 0);
}

void meta_send(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, uint32_t number, const void *value)
{
    META_OBSERVE(meta, replied, &(struct meta_observed){peer, request, number, value});
    if (meta_lead_is_alone(meta->lead))
        dfs_link_send(&peer->link, request, number, value);
    else if (peer->phase != META_PEER_CLOSED)
        (void)answer_hold(meta, peer, request, number, value, peer->kind == META_PEER_CLIENT);
}

void meta_send_unconfirmed(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, uint32_t number,
                           const void *value)
{
    if (meta->answers->confirmed_epoch != meta->epoch || peer->phase == META_PEER_CLOSED) {
        meta_send(meta, peer, request, number, value);
        return;
    }
    META_OBSERVE(meta, replied, &(struct meta_observed){peer, request, number, value});
    dfs_link_send(&peer->link, request, number, value);
}

void meta_send_status(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, enum dfs_status status,
                      const char *words)
{
    const struct dfs_m_status message = meta_status_for(peer, status, meta_reason_of(status, words), words);

    meta_send(meta, peer, request, DFS_MSG_STATUS, &message);
}

void meta_reply_absent(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request)
{
    if (meta->answers->other_batch <= meta->journal->synced && peer->phase != META_PEER_CLOSED)
        meta_send_status(meta, peer, request, DFS_NOT_FOUND, NULL);
    else
        meta_reply_status(meta, peer, request, DFS_NOT_FOUND, NULL);
}

static struct dfs_text text_keep(struct dfs_text text, uint8_t *at)
{
    if (text.count > 0)
        memcpy(at, text.at, text.count);
    at[text.count] = 0;
    return (struct dfs_text){.at = (const char *)at, .count = text.count};
}

/* Done at once it sees the same as later: texts of its own that end in a 0. */
static void after_now(struct dfs_meta *meta, meta_after_fn fn, const struct meta_after *after)
{
    uint8_t texts[2 * (DFS_PATH_BYTES_MAX + 1)];
    struct meta_after done = *after;

    DFS_ASSERT(after->text.count <= DFS_PATH_BYTES_MAX && after->text2.count <= DFS_PATH_BYTES_MAX);
    done.text = text_keep(after->text, texts);
    done.text2 = text_keep(after->text2, texts + after->text.count + 1);
    meta->nodes_stirred = true;
    fn(meta, &done);
}

void meta_after_sync(struct dfs_meta *meta, meta_after_fn fn, const struct meta_after *after)
{
    struct meta_answer *answer;

    DFS_ASSERT(fn != NULL); /* answers without one are frames */
    if (is_settled(meta)) {
        after_now(meta, fn, after);
        return;
    }
    answer = answer_new(meta, (size_t)after->text.count + after->text2.count + 2);
    answer->fn = fn;
    meta->answers->calls++;
    answer->after = *after;
    answer->after.text = text_keep(after->text, answer->frame);
    answer->after.text2 = text_keep(after->text2, answer->frame + after->text.count + 1);
}

static void answer_send(struct dfs_meta *meta, const struct meta_answer *answer)
{
    struct meta_peer *peer = meta_peer_find(meta, answer->peer);

    if (peer == NULL)
        return;
    DFS_ASSERT(peer->answers_waiting > 0 || !answer->is_answer);
    peer->answers_waiting -= answer->is_answer;
    peer->answers_bytes -= answer->is_answer ? answer->bytes : 0;
    meta->env.net->send(meta->env.ctx, peer->link.conn, answer->frame, answer->bytes, NULL, 0, 0);
    meta_peer_flow(meta, peer);
}

/* What is done here sends by this module again, so it need not wait for the term. */
static bool is_due(const struct dfs_meta *meta, const struct meta_answer *answer)
{
    return answer->batch <= meta->journal->synced &&
           (answer->fn != NULL || meta_lead_has_confirmed(meta->lead, answer->operations));
}

static void answer_leave(struct dfs_meta *meta, struct meta_answer *answer)
{
    answer_take(meta, answer);
    if (answer->fn != NULL) {
        meta->nodes_stirred = true;
        answer->fn(meta, &answer->after);
    } else {
        note_time(meta, answer->number, meta->now - answer->asked);
        meta->answers->confirmed_epoch = meta->epoch;
        answer_send(meta, answer);
    }
    answer_free(answer);
}

void meta_answers_release(struct dfs_meta *meta)
{
    struct dfs_list *first;

    while ((first = dfs_list_first(&meta->answers->waiting)) != NULL &&
           is_due(meta, dfs_container_of(first, struct meta_answer, link)))
        answer_leave(meta, dfs_container_of(first, struct meta_answer, link));
}

void meta_answers_release_written(struct dfs_meta *meta)
{
    if (meta->answers->unsynced == 0)
        return;
    dfs_list_each(at, &meta->answers->waiting)
    {
        struct meta_answer *answer = dfs_container_of(at, struct meta_answer, link);

        if (answer->batch > meta->journal->written)
            return;
        if (answer->is_unsynced)
            answer_leave(meta, answer);
    }
}

bool meta_answers_need_sync(const struct dfs_meta *meta)
{
    const struct meta_answers *answers = meta->answers;

    return answers->other_batch > meta->journal->synced || answers->count > answers->unsynced + answers->calls;
}

bool meta_answers_wait(const struct dfs_meta *meta, uint64_t *ret_asked)
{
    const struct dfs_list *last = meta->answers->waiting.prev;

    if (dfs_list_empty(&meta->answers->waiting))
        return false;
    const struct meta_answer *newest = dfs_container_of_const(last, struct meta_answer, link);

    *ret_asked = newest->operations;
    return newest->batch <= meta->journal->synced + 1; /* otherwise the append of its batch will confirm the term */
}
