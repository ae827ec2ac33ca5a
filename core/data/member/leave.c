#include "core/data/member/leave.h"

#include "core/base/assert.h"

static void on_timer(struct data_timer *timer)
{
    dfs_container_of(timer, struct data_leave, timer)->late = true;
}

void data_leave_init(struct data_leave *leave, struct data_server *server, struct data_store *store,
                     struct data_control *control)
{
    *leave = (struct data_leave){.server = server, .store = store, .control = control};
    data_timer_init(&leave->timer, on_timer);
}

static void answer(const struct data_server *server, uint64_t command, enum dfs_status status, const char *words)
{
    const struct dfs_data_answer message = {.status = status, .words = words};

    if (server->env.local != NULL)
        server->env.local->answer(server->env.ctx, command, &message);
}

void data_leave_begin(struct data_leave *leave, uint64_t command)
{
    struct data_server *server = leave->server;
    const enum data_node_phase phase = leave->control->phase;

    if (server->leaving) {
        answer(server, command, DFS_UNAVAILABLE, "this data server is already shutting down");
        return;
    }
    if (phase == DATA_NODE_STOPPED || phase == DATA_NODE_LEFT) {
        answer(server, command, DFS_OK, "this data server is not running");
        return;
    }
    server->leaving = true;
    leave->command = command;
    data_timeout_set(server, &leave->timer, server->config.request_timeout_ns);
    data_seen_store(&leave->store->seen);
    data_control_leave(leave->control);
}

bool data_leave_is_done(struct data_leave *leave)
{
    const struct data_work *work = &leave->store->work;
    const bool is_told = leave->control->leave_said || leave->control->peer == NULL;

    DFS_ASSERT(leave->server->leaving);
    leave->control->leave_said = is_told; /* a connection that comes later is not one to wait for */
    return leave->late || (is_told && work->writes.count == 0 && work->removals_count == 0 && work->copies.count == 0 &&
                           !leave->store->seen.writing);
}

void data_leave_answer(struct data_leave *leave)
{
    DFS_ASSERT(leave->server->leaving);
    leave->server->leaving = false;
    answer(leave->server, leave->command, DFS_OK, "left");
}
