#include "core/client/cause.h"

#include <string.h>

#define START_AUTH "start dfs-auth there; if it is running, check its log and the network"

/* A server that runs and is only a standby explains least. One that lacks etcd or auth explains why none serves. */
enum rank { RANK_RUNS, RANK_DOWN, RANK_LACKS, RANK_TOLD };

/* Servers explain UNAVAILABLE only in text, so each cause is recognized by a phrase. */
static const struct {
    const char *words;
    const char *released_words; /* what released servers send instead */
    enum rank rank;
    const char *remedy;
} known[] = {
    {"shared journal is unavailable", "share does not answer", RANK_LACKS,
     "start the etcd members that are down to restore a majority; if they are running, check the network"},
    {"auth server's public keys", "public keys of auth", RANK_LACKS,
     "start dfs-auth; if it is running, check the dfs-meta log for why dfs-meta cannot reach it"},
    {"; the leader is at ", "; the one at ", RANK_RUNS,
     "check the network, or list all metadata servers in the profile"},
};

/* A server that has trouble with etcd sends its own remedy, which is cut off `reason`. */
static enum rank find_remedy(bool has_others, enum dfs_status status, char *reason, const char **ret_remedy)
{
    char *told = strstr(reason, "; ");

    if (status != DFS_UNAVAILABLE) {
        *ret_remedy = has_others ? "start dfs-meta there, or check its log"
                                 : "start dfs-meta there; if it is running, check its log and the network";
        return RANK_DOWN;
    }
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++) {
        if (strstr(reason, known[i].words) != NULL || strstr(reason, known[i].released_words) != NULL) {
            *ret_remedy = known[i].remedy;
            return known[i].rank;
        }
    }
    if (told == NULL) {
        *ret_remedy = "if this persists, check the dfs-meta log";
        return RANK_RUNS;
    }
    *told = '\0';
    *ret_remedy = told + 2;
    return RANK_TOLD;
}

bool dfs_client_cause_add(struct client_cause *cause, struct dfs_finder *finder, enum dfs_status status,
                          const char *reason, char ret_words[CLIENT_WORDS_BYTES])
{
    char host[DFS_HOST_TEXT_BYTES];
    char clause[CLIENT_WORDS_BYTES];
    const char *remedy;

    dfs_finder_host(finder, host);
    dfs_client_say(clause, "%s", reason != NULL ? reason : dfs_status_words(status));
    const enum rank rank = find_remedy(dfs_finder_has_others(finder), status, clause, &remedy);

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

    (void)dfs_client_cause_add(&cause_then, &finder_then, DFS_TIMEOUT, NULL, ret_words);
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
