/*
 * Refuses what a file schedules, expects or enables, but no run could use. sim/nemesis/features.h judges what only a
 * run can show.
 */
#include "core/wire/schema/parts.h"
#include "sim/scenario/scenario_internal.h"

#include "core/conf/units.h"

#include <string.h>

/* Recordings and shrunk files end their description with "Seed N." (sim/job/own_seed.h). */
bool sim_scenario_is_generated(const struct sim_scenario *scenario)
{
    const char *seed = strstr(scenario->description, "Seed ");

    if (seed != NULL) {
        const char *digits = seed + strlen("Seed ");
        const size_t count = strspn(digits, "0123456789");

        if (count > 0 && strcmp(digits + count, ".") == 0)
            return true;
    }
    return strstr(scenario->name, "swarm-") == scenario->name ||
           strstr(scenario->description, "Shrunk from ") == scenario->description;
}

struct review {
    struct dfs_key_reader *reader;
    const struct sim_scenario *scenario;
    bool has_stopped; /* the reader wants no further mistakes */
};

/* Returns NULL if the key or its object is missing. */
static const struct dfs_json_node *child(const struct review *review, const struct dfs_json_node *object,
                                         const char *key)
{
    return object != NULL && json_is_object(object->value) ? dfs_json_get(review->reader->doc, object, key) : NULL;
}

static const struct dfs_json_node *first_of(const struct review *review, const struct dfs_json_node *object,
                                            const char *key)
{
    const struct dfs_json_node *list = child(review, object, key);

    return list != NULL ? dfs_json_first(review->reader->doc, list) : NULL;
}

/* Refuses the key if the file has it. */
static void refuse_if(struct review *review, bool is_unused, const struct dfs_json_node *key, const char *words)
{
    if (!is_unused || key == NULL || review->has_stopped)
        return;
    (void)dfs_json_refuse_key(review->reader->doc, key, review->reader->error, "%s", words);
    review->has_stopped = !dfs_key_keep(review->reader);
}

/* Times ------------------------------------------------------------------------------------------------------------ */

static void within_duration(struct review *review, const struct dfs_json_node *key, int64_t at_ns)
{
    struct dfs_why why;

    dfs_why_set(&why, "reaches %s, but the scenario ends at %s; shorten it, or raise \"duration\"",
                dfs_duration_text(at_ns).text, dfs_duration_text(review->scenario->duration_ns).text);
    refuse_if(review, at_ns > review->scenario->duration_ns, key, why.text);
}

static void within_settle(struct review *review, const struct dfs_json_node *key, int64_t at_ns)
{
    const int64_t end_ns = review->scenario->duration_ns + review->scenario->settle_ns;
    struct dfs_why why;

    dfs_why_set(&why, "is after the latest end of the run, %s; raise \"duration\" or \"settle\"",
                dfs_duration_text(end_ns).text);
    refuse_if(review, at_ns > end_ns, key, why.text);
}

static void review_workload(struct review *review, const struct dfs_json_node *root)
{
    const struct dfs_json_node *node = first_of(review, root, "workload");

    for (size_t i = 0; i < review->scenario->works_count && node != NULL;
         i++, node = dfs_json_next(review->reader->doc, node)) {
        within_duration(review, child(review, node, "until"), review->scenario->works[i].repeat.until_ns);
        if (review->scenario->works[i].is_mix)
            within_duration(review, child(review, node, "to"), review->scenario->works[i].to_ns);
    }
}

static bool has_fast_server(const struct sim_cluster_words *cluster)
{
    for (size_t i = 0; i < cluster->owns_count; i++) {
        if (cluster->owns[i].fast)
            return true;
    }
    return false;
}

/* A fault that starts after the end is left to the run, which explains every fault that had no effect. */
static void review_faults(struct review *review, const struct dfs_json_node *root)
{
    const struct sim_scenario *scenario = review->scenario;
    const struct dfs_json_node *node = first_of(review, root, "faults");

    for (size_t i = 0; i < scenario->faults_count && node != NULL;
         i++, node = dfs_json_next(review->reader->doc, node)) {
        const struct sim_fault *fault = &scenario->faults[i];
        const bool may_end_early = fault->count > 0 || fault->nth > 0;

        within_duration(review, child(review, node, "until"), fault->repeat.until_ns);
        within_duration(review, child(review, child(review, node, "random"), "to"), fault->random.to_ns);
        within_duration(review, child(review, node, "to"), fault->random.to_ns); /* it may also stand beside "random" */
        if (!fault->triggered && !may_end_early && fault->at_ns < scenario->duration_ns)
            within_duration(review, child(review, node, "for"), fault->at_ns + fault->for_ns);
        refuse_if(review, fault->label == DFS_LABEL_FAST && !has_fast_server(&scenario->cluster),
                  child(review, node, "storage"), "no data server is fast; set \"fast\" for some in \"hosts\"");
    }
}

static bool has_fault(const struct sim_scenario *scenario, enum sim_fault_kind kind)
{
    for (size_t i = 0; i < scenario->faults_count; i++) {
        if (scenario->faults[i].kind == kind)
            return true;
    }
    return false;
}

#define NO_LABEL "nothing is stored as coded; add the fault {\"at\": \"1s\", \"storage\": \"coded\"}"
#define ONE_SERVER "has no effect with one metadata server; set \"metadata\" in \"cluster\""

static void review_event(struct review *review, const struct dfs_json_node *node, const struct sim_expect *expect)
{
    const bool needs_several = expect->event == SIM_EVENT_FAILOVER || expect->event == SIM_EVENT_JOURNAL_OPERATION;

    refuse_if(review, needs_several && review->scenario->cluster.metadata == 1, child(review, node, "event"),
              "cannot occur with one metadata server; set \"metadata\" in \"cluster\"");
    if (expect->at_most_seen)
        within_settle(review, child(review, node, "to"), expect->to_ns);
}

/* A deadline may be after the end, because whatever has happened by the end has met it. */
static void review_expectations(struct review *review, const struct dfs_json_node *root)
{
    const struct sim_scenario *scenario = review->scenario;
    const struct dfs_json_node *node = first_of(review, root, "expect");

    for (size_t i = 0; i < scenario->expects_count && node != NULL;
         i++, node = dfs_json_next(review->reader->doc, node)) {
        const struct sim_expect *expect = &scenario->expects[i];

        if (expect->kind == SIM_EXPECT_OPERATIONS || expect->kind == SIM_EXPECT_MIRROR_LAG)
            within_duration(review, child(review, node, "to"), expect->to_ns);
        if (expect->kind == SIM_EXPECT_EVENT)
            review_event(review, node, expect);
        if (expect->kind == SIM_EXPECT_CODED)
            within_settle(review, child(review, node, "by"), expect->by_ns);
        refuse_if(review, !sim_scenario_asks_for_coding(scenario), child(review, node, "coded"), NO_LABEL);
    }
}

/* The cluster ------------------------------------------------------------------------------------------------------ */

static void review_hosts(struct review *review, const struct dfs_json_node *cluster)
{
    const struct sim_scenario *scenario = review->scenario;
    const struct dfs_json_node *node = first_of(review, cluster, "hosts");

    for (size_t i = 0; i < scenario->cluster.owns_count && node != NULL && scenario->script[0] == '\0';
         i++, node = dfs_json_next(review->reader->doc, node))
        within_duration(review, child(review, node, "upgraded"), scenario->cluster.owns[i].upgraded_ns);
}

/* Steps such as `put` bypass a client's mount. Without a workload, the job of `dfs-sim exec` may use it. */
static bool bypasses_mounts(const struct sim_scenario *scenario)
{
    const struct sim_mount_words *mount = &scenario->cluster.mount;
    const struct sim_operator_words *admin = &scenario->admin;
    const bool checks_mounts =
        scenario->cluster.mounts > 0 && (mount->exercise > 0 || mount->bursts > 0 || mount->unmount);
    const bool has_final_steps = checks_mounts || admin->lifecycle > 0 || admin->quotas > 0;
    const bool has_other_users = has_final_steps || scenario->s3.gateways > 0 || scenario->script[0] != '\0';

    return scenario->works_count > 0 && !has_other_users && !sim_scenario_has_programs(scenario);
}

static void review_features(struct review *review, const struct dfs_json_node *root)
{
    const struct sim_scenario *scenario = review->scenario;
    const struct sim_cluster_words *cluster = &scenario->cluster;
    const struct dfs_json_node *node = child(review, root, "cluster");
    const struct dfs_json_node *journal = child(review, node, "journal");
    const bool never_codes = !sim_scenario_may_code(scenario);
    const bool has_control_hosts = has_fault(scenario, SIM_FAULT_CONTROL_HOSTS) || scenario->script[0] != '\0';

    refuse_if(review, cluster->asks_for_stream && cluster->metadata < 3 && !cluster->stream_pair,
              child(review, node, "stream"),
              "requires three metadata servers, or two and \"stream_pair\"; set \"metadata\" in \"cluster\"");
    refuse_if(review, cluster->stream_pair && cluster->metadata == 1, child(review, node, "stream_pair"), ONE_SERVER);
    refuse_if(review, cluster->journal.external && cluster->metadata == 1, child(review, journal, "external"),
              ONE_SERVER);
    refuse_if(review, cluster->metadata == 1, child(review, journal, "quota"), ONE_SERVER);
    refuse_if(review, cluster->metadata == 1, child(review, journal, "compaction"), ONE_SERVER);
    refuse_if(review, cluster->erasure && never_codes, child(review, node, "erasure"), NO_LABEL);
    refuse_if(review, never_codes, child(review, child(review, node, "config"), "erasure_after"), NO_LABEL);
    refuse_if(review, cluster->auth_handover && !(sim_scenario_hands_auth_over(scenario) && has_control_hosts),
              child(review, node, "auth_handover"),
              "requires two auth servers, several metadata servers and the fault \"control_hosts\"");
    refuse_if(review, bypasses_mounts(scenario), child(review, node, "mount"),
              "no step uses a mount; add one that does, such as \"edit\" or \"calls\"");
    refuse_if(review, cluster->sites == 1, child(review, child(review, root, "network"), "between_sites"),
              "has no effect with one site; set \"sites\" in \"cluster\"");
}

enum dfs_status sim_unused_check(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                 const struct sim_scenario *scenario)
{
    struct review review = {.reader = reader, .scenario = scenario};
    const bool only_describes = scenario->works_count + scenario->faults_count + scenario->expects_count == 0;

    if (sim_scenario_is_generated(scenario))
        return DFS_OK;
    review_workload(&review, object);
    review_faults(&review, object);
    review_expectations(&review, object);
    review_hosts(&review, child(&review, object, "cluster"));
    within_duration(&review, child(&review, child(&review, object, "operator"), "features"),
                    scenario->admin.features_ns);
    if (!only_describes)
        review_features(&review, object);
    return review.has_stopped ? DFS_BAD_CONFIG : DFS_OK;
}
