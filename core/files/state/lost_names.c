#include "core/files/state/lost_names.h"

#include "core/base/mem.h"

#include <string.h>

struct lost_name {
    struct dfs_avl_node at;
    struct dfs_list link;
    uint64_t folder;
    const char *text; /* allocated with the struct */
};

static int name_order(const struct dfs_avl_node *a, const struct dfs_avl_node *b)
{
    const struct lost_name *left = dfs_container_of_const(a, struct lost_name, at);
    const struct lost_name *right = dfs_container_of_const(b, struct lost_name, at);

    if (left->folder != right->folder)
        return left->folder < right->folder ? -1 : 1;
    return strcmp(left->text, right->text);
}

static struct lost_name *find(const struct files_lost_names *names, uint64_t folder, const char *text)
{
    const struct lost_name probe = {.folder = folder, .text = text};
    struct dfs_avl_node *at = dfs_avl_find(&names->all, &probe.at);

    return at == NULL ? NULL : dfs_container_of(at, struct lost_name, at);
}

static void drop(struct files_lost_names *names, struct lost_name *name)
{
    dfs_avl_remove(&names->all, &name->at);
    dfs_list_remove(&name->link);
    dfs_free(name);
}

void dfs_files_lost_names_init(struct files_lost_names *names)
{
    dfs_avl_init(&names->all, name_order);
    dfs_list_init(&names->list);
}

void dfs_files_lost_names_clear(struct files_lost_names *names)
{
    dfs_list_each(at, &names->list) drop(names, dfs_container_of(at, struct lost_name, link));
}

void dfs_files_lost_names_add(struct files_lost_names *names, uint64_t folder, const char *text)
{
    if (find(names, folder, text) != NULL)
        return;
    const size_t bytes = strlen(text) + 1;
    struct lost_name *name = dfs_alloc_zero(sizeof *name + bytes);

    name->folder = folder;
    name->text = memcpy(name + 1, text, bytes);
    (void)dfs_avl_insert(&names->all, &name->at);
    dfs_list_push(&names->list, &name->link);
}

void dfs_files_lost_names_remove(struct files_lost_names *names, const struct files_name *name)
{
    struct lost_name *lost = find(names, name->parent->entry, name->text);

    if (lost != NULL)
        drop(names, lost);
}

bool dfs_files_lost_names_have(const struct files_lost_names *names, const struct files_name *name, dfs_time_ns now)
{
    return now < names->until && find(names, name->parent->entry, name->text) != NULL;
}
