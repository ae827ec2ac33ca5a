/* Actions on the records in a stopped metadata server's files. Checksums stay valid. */
#include "core/meta/journal/batch.h"
#include "core/meta/journal/record.h"
#include "sim/history/history.h"
#include "sim/script/script_internal.h"

/* A journal file or a checkpoint, with room for one more record. */
struct image {
    const char *name;
    uint8_t *bytes;
    size_t count;
    struct meta_batch batch; /* the last one */
    size_t offset;           /* of that batch */
    enum meta_record_number number;
};

static bool find_record(const char *name, enum meta_record_number *ret_number)
{
    for (uint32_t i = 1; i <= META_RECORD_NUMBER_MAX; i++) {
        if (meta_record_layout(i) != NULL && strcmp(meta_record_layout(i)->name, name) == 0) {
            *ret_number = (enum meta_record_number)i;
            return true;
        }
    }
    return false;
}

/* The words begin with PATTERN RECORD. */
static bool load(struct sim_script *script, struct sim_host *host, const struct script_words *words,
                 struct image *image)
{
    *image = (struct image){.name = script_last_file(script, host, words->at[0])};
    if (sim_host_is_up(host) || image->name[0] == '\0' || !find_record(words->at[1], &image->number)) {
        script_fail(script, "the host is up, or there is no such file or kind of record");
        return false;
    }
    const struct sim_file *file = sim_disk_find(sim_host_disk(host), SIM_NOW, image->name);
    const size_t count = (size_t)sim_file_bytes(file, SIM_NOW);
    const uint64_t magic = strstr(image->name, "checkpoint") != NULL ? META_MAGIC_CHECKPOINT : META_MAGIC_JOURNAL;

    image->count = count + meta_batch_room(META_RECORD_BYTES_MAX);
    image->bytes = script_alloc(script, image->count);
    (void)sim_file_read(file, SIM_NOW, 0, image->bytes, count);
    for (size_t at = 0;
         at < count && meta_batch_parse(image->bytes + at, count - at, magic, &image->batch) == META_BATCH_GOOD;
         at += meta_batch_room(image->batch.bytes))
        image->offset = at;
    if (image->batch.magic != magic)
        script_fail(script, "the file has no valid batch");
    return image->batch.magic == magic;
}

static uint8_t *records_of(const struct image *image)
{
    return image->bytes + image->offset + META_BATCH_HEADER_BYTES;
}

/* Sets the fields, and writes the record in place of the bytes from `from` to `to` of the last batch. */
static void store(struct sim_script *script, struct sim_host *host, const struct script_words *words,
                  struct image *image, union meta_any_record *record, size_t from, size_t to)
{
    const struct script_words fields = script_slice(words, 2, words->count);

    sim_history_invalidate(script->run->history);
    script_fields_set(script, meta_record_layout(image->number), record, &fields);
    const size_t bytes = meta_record_bytes(image->number, record);
    struct dfs_wr writer = dfs_wr_make(records_of(image) + from, bytes);

    if (bytes > META_RECORD_BYTES_MAX || meta_batch_room(image->batch.bytes + bytes) > META_BATCH_BYTES_MAX) {
        script_fail(script, "the record is too large");
        return;
    }
    memmove(records_of(image) + from + bytes, records_of(image) + to, image->batch.bytes - to);
    meta_record_encode(image->number, record, &writer);
    image->batch.bytes = (uint32_t)(image->batch.bytes + bytes - (to - from));
    const size_t room = meta_batch_seal(&image->batch, image->bytes + image->offset, image->count - image->offset);

    sim_disk_delete(sim_host_disk(host), image->name);
    sim_disk_put(sim_host_disk(host), image->name, image->bytes, image->offset + room);
}

/* append PATTERN RECORD [FIELD=VALUE...]: adds a record to the last batch of the last match. */
static void append(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    struct image image;

    if (!load(script, host, words, &image))
        return;
    image.batch.records++;
    store(script, host, words, &image, script_alloc(script, sizeof(union meta_any_record)), image.batch.bytes,
          image.batch.bytes);
}

/* record PATTERN RECORD [FIELD=VALUE...] -> its previous fields: changes the first such record of that batch. */
static void change(struct sim_script *script, struct sim_host *host, const struct script_words *words)
{
    union meta_any_record record;
    enum meta_record_number number;
    struct image image;

    if (!load(script, host, words, &image))
        return;
    const uint8_t *copy = (const uint8_t *)script_copy(script, (const char *)records_of(&image), image.batch.bytes);
    struct dfs_rd reader = dfs_rd_make(copy, image.batch.bytes);

    for (size_t from = 0; meta_record_decode(&reader, &script->arena, &number, &record) == DFS_OK;
         from = (size_t)(reader.at - copy)) {
        if (number == image.number) {
            script_fields_get(script, meta_record_layout(number), &record, "", script->result);
            store(script, host, words, &image, &record, from, (size_t)(reader.at - copy));
            return;
        }
    }
    script_put(script->result, "status", "NOT_FOUND");
}

const struct script_action script_record_actions[] = {
    {"append", 2, SCRIPT_DISK, append},
    {"record", 2, SCRIPT_DISK, change},
    {0},
};
