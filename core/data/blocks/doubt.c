#include "core/data/blocks/doubt.h"

#include "core/base/assert.h"
#include "core/base/mem.h"

#define DOUBT_PAUSE_NS DFS_SECONDS /* before the first try; doubled with each */
#define DOUBT_PAUSE_MOST_NS (60 * DFS_SECONDS)
#define DOUBT_TRIES 5 /* half a minute */

#define FAILURES_MANY 8
#define QUIET_NS (30 * DFS_SECONDS)

struct doubt {
    struct dfs_list at; /* in doubts->waiting, by `due` */
    struct dfs_block_id block;
    dfs_time_ns due;
    uint32_t tries;
};

static struct doubt *doubt_first(const struct data_doubts *doubts)
{
    return dfs_list_empty(&doubts->waiting) ? NULL : dfs_container_of(doubts->waiting.next, struct doubt, at);
}

static void doubts_arrange(struct data_doubts *doubts)
{
    const struct doubt *first = doubt_first(doubts);

    if (data_check_runs(&doubts->check) || first == NULL)
        data_timer_stop(doubts->server, &doubts->timer);
    else
        data_timer_set(doubts->server, &doubts->timer, doubts->disk_is_back ? doubts->server->now : first->due);
}

static void doubt_wait(struct data_doubts *doubts, struct doubt *doubt, dfs_duration_ns pause_ns)
{
    struct dfs_list *before = &doubts->waiting;

    doubt->due = dfs_time_add(doubts->server->now, pause_ns);
    while (before->prev != &doubts->waiting && dfs_container_of(before->prev, struct doubt, at)->due > doubt->due)
        before = before->prev;
    dfs_list_insert(before, &doubt->at);
}

/* The block that is in doubt; NULL: it has gone, was replaced, or is known for bad. */
static struct data_block *doubted_block(const struct data_doubts *doubts, const struct dfs_block_id *id)
{
    struct data_block *block = data_block_find(&doubts->store->index, id);

    return block == NULL || block->doubt == DATA_DOUBT_NONE ? NULL : block;
}

/* The next start verifies it (unsynced.h). */
static void flag_file(struct data_doubts *doubts, const struct data_block *block)
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    if (data_pack_is_log(block->place.pack)) /* which every start verifies */
        return;
    data_block_file_name(block, name);
    data_io_submit(doubts->server, NULL, NULL, NULL, 0,
                   (struct dfs_disk_op){.verb = DFS_DISK_FORGET, .name = name, .suspect = DFS_DISK_FLAG_SET});
}

static void tell(struct data_doubts *doubts, struct data_block *block)
{
    DFS_ASSERT(block->doubt == DATA_DOUBT_NEW && !block->bad);
    flag_file(doubts, block);
    block->doubt = DATA_DOUBT_TOLD;
    (void)data_change(&doubts->store->changes, DFS_CHANGE_BAD, &block->id, block->length_bytes, DFS_IO);
    data_block_say_bad(doubts->server, &block->id, DFS_IO);
}

static uint32_t recent_failures(const struct data_doubts *doubts)
{
    return doubts->server->now - doubts->failed_at < QUIET_NS ? doubts->failed : 0;
}

bool data_doubts_are_many(const struct data_doubts *doubts)
{
    return doubts->count >= FAILURES_MANY || recent_failures(doubts) >= FAILURES_MANY;
}

/* Read errors come in clusters. A single wrong checksum has many other causes. */
static void count_failure(struct data_doubts *doubts, enum dfs_status status)
{
    doubts->failed = recent_failures(doubts) + 1;
    doubts->failed_at = doubts->server->now;
    doubts->has_news |= status == DFS_IO || data_doubts_are_many(doubts);
}

static void doubt_free(struct data_doubts *doubts, struct doubt *doubt)
{
    DFS_ASSERT(doubts->count > 0);
    doubts->count--;
    dfs_free(doubt);
}

static void doubt_begin(struct data_doubts *doubts, struct data_block *block, enum dfs_status status)
{
    struct doubt *doubt;

    if (block->doubt != DATA_DOUBT_NONE || block->bad)
        return;
    block->doubt = DATA_DOUBT_NEW;
    doubts->count++;
    count_failure(doubts, status);
    doubt = dfs_alloc_zero(sizeof *doubt);
    doubt->block = block->id;
    dfs_list_init(&doubt->at);
    doubt_wait(doubts, doubt, DOUBT_PAUSE_NS);
    doubts_arrange(doubts);
}

/* What reads say ------------------------------------------------------------------------------------------ */

static void block_is_bad(struct data_doubts *doubts, struct data_block *block)
{
    flag_file(doubts, block);
    if (block->durable) /* a power failure explains the others */
        count_failure(doubts, DFS_BLOCK_CORRUPT);
    block->bad = true;
    block->doubt = DATA_DOUBT_NONE;
    (void)data_change(&doubts->store->changes, DFS_CHANGE_BAD, &block->id, block->length_bytes, 0);
    data_block_say_bad(doubts->server, &block->id, DFS_BLOCK_CORRUPT);
}

enum dfs_status data_block_failed(struct data_doubts *doubts, const struct dfs_block_id *id, enum dfs_status status)
{
    struct data_block *block = data_block_find(&doubts->store->index, id);
    const bool was_read = status == DFS_BLOCK_CORRUPT;

    if (!was_read && status != DFS_UNAVAILABLE)
        data_store_check(&doubts->store->watch); /* missing files and failing disks may be a vanished store */
    if (block == NULL || block->removing)
        return DFS_BLOCK_MISSING;
    if (was_read && !block->bad)
        block_is_bad(doubts, block);
    if (was_read || status == DFS_UNAVAILABLE)
        return status;
    if (status == DFS_BLOCK_MISSING)
        data_missing_search(&doubts->store->missing);
    doubt_begin(doubts, block, status);
    return DFS_IO;
}

void data_block_proved(struct data_doubts *doubts, struct data_block *block, uint32_t crc)
{
    const bool told = block->bad || block->doubt == DATA_DOUBT_TOLD;
    uint64_t change;

    DFS_ASSERT(!block->removing);
    block->bad = false;
    block->doubt = DATA_DOUBT_NONE;
    block->proved = true;
    if (!told)
        return;
    (void)data_change(&doubts->store->changes, DFS_CHANGE_REMOVED, &block->id, block->length_bytes, 0);
    change = data_change(&doubts->store->changes, DFS_CHANGE_ADDED, &block->id, block->length_bytes, crc);
    if (doubts->control->phase != DATA_NODE_REPORTING) /* the inventory under way has counted it */
        block->change = change;
    data_block_say_rejected(&doubts->store->index, block);
}

/* Read again --------------------------------------------------------------------------------------------- */

static void on_read_again(struct data_check *check, enum dfs_status status)
{
    struct data_doubts *doubts = dfs_container_of(check, struct data_doubts, check);
    struct doubt *doubt = dfs_container_of(dfs_list_pop(&doubts->waiting), struct doubt, at);
    struct data_block *block = doubted_block(doubts, &check->block);
    dfs_duration_ns pause_ns = DOUBT_PAUSE_NS;

    DFS_ASSERT(data_block_compare(&doubt->block, &check->block) == 0);
    doubts->disk_is_back = status == DFS_OK || (block == NULL && doubts->disk_is_back);
    if (block != NULL && status == DFS_OK && !block->removing)
        data_block_proved(doubts, block, check->footer.crc);
    else if (block != NULL && status != DFS_OK)
        (void)data_block_failed(doubts, &check->block, status);
    data_check_close(check);

    if (doubted_block(doubts, &doubt->block) == NULL) {
        doubt_free(doubts, doubt);
    } else {
        doubt->tries += status != DFS_UNAVAILABLE;
        if (doubt->tries >= DOUBT_TRIES && block->doubt == DATA_DOUBT_NEW && !block->removing)
            tell(doubts, block);
        for (uint32_t i = 0; i < doubt->tries && pause_ns < DOUBT_PAUSE_MOST_NS; i++)
            pause_ns *= 2;
        doubt_wait(doubts, doubt, pause_ns < DOUBT_PAUSE_MOST_NS ? pause_ns : DOUBT_PAUSE_MOST_NS);
    }
    doubts_arrange(doubts);
}

static void on_timer(struct data_timer *timer)
{
    struct data_doubts *doubts = dfs_container_of(timer, struct data_doubts, timer);
    struct doubt *doubt;

    DFS_ASSERT(!data_check_runs(&doubts->check));
    while ((doubt = doubt_first(doubts)) != NULL && doubted_block(doubts, &doubt->block) == NULL) {
        dfs_list_remove(&doubt->at);
        doubt_free(doubts, doubt);
    }
    if (doubt == NULL) {
        doubts->disk_is_back = false;
        return;
    }
    /* It stays in front until the answer: those that come meanwhile are due later. */
    doubt->due = doubts->server->now;
    data_check_begin(&doubts->check, doubts->sending, data_block_find(&doubts->store->index, &doubt->block),
                     on_read_again);
}

void data_doubts_init(struct data_doubts *doubts, struct data_server *server, struct data_store *store,
                      struct data_sending *sending, const struct data_control *control)
{
    *doubts = (struct data_doubts){.server = server, .store = store, .sending = sending, .control = control};
    dfs_list_init(&doubts->waiting);
    data_timer_init(&doubts->timer, on_timer);
}

void data_doubts_stop(struct data_doubts *doubts)
{
    data_check_close(&doubts->check);
}

void data_doubts_close(struct data_doubts *doubts)
{
    struct dfs_list *link;

    while ((link = dfs_list_pop(&doubts->waiting)) != NULL)
        dfs_free(dfs_container_of(link, struct doubt, at));
}
