/*
 * s3.h - the S3 requests of a scenario, and the checks of their responses.
 *
 * Each write carries its number as a tag. The leader's namespace is recorded after every change (history.h), and the
 * checker `tree` judges that it is right. A new file there must be what its write has sent, and a response must fit
 * some state of the namespace between the request's beginning and its end.
 */
#ifndef DFS_SIM_S3_S3_H
#define DFS_SIM_S3_S3_H

#include "sim/world/state.h"

struct dfs_s3_limits sim_s3_limits(const struct sim_scenario *scenario, const struct dfs_settings *settings);

/* Adds its listener. NULL: the scenario has no gateways. sim_s3_free and sim_s3_finish accept NULL. */
struct sim_s3 *sim_s3_new(struct sim_run *run);
void sim_s3_free(struct sim_s3 *s3); /* after the world */

/* Of all requests: random ones, steps, and those of the operator. */
struct sim_s3_counts {
    uint64_t accepted;
    uint64_t refused;   /* with a correct error */
    uint64_t failed;    /* with any other definite error, such as 503 */
    uint64_t uncertain; /* without a response, or with status 500 */
    uint64_t objects;   /* the accepted requests that stored an object with content */
};
struct sim_s3_counts sim_s3_counts(const struct sim_s3 *s3);

/* How the requests of one kind (SIM_OP_S3_GET, ...) have ended, without those that had a flaw. */
const struct sim_answers *sim_s3_answers(const struct sim_s3 *s3, unsigned kind);

/* Makes the last checks, and stops the gateways, so that their sweeps do not disturb the audit. */
void sim_s3_finish(struct sim_s3 *s3);

/* After that: runs the world for a PUT or GET of this content through the first gateway, which it starts if necessary.
 * It repeats the request after status 503, as clients do. REFUSED: another error. BLOCK_CORRUPT: other content. */
enum dfs_status sim_s3_probe(struct sim_s3 *s3, const char *method, const char *path, const char *content);

#endif
