/*
 * request.h - a system call or `dfs` command that a process of a trace makes, and its text form.
 *
 * A trace works in one directory. It has the files a, b and c, and the subdirectories d and e with the same file names.
 * Offsets and sizes are multiples of SIM_POSIX_CELL_BYTES. docs/scenarios.md lists the text forms.
 */
#ifndef DFS_SIM_POSIX_REQUEST_H
#define DFS_SIM_POSIX_REQUEST_H

#include <stddef.h>
#include <stdint.h>

/* Each cell of a file says which write it comes from (history.h). */
#define SIM_POSIX_CELL_BYTES 8u

/* No offset or size is larger. A read of this size reaches the end of any file. */
#define SIM_POSIX_BYTES_MAX (UINT32_C(1) << 26)

#define SIM_POSIX_FILES 3
#define SIM_POSIX_SUBDIRECTORIES 2
#define SIM_POSIX_NAMES (SIM_POSIX_FILES + SIM_POSIX_SUBDIRECTORIES)
#define SIM_POSIX_SELF SIM_POSIX_NAMES /* the name "." */

/* Open files of one process. */
#define SIM_POSIX_DESCRIPTORS 2

#define SIM_POSIX_TEXT_BYTES 64

enum sim_posix_kind {
    SIM_POSIX_SLEEP,
    SIM_POSIX_OPEN,
    SIM_POSIX_READ, /* from here on: on a descriptor */
    SIM_POSIX_WRITE,
    SIM_POSIX_TRUNCATE,
    SIM_POSIX_PUNCH,
    SIM_POSIX_SEEK,
    SIM_POSIX_FSYNC,
    SIM_POSIX_LOCK,
    SIM_POSIX_UNLOCK,
    SIM_POSIX_CLOSE,
    SIM_POSIX_STAT, /* from here on: on a path */
    SIM_POSIX_READDIR,
    SIM_POSIX_MKDIR,
    SIM_POSIX_RMDIR,
    SIM_POSIX_UNLINK,
    SIM_POSIX_RENAME,
    SIM_POSIX_EXCHANGE,
    SIM_POSIX_LINK,
    SIM_POSIX_MKFIFO,
    SIM_POSIX_BIND,
    SIM_POSIX_UTIME,
    SIM_POSIX_GETXATTR,
    SIM_POSIX_SETXATTR,
    SIM_POSIX_REMOVEXATTR,
    SIM_POSIX_PUT, /* from here on: commands of a client without a session, on files in the top directory */
    SIM_POSIX_MOVE,
    SIM_POSIX_REMOVE,
    SIM_POSIX_PURGE,
    SIM_POSIX_KINDS
};

enum {
    SIM_POSIX_READS = 1, /* OPEN */
    SIM_POSIX_WRITES = 2,
    SIM_POSIX_APPENDS = 4,
    SIM_POSIX_CREATES = 8,
    SIM_POSIX_TRUNCATES = 16,
    SIM_POSIX_EXCLUSIVE = 32, /* OPEN: O_EXCL. RENAME: RENAME_NOREPLACE. LOCK: not shared. SETXATTR: XATTR_CREATE */
    SIM_POSIX_FLOCK = 64,     /* LOCK: of the whole file, otherwise an fcntl lock of the open file description */
    SIM_POSIX_BLOCKS = 128,   /* LOCK: it waits */
    SIM_POSIX_STALLS = 256,   /* WRITE: the process is preempted during the call */
    SIM_POSIX_UNTIL = 512,    /* SLEEP: until this time */
    SIM_POSIX_EXTENDS = 1024, /* PUNCH: FALLOC_FL_ZERO_RANGE */
    SIM_POSIX_HOLE = 2048     /* SEEK: SEEK_HOLE, otherwise SEEK_DATA */
};

struct sim_posix_path {
    uint8_t directory; /* 0: the top one; otherwise the name of a subdirectory */
    uint8_t name;      /* the files, then the subdirectories */
};

struct sim_posix_request {
    enum sim_posix_kind kind;
    uint8_t descriptor;
    struct sim_posix_path path;
    struct sim_posix_path to_path;
    unsigned flags;
    uint32_t offset; /* READ, WRITE, PUNCH, SEEK, LOCK */
    uint32_t count;  /* bytes; TRUNCATE: the size; SLEEP, UTIME: milliseconds; xattrs: N of the name user.N */
};

enum sim_posix_result {
    SIM_POSIX_OK,
    SIM_POSIX_NOT_FOUND,
    SIM_POSIX_EXISTS,
    SIM_POSIX_NOT_EMPTY,
    SIM_POSIX_WOULD_BLOCK,
    SIM_POSIX_NO_XATTR,
    SIM_POSIX_SPECIAL, /* the call needs a regular file, and found a FIFO or socket */
    SIM_POSIX_FAILED,  /* with any other error; a change may still happen */
    SIM_POSIX_CRASHED  /* its host went down; the same holds */
};

static inline bool sim_posix_uses_descriptor(enum sim_posix_kind kind)
{
    return kind >= SIM_POSIX_READ && kind <= SIM_POSIX_CLOSE;
}

static inline bool sim_posix_edits(enum sim_posix_kind kind)
{
    return kind >= SIM_POSIX_WRITE && kind <= SIM_POSIX_PUNCH;
}

static inline bool sim_posix_uses_xattr(enum sim_posix_kind kind)
{
    return kind >= SIM_POSIX_GETXATTR && kind <= SIM_POSIX_REMOVEXATTR;
}

/* The modification time that a UTIME sets: in or before 1970. */
static inline int64_t sim_posix_time_ns(const struct sim_posix_request *request)
{
    return (int64_t)request->count * -1000000;
}

/* Writes the path relative to the top directory. */
void sim_posix_path_print(struct sim_posix_path path, char text[SIM_POSIX_TEXT_BYTES]);
void sim_posix_request_print(const struct sim_posix_request *request, char text[SIM_POSIX_TEXT_BYTES]);

/* Reads one request of a script, and returns what follows its semicolon. NULL: it is invalid. */
const char *sim_posix_request_parse(const char *script, struct sim_posix_request *ret_request);

#endif
