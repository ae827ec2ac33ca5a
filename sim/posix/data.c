/*
 * Checks the bytes of each read, the holes of each seek, and the size of each stat, against the changes of that file.
 *
 * Every byte must come from a write that the reader's host may have seen. And every change that the reader must see has
 * to be there, unless a change that is not certainly older explains its absence. A reader must see what was committed
 * before its open or lock, and what its own kernel inode has written. If it sees a foreign write, it must also see all
 * of that write, and what came before it. So commits are all or nothing, and generations are never mixed.
 */
#include "sim/posix/history.h"

#include <stdlib.h>

/* The contract's limits. */
#define EDIT_APPEARS_NS (1000 * SIM_POSIX_MS)
#define APPEND_LANDS_NS (5000 * SIM_POSIX_MS)
#define APPEND_STALL_NS (1000 * SIM_POSIX_MS)
#define ANNOUNCE_NS (200 * SIM_POSIX_MS) /* the metadata server knows of a truncation or a writer by then */
#define APPEND_BYTES_MAX 65536u

#define PAGE_BYTES 4096u
#define INSTANT_NS 10000u /* less than any round trip */

enum change_kind { NO_CHANGE, OVERWRITE, APPEND, TRUNCATION, PUNCH, PUT };

struct change {
    const struct sim_posix_call *call;
    enum change_kind kind;
    uint32_t from;       /* OVERWRITE, PUNCH, PUT: the offset. TRUNCATION: the size */
    uint32_t to;         /* behind what it writes */
    uint64_t may_at;     /* from then on, other hosts may see it */
    uint64_t certain_at; /* by then it was committed */
    uint64_t named_at;   /* a rename, link or exchange gave the file a name after it, and by then */
    bool is_doubtful;    /* it may be lost, or committed at any time */
    bool may_revive;     /* libdfs commits the whole content that it has opened as a replacement */
};

struct check {
    const struct sim_posix_history *history;
    struct change *changes; /* by call */
    struct change **file;   /* those of one entry, and puts whose entry is not known */
    size_t count;
    struct sim_posix_violation *ret;
};

struct view {
    const struct sim_posix_call *call;
    uint32_t from;
    uint32_t to;
    bool ends_file;
    bool is_atomic;
    uint64_t revalidated_at;
};

static uint64_t later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static bool is_same_node(const struct sim_posix_call *a, const struct sim_posix_call *b)
{
    return a->host == b->host && a->node == b->node && a->node != 0;
}

static bool is_local(const struct change *change, const struct sim_posix_call *reader)
{
    return change->kind != PUT && change->call->host == reader->host;
}

static bool is_replacement(const struct change *change)
{
    return change->kind == PUT || (change->kind == TRUNCATION && change->from == 0) || change->may_revive;
}

/* Whether the reader keeps its content after this change. In the posix mode, it follows all that programs do. */
static bool freezes(const struct change *change, const struct sim_posix_call *reader)
{
    return reader->is_posix ? change->kind == PUT : is_replacement(change);
}

static bool is_before(const struct change *a, const struct change *b)
{
    return !a->is_doubtful &&
           (a->certain_at < b->call->began || (is_same_node(a->call, b->call) && a->call->ended < b->call->began));
}

static bool may_be_seen(const struct change *change, const struct sim_posix_call *reader)
{
    return (is_local(change, reader) ? change->call->began : change->may_at) < reader->ended;
}

static const struct change *source_of(const struct check *check, const struct sim_posix_run *run)
{
    return run->source == 0 || run->source > check->history->calls_count ? NULL : &check->changes[run->source - 1];
}

/* When the last open or lock of this call's descriptor began. */
static uint64_t revalidated_at(const struct sim_posix_history *history, const struct sim_posix_call *call)
{
    if (!sim_posix_uses_descriptor(call->request.kind))
        return call->began;
    for (const struct sim_posix_call *other = call; other > history->calls + call->open; other--) {
        if (other->request.kind == SIM_POSIX_LOCK && other->open == call->open && other->result == SIM_POSIX_OK)
            return other->began;
    }
    return history->calls[call->open].began;
}

/* Whether another kernel inode may have replaced the file after the call's last revalidation, and before `until`. */
static bool may_be_frozen(const struct check *check, const struct sim_posix_call *call, uint64_t until)
{
    const uint64_t since = revalidated_at(check->history, call);

    for (size_t i = 0; i < check->count; i++) {
        const struct change *other = check->file[i];

        if (freezes(other, call) && !is_same_node(other->call, call) && other->may_at < until &&
            (other->is_doubtful || other->certain_at > since))
            return true;
    }
    return false;
}

/* A documented limit: a host does not see foreign edits while it is uploading large changes ahead of their commit.
 * Nor does libdfs while it has any changes. */
static bool may_be_spilled(const struct check *check, const struct sim_posix_call *read)
{
    for (size_t i = 0; i < check->count && (read->has_uploaded_early || read->uses_library); i++) {
        const struct change *change = check->file[i];

        if (is_same_node(change->call, read) && change->call->began < read->ended &&
            change->certain_at > revalidated_at(check->history, read))
            return true;
    }
    return false;
}

/* Changes ---------------------------------------------------------------------------------------------------------- */

static enum change_kind kind_of(const struct sim_posix_history *history, const struct sim_posix_call *call)
{
    switch ((int)call->request.kind) {
    case SIM_POSIX_OPEN: /* one that a crash has cut short may have truncated already */
        return (call->result == SIM_POSIX_OK || call->result == SIM_POSIX_CRASHED) &&
                       (call->request.flags & SIM_POSIX_TRUNCATES) != 0
                   ? TRUNCATION
                   : NO_CHANGE;
    case SIM_POSIX_WRITE:
        return (sim_posix_open_flags(history, call) & SIM_POSIX_APPENDS) != 0 ? APPEND : OVERWRITE;
    case SIM_POSIX_TRUNCATE:
        return TRUNCATION;
    case SIM_POSIX_PUNCH:
        return PUNCH;
    case SIM_POSIX_PUT:
        return PUT;
    default:
        return NO_CHANGE;
    }
}

static bool has_failed_since(const struct sim_posix_history *history, const struct sim_posix_call *call)
{
    for (const struct sim_posix_call *other = history->calls; other < history->calls + history->calls_count; other++) {
        if (other->host == call->host && other->result == SIM_POSIX_FAILED && other->ended > call->began)
            return true;
    }
    return false;
}

/* A documented limit: closing a new file that its creator has removed commits nothing. Such a close takes no time. */
static bool may_be_scratch(const struct sim_posix_history *history, const struct sim_posix_call *close)
{
    uint64_t created_at = SIM_POSIX_NEVER;

    if (close->request.kind != SIM_POSIX_CLOSE || close->ended - close->began > INSTANT_NS)
        return false;
    for (const struct sim_posix_step *step = history->steps; step < history->steps + history->steps_count; step++) {
        if (history->calls[step->call].host != close->host || step->began > close->ended)
            continue;
        if (step->kind == SIM_POSIX_OPEN && step->entry == close->entry)
            created_at = step->began;
        if ((step->kind == SIM_POSIX_UNLINK || step->kind == SIM_POSIX_RENAME) && step->ended > created_at)
            return true;
    }
    return false;
}

static struct change change_of(const struct sim_posix_history *history, const struct sim_posix_call *call)
{
    const struct sim_posix_request *request = &call->request;
    struct change change = {.call = call,
                            .kind = kind_of(history, call),
                            .may_at = call->began,
                            .certain_at = SIM_POSIX_NEVER,
                            .named_at = SIM_POSIX_NEVER,
                            .is_doubtful = call->result != SIM_POSIX_OK || call->entry == 0};

    change.from = change.kind == TRUNCATION ? request->count : request->offset;
    change.to = request->offset + request->count;
    if (change.kind == PUT && !change.is_doubtful)
        change.certain_at = call->ended;
    if (change.kind == NO_CHANGE || change.kind == PUT)
        return change;
    const struct sim_posix_call *commit = sim_posix_next_commit(history, call);

    change.may_revive = call->uses_library && change.kind != APPEND;
    if (change.kind != APPEND)
        change.may_at = sim_posix_may_commit_at(history, call->host, call->entry, call->began);
    else if (request->count > APPEND_BYTES_MAX || call->ended - call->began >= APPEND_STALL_NS)
        change.is_doubtful = true;
    change.is_doubtful |= commit != NULL ? commit->result != SIM_POSIX_OK : has_failed_since(history, call);
    if (commit != NULL && !change.is_doubtful && !may_be_scratch(history, commit))
        change.certain_at = commit->ended;
    if ((change.kind == TRUNCATION || change.kind == PUNCH) && sim_posix_shows_at_once(call)) {
        change.is_doubtful = call->entry == 0;
        change.certain_at = call->ended;
    }
    return change;
}

static bool has_only_appends(const struct check *check, const struct change *append, uint64_t until)
{
    for (size_t i = 0; i < check->count; i++) {
        const struct change *other = check->file[i];

        if (is_local(other, append->call) && other->kind != APPEND && other->call->began < until &&
            other->certain_at > append->call->began)
            return false;
    }
    return true;
}

static void apply_timer(struct check *check)
{
    for (size_t i = 0; i < check->count; i++) {
        struct change *change = check->file[i];
        const uint64_t due = change->call->ended + APPEND_LANDS_NS;

        if (change->kind != PUT && !change->call->uses_library && due < change->certain_at &&
            due < check->history->delays_from &&
            (change->call->is_posix || (change->kind == APPEND && has_only_appends(check, change, due))))
            change->certain_at = due;
    }
}

/* Whether the last lookup of this name before the step, in the same call, has found the entry. */
static bool has_found(const struct sim_posix_history *history, const struct sim_posix_step *step, uint64_t parent,
                      uint8_t name, uint64_t entry)
{
    for (const struct sim_posix_step *at = step;
         at-- > history->steps && at->ended > history->calls[step->call].began;) {
        if (at->call == step->call && at->kind == SIM_POSIX_STAT && at->parent == parent && at->name == name)
            return at->result == SIM_POSIX_OK && at->entry == entry;
    }
    return false;
}

static bool gives_name(const struct sim_posix_history *history, const struct sim_posix_step *step, uint64_t entry)
{
    if (step->result != SIM_POSIX_OK)
        return false;
    if (step->kind == SIM_POSIX_LINK)
        return step->source == entry;
    if (step->kind == SIM_POSIX_EXCHANGE && has_found(history, step, step->to_parent, step->to_name, entry))
        return true;
    return (step->kind == SIM_POSIX_RENAME || step->kind == SIM_POSIX_EXCHANGE) &&
           has_found(history, step, step->parent, step->name, entry);
}

/* A file that is still reserved keeps its changes private when it is renamed. Another host that opens it with O_CREAT
 * shares the reservation, and may commit it without them. */
static bool may_share_reservation(const struct check *check, const struct sim_posix_call *rename, uint64_t entry)
{
    const struct sim_posix_history *history = check->history;

    if (rename->request.kind != SIM_POSIX_RENAME || sim_posix_shows_at_once(rename))
        return false;
    for (size_t i = 0; i < check->count; i++) {
        if (is_local(check->file[i], rename) && check->file[i]->certain_at < rename->began)
            return false;
    }
    for (const struct sim_posix_call *call = history->calls; call < history->calls + history->calls_count; call++) {
        if (call->host != rename->host && (call->entry == entry || call->entry == 0) &&
            (call->request.kind == SIM_POSIX_PUT ||
             (call->request.kind == SIM_POSIX_OPEN && (call->request.flags & SIM_POSIX_CREATES) != 0)))
            return true;
    }
    return false;
}

/* Whether the step may have met another file than its lookup has found, or one that was only reserved. */
static bool may_miss_file(const struct check *check, const struct sim_posix_step *step, uint64_t entry)
{
    const struct sim_posix_history *history = check->history;
    const struct sim_posix_call *call = &history->calls[step->call];
    bool may_be_reserved = false;

    for (const struct sim_posix_step *other = history->steps; other < history->steps + history->steps_count; other++) {
        if (other == step || other->kind == SIM_POSIX_STAT || other->began > call->ended)
            continue;
        if (other->kind != SIM_POSIX_OPEN && other->ended > call->began)
            return true;
        may_be_reserved |= other->entry == entry && history->calls[other->call].host == call->host;
    }
    for (size_t i = 0; i < check->count; i++)
        may_be_reserved &= check->file[i]->certain_at > call->began;
    return may_be_reserved;
}

/* Whether another host's call must wait for this change, because the timer would commit it. */
static bool is_recalled(const struct check *check, const struct change *change, const struct sim_posix_call *call)
{
    const struct sim_posix_history *history = check->history;

    return change->kind != PUT && call->ended < history->delays_from &&
           history->calls[change->call->open].ended + ANNOUNCE_NS < call->began &&
           (change->call->is_posix || (change->kind == APPEND && has_only_appends(check, change, call->ended)));
}

/* A name that a host gives to a file never shows less than that host had written before, nor less than the timed
 * writes of the others. */
static void apply_names(struct check *check, uint64_t entry)
{
    const struct sim_posix_history *history = check->history;

    for (const struct sim_posix_step *step = history->steps; step < history->steps + history->steps_count; step++) {
        const struct sim_posix_call *call = &history->calls[step->call];

        if (!gives_name(history, step, entry))
            continue;
        const bool has_own = !may_share_reservation(check, call, entry);
        const bool has_foreign = !may_miss_file(check, step, entry);

        for (size_t i = 0; i < check->count; i++) {
            struct change *change = check->file[i];

            if (!change->call->uses_library && change->call->ended < call->began && call->ended < change->named_at &&
                (is_local(change, call) ? has_own : has_foreign && is_recalled(check, change, call)))
                change->named_at = call->ended;
        }
    }
}

/* Whether another host's call makes the metadata server commit a truncation to zero bytes. */
static bool needs_truncation(const struct sim_posix_history *history, const struct sim_posix_call *call)
{
    if (call->request.kind == SIM_POSIX_LOCK)
        return (call->request.flags & SIM_POSIX_EXCLUSIVE) != 0;
    return call->request.kind == SIM_POSIX_WRITE && (sim_posix_open_flags(history, call) & SIM_POSIX_APPENDS) != 0;
}

/* An earlier lock may still be held or cached, and an earlier append may be committed later. */
static void apply_needed_truncations(struct check *check)
{
    const struct sim_posix_history *history = check->history;

    for (size_t i = 0; i < check->count; i++) {
        struct change *change = check->file[i];

        for (size_t j = 0; j < history->calls_count && change->kind == TRUNCATION && change->from == 0; j++) {
            const struct sim_posix_call *call = &history->calls[j];

            if (call->entry == change->call->entry && !is_local(change, call) && needs_truncation(history, call) &&
                call->began < change->may_at)
                change->may_at = later(call->began, change->call->began);
        }
    }
}

/* A commit has all earlier changes of its kernel inode. Only appends bypass a frozen one. */
static bool is_committed_with(const struct check *check, const struct change *change, const struct change *seen)
{
    if (change == seen) /* the kernel splits writes, and only an append is protected from a commit between the parts */
        return change->kind == APPEND || change->kind == PUT || change->may_at > change->call->ended;
    return is_same_node(change->call, seen->call) && change->call->ended < seen->call->began &&
           ((change->kind == APPEND) == (seen->kind == APPEND) ||
            !(may_be_frozen(check, change->call, SIM_POSIX_NEVER) ||
              may_be_frozen(check, seen->call, SIM_POSIX_NEVER)));
}

/* Sources ---------------------------------------------------------------------------------------------------------- */

static bool may_be_hole(const struct check *check, const struct sim_posix_call *read, uint32_t end)
{
    /* The zeros may continue beyond what was read. */
    const uint32_t read_end = read->request.offset + read->request.count;
    const uint32_t boundary = end == read_end ? (end + PAGE_BYTES - 1) / PAGE_BYTES * PAGE_BYTES : end;

    for (size_t i = 0; i < check->count; i++) {
        const struct change *change = check->file[i];

        /* The kernel splits a write at a page boundary, and another host may truncate between the parts. */
        const bool is_split_here = change->kind == OVERWRITE && boundary % PAGE_BYTES == 0 && change->to > boundary;

        if (change->kind == PUNCH && change->to >= end && may_be_seen(change, read))
            return true;
        if ((change->kind == OVERWRITE || change->kind == TRUNCATION) && (change->from >= end || is_split_here) &&
            may_be_seen(change, read))
            return true;
    }
    return false;
}

/* Only a writer makes a node of libdfs move on to another version. */
static bool is_newer_than_open(const struct check *check, const struct change *source,
                               const struct sim_posix_call *read)
{
    for (size_t i = 0; i < check->count; i++) {
        if (is_same_node(check->file[i]->call, read) && check->file[i]->call->began < read->ended)
            return false;
    }
    return source->may_at > check->history->calls[read->open].ended;
}

static enum sim_posix_verdict check_source(const struct check *check, const struct sim_posix_call *read,
                                           const struct sim_posix_run *run)
{
    const struct sim_posix_history *history = check->history;
    const struct change *source = source_of(check, run);
    const char *fault = NULL;

    /* Linux fills a page with zeros if the file shrinks during the read. */
    if (run->source == 0 && run->source_offset == 0 &&
        (read->is_torn || may_be_hole(check, read, run->offset + run->bytes)))
        return SIM_POSIX_HOLDS;
    if (source == NULL || source->kind == NO_CHANGE || source->kind == TRUNCATION || source->kind == PUNCH ||
        (uint64_t)run->source_offset + run->bytes > source->call->request.count)
        return sim_posix_violated(history, read, check->ret, "read %u %s at offset %u that no process had written",
                                  run->bytes, run->source == 0 ? "zeros" : "bytes", run->offset);
    if (read->uses_library && is_newer_than_open(check, source, read))
        fault = "was written after the open, and libdfs must keep a reader's version";
    else if (source->call->entry != read->entry && source->call->entry != 0)
        fault = "was written to another file";
    else if (source->kind != APPEND && run->offset != source->from + run->source_offset)
        fault = "was written to another offset";
    else if (!may_be_seen(source, read))
        fault = "had not been committed by close, fsync or unlock yet";
    return fault == NULL ? SIM_POSIX_HOLDS
                         : sim_posix_violated(history, read, check->ret,
                                              "read data at offset %u that came from %s, although that data %s",
                                              run->offset, sim_posix_describe(history, source->call).text, fault);
}

/* What a reader must see ------------------------------------------------------------------------------------------- */

/* A descriptor that only reads keeps the old content for its whole kernel inode, so writes go past it. */
static bool may_have_viewer(const struct check *check, const struct sim_posix_call *read)
{
    for (const struct sim_posix_call *call = check->history->calls; call < read; call++) {
        if (call->request.kind == SIM_POSIX_OPEN && is_same_node(call, read) &&
            (call->request.flags & SIM_POSIX_WRITES) == 0)
            return true;
    }
    return false;
}

static bool must_be_seen(const struct check *check, const struct change *change, const struct view *view)
{
    const struct sim_posix_call *read = view->call;

    if (change->is_doubtful)
        return false;
    if (change->certain_at < view->revalidated_at ||
        (change->named_at < view->revalidated_at && !is_local(change, read)))
        return true;
    /* A waiter's lock call began before the holder's commit. */
    if (change->certain_at != SIM_POSIX_NEVER && view->revalidated_at != 0 &&
        sim_posix_is_handed_over(check->history, change->call, read))
        return true;
    if (is_same_node(change->call, read) && change->call->ended < read->began)
        return !may_be_frozen(check, read, read->ended) || (change->kind != APPEND && !may_have_viewer(check, read));
    for (size_t i = 0; i < read->runs_count && view->is_atomic; i++) {
        const struct change *seen = source_of(check, &read->runs[i]);

        if (seen != NULL && !is_local(seen, read) &&
            (change->certain_at < seen->call->began || is_committed_with(check, change, seen)))
            return true;
    }
    return false;
}

/* A truncation spares the later appends of other hosts, even if it is committed after them. That does not hold if the
 * file was also replaced meanwhile, or for a host that uploads its changes early. */
static bool spares(const struct check *check, const struct change *truncation, const struct change *append)
{
    if (truncation->kind != TRUNCATION || truncation->from != 0 || truncation->may_revive || truncation->is_doubtful ||
        append->kind != APPEND || is_local(truncation, append->call) || truncation->call->has_uploaded_early ||
        append->call->began < truncation->call->ended + ANNOUNCE_NS ||
        truncation->certain_at >= check->history->delays_from)
        return false;
    for (size_t i = 0; i < check->count; i++) {
        const struct change *other = check->file[i];

        if (other != truncation && is_replacement(other) && other->call->began < truncation->certain_at &&
            other->certain_at > check->history->calls[truncation->call->open].began)
            return false;
    }
    return true;
}

enum eraser { REVIVAL, CUT, ANY_EDIT };

/* Whether a change that is not certainly older may have undone this one. CUT: by cutting the file at or below `offset`.
 * An append bypasses a frozen inode, so the earlier writes to that inode may be committed after it. */
static bool may_be_undone(const struct check *check, const struct change *change, const struct view *view,
                          enum eraser eraser, uint32_t offset)
{
    for (size_t i = 0; i < check->count; i++) {
        const struct change *other = check->file[i];
        const bool cuts = other->kind == PUT || (other->kind == TRUNCATION && other->from <= offset);

        if ((other->may_revive || (eraser == CUT && cuts) || (eraser == ANY_EDIT && other->kind != APPEND)) &&
            other != change && may_be_seen(other, view->call) && !spares(check, other, change) &&
            (!is_before(other, change) ||
             (other->may_revive && change->kind == APPEND && other->certain_at > change->call->began)))
            return true;
    }
    return false;
}

/* A truncation that extends the file cuts nothing. If an earlier append is still being committed, another host's
 * commit may come first and move that append beyond the new size. */
static bool may_have_moved_past(const struct check *check, const struct change *append, const struct change *truncation)
{
    const struct sim_posix_call *call = truncation->call;

    if (append->kind != APPEND || truncation->kind != TRUNCATION || truncation->from < append->call->request.count ||
        append->certain_at < call->began)
        return false;
    for (size_t i = 0; i < check->count; i++) {
        const struct change *other = check->file[i];

        if (!is_local(other, call) && other->may_at < append->certain_at && other->certain_at > call->began)
            return true;
    }
    return false;
}

/* A punch ends where the file does for its host. Another host's commit may later move an uncommitted append into the
 * range, and a host that is uploading early does not see the file grow. */
static bool may_escape_punch(const struct check *check, const struct change *old, const struct change *punch)
{
    const struct sim_posix_call *call = punch->call;

    if (punch->kind != PUNCH || (call->request.flags & SIM_POSIX_EXTENDS) != 0)
        return false;
    if (!is_same_node(old->call, call))
        return may_be_spilled(check, call);
    for (size_t i = 0; i < check->count && old->kind == APPEND && old->certain_at > call->began; i++) {
        if (!is_same_node(check->file[i]->call, call) && check->file[i]->may_at < old->certain_at)
            return true;
    }
    return false;
}

/* A writer that has not revalidated need not know of foreign appends, and then keeps them behind its own changes. */
static bool overwrites(const struct check *check, const struct change *change, const struct change *old)
{
    if (old == change || !is_before(old, change) || may_have_moved_past(check, old, change) ||
        may_escape_punch(check, old, change))
        return false;
    return old->kind != APPEND || is_replacement(change) || is_same_node(old->call, change->call) ||
           old->certain_at < revalidated_at(check->history, change->call);
}

static enum sim_posix_verdict missed(const struct check *check, const struct view *view, const struct change *change,
                                     uint32_t offset, const char *found)
{
    return sim_posix_violated(check->history, view->call, check->ret,
                              "did not see the effect of %s: at offset %u it found %s",
                              sim_posix_describe(check->history, change->call).text, offset, found);
}

/* The first offset from `at` on that no punch may have zeroed after this change. */
static uint32_t skip_punched(const struct check *check, const struct view *view, const struct change *change,
                             uint32_t at)
{
    for (size_t i = 0; i < check->count; i++) {
        const struct change *other = check->file[i];

        if (other->kind == PUNCH && other->from <= at && at < other->to && may_be_seen(other, view->call) &&
            !is_before(other, change))
            return skip_punched(check, view, change, other->to);
    }
    return at;
}

/* The file is at least this long after the change. */
static uint32_t size_after(const struct change *change)
{
    if (change->kind == PUNCH && (change->call->request.flags & SIM_POSIX_EXTENDS) == 0)
        return 0;
    return change->kind == TRUNCATION ? change->from : change->to;
}

static enum sim_posix_verdict check_positional(const struct check *check, const struct view *view,
                                               const struct change *change)
{
    const struct sim_posix_call *read = view->call;
    const uint32_t end = change->kind == OVERWRITE || change->kind == PUNCH ? change->to : UINT32_MAX;
    const uint32_t size = size_after(change);

    if (size == 0 && change->kind == PUNCH && change->may_revive) /* it may lie beyond the end of the old content */
        return SIM_POSIX_HOLDS;

    for (size_t i = 0; i < read->runs_count; i++) {
        const struct sim_posix_run *run = &read->runs[i];
        const struct change *source = source_of(check, run);
        const uint32_t at = run->offset > change->from ? run->offset : change->from;

        if (at >= end || at >= run->offset + run->bytes)
            continue;
        if (source != NULL && overwrites(check, change, source) && !may_be_undone(check, change, view, REVIVAL, 0))
            return missed(check, view, change, at, sim_posix_describe(check->history, source->call).text);
        if (source != NULL || change->kind == TRUNCATION || change->kind == PUNCH)
            continue;
        const uint32_t lost = skip_punched(check, view, change, at);

        if (lost < size && lost < run->offset + run->bytes && !may_be_undone(check, change, view, CUT, lost))
            return missed(check, view, change, lost, read->request.kind == SIM_POSIX_SEEK ? "a hole" : "zeros");
    }
    /* An empty read shows only that the file ends at or before its offset. */
    if (view->ends_file && view->to < size && !may_be_undone(check, change, view, CUT, view->to))
        return missed(check, view, change, view->to, "the end of the file");
    return SIM_POSIX_HOLDS;
}

static enum sim_posix_verdict check_append(const struct check *check, const struct view *view,
                                           const struct change *change)
{
    const struct sim_posix_call *read = view->call;

    if (read->request.kind != SIM_POSIX_READ || view->from > 0 || !view->ends_file || !view->is_atomic)
        return SIM_POSIX_HOLDS;
    for (size_t i = 0; i < read->runs_count; i++) {
        if (read->runs[i].bytes == change->call->request.count && source_of(check, &read->runs[i]) == change)
            return SIM_POSIX_HOLDS;
    }
    if (may_be_undone(check, change, view, ANY_EDIT, 0))
        return SIM_POSIX_HOLDS;
    return sim_posix_violated(check->history, read, check->ret, "did not see all the data appended by %s",
                              sim_posix_describe(check->history, change->call).text);
}

static enum sim_posix_verdict check_append_order(const struct check *check, const struct view *view)
{
    const struct sim_posix_call *read = view->call;

    for (size_t i = 0; i < read->runs_count; i++) {
        const struct sim_posix_run *run = &read->runs[i];
        const struct change *second = source_of(check, run);

        for (const struct sim_posix_run *other = read->runs; second != NULL && second->kind == APPEND && other < run;
             other++) {
            const struct change *first = source_of(check, other);

            /* A libdfs program repeats an append if it commits again after a timeout. */
            if (first == second && !(first->is_doubtful && first->call->uses_library) &&
                run->source_offset < other->source_offset + other->bytes)
                return sim_posix_violated(check->history, read, check->ret, "saw the data appended by %s twice",
                                          sim_posix_describe(check->history, first->call).text);
            if (first != NULL && first->kind == APPEND && is_before(second, first) &&
                !may_be_undone(check, second, view, ANY_EDIT, 0))
                return sim_posix_violated(
                    check->history, read, check->ret,
                    "saw appends in the wrong order: the data of %s follows that of %s, which appended later",
                    sim_posix_describe(check->history, second->call).text,
                    sim_posix_describe(check->history, first->call).text);
        }
    }
    return SIM_POSIX_HOLDS;
}

/* Frozen readers --------------------------------------------------------------------------------------------------- */

static bool is_released_before(const struct sim_posix_history *history, const struct sim_posix_call *call, uint64_t at)
{
    for (const struct sim_posix_call *next = call; next < history->calls + history->calls_count && next->began < at;
         next++) {
        if (next->request.kind == SIM_POSIX_CLOSE && next->open == call->open)
            return next->result == SIM_POSIX_OK && next->ended + SIM_POSIX_RELEASE_NS < at;
    }
    return false;
}

/* When the descriptor first saw content, if nobody has had its kernel inode locked or open for writing meanwhile.
 * Replacing an empty file freezes nobody. */
static uint64_t pinned_at(const struct sim_posix_history *history, const struct sim_posix_call *read)
{
    uint64_t at = SIM_POSIX_NEVER;

    for (const struct sim_posix_call *call = history->calls;
         call < history->calls + history->calls_count && call->began < read->ended; call++) {
        const enum sim_posix_kind kind = call->request.kind;

        if (!is_same_node(call, read))
            continue;
        if ((kind == SIM_POSIX_LOCK || (kind == SIM_POSIX_OPEN && call->request.flags != SIM_POSIX_READS)) &&
            !is_released_before(history, call, history->calls[read->open].began))
            return SIM_POSIX_NEVER;
        if (kind == SIM_POSIX_READ && call->open == read->open && call->size > 0 && call->ended < at)
            at = call->ended;
    }
    return at;
}

/* As on a local disk, a reader sees its own host's truncation, even one through another kernel inode of the file. In
 * the posix mode, it sees that of any host. */
static bool may_follow_replacement(const struct check *check, const struct sim_posix_call *read)
{
    for (size_t i = 0; i < check->count; i++) {
        const struct change *change = check->file[i];
        const bool is_seen = read->is_posix ? is_replacement(change) && !freezes(change, read)
                                            : change->kind == TRUNCATION && change->from == 0 && is_local(change, read);

        if (is_seen && change->call->began < read->ended &&
            change->certain_at > check->history->calls[read->open].began)
            return true;
    }
    return false;
}

static enum sim_posix_verdict check_old_content(const struct check *check, const struct view *view)
{
    const struct sim_posix_call *read = view->call;
    const uint64_t pinned = pinned_at(check->history, read);

    if (may_follow_replacement(check, read))
        return SIM_POSIX_HOLDS;
    if (pinned < read->began && view->ends_file && view->to == 0)
        return sim_posix_violated(
            check->history, read, check->ret,
            "found the file empty, although an open file must keep its old content when it is replaced");
    for (size_t i = 0; i < check->count; i++) {
        const struct change *change = check->file[i];

        if (change->call->began < pinned || !is_replacement(change) || change->may_revive || change->is_doubtful)
            continue;
        for (size_t j = 0; j < read->runs_count; j++) {
            const struct change *source = source_of(check, &read->runs[j]);

            if (source != NULL && (source == change || is_before(change, source)))
                return sim_posix_violated(
                    check->history, read, check->ret,
                    "read new content after %s replaced the file, although an open file must keep its old content",
                    sim_posix_describe(check->history, change->call).text);
        }
    }
    return SIM_POSIX_HOLDS;
}

/* Reads ------------------------------------------------------------------------------------------------------------ */

/* Linux ignores the sizes that it is told while one of its own writes or truncations is resizing the file. */
static bool may_be_resizing(const struct check *check, const struct sim_posix_call *read)
{
    for (size_t i = 0; i < check->count && read->is_torn; i++) {
        const struct sim_posix_call *other = check->file[i]->call;

        if (is_same_node(other, read) && other->began < read->ended && other->ended > read->began)
            return true;
    }
    return false;
}

static struct view view_of(const struct check *check, const struct sim_posix_call *read)
{
    const bool is_stat = read->request.kind == SIM_POSIX_STAT;
    struct view view = {.call = read,
                        .from = read->request.offset,
                        .to = read->request.offset + read->size,
                        .ends_file = is_stat || (read->size < read->request.count && !may_be_resizing(check, read)),
                        .is_atomic = !read->is_torn,
                        .revalidated_at = is_stat ? 0 : revalidated_at(check->history, read)};

    if (read->request.kind == SIM_POSIX_SEEK) {
        view.to = view.from;
        view.ends_file = read->size == SIM_POSIX_NO_OFFSET && (read->request.flags & SIM_POSIX_HOLE) != 0;
    }
    if (!read->uses_library && read->ended < check->history->delays_from && read->began > EDIT_APPEARS_NS &&
        !may_be_frozen(check, read, read->ended))
        view.revalidated_at = later(view.revalidated_at, read->began - EDIT_APPEARS_NS);
    if (may_be_spilled(check, read))
        view.revalidated_at = 0;
    return view;
}

static enum sim_posix_verdict check_read(const struct check *check, const struct sim_posix_call *read)
{
    const struct view view = view_of(check, read);
    const bool is_seek = read->request.kind == SIM_POSIX_SEEK;
    enum sim_posix_verdict verdict = SIM_POSIX_HOLDS;

    if (is_seek && read->size < view.from)
        return sim_posix_violated(check->history, read, check->ret, "went backward, to offset %u", read->size);
    if (!is_seek && read->size % SIM_POSIX_CELL_BYTES != 0)
        return sim_posix_violated(check->history, read, check->ret,
                                  "read %u bytes, a length that no write or truncation explains", read->size);
    for (size_t i = 0; i < read->runs_count && !is_seek && verdict == SIM_POSIX_HOLDS; i++)
        verdict = check_source(check, read, &read->runs[i]);
    for (size_t i = 0; i < check->count && verdict == SIM_POSIX_HOLDS; i++) {
        const struct change *change = check->file[i];

        if (change->call->began < read->ended && must_be_seen(check, change, &view))
            verdict =
                change->kind == APPEND ? check_append(check, &view, change) : check_positional(check, &view, change);
    }
    if (verdict == SIM_POSIX_HOLDS && view.is_atomic)
        verdict = check_append_order(check, &view);
    return verdict == SIM_POSIX_HOLDS && read->request.kind == SIM_POSIX_READ ? check_old_content(check, &view)
                                                                              : verdict;
}

static bool is_read(const struct sim_posix_call *call)
{
    return call->result == SIM_POSIX_OK && (call->request.kind == SIM_POSIX_READ ||
                                            call->request.kind == SIM_POSIX_SEEK || sim_posix_is_file_stat(call));
}

/* A file created with O_EXCL replaces what has replaced it before its first commit, so that it appears whole. */
static void apply_exclusive_creation(struct check *check, uint64_t entry)
{
    const struct sim_posix_history *history = check->history;

    for (const struct sim_posix_call *open = history->calls; open < history->calls + history->calls_count; open++) {
        struct change *change = &check->changes[open - history->calls];

        if (open->entry != entry || open->request.kind != SIM_POSIX_OPEN || open->result != SIM_POSIX_OK ||
            (open->request.flags & SIM_POSIX_EXCLUSIVE) == 0 || sim_posix_shows_at_once(open) ||
            change->kind != NO_CHANGE)
            continue;
        const struct sim_posix_call *commit = sim_posix_next_commit(history, open);
        const uint64_t until = commit != NULL && commit->result == SIM_POSIX_OK ? commit->ended : SIM_POSIX_NEVER;

        for (size_t i = 0; i < check->count && change->kind == NO_CHANGE; i++) {
            if (!is_replacement(check->file[i]) || is_same_node(check->file[i]->call, open) ||
                check->file[i]->may_at > until)
                continue;
            *change = (struct change){.call = open,
                                      .kind = TRUNCATION,
                                      .may_at = check->file[i]->may_at,
                                      .certain_at = SIM_POSIX_NEVER,
                                      .named_at = SIM_POSIX_NEVER,
                                      .is_doubtful = true};
            check->file[check->count++] = change;
        }
    }
}

static void select_file(struct check *check, uint64_t entry)
{
    check->count = 0;
    for (size_t i = 0; i < check->history->calls_count; i++) {
        struct change *change = &check->changes[i];

        if (change->kind != NO_CHANGE && (change->call->entry == entry || change->call->entry == 0))
            check->file[check->count++] = change;
    }
    apply_exclusive_creation(check, entry);
    apply_timer(check);
    apply_names(check, entry);
    apply_needed_truncations(check);
}

enum sim_posix_verdict sim_posix_check_data(const struct sim_posix_history *history, struct sim_posix_violation *ret)
{
    const size_t count = history->calls_count;
    struct check check = {.history = history,
                          .changes = sim_posix_alloc(count, sizeof *check.changes),
                          .file = sim_posix_alloc(count, sizeof(struct change *)),
                          .ret = ret};
    enum sim_posix_verdict verdict = SIM_POSIX_HOLDS;
    uint64_t selected = 0;

    for (size_t i = 0; i < count; i++)
        check.changes[i] = change_of(history, &history->calls[i]);
    for (const struct sim_posix_call *call = history->calls;
         call < history->calls + count && verdict == SIM_POSIX_HOLDS; call++) {
        if (!is_read(call) || call->ended >= history->losses_from)
            continue;
        if (call->entry != selected)
            select_file(&check, call->entry);
        selected = call->entry;
        verdict = check_read(&check, call);
    }
    free(check.changes);
    free(check.file);
    return verdict;
}
