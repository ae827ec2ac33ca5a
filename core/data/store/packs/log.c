#include "core/data/store/packs/log.h"

#include "core/base/minmax.h"
#include "core/env/marks.h"

#include <string.h>

#define GROUP_BYTES_MAX (512u * 1024)
#define HEADER_CHECK_NS DFS_SECONDS

static struct data_append *append_of(struct dfs_list *link)
{
    return link == NULL ? NULL : dfs_container_of(link, struct data_append, link);
}

static void end_all(struct dfs_list *appends, enum dfs_status status)
{
    struct data_append *append;

    while ((append = append_of(dfs_list_pop(appends))) != NULL)
        append->done(append, status);
}

static enum dfs_status obstacle(const struct data_packs *packs)
{
    if (!packs->is_loaded || !packs->is_enabled)
        return DFS_UNAVAILABLE;
    return packs->logs[0].failure != DFS_OK ? packs->logs[0].failure : packs->logs[1].failure;
}

static bool fits(const struct data_packs *packs, uint32_t length_bytes)
{
    return length_bytes <= packs->server->config.packed_bytes_max &&
           data_record_bytes(length_bytes) <= data_packs_unit(packs) - 2 * DATA_PAGE_BYTES;
}

bool data_log_accepts(const struct data_log *log, uint32_t length_bytes)
{
    return obstacle(log->packs) == DFS_OK && fits(log->packs, length_bytes);
}

void data_log_close(struct data_log *log, struct data_pack *pack)
{
    struct data_server *server = log->packs->server;
    char name[DFS_FILE_NAME_BYTES_MAX];

    DFS_ASSERT(pack->state == DATA_PACK_OPEN && pack != log->target);
    pack->state = DATA_PACK_CLOSED;
    if (pack->entries_count == 0)
        data_pack_spend(pack);
    data_io_submit(server, NULL, NULL, NULL, 0,
                   (struct dfs_disk_op){.verb = DFS_DISK_FORGET, .name = data_pack_name(pack->id, name)});
    data_packs_review_by(log->packs, server->now);
}

static void on_group_done(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_log *log = io->owner;
    struct data_pack *pack = log->target;

    log->target = NULL;
    log->packs->pass = pack->header.number;
    pack->is_reusable = done->status == DFS_OK;
    if (pack->is_reusable)
        DFS_MARK(&log->packs->server->env, PACK_LOG_SYNCED);
    else
        DFS_MARK(&log->packs->server->env, PACK_LOG_WRITE_FAILED);
    if (!pack->is_reusable || pack->erase_at <= log->packs->server->now)
        data_log_close(log, pack);
    end_all(&log->group, done->status == DFS_NOT_FOUND ? DFS_IO : done->status);
    data_log_wake(log);
}

static void on_written(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_log *log = io->owner;
    char name[DFS_FILE_NAME_BYTES_MAX];

    if (done->status != DFS_OK) {
        on_group_done(io, done);
        return;
    }
    log->packs->server->counters.log_syncs++;
    data_io_submit(log->packs->server, &log->ios, on_group_done, log, 0,
                   (struct dfs_disk_op){.verb = DFS_DISK_SYNC, .name = data_pack_name(log->target->id, name)});
}

static void write_group(struct data_log *log, struct data_pack *pack, uint32_t bytes)
{
    struct data_server *server = log->packs->server;
    char name[DFS_FILE_NAME_BYTES_MAX];
    struct dfs_disk_op op = {.verb = DFS_DISK_WRITE,
                             .name = data_pack_name(pack->id, name),
                             .buf = dfs_buf_new_forced(&server->store_pool, data_page_end(bytes)),
                             .offset = pack->end,
                             .length = data_page_end(bytes)};

    dfs_list_each(at, &log->group)
    {
        struct data_append *append = append_of(at);
        struct data_entry *entry = &append->entry;
        uint8_t *record = op.buf->bytes + (pack->end - op.offset);

        append->place = (struct data_place){pack->id, pack->end};
        entry->offset = pack->end;
        entry->pass = entry->length_bytes == 0 ? pack->header.number : 0;
        entry->ends_group = at->next == &log->group;
        data_entry_encode(entry, pack->header.salt, record);
        if (entry->length_bytes > 0)
            memcpy(record + DATA_ENTRY_BYTES, append->image, data_record_bytes(entry->length_bytes) - DATA_ENTRY_BYTES);
        data_pack_note(pack, entry);
        pack->end += data_record_bytes(entry->length_bytes);
        op.sync_follows |= append->syncs;
    }
    memset(op.buf->bytes + bytes, 0, op.length - bytes);
    pack->end = data_page_end(pack->end);
    pack->zeros_from = (uint32_t)dfs_max(pack->zeros_from, pack->end);
    log->target = pack;
    data_io_submit(server, &log->ios, op.sync_follows ? on_written : on_group_done, log, 0, op);
    dfs_buf_unref(op.buf);
}

/* Moves as many waiting records to the group as fit. Returns their size. */
static uint32_t form_group(struct data_log *log, const struct data_pack *pack)
{
    const uint64_t most = dfs_min((uint64_t)GROUP_BYTES_MAX, pack->bytes - DATA_PAGE_BYTES - pack->end);
    struct data_append *append;
    uint32_t bytes = 0;

    while ((append = append_of(dfs_list_first(&log->waiting))) != NULL) {
        const bool is_possible = fits(log->packs, append->entry.length_bytes);

        if (is_possible && bytes + data_record_bytes(append->entry.length_bytes) > most)
            break;
        dfs_list_remove(&append->link);
        if (!is_possible || (append->is_cancelled != NULL && append->is_cancelled(append))) {
            append->done(append, is_possible ? DFS_REFUSED : DFS_NO_SPACE);
            continue;
        }
        dfs_list_push(&log->group, &append->link);
        bytes += data_record_bytes(append->entry.length_bytes);
    }
    return bytes;
}

static void on_header(const struct data_io *io, const struct dfs_disk_done *done)
{
    struct data_log *log = io->owner;
    struct data_pack *pack = log->target;
    uint8_t expected[DATA_HEADER_BYTES];

    data_header_encode(&pack->header, pack->id, expected);
    log->target = NULL;
    pack->check_at = dfs_time_add(log->packs->server->now, HEADER_CHECK_NS);
    if (done->status == DFS_OK &&
        (done->count < sizeof expected || memcmp(io->buf->bytes, expected, sizeof expected) != 0)) {
        dfs_trace_note(
            &log->packs->server->env, DFS_BLOCK_CORRUPT,
            "a file \"log-N\" in the data directory was truncated or overwritten, and is replaced; these files "
            "contain blocks, so never rotate or delete them");
        data_damage_count(&log->packs->damage);
        pack->is_reusable = false;
    }
    if (!pack->is_reusable || pack->erase_at <= log->packs->server->now)
        data_log_close(log, pack);
    data_log_wake(log);
}

/* Without its header, a log would accept records that the next start cannot find. */
static void check_header(struct data_log *log, struct data_pack *pack)
{
    struct data_server *server = log->packs->server;
    struct dfs_buf *buf = dfs_buf_new_forced(&server->store_pool, DATA_HEADER_BYTES);
    char name[DFS_FILE_NAME_BYTES_MAX];

    log->target = pack;
    data_io_submit(
        server, &log->ios, on_header, log, 0,
        (struct dfs_disk_op){
            .verb = DFS_DISK_READ, .name = data_pack_name(pack->id, name), .buf = buf, .length = DATA_HEADER_BYTES});
    dfs_buf_unref(buf);
}

static void on_timer(struct data_timer *timer)
{
    struct data_log *log = dfs_container_of(timer, struct data_log, timer);
    struct data_pack *pack;

    while (log->target == NULL && (pack = data_packs_oldest_log(log->packs, DATA_PACK_OPEN)) != NULL) {
        if (pack->check_at <= log->packs->server->now) {
            check_header(log, pack);
            return;
        }
        const uint32_t bytes = form_group(log, pack);

        if (bytes > 0)
            write_group(log, pack, bytes);
        else if (dfs_list_empty(&log->waiting))
            return;
        else
            data_log_close(log, pack);
    }
    if (log->target == NULL && obstacle(log->packs) != DFS_OK)
        end_all(&log->waiting, obstacle(log->packs));
}

/* The timer fires at the end of this step, so that all its records share a group. */
void data_log_wake(struct data_log *log)
{
    if (log->target == NULL && !dfs_list_empty(&log->waiting))
        data_timer_set(log->packs->server, &log->timer, log->packs->server->now);
}

void data_log_append(struct data_log *log, struct data_append *append)
{
    DFS_ASSERT(append->entry.length_bytes > 0 ? append->image != NULL : append->syncs);
    dfs_list_init(&append->link);
    dfs_list_push(&log->waiting, &append->link);
    data_log_wake(log);
}

void data_log_init(struct data_log *log, struct data_packs *packs)
{
    *log = (struct data_log){.packs = packs};
    dfs_list_init(&log->ios);
    data_timer_init(&log->timer, on_timer);
    data_log_stop(log);
}

void data_log_stop(struct data_log *log)
{
    data_io_forget(&log->ios);
    dfs_list_init(&log->waiting);
    dfs_list_init(&log->group);
    log->target = NULL;
}

void data_log_abort(struct data_log *log)
{
    struct data_pack *pack;

    data_io_forget(&log->ios);
    log->target = NULL;
    while ((pack = data_packs_oldest_log(log->packs, DATA_PACK_OPEN)) != NULL)
        data_log_close(log, pack);
    end_all(&log->group, DFS_UNAVAILABLE);
    end_all(&log->waiting, DFS_UNAVAILABLE);
}
