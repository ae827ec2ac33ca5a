/*
 * faults.h - the fault model: what the simulated world does to machines, and what it never does.
 *
 * Both sides rely on this list. Whatever stands under "does" may happen at any time that the scenario and the seed
 * choose, so a machine that breaks under it has a bug. Whatever stands under "never" does not happen, so no machine
 * must handle it, and a world that does it has a bug. Real systems fail in more ways. A new kind of fault is added here
 * before it is built.
 *
 * Each choice below is a random draw by key (prf.h). So the same seed makes the same choices, and removing one event
 * does not change others.
 *
 * Datagrams (link.h)
 *   does    lose, repeat, delay and reorder them, each with its own probability; delay them by bandwidth; drop them
 *           when they would wait longer than queue_max_ns for a link or port; drop them when a cut begins while they
 *           are on their way, or when their receiver is down. A paused or busy receiver keeps SIM_INBOX_DATAGRAMS_MAX
 *           and loses the rest. A scenario may drop, delay or repeat the n-th datagram of a kind. It may also send
 *           forged datagrams and exact copies of earlier ones, under any sender's address. Streams cannot be forged:
 *           only an end with the keys sends.
 *   never   changes, cuts or joins their bytes; delivers them to another host than the addressed one.
 *
 * Streams (stream.c, connect.c, pipe.c)
 *   does    deliver late, with another latency for each segment; deliver in pieces of any length, down to single bytes,
 *           without regard to frames; after a lost packet, hold everything behind it for 1 ... 4 round trips;
 *           between sites also send more slowly after losses, as TCP does (pipe.c, window_wait); share the
 *           bandwidth of a link in the order of sending; share the bandwidth of a host equally (port.h); stop the
 *           sender when SIM_STREAM_BUFFER_BYTES are not read; stall; lose one direction for ever without telling anyone
 *           (half open); break at any moment, which both ends see as UNREACHABLE, at different times; break in front of
 *           a frame that the scenario names, after all frames before it.
 *           If a partition cuts the direction of the bytes, they wait. If it cuts only the way back, at most
 *           SIM_STREAM_WINDOW_BYTES still arrive and the rest waits. After the heal both go on within
 *           SIM_HEAL_DELAY_MAX_NS. No cut and no silence ends a stream, however long it lasts: machines need deadlines.
 *           When a stream breaks, the other end is told once (a reset). If a cut loses the reset, that end stays open
 *           until it sends something and the other host refuses it.
 *   never   loses, repeats, changes or reorders bytes; delivers bytes that were not sent, or any after EV_CLOSED;
 *           reports an orderly end before everything sent in front of it was read.
 *
 * Connects
 *   does    take 1.5 round trips, and longer when packets are lost; wait for ever while either direction is cut, or the
 *           other host has no power or is paused; go on after the heal; fail with UNREACHABLE after a round trip where
 *           no host listens; fail with UNREACHABLE or WRONG_CLUSTER when the other host shows a wrong identity, which a
 *           scenario may give it.
 *   never   gives a machine another identity of its peer than the scenario gave that host. Certificates themselves
 *           (chains, expiry, TLS) are not simulated; the tests of net_real cover them.
 *
 * Partitions (partition.h)
 *   does    cut any sets of hosts from each other, both ways or one way, several at a time and overlapping;
 *           stop only new connections, as a firewall does; stop only large frames, as a wrong MTU does.
 *
 * Hosts (world.h)
 *   does    crash between any two steps: the machine loses its memory, everything that had not left the host, and
 *           everything that had arrived and was not read. A crash as by SIGKILL resets streams and refuses connects. A
 *           crash by loss of power is silent, until the host is up again and refuses what it does not know;
 *           restart with the files of the disk and with other random draws;
 *           stop cleanly: streams end in order and the disk keeps everything;
 *           pause: the machine does not run, messages wait and deadlines pass; the disk completes what it was given;
 *           be slow: every step occupies the host for a time;
 *           have wrong clocks: the wall clock is off by any amount and may jump either way, and both clocks are fast or
 *           slow by up to SIM_DRIFT_PPM_MAX. The monotonic clock of each host begins at another value;
 *           exist twice: a second host has a copy of the stable storage and the identity of the first;
 *           start on another disk: an empty one, an earlier copy of its own, or a copy of another host's; later on its
 *           own again;
 *           run out of descriptors or memory: it can neither open files nor connect nor accept; open files and streams
 *           go on;
 *           resolve a name to another machine, or to an address that no host has;
 *           flip a bit of block bytes in a client's buffer, after their checksum was made and before they are sent. All
 *           receivers get the changed bytes, also when they are sent again. The memory of servers never changes so.
 *   never   crashes in the middle of a step; lets the monotonic clock run backwards or jump; steps a machine before its
 *           deadline without an event, or twice at once; changes a machine's memory in any other way.
 *
 * Disks (disk_sim.h, disk_crash.c)
 *   does    answer late, in any order between names; take longer under load, and by a factor under the fault `slow`,
 *           which can also slow syncs alone;
 *           be full: CREATE and every WRITE that needs room get NO_SPACE; reserved room can be written, and removing
 *           works;
 *           fail any operation with IO or NO_SPACE, by probability, count or number. A failed operation has no effect,
 *           except SYNC. Each page that a failed SYNC covered is written nevertheless, reverted to what was stored, or
 *           kept in memory as if it were clean. In the last case no later SYNC writes it, though it answers OK;
 *           vanish: the directory is empty, open files fail for ever and none can be created. Later it comes back with
 *           its files;
 *           rot: flip single bits of stored files;
 *           read wrongly: one page of the answer is stale (as it was stored before an unsynced write, otherwise zeros),
 *           or comes from another file (at the same offset);
 *           lose data at a crash. This concerns pending operations, and names and pages that no completed sync covers
 *           and that are younger than SIM_WRITE_BACK_NS; the host has written older ones back by itself:
 *             lose     pending operations were not carried out; names and contents are those on stable storage
 *             keep     everything was carried out and kept
 *             torn     each pending operation was carried out or not (on one name, none after one that was not); the
 *                      names of each file stop somewhere between the stored and the present one, independently of other
 *                      files; each sector of SIM_SECTOR_BYTES of an unsynced page is the new or the stored one (zeros
 *                      if nothing was stored); a file that grew ends anywhere between its old and its new size
 *             seeded   lose, keep or torn for each file, chosen separately for names and contents
 *             cached   only the process was killed: pending operations were carried out or not, and everything else
 *                      stays in memory, unsynced. The next loss of power decides about it, whether a new process runs
 *                      by then or not
 *           A page that a failed SYNC left in memory as clean is lost in every mode.
 *   never   loses what a completed SYNC or SYNC_DIR covers, except by rot; lets a SYNC cover a write whose EV_DISK came
 *           after the SYNC was submitted, or a SYNC_DIR such a name; leaves a renamed file under both names or under
 *           none; gives one name to two files; tears inside a sector; mixes the contents of files at a crash; writes at
 *           a wrong place (to a reader, lost and misdirected writes look like the wrong reads and the rot above); loses
 *           what an earlier crash kept; changes the order of operations on one name, except among reads.
 *
 * Logs, the journal that several metadata servers share (log_sim.h)
 *   does    carry out each operation at one moment, after its way there; answers travel back on their own. Several under way happen in any order.
 *           Links and partitions between a server and the log count: operations and answers are late after lost packets, and wait while a cut stops them;
 *           answer UNAVAILABLE to whoever has waited for patience_ns. The operation was not done (lost on the way there), was done (lost on the way back), or
 *           is done later: after that answer, behind later operations of the same server, for up to SIM_LOG_LATE_MAX_NS. Its conditions count at that moment;
 *           be without a majority: nothing is carried out, and what arrives waits, for ever or until there is one;
 *           be full, by a fault or because it has stored more than its quota, history included: whatever writes gets NO_SPACE;
 *           refuse COMPACT, and compact by itself or not; have members in several sites, of which one that is cut off from the others does nothing;
 *           answer EXISTS to an APPEND that it has just carried out, because something on the way has sent it twice;
 *           be put back from a snapshot by an operator: it is what it was then, whatever it has answered since.
 *   never   does what a condition forbids; loses or changes what was answered OK, unless it is put back; shows a READ a state older than one that was
 *           answered before the READ was submitted; loses anything when its members or the servers restart; answers after a machine has its answer.
 *
 * Local files of clients (world.h)
 *   does    answer a little later; fail where the scenario's source or sink fails.
 *   never   loses or changes bytes.
 *
 * Not simulated: the amount of memory, processors (a step takes no time or a fixed one), threads, routes between hosts,
 * fragmentation, and the bytes of TLS.
 */
#ifndef DFS_NET_SIM_FAULTS_H
#define DFS_NET_SIM_FAULTS_H

#include "core/base/time.h"

#include <stddef.h>

/* Limits ----------------------------------------------------------------------------------------------------------- */

/* The datagrams that can wait for a paused or busy host. The default receive buffer of Linux has room for about as many
 * small ones. */
#define SIM_INBOX_DATAGRAMS_MAX 256

/* The bytes of one direction of a stream that may be sent and not read: the socket buffers of both ends. */
#define SIM_STREAM_BUFFER_BYTES ((size_t)4 * 1024 * 1024)

/* The bytes that still arrive while the way back is cut, so that no acknowledgement returns. */
#define SIM_STREAM_WINDOW_BYTES ((size_t)64 * 1024)

/* A stream that a partition stopped goes on within this time after the heal (retransmission back-off). */
#define SIM_HEAL_DELAY_MAX_NS (1 * DFS_SECONDS)

/* How late a log may carry out an operation of which the server has already heard that its outcome is not known. */
#define SIM_LOG_LATE_MAX_NS (10 * DFS_SECONDS)

#endif
