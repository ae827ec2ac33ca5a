/*
 * Checks that conflicting locks exclude each other, and that a lock is refused or delayed only for a reason.
 *
 * A host can lose its locks in a fault without knowing it. Then the holder and its children are fenced, so of two
 * conflicting holders at most one may change anything. Its other processes must continue. That locks revalidate and
 * unlocks commit is part of data.c.
 */
#include "sim/posix/history.h"

#include <stdlib.h>

/* Without faults, other hosts learn of an unlock or a waiter within this time. */
#define NOTICE_NS (1000 * SIM_POSIX_MS)

struct lock {
    const struct sim_posix_call *call;
    uint64_t held_until; /* certainly, from the end of the call if that succeeded */
    uint64_t gone_at;    /* certainly */
};

static bool is_exclusive(const struct sim_posix_call *call)
{
    return (call->request.flags & SIM_POSIX_EXCLUSIVE) != 0;
}

static uint64_t range_end(const struct sim_posix_request *request)
{
    return request->count == 0 ? UINT64_MAX : (uint64_t)request->offset + request->count;
}

static bool overlaps(const struct sim_posix_call *a, const struct sim_posix_call *b)
{
    if (a->entry != b->entry || a->open == b->open || ((a->request.flags ^ b->request.flags) & SIM_POSIX_FLOCK) != 0)
        return false;
    return (a->request.flags & SIM_POSIX_FLOCK) != 0 ||
           (a->request.offset < range_end(&b->request) && b->request.offset < range_end(&a->request));
}

static bool conflicts(const struct sim_posix_call *a, const struct sim_posix_call *b)
{
    return overlaps(a, b) && (is_exclusive(a) || is_exclusive(b));
}

static struct lock lock_of(const struct sim_posix_history *history, const struct sim_posix_call *call)
{
    struct lock lock = {.call = call, .held_until = call->ended, .gone_at = call->ended};
    bool is_held = true;

    if (call->result != SIM_POSIX_OK)
        return lock;
    for (const struct sim_posix_call *next = call + 1; next < history->calls + history->calls_count; next++) {
        const enum sim_posix_kind kind = next->request.kind;
        const bool is_refused = next->result == SIM_POSIX_WOULD_BLOCK;

        if (!sim_posix_uses_descriptor(kind) || next->open != call->open)
            continue;
        if (is_held)
            lock.held_until = next->began;
        /* A refused conversion keeps an fcntl lock, but may drop an flock. */
        if (kind < SIM_POSIX_LOCK || (is_refused && (call->request.flags & SIM_POSIX_FLOCK) == 0))
            continue;
        is_held = false;
        if (!is_refused) {
            lock.gone_at = next->ended + SIM_POSIX_RELEASE_NS;
            return lock;
        }
    }
    lock.gone_at = SIM_POSIX_NEVER - 2 * NOTICE_NS;
    return lock;
}

/* Whether the lock guards what this call does. */
static bool is_guarded(const struct sim_posix_call *call, const struct sim_posix_call *lock)
{
    const bool is_related = call->process == lock->process || call->parent == lock->process;
    const bool is_of_file = sim_posix_uses_descriptor(call->request.kind) && call->entry == lock->entry;

    return call->host == lock->host && (lock->process == 0 || is_related || is_of_file);
}

/* Returns a guarded change that the holder's host began after `since` and completed under the supposed lock. */
static const struct sim_posix_call *unfenced_change(const struct sim_posix_history *history, const struct lock *lock,
                                                    uint64_t since)
{
    for (const struct sim_posix_call *call = lock->call; call < history->calls + history->calls_count; call++) {
        const enum sim_posix_kind kind = call->request.kind;

        if (!is_guarded(call, lock->call) || call->began < since || call->ended > lock->held_until ||
            call->result != SIM_POSIX_OK)
            continue;
        const struct sim_posix_call *commit =
            kind == SIM_POSIX_WRITE || kind == SIM_POSIX_TRUNCATE ? sim_posix_next_commit(history, call) : NULL;

        if (kind == SIM_POSIX_MKDIR || kind == SIM_POSIX_RMDIR || kind == SIM_POSIX_UNLINK || kind == SIM_POSIX_LINK ||
            kind == SIM_POSIX_MKFIFO || kind == SIM_POSIX_BIND || kind == SIM_POSIX_SETXATTR ||
            kind == SIM_POSIX_REMOVEXATTR ||
            (commit != NULL && commit->began <= lock->held_until && commit->result == SIM_POSIX_OK))
            return call;
    }
    return NULL;
}

static enum sim_posix_verdict check_granted(const struct sim_posix_history *history, const struct lock *locks,
                                            size_t count, const struct lock *lock, struct sim_posix_violation *ret)
{
    const struct sim_posix_call *call = lock->call;

    for (const struct lock *other = locks; other < locks + count; other++) {
        if (other->call->result != SIM_POSIX_OK || !conflicts(other->call, call) || other->call->ended > call->ended ||
            other->held_until < call->ended)
            continue;
        if (other->call->host == call->host || call->ended < history->faults_from)
            return sim_posix_violated(history, call, ret, "succeeded while %s held a conflicting lock",
                                      sim_posix_describe(history, other->call).text);
        const struct sim_posix_call *change = unfenced_change(history, other, call->ended);

        /* Either host may be the one that has lost its session, since a grant can be delayed. */
        if (change != NULL && unfenced_change(history, lock, call->ended) != NULL)
            return sim_posix_violated(
                history, change, ret,
                "changed a file after losing its lock, although another host had since acquired the lock with %s",
                sim_posix_describe(history, call).text);
    }
    return SIM_POSIX_HOLDS;
}

/* Returns the lock that the call's descriptor has, or NULL. */
static const struct sim_posix_call *lock_during(const struct sim_posix_history *history,
                                                const struct sim_posix_call *call)
{
    if (!sim_posix_uses_descriptor(call->request.kind))
        return NULL;
    for (const struct sim_posix_call *other = call; other > history->calls + call->open; other--) {
        const enum sim_posix_kind kind = other->request.kind;

        if ((kind == SIM_POSIX_LOCK || kind == SIM_POSIX_UNLOCK) && other->open == call->open)
            return kind == SIM_POSIX_LOCK && other->result == SIM_POSIX_OK ? other : NULL;
    }
    return NULL;
}

bool sim_posix_is_handed_over(const struct sim_posix_history *history, const struct sim_posix_call *change,
                              const struct sim_posix_call *read)
{
    const struct sim_posix_call *first = lock_during(history, change);
    const struct sim_posix_call *second = lock_during(history, read);

    if (first == NULL || second == NULL || !conflicts(first, second) || change->ended > second->ended)
        return false;
    const struct lock lock = lock_of(history, second);

    /* After a fault, the reader's grant may be an old one that was delayed. Then its host can change nothing. */
    return second->ended < history->faults_from || unfenced_change(history, &lock, second->ended) != NULL;
}

/* Hosts take turns, and so do the waiters of one host. Returns how many turns this call may need. */
static unsigned turns_of(const struct lock *locks, size_t count, const struct sim_posix_call *call)
{
    unsigned turns = 1;

    for (const struct lock *other = locks; other < locks + count && other->call->began < call->ended; other++) {
        const struct sim_posix_call *rival = other->call;
        const bool is_behind = rival > call && rival->request.flags == call->request.flags &&
                               rival->request.offset == call->request.offset &&
                               rival->request.count == call->request.count;

        turns += rival->host == call->host && rival->entry == call->entry && rival->ended > call->began && !is_behind;
    }
    return turns;
}

/* Whether the rival came much later, and got all that the call wanted. */
static bool overtakes(const struct sim_posix_call *rival, const struct sim_posix_call *call)
{
    return conflicts(rival, call) && is_exclusive(rival) && rival->result == SIM_POSIX_OK &&
           rival->began > call->began + NOTICE_NS && rival->ended < call->ended &&
           range_end(&rival->request) >= range_end(&call->request) && rival->request.offset <= call->request.offset;
}

/* Another waiter is also a reason to wait. */
static enum sim_posix_verdict check_progress(const struct sim_posix_history *history, const struct lock *locks,
                                             size_t count, const struct sim_posix_call *call,
                                             struct sim_posix_violation *ret)
{
    const unsigned turns = turns_of(locks, count, call);
    unsigned overtaken[SIM_POSIX_HOSTS_MAX] = {0};
    uint64_t contended_until = 0;

    for (const struct lock *other = locks; other < locks + count && other->call->began < call->ended; other++) {
        const struct sim_posix_call *rival = other->call;

        if (rival->entry != call->entry || rival == call)
            continue;
        if (overtakes(rival, call) && ++overtaken[rival->host] > turns)
            return sim_posix_violated(
                history, call, ret,
                "starved waiting for a lock: another host got the lock first %u times, most recently with %s",
                turns + 1, sim_posix_describe(history, rival).text);
        const uint64_t until = conflicts(rival, call) ? other->gone_at : rival->ended;

        if (until > contended_until)
            contended_until = until;
    }
    if (call->result == SIM_POSIX_WOULD_BLOCK && (contended_until == 0 || contended_until + NOTICE_NS < call->began))
        return sim_posix_violated(history, call, ret, "was refused a lock although no process held a conflicting lock");
    if (call->ended > (contended_until > call->began ? contended_until : call->began) + 2 * NOTICE_NS)
        return sim_posix_violated(history, call, ret,
                                  "waited for a lock until %.3f s although no process held a conflicting lock",
                                  (double)call->ended / 1e9);
    return SIM_POSIX_HOLDS;
}

/* Whether the process or its parent has opened a file that some process of its host has tried to lock. */
static bool may_rely_on_lock(const struct sim_posix_history *history, const struct lock *locks, size_t count,
                             const struct sim_posix_call *call)
{
    for (const struct sim_posix_call *open = history->calls; open < history->calls + history->calls_count; open++) {
        const bool is_related = open->process == call->process || (open->process == call->parent && call->parent != 0);

        if (open->request.kind != SIM_POSIX_OPEN || !is_related || open->began > call->ended)
            continue;
        for (const struct lock *lock = locks; lock < locks + count && lock->call->began < call->ended; lock++) {
            if (lock->call->host == call->host && lock->call->entry == open->entry)
                return true;
        }
    }
    return false;
}

enum sim_posix_verdict sim_posix_check_locks(const struct sim_posix_history *history, struct sim_posix_violation *ret)
{
    struct lock *locks = sim_posix_alloc(history->calls_count, sizeof *locks);
    enum sim_posix_verdict verdict = SIM_POSIX_HOLDS;
    size_t count = 0;

    for (size_t i = 0; i < history->calls_count; i++) {
        if (history->calls[i].request.kind == SIM_POSIX_LOCK)
            locks[count++] = lock_of(history, &history->calls[i]);
    }
    for (size_t i = 0; i < count && verdict == SIM_POSIX_HOLDS; i++) {
        const struct sim_posix_call *call = locks[i].call;

        if (call->result == SIM_POSIX_OK)
            verdict = check_granted(history, locks, count, &locks[i], ret);
        if (verdict == SIM_POSIX_HOLDS && call->ended < history->delays_from)
            verdict = check_progress(history, locks, count, call, ret);
    }
    for (const struct sim_posix_call *call = history->calls;
         call < history->calls + history->calls_count && verdict == SIM_POSIX_HOLDS; call++) {
        if (call->is_fenced && call->process != 0 && !may_rely_on_lock(history, locks, count, call))
            verdict = sim_posix_violated(
                history, call, ret,
                "was refused because of a lost lock, although its process has not relied on any lock");
    }
    free(locks);
    return verdict;
}
