#include "apps/s3/reporter.h"

#include "apps/common/status/services.h"
#include "apps/s3/tls.h"
#include "core/base/mem.h"

#include <string.h>

#define PERIOD_NS (5 * DFS_SECONDS)
#define FINISH_NS (2 * DFS_SECONDS)
#define POLL_MS 50
#define CERTIFICATE_WARNING_S (UINT64_C(14) * 86400) /* ACME services renew a month ahead */

struct reporter {
    struct dfs_real *real;
    const struct dfs_s3 *s3;
    struct dfs_metrics_sharing *sharing; /* NULL: metrics_access makes no difference */
    struct dfs_service_draft draft;
    dfs_time_ns due;
    bool was_ready; /* at the last report */
    bool shares;
    bool has_reported;
};

/* Metrics on loopback are shared at the address for S3 requests. If that is on loopback too, no other host has them. */
static struct dfs_addr address_to_scrape(const struct dfs_addr *listen, const struct dfs_addr *http)
{
    struct dfs_addr shared = *listen;

    shared.port = dfs_address_is_loopback(listen) ? 0 : http->port;
    return dfs_metrics_address(dfs_address_is_loopback(http) ? &shared : http);
}

struct reporter *reporter_new(struct dfs_real *real, const struct dfs_s3 *s3, const struct dfs_addr *listen,
                              struct dfs_http *monitor, const struct dfs_addr *http)
{
    const bool needs_ip = !dfs_address_is_wildcard(listen) && !dfs_address_is_loopback(listen);
    struct reporter *reporter = dfs_alloc(sizeof *reporter);
    char address[DFS_ADDRESS_TEXT_BYTES];

    /* A gateway that is still logging in has not failed, so only readiness is reported before the first period ends. */
    *reporter = (struct reporter){.real = real,
                                  .s3 = s3,
                                  .sharing = dfs_metrics_sharing_new(monitor, http, listen),
                                  .due = dfs_real_mono() + PERIOD_NS};
    dfs_address_print(listen, address);
    dfs_service_draft_init(&reporter->draft, DFS_SERVICE_GATEWAY, needs_ip ? address : strrchr(address, ':') + 1,
                           PERIOD_NS / DFS_MILLISECONDS);
    reporter->draft.message.report.http = address_to_scrape(listen, http);
    return reporter;
}

void reporter_free(struct reporter *reporter)
{
    if (reporter != NULL)
        dfs_metrics_sharing_free(reporter->sharing);
    dfs_free(reporter);
}

static bool certificate_expires_within(uint64_t seconds)
{
    return tls_is_loaded() && tls_expires_s() < dfs_real_wall() / DFS_SECONDS + seconds;
}

/* NULL: there is none. */
static const char *warning_of(const struct reporter *reporter)
{
    if (dfs_s3_failed_settings(reporter->s3) > 0)
        return "warning: some bucket policies or lifecycle rules do not work; see the gateway's log";
    if (certificate_expires_within(CERTIFICATE_WARNING_S))
        return "warning: its HTTPS certificate expires within two weeks; replace it, and run systemctl reload dfs-s3";
    return NULL;
}

void reporter_tend(struct reporter *reporter, const char *restart_error)
{
    bool is_final;
    const char *trouble = dfs_s3_trouble(reporter->s3, &is_final);
    const bool shares = dfs_s3_reporting(reporter->s3).shares_metrics;
    const bool is_due = dfs_real_mono() >= reporter->due;

    if (trouble == NULL && certificate_expires_within(0))
        trouble = "its HTTPS certificate has expired; replace it, and run systemctl reload dfs-s3";
    if (reporter->sharing != NULL && (is_due || shares != reporter->shares))
        dfs_metrics_sharing_set(reporter->sharing, shares);
    reporter->shares = shares;
    if (!is_due && reporter->was_ready == (trouble == NULL))
        return;
    reporter->was_ready = trouble == NULL;
    reporter->has_reported = true;
    reporter->due = dfs_real_mono() + PERIOD_NS;
    dfs_service_draft_set(&reporter->draft, trouble, restart_error);
    const char *warning = trouble == NULL ? warning_of(reporter) : NULL;

    if (warning != NULL) /* it still serves, so its state stays OK */
        reporter->draft.message.report.error = dfs_text_of(warning);
    dfs_real_command(reporter->real, 0, DFS_S3_REPORT, &reporter->draft.message);
}

void reporter_finish(struct reporter *reporter, bool is_clean)
{
    const dfs_time_ns until = dfs_real_mono() + FINISH_NS;
    bool is_final;

    if (!reporter->has_reported)
        return;
    dfs_service_draft_set(&reporter->draft, is_clean ? NULL : dfs_s3_trouble(reporter->s3, &is_final), NULL);
    if (is_clean)
        reporter->draft.message.report.state = DFS_SERVICE_STOPPED;
    dfs_real_command(reporter->real, 0, DFS_S3_REPORT, &reporter->draft.message);
    while (dfs_real_poll(reporter->real, POLL_MS) && dfs_s3_reporting(reporter->s3).is_pending &&
           dfs_real_mono() < until)
        continue;
}
