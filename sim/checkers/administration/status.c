/*
 * status: the summary, the figures, the findings and the notes of a cluster status agree with each other, also during
 * faults. sim/operator compares them with the disks at the end, and reports for `accounts` and `commands`.
 */
#include "core/base/acknowledged.h"
#include "core/meta/failover/servers.h"
#include "sim/checkers/checkers.h"
#include "sim/world/figures.h"

/* A status with this many findings or notes may have left some out. */
#define FINDINGS_MAX 48
#define NOTES_MAX 16

#define SILENCE_MS (META_SERVER_SILENCE_NS / DFS_MILLISECONDS)

static bool has(const struct dfs_m_health_done *health, const char *name)
{
    return sim_findings(health, name, NULL) > 0;
}

static bool has_host_vital_for_writes(const struct dfs_m_health_done *health)
{
    for (uint32_t i = 0; i < health->machines_count; i++)
        if ((health->machines[i].stops & DFS_STOPS_WRITES) != 0)
            return true;
    return false;
}

/* Judges the check by the lists of the status, which do not show control hosts that share a machine. */
static const char *failover_contradiction(const struct dfs_m_health_done *health)
{
    const bool is_said = has(health, "NO_FAILOVER") || sim_has_note(health, "NO_FAILOVER is acknowledged");
    const bool is_acknowledged = (health->acknowledged & DFS_ACKNOWLEDGED_NO_FAILOVER) != 0;
    const bool has_few_servers =
        health->metadata_count == 1 || (health->engine_members > 0 && health->engine_members < 3);
    const bool is_shared = health->journal_room_bytes != 0;
    uint32_t joined = 0;
    uint32_t running = 0;
    uint32_t fetching = 0;

    for (uint32_t i = 0; i < health->control_hosts_count; i++)
        joined += (health->control_hosts[i].flags & (DFS_HOST_JOINING | DFS_HOST_LEAVING)) == 0;
    for (uint32_t i = 0; i < health->metadata_count; i++) {
        const bool runs = health->metadata[i].leads == 0 && health->metadata[i].silent_ms < SILENCE_MS;

        running += runs;
        fetching += runs && (health->fetching >> i & 1) != 0;
    }
    const bool is_unfinished = health->control_hosts_count > 1 && (joined < 3 || !is_shared || has_few_servers);
    const bool lacks = is_unfinished || (running > 0 && fetching == running);
    const bool may_be_new = health->control_hosts_count == 0 && health->metadata_count == 1;
    const bool may_lack = may_be_new || (health->control_hosts_count <= 1 && has_few_servers &&
                                         sim_check_says(health, "NO_FAILOVER", "has lost its failover"));

    if (is_acknowledged && has(health, "NO_FAILOVER"))
        return "the health check NO_FAILOVER fails although it is acknowledged";
    if (lacks && !is_said && health->checks_count < FINDINGS_MAX && health->notes_count < NOTES_MAX)
        return "the cluster is meant to have failover and has none, but the health check NO_FAILOVER passes";
    if (joined >= 3 && sim_check_says(health, "NO_FAILOVER", "writes stop"))
        return has_host_vital_for_writes(health) ? NULL
                                                 : "NO_FAILOVER says that writes depend on a host, but none does";
    if (!lacks && !may_lack && has(health, "NO_FAILOVER") && !sim_check_says(health, "NO_FAILOVER", "that machine"))
        return "the health check NO_FAILOVER fails although the cluster has failover, or is not meant to";
    return NULL;
}

static const char *contradiction(const struct sim_run *run, const struct dfs_m_health_done *health)
{
    const struct dfs_w_number *nodes = health->nodes;
    const uint32_t present = nodes[DFS_NODE_JOINING].value + nodes[DFS_NODE_ACTIVE].value +
                             nodes[DFS_NODE_SUSPECT].value + nodes[DFS_NODE_DRAINING].value;
    const bool is_at_risk = has(health, "STARTING") || has(health, "LOST_BLOCKS") || health->one_copy > 0;
    const bool is_unwell = is_at_risk || health->under > 0 || nodes[DFS_NODE_SUSPECT].value > 0 ||
                           has(health, "UNREADABLE_BLOCKS") || has(health, "SAFE_MODE") || has(health, "LOST_SECRET") ||
                           has(health, "METADATA_DISK_FULL") || has(health, "METADATA_FILES_GONE") ||
                           has(health, "NO_SERVERS") || has(health, "FEW_SERVERS") || has(health, "CLUSTER_FULL") ||
                           has(health, "SERVER_DISK") || has(health, "SERVER_UNREACHABLE") ||
                           has(health, "SERVER_READ_ERRORS") || has(health, "SERVER_HUNG") || has(health, "ONE_HOST") ||
                           nodes[DFS_NODE_MAINTENANCE].value > 0;
    const bool lacks_shards = health->under > 0 && sim_scenario_may_code(run->scenario);
    const struct {
        bool holds;
        const char *otherwise;
    } rules[] = {
        {dfs_text_equal(health->health, dfs_text_of("well")) != is_unwell,
         "the overall health in the cluster status contradicts the problems that the status lists"},
        {present + nodes[DFS_NODE_EVICTED].value + nodes[DFS_NODE_MAINTENANCE].value <= run->cluster->options.data,
         "the cluster status counts more data servers than exist"},
        {has(health, "NO_SERVERS") == (present == 0),
         "the health check NO_SERVERS disagrees with the reported number of data servers"},
        {has(health, "ONE_COPY") == (health->one_copy > 0 && !has(health, "STARTING")),
         "the health check ONE_COPY disagrees with the reported number of blocks with one replica"},
        {!has(health, "ONE_HOST") ||
             ((health->misplaced > 0 || lacks_shards) && health->hosts > 1 && health->host_losses == 0),
         "the health check ONE_HOST disagrees with the reported failure domains"},
        {health->one_copy + has(health, "LOST_BLOCKS") <= health->under,
         "the cluster status counts too few under-replicated blocks"},
        {sim_findings(health, "SERVER_SILENT", NULL) <= nodes[DFS_NODE_SUSPECT].value,
         "the health check SERVER_SILENT lists more servers than are in the state SUSPECT"},
        {sim_findings(health, "SERVER_GONE", NULL) <= nodes[DFS_NODE_EVICTED].value + nodes[DFS_NODE_MAINTENANCE].value,
         "the health check SERVER_GONE lists more servers than are in the states EVICTED and MAINTENANCE"},
        {!is_at_risk || health->losses_survivable + health->host_losses + health->zone_losses == 0,
         "the cluster status claims that a server failure would lose no data, although some blocks may have no "
         "spare replica"},
        {has(health, "UNREADABLE_BLOCKS") == (health->unreadable > 0) && health->unreadable <= health->degraded,
         "the health check UNREADABLE_BLOCKS disagrees with the reported numbers of blocks"},
        {health->free_bytes <= health->capacity_bytes, "the reported free space exceeds the reported capacity"},
        {sim_has_note(health, "was shut down") == (nodes[DFS_NODE_MAINTENANCE].value > 0),
         "the cluster status warns about stopped servers but counts none, or counts some without a warning"},
        {sim_has_note(health, "share a host or zone") == (health->misplaced > 0),
         "the cluster status warns about misplaced blocks but counts none, or counts some without a warning"},
        {sim_has_note(health, "servers that cannot join") == has(health, "OTHER_JOURNAL") ||
             sim_check_says(health, "OTHER_JOURNAL", "the recovered metadata"),
         "the warning about data servers that cannot join and the health check OTHER_JOURNAL must appear together, "
         "but only one of them does"},
        {run->cluster->options.has_auth2 || run->cluster->has_control_hosts ||
             !(has(health, "FIRST_AUTH_AWAY") || has(health, "SECOND_AUTH_AWAY")),
         "the cluster status reports that one of two auth servers is unreachable, but the cluster has only one"},
        {!has(health, "NO_BACKUP") || sim_world_now(run->world) > 12 * 3600 * DFS_SECONDS,
         "the health check NO_BACKUP fails although the cluster is too new to need a backup"},
        {!sim_check_says(health, "NO_BACKUP", "no backup is stored") || health->backup_ms == 0,
         "the health check NO_BACKUP reports that no backup is stored, but one is recorded"},
        {!has(health, "OLD_BACKUP") || health->backup_ms != 0,
         "the health check OLD_BACKUP reports an old backup, but no backup is recorded"},
    };

    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        if (!rules[i].holds)
            return rules[i].otherwise;
    }
    return failover_contradiction(health);
}

static void on_health(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_health_done *health = seen->body;

    (void)state, (void)when;
    if (health == NULL || !health->is_extended)
        return;
    const char *wrong = contradiction(run, health);

    if (wrong != NULL)
        sim_run_violation(run, "status", seen->message->from, "sent an inconsistent status: %s", wrong);
}

static const struct sim_message_hook messages[] = {{DFS_MSG_HEALTH_DONE, SIM_SENT, on_health}};

const struct sim_checker sim_checker_status = {.name = "status", .hooks = {.messages = messages, .messages_count = 1}};
const struct sim_checker sim_checker_accounts = {.name = "accounts"};
const struct sim_checker sim_checker_commands = {.name = "commands"};
const struct sim_checker sim_checker_service = {.name = "service"};
const struct sim_checker sim_checker_lifecycle = {.name = "lifecycle"};
