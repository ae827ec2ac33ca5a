/*
 * sessions_test.h - the fixture of tests over sessions_rig: two mounts of different accounts, and a file of one block.
 *
 * Test programs include it once, instead of clients_test.h. Its client, ann, has no session.
 */
#ifndef DFS_TESTS_SUPPORT_SESSIONS_TEST_H
#define DFS_TESTS_SUPPORT_SESSIONS_TEST_H

#include "tests/support/clients_test.h"

#include "core/meta/persist/checkpoint.h"
#include "core/meta/sessions/session.h"
#include "tests/support/sessions_rig.h"

#define TIMEOUT_S ((unsigned)(DFS_SESSION_TIMEOUT_NS / DFS_SECONDS))

#define assert_status(call, wanted) assert_string_equal(dfs_status_name(call), dfs_status_name(wanted))
#define assert_ok(call) assert_status(call, DFS_OK)

#define SHARED(from, to) (&(struct dfs_w_range){DFS_LOCK_POSIX, DFS_LOCK_SHARED, from, to})
#define EXCLUSIVE(from, to) (&(struct dfs_w_range){DFS_LOCK_POSIX, DFS_LOCK_EXCLUSIVE, from, to})

static struct fake_mount one;
static struct fake_mount two;
static uint64_t entry;      /* of "dir/file" */
static struct dfs_id first; /* its first version */

/* These two look into the server, so they grant no lease and mark nothing as seen. */
static inline const struct meta_version *current(const char *path)
{
    return meta_namespace_current(r.n.meta->ns, path, strlen(path));
}

static inline bool is_kept(const struct dfs_id *file)
{
    const struct meta_version *version = meta_namespace_file(r.n.meta->ns, file);

    return version != NULL && version->path != 0;
}

static inline int set_up_mounts(void **state)
{
    (void)state;
    crig_init(&r);
    r.n.config.block_min_bytes = MOUNT_BLOCK_BYTES;
    crig_start(&r, 4);
    ann = crig_client(&r, 1, "rw:/");
    assert_ok(crig_make(&r, ann, "dir"));
    assert_ok(crig_put(&r, ann, "dir/file", MOUNT_BLOCK_BYTES));
    entry = current("dir/file")->entry;
    first = current("dir/file")->file.id;
    one = mount_start(&r, 2, "rw:/");
    two = mount_start(&r, 3, "rw:/");
    return 0;
}

/* The server restarts, from a new checkpoint or from its journal, and all reconnect. */
static inline void restart(bool from_checkpoint)
{
    if (from_checkpoint) {
        const uint64_t before = meta_checkpoint_batch(r.n.meta);

        meta_checkpoint_ask(r.n.meta);
        nrig_live(&r.n, DFS_SECONDS);
        assert_true(meta_checkpoint_batch(r.n.meta) > before);
    }
    crig_restart(&r, 4);
    ann = crig_client(&r, 1, "rw:/");
    mount_connect(&one);
    mount_connect(&two);
}

/* The public versions in the trash. */
static inline uint32_t trash_count(void)
{
    return crig_ask(&r, ann, DFS_MSG_TRASH, &(struct dfs_m_trash){.after = 0}).body->trash_page.versions_count;
}

#define test(name) cmocka_unit_test_setup_teardown(name, set_up_mounts, tear_down)

#endif
