/* Rules that hold for every row of the request table, so a new request is tested without a change here. */
#include "tests/support/sessions_test.h"

#include "core/meta/admit/admit.h"
#include "core/wire/field.h"

#include <stdio.h>

struct row {
    uint32_t number;
    unsigned flags;
};

static const struct row rows[] = {
#define TRANSFER(NAME, name, REPLY, flags) {DFS_MSG_##NAME, flags},
#define REQUEST(number, NAME, name, encodings, description, REPLY, admission, flags, verb) {DFS_MSG_##NAME, flags},
    META_TRANSFER_MAP(TRANSFER) DFS_REQUEST_MAP(REQUEST)
#undef REQUEST
#undef TRANSFER
};

#define ROWS (sizeof rows / sizeof rows[0])

static void print_setting(enum dfs_meta_setting setting, uint64_t value, char ret_text[DFS_META_VALUE_BYTES])
{
    (void)setting;
    (void)snprintf(ret_text, DFS_META_VALUE_BYTES, "%llu", (unsigned long long)value);
}

/* The administrator `two` sends the requests. */
static void begin(void)
{
    (void)set_up_mounts(NULL);
    r.n.config.node = (struct dfs_id){{9}};
    r.n.config.print_setting = print_setting;
    restart(false);
    nrig_live(&r.n, 2 * DFS_LEASE_NS); /* a new leader waits for the leases of its predecessor */
    two = mount_start(&r, 4, "rwa:/");
    assert_ok(crig_put(&r, ann, "other/file", MOUNT_BLOCK_BYTES));
    assert_ok(crig_put(&r, ann, "other/file", MOUNT_BLOCK_BYTES)); /* for the trash */
}

static bool is_path(const struct dfs_field *field)
{
    return field->kind == DFS_FIELD_TEXT && (strstr(field->name, "path") != NULL || strcmp(field->name, "prefix") == 0);
}

static void *place_of(union dfs_any_message *body, const struct dfs_field *field)
{
    return (uint8_t *)body + field->offset;
}

static void set_number(union dfs_any_message *body, const struct dfs_field *field, uint64_t number)
{
    const uint8_t u8 = (uint8_t)number;
    const uint16_t u16 = (uint16_t)number;
    const uint32_t u32 = (uint32_t)number;
    const void *const by_width[] = {[1] = &u8, [2] = &u16, [4] = &u32, [8] = &number};

    memcpy(place_of(body, field), by_width[field->width], field->width);
}

/* The simplest body that the codec accepts, about "other/file". */
static const struct dfs_layout *fill(uint32_t number, union dfs_any_message *body)
{
    const bool is_extended = dfs_message_layout(number)->encoding != DFS_ENCODING_ONLY;

    memset(body, 0, sizeof *body);
    memcpy(body, &is_extended, sizeof is_extended);
    const struct dfs_layout *layout = dfs_message_layout(dfs_message_type(number, body));

    for (const struct dfs_field *field = layout->fields; field < layout->fields + layout->count; field++) {
        if (field->kind == DFS_FIELD_NUM)
            set_number(body, field, strcmp(field->name, "session") == 0 ? two.session : field->min);
        else if (strcmp(field->name, "operation") == 0)
            *(struct dfs_id *)place_of(body, field) = crig_operation(&r);
        else if (is_path(field))
            *(struct dfs_text *)place_of(body, field) =
                dfs_text_of(strcmp(field->name, "to_path") == 0 ? "other/new" : "other/file");
    }
    return layout;
}

static void assert_waits(uint32_t number, size_t index)
{
    union dfs_any_message body;

    begin();
    const struct dfs_field *field = &fill(number, &body)->fields[index];
    struct dfs_m_write_lease lease = {one.session, ++one.sequence, mount_look(&one, 0, "dir").item.entry, 0, 0};

    assert_int_not_equal(crig_ask(&r, one.conn, DFS_MSG_WRITE_LEASE, &lease).body->write_leased.lease.id, 0);
    *(struct dfs_text *)place_of(&body, field) = dfs_text_of("dir/file");
    if (crig_ask(&r, two.conn, number, &body).number != 0)
        fail_msg("%s was answered, although its %s is under a write lease", dfs_message_name(number), field->name);
    (void)fake_expect(&r.n.f, one.conn, DFS_MSG_RECALL);
    lease.sequence = ++one.sequence;
    lease.releases = 1;
    crig_send(&r, one.conn, DFS_MSG_WRITE_LEASE, &lease);
    nrig_live(&r.n, 2 * DFS_LEASE_NS);
    if (crig_answer(&r, two.conn).number == 0)
        fail_msg("%s was not answered after the release", dfs_message_name(number));
    (void)tear_down(NULL);
}

static void each_path_waits_for_a_write_lease(void **state)
{
    unsigned paths = 0;

    (void)state;
    for (const struct row *row = rows; row < rows + ROWS; row++) {
        union dfs_any_message body = {.put_open.is_extended = true};
        const struct dfs_layout *layout = dfs_message_layout(dfs_message_type(row->number, &body));

        for (size_t i = 0; i < layout->count; i++) {
            paths += is_path(&layout->fields[i]);
            if (is_path(&layout->fields[i]))
                assert_waits(row->number, i);
        }
    }
    assert_true(paths > 30);
}

/* Returns its mark. */
static uint64_t leave_foreign_block(void)
{
    const uint64_t mark = UINT64_C(0x1234) << 32;
    struct nrig_block block = nrig_block(&r.n, 99, 0);

    meta_epochs_sign_file(mark, &block.block.file);
    nrig_put(&r.n, 0, &block, false);
    nrig_break(&r.n, 0);
    nrig_up(&r.n, 0);
    nrig_live(&r.n, 3 * DFS_SECONDS);
    return mark;
}

static struct dfs_w_past take_snapshot(void)
{
    const struct dfs_text name = dfs_text_of("other");
    const struct dfs_m_set_snapshot set = {
        .operation = crig_operation(&r), .path = name, .name = name, .keep_ms = 3600000};

    (void)crig_ask(&r, two.conn, DFS_MSG_SET_SNAPSHOT, &set);
    assert_ok(r.status);
    const struct meta_snapshot *taken = meta_snapshots_newest(&r.n.meta->ns->snapshots);

    return (struct dfs_w_past){.tick = taken->tick, .folder = taken->folder};
}

static struct dfs_text trash_folder(struct dfs_text path)
{
    (void)crig_ask(&r, two.conn, DFS_MSG_MAKE,
                   &(struct dfs_m_make){.operation = crig_operation(&r), .path = path, .kind = DFS_KIND_FOLDER});
    (void)crig_ask(&r, two.conn, DFS_MSG_UNLINK,
                   &(struct dfs_m_unlink){.operation = crig_operation(&r), .path = path, .kind = DFS_KIND_FOLDER});
    assert_ok(r.status);
    return path;
}

/* Adds what a request needs to change something. */
static void complete(uint32_t number, union dfs_any_message *body)
{
    static struct dfs_w_property property = {{"color", 5}, {"red", 3}};
    static struct dfs_w_host host;
    const struct dfs_text absent = dfs_text_of("other/new");

    switch (number) {
    case DFS_MSG_MAKE:
        body->make.path = absent;
        break;
    case DFS_MSG_MAKE_SPECIAL:
        body->make_special.path = absent;
        break;
    case DFS_MSG_CREATE:
        body->create.path = absent;
        body->create.exclusive = 1;
        body->create.sequence = ++two.sequence;
        break;
    case DFS_MSG_EXCHANGE:
        body->exchange.to_path = dfs_text_of("dir/file");
        break;
    case DFS_MSG_SET_PROPERTIES:
        body->set_properties.properties = &property;
        body->set_properties.properties_count = 1;
        break;
    case DFS_MSG_SET_ATTRIBUTES:
        body->set_attributes.sets = DFS_SETS_UID;
        break;
    case DFS_MSG_SET_XATTR:
        body->set_xattr.xattr = dfs_text_of("757365722e61=62;"); /* user.a=b */
        break;
    case DFS_MSG_SET_QUOTA:
        body->set_quota.path = dfs_text_of("other");
        body->set_quota.sets_files = 1;
        body->set_quota.files_max = 9;
        break;
    case DFS_MSG_SET_SNAPSHOT:
        body->set_snapshot.path = body->set_snapshot.name = dfs_text_of("other");
        break;
    case DFS_MSG_HOLD_SNAPSHOT:
        body->hold_snapshot.within = take_snapshot();
        body->hold_snapshot.keep_ms = 3600000;
        break;
    case DFS_MSG_KEEP_SNAPSHOT:
        (void)take_snapshot();
        body->keep_snapshot.path = body->keep_snapshot.name = dfs_text_of("other");
        break;
    case DFS_MSG_RESTORE_FOLDER:
        body->restore_folder.path = trash_folder(absent);
        break;
    case DFS_MSG_PURGE_FOLDER:
        body->purge_folder.path = trash_folder(absent);
        break;
    case DFS_MSG_SET_SCHEDULE:
        body->set_schedule.path = body->set_schedule.name = dfs_text_of("other");
        body->set_schedule.every_ms = body->set_schedule.keep_ms = DFS_KEEP_MS_MAX;
        break;
    case DFS_MSG_VERSIONING:
        body->versioning.path = dfs_text_of("other");
        body->versioning.wanted.state = DFS_VERSIONING_ENABLED;
        break;
    case DFS_MSG_SET_SETTING:
        body->set_setting.name = dfs_text_of("trash_keep");
        body->set_setting.is_set = 1;
        break;
    case DFS_MSG_SET_HOSTS:
        host = (struct dfs_w_host){.name = {"one", 3}, .flags = DFS_HOST_PRIMARY, .meta_node = r.n.config.node};
        body->set_hosts.hosts = &host;
        body->set_hosts.hosts_count = 1;
        break;
    case DFS_MSG_DRAIN:
        body->drain.node = r.n.nodes[4].id;
        body->drain.on = 1;
        nrig_up(&r.n, 4);
        break;
    case DFS_MSG_FORGET:
        body->forget.node = r.n.nodes[4].id;
        body->forget.revoke = 1;
        nrig_up(&r.n, 4);
        break;
    case DFS_MSG_LOST_REMOVE:
        body->lost_remove.mark = leave_foreign_block();
        break;
    default:
        break;
    }
}

static void assert_replays(uint32_t number, bool from_checkpoint)
{
    union dfs_any_message body;

    begin();
    (void)fill(number, &body);
    complete(number, &body);
    const uint32_t reply = crig_ask(&r, two.conn, number, &body).number;

    /* The operation is the first field of each of these bodies. */
    if (reply == 0 || r.status != DFS_OK || meta_outcomes_find(r.n.meta->outcomes, &body.move.operation) == NULL)
        fail_msg("%s changed nothing (%s); add a case to complete()", dfs_message_name(number), r.words);
    restart(from_checkpoint);
    nrig_live(&r.n, 2 * DFS_LEASE_NS);
    const uint64_t before = r.n.meta->journal->synced;

    if (crig_ask(&r, two.conn, number, &body).number != reply || r.status != DFS_OK ||
        r.n.meta->journal->synced != before)
        fail_msg("%s was not replayed (%s)", dfs_message_name(number), r.words);
    (void)tear_down(NULL);
}

static void each_change_is_applied_once_across_a_failover(void **state)
{
    (void)state;
    for (const struct row *row = rows; row < rows + ROWS; row++) {
        /* The operation of BACKUP names a transfer, which begins again after a failover. */
        if ((row->flags & DFS_ONCE) == 0 || row->number == DFS_MSG_BACKUP)
            continue;
        assert_replays(row->number, false);
        assert_replays(row->number, true);
    }
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_path_waits_for_a_write_lease),
        cmocka_unit_test(each_change_is_applied_once_across_a_failover),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
