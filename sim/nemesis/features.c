#include "sim/nemesis/features.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/wire/schema/parts.h"
#include "sim/nemesis/nemesis_internal.h"
#include "sim/replicas/packed.h"
#include "sim/replicas/shards.h"
#include "sim/world/listen.h"
#include "sim/world/term.h"

#include <stdarg.h>
#include <string.h>

/* What a fault found when it first had an effect. */
struct meeting {
    bool has_begun;
    bool has_ended;
    bool follows_label; /* a label had been set */
    bool is_streamed;
    bool ended_before_shards;
    bool hits_server;
    bool is_followed; /* an S3 request to one of its hosts has begun or ended since */
    dfs_time_ns at;
    struct sim_host_set hosts;  /* that it has hit */
    struct sim_classes classes; /* `coded`: only those that it concerns */
};

struct set_change {
    dfs_time_ns at;
    const struct sim_host *leader;
    struct sim_in_sync set;
};

struct sim_features {
    json_t *lines;
    struct set_change *changes;
    size_t changes_count;
    dfs_time_ns streamed_at; /* DFS_NEVER: not yet */
    bool has_label;
    uint64_t auth2_requests;
    dfs_time_ns login_at;       /* the last request for a token, to any auth server */
    uint64_t coded_reads;       /* by clients, during a fault and an expectation on reads */
    dfs_time_ns s3_asked_at;    /* the last request */
    struct sim_host_set asking; /* clients and gateways */
    struct meeting meetings[];  /* by fault */
};

/* The stream ------------------------------------------------------------------------------------------------------- */

static struct sim_in_sync in_sync_of(struct sim_cluster *cluster, struct dfs_log_record record)
{
    const struct meta_r_term term = sim_term_of(record);
    struct sim_in_sync set = {.is_streamed = term.revision != 0};

    for (uint32_t i = 0; i < sim_cluster_metas(cluster); i++) {
        const struct dfs_id *id = &sim_cluster_meta_node(cluster, i)->id;

        set.has[i] = dfs_id_equal(id, &term.standby_1) || dfs_id_equal(id, &term.standby_2);
    }
    return set;
}

struct sim_in_sync sim_in_sync_now(struct sim_cluster *cluster)
{
    if (cluster->log == NULL)
        return (struct sim_in_sync){};
    return in_sync_of(cluster, sim_log_look(cluster->log).term);
}

static void on_log(struct sim_run *run, void *state, const struct sim_log_event *event)
{
    struct sim_features *features = state;

    if (event->op->verb != DFS_LOG_CLAIM || event->status != DFS_OK)
        return;
    const struct set_change change = {sim_run_time(run), event->host, in_sync_of(run->cluster, event->op->claim)};

    if (!change.set.is_streamed)
        return;
    features->streamed_at = dfs_time_min(features->streamed_at, change.at);
    if (run->zero == DFS_NEVER)
        features->changes_count = 0; /* only the set of time 0 matters */
    features->changes = dfs_realloc_array(features->changes, features->changes_count + 1, sizeof change);
    features->changes[features->changes_count++] = change;
}

json_t *sim_in_sync_json(const struct sim_run *run, const struct sim_term *term)
{
    const struct sim_features *features = run->features;
    const struct sim_in_sync *before = NULL;
    json_t *sets = json_array();

    for (size_t i = 0; i < features->changes_count; i++) {
        const struct set_change *change = &features->changes[i];
        const struct set_change *next = i + 1 < features->changes_count ? change + 1 : NULL;
        const bool is_in_term = change->at <= term->to && (next == NULL || next->at > term->from);
        const bool is_new = before == NULL || memcmp(before->has, change->set.has, sizeof before->has) != 0;

        if (change->leader != term->host || !is_in_term || !is_new)
            continue;
        json_t *hosts = json_array();
        const dfs_time_ns from = dfs_time_max(change->at, term->from);

        for (uint32_t k = 0; k < sim_cluster_metas(run->cluster); k++) {
            if (change->set.has[k])
                (void)json_array_append_new(hosts,
                                            json_string(sim_host_name(sim_cluster_meta_node(run->cluster, k)->host)));
        }
        (void)json_array_append_new(
            sets, json_pack("{s:I, s:o}", "from_ms", (json_int_t)(from / DFS_MILLISECONDS), "hosts", hosts));
        before = &change->set;
    }
    return sets;
}

/* Storage classes -------------------------------------------------------------------------------------------------- */

bool sim_block_is_coded(struct sim_run *run, const struct sim_block *block, const struct sim_block_copies *copies)
{
    return copies->anywhere == 0 && sim_shards_on(run, block, NULL) > 0;
}

struct census {
    struct sim_run *run;
    const char *path;
    const struct sim_host_set *servers; /* only blocks with a shard on these count as coded; NULL: all */
    struct sim_classes classes;
};

static void count_block(void *arg, const struct sim_version *version, const struct sim_block *block,
                        const struct sim_block_copies *copies)
{
    struct census *census = arg;
    bool is_fast = false;

    if (census->path != NULL && !sim_version_has_name(version, census->path))
        return;
    for (uint32_t i = 0; i < block->holders_count && i < SIM_COPIES_PLACES_MAX; i++)
        is_fast |= (block->holding >> i & 1) != 0 && census->run->cluster->data[block->holders[i].data].has.is_fast;
    census->classes.blocks++;
    census->classes.fast += is_fast;
    if (sim_block_is_coded(census->run, block, copies) && sim_shards_on(census->run, block, census->servers) > 0) {
        census->classes.coded++;
        census->classes.shards += copies->shards;
    }
}

struct sim_classes sim_classes_count(struct sim_run *run, const char *path)
{
    struct census census = {.run = run, .path = path};

    (void)sim_copies_each(run, count_block, &census);
    return census.classes;
}

/* Faults ----------------------------------------------------------------------------------------------------------- */

/* A fault of data servers concerns the blocks that have a shard there. Any other concerns all blocks. */
static void count_met(struct sim_run *run, struct meeting *meeting, const struct sim_node *node)
{
    const bool is_data = node != NULL && node->role == DFS_ROLE_DATA;
    struct census census = {.run = run, .servers = is_data ? &meeting->hosts : NULL};

    (void)sim_copies_each(run, count_block, &census);
    meeting->classes.fast = dfs_max(meeting->classes.fast, census.classes.fast);
    meeting->classes.coded = dfs_max(meeting->classes.coded, census.classes.coded);
}

static void on_fault(struct sim_run *run, void *state, size_t index, const struct sim_fault *fault,
                     struct sim_host *host, bool begins)
{
    struct sim_features *features = state;

    features->has_label |= fault->kind == SIM_FAULT_STORAGE;
    if (index >= run->scenario->faults_count || run->scenario->faults[index].line == 0 ||
        !sim_fault_is_trouble(fault->kind))
        return;
    struct meeting *meeting = &features->meetings[index];
    const bool recurs = run->scenario->faults[index].kind == SIM_FAULT_RANDOM || fault->every;
    const struct sim_node *node = host != NULL ? sim_host_user(host) : NULL;

    if (!begins) {
        meeting->has_ended = true;
        meeting->ended_before_shards = !sim_copies_has_shards(run);
        return;
    }
    meeting->has_ended = false;
    const bool is_new_host = host != NULL && !sim_host_set_has(&meeting->hosts, sim_host_index(host));

    if (meeting->has_begun && !recurs && !is_new_host)
        return;
    if (!meeting->has_begun)
        meeting->at = sim_run_time(run);
    if (host != NULL)
        sim_host_set_add(&meeting->hosts, sim_host_index(host));
    meeting->hits_server |= node == NULL || node->role != DFS_ROLE_CLIENT;
    meeting->has_begun = true;
    meeting->follows_label = features->has_label;
    meeting->is_streamed |= sim_in_sync_now(run->cluster).is_streamed;
    if ((meeting->classes.coded == 0 || is_new_host) && (features->has_label || sim_copies_has_shards(run)))
        count_met(run, meeting, node);
}

uint64_t sim_features_coded_at(const struct sim_run *run, size_t fault)
{
    return run->features->meetings[fault].classes.coded;
}

static bool expects_coding_after(const struct sim_scenario *scenario, dfs_time_ns at)
{
    for (size_t i = 0; i < scenario->expects_count; i++) {
        if (scenario->expects[i].kind == SIM_EXPECT_CODED && (dfs_time_ns)scenario->expects[i].by_ns > at)
            return true;
    }
    return false;
}

static bool is_read(unsigned kind)
{
    return kind == SIM_OP_GET || kind == SIM_OP_RANGE_GET || kind == SIM_OP_S3_GET || kind == SIM_OP_READ;
}

/* The first expectation on reads that covers this time; DFS_NEVER stands for any. NULL: there is none. */
static const struct sim_expect *expected_reads(const struct sim_scenario *scenario, dfs_time_ns time)
{
    for (const struct sim_expect *at = scenario->expects; at < scenario->expects + scenario->expects_count; at++) {
        const unsigned kinds = (unsigned)at->operations;
        const bool has_reads = kinds == SIM_OP_ALL || kinds == SIM_OP_S3 || is_read(kinds);
        const bool is_covered =
            time == DFS_NEVER || (time >= (dfs_time_ns)at->from_ns && time <= (dfs_time_ns)at->to_ns);

        if (at->kind == SIM_EXPECT_OPERATIONS && has_reads && is_covered)
            return at;
    }
    return NULL;
}

/* A fault may be aimed at the conversion itself, by a trigger inside the code or by a deadline for the conversion. */
static bool meets_coding(const struct sim_run *run, const struct sim_fault *fault, const struct meeting *meeting)
{
    const enum sim_event event = fault->on.event;
    const bool is_aimed = fault->triggered && (event == SIM_EVENT_MARK || event == SIM_EVENT_TRANSITION ||
                                               event == SIM_EVENT_MESSAGE || event == SIM_EVENT_DISK_OPERATION);

    return meeting->classes.coded > 0 || is_aimed ||
           (expects_coding_after(run->scenario, meeting->at) && !meeting->ended_before_shards);
}

static bool meets_fast(const struct sim_run *run, const struct sim_fault *fault, const struct meeting *meeting)
{
    (void)run, (void)fault;
    return meeting->follows_label && meeting->classes.fast > 0;
}

static bool meets_stream(const struct sim_run *run, const struct sim_fault *fault, const struct meeting *meeting)
{
    (void)run, (void)fault;
    return meeting->is_streamed;
}

/* The run is vacuous if no fault has met the feature. If only some have, one that follows the label is unchecked. */
static void judge_meetings(struct sim_run *run, const char *name,
                           bool (*meets)(const struct sim_run *, const struct sim_fault *, const struct meeting *),
                           const char *words)
{
    const struct sim_scenario *scenario = run->scenario;
    struct sim_evidence evidence = {.subject = SIM_OF_FEATURE, .name = name};
    size_t missed = SIZE_MAX;

    for (size_t i = 0; i < scenario->faults_count; i++) {
        const struct meeting *meeting = &run->features->meetings[i];
        const bool has_met = meeting->has_begun && meets(run, &scenario->faults[i], meeting);

        evidence.asked += meeting->has_begun;
        evidence.done += has_met;
        if (!meeting->has_begun || has_met || evidence.gap != NULL)
            continue;
        missed = i;
        if (meeting->follows_label && meets != meets_stream && !scenario->faults[i].is_again)
            evidence.gap = name;
    }
    if (missed == SIZE_MAX)
        return;
    if (evidence.done == 0)
        evidence.gap = NULL;
    sim_evidence_add(run, evidence, "fault %zu (line %u, %s) %s", sim_fault_number(scenario, missed),
                     scenario->faults[missed].line, sim_fault_name(scenario->faults[missed].kind), words);
}

/* The features ----------------------------------------------------------------------------------------------------- */

__attribute__((format(printf, 3, 4))) static void tell(struct sim_run *run, const char *name, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    (void)json_object_set_new(run->features->lines, name, json_vsprintf(format, arguments));
    va_end(arguments);
}

static void end_etcd(struct sim_run *run, bool judges)
{
    const struct sim_etcd *etcd = &run->nemesis->etcd;
    char hosts[SIM_JOURNAL_PLACES_MAX * (SIM_HOST_NAME_BYTES + 2)] = "";
    size_t used = 0;

    (void)judges;
    if (etcd->places == 0)
        return;
    if (sim_scenario_hosts(run->scenario).members == 0) {
        tell(run, "etcd", "external");
        return;
    }
    for (uint32_t i = 0; i < etcd->places; i++)
        used += (size_t)snprintf(hosts + used, sizeof hosts - used, "%s%s", i > 0 ? ", " : "",
                                 etcd->hosts[i] == SIM_OWN_HOST ? "a witness"
                                                                : sim_host_name(sim_run_host(run, etcd->hosts[i])));
    tell(run, "etcd", "on %s", hosts);
}

static void end_stream(struct sim_run *run, bool judges)
{
    const dfs_time_ns at = run->features->streamed_at;

    if (at != DFS_NEVER)
        tell(run, "stream", "from %.3f s", (double)at / 1e9);
    if (!judges || !run->scenario->cluster.asks_for_stream)
        return;
    if (at == DFS_NEVER)
        SIM_NOTHING(run, SIM_OF_FEATURE, "stream",
                    "the journal was never streamed; check that enough metadata servers of this release run");
    else
        judge_meetings(run, "stream", meets_stream, "began before the journal was streamed; start it later");
}

static void end_classes(struct sim_run *run, bool judges)
{
    const bool is_fast = sim_scenario_sets_label(run->scenario, DFS_LABEL_FAST);

    if (!is_fast && !sim_copies_has_shards(run))
        return;
    const struct sim_classes classes = sim_classes_count(run, NULL);

    if (sim_copies_has_shards(run))
        tell(run, "coding", "%llu of %llu blocks are coded at the end, with %llu of %llu shards intact",
             (unsigned long long)classes.coded, (unsigned long long)classes.blocks, (unsigned long long)classes.shards,
             (unsigned long long)classes.coded * DFS_SHARDS);
    if (is_fast)
        tell(run, "fast", "%llu of %llu blocks have a replica on a fast server at the end",
             (unsigned long long)classes.fast, (unsigned long long)classes.blocks);
    if (judges && sim_copies_has_shards(run) && sim_scenario_asks_for_coding(run->scenario))
        judge_meetings(run, "coding", meets_coding,
                       "met no coded block; start it later, aim it at shards of a current file or lower erasure_after, "
                       "or expect \"coded\" by a later time if the conversion is to run during it");
    const struct sim_expect *reads = expected_reads(run->scenario, DFS_NEVER);

    if (judges && classes.coded > 0 && run->features->coded_reads == 0 && reads != NULL)
        SIM_UNCHECKED(run, "coding",
                      "the expectation on line %u covers no read of a coded block during a fault; read a coded file "
                      "while the fault lasts, between \"from\" and \"to\"",
                      reads->line);
    if (judges && is_fast)
        judge_meetings(run, "fast", meets_fast, "met no block with the label fast; start it later");
}

static void on_auth_request(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when)
{
    struct sim_features *features = state;

    (void)when;
    if (run->zero == DFS_NEVER || run->over)
        return;
    features->login_at = sim_run_time(run);
    features->auth2_requests += seen->message->to == run->cluster->auth2.host;
}

static bool stops_one_auth(const struct sim_fault *fault)
{
    const bool stops =
        fault->kind == SIM_FAULT_CRASH || fault->kind == SIM_FAULT_PAUSE || fault->kind == SIM_FAULT_LEAVE;

    return stops && fault->hosts.count == 1 && fault->hosts.refs[0].kind == SIM_HOST_AUTH;
}

/* Tokens outlast most outages, so an outage of an auth server shows nothing unless somebody logs in. */
static void end_auth2(struct sim_run *run, bool judges)
{
    const struct sim_scenario *scenario = run->scenario;
    const uint64_t requests = run->features->auth2_requests;
    const bool was_promoted = run->cluster->auth_primary == &run->cluster->auth2;

    if (!run->cluster->options.has_auth2)
        return;
    tell(run, "auth2", "%llu request%s for a token%s", (unsigned long long)requests, requests == 1 ? "" : "s",
         was_promoted ? "; it became the primary" : "");
    for (size_t i = 0; i < scenario->faults_count && judges; i++) {
        const struct sim_fault *fault = &scenario->faults[i];
        const struct meeting *meeting = &run->features->meetings[i];

        if (!stops_one_auth(fault) || !meeting->has_begun || requests > 0)
            continue;
        const bool is_primary = fault->hosts.refs[0].index == 0;

        if (is_primary || run->features->login_at < meeting->at)
            SIM_NOTHING(run, SIM_OF_FEATURE, "auth2",
                        "fault %zu (line %u, %s) stopped %s; add a \"login\" step during it",
                        sim_fault_number(scenario, i), fault->line, sim_fault_name(fault->kind),
                        is_primary ? "auth, but no client asked auth2" : "auth2, but nobody logged in afterward");
    }
}

/* False for a scenario without faults, in which every read counts. */
static bool is_quiet_between_faults(const struct sim_run *run)
{
    bool has_faults = false;

    for (size_t i = 0; i < run->scenario->faults_count; i++) {
        if (run->features->meetings[i].has_begun && !run->features->meetings[i].has_ended)
            return false;
        has_faults |= sim_fault_is_trouble(run->scenario->faults[i].kind);
    }
    return has_faults;
}

static void on_block_read(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_block_read *read = seen->body;
    const struct sim_node *reader = sim_host_user(seen->message->from);

    (void)when;
    if (read == NULL || run->over || reader == NULL || reader->role != DFS_ROLE_CLIENT)
        return;
    if (run->zero == DFS_NEVER || expected_reads(run->scenario, sim_run_time(run)) == NULL)
        return;
    const struct dfs_block_id id = {read->grant.block.file, read->grant.block.index, read->grant.block.generation};
    const struct sim_block *block = sim_copies_block(run->copies, &id);

    ((struct sim_features *)state)->coded_reads +=
        block != NULL && sim_shards_on(run, block, NULL) > 0 && !is_quiet_between_faults(run);
}

static void note_followed(struct sim_run *run, const struct sim_operation *operation)
{
    const uint32_t host = sim_host_index(run->cluster->clients[operation->client].host);

    for (size_t i = 0; i < run->scenario->faults_count && sim_operation_is_s3(operation->kind); i++)
        run->features->meetings[i].is_followed |= sim_host_set_has(&run->features->meetings[i].hosts, host);
}

static void on_answered(struct sim_run *run, void *, const struct sim_operation *operation,
                        const struct dfs_client_result *)
{
    note_followed(run, operation);
}

static void on_asked(struct sim_run *run, void *state, const struct sim_operation *operation)
{
    struct sim_features *features = state;

    if (operation->audit)
        return;
    sim_host_set_add(&features->asking, sim_host_index(run->cluster->clients[operation->client].host));
    if (sim_operation_is_s3(operation->kind))
        features->s3_asked_at = sim_run_time(run);
    note_followed(run, operation);
}

/* Mounts, trees and mirrors also work without operations. */
static bool hits_only_idle_clients(const struct sim_run *run, const struct meeting *meeting)
{
    const struct sim_cluster_options *options = &run->cluster->options;
    const bool has_programs = options->mounts > 0 || run->trees != NULL || run->mirror != NULL;

    for (uint32_t i = 0; i < options->clients + options->gateways; i++) {
        const uint32_t host = sim_host_index(run->cluster->clients[i].host);
        const bool is_used = sim_host_set_has(&run->features->asking, host) || (i < options->clients && has_programs);

        if (is_used && sim_host_set_has(&meeting->hosts, host))
            return false;
    }
    return meeting->has_begun && !meeting->hits_server;
}

static bool hits_only_gateways(const struct sim_run *run, const struct meeting *meeting)
{
    for (uint32_t i = 0; i < run->cluster->options.clients; i++) {
        if (sim_host_set_has(&meeting->hosts, sim_host_index(run->cluster->clients[i].host)))
            return false;
    }
    return meeting->has_begun && !meeting->hits_server;
}

static void end_clients(struct sim_run *run, bool judges)
{
    const struct sim_scenario *scenario = run->scenario;
    size_t last = SIZE_MAX; /* the fault that began last */

    for (size_t i = 0; i < scenario->faults_count && judges; i++) {
        const struct meeting *meeting = &run->features->meetings[i];
        const bool is_later = last == SIZE_MAX || meeting->at > run->features->meetings[last].at;

        if (meeting->has_begun && is_later && !scenario->faults[i].is_again)
            last = i;
        if (scenario->faults[i].kind != SIM_FAULT_RANDOM && hits_only_idle_clients(run, meeting))
            SIM_NOTHING(run, SIM_OF_FEATURE, "clients",
                        "fault %zu (line %u, %s) hit only clients or gateways that no step or request uses; "
                        "name one in a step's \"client\" or \"gateway\"",
                        sim_fault_number(scenario, i), scenario->faults[i].line,
                        sim_fault_name(scenario->faults[i].kind));
        else if (scenario->s3.steps_count > 0 && hits_only_gateways(run, meeting) && !meeting->is_followed)
            SIM_UNCHECKED(run, "s3", "no S3 step used the gateway of fault %zu (line %u, %s) during or after it",
                          sim_fault_number(scenario, i), scenario->faults[i].line,
                          sim_fault_name(scenario->faults[i].kind));
    }
    if (scenario->s3.steps_count > 0 && last != SIZE_MAX &&
        run->features->s3_asked_at < run->features->meetings[last].at)
        SIM_UNCHECKED(run, "s3", "no S3 step was sent after fault %zu (line %u, %s) began; add one",
                      sim_fault_number(scenario, last), scenario->faults[last].line,
                      sim_fault_name(scenario->faults[last].kind));
}

static void end_upgrade(struct sim_run *run, bool judges)
{
    const struct sim_host *left = NULL;
    uint32_t upgraded = 0;

    for (uint32_t i = 0; i < run->nemesis->hosts_count; i++) {
        const struct sim_node *node = sim_host_user(sim_run_host(run, i));

        if (node->has.upgraded_ns == 0 || node->role == DFS_ROLE_AUTH) /* it ignores `protocol` */
            continue;
        if (node->protocol == 0 && sim_host_lives(node->host) > 0)
            upgraded++;
        else if (left == NULL)
            left = node->host;
    }
    if (upgraded > 0)
        tell(run, "upgrade", "%u host%s restarted with this release", upgraded, upgraded == 1 ? "" : "s");
    if (judges && left != NULL)
        SIM_NOTHING(run, SIM_OF_FEATURE, "upgraded",
                    "%s was not upgraded: an upgrade needs a restart after the time given in \"upgraded\"",
                    sim_host_name(left));
}

static void end_packs(struct sim_run *run, bool judges)
{
    size_t packed = 0;

    (void)judges;
    for (uint32_t i = 0; i < run->cluster->options.data; i++)
        packed += sim_packed_count(run->cluster->data[i].disk);
    if (packed > 0)
        tell(run, "packs", "%zu replicas are in packs at the end", packed);
}

static void end_mounts(struct sim_run *run, bool judges)
{
    const struct sim_cluster_options *options = &run->cluster->options;

    (void)judges;
    if (options->mounts > 0)
        tell(run, "mounts", "%u %s, %u in the posix mode%s", options->mounts, options->mount.is_hard ? "hard" : "soft",
             options->mount.posix < options->mounts ? options->mount.posix : options->mounts,
             options->mount.writes_behind ? ", with write-behind" : "");
}

static void on_end(struct sim_run *run, void *state, bool settled)
{
    static void (*const ends[])(struct sim_run *run, bool judges) = {end_etcd,    end_stream,  end_classes, end_auth2,
                                                                     end_clients, end_upgrade, end_packs,   end_mounts};
    /* A script runs after this, and states its own results. */
    const bool judges = !sim_scenario_is_generated(run->scenario) && run->scenario->script[0] == '\0';

    (void)state, (void)settled;
    for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++)
        ends[i](run, judges);
}

json_t *sim_features_json(const struct sim_run *run)
{
    return json_incref(run->features->lines);
}

static void on_close(struct sim_run *run, void *state)
{
    struct sim_features *features = state;

    (void)run;
    json_decref(features->lines);
    dfs_free(features->changes);
}

void sim_features_listen(struct sim_run *run)
{
    static const struct sim_message_hook messages[] = {
        {DFS_MSG_LOGIN, SIM_DELIVERED | SIM_BLIND, on_auth_request},
        {DFS_MSG_LOGIN_AGAIN, SIM_DELIVERED | SIM_BLIND, on_auth_request},
        {DFS_MSG_REFRESH, SIM_DELIVERED | SIM_BLIND, on_auth_request},
        {DFS_MSG_BLOCK_READ, SIM_SENT, on_block_read}};
    static const struct sim_hooks hooks = {.close = on_close,
                                           .messages = messages,
                                           .messages_count = sizeof messages / sizeof messages[0],
                                           .log_happened = on_log,
                                           .fault = on_fault,
                                           .asked = on_asked,
                                           .answered = on_answered,
                                           .hears_s3 = true,
                                           .end = on_end};

    run->features = sim_listeners_add_owned(
        run, "features", &hooks, sizeof *run->features + run->scenario->faults_count * sizeof(struct meeting));
    run->features->lines = json_object();
    run->features->streamed_at = DFS_NEVER;
}
