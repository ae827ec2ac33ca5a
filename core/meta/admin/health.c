#include "core/meta/admin/health.h"

#include "core/base/assert.h"
#include "core/base/minmax.h"
#include "core/meta/access/hello.h"
#include "core/meta/access/releases.h"
#include "core/meta/admin/checks.h"
#include "core/meta/admin/health_hosts.h"
#include "core/meta/admin/redundancy.h"
#include "core/meta/admin/replicas.h"
#include "core/meta/admin/restart.h"
#include "core/meta/admit/admit.h"
#include "core/meta/content/backup.h"
#include "core/meta/content/shortage.h"
#include "core/meta/copies/ack.h"
#include "core/meta/copies/deletion.h"
#include "core/meta/copies/rebalance.h"
#include "core/meta/copies/safety.h"
#include "core/meta/copies/transfers.h"
#include "core/meta/copies/packing.h"
#include "core/meta/failover/in_sync.h"
#include "core/meta/failover/writable.h"
#include "core/meta/journal/journal.h"
#include "core/meta/members/fitness.h"
#include "core/meta/persist/apply.h"
#include "core/meta/failover/own_disk.h"
#include "core/meta/persist/following.h"
#include "core/meta/persist/hosts.h"
#include "core/meta/persist/presence.h"
#include "core/meta/failover/servers.h"
#include "core/meta/persist/space.h"
#include "core/meta/server/reply.h"
#include "core/meta/state/services.h"
#include "core/meta/admin/nodes_page.h"
#include "core/meta/sessions/session.h"
#include "core/meta/admin/storage.h"

#include <stdio.h>
#include <string.h>

/* Without large_dir, the index of an ext4 directory is full at about 6.3 million block names. */
#define MANY_REPLICAS 5000000

#define RECENT_NS (3600 * DFS_SECONDS)
#define REFILL_SHOWN_NS (24 * 3600 * DFS_SECONDS)

static void *take(struct dfs_arena *arena, size_t count, size_t size)
{
    void *memory = dfs_arena_take(arena, count, size);

    DFS_ASSERT(memory != NULL);
    return memory;
}

static struct dfs_text keep(struct dfs_arena *arena, const char *words)
{
    const size_t bytes = strlen(words) + 1;

    return dfs_text_of(memcpy(take(arena, bytes, 1), words, bytes));
}

static const char *words_of(const struct dfs_meta *meta, uint64_t lost, const bool fails[META_CHECK_COUNT])
{
    const struct meta_nodes *nodes = meta->nodes;

    if (meta->presence->lost)
        return META_WORDS_FILES_REMOVED;
    if (meta->space->is_short)
        return META_WORDS_DISK_FULL;
    if (!nodes->warm)
        return "starting: waiting for the data servers to rejoin";
    if (lost > 0)
        return "some blocks have no replica on any running data server";
    if (fails[META_CHECK_UNREADABLE_BLOCKS])
        return "some files cannot be read";
    if (fails[META_CHECK_LOST_SECRET])
        return "some files cannot be decrypted";
    if (meta->safety->safe_mode)
        return "repair is paused: too many data servers failed at once";
    if (meta->repair->one_copy > 0)
        return "some blocks have only one replica left";
    if (meta->repair->under > meta->repair->lost)
        return "some blocks are under-replicated";
    if (nodes->states[DFS_NODE_SUSPECT] > 0)
        return "a data server is not responding";
    if (fails[META_CHECK_NO_SERVERS] || fails[META_CHECK_FEW_SERVERS] || fails[META_CHECK_CLUSTER_FULL])
        return "files cannot be stored";
    if (fails[META_CHECK_SERVER_UNREACHABLE] || fails[META_CHECK_SERVER_READ_ERRORS] || fails[META_CHECK_SERVER_DISK] ||
        fails[META_CHECK_SERVER_HUNG])
        return "a data server is not working properly";
    if (fails[META_CHECK_ONE_HOST])
        return "some blocks are on only one host";
    return meta_nodes_reported(meta, DFS_NODE_MAINTENANCE) > 0 ? "a data server is stopped" : "well";
}

/* An unfit server counts as a failure that has already happened, in each kind of domain, until it is written off. */
static uint32_t losses_left(const struct dfs_meta *meta, uint32_t replicas)
{
    uint32_t unfit = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++)
        unfit += meta_room_fitness(&meta->nodes->rooms, (uint16_t)i) == META_UNFIT &&
                 (meta_room_rights(&meta->nodes->rooms, (uint16_t)i) & META_RIGHT_STAYS) != 0;
    return replicas > unfit ? replicas - unfit - 1 : 0;
}

/* How many failure domains every block can lose. Nothing is promised while the replicas are still being counted. */
static void add_domains(const struct dfs_meta *meta, uint64_t lost, struct dfs_m_health_done *done)
{
    const struct meta_repair *repair = meta->repair;
    const struct meta_least least = meta_repair_least(repair, meta->config.replication);

    done->hosts = repair->census.domains.hosts;
    done->zones = repair->census.domains.zones;
    done->misplaced = repair->census.misplaced;
    if (meta_is_counting_replicas(meta) || lost > 0 || repair->one_copy > 0 || least.disks == 0)
        return;
    done->host_losses = losses_left(meta, least.domains.hosts);
    done->zone_losses = losses_left(meta, least.domains.zones);
    /* A cluster on a single host can only be protected against the loss of disks. A note says so. */
    done->losses_survivable = meta_nodes_span_hosts(meta->nodes) ? done->host_losses : losses_left(meta, least.disks);
}

/* Notes: what an operator should know beside the figures. Each function writes one sentence, or returns false. --------- */

static bool note_refusals(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX])
{
    const uint32_t refusals = meta_following_refusals(meta);

    (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX,
                   "data servers that cannot join: %u; they have seen newer metadata than the metadata server has",
                   refusals);
    return refusals > 0;
}

static bool note_no_changes(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX])
{
    const char *why = meta_no_changes_now(meta);

    (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "%s", why != NULL ? why : "");
    return why != NULL;
}

/* A note and not a check, because deleting a lost file must clear LOST_BLOCKS. */
static bool note_lost_trash(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX])
{
    const uint64_t lost = meta->repair->lost - meta_lost_blocks(meta);

    (void)snprintf(
        ret_words, DFS_WORDS_BYTES_MAX,
        "some versions in the trash cannot be restored: %llu of their blocks ha%s no replica on any available "
        "data server",
        (unsigned long long)lost, lost == 1 ? "s" : "ve");
    return lost > 0 && meta->nodes->warm;
}

/* Orphans are notable if they take a twentieth of a disk, or more than is free on it. */
static bool note_orphans(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX])
{
    const struct meta_node *first = NULL;
    char label[META_LABEL_BYTES];
    uint32_t count = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta_node_at(meta, (uint16_t)i);
        const uint64_t free_bytes = node->free_bytes != DFS_ROOM_NONE ? node->free_bytes : UINT64_MAX;

        if (node->member.present && node->capacity_bytes > 0 &&
            meta_lost_bytes(node) > dfs_min(node->capacity_bytes / 20, free_bytes) && count++ == 0)
            first = node;
    }
    if (first == NULL)
        return false;
    (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX,
                   "blocks that belong to no file take up space on %s%s; see dfs lost ls. "
                   "If no files are missing, delete them with dfs lost rm",
                   meta_node_label(meta, first, label), count > 1 ? " and other data servers" : "");
    return true;
}

static bool note_plain(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX])
{
    (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX,
                   "data_transport is plain: anyone on the network can read file contents");
    return meta->config.has_clear_bulk;
}

/* No alarm yet: etcd's own compaction takes some minutes to show. */
static bool note_history(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX])
{
    (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, META_WORDS_HISTORY_REFUSED);
    return meta_history_is_in_doubt(&meta->servers->history);
}

/* A note, because the bugs are rare, and the distributions ship these releases. */
static bool note_etcd_release(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX])
{
    for (uint32_t i = 0; i < meta->servers->engine_count; i++) {
        const struct meta_engine_member *member = &meta->servers->engine[i];

        if (member->flawed_release[0] == '\0')
            continue;
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX,
                       "etcd %s on %.64s can, in rare cases, serve stale reads after a pause; "
                       "see \"Upgrade etcd\" in the manual for releases with the fix",
                       member->flawed_release, member->name);
        return true;
    }
    return false;
}

/* Planned, so no alarm: but somebody may have started it with a wrong configuration. */
static bool note_stopped(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX])
{
    const struct meta_node *stopped = NULL;
    char label[META_LABEL_BYTES];

    for (uint32_t i = 0; i < meta->nodes->count && stopped == NULL; i++)
        if (meta_node_reported_state(meta_node_at(meta, (uint16_t)i)) == DFS_NODE_MAINTENANCE)
            stopped = meta_node_at(meta, (uint16_t)i);
    if (stopped == NULL)
        return false;
    const dfs_time_ns until = meta_node_maintenance_end(stopped);
    const dfs_duration_ns left = until > meta->fair ? until - meta->fair : 0;

    (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX,
                   "%s was shut down, and its blocks will be re-replicated unless it returns within %llu s; if you "
                   "have already restarted this server, check its log",
                   meta_node_label(meta, stopped, label), (unsigned long long)(left / DFS_SECONDS));
    return true;
}

static bool note_drained(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX])
{
    char label[META_LABEL_BYTES];

    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta->nodes->by_index[i];

        if (node->state != DFS_NODE_DRAINING || node->report.blocks > 0)
            continue;
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX,
                       "%s is empty, but gets no blocks because it is drained; to use it, run dfs node undrain",
                       meta_node_label(meta, node, label));
        return true;
    }
    return false;
}

static bool note_overloaded(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX])
{
    char label[META_LABEL_BYTES];

    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        if (!meta_node_is_overloaded(meta, meta->nodes->by_index[i]))
            continue;
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX,
                       "%s is slow while it serves many reads; new blocks go to other servers if possible",
                       meta_node_label(meta, meta->nodes->by_index[i], label));
        return true;
    }
    return false;
}

static bool note_ack(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX])
{
    const bool has_no_spare = meta->nodes->count - meta->nodes->forgotten == meta->config.replication;

    (void)snprintf(
        ret_words, DFS_WORDS_BYTES_MAX,
        "writes need all %u replicas; to keep writing while a host is down, run dfs config set ack available",
        meta->config.replication);
    return meta->config.ack == DFS_ACK_ALL && meta->config.replication >= 3 && meta->repair->census.domains.hosts > 1 &&
           has_no_spare;
}

static bool note_few_hosts(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX])
{
    const uint32_t hosts = meta->repair->census.domains.hosts;

    if (hosts == 1)
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX,
                       "all data servers are on one host: replicas protect against the loss of a data server, but not "
                       "of that host; add data servers on other hosts");
    else
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX,
                       "%u hosts have data servers, so some of a block's %u replicas share a host; add data servers on "
                       "other hosts",
                       hosts, meta->config.replication);
    return meta->nodes->warm && hosts > 0 && hosts < meta->config.replication && meta->repair->census.disks > hosts;
}

static bool note_misplaced(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX])
{
    const uint64_t misplaced = meta->repair->census.misplaced;

    (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "%llu blocks have replicas that share a host or zone; %s",
                   (unsigned long long)misplaced,
                   meta->repair->queues[META_QUEUE_CROWDED].count > 0
                       ? "the replicas cannot be moved now. Possible causes: other hosts or zones are full, the "
                         "blocks need repair first, or a server is down"
                       : "the replicas are being moved");
    return misplaced > 0;
}

/* A note and not a check, because reading a file system's features requires access to its device. */
static bool note_many_replicas(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX])
{
    const struct meta_node *first = NULL;
    char label[META_LABEL_BYTES];
    uint32_t count = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++)
        if (meta_blockmap_node(meta->map, (uint16_t)i).count >= MANY_REPLICAS && count++ == 0)
            first = meta_node_at(meta, (uint16_t)i);
    if (first == NULL)
        return false;
    (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX,
                   "%s%s at least %d million replicas; ext4 holds only about 6 million outside packs, unless large_dir "
                   "is enabled (tune2fs -O large_dir DEVICE)",
                   meta_node_label(meta, first, label), count > 1 ? " and other data servers each have" : " has",
                   MANY_REPLICAS / 1000000);
    return true;
}

static bool note_joining(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX])
{
    if (meta_failover_lack(meta) == META_LACKS_JOIN)
        return false;
    for (uint32_t i = 0; meta_has_control_hosts(meta) && i < meta->hosts->record.hosts_count; i++) {
        if ((meta->hosts->at[i].flags & DFS_HOST_JOINING) == 0)
            continue;
        (void)snprintf(
            ret_words, DFS_WORDS_BYTES_MAX,
            "the control host %s has not finished joining; if dfs join was interrupted, run it there again, or cancel it with dfs host remove",
            meta->hosts->names[i]);
        return true;
    }
    return false;
}

/* A note and not a check, because a single control host is a valid choice. */
static bool note_availability(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX])
{
    (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX,
                   "no failover: the cluster has 1 of the %d control hosts that it needs to survive the loss of one; "
                   "add the others with dfs host token --control and dfs join",
                   META_CONTROL_HOSTS_WANTED);
    return meta_has_control_hosts(meta) && meta->hosts->record.hosts_count == 1 &&
           meta_failover_lack(meta) == META_LACKS_NOTHING;
}

/* An idle mount has no session, and is not seen. */
static bool note_without_acls(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX])
{
    const struct meta_old_clients *mounts = &meta->clients->without_acls;
    bool is_recent = false;

    for (uint32_t i = 0; i < mounts->count; i++)
        is_recent |= mounts->at[i].seen_at + RECENT_NS > meta->wall;
    (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX,
                   "mounts that cannot enforce ACLs were used within the last hour, and deny what only an ACL grants; "
                   "upgrade and remount those that dfs features lists");
    return is_recent && (meta->records->features & DFS_FEATURE_ACLS) != 0;
}

static bool note_no_schedule(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX])
{
    (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX,
                   "no snapshots are scheduled, and the trash expires early when a disk or quota is full; to be able "
                   "to undo ransomware, run dfs snapshot schedule / hourly --every 1h --keep 2d");
    return meta->config.trash_yields && meta->ns->snapshots.schedules.count == 0 && meta->ns->versions.count > 0;
}

static bool note_refill(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX])
{
    char label[META_SERVER_LABEL_BYTES];

    for (uint32_t i = 0; i < meta->servers->count; i++) {
        const struct meta_follower *follower = meta_stream_find(meta, &meta->servers->at[i].id);

        if (follower == NULL || follower->refilled_at == 0 || meta->now - follower->refilled_at >= REFILL_SHOWN_NS)
            continue;
        (void)snprintf(
            ret_words, DFS_WORDS_BYTES_MAX,
            "the metadata server %.100s had lost journal entries, and gets them from the leader again; unless "
            "you replaced its disk, check that disk",
            meta_server_label(&meta->servers->at[i], label));
        return true;
    }
    return false;
}

static bool (*const notes[])(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX]) = {
    /* clang-format off */
    note_no_changes,   note_refusals,     note_lost_trash,  note_orphans,       note_history,      note_stopped,
    note_ack,          note_overloaded,   note_drained,     note_few_hosts,     note_misplaced,    note_plain,
    note_joining,      note_availability, note_many_replicas, note_etcd_release,
    note_without_acls, note_no_schedule,  note_refill,      meta_packing_note,
    meta_note_conversions, meta_note_shared_disks, meta_note_classes
    /* clang-format on */
};
#define NOTES (sizeof notes / sizeof notes[0])
#define NOTES_SHOWN_MAX 16 /* the limit of HEALTH_2_DONE */

/* Checks and room ------------------------------------------------------------------------------------------ */

#define CHECKS_MAX META_CHECKS_SHOWN_MAX

struct found {
    const struct dfs_meta *meta;
    struct dfs_arena *arena;
    bool is_public;
    struct dfs_w_check *at;
    struct dfs_w_note *subjects;
    uint32_t count;
    bool fails[META_CHECK_COUNT];
    struct meta_machines machines;
    uint64_t explained;
};

static void add_check(void *ctx, enum meta_check_name check, const struct dfs_id *node, const char *subject,
                      const char *words)
{
    struct found *found = ctx;

    found->fails[check] = true;
    if (found->count == CHECKS_MAX)
        return;
    if (found->is_public)
        words = meta_check_public_words(check, words);
    found->explained |= (uint64_t)meta_host_down_explains(found->meta, &found->machines, check, node) << found->count;
    found->subjects[found->count].words = keep(found->arena, subject);
    found->at[found->count++] = (struct dfs_w_check){.name = dfs_text_of(meta_check_name(check)),
                                                     .node = node != NULL ? *node : (struct dfs_id){{0}},
                                                     .words = keep(found->arena, words),
                                                     .remedy = dfs_text_of(meta_check_remedy(found->meta, check))};
}

struct noting {
    struct dfs_arena *arena;
    bool is_public;
    struct dfs_m_health_done *done;
};

static void note_acknowledged(void *ctx, enum meta_check_name check, const struct dfs_id *node, const char *subject,
                              const char *words)
{
    const struct noting *noting = ctx;
    char note[DFS_WORDS_BYTES_MAX];

    (void)node;
    (void)subject;
    if (noting->done->notes_count == NOTES_SHOWN_MAX)
        return;
    (void)snprintf(note, sizeof note, "%s is acknowledged: %s", meta_check_name(check),
                   noting->is_public ? meta_check_public_words(check, words) : words);
    noting->done->notes[noting->done->notes_count++].words = keep(noting->arena, note);
}

static void add_room(const struct dfs_meta *meta, struct dfs_m_health_done *done)
{
    /* Of file systems, by meta_room.first. */
    bool is_counted[DFS_NODES_MAX] = {false};
    bool is_writable[DFS_NODES_MAX] = {false};
    uint64_t unwritable_capacity = 0;
    uint64_t unwritable_own = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta_node_at(meta, (uint16_t)i);

        if (node->member.present && node->free_bytes != DFS_ROOM_NONE)
            is_writable[meta->nodes->rooms.at[i].first] = true;
    }
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta_node_at(meta, (uint16_t)i);

        if (!node->member.present)
            continue;
        const uint16_t first = meta->nodes->rooms.at[i].first;
        const uint64_t own_bytes = meta_blockmap_node(meta->map, node->index).bytes + meta_lost_bytes(node);

        done->own_bytes += own_bytes;
        done->overhead_bytes += meta_node_overhead(meta, node);
        unwritable_own += is_writable[first] ? 0 : own_bytes;
        if (is_counted[first] || (is_writable[first] && node->free_bytes == DFS_ROOM_NONE))
            continue;
        is_counted[first] = true;
        done->capacity_bytes += node->capacity_bytes;
        done->free_bytes += node->free_bytes;
        unwritable_capacity += is_writable[first] ? 0 : node->capacity_bytes;
    }
    done->unwritable_bytes = unwritable_capacity > unwritable_own ? unwritable_capacity - unwritable_own : 0;
    done->rebalances = meta_rebalance_runs(meta);
    done->rebalance_bytes = done->rebalances != 0 ? meta_rebalance_look(meta) : 0;
    done->usable_bytes = meta_ack_usable_bytes(meta);
}

static void add_snapshots(const struct meta_namespace *ns, struct dfs_m_health_done *done)
{
    const struct meta_snapshot *newest = meta_snapshots_newest(&ns->snapshots);

    done->snapshots = ns->snapshots.listed;
    done->schedules = (uint32_t)ns->snapshots.schedules.count;
    done->snapshot_ms = newest != NULL ? newest->created_ms : 0;
    done->retained_bytes = meta_total_saturated(ns->retained_bytes);
}

/* The metadata servers, if several share a journal. */
static void add_metadata(const struct dfs_meta *meta, struct dfs_arena *arena, struct dfs_m_health_done *done)
{
    const struct meta_servers *servers = meta->servers;
    const uint64_t newest = meta->journal->synced;

    done->disk = meta_own_disk_report(meta);
    if (meta_lead_is_alone(meta->lead))
        return;
    done->metadata_disks = take(arena, DFS_METADATA_MAX, sizeof *done->metadata_disks);
    done->metadata_disks_count = done->metadata_roles_count = servers->count;
    done->metadata_roles = take(arena, DFS_METADATA_MAX, sizeof *done->metadata_roles);
    done->metadata = take(arena, DFS_METADATA_MAX, sizeof *done->metadata);
    done->metadata_names = take(arena, DFS_METADATA_MAX, sizeof *done->metadata_names);
    for (uint32_t i = 0; i < servers->count; i++) {
        const struct meta_server *server = &servers->at[i];
        const struct meta_r_told *told = &server->told;
        const bool is_own = dfs_id_equal(&server->id, &meta->config.node);
        const bool has_term = dfs_id_equal(&server->id, &meta->lead->term.node) && meta->lead->term.released == 0;
        const bool is_fetching = meta_server_is_fetching(meta, server);
        /* The batch numbers that a recovery has skipped are no writes. */
        const uint64_t before_own = meta_is_serving(meta) ? meta->journal->own - 1 : newest;
        const uint64_t has = is_fetching ? before_own : meta_server_newest(meta, server);
        const bool has_checkpoint = told->checkpoint != 0 && !is_fetching;

        done->fetching |= (uint32_t)is_fetching << i;
        done->metadata_roles[i].value = meta_in_sync_role(meta, &server->id);
        done->metadata_disks[i] = is_own ? done->disk : told->disk;
        done->metadata_names[i].words = dfs_text_of(server->name);
        done->metadata[i] =
            (struct dfs_w_metadata_server){.node = server->id,
                                           .addr = told->addr,
                                           .leads = meta_is_serving(meta) ? is_own : has_term && !is_own,
                                           .behind = is_own || has >= newest ? 0 : newest - has,
                                           .unsaved = !has_checkpoint             ? UINT64_MAX
                                                      : told->checkpoint > newest ? 0
                                                                                  : newest + 1 - told->checkpoint,
                                           .silent_ms = is_own ? 0 : (meta->now - server->heard_at) / DFS_MILLISECONDS,
                                           .nodes = told->nodes};
    }
    done->metadata_names_count = servers->count;
    done->metadata_count = servers->count;
    done->journal_bytes = meta_servers_room_used(meta);
    done->journal_room_bytes = meta_servers_room(meta);
    done->engine_members = servers->members;
    done->engine_present = servers->members_present;
}

void meta_health_add_control(const struct dfs_meta *meta, struct dfs_arena *arena, struct dfs_m_health_done *done)
{
    add_metadata(meta, arena, done);
    done->engine = take(arena, DFS_METADATA_MAX, sizeof *done->engine);
    done->engine_count = meta->servers->engine_count;
    for (uint32_t i = 0; i < done->engine_count; i++) {
        const struct meta_engine_member *member = &meta->servers->engine[i];

        done->engine[i] = (struct dfs_w_service){
            .name = dfs_text_of(member->name), .is_first = member->is_leader, .failure = dfs_text_of(member->failure)};
    }
    done->control_hosts = meta->hosts->at;
    done->control_hosts_count = meta_has_control_hosts(meta) ? meta->hosts->record.hosts_count : 0;
    meta_releases_add_control(meta, arena, done);
}

static struct dfs_w_service auth_server(const char *name, bool is_primary, const char *failure)
{
    return (struct dfs_w_service){.name = {name, (uint32_t)dfs_min(strlen(name), DFS_WORDS_BYTES_MAX)},
                                  .is_first = is_primary,
                                  .failure = dfs_text_of(failure)};
}

static void add_auth(const struct dfs_meta *meta, struct dfs_arena *arena, struct dfs_m_health_done *done)
{
    const struct meta_hello *hello = meta->hello;
    const char *away = meta_hello_auth_away(meta);

    done->auth = take(arena, DFS_METADATA_MAX, sizeof *done->auth);
    done->auth[done->auth_count++] = auth_server(hello->trouble.host, true, away != NULL ? away : hello->failed);
    for (uint32_t i = 0; i < meta->config.auth_others.count; i++)
        done->auth[done->auth_count++] =
            auth_server(hello->others_trouble[i].host, false,
                        hello->away[0] != '\0' ? "not responding" : hello->probe.others[i].failure);
}

/* Only dfs cluster backup connects with a metadata server's certificate. */
static enum dfs_backup_kind backup_kind(const struct meta_r_backup *backup)
{
    if (backup->sequence == 0 && dfs_id_is_zero(&backup->host)) /* early journals record no host for either kind */
        return DFS_BACKUP_UNKNOWN;
    return dfs_id_is_zero(&backup->host) ? DFS_BACKUP_METADATA : DFS_BACKUP_CLUSTER;
}

void meta_health(const struct dfs_meta *meta, struct dfs_arena *arena, bool is_public,
                 struct dfs_m_health_done *ret_done)
{
    struct dfs_w_number *states = take(arena, DFS_NODE_STATE_COUNT, sizeof *states);
    struct dfs_w_note *said = take(arena, NOTES_SHOWN_MAX, sizeof *said);
    struct found found = {.meta = meta,
                          .arena = arena,
                          .is_public = is_public,
                          .at = take(arena, CHECKS_MAX, sizeof *found.at),
                          .subjects = take(arena, CHECKS_MAX, sizeof *found.subjects)};
    char words[DFS_WORDS_BYTES_MAX];
    const uint64_t lost = meta_lost_blocks(meta);
    struct dfs_m_health_done done = {
        .is_extended = true,
        .nodes = states,
        .nodes_count = DFS_NODE_STATE_COUNT,
        .under = meta->repair->under - (meta->repair->lost - lost), /* without blocks of removed files */
        .one_copy = meta->repair->one_copy,
        .repair_running = meta->repair->running,
        .repair_bytes_per_s = meta->transfers->rate_per_s,
        .epoch = meta->epoch,
        .backup_ms = meta_backup_safe_ms(meta),
        .backup_kind = (uint8_t)backup_kind(&meta->records->backup),
        .notes = said,
        .trash = meta_trash_state(meta),
        .services = (uint32_t)meta->services->all.count,
        .acknowledged = meta->config.acknowledged_checks,
        .checked = true,
        .checks = found.at,
        .subjects = found.subjects,
        .is_counting = meta_is_counting_replicas(meta),
    };

    done.repair_queued = done.under > done.repair_running ? done.under - done.repair_running : 0;
    for (uint32_t i = 0; i < DFS_NODE_STATE_COUNT; i++)
        states[i].value = meta_nodes_reported(meta, (enum dfs_node_state)i);
    for (size_t i = 0; i < NOTES && done.notes_count < NOTES_SHOWN_MAX; i++)
        if (notes[i](meta, words))
            said[done.notes_count++].words = keep(arena, words);
    meta_checks_acknowledged(meta, note_acknowledged, &(struct noting){arena, is_public, &done});
    meta_machines_init(&found.machines, meta);
    meta_checks(meta, add_check, &found);
    meta_health_add_hosts(meta, &found.machines, arena, &done);
    meta_machines_close(&found.machines);
    done.explained = found.explained;
    add_snapshots(meta->ns, &done);
    meta_report_scrubs(meta, &done);
    done.checks_count = done.subjects_count = found.count;
    done.health = dfs_text_of(words_of(meta, lost, found.fails));
    add_room(meta, &done);
    add_domains(meta, lost, &done);
    add_auth(meta, arena, &done);
    meta_health_add_control(meta, arena, &done);
    meta_releases_add_data(meta, arena, &done);
    *ret_done = done;
}

struct meta_result meta_on_health(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_health *ask)
{
    struct dfs_m_health_done done;

    meta_health(meta, &meta->scratch, false, &done);
    (void)ask;
    /* It does not wait for the journal: a disk that takes nothing is what an operator has to hear of, and so is a shared journal that does not answer. */
    if (meta_lead_is_cut_off(meta->lead) || meta->servers->is_engine_full)
        dfs_link_send(&request->peer->link, request->id, DFS_MSG_HEALTH_DONE, &done);
    else
        meta_send(meta, request->peer, request->id, DFS_MSG_HEALTH_DONE, &done);
    return META_ANSWERED;
}
