/*
 * LIST_OBJECTS: regular files and directories by prefix, in byte order, with some of their properties.
 *
 * A directory sorts as its path with a '/', so it comes just before its contents.
 */
#include "core/base/minmax.h"
#include "core/meta/admit/admit.h"
#include "core/meta/names/look_past.h"
#include "core/meta/persist/apply.h"
#include "core/meta/state/order.h"
#include "core/meta/tree/object.h"
#include "core/meta/tree/read.h"
#include "core/meta/tree/scope.h"

#include <string.h>

/* On the wire, without texts. An object takes less than an item with its state. */
#define PROPERTY_BYTES 8

/* It is above every byte of UTF-8. */
#define BEYOND_TEXT '\xff'

struct listing {
    struct dfs_meta *meta;
    const struct meta_peer *peer;
    const struct dfs_m_list_objects *body;
    const struct meta_folder *top; /* that the prefix names, up to its last '/' */
    struct dfs_m_objects_page page;
    uint32_t most;
    size_t bytes;
    char next[DFS_PATH_BYTES_MAX + 1];
};

static bool begins_with(struct dfs_text text, struct dfs_text prefix)
{
    return text.count >= prefix.count && (prefix.count == 0 || memcmp(text.at, prefix.at, prefix.count) == 0);
}

static bool precedes(struct dfs_text a, struct dfs_text b)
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

static void add_properties(struct listing *listing, const struct meta_version *version, struct dfs_w_object *object)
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

/* false: the page is full. */
static bool add(struct listing *listing, const struct meta_found *found, struct dfs_text path)
{
    struct dfs_w_object object = {.properties = NULL};

    if (listing->page.objects_count == listing->most)
        return false;
    if (found->version != NULL)
        add_properties(listing, found->version, &object);
    listing->bytes += META_ITEM_BYTES + path.count;
    if (listing->bytes > META_PAGE_BYTES_MAX)
        return false;
    meta_item_of(listing->meta, listing->peer, found, &object.item);
    object.item.changed_ns = meta_object_date_ns(listing->meta, found);
    if (found->folder != NULL && found->folder->created_ns != 0 && listing->body->wants_created != 0)
        object.item.changed_ns = found->folder->created_ns;
    object.item.name = (struct dfs_text){copy(listing->meta, path.at, path.count, 1), path.count};
    listing->page.objects[listing->page.objects_count++] = object;
    return true;
}

/* The next page begins after this path, which the peer must be allowed to know. */
static void advance(struct listing *listing, struct dfs_text path)
{
    listing->page.next = (struct dfs_text){memcpy(listing->next, path.at, path.count), path.count};
}

/* The walk ----------------------------------------------------------------------------------------------- */

/* Whether the peer may know of this path. That of a directory ends in '/'. */
static bool may_see(const struct listing *listing, struct dfs_text text)
{
    const struct dfs_text path = meta_folder_of(text);

    return meta_scope_allows(listing->peer, "r", path) ||
           (path.count < text.count && dfs_scope_leads_through(listing->peer->claims.scope, path.at, path.count));
}

static bool is_explicit_object(const struct listing *listing, const struct meta_folder *folder, struct dfs_text text)
{
    return meta_folder_is_key(folder) && text.count <= DFS_PATH_BYTES_MAX &&
           meta_scope_allows(listing->peer, "r", meta_folder_of(text));
}

/* Lists a name that the peer may see, if it is an object or stands for others. false: the page is full. */
static bool visit(struct listing *listing, const struct meta_path *name, struct dfs_text text)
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
        is_listed = meta_version_is_regular(found.version) && !meta_version_is_reserved(found.version);
    }
    if (is_listed && !add(listing, &found, text))
        return false;
    advance(listing, text);
    return true;
}

/* `name` of this directory, or if that is NULL, what follows the directory. NULL: the end of `top`. */
static const struct meta_path *or_following(const struct listing *listing, const struct meta_folder *folder,
                                            const struct meta_path *name)
{
    const struct meta_namespace *ns = listing->meta->ns;

    for (; name == NULL && folder != listing->top; folder = meta_folder_parent(ns, folder))
        name = meta_order_next(&ns->paths, meta_path_at(&ns->paths, folder->path));
    return name;
}

static const struct meta_path *step(const struct listing *listing, const struct meta_path *name, bool enters)
{
    const struct meta_namespace *ns = listing->meta->ns;
    const struct meta_folder *folder = meta_folder_at(&ns->folders, enters ? name->current : name->folder);

    return or_following(listing, folder,
                        enters ? meta_order_at_least(&ns->paths, folder->first, "", 0)
                               : meta_order_next(&ns->paths, name));
}

/* The first name above `key`, whose first `above` bytes name `top`. */
static const struct meta_path *seek(const struct listing *listing, struct dfs_text key, uint32_t above)
{
    const struct meta_namespace *ns = listing->meta->ns;
    const struct meta_folder *folder = listing->top;
    struct dfs_text rest = skip(key, above);
    const char *slash;

    while (listing->body->recursive != 0 && (slash = memchr(rest.at, '/', rest.count)) != NULL && slash > rest.at) {
        const uint32_t bytes = (uint32_t)(slash - rest.at);
        const meta_path_no found = meta_paths_find(&ns->paths, folder->no, true, rest.at, bytes);

        if (found == 0 || meta_path_at(&ns->paths, found)->height == 0 ||
            !may_see(listing, (struct dfs_text){key.at, (uint32_t)(slash + 1 - key.at)}))
            break;
        folder = meta_folder_at(&ns->folders, meta_path_at(&ns->paths, found)->current);
        rest = skip(rest, bytes + 1);
    }
    return or_following(listing, folder, meta_order_above(&ns->paths, folder->first, rest.at, rest.count));
}

static void walk(struct listing *listing, const struct meta_path *name)
{
    char buffer[DFS_PATH_BYTES_MAX + 1];

    for (uint32_t looks = 0; name != NULL; looks++) {
        struct dfs_text text = meta_path_text_in(listing->meta, name, buffer);

        if (name->is_folder)
            buffer[text.count++] = '/';
        if (!begins_with(text, listing->body->prefix))
            return;
        const bool is_visible = may_see(listing, text);

        if (looks == listing->meta->config.bounds.list_looks || (is_visible && !visit(listing, name, text))) {
            listing->page.more = 1;
            return;
        }
        name = step(listing, name, is_visible && name->is_folder && listing->body->recursive != 0);
    }
}

/* From the beginning of the prefix, whose first `above` bytes name `top`. */
static void list_all(struct listing *listing, struct meta_folder *top, uint32_t above)
{
    const struct dfs_text prefix = listing->body->prefix;
    const struct dfs_text rest = skip(prefix, above);

    if (above > 0 && rest.count == 0 && is_explicit_object(listing, top, prefix) &&
        add(listing, &(struct meta_found){.folder = top}, prefix))
        advance(listing, prefix);
    walk(listing, meta_order_at_least(&listing->meta->ns->paths, top->first, rest.at, rest.count));
}

static void list(struct listing *listing)
{
    const struct dfs_m_list_objects *body = listing->body;
    char buffer[DFS_PATH_BYTES_MAX + 2];
    struct dfs_text after = {buffer, body->after.count};
    uint32_t above = body->prefix.count;

    while (above > 0 && body->prefix.at[above - 1] != '/')
        above--;
    struct meta_folder *top =
        meta_find(listing->meta, meta_folder_of((struct dfs_text){body->prefix.at, above}), DFS_KIND_FOLDER).folder;

    if (top == NULL || above == 1) /* no path begins with '/' */
        return;
    listing->top = top;
    if (after.count > 0)
        memcpy(buffer, body->after.at, after.count);
    if (after.count > 0 && body->skips_below != 0)
        buffer[after.count++] = BEYOND_TEXT;
    if (after.count == 0 || precedes(after, body->prefix))
        list_all(listing, top, above);
    else if (begins_with(after, body->prefix))
        walk(listing, seek(listing, after, above));
}

struct meta_intent meta_intent_list_objects(struct dfs_m_list_objects *body)
{
    return (struct meta_intent){.target = {.path = &body->prefix,
                                           .modes = "r",
                                           .is_prefix = true,
                                           .may_pass = true,
                                           .reach = body->recursive != 0 ? META_REACH_TREE : META_REACH_NAME}};
}

struct meta_result meta_on_list_objects(struct dfs_meta *meta, struct meta_request *request,
                                        const struct dfs_m_list_objects *body)
{
    struct listing listing = {
        .meta = meta, .peer = request->peer, .body = body, .most = meta_entries_max(meta, body->limit)};

    listing.page.objects = dfs_arena_take(&meta->scratch, listing.most, sizeof *listing.page.objects);
    DFS_ASSERT(listing.page.objects != NULL);
    list(&listing);
    listing.page.now_ms = meta->wall / DFS_MILLISECONDS;
    if (listing.page.more == 0)
        listing.page.next = dfs_text_of("");
    else if (listing.page.next.count == 0)
        return meta_status(DFS_TOO_LARGE, "cannot list this prefix: it matches too many entries that you have no "
                                          "permission to see; list a longer prefix");
    return meta_answer(meta, request, &listing.page);
}
