#include "sim/drill/words.h"

#include "sim/drill/target.h"

#include <math.h>
#include <stdarg.h>

/* A request that takes less time is merely slow. */
#define OUTAGE_LEAST_S 0.1

/* Repair cannot fill all disks to the last byte, so the advice leaves this share of the replicas' size free. */
#define SPACE_MARGIN 0.1

__attribute__((format(printf, 1, 2))) static struct sim_words words(const char *format, ...)
{
    struct sim_words made;
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(made.text, sizeof made.text, format, arguments);
    va_end(arguments);
    return made;
}

static const char *plural(uint64_t count)
{
    return count == 1 ? "" : "s";
}

static struct sim_words size_words(double bytes)
{
    static const char *const units[] = {"B", "KB", "MB", "GB", "TB", "PB", "EB"};
    size_t unit = 0;

    for (; bytes >= 999.5 && unit + 1 < sizeof units / sizeof units[0]; unit++)
        bytes /= 1000;
    return words("%.3g %s", bytes, units[unit]);
}

static struct sim_words time_words(double seconds)
{
    if (seconds < 120)
        return words("%.*f s", seconds < 20, seconds);
    if (seconds < 7200)
        return words("%.0f min", seconds / 60);
    return seconds < 3 * 86400 ? words("%.1f h", seconds / 3600) : words("%.1f days", seconds / 86400);
}

static struct sim_words outage_words(struct sim_drill_outage outage)
{
    if (outage.is_endless)
        return words("lasting");
    return outage.seconds < OUTAGE_LEAST_S ? words("none") : time_words(outage.seconds);
}

const char *sim_words_heading(enum sim_drill_column column)
{
    static const char *const headings[SIM_COLUMNS] = {"read outage*", "write outage*", "repair time*", "fullest disk",
                                                      "data lost"};

    return headings[column];
}

struct sim_words sim_words_cell(const struct sim_drill_result *result, enum sim_drill_column column)
{
    switch (result->is_judged ? column : SIM_COLUMNS) {
    case SIM_COLUMN_READS:
        return outage_words(result->reads);
    case SIM_COLUMN_WRITES:
        return outage_words(result->writes);
    case SIM_COLUMN_REPAIR:
        if (!result->is_repaired)
            return words("never");
        return result->repair_s > 0 ? time_words(result->repair_s) : words("none");
    case SIM_COLUMN_FULLEST:
        return result->fullest.text[0] != '\0' ? words("%.0f%%", 100 * result->fullest_share) : words("-");
    case SIM_COLUMN_LOST:
        return result->lost_bytes > 0 ? size_words(result->lost_bytes) : words("none");
    case SIM_COLUMNS:
        break;
    }
    return words("-");
}

const char *sim_words_verdict(enum sim_drill_verdict verdict)
{
    if (verdict == SIM_DRILL_SKIPPED)
        return "skipped";
    return verdict == SIM_DRILL_PASS ? "pass" : verdict == SIM_DRILL_FAIL ? "fail" : "not judged";
}

struct sim_words sim_words_summary(const struct sim_drill_report *report)
{
    unsigned counts[SIM_DRILL_FAIL + 1] = {0};

    for (enum sim_drill_kind kind = 0; kind < SIM_DRILL_KINDS; kind++)
        counts[sim_drill_verdict(&report->results[kind])]++;
    return words("%u of %d drills passed%s%s%s%s", counts[SIM_DRILL_PASS], SIM_DRILL_KINDS,
                 counts[SIM_DRILL_FAIL] > 0 ? words(", %u failed", counts[SIM_DRILL_FAIL]).text : "",
                 counts[SIM_DRILL_NOT_JUDGED] > 0 ? words(", %u could not be judged", counts[SIM_DRILL_NOT_JUDGED]).text
                                                  : "",
                 counts[SIM_DRILL_SKIPPED] > 0 ? words(", %u skipped", counts[SIM_DRILL_SKIPPED]).text : "",
                 report->risk.count == 0 ? "; the risk could not be estimated" : "");
}

struct sim_words sim_words_cluster(const struct sim_drill_plan *plan)
{
    const struct sim_cluster_words *cluster = &plan->real->cluster;
    const struct sim_drill_domains domains = sim_drill_domains(plan->real);

    return words("%d data server%s on %u host%s in %u zone%s, %d metadata server%s, %s of data", (int)cluster->data,
                 plural((uint64_t)cluster->data), domains.hosts, plural(domains.hosts), domains.zones,
                 plural(domains.zones), (int)cluster->metadata, plural((uint64_t)cluster->metadata),
                 size_words((double)plan->sample.data_bytes).text);
}

struct sim_words sim_words_method(const struct sim_drill_plan *plan)
{
    const struct sim_sample *sample = &plan->sample;
    const struct sim_words scope =
        sample->stretch > 1
            ? words("Simulated a sample of %llu of the %llu blocks, and multiplied copying times by %.4g",
                    (unsigned long long)sample->blocks, (unsigned long long)sample->real_blocks, sample->time_stretch)
            : words("Simulated all %llu blocks", (unsigned long long)sample->blocks);

    return words(
        "%s. An outage is the longest time for which a request waited or requests kept failing. Not included: "
        "client load during a repair, elections in etcd, and the time to load large metadata or list large disks.",
        scope.text);
}

/* Findings --------------------------------------------------------------------------------------------------------- */

/* "Without host h1" */
static struct sim_words without_words(enum sim_drill_kind kind, const struct sim_drill_result *result)
{
    if (kind == SIM_DRILL_RESTART)
        return words("During a restart");
    return words("Without %s %s",
                 kind == SIM_DRILL_HOST || kind == SIM_DRILL_ZONE || sim_host_set_count(&result->target.servers) > 1
                     ? sim_drill_name(kind)
                     : "server",
                 result->target.name.text);
}

static struct sim_words control_advice(const struct sim_cluster_words *cluster)
{
    if (cluster->journal.down > 0)
        return words("Restart or replace the control hosts that are down (dfs control list).");
    if (cluster->metadata == 2 && cluster->journal.machines_count == 0)
        return words("Two control hosts tolerate no failure; add a third or a witness. If etcd already has a third "
                     "host, list all in cluster.journal.machines.");
    return words("Run three control hosts on different machines, each in another zone.");
}

static struct sim_words few_servers_words(const struct sim_drill_plan *plan, const struct sim_words *without)
{
    const uint32_t servers = (uint32_t)plan->real->cluster.data;

    if (plan->replication > servers)
        return words("There are too few data servers: some files need %u replicas, but the cluster has only %u "
                     "server%s. The drills give those files one replica on each.",
                     plan->replication, servers, plural(servers));
    if (plan->sample.levels[SIM_LEVEL_CODED].blocks > 0)
        return words("%s, too few data servers are left to restore all shards; coded blocks need six, on three hosts.",
                     without->text);
    return words("%s, fewer data servers are left than a block needs replicas.", without->text);
}

static struct sim_words space_advice(const struct sim_drill_plan *plan, const struct sim_drill_result *result)
{
    const double usable = 1 - (double)plan->real->cluster.settings.reserve_ppb / (double)DFS_SHARE_ONE;
    const uint32_t servers = result->most_missing > 1 ? result->most_missing : 1;
    double bytes = result->missing_bytes;

    for (uint32_t i = 0; i <= DFS_REPLICAS_MAX; i++)
        bytes += SPACE_MARGIN * plan->sample.levels[i].data_bytes * sim_level_servers(i) * sim_level_share(i);
    /* A server stores only one replica of a block. */
    return words("Add %u data server%s with at least %s%s in another host and zone, or delete data.", servers,
                 plural(servers), size_words(bytes / usable / servers).text, servers > 1 ? " each" : "");
}

static struct sim_finding_words finding_of(const struct sim_drill_plan *plan, enum sim_drill_problem problem,
                                           enum sim_drill_kind kind, const struct sim_drill_result *result)
{
    const struct sim_words without = without_words(kind, result);

    switch (problem) {
    case SIM_PROBLEM_ONE_ZONE:
        return (struct sim_finding_words){
            "one_zone", words("Everything is in one zone, so losing that rack or room loses all data."),
            words("Spread the servers over three zones, and give each data server its zone (dfs node join --zone, or "
                  "the setting \"zone\"). To accept this risk, use --skip zone.")};
    case SIM_PROBLEM_SPLIT_HOST:
        return (struct sim_finding_words){
            "host_in_several_zones",
            words("Host %s has servers in several zones, so these zones do not fail independently.",
                  sim_drill_domains(plan->real).split_host.text),
            words("Give all servers of a host the same zone.")};
    case SIM_PROBLEM_ONE_CONTROL_HOST:
        return (struct sim_finding_words){
            "one_control_host",
            words("There is only one control host. Losing it stops the cluster, and loses every file that is not in "
                  "a metadata backup."),
            words("Add two control hosts (dfs host token --control, then dfs join), and run dfs cluster backup "
                  "regularly.")};
    case SIM_PROBLEM_CONTROL_HOSTS:
        return (struct sim_finding_words){"control_hosts_together",
                                          words("%s, %s.", without.text,
                                                result->target.has_metadata
                                                    ? "no metadata server is left"
                                                    : "etcd has no majority and the cluster stops"),
                                          control_advice(&plan->real->cluster)};
    case SIM_PROBLEM_ONE_REPLICA:
        return (struct sim_finding_words){"one_replica",
                                          words("%s, files that have only one replica are lost.", without.text),
                                          words("Give them more replicas: dfs replication set 3 PATH --recursive.")};
    case SIM_PROBLEM_NEW_FILES:
        return (struct sim_finding_words){
            "new_files_one_replica",
            words("New files get only one replica. They cannot be read while their server restarts, and are lost with "
                  "its disk."),
            words("Raise the default: dfs config set replication 3.")};
    case SIM_PROBLEM_SHARED_DISK:
        return (struct sim_finding_words){
            "shared_disk",
            words("%u data servers share the file system %s, so some blocks lose all their replicas with one disk.",
                  sim_host_set_count(&result->target.servers), result->target.name.text),
            words("Give each data server its own disk.")};
    case SIM_PROBLEM_LONG_OUTAGE:
        return (struct sim_finding_words){
            "long_outage",
            words("%s, clients wait for %s, which is longer than --max-outage allows.", without.text,
                  time_words(fmax(result->reads.seconds, result->writes.seconds)).text),
            words("Run three control hosts, and lower lead_timeout, heartbeat_interval or hop_timeout.")};
    case SIM_PROBLEM_SHARED_HOST:
        return (struct sim_finding_words){
            "replicas_together", words("%s, some blocks lose all their replicas at once.", without.text),
            words("Add data servers in other hosts and zones, with enough space for a replica of every block.")};
    case SIM_PROBLEM_FEW_SERVERS:
        return (struct sim_finding_words){"too_few_servers", few_servers_words(plan, &without),
                                          words("Add data servers on other hosts and in other zones (dfs join).")};
    case SIM_PROBLEM_NO_SPACE:
        return (struct sim_finding_words){
            "no_space",
            words("There is too little free space for repair. %s, the other disks fill up, writes fail, and %s of "
                  "replicas cannot be restored.",
                  without.text, size_words(result->missing_bytes).text),
            space_advice(plan, result)};
    case SIM_PROBLEM_NO_AUTH:
        return (struct sim_finding_words){
            "no_auth_server",
            words("%s, no auth server is left, so clients stop when their tokens expire.", without.text),
            words("Add an auth server on another host and in another zone (dfs cluster auth). "
                  "If there is one, set \"auth\": 2 in \"cluster\".")};
    case SIM_PROBLEM_STALLED:
    case SIM_PROBLEMS:
        break;
    }
    return (struct sim_finding_words){
        "stalled", words("%s, %s.", without.text, result->is_repaired ? "requests keep failing" : "the repair stalls"),
        words(
            "Check that the links and disks can copy a block within a few seconds, and that timeouts allow for that.")};
}

bool sim_words_finding(const struct sim_drill_report *report, enum sim_drill_problem problem,
                       struct sim_finding_words *ret_words)
{
    const struct sim_drill_result *worst = NULL;

    for (enum sim_drill_kind kind = 0; kind < SIM_DRILL_KINDS; kind++) {
        const struct sim_drill_result *result = &report->results[kind];

        if (!result->is_judged || (result->problems & 1u << problem) == 0 ||
            (worst != NULL && (problem != SIM_PROBLEM_NO_SPACE || result->missing_bytes <= worst->missing_bytes)))
            continue;
        worst = result;
        *ret_words = finding_of(report->plan, problem, kind, result);
    }
    return worst != NULL;
}
