#include "core/meta/failover/writable.h"

#include "core/meta/failover/discovery.h"
#include "core/meta/failover/servers.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/following.h"
#include "core/meta/persist/presence.h"
#include "core/meta/server/reply.h"

#define RETRY_NS DFS_SECONDS

const char *meta_no_changes_now(const struct dfs_meta *meta)
{
    if (meta->presence->lost)
        return META_WORDS_FILES_REMOVED;
    if (meta_servers_block_changes(meta))
        return META_WORDS_ETCD_FULL ": changes are blocked until space is freed";
    if (!meta_lead_is_alone(meta->lead) && meta_servers_room_used(meta) >= meta_servers_room(meta))
        return META_WORDS_JOURNAL_FULL;
    const char *why = meta->space->is_short ? META_WORDS_DISK_FULL : meta_following_trouble(meta);

    return why == NULL && meta_discovery_is_deserted(meta) ? META_WORDS_DESERTED : why;
}

bool meta_change_must_wait(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request)
{
    struct dfs_m_status answer = {.status = DFS_UNAVAILABLE, .retry_after_ns = RETRY_NS};

    const char *why = meta_no_changes_now(meta);

    if (why != NULL)
        answer.words = dfs_text_of(why);
    else if (meta_journal_is_full(meta->journal))
        answer.words =
            dfs_text_of("the metadata server is overloaded: too many changes are waiting to be written to the journal");
    else
        return false;
    meta_send(meta, peer, request, DFS_MSG_STATUS,
              &answer); /* says nothing about journaled state, so it need not wait */
    return true;
}
