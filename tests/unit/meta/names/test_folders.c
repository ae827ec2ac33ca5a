/* Files, folders and symbolic links as programs know them: LOOK, READ_FOLDER, MAKE, SET_ATTRIBUTES, RENAME, UNLINK and SPACE. */
#include "tests/support/clients_test.h"

#include <stdio.h>
#include <string.h>

static void put(const char *path)
{
    assert_int_equal(crig_put(&r, ann, path, 0), DFS_OK);
}

/* As a mount stores a file. */
static enum dfs_status put_in_folder(const char *path, enum dfs_precondition precondition)
{
    const struct dfs_m_put_open open = {.is_extended = true,
                                        .operation = crig_operation(&r),
                                        .path = dfs_text_of(path),
                                        .precondition = (uint8_t)precondition,
                                        .in_folder = 1};

    if (crig_open_2(&r, ann, &open) != DFS_OK)
        return r.status;
    return crig_commit(&r, ann, NULL);
}

/* "a a/ b@": names in a folder, folders with '/', links with '@'; "+" at the end when there are more. */
static const char *names_behind(dfs_conn conn, const char *path, const char *after, uint32_t limit)
{
    static const char *const marks[DFS_KIND_LAST + 1] = {"?", "", "/", "@"};
    static char text[4096];
    const struct dfs_m_read_folder ask = {.path = dfs_text_of(path), .after = dfs_text_of(after), .limit = limit};
    const struct fake_message in = crig_ask(&r, conn, DFS_MSG_READ_FOLDER, &ask);
    size_t at = 0;

    if (in.number != DFS_MSG_FOLDER_PAGE)
        return dfs_status_name(r.status);
    text[0] = '\0';
    for (uint32_t i = 0; i < in.body->folder_page.items_count; i++) {
        const struct dfs_w_item *item = &in.body->folder_page.items[i];

        at += (size_t)snprintf(text + at, sizeof text - at, "%s%.*s%s", i == 0 ? "" : " ", (int)item->name.count,
                               item->name.at, marks[item->kind]);
    }
    (void)snprintf(text + at, sizeof text - at, "%s", in.body->folder_page.more != 0 ? " +" : "");
    return text;
}

static const char *names(const char *path)
{
    return names_behind(ann, path, "", 100);
}

static void restart(void)
{
    crig_restart(&r, 4);
    ann = crig_client(&r, 1, "rw:/");
}

static void a_folder_that_was_made_stays_when_it_is_empty(void **state)
{
    (void)state;
    assert_int_equal(crig_make(&r, ann, "made"), DFS_OK);
    assert_int_equal(crig_make(&r, ann, "made"), DFS_EXISTS);
    assert_int_equal(crig_make(&r, ann, "none/below"), DFS_NOT_FOUND);
    put("implied/file");
    put("made/file");
    assert_int_equal(crig_make(&r, ann, "made/file/below"), DFS_NOT_A_FOLDER);
    assert_string_equal(names(""), "implied/ made/");
    assert_int_equal(crig_unlink(&r, ann, "made", DFS_KIND_FOLDER), DFS_NOT_EMPTY);
    assert_int_equal(crig_remove(&r, ann, "made/file", 0), DFS_OK);
    assert_int_equal(crig_remove(&r, ann, "implied/file", 0), DFS_OK);
    assert_string_equal(names(""), "made/");
    restart();
    assert_string_equal(names(""), "made/");
    assert_string_equal(names("made"), "");
    assert_int_equal(crig_unlink(&r, ann, "made", DFS_KIND_FILE), DFS_IS_A_FOLDER);
    assert_int_equal(crig_unlink(&r, ann, "made", DFS_KIND_FOLDER), DFS_OK);
    assert_int_equal(crig_unlink(&r, ann, "made", DFS_KIND_FOLDER), DFS_NOT_FOUND);
    assert_string_equal(names(""), "");
    /* What was removed there still comes back to its path. */
    assert_int_equal(crig_restore(&r, ann, "made/file", 0), DFS_OK);
    assert_string_equal(names("made"), "file");
}

/* A program that empties a folder and fills it again expects it to be there all the time. */
static void a_folder_stays_when_a_program_removes_the_last_file(void **state)
{
    (void)state;
    put("one/file");
    put("two/file");
    assert_int_equal(crig_unlink(&r, ann, "one/file", DFS_KIND_FILE), DFS_OK);
    assert_int_equal(crig_rename(&r, ann, "two/file", "file"), DFS_OK);
    assert_string_equal(names(""), "file one/ two/");
    restart();
    assert_string_equal(names(""), "file one/ two/");
}

static void a_program_never_sees_a_file_and_a_folder_at_one_path(void **state)
{
    (void)state;
    put("a/b");
    put("c");
    assert_int_equal(put_in_folder("a", DFS_IF_ANY), DFS_IS_A_FOLDER);
    assert_int_equal(put_in_folder("c/d", DFS_IF_ANY), DFS_NOT_A_FOLDER);
    assert_int_equal(put_in_folder("none/d", DFS_IF_ANY), DFS_NOT_FOUND);
    assert_int_equal(put_in_folder("a/b", DFS_IF_ABSENT), DFS_EXISTS);
    assert_int_equal(put_in_folder("a/d", DFS_IF_ABSENT), DFS_OK);
    assert_int_equal(crig_make(&r, ann, "c"), DFS_EXISTS);
    assert_int_equal(crig_link(&r, ann, "c", "a"), DFS_EXISTS);
    assert_string_equal(names(""), "a/ c");
    /* An object store may have both: then programs see the folder. */
    put("a");
    assert_int_equal(crig_look(&r, ann, "a")->kind, DFS_KIND_FOLDER);
    assert_string_equal(crig_list(&r, ann, "", "", false, 100), "a a/ c");
}

/* Two programs create the same file, each to be the only one. */
static void an_exclusive_create_fails_if_another_one_came_first(void **state)
{
    const struct dfs_m_put_open open = {.is_extended = true,
                                        .operation = crig_operation(&r),
                                        .path = dfs_text_of("lock"),
                                        .precondition = DFS_IF_ABSENT,
                                        .in_folder = 1};

    (void)state;
    assert_int_equal(crig_open_2(&r, ann, &open), DFS_OK);
    const struct crig_upload first = r.upload;

    assert_int_equal(put_in_folder("lock", DFS_IF_ABSENT), DFS_OK);
    r.upload = first;
    assert_int_equal(crig_commit(&r, ann, NULL), DFS_EXISTS);
    assert_int_equal(crig_version(&r, ann, "lock"), 1);
}

static void set(const char *path, uint32_t sets, uint64_t entry, enum dfs_status expected)
{
    const struct dfs_m_set_attributes ask = {
        .operation = crig_operation(&r),
        .path = dfs_text_of(path),
        .entry = entry,
        .sets = sets,
        .attributes = {.mode = 0600, .uid = 1000, .gid = 100, .modified_ns = 5 * DFS_SECONDS + 7}};

    (void)crig_ask(&r, ann, DFS_MSG_SET_ATTRIBUTES, &ask);
    assert_int_equal(r.status, expected);
}

static void assert_attributes(const char *path, uint32_t mode, uint32_t uid, uint32_t gid, uint64_t modified_ns)
{
    const struct dfs_w_item *item = crig_look(&r, ann, path);

    assert_non_null(item);
    assert_int_equal(item->attributes.mode, mode);
    assert_int_equal(item->attributes.uid, uid);
    assert_int_equal(item->attributes.gid, gid);
    assert_int_equal(item->attributes.modified_ns, modified_ns);
}

static void attributes_are_set_one_by_one_and_stay(void **state)
{
    const uint64_t wall = r.n.f.wall;

    (void)state;
    put("file");
    assert_int_equal(crig_make(&r, ann, "folder"), DFS_OK);
    assert_attributes("file", 0644, DFS_NOBODY, DFS_NOBODY, wall);
    assert_int_equal(crig_look(&r, ann, "folder")->attributes.mode, 0750);
    for (unsigned i = 0; i < 2; i++) {
        const char *path = i == 0 ? "file" : "folder";

        set(path, DFS_SETS_MODE, 0, DFS_OK);
        set(path, DFS_SETS_UID | DFS_SETS_MODIFIED, 0, DFS_OK);
        assert_attributes(path, 0600, 1000, i == 0 ? DFS_NOBODY : 0, 5 * DFS_SECONDS + 7);
        set(path, DFS_SETS_GID, 0, DFS_OK);
        set(path, DFS_SETS_GID, 12345, DFS_NOT_FOUND); /* something else is there now */
    }
    set("none", DFS_SETS_MODE, 0, DFS_NOT_FOUND);
    restart();
    assert_attributes("file", 0600, 1000, 100, 5 * DFS_SECONDS + 7);
    assert_attributes("folder", 0600, 1000, 100, 5 * DFS_SECONDS + 7);
    /* A new version has them too, but for the time. */
    r.n.f.wall += DFS_SECONDS;
    put("file");
    assert_attributes("file", 0600, 1000, 100, r.n.f.wall);
}

/* Programs take two names with the same number for one file (st_ino). */
static void a_file_has_one_number_whatever_happens_to_it(void **state)
{
    uint64_t file;
    uint64_t folder;

    (void)state;
    put("a/file");
    put("a/other");
    file = crig_look(&r, ann, "a/file")->entry;
    folder = crig_look(&r, ann, "a")->entry;
    assert_int_not_equal(crig_look(&r, ann, "a/other")->entry, file);
    put("a/file");
    assert_int_equal(crig_look(&r, ann, "a/file")->entry, file);
    assert_int_equal(crig_rename(&r, ann, "a", "b"), DFS_OK);
    assert_int_equal(crig_rename(&r, ann, "b/file", "b/other"), DFS_OK);
    assert_int_equal(crig_move(&r, ann, "b/other", "c", false), DFS_OK);
    restart();
    assert_int_equal(crig_look(&r, ann, "c")->entry, file);
    assert_int_equal(crig_look(&r, ann, "b")->entry, folder);
    /* A version that stayed behind becomes another file when it comes back. */
    assert_int_equal(crig_restore(&r, ann, "b/file", 1), DFS_OK);
    assert_int_not_equal(crig_look(&r, ann, "b/file")->entry, file);
}

static void links_say_where_they_lead(void **state)
{
    const struct dfs_m_get_open get = {.path = dfs_text_of("link")};
    const struct dfs_w_item *item;

    (void)state;
    put("file");
    assert_int_equal(crig_link(&r, ann, "link", "../elsewhere/file"), DFS_OK);
    assert_int_equal(crig_link(&r, ann, "empty", ""), DFS_BAD_REQUEST);
    assert_string_equal(names(""), "file link@");
    for (unsigned i = 0; i < 2; i++) {
        item = crig_look(&r, ann, "link");
        assert_int_equal(item->kind, DFS_KIND_LINK);
        assert_int_equal(item->size_bytes, strlen("../elsewhere/file"));
        assert_int_equal(item->target.count, strlen("../elsewhere/file"));
        assert_memory_equal(item->target.at, "../elsewhere/file", item->target.count);
        restart();
    }
    (void)crig_ask(&r, ann, DFS_MSG_GET_OPEN, &get);
    assert_int_equal(r.status, DFS_BAD_REQUEST);
    assert_int_equal(crig_rename(&r, ann, "link", "file"), DFS_OK);
    assert_string_equal(names(""), "file@");
    /* A file that replaces a link has nothing of it. */
    put("file");
    assert_attributes("file", 0644, DFS_NOBODY, DFS_NOBODY, r.n.f.wall);
    assert_int_equal(crig_unlink(&r, ann, "file", DFS_KIND_FILE), DFS_OK);
    assert_int_equal(crig_restore(&r, ann, "file", 3), DFS_OK); /* the link again */
    assert_int_equal(crig_look(&r, ann, "file")->kind, DFS_KIND_LINK);
}

static void a_rename_is_done_or_refused_as_programs_expect(void **state)
{
    static const struct {
        const char *from;
        const char *to;
        enum dfs_status status;
        const char *names; /* of the root, after it */
    } cases[] = {
        {"none", "x", DFS_NOT_FOUND, "empty/ file full/ other"},
        {"file", "none/x", DFS_NOT_FOUND, "empty/ file full/ other"},
        {"file", "other/x", DFS_NOT_A_FOLDER, "empty/ file full/ other"},
        {"file", "a//b", DFS_BAD_REQUEST, "empty/ file full/ other"},
        {"file", "full", DFS_IS_A_FOLDER, "empty/ file full/ other"},
        {"full", "file", DFS_NOT_A_FOLDER, "empty/ file full/ other"},
        {"empty", "full", DFS_NOT_EMPTY, "empty/ file full/ other"},
        {"full", "full/below", DFS_BAD_REQUEST, "empty/ file full/ other"},
        {"", "x", DFS_BAD_REQUEST, "empty/ file full/ other"},
        {"full", "full", DFS_OK, "empty/ file full/ other"},
        {"file", "other", DFS_OK, "empty/ full/ other"},
        {"full", "empty", DFS_OK, "empty/ other"},
        {"empty/below", "below", DFS_OK, "below/ empty/ other"},
        {"below", "empty/below", DFS_OK, "empty/ other"},
    };

    (void)state;
    assert_int_equal(crig_make(&r, ann, "empty"), DFS_OK);
    put("file");
    put("full/below/file");
    put("other");
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        if (crig_rename(&r, ann, cases[i].from, cases[i].to) != cases[i].status)
            fail_msg("%s to %s: %s", cases[i].from, cases[i].to, dfs_status_name(r.status));
        assert_string_equal(names(""), cases[i].names);
    }
    assert_string_equal(crig_list(&r, ann, "", "", true, 9), "empty/below/file other");
    restart();
    assert_string_equal(crig_list(&r, ann, "", "", true, 9), "empty/below/file other");
    /* What was replaced is in the trash. */
    assert_int_equal(crig_restore(&r, ann, "other", 0), DFS_OK);
    assert_int_equal(crig_look(&r, ann, "other")->version, r.n.meta->ns->sequence);
}

static void everything_in_a_folder_moves_with_it(void **state)
{
    struct dfs_m_put_open open = {
        .is_extended = true, .operation = crig_operation(&r), .path = dfs_text_of("a/b/new"), .in_folder = 1};
    struct crig_upload uploads[2];

    (void)state;
    put("a/b/file");
    put("a/b/file");
    put("a/gone");
    assert_int_equal(crig_remove(&r, ann, "a/gone", 0), DFS_OK);
    /* Both are being stored: one in this folder, the other at this path. */
    assert_int_equal(crig_open_2(&r, ann, &open), DFS_OK);
    uploads[0] = r.upload;
    open =
        (struct dfs_m_put_open){.is_extended = true, .operation = crig_operation(&r), .path = dfs_text_of("a/b/key")};
    assert_int_equal(crig_open_2(&r, ann, &open), DFS_OK);
    uploads[1] = r.upload;

    assert_int_equal(crig_rename(&r, ann, "a", "moved"), DFS_OK);
    for (unsigned i = 0; i < 2; i++) {
        r.upload = uploads[i];
        assert_int_equal(crig_commit(&r, ann, NULL), DFS_OK);
    }
    for (unsigned i = 0; i < 2; i++) {
        assert_string_equal(crig_list(&r, ann, "", "", true, 9), "a/b/key moved/b/file moved/b/new");
        restart();
    }
    assert_int_equal(crig_restore(&r, ann, "moved/gone", 0), DFS_OK);
    assert_int_equal(crig_restore(&r, ann, "moved/b/file", 1), DFS_OK);
}

/* An empty folder is replaced, but what was removed in it can still be found. */
static void the_trash_of_a_replaced_folder_is_kept_beside_it(void **state)
{
    const struct dfs_m_trash ask = {.prefix = {.at = "old (removed ", .count = 13}};
    char path[DFS_PATH_BYTES_MAX + 1];
    struct fake_message in;

    (void)state;
    assert_int_equal(crig_make(&r, ann, "old"), DFS_OK);
    put("old/file");
    assert_int_equal(crig_remove(&r, ann, "old/file", 0), DFS_OK);
    put("new/file");
    assert_int_equal(crig_rename(&r, ann, "new", "old"), DFS_OK);
    assert_string_equal(crig_list(&r, ann, "", "", true, 9), "old/file");
    restart();
    assert_string_equal(names(""), "old/");
    in = crig_ask(&r, ann, DFS_MSG_TRASH, &ask);
    assert_int_equal(in.number, DFS_MSG_TRASH_PAGE);
    assert_int_equal(in.body->trash_page.versions_count, 1);
    (void)snprintf(path, sizeof path, "%.*s", (int)in.body->trash_page.versions[0].path.count,
                   in.body->trash_page.versions[0].path.at);
    assert_int_equal(crig_restore(&r, ann, path, 0), DFS_OK);
    assert_string_equal(crig_list(&r, ann, "old/", "", true, 9), "old/file");
}

/* A path has at most 1024 bytes, wherever its folder is moved. */
static void a_folder_is_not_moved_where_its_paths_get_too_long(void **state)
{
    char deep[1001];
    char name[31];

    (void)state;
    memset(deep, 'x', sizeof deep - 1);
    deep[sizeof deep - 1] = '\0';
    memset(name, 'y', sizeof name - 1);
    name[sizeof name - 1] = '\0';
    deep[1] = '/';
    put(deep);
    assert_int_equal(crig_rename(&r, ann, "x", name), DFS_TOO_LARGE);
    name[25] = '\0';
    assert_int_equal(crig_rename(&r, ann, "x", name), DFS_OK); /* 25 + 999: exactly as long as possible */
    assert_int_equal(crig_unlink(&r, ann, crig_list(&r, ann, "", "", true, 9), DFS_KIND_FILE), DFS_OK);
    assert_int_equal(crig_rename(&r, ann, name, "longer-than-it-was-before-x"),
                     DFS_TOO_LARGE); /* the trash counts too */
}

static void a_long_path_that_is_gone_does_not_forbid_a_move(void **state)
{
    char deep[DFS_PATH_BYTES_MAX + 1] = {0};

    (void)state;
    memset(deep, 'x', DFS_PATH_BYTES_MAX);
    deep[1] = deep[3] = '/';
    const struct dfs_m_purge purge = {.operation = crig_operation(&r), .path = dfs_text_of(deep)};

    put("x/x/stays");
    put(deep);
    assert_int_equal(crig_remove(&r, ann, deep, 0), DFS_OK);
    assert_int_equal(crig_rename(&r, ann, "x", "xx"), DFS_TOO_LARGE);
    (void)crig_ask(&r, ann, DFS_MSG_PURGE, &purge);
    assert_int_equal(r.status, DFS_OK);
    assert_int_equal(crig_rename(&r, ann, "x", "xx"), DFS_OK);
    put(deep);
    assert_int_equal(crig_move(&r, ann, deep, "short", false), DFS_OK);
    put("x/stays");
    put("y/stays");
    assert_int_equal(crig_rename(&r, ann, "x", "y/longer"), DFS_OK);
    assert_int_equal(crig_rename(&r, ann, "y", "yy"), DFS_OK);
    restart();
    assert_string_equal(crig_list(&r, ann, "", "", true, 9), "short xx/x/stays yy/longer/stays yy/stays");
}

static void the_first_moment_of_1970_is_a_time_like_any_other(void **state)
{
    const struct dfs_m_set_attributes ask = {
        .operation = crig_operation(&r), .path = dfs_text_of("file"), .kind = DFS_KIND_FILE, .sets = DFS_SETS_MODIFIED};

    (void)state;
    put("file");
    (void)crig_ask(&r, ann, DFS_MSG_SET_ATTRIBUTES, &ask);
    assert_attributes("file", 0644, DFS_NOBODY, DFS_NOBODY, 0);
    restart();
    assert_attributes("file", 0644, DFS_NOBODY, DFS_NOBODY, 0);
}

/* A list shows it with a '/' behind. */
static void a_folder_has_a_path_that_lists_can_show(void **state)
{
    char path[DFS_PATH_BYTES_MAX + 1];

    (void)state;
    memset(path, 'x', sizeof path - 1);
    path[sizeof path - 1] = '\0';
    path[1] = '/';
    assert_int_equal(crig_make(&r, ann, path), DFS_TOO_LARGE);
    assert_int_equal(crig_make(&r, ann, "x"), DFS_OK);
    assert_int_equal(crig_make(&r, ann, "y"), DFS_OK);
    assert_int_equal(crig_rename(&r, ann, "y", path), DFS_TOO_LARGE);
    path[sizeof path - 2] = '\0';
    assert_int_equal(crig_rename(&r, ann, "y", path), DFS_OK);
    assert_int_equal(strlen(crig_list(&r, ann, "x/", "", false, 9)), DFS_PATH_BYTES_MAX);
    assert_string_equal(crig_list(&r, ann, "/", "", false, 9), "");
    restart();
    assert_int_equal(crig_rename(&r, ann, "x", "xx"), DFS_TOO_LARGE);
}

/* Metadata finds a name by a number of 32 bits, and must not run out of them in the middle of a change. */
static void no_name_is_added_when_metadata_has_no_numbers_left(void **state)
{
    uint32_t *count =
        &r.n.meta->ns->paths.pools[META_PATHS_CLASSES - 1].count; /* of the longest names: the test has none */

    (void)state;
    put("file");
    put("folder/file");
    *count += UINT32_C(1) << META_PATH_CLASS_SHIFT;
    assert_int_equal(crig_put(&r, ann, "new", 0), DFS_NO_SPACE);
    assert_int_equal(crig_make(&r, ann, "new"), DFS_NO_SPACE);
    assert_int_equal(crig_link(&r, ann, "new", "file"), DFS_NO_SPACE);
    assert_int_equal(crig_rename(&r, ann, "file", "new"), DFS_NO_SPACE);
    assert_int_equal(crig_rename(&r, ann, "folder", "new"), DFS_NO_SPACE);
    assert_int_equal(crig_move(&r, ann, "file", "new", false), DFS_NO_SPACE);
    assert_int_equal(crig_unlink(&r, ann, "file", DFS_KIND_FILE), DFS_OK);
    *count -= UINT32_C(1) << META_PATH_CLASS_SHIFT;
    assert_string_equal(names(""), "folder/");
    assert_int_equal(crig_rename(&r, ann, "folder", "new"), DFS_OK);
}

static void a_repeated_change_of_names_is_made_once(void **state)
{
    struct dfs_m_rename move = {.path = dfs_text_of("a"), .to_path = dfs_text_of("b"), .in_folder = 1};
    struct dfs_m_unlink gone = {.path = dfs_text_of("c"), .kind = DFS_KIND_FILE, .in_folder = 1};

    (void)state;
    put("a/file");
    put("c");
    move.operation = crig_operation(&r);
    gone.operation = crig_operation(&r);
    for (unsigned i = 0; i < 3; i++) {
        (void)crig_ask(&r, ann, DFS_MSG_RENAME, &move);
        assert_int_equal(r.status, DFS_OK);
        (void)crig_ask(&r, ann, DFS_MSG_UNLINK, &gone);
        assert_int_equal(r.status, DFS_OK);
        if (i == 0) {
            put("a/new");
            put("c");
        } else {
            restart();
        }
    }
    assert_string_equal(crig_list(&r, ann, "", "", true, 9), "a/new b/file c");
    /* A refusal stays one as well. */
    gone = (struct dfs_m_unlink){
        .operation = crig_operation(&r), .path = dfs_text_of("c"), .kind = DFS_KIND_FILE, .if_version = 1};
    (void)crig_ask(&r, ann, DFS_MSG_UNLINK, &gone);
    assert_int_equal(r.status, DFS_PRECONDITION_FAILED);
    gone.if_version = 0;
    (void)crig_ask(&r, ann, DFS_MSG_UNLINK, &gone);
    assert_int_equal(r.status, DFS_PRECONDITION_FAILED);
}

static void folders_know_when_names_came_and_went(void **state)
{
    uint64_t times[2] = {0, 0};

    (void)state;
    assert_int_equal(crig_make(&r, ann, "a"), DFS_OK);
    assert_int_equal(crig_make(&r, ann, "b"), DFS_OK);
    for (unsigned step = 0; step < 5; step++) {
        r.n.f.wall += DFS_SECONDS;
        if (step == 0)
            put("a/file");
        else if (step == 1)
            put("a/file"); /* no name comes or goes */
        else if (step == 2)
            assert_int_equal(crig_rename(&r, ann, "a/file", "b/file"), DFS_OK);
        else if (step == 3)
            assert_int_equal(crig_make(&r, ann, "a/folder"), DFS_OK);
        else
            assert_int_equal(crig_unlink(&r, ann, "b/file", DFS_KIND_FILE), DFS_OK);
        const bool touches_a = step == 0 || step == 2 || step == 3;
        const bool touches_b = step == 2 || step == 4;

        times[0] = touches_a ? r.n.f.wall : times[0];
        times[1] = touches_b ? r.n.f.wall : times[1];
        assert_int_equal(crig_look(&r, ann, "a")->attributes.modified_ns, times[0]);
        if (times[1] != 0)
            assert_int_equal(crig_look(&r, ann, "b")->attributes.modified_ns, times[1]);
    }
}

static void pages_of_a_folder_go_on_behind_a_name(void **state)
{
    char target[DFS_TARGET_BYTES_MAX + 1];
    char name[32] = "";
    unsigned found = 0;
    unsigned pages = 0;

    (void)state;
    put("a");
    put("a/b");
    put("a-z");
    put("b");
    assert_int_equal(crig_link(&r, ann, "c", "b"), DFS_OK);
    assert_string_equal(names_behind(ann, "", "", 2), "a a-z +");
    assert_string_equal(names_behind(ann, "", "a-z", 2), "a/ b +");
    assert_string_equal(names_behind(ann, "", "a/", 2), "b c@");
    assert_string_equal(names_behind(ann, "", "bb", 2), "c@"); /* it need not be there any more */
    assert_string_equal(names_behind(ann, "", "c", 2), "");
    assert_string_equal(names_behind(ann, "none", "", 2), "NOT_FOUND");
    assert_string_equal(names_behind(ann, "b", "", 2), "NOT_A_FOLDER");

    /* A page passes no frame, however much there is to say of each name. */
    memset(target, 't', sizeof target - 1);
    target[sizeof target - 1] = '\0';
    assert_int_equal(crig_make(&r, ann, "many"), DFS_OK);
    for (unsigned i = 0; i < 150; i++) {
        (void)snprintf(name, sizeof name, "many/%03u", i);
        assert_int_equal(crig_link(&r, ann, name, target), DFS_OK);
    }
    name[0] = '\0';
    for (bool more = true; more; pages++) {
        const struct dfs_m_read_folder ask = {
            .path = dfs_text_of("many"), .after = dfs_text_of(name), .limit = DFS_LIST_PAGE_MAX};
        const struct fake_message in = crig_ask(&r, ann, DFS_MSG_READ_FOLDER, &ask);

        assert_int_equal(in.number, DFS_MSG_FOLDER_PAGE);
        more = in.body->folder_page.more != 0;
        found += in.body->folder_page.items_count;
        (void)snprintf(name, sizeof name, "%03u", found - 1);
    }
    assert_int_equal(found, 150);
    assert_in_range(pages, 2, 5);
}

/* A client that may work in home/bob can walk there from the root, and sees nothing else on the way. */
static void a_scope_leads_through_the_folders_above_it(void **state)
{
    dfs_conn bob;

    (void)state;
    put("home/ann/x");
    put("home/bob/y");
    put("home/file");
    put("other/z");
    bob = crig_client(&r, 2, "rw:/home/bob");
    assert_string_equal(names_behind(bob, "", "", 9), "home/");
    assert_string_equal(names_behind(bob, "home", "", 9), "bob/");
    assert_string_equal(names_behind(bob, "home/bob", "", 9), "y");
    assert_string_equal(names_behind(bob, "home/ann", "", 9), "DENIED");
    assert_int_equal(crig_look(&r, bob, "")->kind, DFS_KIND_FOLDER);
    assert_int_equal(crig_look(&r, bob, "home")->kind, DFS_KIND_FOLDER);
    assert_null(crig_look(&r, bob, "home/ann"));
    assert_null(crig_look(&r, bob, "home/file"));
    assert_int_equal(r.status, DFS_DENIED);
    assert_int_equal(crig_make(&r, bob, "home/new"), DFS_DENIED);
    assert_int_equal(crig_make(&r, bob, "home/bob/new"), DFS_OK);
    assert_int_equal(crig_rename(&r, bob, "home/bob/new", "home/new"), DFS_DENIED);
    assert_int_equal(crig_rename(&r, bob, "home/ann", "home/bob/ann"), DFS_DENIED);
    assert_int_equal(crig_unlink(&r, bob, "home/ann/x", DFS_KIND_FILE), DFS_DENIED);
}

/* A page ends after so many names, seen or not, that metadata does not stall. */
static void names_of_others_do_not_stall_metadata(void **state)
{
    dfs_conn bob;

    (void)state;
    tear_down(state);
    crig_init(&r);
    r.n.config.bounds.list_looks = 3;
    crig_start(&r, 4);
    ann = crig_client(&r, 1, "rw:/");
    put("a");
    put("b/x");
    put("c");
    put("d");
    put("e/x");
    bob = crig_client(&r, 2, "r:/b r:/e");
    assert_string_equal(names_behind(bob, "", "", 9), "b/ +");
    assert_string_equal(names_behind(bob, "", "b/", 9), "e/");
    bob = crig_client(&r, 2, "r:/e");
    assert_string_equal(names_behind(bob, "", "", 9), "TOO_LARGE");
    assert_string_equal(names_behind(bob, "e", "", 9), "x");
}

/* Clients of version 1, as all of this rig are, know neither empty folders nor links. */
static void older_clients_can_work_with_what_newer_ones_made(void **state)
{
    const struct dfs_m_get_open get = {.path = dfs_text_of("link")};

    (void)state;
    put("a/file");
    assert_int_equal(crig_make(&r, ann, "empty"), DFS_OK);
    assert_int_equal(crig_link(&r, ann, "link", "a/file"), DFS_OK);
    assert_int_equal(crig_rename(&r, ann, "a", "b"), DFS_OK);
    assert_string_equal(crig_list(&r, ann, "", "", false, 9), "b/ empty/ link");
    assert_string_equal(crig_list(&r, ann, "", "", true, 9), "b/file link");
    (void)crig_ask(&r, ann, DFS_MSG_GET_OPEN, &get);
    assert_int_equal(r.status, DFS_BAD_REQUEST);
    assert_non_null(strstr(r.words, "symbolic link"));
    put("empty/file");
    assert_int_equal(crig_move(&r, ann, "link", "empty/link", false), DFS_OK);
    assert_int_equal(crig_remove(&r, ann, "empty/link", 0), DFS_OK);
    assert_string_equal(crig_list(&r, ann, "", "", true, 9), "b/file empty/file");
}

static void space_counts_the_copies_that_are_wanted(void **state)
{
    const struct dfs_m_space ask = {0};
    struct dfs_m_space_done before;
    struct dfs_m_space_done after;
    struct fake_message in;

    (void)state;
    in = crig_ask(&r, ann, DFS_MSG_SPACE, &ask);
    assert_int_equal(in.number, DFS_MSG_SPACE_DONE);
    before = in.body->space_done;
    assert_int_equal(crig_put(&r, ann, "file", 1000000), DFS_OK);
    assert_int_equal(crig_make(&r, ann, "folder"), DFS_OK);
    in = crig_ask(&r, ann, DFS_MSG_SPACE, &ask);
    after = in.body->space_done;
    assert_int_equal(after.files, before.files + 1);
    assert_int_equal(after.capacity_bytes - after.usable_bytes, before.capacity_bytes - before.usable_bytes + 1000000);
    assert_in_range(after.usable_bytes, 1, r.n.nodes[0].capacity_bytes * 4 / 3);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_folder_that_was_made_stays_when_it_is_empty, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_folder_stays_when_a_program_removes_the_last_file, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_program_never_sees_a_file_and_a_folder_at_one_path, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_exclusive_create_fails_if_another_one_came_first, set_up, tear_down),
        cmocka_unit_test_setup_teardown(attributes_are_set_one_by_one_and_stay, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_file_has_one_number_whatever_happens_to_it, set_up, tear_down),
        cmocka_unit_test_setup_teardown(links_say_where_they_lead, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_rename_is_done_or_refused_as_programs_expect, set_up, tear_down),
        cmocka_unit_test_setup_teardown(everything_in_a_folder_moves_with_it, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_trash_of_a_replaced_folder_is_kept_beside_it, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_long_path_that_is_gone_does_not_forbid_a_move, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_first_moment_of_1970_is_a_time_like_any_other, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_folder_is_not_moved_where_its_paths_get_too_long, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_folder_has_a_path_that_lists_can_show, set_up, tear_down),
        cmocka_unit_test_setup_teardown(no_name_is_added_when_metadata_has_no_numbers_left, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_repeated_change_of_names_is_made_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(folders_know_when_names_came_and_went, set_up, tear_down),
        cmocka_unit_test_setup_teardown(pages_of_a_folder_go_on_behind_a_name, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_scope_leads_through_the_folders_above_it, set_up, tear_down),
        cmocka_unit_test_setup_teardown(names_of_others_do_not_stall_metadata, set_up, tear_down),
        cmocka_unit_test_setup_teardown(older_clients_can_work_with_what_newer_ones_made, set_up, tear_down),
        cmocka_unit_test_setup_teardown(space_counts_the_copies_that_are_wanted, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
