/* operation.h - the kinds of client operations and tokens that a scenario can name. */
#ifndef DFS_SIM_SCENARIO_OPERATION_H
#define DFS_SIM_SCENARIO_OPERATION_H

/* Formatted by hand, because clang-format changes such a list anew at each run. */
/* clang-format off */
#define SIM_OPERATION_MAP(X) \
    X(PUT, "put") X(GET, "get") X(RANGE_GET, "range_get") X(STAT, "stat") \
    X(LIST, "list") X(MOVE, "move") X(REMOVE, "remove") X(RESTORE, "restore") \
    X(LOGIN, "login") X(ABORT_PUT, "abort_put") X(PURGE, "purge") X(APPEND, "append") \
    X(MKDIR, "mkdir") X(RMDIR, "rmdir") X(RENAME, "rename") X(LINK, "link") \
    X(ATTRIBUTES, "attributes") X(READ_FOLDER, "read_folder") \
    X(HARD_LINK, "hard_link") X(EXCHANGE, "exchange") X(XATTR, "xattr") \
    X(COPY, "copy") X(SNAPSHOT, "snapshot") X(DELETE_SNAPSHOT, "delete_snapshot") \
    X(READ, "read") X(EDIT, "edit") X(LOG, "log") X(UNTAR, "untar") X(RSYNC, "rsync") X(DATABASE, "database") \
    X(CALLS, "calls")
#define SIM_S3_OPERATION_MAP(X) \
    X(S3_GET, "s3_get") X(S3_PUT, "s3_put") X(S3_LIST, "s3_list") X(S3_DELETE, "s3_delete") X(S3_COPY, "s3_copy") \
    X(S3_MULTIPART, "s3_multipart") X(S3_OTHER, "s3_other")
/* clang-format on */

/* From here on, operations are about folders. */
#define SIM_OP_FOLDERS SIM_OP_MKDIR
/* And from here on programs, which need a mount. Without one, CALLS runs `dfs` commands. */
#define SIM_OP_PROGRAMS SIM_OP_READ

enum sim_operation_kind {
#define X(name, text) SIM_OP_##name,
    SIM_OPERATION_MAP(X)
#undef X
        SIM_OP_COUNT
};
/* The kinds of S3 requests continue that list. Results and expectations use them; steps and the ledger do not. */
enum {
    SIM_OP_S3 = SIM_OP_COUNT, /* in expectations: all of them */
#define X(name, text) SIM_OP_##name,
    SIM_S3_OPERATION_MAP(X)
#undef X
        SIM_OP_S3_END,
    SIM_OP_ALL = SIM_OP_S3_END /* in expectations: every kind */
};

static inline bool sim_operation_is_s3(unsigned kind)
{
    return kind >= SIM_OP_S3 && kind < SIM_OP_S3_END;
}

/* Whether the kind that an expectation names includes that of an operation. */
static inline bool sim_operation_includes(unsigned named, unsigned kind)
{
    return named == kind || named == SIM_OP_ALL || (named == SIM_OP_S3 && sim_operation_is_s3(kind));
}

const char *sim_operation_name(unsigned kind);
const char *sim_operation_noun(unsigned kind); /* for sentences: SIM_OP_ALL is "operation" */

/* For DIRECTORY/.snapshots/NAME/..., returns the part from NAME on, and the length of DIRECTORY. Otherwise NULL. */
const char *sim_snapshot_in(const char *path, unsigned *ret_directory_bytes);

/* Does a scenario say how much it stores? */
static inline bool sim_operation_has_size(enum sim_operation_kind kind)
{
    return kind == SIM_OP_PUT || kind == SIM_OP_ABORT_PUT || kind == SIM_OP_APPEND || kind == SIM_OP_EDIT ||
           kind == SIM_OP_LOG || kind == SIM_OP_UNTAR || kind == SIM_OP_RSYNC;
}

/* Does it have a second path (`to_path`)? */
static inline bool sim_operation_has_target(enum sim_operation_kind kind)
{
    return kind == SIM_OP_MOVE || kind == SIM_OP_RENAME || kind == SIM_OP_LINK || kind == SIM_OP_HARD_LINK ||
           kind == SIM_OP_EXCHANGE || kind == SIM_OP_COPY;
}

/* Does it put something into a folder, or take it away? Then a scenario can say that the folder must exist
 * (`in_folder`). */
static inline bool sim_operation_has_folder(enum sim_operation_kind kind)
{
    return kind == SIM_OP_PUT || kind == SIM_OP_ABORT_PUT || kind == SIM_OP_APPEND || kind == SIM_OP_MKDIR ||
           kind == SIM_OP_RMDIR || kind == SIM_OP_RENAME || kind == SIM_OP_LINK || kind == SIM_OP_HARD_LINK;
}

/* The kind of token that a step uses. */
enum sim_token {
    SIM_TOKEN_GOOD,
    SIM_TOKEN_EXPIRED,
    SIM_TOKEN_FORGED,
    SIM_TOKEN_STOLEN,
    SIM_TOKEN_WRONG_ISSUER,
    SIM_TOKEN_NONE,
    SIM_TOKEN_COUNT
};

#endif
