#include "core/data/store/packs/audit.h"

#include "core/env/marks.h"

#include <string.h>

#define INDEX_PIECE_BYTES (256u * 1024)
/* A rewrite takes less than this, and the metadata server waits longer for a verification. */
#define REWRITE_NS (5 * DFS_SECONDS)
#define PARKED_NS (50 * DFS_MILLISECONDS)

enum verdict { VERDICT_READING, VERDICT_RIGHT, VERDICT_WRONG };

static struct data_audit *running(const struct data_audits *audits)
{
    return dfs_list_empty(&audits->queue) ? NULL : dfs_container_of(audits->queue.next, struct data_audit, link);
}

static void run_soon(struct data_audits *audits)
{
    if (audits->phase == DATA_AUDIT_IDLE && running(audits) != NULL)
        data_timer_set(audits->index->server, &audits->timer, audits->index->server->now);
}

static void dequeue(struct data_audits *audits, struct data_audit *audit)
{
    if (&audit->link == audits->queue.next) {
        data_window_close(&audits->window);
        audits->phase = DATA_AUDIT_IDLE;
    }
    dfs_list_remove(&audit->link);
    run_soon(audits);
}

void data_audit_cancel(struct data_audit *audit)
{
    if (audit->audits != NULL)
        dequeue(audit->audits, audit);
    audit->audits = NULL;
}

static void finish(struct data_audit *audit, enum dfs_status status)
{
    data_audit_cancel(audit);
    audit->done(audit, status);
}

static void await_rewrite(struct data_audits *audits, struct data_audit *audit, const struct data_pack *pack)
{
    struct data_server *server = audits->index->server;

    if (server->now - pack->audited_at >= REWRITE_NS) {
        finish(audit, DFS_BLOCK_CORRUPT);
        return;
    }
    dequeue(audits, audit);
    dfs_list_push(&audits->parked, &audit->link);
    data_timer_set(server, &audits->parked_timer, dfs_time_add(server->now, PARKED_NS));
}

static void note_damage(struct data_packs *packs, struct data_pack *pack)
{
    DFS_MARK(&packs->server->env, PACK_DAMAGE_AUDITED);
    data_damage_log(&packs->damage, pack->id, DFS_BLOCK_CORRUPT, "is damaged, and is being rewritten; check the disk");
    data_damage_count(&packs->damage);
    pack->is_damaged = true;
    pack->is_reusable = false;
    pack->audited_at = packs->server->now;
    data_pack_replace(packs, pack);
}

/* Verifying -------------------------------------------------------------------------------------------------------- */

static enum verdict compare(struct data_audits *audits, uint32_t offset, const uint8_t *expected, uint32_t count)
{
    const uint8_t *bytes = data_window_get(&audits->window, offset, count);

    if (bytes == NULL)
        return VERDICT_READING;
    return memcmp(bytes, expected, count) == 0 ? VERDICT_RIGHT : VERDICT_WRONG;
}

static enum verdict verify_header(struct data_audits *audits, const struct data_pack *pack)
{
    const bool has_stamp = pack->origin == DATA_ORIGIN_OWN && audits->phase == DATA_AUDIT_TRAILER;
    const uint32_t count = has_stamp ? DATA_TRAILER_BYTES : DATA_HEADER_BYTES;
    uint8_t trailer[DATA_TRAILER_BYTES];

    DFS_ASSERT(pack->bytes >= count); /* it has a record */
    data_trailer_encode(&pack->stamp, &pack->header, pack->id, trailer);
    return compare(audits, audits->phase == DATA_AUDIT_HEADER ? 0 : pack->bytes - count,
                   trailer + sizeof trailer - count, count);
}

static enum verdict read_entry(struct data_audits *audits, const struct data_pack *pack, uint32_t offset,
                               struct data_entry *ret_entry)
{
    const uint8_t *bytes = data_window_get(&audits->window, offset, DATA_ENTRY_BYTES);

    if (bytes == NULL)
        return VERDICT_READING;
    return data_entry_decode(bytes, pack->header.salt, ret_entry) ? VERDICT_RIGHT : VERDICT_WRONG;
}

static enum verdict verify_index(struct data_audits *audits, const struct data_pack *pack)
{
    struct data_entry entry;

    audits->window.ahead_bytes = INDEX_PIECE_BYTES;
    for (; !data_pack_is_log(pack->id) && audits->entries < pack->header.entries; audits->entries++) {
        const enum verdict verdict =
            read_entry(audits, pack, pack->header.index_offset + audits->entries * DATA_ENTRY_BYTES, &entry);

        if (verdict != VERDICT_RIGHT)
            return verdict;
    }
    audits->window.ahead_bytes = 0;
    return VERDICT_RIGHT;
}

static enum verdict verify_entry(struct data_audits *audits, const struct data_pack *pack,
                                 const struct data_block *block)
{
    struct data_entry entry;
    const enum verdict verdict = read_entry(audits, pack, block->place.offset, &entry);

    if (verdict != VERDICT_RIGHT)
        return verdict;
    const bool is_same = data_block_compare(&entry.block, &block->id) == 0 && entry.offset == block->place.offset &&
                         entry.length_bytes == block->length_bytes;

    return is_same ? VERDICT_RIGHT : VERDICT_WRONG;
}

/* Verifies all that remains for this block, as far as the window has the bytes. */
static enum verdict verify(struct data_audits *audits, struct data_pack *pack, const struct data_block *block)
{
    for (; audits->phase != DATA_AUDIT_ENTRY; audits->phase++) {
        const enum verdict verdict =
            audits->phase == DATA_AUDIT_INDEX ? verify_index(audits, pack) : verify_header(audits, pack);

        if (verdict != VERDICT_RIGHT)
            return verdict;
        if (audits->phase == DATA_AUDIT_INDEX) {
            pack->audits = (uint8_t)(pack->audits % UINT8_MAX + 1);
            pack->audited_to = audits->end;
            pack->audited_at = audits->index->server->now;
        }
    }
    return verify_entry(audits, pack, block);
}

static void open_file(struct data_audits *audits, const struct data_pack *pack, const struct data_block *block)
{
    const bool is_recent = audits->index->server->now - pack->audited_at < running(audits)->age_max_ns;
    const bool is_covered = is_recent && block->place.offset < pack->audited_to && block->audit != pack->audits;
    const bool is_growing = pack->state == DATA_PACK_OPEN;

    data_window_open(&audits->window, pack, 0);
    audits->window.drops_cache = true;
    audits->phase = is_covered ? DATA_AUDIT_ENTRY : DATA_AUDIT_HEADER;
    audits->number = pack->header.number;
    audits->end = is_growing ? pack->end : pack->bytes;
    audits->entries = 0;
}

/* The block may have moved or gone during any read. */
static void resume(struct data_window *window, enum dfs_status status)
{
    struct data_audits *audits = dfs_container_of(window, struct data_audits, window);
    struct data_audit *audit = running(audits);
    struct data_block *block = data_block_find(audits->index, &audit->block);

    if (block == NULL || block->place.pack == 0) {
        finish(audit, DFS_OK);
        return;
    }
    struct data_pack *pack = data_pack_get(audits->index->packs, block->place.pack);

    if (window->id != pack->id || audits->number != pack->header.number) {
        open_file(audits, pack, block);
    } else if (status != DFS_OK) {
        finish(audit, status);
        return;
    }
    const enum verdict verdict = pack->is_damaged ? VERDICT_WRONG : verify(audits, pack, block);

    if (verdict == VERDICT_RIGHT) {
        block->audit = pack->audits;
        finish(audit, DFS_OK);
    } else if (pack->is_damaged) {
        await_rewrite(audits, audit, pack);
    } else if (verdict == VERDICT_WRONG && !data_window_retry(window)) {
        note_damage(audits->index->packs, pack);
        await_rewrite(audits, audit, pack);
    }
}

static void on_timer(struct data_timer *timer)
{
    struct data_audits *audits = dfs_container_of(timer, struct data_audits, timer);

    if (audits->phase == DATA_AUDIT_IDLE && running(audits) != NULL)
        resume(&audits->window, DFS_OK);
}

static void on_parked_timer(struct data_timer *timer)
{
    struct data_audits *audits = dfs_container_of(timer, struct data_audits, parked_timer);
    struct dfs_list *link;

    while ((link = dfs_list_pop(&audits->parked)) != NULL)
        dfs_list_push(&audits->queue, link);
    run_soon(audits);
}

void data_audits_init(struct data_audits *audits, struct data_index *index, struct data_marker *marker)
{
    *audits = (struct data_audits){.index = index};
    dfs_list_init(&audits->queue);
    dfs_list_init(&audits->parked);
    data_timer_init(&audits->timer, on_timer);
    data_timer_init(&audits->parked_timer, on_parked_timer);
    data_window_init(&audits->window, marker, resume);
}

void data_audit_begin(struct data_audits *audits, struct data_audit *audit)
{
    DFS_ASSERT(audit->audits == NULL && audit->done != NULL);
    audit->audits = audits;
    dfs_list_init(&audit->link);
    dfs_list_push(&audits->queue, &audit->link);
    run_soon(audits);
}
