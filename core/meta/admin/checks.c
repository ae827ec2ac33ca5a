#include "core/meta/admin/checks.h"

#include "core/meta/copies/repair.h"
#include "core/meta/copies/safety.h"
#include "core/meta/journal/journal.h"
#include "core/meta/members/fitness.h"
#include "core/meta/persist/agreement.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/own_disk.h"
#include "core/meta/persist/following.h"
#include "core/meta/persist/hosts.h"
#include "core/meta/persist/presence.h"
#include "core/meta/persist/replication.h"
#include "core/meta/persist/servers.h"
#include "core/meta/persist/settings.h"
#include "core/meta/persist/space.h"
#include "core/meta/access/hello.h"
#include "core/meta/content/put.h"
#include "core/meta/sessions/session.h"
#include "core/meta/snapshots/take.h"
#include "core/meta/tree/usage.h"
#include "core/meta/state/layouts.h"

#include <stdarg.h>
#include <stdio.h>

/* Lost blocks that one answer looks at, to leave out those of removed files. Further ones count. */
#define LOST_LOOKS_MAX 16384

#define AFFECTED_BYTES 112

/* A disk is nearly full when less than this part of it can still be used. */
#define NEARLY_FULL_PART 10

/* Of its quota. The journal alone stays below this. */
#define ETCD_NEARLY_FULL_PERCENT 75

/* A cluster has time for its first backup, and for the next ones. */
#define FIRST_BACKUP_MS (UINT64_C(24) * 3600 * 1000)
#define OLD_BACKUP_MS (7 * FIRST_BACKUP_MS)
/* A control host takes one every night. */
#define OLD_CLUSTER_BACKUP_MS (2 * FIRST_BACKUP_MS)

/* A write by an old client, or a lock request, counts as recent for this long. */
#define OLD_CLIENT_NS (600 * DFS_SECONDS)

/* A certificate's end is announced so long before. */
#define CERTIFICATE_LEFT_S (UINT64_C(30) * 24 * 3600)

static const struct {
    const char *name;
    const char *remedy;
} checks[META_CHECK_COUNT] = {
#define X(name_, remedy_) {.name = #name_, .remedy = (remedy_)},
    META_CHECK_MAP(X)
#undef X
};

#define OR_REMOVE(remedy) (remedy "; if that host is permanently lost, run dfs control remove NAME")
#define MANAGED_ETCD "dfs-control compacts and defragments etcd; check journalctl -u dfs-control on the control hosts"

/* For clusters with control hosts, whose servers and etcd members are not configured by hand. */
static const char *const control_remedies[META_CHECK_COUNT] = {
    [META_CHECK_OTHER_JOURNAL] =
        ("if those data servers joined an abandoned recovery, restart them with --accept-older-journal; otherwise "
         "put the newest metadata directory back, or restore a backup with dfs cluster restore"),
    [META_CHECK_STANDBY_GONE] = OR_REMOVE("restart dfs-meta there and check its log"),
    [META_CHECK_DUPLICATE_SERVER] =
        "stop one of the two processes; add hosts with dfs control join, not by copying one",
    [META_CHECK_JOURNAL_AWAY] =
        "start the control hosts that are down, and check the network between them; if most of them are permanently lost, run dfs control recover",
    [META_CHECK_JOURNAL_MEMBERS] =
        ("start dfs-control on that host, or check its log; if the host is lost or its etcd keeps crashing, run "
         "dfs control remove NAME. dfs stops if etcd loses its majority"),
    [META_CHECK_JOURNAL_FULL] =
        OR_REMOVE("start the metadata server that is down, so that old journal entries can be deleted"),
    [META_CHECK_ETCD_FULL] = META_REMEDY_MANAGED_ETCD_FULL,
    [META_CHECK_ETCD_NEARLY_FULL] = MANAGED_ETCD,
    [META_CHECK_ETCD_NOT_COMPACTED] = MANAGED_ETCD,
    [META_CHECK_ETCD_CERTIFICATE] = "dfs-control renews this certificate; check journalctl -u dfs-control on that host",
    [META_CHECK_FIRST_AUTH_AWAY] = OR_REMOVE("start dfs-auth there; if it is running, check its log"),
    [META_CHECK_SECOND_AUTH_AWAY] = OR_REMOVE("start dfs-auth there; if it is running, check its log"),
};

bool meta_has_control_hosts(const struct dfs_meta *meta)
{
    return meta_hosts_find(&meta->hosts->record, &meta->config.node) != NULL;
}

const char *meta_check_name(enum meta_check_name check)
{
    return checks[check].name;
}

static uint32_t servers_present(const struct meta_nodes *nodes)
{
    return nodes->count - nodes->states[DFS_NODE_EVICTED] - nodes->states[DFS_NODE_MAINTENANCE];
}

const char *meta_check_remedy(const struct dfs_meta *meta, enum meta_check_name check)
{
    if (check == META_CHECK_LOST_BLOCKS && (servers_present(meta->nodes) == 0 || meta_following_refusals(meta) > 0))
        return "do not delete the files that dfs fsck lists: their blocks may be intact on the data servers that "
               "have not joined; get those servers to join first";
    if (check == META_CHECK_OTHER_JOURNAL && meta->unconfirmed && !dfs_list_empty(&meta->following->refusals))
        return "stop this control host, and recover a more recent one, "
               "or accept the loss with dfs control recover --force";
    if (check == META_CHECK_OTHER_JOURNAL && meta->unconfirmed)
        return "start all data servers. If some are permanently lost, stop this control host, and run "
               "dfs control recover again, with --lost NAME for each";
    if ((check == META_CHECK_SERVER_GONE || check == META_CHECK_STANDBY_GONE) && meta_following_trouble(meta) != NULL)
        return "start that server. If it is permanently lost, resolve OTHER_JOURNAL first: no server can be removed "
               "while changes are blocked";
    if (check == META_CHECK_METADATA_DISK_FULL && meta->servers->count > 1)
        return "free some space on that server's disk; the leadership moves automatically as soon as a standby can "
               "write to its own disk";
    if (control_remedies[check] != NULL && meta_has_control_hosts(meta))
        return control_remedies[check];
    return checks[check].remedy;
}

const char *meta_check_public_words(enum meta_check_name check, const char *words)
{
    if (check == META_CHECK_OLD_CLIENT)
        return "mounts are using file locks, but an account writes files with an older client that ignores locks";
    if (check == META_CHECK_QUOTA_NEARLY_FULL)
        return "a directory or an account has used most or all of its quota";
    return words;
}

struct saying {
    const struct dfs_meta *meta;
    meta_check_say say;
    void *ctx;
    uint32_t *labels; /* of data servers so far */
};

__attribute__((format(printf, 4, 5))) static void say(const struct saying *saying, enum meta_check_name check,
                                                      const struct meta_node *node, const char *format, ...)
{
    char words[DFS_WORDS_BYTES_MAX];
    size_t count = 0;
    va_list arguments;

    /* A label takes a pass over all servers. Later problems are only counted. */
    if (node != NULL && (*saying->labels)++ < META_CHECKS_SHOWN_MAX) {
        char label[META_LABEL_BYTES];

        count = (size_t)snprintf(words, sizeof words, "%s: ", meta_node_label(saying->meta, node, label));
    }
    va_start(arguments, format);
    (void)vsnprintf(words + count, sizeof words - count, format, arguments);
    va_end(arguments);
    saying->say(saying->ctx, check, node == NULL ? NULL : &node->id, words);
}

/* Blocks --------------------------------------------------------------------------------------------------- */

uint64_t meta_lost_blocks(const struct dfs_meta *meta)
{
    const struct meta_repair *repair = meta->repair;
    meta_block_no number = repair->queues[META_QUEUE_LOST].first;
    uint64_t removed = 0;

    for (uint32_t left = LOST_LOOKS_MAX; number != 0 && left > 0; left--) {
        const struct meta_block *block = meta_blockmap_block(meta->map, number);
        const struct meta_version *version = dfs_container_of_const(block->file, struct meta_version, file);

        /* A newer version of the file may share the block. */
        removed += (version->trash != 0 || (version->file.flags & META_FILE_EXPIRING) != 0) &&
                   meta_layouts_holders(meta->layouts, number) == 0 &&
                   !meta_rows_pin(&meta->ns->rows, &version->file.id);
        number = ((const struct meta_queued *)meta_pool_at(&repair->queued, block->queued))->next;
    }
    return repair->lost > removed ? repair->lost - removed : 0;
}

static void check_blocks(const struct saying *saying)
{
    const struct meta_repair *repair = saying->meta->repair;
    const uint64_t lost = meta_lost_blocks(saying->meta);
    const uint32_t unplaced = repair->queues[META_QUEUE_UNPLACED].count;

    if (!saying->meta->nodes->warm)
        return;
    if (lost > 0)
        say(saying, META_CHECK_LOST_BLOCKS, NULL, "%llu blocks have no replica on any available data server",
            (unsigned long long)lost);
    if (saying->meta->map->closed_count > 0)
        say(saying, META_CHECK_REJECTED_REPLICAS, NULL,
            "clients could not decrypt %llu replicas, which were corrupted or tampered with",
            (unsigned long long)saying->meta->map->closed_count);
    if (repair->one_copy > 0)
        say(saying, META_CHECK_ONE_COPY, NULL, "%llu blocks have only one replica left",
            (unsigned long long)repair->one_copy);
    if (unplaced > 0)
        say(saying, META_CHECK_FEW_COPIES, NULL,
            "%u blocks are under-replicated, and no other data server can accept a replica", unplaced);
}

/* Writes the subject of a sentence, and its "is" or "are". false: nothing is affected. */
static bool describe(struct meta_affected affected, char ret_words[AFFECTED_BYTES])
{
    const unsigned long long files = affected.files;
    const unsigned long long old = affected.old_versions;
    int count = 0;

    if (files > 0)
        count =
            snprintf(ret_words, AFFECTED_BYTES, "%llu file%s %s", files, files == 1 ? "" : "s", old > 0 ? "and " : "");
    if (old > 0)
        count += snprintf(ret_words + count, AFFECTED_BYTES - (size_t)count,
                          "%llu version%s in snapshots or the trash ", old, old == 1 ? "" : "s");
    (void)snprintf(ret_words + count, AFFECTED_BYTES - (size_t)count, "%s", files + old == 1 ? "is" : "are");
    return files + old > 0;
}

static void check_files(const struct saying *saying)
{
    char affected[AFFECTED_BYTES];

    if (describe(meta_unreadable_files(saying->meta), affected))
        say(saying, META_CHECK_LOST_SECRET, NULL, "%s encrypted with a data secret that was declared lost", affected);
    if (describe(meta_low_files(saying->meta), affected))
        say(saying, META_CHECK_LOW_REPLICATION, NULL, "%s stored with fewer than the cluster's %u replicas", affected,
            saying->meta->config.replication);
}

/* Data servers --------------------------------------------------------------------------------------------- */

static void check_disk(const struct saying *saying, const struct meta_node *node)
{
    const struct meta_room *room = &saying->meta->nodes->rooms.at[node->index];

    if (node->store_away)
        say(saying, META_CHECK_SERVER_DISK, node, "the data server is running, but its disk is missing or unreadable");
    else if (node->free_bytes == DFS_ROOM_NONE)
        say(saying, META_CHECK_SERVER_DISK, node, "the data server's disk rejects writes, and may be failing");
    else if (node->evidence.disk.inodes == DFS_INODES_NONE)
        say(saying, META_CHECK_SERVER_FULL, node, "the server's disk has no free inodes; each replica needs one");
    else if (node->free_bytes == DFS_ROOM_FULL || room->free_bytes == 0)
        say(saying, META_CHECK_SERVER_FULL, node, "the server's disk is full");
    else if (room->free_bytes < node->capacity_bytes / NEARLY_FULL_PART)
        say(saying, META_CHECK_SERVER_NEARLY_FULL, node, "the server's disk is nearly full");
    else if (node->evidence.disk.inodes == DFS_INODES_FEW)
        say(saying, META_CHECK_SERVER_NEARLY_FULL, node,
            "the server's disk has few free inodes; each replica needs one");
}

/* The peers at the other end of a server's broken links in one direction. */
struct broken {
    uint32_t count;
    const struct meta_node *first;
    const char *cause;
};

static struct broken broken_links(const struct dfs_meta *meta, const struct meta_node *node, bool is_inbound)
{
    struct broken broken = {.cause = ""};

    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *peer = meta->nodes->by_index[i];
        const struct meta_link *link = meta_link_broken(meta->nodes, is_inbound ? peer->index : node->index,
                                                        is_inbound ? node->index : peer->index);

        if (link == NULL || !peer->member.present || broken.count++ > 0)
            continue;
        broken.first = peer;
        broken.cause = link->cause == DFS_TIMEOUT ? "no response" : "the connection fails";
    }
    return broken;
}

static void check_links(const struct saying *saying, const struct meta_node *node)
{
    const struct broken in = broken_links(saying->meta, node, true);
    const struct broken out = broken_links(saying->meta, node, false);
    const bool is_inbound = in.count >= out.count;
    const struct broken *broken = is_inbound ? &in : &out;
    char label[META_LABEL_BYTES];
    char addr[DFS_HOST_TEXT_BYTES];
    char more[32] = "";

    if (broken->count == 0) /* the blame ends with the next heartbeat */
        return;
    if (broken->count > 1)
        (void)snprintf(more, sizeof more, " and %u more", broken->count - 1);
    (void)meta_node_label(saying->meta, broken->first, label);
    if (is_inbound)
        say(saying, META_CHECK_SERVER_UNREACHABLE, node,
            "the server sends heartbeats, but data server %s%s cannot reach it at %s (%s)", label, more,
            dfs_addr_text(&node->addr, addr), broken->cause);
    else
        say(saying, META_CHECK_SERVER_UNREACHABLE, node,
            "the server sends heartbeats, but cannot reach data server %s at %s%s (%s)", label,
            dfs_addr_text(&broken->first->addr, addr), more, broken->cause);
}

static void check_fitness(const struct saying *saying, const struct meta_node *node)
{
    const enum meta_slowness slowness = meta_node_slowness(saying->meta, node);

    if (meta_node_is_unreachable(node))
        check_links(saying, node);
    if (meta_node_fails_reads(node))
        say(saying, META_CHECK_SERVER_READ_ERRORS, node, "the server's disk fails to read many replicas");
    if (meta_node_hangs(node))
        say(saying, META_CHECK_SERVER_HUNG, node, "the server's disk takes over %u s for an operation",
            node->evidence.disk.sync_ms / 1000);
    else if (slowness == META_SLOW_DISK)
        say(saying, META_CHECK_SERVER_SLOW, node,
            "the server's disk takes over %u ms to sync, much longer than the others", node->evidence.disk.sync_ms);
    else if (slowness == META_SLOW_WRITES && (node->lateness.stores.lasts || node->lateness.sends.lasts))
        say(saying, META_CHECK_SERVER_SLOW, node,
            "this server stores or acknowledges new blocks much more slowly than the others");
    else if (slowness == META_SLOW_ANSWERS)
        say(saying, META_CHECK_SERVER_SLOW, node, "this server takes %llu ms to respond, much longer than the others",
            (unsigned long long)(meta_node_answer(saying->meta, node) / DFS_MILLISECONDS));
}

/* Of `node`, or of the server that `whose` names. */
static void check_certificate(const struct saying *saying, const struct meta_node *node, const char *whose,
                              uint64_t end_s)
{
    const uint64_t wall_s = saying->meta->wall / DFS_SECONDS;

    if (end_s == 0 || end_s > wall_s + CERTIFICATE_LEFT_S)
        return;
    if (end_s <= wall_s)
        say(saying, META_CHECK_CERTIFICATE_ENDS, node,
            "%sthis server cannot reconnect because its certificate has expired", whose);
    else
        say(saying, META_CHECK_CERTIFICATE_ENDS, node, "%sits certificate expires in %llu days", whose,
            (unsigned long long)((end_s - wall_s) / (24 * 3600)));
}

static void check_server(const struct saying *saying, const struct meta_node *node)
{
    const struct dfs_meta *meta = saying->meta;

    /* It joins again and again, so its state changes all the time. A host that died after a lost heartbeat looks the
     * same at first, but then stays silent. */
    if (node->udp_blocked && !node->forgotten && node->control.peer != NULL &&
        meta->fair - node->control.peer->heard_at < 2 * meta->config.heartbeat_interval_ns * DFS_REJOIN_INTERVALS_MAX) {
        say(saying, META_CHECK_UDP_BLOCKED, node, "the server is connected, but its UDP heartbeats do not arrive");
        return;
    }
    if (node->state == DFS_NODE_EVICTED) {
        /* One that was drained is not missed, and one that has not come since the start is still waited for. */
        if (!node->forgotten && !node->member.draining && node->gone_ms != 0 && !node->expected)
            say(saying, META_CHECK_SERVER_GONE, node, "%s", node->gone);
        return;
    }
    if (node->state == DFS_NODE_MAINTENANCE || node->member.leaving)
        return;
    if (node->state == DFS_NODE_SUSPECT)
        say(saying, META_CHECK_SERVER_SILENT, node,
            node->control.peer == NULL ? "the server's connection was lost" : "the server missed its last heartbeat");
    check_fitness(saying, node);
    check_disk(saying, node);
    check_certificate(saying, node, "", node->control.certificate_s);
}

/* The cluster ---------------------------------------------------------------------------------------------- */

static void check_room(const struct saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    const struct meta_nodes *nodes = meta->nodes;
    const uint32_t needed = meta_copies_needed((uint8_t)meta->config.ack, meta->config.replication);
    uint64_t capacity_bytes = 0;
    uint64_t room_bytes = 0;
    uint32_t with_room = 0;
    uint32_t writable = 0;
    uint32_t reachable = 0;

    for (uint16_t i = 0; i < nodes->count; i++) {
        if ((meta_room_rights(&nodes->rooms, i) & META_RIGHT_TARGET) == 0)
            continue;
        writable += nodes->by_index[i]->free_bytes != DFS_ROOM_NONE;
        capacity_bytes += nodes->by_index[i]->capacity_bytes;
        room_bytes += nodes->rooms.at[i].free_bytes;
        with_room += meta_room_fits(&nodes->rooms, i, meta->config.block_min_bytes);
        reachable += meta_room_fits(&nodes->rooms, i, meta->config.block_min_bytes) && !meta_links_exclude(nodes, i);
    }
    if (servers_present(nodes) == 0)
        say(saying, META_CHECK_NO_SERVERS, NULL, "no data servers are connected: nothing can be read or stored");
    else if (meta_nodes_placeable(meta) < needed && nodes->warm)
        say(saying, META_CHECK_FEW_SERVERS, NULL,
            "files cannot be stored: %u data servers accept blocks, but %u are required", meta_nodes_placeable(meta),
            needed);
    else if (writable < needed && nodes->warm)
        say(saying, META_CHECK_FEW_SERVERS, NULL,
            "files cannot be stored: %u data servers have a writable disk, but %u are required", writable, needed);
    else if (with_room < needed && nodes->warm)
        say(saying, META_CHECK_CLUSTER_FULL, NULL,
            "files cannot be stored: %u data servers have free space, but %u are required", with_room, needed);
    else if (reachable < needed && needed > 1 && nodes->warm) /* a single replica is not forwarded */
        say(saying, META_CHECK_FEW_SERVERS, NULL,
            "files cannot be stored: %u data servers have free space and are reachable, but %u are required", reachable,
            needed);
    else if (room_bytes < capacity_bytes / NEARLY_FULL_PART)
        say(saying, META_CHECK_CLUSTER_NEARLY_FULL, NULL, "the cluster's disks are nearly full");
}

static void check_metadata_disk(const struct saying *saying, const char *label, struct dfs_w_disk disk, bool leads)
{
    if (disk.state == DFS_DISK_STATE_FULL && leads)
        say(saying, META_CHECK_METADATA_DISK_FULL, NULL, "the metadata server %s: " META_WORDS_DISK_FULL, label);
    else if (meta_disk_is_unfit(disk.state))
        say(saying, disk.state == DFS_DISK_STATE_FULL ? META_CHECK_STANDBY_DISK_FULL : META_CHECK_METADATA_DISK_FAILING,
            NULL, "the metadata server %s: its disk %s", label, meta_disk_trouble(disk.state));
    else if (disk.state == DFS_DISK_STATE_NEARLY_FULL)
        say(saying, META_CHECK_METADATA_DISK_NEARLY_FULL, NULL,
            "the metadata server %s: its disk is nearly full, with %llu MB free", label,
            (unsigned long long)(disk.free_bytes / 1000000));
}

static void check_host(const struct saying *saying, const char *label, const struct dfs_meta_host *host)
{
    const struct meta_servers *servers = saying->meta->servers;
    char addr[DFS_HOST_TEXT_BYTES];

    if (host->missing_key != DFS_MISSING_NO_KEY)
        say(saying, META_CHECK_KEY_MISSING, NULL, "on the host of the metadata server %s, %s", label,
            host->missing_key == DFS_MISSING_CA_KEY ? "the CA's key is missing, so joins, renewals and backups fail"
            : host->missing_key == DFS_MISSING_AUTH_KEY
                ? "the key or certificate of dfs-auth is missing, so it cannot start again"
                : "the key or certificate of dfs-meta is missing, so it cannot start again");
    if (host->unreached_member.port != 0 && servers->members_present == servers->members &&
        saying->meta->now >= servers->members_settle_at)
        say(saying, META_CHECK_ETCD_PEER_UNREACHABLE, NULL,
            "the host of the metadata server %s cannot reach the etcd member at %s, although that is running", label,
            dfs_addr_text(&host->unreached_member, addr));
}

static void check_own_host(const struct saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    const struct meta_server *reported = meta_servers_find(meta->servers, &meta->config.node);
    const struct dfs_w_host *host = meta_hosts_find(&meta->hosts->record, &meta->config.node);
    const struct dfs_text name = host != NULL ? host->name : dfs_text_of(meta->config.name);
    const struct meta_server unnamed = {.told.addr = meta->config.addr};
    char label[META_SERVER_LABEL_BYTES];

    /* A single server may listen on all addresses, so its name says more. */
    if (reported == NULL && name.count > 0)
        (void)snprintf(label, sizeof label, "%.*s", (int)name.count, name.at);
    else
        (void)meta_server_label(reported != NULL ? reported : &unnamed, label);
    check_metadata_disk(saying, label, meta_own_disk_report(meta), true);
    check_host(saying, label, &meta->config.host);
}

static void report_unconfirmed(const struct saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    char names[DFS_WORDS_BYTES_MAX / 2] = "";
    char more[24] = "";
    uint32_t unnamed = 0;

    for (uint32_t i = 0; i < meta->nodes->count && dfs_list_empty(&meta->following->refusals); i++) {
        const size_t at = strlen(names);
        char label[META_LABEL_BYTES];

        if (!meta_following_awaits(meta, meta->nodes->by_index[i]))
            continue;
        if (at + strlen(meta_node_label(meta, meta->nodes->by_index[i], label)) + sizeof "; missing: " > sizeof names)
            (void)snprintf(more, sizeof more, " and %u more", ++unnamed);
        else
            (void)snprintf(names + at, sizeof names - at, "%s%s", at == 0 ? "; missing: " : ", ", label);
    }
    say(saying, META_CHECK_OTHER_JOURNAL, NULL, "%s%s%s", meta_following_trouble(meta), names, more);
}

static void check_metadata(const struct saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    const uint32_t refusals = meta_following_refusals(meta);

    if (meta->presence->lost)
        say(saying, META_CHECK_METADATA_FILES_GONE, NULL, "%s", META_WORDS_FILES_REMOVED);
    check_own_host(saying);
    if (meta->unconfirmed)
        report_unconfirmed(saying);
    else if (refusals > 0)
        say(saying, META_CHECK_OTHER_JOURNAL, NULL,
            "%u data servers cannot join: they have seen newer metadata than the metadata server has%s", refusals,
            meta_following_trouble(meta) != NULL ? "; changes and deletions are blocked" : "");
    if (!meta->nodes->warm)
        say(saying, META_CHECK_STARTING, NULL,
            "the metadata server has just started and is waiting for %u data servers to rejoin", meta->nodes->expected);
    if (meta->safety->safe_mode)
        say(saying, META_CHECK_SAFE_MODE, NULL,
            "many data servers %s: only blocks with a single replica are repaired, and nothing is deleted",
            meta->safety->awaits_late ? "have not joined since the metadata server started" : "failed at once");
}

static void check_etcd_certificate(const struct saying *saying, const struct meta_server *server, uint64_t end_s)
{
    const uint64_t wall_s = saying->meta->wall / DFS_SECONDS;
    char text[META_SERVER_LABEL_BYTES];

    if (end_s == 0 || end_s > wall_s + CERTIFICATE_LEFT_S)
        return;
    if (end_s <= wall_s)
        say(saying, META_CHECK_ETCD_CERTIFICATE, NULL,
            "the metadata server %s cannot reconnect to etcd because its etcd client certificate has expired",
            meta_server_label(server, text));
    else
        say(saying, META_CHECK_ETCD_CERTIFICATE, NULL,
            "the metadata server %s: its etcd client certificate expires in %llu days", meta_server_label(server, text),
            (unsigned long long)((end_s - wall_s) / (24 * 3600)));
}

static void check_clock(const struct saying *saying, const char *whose, long long skew_s)
{
    if (skew_s != 0)
        say(saying, META_CHECK_CLOCKS_DIFFER, NULL, "%sits clock is %lld s %s that of the metadata leader", whose,
            skew_s > 0 ? skew_s : -skew_s, skew_s > 0 ? "ahead of" : "behind");
}

static void check_running_standby(const struct saying *saying, const struct meta_server *server, const char *label)
{
    const struct dfs_meta *meta = saying->meta;
    const struct dfs_w_host *host = meta_hosts_find(&meta->hosts->record, &server->id);
    const struct meta_node *stranded = meta_standby_strands(meta, server);
    char whose[META_SERVER_LABEL_BYTES + 32];
    char name[META_LABEL_BYTES];

    (void)snprintf(whose, sizeof whose, "the metadata server %s: ", label);
    if (meta_standby_misses_datagrams(&meta->servers->probes, server))
        say(saying, META_CHECK_STANDBY_UNREACHABLE, NULL,
            "%sit is running, but its UDP port does not respond, so it could not receive heartbeats", whose);
    else if (meta_standby_is_unreachable(&meta->servers->probes, server))
        say(saying, META_CHECK_STANDBY_UNREACHABLE, NULL, "%sit is running, but the leader cannot connect to it",
            whose);
    else if (stranded != NULL)
        say(saying, META_CHECK_STANDBY_UNREACHABLE, NULL, "%sit is running, but data server %s cannot connect to it",
            whose, meta_node_label(meta, stranded, name));
    check_host(saying, label, &(struct dfs_meta_host){server->told.missing_key, server->told.unreached_member});
    if (host == NULL || meta_auth_primary_skew_s(&meta->hello->primary, &host->auth) == 0) /* once for each host */
        check_clock(saying, whose, meta_server_skew_s(server));
}

static void check_standby(const struct saying *saying, const struct meta_server *server)
{
    const struct dfs_meta *meta = saying->meta;
    char text[META_SERVER_LABEL_BYTES];
    char names[META_AGREEMENT_NAMES_BYTES];
    /* Its report may be older than a recent change. */
    const bool is_settled =
        meta->settings->changed_at == 0 || (server->heard_at > meta->settings->changed_at + META_SERVER_SILENCE_NS);

    (void)meta_server_label(server, text);
    if (!meta_server_is_heard(meta, server) && !meta->servers->is_engine_full) /* nobody can write to a full one */
        say(saying, META_CHECK_STANDBY_GONE, NULL, "the metadata server %s is not responding", text);
    if (meta_server_is_heard(meta, server))
        check_running_standby(saying, server, text);
    /* A server may be down because of what it reported last. */
    if (meta_server_is_heard(meta, server) || meta_disk_is_unfit(server->told.disk.state))
        check_metadata_disk(saying, text, server->told.disk, false);
    if (is_settled && meta_agreement_differs(&meta->config, server->told.settings, names))
        say(saying, META_CHECK_SETTINGS_DIFFER, NULL,
            "the metadata server %s has different settings than the leader: %s", text, names);
    check_etcd_certificate(saying, server, server->told.certificate_s);
}

static void report_absent_members(const struct saying *saying)
{
    const struct meta_servers *servers = saying->meta->servers;
    char names[DFS_WORDS_BYTES_MAX / 3] = "";
    size_t count = 0;

    for (uint32_t i = 0; i < servers->engine_count && count < sizeof names; i++)
        if (servers->engine[i].failure[0] != '\0')
            count += (size_t)snprintf(names + count, sizeof names - count, "%s%.64s",
                                      count == 0 ? ", but not " : " or ", servers->engine[i].name);
    say(saying, META_CHECK_JOURNAL_MEMBERS, NULL, "%u of %u etcd members are responding%s; %s",
        servers->members_present, servers->members, names, servers->absent_words);
}

static void check_etcd(const struct saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    const struct meta_servers *servers = meta->servers;
    const struct meta_server *own = meta_servers_find(servers, &meta->config.node);
    const struct meta_server unreported = {.told.addr = meta->config.addr};
    const dfs_duration_ns refused_ns = meta_history_refused_for(&servers->history, meta->now);

    if (meta_lead_is_cut_off(meta->lead))
        say(saying, META_CHECK_JOURNAL_AWAY, NULL,
            "the shared journal is unavailable: changes are blocked, and this status may be out of date");
    else if (servers->members_present < servers->members)
        report_absent_members(saying);
    if (servers->is_engine_full || meta->journal->shared.is_full)
        say(saying, META_CHECK_ETCD_FULL, NULL, META_WORDS_ETCD_FULL ": changes are blocked, and reads may stall");
    else if (servers->quota_bytes != 0 &&
             servers->engine_bytes >= servers->quota_bytes / 100 * ETCD_NEARLY_FULL_PERCENT)
        say(saying, META_CHECK_ETCD_NEARLY_FULL, NULL, "the etcd database uses %.1f MB of its %.1f MB quota",
            (double)servers->engine_bytes / 1e6, (double)servers->quota_bytes / 1e6);
    if (refused_ns >= META_HISTORY_OVERDUE_NS)
        say(saying, META_CHECK_ETCD_NOT_COMPACTED, NULL,
            "etcd has not compacted its history for %llu hours, and dfs is not permitted to do so; the etcd database "
            "will fill up",
            (unsigned long long)(refused_ns / (3600 * DFS_SECONDS)));
    check_etcd_certificate(saying, own != NULL ? own : &unreported, servers->certificate_s);
}

/* A report from before a recovery is far behind this leader's first batch. */
static void check_lost_data(const struct saying *saying, const struct meta_server *server)
{
    char label[META_SERVER_LABEL_BYTES];

    if (server->told.ahead != 0 && server->told.applied >= saying->meta->journal->own &&
        meta_server_is_heard(saying->meta, server))
        say(saying, META_CHECK_ETCD_LOST_DATA, NULL, "etcd has lost changes that the metadata server %s has",
            meta_server_label(server, label));
}

static void check_twin(const struct saying *saying, const struct meta_server *server)
{
    char label[META_SERVER_LABEL_BYTES];
    char twin[DFS_HOST_TEXT_BYTES];

    if (server->told.twin.port != 0 && meta_server_is_heard(saying->meta, server))
        say(saying, META_CHECK_DUPLICATE_SERVER, NULL, "the metadata server %s has the same identity as the one at %s",
            meta_server_label(server, label), dfs_addr_text(&server->told.twin, twin));
}

/* The metadata servers, and the journal that they share. */
static void check_shared(const struct saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    const struct meta_servers *servers = meta->servers;
    const uint64_t used = meta_servers_room_used(meta);

    if (meta_lead_is_alone(meta->lead))
        return;
    for (uint32_t i = 0; i < servers->count; i++) {
        if (!dfs_id_equal(&servers->at[i].id, &meta->config.node))
            check_standby(saying, &servers->at[i]);
        check_lost_data(saying, &servers->at[i]);
        check_twin(saying, &servers->at[i]);
    }
    check_etcd(saying);
    if (used >= meta_servers_room(meta) / 2)
        say(saying, META_CHECK_JOURNAL_FULL, NULL, "the shared journal uses %llu of %llu MB",
            (unsigned long long)(used / 1000000), (unsigned long long)(meta_servers_room(meta) / 1000000));
}

static void check_other_auth(const struct saying *saying, uint32_t index, bool is_probed)
{
    const struct meta_hello *hello = saying->meta->hello;
    const struct meta_auth_other *other = &hello->probe.others[index];
    const char *defect =
        meta_auth_primary_defect(saying->meta, &hello->primary, &saying->meta->config.auth_others.at[index].addr);
    char whose[DFS_HOST_TEXT_BYTES + 16];

    (void)snprintf(whose, sizeof whose, "auth server %s: ", hello->others_trouble[index].host);
    if (defect != NULL)
        say(saying, META_CHECK_SECOND_AUTH_AWAY, NULL, "%s%s; this secondary cannot take over if the primary fails",
            whose, defect);
    else if (is_probed && other->failure[0] != '\0')
        say(saying, META_CHECK_SECOND_AUTH_AWAY, NULL, "%s%s; this secondary cannot serve logins if the primary fails",
            whose, other->failure);
    check_certificate(saying, NULL, whose, other->certificate_s);
    check_clock(saying, whose,
                meta_auth_primary_skew_s(&hello->primary, &saying->meta->config.auth_others.at[index].addr));
}

/* `reason`: why the primary does not work. */
static void check_primary_auth(const struct saying *saying, const char *reason)
{
    const struct dfs_meta *meta = saying->meta;
    const char *outlook = meta_auth_primary_outlook(meta, &meta->hello->primary);
    const dfs_time_ns until = meta->hello->logins_until;
    const unsigned long long minutes = until > meta->now ? (until - meta->now) / (60 * DFS_SECONDS) : 0;
    char deadline[80] = "";

    if (until != 0)
        (void)snprintf(deadline, sizeof deadline, "; logins stop in %llu h %llu min (follow_limit)", minutes / 60,
                       minutes % 60);
    say(saying, META_CHECK_FIRST_AUTH_AWAY, NULL, "primary auth server %s: %s%s%s%s", meta->hello->trouble.host, reason,
        deadline, outlook != NULL ? "; " : "", outlook != NULL ? outlook : "");
}

static void check_auth(const struct saying *saying)
{
    const char *host = saying->meta->hello->trouble.host;
    const char *why = meta_hello_auth_away(saying->meta);
    const char *first = meta_hello_first_auth_away(saying->meta);
    const char *defect =
        meta_auth_primary_defect(saying->meta, &saying->meta->hello->primary, &saying->meta->config.auth);
    const bool is_unreachable = meta_auth_primary_is_unreachable(saying->meta, &saying->meta->hello->primary);
    char whose[DFS_HOST_TEXT_BYTES + 16] = "auth server: ";

    if (saying->meta->config.auth_others.count > 0 || meta_has_control_hosts(saying->meta))
        (void)snprintf(whose, sizeof whose, "auth server %s: ", host);
    if (why != NULL)
        say(saying, META_CHECK_AUTH_AWAY, NULL, "logins are unavailable: auth server %s: %s", host, why);
    else if (first != NULL || defect != NULL)
        check_primary_auth(saying, defect != NULL ? defect : first);
    else if (meta_auth_primary_is_overdue(saying->meta, &saying->meta->hello->primary))
        check_primary_auth(saying, "it cannot accept changes");
    else if (is_unreachable)
        say(saying, META_CHECK_FIRST_AUTH_UNREACHABLE, NULL, "%sthe primary is running, but no secondary can reach it",
            whose);
    check_certificate(saying, NULL, whose, saying->meta->hello->certificate_s);
    check_clock(saying, whose, meta_auth_primary_skew_s(&saying->meta->hello->primary, &saying->meta->config.auth));
    for (uint32_t i = 0; i < saying->meta->config.auth_others.count && !is_unreachable; i++)
        check_other_auth(saying, i, why == NULL && first == NULL);
}

static void check_backup(const struct saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    const uint64_t wall_ms = meta->wall / DFS_MILLISECONDS;
    const uint64_t backup_ms = meta->records->backup.wall_ms;
    const uint64_t old_ms = dfs_id_is_zero(&meta->records->backup.host) ? OLD_BACKUP_MS : OLD_CLUSTER_BACKUP_MS;

    if (meta->ns->versions.count == 0)
        return;
    if (backup_ms == 0 && meta_served_ms(meta) >= FIRST_BACKUP_MS)
        say(saying, META_CHECK_NO_BACKUP, NULL,
            "the metadata has not been backed up since the cluster was created or restored: if the metadata disk "
            "fails, all files stored since then will be lost");
    else if (meta_hosts_revokes(meta->hosts, &meta->records->backup.host))
        say(saying, META_CHECK_BACKUP_HOST_GONE, NULL,
            "the last backup was taken on a control host that has been removed, and may be lost with it");
    else if (backup_ms != 0 && wall_ms > backup_ms + old_ms)
        say(saying, META_CHECK_OLD_BACKUP, NULL, "the last recorded metadata backup is %llu days old",
            (unsigned long long)((wall_ms - backup_ms) / FIRST_BACKUP_MS));
}

/* Only while others rely on locks, so that an upgrade alone raises no alarm. */
static void check_clients(const struct saying *saying)
{
    const struct meta_clients *clients = saying->meta->clients;

    if (clients->old_mount_at != 0 && saying->meta->now - clients->old_mount_at < OLD_CLIENT_NS &&
        clients->locked_at != 0 && saying->meta->now - clients->locked_at < OLD_CLIENT_NS)
        say(saying, META_CHECK_OLD_CLIENT, NULL,
            "mounts are using file locks, but account %s writes files with an older client that ignores locks",
            clients->old_mount_user);
}

/* The text names a directory or an account, so it is only for administrators. */
static void check_quotas(const struct saying *saying)
{
    const struct meta_quota_census census = meta_quota_census(saying->meta);

    if (census.nearly_full == 1)
        say(saying, META_CHECK_QUOTA_NEARLY_FULL, NULL, "a quota is %u%% full: %s", census.percent, census.fullest);
    else if (census.nearly_full > 1)
        say(saying, META_CHECK_QUOTA_NEARLY_FULL, NULL, "%u quotas are at least %d%% full (see dfs quota list): %s",
            census.nearly_full, META_QUOTA_NEARLY_FULL_PERCENT, census.fullest);
}

static void check_snapshots(const struct saying *saying)
{
    const struct meta_snapshots *snapshots = &saying->meta->ns->snapshots;
    const char *limit = meta_snapshots_full(saying->meta);
    const char *failure = NULL;
    uint32_t failed = 0;

    for (const struct meta_schedule *at = meta_schedules_after(snapshots, 0, ""); at != NULL;
         at = meta_schedules_after(snapshots, at->folder, at->name)) {
        failed += at->failure != NULL;
        failure = at->failure != NULL ? at->failure : failure;
    }
    if (failure != NULL)
        say(saying, META_CHECK_SCHEDULE_FAILED, NULL,
            "%u of %zu schedules made no snapshot (see dfs snapshot list): %s", failed, snapshots->schedules.count,
            failure);
    if (limit != NULL)
        say(saying, META_CHECK_SNAPSHOT_LIMIT, NULL, "%s", limit);
}

void meta_checks(const struct dfs_meta *meta, meta_check_say say_one, void *ctx)
{
    uint32_t labels = 0;
    const struct saying saying = {.meta = meta, .say = say_one, .ctx = ctx, .labels = &labels};

    if (!meta_is_serving(meta))
        return;
    check_metadata(&saying);
    check_blocks(&saying);
    check_room(&saying);
    check_shared(&saying);
    check_auth(&saying);
    check_clients(&saying);
    check_quotas(&saying);
    check_snapshots(&saying);
    check_files(&saying);
    /* After those: an answer has room for a limited number of checks. */
    for (uint32_t i = 0; i < meta->nodes->count; i++)
        check_server(&saying, meta->nodes->by_index[meta->nodes->by_id[i]]);
    check_backup(&saying);
}
