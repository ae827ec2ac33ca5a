#include "sim/s3/judge_lifecycle.h"

#include "core/base/minmax.h"
#include "sim/history/history.h"
#include "sim/world/gateway.h"
#include "sim/world/listen.h"

#include <stdlib.h>
#include <string.h>

#define NO_RULE UINT64_MAX

struct state {
    const struct sim_s3_history *history;
    dfs_wall_ns latest_wall; /* of any leader that has sent a listing; its clock may have been set back since */
};

/* The least number of days that `element` has had in any rule of the key's bucket. A date counts as zero days. */
static uint64_t least_days(const struct sim_s3_history *history, struct dfs_text key, const char *element)
{
    const char *bucket = key.at + strlen(SIM_GATEWAY_ROOT);
    char path[2 * DFS_PATH_BYTES_MAX];
    uint64_t least = NO_RULE;

    (void)snprintf(path, sizeof path, SIM_GATEWAY_UPLOADS "buckets/user-" SIM_GATEWAY_USER "%.*s/lifecycle",
                   (int)(1 + strcspn(bucket + 1, "/")), bucket);
    for (size_t state = 0; state < history->count; state++) {
        const struct sim_s3_file *file = sim_s3_at(history, state, path)->file;

        if (file == NULL)
            continue;
        const char *rules = (const char *)file->bytes;

        if (rules == NULL || (strcmp(element, "<Days>") == 0 && strstr(rules, "<Date>") != NULL))
            return 0;
        for (const char *at = rules; (at = strstr(at, element)) != NULL; at++)
            least = dfs_min(least, strtoull(at + strlen(element), NULL, 10));
    }
    return least;
}

static bool adds_version(const struct sim_change *change, struct dfs_text key)
{
    const struct sim_tree_request *request = &change->request;

    return request->versions.added != 0 && request->versions.named == 0 && request->verb != SIM_TREE_LOCK &&
           dfs_text_equal(request->path, key);
}

/* Null versions have no number, so they cannot be told apart. */
static bool is_same_version(uint64_t code, uint64_t other)
{
    return dfs_object_has_id(code) && dfs_object_has_id(other) && dfs_object_order(code) == dfs_object_order(other);
}

/* Of the changes that may have covered the expired old version, the one with the earliest date. NULL: there is none. */
static const struct sim_change *find_covering(const struct sim_change *expiry)
{
    const struct sim_change *covering = NULL;

    for (const struct sim_change *at = expiry->previous; at != NULL; at = at->previous) {
        if (!adds_version(at, expiry->request.path))
            continue;
        if (is_same_version(at->request.versions.added, expiry->request.versions.named))
            break;
        if (covering == NULL || at->request.wall_ns <= covering->request.wall_ns)
            covering = at;
    }
    return covering;
}

static bool was_deleted(const struct sim_change *adding, const struct sim_change *expiry)
{
    for (const struct sim_change *at = expiry->previous; at != adding; at = at->previous) {
        if (at->request.verb == SIM_TREE_UNLINK && dfs_text_equal(at->request.path, adding->request.path) &&
            is_same_version(at->request.versions.named, adding->request.versions.added))
            return true;
    }
    return false;
}

/* The change that has added the expired current version, or an earlier one. NULL: there is none. */
static const struct sim_change *find_adding(const struct sim_change *expiry)
{
    for (const struct sim_change *at = expiry->previous; at != NULL; at = at->previous) {
        if (adds_version(at, expiry->request.path) && dfs_object_has_id(at->request.versions.added) &&
            !was_deleted(at, expiry))
            return at;
    }
    return NULL;
}

static void on_changed(struct sim_run *run, void *arg, const struct sim_change *change)
{
    const struct state *state = arg;
    const struct sim_tree_versions *versions = &change->request.versions;
    const uint64_t lone_marker = dfs_object_code(0, DFS_OBJECT_MARKER | DFS_OBJECT_LATEST | DFS_OBJECT_OLDEST);
    const bool is_versioned = versions->named != 0 || versions->added != 0;

    /* A lone marker needs no age, and the model of `tree` knows whether it is alone. */
    if (!versions->is_expiry || !is_versioned || (versions->named & lone_marker) == lone_marker)
        return;
    const dfs_duration_ns day_ns = (dfs_duration_ns)run->scenario->s3.day_ns;
    const uint64_t days =
        least_days(state->history, change->request.path, versions->named != 0 ? "<NoncurrentDays>" : "<Days>");
    const struct sim_change *since = versions->named != 0 ? find_covering(change) : find_adding(change);
    /* Dates are rounded down, and days count from the next midnight. */
    const uint64_t first_day = since != NULL ? (since->request.wall_ns - DFS_MILLISECONDS) / day_ns : 0;

    if (days == NO_RULE || (days > 0 && state->latest_wall / day_ns <= first_day + days))
        sim_run_violation(run, "s3_expiry", NULL, "%s version of \"%s\" has expired, although no rule was due",
                          versions->named != 0 ? "an old" : "the current", change->request.path.at);
}

static void on_page(struct sim_run *, void *arg, const struct sim_seen *seen, unsigned)
{
    struct state *state = arg;

    state->latest_wall = dfs_max(state->latest_wall, sim_host_wall(seen->message->from));
}

void sim_s3_lifecycle_listen(struct sim_s3_history *history)
{
    static const struct sim_message_hook messages[] = {{DFS_MSG_OBJECTS_PAGE, SIM_SENT | SIM_BLIND, on_page}};
    static const struct sim_hooks hooks = {.messages = messages, .messages_count = 1, .changed = on_changed};

    if (history->run->options.no_checkers)
        return;
    struct state *state = sim_listeners_add_owned(history->run, "s3-lifecycle", &hooks, sizeof *state);

    state->history = history;
}
