/* capability.h - the versions of the protocol, and what each one added. */
#ifndef DFS_CORE_WIRE_CAPABILITY_H
#define DFS_CORE_WIRE_CAPABILITY_H

/* HELLO_2 and JOIN_2 offer LEAST to MOST. Outside core/wire, only the simulator and tests name other numbers. */
#define DFS_PROTOCOL_1 1
#define DFS_PROTOCOL_5 5
#define DFS_PROTOCOL_6 6
#define DFS_PROTOCOL_7 7
#define DFS_PROTOCOL_8 8
#define DFS_PROTOCOL_9 9
#define DFS_PROTOCOL_LEAST DFS_PROTOCOL_1
#define DFS_PROTOCOL_PREVIOUS 9
#define DFS_PROTOCOL_MOST 10

/* A peer has a capability if the version of its connection is at least this. */
enum dfs_capability {
    DFS_SINCE_NEGOTIATION = DFS_PROTOCOL_5,    /* HELLO_2, JOIN_2 and the other second encodings */
    DFS_SINCE_DIRECTORIES = DFS_PROTOCOL_5,    /* also symbolic links, attributes, properties and reads by file ID */
    DFS_SINCE_RESUMPTION = DFS_PROTOCOL_5,     /* an upload continues after a failover */
    DFS_SINCE_EARLY_RECEIPTS = DFS_PROTOCOL_5, /* a chain reports replicas before its slowest server responds */
    DFS_SINCE_SEALING = DFS_PROTOCOL_5,        /* client-side encryption */
    DFS_SINCE_POSITIONS = DFS_PROTOCOL_5, /* data servers learn the journal's position, and orders to delete expire */
    DFS_SINCE_BACKUPS = DFS_PROTOCOL_5,   /* BACKUP */

    DFS_SINCE_SESSIONS = DFS_PROTOCOL_6,        /* also inode numbers in requests, leases and locks */
    DFS_SINCE_EXTENTS = DFS_PROTOCOL_6,         /* versions that consist of slices and holes */
    DFS_SINCE_HARD_LINKS = DFS_PROTOCOL_6,      /* several names share an inode number */
    DFS_SINCE_FILE_STATES = DFS_PROTOCOL_6,     /* the part STATE, FIFOs, sockets, and times before 1970 */
    DFS_SINCE_XATTRS = DFS_PROTOCOL_6,          /* extended attributes of the class "user" */
    DFS_SINCE_ORDERED_REMOVAL = DFS_PROTOCOL_6, /* a client removes a directory only after its contents are gone */
    DFS_SINCE_DISCOVERY = DFS_PROTOCOL_6,       /* CLUSTER_MAP and control hosts */
    DFS_SINCE_EARLY_SERVICE = DFS_PROTOCOL_6,   /* a data server serves during its inventory */

    DFS_SINCE_SNAPSHOTS = DFS_PROTOCOL_7,    /* also the status READ_ONLY */
    DFS_SINCE_CLONES = DFS_PROTOCOL_7,       /* also DFS_EDIT_REBASE */
    DFS_SINCE_OBJECTS = DFS_PROTOCOL_7,      /* the requests of the S3 gateway, and implied directories in listings */
    DFS_SINCE_ACLS = DFS_PROTOCOL_7,         /* also DFS_SETS_NO_SET_ID */
    DFS_SINCE_REWRITES = DFS_PROTOCOL_7,     /* an upload names what it rewrites, and can separate hard links */
    DFS_SINCE_EMPTY_SPARES = DFS_PROTOCOL_7, /* an empty file can use a spare upload */
    DFS_SINCE_NAME_RECALLS = DFS_PROTOCOL_7, /* single names of a listed directory are recalled */
    DFS_SINCE_OUTAGES = DFS_PROTOCOL_7,      /* STATUS_2 */
    DFS_SINCE_PROBES = DFS_PROTOCOL_7,       /* PROBE and CONDITION */
    DFS_SINCE_AUTH_ORDERS = DFS_PROTOCOL_7,  /* the leader chooses the primary auth server */

    DFS_SINCE_EXACT_COPIES = DFS_PROTOCOL_8,  /* content keys, origins, and attributes that are set with the content */
    DFS_SINCE_WRITE_TIMES = DFS_PROTOCOL_8,   /* DFS_SETS_WRITE_TIME */
    DFS_SINCE_DIGESTS = DFS_PROTOCOL_8,       /* VERIFY_2, deep checks and disputed blocks */
    DFS_SINCE_REHEARSALS = DFS_PROTOCOL_8,    /* ECHO and REHEARSED */
    DFS_SINCE_FORMAT_7 = DFS_PROTOCOL_8,      /* the feature of that name, with holds and temporary snapshots */
    DFS_SINCE_ACK_AVAILABLE = DFS_PROTOCOL_8, /* that value of enum dfs_ack */
    DFS_SINCE_OUTLOOK = DFS_PROTOCOL_8,       /* WITHOUT judges whole hosts */
    DFS_SINCE_PACKS = DFS_PROTOCOL_8,         /* PACKING */

    DFS_SINCE_DEAD_BYTES = DFS_PROTOCOL_9,   /* eventual_bytes in CONDITION, and short_ms in PACKING */
    DFS_SINCE_FORMAT_8 = DFS_PROTOCOL_9,     /* the feature of that name */
    DFS_SINCE_QUOTA_CHECKS = DFS_PROTOCOL_9, /* QUOTA_CHECK */
    DFS_SINCE_STREAM = DFS_PROTOCOL_9,       /* the feature of that name */
    DFS_SINCE_PACK_DAMAGE = DFS_PROTOCOL_9,  /* PACK_DAMAGE and DISCARD_PACKS */
    DFS_SINCE_SHARDS = DFS_PROTOCOL_9,       /* the feature erasure */
    DFS_SINCE_VERSIONING = DFS_PROTOCOL_9,   /* of S3 buckets */
    DFS_SINCE_MANY_COPIES = DFS_PROTOCOL_9,  /* DFS_SNAPSHOT_COPIES_MAX */
};

/* The version that a request needs, by its column in schema.h. 0: it can be sent before the version is known. */
#define DFS_LEAST_V1 0
#define DFS_LEAST_BOTH DFS_PROTOCOL_1
#define DFS_LEAST_V5 DFS_PROTOCOL_5
#define DFS_LEAST_V6 DFS_PROTOCOL_6
#define DFS_LEAST_V7 DFS_PROTOCOL_7
#define DFS_LEAST_V8 DFS_PROTOCOL_8
#define DFS_LEAST_V9 DFS_PROTOCOL_9

#endif
