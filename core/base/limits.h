/*
 * limits.h - every size and count that the protocol fixes, with its reason.
 *
 * A limit is part of the protocol. Both sides of a connection rely on it, so a changed limit needs a new protocol
 * version. Values that an operator may change are settings (core/conf/settings.def).
 */
#ifndef DFS_CORE_BASE_LIMITS_H
#define DFS_CORE_BASE_LIMITS_H

/* Wire ---------------------------------------------------------------------------------------------------------- */

/* A frame header: lengths, type, request id. See core/wire/frame.h. */
#define DFS_FRAME_HEADER_BYTES 16

/* The control part of a frame. The largest one is a page of 64 placements with nine replicas each, and their tag keys: 57 KB. */
#define DFS_FRAME_BODY_BYTES_MAX 65536

/* The bulk part of a frame. The setting `frame` (256 KiB by default) may be raised to this. Larger frames gain nothing
 * measurable, and each server of a chain would add more latency. */
#define DFS_FRAME_BULK_BYTES_MAX (1024 * 1024)

/* Room behind the payload in a bulk buffer, so that a small block and its footer are one disk read. */
#define DFS_BULK_SLACK_BYTES 4096

/* A UDP datagram of this project; it fits every path MTU in use. */
#define DFS_DATAGRAM_BYTES_MAX 512

/* The most memory for the lists of one decoded message. */
#define DFS_DECODE_BYTES_MAX (256 * 1024)

/* While this many bytes of replies wait on a connection, the server reads no further request from it. */
#define DFS_REPLY_BACKLOG_BYTES (2 * DFS_FRAME_BODY_BYTES_MAX)

/* Control bytes that may wait on a connection. With more, it is closed. Requests and their replies stay below this
 * however slowly the peer reads: a server has one backlog in the transport, one that waits for the journal, and one
 * more reply; a client has its window of requests. */
#define DFS_SEND_QUEUE_BYTES_MAX (8 * DFS_FRAME_BODY_BYTES_MAX)

/* Sessions of mounts and open files ------------------------------------------------------------------------------- */

/* A directory lease lasts this long from the moment that the client sent the request which obtained it. */
#define DFS_LEASE_NS (2 * DFS_SECONDS)

/* A name that is recalled singly is excluded from its lease for this long from the moment that the recall is sent. */
#define DFS_EXCLUDED_NS DFS_SECONDS

/* Under a lease, the kernel may cache the name of a subdirectory for this long. */
#define DFS_DENTRY_NS (100 * DFS_MILLISECONDS)

/* A session that has not been renewed for this long loses its pins, and ends when another client wants what it holds. */
#define DFS_SESSION_TIMEOUT_NS (60 * DFS_SECONDS)

/* Lock ranges of one session: on one file, and in total. */
#define DFS_LOCK_RANGES_FILE_MAX 1024
#define DFS_LOCK_RANGES_MAX 16384

/* Pins in one RENEW. */
#define DFS_PINS_PAGE_MAX 2048

/* Ranges that one commit changes: in total, which bounds its journal records, and in one message. */
#define DFS_PATCHES_MAX 8192
#define DFS_PATCHES_PAGE_MAX 1024
#define DFS_CLONE_PATCHES_MAX 16384 /* of a clone, which also has at most so many sources */
#define DFS_SOURCES_PAGE_MAX 512
#define DFS_SNAPSHOT_NAME_BYTES_MAX 64
#define DFS_SCHEDULE_NAME_BYTES_MAX 47 /* its snapshots add "-20261228T040000Z" */
#define DFS_SNAPSHOTS_PAGE_MAX 256
#define DFS_KEEP_MS_MAX (UINT64_C(100) * 366 * 24 * 3600 * 1000) /* of a snapshot, and the period of a schedule */
/* Ranges in one EXTENTS_PAGE. */
#define DFS_SPANS_PAGE_MAX 1024
/* Names of one file. A commit recalls the leases of all their directories. */
#define DFS_LINKS_MAX 1024
/* Extended attributes of a file or directory: their number, one name (as in Linux), and all names and values. */
#define DFS_XATTRS_MAX 32
#define DFS_XATTR_NAME_BYTES_MAX 255
#define DFS_XATTRS_BYTES_MAX 4096
/* The same in the encoding of core/wire/xattrs.h. */
#define DFS_XATTRS_TEXT_BYTES (2 * DFS_XATTRS_BYTES_MAX + 2 * DFS_XATTRS_MAX)
/* Clients without support for a feature that the leader remembers. */
#define DFS_OLD_CLIENTS_MAX 256

/* Bytes of a file in one BACKUP_DATA: half of a frame's control part. */
#define DFS_BACKUP_PAGE_BYTES 32768

/* Names and texts ------------------------------------------------------------------------------------------------ */

#define DFS_PATH_BYTES_MAX 1024         /* as keys of S3; PATH_MAX of most systems is 4096 */
#define DFS_TARGET_BYTES_MAX 1024       /* of a symbolic link; as a path */
#define DFS_PROPERTY_NAME_BYTES_MAX 128 /* "Content-Disposition" has 19 */
#define DFS_PROPERTIES_BYTES_MAX 4096   /* names and values of a version together; metadata has them in memory */
#define DFS_USER_BYTES_MAX 64           /* a login name */
#define DFS_PASSWORD_BYTES_MAX 1024     /* a longer one is no safer, and costs scrypt time */
#define DFS_SCOPE_BYTES_MAX 1024        /* a handful of path prefixes */
#define DFS_TOKEN_BYTES_MAX 4096        /* an ES256 token of auth has about 700 bytes */
#define DFS_CREDENTIAL_BYTES_MAX 128    /* of a kept login: two times and a tag */
#define DFS_KID_BYTES_MAX 64            /* key id in a token header */
#define DFS_PEM_BYTES_MAX 1024          /* a P-256 public key is 178 */
#define DFS_CERTIFICATE_BYTES_MAX \
    16384 /* a certificate of ours has 900, one of a company up to 3,000, and a chain has few */
#define DFS_ACCESS_KEY_BYTES_MAX 128 /* the ID of an S3 access key, and its secret */
#define DFS_OBJECT_PROPERTIES_MAX 4  /* that LIST_OBJECTS returns for each file */
#define DFS_WORDS_BYTES_MAX 256      /* the sentence that explains a status */
#define DFS_CHECK_NAME_BYTES_MAX 32  /* the name of a health check, such as LOST_BLOCKS */
#define DFS_ZONE_BYTES_MAX 64        /* a zone's name */
#define DFS_HOST_NAME_BYTES_MAX 64   /* the name of a data server's host */
#define DFS_SERVER_NAME_BYTES_MAX 64 /* a data server's name: by default that of its host, which Linux limits to 64 */
#define DFS_FILE_NAME_BYTES_MAX 96   /* a name on a dfs_disk: "uuid-index-generation.tmp-attempt" is 64 */

/* Counts --------------------------------------------------------------------------------------------------------- */

#define DFS_REPLICAS_MAX 9              /* the most that the setting `replication` allows */
#define DFS_NODES_MAX 4096              /* data servers of one cluster: a node index fits 12 bits */
#define DFS_ZONES_MAX 256               /* distinct zones */
#define DFS_BLOCKS_PER_FILE_MAX 1048576 /* 10 TB at 10 MB a block */
#define DFS_COMMIT_EXTENTS_MAX 400000   /* that one commit writes: 14 MB of records, within the journal's buffers */
#define DFS_LIST_PAGE_MAX 1000          /* entries of a page, cut sooner by DFS_FRAME_BODY_BYTES_MAX */
#define DFS_PLACEMENT_PAGE_MAX 64       /* grants of a page */
#define DFS_RUNS_PAGE_MAX 1024          /* runs of a page of PUT_COMMIT_2: 1024 x 16 bytes */
#define DFS_PROPERTIES_MAX 32           /* of a version: what people and programs note beside a file */
#define DFS_RECEIPT_PAGE_MAX 256        /* receipts of a page: 256 x 87 bytes */
#define DFS_INVENTORY_PAGE_MAX 1000     /* blocks of a page: 1000 x 32 bytes */
#define DFS_EVENTS_PAGE_MAX 500         /* changes of a BLOCK_EVENTS */
#define DFS_REMOVE_PAGE_MAX 256         /* blocks of a REMOVE_BLOCK; the data server handles them in one step */
#define DFS_TOKEN_KEYS_MAX 8            /* public keys valid at the same time */
#define DFS_GRANT_KEYS_MAX 2            /* the newest two are accepted */

/* Metadata servers of one cluster. More would only read the journal once more each: its copies are the engine's part. */
#define DFS_METADATA_MAX 9
/* The newest revoked identities of control hosts, two for each. Older certificates have usually expired. */
#define DFS_REVOKED_MAX 128
#define DFS_SETTING_NAME_BYTES_MAX 32
#define DFS_SETTINGS_PAGE_MAX 64
/* The public keys of the setting backup_recipient. An RSA key of 4096 bits takes 724. */
#define DFS_RECIPIENT_BYTES_MAX 4096
/* The setting webhook, and the list of the problems that were sent there. */
#define DFS_WEBHOOK_BYTES_MAX 2048
#define DFS_WEBHOOK_LEDGER_BYTES_MAX 60000
/* A data server's directory, and the device that is mounted there. Longer names are cut. */
#define DFS_DISK_PATH_BYTES_MAX 128
#define DFS_DISK_DEVICE_BYTES_MAX 64
#define DFS_QUOTAS_PAGE_MAX 32
#define DFS_LEASES_PAGE_MAX 256
/* Inode numbers that a mount with write-behind gets at a time, and the directories that it may hold for writing. */
#define DFS_ENTRY_RANGE (1u << 20)
#define DFS_WRITE_LEASES_MAX 1024
/* Write-behind takes no more files once its queue has this many bytes, and never queues a larger file. */
#define DFS_QUEUE_BYTES (UINT64_C(32) << 20)
#define DFS_QUEUED_FILE_BYTES_MAX (UINT64_C(4) << 20)
/* The JSON text of CONTROL and CONTROL_DONE, which must fit into one frame. */
#define DFS_CONTROL_BYTES_MAX 60000

/* Times ---------------------------------------------------------------------------------------------------------- */

/* A data server that metadata refused or did not answer tries again after at most this many heartbeat intervals.
 * Metadata that has just started waits longer than this before it treats a server as missing. */
#define DFS_REJOIN_INTERVALS_MAX 5

/* A slow disk counts as recovered only when a sync takes less than this, or one lucky sync would clear it. Its data
 * server keeps testing it until then, because the metadata server sends it no writes. */
#define DFS_STILL_SLOW_NS (128 * DFS_MILLISECONDS)

/* The longest time from the making of a token (iat) to its end (exp), in seconds. The setting token_lifetime cannot
 * exceed it. Servers refuse tokens that are valid for longer, because auth never makes them. So a stolen signing key
 * cannot make tokens that last for years. */
#define DFS_TOKEN_LIFETIME_S_MAX 86400

/* While auth is away, tokens last longer than they say: by the time that it is away, but by this at most, in seconds.
 * Nobody can renew a token then. But nobody can remove an account or change a key either, so a token that was good when
 * auth went away says nothing false. The limit is for whoever cuts metadata off auth to make tokens last longer. An hour
 * is enough to start auth on another machine. Auth renews tokens for as long after their end. */
#define DFS_TOKEN_LATE_S UINT64_C(3600)

/* Data ----------------------------------------------------------------------------------------------------------- */

/* The unit of checksums inside a block. */
#define DFS_CHUNK_BYTES 65536

/* Checksums of one data frame. */
#define DFS_CHUNKS_PER_FRAME_MAX (DFS_FRAME_BULK_BYTES_MAX / DFS_CHUNK_BYTES)

/* The limits of a block's size. The settings block_min and block_max narrow them; scenarios may go below. */
#define DFS_BLOCK_BYTES_MIN 100000
#define DFS_BLOCK_BYTES_MAX 10000000

#endif
