/* Compares replies with the tree. */
#include "core/base/minmax.h"
#include "sim/model/tree_internal.h"

#include <string.h>

/* One name --------------------------------------------------------------------------------------------------------- */

/* Each function returns what is wrong, or NULL. */

static const char *times_misfit(const struct sim_tree_step *step, const struct sim_tree_node *node,
                                const struct dfs_w_item *item)
{
    const struct sim_tree_request *request = &step->request;
    const struct sim_tree_inode *inode = node->inode;
    const uint64_t modified_ns = item->attributes.modified_ns;

    if ((inode->known & DFS_SETS_MODIFIED) != 0
            ? modified_ns != inode->attributes.modified_ns
            : inode->modified_least_ns != 0 && (int64_t)modified_ns < (int64_t)inode->modified_least_ns)
        return "modification time";
    if (request->wants_created && inode->is.kind == DFS_KIND_FOLDER)
        return NULL;
    if (request->verb != SIM_TREE_LIST_OBJECTS && !(request->verb == SIM_TREE_LOOK && request->is_object))
        return item->changed_ns < inode->changed_least_ns ? "change time" : NULL;
    const struct sim_tree_version *version = sim_tree_version_of(step->tree, inode);

    if (version == NULL || version->is_adopted)
        return sim_tree_date_misfit(node, item->changed_ns);
    return item->changed_ns != modified_ns ? "object date (it must not change when the version moves)" : NULL;
}

static const char *attributes_misfit(const struct sim_tree_step *step, const struct sim_tree_node *node,
                                     const struct dfs_w_item *item)
{
    struct sim_tree_inode *inode = node->inode;
    const struct dfs_w_attributes *told = &item->attributes;
    const char *misfit = times_misfit(step, node, item);

    if ((inode->known & DFS_SETS_MODE) != 0 && inode->attributes.mode != told->mode &&
        (!step->tree->has_acls || inode->exact_xattrs != NULL))
        return "mode";
    if (((inode->known & DFS_SETS_UID) != 0 && inode->attributes.uid != told->uid) ||
        ((inode->known & DFS_SETS_GID) != 0 && inode->attributes.gid != told->gid))
        return "owner";
    sim_tree_set(inode, DFS_SETS_ALL, told);
    return misfit;
}

static const char *content_misfit(const struct sim_tree_inode *inode, uint64_t version, const struct dfs_id *file,
                                  const uint64_t *size_bytes)
{
    if (inode->is.kind == DFS_KIND_FOLDER)
        return NULL;
    if ((version != 0 && version != inode->is.version) ||
        (!dfs_id_is_zero(file) && !dfs_id_equal(file, &inode->is.file)))
        return "version";
    return size_bytes != NULL && *size_bytes != inode->is.size_bytes ? "size" : NULL;
}

static const char *item_misfit(const struct sim_tree_step *step, const struct sim_tree_node *node,
                               const struct dfs_w_item *item)
{
    const struct sim_tree_inode *inode = node->inode;
    const char *misfit = content_misfit(inode, item->version, &item->file, &item->size_bytes);

    if (item->kind != inode->is.kind)
        return "type";
    if (item->entry != inode->is.entry)
        return "inode number";
    if (inode->target != NULL && item->target.count > 0 && !dfs_text_equal(item->target, dfs_text_of(inode->target)))
        return "target";
    return misfit != NULL ? misfit : attributes_misfit(step, node, item);
}

static const char *state_misfit(const struct sim_tree *tree, const struct sim_tree_inode *inode,
                                const struct dfs_w_state *state)
{
    if (state->is_removed != 0 || state->other_names + 1u != inode->names_count)
        return "number of hard links";
    if (inode->xattrs != NULL && !tree->has_acls && (state->has_xattrs != 0) != (inode->xattrs[0] != '\0'))
        return "extended attributes";
    return (state->is_reserved != 0) != inode->is_reserved ? "reservation" : NULL;
}

static bool xattrs_fit(struct sim_tree *tree, struct sim_tree_inode *inode, struct dfs_text told)
{
    const char *all = sim_tree_names_keep(&tree->names, told.at, told.count);

    if (inode->xattrs == NULL || tree->has_acls)
        inode->xattrs = all;
    for (const char *at = inode->xattrs, *end; (end = strchr(at, ';')) != NULL; at = end + 1) {
        if (*sim_tree_xattr(all, at, (size_t)(end + 1 - at)) == '\0')
            return false;
    }
    return strlen(inode->xattrs) == told.count;
}

static const char *answer_misfit(const struct sim_tree_step *step, const struct sim_tree_node *node,
                                 const struct sim_tree_answer *answer)
{
    const struct dfs_w_item *item = answer->item;
    const char *misfit = content_misfit(node->inode, answer->version, &answer->file, answer->size_bytes);

    if (step->request.verb == SIM_TREE_XATTRS && !xattrs_fit(step->tree, node->inode, answer->xattrs))
        return "extended attributes";
    if (step->request.is_object && !sim_tree_changes(step->request.verb) && answer->is_explicit != node->is_key)
        return "kind of directory (explicit or implied)";
    if (misfit == NULL && answer->date_ns != 0)
        misfit = sim_tree_date_misfit(node, answer->date_ns);
    if (misfit == NULL && answer->details != NULL)
        misfit = sim_tree_details_misfit(step->tree, node->inode, answer->details);
    if (misfit != NULL || item == NULL || item->kind == DFS_KIND_ANY)
        return misfit;
    if (node->inode->names_count == 1 && !dfs_text_equal(item->name, node->name))
        return "name";
    misfit = item_misfit(step, node, item);
    return misfit != NULL || answer->state == NULL ? misfit : state_misfit(step->tree, node->inode, answer->state);
}

static bool fits(const struct sim_tree_node *node, const char *misfit, struct dfs_why *ret_why)
{
    char path[SIM_TREE_PATH_BYTES];

    if (misfit != NULL)
        dfs_why_set(ret_why, "\"%s\" has the wrong %s", sim_tree_path(node, path).at, misfit);
    return misfit == NULL;
}

bool sim_tree_node_fits(struct sim_tree *tree, const struct sim_tree_node *node, const struct sim_tree_answer *found,
                        struct dfs_why *ret_why)
{
    const struct sim_tree_step step = {.tree = tree, .request = {.verb = SIM_TREE_XATTRS, .is_object = true}};

    return fits(node, answer_misfit(&step, node, found), ret_why);
}

/* What S3 may show in place of an unfinished file. NULL: the request is not about objects, or the file is finished. */
static const struct dfs_id *replaced_by(const struct sim_tree_step *step, const struct sim_tree_node *node,
                                        const struct sim_tree_answer *answer)
{
    const struct sim_tree_request *request = &step->request;
    const bool wants_object =
        request->verb == SIM_TREE_LIST_OBJECTS || (request->verb == SIM_TREE_LOOK && request->is_object);

    return wants_object && answer->replaced != NULL && sim_tree_is_regular(node) &&
                   !sim_tree_is_version(step->tree, node->inode)
               ? answer->replaced(answer->server, &node->inode->is.file)
               : NULL;
}

static const char *replaced_misfit(const struct dfs_id *replaced, const struct dfs_w_item *item)
{
    return dfs_id_equal(replaced, &item->file) ? NULL : "version in place of its unfinished one";
}

/* Listings --------------------------------------------------------------------------------------------------------- */

/* Walks over the paths that begin with `prefix` and come after `after`. */
struct listing {
    const struct sim_tree_step *step;
    const struct sim_tree_answer *page;
    struct dfs_text prefix;
    struct dfs_text after;
    struct sim_tree_node *next;
    struct dfs_text path; /* of the node that was returned last */
    char text[SIM_TREE_PATH_BYTES];
    bool has_hidden; /* it has passed other sessions' reservations since then */
};

static bool has_object(const struct sim_tree_answer *page, struct dfs_text path)
{
    for (uint32_t i = 0; i < page->count; i++) {
        if (dfs_text_equal(page->objects[i].item.name, path))
            return true;
    }
    return false;
}

static bool is_listed(const struct listing *listing, struct sim_tree_node *node)
{
    const struct sim_tree_request *request = &listing->step->request;
    const uint32_t below = listing->path.count - listing->prefix.count;

    if (sim_tree_compare(listing->path, listing->after) <= 0 ||
        (request->skips_below && listing->after.count > 0 && sim_tree_begins_with(listing->path, listing->after)))
        return false;
    if (!request->recursive && below > 0 && memchr(listing->path.at + listing->prefix.count, '/', below - 1) != NULL)
        return false;
    if (request->verb == SIM_TREE_LIST_OBJECTS && sim_tree_is_history(listing->step->tree, listing->path))
        return false;
    if (node->is_folder)
        return (request->verb == SIM_TREE_LIST_OBJECTS && node->is_key) || (!request->recursive && below > 0);
    if (replaced_by(listing->step, node, listing->page) != NULL) /* the trash may have lost the previous object */
        return has_object(listing->page, listing->path);
    return request->verb == SIM_TREE_LIST_OBJECTS ? sim_tree_is_regular(node)
                                                  : sim_tree_visible(listing->step, node) != NULL;
}

static const struct sim_tree_node *listing_next(struct listing *listing)
{
    const struct sim_tree_node *root = listing->step->tree->root;

    listing->has_hidden = false;
    for (struct sim_tree_node *node; (node = listing->next) != NULL;) {
        listing->path = sim_tree_path(node, listing->text);
        if (!sim_tree_begins_with(listing->path, listing->prefix))
            break;
        const bool descends = listing->step->request.recursive || listing->path.count == listing->prefix.count;

        listing->next = descends ? sim_tree_next(root, node) : sim_tree_skip(root, node);
        if (is_listed(listing, node))
            return node;
        listing->has_hidden |= node->inode->is_reserved;
    }
    return NULL;
}

static bool listed_fits(struct listing *listing, const struct sim_tree_answer *page, uint32_t i,
                        struct dfs_why *ret_why)
{
    const struct sim_tree_node *node = listing_next(listing);
    const struct dfs_w_entry *entry = page->entries != NULL ? &page->entries[i] : NULL;
    const struct dfs_w_item *item = page->items != NULL ? &page->items[i]
                                    : entry == NULL     ? &page->objects[i].item
                                                        : NULL;
    const struct dfs_text name = entry != NULL ? entry->path : item->name;

    if (node == NULL || !dfs_text_equal(name, page->items != NULL ? node->name : listing->path)) {
        dfs_why_set(ret_why, "the listing has \"%.*s\" in place of %s", (int)name.count, name.at,
                    node == NULL ? "its end" : listing->text);
        return false;
    }
    const struct dfs_id *replaced = replaced_by(listing->step, node, page);

    if (replaced != NULL && item != NULL)
        return fits(node, replaced_misfit(replaced, item), ret_why);
    if (page->details != NULL &&
        !fits(node, sim_tree_details_misfit(listing->step->tree, node->inode, &page->details[i]), ret_why))
        return false;
    return fits(node,
                entry != NULL ? content_misfit(node->inode, entry->version, &page->file, &entry->size_bytes)
                              : item_misfit(listing->step, node, item),
                ret_why);
}

static struct dfs_text join(const struct sim_tree_node *directory, struct dfs_text rest, char text[SIM_TREE_PATH_BYTES])
{
    const uint32_t count = sim_tree_path(directory, text).count;

    if (rest.count > 0)
        memcpy(text + count, rest.at, rest.count);
    return (struct dfs_text){text, count + rest.count};
}

static bool page_fits(const struct sim_tree_step *step, const struct sim_tree_answer *page, struct dfs_why *ret_why)
{
    struct listing listing = {.step = step, .page = page, .prefix = step->request.path, .after = step->request.to_path};
    const bool has_cursor = step->request.verb == SIM_TREE_LIST_OBJECTS;
    char after[SIM_TREE_PATH_BYTES];

    if (sim_tree_has_versions(step))
        return sim_tree_versions_page_fits(step, page, ret_why);
    if (step->request.verb == SIM_TREE_READ_FOLDER) {
        listing.after = join(step->about, step->request.to_path, after);
        listing.prefix = (struct dfs_text){after, listing.after.count - step->request.to_path.count};
    }
    listing.next =
        sim_tree_seek(step->tree, sim_tree_compare(listing.after, listing.prefix) > 0 ? listing.after : listing.prefix);
    for (uint32_t i = 0; i < page->count; i++) {
        if (!listed_fits(&listing, page, i, ret_why))
            return false;
    }
    if (page->more && has_cursor && page->count > 0 && sim_tree_compare(listing.path, page->next) > 0) {
        dfs_why_set(ret_why, "the next page would repeat \"%s\"", listing.text);
        return false;
    }
    if (listing_next(&listing) == NULL) {
        dfs_why_set(ret_why, "the listing announces more names, but there are none");
        return !page->more || has_cursor || listing.has_hidden;
    }
    dfs_why_set(ret_why, "the listing omits \"%s\"", listing.text);
    return page->more && (!has_cursor || sim_tree_compare(listing.path, page->next) > 0);
}

/* Requests --------------------------------------------------------------------------------------------------------- */

/* Makes a path that is relative to `base` a whole one. false: there is no such directory. */
static bool make_whole(const struct sim_tree_node *base, struct dfs_text *path, char text[SIM_TREE_PATH_BYTES])
{
    const bool is_base = path->count == 0;

    if (base == NULL || (!base->is_folder && !is_base))
        return false;
    *path = join(base, *path, text);
    path->count -= is_base && base->is_folder && base->parent != NULL;
    return true;
}

static bool resolve(struct sim_tree_step *step, char texts[2][SIM_TREE_PATH_BYTES])
{
    struct sim_tree_request *request = &step->request;

    if (request->to_at != 0 && !make_whole(sim_tree_entry(step->tree, request->to_at), &request->to_path, texts[1]))
        return false;
    if (request->folder != 0) {
        const uint32_t above = sim_tree_above(request->path).count;
        const uint32_t skipped = above + (above > 0);

        request->path = (struct dfs_text){request->path.at + skipped, request->path.count - skipped};
        return make_whole(sim_tree_first_name(dfs_map_find(&step->tree->by_number, &request->folder)), &request->path,
                          texts[0]);
    }
    const struct sim_tree_node *base = request->at == 0 ? NULL : sim_tree_entry(step->tree, request->at);

    if (base != NULL && !base->is_folder)
        request->kind = DFS_KIND_FILE; /* not a directory of the same name */
    step->is_unlinked =
        request->at != 0 && base == NULL && request->path.count == 0 && request->verb != SIM_TREE_READ_FOLDER;
    return request->at == 0 || step->is_unlinked || make_whole(base, &request->path, texts[0]);
}

static enum dfs_status version_status(struct sim_tree_step *step, const struct sim_tree_answer *answer)
{
    const struct sim_tree_request *request = &step->request;
    const struct sim_tree_version *version = sim_tree_version(step->tree, request->path, request->versions.named);

    if (version == NULL || (version->is_marker && !request->versions.is_aware))
        return DFS_NOT_FOUND;
    step->about = sim_tree_version_node(step->tree, version);
    if (answer->object_version != (sim_tree_version_code(step->tree, version) & ~DFS_OBJECT_OLDEST))
        step->wrong_choice = "it has the wrong version ID";
    return DFS_OK;
}

static enum dfs_status question_status(struct sim_tree_step *step, const struct sim_tree_answer *answer)
{
    const struct sim_tree_request *request = &step->request;

    if (step->is_unlinked || request->verb >= SIM_TREE_LIST)
        return step->told;
    if (request->is_object && request->kind == DFS_KIND_FILE && sim_tree_bucket(step->tree, request->path) != NULL)
        return version_status(step, answer);
    if (request->is_object &&
        (dfs_object_has_id(request->versions.named) || sim_tree_is_history(step->tree, request->path)))
        return DFS_NOT_FOUND;
    step->about = sim_tree_find(step->tree, request->path, request->kind);
    if (request->verb == SIM_TREE_READ_FOLDER && step->about != NULL && !step->about->is_folder)
        return DFS_NOT_A_FOLDER;
    if (step->about == NULL || sim_tree_visible(step, step->about) == NULL)
        return DFS_NOT_FOUND;
    return request->is_object && step->about->inode->is.kind >= DFS_KIND_LINK ? DFS_NOT_FOUND : DFS_OK;
}

bool sim_tree_judge(struct sim_tree *tree, const struct sim_tree_request *request, const struct sim_tree_answer *answer,
                    struct dfs_why *ret_why)
{
    struct sim_tree_step step = {.tree = tree, .request = *request, .told = answer->status, .newest = tree->newest};
    char texts[2][SIM_TREE_PATH_BYTES];
    enum dfs_status status = DFS_NOT_FOUND;

    if (resolve(&step, texts))
        status = request->verb <= SIM_TREE_OPEN ? sim_tree_change(&step) : question_status(&step, answer);
    else if (answer->status == DFS_NOT_A_FOLDER) /* the base is a file, possibly one without names */
        status = DFS_NOT_A_FOLDER;
    const struct dfs_id *replaced = status == DFS_OK ? replaced_by(&step, step.about, answer) : NULL;

    if (replaced != NULL && (answer->status == DFS_OK || answer->status == DFS_NOT_FOUND))
        return answer->status == DFS_NOT_FOUND || fits(step.about, replaced_misfit(replaced, answer->item), ret_why);
    if (status != answer->status)
        dfs_why_set(ret_why, "the correct response is %s", dfs_status_name(status));
    else if (step.wrong_choice != NULL)
        dfs_why_set(ret_why, "%s", step.wrong_choice);
    else if (status == DFS_OK && request->verb >= SIM_TREE_READ_FOLDER)
        return page_fits(&step, answer, ret_why);
    else if (status == DFS_OK && step.about != NULL)
        return fits(step.about, answer_misfit(&step, step.about, answer), ret_why);
    else if (step.version != 0 && answer->version != 0 && answer->version != step.version)
        dfs_why_set(ret_why, "the current version was %llu", (unsigned long long)step.version);
    else if (step.is_unlinked && answer->state != NULL && answer->state->is_removed == 0 &&
             answer->item->kind != DFS_KIND_ANY)
        dfs_why_set(ret_why, "the inode is no longer linked to any path");
    else
        return true;
    return false;
}
