/* The machine of one download. */
#include "core/client/get.h"

#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/client/get_block.h"
#include "core/env/trace.h"
#include "core/wire/grant.h"

#include <string.h>

/* How many pages the client looks at to find the one in which a range begins. The first guess is right within a page, so after more of them the plan
 * contradicts itself. */
#define LOOKS_MAX 64

/* How often a file may be replaced while it is read, before the command fails. */
#define RESTARTS_MAX 8
/* Of a hole, this much is pushed at a time. */
#define ZEROS_BYTES (UINT64_C(1) << 20)
/* Slices of one GET that wait for a surplus, or for their turn after it. Each takes a few kilobytes. */
#define SHARING_MAX 256

static const char *const phase_names[] = {
#define X(name) #name,
    CLIENT_GET_PHASES(X)
#undef X
};

#define TO(phase) (1u << CLIENT_GET_##phase)
static const uint32_t phase_edges[CLIENT_GET_PHASE_COUNT] = {
    [CLIENT_GET_OPENING] = TO(READING) | TO(CLOSING),
    [CLIENT_GET_READING] = TO(OPENING) | TO(FINISHING) | TO(CLOSING),
    [CLIENT_GET_FINISHING] = TO(DONE) | TO(FAILED),
    [CLIENT_GET_CLOSING] = TO(FAILED),
}; /* DONE and FAILED lead nowhere */
static const struct dfs_path paths[] = {
    {CLIENT_GET_OPENING, "get_plan", TO(READING) | TO(OPENING)},
    {CLIENT_GET_OPENING,
     "NOT_FOUND DENIED BAD_REQUEST UNREACHABLE TIMEOUT UNAVAILABLE ABORTED IO TOKEN_MISSING "
     "TOKEN_INVALID TOKEN_EXPIRED TOKEN_NOT_YOURS TOKEN_WRONG_ISSUER DATA_LOST",
     TO(CLOSING)},
    {CLIENT_GET_READING, "NOT_FOUND", TO(OPENING) | TO(CLOSING)},
    {CLIENT_GET_READING, "get_plan", TO(FINISHING) | TO(READING)},
    {CLIENT_GET_READING, "sink", TO(FINISHING)},
    {CLIENT_GET_READING,
     "DATA_LOST BLOCK_CORRUPT UNAVAILABLE UNREACHABLE TIMEOUT ABORTED IO NO_SPACE BAD_REQUEST "
     "TOO_LARGE DENIED TOKEN_EXPIRED",
     TO(CLOSING)},
    {CLIENT_GET_FINISHING, "sink", TO(DONE) | TO(FAILED)},
    {CLIENT_GET_CLOSING, "sink", TO(FAILED)},
};
#undef TO

const struct dfs_gate dfs_client_get_gate = {
    "get", phase_names, phase_edges, CLIENT_GET_PHASE_COUNT, "a client's download (GET)", DFS_GATE_PATHS(paths)};

static void enter(struct client_get *get, enum client_get_phase next, const char *why)
{
    DFS_GATE(&get->client->env, &dfs_client_get_gate, get->phase, next, why);
}

static struct client_get *get_of(struct client_command *command)
{
    return dfs_container_of(command, struct client_get, base);
}

/* The end ------------------------------------------------------------------------------------------------------------------ */

static void get_free(struct client_get *get)
{
    DFS_ASSERT(dfs_list_empty(&get->running) && get->waiting == 0);
    dfs_client_local_leave(&get->pushes);
    dfs_client_local_leave(&get->finish);
    dfs_client_surpluses_clear(&get->surpluses);
    dfs_client_pages_free(&get->pages);
    dfs_free(get->path);
    dfs_free(get);
}

static void get_stop(struct client_get *get)
{
    dfs_client_request_stop(&get->open);
    while (!dfs_list_empty(&get->running)) /* the last first: a slice may wait for the surplus of an earlier one */
        dfs_client_get_block_drop(dfs_container_of(get->running.prev, struct client_get_block, link));
}

static void get_drop(struct client_command *command)
{
    struct client_get *get = get_of(command);

    get_stop(get);
    dfs_client_command_forget(command);
    get_free(get);
}

static void close_sink(struct client_get *get)
{
    DFS_ASSERT(get->phase == CLIENT_GET_CLOSING);
    if (!dfs_client_local_is_busy(&get->pushes) && !dfs_client_local_is_busy(&get->finish))
        dfs_client_finish(&get->finish, get->sink, false);
}

void dfs_client_get_fail(struct client_get *get, enum dfs_status status, const char *words)
{
    if (get->phase != CLIENT_GET_OPENING && get->phase != CLIENT_GET_READING)
        return; /* it has failed already, or the sink is being finished and cannot be stopped */
    get->failure = status;
    get->failure_words[0] = '\0'; /* copied without printf, because most of these answers are NOT_FOUND */
    dfs_client_append(get->failure_words, words, CLIENT_WORDS_BYTES);
    get_stop(get);
    enter(get, CLIENT_GET_CLOSING, dfs_status_name(status));
    close_sink(get);
}

static void get_fail_command(struct client_command *command, enum dfs_status status, const char *words)
{
    dfs_client_get_fail(get_of(command), status, words);
}

static void get_end(struct client_get *get, enum dfs_status sink_status)
{
    const struct dfs_m_get_plan figures = {.file = get->file,
                                           .version = get->version,
                                           .size_bytes = get->size_bytes,
                                           .blocks = get->blocks,
                                           .digest = get->digest};
    char words[CLIENT_WORDS_BYTES];
    struct dfs_client_result result = {.status = DFS_OK, .words = words, .bytes = get->end - get->first};
    const char *sentence = get->failure_words;

    DFS_ASSERT(dfs_list_empty(&get->running) && !dfs_client_local_is_busy(&get->pushes));
    if (get->phase == CLIENT_GET_CLOSING) {
        result.status = get->failure;
        enter(get, CLIENT_GET_FAILED, "sink");
    } else if (sink_status != DFS_OK) {
        result.status = sink_status;
        dfs_client_say(get->failure_words, "cannot finish writing the destination: %s", dfs_status_words(sink_status));
        enter(get, CLIENT_GET_FAILED, "sink");
    } else {
        sentence = "all data verified";
        result.number = DFS_MSG_GET_PLAN;
        result.message = &figures;
        result.item = get->has_item ? &get->item : NULL;
        enter(get, CLIENT_GET_DONE, "sink");
    }
    result.head_bytes = dfs_client_join(words, "get", get->path, sentence);
    dfs_client_command_end(&get->base, &result);
    get_free(get);
}

static void on_finished(void *user, struct client_transfer *transfer, const struct dfs_event *event)
{
    (void)transfer;
    get_end(user, event->local.status);
}

/* The sink ------------------------------------------------------------------------------------------------------------------- */

static void push(struct client_get *get, uint64_t file_offset, struct dfs_buf *buf, size_t buf_offset, size_t bytes)
{
    const uint64_t end = file_offset - get->first + bytes;

    DFS_ASSERT(file_offset >= get->first && file_offset + bytes <= get->end);
    if (get->pushed_end < end)
        get->pushed_end = end;
    /* The first byte of a range stands at 0 in the sink. */
    dfs_client_push(&get->pushes, get->sink, file_offset - get->first, buf, buf_offset, bytes);
}

static void push_zeros(struct client_get *get, uint64_t from, uint64_t to)
{
    for (; from < to; from += DFS_CHUNK_BYTES)
        push(get, from, dfs_client_zeros(&get->client->budget), 0, dfs_min(to - from, DFS_CHUNK_BYTES));
}

void dfs_client_get_push(struct client_get *get, uint64_t file_offset, struct dfs_buf *buf, size_t buf_offset,
                         size_t bytes)
{
    if (get->ordered) /* a small hole waits for the block after it */
        push_zeros(get, get->first + get->pushed_end, file_offset);
    push(get, file_offset, buf, buf_offset, bytes);
}

/* Asks for the plan of the next version, but only when the sink has taken everything of the version before: it would overwrite the new bytes. */
static void open_again(struct client_get *get)
{
    DFS_ASSERT(get->phase == CLIENT_GET_OPENING);
    if (!dfs_client_local_is_busy(&get->pushes))
        dfs_client_request_start(&get->open);
}

/* The version that was being read was replaced and deleted. The client reads the new one, unless output was already written in order. */
static void begin_again(struct client_get *get)
{
    if ((get->ordered && get->pushed_end > 0) || ++get->restarts > RESTARTS_MAX) {
        dfs_client_get_fail(get, DFS_UNAVAILABLE, "the file was replaced while it was being read; try again");
        return;
    }
    get_stop(get);
    dfs_client_pages_free(&get->pages);
    enter(get, CLIENT_GET_OPENING, "NOT_FOUND");
    get->planned = false;
    get->is_sliced = false;
    get->stale_end = get->pushed_end;
    get->version = 0;
    get->end = get->first;
    get->page_first = 0;
    get->digest_so_far = 0;
    get->looked = 0;
    get->base.done_bytes = 0;
    open_again(get);
}

void dfs_client_get_refused(struct client_get *get, const struct client_status *answer)
{
    if (answer->status == DFS_NOT_FOUND && get->version_wanted == 0 && get->phase == CLIENT_GET_READING)
        begin_again(get);
    else
        dfs_client_get_fail(get, answer->status, answer->words);
}

static void on_pushed(void *user, struct client_transfer *transfer, const struct dfs_event *event)
{
    struct client_get *get = user;
    char words[CLIENT_WORDS_BYTES];

    (void)transfer;
    dfs_client_command_progress(&get->base);
    if (get->phase == CLIENT_GET_CLOSING) {
        close_sink(get);
    } else if (event->local.status != DFS_OK) {
        dfs_client_say(words, "cannot write to the destination: %s", dfs_status_words(event->local.status));
        dfs_client_get_fail(get, event->local.status, words);
    } else if (get->phase == CLIENT_GET_OPENING) {
        open_again(get);
    } else {
        dfs_client_get_moved_on(get, "sink");
    }
}

/* Finishes the sink when it has every byte; otherwise another block may start. */
void dfs_client_get_moved_on(struct client_get *get, const char *why)
{
    if (get->phase != CLIENT_GET_READING)
        return;
    if (get->next_offset < get->end || !dfs_list_empty(&get->running) || dfs_client_local_is_busy(&get->pushes)) {
        dfs_client_command_ready(&get->base);
        return;
    }
    if (!get->is_sliced && get->first == 0 && get->end == get->size_bytes && get->digest_so_far != get->digest) {
        dfs_client_get_fail(get, DFS_BLOCK_CORRUPT,
                            "the checksum of the whole downloaded file is wrong, although the checksums of its blocks "
                            "are correct; store the file again");
        return;
    }
    enter(get, CLIENT_GET_FINISHING, why);
    dfs_client_finish(&get->finish, get->sink, true);
}

/* The plan ------------------------------------------------------------------------------------------------------------------- */

/* Asks for the next page of the plan before blocks need it. */
static void plan_ahead(struct client_get *get)
{
    if (get->phase != CLIENT_GET_READING || dfs_client_request_is_running(&get->open) ||
        get->planned_offset >= get->end || get->page_first - get->next > get->client->config.parallel)
        return;
    dfs_client_request_start(&get->open);
}

void dfs_client_get_ask(const struct client_get *get, struct client_request *request, uint32_t first_block,
                        uint64_t offset)
{
    /* Many versions of a sliced file are read only once, so only a second request gets slices beyond its range. */
    const bool is_wide = get->use != DFS_GET_DOWNLOAD && dfs_client_plans_have(&get->client->plans, &get->file_wanted);
    /* Once the client knows the id, it asks for that. So metadata finds the file also when another client has renamed it meanwhile. */
    const struct dfs_m_get_open m = {.is_extended = true,
                                     .path = dfs_text_of(get->path),
                                     .version = get->version,
                                     .file = get->planned ? get->file : get->file_wanted,
                                     .first_block = first_block,
                                     .offset = offset,
                                     .end = is_wide ? 0 : get->range_last + 1};

    dfs_client_request_send(request, DFS_MSG_GET_OPEN, &m);
}

static void open_send(struct client_request *request)
{
    const struct client_get *get = dfs_container_of(request, struct client_get, open);

    if (get->is_sliced)
        dfs_client_get_ask(get, request, 0, get->planned_offset);
    else
        dfs_client_get_ask(get, request, get->page_first,
                           get->phase == CLIENT_GET_OPENING && get->looked == 0 ? get->first : 0);
}

/* Sum of the lengths of a page's blocks. */
static uint64_t page_bytes(const struct dfs_m_get_plan *m)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < m->plan_count; i++)
        bytes += m->plan[i].length_bytes;
    return bytes;
}

static bool slices_are_good(const struct dfs_m_get_plan *m)
{
    uint64_t at = m->first_offset;

    if (m->slices_count != m->plan_count)
        return false;
    for (uint32_t i = 0; i < m->plan_count; i++) {
        const struct dfs_w_slice *slice = &m->slices[i];

        if (slice->offset < at || slice->skip + slice->length > m->plan[i].length_bytes)
            return false;
        at = slice->offset + slice->length;
    }
    return at <= m->end_offset && m->end_offset <= m->size_bytes &&
           (m->first_offset < m->end_offset || m->end_offset == m->size_bytes);
}

static bool blocks_are_good(const struct client_get *get, const struct dfs_m_get_plan *m)
{
    if (m->blocks > DFS_BLOCKS_PER_FILE_MAX || (m->blocks == 0) != (m->size_bytes == 0) ||
        (get->planned && m->blocks != get->blocks))
        return false;
    if (m->blocks > 0 &&
        (m->plan_count == 0 || m->first_block >= m->blocks || m->plan_count > m->blocks - m->first_block))
        return false;
    return m->first_offset <= m->size_bytes && page_bytes(m) <= m->size_bytes - m->first_offset;
}

static bool page_is_good(const struct client_get *get, const struct dfs_m_get_plan *m)
{
    /* Its version number changes when it is renamed; the id does not. */
    if (get->planned && (!dfs_id_equal(&m->file, &get->file) || m->size_bytes != get->size_bytes ||
                         (m->is_sliced != 0) != get->is_sliced))
        return false;
    if (m->is_sliced != 0 ? !slices_are_good(m) : !blocks_are_good(get, m))
        return false;
    if (m->seals_count != 0 && m->seals_count != m->plan_count)
        return false;
    for (uint32_t i = 0; i < m->plan_count; i++)
        if (dfs_grant_operation(&m->plan[i].grant) != DFS_GRANT_READ)
            return false;
    return true;
}

const struct dfs_m_get_plan *dfs_client_get_page(const struct client_get *get, const struct dfs_incoming *in)
{
    return in->number == DFS_MSG_GET_PLAN && page_is_good(get, in->body) ? in->body : NULL;
}

/* Takes size, version and range from the first page. false: the command has failed. */
static bool take_figures(struct client_get *get, const struct dfs_m_get_plan *m)
{
    char words[CLIENT_WORDS_BYTES];

    get->planned = true;
    get->is_sliced = m->is_sliced != 0;
    get->file = m->file;
    get->version = m->version;
    get->size_bytes = m->size_bytes;
    get->blocks = m->blocks;
    get->digest = m->digest;
    get->item = m->item;
    get->item.name = (struct dfs_text){.count = 0};
    get->item.target = (struct dfs_text){.count = 0};
    get->has_item = m->item.kind != DFS_KIND_ANY;
    if (get->first > 0 && get->first >= m->size_bytes) {
        dfs_client_say(words, "the range starts at offset %llu, but the file has only %llu bytes",
                       (unsigned long long)get->first, (unsigned long long)m->size_bytes);
        dfs_client_get_fail(get, DFS_BAD_REQUEST, words);
        return false;
    }
    get->end = get->range_last < m->size_bytes ? get->range_last + 1 : m->size_bytes;
    if (get->pushed_end > get->end - get->first) {
        dfs_client_get_fail(get, DFS_UNAVAILABLE,
                            "the file was replaced by a shorter one while it was being read; try again");
        return false;
    }
    get->base.total_bytes = get->end - get->first;
    return true;
}

/* The range does not begin in this page. Sets page_first to the page to look at next. false: there is none. */
static bool look_elsewhere(struct client_get *get, const struct dfs_m_get_plan *m)
{
    uint32_t longest = 1;

    if (++get->looked > LOOKS_MAX)
        return false;
    if (get->first < m->first_offset) {
        get->page_first = m->first_block > DFS_PLACEMENT_PAGE_MAX ? m->first_block - DFS_PLACEMENT_PAGE_MAX : 0;
        return m->first_block > 0;
    }
    if (get->looked > 1) {
        get->page_first = m->first_block + m->plan_count;
        return get->page_first < get->blocks;
    }
    for (uint32_t i = 0; i < m->plan_count; i++)
        if (longest < m->plan[i].length_bytes)
            longest = m->plan[i].length_bytes;
    /* The lengths of blocks differ by one byte at most. So this is the right block, or one a few places before it. */
    const uint64_t guess = get->first / longest;

    get->page_first = guess < get->blocks ? (uint32_t)guess : get->blocks - 1;
    return true;
}

static void take_page(struct client_get *get, const struct dfs_m_get_plan *m)
{
    struct client_page *page = dfs_client_page_of_plan(m);

    dfs_list_push(&get->pages, &page->link);
    for (uint32_t i = 0; i < m->plan_count && get->first == 0 && get->end == get->size_bytes; i++)
        get->digest_so_far = dfs_crc32c_combine(get->digest_so_far, m->plan[i].crc32c, m->plan[i].length_bytes);
    get->page_first = m->first_block + m->plan_count;
    get->planned_offset = m->first_offset + page_bytes(m);
}

/* Reads a sliced version from here on. */
static void seek(struct client_get *get, uint64_t offset)
{
    get->next = get->page_first = 0;
    get->next_offset = get->planned_offset = offset;
    get->base.done_bytes = offset - get->first;
}

void dfs_client_get_replan(struct client_get *get)
{
    const struct client_get_block *head = dfs_container_of(get->running.next, struct client_get_block, link);
    const uint64_t offset = get->ordered ? get->first + get->pushed_end : head->offset;

    get_stop(get);
    get->is_cached = false;
    dfs_client_pages_free(&get->pages);
    seek(get, offset);
    plan_ahead(get);
    dfs_client_get_moved_on(get, "get_plan");
}

static void take_slices(struct client_get *get, const struct dfs_m_get_plan *m)
{
    if (get->phase == CLIENT_GET_OPENING) {
        seek(get, get->first);
        enter(get, CLIENT_GET_READING, "get_plan");
    } else {
        DFS_GATE_STAY(&get->client->env, &dfs_client_get_gate, get->phase, "get_plan");
    }
    if (m->first_offset != get->planned_offset)
        return; /* the first request may have had no offset, because the server's version was not known yet */
    get->planned_offset = m->end_offset;
    if (m->plan_count == 0)
        return;
    struct client_page *page = dfs_client_page_of_plan(m);

    page->first = get->page_first;
    get->page_first += page->count;
    dfs_list_push(&get->pages, &page->link);
}

/* Begins with the block of this page in which the range begins. */
static void begin_reading(struct client_get *get, const struct dfs_m_get_plan *m)
{
    uint32_t index = 0;
    uint64_t offset = m->first_offset;

    while (index < m->plan_count && offset + m->plan[index].length_bytes <= get->first)
        offset += m->plan[index++].length_bytes;
    get->next = m->first_block + index;
    get->next_offset = offset;
    enter(get, CLIENT_GET_READING, "get_plan");
    if (m->plan_count > 0)
        take_page(get, m);
}

/* The plan was all that the command wanted. */
static void skip_reading(struct client_get *get)
{
    get->end = get->first;
    enter(get, CLIENT_GET_READING, "get_plan");
    enter(get, CLIENT_GET_FINISHING, "get_plan");
    dfs_client_finish(&get->finish, get->sink, true);
}

static void take_plan(struct client_get *get, const struct dfs_m_get_plan *m);

static void open_answered(struct client_request *request, const struct dfs_incoming *in)
{
    struct client_get *get = dfs_container_of(request, struct client_get, open);
    struct client_status answer;

    if (dfs_client_is_status(in, &answer) && answer.status != DFS_OK) {
        dfs_client_get_refused(get, &answer);
        return;
    }
    const struct dfs_m_get_plan *m = dfs_client_get_page(get, in);

    /* The first page of a range may have been asked for by its offset. */
    if (m == NULL || (m->is_sliced == 0 && m->first_block != get->page_first && (get->planned || get->first == 0))) {
        dfs_client_get_fail(
            get, DFS_BAD_REQUEST,
            "invalid GET_OPEN response from the metadata server; check that the dfs versions are compatible");
        return;
    }
    if (get->use != DFS_GET_DOWNLOAD)
        dfs_client_plans_add(&get->client->plans, m);
    take_plan(get, m);
}

static void take_plan(struct client_get *get, const struct dfs_m_get_plan *m)
{
    dfs_client_command_progress(&get->base);
    if (!get->planned && !take_figures(get, m))
        return;
    if (get->use == DFS_GET_PLAN) {
        skip_reading(get);
        return;
    }
    if (get->is_sliced && (get->phase == CLIENT_GET_OPENING || m->first_offset == get->planned_offset)) {
        take_slices(get, m);
    } else if (get->phase == CLIENT_GET_OPENING) {
        const bool here = get->first >= m->first_offset && get->first < m->first_offset + page_bytes(m);

        if (!here && get->end > get->first) {
            if (!look_elsewhere(get, m)) {
                dfs_client_get_fail(get, DFS_BAD_REQUEST,
                                    "the metadata server returned an incomplete block list for this file; "
                                    "check that the client and server versions are compatible");
                return;
            }
            DFS_GATE_STAY(&get->client->env, &dfs_client_get_gate, get->phase, "get_plan");
            dfs_client_request_start(&get->open);
            return;
        }
        begin_reading(get, m);
    } else if (m->first_offset != get->planned_offset) {
        dfs_client_get_fail(
            get, DFS_BAD_REQUEST,
            "the metadata server's list of the file's blocks has gaps; check that the dfs versions are compatible");
        return;
    } else {
        DFS_GATE_STAY(&get->client->env, &dfs_client_get_gate, get->phase, "get_plan");
        take_page(get, m);
    }
    plan_ahead(get);
    dfs_client_get_moved_on(get, "get_plan");
}

/* Blocks ----------------------------------------------------------------------------------------------------------------------- */

/* Frees the pages whose blocks have all ended. A block under way may be put back and started again, so its page stays. */
static void drop_pages(struct client_get *get)
{
    uint32_t lowest = get->next;
    struct dfs_list *at;

    if (!dfs_list_empty(&get->running))
        lowest = dfs_container_of(dfs_list_first(&get->running), struct client_get_block, link)->index;
    while ((at = dfs_list_first(&get->pages)) != NULL) {
        struct client_page *page = dfs_container_of(at, struct client_page, link);

        if (page->first + page->count > lowest)
            return;
        dfs_list_remove(at);
        dfs_client_page_free(page);
    }
}

/* Moves on over the hole that ends at `to`. false: the rest must wait for the sink, or for earlier blocks. */
static bool pass_hole(struct client_get *get, uint64_t to, bool has_block_after)
{
    const uint64_t from = get->next_offset;

    if (from >= to)
        return true;
    if (get->skips_holes && from - get->first >= get->stale_end) {
        push_zeros(get, to == get->end ? to - 1 : to, to);
        get->next_offset = to;
    } else if (get->ordered && has_block_after && to - from <= ZEROS_BYTES) {
        get->next_offset = to;
    } else if (!dfs_client_local_is_busy(&get->pushes) && (!get->ordered || dfs_list_empty(&get->running))) {
        get->next_offset = dfs_min(to, from + ZEROS_BYTES);
        push_zeros(get, from, get->next_offset);
    }
    get->base.done_bytes += get->next_offset - from;
    return get->next_offset == to;
}

/* The part of the next block that the range needs. false: there is none yet, or no more. */
static bool next_slice(struct client_get *get, const struct client_page *page, struct dfs_w_slice *ret_slice)
{
    const struct dfs_w_slice *slice = page == NULL ? NULL : &page->slices[get->next - page->first];
    const uint64_t begins = dfs_max(slice == NULL ? get->planned_offset : slice->offset, get->next_offset);
    const uint64_t from = dfs_min(dfs_max(begins, get->first), get->end);
    const bool is_wanted = slice != NULL && from < get->end;

    if ((get->is_sliced && !pass_hole(get, from, is_wanted)) || !is_wanted)
        return false;
    *ret_slice = (struct dfs_w_slice){from, slice->skip + (uint32_t)(from - slice->offset),
                                      (uint32_t)(dfs_min(slice->offset + slice->length, get->end) - from)};
    return true;
}

/* Starts as much of the slice as lies in the surplus, and shortens it to that. */
static enum client_start start_shared(struct client_get *get, struct client_want *want, struct client_surplus *surplus)
{
    struct client_budget *budget = &get->client->budget;
    const uint32_t length = (uint32_t)dfs_min(want->slice.length, surplus->to - want->slice.skip);
    const size_t cost = get->base.needs_no_slot ? 0 : dfs_client_cost(budget, length);

    if (!dfs_client_reserve(budget, cost))
        return CLIENT_NO_ROOM;
    struct dfs_buf *share = dfs_buf_new(&budget->pool, length);

    if (share == NULL) {
        dfs_client_unreserve(budget, cost);
        return CLIENT_NOTHING_TO_START;
    }
    want->slice.length = length;
    dfs_client_get_block_share(get, want, cost, surplus, share);
    return CLIENT_STARTED;
}

static enum client_start start_reading(struct client_get *get, struct client_want *want)
{
    struct client_budget *budget = &get->client->budget;

    want->reach = want->slice.skip + want->slice.length;
    if (get->is_sliced && want->seal == NULL && !get->is_cramped)
        want->reach = dfs_client_surplus_reach(&get->pages, want->index, want->reach, get->end);
    size_t cost = get->base.needs_no_slot ? 0 : dfs_client_get_block_cost(get, want);
    const bool through = get->ordered && cost > dfs_client_reserve_max(budget);

    if (through) {
        if (!dfs_list_empty(&get->running))
            return CLIENT_NOTHING_TO_START; /* it starts when it is its turn, because it is pushed as it arrives */
        cost = get->client->config.bounds.get_window * dfs_client_cost(budget, budget->frame_bytes);
    }
    if (!dfs_client_reserve(budget, cost))
        return CLIENT_NO_ROOM;
    dfs_client_get_block_start(get, want, cost, through);
    return CLIENT_STARTED;
}

static enum client_start start_block(struct client_command *command)
{
    struct client_get *get = get_of(command);

    if (get->phase != CLIENT_GET_READING || get->next_offset >= get->end || get->waiting > 0 ||
        get->sharing >= SHARING_MAX)
        return CLIENT_NOTHING_TO_START;
    struct client_page *page = NULL;
    struct client_want want = {.planned = dfs_client_page_find(&get->pages, get->next, &page), .index = get->next};

    if (!next_slice(get, want.planned == NULL ? NULL : page, &want.slice))
        return CLIENT_NOTHING_TO_START;
    want.seal = dfs_client_page_seal(page, get->next);
    const uint32_t length = want.slice.length;
    struct client_surplus *surplus =
        get->is_cramped ? NULL : dfs_client_surplus_find(&get->surpluses, &want.planned->grant.block, want.slice.skip);
    enum client_start started = surplus != NULL ? start_shared(get, &want, surplus) : CLIENT_NOTHING_TO_START;

    if (started == CLIENT_NOTHING_TO_START)
        started = start_reading(get, &want);
    if (started != CLIENT_STARTED)
        return started;
    get->next += want.slice.length == length;
    get->next_offset = want.slice.offset + want.slice.length;
    drop_pages(get);
    plan_ahead(get);
    return CLIENT_STARTED;
}

static bool waits_for_sink(struct client_command *command)
{
    struct client_get *get = get_of(command);

    return dfs_client_local_is_busy(&get->pushes) || dfs_client_local_is_busy(&get->finish);
}

static const struct client_command_kind get_kind = {.name = "get",
                                                    .start_block = start_block,
                                                    .fail = get_fail_command,
                                                    .waits_for_host = waits_for_sink,
                                                    .drop = get_drop};

const struct dfs_w_item *dfs_client_item(const struct dfs_client *client, uint64_t id)
{
    struct client_command *command = dfs_client_commands_find(&client->commands, id);

    return command != NULL && command->kind == &get_kind && get_of(command)->has_item ? &get_of(command)->item : NULL;
}

void dfs_client_forget_plans(struct dfs_client *client, const struct dfs_id *file)
{
    dfs_client_plans_forget(&client->plans, file);
}

static void open_first(struct client_get *get)
{
    struct dfs_m_get_plan plan;

    get->is_cached = get->use != DFS_GET_DOWNLOAD &&
                     dfs_client_plans_find(&get->client->plans, &get->file_wanted, get->first, get->range_last, &plan);
    if (get->is_cached)
        take_plan(get, &plan);
    else
        dfs_client_request_start(&get->open);
}

void dfs_client_get_start(struct dfs_client *client, uint64_t id, const struct dfs_client_get *wanted)
{
    const char *fault = dfs_client_path_fault(wanted->path);
    struct client_get *get = dfs_alloc_zero(sizeof *get);

    dfs_client_command_init(&client->commands, &get->base, &get_kind, id);
    get->client = client;
    get->base.total_bytes = DFS_SIZE_UNKNOWN;
    get->path = dfs_client_copy_text(wanted->path);
    get->sink = wanted->sink;
    get->use = wanted->use;
    get->prefer = wanted->prefer;
    get->base.needs_no_slot = wanted->use == DFS_GET_FOR_PUT;
    get->ordered = wanted->ordered;
    get->skips_holes = wanted->skips_holes && !wanted->ordered;
    get->version = wanted->version;
    get->version_wanted = wanted->version;
    get->file_wanted = wanted->file;
    get->first = wanted->first;
    get->end = wanted->first;
    get->range_last = wanted->last;
    dfs_list_init(&get->pages);
    dfs_list_init(&get->running);
    dfs_list_init(&get->surpluses.all);
    get->surpluses.room = &client->budget.surplus_room;
    dfs_client_local_init(&get->pushes, &client->transfers, get, on_pushed);
    dfs_client_local_init(&get->finish, &client->transfers, get, on_finished);
    dfs_client_request_init(&get->open, &client->session, &get->base, open_send, open_answered);
    if (fault != NULL)
        dfs_client_get_fail(get, DFS_BAD_REQUEST, fault);
    else if (wanted->first > wanted->last)
        dfs_client_get_fail(get, DFS_BAD_REQUEST, "invalid byte range: it ends before it starts");
    else
        open_first(get);
}
