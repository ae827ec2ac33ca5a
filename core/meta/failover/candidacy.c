#include "core/meta/failover/candidacy.h"

#include "core/base/minmax.h"
#include "core/env/marks.h"
#include "core/meta/failover/fetch.h"
#include "core/meta/failover/servers.h"
#include "core/meta/journal/tail.h"

#include <stdio.h>
#include <string.h>

void meta_candidacy_trust(struct dfs_meta *meta)
{
    meta->candidacy->is_trusted = true;
}

void meta_candidacy_distrust(struct dfs_meta *meta)
{
    meta->candidacy->is_trusted = false;
    meta->candidacy->doubts_since = 0;
}

/* The members of the set beside this server. */
struct others {
    struct dfs_id at[META_STANDBYS_MAX + 1];
    uint32_t count;
};

static struct others others_of(const struct dfs_meta *meta)
{
    const struct meta_r_term *term = &meta->lead->term;
    const struct dfs_id members[] = {term->node, term->standby_1, term->standby_2};
    struct others others = {.count = 0};

    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++) {
        if (!dfs_id_is_zero(&members[i]) && !dfs_id_equal(&members[i], &meta->config.node))
            others.at[others.count++] = members[i];
    }
    return others;
}

static bool lacks_committed(const struct dfs_meta *meta, uint64_t needed)
{
    const uint64_t last = meta_tail_last(meta->journal);

    for (uint32_t i = 0; i < meta->servers->count; i++) {
        const struct meta_server *server = &meta->servers->at[i];

        if (server->told.applied > last && meta_server_is_heard(meta, server) &&
            !dfs_id_equal(&server->id, &meta->config.node))
            return true;
    }
    return last < dfs_max(meta->lead->committed, needed) || meta_fetch_is_running(meta);
}

/* Whether another member has a longer journal, or may still report one. */
static bool must_compare(const struct dfs_meta *meta)
{
    const dfs_time_ns since = meta->candidacy->doubts_since;
    const struct others others = others_of(meta);

    if (since == 0)
        return true;
    for (uint32_t i = 0; i < others.count; i++) {
        const struct meta_server *server = meta_servers_find(meta->servers, &others.at[i]);
        const bool has_reported = server != NULL && server->heard_at > since && meta_server_is_heard(meta, server);

        if (has_reported ? server->told.position > meta_tail_position(meta->journal)
                         : meta->now - since < META_CANDIDACY_PATIENCE_NS)
            return true;
    }
    return false;
}

static void explain(const struct dfs_meta *meta, const char *reason, char ret_words[DFS_WORDS_BYTES_MAX])
{
    const struct others others = others_of(meta);
    char names[DFS_WORDS_BYTES_MAX / 2] = "";
    char host[DFS_HOST_TEXT_BYTES];

    for (uint32_t i = 0; i < others.count; i++) {
        const struct meta_server *server = meta_servers_find(meta->servers, &others.at[i]);
        const size_t at = strlen(names);

        if (server != NULL)
            (void)snprintf(names + at, sizeof names - at, "%s%.50s", at == 0 ? "" : " or ",
                           server->name[0] != '\0' ? server->name : dfs_addr_text(&server->told.addr, host));
    }
    if (names[0] == '\0')
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "no leader: %s; run dfs-meta --recover-journal", reason);
    else
        (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX,
                       "no leader: %s; start dfs-meta on %s, or if that is lost, run dfs-meta --recover-journal",
                       reason, names);
}

bool meta_candidacy_holds(struct dfs_meta *meta, bool is_due, uint64_t needed)
{
    struct meta_candidacy *candidacy = meta->candidacy;
    const bool is_member = meta_term_includes(&meta->lead->term, &meta->config.node);
    /* A spare's complaint would only alarm while a member takes over. */
    const bool is_overdue = meta->now - meta->lead->beat_at >= 2 * meta->config.lead_timeout_ns;
    char words[DFS_WORDS_BYTES_MAX] = "";

    if (candidacy->doubts_since == 0 && meta->servers->hearings > 0)
        candidacy->doubts_since = dfs_max(meta->now, 1);
    if (!candidacy->is_trusted && meta->lead->streamed_at == 0)
        meta_servers_hurry(meta);
    if (is_due && !is_member)
        explain(meta, "this server is a spare, and may lack the newest changes", words);
    else if (is_due && lacks_committed(meta, needed))
        explain(meta, "this server has lost a part of its journal", words);
    else if (is_due && !candidacy->is_trusted && must_compare(meta))
        explain(meta, "this server has restarted, and another one may have newer changes", words);
    if (words[0] != '\0' && is_member)
        DFS_MARK(&meta->env, STREAM_CLAIM_YIELDED);
    if (words[0] != '\0' && is_overdue && strcmp(words, candidacy->words) != 0)
        dfs_trace_note(&meta->env, DFS_UNAVAILABLE, words);
    (void)snprintf(candidacy->words, sizeof candidacy->words, "%s", is_overdue ? words : "");
    return is_due && words[0] == '\0';
}
