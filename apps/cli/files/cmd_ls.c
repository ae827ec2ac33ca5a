/* dfs ls: what lies in a folder, or begins with a prefix. */
#include "apps/cli/files/below.h"
#include "apps/cli/files/entry.h"

#include <stdio.h>
#include <string.h>

struct ls {
    bool is_long;
    bool is_recursive;
    bool must_exist;

    struct cli_session *session;
    char what[DFS_PATH_BYTES_MAX + 16];
    json_t *json; /* nullptr: prints each entry at once */
    bool any;     /* something was listed */
};

static const struct cli_option options[] = {
    CLI_FLAG(ls, is_long, "long", 'l', "show mode, owner, size, time, version, blocks and link targets"),
    CLI_FLAG(ls, is_recursive, "recursive", 'r', "list subdirectories recursively"),
    CLI_FLAG(ls, must_exist, "must-exist", 0, "fail if nothing matches PREFIX, instead of printing a warning"),
    CLI_HUMAN,
};

static void print_long(const struct dfs_entry *entry, const char *path)
{
    char mode[ENTRY_MODE_BYTES];
    char owner[ENTRY_OWNER_BYTES];
    char size[CLI_SIZE_BYTES];
    char when[CLI_TIME_BYTES];
    char target[CLI_SHOWN_BYTES];
    const char *modified = entry->entry != 0 ? cli_mtime(entry->modified_ns, when) : cli_time(entry->modified_ms, when);

    (void)printf("%-10s  %-12s  ", entry_mode(entry, mode), entry_owner(entry, owner));
    if (entry->is_folder)
        (void)printf("%10s  %-19s  %8s  %6s  %s", "-", modified, "-", "-", path);
    else
        (void)printf("%10s  %-19s  %8llu  %6u  %s", cli_size(entry->size_bytes, size), modified,
                     (unsigned long long)entry->version, entry->blocks, path);
    if (!entry->is_folder && entry->target != nullptr)
        (void)printf(" -> %s", cli_shown(entry->target, target));
    (void)printf("\n");
}

static void print_entry(struct ls *ls, const struct dfs_entry *entry)
{
    char path[CLI_SHOWN_BYTES];

    ls->any = true;
    if (ls->json != nullptr)
        (void)json_array_append_new(ls->json, entry_json(entry->path, entry));
    else if (ls->is_long)
        print_long(entry, cli_shown(entry->path, path));
    else
        (void)printf("%s\n", cli_shown(entry->path, path));
}

/* The folder with all names that begin with `prefix`. */
static const char *folder_of(const char *prefix, char ret_folder[DFS_PATH_BYTES_MAX + 1])
{
    const char *slash = strrchr(prefix, '/');

    (void)snprintf(ret_folder, DFS_PATH_BYTES_MAX + 1, "%.*s", slash != nullptr ? (int)(slash - prefix) : 0, prefix);
    return ret_folder;
}

/* An empty folder was asked for by its name, without the '/'. */
static bool is_the_folder(const struct dfs_page *page, const char *typed)
{
    const size_t bytes = strlen(typed);

    for (size_t i = 0; i < page->count && bytes > 0 && typed[bytes - 1] != '/'; i++)
        if (strncmp(page->entries[i].path, typed, bytes) == 0 && strcmp(page->entries[i].path + bytes, "/") == 0)
            return true;
    return false;
}

static void read_page(struct ls *ls, const char *prefix, const char *after, struct cli_job *job)
{
    struct dfs *dfs = ls->session->dfs;
    char folder[DFS_PATH_BYTES_MAX + 1];

    if (!ls->is_long) {
        job->id = dfs_start_list(dfs, prefix, after, ls->is_recursive, cli_job_done, job);
        cli_session_wait(ls->session, job);
        if (job->result.fault.status != DFS_DENIED || ls->is_recursive)
            return;
        job->is_done = false; /* an account may look at folders above its own, in this way */
    }
    job->id = dfs_start_read_folder(dfs, folder_of(prefix, folder), after, cli_job_done, job);
    cli_session_wait(ls->session, job);
}

/* Prints a page at a time: what begins with `prefix`, up to the next '/' unless it is recursive. */
static enum dfs_status list_pages(struct ls *ls, const char *prefix)
{
    char after[DFS_PATH_BYTES_MAX + 2] = "";
    bool more;
    enum dfs_status status;

    do {
        struct cli_job job = {.is_done = false};
        struct dfs_page *page;
        bool is_shown;

        read_page(ls, prefix, after, &job);
        if (job.result.fault.status == DFS_NOT_FOUND || job.result.fault.status == DFS_NOT_A_FOLDER)
            return DFS_OK; /* nothing begins so */
        status = cli_session_end(ls->session, &job, ls->what);
        page = job.result.page;
        more = page != nullptr && page->more;
        is_shown = page != nullptr && !is_the_folder(page, prefix);
        for (size_t i = 0; is_shown && i < page->count; i++)
            if (strncmp(page->entries[i].path, prefix, strlen(prefix)) == 0)
                print_entry(ls, &page->entries[i]);
        if (more)
            (void)snprintf(after, sizeof after, "%s", page->entries[page->count - 1].path);
        dfs_page_free(page);
    } while (status == DFS_OK && more && ls->session->interrupts == 0);
    return status;
}

static enum dfs_status list_below(struct ls *ls, const char *prefix)
{
    char folder[DFS_PATH_BYTES_MAX + 1];
    struct below below;
    const enum dfs_status status = below_read(ls->session, folder_of(prefix, folder), prefix, &below);

    for (size_t i = 0; i < below.count; i++)
        if (!below.entries[i].is_folder)
            print_entry(ls, &below.entries[i]);
    below_close(&below);
    return status;
}

static enum dfs_status list(struct ls *ls, const char *prefix)
{
    const size_t bytes = strlen(prefix);
    const bool may_name_folder = bytes > 0 && bytes < DFS_PATH_BYTES_MAX && prefix[bytes - 1] != '/';
    char inside[DFS_PATH_BYTES_MAX + 2];
    enum dfs_status status = DFS_OK;

    if (ls->is_recursive && ls->is_long)
        return list_below(ls, prefix);
    if (!ls->is_recursive && may_name_folder) {
        (void)snprintf(inside, sizeof inside, "%s/", prefix);
        status = list_pages(ls, inside);
    }
    if (status == DFS_OK && !ls->any)
        status = list_pages(ls, prefix);
    return status;
}

static enum dfs_status list_operand(struct cli *cli, struct ls *ls, const char *prefix)
{
    (void)snprintf(ls->what, sizeof ls->what, "LIST %s", prefix);
    ls->any = false;
    enum dfs_status status = cli_connect(cli, ls->what);

    if (status == DFS_OK)
        status = list(ls, prefix);
    if (status == DFS_OK && !ls->any)
        status = cli_session_unmatched(ls->session, prefix, ls->must_exist);
    return status;
}

static enum dfs_status list_all(struct cli *cli, struct ls *ls)
{
    enum dfs_status status = DFS_OK;

    for (int i = 0; i < cli->operands_count; i++)
        if (strlen(cli_path(cli->operands[i])) > DFS_PATH_BYTES_MAX)
            return cli_fail("ls", DFS_TOO_LARGE, "path too long: the limit is 1024 bytes");
    ls->session = &cli->session;
    if (cli->json)
        ls->json = json_array();
    if (cli->operands_count == 0)
        status = list_operand(cli, ls, "");
    for (int i = 0; i < cli->operands_count && status == DFS_OK; i++)
        status = list_operand(cli, ls, cli_path(cli->operands[i]));
    if (status == DFS_OK && cli->json)
        cli_print_json(ls->json);
    else
        json_decref(ls->json);
    return status;
}

CLI_COMMAND_WITH(ls, list_all, ls, options, .optional = CLI_ANY);
