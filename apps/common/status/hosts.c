#include "apps/common/status/hosts.h"

#include "core/conf/text.h"

#include <stdio.h>
#include <string.h>

#define NAMES_SHOWN 5
#define SENTENCE_BYTES 1024

static json_t *name_json(const struct dfs_w_machine *host)
{
    char quoted[2 * DFS_SERVER_NAME_BYTES_MAX];

    dfs_quote_into(quoted, sizeof quoted, host->name.at, host->name.count);
    return json_string(quoted);
}

static void insert_sorted(json_t *names, const struct dfs_w_machine *host)
{
    json_t *name = name_json(host);
    size_t at = json_array_size(names);

    while (at > 0 && strcmp(json_string_value(json_array_get(names, at - 1)), json_string_value(name)) > 0)
        at--;
    (void)json_array_insert_new(names, at, name);
}

json_t *dfs_stops_json(unsigned stops)
{
    static const char *const names[] = {"reads", "writes", "metadata", "logins"};
    json_t *list = json_array();

    for (unsigned bit = 0; bit < sizeof names / sizeof names[0]; bit++) {
        if ((stops >> bit & 1) != 0)
            (void)json_array_append_new(list, json_string(names[bit]));
    }
    return list;
}

/* Without metadata, nothing else is worth mentioning. */
static unsigned news_of(const struct dfs_m_health_done *done, const struct dfs_w_machine *host)
{
    const unsigned stops = host->is_down != 0 ? 0 : host->stops & ~(unsigned)done->stops;

    return (stops & DFS_STOPS_METADATA) != 0 ? DFS_STOPS_METADATA : stops;
}

static const char *join(json_t *names, const char *last, char text[SENTENCE_BYTES])
{
    const size_t count = json_array_size(names);

    text[0] = '\0';
    for (size_t i = 0; i < count && i < NAMES_SHOWN; i++)
        (void)snprintf(text + strlen(text), SENTENCE_BYTES - strlen(text), "%s%s",
                       i == 0          ? ""
                       : i + 1 < count ? ", "
                                       : last,
                       json_string_value(json_array_get(names, i)));
    if (count > NAMES_SHOWN)
        (void)snprintf(text + strlen(text), SENTENCE_BYTES - strlen(text), "%s%zu more", last, count - NAMES_SHOWN);
    return text;
}

/* "writes stop if data1, data2 or data3 fails" */
static void add_sentence(json_t *next, const struct dfs_m_health_done *done, unsigned service, const char *effect)
{
    json_t *names = json_array();
    char text[SENTENCE_BYTES] = "";

    for (uint32_t i = 0; i < done->machines_count; i++) {
        if ((news_of(done, &done->machines[i]) & service) != 0)
            insert_sorted(names, &done->machines[i]);
    }
    if (json_array_size(names) > 0)
        (void)json_array_append_new(
            next, json_sprintf("%s if %s fails", effect,
                               join(names, json_array_size(names) > NAMES_SHOWN ? " or one of " : " or ", text)));
    json_decref(names);
}

/* Returns whether the sentences are warnings. */
static bool add_next(json_t *next, const struct dfs_m_health_done *done)
{
    bool are_stoppable = true;

    add_sentence(next, done, DFS_STOPS_METADATA, "the whole cluster stops");
    add_sentence(next, done, DFS_STOPS_READS, "files become unreadable");
    add_sentence(next, done, DFS_STOPS_WRITES, "writes stop");
    add_sentence(next, done, DFS_STOPS_LOGINS, "logins stop");
    if (json_array_size(next) > 0)
        return true;
    for (uint32_t i = 0; i < done->machines_count; i++)
        are_stoppable &= done->machines[i].is_stoppable != 0 || done->machines[i].is_down != 0;
    if (done->stops == 0)
        (void)json_array_append_new(
            next,
            json_string(are_stoppable ? "reads, writes and logins continue if any one host fails"
                                      : "not every host can be rebooted now; see dfs node safe-to-stop --host NAME"));
    return false;
}

json_t *dfs_hosts_json(const struct dfs_m_health_done *done)
{
    if (done->machines_total == 0)
        return json_object();
    json_t *hosts = json_array();
    json_t *stoppable = json_array();
    json_t *down = json_array();
    json_t *next = json_array();
    const bool is_at_risk = add_next(next, done);

    for (const struct dfs_w_machine *host = done->machines; host < done->machines + done->machines_count; host++) {
        (void)json_array_append_new(
            hosts, json_pack("{s:o, s:o}", "name", name_json(host), "stops", dfs_stops_json(host->stops)));
        if (host->is_stoppable != 0 || host->is_down != 0)
            insert_sorted(host->is_down != 0 ? down : stoppable, host);
    }
    return json_pack("{s:o, s:I, s:o, s:o, s:o, s:b, s:I, s:I}", "hosts", hosts, "hosts_total",
                     (json_int_t)done->machines_total, "hosts_stoppable", stoppable, "hosts_down", down, "next", next,
                     "next_is_warning", is_at_risk, "degraded", (json_int_t)done->degraded, "unreadable",
                     (json_int_t)done->unreadable);
}

static const char *host_remedy(json_t *failed)
{
    for (size_t i = 0; i < json_array_size(failed); i++) {
        const char *name = json_string_value(json_object_get(json_array_get(failed, i), "name"));

        if (name != NULL && strcmp(name, "OTHER_JOURNAL") == 0)
            return "start the host and its servers, or check its network. If it is permanently lost, resolve "
                   "OTHER_JOURNAL first: no host can be removed while changes are blocked";
        if (name != NULL && (strcmp(name, "LOST_BLOCKS") == 0 || strcmp(name, "UNREADABLE_BLOCKS") == 0 ||
                             strcmp(name, "NO_SERVERS") == 0))
            return "start the host and its servers, or check its network. Its disks may hold the last replicas of "
                   "some blocks. If its system is lost, mount them on a new one, and run the line from dfs host token "
                   "--replace NAME there; after a restore, the line from dfs host token --control serves all hosts";
    }
    return "start the host and its servers, or check its network. If it is permanently lost, run dfs host remove NAME, "
           "and join another host; its intact disks keep their blocks if that host joins with them";
}

static json_t *host_problem(json_t *down, json_t *checks, json_t *others)
{
    char text[SENTENCE_BYTES];

    return json_pack("{s:s, s:s+, s:s, s:s, s:O}", "name", "HOST_DOWN", "text", join(down, " and ", text),
                     json_array_size(down) == 1 ? " is down or cut off" : " are down or cut off", "remedy",
                     host_remedy(others), "severity", "warning", "checks", checks);
}

static void add_once(json_t *list, json_t *value)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (json_equal(json_array_get(list, i), value) != 0)
            return;
    }
    (void)json_array_append(list, value);
}

json_t *dfs_problems_json(json_t *health)
{
    json_t *checks = json_object_get(health, "checks");
    json_t *down = json_object_get(health, "hosts_down");
    json_t *problems = json_array();
    json_t *names = json_array();

    for (size_t i = 0; i < json_array_size(checks); i++) {
        json_t *check = json_array_get(checks, i);

        if (json_is_true(json_object_get(check, "host_down")))
            add_once(names, json_object_get(check, "name"));
        else
            (void)json_array_append(problems, check);
    }
    /* A host with a single failed check is described better by that check. */
    if (json_array_size(down) > 0 && json_array_size(checks) - json_array_size(problems) > json_array_size(down)) {
        (void)json_array_insert_new(problems, 0, host_problem(down, names, problems));
    } else {
        (void)json_array_clear(problems);
        (void)json_array_extend(problems, checks);
    }
    json_decref(names);
    return problems;
}
