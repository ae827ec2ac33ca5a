/*
 * BACKUP, BACKUP_READ, BACKUP_END: another metadata server can start with the files that a client copied from a running
 * one.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/support/clients_rig.h"

#include "core/base/mem.h"
#include "core/meta/admin/restart.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/settings.h"

static struct clients_rig r;
static dfs_conn ann;   /* puts files */
static dfs_conn admin; /* takes backups */

/* The files of a backup, as its client has them. */
static struct {
    struct dfs_id operation;
    uint64_t position;
    uint64_t taken_ms;
    unsigned count;
    struct {
        char name[DFS_FILE_NAME_BYTES_MAX];
        uint64_t size_bytes;
        uint8_t *bytes;
    } files[4];
} backup;

static int set_up(void **state)
{
    (void)state;
    crig_init(&r);
    r.n.config.checkpoint_every_bytes = UINT64_C(1) << 40;
    crig_start(&r, 0);
    ann = crig_client(&r, 1, "rw:/");
    admin = crig_client(&r, 2, "a:/");
    return 0;
}

static void forget(void)
{
    for (unsigned i = 0; i < backup.count; i++)
        dfs_free(backup.files[i].bytes);
    memset(&backup, 0, sizeof backup);
}

static int tear_down(void **state)
{
    (void)state;
    forget();
    crig_close(&r);
    return 0;
}

static enum dfs_status begin(dfs_conn conn, uint8_t operation)
{
    const struct dfs_m_backup ask = {.operation = {{operation}}};
    const struct fake_message answer = crig_ask(&r, conn, DFS_MSG_BACKUP, &ask);
    const struct dfs_m_backup_files *files = &answer.body->backup_files;

    if (answer.number != DFS_MSG_BACKUP_FILES)
        return r.status;
    forget();
    assert_true(dfs_id_equal(&files->operation, &ask.operation));
    assert_in_range(files->files_count, 1, 4);
    backup.operation = files->operation;
    backup.position = files->position;
    backup.taken_ms = files->taken_ms;
    backup.count = files->files_count;
    for (unsigned i = 0; i < backup.count; i++) {
        memcpy(backup.files[i].name, files->files[i].name.at, files->files[i].name.count);
        backup.files[i].size_bytes = files->files[i].size_bytes;
    }
    return DFS_OK;
}

/* Copies one page into its file. Returns its length; 0: refused, r.status has the reason. */
static uint32_t read_page(unsigned file, uint64_t offset)
{
    const struct dfs_m_backup_read ask = {
        .operation = backup.operation, .name = dfs_text_of(backup.files[file].name), .offset = offset};
    const struct fake_message answer = crig_ask(&r, admin, DFS_MSG_BACKUP_READ, &ask);
    const struct dfs_m_backup_data *page = &answer.body->backup_data;

    if (answer.number != DFS_MSG_BACKUP_DATA)
        return 0;
    assert_int_equal(page->offset, offset);
    assert_int_equal(page->bytes_count, (page->count + 7) / 8);
    for (uint32_t i = 0; i < page->count; i++)
        backup.files[file].bytes[offset + i] = (uint8_t)(page->bytes[i / 8].value >> (56 - i % 8 * 8));
    return page->count;
}

static void read_all(void)
{
    for (unsigned i = 0; i < backup.count; i++) {
        backup.files[i].bytes = dfs_alloc(backup.files[i].size_bytes + 1);
        for (uint64_t offset = 0; offset < backup.files[i].size_bytes;) {
            const uint32_t count = read_page(i, offset);

            assert_in_range(count, 1, DFS_BACKUP_PAGE_BYTES);
            offset += count;
        }
    }
}

static enum dfs_status end(bool done)
{
    const struct dfs_m_backup_end message = {
        .operation = backup.operation, .done = done, .position = backup.position, .taken_ms = backup.taken_ms};

    (void)crig_ask(&r, admin, DFS_MSG_BACKUP_END, &message);
    return r.status;
}

/* Starts a new host with only the backup and the note of the restore. */
static void restore(const char *note)
{
    fake_disk_vanish(&r.n.f);
    for (unsigned i = 0; i < backup.count; i++)
        fake_disk_put(&r.n.f, backup.files[i].name, backup.files[i].bytes, backup.files[i].size_bytes);
    fake_disk_put(&r.n.f, note, "", 0);
}

static void fill(unsigned count, const char *prefix)
{
    for (unsigned i = 0; i < count; i++) {
        char path[96];

        (void)snprintf(path, sizeof path, "%s/a-path-that-is-as-long-as-many-are/%04u", prefix, i);
        assert_int_equal(crig_put(&r, ann, path, 0), DFS_OK);
    }
}

static void checkpoint(void)
{
    fake_command(&r.n.f, 7, DFS_META_CHECKPOINT, NULL);
    fake_disk_run(&r.n.f);
}

static void a_backup_taken_under_load_starts_another_metadata(void **state)
{
    (void)state;
    fill(1100, "before");
    assert_int_equal(begin(admin, 1), DFS_OK);
    fill(3, "after");
    /* The files of the backup stay, whatever the number of new checkpoints. */
    for (unsigned i = 0; i < 4; i++) {
        fill(1, "later");
        checkpoint();
    }
    read_all();
    assert_true(backup.files[0].size_bytes > 2 * DFS_BACKUP_PAGE_BYTES);
    assert_int_equal(end(true), DFS_OK);
    checkpoint();
    assert_null(fake_disk_file(&r.n.f, backup.files[0].name));
    assert_null(fake_disk_file(&r.n.f, backup.files[1].name));

    restore("restored");
    crig_restart(&r, 0);
    ann = crig_client(&r, 1, "rw:/");
    assert_true(r.n.meta->restored);
    assert_null(fake_disk_file(&r.n.f, "restored")); /* for the first start only */
    assert_int_equal(r.n.meta->ns->versions.count, 1100);
    assert_true(crig_version(&r, ann, "before/a-path-that-is-as-long-as-many-are/1099") != 0);
    assert_int_equal(crig_version(&r, ann, "after/a-path-that-is-as-long-as-many-are/0000"), 0);
    fill(1, "new");
}

/* Files with 1100 paths make a checkpoint of two pieces. Between them a file is removed; that change is in the journal
 * after the checkpoint. */
static void a_backup_has_all_that_was_synced_when_it_began(void **state)
{
    const struct dfs_m_backup ask = {.operation = {{1}}};
    const struct dfs_m_remove remove = {.operation = crig_operation(&r),
                                        .path = dfs_text_of("before/a-path-that-is-as-long-as-many-are/0000")};

    (void)state;
    fill(1100, "before");
    crig_send(&r, admin, DFS_MSG_BACKUP, &ask);
    while (fake_disk_count(&r.n.f, "checkpoint-") == 0)
        assert_true(fake_disk_one(&r.n.f));
    crig_send(&r, ann, DFS_MSG_REMOVE, &remove);
    fake_disk_run(&r.n.f);
    assert_int_equal(crig_answer(&r, admin).number, DFS_MSG_BACKUP_FILES);
    assert_int_equal(crig_answer(&r, ann).number, DFS_MSG_CHANGED);
    assert_int_equal(begin(admin, 1), DFS_OK); /* a repeated request gives the same backup */
    assert_true(backup.files[1].size_bytes > 0);
    read_all();
    assert_int_equal(end(true), DFS_OK);
    restore("restored");
    crig_restart(&r, 0);
    assert_int_equal(r.n.meta->ns->versions.count, 1100);
    assert_int_equal(r.n.meta->ns->trash.count, 1);
}

/* A change is being written while the checkpoint gets its name. A power cut could still undo the change. */
static void a_backup_has_nothing_that_is_not_synced(void **state)
{
    const struct dfs_m_backup ask = {.operation = {{1}}};
    const struct dfs_m_remove remove = {.operation = crig_operation(&r),
                                        .path = dfs_text_of("before/a-path-that-is-as-long-as-many-are/0000")};
    struct fake_message answer;

    (void)state;
    fill(1, "before");
    crig_send(&r, admin, DFS_MSG_BACKUP, &ask);
    while (fake_disk_file(&r.n.f, "checkpoint-0000000001") == NULL)
        assert_true(fake_disk_one(&r.n.f));
    crig_send(&r, ann, DFS_MSG_REMOVE, &remove);
    do
        assert_true(fake_disk_one(&r.n.f));
    while (!meta_journal_is_synced(r.n.meta->journal) && fake_traces(&r.n.f, DFS_TRACE_CHECKPOINT) == 0);
    assert_false(meta_journal_is_synced(r.n.meta->journal));
    fake_disk_run(&r.n.f);
    answer = crig_answer(&r, admin);
    assert_int_equal(answer.number, DFS_MSG_BACKUP_FILES);
    assert_int_equal(answer.body->backup_files.files[1].size_bytes, 0);
}

/* After a restore, metadata uses no incarnation again that it gave after the backup. */
static void incarnations_go_on_after_a_restore(void **state)
{
    uint64_t newest = 0;

    (void)state;
    crig_restart(&r, 3);
    admin = crig_client(&r, 2, "a:/");
    assert_int_equal(begin(admin, 1), DFS_OK);
    read_all();
    for (unsigned i = 0; i < 3; i++)
        crig_restart(&r, 3);
    for (unsigned n = 0; n < 3; n++)
        newest = r.n.nodes[n].incarnation > newest ? r.n.nodes[n].incarnation : newest;
    restore("restored");
    crig_restart(&r, 3);
    for (unsigned n = 0; n < 3; n++)
        assert_true(r.n.nodes[n].incarnation > newest);
    newest = r.n.meta->nodes->incarnation;
    crig_restart(&r, 1); /* nor later */
    assert_true(r.n.nodes[0].incarnation > newest);
}

static void take_metadata_backup(uint8_t operation)
{
    forget();
    assert_int_equal(begin(admin, operation), DFS_OK);
    assert_int_equal(end(true), DFS_OK);
}

/* The record says what the trash keeps, and whether BACKUP_INCOMPLETE fails. */
static void a_metadata_backup_does_not_replace_a_nightly_archive(void **state)
{
    struct meta_r_backup *newest = &r.n.meta->records->backup;

    (void)state;
    *newest = (struct meta_r_backup){.wall_ms = 1, .sequence = 1, .host = {{7}}, .is_incomplete = true};
    (void)snprintf(r.n.meta->settings->backup_recipient, sizeof r.n.meta->settings->backup_recipient, "key");
    take_metadata_backup(1);
    assert_int_equal(newest->wall_ms, 1);
    assert_true(newest->is_incomplete);

    r.n.meta->settings->backup_recipient[0] = '\0';
    take_metadata_backup(2);
    assert_int_equal(newest->wall_ms, backup.taken_ms);
    assert_false(newest->is_incomplete);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_backup_taken_under_load_starts_another_metadata, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_backup_has_all_that_was_synced_when_it_began, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_backup_has_nothing_that_is_not_synced, set_up, tear_down),
        cmocka_unit_test_setup_teardown(incarnations_go_on_after_a_restore, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_metadata_backup_does_not_replace_a_nightly_archive, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
