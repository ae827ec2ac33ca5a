/*
 * auth_internal.h - struct dfs_auth: its modules, each with its own struct and header.
 *
 *     auth.c      events and connections
 *     report.h    reports to the metadata leader, and its orders
 *     follow.h    the copy of another server's accounts and keys
 *     followed.h  other servers copy those of this one
 *     enroll.h    ENROLL
 *     login.h     LOGIN, REFRESH, ACCESS_KEY, KEYS_GET
 *     registry.h  the accounts, signing keys and rank that count, and their changes
 *     store.h access.h accounts.h keys.h rank.h rate.h token.h counters.h
 *
 * A module includes only headers below its own line.
 */
#ifndef DFS_CORE_AUTH_AUTH_INTERNAL_H
#define DFS_CORE_AUTH_AUTH_INTERNAL_H

#include "core/auth/enroll.h"
#include "core/auth/follow.h"
#include "core/auth/followed.h"
#include "core/auth/report.h"

struct dfs_auth {
    struct dfs_env env;
    struct dfs_auth_config config;
    char audience[DFS_ID_TEXT_BYTES]; /* the cluster's id */
    struct dfs_stall stall;
    struct dfs_auth_clock clock;
    struct dfs_auth_counters counters;
    struct dfs_auth_registry registry;
    struct dfs_auth_logins logins;
    struct dfs_auth_follow follow;
    struct dfs_auth_followed followed;
    struct dfs_auth_report report;
    struct dfs_auth_rehearsal *rehearsal;
    struct dfs_links links;
    struct dfs_list conns; /* the longest silent first */
    size_t conns_count;
};

#endif
