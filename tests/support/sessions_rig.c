#include "tests/support/sessions_rig.h"
#include "core/wire/version.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static enum dfs_status ask(const struct fake_mount *mount, uint32_t number, const void *value)
{
    assert_int_not_equal(crig_ask(mount->rig, mount->conn, number, value).number, 0);
    return mount->rig->status;
}

/* Sessions ----------------------------------------------------------------------------------------------- */

void mount_connect(struct fake_mount *mount)
{
    struct clients_rig *rig = mount->rig;
    char token[DFS_TOKEN_BYTES_MAX + 1];

    crig_token(rig, mount->client, mount->scope, rig->n.f.wall / DFS_SECONDS + DFS_TOKEN_LIFETIME_S_MAX, token);
    const struct dfs_m_hello hello = dfs_version_hello(dfs_text_of(token), 0);

    mount->conn = crig_connect(rig, mount->client);
    assert_int_equal(ask(mount, DFS_MSG_HELLO, &hello), DFS_OK);
}

struct fake_mount mount_start(struct clients_rig *rig, unsigned client, const char *scope)
{
    struct fake_mount mount = {.rig = rig, .client = client, .scope = scope};

    mount_connect(&mount);
    assert_int_equal(mount_open_session(&mount, true), DFS_OK);
    return mount;
}

enum dfs_status mount_open_session(struct fake_mount *mount, bool is_mount)
{
    const struct dfs_m_session_open open = {
        .operation = crig_operation(mount->rig), .host = dfs_text_of("host"), .is_mount = is_mount};
    const struct fake_message in = crig_ask(mount->rig, mount->conn, DFS_MSG_SESSION_OPEN, &open);

    if (in.number == DFS_MSG_SESSION_OPENED)
        mount->session = in.body->session_opened.session;
    return mount->rig->status;
}

enum dfs_status mount_close_session(const struct fake_mount *mount, uint64_t session)
{
    return ask(mount, DFS_MSG_SESSION_CLOSE, &(struct dfs_m_session_close){.session = session});
}

enum dfs_status mount_renew(struct fake_mount *mount)
{
    const struct dfs_m_renew renew = {.session = mount->session,
                                      .epoch = mount->epoch,
                                      .stamp = mount->stamp,
                                      .last = 1,
                                      .pins = &mount->pin,
                                      .pins_count = !dfs_id_is_zero(&mount->pin.file)};
    const struct fake_message in = crig_ask(mount->rig, mount->conn, DFS_MSG_RENEW, &renew);

    assert_int_not_equal(in.number, 0);
    if (in.number == DFS_MSG_RENEWED) {
        mount->epoch = in.body->renewed.epoch;
        mount->stamp = in.body->renewed.stamp;
        mount->is_pin_stale = in.body->renewed.changed_count > 0;
    }
    return mount->rig->status;
}

void mount_live(struct fake_mount *mount, unsigned seconds)
{
    for (unsigned i = 0; i < seconds; i++) {
        assert_int_equal(mount_renew(mount), DFS_OK);
        nrig_live(&mount->rig->n, DFS_SECONDS);
    }
}

/* Names -------------------------------------------------------------------------------------------------- */

struct dfs_m_looked mount_look(const struct fake_mount *mount, uint64_t at, const char *path)
{
    const struct dfs_m_look look = {.path = dfs_text_of(path), .session = mount->session, .at = at};
    const struct fake_message in = crig_ask(mount->rig, mount->conn, DFS_MSG_LOOK, &look);

    return in.number == DFS_MSG_LOOKED ? in.body->looked : (struct dfs_m_looked){.is_async = 0};
}

struct dfs_m_made mount_create(struct fake_mount *mount, const char *path, bool exclusive)
{
    const struct dfs_m_create create = {.operation = crig_operation(mount->rig),
                                        .path = dfs_text_of(path),
                                        .session = mount->session,
                                        .sequence = ++mount->sequence,
                                        .exclusive = exclusive,
                                        .attributes = {.mode = 0644}};
    const struct fake_message in = crig_ask(mount->rig, mount->conn, DFS_MSG_CREATE, &create);

    return in.number == DFS_MSG_MADE ? in.body->made : (struct dfs_m_made){.status = (uint8_t)mount->rig->status};
}

enum dfs_status mount_abandon(struct fake_mount *mount, uint64_t entry)
{
    return ask(mount, DFS_MSG_ABANDON, &(struct dfs_m_abandon){mount->session, ++mount->sequence, entry});
}

/* Locks -------------------------------------------------------------------------------------------------- */

struct dfs_m_lock mount_lock_message(struct fake_mount *mount, uint64_t entry, struct dfs_w_range *wanted)
{
    return (struct dfs_m_lock){.session = mount->session,
                               .sequence = ++mount->sequence,
                               .entry = entry,
                               .wanted = wanted,
                               .wanted_count = wanted != NULL,
                               .is_exact = 1};
}

enum dfs_status mount_lock_reply(const struct fake_mount *mount)
{
    fake_disk_run(&mount->rig->n.f);
    const struct fake_message in = crig_answer(mount->rig, mount->conn);

    if (in.number == 0)
        return DFS_TIMEOUT;
    assert_true(in.number == DFS_MSG_LOCKED || mount->rig->status != DFS_OK);
    return in.number == DFS_MSG_LOCKED && in.body->locked.conflicts_count > 0 ? DFS_LOCKED : mount->rig->status;
}

enum dfs_status mount_lock_as(const struct fake_mount *mount, const struct dfs_m_lock *lock)
{
    crig_send(mount->rig, mount->conn, DFS_MSG_LOCK, lock);
    return mount_lock_reply(mount);
}

enum dfs_status mount_lock(struct fake_mount *mount, uint64_t entry, struct dfs_w_range *wanted)
{
    const struct dfs_m_lock lock = mount_lock_message(mount, entry, wanted);

    return mount_lock_as(mount, &lock);
}

/* Edits -------------------------------------------------------------------------------------------------- */

enum dfs_status mount_upload(const struct fake_mount *mount, uint64_t entry, enum dfs_edit kind, uint32_t blocks)
{
    struct clients_rig *rig = mount->rig;
    const struct dfs_m_put_open open = {.is_extended = true,
                                        .operation = crig_operation(rig),
                                        .size_bytes = DFS_SIZE_UNKNOWN,
                                        .block_size_bytes = MOUNT_BLOCK_BYTES,
                                        .durability = (uint8_t)mount->durability,
                                        .composed = kind == DFS_EDIT_CHANGE,
                                        .session = mount->session,
                                        .at = entry};

    if (crig_open(rig, mount->conn, &open) != DFS_OK)
        return rig->status;
    rig->upload.blocks = blocks;
    assert_int_equal(crig_place(rig, mount->conn, 0, blocks, 1, NULL, 0), DFS_OK);
    for (uint32_t i = 0; i < blocks; i++)
        crig_store(rig, i, MOUNT_BLOCK_BYTES, 0);
    return DFS_OK;
}

struct dfs_m_put_commit mount_commit_message(const struct fake_mount *mount, struct dfs_w_edit edit)
{
    struct dfs_m_put_commit commit = crig_commit_message(mount->rig);

    commit.is_extended = true;
    commit.receipts = mount->rig->upload.receipts;
    commit.receipts_count = mount->rig->upload.receipts_count;
    commit.edit = edit;
    return commit;
}

enum dfs_status mount_edit(const struct fake_mount *mount, uint64_t entry, enum dfs_edit kind)
{
    if (mount_upload(mount, entry, kind, 1) != DFS_OK)
        return mount->rig->status;
    const struct dfs_m_put_commit commit = mount_commit_message(mount, (struct dfs_w_edit){.kind = (uint8_t)kind});

    return ask(mount, DFS_MSG_PUT_COMMIT, &commit);
}
