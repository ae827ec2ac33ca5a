#include "core/data/store/archive_files.h"

#include "core/base/assert.h"

#define HOUR_MS (UINT64_C(3600) * 1000)

void data_archive_files_add(struct data_archive_files *files, struct data_archive_file file)
{
    if (files->count == DATA_ARCHIVE_FILES_MAX)
        files->count--;
    files->at[files->count++] = file;
}

struct data_archive_file data_archive_files_take(struct data_archive_files *files, size_t index)
{
    DFS_ASSERT(index < files->count);
    const struct data_archive_file file = files->at[index];

    files->at[index] = files->at[--files->count];
    return file;
}

bool data_archive_files_cover(const struct data_archive_files *files, uint64_t taken_ms, uint64_t now_ms)
{
    for (size_t i = 0; i < files->count; i++) {
        const uint64_t has_ms = files->at[i].taken_ms;
        const bool is_slightly_newer = has_ms > taken_ms && has_ms < taken_ms + HOUR_MS && has_ms <= now_ms;

        if (has_ms == taken_ms || is_slightly_newer)
            return true;
    }
    return false;
}

size_t data_archive_files_predecessor(const struct data_archive_files *files, uint64_t taken_ms)
{
    size_t earlier = files->count;

    for (size_t i = 0; i < files->count; i++) {
        const bool is_newest = earlier == files->count || files->at[i].taken_ms > files->at[earlier].taken_ms;

        if (files->at[i].taken_ms + HOUR_MS <= taken_ms && is_newest)
            earlier = i;
    }
    if (earlier < files->count)
        return earlier;
    return data_archive_files_oldest(files); /* the first to become an hour old */
}

size_t data_archive_files_oldest(const struct data_archive_files *files)
{
    size_t oldest = 0;

    DFS_ASSERT(files->count > 0);
    for (size_t i = 1; i < files->count; i++)
        if (files->at[i].taken_ms < files->at[oldest].taken_ms)
            oldest = i;
    return oldest;
}
