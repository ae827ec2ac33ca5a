/*
 * storage.c - STORAGE: an operator labels directories, or asks how far their conversion is.
 */
#include "core/meta/admin/storage.h"

#include "core/meta/access/audit.h"
#include "core/meta/copies/conversions.h"
#include "core/meta/copies/labels.h"
#include "core/meta/copies/repair.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/folders.h"
#include "core/meta/admit/admit.h"
#include "core/meta/tree/item.h"
#include "core/meta/tree/read.h"
#include "core/base/minmax.h"
#include "core/meta/copies/rebalance.h"
#include "core/meta/copies/risk.h"

#include <stdio.h>

/* What a label adds to its path on the wire. */
#define LABEL_BYTES 64
#define CLASS_IS_FULL "the disks of the right class would be over seven eighths full, or are down; add space there"
#define MEGABYTE UINT64_C(1000000)
#define GIGABYTE (1000 * MEGABYTE)

/* Of the data servers that are meant to stay, running or not. */
struct capacity {
    uint32_t disks;
    uint32_t hosts;
    uint32_t zones;
    uint32_t shards; /* of one block that they can hold within the limit */
};

static bool stays(const struct meta_node *node)
{
    return !node->forgotten && !node->member.draining;
}

static struct capacity capacity_of(const struct dfs_meta *meta)
{
    uint16_t on_host[DFS_NODES_MAX] = {0};
    bool has_disk[DFS_NODES_MAX] = {false};
    uint16_t in_zone[DFS_ZONES_MAX] = {0};
    struct capacity capacity = {0};
    uint32_t by_hosts = 0;
    uint32_t by_zones = 0;

    for (uint16_t i = 0; i < (uint16_t)meta->nodes->count; i++) {
        const struct dfs_domain domain = dfs_keyring_domain(&meta->nodes->ring, i);
        const uint16_t disk = meta_domain_of(meta->repair, i, META_DISKS);

        if (!stays(meta_node_at(meta, i)) || has_disk[disk])
            continue;
        has_disk[disk] = true;
        capacity.disks++;
        capacity.hosts += on_host[domain.host] == 0;
        if (on_host[domain.host]++ >= DFS_SHARDS_PARITY)
            continue;
        by_hosts++;
        capacity.zones += in_zone[domain.zone] == 0;
        by_zones += in_zone[domain.zone]++ < DFS_SHARDS_PARITY;
    }
    capacity.shards = capacity.zones > 1 ? by_zones : capacity.hosts > 1 ? by_hosts : capacity.disks;
    return capacity;
}

static bool shares_disks(const struct dfs_meta *meta)
{
    uint32_t servers = 0;

    for (uint16_t i = 0; i < (uint16_t)meta->nodes->count; i++)
        servers += stays(meta_node_at(meta, i));
    return capacity_of(meta).disks < servers;
}

static struct meta_result check_cluster(struct dfs_meta *meta, bool is_confirmed)
{
    const struct capacity has = capacity_of(meta);
    char *words = dfs_arena_take(&meta->scratch, DFS_WORDS_BYTES_MAX, 1);
    const bool by_zone = has.zones > 1;
    const uint32_t domains = by_zone ? has.zones : has.hosts;

    DFS_ASSERT(words != NULL);
    if (has.shards >= DFS_SHARDS && (is_confirmed || (has.hosts >= DFS_SHARDS && !meta->repair->has_one_disk)))
        return meta_status(DFS_OK, NULL);
    if (has.shards >= DFS_SHARDS && meta->repair->has_one_disk)
        return meta_status(DFS_PRECONDITION_FAILED,
                           "all data servers share one disk, so coded data survives the loss of "
                           "two data servers, but not of that disk");
    if (has.shards >= DFS_SHARDS)
        return meta_status(
            DFS_PRECONDITION_FAILED,
            has.hosts == 1
                ? "all data servers are on one host, so coded data survives the loss of two disks, but not of that host"
                : "with fewer than six hosts, coded data survives the loss of two disks or of one host, "
                  "but not of two hosts");
    if (domains == 2)
        (void)snprintf(words, DFS_WORDS_BYTES_MAX,
                       "erasure coding puts at most two of its six shards in a %s, but the cluster has only two; "
                       "add a third %s with two disks",
                       by_zone ? "zone" : "host", by_zone ? "zone" : "host");
    else
        (void)snprintf(words, DFS_WORDS_BYTES_MAX,
                       "erasure coding needs six disks%s, but only %u count here; add %u more%s",
                       domains == 1 ? ""
                       : by_zone    ? ", of which at most two per zone count"
                                    : ", of which at most two per host count",
                       has.shards, DFS_SHARDS - has.shards,
                       shares_disks(meta) ? ". Directories on one file system are one disk" : "");
    return meta_status(DFS_NOT_ENOUGH_NODES, words);
}

static struct meta_result check_fast_disks(const struct dfs_meta *meta, bool is_confirmed)
{
    const uint32_t room = meta->repair->census.class_room[true];

    if (room == 0)
        return meta_status(DFS_NOT_ENOUGH_NODES,
                           "no fast disk is running; add one with dfs join --fast-disk DIR, or dfs node join --fast");
    if (room < meta->config.replication && !is_confirmed)
        return meta_status(
            DFS_PRECONDITION_FAILED,
            "too few hosts have fast disks, so some replicas stay on other disks, and writes wait for those");
    return meta_status(DFS_OK, NULL);
}

static struct meta_result set_label(struct dfs_meta *meta, const struct meta_request *request,
                                    const struct dfs_m_storage *body)
{
    static const char *const deeds[] = {"storage label removed", "storage set to coded", "storage set to replicated",
                                        "storage set to fast"};
    const struct dfs_text path = meta_folder_of(body->path);
    const struct meta_found found = meta_find(meta, path, DFS_KIND_ANY);

    if (body->label > DFS_LABEL_LAST)
        return meta_status(DFS_REFUSED, "unknown storage label; upgrade the metadata servers");
    if (found.folder == NULL)
        return found.version != NULL ? meta_status(DFS_REFUSED, "this is a file; storage labels belong to directories")
                                     : meta_status(DFS_NOT_FOUND, NULL);
    const struct meta_result verdict = body->label == DFS_LABEL_CODED  ? check_cluster(meta, body->is_confirmed != 0)
                                       : body->label == DFS_LABEL_FAST ? check_fast_disks(meta, body->is_confirmed != 0)
                                                                       : meta_status(DFS_OK, NULL);

    if (verdict.status != DFS_OK && verdict.status != DFS_PRECONDITION_FAILED)
        return verdict;
    if (body->label == DFS_LABEL_NONE && meta_label_of(meta, found.folder->number) == 0)
        return meta_status(DFS_OK, NULL);
    if (verdict.status != DFS_OK)
        return verdict;
    meta_append_group(meta);
    if (!meta_label_set(meta, found.folder->number, (enum dfs_label)body->label))
        return meta_status(DFS_TOO_LARGE,
                           "the cluster has 1,000 storage labels, which is the limit; label a common parent instead");
    if (!found.folder->made && body->label != DFS_LABEL_NONE) /* it would vanish with its last file */
        meta_folder_keep_keyless(meta, found.folder);
    meta_audit(meta, request->peer, deeds[body->label], path.count > 0 ? path.at : "/", dfs_max(path.count, 1));
    return meta_status(DFS_OK, NULL);
}

static struct dfs_w_label figures_of(const struct dfs_meta *meta, uint32_t place)
{
    static const struct meta_label_sums none;
    const uint64_t *bytes = (meta_labels_are_surveyed(meta) ? meta_label_sums(meta, place) : &none)->bytes;

    return (struct dfs_w_label){.path = dfs_text_of(""),
                                .label = place != 0 ? meta->records->labels[place - 1].label : DFS_LABEL_NONE,
                                .done = bytes[META_FATE_DONE],
                                .waiting = bytes[META_FATE_TO_SHARDS] + bytes[META_FATE_TO_REPLICAS] +
                                           bytes[META_FATE_TO_CLASS],
                                .young = bytes[META_FATE_YOUNG],
                                .small = bytes[META_FATE_SMALL],
                                .shared = bytes[META_FATE_SHARED],
                                .chosen = bytes[META_FATE_CHOSEN],
                                .damaged = bytes[META_FATE_DAMAGED]};
}

/* NULL: it has none, or was removed. */
static const struct meta_folder *folder_of(const struct dfs_meta *meta, uint32_t place)
{
    const struct meta_folder *folder =
        place != 0 ? meta_folders_find(&meta->ns->folders, meta->records->labels[place - 1].folder) : NULL;

    return folder != NULL && (folder->path == 0 || meta_folder_is_shown(folder)) ? folder : NULL;
}

static void list_labels(struct dfs_meta *meta, uint32_t place, struct dfs_m_storage_page *page)
{
    size_t bytes = 0;

    for (; place <= meta->records->labels_count; place++) {
        const struct meta_folder *folder = folder_of(meta, place);
        struct dfs_w_label label = figures_of(meta, place);

        if (page->labels_count == DFS_LABELS_PAGE_MAX || bytes > META_PAGE_BYTES_MAX - 2 * DFS_PATH_BYTES_MAX) {
            page->next = place;
            return;
        }
        if (folder == NULL && label.done + label.waiting + label.damaged == 0)
            continue;
        if (folder == NULL) /* the trash has these blocks */
            label.label = DFS_LABEL_NONE;
        else if (folder->path != 0)
            label.path = meta_path_text(meta, meta_path_at(&meta->ns->paths, folder->path));
        bytes += LABEL_BYTES + label.path.count;
        page->labels[page->labels_count++] = label;
    }
}

struct meta_intent meta_intent_storage(struct dfs_m_storage *body)
{
    if (body->action == DFS_STORAGE_LIST && body->path.count == 0)
        return (struct meta_intent){.is_admin = true};
    return (struct meta_intent){
        .is_admin = true,
        .appends = META_APPENDS_ALWAYS,
        .target = {.path = &body->path, .modes = "a", .is_prefix = true, .reach = META_REACH_TREE}};
}

struct meta_result meta_on_storage(struct dfs_meta *meta, struct meta_request *request,
                                   const struct dfs_m_storage *body)
{
    struct dfs_w_label labels[DFS_LABELS_PAGE_MAX];
    struct dfs_m_storage_page page = {.labels = labels,
                                      .bytes_per_s = meta_rebalance_rate(meta),
                                      .after_ms = meta->config.erasure_after_ns / DFS_MILLISECONDS};
    const struct meta_result result =
        body->action == DFS_STORAGE_SET ? set_label(meta, request, body) : meta_status(DFS_OK, NULL);

    if (result.status != DFS_OK)
        return result;
    const char *obstacle = meta_labels_are_surveyed(meta) ? meta_conversions_obstacle(meta) : NULL;

    if (obstacle == NULL && meta->repair->census.misclassed > 0 && meta->rebalance->is_stuck)
        obstacle = CLASS_IS_FULL;
    page.obstacle = dfs_text_of(obstacle != NULL ? obstacle : "");
    page.is_counting = body->next == 0 && !meta_labels_refresh(meta);
    if (body->action == DFS_STORAGE_LIST)
        list_labels(meta, body->next, &page);
    return meta_answer(meta, request, &page);
}

uint32_t meta_servers_needed(const struct dfs_meta *meta)
{
    return (uint32_t)dfs_max(meta->config.replication, meta->map->stripes.count > 0 ? DFS_SHARDS : 0);
}

bool meta_note_conversions(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX])
{
    const uint64_t waiting = meta_labels_waiting(meta);
    const char *obstacle = meta_conversions_obstacle(meta);
    const uint64_t minutes = waiting / meta_rebalance_rate(meta) / 60 + 1;
    const bool in_gigabytes = waiting >= 10 * GIGABYTE;
    const unsigned long long amount = in_gigabytes ? waiting / GIGABYTE : (waiting + MEGABYTE - 1) / MEGABYTE;
    const char *unit = in_gigabytes ? "GB" : "MB";
    const bool in_hours = minutes > 120;

    if (obstacle != NULL)
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX,
                       "%llu %s cannot be converted to the form of their storage label: %s", amount, unit, obstacle);
    else
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX,
                       "%llu %s are being converted to the form of their storage label, which takes about %llu %s; "
                       "see dfs storage list",
                       amount, unit, (unsigned long long)(in_hours ? minutes / 60 : minutes), in_hours ? "h" : "min");
    return waiting > 0;
}

bool meta_note_shared_disks(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX])
{
    const uint32_t disks = capacity_of(meta).disks;

    if (meta->repair->has_one_disk)
        (void)snprintf(
            ret_words, DFS_WORDS_BYTES_MAX,
            "all data servers share one disk: replicas protect against the loss of a data server, but not of "
            "that disk");
    else
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX,
                       "some data servers share a file system, so the cluster has only %u disks; see dfs node list",
                       disks);
    if (meta->repair->has_one_disk)
        return meta->nodes->rooms.targets > 1;
    return shares_disks(meta);
}

bool meta_note_classes(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX])
{
    const struct meta_rooms *rooms = &meta->nodes->rooms;
    const unsigned long long misclassed = meta->repair->census.misclassed;
    bool is_standard[DFS_NODES_MAX];

    if (rooms->fast == 0)
        return false;
    for (uint16_t i = 0; i < (uint16_t)rooms->count; i++)
        is_standard[i] = !meta_room_is_fast(rooms, i);
    const uint64_t fast = meta_rooms_free(rooms, is_standard);
    const uint64_t all = meta_rooms_free(rooms, NULL);
    const int used =
        snprintf(ret_words, DFS_WORDS_BYTES_MAX, "the fast disks have %llu MB free, and the others %llu MB",
                 (unsigned long long)(fast / MEGABYTE), (unsigned long long)((all - dfs_min(all, fast)) / MEGABYTE));

    if (misclassed > 0)
        (void)snprintf(ret_words + used, DFS_WORDS_BYTES_MAX - (size_t)used,
                       "; %llu blocks have replicas in the wrong class%s", misclassed,
                       meta->rebalance->is_stuck ? ": " CLASS_IS_FULL : ", which are being moved");
    return true;
}
