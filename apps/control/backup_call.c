#include "apps/control/backup_call.h"

#include "apps/common/control/call.h"
#include "apps/common/status/services.h"
#include "core/wire/link.h"

#include <stdio.h>

struct call {
    struct dfs_addr to;
    uint16_t protocol;
    uint32_t number;
    const void *body;
    char *ret_keys; /* for SETTINGS */

    struct dfs_real *real;
    struct dfs_env env;
    struct dfs_links links;
    struct dfs_link link;
    uint32_t request;
    dfs_time_ns deadline;
    bool is_done;
    enum dfs_status status;
};

static void finish(struct call *call, enum dfs_status status)
{
    call->status = status;
    call->is_done = true;
    dfs_link_close(&call->link);
    dfs_real_stop(call->real);
}

static void start(struct call *call, dfs_time_ns now)
{
    const struct dfs_m_hello hello = {
        .is_extended = true, .least = call->protocol, .most = call->protocol, .token = dfs_text_of("")};

    call->deadline = dfs_time_add(now, CONTROL_CALL_NS);
    dfs_link_connect(&call->link, &call->env, NULL, &call->links, &call->to, DFS_ROLE_META, NULL, call);
    dfs_link_send(&call->link, dfs_link_request(&call->link), DFS_MSG_HELLO, &hello);
    call->request = dfs_link_request(&call->link);
    dfs_link_send(&call->link, call->request, call->number, call->body);
}

static void on_message(struct call *call, const struct dfs_incoming *in)
{
    const union dfs_any_message *m = in->body;

    if (in->number == DFS_MSG_STATUS && m->status.status != DFS_OK) {
        finish(call, (enum dfs_status)m->status.status);
    } else if (in->request != call->request) {
        return; /* the welcome, or a cluster map */
    } else if (in->number == DFS_MSG_SETTINGS_DONE && call->ret_keys != NULL) {
        const struct dfs_text keys = m->settings_done.backup_recipient;

        (void)snprintf(call->ret_keys, DFS_RECIPIENT_BYTES_MAX + 1, "%.*s", (int)keys.count,
                       keys.count > 0 ? keys.at : "");
        finish(call, DFS_OK);
    } else {
        finish(call, call->ret_keys == NULL ? DFS_OK : DFS_BAD_REQUEST);
    }
}

static void on_recv(struct call *call)
{
    struct dfs_incoming in;
    enum dfs_status status;

    while (!call->is_done && (status = dfs_link_take(&call->link, &in)) != DFS_UNAVAILABLE) {
        if (status == DFS_OK)
            on_message(call, &in);
        else
            finish(call, status);
    }
}

static dfs_time_ns step(void *machine, const struct dfs_event *event)
{
    struct call *call = machine;

    if (call->is_done)
        return DFS_NEVER;
    if (event->kind == DFS_EV_START) {
        start(call, event->mono);
    } else if (event->kind == DFS_EV_OPEN) {
        dfs_link_opened(&call->link, event->net.peer);
    } else if (event->kind == DFS_EV_RECV) {
        on_recv(call);
    } else if (event->kind == DFS_EV_CLOSED) {
        dfs_link_closed(&call->link);
        finish(call, DFS_UNREACHABLE);
    } else if (event->mono >= call->deadline) {
        finish(call, DFS_TIMEOUT);
    }
    dfs_links_resume_due(&call->links);
    return call->is_done ? DFS_NEVER : call->deadline;
}

static enum dfs_status run(const struct control_local *local, struct call *call)
{
    const struct control_route route = control_route_to(local, NULL);
    char words[DFS_WORDS_BYTES_MAX] = "";
    struct dfs_real_config config;

    dfs_real_config_init(&config);
    config.role = DFS_ROLE_CLIENT;
    config.ca = route.ca;
    config.certificate = route.certificate;
    config.key = route.key;
    config.disk_threads = 1;
    call->status = dfs_real_new(&config, words, &call->real);
    if (call->status != DFS_OK)
        return call->status;
    call->env = dfs_real_env(call->real);
    dfs_links_init(&call->links);
    dfs_real_run(call->real, step, call);
    dfs_links_close(&call->links);
    dfs_real_free(call->real);
    return call->status;
}

enum dfs_status backup_call_recipient(const struct control_local *local, struct dfs_addr to,
                                      char ret_keys[DFS_RECIPIENT_BYTES_MAX + 1])
{
    static const struct dfs_m_settings message;
    struct call call = {.to = to, .protocol = DFS_SINCE_DISCOVERY, .number = DFS_MSG_SETTINGS, .body = &message};

    call.ret_keys = ret_keys;
    return run(local, &call);
}

void backup_call_failed(const struct control_local *local, struct dfs_addr to, uint64_t period_ms, const char *error)
{
    struct dfs_service_draft draft;

    dfs_service_draft_init(&draft, DFS_SERVICE_BACKUP, NULL, period_ms);
    dfs_service_draft_set(&draft, error, NULL);
    (void)run(local,
              &(struct call){
                  .to = to, .protocol = DFS_SINCE_FORMAT_8, .number = DFS_MSG_REPORT_SERVICE, .body = &draft.message});
}
