/* The requests of the S3 gateway that change or look up one object. */
#include "tests/support/sessions_test.h"

#include "core/meta/persist/apply.h"
#include "core/wire/acl.h"

#define T(text) dfs_text_of(text)
#define OBJECT(...) ((struct dfs_m_put_open){.is_object = 1, __VA_ARGS__})

static struct dfs_w_property etag = {{"s3.etag", 7}, {"abc", 3}};

static enum dfs_status ask(dfs_conn conn, uint32_t number, const void *body)
{
    assert_int_not_equal(crig_ask(&r, conn, number, body).number, 0);
    return r.status;
}

/* With the newest protocol, and without a session. */
static dfs_conn connect_as(unsigned client, const char *scope)
{
    struct fake_mount gateway = {.rig = &r, .client = client, .scope = scope};

    mount_connect(&gateway);
    return gateway.conn;
}

static void restart_server(bool from_checkpoint)
{
    restart(from_checkpoint);
    nrig_live(&r.n, 2 * DFS_LEASE_NS); /* a new leader waits for the leases of its predecessor */
    ann = connect_as(1, "rw:/");
}

/* Opens an upload of one block, and stores that. */
static enum dfs_status begin(dfs_conn conn, struct dfs_m_put_open open)
{
    open.is_extended = true;
    open.operation = crig_operation(&r);
    open.size_bytes = MOUNT_BLOCK_BYTES;
    if (crig_open_2(&r, conn, &open) == DFS_OK)
        crig_store_all(&r);
    return r.status;
}

static struct dfs_m_put_commit commit_message(void)
{
    struct dfs_m_put_commit commit = crig_commit_message(&r);

    commit.is_extended = true;
    commit.last = 1;
    commit.receipts = r.upload.receipts;
    commit.receipts_count = r.upload.receipts_count;
    commit.properties = &etag;
    commit.properties_count = 1;
    return commit;
}

static enum dfs_status commit(dfs_conn conn)
{
    const struct dfs_m_put_commit message = commit_message();

    return ask(conn, DFS_MSG_PUT_COMMIT, &message);
}

static enum dfs_status put(struct dfs_m_put_open open)
{
    return begin(ann, open) == DFS_OK ? commit(ann) : r.status;
}

static enum dfs_status make(const char *path, const char *required)
{
    return ask(ann, DFS_MSG_MAKE,
               &(struct dfs_m_make){.operation = crig_operation(&r),
                                    .path = T(path),
                                    .kind = DFS_KIND_FOLDER,
                                    .is_object = 1,
                                    .required = T(required)});
}

static enum dfs_status erase(const char *path, enum dfs_kind kind, bool discards)
{
    return ask(ann, DFS_MSG_UNLINK,
               &(struct dfs_m_unlink){.operation = crig_operation(&r),
                                      .path = T(path),
                                      .kind = (uint8_t)kind,
                                      .is_object = 1,
                                      .discards = discards});
}

/* NULL: r.status says why not. */
static const struct dfs_m_looked *look(dfs_conn conn, const char *path, enum dfs_kind kind)
{
    const struct fake_message in =
        crig_ask(&r, conn, DFS_MSG_LOOK, &(struct dfs_m_look){.path = T(path), .kind = (uint8_t)kind, .is_object = 1});

    return in.number == DFS_MSG_LOOKED ? &in.body->looked : NULL;
}

static void chown_mod(const char *path, uint32_t owner, uint32_t mode)
{
    assert_ok(ask(ann, DFS_MSG_SET_ATTRIBUTES,
                  &(struct dfs_m_set_attributes){.operation = crig_operation(&r),
                                                 .path = T(path),
                                                 .sets = DFS_SETS_ALL & ~DFS_SETS_MODIFIED,
                                                 .attributes = {.mode = mode, .uid = owner, .gid = owner + 1}}));
}

static void assert_owner(const char *path, uint32_t owner, uint32_t mode)
{
    const struct dfs_w_item *item = crig_look(&r, ann, path);

    assert_non_null(item);
    assert_int_equal(item->attributes.mode, mode);
    assert_int_equal(item->attributes.uid, owner);
    assert_int_equal(item->attributes.gid, owner + 1);
}

static void hard_link(const char *path, const char *to_path)
{
    assert_ok(ask(ann, DFS_MSG_LINK,
                  &(struct dfs_m_link){.operation = crig_operation(&r), .path = T(path), .to_path = T(to_path)}));
}

static void set_xattr(const char *path, const char *name, const void *value, size_t bytes)
{
    struct dfs_xattrs_text text;

    assert_ok(dfs_xattr_encode(name, value, bytes, &text));
    assert_ok(ask(
        ann, DFS_MSG_SET_XATTR,
        &(struct dfs_m_set_xattr){.operation = crig_operation(&r), .path = T(path), .xattr = dfs_xattrs_view(&text)}));
}

/* user::rw-, user:7:rw-, group::r--, mask::rw-, other::--- */
static void set_acl(const char *path, const char *name)
{
    static const uint8_t acl[] = {2, 0, 0,   0,   1,   0,   6,  0, 255, 255, 255, 255, 2,   0,  6,
                                  0, 7, 0,   0,   0,   4,   0,  4, 0,   255, 255, 255, 255, 16, 0,
                                  6, 0, 255, 255, 255, 255, 32, 0, 0,   0,   255, 255, 255, 255};

    set_xattr(path, name, acl, sizeof acl);
}

static bool has_xattr(const char *path, const char *name)
{
    const struct meta_attributes attributes = meta_version_attributes(r.n.meta->ns, current(path));
    struct dfs_xattr xattr;

    return dfs_xattrs_find((struct dfs_text){attributes.xattrs, attributes.xattrs_bytes}, name, &xattr);
}

static int set_up_objects(void **state)
{
    (void)set_up_mounts(state);
    two = mount_start(&r, 4, "rwa:/");
    ann = connect_as(1, "rw:/");
    return 0;
}

static void snapshot(const char *path)
{
    assert_ok(ask(two.conn, DFS_MSG_SET_SNAPSHOT,
                  &(struct dfs_m_set_snapshot){.operation = crig_operation(&r), .path = T(path), .name = T("s")}));
}

static void limit_files(const char *path, uint64_t files)
{
    assert_ok(ask(two.conn, DFS_MSG_SET_QUOTA,
                  &(struct dfs_m_set_quota){
                      .operation = crig_operation(&r), .path = T(path), .sets_files = 1, .files_max = files}));
}

/* Lets hidden versions expire. */
static void pass_expiry(void)
{
    assert_ok(mount_close_session(&one, one.session));
    assert_ok(mount_close_session(&two, two.session));
    nrig_live(&r.n, 2 * DFS_SESSION_TIMEOUT_NS);
    ann = connect_as(1, "rw:/");
}

/* Uploads ------------------------------------------------------------------------------------------------ */

static void an_object_is_a_new_inode(void **state)
{
    (void)state;
    chown_mod("dir/file", 10, 04751);
    set_xattr("dir/file", "user.a", "b", 1);
    hard_link("dir/file", "dir/link");
    assert_ok(put(OBJECT(.path = T("dir/file"))));
    for (int i = 0; i < 3; i++) {
        assert_int_not_equal(current("dir/file")->entry, entry);
        assert_owner("dir/file", 10, 0751);
        assert_false(has_xattr("dir/file", "user.a"));
        assert_int_equal(current("dir/link")->entry, entry);
        assert_true(dfs_id_equal(&current("dir/link")->file.id, &first) && has_xattr("dir/link", "user.a"));
        assert_int_equal(trash_count(), 1);
        restart_server(i == 1);
    }
}

static void an_open_writer_cannot_change_the_object(void **state)
{
    (void)state;
    assert_ok(put(OBJECT(.path = T("dir/file"))));
    const struct dfs_id object = r.upload.file;

    assert_ok(mount_edit(&one, entry, DFS_EDIT_APPEND));
    assert_true(dfs_id_equal(&current("dir/file")->file.id, &object));
}

static void new_objects_inherit_from_their_directory(void **state)
{
    (void)state;
    chown_mod("dir", 10, 02750);
    assert_ok(put(OBJECT(.path = T("dir/a/b/c"))));
    assert_owner("dir/a", 10, 02750);
    assert_owner("dir/a/b", 10, 02750);
    assert_owner("dir/a/b/c", 10, 0640);
    assert_false(look(ann, "dir/a", DFS_KIND_FOLDER)->is_explicit);
    assert_ok(erase("dir/a/b/c", DFS_KIND_FILE, false));
    assert_null(look(ann, "dir/a", DFS_KIND_FOLDER));

    chown_mod("dir", 20, 01777); /* the trash has kept the two directories */
    assert_ok(put(OBJECT(.path = T("dir/a/b/c"))));
    restart_server(false);
    assert_owner("dir/a", 20, 01777);
    assert_owner("dir/a/b/c", 20, 0664);
}

static void objects_get_acls(void **state)
{
    (void)state;
    chown_mod("dir", 10, 0700);
    set_acl("dir", DFS_XATTR_ACCESS_ACL);
    assert_ok(put(OBJECT(.path = T("dir/a"))));
    assert_owner("dir/a", 10, 0640); /* the group's rights, not the mask */
    assert_false(has_xattr("dir/a", DFS_XATTR_ACCESS_ACL));

    set_acl("dir/a", DFS_XATTR_ACCESS_ACL);
    assert_ok(put(OBJECT(.path = T("dir/a"))));
    assert_owner("dir/a", 10, 0660);
    assert_true(has_xattr("dir/a", DFS_XATTR_ACCESS_ACL));

    set_acl("dir", DFS_XATTR_DEFAULT_ACL);
    assert_ok(put(OBJECT(.path = T("dir/b/c"))));
    assert_owner("dir/b/c", 10, 0660);
    assert_true(has_xattr("dir/b/c", DFS_XATTR_ACCESS_ACL));
    assert_ok(erase("dir/b/c", DFS_KIND_FILE, false));
    assert_ok(put(OBJECT(.path = T("dir/b/d"))));
    assert_ok(crig_restore(&r, ann, "dir/b/c", 0)); /* its directory was not set aside */
}

static void other_names_are_no_objects(void **state)
{
    (void)state;
    chown_mod("dir", 10, 0755);
    assert_ok(crig_link(&r, ann, "dir/symlink", "file"));
    assert_null(look(ann, "dir/symlink", DFS_KIND_FILE));
    assert_status(erase("dir/symlink", DFS_KIND_FILE, false), DFS_NOT_FOUND);
    assert_status(erase("dir", DFS_KIND_FILE, false), DFS_NOT_FOUND);
    assert_status(put(OBJECT(.path = T("dir/symlink/below"))), DFS_NOT_A_FOLDER);
    assert_status(put(OBJECT(.path = T("dir/symlink/far/below"))), DFS_NOT_A_FOLDER);
    assert_status(make("dir/symlink", ""), DFS_NOT_A_FOLDER);
    assert_ok(put(OBJECT(.path = T("dir/symlink"))));
    assert_ok(put(OBJECT(.path = T("dir/symlink/below"))));
    assert_int_equal(look(ann, "dir/symlink", DFS_KIND_FILE)->item.attributes.mode, 0644);
    assert_non_null(look(ann, "dir/symlink/below", DFS_KIND_FILE));
}

static void a_reserved_name_is_invisible_but_not_absent(void **state)
{
    (void)state;
    assert_ok(begin(ann, OBJECT(.path = T("dir/new"), .precondition = DFS_IF_ABSENT)));
    assert_int_not_equal(mount_create(&one, "dir/new", true).item.entry, 0);
    mount_live(&one, 3); /* its lease expires */
    assert_status(commit(ann), DFS_EXISTS);
    assert_status(put(OBJECT(.path = T("dir/new"), .precondition = DFS_IF_ABSENT)), DFS_EXISTS);
    assert_null(look(ann, "dir/new", DFS_KIND_FILE));
    assert_status(erase("dir/new", DFS_KIND_FILE, false), DFS_NOT_FOUND);
    assert_ok(put(OBJECT(.path = T("dir/new"), .discards = 1)));
    assert_non_null(look(ann, "dir/new", DFS_KIND_FILE));
}

static void required_is_checked_at_the_open_and_at_the_commit(void **state)
{
    (void)state;
    assert_status(put(OBJECT(.path = T("b/k"), .required = T("b/"))), DFS_NOT_FOUND);
    assert_status(put(OBJECT(.path = T("b/k"), .required = T("dir"))), DFS_NOT_FOUND);
    assert_status(put(OBJECT(.path = T("b/k"), .required = T("dir/file/"))), DFS_NOT_FOUND);
    assert_status(make("b/d", "b/"), DFS_NOT_FOUND);
    assert_ok(make("b", "/"));
    assert_ok(begin(ann, OBJECT(.path = T("b/k"), .required = T("b/"))));
    assert_ok(crig_unlink(&r, ann, "b", DFS_KIND_FOLDER));
    assert_status(commit(ann), DFS_NOT_FOUND);
    assert_null(crig_look(&r, ann, "b"));
    assert_ok(make("b", ""));
    assert_status(commit(ann), DFS_NOT_FOUND); /* a delayed copy */
    assert_ok(put(OBJECT(.path = T("b/k"), .required = T("dir/file"))));
}

static void required_and_consumed_need_scopes(void **state)
{
    const dfs_conn narrow = connect_as(5, "w:/dir/in");
    const dfs_conn reader = connect_as(6, "w:/dir/in r:/dir/file");

    (void)state;
    assert_ok(begin(narrow, OBJECT(.path = T("dir/in/k"), .required = T("dir/"))));
    assert_ok(commit(narrow));
    assert_status(begin(narrow, OBJECT(.path = T("dir/in/k"), .required = T("dir/i/"))), DFS_DENIED);
    assert_status(begin(narrow, OBJECT(.path = T("dir/in/k"), .required = T("dir/file"))), DFS_DENIED);
    assert_ok(begin(reader, OBJECT(.path = T("dir/in/k"), .required = T("dir/file"))));
    assert_status(begin(reader, OBJECT(.path = T("dir/in/k"), .consumed = T("dir/file"))), DFS_DENIED);
    assert_true(look(narrow, "dir", DFS_KIND_FOLDER)->is_explicit);
    assert_null(look(narrow, "dir/file", DFS_KIND_FILE));
    assert_status(r.status, DFS_DENIED);
}

static void contradictory_uploads_are_refused(void **state)
{
    (void)state;
    assert_status(put(OBJECT(.path = T("dir/file"), .consumed = T("dir/file"))), DFS_BAD_REQUEST);
    assert_status(put(OBJECT(.path = T("dir/k"), .in_folder = 1)), DFS_BAD_REQUEST);
    assert_status(put(OBJECT(.at = entry)), DFS_BAD_REQUEST);
    hard_link("dir/file", "dir/link");
    assert_status(put(OBJECT(.path = T("k"), .consumed = T("dir/file"))), DFS_BAD_REQUEST);
}

static void a_file_is_consumed_once(void **state)
{
    (void)state;
    assert_ok(begin(ann, OBJECT(.path = T("late"), .consumed = T("dir/file"))));
    const struct crig_upload late = r.upload;

    assert_ok(put(OBJECT(.path = T("k"), .consumed = T("dir/file"))));
    const struct crig_upload winner = r.upload;

    r.upload = late;
    assert_status(commit(ann), DFS_NOT_FOUND);
    r.upload = winner;
    for (int i = 0; i < 3; i++) {
        assert_ok(commit(ann));
        assert_true(current("k") != NULL && current("late") == NULL && current("dir/file") == NULL);
        assert_int_equal(trash_count(), 0);
        restart_server(i == 1);
    }
    pass_expiry();
    assert_false(is_kept(&first));
}

static void a_failed_condition_consumes_nothing(void **state)
{
    (void)state;
    assert_ok(begin(ann, OBJECT(.path = T("k"), .consumed = T("dir/file"), .precondition = DFS_IF_ABSENT)));
    const struct crig_upload upload = r.upload;

    assert_ok(put(OBJECT(.path = T("k"))));
    r.upload = upload;
    assert_status(commit(ann), DFS_EXISTS);
    assert_non_null(current("dir/file"));
}

static void a_resumed_upload_keeps_its_rules(void **state)
{
    struct dfs_m_put_open open = OBJECT(.path = T("dir/file"), .consumed = T("u"), .discards = 1);

    (void)state;
    r.n.config.lost_keep_ns = 3600 * DFS_SECONDS;
    assert_ok(put(OBJECT(.path = T("u"))));
    assert_ok(begin(ann, open));
    struct crig_upload upload = r.upload;

    restart_server(false);
    open.is_extended = true;
    open.operation = crig_operation(&r);
    open.size_bytes = MOUNT_BLOCK_BYTES;
    open.file = upload.file;
    open.placed = 1;
    assert_ok(crig_open_2(&r, ann, &open));
    upload.epoch = r.upload.epoch;
    r.upload = upload;
    assert_ok(commit(ann));
    assert_true(current("u") == NULL && current("dir/file")->entry != entry);
    assert_int_equal(trash_count(), 0);
}

static void consuming_recalls_leases(void **state)
{
    (void)state;
    assert_ok(begin(ann, OBJECT(.path = T("other/k"), .consumed = T("dir/file"))));
    const struct dfs_m_put_commit message = commit_message();
    const struct dfs_w_lease lease = mount_look(&one, 0, "dir/file").lease;

    assert_int_equal(crig_ask(&r, ann, DFS_MSG_PUT_COMMIT, &message).number, 0);
    (void)fake_expect(&r.n.f, one.conn, DFS_MSG_RECALL);
    assert_non_null(current("dir/file"));
    crig_send(&r, one.conn, DFS_MSG_LEASE_RETURN,
              &(struct dfs_m_lease_return){.session = one.session, .entry = lease.entry, .lease = lease.id});
    nrig_live(&r.n, 10 * DFS_MILLISECONDS);
    assert_int_equal(crig_answer(&r, ann).number, DFS_MSG_PUT_DONE);
    assert_null(current("dir/file"));
}

static void required_waits_for_a_write_lease(void **state)
{
    const struct dfs_m_write_lease lease = {one.session, ++one.sequence, mount_look(&one, 0, "dir").item.entry, 0, 0};
    const struct dfs_m_put_open open =
        OBJECT(.is_extended = true, .operation = crig_operation(&r), .path = T("k"), .required = T("dir/file"));

    (void)state;
    assert_int_not_equal(crig_ask(&r, one.conn, DFS_MSG_WRITE_LEASE, &lease).body->write_leased.lease.id, 0);
    assert_int_equal(crig_ask(&r, ann, DFS_MSG_PUT_OPEN, &open).number, 0);
    (void)fake_expect(&r.n.f, one.conn, DFS_MSG_RECALL);
}

static void discarded_versions_skip_the_trash(void **state)
{
    (void)state;
    hard_link("dir/file", "dir/link");
    assert_ok(put(OBJECT(.path = T("dir/file"), .discards = 1)));
    const struct dfs_id second = r.upload.file;

    assert_ok(put(OBJECT(.path = T("dir/file"), .discards = 1)));
    assert_ok(put((struct dfs_m_put_open){.path = T("dir/file"), .discards = 1}));
    assert_ok(erase("dir/file", DFS_KIND_FILE, true));
    restart_server(false);
    assert_int_equal(trash_count(), 0);
    pass_expiry();
    assert_true(is_kept(&first) && !is_kept(&second) && !is_kept(&r.upload.file));
}

static void snapshots_keep_what_is_discarded_or_consumed(void **state)
{
    (void)state;
    assert_ok(put(OBJECT(.path = T("k"))));
    const struct dfs_id discarded = r.upload.file;

    snapshot("");
    assert_ok(put(OBJECT(.path = T("k"), .discards = 1, .consumed = T("dir/file"))));
    pass_expiry();
    assert_true(dfs_id_equal(&crig_look(&r, ann, ".snapshots/s/k")->file, &discarded));
    assert_true(dfs_id_equal(&crig_look(&r, ann, ".snapshots/s/dir/file")->file, &first));
    assert_null(look(ann, ".snapshots/s/k", DFS_KIND_FILE));
}

static void quotas_count_the_net_effect(void **state)
{
    (void)state;
    limit_files("dir", 1);
    assert_status(put(OBJECT(.path = T("dir/k"))), DFS_QUOTA_EXCEEDED);
    assert_ok(put(OBJECT(.path = T("dir/k"), .consumed = T("dir/file"))));
    assert_ok(put(OBJECT(.path = T("dir/k"))));
}

/* Directories -------------------------------------------------------------------------------------------- */

static void a_directory_becomes_explicit_and_implied(void **state)
{
    (void)state;
    chown_mod("dir", 10, 0750);
    assert_ok(make("dir/file/d", "dir/")); /* beside the file */
    assert_owner("dir/file/d", 10, 0750);
    assert_status(erase("dir/file", DFS_KIND_FOLDER, false), DFS_NOT_FOUND);
    chown_mod("dir", 20, 0700);
    assert_ok(make("dir/file", ""));
    assert_status(make("dir/file", ""), DFS_EXISTS);
    assert_owner("dir/file", 10, 0750);
    assert_true(look(ann, "dir/file", DFS_KIND_FOLDER)->is_explicit);
    assert_ok(erase("dir/file", DFS_KIND_FOLDER, false));
    restart_server(true);
    assert_false(look(ann, "dir/file", DFS_KIND_FOLDER)->is_explicit);
    assert_owner("dir/file", 10, 0750);
    assert_ok(erase("dir/file/d", DFS_KIND_FOLDER, false));
    assert_null(look(ann, "dir/file", DFS_KIND_FOLDER));
    assert_non_null(look(ann, "dir/file", DFS_KIND_FILE));
}

static enum dfs_status erase_in_bucket(const char *path, uint16_t bucket_bytes)
{
    return ask(ann, DFS_MSG_UNLINK,
               &(struct dfs_m_unlink){.operation = crig_operation(&r),
                                      .path = T(path),
                                      .kind = DFS_KIND_FOLDER,
                                      .is_object = 1,
                                      .bucket_bytes = bucket_bytes});
}

static void a_bucket_outlasts_its_last_object(void **state)
{
    (void)state;
    assert_ok(make("root/bucket/prefix/d", ""));
    assert_status(erase_in_bucket("root/bucket/prefix/d", 10), DFS_BAD_REQUEST);
    assert_status(erase_in_bucket("root/bucket/prefix/d", 20), DFS_BAD_REQUEST);
    assert_ok(erase_in_bucket("root/bucket/prefix/d", 11));
    restart_server(false);
    assert_null(look(ann, "root/bucket/prefix", DFS_KIND_FOLDER));
    assert_true(look(ann, "root/bucket", DFS_KIND_FOLDER)->is_explicit);
}

static void a_directory_with_a_quota_or_snapshots_outlasts_its_key(void **state)
{
    (void)state;
    assert_ok(put(OBJECT(.path = T("q/k"))));
    limit_files("q", 5);
    snapshot("dir");
    assert_ok(make("q", ""));
    assert_ok(erase("q", DFS_KIND_FOLDER, false));
    assert_ok(erase("q/k", DFS_KIND_FILE, false));
    assert_ok(erase("dir/file", DFS_KIND_FILE, false));
    assert_ok(erase("dir", DFS_KIND_FOLDER, false));
    assert_status(erase("", DFS_KIND_FOLDER, false), DFS_NOT_EMPTY);
    assert_false(look(ann, "q", DFS_KIND_FOLDER)->is_explicit);
    assert_false(look(ann, "dir", DFS_KIND_FOLDER)->is_explicit);
}

/* Properties --------------------------------------------------------------------------------------------- */

static uint32_t properties_of(const char *path)
{
    return look(ann, path, DFS_KIND_FILE)->properties_count;
}

static void properties_survive_changes_of_names_and_attributes(void **state)
{
    (void)state;
    assert_ok(put(OBJECT(.path = T("dir/a"))));
    assert_ok(crig_rename(&r, ann, "dir/a", "dir/b"));
    chown_mod("dir/b", 10, 0600);
    set_xattr("dir/b", "user.a", "b", 1);
    hard_link("dir/b", "dir/c");
    assert_ok(erase("dir/b", DFS_KIND_FILE, false));
    assert_ok(crig_restore(&r, ann, "dir/b", 0));
    restart_server(true);
    assert_int_equal(properties_of("dir/b"), 1);
    assert_true(dfs_text_equal(look(ann, "dir/c", DFS_KIND_FILE)->properties[0].value, etag.value));
}

static uint64_t fresh_object(void)
{
    assert_ok(put(OBJECT(.path = T("k"))));
    assert_int_equal(properties_of("k"), 1);
    return current("k")->entry;
}

/* Commits one patch of the object, which keeps its size. */
static void patch(struct dfs_w_patch *range, enum dfs_edit kind)
{
    const struct meta_version *version = current("k");
    const struct dfs_w_edit edit = {.kind = (uint8_t)kind,
                                    .base = version->file.id,
                                    .expected = version->file.id,
                                    .generation = version->generation,
                                    .keep_bytes = version->size_bytes,
                                    .least_bytes = range->to};

    assert_ok(begin(one.conn, (struct dfs_m_put_open){.at = version->entry, .session = one.session, .is_patch = 1}));
    struct dfs_m_put_commit message = commit_message();

    message.properties_count = 0;
    message.edit = edit;
    message.patches = range;
    message.patches_count = 1;
    assert_ok(ask(one.conn, DFS_MSG_PUT_COMMIT, &message));
}

static void properties_survive_no_edit(void **state)
{
    struct dfs_w_range *lock = EXCLUSIVE(0, 1);

    (void)state;
    assert_ok(mount_edit(&one, fresh_object(), DFS_EDIT_APPEND));
    assert_int_equal(properties_of("k"), 0);
    assert_ok(mount_edit(&one, fresh_object(), DFS_EDIT_REPLACE));
    assert_int_equal(properties_of("k"), 0);
    (void)fresh_object();
    patch(&(struct dfs_w_patch){0, MOUNT_BLOCK_BYTES, DFS_PATCH_UPLOAD}, DFS_EDIT_CHANGE);
    assert_int_equal(properties_of("k"), 0);
    (void)fresh_object();
    assert_ok(crig_put(&r, ann, "k", MOUNT_BLOCK_BYTES));
    assert_int_equal(properties_of("k"), 0);

    const uint64_t truncated = fresh_object();

    assert_ok(
        ask(one.conn, DFS_MSG_TRUNCATING, &(struct dfs_m_truncating){.session = one.session, .entry = truncated}));
    assert_ok(mount_lock(&two, truncated, lock)); /* the server commits the truncation first */
    assert_int_equal(current("k")->size_bytes, 0);
    assert_int_equal(properties_of("k"), 0);
}

static void properties_survive_compaction(void **state)
{
    struct dfs_w_patch range = {0, MOUNT_BLOCK_BYTES, DFS_PATCH_UPLOAD};

    (void)state;
    (void)fresh_object();
    patch(&(struct dfs_w_patch){5000, 5000 + MOUNT_BLOCK_BYTES, DFS_PATCH_UPLOAD}, DFS_EDIT_CHANGE);
    assert_ok(ask(ann, DFS_MSG_SET_PROPERTIES,
                  &(struct dfs_m_set_properties){
                      .operation = crig_operation(&r), .path = T("k"), .properties = &etag, .properties_count = 1}));
    patch(&range, DFS_EDIT_COMPACT);
    assert_int_equal(properties_of("k"), 1);
}

#define object_test(name) cmocka_unit_test_setup_teardown(name, set_up_objects, tear_down)

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        object_test(an_object_is_a_new_inode),
        object_test(an_open_writer_cannot_change_the_object),
        object_test(new_objects_inherit_from_their_directory),
        object_test(objects_get_acls),
        object_test(other_names_are_no_objects),
        object_test(a_reserved_name_is_invisible_but_not_absent),
        object_test(required_is_checked_at_the_open_and_at_the_commit),
        object_test(required_and_consumed_need_scopes),
        object_test(contradictory_uploads_are_refused),
        object_test(a_file_is_consumed_once),
        object_test(a_failed_condition_consumes_nothing),
        object_test(a_resumed_upload_keeps_its_rules),
        object_test(consuming_recalls_leases),
        object_test(required_waits_for_a_write_lease),
        object_test(discarded_versions_skip_the_trash),
        object_test(snapshots_keep_what_is_discarded_or_consumed),
        object_test(quotas_count_the_net_effect),
        object_test(a_directory_becomes_explicit_and_implied),
        object_test(a_bucket_outlasts_its_last_object),
        object_test(a_directory_with_a_quota_or_snapshots_outlasts_its_key),
        object_test(properties_survive_changes_of_names_and_attributes),
        object_test(properties_survive_no_edit),
        object_test(properties_survive_compaction),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
