/* What programs on one host see of files that programs on another one write. */
#include "tests/support/files_test.h"

/* Fills all data servers, or gives them room again. */
static void servers_are_full(bool full)
{
    for (uint32_t i = 0; i < RIG_DATA; i++)
        sim_disk_full(r.cluster->data[i].disk, full);
    if (!full) /* a mount that has found the cluster full does not wait until the servers report their space */
        files_rig_pass(&r, 5 * DFS_SECONDS);
}

static void what_one_host_has_closed_another_one_opens(void **state)
{
    (void)state;
    assert_ok(host_put(ann, "notes", "one"));
    assert_string_equal(host_get(bob, "notes"), "one");
    assert_ok(host_put(bob, "notes", "two, and longer"));
    assert_string_equal(host_get(ann, "notes"), "two, and longer");
    assert_ok(host_put(ann, "notes", ""));
    assert_string_equal(host_get(bob, "notes"), "");
}

static void another_host_sees_nothing_of_a_file_before_it_is_closed(void **state)
{
    struct dfs_files_attributes found;
    struct host_file file;

    (void)state;
    assert_ok(host_open(ann, "new", RIG_CREATES | RIG_WRITES, &file));
    assert_ok(host_write(&file, 0, "half", 4));
    assert_status(host_look(bob, "new", &found), DFS_NOT_FOUND);
    assert_string_equal(host_get(ann, "new"), "half");
    assert_ok(host_write(&file, 4, " and half", 9));
    assert_ok(host_close(&file));
    assert_string_equal(host_get(bob, "new"), "half and half");

    assert_ok(host_open(ann, "new", RIG_WRITES, &file));
    assert_ok(host_write(&file, 0, "HALF", 4));
    assert_string_equal(host_get(bob, "new"), "half and half");
    assert_string_equal(host_get(ann, "new"), "HALF and half");
    assert_ok(host_close(&file));
    assert_string_equal(host_get(bob, "new"), "HALF and half");
}

/* Programs on two hosts may tell each other very quickly that a file is ready, while one of them looks for it again and again. */
static void an_open_right_after_the_close_of_another_host_finds_its_version(void **state)
{
    const struct dfs_files_name page = {.parent = DFS_NODE_ROOT, .name = "page"};
    char text[] = "version a";

    (void)state;
    assert_ok(host_put(ann, "page", "version"));
    for (; text[8] <= 'z'; text[8]++) {
        struct host_file file;
        struct host_ask *flush;

        assert_ok(host_open(ann, "page", RIG_WRITES, &file));
        assert_ok(host_write(&file, 0, text, strlen(text)));
        const struct dfs_files_handle handle = {.handle = file.handle};

        flush = host_begin(ann, DFS_FILES_FLUSH, &handle, sizeof handle);
        files_rig_steps(&r, (uint64_t)(text[8] - 'a'));
        while (flush->answers == 0) {
            struct host_ask *ask = host_begin(bob, DFS_FILES_LOOKUP, &page, sizeof page);

            while (flush->answers == 0 && ask->answers == 0)
                files_rig_steps(&r, 1);
            (void)host_end(ask);
            if (flush->answers == 0) /* a cached lookup takes no time */
                files_rig_steps(&r, 1);
        }
        assert_string_equal(host_get(bob, "page"), text);
        assert_ok(host_end(flush));
        assert_ok(host_close(&file));
    }
}

static void a_sync_shows_the_file_to_others_while_it_stays_open(void **state)
{
    struct host_file file;

    (void)state;
    assert_ok(host_open(ann, "log", RIG_CREATES | RIG_WRITES, &file));
    assert_ok(host_write(&file, 0, "one ", 4));
    assert_ok(host_sync(&file));
    assert_string_equal(host_get(bob, "log"), "one ");
    assert_ok(host_write(&file, 4, "two", 3));
    assert_string_equal(host_get(bob, "log"), "one ");
    assert_ok(host_close(&file));
    assert_string_equal(host_get(bob, "log"), "one two");
}

/* With durability async a SYNC stores the file once more. */
static void a_sync_without_changes_replaces_no_version_of_another_host(void **state)
{
    struct host_file file;

    (void)state;
    r.config.durability = DFS_DURABILITY_ASYNC;
    files_rig_start(&r);
    assert_ok(host_open(ann, "page", RIG_CREATES | RIG_WRITES, &file));
    assert_ok(host_write(&file, 0, "first", 5));
    assert_ok(host_flush(&file));
    assert_ok(host_put(bob, "page", "second"));
    assert_ok(host_sync(&file));
    assert_string_equal(host_get(bob, "page"), "second");
    assert_ok(host_close(&file));
    assert_string_equal(host_get(ann, "page"), "second");
}

static void data_servers_lose_power(void)
{
    for (uint32_t i = 0; i < RIG_DATA; i++)
        sim_host_crash(r.cluster->data[i].host, SIM_UNSYNCED_LOSE, SIM_STREAMS_RESET);
    for (uint32_t i = 0; i < RIG_DATA; i++)
        sim_host_restart(r.cluster->data[i].host);
}

/* With durability async a close leaves the file in the memory of the data servers. */
static void a_sync_after_the_last_close_puts_the_file_on_stable_storage(void **state)
{
    struct dfs_files_attributes before;
    struct dfs_files_attributes after;
    struct host_file file;

    (void)state;
    r.config.durability = DFS_DURABILITY_ASYNC;
    files_rig_start(&r);
    assert_ok(host_put(ann, "page", "text"));
    assert_ok(host_look(ann, "page", &before));
    files_rig_pass(&r, DFS_MILLISECONDS);
    assert_ok(host_open(ann, "page", RIG_READS, &file));
    assert_ok(host_sync(&file));
    assert_ok(host_close(&file));
    data_servers_lose_power();
    assert_string_equal(host_get(bob, "page"), "text");
    assert_ok(host_look(bob, "page", &after));
    assert_int_equal(after.modified_ns, before.modified_ns);
}

/* Blocks of another host's version are used again only if they are as safe as the program wants its own bytes. */
static void a_sync_of_a_log_covers_what_another_host_has_appended(void **state)
{
    static uint8_t bytes[50000];
    struct host_file anns;
    struct host_file bobs;

    (void)state;
    r.config.durability = DFS_DURABILITY_ASYNC;
    r.config.bounds.whole = 1000;
    files_rig_start(&r);
    bytes_make(bytes, sizeof bytes, 1);
    assert_ok(host_put(ann, "log", ""));
    assert_ok(host_open(ann, "log", RIG_WRITES | RIG_APPENDS, &anns));
    assert_ok(host_write(&anns, 0, bytes, 20000));
    assert_ok(host_sync(&anns));
    assert_ok(host_open(bob, "log", RIG_WRITES | RIG_APPENDS, &bobs));
    assert_ok(host_write(&bobs, 0, bytes + 20000, 20000));
    assert_ok(host_close(&bobs));
    assert_ok(host_write(&anns, 0, bytes + 40000, 10000));
    assert_ok(host_sync(&anns));
    data_servers_lose_power();
    assert_stored(bob, "log", bytes, sizeof bytes);
}

static void two_writers_keep_each_others_ranges(void **state)
{
    struct host_file anns;
    struct host_file bobs;

    (void)state;
    assert_ok(host_put(ann, "shared", "................"));
    assert_ok(host_open(ann, "shared", RIG_WRITES, &anns));
    assert_ok(host_open(bob, "shared", RIG_WRITES, &bobs));
    assert_ok(host_write(&anns, 0, "ann", 3));
    assert_ok(host_write(&bobs, 8, "bob", 3));
    assert_ok(host_close(&bobs));
    assert_string_equal(host_get(ann, "shared"), "ann............."); /* her own, as long as she writes it */
    assert_string_equal(host_get(bob, "shared"), "........bob.....");
    assert_ok(host_close(&anns));
    assert_string_equal(host_get(ann, "shared"), "ann.....bob.....");
    assert_string_equal(host_get(bob, "shared"), "ann.....bob.....");
}

static void of_two_replacements_the_last_close_wins_whole(void **state)
{
    struct host_file anns;

    (void)state;
    assert_ok(host_put(ann, "shared", "................"));
    assert_ok(host_open(ann, "shared", RIG_WRITES | RIG_TRUNCATES, &anns));
    assert_ok(host_write(&anns, 0, "ann", 3));
    assert_ok(host_put(bob, "shared", "bob's text"));
    assert_string_equal(host_get(ann, "shared"), "ann");
    assert_ok(host_close(&anns));
    assert_string_equal(host_get(bob, "shared"), "ann");
}

static void an_open_file_keeps_the_version_at_which_it_was_opened(void **state)
{
    struct host_file file;
    char text[16] = "";
    size_t count;

    (void)state;
    assert_ok(host_put(ann, "page", "first"));
    assert_ok(host_open(bob, "page", RIG_READS, &file));
    assert_ok(host_put(ann, "page", "second, longer"));
    assert_ok(host_put(ann, "page", "third"));
    assert_ok(host_read(&file, 0, text, sizeof text, &count));
    assert_int_equal(count, 5);
    assert_memory_equal(text, "first", 5);
    assert_string_equal(host_get(bob, "page"), "third");
    assert_ok(host_remove(ann, "page"));
    assert_ok(host_read(&file, 2, text, sizeof text, &count));
    assert_int_equal(count, 3);
    assert_memory_equal(text, "rst", 3);
    assert_ok(host_close(&file));
    assert_string_equal(host_get(bob, "page"), "[NOT_FOUND]");
}

static struct host_ask *lookup(struct rig_host *host, const char *name)
{
    const struct dfs_files_name wanted = {.parent = DFS_NODE_ROOT, .name = name};
    struct host_ask *ask = host_begin(host, DFS_FILES_LOOKUP, &wanted, sizeof wanted);

    host_wait(ask);
    assert_int_equal(ask->status, DFS_OK);
    return ask;
}

static void a_replacement_of_an_open_file_is_another_node_of_the_same_entry(void **state)
{
    struct host_ask *before;
    struct host_ask *after;
    struct host_file file;

    (void)state;
    assert_ok(host_put(ann, "page", "first"));
    before = lookup(bob, "page");
    assert_ok(host_open(bob, "page", RIG_READS, &file));
    assert_ok(host_put(ann, "page", "second"));
    after = lookup(bob, "page");
    assert_int_not_equal(after->attributes.node, before->attributes.node);
    assert_int_equal(after->attributes.entry, before->attributes.entry);
    assert_int_equal(after->attributes.size_bytes, 6);
    host_drop(before);
    host_drop(after);
}

static enum dfs_status open_node(struct rig_host *host, const struct host_ask *looked)
{
    const struct dfs_files_open open = {.node = looked->attributes.node, .access = {.reads = true}};

    return host_end(host_begin(host, DFS_FILES_OPEN, &open, sizeof open));
}

/* The lookup is a part of the program's call to open, so the version that it found is recent enough. */
static void a_file_that_is_replaced_all_the_time_can_be_opened(void **state)
{
    struct host_ask *looked;

    (void)state;
    assert_ok(host_put(ann, "page", "first"));
    looked = lookup(bob, "page");
    assert_ok(host_put(ann, "page", "second"));
    assert_ok(open_node(bob, looked));
    assert_string_equal(host_get(bob, "page"), "second"); /* the next program's call began later */
    host_drop(looked);
}

/* As when a program is stopped between the two, or opens /proc/self/fd/N. */
static void an_open_long_after_its_lookup_finds_the_newest_version(void **state)
{
    struct host_ask *looked;
    struct host_ask *opened;

    (void)state;
    assert_ok(host_put(ann, "page", "first"));
    looked = lookup(bob, "page");
    assert_ok(host_put(ann, "page", "second"));
    files_rig_pass(&r, DFS_SECONDS);
    const struct dfs_files_open open = {.node = looked->attributes.node, .access = {.reads = true}};

    opened = host_begin(bob, DFS_FILES_OPEN, &open, sizeof open);
    host_wait(opened);
    assert_ok(opened->status);
    assert_int_equal(bob->invalidated, open.node); /* an open alone would leave the kernel's size as it is */
    assert_has(&(struct host_file){.host = bob, .handle = opened->handle}, (const uint8_t *)"second", 6);
}

static void a_version_of_the_same_host_stays_in_its_node(void **state)
{
    struct host_ask *before;
    struct host_ask *after;

    (void)state;
    assert_ok(host_put(ann, "page", "first"));
    before = lookup(ann, "page");
    assert_ok(host_put(ann, "page", "second"));
    files_rig_pass(&r, DFS_SECONDS);
    after = lookup(ann, "page");
    assert_int_equal(after->attributes.node, before->attributes.node);
    assert_int_equal(after->attributes.entry, before->attributes.entry);
    host_drop(before);
    host_drop(after);
}

/* A host learns of another one's version when it changes the name or the attributes, and its open file stays what it was. */
static void a_change_of_a_replaced_file_leaves_its_readers_alone(void **state)
{
    struct host_file file;
    char text[16];
    size_t count;

    (void)state;
    assert_ok(host_put(ann, "page", "first"));
    assert_ok(host_open(bob, "page", RIG_READS, &file));
    assert_ok(host_put(ann, "page", "second, longer"));
    const struct dfs_files_set set = {.node = file.node, .sets = DFS_SETS_MODE, .attributes = {.mode = 0600}};

    assert_ok(host_end(host_begin(bob, DFS_FILES_SET_ATTRIBUTES, &set, sizeof set)));
    assert_ok(host_rename(bob, "page", "sheet"));
    assert_ok(host_read(&file, 0, text, sizeof text, &count));
    assert_int_equal(count, 5);
    assert_memory_equal(text, "first", 5);
    assert_string_equal(host_get(bob, "sheet"), "second, longer");
    assert_string_equal(host_get(ann, "sheet"), "second, longer");
}

static void an_exclusive_create_takes_the_name_at_once(void **state)
{
    struct host_file anns;
    struct host_file bobs;

    (void)state;
    assert_ok(host_open(ann, "lock", RIG_CREATES | RIG_EXCLUSIVE | RIG_WRITES, &anns));
    assert_status(host_open(bob, "lock", RIG_CREATES | RIG_EXCLUSIVE | RIG_WRITES, &bobs), DFS_EXISTS);
    assert_ok(host_write(&anns, 0, "ann", 3));
    assert_string_equal(host_get(bob, "lock"), "[NOT_FOUND]");
    assert_ok(host_close(&anns));
    assert_string_equal(host_get(bob, "lock"), "ann");
}

static void only_one_host_creates_a_file_exclusively(void **state)
{
    struct host_file anns;
    struct host_file bobs;

    (void)state;
    assert_ok(host_open(ann, "lock", RIG_CREATES | RIG_EXCLUSIVE | RIG_WRITES, &anns));
    assert_ok(host_open(bob, "lock", RIG_CREATES | RIG_EXCLUSIVE | RIG_WRITES, &bobs));
    assert_ok(host_write(&anns, 0, "ann", 3));
    assert_ok(host_write(&bobs, 0, "bob", 3));
    assert_ok(host_close(&bobs));
    assert_status(host_close(&anns), DFS_EXISTS);
    assert_string_equal(host_get(ann, "lock"), "bob");
    assert_string_equal(host_get(bob, "lock"), "bob");
    assert_status(host_open(ann, "lock", RIG_CREATES | RIG_EXCLUSIVE | RIG_WRITES, &anns), DFS_EXISTS);
}

static void a_file_without_bytes_is_stored_too(void **state)
{
    struct host_file file;

    (void)state;
    assert_ok(host_open(ann, "lock", RIG_CREATES | RIG_EXCLUSIVE | RIG_WRITES, &file));
    assert_ok(host_close(&file));
    assert_string_equal(host_get(bob, "lock"), "");
    assert_status(host_open(bob, "lock", RIG_CREATES | RIG_EXCLUSIVE | RIG_WRITES, &file), DFS_EXISTS);
}

static void a_close_that_fails_says_so_and_leaves_the_old_version(void **state)
{
    struct host_file file;

    (void)state;
    r.options.has_block_files = true; /* a preallocated log would still take small writes */
    files_rig_start(&r);
    assert_ok(host_put(ann, "thesis", "chapter one"));
    assert_ok(host_open(ann, "thesis", RIG_WRITES | RIG_TRUNCATES, &file));
    assert_ok(host_write(&file, 0, "all of it", 9));
    servers_are_full(true);
    assert_status(host_close(&file), DFS_NO_SPACE);
    assert_string_equal(host_get(ann, "thesis"), "chapter one");
    assert_string_equal(host_get(bob, "thesis"), "chapter one");
    servers_are_full(false);
    assert_ok(host_put(ann, "thesis", "all of it"));
    assert_string_equal(host_get(bob, "thesis"), "all of it");
}

static void after_a_failed_close_of_one_handle_another_one_stores_it(void **state)
{
    struct host_file file;

    (void)state;
    r.options.has_block_files = true; /* a preallocated log would still take small writes */
    files_rig_start(&r);
    assert_ok(host_put(ann, "thesis", "chapter one"));
    assert_ok(host_open(ann, "thesis", RIG_WRITES | RIG_TRUNCATES, &file));
    assert_ok(host_write(&file, 0, "all of it", 9));
    servers_are_full(true);
    assert_status(host_flush(&file), DFS_NO_SPACE);
    assert_string_equal(host_get(ann, "thesis"), "all of it"); /* it is open still */
    assert_string_equal(host_get(bob, "thesis"), "chapter one");
    servers_are_full(false);
    assert_ok(host_close(&file));
    assert_string_equal(host_get(bob, "thesis"), "all of it");
}

/* A kernel keeps what programs have read of a node, and that may be bytes that were never stored. */
static void after_a_failed_close_readers_see_the_last_commit_again(void **state)
{
    struct host_file reader;
    struct host_file writer;

    (void)state;
    r.options.has_block_files = true; /* a preallocated log would still take small writes */
    r.config.durability = DFS_DURABILITY_ASYNC;
    files_rig_start(&r);
    assert_ok(host_put(ann, "thesis", "chapter one"));
    assert_ok(host_open(ann, "thesis", RIG_READS, &reader));
    assert_ok(host_open(ann, "thesis", RIG_WRITES, &writer));
    assert_ok(host_write(&writer, 0, "CHAPTER", 7));
    servers_are_full(true);
    assert_status(host_close(&writer), DFS_NO_SPACE);
    servers_are_full(false);
    assert_int_equal(ann->invalidated, r.config.is_mount ? reader.node : 0);
    assert_ok(host_sync(&reader));
    assert_has(&reader, (const uint8_t *)"chapter one", 11);
    assert_string_equal(host_get(ann, "thesis"), "chapter one");
}

static void a_new_file_that_cannot_be_stored_is_not_there(void **state)
{
    struct host_file file;
    char names[64];

    (void)state;
    r.options.has_block_files = true; /* a preallocated log would still take small writes */
    files_rig_start(&r);
    servers_are_full(true);
    assert_ok(host_open(ann, "new", RIG_CREATES | RIG_WRITES, &file));
    assert_ok(host_write(&file, 0, "text", 4));
    assert_status(host_close(&file), DFS_NO_SPACE);
    assert_string_equal(host_get(ann, "new"), "[NOT_FOUND]");
    assert_string_equal(host_get(bob, "new"), "[NOT_FOUND]");
    assert_ok(host_list(ann, "", names, sizeof names));
    assert_string_equal(names, "");
}

/* A kernel knows the name for a while after the close, and opens the node once more. */
static void after_a_failed_first_close_the_name_has_to_be_looked_up(void **state)
{
    struct host_file file;
    struct host_ask *known;

    (void)state;
    r.options.has_block_files = true; /* a preallocated log would still take small writes */
    files_rig_start(&r);
    servers_are_full(true);
    assert_ok(host_open(ann, "new", RIG_CREATES | RIG_WRITES, &file));
    known = lookup(ann, "new");
    assert_ok(host_write(&file, 0, "text", 4));
    assert_status(host_close(&file), DFS_NO_SPACE);
    servers_are_full(false);
    const struct dfs_files_open open = {.node = known->attributes.node, .access = {.writes = true, .truncates = true}};

    assert_status(host_end(host_begin(ann, DFS_FILES_OPEN, &open, sizeof open)), DFS_PRECONDITION_FAILED);
    host_drop(known);
    assert_ok(host_put(ann, "new", "text"));
    assert_string_equal(host_get(bob, "new"), "text");
}

static void what_two_hosts_append_is_there_once(void **state)
{
    struct host_file anns;
    struct host_file bobs;

    (void)state;
    assert_ok(host_put(ann, "log", "0 "));
    assert_ok(host_open(ann, "log", RIG_WRITES | RIG_APPENDS, &anns));
    assert_ok(host_open(bob, "log", RIG_WRITES | RIG_APPENDS, &bobs));
    for (unsigned i = 0; i < 3; i++) {
        assert_ok(host_write(&anns, 0, "ann ", 4));
        assert_ok(host_write(&bobs, 0, "bob ", 4));
        assert_ok(host_flush(&bobs));
        assert_ok(host_sync(&anns));
    }
    assert_ok(host_close(&anns));
    assert_ok(host_close(&bobs));
    assert_string_equal(host_get(ann, "log"), "0 bob ann bob ann bob ann ");
    assert_string_equal(host_get(bob, "log"), "0 bob ann bob ann bob ann ");
}

static void two_hosts_may_begin_a_log_at_once(void **state)
{
    const struct dfs_files_make make = {
        .parent = DFS_NODE_ROOT, .name = "log", .mode = 0644, .access = {.writes = true, .appends = true}};
    struct host_file files[RIG_HOSTS];

    (void)state;
    for (unsigned i = 0; i < RIG_HOSTS; i++) {
        struct host_ask *ask = host_begin(&r.hosts[i], DFS_FILES_CREATE, &make, sizeof make);

        host_wait(ask);
        assert_ok(ask->status);
        files[i] = (struct host_file){
            .host = &r.hosts[i], .node = ask->attributes.node, .handle = ask->handle, .appends = true};
        host_drop(ask);
    }
    assert_ok(host_write(&files[0], 0, "ann ", 4));
    assert_ok(host_write(&files[1], 0, "bob ", 4));
    assert_ok(host_close(&files[0]));
    assert_ok(host_close(&files[1]));
    assert_string_equal(host_get(ann, "log"), "ann bob ");
}

static void a_file_that_was_only_created_replaces_nothing(void **state)
{
    struct host_file anns;
    struct host_file bobs;

    (void)state;
    assert_ok(host_open(ann, "db", RIG_CREATES | RIG_WRITES, &anns));
    assert_ok(host_open(bob, "db", RIG_CREATES | RIG_WRITES, &bobs));
    assert_ok(host_write(&anns, 0, "tables", 6));
    assert_ok(host_close(&anns));
    assert_ok(host_close(&bobs));
    assert_string_equal(host_get(ann, "db"), "tables");
    assert_string_equal(host_get(bob, "db"), "tables");
}

/* Bytes of blocks that the data servers have now. */
static uint64_t bytes_stored(void)
{
    uint64_t bytes = 0;

    for (unsigned i = 0; i < RIG_DATA; i++)
        bytes += sim_disk_usage(r.cluster->data[i].disk).used_bytes;
    return bytes;
}

static void a_small_change_of_a_large_file_sends_its_block_only(void **state)
{
    static uint8_t bytes[400010];
    const size_t old_bytes = sizeof bytes - 10;
    struct host_file file;
    uint64_t before;

    (void)state;
    r.options.has_block_files = true; /* whose sizes the disks report */
    r.config.bounds.whole = 1000;
    files_rig_start(&r);
    bytes_make(bytes, old_bytes, 1);
    put_bytes(ann, "disk", bytes, old_bytes);
    before = bytes_stored();
    memcpy(bytes + 200000, "in between", 10);
    memcpy(bytes + old_bytes, "at the end", 10);
    assert_ok(host_open(bob, "disk", RIG_WRITES, &file));
    assert_ok(host_write(&file, 200000, "in between", 10));
    assert_ok(host_sync(&file));
    assert_ok(host_write(&file, old_bytes, "at the end", 10));
    assert_ok(host_close(&file));
    assert_true(bytes_stored() > before);
    assert_true(bytes_stored() - before < old_bytes / 4);
    assert_stored(ann, "disk", bytes, sizeof bytes);
}

/* A file that begins small and is synced then does not go on in small blocks. */
static void a_file_that_grows_after_a_sync_has_few_blocks(void **state)
{
    static uint8_t bytes[60000];
    struct host_file file;
    uint64_t before = 0;
    uint64_t after = 0;

    (void)state;
    r.options.has_block_files = true; /* which can be counted */
    r.config.bounds.whole = 1000;
    r.config.bounds.stream = UINT32_MAX;
    r.options.settings.block_min_bytes = 1000;
    r.options.settings.block_max_bytes = DFS_BLOCK_BYTES_MAX;
    files_rig_start(&r);
    bytes_make(bytes, sizeof bytes, 1);
    assert_ok(host_open(ann, "trace", RIG_CREATES | RIG_WRITES, &file));
    assert_ok(host_write(&file, 0, bytes, 4000));
    assert_ok(host_sync(&file));
    for (unsigned i = 0; i < RIG_DATA; i++)
        before += sim_disk_usage(r.cluster->data[i].disk).files;
    assert_ok(host_write(&file, 4000, bytes + 4000, sizeof bytes - 4000));
    assert_ok(host_close(&file));
    for (unsigned i = 0; i < RIG_DATA; i++)
        after += sim_disk_usage(r.cluster->data[i].disk).files;
    assert_in_range(after - before, 3, 20); /* three copies of a few blocks */
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        test_both(what_one_host_has_closed_another_one_opens),
        test_both_unstarted(after_a_failed_first_close_the_name_has_to_be_looked_up),
        test_both(what_two_hosts_append_is_there_once),
        test_both(two_hosts_may_begin_a_log_at_once),
        test_both(a_file_that_was_only_created_replaces_nothing),
        test_both_unstarted(a_small_change_of_a_large_file_sends_its_block_only),
        test_both_unstarted(a_file_that_grows_after_a_sync_has_few_blocks),
        test_both(another_host_sees_nothing_of_a_file_before_it_is_closed),
        test_both(an_open_right_after_the_close_of_another_host_finds_its_version),
        test_both(a_sync_shows_the_file_to_others_while_it_stays_open),
        test_both_unstarted(a_sync_without_changes_replaces_no_version_of_another_host),
        test_both_unstarted(a_sync_after_the_last_close_puts_the_file_on_stable_storage),
        test_both_unstarted(a_sync_of_a_log_covers_what_another_host_has_appended),
        library_test(two_writers_keep_each_others_ranges),
        test_both(of_two_replacements_the_last_close_wins_whole),
        test(an_open_file_keeps_the_version_at_which_it_was_opened),
        test_both(a_replacement_of_an_open_file_is_another_node_of_the_same_entry),
        test_both(a_file_that_is_replaced_all_the_time_can_be_opened),
        test(an_open_long_after_its_lookup_finds_the_newest_version),
        test_both(a_version_of_the_same_host_stays_in_its_node),
        test(a_change_of_a_replaced_file_leaves_its_readers_alone),
        test(an_exclusive_create_takes_the_name_at_once),
        library_test(only_one_host_creates_a_file_exclusively),
        test_both(a_file_without_bytes_is_stored_too),
        test_both_unstarted(a_close_that_fails_says_so_and_leaves_the_old_version),
        test_both_unstarted(after_a_failed_close_of_one_handle_another_one_stores_it),
        test_both_unstarted(after_a_failed_close_readers_see_the_last_commit_again),
        test_unstarted(a_new_file_that_cannot_be_stored_is_not_there),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
