#include "apps/cli/backup/archive.h"

#include "apps/common/os/file.h"
#include "core/auth/store.h"
#include "core/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

bool archive_read(int from, void *bytes, size_t count)
{
    for (size_t at = 0; at < count;) {
        const ssize_t got = read(from, (char *)bytes + at, count - at);

        if (got > 0)
            at += (size_t)got;
        else if (got == 0 || errno != EINTR)
            return false;
    }
    return true;
}

bool archive_read_header(int from, struct dfs_tar_entry *ret_entry)
{
    uint8_t header[DFS_TAR_BLOCK_BYTES];

    return archive_read(from, header, sizeof header) && dfs_tar_decode(header, ret_entry) == DFS_TAR_FILE;
}

enum dfs_status archive_damaged(struct dfs_why *ret_why)
{
    dfs_why_set(ret_why, "the archive is damaged or truncated, or is not a backup of dfs");
    return DFS_IO;
}

/* A second pass must find what the first one has verified. */
static bool read_file(int from, const char *name, struct dfs_conf_text *text)
{
    struct dfs_tar_entry entry;

    if (!archive_read_header(from, &entry) || strcmp(entry.name, name) != 0 ||
        entry.size_bytes > DFS_AUTH_STORE_BYTES_MAX)
        return false;
    const size_t count = (size_t)entry.size_bytes;
    char *bytes = dfs_alloc_zero(count + DFS_TAR_BLOCK_BYTES);
    const bool is_read = archive_read(from, bytes, count + dfs_tar_padding(count));

    bytes[count] = '\0';
    if (text->bytes == NULL) {
        *text = (struct dfs_conf_text){.bytes = bytes, .count = count};
        return is_read;
    }
    const bool is_same = count == text->count && memcmp(bytes, text->bytes, count) == 0;

    dfs_wipe(bytes, count);
    dfs_free(bytes);
    return is_read && is_same;
}

enum dfs_status archive_begin(struct archive *archive, int *ret_from, struct dfs_why *ret_why)
{
    (void)lseek(archive->file, 0, SEEK_SET);
    *ret_from = archive->file;
    if (!archive->is_encrypted)
        return DFS_OK;
    const enum dfs_status status = age_start(&archive->age, &archive->key, false, archive->file, ret_why);

    *ret_from = archive->age.plaintext;
    for (int file = 0; file < BUNDLE_FILES && status == DFS_OK; file++)
        if (!read_file(*ret_from, bundle_names[file], &archive->bundle.files[file]))
            return archive_damaged(ret_why);
    return status;
}

enum dfs_status archive_end(struct archive *archive, enum dfs_status status, struct dfs_why *ret_why)
{
    uint8_t rest[DFS_TAR_BLOCK_BYTES];

    if (!archive->is_encrypted)
        return status;
    while (status == DFS_OK && archive_read(archive->age.plaintext, rest, sizeof rest)) {
        /* age detects a truncation only at the end */
    }
    return age_finish(&archive->age, status, ret_why);
}

static enum dfs_status find_key(struct archive *archive, const struct backup_options *options, struct dfs_why *ret_why)
{
    const enum age_kind kind = age_kind_of(archive->file);
    const char *problem = NULL;

    archive->is_encrypted = kind != AGE_NONE;
    if (kind == AGE_NONE && options->secrets == NULL)
        problem = "is not an archive of dfs cluster backup; a file of dfs meta backup requires --secrets DIR";
    else if (kind != AGE_NONE && options->secrets != NULL)
        problem = "contains its own secrets; omit --secrets";
    else if (kind == AGE_PUBLIC_KEY && options->identity == NULL)
        problem = "is encrypted to a public key; pass the private key with --identity FILE";
    else if (kind == AGE_PASSPHRASE && options->identity != NULL)
        problem = "is encrypted with a passphrase; omit --identity";
    if (problem != NULL) {
        dfs_why_set(ret_why, "%s %s", options->archive, problem);
        return DFS_BAD_USAGE;
    }
    if (kind == AGE_NONE)
        return bundle_from_directory(&archive->bundle, options->secrets, ret_why);
    if (kind == AGE_PASSPHRASE)
        return age_read_passphrase(options->passphrase_file, false, &archive->key, ret_why);
    archive->key = (struct age_key){.option = "--identity", .value = options->identity};
    return DFS_OK;
}

enum dfs_status archive_open(struct archive *archive, const struct backup_options *options, struct dfs_why *ret_why)
{
    struct stat facts;
    int from;

    *archive = (struct archive){.file = open(options->archive, O_RDONLY | O_NONBLOCK | O_CLOEXEC)};
    if (archive->file < 0 || fstat(archive->file, &facts) != 0)
        return dfs_file_failed(options->archive, errno, ret_why);
    if (!S_ISREG(facts.st_mode)) {
        dfs_why_set(ret_why, "%s: not a regular file", options->archive);
        return DFS_BAD_USAGE;
    }
    enum dfs_status status = find_key(archive, options, ret_why);

    if (status != DFS_OK)
        return status;
    status = archive_begin(archive, &from, ret_why);
    if (status == DFS_OK)
        status = replay_run(&archive->replay, from, &archive->bundle, ret_why);
    return archive_end(archive, status, ret_why);
}

void archive_close(struct archive *archive)
{
    replay_close(&archive->replay);
    bundle_close(&archive->bundle);
    dfs_wipe(&archive->key, sizeof archive->key);
    if (archive->file >= 0)
        (void)close(archive->file);
}
