#include "core/auth/follow.h"

#include "core/base/cursor.h"
#include "core/env/trace.h"
#include "core/wire/bytes_8.h"

#include <stdio.h>
#include <string.h>

/* Between two questions, and between two tries when all addresses have failed. */
#define ASK_EVERY_NS DFS_SECONDS

/* This server leaves another one that does not answer for so long. That one may be computing password hashes, 50 ms each. */
#define SILENT_NS (5 * DFS_SECONDS)

/* A restart costs at most this part of follow_limit. */
#define NOTED_PARTS 16

#define PARTS DFS_AUTH_RANK

void dfs_auth_follow_init(struct dfs_auth_follow *follow, struct dfs_auth_registry *registry, struct dfs_links *links)
{
    const struct dfs_auth_config *config = registry->config;

    follow->registry = registry;
    follow->links = links;
    follow->reading = PARTS;
    dfs_finder_init(&follow->finder, &config->follow, config->follow_name, &config->follow_others);
    dfs_trouble_init(&follow->trouble, "cannot replicate from the primary auth server", config->follow_name,
                     &config->follow);
}

static void drop_parts(struct dfs_auth_follow *follow)
{
    for (size_t i = 0; i < PARTS; i++)
        dfs_lines_close(&follow->parts[i].text);
    follow->reading = PARTS;
}

void dfs_auth_follow_close(struct dfs_auth_follow *follow)
{
    drop_parts(follow);
    dfs_link_closed(&follow->link);
}

static bool is_first(const struct dfs_auth_follow *follow)
{
    return follow->registry->rank.place == DFS_AUTH_FIRST;
}

/* Asking ------------------------------------------------------------------------------------------------------------------------ */

static void ask(struct dfs_auth_follow *follow, uint32_t number, const void *message)
{
    const struct dfs_auth_clock *clock = follow->registry->clock;

    follow->asked = dfs_link_request(&follow->link);
    follow->asked_mono = clock->mono;
    follow->asked_wall = clock->wall;
    follow->due = dfs_time_add(clock->now, SILENT_NS);
    dfs_link_send(&follow->link, follow->asked, number, message);
}

/* Says how new the accounts and keys on this disk are. */
static void ask_whether_new(struct dfs_auth_follow *follow)
{
    const struct dfs_m_backup_end message = {.done = true,
                                             .position = dfs_auth_registry_edition(follow->registry),
                                             .taken_ms = follow->registry->clock->wall / DFS_MILLISECONDS};

    ask(follow, DFS_MSG_BACKUP_END, &message);
}

static void connect_next(struct dfs_auth_follow *follow)
{
    static const struct dfs_m_backup message;

    (void)dfs_finder_host(&follow->finder, follow->trouble.host);
    follow->is_taken = false;
    follow->backup = 0;
    dfs_link_connect(&follow->link, follow->registry->env, NULL, follow->links, dfs_finder_addr(&follow->finder),
                     DFS_ROLE_AUTH, NULL, follow);
    if (is_first(follow)) {
        ask_whether_new(follow);
    } else {
        ask(follow, DFS_MSG_BACKUP, &message);
        follow->backup = follow->asked;
    }
}

static void disconnect(struct dfs_auth_follow *follow)
{
    dfs_link_close(&follow->link);
    drop_parts(follow);
    follow->asked = 0;
    follow->offered = 0;
    follow->due = follow->registry->clock->now;
}

static void follow_assigned(struct dfs_auth_follow *follow)
{
    static const struct dfs_others none;
    const struct dfs_auth_registry *registry = follow->registry;

    disconnect(follow);
    follow->assigned = registry->primary;
    dfs_finder_init(&follow->finder, &follow->assigned, registry->primary_name, &none);
}

/* Goes on with the next address. The link is closed already, or is closed here. */
static void give_up(struct dfs_auth_follow *follow, enum dfs_status status, const char *words)
{
    const struct dfs_auth_registry *registry = follow->registry;
    const bool all_failed = dfs_finder_failed(&follow->finder, words != NULL ? words : dfs_status_words(status));

    /* The server that this one has replaced may never come back. */
    if (!is_first(follow))
        dfs_trouble_note(&follow->trouble, registry->env, registry->clock->now, status, words);
    disconnect(follow);
    if (all_failed)
        follow->due = dfs_time_add(registry->clock->now, ASK_EVERY_NS);
}

/* Copying ----------------------------------------------------------------------------------------------------------------------- */

static void read_on(struct dfs_auth_follow *follow)
{
    const struct dfs_auth_part *part = &follow->parts[follow->reading];
    const struct dfs_m_backup_read message = {.name = dfs_text_of(part->name), .offset = part->text.count};

    ask(follow, DFS_MSG_BACKUP_READ, &message);
}

/* The names say which text is which. */
static bool take_offer(struct dfs_auth_follow *follow, const struct dfs_m_backup_files *m)
{
    static const char *const begins[PARTS] = {[DFS_AUTH_ACCOUNTS] = "accounts-", [DFS_AUTH_KEYS] = "keys-"};

    for (size_t i = 0; i < PARTS; i++) {
        const struct dfs_w_backup_file *file = i < m->files_count ? &m->files[i] : NULL;

        if (file == NULL || file->name.count >= DFS_FILE_NAME_BYTES_MAX ||
            file->size_bytes > DFS_AUTH_STORE_BYTES_MAX || file->name.count < strlen(begins[i]) ||
            memcmp(file->name.at, begins[i], strlen(begins[i])) != 0)
            return false;
        (void)snprintf(follow->parts[i].name, sizeof follow->parts[i].name, "%.*s", (int)file->name.count,
                       file->name.at);
        follow->parts[i].bytes = file->size_bytes;
    }
    return true;
}

static void refuse_older(struct dfs_auth_follow *follow)
{
    give_up(follow, DFS_OLDER_JOURNAL,
            "the primary auth server has lost account data that this secondary still has. To keep the data, stop "
            "the primary and run dfs-auth promote here. To discard the data, empty this secondary's \"data_dir\"");
}

static void on_offer(struct dfs_auth_follow *follow, const struct dfs_m_backup_files *m)
{
    struct dfs_auth_registry *registry = follow->registry;
    const uint64_t own = dfs_auth_registry_edition(registry);

    drop_parts(follow);
    if (m->position < own) {
        if (dfs_auth_edition_turn(m->position) < dfs_auth_edition_turn(own)) {
            ask_whether_new(follow); /* which tells it that it was replaced */
        } else if (!registry->rank.doubts && registry->rank.heard_s != 0) {
            registry->rank.doubts = true;
            dfs_auth_registry_write_rank(registry, &registry->rank);
        }
        refuse_older(follow);
        return;
    }
    if (!take_offer(follow, m)) {
        give_up(follow, DFS_BAD_REQUEST, NULL);
        return;
    }
    follow->offered = m->position;
    follow->is_taken = false;
    follow->reading = 0;
    read_on(follow);
}

static bool is_same(const struct dfs_auth_registry *registry, enum dfs_auth_family family, const struct dfs_lines *text)
{
    struct dfs_lines own = {0};

    if (!registry->accounts_loaded || !registry->keys_loaded)
        return false;
    if (family == DFS_AUTH_ACCOUNTS)
        dfs_accounts_write(&registry->accounts, &own);
    else
        dfs_signing_keys_write(&registry->keys, &own);
    const bool same = own.count == text->count && (own.count == 0 || memcmp(own.text, text->text, own.count) == 0);

    dfs_lines_close(&own);
    return same;
}

/* Whether the keys that were copied have one in common with ours. */
static bool knows_a_key(const struct dfs_auth_follow *follow)
{
    const struct dfs_signing_keys *own = &follow->registry->keys;
    const struct dfs_lines *text = &follow->parts[DFS_AUTH_KEYS].text;
    struct dfs_signing_keys keys = {.count = 0};
    bool found = false;

    if (dfs_signing_keys_read(text->text, text->count, &keys) == DFS_OK)
        for (size_t i = 0; i < keys.count * own->count; i++)
            found = found || strcmp(keys.all[i / own->count].kid, own->all[i % own->count].kid) == 0;
    dfs_signing_keys_close(&keys);
    return found;
}

/* Both texts are here. They count when they are on the disk, and the rank last: until then the copy is not whole. */
static void write_copy(struct dfs_auth_follow *follow)
{
    struct dfs_auth_registry *registry = follow->registry;
    const struct dfs_auth_rank rank = {.place = DFS_AUTH_FOLLOWS,
                                       .turn = dfs_auth_edition_turn(follow->offered),
                                       .changes = dfs_auth_edition_changes(follow->offered),
                                       .heard_s = registry->rank.heard_s};

    if (registry->rank.doubts && rank.turn == registry->rank.turn && !knows_a_key(follow)) {
        refuse_older(follow);
        return;
    }
    registry->texts_failure = DFS_OK;
    for (size_t i = 0; i < PARTS; i++)
        if (!is_same(registry, (enum dfs_auth_family)i, &follow->parts[i].text))
            dfs_auth_registry_write(registry, (enum dfs_auth_family)i, &follow->parts[i].text);
    if (dfs_auth_registry_edition(registry) != follow->offered || registry->rank.heard_s == 0 ||
        registry->rank.doubts) {
        struct dfs_lines lines = {0};

        dfs_auth_rank_write(&rank, &lines);
        dfs_auth_registry_write(registry, DFS_AUTH_RANK, &lines);
        follow->noted_s = rank.heard_s;
    }
    drop_parts(follow);
}

static void on_page(struct dfs_auth_follow *follow, const struct dfs_m_backup_data *m)
{
    struct dfs_auth_part *part = &follow->parts[follow->reading];

    if (m->offset != part->text.count || m->bytes_count != dfs_bytes_8_parts(m->count) ||
        m->count > part->bytes - part->text.count || (m->count == 0 && part->bytes > part->text.count)) {
        give_up(follow, DFS_BAD_REQUEST, NULL);
        return;
    }
    for (size_t i = 0; i < m->count; i += 8) {
        const size_t count = m->count - i < 8 ? m->count - i : 8;
        uint8_t bytes[8];

        dfs_bytes_8_read(&m->bytes[i / 8], count, bytes);
        dfs_lines_add(&part->text, bytes, count);
    }
    if (part->text.count == part->bytes)
        follow->reading++;
    if (follow->reading < PARTS)
        read_on(follow);
    else
        write_copy(follow);
}

/* Answers ----------------------------------------------------------------------------------------------------------------------- */

static void on_status(struct dfs_auth_follow *follow, const struct dfs_m_status *m)
{
    struct dfs_auth_registry *registry = follow->registry;
    char words[DFS_WORDS_BYTES_MAX];

    if (m->status == DFS_OK) {
        /* A change that came since the question was offered before this answer, and is not taken yet. */
        if (follow->is_taken)
            dfs_auth_registry_heard(registry, follow->asked_mono, follow->asked_wall);
        follow->due = dfs_time_add(registry->clock->now, ASK_EVERY_NS);
        if (is_first(follow))
            give_up(follow, DFS_OK, NULL);
        return;
    }
    if (m->status == DFS_SUPERSEDED && is_first(follow)) {
        dfs_auth_registry_replaced(registry);
        return;
    }
    (void)snprintf(words, sizeof words, "%.*s", (int)m->words.count, m->words.at);
    give_up(follow, (enum dfs_status)m->status, words);
}

static void on_recv(struct dfs_auth_follow *follow)
{
    struct dfs_incoming in;
    enum dfs_status status = DFS_UNAVAILABLE;

    if (is_first(follow) && follow->backup != 0) { /* made so since it connected, and takes nothing more */
        give_up(follow, DFS_OK, NULL);
        return;
    }
    /* After give_up the link is closed, and has nothing more. */
    while (follow->link.conn != 0 && (status = dfs_link_take(&follow->link, &in)) == DFS_OK) {
        const bool is_answer = in.request == follow->asked && follow->asked != 0;

        if (is_answer)
            follow->asked = 0;
        if (in.number == DFS_MSG_BACKUP_FILES && in.request == follow->backup)
            on_offer(follow, in.body);
        else if (in.number == DFS_MSG_BACKUP_DATA && is_answer && follow->reading < PARTS)
            on_page(follow, in.body);
        else if (in.number == DFS_MSG_STATUS && is_answer)
            on_status(follow, in.body);
        else if (is_answer)
            give_up(follow, DFS_BAD_REQUEST, NULL);
        /* Others are answers to questions about texts that have changed since. */
    }
    if (follow->link.conn != 0 && status != DFS_UNAVAILABLE)
        give_up(follow, status, NULL);
}

void dfs_auth_follow_on_event(struct dfs_auth_follow *follow, const struct dfs_event *event)
{
    if (event->kind == DFS_EV_OPEN) {
        dfs_link_opened(&follow->link, event->net.peer);
    } else if (event->kind == DFS_EV_RECV) {
        on_recv(follow);
    } else if (event->kind == DFS_EV_CLOSED) {
        dfs_link_closed(&follow->link);
        give_up(follow, event->net.status != DFS_OK ? event->net.status : DFS_UNREACHABLE,
                event->net.status != DFS_OK ? event->net.words : "connection closed by the server");
    }
}

/* Time -------------------------------------------------------------------------------------------------------------------------- */

/* The copy is on the disk, or could not be written. */
static void end_copy(struct dfs_auth_follow *follow)
{
    struct dfs_auth_registry *registry = follow->registry;

    if (registry->texts_failure != DFS_OK) {
        give_up(follow, registry->texts_failure, "cannot write the primary's accounts and keys to the local disk");
        return;
    }
    follow->is_taken = true;
    dfs_finder_found(&follow->finder);
    dfs_trouble_over(&follow->trouble, registry->env);
    if (registry->rank.heard_s == 0)
        dfs_trace_note(registry->env, DFS_OK, "accounts and keys are in sync with the primary auth server");
    ask_whether_new(follow);
}

static void note_heard(struct dfs_auth_follow *follow)
{
    const struct dfs_auth_rank *rank = &follow->registry->rank;

    if (follow->registry->texts > 0 || rank->heard_s == follow->noted_s ||
        (follow->noted_s != 0 &&
         rank->heard_s < follow->noted_s + follow->registry->config->follow_limit_ns / DFS_SECONDS / NOTED_PARTS))
        return;
    follow->noted_s = rank->heard_s;
    dfs_auth_registry_write_rank(follow->registry, rank);
}

dfs_time_ns dfs_auth_follow_step(struct dfs_auth_follow *follow)
{
    const struct dfs_auth_registry *registry = follow->registry;

    if ((!registry->config->follows && registry->primary.port == 0) || registry->config->only_commands ||
        !registry->rank_known || registry->stopping || registry->rank.place == DFS_AUTH_REPLACED)
        return DFS_NEVER;
    if (is_first(follow) && registry->rank.is_managed) { /* the metadata leader tells its predecessor */
        disconnect(follow);
        return DFS_NEVER;
    }
    if (!dfs_addr_equal(&follow->assigned, &registry->primary))
        follow_assigned(follow);
    if (follow->offered != 0 && !follow->is_taken && follow->reading == PARTS && registry->texts == 0)
        end_copy(follow);
    if (!is_first(follow))
        note_heard(follow);
    if (registry->clock->now < follow->due)
        return follow->due;
    if (follow->link.conn == 0)
        connect_next(follow);
    else if (follow->asked != 0)
        give_up(follow, DFS_TIMEOUT, NULL);
    else if (registry->texts == 0)
        ask_whether_new(follow);
    else
        follow->due = dfs_time_add(registry->clock->now, ASK_EVERY_NS); /* its disk is slow */
    return follow->due;
}
