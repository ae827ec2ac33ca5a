#include "sim/report/path_words.h"

#include "core/base/assert.h"
#include "core/wire/cause.h"

#include <string.h>

struct words {
    const char *name;
    const char *words;
};

struct machine_words {
    const char *machine;
    const char *source;
    const char *noticed_by;
    struct words states[12]; /* the end has no name */
};

static const struct machine_words machines[] = {
    {"put",
     "core/client/put.c",
     "clients",
     {{"OPENING", "The client asks the metadata server where to store the file."},
      {"WRITING", "The client is sending blocks to the data servers."},
      {"COMMITTING", "All blocks are stored, and the metadata server is committing the file."},
      {"DONE", "The file is stored and acknowledged to the application."},
      {"FAILED", "The PUT failed or was aborted."}}},
    {"get",
     "core/client/get.c",
     "clients",
     {{"OPENING", "The client asks the metadata server where the blocks are."},
      {"READING", "The client is receiving blocks from the data servers."},
      {"FINISHING", "All data has arrived, and the last of it is being written to the local file."},
      {"CLOSING", "The GET has failed and is waiting for its last read to finish."},
      {"DONE", "The file was delivered to the application."},
      {"FAILED", "An error was returned to the application."}}},
    {"put_block",
     "core/client/put_block.c",
     "clients",
     {{"FILLING", "The block is read from the local file."},
      {"PLACING", "The client asks the metadata server for other data servers on which to store the block."},
      {"SENDING", "The client sends the block to the first data server, which forwards it to the others."},
      {"AWAITING",
       "The client has sent the whole block and waits for the data servers to confirm that they stored it."},
      {"PAUSING", "An attempt failed; the client is waiting to retry."},
      {"DONE", "The data servers have confirmed that they stored the block."},
      {"FAILED", "The client has abandoned this block."}}},
    {"get_block",
     "core/client/get_block.c",
     "clients",
     {{"READING", "One or two data servers are sending the block."},
      {"PLANNING", "No known replica was readable, so the client queries the metadata server again."},
      {"SHARING", "The read of an earlier extent also fetches the bytes of this one."},
      {"HELD", "The block has arrived and is waiting for earlier blocks."},
      {"DONE", "The block has been delivered to the application."},
      {"FAILED", "No replica could be read."}}},
    {"login",
     "core/auth/auth_client.c",
     "clients",
     {{"IDLE", "The client does not need to log in at the moment."},
      {"ASKING", "The client has sent its user name and password, or its old token."},
      {"WAITING", "The auth server did not respond; the client is waiting to retry."}}},
    {"session",
     "core/client/session.c",
     "clients",
     {{"IDLE", "The client has no request for the metadata server and is not connected to it."},
      {"CONNECTING", "The client connects to the metadata server and presents its token."},
      {"OPEN", "The client has a session with the metadata server."},
      {"WAITING", "The metadata server is unreachable; the client is waiting to retry."}}},
    {"dirty",
     "core/files/dirty/dirty.c",
     "clients",
     {{"IDLE", "No upload of the open file is in progress."},
      {"PREPARING", "The mount cannot upload the changes yet. It is waiting for a session with the metadata "
                    "server, the file's block list, or parts of the file that are not cached."},
      {"STREAMING", "Data is being uploaded while the application continues to write."},
      {"UPLOADING", "The changes are being uploaded and committed."}}},
    {"truncation",
     "core/files/dirty/origin.c",
     "clients",
     {{"NONE", "The metadata server knows of no uncommitted truncation of the file."},
      {"REVISED", "The file had changed, so the mount announces its truncation again for the newer version."},
      {"ACCEPTED", "The metadata server will commit the truncation if another host appends to the file or locks it."}}},
    {"stage",
     "core/files/state/stage.c",
     "clients",
     {{"MEMORY", "The written data is buffered in memory."},
      {"MAKING", "The data exceeds the memory buffer, so a file is being created on the local disk."},
      {"DISK", "Written data that does not fit in memory is buffered in a local file until it is uploaded."}}},
    {"data_link",
     "core/client/node.c",
     "clients",
     {{"CLOSED", "The client is not connected to this data server."},
      {"CONNECTING", "The client connects to this data server."},
      {"OPEN", "The client is connected to this data server and can write and read blocks."}}},
    {"lock",
     "core/files/locks/locks.c",
     "clients",
     {{"NEW", "A program has called fcntl or flock, or has closed a file that it may have locked."},
      {"COMMITTING", "The mount commits what was written under the lock before it releases or converts the lock."},
      {"ADMITTING", "The request waits for a usable session, and for changes in the write-behind queue."},
      {"QUEUED", "The request waits for another owner's lock, or for its turn to ask the metadata server."},
      {"ASKING", "The mount has asked the metadata server for the range."},
      {"REFRESHING", "The lock is granted, and the mount fetches the file's current version."},
      {"SETTLING", "The mount tells the metadata server about released ranges that other hosts may be waiting for."},
      {"ENDED", "The call has returned to the program."}}},
    {"lock_grant",
     "core/meta/sessions/lock_states.c",
     "clients",
     {{"NONE", "The mount holds no lock on the file."},
      {"JOURNALED", "The server knows the locks only from the journal, because it is not the leader yet."},
      {"CACHED", "The mount holds ranges that its programs may already have unlocked."},
      {"RECALLED",
       "Another mount has wanted one of the ranges, so the server has asked the holder to release unused ones."},
      {"EXACT", "The mount has reported that its programs use all of the ranges."}}},
    {"mount_session",
     "core/files/cache/session.c",
     "clients",
     {{"NONE", "The mount has no session, so it holds no locks or leases and pins no files."},
      {"OPENING", "The mount asks the metadata server for a session."},
      {"OPEN", "The mount has a session."},
      {"RENEWING", "The mount renews its session, and lists the file versions that it has open."},
      {"LOST", "The session has ended or must end. The mount discards its locks and the writes made under them."}}},
    {"meta_session",
     "core/meta/sessions/session_states.c",
     "clients",
     {{"NONE", "The session does not exist yet."},
      {"JOURNALED", "The server knows the session only from the journal, because it is not the leader yet."},
      {"INHERITED", "The session began under an earlier leader, and has not been renewed under this one."},
      {"ACTIVE", "The session is being renewed, and pins no file."},
      {"PINNING", "The session is being renewed, and pins open files so that their versions are not freed."},
      {"PROBATION", "The client is back after a long silence, and has five seconds to prove that it is up to date."},
      {"LAPSED", "The session has timed out. It keeps its locks and reservations until another client wants them."},
      {"ENDED", "The session has ended, and everything that it held is released."}}},
    {"write_lease",
     "core/files/behind/write_leases.c",
     "clients",
     {{"NONE", "The mount has no write lease on the directory."},
      {"ACQUIRING", "The mount asks the metadata server for the lease."},
      {"HELD", "The mount may change the directory first and tell the metadata server later."},
      {"REFUSED", "The lease was not granted, so changes go to the metadata server at once."},
      {"RECALLED", "Another host needs the directory, so the mount sends its queued changes."},
      {"RELEASING", "The mount returns the lease."},
      {"ENDED", "The mount has returned or lost the lease."}}},
    {"write_behind",
     "core/files/behind/queue.c",
     "clients",
     {{"NEW", "A program changes a directory for which its mount has a write lease."},
      {"BATCHED", "The program's call has returned, and the change waits for others to form a batch."},
      {"BLOCKED", "The change waits for an earlier one that it depends on."},
      {"READY", "The change can be sent."},
      {"SENT", "The change was sent to the metadata server."},
      {"STORED", "The metadata server has stored the change, or there was nothing left to store."},
      {"LOST", "The change has failed. The mount undoes it and reports the loss."},
      {"WITHDRAWN", "The program writes to the empty file again, so its last close will queue the commit."}}},
    {"compaction",
     "core/files/commit/compact.c",
     "clients",
     {{"IDLE", "The client is not compacting a file."},
      {"LISTING", "The client asks the metadata server for the file's fragmented ranges."},
      {"READING", "The client reads a batch of fragmented ranges."},
      {"WRITING", "The client stores the batch as new blocks, which replace the fragments."}}},
    {"member",
     "core/meta/nodes/membership.c",
     "operators",
     {{"JOINING", "The data server is reporting its blocks to the metadata server."},
      {"ACTIVE", "The data server is an active member of the cluster."},
      {"SUSPECT", "A heartbeat was missed or the connection broke. The data server receives no new blocks."},
      {"EVICTED", "The metadata server has evicted the data server and re-replicates its blocks."},
      {"DRAINING", "An operator is draining the data server."},
      {"MAINTENANCE", "The data server shut down cleanly and is expected to return."}}},
    {"node",
     "core/data/member/control.c",
     "operators",
     {{"LOADING", "The data server is scanning its disk for blocks."},
      {"WAITING", "The data server is not connected to the metadata server and is waiting to retry."},
      {"JOINING", "The data server is requesting to join."},
      {"RESUMING", "The connection to the metadata server broke, and the data server is reconnecting."},
      {"REPORTING", "The data server is reporting its blocks."},
      {"SERVING", "The data server is a member and is serving requests."},
      {"STOPPED", "The data server has exited with an error."},
      {"LEFT", "The data server has shut down cleanly."}}},
    {"lease",
     "core/data/member/lease.c",
     "operators",
     {{"NONE", "No heartbeat has been acknowledged yet."},
      {"HELD", "Heartbeats are being acknowledged, so clients may write."},
      {"FENCED", "Heartbeats have not been acknowledged for too long, so the data server rejects client writes."}}},
    {"meta",
     "core/meta/server/phase.c",
     "operators",
     {{"IDLE", "The metadata server has not been started."},
      {"BOOTING", "The metadata server reads its checkpoint and journal."},
      {"FOLLOWING", "This server is a standby and follows the shared journal."},
      {"OPENING", "The metadata server opens a new journal file."},
      {"SERVING", "The metadata server is serving requests."},
      {"STOPPING", "The metadata server is flushing pending changes before it exits."},
      {"STOPPED", "The metadata server has exited cleanly."},
      {"FAILED", "The metadata server has exited with an error, usually a disk error."}}},
    {"lead",
     "core/meta/journal/lead.c",
     "operators",
     {{"ALONE", "No leader is elected, because the cluster has a single metadata server."},
      {"FOLLOWING", "Another metadata server is the leader."},
      {"CLAIMING", "The leader is unresponsive, and this server is claiming leadership."},
      {"LEADING", "This metadata server is the leader."},
      {"DEPOSED", "Another metadata server has become the leader, and this one no longer serves requests."}}},
    {"clone",
     "core/client/clone.c",
     "clients",
     {{"NEW", "The copy has not started."},
      {"PLANNING", "The client asks which blocks the copy can share with its sources."},
      {"SHARING", "The client commits a copy that shares all its blocks."},
      {"COPYING", "The client downloads and uploads what cannot be shared, and commits the copy."},
      {"DONE", "The copy is stored."},
      {"FAILED", "The copy failed, or its outcome is unknown."}}},
    {"s3_request",
     "core/s3/server/states.c",
     "clients",
     {{"NEW", "The request has not arrived."},
      {"AUTHENTICATING", "The gateway looks up the access key and verifies the signature."},
      {"RECEIVING", "The gateway buffers the request body."},
      {"ASKING", "The gateway waits for a lookup, a change of a name, or the first bytes of an object."},
      {"STREAMING", "The gateway stores a large body while it arrives."},
      {"STORING", "The body is verified, and the gateway commits it."},
      {"CLONING", "The gateway copies an object, or joins the parts of a multipart upload."},
      {"SENDING", "The gateway sends an object while it reads the rest."},
      {"DONE", "The response is complete."},
      {"FAILED", "The request ended with an error, or its client disconnected."}}},
    {"snapshot",
     "core/meta/snapshots/take.c",
     "operators",
     {{"NONE", "The snapshot does not exist, and nothing is kept for it."},
      {"WAITING", "The leader waits for mounts with write-behind to store their queued changes."},
      {"TAKEN", "The snapshot exists. On entry, its journal record is not yet synced."},
      {"DELETED", "The snapshot was deleted or has expired, but its files are still kept."},
      {"SWEEPING", "The leader frees what no snapshot needs any more."}}},
    {"auth",
     "core/auth/auth.c",
     "operators",
     {{"LOADING", "The auth server reads its users and keys."},
      {"SERVING", "Users can log in."},
      {"STOPPING", "The auth server is flushing pending changes before it exits."}}},
    {"auth_role",
     "core/auth/rank.c",
     "operators",
     {{"UNKNOWN", "The auth server has not read its role from disk yet."},
      {"PRIMARY", "This auth server accepts changes to accounts and keys."},
      {"COPYING", "This server is a secondary without a complete copy, so it cannot be promoted."},
      {"SECONDARY", "This server has a complete copy of the primary's accounts and keys."},
      {"PROMOTING", "The secondary records on its disk that it is the primary."},
      {"REPLACED", "An operator has promoted another server, so this former primary exits."}}},
    {"recovery",
     "core/meta/failover/recovery.c",
     "operators",
     {{"IDLE", "The metadata server has not begun a recovery of the journal."},
      {"COMPARING", "The server compares its journal with those of etcd and the other metadata servers."},
      {"MARKING", "The server marks its data directory as restored."},
      {"REPLACING", "The server writes a checkpoint and begins a new journal in etcd."},
      {"DONE", "The journal is recovered."},
      {"FAILED", "The recovery was refused or has failed."}}},
    {"follower",
     "core/meta/failover/stream.c",
     "operators",
     {{"ABSENT", "The standby has not answered the leader on its present connection."},
      {"STREAMING", "The leader streams the journal to the standby."},
      {"FETCHING", "The standby cannot continue its journal, and must download a checkpoint."}}},
    {"conversion",
     "core/meta/copies/conversions.c",
     "operators",
     {{"PLANNED", "The metadata server has chosen the servers for the block's new form."},
      {"MAKING", "Data servers create the shards or replicas of the new form."},
      {"PROVING", "The new form is compared with the old one."},
      {"DONE", "The new form is proved, and the old one is being deleted."},
      {"GIVEN_UP", "The conversion has stopped; a later one continues with what it has made."}}},
    {"decoder",
     "core/data/shards/decoder.c",
     "inside",
     {{"FOOTER", "A data server fetches the checksums of a coded block."},
      {"IDLE", "The decoder holds no part of the block."},
      {"WAITING", "The decoder waits for memory."},
      {"FETCHING", "The decoder fetches a part of the block from the servers of its shards."},
      {"READY", "The part is decoded, and waits for the reader."}}},
    {"auth_store",
     "core/auth/store.c",
     "inside",
     {{"IDLE", "The auth server has no file operation in progress."},
      {"LISTING", "The auth server looks for the newest version of its accounts or keys file."},
      {"READING", "The auth server reads its accounts or keys file."},
      {"CREATING", "The auth server creates a new version of its accounts or keys file."},
      {"WRITING", "The auth server writes its accounts or keys file."},
      {"SYNCING", "The auth server syncs its accounts or keys file."},
      {"PUBLISHING", "The auth server renames the new accounts or keys file into place."},
      {"SYNCING_DIR", "The auth server syncs the directory."}}},
    {"meta_peer",
     "core/meta/server/conn.c",
     "inside",
     {{"STRANGER", "A client has connected but not yet authenticated."},
      {"CHECKING", "The client's token cannot be verified until the auth server's newer public keys arrive."},
      {"KNOWN", "The peer is authenticated."},
      {"CLOSED", "The connection is closed."}}},
    {"checkpoint",
     "core/meta/persist/checkpoint.c",
     "inside",
     {{"IDLE", "The metadata server is not writing a metadata checkpoint."},
      {"ROTATING", "The metadata server starts a new journal file before it writes the checkpoint."},
      {"CREATING", "The checkpoint file is created."},
      {"WALKING", "The full state is written to the checkpoint file."},
      {"SETTLING", "The metadata server waits until the journal holds all changes that the checkpoint contains."},
      {"SYNCING", "The checkpoint file is synced."},
      {"PUBLISHING", "The checkpoint file is renamed into place."},
      {"NAMING", "The metadata server syncs the directory that holds the checkpoint."},
      {"CLEANING", "The metadata server removes older checkpoints and journal files."},
      {"GIVING_UP", "The checkpoint failed; its file is removed."}}},
    {"write",
     "core/data/blocks/write.c",
     "inside",
     {{"RECEIVING", "A data server is receiving the block."},
      {"SYNCING", "The data server syncs the block file."},
      {"PUBLISHING", "The block file is renamed into place."},
      {"COMPARING", "The data server already has this block, and compares it with the newly received data."},
      {"NAMING", "The data server syncs the directory."},
      {"CHAINING",
       "This data server has stored the block and is waiting for the servers to which it forwarded the block."},
      {"ENDED", "The write has finished."}}},
    {"pass",
     "core/data/net/forward.c",
     "inside",
     {{"IDLE", "The block is not being forwarded yet."},
      {"SENDING", "The data server is forwarding the block to the next data server."},
      {"WAITING", "All data is sent; the next data server has not responded yet."},
      {"ENDED", "The next data server has responded, or this server has stopped waiting for it."}}},
};

#define ASKED_BY_OPERATORS \
    "Add an \"operator\" with \"status\", \"commands\" and \"shutdown\", who sends administrative requests."

/* Events with a way of their own. The others are explained by their kind. */
static const struct words events[] = {
    {"timeout", "Make the peer unresponsive with the fault \"stall\", \"partition\" or \"pause\", or lose its response "
                "with \"drop\"."},
    {"stranger",
     "Delay HELLO or JOIN with the fault \"delay\" for longer than the setting `request_timeout`, or take the auth server down until tokens expire."},
    {"slow", "No known scenario triggers this transition: a client would have to stop in the middle of a message."},
    {"idle", "Pause clients for several minutes."},
    {"open", "This transition occurs at the start of every run. To trigger it again later, use the fault \"reset\" "
             "or \"restart\"."},
    {"closed", "Break the connection while the component is in this state, with the fault \"reset\" or \"crash\"."},
    {"frame_bad", "Apply the fault \"corrupt\" to what the host receives."},
    {"unexpected", "Remove a running standby with the fault \"control_hosts\"."},
    {"replaced", "Use the fault \"half_open\" or \"impersonate\", so that a data server connects while its "
                 "old connection is still open."},
    {"exists", "Make a client send the same block twice: break its connection with the fault \"reset\" after all data "
               "has arrived."},
    {"damaged",
     "Corrupt the auth server's files with the fault \"bit_rot\", then make it restart with a temporary \"crash\"."},
    {"disk", "Every run performs this disk operation. To make it fail, use the fault \"disk_error\", \"disk_full\" or "
             "\"crash\"."},
    {"journal", "Slow down the metadata server's disk syncs with the fault \"sync_slow\"."},
    {"log", "Use two metadata servers (\"metadata\": 2 in \"cluster\"), and apply the fault \"crash\" or \"pause\" to "
            "the leader."},
    {"standby", "Use two metadata servers (\"metadata\": 2 in \"cluster\")."},
    {"source", "Add a \"put\" of several blocks to the workload, or run the swarm."},
    {"sink", "Add a \"get\" to the workload."},
    {"start", "This happens when a host starts. To repeat it during a run, use the fault \"restart\"."},
    {"load", "This happens when the auth server starts. To repeat it during a run, apply the fault \"restart\" to that "
             "server."},
    {"save", "Use the fault \"rotate_keys\"."},
    {"aborted", "Add an \"abort_put\" to the workload, or stall an upload for longer than the setting `upload_lease`."},
    {"ready", "Add the operation \"edit\", which changes a file through a mount, to the workload."},
    {"retry", "Let two mounts change the same file, for example with the workload operation \"calls\"."},
    {"failed", "Apply the fault \"crash\" to the data servers while a program on a mount writes a file."},
    {"full",
     "Exceed a connection limit: add \"clients\", or lower the setting `conns_max` or the limits in \"bounds\"."},
    {"fenced",
     "Cut a data server off from the metadata server with the fault \"partition\" while clients write to it."},
    {"events", "No known scenario triggers this transition: the data server would have to lose track of a block "
               "that it added or removed."},
    {"store_lost", "Restart the server on an empty disk with the fault \"start_on\", or remove its disk with the fault "
                   "\"disk_vanish\"."},
    {"token_expired", "Set a short `token_lifetime`, and take the auth server down."},
    {"key_ended", "Use the fault \"rotate_keys\": \"now\" to revoke the keys that sign tokens."},
    {"bad", "Apply the fault \"corrupt\" to what the client receives."},
    {"reset", "Apply the fault \"reset\" to the two hosts while a block is sent."},
    {"heartbeat_again", "Use the fault \"duplicate\" with \"message\": \"HEARTBEAT\"."},
    {"heartbeat_late", "Use the fault \"delay\" with \"message\": \"HEARTBEAT\", for longer than the setting "
                       "`heartbeat_interval`."},
    {"heartbeat_stale",
     "Apply the fault \"restart\" to a data server, then resend its old heartbeats with the fault \"replay\"."},
    {"heartbeat_forged", "Use the fault \"forge\" with \"message\": \"HEARTBEAT\"."},
    {"turn", "Read a file of several blocks while one data server is slow, so that a later block arrives first."},
    {"backup", ASKED_BY_OPERATORS},
    {"backup_data", ASKED_BY_OPERATORS},
    {"backup_end", ASKED_BY_OPERATORS},
    {"backup_files", ASKED_BY_OPERATORS},
    {"backup_pending", "Take a backup while the metadata server's disk is slow."},
    {"backup_read", ASKED_BY_OPERATORS},
    {"explain", ASKED_BY_OPERATORS},
    {"explain_page", ASKED_BY_OPERATORS},
    {"health", ASKED_BY_OPERATORS},
    {"health_done", ASKED_BY_OPERATORS},
    {"lost", ASKED_BY_OPERATORS},
    {"lost_page", ASKED_BY_OPERATORS},
    {"lost_remove", ASKED_BY_OPERATORS},
    {"nodes", ASKED_BY_OPERATORS},
    {"nodes_page", ASKED_BY_OPERATORS},
    {"nodes_2", ASKED_BY_OPERATORS},
    {"nodes_2_page", ASKED_BY_OPERATORS},
    {"without", ASKED_BY_OPERATORS},
    {"without_page", ASKED_BY_OPERATORS},
    {"rebalance", "Use the fault \"rebalance\": true."},
    {"rebalance_done", "Use the fault \"rebalance\": true."},
    {"forget", ASKED_BY_OPERATORS},
    {"trash", ASKED_BY_OPERATORS},
    {"trash_page", ASKED_BY_OPERATORS},
    {"versions", ASKED_BY_OPERATORS},
    {"versions_page", ASKED_BY_OPERATORS},
    {"NOT_FOUND", "Request a path that was removed."},
    {"EXISTS", "Add a \"put\" with \"if_absent\": true on a path that exists."},
    {"PRECONDITION_FAILED", "Let two mounts change the same file, or add an \"operator\" with \"commands\"."},
    {"DENIED", "Add an \"operator\" with \"accounts\", who tests permissions."},
    {"TOKEN_EXPIRED", "Add a workload step with \"token\": \"expired\"."},
    {"TOKEN_INVALID", "Add a workload step with \"token\": \"forged\"."},
    {"TOKEN_MISSING", "Add a workload step with \"token\": \"none\"."},
    {"TOKEN_NOT_YOURS", "Add a workload step with \"token\": \"stolen\"."},
    {"TOKEN_WRONG_ISSUER", "Add a workload step with \"token\": \"wrong_issuer\"."},
    {"LEASE_EXPIRED", "Cut a client off from the metadata server with the fault \"partition\" for longer than the "
                      "setting `upload_lease`."},
    {"UPLOAD_LOST", "Apply the fault \"crash\" to the metadata server during an upload."},
    {"BLOCK_LOST", "Apply the fault \"crash\", with \"unsynced\": \"lose\", to a data server just before a client "
                   "completes its upload."},
    {"BLOCK_CORRUPT", "Apply the fault \"corrupt\" to everything that a client sends, for two minutes."},
    {"DATA_LOST", "Apply the fault \"crash\" to as many data servers as a block has replicas."},
    {"NO_SPACE", "Use the fault \"disk_full\", or a small \"capacity\"."},
    {"NOT_ENOUGH_NODES", "Apply the fault \"crash\" to data servers until fewer remain than the replication factor."},
    {"UNREACHABLE",
     "Make the auth server or all data servers unreachable for a client, with the fault \"crash\" or \"partition\"."},
    {"TIMEOUT",
     "Make the servers unreachable for a client for more than two minutes, with the fault \"partition\" or \"pause\"."},
    {"UNAVAILABLE", "Apply the fault \"restart\" to the server, and send a request while it starts."},
    {"IO", "Apply the fault \"disk_error\" to all data servers for two minutes."},
    {"ABORTED", "Add the operation \"abort_put\" to the workload."},
    {"BAD_REQUEST", "Add an \"operator\" with \"commands\", or run the swarm."},
    {"RECEIPT_INVALID",
     "No known scenario triggers this transition: data servers would have to send invalid receipts on every retry."},
    {"TOO_LARGE", "Add a \"put\" of more than 1,048,576 blocks."},
};

#define LOSE_SESSION \
    "Cut the mount off from the metadata server with the fault \"partition\" for over a minute, while another mount uses " \
    "the same files."
#define FAIL_OVER "Apply the fault \"crash\" to the leader while a mount has locked files open."
#define UNMOUNT "Unmount in this state. A script can do that at a chosen moment."

/* These override `events` for one machine. A NULL event stands for all others of the machine. */
static const struct machine_event {
    const char *machine;
    const char *event;
    const char *words;
} machine_events[] = {
    {"lock", "deadlock", "Let two programs on one mount each wait for a POSIX lock that the other holds."},
    {"lock", "QUOTA_EXCEEDED", "Lock more than 1,024 ranges of a file, or let more than 1,024 programs wait."},
    {"lock", "ABORTED", "Interrupt a program while it waits for a lock."},
    {"lock", "error", "Make the servers unreachable with the fault \"partition\" while programs lock files."},
    {"lock", "session_over", LOSE_SESSION},
    {"lock", "SESSION_ENDED", LOSE_SESSION},
    {"lock", NULL, "Let several mounts lock the same file, with the workload operation \"database\" or \"calls\"."},
    {"lock_grant", "failover", FAIL_OVER},
    {"lock_grant", "session_over", LOSE_SESSION},
    {"lock_grant", NULL,
     "Let several mounts lock the same file, with the workload operation \"database\" or \"calls\"."},
    {"mount_session", "failover", FAIL_OVER},
    {"mount_session", "stop", UNMOUNT},
    {"mount_session", "idle", "Leave a mount without open files for more than 20 seconds."},
    {"mount_session", "REFUSED", "Use a mount while a metadata server of the first release is in the cluster."},
    {"mount_session", "DENIED", "Give a mount that has a session the token of another account."},
    {"mount_session", "error",
     "Cut a mount off from the metadata server with the fault \"partition\" for two minutes."},
    {"mount_session", "timeout", "Keep a file open on a mount, also while the metadata server is unreachable."},
    {"mount_session", "renewed",
     "Keep files open on a mount. A renewal has several pages only with thousands of them."},
    {"mount_session", "SESSION_ENDED", LOSE_SESSION},
    {"mount_session", "uncertain",
     "Cut a mount off with the fault \"partition\" for two minutes while it commits a locked file."},
    {"mount_session", NULL, "Add the operation \"edit\", which changes a file through a mount, to the workload."},
    {"meta_session", "failover", FAIL_OVER},
    {"meta_session", "restored", "Restore a metadata backup that was taken while a mount had a session."},
    {"meta_session", "displaced",
     "Open more than 1,024 sessions for one account while a libdfs session is in this state."},
    {"meta_session", "session_close", "Unmount, or end the session as an operator, while it is in this state."},
    {"meta_session", "wanted", LOSE_SESSION},
    {"meta_session", NULL, "Apply the fault \"pause\" to a mount for about a minute, with and without open files."},
    {"write_lease", "session_over", "Turn on \"write_behind\", and unmount or end the mount's session in this state."},
    {"write_lease", "error",
     "Turn on \"write_behind\", and cut the mount off with the fault \"partition\" for two minutes."},
    {"write_lease", NULL,
     "Turn on \"write_behind\", and let two mounts use one directory, for example with \"calls\"."},
    {"write_behind", "error",
     "Turn on \"write_behind\", and apply the fault \"disk_full\" or \"partition\" during \"untar\"."},
    {"write_behind", "doomed", "Turn on \"write_behind\", and make a change fail while later ones wait for it."},
    {"write_behind", "session_over",
     "Turn on \"write_behind\", and end the mount's session while changes are in flight."},
    {"write_behind", NULL, "Turn on \"write_behind\", and add \"untar\" or \"calls\" to the workload."},
    {"compaction", "stop", UNMOUNT},
    {"compaction", "error",
     "Make the servers unreachable with the fault \"partition\" when compaction enters this state."},
    {"compaction", "abandoned",
     "Apply the fault \"pause\" to the mount for 40 seconds when compaction enters this state."},
    {"compaction", NULL, "Make many small writes to a large file, as \"database\" does."},
    {"recovery", "disk", "Recover the journal. To make this step fail, apply the fault \"disk_error\" when it begins."},
    {"recovery", "forced", "Recover the journal while another metadata server is permanently down."},
    {"recovery", "EXISTS", "Recover the journal on two servers at once."},
    {"recovery", NULL,
     "Use several metadata servers and the fault \"journal\", with a journal that is lost and recovered."},
    {"follower", NULL, "Use three metadata servers, and keep one down until the leader has written a checkpoint."},
    {"conversion", NULL,
     "Label a directory as coded. To stop a conversion, crash a data server when it enters this state."},
    {"decoder", NULL, "Read a coded file. To interrupt the decoder, apply a fault when it enters this state."},
    {"clone", "TOO_LARGE", "Copy a file that has thousands of extents."},
    {"clone", "REFUSED", "Add a \"copy\", and raise the replication with \"set\" during it."},
    {"clone", NULL, "Add a \"copy\" to the workload. To make it fail, apply \"partition\" when it enters this state."},
    {"s3_request", NULL, "Add \"s3\" with \"flaws\". To make a request fail, apply a fault when it enters this state."},
    {"snapshot", "start", "Change a file after a \"snapshot\", and then restart the leader."},
    {"snapshot", NULL, "Add an \"operator\" with \"snapshots\". They wait only for mounts with \"write_behind\"."},
    {"auth_role", "command", "Use two auth servers (\"auth\": 2 in \"cluster\"), and the fault \"promote\"."},
    {"auth_role", "load", "Use two auth servers (\"auth\": 2 in \"cluster\"), and restart one that has this role."},
    {"auth_role", "error", "Apply the fault \"disk_error\" to the secondary when it enters PROMOTING."},
    {"auth_role", NULL,
     "Use two auth servers and the fault \"promote\" or \"control_hosts\", and cut the primary off for a while."},
};

static const char *const by_kind[DFS_CAUSE_KIND_COUNT] = {
    [DFS_CAUSE_MESSAGE] = ("Make the message arrive while the component is in this state: use the "
                           "fault \"delay\" or \"duplicate\", or let the message trigger a fault (the key \"on\")."),
    [DFS_CAUSE_STATUS] = "Add a workload step or a fault that makes an operation end with this status.",
    [DFS_CAUSE_TIMER] = "Make the scenario long enough for the timer to expire.",
    [DFS_CAUSE_CONNECTION] = "Apply the fault \"reset\" to the two hosts.",
    [DFS_CAUSE_DISK] = "Apply the fault \"disk_error\", \"disk_full\" or \"disk_slow\" to the host.",
    [DFS_CAUSE_LOCAL] = "Add a \"put\" or a \"get\" to the workload.",
    [DFS_CAUSE_COMMAND] = "Add an operation to \"workload\".",
    [DFS_CAUSE_INNER] = "No single fault causes this event; try different faults on the host.",
};

static const struct machine_words *find_machine(const char *machine)
{
    for (size_t i = 0; i < sizeof machines / sizeof machines[0]; i++) {
        if (strcmp(machines[i].machine, machine) == 0)
            return &machines[i];
    }
    return NULL;
}

const char *sim_state_words(const char *machine, const char *state)
{
    const struct machine_words *found = find_machine(machine);

    for (const struct words *words = found != NULL ? found->states : NULL; words != NULL && words->name != NULL;
         words++) {
        if (strcmp(words->name, state) == 0)
            return words->words;
    }
    return NULL;
}

const char *sim_machine_noticed_by(const char *machine)
{
    const struct machine_words *found = find_machine(machine);

    return found != NULL ? found->noticed_by : "inside";
}

const char *sim_machine_source(const char *machine)
{
    const struct machine_words *found = find_machine(machine);

    DFS_ASSERT(found != NULL); /* a test checks all machines */
    return found->source;
}

bool sim_transition_is_reachable(const char *machine, const char *from, const char *event)
{
    static const struct {
        const char *machine, *from, *event;
    } unreachable[] = {
        /* Simulated hosts follow the protocol, check the role of their peer, and have valid certificates. */
        {"auth", "LOADING", "unexpected"},
        {"auth", "SERVING", "unexpected"},
        {"meta_peer", "STRANGER", "unexpected"},
        {"data_link", "OPEN", "unexpected"},
        /* A scenario cannot make a client's buffer pool smaller than a frame. */
        {"get", "READING", "TOO_LARGE"},
    };

    for (size_t i = 0; i < sizeof unreachable / sizeof unreachable[0]; i++) {
        if (strcmp(unreachable[i].machine, machine) == 0 && strcmp(unreachable[i].from, from) == 0 &&
            strcmp(unreachable[i].event, event) == 0)
            return false;
    }
    return true;
}

const char *sim_event_reached_by(const char *machine, const char *event)
{
    enum dfs_cause_kind kind = DFS_CAUSE_INNER;

    for (size_t i = 0; i < sizeof machine_events / sizeof machine_events[0]; i++) {
        const struct machine_event *row = &machine_events[i];

        if (strcmp(row->machine, machine) == 0 && (row->event == NULL || strcmp(row->event, event) == 0))
            return row->words;
    }
    for (size_t i = 0; i < sizeof events / sizeof events[0]; i++) {
        if (strcmp(events[i].name, event) == 0)
            return events[i].words;
    }
    (void)dfs_cause_find(event, &kind, NULL);
    return by_kind[kind];
}
