/*
 * probe.h - finds out whether the metadata server responds, also while no requests arrive, as when a load balancer has
 * taken the gateway out of service.
 */
#ifndef DFS_CORE_S3_OPERATIONS_PROBE_H
#define DFS_CORE_S3_OPERATIONS_PROBE_H

#include "core/s3/operations/lookup.h"

struct s3_probe *s3_probe_new(struct dfs_s3 *s3);
void s3_probe_free(struct s3_probe *probe);

/* Begins the probes, once the gateway has its login. */
void s3_probe_start(struct s3_probe *probe);
/* No probe has been answered for longer than a failover takes. */
bool s3_probe_is_cut_off(const struct s3_probe *probe);

/* DFS_S3_REPORT, and its result. */
void s3_probe_report(struct s3_probe *probe, const struct dfs_m_report_service *report);
struct dfs_s3_reporting s3_probe_reporting(const struct s3_probe *probe);

#endif
