#include "apps/cli/files/link.h"

#include "apps/lib/inside.h"
#include "core/base/mem.h"
#include "net_real/os.h"

#include <stdio.h>
#include <string.h>

struct link {
    struct dfs *dfs;
    struct cli_job *job;
    dfs_done *done;
    struct link_spec spec;
    char *path;
    char *target;
    char beside[DFS_PATH_BYTES_MAX + 32]; /* the temporary name of a replacement */
    uint64_t existing;                    /* the entry at `path` */
    struct dfs_result result;             /* of creating the replacement */
};

static uint64_t make(struct link *link, const char *path, dfs_done *done)
{
    if (link->spec.type == LINK_HARD)
        return dfs_start_make_hard_link(link->dfs, link->target, path, done, link);
    return dfs_start_make_link(link->dfs, path, link->target, &link->spec.attributes, done, link);
}

static void finish(void *take_link, struct dfs_result *result)
{
    struct link *link = take_link;

    link->done(link->job, result);
    dfs_free(link->path);
    dfs_free(link->target);
    dfs_free(link);
}

static void cleaned(void *ctx, struct dfs_result *result)
{
    struct link *link = ctx;

    result->fault = link->result.fault;
    finish(link, result);
}

static void renamed(void *ctx, struct dfs_result *result)
{
    struct link *link = ctx;

    link->result.fault = result->fault;
    link->result.entry = result->entry;
    if (result->fault.status == DFS_OK)
        finish(link, &link->result);
    else
        link->job->id = dfs_start_remove(link->dfs, link->beside, 0, cleaned, link);
}

static void made_beside(void *ctx, struct dfs_result *result)
{
    struct link *link = ctx;

    link->result = *result;
    if (result->fault.status == DFS_OK)
        link->job->id = dfs_start_rename(link->dfs, link->beside, link->path, false, renamed, link);
    else
        finish(link, result);
}

/* The old link stays until the new one takes its place, so that those who follow it always find one. */
static void replace(struct link *link)
{
    const char *slash = strrchr(link->path, '/');
    uint64_t random;

    dfs_os_random(&random, sizeof random);
    (void)snprintf(link->beside, sizeof link->beside, "%.*s.link-%016llx",
                   slash != NULL ? (int)(slash + 1 - link->path) : 0, link->path, (unsigned long long)random);
    link->job->id = make(link, link->beside, made_beside);
}

/* A rename between two names of one file does nothing, and would leave the temporary name behind. */
static void target_looked(void *ctx, struct dfs_result *result)
{
    struct link *link = ctx;

    if (result->fault.status != DFS_OK || result->entry.entry == link->existing)
        finish(link, result);
    else
        replace(link);
}

static void looked(void *ctx, struct dfs_result *result)
{
    struct link *link = ctx;
    const struct dfs_entry *entry = &result->entry;

    link->existing = entry->entry;
    if (result->fault.status != DFS_OK) {
        finish(link, result);
    } else if (entry->is_folder) {
        result->fault = (struct dfs_fault){.status = DFS_EXISTS, .words = "cannot replace a directory with a link"};
        finish(link, result);
    } else if (link->spec.type == LINK_HARD) {
        link->job->id = dfs_start_stat(link->dfs, link->target, 0, target_looked, link);
    } else if (entry->links <= 1 && entry->target != NULL && strcmp(entry->target, link->target) == 0) {
        finish(link, result);
    } else {
        replace(link);
    }
}

static void made(void *ctx, struct dfs_result *result)
{
    struct link *link = ctx;

    if (result->fault.status == DFS_EXISTS && link->spec.replaces)
        link->job->id = dfs_start_stat(link->dfs, link->path, 0, looked, link);
    else if (result->fault.status == DFS_OK)
        finish(link, result);
    else
        finish(link, result);
}

void link_start(struct dfs *dfs, const char *path, const struct link_spec *spec, dfs_done *done, struct cli_job *job)
{
    struct link *link = dfs_alloc(sizeof *link);

    *link = (struct link){.dfs = dfs,
                          .job = job,
                          .done = done,
                          .spec = *spec,
                          .path = lib_copy_text(path),
                          .target = lib_copy_text(spec->target)};

    job->id = make(link, link->path, made);
}
