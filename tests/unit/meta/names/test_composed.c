/* Versions that consist of blocks of older versions and of new ones. */
#include "tests/support/clients_test.h"

#include "core/base/crc32c.h"
#include "core/meta/persist/checkpoint.h"
#include "core/meta/admin/checks.h"
#include "core/meta/state/layouts.h"

#include <stdio.h>
#include <string.h>

#define BLOCK_BYTES 250000 /* of a file of 1,000,000 bytes */
#define SMALL_BYTES 100000 /* a file of one block */

/* Short, because the rig asks auth for its keys all the time. */
#define TRASH_NS (60 * DFS_SECONDS)

static int set_up_short(void **state)
{
    (void)state;
    crig_init(&r);
    r.n.config.trash_keep_ns = TRASH_NS;
    crig_start(&r, 4);
    ann = crig_client(&r, 1, "rw:/");
    return 0;
}

static uint32_t blocks_stored(void)
{
    uint32_t blocks = 0;

    for (unsigned n = 0; n < NRIG_NODES; n++)
        blocks += r.n.nodes[n].blocks_count;
    return blocks;
}

/* Opens an upload of `blocks` new ones and stores them, each with a length of its own. */
static void store_new(const char *path, uint32_t blocks)
{
    const struct dfs_m_put_open open = {.is_extended = true,
                                        .operation = crig_operation(&r),
                                        .path = dfs_text_of(path),
                                        .block_size_bytes = BLOCK_BYTES,
                                        .composed = 1};

    assert_int_equal(crig_open_2(&r, ann, &open), DFS_OK);
    r.upload.blocks = blocks;
    if (blocks > 0)
        assert_int_equal(crig_place(&r, ann, 0, blocks, 1, NULL, 0), DFS_OK);
    for (uint32_t i = 0; i < blocks; i++)
        crig_store(&r, i, BLOCK_BYTES - 1 - i, 0);
}

/* Commits the upload as a file of these runs; `bytes` and `digest` are those of the whole file. */
static enum dfs_status compose(struct dfs_w_run *runs, uint32_t count, uint32_t blocks, uint64_t bytes, uint32_t digest)
{
    const struct dfs_m_put_commit commit = {.is_extended = true,
                                            .file = r.upload.file,
                                            .epoch = r.upload.epoch,
                                            .last = 1,
                                            .size_bytes = bytes,
                                            .blocks = blocks,
                                            .digest = digest,
                                            .receipts = r.upload.receipts,
                                            .receipts_count = r.upload.receipts_count,
                                            .runs = runs,
                                            .runs_count = count};

    (void)crig_ask(&r, ann, DFS_MSG_PUT_COMMIT, &commit);
    return r.status;
}

/* The checksum of a file: crig_store gives block i of an upload the checksum 0x1000 + i. */
static uint32_t digest_of(const uint32_t (*blocks)[2], uint32_t count)
{
    uint32_t digest = 0;

    for (uint32_t i = 0; i < count; i++)
        digest = dfs_crc32c_combine(digest, 0x1000 + blocks[i][0], blocks[i][1]);
    return digest;
}

/* "0:0 1:0 0:2": generation does not matter; number of the file in the order of their first appearance, and index. */
static const char *plan(const char *path)
{
    const struct dfs_m_get_open get = {.is_extended = true, .path = dfs_text_of(path)};
    const struct fake_message in = crig_ask(&r, ann, DFS_MSG_GET_OPEN, &get);
    static char text[256];
    struct dfs_id files[8];
    size_t files_count = 0;
    size_t at = 0;

    assert_int_equal(in.type, DFS_TYPE_GET_PLAN_2);
    for (uint32_t i = 0; i < in.body->get_plan.plan_count; i++) {
        const struct dfs_w_block *block = &in.body->get_plan.plan[i].grant.block;
        size_t file = 0;

        assert_int_equal(in.body->get_plan.plan[i].grant.replicas_count, 3);
        while (file < files_count && !dfs_id_equal(&files[file], &block->file))
            file++;
        if (file == files_count)
            files[files_count++] = block->file;
        at += (size_t)snprintf(text + at, sizeof text - at, "%s%zu:%u", i == 0 ? "" : " ", file, block->index);
    }
    return text;
}

/* Four blocks, of which the second is replaced. */
static void make_two_versions(void)
{
    const uint32_t blocks[4][2] = {{0, BLOCK_BYTES}, {0, BLOCK_BYTES - 1}, {2, BLOCK_BYTES}, {3, BLOCK_BYTES}};
    struct dfs_w_run runs[3] = {{.version = 1, .first = 0, .count = 1},
                                {.version = 0, .first = 0, .count = 1},
                                {.version = 1, .first = 2, .count = 2}};

    assert_int_equal(crig_put(&r, ann, "a/log", 4 * BLOCK_BYTES), DFS_OK);
    store_new("a/log", 1);
    assert_int_equal(compose(runs, 3, 4, 4 * BLOCK_BYTES - 1, digest_of(blocks, 4)), DFS_OK);
}

static void a_version_has_blocks_of_the_one_before(void **state)
{
    const struct dfs_m_get_open get = {
        .is_extended = true, .path = dfs_text_of("a/log"), .offset = 2 * BLOCK_BYTES - 1};
    struct fake_message in;

    (void)state;
    make_two_versions();
    assert_string_equal(plan("a/log"), "0:0 1:0 0:2 0:3");
    in = crig_ask(&r, ann, DFS_MSG_GET_OPEN, &get);
    assert_int_equal(in.body->get_plan.first_block, 2);
    assert_int_equal(in.body->get_plan.first_offset, 2 * BLOCK_BYTES - 1);
    assert_int_equal(in.body->get_plan.size_bytes, 4 * BLOCK_BYTES - 1);
    assert_int_equal(blocks_stored(), 5 * 3);
    crig_restart(&r, 4);
    ann = crig_client(&r, 1, "rw:/");
    assert_string_equal(plan("a/log"), "0:0 1:0 0:2 0:3");
}

/* Makes a version of nothing but the first one's blocks. Returns the durable replicas that the answer names. */
static uint8_t compose_again(enum dfs_durability durability)
{
    const uint32_t blocks[4][2] = {{0, BLOCK_BYTES}, {1, BLOCK_BYTES}, {2, BLOCK_BYTES}, {3, BLOCK_BYTES}};
    struct dfs_w_run run = {.version = crig_version(&r, ann, "a/log"), .first = 0, .count = 4};

    r.n.meta->config.durability = durability;
    store_new("a/log", 0);
    if (compose(&run, 1, 4, 4 * BLOCK_BYTES, digest_of(blocks, 4)) != DFS_OK)
        return UINT8_MAX;
    return meta_outcomes_find(r.n.meta->outcomes, &r.upload.file)->replicas_durable;
}

static void blocks_that_were_not_synced_never_count_as_durable(void **state)
{
    (void)state;
    r.n.meta->config.durability = DFS_DURABILITY_ASYNC;
    assert_int_equal(crig_put(&r, ann, "a/log", 4 * BLOCK_BYTES), DFS_OK);
    assert_int_equal(compose_again(DFS_DURABILITY_ASYNC), 0);
    assert_int_equal(compose_again(DFS_DURABILITY_SYNC), UINT8_MAX);
    assert_int_equal(r.status, DFS_NOT_FOUND); /* mounts of every release then store the whole file */
    assert_int_equal(crig_put(&r, ann, "a/log", 4 * BLOCK_BYTES), DFS_OK);
    assert_int_equal(compose_again(DFS_DURABILITY_SYNC), 3);
}

/* Lets everything in the trash expire, and the copies go. */
static void trash_passes(void)
{
    nrig_live(&r.n, 2 * TRASH_NS);
}

static void blocks_outlive_the_version_that_they_were_stored_for(void **state)
{
    (void)state;
    make_two_versions();
    trash_passes();
    assert_int_equal(blocks_stored(), 4 * 3); /* the replaced one is gone */
    ann = crig_client(&r, 1, "rw:/");
    assert_string_equal(plan("a/log"), "0:0 1:0 0:2 0:3");

    /* Journal and checkpoint both know it. */
    for (unsigned i = 0; i < 2; i++) {
        crig_restart(&r, 4);
        ann = crig_client(&r, 1, "rw:/");
        assert_string_equal(plan("a/log"), "0:0 1:0 0:2 0:3");
        meta_checkpoint_ask(r.n.meta);
        nrig_live(&r.n, DFS_SECONDS);
    }
    assert_int_equal(blocks_stored(), 4 * 3);

    assert_int_equal(crig_remove(&r, ann, "a/log", 0), DFS_OK);
    trash_passes();
    assert_int_equal(blocks_stored(), 0);
    assert_int_equal(r.n.meta->ns->versions.count, 0);
    assert_int_equal(r.n.meta->layouts->shared.count, 0);
}

static void lost_blocks_count_while_a_newer_version_shares_them(void **state)
{
    (void)state;
    make_two_versions();
    for (unsigned n = 0; n < NRIG_NODES; n++)
        r.n.nodes[n].dead = true;
    nrig_live(&r.n, TRASH_NS / 2);
    assert_int_equal(r.n.meta->repair->lost, 5);
    assert_int_equal(meta_lost_blocks(r.n.meta), 4); /* one is only in the trash */
}

static void a_restart_while_a_version_expires_keeps_what_others_need(void **state)
{
    (void)state;
    make_two_versions();
    crig_restart(&r, 4); /* the journal has all of it, and no checkpoint */
    trash_passes();
    crig_restart(&r, 4);
    ann = crig_client(&r, 1, "rw:/");
    assert_string_equal(plan("a/log"), "0:0 1:0 0:2 0:3");
    nrig_live(&r.n, 60 * DFS_SECONDS);
    assert_int_equal(blocks_stored(), 4 * 3);
}

/* Its EXPIRE is on the way to the disk, and the checkpoint passes it. */
static void a_checkpoint_keeps_blocks_of_a_version_that_is_expiring(void **state)
{
    (void)state;
    make_two_versions();
    meta_namespace_expiring(r.n.meta->ns, meta_version_at(r.n.meta->ns, 1));
    meta_checkpoint_ask(r.n.meta);
    nrig_live(&r.n, DFS_SECONDS);
    crig_restart(&r, 4);
    ann = crig_client(&r, 1, "rw:/");
    assert_string_equal(plan("a/log"), "0:0 1:0 0:2 0:3");
}

static void an_upload_of_new_parts_goes_on_when_its_plan_was_lost(void **state)
{
    const struct dfs_m_put_open open = {.is_extended = true,
                                        .operation = crig_operation(&r),
                                        .path = dfs_text_of("a"),
                                        .size_bytes = SMALL_BYTES,
                                        .composed = 1};
    const struct dfs_id file = crig_ask(&r, ann, DFS_MSG_PUT_OPEN, &open).body->put_plan.file;
    const struct fake_message again = crig_ask(&r, ann, DFS_MSG_PUT_OPEN, &open);

    (void)state;
    assert_int_equal(again.number, DFS_MSG_PUT_PLAN);
    assert_true(dfs_id_equal(&again.body->put_plan.file, &file));
}

static void a_block_may_stand_in_a_file_twice(void **state)
{
    const uint32_t blocks[2][2] = {{0, SMALL_BYTES}, {0, SMALL_BYTES}};
    struct dfs_w_run runs[2] = {{.version = 1, .first = 0, .count = 1}, {.version = 1, .first = 0, .count = 1}};

    (void)state;
    assert_int_equal(crig_put(&r, ann, "b", SMALL_BYTES), DFS_OK);
    store_new("b", 0);
    assert_int_equal(compose(runs, 2, 2, 2 * SMALL_BYTES, digest_of(blocks, 2)), DFS_OK);
    assert_string_equal(plan("b"), "0:0 0:0");
    trash_passes();
    ann = crig_client(&r, 1, "rw:/");
    assert_int_equal(blocks_stored(), 3);
    assert_int_equal(crig_remove(&r, ann, "b", 0), DFS_OK);
    trash_passes();
    assert_int_equal(blocks_stored(), 0);
}

static void a_file_cannot_be_made_of_what_is_not_there(void **state)
{
    struct {
        struct dfs_w_run run;
        enum dfs_status status;
    } cases[] = {
        {{.version = 7, .first = 0, .count = 1}, DFS_NOT_FOUND},
        {{.version = 1, .first = 1, .count = 1}, DFS_NOT_FOUND},
        {{.version = 1, .first = 0, .count = 2}, DFS_NOT_FOUND},
        {{.version = 0, .first = 0, .count = 1}, DFS_BAD_REQUEST}, /* nothing was uploaded */
        {{.version = 1, .first = 0, .count = 1}, DFS_BAD_REQUEST}, /* but the sum is wrong */
    };

    (void)state;
    assert_int_equal(crig_put(&r, ann, "b", SMALL_BYTES), DFS_OK);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        store_new("b", 0);
        if (compose(&cases[i].run, 1, 1, SMALL_BYTES, 1) != cases[i].status)
            fail_msg("case %zu: %s", i, dfs_status_name(r.status));
    }
    assert_int_equal(crig_version(&r, ann, "b"), 1);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_version_has_blocks_of_the_one_before, set_up_short, tear_down),
        cmocka_unit_test_setup_teardown(blocks_that_were_not_synced_never_count_as_durable, set_up_short, tear_down),
        cmocka_unit_test_setup_teardown(blocks_outlive_the_version_that_they_were_stored_for, set_up_short, tear_down),
        cmocka_unit_test_setup_teardown(lost_blocks_count_while_a_newer_version_shares_them, set_up_short, tear_down),
        cmocka_unit_test_setup_teardown(a_restart_while_a_version_expires_keeps_what_others_need, set_up_short,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_checkpoint_keeps_blocks_of_a_version_that_is_expiring, set_up_short,
                                        tear_down),
        cmocka_unit_test_setup_teardown(an_upload_of_new_parts_goes_on_when_its_plan_was_lost, set_up_short, tear_down),
        cmocka_unit_test_setup_teardown(a_block_may_stand_in_a_file_twice, set_up_short, tear_down),
        cmocka_unit_test_setup_teardown(a_file_cannot_be_made_of_what_is_not_there, set_up_short, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
