#include "core/meta/persist/seal.h"

#include "core/base/assert.h"
#include "core/base/cursor.h"
#include "core/meta/journal/record.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/settings.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/persist/slices.h"

#include <stdio.h>
#include <string.h>

/* The bytes of a file id before its MAC: the epoch's stem, version and variant, and 34 random bits. */
#define ID_DRAWN_BYTES 9

/* The log names so many unreadable files at a start. */
#define UNREADABLE_LOGGED_MAX 100

static void set_name(struct dfs_data_secret *secret)
{
    static const char info[] = "dfs check of a data secret";
    struct dfs_key check;

    dfs_key_derive(&secret->key, sizeof secret->key, info, sizeof info - 1, &check);
    secret->name = secret->number | (uint32_t)check.bytes[0] << 8 | (uint32_t)check.bytes[1] << 16 |
                   (uint32_t)check.bytes[2] << 24;
    dfs_wipe(&check, sizeof check);
}

void meta_seal_init(struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->config.data_secrets_count; i++)
        set_name(&meta->config.data_secrets[i]);
    for (uint32_t i = 0; i < meta->config.lost_secrets_count; i++)
        meta->config.lost_secrets[i].name = meta->config.lost_secrets[i].number;
}

static const struct dfs_data_secret *find(const struct dfs_meta *meta, uint32_t number)
{
    for (uint32_t i = 0; i < meta->config.data_secrets_count; i++)
        if (meta->config.data_secrets[i].number == number)
            return &meta->config.data_secrets[i];
    return NULL;
}

/* The index in lost_secrets, or their count. */
static uint32_t lost_index(const struct dfs_meta *meta, uint32_t number)
{
    uint32_t i = 0;

    while (i < meta->config.lost_secrets_count && meta->config.lost_secrets[i].number != number)
        i++;
    return i;
}

bool meta_seal_is_lost(const struct dfs_meta *meta, uint32_t number)
{
    return lost_index(meta, number) < meta->config.lost_secrets_count;
}

uint32_t meta_seal_number(const struct meta_block *block)
{
    const struct meta_version *version = dfs_container_of(block->file, struct meta_version, file);

    return version->secret;
}

uint32_t meta_seal_name(const struct dfs_meta *meta, uint32_t number)
{
    const struct dfs_data_secret *secret =
        meta_seal_is_lost(meta, number) ? &meta->config.lost_secrets[lost_index(meta, number)] : find(meta, number);

    return secret != NULL ? secret->name : number;
}

enum dfs_status meta_seal_add(struct dfs_meta *meta, const struct dfs_data_secret *secret)
{
    struct dfs_meta_config *config = &meta->config;
    const struct dfs_data_secret *known = find(meta, secret->number);

    if (known != NULL)
        return memcmp(&known->key, &secret->key, sizeof secret->key) == 0 ? DFS_OK : DFS_EXISTS;
    if (meta_seal_is_lost(meta, secret->number))
        return DFS_EXISTS;
    if (config->data_secrets_count == DFS_DATA_SECRETS_MAX)
        return DFS_TOO_LARGE;
    config->data_secrets[config->data_secrets_count] = *secret;
    set_name(&config->data_secrets[config->data_secrets_count++]);
    meta->settings->changed_at = meta->now;
    return DFS_OK;
}

/* The newest secret up to this number, or else the oldest. */
static uint32_t newest_up_to(const struct dfs_meta *meta, uint32_t limit)
{
    uint32_t newest = 0;
    uint32_t oldest = 0;

    for (uint32_t i = 0; i < meta->config.data_secrets_count; i++) {
        const uint32_t number = meta->config.data_secrets[i].number;

        if (number > newest && number <= limit)
            newest = number;
        if (oldest == 0 || number < oldest)
            oldest = number;
    }
    return meta_seal_name(meta, newest != 0 ? newest : oldest);
}

uint32_t meta_seal_highest(const struct dfs_meta *meta)
{
    return newest_up_to(meta, DFS_DATA_SECRET_MAX);
}

uint32_t meta_seal_newest(const struct dfs_meta *meta)
{
    return meta->config.seals ? meta_seal_shared(meta) : 0;
}

uint32_t meta_seal_shared(const struct dfs_meta *meta)
{
    const uint32_t shared = meta->reports->shared_secret(meta);

    /* Never go back: the previous secret may have been replaced because it leaked. */
    return newest_up_to(meta, shared > meta->records->secret_used ? shared : meta->records->secret_used);
}

bool meta_seal_has(const struct dfs_meta *meta, uint32_t secret)
{
    const struct dfs_data_secret *given = find(meta, secret & DFS_DATA_SECRET_MAX);

    return given != NULL && given->name == secret;
}

void meta_seal_note(struct dfs_meta *meta, struct meta_version *version, uint32_t secret)
{
    if (secret == 0)
        return;
    version->secret = secret & DFS_DATA_SECRET_MAX;
    version->file.flags |= META_FILE_SEALED;
    if (version->secret > meta->records->secret_used)
        meta->records->secret_used = version->secret;
    /* Checkpoints keep the name of a lost secret, so that it is accepted if it is found again. */
    if (meta_seal_is_lost(meta, version->secret))
        meta->config.lost_secrets[lost_index(meta, version->secret)].name = secret;
    else if (!meta_seal_has(meta, secret))
        meta->records->secret_missing = secret;
}

bool meta_seal_check(struct dfs_meta *meta)
{
    char words[DFS_WORDS_BYTES_MAX];
    uint32_t number;

    if (meta_settings_transport(meta->settings) == DFS_TRANSPORT_SEALED && meta->config.data_secrets_count == 0) {
        meta_fail(meta, DFS_BAD_CONFIG,
                  "the cluster's data_transport is sealed, but this metadata server has no data secret; restore its "
                  "\"data_secrets\" file, or add a secret with: dfs cluster secret");
        return false;
    }
    if (meta->records->secret_missing == 0)
        return true;
    number = meta->records->secret_missing & DFS_DATA_SECRET_MAX;
    (void)snprintf(
        words, sizeof words,
        "files are encrypted with %sdata secret %u, which this metadata server does not have; add the secret to the "
        "\"data_secrets\" file. If the secret is lost, give up these files with: dfs cluster secret --lost %u",
        find(meta, number) != NULL ? "a different " : "", (unsigned)number, (unsigned)number);
    meta_fail(meta, DFS_BAD_CONFIG, words);
    return false;
}

static bool has_lost_from(const struct dfs_meta *meta, uint32_t number)
{
    for (uint32_t i = 0; i < meta->config.lost_secrets_count; i++) {
        if (meta->config.lost_secrets[i].number >= number)
            return true;
    }
    return false;
}

uint32_t meta_seal_lost_secret_of(const struct dfs_meta *meta, const struct meta_version *version)
{
    const uint32_t oldest = meta->config.lost_secrets_count > 0 ? meta_version_traits(meta, version).oldest_secret : 0;

    if (oldest == 0 || !has_lost_from(meta, oldest))
        return 0;
    for (uint32_t i = 0; i < meta_version_blocks(meta, version); i++) {
        const uint32_t number = meta_seal_number(meta_blockmap_block(meta->map, meta_version_block(meta, version, i)));

        if (meta_seal_is_lost(meta, number))
            return number;
    }
    return 0;
}

void meta_seal_log_unreadable(struct dfs_meta *meta)
{
    char words[DFS_PATH_BYTES_MAX + 64];
    char path[DFS_PATH_BYTES_MAX];
    const struct meta_version *version;
    meta_version_no next = 1;
    unsigned long long count = 0;

    while (meta->config.lost_secrets_count > 0 && (version = meta_namespace_each(meta->ns, &next)) != NULL) {
        const uint32_t number = version->path != 0 && version->trash == 0 ? meta_seal_lost_secret_of(meta, version) : 0;

        if (number == 0 || ++count > UNREADABLE_LOGGED_MAX)
            continue;
        const size_t bytes = meta_path_write(meta->ns, meta_version_path(meta->ns, version), path);

        (void)snprintf(words, sizeof words, "unreadable without data secret %u: %.*s", (unsigned)number, (int)bytes,
                       path);
        dfs_trace_note(&meta->env, DFS_DATA_LOST, words);
    }
    if (count == 0)
        return;
    (void)snprintf(words, sizeof words, "files that are unreadable because of lost data secrets: %llu; see dfs fsck",
                   count);
    dfs_trace_note(&meta->env, DFS_DATA_LOST, words);
}

void meta_seal_file_key(const struct dfs_meta *meta, uint32_t secret, const struct dfs_id *file,
                        struct dfs_key *ret_key)
{
    const struct dfs_data_secret *from = find(meta, secret & DFS_DATA_SECRET_MAX);

    DFS_ASSERT(from != NULL);
    dfs_seal_file_key(&from->key, &meta->config.cluster, file, ret_key);
}

void meta_seal_bind_id(const struct dfs_meta *meta, const struct meta_seal_uploader *uploader, struct dfs_id *file)
{
    static const char purpose[] = "dfs uploader of a sealed file";
    const struct dfs_data_secret *from = find(meta, uploader->secret & DFS_DATA_SECRET_MAX);
    uint8_t info[sizeof purpose + ID_DRAWN_BYTES + DFS_ID_BYTES + DFS_USER_BYTES_MAX];
    struct dfs_wr w = dfs_wr_make(info, sizeof info);
    struct dfs_key mac;

    dfs_wr_bytes(&w, purpose, sizeof purpose);
    dfs_wr_bytes(&w, file->bytes, ID_DRAWN_BYTES);
    dfs_wr_bytes(&w, uploader->operation.bytes, DFS_ID_BYTES);
    dfs_wr_bytes(&w, uploader->account, strlen(uploader->account));
    DFS_ASSERT(from != NULL && !w.bad);
    dfs_key_derive(&from->key, sizeof from->key, info, dfs_wr_count(&w), &mac);
    memcpy(file->bytes + ID_DRAWN_BYTES, mac.bytes, DFS_ID_BYTES - ID_DRAWN_BYTES);
}

bool meta_seal_id_is_bound(const struct dfs_meta *meta, const struct meta_seal_uploader *uploader,
                           const struct dfs_id *file)
{
    struct dfs_id expected = *file;

    /* Timing reveals nothing of use: the id is given, and each other operation id has an unrelated MAC. */
    meta_seal_bind_id(meta, uploader, &expected);
    return dfs_id_equal(&expected, file);
}

void meta_seal_block_key(const struct dfs_meta *meta, struct meta_seal_keys *keys, const struct meta_block *block,
                         uint8_t ret_key[DFS_KEY_BYTES])
{
    const struct meta_version *version = dfs_container_of(block->file, struct meta_version, file);
    struct dfs_key key;

    memset(ret_key, 0, DFS_KEY_BYTES);
    if ((block->file->flags & META_FILE_SEALED) == 0)
        return;
    if (keys->file != block->file)
        meta_seal_file_key(meta, version->secret, &block->file->id, &keys->key);
    keys->file = block->file;
    dfs_seal_block_key(&keys->key, block->index, &key);
    memcpy(ret_key, key.bytes, DFS_KEY_BYTES);
    dfs_wipe(&key, sizeof key);
}
