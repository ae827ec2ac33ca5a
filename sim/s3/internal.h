/* internal.h - shared by the files of sim/s3 only. */
#ifndef DFS_SIM_S3_INTERNAL_H
#define DFS_SIM_S3_INTERNAL_H

#include "sim/s3/history.h"
#include "sim/s3/s3.h"
#include "sim/s3/sign.h"

/* Mounts and other clients use the first bucket too. The last is deleted and created again. */
#define SIM_S3_SHARED "shared"
#define SIM_S3_PLAIN "plain"
#define SIM_S3_BRIEF "brief"

#define SIM_S3_BATCH_MAX 3
#define SIM_S3_PARTS_MAX 4

/* X(NAME, operation, method, whether it needs write access) */
#define SIM_S3_VERB_MAP(X) \
    X(GET, "GetObject", "GET", false) \
    X(HEAD, "HeadObject", "HEAD", false) \
    X(GET_TAGS, "GetObjectTagging", "GET", false) \
    X(LIST, "ListObjects", "GET", false) \
    X(PUT, "PutObject", "PUT", true) \
    X(COPY, "CopyObject", "PUT", true) \
    X(SET_TAGS, "PutObjectTagging", "PUT", true) \
    X(DELETE, "DeleteObject", "DELETE", true) \
    X(DELETE_BATCH, "DeleteObjects", "POST", true) \
    X(CREATE_BUCKET, "CreateBucket", "PUT", true) \
    X(DELETE_BUCKET, "DeleteBucket", "DELETE", true) \
    X(CREATE_UPLOAD, "CreateMultipartUpload", "POST", true) \
    X(PUT_PART, "UploadPart", "PUT", true) \
    X(COPY_PART, "UploadPartCopy", "PUT", true) \
    X(COMPLETE, "CompleteMultipartUpload", "POST", true) \
    X(ABORT, "AbortMultipartUpload", "DELETE", true)

enum sim_s3_verb {
#define X(name, operation, method, writes) SIM_S3_##name,
    SIM_S3_VERB_MAP(X)
#undef X
};

enum sim_s3_flaw {
    SIM_S3_SOUND,
    SIM_S3_STALLS, /* while it sends or reads */
    SIM_S3_STOPS_READING,
    /* The rest must store nothing. */
    SIM_S3_STOPS_SENDING,
    SIM_S3_WRONG_DIGEST,
    SIM_S3_LACKS_END,
    SIM_S3_WRONG_SECRET,
};

enum sim_s3_outcome { SIM_S3_PENDING, SIM_S3_ACCEPTED, SIM_S3_REFUSED, SIM_S3_UNCERTAIN };

/* Random values that depend on the seed and on what they are for, so that one operation does not change others. */
struct sim_s3_dice {
    uint64_t key;
    uint64_t rolls;
};

static inline uint64_t sim_s3_roll(struct sim_s3_dice *dice, uint64_t count)
{
    return sim_below(sim_prf(dice->key, 0, dice->rolls++), count);
}

static inline bool sim_s3_chance(struct sim_s3_dice *dice, uint64_t percent)
{
    return sim_s3_roll(dice, 100) < percent;
}

static inline struct sim_s3_dice sim_s3_dice_from(struct sim_s3_dice *dice)
{
    return (struct sim_s3_dice){.key = sim_s3_roll(dice, UINT64_MAX)};
}

/* ETags have no quotes, and may be "*". NULL or 0: the request lacks this header. */
struct sim_s3_conditions {
    const char *match;
    const char *none_match;
    uint64_t modified_since_s;
    uint64_t unmodified_since_s;
};

/* What conditions say of an object. These are bits, because its date is known only roughly. */
enum { SIM_S3_HOLD = 1, SIM_S3_FAIL = 2, SIM_S3_NOT_MODIFIED = 4 };

struct sim_s3_listing {
    const char *prefix;
    const char *after;     /* the last key or common prefix of the previous page; "": none */
    const char *token;     /* of version 2; NULL: none */
    const char *delimiter; /* NULL: none */
    uint32_t limit;
    bool is_version_2;
    bool is_truncated; /* in the response, which also sets `after` and `token` for the next page */
};

struct sim_s3_part {
    const char *etag;               /* NULL: it was not acknowledged */
    const struct sim_s3_file *file; /* the one with this ETag */
};

struct sim_s3_upload {
    struct sim_s3_request *creation;
    const char *id; /* NULL: the creation was not acknowledged */
    struct sim_s3_part parts[SIM_S3_PARTS_MAX];
    uint32_t parts_count;
    uint32_t pending;                    /* requests for parts */
    struct sim_s3_conditions conditions; /* of every Complete */
    bool is_ending;                      /* `parts` is the list of every Complete now */
    const struct sim_s3_request *aborted_by;
};

struct sim_s3_request {
    struct sim_exchange exchange;
    struct sim_s3 *s3;
    struct sim_s3_dice dice;
    uint64_t number; /* from 1 */
    enum sim_s3_verb verb;
    enum sim_access_key access;
    const char *bucket;
    const char *key;                              /* "": the request is for the bucket */
    void (*next)(struct sim_s3_request *request); /* called when it has been judged; may be NULL */
    bool avoids_flaws;

    const char *batch[SIM_S3_BATCH_MAX]; /* keys */
    const uint8_t *content;              /* PUT, PUT_PART */
    uint64_t size;
    const char *batch_etags[SIM_S3_BATCH_MAX]; /* NULL: that key is deleted without a condition */
    struct sim_s3_conditions conditions;
    struct sim_s3_conditions source_conditions;
    const char *if_range; /* an ETag; NULL: none */
    bool has_range;       /* GET, COPY_PART */
    uint64_t first;
    uint64_t last;
    const char *source; /* the path of a copy's source */
    bool copies_headers;
    struct sim_s3_listing listing;
    const char *closed; /* LIST: a mount has closed this new file before; NULL: none */
    struct sim_s3_upload *upload;
    uint32_t part; /* from 0 */

    /* Set when it is sent. */
    struct sim_node *gateway;
    const char *path; /* of the key, or of the bucket with a '/' after it */
    const char *bucket_path;
    char md5[SIM_ETAG_BYTES];
    enum sim_s3_flaw flaw;
    bool is_forbidden;
    dfs_time_ns sent_at;
    struct sim_operation operation;
    size_t from; /* the first and the last state of the history during the request */
    size_t to;

    enum sim_s3_outcome outcome;
    uint16_t status;                  /* that of the error, even if it came after a 200 */
    const char *code;                 /* of the error; "": unknown or none */
    const struct sim_s3_file *stored; /* the last file that it has created or tagged */
};

/* A change of the namespace that a request has made. */
struct sim_s3_effect {
    const struct sim_s3_request *request; /* for a completed upload, its creation */
    const struct sim_s3_file *file;
    bool is_undone; /* a later leader lacks it */
};

/* An object that went from a bucket which only gateways use. */
struct sim_s3_removal {
    const char *path;
    const char *etag;
    size_t state; /* the first without it */
};

struct sim_s3 {
    struct sim_run *run;
    const struct sim_s3_words *words;
    struct dfs_arena arena;
    struct sim_s3_history history;
    struct sim_site *site;            /* NULL: none */
    struct sim_vault *vault;          /* the same */
    struct sim_s3_steps *steps;       /* the same */
    struct sim_s3_request **requests; /* those that were sent, by number - 1 */
    size_t requests_count;
    struct sim_s3_effect *effects;
    size_t effects_count;
    struct sim_s3_removal *removals;
    size_t removals_count;
    uint64_t begun;                    /* requests of all kinds */
    struct sim_s3_counts visits;       /* the ended requests that are not in `requests` */
    uint64_t operations;               /* that have begun */
    uint64_t programs;                 /* the same */
    struct sim_s3_writer *writers;     /* the newest first */
    uint32_t running[SIM_CLIENTS_MAX]; /* programs, by mount */
    bool was_idle[SIM_GATEWAYS_MAX];   /* after the workload */
    bool has_timed;                    /* some request was held to `within` */
    bool is_overloaded;                /* a server has refused work */
    bool is_finished;
    struct sim_answers answers[SIM_OP_S3_END - SIM_OP_S3];
};

/* A program that has opened a file for writing, or has tried to. */
struct sim_s3_writer {
    struct sim_s3_writer *older;
    uint64_t entry; /* 0: its open has not succeeded */
    dfs_time_ns began_at;
    dfs_time_ns ended_at; /* of the program; DFS_NEVER: it is running */
    const uint8_t *bytes; /* of its first write; NULL: none */
    size_t count;
    bool may_create;    /* or truncate */
    bool is_unfinished; /* it has certainly done so, and has not begun to close or sync */
};

/* judge_finished.c: the request has shown or copied this object. */
void sim_s3_judge_finished(const struct sim_s3_request *request, const struct sim_s3_name *name);

/* request.c */
struct sim_s3_request *sim_s3_request_new(struct sim_s3 *s3, struct sim_s3_dice *dice, enum sim_s3_verb verb,
                                          const char *bucket, const char *key);
/* One with the account, bucket, key and upload of `earlier`. */
struct sim_s3_request *sim_s3_request_after(struct sim_s3_request *earlier, enum sim_s3_verb verb);
void sim_s3_request_fill(struct sim_s3_request *request, uint64_t size);
/* Chooses the gateway, the encoding and any flaw. Without a running gateway the request ends as uncertain. */
void sim_s3_send(struct sim_s3_request *request);
void sim_s3_send_later(struct sim_s3_request *request, dfs_duration_ns longest);
/* The first gateway from this number on that is up, or else the one before that number. */
struct sim_node *sim_s3_gateway_from(const struct sim_s3 *s3, uint64_t first);
const char *sim_s3_path(struct sim_s3 *s3, const char *bucket, const char *key);
const char *sim_s3_operation(const struct sim_s3_request *request);

/* conditions.c */
/* An ETag for a condition on this path: mostly that of its object, or else a wrong one. */
const char *sim_s3_draw_etag(struct sim_s3_request *request, const char *path);
/* Any combination of headers that are true or false for the path now. Only reads have If-Modified-Since. */
struct sim_s3_conditions sim_s3_draw_conditions(struct sim_s3_request *request, const char *path, bool is_read);
void sim_s3_add_conditions(struct sim_s3_draft *draft, const char *prefix, const struct sim_s3_conditions *conditions);
bool sim_s3_has_conditions(const struct sim_s3_conditions *conditions);
/* The possible results for what the path has in this state, and in any state during the request. */
unsigned sim_s3_results_at(const struct sim_s3 *s3, const struct sim_s3_conditions *conditions,
                           const struct sim_s3_name *name);
unsigned sim_s3_results(const struct sim_s3_request *request, const struct sim_s3_conditions *conditions,
                        const char *path);

/* commands.c: runs the world, so it is only for the end of a run. */
void sim_s3_commands(struct sim_s3 *s3, uint32_t count);

/* operations.c */
void sim_s3_operation_begin(struct sim_s3_request *request);
void sim_s3_operation_end(struct sim_s3_request *request);
/* The same for any other request. `kind` is SIM_OP_S3_GET or the like, and `target` begins with "/BUCKET". If the
 * caller has set `audit` in the operation, it counts in the result, but not for expectations. */
void sim_s3_visit_begin(struct sim_s3 *s3, struct sim_operation *operation, unsigned kind,
                        const struct sim_node *gateway, const char *target);
void sim_s3_visit_end(struct sim_s3 *s3, struct sim_operation *operation, const struct sim_exchange *exchange);
void sim_s3_count(struct sim_s3_counts *counts, enum sim_s3_outcome outcome, const struct sim_operation *operation);

/* response.c: these work only while the request is judged, and return NULL for what is missing. */
const char *sim_s3_field(const struct sim_s3_request *request, const char *name);
/* The text of the next such element, without escapes and quotes. *at moves behind it. */
const char *sim_s3_element_next(const struct sim_s3_request *request, const char **at, const char *name);
const char *sim_s3_body_element(struct sim_s3 *s3, const struct sim_exchange *exchange, const char *name);
const char *sim_s3_element(const struct sim_s3_request *request, const char *name);
const char *sim_s3_etag(const struct sim_s3_request *request);
const char *sim_s3_response_field(struct sim_s3 *s3, const struct sim_exchange *exchange, const char *name);
/* The "Code" or "Message" of a response with an error status; "": it has none. */
const char *sim_s3_error_part(struct sim_s3 *s3, const struct sim_exchange *exchange, const char *name);
/* The status of an error with this code; `otherwise` if the code is unknown. */
uint16_t sim_s3_status_of_code(const char *code, uint16_t otherwise);
void sim_s3_on_response(struct sim_exchange *exchange);

/* workload.c, multipart.c and programs.c */
void sim_s3_workload_begin(struct sim_s3 *s3);
const char *sim_s3_draw_key(struct sim_s3_dice *dice, const char *bucket);
uint64_t sim_s3_draw_size(const struct sim_s3 *s3, struct sim_s3_dice *dice);
/* Draws an object of the present state, or else any key. */
const char *sim_s3_draw_object(struct sim_s3 *s3, struct sim_s3_dice *dice, const char *bucket);
void sim_s3_list(struct sim_s3_request *request, const char *prefix); /* sends it, and the following pages */
void sim_s3_upload_begin(struct sim_s3_request *creation);
void sim_s3_program_begin(struct sim_s3 *s3, struct sim_s3_dice *dice);

/* judge.c */
void sim_s3_violation(const struct sim_s3_request *request, const char *checker, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Whether the path had this kind, or another one, in some state during the request. */
bool sim_s3_was(const struct sim_s3_request *request, const char *path, enum sim_s3_kind kind);
/* A gateway shows no MD5 for a file that it cannot read. */
bool sim_s3_etag_fits(const struct sim_s3_request *request, const char *path, const struct sim_s3_file *file,
                      const char *etag);
bool sim_s3_was_not(const struct sim_s3_request *request, const char *path, enum sim_s3_kind kind);
bool sim_s3_has_fault(const struct sim_s3 *s3, enum sim_fault_kind kind); /* SIM_FAULT_COUNT: any that has begun */
/* Without faults, overload or lowered limits, so sound requests must succeed. */
bool sim_s3_is_quiet(const struct sim_s3 *s3);
void sim_s3_judge(struct sim_s3_request *request);

/* judge_changes.c: of the namespace */
struct sim_s3_watcher sim_s3_change_judges(struct sim_s3 *s3);
void sim_s3_add_effect(struct sim_s3_request *request, const struct sim_s3_file *file);
/* Checks what holds for each new object. */
void sim_s3_judge_commit(struct sim_s3_request *request, const struct sim_s3_name *name);
void sim_s3_judge_all_changes(struct sim_s3 *s3);

/* judge_reads.c, judge_list.c: of accepted requests */
void sim_s3_judge_read(const struct sim_s3_request *request);
void sim_s3_judge_page(struct sim_s3_request *request);

/* judge_uploads.c */
void sim_s3_judge_upload_response(struct sim_s3_request *request);
void sim_s3_judge_new_part(struct sim_s3 *s3, const struct sim_s3_name *name);
void sim_s3_judge_completion(struct sim_s3_request *creation, const struct sim_s3_name *name);
void sim_s3_judge_upload_end(struct sim_s3 *s3, const struct sim_s3_name *name);
/* A file that the gateways should remove now that the workload is over; NULL: none. */
const char *sim_s3_leftover(const struct sim_s3 *s3);

#endif
