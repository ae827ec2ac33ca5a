/*
 * Programs on mounts that use the files of the bucket `shared`. The checker `tree` judges their changes, and the
 * history has their bytes. Any call may fail, because others rename and delete the same paths.
 */
#include "core/meta/persist/apply.h"
#include "sim/s3/internal.h"

#include "sim/model/content.h"
#include "sim/s3/site.h"
#include "sim/workload/kernel.h"
#include "sim/workload/workload.h"

#include <inttypes.h>
#include <string.h>

#define PAUSE_NS (60 * DFS_MILLISECONDS)
#define LONG_PAUSE_NS (2 * DFS_SECONDS)
#define WRITE_BYTES_MAX 8000
#define OLD_DATE_NS (INT64_C(800000000) * 1000000000) /* 1995 */

/*
 * The letters are calls. Open: t truncating, a appending, x exclusively, e to edit, o to read. Then w write, r read,
 * p pause, P long pause, s sync, c close.
 * By name: l link, m move, u unlink, y backdate. d makes a new directory for the next
 * files, and S lists it by S3. L and M link and move a file into the bucket `site`, where it must not expire early, and
 * D moves the directory there.
 */
static const char *const scripts[] = {"twc", "twpwc", "awc", "awpwc",   "xwpc",     "ewc",      "epwc", "orc",  "oprc",
                                      "l",   "l",     "m",   "u",       "dxwcxwcS", "dxwcxwcS", "y",    "ym",   "yl",
                                      "L",   "M",     "yM",  "dxwcyPD", "twPwPc",   "twsPwc",   "xwPc", "dxPcS"};

struct program {
    struct sim_call call;
    struct sim_s3 *s3;
    struct sim_s3_dice dice;
    uint32_t mount;
    const char *rest;             /* of its script */
    const char *directory;        /* the key of the one that it has made; NULL: none */
    const char *path;             /* of its last file */
    struct sim_s3_writer *writer; /* of that file; NULL: it is not open for writing */
    uint64_t offset;
    bool is_open;
};

static void next(struct program *program);

static void call(struct program *program, enum sim_call_kind kind)
{
    if (program->writer != NULL && (kind == SIM_CALL_CLOSE || kind == SIM_CALL_SYNC))
        program->writer->is_unfinished = false;
    program->call.kind = kind;
    sim_kernel_call(sim_workload_kernels(program->s3->run->workload)[program->mount], &program->call);
}

static void begin_writer(struct program *program, unsigned how)
{
    struct sim_s3 *s3 = program->s3;

    program->writer = dfs_arena_take(&s3->arena, 1, sizeof *program->writer);
    *program->writer = (struct sim_s3_writer){.older = s3->writers,
                                              .began_at = sim_world_now(s3->run->world),
                                              .ended_at = DFS_NEVER,
                                              .may_create = (how & SIM_OPEN_CREATES) != 0};
    s3->writers = program->writer;
}

static void follow_writer(struct program *program, const struct sim_call *done)
{
    struct sim_s3_writer *writer = program->writer;

    if (!program->is_open) {
        writer->ended_at = sim_world_now(program->s3->run->world);
        program->writer = NULL;
    } else if (done->kind == SIM_CALL_OPEN) {
        writer->entry = done->file.entry;
        writer->is_unfinished = (done->how & (SIM_OPEN_TRUNCATES | SIM_OPEN_EXCLUSIVE)) != 0;
    }
}

static void on_done(struct sim_call *done, enum dfs_status status)
{
    struct program *program = done->arg;

    if (done->kind == SIM_CALL_OPEN || done->kind == SIM_CALL_CLOSE)
        program->is_open = done->kind == SIM_CALL_OPEN && status == DFS_OK;
    if (program->writer != NULL)
        follow_writer(program, done);
    if (status != DFS_OK)
        program->rest = program->is_open ? "c" : "";
    next(program);
}

static const char *draw_path(struct program *program)
{
    struct sim_s3 *s3 = program->s3;

    return sim_s3_path(s3, SIM_S3_SHARED,
                       program->directory != NULL
                           ? sim_s3_print(&s3->arena, "%s/%zu", program->directory, strlen(program->rest))
                           : sim_s3_draw_object(s3, &program->dice, SIM_S3_SHARED));
}

static const char *draw_target(struct program *program)
{
    return sim_s3_path(program->s3, SIM_S3_SHARED, sim_s3_draw_key(&program->dice, SIM_S3_SHARED));
}

static void call_by_name(struct program *program, enum sim_call_kind kind, unsigned how)
{
    program->path =
        (how & SIM_OPEN_EXCLUSIVE) != 0 && program->directory == NULL ? draw_target(program) : draw_path(program);
    program->offset = 0;
    program->call.how = how;
    if ((how & SIM_OPEN_WRITES) != 0)
        begin_writer(program, how);
    (void)snprintf(program->call.path, sizeof program->call.path, "%s", program->path);
    call(program, kind);
}

/* These use the program's last file, if it has one. */
static void call_on_last(struct program *program, enum sim_call_kind kind, const char *target)
{
    if (program->path == NULL)
        program->path = draw_path(program);
    program->call.how = 0;
    program->call.modified_ns = OLD_DATE_NS;
    (void)snprintf(program->call.path, sizeof program->call.path, "%s", program->path);
    (void)snprintf(program->call.to_path, sizeof program->call.to_path, "%s", target);
    call(program, kind);
}

static void write_some(struct program *program)
{
    const size_t count = 1 + sim_s3_roll(&program->dice, WRITE_BYTES_MAX);
    uint8_t *bytes = dfs_arena_take_raw(&program->s3->arena, count, 1);

    sim_content_fill(program->dice.key, program->offset, bytes, count);
    program->call.offset = program->offset;
    program->call.bytes = bytes;
    program->call.count = count;
    if (program->offset == 0) {
        DFS_ASSERT(program->writer != NULL);
        program->writer->bytes = bytes;
        program->writer->count = count;
    }
    program->offset += count;
    call(program, SIM_CALL_WRITE);
}

static void make_directory(struct program *program)
{
    struct sim_s3 *s3 = program->s3;

    program->directory = sim_s3_print(&s3->arena, "m%" PRIu64, s3->programs);
    (void)snprintf(program->call.path, sizeof program->call.path, "%s",
                   sim_s3_path(s3, SIM_S3_SHARED, program->directory));
    call(program, SIM_CALL_MKDIR);
}

/* With write-behind, the files are still in the mount's queue. */
static void list_directory(struct program *program)
{
    struct sim_s3_request *list = sim_s3_request_new(program->s3, &program->dice, SIM_S3_LIST, SIM_S3_SHARED, "");
    const char *prefixes[] = {"m", program->directory, sim_s3_print(&program->s3->arena, "%s/", program->directory)};

    list->closed = program->path;
    list->avoids_flaws = true;
    sim_s3_list(list, prefixes[sim_s3_roll(&program->dice, 3)]);
}

static void next(struct program *program)
{
    const unsigned creates = SIM_OPEN_WRITES | SIM_OPEN_CREATES;

    if (*program->rest == 'p' || *program->rest == 'P') {
        program->call.pause_ns = 1 + sim_s3_roll(&program->dice, *program->rest == 'p' ? PAUSE_NS : LONG_PAUSE_NS);
        program->rest++;
    }
    switch (*program->rest++) {
    case 't':
        call_by_name(program, SIM_CALL_OPEN, creates | SIM_OPEN_TRUNCATES);
        break;
    case 'a':
        call_by_name(program, SIM_CALL_OPEN, creates | SIM_OPEN_APPENDS);
        break;
    case 'x':
        call_by_name(program, SIM_CALL_OPEN, creates | SIM_OPEN_EXCLUSIVE);
        break;
    case 'e':
        call_by_name(program, SIM_CALL_OPEN, SIM_OPEN_WRITES);
        break;
    case 'o':
        call_by_name(program, SIM_CALL_OPEN, SIM_OPEN_READS);
        break;
    case 'l':
    case 'm':
        call_on_last(program, program->rest[-1] == 'l' ? SIM_CALL_LINK : SIM_CALL_RENAME, draw_target(program));
        break;
    case 'L':
    case 'M':
        call_on_last(program, program->rest[-1] == 'L' ? SIM_CALL_LINK : SIM_CALL_RENAME, SITE_PATH SITE_IMPORTED);
        break;
    case 'D':
        program->path = sim_s3_path(program->s3, SIM_S3_SHARED, program->directory);
        call_on_last(program, SIM_CALL_RENAME, SITE_PATH SITE_IMPORTED "-tree");
        break;
    case 'y':
        call_on_last(program, SIM_CALL_UTIME, "");
        break;
    case 'u':
        call_by_name(program, SIM_CALL_UNLINK, 0);
        break;
    case 'w':
        write_some(program);
        break;
    case 'r':
        program->call.offset = 0;
        program->call.count = SIZE_MAX;
        call(program, SIM_CALL_READ);
        break;
    case 's':
        call(program, SIM_CALL_SYNC);
        break;
    case 'c':
        call(program, SIM_CALL_CLOSE);
        break;
    case 'd':
        make_directory(program);
        break;
    default:
        program->s3->running[program->mount]--;
        if (program->rest[-1] == 'S' && !program->s3->run->over)
            list_directory(program);
    }
}

void sim_s3_program_begin(struct sim_s3 *s3, struct sim_s3_dice *dice)
{
    const struct sim_cluster *cluster = s3->run->cluster;
    struct program *program = dfs_arena_take(&s3->arena, 1, sizeof *program);

    program->s3 = s3;
    program->mount = (uint32_t)sim_s3_roll(dice, cluster->options.mounts);
    program->rest = scripts[sim_s3_roll(dice, sizeof scripts / sizeof scripts[0])];
    program->dice = sim_s3_dice_from(dice);
    program->call.done = on_done;
    program->call.arg = program;
    if (!sim_host_is_up(cluster->clients[program->mount].host))
        return;
    s3->running[program->mount]++;
    next(program);
}
