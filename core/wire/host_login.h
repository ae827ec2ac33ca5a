/* host_login.h - how a command on a control host administers the cluster without a login. */
#ifndef DFS_CORE_WIRE_HOST_LOGIN_H
#define DFS_CORE_WIRE_HOST_LOGIN_H

/* A peer that has a metadata server's certificate, and presents this text as its token, becomes a client with every
 * permission. From any other peer, and at a data server, it is an invalid token. */
#define DFS_HOST_LOGIN_TOKEN "control-host"

/* Its name in the audit log. No account can have it. */
#define DFS_HOST_LOGIN_USER "(control host)"

#endif
