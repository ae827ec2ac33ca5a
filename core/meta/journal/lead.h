/*
 * lead.h - who may write the journal that several metadata servers share (core/env/log.h), and whether that is still this server.
 *
 *   ALONE       the journal is local: nobody else can write it
 *   FOLLOWING   another server leads, or none: this one reads
 *   CLAIMING    it wants to lead, and does not know yet whether it may
 *   LEADING     the term is its own
 *   DEPOSED     another server has the term, or may have it: this one tells nobody anything more
 *
 * Clocks decide only when a server tries to take over. They decide no answer: what the leading server says leaves after an operation that the log did *under its
 * term*, and that was submitted after the answer was decided (meta_lead_has_confirmed). An append is such an operation. When nothing is to be written, it is a
 * check of the term, which writes nothing and which all answers that wait share.
 *
 * A term may name an in-sync set (failover/stream.h). Only its members claim the term, so they can confirm it too.
 */
#ifndef DFS_CORE_META_JOURNAL_LEAD_H
#define DFS_CORE_META_JOURNAL_LEAD_H

#include "core/base/gate.h"
#include "core/env/env.h"
#include "core/meta/journal/record.h"

/* The leading server gives a sign of life so often in the time after which another one takes over, so that some may be lost. */
#define META_LEAD_BEATS 5

#define META_LEAD_PHASE_MAP(X) X(ALONE) X(FOLLOWING) X(CLAIMING) X(LEADING) X(DEPOSED)
enum meta_lead_phase {
#define X(name) META_LEAD_##name,
    META_LEAD_PHASE_MAP(X)
#undef X
        META_LEAD_PHASE_COUNT
};
extern const struct dfs_gate meta_lead_gate;

/* Bytes of a term or a beat. */
struct meta_lead_record {
    size_t count; /* 0: there is none */
    uint8_t at[DFS_LOG_RECORD_BYTES_MAX];
};

/* The members of an in-sync set beside the leader. */
#define META_STANDBYS_MAX 2
struct meta_standbys {
    struct dfs_id at[META_STANDBYS_MAX];
    uint32_t count;
};

/* What a claim says of this server. */
struct meta_lead_who {
    struct dfs_id node;
    struct dfs_addr addr;
    dfs_duration_ns timeout_ns;
    uint64_t root; /* the check value of the root secret */
};

struct meta_lead {
    enum meta_lead_phase phase;
    const struct dfs_env *env;
    struct meta_lead_who who;
    dfs_time_ns now; /* of this step */

    /* As the log showed them last. */
    struct meta_r_term term;
    struct meta_lead_record term_seen;
    struct meta_lead_record beat_seen;
    dfs_time_ns beat_at;     /* when this beat was shown first */
    uint64_t committed;      /* as in that beat; for the leader: as in its next one */
    dfs_time_ns streamed_at; /* when the leader of this term last sent a heartbeat in the stream; 0: never */

    /* A change of the set, whose outcome is not known yet. The log may still do it at any time. */
    bool is_changing;
    struct meta_r_term proposed;
    bool must_look; /* read the term before trying again */

    struct meta_lead_record claim;      /* what this server claimed last, or its term */
    struct meta_lead_record claim_beat; /* the beat that it wrote with a term last */
    uint64_t draw;                      /* of that claim */
    bool replaces;                      /* its claims discard the batches of the log */
    bool claiming;                      /* the log has not answered it */
    bool has_open_claim;        /* one had no answer, and the log still has the term and the beat that it requires */
    dfs_time_ns claim_again_at; /* after a claim that the log had no space for */

    struct dfs_id successor;   /* gets the term when it is released; zeros: any server */
    bool is_isolated;          /* the reason for that: data servers cannot reach this server */
    bool was_named;            /* the previous leader handed over to this server */
    bool was_called;           /* it did so for that reason */
    struct dfs_id predecessor; /* that leader */
    bool yields;               /* other standbys are better suited, so this one claims later */
    bool has_led;              /* this process has had the term */
    uint64_t beats;
    dfs_time_ns beat_due;
    bool beating;   /* a beat or a check of the term is on its way */
    bool beat_lost; /* the last one has no known outcome: the next one waits until it is due */

    /* Operations under the term, numbered as they are submitted. */
    uint64_t asked;
    uint64_t confirmed;    /* the newest of them that the log has done */
    dfs_time_ns heard_at;  /* when it answered so last */
    uint64_t appending;    /* the append on its way; 0: none */
    dfs_time_ns append_at; /* when the log was first asked for the batch that it has not taken yet; 0: none */
};

/* Tokens of EV_LOG: the upper byte says whose. */
enum meta_log_owner { META_LOG_LEAD = 1, META_LOG_JOURNAL, META_LOG_STANDBY, META_LOG_PEERS, META_LOG_EXPORT };
#define META_LOG_OWNER(token) ((unsigned)((token) >> 56))
#define META_LOG_REST(token) ((token) & ((UINT64_C(1) << 55) - 1))
#define META_LOG_TOKEN(owner, rest) ((uint64_t)(owner) << 56 | (rest))

/* ALONE, when env has no log. */
void meta_lead_init(struct meta_lead *lead, const struct dfs_env *env, const struct meta_lead_who *who);

static inline bool meta_lead_is_alone(const struct meta_lead *lead)
{
    return lead->phase == META_LEAD_ALONE;
}

/* Whether the batches go to an in-sync set, and not to the log. */
static inline bool meta_lead_streams(const struct meta_lead *lead)
{
    return lead->term.revision != 0;
}

struct meta_standbys meta_term_standbys(const struct meta_r_term *term);

/* Whether the server is the term's leader or one of its in-sync standbys. */
bool meta_term_includes(const struct meta_r_term *term, const struct dfs_id *node);

/* Notes term and beat of a READ. false: they are not records that this build knows. */
bool meta_lead_see(struct meta_lead *lead, const struct dfs_log_done *done);

/* The term that was seen last is the one that this server has claimed. */
bool meta_lead_has_term(const struct meta_lead *lead);

/* When this server may try to take over, if nothing changes before. */
dfs_time_ns meta_lead_claim_at(const struct meta_lead *lead);

/* Asks for the term of `epoch`. The answer changes nothing but `claiming`: only a READ shows who has the term. first: where a log that never had a term begins. */
void meta_lead_claim(struct meta_lead *lead, uint64_t epoch, uint64_t first);

/* All batches are applied that were there when the log showed this server's term: it leads. */
void meta_lead_begin(struct meta_lead *lead);

/* Gives the term back. Nothing may be told after it, and nothing is under way. */
static inline bool meta_lead_can_release(const struct meta_lead *lead)
{
    return lead->phase == META_LEAD_LEADING && lead->appending == 0 && !lead->beating && !lead->is_changing;
}
void meta_lead_release(struct meta_lead *lead,
                       bool for_good); /* for_good: nobody may have it any more, the journal has moved */

/* Replaces the standbys of the term by compare-and-swap, and retries until `is_changing` ends or this server is
 * deposed. It needs meta_lead_can_release, and no other operation under the term may be submitted meanwhile. */
void meta_lead_change(struct meta_lead *lead, const struct meta_standbys *standbys);

/* An operation under the term is submitted now: its number. And its end. */
uint64_t meta_lead_ask(struct meta_lead *lead);
void meta_lead_answer(struct meta_lead *lead, uint64_t number, enum dfs_status status);

/* What was decided when so many operations had been submitted is true, whoever leads now. */
static inline bool meta_lead_has_confirmed(const struct meta_lead *lead, uint64_t asked)
{
    return lead->phase == META_LEAD_ALONE || lead->confirmed > asked;
}

/* A batch has waited for so long that this server lets another one take over. */
static inline bool meta_lead_is_stuck(const struct meta_lead *lead)
{
    return lead->append_at != 0 && lead->now - lead->append_at >= lead->who.timeout_ns;
}

/* This server leads, as far as it knows, and has had no confirmation, or no commit of the stream, for so long that
 * another one may. */
bool meta_lead_is_cut_off(const struct meta_lead *lead);

/* true, once: the log has not answered for so long that this server gives its place up. Data servers and clients look for another one then. */
bool meta_lead_makes_way(struct meta_lead *lead);

/* At the end of a step: writes a beat when it is due, or checks the term when answers wait. `waits`: there are some, and the newest was decided when `asked`
 * operations had been submitted. Returns when it wants to be asked again. */
dfs_time_ns meta_lead_step(struct meta_lead *lead, bool waits, uint64_t asked);

/* EV_LOG with a token of this module. */
void meta_lead_on_log(struct meta_lead *lead, const struct dfs_log_done *done);

#endif
