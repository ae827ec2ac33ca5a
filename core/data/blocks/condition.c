#include "core/data/blocks/condition.h"

/* One failed check may be a hiccup of the controller. */
#define UNREADABLE_CHECKS 2

#define MANY_READERS 4
#define BUSY_BYTES 262144                  /* a second; readers also pile up at a slow disk, but get less */
#define STUCK_NS (2 * DFS_SECONDS)         /* the disk answers nothing */
#define STARVED_NS (30 * DFS_SECONDS)      /* no load explains that writes wait so long */
#define READERS_KEPT_NS (15 * DFS_SECONDS) /* about as long as the figure for syncs remembers them */

/* While corrupt packs wait for the end of repair, the metadata server is asked this often. */
#define CORRUPT_REPEAT_NS (10 * DFS_SECONDS)

/* The overhead changes with every block. */
static bool is_close(uint64_t a_bytes, uint64_t b_bytes)
{
    return (a_bytes > b_bytes ? a_bytes - b_bytes : b_bytes - a_bytes) < 1000000 + a_bytes / 256;
}

static bool is_equal(const struct dfs_m_condition *a, const struct dfs_m_condition *b)
{
    return a->inodes == b->inodes && a->sync_ms == b->sync_ms && a->has_read_errors == b->has_read_errors &&
           a->wants_scrub == b->wants_scrub && a->has_many_readers == b->has_many_readers &&
           a->scrubbed_s == b->scrubbed_s && a->eventual_bytes == b->eventual_bytes &&
           is_close(a->overhead_bytes, b->overhead_bytes);
}

static bool serves_much(struct data_condition *condition)
{
    const struct data_server *server = condition->control->server;

    if (server->now_fair - condition->second_from >= DFS_SECONDS) {
        condition->second_from = server->now_fair;
        condition->bytes_before = server->counters.reads_bytes;
    }
    return server->counters.reads_bytes - condition->bytes_before >= BUSY_BYTES;
}

static void tell_damage(struct data_condition *condition)
{
    const struct data_control *control = condition->control;
    const struct dfs_m_pack_damage now = data_damage_report(&control->store->packs.damage);
    const struct dfs_m_pack_damage *told = &condition->damage_told;
    const bool is_same = now.damaged == told->damaged && now.unreadable == told->unreadable &&
                         now.corrupt == told->corrupt && now.stuck == told->stuck;
    const bool may_be_lost = condition->damage_told_on != 0 && condition->damage_told_on != control->connection;
    const bool asks_again = now.corrupt > 0 && control->server->now - condition->damage_told_at >= CORRUPT_REPEAT_NS;

    if (is_same && !may_be_lost && !asks_again)
        return;
    dfs_link_send(&control->peer->link, 0, DFS_MSG_PACK_DAMAGE, &now);
    condition->damage_told = now;
    condition->damage_told_on = control->connection;
    condition->damage_told_at = control->server->now;
}

void data_condition_step(struct data_condition *condition)
{
    struct data_control *control = condition->control;
    struct data_store *store = control->store;

    if (control->peers->closed)
        return;
    data_speed_step(&condition->speed, &store->probe);
    if (serves_much(condition) && store->work.reads_count >= MANY_READERS)
        condition->readers_until = control->server->now_fair + READERS_KEPT_NS;
    if (data_io_silence(control->server, DATA_IO_ANY) >= STUCK_NS || data_io_hang(control->server) >= STARVED_NS)
        condition->readers_until = 0;
    if (condition->scrub->hurries) /* it finds the errors itself */
        condition->doubts->has_news = false;
    if (!data_control_serves(control))
        return;
    tell_damage(condition);
    const bool is_unreadable = store->marker.found && store->watch.errors >= UNREADABLE_CHECKS;
    const uint64_t eventual_bytes = data_eventual_step(&condition->eventual, store);
    const struct dfs_m_condition now = {.inodes = (uint8_t)store->room.inodes,
                                        .sync_ms = data_speed_ms(&condition->speed),
                                        .has_read_errors = data_doubts_are_many(condition->doubts) || is_unreadable,
                                        .wants_scrub = condition->doubts->has_news && condition->scrub->begun,
                                        .overhead_bytes = data_index_overhead(&store->index),
                                        .eventual_bytes = eventual_bytes,
                                        .scrubbed_s = store->listing.scrubbed.ended_s,
                                        .has_many_readers = control->server->now_fair < condition->readers_until};
    /* The last report may have been lost with its connection. */
    const bool is_repeated = condition->told_on != 0 && condition->told_on != control->connection;

    if (is_equal(&now, &condition->told) && !is_repeated)
        return;
    dfs_link_send(&control->peer->link, 0, DFS_MSG_CONDITION, &now);
    condition->told = now;
    condition->told_on = control->connection;
}

void data_on_scrub(struct data_condition *condition, struct data_peer *peer, const struct dfs_incoming *in)
{
    (void)peer, (void)in;
    if (!condition->doubts->has_news || condition->scrub->hurries)
        return;
    dfs_trace_note(&condition->control->server->env, DFS_IO,
                   "the disk has returned read errors, so all its blocks are being verified now; check the kernel log");
    data_scrub_hurry(condition->scrub);
}

void data_on_discard_packs(struct data_condition *condition, struct data_peer *peer, const struct dfs_incoming *in)
{
    struct data_store *store = condition->control->store;

    (void)peer, (void)in;
    if (condition->control->phase != DATA_NODE_SERVING || !store->marker.found)
        return;
    store->listing.foreign_count -= store->packs.damage.corrupt_count;
    data_damage_discard(&store->packs.damage);
}
