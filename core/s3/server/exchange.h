/*
 * exchange.h - one request and its response.
 *
 * An operation is a chain of functions, each of which ends by starting a call, reading the body, or responding.
 * A failure cancels everything that is under way, so no function of the chain runs after it. Memory is freed only when
 * the host closes the exchange.
 */
#ifndef DFS_CORE_S3_SERVER_EXCHANGE_H
#define DFS_CORE_S3_SERVER_EXCHANGE_H

#include "core/s3/format/names.h"
#include "core/s3/format/object.h"
#include "core/s3/format/payload.h"
#include "core/s3/server/digests.h"
#include "core/s3/server/gateway.h"
#include "core/s3/server/states.h"
#include "core/s3/format/form.h"

struct s3_exchange;

typedef void (*s3_then)(struct s3_exchange *exchange);
/* Returns whether some of the body is being stored, which will make room. */
typedef bool (*s3_progress)(struct s3_exchange *exchange);
typedef void (*s3_answered)(struct s3_exchange *exchange, const struct dfs_client_result *result);

/* What an operation keeps beyond the members below. It is the first member of the operation's own struct. */
struct s3_work {
    s3_then stop;    /* cancels its own calls; may be NULL, like the others, and may be called twice */
    s3_then release; /* frees what it points to */
    s3_then sent;    /* the host has taken bytes from the spool */
};

/* The result of a lookup. */
struct s3_found {
    const char *path; /* during s3_look */
    uint64_t asked;   /* the version that it has asked for; 0: the latest */
    uint64_t version; /* its code (core/wire/object_version.h); a delete marker has one, but does not exist */
    bool exists;
    struct dfs_w_item item;
    struct s3_object object;
    char etag[S3_ETAG_BYTES];
};

/* The version that a write will commit. */
struct s3_target {
    struct s3_object object;
    enum dfs_precondition precondition;
    uint64_t if_version;
    s3_then then; /* of a helper that makes several calls */
};

struct s3_request_body {
    struct s3_payload payload;
    bool is_open;       /* it is being received */
    bool has_ended;     /* for the host */
    bool awaits_hashes; /* it was received, and `then` is still to be called */
    s3_then then;
    s3_progress progress; /* NULL: all of it is buffered */
    struct dfs_list link; /* s3->streams */

    struct s3_form *form; /* NULL: the body is no form. Otherwise its file is the payload */
    uint64_t form_bytes;  /* its Content-Length */
    struct s3_text early; /* the start of the file, which has arrived with the fields */
};

struct s3_response {
    uint16_t status;
    enum s3_code code;
    struct s3_text header; /* names and values, each terminated */
    struct dfs_s3_field *fields;
    size_t fields_count;
    uint64_t length;
    struct s3_text text; /* the body, unless that is in the spool */
    bool is_json;        /* the text; otherwise it is XML */
    bool is_spooled;
    uint64_t ready; /* bytes of the body */
    uint64_t sent;
    bool is_complete;
    bool is_broken;
};

struct s3_exchange {
    uint64_t id;
    struct dfs_list link;
    struct dfs_s3 *s3;
    char request_id[2 * sizeof(uint64_t) + 1];
    dfs_time_ns began_at;
    const char *operation;
    uint32_t operation_index; /* for the counters */
    uint8_t state;            /* enum s3_state */

    struct s3_head head;
    struct s3_signature signature;
    struct s3_chain chain;
    struct s3_key_user key;
    struct s3_account *account; /* NULL: not authenticated yet */
    struct s3_place place;
    uint64_t version; /* the code of the parameter versionId; 0: none */

    enum s3_action action;
    struct s3_reader reader;
    struct s3_setting *cors;   /* of the bucket, if the request has an Origin; NULL: none */
    struct s3_setting *policy; /* that allows the request; NULL: it needs none */
    struct s3_author author;   /* of that policy */

    struct s3_call call;
    s3_answered answered;
    s3_then then; /* of the helper that has made the call */
    struct s3_found found;
    struct s3_digest digest; /* of what was found */
    uint64_t bucket_entry;
    struct dfs_w_versioning versioning;                                     /* of the bucket */
    void (*versioned)(struct s3_exchange *exchange, struct s3_error error); /* for s3_set_versioning */
    struct s3_target target;
    struct s3_upload *upload; /* that s3_upload_find fills in */
    uint32_t tries;
    struct s3_work *work;

    struct s3_spool spool;
    struct s3_request_body body;
    struct s3_response response;
    struct client_timer silence;   /* of the peer */
    struct client_timer keepalive; /* of a slow response */
};

struct s3_exchange *s3_exchange_new(struct dfs_s3 *s3, uint64_t id);
void s3_exchange_free(struct s3_exchange *exchange);

/* Allocates `bytes` of zeros that begin with a copy of `work`. They are freed with the exchange. */
void *s3_work_new(struct s3_exchange *exchange, size_t bytes, struct s3_work work);

const char *s3_field(const struct s3_exchange *exchange, const char *name);     /* NULL: absent */
const char *s3_parameter(const struct s3_exchange *exchange, const char *name); /* likewise */
const char *s3_root(const struct s3_exchange *exchange);
bool s3_is_head(const struct s3_exchange *exchange);
/* Appends the request's URL, without its query. */
void s3_add_url(const struct s3_exchange *exchange, struct s3_text *url);

/* Sends a command to the account's client. One runs at a time. */
void s3_ask(struct s3_exchange *exchange, enum dfs_client_command code, const void *argument, s3_answered answered);

/* Tells the host to look at the exchange, and restarts the time limit if it is the peer's turn. */
void s3_wake(struct s3_exchange *exchange, bool waits_for_peer);

/* The response ----------------------------------------------------------------------------------------------------- */

void s3_add_field(struct s3_exchange *exchange, const char *name, const char *value);
void s3_add_number_field(struct s3_exchange *exchange, const char *name, uint64_t value);
/* Adds the header with a version's ID, unless the code is 0, and x-amz-delete-marker for a marker. */
void s3_add_version_fields(struct s3_exchange *exchange, const char *name, uint64_t code);
void s3_add_checksum_fields(struct s3_exchange *exchange, const struct s3_checksum *checksum);

/* Begins the XML body, and returns it. s3_respond_xml ends it. */
struct s3_text *s3_begin_xml(struct s3_exchange *exchange, const char *root);
void s3_respond_xml(struct s3_exchange *exchange, const char *root);
void s3_respond(struct s3_exchange *exchange, uint16_t status); /* with response.text as it is */
/* The body has `length` bytes. For a GET they will be in the spool, up to response.ready. */
void s3_respond_spooled(struct s3_exchange *exchange, uint16_t status, uint64_t length);
/* If the XML result takes long, sends the status 200 and white space meanwhile. An error then follows in the body. */
void s3_keep_alive(struct s3_exchange *exchange);
void s3_response_sent(struct s3_exchange *exchange, size_t count);

/* Fails the exchange, or breaks a response that has begun. Harmless once it is complete. */
void s3_fail(struct s3_exchange *exchange, struct s3_error error);
void s3_fail_code(struct s3_exchange *exchange, enum s3_code code);
/* Fails unless the code is S3_OK, and returns whether it did. */
bool s3_failed(struct s3_exchange *exchange, struct s3_error error);
/* The error for a command that has failed. The message lasts as long as the result. */
struct s3_error s3_error_of(struct s3_exchange *exchange, const struct dfs_client_result *result);
/* The same for a change other than a commit. If its answer was lost, it may have been applied. */
struct s3_error s3_error_of_change(struct s3_exchange *exchange, const struct dfs_client_result *result);
/* Fails it for a reason outside the operation. A change that is under way may still be applied. */
void s3_interrupt(struct s3_exchange *exchange, struct s3_error error);

#endif
