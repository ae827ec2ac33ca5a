/*
 * After a restart everything is as it was before: folders, names, versions, attributes, links, properties and the trash. Whatever was changed, whichever checkpoint
 * was half written meanwhile, and also when the journal begins with records of older builds.
 */
#include "core/meta/state/arrival.h"
#include "tests/support/clients_test.h"

#include "core/base/crc32c.h"
#include "core/meta/persist/checkpoint.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/state/properties.h"

#include <stdio.h>
#include <string.h>

#define TEXT_BYTES (1 << 20)
#define SMALL_BYTES 100000 /* a file of one block */

static char before[TEXT_BYTES];
static char after[TEXT_BYTES];
static uint32_t random_state;
static uint32_t old_files;
static bool retains; /* the changes include those of change_of_format_7 */

static uint32_t draw(uint32_t below)
{
    random_state = random_state * 1664525 + 1013904223;
    return (random_state >> 8) % below;
}

/* The state as text ------------------------------------------------------------------------------------------ */

#define SAY(text, at, ...) ((at) += (size_t)snprintf((text) + (at), TEXT_BYTES - (at), __VA_ARGS__))

static const struct meta_folder *folder_after(const struct meta_namespace *ns, uint64_t number)
{
    const struct meta_folder *next = NULL;
    const struct meta_folder *folder;
    meta_folder_no no = 0;

    while ((folder = meta_folders_each(&ns->folders, &no)) != NULL) {
        if (folder->number > number && (next == NULL || folder->number < next->number))
            next = folder;
    }
    return next;
}

static size_t say_path(char *text, size_t at, const struct meta_path *path)
{
    char whole[DFS_PATH_BYTES_MAX];

    if (path != NULL)
        SAY(text, at, " /%.*s", (int)meta_path_write(r.n.meta->ns, path, whole), whole);
    return at;
}

static size_t say_attributes(char *text, size_t at, const struct meta_attributes *attributes)
{
    SAY(text, at, " %o %x %x %llu", attributes->mode, attributes->uid, attributes->gid,
        (unsigned long long)attributes->modified_ns);
    if (attributes->xattrs_bytes > 0)
        SAY(text, at, " %.*s", (int)attributes->xattrs_bytes, attributes->xattrs);
    return at;
}

static size_t say_version(char *text, size_t at, const struct meta_version *version)
{
    const struct meta_attributes attributes = meta_version_attributes(r.n.meta->ns, version);
    struct meta_property properties[DFS_PROPERTIES_MAX];
    const uint32_t count = meta_properties_get(r.n.meta->properties, version->number, properties);

    SAY(text, at, "%llu is %llu entry %llu", (unsigned long long)version->serial, (unsigned long long)version->version,
        (unsigned long long)version->entry);
    at = say_path(text, at, meta_version_path(r.n.meta->ns, version));
    at = say_attributes(text, at, &attributes);
    SAY(text, at, " %llu %llu", (unsigned long long)meta_version_changed_ns(version),
        (unsigned long long)meta_version_removed_ms(r.n.meta->ns, version));
    SAY(text, at, " stored %llu named %llu", (unsigned long long)meta_version_stored_ms(version),
        (unsigned long long)meta_version_named_ms(version));
    SAY(text, at, " flags %x regular %d aliases %u", version->file.flags, meta_version_is_regular(version),
        meta_version_aliases(r.n.meta->ns, version));
    if ((version->file.flags & META_FILE_LINK) != 0)
        SAY(text, at, " to %.*s", (int)version->size_bytes, version->file.blocks.target);
    for (uint32_t i = 0; i < meta_version_blocks(r.n.meta, version); i++) {
        const struct meta_block *block = meta_blockmap_block(r.n.meta->map, meta_version_block(r.n.meta, version, i));

        SAY(text, at, " %02x%02x/%u/%u", block->file->id.bytes[14], block->file->id.bytes[15], block->index,
            block->length_bytes);
    }
    for (uint32_t i = 0; i < count; i++)
        SAY(text, at, " %.*s=%.*s", (int)properties[i].name_bytes, properties[i].name, (int)properties[i].value_bytes,
            properties[i].value);
    SAY(text, at, "\n");
    return at;
}

static void dump(char *text)
{
    const struct meta_namespace *ns = r.n.meta->ns;
    const struct meta_folder *folder;
    const struct meta_version *version;
    size_t at = 0;

    for (uint64_t number = 0; (folder = folder_after(ns, number)) != NULL; number = folder->number) {
        SAY(text, at, "folder %llx%s%s", (unsigned long long)folder->number, folder->made ? " made" : "",
            meta_folder_is_shown(folder) ? "" : " hidden");
        at = say_path(text, at, folder->path == 0 ? NULL : meta_path_at(&ns->paths, folder->path));
        at = say_attributes(text, at, &folder->attributes);
        if (folder->trash != NULL)
            SAY(text, at, " trashed %llu", (unsigned long long)folder->trash->removed_ms);
        for (const struct meta_snapshot *own = meta_snapshots_of_folder(&ns->snapshots, folder->number, 0); own != NULL;
             own = meta_snapshots_of_folder(&ns->snapshots, folder->number, own->tick + 1))
            SAY(text, at, " snapshot %llu holds %u", (unsigned long long)own->tick, own->holds_count);
        SAY(text, at, " %llu\n", (unsigned long long)folder->changed_ns);
    }
    for (uint64_t serial = 0; (version = crig_version_after(&r, serial)) != NULL; serial = version->serial) {
        if (version->path != 0)
            at = say_version(text, at, version);
    }
    SAY(text, at, "sequence %llu\n", (unsigned long long)ns->sequence);
    assert_true(at < TEXT_BYTES);
}

/* Fails with the first line that differs. */
static void assert_same(void)
{
    size_t at = 0;
    size_t line = 0;

    for (; before[at] == after[at] && before[at] != '\0'; at++) {
        if (before[at] == '\n')
            line = at + 1;
    }
    if (before[at] != after[at])
        fail_msg("before: %.*s\nafter:  %.*s", (int)strcspn(before + line, "\n"), before + line,
                 (int)strcspn(after + line, "\n"), after + line);
}

/* The process dies. A checkpoint may be under way. */
static void restart(void)
{
    if (draw(2) == 0)
        fake_disk_run(&r.n.f);
    while (!meta_journal_is_synced(r.n.meta->journal))
        assert_true(fake_disk_one(&r.n.f));
    dump(before);
    crig_restart(&r, 4);
    ann = crig_client(&r, 1, "rw:/");
    assert_true(meta_namespace_is_sound(r.n.meta->ns));
    dump(after);
    assert_same();
}

/* Changes as clients make them ------------------------------------------------------------------------------- */

/* "a/c/b": up to three of three names, so that everything meets everything. */
static struct dfs_text path_draw(char text[8])
{
    const uint32_t count = draw(3) + 1;
    uint32_t at = 0;

    for (uint32_t i = 0; i < count; i++) {
        text[at++] = (char)('a' + draw(3));
        text[at++] = '/';
    }
    return (struct dfs_text){.at = text, .count = at - 1};
}

/* The same, or now and then something that is no path, or a very long one. */
static struct dfs_text text_draw(char text[8])
{
    static char longest[DFS_PATH_BYTES_MAX];
    static const char *const odd[] = {"", "/", "a/", "/a", "a//b", "a/../b", "."};

    if (draw(16) != 0)
        return path_draw(text);
    if (draw(2) == 0)
        return dfs_text_of(odd[draw(sizeof odd / sizeof odd[0])]);
    memset(longest, 'x', sizeof longest);
    memcpy(longest, "a/b/", 4);
    return (struct dfs_text){.at = longest, .count = DFS_PATH_BYTES_MAX - draw(6)};
}

/* The answer to the newest request; the disk works only as long as it is needed. */
static struct fake_message answer(void)
{
    for (;;) {
        const struct fake_message in = crig_answer(&r, ann);

        if (in.number == 0)
            assert_true(fake_disk_one(&r.n.f));
        else if (in.request == r.requests)
            return in;
    }
}

/* A file of the blocks that another one has, and the first of them once more. */
static void compose(struct dfs_text path, struct dfs_text from)
{
    const struct meta_version *version = meta_namespace_current(r.n.meta->ns, from.at, from.count);
    const uint32_t blocks = version == NULL ? 0 : meta_version_blocks(r.n.meta, version);
    const struct dfs_m_put_open open = {.is_extended = true,
                                        .operation = crig_operation(&r),
                                        .path = path,
                                        .composed = 1,
                                        .in_folder = (uint8_t)draw(2)};
    struct dfs_w_run runs[2] = {{.count = blocks}, {.count = 1}};
    struct dfs_m_put_commit commit = {.is_extended = true, .last = 1, .from = from, .runs = runs};
    struct fake_message in;

    crig_send(&r, ann, DFS_MSG_PUT_OPEN, &open);
    in = answer();
    if (in.number != DFS_MSG_PUT_PLAN)
        return;
    commit.file = in.body->put_plan.file;
    commit.epoch = in.body->put_plan.epoch;
    commit.runs_count = blocks == 0 ? 0 : blocks < 5 ? 2 : 1;
    commit.blocks = blocks + (commit.runs_count == 2);
    for (uint32_t i = 0; i < commit.blocks; i++) {
        const struct meta_block *block =
            meta_blockmap_block(r.n.meta->map, meta_version_block(r.n.meta, version, i % blocks));

        commit.size_bytes += block->length_bytes;
        commit.digest = dfs_crc32c_combine(commit.digest, block->crc32c, block->length_bytes);
    }
    if (blocks > 0)
        runs[0].version = runs[1].version = version->version;
    crig_send(&r, ann, DFS_MSG_PUT_COMMIT, &commit);
}

/* The content of another file, with holes. */
static void punch(struct dfs_text path, struct dfs_text from)
{
    const struct meta_version *version = meta_namespace_current(r.n.meta->ns, from.at, from.count);
    struct dfs_w_patch holes[20];
    struct dfs_m_put_commit commit = {.is_extended = true, .last = 1, .patches = holes, .patches_count = draw(20)};

    if (version == NULL)
        return;
    commit.edit = (struct dfs_w_edit){.base = version->file.id, .keep_bytes = SMALL_BYTES, .least_bytes = SMALL_BYTES};
    for (uint32_t i = 0, at = 0; i < commit.patches_count; i++, at += 1 + draw(4000))
        holes[i] = (struct dfs_w_patch){at, at + 1, DFS_PATCH_HOLE};
    crig_send(
        &r, ann, DFS_MSG_PUT_OPEN,
        &(struct dfs_m_put_open){.is_extended = true, .operation = crig_operation(&r), .path = path, .is_patch = 1});
    const struct fake_message in = answer();

    if (in.number != DFS_MSG_PUT_PLAN)
        return;
    commit.file = in.body->put_plan.file;
    commit.epoch = in.body->put_plan.epoch;
    crig_send(&r, ann, DFS_MSG_PUT_COMMIT, &commit);
}

static void change_of_version_6(void)
{
    char texts[2][8];
    const struct dfs_text path = text_draw(texts[0]);
    const struct dfs_text other = text_draw(texts[1]);
    const struct dfs_id operation = crig_operation(&r);
    const uint32_t choice = draw(10);

    if (choice < 4)
        crig_send(&r, ann, DFS_MSG_LINK, &(struct dfs_m_link){.operation = operation, .path = path, .to_path = other});
    else if (choice < 6)
        crig_send(&r, ann, DFS_MSG_EXCHANGE,
                  &(struct dfs_m_exchange){.operation = operation, .path = path, .to_path = other});
    else if (choice == 6)
        crig_send(&r, ann, DFS_MSG_MAKE_SPECIAL,
                  &(struct dfs_m_make_special){.operation = operation, .path = path, .kind = DFS_KIND_FIFO});
    else if (choice == 7)
        crig_send(&r, ann, DFS_MSG_SET_XATTR,
                  &(struct dfs_m_set_xattr){.operation = operation,
                                            .path = path,
                                            .action = (uint8_t)draw(4),
                                            .xattr = dfs_text_of("757365722e61=00;")});
    else
        punch(path, other);
}

/* Its directories stay nearly empty, so that they can be removed and replaced. */
static void change_of_format_7(void)
{
    static const char *const paths[] = {"x", "y", "x/x", "y/x"};
    const struct dfs_text path = dfs_text_of(paths[draw(4)]);
    const struct dfs_text other = dfs_text_of(paths[draw(4)]);
    const struct meta_snapshot *newest = meta_snapshots_newest(&r.n.meta->ns->snapshots);
    const struct dfs_id id = crig_operation(&r);
    const uint8_t coin = (uint8_t)draw(2);
    const struct {
        uint32_t number;
        const void *body;
    } all[] = {
        {DFS_MSG_MAKE, &(struct dfs_m_make){.operation = id, .path = path, .kind = DFS_KIND_FOLDER}},
        {DFS_MSG_UNLINK, &(struct dfs_m_unlink){.operation = id, .path = path, .kind = DFS_KIND_FOLDER}},
        {DFS_MSG_RENAME, &(struct dfs_m_rename){.operation = id, .path = path, .to_path = other}},
        {DFS_MSG_RESTORE_FOLDER, &(struct dfs_m_restore_folder){id, path}},
        {DFS_MSG_PURGE_FOLDER, &(struct dfs_m_purge_folder){id, path}},
        {DFS_MSG_SET_SNAPSHOT, &(struct dfs_m_set_snapshot){.operation = id,
                                                            .path = path,
                                                            .name = {"s", 1},
                                                            .deletes = coin,
                                                            .keep_ms = DFS_KEEP_MS_MAX,
                                                            .use = DFS_SNAPSHOT_UNDO}},
        {DFS_MSG_HOLD_SNAPSHOT, &(struct dfs_m_hold_snapshot){.operation = id,
                                                              .within.tick = newest != NULL ? newest->tick : 1,
                                                              .within.folder = newest != NULL ? newest->folder : 0,
                                                              .keep_ms = coin * UINT64_C(86400000)}},
    };
    const uint32_t choice = draw(sizeof all / sizeof all[0]);

    crig_send(&r, ann, all[choice].number, all[choice].body);
}

static void change(void)
{
    char texts[2][8];
    const struct dfs_text path = text_draw(texts[0]);
    const struct dfs_text other = text_draw(texts[1]);
    const struct dfs_id operation = crig_operation(&r);
    const uint8_t in_folder = (uint8_t)draw(2);
    struct dfs_w_property property = {.name = {.at = "n", .count = 1}, .value = other};

    r.n.f.wall += draw(3000) * DFS_MILLISECONDS;
    switch (draw(12)) {
    case 0:
        crig_send(&r, ann, DFS_MSG_REMOVE, &(struct dfs_m_remove){.operation = operation, .path = path});
        break;
    case 1:
        crig_send(&r, ann, DFS_MSG_MOVE, &(struct dfs_m_move){.operation = operation, .path = path, .to_path = other});
        break;
    case 2:
        crig_send(&r, ann, DFS_MSG_RESTORE, &(struct dfs_m_restore){.operation = operation, .path = path});
        break;
    case 3:
        crig_send(&r, ann, DFS_MSG_PURGE, &(struct dfs_m_purge){.operation = operation, .path = path});
        break;
    case 4:
    case 5: {
        const struct dfs_m_make make = {.operation = operation,
                                        .path = path,
                                        .kind = draw(3) == 0 ? DFS_KIND_LINK : DFS_KIND_FOLDER,
                                        .attributes = {.mode = 0700, .uid = 1},
                                        .target = other,
                                        .in_folder = in_folder};

        crig_send(&r, ann, DFS_MSG_MAKE, &make);
        break;
    }
    case 6:
    case 7: {
        const struct dfs_m_rename rename = {
            .operation = operation, .path = path, .to_path = other, .kind = (uint8_t)draw(3), .in_folder = in_folder};

        crig_send(&r, ann, DFS_MSG_RENAME, &rename);
        break;
    }
    case 8: {
        const struct dfs_m_unlink unlink = {.operation = operation,
                                            .path = path,
                                            .kind = draw(2) == 0 ? DFS_KIND_FILE : DFS_KIND_FOLDER,
                                            .in_folder = in_folder};

        crig_send(&r, ann, DFS_MSG_UNLINK, &unlink);
        break;
    }
    case 9: {
        const struct dfs_m_set_attributes set = {.operation = operation,
                                                 .path = path,
                                                 .sets = draw(DFS_SETS_ALL + 1),
                                                 .attributes = {.mode = draw(01000), .uid = draw(3), .modified_ns = 9}};

        crig_send(&r, ann, DFS_MSG_SET_ATTRIBUTES, &set);
        break;
    }
    case 10: {
        const struct dfs_m_set_properties set = {
            .operation = operation, .path = path, .properties = &property, .properties_count = 1};

        crig_send(&r, ann, DFS_MSG_SET_PROPERTIES, &set);
        break;
    }
    default:
        compose(path, other);
        break;
    }
}

/* Clients change what they like while checkpoints are written, a record at a time, and metadata dies now and then. */
static void changes_run(unsigned rounds)
{
    for (unsigned round = 0; round < rounds; round++) {
        for (unsigned i = 0; i < 3; i++) {
            char text[8];

            text[path_draw(text).count] = '\0';
            assert_int_equal(crig_put(&r, ann, text, SMALL_BYTES), DFS_OK);
        }
        if (draw(3) != 0)
            meta_checkpoint_ask(r.n.meta);
        for (unsigned i = draw(60); i > 0; i--) {
            change();
            change_of_version_6();
            if (retains)
                change_of_format_7();
            for (unsigned k = draw(4); k > 0; k--)
                (void)fake_disk_one(&r.n.f);
            while (crig_answer(&r, ann).number != 0)
                continue;
        }
        restart();
    }
}

static void begin(uint32_t seed)
{
    crig_init(&r);
    r.n.config.bounds.checkpoint_piece = 65;
    r.n.config.bounds.checkpoint_extents = 1;
    r.n.config.bounds.page_items = 8;
    crig_start(&r, 4);
    ann = crig_client(&r, 1, "rw:/");
    random_state = seed;
    old_files = 0;
    retains = seed > 10;
}

static int begin_any(void **state)
{
    (void)state;
    begin(1);
    return 0;
}

static void a_restart_at_any_time_loses_and_doubles_nothing(void **state)
{
    for (uint32_t seed = 1; seed <= 16; seed++) {
        if (seed > 1) {
            (void)tear_down(state);
            begin(seed);
        }
        changes_run(12);
    }
}

/* Records of older builds, which name whole paths ------------------------------------------------------------- */

static void old_place(const struct meta_version *version, struct dfs_text path, bool current)
{
    const struct meta_r_place record = {.file = version->file.id,
                                        .path = path,
                                        .current = current,
                                        .version = current ? r.n.meta->ns->sequence + 1 : version->version,
                                        .removed_ms = current ? 0 : r.n.f.wall / DFS_MILLISECONDS};

    meta_append(r.n.meta, META_RECORD_PLACE, &record);
}

/* As builds without folders wrote it. */
static void old_change(void)
{
    struct meta_namespace *ns = r.n.meta->ns;
    char texts[2][8];
    const struct dfs_text path = path_draw(texts[0]);
    const struct dfs_text other = path_draw(texts[1]);
    const struct meta_version *version = meta_namespace_current(ns, path.at, path.count);
    const struct meta_version *there = meta_namespace_current(ns, other.at, other.count);

    r.n.f.wall += draw(3000) * DFS_MILLISECONDS;
    switch (draw(5)) {
    case 0:
        if (version != NULL)
            old_place(version, path, false);
        return;
    case 1:
        if (version == NULL || version == there)
            return;
        if (there != NULL)
            old_place(there, other, false);
        old_place(version, other, true);
        return;
    case 2: {
        const struct meta_trash *trash = meta_namespace_due(ns);

        if (trash != NULL)
            meta_append(r.n.meta, META_RECORD_EXPIRE,
                        &(struct meta_r_expire){.file = meta_version_at(ns, trash->version)->file.id});
        return;
    }
    default:
        break;
    }
    old_files++;
    if (version != NULL)
        old_place(version, path, false);
    const struct meta_r_file record = {
        .file = {.bytes = {[0] = 0xee, [14] = (uint8_t)(old_files >> 8), [15] = (uint8_t)old_files}},
        .path = path,
        .current = 1,
        .version = ns->sequence + 1,
        .serial = ns->sequence + 1,
        .created_ms = r.n.f.wall / DFS_MILLISECONDS,
        .even = 1,
        .copies_wanted = 3,
        .ack = DFS_ACK_ALL,
        .durability = DFS_DURABILITY_SYNC};

    meta_append(r.n.meta, META_RECORD_FILE, &record);
}

static void a_journal_may_begin_with_records_of_older_builds(void **state)
{
    for (uint32_t seed = 100; seed < 108; seed++) {
        (void)tear_down(state);
        begin(seed);
        for (unsigned i = 0; i < 5; i++) {
            for (unsigned k = 0; k < 40; k++)
                old_change();
            nrig_live(&r.n, DFS_SECONDS); /* the journal is flushed */
            if (seed % 2 == 0)
                restart();
        }
        ann = crig_client(&r, 1, "rw:/");
        changes_run(6);
    }
}

static int tear_down_failed(void **state)
{
    (void)state;
    crig_close(&r);
    return 0;
}

static dfs_time_ns step(void *machine, const struct dfs_event *event)
{
    return dfs_meta_step(machine, event);
}

/* Metadata starts with this journal, and says what is wrong with it. */
static void assert_refused(const char *expected)
{
    const char *words;

    assert_int_equal(crig_put(&r, ann, "last", 0), DFS_OK); /* and the journal is synced */
    dfs_meta_free(r.n.meta);
    fake_disk_crash(&r.n.f);
    fake_forget(&r.n.f);
    r.n.meta = dfs_meta_new(&r.n.config, &r.n.f.env);
    fake_attach(&r.n.f, r.n.meta, step);
    fake_start(&r.n.f);
    assert_int_not_equal(dfs_meta_failure(r.n.meta, &words), DFS_OK);
    if (strstr(words, expected) == NULL)
        fail_msg("%s", words);
}

static void a_journal_whose_folders_lie_in_each_other_is_refused(void **state)
{
    const uint64_t numbers[2] = {META_FOLDERS_FIRST + 1, META_FOLDERS_FIRST + 2};

    (void)state;
    for (unsigned i = 0; i < 2; i++) /* into the journal only */
        meta_journal_append(r.n.meta->journal, META_RECORD_FOLDER,
                            &(struct meta_r_folder){
                                .number = numbers[i], .parent = numbers[1 - i], .name = dfs_text_of("x"), .made = 1});
    assert_refused("restore a backup");
}

static void a_journal_that_makes_a_link_of_a_file_is_refused(void **state)
{
    struct meta_r_file_2 record = {.folder = META_ROOT,
                                   .name = dfs_text_of("file"),
                                   .current = 1,
                                   .copies_wanted = 3,
                                   .ack = DFS_ACK_ALL,
                                   .durability = DFS_DURABILITY_SYNC,
                                   .target = dfs_text_of("elsewhere")};

    (void)state;
    assert_int_equal(crig_put(&r, ann, "file", SMALL_BYTES), DFS_OK);
    record.file = r.upload.file;
    meta_journal_append(r.n.meta->journal, META_RECORD_FILE_2, &record);
    assert_refused("invalid record");
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_restart_at_any_time_loses_and_doubles_nothing, begin_any, tear_down),
        cmocka_unit_test_setup_teardown(a_journal_may_begin_with_records_of_older_builds, begin_any, tear_down),
        cmocka_unit_test_setup_teardown(a_journal_whose_folders_lie_in_each_other_is_refused, begin_any,
                                        tear_down_failed),
        cmocka_unit_test_setup_teardown(a_journal_that_makes_a_link_of_a_file_is_refused, begin_any, tear_down_failed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
