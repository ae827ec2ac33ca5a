/*
 * PUT_OPEN: a client wants to store a file. Nothing is journaled: the answer is a promise to wait for the
 * blocks, and where to bring them.
 */
#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/meta/admit/admit.h"
#include "core/meta/content/edit.h"
#include "core/meta/content/expiry.h"
#include "core/meta/content/put.h"
#include "core/meta/content/quota.h"
#include "core/meta/content/rewrite.h"
#include "core/meta/content/shortage.h"
#include "core/meta/copies/unfinished.h"
#include "core/meta/failover/writable.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/numbers.h"
#include "core/meta/persist/seal.h"
#include "core/meta/persist/space.h"
#include "core/meta/server/reply.h"
#include "core/meta/sessions/recall.h"
#include "core/meta/state/namespace.h"
#include "core/meta/tree/file_id.h"
#include "core/meta/tree/item.h"
#include "core/meta/tree/object.h"
#include "core/meta/copies/labels.h"
#include "core/meta/content/lost.h"
#include "core/meta/sessions/write_lease.h"

#include <string.h>

/* The size of blocks when neither the size of the file is known nor the client wishes for one. */
#define BLOCK_BYTES_UNKNOWN 4000000

static uint32_t least(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

/* How many of the first blocks are placed, a page at most. */
static uint32_t first_placed(const struct dfs_meta *meta, const struct meta_upload *upload)
{
    const uint32_t page = least(meta_page_of(meta), least(upload->blocks, upload->placed_count));
    uint32_t count = 0;

    while (count < page && upload->placed[count].generation != 0)
        count++;
    return count;
}

/* Not held for the journal: an upload is in memory only, and a plan says nothing about journaled state.
 * That of a spare needs no check of the term either: no other leader knows its file ID, and its commit is fenced. */
static void plan_send(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct meta_upload *upload,
                      bool is_spare)
{
    const struct dfs_m_put_placed placed = meta_upload_grants(meta, upload, 0, first_placed(meta, upload));
    struct dfs_m_put_plan plan = {
        .is_extended = upload->secret != 0,
        .file = upload->file,
        .epoch = meta->epoch,
        .lease_ns = meta->config.upload_lease_ns,
        .block_size_bytes = upload->block_size_bytes,
        .blocks = upload->blocks,
        .ack = upload->ack,
        .durability = upload->durability,
        .copies_wanted = upload->copies_wanted,
        .grants = placed.grants,
        .grants_count = placed.grants_count,
        .secret = upload->secret,
        .tag_keys = placed.tag_keys,
        .tag_keys_count = placed.tag_keys_count,
    };
    struct dfs_key key;

    if (upload->secret != 0) {
        meta_seal_file_key(meta, upload->secret, &upload->file, &key);
        memcpy(plan.key, key.bytes, sizeof plan.key);
    }
    (is_spare ? meta_send_unconfirmed : meta_send)(meta, peer, request, DFS_MSG_PUT_PLAN, &plan);
    dfs_wipe(&key, sizeof key);
    dfs_wipe(plan.key, sizeof plan.key);
}

/* Of a composed file it is known at the commit. */
static uint64_t size_said(const struct dfs_m_put_open *body)
{
    return body->composed != 0 ? DFS_SIZE_UNKNOWN : body->size_bytes;
}

/* Only the account that began a sealed upload gets its key, and only with the same operation id. */
static bool may_have_key(const struct dfs_meta *meta, const struct meta_peer *peer, const struct dfs_m_put_open *body,
                         uint32_t secret, const struct dfs_id *file)
{
    const struct meta_seal_uploader uploader = {secret, peer->claims.subject, body->operation};

    return secret == 0 || meta_seal_id_is_bound(meta, &uploader, file);
}

static bool has_same_target(const struct meta_upload *upload, const struct dfs_m_put_open *body)
{
    if (upload->entry != 0 || body->at != 0)
        return upload->entry == body->at;
    return upload->path_bytes == body->path.count && memcmp(upload->path, body->path.at, body->path.count) == 0;
}

/* The same operation again: the plan was lost on the way. */
static void open_again(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, struct meta_upload *upload,
                       const struct dfs_m_put_open *body)
{
    if (memcmp(upload->bearer, peer->link.peer.fingerprint, sizeof upload->bearer) != 0 ||
        !has_same_target(upload, body) || upload->size_bytes != size_said(body) ||
        !may_have_key(meta, peer, body, upload->secret, &upload->file)) {
        meta_reply_status(meta, peer, request, DFS_BAD_REQUEST, "the client reused the operation ID of another upload");
        return;
    }
    meta_upload_heard(meta, upload, peer);
    plan_send(meta, peer, request, upload, false);
}

static bool knows_versions(const struct dfs_m_put_open *body)
{
    return body->knows_versions != 0 && body->is_object != 0 && body->discards == 0 && body->revives_count == 0;
}

static enum meta_versions versions_of(const struct dfs_m_put_open *body)
{
    if (knows_versions(body))
        return META_VERSIONS_EXEMPT;
    const bool is_in_place = body->at == 0 && body->is_object == 0 && body->separates_links == 0 &&
                             body->discards == 0 && body->revives_count == 0;

    return is_in_place ? META_VERSIONS_REPAIR : META_VERSIONS_UNAWARE;
}

/* Tested here to fail early; what counts is the test at the commit. */
static enum dfs_status precondition_now(const struct dfs_meta *meta, const struct dfs_m_put_open *body,
                                        const char **ret_words)
{
    const struct meta_version *current = meta_namespace_current(meta->ns, body->path.at, body->path.count);
    struct meta_folder *around;
    enum dfs_status status = body->in_folder != 0 ? meta_folder_around(meta, body->path, &around) : DFS_OK;

    if (status == DFS_OK)
        status = meta_required_check(meta, body->required, ret_words);
    if (status == DFS_OK)
        status = meta_consumed_check(meta, body->consumed, ret_words);
    if (status == DFS_OK && body->is_object != 0)
        status = meta_object_check_place(meta, body->path, DFS_KIND_FILE, ret_words);
    if (status == DFS_OK && versions_of(body) == META_VERSIONS_REPAIR)
        status = meta_lost_check_repair(meta, current, NULL, ret_words);
    if (status != DFS_OK)
        return status;
    if (body->in_folder != 0 && meta_find_obstacle(meta, body->path, DFS_KIND_FILE, body->replaces).folder != NULL)
        return DFS_IS_A_FOLDER;
    /* The commit of an open file may wait for a reservation to end. */
    if (body->precondition == DFS_IF_ABSENT && current != NULL &&
        (body->in_folder == 0 || !meta_version_is_reserved(current)))
        return DFS_EXISTS;
    if (body->precondition == DFS_IF_VERSION && (current == NULL || current->version != body->if_version))
        return DFS_PRECONDITION_FAILED;
    return DFS_OK;
}

static bool goes_on(const struct dfs_m_put_open *body)
{
    return !dfs_id_is_zero(&body->file);
}

static uint8_t ack_for(const struct dfs_meta *meta, const struct dfs_m_put_open *body)
{
    const uint8_t setting = (uint8_t)meta->config.ack;

    /* Clients compact with "all". A host may be down for days, and random writes would fill the other disks. */
    if (setting == DFS_ACK_AVAILABLE && meta_is_compaction(body))
        return setting;
    return body->ack == DFS_ACK_DEFAULT ? setting : body->ack;
}

/* The data secret of the upload; 0: it is not sealed. */
static uint32_t secret_for(const struct dfs_meta *meta, const struct dfs_m_put_open *body,
                           struct meta_protection protection)
{
    if (goes_on(body))
        return body->secret;
    return protection.is_sealed ? meta_seal_shared(meta) : 0;
}

/* OK or INTERNAL. */
static enum dfs_status file_id_choose(struct dfs_meta *meta, const struct meta_peer *peer,
                                      const struct dfs_m_put_open *body, uint32_t secret, struct dfs_id *ret_file,
                                      const char **ret_words)
{
    const struct meta_seal_uploader uploader = {secret, peer->claims.subject, body->operation};

    *ret_file = body->file;
    *ret_words = "cannot generate a unique file ID: the metadata server's random number generator repeats values; "
                 "check its host";
    return goes_on(body) || meta_upload_id_draw(meta, &uploader, ret_file) ? DFS_OK : DFS_INTERNAL;
}

static uint32_t clamp(uint32_t value, uint32_t low, uint32_t high)
{
    if (value < low)
        return low;
    return value > high ? high : value;
}

/* blocks and block_size_bytes of the upload. What a client wishes for is kept within the cluster's bounds: blocks of a few bytes would cost
 * metadata more than the file is worth. */
static void cut(const struct dfs_meta *meta, struct meta_upload *upload, uint32_t wanted_bytes)
{
    const struct dfs_meta_config *config = &meta->config;
    const uint32_t longest = meta_upload_plain_bytes(upload, config->block_max_bytes);
    const uint32_t shortest = least(config->block_min_bytes, longest);
    const uint64_t size = upload->is_spare ? dfs_min(upload->size_bytes, shortest) : upload->size_bytes;

    upload->size_bytes = size;
    if (wanted_bytes != 0)
        wanted_bytes = clamp(wanted_bytes, shortest, longest);
    if (size == DFS_SIZE_UNKNOWN) {
        upload->block_size_bytes = clamp(wanted_bytes != 0 ? wanted_bytes : BLOCK_BYTES_UNKNOWN, shortest, longest);
        return;
    }
    /* Spreading a file over several servers must not make its blocks too small for erasure coding. */
    const uint32_t spread_bytes = clamp(config->bounds.coded_bytes, shortest, longest);

    upload->blocks = dfs_blocks_count(size, spread_bytes, longest, config->blocks_spread, wanted_bytes);
    if (upload->blocks > 0)
        upload->block_size_bytes = (uint32_t)((size + upload->blocks - 1) / upload->blocks);
}

static uint8_t durability_for(const struct dfs_meta *meta, const struct dfs_m_put_open *body)
{
    return body->durability == DFS_DURABILITY_DEFAULT ? (uint8_t)meta->config.durability : body->durability;
}

static struct dfs_text copy_to(char *to, struct dfs_text text)
{
    if (text.count > 0)
        memcpy(to, text.at, text.count);
    return (struct dfs_text){to, text.count};
}

/* What the upload will store, and where. */
static void set_target(struct dfs_meta *meta, struct meta_upload *upload, const struct dfs_m_put_open *body)
{
    upload->is_spare = body->spare == DFS_SPARE_ASK;
    dfs_free(upload->path);
    upload->path = dfs_alloc((size_t)body->path.count + body->required.count + body->consumed.count);
    upload->path_bytes = copy_to(upload->path, body->path).count;
    upload->required = copy_to(upload->path + upload->path_bytes, body->required);
    upload->consumed = copy_to(upload->path + upload->path_bytes + body->required.count, body->consumed);
    upload->is_object = body->is_object != 0;
    upload->knows_versions = knows_versions(body);
    upload->may_repair = versions_of(body) == META_VERSIONS_REPAIR;
    upload->discards = body->discards != 0;
    upload->is_exact = body->is_exact != 0;
    upload->requires_sealed = body->requires_sealed != 0;
    upload->replaces = body->replaces;
    upload->revives = body->revives_count > 0 ? *body->revives : (struct dfs_w_past){0};
    upload->entry = upload->is_spare ? 0 : body->at;
    upload->session = body->session;
    if (body->in_folder != 0 && body->at == 0) {
        struct meta_folder *around;

        DFS_ASSERT(meta_folder_around(meta, body->path, &around) == DFS_OK);
        upload->folder = around->number;
    }
    upload->size_bytes = size_said(body);
    upload->composed = body->composed != 0;
    upload->is_patch = body->is_patch != 0;
    upload->is_compaction = meta_is_compaction(body);
    upload->has_old_base = meta_rewrites_old_version(meta, body);
    upload->precondition = body->precondition;
    upload->if_version = body->if_version;
    cut(meta, upload, body->block_size_bytes);
    if (upload->entry != 0)
        meta_turn_note_upload(meta, upload);
}

static struct meta_upload *upload_new(struct dfs_meta *meta, const struct meta_peer *peer,
                                      const struct dfs_m_put_open *body, const struct dfs_id *file,
                                      struct meta_protection protection)
{
    struct meta_upload *upload = dfs_alloc_zero(sizeof *upload);

    upload->file = *file;
    upload->operation = body->operation;
    memcpy(upload->bearer, peer->link.peer.fingerprint, sizeof upload->bearer);
    upload->ack = ack_for(meta, body);
    upload->durability = durability_for(meta, body);
    upload->copies_wanted = protection.copies;
    upload->is_fast = meta_path_is_fast(meta, body->path);
    upload->file_copies = protection.copies_wanted;
    upload->is_new_inode = body->at == 0 && (body->separates_links == DFS_SEPARATES_ALL || body->is_object != 0);
    upload->separates_links = body->at == 0 && (body->separates_links != 0 || body->is_object != 0);
    upload->fills_reservation = body->fills_reservation != 0;
    upload->resumed = !dfs_id_is_zero(&body->file);
    upload->placed_before = upload->resumed ? body->placed : 0;
    /* Blocks of a resumed upload may be days old. What their receipts say is compared with what data servers have. */
    upload->key_oldest = upload->resumed ? 1 : meta_nodes_key_oldest(meta);
    upload->secret = secret_for(meta, body, protection);
    set_target(meta, upload, body);
    meta_uploads_add(meta->uploads, upload, meta->fair, meta->config.upload_lease_ns);
    meta_upload_heard(meta, upload, peer);
    return upload;
}

static enum dfs_status place_first(struct dfs_meta *meta, struct meta_upload *upload)
{
    const uint32_t page = meta_page_of(meta);

    for (uint32_t i = upload->placed_before; i < upload->blocks && i < page; i++) {
        const enum dfs_status status = meta_upload_place(meta, upload, i, 1, &meta_excluded_none);

        if (status != DFS_OK)
            return status;
    }
    return DFS_OK;
}

/* The uploads that fill the table may all be waiting for a write lease, whose holder must first store its changes. */
static bool has_room(const struct dfs_meta *meta, const struct dfs_m_put_open *body)
{
    const uint32_t most = meta->config.bounds.uploads;
    uint64_t after = 0;

    if (body->spare == DFS_SPARE_ASK)
        return !meta_uploads_is_full(meta->uploads, most / 2);
    return !meta_uploads_is_full(meta->uploads, most) ||
           (body->session != 0 && !meta_uploads_is_full(meta->uploads, most + most / 8 + 1) &&
            meta_write_lease_next(meta, body->session, &after) != NULL);
}

/* Why this cannot be begun, or OK. */
static enum dfs_status refusal(const struct dfs_meta *meta, const struct dfs_m_put_open *body, const char **ret_words)
{
    const uint8_t ack = ack_for(meta, body);
    const uint64_t size_max = (uint64_t)DFS_BLOCKS_PER_FILE_MAX * meta->config.block_max_bytes;

    *ret_words = NULL;
    if (body->size_bytes != DFS_SIZE_UNKNOWN && body->size_bytes > size_max) {
        *ret_words = "the file is too large: the limit is 1,048,576 blocks";
        return DFS_TOO_LARGE;
    }
    *ret_words = meta_no_changes_now(meta); /* its commit would have to wait */
    if (*ret_words != NULL)
        return DFS_UNAVAILABLE;
    if (body->spare != DFS_SPARE_USE && !has_room(meta, body)) {
        *ret_words = "too many uploads are in progress; try again";
        return DFS_UNAVAILABLE;
    }
    if (body->size_bytes != 0 && meta_nodes_placeable(meta) < meta_ack_least(ack, meta->config.replication))
        return meta_nodes_have_reported(meta) ? DFS_NOT_ENOUGH_NODES : DFS_UNAVAILABLE;
    return body->at != 0 ? DFS_OK : precondition_now(meta, body, ret_words);
}

/* Only time can help, and the client may ask again. */
static bool may_pass(enum dfs_status status)
{
    return status == DFS_UNAVAILABLE || status == DFS_NOT_ENOUGH_NODES || status == DFS_NO_SPACE;
}

/* The same for an upload that is to go on. Whether it can is tested first: it may be stored already, and the client has not heard of that. Then the file
 * itself is at the path. A refusal is final: the same request, sent before over a connection that stalled, may still come, and a commit behind it. */
static enum dfs_status refusal_to_go_on(struct dfs_meta *meta, const struct meta_peer *peer,
                                        const struct dfs_m_put_open *body, const char **ret_words)
{
    enum dfs_status status;

    if (body->secret != 0 && !meta_seal_has(meta, body->secret)) {
        *ret_words = "the metadata server no longer has the secret that encrypts this upload; repeat the upload";
        return DFS_UPLOAD_LOST;
    }
    if (!may_have_key(meta, peer, body, body->secret, &body->file)) {
        *ret_words =
            "cannot resume this encrypted upload: another account started it, or the metadata server has since been "
            "upgraded; repeat the upload";
        return DFS_UPLOAD_LOST;
    }
    if (!meta_unfinished_may_go_on(meta, &body->file)) {
        *ret_words = "cannot resume this upload: it has ended, or its blocks were deleted; repeat the upload";
        return DFS_UPLOAD_LOST;
    }
    status = refusal(meta, body, ret_words);
    if (status != DFS_OK && !may_pass(status))
        meta_outcome_refused(meta, &body->file, status);
    return status;
}

/* The settings may have changed, or a server may have returned, since the spare was placed. */
static bool spare_suits(const struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_upload *spare,
                        const struct dfs_m_put_open *body)
{
    const struct meta_protection protection = meta_protection_for(meta, peer, body, spare->ack);

    return memcmp(spare->bearer, peer->link.peer.fingerprint, sizeof spare->bearer) == 0 &&
           spare->session == body->session && size_said(body) <= spare->size_bytes &&
           spare->ack == ack_for(meta, body) && spare->durability == durability_for(meta, body) &&
           spare->copies_wanted == protection.copies_wanted &&
           (spare->ack != DFS_ACK_AVAILABLE ||
            spare->placed[0].copies_count >= meta_ack_needed(meta, spare->ack, spare->copies_wanted, NULL)) &&
           spare->secret == secret_for(meta, body, protection) &&
           may_have_key(meta, peer, body, spare->secret, &spare->file);
}

/* Its block may be stored already. It passes the same checks as a new upload. */
static void use_spare(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, struct meta_upload *spare,
                      const struct dfs_m_put_open *body)
{
    const char *words;

    if (spare == NULL || !spare_suits(meta, peer, spare, body)) {
        meta_reply_status(meta, peer, request, DFS_UPLOAD_LOST, NULL);
        return;
    }
    enum dfs_status status = refusal(meta, body, &words);

    if (status == DFS_OK) {
        set_target(meta, spare, body);
        DFS_ASSERT(spare->blocks == (body->size_bytes > 0));
        status = meta_quota_open(meta, peer, spare, &words);
    }
    if (status != DFS_OK) {
        if (body->size_bytes == 0) /* its commit has been sent already */
            meta_outcome_refused(meta, &spare->file, DFS_UPLOAD_LOST);
        meta_upload_end(meta, spare, false);
        meta_reply_status(meta, peer, request, status, words);
        return;
    }
    dfs_list_remove(&spare->all); /* its commit must overtake all uploads that were opened until now */
    dfs_list_push(&meta->uploads->all, &spare->all);
    meta_upload_heard(meta, spare, peer);
    plan_send(meta, peer, request, spare, true);
}

struct meta_intent meta_intent_put_open(struct dfs_m_put_open *body)
{
    return (struct meta_intent){.session = &body->session,
                                .appends = META_APPENDS_IF_ABLE,
                                .target = {.path = &body->path,
                                           .at = &body->at,
                                           .modes = "w",
                                           .reach = META_REACH_INODE,
                                           .kind = DFS_KIND_FILE,
                                           .adds_name = true,
                                           .may_hide_index = (body->replaces & DFS_REPLACES_BESIDE) != 0,
                                           .may_be_file = true},
                                .to = {.path = body->consumed.count > 0 ? &body->consumed : NULL, .modes = "w"},
                                .versions = versions_of(body),
                                .required = body->required};
}

/* Why the fields for objects do not fit the others, or NULL. */
static const char *object_fault(const struct dfs_m_put_open *body)
{
    if (body->is_object == 0 && body->discards == 0 && body->required.count == 0 && body->consumed.count == 0)
        return NULL;
    if (body->at != 0 || body->in_folder != 0 || body->fills_reservation != 0)
        return "an upload of an object needs a whole path, and cannot be an edit or fill a reservation";
    if (body->consumed.count > 0 && (body->composed != 0 || dfs_text_equal(body->consumed, body->path)))
        return "an upload cannot consume its own path, and a composed one cannot consume any";
    return NULL;
}

struct meta_result meta_on_put_open(struct dfs_meta *meta, struct meta_request *request,
                                    const struct dfs_m_put_open *body)
{
    struct meta_upload *upload = meta_uploads_find_operation(meta->uploads, &body->operation);
    const char *words = object_fault(body);
    enum dfs_status status;
    struct dfs_id file;

    if (words != NULL)
        return meta_status(DFS_BAD_REQUEST, words);
    if (body->spare != DFS_SPARE_NONE && (body->at == 0 || goes_on(body)))
        return meta_status(DFS_BAD_REQUEST, "a spare upload must be a new edit of a file");
    if (body->spare == DFS_SPARE_ASK && body->size_bytes == 0)
        return meta_status(DFS_BAD_REQUEST, "a spare upload must have a size");
    if (body->spare == DFS_SPARE_USE && (upload == NULL || upload->is_spare)) {
        use_spare(meta, request->peer, request->id, upload, body);
        return META_ANSWERED;
    }
    if (upload != NULL) {
        open_again(meta, request->peer, request->id, upload, body);
        return META_ANSWERED;
    }
    if (body->precondition == DFS_IF_ABSENT && meta_no_changes_now(meta) == NULL)
        (void)meta_reservations_reclaim(meta, body->path, body->session);
    status = goes_on(body) ? refusal_to_go_on(meta, request->peer, body, &words) : refusal(meta, body, &words);
    if (status != DFS_OK)
        return meta_status(status, words);
    const struct meta_protection protection = meta_protection_for(meta, request->peer, body, ack_for(meta, body));

    status = file_id_choose(meta, request->peer, body, secret_for(meta, body, protection), &file, &words);
    if (status != DFS_OK)
        return meta_status(status, words);
    upload = upload_new(meta, request->peer, body, &file, protection);
    words = NULL;
    if (upload->blocks > DFS_BLOCKS_PER_FILE_MAX) {
        status = DFS_TOO_LARGE;
        words = "the file is too large for this block size: the limit is 1,048,576 blocks";
    } else if (!upload->is_spare) {
        status = meta_quota_open(meta, request->peer, upload, &words);
    }
    if (status == DFS_OK) {
        status = place_first(meta, upload);
        words = meta_shortage_words(meta, status);
    }
    if (status != DFS_OK) {
        meta_uploads_end(meta->uploads, upload); /* no client has learned of any block */
        return meta_status(status, words);
    }
    plan_send(meta, request->peer, request->id, upload, upload->is_spare);
    if (upload->durability == DFS_DURABILITY_ASYNC)
        meta_numbers_reserve(meta); /* after the answer, which need not wait for that */
    return META_ANSWERED;
}
