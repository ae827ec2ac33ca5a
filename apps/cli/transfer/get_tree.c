#include "apps/cli/transfer/get_tree.h"

#include "apps/cli/files/entry.h"
#include "apps/cli/transfer/copy_xattrs.h"
#include "apps/common/os/file.h"
#include "apps/common/os/tree.h"
#include "core/base/escape.h"
#include "core/base/mem.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

/* The local name of an entry below the folder, without the '/' of a folder. To be freed with dfs_free. */
static char *name_below(const struct get_tree *tree, const struct dfs_entry *entry)
{
    struct dfs_conf_text text = {0};
    const char *name = entry->path + tree->above;

    dfs_conf_text_add(&text, "%.*s", (int)(strlen(name) - entry->is_folder), name);
    return dfs_path_unescape(dfs_conf_text_take(&text));
}

static void add(struct transfer *transfer, const struct get_tree *tree, const struct dfs_entry *entry)
{
    char *name = name_below(tree, entry);
    char *local = dfs_path_join(tree->local, name);
    struct transfer_file *file = transfer_add(transfer, local, entry->path, entry->size_bytes);

    file->entry = entry;
    file->inode[0] = entry->links > 1 ? entry->entry : 0;
    dfs_free(local);
    dfs_free(name);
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

        if (entry_kind(entry) != DFS_KIND_FILE)
            continue;
        if (inside != NULL) {
            (void)fprintf(stderr,
                          "dfs: get: skipping \"%s\", because this file has the same name as a directory in the "
                          "path \"%s\"; download the skipped file separately under another name\n",
                          dfs_quote_text(entry->path).text, dfs_quote_text(inside).text);
            left_out++;
            continue;
        }
        add(transfer, tree, entry);
    }
    transfer_find_hard_links(transfer);
    dfs_free(paths);
    return left_out;
}

bool get_tree_link(struct get_tree *tree, const struct transfer_file *file)
{
    struct dfs_why why;

    if (!transfer_can_link(file))
        return false;
    const enum dfs_status status =
        dfs_tree_make_hard_link(tree->local, file->local + strlen(tree->local) + 1, file->first->local, &why);

    if (status != DFS_OK && status != DFS_EXISTS)
        transfer_warn_once(&tree->has_copied_link, "hard links are written as separate files", why.text);
    return status == DFS_OK;
}

static void link_done(const struct get_tree *tree, const struct transfer_file *file)
{
    const struct dfs_entry *entry = file->entry;
    char shown[2][CLI_SHOWN_BYTES];

    if (tree->json)
        cli_print_json_line(json_pack("{s:s, s:o, s:o, s:s*, s:s}", "path", entry->path, "local",
                                      cli_json_name(file->local), "version", cli_json_number(entry->version), "target",
                                      entry->target, "kind", entry_kind_name(entry)));
    else if (entry->target != NULL)
        (void)printf("%s  link to %s\n", cli_shown(file->local, shown[0]), cli_shown(entry->target, shown[1]));
    else
        (void)printf("%s  %s\n", cli_shown(file->local, shown[0]), entry_kind_name(entry));
}

static enum dfs_status make_link(struct get_tree *tree, const struct transfer_file *file, struct dfs_why *why)
{
    const struct dfs_entry *entry = file->entry;
    const char *name = file->local + strlen(tree->local) + 1;
    const uint32_t type = entry->special == DFS_KIND_FIFO ? S_IFIFO : S_IFSOCK;
    char target[DFS_TARGET_BYTES + 1];

    if (get_tree_link(tree, file))
        return DFS_OK;
    if (entry->special != 0)
        return dfs_tree_make_special(tree->local, name, type | (entry->mode & (entry->has_xattrs ? 0700 : 0777)),
                                     entry->modified_ns, why);
    (void)snprintf(target, sizeof target, "%s", entry->target);
    return dfs_tree_make_link(tree->local, name, dfs_path_unescape(target), entry->modified_ns, why);
}

/* Links and special files come after the files, so that no file is written through one. Returns how many failed. */
static size_t make_links(struct get_tree *tree)
{
    struct transfer links = {0};
    size_t failed = 0;

    for (size_t i = 0; i < tree->below.count; i++)
        if (tree->below.entries[i].kind == DFS_KIND_LINK || tree->below.entries[i].special != 0)
            add(&links, tree, &tree->below.entries[i]);
    transfer_find_hard_links(&links);
    for (size_t i = 0; i < links.count; i++) {
        struct dfs_why why;
        const enum dfs_status status = make_link(tree, &links.files[i], &why);

        if (status == DFS_OK)
            link_done(tree, &links.files[i]);
        else
            (void)cli_fail("get", status, why.text);
        if (status == DFS_OK && links.files[i].entry->special != 0 && links.files[i].entry->has_xattrs)
            copy_xattrs_add_local(&tree->xattrs, links.files[i].local, links.files[i].path, links.files[i].entry,
                                  links.files[i].entry->mode & 0777);
        links.files[i].state = status == DFS_OK ? TRANSFER_DONE : TRANSFER_FAILED;
        failed += status != DFS_OK;
    }
    transfer_close(&links);
    return failed;
}

static bool is_empty(const struct below *below, size_t at)
{
    const char *path = below->entries[at].path;

    return at + 1 == below->count || strncmp(below->entries[at + 1].path, path, strlen(path)) != 0;
}

/* Makes a folder with the mode and time of its entry. A mode that nobody has told is not kept. */
static enum dfs_status set_folder(struct get_tree *tree, const struct dfs_entry *entry, const char *name, bool is_final,
                                  struct dfs_why *why)
{
    const bool is_told = entry->uid != DFS_NOBODY || entry->mode != 0755;
    const uint32_t mode = is_final ? entry->mode : entry->mode | 0700; /* files are still to be written there */
    uint32_t plain_mode = is_told ? mode : DFS_TREE_MODE_STAYS;

    if (entry->has_xattrs) /* the mode follows with the ACL */
        plain_mode = is_final ? DFS_TREE_MODE_STAYS : mode & COPY_MODE_PRIVATE;
    const enum dfs_status status = dfs_tree_set_folder(tree->local, name, plain_mode, entry->modified_ns, why);

    /* Only now is the path known not to lead through a link. Old servers report neither links nor attributes. */
    if (status == DFS_OK && (is_final || entry->has_xattrs) && entry->links > 0) {
        char *local = dfs_path_join(tree->local, name);

        copy_xattrs_add_local(&tree->xattrs, local, entry->path, entry, mode);
        dfs_free(local);
    }
    return status;
}

/* Returns how many folders failed. The innermost come first, because whatever is made in a folder changes its time. */
static size_t finish_folders(struct get_tree *tree)
{
    const struct below *below = &tree->below;
    size_t failed = 0;
    struct dfs_why why;

    if (below->top.kind != DFS_KIND_FOLDER)
        return 0; /* older metadata knows no folders */
    for (size_t i = below->count; i > 0; i--) {
        const struct dfs_entry *entry = &below->entries[i - 1];
        char *name = name_below(tree, entry);
        const enum dfs_status status = entry->is_folder ? set_folder(tree, entry, name, true, &why) : DFS_OK;

        dfs_free(name);
        if (status == DFS_OK || (status == DFS_EXISTS && !is_empty(below, i - 1)))
            continue; /* what lies in the folder has failed too, and said what is in the way */
        failed++;
        (void)cli_fail("get", status, why.text);
    }
    if (!tree->is_new || set_folder(tree, &below->top, "", true, &why) == DFS_OK)
        return failed;
    (void)cli_fail("get", DFS_IO, why.text);
    return failed + 1;
}

/* The outermost come first, so that none is created with the usual mode. finish_folders reports the failures. */
int get_tree_begin(struct get_tree *tree, struct cli_session *session)
{
    const struct below *below = &tree->below;
    struct dfs_why why;

    tree->is_new = !dfs_file_exists(tree->local);
    if (below->top.kind != DFS_KIND_FOLDER)
        return 0;
    if (tree->is_new)
        (void)set_folder(tree, &below->top, "", false, &why);
    for (size_t i = 0; i < below->count; i++) {
        char *name = name_below(tree, &below->entries[i]);

        if (below->entries[i].is_folder)
            (void)set_folder(tree, &below->entries[i], name, false, &why);
        dfs_free(name);
    }
    struct transfer directories = tree->xattrs;

    tree->xattrs = (struct transfer){0};
    return copy_xattrs_get_permissions(session, &directories);
}

size_t get_tree_end(struct get_tree *tree, const struct transfer *files)
{
    const size_t failed = make_links(tree);

    for (size_t i = 0; i < files->count; i++) {
        const struct transfer_file *file = &files->files[i];

        if (file->state == TRANSFER_DONE && file->entry->has_xattrs)
            copy_xattrs_add_local(&tree->xattrs, file->local, file->path, file->entry, file->mode & 0777);
    }
    return failed + finish_folders(tree);
}
