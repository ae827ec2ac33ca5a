/* Uploads that go on after a restart of metadata, because their clients cannot read the source again. */
#include "tests/support/clients_test.h"

#include "core/meta/copies/copymap.h"
#include "core/meta/copies/deletion.h"
#include "core/meta/failover/rehearsal.h"

#include <string.h>

#define SIZE 1000000 /* four blocks */

static int set_up_keeping(void **state)
{
    (void)state;
    crig_init(&r);
    r.n.config.lost_keep_ns = 3600 * DFS_SECONDS;
    crig_start(&r, 4);
    ann = crig_client(&r, 1, "rw:/");
    return 0;
}

/* Stores the first three of four blocks. Then metadata is restarted, and the client has a new connection. */
static struct crig_upload store_some(void)
{
    const struct dfs_m_put_open open = crig_open_message(&r, "a", SIZE);
    struct crig_upload upload;

    assert_int_equal(crig_open(&r, ann, &open), DFS_OK);
    assert_int_equal(r.upload.blocks, 4);
    for (uint32_t i = 0; i < 3; i++)
        crig_store(&r, i, SIZE / 4, 0);
    upload = r.upload;
    crig_restart(&r, 4);
    ann = crig_client(&r, 1, "rw:/");
    return upload;
}

/* Asks metadata to go on with `upload`, all blocks of which were placed before. */
static enum dfs_status resume(const struct crig_upload *upload)
{
    const struct dfs_m_put_open open = {.is_extended = true,
                                        .operation = crig_operation(&r),
                                        .path = dfs_text_of("a"),
                                        .size_bytes = SIZE,
                                        .file = upload->file,
                                        .placed = upload->blocks};
    const enum dfs_status status = crig_open_2(&r, ann, &open);
    const uint64_t epoch = r.upload.epoch;

    if (status != DFS_OK)
        return status;
    assert_memory_equal(&r.upload.file, &upload->file, sizeof upload->file);
    assert_int_equal(r.upload.blocks, upload->blocks);
    r.upload = *upload;
    r.upload.epoch = epoch;
    return DFS_OK;
}

static uint32_t copies_of(uint32_t index)
{
    const struct dfs_block_id id = {
        .file = r.upload.file, .index = index, .generation = r.upload.grants[index].block.generation};
    const meta_block_no block = meta_block_find(r.n.meta, &id);

    return block == 0 ? 0 : meta_blockmap_block(r.n.meta->map, block)->copies_count;
}

static void an_upload_goes_on_after_a_restart(void **state)
{
    const struct crig_upload upload = store_some();

    (void)state;
    assert_int_equal(resume(&upload), DFS_OK);
    assert_int_equal(crig_place(&r, ann, 3, 1, 1, NULL, 0), DFS_BAD_REQUEST); /* data servers may have it as that */
    assert_int_equal(crig_place(&r, ann, 3, 1, 2, NULL, 0), DFS_OK);
    crig_store(&r, 3, SIZE / 4, 0);
    assert_int_equal(crig_commit(&r, ann, NULL), DFS_OK);
    for (uint32_t i = 0; i < 4; i++)
        assert_int_equal(copies_of(i), 3);
    for (unsigned n = 0; n < 4; n++) { /* they are no longer counted as blocks without a file */
        const struct meta_node_lost *lost = meta_node_at(r.n.meta, (uint16_t)n)->lost;

        for (uint32_t i = 0; i < lost->count; i++)
            assert_int_equal(lost->groups[i].blocks, 0);
    }
    nrig_assert_quiet(&r.n);
}

/* The previous leader had begun to repair a block when its commit was lost. */
static void an_extra_replica_is_not_forgotten(void **state)
{
    const struct crig_upload upload = store_some();
    struct nrig_block extra = {.length_bytes = 0};
    unsigned lacking = 0;

    (void)state;
    for (unsigned n = 0; n < 4; n++) {
        bool has_it = false;

        for (uint32_t i = 0; i < r.n.nodes[n].blocks_count; i++) {
            if (r.n.nodes[n].blocks[i].block.index == 0) {
                extra = r.n.nodes[n].blocks[i];
                has_it = true;
            }
        }
        lacking = has_it ? lacking : n;
    }
    nrig_put(&r.n, lacking, &extra, true);
    nrig_live(&r.n, DFS_SECONDS);
    assert_int_equal(resume(&upload), DFS_OK);
    assert_int_equal(crig_place(&r, ann, 3, 1, 2, NULL, 0), DFS_OK);
    crig_store(&r, 3, SIZE / 4, 0);
    assert_int_equal(crig_commit(&r, ann, NULL), DFS_OK);
    nrig_live(&r.n, 30 * DFS_SECONDS);
    assert_int_equal(r.n.nodes[0].blocks_count + r.n.nodes[1].blocks_count + r.n.nodes[2].blocks_count +
                         r.n.nodes[3].blocks_count,
                     4 * 3);
}

/* The receipts are genuine, but the data servers no longer have the blocks. */
static void blocks_that_are_gone_do_not_count(void **state)
{
    const struct crig_upload upload = store_some();

    (void)state;
    for (unsigned n = 0; n < 4; n++) {
        for (uint32_t i = r.n.nodes[n].blocks_count; i-- > 0;) {
            if (r.n.nodes[n].blocks[i].block.index == 1)
                nrig_take(&r.n, n, i, true);
        }
    }
    nrig_live(&r.n, DFS_SECONDS);
    assert_int_equal(resume(&upload), DFS_OK);
    assert_int_equal(crig_place(&r, ann, 3, 1, 2, NULL, 0), DFS_OK);
    crig_store(&r, 3, SIZE / 4, 0);
    assert_int_equal(crig_commit(&r, ann, NULL), DFS_BLOCK_LOST);
    assert_int_equal(crig_version(&r, ann, "a"), 0);
}

static void only_an_upload_of_an_earlier_epoch_can_go_on(void **state)
{
    struct crig_upload upload;

    (void)state;
    assert_int_equal(crig_put(&r, ann, "a", SIZE), DFS_OK);
    upload = r.upload;
    crig_restart(&r, 4);
    ann = crig_client(&r, 1, "rw:/");
    assert_int_equal(resume(&upload), DFS_UPLOAD_LOST); /* it is a file */
    assert_int_equal(crig_remove(&r, ann, "a", 0), DFS_OK);
    assert_int_equal(resume(&upload), DFS_UPLOAD_LOST);
    memset(&upload.file, 7, sizeof upload.file); /* nobody has drawn this id */
    assert_int_equal(resume(&upload), DFS_UPLOAD_LOST);
}

static void a_client_has_two_leases_to_come_back(void **state)
{
    struct crig_upload upload = store_some();

    (void)state;
    r.n.meta->rehearsal->aim_at = r.n.meta->rehearsal->due = DFS_NEVER; /* the fixture has too few connections */
    nrig_live(&r.n, 2 * r.n.config.upload_lease_ns + DFS_SECONDS);
    ann = crig_client(&r, 1, "rw:/");
    assert_int_equal(resume(&upload), DFS_UPLOAD_LOST);
}

/* Its client may not have heard that it is stored, and asks again. */
static void a_stored_upload_is_not_refused_because_of_itself(void **state)
{
    const struct crig_upload upload = store_some();
    const struct dfs_m_put_open again = {.is_extended = true,
                                         .operation = crig_operation(&r),
                                         .path = dfs_text_of("a"),
                                         .size_bytes = SIZE,
                                         .precondition = DFS_IF_ABSENT,
                                         .file = upload.file,
                                         .placed = upload.blocks};

    (void)state;
    assert_int_equal(resume(&upload), DFS_OK);
    assert_int_equal(crig_place(&r, ann, 3, 1, 2, NULL, 0), DFS_OK);
    crig_store(&r, 3, SIZE / 4, 0);
    assert_int_equal(crig_commit(&r, ann, NULL), DFS_OK);
    assert_int_equal(crig_open_2(&r, ann, &again), DFS_UPLOAD_LOST);
}

static void abort_upload(const struct crig_upload *upload)
{
    const struct dfs_m_put_abort abort = {.file = upload->file, .epoch = upload->epoch};

    (void)crig_ask(&r, ann, DFS_MSG_PUT_ABORT, &abort);
    assert_int_equal(r.status, DFS_OK);
}

/* A request to go on with it may have been on its way for long. */
static void an_upload_that_was_given_up_does_not_go_on(void **state)
{
    const struct crig_upload upload = store_some();

    (void)state;
    assert_int_equal(resume(&upload), DFS_OK);
    abort_upload(&upload);
    assert_int_equal(resume(&upload), DFS_UPLOAD_LOST);
}

static void an_upload_may_be_given_up_before_it_goes_on(void **state)
{
    const struct crig_upload upload = store_some();

    (void)state;
    abort_upload(&upload);
    assert_int_equal(resume(&upload), DFS_UPLOAD_LOST);
}

/* The client says up to which block the upload was placed, and a receipt may name the last of them. */
static void a_commit_is_refused_when_its_receipts_need_too_much_memory(void **state)
{
    const struct crig_upload upload = store_some();

    (void)state;
    assert_int_equal(resume(&upload), DFS_OK);
    r.n.meta->uploads->copies_count += META_UPLOADS_COPIES_MAX;
    assert_int_equal(crig_commit(&r, ann, NULL), DFS_UNAVAILABLE);
    assert_int_equal(meta_uploads_find(r.n.meta->uploads, &upload.file)->placed_room, 0);
    r.n.meta->uploads->copies_count -= META_UPLOADS_COPIES_MAX;
    assert_int_equal(crig_place(&r, ann, 3, 1, 2, NULL, 0), DFS_OK);
    crig_store(&r, 3, SIZE / 4, 0);
    assert_int_equal(crig_commit(&r, ann, NULL), DFS_OK);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_upload_goes_on_after_a_restart, set_up_keeping, tear_down),
        cmocka_unit_test_setup_teardown(an_extra_replica_is_not_forgotten, set_up_keeping, tear_down),
        cmocka_unit_test_setup_teardown(blocks_that_are_gone_do_not_count, set_up_keeping, tear_down),
        cmocka_unit_test_setup_teardown(only_an_upload_of_an_earlier_epoch_can_go_on, set_up_keeping, tear_down),
        cmocka_unit_test_setup_teardown(a_client_has_two_leases_to_come_back, set_up_keeping, tear_down),
        cmocka_unit_test_setup_teardown(a_stored_upload_is_not_refused_because_of_itself, set_up_keeping, tear_down),
        cmocka_unit_test_setup_teardown(an_upload_that_was_given_up_does_not_go_on, set_up_keeping, tear_down),
        cmocka_unit_test_setup_teardown(an_upload_may_be_given_up_before_it_goes_on, set_up_keeping, tear_down),
        cmocka_unit_test_setup_teardown(a_commit_is_refused_when_its_receipts_need_too_much_memory, set_up_keeping,
                                        tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
