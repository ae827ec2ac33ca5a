/*
 * previous.h - what a rolling upgrade from the previous release, 0.6, needs.
 *
 * Its programs speak protocol 9, but begin some connections as even earlier releases did. They also send the first
 * encodings of messages that have two (schema.h); those decode into the same structs, and need no code.
 *
 * ci/check_layers.py lists the files that may use this, and fails once the protocol version is raised again.
 */
#ifndef DFS_CORE_WIRE_PREVIOUS_H
#define DFS_CORE_WIRE_PREVIOUS_H

#include "core/wire/link.h"
#include "core/wire/version.h"

/* `version`: of a connection, or the `protocol_cap` of a simulated program. */
bool dfs_peer_is_previous(uint16_t version);

/* The version of a connection to a data server; 0: none. Programs of 0.6 greet it with the first encoding of HELLO. */
uint16_t dfs_previous_version_at_data(const struct dfs_m_hello *hello, uint16_t cap);
/* Admits such a connection. They expect STATUS where others get WELCOME. */
void dfs_previous_welcome_at_data(struct dfs_link *link, uint32_t request, uint16_t version);

/* The version of a connection to a metadata server; 0: none. The control agents of 0.6 offer only protocol 6. */
uint16_t dfs_previous_version_at_meta(const struct dfs_link *link, const struct dfs_m_hello *hello, uint16_t cap);
/* Programs of 0.6 fall back to the first encoding of HELLO when a single metadata server has closed their connection.
 * This reply makes them offer their version again. false: it is another HELLO, and nothing was sent. */
bool dfs_previous_redirect_at_meta(struct dfs_link *link, uint32_t request, const struct dfs_m_hello *hello);

/* Whether a peer with this version gets the first encodings of STATUS and CHANGED. 0.6 does not know CHANGED_2. */
bool dfs_previous_lacks_reasons(uint16_t version);
/* The reason that a metadata server of 0.6 expresses by these words. */
enum dfs_reason dfs_previous_reason(enum dfs_status status, struct dfs_text words);

/* Whether these are the features of a leader of 0.6 that was created without extents. A mount could lose what it
 * accepts there. */
bool dfs_previous_lacks_extents(uint32_t features);

/* How much of a mount's permission checks a leader knows. Mounts of 0.6 may ignore ACLs, and say so only in RENEW. */
enum dfs_mount_acls { DFS_ACLS_NO_CONCERN, DFS_ACLS_UNKNOWN, DFS_ACLS_IGNORED, DFS_ACLS_ENFORCED };

/* The mode to show to such a peer: if it might ignore the access ACL in `xattrs`, one that grants nothing that the ACL
 * denies. */
uint32_t dfs_previous_mode(enum dfs_mount_acls acls, struct dfs_text xattrs, uint32_t mode);

#endif
