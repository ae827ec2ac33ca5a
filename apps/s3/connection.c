#include "apps/s3/connection.h"

#include "core/base/assert.h"
#include "net_real/real.h"
#include "core/s3/s3.h"

#include <gnutls/gnutls.h>
#include <netdb.h>
#include <stdio.h>
#include <sys/socket.h>

/* A connection is expendable in the phases that have a limit. Progress does not extend it. */
static const dfs_duration_ns limits[PHASE_DROPPED + 1] = {
    [PHASE_IDLE] = 60 * DFS_SECONDS,
    [PHASE_HEAD] = 10 * DFS_SECONDS,
    [PHASE_DISCARD] = 1 * DFS_SECONDS,
    [PHASE_LINGER] = 10 * DFS_SECONDS,
};

static void set_limit(struct connection *connection, dfs_duration_ns limit, bool is_expendable)
{
    const dfs_time_ns now = limit > 0 ? dfs_real_mono() : 0;

    connection->deadline = limit > 0 ? dfs_time_add(now, limit) : DFS_NEVER;
    connection->expendable_since = is_expendable ? now : DFS_NEVER;
}

void connection_enter(struct connection *connection, enum phase phase)
{
    if (connection->phase == PHASE_DROPPED)
        return;
    connection->phase = phase;
    set_limit(connection, limits[phase], limits[phase] > 0);
}

void connection_limit_response(struct connection *connection, bool is_expendable)
{
    DFS_ASSERT(connection->phase == PHASE_RESPONSE);
    set_limit(connection, DFS_S3_LIMITS.unread_ns, is_expendable);
}

void connection_suspend(struct connection *connection)
{
    DFS_ASSERT(!connection->is_suspended);
    connection->is_suspended = true;
    MHD_suspend_connection(connection->http);
}

void connection_resume(struct connection *connection)
{
    if (!connection->is_suspended)
        return;
    connection->is_suspended = false;
    connection->server->has_work = true;
    connection->server->quiet_rounds = 0;
    MHD_resume_connection(connection->http);
}

void connection_drop(struct connection *connection)
{
    connection_enter(connection, PHASE_DROPPED);
    (void)shutdown(connection->fd, SHUT_RDWR);
    connection_resume(connection);
}

bool connection_send(const struct connection *connection, const char *bytes, size_t count)
{
    if (connection->certificate == NULL)
        return send(connection->fd, bytes, count, MSG_NOSIGNAL) == (ssize_t)count;
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(connection->http, MHD_CONNECTION_INFO_GNUTLS_SESSION);

    return info != NULL && gnutls_record_send(info->tls_session, bytes, count) == (ssize_t)count;
}

void connection_peer(const struct connection *connection, char ret_text[DFS_ADDRESS_TEXT_BYTES])
{
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(connection->http, MHD_CONNECTION_INFO_CLIENT_ADDRESS);

    if (info == NULL || getnameinfo(info->client_addr, sizeof(struct sockaddr_storage), ret_text,
                                    DFS_ADDRESS_TEXT_BYTES, NULL, 0, NI_NUMERICHOST) != 0)
        (void)snprintf(ret_text, DFS_ADDRESS_TEXT_BYTES, "-");
}
