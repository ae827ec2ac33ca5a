/* Commands of one request and one answer. Each has a row in `kinds`. */
#include "core/client/small.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/env/trace.h"
#include "core/wire/version.h"

#include <string.h>

struct small;

struct small_kind {
    const char *name;
    uint32_t code;
    uint32_t request;
    uint32_t answer;
    /* Makes the request from the argument of the command. Copies its texts. */
    void (*make)(struct small *small, const void *argument);
};

struct small {
    struct client_command base;
    struct dfs_client *client;
    const struct small_kind *kind;
    struct client_request request;
    union dfs_any_message message;
    char *path; /* texts in `message` point to these */
    char *path2;
    char *target;
    struct dfs_w_member *members; /* the same */
    struct dfs_w_property *properties;
    char *notes;       /* their texts */
    const char *fault; /* why the request is not even sent; NULL: it is */
};

/* Metadata makes a change once for each operation id, even if the request is repeated because its answer was lost. */
static void draw_operation(struct small *small, struct dfs_id *ret_id)
{
    struct dfs_client *client = small->client;

    client->env.rng->random(client->env.ctx, DFS_RNG_ID, ret_id->bytes, sizeof ret_id->bytes);
    dfs_id_make_random(ret_id);
}

static struct dfs_text keep(char **kept, const char *text)
{
    *kept = dfs_client_copy_text(text != NULL ? text : "");
    return dfs_text_of(*kept);
}

/* Requests ------------------------------------------------------------------------------------------------------------------ */

static void make_stat(struct small *small, const void *argument)
{
    const struct dfs_client_path *wanted = argument;

    small->message.stat = (struct dfs_m_stat){
        .path = keep(&small->path, wanted->path), .version = wanted->version, .first_block = wanted->first_block};
}

static void make_list(struct small *small, const void *argument)
{
    const struct dfs_client_list *wanted = argument;
    const uint32_t limit = wanted->limit == 0 || wanted->limit > DFS_LIST_PAGE_MAX ? DFS_LIST_PAGE_MAX : wanted->limit;

    small->message.list = (struct dfs_m_list){.prefix = keep(&small->path, wanted->prefix),
                                              .after = keep(&small->path2, wanted->after),
                                              .recursive = wanted->recursive,
                                              .limit = limit};
}

static void make_move(struct small *small, const void *argument)
{
    const struct dfs_client_move *wanted = argument;

    small->message.move = (struct dfs_m_move){.path = keep(&small->path, wanted->path),
                                              .to_path = keep(&small->path2, wanted->to_path),
                                              .precondition = wanted->if_absent ? DFS_IF_ABSENT : DFS_IF_ANY};
    draw_operation(small, &small->message.move.operation);
}

static void make_remove(struct small *small, const void *argument)
{
    const struct dfs_client_path *wanted = argument;

    small->message.remove =
        (struct dfs_m_remove){.path = keep(&small->path, wanted->path), .if_version = wanted->version};
    draw_operation(small, &small->message.remove.operation);
}

static void make_restore(struct small *small, const void *argument)
{
    const struct dfs_client_path *wanted = argument;

    small->message.restore =
        (struct dfs_m_restore){.path = keep(&small->path, wanted->path), .version = wanted->version};
    draw_operation(small, &small->message.restore.operation);
}

static void make_versions(struct small *small, const void *argument)
{
    const struct dfs_client_path *wanted = argument;

    small->message.versions = (struct dfs_m_versions){.path = keep(&small->path, wanted->path)};
}

static void make_nodes(struct small *small, const void *argument)
{
    const struct dfs_client_nodes *wanted = argument;

    small->message.nodes = (struct dfs_m_nodes){.after = wanted->after};
}

static void make_servers(struct small *small, const void *argument)
{
    const struct dfs_client_nodes *wanted = argument;

    small->message.nodes_2 = (struct dfs_m_nodes_2){.after = wanted->after};
}

static void make_without(struct small *small, const void *argument)
{
    const struct dfs_client_without *wanted = argument;

    DFS_ASSERT(wanted->nodes_count <= DFS_CLIENT_WITHOUT_MAX);
    small->members = dfs_alloc_zero_array(wanted->nodes_count, sizeof *small->members);
    for (uint32_t i = 0; i < wanted->nodes_count; i++)
        small->members[i].node = wanted->nodes[i];
    small->message.without =
        (struct dfs_m_without){.nodes = small->members, .nodes_count = wanted->nodes_count, .next = wanted->next};
}

static void make_rebalance(struct small *small, const void *argument)
{
    const struct dfs_client_rebalance *wanted = argument;

    small->message.rebalance = (struct dfs_m_rebalance){.action = (uint8_t)wanted->action};
}

static void make_forget(struct small *small, const void *argument)
{
    const struct dfs_client_forget *wanted = argument;

    small->message.forget =
        (struct dfs_m_forget){.node = wanted->node, .force = wanted->force, .revoke = wanted->revoke};
    draw_operation(small, &small->message.forget.operation);
}

static void make_fsck(struct small *small, const void *argument)
{
    const struct dfs_client_list *wanted = argument;

    small->message.fsck =
        (struct dfs_m_fsck){.prefix = keep(&small->path, wanted->prefix), .after = keep(&small->path2, wanted->after)};
}

static void make_explain(struct small *small, const void *argument)
{
    const struct dfs_client_path *wanted = argument;

    small->message.explain =
        (struct dfs_m_explain){.path = keep(&small->path, wanted->path), .first_block = wanted->first_block};
}

static void make_drain(struct small *small, const void *argument)
{
    const struct dfs_client_drain *wanted = argument;

    small->message.drain = (struct dfs_m_drain){.node = wanted->node, .on = wanted->on};
    draw_operation(small, &small->message.drain.operation);
}

static void make_health(struct small *small, const void *argument)
{
    (void)argument;
    small->message.health = (struct dfs_m_health){.reserved = 0};
}

static void make_backup(struct small *small, const void *argument)
{
    (void)argument;
    draw_operation(small, &small->message.backup.operation);
}

static void make_backup_read(struct small *small, const void *argument)
{
    const struct dfs_client_backup_read *wanted = argument;

    small->message.backup_read = (struct dfs_m_backup_read){
        .operation = wanted->operation, .name = keep(&small->path, wanted->name), .offset = wanted->offset};
}

static void make_backup_end(struct small *small, const void *argument)
{
    const struct dfs_client_backup_end *wanted = argument;

    small->message.backup_end = (struct dfs_m_backup_end){.operation = wanted->operation,
                                                          .done = wanted->done,
                                                          .position = wanted->position,
                                                          .taken_ms = wanted->taken_ms};
}

static void make_lost(struct small *small, const void *argument)
{
    const struct dfs_client_lost *wanted = argument;

    small->message.lost = (struct dfs_m_lost){.after = wanted->mark};
}

static void make_lost_remove(struct small *small, const void *argument)
{
    const struct dfs_client_lost *wanted = argument;

    small->message.lost_remove = (struct dfs_m_lost_remove){.mark = wanted->mark};
    draw_operation(small, &small->message.lost_remove.operation);
}

static void make_trash(struct small *small, const void *argument)
{
    const struct dfs_client_trash *wanted = argument;

    small->message.trash = (struct dfs_m_trash){.prefix = keep(&small->path, wanted->prefix), .after = wanted->after};
}

static void make_purge(struct small *small, const void *argument)
{
    const struct dfs_client_path *wanted = argument;

    small->message.purge = (struct dfs_m_purge){.path = keep(&small->path, wanted->path), .version = wanted->version};
    draw_operation(small, &small->message.purge.operation);
}

static void make_look(struct small *small, const void *argument)
{
    const struct dfs_client_look *wanted = argument;

    small->message.look = (struct dfs_m_look){.path = keep(&small->path, wanted->path), .kind = (uint8_t)wanted->kind};
}

static void make_read_folder(struct small *small, const void *argument)
{
    const struct dfs_client_read_folder *wanted = argument;
    const uint32_t limit = wanted->limit == 0 || wanted->limit > DFS_LIST_PAGE_MAX ? DFS_LIST_PAGE_MAX : wanted->limit;

    small->message.read_folder = (struct dfs_m_read_folder){
        .path = keep(&small->path, wanted->path), .after = keep(&small->path2, wanted->after), .limit = limit};
}

static void make_make(struct small *small, const void *argument)
{
    const struct dfs_client_make *wanted = argument;

    small->message.make = (struct dfs_m_make){.path = keep(&small->path, wanted->path),
                                              .kind = (uint8_t)wanted->kind,
                                              .attributes = wanted->attributes,
                                              .target = keep(&small->target, wanted->target),
                                              .in_folder = wanted->in_folder};
    if (wanted->target != NULL && strlen(wanted->target) > DFS_TARGET_BYTES_MAX)
        small->fault = "a symbolic link leads to a path of at most 1024 bytes";
    draw_operation(small, &small->message.make.operation);
}

static void make_set(struct small *small, const void *argument)
{
    const struct dfs_client_set *wanted = argument;

    small->message.set_attributes = (struct dfs_m_set_attributes){.path = keep(&small->path, wanted->path),
                                                                  .kind = (uint8_t)wanted->kind,
                                                                  .entry = wanted->entry,
                                                                  .sets = wanted->sets,
                                                                  .attributes = wanted->attributes};
    draw_operation(small, &small->message.set_attributes.operation);
}

static void make_rename(struct small *small, const void *argument)
{
    const struct dfs_client_rename *wanted = argument;

    small->message.rename = (struct dfs_m_rename){.path = keep(&small->path, wanted->path),
                                                  .kind = (uint8_t)wanted->kind,
                                                  .to_path = keep(&small->path2, wanted->to_path),
                                                  .if_absent = wanted->if_absent,
                                                  .in_folder = wanted->in_folder};
    draw_operation(small, &small->message.rename.operation);
}

static void make_unlink(struct small *small, const void *argument)
{
    const struct dfs_client_unlink *wanted = argument;

    small->message.unlink = (struct dfs_m_unlink){.path = keep(&small->path, wanted->path),
                                                  .kind = (uint8_t)wanted->kind,
                                                  .in_folder = wanted->in_folder,
                                                  .if_version = wanted->if_version};
    draw_operation(small, &small->message.unlink.operation);
}

static void make_space(struct small *small, const void *argument)
{
    (void)argument;
    small->message.space = (struct dfs_m_space){.reserved = 0};
}

static void make_properties(struct small *small, const void *argument)
{
    const struct dfs_client_path *wanted = argument;

    small->message.properties =
        (struct dfs_m_properties){.path = keep(&small->path, wanted->path), .version = wanted->version};
}

static struct dfs_text keep_note(char **at, const char *text)
{
    const struct dfs_text kept = {.at = *at, .count = (uint32_t)strlen(text)};

    memcpy(*at, text, kept.count);
    *at += kept.count;
    return kept;
}

static void make_set_properties(struct small *small, const void *argument)
{
    const struct dfs_client_note *wanted = argument;
    size_t bytes = 0;

    small->message.set_properties = (struct dfs_m_set_properties){.path = keep(&small->path, wanted->path)};
    for (uint32_t i = 0; i < wanted->count; i++) {
        bytes += strlen(wanted->properties[i].name) + strlen(wanted->properties[i].value);
        if (strlen(wanted->properties[i].name) > DFS_PROPERTY_NAME_BYTES_MAX)
            small->fault = "the name of a property has at most 128 bytes";
    }
    if (wanted->count > DFS_PROPERTIES_MAX || bytes > DFS_PROPERTIES_BYTES_MAX)
        small->fault = "a file has at most 32 properties, of 4096 bytes together";
    if (small->fault != NULL)
        return;
    char *at = dfs_alloc(bytes + 1);

    small->notes = at;
    small->properties = dfs_alloc_zero_array(wanted->count, sizeof *small->properties);
    for (uint32_t i = 0; i < wanted->count; i++) {
        small->properties[i].name = keep_note(&at, wanted->properties[i].name);
        small->properties[i].value = keep_note(&at, wanted->properties[i].value);
    }
    small->message.set_properties.properties = small->properties;
    small->message.set_properties.properties_count = wanted->count;
    draw_operation(small, &small->message.set_properties.operation);
}

static const struct small_kind kinds[] = {
    {"stat", DFS_CLIENT_STAT, DFS_MSG_STAT, DFS_MSG_STAT_DONE, make_stat},
    {"list", DFS_CLIENT_LIST, DFS_MSG_LIST, DFS_MSG_LIST_PAGE, make_list},
    {"move", DFS_CLIENT_MOVE, DFS_MSG_MOVE, DFS_MSG_CHANGED, make_move},
    {"remove", DFS_CLIENT_REMOVE, DFS_MSG_REMOVE, DFS_MSG_CHANGED, make_remove},
    {"restore", DFS_CLIENT_RESTORE, DFS_MSG_RESTORE, DFS_MSG_CHANGED, make_restore},
    {"versions", DFS_CLIENT_VERSIONS, DFS_MSG_VERSIONS, DFS_MSG_VERSIONS_PAGE, make_versions},
    {"nodes", DFS_CLIENT_NODES, DFS_MSG_NODES, DFS_MSG_NODES_PAGE, make_nodes},
    {"fsck", DFS_CLIENT_FSCK, DFS_MSG_FSCK, DFS_MSG_FSCK_PAGE, make_fsck},
    {"explain", DFS_CLIENT_EXPLAIN, DFS_MSG_EXPLAIN, DFS_MSG_EXPLAIN_PAGE, make_explain},
    {"drain", DFS_CLIENT_DRAIN, DFS_MSG_DRAIN, DFS_MSG_STATUS, make_drain},
    {"health", DFS_CLIENT_HEALTH, DFS_MSG_HEALTH_2, DFS_MSG_HEALTH_2_DONE, make_health},
    {"backup", DFS_CLIENT_BACKUP, DFS_MSG_BACKUP, DFS_MSG_BACKUP_FILES, make_backup},
    {"backup of", DFS_CLIENT_BACKUP_READ, DFS_MSG_BACKUP_READ, DFS_MSG_BACKUP_DATA, make_backup_read},
    {"backup", DFS_CLIENT_BACKUP_END, DFS_MSG_BACKUP_END, DFS_MSG_STATUS, make_backup_end},
    {"lost", DFS_CLIENT_LOST, DFS_MSG_LOST, DFS_MSG_LOST_PAGE, make_lost},
    {"lost", DFS_CLIENT_LOST_REMOVE, DFS_MSG_LOST_REMOVE, DFS_MSG_CHANGED, make_lost_remove},
    {"nodes", DFS_CLIENT_SERVERS, DFS_MSG_NODES_2, DFS_MSG_NODES_2_PAGE, make_servers},
    {"without", DFS_CLIENT_WITHOUT, DFS_MSG_WITHOUT, DFS_MSG_WITHOUT_PAGE, make_without},
    {"rebalance", DFS_CLIENT_REBALANCE, DFS_MSG_REBALANCE, DFS_MSG_REBALANCE_DONE, make_rebalance},
    {"forget", DFS_CLIENT_FORGET, DFS_MSG_FORGET, DFS_MSG_CHANGED, make_forget},
    {"trash", DFS_CLIENT_TRASH, DFS_MSG_TRASH, DFS_MSG_TRASH_PAGE, make_trash},
    {"purge", DFS_CLIENT_PURGE, DFS_MSG_PURGE, DFS_MSG_CHANGED, make_purge},
    {"look", DFS_CLIENT_LOOK, DFS_MSG_LOOK, DFS_MSG_LOOKED, make_look},
    {"read folder", DFS_CLIENT_READ_FOLDER, DFS_MSG_READ_FOLDER, DFS_MSG_FOLDER_PAGE, make_read_folder},
    {"make", DFS_CLIENT_MAKE, DFS_MSG_MAKE, DFS_MSG_MADE, make_make},
    {"set attributes of", DFS_CLIENT_SET_ATTRIBUTES, DFS_MSG_SET_ATTRIBUTES, DFS_MSG_MADE, make_set},
    {"rename", DFS_CLIENT_RENAME, DFS_MSG_RENAME, DFS_MSG_MADE, make_rename},
    {"remove", DFS_CLIENT_UNLINK, DFS_MSG_UNLINK, DFS_MSG_MADE, make_unlink},
    {"space", DFS_CLIENT_SPACE, DFS_MSG_SPACE, DFS_MSG_SPACE_DONE, make_space},
    {"properties of", DFS_CLIENT_PROPERTIES, DFS_MSG_PROPERTIES, DFS_MSG_PROPERTIES_DONE, make_properties},
    {"set properties of", DFS_CLIENT_SET_PROPERTIES, DFS_MSG_SET_PROPERTIES, DFS_MSG_MADE, make_set_properties},
};

/* For client_request.least. 1: an older message asks metadata of version 1 the same (version.h). */
static uint16_t least_version(const struct small_kind *kind)
{
    if (kind->request < DFS_MSG_OPEN_FIRST)
        return 0;
    if (kind->request >= DFS_MSG_FILES_FIRST)
        return 3;
    return dfs_message_old(kind->request) != kind->request ? 1 : 2;
}

/* The command --------------------------------------------------------------------------------------------------------------------- */

static struct small *small_of(struct client_command *command)
{
    return dfs_container_of(command, struct small, base);
}

static void small_free(struct small *small)
{
    dfs_client_request_stop(&small->request);
    dfs_free(small->path);
    dfs_free(small->path2);
    dfs_free(small->target);
    dfs_free(small->members);
    dfs_free(small->properties);
    dfs_free(small->notes);
    dfs_free(small);
}

static void end(struct small *small, struct dfs_client_result *result, const char *detail)
{
    char words[CLIENT_WORDS_BYTES];

    result->words = small->path != NULL && small->path[0] != '\0'
                        ? dfs_client_say(words, "%s %.100s: %s", small->kind->name, small->path, detail)
                        : dfs_client_say(words, "%s: %s", small->kind->name, detail);
    dfs_client_command_end(&small->base, result);
    small_free(small);
}

static void small_fail(struct client_command *command, enum dfs_status status, const char *words)
{
    struct dfs_client_result result = {.status = status};

    end(small_of(command), &result, words);
}

static void small_drop(struct client_command *command)
{
    dfs_client_command_forget(command);
    small_free(small_of(command));
}

static void small_note_wait(struct client_command *command)
{
    dfs_client_request_note_wait(&small_of(command)->request);
}

static const struct client_command_kind small_kind = {
    .name = "request", .fail = small_fail, .note_wait = small_note_wait, .drop = small_drop};

static void small_send(struct client_request *request)
{
    const struct small *small = dfs_container_of(request, struct small, request);
    const bool is_old = request->least == 1 && small->client->session.version == 1;

    dfs_client_request_send_as(request, is_old, small->kind->request, &small->message);
}

static void small_answered(struct client_request *request, const struct dfs_incoming *in)
{
    struct small *small = dfs_container_of(request, struct small, request);
    struct dfs_client_result result = {.number = in->number, .message = in->body};
    char detail[CLIENT_WORDS_BYTES] = "done";
    struct client_status answer;

    if (dfs_client_is_status(in, &answer)) {
        result = (struct dfs_client_result){.status = answer.status, .retry_after_ns = answer.retry_after_ns};
        dfs_client_say(detail, "%s", answer.words);
    } else if (in->number != small->kind->answer && in->number != dfs_message_old(small->kind->answer)) {
        result = (struct dfs_client_result){.status = DFS_BAD_REQUEST};
        dfs_client_say(detail, "metadata answered with something else; do the versions match?");
    } else if (in->number == DFS_MSG_LOOKED) {
        result.item = &((const struct dfs_m_looked *)in->body)->item;
    } else if (in->number == DFS_MSG_CHANGED || in->number == DFS_MSG_MADE) {
        const struct dfs_m_changed *changed = in->body;
        const struct dfs_m_made *made = in->body;
        const bool is_made = in->number == DFS_MSG_MADE;
        const struct dfs_text words = is_made ? made->words : changed->words;

        result.status = (enum dfs_status)(is_made ? made->status : changed->status);
        if (result.status == DFS_UNAVAILABLE) { /* metadata did not do it now, but may do it later */
            dfs_client_command_error(&small->base, DFS_UNAVAILABLE, dfs_status_words(DFS_UNAVAILABLE));
            dfs_client_request_start_after(request, dfs_client_back_off(&small->client->env, 2));
            return;
        }
        if (is_made && result.status == DFS_OK)
            result.item = &made->item;
        if (words.count > 0)
            dfs_client_say(detail, "%.*s", (int)words.count, words.at);
        else
            dfs_client_say(detail, "%s", dfs_status_words(result.status));
    }
    end(small, &result, detail);
}

void dfs_client_small_start(struct dfs_client *client, uint64_t id, uint32_t code, const void *argument)
{
    const struct small_kind *kind = NULL;

    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (kinds[i].code == code)
            kind = &kinds[i];
    DFS_ASSERT(kind != NULL);
    struct small *small = dfs_alloc_zero(sizeof *small);

    dfs_client_command_init(&client->commands, &small->base, &small_kind, id);
    small->client = client;
    small->kind = kind;
    dfs_client_request_init(&small->request, &client->session, &small->base, small_send, small_answered);
    small->request.least = least_version(kind);
    kind->make(small, argument);
    const char *fault = small->fault;

    if (fault == NULL && small->path != NULL)
        fault = dfs_client_path_fault(small->path);
    if (fault == NULL && small->path2 != NULL)
        fault = dfs_client_path_fault(small->path2);
    if (fault == NULL && (small->target != NULL || small->notes != NULL))
        fault = dfs_client_message_fault(kind->request, &small->message);
    if (fault != NULL)
        small_fail(&small->base, DFS_BAD_REQUEST, fault);
    else
        dfs_client_request_start(&small->request);
}
