#include "sim/workload/programs.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "sim/model/closes.h"
#include "sim/model/content.h"

#include <stdio.h>
#include <string.h>

/* A database has pages. */
#define PAGE_BYTES 4096u
#define DATABASE_PAGES 8u

#define REREAD_NS (5 * DFS_MILLISECONDS)

/* A program that waits longer for a lock gives up. */
#define LOCK_NS (10 * DFS_SECONDS)

struct program {
    struct dfs_list link;
    struct sim_programs *programs;
    struct sim_operation *operation;
    struct sim_call call;
    uint32_t step;
    uint32_t round;
    size_t made_bytes; /* of `path`, whose directories exist */
    uint8_t *bytes;
    size_t count;
    bool is_open;
    bool is_dirty;                       /* what was written is not stored yet */
    bool is_in_place;                    /* it writes to `path` itself, where others on this host see it at once */
    struct sim_closed *closing;          /* what the call that runs makes visible; NULL: nothing */
    enum dfs_status failure;             /* the first one */
    struct sim_closed *line;             /* of a log, from its write on: the mount's timer may commit it */
    dfs_time_ns opened_at;               /* or begun to wait */
    char path[SIM_CALL_PATH_BYTES];      /* of the file that it works on */
    char temporary[SIM_CALL_PATH_BYTES]; /* where it writes at first */
};

struct sim_programs {
    struct sim_programs_env env;
    struct dfs_list running;
    struct dfs_list waiting; /* for a lock */
    struct sim_closes closes;
};

static dfs_time_ns now_of(const struct program *program)
{
    return program->programs->env.now(program->programs->env.arg);
}

/* Calls ----------------------------------------------------------------------------------------------------------------- */

static void next(struct program *program);
static void start_waiting(struct sim_programs *programs);

static void call(struct program *program, enum sim_call_kind kind, const char *path)
{
    struct sim_call *made = &program->call;

    made->kind = kind;
    if (path != NULL)
        (void)snprintf(made->path, sizeof made->path, "%s", path);
    program->programs->env.call(program->programs->env.arg, program->operation, made);
}

/* Whether other hosts may see its file half written. A line of a log is whole in any case. */
static bool is_shared(const struct program *program)
{
    return program->programs->env.has_timed_commits && program->operation->kind != SIM_OP_LOG;
}

/* The program has failed or was killed, so a part of what it has written in place may stay. */
static void interrupted(struct program *program)
{
    if (program->is_in_place && is_shared(program))
        sim_closes_torn(&program->programs->closes, program->path);
}

/* Opens a file. One that is written in place is seen by others on this host before it is closed. */
static void open_file(struct program *program, const char *path, unsigned how, bool in_place)
{
    program->call.how = how;
    program->opened_at = now_of(program);
    if (in_place) {
        if (is_shared(program))
            sim_closes_share(&program->programs->closes, path);
        program->is_in_place = true;
        sim_closes_writes(&program->programs->closes, path, program->operation->client, true, now_of(program));
    }
    call(program, SIM_CALL_OPEN, path);
}

static void write_bytes(struct program *program, uint64_t offset, const uint8_t *bytes, size_t count)
{
    program->call.offset = offset;
    program->call.bytes = bytes;
    program->call.count = count;
    program->is_dirty = true;
    call(program, SIM_CALL_WRITE, NULL);
}

static void read_all(struct program *program)
{
    program->call.offset = 0;
    program->call.count = SIZE_MAX;
    call(program, SIM_CALL_READ, NULL);
}

static struct sim_closed *begin_version(struct program *program)
{
    return sim_closes_begin(&program->programs->closes, program->path, program->operation->number, program->bytes,
                            program->count, program->operation->kind == SIM_OP_LOG, now_of(program));
}

/* A SYNC, CLOSE or RENAME that makes what was written visible at the program's path. */
static void publish(struct program *program, enum sim_call_kind kind)
{
    program->call.how = 0;
    if (kind == SIM_CALL_RENAME)
        (void)snprintf(program->call.to_path, sizeof program->call.to_path, "%s", program->path);
    program->closing = program->line != NULL ? program->line : begin_version(program);
    program->is_dirty = false;
    call(program, kind, kind == SIM_CALL_RENAME ? program->temporary : NULL);
}

static void finish(struct program *program)
{
    struct sim_programs *programs = program->programs;
    struct sim_operation *operation = program->operation;
    const enum dfs_status status = program->failure;

    dfs_list_remove(&program->link);
    dfs_free(program->bytes);
    dfs_free(program);
    programs->env.ended(programs->env.arg, operation, status);
    start_waiting(programs);
}

/* After a failure, a program closes its file and ends. */
static void give_up(struct program *program)
{
    /* The close commits a new file even if nothing was written. */
    if (program->is_open && program->operation->kind == SIM_OP_DATABASE && program->round == 0)
        (void)sim_closes_begin(&program->programs->closes, program->path, program->operation->number,
                               (const uint8_t *)"", 0, false, now_of(program));
    if (!program->is_open)
        finish(program);
    else if (program->is_in_place && program->is_dirty)
        publish(program, SIM_CALL_CLOSE);
    else
        call(program, SIM_CALL_CLOSE, NULL);
}

static bool is_harmless(const struct program *program, enum dfs_status status)
{
    return program->call.kind == SIM_CALL_MKDIR && status == DFS_EXISTS;
}

/* Others on the host see what the program has written in place for `after_ns` more. */
static void left(struct program *program, dfs_duration_ns after_ns)
{
    if (program->is_in_place)
        sim_closes_writes(&program->programs->closes, program->path, program->operation->client, false,
                          now_of(program) + after_ns);
    program->is_in_place = false;
}

static void on_done(struct sim_call *made, enum dfs_status status)
{
    struct program *program = made->arg;

    /* A read during a commit may get parts of two versions. */
    if (made->kind == SIM_CALL_READ && status == DFS_OK && made->is_torn) {
        made->pause_ns = REREAD_NS;
        read_all(program);
        return;
    }
    /* After an error was reported, a successful close says nothing about the data. */
    if (program->closing != NULL && (status != DFS_OK || program->failure == DFS_OK))
        sim_closes_end(program->closing, status, now_of(program));
    program->closing = NULL;
    if (made->kind == SIM_CALL_SYNC && status != DFS_OK)
        program->is_dirty = true; /* the mount may still have the bytes, and commit them at the close */
    if (made->kind == SIM_CALL_OPEN)
        program->is_open = status == DFS_OK;
    if (made->kind == SIM_CALL_CLOSE)
        program->is_open = false;
    if (status != DFS_OK)
        interrupted(program);
    /* Until RELEASE the machine keeps what it could not store, because a duplicate may be open. */
    if (made->kind == SIM_CALL_CLOSE)
        left(program, status == DFS_OK ? 0 : program->programs->env.release_ns);
    if (made->kind == SIM_CALL_OPEN && status != DFS_OK)
        left(program, 0);
    if ((made->kind == SIM_CALL_WRITE || made->kind == SIM_CALL_ZERO) && status != DFS_OK && program->is_in_place)
        sim_closes_torn(&program->programs->closes, program->path);
    if (status != DFS_OK && !is_harmless(program, status) && program->failure == DFS_OK)
        program->failure = status;
    if (program->failure != DFS_OK && program->operation->kind != SIM_OP_READ)
        give_up(program);
    else
        next(program);
}

/* Programs -------------------------------------------------------------------------------------------------------------- */

/* New bytes, drawn by the operation's key and the round. */
static void fill(struct program *program)
{
    const uint64_t key = program->operation->key + program->round;

    program->count = 1 + (size_t)(key % (program->operation->size_bytes + 1));
    program->bytes = dfs_realloc_array(program->bytes, program->count, 1);
    sim_content_fill(key, 0, program->bytes, program->count);
}

/* The next edit then replaces one of two names. */
static void keep_backup(struct program *program)
{
    (void)snprintf(program->call.to_path, sizeof program->call.to_path, "%s.%llu~~", program->operation->path->name,
                   (unsigned long long)program->operation->number);
    if (program->programs->env.has_all_calls)
        call(program, SIM_CALL_LINK, program->temporary);
    else
        next(program);
}

/* As vim and many others do: the new text under another name, on the disk, and then in place of the old one. */
static void edit(struct program *program)
{
    switch (program->step++) {
    case 0:
        fill(program);
        (void)snprintf(program->temporary, sizeof program->temporary, "%s.%llu~", program->operation->path->name,
                       (unsigned long long)program->operation->number);
        open_file(program, program->temporary, SIM_OPEN_WRITES | SIM_OPEN_CREATES | SIM_OPEN_EXCLUSIVE, false);
        return;
    case 1:
        write_bytes(program, 0, program->bytes, program->count);
        return;
    case 2:
        call(program, SIM_CALL_SYNC, NULL);
        return;
    case 3:
        call(program, SIM_CALL_CLOSE, NULL);
        return;
    case 4:
        keep_backup(program);
        return;
    case 5:
        publish(program, SIM_CALL_RENAME);
        return;
    default:
        finish(program);
        return;
    }
}

static void number_put(uint8_t *bytes, size_t count, uint64_t number)
{
    for (size_t i = count; i-- > 0; number >>= 8)
        bytes[i] = (uint8_t)number;
}

/* A line, and the file is closed again. */
static void log_line(struct program *program)
{
    switch (program->step++) {
    case 0:
        fill(program);
        program->bytes = dfs_realloc_array(program->bytes, SIM_LINE_HEAD_BYTES + program->count, 1);
        memmove(program->bytes + SIM_LINE_HEAD_BYTES, program->bytes, program->count);
        number_put(program->bytes, 8, program->operation->number);
        number_put(program->bytes + 8, 4, program->count);
        program->count += SIM_LINE_HEAD_BYTES;
        open_file(program, program->path, SIM_OPEN_WRITES | SIM_OPEN_CREATES | SIM_OPEN_APPENDS, true);
        return;
    case 1:
        program->line = begin_version(program);
        write_bytes(program, 0, program->bytes, program->count);
        return;
    case 2:
        publish(program, SIM_CALL_CLOSE);
        return;
    default:
        finish(program);
        return;
    }
}

/* Begins with file number `round` in the folder of the operation. */
static void begin_file(struct program *program)
{
    (void)snprintf(program->path, sizeof program->path, "%s/%u", program->operation->path->name, program->round);
    (void)snprintf(program->temporary, sizeof program->temporary, "%s/.%u.%llu", program->operation->path->name,
                   program->round, (unsigned long long)program->operation->number);
    fill(program);
}

/* One file is done. The step after the folder is made begins the next one. */
static void next_file(struct program *program)
{
    program->step = 1;
    if (++program->round < program->operation->file_count)
        next(program);
    else
        finish(program);
}

/* Each file is written at its place. */
static void untar(struct program *program)
{
    switch (program->step++) {
    case 0:
        call(program, SIM_CALL_MKDIR, program->operation->path->name);
        return;
    case 1:
        begin_file(program);
        open_file(program, program->path, SIM_OPEN_WRITES | SIM_OPEN_CREATES | SIM_OPEN_TRUNCATES, true);
        return;
    case 2:
        write_bytes(program, 0, program->bytes, program->count);
        return;
    case 3:
        publish(program, SIM_CALL_CLOSE);
        return;
    default:
        next_file(program);
        return;
    }
}

/* Each file has another name until it has its mode and time. */
static void rsync(struct program *program)
{
    switch (program->step++) {
    case 0:
        call(program, SIM_CALL_MKDIR, program->operation->path->name);
        return;
    case 1:
        begin_file(program);
        open_file(program, program->temporary, SIM_OPEN_WRITES | SIM_OPEN_CREATES | SIM_OPEN_EXCLUSIVE, false);
        return;
    case 2:
        write_bytes(program, 0, program->bytes, program->count);
        return;
    case 3:
        call(program, SIM_CALL_CLOSE, NULL);
        return;
    case 4:
        program->call.offset = program->operation->number;
        call(program, SIM_CALL_CHMOD, program->temporary);
        return;
    case 5:
        publish(program, SIM_CALL_RENAME);
        return;
    default:
        next_file(program);
        return;
    }
}

static void judge(struct program *program, enum dfs_status status, const uint8_t *bytes, size_t count)
{
    const struct sim_programs_env *env = &program->programs->env;
    char message[SIM_CALL_PATH_BYTES + DFS_WHY_BYTES + 80];
    struct dfs_why why;

    if (sim_snapshot_in(program->path, &(unsigned){0}) != NULL) {
        sim_ledger_got(program->operation, 0, bytes, count); /* for past.h */
        return;
    }
    if (env->lost_since != NULL)
        program->programs->closes.lost_since = env->lost_since(env->arg);
    const char *checker = sim_closes_read(&program->programs->closes, program->path, program->operation->client, status,
                                          bytes, count, program->opened_at, &why);

    /* The model does not know what operations other than programs have stored. */
    if (checker == NULL || sim_ledger_has_changed(env->ledger, program->path))
        return;
    (void)snprintf(message, sizeof message, "operation %llu: a program that opened \"%s\" read %s",
                   (unsigned long long)program->operation->number, program->path, why.text);
    env->misread(env->arg, program->operation, checker, message);
}

/* Takes what was read as its own. */
static void take_content(struct program *program)
{
    program->count = program->call.count;
    program->bytes = dfs_realloc_array(program->bytes, DATABASE_PAGES * PAGE_BYTES + program->count, 1);
    if (program->count > 0)
        memcpy(program->bytes, program->call.bytes, program->count);
}

static void free_page(struct program *program, size_t offset)
{
    memset(program->bytes + offset, 0, PAGE_BYTES);
    program->call.offset = offset;
    program->call.count = PAGE_BYTES;
    call(program, SIM_CALL_ZERO, NULL);
}

/* A page of the database gets other bytes. Pages before it that are missing are zeros. */
static void write_page(struct program *program)
{
    const size_t offset = (size_t)((program->operation->key >> (8 * program->round)) % DATABASE_PAGES) * PAGE_BYTES;

    if (offset + PAGE_BYTES > program->count) {
        memset(program->bytes + program->count, 0, offset + PAGE_BYTES - program->count);
        program->count = offset + PAGE_BYTES;
    }
    sim_content_fill(program->operation->key + program->round, 0, program->bytes + offset, PAGE_BYTES);
    program->round++;
    if (program->programs->env.has_all_calls && program->round == 2)
        free_page(program, offset);
    else
        write_bytes(program, offset, program->bytes + offset, PAGE_BYTES);
}

/* Pages at any place, on the disk before the next ones. Without the lock, those of two hosts would merge. */
static void database(struct program *program)
{
    switch (program->step++) {
    case 0:
        open_file(program, program->path, SIM_OPEN_READS | SIM_OPEN_WRITES | SIM_OPEN_CREATES, true);
        return;
    case 1:
        program->call.range = (struct dfs_w_range){.type = DFS_LOCK_EXCLUSIVE, .last = UINT64_MAX};
        program->call.waits = true;
        call(program, SIM_CALL_LOCK, NULL);
        return;
    case 2:
        read_all(program);
        return;
    case 3:
        take_content(program);
        write_page(program);
        return;
    case 4:
    case 6:
        write_page(program);
        return;
    case 5:
        publish(program, SIM_CALL_SYNC);
        return;
    case 7:
        publish(program, SIM_CALL_CLOSE);
        return;
    default:
        finish(program);
        return;
    }
}

static void read_file(struct program *program)
{
    switch (program->step++) {
    case 0:
        open_file(program, program->path, SIM_OPEN_READS, false);
        return;
    case 1:
        if (program->failure == DFS_OK) {
            read_all(program);
            return;
        }
        judge(program, program->failure, NULL, 0);
        finish(program);
        return;
    case 2:
        if (program->failure == DFS_OK)
            judge(program, DFS_OK, program->call.bytes, program->call.count);
        call(program, SIM_CALL_CLOSE, NULL);
        return;
    default:
        finish(program);
        return;
    }
}

/* A written step creates the directories above its path, as `put` does. Returns whether a call has begun. */
static bool make_parent(struct program *program)
{
    const struct sim_operation *operation = program->operation;
    const char *slash = strchr(operation->path->name + program->made_bytes, '/');
    char parent[SIM_CALL_PATH_BYTES];

    if (slash == NULL || operation->step == UINT32_MAX || operation->kind == SIM_OP_READ)
        return false;
    program->made_bytes = (size_t)(slash + 1 - operation->path->name);
    (void)snprintf(parent, sizeof parent, "%.*s", (int)program->made_bytes - 1, operation->path->name);
    call(program, SIM_CALL_MKDIR, parent);
    return true;
}

static void next(struct program *program)
{
    if (make_parent(program))
        return;
    switch ((int)program->operation->kind) {
    case SIM_OP_EDIT:
        edit(program);
        return;
    case SIM_OP_LOG:
        log_line(program);
        return;
    case SIM_OP_UNTAR:
        untar(program);
        return;
    case SIM_OP_RSYNC:
        rsync(program);
        return;
    case SIM_OP_DATABASE:
        database(program);
        return;
    case SIM_OP_READ:
        read_file(program);
        return;
    default:
        dfs_unreachable("unexpected workload operation");
    }
}

/* Begin and end ------------------------------------------------------------------------------------------------------------ */

/* Does another program of this client have the file locked? One that writes in place takes the lock first. */
static bool is_locked(const struct program *program)
{
    const struct sim_programs *programs = program->programs;

    if (program->operation->kind != SIM_OP_DATABASE && program->operation->kind != SIM_OP_UNTAR)
        return false;
    for (const struct dfs_list *at = programs->running.next; at != &programs->running; at = at->next) {
        const struct program *other = dfs_container_of_const(at, struct program, link);

        if (other != program && other->operation->client == program->operation->client &&
            other->operation->path == program->operation->path)
            return true;
    }
    return false;
}

static void start_waiting(struct sim_programs *programs)
{
    for (struct dfs_list *at = programs->waiting.next; at != &programs->waiting; at = at->next) {
        struct program *program = dfs_container_of(at, struct program, link);

        if (is_locked(program))
            continue;
        dfs_list_remove(&program->link);
        dfs_list_push(&programs->running, &program->link);
        if (now_of(program) - program->opened_at > LOCK_NS) {
            program->failure = DFS_UNAVAILABLE;
            finish(program);
        } else {
            next(program);
        }
        return; /* whoever ends next starts another one */
    }
}

void sim_programs_begin(struct sim_programs *programs, struct sim_operation *operation)
{
    struct program *program = dfs_alloc_zero(sizeof *program);

    program->programs = programs;
    program->operation = operation;
    program->opened_at = now_of(program);
    program->call.done = on_done;
    program->call.arg = program;
    (void)snprintf(program->path, sizeof program->path, "%s", operation->path->name);
    dfs_list_push(&programs->waiting, &program->link);
    if (is_locked(program))
        return;
    dfs_list_remove(&program->link);
    dfs_list_push(&programs->running, &program->link);
    next(program);
}

static void programs_drop(struct dfs_list *list, uint32_t client)
{
    for (struct dfs_list *at = list->next; at != list;) {
        struct program *program = dfs_container_of(at, struct program, link);

        at = at->next;
        if (client != UINT32_MAX && program->operation->client != client)
            continue;
        interrupted(program);
        left(program, 0);
        dfs_list_remove(&program->link);
        dfs_free(program->bytes);
        dfs_free(program);
    }
}

void sim_programs_down(struct sim_programs *programs, uint32_t client)
{
    programs_drop(&programs->running, client);
    programs_drop(&programs->waiting, client);
}

void sim_programs_files(struct sim_programs *programs, void (*each)(void *arg, const char *path), void *arg)
{
    sim_closes_each(&programs->closes, each, arg);
}

struct sim_programs *sim_programs_new(const struct sim_programs_env *env)
{
    struct sim_programs *programs = dfs_alloc_zero(sizeof *programs);

    programs->env = *env;
    dfs_list_init(&programs->running);
    dfs_list_init(&programs->waiting);
    sim_closes_init(&programs->closes);
    return programs;
}

void sim_programs_free(struct sim_programs *programs)
{
    if (programs == NULL)
        return;
    programs_drop(&programs->running, UINT32_MAX);
    programs_drop(&programs->waiting, UINT32_MAX);
    sim_closes_close(&programs->closes);
    dfs_free(programs);
}
