/* The replication of uploads that store bytes of an older version again. */
#include "tests/support/sessions_test.h"

#include "core/meta/state/uploads.h"

static uint32_t copies_for(const char *scope, uint8_t client)
{
    const struct fake_mount guest = mount_start(&r, client, scope);
    const struct dfs_m_put_open open = {.is_extended = true,
                                        .operation = crig_operation(&r),
                                        .path = {"other", 5},
                                        .size_bytes = 10,
                                        .rewrites = first};

    (void)crig_ask(&r, guest.conn, DFS_MSG_PUT_OPEN, &open);
    assert_ok(r.status);
    return meta_uploads_find_operation(r.n.meta->uploads, &open.operation)->file_copies;
}

static void a_version_outside_the_scope_counts_as_expired(void **state)
{
    const uint32_t copies = current("dir/file")->file.copies_wanted;

    (void)state;
    assert_true(copies > 1);
    r.n.meta->config.replication = 1;
    assert_int_equal(copies_for("rw:/other", 4), 1);
    assert_int_equal(copies_for("rw:/other r:/dir", 5), copies);
    assert_int_equal(copies_for("w:/", 6), copies);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test(a_version_outside_the_scope_counts_as_expired),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
