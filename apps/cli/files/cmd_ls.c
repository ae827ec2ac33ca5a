/* dfs ls: what lies in a folder, or begins with a prefix. */
#include "apps/cli/files/below.h"
#include "apps/cli/files/entry.h"

#include <stdio.h>
#include <string.h>

enum { LS_LONG, LS_RECURSIVE, LS_MUST_EXIST };
static const struct dfs_option ls_list[] = {
    [LS_LONG] = {"long", 'l', NULL, "show mode, owner, size, time, version, blocks and link targets"},
    [LS_RECURSIVE] = {"recursive", 'r', NULL, "list subdirectories recursively"},
    [LS_MUST_EXIST] = CLI_OPTION_MUST_EXIST,
    CLI_OPTION_HUMAN,
    CLI_OPTIONS,
};

struct ls {
    struct cli_session session;
    char what[DFS_PATH_BYTES_MAX + 16];
    bool is_long;
    bool is_recursive;
    bool must_exist;
    json_t *json; /* NULL: prints each entry at once */
    bool any;     /* something was listed */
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
        (void)printf("%10s  %-19s  %8s  %6s  %s\n", "-", modified, "-", "-", path);
    else
        (void)printf("%10s  %-19s  %8llu  %6u  %s%s%s\n", cli_size(entry->size_bytes, size), modified,
                     (unsigned long long)entry->version, entry->blocks, path, entry->target != NULL ? " -> " : "",
                     entry->target != NULL ? cli_shown(entry->target, target) : "");
}

static void print_entry(struct ls *ls, const struct dfs_entry *entry)
{
    char path[CLI_SHOWN_BYTES];

    ls->any = true;
    if (ls->json != NULL)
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

    (void)snprintf(ret_folder, DFS_PATH_BYTES_MAX + 1, "%.*s", slash != NULL ? (int)(slash - prefix) : 0, prefix);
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
    struct dfs *dfs = ls->session.dfs;
    char folder[DFS_PATH_BYTES_MAX + 1];

    if (!ls->is_long) {
        job->id = dfs_start_list(dfs, prefix, after, ls->is_recursive, cli_job_done, job);
        cli_session_wait(&ls->session, job);
        if (job->result.fault.status != DFS_DENIED || ls->is_recursive)
            return;
        job->is_done = false; /* an account may look at folders above its own, in this way */
    }
    job->id = dfs_start_read_folder(dfs, folder_of(prefix, folder), after, cli_job_done, job);
    cli_session_wait(&ls->session, job);
}

/* Prints a page at a time: what begins with `prefix`, up to the next '/' unless it is recursive. */
static enum dfs_status list_pages(struct ls *ls, const char *prefix)
{
    char after[DFS_PATH_BYTES_MAX + 2] = "";
    bool more;
    enum dfs_status rc;

    do {
        struct cli_job job = {.is_done = false};
        struct dfs_page *page;
        bool is_shown;

        read_page(ls, prefix, after, &job);
        if (job.result.fault.status == DFS_NOT_FOUND || job.result.fault.status == DFS_NOT_A_FOLDER)
            return DFS_OK; /* nothing begins so */
        rc = cli_session_end(&ls->session, &job, ls->what);
        page = job.result.page;
        more = page != NULL && page->more;
        is_shown = page != NULL && !is_the_folder(page, prefix);
        for (size_t i = 0; is_shown && i < page->count; i++)
            if (strncmp(page->entries[i].path, prefix, strlen(prefix)) == 0)
                print_entry(ls, &page->entries[i]);
        if (more)
            (void)snprintf(after, sizeof after, "%s", page->entries[page->count - 1].path);
        dfs_page_free(page);
    } while (rc == DFS_OK && more && ls->session.interrupts == 0);
    return rc;
}

static enum dfs_status list_below(struct ls *ls, const char *prefix)
{
    char folder[DFS_PATH_BYTES_MAX + 1];
    struct below below;
    const enum dfs_status rc = below_read(&ls->session, folder_of(prefix, folder), prefix, &below);

    for (size_t i = 0; i < below.count; i++)
        if (!below.entries[i].is_folder)
            print_entry(ls, &below.entries[i]);
    below_close(&below);
    return rc;
}

static enum dfs_status list(struct ls *ls, const char *prefix)
{
    const size_t bytes = strlen(prefix);
    char inside[DFS_PATH_BYTES_MAX + 2];
    enum dfs_status rc = DFS_OK;

    if (ls->is_recursive)
        return ls->is_long ? list_below(ls, prefix) : list_pages(ls, prefix);
    if (bytes > 0 && bytes < DFS_PATH_BYTES_MAX && prefix[bytes - 1] != '/') { /* the name of a folder: what is in it */
        (void)snprintf(inside, sizeof inside, "%s/", prefix);
        rc = list_pages(ls, inside);
    }
    return rc == DFS_OK && !ls->any ? list_pages(ls, prefix) : rc;
}

static const char *prefix_at(const struct cli *cli, int index)
{
    return cli->operands_count > 0 ? cli_path(cli->operands[index]) : "";
}

static enum dfs_status list_all(struct ls *ls, const struct cli *cli)
{
    enum dfs_status rc = DFS_OK;

    for (int i = 0; rc == DFS_OK && (i == 0 || i < cli->operands_count); i++) {
        (void)snprintf(ls->what, sizeof ls->what, "LIST %s", prefix_at(cli, i));
        ls->any = false;
        rc = list(ls, prefix_at(cli, i));
        if (rc == DFS_OK && !ls->any)
            rc = cli_session_unmatched(&ls->session, prefix_at(cli, i), ls->must_exist);
    }
    return rc;
}

enum dfs_status cli_ls(int argc, char **argv)
{
    struct ls ls = {.is_long = false};
    struct cli cli;
    int at;
    enum dfs_status rc;

    cli_options_init(&cli, "ls", ls_list, sizeof ls_list / sizeof ls_list[0]);
    while ((at = cli_options_next(&cli, argc, argv)) >= 0) {
        ls.is_long = ls.is_long || at == LS_LONG;
        ls.is_recursive = ls.is_recursive || at == LS_RECURSIVE;
        ls.must_exist = ls.must_exist || at == LS_MUST_EXIST;
    }
    if (at == DFS_OPTIONS_BAD)
        return DFS_BAD_USAGE;
    for (int i = 0; i < cli.operands_count; i++)
        if (strlen(prefix_at(&cli, i)) > DFS_PATH_BYTES_MAX)
            return cli_fail("ls", DFS_TOO_LARGE, "path too long: the limit is 1024 bytes");
    (void)snprintf(ls.what, sizeof ls.what, "LIST %s", prefix_at(&cli, 0));
    rc = cli_session_open(&ls.session, &cli, true, ls.what);
    if (rc != DFS_OK)
        return rc;
    ls.json = cli.json ? json_array() : NULL;
    rc = list_all(&ls, &cli);
    if (cli.json && rc == DFS_OK)
        cli_print_json(ls.json);
    else
        json_decref(ls.json);
    cli_session_close(&ls.session);
    return rc;
}
