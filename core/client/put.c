/* The machine of one upload. */
#include "core/client/put.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/client/put_block.h"
#include "core/env/marks.h"
#include "core/env/trace.h"
#include "core/wire/grant.h"

#include <string.h>

static const char *const phase_names[] = {
#define X(name) #name,
    CLIENT_PUT_PHASES(X)
#undef X
};

#define TO(phase) (1u << CLIENT_PUT_##phase)
static const uint32_t phase_edges[CLIENT_PUT_PHASE_COUNT] = {
    [CLIENT_PUT_OPENING] = TO(WRITING) | TO(FAILED),
    [CLIENT_PUT_WRITING] = TO(COMMITTING) | TO(OPENING) | TO(FAILED),
    [CLIENT_PUT_COMMITTING] = TO(DONE) | TO(WRITING) | TO(OPENING) | TO(FAILED),
}; /* DONE and FAILED lead nowhere */
static const struct dfs_path paths[] = {
    {CLIENT_PUT_OPENING, "put_plan", TO(WRITING)},
    {CLIENT_PUT_WRITING, "put_plan", TO(COMMITTING)},
    {CLIENT_PUT_WRITING, "put_placed status", TO(WRITING)},
    {CLIENT_PUT_WRITING, "block_written source", TO(COMMITTING)},
    {CLIENT_PUT_COMMITTING, "put_done", TO(DONE) | TO(WRITING) | TO(COMMITTING)},
    {CLIENT_PUT_COMMITTING, "status", TO(COMMITTING)},
    {CLIENT_PUT_OPENING, "status", TO(OPENING)},
    {CLIENT_PUT_WRITING, "UPLOAD_LOST LEASE_EXPIRED", TO(OPENING)},
    {CLIENT_PUT_COMMITTING, "UPLOAD_LOST LEASE_EXPIRED", TO(OPENING)},
    {CLIENT_PUT_WRITING, "UPLOAD_LOST", TO(WRITING)},
    {CLIENT_PUT_COMMITTING, "UPLOAD_LOST", TO(COMMITTING)},
    /* A PUT fails with one of these statuses, from metadata, a data server or the client itself. */
    {CLIENT_PUT_OPENING,
     "NOT_ENOUGH_NODES NO_SPACE DENIED TOO_LARGE BAD_REQUEST PRECONDITION_FAILED EXISTS "
     "TOKEN_MISSING TOKEN_INVALID TOKEN_EXPIRED TOKEN_NOT_YOURS TOKEN_WRONG_ISSUER UNREACHABLE "
     "TIMEOUT UNAVAILABLE ABORTED REFUSED QUOTA_EXCEEDED",
     TO(FAILED)},
    {CLIENT_PUT_WRITING,
     "NOT_ENOUGH_NODES NO_SPACE IO BLOCK_CORRUPT RECEIPT_INVALID LEASE_EXPIRED UPLOAD_LOST BAD_REQUEST "
     "DENIED TOKEN_EXPIRED UNREACHABLE TIMEOUT UNAVAILABLE ABORTED QUOTA_EXCEEDED",
     TO(FAILED)},
    {CLIENT_PUT_COMMITTING,
     "LEASE_EXPIRED UPLOAD_LOST BLOCK_LOST EXISTS PRECONDITION_FAILED DENIED BAD_REQUEST "
     "RECEIPT_INVALID TOKEN_EXPIRED UNREACHABLE TIMEOUT UNAVAILABLE ABORTED QUOTA_EXCEEDED",
     TO(FAILED)},
};
#undef TO

const struct dfs_gate dfs_client_put_gate = {
    "put", phase_names, phase_edges, CLIENT_PUT_PHASE_COUNT, "a client's upload (PUT)", DFS_GATE_PATHS(paths)};

/* How long a PUT waits for room, and for servers that may take its blocks. A data server tells metadata within a few seconds that its disk has room
 * again; a server that joins may have to wait for its turn. */
#define ROOM_WAIT_NS (10 * DFS_SECONDS)
#define SERVERS_WAIT_NS (20 * DFS_SECONDS)

#define BLOCKS_UNKNOWN UINT32_MAX

void dfs_client_put_enter(struct client_put *put, enum client_put_phase next, const char *why)
{
    DFS_GATE(&put->client->env, &dfs_client_put_gate, put->phase, next, why);
}

static struct client_put *put_of(struct client_command *command)
{
    return dfs_container_of(command, struct client_put, base);
}

/* The end ------------------------------------------------------------------------------------------------------------------ */

static void put_free(struct client_put *put)
{
    DFS_ASSERT(dfs_list_empty(&put->running) && put->waiting == 0 && put->filling == NULL);
    dfs_client_pages_free(&put->pages);
    dfs_client_parts_free(put->parts);
    dfs_client_extras_close(&put->extras);
    dfs_free(put->path);
    dfs_free(put->lost);
    dfs_free(put->patches);
    dfs_free(put->sources);
    dfs_free(put->stored);
    dfs_free(put->receipts);
    dfs_wipe(&put->seal_key, sizeof put->seal_key);
    dfs_free(put);
}

/* Stops all requests and blocks. */
static void put_stop(struct client_put *put)
{
    struct dfs_list *at;

    dfs_client_request_stop(&put->open);
    dfs_client_request_stop(&put->resume);
    dfs_client_request_stop(&put->place);
    dfs_client_request_stop(&put->commit);
    dfs_client_request_stop(&put->keepalive);
    dfs_client_timer_stop(&put->keepalive_timer);
    while ((at = dfs_list_first(&put->running)) != NULL)
        dfs_client_put_block_drop(dfs_container_of(at, struct client_put_block, link));
}

static void put_drop(struct client_command *command)
{
    struct client_put *put = put_of(command);

    put_stop(put);
    dfs_client_command_forget(command);
    put_free(put);
}

/* Whether the first commit may have stored the file, though this status came. A refused token says nothing about a commit
 * that was sent before with a good one. */
static bool maybe_committed(const struct client_put *put, enum dfs_status status)
{
    return put->phase == CLIENT_PUT_COMMITTING &&
           (status == DFS_ABORTED ||
            (put->commits_sent > 1 && status >= DFS_TOKEN_MISSING && status <= DFS_TOKEN_REVOKED));
}

void dfs_client_put_fail(struct client_put *put, enum dfs_status status, const char *words)
{
    const struct dfs_m_put_abort abort = {.file = put->file, .epoch = put->epoch};
    const bool opened = put->phase != CLIENT_PUT_OPENING;
    char said[CLIENT_WORDS_BYTES];
    const struct dfs_client_result result = {.status = status,
                                             .words = said,
                                             .head_bytes = dfs_client_join(said, "put", put->path, words),
                                             .bytes = put->size_bytes == DFS_SIZE_UNKNOWN ? 0 : put->size_bytes,
                                             .may_be_committed = (put->commits_sent > 0 && !put->is_refused) ||
                                                                 (put->was_unanswered && status == DFS_SESSION_ENDED)};

    if (maybe_committed(put, status))
        dfs_client_append(said, " (the file may have been stored anyway)", CLIENT_WORDS_BYTES);
    if (status == DFS_NO_SPACE)
        put->client->full_at = put->client->clock.now;
    put_stop(put);
    dfs_client_put_enter(put, CLIENT_PUT_FAILED, dfs_status_name(status));
    if (opened)
        dfs_client_session_notify(&put->client->session, DFS_MSG_PUT_ABORT, &abort);
    dfs_client_command_end(&put->base, &result);
    put_free(put);
}

static void put_fail_command(struct client_command *command, enum dfs_status status, const char *words)
{
    dfs_client_put_fail(put_of(command), status, words);
}

/* Metadata refuses --------------------------------------------------------------------------------------------------------- */

dfs_time_ns dfs_client_full_at(const struct dfs_client *client)
{
    return client->clock.now - client->full_at <= DFS_CLIENT_FULL_NS ? client->full_at : 0;
}

/* A mount that has waited in vain does not delay each further close. An upload that cannot be repeated still waits. */
static dfs_duration_ns room_wait_ns(const struct client_put *put)
{
    const bool is_repeatable_edit = put->client->config.is_long_lived && put->entry != 0 && put->can_begin_again;

    return is_repeatable_edit && dfs_client_full_at(put->client) != 0 ? 0 : ROOM_WAIT_NS;
}

bool dfs_client_put_may_wait(struct client_put *put, const struct client_status *answer, dfs_duration_ns *ret_wait_ns)
{
    struct dfs_client *client = put->client;
    const dfs_duration_ns timeout_ns = answer->status == DFS_NO_SPACE ? room_wait_ns(put) : SERVERS_WAIT_NS;

    if (answer->status != DFS_NO_SPACE && answer->status != DFS_NOT_ENOUGH_NODES)
        return false;
    if (put->lacks_since == DFS_NEVER) {
        put->lacks_since = client->clock.now;
        put->lack_tries = 0;
    }
    /* A mount would lose the writes, so it waits for servers as in any other outage. A compaction loses nothing, and
     * keeps an old version from expiring while it waits. */
    const bool outlasts_outage =
        answer->status == DFS_NOT_ENOUGH_NODES && client->config.is_long_lived && put->edit.kind != DFS_EDIT_COMPACT;

    if (client->clock.now - put->lacks_since >= timeout_ns && !outlasts_outage)
        return false;
    dfs_client_command_error(&put->base, answer->status, answer->words);
    *ret_wait_ns = dfs_client_back_off(&client->env, put->lack_tries++);
    return true;
}

/* Metadata does not know the upload: it was restarted (UPLOAD_LOST), or did not hear of the upload for a lease (LEASE_EXPIRED). If it had committed
 * the upload before, that is no loss: it answers the repeated commit with PUT_DONE, after a restart too. */
static bool is_loss(enum dfs_status status)
{
    return status == DFS_UPLOAD_LOST || status == DFS_LEASE_EXPIRED;
}

/* An upload that lives longer than give_up_after ends a row of losses. A row may last for give_up_after. So a long upload survives a restart of metadata
 * now and then, but a metadata that is restarted for ever fails it. */
static bool may_begin_again(struct client_put *put)
{
    const struct dfs_client *client = put->client;
    const dfs_duration_ns timeout_ns = client->config.give_up_after_ns;

    if (put->losses_since == DFS_NEVER || client->clock.now - put->begun_at > timeout_ns) {
        put->losses_since = client->clock.now;
        put->losses = 0;
    }
    return client->clock.now - put->losses_since <= timeout_ns || dfs_client_commands_are_hard(&client->commands);
}

/* A new operation id for each upload, so that a late plan of the one before is not taken for a plan of this one. */
static void begin(struct client_put *put)
{
    struct dfs_client *client = put->client;

    put->begun_at = client->clock.now;
    put->size_bytes = put->size_wanted;
    put->blocks = BLOCKS_UNKNOWN;
    put->lacks_since = DFS_NEVER;
    client->env.rng->random(client->env.ctx, DFS_RNG_ID, put->operation.bytes, sizeof put->operation.bytes);
    dfs_id_make_random(&put->operation);
}

/* Forgets all blocks of the upload before. Metadata removes them, because they belong to no file. */
static void begin_again(struct client_put *put, const struct client_status *answer)
{
    put_stop(put);
    dfs_client_pages_free(&put->pages);
    dfs_client_put_enter(put, CLIENT_PUT_OPENING, dfs_status_name(answer->status));
    dfs_client_command_error(&put->base, answer->status, answer->words);
    put->base.done_bytes = 0;
    put->base.total_bytes = put->size_wanted;
    put->placed = 0;
    put->started = 0;
    put->all_stored = 0;
    put->lost_count = 0;
    put->receipts_count = 0;
    put->committed = 0;
    put->was_unanswered = put->was_unanswered || put->commits_sent > 1;
    put->commits_sent = 0;
    put->commit_tries = 0;
    put->commit_waits = 0;
    if (put->stored_room > 0)
        memset(put->stored, 0, put->stored_room * sizeof *put->stored);
    begin(put);
    if (put->losses++ == 0)
        dfs_client_request_start(&put->open);
    else
        dfs_client_request_start_after(&put->open, dfs_client_back_off(&put->client->env, put->losses));
}

/* Going on after metadata has forgotten the upload ---------------------------------------------------------------------------- */

static struct dfs_m_put_open open_message(struct client_put *put, const struct dfs_id *file);

static void resume_send(struct client_request *request)
{
    struct client_put *put = dfs_container_of(request, struct client_put, resume);
    const struct dfs_m_put_open m = open_message(put, &put->file);

    dfs_client_request_send(request, DFS_MSG_PUT_OPEN, &m);
}

/* A resumed upload keeps its `ack`, but gets the replication that is in effect then. */
static void take_replication(struct client_put *put, const struct dfs_m_put_plan *m)
{
    put->ack = (enum dfs_ack)m->ack;
    put->copies_wanted = m->copies_wanted;
    put->receipts_needed = m->ack == DFS_ACK_ALL ? m->copies_wanted : m->copies_wanted / 2u + 1;
}

/* Each further attempt follows a commit that found no outcome. By this one, such a commit was sent after the first. */
#define REFUSALS_OF_A_LOST_UPLOAD 3

/* Also the answer to a keepalive: metadata has heard of the upload. */
static void resume_answered(struct client_request *request, const struct dfs_incoming *in)
{
    struct client_put *put = dfs_container_of(request, struct client_put, resume);
    const struct dfs_m_put_plan *m = in->body;
    struct client_status answer;
    char words[CLIENT_WORDS_BYTES];
    dfs_duration_ns wait_ns = 0;

    if (dfs_client_is_status(in, &answer) && answer.status != DFS_OK) {
        if (dfs_client_put_may_wait(put, &answer, &wait_ns)) {
            dfs_client_request_start_after(request, wait_ns);
            return;
        }
        /* A commit whose answer was lost may have stored the file. Then there is no upload, and the next commit is told so. */
        if (answer.status == DFS_UPLOAD_LOST && put->phase == CLIENT_PUT_COMMITTING && put->commits_sent > 0 &&
            ++put->resumes_refused < REFUSALS_OF_A_LOST_UPLOAD) {
            DFS_MARK(&put->client->env, CLIENT_STREAM_MAY_BE_STORED);
            return;
        }
        /* The server tests conditions only after it has found that the upload was not committed. */
        put->is_refused = put->entry == 0 && (answer.status == DFS_EXISTS || answer.status == DFS_NOT_FOUND ||
                                              answer.status == DFS_PRECONDITION_FAILED);
        dfs_client_say(words, "%.200s; the source cannot be reread, so repeat the upload", answer.words);
        dfs_client_put_fail(put, answer.status, words);
        return;
    }
    if (in->number != DFS_MSG_PUT_PLAN || !dfs_id_equal(&m->file, &put->file) ||
        m->block_size_bytes != put->block_size || (m->blocks != 0 && m->blocks != put->blocks)) {
        dfs_client_put_fail(
            put, DFS_UPLOAD_LOST,
            "the block size changed during the upload, and the source cannot be reread; repeat the upload");
        return;
    }
    DFS_MARK(&put->client->env, CLIENT_STREAM_RESUMED);
    put->resumes_refused = 0;
    put->epoch = m->epoch;
    put->lease_ns = m->lease_ns;
    take_replication(put, m);
    put->losses_since = DFS_NEVER; /* nothing was lost: the next restart of metadata begins a new row */
    put->lacks_since = DFS_NEVER;
    dfs_client_command_progress(&put->base);
    dfs_client_put_lease_renewed(put);
    if (put->phase == CLIENT_PUT_COMMITTING)
        dfs_client_request_start(&put->commit); /* harmless when it is running */
}

/*
 * The source can be read only once, and metadata was started again, or another server has taken over. The data servers still have the blocks, and the client
 * their receipts. So metadata is asked to go on under the same file id. Meanwhile blocks are sent as before. Grants of the time before are refused by and by,
 * and each such block is placed again.
 */
static bool resume(struct client_put *put, struct client_request *request, const struct client_status *answer)
{
    DFS_ASSERT(request != &put->open && request != &put->resume);
    if (answer->status != DFS_UPLOAD_LOST || put->parts != NULL || !may_begin_again(put))
        return false;
    DFS_GATE_STAY(&put->client->env, &dfs_client_put_gate, put->phase, "UPLOAD_LOST");
    dfs_client_command_error(&put->base, answer->status, answer->words);
    put->resumed = true;
    put->committed = 0; /* metadata gets all receipts again */
    if (!dfs_client_request_is_running(&put->resume)) {
        put->losses++;
        dfs_client_request_start(&put->resume);
    }
    /* It is answered the same way until the upload goes on. */
    if (request != &put->keepalive)
        dfs_client_request_start_after(request, dfs_client_back_off(&put->client->env, put->losses));
    /* These name placements of the earlier leader, and must not reach the resumed upload. */
    dfs_list_each(at, &put->running)
        dfs_client_request_stop(&dfs_container_of(at, struct client_put_block, link)->recheck);
    return true;
}

/* Metadata refuses a request --------------------------------------------------------------------------------------------------- */

void dfs_client_put_refused(struct client_put *put, struct client_request *request, const struct client_status *answer)
{
    char words[CLIENT_WORDS_BYTES];
    dfs_duration_ns wait_ns = 0;

    if (dfs_client_put_may_wait(put, answer, &wait_ns)) {
        DFS_GATE_STAY(&put->client->env, &dfs_client_put_gate, put->phase, "status");
        dfs_client_request_start_after(request, wait_ns);
    } else if (!is_loss(answer->status) || put->phase == CLIENT_PUT_OPENING) {
        put->is_refused = put->commits_sent <= 1 || !dfs_client_is_about_token(answer->status);
        dfs_client_put_fail(put, answer->status, answer->words);
    } else if (!put->can_begin_again && resume(put, request, answer)) {
        return;
    } else if (!put->can_begin_again) {
        dfs_client_say(words, "%.200s; the source cannot be reread, so repeat the upload", answer->words);
        dfs_client_put_fail(put, answer->status, words);
    } else if (answer->status == DFS_LEASE_EXPIRED && put->commits_sent > 1) {
        /* A whole lease has passed since the first commit. Metadata may have taken that one, and forgotten it after many other changes. */
        dfs_client_say(words,
                       "%.200s; the file may have been stored anyway: check with dfs stat before you repeat the upload",
                       answer->words);
        dfs_client_put_fail(put, answer->status, words);
    } else if (!may_begin_again(put)) {
        dfs_client_say(words,
                       "%.200s (gave up: the upload had to be restarted too often; check the metadata server's log)",
                       answer->words);
        dfs_client_put_fail(put, answer->status, words);
    } else {
        begin_again(put, answer);
    }
}

bool dfs_client_put_if_lost(struct client_put *put, struct client_request *request, const struct dfs_incoming *in)
{
    struct client_status answer;

    if (!dfs_client_is_status(in, &answer) || !is_loss(answer.status))
        return false;
    dfs_client_put_refused(put, request, &answer);
    return true;
}

static void stored_words(char said[CLIENT_WORDS_BYTES], const char *path, uint8_t copies)
{
    char digits[4] = {0};

    for (unsigned rest = copies, at = copies > 99 ? 3 : copies > 9 ? 2 : 1; at > 0; rest /= 10)
        digits[--at] = (char)('0' + rest % 10);
    said[0] = '\0';
    dfs_client_append(said, "put ", SIZE_MAX);
    dfs_client_append(said, path, CLIENT_PATH_SAID_BYTES);
    dfs_client_append(said, ": stored, ", SIZE_MAX);
    dfs_client_append(said, digits, SIZE_MAX);
    dfs_client_append(said, " durable replicas of each block", SIZE_MAX);
}

void dfs_client_put_end(struct client_put *put, const struct dfs_m_put_done *m, const struct dfs_w_item *item)
{
    char said[CLIENT_WORDS_BYTES];
    const struct dfs_client_result result = {.status = DFS_OK,
                                             .words = said,
                                             .number = DFS_MSG_PUT_DONE,
                                             .message = m,
                                             .item = item,
                                             .bytes = put->size_bytes};

    stored_words(said, put->path, m->replicas_durable);
    put_stop(put);
    dfs_client_put_enter(put, CLIENT_PUT_DONE, "put_done");
    dfs_client_command_end(&put->base, &result);
    put_free(put);
}

/* The lease ---------------------------------------------------------------------------------------------------------------- */

void dfs_client_put_lease_renewed(struct client_put *put)
{
    if (put->lease_ns > 0)
        dfs_client_timer_set_after(&put->keepalive_timer, put->lease_ns / 2 + 1);
}

/* The next page of placements ---------------------------------------------------------------------------------------------- */

/* Asks for the next page of placements before blocks need it: as many blocks ahead as may be under way. */
static void place_ahead(struct client_put *put)
{
    const uint32_t ahead = put->placed - (put->started < put->placed ? put->started : put->placed);
    uint32_t count = put->client->config.bounds.place_unknown;

    if (put->phase != CLIENT_PUT_WRITING || dfs_client_request_is_running(&put->place))
        return;
    if (put->blocks == BLOCKS_UNKNOWN) {
        if (ahead > (put->grows ? put->client->config.parallel / 2 : 0) || put->placed >= DFS_BLOCKS_PER_FILE_MAX)
            return;
        if (count > DFS_BLOCKS_PER_FILE_MAX - put->placed)
            count = DFS_BLOCKS_PER_FILE_MAX - put->placed;
    } else {
        if (put->placed >= put->blocks || ahead > put->client->config.parallel)
            return;
        count = put->blocks - put->placed < DFS_PLACEMENT_PAGE_MAX ? put->blocks - put->placed : DFS_PLACEMENT_PAGE_MAX;
    }
    put->place_count = count;
    dfs_client_request_start(&put->place);
}

static void place_send(struct client_request *request)
{
    const struct client_put *put = dfs_container_of(request, struct client_put, place);
    const struct dfs_m_put_place m = {
        .file = put->file, .epoch = put->epoch, .first = put->placed, .count = put->place_count, .generation = 1};

    dfs_client_request_send(request, DFS_MSG_PUT_PLACE, &m);
}

bool dfs_client_put_grant_is_good(const struct client_put *put, const struct dfs_w_grant *grant, uint32_t index)
{
    return dfs_id_equal(&grant->block.file, &put->file) && grant->block.index == index && grant->replicas_count > 0 &&
           dfs_grant_is_for_write(grant);
}

/* Copies a page of first placements. false: they are not the next blocks of this file. */
static bool take_page(struct client_put *put, const struct dfs_m_put_placed *m)
{
    if (m->first != put->placed)
        return false;
    for (uint32_t i = 0; i < m->grants_count; i++)
        if (!dfs_client_put_grant_is_good(put, &m->grants[i], put->placed + i))
            return false;
    if (m->grants_count == 0)
        return true;
    struct client_page *page = dfs_client_page_of_grants(m);

    dfs_list_push(&put->pages, &page->link);
    put->placed += m->grants_count;
    dfs_list_each(at, &put->running)
        dfs_client_put_block_page_came(dfs_container_of(at, struct client_put_block, link));
    dfs_client_command_ready(&put->base);
    return true;
}

static void place_answered(struct client_request *request, const struct dfs_incoming *in)
{
    struct client_put *put = dfs_container_of(request, struct client_put, place);
    struct client_status answer;
    char words[CLIENT_WORDS_BYTES];

    if (dfs_client_is_status(in, &answer) && answer.status != DFS_OK) {
        dfs_client_put_refused(put, request, &answer);
        return;
    }
    struct dfs_m_put_placed placed;

    if (in->number != DFS_MSG_PUT_PLACED || !dfs_client_placements(in, &placed) || placed.grants_count == 0 ||
        !take_page(put, &placed)) {
        dfs_client_put_fail(
            put, DFS_BAD_REQUEST,
            dfs_client_say(
                words,
                "unexpected PUT_PLACE response from the metadata server; check that the dfs versions are compatible"));
        return;
    }
    DFS_GATE_STAY(&put->client->env, &dfs_client_put_gate, put->phase, "put_placed");
    put->lacks_since = DFS_NEVER;
    dfs_client_command_progress(&put->base);
    dfs_client_put_lease_renewed(put);
    place_ahead(put);
}

bool dfs_client_put_take_grant(struct client_put *put, struct client_put_block *block)
{
    struct client_page *page = NULL;
    const struct dfs_w_plan_block *entry = dfs_client_page_find(&put->pages, block->index, &page);

    if (entry == NULL)
        return false;
    DFS_ASSERT(page->taken < page->count); /* each block takes its first placement once */
    dfs_client_put_block_granted(
        block, &entry->grant,
        page->tag_keys != NULL ? page->tag_keys + (size_t)(block->index - page->first) * DFS_REPLICAS_MAX : NULL);
    if (++page->taken == page->count) {
        dfs_list_remove(&page->link);
        dfs_client_page_free(page);
    }
    return true;
}

/* Keepalive ------------------------------------------------------------------------------------------------------------------ */

/* Asks for a placement that metadata has made already. That changes nothing, but metadata hears of the upload. */
static void keepalive_send(struct client_request *request)
{
    struct client_put *put = dfs_container_of(request, struct client_put, keepalive);
    struct dfs_m_put_place m = {.file = put->file, .epoch = put->epoch, .first = 0, .count = 1, .generation = 1};

    if (put->started > 0 && put->placed > 0 && put->stored[0].generation > 0)
        m.generation = put->stored[0].generation;
    dfs_list_each(at, &put->running)
    {
        const struct client_put_block *block = dfs_container_of(at, struct client_put_block, link);

        if (block->has_grant) {
            m.first = block->index;
            m.generation = block->granted.grant.block.generation;
            break;
        }
    }
    dfs_client_request_send(request, DFS_MSG_PUT_PLACE, &m);
}

static void keepalive_answered(struct client_request *request, const struct dfs_incoming *in)
{
    struct client_put *put = dfs_container_of(request, struct client_put, keepalive);

    if (dfs_client_put_if_lost(put, request, in))
        return;
    DFS_GATE_STAY(&put->client->env, &dfs_client_put_gate, put->phase,
                  in->number == DFS_MSG_STATUS ? "status" : "put_placed");
    dfs_client_put_lease_renewed(put);
}

static void on_keepalive(struct client_timer *timer)
{
    struct client_put *put = dfs_container_of(timer, struct client_put, keepalive_timer);

    DFS_ASSERT(put->lease_ns > 0);
    dfs_client_timer_set_after(timer, put->lease_ns / 2 + 1);
    if (put->phase == CLIENT_PUT_WRITING && !dfs_client_request_is_running(&put->place) && put->placed > 0)
        dfs_client_request_start(put->resumed ? &put->resume : &put->keepalive);
}

static void source_grew(struct client_put *put);

/* The plan ------------------------------------------------------------------------------------------------------------------- */

static struct dfs_m_put_open open_message(struct client_put *put, const struct dfs_id *file)
{
    return (struct dfs_m_put_open){.is_extended = true,
                                   .operation = put->operation,
                                   .path = dfs_text_of(put->entry != 0 ? "" : put->path),
                                   .size_bytes = put->size_wanted,
                                   .ack = (uint8_t)put->ack,
                                   .durability = (uint8_t)put->durability,
                                   .precondition = (uint8_t)put->precondition,
                                   .if_version = put->if_version,
                                   .block_size_bytes =
                                       put->parts != NULL ? put->parts->longest_bytes : put->block_size_wanted,
                                   .in_folder = put->in_folder,
                                   .composed = put->parts != NULL,
                                   .file = *file,
                                   .placed = put->placed,
                                   .secret = dfs_id_is_zero(file) ? 0 : put->secret,
                                   .session = put->session,
                                   .at = put->entry,
                                   .is_patch = put->is_patch,
                                   .rewrites = put->rewrites,
                                   .separates_links = put->separates_links,
                                   .fills_reservation = put->fills_reservation,
                                   .is_object = put->is_object,
                                   .discards = put->discards,
                                   .knows_versions = put->knows_versions,
                                   .is_exact = put->is_exact,
                                   .revives = &put->revives,
                                   .revives_count = put->revives.tick != 0,
                                   .replaces = put->replaces,
                                   .requires_sealed = put->client->config.unsealed == DFS_UNSEALED_REFUSE,
                                   .required = dfs_text_of(put->extras.required),
                                   .consumed = dfs_text_of(put->extras.consumed)};
}

static void open_send(struct client_request *request)
{
    struct client_put *put = dfs_container_of(request, struct client_put, open);
    struct dfs_m_put_open m = open_message(put, &(struct dfs_id){{0}});

    m.spare = put->phase == CLIENT_PUT_WRITING ? DFS_SPARE_USE : DFS_SPARE_NONE;
    /* Without a block to send meanwhile, the commit follows at once. Its answer also tells whether this has arrived. */
    if (m.spare == DFS_SPARE_USE && m.size_bytes == 0)
        dfs_client_session_notify(&put->client->session, DFS_MSG_PUT_OPEN, &m);
    else
        dfs_client_request_send(request, DFS_MSG_PUT_OPEN, &m);
    if (put->wants_spare)
        dfs_client_spares_request(&put->client->spares, &m);
    put->wants_spare = false;
}

/* Whether the blocks of the plan can make up the file. */
static bool plan_is_good(const struct client_put *put, const struct dfs_m_put_plan *m)
{
    if (m->ack == DFS_ACK_DEFAULT || m->durability == DFS_DURABILITY_DEFAULT)
        return false;
    if (put->size_bytes == DFS_SIZE_UNKNOWN || put->parts != NULL)
        return m->blocks == 0 && m->block_size_bytes > 0 && m->block_size_bytes <= DFS_BLOCK_BYTES_MAX;
    if (put->size_bytes == 0)
        return m->blocks == 0;
    return m->blocks > 0 && m->blocks <= DFS_BLOCKS_PER_FILE_MAX && m->blocks <= put->size_bytes &&
           (put->size_bytes - 1) / m->blocks < DFS_BLOCK_BYTES_MAX && m->grants_count <= m->blocks;
}

/* Whether metadata wants the blocks sealed, and with which key. */
static void take_key(struct client_put *put, const struct dfs_m_put_plan *m)
{
    put->secret = m->secret;
    if (put->secret != 0)
        memcpy(put->seal_key.bytes, m->key, sizeof put->seal_key.bytes);
}

/* The metadata server decides about encryption, and after a failover another one does. false: the PUT has ended. */
static bool check_sealing(struct client_put *put)
{
    struct dfs_client *client = put->client;
    const bool warns = put->secret == 0 && client->config.unsealed == DFS_UNSEALED_WARN;

    if (put->secret == 0 && client->config.unsealed == DFS_UNSEALED_REFUSE) {
        dfs_client_put_fail(put, DFS_DENIED,
                            "not stored: \"require_sealed\" is set, but the metadata server provides no encryption "
                            "key; set \"data_transport\": \"sealed\" on every metadata server");
        return false;
    }
    if (warns && !client->stores_unsealed) {
        client->warning = "files are stored unencrypted although the profile specifies \"sealed\": the metadata "
                          "server provides no key. Set \"data_transport\": \"sealed\" on every metadata server. To "
                          "reject unencrypted uploads, set \"require_sealed\": true in the profile";
        dfs_trace_note(&client->env, DFS_BAD_CONFIG, client->warning);
    }
    client->stores_unsealed = warns;
    return true;
}

const char *dfs_client_warning(const struct dfs_client *client)
{
    return client->warning;
}

/* May end the command. */
static void take_plan(struct client_put *put, const struct dfs_incoming *in, bool is_spare)
{
    const struct dfs_m_put_plan *m = in->body;
    struct dfs_m_put_placed placed;

    if (in->number != DFS_MSG_PUT_PLAN || !plan_is_good(put, m)) {
        dfs_client_put_fail(
            put, DFS_BAD_REQUEST,
            "invalid PUT_OPEN response from the metadata server; check that the dfs versions are compatible");
        return;
    }
    if (put->parts != NULL && put->parts->longest_bytes > m->block_size_bytes) {
        dfs_client_put_fail(put, DFS_TOO_LARGE,
                            "cannot upload only the changes to this file, because a changed range exceeds this "
                            "cluster's block size; upload the whole file");
        return;
    }
    take_key(put, m);
    put->file = m->file;
    put->epoch = m->epoch;
    put->lease_ns = m->lease_ns;
    put->block_size = m->block_size_bytes;
    put->blocks = put->size_bytes == DFS_SIZE_UNKNOWN ? BLOCKS_UNKNOWN : m->blocks;
    if (put->parts != NULL)
        put->blocks = put->parts->blocks;
    take_replication(put, m);
    put->durability = (enum dfs_durability)m->durability;
    put->lacks_since = DFS_NEVER;
    dfs_client_put_enter(put, CLIENT_PUT_WRITING, "put_plan");
    if (!check_sealing(put))
        return;
    if (!dfs_client_placements(in, &placed) || !take_page(put, &placed)) {
        dfs_client_put_fail(put, DFS_BAD_REQUEST,
                            "the metadata server assigned blocks of another file to this upload; check that the dfs "
                            "versions are compatible");
        return;
    }
    dfs_client_command_progress(&put->base);
    dfs_client_put_lease_renewed(put);
    place_ahead(put);
    dfs_client_command_ready(&put->base);
    if (is_spare && put->size_wanted == 0)
        open_send(&put->open);
    else if (is_spare)
        dfs_client_request_start(&put->open);
    if (put->grows)
        source_grew(put);
    else
        dfs_client_put_moved_on(put, "put_plan");
}

/* After any refusal the PUT starts again without a spare, and gets the error that it would have had. */
static void spare_answered(struct client_put *put, const struct dfs_incoming *in)
{
    const struct dfs_m_put_abort abort = {.file = put->file, .epoch = put->epoch};

    if (in->number == DFS_MSG_PUT_PLAN) {
        dfs_client_put_moved_on(put, "put_plan");
        return;
    }
    dfs_client_session_notify(&put->client->session, DFS_MSG_PUT_ABORT, &abort);
    begin_again(put, &(struct client_status){.status = DFS_UPLOAD_LOST, .words = "the upload had to be restarted"});
}

static void open_answered(struct client_request *request, const struct dfs_incoming *in)
{
    struct client_put *put = dfs_container_of(request, struct client_put, open);
    struct client_status answer;

    if (put->phase == CLIENT_PUT_WRITING)
        spare_answered(put, in);
    else if (dfs_client_is_status(in, &answer) && answer.status != DFS_OK)
        dfs_client_put_refused(put, request, &answer);
    else
        take_plan(put, in, false);
}

static void open_start(struct client_put *put)
{
    const struct dfs_m_put_open wanted = open_message(put, &(struct dfs_id){{0}});
    struct client_spare spare;

    if (!put->wants_spare || !dfs_client_spares_take(&put->client->spares, &wanted, &spare)) {
        dfs_client_request_start(&put->open);
        return;
    }
    struct dfs_m_put_plan plan = *spare.plan;

    /* Now, because the plan replaces the defaults in `put`, and the next PUT would not match such a spare. */
    dfs_client_spares_request(&put->client->spares, &wanted);
    put->wants_spare = false;
    put->operation = spare.operation;
    if (put->size_wanted == 0)
        plan.blocks = plan.grants_count = plan.tag_keys_count = 0;
    take_plan(put, &(struct dfs_incoming){.number = DFS_MSG_PUT_PLAN, .body = &plan}, true);
    dfs_wipe(plan.key, sizeof plan.key);
    dfs_client_spare_close(&spare);
}

/* Blocks --------------------------------------------------------------------------------------------------------------------- */

uint64_t dfs_client_put_offset(const struct client_put *put, uint32_t index)
{
    if (put->parts != NULL)
        return dfs_client_parts_offset(put->parts, index);
    if (put->block_size > 0 && put->size_bytes == DFS_SIZE_UNKNOWN)
        return (uint64_t)index * put->block_size;
    if (put->blocks == 0)
        return 0;
    return put->cut_by_size ? (index >= put->blocks ? put->size_bytes : (uint64_t)index * put->block_size)
                            : dfs_block_offset(put->size_bytes, put->blocks, index);
}

static uint32_t length_of(const struct client_put *put, uint32_t index)
{
    return (uint32_t)(dfs_client_put_offset(put, index + 1) - dfs_client_put_offset(put, index));
}

void dfs_client_put_moved_on(struct client_put *put, const char *why)
{
    if (put->phase != CLIENT_PUT_WRITING)
        return;
    if (put->blocks != BLOCKS_UNKNOWN && put->started >= put->blocks && put->lost_count == 0 &&
        dfs_list_empty(&put->running) && !dfs_client_request_is_running(&put->open)) {
        dfs_client_put_enter(put, CLIENT_PUT_COMMITTING, why);
        dfs_client_put_commit_start(put);
        return;
    }
    dfs_client_command_ready(&put->base);
}

/* All of the next block is there. */
static bool has_next(const struct client_put *put)
{
    return !put->grows || put->blocks != BLOCKS_UNKNOWN ||
           (uint64_t)(put->started + 1) * put->block_size <= put->there_bytes;
}

/* The plan is known too. May end the command. */
static void source_grew(struct client_put *put)
{
    if (put->is_whole && put->blocks == BLOCKS_UNKNOWN) {
        put->size_bytes = put->there_bytes;
        put->base.total_bytes = put->size_bytes;
        put->blocks = (uint32_t)((put->size_bytes + put->block_size - 1) / put->block_size);
    }
    dfs_client_put_moved_on(put, "source");
}

static enum client_start start_lost_again(struct client_put *put)
{
    DFS_ASSERT(put->rereadable && put->lost_count > 0);
    const uint32_t index = put->lost[put->lost_count - 1];
    const size_t cost = dfs_client_put_block_cost(put, length_of(put, index));

    if (!dfs_client_reserve(&put->client->budget, cost))
        return CLIENT_NO_ROOM;
    put->lost_count--;
    dfs_client_put_block_start(put, index, put->stored[index].generation + 1, cost);
    return CLIENT_STARTED;
}

static enum client_start start_block(struct client_command *command)
{
    struct client_put *put = put_of(command);

    if (put->phase != CLIENT_PUT_WRITING || put->waiting > 0)
        return CLIENT_NOTHING_TO_START;
    if (put->lost_count > 0)
        return put->filling != NULL ? CLIENT_NOTHING_TO_START : start_lost_again(put);
    if (put->started >= put->blocks || put->filling != NULL || put->started >= DFS_BLOCKS_PER_FILE_MAX)
        return CLIENT_NOTHING_TO_START;
    if ((put->rereadable && put->started >= put->placed) || !has_next(put))
        return CLIENT_NOTHING_TO_START; /* the page is on its way, or the source */

    const uint32_t length = put->blocks == BLOCKS_UNKNOWN ? put->block_size : length_of(put, put->started);
    const size_t cost = dfs_client_put_block_cost(put, length);

    if (put->fills_first) /* the whole block stays in memory until it is stored */
        dfs_client_budget_fit(&put->client->budget, cost);
    if (!dfs_client_reserve(&put->client->budget, cost))
        return CLIENT_NO_ROOM;
    dfs_client_put_block_start(put, put->started++, 1, cost);
    place_ahead(put);
    return CLIENT_STARTED;
}

/* The command ------------------------------------------------------------------------------------------------------------------ */

static bool waits_for_source(struct client_command *command)
{
    const struct client_put *put = put_of(command);

    if (put->phase == CLIENT_PUT_WRITING && dfs_list_empty(&put->running) && !has_next(put))
        return true;
    dfs_list_each(at, &put->running)
    {
        if (dfs_client_local_is_busy(&dfs_container_of(at, struct client_put_block, link)->pulls))
            return true;
    }
    return false;
}

static const struct client_command_kind put_kind = {.name = "put",
                                                    .start_block = start_block,
                                                    .fail = put_fail_command,
                                                    .waits_for_host = waits_for_source,
                                                    .drop = put_drop};

bool dfs_client_put_stored(struct dfs_client *client, uint64_t id, uint64_t *ret_bytes)
{
    struct client_command *command = dfs_client_commands_find(&client->commands, id);
    struct client_put *put = command != NULL && command->kind == &put_kind ? put_of(command) : NULL;

    *ret_bytes = 0;
    if (put == NULL || put->phase != CLIENT_PUT_WRITING || put->lost_count > 0)
        return put != NULL;
    while (put->all_stored < put->started && put->stored[put->all_stored].generation > 0)
        put->all_stored++;
    *ret_bytes = dfs_client_put_offset(put, put->all_stored);
    dfs_list_each(at, &put->running)
    {
        const struct client_put_block *block = dfs_container_of(at, struct client_put_block, link);

        if (block->offset < *ret_bytes) /* it has enough copies, and waits for more */
            *ret_bytes = block->offset;
    }
    return !dfs_list_empty(&put->running) || has_next(put);
}

bool dfs_client_put_file(const struct dfs_client *client, uint64_t id, struct dfs_id *ret_file)
{
    struct client_command *command = dfs_client_commands_find(&client->commands, id);

    if (command != NULL && command->delegate != 0)
        command = dfs_client_commands_find(&client->commands, command->delegate);
    if (command == NULL || command->kind != &put_kind || put_of(command)->phase == CLIENT_PUT_OPENING)
        return false;
    *ret_file = put_of(command)->file;
    return true;
}

bool dfs_client_put_has_plan(const struct dfs_client *client, const struct dfs_m_put_plan *plan)
{
    dfs_list_each(at, &client->commands.all)
    {
        struct client_command *command = dfs_container_of(at, struct client_command, link);

        if (command->kind == &put_kind && dfs_id_equal(&put_of(command)->file, &plan->file))
            return put_of(command)->phase == CLIENT_PUT_COMMITTING && put_of(command)->size_wanted == 0;
    }
    return false;
}

bool dfs_client_put_is_sync(const struct dfs_client *client, uint64_t id)
{
    struct client_command *command = dfs_client_commands_find(&client->commands, id);

    return command != NULL && command->kind == &put_kind && put_of(command)->durability == DFS_DURABILITY_SYNC;
}

void dfs_client_put_fill_first(struct dfs_client *client, uint64_t id)
{
    struct client_command *command = dfs_client_commands_find(&client->commands, id);

    if (command != NULL && command->kind == &put_kind)
        put_of(command)->fills_first = true;
}

void dfs_client_put_gave(struct dfs_client *client, uint64_t id)
{
    struct client_command *command = dfs_client_commands_find(&client->commands, id);

    if (command != NULL && command->kind == &put_kind)
        put_of(command)->can_begin_again = false;
}

bool dfs_client_put_grew(struct dfs_client *client, const struct dfs_client_put_grew *wanted)
{
    struct client_command *command = dfs_client_commands_find(&client->commands, wanted->command);
    struct client_put *put = command != NULL && command->kind == &put_kind ? put_of(command) : NULL;

    if (put == NULL || !put->grows || put->is_whole)
        return false;
    char reason[DFS_WORDS_BYTES_MAX];
    const char *fault =
        wanted->is_whole ? dfs_client_properties_fault(wanted->properties, wanted->properties_count, reason) : NULL;

    if (fault != NULL) {
        dfs_client_put_fail(put, DFS_BAD_REQUEST, fault);
        return true;
    }
    put->there_bytes = wanted->bytes;
    put->is_whole = wanted->is_whole;
    if (wanted->is_whole) {
        put->sets = wanted->sets;
        put->attributes = wanted->attributes;
        put->edit = wanted->edit;
        put->is_unfinished = wanted->is_unfinished;
        dfs_client_extras_set_properties(&put->extras, wanted->properties, wanted->properties_count);
    }
    dfs_client_command_progress(command);
    if (put->phase == CLIENT_PUT_WRITING)
        source_grew(put);
    return true;
}

void dfs_client_put_start(struct dfs_client *client, uint64_t id, const struct dfs_client_put *wanted)
{
    const char *fault = wanted->entry != 0 ? NULL : dfs_client_path_fault(wanted->path);
    char reason[DFS_WORDS_BYTES_MAX];

    if (fault == NULL)
        fault = dfs_client_extras_fault(wanted, reason);
    if (fault == NULL)
        fault = dfs_client_parts_fault(wanted);
    if (fault != NULL) {
        dfs_client_answer(&client->commands, id, DFS_BAD_REQUEST, fault);
        return;
    }
    if (wanted->block_size_bytes > DFS_BLOCK_BYTES_MAX) {
        dfs_client_answer(&client->commands, id, DFS_TOO_LARGE, "put: the block size must not exceed 10 MB");
        return;
    }
    struct client_put *put = dfs_alloc_zero(sizeof *put);

    dfs_client_command_init(&client->commands, &put->base, &put_kind, id);
    put->client = client;
    put->base.total_bytes = wanted->size_bytes;
    put->path = dfs_client_copy_text(wanted->path);
    put->source = wanted->source;
    put->size_wanted = wanted->size_bytes;
    put->ack = wanted->ack;
    put->durability = wanted->durability;
    put->precondition = wanted->precondition;
    put->if_version = wanted->if_version;
    put->rewrites = wanted->rewrites;
    put->separates_links = wanted->separates_links;
    put->fills_reservation = wanted->fills_reservation;
    put->is_object = wanted->is_object;
    put->discards = wanted->discards;
    put->knows_versions = wanted->knows_versions;
    put->is_exact = wanted->is_exact;
    put->replaces = wanted->replaces;
    put->revives = wanted->revives;
    dfs_client_extras_init(&put->extras, wanted);
    put->block_size_wanted = wanted->block_size_bytes;
    put->cut_by_size = wanted->size_bytes == DFS_SIZE_UNKNOWN;
    /* Without a size, the length of a block is known only when all of it was read. So it stays in memory, and need not be read again. */
    put->rereadable = wanted->rereadable && (wanted->grows || wanted->size_bytes != DFS_SIZE_UNKNOWN);
    put->fills_first = !put->rereadable;
    put->grows = wanted->grows;
    put->can_begin_again = wanted->rereadable;
    put->in_folder = wanted->in_folder;
    put->sets = wanted->sets;
    put->attributes = wanted->attributes;
    put->entry = wanted->entry;
    put->session = wanted->session;
    put->edit = wanted->edit;
    put->is_unfinished = wanted->is_unfinished;
    put->is_patch = wanted->is_patch;
    put->patches_count = wanted->patches_count;
    if (wanted->patches_count > 0)
        put->patches = memcpy(dfs_alloc(put->patches_count * sizeof *put->patches), wanted->patches,
                              put->patches_count * sizeof *put->patches);
    if (wanted->sources_count > 0)
        put->sources = memcpy(dfs_alloc(wanted->sources_count * sizeof *put->sources), wanted->sources,
                              wanted->sources_count * sizeof *put->sources);
    if (wanted->parts_count > 0)
        put->parts = dfs_client_parts_new(wanted);
    put->losses_since = DFS_NEVER;
    dfs_list_init(&put->pages);
    dfs_list_init(&put->running);
    dfs_client_timer_init(&put->keepalive_timer, &client->clock, on_keepalive);
    dfs_client_request_init(&put->open, &client->session, &put->base, open_send, open_answered);
    dfs_client_request_init(&put->place, &client->session, &put->base, place_send, place_answered);
    dfs_client_request_init(&put->keepalive, &client->session, &put->base, keepalive_send, keepalive_answered);
    dfs_client_request_init(&put->resume, &client->session, &put->base, resume_send, resume_answered);
    dfs_client_put_commit_init(put);
    put->wants_spare = wanted->is_awaited && put->parts == NULL && put->size_wanted <= CLIENT_SPARE_BYTES;
    begin(put);
    open_start(put);
}
