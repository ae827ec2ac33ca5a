#include "core/data/store/packs/upkeep.h"

#include "core/base/minmax.h"
#include "core/data/store/packs/choice.h"
#include "core/env/marks.h"

#define RETRY_NS (250 * DFS_MILLISECONDS)
#define RETRY_DOUBLINGS 5
#define UNREADABLE_RETRY_NS (60 * DFS_SECONDS)
/* While no pack can be removed, each further one doubles the pause between rewrites, up to about an hour. */
#define STUCK_DOUBLINGS 14
/* Scattered deletions can make every pack due, so erasing takes at most a quarter of the time. */
#define REST_FACTOR 3
#define REST_MAX_NS (10 * DFS_SECONDS)

static void submit(struct data_upkeep *upkeep, data_io_done *done, struct dfs_disk_op op)
{
    data_io_submit(upkeep->packs->server, &upkeep->ios, done, upkeep, 0, op);
}

static void end_task(struct data_upkeep *upkeep, enum dfs_status status);

static void on_reserve_removed(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_upkeep *upkeep = io->owner;
    const bool is_gone = done->status == DFS_OK || done->status == DFS_NOT_FOUND;

    if (is_gone)
        upkeep->packs->reserve = DATA_RESERVE_NONE;
    end_task(upkeep, is_gone ? DFS_OK : DFS_IO);
}

static void end_task(struct data_upkeep *upkeep, enum dfs_status status)
{
    struct data_packs *packs = upkeep->packs;
    const dfs_time_ns now = packs->server->now;
    const dfs_time_ns retry_at =
        status == DFS_OK ? 0 : dfs_time_add(now, RETRY_NS << dfs_min(upkeep->failures, RETRY_DOUBLINGS));

    if (status == DFS_NO_SPACE && packs->reserve != DATA_RESERVE_NONE) {
        DFS_MARK(&packs->server->env, PACK_RESERVE_RELEASED);
        submit(upkeep, on_reserve_removed, (struct dfs_disk_op){.verb = DFS_DISK_REMOVE, .name = DATA_RESERVE_NAME});
        return;
    }
    if (status != DFS_OK && status != DFS_NO_SPACE && status != DFS_UNAVAILABLE)
        status = DFS_IO;
    if (upkeep->subject != NULL)
        upkeep->subject->failure = status;
    *(upkeep->subject != NULL ? &upkeep->subject->retry_at : &upkeep->retry_at) = retry_at;
    upkeep->failures = status == DFS_OK ? 0 : upkeep->failures + 1;
    upkeep->subject = NULL;
    upkeep->is_busy = false;
    data_log_wake(upkeep->log);
    data_packs_review_by(packs, now);
}

static void on_reset(struct data_reset *reset, enum dfs_status status)
{
    end_task(dfs_container_of(reset, struct data_upkeep, reset), status);
}

static void rest_from_erasing(struct data_upkeep *upkeep)
{
    const dfs_time_ns now = upkeep->packs->server->now;

    upkeep->packs->erase_from = now + dfs_time_min(REST_FACTOR * (now - upkeep->begun_at), REST_MAX_NS);
}

/* A failure delays only further erasing. */
static void on_erased(struct data_erase *erase, enum dfs_status status)
{
    struct data_upkeep *upkeep = dfs_container_of(erase, struct data_upkeep, erase);
    struct data_packs *packs = upkeep->packs;

    rest_from_erasing(upkeep);
    if (status != DFS_OK)
        packs->erase_from = dfs_time_max(packs->erase_from, dfs_time_add(packs->server->now, DFS_SECONDS));
    if (status == DFS_NOT_FOUND)
        data_missing_search(upkeep->missing);
    upkeep->is_busy = false;
    data_packs_review_by(packs, packs->server->now);
}

static void on_rewritten(struct data_rewrite *rewrite, enum dfs_status status)
{
    struct data_upkeep *upkeep = dfs_container_of(rewrite, struct data_upkeep, rewrite);
    const dfs_time_ns now = upkeep->packs->server->now;
    struct data_pack *first = rewrite->sources[0];
    const bool was_erasing = upkeep->subject == NULL && first->erase_at <= upkeep->begun_at;

    if (was_erasing)
        rest_from_erasing(upkeep);
    /* It may be large and mostly live, so packs that free space get their turn. */
    if (was_erasing && status == DFS_NO_SPACE && upkeep->packs->reserve == DATA_RESERVE_NONE && first->needs_rewrite)
        first->retry_at = dfs_time_add(now, REST_MAX_NS);
    if (rewrite->unreadable != NULL)
        rewrite->unreadable->retry_at = dfs_time_add(now, UNREADABLE_RETRY_NS);
    if (status == DFS_NOT_FOUND)
        data_missing_search(upkeep->missing);
    end_task(upkeep, status);
}

/* Rewrites continue, but ever more slowly, or a disk that removes nothing would fill up with their packs. */
static void removal_failed(struct data_upkeep *upkeep)
{
    if (upkeep->subject->failures == 0)
        upkeep->rewrite_from =
            dfs_time_add(upkeep->packs->server->now, RETRY_NS << dfs_min(upkeep->stuck_in_a_row++, STUCK_DOUBLINGS));
    data_pack_note_stuck(upkeep->packs, upkeep->subject);
    end_task(upkeep, DFS_IO);
}

/* Until this sync, the deletions that refer to the pack are still needed. */
static void on_removal_synced(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_upkeep *upkeep = io->owner;

    if (done->status != DFS_OK) {
        removal_failed(upkeep);
        return;
    }
    data_pack_drop(upkeep->packs, upkeep->subject);
    upkeep->subject = NULL;
    upkeep->stuck_in_a_row = 0;
    upkeep->rewrite_from = 0;
    data_room_ask(upkeep->missing->probe);
    end_task(upkeep, DFS_OK);
}

static void on_removed(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_upkeep *upkeep = io->owner;

    if (done->status == DFS_OK || done->status == DFS_NOT_FOUND) {
        submit(upkeep, on_removal_synced, (struct dfs_disk_op){.verb = DFS_DISK_SYNC_DIR});
        return;
    }
    DFS_MARK(&upkeep->packs->server->env, PACK_REMOVAL_FAILED);
    removal_failed(upkeep);
}

static void on_reserved(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_upkeep *upkeep = io->owner;
    const bool exists = done->status == DFS_OK || done->status == DFS_EXISTS;

    upkeep->packs->reserve = exists ? DATA_RESERVE_MADE : DATA_RESERVE_NONE;
    data_room_ask(upkeep->missing->probe);
    end_task(upkeep, exists ? DFS_OK : done->status);
}

/* Whether that time has come. If not, it arranges a review for then. */
static bool is_time(struct data_upkeep *upkeep, dfs_time_ns at)
{
    if (at > upkeep->packs->server->now)
        data_packs_review_by(upkeep->packs, at);
    return at <= upkeep->packs->server->now;
}

static bool begin_reset(struct data_upkeep *upkeep)
{
    for (struct data_pack *log = upkeep->packs->logs; log < upkeep->packs->logs + DATA_LOGS; log++) {
        if (log->state == DATA_PACK_OPEN && is_time(upkeep, log->erase_at) && log != upkeep->log->target)
            data_log_close(upkeep->log, log);
        if (log->state == DATA_PACK_SPENT && is_time(upkeep, log->retry_at)) {
            upkeep->subject = log;
            data_reset_begin(&upkeep->reset, log);
            return true;
        }
    }
    return false;
}

static void begin_removal(struct data_upkeep *upkeep, struct data_pack *pack)
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    upkeep->subject = pack;
    submit(upkeep, on_removed, (struct dfs_disk_op){.verb = DFS_DISK_REMOVE, .name = data_pack_name(pack->id, name)});
}

static bool begin_copy(struct data_upkeep *upkeep)
{
    struct data_pack *log = data_packs_oldest_log(upkeep->packs, DATA_PACK_CLOSED);
    const struct data_pack *spent = data_packs_oldest_log(upkeep->packs, DATA_PACK_SPENT);

    /* After a restart, the records of a spent log would override those of a later pass in a pack. */
    if (log == NULL || (spent != NULL && spent->first_death != DATA_PASS_NONE))
        return false;
    /* Each failed attempt may leave a pack behind. */
    if (log->failure != DFS_OK && !is_time(upkeep, dfs_time_max(log->retry_at, upkeep->rewrite_from)))
        return false;
    upkeep->rewrite.sources[0] = upkeep->subject = log;
    upkeep->rewrite.sources_count = 1;
    data_rewrite_begin(&upkeep->rewrite);
    return true;
}

static bool begin_erasure(struct data_upkeep *upkeep)
{
    struct data_pack *pack = upkeep->missing->probe->refused ? NULL : data_packs_choose_erasure(upkeep->packs);

    if (pack != NULL)
        data_erase_begin(&upkeep->erase, pack);
    return pack != NULL;
}

static bool begin_rewrite(struct data_upkeep *upkeep)
{
    struct data_rewrite *rewrite = &upkeep->rewrite;

    if (!is_time(upkeep, dfs_time_max(upkeep->retry_at, upkeep->rewrite_from)))
        return false;
    rewrite->sources_count = data_packs_choose(upkeep->packs, rewrite->sources, DATA_SOURCES_MAX);
    if (rewrite->sources_count > 0)
        data_rewrite_begin(rewrite);
    return rewrite->sources_count > 0;
}

static bool begin_reserve(struct data_upkeep *upkeep)
{
    struct data_packs *packs = upkeep->packs;

    if (packs->reserve == DATA_RESERVE_MADE || packs->logs[0].state != DATA_PACK_OPEN ||
        packs->logs[1].state != DATA_PACK_OPEN ||
        !is_time(upkeep, packs->room->free_bytes > 0 ? upkeep->retry_at
                                                     : dfs_time_add(packs->server->now, DATA_STORE_CHECK_NS)))
        return false;
    submit(upkeep, NULL, (struct dfs_disk_op){.verb = DFS_DISK_REMOVE, .name = DATA_RESERVE_NAME});
    submit(upkeep, on_reserved,
           (struct dfs_disk_op){
               .verb = DFS_DISK_CREATE, .name = DATA_RESERVE_NAME, .length = data_packs_reserve_bytes(packs)});
    submit(upkeep, NULL, (struct dfs_disk_op){.verb = DFS_DISK_FORGET, .name = DATA_RESERVE_NAME});
    return true;
}

static bool begin_task(struct data_upkeep *upkeep)
{
    upkeep->begun_at = upkeep->packs->server->now;
    if (begin_reset(upkeep))
        return true;
    for (struct data_pack *pack = &upkeep->packs->logs[DATA_LOGS - 1];
         (pack = data_pack_next(upkeep->packs, pack)) != NULL;) {
        if (!is_time(upkeep, pack->retry_at))
            continue;
        if (pack->state == DATA_PACK_SPENT) {
            begin_removal(upkeep, pack);
            return true;
        }
        (void)is_time(upkeep, dfs_time_max(pack->erase_at, upkeep->packs->erase_from));
    }
    return begin_copy(upkeep) || begin_erasure(upkeep) || begin_rewrite(upkeep) || begin_reserve(upkeep);
}

static void on_review(struct data_timer *timer)
{
    struct data_upkeep *upkeep = dfs_container_of(timer, struct data_upkeep, review);

    upkeep->is_busy = upkeep->is_busy || begin_task(upkeep);
}

void data_upkeep_init(struct data_upkeep *upkeep, struct data_log *log, struct data_missing *missing,
                      struct data_marker *marker)
{
    *upkeep = (struct data_upkeep){.packs = log->packs,
                                   .log = log,
                                   .missing = missing,
                                   .reset = {.packs = log->packs, .marker = marker, .done = on_reset}};
    dfs_list_init(&upkeep->ios);
    dfs_list_init(&upkeep->reset.ios);
    data_rewrite_init(&upkeep->rewrite, missing->index, missing->probe, marker, on_rewritten);
    data_erase_init(&upkeep->erase, log->packs, marker, on_erased);
    data_timer_init(&upkeep->review, on_review);
    log->packs->review = &upkeep->review;
}

void data_upkeep_begin(struct data_upkeep *upkeep)
{
    upkeep->packs->is_loaded = true;
    data_packs_review_by(upkeep->packs, upkeep->packs->server->now);
}

void data_upkeep_stop(struct data_upkeep *upkeep)
{
    upkeep->packs->is_loaded = upkeep->is_busy = false;
    upkeep->subject = NULL;
    upkeep->stuck_in_a_row = 0;
    upkeep->rewrite_from = 0;
    data_timer_stop(upkeep->packs->server, &upkeep->review);
    data_io_forget(&upkeep->ios);
    data_reset_stop(&upkeep->reset);
    data_rewrite_stop(&upkeep->rewrite);
    data_erase_stop(&upkeep->erase);
}
