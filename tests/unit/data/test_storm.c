/*
 * Random operations from a seed: clients and peers that connect, send, stall and disconnect, failing disks, orders,
 * lost acknowledgements. At the end nothing must leak, and every block with a receipt that was not removed must be on
 * the disk with all its bytes.
 */
#include "core/base/crc32c.h"
#include "tests/support/data_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define BLOCKS 6u
#define SENDERS 24u
#define BYTES_MAX 400000u
#define SEEDS 150u
#define TURNS 400u

struct sender {
    dfs_conn conn;
    uint32_t request; /* the write that it is sending; 0: none */
    unsigned block;
    size_t sent;
};

struct storm {
    struct data_rig r;
    uint64_t state;
    uint8_t bytes[BLOCKS][BYTES_MAX];
    size_t counts[BLOCKS];
    bool receipted[BLOCKS];
    bool removable[BLOCKS]; /* metadata has ordered its removal */
    struct sender senders[SENDERS];
    unsigned senders_count;
    bool joined;
};

static uint64_t draw(struct storm *s, uint64_t bound)
{
    s->state ^= s->state << 13;
    s->state ^= s->state >> 7;
    s->state ^= s->state << 17;
    return s->state % bound;
}

static bool is_open(struct storm *s, dfs_conn conn)
{
    return conn != 0 && !fake_conn_of(&s->r.f, conn)->closed;
}

static void some_sender_comes(struct storm *s)
{
    struct sender *sender = &s->senders[s->senders_count];

    if (s->senders_count == SENDERS || s->r.f.conns_count > FAKE_CONNS_MAX - 20)
        return;
    *sender = (struct sender){.conn = draw(s, 3) == 0 ? rig_peer(&s->r, 1) : rig_client(&s->r)};
    s->senders_count++;
}

static struct sender *any_sender(struct storm *s)
{
    struct sender *sender;

    if (s->senders_count == 0)
        return NULL;
    sender = &s->senders[draw(s, s->senders_count)];
    return is_open(s, sender->conn) ? sender : NULL;
}

static void some_write_begins(struct storm *s)
{
    static const unsigned orders[3][3] = {{0, 1, 2}, {0, 2, 3}, {1, 0, 2}};
    struct sender *sender = any_sender(s);
    struct dfs_w_replica replicas[DFS_REPLICAS_MAX];
    const unsigned kind = (unsigned)draw(s, 3);
    struct dfs_w_grant grant;
    struct dfs_block_id block;

    if (sender == NULL || sender->request != 0)
        return;
    sender->block = (unsigned)draw(s, BLOCKS);
    block = rig_block(sender->block);
    grant = rig_grant(&s->r, &block, DFS_GRANT_WRITE, orders[kind], 1 + (uint32_t)draw(s, 3), replicas);
    sender->sent = 0;
    sender->request = rig_write_header(&s->r, sender->conn, &grant, (uint32_t)draw(s, 3), kind == 2,
                                       (uint32_t)s->counts[sender->block]);
}

static void some_frames_come(struct storm *s)
{
    struct sender *sender = any_sender(s);
    size_t to;

    if (sender == NULL || sender->request == 0)
        return;
    to = sender->sent + (1 + draw(s, 3)) * 2 * DFS_CHUNK_BYTES;
    if (to > s->counts[sender->block])
        to = s->counts[sender->block];
    if (draw(s, 40) == 0)
        s->bytes[sender->block][sender->sent] ^= 1; /* other bytes than before, so that no name has two contents */
    rig_frames(&s->r, sender->conn, sender->request, s->bytes[sender->block], s->counts[sender->block], sender->sent,
               to);
    sender->sent = to;
    if (to == s->counts[sender->block])
        sender->request = 0;
}

static void some_read_begins(struct storm *s)
{
    struct sender *sender = any_sender(s);
    const unsigned number = (unsigned)draw(s, BLOCKS);
    const struct dfs_block_id block = rig_block(number);

    if (sender != NULL)
        (void)rig_read(&s->r, sender->conn, &block, (uint32_t)draw(s, s->counts[number]),
                       1 + (uint32_t)draw(s, BYTES_MAX));
}

static void some_order_comes(struct storm *s)
{
    const unsigned number = (unsigned)draw(s, BLOCKS);
    const struct dfs_block_id block = rig_block(number);
    const struct dfs_w_block named = {.file = block.file, .index = number, .generation = 1};
    const uint32_t crc = dfs_crc32c(0, s->bytes[number], s->counts[number]);
    struct dfs_w_removal removal = {.block = named, .reason = DFS_REMOVE_ORPHAN};
    const struct dfs_m_remove_block remove = {
        .is_extended = true, .heartbeat = UINT64_MAX, .blocks = &removal, .blocks_count = 1};
    const struct dfs_m_verify verify = {.block = named, .length_bytes = (uint32_t)s->counts[number], .crc32c = crc};
    struct dfs_m_copy copy = {.target_addr = s->r.addrs[2]};

    if (!s->joined || !is_open(s, s->r.control))
        return;
    copy.operation.bytes[0] = (uint8_t)draw(s, 250);
    copy.order = rig_order(&s->r, &block, (uint32_t)s->counts[number], crc, 0, 2);
    switch (draw(s, 3)) {
    case 0:
        s->removable[number] = true;
        fake_receive(&s->r.f, s->r.control, 11, DFS_MSG_REMOVE_BLOCK, &remove, NULL, 0);
        return;
    case 1:
        fake_receive(&s->r.f, s->r.control, 12, DFS_MSG_VERIFY, &verify, NULL, 0);
        return;
    default:
        fake_receive(&s->r.f, s->r.control, 13, DFS_MSG_COPY, &copy, NULL, 0);
    }
}

/* Plays the other data servers: connections open or fail, requests are answered or not. */
static void some_peer_acts(struct storm *s)
{
    static const enum dfs_status statuses[] = {DFS_OK, DFS_OK, DFS_OK, DFS_NO_SPACE, DFS_EXISTS};

    for (size_t i = s->r.f.conns_count; i-- > 0;) {
        struct fake_conn *c = &s->r.f.conns[i];
        struct fake_message m;

        if (!c->outgoing || c->closed || c->role != DFS_ROLE_DATA || draw(s, 3) == 0)
            continue;
        if (!c->open) {
            if (draw(s, 5) == 0)
                fake_closed(&s->r.f, c->id, DFS_UNREACHABLE);
            else
                fake_open(&s->r.f, c->id);
            continue;
        }
        while (!c->closed && (m = fake_sent(&s->r.f, c->id)).number != 0) {
            struct dfs_m_block_written answer = {.status = (uint8_t)statuses[draw(s, 5)]};

            if ((m.number != DFS_MSG_BLOCK_WRITE && m.number != DFS_MSG_BLOCK_COPY) || draw(s, 6) == 0)
                continue;
            answer.block =
                m.number == DFS_MSG_BLOCK_WRITE ? m.body->block_write.grant.block : m.body->block_copy.order.block;
            fake_receive(&s->r.f, c->id, m.request, DFS_MSG_BLOCK_WRITTEN, &answer, NULL, 0);
        }
    }
}

static void some_frame_leaves(struct storm *s)
{
    for (size_t i = 0; i < s->r.f.conns_count; i++) {
        struct fake_conn *c = &s->r.f.conns[i];

        if (!c->closed && c->bulks_count > 0 && draw(s, 2) == 0)
            fake_sent_one(&s->r.f, c->id);
    }
}

/* Reads the answers to clients. A receipt is a promise to keep the block. */
static void hear(struct storm *s)
{
    for (unsigned i = 0; i < s->senders_count; i++) {
        struct fake_message m;

        while ((m = fake_sent(&s->r.f, s->senders[i].conn)).number != 0) {
            if (m.number == DFS_MSG_BLOCK_WRITTEN && m.body->block_written.status == DFS_OK) {
                const struct dfs_w_receipt *receipt = &m.body->block_written.receipts[0];

                assert_true(m.body->block_written.receipts_count >= 1);
                assert_true(rig_receipt_is_good(&s->r, receipt, 0) || receipt->incarnation < s->r.incarnations[0]);
                s->receipted[receipt->block.index] = true;
                s->removable[receipt->block.index] = false;
            }
            if (m.number == DFS_MSG_BLOCK_DATA) {
                for (uint32_t k = 0; k < m.body->block_data.crcs_count; k++) {
                    const size_t skip = m.body->block_data.offset % DFS_CHUNK_BYTES;
                    const size_t at = k == 0 ? 0 : (size_t)k * DFS_CHUNK_BYTES - skip;
                    const size_t most = DFS_CHUNK_BYTES - (k == 0 ? skip : 0);
                    const size_t left = m.bulk_count - at;

                    assert_int_equal(dfs_crc32c(0, m.bulk + at, left < most ? left : most),
                                     m.body->block_data.crcs[k].crc32c);
                }
            }
        }
    }
}

static void metadata_acts(struct storm *s)
{
    struct fake_message m;

    if (fake_connected(&s->r.f) != 0) {
        for (size_t i = s->r.f.conns_count; i-- > 0;) {
            if (s->r.f.conns[i].outgoing && s->r.f.conns[i].role == DFS_ROLE_META) {
                s->r.control = s->r.f.conns[i].id;
                break;
            }
        }
    }
    if (!is_open(s, s->r.control))
        return;
    if (!fake_conn_of(&s->r.f, s->r.control)->open)
        fake_open(&s->r.f, s->r.control);
    for (;;) {
        struct fake_conn *c = fake_conn_of(&s->r.f, s->r.control);
        const size_t at = c->out_at;
        const struct dfs_m_resumed resumed = {.status = draw(s, 2) == 0 ? DFS_OK : DFS_STALE_INCARNATION,
                                              .applied = s->r.applied};

        if (c->closed || (m = fake_sent(&s->r.f, s->r.control)).number == 0)
            return;
        if (m.number == DFS_MSG_JOIN) {
            assert_false(m.body->join.store_lost);
            c->out_at = at;
            rig_joined(&s->r, s->r.incarnations[0] + 1);
            s->r.applied = 0;
            s->joined = true;
        } else if (m.number == DFS_MSG_RESUME) {
            fake_receive(&s->r.f, s->r.control, m.request, DFS_MSG_RESUMED, &resumed, NULL, 0);
        } else if (m.number == DFS_MSG_INVENTORY || m.number == DFS_MSG_INVENTORY_END) {
            rig_status(&s->r, m.request, DFS_OK);
        } else if (m.number == DFS_MSG_BLOCK_EVENTS) {
            assert_int_equal(m.body->block_events.first, s->r.applied + 1); /* no gaps */
            s->r.applied += m.body->block_events.changes_count;
        } else if (m.number == DFS_MSG_REMOVE_DONE && m.body->remove_done.blocks[0].status == DFS_OK) {
            s->receipted[m.body->remove_done.blocks[0].block.index] = false;
        }
    }
}

static void turn(struct storm *s)
{
    switch (draw(s, 14)) {
    case 0:
        some_sender_comes(s);
        break;
    case 1:
    case 2:
        some_write_begins(s);
        break;
    case 3:
    case 4:
    case 5:
        some_frames_come(s);
        break;
    case 6:
        some_read_begins(s);
        break;
    case 7:
        some_order_comes(s);
        break;
    case 8:
        some_peer_acts(s);
        break;
    case 9:
        some_frame_leaves(s);
        break;
    case 10:
        if (draw(s, 4) == 0 && any_sender(s) != NULL) {
            struct sender *sender = any_sender(s);

            if (sender != NULL) {
                fake_closed(&s->r.f, sender->conn, DFS_UNREACHABLE);
                sender->request = 0;
            }
        }
        break;
    case 11:
        rig_keep_alive(&s->r, draw(s, 8) == 0 ? 12 * DFS_SECONDS : draw(s, 300) * DFS_MILLISECONDS);
        break;
    case 12:
        if (draw(s, 30) == 0 && is_open(s, s->r.control) && fake_conn_of(&s->r.f, s->r.control)->open)
            fake_closed(&s->r.f, s->r.control, DFS_UNREACHABLE);
        break;
    default:
        for (uint64_t i = draw(s, 8); i > 0; i--)
            (void)fake_disk_one(&s->r.f);
        break;
    }
    metadata_acts(s);
    hear(s);
    for (unsigned i = 0; i < s->senders_count; i++) {
        if (!is_open(s, s->senders[i].conn))
            s->senders[i].request = 0;
    }
}

static void settle(struct storm *s)
{
    s->r.f.faults_count = 0;
    for (size_t i = 0; i < s->r.f.conns_count; i++) {
        if (!s->r.f.conns[i].closed && !(s->r.f.conns[i].outgoing && s->r.f.conns[i].role == DFS_ROLE_META))
            fake_closed(&s->r.f, s->r.f.conns[i].id, DFS_OK);
    }
    for (unsigned i = 0; i < 60; i++) {
        rig_keep_alive(&s->r, DFS_SECONDS);
        metadata_acts(s);
        for (size_t k = 0; k < s->r.f.conns_count; k++) {
            struct fake_conn *c = &s->r.f.conns[k];

            if (c->outgoing && c->role == DFS_ROLE_DATA && !c->closed)
                fake_closed(&s->r.f, c->id, DFS_UNREACHABLE);
        }
    }
    hear(s);
}

static void check(struct storm *s)
{
    assert_int_equal(rig_metric(&s->r, "writes_running"), 0);
    assert_int_equal(rig_metric(&s->r, "reads_running"), 0);
    assert_int_equal(rig_metric(&s->r, "copies_running"), 0);
    assert_int_equal(rig_metric(&s->r, "memory_bytes"), 0);
    assert_int_equal(fake_disk_count(&s->r.f, ".tmp-"), 0);
    for (unsigned i = 0; i < BLOCKS; i++) {
        const struct dfs_block_id block = rig_block(i);
        char name[DFS_FILE_NAME_BYTES_MAX];
        const struct fake_file *file;
        uint32_t length, crc;

        rig_name(&block, name);
        file = fake_disk_file(&s->r.f, name);
        if (file != NULL)
            assert_true(dfs_block_file_check(file->bytes, file->count, &block, &length, &crc));
        if (s->receipted[i] && !s->removable[i])
            assert_non_null(file);
    }
    if (dfs_data_is_joined(s->r.data)) {
        size_t files = 0;

        for (unsigned i = 0; i < BLOCKS; i++) {
            const struct dfs_block_id block = rig_block(i);
            char name[DFS_FILE_NAME_BYTES_MAX];

            rig_name(&block, name);
            files += fake_disk_file(&s->r.f, name) != NULL;
        }
        assert_int_equal(rig_metric(&s->r, "blocks"), files); /* the reported blocks are those on the disk */
    }
}

static void storm(uint64_t seed, uint64_t *ret_stored)
{
    struct storm *s = calloc(1, sizeof *s);

    rig_init(&s->r);
    s->state = seed * UINT64_C(0x9e3779b97f4a7c15) + 1;
    s->r.config.pool_bytes = draw(s, 2) == 0 ? 16 << 20 : 1 << 20;
    s->r.config.scrub_interval_ns = 20 * DFS_SECONDS;
    s->r.f.piece_max = draw(s, 2) == 0 ? 0 : 5000;
    rig_start(&s->r);
    metadata_acts(s);
    for (unsigned i = 0; i < BLOCKS; i++) {
        s->counts[i] = i == 0 ? 1 : 1 + (size_t)draw(s, BYTES_MAX);
        rig_fill(s->bytes[i], s->counts[i], i);
    }
    if (draw(s, 2) == 0) {
        fake_disk_fail(&s->r.f, DFS_DISK_WRITE, (unsigned)draw(s, 30), (unsigned)draw(s, 3), DFS_IO);
        fake_disk_fail(&s->r.f, DFS_DISK_SYNC, (unsigned)draw(s, 10), (unsigned)draw(s, 3), DFS_IO);
        fake_disk_fail(&s->r.f, DFS_DISK_CREATE, (unsigned)draw(s, 10), (unsigned)draw(s, 3), DFS_NO_SPACE);
        fake_disk_fail(&s->r.f, DFS_DISK_READ, (unsigned)draw(s, 60), (unsigned)draw(s, 2), DFS_IO);
    }
    for (unsigned i = 0; i < TURNS; i++)
        turn(s);
    settle(s);
    check(s);
    *ret_stored += rig_metric(&s->r, "writes_stored");
    rig_close(&s->r);
    free(s);
}

static uint64_t seed_now; /* the present seed, for repeating a failure */

static int say_seed(void **state)
{
    (void)state;
    if (seed_now != 0)
        print_message("failed: STORM_SEED=%u repeats it\n", (unsigned)seed_now);
    return 0;
}

static void test_many_random_operations_leak_nothing(void **state)
{
    const char *one = getenv("STORM_SEED");
    uint64_t stored = 0;

    (void)state;
    for (uint64_t seed = one != NULL ? strtoull(one, NULL, 10) : 1; seed <= SEEDS; seed++) {
        seed_now = seed;
        storm(seed, &stored);
        seed_now = 0;
        if (one != NULL)
            return;
    }
    assert_true(stored > 2 * SEEDS); /* otherwise the test would prove nothing */
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_many_random_operations_leak_nothing, say_seed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
