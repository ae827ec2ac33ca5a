/* gateway.h - the life of the process: start, signals, readiness and shutdown. */
#ifndef DFS_APPS_S3_GATEWAY_H
#define DFS_APPS_S3_GATEWAY_H

#define GATEWAY_PROGRAM "dfs-s3"

/* After SIGTERM, requests have this long to finish. */
#define GATEWAY_DRAIN_S 30

struct gateway_options {
    const char *config_file;
    const char *version;
    int log_level;    /* -1: as configured */
    int log_format;   /* likewise */
    bool only_checks; /* reads the configuration, the profile and the certificate, and exits */
};

/* Returns the exit code. */
int gateway_run(const struct gateway_options *options);

#endif
