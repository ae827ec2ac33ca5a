/* A log file is a series of frames: a length, a record, and padding. Each record's CRC continues the previous one. */
#include "apps/control/etcd_wal.h"

#include "apps/common/control/local.h"
#include "apps/common/os/file.h"
#include "core/base/crc32c.h"
#include "core/base/mem.h"

#include <admin.pb-c.h>
#include <dirent.h>
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* A frame's length is little-endian. Its top byte is PADDED plus the padding's length, or 0. */
#define LENGTH_BYTES 8
#define LENGTH_BITS 56
#define PADDED 0x80u
#define RECORD_BYTES_MAX ((size_t)16 << 20)

enum { RECORD_ENTRY = 2, RECORD_STATE, RECORD_CRC };
enum { TAG_TYPE = 0x08, TAG_CRC = 0x10, TAG_DATA = 0x1a }; /* the fields of a WalRecord, as encoded */

struct wal {
    uint8_t *buffer;
    uint32_t crc;
    uint64_t last_index;
    Admin__RaftState state;
    off_t end; /* of the last intact frame in the current file */
    bool is_damaged;
};

static void note_record(struct wal *wal, const Admin__WalRecord *record)
{
    Admin__RaftEntry *entry =
        record->type == RECORD_ENTRY ? admin__raft_entry__unpack(NULL, record->data.len, record->data.data) : NULL;
    Admin__RaftState *state =
        record->type == RECORD_STATE ? admin__raft_state__unpack(NULL, record->data.len, record->data.data) : NULL;

    wal->crc = record->crc;
    if (entry != NULL) {
        wal->last_index = entry->index;
        admin__raft_entry__free_unpacked(entry, NULL);
    }
    if (state != NULL) {
        wal->state.term = state->term;
        wal->state.vote = state->vote;
        wal->state.commit = state->commit;
        admin__raft_state__free_unpacked(state, NULL);
    }
}

static bool read_record(struct wal *wal, int fd, size_t bytes)
{
    if (bytes > RECORD_BYTES_MAX || pread(fd, wal->buffer, bytes, wal->end + LENGTH_BYTES) != (ssize_t)bytes)
        return false;
    Admin__WalRecord *record = admin__wal_record__unpack(NULL, bytes, wal->buffer);

    if (record == NULL)
        return false;
    const bool is_intact =
        record->type == RECORD_CRC ||
        record->crc == (record->data.len > 0 ? dfs_crc32c(wal->crc, record->data.data, record->data.len) : wal->crc);

    if (is_intact)
        note_record(wal, record);
    admin__wal_record__free_unpacked(record, NULL);
    return is_intact;
}

/* 0: the file ends here, or only preallocated space follows. */
static uint64_t length_at(int fd, off_t offset)
{
    uint64_t length;

    return pread(fd, &length, sizeof length, offset) == sizeof length ? le64toh(length) : 0;
}

static void read_file(struct wal *wal, int fd, bool is_last)
{
    uint64_t length;

    wal->end = 0;
    while ((length = length_at(fd, wal->end)) != 0) {
        const size_t bytes = length & ((UINT64_C(1) << LENGTH_BITS) - 1);
        const off_t next = wal->end + (off_t)(LENGTH_BYTES + bytes + (length >> LENGTH_BITS & 7));

        if (!read_record(wal, fd, bytes)) {
            wal->is_damaged |= !is_last || bytes > RECORD_BYTES_MAX || length_at(fd, next) != 0;
            return;
        }
        wal->end = next;
    }
}

/* Replaces a torn record, if there is one. false: errno says why not. */
static bool append_state(struct wal *wal, int fd)
{
    Admin__WalRecord record = ADMIN__WAL_RECORD__INIT;
    uint8_t state[64];
    uint8_t frame[128] = {0};

    wal->state.commit = wal->last_index;
    record.type = RECORD_STATE;
    record.data = (ProtobufCBinaryData){.len = admin__raft_state__pack(&wal->state, state), .data = state};
    record.crc = dfs_crc32c(wal->crc, state, record.data.len);
    const size_t bytes = admin__wal_record__pack(&record, frame + LENGTH_BYTES);
    const size_t padding = (LENGTH_BYTES - bytes % LENGTH_BYTES) % LENGTH_BYTES;
    const size_t count = LENGTH_BYTES + bytes + padding;
    const uint64_t length = htole64(bytes | (padding > 0 ? (uint64_t)(PADDED | padding) << LENGTH_BITS : 0));

    memcpy(frame, &length, sizeof length);
    return ftruncate(fd, wal->end) == 0 && pwrite(fd, frame, count, wal->end) == (ssize_t)count;
}

static int is_log_file(const struct dirent *entry)
{
    const char *dot = strrchr(entry->d_name, '.');

    return dot != NULL && strcmp(dot, ".wal") == 0;
}

int etcd_wal_list(const char *directory, struct dirent ***ret_names)
{
    return scandir(directory, ret_names, is_log_file, alphasort);
}

/* Reads a tag and its varint. protobuf-c would allocate twice for each of a million small records. */
static bool read_field(const uint8_t **at, const uint8_t *end, uint8_t tag, uint64_t *ret_value)
{
    *ret_value = 0;
    if (*at == end || **at != tag)
        return true;
    for (unsigned shift = 0; ++*at < end && shift < 64; shift += 7) {
        *ret_value |= (uint64_t)(**at & 0x7f) << shift;
        if (**at < 0x80) {
            ++*at;
            return true;
        }
    }
    return false;
}

static bool verify_record(const uint8_t *at, const uint8_t *end, uint32_t *crc)
{
    uint64_t type;
    uint64_t stated;
    uint64_t bytes;

    if (!read_field(&at, end, TAG_TYPE, &type) || !read_field(&at, end, TAG_CRC, &stated) ||
        !read_field(&at, end, TAG_DATA, &bytes) || type == 0 || bytes != (uint64_t)(end - at) ||
        (type != RECORD_CRC && stated != dfs_crc32c(*crc, at, (size_t)bytes)))
        return false;
    *crc = (uint32_t)stated;
    return true;
}

size_t etcd_wal_verify(const uint8_t *bytes, size_t count, uint32_t *crc, uint64_t *ret_next_bytes)
{
    for (size_t at = 0;; at += (size_t)*ret_next_bytes) {
        uint64_t length = 0;

        if (count - at >= LENGTH_BYTES)
            memcpy(&length, bytes + at, sizeof length);
        length = le64toh(length);
        const uint64_t end = LENGTH_BYTES + (length & ((UINT64_C(1) << LENGTH_BITS) - 1));

        *ret_next_bytes = end + (length >> LENGTH_BITS & 7);
        if (*ret_next_bytes > count - at || !verify_record(bytes + at + LENGTH_BYTES, bytes + at + end, crc))
            return at;
    }
}

static enum dfs_status take_file(struct wal *wal, const char *path, bool is_last, struct dfs_why *ret_why)
{
    const int fd = open(path, O_RDWR | O_CLOEXEC);

    if (fd < 0)
        return dfs_file_failed(path, errno, ret_why);
    read_file(wal, fd, is_last);
    const bool needs_state = is_last && !wal->is_damaged && wal->last_index > wal->state.commit;
    const enum dfs_status status =
        !needs_state || append_state(wal, fd) ? DFS_OK : dfs_file_failed(path, errno, ret_why);

    (void)close(fd);
    return status;
}

enum dfs_status etcd_wal_commit_all(const char *directory, struct dfs_why *ret_why)
{
    struct dirent **names;
    const int count = etcd_wal_list(directory, &names);
    enum dfs_status status = DFS_OK;

    if (count < 0)
        return dfs_file_failed(directory, errno, ret_why);
    struct wal wal = {.buffer = dfs_alloc(RECORD_BYTES_MAX), .state = ADMIN__RAFT_STATE__INIT};

    for (int i = 0; i < count; i++) {
        if (status == DFS_OK)
            status = take_file(&wal, control_path(directory, names[i]->d_name).text, i == count - 1, ret_why);
        free(names[i]);
    }
    free((void *)names);
    dfs_free(wal.buffer);
    return status;
}
