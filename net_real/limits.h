/* limits.h - all sizes, counts and times of the real host, with their reasons. */
#ifndef DFS_NET_REAL_LIMITS_H
#define DFS_NET_REAL_LIMITS_H

/* Connections ---------------------------------------------------------------------------------------------------- */

/* Default of connections_max: 4,096 TLS streams are about 250 MiB of TLS buffers. */
#define DFS_REAL_CONNECTIONS_DEFAULT 4096

/* Of connections_max, this part is kept for clients that are told why they are refused. One in sixteen. */
#define DFS_REAL_REFUSED_PART 16

/* Accepted connections during their handshake; one more ends the oldest. A handshake takes milliseconds, so real
 * clients get through a flood of connections that send nothing. */
#define DFS_REAL_HANDSHAKES_MAX 256

/* The low 20 bits of a dfs_conn are its slot. The other 44 count up, so that no handle is used twice. */
#define DFS_REAL_CONNECTION_SLOT_BITS 20

/* Connections that the kernel accepts while the loop is busy. Linux limits this to net.core.somaxconn. */
#define DFS_REAL_BACKLOG 1024

/* A handshake costs 1-2 ms, so this many at a time delay other connections by at most 10 ms. */
#define DFS_REAL_ACCEPTS_PER_TURN 8

/* Pause after accept() ran out of descriptors: trying again at once would spin. */
#define DFS_REAL_ACCEPT_PAUSE_MS 100

/* Default of handshake_ms, for TCP connect and TLS handshake together. Longer than three retransmissions of a SYN (7
 * s), but a person can still wait for it. */
#define DFS_REAL_HANDSHAKE_MS 10000

/* Time for a closed connection to send its queue to a peer that does not read. */
#define DFS_REAL_DRAIN_MS 10000

/* After the last byte, the connection waits this long for the peer's end. Closing while unread bytes remain makes the
 * kernel send RST, which would overtake the last frame. */
#define DFS_REAL_LINGER_MS 2000

/* Bytes that a closed connection still reads and drops. */
#define DFS_REAL_LINGER_BYTES (16 * 1024 * 1024)

/* A connection ends when sent bytes are not acknowledged for this time (TCP_USER_TIMEOUT). The kernel also counts time
 * in which a live peer grants no window, so this is also the longest back-pressure that a stream survives. A machine's
 * own deadlines are shorter. */
#define DFS_REAL_USER_TIMEOUT_MS 60000

/* An idle peer that vanished is found after 30 + 3 x 10 s. */
#define DFS_REAL_KEEPALIVE_IDLE_S 30
#define DFS_REAL_KEEPALIVE_INTERVAL_S 10
#define DFS_REAL_KEEPALIVE_COUNT 3

/* Bytes that one connection may read, and write, in one turn of the loop. Two bulk frames take 1.5 ms of TLS, then the
 * other connections follow. A smaller number would only add polls. */
#define DFS_REAL_TURN_BYTES (512 * 1024)

/* A connection that brought as much has what follows from it sent at once. Otherwise that waits until all ready
 * connections were read, because a system call for each small frame costs more than the frame. */
#define DFS_REAL_SETTLE_BYTES (64 * 1024)

/* Smaller pieces of work stay on the loop's thread, because two wake-ups would cost more than they save. */
#define DFS_REAL_LOAN_BYTES_MIN (64 * 1024)

/* Size of a chunk of queued control bytes: one TLS record. */
#define DFS_REAL_CHUNK_BYTES 16384

/* Buffer for small encrypted records, and for the rest of a full record that the kernel took in part. One send() then
 * serves several. */
#define DFS_REAL_OUT_BYTES (64 * 1024)

/* A reader is woken when this many of the announced bytes have arrived: two segments of the loopback device, or the
 * rest if it is worth a system call. A wake-up costs as much as decrypting 16 KiB. */
#define DFS_REAL_AWAIT_BYTES_MIN (16 * 1024)
#define DFS_REAL_AWAIT_BYTES_MAX (128 * 1024)

/* TLS reads this far ahead: two records with each recv(). Rates are the same from 17 to 128 KiB, but idle streams then
 * use more memory. */
#define DFS_REAL_READ_AHEAD_BYTES (33 * 1024)

/* Bulk bytes outside TLS come in parts of this size: one tag and one send() each. It is a frame of the usual size, and fits the processor's cache. Parts of 64 KiB
 * cost the servers a tenth more time. */
#define DFS_CLEAR_PART_BYTES (256 * 1024)

/* Then the socket is read this far ahead: the head of the next frame. More would be copied twice. */
#define DFS_CLEAR_AHEAD_BYTES 2048

/* Shorter bulk outside TLS is copied, as small TLS records are. So one system call sends several, or reads several, which saves a third of the time with 4 KiB. */
#define DFS_CLEAR_SMALL_BYTES (16 * 1024)

/* TLS ------------------------------------------------------------------------------------------------------------ */

/* An AES-GCM key is good for 2^24.5 full records (RFC 8446, 5.5). A pooled connection can pass that (256 GiB), so keys
 * are renewed earlier. */
#define DFS_TLS_RECORDS_PER_KEY (UINT64_C(1) << 24)

/* Longest certificate chain that a peer may send. A P-256 certificate has 600 bytes. */
#define DFS_TLS_CHAIN_BYTES_MAX (16 * 1024)

/* Sessions remembered for resumption: one for each node of the largest cluster. */
#define DFS_TLS_SESSIONS_MAX DFS_NODES_MAX

/* A ticket's lifetime. The certificate check behind a resumed session is at most this old. */
#define DFS_TLS_SESSION_SECONDS 3600

/* Largest file with certificates or keys. */
#define DFS_TLS_FILE_BYTES_MAX (256 * 1024)

/* Datagrams ------------------------------------------------------------------------------------------------------ */

/* Heartbeats of a large cluster come in bursts, and streams must still get their turn. */
#define DFS_UDP_DATAGRAMS_PER_TURN 64

/* The kernel keeps the heartbeats of DFS_NODES_MAX nodes in this while the loop is busy. */
#define DFS_UDP_RECEIVE_BYTES (4 * 1024 * 1024)

/* What the kernel counts for a small datagram that waits: 425,984 bytes of buffer hold 512 heartbeats. */
#define DFS_UDP_DATAGRAM_COST 832

/* Attempts to find a port that is free for both TCP and UDP. */
#define DFS_UDP_PORT_TRIES 16

/* Files ---------------------------------------------------------------------------------------------------------- */

/* Threads mostly wait for the disk. Eight syncs at once can share one commit of the file system's journal. */
#define DFS_POOL_THREADS_DEFAULT 8
#define DFS_POOL_THREADS_MAX 64

/* Descriptors kept open for reading. */
#define DFS_DISK_READ_FILES_MAX 256

/* Write-back starts after this many written bytes of a file, so that the sync at the end is short. Smaller files (a
 * small block, a log record) are synced at once anyway. */
#define DFS_DISK_EARLY_BYTES (512 * 1024)

/* Files from this size on get their room when they are made, so that a disk that is nearly full refuses them at once. */
#define DFS_DISK_RESERVE_BYTES (64 * 1024)

/* A write of less takes no longer than waking the loop for its answer. */
#define DFS_DISK_BRIEF_BYTES (64 * 1024)

/* Local sources and sinks registered at a time. */
#define DFS_LOCAL_FILES_MAX 65536

/* The log over etcd ---------------------------------------------------------------------------------------------- */

/* A server that sends nothing for two fifths of lead_timeout is given up: so a beat can be sent to a second one before the
 * lease ends, which lasts four fifths. Appends get the whole of it, because etcd waits for the disks of two members. */
#define DFS_ETCD_SILENCE_FIFTHS 2
#define DFS_ETCD_APPEND_FIFTHS 5

/* A member of etcd that is asked how it is counts as absent after this silence. */
#define DFS_ETCD_MEMBER_SILENCE_NS (2 * DFS_SECONDS)

/* A member's page of metrics has more than 100 KB, so it is fetched less often than its status. */
#define DFS_ETCD_METRICS_EVERY_NS (15 * DFS_SECONDS)

/* Batches that a READ asks for: few at first, since each may have DFS_LOG_BATCH_BYTES_MAX, and more while they are small.
 * 64 of the largest are 32 MiB. */
#define DFS_ETCD_BATCHES_FIRST 2
#define DFS_ETCD_BATCHES_MAX 64

/* The longest answer: those 64 batches, their keys, and the record of every server. */
#define DFS_ETCD_ANSWER_BYTES_MAX (33 * 1024 * 1024)

/* Batches that one transaction of a TRIM removes. etcd does nothing else meanwhile, and beats have to get through. */
#define DFS_ETCD_TRIM_BATCHES 10000

/* libcurl takes this much of a request at a time. A full batch is one piece. */
#define DFS_ETCD_UPLOAD_BYTES (1024 * 1024)

/* A server's address and the name of a call. */
#define DFS_ETCD_URL_BYTES 384

/* Faults --------------------------------------------------------------------------------------------------------- */

#define DFS_REAL_CUTS_MAX 1024      /* a partition of a large test cluster lists every host */
#define DFS_FAULT_DELAYED_MAX 65536 /* datagrams held back at a time; more are dropped */

#endif
