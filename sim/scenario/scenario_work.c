#include "sim/scenario/scenario_internal.h"

#include "core/wire/schema.h"
#include "core/wire/snapshot.h"
#include "sim/posix/request.h"

#include <string.h>

#define AT(member) offsetof(struct sim_work, member)
#define SEEN(member) DFS_KEY_SEEN_AT(struct sim_work, member)

/* Default size of a file. With the smallest blocks of the product it has one or two. */
#define SIZE_DEFAULT "100KB"

/* Reads [FIRST, LAST], both included, as numbers of bytes or as sizes. */
static enum dfs_status position_read(struct dfs_key_reader *reader, const struct dfs_json_node *node,
                                     int64_t *ret_value)
{
    static const struct dfs_conf_key as_count = {.name = "position", .type = DFS_KEY_COUNT};
    static const struct dfs_conf_key as_size = {.name = "position", .type = DFS_KEY_SIZE};
    const struct dfs_json_node *at = node;

    /* A drawn value has the kind of its first choice. */
    if (json_is_object(node->value) && dfs_json_first(reader->doc, node) != NULL &&
        json_is_array(dfs_json_first(reader->doc, node)->value) &&
        dfs_json_first(reader->doc, dfs_json_first(reader->doc, node)) != NULL)
        at = dfs_json_first(reader->doc, dfs_json_first(reader->doc, node));
    return dfs_key_read(reader, json_is_string(at->value) ? &as_size : &as_count, node, ret_value);
}

static enum dfs_status range_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                  const struct dfs_json_node *node, void *field)
{
    struct sim_work *work = field;

    (void)row;
    if (!json_is_array(node->value) || json_array_size(node->value) != 2)
        return dfs_key_refuse(reader, node, "expected [FIRST, LAST] in bytes, found %s",
                              dfs_json_described(node->value).text);
    const struct dfs_json_node *first = dfs_json_first(reader->doc, node);
    enum dfs_status status = position_read(reader, first, &work->first);

    if (status == DFS_OK)
        status = position_read(reader, dfs_json_next(reader->doc, first), &work->last);
    if (status == DFS_OK && work->first > work->last)
        return dfs_key_refuse(reader, node, "expected [FIRST, LAST] with FIRST <= LAST");
    return status;
}

static enum dfs_status bytes_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                  const struct dfs_json_node *node, void *field)
{
    (void)row;
    return position_read(reader, node, field);
}

static enum dfs_status path_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                 const struct dfs_json_node *node, void *field)
{
    static const struct dfs_conf_key path = {
        .name = "path", .type = DFS_KEY_TEXT, .offset = AT(path), .size = DFS_PATH_BYTES_MAX + 1};

    (void)row;
    return dfs_key_read(reader, &path, node, field);
}

void sim_path_trim(char *path)
{
    if (path[0] == '/' && path[1] != '\0' && path[1] != '/')
        memmove(path, path + 1, strlen(path));
}

/* Reads a user; true means the client's own. */
static enum dfs_status user_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                 const struct dfs_json_node *node, void *field)
{
    static const struct dfs_conf_key user = {
        .name = "user", .type = DFS_KEY_TEXT, .offset = AT(path), .size = DFS_USER_BYTES_MAX + 1};

    (void)row;
    return json_is_true(node->value) ? DFS_OK : dfs_key_read(reader, &user, node, field);
}

/* What each operation does. */
#define HELP_PUT "Stores a file."
#define HELP_GET "Reads a file."
#define HELP_RANGE_GET "Reads the byte range `range` of a file."
#define HELP_STAT "Gets the size, version and blocks of a file."
#define HELP_LIST "Lists the files with this path prefix."
#define HELP_MOVE "Moves a file to `to_path`."
#define HELP_REMOVE "Moves a file to the trash."
#define HELP_RESTORE "Restores a removed version."
#define HELP_LOGIN "Logs in. The value is a user name, or true for the client's own user."
#define HELP_ABORT_PUT "Starts storing a file, and aborts after `after_bytes`."
#define HELP_PURGE "Permanently deletes a removed version."
#define HELP_APPEND "Appends `size` bytes to a file. The client retries if another client changed the file first."
#define HELP_MKDIR "Creates a directory."
#define HELP_RMDIR "Removes an empty directory."
#define HELP_RENAME "Moves a file, or a directory and its contents, to `to_path`."
#define HELP_LINK "Creates a symbolic link to `to_path`."
#define HELP_ATTRIBUTES "Sets the mode, owner and time of a file or directory to random values."
#define HELP_HARD_LINK "Gives a file the additional name `to_path`."
#define HELP_EXCHANGE "Atomically exchanges a file or directory with the one at `to_path`."
#define HELP_XATTR "Sets, removes or lists extended attributes of a file or directory, at random."
#define HELP_COPY "Copies a file to `to_path`, as `dfs cp` does. The copy shares the blocks of the file."
#define HELP_SNAPSHOT \
    "Takes the snapshot with this path, DIRECTORY/.snapshots/NAME. Later steps can read and copy the files below it."
#define HELP_DELETE_SNAPSHOT "Deletes the snapshot with this path, DIRECTORY/.snapshots/NAME."
#define HELP_READ_FOLDER "Lists a directory."
#define HELP_READ "A program on a mount opens a file and reads all of it."
#define HELP_EDIT "An editor on a mount saves a file: it writes a temporary file, syncs it and renames it to this path."
#define HELP_LOG "A program on a mount opens a log, appends a line of random length up to about `size`, and closes it."
#define HELP_UNTAR "tar on a mount creates a directory with `file_count` files."
#define HELP_RSYNC \
    "rsync on a mount creates a directory with `file_count` files, writing each under a temporary name first."
#define HELP_DATABASE "A database on a mount changes pages in the middle of a file and syncs them."
#define HELP_CALLS \
    "A process makes system calls in this top-level directory. The calls are random unless `script` lists them. " \
    "On a client without a mount, the process runs dfs commands instead."

static const struct dfs_conf_key weight_rows[] = {
#define X(NAME, text) \
    {.name = text, .type = DFS_KEY_COUNT, .offset = AT(weights[SIM_OP_##NAME]), .help = HELP_##NAME, .max = 1000000},
    SIM_OPERATION_MAP(X)
#undef X
};

static const struct dfs_key_synonym synonyms[] = {
    {"download", "get"},
    {"fetch", "get"},
    {"write", "put"},
    {"upload", "put"},
    {"store", "put"},
    {"delete", "remove"},
    {"rm", "remove"},
    {"mv", "move"},
    {"symlink", "link"},
    {"ls", "list"},
    {"undelete", "restore"},
    {"files", "use \"file_count\" for the files of an untar or rsync, or \"paths\" for those of a mix"},
    {"mirror", "a mirror belongs at the top level: \"mirror\": {\"interval\": \"10s\"}"},
    {"keys", "paths"},
    {"qps", "rate"},
    {"ops", "rate"},
    {"iops", "rate"},
    {"rps", "rate"},
    {"per_second", "rate"},
    {"time", "at"},
    {"when", "at"},
    {"start", "from"},
    {"begin", "from"},
    {"end", "to"},
    {"every", "repeat"},
    {"chmod", "attributes"},
    {"readdir", "read_folder"},
    {"operations", "mix"},
    {"weights", "mix"},
    {"cp", "copy"},
    {"clone", "copy"},
    {"name", "id"},
    {NULL, NULL},
};

static const struct dfs_keytable weight_table = {
    .name = "mix", SIM_ROWS(weight_rows), .synonyms = synonyms, .help = "The relative frequency of each operation."};

static const struct dfs_conf_key rows[] = {
#define X(NAME, text) \
    {.name = text, \
     .type = DFS_KEY_CUSTOM, \
     .flags = DFS_KEY_FIXED, \
     .read = SIM_OP_##NAME == SIM_OP_LOGIN ? user_read : path_read, \
     .schema = SIM_OP_##NAME == SIM_OP_LOGIN ? SIM_REF_SCHEMA("login") : SIM_REF_SCHEMA("path"), \
     .seen = SEEN(kinds_seen[SIM_OP_##NAME]), \
     SIM_NOT_DRAWN("random scenarios generate operations with `mix`, and use single steps only for uploads"), \
     .help = HELP_##NAME},
    SIM_OPERATION_MAP(X)
#undef X
        {.name = "at",
         .type = DFS_KEY_DURATION,
         .offset = AT(at_ns),
         .seen = SEEN(at_seen),
         .help = "When the client issues this step."},
    SIM_REPEAT_ROWS(struct sim_work),
    {.name = "client",
     .type = DFS_KEY_CUSTOM,
     .flags = DFS_KEY_FIXED,
     .offset = AT(client),
     .read = sim_host_read,
     .schema = SIM_REF_SCHEMA("client"),
     .seen = SEEN(client_seen),
     .help = "The client that issues this step (default: c1)."},
    {.name = "id",
     .type = DFS_KEY_TEXT,
     .flags = DFS_KEY_FIXED,
     .offset = AT(id),
     .size = SIM_NAME_BYTES,
     .min = 1,
     .help = "The step's name, for use in expectations. If the step repeats or runs on several clients, include the "
             "placeholders {n} (the repetition number) and {client} to make each name unique."},
    {.name = "size",
     .type = DFS_KEY_SIZE,
     .flags = DFS_KEY_SPREAD,
     .offset = AT(size),
     .seen = SEEN(size_seen),
     .max = INT64_C(1) << 50, /* a petabyte, so that sums of some thousand stay exact */
     .default_text = SIZE_DEFAULT,
     SIM_DRAWN(100, 0, 60000),
     .help = "Size of the file to store. If this is a range, each operation picks a random size from the range. "
             "`edit` and `log` write up to this much."},
    {.name = "token",
     .type = DFS_KEY_CHOICE,
     .offset = AT(token),
     .default_text = "good",
     SIM_NOT_DRAWN(
         "a step with an invalid token waits for the client's other steps, so a recording of a random scenario "
         "would replay differently"),
     .words = "good|expired|forged|stolen|wrong_issuer|none",
     .help = "The kind of authentication token that the client sends in this step. \"stolen\" is another client's "
             "token."},
    {.name = "to_path",
     .type = DFS_KEY_TEXT,
     .offset = AT(to_path),
     .size = DFS_PATH_BYTES_MAX + 1,
     .seen = SEEN(to_path_seen),
     SIM_NOT_DRAWN("`mix` moves files"),
     .help = "The target of a move, rename, copy or link."},
    {.name = "script",
     .type = DFS_KEY_TEXT,
     .flags = DFS_KEY_FIXED,
     .offset = AT(script),
     .size = SIM_SCRIPT_BYTES,
     .min = 1,
     SIM_NOT_DRAWN("`mix` makes random calls"),
     .help = "For the operation `calls`: the system calls to make, separated by semicolons."},
    {.name = "range",
     .type = DFS_KEY_CUSTOM,
     .offset = 0,
     .read = range_read,
     .flags = DFS_KEY_FIXED,
     .schema = "{\"type\":\"array\",\"minItems\":2,\"maxItems\":2,\"items\":" SIM_REF_SCHEMA("position") "}",
     .seen = SEEN(range_seen),
     SIM_NOT_DRAWN("`mix` reads ranges"),
     .help = "For the operation `range_get`: the first and the last byte to read."},
    {.name = "after_bytes",
     .type = DFS_KEY_CUSTOM,
     .flags = DFS_KEY_FIXED,
     .offset = AT(after_bytes),
     .read = bytes_read,
     .schema = SIM_REF_SCHEMA("position"),
     .seen = SEEN(after_bytes_seen),
     SIM_NOT_DRAWN("`mix` gives uploads up"),
     .help = "For the operation `abort_put`: the number of bytes after which the upload is aborted (default: half of "
             "the file)."},
    {.name = "file_count",
     .type = DFS_KEY_COUNT,
     .offset = AT(file_count),
     .min = 1,
     .max = 100000,
     .default_text = "3",
     SIM_NOT_DRAWN("a mix of many small archives overlaps more operations"),
     .help = "For the operations `untar` and `rsync`: the number of files, which are named 0, 1 and so on."},
    {.name = "version",
     .type = DFS_KEY_COUNT,
     .offset = AT(version),
     SIM_NOT_DRAWN("version numbers are not known before the run"),
     .help = "For a restore, purge, get, copy or stat: the version of the file to use; 0 means the latest."},
    {.name = "ack",
     .type = DFS_KEY_CHOICE,
     .offset = AT(ack),
     .default_text = "default",
     SIM_DRAWN(50, 0, 2),
     .words = "default|all|quorum|available",
     .help = "For a put or copy: how many replicas must be stored before it is acknowledged."},
    {.name = "durability",
     .type = DFS_KEY_CHOICE,
     .offset = AT(durability),
     .default_text = "default",
     SIM_NOT_DRAWN("files stored with \"async\" may be lost in a power failure, so the checkers could verify less"),
     .words = "default|sync|async",
     .help = "For a put or copy: whether the file must be on stable storage before it is acknowledged."},
    {.name = "if_absent",
     .type = DFS_KEY_FLAG,
     .offset = AT(if_absent),
     .default_text = "false",
     SIM_DRAWN(30, 1, 1),
     .help = "For a put, copy, move or rename: fail if the path exists."},
    {.name = "stream",
     .type = DFS_KEY_FLAG,
     .offset = AT(stream),
     .default_text = "false",
     SIM_DRAWN(15, 1, 1),
     .help = "For a put: the uploaded data can be read only once, as from a pipe, so it cannot be reread for a retry."},
    {.name = "sparse",
     .type = DFS_KEY_FLAG,
     .offset = AT(sparse),
     .default_text = "false",
     .help = "For a put: the file has holes. For a get: holes are skipped, or with `stream`, "
             "delivered in order."},
    {.name = "in_folder",
     .type = DFS_KEY_FLAG,
     .offset = AT(in_folder),
     .seen = SEEN(in_folder_seen),
     .default_text = "false",
     .help = "For operations that add or remove a directory entry: use POSIX semantics, in "
             "which the parent directory must already exist, and empty directories are kept. "
             "Otherwise directories are created and removed implicitly."},
    {.name = "from",
     .type = DFS_KEY_DURATION,
     .offset = AT(from_ns),
     .seen = SEEN(from_seen),
     .help = "For a random mix of operations: when it starts."},
    {.name = "to",
     .type = DFS_KEY_DURATION,
     .offset = AT(to_ns),
     .seen = SEEN(to_seen),
     .help = "For a random mix of operations: when it ends (default: the end of the scenario)."},
    SIM_HOSTS_ROW(
        "clients", struct sim_work, clients, 0, .seen = SEEN(clients_seen),
        .help = "The clients that run this random mix of operations (default: all). In a single step, use this key "
                "instead of `client` to run the step on several clients."),
    {.name = "rate",
     .type = DFS_KEY_DECIMAL,
     .offset = AT(rate_millionths),
     .seen = SEEN(rate_seen),
     .min = 1,
     .max = 1000000 * DFS_DECIMAL_ONE, /* one in each microsecond */
     .help = "For a random mix of operations: operations per second, across all clients."},
    {.name = "paths",
     .type = DFS_KEY_COUNT,
     .offset = AT(paths),
     .seen = SEEN(paths_seen),
     .min = 1,
     .max = 10000000,
     .default_text = "10",
     .help = "For a random mix of operations: the number of paths to use."},
    {.name = "folders",
     .type = DFS_KEY_COUNT,
     .offset = AT(folders),
     .seen = SEEN(folders_seen),
     .max = 1000,
     .default_text = "0",
     .help = "For a random mix of operations: the number of top-level directories, and also the number of "
             "subdirectories in each. The key `paths` then sets the number of files per directory. 0 puts all files "
             "in one directory."},
    {.name = "directory",
     .type = DFS_KEY_TEXT,
     .offset = AT(directory),
     .size = SIM_NAME_BYTES,
     .min = 1,
     .help = "For a random mix of operations: the directory that contains its paths (default: mix). Programs do not "
             "use it."},
    {.name = "mix",
     .type = DFS_KEY_OBJECT,
     .offset = 0,
     .table = &weight_table,
     .seen = SEEN(mix_seen),
     .help = "For a random mix of operations: the kinds of operation and their relative frequencies."},
};

static enum dfs_status misplaced(struct dfs_key_reader *reader, const struct dfs_json_node *object, const char *key,
                                 const char *why)
{
    return dfs_json_refuse_key(reader->doc, dfs_json_get(reader->doc, object, key), reader->error, "%s", why);
}

static enum dfs_status check_clients(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                     const struct sim_work *work)
{
    for (uint32_t i = 0; i < work->clients.count; i++) {
        const enum sim_host_kind kind = work->clients.refs[i].kind;

        if (kind != SIM_HOST_CLIENT && kind != SIM_HOST_ALL_CLIENTS && kind != SIM_HOST_ALL)
            return misplaced(reader, object, "clients", "expected only clients, such as \"c1\"");
    }
    return DFS_OK;
}

static enum dfs_status check_mix(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                 struct sim_work *work)
{
    static const char *const of_steps[] = {"at",    "client",      "repeat",  "to_path",
                                           "range", "after_bytes", "version", "script"};
    int64_t sum = 0;

    for (size_t i = 0; i < sizeof of_steps / sizeof of_steps[0]; i++) {
        if (dfs_json_get(reader->doc, object, of_steps[i]) != NULL)
            return misplaced(reader, object, of_steps[i], "is only valid for a single step, not for a random mix");
    }
    if (work->repeat.until_seen)
        return misplaced(reader, object, "until", "is only valid for a single step; use \"to\" to end a random mix");
    if (!work->rate_seen)
        return dfs_key_refuse(reader, object, "missing key \"rate\" (the operations per second of a random mix)");
    if (work->to_seen && work->to_ns <= work->from_ns)
        return misplaced(reader, object, "to", "must be after \"from\"");
    if (!work->mix_seen) { /* the defaults resemble most programs */
        work->weights[SIM_OP_PUT] = 1;
        work->weights[SIM_OP_GET] = 1;
    }
    for (size_t i = 0; i < SIM_OP_COUNT; i++)
        sum += work->weights[i];
    if (sum == 0)
        return misplaced(reader, object, "mix", "at least one operation must have a weight above 0");
    if (!work->clients_seen)
        sim_host_refs_add(&work->clients, SIM_HOST_ALL_CLIENTS, 0);
    work->is_mix = true;
    return check_clients(reader, object, work);
}

static enum dfs_status check_calls(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                   const struct sim_work *work)
{
    struct sim_posix_request request;

    if (work->kind != SIM_OP_CALLS)
        return work->script[0] == '\0'
                   ? DFS_OK
                   : misplaced(reader, object, "script", "is only valid for the operation \"calls\"");
    if (work->path[0] == '\0' || strchr(work->path, '/') != NULL)
        return misplaced(reader, object, "calls", "expected the name of a top-level directory, without a slash");
    for (const char *at = work->script, *next; *at != '\0'; at = next) {
        next = sim_posix_request_parse(at, &request);
        if (next == NULL)
            return dfs_key_refuse(reader, dfs_json_get(reader->doc, object, "script"),
                                  "invalid call \"%.*s\"; expected calls such as \"open a wc; write 0 4096; close\"",
                                  (int)strcspn(at, ";"), at);
    }
    return DFS_OK;
}

static enum dfs_status check_snapshot(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                      const struct sim_work *work)
{
    unsigned directory_bytes;
    const char *name = sim_snapshot_in(work->path, &directory_bytes);

    if ((work->kind != SIM_OP_SNAPSHOT && work->kind != SIM_OP_DELETE_SNAPSHOT) ||
        (name != NULL && name[0] != '\0' && strchr(name, '/') == NULL))
        return DFS_OK;
    return misplaced(reader, object, sim_operation_name(work->kind),
                     "expected the path of a snapshot, such as \"projects/" DFS_SNAPSHOTS_NAME "/monday\"");
}

static enum dfs_status check_step(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                  struct sim_work *work)
{
    static const char *const of_mixes[] = {"from", "to", "rate", "paths", "folders", "directory", "mix"};
    const enum sim_operation_kind kind = work->kind;

    for (size_t i = 0; i < sizeof of_mixes / sizeof of_mixes[0]; i++) {
        if (dfs_json_get(reader->doc, object, of_mixes[i]) != NULL)
            return misplaced(reader, object, of_mixes[i], "is only valid for a random mix, not for a single step");
    }
    if (!work->at_seen)
        return dfs_key_refuse(reader, object, "missing key \"at\" (the time of the step)");
    if (work->client_seen && work->clients_seen)
        return misplaced(reader, object, "clients", "cannot be combined with \"client\"");
    if (!work->client_seen)
        work->client = (struct sim_host_ref){.kind = SIM_HOST_CLIENT};
    if (work->client.kind != SIM_HOST_CLIENT)
        return dfs_key_refuse(reader, dfs_json_get(reader->doc, object, "client"),
                              "expected one client such as \"c1\"");
    if (kind == SIM_OP_LOGIN && work->token != SIM_TOKEN_GOOD)
        return misplaced(reader, object, "token", "cannot be combined with \"login\", which does not use a token");
    if (sim_operation_has_target(kind) && !work->to_path_seen)
        return dfs_key_refuse(reader, object, "missing key \"to_path\" (the target of the %s)",
                              sim_operation_name(kind));
    if (kind == SIM_OP_RANGE_GET && !work->range_seen)
        return dfs_key_refuse(reader, object, "missing key \"range\" (the [FIRST, LAST] bytes of the range_get)");
    if (!sim_operation_has_target(kind) && work->to_path_seen)
        return misplaced(reader, object, "to_path", "is only valid for a move, rename, copy or link");
    if (!sim_operation_has_folder(kind) && work->in_folder_seen)
        return misplaced(reader, object, "in_folder", "is only valid for a put, append, mkdir, rmdir, rename or link");
    if (kind != SIM_OP_UNTAR && kind != SIM_OP_RSYNC && dfs_json_get(reader->doc, object, "file_count") != NULL)
        return misplaced(reader, object, "file_count", "is only valid for the operations \"untar\" and \"rsync\"");
    if (kind != SIM_OP_RANGE_GET && work->range_seen)
        return misplaced(reader, object, "range", "is only valid for the operation \"range_get\"");
    if (kind != SIM_OP_ABORT_PUT && work->after_bytes_seen)
        return misplaced(reader, object, "after_bytes", "is only valid for the operation \"abort_put\"");
    if (!sim_operation_has_size(kind) && work->size_seen)
        return misplaced(reader, object, "size", "is only valid for a step that stores a file, such as a put");
    enum dfs_status status = check_calls(reader, object, work);

    if (status == DFS_OK)
        status = check_snapshot(reader, object, work);
    if (status == DFS_OK)
        status = check_clients(reader, object, work);
    return status == DFS_OK ? sim_repeat_check(reader, object, work->at_ns, &work->repeat,
                                               "without \"repeat\", a step runs only once")
                            : status;
}

static enum dfs_status check(struct dfs_key_reader *reader, const struct dfs_json_node *object, void *base)
{
    struct sim_work *work = base;
    const char *first = NULL;

    for (size_t i = 0; i < SIM_OP_COUNT; i++) {
        if (!work->kinds_seen[i])
            continue;
        if (first != NULL) {
            struct dfs_why why;

            dfs_why_set(&why, "cannot be combined with \"%s\"; a step has exactly one operation", first);
            return misplaced(reader, object, sim_operation_name((enum sim_operation_kind)i), why.text);
        }
        work->kind = (enum sim_operation_kind)i;
        first = sim_operation_name(work->kind);
    }
    work->line = object->line;
    sim_path_trim(work->path);
    sim_path_trim(work->directory);
    if (work->kind != SIM_OP_LINK) /* its target is any text */
        sim_path_trim(work->to_path);
    if (first != NULL)
        return check_step(reader, object, work);
    if (!work->mix_seen && !work->rate_seen)
        return dfs_key_refuse(
            reader, object, "expected a step (such as \"put\": \"a/one\") or a random mix (with \"rate\" and \"mix\")");
    return check_mix(reader, object, work);
}

const struct dfs_keytable sim_work_table = {.name = "work",
                                            SIM_ROWS(rows),
                                            .help = "A single workload step, or a random mix of operations.",
                                            .check = check,
                                            .synonyms = synonyms};
