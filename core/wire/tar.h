/*
 * tar.h - headers of a POSIX tar (ustar) with plain files in one folder: all that a backup needs.
 *
 * A file is its header, its bytes, and zeros up to the next multiple of DFS_TAR_BLOCK_BYTES. Two blocks of zeros end the archive.
 */
#ifndef DFS_CORE_WIRE_TAR_H
#define DFS_CORE_WIRE_TAR_H

#include <stddef.h>
#include <stdint.h>

#define DFS_TAR_BLOCK_BYTES 512
#define DFS_TAR_NAME_BYTES_MAX 99

struct dfs_tar_entry {
    char name[DFS_TAR_NAME_BYTES_MAX + 1];
    uint64_t size_bytes;
    uint64_t modified_s; /* since 1970 */
};

/* Writes the header of a plain file with mode 0600. A size from 8 GiB on is written as GNU tar and BSD tar do. */
void dfs_tar_encode(const struct dfs_tar_entry *entry, uint8_t ret_header[DFS_TAR_BLOCK_BYTES]);

enum dfs_tar_verdict {
    DFS_TAR_FILE,
    DFS_TAR_END, /* a block of zeros */
    DFS_TAR_BAD  /* no header, a wrong checksum, or not a plain file in the top folder */
};
enum dfs_tar_verdict dfs_tar_decode(const uint8_t header[DFS_TAR_BLOCK_BYTES], struct dfs_tar_entry *ret_entry);

/* Bytes of padding after a file of this size. */
static inline size_t dfs_tar_padding(uint64_t size_bytes)
{
    return (size_t)(-size_bytes % DFS_TAR_BLOCK_BYTES);
}

#endif
