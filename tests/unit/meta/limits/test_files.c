/* The file limits of docs/reference/limits.md. Texts that are too long cannot be encoded; see tests/real/limits.py. */
#include "tests/support/sessions_test.h"

#include "core/meta/state/uploads.h"
#include "core/meta/tree/exposure.h"
#include "tests/support/limits_test.h"

#define NAMES_MAX 66060288u

/* Returns how many paths the pages of a recursive LIST show. */
static unsigned listed_paths(const char *prefix)
{
    char after[DFS_PATH_BYTES_MAX];
    struct dfs_m_list ask = {.prefix = dfs_text_of(prefix), .recursive = 1, .limit = DFS_LIST_PAGE_MAX};
    unsigned count = 0;

    for (bool more = true; more;) {
        const struct dfs_m_list_page *page = &crig_ask(&r, ann, DFS_MSG_LIST, &ask).body->list_page;

        assert_ok(r.status);
        const struct dfs_text last = page->entries[page->entries_count - 1].path;

        count += page->entries_count;
        more = page->more != 0;
        ask.after = (struct dfs_text){memcpy(after, last.at, last.count), last.count};
    }
    return count;
}

static unsigned listed_links(const char *directory)
{
    char after[DFS_PATH_BYTES_MAX];
    struct dfs_m_read_folder ask = {.path = dfs_text_of(directory), .limit = DFS_LIST_PAGE_MAX};
    unsigned count = 0;

    for (bool more = true; more;) {
        const struct dfs_m_folder_page *page = &crig_ask(&r, one.conn, DFS_MSG_READ_FOLDER, &ask).body->folder_page;

        assert_ok(r.status);
        const struct dfs_w_item *last = &page->items[page->items_count - 1];

        assert_int_equal(last->target.count, DFS_TARGET_BYTES_MAX);
        count += page->items_count;
        more = page->more != 0;
        ask.after = (struct dfs_text){memcpy(after, last->name.at, last->name.count), last->name.count};
    }
    return count;
}

static unsigned listed_trash(void)
{
    struct dfs_m_trash ask = {.after = 0};
    unsigned count = 0;

    do {
        const struct dfs_m_trash_page *page = &crig_ask(&r, ann, DFS_MSG_TRASH, &ask).body->trash_page;

        assert_ok(r.status);
        count += page->versions_count;
        ask.after = page->next;
    } while (ask.after != 0);
    return count;
}

static void the_longest_paths_and_targets_fill_many_pages(void **state)
{
    char target[DFS_TARGET_BYTES_MAX + 1];

    (void)state;
    memcpy(target, long_text("", 0, DFS_TARGET_BYTES_MAX), sizeof target);
    assert_ok(crig_make(&r, ann, "links"));
    for (unsigned i = 0; i < 2200; i++) {
        assert_ok(crig_link(&r, ann, longest_path("links/", i), target));
        if (i % 2 == 0)
            assert_ok(crig_remove(&r, ann, longest_path("links/", i), 0));
    }
    for (unsigned i = 0; i < 2; i++) {
        restart(i == 1);
        assert_int_equal(listed_paths("links/"), 1100);
        assert_int_equal(listed_links("links"), 1100);
        assert_int_equal(listed_trash(), 1100);
        assert_true(crig_ask(&r, ann, DFS_MSG_FSCK, &(struct dfs_m_fsck){0}).body->fsck_page.more);
    }
    mount_live(&one, 3);
    assert_status(crig_rename(&r, ann, "links", "linked"), DFS_TOO_LARGE);
    assert_ok(crig_rename(&r, ann, "links", "other"));
}

static void a_move_out_of_sight_examines_only_so_many_names(void **state)
{
    const struct fake_mount guest = mount_start(&r, 4, "rw:/home w:/inbox");
    const struct dfs_m_link link = {
        .operation = crig_operation(&r), .path = dfs_text_of("dir/file"), .to_path = dfs_text_of("dir/link")};
    char path[32];

    (void)state;
    (void)crig_ask(&r, one.conn, DFS_MSG_LINK, &link);
    assert_ok(r.status);
    for (unsigned i = 0; i <= META_EXPOSURE_NAMES_MAX; i++) {
        (void)snprintf(path, sizeof path, "home/d/%u", i);
        assert_ok(crig_put(&r, ann, path, 0));
    }
    assert_ok(crig_make(&r, ann, "inbox"));
    assert_status(crig_rename(&r, guest.conn, "home/d", "inbox/d"), DFS_DENIED);
    assert_non_null(strstr(r.words, "in parts"));
    assert_ok(crig_rename(&r, guest.conn, path, "inbox/last"));
    mount_live(&one, 3);
    assert_ok(crig_rename(&r, guest.conn, "home/d", "inbox/d"));
}

static void a_move_out_of_sight_examines_a_linked_file_once(void **state)
{
    const struct fake_mount guest = mount_start(&r, 4, "rw:/home w:/inbox");
    char path[32];

    (void)state;
    assert_ok(crig_put(&r, ann, "home/d/first", 0));
    for (unsigned i = 0; i * i <= 2 * META_EXPOSURE_NAMES_MAX; i++) {
        (void)snprintf(path, sizeof path, "home/d/%u", i);
        (void)crig_ask(&r, one.conn, DFS_MSG_LINK,
                       &(struct dfs_m_link){.operation = crig_operation(&r),
                                            .path = dfs_text_of("home/d/first"),
                                            .to_path = dfs_text_of(path)});
        assert_ok(r.status);
    }
    assert_ok(crig_make(&r, ann, "inbox"));
    assert_ok(crig_rename(&r, guest.conn, "home/d", "inbox/d"));
}

static void the_deepest_path_is_stored_moved_and_removed(void **state)
{
    char paths[2][DFS_PATH_BYTES_MAX + 1] = {"", ""};

    (void)state;
    for (size_t i = 0; i < DFS_PATH_BYTES_MAX; i++) {
        paths[0][i] = i % 2 == 1 && i + 1 < DFS_PATH_BYTES_MAX ? '/' : 'a';
        paths[1][i] = paths[0][i] == '/' ? '/' : 'b';
    }
    assert_ok(crig_put(&r, ann, paths[0], 1000));
    assert_ok(crig_move(&r, ann, paths[0], paths[1], false));
    assert_ok(crig_remove(&r, ann, paths[1], 0));
    assert_ok(crig_restore(&r, ann, paths[1], 0));
    for (unsigned i = 0; i < 2; i++) {
        restart(i == 1);
        assert_string_equal(crig_list(&r, ann, "b/", "", true, 10), paths[1]);
    }
}

static enum dfs_status set_property(unsigned number, size_t name_bytes, size_t value_bytes)
{
    struct dfs_w_property property = {.name = dfs_text_of(long_text("", number, name_bytes))};
    const struct dfs_m_set_properties set = {.operation = crig_operation(&r),
                                             .path = dfs_text_of("dir/file"),
                                             .properties = &property,
                                             .properties_count = 1};

    property.value = (struct dfs_text){property.name.at, (uint32_t)value_bytes};
    (void)crig_ask(&r, ann, DFS_MSG_SET_PROPERTIES, &set);
    return r.status;
}

static void a_version_has_the_most_properties(void **state)
{
    const struct dfs_m_properties ask = {.path = dfs_text_of("dir/file")};

    (void)state;
    assert_ok(set_property(0, DFS_PROPERTY_NAME_BYTES_MAX, 31));
    for (unsigned i = 1; i < DFS_PROPERTIES_MAX; i++)
        assert_ok(set_property(i, 100, i == 1 ? 1 : 27));
    assert_status(set_property(DFS_PROPERTIES_MAX, 8, 1), DFS_TOO_LARGE);
    assert_ok(set_property(1, 100, 27)); /* 128 + 31 + 31 * 127 = 4,096 bytes */
    assert_status(set_property(1, 100, 28), DFS_TOO_LARGE);
    for (unsigned i = 0; i < 2; i++) {
        restart(i == 1);
        const struct dfs_m_properties_done *done = &crig_ask(&r, ann, DFS_MSG_PROPERTIES, &ask).body->properties_done;
        size_t bytes = 0;

        for (uint32_t k = 0; k < done->properties_count; k++)
            bytes += done->properties[k].name.count + done->properties[k].value.count;
        assert_int_equal(done->properties_count, DFS_PROPERTIES_MAX);
        assert_int_equal(bytes, DFS_PROPERTIES_BYTES_MAX);
    }
}

/* Blocks ------------------------------------------------------------------------------------------------- */

static void start_with_replicas(uint32_t replicas)
{
    crig_init(&r);
    r.n.config.replication = replicas;
    for (unsigned n = 0; n < NRIG_NODES; n++)
        r.n.nodes[n].capacity_bytes = r.n.nodes[n].free_bytes = UINT64_C(1) << 50;
    crig_start(&r, replicas);
    ann = crig_client(&r, 1, "a:/");
}

static struct dfs_w_receipt receipt_for(const struct dfs_w_grant *grant, uint32_t replica)
{
    struct nrig_node *node = &r.n.nodes[crig_node_of(&r, &grant->replicas[replica].node)];
    struct dfs_w_receipt receipt = {.block = grant->block,
                                    .length_bytes = grant->length_max_bytes,
                                    .node = node->id,
                                    .incarnation = node->incarnation,
                                    .durable = 1,
                                    .key_id = node->key_id};

    dfs_receipt_sign(&receipt, &node->grant_mac);
    return receipt;
}

/* The fake data servers sign receipts, but keep nothing. All blocks have the checksum 0, and so has the file. */
static void put_largest_blocks(const char *path, uint32_t blocks)
{
    struct dfs_w_receipt receipts[DFS_RECEIPT_PAGE_MAX];
    struct dfs_m_put_open open = crig_open_message(&r, path, (uint64_t)blocks * DFS_BLOCK_BYTES_MAX);

    open.block_size_bytes = DFS_BLOCK_BYTES_MAX;
    assert_ok(crig_open(&r, ann, &open));
    struct dfs_m_put_place place = {.file = r.upload.file, .epoch = r.upload.epoch, .count = 16, .generation = 1};
    struct dfs_m_put_commit commit = {.file = place.file,
                                      .epoch = place.epoch,
                                      .blocks = blocks,
                                      .size_bytes = open.size_bytes,
                                      .receipts = receipts};

    while (place.first < blocks) {
        const struct dfs_m_put_placed *page = &crig_ask(&r, ann, DFS_MSG_PUT_PLACE, &place).body->put_placed;

        assert_ok(r.status);
        commit.receipts_count = 0;
        for (uint32_t i = 0; i < page->grants_count * r.upload.copies_wanted; i++)
            receipts[commit.receipts_count++] =
                receipt_for(&page->grants[i / r.upload.copies_wanted], i % r.upload.copies_wanted);
        place.first += page->grants_count;
        commit.last = place.first == blocks;
        assert_int_not_equal(crig_ask(&r, ann, DFS_MSG_PUT_COMMIT, &commit).number, 0);
        assert_ok(r.status);
        fake_conn_of(&r.n.f, ann)->out_at = fake_conn_of(&r.n.f, ann)->out_count = 0; /* all was read */
    }
}

/* Returns the blocks that only the first `count` data servers have. */
static uint64_t unreadable_without(uint32_t count)
{
    struct dfs_w_member nodes[DFS_REPLICAS_MAX];
    struct dfs_m_without ask = {.nodes = nodes, .nodes_count = count};
    uint64_t unreadable = 0;

    for (uint32_t i = 0; i < count; i++)
        nodes[i].node = r.n.nodes[i].id;
    do {
        const struct dfs_m_without_page *page = &crig_ask(&r, ann, DFS_MSG_WITHOUT, &ask).body->without_page;

        assert_ok(r.status);
        assert_int_equal(page->paths_count, 1);
        unreadable += page->unreadable;
        ask.next = page->next;
    } while (ask.next != 0);
    return unreadable;
}

static void assert_has_blocks(const char *path, uint32_t blocks, uint32_t replicas)
{
    const struct dfs_m_stat stat = {.path = dfs_text_of(path), .first_block = blocks - 300};
    const struct dfs_m_get_open get = {.path = stat.path, .first_block = blocks - DFS_PLACEMENT_PAGE_MAX};
    const struct dfs_m_stat_done *done = &crig_ask(&r, ann, DFS_MSG_STAT, &stat).body->stat_done;

    assert_ok(r.status);
    assert_int_equal(done->blocks_total, blocks);
    assert_int_equal(done->size_bytes, (uint64_t)blocks * DFS_BLOCK_BYTES_MAX);
    assert_int_equal(done->blocks[0].replicas_count, replicas);
    assert_int_equal(crig_ask(&r, ann, DFS_MSG_GET_OPEN, &get).body->get_plan.plan_count, DFS_PLACEMENT_PAGE_MAX);
    assert_int_equal(crig_ask(&r, ann, DFS_MSG_FSCK, &(struct dfs_m_fsck){0}).body->fsck_page.blocks, blocks);
}

static void store_restart_and_remove(uint32_t blocks, uint32_t replicas)
{
    const char *path = longest_path("", 0);

    start_with_replicas(replicas);
    nrig_live(&r.n, 20 * NRIG_INTERVAL);
    put_largest_blocks(path, blocks);
    assert_has_blocks(path, blocks, replicas);
    assert_int_equal(unreadable_without(replicas), blocks);
    for (unsigned i = 0; i < 2; i++) {
        crig_restart(&r, replicas);
        ann = crig_client(&r, 1, "a:/");
        nrig_live(&r.n, 20 * NRIG_INTERVAL);
        assert_has_blocks(path, blocks, 0);
        meta_checkpoint_ask(r.n.meta);
        nrig_live(&r.n, NRIG_INTERVAL);
    }
    assert_ok(crig_remove(&r, ann, path, 0));
    (void)crig_ask(&r, ann, DFS_MSG_PURGE,
                   &(struct dfs_m_purge){.operation = crig_operation(&r), .path = dfs_text_of(path)});
    assert_int_equal(r.n.meta->map->blocks.count, 0);
}

static void a_file_has_many_blocks_with_the_most_replicas(void **state)
{
    (void)state;
    store_restart_and_remove(20000, DFS_REPLICAS_MAX);
}

static void a_file_has_many_blocks_with_one_replica(void **state)
{
    (void)state;
    store_restart_and_remove(20000, 1);
}

static void the_largest_file_has_the_most_replicas(void **state)
{
    (void)state;
    skip_unless_slow_tests_are_wanted();
    crig_close(&r); /* it needs another cluster */
    store_restart_and_remove(DFS_BLOCKS_PER_FILE_MAX, DFS_REPLICAS_MAX);
}

static enum dfs_status open_sized(uint64_t size_bytes, uint32_t block_bytes)
{
    struct dfs_m_put_open open = crig_open_message(&r, "file", size_bytes);

    open.block_size_bytes = block_bytes;
    return crig_open(&r, ann, &open);
}

static void one_byte_or_block_more_is_refused(void **state)
{
    (void)state;
    start_with_replicas(3);
    for (uint32_t bytes = DFS_BLOCK_BYTES_MIN; bytes <= DFS_BLOCK_BYTES_MAX; bytes *= 100) {
        const uint64_t size_bytes = (uint64_t)DFS_BLOCKS_PER_FILE_MAX * bytes;

        assert_ok(open_sized(size_bytes, bytes));
        assert_int_equal(r.upload.blocks, DFS_BLOCKS_PER_FILE_MAX);
        assert_status(open_sized(size_bytes + 1, bytes), DFS_TOO_LARGE);
        assert_non_null(strstr(r.words, "1,048,576 blocks"));
    }
    assert_int_equal(r.n.meta->uploads->count, 2);
}

/* Numbers ------------------------------------------------------------------------------------------------ */

/* The names would take 12 GB, so the test only sets their count, in a class that it does not use. */
static void at_the_limit_of_names_existing_files_can_change(void **state)
{
    uint32_t *count = &r.n.meta->ns->paths.pools[META_PATHS_CLASSES - 1].count;

    (void)state;
    *count = NAMES_MAX - 1;
    assert_ok(crig_put(&r, ann, "last", 1000));
    assert_ok(open_sized(0, 0));
    *count = (UINT32_C(1) << META_PATH_CLASS_SHIFT) - 2; /* other open uploads have added deep paths */
    const enum dfs_status committed = crig_commit(&r, ann, NULL);

    *count = NAMES_MAX;
    const enum dfs_status added = crig_put(&r, ann, "one more", 1000);
    const enum dfs_status replaced = crig_put(&r, ann, "last", 1000);
    const enum dfs_status edited = mount_edit(&one, entry, DFS_EDIT_APPEND);

    *count = 0;
    assert_status(committed, DFS_NO_SPACE);
    assert_status(added, DFS_NO_SPACE);
    assert_ok(replaced);
    assert_ok(edited);
    assert_string_equal(crig_list(&r, ann, "", "", true, 10), "dir/file last");
}

static void a_commit_is_refused_when_no_block_numbers_are_left(void **state)
{
    const uint32_t pretended = META_BLOCKS_MAX - r.n.meta->map->blocks.count - 1;

    (void)state;
    r.n.meta->map->blocks.count += pretended;
    const enum dfs_status last = crig_put(&r, ann, "last", 1000);
    const enum dfs_status added = crig_put(&r, ann, "one more", 1000);

    r.n.meta->map->blocks.count -= pretended;
    assert_ok(last);
    assert_status(added, DFS_NO_SPACE);
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test(the_longest_paths_and_targets_fill_many_pages),
        test(a_move_out_of_sight_examines_only_so_many_names),
        test(a_move_out_of_sight_examines_a_linked_file_once),
        test(the_deepest_path_is_stored_moved_and_removed),
        test(a_version_has_the_most_properties),
        cmocka_unit_test_teardown(a_file_has_many_blocks_with_the_most_replicas, tear_down),
        cmocka_unit_test_teardown(a_file_has_many_blocks_with_one_replica, tear_down),
        test(the_largest_file_has_the_most_replicas),
        cmocka_unit_test_teardown(one_byte_or_block_more_is_refused, tear_down),
        test(at_the_limit_of_names_existing_files_can_change),
        test(a_commit_is_refused_when_no_block_numbers_are_left),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
