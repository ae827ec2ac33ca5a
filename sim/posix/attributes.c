/*
 * Checks extended attributes and modification times. Each is a register of its inode: a call must find a value that was
 * not certainly overwritten before the call began. Writes, renames and `dfs put` leave extended attributes alone.
 */
#include "sim/posix/history.h"

#include <stdlib.h>

/* The value of an xattr is the index of the call that set it, plus 1. */
#define ABSENT 0
#define ANY_VALUE INT64_MAX

/* Stands for all times after 1970, which no call sets explicitly. */
#define RECENT 1

struct store {
    const struct sim_posix_call *call; /* NULL: the initial value */
    int64_t value;
    uint64_t began;
    uint64_t ended;
    bool is_certain;
};

static struct store store_of(const struct sim_posix_call *call, int64_t value)
{
    const bool is_ok = call->result == SIM_POSIX_OK;

    return (struct store){call, value, call->began, is_ok ? call->ended : SIM_POSIX_NEVER, is_ok && call->entry != 0};
}

static bool may_affect(const struct sim_posix_call *call, const struct sim_posix_call *reader)
{
    return call != reader && call->began < reader->ended &&
           (call->result == SIM_POSIX_OK || call->result >= SIM_POSIX_FAILED) &&
           (call->entry == reader->entry || (call->entry == 0 && call->request.kind == SIM_POSIX_PUT));
}

static enum sim_posix_verdict check_register(const struct sim_posix_history *history,
                                             const struct sim_posix_call *reader, const struct store *stores,
                                             size_t count, int64_t found, struct sim_posix_violation *ret)
{
    const char *what = reader->request.kind == SIM_POSIX_STAT ? "a modification time" : "an extended attribute";
    const struct store *latest = stores;

    for (const struct store *store = stores; store < stores + count; store++) {
        if (store->is_certain && store->ended < reader->began)
            latest = store;
    }
    for (const struct store *store = stores; store < stores + count; store++) {
        if (store->ended >= latest->began && (found == ANY_VALUE ? store->value != ABSENT : store->value == found))
            return SIM_POSIX_HOLDS;
    }
    if (latest->call == NULL)
        return sim_posix_violated(history, reader, ret, "found %s that no process had set", what);
    return sim_posix_violated(history, reader, ret, "did not see the change of %s by %s", what,
                              sim_posix_describe(history, latest->call).text);
}

/* false: the result says nothing about the earlier value. */
static bool xattr_found(const struct sim_posix_call *call, int64_t *ret_value)
{
    *ret_value = call->result == SIM_POSIX_NO_XATTR ? ABSENT : ANY_VALUE;
    if (call->result != SIM_POSIX_OK)
        return call->result == SIM_POSIX_NO_XATTR || call->result == SIM_POSIX_EXISTS;
    if (call->request.kind == SIM_POSIX_SETXATTR) {
        *ret_value = ABSENT;
        return (call->request.flags & SIM_POSIX_EXCLUSIVE) != 0;
    }
    if (call->request.kind == SIM_POSIX_GETXATTR) {
        const bool is_cell =
            call->size == SIM_POSIX_CELL_BYTES && call->runs->source != 0 && call->runs->source_offset == 0;

        *ret_value = is_cell ? (int64_t)call->runs->source : -1;
    }
    return true;
}

static size_t xattr_stores(const struct sim_posix_history *history, const struct sim_posix_call *reader,
                           struct store *stores)
{
    size_t count = 0;

    stores[count++] = (struct store){.value = ABSENT};
    for (const struct sim_posix_call *call = history->calls; call < history->calls + history->calls_count; call++) {
        const bool sets = call->request.kind == SIM_POSIX_SETXATTR;

        if ((sets || call->request.kind == SIM_POSIX_REMOVEXATTR) && call->request.count == reader->request.count &&
            may_affect(call, reader))
            stores[count++] = store_of(call, sets ? call - history->calls + 1 : ABSENT);
    }
    return count;
}

/* A change of content sets the time when it is committed. */
static struct store content_store(const struct sim_posix_history *history, const struct sim_posix_call *call)
{
    return (struct store){call, RECENT, call->began, sim_posix_committed_by(history, call), false};
}

/* The time of a file with uncommitted changes is committed, or lost, with them. */
static void defer_time(struct store *time, const struct store *stores, size_t count)
{
    for (const struct store *change = stores + 1; change < stores + count; change++) {
        if (change->value != RECENT || change->call->host != time->call->host || change->began > time->call->ended ||
            change->ended < time->began)
            continue;
        time->is_certain = false;
        time->ended = SIM_POSIX_NEVER;
    }
}

static size_t time_stores(const struct sim_posix_history *history, const struct sim_posix_call *reader,
                          struct store *stores)
{
    size_t count = 0;

    stores[count++] = (struct store){.value = RECENT};
    for (const struct sim_posix_call *call = history->calls; call < history->calls + history->calls_count; call++) {
        const struct sim_posix_request *request = &call->request;

        if (!may_affect(call, reader))
            continue;
        if (request->kind == SIM_POSIX_UTIME || request->kind == SIM_POSIX_PUT)
            stores[count++] = store_of(call, request->kind == SIM_POSIX_PUT ? RECENT : sim_posix_time_ns(request));
        else if (sim_posix_changes_content(request))
            stores[count++] = content_store(history, call);
    }
    for (size_t i = 1; i < count; i++) {
        if (stores[i].value != RECENT)
            defer_time(&stores[i], stores, count);
    }
    return count;
}

enum sim_posix_verdict sim_posix_check_attributes(const struct sim_posix_history *history,
                                                  struct sim_posix_violation *ret)
{
    struct store *stores = sim_posix_alloc(history->calls_count + 1, sizeof *stores);
    enum sim_posix_verdict verdict = SIM_POSIX_HOLDS;

    for (size_t i = 0; i < history->calls_count && verdict == SIM_POSIX_HOLDS; i++) {
        const struct sim_posix_call *call = &history->calls[i];
        int64_t found = call->modified_ns > 0 ? RECENT : call->modified_ns;

        if (call->ended >= history->losses_from)
            continue;
        if (sim_posix_is_file_stat(call))
            verdict = check_register(history, call, stores, time_stores(history, call, stores), found, ret);
        else if (sim_posix_uses_xattr(call->request.kind) && xattr_found(call, &found))
            verdict = check_register(history, call, stores, xattr_stores(history, call, stores), found, ret);
    }
    free(stores);
    return verdict;
}
