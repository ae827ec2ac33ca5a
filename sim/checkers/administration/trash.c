/*
 * trash: a version leaves the trash early only under an exceeded limit, and only if it is the least valuable one.
 *
 * At each such expiry, this recomputes values and weights from all versions, without the leader's survey or queues.
 * A survey that has taken several steps cannot know the present order, so then only the version itself is judged.
 * trash_backup.h has the rules for what the newest backup lists.
 */
#include "core/base/mem.h"
#include "core/meta/content/backup.h"
#include "core/meta/copies/repair.h"
#include "core/meta/copies/safety.h"
#include "core/meta/persist/slices.h"
#include "core/meta/persist/trash.h"
#include "core/meta/reclaim/reclaim.h"
#include "core/meta/sessions/session.h"
#include "sim/checkers/administration/trash_backup.h"
#include "sim/checkers/checkers.h"

#define NEWEST_KEPT 4                /* by thinning */
#define SURVEY_NS (10 * DFS_SECONDS) /* from a refusal to the expiry for it */

enum value { INTERMEDIATE, OUTER, IN_BACKUP, UNTOUCHABLE };

struct item {
    const struct meta_version *version;
    enum value value;
    uint64_t weight;  /* 0: the limit cannot free any of it */
    uint64_t servers; /* a bit for each one that would gain space */
};

struct view {
    const struct dfs_meta *meta;
    const struct meta_early_expiry *expiry;
    const struct meta_account *account; /* of the expiring version */
    struct item *items;                 /* by slot */
    uint32_t count;
};

static bool is_listed(const struct meta_version *version)
{
    return version->trash != 0 && (version->marks & (META_VERSION_HIDDEN | META_VERSION_RESERVED)) == 0;
}

struct neighbors {
    uint32_t newer;
    uint32_t older;
};

static struct neighbors neighbors_of(const struct meta_namespace *ns, const struct meta_version *version,
                                     bool only_edits)
{
    struct neighbors found = {0, 0};
    uint32_t *count = &found.newer;

    for (meta_trash_no no = meta_version_path(ns, version)->trash; no != 0; no = meta_trash_at(ns, no)->older) {
        const struct meta_version *other = meta_version_at(ns, meta_trash_at(ns, no)->version);

        if (other == version)
            count = &found.older;
        else if (!only_edits || (other->entry == version->entry && other->generation == version->generation))
            *count += is_listed(other);
    }
    return found;
}

static bool is_open(const struct dfs_meta *meta, const struct meta_version *version)
{
    return meta_pins_have_live(meta->sessions, (struct meta_pin_key){.file = version->file.id}) ||
           meta_pins_have_live(meta->sessions, (struct meta_pin_key){version->file.id, META_PIN_CLONE}) ||
           (meta_namespace_entry(meta->ns, version->entry) == version &&
            meta_pins_have_live(meta->sessions, (struct meta_pin_key){.entry = version->entry}));
}

static enum value value_of(const struct dfs_meta *meta, const struct meta_version *version)
{
    if (version->trash == 0 || is_open(meta, version) || meta_rows_pin(&meta->ns->rows, &version->file.id) ||
        meta_trash_hold_ns(meta, version) > 0)
        return UNTOUCHABLE;
    if (!is_listed(version))
        return INTERMEDIATE;
    if (meta_backup_needs(meta, version))
        return IN_BACKUP;
    const struct neighbors neighbors = neighbors_of(meta->ns, version, false);

    return neighbors.newer > 0 && neighbors.older > 0 ? INTERMEDIATE : OUTER;
}

static bool is_for_write(enum meta_limit_kind kind)
{
    return kind == META_LIMIT_DISKS || kind == META_LIMIT_QUOTA_BYTES || kind == META_LIMIT_QUOTA_FILES;
}

static bool is_of_account(enum meta_limit_kind kind)
{
    return kind == META_LIMIT_QUOTA_SOON || kind == META_LIMIT_QUOTA_BYTES || kind == META_LIMIT_QUOTA_FILES;
}

static enum value most_for(enum meta_limit_kind kind)
{
    return is_for_write(kind)                                            ? IN_BACKUP
           : kind == META_LIMIT_DIRECTORY || kind == META_LIMIT_HEADROOM ? OUTER
                                                                         : INTERMEDIATE;
}

static bool is_covered(const struct view *view, const struct meta_version *version)
{
    const struct meta_namespace *ns = view->meta->ns;
    const struct meta_folder *at = meta_folder_at(&ns->folders, meta_version_path(ns, version)->folder);

    if (view->expiry->kind != META_LIMIT_DIRECTORY)
        return !is_of_account(view->expiry->kind) || meta_version_account(ns, version) == view->account;
    while (at != NULL && at->number != view->expiry->folder)
        at = meta_folder_parent(ns, at);
    return at != NULL;
}

/* The version itself. These functions return what is wrong, or NULL. ----------------------------------------------- */

static bool is_recent(const struct dfs_meta *meta, dfs_time_ns at)
{
    return at != 0 && meta->now - at <= SURVEY_NS + meta->stall.total_ns;
}

/* The survey may have begun before the failure. */
static bool lacks_member(const struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta->nodes->by_index[i];

        if (node->state == DFS_NODE_EVICTED && !node->forgotten && !node->member.draining &&
            meta->fair - node->absence.gone_at > SURVEY_NS)
            return true;
    }
    return false;
}

static const char *judge_cause(const struct view *view)
{
    const struct dfs_meta *meta = view->meta;
    const enum meta_limit_kind kind = view->expiry->kind;
    const uint32_t *states = meta->nodes->states;
    const bool lacks_servers = states[DFS_NODE_EVICTED] > meta->nodes->forgotten || states[DFS_NODE_MAINTENANCE] > 0;
    const bool lacks_blocks = meta->repair->lost > 0 || meta->repair->census.unreadable > 0;
    const bool was_full = is_recent(meta, meta->clients->full_at);

    if (meta->safety->safe_mode || !meta->nodes->warm)
        return "in safe mode";
    if (kind != META_LIMIT_DIRECTORY && !meta->config.trash_yields)
        return "although trash_when_full is keep";
    if (is_for_write(kind) && !(is_of_account(kind) ? is_recent(meta, view->account->refused_at) : was_full))
        return "although no write lacked that space";
    if (lacks_servers && lacks_blocks && !is_for_write(kind) && kind != META_LIMIT_REPAIR &&
        !(kind == META_LIMIT_DIRECTORY && was_full))
        return "while a missing server made blocks unreadable, and not for a write or repair";
    if (lacks_member(meta) && (kind == META_LIMIT_DISKS_SOON || kind == META_LIMIT_HEADROOM))
        return "for the space that a failure had taken, although no write waited";
    return NULL;
}

static const char *judge_value(const struct view *view)
{
    static const char *const reasons[] = {[OUTER] = "although it was the oldest or newest of its path",
                                          [IN_BACKUP] = "although the newest backup needs it",
                                          [UNTOUCHABLE] = "although it is open, in a snapshot or held"};
    const struct meta_version *version = view->expiry->version;
    const enum value value = value_of(view->meta, version);
    const struct neighbors edits = neighbors_of(view->meta->ns, version, true);

    if (value > most_for(view->expiry->kind))
        return reasons[value];
    if (view->expiry->kind == META_LIMIT_OVERWRITES && (edits.older == 0 || edits.newer < NEWEST_KEPT))
        return "although it was the oldest or one of the newest overwritten versions of its file";
    return is_covered(view, version) ? NULL : "for the limit of another directory";
}

/* The order -------------------------------------------------------------------------------------------------------- */

static void weigh(const struct view *view, const bool *stays, struct item *item)
{
    const struct dfs_meta *meta = view->meta;
    const enum meta_limit_kind kind = view->expiry->kind;
    struct meta_slices slices = meta_slices_of(meta, item->version, 0, item->version->size_bytes);
    struct meta_slice slice;

    item->weight = kind == META_LIMIT_QUOTA_FILES;
    while (kind != META_LIMIT_QUOTA_FILES && meta_version_is_regular(item->version) &&
           meta_slices_next(&slices, &slice)) {
        const struct meta_version *origin =
            meta_namespace_file(meta->ns, &meta_blockmap_block(meta->map, slice.block)->file->id);

        if (stays[slice.block] || (is_of_account(kind) && meta_version_account(meta->ns, origin) != view->account))
            continue;
        item->weight += slice.length;
        for (meta_copy_no no = 0;
             kind >= META_LIMIT_DISKS_SOON && (no = meta_blockmap_stored_next(meta->map, slice.block, no)) != 0;)
            item->servers |= UINT64_C(1) << meta_blockmap_copy(meta->map, no)->node % 64;
    }
}

static void survey(struct view *view)
{
    const struct dfs_meta *meta = view->meta;
    const enum value most = most_for(view->expiry->kind);
    bool *stays = dfs_alloc_zero((size_t)meta->map->blocks.used + 1);

    view->count = meta->ns->versions.used + 1;
    view->items = dfs_alloc_zero_array(view->count, sizeof *view->items);
    for (uint32_t slot = 1; slot < view->count; slot++) {
        const struct meta_version *version = meta_version_at(meta->ns, slot);
        const enum value value = version->path != 0 ? value_of(meta, version) : INTERMEDIATE;

        view->items[slot] = (struct item){.version = version, .value = value};
        for (uint32_t i = 0; value > most && i < meta_version_blocks(meta, version); i++)
            stays[meta_version_block(meta, version, i)] = true;
    }
    for (struct item *item = view->items + 1; item < view->items + view->count; item++) {
        if (is_listed(item->version) && item->value <= most && is_covered(view, item->version))
            weigh(view, stays, item);
    }
    dfs_free(stays);
}

/* Of the account that stored `version`; NULL: of all. */
static uint64_t total_of(const struct view *view, const struct meta_version *version)
{
    const struct meta_namespace *ns = view->meta->ns;
    uint64_t total = 0;

    for (const struct item *item = view->items; item < view->items + view->count; item++) {
        if (item->weight > 0 &&
            (version == NULL || meta_version_account(ns, item->version) == meta_version_account(ns, version)))
            total += item->weight;
    }
    return total;
}

static bool is_oversized(const struct view *view, const struct item *item)
{
    return view->expiry->kind == META_LIMIT_DIRECTORY &&
           item->weight >
               meta_folder_limits(meta_folders_find(&view->meta->ns->folders, view->expiry->folder)).trash_bytes;
}

static const char *judge_against(const struct view *view, const struct item *victim, const struct item *rival)
{
    const struct meta_namespace *ns = view->meta->ns;

    if ((victim->value == INTERMEDIATE) != (rival->value == INTERMEDIATE))
        return rival->value == INTERMEDIATE ? "before an intermediate version" : NULL;
    if (meta_version_account(ns, rival->version) != view->account)
        return total_of(view, rival->version) > total_of(view, victim->version)
                   ? "although another account has more trash"
                   : NULL;
    if (victim->value != rival->value)
        return victim->value == IN_BACKUP ? "before one that no backup needs" : NULL;
    if (is_oversized(view, victim) || is_oversized(view, rival))
        return is_oversized(view, victim) ? NULL : "before one that alone exceeds the limit";
    return meta_version_removed_ms(ns, rival->version) < meta_version_removed_ms(ns, victim->version)
               ? "before an older one"
               : NULL;
}

/* The size, without the reserve, of the smallest disk of which less than 12% is free. 0: there is none. */
static uint64_t smallest_tight_disk(const struct dfs_meta *meta)
{
    uint64_t smallest = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta->nodes->by_index[i];
        const uint64_t reserve = (uint64_t)((meta_total)node->capacity_bytes * meta->config.reserve_ppb / 1000000000);
        const uint64_t size = node->capacity_bytes - reserve;

        if (node->state == DFS_NODE_EVICTED || node->free_bytes == DFS_ROOM_NONE)
            continue;
        if (node->free_bytes < reserve + size * 12 / 100 && (smallest == 0 || size < smallest))
            smallest = size;
    }
    return smallest;
}

static bool is_exceeded(const struct view *view)
{
    const struct dfs_meta *meta = view->meta;
    const enum meta_limit_kind kind = view->expiry->kind;

    if (kind == META_LIMIT_DIRECTORY)
        return total_of(view, NULL) >
               meta_folder_limits(meta_folders_find(&meta->ns->folders, view->expiry->folder)).trash_bytes;
    if (kind == META_LIMIT_QUOTA_SOON)
        return view->account->usage.bytes * 5 > (meta_total)view->account->limits.bytes * 4;
    if (kind == META_LIMIT_HEADROOM)
        return smallest_tight_disk(meta) > 0;
    if (kind == META_LIMIT_REPAIR)
        return meta->repair->queues[META_QUEUE_UNPLACED].count > 0 && meta->repair->one_copy > 0;
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        if (meta->nodes->by_index[i]->free_bytes <= meta->nodes->by_index[i]->capacity_bytes / 5)
            return true;
    }
    return kind != META_LIMIT_DISKS_SOON;
}

static const char *judge_order(struct view *view)
{
    const char *wrong = NULL;

    survey(view);
    const struct item *victim = &view->items[view->expiry->version->number];

    if (victim->weight == 0)
        return "although that frees nothing";
    if (!is_exceeded(view))
        return "although the limit is not exceeded";
    if (view->expiry->kind == META_LIMIT_HEADROOM && victim->value != INTERMEDIATE &&
        total_of(view, NULL) - victim->weight < smallest_tight_disk(view->meta) / 20 / view->meta->config.replication)
        return "although no write waited, and little trash remains";
    for (const struct item *rival = view->items; rival < view->items + view->count && wrong == NULL; rival++) {
        if (rival->weight > 0 && (victim->servers & ~rival->servers) == 0)
            wrong = judge_against(view, victim, rival);
    }
    return wrong;
}

/* The pins of a lapsed session hold or give way, depending on recent refusals. */
static bool is_order_defined(const struct dfs_meta *meta)
{
    for (const struct meta_session *at = meta_sessions_after(meta->sessions, 0); at != NULL;
         at = meta_sessions_after(meta->sessions, at->id)) {
        if (at->has_lapsed)
            return false;
    }
    return meta->nodes->count <= 64;
}

static void on_expiring(struct sim_run *run, void *state, const struct meta_early_expiry *expiry)
{
    struct sim_host *host = sim_cluster_meta_host(run->cluster);
    const struct dfs_meta *meta = sim_host_machine(host);
    struct view view = {.meta = meta, .expiry = expiry, .account = meta_version_account(meta->ns, expiry->version)};
    const char *wrong = judge_cause(&view);
    char path[DFS_PATH_BYTES_MAX];

    (void)state;
    if (wrong == NULL)
        wrong = judge_value(&view);
    if (wrong == NULL && expiry->is_fresh && is_order_defined(meta))
        wrong = judge_order(&view);
    dfs_free(view.items);
    if (wrong == NULL)
        return;
    const int bytes = (int)meta_path_write(meta->ns, meta_version_path(meta->ns, expiry->version), path);

    sim_run_violation(run, "trash", host, "version %llu of %.*s left the trash early, %s",
                      (unsigned long long)expiry->version->version, bytes, path, wrong);
}

static const struct sim_message_hook messages[] = {{DFS_MSG_PURGE, SIM_SENT, sim_trash_backup_on_purge}};

const struct sim_checker sim_checker_trash = {.name = "trash",
                                              .state_bytes = sizeof(struct sim_trash_backup),
                                              .hooks = {.close = sim_trash_backup_close,
                                                        .messages = messages,
                                                        .messages_count = 1,
                                                        .steps = 1u << DFS_ROLE_META,
                                                        .after_step = sim_trash_backup_after_step,
                                                        .metadata_changed = sim_trash_backup_on_metadata,
                                                        .expiring = on_expiring}};
