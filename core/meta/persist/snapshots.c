#include "core/meta/persist/snapshots.h"

#include "core/meta/state/properties.h"
#include "core/wire/snapshot.h"

#include <stdio.h>
#include <string.h>

/* Numbers that a record has used are never given out again, even if the record's subject is gone. */
static bool take_number(struct meta_namespace *ns, uint64_t number)
{
    if (number >= META_FOLDERS_FIRST)
        return false;
    ns->sequence = number > ns->sequence ? number : ns->sequence;
    return true;
}

/* Snapshots and schedules -------------------------------------------------------------------------------- */

struct meta_r_snapshot meta_snapshot_record(const struct meta_snapshot *snapshot,
                                            struct dfs_w_snapshot_hold holds[META_HOLDS_PER_SNAPSHOT_MAX])
{
    for (uint32_t i = 0; i < snapshot->holds_count; i++) {
        const struct meta_snapshot_hold *hold = &snapshot->holds[i];

        holds[i] = (struct dfs_w_snapshot_hold){dfs_text_of(hold->account->name), hold->holder, hold->until_ms};
    }
    return (struct meta_r_snapshot){.tick = snapshot->tick,
                                    .folder = snapshot->folder,
                                    .name = {snapshot->key, snapshot->key_bytes - 1u},
                                    .account = dfs_text_of(snapshot->account->name),
                                    .created_ms = snapshot->created_ms,
                                    .due_ms = snapshot->due_ms,
                                    .is_protected = snapshot->is_protected,
                                    .shown_ms = snapshot->shown_ms,
                                    .use = snapshot->is_temporary ? DFS_SNAPSHOT_TEMPORARY
                                           : snapshot->is_undo    ? DFS_SNAPSHOT_UNDO
                                                                  : DFS_SNAPSHOT_ORDINARY,
                                    .is_expired = snapshot->is_expired,
                                    .holds = holds,
                                    .holds_count = snapshot->holds_count};
}

static struct meta_snapshot *add_snapshot(struct meta_namespace *ns, const struct meta_r_snapshot *record)
{
    struct meta_snapshot snapshot = {.tick = record->tick,
                                     .folder = record->folder,
                                     .created_ms = record->created_ms,
                                     .shown_ms = record->shown_ms,
                                     .is_undo = record->use == DFS_SNAPSHOT_UNDO,
                                     .is_temporary = record->use == DFS_SNAPSHOT_TEMPORARY,
                                     .account =
                                         meta_accounts_take(&ns->accounts, record->account.at, record->account.count),
                                     .is_protected = record->is_protected != 0,
                                     .key_bytes = (uint8_t)(record->name.count + 1)};

    memcpy(snapshot.key, record->name.at, record->name.count);
    snapshot.key[record->name.count] = '/';
    return meta_snapshots_add(&ns->snapshots, &snapshot);
}

enum dfs_status meta_snapshot_apply(struct dfs_meta *meta, const struct meta_r_snapshot *record)
{
    struct meta_namespace *ns = meta->ns;
    struct meta_snapshot *before = meta_snapshots_find(&ns->snapshots, record->tick);
    struct meta_snapshot_hold holds[META_HOLDS_PER_SNAPSHOT_MAX];

    if (!take_number(ns, record->tick) ||
        (record->is_gone == 0 && (dfs_snapshot_name_fault(record->name) != NULL || record->account.count == 0)))
        return DFS_BAD_REQUEST;
    if (before != NULL && record->is_gone != 0)
        meta_namespace_snapshot_drop(ns, before);
    if (record->is_gone != 0)
        return DFS_OK;
    for (uint32_t i = 0; i < record->holds_count; i++) {
        const struct dfs_w_snapshot_hold *hold = &record->holds[i];

        if (hold->account.count == 0)
            return DFS_BAD_REQUEST;
        holds[i] = (struct meta_snapshot_hold){meta_accounts_take(&ns->accounts, hold->account.at, hold->account.count),
                                               hold->holder, hold->until_ms};
    }
    meta_snapshots_retain(&ns->snapshots, before != NULL ? before : add_snapshot(ns, record), record->due_ms,
                          record->is_expired != 0, holds, record->holds_count);
    return DFS_OK;
}

struct meta_r_schedule meta_schedule_record(const struct meta_schedule *schedule)
{
    return (struct meta_r_schedule){.folder = schedule->folder,
                                    .name = dfs_text_of(schedule->name),
                                    .account = dfs_text_of(schedule->account->name),
                                    .every_ms = schedule->every_ms,
                                    .keep_ms = schedule->keep_ms,
                                    .period = schedule->period};
}

enum dfs_status meta_schedule_apply(struct dfs_meta *meta, const struct meta_r_schedule *record)
{
    struct meta_namespace *ns = meta->ns;
    char name[DFS_SCHEDULE_NAME_BYTES_MAX + 1];

    if (dfs_snapshot_name_fault(record->name) != NULL || record->account.count == 0)
        return DFS_BAD_REQUEST;
    (void)snprintf(name, sizeof name, "%.*s", (int)record->name.count, record->name.at);
    struct meta_schedule *schedule = meta_schedules_take(&ns->snapshots, record->folder, name);

    schedule->account = meta_accounts_take(&ns->accounts, record->account.at, record->account.count);
    schedule->every_ms = record->every_ms;
    schedule->keep_ms = record->keep_ms;
    schedule->period = record->period;
    if (record->every_ms == 0)
        meta_schedules_remove(&ns->snapshots, schedule);
    return DFS_OK;
}

/* Rows --------------------------------------------------------------------------------------------------- */

uint32_t meta_past_properties(const struct dfs_meta *meta, const struct meta_past *past,
                              struct dfs_w_property ret_all[DFS_PROPERTIES_MAX])
{
    const struct meta_row *row = past->row;
    struct meta_property all[DFS_PROPERTIES_MAX];
    uint32_t count = 0;

    if (row != NULL)
        count = meta_properties_unpack((const uint8_t *)row->text + row->key_bytes, row->properties_bytes, all);
    else if (!past->is_folder)
        count = meta_properties_get(meta->properties, meta_path_current(meta->ns, past->path)->number, all);
    for (uint32_t i = 0; i < count; i++)
        ret_all[i] = (struct dfs_w_property){{all[i].name, all[i].name_bytes}, {all[i].value, all[i].value_bytes}};
    return count;
}

struct meta_r_row meta_row_record(const struct dfs_meta *meta, const struct meta_past *past,
                                  struct dfs_w_property properties[DFS_PROPERTIES_MAX])
{
    const struct meta_attributes attributes = meta_past_attributes(meta->ns, past);
    const struct meta_meaning *meaning = &past->meaning;

    return (struct meta_r_row){.parent = past->parent,
                               .name = {past->name, (uint32_t)past->name_bytes},
                               .is_folder = past->is_folder,
                               .until = meaning->until,
                               .since = meaning->since,
                               .number = past->is_folder ? meaning->subject.number : 0,
                               .file = past->is_folder ? (struct dfs_id){{0}} : meaning->subject.file,
                               .entry = meaning->entry,
                               .version = meaning->version,
                               .size_bytes = meaning->size_bytes,
                               .names = (uint16_t)meta_past_names(meta->ns, past),
                               .is_implied = meta_past_is_implied(meta->ns, past),
                               .mode = attributes.mode,
                               .uid = attributes.uid,
                               .gid = attributes.gid,
                               .modified_ns = attributes.modified_ns,
                               .changed_ns = meaning->changed_ns,
                               .xattrs = {attributes.xattrs, attributes.xattrs_bytes},
                               .properties = properties,
                               .properties_count = meta_past_properties(meta, past, properties)};
}

static enum dfs_status add_row(struct meta_namespace *ns, struct meta_slot slot, const struct meta_r_row *record)
{
    struct meta_meaning meaning = {.since = record->since,
                                   .until = record->until,
                                   .subject.file = record->file,
                                   .entry = record->entry,
                                   .version = record->version,
                                   .size_bytes = record->size_bytes,
                                   .changed_ns = record->changed_ns};
    const struct meta_attributes attributes = {.modified_ns = record->modified_ns,
                                               .xattrs = record->xattrs.at,
                                               .xattrs_bytes = record->xattrs.count,
                                               .mode = record->mode,
                                               .uid = record->uid,
                                               .gid = record->gid};
    struct meta_property all[DFS_PROPERTIES_MAX];
    uint8_t packed[META_PROPERTIES_PACKED_MAX];

    for (uint32_t i = 0; i < record->properties_count; i++) {
        const struct dfs_w_property *property = &record->properties[i];

        all[i] = (struct meta_property){property->name.at, property->value.at, (uint16_t)property->name.count,
                                        (uint16_t)property->value.count};
    }
    const size_t bytes = meta_properties_packed_bytes(all, record->properties_count);

    if (record->since >= record->until || record->names == 0 || bytes > sizeof packed)
        return DFS_BAD_REQUEST;
    if (record->is_folder != 0)
        meaning.subject.number = record->number;
    meta_properties_pack(all, record->properties_count, packed);
    meta_rows_add(&ns->rows, &ns->owners, slot, &meaning, &attributes, record->names, record->is_implied != 0, packed,
                  bytes);
    return DFS_OK;
}

static void remove_row(struct dfs_meta *meta, struct meta_row *row)
{
    struct meta_namespace *ns = meta->ns;
    const struct meta_past past = meta_past_of_row(row);
    const struct meta_version *version = meta_past_version(ns, &past);

    meta_rows_remove(&ns->rows, &ns->owners, row);
    if (version != NULL && meta_version_is_retained(ns, version) && !meta_rows_pin(&ns->rows, &version->file.id))
        meta_namespace_due_set(ns, version, meta->now);
}

enum dfs_status meta_row_apply(struct dfs_meta *meta, const struct meta_r_row *record)
{
    const struct dfs_text name = record->name;
    const struct meta_past named = {
        .parent = record->parent, .name = name.at, .name_bytes = name.count, .is_folder = record->is_folder != 0};
    const bool is_valid = record->parent == 0
                              ? named.is_folder && name.count == 0
                              : meta_path_is_valid(name.at, name.count) && memchr(name.at, '/', name.count) == NULL;
    char key[DFS_PATH_BYTES_MAX + 1];

    if (!is_valid || !take_number(meta->ns, record->until - 1))
        return DFS_BAD_REQUEST;
    const struct meta_slot slot = meta_past_slot(&named, key);

    if (record->is_gone == 0)
        return add_row(meta->ns, slot, record);
    struct meta_row *row = meta_rows_of_slot(&meta->ns->rows, slot, record->until - 1);

    if (row != NULL && row->meaning.until == record->until)
        remove_row(meta, row);
    return DFS_OK;
}

const struct meta_row *meta_row_cursor_next(const struct meta_rows *rows, struct meta_row_cursor *cursor)
{
    const struct meta_row *row =
        meta_rows_after(rows, (struct meta_slot){cursor->parent, cursor->key, cursor->key_bytes}, cursor->until);

    cursor->parent = row != NULL ? row->parent : 0;
    cursor->until = row != NULL ? row->meaning.until : 0;
    cursor->key_bytes = row != NULL ? row->key_bytes : 0;
    if (row != NULL)
        memcpy(cursor->key, row->text, row->key_bytes);
    return row;
}
