/* Directories and shared journals with which the metadata server must not start. */
#include "tests/support/nodes_test.h"

#include <string.h>

static struct dfs_log_op log_read;

static void on_log_submit(void *ctx, const struct dfs_log_op *op)
{
    (void)ctx;
    if (op->verb == DFS_LOG_READ)
        log_read = *op;
}

static const struct dfs_log_ops log_ops = {on_log_submit};

/* Starts a new process on the same disk, and returns its failure. */
static enum dfs_status boot(void)
{
    if (r.meta != NULL)
        dfs_meta_free(r.meta);
    fake_disk_crash(&r.f);
    r.meta = dfs_meta_new(&r.config, &r.f.env);
    fake_attach(&r.f, r.meta, nrig_step);
    fake_start(&r.f);
    return dfs_meta_failure(r.meta, NULL);
}

static void use_shared_journal(void)
{
    r.f.env.log = &log_ops;
    r.config.node.bytes[0] = 1;
    r.config.lead_timeout_ns = 2 * DFS_SECONDS;
}

static void keep_only_a_checkpoint(void)
{
    fake_command(&r.f, 7, DFS_META_CHECKPOINT, NULL);
    fake_disk_run(&r.f);
    assert_non_null(fake_disk_file(&r.f, "checkpoint-0000000001"));
    for (size_t i = 0; i < FAKE_FILES_MAX; i++) {
        if (strncmp(r.f.files[i].name, "journal-", 8) == 0)
            r.f.files[i].name[0] = 'x';
    }
}

static void a_damaged_checkpoint_without_a_journal_is_not_a_new_cluster(void **state)
{
    (void)state;
    nrig_start(&r);
    keep_only_a_checkpoint();
    fake_disk_file(&r.f, "checkpoint-0000000001")->bytes[70] ^= 1;
    assert_true(r.config.fresh_store);
    assert_int_equal(boot(), DFS_IO);
}

static void a_shared_journal_in_a_newer_format_is_refused(void **state)
{
    uint8_t term[DFS_LOG_RECORD_BYTES_MAX];
    struct dfs_wr w = dfs_wr_make(term, sizeof term);

    (void)state;
    use_shared_journal();
    assert_int_equal(boot(), DFS_OK);
    meta_record_encode(META_RECORD_TERM, &(struct meta_r_term){.epoch = 1, .timeout_ns = DFS_SECONDS}, &w);
    term[0] = 0xff; /* a record type that this version does not know */
    const struct dfs_log_done done = {
        .verb = DFS_LOG_READ, .token = log_read.token, .term = {.at = term, .count = dfs_wr_count(&w)}};

    fake_step(&r.f, &(struct dfs_event){.kind = DFS_EV_LOG, .log = done});
    assert_int_equal(dfs_meta_failure(r.meta, NULL), DFS_REFUSED);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_damaged_checkpoint_without_a_journal_is_not_a_new_cluster),
        TEST(a_shared_journal_in_a_newer_format_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
