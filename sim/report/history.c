#include "sim/report/history.h"

#include "core/base/assert.h"
#include "core/base/list.h"
#include "core/base/map.h"
#include "core/base/mem.h"

#include <inttypes.h>

/* An operation that runs. */
struct open_operation {
    struct dfs_list link; /* in history->running */
    uint64_t number;
    uint64_t process;
};

struct sim_history {
    FILE *file;
    struct dfs_list running;
    struct dfs_map open; /* by number */
    uint64_t *free;      /* processes whose last operation has ended */
    size_t free_count;
    size_t free_room;
    uint64_t processes; /* so far */
    uint64_t index;     /* of the next line */
};

/* What Jepsen calls the function of an operation; NULL: it is left out. */
static const char *function_of(const struct sim_operation *operation)
{
    if (operation->wanted_version != 0)
        return NULL;
    switch (operation->kind) {
    case SIM_OP_PUT:
    case SIM_OP_ABORT_PUT:
    case SIM_OP_APPEND:
    case SIM_OP_REMOVE:
        return "write";
    case SIM_OP_GET:
    case SIM_OP_RANGE_GET:
        return "read";
    case SIM_OP_MOVE:
        return "move";
    case SIM_OP_RESTORE:
        return "restore";
    case SIM_OP_STAT:
    case SIM_OP_LIST:
    case SIM_OP_LOGIN:
    case SIM_OP_PURGE:
    case SIM_OP_MKDIR: /* a history of registers has no folders */
    case SIM_OP_RMDIR:
    case SIM_OP_RENAME:
    case SIM_OP_LINK:
    case SIM_OP_ATTRIBUTES:
    case SIM_OP_READ_FOLDER:
    case SIM_OP_HARD_LINK:
    case SIM_OP_EXCHANGE:
    case SIM_OP_XATTR:
    case SIM_OP_COPY:
    case SIM_OP_SNAPSHOT:
    case SIM_OP_DELETE_SNAPSHOT:
    case SIM_OP_READ:
    case SIM_OP_EDIT:
    case SIM_OP_LOG:
    case SIM_OP_UNTAR:
    case SIM_OP_RSYNC:
    case SIM_OP_DATABASE:
    case SIM_OP_CALLS:
    case SIM_OP_COUNT:
        return NULL;
    }
    dfs_unreachable("unknown workload operation");
}

static bool is_read(const struct sim_operation *operation)
{
    return operation->kind == SIM_OP_GET || operation->kind == SIM_OP_RANGE_GET;
}

/* A path may hold any character. */
static void print_text(FILE *file, const char *text)
{
    (void)putc('"', file);
    for (const char *at = text; *at != '\0'; at++) {
        if (*at == '"' || *at == '\\')
            (void)fprintf(file, "\\%c", *at);
        else if ((unsigned char)*at < 0x20 || *at == 0x7f)
            (void)fprintf(file, "\\u%04x", (unsigned char)*at);
        else
            (void)putc(*at, file);
    }
    (void)putc('"', file);
}

static void print_value(FILE *file, const struct sim_operation *operation)
{
    const bool is_put = sim_operation_puts(operation);
    const uint64_t number = is_put ? operation->number : is_read(operation) ? operation->shown : 0;

    (void)putc('[', file);
    print_text(file, operation->path->name);
    (void)putc(' ', file);
    if (operation->kind == SIM_OP_MOVE)
        print_text(file, operation->to_path->name);
    else if (number != 0)
        (void)fprintf(file, "%" PRIu64, number);
    else
        (void)fputs("nil", file);
    (void)putc(']', file);
}

static void print(struct sim_history *history, const struct sim_run *run, const struct sim_operation *operation,
                  uint64_t process, const char *type)
{
    (void)fprintf(history->file, "{:index %" PRIu64 " :time %" PRIu64 " :process %" PRIu64 " :type :%s :f :%s :value ",
                  history->index++, sim_world_now(run->world), process, type, function_of(operation));
    print_value(history->file, operation);
    (void)fputs("}\n", history->file);
}

static void on_asked(struct sim_run *run, void *state, const struct sim_operation *operation)
{
    struct sim_history *history = state;

    if (function_of(operation) == NULL)
        return;
    struct open_operation *open = dfs_alloc(sizeof *open);

    *open = (struct open_operation){
        .number = operation->number,
        .process = history->free_count > 0 ? history->free[--history->free_count] : history->processes++,
    };
    dfs_list_push(&history->running, &open->link);
    dfs_map_insert(&history->open, open);
    print(history, run, operation, open->process, "invoke");
}

/*
 * How an operation has ended. A read changes nothing: one without an answer, or whose bytes are nobody's, says nothing. A REMOVE that finds no file leaves none, and may have
 * removed it itself before it was sent again: either way it has written nil.
 */
static const char *type_of(const struct sim_operation *operation)
{
    const bool is_answered = operation->answered_at != DFS_NEVER;
    const bool is_absent = is_answered && operation->status == DFS_NOT_FOUND;
    const bool is_ok = is_answered && operation->status == DFS_OK;

    if (is_read(operation))
        return (is_ok && operation->shown != 0) || is_absent ? "ok" : "fail";
    if (is_ok || (operation->kind == SIM_OP_REMOVE && is_absent))
        return "ok";
    return operation->maybe ? "info" : "fail";
}

static void on_answered(struct sim_run *run, void *state, const struct sim_operation *operation,
                        const struct dfs_client_result *result)
{
    struct sim_history *history = state;
    struct open_operation *open = dfs_map_find(&history->open, &operation->number);
    const char *type;

    (void)result;
    if (open == NULL)
        return;
    type = type_of(operation);
    print(history, run, operation, open->process, type);
    if (type[0] != 'i') {
        if (history->free_count == history->free_room) {
            history->free_room = history->free_room == 0 ? 16 : 2 * history->free_room;
            history->free = dfs_realloc_array(history->free, history->free_room, sizeof *history->free);
        }
        history->free[history->free_count++] = open->process;
    }
    dfs_map_remove(&history->open, open);
    dfs_list_remove(&open->link);
    dfs_free(open);
}

struct sim_history *sim_history_attach(struct sim_run *run, FILE *file)
{
    static const struct sim_hooks hooks = {.asked = on_asked, .answered = on_answered};
    struct sim_history *history = dfs_alloc_zero(sizeof *history);

    history->file = file;
    dfs_list_init(&history->running);
    dfs_map_init(&history->open, offsetof(struct open_operation, number), sizeof(uint64_t), 0);
    sim_run_listen(run, "history", &hooks, history);
    return history;
}

void sim_history_free(struct sim_history *history)
{
    if (history == NULL)
        return;
    for (struct dfs_list *at; (at = dfs_list_first(&history->running)) != NULL;) { /* operations without an end */
        dfs_list_remove(at);
        dfs_free(dfs_container_of(at, struct open_operation, link));
    }
    dfs_map_close(&history->open);
    dfs_free(history->free);
    dfs_free(history);
}
