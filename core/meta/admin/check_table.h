/* check_table.h - every status check. */
#ifndef DFS_CORE_META_ADMIN_CHECK_TABLE_H
#define DFS_CORE_META_ADMIN_CHECK_TABLE_H

/* clang-format off */
#define META_REMEDY_REPLACE_DISK \
    "stop the server, mount a new disk in its place, and run the line from dfs host token --replace NAME"

/* X(NAME, meaning, remedy). Only the manual shows the meaning. A check needs a row in tests/real/remedies.py. */
#define META_CHECK_MAP(X) \
    X(LOST_BLOCKS, \
      "No available server has a replica. Deleting the file clears the check, unless older versions of an edited " \
      "file share the block. Other lost blocks in the trash cause only a note.", \
      "bring the failed data servers back; dfs fsck --snapshots lists the affected files. Only if those servers " \
      "are permanently lost, delete these with dfs rm PATH and dfs trash empty PATH, and their snapshots with dfs " \
      "snapshot delete DIR NAME") \
    X(UNREADABLE_BLOCKS, \
      "Only stopped or unreachable servers have a replica.", \
      "start the data servers that are stopped, and fix those that are unreachable; dfs fsck lists the affected " \
      "files") \
    X(LOST_SECRET, \
      "Files are encrypted under a data secret that the leader lacks. With snapshots, old versions count too.", \
      "if you find the secret, put it back into data.secrets; otherwise delete what dfs fsck --snapshots lists, " \
      "and empty the trash") \
    X(ONE_COPY, \
      "Blocks have only one replica left, or four shards.", \
      "keep all data servers running until these blocks are re-replicated") \
    X(ONE_HOST, \
      "The loss of one host would destroy a block, because it has all replicas, or shards that the others cannot " \
      "replace. It applies to clusters of several hosts with ack available.", \
      "keep all hosts running while the replicas are moved or the shards rebuilt; if other hosts are full, add " \
      "space there; dfs fsck --snapshots lists the files") \
    X(FEW_COPIES, \
      "Blocks lack replicas, and no data server can accept one. Repair fills a disk only to 90%, and to 70% with " \
      "replicas that add no failure domain.", \
      "add a data server, or free some space on one; dfs explain PATH shows why a file is under-replicated") \
    X(LOW_REPLICATION, \
      "Files predate a higher replication setting. With snapshots, old versions count too.", \
      "run dfs replication raise; dfs fsck lists the current files. To keep fewer replicas on purpose, run dfs " \
      "replication set N PATH") \
    X(REJECTED_REPLICAS, \
      "Clients could not decrypt replicas, possibly of files in the trash.", \
      "wait until dfs replaces the damaged replicas with intact ones; if dfs fsck reports a file as BLOCK_LOST, " \
      "store it again, and run dfs trash empty PATH") \
    X(REPLICAS_DIFFER, \
      "Replicas of a block have different bytes, although each has the right checksum.", \
      "keep these data servers and their disks; dfs fsck lists the files, and dfs fsck --resolve PATH helps to " \
      "find the right replicas") \
    X(NO_SERVERS, \
      "No data server has joined.", \
      "start the data servers; if they cannot join, check their logs") \
    X(FEW_SERVERS, \
      "Too few data servers or hosts accept blocks, so files cannot be stored.", \
      "start the data servers that are down, or add one") \
    X(CLUSTER_FULL, \
      "Too few data servers have free space, so files cannot be stored.", \
      "add a data server or disk, or delete files and empty the trash; deleted files stay in snapshots (dfs " \
      "snapshot du /), and orphaned blocks until dfs lost rm") \
    X(CLUSTER_NEARLY_FULL, \
      "90% of the usable space is in use. Deleting snapshots also frees space.", \
      "add a data server or disk, or delete files and empty the trash; dfs df shows its size") \
    X(SERVER_FULL, \
      "A data server has no room for new blocks.", \
      "free some space on the server's disk, or run dfs rebalance to move blocks to emptier data servers; if none " \
      "is emptier, add a disk first") \
    X(SERVER_NEARLY_FULL, \
      "90% of a data server's space or inodes is in use.", \
      "free some space on the server's disk, or run dfs rebalance to move blocks to emptier data servers; if none " \
      "is emptier, add a disk first") \
    X(SERVER_DISK, \
      "A data server is running, but its disk is missing or rejects writes. After a failed sync of its directory," \
      " it rejects writes until it is restarted.", \
      "check that the disk is mounted and writable; see the kernel log and the data server's log; if the disk " \
      "works again, restart the server; otherwise " META_REMEDY_REPLACE_DISK) \
    X(SERVER_GONE, \
      "A data server has missed two heartbeats. A cleanly stopped one causes only a note, until its host " \
      "restarts without it.", \
      "restart the data server, and check its log; for a new disk, run the line from dfs host token --replace " \
      "NAME; to do without the server, run dfs node forget NAME, or dfs host remove NAME for its whole host") \
    X(UDP_BLOCKED, \
      "A data server is connected, but its heartbeats do not arrive.", \
      "allow UDP to the metadata server's port in every firewall between the two hosts") \
    X(SERVER_SILENT, \
      "A data server has missed one heartbeat, or its connection is broken.", \
      "if the data server does not recover, check its host and its log") \
    X(SERVER_UNREACHABLE, \
      "A data server's heartbeats arrive, but its links to other servers fail.", \
      "allow connections between all data servers, correct \"advertise\" in the configuration, or fix the " \
      "network's MTU; meanwhile replicas may be unreadable") \
    X(SERVER_READ_ERRORS, \
      "A disk fails to read many replicas.", \
      "check the kernel log and the disk's SMART data; if the disk is failing, run dfs node drain NAME --wait; " \
      "then " META_REMEDY_REPLACE_DISK) \
    X(SERVER_HUNG, \
      "A disk operation has taken over 8 s.", \
      "check the kernel log and the disk's controller; if the disk does not recover, stop the data server, so " \
      "that its blocks are re-replicated") \
    X(SERVER_SLOW, \
      "A data server is much slower than the others.", \
      "check the load, disk and network of the data server's host") \
    X(CERTIFICATE_ENDS, \
      "A server's certificate expires within a month.", \
      "on that server's host, run dfs ca renew CONFIG, then reload the server with systemctl reload") \
    X(STARTING, \
      "The leader has just started, and waits for data servers to rejoin.", \
      "wait; data servers join automatically") \
    X(SAFE_MODE, \
      "Many data servers have failed at once, so repair is held back.", \
      "look for a common cause of the failures; normal repair resumes automatically once the failures stop") \
    X(METADATA_DISK_FULL, \
      "The leader lacks space or inodes for another checkpoint, so only reads work. It hands over to a standby " \
      "that can write.", \
      "free some space or inodes on the metadata server's disk") \
    X(METADATA_DISK_NEARLY_FULL, \
      "A metadata disk has room for fewer than two checkpoints, or less than both 10% and 2 GB free.", \
      "free some space or inodes on that server's metadata disk, or enlarge it") \
    X(METADATA_DISK_FAILING, \
      "A metadata server cannot write to its disk. A leader hands over to a standby that can.", \
      "check that the disk is mounted and writable; see the kernel log and the log of dfs-meta on that host") \
    X(METADATA_DISK_SLOW, \
      "A metadata disk takes over 250 ms for a sync while another is much faster, or over a second. A leader " \
      "hands over if that makes changes faster.", \
      "check the load and the health of that disk, and the kernel log on its host") \
    X(STANDBY_DISK_FULL, \
      "A standby lacks space for a checkpoint.", \
      "free some space on that server's metadata disk; until then it cannot replace the leader") \
    X(METADATA_FILES_GONE, \
      "Files of the metadata directory were deleted while the server was running.", \
      "do not touch the metadata directory; the server rewrites the deleted files automatically") \
    X(OTHER_JOURNAL, \
      "The leader has started on an outdated directory, or the data servers have not yet confirmed a recovery.", \
      "put the newest metadata directory back, or restore a backup with dfs meta restore") \
    X(STANDBY_GONE, \
      "A standby has stopped reporting.", \
      "restart that metadata server and check its log; if it is permanently lost, run dfs node forget NAME") \
    X(STANDBY_UNREACHABLE, \
      "A standby is running, but one of its ports cannot be reached.", \
      "open that server's port for TCP and UDP in every firewall, or correct \"advertise\" " \
      "in its configuration; until then a failover to it interrupts the service") \
    X(DUPLICATE_SERVER, \
      "Two processes use the identity of one server.", \
      "stop one of the two processes; every server needs its own certificate") \
    X(ETCD_LOST_DATA, \
      "etcd was rolled back, and the server that the check names has newer changes.", \
      "to keep those changes and discard all later ones, stop dfs-meta everywhere, run dfs-meta --recover-journal " \
      "--force on that host, move the others' data_dir aside, and start all again; to give them up, move its " \
      "data_dir aside") \
    X(JOURNAL_AWAY, \
      "etcd has no majority, so files cannot be opened or changed.", \
      "start the etcd members that are down; check their logs and the network between them and the metadata " \
      "servers") \
    X(JOURNAL_STALLED, \
      "Too few metadata servers can store the journal, so changes are blocked.", \
      "start the standby metadata servers; check their disks, the leader's disk, and the network between them") \
    X(JOURNAL_ONE_COPY, \
      "New changes are stored only on the leader's disk.", \
      "start the other metadata server; until it has caught up, there is no failover, and the loss of the " \
      "leader's disk loses changes") \
    X(NO_SPARE, \
      "No metadata server could replace an in-sync standby.", \
      "start the metadata servers that are down, and check their disks and logs; until then, the loss of one more" \
      " blocks all changes") \
    X(NO_FAILOVER, \
      "The cluster has two control hosts, a third has not finished joining or starting, or half of them share a " \
      "machine. It also reports an external etcd with one metadata server, standbys that are still fetching " \
      "restored metadata, and, with three control hosts and ack available, data servers on so few hosts that the " \
      "loss of one would stop writes. A single control host passes, unless the cluster has had failover.", \
      "add a control host: run dfs host token --control, and then dfs join on the new host. To run without " \
      "failover, use dfs config set acknowledged_checks NO_FAILOVER") \
    X(JOURNAL_MEMBERS, \
      "etcd members are down, unreachable or non-voting.", \
      "start the etcd members that are down; dfs still works, but will stop if etcd loses its majority") \
    X(ETCD_PEER_UNREACHABLE, \
      "A control host cannot reach an etcd member that is running.", \
      "open that port between all control hosts; until then, etcd may lose its majority with a single host") \
    X(JOURNAL_FULL, \
      "The journal is half full.", \
      "start the metadata servers that are down, or remove them with dfs node forget NAME: old journal entries " \
      "are deleted only after enough servers have written a metadata checkpoint") \
    X(ETCD_FULL, \
      "etcd has exceeded its quota. Changes fail, and within a minute reads hang. The fix needs free disk space " \
      "for a copy of etcd's live data.", \
      META_REMEDY_ETCD_FULL) \
    X(ETCD_NEARLY_FULL, \
      "etcd uses 75% of its quota.", \
      "start etcd with " META_HISTORY_FLAG \
      " and run etcdctl defrag --cluster, or raise etcd's --quota-backend-bytes") \
    X(ETCD_NOT_COMPACTED, \
      "etcd was last compacted over three hours ago.", \
      "restart the etcd members one at a time with " META_HISTORY_FLAG) \
    X(ETCD_CERTIFICATE, \
      "The certificate for etcd expires within a month.", \
      META_REMEDY_ETCD_CERTIFICATE) \
    X(SETTINGS_DIFFER, \
      "The metadata servers have different settings or data secrets.", \
      "set them with dfs config set, or use the same files on all metadata servers and restart those that you " \
      "change; otherwise a failover changes the cluster's behavior") \
    X(AUTH_AWAY, \
      "No auth server responds or is current, so logins fail.", \
      "start dfs-auth there; if it is running, check its log and that the metadata server can reach it") \
    X(FIRST_AUTH_AWAY, \
      "The primary auth server is down or cannot write. Logins fail after the deadline shown.", \
      "start dfs-auth there; if that host is permanently lost, promote a secondary with dfs-auth promote") \
    X(FIRST_AUTH_UNREACHABLE, \
      "The primary auth server is running, but no secondary can reach it.", \
      "open that server's port in every firewall; until then, the next change of an account stops the logins at " \
      "all secondaries") \
    X(SECOND_AUTH_AWAY, \
      "A secondary auth server is down, lags or cannot write.", \
      "start dfs-auth there; if it is running, check its log; if that host is permanently lost, remove its " \
      "address from \"auth\" in the metadata server's configuration") \
    X(CANNOT_RESTART, \
      "A running server has found that it could not start again.", \
      "keep that server running, and correct the cause; its log has the whole error") \
    X(KEY_MISSING, \
      "A control host lacks a key or certificate.", \
      "put the file back; any control host or cluster backup has ca.key. To keep that key elsewhere, remove " \
      "\"ca_key\" from auth.json") \
    X(CLOCKS_DIFFER, \
      "An auth server's clock differs from the leader's.", \
      "correct the clock that is wrong, and run NTP on all control hosts; logins depend on them") \
    X(QUOTA_NEARLY_FULL, \
      "90% of a quota is in use.", \
      "delete files and empty the trash, or raise the limit with dfs quota set NAME") \
    X(TRASH_EXPIRED_EARLY, \
      "Deleted files were purged early, to free space for writes.", \
      "add a disk or raise the account's quota, limit the trash of busy directories with dfs quota set NAME " \
      "--trash SIZE, or shorten trash_keep; the check clears an hour after the last early expiry") \
    X(BACKUP_INCOMPLETE, \
      "Files of the last backup have left the trash, and could not be restored.", \
      "take a new backup with dfs cluster backup FILE, or wait for the nightly one") \
    X(SERVICE_FAILED, \
      "A backup or mirror has failed, or has not finished for twice its last --every. Or a gateway cannot serve, " \
      "has an expired HTTPS certificate or has been silent for 20 s, or all gateways of an account are stopped.", \
      "check its log on that host, and run or start it again; if it is no longer used, run dfs node forget NAME") \
    X(WEBHOOK_FAILED, \
      "The last message to the webhook was not accepted, or no control agent has asked for 20 s whether to send.", \
      "start dfs-control on the control hosts, and let them connect to the webhook; if its URL is wrong, run dfs " \
      "config set webhook URL, or dfs config unset webhook") \
    X(SCHEDULE_FAILED, \
      "A schedule could not take its snapshot.", \
      "delete snapshots with dfs snapshot delete DIR NAME, or shorten --keep of the directory's schedules") \
    X(SNAPSHOT_LIMIT, \
      "A limit on the number of snapshots is reached.", \
      "find old snapshots with dfs snapshot list, and delete them") \
    X(NO_BACKUP, \
      "After its first day of service, the cluster has no backup key, or no backup outside the system disks.", \
      "run dfs cluster backup-key, and save the key that it shows") \
    X(BACKUP_HOST_GONE, \
      "The last backup is not on the data disks, and was taken on a control host that has since been removed.", \
      "run dfs cluster backup-key, and save the key that it shows") \
    X(OLD_BACKUP, \
      "The last cluster backup outside the system disks is over two days old, or the last metadata backup over a " \
      "week.", \
      "run dfs cluster backup-key, and save the key that it shows")
/* clang-format on */

#endif
