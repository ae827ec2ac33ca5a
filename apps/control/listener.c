#include "apps/control/listener.h"

#include "apps/common/daemon/daemon.h"
#include "apps/control/request.h"
#include "core/base/mem.h"
#include "core/wire/link.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#define CONNECTIONS_MAX 64
/* dfs-auth renews the certificate. */
#define RELOAD_MS 5000 /* well within a third of the shortest certificate_lifetime */

struct conn {
    struct dfs_list link;
    struct dfs_link wire;
    struct dfs_addr from;
    dfs_time_ns close_at;
    bool has_asked; /* a connection carries one request */
};

struct listener {
    const struct control_local *local;
    pthread_t thread;
    struct dfs_real *real;
    struct dfs_env env;
    struct dfs_links links;
    struct dfs_list conns; /* the oldest first */
};

static struct conn *oldest(struct listener *listener)
{
    return dfs_list_empty(&listener->conns) ? NULL
                                            : dfs_container_of(dfs_list_first(&listener->conns), struct conn, link);
}

static void conn_free(struct conn *conn, bool is_open)
{
    if (is_open)
        dfs_link_close(&conn->wire);
    else
        dfs_link_closed(&conn->wire);
    dfs_list_remove(&conn->link);
    dfs_free(conn);
}

static void answer(const struct listener *listener, struct conn *conn, const struct dfs_incoming *in)
{
    const struct control_address_text from = control_address_text(conn->from);
    struct request request = {.local = listener->local,
                              .peer = &conn->wire.peer,
                              .addr = conn->from,
                              .from = from.text,
                              .message = in->body,
                              .reply = json_object()};
    enum dfs_status status = request_handle(&request);
    char *text = status == DFS_OK ? json_dumps(request.reply, JSON_COMPACT) : NULL;

    if (status == DFS_OK && (text == NULL || strlen(text) > DFS_CONTROL_BYTES_MAX))
        status = REQUEST_REFUSE(&request, DFS_TOO_LARGE, "the certificates, secrets and configuration exceed %d bytes",
                                DFS_CONTROL_BYTES_MAX);
    request.why.text[DFS_WORDS_BYTES_MAX - 1] = '\0';
    if (status == DFS_OK)
        dfs_link_send(&conn->wire, in->request, DFS_MSG_CONTROL_DONE,
                      &(struct dfs_m_control_done){.json = dfs_text_of(text)});
    else
        dfs_link_send_status(&conn->wire, in->request, status, request.why.text);
    if (text != NULL)
        dfs_wipe(text, strlen(text));
    free(text);
    json_decref(request.reply);
}

static void on_recv(const struct listener *listener, struct conn *conn)
{
    struct dfs_incoming in;
    const enum dfs_status status = dfs_link_take(&conn->wire, &in);

    if (status == DFS_OK && in.number == DFS_MSG_CONTROL && !conn->has_asked) {
        conn->has_asked = true;
        answer(listener, conn, &in);
    } else if (status != DFS_UNAVAILABLE) {
        conn_free(conn, true);
    }
}

static dfs_time_ns step(void *machine, const struct dfs_event *event)
{
    struct listener *listener = machine;
    struct conn *conn;

    if (event->kind == DFS_EV_ACCEPT) {
        conn = dfs_alloc_zero(sizeof *conn);
        conn->close_at = dfs_time_add(event->mono, CONTROL_COMMAND_NS);
        conn->from = *event->net.addr;
        dfs_list_push(&listener->conns, &conn->link);
        dfs_link_open(&conn->wire, &listener->env, NULL, &listener->links, event->net.conn, event->net.peer, conn);
    } else if (event->kind == DFS_EV_RECV) {
        on_recv(listener, event->net.user);
    } else if (event->kind == DFS_EV_CLOSED) {
        conn_free(event->net.user, false);
    }
    while ((conn = oldest(listener)) != NULL && conn->close_at <= event->mono)
        conn_free(conn, true);
    dfs_links_resume_due(&listener->links);
    return conn != NULL ? conn->close_at : DFS_NEVER;
}

static void *run(void *ctx)
{
    struct listener *listener = ctx;
    dfs_time_ns loaded_at = dfs_real_mono();
    char words[DFS_WORDS_BYTES_MAX];
    struct conn *conn;

    listener->env = dfs_real_env(listener->real);
    dfs_links_init(&listener->links);
    dfs_list_init(&listener->conns);
    dfs_real_start(listener->real, step, listener);
    while (dfs_real_poll(listener->real, RELOAD_MS)) {
        if (dfs_real_mono() - loaded_at < RELOAD_MS * DFS_MILLISECONDS)
            continue;
        loaded_at = dfs_real_mono();
        if (dfs_real_reload(listener->real, NULL, NULL, NULL, words) != DFS_OK)
            dfs_log(DFS_LOG_WARNING, "reload", "%s; keeping the current certificates", words);
    }
    dfs_real_end(listener->real);
    while ((conn = oldest(listener)) != NULL)
        conn_free(conn, false);
    dfs_links_close(&listener->links);
    return NULL;
}

enum dfs_status listener_open(const struct control_local *local, struct listener **ret_listener,
                              struct dfs_why *ret_why)
{
    struct listener *listener = dfs_alloc_zero(sizeof *listener);
    char words[DFS_WORDS_BYTES_MAX] = "";
    struct dfs_real_config config;

    dfs_daemon_real_config(&local->auth, DFS_ROLE_AUTH, &config);
    config.disk_directory = NULL;
    config.disk_threads = 1;
    config.connections_max = CONNECTIONS_MAX;
    config.listens = true;
    config.listen = local->auth_listen;
    config.listen.port = (uint16_t)(config.listen.port - CONTROL_PORT_AGENT);
    listener->local = local;
    const enum dfs_status status = dfs_real_new(&config, words, &listener->real);

    if (status == DFS_OK && pthread_create(&listener->thread, NULL, run, listener) == 0) {
        *ret_listener = listener;
        return DFS_OK;
    }
    dfs_why_set(ret_why, "%s", status == DFS_OK ? "cannot start a thread" : words);
    dfs_real_free(listener->real);
    dfs_free(listener);
    return status == DFS_OK ? DFS_IO : status;
}

void listener_close(struct listener *listener)
{
    if (listener == NULL)
        return;
    dfs_real_stop(listener->real);
    (void)pthread_join(listener->thread, NULL);
    dfs_real_free(listener->real);
    dfs_free(listener);
}
