/*
 * s3.h - the S3 gateway as a machine.
 *
 * The host speaks HTTP. It numbers each request and its response, called an exchange, and passes that number as the ID
 * of the commands below. Numbers are not 0 and are never reused.
 *
 * Commands have no answers. The machine calls env.local.answer(exchange, NULL) whenever dfs_s3_view may show something
 * new, and the host looks after the step. The other local operations are not used.
 */
#ifndef DFS_CORE_S3_S3_H
#define DFS_CORE_S3_S3_H

#include "core/client/client.h"
#include "core/s3/format/head.h"

/* Scenarios scale these down. */
struct dfs_s3_limits {
    uint64_t buffer_bytes;          /* for all bodies; one account may use half of what the pieces leave */
    uint32_t exchanges;             /* at a time; more get 503 */
    uint32_t accounts;              /* with requests at a time; each has a client */
    uint32_t piece_bytes;           /* each exchange has a buffer of this size without waiting */
    uint32_t small_bytes;           /* an upload up to this size is buffered whole, unless memory is scarce */
    uint32_t upload_bytes;          /* the buffer of a larger one */
    uint32_t upload_min_bytes;      /* what it needs: over small_bytes, and the cluster's block_max plus two pieces */
    uint32_t download_bytes;        /* read ahead of a download */
    uint64_t part_min_bytes;        /* of each part but the last */
    dfs_duration_ns silence_ns;     /* of a peer that should send, and the longest wait for a buffer */
    dfs_duration_ns unread_ns;      /* of a peer that should read; socket buffers hide the progress of a slow one */
    dfs_duration_ns key_check_ns;   /* between two lookups of an access key that is in use */
    dfs_duration_ns sweep_ns;       /* between two searches for leftover parts */
    dfs_duration_ns upload_keep_ns; /* an unfinished multipart upload expires after this time */
    dfs_duration_ns probe_ns;       /* between two checks that the metadata server responds; 0: none */
    dfs_duration_ns setting_ns;     /* a bucket's setting, or its absence, is cached for this time */
    dfs_duration_ns day_ns;         /* of lifecycle rules */
};

#define DFS_S3_LIMITS \
    ((struct dfs_s3_limits){.buffer_bytes = UINT64_C(1) << 30, \
                            .exchanges = 1024, \
                            .accounts = 64, \
                            .piece_bytes = 64u << 10, \
                            .small_bytes = 8u << 20, \
                            .upload_bytes = 32u << 20, \
                            .upload_min_bytes = DFS_BLOCK_BYTES_MAX + (128u << 10), \
                            .download_bytes = 8u << 20, \
                            .part_min_bytes = 5u << 20, \
                            .silence_ns = 30 * DFS_SECONDS, \
                            .unread_ns = 600 * DFS_SECONDS, \
                            .key_check_ns = 60 * DFS_SECONDS, \
                            .sweep_ns = 3600 * DFS_SECONDS, \
                            .setting_ns = 5 * DFS_SECONDS, \
                            .day_ns = UINT64_C(24) * 3600 * DFS_SECONDS, \
                            .upload_keep_ns = UINT64_C(7) * 24 * 3600 * DFS_SECONDS})

/* The smallest buffer_bytes with which the largest request can run. */
uint64_t dfs_s3_buffer_min(const struct dfs_s3_limits *limits);

/* The most that bucket policies may grant. */
enum dfs_s3_anonymous { DFS_S3_ANONYMOUS_NONE, DFS_S3_ANONYMOUS_READ, DFS_S3_ANONYMOUS_WRITE };

/* The lists are texts with spaces between the items, or NULL. They must outlive the machine. */
struct dfs_s3_config {
    struct dfs_client_config client; /* of every embedded client */
    struct dfs_s3_limits limits;
    const char *domains;      /* a request for the host BUCKET.DOMAIN names its bucket that way */
    const char *public;       /* BUCKET or BUCKET/PREFIX, percent-encoded: unsigned requests may read these objects */
    const char *cors_origins; /* such as https://example.org, http://localhost:* or * */
    enum dfs_s3_anonymous anonymous;
    bool is_https;
    bool runs_guessed_types; /* pages whose type comes from their extension are not sandboxed */
};

struct dfs_s3;

struct dfs_s3 *dfs_s3_new(const struct dfs_s3_config *config, const struct dfs_env *env);
void dfs_s3_free(struct dfs_s3 *s3); /* after the env has released its buffers; NULL is fine */
dfs_time_ns dfs_s3_step(struct dfs_s3 *s3, const struct dfs_event *event);

/* EV_COMMAND codes, with the type of the argument. Everything is copied. */
enum dfs_s3_command {
    DFS_S3_LOGIN = 1, /* dfs_client_token: of the gateway's own account. Send it after START; the ID is not used */
    DFS_S3_REQUEST,   /* dfs_s3_head: begins the exchange */
    DFS_S3_BODY,     /* dfs_s3_bytes: more of the request body, without HTTP's chunk framing; at most the view's room */
    DFS_S3_BODY_END, /* none: the whole body was passed. Every request needs it, and it needs no room */
    DFS_S3_SENT,     /* dfs_s3_bytes, of which only `count` is used: the host has taken so many of the view's bytes */
    DFS_S3_CLOSE,    /* none: the exchange is over, for whatever reason. The host must send it */
    DFS_S3_REPORT, /* dfs_m_report_service: sends it to the leader, instead of an unanswered one; the ID is not used */
};

struct dfs_s3_bytes {
    const void *at;
    size_t count;
};

/* The state of an exchange. Pointers are valid until the next step. */
struct dfs_s3_view {
    size_t room; /* for DFS_S3_BODY. Send 100 Continue when it is first above 0, even if the body is empty */

    /* The response; status 0: there is none yet. It may come before the body ends; the rest is then not wanted. */
    uint16_t status;
    const struct dfs_s3_field *fields; /* safe to send; a value may be empty. Without Date and the length */
    size_t fields_count;
    uint64_t length;      /* Content-Length; DFS_SIZE_UNKNOWN: use chunks. For HEAD and 304 no bytes follow */
    const uint8_t *bytes; /* the next of the response body */
    size_t count;
    bool is_complete; /* nothing comes after these bytes */
    bool is_broken;   /* the response cannot be completed: close the connection */

    /* For logs; never NULL. */
    const char *operation; /* such as PutObject */
    const char *account;   /* "": not authenticated */
    const char *error;     /* the S3 error code, or "" */
    const char *request_id;
};

void dfs_s3_view(const struct dfs_s3 *s3, uint64_t id, struct dfs_s3_view *ret_view);

/* NULL: the gateway can serve. Otherwise a sentence that says why not, valid until the next step. *ret_is_final: it
 * will not change by itself, as after a refused login. */
const char *dfs_s3_trouble(const struct dfs_s3 *s3, bool *ret_is_final);
/* The bucket settings that the last sweep could not apply. */
uint32_t dfs_s3_failed_settings(const struct dfs_s3 *s3);

struct dfs_s3_reporting {
    bool is_pending;     /* the last DFS_S3_REPORT has no answer yet */
    bool shares_metrics; /* by the last answer */
};

struct dfs_s3_reporting dfs_s3_reporting(const struct dfs_s3 *s3);

struct dfs_s3_usage {
    uint32_t exchanges;
    uint32_t calls;          /* commands of embedded clients that are not answered yet */
    uint32_t cleanups;       /* sweeps and removals of parts that are running or waiting */
    uint64_t reserved_bytes; /* of buffer_bytes, beyond the first piece of each exchange */
    uint64_t buffered_bytes; /* in pieces */
};

void dfs_s3_usage(const struct dfs_s3 *s3, struct dfs_s3_usage *ret_usage);

/* Calls `emit` for each metric. A name may have Prometheus labels. */
void dfs_s3_metrics(const struct dfs_s3 *s3,
                    void (*emit)(void *ctx, const char *name, const char *help, uint64_t value), void *ctx);

#endif
