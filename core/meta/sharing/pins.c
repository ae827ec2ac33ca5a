#include "core/meta/sharing/pins.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/meta/sessions/session.h"
#include "core/meta/tree/scope.h"

/* A new token or the rename of a directory can end the access to a file, but leaves its version number as it is. */
#define RECHECK_NS (10 * DFS_SECONDS)

#define PAGES_MAX (META_SESSION_PINS_MAX / DFS_PINS_PAGE_MAX)

/* Pins the version and its entry. Returns whether it is no longer the newest version. */
static bool pin(struct dfs_meta *meta, const struct meta_peer *peer, struct meta_session *session,
                const struct dfs_id *file)
{
    const struct meta_version *version = meta_namespace_file(meta->ns, file);

    if (version != NULL && version->path != 0 && !meta_claims_cover(meta, peer, 'r', version) &&
        !meta_claims_cover(meta, peer, 'w', version))
        return false;
    /* An unknown ID may be that of a commit in flight. */
    meta_pins_add(meta->sessions, &session->next_pins, (struct meta_pin_key){.file = *file});
    if (version == NULL || version->path == 0)
        return true;
    meta_pins_add(meta->sessions, &session->next_pins, (struct meta_pin_key){.entry = version->entry});
    const struct meta_version *clones[META_CLONES_FOUND_MAX];

    /* The right to read lasts only as long as one of the clones, and any of them may leave the scope. */
    for (uint32_t i = meta_claims_clones(meta, peer, version, clones); i-- > 0;)
        meta_pins_add(meta->sessions, &session->next_pins, (struct meta_pin_key){clones[i]->file.id, META_PIN_CLONE});
    return (version->marks & META_VERSION_NEWEST) == 0;
}

/* Pins the entry of an open file whose version has left it. Returns whether it has. */
static bool pin_former_entry(struct dfs_meta *meta, const struct meta_peer *peer, struct meta_session *session,
                             const struct dfs_id *file, uint64_t entry)
{
    const struct meta_version *version = entry == 0 ? NULL : meta_namespace_file(meta->ns, file);
    const struct meta_version *newest =
        version == NULL || version->entry == entry ? NULL : meta_namespace_entry(meta->ns, entry);

    if (newest == NULL || newest->path == 0 ||
        (!meta_claims_cover(meta, peer, 'r', newest) && !meta_claims_cover(meta, peer, 'w', newest)))
        return false;
    meta_pins_add(meta->sessions, &session->next_pins, (struct meta_pin_key){.entry = entry});
    return true;
}

/* The version, if it is the newest one of this entry; otherwise NULL. */
static const struct meta_version *current(const struct dfs_meta *meta, const struct dfs_id *file, uint64_t entry)
{
    const struct meta_version *version = meta_namespace_file(meta->ns, file);

    return version != NULL && version->path != 0 && version->entry == entry &&
                   (version->marks & META_VERSION_NEWEST) != 0
               ? version
               : NULL;
}

/* Pins the next file of the page. */
static void take_file(struct dfs_meta *meta, const struct meta_peer *peer, struct meta_session *session,
                      const struct dfs_id *file, uint64_t entry, struct meta_pin_page *page,
                      struct dfs_m_renewed *renewed)
{
    const uint32_t count_before = session->next_pins.count;
    const bool has_left = pin_former_entry(meta, peer, session, file, entry);

    if (pin(meta, peer, session, file) || has_left)
        renewed->changed[renewed->changed_count++].value = page->files;
    page->files++;
    const struct meta_version *version = page->digest == 0 ? NULL : current(meta, file, entry);

    if (version != NULL && session->next_pins.count == count_before + 2)
        page->versions += version->version;
    else
        page->digest = 0;
}

/* Every link, unlink and move gives a file a higher version number, so the sum reveals them. */
static bool is_unchanged(const struct dfs_meta *meta, struct meta_pin *const *pins, const struct meta_pin_page *page)
{
    uint64_t versions = 0;

    for (size_t i = 0; i < page->files; i++) {
        const struct meta_version *version = current(meta, &pins[2 * i]->key.file, pins[2 * i + 1]->key.entry);

        if (version == NULL)
            return false;
        versions += version->version;
    }
    return versions == page->versions;
}

static void repeat(struct dfs_meta *meta, const struct meta_peer *peer, struct meta_session *session,
                   const struct meta_pin_page *earlier, struct meta_pin_page *page, struct dfs_m_renewed *renewed)
{
    struct meta_pin *const *pins = session->pins.at + earlier->first;

    if (meta->now - earlier->checked_at >= RECHECK_NS || !is_unchanged(meta, pins, earlier)) {
        for (size_t i = 0; i < earlier->files; i++)
            take_file(meta, peer, session, &pins[2 * i]->key.file, pins[2 * i + 1]->key.entry, page, renewed);
        return;
    }
    *page = *earlier;
    page->first = session->next_pins.count;
    for (uint32_t i = 0; i < 2 * earlier->files; i++)
        meta_pins_share(&session->next_pins, pins[i]);
}

/* The same page of the previous list, or NULL. */
static const struct meta_pin_page *earlier_page(const struct meta_session *session, const struct dfs_m_renew *body)
{
    const struct meta_pin_page *page = body->page < session->pins.pages_count ? &session->pins.pages[body->page] : NULL;

    return page != NULL && page->digest != 0 && page->digest == body->digest ? page : NULL;
}

bool meta_pins_take_page(struct dfs_meta *meta, const struct meta_peer *peer, struct meta_session *session,
                         const struct dfs_m_renew *body, struct dfs_m_renewed *renewed)
{
    struct meta_pin_list *list = &session->next_pins;
    const struct meta_pin_page *earlier = body->is_repeat != 0 ? earlier_page(session, body) : NULL;
    const uint32_t files = earlier != NULL ? earlier->files : body->pins_count;
    struct meta_pin_page page = {.digest = files > 0 ? body->digest : 0, .first = list->count, .checked_at = meta->now};

    if (body->is_repeat != 0 && earlier == NULL)
        return true;
    if (files > META_SESSION_PINS_MAX - list->files)
        return false;
    renewed->changed = dfs_arena_take(&meta->scratch, (size_t)files + 1, sizeof *renewed->changed);
    DFS_ASSERT(renewed->changed != NULL);
    if (earlier != NULL)
        repeat(meta, peer, session, earlier, &page, renewed);
    for (uint32_t i = 0; earlier == NULL && i < files; i++)
        take_file(meta, peer, session, &body->pins[i].file, i < body->entries_count ? body->entries[i].entry : 0, &page,
                  renewed);
    renewed->was_repeated = earlier != NULL;
    if (body->page == list->pages_count && body->page < PAGES_MAX) {
        list->pages = dfs_grow_array(list->pages, list->pages_count, sizeof *list->pages);
        list->pages[list->pages_count++] = page;
        renewed->may_repeat = page.digest != 0;
    }
    return true;
}
