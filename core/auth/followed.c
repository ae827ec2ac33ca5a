#include "core/auth/followed.h"

#include "core/base/mac.h"
#include "core/base/minmax.h"
#include "core/base/mem.h"
#include "core/env/trace.h"
#include "core/wire/bytes_8.h"

#include <stdio.h>
#include <string.h>

#define TEXTS (DFS_AUTH_KEYS + 1)

/* A change waits for so long for those that follow: they write it to their disks. */
#define HELD_NS (2 * DFS_SECONDS)

/* A secondary polls once a second. */
#define RESPONDS_NS (3 * DFS_SECONDS)

static bool has_quorum(void *ctx, uint64_t edition)
{
    struct dfs_auth_followed *followed = ctx;
    uint32_t servers = 1;

    dfs_list_each(at, &followed->all)
    {
        const struct dfs_auth_follower *follower = dfs_container_of(at, struct dfs_auth_follower, link);

        servers += follower->has >= edition && followed->registry->clock->now - follower->polled_at < RESPONDS_NS;
    }
    return servers >= followed->registry->order.quorum;
}

static bool hold(void *ctx, uint64_t command)
{
    struct dfs_auth_followed *followed = ctx;

    if (dfs_list_empty(&followed->all) && !followed->registry->rank.is_managed)
        return false;
    struct dfs_auth_held *held = dfs_alloc_zero(sizeof *held);

    held->command = command;
    held->edition = dfs_auth_registry_edition(followed->registry);
    held->due = dfs_time_add(followed->registry->clock->now, HELD_NS);
    dfs_list_push(&followed->held, &held->link);
    return true;
}

void dfs_auth_followed_init(struct dfs_auth_followed *followed, struct dfs_auth_registry *registry)
{
    followed->registry = registry;
    dfs_list_init(&followed->all);
    dfs_list_init(&followed->held);
    registry->holds = hold;
    registry->has_quorum = has_quorum;
    registry->holds_ctx = followed;
}

static void drop_texts(struct dfs_auth_followed *followed)
{
    for (size_t i = 0; i < TEXTS; i++)
        dfs_lines_close(&followed->texts[i]);
    followed->told = 0;
}

void dfs_auth_followed_close(struct dfs_auth_followed *followed)
{
    struct dfs_list *at;

    while ((at = dfs_list_pop(&followed->held)) != NULL)
        dfs_free(dfs_container_of(at, struct dfs_auth_held, link));
    drop_texts(followed);
}

/* The texts as they are on the disk. Their names change with them, so that nobody puts parts of two together. */
static void make_texts(struct dfs_auth_followed *followed)
{
    const struct dfs_auth_registry *registry = followed->registry;

    drop_texts(followed);
    dfs_accounts_write(&registry->accounts, &followed->texts[DFS_AUTH_ACCOUNTS]);
    dfs_signing_keys_write(&registry->keys, &followed->texts[DFS_AUTH_KEYS]);
    (void)snprintf(followed->names[DFS_AUTH_ACCOUNTS], sizeof followed->names[0], "accounts-%llu",
                   (unsigned long long)registry->accounts_store.version);
    (void)snprintf(followed->names[DFS_AUTH_KEYS], sizeof followed->names[0], "keys-%llu",
                   (unsigned long long)registry->keys_store.version);
    followed->told = dfs_auth_registry_edition(registry);
}

static void tell(const struct dfs_auth_followed *followed, const struct dfs_auth_follower *follower)
{
    struct dfs_w_backup_file files[TEXTS];
    const struct dfs_m_backup_files answer = {.position = followed->told,
                                              .taken_ms = followed->registry->clock->wall / DFS_MILLISECONDS,
                                              .files_count = TEXTS,
                                              .files = files};

    for (size_t i = 0; i < TEXTS; i++)
        files[i] =
            (struct dfs_w_backup_file){.name = dfs_text_of(followed->names[i]), .size_bytes = followed->texts[i].count};
    dfs_link_send(follower->wire, follower->request, DFS_MSG_BACKUP_FILES, &answer);
}

/* false: this server has nothing to give, and said so. */
static bool is_first(const struct dfs_auth_registry *registry, struct dfs_link *link, uint32_t request)
{
    if (dfs_auth_registry_is_ready(registry) && registry->rank.place == DFS_AUTH_FIRST)
        return true;
    dfs_link_send_status(
        link, request, DFS_UNAVAILABLE,
        registry->rank.place == DFS_AUTH_FIRST ? "the primary auth server is still loading its accounts"
        : registry->rank.is_managed            ? "that auth server is a secondary at present"
                                    : "\"follow\" points to a secondary auth server; set it to the primary's address");
    return false;
}

void dfs_auth_on_backup(struct dfs_auth_followed *followed, struct dfs_auth_follower *follower, struct dfs_link *link,
                        uint32_t request)
{
    if (!is_first(followed->registry, link, request))
        return;
    if (followed->told == 0)
        make_texts(followed);
    if (follower->wire == NULL) {
        dfs_list_push(&followed->all, &follower->link);
        followed->count++;
    }
    follower->wire = link;
    follower->request = request;
    tell(followed, follower);
}

/* The bytes from `offset` on. */
static void send_page(struct dfs_link *link, uint32_t request, const struct dfs_lines *text, uint64_t offset)
{
    const size_t left = text->count - (size_t)offset;
    const size_t count = left < DFS_BACKUP_PAGE_BYTES ? left : DFS_BACKUP_PAGE_BYTES;
    const size_t items = dfs_bytes_8_parts(count);
    struct dfs_w_bytes_8 *bytes = dfs_alloc_zero_array(items, sizeof *bytes);
    const struct dfs_m_backup_data answer = {
        .offset = offset, .count = (uint32_t)count, .bytes_count = (uint32_t)items, .bytes = bytes};

    if (count > 0)
        dfs_bytes_8_write(text->text + offset, count, bytes);
    dfs_link_send(link, request, DFS_MSG_BACKUP_DATA, &answer);
    dfs_wipe(bytes, items * sizeof *bytes);
    dfs_free(bytes);
}

void dfs_auth_on_backup_read(struct dfs_auth_followed *followed, struct dfs_link *link, uint32_t request,
                             const struct dfs_m_backup_read *m)
{
    if (!is_first(followed->registry, link, request))
        return;
    for (size_t i = 0; i < TEXTS && followed->told != 0; i++) {
        if (dfs_text_equal(m->name, dfs_text_of(followed->names[i])) && m->offset <= followed->texts[i].count) {
            send_page(link, request, &followed->texts[i], m->offset);
            return;
        }
    }
    dfs_link_send_status(
        link, request, DFS_NOT_FOUND,
        "the accounts or keys changed while the secondary was copying them; the copy must start again");
}

void dfs_auth_on_backup_end(struct dfs_auth_followed *followed, struct dfs_auth_follower *follower,
                            struct dfs_link *link, uint32_t request, const struct dfs_m_backup_end *m)
{
    struct dfs_auth_registry *registry = followed->registry;
    const uint64_t turn = dfs_auth_edition_turn(m->position);

    follower->has = m->position;
    follower->polled_at = registry->clock->now;
    if (!registry->rank_known) {
        dfs_link_send_status(link, request, DFS_UNAVAILABLE, "the primary auth server is still loading its accounts");
    } else if (follower->wire != NULL &&
               (registry->rank.place != DFS_AUTH_FIRST || dfs_auth_registry_is_cut_off(registry))) {
        dfs_link_send_status(link, request, DFS_UNAVAILABLE, "that auth server may no longer be the primary");
    } else if (registry->rank.place != DFS_AUTH_FIRST || turn == registry->rank.turn) {
        dfs_link_send_status(link, request, DFS_OK, NULL);
    } else if (turn > registry->rank.turn) {
        dfs_auth_registry_replaced(registry);
        dfs_link_send_status(link, request, DFS_OK, NULL);
    } else {
        dfs_link_send_status(link, request, DFS_SUPERSEDED,
                             "this auth server is no longer the primary: another one has been promoted");
    }
}

void dfs_auth_follower_gone(struct dfs_auth_followed *followed, struct dfs_auth_follower *follower)
{
    if (follower->wire == NULL)
        return;
    dfs_list_remove(&follower->link);
    followed->count--;
    follower->wire = NULL;
    if (dfs_list_empty(&followed->all))
        drop_texts(followed);
}

/* The edition that all who follow have. */
static uint64_t all_have(struct dfs_auth_followed *followed)
{
    uint64_t least = UINT64_MAX;

    dfs_list_each(at, &followed->all)
    {
        const struct dfs_auth_follower *follower = dfs_container_of(at, struct dfs_auth_follower, link);

        least = follower->has < least ? follower->has : least;
    }
    return least;
}

static dfs_time_ns settle(struct dfs_auth_followed *followed)
{
    const struct dfs_auth_registry *registry = followed->registry;
    const uint64_t copied = all_have(followed);

    if (!dfs_list_empty(&followed->all) && copied == followed->told)
        followed->settled = dfs_max(followed->settled, copied);
    dfs_list_each(at, &followed->held)
    {
        const struct dfs_auth_held *held = dfs_container_of(at, struct dfs_auth_held, link);
        const bool is_late = registry->clock->now >= held->due;

        if (held->edition <= followed->settled)
            continue;
        if (copied < held->edition && !is_late && !registry->stopping)
            return held->due;
        if (copied < held->edition && is_late)
            dfs_trace_note(registry->env, DFS_TIMEOUT,
                           "an account or key change has not reached all secondary auth servers yet; "
                           "if this persists, check that they are running");
        followed->settled = held->edition;
    }
    return DFS_NEVER;
}

/* The change cannot be taken back, because a secondary may have stored it without being heard. */
static const char *why_unconfirmed(struct dfs_auth_followed *followed, uint64_t edition)
{
    if (followed->registry->rank.place == DFS_AUTH_FIRST && !has_quorum(followed, edition))
        return "the change was written here, but may be undone: too few secondary auth servers have stored it. It "
               "takes full effect when they return, unless this server is replaced first; see dfs status, then check "
               "the result on the primary";
    return "the change was written here, but may be undone: no metadata leader has recorded it; see dfs status, then "
           "repeat the command on the primary";
}

static dfs_time_ns answer_held(struct dfs_auth_followed *followed)
{
    struct dfs_auth_registry *registry = followed->registry;
    const struct dfs_m_auth_order *order = &registry->order;
    struct dfs_list *at;

    while ((at = dfs_list_first(&followed->held)) != NULL) {
        struct dfs_auth_held *held = dfs_container_of(at, struct dfs_auth_held, link);
        const dfs_time_ns until = dfs_time_add(
            held->due, DFS_AUTH_LEADER_WAIT_NS + (order->recorded >= held->edition ? DFS_AUTH_LEASE_NS : 0));
        const bool is_deposed = registry->rank.place == DFS_AUTH_FOLLOWS;
        const bool is_recorded = order->is_primary && order->enforced >= held->edition;

        if (!is_deposed && held->edition > followed->settled)
            return DFS_NEVER;
        if (!is_deposed && (is_recorded || !registry->rank.is_managed))
            dfs_auth_registry_answer(registry, held->command, DFS_OK, NULL);
        else if (!is_deposed && registry->clock->now < until && !registry->stopping)
            return until;
        else
            dfs_auth_registry_answer(registry, held->command, DFS_UNAVAILABLE,
                                     why_unconfirmed(followed, held->edition));
        dfs_list_remove(&held->link);
        dfs_free(held);
    }
    return DFS_NEVER;
}

dfs_time_ns dfs_auth_followed_step(struct dfs_auth_followed *followed)
{
    if (!dfs_list_empty(&followed->all) && followed->registry->rank.place == DFS_AUTH_FIRST &&
        followed->told != dfs_auth_registry_edition(followed->registry)) {
        make_texts(followed);
        dfs_list_each(at, &followed->all)
        {
            tell(followed, dfs_container_of(at, struct dfs_auth_follower, link));
        }
    }
    const dfs_time_ns due = settle(followed);

    return dfs_time_min(due, answer_held(followed));
}
