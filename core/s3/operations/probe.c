#include "core/s3/operations/probe.h"

#include "core/base/mem.h"
#include "core/s3/operations/upload.h"

#define MISSED_MAX 3

struct s3_probe {
    struct dfs_s3 *s3;
    struct client_timer timer;
    struct s3_call call;
    uint32_t missed; /* intervals since the last answer */
    struct s3_call report;
    bool shares_metrics;
};

static void on_answer(struct s3_call *call, const struct dfs_client_result *result)
{
    if (result->status == DFS_OK || result->status == DFS_NOT_FOUND)
        dfs_container_of(call, struct s3_probe, call)->missed = 0;
}

static void on_due(struct client_timer *timer)
{
    struct s3_probe *probe = dfs_container_of(timer, struct s3_probe, timer);
    const struct dfs_m_look look = s3_look_request(S3_UPLOADS_ROOT "probe", false); /* every gateway may read there */

    probe->missed += probe->missed <= MISSED_MAX;
    s3_probe_start(probe);
    if (probe->call.id == 0)
        s3_call_start(probe->s3->accounts.own.client, &probe->call, DFS_CLIENT_LOOK, &look, on_answer);
}

struct s3_probe *s3_probe_new(struct dfs_s3 *s3)
{
    struct s3_probe *probe = dfs_alloc_zero(sizeof *probe);

    probe->s3 = s3;
    dfs_client_timer_init(&probe->timer, &s3->clock, on_due);
    return probe;
}

void s3_probe_free(struct s3_probe *probe)
{
    s3_call_cancel(&probe->call);
    s3_call_cancel(&probe->report);
    dfs_client_timer_stop(&probe->timer);
    dfs_free(probe);
}

void s3_probe_start(struct s3_probe *probe)
{
    if (probe->s3->config.limits.probe_ns > 0)
        dfs_client_timer_set_after(&probe->timer, probe->s3->config.limits.probe_ns);
}

bool s3_probe_is_cut_off(const struct s3_probe *probe)
{
    return probe->missed > MISSED_MAX;
}

static void on_noted(struct s3_call *call, const struct dfs_client_result *result)
{
    const struct dfs_m_service_noted *noted = result->message;

    if (result->status == DFS_OK)
        dfs_container_of(call, struct s3_probe, report)->shares_metrics = noted->shares_metrics != 0;
}

void s3_probe_report(struct s3_probe *probe, const struct dfs_m_report_service *report)
{
    s3_call_cancel(&probe->report);
    s3_call_start(probe->s3->accounts.own.client, &probe->report, DFS_CLIENT_REPORT_SERVICE, report, on_noted);
}

struct dfs_s3_reporting s3_probe_reporting(const struct s3_probe *probe)
{
    return (struct dfs_s3_reporting){.is_pending = probe->report.id != 0, .shares_metrics = probe->shares_metrics};
}
