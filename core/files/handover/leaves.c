#include "core/files/handover/leaves.h"

#include "core/base/hash.h"
#include "core/base/mem.h"
#include "core/files/handover/sections.h"
#include "core/files/state/suspension.h"

/* A record begins with these big-endian numbers. The entry is 0 unless the node is its primary one. */
enum { AT_NUMBER = 0, AT_ENTRY = 8, AT_LENGTH = 16, HEAD_BYTES = 20 };
#define SECTION_HEAD_BYTES 8

#define SAMPLE_RECORDS 1000

/* A batch takes less than a millisecond. */
#define BATCH_RECORDS 256
#define BATCH_INTERVAL_NS DFS_MILLISECONDS

#define CACHE_LINE_BYTES 64

struct leaves {
    struct files_undecoded base;
    struct dfs_files *files;
    uint32_t version;
    struct files_node **folders; /* each in use, because a record may name it */
    size_t folders_count;
    uint8_t *records; /* both keys of a decoded one are 0 */
    uint8_t *next;
    uint8_t *end;
    struct client_timer timer;

    /* Hash tables with linear probing. A dfs_map would take several times as long to fill. */
    uint8_t **by_number;
    uint8_t **by_entry;
    size_t mask;
};

/* Saving ----------------------------------------------------------------------------------------------------------- */

/* A request that waits in the kernel may rely on the name of a recent lookup. */
static bool is_leaf(const struct dfs_files *files, const struct files_node *node)
{
    return node->uses == 0 && dfs_list_empty(&node->siblings) &&
           (node->looks == 0 || node->offered_at + FILES_UNPINNED_NS < files->suspension->prepared_at);
}

static void save_record(struct files_codec *codec, struct files_node *node)
{
    const size_t start = dfs_wr_count(&codec->out);

    dfs_files_codec_reserve(codec, HEAD_BYTES);
    codec->out.at += HEAD_BYTES;
    dfs_files_carry_leaf(codec, node);
    uint8_t *record = codec->out.begin + start;

    dfs_store_be64(record + AT_NUMBER, node->number);
    dfs_store_be64(record + AT_ENTRY, node->is_primary ? node->entry : 0);
    dfs_store_be32(record + AT_LENGTH, (uint32_t)(codec->out.at - record - HEAD_BYTES));
}

static void prefetch(const struct dfs_list *link)
{
    const char *node = (const char *)dfs_container_of_const(link, struct files_node, link);

    for (size_t offset = 0; offset < sizeof(struct files_node); offset += CACHE_LINE_BYTES)
        __builtin_prefetch(node + offset);
}

void dfs_files_leaves_save(struct files_codec *codec)
{
    struct files_nodes *nodes = &codec->files->nodes;
    const size_t start = dfs_wr_count(&codec->out);

    DFS_ASSERT(nodes->undecoded == NULL);
    dfs_files_codec_reserve(codec, SECTION_HEAD_BYTES);
    codec->out.at += SECTION_HEAD_BYTES;
    dfs_list_each(at, &nodes->all)
    {
        struct files_node *node = dfs_container_of(at, struct files_node, link);

        if (at->next != &nodes->all)
            prefetch(at->next);
        if (node == nodes->root)
            continue;
        if (!is_leaf(codec->files, node))
            dfs_files_codec_link(codec, node);
        else if (node->looks > 0) /* otherwise it is only a cached name */
            save_record(codec, node);
    }
    dfs_store_be64(codec->out.begin + start, dfs_wr_count(&codec->out) - start - SECTION_HEAD_BYTES);
}

/* Decoding --------------------------------------------------------------------------------------------------------- */

static size_t record_bytes(const uint8_t *record)
{
    return HEAD_BYTES + (size_t)dfs_load_be32(record + AT_LENGTH);
}

static bool decode(struct dfs_files *files, uint32_t version, const uint8_t *record)
{
    struct files_codec codec = {.files = files,
                                .loads = true,
                                .version = version,
                                .in = dfs_rd_make(record + HEAD_BYTES, record_bytes(record) - HEAD_BYTES)};

    return dfs_files_load_leaf(&codec, dfs_load_be64(record + AT_NUMBER));
}

/* If the record is invalid, the kernel gets ESTALE for its inode, and looks the name up again. */
static void consume(struct leaves *leaves, uint8_t *record)
{
    leaves->files->nodes.undecoded = NULL; /* a record does not refer to another */
    (void)decode(leaves->files, leaves->version, record);
    leaves->files->nodes.undecoded = &leaves->base;
    memset(record, 0, AT_LENGTH);
}

static size_t first_slot(const struct leaves *leaves, uint64_t key)
{
    return dfs_hash64(leaves->files->seed, &key, sizeof key) & leaves->mask;
}

static void decode_wanted(struct files_undecoded *base, uint64_t key, bool is_entry)
{
    struct leaves *leaves = dfs_container_of(base, struct leaves, base);
    uint8_t *const *table = is_entry ? leaves->by_entry : leaves->by_number;

    for (size_t slot = first_slot(leaves, key); key != 0 && table[slot] != NULL; slot = (slot + 1) & leaves->mask) {
        if (dfs_load_be64(table[slot] + (is_entry ? AT_ENTRY : AT_NUMBER)) == key) {
            consume(leaves, table[slot]);
            return;
        }
    }
}

static void decode_batch(struct client_timer *timer)
{
    struct leaves *leaves = dfs_container_of(timer, struct leaves, timer);

    for (unsigned i = 0; i < BATCH_RECORDS && leaves->next != leaves->end; i++) {
        if (dfs_load_be64(leaves->next + AT_NUMBER) != 0)
            consume(leaves, leaves->next);
        leaves->next += record_bytes(leaves->next);
    }
    if (leaves->next == leaves->end)
        dfs_files_leaves_free(leaves->files);
    else
        dfs_client_timer_set_after(timer, BATCH_INTERVAL_NS);
}

/* Loading ---------------------------------------------------------------------------------------------------------- */

struct dfs_rd dfs_files_leaves_skip(struct files_codec *codec)
{
    const size_t bytes = dfs_rd_be(&codec->in, SECTION_HEAD_BYTES);
    const uint8_t *records = dfs_rd_bytes(&codec->in, bytes);

    return dfs_rd_make(records, dfs_files_codec_expect(codec, !codec->in.bad, "length") ? bytes : 0);
}

/* Returns the number of records. */
static size_t validate(struct files_codec *codec, struct dfs_rd records)
{
    size_t count = 0;

    for (; codec->error == NULL && dfs_rd_left(&records) > 0; count++) {
        const uint8_t *record = dfs_rd_bytes(&records, AT_LENGTH);

        (void)dfs_rd_bytes(&records, dfs_rd_be(&records, HEAD_BYTES - AT_LENGTH));
        if (dfs_files_codec_expect(codec, !records.bad, "length") && codec->only_checks && count < SAMPLE_RECORDS)
            (void)dfs_files_codec_expect(codec, decode(codec->files, codec->version, record), "inode");
    }
    return count;
}

static uint8_t **index_by(const struct leaves *leaves, size_t at_key)
{
    uint8_t **table = dfs_alloc_zero_array(leaves->mask + 1, sizeof *table);

    for (uint8_t *record = leaves->records; record != leaves->end; record += record_bytes(record)) {
        const uint64_t key = dfs_load_be64(record + at_key);
        size_t slot = first_slot(leaves, key);

        if (key == 0)
            continue;
        while (table[slot] != NULL)
            slot = (slot + 1) & leaves->mask;
        table[slot] = record;
    }
    return table;
}

static void keep_folders(struct leaves *leaves, const struct files_codec *codec)
{
    leaves->folders = dfs_alloc_zero_array(codec->linked_count, sizeof(struct files_node *));
    for (size_t i = 0; i < codec->linked_count; i++) {
        if (codec->linked[i]->kind == DFS_KIND_FOLDER)
            leaves->folders[leaves->folders_count++] = dfs_files_node_use(codec->linked[i]);
    }
}

void dfs_files_leaves_load(struct files_codec *codec, struct dfs_rd records)
{
    const size_t count = validate(codec, records);
    const size_t bytes = dfs_rd_left(&records);

    if (codec->error != NULL || codec->only_checks || count == 0)
        return;
    struct leaves *leaves = dfs_alloc(sizeof *leaves);

    *leaves = (struct leaves){.base.decode = decode_wanted,
                              .files = codec->files,
                              .version = codec->version,
                              .records = memcpy(dfs_alloc(bytes), records.at, bytes)};
    keep_folders(leaves, codec);
    leaves->next = leaves->records;
    leaves->end = leaves->records + bytes;
    while (leaves->mask < count + count / 2)
        leaves->mask = 2 * leaves->mask + 1;
    leaves->by_number = index_by(leaves, AT_NUMBER);
    leaves->by_entry = index_by(leaves, AT_ENTRY);
    dfs_client_timer_init(&leaves->timer, &codec->files->clock, decode_batch);
    codec->files->nodes.undecoded = &leaves->base;
}

void dfs_files_leaves_schedule(struct dfs_files *files, dfs_duration_ns after_ns)
{
    if (files->nodes.undecoded != NULL)
        dfs_client_timer_set_after(&dfs_container_of(files->nodes.undecoded, struct leaves, base)->timer, after_ns);
}

void dfs_files_leaves_free(struct dfs_files *files)
{
    if (files->nodes.undecoded == NULL)
        return;
    struct leaves *leaves = dfs_container_of(files->nodes.undecoded, struct leaves, base);

    files->nodes.undecoded = NULL;
    dfs_client_timer_stop(&leaves->timer);
    for (size_t i = 0; i < leaves->folders_count; i++)
        dfs_files_node_leave(&files->nodes, leaves->folders[i]);
    dfs_free(leaves->folders);
    dfs_free(leaves->by_number);
    dfs_free(leaves->by_entry);
    dfs_free(leaves->records);
    dfs_free(leaves);
}
