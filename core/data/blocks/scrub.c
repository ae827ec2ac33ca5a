#include "core/data/blocks/scrub.h"

#include "core/base/assert.h"

/* How often in an interval the schedule is looked at while nothing is due. */
#define SCRUB_LOOKS 16

/* Scrubbing never reads faster than this, whatever the interval: it must not be felt. */
#define BYTES_PER_S_MAX (UINT64_C(20) * 1000 * 1000)

/* part / whole of `length`, without overflow and without more precision than needed */
static dfs_duration_ns share_of_time(dfs_duration_ns length, uint64_t part, uint64_t whole)
{
    if (whole == 0 || part >= whole)
        return length;
    while (whole > UINT32_MAX) {
        whole >>= 1;
        part >>= 1;
    }
    return length / whole * part + length % whole * part / whole;
}

static void pass_begin(struct data_scrub *scrub)
{
    scrub->began = scrub->server->now;
    scrub->wrapped = false;
    dfs_mark_move(&scrub->at, &scrub->first);
    scrub->blocks = 0;
    scrub->bytes = 0;
    scrub->bad = 0;
}

/* The next block round the circle after scrub->at; NULL: the pass has seen all there are. */
static struct data_block *scrub_candidate(struct data_scrub *scrub, bool *ret_wrapped)
{
    const struct data_block *last = data_block_before(&scrub->first); /* NULL: with the end of the list */
    struct data_block *block = data_block_before(&scrub->at);
    bool wrapped = scrub->wrapped;

    do {
        if (wrapped && block == last) {
            block = NULL;
            break;
        }
        block = data_block_next(&scrub->store->index, block);
        DFS_ASSERT(block != NULL || !wrapped); /* both marks keep their order, so the last one is still ahead */
        wrapped = wrapped || block == NULL;
    } while (block == NULL || !data_block_is_good(block) || block->removing);
    *ret_wrapped = wrapped;
    return block;
}

/* A block is due as far into the interval as its end is into the store's bytes; the pass ends with the interval. */
static dfs_time_ns due_at(const struct data_scrub *scrub, const struct data_block *block)
{
    const dfs_duration_ns interval = scrub->server->config.scrub_interval_ns;
    dfs_duration_ns due = interval;

    if (scrub->hurries)
        due = 0;
    else if (block != NULL)
        due = share_of_time(interval, scrub->bytes + block->file_bytes, scrub->store->index.bytes);
    return dfs_time_max(dfs_time_add(scrub->began, due), scrub->rest);
}

/* Looks again before the time has come, since blocks come meanwhile. */
static void scrub_schedule(struct data_scrub *scrub)
{
    bool wrapped;
    const dfs_time_ns due = due_at(scrub, scrub_candidate(scrub, &wrapped));
    const dfs_time_ns look =
        dfs_time_add(scrub->server->now, scrub->server->config.scrub_interval_ns / SCRUB_LOOKS + 1);

    data_timer_set(scrub->server, &scrub->timer, dfs_time_min(due, look));
}

static void pass_end(struct data_scrub *scrub)
{
    const struct dfs_trace trace = {
        .kind = DFS_TRACE_SCRUB_DONE, .node = scrub->server->config.node, .a = scrub->blocks, .b = scrub->bad};

    scrub->server->counters.scrub_passes++;
    scrub->finished = scrub->server->now;
    if (scrub->store->marker.found)
        data_scrubbed_note(&scrub->store->listing.scrubbed, scrub->server);
    dfs_trace_put(&scrub->server->env, &trace);
    scrub->hurries = false;
    pass_begin(scrub);
    scrub_schedule(scrub);
}

static void on_scrubbed(struct data_check *check, enum dfs_status status)
{
    struct data_scrub *scrub = dfs_container_of(check, struct data_scrub, check);
    const uint64_t bytes = (uint64_t)check->length_bytes + data_footer_bytes(check->length_bytes);
    struct data_block *block = data_block_find(&scrub->store->index, &check->block);

    DFS_ASSERT(scrub->begun);
    scrub->blocks++;
    scrub->bytes += bytes;
    scrub->server->counters.scrub_blocks++;
    if (status != DFS_OK && block != NULL && !block->removing &&
        !data_busy_has(&scrub->store->work.writes, &check->block)) {
        scrub->bad += status != DFS_UNAVAILABLE;
        (void)data_block_failed(scrub->doubts, &check->block, status);
    }
    if (status == DFS_OK && block != NULL && !block->removing)
        data_block_proved(scrub->doubts, block, check->footer.crc);
    scrub->rest = dfs_time_add(scrub->server->now, bytes * DFS_SECONDS / BYTES_PER_S_MAX);
    data_check_close(check);
    scrub_schedule(scrub);
}

static void on_timer(struct data_timer *timer)
{
    struct data_scrub *scrub = dfs_container_of(timer, struct data_scrub, timer);
    bool wrapped;
    struct data_block *block = scrub_candidate(scrub, &wrapped);

    DFS_ASSERT(!data_check_runs(&scrub->check));
    if (scrub->server->now < due_at(scrub, block)) {
        scrub_schedule(scrub);
        return;
    }
    if (block == NULL) {
        pass_end(scrub);
        return;
    }
    scrub->wrapped = wrapped;
    dfs_mark_set(&scrub->at, &block->order);
    data_check_begin(&scrub->check, scrub->sending, block, on_scrubbed);
}

void data_scrub_init(struct data_scrub *scrub, struct data_server *server, struct data_store *store,
                     struct data_sending *sending, struct data_doubts *doubts)
{
    *scrub = (struct data_scrub){.server = server, .store = store, .sending = sending, .doubts = doubts};
    scrub->check.audits = &store->audits;
    scrub->check.audit.age_max_ns = server->config.scrub_interval_ns / 2;
    data_timer_init(&scrub->timer, on_timer);
    dfs_mark_init(&scrub->at, &store->index.blocks);
    dfs_mark_init(&scrub->first, &store->index.blocks);
}

void data_scrub_stop(struct data_scrub *scrub)
{
    data_check_close(&scrub->check);
}

/* Begins the pass behind any block: after a number of them that is drawn. */
static void first_choose(struct data_scrub *scrub)
{
    uint8_t drawn[DFS_ID_BYTES];
    struct data_block *block = NULL;
    uint64_t steps = 0;

    scrub->server->env.rng->random(scrub->server->env.ctx, DFS_RNG_CHOICE, drawn, sizeof drawn);
    for (unsigned i = 0; i < 8; i++)
        steps = steps << 8 | drawn[i];
    steps = scrub->store->index.blocks.count == 0 ? 0 : steps % scrub->store->index.blocks.count;
    while (steps-- > 0)
        block = data_block_next(&scrub->store->index, block);
    if (block != NULL)
        dfs_mark_set(&scrub->first, &block->order);
}

/* Choosing the first block walks through half of the index. That happens once in a process, and takes little time beside the listing before it. */
void data_scrub_begin(struct data_scrub *scrub)
{
    if (scrub->server->config.scrub_interval_ns == 0 || scrub->begun)
        return;
    scrub->begun = true;
    first_choose(scrub);
    pass_begin(scrub);
    scrub_schedule(scrub);
}

void data_scrub_hurry(struct data_scrub *scrub)
{
    if (!scrub->begun)
        return;
    scrub->hurries = true;
    dfs_mark_rewind(&scrub->first);
    pass_begin(scrub);
    if (!data_check_runs(&scrub->check))
        scrub_schedule(scrub);
}
