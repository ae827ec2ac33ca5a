/*
 * cause.h - the events that change the states of machines (core/base/gate.h), and the words for them.
 *
 * A cause is one of three: a message's name in lower case ("put_plan"), the name of a status in capitals ("NO_SPACE"),
 * or a name of the list below. A status tells how an operation ended.
 */
#ifndef DFS_CORE_WIRE_CAUSE_H
#define DFS_CORE_WIRE_CAUSE_H

#include <stdint.h>

/* X(KIND, "kind") */
#define DFS_CAUSE_KIND_MAP(X) \
    X(MESSAGE, "message") \
    X(STATUS, "status") \
    X(TIMER, "timer") \
    X(CONNECTION, "connection") \
    X(DISK, "disk") \
    X(LOCAL, "local file") \
    X(COMMAND, "command") \
    X(INNER, "inner") /* another machine of the same role, or the machine's own decision */

enum dfs_cause_kind {
#define X(NAME, name) DFS_CAUSE_##NAME,
    DFS_CAUSE_KIND_MAP(X)
#undef X
        DFS_CAUSE_KIND_COUNT
};

const char *dfs_cause_kind_name(enum dfs_cause_kind kind);

/* X(KIND, name, "what the machine never did") */
#define DFS_CAUSE_MAP(X) \
    X(TIMER, timeout, "reached a timeout or a scheduled time") \
    X(TIMER, stranger, "timed out on a connection whose peer did not authenticate") \
    X(TIMER, slow, "timed out on an incomplete message") \
    X(TIMER, idle, "became idle") \
    X(CONNECTION, open, "established its connection") \
    X(CONNECTION, closed, "lost its connection") \
    X(CONNECTION, sent, "finished sending a block") \
    X(CONNECTION, frame_bad, "received a malformed message") \
    X(CONNECTION, unexpected, "received an unexpected message") \
    X(CONNECTION, standby, "contacted a metadata server that is not the leader") \
    X(CONNECTION, replaced, "was replaced by a newer connection from the same node") \
    X(DISK, disk, "completed a disk operation") \
    X(DISK, exists, "found that the file already exists") \
    X(DISK, stored, "stored a block and got replies from the data servers that it forwarded the block to") \
    X(DISK, damaged, "read a corrupt file") \
    X(DISK, journal, "finished waiting for a journal write") \
    X(DISK, log, "received a response from the shared journal") \
    X(LOCAL, source, "read its local file") \
    X(LOCAL, sink, "wrote its local file") \
    X(COMMAND, command, "received a command") \
    X(COMMAND, start, "was started") \
    X(COMMAND, stop, "was told to stop") \
    X(COMMAND, load, "was asked to load its state from disk") \
    X(COMMAND, save, "was asked to save its state to disk") \
    X(INNER, begin, "was started by its parent operation") \
    X(INNER, aborted, "was aborted by its parent operation") \
    X(INNER, ready, "was ready for its next step") \
    X(INNER, retry, "had to ask the metadata server again to commit its upload") \
    X(INNER, failed, "failed to upload its changes") \
    X(INNER, full, "reached the connection limit") \
    X(INNER, fenced, "stopped accepting writes because its heartbeats were not acknowledged") \
    X(INNER, turn, "got its turn after waiting in a queue") \
    X(INNER, events, "lost track of which blocks it had added or removed") \
    X(INNER, request, "received a request") \
    X(INNER, store_lost, "learned that the data directory was lost") \
    X(INNER, token_expired, "found that its peer's token had expired") \
    X(INNER, key_ended, "found that the signing key of its peer's token had expired") \
    X(INNER, bad, "received invalid data") \
    X(INNER, reset, "closed its connection while handling a message") \
    X(INNER, heartbeat_again, "received a duplicate heartbeat") \
    X(INNER, heartbeat_late, "received an out-of-order heartbeat") \
    X(INNER, heartbeat_stale, "received a heartbeat sent before the data server last joined") \
    X(INNER, heartbeat_forged, "received a heartbeat that failed authentication") \
    X(INNER, error, "failed with an error") \
    X(INNER, failover, "saw another metadata server become the leader") \
    X(INNER, session_over, "lost or closed its session") \
    X(INNER, cached, "found that its mount already had the range") \
    X(INNER, conflict, "found that another owner holds a conflicting lock") \
    X(INNER, deadlock, "found that waiting would deadlock") \
    X(INNER, withdrawn, "withdrew its request in favor of a newer message") \
    X(INNER, wanted, "held something that another client asked for") \
    X(INNER, displaced, "had to make way for a new session") \
    X(INNER, restored, "was found in metadata that was restored or recovered") \
    X(INNER, uncertain, "could not learn whether a change was applied") \
    X(INNER, discarded, "discarded the locks and writes of its lost session") \
    X(INNER, created, "belonged to a directory that the mount was creating") \
    X(INNER, drained, "had no more queued changes") \
    X(INNER, batch_full, "was released because many changes were queued") \
    X(INNER, urgent, "was released because a program or another host was waiting") \
    X(INNER, doomed, "depended on a change or a session that had failed") \
    X(INNER, abandoned, "found that its file or its session was no longer usable") \
    X(INNER, newest, "found that no other server has newer changes") \
    X(INNER, forced, "was told to continue by --force") \
    X(INNER, synced, "learned that it has all changes of the primary")

/* Room for a name. */
#define DFS_CAUSE_BYTES 32

/* Copies the first name of `names`, a list as in struct dfs_path. Returns the rest of the list, or NULL at its end. */
const char *dfs_cause_next(const char *names, char ret_name[DFS_CAUSE_BYTES]);

/* The cause of a message: "put_plan" for DFS_MSG_PUT_PLAN. Static memory. */
const char *dfs_cause_of_message(uint32_t number);

/* Finds the kind of a cause; false for an unknown name. `ret_words` (may be NULL) gets the words for "never ...", which
 * tell what the machine did. They are static for the list above, and NULL for messages and statuses, whose names say
 * enough. */
bool dfs_cause_find(const char *name, enum dfs_cause_kind *ret_kind, const char **ret_words);

#endif
