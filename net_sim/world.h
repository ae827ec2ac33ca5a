/*
 * world.h - the simulated world: virtual time, one event queue, and the hosts.
 *
 * Rules
 *   - The same seed, options and calls give the same run and the same trace hash, with any machine, compiler and
 *     optimisation.
 *   - Functions that change hosts, links, disks and clocks may be called only between steps: outside of sim_world_run,
 *     or in a function given to sim_world_call. An observer that wants to change something asks for such a call at the
 *     present time.
 *   - A machine's step is never entered while it runs, because its env only enqueues.
 *
 * The world knows no roles, messages or scenarios. An *event* is one step of one machine. All names begin with sim_.
 * The world owns hosts, disks and links, and frees them at its end.
 */
#ifndef DFS_NET_SIM_WORLD_H
#define DFS_NET_SIM_WORLD_H

#include "net_sim/disk_sim.h"
#include "net_sim/link.h"
#include "net_sim/log_sim.h"
#include "net_sim/partition.h"
#include "net_sim/prf.h"

#include "core/env/cluster_map.h"
#include "core/env/env.h"

#include <stddef.h>
#include <stdint.h>

struct sim_world;
struct sim_host;

/* The world -------------------------------------------------------------------------------------------------------- */

struct sim_world_options {
    struct sim_link_options link;          /* for links without options of their own */
    struct sim_link_options between_sites; /* the same for links between hosts of different sites */
    uint64_t port_bytes_per_second; /* of each host, in each direction, for all its links together; 0: no limit */
    uint64_t
        uplink_bytes_per_second;    /* of each zone, in each direction, for all that leaves or enters it; 0: no limit */
    uint64_t site_bytes_per_second; /* from each site to each other one; 0: no limit */
    dfs_wall_ns wall;               /* date and time at time 0 */
    struct sim_range local_latency; /* of the clients' local files */
    uint64_t events_max;            /* sim_world_run stops after so many events; 0: no limit */
    uint32_t scale; /* each byte of a frame's bulk counts as so many on links and in figures; 0 means 1 */
    /* Gives a number that stands for a frame's head in the trace hash. It is needed where a library decides some bytes,
     * such as the signature of a token. Returns true and *ret_digest, or false to hash the bytes. NULL: always the
     * bytes. */
    bool (*digest)(void *arg, const uint8_t *head, size_t head_bytes, uint64_t *ret_digest);
    void *digest_arg;
    bool stays; /* machines also report events that did not change their state (DFS_TRACE_STAY); not hashed */
};

/* Time 0 is 2024-01-01; local files answer within 10-50 us; no budget. */
struct sim_world_options sim_world_options_default(void);

/* Makes a world. `options` NULL: the defaults. */
struct sim_world *sim_world_new(uint64_t seed, const struct sim_world_options *options);

/* Destroys running machines without telling anyone, then everything else. NULL is fine. */
void sim_world_free(struct sim_world *world);

enum sim_end {
    SIM_END_TIME,   /* `until` was reached; the world's time is `until` */
    SIM_END_IDLE,   /* nothing is left to do; the time is `until`, or that of the last event */
    SIM_END_BUDGET, /* events_max was reached */
    SIM_END_STOPPED /* sim_world_stop */
};

/* Runs everything that is due at or before `until` (DFS_NEVER: to the end). May be called repeatedly. */
enum sim_end sim_world_run(struct sim_world *world, dfs_time_ns until);

/* Handles the next item of the queue. That is usually one step of one machine; for a lost message it is none, and for
 * frames that arrived together several. Returns false when the queue is empty. */
bool sim_world_step_one(struct sim_world *world);

/* Lets sim_world_run return after the present item. For observers and calls. */
void sim_world_stop(struct sim_world *world);

dfs_time_ns sim_world_now(const struct sim_world *world);
uint64_t sim_world_seed(const struct sim_world *world);

/* The host whose machine is being stepped; NULL between steps. */
struct sim_host *sim_world_stepping(const struct sim_world *world);

/* A hash over everything that has happened: times, kinds, hosts, payload bytes, draws and deadlines. */
uint64_t sim_world_hash(const struct sim_world *world);

/* Adds bytes of the simulator to the trace hash, such as the claims of a token or the result of an operation. */
void sim_world_hash_add(struct sim_world *world, const void *bytes, size_t count);

struct sim_counts {
    uint64_t events; /* steps of machines */
    uint64_t datagrams, datagram_bytes, datagrams_lost;
    uint64_t frames, frame_bytes, frames_delivered;
    uint64_t connects;
    uint64_t disk_operations, syncs, disk_bytes_written, disk_bytes_read;
    uint64_t log_operations;
    uint64_t crashes, starts;
};
const struct sim_counts *sim_world_counts(const struct sim_world *world);

/* The number of things that will happen: items of the queue, deadlines, and segments that travel behind others. It
 * walks over all connections, so it is meant for statistics and not for every event. */
size_t sim_world_in_flight(const struct sim_world *world);

/* Calls `call` at that time, or now if the time has passed, after everything else that is due then. It cannot be
 * cancelled, so the function must check whether it is still wanted. */
void sim_world_call(struct sim_world *world, dfs_time_ns at, void (*call)(void *arg, struct sim_world *world),
                    void *arg);

/* A random draw for the simulator, which depends on `stream` and `number`. It does not change the trace hash. */
uint64_t sim_world_draw(const struct sim_world *world, const char *stream, uint64_t number);

/* The same for frequent draws: the hash of the stream's name, and a draw with it. */
uint64_t sim_world_stream(const char *stream);
uint64_t sim_world_draw_of(const struct sim_world *world, uint64_t stream, uint64_t number);

/* The same, but from the seed alone, whatever suffix the world has. For values that must not change during a run, such
 * as identities. */
uint64_t sim_world_identity(const struct sim_world *world, const char *stream, uint64_t number);

/*
 * Gives all later draws other keys, made from the present ones and `suffix`. So the run has the same past and another
 * future. Values that were drawn already, such as the latency of a message on its way, stay.
 * May be called at any moment, also during a step and by an observer. It is meant for a process that was forked from a
 * run. It walks over all hosts, links, disks and connections.
 */
void sim_world_suffix(struct sim_world *world, uint64_t suffix);

/* Hosts ------------------------------------------------------------------------------------------------------------ */

/* The machine of a host. create() may call only `random` of the env. The first step is EV_START. destroy() frees the
 * machine. */
struct sim_machine_ops {
    void *(*create)(void *arg, const struct dfs_env *env);
    dfs_time_ns (*step)(void *machine, const struct dfs_event *event);
    void (*destroy)(void *machine);
};

/* The local files of a client, which the simulator keeps. The world calls these between steps. Only `answer` is called
 * during a step, and must only take note. */
struct sim_local_ops {
    /* Fills up to `count` bytes of `source` from `offset`. Returns how many, which is less only at the end. *ret_status
     * may be set to an error such as IO. */
    size_t (*fill)(void *arg, uint64_t source, uint64_t offset, uint8_t *bytes, size_t count,
                   enum dfs_status *ret_status);
    enum dfs_status (*accept)(void *arg, uint64_t sink, uint64_t offset, const uint8_t *bytes, size_t count);
    enum dfs_status (*finish)(void *arg, uint64_t sink, bool commit);
    void (*answer)(void *arg, uint64_t command, const void *result);
};

#define SIM_SITES_MAX 16

struct sim_host_options {
    struct dfs_peer peer;              /* the identity that others see; a scenario may give a wrong one */
    bool listens;                      /* accepts connections on its address */
    struct sim_disk *disk;             /* NULL: none */
    const struct sim_local_ops *local; /* NULL: none */
    void *local_arg;
    bool has_threads; /* accepts most of the work that its machine offers, and finishes it in a seeded order */
    uint64_t port_bytes_per_second; /* 0: as the world's options say */
    uint32_t zone;                  /* from 1; 0: in none, so its way to others passes no uplink of its own */
    uint32_t site;                  /* from 0, below SIM_SITES_MAX */
    dfs_duration_ns step_cost_ns;   /* how long each step occupies the host; 0: no time */
    int64_t wall_offset_ns;
    int64_t drift_ppm;
};

/* The default host accepts no connections and has no disk. */
struct sim_host_options sim_host_options_default(void);

/* Adds a host, which is down until it is started. Name and address must be unique. The name is copied, and the host's
 * random draws depend on it. */
struct sim_host *sim_host_add(struct sim_world *world, const char *name, const struct dfs_addr *addr,
                              const struct sim_host_options *options);

/* One more address under which the host is reached. */
void sim_host_addr_add(struct sim_host *host, const struct dfs_addr *addr);

/* Replaces the address of a host that is down. */
void sim_host_move(struct sim_host *host, const struct dfs_addr *addr);

/* The cluster map that the host has stored, which survives crashes. It refuses connections to and from the servers
 * that this revokes. */
struct dfs_cluster_map *sim_host_map(struct sim_host *host);

/* Makes the machine and starts the host; EV_START follows as an event of its own. After a crash or stop it may be
 * called again, with other `ops` and `arg`. */
void sim_host_start(struct sim_host *host, const struct sim_machine_ops *ops, void *arg);

/* Starts the host again with the same `ops` and `arg`. Asserts that it is down and was up before. */
void sim_host_restart(struct sim_host *host);

/* Makes a new machine in the same process, which goes on: the streams of the old one end in order, its disk operations
 * under way are done or not, and nothing else is lost. Asserts that the host is up. */
void sim_host_renew(struct sim_host *host);

enum sim_streams { SIM_STREAMS_SILENT, SIM_STREAMS_RESET };

/*
 * Destroys the machine, whatever it is doing. faults.h says what its disk keeps. SILENT is a loss of power: other hosts
 * get no answer. RESET is SIGKILL: the operating system closes the streams and refuses new ones. Asserts that the host
 * is up.
 */
void sim_host_crash(struct sim_host *host, enum sim_unsynced unsynced, enum sim_streams streams);

/* Ends the machine cleanly, after it has reported that it is done. Its streams end in order and its disk keeps
 * everything. */
void sim_host_stop(struct sim_host *host);

/* Pauses as SIGSTOP and goes on as SIGCONT. Two pauses need two resumes. A crash or stop ends all pauses. */
void sim_host_pause(struct sim_host *host);
void sim_host_resume(struct sim_host *host);

/* Each step takes `factor` times its cost (SIM_STEP_COST_NS when it has none); 1 is normal speed. */
#define SIM_STEP_COST_NS (20 * DFS_MICROSECONDS)
void sim_host_slow(struct sim_host *host, uint32_t factor);

/* How long each step occupies the host now; 0: no time. */
dfs_duration_ns sim_host_step_cost(const struct sim_host *host);

/* From now on, the wall clock is off by `offset_ns`, and both clocks run at 1 + drift. Both values replace earlier
 * ones. */
void sim_host_clock(struct sim_host *host, int64_t offset_ns, int64_t drift_ppm);

/* Gives the machine EV_COMMAND at the present time. `argument_bytes` of the argument are copied, but not what it points
 * to. Returns false if the host is down. The command is lost if the host goes down first. */
bool sim_host_command(struct sim_host *host, uint64_t id, uint32_t code, const void *argument, size_t argument_bytes);

/* Delivers the command before returning, ahead of whatever waits for the host. Asserts that it is up and not paused. */
void sim_host_command_now(struct sim_host *host, uint64_t id, uint32_t code, const void *argument);

/* Gives the host another disk from now on. Asserts that the host is down. The former disk keeps its files. */
void sim_host_disk_set(struct sim_host *host, struct sim_disk *disk);

/* Gives a host that is down a log, or none. */
void sim_host_log_set(struct sim_host *host, struct sim_log *log);

/* Simulates a host without free descriptors or memory: its connects fail at once with UNREACHABLE, and it accepts no
 * connection. Open streams go on. To make its disk refuse too, the caller uses sim_disk_rule_add. */
void sim_host_exhaust(struct sim_host *host, bool exhausted);

/* Sends everything that the host addresses to `of` to the address `to` instead, as if a name resolved to another
 * machine. NULL, NULL ends this. Each host has one such address. Open streams stay. */
void sim_host_redirect(struct sim_host *host, const struct dfs_addr *of, const struct dfs_addr *to);

/* Sets the identity that others are told on new connections. */
void sim_host_peer_set(struct sim_host *host, const struct dfs_peer *peer);

/* Whether the host's messages to the address of `to` go elsewhere. */
bool sim_host_is_misdirected(const struct sim_host *host, const struct sim_host *to);

/* The time that one step of its machine takes now. */
dfs_duration_ns sim_host_step_time(const struct sim_host *host);

bool sim_host_is_up(const struct sim_host *host);
bool sim_host_is_paused(const struct sim_host *host);
const char *sim_host_name(const struct sim_host *host);
uint32_t sim_host_index(const struct sim_host *host); /* in the order of addition */
uint32_t sim_host_lives(const struct sim_host *host); /* how often started */
const struct dfs_addr *sim_host_addr(const struct sim_host *host);
const struct dfs_peer *sim_host_peer(const struct sim_host *host);
struct sim_disk *sim_host_disk(struct sim_host *host);
struct sim_world *sim_host_world(struct sim_host *host);
void *sim_host_machine(struct sim_host *host); /* NULL when down */

/* Keeps a pointer for the simulator. */
void sim_host_user_set(struct sim_host *host, void *user);
void *sim_host_user(const struct sim_host *host);

/* The host's clocks now, and the world's time for a monotonic time of the host's present life. */
dfs_time_ns sim_host_mono(const struct sim_host *host);
dfs_wall_ns sim_host_wall(const struct sim_host *host);

/* The number in struct sim_message of a connection of the machine with this environment; 0: it is closed. */
uint64_t sim_env_connection(const struct dfs_env *env, dfs_conn handle);
dfs_time_ns sim_host_world_time(const struct sim_host *host, dfs_time_ns mono);

/* Find a host by its name or address; NULL when there is none. */
struct sim_host *sim_world_host(const struct sim_world *world, const char *name);
struct sim_host *sim_world_host_at(const struct sim_world *world, const struct dfs_addr *addr);
size_t sim_world_host_count(const struct sim_world *world);
struct sim_host *sim_world_host_get(const struct sim_world *world, size_t index);

/* Observers and filters -------------------------------------------------------------------------------------------- */

/* A frame of a stream, or a datagram (without bulk). Pointers are valid during the call. */
struct sim_message {
    struct sim_host *from;
    struct sim_host *to; /* NULL: no host has the address */
    uint64_t conn;       /* the same number at both ends, never reused in a world; 0 for datagrams */
    uint64_t number;     /* counts the frames of this direction, or the datagrams of the link, from 1 */
    uint64_t offset;     /* bytes sent before on this direction of the connection; 0 for datagrams */
    dfs_time_ns sent_at;
    const uint8_t *head;
    size_t head_bytes;
    const uint8_t *bulk;
    size_t bulk_bytes;
    bool bulk_is_sealed;  /* marked as sealed (core/base/buf.h), so a real transport may send it outside TLS */
    bool bulk_is_checked; /* and without tags of its own then */
    bool injected;        /* made by sim_datagram_inject; observers see it, but their verdict is ignored */
};

/* What observers want done to a message. The first observer gets it zeroed, and each next one gets the result. */
struct sim_verdict {
    bool drop;             /* a datagram is lost; a stream is reset in front of the frame, for both ends */
    dfs_duration_ns delay; /* added to its latency (a stream keeps its order, so later frames wait too) */
    uint32_t copies;       /* datagrams: the number of extra copies, each with its own latency */
    bool altered;          /* an observer has changed the bulk, so it is not the sender's any more */
};

/* What the probabilities of a link did to a message. Reported once for every draw that hit. */
enum sim_link_hit {
    SIM_LINK_LOST,    /* a datagram */
    SIM_LINK_COPIED,  /* a datagram */
    SIM_LINK_HELD,    /* a datagram, `by` longer */
    SIM_LINK_RETRIED, /* a segment, `by` later; message.number 0: it carries no frame */
    SIM_LINK_CONNECT  /* one way of a handshake, `by` later; of the message only from, to and conn are filled */
};

struct sim_link_event {
    enum sim_link_hit hit;
    struct sim_message message;
    dfs_duration_ns by;
};

struct sim_disk_event {
    struct sim_host *host;
    struct sim_disk *disk;
    uint64_t number;                  /* counts the operations of the disk from 1 */
    const struct dfs_disk_op *op;     /* submitted */
    const struct dfs_disk_done *done; /* done */
    const char *name;                 /* of the file; "" if none */
};

struct sim_disk_verdict {
    enum dfs_status status; /* not OK: the operation has no effect (a SYNC drops pages) and answers this */
    dfs_duration_ns delay;
};

struct sim_log_event {
    struct sim_host *host; /* whose operation it is */
    struct sim_log *log;
    uint64_t number;                 /* counts the operations of the host from 1 */
    const struct dfs_log_op *op;     /* without its buffer */
    struct dfs_log_record batch;     /* APPEND: the batch. READ that is done: all that it shows */
    enum dfs_status status;          /* happened, done */
    const struct dfs_log_done *done; /* done */
};

struct sim_log_verdict {
    enum sim_log_fault fault;
    dfs_duration_ns delay; /* on its way there */
};

enum sim_host_change { SIM_HOST_STARTED, SIM_HOST_CRASHED, SIM_HOST_STOPPED, SIM_HOST_PAUSED, SIM_HOST_RESUMED };

struct sim_connection {
    uint64_t conn;
    struct sim_host *from; /* the host that connected */
    struct sim_host *to;   /* NULL: no host has the address */
};

/* Which reports about one host an observer wants. */
struct sim_hearing {
    bool before_step;
    bool after_step;
    uint32_t traces;    /* bits (1 << enum dfs_trace_kind) */
    uint32_t disk_done; /* bits (1 << enum dfs_disk_verb) */
};

/*
 * An observer. Functions may be NULL; a function that no observer has costs nothing. Observers are called in the order
 * in which they were added. They change the world only by verdicts, sim_world_call, sim_world_stop and
 * sim_world_hash_add.
 */
struct sim_observer {
    void *arg;
    void (*before_step)(void *arg, struct sim_host *host, const struct dfs_event *event);
    void (*after_step)(void *arg, struct sim_host *host, const struct dfs_event *event, dfs_time_ns deadline);
    void (*trace)(void *arg, struct sim_host *host, const struct dfs_trace *trace);
    void (*frame_sent)(void *arg, const struct sim_message *message, struct sim_verdict *verdict);
    void (*frame_delivered)(void *arg, const struct sim_message *message); /* all of it is in the sink */
    /* The stream broke, or an end had gone, before the sink had the whole frame. A frame still on its way at the end of
     * the world is neither delivered nor lost. */
    void (*frame_lost)(void *arg, const struct sim_message *message);
    void (*datagram_sent)(void *arg, const struct sim_message *message, struct sim_verdict *verdict);
    void (*datagram_delivered)(void *arg, const struct sim_message *message); /* before the step that gets it */
    void (*datagram_lost)(void *arg, const struct sim_message *message);
    void (*link_hit)(void *arg, const struct sim_link_event *event);
    void (*disk_submitted)(void *arg, const struct sim_disk_event *event, struct sim_disk_verdict *verdict);
    void (*disk_done)(void *arg, const struct sim_disk_event *event); /* before the step that gets it */
    void (*log_submitted)(void *arg, const struct sim_log_event *event, struct sim_log_verdict *verdict);
    void (*log_happened)(void *arg, const struct sim_log_event *event); /* the log has carried it out just now */
    void (*log_done)(void *arg, const struct sim_log_event *event);     /* before the step that gets the answer */
    void (*connection_opened)(void *arg, const struct sim_connection *connection); /* the connecting side has it */
    void (*connection_closed)(void *arg, const struct sim_connection *connection, struct sim_host *told,
                              enum dfs_status status);
    void (*host_changed)(void *arg, struct sim_host *host, enum sim_host_change change);
    /* Restricts the reports about a host. *hearing comes with everything for which the observer has functions; it
     * clears what it does not need. What no observer wants costs nothing. If another one wants a report, this one gets
     * it too. Asked when the observer is added and when a machine starts. NULL: it wants everything. */
    void (*hears)(void *arg, const struct sim_host *host, struct sim_hearing *hearing);
};

/* Called while a trace is reported: after_step is called for the present step of this host, even if no observer wants
 * its steps. */
void sim_host_hear_step(struct sim_host *host);

/* Adds an observer, which is copied. Allowed before the first event and between items. */
void sim_world_observe(struct sim_world *world, const struct sim_observer *observer);

#endif
