/*
 * reply.h - answers, and whatever else may leave metadata only when the journal is synced.
 *
 * The rule. A request is decided on the state in memory at once, its records are appended and applied at once, and every answer waits until all that was
 * appended before it is synced. So no crash takes back an answer; only a power cut may take back that to an asynchronous PUT (meta_reply_written). Orders to
 * delete, and traces of COMMITTED or REMOVED, wait in the same queue.
 *
 * With a journal that several servers share, another server may have taken over without this one knowing. So whatever leaves also waits until the journal has
 * shown that this server still led when it was decided (journal/lead.h). Nothing in core/meta sends to a peer but by this module. Exceptions say nothing
 * about the state: HELLO, refusals by a server that does not serve, and meta_send_unconfirmed.
 */
#ifndef DFS_CORE_META_SERVER_REPLY_H
#define DFS_CORE_META_SERVER_REPLY_H

#include "core/base/times.h"
#include "core/base/id.h"
#include "core/meta/server/conn.h"

/* Data servers of 0.6 compare these texts (core/wire/previous.c). */
#define META_WORDS_REMOVED \
    "this data server was removed from the cluster; to add it again with its blocks, run dfs join on this host"
#define META_WORDS_REVOKED \
    "this data server was removed from the cluster, and its certificate is revoked; erase its disk before reuse"

struct meta_answers {
    /* The reply that is being built shows a mode that is right only if this mount ignores ACLs, which is not known yet
     * (core/wire/previous.h). It is told to retry instead. */
    const struct meta_peer *guessed_for;
    struct dfs_list waiting; /* oldest first */
    uint64_t count;
    uint64_t unsynced;        /* of these, answers of meta_reply_written */
    uint64_t calls;           /* of these, those of meta_after_sync */
    uint64_t other_batch;     /* the newest batch that does more than add files */
    uint64_t confirmed_epoch; /* an answer has waited and left in it, so the journal has recorded it */
    /* All files of metadata are being written anew: answers to changes wait for that, and those of readers may overtake them. */
    bool files_are_missing;
    /* How long answers waited for the journal. */
    struct dfs_times put_times;    /* PUT_DONE */
    struct dfs_times change_times; /* CHANGED */
    struct dfs_times read_times;   /* all others */
};

void meta_answers_init(struct dfs_meta *meta);
void meta_answers_close(struct dfs_meta *meta);

/* Answers a peer (with request 0: without a request), now or as soon as everything appended so far is synced; in order. `value` is the struct of
 * message `number`; it is encoded before this returns. */
void meta_reply(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, uint32_t number, const void *value);
/* The same for what may be lost in a power cut: it need not be synced, only written, and the answer may overtake others. */
void meta_reply_written(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, uint32_t number,
                        const void *value);
/* STATUS; words NULL: the status's own. */
void meta_reply_status(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, enum dfs_status status,
                       const char *words);
void meta_reply_retry(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, enum dfs_status status,
                      const char *words, dfs_duration_ns retry_after_ns);

/* The reason of a reply that has no more specific one. `words` NULL: the status's own. */
enum dfs_reason meta_reason_of(enum dfs_status status, const char *words);
/* STATUS in the encoding that the peer reads. The result points to `words`. */
struct dfs_m_status meta_status_for(const struct meta_peer *peer, enum dfs_status status, enum dfs_reason reason,
                                    const char *words);
/* UNAVAILABLE, for any peer. The result points to `words`. */
struct dfs_m_status meta_outage_status(enum dfs_reason outage, const char *words);

/* NOT_FOUND for a name. It need not wait for changes that only add files: it is true without them, too. */
void meta_reply_absent(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request);

/* As meta_reply, for what does not depend on the journal: orders, and answers that are true even if a crash takes back the newest changes. A peer that is closed
 * after this may not get it. */
void meta_send(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, uint32_t number, const void *value);
void meta_send_status(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, enum dfs_status status,
                      const char *words);

/* The same without confirming the term, for a message that does no harm if this server has been deposed. */
void meta_send_unconfirmed(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, uint32_t number,
                           const void *value);

/* Calls `fn` when everything appended so far is synced (at once if it is). Not called when the journal
 * fails or the machine is freed: the words hold no memory. */
struct meta_after {
    uint64_t words[4];
    struct dfs_id id;
    struct dfs_block_id block;
    struct dfs_text text; /* both are copied, and end in a 0 when they come back */
    struct dfs_text text2;
};
typedef void (*meta_after_fn)(struct dfs_meta *meta, const struct meta_after *after);
void meta_after_sync(struct dfs_meta *meta, meta_after_fn fn, const struct meta_after *after);

/* The journal has synced more: answers that waited leave. */
void meta_answers_release(struct dfs_meta *meta);
/* It may have written more, and not synced it yet: answers that wait for no more leave. */
void meta_answers_release_written(struct dfs_meta *meta);
/* false: all that is not synced are new files, and no answer waits for their sync. */
bool meta_answers_need_sync(const struct dfs_meta *meta);
/* Forgets them: nobody is answered. */
void meta_answers_drop(struct dfs_meta *meta);
/* true: answers may need a check of the term. The newest was decided after *ret_asked operations of this term. */
bool meta_answers_wait(const struct dfs_meta *meta, uint64_t *ret_asked);

#endif
