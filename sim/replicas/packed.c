#include "sim/replicas/packed.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/data/data.h"
#include "core/data/store/packs/format.h"

#include <stdlib.h>
#include <string.h>

struct record {
    struct data_entry entry;
    struct container *container;
    struct sim_file *excerpt; /* NULL until it is needed */
};

/* A log or pack. */
struct container {
    struct container *next;
    uint32_t id;
    const struct sim_file *file;
    uint64_t stamp;
    struct data_header header;
    bool is_stamped;
    struct record *records; /* by offset */
    size_t count;
    /* A log changes with every write, so only its changed pages are parsed again. */
    uint32_t size;
    uint32_t parsed_to; /* no entry begins after this, not even that of a torn record */
    uint64_t *pages;    /* their fingerprints; NULL: it has not been parsed */
};

struct view {
    const struct sim_disk *disk;
    enum sim_view which;
    uint64_t stamp;
    uint64_t names_stamp;
    struct container *containers;
    struct container *previous; /* during a listing: those not seen again yet */
    struct record **packed;     /* all records of packs, by block and age */
    size_t packed_count;
    struct record **live; /* by block */
    size_t count;
    bool has_changed; /* since `reported` */
    struct dfs_block_id *reported;
    size_t reported_count;
};

struct blocks {
    struct dfs_block_id *at;
    size_t count;
};

struct store {
    struct view views[2];
    uint64_t life;
    struct blocks damaged;
    struct blocks doubtful;
    bool has_failed; /* a write or sync, since the last pack was published */
};

static bool blocks_have(const struct blocks *blocks, const struct dfs_block_id *block)
{
    for (size_t i = 0; i < blocks->count; i++) {
        if (data_block_compare(&blocks->at[i], block) == 0)
            return true;
    }
    return false;
}

static void blocks_add(struct blocks *blocks, const struct dfs_block_id *block)
{
    if (blocks_have(blocks, block))
        return;
    blocks->at = dfs_grow_array(blocks->at, blocks->count, sizeof *blocks->at);
    blocks->at[blocks->count++] = *block;
}

static const struct sim_file *excerpt_of(const struct view *view, struct record *record)
{
    if (record->excerpt == NULL)
        record->excerpt =
            sim_excerpt_new(view->disk, record->container->file, view->which, record->entry.offset + DATA_ENTRY_BYTES,
                            data_record_bytes(record->entry.length_bytes) - DATA_ENTRY_BYTES);
    return record->excerpt;
}

static uint32_t end_of(const struct data_entry *entry)
{
    return entry->offset + data_record_bytes(entry->length_bytes);
}

/* Returns false if neither copy is valid. */
static bool read_header(const struct view *view, const struct container *container, uint32_t size,
                        struct data_header *ret_header)
{
    uint8_t bytes[DATA_HEADER_BYTES];

    for (int copy = 0; copy < 2 && size >= sizeof bytes; copy++) {
        (void)sim_file_read(container->file, view->which, copy == 0 ? size - sizeof bytes : 0, bytes, sizeof bytes);
        if (data_header_decode(bytes, container->id, ret_header))
            return true;
    }
    return false;
}

static bool has_stamp(const struct view *view, const struct container *container, uint32_t size)
{
    uint8_t bytes[DATA_STAMP_BYTES];
    struct data_stamp stamp;

    return size >= DATA_TRAILER_BYTES &&
           sim_file_read(container->file, view->which, size - DATA_TRAILER_BYTES, bytes, sizeof bytes) ==
               sizeof bytes &&
           data_stamp_decode(bytes, container->header.salt, &stamp);
}

struct range {
    uint32_t from;
    uint32_t to;
};

/* Updates the fingerprints. Returns a range that contains all changed pages, which is the whole file at first. */
static struct range changed_pages(const struct view *view, struct container *container, uint32_t size)
{
    const bool is_new = container->pages == NULL || container->size != size;
    struct range changed = {.from = size, .to = 0};

    container->size = size;
    if (is_new)
        container->pages = dfs_realloc_array(container->pages, size / SIM_PAGE_BYTES + 1, sizeof *container->pages);
    for (uint32_t offset = 0; offset < size; offset += SIM_PAGE_BYTES) {
        const uint64_t fingerprint = sim_file_page_fingerprint(container->file, view->which, offset);
        uint64_t *known = &container->pages[offset / SIM_PAGE_BYTES];

        if (is_new || *known != fingerprint)
            changed = (struct range){(uint32_t)dfs_min(changed.from, offset), offset + SIM_PAGE_BYTES};
        *known = fingerprint;
    }
    return changed;
}

/* A torn record of a log never was a replica, whereas one with bit rot is a damaged replica. */
static bool is_torn(const struct view *view, struct record *record)
{
    if (!data_pack_is_log(record->container->id))
        return false;
    const uint32_t count = data_record_bytes(record->entry.length_bytes);
    uint8_t *bytes = dfs_alloc(count);

    (void)sim_file_read(record->container->file, view->which, record->entry.offset, bytes, count);
    const bool verifies = data_record_verifies(&record->entry, bytes);

    dfs_free(bytes);
    return !verifies && sim_disk_rotted_at(view->disk, excerpt_of(view, record)) == DFS_NEVER;
}

/* Finds the first entry that begins between `at` and the end of its page. */
static bool find_entry(const struct view *view, const struct container *container, uint32_t at,
                       struct data_entry *ret_entry)
{
    uint8_t bytes[SIM_PAGE_BYTES + DATA_ENTRY_BYTES - 1];

    /* Most pages of a log are empty. No entry begins in them, because no salt begins with a zero. */
    if (container->pages[at / SIM_PAGE_BYTES] == sim_empty_page_fingerprint())
        return false;
    const size_t count = sim_file_read(container->file, view->which, at, bytes, sizeof bytes - at % SIM_PAGE_BYTES);

    return data_entry_find(bytes, (uint32_t)count, at, container->header.salt, ret_entry);
}

/* Adds the records that begin in the range. */
static void add_records(const struct view *view, struct container *container, struct range range)
{
    for (uint32_t at = range.from; at < range.to;) {
        struct record record = {.container = container};

        if (!find_entry(view, container, at, &record.entry)) {
            at += SIM_PAGE_BYTES - at % SIM_PAGE_BYTES;
            continue;
        }
        at = container->parsed_to = end_of(&record.entry);
        if (at > container->size)
            break;
        if (is_torn(view, &record)) {
            sim_excerpt_free(view->disk, record.excerpt);
            continue;
        }
        container->records = dfs_grow_array(container->records, container->count, sizeof record);
        container->records[container->count++] = record;
    }
}

/* Returns false if no byte has changed. */
static bool parse(const struct view *view, struct container *container)
{
    const uint32_t size = (uint32_t)sim_file_bytes(container->file, view->which);
    const bool has_same_size = container->size == size;
    struct range range = changed_pages(view, container, size);

    if (has_same_size && range.from >= range.to)
        return false;
    struct data_header header = {.number = 0};
    const bool is_valid = read_header(view, container, size, &header);

    if (!is_valid || header.salt != container->header.salt)
        range = (struct range){.from = 0, .to = size};
    container->header = header;
    container->is_stamped = has_stamp(view, container, size);
    while (container->count > 0 && end_of(&container->records[container->count - 1].entry) > range.from)
        sim_excerpt_free(view->disk, container->records[--container->count].excerpt);
    const uint32_t kept_to = container->count > 0 ? end_of(&container->records[container->count - 1].entry) : 0;
    const uint32_t record_max = data_record_bytes(DFS_BLOCK_BYTES_MIN);

    /* A record that overlaps the changed pages may begin before them. */
    range.from = (uint32_t)dfs_max(kept_to + record_max, range.from) - record_max;
    range.to = (uint32_t)dfs_min(size, dfs_max(range.to, container->parsed_to));
    if (is_valid) {
        container->parsed_to = range.from;
        add_records(view, container, range);
    }
    return true;
}

static void free_containers(const struct view *view, struct container *container)
{
    while (container != NULL) {
        struct container *next = container->next;

        for (size_t i = 0; i < container->count; i++)
            sim_excerpt_free(view->disk, container->records[i].excerpt);
        dfs_free(container->records);
        dfs_free(container->pages);
        dfs_free(container);
        container = next;
    }
}

static bool on_file(void *arg, const char *name, const struct sim_file *file)
{
    struct view *view = arg;
    const uint32_t id = data_pack_id(name);
    struct container **at = &view->previous;

    if (id == 0)
        return true;
    while (*at != NULL && (*at)->id != id)
        at = &(*at)->next;
    struct container *container = *at;

    if (container != NULL) {
        *at = container->next;
    } else {
        container = dfs_alloc(sizeof *container);
        *container = (struct container){.id = id};
    }
    container->file = file;
    container->next = view->containers;
    view->containers = container;
    return true;
}

/* Returns whether a container has gone. */
static bool list_containers(struct view *view)
{
    view->names_stamp = sim_disk_names_stamp(view->disk);
    view->previous = view->containers;
    view->containers = NULL;
    sim_disk_each_from(view->disk, view->which, 'l', on_file, view);
    const bool has_lost_one = view->previous != NULL;

    free_containers(view, view->previous);
    return has_lost_one;
}

static uint64_t age_of(const struct record *record)
{
    return (uint64_t)data_pack_is_log(record->container->id) << 63 | (uint64_t)record->container->header.number << 31 |
           record->entry.offset;
}

static int compare_key(const void *block, const void *record)
{
    return data_block_compare(block, &(*(struct record *const *)record)->entry.block);
}

static int compare_records(const void *a, const void *b)
{
    const struct record *left = *(struct record *const *)a;
    const int by_block = compare_key(&left->entry.block, b);

    return by_block != 0 ? by_block : age_of(left) < age_of(*(struct record *const *)b) ? -1 : 1;
}

/* Sorts the records of the packs, or those of the logs that no pack covers. The caller frees the result. */
static struct record **sorted_records(const struct view *view, bool of_logs, size_t *ret_count)
{
    uint32_t covered = 0;
    size_t count = 0;

    for (const struct container *at = view->containers; at != NULL; at = at->next) {
        covered = at->is_stamped && at->header.covers > covered ? at->header.covers : covered;
        count += data_pack_is_log(at->id) == of_logs ? at->count : 0;
    }
    struct record **records = dfs_alloc_zero_array(count, sizeof(struct record *));

    *ret_count = 0;
    for (const struct container *at = view->containers; at != NULL; at = at->next) {
        if (data_pack_is_log(at->id) != of_logs || (of_logs && at->header.number <= covered))
            continue;
        for (size_t i = 0; i < at->count; i++)
            records[(*ret_count)++] = &at->records[i];
    }
    qsort(records, *ret_count, sizeof(struct record *), compare_records);
    return records;
}

/* Merges the logs into the packs, which change far less often. The newest record of a block decides. */
static void resolve(struct view *view, bool have_packs_changed)
{
    size_t logged_count;
    struct record **logged = sorted_records(view, true, &logged_count);

    if (have_packs_changed) {
        dfs_free(view->packed);
        view->packed = sorted_records(view, false, &view->packed_count);
    }
    view->live = dfs_realloc_array(view->live, view->packed_count + logged_count + 1, sizeof(struct record *));
    view->count = 0;
    for (size_t old = 0, new = 0; old < view->packed_count || new < logged_count;) {
        const bool is_old_next =
            new == logged_count || (old < view->packed_count && compare_records(&view->packed[old], &logged[new]) < 0);
        struct record *record = is_old_next ? view->packed[old++] : logged[new++];

        if (view->count > 0 && compare_key(&record->entry.block, &view->live[view->count - 1]) == 0)
            view->count--;
        if (record->entry.length_bytes > 0)
            view->live[view->count++] = record;
    }
    dfs_free(logged);
    view->has_changed = true;
}

static void store_free(void *value)
{
    struct store *store = value;

    for (struct view *view = store->views; view < store->views + 2; view++) {
        free_containers(view, view->containers);
        dfs_free(view->packed);
        dfs_free(view->live);
        dfs_free(view->reported);
    }
    dfs_free(store->damaged.at);
    dfs_free(store->doubtful.at);
    dfs_free(store);
}

/* NULL: the disk has never had a log. */
static struct store *store_of(const struct sim_disk *disk)
{
    struct sim_disk_memo *memo = sim_disk_memo(disk);

    if (memo->value == NULL &&
        (sim_disk_find(disk, SIM_NOW, "log-1") != NULL || sim_disk_find(disk, SIM_NOW, "log-2") != NULL)) {
        struct store *store = dfs_alloc(sizeof *store);

        *store = (struct store){.views = {{.disk = disk, .which = SIM_NOW}, {.disk = disk, .which = SIM_DURABLE}}};
        *memo = (struct sim_disk_memo){store, store_free};
    }
    return memo->value;
}

static struct view *view_of(const struct sim_disk *disk, enum sim_view which)
{
    struct store *store = store_of(disk);
    struct view *view = store != NULL ? &store->views[which] : NULL;

    if (view == NULL || view->stamp == sim_disk_stamp(disk))
        return view;
    view->stamp = sim_disk_stamp(disk);
    bool have_packs_changed = view->names_stamp != sim_disk_names_stamp(disk) && list_containers(view);
    bool has_changed = have_packs_changed;

    for (struct container *at = view->containers; at != NULL; at = at->next) {
        const uint64_t stamp = sim_file_stamp(at->file, which);

        if ((at->pages == NULL || at->stamp != stamp) && parse(view, at)) {
            has_changed = true;
            have_packs_changed |= !data_pack_is_log(at->id);
        }
        at->stamp = stamp;
    }
    if (has_changed)
        resolve(view, have_packs_changed);
    return view;
}

static struct record *find_block(const struct view *view, const struct dfs_block_id *block)
{
    struct record **found =
        view->count > 0 ? bsearch(block, view->live, view->count, sizeof(struct record *), compare_key) : NULL;

    return found != NULL ? *found : NULL;
}

static struct record *find_name(const struct view *view, const char *name)
{
    struct dfs_block_id block;

    return view != NULL && dfs_block_name_parse(name, &block) ? find_block(view, &block) : NULL;
}

const struct sim_file *sim_store_find(const struct sim_disk *disk, enum sim_view view, const char *name)
{
    const struct view *packed = view_of(disk, view);
    struct record *record = find_name(packed, name);

    return record != NULL ? excerpt_of(packed, record) : sim_disk_find(disk, view, name);
}

const struct sim_file *sim_store_find_block(const struct sim_disk *disk, enum sim_view view,
                                            const struct dfs_block_id *block)
{
    const struct view *packed = view_of(disk, view);
    struct record *record = packed != NULL ? find_block(packed, block) : NULL;
    char name[DFS_FILE_NAME_BYTES_MAX];

    if (record != NULL)
        return excerpt_of(packed, record);
    dfs_block_name(block, name);
    return sim_disk_find(disk, view, name);
}

struct walk {
    bool (*each)(void *arg, const char *name, const struct sim_file *file);
    void *arg;
    bool continues;
};

static bool walk_file(void *arg, const char *name, const struct sim_file *file)
{
    struct walk *walk = arg;

    return walk->continues = walk->each(walk->arg, name, file);
}

void sim_store_each(const struct sim_disk *disk, bool (*each)(void *arg, const char *name, const struct sim_file *file),
                    void *arg)
{
    const struct view *view = view_of(disk, SIM_NOW);
    struct walk walk = {each, arg, true};
    char name[DFS_FILE_NAME_BYTES_MAX];

    sim_disk_each(disk, SIM_NOW, walk_file, &walk);
    for (size_t i = 0; view != NULL && i < view->count && walk.continues; i++) {
        dfs_block_name(&view->live[i]->entry.block, name);
        (void)walk_file(&walk, name, excerpt_of(view, view->live[i]));
    }
}

static bool add_block_file(void *arg, const char *name, const struct sim_file *file)
{
    struct dfs_block_id block;

    if (dfs_block_name_parse(name, &block))
        *(uint64_t *)arg += sim_file_bytes(file, SIM_NOW);
    return true;
}

uint64_t sim_store_used_bytes(const struct sim_disk *disk)
{
    const struct view *view = view_of(disk, SIM_NOW);
    uint64_t bytes = 0;

    if (view == NULL) /* large simulations have no packs, and need no walk */
        return sim_disk_usage(disk).used_bytes;
    sim_disk_each(disk, SIM_NOW, add_block_file, &bytes);
    for (size_t i = 0; i < view->count; i++)
        bytes += data_record_bytes(view->live[i]->entry.length_bytes);
    return bytes;
}

bool sim_store_flip(struct sim_disk *disk, const char *name, uint64_t offset, unsigned bit)
{
    const struct view *view = view_of(disk, SIM_NOW);
    struct record *record = find_name(view, name);
    struct store *store = store_of(disk);
    char holder[DFS_FILE_NAME_BYTES_MAX];

    if (record == NULL)
        return sim_disk_flip(disk, name, offset, bit);
    if (offset >= data_record_bytes(record->entry.length_bytes) - DATA_ENTRY_BYTES)
        return false;
    (void)sim_disk_flip(disk, data_pack_name(record->container->id, holder),
                        record->entry.offset + DATA_ENTRY_BYTES + offset, bit);
    sim_excerpt_free(disk, record->excerpt);
    record->excerpt = NULL;
    sim_excerpt_note_rot(disk, excerpt_of(view, record));
    if (data_pack_is_log(record->container->id))
        blocks_add(&store->damaged, &record->entry.block);
    return true;
}

size_t sim_packed_count(const struct sim_disk *disk)
{
    const struct view *view = view_of(disk, SIM_NOW);

    return view != NULL ? view->count : 0;
}

void sim_packed_name(const struct sim_disk *disk, size_t index, char ret_name[DFS_FILE_NAME_BYTES_MAX])
{
    const struct view *view = view_of(disk, SIM_NOW);

    DFS_ASSERT(view != NULL && index < view->count);
    dfs_block_name(&view->live[index]->entry.block, ret_name);
}

bool sim_packed_was_damaged(const struct sim_disk *disk, const struct dfs_block_id *block)
{
    const struct store *store = store_of(disk);

    return store != NULL && blocks_have(&store->damaged, block);
}

static int compare_blocks(const void *a, const void *b)
{
    return data_block_compare(a, b);
}

void sim_packed_note_done(const struct sim_disk *disk, const struct dfs_disk_done *done)
{
    struct store *store = store_of(disk);

    if (store == NULL || !(store->has_failed || done->status == DFS_IO))
        return;
    const struct view *now = view_of(disk, SIM_NOW);
    const struct view *durable = &store->views[SIM_DURABLE]; /* it has reported the state before this operation */

    for (size_t i = 0; i < now->count; i++) {
        const struct dfs_block_id *block = &now->live[i]->entry.block;

        if (durable->reported_count == 0 ||
            bsearch(block, durable->reported, durable->reported_count, sizeof *block, compare_blocks) == NULL)
            blocks_add(&store->doubtful, block);
    }
    store->has_failed = done->verb != DFS_DISK_PUBLISH || done->status != DFS_OK;
}

bool sim_packed_is_doubtful(const struct sim_disk *disk, const struct dfs_block_id *block)
{
    const struct store *store = store_of(disk);

    return store != NULL && blocks_have(&store->doubtful, block);
}

static void report(const struct view *view, void (*each)(void *, const struct dfs_block_id *, enum sim_packed_change),
                   void *arg)
{
    for (size_t old = 0, now = 0; old < view->reported_count || now < view->count;) {
        const int order = old == view->reported_count ? 1
                          : now == view->count        ? -1
                                                      : compare_key(&view->reported[old], &view->live[now]);

        if (order < 0 && view->which == SIM_NOW)
            each(arg, &view->reported[old], SIM_PACKED_GONE);
        else if (order < 0 && find_block(view_of(view->disk, SIM_NOW), &view->reported[old]) != NULL)
            each(arg, &view->reported[old], SIM_PACKED_UNSYNCED);
        else if (order > 0 && view->which == SIM_NOW && !data_pack_is_log(view->live[now]->container->id))
            each(arg, &view->live[now]->entry.block, SIM_PACKED_RETURNED);
        old += order <= 0;
        now += order >= 0;
    }
}

void sim_packed_changes(const struct sim_disk *disk, uint64_t life,
                        void (*each)(void *arg, const struct dfs_block_id *block, enum sim_packed_change change),
                        void *arg)
{
    struct store *store = store_of(disk);

    if (store == NULL)
        return;
    for (enum sim_view which = SIM_NOW; which <= SIM_DURABLE; which++) {
        struct view *view = view_of(disk, which);

        if (!view->has_changed)
            continue;
        if (life == store->life && each != NULL)
            report(view, each, arg);
        view->has_changed = false;
        view->reported = dfs_realloc_array(view->reported, view->count + 1, sizeof *view->reported);
        for (view->reported_count = 0; view->reported_count < view->count; view->reported_count++)
            view->reported[view->reported_count] = view->live[view->reported_count]->entry.block;
    }
    store->life = life;
}
