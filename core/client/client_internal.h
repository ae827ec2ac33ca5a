/*
 * client_internal.h - struct dfs_client: its modules, each with its own struct and header.
 *
 *     client.c                         events and commands, dealt to the modules
 *     clone.h                          a command that consists of others
 *     put.h get.h backup.h small.h     the kinds of commands: they use all that is below
 *     spares.h                         upload plans that were requested in advance
 *     session.h node.h                 connections to metadata and to data servers
 *     identity.h cause.h               the token, and logins; why no server serves
 *     command.h                        the commands under way
 *     budget.h local.h page.h plan_cache.h surplus.h timer.h text.h
 *     clone_plan.h inner.h
 *
 * A module includes only headers below its own line. What it reports upwards goes through a callback that it was given.
 */
#ifndef DFS_CORE_CLIENT_CLIENT_INTERNAL_H
#define DFS_CORE_CLIENT_CLIENT_INTERNAL_H

#include "core/client/budget.h"
#include "core/client/command.h"
#include "core/client/identity.h"
#include "core/client/local.h"
#include "core/client/node.h"
#include "core/client/plan_cache.h"
#include "core/client/session.h"
#include "core/client/spares.h"

struct dfs_client {
    struct dfs_env env;
    struct dfs_client_config config;
    struct dfs_stall stall;
    struct client_clock clock;
    struct dfs_links links;
    struct client_budget budget;
    struct client_transfers transfers;
    struct client_commands commands;
    struct client_identity identity;
    struct client_session session;
    struct client_spares spares;
    struct client_nodes nodes;
    struct client_plan_cache plans;
    struct client_clones *clones;
    dfs_time_ns full_at;  /* when a PUT last failed for lack of space; 0: never */
    const char *warning;  /* static text; NULL: none so far */
    bool stores_unsealed; /* the newest PUT got no key, and the warning was traced */
};

#endif
