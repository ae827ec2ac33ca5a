/*
 * Each function add_NAME hashes the state that the record NAME assigns. It reads the state itself, and calls nothing
 * that builds a record, because a field that such a function forgets would be missing on both sides.
 */
#include "sim/checkers/control/digests.h"

#include "core/base/hash.h"
#include "core/base/minmax.h"
#include "core/meta/journal/epochs.h"
#include "core/meta/journal/journal.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/hosts.h"
#include "core/meta/persist/seal.h"
#include "core/meta/persist/settings.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/persist/snapshots.h"
#include "core/meta/state/outcomes.h"
#include "core/meta/state/properties.h"
#include "core/meta/state/services.h"
#include "core/meta/state/sessions.h"
#include "core/meta/state/trees.h"
#include "net_sim/prf.h"

#include <string.h>

/* Values ----------------------------------------------------------------------------------------------------------- */

/* Numbers from this one on are of one kind. */
#define KIND_LARGE 3

struct value {
    uint64_t hash;
    uint32_t kinds;
};

/* Zero is of no kind, because a field that is left out has that value too. */
static struct value number(uint64_t value)
{
    return (struct value){value, (1u << dfs_min(value, KIND_LARGE)) & ~1u};
}

static struct value bytes(const void *at, size_t count)
{
    const uint8_t *first = at;
    const bool is_zero = count == 0 || (*first == 0 && memcmp(first, first + 1, count - 1) == 0);

    return number(is_zero ? 0 : dfs_hash64(0, at, count));
}

static struct value id(const struct dfs_id *value)
{
    return bytes(value, sizeof *value);
}

static struct value text(const char *terminated)
{
    return bytes(terminated, strlen(terminated));
}

static struct value address(const struct dfs_addr *addr)
{
    return bytes(addr, sizeof *addr);
}

static struct value account(const struct meta_account *owner)
{
    return text(owner != NULL ? owner->name : "");
}

/* Appends to a sequence. Each pattern of kinds in the sequence is a kind of its own, apart from collisions. */
static struct value then(struct value first, struct value second)
{
    return (struct value){sim_mix(first.hash, second.hash), 1u << sim_mix(first.kinds, second.kinds) % 32};
}

static struct value parts(const struct dfs_layout *layout, const void *items, uint32_t count);

static struct value field_of(const struct dfs_field *field, const uint8_t *part)
{
    const void *at = part + field->offset;

    switch ((enum dfs_field_kind)field->kind) {
    case DFS_FIELD_NUM:
        if (field->width == 1)
            return number(*(const uint8_t *)at);
        if (field->width == 2)
            return number(*(const uint16_t *)at);
        return number(field->width == 4 ? *(const uint32_t *)at : *(const uint64_t *)at);
    case DFS_FIELD_ADDR:
        return address(at);
    case DFS_FIELD_ID:
    case DFS_FIELD_FIXED:
    case DFS_FIELD_KEY:
        return bytes(at, field->width);
    case DFS_FIELD_TEXT:
    case DFS_FIELD_SECRET:
        return bytes(((const struct dfs_text *)at)->at, ((const struct dfs_text *)at)->count);
    case DFS_FIELD_PART:
        return parts(field->part, at, 1);
    case DFS_FIELD_LIST:
        return parts(field->part, *(const void *const *)at,
                     *(const uint32_t *)(const void *)(part + field->count_offset));
    }
    dfs_unreachable("unknown kind of field");
}

/* For state that is kept in the structs of the wire schema. */
static struct value parts(const struct dfs_layout *layout, const void *items, uint32_t count)
{
    struct value all = number(count);

    for (uint32_t i = 0; i < count; i++) {
        struct value item = {0};

        for (size_t k = 0; k < layout->count; k++)
            item = then(item, field_of(&layout->fields[k], (const uint8_t *)items + i * layout->bytes));
        all = (struct value){sim_mix(all.hash, item.hash), all.kinds | item.kinds};
    }
    return all;
}

/* Items ------------------------------------------------------------------------------------------------------------ */

struct field {
    size_t index;
    struct value value;
    bool is_momentary;
};

/* Items are summed up, because their order differs between servers. */
[[gnu::always_inline]] static inline void add_item(struct sim_digests *digests, size_t first, uint64_t key,
                                                   unsigned variant, const struct field *fields, size_t count)
{
    const uint64_t factor = sim_mix(key, 0) | 1;

    /* The second item of a table is of another kind than the first, because only it exercises a cursor. */
    digests->kinds[first] |= digests->sums[first] != 0 ? 1u << 31 : 0;
#pragma GCC unroll 64
    for (size_t i = 0; i < count; i++) {
        const struct field *field = &fields[i];
        const size_t at = first + field->index;

        digests->sums[at] += (field->value.hash + 1) * factor;
        digests->kinds[at] |= field->value.kinds << variant * (KIND_LARGE + 1);
        if (field->is_momentary)
            digests->is_momentary[at] = true;
    }
}

/* Adds one thing that the record `name` describes, and must list all its fields. `key` identifies the thing. Things of
 * another `variant`, 0 or 1, take another path through the code of checkpoints. */
#define ITEM(name, key, variant, ...) \
    do { \
        typedef struct sim_fields_of_##name record; \
        const struct field fields[] = {__VA_ARGS__}; \
\
        static_assert(sizeof fields / sizeof *fields == sizeof(record), "list each field of the record once"); \
        add_item(digests, offsetof(struct sim_record_fields, name), key, variant, fields, sizeof(record)); \
    } while (0)

#define VALUE(name, value) {offsetof(record, name), value, false}
#define NUMBER(name, value) VALUE(name, number(value))
#define MOMENTARY(name, value) {offsetof(record, name), value, true}
/* The field leaves nothing of its own in the state. */
#define NONE(name) NUMBER(name, 0)

#define NO_STATE(name) \
    static void add_##name(struct sim_digests *, const struct dfs_meta *) \
    { \
    }

/* These change what FILE_2 has assigned. */
NO_STATE(file)
NO_STATE(place)
NO_STATE(place_2)
NO_STATE(expire)
NO_STATE(attributes)
NO_STATE(root)
NO_STATE(replication)

/* This one repeats CHECKPOINT. */
NO_STATE(checkpoint_end)

/* These are in no batch and in no checkpoint. */
NO_STATE(term)
NO_STATE(beat)
NO_STATE(told)

/* The journal itself ----------------------------------------------------------------------------------------------- */

/* The service time from which a restart continues. With a shared journal, that is the last recorded one. */
static uint64_t durable_served_ms(const struct dfs_meta *meta)
{
    if (meta_journal_is_shared(meta->journal))
        return dfs_max(meta->served_ms, meta->records->trashed_ms);
    return meta_served_ms(meta);
}

static void add_start(struct sim_digests *digests, const struct dfs_meta *meta)
{
    /* A dry start of a local journal has already counted the epoch that it would begin. */
    const bool has_next_epoch = meta->phase == META_BOOTING && !meta_journal_is_shared(meta->journal);

    ITEM(start, 0, 0, NONE(cluster), MOMENTARY(epoch, number(meta->epoch - has_next_epoch)), NONE(wall_ms));
}

/* The other fields say where the replay continues, so a wrong one shows in all the state. */
static void add_checkpoint(struct sim_digests *digests, const struct dfs_meta *meta)
{
    ITEM(checkpoint, 0, 0, MOMENTARY(sequence, number(meta->ns->sequence)), NONE(cluster), NONE(number), NONE(epoch),
         NONE(batch), NONE(segment), NONE(position));
}

/* A checkpoint names the format of the build that has written it. */
static void add_format(struct sim_digests *digests, const struct dfs_meta *meta)
{
    ITEM(format, 0, 0, NONE(format), NUMBER(least_reader, dfs_max(meta->records->least_reader, META_FORMAT_PREVIOUS)));
}

static void add_epoch(struct sim_digests *digests, const struct dfs_meta *meta)
{
    for (size_t i = 0; i < meta->epochs->count; i++) {
        const struct meta_epoch *at = meta->epochs->at[i];

        ITEM(epoch, at->mark, 0, NUMBER(mark, at->mark == meta->mark), NUMBER(epoch, at->number),
             NUMBER(batch_end, at->batch_end), NUMBER(ended_ms, at->ended_ms), NUMBER(cut, at->cut),
             NUMBER(released, at->released), NUMBER(beyond, at->beyond), NUMBER(restoring, at->restoring));
    }
}

static void add_served(struct sim_digests *digests, const struct dfs_meta *meta)
{
    ITEM(served, 0, 0, MOMENTARY(served_ms, number(durable_served_ms(meta))),
         NUMBER(numbers_reserved, meta->numbers.reserved));
}

/* Only the leader and its checkpoints have the outcomes of requests that changed nothing. */
static void add_outcome(struct sim_digests *digests, const struct dfs_meta *meta)
{
    const struct dfs_list *link = meta->outcomes->all.prev;

    for (uint64_t i = 0; i < dfs_min(meta->outcomes->count, SIM_DIGEST_OUTCOMES); i++, link = link->prev) {
        const struct meta_outcome *at = dfs_container_of_const(link, struct meta_outcome, age);

        ITEM(outcome, i, 0, MOMENTARY(operation, id(&at->operation)), MOMENTARY(status, number(at->status)),
             MOMENTARY(version, number(at->version)), MOMENTARY(blocks, number(at->blocks)),
             MOMENTARY(replicas_durable, number(at->replicas_durable)));
    }
}

/* The cluster ------------------------------------------------------------------------------------------------------ */

/* The end of its maintenance, by the wall clock; 0: it is not in maintenance. */
static uint64_t away_until_ms(const struct dfs_meta *meta, const struct meta_node *node)
{
    const dfs_time_ns until = node->state == DFS_NODE_MAINTENANCE ? node->member.until : node->away_until;

    if (node->expected)
        return 0;
    if (until > meta->fair)
        return (meta->wall + (until - meta->fair)) / DFS_MILLISECONDS;
    return node->away_wall_ms;
}

/* Of a server's state, a restart keeps only whether the leader has to wait for it. */
static bool is_awaited(const struct meta_node *node)
{
    const bool is_away = node->state == DFS_NODE_MAINTENANCE || node->away_until > 0 || node->away_wall_ms > 0;

    return node->expected || (!is_away && node->state != DFS_NODE_EVICTED);
}

static void add_node(struct sim_digests *digests, const struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *at = meta->nodes->by_index[i];

        ITEM(node, i, 0, NUMBER(number, at->index), VALUE(node, id(&at->id)), VALUE(boot, id(&at->boot)),
             NUMBER(incarnation, at->member.incarnation), MOMENTARY(state, number(is_awaited(at))),
             VALUE(addr, address(&at->addr)), VALUE(zone, text(at->zone)),
             MOMENTARY(capacity_bytes, number(at->capacity_bytes)),
             MOMENTARY(until_ms, number(away_until_ms(meta, at))), NUMBER(draining, at->member.draining));
    }
}

static void add_server(struct sim_digests *digests, const struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *at = meta->nodes->by_index[i];

        ITEM(server, i, 0, NUMBER(number, at->index), VALUE(name, text(at->name)), NUMBER(forgotten, at->forgotten),
             NUMBER(revoked, at->revoked), VALUE(gone, text(at->gone)), NUMBER(gone_ms, at->gone_ms),
             VALUE(http, address(&at->http)), VALUE(host, text(at->host)), NUMBER(replaced_s, at->replaced_s),
             VALUE(path, text(at->path)), VALUE(device, text(at->device)));
    }
}

static void add_key(struct sim_digests *digests, const struct dfs_meta *meta)
{
    ITEM(key, 0, 0, NUMBER(key_id, meta->keys->newest));
}

static void add_features(struct sim_digests *digests, const struct dfs_meta *meta)
{
    ITEM(features, 0, 0, NUMBER(features, meta->records->features));
}

static void add_rebalance(struct sim_digests *digests, const struct dfs_meta *meta)
{
    ITEM(rebalance, 0, 0, NUMBER(on, meta->records->rebalance.on));
}

static void add_settings(struct sim_digests *digests, const struct dfs_meta *meta)
{
    struct value values = {0};

    for (uint32_t i = 0; i < DFS_META_SETTING_COUNT; i++) {
        if (meta->settings->at[i].is_set)
            values = (struct value){sim_mix(values.hash + i, meta->settings->at[i].value), values.kinds | 1u << i % 32};
    }
    ITEM(settings, 0, 0, VALUE(values, values), VALUE(backup_recipient, text(meta->settings->backup_recipient)),
         VALUE(webhook, text(meta->settings->webhook.url)), NUMBER(webhook_edition, meta->settings->webhook.edition));
}

static void add_hosts(struct sim_digests *digests, const struct dfs_meta *meta)
{
    const struct meta_r_hosts *at = &meta->hosts->record;

    ITEM(hosts, 0, 0, NUMBER(revision, at->revision), NUMBER(flags, at->flags),
         VALUE(hosts, parts(&dfs_layout_host, at->hosts, at->hosts_count)),
         VALUE(revoked, parts(&dfs_layout_member, at->revoked, at->revoked_count)), NUMBER(auth_turn, at->auth_turn),
         NUMBER(auth_edition, at->auth_edition));
}

static void add_backup(struct sim_digests *digests, const struct dfs_meta *meta)
{
    const struct meta_r_backup *last = &meta->records->backup;
    struct value services = {0};
    struct value reporters = {0};

    for (const struct meta_service *at = meta_services_after(meta->services, 0); at != NULL;
         at = meta_services_after(meta->services, at->key)) {
        services = then(services, parts(&dfs_layout_service_entry, &at->entry, 1));
        reporters = then(reporters, id(&at->reporter));
    }
    ITEM(backup, 0, 0, NUMBER(wall_ms, last->wall_ms), NUMBER(position, last->position), VALUE(host, id(&last->host)),
         NUMBER(sequence, last->sequence), NUMBER(is_incomplete, last->is_incomplete), NUMBER(reach_ms, last->reach_ms),
         NUMBER(yielded_ms, last->yielded_ms), VALUE(service, services), NONE(forgets), VALUE(reporter, reporters),
         NUMBER(place, last->place), NUMBER(safe_ms, last->safe_ms));
}

static void add_disputed(struct sim_digests *digests, const struct dfs_meta *meta)
{
    ITEM(disputed, 0, 0,
         VALUE(blocks, parts(&dfs_layout_block, meta->records->disputed, meta->records->disputed_count)));
}

/* Directories and accounts ----------------------------------------------------------------------------------------- */

static void add_folder(struct sim_digests *digests, const struct dfs_meta *meta)
{
    const struct meta_namespace *ns = meta->ns;
    const struct meta_folder *at;

    for (meta_folder_no no = 0; (at = meta_folders_each(&ns->folders, &no)) != NULL;) {
        const struct meta_path *path = at->path != 0 ? meta_path_at(&ns->paths, at->path) : NULL;
        const struct meta_folder_trash *trash = at->trash != NULL ? at->trash : &(struct meta_folder_trash){0};
        const struct meta_limits limits = at->quota != NULL ? at->quota->limits : (struct meta_limits){0};
        /* A checkpoint drops the creation time of a removed directory, which a restored file may imply again. */
        const bool has_creation = path != NULL && at->made;

        ITEM(folder, at->number, at->trash != NULL, NUMBER(number, at->number),
             NUMBER(parent, path != NULL ? meta_folder_parent(ns, at)->number : 0),
             VALUE(name, path != NULL ? bytes(path->text, path->text_bytes) : number(0)), NUMBER(made, at->made),
             NUMBER(mode, at->attributes.mode), NUMBER(uid, at->attributes.uid), NUMBER(gid, at->attributes.gid),
             NUMBER(modified_ns, at->attributes.modified_ns), NUMBER(changed_ns, at->changed_ns), NONE(touched_ns),
             NUMBER(newest, ns->folders.newest), NONE(from), NUMBER(entry, at->entry ^ at->number),
             VALUE(xattrs, bytes(at->attributes.xattrs, at->attributes.xattrs_bytes)),
             NUMBER(has_quota, at->quota != NULL), NUMBER(files_max, limits.files + 1),
             NUMBER(bytes_max, limits.bytes + 1), NUMBER(trash_limit, limits.trash_bytes + 1), NUMBER(birth, at->birth),
             NUMBER(removed_ms, trash->removed_ms), NUMBER(served_ms, trash->served_ms),
             NUMBER(parent_modified_ns, trash->parent_modified_ns),
             NUMBER(created_ns, has_creation ? at->created_ns : 0), NUMBER(moved_ns, at->moved_ns),
             NUMBER(keyed_s, dfs_max(at->keyed_s, 1)), NUMBER(is_keyless, at->is_keyless));
    }
}

static void add_labels(struct sim_digests *digests, const struct dfs_meta *meta)
{
    ITEM(labels, 0, 0,
         VALUE(labels, parts(&dfs_layout_folder_label, meta->records->labels, meta->records->labels_count)));
}

static void add_bucket(struct sim_digests *digests, const struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->records->buckets.count; i++) {
        const struct meta_r_bucket *at = &meta->records->buckets.at[i];

        ITEM(bucket, at->folder, 0, NUMBER(folder, at->folder),
             VALUE(versioning, parts(&dfs_layout_versioning, &at->versioning, 1)), NUMBER(horizon_s, at->horizon_s));
    }
}

/* Adding one turns META_UNLIMITED into zero, so that a limit is of another kind than none. */
static void add_quota(struct sim_digests *digests, const struct dfs_meta *meta)
{
    for (const struct meta_account *at = meta_accounts_from(&meta->ns->accounts, 0); at != NULL;
         at = meta_account_next(at)) {
        if ((at->limits.files & at->limits.bytes & at->links_max) == META_UNLIMITED)
            continue;
        ITEM(quota, at->key, 0, VALUE(account, account(at)), NUMBER(files_max, at->limits.files + 1),
             NUMBER(bytes_max, at->limits.bytes + 1), NONE(limits_links), NUMBER(links_max, at->links_max + 1));
    }
}

/* Files ------------------------------------------------------------------------------------------------------------ */

/* Expired versions have no name. The leader keeps their blocks until the expiry is synced, and a standby does not. */
static const struct meta_version *next_version(const struct dfs_meta *meta, meta_version_no *cursor)
{
    const struct meta_version *version;

    do
        version = meta_namespace_each(meta->ns, cursor);
    while (version != NULL && version->path == 0);
    return version;
}

#define EACH_VERSION(at) \
    const struct meta_version *at; \
    for (meta_version_no cursor = 1; (at = next_version(meta, &cursor)) != NULL;)

static bool has_flag(const struct meta_version *version, unsigned flag)
{
    return (version->file.flags & flag) != 0;
}

static void add_file_2(struct sim_digests *digests, const struct dfs_meta *meta)
{
    const struct meta_namespace *ns = meta->ns;

    EACH_VERSION(at)
    {
        const struct meta_path *path = meta_version_path(ns, at);
        const struct meta_attributes attributes = meta_version_attributes(ns, at);
        const bool is_alias = has_flag(at, META_FILE_ALIAS);
        const bool is_sliced = has_flag(at, META_FILE_SLICED);
        const struct value owner = account(meta_version_account(ns, at));

        ITEM(file_2, at->serial, at->trash != 0, VALUE(file, id(&at->file.id)),
             NUMBER(folder, meta_folder_at(&ns->folders, path->folder)->number),
             VALUE(name, bytes(path->text, path->text_bytes)), NUMBER(current, at->trash == 0),
             NUMBER(version, at->version), NUMBER(serial, at->serial), NUMBER(created_ms, at->created_ms),
             NUMBER(removed_ms, meta_version_removed_ms(ns, at)), NUMBER(size_bytes, at->size_bytes),
             NUMBER(digest, at->digest), NUMBER(block_size_bytes, at->block_size_bytes),
             NUMBER(even, has_flag(at, META_FILE_EVEN)), NUMBER(blocks, at->file.blocks_count),
             NUMBER(copies_wanted, at->file.copies_wanted), NUMBER(ack, at->file.ack),
             NUMBER(durability, at->file.durability), NUMBER(entry, at->entry), NUMBER(mode, attributes.mode),
             NUMBER(uid, attributes.uid), NUMBER(gid, attributes.gid), NUMBER(modified_ns, attributes.modified_ns),
             NUMBER(changed_s, at->changed_s), NONE(touched_ns),
             VALUE(target, bytes(at->file.blocks.target, has_flag(at, META_FILE_LINK) ? at->size_bytes : 0)),
             NUMBER(runs, has_flag(at, META_FILE_COMPOSED)), NUMBER(secret, meta_seal_name(meta, at->secret)),
             NUMBER(generation, at->generation), NUMBER(is_reserved, at->marks & META_VERSION_RESERVED),
             NUMBER(is_spilled, at->marks & META_VERSION_SPILLED), NUMBER(is_sliced, is_sliced),
             NUMBER(root, is_sliced ? meta_trees_find(meta->trees, at->number)->root_id : 0),
             NUMBER(is_alias, is_alias + 2 * meta_version_aliases(ns, at)),
             NUMBER(special, (at->marks & (META_VERSION_FIFO | META_VERSION_SOCKET)) / META_VERSION_FIFO),
             VALUE(xattrs, bytes(attributes.xattrs, attributes.xattrs_bytes)),
             VALUE(account, is_alias ? number(0) : owner), VALUE(linker, is_alias ? owner : number(0)),
             NUMBER(changed_ms, at->changed_ms), NUMBER(choice, at->file.choice),
             NUMBER(stored_ms, at->stored_s * UINT64_C(1000) + at->stored_ms),
             NUMBER(named_ms, at->named_s * UINT64_C(1000) + at->named_ms));
    }
}

/* For how long a version has been in the trash at the durable service time. A restart leaves it at least a tenth of
 * trash_keep, and makes hidden versions due. */
static uint64_t trash_age_ms(const struct dfs_meta *meta, const struct meta_version *version)
{
    const dfs_duration_ns keep = meta->config.trash_keep_ns;
    const dfs_time_ns due = dfs_max(meta_trash_at(meta->ns, version->trash)->due, meta->now);
    const uint64_t age_ms = dfs_min((keep - dfs_min(due - meta->now, keep)) / DFS_MILLISECONDS, meta_served_ms(meta));
    const uint64_t trashed_ms = dfs_min(meta_served_ms(meta) - age_ms, durable_served_ms(meta));

    if (meta_version_is_hidden(version))
        return 0;
    return dfs_min(durable_served_ms(meta) - trashed_ms, (keep - keep / 10) / DFS_MILLISECONDS);
}

static void add_trashed(struct sim_digests *digests, const struct dfs_meta *meta)
{
    EACH_VERSION(at)
    {
        if (at->trash == 0)
            continue;
        const struct meta_trash *trash = meta_trash_at(meta->ns, at->trash);

        ITEM(trashed, at->serial, 0, NONE(file), MOMENTARY(served_ms, number(trash_age_ms(meta, at))),
             NUMBER(is_hidden, meta_version_is_hidden(at)), NUMBER(parent_modified_ns, trash->parent_modified_ns),
             VALUE(original, id(&trash->original)));
    }
}

static void add_properties(struct sim_digests *digests, const struct dfs_meta *meta)
{
    EACH_VERSION(at)
    {
        struct meta_property all[DFS_PROPERTIES_MAX];
        const uint32_t count = meta_properties_get(meta->properties, at->number, all);
        const void *origin = meta_properties_origin(meta->properties, at->number);
        struct value properties = number(count);

        if (count == 0 && origin == NULL)
            continue;
        for (uint32_t i = 0; i < count; i++)
            properties.hash +=
                sim_mix(bytes(all[i].name, all[i].name_bytes).hash, bytes(all[i].value, all[i].value_bytes).hash);
        ITEM(properties, at->serial, at->trash != 0, NONE(file), VALUE(properties, properties),
             VALUE(origin, bytes(origin, origin != NULL ? META_ORIGIN_BYTES : 0)));
    }
}

static void add_unfinished(struct sim_digests *digests, const struct dfs_meta *meta)
{
    EACH_VERSION(at)
    {
        const struct meta_r_unfinished *mark = meta_incomplete_find(&meta->records->incomplete, &at->file.id);

        if (mark != NULL)
            ITEM(unfinished, at->serial, at->trash != 0, NONE(file), NUMBER(session, mark->session),
                 VALUE(shown, id(&mark->shown)));
    }
}

static struct value extent_of(const struct meta_block *block)
{
    return number(sim_mix(sim_mix(block->generation, block->length_bytes), block->crc32c));
}

/* Whether a block is coded is not durable: the leader learns that from the data servers. */
static void add_blocks(struct sim_digests *digests, const struct dfs_meta *meta)
{
    EACH_VERSION(at)
    {
        for (uint32_t i = 0; i < at->file.blocks_count; i++)
            ITEM(blocks, sim_mix(at->serial, i), 0, NONE(file), NUMBER(first, i),
                 VALUE(blocks, extent_of(meta_blockmap_block(meta->map, meta_file_at(&at->file, i)))));
    }
}

/* The block at this place of the version's content. */
static const struct meta_block *block_at(const struct dfs_meta *meta, const struct meta_version *version,
                                         uint32_t index)
{
    return meta_blockmap_block(meta->map, meta_version_block(meta, version, index));
}

static struct value name_of(const struct meta_block *block)
{
    return number(sim_mix(id(&block->file->id).hash, block->index));
}

static void add_runs(struct sim_digests *digests, const struct dfs_meta *meta)
{
    EACH_VERSION(at)
    {
        const uint32_t count = has_flag(at, META_FILE_COMPOSED) ? meta_version_blocks(meta, at) : 0;

        for (uint32_t i = 0; i < count; i++)
            ITEM(runs, sim_mix(at->serial, i), 0, NONE(file), NUMBER(first, i),
                 VALUE(runs, name_of(block_at(meta, at, i))));
    }
}

static void add_subtree(struct sim_digests *digests, const struct dfs_meta *meta, const struct meta_page *page)
{
    struct value pieces = number(page->level == 0 ? page->count : 0);
    struct value children = number(page->level > 0 ? page->count : 0);

    for (uint32_t i = 0; i < page->count && page->level > 0; i++) {
        children.hash = sim_mix(children.hash, page->children[i]->id);
        add_subtree(digests, meta, page->children[i]);
    }
    for (uint32_t i = 0; i < page->count && page->level == 0; i++) {
        const struct meta_slice *slice = &page->slices[i];
        const uint64_t fields[] = {slice->offset, slice->skip, slice->length,
                                   name_of(meta_blockmap_block(meta->map, slice->block)).hash};

        pieces.hash = dfs_hash64(pieces.hash, fields, sizeof fields);
        pieces.kinds |= number(slice->skip).kinds << (KIND_LARGE + 1);
    }
    pieces.hash += page->sums.async_bytes;
    ITEM(page, page->id, 0, NUMBER(id, page->id), NUMBER(level, page->level), VALUE(pieces, pieces),
         VALUE(children, children));
}

static void add_page(struct sim_digests *digests, const struct dfs_meta *meta)
{
    EACH_VERSION(at)
    {
        if (has_flag(at, META_FILE_SLICED) && meta_version_root(meta, at) != NULL)
            add_subtree(digests, meta, meta_version_root(meta, at));
    }
}

/* The blocks of expired versions are reached through the versions that share them. */
static void add_nameless(struct sim_digests *digests, const struct dfs_meta *meta)
{
    EACH_VERSION(at)
    {
        const uint32_t count = has_flag(at, META_FILE_COMPOSED | META_FILE_SLICED) ? meta_version_blocks(meta, at) : 0;

        for (uint32_t i = 0; i < count; i++) {
            const struct meta_block *block = block_at(meta, at, i);
            const struct meta_version *owner = dfs_container_of_const(block->file, struct meta_version, file);

            if (owner->path != 0)
                continue;
            ITEM(nameless, sim_mix(at->serial, i), 0, VALUE(file, name_of(block)),
                 NUMBER(blocks, owner->file.blocks_count), NUMBER(copies_wanted, owner->file.copies_wanted),
                 NUMBER(ack, owner->file.ack), NUMBER(durability, owner->file.durability),
                 VALUE(left, extent_of(block)), NUMBER(secret, meta_seal_name(meta, owner->secret)),
                 VALUE(account, account(meta_version_account(meta->ns, owner))));
        }
    }
}

/* Snapshots -------------------------------------------------------------------------------------------------------- */

static void add_snapshot(struct sim_digests *digests, const struct dfs_meta *meta)
{
    const struct meta_snapshots *all = &meta->ns->snapshots;

    for (const struct meta_snapshot *at = meta_snapshots_from(all, 0); at != NULL;
         at = meta_snapshots_from(all, at->tick + 1)) {
        struct value holds = number(at->holds_count);

        for (uint32_t i = 0; i < at->holds_count; i++) {
            const struct meta_snapshot_hold *hold = &at->holds[i];

            holds = then(then(then(holds, account(hold->account)), id(&hold->holder)), number(hold->until_ms));
        }
        ITEM(snapshot, at->tick, 0, NUMBER(tick, at->tick), NONE(is_gone), NUMBER(folder, at->folder),
             VALUE(name, bytes(at->key, at->key_bytes)), VALUE(account, account(at->account)),
             NUMBER(created_ms, at->created_ms), NUMBER(due_ms, at->due_ms + 1), NUMBER(is_protected, at->is_protected),
             NUMBER(shown_ms, at->shown_ms), NUMBER(use, at->is_undo + 2u * at->is_temporary),
             NUMBER(is_expired, at->is_expired), VALUE(holds, holds));
    }
}

static void add_schedule(struct sim_digests *digests, const struct dfs_meta *meta)
{
    const struct meta_snapshots *all = &meta->ns->snapshots;

    for (const struct meta_schedule *at = meta_schedules_after(all, 0, ""); at != NULL;
         at = meta_schedules_after(all, at->folder, at->name))
        ITEM(schedule, at->folder + text(at->name).hash, 0, NUMBER(folder, at->folder), VALUE(name, text(at->name)),
             VALUE(account, account(at->account)), NUMBER(every_ms, at->every_ms), NUMBER(keep_ms, at->keep_ms),
             NUMBER(period, at->period));
}

static void add_row(struct sim_digests *digests, const struct dfs_meta *meta)
{
    struct meta_row_cursor cursor = {.parent = 0};
    const struct meta_row *at;

    for (uint64_t i = 0; (at = meta_row_cursor_next(&meta->ns->rows, &cursor)) != NULL; i++) {
        const struct meta_owner *owner = meta_owner_at(&meta->ns->owners, at->owner);
        const struct meta_meaning *meaning = &at->meaning;
        const bool is_folder = at->text[at->key_bytes - 1] == '/';

        ITEM(row, i, is_folder, NUMBER(parent, at->parent), VALUE(name, bytes(at->text, at->key_bytes)),
             NUMBER(is_folder, is_folder), NUMBER(until, meaning->until), NONE(is_gone), NUMBER(since, meaning->since),
             NUMBER(number, is_folder ? meaning->subject.number : 0),
             VALUE(file, is_folder ? number(0) : id(&meaning->subject.file)), NUMBER(entry, meaning->entry),
             NUMBER(version, meaning->version), NUMBER(size_bytes, meaning->size_bytes), NUMBER(names, at->names),
             NUMBER(mode, owner->mode), NUMBER(uid, owner->uid), NUMBER(gid, owner->gid),
             NUMBER(modified_ns, at->modified_ns), NUMBER(changed_ns, meaning->changed_ns),
             VALUE(xattrs, bytes(owner->xattrs, owner->xattrs_bytes)),
             VALUE(properties, bytes(at->text + at->key_bytes, at->properties_bytes)),
             NUMBER(is_implied, at->is_implied));
    }
}

/* Sessions --------------------------------------------------------------------------------------------------------- */

static void add_session(struct sim_digests *digests, const struct dfs_meta *meta)
{
    for (const struct meta_session *at = meta_sessions_after(meta->sessions, 0); at != NULL;
         at = meta_sessions_after(meta->sessions, at->id))
        ITEM(session, at->id, 0, NUMBER(id, at->id), NONE(ended), VALUE(user, text(at->user)),
             VALUE(bearer, bytes(at->bearer, sizeof at->bearer)), VALUE(host, text(at->host)),
             NUMBER(is_mount, at->is_mount), NUMBER(first_entry, at->first_entry), NUMBER(wants_heir, at->wants_heir));
}

static void add_hold(struct sim_digests *digests, const struct dfs_meta *meta)
{
    for (const struct meta_session *session = meta_sessions_after(meta->sessions, 0); session != NULL;
         session = meta_sessions_after(meta->sessions, session->id)) {
        const uint64_t counts[] = {session->ranges, session->locked_files, session->reservations};

        for (const struct meta_hold *at = meta_holds_of_session(meta->sessions, session->id, 0); at != NULL;
             at = meta_holds_of_session(meta->sessions, session->id, at->entry))
            ITEM(hold, sim_mix(session->id, at->entry), 0, VALUE(session, bytes(counts, sizeof counts)),
                 NUMBER(entry, at->entry), NUMBER(reserves, at->reserves),
                 VALUE(locks, parts(&dfs_layout_range, at->locks.at, at->locks.count)));
    }
}

/* All records ------------------------------------------------------------------------------------------------------ */

void sim_digests_of(const struct dfs_meta *meta, struct sim_digests *ret_digests)
{
    *ret_digests = (struct sim_digests){0};
#define X(number, NAME, name) add_##name(ret_digests, meta);
    META_RECORD_MAP(X)
#undef X
}

struct sim_difference sim_digests_difference(const struct sim_digests *a, const struct sim_digests *b,
                                             enum sim_likeness likeness)
{
    static const struct {
        enum meta_record_number number;
        size_t first;
    } records[] = {
#define X(number, NAME, name) {META_RECORD_##NAME, offsetof(struct sim_record_fields, name)},
        META_RECORD_MAP(X)
#undef X
    };
    size_t record = sizeof records / sizeof *records - 1;
    size_t at = 0;

    for (; at < SIM_DIGEST_FIELDS; at++) {
        const bool may_differ = likeness == SIM_SAME_BATCH && (a->is_momentary[at] || b->is_momentary[at]);

        if (a->sums[at] != b->sums[at] && !may_differ)
            break;
    }
    if (at == SIM_DIGEST_FIELDS)
        return (struct sim_difference){0};
    while (records[record].first > at)
        record--;
    const struct dfs_layout *layout = meta_record_layout(records[record].number);

    return (struct sim_difference){layout->name, layout->fields[at - records[record].first].name};
}
