#include "core/wire/previous.h"

#include "core/wire/acl.h"

#define CONTROL_PROTOCOL 6
/* Programs of 0.6 compare this text. */
#define KNOWS_HELLO_2 "metadata knows HELLO_2"

/* Programs of 0.6 compare these texts too, so the metadata server must send them as long as it serves those. */
static const struct {
    enum dfs_status status;
    enum dfs_reason reason;
    const char *words;
} reasons[] = {
    {DFS_OK, DFS_REASON_NONE, "done"},
    {DFS_NOT_EMPTY, DFS_REASON_PLAIN, "directory not empty"},
    {DFS_DENIED, DFS_REASON_REMOVED,
     "this data server was removed from the cluster; to add it again with its blocks, run dfs join on this host"},
    {DFS_DENIED, DFS_REASON_REMOVED,
     "this data server was removed from the cluster, and its certificate is revoked; erase its disk before reuse"},
};

bool dfs_peer_is_previous(uint16_t version)
{
    return version == DFS_PROTOCOL_PREVIOUS;
}

uint16_t dfs_previous_version_at_data(const struct dfs_m_hello *hello, uint16_t cap)
{
    /* An even earlier program gets no further, because the metadata server gives it no grant. */
    return hello->is_extended ? dfs_version_choose(hello->least, hello->most, cap) : DFS_PROTOCOL_PREVIOUS;
}

void dfs_previous_welcome_at_data(struct dfs_link *link, uint32_t request, uint16_t version)
{
    if (dfs_peer_is_previous(version))
        dfs_link_send_status(link, request, DFS_OK, NULL);
    else
        dfs_link_send(link, request, DFS_MSG_WELCOME, &(struct dfs_m_welcome){.version = version});
}

uint16_t dfs_previous_version_at_meta(const struct dfs_link *link, const struct dfs_m_hello *hello, uint16_t cap)
{
    const bool is_control_host = link->peer.kind == DFS_PEER_NODE && link->peer.role == DFS_ROLE_META;

    if (is_control_host && hello->least == CONTROL_PROTOCOL && hello->most == CONTROL_PROTOCOL)
        return DFS_PROTOCOL_PREVIOUS;
    return dfs_version_choose(hello->least, hello->most, cap);
}

bool dfs_previous_redirect_at_meta(struct dfs_link *link, uint32_t request, const struct dfs_m_hello *hello)
{
    if (!hello->is_extended)
        dfs_link_send_status(link, request, DFS_OK, KNOWS_HELLO_2);
    return !hello->is_extended;
}

bool dfs_previous_lacks_reasons(uint16_t version)
{
    return version <= DFS_PROTOCOL_PREVIOUS;
}

enum dfs_reason dfs_previous_reason(enum dfs_status status, struct dfs_text words)
{
    for (size_t i = 0; i < sizeof reasons / sizeof reasons[0]; i++)
        if (reasons[i].status == status && dfs_text_equal(words, dfs_text_of(reasons[i].words)))
            return reasons[i].reason;
    if (status == DFS_OK && words.count > 0)
        return DFS_REASON_WARNING;
    return DFS_REASON_NONE;
}

bool dfs_previous_lacks_extents(uint32_t features)
{
    return (features & DFS_FEATURE_EXTENTS) == 0;
}

uint32_t dfs_previous_mode(enum dfs_mount_acls acls, struct dfs_text xattrs, uint32_t mode)
{
    struct dfs_xattrs_text filled;
    struct dfs_xattr acl;

    if (acls != DFS_ACLS_UNKNOWN && acls != DFS_ACLS_IGNORED)
        return mode;
    dfs_xattrs_select(xattrs, DFS_XATTRS_ACL, mode, &filled);
    if (!dfs_xattrs_find(dfs_xattrs_view(&filled), DFS_XATTR_ACCESS_ACL, &acl))
        return mode;
    return dfs_acl_mode_without(&acl, mode);
}
