/* Invalid arguments, failed reads and writes, and operations that overlap a store. */
#include "tests/support/files_test.h"

#include "core/client/client_internal.h"
#include "core/wire/frame.h"

#define UNKNOWN_NODE 987654

/* Runs one command on ann's host. The arguments initialize its `struct type`. */
#define run(code, type, ...) host_end(host_begin(ann, code, &(struct type){__VA_ARGS__}, sizeof(struct type)))

static uint8_t content[40000];

/* Looks a name up in the root directory, and keeps its node. */
static uint64_t node_of(const char *name)
{
    const struct dfs_files_name lookup = {.parent = DFS_NODE_ROOT, .name = name};
    struct host_ask *ask = host_begin(ann, DFS_FILES_LOOKUP, &lookup, sizeof lookup);

    host_wait(ask);
    const uint64_t node = ask->attributes.node;

    assert_ok(host_end(ask));
    return node;
}

static struct host_ask *begin_flush(const struct host_file *file)
{
    const struct dfs_files_handle handle = {.handle = file->handle};

    return host_begin(file->host, DFS_FILES_FLUSH, &handle, sizeof handle);
}

static struct host_ask *begin_read(const struct host_file *file, uint64_t offset, size_t bytes)
{
    const struct dfs_files_read read = {.handle = file->handle, .offset = offset, .bytes = bytes};

    return host_begin(file->host, DFS_FILES_READ, &read, sizeof read);
}

static void a_lookup_needs_a_directory_and_a_valid_name(void **state)
{
    char too_long[DFS_PATH_BYTES_MAX + 2] = {0};

    (void)state;
    memset(too_long, 'x', sizeof too_long - 1);
    assert_ok(host_put(ann, "file", "text"));
    assert_status(run(DFS_FILES_LOOKUP, dfs_files_name, UNKNOWN_NODE, "a"), DFS_PRECONDITION_FAILED);
    assert_status(run(DFS_FILES_LOOKUP, dfs_files_name, node_of("file"), "a"), DFS_NOT_A_FOLDER);
    assert_status(run(DFS_FILES_LOOKUP, dfs_files_name, DFS_NODE_ROOT, too_long), DFS_TOO_LARGE);
    assert_status(run(DFS_FILES_LOOKUP, dfs_files_name, DFS_NODE_ROOT, "a/b"), DFS_BAD_REQUEST);
}

static void opening_a_directory_needs_a_directory_and_a_free_handle(void **state)
{
    (void)state;
    r.config.bounds.handles = 1;
    files_rig_start(&r);
    assert_ok(host_put(ann, "file", "text"));
    assert_status(run(DFS_FILES_OPEN_FOLDER, dfs_files_node, UNKNOWN_NODE), DFS_PRECONDITION_FAILED);
    assert_status(run(DFS_FILES_OPEN_FOLDER, dfs_files_node, node_of("file")), DFS_NOT_A_FOLDER);
    assert_ok(run(DFS_FILES_OPEN_FOLDER, dfs_files_node, DFS_NODE_ROOT));
    assert_status(run(DFS_FILES_OPEN_FOLDER, dfs_files_node, DFS_NODE_ROOT), DFS_UNAVAILABLE);
}

static void creating_an_existing_file_leaves_it_alone(void **state)
{
    (void)state;
    assert_ok(host_put(ann, "file", "text"));
    (void)node_of("file"); /* the name is cached */
    assert_status(run(DFS_FILES_CREATE, dfs_files_make, DFS_NODE_ROOT, "file", .exclusive = true), DFS_EXISTS);
    assert_status(run(DFS_FILES_CREATE, dfs_files_make, DFS_NODE_ROOT, "file", .exclusive = false),
                  r.config.is_mount ? DFS_OK : DFS_EXISTS); /* a mount opens it */
    assert_string_equal(host_get(ann, "file"), "text");
}

static void a_rename_without_replace_respects_a_file_that_is_not_stored_yet(void **state)
{
    struct host_file file;

    (void)state;
    assert_ok(host_put(ann, "old", "old"));
    assert_ok(host_open(ann, "new", RIG_WRITES | RIG_CREATES, &file));
    assert_ok(host_write(&file, 0, "new", 3));
    assert_status(run(DFS_FILES_RENAME, dfs_files_rename, DFS_NODE_ROOT, "old", DFS_NODE_ROOT, "new", true, false),
                  DFS_EXISTS);
    assert_ok(host_close(&file));
    assert_string_equal(host_get(bob, "old"), "old");
    assert_string_equal(host_get(bob, "new"), "new");
}

static void only_a_file_can_be_truncated(void **state)
{
    (void)state;
    assert_ok(host_make_folder(ann, "directory"));
    assert_status(run(DFS_FILES_SET_ATTRIBUTES, dfs_files_set, node_of("directory"), .sets = DFS_FILES_SETS_SIZE),
                  DFS_IS_A_FOLDER);
    assert_status(run(DFS_FILES_SET_ATTRIBUTES, dfs_files_set, UNKNOWN_NODE, .sets = DFS_FILES_SETS_SIZE),
                  DFS_PRECONDITION_FAILED);
}

static enum dfs_status set_mode(uint64_t node, uint32_t mode)
{
    return run(DFS_FILES_SET_ATTRIBUTES, dfs_files_set, node, .sets = DFS_SETS_MODE, .attributes.mode = mode);
}

static void the_mode_of_a_removed_open_file_can_be_changed(void **state)
{
    struct host_file file;
    struct host_ask *ask;

    (void)state;
    assert_ok(host_put(ann, "file", "text"));
    assert_ok(host_open(ann, "file", RIG_READS, &file));
    assert_ok(host_remove(ann, "file"));
    assert_ok(set_mode(file.node, 0400));
    ask = host_begin(ann, DFS_FILES_GET_ATTRIBUTES, &(struct dfs_files_node){file.node}, sizeof(struct dfs_files_node));
    host_wait(ask);
    assert_int_equal(ask->attributes.mode, 0400);
    assert_ok(host_end(ask));
    assert_ok(host_close(&file));
    assert_string_equal(host_get(bob, "file"), "[NOT_FOUND]");
}

static void a_mode_change_during_a_store_is_kept(void **state)
{
    struct dfs_files_attributes attributes;
    struct host_file file;
    struct host_ask *flush;

    (void)state;
    assert_ok(host_open(ann, "file", RIG_WRITES | RIG_CREATES, &file));
    assert_ok(host_write(&file, 0, "text", 4));
    flush = begin_flush(&file);
    assert_ok(set_mode(file.node, 0400));
    assert_ok(host_end(flush));
    assert_ok(host_close(&file));
    assert_ok(host_look(bob, "file", &attributes));
    assert_int_equal(attributes.mode, 0400);
}

/* MOVE treats paths as keys, so it can put a directory next to a file of the same name. */
static void a_file_named_like_a_directory_is_listed_with_a_newline(void **state)
{
    char names[64];

    (void)state;
    assert_ok(host_put(ann, "a", "file"));
    assert_ok(host_put(ann, "b", "inside"));
    assert_ok(run(DFS_CLIENT_MOVE, dfs_m_move, .path = dfs_text_of("b"), .to_path = dfs_text_of("a/b")));
    assert_ok(host_list(bob, "", names, sizeof names));
    assert_string_equal(names, "a\n a ");
    assert_string_equal(host_get(bob, "a\n"), "file");
    assert_string_equal(host_get(bob, "a/b"), "inside");
}

static void a_failed_read_can_be_retried(void **state)
{
    struct host_file file;

    (void)state;
    r.config.outage = DFS_FILES_OUTAGE_SOFT;
    files_rig_start(&r);
    assert_ok(host_put(ann, "file", "text"));
    assert_ok(host_open(bob, "file", RIG_READS, &file));
    host_is_cut_off(bob, 200 * DFS_SECONDS);
    assert_int_not_equal(host_end(begin_read(&file, 0, 4)), DFS_OK);
    files_rig_pass(&r, 200 * DFS_SECONDS);
    assert_has(&file, (const uint8_t *)"text", 4);
    assert_ok(host_close(&file));
}

/* The test fills the client's pool, as a host does that keeps the buffers of many replies. */
static void a_read_resumes_when_buffers_are_released(void **state)
{
    struct dfs_client *client = (struct dfs_client *)(uintptr_t)dfs_files_client(sim_host_machine(bob->host));
    struct dfs_buf *kept[1024];
    struct host_file file;
    struct host_ask *read;
    size_t count = 0;

    (void)state;
    assert_ok(host_put(ann, "file", "text"));
    assert_ok(host_open(bob, "file", RIG_READS, &file));
    for (size_t bytes = DFS_FRAME_BULK_BYTES_MAX; bytes > 0; bytes /= 2) {
        while (count < 1024 && (kept[count] = dfs_buf_new(&client->budget.pool, bytes)) != NULL)
            count++;
    }
    read = begin_read(&file, 0, 4);
    files_rig_pass(&r, 100 * DFS_MILLISECONDS);
    assert_int_equal(read->answers, 0);
    while (count > 0)
        dfs_buf_unref(kept[--count]);
    assert_string_equal(host_get(bob, "none"), "[NOT_FOUND]"); /* any event wakes the client */
    files_rig_pass(&r, 100 * DFS_MILLISECONDS);
    assert_int_equal(read->bytes_count, 4);
    assert_ok(host_end(read));
    assert_ok(host_close(&file));
}

static void delay_disk_reads(void *arg, const struct sim_disk_event *event, struct sim_disk_verdict *verdict)
{
    (void)arg;
    if (event->op->verb == DFS_DISK_READ)
        verdict->delay = DFS_SECONDS;
}

static void pending_reads_see_the_version_that_their_host_stores(void **state)
{
    struct host_ask *reads[2];
    struct host_file file;

    (void)state;
    r.options.has_block_files = true; /* so that reads reach the disk */
    files_rig_start(&r);
    bytes_make(content, sizeof content, 1);
    put_bytes(ann, "file", content, sizeof content);
    assert_ok(host_open(ann, "file", RIG_READS, &file));
    sim_world_observe(r.world, &(struct sim_observer){.disk_submitted = delay_disk_reads});
    reads[0] = begin_read(&file, 0, 1000);
    reads[1] = begin_read(&file, 30000, 1000);
    assert_ok(host_put(ann, "file", "new"));
    assert_int_equal(reads[0]->answers + reads[1]->answers, 0);
    assert_has(&file, (const uint8_t *)"new", 3);
    host_wait(reads[0]);
    host_wait(reads[1]);
    assert_int_equal(reads[0]->bytes_count, 3);
    assert_memory_equal(reads[0]->bytes, "new", 3);
    assert_int_equal(reads[1]->bytes_count, 0);
    assert_ok(host_end(reads[0]));
    assert_ok(host_end(reads[1]));
    assert_ok(host_close(&file));
}

static void a_failed_write_is_repaired_by_writing_all_of_it_again(void **state)
{
    const struct sim_disk_rule rule = {.fault = SIM_DISK_ERROR, .verb = DFS_DISK_WRITE, .status = DFS_IO};
    struct host_file file;
    sim_rule_id id;

    (void)state;
    r.config.bounds.memory_file = 0;
    files_rig_start(&r);
    bytes_make(content, 3000, 2);
    assert_ok(host_open(ann, "file", RIG_WRITES | RIG_CREATES, &file));
    assert_ok(host_write(&file, 0, content, 1)); /* a chunk that cannot be read cannot return to memory */
    (void)sim_disk_rule_add(
        ann->disk,
        &(struct sim_disk_rule){.fault = SIM_DISK_ERROR, .verb = DFS_DISK_READ, .count = 1, .status = DFS_IO});
    id = sim_disk_rule_add(ann->disk, &rule);
    assert_status(host_write(&file, 0, content, 3000), DFS_IO);
    (void)sim_disk_rule_remove(ann->disk, id);
    assert_ok(host_write(&file, 0, content, 1000));
    assert_ok(host_write(&file, 2000, content + 2000, 1000));
    assert_ok(host_end(begin_read(&file, 0, 1000)));
    assert_ok(host_end(begin_read(&file, 2000, 1000)));
    assert_status(host_end(begin_read(&file, 1000, 1000)), DFS_IO);
    assert_ok(host_write(&file, 1000, content + 1000, 1000));
    assert_ok(host_close(&file));
    assert_stored(bob, "file", content, 3000);
}

static void a_partial_update_can_be_flushed_again_after_an_outage(void **state)
{
    struct host_file file;

    (void)state;
    r.config.outage = DFS_FILES_OUTAGE_SOFT;
    r.config.bounds.whole = 0; /* unchanged blocks are reused */
    files_rig_start(&r);
    bytes_make(content, sizeof content, 3);
    put_bytes(ann, "file", content, sizeof content);
    assert_ok(host_open(ann, "file", RIG_WRITES, &file));
    assert_ok(host_write(&file, 20000, "new", 3));
    host_is_cut_off(ann, 200 * DFS_SECONDS);
    assert_int_not_equal(host_flush(&file), DFS_OK);
    assert_stored(bob, "file", content, sizeof content);
    files_rig_pass(&r, 200 * DFS_SECONDS);
    assert_ok(host_close(&file));
    memcpy(content + 20000, "new", 3);
    assert_stored(bob, "file", content, sizeof content);
}

static void drop_first_commit_reply(void *arg, const struct sim_message *message, struct sim_verdict *verdict)
{
    bool *dropped = arg;
    struct dfs_frame frame;

    assert_ok(dfs_frame_decode(message->head, &frame));
    if (frame.type == DFS_TYPE_PUT_DONE_2 && !*dropped)
        verdict->drop = *dropped = true;
}

static void a_retried_commit_does_not_hide_a_later_version(void **state)
{
    static bool dropped;
    struct host_file file;
    struct host_ask *flush;

    (void)state;
    dropped = false;
    sim_world_observe(r.world, &(struct sim_observer){.arg = &dropped, .frame_sent = drop_first_commit_reply});
    assert_ok(host_open(ann, "file", RIG_WRITES | RIG_CREATES, &file));
    assert_ok(host_write(&file, 0, "ann", 3));
    flush = begin_flush(&file);
    while (!dropped && flush->answers == 0)
        files_rig_steps(&r, 1);
    host_is_cut_off(ann, 2 * DFS_SECONDS);
    assert_ok(host_put(bob, "file", "bob's"));
    assert_int_equal(flush->answers, 0);
    assert_ok(host_end(flush));
    assert_has(&file, (const uint8_t *)"ann", 3);
    assert_ok(host_close(&file));
    assert_string_equal(host_get(ann, "file"), "bob's");
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test(a_lookup_needs_a_directory_and_a_valid_name),
        test_unstarted(opening_a_directory_needs_a_directory_and_a_free_handle),
        test_both(creating_an_existing_file_leaves_it_alone),
        test(a_rename_without_replace_respects_a_file_that_is_not_stored_yet),
        test(only_a_file_can_be_truncated),
        test(the_mode_of_a_removed_open_file_can_be_changed),
        test(a_mode_change_during_a_store_is_kept),
        test(a_file_named_like_a_directory_is_listed_with_a_newline),
        test_both_unstarted(a_failed_read_can_be_retried),
        test_both(a_read_resumes_when_buffers_are_released),
        test_both_unstarted(pending_reads_see_the_version_that_their_host_stores),
        test_both_unstarted(a_failed_write_is_repaired_by_writing_all_of_it_again),
        test_both_unstarted(a_partial_update_can_be_flushed_again_after_an_outage),
        test_both(a_retried_commit_does_not_hide_a_later_version),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
