#include "sim/model/ledger.h"

#include "core/base/assert.h"
#include "core/base/hash.h"
#include "core/base/mem.h"
#include "sim/model/service.h"
#include "sim/model/content.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define PUTS_PAGE 256

/* `place` counts from 1. */
static struct sim_put *put_at(const struct sim_ledger *ledger, uint32_t place)
{
    return &ledger->puts[(place - 1) / PUTS_PAGE][(place - 1) % PUTS_PAGE];
}

void sim_ledger_init(struct sim_ledger *ledger)
{
    memset(ledger, 0, sizeof *ledger);
    sim_files_init(&ledger->files);
    dfs_list_init(&ledger->running);
    dfs_list_init(&ledger->spare);
    ledger->part = sim_files_part(&ledger->files, sizeof(uint32_t));
    dfs_map_init(&ledger->operations, offsetof(struct sim_operation, number), sizeof(uint64_t), 0);
    dfs_map_init(&ledger->by_path, offsetof(struct sim_path, key), sizeof(struct sim_path_key), 0);
}

static void buffers_drop(struct sim_operation *operation)
{
    dfs_free(operation->got);
    dfs_free(operation->patches);
    operation->patches = NULL;
    operation->got = NULL;
    operation->got_room = 0;
}

void sim_ledger_close(struct sim_ledger *ledger)
{
    for (uint64_t number = 1; number <= ledger->operations_count; number++) {
        struct sim_operation *operation = sim_ledger_operation(ledger, number);

        if (operation != NULL) {
            buffers_drop(operation);
            dfs_free(operation->appending);
        }
        dfs_free(operation);
    }
    for (struct dfs_list *spare = NULL; (spare = dfs_list_pop(&ledger->spare)) != NULL;)
        dfs_free(dfs_container_of(spare, struct sim_operation, of_running));
    for (size_t i = 0; i * PUTS_PAGE < ledger->puts_count; i++)
        dfs_free(ledger->puts[i]);
    dfs_free(ledger->puts);
    dfs_free(ledger->appends);
    dfs_map_close(&ledger->operations);
    for (size_t i = 0; i < ledger->paths_count; i++)
        dfs_free(ledger->paths[i]);
    dfs_free(ledger->paths);
    dfs_free(ledger->open_puts);
    sim_files_close(&ledger->files);
    dfs_map_close(&ledger->by_path);
    for (size_t kind = 0; kind < SIM_OP_COUNT; kind++)
        sim_answers_close(&ledger->answers[kind]);
}

/* Makes room for one more pointer in an array. */
static void grow(void *array, size_t count, size_t *room)
{
    void **pointers;

    if (count < *room)
        return;
    *room = *room == 0 ? 64 : *room * 2;
    memcpy(&pointers, array, sizeof pointers);
    pointers = dfs_realloc_array(pointers, *room, sizeof *pointers);
    memcpy(array, &pointers, sizeof pointers);
}

static struct sim_path_key key_of(const char *path, size_t count)
{
    return (struct sim_path_key){{dfs_hash64(1, path, count), dfs_hash64(2, path, count)}};
}

struct sim_path_key sim_path_key(const char *path)
{
    return key_of(path, strlen(path));
}

struct sim_path *sim_ledger_path(struct sim_ledger *ledger, const char *name)
{
    const struct sim_path_key key = sim_path_key(name);
    struct sim_path *path = dfs_map_find(&ledger->by_path, &key);

    if (path != NULL)
        return path;
    const size_t bytes = strlen(name);

    DFS_ASSERT(bytes <= DFS_PATH_BYTES_MAX);
    path = dfs_alloc_zero(sizeof *path + bytes + 1);
    path->key = key;
    memcpy(path->name, name, bytes);
    dfs_map_insert(&ledger->by_path, path);
    grow(&ledger->paths, ledger->paths_count, &ledger->paths_room);
    ledger->paths[ledger->paths_count++] = path;
    path->number = (uint32_t)ledger->paths_count;
    return path;
}

/* The path from which the operation takes a file away; NULL: none. */
static struct sim_path *removed_path(const struct sim_operation *operation)
{
    return operation->kind == SIM_OP_REMOVE || operation->kind == SIM_OP_MOVE ? operation->path : NULL;
}

bool sim_operation_changes(const struct sim_operation *operation)
{
    return sim_operation_puts(operation) || operation->kind == SIM_OP_MOVE || operation->kind == SIM_OP_REMOVE ||
           operation->kind == SIM_OP_RESTORE || operation->kind == SIM_OP_RENAME ||
           operation->kind == SIM_OP_HARD_LINK || operation->kind == SIM_OP_EXCHANGE ||
           operation->kind == SIM_OP_COPY || operation->kind > SIM_OP_READ;
}

/* Returns a zeroed operation. */
static struct sim_operation *operation_new(struct sim_ledger *ledger)
{
    struct dfs_list *spare = dfs_list_pop(&ledger->spare);

    if (spare == NULL)
        return dfs_alloc_zero(sizeof(struct sim_operation));
    struct sim_operation *operation = dfs_container_of(spare, struct sim_operation, of_running);

    memset(operation, 0, sizeof *operation);
    return operation;
}

struct sim_operation *sim_ledger_operation(const struct sim_ledger *ledger, uint64_t number)
{
    return dfs_map_find(&ledger->operations, &number);
}

void sim_ledger_forget(struct sim_ledger *ledger, struct sim_operation *operation)
{
    DFS_ASSERT(operation->answered_at != DFS_NEVER || operation->lost);
    if (operation->step != UINT32_MAX || operation->audit ||
        (operation->kind == SIM_OP_ABORT_PUT && !operation->aborting))
        return;
    (void)dfs_map_remove(&ledger->operations, &operation->number);
    dfs_list_push_front(&ledger->spare, &operation->of_running);
}

struct sim_operation *sim_ledger_ask(struct sim_ledger *ledger, enum sim_operation_kind kind, uint32_t client,
                                     const char *path, const char *to_path, dfs_time_ns now)
{
    struct sim_operation *operation = operation_new(ledger);

    operation->number = ++ledger->operations_count;
    dfs_map_insert(&ledger->operations, operation);
    dfs_list_push(&ledger->running, &operation->of_running);
    operation->kind = kind;
    operation->client = client;
    operation->asked_at = now;
    operation->answered_at = DFS_NEVER;
    operation->step = UINT32_MAX;
    if (path != NULL)
        operation->path = sim_ledger_path(ledger, path);
    if (to_path != NULL)
        operation->to_path = sim_ledger_path(ledger, to_path);
    if (operation->path != NULL) {
        operation->floor_version = operation->path->floor_version;
        operation->gone_version = operation->path->gone_version;
        operation->floor_present = sim_path_must_exist(operation->path);
    }
    struct sim_path *removed = removed_path(operation);

    if (removed != NULL) {
        removed->removers_open++;
        removed->remover_newest = operation->number;
    }
    struct sim_path *target = kind == SIM_OP_MOVE      ? operation->to_path
                              : kind == SIM_OP_RESTORE ? operation->path
                                                       : NULL;

    if (target != NULL)
        target->movers++;
    const bool changes = kind < SIM_OP_PROGRAMS && sim_operation_changes(operation);

    if (operation->path != NULL)
        operation->path->is_changed |= changes && kind != SIM_OP_COPY;
    if (operation->to_path != NULL)
        operation->to_path->is_changed |= changes;
    ledger->asked[kind]++;
    return operation;
}

static uint32_t put_new(struct sim_ledger *ledger)
{
    const size_t page = ledger->puts_count / PUTS_PAGE;

    DFS_ASSERT(ledger->operations_count < UINT32_MAX);
    if (ledger->puts_count % PUTS_PAGE == 0) {
        ledger->puts = dfs_realloc_array(ledger->puts, page + 1, sizeof(struct sim_put *));
        ledger->puts[page] = dfs_alloc(PUTS_PAGE * sizeof **ledger->puts);
    }
    return (uint32_t)++ledger->puts_count;
}

void sim_ledger_put(struct sim_ledger *ledger, struct sim_operation *operation, uint64_t key, uint64_t size_bytes)
{
    DFS_ASSERT(sim_operation_puts(operation));
    operation->key = key;
    operation->size_bytes = size_bytes;
    operation->put = put_new(ledger);
    *put_at(ledger, operation->put) = (struct sim_put){
        .key = key, .size_bytes = size_bytes, .path = operation->path->number, .number = (uint32_t)operation->number};
    if (ledger->open_puts_count == ledger->open_puts_room) {
        ledger->open_puts_room = ledger->open_puts_room == 0 ? 64 : 2 * ledger->open_puts_room;
        ledger->open_puts = dfs_realloc_array(ledger->open_puts, ledger->open_puts_room, sizeof *ledger->open_puts);
    }
    ledger->open_puts[ledger->open_puts_count++] = operation->put;
    if (operation->kind != SIM_OP_APPEND)
        return;
    if (ledger->appends_count == ledger->appends_room) {
        ledger->appends_room = ledger->appends_room == 0 ? 64 : 2 * ledger->appends_room;
        ledger->appends = dfs_realloc_array(ledger->appends, ledger->appends_room, sizeof *ledger->appends);
    }
    ledger->appends[ledger->appends_count++] = (struct sim_append){.put = operation->put};
}

/* NULL: this PUT is no APPEND. */
static struct sim_append *append_of(const struct sim_ledger *ledger, uint32_t put)
{
    size_t from = 0;

    for (size_t to = ledger->appends_count; from < to;) {
        const size_t middle = from + (to - from) / 2;

        if (ledger->appends[middle].put < put)
            from = middle + 1;
        else
            to = middle;
    }
    return from < ledger->appends_count && ledger->appends[from].put == put ? &ledger->appends[from] : NULL;
}

/* The place of the PUT that made the file. One PUT may make several files, because a client begins again after a
 * loss. */
static uint32_t *maker_of(struct sim_ledger *ledger, const struct dfs_id *file)
{
    return sim_about_part(sim_files_of(&ledger->files, file), ledger->part);
}

/* Whether `put` is `earlier`, or has appended to what `earlier` stored. `put` may be 0. */
static bool builds_on(struct sim_ledger *ledger, uint32_t put, uint32_t earlier)
{
    const struct sim_append *append;

    for (size_t depth = 0; put != earlier && (append = append_of(ledger, put)) != NULL; depth++) {
        DFS_ASSERT(depth < ledger->appends_count);
        put = *maker_of(ledger, &append->base);
    }
    return put == earlier;
}

bool sim_ledger_append(struct sim_ledger *ledger, const struct sim_operation *operation, const struct dfs_id *base,
                       uint64_t base_version, uint64_t base_bytes)
{
    struct sim_append *append = append_of(ledger, operation->put);

    DFS_ASSERT(append != NULL);
    if (builds_on(ledger, *maker_of(ledger, base), operation->put))
        return false;
    append->base = *base;
    append->base_version = base_version;
    append->base_bytes = base_bytes;
    put_at(ledger, operation->put)->size_bytes = base_bytes + operation->size_bytes;
    return true;
}

const struct sim_put *sim_ledger_put_of(const struct sim_ledger *ledger, uint64_t number)
{
    uint32_t from = 1;

    for (uint32_t to = (uint32_t)ledger->puts_count + 1; from < to;) {
        const uint32_t middle = from + (to - from) / 2;

        if (put_at(ledger, middle)->number < number)
            from = middle + 1;
        else
            to = middle;
    }
    return from <= ledger->puts_count && put_at(ledger, from)->number == number ? put_at(ledger, from) : NULL;
}

void sim_ledger_got(struct sim_operation *operation, uint64_t offset, const uint8_t *bytes, size_t count)
{
    const uint64_t end = offset + count;

    if (end > operation->got_room) {
        const uint64_t room = end > 2 * operation->got_room ? end : 2 * operation->got_room;

        operation->got = dfs_realloc_array(operation->got, room, 1);
        operation->got_room = room;
    }
    if (offset > operation->got_bytes)
        memset(operation->got + operation->got_bytes, 0, offset - operation->got_bytes);
    if (count > 0)
        memcpy(operation->got + offset, bytes, count);
    if (end > operation->got_bytes)
        operation->got_bytes = end;
}

bool sim_path_must_exist(const struct sim_path *path)
{
    return path->floor_present && path->removers_open == 0 && !path->removers_maybe && !path->removers_lost;
}

bool sim_status_leaves_open(enum dfs_status status)
{
    switch ((int)status) {
    case DFS_TIMEOUT:
    case DFS_UNREACHABLE:
    case DFS_UNAVAILABLE: /* the status of the last try; an earlier one may have succeeded */
    case DFS_ABORTED:
    case DFS_INTERNAL:
    case DFS_IO:
    case DFS_UPLOAD_LOST: /* the answer was lost, then metadata restarted */
    case DFS_LEASE_EXPIRED:
    case DFS_NOT_FOUND: /* the change was sent again, and the first try may have succeeded */
        return true;
    default:
        return false;
    }
}

static void open_put_forget(struct sim_ledger *ledger, uint32_t put)
{
    for (size_t i = 0; i < ledger->open_puts_count; i++) {
        if (ledger->open_puts[i] == put) {
            ledger->open_puts[i] = ledger->open_puts[--ledger->open_puts_count];
            return;
        }
    }
}

/* How many bytes a GET of this PUT's file should return. For a range, only the part that lies in the file counts. */
static uint64_t expected_bytes(const struct sim_operation *get, const struct sim_put *put)
{
    if (get->kind == SIM_OP_GET)
        return put->size_bytes;
    const uint64_t end = get->last >= put->size_bytes ? put->size_bytes : get->last + 1;

    return get->first < end ? end - get->first : 0;
}

/* Whether what this PUT has stored has these bytes. What an APPEND found there was stored by others before. */
static bool has_bytes(struct sim_ledger *ledger, uint32_t put, uint64_t offset, const uint8_t *bytes, uint64_t count)
{
    const struct sim_append *append;

    for (; (append = append_of(ledger, put)) != NULL; put = *maker_of(ledger, &append->base)) {
        const uint64_t before = offset < append->base_bytes ? append->base_bytes - offset : 0;

        if (before < count && !sim_content_is(put_at(ledger, put)->key, offset + before - append->base_bytes,
                                              bytes + before, count - before))
            return false;
        count = before < count ? before : count;
        if (count == 0 || *maker_of(ledger, &append->base) == 0)
            return true; /* nobody knows yet who has stored the rest */
    }
    return sim_content_is(put_at(ledger, put)->key, offset, bytes, count);
}

/* Whether the GET has returned the right bytes. The first byte of a range is byte `first` of the file. */
static bool is_got(struct sim_ledger *ledger, const struct sim_operation *get, uint32_t put)
{
    return get->got_bytes == expected_bytes(get, put_at(ledger, put)) &&
           has_bytes(ledger, put, get->kind == SIM_OP_GET ? 0 : get->first, get->got, get->got_bytes);
}

/* An APPEND cannot have made its own base, even if it has added nothing to the bytes that were read. */
static bool may_have_made(struct sim_ledger *ledger, const struct sim_operation *get, uint32_t put)
{
    if (!is_got(ledger, get, put))
        return false;
    for (const struct sim_append *append; (append = append_of(ledger, put)) != NULL;) {
        if (dfs_id_equal(&append->base, &get->file))
            return false;
        put = *maker_of(ledger, &append->base);
    }
    return true;
}

/*
 * Finds the PUT that made the file, first by the file's id. Otherwise it is an unanswered PUT with these bytes, which
 * has thus happened. It can also be a PUT that the client began again, although its first try had succeeded.
 */
static uint32_t put_of(struct sim_ledger *ledger, const struct sim_operation *get)
{
    uint32_t *maker = maker_of(ledger, &get->file);

    for (size_t i = 0; *maker == 0 && i < ledger->open_puts_count; i++) {
        if (may_have_made(ledger, get, ledger->open_puts[i]))
            *maker = ledger->open_puts[i];
    }
    for (uint32_t place = (uint32_t)ledger->puts_count; *maker == 0 && place > 0; place--) {
        if (may_have_made(ledger, get, place))
            *maker = place;
    }
    return *maker;
}

/* Whether its result says something about the present state of its paths. */
static bool is_evidence(const struct sim_ledger *ledger, const struct sim_operation *operation)
{
    return !ledger->has_folders && (ledger->revoked_at == 0 || operation->asked_at > ledger->revoked_at);
}

/* Notes that at some moment this version and all older ones did not exist at the path. */
static void path_gone(struct sim_path *path, uint64_t version)
{
    if (version > path->gone_version)
        path->gone_version = version;
}

/* Notes a certain change: later reads must not show older ones. A REMOVE names the version that it removed. */
static void path_certain(const struct sim_ledger *ledger, const struct sim_operation *operation, struct sim_path *path,
                         bool present)
{
    const uint64_t version = operation->version;

    DFS_ASSERT(path != NULL);
    if (!is_evidence(ledger, operation)) {
        path->removers_lost |= !present;
        return;
    }
    if (!present)
        path_gone(path, version);
    /* A read may have begun before its version was removed. */
    if (version < path->floor_version || (version == path->floor_version && present && !path->floor_present))
        return;
    path->floor_version = version;
    path->floor_present = present;
    path->removers_maybe = false;
}

void sim_ledger_roll_back(struct sim_ledger *ledger, dfs_time_ns now)
{
    ledger->revoked_at = now;
    for (size_t i = 0; i < ledger->paths_count; i++) {
        ledger->paths[i]->floor_version = ledger->paths[i]->gone_version = 0;
        ledger->paths[i]->floor_present = false;
    }
    dfs_list_each(at, &ledger->running)
    {
        struct sim_operation *operation = dfs_container_of(at, struct sim_operation, of_running);

        operation->floor_version = operation->gone_version = 0;
        operation->floor_present = false;
    }
}

bool sim_ledger_has_stored(const struct sim_ledger *ledger, const struct dfs_id *file)
{
    struct sim_about *about = sim_files_find(&ledger->files, file);

    return about != NULL && *(const uint32_t *)sim_about_part(about, ledger->part) != 0;
}

uint64_t sim_ledger_key_of(const struct sim_ledger *ledger, const struct dfs_id *file)
{
    struct sim_about *about = sim_files_find(&ledger->files, file);
    const uint32_t put = about == NULL ? 0 : *(const uint32_t *)sim_about_part(about, ledger->part);

    return put == 0 || append_of(ledger, put) != NULL ? 0 : put_at(ledger, put)->key;
}

bool sim_ledger_has_changed(const struct sim_ledger *ledger, const char *name)
{
    for (size_t count = strlen(name); count > 0; count--) {
        const struct sim_path_key key = key_of(name, count);
        const struct sim_path *path =
            name[count] == '\0' || name[count] == '/' ? dfs_map_find(&ledger->by_path, &key) : NULL;

        if (path != NULL && path->is_changed)
            return true;
    }
    return false;
}

__attribute__((format(printf, 4, 5))) static bool violated(struct sim_ledger_violation *ret, const char *checker,
                                                           const struct sim_operation *operation, const char *format,
                                                           ...)
{
    char what[160];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(what, sizeof what, format, arguments);
    va_end(arguments);
    ret->checker = checker;
    (void)snprintf(ret->text, sizeof ret->text, "operation %" PRIu64 ": %s of %s by c%u: %s", operation->number,
                   sim_operation_name(operation->kind), operation->path != NULL ? operation->path->name : "-",
                   operation->client + 1, what);
    return false;
}

/* Whether a read of the newest version shows one that it may show. */
static bool answer_version(const struct sim_operation *read, struct sim_ledger_violation *ret)
{
    if (read->wanted_version != 0)
        return read->version == read->wanted_version ||
               violated(ret, "linearizable", read,
                        "returned a different version than requested (version %" PRIu64 " instead of %" PRIu64 ")",
                        read->version, read->wanted_version);
    if (read->version < read->floor_version)
        return violated(ret, "reads_never_go_back", read,
                        "returned a stale version (version %" PRIu64 ", but %" PRIu64 " was already acknowledged)",
                        read->version, read->floor_version);
    if (read->version <= read->gone_version)
        return violated(ret, "linearizable", read,
                        "returned a version that was removed before the operation began (version %" PRIu64
                        "; versions up to %" PRIu64 " were removed)",
                        read->version, read->gone_version);
    return true;
}

/* Zeros do not tell which PUT has made the file, because they fit the holes of many. Nor do copied bytes, or a
 * range that may lie in the base of an append. */
static bool fits_any_put(struct sim_ledger *ledger, const struct sim_operation *get)
{
    if (*maker_of(ledger, &get->file) != 0 ||
        (ledger->asked[SIM_OP_COPY] == 0 && (get->kind == SIM_OP_GET || ledger->appends_count == 0) &&
         (get->got_bytes == 0 || get->got[0] != 0 || memcmp(get->got, get->got + 1, get->got_bytes - 1) != 0)))
        return false;
    const bool fits = put_of(ledger, get) != 0;

    *maker_of(ledger, &get->file) = 0;
    return fits;
}

static bool answer_object(const struct sim_ledger *ledger, struct sim_operation *get, struct sim_ledger_violation *ret)
{
    struct sim_put object = {.size_bytes = 0};
    const uint8_t *bytes =
        ledger->object_bytes != NULL ? ledger->object_bytes(ledger->object_arg, &get->file, &object.size_bytes) : NULL;
    const uint64_t first = get->kind == SIM_OP_GET ? 0 : get->first;

    get->has_wrong_bytes =
        bytes != NULL && (get->got_bytes != expected_bytes(get, &object) ||
                          (get->got_bytes > 0 && memcmp(get->got, bytes + first, get->got_bytes) != 0));
    return !get->has_wrong_bytes ||
           violated(ret, "acked_data", get,
                    "returned different data than the object was stored with (%" PRIu64 " bytes)", get->got_bytes);
}

static bool answer_get(struct sim_ledger *ledger, struct sim_operation *get, struct sim_ledger_violation *ret)
{
    if (!get->got_all)
        return violated(ret, "acked_data", get, "returned OK with incomplete data (%" PRIu64 " bytes)", get->got_bytes);
    /* The few bytes of a program's file may equal those of an unrelated PUT. */
    if ((!dfs_id_is_zero(&get->listed) || ledger->has_gateways) && !sim_ledger_has_stored(ledger, &get->file))
        return answer_version(get, ret) && answer_object(ledger, get, ret);
    if (fits_any_put(ledger, get))
        return answer_version(get, ret);
    const uint32_t place = put_of(ledger, get);
    const struct sim_put *put = place == 0 ? NULL : put_at(ledger, place);

    get->shown = put != NULL ? put->number : 0;
    if (!answer_version(get, ret))
        return false;
    if (put == NULL && ledger->has_programs)
        return true;
    get->has_wrong_bytes = put == NULL || !is_got(ledger, get, place);
    if (put == NULL)
        return violated(ret, "acked_data", get,
                        "returned data that was never written (%" PRIu64 " bytes of version %" PRIu64 ")",
                        get->got_bytes, get->version);
    if (get->has_wrong_bytes)
        return violated(ret, "acked_data", get,
                        "returned different data than was written (%" PRIu64 " bytes; written by operation %" PRIu32
                        ")",
                        get->got_bytes, put->number);
    if (put->path == 0)
        return violated(ret, "linearizable", get,
                        "returned the data of a PUT that definitely failed (version %" PRIu64
                        ", written by operation %" PRIu32 ")",
                        get->version, put->number);
    if (put->path != get->path->number && get->path->movers == 0 && !ledger->has_folders)
        return violated(ret, "linearizable", get,
                        "returned a file that was written to another path and never moved here (version %" PRIu64
                        ", written by operation %" PRIu32 ")",
                        get->version, put->number);
    if (get->wanted_version == 0)
        path_certain(ledger, get, get->path, true);
    return true;
}

static bool answer_absent(struct sim_operation *operation, struct sim_ledger_violation *ret)
{
    /* The file certainly existed at the time of this request. Only a removal that began later explains why it is
     * gone. */
    if (operation->floor_present && operation->path->remover_newest < operation->number)
        return violated(ret, "acked_data", operation, "an acknowledged file was not found (version %" PRIu64 ")",
                        operation->floor_version);
    if (operation->wanted_version == 0)
        path_gone(operation->path, operation->floor_version);
    return true;
}

/* The client lost its good token while it waited for the answer, and sent the change again with the other one. */
static bool is_refused_later(const struct sim_operation *operation)
{
    return operation->token == SIM_TOKEN_GOOD && operation->status >= DFS_TOKEN_MISSING &&
           operation->status <= DFS_TOKEN_REVOKED;
}

static void answer_change(struct sim_ledger *ledger, struct sim_operation *operation)
{
    struct sim_path *removed = removed_path(operation);

    if (removed != NULL)
        removed->removers_open--;
    if (operation->status != DFS_OK) {
        operation->maybe = sim_status_leaves_open(operation->status) || is_refused_later(operation);
        if (removed != NULL && operation->maybe) {
            removed->removers_maybe = true;
            removed->removers_lost |= operation->status != DFS_NOT_FOUND;
        }
        if (operation->put != 0 && !operation->maybe) {
            open_put_forget(ledger, operation->put);
            put_at(ledger, operation->put)->path = 0;
        }
        return;
    }
    switch (operation->kind) {
    case SIM_OP_PUT:
    case SIM_OP_ABORT_PUT:
    case SIM_OP_APPEND:
        open_put_forget(ledger, operation->put);
        *maker_of(ledger, &operation->file) = operation->put;
        path_certain(ledger, operation, operation->path, true);
        ledger->put_acknowledged++;
        break;
    case SIM_OP_COPY:
        *maker_of(ledger, &operation->file) = *maker_of(ledger, &operation->source.file);
        break;
    case SIM_OP_MOVE:
        if (operation->to_path != operation->path) /* otherwise nothing has changed */
            path_certain(ledger, operation, operation->path, false);
        path_certain(ledger, operation, operation->to_path, true);
        break;
    case SIM_OP_REMOVE:
        path_certain(ledger, operation, operation->path, false);
        break;
    case SIM_OP_RESTORE:
        path_certain(ledger, operation, operation->path, true);
        break;
    case SIM_OP_GET:
    case SIM_OP_RANGE_GET:
    case SIM_OP_STAT:
    case SIM_OP_LIST:
    case SIM_OP_LOGIN:
    case SIM_OP_PURGE:
    case SIM_OP_MKDIR:
    case SIM_OP_RMDIR:
    case SIM_OP_RENAME:
    case SIM_OP_LINK:
    case SIM_OP_ATTRIBUTES:
    case SIM_OP_READ_FOLDER:
    case SIM_OP_HARD_LINK:
    case SIM_OP_EXCHANGE:
    case SIM_OP_XATTR:
    case SIM_OP_SNAPSHOT:
    case SIM_OP_DELETE_SNAPSHOT:
    case SIM_OP_READ: /* of programs, sim/model/closes.h is the judge */
    case SIM_OP_EDIT:
    case SIM_OP_LOG:
    case SIM_OP_UNTAR:
    case SIM_OP_RSYNC:
    case SIM_OP_DATABASE:
    case SIM_OP_CALLS:
    case SIM_OP_COUNT:
        break;
    }
}

/* No two APPENDs may add to the same version: the second would replace what the first has added. */
static bool answer_append(struct sim_ledger *ledger, const struct sim_operation *operation,
                          struct sim_ledger_violation *ret)
{
    struct sim_append *append = append_of(ledger, operation->put);

    for (size_t i = 0; i < ledger->appends_count && append->base_version != 0; i++) {
        const struct sim_append *other = &ledger->appends[i];

        if (other->is_stored && other->base_version == append->base_version && other->asked_at >= ledger->revoked_at &&
            operation->asked_at >= ledger->revoked_at)
            return violated(ret, "acked_data", operation,
                            "overwrote data that a concurrent APPEND had added to the file (version %" PRIu64 ")",
                            append->base_version);
    }
    append->is_stored = true;
    append->asked_at = operation->asked_at;
    return true;
}

void sim_ledger_lose(struct sim_ledger *ledger, struct sim_operation *operation)
{
    struct sim_path *removed = removed_path(operation);

    DFS_ASSERT(operation->answered_at == DFS_NEVER && !operation->lost);
    dfs_list_remove(&operation->of_running);
    operation->lost = true;
    operation->maybe = true;
    if (removed != NULL) {
        removed->removers_open--;
        removed->removers_lost = true;
    }
    if (!operation->audit) {
        ledger->failed[operation->kind]++;
        ledger->answers[operation->kind].unanswered++;
    }
    buffers_drop(operation);
}

static bool answer(struct sim_ledger *ledger, struct sim_operation *operation, dfs_time_ns now, enum dfs_status status,
                   uint64_t version, const struct dfs_id *file, struct sim_ledger_violation *ret_violation)
{
    const bool reads =
        operation->kind == SIM_OP_GET || operation->kind == SIM_OP_RANGE_GET || operation->kind == SIM_OP_STAT;

    DFS_ASSERT(operation->answered_at == DFS_NEVER);
    dfs_list_remove(&operation->of_running);
    operation->answered_at = now;
    operation->status = status;
    operation->version = version;
    if (file != NULL && dfs_id_is_zero(&operation->file))
        operation->file = *file;
    if (!operation->audit)
        sim_answers_add(&ledger->answers[operation->kind], operation->status, now - operation->asked_at);
    if (!operation->audit && status == DFS_OK)
        ledger->ok[operation->kind]++;
    else if (!operation->audit)
        ledger->failed[operation->kind]++;
    if (status == DFS_OK && operation->token != SIM_TOKEN_GOOD)
        return violated(ret_violation, "authority", operation, "succeeded with an invalid token");
    if (!reads) {
        const bool absent = !operation->floor_present || operation->path->remover_newest >= operation->number;

        answer_change(ledger, operation);
        if (status == DFS_OK && operation->kind == SIM_OP_PUT && operation->if_absent && !absent)
            return violated(ret_violation, "linearizable", operation,
                            "succeeded with \"if_absent\" although the file existed (created version %" PRIu64
                            " over version %" PRIu64 ")",
                            version, operation->floor_version);
        if (status == DFS_OK && operation->kind == SIM_OP_APPEND)
            return answer_append(ledger, operation, ret_violation);
        return true;
    }
    if (status == DFS_NOT_FOUND)
        return answer_absent(operation, ret_violation);
    if (status == DFS_DATA_LOST)
        return violated(ret_violation, "acked_data", operation, "no intact replica remains (version %" PRIu64 ")",
                        operation->floor_version);
    if (status != DFS_OK)
        return true;
    if (operation->kind == SIM_OP_STAT) {
        if (!answer_version(operation, ret_violation))
            return false;
        path_certain(ledger, operation, operation->path, true);
        return true;
    }
    return answer_get(ledger, operation, ret_violation);
}

bool sim_ledger_answer(struct sim_ledger *ledger, struct sim_operation *operation, dfs_time_ns now,
                       enum dfs_status status, uint64_t version, const struct dfs_id *file,
                       struct sim_ledger_violation *ret_violation)
{
    const bool kept = answer(ledger, operation, now, status, version, file, ret_violation);

    if (!operation->audit && sim_operation_outcome(operation) == SIM_OUTCOME_REFUSED)
        ledger->answers[operation->kind].refused++;
    buffers_drop(operation);
    return kept;
}
