#include "core/client/parts.h"

#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/client/text.h"

#include <string.h>

const char *dfs_client_parts_fault(const struct dfs_client_put *wanted)
{
    uint64_t new_bytes = 0;

    if (wanted->parts_count > DFS_RUNS_PAGE_MAX)
        return "cannot upload only the changes to this file, because the file would consist of more than 1024 "
               "ranges; upload the whole file";
    for (uint32_t i = 0; i < wanted->parts_count; i++) {
        const struct dfs_client_part *part = &wanted->parts[i];

        if (part->count == 0 || part->length_bytes == 0 ||
            (part->version == 0 && (part->count != 1 || part->length_bytes > DFS_BLOCK_BYTES_MAX)))
            return "cannot upload only the changes to this file: one of its byte ranges is empty or exceeds the "
                   "maximum block size";
        new_bytes += part->version == 0 ? part->length_bytes : 0;
    }
    if (wanted->parts_count > 0 && (new_bytes != wanted->size_bytes || !wanted->rereadable))
        return "cannot upload only the changes to this file: the total size of the changed ranges differs from the "
               "size of the data";
    return wanted->parts_count > 0 && wanted->from != NULL ? dfs_client_path_fault(wanted->from) : NULL;
}

struct client_parts *dfs_client_parts_new(const struct dfs_client_put *wanted)
{
    struct client_parts *parts = dfs_alloc_zero(sizeof *parts);
    uint64_t end = 0;

    parts->from = wanted->from == NULL ? NULL : dfs_client_copy_text(wanted->from);
    parts->count = wanted->parts_count;
    parts->at = dfs_alloc(wanted->parts_count * sizeof *parts->at);
    memcpy(parts->at, wanted->parts, wanted->parts_count * sizeof *parts->at);
    parts->ends = dfs_alloc_zero_array(wanted->parts_count, sizeof *parts->ends);
    for (uint32_t i = 0; i < parts->count; i++) {
        const uint64_t bytes = parts->at[i].length_bytes;

        if (parts->at[i].version != 0)
            continue;
        end += bytes;
        parts->ends[parts->blocks++] = end;
        if (parts->longest_bytes < bytes)
            parts->longest_bytes = (uint32_t)bytes;
    }
    return parts;
}

void dfs_client_parts_free(struct client_parts *parts)
{
    if (parts == NULL)
        return;
    dfs_free(parts->from);
    dfs_free(parts->ends);
    dfs_free(parts->at);
    dfs_free(parts);
}

void dfs_client_parts_commit(const struct client_parts *parts, const uint32_t *crcs, struct dfs_m_put_commit *commit,
                             struct dfs_w_run *ret_runs)
{
    uint32_t own = 0;

    commit->size_bytes = 0;
    commit->blocks = 0;
    commit->digest = 0;
    commit->runs = ret_runs;
    commit->runs_count = parts->count;
    if (parts->from != NULL)
        commit->from = dfs_text_of(parts->from);
    for (uint32_t i = 0; i < parts->count; i++) {
        const struct dfs_client_part *part = &parts->at[i];
        const bool is_new = part->version == 0;

        ret_runs[i] =
            (struct dfs_w_run){.version = part->version, .first = is_new ? own : part->first, .count = part->count};
        commit->digest =
            dfs_crc32c_combine(commit->digest, is_new ? crcs[own] : part->crc32c, (size_t)part->length_bytes);
        commit->size_bytes += part->length_bytes;
        commit->blocks += part->count;
        own += is_new;
    }
}
