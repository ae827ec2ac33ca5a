#include "core/meta/state/sessions.h"

#include "core/base/assert.h"
#include "core/base/list.h"
#include "core/base/mem.h"

#include <string.h>

static int compare(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static int session_order(const struct dfs_avl_node *a, const struct dfs_avl_node *b)
{
    return compare(dfs_container_of_const(a, struct meta_session, by_id)->id,
                   dfs_container_of_const(b, struct meta_session, by_id)->id);
}

static int entry_first(const struct dfs_avl_node *a, const struct dfs_avl_node *b)
{
    const struct meta_hold *left = dfs_container_of_const(a, struct meta_hold, by_entry);
    const struct meta_hold *right = dfs_container_of_const(b, struct meta_hold, by_entry);

    return left->entry != right->entry ? compare(left->entry, right->entry) : compare(left->session, right->session);
}

static int session_first(const struct dfs_avl_node *a, const struct dfs_avl_node *b)
{
    const struct meta_hold *left = dfs_container_of_const(a, struct meta_hold, by_session);
    const struct meta_hold *right = dfs_container_of_const(b, struct meta_hold, by_session);

    return left->session != right->session ? compare(left->session, right->session)
                                           : compare(left->entry, right->entry);
}

static int truncation_order(const struct dfs_avl_node *a, const struct dfs_avl_node *b)
{
    const struct meta_truncation *left = dfs_container_of_const(a, struct meta_truncation, by_entry);
    const struct meta_truncation *right = dfs_container_of_const(b, struct meta_truncation, by_entry);

    return left->entry != right->entry ? compare(left->entry, right->entry) : compare(left->session, right->session);
}

static int writer_order(const struct dfs_avl_node *a, const struct dfs_avl_node *b)
{
    const struct meta_writer *left = dfs_container_of_const(a, struct meta_writer, by_entry);
    const struct meta_writer *right = dfs_container_of_const(b, struct meta_writer, by_entry);

    return left->entry != right->entry ? compare(left->entry, right->entry) : compare(left->session, right->session);
}

void meta_sessions_init(struct meta_sessions *sessions, uint64_t seed)
{
    dfs_avl_init(&sessions->all, session_order);
    dfs_avl_init(&sessions->holds_by_entry, entry_first);
    dfs_avl_init(&sessions->holds_by_session, session_first);
    dfs_avl_init(&sessions->truncations, truncation_order);
    dfs_avl_init(&sessions->writers, writer_order);
    dfs_map_init(&sessions->pins, offsetof(struct meta_pin, key), sizeof(struct meta_pin_key), seed);
}

void meta_sessions_close(struct meta_sessions *sessions)
{
    struct meta_session *session;

    while ((session = meta_sessions_after(sessions, 0)) != NULL)
        meta_sessions_remove(sessions, session);
    dfs_map_close(&sessions->pins);
}

/* Sessions ----------------------------------------------------------------------------------------------- */

struct meta_session *meta_sessions_after(const struct meta_sessions *sessions, uint64_t id)
{
    struct meta_session *found = NULL;

    for (struct dfs_avl_node *at = sessions->all.root; at != NULL;) {
        struct meta_session *session = dfs_container_of(at, struct meta_session, by_id);

        found = session->id > id ? session : found;
        at = session->id > id ? at->left : at->right;
    }
    return found;
}

struct meta_session *meta_sessions_find(const struct meta_sessions *sessions, uint64_t id)
{
    struct meta_session *session = id == 0 ? NULL : meta_sessions_after(sessions, id - 1);

    return session != NULL && session->id == id ? session : NULL;
}

struct meta_session *meta_sessions_add(struct meta_sessions *sessions, uint64_t id)
{
    struct meta_session *session = meta_sessions_find(sessions, id);

    DFS_ASSERT(id != 0);
    if (session != NULL)
        return session;
    session = dfs_alloc_zero(sizeof *session);
    session->id = id;
    dfs_list_init(&session->truncations);
    dfs_list_init(&session->writers);
    (void)dfs_avl_insert(&sessions->all, &session->by_id);
    return session;
}

void meta_sessions_remove(struct meta_sessions *sessions, struct meta_session *session)
{
    const struct meta_hold *hold;

    while ((hold = meta_holds_of_session(sessions, session->id, 0)) != NULL)
        meta_holds_assign(sessions, session, hold->entry, false, &(struct dfs_ranges){.count = 0});
    for (const struct dfs_list *at; (at = dfs_list_first(&session->truncations)) != NULL;)
        meta_truncations_remove(sessions, session->id, dfs_container_of_const(at, struct meta_truncation, link)->entry);
    dfs_list_each(at, &session->writers) meta_writers_remove(sessions, dfs_container_of(at, struct meta_writer, link));
    meta_session_set_lapsed(session, false);
    dfs_free(session->unreported);
    meta_pins_clear(sessions, &session->pins);
    meta_pins_clear(sessions, &session->next_pins);
    dfs_avl_remove(&sessions->all, &session->by_id);
    dfs_free(session);
}

/* Holds -------------------------------------------------------------------------------------------------- */

struct meta_hold *meta_holds_of_entry(const struct meta_sessions *sessions, uint64_t entry, uint64_t after_session)
{
    const struct meta_hold probe = {.entry = entry, .session = after_session + 1};
    struct dfs_avl_node *at = dfs_avl_at_least(&sessions->holds_by_entry, &probe.by_entry);
    struct meta_hold *hold = at == NULL ? NULL : dfs_container_of(at, struct meta_hold, by_entry);

    return hold != NULL && hold->entry == entry && hold->session > after_session ? hold : NULL;
}

struct meta_hold *meta_holds_of_session(const struct meta_sessions *sessions, uint64_t session, uint64_t after_entry)
{
    const struct meta_hold probe = {.entry = after_entry + 1, .session = session};
    struct dfs_avl_node *at = dfs_avl_at_least(&sessions->holds_by_session, &probe.by_session);
    struct meta_hold *hold = at == NULL ? NULL : dfs_container_of(at, struct meta_hold, by_session);

    return hold != NULL && hold->session == session && hold->entry > after_entry ? hold : NULL;
}

struct meta_hold *meta_holds_find(const struct meta_sessions *sessions, uint64_t session, uint64_t entry)
{
    struct meta_hold *hold = meta_holds_of_session(sessions, session, entry - 1);

    return hold != NULL && hold->entry == entry ? hold : NULL;
}

void meta_holds_assign(struct meta_sessions *sessions, struct meta_session *session, uint64_t entry, bool reserves,
                       const struct dfs_ranges *locks)
{
    struct meta_hold *hold = meta_holds_find(sessions, session->id, entry);

    DFS_ASSERT(entry != 0);
    if (hold == NULL) {
        hold = dfs_alloc_zero(sizeof *hold);
        hold->entry = entry;
        hold->session = session->id;
        (void)dfs_avl_insert(&sessions->holds_by_entry, &hold->by_entry);
        (void)dfs_avl_insert(&sessions->holds_by_session, &hold->by_session);
    }
    session->ranges = session->ranges - hold->locks.count + locks->count;
    session->locked_files = session->locked_files - (hold->locks.count > 0) + (locks->count > 0);
    session->reservations = session->reservations - hold->reserves + reserves;
    hold->reserves = reserves;
    dfs_ranges_assign(&hold->locks, locks);
    if (reserves || hold->locks.count > 0)
        return;
    dfs_avl_remove(&sessions->holds_by_entry, &hold->by_entry);
    dfs_avl_remove(&sessions->holds_by_session, &hold->by_session);
    dfs_free(hold);
}

/* Truncations -------------------------------------------------------------------------------------------- */

struct meta_truncation *meta_truncations_of_entry(const struct meta_sessions *sessions, uint64_t entry,
                                                  uint64_t after_session)
{
    const struct meta_truncation probe = {.entry = entry, .session = after_session + 1};
    struct dfs_avl_node *at = dfs_avl_at_least(&sessions->truncations, &probe.by_entry);
    struct meta_truncation *found = at == NULL ? NULL : dfs_container_of(at, struct meta_truncation, by_entry);

    return found != NULL && found->entry == entry && found->session > after_session ? found : NULL;
}

struct meta_truncation *meta_truncations_add(struct meta_sessions *sessions, struct meta_session *session,
                                             uint64_t entry)
{
    struct meta_truncation *truncation = dfs_alloc_zero(sizeof *truncation);

    truncation->entry = entry;
    truncation->session = session->id;
    (void)dfs_avl_insert(&sessions->truncations, &truncation->by_entry);
    dfs_list_push(&session->truncations, &truncation->link);
    session->truncations_count++;
    return truncation;
}

void meta_truncations_remove(struct meta_sessions *sessions, uint64_t session, uint64_t entry)
{
    struct meta_truncation *truncation = meta_truncations_of_entry(sessions, entry, session - 1);

    if (truncation == NULL || truncation->session != session)
        return;
    meta_sessions_find(sessions, session)->truncations_count--;
    dfs_avl_remove(&sessions->truncations, &truncation->by_entry);
    dfs_list_remove(&truncation->link);
    dfs_free(truncation);
}

/* Writers ------------------------------------------------------------------------------------------------ */

struct meta_writer *meta_writers_after(const struct meta_sessions *sessions, uint64_t entry, uint64_t session)
{
    const struct meta_writer probe = {.entry = entry, .session = session + 1};
    struct dfs_avl_node *at = dfs_avl_at_least(&sessions->writers, &probe.by_entry);

    return at == NULL ? NULL : dfs_container_of(at, struct meta_writer, by_entry);
}

void meta_writers_add(struct meta_sessions *sessions, struct meta_session *session, uint64_t entry)
{
    struct meta_writer *writer = dfs_alloc_zero(sizeof *writer);

    writer->entry = entry;
    writer->session = session->id;
    (void)dfs_avl_insert(&sessions->writers, &writer->by_entry);
    dfs_list_push(&session->writers, &writer->link);
    session->writers_count++;
}

void meta_writers_remove(struct meta_sessions *sessions, struct meta_writer *writer)
{
    meta_sessions_find(sessions, writer->session)->writers_count--;
    dfs_avl_remove(&sessions->writers, &writer->by_entry);
    dfs_list_remove(&writer->link);
    dfs_free(writer);
}

/* Pins --------------------------------------------------------------------------------------------------- */

void meta_pins_share(struct meta_pin_list *list, struct meta_pin *pin)
{
    pin->holders++;
    if (list->count == list->room) {
        list->room = list->room == 0 ? 16 : 2 * list->room;
        list->at = dfs_realloc_array(list->at, list->room, sizeof(struct meta_pin *));
    }
    list->at[list->count++] = pin;
    list->files += pin->key.entry == 0;
}

void meta_pins_add(struct meta_sessions *sessions, struct meta_pin_list *list, struct meta_pin_key key)
{
    struct meta_pin *pin = dfs_map_find(&sessions->pins, &key);

    if (pin == NULL) {
        pin = dfs_alloc_zero(sizeof *pin);
        pin->key = key;
        dfs_map_insert(&sessions->pins, pin);
    }
    meta_pins_share(list, pin);
}

void meta_pins_clear(struct meta_sessions *sessions, struct meta_pin_list *list)
{
    for (uint32_t i = 0; i < list->count; i++) {
        if (--list->at[i]->holders == 0)
            dfs_free(dfs_map_remove(&sessions->pins, &list->at[i]->key));
    }
    dfs_free(list->at);
    dfs_free(list->pages);
    *list = (struct meta_pin_list){.count = 0};
}

bool meta_pins_have(const struct meta_sessions *sessions, struct meta_pin_key key)
{
    return dfs_map_find(&sessions->pins, &key) != NULL;
}

bool meta_pins_have_live(const struct meta_sessions *sessions, struct meta_pin_key key)
{
    const struct meta_pin *pin = dfs_map_find(&sessions->pins, &key);

    return pin != NULL && pin->holders > pin->lapsed;
}

void meta_session_set_lapsed(struct meta_session *session, bool has_lapsed)
{
    for (uint32_t i = 0; i < session->pins.count && has_lapsed != session->has_lapsed; i++) {
        struct meta_pin *pin = session->pins.at[i];

        pin->lapsed = has_lapsed ? pin->lapsed + 1 : pin->lapsed - 1;
        DFS_ASSERT(pin->lapsed <= pin->holders);
    }
    session->has_lapsed = has_lapsed;
}

/* A mount reports within seconds, so only one that has stopped doing so comes near this. */
#define UNREPORTED_MAX 65536

void meta_unreported_add(struct meta_session *session, struct meta_unreported version)
{
    if (session->unreported_count == UNREPORTED_MAX)
        return;
    session->unreported = dfs_grow_array(session->unreported, session->unreported_count, sizeof *session->unreported);
    session->unreported[session->unreported_count++] = version;
}

static void unreported_drop(struct meta_session *session, uint32_t count)
{
    session->unreported_count -= count;
    if (session->unreported_count > 0) {
        memmove(session->unreported, session->unreported + count,
                session->unreported_count * sizeof *session->unreported);
        return;
    }
    dfs_free(session->unreported);
    session->unreported = NULL;
}

void meta_unreported_prune(struct meta_session *session)
{
    uint32_t count = 0;

    while (count < session->unreported_count && session->unreported[count].at < session->reported_at)
        count++;
    unreported_drop(session, count);
}

void meta_unreported_pin(struct meta_sessions *sessions, struct meta_session *session)
{
    DFS_ASSERT(!session->has_lapsed);
    for (uint32_t i = 0; i < session->unreported_count; i++) {
        meta_pins_add(sessions, &session->pins, (struct meta_pin_key){.file = session->unreported[i].file});
        meta_pins_add(sessions, &session->pins, (struct meta_pin_key){.entry = session->unreported[i].entry});
    }
    unreported_drop(session, session->unreported_count);
}
