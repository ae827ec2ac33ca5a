/*
 * job.h - a run in a process of its own. A machine that aborts does not end the simulator, and runs do not share global
 * state of libraries.
 */
#ifndef DFS_SIM_JOB_JOB_H
#define DFS_SIM_JOB_JOB_H

#include "core/conf/text.h"
#include "sim/run/run.h"

#include <sys/types.h>

/* What the command line changes in a scenario, or demands of the swarm's seeds. */
#define SIM_VARIANT_TEXT_BYTES 64
struct sim_variant {
    uint32_t metadata; /* servers, whatever the scenario says (--metadata); 0: as it says */
    bool recommended;  /* sets that key of a file; every seed of the swarm has the default cluster (--recommended) */
    bool is_private;   /* mount_mode is private, unless a file chooses the modes (--private) */
    bool features;     /* every seed of the swarm has a new cluster (--features) */
    bool sealed;       /* data_transport is sealed, whatever the scenario says (--sealed) */
    bool write_behind; /* the same for mounts, which every seed of the swarm then has (--write-behind) */
    bool s3;           /* every seed of the swarm has gateways and mounts (--s3) */
    bool trees;        /* every seed of the swarm runs tree commands (--trees) */
    bool mounts;       /* every seed of the swarm has mounts (--mounts) */
    bool erasure;      /* every seed of the swarm converts blocks to shards (--erasure) */
    bool packs;        /* every seed of the swarm has packs (--packs) */
    char with[SIM_VARIANT_TEXT_BYTES]; /* every seed of the swarm has this text; it needs no quotes (--with) */
};

/* The source of a scenario: a file, or with `bytes` NULL the swarm. */
struct sim_source {
    const char *file;
    char *bytes;
    size_t count;
    struct sim_variant variant;
};

/* The options that repeat this, for commands that are shown: " --metadata 2 --sealed" or "". */
#define SIM_SOURCE_WORDS_BYTES (128 + SIM_VARIANT_TEXT_BYTES)
void sim_source_words(const struct sim_source *source, char words[SIM_SOURCE_WORDS_BYTES]);

/* Loads a file; "swarm" where no file of this name is there is the swarm. IO: ret_why. */
enum dfs_status sim_source_load(struct sim_source *source, const char *file, struct dfs_why *ret_why);
void sim_source_close(struct sim_source *source);

/* Reads the scenario for a seed. The caller closes it, also after an error. Returns BAD_CONFIG as sim_scenario_read
 * does. A scenario without a name gets that of its file. */
enum dfs_status sim_source_read(const struct sim_source *source, uint64_t seed, struct sim_scenario *ret_scenario,
                                struct dfs_conf_error *ret_error);

/* The first line of a recording of `exec`. */
#define SIM_RECORDING_MAGIC "dfs-sim calls\n"

/* Adds an external workload to a job. All functions are called in the child, with `driver.arg`. */
struct sim_job_extension {
    /* May change the scenario, also during the run. false: it is unsuitable. */
    bool (*prepare)(struct sim_scenario *scenario, void *arg, struct dfs_why *ret_why);
    void (*attach)(struct sim_run *run, void *arg);
    struct sim_driver driver;
    void (*finish)(json_t *outcome, void *arg); /* after the run has been freed */
    dfs_wall_ns wall;                           /* when the cluster starts */
};

struct sim_job {
    const struct sim_source *source;
    const struct sim_job_extension *extension; /* may be NULL */
    uint64_t seed;
    bool coverage;
    const char *trace_file; /* NULL: none */
    const char *html_file;
    const char *pcap_file;
    const char *perfetto_file;
    const char *history_file;
    const char *record_file; /* written also by a run that aborts, as far as it came; recording.h has more */
    unsigned record_detail;  /* SIM_RECORD_... */
    uint64_t events_max;     /* 0: SIM_EVENTS_MAX */
    unsigned seconds_max;    /* with more processor time the run counts as aborted; 0: no limit */
    bool progress;           /* shows on standard error how far the run is */
};

struct sim_child {
    const struct sim_job *job;
    pid_t pid;
    int fd; /* for reading the child's output until its end */
    struct dfs_conf_text said;
    struct sim_crash *crash; /* in memory shared with the child */
};

/* Returns false if no process or pipe could be made (errno). */
bool sim_child_start(struct sim_child *child, const struct sim_job *job);

/* Reads what the child has written so far. Returns true at the end of its output. */
bool sim_child_read(struct sim_child *child);

/*
 * Waits for the end of the child. Returns the outcome, a new reference: {"result": the object of `run --json`, "coverage": a list or null}, or
 * {"error": words, "exit": 2 or 7} if nothing was run.
 */
json_t *sim_child_end(struct sim_child *child);

/* Runs a job in a child and waits for its result. NULL: no process could be started. */
json_t *sim_job_run(const struct sim_job *job);

/* Compares the outcomes of two runs of one seed. If the second differs or is missing, the verdict of the first becomes
 * "nondeterministic". */
void sim_job_compare(json_t *outcome, const json_t *second);

#endif
