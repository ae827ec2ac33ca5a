#include "sim/commands/risk_options.h"

#include "core/base/mem.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define EXIT_USAGE 2

/* Rates far above 100% are for checking the method against brute force. */
#define PERCENT_MAX 1e12

/* Per bit. Far above any data sheet, so a larger number was meant in another unit. */
#define SECTOR_ERRORS_MAX 1e-6

struct sim_risk_wanted sim_risk_wanted_default(void)
{
    return (struct sim_risk_wanted){.risk = {.failures[SIM_UNIT_DISK] = 0.02,
                                             .sector_errors = 1e-15,
                                             .trees = 12,
                                             .jobs = sim_command_workers(SIM_RISK_JOBS_MAX),
                                             .seed = 1},
                                    .replace_ns = UINT64_C(24) * 3600 * DFS_SECONDS,
                                    .replace_control_ns = UINT64_C(24) * 3600 * DFS_SECONDS};
}

void sim_risk_wanted_finish(struct sim_risk_wanted *wanted)
{
    wanted->risk.replace_s = (double)wanted->replace_ns / 1e9;
    wanted->risk.replace_control_s = (double)wanted->replace_control_ns / 1e9;
}

static bool read_rate(double *ret_rate, const char *text, struct dfs_why *ret_why)
{
    char *end;
    const double percent = strtod(text, &end);

    if (end != text && (strcmp(end, "%") == 0 || strcmp(text, "0") == 0) && percent >= 0 && percent <= PERCENT_MAX) {
        *ret_rate = percent / 100;
        return true;
    }
    dfs_why_set(ret_why, "invalid failure rate \"%s\": expected a percentage per year, such as 2%% or 0.5%%",
                dfs_quote_text(text).text);
    return false;
}

bool sim_risk_read_disks(void *base, const char *text, struct dfs_why *ret_why)
{
    return read_rate(&((struct sim_risk_wanted *)base)->risk.failures[SIM_UNIT_DISK], text, ret_why);
}

bool sim_risk_read_hosts(void *base, const char *text, struct dfs_why *ret_why)
{
    return read_rate(&((struct sim_risk_wanted *)base)->risk.failures[SIM_UNIT_HOST], text, ret_why);
}

bool sim_risk_read_zones(void *base, const char *text, struct dfs_why *ret_why)
{
    return read_rate(&((struct sim_risk_wanted *)base)->risk.failures[SIM_UNIT_ZONE], text, ret_why);
}

bool sim_risk_read_sectors(void *base, const char *text, struct dfs_why *ret_why)
{
    char *end;
    const double rate = strtod(text, &end);

    if (end != text && *end == '\0' && rate >= 0 && rate <= SECTOR_ERRORS_MAX) {
        ((struct sim_risk_wanted *)base)->risk.sector_errors = rate;
        return true;
    }
    dfs_why_set(ret_why, "invalid error rate \"%s\": expected errors per bit read, from 0 to 1e-6, such as 1e-15",
                dfs_quote_text(text).text);
    return false;
}

int sim_risk_cluster_read(const char *file, uint64_t seed, struct sim_scenario *ret_scenario,
                          struct dfs_json_doc **ret_doc)
{
    struct dfs_conf_error error;
    struct dfs_why why;
    char *bytes;
    size_t count;

    if (sim_file_load(file, &bytes, &count, &why) != DFS_OK) {
        sim_scenario_init(ret_scenario);
        return sim_world_error("%s", why.text);
    }
    enum dfs_status status = sim_scenario_read_large(ret_scenario, file, bytes, count, seed, &error);

    if (status == DFS_OK && ret_doc != NULL)
        status = dfs_json_doc_new(file, bytes, count, ret_doc, &error);
    dfs_free(bytes);
    if (status != DFS_OK)
        (void)fprintf(stderr, "%s\n", error.text);
    return status == DFS_OK ? 0 : EXIT_USAGE;
}

void sim_risk_json_print(json_t *take_json)
{
    (void)json_dumpf(take_json, stdout, JSON_INDENT(2) | JSON_REAL_PRECISION(6));
    (void)putchar('\n');
    json_decref(take_json);
}

int sim_risk_page_close(FILE *page, const char *file)
{
    if (page != NULL) {
        const bool has_failed = ferror(page) != 0;

        if (fclose(page) == 0 && !has_failed)
            return 0;
    }
    return sim_world_error("cannot write %s: %s", file, strerror(errno));
}
