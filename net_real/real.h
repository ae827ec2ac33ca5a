/*
 * real.h - the env of core/env/env.h over the operating system: one machine, one loop, one host.
 *
 * A host is made from a configuration, gives out the env with which the machine is created, and then runs it:
 *
 *     dfs_real_config_init(&config);              ... fill in ...
 *     status = dfs_real_new(&config, words, &real);
 *     machine = x_new(dfs_real_env(real), ...);
 *     dfs_real_run(real, x_step_untyped, machine); (until dfs_real_stop)
 *     x_free(machine);
 *     dfs_real_free(real);
 *
 * One thread (that of dfs_real_run) steps the machine and drives all connections. With `io_threads`, others send and
 * receive large frames for it. Only the host's pool threads touch files. The host asserts that no event reaches the
 * machine during a step.
 *
 * Functions are for the loop's thread (or for any one thread before the loop runs), except those marked "any thread".
 *
 * Clocks: `mono` is CLOCK_BOOTTIME, which goes on while the computer sleeps. A data server that slept beyond the end of
 * its lease must notice that when it wakes; CLOCK_MONOTONIC would hide it. `wall` is CLOCK_REALTIME. Both are read when
 * the event is delivered.
 */
#ifndef DFS_NET_REAL_REAL_H
#define DFS_NET_REAL_REAL_H

#include "core/env/env.h"
#include "net_real/clear_bulk.h"
#include "net_real/endpoint.h"
#include "net_real/fault.h"
#include "net_real/limits.h"
#include "net_real/local_file.h"

#include <stddef.h>
#include <stdint.h>

struct dfs_real;
struct dfs_log_engine;

/* Configuration ---------------------------------------------------------------------------------------------------- */

/* A certificate or key: the text itself, or the path of a file with it. The text has precedence. Both NULL: none. */
struct dfs_real_pem {
    const char *text;
    const char *path;
};

enum dfs_real_udp {
    DFS_REAL_UDP_NONE,      /* the host drops datagrams */
    DFS_REAL_UDP_SAME_PORT, /* metadata: the UDP port has the number of the TCP port */
    DFS_REAL_UDP_EPHEMERAL  /* data servers: the system chooses a port at the first datagram */
};

enum dfs_real_level { DFS_REAL_ERROR, DFS_REAL_WARNING, DFS_REAL_INFO, DFS_REAL_DEBUG };

/* Where the log of core/env/log.h is kept. */
struct dfs_real_journal {
    const struct dfs_log_engine *engine; /* dfs_log_etcd (etcd/log_etcd.h); NULL: this host has no log */
    const char *servers;                 /* "https://h1:2379,https://h2:2379"; http only on loopback */
    const char *learned_servers;         /* as stored from struct dfs_learned, or NULL */
    struct dfs_real_pem ca;
    struct dfs_real_pem certificate;
    struct dfs_real_pem key;
    dfs_duration_ns lead_timeout_ns; /* how long the engine may be silent follows from it */
};

/* The machine's step function. It casts `machine` to its own type. */
typedef dfs_time_ns (*dfs_real_step)(void *machine, const struct dfs_event *event);

/* dfs_real_new copies all of it. */
struct dfs_real_config {
    enum dfs_role role;
    struct dfs_id cluster; /* zero: the cluster of the CA, for a client that knows only the CA */
    struct dfs_id node;    /* nodes only */

    bool listens;           /* clients do not */
    struct dfs_addr listen; /* port 0: the system chooses one, see dfs_real_port; an ip of zeros is every address */
    bool binds_source;      /* streams are opened from `source` (its port is ignored); otherwise the system chooses */
    struct dfs_addr source;
    enum dfs_real_udp udp;

    /* Servers need all three. A client needs the CA; its own certificate is optional and may be self-signed. */
    struct dfs_real_pem certificate;
    struct dfs_real_pem key;
    struct dfs_real_pem ca;

    const char *disk_directory; /* NULL: no disk; locked against a second process */
    /* For a rehearsal of the start: the host changes no file and connects to nobody. As soon as the machine wants to change
     * a file, it has accepted the directory, and dfs_real_poll returns false. */
    bool only_looks;
    struct dfs_real_journal journal;
    enum dfs_clear_bulk
        clear_bulk;           /* how much bulk goes outside TLS to and from peers that allow it too (net_clear.h) */
    bool follows_transport;   /* the transport of the cluster map, if it has one, overrides clear_bulk */
    const char *congestion;   /* TCP congestion control; NULL or "": the system's default, but reno on loopback */
    unsigned disk_threads;    /* threads of the pool for files */
    unsigned io_threads;      /* for large frames and dfs_real_offload; 0: the loop's thread does that work */
    bool keeps_frames;        /* the loop's thread sends and receives large frames even with `io_threads` */
    unsigned connections_max; /* accepted connections, without those of nodes of the cluster */
    unsigned handshake_ms;    /* time for an accepted connection until the peer is known */
    unsigned connect_ms;      /* the same for an outgoing one, from its begin */
    /* dfs_endpoint_look_up, unless a test has names of its own. Runs in a thread of its own. */
    unsigned (*look_up)(const char *host, struct dfs_addr ret_addrs[DFS_ENDPOINTS_MAX], const char **ret_why);

    /* Called on the loop's thread with `ctx`; any may be NULL. `log` never gets a secret. */
    void *ctx;
    void (*log)(void *ctx, enum dfs_real_level level, const char *text);
    /* called during a step; if NULL, the notes of the machine go to `log` */
    void (*trace)(void *ctx, const struct dfs_trace *trace);
    /* called during a step, for the env's local.answer */
    void (*answer)(void *ctx, uint64_t command, const void *result);
    /* called during a step, when a local sink has every byte and is about to take its name: the last moment for dfs_local_sink_attributes */
    void (*finishing)(void *ctx, uint64_t sink);
    void (*signal)(void *ctx, int number); /* SIGTERM, SIGINT, SIGHUP; NULL: this host does not handle signals */
};

/* Sets all to zero, and numbers to their defaults (limits.h). */
void dfs_real_config_init(struct dfs_real_config *config);

/* Start and end ---------------------------------------------------------------------------------------------------- */

/*
 * Loads certificates, binds the sockets, opens the disk, starts the pool. Nothing is accepted before dfs_real_run.
 *
 * DFS_BAD_CONFIG   certificates or keys that cannot be read, do not belong together, or name another node; an address that
 *                  cannot be bound; an unknown congestion control; wrong servers of the journal. `ret_words` says which.
 * DFS_IO           the disk directory cannot be opened, or another process has it.
 */
enum dfs_status dfs_real_new(const struct dfs_real_config *copy_config, char ret_words[DFS_WORDS_BYTES_MAX],
                             struct dfs_real **ret_real);

/* NULL is fine. Do not call it while the host runs. Removes unfinished local sinks. */
void dfs_real_free(struct dfs_real *real);

/* Returns the env with which the machine is created. Without a disk directory its `disk` is NULL, without an engine its
 * `log`; every role has `local`. */
struct dfs_env dfs_real_env(struct dfs_real *real);

/* Returns an address that stands for the name of another host (names.h): for the machine, which knows no names. Call it
 * before the start, at most DFS_NAMES_MAX times. `known` is where the host was a moment ago; NULL: not known. */
struct dfs_addr dfs_real_name(struct dfs_real *real, const char *host, uint16_t port, const struct dfs_addr *known);

/* Returns the bound TCP port; 0: the host does not listen. */
uint16_t dfs_real_port(const struct dfs_real *real);

/*
 * Delivers START, then events until dfs_real_stop. On return every connection is closed, every disk operation has ended
 * without an answer, and nothing refers to the machine or to its buffers.
 */
void dfs_real_run(struct dfs_real *real, dfs_real_step step, void *machine);

/* The parts of dfs_real_run, for programs with a loop of their own. dfs_real_start delivers START. dfs_real_poll
 * handles events and waits at most `wait_ms` for more (0: not at all, -1: without limit); it returns false once
 * stopped. dfs_real_end closes everything, as dfs_real_run does at its end. */
void dfs_real_start(struct dfs_real *real, dfs_real_step step, void *machine);
bool dfs_real_poll(struct dfs_real *real, int wait_ms);
void dfs_real_end(struct dfs_real *real);

/* After dfs_real_end: another machine may be started. It finds the directory as after a restart; the ports have stayed
 * bound meanwhile. For hosts without local files. */
void dfs_real_renew(struct dfs_real *real);

/* The descriptor is readable when dfs_real_poll has something to do. It also has something to do after this many
 * milliseconds (-1: never). */
int dfs_real_descriptor(const struct dfs_real *real);
int dfs_real_timeout_ms(const struct dfs_real *real);

/* Any thread, also during a step or a signal callback: dfs_real_run returns soon, dfs_real_poll returns false. */
void dfs_real_stop(struct dfs_real *real);

/* Commands --------------------------------------------------------------------------------------------------------- */

/* Delivers EV_COMMAND at once. Never call it during a step. `argument` is only used during the call. */
void dfs_real_command(struct dfs_real *real, uint64_t id, uint32_t code, const void *argument);

/* Whether dfs_real_offload may be called. false once dfs_real_end has begun. */
bool dfs_real_has_io_threads(const struct dfs_real *real);
/* Whether those threads also send and receive large frames. */
bool dfs_real_lends_frames(const struct dfs_real *real);

/* Calls `work(ctx)` in an I/O thread, and then `done(ctx)` on the loop's thread, outside any step; dfs_real_end waits for
 * both. `work` must not block for long. `done` may release buffers of the machine. */
void dfs_real_offload(struct dfs_real *real, void (*work)(void *ctx), void (*done)(void *ctx), void *ctx);

/* Any thread: returns when the I/O threads are idle. They stay so until the loop runs again. */
void dfs_real_wait_for_io_threads(struct dfs_real *real);

/* Any thread: calls `function(ctx)` on the loop's thread, outside any step. dfs_real_end makes the calls that are left
 * when the loop ends, so that `ctx` can always be freed in `function`; their events are dropped. */
void dfs_real_call(struct dfs_real *real, void (*function)(void *ctx), void *ctx);

/* Whether a call of dfs_real_call or dfs_real_post has not begun yet. */
bool dfs_real_has_calls(struct dfs_real *real);

/* Any thread: calls dfs_real_command later on the loop's thread, and then release(argument) unless it is NULL. */
void dfs_real_post(struct dfs_real *real, uint64_t id, uint32_t code, void *take_argument,
                   void (*release)(void *argument));

/*
 * Reads certificates, keys and CA again, from the arguments or, where they are NULL, from their first source. Every new
 * connection uses them; established ones go on. Old session tickets are void. Those for the journal are always read from
 * their first source.
 *
 * DFS_BAD_CONFIG   as in dfs_real_new; all old ones stay in use.
 */
enum dfs_status dfs_real_reload(struct dfs_real *real, const struct dfs_real_pem *certificate,
                                const struct dfs_real_pem *key, const struct dfs_real_pem *ca,
                                char ret_words[DFS_WORDS_BYTES_MAX]);

/* Descriptors of the program ---------------------------------------------------------------------------------------- */

struct dfs_real_watch;

/* Calls `ready(ctx)` on the loop's thread, outside any step, whenever `descriptor` is readable. The caller keeps the
 * descriptor. NULL: the system refuses it. */
struct dfs_real_watch *dfs_real_watch(struct dfs_real *real, int descriptor, void (*ready)(void *ctx), void *ctx);

/* Call it before the descriptor is closed and before dfs_real_free. NULL is fine. */
void dfs_real_unwatch(struct dfs_real_watch *watch);

/* Facts ------------------------------------------------------------------------------------------------------------ */

struct dfs_real_stats {
    uint64_t connections; /* open now */
    uint64_t accepted;    /* since the start, after their handshake */
    uint64_t opened;      /* since the start, after their handshake */
    uint64_t resumed;     /* of accepted and opened, those that a session ticket shortened */
    uint64_t refused;     /* beyond connections_max */
    uint64_t handshakes_failed;
    uint64_t received_bytes; /* bytes of streams, as the machine sees them */
    uint64_t sent_bytes;
    uint64_t loans; /* times that an I/O thread has taken over a connection */
    uint64_t datagrams_received;
    uint64_t datagrams_sent;
    /* sent datagrams that were lost to a full socket, a missing address family or a fault */
    uint64_t datagrams_dropped;
    uint64_t disk_operations;
    uint64_t disk_failures; /* answered with IO or NO_SPACE */
    uint64_t steps;
    dfs_duration_ns step_longest_ns;
};

void dfs_real_get_stats(const struct dfs_real *real, struct dfs_real_stats *ret_stats);

/* Both clocks, as events have them. */
dfs_time_ns dfs_real_mono(void);
dfs_wall_ns dfs_real_wall(void);

/* Raises the soft limit of open descriptors to the hard one, for servers with many connections, and returns the new
 * limit. It affects the whole process, so the program calls it and not dfs_real_new. */
uint64_t dfs_real_raise_descriptor_limit(void);

/* Faults for tests (fault.h) --------------------------------------------------------------------------------------- */

/* NULL removes the filter. */
void dfs_real_set_filter(struct dfs_real *real, dfs_fault_filter filter, void *ctx);

/* Cuts off the hosts that `whom` selects, or reconnects them when both flags are false. Streams stall: `in` stops
 * reading, `out` stops writing. With either, connects never complete and accepted connections get no handshake.
 * Datagrams of that direction are dropped. Nothing is reset, as when a cable is pulled. TOO_LARGE: there are
 * DFS_REAL_CUTS_MAX already. */
enum dfs_status dfs_real_cut(struct dfs_real *real, const struct dfs_fault_match *whom, bool in, bool out);

/* Resets (RST) every stream of the hosts that `whom` selects. Returns how many. */
unsigned dfs_real_reset(struct dfs_real *real, const struct dfs_fault_match *whom);

/* Local files (local_file.h) --------------------------------------------------------------------------------------- */

struct dfs_local *dfs_real_local(struct dfs_real *real);

#endif
