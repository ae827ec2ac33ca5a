/*
 * The further names of versions with hard links, and exchanges of paths.
 */
#include "sim/replicas/copies_internal.h"

#include "core/base/mem.h"

#include <stdio.h>
#include <string.h>

bool sim_version_has_name(const struct sim_version *version, const char *path)
{
    for (uint32_t i = 0; i < version->links_count; i++) {
        if (strcmp(version->links[i], path) == 0)
            return true;
    }
    return strcmp(version->path, path) == 0;
}

static void link_add(struct sim_copies *copies, struct sim_version *version, const char *path)
{
    if (sim_version_has_name(version, path))
        return;
    version->links = dfs_realloc_array(version->links, version->links_count + 1, sizeof *version->links);
    version->links[version->links_count++] = sim_versions_keep_path(copies, path);
}

static void link_remove(const struct sim_copies *copies, struct sim_version *version, const char *path)
{
    for (uint32_t i = version->links_count; i-- > 0;) {
        if (strcmp(version->links[i], path) != 0)
            continue;
        sim_version_leave(copies, version, version->links[i]);
        version->links[i] = version->links[--version->links_count];
    }
}

void sim_links_rename(struct sim_copies *copies, struct sim_version *version, const char *from, const char *to)
{
    const char *kept = version->links_count > 0 && strcmp(version->path, from) != 0 ? version->path : to;

    link_remove(copies, version, from);
    link_remove(copies, version, to);
    sim_version_set_path(copies, version, to);
    link_add(copies, version, kept);
}

void sim_links_inherit(struct sim_copies *copies, struct sim_version *version, const struct sim_version *previous)
{
    version->links_count = 0;
    if (previous == NULL || previous->links_count == 0 || !sim_version_has_name(previous, version->path))
        return;
    link_add(copies, version, previous->path);
    for (uint32_t i = 0; i < previous->links_count; i++)
        link_add(copies, version, previous->links[i]);
}

/* What becomes of a path when a directory is moved, or two paths are exchanged. */
static const char *path_after(struct sim_copies *copies, const char *path, const struct dfs_trace *trace)
{
    const bool exchanges = trace->kind == DFS_TRACE_EXCHANGED;
    const char *const ends[] = {trace->text, trace->text2};
    char text[DFS_PATH_BYTES_MAX + 1];

    for (size_t i = 0; i < 1u + exchanges; i++) {
        const size_t bytes = strlen(ends[i]);

        if (strncmp(path, ends[i], bytes) != 0 || (path[bytes] != '/' && (path[bytes] != '\0' || !exchanges)))
            continue;
        (void)snprintf(text, sizeof text, "%s%s", ends[1 - i], path + bytes);
        return sim_versions_keep_path(copies, text);
    }
    return path;
}

void sim_links_move_all(struct sim_copies *copies, const struct dfs_trace *trace)
{
    dfs_list_each(at, &copies->live)
    {
        struct sim_version *version = dfs_container_of(at, struct sim_version, of_live);

        if (trace->kind == DFS_TRACE_EXCHANGED)
            sim_version_set_path(copies, version, path_after(copies, version->path, trace));
        for (uint32_t i = 0; i < version->links_count; i++) {
            const char *path = path_after(copies, version->links[i], trace);

            if (path != version->links[i])
                sim_version_leave(copies, version, version->links[i]);
            version->links[i] = path;
        }
    }
}

void sim_links_on_trace(struct sim_copies *copies, const struct dfs_meta *meta, const struct dfs_trace *trace)
{
    if (trace->kind == DFS_TRACE_EXCHANGED) {
        sim_links_move_all(copies, trace);
    } else if (trace->kind == DFS_TRACE_LINKED) {
        link_add(copies, sim_version_of(copies, &trace->block.file), trace->text2);
    } else if (trace->kind == DFS_TRACE_UNLINKED) {
        dfs_list_each(at, &copies->live)
        {
            struct sim_version *version = dfs_container_of(at, struct sim_version, of_live);

            if (sim_version_has_name(version, trace->text))
                sim_links_rename(copies, version, trace->text, trace->text2);
        }
        sim_edits_clone(copies, meta, trace);
    }
}
