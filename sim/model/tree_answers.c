#include "core/base/mem.h"
#include "sim/model/tree_internal.h"

#include <stdlib.h>
#include <string.h>

/* Are the two the same, as far as both are known? */
static bool number_fits(uint64_t *known, uint64_t told)
{
    if (*known == 0)
        *known = told;
    return told == 0 || *known == told;
}

static bool file_fits(struct sim_tree_node *node, uint64_t version, const struct dfs_id *file)
{
    if (dfs_id_is_zero(&node->file))
        node->file = *file;
    return number_fits(&node->version, version) && (dfs_id_is_zero(file) || dfs_id_equal(&node->file, file));
}

static bool attributes_fit(struct sim_tree_node *node, const struct dfs_w_attributes *told)
{
    const struct dfs_w_attributes *known = &node->attributes;
    const uint32_t sets = node->sets;

    if (((sets & DFS_SETS_MODE) != 0 && known->mode != told->mode) ||
        ((sets & DFS_SETS_UID) != 0 && known->uid != told->uid) ||
        ((sets & DFS_SETS_GID) != 0 && known->gid != told->gid) ||
        ((sets & DFS_SETS_MODIFIED) != 0 && known->modified_ns != told->modified_ns))
        return false;
    sim_tree_attributes_set(node, DFS_SETS_ALL, told);
    return true;
}

static bool text_is(struct dfs_text text, const char *name)
{
    return strlen(name) == text.count && memcmp(name, text.at, text.count) == 0;
}

/* An answer, and what it is compared with. */
struct comparison {
    struct sim_tree *tree;
    const struct sim_tree_request *request;
    const struct sim_tree_answer *answer;
};

/* A request about a file that has had hard links may get any of its names, or none. */
static bool name_fits(struct comparison with, const struct sim_tree_node *node, struct dfs_text name)
{
    const struct sim_tree_request *request = with.request;
    const bool is_any = request->verb == SIM_TREE_FIND || request->verb == SIM_TREE_CREATE ||
                        request->verb == SIM_TREE_COMMIT ||
                        (request->at == node->entry && request->verb != SIM_TREE_LINK && request->at != 0);

    if (is_any && node->inode != 0 && name.count == 0)
        return true;
    for (uint32_t i = 0; is_any && node->inode != 0 && i < with.tree->count; i++) {
        const struct sim_tree_node *other = &with.tree->nodes[i];

        if (sim_tree_is_other_name(node, other) && text_is(name, other->name))
            return true;
    }
    return text_is(name, node->name);
}

/* What does not fit, for people; NULL: all does. */
static const char *item_misfit(struct comparison with, struct sim_tree_node *node, const struct dfs_w_item *item)
{
    const enum dfs_kind kind = with.answer->is_old && node->kind >= DFS_KIND_FIFO ? DFS_KIND_FILE : node->kind;
    const bool has_derived_entry = with.answer->is_old && sim_tree_other_names(with.tree, node) > 0;

    if (item->kind != (uint8_t)kind || !name_fits(with, node, item->name))
        return "name or type";
    if (!has_derived_entry && ((node->entry == 0 && item->entry == node->replaced_entry && item->entry != 0) ||
                               !number_fits(&node->entry, item->entry)))
        return "inode number";
    if (!attributes_fit(node, &item->attributes))
        return "attributes";
    return node->kind == DFS_KIND_FOLDER || file_fits(node, item->version, &item->file) ? NULL : "version";
}

static bool item_fits(struct comparison with, struct sim_tree_node *node, const struct dfs_w_item *item,
                      struct dfs_why *ret_why)
{
    const char *misfit = item_misfit(with, node, item);

    sim_tree_share(with.tree, node);
    if (misfit != NULL)
        dfs_why_set(ret_why, "expected the entry \"%s\", but the %s of the returned entry \"%.*s\" did not match",
                    node->name, misfit, (int)item->name.count, item->name.at);
    return misfit == NULL;
}

/* Something that a listing shows, with the text by which it is sorted. */
struct shown {
    uint32_t place;
    uint32_t bytes;
    char text[DFS_PATH_BYTES_MAX + 2];
};

static int compare_texts(const char *a, size_t a_bytes, const char *b, size_t b_bytes)
{
    const size_t common = a_bytes < b_bytes ? a_bytes : b_bytes;
    const int order = common == 0 ? 0 : memcmp(a, b, common);

    return order != 0 ? order : (a_bytes > b_bytes) - (a_bytes < b_bytes);
}

static int by_text(const void *a, const void *b)
{
    const struct shown *x = a;
    const struct shown *y = b;

    return compare_texts(x->text, x->bytes, y->text, y->bytes);
}

/* What a page has to show from its beginning on: of a folder what lies in it, otherwise the files below a prefix. */
static struct shown *shown_by(const struct sim_tree *tree, const struct sim_tree_request *request, uint32_t folder,
                              uint32_t *ret_count)
{
    struct shown *all = dfs_alloc_zero_array(tree->count, sizeof *all);
    uint32_t count = 0;

    for (uint32_t i = 1; i < tree->count; i++) {
        const struct sim_tree_node *node = &tree->nodes[i];
        const bool is_folder = node->kind == DFS_KIND_FOLDER;
        struct shown *shown = &all[count];

        if (!sim_tree_is_there(node) || !sim_tree_is_shown(node, request) ||
            (folder != SIM_TREE_NONE ? node->folder != folder : is_folder))
            continue;
        shown->place = i;
        if (folder != SIM_TREE_NONE) {
            shown->bytes = (uint32_t)strlen(node->name);
            memcpy(shown->text, node->name, shown->bytes);
            if (is_folder)
                shown->text[shown->bytes++] = '/';
        } else {
            shown->bytes = (uint32_t)sim_tree_path(tree, i, shown->text);
            if (shown->bytes < request->path.count ||
                (request->path.count > 0 && memcmp(shown->text, request->path.at, request->path.count) != 0))
                continue;
        }
        count += request->to_path.count == 0 ||
                 compare_texts(shown->text, shown->bytes, request->to_path.at, request->to_path.count) > 0;
    }
    qsort(all, count, sizeof *all, by_text);
    *ret_count = count;
    return all;
}

/* A full page may announce more although only other sessions' reservations follow. */
static bool hides_any(const struct sim_tree *tree, const struct sim_tree_request *request, uint32_t folder)
{
    for (uint32_t i = 1; i < tree->count; i++) {
        const struct sim_tree_node *node = &tree->nodes[i];

        if (sim_tree_is_there(node) && !sim_tree_is_shown(node, request) &&
            (folder == SIM_TREE_NONE || node->folder == folder))
            return true;
    }
    return false;
}

static bool page_fits(struct sim_tree *tree, const struct sim_tree_request *request, uint32_t folder,
                      const struct sim_tree_answer *answer, struct dfs_why *ret_why)
{
    uint32_t count;
    struct shown *all = shown_by(tree, request, folder, &count);
    bool fits = true;

    for (uint32_t i = 0; fits && i < answer->count && i < count; i++) {
        struct sim_tree_node *node = &tree->nodes[all[i].place];
        const struct dfs_w_entry *entry = folder == SIM_TREE_NONE ? &answer->entries[i] : NULL;

        if (entry == NULL) {
            fits = item_fits((struct comparison){tree, request, answer}, node, &answer->items[i], ret_why);
            continue;
        }
        fits = compare_texts(all[i].text, all[i].bytes, entry->path.at, entry->path.count) == 0 &&
               number_fits(&node->version, entry->version);
        sim_tree_share(tree, node);
        if (!fits)
            dfs_why_set(ret_why, "expected \"%s\" at version %llu, found \"%.*s\" at version %llu", all[i].text,
                        (unsigned long long)node->version, (int)entry->path.count, entry->path.at,
                        (unsigned long long)entry->version);
    }
    if (fits && (answer->more ? answer->count >= count + hides_any(tree, request, folder) : answer->count != count)) {
        dfs_why_set(ret_why, "expected %u entries, found %u", count, answer->count);
        fits = false;
    }
    dfs_free(all);
    return fits;
}

static bool begins_with(const struct shown *shown, struct dfs_text text)
{
    return shown->bytes >= text.count && (text.count == 0 || memcmp(shown->text, text.at, text.count) == 0);
}

/* Whether LIST_OBJECTS shows this node, whose path is in `shown`. */
static bool is_listed_object(const struct sim_tree_request *request, const struct sim_tree_node *node,
                             const struct shown *shown)
{
    const struct dfs_text after = request->to_path;
    const uint32_t skipped = request->path.count;

    if (!begins_with(shown, request->path) || compare_texts(shown->text, shown->bytes, after.at, after.count) <= 0 ||
        (request->skips_below && after.count > 0 && begins_with(shown, after)))
        return false;
    if (!request->recursive && shown->bytes > skipped &&
        memchr(shown->text + skipped, '/', shown->bytes - skipped - 1) != NULL)
        return false;
    if (node->kind == DFS_KIND_FOLDER)
        return node->made || (!request->recursive && shown->bytes > skipped);
    return node->kind == DFS_KIND_FILE && node->holders == 0;
}

/* The objects that the page must have, in order: with `more`, those up to `next`. */
static struct shown *objects_of_page(struct comparison with, uint32_t *ret_count)
{
    const struct dfs_text next = with.answer->next;
    struct shown *all = dfs_alloc_zero_array(with.tree->count, sizeof *all);
    uint32_t count = 0;

    for (uint32_t i = 1; i < with.tree->count; i++) {
        const struct sim_tree_node *node = &with.tree->nodes[i];
        struct shown *shown = &all[count];

        if (!sim_tree_is_there(node))
            continue;
        shown->place = i;
        shown->bytes = (uint32_t)sim_tree_path(with.tree, i, shown->text);
        if (node->kind == DFS_KIND_FOLDER)
            shown->text[shown->bytes++] = '/';
        count += is_listed_object(with.request, node, shown) &&
                 (!with.answer->more || compare_texts(shown->text, shown->bytes, next.at, next.count) <= 0);
    }
    qsort(all, count, sizeof *all, by_text);
    *ret_count = count;
    return all;
}

static bool objects_fit(struct comparison with, struct dfs_why *ret_why)
{
    uint32_t count;
    struct shown *all = objects_of_page(with, &count);
    bool fits = true;

    for (uint32_t i = 0; fits && i < count && i < with.answer->count; i++) {
        struct sim_tree_node *node = &with.tree->nodes[all[i].place];
        struct dfs_w_item item = with.answer->objects[i].item;

        dfs_why_set(ret_why, "expected \"%.*s\", found \"%.*s\"", (int)all[i].bytes, all[i].text, (int)item.name.count,
                    item.name.at);
        fits = compare_texts(all[i].text, all[i].bytes, item.name.at, item.name.count) == 0;
        item.name = dfs_text_of(node->name);
        fits = fits && item_fits(with, node, &item, ret_why);
    }
    dfs_free(all);
    if (fits && count != with.answer->count)
        dfs_why_set(ret_why, "expected %u objects, found %u", count, with.answer->count);
    return fits && count == with.answer->count;
}

static bool state_fits(const struct sim_tree *tree, const struct sim_tree_node *node,
                       const struct sim_tree_answer *answer, struct dfs_why *ret_why)
{
    const struct dfs_w_state *state = answer->is_old ? NULL : answer->state;

    if (state != NULL && state->other_names != sim_tree_other_names(tree, node)) {
        dfs_why_set(ret_why, "\"%s\" has %u hard links, not %u", node->name, sim_tree_other_names(tree, node) + 1,
                    state->other_names + 1u);
        return false;
    }
    if (state != NULL && node->xattrs != NULL && (state->has_xattrs != 0) != (node->xattrs[0] != '\0')) {
        dfs_why_set(ret_why, "\"%s\" has %sextended attributes", node->name, state->has_xattrs != 0 ? "no " : "");
        return false;
    }
    if (!answer->is_removed && answer->is_reserved == (node->holders != 0))
        return true;
    dfs_why_set(ret_why, "according to the checker's model, \"%s\" is %s", node->name,
                node->holders != 0 ? "reserved (being created, and hidden from other clients)"
                                   : "an ordinary entry, neither removed nor still being created");
    return false;
}

/* A question about one thing: it is there, and as the answer says; or it is not there. */
static bool one_fits(struct sim_tree *tree, struct sim_tree_names *names, const struct sim_tree_request *request,
                     const struct sim_tree_answer *answer, struct dfs_why *ret_why)
{
    uint32_t place =
        sim_tree_find_for(tree, names, request, request->verb != SIM_TREE_FIND ? request->kind : DFS_KIND_FILE);

    if (request->is_object && place != SIM_TREE_NONE && tree->nodes[place].kind >= DFS_KIND_LINK)
        place = SIM_TREE_NONE;
    dfs_why_set(ret_why, place == SIM_TREE_NONE
                             ? "the path does not exist"
                             : "the path exists, but the response does not report its current version");
    if (answer->status != DFS_OK || place == SIM_TREE_NONE)
        return answer->status != DFS_OK && place == SIM_TREE_NONE;
    struct sim_tree_node *node = &tree->nodes[place];

    if (request->is_object && answer->is_explicit != node->made) {
        dfs_why_set(ret_why, "the directory is %s", node->made ? "explicit" : "implied");
        return false;
    }
    if (answer->item != NULL && answer->item->kind != DFS_KIND_ANY)
        return item_fits((struct comparison){tree, request, answer}, node, answer->item, ret_why) &&
               state_fits(tree, node, answer, ret_why);
    const bool fits = request->verb == SIM_TREE_XATTRS ? sim_tree_xattrs_fit(node, names, answer->xattrs)
                                                       : file_fits(node, answer->version, &answer->file);

    sim_tree_share(tree, node);
    return fits;
}

static bool change_fits(struct sim_tree *tree, const struct sim_tree_request *request, uint32_t place,
                        const struct sim_tree_answer *answer, struct dfs_why *ret_why)
{
    struct sim_tree_node *node = place == SIM_TREE_NONE ? NULL : &tree->nodes[place];
    const bool has_version = request->verb == SIM_TREE_COMMIT || request->verb == SIM_TREE_EDIT ||
                             request->verb == SIM_TREE_MOVE || request->verb == SIM_TREE_RESTORE;

    if (answer->status != DFS_OK)
        return true;
    dfs_why_set(ret_why, "the inode is no longer linked to any path");
    if (node == NULL)
        return !sim_tree_may_be_removed(request) || answer->is_removed || answer->item == NULL ||
               answer->item->kind == DFS_KIND_ANY;
    if (answer->item != NULL && answer->item->kind != DFS_KIND_ANY &&
        !(item_fits((struct comparison){tree, request, answer}, node, answer->item, ret_why) &&
          state_fits(tree, node, answer, ret_why)))
        return false;
    dfs_why_set(ret_why, "the current version is %llu", (unsigned long long)node->version);
    const bool fits = !has_version || number_fits(&node->version, answer->version);

    sim_tree_share(tree, node);
    return fits;
}

static bool folder_fits(struct sim_tree *tree, struct sim_tree_names *names, const struct sim_tree_request *request,
                        const struct sim_tree_answer *answer, struct dfs_why *ret_why)
{
    const uint32_t folder = sim_tree_find(tree, names, request->path, DFS_KIND_FOLDER);
    const bool is_file = sim_tree_find(tree, names, request->path, DFS_KIND_FILE) != SIM_TREE_NONE;
    const enum dfs_status status = folder != SIM_TREE_NONE ? DFS_OK : is_file ? DFS_NOT_A_FOLDER : DFS_NOT_FOUND;

    dfs_why_set(ret_why, "the correct response is %s", dfs_status_name(status));
    return answer->status == status && (status != DFS_OK || page_fits(tree, request, folder, answer, ret_why));
}

bool sim_tree_fits(struct sim_tree *tree, struct sim_tree_names *names, const struct sim_tree_request *request,
                   uint32_t place, const struct sim_tree_answer *answer, struct dfs_why *ret_why)
{
    struct sim_tree_resolved resolved;

    if (sim_tree_changes(request->verb))
        return change_fits(tree, request, place, answer, ret_why);
    if (!sim_tree_resolve(tree, request, answer->status, &resolved)) {
        dfs_why_set(ret_why, "the inode is no longer linked to any path");
        return answer->status == DFS_NOT_FOUND ||
               (sim_tree_may_be_removed(request) && (answer->is_removed || request->verb == SIM_TREE_XATTRS));
    }
    request = &resolved.request;
    switch ((int)request->verb) {
    case SIM_TREE_LOOK:
    case SIM_TREE_XATTRS:
    case SIM_TREE_FIND:
        return one_fits(tree, names, request, answer, ret_why);
    case SIM_TREE_READ_FOLDER:
        return folder_fits(tree, names, request, answer, ret_why);
    case SIM_TREE_LIST_OBJECTS:
        return answer->status != DFS_OK || objects_fit((struct comparison){tree, request, answer}, ret_why);
    default:
        return answer->status != DFS_OK || page_fits(tree, request, SIM_TREE_NONE, answer, ret_why);
    }
}
