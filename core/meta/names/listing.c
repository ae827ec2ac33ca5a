#include "core/meta/names/listing.h"

#include "core/base/minmax.h"
#include "core/meta/persist/apply.h"
#include "core/meta/state/order.h"
#include "core/meta/tree/completion.h"
#include "core/meta/tree/object.h"
#include "core/meta/tree/read.h"
#include "core/meta/tree/scope.h"
#include "core/meta/names/look_past.h"

#include <string.h>

/* On the wire, without texts. An object takes less than an item with its state. */
#define PROPERTY_BYTES 8

bool meta_text_begins_with(struct dfs_text text, struct dfs_text prefix)
{
    return text.count >= prefix.count && (prefix.count == 0 || memcmp(text.at, prefix.at, prefix.count) == 0);
}

bool meta_text_precedes(struct dfs_text a, struct dfs_text b)
{
    const size_t common = dfs_min(a.count, b.count);
    const int order = common == 0 ? 0 : memcmp(a.at, b.at, common);

    return order != 0 ? order < 0 : a.count < b.count;
}

static struct dfs_text skip(struct dfs_text text, uint32_t bytes)
{
    return bytes == 0 ? text : (struct dfs_text){text.at + bytes, text.count - bytes};
}

static void *copy(struct dfs_meta *meta, const void *from, size_t count, size_t bytes)
{
    void *to = dfs_arena_take(&meta->scratch, count, bytes);

    DFS_ASSERT(to != NULL);
    return memcpy(to, from, count * bytes);
}

/* The page ----------------------------------------------------------------------------------------------- */

static bool is_wanted(const struct dfs_m_list_objects *body, struct dfs_text name)
{
    for (uint32_t i = 0; i < body->names_count; i++) {
        if (dfs_text_equal(body->names[i].words, name))
            return true;
    }
    return false;
}

static void add_properties(struct meta_listing *listing, const struct meta_version *version,
                           struct dfs_w_object *object)
{
    struct dfs_w_property all[DFS_PROPERTIES_MAX];
    const uint32_t count = meta_version_properties(listing->meta, version, all);

    for (uint32_t i = 0; i < count && object->properties_count < DFS_OBJECT_PROPERTIES_MAX; i++) {
        if (!is_wanted(listing->body, all[i].name))
            continue;
        listing->bytes += PROPERTY_BYTES + all[i].name.count + all[i].value.count;
        all[object->properties_count++] = all[i];
    }
    if (object->properties_count > 0)
        object->properties = copy(listing->meta, all, object->properties_count, sizeof *all);
}

bool meta_listing_add(struct meta_listing *listing, const struct meta_found *found, uint64_t code, struct dfs_text path)
{
    struct dfs_w_object object = {.properties = NULL};

    if (listing->page.objects_count == listing->most)
        return false;
    if (found->version != NULL)
        add_properties(listing, found->version, &object);
    listing->bytes += META_ITEM_BYTES + path.count + (listing->page.versions != NULL ? sizeof code : 0);
    if (listing->bytes > META_PAGE_BYTES_MAX)
        return false;
    meta_item_of(listing->meta, listing->peer, found, &object.item);
    object.item.changed_ns = code != 0
                                 ? meta_history_date_ns(listing->meta, &(struct meta_object_version){*found, code})
                                 : meta_object_date_ns(listing->meta, found);
    if (found->folder != NULL && found->folder->created_ns != 0 && listing->body->wants_created != 0)
        object.item.changed_ns = found->folder->created_ns;
    object.item.name = (struct dfs_text){copy(listing->meta, path.at, path.count, 1), path.count};
    if (listing->page.versions != NULL)
        listing->page.versions[listing->page.versions_count++].value = code;
    listing->page.objects[listing->page.objects_count++] = object;
    return true;
}

void meta_listing_advance(struct meta_listing *listing, struct dfs_text path)
{
    listing->page.next = (struct dfs_text){memcpy(listing->next, path.at, path.count), path.count};
    listing->page.next_version = 0;
}

/* The walk ----------------------------------------------------------------------------------------------- */

bool meta_listing_may_see(const struct meta_listing *listing, struct dfs_text text)
{
    const struct dfs_text path = meta_folder_of(text);

    return listing->peer == NULL || meta_scope_allows(listing->peer, "r", path) ||
           (path.count < text.count && dfs_scope_leads_through(listing->peer->claims.scope, path.at, path.count));
}

static bool is_explicit_object(const struct meta_listing *listing, const struct meta_folder *folder,
                               struct dfs_text text)
{
    return meta_folder_is_key(folder) && text.count <= DFS_PATH_BYTES_MAX &&
           meta_scope_allows(listing->peer, "r", meta_folder_of(text));
}

bool meta_listing_visit(struct meta_listing *listing, const struct meta_path *name, struct dfs_text text)
{
    const struct meta_namespace *ns = listing->meta->ns;
    struct meta_found found = {.name = name};
    bool is_listed;

    if (name->is_folder) {
        found.folder = meta_folder_at(&ns->folders, name->current);
        is_listed = listing->body->recursive != 0 ? is_explicit_object(listing, found.folder, text)
                                                  : text.count <= DFS_PATH_BYTES_MAX;
    } else {
        found.version = meta_path_current(ns, name);
        if (listing->key.top == NULL)
            found = meta_completion_shown(listing->meta, found);
        is_listed = meta_version_is_public(found.version) && meta_version_is_regular(found.version);
    }
    /* This page has no codes, but the dates must be those of versions. */
    const uint64_t code =
        found.version != NULL && listing->key.top != NULL ? dfs_object_code(0, DFS_OBJECT_NULL | DFS_OBJECT_LATEST) : 0;

    if (is_listed && !meta_listing_add(listing, &found, code, text))
        return false;
    meta_listing_advance(listing, text);
    return true;
}

/* `name` of this directory, or if that is NULL, what follows the directory. NULL: the end of `top`. */
static const struct meta_path *or_following(const struct meta_listing *listing, const struct meta_folder *folder,
                                            const struct meta_path *name)
{
    const struct meta_namespace *ns = listing->meta->ns;

    for (; name == NULL && folder != listing->top; folder = meta_folder_parent(ns, folder))
        name = meta_order_next(&ns->paths, meta_path_at(&ns->paths, folder->path));
    return name;
}

const struct meta_path *meta_listing_step(const struct meta_listing *listing, const struct meta_path *name, bool enters)
{
    const struct meta_namespace *ns = listing->meta->ns;
    const struct meta_folder *folder = meta_folder_at(&ns->folders, enters ? name->current : name->folder);

    return or_following(listing, folder,
                        enters ? meta_order_at_least(&ns->paths, folder->first, "", 0)
                               : meta_order_next(&ns->paths, name));
}

const struct meta_path *meta_listing_seek(const struct meta_listing *listing, struct dfs_text key, uint32_t above)
{
    const struct meta_namespace *ns = listing->meta->ns;
    const struct meta_folder *folder = listing->top;
    struct dfs_text rest = skip(key, above);
    const char *slash;

    while (listing->body->recursive != 0 && (slash = memchr(rest.at, '/', rest.count)) != NULL && slash > rest.at) {
        const uint32_t bytes = (uint32_t)(slash - rest.at);
        const meta_path_no found = meta_paths_find(&ns->paths, folder->no, true, rest.at, bytes);

        if (found == 0 || meta_path_at(&ns->paths, found)->height == 0 ||
            (listing->peer != NULL && meta_listing_hides(listing, meta_path_at(&ns->paths, found))) ||
            !meta_listing_may_see(listing, (struct dfs_text){key.at, (uint32_t)(slash + 1 - key.at)}))
            break;
        folder = meta_folder_at(&ns->folders, meta_path_at(&ns->paths, found)->current);
        rest = skip(rest, bytes + 1);
    }
    return or_following(listing, folder, meta_order_above(&ns->paths, folder->first, rest.at, rest.count));
}

void meta_listing_add_top(struct meta_listing *listing, uint32_t above)
{
    const struct dfs_text prefix = listing->body->prefix;

    if (above > 0 && above == prefix.count && is_explicit_object(listing, listing->top, prefix) &&
        meta_listing_add(listing,
                         &(struct meta_found){.folder = meta_folder_at(&listing->meta->ns->folders, listing->top->no)},
                         0, prefix))
        meta_listing_advance(listing, prefix);
}

const struct meta_path *meta_listing_first(const struct meta_listing *listing, struct dfs_text prefix, uint32_t above)
{
    const struct dfs_text rest = skip(prefix, above);

    return meta_order_at_least(&listing->meta->ns->paths, listing->top->first, rest.at, rest.count);
}

uint32_t meta_text_directory_bytes(struct dfs_text path)
{
    uint32_t above = path.count;

    while (above > 0 && path.at[above - 1] != '/')
        above--;
    return above;
}

struct dfs_text meta_listing_text(const struct meta_listing *listing, const struct meta_path *name,
                                  char buffer[DFS_PATH_BYTES_MAX + 1])
{
    struct dfs_text text = meta_path_text_in(listing->meta, name, buffer);

    if (name->is_folder)
        buffer[text.count++] = '/';
    return text;
}

bool meta_listing_hides(const struct meta_listing *listing, const struct meta_path *name)
{
    return name->is_folder &&
           meta_folder_is_history(listing->meta, meta_folder_at(&listing->meta->ns->folders, name->current));
}
