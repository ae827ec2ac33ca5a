#include "sim/posix/process.h"

#define PAGE_BYTES 4096u
#define CELL SIM_POSIX_CELL_BYTES

#define CALLS_MIN 6
#define CALLS_MAX 30

#define SPARSE_PAGES 16
#define XATTRS 2

/* An append of up to this size lands whole. */
#define APPEND_BYTES_MAX 65536u

struct style {
    uint8_t weights[SIM_POSIX_KINDS];
    /* Percentages of the opens for writing. */
    uint8_t appends;
    uint8_t truncates;
    uint8_t exclusive;
    bool writes_need_lock;
    bool is_sparse;
    bool fragments; /* many small writes, each of them synced */
};

#define W(kind) [SIM_POSIX_##kind]
#define FILE_CALLS W(OPEN) = 8, W(READ) = 10, W(WRITE) = 10, W(FSYNC) = 3, W(CLOSE) = 3, W(STAT) = 1

static const struct style styles[] = {
    /* names */
    {{W(OPEN) = 8, W(READ) = 2, W(WRITE) = 3, W(CLOSE) = 8, W(STAT) = 6, W(READDIR) = 3, W(MKDIR) = 3, W(RMDIR) = 2,
      W(UNLINK) = 4, W(RENAME) = 5, W(PUT) = 1, W(MOVE) = 1, W(REMOVE) = 1},
     .exclusive = 50},
    /* logs, and rotated logs */
    {{FILE_CALLS}, .appends = 100},
    {{FILE_CALLS, W(RENAME) = 2, W(MKDIR) = 1, W(UNLINK) = 1, W(MOVE) = 1}, .appends = 100},
    /* edits without locks */
    {{FILE_CALLS, W(RENAME) = 1, W(MKDIR) = 1}, .appends = 0},
    {{FILE_CALLS, W(TRUNCATE) = 1}, .appends = 40},
    /* databases */
    {{FILE_CALLS, W(LOCK) = 12, W(UNLOCK) = 6}, .writes_need_lock = true},
    {{FILE_CALLS, W(LOCK) = 12, W(UNLOCK) = 6, W(TRUNCATE) = 2, W(UNLINK) = 1, W(PUT) = 1},
     .appends = 20,
     .truncates = 10,
     .writes_need_lock = true},
    /* replaced files */
    {{FILE_CALLS, W(UNLINK) = 1, W(RENAME) = 1, W(PUT) = 3, W(REMOVE) = 1, W(PURGE) = 6}, .truncates = 100},
    /* everything */
    {{FILE_CALLS, W(TRUNCATE) = 1, W(LOCK) = 4, W(UNLOCK) = 3, W(READDIR) = 1, W(MKDIR) = 1, W(RMDIR) = 1,
      W(UNLINK) = 1, W(RENAME) = 2, W(PUT) = 2, W(MOVE) = 1, W(REMOVE) = 1, W(PURGE) = 2},
     .appends = 30,
     .truncates = 15,
     .exclusive = 10},
};

#define HOLE_CALLS W(PUNCH) = 5, W(SEEK) = 6
#define LINK_CALLS W(LINK) = 6, W(UNLINK) = 3, W(RENAME) = 2, W(EXCHANGE) = 2, W(MKDIR) = 1
#define ATTRIBUTE_CALLS W(UTIME) = 3, W(GETXATTR) = 6, W(SETXATTR) = 4, W(REMOVEXATTR) = 2
#define BRIEF_OPENS W(OPEN) = 5, W(READ) = 2, W(WRITE) = 3, W(CLOSE) = 16, W(STAT) = 9

/* With has_all_calls. Recorded scenarios depend on the table above. */
static const struct style further_styles[] = {
    /* names */
    {{BRIEF_OPENS, LINK_CALLS, W(READDIR) = 4, W(RMDIR) = 1, W(PUT) = 1, W(MOVE) = 1, W(REMOVE) = 1, W(PURGE) = 1},
     .exclusive = 30},
    {{BRIEF_OPENS, LINK_CALLS, W(READDIR) = 3, W(MKFIFO) = 2, W(BIND) = 2, W(UTIME) = 1, W(PUT) = 1, W(MOVE) = 1,
      W(REMOVE) = 2},
     .exclusive = 30},
    /* attributes */
    {{BRIEF_OPENS, ATTRIBUTE_CALLS, W(PUT) = 1, W(PURGE) = 3}, .appends = 30, .truncates = 30},
    {{BRIEF_OPENS, ATTRIBUTE_CALLS, LINK_CALLS, W(PUT) = 1, W(MOVE) = 1}, .truncates = 20},
    /* logs, databases and replaced files with several names */
    {{FILE_CALLS, LINK_CALLS, W(MOVE) = 1, W(PURGE) = 1}, .appends = 100},
    {{FILE_CALLS, LINK_CALLS, W(LOCK) = 12, W(UNLOCK) = 6, W(PURGE) = 1}, .writes_need_lock = true},
    {{FILE_CALLS, LINK_CALLS, W(PUT) = 3, W(REMOVE) = 1, W(PURGE) = 4}, .truncates = 60},
    /* sparse files */
    {{FILE_CALLS, HOLE_CALLS}, .is_sparse = true},
    {{FILE_CALLS, HOLE_CALLS, W(TRUNCATE) = 2}, .appends = 30, .is_sparse = true},
    {{FILE_CALLS, HOLE_CALLS, W(TRUNCATE) = 2, W(LOCK) = 12, W(UNLOCK) = 6},
     .writes_need_lock = true,
     .is_sparse = true},
    /* compaction */
    {{W(OPEN) = 4, W(READ) = 4, W(WRITE) = 30, W(CLOSE) = 1, W(PUNCH) = 1, W(SEEK) = 1, W(PURGE) = 1},
     .fragments = true},
    {{W(OPEN) = 8, W(READ) = 8, W(WRITE) = 60, W(CLOSE) = 2, W(TRUNCATE) = 1, W(LINK) = 2, W(UNLINK) = 1, W(PUT) = 1,
      W(PURGE) = 8},
     .appends = 15,
     .fragments = true},
    /* everything */
    {{FILE_CALLS, HOLE_CALLS, LINK_CALLS, ATTRIBUTE_CALLS, W(TRUNCATE) = 1, W(LOCK) = 4, W(UNLOCK) = 3, W(READDIR) = 1,
      W(RMDIR) = 1, W(MKFIFO) = 1, W(PUT) = 2, W(MOVE) = 1, W(REMOVE) = 1, W(PURGE) = 2},
     .appends = 30,
     .truncates = 15,
     .exclusive = 10,
     .is_sparse = true},
};

/* The finalizer of SplitMix64, scaled to 0 .. count - 1. */
static uint32_t hash_below(uint64_t seed, uint64_t number, uint32_t count)
{
    uint64_t x = seed + (number + 1) * UINT64_C(0x9e3779b97f4a7c15);

    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return (uint32_t)(((x ^ x >> 31) >> 32) * count >> 32);
}

static uint32_t below(struct sim_posix_process *process, uint32_t count)
{
    return hash_below(process->seed, ++process->draws, count);
}

static bool chance(struct sim_posix_process *process, uint32_t percent)
{
    return below(process, 100) < percent;
}

static const struct style *style_of(const struct sim_posix_process *process)
{
    if (process->has_all_calls)
        return &further_styles[hash_below(process->style_seed, 0, sizeof further_styles / sizeof further_styles[0])];
    return &styles[hash_below(process->style_seed, 0, sizeof styles / sizeof styles[0])];
}

/* Arguments -------------------------------------------------------------------------------------------------------- */

static struct sim_posix_path draw_subdirectory(struct sim_posix_process *process)
{
    return (struct sim_posix_path){.name = (uint8_t)(SIM_POSIX_FILES + below(process, SIM_POSIX_SUBDIRECTORIES))};
}

static struct sim_posix_path draw_file(struct sim_posix_process *process, bool may_nest)
{
    const uint32_t least = style_of(process)->weights[SIM_POSIX_LINK] > 0 ? 2 : 1;
    const uint32_t files = least + hash_below(process->style_seed, 1, SIM_POSIX_FILES + 1 - least);
    struct sim_posix_path path = {.name = (uint8_t)below(process, files)};

    if (may_nest && style_of(process)->weights[SIM_POSIX_MKDIR] > 0 && chance(process, 30))
        path.directory = draw_subdirectory(process).name;
    return path;
}

static void draw_rename(struct sim_posix_process *process, struct sim_posix_request *request)
{
    const bool may_nest = request->kind != SIM_POSIX_MOVE;

    if (may_nest && request->kind != SIM_POSIX_LINK && style_of(process)->weights[SIM_POSIX_MKDIR] > 0 &&
        chance(process, 25)) {
        request->path = draw_subdirectory(process);
        request->to_path.name = (uint8_t)(2 * SIM_POSIX_FILES + 1 - request->path.name);
    } else {
        request->path = draw_file(process, may_nest);
        request->to_path = draw_file(process, may_nest);
        if (request->path.name == request->to_path.name && request->path.directory == request->to_path.directory)
            request->to_path.name = (uint8_t)((request->path.name + 1) % SIM_POSIX_FILES);
    }
    request->flags = request->kind == SIM_POSIX_RENAME && chance(process, 20) ? SIM_POSIX_EXCLUSIVE : 0;
}

/* An offset or size: most are at the edge of a page or block, or one cell beside it. */
static uint32_t draw_position(struct sim_posix_process *process)
{
    if (style_of(process)->is_sparse && chance(process, 15))
        return PAGE_BYTES * below(process, SPARSE_PAGES);
    if (chance(process, style_of(process)->fragments ? 90 : 25))
        return CELL * below(process, 3 * PAGE_BYTES / CELL);
    const uint32_t block_bytes = process->block_bytes < 8 * PAGE_BYTES ? process->block_bytes : 8 * PAGE_BYTES;
    const uint32_t unit = chance(process, 60) ? PAGE_BYTES : block_bytes / CELL * CELL;
    const uint32_t edge = unit * below(process, 4);
    const uint32_t beside = edge + CELL * below(process, 3);

    return beside < CELL ? 0 : beside - CELL;
}

static uint32_t draw_size(struct sim_posix_process *process)
{
    const uint32_t bytes =
        chance(process, style_of(process)->fragments ? 95 : 60) ? CELL * below(process, 40) : draw_position(process);

    return bytes == 0 ? CELL : bytes < APPEND_BYTES_MAX ? bytes : APPEND_BYTES_MAX;
}

static unsigned draw_open_flags(struct sim_posix_process *process)
{
    const struct style *style = style_of(process);
    unsigned flags = SIM_POSIX_WRITES;

    if (chance(process, 30))
        return SIM_POSIX_READS;
    flags |= chance(process, style->appends) ? SIM_POSIX_APPENDS : 0;
    flags |= chance(process, (flags & SIM_POSIX_APPENDS) != 0 ? 40 : 80) ? SIM_POSIX_READS : 0;
    flags |= chance(process, style->truncates) ? SIM_POSIX_TRUNCATES : 0;
    flags |= chance(process, 85) ? SIM_POSIX_CREATES : 0;
    return flags | (chance(process, style->exclusive) ? SIM_POSIX_CREATES | SIM_POSIX_EXCLUSIVE : 0);
}

/* libdfs makes a name at a commit if its file is new or has lost its names, and the history has no step for that. */
static unsigned library_flags(const struct sim_posix_process *process, unsigned flags)
{
    const uint8_t *weights = style_of(process)->weights;

    if (weights[SIM_POSIX_UNLINK] + weights[SIM_POSIX_RENAME] + weights[SIM_POSIX_MOVE] + weights[SIM_POSIX_REMOVE] > 0)
        return SIM_POSIX_READS;
    return (flags | SIM_POSIX_READS) & ~(unsigned)(SIM_POSIX_CREATES | SIM_POSIX_EXCLUSIVE);
}

static void draw_lock(struct sim_posix_process *process, struct sim_posix_request *request)
{
    const unsigned opened = process->opened[request->descriptor];
    const uint32_t flock_percent = 50 * hash_below(process->style_seed, 2, 3);

    if (process->is_locked) { /* a conversion; two that wait would deadlock */
        *request = process->lock;
        request->flags = (request->flags ^ SIM_POSIX_EXCLUSIVE) & ~(unsigned)SIM_POSIX_BLOCKS;
        return;
    }
    request->flags = chance(process, 70) ? SIM_POSIX_BLOCKS : 0;
    if ((opened & SIM_POSIX_WRITES) != 0 && ((opened & SIM_POSIX_READS) == 0 || chance(process, 75)))
        request->flags |= SIM_POSIX_EXCLUSIVE;
    if (chance(process, flock_percent)) {
        request->flags |= SIM_POSIX_FLOCK;
    } else if (chance(process, 50)) {
        request->offset = CELL * below(process, 3);
        request->count = CELL * (1 + below(process, 2));
    }
}

static void draw_arguments(struct sim_posix_process *process, struct sim_posix_request *request)
{
    switch ((int)request->kind) {
    case SIM_POSIX_OPEN:
        request->path = draw_file(process, !process->has_library);
        request->flags = draw_open_flags(process);
        if (process->has_library)
            request->flags = library_flags(process, request->flags);
        return;
    case SIM_POSIX_READ:
        request->offset = chance(process, 70) ? 0 : draw_position(process);
        request->count = request->offset == 0 && chance(process, 90) ? SIM_POSIX_BYTES_MAX : draw_size(process);
        return;
    case SIM_POSIX_WRITE:
        request->offset = (process->opened[request->descriptor] & SIM_POSIX_APPENDS) != 0 ? 0 : draw_position(process);
        request->count = draw_size(process);
        request->flags = chance(process, 10) ? SIM_POSIX_STALLS : 0;
        return;
    case SIM_POSIX_TRUNCATE:
        request->count = chance(process, 30) ? 0 : draw_position(process);
        return;
    case SIM_POSIX_PUNCH:
        request->offset = draw_position(process);
        request->count = draw_size(process);
        request->flags = chance(process, 30) ? SIM_POSIX_EXTENDS : 0;
        return;
    case SIM_POSIX_SEEK:
        request->offset = draw_position(process);
        request->flags = chance(process, 50) ? SIM_POSIX_HOLE : 0;
        return;
    case SIM_POSIX_UTIME:
        request->path = draw_file(process, true);
        request->count = chance(process, 30) ? 0 : below(process, SIM_POSIX_BYTES_MAX);
        return;
    case SIM_POSIX_GETXATTR:
    case SIM_POSIX_SETXATTR:
    case SIM_POSIX_REMOVEXATTR:
        request->path = draw_file(process, true);
        request->count = below(process, XATTRS);
        request->flags = request->kind == SIM_POSIX_SETXATTR && chance(process, 30) ? SIM_POSIX_EXCLUSIVE : 0;
        return;
    case SIM_POSIX_LOCK:
        draw_lock(process, request);
        return;
    case SIM_POSIX_READDIR:
        request->path =
            chance(process, 60) ? (struct sim_posix_path){.name = SIM_POSIX_SELF} : draw_subdirectory(process);
        return;
    case SIM_POSIX_MKDIR:
    case SIM_POSIX_RMDIR:
        request->path = draw_subdirectory(process);
        return;
    case SIM_POSIX_RENAME:
    case SIM_POSIX_EXCHANGE:
    case SIM_POSIX_LINK:
    case SIM_POSIX_MOVE:
        draw_rename(process, request);
        return;
    case SIM_POSIX_PUT:
        request->count = chance(process, 10) ? 0 : draw_size(process);
        request->path = draw_file(process, false);
        return;
    case SIM_POSIX_STAT:
    case SIM_POSIX_UNLINK:
    case SIM_POSIX_MKFIFO:
    case SIM_POSIX_BIND:
    case SIM_POSIX_REMOVE:
    case SIM_POSIX_PURGE:
        request->path = draw_file(process, request->kind < SIM_POSIX_PUT);
        return;
    default:
        return;
    }
}

/* Calls ------------------------------------------------------------------------------------------------------------ */

static bool is_possible(const struct sim_posix_process *process, const struct sim_posix_request *request)
{
    const unsigned opened = process->opened[request->descriptor];
    const bool holds_lock = process->is_locked && process->lock.descriptor == request->descriptor;
    const unsigned access = (request->flags & SIM_POSIX_EXCLUSIVE) != 0 ? SIM_POSIX_WRITES : SIM_POSIX_READS;

    switch ((int)request->kind) {
    case SIM_POSIX_SLEEP:
        return true;
    case SIM_POSIX_OPEN:
        /* libdfs looks up whole paths, so it is not known in which subdirectory it has found a name. */
        return opened == 0 && (process->has_mount || (process->has_library && request->path.directory == 0 &&
                                                      (request->flags & SIM_POSIX_CREATES) == 0));
    case SIM_POSIX_READ:
    case SIM_POSIX_SEEK:
        return (opened & SIM_POSIX_READS) != 0;
    case SIM_POSIX_WRITE:
    case SIM_POSIX_TRUNCATE:
    case SIM_POSIX_FSYNC:
        return (opened & SIM_POSIX_WRITES) != 0;
    case SIM_POSIX_PUNCH:
        return (opened & SIM_POSIX_WRITES) != 0 && (process->has_mount || (request->flags & SIM_POSIX_EXTENDS) == 0);
    case SIM_POSIX_LOCK:
        return process->has_mount && (opened & access) != 0 &&
               (!process->is_locked ||
                (holds_lock && request->offset == process->lock.offset && request->count == process->lock.count &&
                 ((request->flags ^ process->lock.flags) & SIM_POSIX_FLOCK) == 0));
    case SIM_POSIX_UNLOCK:
        return holds_lock;
    case SIM_POSIX_CLOSE:
        return opened != 0;
    default:
        return process->has_mount || request->kind >= SIM_POSIX_PUT;
    }
}

static bool fits_style(struct sim_posix_process *process, const struct sim_posix_request *request)
{
    if (request->kind >= SIM_POSIX_PUT)
        return !process->has_mount;
    if (request->kind == SIM_POSIX_LOCK && process->is_locked)
        return chance(process, 15);
    if (!sim_posix_edits(request->kind))
        return true;
    return !style_of(process)->writes_need_lock ||
           (process->is_locked && process->lock.descriptor == request->descriptor &&
            (process->lock.flags & SIM_POSIX_EXCLUSIVE) != 0);
}

/* false: the style has nothing that this process can do. */
static bool draw_call(struct sim_posix_process *process, struct sim_posix_request *request)
{
    const uint8_t *weights = style_of(process)->weights;
    uint32_t sum = 0;

    for (unsigned kind = 0; kind < SIM_POSIX_KINDS; kind++)
        sum += weights[kind];
    for (unsigned attempt = 0; attempt < 100; attempt++) {
        unsigned kind = 0;

        for (uint32_t at = below(process, sum); at >= weights[kind]; kind++)
            at -= weights[kind];
        *request = (struct sim_posix_request){.kind = (enum sim_posix_kind)kind};
        request->descriptor = kind <= SIM_POSIX_CLOSE && chance(process, 30);
        draw_arguments(process, request);
        if (is_possible(process, request) && fits_style(process, request))
            return true;
    }
    return false;
}

/* Some sleeps outlast a lease, a cached lock or the timer of appends. */
static uint32_t draw_sleep_ms(struct sim_posix_process *process)
{
    const uint32_t kind = below(process, 100);

    return below(process, kind < 70 ? 8 : kind < 94 ? 150 : kind < 99 ? 1500 : 6000);
}

static bool next_random(struct sim_posix_process *process, struct sim_posix_request *request)
{
    const uint32_t calls = CALLS_MIN + hash_below(process->seed, 0, CALLS_MAX - CALLS_MIN + 1);

    if (style_of(process)->fragments && process->last.kind == SIM_POSIX_WRITE) {
        *request = (struct sim_posix_request){.kind = SIM_POSIX_FSYNC, .descriptor = process->last.descriptor};
        return true;
    }
    if (process->calls >= (process->has_mount || process->has_library ? calls : calls / 4))
        return false;
    process->has_slept = !process->has_slept && chance(process, 70);
    if (process->has_slept) {
        *request = (struct sim_posix_request){.kind = SIM_POSIX_SLEEP, .count = draw_sleep_ms(process)};
        return true;
    }
    process->calls++;
    return draw_call(process, request);
}

static bool next_scripted(struct sim_posix_process *process, struct sim_posix_request *request)
{
    while (process->script[0] != '\0') {
        process->script = sim_posix_request_parse(process->script, request);
        if (is_possible(process, request)) {
            process->calls += request->kind != SIM_POSIX_SLEEP;
            return true;
        }
        process->skipped++;
    }
    return false;
}

bool sim_posix_process_next(struct sim_posix_process *process, struct sim_posix_request *ret_request)
{
    if (process->script != NULL ? next_scripted(process, ret_request) : next_random(process, ret_request))
        return true;
    process->script = "";
    for (uint8_t i = 0; i < SIM_POSIX_DESCRIPTORS; i++) {
        *ret_request = (struct sim_posix_request){.kind = SIM_POSIX_CLOSE, .descriptor = i};
        if (process->opened[i] != 0)
            return true;
    }
    return false;
}

void sim_posix_process_done(struct sim_posix_process *process, const struct sim_posix_request *request,
                            enum sim_posix_result result)
{
    const bool is_ok = result == SIM_POSIX_OK;

    process->last = *request;
    /* Linux releases an flock before it converts it. */
    if (result == SIM_POSIX_WOULD_BLOCK && (request->flags & SIM_POSIX_FLOCK) != 0)
        process->is_locked = false;
    if (result == SIM_POSIX_FAILED && process->is_locked &&
        (request->kind == SIM_POSIX_LOCK || request->kind == SIM_POSIX_UNLOCK))
        process->script = ""; /* it does not know what it holds, so it exits */
    if (request->kind == SIM_POSIX_OPEN && is_ok)
        process->opened[request->descriptor] = request->flags;
    if (request->kind == SIM_POSIX_CLOSE)
        process->opened[request->descriptor] = 0;
    if (request->kind == SIM_POSIX_LOCK && is_ok) {
        process->is_locked = true;
        process->lock = *request;
    }
    if ((request->kind == SIM_POSIX_CLOSE || (request->kind == SIM_POSIX_UNLOCK && is_ok)) &&
        process->lock.descriptor == request->descriptor)
        process->is_locked = false;
}
