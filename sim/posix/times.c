/*
 * Checks what incremental backups rely on: once a host has looked at a file, any other content that appears later has
 * times that are not before that look. Times do not step back, and do not lie in the future.
 *
 * A host shows the times of its own uncommitted writes, so its looks count only while it has none. It may keep showing
 * them after their commit, until it evicts the file.
 */
#include "sim/posix/history.h"

#include <stdlib.h>

/* Of the ctime. */
#define PRECISION_NS SIM_POSIX_MS

/* Whether its host has made a change before the look that may have been uncommitted after this time. */
static bool has_written(const struct sim_posix_history *history, const struct sim_posix_call *look, uint64_t since)
{
    for (const struct sim_posix_call *call = history->calls;
         call < history->calls + history->calls_count && call->began < look->ended; call++) {
        if (call->host == look->host && (call->entry == look->entry || call->entry == 0) &&
            sim_posix_changes_content(&call->request) && sim_posix_committed_by(history, call) > since)
            return true;
    }
    return false;
}

static bool is_look(const struct sim_posix_history *history, const struct sim_posix_call *call)
{
    return call->looked.changed_ns != 0 && call->request.path.name < SIM_POSIX_FILES &&
           call->ended < history->losses_from && call->ended < history->skews_from &&
           !has_written(history, call, call->began);
}

/* Returns what is wrong with the later look, or NULL. Calls set only times before 1970 explicitly. */
static const char *fault_of(const struct sim_posix_history *history, const struct sim_posix_call *first,
                            const struct sim_posix_call *later)
{
    const uint64_t seen_ns = history->wall_ns + first->began - PRECISION_NS;
    const uint64_t now_ns = history->wall_ns + later->ended + PRECISION_NS;

    if (first->host != later->host && has_written(history, later, 0))
        return NULL;
    if (later->looked.changed_ns < first->looked.changed_ns)
        return "an older ctime than";
    if (later->looked.size_bytes == first->looked.size_bytes &&
        (later->modified_ns == first->modified_ns || has_written(history, first, 0)))
        return NULL;
    if (later->looked.changed_ns > now_ns || later->modified_ns > (int64_t)now_ns)
        return "a time in the future, unlike";
    if (later->looked.changed_ns < seen_ns)
        return "a change whose ctime is before the old state was seen by";
    if (later->modified_ns > 0 && later->modified_ns < (int64_t)seen_ns)
        return "a change whose mtime is before the old state was seen by";
    return NULL;
}

enum sim_posix_verdict sim_posix_check_times(const struct sim_posix_history *history, struct sim_posix_violation *ret)
{
    size_t *looks = sim_posix_alloc(history->calls_count, sizeof *looks);
    enum sim_posix_verdict verdict = SIM_POSIX_HOLDS;
    size_t count = 0;

    for (size_t i = 0; i < history->calls_count && verdict == SIM_POSIX_HOLDS; i++) {
        const struct sim_posix_call *later = &history->calls[i];

        if (!is_look(history, later))
            continue;
        for (size_t j = 0; j < count && verdict == SIM_POSIX_HOLDS; j++) {
            const struct sim_posix_call *first = &history->calls[looks[j]];
            const char *fault =
                first->entry == later->entry && first->ended < later->began ? fault_of(history, first, later) : NULL;

            if (fault != NULL)
                verdict = sim_posix_violated(history, later, ret, "found %s %s", fault,
                                             sim_posix_describe(history, first).text);
        }
        looks[count++] = i;
    }
    free(looks);
    return verdict;
}
