#include "net_sim/disk_internal.h"

#include "core/base/mem.h"

#include <stdlib.h>
#include <string.h>

struct sim_disk_options sim_disk_options_default(void)
{
    return (struct sim_disk_options){
        .latency = {.min = 100 * DFS_MICROSECONDS, .max = 100 * DFS_MICROSECONDS},
        .bytes_per_second = 200 * UINT64_C(1000000),
        .capacity_bytes = UINT64_C(1000000000000),
    };
}

struct sim_disk *sim_disk_new(struct sim_world *world, const char *name, const struct sim_disk_options *options)
{
    const size_t name_bytes = strlen(name) + 1;
    struct sim_disk *disk = dfs_alloc_zero(sizeof *disk);

    disk->world = world;
    disk->memo = dfs_alloc_zero(sizeof *disk->memo);
    disk->label = dfs_alloc(name_bytes);
    memcpy(disk->label, name, name_bytes);
    disk->key = sim_prf(world->seed, SIM_DRAW_DISK, dfs_hash64(0, name, name_bytes - 1));
    disk->options = options != NULL ? *options : sim_disk_options_default();
    if (disk->options.scale == 0)
        disk->options.scale = 1;
    disk->unit_bytes = sim_disk_unit_bytes(disk->options.scale);
    disk->slow_factor = 1;
    disk->sync_factor = 1;
    sim_names_init(&disk->names);
    dfs_list_init(&disk->active);
    dfs_list_init(&disk->pending);
    disk->next = world->disks;
    world->disks = disk;
    return disk;
}

/* Frees all files. They all have names, because no change is pending any more. A name is freed with its last user. */
static void files_close(struct sim_disk *disk)
{
    struct sim_table *names = &disk->names;

    for (size_t i = 0; i < names->capacity; i++) {
        const struct sim_name *name;

        /* Closing a file removes its name, and the next entry may move into this place. */
        while ((name = sim_table_at(names, i)) != NULL && name->file != NULL)
            sim_file_close(disk, name->file);
    }
}

void sim_disk_free(struct sim_disk *disk)
{
    struct sim_disk **at = &disk->world->disks;

    DFS_ASSERT(dfs_list_empty(&disk->pending));
    while (*at != disk)
        at = &(*at)->next;
    *at = disk->next;
    if (disk->memo->value != NULL)
        disk->memo->close(disk->memo->value);
    dfs_free(disk->memo);
    while (disk->changes != NULL) {
        struct sim_change *change = disk->changes;

        disk->changes = change->next;
        if (change->name == NULL) /* nothing else refers to this file */
            sim_file_close(disk, change->file);
        sim_change_free(disk, change);
    }
    files_close(disk);
    sim_rules_close(&disk->rules);
    dfs_free(disk->entries);
    dfs_free(disk->rotted);
    sim_names_close(&disk->names);
    dfs_free(disk->label);
    dfs_free(disk);
}

void sim_disks_suffix(struct sim_world *world, uint64_t suffix)
{
    for (struct sim_disk *disk = world->disks; disk != NULL; disk = disk->next)
        disk->key = sim_prf(disk->key, SIM_DRAW_SUFFIX, suffix);
}

static void rotted_add(struct sim_disk *disk, uint64_t number, dfs_time_ns at)
{
    disk->rotted = dfs_realloc_array(disk->rotted, disk->rotted_count + 1, sizeof *disk->rotted);
    disk->rotted[disk->rotted_count++] = (struct sim_rotted){.file = number, .at = at};
}

void sim_excerpt_note_rot(struct sim_disk *disk, const struct sim_file *excerpt)
{
    rotted_add(disk, excerpt->number, disk->world->now);
}

struct sim_disk_memo *sim_disk_memo(const struct sim_disk *disk)
{
    return disk->memo;
}

struct clone {
    struct sim_disk *disk;
    const struct sim_disk *source;
};

static bool clone_add(void *arg, const char *text, const struct sim_file *from)
{
    const struct clone *clone = arg;
    struct sim_disk *disk = clone->disk;
    const dfs_time_ns rotted_at = sim_disk_rotted_at(clone->source, from);
    struct sim_name *name = sim_name_ref_text(disk, text, strlen(text));
    struct sim_file *file = sim_file_new(disk, name, (uint64_t)from->reserved_units * clone->source->unit_bytes);

    sim_name_unref(name);
    for (uint32_t place = 0; place < from->page_count; place++)
        sim_file_page_set(disk, file, place, sim_page_ref(sim_file_page(from, SIM_DURABLE, place)));
    file->bytes = from->durable_bytes;
    file->suspect = from->suspect;
    if (rotted_at != DFS_NEVER)
        rotted_add(disk, file->number, rotted_at);
    sim_file_charge(disk, file);
    return true;
}

void sim_disk_clone_synced(struct sim_disk *disk, const struct sim_disk *source)
{
    DFS_ASSERT(disk->file_count == 0 && disk->world == source->world);
    sim_disk_each(source, SIM_DURABLE, clone_add, &(struct clone){.disk = disk, .source = source});
    for (size_t i = 0; i < source->rotted_count; i++) {
        if ((source->rotted[i].file & SIM_EXCERPT_BIT) != 0)
            rotted_add(disk, source->rotted[i].file, source->rotted[i].at);
    }
    sim_disk_settle(disk);
}

void sim_disk_touch(struct sim_disk *disk, const char *name)
{
    struct sim_name *text;

    sim_disk_settle(disk);
    if (sim_disk_find(disk, SIM_NOW, name) != NULL)
        return;
    text = sim_name_ref_text(disk, name, strlen(name));
    (void)sim_file_new(disk, text, 0);
    sim_name_unref(text);
    sim_disk_settle(disk);
}

static struct sim_file *file_put(struct sim_disk *disk, const char *name)
{
    struct sim_name *text = sim_name_ref_text(disk, name, strlen(name));
    struct sim_file *file;

    DFS_ASSERT(text->file == NULL);
    file = sim_file_new(disk, text, 0);
    sim_name_unref(text);
    return file;
}

void sim_disk_put(struct sim_disk *disk, const char *name, const void *bytes, size_t count)
{
    struct sim_file *file = file_put(disk, name);

    sim_file_write(disk, file, 0, bytes, count);
    sim_file_intern(disk, file);
    sim_disk_settle(disk);
}

void sim_disk_delete(struct sim_disk *disk, const char *name)
{
    struct sim_name *text = sim_name_ref_text(disk, name, strlen(name));
    struct sim_file *file = text->file;

    DFS_ASSERT(file != NULL);
    file->open = false;
    sim_file_rename(disk, file, NULL);
    sim_file_settle(disk, file);
    sim_name_unref(text);
}

uint32_t sim_disk_unit_bytes(uint32_t scale)
{
    return scale < SIM_PAGE_BYTES ? SIM_PAGE_BYTES / scale : 1;
}

uint64_t sim_disk_charge(const struct sim_disk *disk, uint64_t bytes)
{
    return sim_file_charge_for(disk, bytes);
}

void sim_disk_put_copy(struct sim_disk *disk, const struct sim_disk *source, const char *name)
{
    const struct sim_file *from = sim_disk_find(source, SIM_NOW, name);

    DFS_ASSERT(from != NULL && disk->world == source->world);
    struct sim_file *file = file_put(disk, name);

    for (uint32_t place = 0; place < from->page_count; place++)
        sim_file_page_set(disk, file, place, sim_page_ref(sim_file_page(from, SIM_NOW, place)));
    file->bytes = from->bytes;
    sim_file_charge(disk, file);
    sim_disk_settle(disk);
}

/* Faults ----------------------------------------------------------------------------------------------------------- */

void sim_disk_slow(struct sim_disk *disk, uint32_t factor)
{
    DFS_ASSERT(factor > 0);
    disk->slow_factor = factor;
}

void sim_disk_sync_slow(struct sim_disk *disk, uint32_t factor)
{
    DFS_ASSERT(factor > 0);
    disk->sync_factor = factor;
}

void sim_disk_lack_inodes(struct sim_disk *disk, bool lacks)
{
    disk->lacks_inodes = lacks;
}

bool sim_disk_is_full(const struct sim_disk *disk)
{
    return disk->full || disk->lacks_inodes;
}

void sim_disk_full(struct sim_disk *disk, bool full)
{
    disk->full = full;
}

static uint64_t free_bytes_of(const struct sim_disk *disk)
{
    const uint64_t capacity = disk->options.capacity_bytes - disk->foreign_bytes;

    return disk->full || disk->used_bytes > capacity ? 0 : capacity - disk->used_bytes;
}

void sim_disk_leave_free(struct sim_disk *disk, uint64_t bytes)
{
    disk->foreign_bytes = 0;
    disk->foreign_bytes = free_bytes_of(disk) > bytes ? free_bytes_of(disk) - bytes : 0;
}

void sim_disk_vanish(struct sim_disk *disk, bool gone)
{
    DFS_ASSERT(disk->world->stepping == NULL);
    if (gone && !disk->gone)
        disk->gone_at = disk->world->now;
    disk->gone = gone;
    if (!gone)
        return;
    dfs_list_each(at, &disk->active)
    {
        struct sim_file *file = dfs_container_of(at, struct sim_file, of_disk);

        if (file->open)
            file->broken = true;
    }
}

sim_rule_id sim_disk_rule_add(struct sim_disk *disk, const struct sim_disk_rule *rule)
{
    struct sim_disk_active *made = dfs_alloc_zero(sizeof *made);

    DFS_ASSERT(rule->fault == SIM_DISK_ERROR ? rule->status != DFS_OK : rule->verb == DFS_DISK_READ);
    made->rule = *rule;
    return sim_rules_add(&disk->rules, &made->base);
}

uint64_t sim_disk_rule_remove(struct sim_disk *disk, sim_rule_id id)
{
    return sim_rules_remove(&disk->rules, id);
}

uint64_t sim_disk_rule_hits(const struct sim_disk *disk, sim_rule_id id)
{
    return sim_rules_hits(&disk->rules, id);
}

bool sim_disk_is_unreadable(const struct sim_disk *disk)
{
    for (struct sim_rule *at = disk->rules.first; at != NULL; at = at->next) {
        const struct sim_disk_rule *rule = &dfs_container_of(at, struct sim_disk_active, base)->rule;

        if (rule->fault == SIM_DISK_ERROR && rule->verb == DFS_DISK_READ && rule->status == DFS_IO &&
            rule->count == 0 && (rule->ppb == 0 || rule->ppb == SIM_PPB_ONE))
            return true;
    }
    return false;
}

/* What machines move at a time in full size. */
#define FRAME_BYTES (256 * 1024)

static uint32_t spoils_read_ppb(const struct sim_disk_active *active, uint64_t transient_max)
{
    const struct sim_disk_rule *rule = &active->rule;

    if (rule->verb != DFS_DISK_READ || rule->fault == SIM_DISK_STALE ||
        (rule->count != 0 && rule->count <= active->base.hits + transient_max))
        return 0;
    return rule->ppb == 0 ? SIM_PPB_ONE : rule->ppb;
}

uint32_t sim_disk_read_ppb(const struct sim_disk *disk, uint64_t transient_max)
{
    uint64_t ppb = sim_disk_vanished_at(disk) == DFS_NEVER ? SIM_PPB_ONE : 0;

    for (struct sim_rule *at = disk->rules.first; at != NULL; at = at->next) {
        const struct sim_disk_active *active = dfs_container_of(at, struct sim_disk_active, base);

        ppb = ppb * (SIM_PPB_ONE - spoils_read_ppb(active, transient_max)) / SIM_PPB_ONE;
    }
    return (uint32_t)ppb;
}

dfs_duration_ns sim_disk_read_ns(const struct sim_disk *disk, uint64_t bytes)
{
    const struct sim_disk_options *options = &disk->options;
    const uint64_t scaled = bytes * options->scale;
    const uint64_t first = options->scale == 1 || scaled < FRAME_BYTES ? scaled : FRAME_BYTES; /* as in transfer() */
    const dfs_duration_ns healthy =
        (options->latency.min + options->latency.max) / 2 +
        (options->bytes_per_second == 0 ? 0 : sim_transfer_ns(first, options->bytes_per_second));

    return healthy > DFS_NEVER / disk->slow_factor ? DFS_NEVER : healthy * disk->slow_factor;
}

struct sim_range sim_disk_sync_ns(const struct sim_disk *disk)
{
    const struct sim_disk_options *options = &disk->options;
    const struct sim_range healthy = options->sync_latency.max != 0 ? options->sync_latency : options->latency;
    const uint64_t factor = (uint64_t)disk->slow_factor * disk->sync_factor;

    if (healthy.max > DFS_NEVER / factor)
        return (struct sim_range){.min = DFS_NEVER, .max = DFS_NEVER};
    return (struct sim_range){.min = healthy.min * factor, .max = healthy.max * factor};
}

static bool rule_hits(struct sim_disk *disk, struct sim_rule *rule, const struct sim_disk_pending *pending)
{
    const struct sim_disk_rule *said = &dfs_container_of(rule, struct sim_disk_active, base)->rule;

    if (said->verb != pending->verb || (said->count != 0 && rule->hits >= said->count))
        return false;
    if (rule->seen++ < said->skip)
        return false;
    if (said->ppb != 0 && !sim_hits(sim_draw(disk->world, sim_prf(disk->key, SIM_DRAW_DISK_ERROR, rule->id),
                                             SIM_DRAW_DISK_ERROR, pending->number),
                                    said->ppb))
        return false;
    rule->hits++;
    return true;
}

static void rules_apply(struct sim_disk *disk, struct sim_disk_pending *pending)
{
    for (struct sim_rule *rule = disk->rules.first; rule != NULL; rule = rule->next) {
        const struct sim_disk_rule *said = &dfs_container_of(rule, struct sim_disk_active, base)->rule;

        if (!rule_hits(disk, rule, pending))
            continue;
        switch (said->fault) {
        case SIM_DISK_ERROR:
            if (pending->status == DFS_OK)
                pending->status = said->status;
            break;
        case SIM_DISK_STALE:
            pending->stale = true;
            break;
        case SIM_DISK_MISDIRECT:
            pending->misdirected = true;
            break;
        case SIM_DISK_FAULT_COUNT:
            dfs_unreachable("unknown disk fault");
        }
    }
}

/* Submission ------------------------------------------------------------------------------------------------------- */

static struct sim_name *name_of(struct sim_disk *disk, const char *text)
{
    return text == NULL ? NULL : sim_name_ref_text(disk, text, strlen(text));
}

/* Notes which writes a SYNC covers: those that were carried out before it was submitted. */
static void capture(struct sim_disk *disk, struct sim_disk_pending *pending)
{
    DFS_ASSERT(pending->name != NULL); /* every SYNC has a name */
    struct sim_file *file = pending->name->file;

    if (file == NULL)
        return;
    pending->file = file;
    file->references++;
    pending->captured_bytes = file->bytes;
    if (file->dirty_count == 0)
        return;
    pending->captured =
        sim_pool_take(&disk->world->pool, file->dirty_count * sizeof *pending->captured, &pending->captured_class);
    struct sim_page *const *pages = sim_file_pages(file);

    for (uint32_t i = 0; i < file->dirty_count; i++) {
        const struct sim_dirty *dirty = &file->dirty[i];

        if (dirty->lost)
            continue;
        pending->captured[pending->captured_count++] = (struct sim_capture){
            .page = sim_page_ref(pages[dirty->place]),
            .place = dirty->place,
        };
    }
}

void sim_disk_capture_drop(struct sim_disk_pending *pending)
{
    struct sim_disk *disk = pending->disk;

    for (uint32_t i = 0; i < pending->captured_count; i++)
        sim_page_unref(&disk->world->store, pending->captured[i].page);
    if (pending->captured != NULL)
        sim_pool_give(&disk->world->pool, pending->captured, pending->captured_class);
    pending->captured = NULL;
    pending->captured_count = 0;
    if (pending->file != NULL) {
        pending->file->references--;
        sim_file_settle(disk, pending->file);
        pending->file = NULL;
    }
}

static void pending_free(struct sim_disk_pending *pending)
{
    struct sim_world *world = pending->disk->world;

    sim_disk_capture_drop(pending);
    if (dfs_list_linked(&pending->of_disk)) {
        dfs_list_remove(&pending->of_disk);
        pending->disk->pending_count--;
    }
    sim_name_unref(pending->name);
    sim_name_unref(pending->name2);
    sim_pool_give(&world->pool, pending, pending->pool_class);
}

void sim_disk_item_drop(struct sim_world *world, struct sim_item *item)
{
    (void)world;
    pending_free((struct sim_disk_pending *)(void *)item);
}

/* When an operation may begin. Those on one name follow each other, but reads may overtake reads. A name lives as long
 * as its operations, so a new one has nothing to wait for. */
static dfs_time_ns order_by_name(struct sim_name *name, enum dfs_disk_verb verb, dfs_time_ns at)
{
    if (name->crashes != (uint32_t)name->disk->crashes)
        name->any_done = name->write_done = 0;
    name->crashes = (uint32_t)name->disk->crashes;
    if (verb == DFS_DISK_READ) {
        at = dfs_time_max(at, name->write_done);
        name->any_done = dfs_time_max(name->any_done, at);
    } else {
        at = dfs_time_max(at, name->any_done);
        name->any_done = at;
        name->write_done = at;
    }
    return at;
}

/*
 * The turn of a transfer in the disk's queue. Returns when the machine has its answer.
 *
 * A machine passes on the first frame of a block while the disk reads the next one, and the disk writes while later ones arrive. On a scaled disk a block is
 * often one frame. So a read is answered after the time of a frame, and a write begins as much earlier as the disk was free.
 */
static dfs_time_ns transfer(struct sim_disk *disk, enum dfs_disk_verb verb, uint64_t bytes)
{
    const struct sim_disk_options *options = &disk->options;
    const dfs_time_ns now = disk->world->now;
    const dfs_duration_ns whole =
        sim_transfer_ns(bytes * options->scale * disk->slow_factor, options->bytes_per_second);
    const uint64_t first = bytes * options->scale < FRAME_BYTES ? bytes * options->scale : FRAME_BYTES;
    dfs_duration_ns rest;

    if (options->scale == 1) {
        disk->busy_until += whole;
        return disk->busy_until;
    }
    rest = whole - sim_transfer_ns(first * disk->slow_factor, options->bytes_per_second);
    if (verb == DFS_DISK_READ) {
        disk->busy_until += whole;
        return disk->busy_until - rest;
    }
    disk->busy_until = dfs_time_max(disk->idle_since, now > rest ? now - rest : 0) + whole;
    return dfs_time_max(disk->busy_until, now);
}

static dfs_time_ns done_at(struct sim_disk *disk, const struct sim_disk_pending *pending, dfs_duration_ns delay)
{
    struct sim_world *world = disk->world;
    const struct sim_disk_options *options = &disk->options;
    const bool is_sync = pending->verb == DFS_DISK_SYNC || pending->verb == DFS_DISK_SYNC_DIR;
    const bool moves = pending->verb == DFS_DISK_READ || pending->verb == DFS_DISK_WRITE;
    const bool as_sync = is_sync && options->sync_latency.max != 0;
    struct sim_range latency = as_sync ? options->sync_latency : options->latency;
    const uint32_t values_count = as_sync ? options->sync_latencies_count : options->latencies_count;
    dfs_time_ns at;

    disk->idle_since = disk->busy_until;
    if (disk->busy_until < world->now)
        disk->busy_until = world->now;
    at = disk->busy_until;
    if (moves && options->bytes_per_second != 0)
        at = transfer(disk, pending->verb, pending->length);
    if (latency.max > latency.min) {
        const uint64_t drawn = sim_draw(world, disk->key, SIM_DRAW_DISK_LATENCY, pending->number);
        const int64_t *values = as_sync ? options->sync_latencies : options->latencies;

        latency.min =
            values_count > 0 ? (dfs_duration_ns)values[sim_below(drawn, values_count)] : sim_in_range(drawn, latency);
    }
    at += latency.min * disk->slow_factor * (is_sync ? disk->sync_factor : 1) + delay;
    if (pending->name == NULL)
        return at;
    at = order_by_name(pending->name, pending->verb, at);
    if (pending->name2 != NULL) {
        at = order_by_name(pending->name2, pending->verb, at);
        (void)order_by_name(pending->name, pending->verb, at);
    }
    return at;
}

static struct sim_disk_event event_of(struct sim_disk_pending *pending, const struct dfs_disk_op *op,
                                      const struct dfs_disk_done *done)
{
    return (struct sim_disk_event){
        .host = pending->host,
        .disk = pending->disk,
        .number = pending->number,
        .op = op,
        .done = done,
        .name = pending->name != NULL ? pending->name->text : "",
    };
}

/* Prefetches the file and the page that the operation will read. They have mostly not been used for long, so they are
 * not cached. */
static void read_expect(const struct sim_disk_pending *pending)
{
    const struct sim_file *file = pending->name == NULL ? NULL : pending->name->file;
    const struct sim_page *page = file == NULL ? NULL : sim_file_page(file, SIM_NOW, pending->offset / SIM_PAGE_BYTES);
    const size_t count = pending->length < SIM_PAGE_BYTES ? (size_t)pending->length : SIM_PAGE_BYTES;

    for (size_t at = 0; page != NULL && at < sizeof *page + count; at += SIM_CACHE_LINE)
        __builtin_prefetch((const void *)((uintptr_t)page + at));
}

/* Sets field by field. That is faster than clearing 200 bytes first, since most fields are set anyway. */
static struct sim_disk_pending *pending_new(struct sim_host *host, const struct dfs_disk_op *op)
{
    struct sim_disk *disk = host->disk;
    uint8_t pool_class;
    struct sim_disk_pending *pending = sim_pool_take(&host->world->pool, sizeof *pending, &pool_class);

    pending->item = (struct sim_item){.kind = SIM_ITEM_DISK};
    dfs_list_init(&pending->of_disk);
    pending->disk = disk;
    pending->host = host;
    pending->verb = op->verb;
    pending->status = DFS_OK;
    pending->token = op->token;
    pending->number = ++disk->operations;
    pending->name = name_of(disk, op->name);
    pending->name2 = name_of(disk, op->name2);
    pending->buf = op->buf;
    pending->buf_offset = op->buf_offset;
    pending->offset = op->offset;
    pending->length = op->length;
    pending->count = 0;
    pending->file = NULL;
    pending->captured = NULL;
    pending->captured_count = 0;
    pending->captured_bytes = 0;
    pending->captured_class = 0;
    pending->changes_until = disk->change_number;
    pending->versions_until = op->with_contents ? disk->version_last : 0;
    pending->suspect = op->never_sync ? DFS_DISK_FLAG_SET : op->suspect;
    pending->reopens = op->reopens;
    pending->carried_out = false;
    pending->cancelled = false;
    pending->stale = false;
    pending->misdirected = false;
    pending->pool_class = pool_class;
    return pending;
}

static void disk_submit(void *ctx, const struct dfs_disk_op *op)
{
    struct sim_host *host = ctx;
    struct sim_world *world = host->world;
    struct sim_disk *disk = host->disk;
    struct sim_disk_verdict verdict = {.status = DFS_OK};
    struct sim_disk_pending *pending = pending_new(host, op);

    if (pending->name != NULL)
        __builtin_prefetch(pending->name->file); /* often a block that was not used for long, so it is not cached */
    dfs_list_push(&disk->pending, &pending->of_disk);
    disk->pending_count++;
    world->counts.disk_operations++;
    sim_trace_mix(world, pending->token ^ op->offset << 20,
                  (pending->name != NULL ? pending->name->hash : 0) + op->length);
    sim_trace_mix(world, pending->name2 != NULL ? pending->name2->hash : 0, (uint64_t)op->verb << 32 | host->index);
    DFS_ASSERT(op->buf != NULL || (op->verb != DFS_DISK_READ && op->verb != DFS_DISK_WRITE));
    if (op->verb == DFS_DISK_SYNC)
        capture(disk, pending);
    if (disk->rules.first != NULL)
        rules_apply(disk, pending);
    if (world->observed & SIM_SEES_DISK_SUBMITTED) {
        const struct sim_disk_event event = event_of(pending, op, NULL);

        SIM_TELL(world, SIM_SEES_DISK_SUBMITTED, disk_submitted, &event, &verdict);
        if (verdict.delay != 0 || verdict.status != DFS_OK) /* observers that change nothing do not change the hash */
            sim_trace_mix(world, verdict.delay, verdict.status);
        if (verdict.status != DFS_OK)
            pending->status = verdict.status;
    }
    sim_push(world, &pending->item, done_at(disk, pending, verdict.delay));
    if (op->verb == DFS_DISK_READ)
        read_expect(pending);
}

const struct dfs_disk_ops sim_disk_ops = {.submit = disk_submit};

/* The verbs -------------------------------------------------------------------------------------------------------- */

static bool has_room(const struct sim_disk *disk, uint64_t more)
{
    return more <= free_bytes_of(disk);
}

static enum dfs_status do_create(struct sim_disk *disk, const struct sim_disk_pending *pending)
{
    struct sim_file *file;

    if (disk->gone)
        return DFS_IO;
    if (pending->reopens && pending->name->file != NULL)
        sim_file_reopen(disk, pending->name->file);
    if (pending->reopens)
        return pending->name->file != NULL ? DFS_OK : DFS_NOT_FOUND;
    if (pending->name->file != NULL)
        return DFS_EXISTS;
    if (sim_disk_is_full(disk) || pending->length > SIM_FILE_BYTES_MAX ||
        pending->length > disk->options.capacity_bytes || !has_room(disk, sim_file_charge_for(disk, pending->length)))
        return DFS_NO_SPACE;
    file = sim_file_new(disk, pending->name, pending->length);
    file->open = true;
    file->suspect = pending->suspect == DFS_DISK_FLAG_SET;
    return DFS_OK;
}

static enum dfs_status do_write(struct sim_disk *disk, const struct sim_disk_pending *pending)
{
    struct sim_file *file = pending->name->file;
    const uint64_t end = pending->offset + pending->length;
    uint64_t charge;
    uint64_t charged;

    if (disk->gone)
        return DFS_IO;
    if (file == NULL)
        return DFS_NOT_FOUND;
    if (!file->open || file->broken)
        return DFS_IO;
    if (pending->length > SIM_FILE_BYTES_MAX || pending->offset > SIM_FILE_BYTES_MAX - pending->length)
        return DFS_NO_SPACE;
    charge = sim_file_charge_for(disk, end);
    charged = (uint64_t)file->charged_units * disk->unit_bytes;
    if (charge > charged && !has_room(disk, charge - charged))
        return DFS_NO_SPACE;
    sim_file_write(disk, file, pending->offset, pending->buf->bytes + pending->buf_offset, (size_t)pending->length);
    disk->world->counts.disk_bytes_written += pending->length * disk->options.scale;
    sim_file_settle(disk, file);
    return DFS_OK;
}

static enum dfs_status do_sync(struct sim_disk *disk, struct sim_disk_pending *pending)
{
    struct sim_file *file = pending->file;

    disk->world->counts.syncs++;
    if (disk->gone)
        return DFS_IO;
    if (file == NULL)
        return pending->name->file != NULL ? DFS_OK : DFS_NOT_FOUND; /* there was nothing to sync */
    if (!file->open || file->broken)
        return DFS_IO;
    for (uint32_t i = 0; i < pending->captured_count; i++)
        sim_file_page_stored(disk, file, pending->captured[i].place, pending->captured[i].page);
    if (pending->captured_bytes > file->durable_bytes)
        file->durable_bytes = pending->captured_bytes;
    return DFS_OK;
}

/* Handles dirty pages as Linux does when writing them back fails (faults.h). Each page is written nevertheless,
 * reverted, or marked clean. */
static void sync_failed(struct sim_disk *disk, struct sim_disk_pending *pending)
{
    struct sim_world *world = disk->world;
    struct sim_file *file = pending->file;
    const uint64_t key = sim_prf(disk->key, SIM_DRAW_DISK_SYNC_FAILED, pending->number);

    for (uint32_t i = 0; file != NULL && i < pending->captured_count; i++) {
        const struct sim_capture *captured = &pending->captured[i];
        struct sim_page **page = &sim_file_pages(file)[captured->place];
        const uint32_t mark = sim_file_marks(file)[captured->place];

        if (mark == 0 || *page != captured->page)
            continue;
        switch (sim_below(sim_draw(world, key, SIM_DRAW_DISK_SYNC_FAILED, captured->place), 3)) {
        case 0:
            sim_file_page_stored(disk, file, captured->place, captured->page);
            break;
        case 1: {
            struct sim_page *stored = sim_page_ref(file->dirty[mark - 1].stored);

            sim_page_unref(&world->store, *page);
            *page = stored;
            sim_file_dirty_remove(disk, file, mark - 1);
            file->version = ++disk->version_last;
            break;
        }
        default:
            file->dirty[mark - 1].lost = true;
            break;
        }
    }
}

static enum dfs_status do_sync_dir(struct sim_disk *disk, const struct sim_disk_pending *pending)
{
    disk->world->counts.syncs++;
    if (disk->gone)
        return DFS_IO;
    sim_changes_apply(disk, pending->changes_until);
    if (pending->versions_until != 0)
        sim_files_sync(disk, pending->versions_until);
    return DFS_OK;
}

static enum dfs_status do_publish(struct sim_disk *disk, const struct sim_disk_pending *pending)
{
    struct sim_file *file = pending->name->file;

    if (disk->gone || file == NULL)
        return DFS_NOT_FOUND;
    if (pending->name2->file != NULL)
        return DFS_EXISTS;
    file->open = false;
    sim_file_intern(disk, file);
    sim_file_rename(disk, file, pending->name2);
    sim_file_settle(disk, file);
    return DFS_OK;
}

static enum dfs_status do_remove(struct sim_disk *disk, const struct sim_disk_pending *pending)
{
    struct sim_file *file = pending->name->file;

    if (disk->gone || file == NULL)
        return DFS_NOT_FOUND;
    file->open = false;
    for (uint32_t i = 0; i < SIM_PAGES_OWN && i < file->page_count; i++)
        __builtin_prefetch(sim_file_pages(file)[i]); /* needed soon: the pages are freed when the removal is durable */
    sim_file_rename(disk, file, NULL);
    sim_file_settle(disk, file);
    return DFS_OK;
}

static enum dfs_status do_forget(struct sim_disk *disk, const struct sim_disk_pending *pending)
{
    struct sim_file *file = pending->name->file;

    if (disk->gone || file == NULL)
        return DFS_NOT_FOUND;
    file->open = false;
    if (pending->suspect != DFS_DISK_FLAG_KEEP)
        file->suspect = pending->suspect == DFS_DISK_FLAG_SET;
    sim_file_settle(disk, file);
    return DFS_OK;
}

/* Finds another file with a name, from a place in the table that the draw decides. NULL when there is none. */
static const struct sim_file *file_other(const struct sim_disk *disk, const struct sim_file *not_this, uint64_t draw)
{
    const struct sim_table *names = &disk->names;
    const size_t first = (size_t)sim_below(draw, names->capacity);

    for (size_t i = 0; i < names->capacity; i++) {
        const struct sim_name *name = sim_table_at(names, (first + i) & (names->capacity - 1));

        if (name != NULL && name->file != NULL && name->file != not_this)
            return name->file;
    }
    return NULL;
}

/* Replaces one page of the answer by an older version of it, or by a page of another file. */
static void read_wrong_page(struct sim_disk *disk, const struct sim_disk_pending *pending, const struct sim_file *file,
                            uint8_t *bytes, size_t count)
{
    struct sim_world *world = disk->world;
    const uint64_t first = pending->offset / SIM_PAGE_BYTES;
    const uint64_t last = (pending->offset + count - 1) / SIM_PAGE_BYTES;
    const uint64_t place =
        first + sim_below(sim_draw(world, disk->key, SIM_DRAW_DISK_LIE_PLACE, pending->number), last - first + 1);
    const uint64_t begin = place * SIM_PAGE_BYTES > pending->offset ? place * SIM_PAGE_BYTES : pending->offset;
    const uint64_t end =
        pending->offset + count < (place + 1) * SIM_PAGE_BYTES ? pending->offset + count : (place + 1) * SIM_PAGE_BYTES;
    uint8_t *at = bytes + (begin - pending->offset);
    const struct sim_file *source = file;

    memset(at, 0, (size_t)(end - begin));
    if (pending->misdirected)
        source = file_other(disk, file, sim_draw(world, disk->key, SIM_DRAW_DISK_LIE, pending->number));
    if (pending->misdirected && source != NULL)
        (void)sim_file_read(source, SIM_NOW, begin, at, (size_t)(end - begin));
    else if (!pending->misdirected && sim_file_is_dirty(file, place))
        (void)sim_file_read(source, SIM_DURABLE, begin, at, (size_t)(end - begin));
}

/* Adds what was read to the trace hash. A page whose hash is known is not hashed again. */
static void trace_read(struct sim_world *world, const struct sim_file *file, uint64_t offset, const uint8_t *bytes,
                       size_t count)
{
    while (count > 0) {
        const size_t in_page = offset % SIM_PAGE_BYTES;
        const size_t part = SIM_PAGE_BYTES - in_page < count ? SIM_PAGE_BYTES - in_page : count;
        const struct sim_page *page = sim_file_page(file, SIM_NOW, offset / SIM_PAGE_BYTES);

        if (page != NULL && page->interned && in_page == 0 && page->count == part)
            sim_trace_mix(world, page->hash, offset);
        else
            sim_trace_bytes(world, bytes, part);
        offset += part;
        bytes += part;
        count -= part;
    }
}

static enum dfs_status do_read(struct sim_disk *disk, struct sim_disk_pending *pending)
{
    const struct sim_file *file = pending->name->file;
    uint8_t *bytes = pending->buf->bytes + pending->buf_offset;

    if (disk->gone || file == NULL)
        return DFS_NOT_FOUND;
    if (file->open && file->broken && !file->reopened)
        return DFS_IO;
    pending->count = sim_file_read(file, SIM_NOW, pending->offset, bytes, (size_t)pending->length);
    if (pending->count > 0 && (pending->stale || pending->misdirected)) {
        read_wrong_page(disk, pending, file, bytes, (size_t)pending->count);
        sim_trace_bytes(disk->world, bytes, (size_t)pending->count);
    } else {
        trace_read(disk->world, file, pending->offset, bytes, (size_t)pending->count);
    }
    disk->world->counts.disk_bytes_read += pending->count * disk->options.scale;
    return DFS_OK;
}

/* Carries out an operation. If a fault makes it fail, it has no effect, except that a failed SYNC may lose pages. */
void sim_disk_carry_out(struct sim_disk_pending *pending)
{
    struct sim_disk *disk = pending->disk;

    pending->carried_out = true;
    dfs_list_remove(&pending->of_disk);
    disk->pending_count--;
    if (pending->status != DFS_OK) {
        disk->has_failed_sync |= pending->verb == DFS_DISK_SYNC;
        if (pending->verb == DFS_DISK_SYNC)
            sync_failed(disk, pending);
        sim_disk_capture_drop(pending);
        return;
    }
    switch (pending->verb) {
    case DFS_DISK_CREATE:
        pending->status = do_create(disk, pending);
        break;
    case DFS_DISK_WRITE:
        pending->status = do_write(disk, pending);
        break;
    case DFS_DISK_SYNC:
        pending->status = do_sync(disk, pending);
        sim_disk_capture_drop(pending);
        break;
    case DFS_DISK_PUBLISH:
        pending->status = do_publish(disk, pending);
        break;
    case DFS_DISK_SYNC_DIR:
        pending->status = do_sync_dir(disk, pending);
        break;
    case DFS_DISK_READ:
        pending->status = do_read(disk, pending);
        break;
    case DFS_DISK_REMOVE:
        pending->status = do_remove(disk, pending);
        break;
    case DFS_DISK_FORGET:
        pending->status = do_forget(disk, pending);
        break;
    case DFS_DISK_LIST:
    case DFS_DISK_SPACE:
        break; /* calculated when the answer is sent */
    case DFS_DISK_VERB_COUNT:
        dfs_unreachable("unexpected disk operation");
    }
}

/* Answers ---------------------------------------------------------------------------------------------------------- */

struct listing {
    struct dfs_disk_entry *entries;
    uint64_t count;
};

static bool listing_add(void *arg, const char *name, const struct sim_file *file)
{
    struct listing *listing = arg;

    listing->entries[listing->count++] =
        (struct dfs_disk_entry){.name = name, .bytes = file->bytes, .suspect = file->suspect};
    return true;
}

static void list_fill(struct sim_disk *disk, struct dfs_disk_done *done)
{
    struct listing listing = {.count = 0};

    if (disk->entry_capacity < disk->file_count) {
        disk->entry_capacity = disk->file_count;
        disk->entries = dfs_realloc_array(disk->entries, disk->entry_capacity, sizeof *disk->entries);
    }
    listing.entries = disk->entries;
    sim_disk_each(disk, SIM_NOW, listing_add, &listing);
    done->entries = disk->entries;
    done->count = listing.count;
}

static void answer(struct sim_disk_pending *pending)
{
    struct sim_disk *disk = pending->disk;
    struct sim_host *host = pending->host;
    struct sim_world *world = disk->world;
    struct dfs_event event = {
        .kind = DFS_EV_DISK,
        .disk =
            {
                .verb = pending->verb,
                .token = pending->token,
                .status = pending->status,
                .count = pending->count,
            },
    };

    if (pending->status == DFS_OK && pending->verb == DFS_DISK_LIST && !disk->gone)
        list_fill(disk, &event.disk);
    disk->was_listed_gone |= pending->status == DFS_OK && pending->verb == DFS_DISK_LIST && disk->gone;
    if (pending->status == DFS_OK && pending->verb == DFS_DISK_SPACE) {
        const uint64_t capacity = disk->options.capacity_bytes;

        event.disk.capacity_bytes = capacity;
        event.disk.inodes = disk->lacks_inodes ? disk->file_count + 1 : 0; /* otherwise their number is not limited */
        event.disk.free_bytes = disk->gone ? 0 : free_bytes_of(disk);
    }
    if ((host->hears_disk_done >> pending->verb & 1) != 0) {
        const struct sim_disk_event seen = event_of(pending, NULL, &event.disk);

        SIM_TELL(world, SIM_SEES_DISK_DONE, disk_done, &seen);
    }
    sim_host_step(host, &event,
                  sim_mix(pending->token ^ (uint64_t)pending->status << 56, event.disk.free_bytes ^ event.disk.count));
}

void sim_disk_on_done(struct sim_world *world, struct sim_disk_pending *pending)
{
    struct sim_host *host = pending->host;

    (void)world;
    if (pending->cancelled) {
        pending_free(pending);
        return;
    }
    if (!pending->carried_out)
        sim_disk_carry_out(pending);
    if (host->held && pending->item.host == NULL) {
        /* The operation is done. The host gets the answer when it runs again. */
        pending->item.host = host;
        sim_host_hold(host, &pending->item);
        return;
    }
    answer(pending);
    pending_free(pending);
}

/* Looking and rotting ---------------------------------------------------------------------------------------------- */

struct sim_disk_usage sim_disk_usage(const struct sim_disk *disk)
{
    return (struct sim_disk_usage){
        .files = disk->file_count,
        .capacity_bytes = disk->options.capacity_bytes,
        .used_bytes = disk->used_bytes,
        .unsynced_pages = disk->unsynced_pages,
        .unsynced_names = disk->change_count,
        .operations = disk->operations,
        .pending = disk->pending_count,
    };
}

static void flip(struct sim_disk *disk, struct sim_file *file, uint64_t offset, unsigned bit)
{
    const uint32_t place = (uint32_t)(offset / SIM_PAGE_BYTES);
    const uint64_t left = file->bytes - (uint64_t)place * SIM_PAGE_BYTES;
    const size_t count = left < SIM_PAGE_BYTES ? (size_t)left : SIM_PAGE_BYTES;
    struct sim_page *page = sim_page_new(&disk->world->store, count);

    (void)sim_file_read(file, SIM_NOW, (uint64_t)place * SIM_PAGE_BYTES, page->bytes, count);
    page->count = (uint16_t)count;
    page->bytes[offset % SIM_PAGE_BYTES] ^= (uint8_t)(1u << bit);
    sim_file_page_rot(disk, file, place, page);
    file->version = ++disk->version_last;
    rotted_add(disk, file->number, disk->world->now);
}

dfs_time_ns sim_disk_rotted_at(const struct sim_disk *disk, const struct sim_file *file)
{
    for (size_t i = disk->rotted_count; i-- > 0;) {
        if (disk->rotted[i].file == file->number)
            return disk->rotted[i].at;
    }
    return DFS_NEVER;
}

dfs_time_ns sim_disk_vanished_at(const struct sim_disk *disk)
{
    return disk->gone ? disk->gone_at : DFS_NEVER;
}

bool sim_disk_has_failed_sync(const struct sim_disk *disk)
{
    return disk->has_failed_sync;
}

bool sim_disk_seemed_empty(const struct sim_disk *disk)
{
    return disk->was_listed_gone;
}

bool sim_disk_flip(struct sim_disk *disk, const char *name, uint64_t offset, unsigned bit)
{
    const struct sim_name *wanted = sim_name_find(disk, name);
    struct sim_file *file = wanted == NULL ? NULL : wanted->file;

    if (file == NULL || offset >= file->bytes)
        return false;
    sim_trace_mix(disk->world, file->number, offset << 3 | (bit & 7));
    flip(disk, file, offset, bit & 7);
    return true;
}

struct rot {
    bool (*wanted)(void *arg, const char *name);
    void *arg;
    struct sim_file **files; /* by name */
    size_t count;
    struct sim_disk *disk;
};

static bool rot_gather(void *arg, const char *name, const struct sim_file *seen)
{
    struct rot *rot = arg;
    struct sim_file *file = seen->name->file;

    if (!file->open && file->bytes > 0 && (rot->wanted == NULL || rot->wanted(rot->arg, name)))
        rot->files[rot->count++] = file;
    return true;
}

uint64_t sim_disk_rot(struct sim_disk *disk, uint64_t count, uint64_t salt, bool (*wanted)(void *arg, const char *name),
                      void (*hit)(void *arg, const char *name, uint64_t offset), void *arg)
{
    struct rot rot = {.wanted = wanted, .arg = arg, .disk = disk};
    const uint64_t key = sim_prf(disk->key, SIM_DRAW_DISK_ROT, salt);
    uint64_t done = 0;

    DFS_ASSERT(disk->world->stepping == NULL);
    rot.files = dfs_alloc_zero_array(disk->file_count, sizeof(struct sim_file *));
    sim_disk_each(disk, SIM_NOW, rot_gather, &rot);
    for (; done < count && done < rot.count; done++) {
        const uint64_t draw = sim_draw(disk->world, key, SIM_DRAW_DISK_ROT, done);
        const size_t chosen = (size_t)(done + sim_below(draw, rot.count - done));
        struct sim_file *file = rot.files[chosen];
        const uint64_t offset = sim_below(sim_mix(draw, 1), file->bytes);

        rot.files[chosen] = rot.files[done];
        flip(disk, file, offset, (unsigned)(sim_mix(draw, 2) & 7));
        if (hit != NULL)
            hit(arg, file->name->text, offset);
    }
    dfs_free(rot.files);
    return done;
}
