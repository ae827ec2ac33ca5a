/* status.h - what operators can ask about the cluster. See core/wire/schema.h. */
#ifndef DFS_CORE_WIRE_SCHEMA_STATUS_H
#define DFS_CORE_WIRE_SCHEMA_STATUS_H

#include "core/wire/schema/parts.h"

/* clang-format off */

#define DFS_FIELDS_M_HEALTH(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U8(NUM, S, reserved)

/* nodes: how many data servers are in each state, in the order of DFS_NODE_STATE_MAP */
#define DFS_FIELDS_M_HEALTH_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, health, DFS_WORDS_BYTES_MAX) \
    LIST(S, nodes, number, DFS_NODE_STATE_COUNT) \
    DFS_U64(NUM, S, under) DFS_U64(NUM, S, one_copy) DFS_U32(NUM, S, losses_survivable) DFS_U64(NUM, S, repair_queued) \
    DFS_U64(NUM, S, repair_running) DFS_U64(NUM, S, repair_bytes_per_s) DFS_U64(NUM, S, scrub_oldest_ms) \
    DFS_U64(NUM, S, epoch)

/* As HEALTH, with notes for an operator. backup_ms: wall time of the newest finished backup; 0: none. checked:
 * metadata is new enough to fill what follows. checks: what is wrong; none: all is well. Of the disks of all
 * members: capacity_bytes, own_bytes of blocks, free_bytes; usable_bytes: how much can still be stored, with the
 * copies that are wanted.
 * rebalances: blocks are being moved, rebalance_bytes: so many are left. metadata: all servers, if several share a
 * journal. That has journal_bytes of journal_room_bytes, and engine_members, of which engine_present answer; 0: not
 * known.
 * hosts, zones: how many have data servers that keep replicas; 0: none, or not known. host_losses, zone_losses: how
 * many of them every block survives. misplaced: blocks that could be spread over more of them.
 * release: of the sender (core/wire/release.h). metadata_releases, auth_releases: one for each of `metadata` and
 * `auth`.
 * data_releases: counts the data servers that are not evicted. disk: the sender's. metadata_disks: one for each of
 * `metadata`.
 * unwritable_bytes: the part of capacity_bytes, beside own_bytes, on disks that accept no writes and so report no
 * free space.
 * overhead_bytes: the sum of that field of CONDITION, for the other disks.
 * snapshot_ms: wall time of the newest snapshot. retained_bytes: the sizes of the versions that only snapshots keep.
 * scrubbed, unscrubbed: count the members that have reported a complete scrub, and the others. scrub_oldest_ms: the age
 * of the oldest such scrub.
 * degraded: blocks that are not lost, but have too few replicas on running, fit servers. unreadable: those with none.
 * stops: DFS_STOPS_... now. explained: one bit for each check that only repeats that hosts are down.
 * metadata_roles: enum dfs_standby_role, one for each of `metadata`.
 * fetching: one bit for each of `metadata` that must get the leader's metadata before it can take over.
 * acknowledged: the setting acknowledged_checks.
 * subjects: one for each of `checks`; the server that it is about, or empty.
 * is_counting: the leader is new, so `under`, `one_copy` and `degraded` are incomplete. */
#define DFS_MACHINES_SHOWN_MAX 128
#define DFS_RELEASES_MAX 16
enum dfs_backup_kind { DFS_BACKUP_UNKNOWN, DFS_BACKUP_METADATA, DFS_BACKUP_CLUSTER }; /* of the newest backup */
#define DFS_FIELDS_M_HEALTH_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U8(NUM, S, reserved)
#define DFS_FIELDS_M_HEALTH_2_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, health, DFS_WORDS_BYTES_MAX) LIST(S, nodes, number, DFS_NODE_STATE_COUNT) DFS_U64(NUM, S, under) \
    DFS_U64(NUM, S, one_copy) DFS_U32(NUM, S, losses_survivable) DFS_U64(NUM, S, repair_queued) \
    DFS_U64(NUM, S, repair_running) DFS_U64(NUM, S, repair_bytes_per_s) DFS_U64(NUM, S, scrub_oldest_ms) \
    DFS_U64(NUM, S, epoch) DFS_U64(NUM, S, backup_ms) LIST(S, notes, note, 16) DFS_BOOL(NUM, S, checked) \
    LIST(S, checks, check, 48) DFS_U64(NUM, S, capacity_bytes) DFS_U64(NUM, S, own_bytes) DFS_U64(NUM, S, free_bytes) \
    DFS_U64(NUM, S, usable_bytes) DFS_BOOL(NUM, S, rebalances) DFS_U64(NUM, S, rebalance_bytes) \
    LIST(S, metadata, metadata_server, DFS_METADATA_MAX) DFS_U64(NUM, S, journal_bytes) \
    DFS_U64(NUM, S, journal_room_bytes) DFS_U32(NUM, S, engine_members) DFS_U32(NUM, S, engine_present) \
    DFS_U32(NUM, S, hosts) DFS_U32(NUM, S, zones) DFS_U32(NUM, S, host_losses) DFS_U32(NUM, S, zone_losses) \
    DFS_U64(NUM, S, misplaced) LIST(S, metadata_names, note, DFS_METADATA_MAX) \
    LIST(S, auth, service, DFS_METADATA_MAX) LIST(S, engine, service, DFS_METADATA_MAX) \
    LIST(S, control_hosts, host, DFS_METADATA_MAX) DFS_U32(NUM, S, release) \
    LIST(S, metadata_releases, number, DFS_METADATA_MAX) LIST(S, auth_releases, number, DFS_METADATA_MAX) \
    LIST(S, data_releases, release_count, DFS_RELEASES_MAX) PART(S, disk, disk) \
    LIST(S, metadata_disks, disk, DFS_METADATA_MAX) DFS_U64(NUM, S, unwritable_bytes) DFS_U32(NUM, S, snapshots) \
    DFS_U32(NUM, S, schedules) DFS_U64(NUM, S, snapshot_ms) DFS_U64(NUM, S, retained_bytes) \
    DFS_U8(NUM, S, backup_kind) \
    DFS_U64(NUM, S, degraded) DFS_U64(NUM, S, unreadable) DFS_U8(NUM, S, stops) DFS_U64(NUM, S, explained) \
    DFS_U32(NUM, S, machines_total) LIST(S, machines, machine, DFS_MACHINES_SHOWN_MAX) \
    PART(S, trash, trash_state) DFS_U32(NUM, S, services) \
    DFS_U32(NUM, S, scrubbed) DFS_U32(NUM, S, unscrubbed) DFS_U64(NUM, S, overhead_bytes) \
    LIST(S, metadata_roles, number, DFS_METADATA_MAX) \
    DFS_U32(NUM, S, fetching) DFS_U32(NUM, S, acknowledged) \
    LIST(S, subjects, note, 48) DFS_BOOL(NUM, S, is_counting)
#define DFS_FIELDS_M_NODES(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) ID(S, after)
#define DFS_FIELDS_M_NODES_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, more) LIST(S, nodes, node, 256)

/* As NODES, with what people want to know of each data server. Without mode 'a' on the whole cluster the answer has
 * only ids, names and states. with_revoked: with that mode, also list the servers that can never join again. */
#define DFS_FIELDS_M_NODES_2(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, after) DFS_BOOL(NUM, S, with_revoked)

/* releases: one for each server (core/wire/release.h), or none. overheads: the same for that field of CONDITION.
 * flags: the same for DFS_SERVER_... hosts, paths, devices: the same for where its disk is. */
#define DFS_SERVER_DISK_FAILED 1u
#define DFS_SERVER_REVOKED 2u
#define DFS_SERVER_FAST 4u
#define DFS_OVERHEAD_UNIT_BYTES UINT64_C(4096)
#define DFS_SERVERS_PAGE_MAX 256
#define DFS_FIELDS_M_NODES_2_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, more) LIST(S, servers, server, DFS_SERVERS_PAGE_MAX) \
    LIST(S, releases, number, DFS_SERVERS_PAGE_MAX) LIST(S, overheads, number, DFS_SERVERS_PAGE_MAX) \
    LIST(S, flags, number, DFS_SERVERS_PAGE_MAX) LIST(S, hosts, note, DFS_SERVERS_PAGE_MAX) \
    LIST(S, paths, note, DFS_SERVERS_PAGE_MAX) LIST(S, devices, note, DFS_SERVERS_PAGE_MAX)

/* Asks what the cluster would be without these data servers. Metadata goes through all blocks, from number `next` on; 0
 * begins. Needs mode 'a' on the whole cluster.
 * hosts: whole hosts that stop too, by name. */
#define DFS_WITHOUT_NODES_MAX 64
#define DFS_FIELDS_M_WITHOUT(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    LIST(S, nodes, member, DFS_WITHOUT_NODES_MAX) DFS_U32(NUM, S, next) LIST(S, hosts, note, DFS_WITHOUT_NODES_MAX)

/* Counts are of the blocks of this page. next: of the next page; 0: this was the last.
 * unreadable: no other server has a good copy that it can send; `paths` has some of their files. thin: fewer copies
 * than wanted are on other servers that keep them, in thin_bytes the bytes to copy for that. wanted: the most copies
 * that one of them needs.
 * keepers: other servers that keep copies. room_bytes: what those have room for. refusal: why files could not be
 * stored without these servers; empty: they could. nowhere_else: no other server, running or not, has a good copy.
 * orphans: blocks on these servers that only newer metadata knows; the same in each page.
 * Replicas on those of these servers that are drained are `uncompared` until they have been compared with those that
 * stay, or `incomparable` if that is impossible. disputed: blocks on these servers whose replicas differ.
 * stops: DFS_STOPS_... without the whole hosts of all that was named. objection: another reason not to reboot them. */
#define DFS_FIELDS_M_WITHOUT_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, next) DFS_U64(NUM, S, blocks) DFS_U64(NUM, S, unreadable) DFS_U64(NUM, S, thin) \
    DFS_U64(NUM, S, thin_bytes) DFS_U32(NUM, S, wanted) DFS_U32(NUM, S, keepers) DFS_U64(NUM, S, room_bytes) \
    DFS_U64(NUM, S, repair_bytes_per_s) TEXT(S, refusal, DFS_WORDS_BYTES_MAX) LIST(S, paths, fsck_path, 16) \
    DFS_U64(NUM, S, nowhere_else) DFS_U64(NUM, S, orphans) \
    DFS_U8(NUM, S, stops) TEXT(S, objection, DFS_WORDS_BYTES_MAX) \
    DFS_U64(NUM, S, uncompared) DFS_U64(NUM, S, incomparable) DFS_U64(NUM, S, disputed) \
    DFS_U64(NUM, S, crowded)

/* In all four, `next` is 0 for the first page, and in the reply of the last one. */
#define DFS_FIELDS_M_CENSUS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U32(NUM, S, next)

/* classes: of the blocks of this page, including the trash. settings: those that shape failure handling and placement,
 * but cannot be stored in the cluster. coded: the part of `classes` that depends on shards. */
#define DFS_FIELDS_M_CENSUS_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, next) LIST(S, classes, file_class, DFS_CENSUS_CLASSES) \
    LIST(S, settings, setting, DFS_SETTINGS_PAGE_MAX) LIST(S, coded, file_class, DFS_CENSUS_CLASSES)
#define DFS_FIELDS_M_DOMAINS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U32(NUM, S, next)
#define DFS_FIELDS_M_DOMAINS_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U32(NUM, S, next) LIST(S, servers, domain, DFS_SERVERS_PAGE_MAX)

/* Replaces the sender's entry of this name, which begins with its kind and '@'. shares_metrics: metrics_access is
 * "network". */
#define DFS_FIELDS_M_REPORT_SERVICE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, report, service_report)
#define DFS_FIELDS_M_SERVICE_NOTED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_BOOL(NUM, S, shares_metrics)

/* `next` is `after` of the next page; 0: this is the last one. */
#define DFS_FIELDS_M_SERVICES(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, after)
#define DFS_FIELDS_M_SERVICES_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, next) LIST(S, services, service_entry, DFS_SERVICES_PAGE_MAX)

/* clang-format on */

#endif
