/* Loads, saves and scrubs one versioned text. */
#include "core/auth/store.h"

#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/base/mac.h"
#include "core/env/trace.h"

#include <stdio.h>
#include <string.h>

static const char *const phase_names[] = {
#define X(name) #name,
    DFS_AUTH_STORE_PHASES(X)
#undef X
};

#define TO(phase) (1u << DFS_AUTH_STORE_##phase)
static const uint32_t phase_edges[DFS_AUTH_STORE_PHASE_COUNT] = {
    [DFS_AUTH_STORE_IDLE] = TO(LISTING) | TO(CREATING),
    [DFS_AUTH_STORE_LISTING] = TO(READING) | TO(IDLE),
    [DFS_AUTH_STORE_READING] = TO(READING) | TO(IDLE), /* the next older version */
    [DFS_AUTH_STORE_CREATING] = TO(WRITING) | TO(IDLE),
    [DFS_AUTH_STORE_WRITING] = TO(SYNCING) | TO(IDLE),
    [DFS_AUTH_STORE_SYNCING] = TO(PUBLISHING) | TO(IDLE),
    [DFS_AUTH_STORE_PUBLISHING] = TO(SYNCING_DIR) | TO(IDLE),
    [DFS_AUTH_STORE_SYNCING_DIR] = TO(IDLE),
};
static const struct dfs_path paths[] = {
    {DFS_AUTH_STORE_IDLE, "load", TO(LISTING)},
    {DFS_AUTH_STORE_IDLE, "save", TO(CREATING)},
    {DFS_AUTH_STORE_LISTING, "disk", TO(READING) | TO(IDLE)},
    {DFS_AUTH_STORE_READING, "disk damaged", TO(READING) | TO(IDLE)},
    {DFS_AUTH_STORE_CREATING, "disk", TO(WRITING) | TO(IDLE)},
    {DFS_AUTH_STORE_WRITING, "disk", TO(SYNCING) | TO(IDLE)},
    {DFS_AUTH_STORE_SYNCING, "disk", TO(PUBLISHING) | TO(IDLE)},
    {DFS_AUTH_STORE_PUBLISHING, "disk", TO(SYNCING_DIR) | TO(IDLE)},
    {DFS_AUTH_STORE_SYNCING_DIR, "disk", TO(IDLE)},
};
#undef TO

const struct dfs_gate dfs_auth_store_gate = {"auth_store",
                                             phase_names,
                                             phase_edges,
                                             DFS_AUTH_STORE_PHASE_COUNT,
                                             "the auth server's storage of accounts and keys",
                                             DFS_GATE_PATHS(paths)};

static void enter(struct dfs_auth_store *store, enum dfs_auth_store_phase next, const char *why)
{
    DFS_GATE(store->env, &dfs_auth_store_gate, store->phase, next, why);
}

/* Begin -------------------------------------------------------------------------------------------------------------------- */

void dfs_auth_store_init(struct dfs_auth_store *store, const struct dfs_env *env, struct dfs_buf_pool *pool,
                         const char *family, const char *cluster, uint64_t token_base, uint32_t piece_bytes)
{
    *store = (struct dfs_auth_store){.env = env,
                                     .pool = pool,
                                     .family = family,
                                     .cluster = cluster,
                                     .token_base = token_base,
                                     .piece_bytes = piece_bytes};
}

static void drop_buffer(struct dfs_buf **buf)
{
    /* wiped, because it may hold private keys */
    if (*buf != NULL)
        dfs_wipe((*buf)->bytes, (*buf)->capacity);
    dfs_buf_unref(*buf);
    *buf = NULL;
}

void dfs_auth_store_close(struct dfs_auth_store *store)
{
    dfs_buf_unref(store->buf);
    store->buf = NULL;
    dfs_buf_unref(store->scrub.buf);
    store->scrub.buf = NULL;
    dfs_lines_close(&store->lines);
}

/* One operation at a time. Each has a new generation, so that the answer to an older one is ignored. */
static void submit(struct dfs_auth_store *store, struct dfs_disk_op op)
{
    op.token = store->token_base | ++store->token_generation;
    store->env->disk->submit(store->env->ctx, &op);
}

/* Does not wait for the answer. */
static void submit_remove(struct dfs_auth_store *store, const char *name)
{
    const struct dfs_disk_op op = {.verb = DFS_DISK_REMOVE, .name = name, .token = store->token_base};

    store->env->disk->submit(store->env->ctx, &op);
}

static void version_name(const struct dfs_auth_store *store, uint64_t version, char ret_name[DFS_FILE_NAME_BYTES_MAX])
{
    snprintf(ret_name, DFS_FILE_NAME_BYTES_MAX, "%s-%llu", store->family, (unsigned long long)version);
}

static enum dfs_auth_store_outcome end(struct dfs_auth_store *store, enum dfs_auth_store_outcome outcome,
                                       enum dfs_status status, const char *why)
{
    drop_buffer(&store->buf);
    if (outcome != DFS_AUTH_STORE_LOADED)
        dfs_lines_close(&store->lines);
    store->status = status;
    enter(store, DFS_AUTH_STORE_IDLE, why);
    return outcome;
}

static void set_current(struct dfs_auth_store *store, uint64_t version, uint64_t bytes, uint32_t crc)
{
    store->version = version;
    store->bytes = bytes;
    store->crc = crc;
    store->scrub = (struct dfs_auth_scrub){.buf = store->scrub.buf, .is_outdated = true};
}

/* Load -------------------------------------------------------------------------------------------------------------------- */

void dfs_auth_store_load(struct dfs_auth_store *store)
{
    store->versions_count = 0;
    store->stale_count = 0;
    dfs_lines_close(&store->lines);
    enter(store, DFS_AUTH_STORE_LISTING, "load");
    submit(store, (struct dfs_disk_op){.verb = DFS_DISK_LIST});
}

/* The number in "accounts-12", or of "accounts-12.tmp-..." with *ret_temporary; 0: another name. */
static uint64_t parse_version(const struct dfs_auth_store *store, const char *name, bool *ret_temporary)
{
    const size_t family_count = strlen(store->family);
    uint64_t version = 0;
    const char *at;

    if (strncmp(name, store->family, family_count) != 0 || name[family_count] != '-' || name[family_count + 1] == '0')
        return 0;
    for (at = name + family_count + 1; *at >= '0' && *at <= '9'; at++) {
        if (version > UINT64_MAX / 100)
            return 0;
        version = version * 10 + (uint64_t)(*at - '0');
    }
    *ret_temporary = strncmp(at, ".tmp-", 5) == 0;
    return *at == '\0' || *ret_temporary ? version : 0;
}

static void remember_version(struct dfs_auth_store *store, uint64_t version)
{
    size_t place = 0;

    if (store->newest < version)
        store->newest = version;
    while (place < store->versions_count && store->versions[place] > version)
        place++;
    if (place == DFS_AUTH_STORE_VERSIONS_MAX)
        return;
    if (store->versions_count < DFS_AUTH_STORE_VERSIONS_MAX)
        store->versions_count++;
    for (size_t i = store->versions_count - 1; i > place; i--)
        store->versions[i] = store->versions[i - 1];
    store->versions[place] = version;
}

static void read_piece(struct dfs_auth_store *store)
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    version_name(store, store->versions[store->reading], name);
    if (store->buf == NULL)
        store->buf = dfs_buf_new(store->pool, store->piece_bytes);
    DFS_ASSERT(store->buf != NULL); /* the pool has room for two buffers of each store */
    submit(store, (struct dfs_disk_op){.verb = DFS_DISK_READ,
                                       .name = name,
                                       .buf = store->buf,
                                       .offset = store->lines.count,
                                       .length = store->piece_bytes});
}

static enum dfs_auth_store_outcome on_list(struct dfs_auth_store *store, const struct dfs_disk_done *done)
{
    if (done->status != DFS_OK)
        return end(store, DFS_AUTH_STORE_FAILED, done->status, "disk");
    for (uint64_t i = 0; i < done->count; i++) {
        bool temporary = false;
        const uint64_t version = parse_version(store, done->entries[i].name, &temporary);

        if (version > 0 && !temporary)
            remember_version(store, version);
    }
    /* Notes temporaries of interrupted saves for removal, but not one for the next version: another process may be writing it. */
    for (uint64_t i = 0; i < done->count; i++) {
        bool temporary = false;
        const uint64_t version = parse_version(store, done->entries[i].name, &temporary);

        if (version > 0 && temporary && version <= store->newest && store->stale_count < DFS_AUTH_STORE_STALE_MAX)
            (void)snprintf(store->stale[store->stale_count++], sizeof store->stale[0], "%s", done->entries[i].name);
    }
    if (store->versions_count == 0)
        return end(store, DFS_AUTH_STORE_NONE, DFS_OK, "disk");
    store->reading = 0;
    enter(store, DFS_AUTH_STORE_READING, "disk");
    read_piece(store);
    return DFS_AUTH_STORE_BUSY;
}

bool dfs_auth_trailer_cut(struct dfs_lines *lines, const char *name, const char *cluster, bool *ret_ours)
{
    size_t begin;
    const char *family = nullptr;
    const char *owner = cluster; /* a trailer need not name it */
    double bytes = 0;
    double crc = 0;

    if (lines->count < 2 || lines->text[lines->count - 1] != '\n')
        return false;
    for (begin = lines->count - 1; begin > 0 && lines->text[begin - 1] != '\n'; begin--)
        continue;
    const char *at = lines->text + begin;
    json_auto_t *line = dfs_lines_parse(&at, lines->text + lines->count);
    const bool is_complete = line != nullptr && json_unpack(line, "{s:s, s?s, s:F, s:F}", "end", &family, "cluster",
                                                            &owner, "bytes", &bytes, "crc32c", &crc) == 0;

    *ret_ours = strcmp(owner, cluster) == 0;
    lines->count = begin;
    return is_complete && strcmp(family, name) == 0 && bytes == (double)begin &&
           crc == dfs_crc32c(0, lines->text, begin);
}

void dfs_auth_trailer_add(struct dfs_lines *lines, const char *name, const char *cluster)
{
    const uint64_t bytes = lines->count;
    const uint32_t crc = dfs_crc32c(0, lines->text, lines->count);

    dfs_lines_add_object(lines, json_pack("{s:s, s:s, s:o, s:o}", "end", name, "cluster", cluster, "bytes",
                                          dfs_line_number(bytes), "crc32c", dfs_line_number(crc)));
}

/* Removes the files of interrupted saves, but not in the directory of another cluster. */
static enum dfs_auth_store_outcome loaded(struct dfs_auth_store *store, bool ours, uint64_t bytes, uint32_t crc)
{
    if (!ours)
        return end(store, DFS_AUTH_STORE_FAILED, DFS_WRONG_CLUSTER, "disk");
    for (size_t i = 0; i < store->stale_count; i++)
        submit_remove(store, store->stale[i]);
    set_current(store, store->versions[store->reading], bytes, crc);
    return end(store, DFS_AUTH_STORE_LOADED, DFS_OK, "disk");
}

static enum dfs_auth_store_outcome on_read(struct dfs_auth_store *store, const struct dfs_disk_done *done)
{
    bool ours = false;

    if (done->status == DFS_OK && store->lines.count + done->count <= DFS_AUTH_STORE_BYTES_MAX) {
        dfs_lines_add(&store->lines, store->buf->bytes, done->count);
        if (done->count == store->piece_bytes) {
            read_piece(store);
            return DFS_AUTH_STORE_BUSY;
        }
        const uint64_t bytes = store->lines.count;
        const uint32_t crc = dfs_crc32c(0, store->lines.text, bytes);

        if (dfs_auth_trailer_cut(&store->lines, store->family, store->cluster, &ours))
            return loaded(store, ours, bytes, crc);
    }
    /* This version is damaged, or another process has removed it meanwhile. */
    dfs_lines_close(&store->lines);
    dfs_trace_note(store->env, DFS_IO, "an accounts or keys file is corrupt; falling back to the previous version");
    if (++store->reading < store->versions_count) {
        enter(store, DFS_AUTH_STORE_READING, "damaged");
        read_piece(store);
        return DFS_AUTH_STORE_BUSY;
    }
    return end(store, DFS_AUTH_STORE_FAILED, DFS_IO, "damaged");
}

/* Save -------------------------------------------------------------------------------------------------------------------- */

void dfs_auth_store_save(struct dfs_auth_store *store, struct dfs_lines *take_lines)
{
    uint8_t random[4] = {0};

    DFS_ASSERT(store->phase == DFS_AUTH_STORE_IDLE);
    store->env->rng->random(store->env->ctx, DFS_RNG_ID, random, sizeof random);
    dfs_lines_close(&store->lines);
    store->lines = *take_lines;
    *take_lines = (struct dfs_lines){0};
    dfs_auth_trailer_add(&store->lines, store->family, store->cluster);
    store->written = 0;
    store->writing = store->newest + 1;
    /* Another process may be writing the same version. The name of the temporary is random, and PUBLISH lets only one of them win. */
    snprintf(store->temporary, sizeof store->temporary, "%s-%llu.tmp-%02x%02x%02x%02x", store->family,
             (unsigned long long)store->writing, (unsigned)random[0], (unsigned)random[1], (unsigned)random[2],
             (unsigned)random[3]);
    enter(store, DFS_AUTH_STORE_CREATING, "save");
    submit(store,
           (struct dfs_disk_op){.verb = DFS_DISK_CREATE, .name = store->temporary, .length = store->lines.count});
}

static void write_piece(struct dfs_auth_store *store)
{
    const size_t left = store->lines.count - store->written;
    const size_t count = left < store->piece_bytes ? left : store->piece_bytes;

    DFS_ASSERT(store->written < store->lines.count);
    if (store->buf == NULL)
        store->buf = dfs_buf_new(store->pool, store->piece_bytes);
    DFS_ASSERT(store->buf != NULL);
    memcpy(store->buf->bytes, store->lines.text + store->written, count);
    store->buf->count = count;
    submit(store, (struct dfs_disk_op){.verb = DFS_DISK_WRITE,
                                       .name = store->temporary,
                                       .buf = store->buf,
                                       .offset = store->written,
                                       .length = count});
    store->written += count;
}

static enum dfs_auth_store_outcome save_failed(struct dfs_auth_store *store, enum dfs_status status)
{
    if (store->phase == DFS_AUTH_STORE_SYNCING_DIR) /* it has its final name, so the next save must remove it */
        remember_version(store, store->writing);
    submit_remove(store, store->temporary);
    return end(store, DFS_AUTH_STORE_FAILED, status, "disk");
}

static enum dfs_auth_store_outcome on_published_durably(struct dfs_auth_store *store)
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    for (size_t i = 0; i < store->versions_count; i++) {
        version_name(store, store->versions[i], name);
        submit_remove(store, name);
    }
    store->versions_count = 0;
    set_current(store, store->writing, store->written, dfs_crc32c(0, store->lines.text, store->written));
    remember_version(store, store->writing);
    return end(store, DFS_AUTH_STORE_SAVED, DFS_OK, "disk");
}

enum dfs_auth_store_outcome dfs_auth_store_step(struct dfs_auth_store *store, const struct dfs_disk_done *done)
{
    if (store->phase == DFS_AUTH_STORE_IDLE || done->token != (store->token_base | store->token_generation))
        return DFS_AUTH_STORE_BUSY; /* the answer to a removal */
    if (store->phase == DFS_AUTH_STORE_LISTING)
        return on_list(store, done);
    if (store->phase == DFS_AUTH_STORE_READING)
        return on_read(store, done);
    if (done->status != DFS_OK)
        return save_failed(store, done->status);
    switch (store->phase) {
    case DFS_AUTH_STORE_CREATING:
        enter(store, DFS_AUTH_STORE_WRITING, "disk");
        write_piece(store);
        return DFS_AUTH_STORE_BUSY;
    case DFS_AUTH_STORE_WRITING:
        if (store->written < store->lines.count) {
            write_piece(store);
            return DFS_AUTH_STORE_BUSY;
        }
        enter(store, DFS_AUTH_STORE_SYNCING, "disk");
        submit(store, (struct dfs_disk_op){.verb = DFS_DISK_SYNC, .name = store->temporary});
        return DFS_AUTH_STORE_BUSY;
    case DFS_AUTH_STORE_SYNCING: {
        char name[DFS_FILE_NAME_BYTES_MAX];

        version_name(store, store->writing, name);
        enter(store, DFS_AUTH_STORE_PUBLISHING, "disk");
        submit(store, (struct dfs_disk_op){.verb = DFS_DISK_PUBLISH, .name = store->temporary, .name2 = name});
        return DFS_AUTH_STORE_BUSY;
    }
    case DFS_AUTH_STORE_PUBLISHING:
        enter(store, DFS_AUTH_STORE_SYNCING_DIR, "disk");
        submit(store, (struct dfs_disk_op){.verb = DFS_DISK_SYNC_DIR});
        return DFS_AUTH_STORE_BUSY;
    case DFS_AUTH_STORE_SYNCING_DIR:
        return on_published_durably(store);
    case DFS_AUTH_STORE_IDLE:
    case DFS_AUTH_STORE_LISTING:
    case DFS_AUTH_STORE_READING:
    case DFS_AUTH_STORE_PHASE_COUNT:
        break;
    }
    dfs_unreachable("unexpected state of the account storage");
}

/* Scrub ------------------------------------------------------------------------------------------------------------ */

/* So the largest file is read within 32 rounds, whatever the size of a piece. */
#define SCRUB_ROUND_BYTES (DFS_AUTH_STORE_BYTES_MAX / 32)

void dfs_auth_store_scrub(struct dfs_auth_store *store, uint64_t token)
{
    struct dfs_auth_scrub *scrub = &store->scrub;
    char name[DFS_FILE_NAME_BYTES_MAX];

    if (store->version == 0 || scrub->buf != NULL)
        return;
    version_name(store, store->version, name);
    scrub->is_outdated = false;
    scrub->buf = dfs_buf_new(store->pool, store->piece_bytes);
    DFS_ASSERT(scrub->buf != NULL);
    store->env->disk->submit(store->env->ctx, &(struct dfs_disk_op){.verb = DFS_DISK_READ,
                                                                    .token = token,
                                                                    .name = name,
                                                                    .buf = scrub->buf,
                                                                    .offset = scrub->bytes,
                                                                    .length = store->piece_bytes,
                                                                    .again = true});
}

void dfs_auth_store_on_scrub(struct dfs_auth_store *store, const struct dfs_disk_done *done)
{
    struct dfs_auth_scrub *scrub = &store->scrub;
    const uint64_t round = scrub->bytes / SCRUB_ROUND_BYTES;

    DFS_ASSERT(scrub->buf != NULL);
    if (!scrub->is_outdated && done->status == DFS_IO)
        scrub->found_damage = true;
    if (!scrub->is_outdated && done->status == DFS_OK) {
        scrub->crc = dfs_crc32c(scrub->crc, scrub->buf->bytes, done->count);
        scrub->bytes += done->count;
        if (done->count < store->piece_bytes || scrub->bytes > store->bytes) {
            scrub->found_damage = scrub->bytes != store->bytes || scrub->crc != store->crc;
            scrub->bytes = 0;
            scrub->crc = 0;
        }
    }
    drop_buffer(&scrub->buf);
    const bool has_advanced = !scrub->is_outdated && done->status == DFS_OK && scrub->bytes > 0;

    if (has_advanced && scrub->bytes / SCRUB_ROUND_BYTES == round)
        dfs_auth_store_scrub(store, done->token);
}

bool dfs_auth_store_is_lost(const struct dfs_auth_store *store, const struct dfs_disk_done *listing)
{
    for (uint64_t i = 0; i < listing->count; i++) {
        bool temporary = false;
        const uint64_t version = parse_version(store, listing->entries[i].name, &temporary);
        const bool is_intact = listing->entries[i].bytes >= store->bytes && !store->scrub.found_damage;

        if (!temporary && (version > store->version || (version == store->version && is_intact)))
            return false;
    }
    return store->version != 0;
}
