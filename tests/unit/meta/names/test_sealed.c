/* Sealed files: who gets which key, and what metadata does when it lacks the secret behind them. */
#include "tests/support/clients_test.h"

#include "core/base/crc32c.h"
#include "core/base/seal.h"
#include "core/meta/persist/checkpoint.h"

#include <stdio.h>
#include <string.h>

#define BLOCK_BYTES 250000 /* of a file of 1,000,000 bytes */

static struct dfs_m_put_plan plan; /* of the newest upload; its grants are in r.upload */

static void give_secret(uint32_t number)
{
    struct dfs_data_secret *secret = &r.n.config.data_secrets[r.n.config.data_secrets_count++];

    secret->number = number;
    memset(&secret->key, (int)(0x30 + number), sizeof secret->key);
}

static int set_up_sealed(void **state)
{
    (void)state;
    crig_init(&r);
    r.n.config.seals = true;
    give_secret(1);
    crig_start(&r, 4);
    ann = crig_client(&r, 1, "rw:/");
    return 0;
}

/* Opens an upload, and takes the key. */
static void open_sealed(const struct dfs_m_put_open *open)
{
    const struct fake_message in = crig_ask(&r, ann, DFS_MSG_PUT_OPEN, open);

    assert_int_equal(in.type, DFS_TYPE_PUT_PLAN_2);
    plan = in.body->put_plan;
    assert_int_equal(crig_open_2(&r, ann, open), DFS_OK); /* the same operation again: the same plan */
}

/* Data servers get more bytes than the file has. */
static void store_sealed(uint32_t index, uint32_t bytes)
{
    crig_store(&r, index, dfs_seal_bytes(bytes), 0);
    r.upload.lengths[index] = bytes;
}

static void put_sealed(const char *path)
{
    const struct dfs_m_put_open open = {
        .is_extended = true, .operation = crig_operation(&r), .path = dfs_text_of(path), .size_bytes = 4 * BLOCK_BYTES};

    open_sealed(&open);
    assert_int_equal(r.upload.blocks, 4);
    for (uint32_t i = 0; i < 4; i++)
        store_sealed(i, BLOCK_BYTES);
    assert_int_equal(crig_commit(&r, ann, NULL), DFS_OK);
}

static struct dfs_m_get_plan get(const char *path)
{
    const struct dfs_m_get_open open = {.is_extended = true, .path = dfs_text_of(path)};
    const struct fake_message in = crig_ask(&r, ann, DFS_MSG_GET_OPEN, &open);

    assert_int_equal(in.type, DFS_TYPE_GET_PLAN_2);
    return in.body->get_plan;
}

/* The key of a block as the writer of the newest upload derives it. */
static struct dfs_key writers_key(uint32_t index)
{
    struct dfs_key file_key;
    struct dfs_key key;

    memcpy(file_key.bytes, plan.key, sizeof file_key.bytes);
    dfs_seal_block_key(&file_key, index, &key);
    return key;
}

static void readers_get_the_keys_of_the_writer(void **state)
{
    struct dfs_m_get_plan read;

    (void)state;
    put_sealed("a/one");
    read = get("a/one");
    assert_int_equal(read.size_bytes, 4 * BLOCK_BYTES);
    assert_int_equal(read.seals_count, 4);
    for (uint32_t i = 0; i < 4; i++) {
        const struct dfs_key key = writers_key(i);

        assert_int_equal(read.plan[i].length_bytes, BLOCK_BYTES);
        assert_int_equal(read.plan[i].grant.length_max_bytes, dfs_seal_bytes(BLOCK_BYTES));
        assert_memory_equal(read.seals[i].key, key.bytes, sizeof key.bytes);
    }
}

static void an_excerpt_has_the_keys_of_its_blocks_only(void **state)
{
    struct dfs_w_run runs[] = {{.version = 1, .first = 2, .count = 1}};
    const struct dfs_key key = (put_sealed("a/one"), writers_key(2));
    const struct dfs_m_put_open open = {.is_extended = true,
                                        .operation = crig_operation(&r),
                                        .path = dfs_text_of("b/part"),
                                        .block_size_bytes = BLOCK_BYTES,
                                        .composed = 1};
    struct dfs_m_get_plan read;

    (void)state;
    assert_int_equal(crig_open_2(&r, ann, &open), DFS_OK);
    const struct dfs_m_put_commit commit = {.is_extended = true,
                                            .file = r.upload.file,
                                            .epoch = r.upload.epoch,
                                            .last = 1,
                                            .size_bytes = BLOCK_BYTES,
                                            .blocks = 1,
                                            .digest = 0x1002,
                                            .from = dfs_text_of("a/one"),
                                            .runs = runs,
                                            .runs_count = 1};

    (void)crig_ask(&r, ann, DFS_MSG_PUT_COMMIT, &commit);
    assert_int_equal(r.status, DFS_OK);
    read = get("b/part");
    assert_int_equal(read.seals_count, 1);
    assert_memory_equal(read.seals[0].key, key.bytes, sizeof key.bytes);
}

static void files_keep_their_secret_when_a_new_one_begins(void **state)
{
    struct dfs_key key;

    (void)state;
    put_sealed("a/one");
    key = writers_key(0);
    assert_int_equal(plan.secret & DFS_DATA_SECRET_MAX, 1);
    give_secret(2);
    crig_restart(&r, 4);
    ann = crig_client(&r, 1, "rw:/");
    assert_memory_equal(get("a/one").seals[0].key, key.bytes, sizeof key.bytes);
    put_sealed("a/two");
    assert_int_equal(plan.secret & DFS_DATA_SECRET_MAX, 2);
    r.n.config.seals = false; /* files stay what they are */
    crig_restart(&r, 4);
    ann = crig_client(&r, 1, "rw:/");
    assert_memory_equal(get("a/one").seals[0].key, key.bytes, sizeof key.bytes);
    assert_int_equal(crig_put(&r, ann, "a/three", 1000), DFS_OK);
    assert_int_equal(get("a/three").seals_count, 0);
}

/* A reader tells that the first copy in its plan does not open, and the data server finds its checksums right. Returns the server. */
static struct dfs_id first_copy_stays_closed(const char *path)
{
    const struct dfs_w_grant grant = get(path).plan[0].grant;
    const struct dfs_m_block_bad report = {.is_extended = true,
                                           .block = grant.block,
                                           .node = grant.replicas[0].node,
                                           .status = DFS_BLOCK_CORRUPT,
                                           .stays_closed = 1};

    (void)crig_ask(&r, ann, DFS_MSG_BLOCK_BAD, &report);
    nrig_live(&r.n, 2 * NRIG_INTERVAL);
    assert_int_equal(r.n.nodes[crig_node_of(&r, &report.node)].verifies, 1);
    return report.node;
}

static enum dfs_status fsck_status(void)
{
    const struct dfs_m_fsck fsck = {.prefix = dfs_text_of("a")};
    const struct dfs_m_fsck_page *page = &crig_ask(&r, ann, DFS_MSG_FSCK, &fsck).body->fsck_page;

    return page->paths_count == 0 ? DFS_OK : (enum dfs_status)page->paths[0].status;
}

static void a_copy_that_does_not_open_is_read_last_and_stays(void **state)
{
    (void)state;
    put_sealed("a/one");
    assert_int_equal(fsck_status(), DFS_OK);
    const struct dfs_id closed = first_copy_stays_closed("a/one");

    assert_true(dfs_id_equal(&get("a/one").plan[0].grant.replicas[2].node, &closed));
    assert_int_equal(fsck_status(), DFS_BLOCK_CORRUPT);
    (void)first_copy_stays_closed("a/one");
    (void)first_copy_stays_closed("a/one");
    assert_int_equal(fsck_status(), DFS_BLOCK_LOST); /* the writer is to blame */
    assert_int_equal(get("a/one").plan[0].grant.replicas_count, 3);
}

static dfs_time_ns step(void *machine, const struct dfs_event *event)
{
    return dfs_meta_step(machine, event);
}

/* Starts metadata, which fails. Returns what it says. */
static const char *fails_to_start(void)
{
    const char *words = NULL;

    dfs_meta_free(r.n.meta);
    fake_disk_crash(&r.n.f);
    fake_forget(&r.n.f);
    r.n.meta = dfs_meta_new(&r.n.config, &r.n.f.env);
    fake_attach(&r.n.f, r.n.meta, step);
    fake_start(&r.n.f);
    assert_int_equal(dfs_meta_failure(r.n.meta, &words), DFS_BAD_CONFIG);
    return words;
}

/* Nor with another one of the same number, which would open nothing. */
static void metadata_does_not_serve_without_a_secret_that_files_need(void **state)
{
    (void)state;
    put_sealed("a/one");
    r.n.config.data_secrets_count = 0;
    assert_non_null(strstr(fails_to_start(), "data secret 1"));
    give_secret(1);
    r.n.config.data_secrets[0].key.bytes[0] ^= 1;
    assert_non_null(strstr(fails_to_start(), "different data secret 1"));
    r.n.config.data_secrets[0].key.bytes[0] ^= 1;
    crig_restart(&r, 4);
    ann = crig_client(&r, 1, "rw:/");
    assert_int_equal(get("a/one").seals_count, 4);
}

static void a_length_that_no_sealed_block_has_is_refused(void **state)
{
    const struct dfs_m_put_open open = {.is_extended = true,
                                        .operation = crig_operation(&r),
                                        .path = dfs_text_of("a/one"),
                                        .size_bytes = DFS_SIZE_UNKNOWN};

    (void)state;
    open_sealed(&open);
    r.upload.blocks = 1;
    assert_int_equal(crig_place(&r, ann, 0, 1, 1, NULL, 0), DFS_OK);
    crig_store(&r, 0, DFS_SEAL_EXTRA_BYTES, 0);
    r.upload.lengths[0] = 0;
    assert_int_equal(crig_commit(&r, ann, NULL), DFS_BAD_REQUEST);
}

/* Begins an upload and restarts the metadata server. Returns the request with which the client resumes it. */
static struct dfs_m_put_open interrupted_upload(void)
{
    struct dfs_m_put_open open = {.is_extended = true,
                                  .operation = crig_operation(&r),
                                  .path = dfs_text_of("a/one"),
                                  .size_bytes = 4 * BLOCK_BYTES};

    r.n.config.lost_keep_ns = 3600 * DFS_SECONDS;
    open_sealed(&open);
    open.file = plan.file;
    open.secret = plan.secret;
    crig_restart(&r, 4);
    ann = crig_client(&r, 1, "rw:/");
    return open;
}

static void assert_gets_no_key(dfs_conn conn, const struct dfs_m_put_open *open)
{
    assert_int_equal(crig_ask(&r, conn, DFS_MSG_PUT_OPEN, open).type, DFS_TYPE_STATUS);
    assert_int_equal(r.status, DFS_UPLOAD_LOST);
    assert_null(meta_uploads_find(r.n.meta->uploads, &open->file));
}

static void only_the_account_that_began_an_upload_resumes_it(void **state)
{
    const struct dfs_m_put_open open = interrupted_upload();
    const struct dfs_m_put_plan first = plan;
    struct dfs_m_put_open other = open;

    (void)state;
    assert_gets_no_key(crig_client(&r, 2, "rw:/"), &open);
    other.operation = crig_operation(&r);
    assert_gets_no_key(ann, &other);
    open_sealed(&open); /* the refusals have not ended it */
    assert_memory_equal(plan.key, first.key, sizeof plan.key);
}

/* "UNSEALED BLOCKS: SECRET... lost SECRET..." */
static const char *sealing_of(const char *path)
{
    const struct dfs_m_properties ask = {.path = dfs_text_of(path)};
    const struct dfs_m_properties_done *done = &crig_ask(&r, ann, DFS_MSG_PROPERTIES, &ask).body->properties_done;
    static char text[64];
    int at = snprintf(text, sizeof text, "%u:", done->unsealed_blocks);

    assert_true(done->has_sealing);
    for (uint32_t i = 0; i < done->secrets_count; i++)
        at += snprintf(text + at, sizeof text - (size_t)at, " %u", done->secrets[i].value);
    for (uint32_t i = 0; i < done->lost_secrets_count; i++)
        at += snprintf(text + at, sizeof text - (size_t)at, " lost %u", done->lost_secrets[i].value);
    return text;
}

/* a/mixed has one block of each of three versions: unsealed, under secret 1, and under secret 2. */
static void put_mixed(void)
{
    struct dfs_w_run runs[] = {{.version = 1, .count = 1}, {.version = 2, .count = 1}, {.version = 3, .count = 1}};
    const struct dfs_m_put_open open = {.is_extended = true,
                                        .operation = crig_operation(&r),
                                        .path = dfs_text_of("a/mixed"),
                                        .block_size_bytes = BLOCK_BYTES,
                                        .composed = 1};
    struct dfs_m_put_commit commit = {
        .is_extended = true, .last = 1, .size_bytes = 3 * BLOCK_BYTES, .blocks = 3, .runs = runs, .runs_count = 3};

    r.n.meta->config.seals = false;
    assert_int_equal(crig_put(&r, ann, "a/mixed", 4 * BLOCK_BYTES), DFS_OK);
    r.n.meta->config.seals = true;
    assert_string_equal(sealing_of("a/mixed"), "4:");
    put_sealed("a/mixed");
    assert_string_equal(sealing_of("a/mixed"), "0: 1");
    give_secret(2);
    crig_restart(&r, 4);
    ann = crig_client(&r, 1, "rw:/");
    put_sealed("a/mixed");
    assert_int_equal(crig_open_2(&r, ann, &open), DFS_OK);
    commit.file = r.upload.file;
    commit.epoch = r.upload.epoch;
    for (uint32_t i = 0; i < 3; i++)
        commit.digest = dfs_crc32c_combine(commit.digest, 0x1000, BLOCK_BYTES);
    (void)crig_ask(&r, ann, DFS_MSG_PUT_COMMIT, &commit);
    assert_int_equal(r.status, DFS_OK);
}

static void a_composed_version_reports_all_of_its_secrets(void **state)
{
    (void)state;
    put_mixed();
    assert_string_equal(sealing_of("a/mixed"), "1: 1 2");
}

static void a_lost_secret_locks_only_its_own_files(void **state)
{
    const struct dfs_m_get_open open = {.is_extended = true, .path = dfs_text_of("a/mixed")};
    const struct dfs_data_secret first = r.n.config.data_secrets[0];

    (void)state;
    put_mixed();
    put_sealed("b/two");
    r.n.config.data_secrets[0] = r.n.config.data_secrets[--r.n.config.data_secrets_count];
    assert_non_null(strstr(fails_to_start(), "dfs cluster secret --lost 1"));
    r.n.config.lost_secrets[r.n.config.lost_secrets_count++].number = 1;
    crig_restart(&r, 4);
    ann = crig_client(&r, 1, "rw:/");
    assert_int_equal(get("b/two").seals_count, 4);
    (void)crig_ask(&r, ann, DFS_MSG_GET_OPEN, &open);
    assert_int_equal(r.status, DFS_DATA_LOST);
    assert_int_equal(fsck_status(), DFS_DATA_LOST);
    assert_string_equal(sealing_of("a/mixed"), "1: 1 2 lost 1");

    /* The secret is found again, after a checkpoint that was written without it. */
    meta_checkpoint_ask(r.n.meta);
    nrig_live(&r.n, 2 * NRIG_INTERVAL);
    r.n.config.lost_secrets_count = 0;
    r.n.config.data_secrets[r.n.config.data_secrets_count++] = first;
    crig_restart(&r, 4);
    ann = crig_client(&r, 1, "rw:/");
    assert_int_equal(get("a/mixed").seals_count, 3);
    assert_int_equal(fsck_status(), DFS_OK);
}

/* Tier: quick. */
int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up_sealed, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(readers_get_the_keys_of_the_writer),
        TEST(an_excerpt_has_the_keys_of_its_blocks_only),
        TEST(files_keep_their_secret_when_a_new_one_begins),
        TEST(a_copy_that_does_not_open_is_read_last_and_stays),
        TEST(metadata_does_not_serve_without_a_secret_that_files_need),
        TEST(a_length_that_no_sealed_block_has_is_refused),
        TEST(only_the_account_that_began_an_upload_resumes_it),
        TEST(a_composed_version_reports_all_of_its_secrets),
        TEST(a_lost_secret_locks_only_its_own_files),
    };
#undef TEST

    return cmocka_run_group_tests(tests, NULL, NULL);
}
