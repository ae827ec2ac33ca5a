/*
 * Two checkers for clusters with several metadata servers. With one they have nothing to do.
 *
 * journal: each number of the shared journal has one batch for ever, unless an operator puts the journal back. And whenever its beginning is removed, enough
 * servers have a good checkpoint on stable storage from which they can go on with the rest. A server that has just lost its disk still counts: nobody can know yet.
 * A leader whose term another server has claimed gets no further operation confirmed, so it releases no further reply.
 *
 * orders: once a data server has told a metadata server what it has, it removes nothing by an order of an earlier one.
 */
#include "core/base/assert.h"
#include "core/base/hash.h"
#include "core/base/mem.h"
#include "core/meta/journal/journal.h"
#include "core/meta/failover/servers.h"
#include "sim/checkers/checkers.h"
#include "sim/world/settings.h"
#include "sim/world/exemptions.h"
#include "sim/world/term.h"
#include "core/data/data_internal.h"

#include <string.h>

/* journal -------------------------------------------------------------------------------------------------------------- */

/* A metadata server, when the journal took what it said about itself last. */
struct teller {
    size_t known;        /* how many servers the journal has shown to it */
    uint64_t checkpoint; /* as checkpoint_of() says */
    dfs_time_ns at;
};

/* A checkpoint file that has been read. */
struct known_file {
    uint64_t fingerprint;
    uint64_t batch; /* 0: it is not good */
};

#define KNOWN_FILES 64

struct journal {
    struct known_file files[KNOWN_FILES];
    uint64_t *hashes; /* of batches, by number; 0: none was appended */
    uint64_t room;
    struct teller tellers[SIM_METADATA_MAX];
    struct {
        uint64_t life;  /* of the host; 0: no other server has taken its term */
        uint64_t draw;  /* of that term */
        uint64_t asked; /* operations that it had submitted by then */
    } deposed[SIM_METADATA_MAX];
    uint64_t rotted_life[SIM_METADATA_MAX]; /* the server cannot know of the damage until it restarts; 0: none */
};

static void journal_close(struct sim_run *run, void *arg)
{
    (void)run;
    dfs_free(((struct journal *)arg)->hashes);
}

static void on_append(struct sim_run *run, struct journal *journal, const struct sim_log_event *event)
{
    const uint64_t number = event->op->number;
    const uint64_t hash = dfs_hash64(1, event->batch.at, event->batch.count) | 1;

    if (number >= journal->room) {
        const uint64_t room = 2 * number + 64;

        journal->hashes = dfs_realloc_array(journal->hashes, room, sizeof *journal->hashes);
        memset(journal->hashes + journal->room, 0, (room - journal->room) * sizeof *journal->hashes);
        journal->room = room;
    }
    if (journal->hashes[number] != 0 && journal->hashes[number] != hash)
        sim_run_violation(run, "journal", event->host, "journal batch %llu was written twice with different contents",
                          (unsigned long long)number);
    journal->hashes[number] = hash;
}

struct search {
    struct known_file *files;
    struct dfs_arena arena;
    uint64_t batch; /* the newest batch with which a good checkpoint says to go on; 0: there is no good one */
};

/* The first record of a checkpoint, whose pieces must all be whole. false: it is not good. */
static bool checkpoint_read(struct search *search, const uint8_t *bytes, size_t count,
                            struct meta_r_checkpoint *ret_head)
{
    enum meta_record_number number = META_RECORD_CHECKPOINT_END;
    size_t at = 0;

    for (bool is_first = true; at < count; is_first = false) {
        struct meta_batch batch;

        if (meta_batch_parse(bytes + at, count - at, META_MAGIC_CHECKPOINT, &batch) != META_BATCH_GOOD)
            return false;
        struct dfs_rd r = dfs_rd_make(bytes + at + META_BATCH_HEADER_BYTES, batch.bytes);

        at += meta_batch_room(batch.bytes);
        while (!dfs_rd_done(&r)) {
            union meta_any_record record;

            dfs_arena_reset(&search->arena);
            if (meta_record_decode(&r, &search->arena, &number, &record) != DFS_OK)
                return false;
            if (is_first)
                *ret_head = record.checkpoint;
            is_first = false;
        }
    }
    return count > 0 && number == META_RECORD_CHECKPOINT_END;
}

static bool look_at_file(void *arg, const char *name, const struct sim_file *file)
{
    struct search *search = arg;
    struct meta_r_checkpoint head = {.batch = 0};
    uint64_t number;

    if (!meta_checkpoint_name_parse(name, &number))
        return true;
    const uint64_t fingerprint = sim_file_fingerprint(file, SIM_DURABLE);
    struct known_file *known = &search->files[fingerprint % KNOWN_FILES];

    if (known->fingerprint != fingerprint) {
        const size_t count = (size_t)sim_file_bytes(file, SIM_DURABLE);
        uint8_t *bytes = dfs_alloc(count + 1);

        *known = (struct known_file){.fingerprint = fingerprint};
        if (sim_file_read(file, SIM_DURABLE, 0, bytes, count) == count && checkpoint_read(search, bytes, count, &head))
            known->batch = head.batch;
        dfs_free(bytes);
    }
    if (known->batch > search->batch)
        search->batch = known->batch;
    return true;
}

/* The newest batch with which a metadata server can go on from a checkpoint on its disk; 0: it has no good one. */
static uint64_t checkpoint_of(struct sim_run *run, struct journal *journal, uint32_t server)
{
    struct search search = {.files = journal->files};

    dfs_arena_init(&search.arena, DFS_DECODE_BYTES_MAX);
    sim_disk_each(sim_cluster_meta_node(run->cluster, server)->disk, SIM_DURABLE, look_at_file, &search);
    dfs_arena_close(&search.arena);
    return search.batch;
}

/* How many metadata servers can go on from a checkpoint of their own with batch `first`, or a later one, as far as anybody can know. */
static uint32_t checkpoints_behind(struct sim_run *run, struct journal *journal, uint64_t first)
{
    const dfs_time_ns now = sim_world_now(run->world);
    uint32_t count = 0;

    for (uint32_t i = 0; i < sim_cluster_metas(run->cluster); i++) {
        const struct teller *teller = &journal->tellers[i];

        count += checkpoint_of(run, journal, i) >= first ||
                 SIM_EXEMPT(run, JOURNAL_LOSS_UNKNOWN,
                            teller->checkpoint >= first && now - teller->at < META_SERVER_SILENCE_NS + DFS_SECONDS);
    }
    return count;
}

static uint32_t number_of(const struct sim_run *run, const struct sim_host *host)
{
    uint32_t number = 0;

    while (sim_cluster_meta_node(run->cluster, number)->host != host)
        number++;
    return number;
}

static void on_trim(struct sim_run *run, struct journal *journal, const struct sim_log_event *event)
{
    const uint64_t wanted = sim_setting_range(run->cluster, DFS_SETTING_AT_checkpoint_copies,
                                              journal->tellers[number_of(run, event->host)].at)
                                .min;
    const size_t servers = journal->tellers[number_of(run, event->host)].known;
    const uint64_t first = sim_log_look(run->cluster->log).first;
    const uint32_t copies = checkpoints_behind(run, journal, first);

    if (copies < (wanted < servers ? wanted : servers))
        sim_run_violation(
            run, "journal", event->host,
            "the journal was deleted up to batch %llu, but only %u metadata servers have a valid snapshot that "
            "includes those batches; `checkpoint_copies` requires %llu",
            (unsigned long long)first, copies, (unsigned long long)wanted);
}

/* The leader ignores the reports of revoked servers. */
static size_t servers_known(const struct sim_run *run)
{
    const size_t told = sim_log_look(run->cluster->log).told_count;
    size_t members = 0;

    for (uint32_t i = 0; i < sim_cluster_metas(run->cluster); i++) {
        const struct sim_node *node = sim_cluster_meta_node(run->cluster, i);

        members += sim_host_lives(node->host) > 0 && !node->may_be_revoked;
    }
    return told < members ? told : members;
}

static void on_tell(struct sim_run *run, struct journal *journal, const struct sim_log_event *event)
{
    const uint32_t server = number_of(run, event->host);
    const bool is_unaware = journal->rotted_life[server] == sim_host_lives(event->host);

    journal->tellers[server] =
        (struct teller){.known = servers_known(run),
                        .checkpoint = is_unaware ? UINT64_MAX : checkpoint_of(run, journal, server),
                        .at = sim_world_now(run->world)};
}

/* The members of an in-sync set may confirm a leader until one of them takes over, and not only until it claims. */
static void depose(struct sim_run *run, struct journal *journal, const struct sim_host *successor, uint64_t epoch,
                   bool has_begun)
{
    for (uint32_t i = 0; i < sim_cluster_metas(run->cluster); i++) {
        struct sim_host *host = sim_cluster_meta_node(run->cluster, i)->host;
        const struct dfs_meta *meta = host != successor && sim_host_is_up(host) ? sim_host_machine(host) : NULL;

        if (meta == NULL || meta->lead->phase != META_LEAD_LEADING || journal->deposed[i].draw == meta->lead->draw)
            continue;
        const bool may_have_set = meta_lead_streams(meta->lead) || meta->lead->is_changing;
        const bool is_deposed = may_have_set ? has_begun && meta->epoch < epoch : !has_begun;

        if (!is_deposed)
            continue;
        journal->deposed[i].life = sim_host_lives(host);
        journal->deposed[i].draw = meta->lead->draw;
        journal->deposed[i].asked = meta->lead->asked;
    }
}

static void journal_after_step(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_event *event,
                               dfs_time_ns deadline)
{
    struct journal *journal = arg;

    (void)deadline;
    if (run->cluster->log == NULL || (event->kind != DFS_EV_LOG && event->kind != DFS_EV_RECV))
        return;
    const struct meta_lead *lead = ((const struct dfs_meta *)sim_host_machine(host))->lead;
    const uint32_t server = number_of(run, host);

    if (event->kind == DFS_EV_LOG && lead->phase == META_LEAD_LEADING && meta_lead_streams(lead))
        depose(run, journal, host, lead->term.epoch, true);
    if (journal->deposed[server].life == sim_host_lives(host) && journal->deposed[server].draw == lead->draw &&
        lead->confirmed > journal->deposed[server].asked)
        sim_run_violation(run, "journal", host,
                          "the server counts its term as confirmed, although another one has claimed it before");
}

static void journal_happened(struct sim_run *run, void *arg, const struct sim_log_event *event)
{
    struct journal *journal = arg;

    if (event->status != DFS_OK)
        return;
    if (event->op->verb == DFS_LOG_APPEND)
        on_append(run, journal, event);
    else if (event->op->verb == DFS_LOG_TELL)
        on_tell(run, journal, event);
    else if (event->op->verb == DFS_LOG_TRIM)
        on_trim(run, journal, event);
    else if (sim_term_changes_hands(event))
        depose(run, journal, event->host, 0, false);
}

/* An operator has put the journal back: numbers are used again. */
static void journal_fault(struct sim_run *run, void *arg, size_t index, const struct sim_fault *fault,
                          struct sim_host *host, bool begins)
{
    struct journal *journal = arg;

    (void)index, (void)begins;
    if (fault->kind == SIM_FAULT_BIT_ROT && sim_checker_role(run, host) == DFS_ROLE_META)
        journal->rotted_life[number_of(run, host)] = sim_host_lives(host);
    if (fault->kind != SIM_FAULT_JOURNAL || fault->journal != SIM_JOURNAL_PUT_BACK)
        return;
    memset(journal->deposed, 0, sizeof journal->deposed);
    if (journal->room > 0)
        memset(journal->hashes, 0, journal->room * sizeof *journal->hashes);
}

const struct sim_checker sim_checker_journal = {.name = "journal",
                                                .state_bytes = sizeof(struct journal),
                                                .hooks = {.close = journal_close,
                                                          .log_happened = journal_happened,
                                                          .steps = 1u << DFS_ROLE_META,
                                                          .after_step = journal_after_step,
                                                          .fault = journal_fault}};

/* orders --------------------------------------------------------------------------------------------------------------- */

/* The newest orders. When there are more, the oldest are forgotten. */
#define ORDERS_MAX 4096

struct order {
    struct dfs_block_id block;
    uint32_t data;
    uint32_t reign;
    bool is_unreported; /* the server's latest report has left the block out */
};

/* Each new term in the journal begins a reign. */
struct orders {
    uint32_t reigns;
    uint64_t draw;                 /* of the newest term */
    uint32_t of[SIM_METADATA_MAX]; /* the newest reign of each metadata server; 0: it never led */
    uint32_t *told;                /* by data server: the reign to which it has told its blocks */
    struct order *all;
    size_t next;
};

static void orders_init(struct sim_run *run, void *arg)
{
    struct orders *orders = arg;

    orders->told = dfs_alloc_zero_array(run->cluster->options.data + 1, sizeof *orders->told);
    if (run->cluster->log != NULL)
        orders->all = dfs_alloc_zero_array(ORDERS_MAX, sizeof *orders->all);
}

static void orders_close(struct sim_run *run, void *arg)
{
    struct orders *orders = arg;

    (void)run;
    dfs_free(orders->told);
    dfs_free(orders->all);
}

static uint32_t reign_of(const struct sim_run *run, const struct orders *orders, const struct sim_host *host)
{
    for (uint32_t i = 0; i < sim_cluster_metas(run->cluster); i++) {
        if (sim_cluster_meta_node(run->cluster, i)->host == host)
            return orders->of[i];
    }
    return 0;
}

static void orders_happened(struct sim_run *run, void *arg, const struct sim_log_event *event)
{
    struct orders *orders = arg;

    if (event->op->verb != DFS_LOG_CLAIM || event->status != DFS_OK)
        return;
    const uint64_t draw = sim_term_of(event->op->claim).draw;

    if (draw == orders->draw) /* a leader that hands over writes its own term again */
        return;
    orders->draw = draw;
    orders->reigns++;
    for (uint32_t i = 0; i < sim_cluster_metas(run->cluster); i++) {
        if (sim_cluster_meta_node(run->cluster, i)->host == event->host)
            orders->of[i] = orders->reigns;
    }
}

static void on_order(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_remove_block *order = seen->body;
    const struct sim_node *node = sim_cluster_node(run->cluster, seen->message->to);
    const uint32_t data = node == NULL ? UINT32_MAX : sim_checker_data_index(run, &node->id);
    struct orders *orders = arg;

    (void)when;
    for (uint32_t i = 0; order != NULL && orders->all != NULL && data != UINT32_MAX && i < order->blocks_count; i++) {
        const struct dfs_w_block *block = &order->blocks[i].block;

        orders->all[orders->next++ % ORDERS_MAX] =
            (struct order){.block = {block->file, block->index, block->generation},
                           .data = data,
                           .reign = reign_of(run, orders, seen->message->from)};
    }
}

static void on_told(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct sim_node *node = sim_cluster_node(run->cluster, seen->message->from);
    const uint32_t data = node == NULL ? UINT32_MAX : sim_checker_data_index(run, &node->id);
    struct orders *orders = arg;

    (void)when;
    if (orders->all == NULL || data == UINT32_MAX || seen->message->to == NULL)
        return;
    const struct dfs_data *server = sim_host_machine(node->host);
    /* An inventory includes the blocks that are being removed. RESUME has none, and a new leader rejects it. */
    const bool lists_blocks = seen->number == DFS_MSG_INVENTORY_END;

    orders->told[data] = reign_of(run, orders, seen->message->to);
    /* A block whose removal has failed is not reported, and the server still removes its file. */
    for (size_t i = 0; i < orders->next && i < ORDERS_MAX; i++) {
        struct order *order = &orders->all[i];
        const struct data_block *block =
            order->data == data ? data_block_find(&server->store.index, &order->block) : NULL;
        const bool is_reported = block != NULL && data_block_is_good(block) && (lists_blocks || !block->removing);

        if (order->data == data)
            order->is_unreported = !is_reported;
    }
}

static void on_deleted(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    const uint32_t data = sim_checker_data_index(run, &trace->node);
    const struct orders *orders = arg;
    const size_t count = orders->next < ORDERS_MAX ? orders->next : ORDERS_MAX;

    for (size_t i = 1; orders->all != NULL && data != UINT32_MAX && i <= count; i++) {
        const struct order *order = &orders->all[(orders->next - i) % ORDERS_MAX];

        if (order->data != data || memcmp(&order->block, &trace->block, sizeof order->block) != 0)
            continue;
        if (order->reign < orders->told[data] && !order->is_unreported)
            sim_run_violation(run, "orders", host,
                              "a data server deleted block %u of a file at the request of a former metadata leader, "
                              "after reporting that block to the new leader",
                              trace->block.index);
        return; /* the newest order for the block counts */
    }
}

/* Orders end with the process. What it removes after its next start, such as a torn file, is its own decision. */
static void orders_host_changed(struct sim_run *run, void *arg, struct sim_host *host, enum sim_host_change change)
{
    const struct sim_node *node = sim_cluster_node(run->cluster, host);
    const uint32_t data = node == NULL ? UINT32_MAX : sim_checker_data_index(run, &node->id);
    struct orders *orders = arg;

    if (change != SIM_HOST_CRASHED || orders->all == NULL || data == UINT32_MAX)
        return;
    for (size_t i = 0; i < ORDERS_MAX; i++) {
        if (orders->all[i].data == data)
            orders->all[i].data = UINT32_MAX;
    }
}

static const struct sim_message_hook order_messages[] = {
    {.number = DFS_MSG_REMOVE_BLOCK, .when = SIM_DELIVERED, .seen = on_order},
    {.number = DFS_MSG_INVENTORY_END, .when = SIM_SENT | SIM_BLIND, .seen = on_told},
    {.number = DFS_MSG_RESUME, .when = SIM_SENT | SIM_BLIND, .seen = on_told},
};

const struct sim_checker sim_checker_orders = {
    .name = "orders",
    .state_bytes = sizeof(struct orders),
    .hooks = {.init = orders_init,
              .close = orders_close,
              .log_happened = orders_happened,
              .host_changed = orders_host_changed,
              .traces = 1u << DFS_TRACE_DELETED,
              .trace = on_deleted,
              .messages = order_messages,
              .messages_count = sizeof order_messages / sizeof order_messages[0]}};
