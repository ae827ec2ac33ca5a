/* Compares a page of a listing with versions with the whole listing, which it builds from the stacks. */
#include "core/base/mem.h"
#include "sim/model/tree_internal.h"

#include <stdlib.h>
#include <string.h>

struct entry {
    struct dfs_text path;
    uint64_t code; /* 0: a directory */
    const struct sim_tree_version *version;
};

struct entries {
    struct entry *at;
    size_t count;
};

static int by_position(const void *left, const void *right)
{
    const struct entry *a = left;
    const struct entry *b = right;
    const int order = sim_tree_compare(a->path, b->path);

    return order != 0 ? order : (a->code < b->code) - (a->code > b->code);
}

/* Whether it comes after this key and version. The code 0 stands for the end of the key. */
static bool follows(const struct entry *entry, struct dfs_text key, uint64_t code)
{
    const int order = sim_tree_compare(entry->path, key);

    return order > 0 || (order == 0 && entry->code != 0 && dfs_object_order(entry->code) < dfs_object_order(code));
}

static void add(const struct sim_tree_step *step, struct entries *entries, struct entry entry)
{
    const struct sim_tree_request *request = &step->request;
    const struct dfs_text prefix = request->path;
    uint64_t after = request->skips_below ? 0 : request->versions.named;

    if (!sim_tree_begins_with(entry.path, prefix))
        return;
    const char *slash = memchr(entry.path.at + prefix.count, '/', entry.path.count - prefix.count);

    if (!request->recursive && slash != NULL)
        entry = (struct entry){.path = {entry.path.at, (uint32_t)(slash + 1 - entry.path.at)}};
    if (after != 0 && dfs_object_order(after) == 0) { /* if the null version is gone, no other may be skipped */
        const struct sim_tree_version *null = sim_tree_version(step->tree, request->to_path, after);

        after = null != NULL ? sim_tree_version_code(step->tree, null) : dfs_object_code(DFS_OBJECT_ORDER_MAX, 0);
    }
    if (!follows(&entry, request->to_path, after) ||
        (request->skips_below && request->to_path.count > 0 && sim_tree_begins_with(entry.path, request->to_path)))
        return;
    for (size_t i = 0; i < entries->count; i++) {
        if (by_position(&entries->at[i], &entry) == 0)
            return;
    }
    entries->at = dfs_grow_array(entries->at, entries->count, sizeof entry);
    entries->at[entries->count++] = entry;
}

static struct entries expected(const struct sim_tree_step *step)
{
    struct sim_tree *tree = step->tree;
    const struct sim_tree_node *bucket = sim_tree_bucket(tree, step->request.path);
    struct entries entries = {.at = NULL};
    char text[SIM_TREE_PATH_BYTES];

    for (const struct sim_tree_node *node = bucket; node != NULL; node = sim_tree_next(bucket, node)) {
        const struct dfs_text path = sim_tree_path(node, text);
        const bool is_prefix = !step->request.recursive && path.count > step->request.path.count;

        if (node->is_folder && (node->is_key || is_prefix) && !sim_tree_is_history(tree, path))
            add(step, &entries,
                (struct entry){.path = {sim_tree_names_keep(&tree->names, path.at, path.count), path.count}});
    }
    for (const struct sim_tree_version *version = tree->versions; version != NULL; version = version->next)
        add(step, &entries, (struct entry){version->key, sim_tree_version_code(tree, version), version});
    if (entries.count > 0)
        qsort(entries.at, entries.count, sizeof *entries.at, by_position);
    return entries;
}

static bool is_listed_as(const struct entry *entry, const struct dfs_w_item *item, uint64_t code)
{
    return dfs_text_equal(entry->path, item->name) && entry->code == code &&
           (entry->version == NULL ||
            (dfs_id_equal(&entry->version->file, &item->file) && entry->version->inode->is.version == item->version));
}

bool sim_tree_versions_page_fits(const struct sim_tree_step *step, const struct sim_tree_answer *page,
                                 struct dfs_why *ret_why)
{
    const struct entries all = expected(step);
    const char *wrong = NULL;
    uint32_t i = 0;

    while (i < page->count && i < all.count &&
           is_listed_as(&all.at[i], &page->objects[i].item, page->versions[i].value))
        i++;
    if (i < page->count)
        wrong = "has a wrong entry";
    else if (i < all.count && !(page->more && follows(&all.at[i], page->next, page->object_version)))
        wrong = "omits an entry";
    else if (i > 0 && page->more && follows(&all.at[i - 1], page->next, page->object_version))
        wrong = "would repeat an entry";
    if (wrong != NULL) {
        const struct entry next = i < all.count ? all.at[i] : (struct entry){.path = dfs_text_of("")};

        dfs_why_set(ret_why, "the listing of versions %s at place %u, where \"%.*s\" %llx belongs", wrong, i,
                    (int)next.path.count, next.path.at, (unsigned long long)next.code);
    }
    dfs_free(all.at);
    return wrong == NULL;
}
