/* What survives crashes, torn tails, damage and failing disks. The files are empty, so no data server is needed. */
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
#include "core/meta/persist/following.h"
#include "core/meta/state/walk.h"

#define SEGMENT_1 "journal-0000000001"
#define SEGMENT_2 "journal-0000000002"

static struct clients_rig r;
static dfs_conn ann;

/* "a=1 b=2 c~3": current versions in the order of paths, then the trash in the order of serial numbers. */
static const char *dump(void)
{
    static char text[8192];
    struct meta_namespace *ns = r.n.meta->ns;
    size_t at = 0;

    struct meta_walk walk;

    text[0] = '\0';
    for (meta_walk_seek(&walk, ns, "", 0, false); walk.path != NULL; meta_walk_next(&walk))
        at += (size_t)snprintf(text + at, sizeof text - at, "%s%.*s=%llu", at == 0 ? "" : " ", (int)walk.text_bytes,
                               walk.text, (unsigned long long)meta_path_current(ns, walk.path)->version);
    const struct meta_version *version;

    for (uint64_t serial = 0; (version = crig_version_after(&r, serial)) != NULL; serial = version->serial) {
        char path[DFS_PATH_BYTES_MAX];
        const size_t bytes = meta_path_write(ns, meta_version_path(ns, version), path);

        if (version->trash != 0)
            at += (size_t)snprintf(text + at, sizeof text - at, "%s%.*s~%llu", at == 0 ? "" : " ", (int)bytes, path,
                                   (unsigned long long)version->version);
    }
    return text;
}

static int set_up(void **state)
{
    (void)state;
    crig_init(&r);
    crig_start(&r, 0);
    ann = crig_client(&r, 1, "rw:/");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    assert_true(meta_namespace_is_sound(r.n.meta->ns));
    crig_close(&r);
    return 0;
}

static void restart(void)
{
    crig_restart(&r, 0);
    ann = crig_client(&r, 1, "rw:/");
}

/* Sets --fresh-store for the next start_over. */
static bool fresh_store = true;

/* Starts metadata with a disk that contains `files`. Closes the fake env of the last test. */
struct disk {
    char name[4][DFS_FILE_NAME_BYTES_MAX];
    uint8_t *bytes[4];
    size_t count[4];
    unsigned files;
};

static struct disk disk_copy(void)
{
    struct disk disk = {.files = 0};

    for (size_t i = 0; i < FAKE_FILES_MAX; i++) {
        const struct fake_file *file = &r.n.f.files[i];

        if (file->name[0] == '\0')
            continue;
        assert_true(disk.files < 4);
        (void)snprintf(disk.name[disk.files], DFS_FILE_NAME_BYTES_MAX, "%s", file->name);
        disk.bytes[disk.files] = dfs_alloc(file->count);
        memcpy(disk.bytes[disk.files], file->bytes, file->count);
        disk.count[disk.files++] = file->count;
    }
    return disk;
}

static void disk_free(struct disk *disk)
{
    for (unsigned i = 0; i < disk->files; i++)
        dfs_free(disk->bytes[i]);
}

/* The same, but metadata need not become ready. */
static void start_over(const struct disk *disk)
{
    static uint64_t seed = 1000;

    crig_close(&r);
    crig_init(&r);
    r.n.f.rng_state[DFS_RNG_ID] = ++seed; /* a start never draws the same ids as another one */
    for (unsigned i = 0; i < disk->files; i++)
        fake_disk_put(&r.n.f, disk->name[i], disk->bytes[i], disk->count[i]);
    r.n.config.fresh_store = fresh_store;
    r.n.meta = dfs_meta_new(&r.n.config, &r.n.f.env);
    fake_attach(&r.n.f, r.n.meta, nrig_step);
    fake_start(&r.n.f);
    fake_disk_run(&r.n.f);
}

/* Finds the beginnings of the batches in a segment. */
static unsigned batches_of(const uint8_t *bytes, size_t count, size_t *ret_at, unsigned at_max)
{
    unsigned batches = 0;
    struct meta_batch batch;

    for (size_t at = 0;
         at < count && meta_batch_parse(bytes + at, count - at, META_MAGIC_JOURNAL, &batch) == META_BATCH_GOOD;
         at += meta_batch_room(batch.bytes)) {
        assert_true(batches < at_max);
        ret_at[batches++] = at;
    }
    return batches;
}

/* Scan --------------------------------------------------------------------------------------------------- */

static enum meta_scan_verdict scan(struct meta_scan *s, uint64_t number, uint64_t synced, uint64_t epoch, uint64_t own,
                                   uint64_t limit)
{
    const struct meta_batch batch = {.number = number, .synced = synced, .epoch = epoch, .own = own};

    return meta_scan_batch(s, &batch, limit);
}

static void the_scan_accepts_only_whole_batches_in_order(void **state)
{
    struct meta_scan s = {.expected = 1};

    (void)state;
    assert_int_equal(scan(&s, 1, 0, 1, 1, UINT64_MAX), META_SCAN_APPLY);
    assert_int_equal(scan(&s, 2, 1, 1, 1, UINT64_MAX), META_SCAN_APPLY);
    assert_int_equal(s.attested, 1);
    /* Batch 3 is torn; 4 and 5 were written together with it, so nothing proves that 3 was synced. */
    assert_int_equal(scan(&s, 4, 2, 1, 1, UINT64_MAX), META_SCAN_SKIP);
    assert_int_equal(scan(&s, 5, 2, 1, 1, UINT64_MAX), META_SCAN_SKIP);
    assert_int_equal(s.attested, 2);
    /* The next start takes nothing over, and writes its own batch 3. */
    assert_int_equal(scan(&s, 3, 2, 2, 3, UINT64_MAX), META_SCAN_APPLY);
    assert_int_equal(s.epoch, 2);
}

static void a_later_batch_after_a_missing_one_stops_the_start(void **state)
{
    struct meta_scan s = {.expected = 3, .attested = 1};

    (void)state;
    assert_int_equal(scan(&s, 4, 3, 1, 1, UINT64_MAX), META_SCAN_DAMAGED);
}

static void a_start_that_cut_the_tail_makes_it_invalid(void **state)
{
    struct meta_scan s = {.expected = 1};

    (void)state;
    assert_int_equal(scan(&s, 1, 0, 1, 1, 2), META_SCAN_APPLY);
    /* readable again, but start 2 has continued without it */
    assert_int_equal(scan(&s, 2, 1, 1, 1, 2), META_SCAN_SKIP);
    assert_int_equal(scan(&s, 1, 0, 2, 2, UINT64_MAX), META_SCAN_SKIP); /* taken over, and known */
    assert_int_equal(scan(&s, 2, 1, 2, 2, UINT64_MAX), META_SCAN_APPLY);
    /* Even without a note about the cut, the next batch of start 2 would reveal it. */
    s = (struct meta_scan){.expected = 3, .attested = 1, .epoch = 1};
    assert_int_equal(scan(&s, 3, 2, 2, 2, UINT64_MAX), META_SCAN_DAMAGED);
}

static void a_batch_with_any_bit_wrong_is_bad(void **state)
{
    uint8_t bytes[META_SECTOR_BYTES];
    const struct meta_batch batch = {.magic = META_MAGIC_JOURNAL, .number = 7, .bytes = 100, .records = 3};
    struct meta_batch parsed;

    (void)state;
    memset(bytes, 0xaa, sizeof bytes);
    assert_int_equal(meta_batch_seal(&batch, bytes, sizeof bytes), sizeof bytes);
    assert_int_equal(meta_batch_parse(bytes, sizeof bytes, META_MAGIC_JOURNAL, &parsed), META_BATCH_GOOD);
    assert_int_equal(parsed.number, 7);
    assert_int_equal(meta_batch_parse(bytes, sizeof bytes, META_MAGIC_CHECKPOINT, &parsed), META_BATCH_BAD);
    assert_int_equal(meta_batch_parse(bytes, 163, META_MAGIC_JOURNAL, &parsed), META_BATCH_SHORT);
    assert_int_equal(meta_batch_parse(bytes, 10, META_MAGIC_JOURNAL, &parsed), META_BATCH_SHORT);
    for (size_t bit = 0; bit < 164 * 8; bit++) {
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        assert_int_not_equal(meta_batch_parse(bytes, sizeof bytes, META_MAGIC_JOURNAL, &parsed), META_BATCH_GOOD);
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
}

/* Damage ------------------------------------------------------------------------------------------------- */

static void only_a_torn_tail_is_cut(void **state)
{
    struct meta_batch last;
    struct disk disk;
    size_t at[16];
    unsigned batches;

    (void)state;
    assert_int_equal(crig_put(&r, ann, "a", 0), DFS_OK);
    assert_int_equal(crig_put(&r, ann, "b", 0), DFS_OK);
    disk = disk_copy();
    assert_int_equal(disk.files, 1);
    batches = batches_of(disk.bytes[0], disk.count[0], at, 16);
    assert_int_equal(batches, 3); /* START, a, b */
    const size_t whole = disk.count[0];

    assert_int_equal(meta_batch_parse(disk.bytes[0] + at[2], whole - at[2], META_MAGIC_JOURNAL, &last),
                     META_BATCH_GOOD);
    const size_t end = at[2] + META_BATCH_HEADER_BYTES + last.bytes;

    for (size_t cut = at[2]; cut < whole; cut++) {
        struct disk torn = disk;

        torn.count[0] = cut;
        start_over(&torn);
        assert_true(dfs_meta_is_ready(r.n.meta));
        /* Only the padding after the records is missing, so the batch is whole. */
        assert_string_equal(dump(), cut < end ? "a=1" : "a=1 b=2");
    }
    for (size_t spoiled = at[2]; spoiled < end; spoiled++) {
        disk.bytes[0][spoiled] ^= 0x40;
        start_over(&disk);
        assert_true(dfs_meta_is_ready(r.n.meta));
        assert_string_equal(dump(), "a=1");
        disk.bytes[0][spoiled] ^= 0x40;
    }
    start_over(&disk);
    assert_string_equal(dump(), "a=1 b=2");
    disk_free(&disk);
}

static void a_cut_tail_stays_cut_even_when_it_is_readable_again(void **state)
{
    struct disk disk;
    struct disk later;
    size_t at[16];

    (void)state;
    assert_int_equal(crig_put(&r, ann, "a", 0), DFS_OK);
    assert_int_equal(crig_put(&r, ann, "lost", 0), DFS_OK);
    disk = disk_copy();
    assert_int_equal(batches_of(disk.bytes[0], disk.count[0], at, 16), 3);
    disk.bytes[0][at[2] + 80] ^= 1;
    start_over(&disk);
    crig_auth(&r);
    ann = crig_client(&r, 1, "rw:/");
    assert_int_equal(crig_put(&r, ann, "new", 0), DFS_OK);
    assert_string_equal(dump(), "a=1 new=2");
    later = disk_copy();
    assert_int_equal(later.files, 2);
    later.bytes[0][at[2] + 80] ^= 1; /* whole again */
    start_over(&later);
    assert_true(dfs_meta_is_ready(r.n.meta));
    assert_string_equal(dump(), "a=1 new=2");
    disk_free(&disk);
    disk_free(&later);
}

/* The process dies after the first n disk operations. All acknowledged changes must survive; others may. */
static void a_crash_after_any_disk_operation_loses_no_acknowledged_change(void **state)
{
    (void)state;
    for (unsigned crash = 0; crash < 40; crash++) {
        static const char *const paths[] = {"a", "b", "c"};
        unsigned answered = 0;
        unsigned done = 0;
        struct disk disk;

        tear_down(state);
        set_up(state);
        for (unsigned i = 0; i < 3; i++) {
            struct dfs_m_put_open open = crig_open_message(&r, paths[i], 0);
            struct dfs_m_put_commit commit;

            if (crig_open(&r, ann, &open) != DFS_OK)
                break;
            commit = crig_commit_message(&r);
            crig_send(&r, ann, DFS_MSG_PUT_COMMIT, &commit);
            while (done < crash && fake_disk_one(&r.n.f))
                done++;
            if (crig_answer(&r, ann).number != DFS_MSG_PUT_DONE)
                break;
            answered++;
            if (i == 1) /* metadata restarts in between */
                restart();
        }
        disk = disk_copy();
        start_over(&disk);
        assert_true(dfs_meta_is_ready(r.n.meta));
        for (unsigned i = 0; i < answered; i++)
            assert_non_null(meta_namespace_current(r.n.meta->ns, paths[i], 1));
        disk_free(&disk);
    }
}

/* Batches that no later one confirms may be only in the page cache, so the next start writes them again. */
static void the_next_start_writes_an_uncertain_tail_again(void **state)
{
    struct disk disk;
    size_t at[16];

    (void)state;
    assert_int_equal(crig_put(&r, ann, "a", 0), DFS_OK);
    assert_int_equal(crig_put(&r, ann, "b", 0), DFS_OK);
    restart();
    disk = disk_copy();
    assert_int_equal(disk.files, 2);
    const unsigned first = strcmp(disk.name[0], SEGMENT_1) == 0 ? 0 : 1;

    assert_string_equal(disk.name[1 - first], SEGMENT_2);
    assert_int_equal(batches_of(disk.bytes[first], disk.count[first], at, 16), 3);
    disk.count[first] = at[2]; /* after a power cut, the batch of b was never on the disk */
    start_over(&disk);
    assert_true(dfs_meta_is_ready(r.n.meta));
    assert_string_equal(dump(), "a=1 b=2");
    disk_free(&disk);
}

/* Tells whether a data server with this position and mark would accept metadata. */
static bool follows(uint64_t position, uint64_t mark)
{
    const struct dfs_m_join join = {.is_extended = true, .journal_seen = position, .mark_seen = mark};

    return meta_following_admit(r.n.meta, &join);
}

/* A data server may know higher incarnations from another copy of the journal. Metadata continues after them, but no
 * data server can use up the numbers. */
static void incarnations_pass_those_of_another_copy_up_to_the_clock(void **state)
{
    struct dfs_m_join join = {.is_extended = true, .incarnation = r.n.meta->nodes->incarnation};
    const uint64_t wall_ms = r.n.meta->wall / DFS_MILLISECONDS;

    (void)state;
    assert_true(meta_following_admit(r.n.meta, &join));
    assert_int_equal(r.n.meta->nodes->incarnation, join.incarnation);
    join.incarnation++;
    assert_true(meta_following_admit(r.n.meta, &join));
    assert_true(r.n.meta->nodes->incarnation >= join.incarnation);
    join.incarnation = UINT64_MAX;
    assert_true(meta_following_admit(r.n.meta, &join));
    assert_int_equal(r.n.meta->nodes->incarnation, wall_ms);
}

static void positions_only_grow_and_reveal_an_older_journal(void **state)
{
    const uint64_t early = meta_journal_position(r.n.meta->journal);
    struct disk disk = disk_copy();
    uint64_t late;

    (void)state;
    assert_int_equal(crig_put(&r, ann, "a", 0), DFS_OK);
    restart();
    assert_int_equal(crig_put(&r, ann, "b", 0), DFS_OK);
    late = meta_journal_position(r.n.meta->journal);
    assert_true(late > early);
    assert_true(follows(late, 0));
    assert_true(follows(early, 0));
    assert_true(follows(0, 0));
    assert_false(follows(late + 1, 0));
    start_over(&disk); /* an old copy was restored */
    assert_false(follows(late, 0));
    assert_true(follows(early, 0));
    disk_free(&disk);
}

/* A copy of the directory that is started more often than its original has higher positions. Only the marks reveal the
 * difference. */
static void two_starts_of_one_copy_have_different_marks(void **state)
{
    struct disk disk;
    uint64_t position;
    uint64_t mark;

    (void)state;
    assert_int_equal(crig_put(&r, ann, "a", 0), DFS_OK);
    disk = disk_copy();
    restart();
    assert_int_equal(crig_put(&r, ann, "b", 0), DFS_OK);
    position = meta_journal_position(r.n.meta->journal);
    mark = r.n.meta->mark;
    assert_true(follows(position, mark));
    restart();
    assert_true(follows(position, mark)); /* a later start of the same journal */
    start_over(&disk);
    restart();
    restart();
    assert_true(meta_journal_position(r.n.meta->journal) > position);
    assert_false(follows(position, mark));
    disk_free(&disk);
}

static void a_commit_sent_again_is_answered_as_it_was(void **state)
{
    struct dfs_m_put_commit commit;
    struct fake_message in;

    (void)state;
    assert_int_equal(crig_put(&r, ann, "a", 0), DFS_OK);
    commit = crig_commit_message(&r);
    assert_int_equal(crig_put(&r, ann, "a", 0), DFS_OK);
    for (unsigned i = 0; i < 3; i++) {
        in = crig_ask(&r, ann, DFS_MSG_PUT_COMMIT, &commit);
        assert_int_equal(in.number, DFS_MSG_PUT_DONE);
        assert_int_equal(in.body->put_done.status, DFS_OK);
        assert_int_equal(in.body->put_done.version, 1);
        if (i == 0) {
            restart();
        } else {
            fake_command(&r.n.f, 0, DFS_META_CHECKPOINT, NULL);
            fake_disk_run(&r.n.f);
            restart();
        }
    }
    commit.file.bytes[0] ^= 1; /* never seen, and from an older epoch */
    (void)crig_ask(&r, ann, DFS_MSG_PUT_COMMIT, &commit);
    assert_int_equal(r.status, DFS_UPLOAD_LOST);
}

/* Tier: quick. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_scan_accepts_only_whole_batches_in_order),
        cmocka_unit_test(a_later_batch_after_a_missing_one_stops_the_start),
        cmocka_unit_test(a_start_that_cut_the_tail_makes_it_invalid),
        cmocka_unit_test(a_batch_with_any_bit_wrong_is_bad),
        cmocka_unit_test_setup_teardown(only_a_torn_tail_is_cut, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_cut_tail_stays_cut_even_when_it_is_readable_again, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_crash_after_any_disk_operation_loses_no_acknowledged_change, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(the_next_start_writes_an_uncertain_tail_again, set_up, tear_down),
        cmocka_unit_test_setup_teardown(two_starts_of_one_copy_have_different_marks, set_up, tear_down),
        cmocka_unit_test_setup_teardown(positions_only_grow_and_reveal_an_older_journal, set_up, tear_down),
        cmocka_unit_test_setup_teardown(incarnations_pass_those_of_another_copy_up_to_the_clock, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_commit_sent_again_is_answered_as_it_was, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
