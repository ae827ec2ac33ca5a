/* etcd_program.h - the etcd program that is installed on this host. */
#ifndef DFS_APPS_COMMON_CONTROL_ETCD_PROGRAM_H
#define DFS_APPS_COMMON_CONTROL_ETCD_PROGRAM_H

#include "core/base/status.h"
#include "core/conf/text.h"

#include <limits.h>
#include <sys/types.h>

#define CONTROL_SERIES(major, minor) ((major) * 1000u + (minor))

struct control_release {
    unsigned series; /* CONTROL_SERIES; 0: not known */
    char text[24];   /* "3.5.16" */
};

struct control_etcd {
    char path[PATH_MAX];
    struct control_release release;
};

/* Reads the version at the beginning of the text. */
struct control_release control_release_of(const char *text);

/* Looks in PATH, and runs the program to learn its release. BAD_CONFIG: it is missing, broken or too old. */
enum dfs_status control_find_etcd(struct control_etcd *ret_etcd, struct dfs_why *ret_why);

#define CONTROL_ETCD_VARIABLES 2

/*
 * Starts argv[0] with an environment for etcd, and with `variables` unless that is NULL. The child is killed when the
 * calling thread ends. `output` becomes its standard output and error; -1: it shares the caller's. Returns its process
 * ID, or -1 with errno set.
 */
pid_t control_spawn_etcd(char *const argv[], char *const variables[CONTROL_ETCD_VARIABLES], int output);

#endif
