#include "apps/cli/transfer/get_tree.h"

#include "apps/common/os/file.h"
#include "apps/common/os/tree.h"
#include "core/base/mem.h"

#include <stdio.h>
#include <string.h>

/* The part of an entry's path below the folder, without the '/' of a folder. To be freed with dfs_free. */
static char *name_below(const struct get_tree *tree, const struct dfs_entry *entry)
{
    struct dfs_conf_text text = {0};
    const char *name = entry->path + tree->above;

    dfs_conf_text_add(&text, "%.*s", (int)(strlen(name) - entry->is_folder), name);
    return dfs_conf_text_take(&text);
}

size_t get_tree_files(struct transfer *transfer, const struct get_tree *tree)
{
    const struct below *below = &tree->below;
    const char **paths = dfs_alloc((below->count + 1) * sizeof *paths);
    size_t count = 0;
    size_t left_out = 0;

    for (size_t i = 0; i < below->count; i++)
        if (!below->entries[i].is_folder)
            paths[count++] = below->entries[i].path;
    for (size_t i = 0; i < below->count; i++) {
        const struct dfs_entry *entry = &below->entries[i];
        const char *inside = entry->kind == DFS_KIND_FILE ? dfs_tree_inside(paths, count, entry->path) : NULL;
        char *local;

        if (entry->kind != DFS_KIND_FILE)
            continue;
        if (inside != NULL) {
            (void)fprintf(stderr,
                          "dfs: get: skipping \"%s\", because this file has the same name as a directory in the "
                          "path \"%s\"; download the skipped file separately under another name\n",
                          dfs_quote_text(entry->path).text, dfs_quote_text(inside).text);
            left_out++;
            continue;
        }
        local = dfs_path_join(tree->local, entry->path + tree->above);
        transfer_add(transfer, local, entry->path, entry->size_bytes);
        dfs_free(local);
    }
    dfs_free(paths);
    return left_out;
}

static void link_done(const struct get_tree *tree, const struct dfs_entry *entry)
{
    char shown[2][CLI_SHOWN_BYTES];
    char *local = dfs_path_join(tree->local, entry->path + tree->above);

    if (tree->json)
        cli_print_json_line(json_pack("{s:s, s:o, s:o, s:s}", "path", entry->path, "local", cli_json_name(local),
                                      "version", cli_json_number(entry->version), "target", entry->target));
    else
        (void)printf("%s  link to %s\n", cli_shown(local, shown[0]), cli_shown(entry->target, shown[1]));
    dfs_free(local);
}

/* Links come after the files, so that no file is written through one. Returns how many failed. */
static size_t make_links(const struct get_tree *tree)
{
    size_t failed = 0;

    for (size_t i = 0; i < tree->below.count; i++) {
        const struct dfs_entry *entry = &tree->below.entries[i];
        enum dfs_status status;
        struct dfs_why why;

        if (entry->kind != DFS_KIND_LINK)
            continue;
        status = dfs_tree_make_link(tree->local, entry->path + tree->above, entry->target, entry->modified_ns, &why);
        if (status == DFS_OK)
            link_done(tree, entry);
        else
            (void)cli_fail("get", status, why.text);
        failed += status != DFS_OK;
    }
    return failed;
}

static bool is_empty(const struct below *below, size_t at)
{
    const char *path = below->entries[at].path;

    return at + 1 == below->count || strncmp(below->entries[at + 1].path, path, strlen(path)) != 0;
}

/* Makes a folder with the mode and time of its entry. A mode that nobody has told is not kept. */
static enum dfs_status set_folder(const struct get_tree *tree, const struct dfs_entry *entry, const char *name,
                                  uint32_t more_mode, struct dfs_why *why)
{
    const bool is_told = entry->uid != DFS_NOBODY || entry->mode != 0755;

    return dfs_tree_set_folder(tree->local, name, is_told ? entry->mode | more_mode : DFS_TREE_MODE_STAYS,
                               entry->modified_ns, why);
}

/* Returns how many folders failed. The innermost come first, because whatever is made in a folder changes its time. */
static size_t set_folders(const struct get_tree *tree, uint32_t more_mode, bool says_why)
{
    const struct below *below = &tree->below;
    size_t failed = 0;
    struct dfs_why why;

    if (below->top.kind != DFS_KIND_FOLDER)
        return 0; /* older metadata knows no folders */
    for (size_t i = below->count; i > 0; i--) {
        const struct dfs_entry *entry = &below->entries[i - 1];
        char *name = name_below(tree, entry);
        const enum dfs_status status = entry->is_folder ? set_folder(tree, entry, name, more_mode, &why) : DFS_OK;

        dfs_free(name);
        if (status == DFS_OK || (status == DFS_EXISTS && !is_empty(below, i - 1)))
            continue; /* what lies in the folder has failed too, and said what is in the way */
        failed++;
        if (says_why)
            (void)cli_fail("get", status, why.text);
    }
    if (!tree->is_new || set_folder(tree, &below->top, "", more_mode, &why) == DFS_OK)
        return failed;
    if (says_why)
        (void)cli_fail("get", DFS_IO, why.text);
    return failed + 1;
}

void get_tree_begin(struct get_tree *tree)
{
    tree->is_new = !dfs_file_exists(tree->local);
    (void)set_folders(tree, 0700, false); /* files are still to be written there */
}

size_t get_tree_end(const struct get_tree *tree)
{
    const size_t failed = make_links(tree);

    return failed + set_folders(tree, 0, true);
}
