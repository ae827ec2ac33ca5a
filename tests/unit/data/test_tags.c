/* A sealed block with the writer's tags. The server under test stands at each place of a chain of three, and stores only the writer's bytes. */
#include "core/base/crc32c.h"
#include "core/base/tag.h"
#include "tests/support/data_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define CHUNKS 3
#define REPLICAS 3
#define COUNT (CHUNKS * DFS_CHUNK_BYTES)
#define ATTEMPT 2

static struct data_rig r;
static struct dfs_w_replica replicas[DFS_REPLICAS_MAX];
static struct dfs_w_grant grant;
static unsigned order[REPLICAS];
static unsigned hop;
static dfs_conn sender;

/* What the sender has. A test changes it. */
static uint8_t bytes[CHUNKS][DFS_CHUNK_BYTES];
static struct dfs_w_tag tags[CHUNKS][REPLICAS];

static void tags_make(uint32_t attempt)
{
    struct dfs_tagger tagger = {.keys = NULL};

    for (unsigned i = 0; i < REPLICAS; i++) {
        struct dfs_mac mac = rig_mac(&r, order[i], RIG_KEY_ID);
        struct dfs_key key;

        dfs_grant_tag_key(&grant, &mac, &key);
        dfs_mac_close(&mac);
        for (uint32_t k = 0; k < CHUNKS; k++)
            dfs_tag_make(&tagger, &key, dfs_chunk_tag_number(attempt, k), bytes[k], DFS_CHUNK_BYTES, tags[k][i].bytes);
    }
    dfs_tagger_close(&tagger);
}

static void grant_make(unsigned number)
{
    const struct dfs_block_id block = rig_block(number);

    grant = rig_grant(&r, &block, DFS_GRANT_WRITE | DFS_GRANT_SEALED | DFS_GRANT_CHECKED, order, REPLICAS, replicas);
}

static void start_at(unsigned place)
{
    rig_init(&r);
    rig_start(&r);
    rig_join(&r);
    fake_forget(&r.f);
    hop = place;
    for (unsigned i = 0; i < REPLICAS; i++)
        order[i] = (i + REPLICAS - hop) % REPLICAS;
    sender = hop == 0 ? rig_client(&r) : rig_peer(&r, order[hop - 1]);
    grant_make(1);
    rig_fill((uint8_t *)bytes, COUNT, 1);
    tags_make(ATTEMPT);
}

/* Sends one chunk, with the right checksum of whatever it holds now. */
static void send_chunk(uint32_t request, uint32_t chunk, uint32_t count, uint32_t tags_count)
{
    struct dfs_w_crc crc = {.crc32c = dfs_crc32c(0, bytes[chunk], count)};
    const struct dfs_m_block_data frame = {.is_extended = true,
                                           .offset = chunk * DFS_CHUNK_BYTES,
                                           .crcs = &crc,
                                           .crcs_count = 1,
                                           .tags = tags[chunk],
                                           .tags_count = tags_count};

    fake_receive(&r.f, sender, request, DFS_MSG_BLOCK_DATA, &frame, bytes[chunk], count);
}

static void send_block(uint32_t attempt, uint32_t count)
{
    const uint32_t request = rig_write_header(&r, sender, &grant, attempt, hop, count);

    for (uint32_t k = 0; k < CHUNKS; k++)
        send_chunk(request, k, k + 1 < CHUNKS ? DFS_CHUNK_BYTES : count - k * DFS_CHUNK_BYTES, REPLICAS);
    fake_disk_run(&r.f);
}

static void refused_at_each_hop(void (*change)(void), uint32_t count)
{
    for (unsigned place = 0; place < REPLICAS; place++) {
        start_at(place);
        change();
        send_block(ATTEMPT, count);
        assert_int_equal(fake_expect(&r.f, sender, DFS_MSG_BLOCK_WRITTEN).body->block_written.status,
                         DFS_BLOCK_CORRUPT);
        assert_int_equal(rig_metric(&r, "blocks"), 0);
        assert_int_equal(rig_metric(&r, "frames_forged"), 1);
        rig_close(&r);
    }
}

static void alter(void)
{
    bytes[1][77] ^= 1;
}

static void swap(void)
{
    static uint8_t chunk[DFS_CHUNK_BYTES];
    struct dfs_w_tag of_chunk[REPLICAS];

    memcpy(chunk, bytes[0], sizeof chunk);
    memcpy(bytes[0], bytes[1], sizeof chunk);
    memcpy(bytes[1], chunk, sizeof chunk);
    memcpy(of_chunk, tags[0], sizeof of_chunk);
    memcpy(tags[0], tags[1], sizeof of_chunk);
    memcpy(tags[1], of_chunk, sizeof of_chunk);
}

static void replay_an_attempt(void)
{
    tags_make(ATTEMPT - 1);
}

static void replay_another_block(void)
{
    grant_make(2);
}

/* What the server before it can do: it has its own key. */
static void show_the_tag_of_another_replica(void)
{
    tags[0][hop] = tags[0][(hop + REPLICAS - 1) % REPLICAS];
}

static void change_nothing(void)
{
}

static void altered_swapped_and_replayed_chunks_are_refused(void **state)
{
    (void)state;
    refused_at_each_hop(alter, COUNT);
    refused_at_each_hop(swap, COUNT);
    refused_at_each_hop(replay_an_attempt, COUNT);
    refused_at_each_hop(replay_another_block, COUNT);
    refused_at_each_hop(show_the_tag_of_another_replica, COUNT);
}

static void a_truncated_chunk_is_refused(void **state)
{
    (void)state;
    refused_at_each_hop(change_nothing, COUNT - 1);
}

static void a_frame_without_tags_ends_the_connection(void **state)
{
    (void)state;
    start_at(2);
    send_chunk(rig_write_header(&r, sender, &grant, ATTEMPT, hop, COUNT), 0, DFS_CHUNK_BYTES, 0);
    fake_disk_run(&r.f);
    assert_true(fake_conn_of(&r.f, sender)->closed);
    assert_int_equal(rig_metric(&r, "blocks"), 0);
    rig_close(&r);
}

/* The last connection to the next server has the whole block, with the tags as the writer made them. */
static void expect_forwarded(dfs_conn next)
{
    (void)fake_expect(&r.f, next, DFS_MSG_BLOCK_WRITE);
    for (uint32_t at = 0; at < COUNT;) {
        const struct fake_message m = fake_expect(&r.f, next, DFS_MSG_BLOCK_DATA);
        const struct dfs_m_block_data *frame = &m.body->block_data;

        assert_int_equal(m.type, DFS_TYPE_BLOCK_DATA_2);
        assert_int_equal(frame->tags_count, frame->crcs_count * REPLICAS);
        assert_memory_equal(frame->tags, tags[at / DFS_CHUNK_BYTES], frame->tags_count * sizeof *frame->tags);
        assert_memory_equal(m.bulk, (uint8_t *)bytes + at, m.bulk_count);
        at += (uint32_t)m.bulk_count;
    }
}

/* The second time the server has the block, and sends its own copy. */
static void tags_of_each_attempt_are_forwarded(void **state)
{
    (void)state;
    start_at(1);
    for (uint32_t attempt = 1; attempt <= 2; attempt++) {
        tags_make(attempt);
        send_block(attempt, COUNT);
        const dfs_conn next = fake_connected(&r.f);

        fake_open(&r.f, next);
        fake_sent_all(&r.f, next);
        fake_disk_run(&r.f);
        (void)fake_expect(&r.f, next, DFS_MSG_HELLO);
        expect_forwarded(next);
        assert_int_equal(rig_metric(&r, "blocks"), 1);
        fake_closed(&r.f, next, DFS_UNREACHABLE);
        fake_disk_run(&r.f);
    }
    rig_close(&r);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(altered_swapped_and_replayed_chunks_are_refused),
        cmocka_unit_test(a_truncated_chunk_is_refused),
        cmocka_unit_test(a_frame_without_tags_ends_the_connection),
        cmocka_unit_test(tags_of_each_attempt_are_forwarded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
