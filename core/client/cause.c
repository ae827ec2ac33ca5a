#include "core/client/cause.h"

#include <string.h>

#define START_AUTH "start dfs-auth there; if it is running, check its log and the network"

/* A server that runs and is only a standby explains least. One that lacks etcd or auth explains why none serves. */
enum rank { RANK_RUNS, RANK_DOWN, RANK_LACKS, RANK_TOLD };

/* A server that has trouble with etcd sends its own remedy, which is cut off `reason`. */
static enum rank find_remedy(bool has_others, enum dfs_status status, enum dfs_reason outage, char *reason,
                             const char **ret_remedy)
{
    char *told = strstr(reason, "; ");

    if (status != DFS_UNAVAILABLE) {
        *ret_remedy = has_others ? "start dfs-meta there, or check its log"
                                 : "start dfs-meta there; if it is running, check its log and the network";
        return RANK_DOWN;
    }
    switch (outage) {
    case DFS_REASON_NO_JOURNAL:
        *ret_remedy =
            "start the etcd members that are down (dfs-control on control hosts); if they run, check the network";
        return RANK_LACKS;
    case DFS_REASON_NO_KEYS:
        *ret_remedy = "start dfs-auth; if it is running, check the dfs-meta log for why dfs-meta cannot reach it";
        return RANK_LACKS;
    case DFS_REASON_OTHER_LEADER:
        *ret_remedy = "check the network, or list all metadata servers in the profile";
        return RANK_RUNS;
    case DFS_REASON_WITH_REMEDY:
    case DFS_REASON_NONE:
    case DFS_REASON_PLAIN:
        if (told == NULL)
            break;
        *told = '\0';
        *ret_remedy = told + 2;
        return RANK_TOLD;
    case DFS_REASON_NOT_SERVING:
    case DFS_REASON_WARNING:
    case DFS_REASON_REMOVED:
    case DFS_REASON_SOURCE_CHANGED:
        break;
    }
    *ret_remedy = "if this persists, check the dfs-meta log";
    return RANK_RUNS;
}

bool dfs_client_cause_add(struct client_cause *cause, struct dfs_finder *finder, enum dfs_status status,
                          enum dfs_reason outage, const char *reason, char ret_words[CLIENT_WORDS_BYTES])
{
    char host[DFS_HOST_TEXT_BYTES];
    char clause[CLIENT_WORDS_BYTES];
    const char *remedy;

    dfs_finder_host(finder, host);
    dfs_client_say(clause, "%s", reason != NULL ? reason : dfs_status_words(status));
    const enum rank rank = find_remedy(dfs_finder_has_others(finder), status, outage, clause, &remedy);

    if (finder->failed == 0 || rank > cause->rank) {
        cause->rank = rank;
        dfs_client_say(cause->server, "%s (%s)", host, clause);
        dfs_client_say(cause->remedy, "%s", remedy);
    }
    const bool is_over = dfs_finder_failed(finder, clause);
    /* The list cuts the reasons of many servers short. */
    const bool list_hides_cause = cause->rank >= RANK_LACKS && strstr(finder->said, cause->server) == NULL;

    if (dfs_finder_has_others(finder))
        dfs_client_say(ret_words, "no metadata server is available: %s; %s",
                       list_hides_cause ? cause->server : finder->said, cause->remedy);
    else
        dfs_client_say(ret_words, "metadata server at %s: %s; %s", host, clause, cause->remedy);
    return is_over;
}

void dfs_client_cause_silent(const struct client_cause *cause, const struct dfs_finder *finder,
                             char ret_words[CLIENT_WORDS_BYTES])
{
    struct client_cause cause_then = *cause;
    struct dfs_finder finder_then = *finder;

    (void)dfs_client_cause_add(&cause_then, &finder_then, DFS_TIMEOUT, DFS_REASON_NONE, NULL, ret_words);
}

void dfs_client_cause_auth(const struct dfs_auth_client *auth, char ret_words[CLIENT_WORDS_BYTES])
{
    struct dfs_finder finder = auth->finder;
    const bool is_first_round = finder.rounds == 0;
    const char *reason = is_first_round ? dfs_status_words(DFS_TIMEOUT) : auth->trouble;
    char host[DFS_HOST_TEXT_BYTES];

    if (!dfs_finder_has_others(&finder)) {
        dfs_client_say(ret_words, "cannot get a token from the auth server at %s: %s; " START_AUTH,
                       dfs_finder_host(&finder, host), reason);
        return;
    }
    if (auth->phase == DFS_AUTH_CLIENT_ASKING && (is_first_round || finder.failed > 0))
        (void)dfs_finder_failed(&finder, dfs_status_words(DFS_TIMEOUT));
    dfs_client_say(ret_words, "cannot get a token from any auth server: %s; " START_AUTH, finder.said);
}
