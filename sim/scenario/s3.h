/* s3.h - the key "s3". */
#ifndef DFS_SIM_SCENARIO_S3_H
#define DFS_SIM_SCENARIO_S3_H

#include "core/conf/keytable.h"
#include "sim/scenario/fault.h"

#define SIM_S3_STEPS_MAX 100
#define SIM_S3_STATUSES_MAX 6
#define SIM_S3_KEY_BYTES 64
#define SIM_S3_ID_BYTES 32

enum sim_s3_step_verb { SIM_S3_STEP_PUT, SIM_S3_STEP_GET, SIM_S3_STEP_HEAD, SIM_S3_STEP_DELETE, SIM_S3_STEP_LOCK };
enum sim_s3_retention { SIM_S3_RETENTION_NONE, SIM_S3_RETENTION_GOVERNANCE, SIM_S3_RETENTION_COMPLIANCE };

/* The HTTP statuses that a step may get. */
struct sim_s3_statuses {
    uint16_t at[SIM_S3_STATUSES_MAX];
    uint32_t count;  /* 0: those of success */
    bool allows_any; /* and no response at all */
};

/* A single request (sim/s3/steps.h). */
struct sim_s3_step {
    uint32_t line;
    enum sim_s3_step_verb verb;
    int64_t at_ns;
    struct sim_repeat repeat;
    int gateway; /* 0 is g1 */
    char key[SIM_S3_KEY_BYTES];
    char id[SIM_S3_ID_BYTES];      /* "": none */
    char version[SIM_S3_ID_BYTES]; /* the id of another step; "": the latest version */
    int64_t size_bytes;
    int retention; /* enum sim_s3_retention */
    int64_t for_ns;
    bool legal_hold;
    bool bypass;
    struct sim_s3_statuses statuses;
    bool size_seen, retention_seen, legal_hold_seen;
};

/* The S3 gateways and their workload (sim/s3). */
struct sim_s3_words {
    int64_t gateways; /* 0: none, and the rest has no meaning */
    uint32_t line;    /* of the key; 0: a program made it */
    struct sim_s3_step steps[SIM_S3_STEPS_MAX];
    size_t steps_count;
    int64_t requests;
    int64_t site_requests;
    int64_t vault_requests;
    int64_t programs;
    struct dfs_spread size;
    int64_t flaws_ppb;
    int64_t remove_key_ns; /* 0: never */
    int64_t within_ns;     /* 0: no limit */
    /* for struct dfs_s3_limits */
    int64_t exchanges;
    int64_t accounts;
    int64_t piece_bytes;
    int64_t small_bytes;
    int64_t download_bytes;
    int64_t spare_upload_bytes;
    int64_t spare_buffer_bytes;
    int64_t part_min_bytes;
    int64_t silence_ns;
    int64_t key_check_ns;
    int64_t sweep_ns;
    int64_t upload_keep_ns;
    int64_t setting_ns;
    int64_t day_ns;
    bool requests_seen, programs_seen;
};

/* Whether the step adds a version or a delete marker. */
static inline bool sim_s3_step_creates(const struct sim_s3_step *step)
{
    return step->verb == SIM_S3_STEP_PUT || (step->verb == SIM_S3_STEP_DELETE && step->version[0] == '\0');
}

const char *sim_s3_step_verb(const struct sim_s3_step *step); /* as in the file */

/* How often it is sent in a scenario of this duration: at least once. */
uint64_t sim_s3_step_times(const struct sim_s3_step *step, int64_t duration_ns);

/* The first step with this id. NULL: there is none, or the id is "". */
const struct sim_s3_step *sim_s3_step_find(const struct sim_s3_words *words, const char *id);

#endif
