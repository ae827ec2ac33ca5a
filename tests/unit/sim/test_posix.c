/* The checks of sim/posix accept what the local file system does, and reject it once a defect is added. */
#include "sim/posix/history.h"
#include "sim/posix/process.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cmocka.h>

#define SEEDS 140
#define SEEDS_OF_BASIC_CALLS 60
#define ROUNDS 3
#define PROCESSES 4
#define SECOND_NS 1000000000L

enum defect {
    NONE,
    NO_EXCL,
    NO_UNLINK,
    NO_APPEND,
    NO_TRUNCATE,
    SHORT_WRITE,
    NO_LOCK,
    NO_UNLOCK,
    NO_EXCHANGE,
    ONE_LINK,
    WRONG_TYPE,
    NO_PUNCH,
    WIDE_PUNCH,
    ALL_HOLES,
    NO_UTIME,
    NO_REMOVEXATTR
};

struct process {
    struct sim_posix_process chooser;
    int files[SIM_POSIX_DESCRIPTORS];
    uint32_t opens[SIM_POSIX_DESCRIPTORS];
};

static struct sim_posix_history history;
static enum defect defect;
static int top;
static bool has_xattrs; /* tmpfs has none before Linux 6.6 */
static uint8_t bytes[1 << 22];

/* Files and directories stay open, because a local file system reuses the numbers of freed inodes. */
static int pins[1024];
static size_t pins_count;

static uint64_t stamp(void)
{
    return sim_posix_stamp(&history, history.clock + 200 * SIM_POSIX_MS);
}

static enum sim_posix_result result_of(long returned)
{
    if (returned >= 0)
        return SIM_POSIX_OK;
    if (errno == ENODATA)
        return SIM_POSIX_NO_XATTR;
    assert_true(errno == ENOENT || errno == EEXIST || errno == ENOTEMPTY || errno == EAGAIN);
    if (errno == EAGAIN)
        return SIM_POSIX_WOULD_BLOCK;
    return errno == ENOENT ? SIM_POSIX_NOT_FOUND : errno == EEXIST ? SIM_POSIX_EXISTS : SIM_POSIX_NOT_EMPTY;
}

static struct stat stat_of(struct sim_posix_path path)
{
    char text[SIM_POSIX_TEXT_BYTES];
    struct stat found;

    sim_posix_path_print(path, text);
    return fstatat(top, text, &found, 0) == 0 ? found : (struct stat){.st_ino = 0};
}

/* A missing directory gets an entry that none has. */
static uint64_t parent_of(struct sim_posix_path path)
{
    const uint64_t entry = stat_of((struct sim_posix_path){.name = path.directory}).st_ino;

    return path.directory == 0 ? 0 : entry != 0 ? entry : UINT64_MAX;
}

static int open_file(const struct sim_posix_request *request, const char *path)
{
    const unsigned flags = request->flags;
    int how = (flags & SIM_POSIX_WRITES) == 0 ? O_RDONLY : (flags & SIM_POSIX_READS) == 0 ? O_WRONLY : O_RDWR;

    how |= (flags & SIM_POSIX_CREATES) != 0 ? O_CREAT : 0;
    how |= (flags & SIM_POSIX_EXCLUSIVE) != 0 && defect != NO_EXCL ? O_EXCL : 0;
    how |= (flags & SIM_POSIX_APPENDS) != 0 && defect != NO_APPEND ? O_APPEND : 0;
    how |= (flags & SIM_POSIX_TRUNCATES) != 0 && defect != NO_TRUNCATE ? O_TRUNC : 0;
    return openat(top, path, how, 0600);
}

static int set_lock(int file, const struct sim_posix_request *lock, bool unlocks)
{
    const bool is_exclusive = (lock->flags & SIM_POSIX_EXCLUSIVE) != 0;
    const struct flock range = {.l_type = (short)(unlocks        ? F_UNLCK
                                                  : is_exclusive ? F_WRLCK
                                                                 : F_RDLCK),
                                .l_start = lock->offset,
                                .l_len = lock->count};

    if (defect == (unlocks ? NO_UNLOCK : NO_LOCK))
        return 0;
    if ((lock->flags & SIM_POSIX_FLOCK) != 0)
        return flock(file, unlocks ? LOCK_UN : (is_exclusive ? LOCK_EX : LOCK_SH) | LOCK_NB);
    return fcntl(file, F_OFD_SETLK, &range);
}

/* tmpfs lacks FALLOC_FL_ZERO_RANGE. */
static int punch(int file, const struct sim_posix_request *request)
{
    if ((request->flags & SIM_POSIX_EXTENDS) != 0)
        assert_int_equal(fallocate(file, 0, request->offset, request->count), 0);
    return defect == NO_PUNCH ? 0
                              : fallocate(file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, request->offset,
                                          request->count + (defect == WIDE_PUNCH ? SIM_POSIX_CELL_BYTES : 0));
}

static long use_xattr(struct sim_posix_call *call, const char *relative)
{
    const struct sim_posix_request *request = &call->request;
    char path[2 * SIM_POSIX_TEXT_BYTES];
    char name[SIM_POSIX_TEXT_BYTES];

    (void)snprintf(path, sizeof path, "/proc/self/fd/%d/%s", top, relative);
    (void)snprintf(name, sizeof name, "user.%u", request->count);
    sim_posix_fill(call->open, 0, bytes, SIM_POSIX_CELL_BYTES);
    if (request->kind == SIM_POSIX_SETXATTR)
        return setxattr(path, name, bytes, SIM_POSIX_CELL_BYTES, request->flags != 0 ? XATTR_CREATE : 0);
    if (request->kind == SIM_POSIX_REMOVEXATTR && defect != NO_REMOVEXATTR)
        return removexattr(path, name);
    const ssize_t got = getxattr(path, name, bytes, SIM_POSIX_TEXT_BYTES);

    if (got >= 0)
        sim_posix_call_got(call, bytes, (size_t)got);
    return got;
}

static int set_time(const char *path, int64_t ns)
{
    const long fraction = (ns % SECOND_NS + SECOND_NS) % SECOND_NS;
    const struct timespec times[] = {{.tv_nsec = UTIME_OMIT}, {(ns - fraction) / SECOND_NS, fraction}};

    return utimensat(top, path, defect == NO_UTIME ? NULL : times, 0);
}

static long call_on_file(struct process *process, struct sim_posix_call *call)
{
    const struct sim_posix_request *request = &call->request;
    const int file = process->files[request->descriptor];
    ssize_t got;

    call->open = process->opens[request->descriptor];
    call->entry = history.calls[call->open].entry;
    switch ((int)request->kind) {
    case SIM_POSIX_READ:
        got = pread(file, bytes, request->count < sizeof bytes ? request->count : sizeof bytes, request->offset);
        assert_in_range(got, 0, sizeof bytes - 1);
        sim_posix_call_got(call, bytes, (size_t)got);
        return got;
    case SIM_POSIX_WRITE:
        sim_posix_fill((uint32_t)(call - history.calls), 0, bytes, request->count);
        return pwrite(file, bytes, request->count - (defect == SHORT_WRITE ? SIM_POSIX_CELL_BYTES : 0),
                      request->offset);
    case SIM_POSIX_TRUNCATE:
        return ftruncate(file, request->count);
    case SIM_POSIX_PUNCH:
        return punch(file, request);
    case SIM_POSIX_SEEK:
        got = lseek(file, request->offset, request->flags != 0 ? SEEK_HOLE : SEEK_DATA);
        got = defect == ALL_HOLES && got >= 0 ? request->offset : got;
        sim_posix_call_sought(call, got < 0 ? SIM_POSIX_NO_OFFSET : (uint32_t)got);
        return 0;
    case SIM_POSIX_LOCK:
        return set_lock(file, request, false);
    case SIM_POSIX_UNLOCK:
        return set_lock(file, &process->chooser.lock, true);
    case SIM_POSIX_CLOSE:
        return close(file);
    default: /* one host cannot observe an fsync */
        return 0;
    }
}

static long call_on_path(struct process *process, struct sim_posix_call *call)
{
    const struct sim_posix_request *request = &call->request;
    char path[SIM_POSIX_TEXT_BYTES];
    char to_path[SIM_POSIX_TEXT_BYTES];

    sim_posix_path_print(request->path, path);
    sim_posix_path_print(request->to_path, to_path);
    switch ((int)request->kind) {
    case SIM_POSIX_OPEN:
        process->opens[request->descriptor] = call->open;
        process->files[request->descriptor] = open_file(request, path);
        return process->files[request->descriptor];
    case SIM_POSIX_MKDIR:
        return mkdirat(top, path, 0700);
    case SIM_POSIX_RMDIR:
        return unlinkat(top, path, AT_REMOVEDIR);
    case SIM_POSIX_UNLINK:
        return defect == NO_UNLINK ? faccessat(top, path, F_OK, 0) : unlinkat(top, path, 0);
    case SIM_POSIX_RENAME:
        return renameat2(top, path, top, to_path, (request->flags & SIM_POSIX_EXCLUSIVE) != 0 ? RENAME_NOREPLACE : 0);
    case SIM_POSIX_EXCHANGE:
        return renameat2(top, path, top, to_path, defect == NO_EXCHANGE ? 0 : RENAME_EXCHANGE);
    case SIM_POSIX_LINK:
        return linkat(top, path, top, to_path, 0);
    case SIM_POSIX_MKFIFO:
    case SIM_POSIX_BIND:
        return mknodat(top, path, request->kind == SIM_POSIX_BIND && defect != WRONG_TYPE ? S_IFSOCK : S_IFIFO, 0);
    case SIM_POSIX_UTIME:
        return set_time(path, sim_posix_time_ns(request));
    default:
        return sim_posix_uses_xattr(request->kind) ? use_xattr(call, path) : faccessat(top, path, F_OK, 0);
    }
}

static void step_on_path(struct process *process, struct sim_posix_call *call)
{
    const struct sim_posix_request *request = &call->request;
    const struct stat before = stat_of(request->path);
    const enum sim_posix_type type = S_ISFIFO(before.st_mode)   ? SIM_POSIX_FIFO
                                     : S_ISSOCK(before.st_mode) ? SIM_POSIX_SOCKET
                                                                : SIM_POSIX_ORDINARY;
    const bool is_refused =
        type != SIM_POSIX_ORDINARY && (request->kind == SIM_POSIX_OPEN || sim_posix_uses_xattr(request->kind));
    const bool only_looks = is_refused || request->kind >= SIM_POSIX_UTIME ||
                            (request->kind == SIM_POSIX_LINK && before.st_ino == 0) ||
                            (request->kind == SIM_POSIX_OPEN && (request->flags & SIM_POSIX_CREATES) == 0);
    struct sim_posix_step *step = sim_posix_step_add(&history);
    char path[SIM_POSIX_TEXT_BYTES];

    *step = (struct sim_posix_step){.kind = only_looks ? SIM_POSIX_STAT : request->kind,
                                    .call = call->open,
                                    .parent = parent_of(request->path),
                                    .to_parent = parent_of(request->to_path),
                                    .name = request->path.name,
                                    .to_name = request->to_path.name,
                                    .source = request->kind == SIM_POSIX_LINK ? before.st_ino : 0,
                                    .type = type,
                                    .began = stamp()};
    call->result = is_refused ? SIM_POSIX_SPECIAL : result_of(call_on_path(process, call));
    step->result = only_looks && call->result != SIM_POSIX_NOT_FOUND ? SIM_POSIX_OK : call->result;
    step->ended = stamp();
    if (step->result != SIM_POSIX_OK)
        return;
    step->entry = call->entry = stat_of(request->path).st_ino;
    if (request->kind == SIM_POSIX_STAT) {
        call->size = (uint32_t)before.st_size;
        call->links = defect == ONE_LINK ? 1 : (uint32_t)before.st_nlink;
        call->modified_ns = before.st_mtim.tv_sec * SECOND_NS + before.st_mtim.tv_nsec;
    }
    sim_posix_path_print(request->path, path);
    if (call->entry != 0 && call->entry != before.st_ino)
        pins[pins_count++] = openat(top, path, O_PATH);
}

/* false: the process has ended. */
static bool step_process(struct process *process)
{
    struct sim_posix_request request;

    if (!sim_posix_process_next(&process->chooser, &request))
        return false;
    if (request.kind == SIM_POSIX_SLEEP || request.kind == SIM_POSIX_READDIR ||
        (sim_posix_uses_xattr(request.kind) && !has_xattrs))
        return true;
    struct sim_posix_call *call = sim_posix_call_add(&history);

    request.flags &= ~(unsigned)SIM_POSIX_BLOCKS;
    *call = (struct sim_posix_call){.request = request, .open = (uint32_t)history.calls_count - 1, .began = stamp()};
    if (sim_posix_uses_descriptor(request.kind))
        call->result = result_of(call_on_file(process, call));
    else
        step_on_path(process, call);
    call->node = call->entry;
    call->ended = stamp();
    sim_posix_process_done(&process->chooser, &request, call->result);
    return true;
}

static void empty_directory(void)
{
    static const char *const paths[] = {"a", "b", "c", "d/a", "d/b", "d/c", "e/a", "e/b", "e/c", "d", "e"};

    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++)
        (void)unlinkat(top, paths[i], paths[i][0] >= 'd' && paths[i][1] == '\0' ? AT_REMOVEDIR : 0);
    while (pins_count > 0)
        assert_int_equal(close(pins[--pins_count]), 0);
}

static void run_trace(uint64_t seed)
{
    for (unsigned round = 0; round < ROUNDS; round++) {
        struct process processes[PROCESSES];

        for (unsigned i = 0; i < PROCESSES; i++)
            processes[i] = (struct process){.chooser = {.style_seed = seed,
                                                        .seed = (seed * ROUNDS + round) * PROCESSES + i,
                                                        .block_bytes = 3000,
                                                        .has_mount = true,
                                                        .has_all_calls = seed > SEEDS_OF_BASIC_CALLS}};
        for (bool is_running = true; is_running;) {
            is_running = false;
            for (unsigned i = 0; i < PROCESSES; i++)
                is_running |= step_process(&processes[i]);
        }
    }
    empty_directory();
}

typedef enum sim_posix_verdict check_fn(const struct sim_posix_history *, struct sim_posix_violation *);

/* Returns the first violation; NULL: there is none. */
static const char *search(enum defect wanted, check_fn *check)
{
    static struct sim_posix_violation violation;
    char directory[] = "/tmp/dfs-test-posix-XXXXXX";
    enum sim_posix_verdict verdict = SIM_POSIX_HOLDS;

    defect = wanted;
    assert_non_null(mkdtemp(directory));
    top = open(directory, O_RDONLY | O_DIRECTORY);
    has_xattrs = fsetxattr(top, "user.0", "", 0, 0) == 0;
    for (uint64_t seed = wanted >= NO_EXCHANGE ? SEEDS_OF_BASIC_CALLS + 1 : 1;
         seed <= SEEDS && verdict == SIM_POSIX_HOLDS; seed++) {
        sim_posix_history_init(&history);
        run_trace(seed);
        verdict = check(&history, &violation);
        sim_posix_history_close(&history);
    }
    assert_int_equal(close(top), 0);
    assert_int_equal(rmdir(directory), 0);
    assert_int_not_equal(verdict, SIM_POSIX_UNDECIDED);
    return verdict == SIM_POSIX_HOLDS ? NULL : violation.text;
}

static void the_local_file_system_passes(void **state)
{
    check_fn *const checks[] = {sim_posix_check_names, sim_posix_check_data, sim_posix_check_attributes,
                                sim_posix_check_locks};

    (void)state;
    for (size_t i = 0; i < sizeof checks / sizeof checks[0]; i++) {
        const char *violation = search(NONE, checks[i]);

        if (violation != NULL)
            fail_msg("%s", violation);
    }
}

static void each_defect_is_found(void **state)
{
    (void)state;
    assert_non_null(search(NO_EXCL, sim_posix_check_names));
    assert_non_null(search(NO_UNLINK, sim_posix_check_names));
    assert_non_null(search(NO_APPEND, sim_posix_check_data));
    assert_non_null(search(NO_TRUNCATE, sim_posix_check_data));
    assert_non_null(search(SHORT_WRITE, sim_posix_check_data));
    assert_non_null(search(NO_LOCK, sim_posix_check_locks));
    assert_non_null(search(NO_UNLOCK, sim_posix_check_locks));
    assert_non_null(search(NO_EXCHANGE, sim_posix_check_names));
    assert_non_null(search(ONE_LINK, sim_posix_check_names));
    assert_non_null(search(WRONG_TYPE, sim_posix_check_names));
    assert_non_null(search(NO_PUNCH, sim_posix_check_data));
    assert_non_null(search(WIDE_PUNCH, sim_posix_check_data));
    assert_non_null(search(ALL_HOLES, sim_posix_check_data));
    assert_non_null(search(NO_UTIME, sim_posix_check_attributes));
    assert_true(!has_xattrs || search(NO_REMOVEXATTR, sim_posix_check_attributes) != NULL);
}

static void record(uint32_t host, struct sim_posix_step step)
{
    step.call = (uint32_t)history.calls_count;
    *sim_posix_call_add(&history) = (struct sim_posix_call){
        .request.kind = step.kind, .host = host, .began = step.began, .ended = step.ended, .entry = step.entry};
    if (!sim_posix_uses_descriptor(step.kind))
        *sim_posix_step_add(&history) = step;
}

/* A search that publishes the new file early tries every subset of the PUTs before it takes that back. */
static void a_slow_first_commit_is_decided(void **state)
{
    struct sim_posix_violation violation;

    (void)state;
    sim_posix_history_init(&history);
    record(0, (struct sim_posix_step){.kind = SIM_POSIX_OPEN, .began = 1, .ended = 2, .entry = 7});
    record(0, (struct sim_posix_step){.kind = SIM_POSIX_FSYNC, .began = 3, .ended = 200, .entry = 7});
    record(1, (struct sim_posix_step){.kind = SIM_POSIX_REMOVE, .name = 1, .began = 4, .ended = 50});
    for (uint64_t i = 0; i < 24; i++)
        record(1, (struct sim_posix_step){.kind = SIM_POSIX_PUT, .name = 1, .began = 5 + i, .ended = 51 + i});
    record(1,
           (struct sim_posix_step){.kind = SIM_POSIX_STAT, .began = 100, .ended = 101, .result = SIM_POSIX_NOT_FOUND});
    record(1, (struct sim_posix_step){.kind = SIM_POSIX_STAT, .began = 102, .ended = 103, .entry = 7});
    assert_int_equal(sim_posix_check_names(&history, &violation), SIM_POSIX_HOLDS);
    sim_posix_history_close(&history);
}

/* Host 0 removes a directory from time 3 to 10, and host 1 has seen it gone by 5. Then `host` finds it. */
static enum sim_posix_verdict find_removed(uint32_t host, uint64_t at, bool is_cached)
{
    const uint8_t name = SIM_POSIX_FILES;
    struct sim_posix_violation violation;

    sim_posix_history_init(&history);
    record(0, (struct sim_posix_step){.kind = SIM_POSIX_MKDIR, .name = name, .began = 1, .ended = 2, .entry = 7});
    record(0, (struct sim_posix_step){.kind = SIM_POSIX_RMDIR, .name = name, .began = 3, .ended = 10});
    record(1, (struct sim_posix_step){
                  .kind = SIM_POSIX_STAT, .name = name, .began = 4, .ended = 5, .result = SIM_POSIX_NOT_FOUND});
    record(host,
           (struct sim_posix_step){
               .kind = SIM_POSIX_STAT, .name = name, .began = at, .ended = at + 1, .entry = 7, .is_cached = is_cached});
    const enum sim_posix_verdict verdict = sim_posix_check_names(&history, &violation);

    sim_posix_history_close(&history);
    return verdict;
}

static void the_name_cache_lags_only_during_its_own_change(void **state)
{
    (void)state;
    assert_int_equal(find_removed(0, 6, true), SIM_POSIX_HOLDS);
    assert_int_equal(find_removed(0, 6, false), SIM_POSIX_VIOLATED);
    assert_int_equal(find_removed(2, 6, true), SIM_POSIX_VIOLATED);
    assert_int_equal(find_removed(0, 11, true), SIM_POSIX_VIOLATED);
}

static void a_request_is_printed_as_it_is_read(void **state)
{
    static const char *const valid[] = {"open d/a rwcx", "write2 4096 8 s", "lock 0 0 xfb", "rename d e x",
                                        "readdir .",     "put c 0",         "sleep 15",     "close2",
                                        "punch 8 16 e",  "seek2 0 h",       "link a d/a",   "setxattr a 1 x"};
    static const char *const invalid[] = {"open",       "open d r",   "open a c",   "write 1 8", "write 0 0",
                                          "stat2 a",    "rename a a", "rename a d", "put d/a 8", "close now",
                                          "lock 0 0 r", "jump",       "link d e",   "punch 0 0"};
    struct sim_posix_request request;
    char text[SIM_POSIX_TEXT_BYTES];

    (void)state;
    for (size_t i = 0; i < sizeof valid / sizeof valid[0]; i++) {
        assert_string_equal(sim_posix_request_parse(valid[i], &request), "");
        sim_posix_request_print(&request, text);
        assert_string_equal(text, valid[i]);
    }
    for (size_t i = 0; i < sizeof invalid / sizeof invalid[0]; i++)
        assert_null(sim_posix_request_parse(invalid[i], &request));
    assert_string_equal(sim_posix_request_parse("fsync ; close", &request), "close");
}

/* Tier: gate; with sanitizers: soak. */
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_local_file_system_passes),
        cmocka_unit_test(each_defect_is_found),
        cmocka_unit_test(a_slow_first_commit_is_decided),
        cmocka_unit_test(the_name_cache_lags_only_during_its_own_change),
        cmocka_unit_test(a_request_is_printed_as_it_is_read),
    };

    return cmocka_run_group_tests_name("sim/posix", tests, NULL, NULL);
}
