/*
 * seal.h - sealed files (core/base/seal.h): from which data secret the keys of a file come.
 *
 * The journal and messages have the secret's *name*: its number, and above it 24 bits that are derived from it. The secrets themselves are in metadata's configuration
 * only. With the name, metadata notices that it was given another secret of the same number; files could not be opened then.
 */
#ifndef DFS_CORE_META_PERSIST_SEAL_H
#define DFS_CORE_META_PERSIST_SEAL_H

#include "core/base/seal.h"
#include "core/meta/server/server.h"
#include "core/meta/state/blockmap.h"

/* Names the secrets that metadata was given. */
void meta_seal_init(struct dfs_meta *meta);

/* The name of the secret with this number. If there is none, that is the number itself, which names no secret. */
uint32_t meta_seal_name(const struct dfs_meta *meta, uint32_t number);

/* For DFS_META_ADD_SECRET. */
enum dfs_status meta_seal_add(struct dfs_meta *meta, const struct dfs_data_secret *secret);

/* The name of this server's newest secret; 0: it has none. */
uint32_t meta_seal_highest(const struct dfs_meta *meta);

/* The name of the secret for new files: the newest that all metadata servers have. 0: they are not sealed. */
uint32_t meta_seal_newest(const struct dfs_meta *meta);
uint32_t meta_seal_shared(const struct dfs_meta *meta); /* the same, even if sealing is turned off */
bool meta_seal_has(const struct dfs_meta *meta, uint32_t secret);

/* A record says under which secret this file was stored; 0: it is not sealed. */
void meta_seal_note(struct dfs_meta *meta, struct meta_version *version, uint32_t secret);

/* Before the server writes or serves, and while it follows. false: it has failed, because the journal names a secret
 * that is neither given nor declared lost. */
bool meta_seal_check(struct dfs_meta *meta);

/* The number of the data secret of a block; 0: it is not sealed. */
uint32_t meta_seal_number(const struct meta_block *block);
/* Whether the secret with this number was declared lost. No key can be derived from it. */
bool meta_seal_is_lost(const struct dfs_meta *meta, uint32_t number);
/* The number of a lost secret that the version needs; 0: none. Examines the blocks only of a version that is sealed
 * with a secret as old as a lost one. Not during a replay. */
uint32_t meta_seal_lost_secret_of(const struct dfs_meta *meta, const struct meta_version *version);
/* Logs the current files that cannot be read because of lost secrets. Not during a replay. */
void meta_seal_log_unreadable(struct dfs_meta *meta);

/* For the writer of a file. The caller wipes the key. */
void meta_seal_file_key(const struct dfs_meta *meta, uint32_t secret, const struct dfs_id *file,
                        struct dfs_key *ret_key);

/*
 * A file's uploader gets the key that belongs to its id, and open uploads are forgotten at a restart. So the id of
 * a sealed file itself records who began the upload: its last 56 bits are a MAC, under the data secret, of the other
 * bits, the account and the operation id. The server must have the secret.
 */
struct meta_seal_uploader {
    uint32_t secret;
    const char *account;
    struct dfs_id operation;
};
void meta_seal_bind_id(const struct dfs_meta *meta, const struct meta_seal_uploader *uploader, struct dfs_id *file);
bool meta_seal_id_is_bound(const struct dfs_meta *meta, const struct meta_seal_uploader *uploader,
                           const struct dfs_id *file);

/* The key of the file whose blocks are being asked for, so that it is derived once. */
struct meta_seal_keys {
    const struct meta_file *file; /* NULL: none yet */
    struct dfs_key key;
};

/* For a reader of the block; zeros: it is not sealed. Its secret must not be lost. */
void meta_seal_block_key(const struct dfs_meta *meta, struct meta_seal_keys *keys, const struct meta_block *block,
                         uint8_t ret_key[DFS_KEY_BYTES]);

#endif
