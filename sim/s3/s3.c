/* The life of the S3 workload, and what must be left at its end. */
#include "sim/s3/internal.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "sim/model/service.h"
#include "sim/nemesis/heal.h"
#include "sim/nemesis/nemesis.h"
#include "sim/s3/judge_lifecycle.h"
#include "sim/s3/site.h"
#include "sim/s3/steps.h"
#include "sim/s3/vault.h"

#include <inttypes.h>
#include <string.h>

struct dfs_s3_limits sim_s3_limits(const struct sim_scenario *scenario, const struct dfs_settings *settings)
{
    const struct sim_s3_words *words = &scenario->s3;
    const uint64_t upload_min =
        dfs_max((uint64_t)(settings->block_max_bytes + 2 * words->piece_bytes), (uint64_t)words->small_bytes + 1);
    struct dfs_s3_limits limits = {.exchanges = (uint32_t)words->exchanges,
                                   .accounts = (uint32_t)words->accounts,
                                   .piece_bytes = (uint32_t)words->piece_bytes,
                                   .small_bytes = (uint32_t)words->small_bytes,
                                   .upload_bytes = (uint32_t)(upload_min + (uint64_t)words->spare_upload_bytes),
                                   .upload_min_bytes = (uint32_t)upload_min,
                                   .download_bytes = (uint32_t)words->download_bytes,
                                   .part_min_bytes = (uint64_t)words->part_min_bytes,
                                   .silence_ns = (dfs_duration_ns)words->silence_ns,
                                   .unread_ns = (dfs_duration_ns)words->silence_ns,
                                   .key_check_ns = (dfs_duration_ns)words->key_check_ns,
                                   .sweep_ns = (dfs_duration_ns)words->sweep_ns,
                                   .upload_keep_ns = (dfs_duration_ns)words->upload_keep_ns,
                                   .setting_ns = (dfs_duration_ns)words->setting_ns,
                                   .day_ns = (dfs_duration_ns)words->day_ns};

    if (words->gateways > 0)
        limits.buffer_bytes = dfs_s3_buffer_min(&limits) + (uint64_t)words->spare_buffer_bytes;
    return limits;
}

/* The end ---------------------------------------------------------------------------------------------------------- */

static bool is_sound(const struct sim_run *run, const struct sim_node *node)
{
    return !sim_nemesis_touches(run->nemesis, sim_host_index(node->host), 0);
}

static bool can_work(const struct sim_run *run, const struct sim_node *gateway)
{
    return is_sound(run, gateway) && is_sound(run, run->cluster->auth_primary) &&
           !sim_nemesis_touches_metadata(run->nemesis, 0);
}

static bool is_idle(const struct sim_node *gateway, struct dfs_s3_usage *ret_usage)
{
    dfs_s3_usage(sim_gateway_machine(gateway), ret_usage);
    return ret_usage->exchanges + ret_usage->calls + ret_usage->cleanups == 0 &&
           ret_usage->reserved_bytes + ret_usage->buffered_bytes == 0;
}

static void note_failures(void *has_failures, const char *name, const char *help, uint64_t value)
{
    (void)help;
    *(bool *)has_failures |= value > 0 && strcmp(name, "dfs_s3_failed_settings") == 0;
}

/* After a fault, a setting may be unreadable, but a gateway must then report it. */
static bool may_skip_expiry(const struct sim_s3 *s3)
{
    const struct sim_cluster *cluster = s3->run->cluster;
    bool has_failures = false;

    for (uint32_t i = 0; i < cluster->options.gateways && sim_s3_has_fault(s3, SIM_FAULT_COUNT); i++) {
        if (can_work(s3->run, &cluster->gateways[i]))
            dfs_s3_metrics(sim_gateway_machine(&cluster->gateways[i]), note_failures, &has_failures);
    }
    return has_failures || sim_s3_has_fault(s3, SIM_FAULT_CLOCK);
}

/* Returns the checker that misses something, or NULL. Sweeps recur, so a gateway must be idle only once. */
static const char *find_unfinished(struct sim_s3 *s3, char *why, size_t room)
{
    const struct sim_run *run = s3->run;
    bool can_sweep = false;

    for (uint32_t i = 0; i < run->cluster->options.gateways; i++) {
        struct dfs_s3_usage usage = {0};

        if (!can_work(run, &run->cluster->gateways[i]))
            continue;
        can_sweep = true;
        s3->was_idle[i] = s3->was_idle[i] || is_idle(&run->cluster->gateways[i], &usage);
        if (s3->was_idle[i])
            continue;
        (void)snprintf(why, room,
                       "g%u still has %u exchanges, %u calls, %u cleanups, %" PRIu64 " reserved and %" PRIu64
                       " buffered bytes",
                       i + 1, usage.exchanges, usage.calls, usage.cleanups, usage.reserved_bytes, usage.buffered_bytes);
        return "resources";
    }
    const char *due = sim_site_leftover(s3->site);
    const char *leftover = sim_s3_leftover(s3);

    if (due != NULL && !sim_unless_healed(run, !can_sweep || may_skip_expiry(s3))) {
        (void)snprintf(why, room, "%s has not expired", due);
        return "s3_expiry";
    }
    if (leftover == NULL || sim_unless_healed(run, !can_sweep))
        return NULL;
    (void)snprintf(why, room, "the gateways have not removed %s", leftover);
    return "s3_uploads";
}

static bool has_running(const struct sim_s3 *s3, char *why, size_t room)
{
    const struct sim_cluster *cluster = s3->run->cluster;

    for (uint32_t i = 0; i < cluster->options.gateways; i++) {
        const struct sim_exchange *oldest = sim_gateway_oldest(&cluster->gateways[i]);

        if (oldest != NULL && !sim_host_is_paused(cluster->gateways[i].host)) {
            (void)snprintf(why, room, "g%u has not finished %s %s", i + 1, oldest->head.method, oldest->head.target);
            return true;
        }
    }
    for (uint32_t i = 0; i < cluster->options.mounts; i++) {
        if (s3->running[i] > 0 && is_sound(s3->run, &cluster->clients[i])) {
            (void)snprintf(why, room, "c%u still runs a program on the files of a bucket", i + 1);
            return true;
        }
    }
    return false;
}

/* When `settle` is nearly over, sim_s3_finish reports what is left as a violation. */
static bool at_rest(struct sim_run *run, void *arg, char *why, size_t room)
{
    const dfs_time_ns end = (dfs_time_ns)(run->scenario->duration_ns + run->scenario->settle_ns);

    return !has_running(arg, why, room) &&
           (find_unfinished(arg, why, room) == NULL || sim_run_time(run) + DFS_SECONDS >= end);
}

/* Adds the requests of the keys "requests" and "programs". */
static struct sim_s3_counts with_requests(const struct sim_s3 *s3, struct sim_s3_counts counts)
{
    for (size_t i = 0; i < s3->requests_count; i++) {
        const struct sim_s3_request *request = s3->requests[i];
        const bool stores = request->verb == SIM_S3_COMPLETE || (request->verb == SIM_S3_PUT && request->size > 0);

        sim_s3_count(&counts, request->outcome, &request->operation);
        counts.objects += stores && request->outcome == SIM_S3_ACCEPTED;
    }
    return counts;
}

struct sim_s3_counts sim_s3_counts(const struct sim_s3 *s3)
{
    struct sim_s3_counts counts = with_requests(s3, s3->visits);

    counts.uncertain = s3->begun - counts.accepted - counts.refused - counts.failed;
    return counts;
}

/* A key that has had no effect makes a written scenario vacuous. The swarm draws keys without knowing the faults. */
static void report_idle(const struct sim_s3 *s3, const char *text)
{
    const uint32_t line = s3->words->line;

    if (line == 0)
        SIM_UNCHECKED(s3->run, "s3", "%s", text);
    else
        sim_evidence_add(s3->run,
                         (struct sim_evidence){.subject = SIM_OF_WORKLOAD, .name = "s3", .line = line, .asked = 1},
                         "\"s3\" on line %u: %s", line, text);
}

static void add_evidence_of_requests(const struct sim_s3 *s3)
{
    const struct sim_s3_counts counts = with_requests(s3, (struct sim_s3_counts){});

    if (counts.accepted == 0)
        SIM_NOTHING(s3->run, SIM_OF_WORKLOAD, "s3", "no S3 request succeeded");
    else if (counts.objects == 0 && s3->run->ledger.put_acknowledged == 0)
        SIM_NOTHING(s3->run, SIM_OF_WORKLOAD, "s3", "no S3 request stored an object with content");
    else if (counts.objects == 0) /* the cluster has stopped storing after a few other files */
        report_idle(s3, "no S3 request stored an object with content");
}

static void add_evidence(const struct sim_s3 *s3)
{
    const struct sim_s3_words *words = s3->words;

    if (words->requests > 0)
        add_evidence_of_requests(s3);
    if (words->remove_key_ns > 0 && s3->run->cluster->key_removed_at == 0)
        report_idle(s3, "no access key was removed before the end of the workload; see \"remove_key\"");
    if (s3->site != NULL && !s3->site->has_succeeded)
        report_idle(s3, "no request for the bucket site succeeded; see \"site_requests\"");
    if (s3->vault != NULL && s3->vault->versions_count == 0)
        report_idle(s3, "no version was stored in the bucket vault; raise \"vault_requests\"");
    if (words->within_ns > 0 && !s3->has_timed)
        report_idle(s3, "no request was held to \"within\", because of faults, packet loss or lowered limits");
}

void sim_s3_finish(struct sim_s3 *s3)
{
    char why[DFS_PATH_BYTES_MAX];

    if (s3 == NULL)
        return;
    struct sim_run *run = s3->run;
    const char *checker = run->settled ? find_unfinished(s3, why, sizeof why) : NULL;

    if (checker != NULL)
        sim_run_violation(run, checker, NULL, "at the end of the run, %s", why);
    sim_s3_steps_finish(s3->steps);
    s3->is_finished = true;
    if (run->settled && run->scenario->admin.commands > 0 && run->scenario->faults_count == 0 && !s3->is_overloaded)
        sim_s3_commands(s3, (uint32_t)run->scenario->admin.commands);
    for (uint32_t i = 0; i < run->cluster->options.gateways; i++) {
        if (sim_host_is_up(run->cluster->gateways[i].host))
            sim_host_stop(run->cluster->gateways[i].host);
    }
    sim_s3_judge_all_changes(s3);
    add_evidence(s3);
}

/* Hooks ------------------------------------------------------------------------------------------------------------ */

static void on_begun(struct sim_run *run, void *s3)
{
    (void)run;
    sim_s3_workload_begin(s3);
}

static void on_host(struct sim_run *run, void *arg, struct sim_host *host, enum sim_host_change change)
{
    struct sim_node *node = sim_host_user(host);
    struct sim_s3 *s3 = arg;

    if (node->role != DFS_ROLE_CLIENT || (change != SIM_HOST_CRASHED && change != SIM_HOST_STOPPED))
        return;
    if (node->gateway != NULL)
        sim_gateway_down(node);
    else
        s3->running[node - run->cluster->clients] = 0;
}

static void on_status(struct sim_run *run, void *s3, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_status *reply = seen->body;

    (void)when;
    if (reply != NULL && run->zero != DFS_NEVER)
        ((struct sim_s3 *)s3)->is_overloaded |=
            reply->status == DFS_UNAVAILABLE || reply->status == DFS_NO_SPACE || reply->status == DFS_NOT_ENOUGH_NODES;
}

static const uint8_t *object_bytes(const void *history, const struct dfs_id *id, uint64_t *ret_size)
{
    const struct sim_s3_file *file = dfs_map_find(&((const struct sim_s3_history *)history)->files, id);

    *ret_size = file != NULL ? file->size : 0;
    return file != NULL ? file->bytes : NULL;
}

struct sim_s3 *sim_s3_new(struct sim_run *run)
{
    static const struct sim_message_hook messages[] = {{DFS_MSG_STATUS, SIM_SENT, on_status}};
    static const struct sim_hooks hooks = {
        .begun = on_begun, .messages = messages, .messages_count = 1, .host_changed = on_host, .at_rest = at_rest};

    if (run->scenario->s3.gateways == 0)
        return NULL;
    struct sim_s3 *s3 = dfs_alloc_zero(sizeof *s3);
    const struct sim_s3_watcher judges = sim_s3_change_judges(s3);

    s3->run = run;
    s3->words = &run->scenario->s3;
    dfs_arena_init(&s3->arena, SIZE_MAX);
    sim_s3_history_init(&s3->history, run, &judges);
    sim_s3_lifecycle_listen(&s3->history);
    run->ledger.object_bytes = object_bytes;
    run->ledger.object_arg = &s3->history;
    sim_run_listen(run, "s3", &hooks, s3);
    s3->site = sim_site_new(s3);
    s3->vault = sim_vault_new(s3);
    s3->steps = sim_s3_steps_new(s3);
    return s3;
}

void sim_s3_free(struct sim_s3 *s3)
{
    if (s3 == NULL)
        return;
    for (size_t i = 0; i < s3->requests_count; i++) {
        dfs_conf_text_close(&s3->requests[i]->exchange.fields);
        dfs_free(s3->requests[i]->exchange.bytes);
    }
    sim_site_free(s3->site);
    sim_vault_free(s3->vault);
    sim_s3_steps_free(s3->steps);
    sim_s3_history_close(&s3->history);
    for (size_t i = 0; i < SIM_OP_S3_END - SIM_OP_S3; i++)
        sim_answers_close(&s3->answers[i]);
    dfs_arena_close(&s3->arena);
    dfs_free(s3->requests);
    dfs_free(s3->effects);
    dfs_free(s3->removals);
    dfs_free(s3);
}
