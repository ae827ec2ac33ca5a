/*
 * lib.h - inside the library: a connection, and the calls that run on it.
 *
 * One thread runs the client machine: the connection's own, or the program's in dfs_dispatch. "The loop" is that thread. Other threads hand it their calls by
 * dfs_real_call. A call belongs to the loop from then on, until it has ended and `done` was called.
 */
#ifndef DFS_APPS_LIB_LIB_H
#define DFS_APPS_LIB_LIB_H

#include "core/base/list.h"
#include "core/files/files.h"
#include "net_real/real.h"

#include "apps/lib/dfs.h" /* after core, which has the list of statuses */

#include <pthread.h>
#include <stdatomic.h>

/* A profile's login lasts for some weeks. The library replaces it once a day, or after a third of a shorter lifetime,
 * so that a program that runs stays logged in, and `dfs` too. */
struct lib_keeper {
    struct dfs_real *real;
    atomic_uint_fast64_t *numbers; /* the last number of a command; each takes the next */
    char *file;                    /* the profile; NULL: it has no login */
    char *known;                   /* the login that it had */
    uint64_t since_s;
    uint64_t fresh_s;                              /* how long after `since_s` it is replaced */
    uint64_t asked;                                /* number of the KEEP that runs; 0: none */
    char credential[DFS_CREDENTIAL_BYTES_MAX + 1]; /* a new one, to be written */
};

struct dfs {
    uint64_t cluster;     /* lib_account_cluster */
    struct dfs_list link; /* of all connections (process.h) */
    struct dfs_real *real;
    struct dfs_files *files; /* the machine; NULL: it is a client without open files, as `dfs` needs none */
    struct dfs_client *client_alone;
    const struct dfs_client *client; /* that machine, or the one in it */
    char *stage;                     /* folder */
    uint64_t stage_bytes;
    struct dfs_id prefer; /* for each download (struct dfs_client_get) */
    bool own_loop;
    bool omits_heads; /* faults lack the verb and path, because the program prints its own */
    pthread_t thread; /* unless own_loop */
    void (*log)(void *ctx, int level, const char *text);
    void *log_ctx;
    void (*signal)(void *ctx, int number); /* of an account */
    void *signal_ctx;
    atomic_uint_fast64_t calls_made;

    /* Of the loop. */
    uint64_t leaving; /* the command that closes the session; 0: none is running */
    bool is_ending;
    bool is_over;               /* the machine takes no more commands */
    struct dfs_list files_open; /* struct dfs_file */
    struct dfs_buf_pool written;
    struct lib_keeper keeper;
    char *profile;                       /* NULL: no token is kept */
    char token[DFS_TOKEN_BYTES_MAX + 1]; /* as it stands there */
    bool has_worked;                     /* some call has succeeded, so there is a good token */
    struct dfs_list running;             /* calls that the machine has not answered */
    struct dfs_list answered;            /* calls that it has, and those that it never gets */
    struct dfs_list lent;                /* answered ones whose `read` or `write` still runs */
    unsigned again;                      /* running calls that have another question */
    unsigned watched;                    /* running calls with a `progress` */
    dfs_time_ns watched_at;              /* when these were called last */
};

/* Metadata gives these modes to files and folders for which no program has set one. */
#define LIB_MODE_FILE 0644
#define LIB_MODE_FOLDER 0755

/* Calls -------------------------------------------------------------------------------------------------------------- */

/* How far a dfs_open has come: it looks up one name of the path after the other. */
struct lib_open {
    char *name; /* the next one, with its end; others follow up to `end` */
    char *end;
    uint64_t parent; /* node */
    uint64_t node;
    unsigned how;
    uint32_t mode;
    unsigned tries;
    uint64_t *held; /* nodes that the machine holds for this call until it ends */
    size_t held_count;
};

struct lib_call {
    struct dfs_list link;
    struct dfs *dfs;
    uint64_t id;
    uint32_t code; /* enum dfs_client_command, or dfs_files_command */
    union {
        struct dfs_client_put put;
        struct dfs_client_get get;
        struct dfs_client_clone clone;
#define X(number, NAME, name, ...) struct dfs_m_##name name;
        DFS_REQUEST_MAP(X)
#undef X
        struct dfs_files_name name;
        struct dfs_files_node node;
        struct dfs_files_handle handle;
        struct dfs_files_make files_make;
        struct dfs_files_open files_open;
        struct dfs_files_read files_read;
        struct dfs_files_write files_write;
        struct dfs_files_set files_set;
        struct dfs_files_seek files_seek;
    } argument;
    char *texts[3]; /* which `argument` points to */
    void *request;  /* the same, for lists and encoded fields */
    /* NULL: the first answer ends the call. Otherwise true: `code` and `argument` have another question. It may also put another result in place. */
    bool (*next)(struct lib_call *call, const struct dfs_client_result **result);
    bool asks_again; /* that question is still to be asked */

    /* Of open files. As `next`, but it sets the result itself. */
    bool (*go)(struct lib_call *call, const struct dfs_files_result *result);
    void (*prepare)(struct lib_call *call); /* before each question; NULL: nothing */
    struct lib_open open;
    struct dfs_file *file;
    bool closes; /* the file ends with the call */
    uint64_t offset;
    struct dfs_buf *buf; /* for the question */

    uint64_t local; /* the source or sink; 0: none */
    char *local_name;
    bool is_lent;            /* the source or sink is the program's own, and may be in use */
    bool is_ended;           /* `done` will be called as soon as nothing is lent */
    atomic_bool gave_up;     /* `read` or `write` wanted no more */
    atomic_bool is_answered; /* nobody wants more bytes of `read` */
    bool is_growing;
    bool is_synced;
    bool lists_xattrs;
    bool keeps_attributes; /* the local file gets those of the cluster's */
    dfs_reader *read;
    dfs_writer *write;
    void *stream_ctx;
    const uint8_t *source_bytes;
    uint8_t *sink_bytes;
    size_t bytes_count;
    int sink_descriptor;
    bool takes_success; /* `take` gets no failure */
    bool omits_head;    /* as the connection does, unless the caller cannot know which path has failed */
    enum dfs_reason reason;

    dfs_progress *progress;
    void *progress_ctx;
    void (*take)(void *ctx, const struct dfs_client_result *result); /* of inside.h */
    void *take_ctx;
    dfs_done *done;
    void *done_ctx;
    char *target;             /* which result.entry points to */
    struct dfs_result result; /* a status that is not OK before the begin: the machine does not get the call */
};

/* Makes a call. `path` and `path2` are copied; `path2` NULL is the empty text. */
struct lib_call *lib_call_new(struct dfs *dfs, enum dfs_client_command code, const char *path, const char *path2,
                              dfs_done *done, void *done_ctx);

/* The call will end with this status. `words` may be NULL. */
void lib_call_refuse(struct lib_call *call, enum dfs_status status, const char *words);

/* A file and a folder may have the same path: a '/' behind it says that the folder is meant. Takes that away, and tells whether it was there. */
bool lib_call_means_folder(struct lib_call *call);

/* Turns the program's attributes into those of messages. The ones that the program has not set are those of a new file: `mode`, and no owner.
 * false: the program has not set `size`, or its mode has other bits than those of permissions. */
bool lib_take_attributes(const struct dfs_attributes *attributes, uint32_t mode, uint32_t *ret_sets,
                         struct dfs_w_attributes *ret_attributes);

/* A PUT to `path` with these options, which still needs its source. */
struct lib_call *lib_put_new(struct dfs *dfs, const char *path, const struct dfs_put_options *how, dfs_done *done,
                             void *done_ctx);

/* Fills in the result of a call that has succeeded, from the message that metadata sent. */
void lib_take_message(struct lib_call *call, const struct dfs_client_result *from);

void lib_take_xattrs(struct lib_call *call, const struct dfs_m_xattrs_done *done);

/* To be freed with dfs_properties_free. */
struct dfs_properties *lib_properties(const struct dfs_m_properties_done *m);

/* The properties of a reply, for a later request. */
struct lib_kept_properties {
    struct dfs_w_property at[DFS_PROPERTIES_MAX]; /* they point into `texts` */
    uint32_t count;
    char texts[DFS_PROPERTIES_BYTES_MAX];
};
void lib_properties_keep(struct lib_kept_properties *ret_kept, const struct dfs_m_properties_done *m);

/* Copies a text and its end. Returns what follows in the buffer. */
char *lib_put_text(char *at, const struct dfs_text *text);

/* The entry without its path and target. `state` may be NULL. */
struct dfs_entry lib_entry(const struct dfs_w_item *item, const struct dfs_w_state *state);
struct dfs_entry lib_result_entry(const struct dfs_client_result *result); /* which has an item */

/* Copies the options that this version knows; the others stay zero. false: the program has not set `size`. `how` NULL: no options. */
bool lib_take_options(void *ret_options, size_t known_bytes, const void *how);

/* Hands it to the loop, and returns its number. */
uint64_t lib_call_start(struct lib_call *take_call);

/* For the loop ------------------------------------------------------------------------------------------------------- */

/* The machine's answer, during a step. */
void lib_on_answer(void *ctx, uint64_t id, const void *answer);

/* A local file is about to take its name, during a step. */
void lib_on_finishing(void *ctx, uint64_t sink);

/* Calls `done` of the calls that have ended, and `progress` of those that run. Outside any step. */
void lib_calls_tend(struct dfs *dfs);

/* After this time lib_calls_tend has something to do; -1: only after events. */
int lib_calls_wait_ms(const struct dfs *dfs);

/* Ends those that the machine will never answer. Only after dfs_real_end. */
void lib_calls_abort(struct dfs *dfs);

/* The program's own sources and sinks: nothing is lent any more. */
void lib_call_returned(struct lib_call *call);

/* Kept logins -------------------------------------------------------------------------------------------------------- */

void lib_keeper_init(struct lib_keeper *keeper, struct dfs_real *real, atomic_uint_fast64_t *numbers, const char *file,
                     const char *credential);
void lib_keeper_close(struct lib_keeper *keeper);

/* Writes a token into the profile, unless it has another one than `before` meanwhile: then somebody has logged in or out. */
void lib_keep_token(const char *profile, const char *before, const char *token, uint64_t expires_s);

/* The machine's answer, during a step. true: it was the keeper's. */
bool lib_keeper_on_answer(struct lib_keeper *keeper, uint64_t id, const struct dfs_client_result *result);

/* Outside any step. `may_ask`: some command has succeeded, so there is a good token, and the connection does not end. */
void lib_keeper_tend(struct lib_keeper *keeper, bool may_ask);

/* Waiting ------------------------------------------------------------------------------------------------------------ */

/* Set while a function of the program runs: then nothing may wait for the connection. */
extern thread_local const struct dfs *lib_inside;

/* A thread that waits for one call. lib_wake is the call's `done`, with the wait as its context. */
struct lib_wait {
    struct dfs *dfs;
    pthread_mutex_t mutex;
    pthread_cond_t ended;
    bool is_over;
    struct dfs_result result;
};
/* false: waiting is not allowed here. The wait is over then, with BAD_USAGE. */
bool lib_wait_begin(struct lib_wait *wait, struct dfs *dfs);
void lib_wake(void *ctx, struct dfs_result *result);
/* Waits, unless that is over. Gives what the caller wants to have; each may be NULL. */
enum dfs_status lib_wait_end(struct lib_wait *wait, struct dfs_entry *ret_entry, struct dfs_page **ret_page,
                             size_t *ret_count, struct dfs_fault *ret_fault);

char *lib_copy_text(const char *text);

/* Sets the fault, if there is one to set. Returns the status. */
enum dfs_status lib_fault(struct dfs_fault *ret_fault, enum dfs_status status, const char *words);

#endif
