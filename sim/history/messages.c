/* Translates requests and replies for the model. */
#include "core/meta/server/conn.h"
#include "sim/history/internal.h"

#include <string.h>

/* Defines `m` as the message, and returns its translation. `applies`: whether the model knows this form of it. */
#define TRANSLATE(NAME, name, applies, ...) \
    case DFS_MSG_##NAME: { \
        const struct dfs_m_##name *m = message->body; \
\
        *ret = (typeof(*ret)){__VA_ARGS__}; \
        return applies; \
    }

#define BY_PATH(VERB) .verb = SIM_TREE_##VERB, .operation = m->operation, .path = m->path
#define CHANGE(VERB) BY_PATH(VERB), .at = m->at, .session = m->session
#define QUESTION(VERB) .verb = SIM_TREE_##VERB, .path = m->path, .at = m->at, .session = m->session
#define TO .to_at = m->to_at, .to_path = m->to_path
#define EXACT .has_exact = m->exact_count > 0, .exact = m->exact_count > 0 ? *m->exact : (struct dfs_w_exact){0}
#define NAMED .named = m->object_version, .is_aware = m->knows_versions
#define CLAIM NAMED, .bypasses = m->bypasses && may_bypass(message)
#define WITH_LOCKS(...) \
    .versions = with_locks((struct sim_tree_versions){__VA_ARGS__}, m->properties, m->properties_count)
#define KIND .kind = (enum dfs_kind)m->kind

static bool upload_of(const struct meta_observed *message, struct sim_tree_request *ret)
{
    const struct dfs_m_put_open *m = message->body;

    *ret = (struct sim_tree_request){.verb = SIM_TREE_OPEN, .at = m->at, .is_composed = m->composed || m->is_patch};
    if (m->at != 0)
        return m->spare != DFS_SPARE_ASK; /* that names no file yet */
    ret->path = m->path;
    ret->required = m->required;
    ret->consumed = m->consumed;
    ret->in_folder = m->in_folder;
    ret->if_absent = m->precondition == DFS_IF_ABSENT;
    ret->number = m->precondition == DFS_IF_VERSION ? m->if_version : 0;
    ret->separates_links = m->separates_links;
    ret->fills_reservation = m->fills_reservation;
    ret->is_object = m->is_object;
    ret->replaces = m->replaces;
    ret->revives = m->revives_count > 0;
    ret->discards = m->discards;
    ret->versions.is_aware = m->knows_versions && m->is_object;
    return true;
}

static struct sim_tree_versions with_locks(struct sim_tree_versions versions, const struct dfs_w_property *properties,
                                           uint32_t count)
{
    for (const struct dfs_w_property *at = properties; count > 0 && at < properties + count; at++) {
        if (dfs_text_equal(at->name, dfs_text_of(DFS_PROPERTY_RETENTION))) {
            versions.sets_retention = true;
            versions.retention = dfs_retention_parse(at->value);
        } else if (dfs_text_equal(at->name, dfs_text_of(DFS_PROPERTY_HOLD))) {
            versions.sets_hold = true;
            versions.has_hold = at->value.count > 0;
        }
    }
    return versions;
}

static bool may_bypass(const struct meta_observed *message)
{
    const char *scope = message->peer->claims.scope;

    return strstr(scope, DFS_SCOPE_GOVERNANCE) != NULL || dfs_scope_allows(scope, 'a', "", 0);
}

/* The others change no name. */
static bool is_public(const struct dfs_w_edit *edit)
{
    return edit->kind != DFS_EDIT_SPILL && edit->kind != DFS_EDIT_REBASE && edit->kind != DFS_EDIT_COMPACT;
}

bool sim_history_request_of(const struct meta_observed *message, struct sim_tree_request *ret)
{
    switch (message->number) {
        TRANSLATE(PUT_COMMIT, put_commit, m->last && is_public(&m->edit), .verb = SIM_TREE_COMMIT, .operation = m->file,
                  EXACT, .sets = m->sets, .attributes = m->attributes, .size_bytes = m->size_bytes, WITH_LOCKS(0),
                  .is_composed = m->edit.kind > DFS_EDIT_REPLACE,
                  .expected =
                      m->edit.kind == DFS_EDIT_CHANGE || m->edit.merges ? m->edit.expected : (struct dfs_id){{0}})
        TRANSLATE(CREATE, create, true, CHANGE(CREATE), .in_folder = true, .if_absent = m->exclusive,
                  .publishes = m->publishes, .is_unnamed = m->is_unnamed, .attributes = m->attributes)
        TRANSLATE(MAKE, make, true, CHANGE(MAKE), KIND, EXACT, .replaces = m->replaces, .to_path = m->target,
                  .in_folder = m->in_folder, .is_object = m->is_object, .required = m->required,
                  .attributes = m->attributes)
        TRANSLATE(MAKE_SPECIAL, make_special, true, CHANGE(MAKE), KIND, EXACT, .replaces = m->replaces,
                  .in_folder = m->in_folder, .attributes = m->attributes)
        TRANSLATE(SET_ATTRIBUTES, set_attributes, true, CHANGE(SET), KIND, EXACT, .number = m->entry, .sets = m->sets,
                  .attributes = m->attributes)
        TRANSLATE(SET_XATTR, set_xattr, true, CHANGE(SET_XATTR), KIND, .to_path = m->xattr,
                  .action = (enum dfs_xattr_action)m->action)
        TRANSLATE(RENAME, rename, true, CHANGE(RENAME), TO, KIND, .in_folder = m->in_folder, .if_absent = m->if_absent)
        TRANSLATE(LINK, link, true, CHANGE(LINK), TO, .replaces = m->replaces, .in_folder = m->in_folder,
                  .is_unnamed = m->is_unnamed)
        TRANSLATE(EXCHANGE, exchange, true, CHANGE(EXCHANGE), TO)
        TRANSLATE(UNLINK, unlink, true, CHANGE(UNLINK), KIND, .in_folder = m->in_folder, .is_object = m->is_object,
                  .bucket_bytes = m->bucket_bytes, .number = m->if_version, .discards = m->discards,
                  .if_property = m->if_property_count > 0, .versions = {CLAIM, .is_expiry = m->is_expiry})
        TRANSLATE(SET_PROPERTIES, set_properties, ret->versions.sets_retention || ret->versions.sets_hold,
                  BY_PATH(LOCK), WITH_LOCKS(CLAIM))
        TRANSLATE(VERSIONING, versioning, true, BY_PATH(VERSIONING), .versions.wanted = m->wanted)
        TRANSLATE(MOVE, move, true, BY_PATH(MOVE), .kind = DFS_KIND_FILE, .to_path = m->to_path,
                  .if_absent = m->precondition == DFS_IF_ABSENT)
        TRANSLATE(REMOVE, remove, true, BY_PATH(REMOVE), .kind = DFS_KIND_FILE, .number = m->if_version)
        TRANSLATE(RESTORE, restore, true, BY_PATH(RESTORE), .number = m->version)
        TRANSLATE(PURGE, purge, true, BY_PATH(PURGE), .number = m->version)
        TRANSLATE(SET_SNAPSHOT, set_snapshot, !m->deletes, BY_PATH(SNAPSHOT), .to_path = m->name, .keep_ms = m->keep_ms,
                  .is_unnamed = m->use == DFS_SNAPSHOT_TEMPORARY)
        TRANSLATE(HOLD_SNAPSHOT, hold_snapshot, true, .verb = SIM_TREE_HOLD, .operation = m->operation,
                  .number = m->within.tick, .expected = m->holder,
                  .to_path = dfs_text_of(message->peer->claims.subject), .keep_ms = m->keep_ms)
        TRANSLATE(KEEP_SNAPSHOT, keep_snapshot, true, BY_PATH(EXTEND), .keep_ms = m->keep_ms, .discards = m->ends_holds)
        TRANSLATE(RESTORE_FOLDER, restore_folder, true, BY_PATH(REVIVE))
        TRANSLATE(SET_SCHEDULE, set_schedule, m->every_ms != 0, BY_PATH(SNAPSHOT), .to_path = m->name,
                  .keep_ms = m->keep_ms)
        TRANSLATE(LOOK, look, m->within_count == 0, QUESTION(LOOK), KIND, .is_object = m->is_object,
                  .versions = {NAMED})
        TRANSLATE(XATTRS, xattrs, m->within_count == 0, QUESTION(XATTRS), KIND)
        TRANSLATE(READ_FOLDER, read_folder, m->within_count == 0, QUESTION(READ_FOLDER), .to_path = m->after)
        TRANSLATE(LIST, list, true, .verb = SIM_TREE_LIST, .path = m->prefix, .to_path = m->after,
                  .recursive = m->recursive)
        TRANSLATE(LIST_OBJECTS, list_objects, true, .verb = SIM_TREE_LIST_OBJECTS, .path = m->prefix,
                  .to_path = m->after, .recursive = m->recursive, .skips_below = m->skips_below,
                  .wants_created = m->wants_created,
                  .versions = {.named = m->after_version, .is_aware = m->wants_versions})
        TRANSLATE(GET_OPEN, get_open, m->version == 0 && dfs_id_is_zero(&m->file), .verb = SIM_TREE_FIND,
                  .kind = DFS_KIND_FILE, .path = m->path)
        TRANSLATE(STAT, stat, m->version == 0, .verb = SIM_TREE_FIND, .kind = DFS_KIND_FILE, .path = m->path)
    default:
        return message->number == DFS_MSG_PUT_OPEN && upload_of(message, ret);
    }
}

#define STATUS_OF .status = (enum dfs_status)m->status
#define VERSION_OF .version = m->version, .file = m->file
#define OBJECT_OF .object_version = m->object_version
#define DETAILS_OF .details = m->details_count > 0 ? m->details : NULL
#define PAGE_OF(list) .list = m->list, .count = m->list##_count, .more = m->more

bool sim_history_answer_of(const struct meta_observed *message, struct sim_tree_answer *ret)
{
    switch (message->number) {
        TRANSLATE(STATUS, status, true, STATUS_OF)
        TRANSLATE(PUT_PLAN, put_plan, true, .file = m->file)
        TRANSLATE(PUT_DONE, put_done, true, STATUS_OF, VERSION_OF, .item = &m->item, .state = &m->state, OBJECT_OF)
        TRANSLATE(CHANGED, changed, true, STATUS_OF, .version = m->version)
        TRANSLATE(MADE, made, true, STATUS_OF, .item = &m->item, .state = &m->state, OBJECT_OF)
        TRANSLATE(LOOKED, looked, true, DETAILS_OF, .item = &m->item, .state = &m->state, .is_explicit = m->is_explicit,
                  OBJECT_OF)
        TRANSLATE(XATTRS_DONE, xattrs_done, true, .xattrs = m->xattrs)
        /* The first protocol names the file that the blocks were uploaded for. */
        TRANSLATE(GET_PLAN, get_plan, true, .version = m->version,
                  .file = m->is_extended ? m->file : (struct dfs_id){{0}}, .size_bytes = &m->size_bytes,
                  .item = &m->item)
        TRANSLATE(STAT_DONE, stat_done, true, VERSION_OF, .size_bytes = &m->size_bytes)
        TRANSLATE(LIST_PAGE, list_page, true, PAGE_OF(entries))
        TRANSLATE(FOLDER_PAGE, folder_page, true, PAGE_OF(items), DETAILS_OF)
        TRANSLATE(OBJECTS_PAGE, objects_page, true, PAGE_OF(objects), .next = m->next, .versions = m->versions,
                  .object_version = m->next_version)
    default:
        return false;
    }
}

const char *sim_history_verb_name(enum sim_tree_verb verb)
{
    static const char *const names[] = {
        [SIM_TREE_MAKE] = "create",
        [SIM_TREE_SET] = "set attributes of",
        [SIM_TREE_RENAME] = "rename",
        [SIM_TREE_UNLINK] = "unlink",
        [SIM_TREE_LINK] = "link",
        [SIM_TREE_EXCHANGE] = "exchange",
        [SIM_TREE_SET_XATTR] = "set xattr of",
        [SIM_TREE_MOVE] = "move",
        [SIM_TREE_REMOVE] = "remove",
        [SIM_TREE_RESTORE] = "restore",
        [SIM_TREE_PURGE] = "purge",
        [SIM_TREE_COMMIT] = "store",
        [SIM_TREE_CREATE] = "reserve",
        [SIM_TREE_EDIT] = "edit",
        [SIM_TREE_SNAPSHOT] = "take a snapshot of",
        [SIM_TREE_VERSIONING] = "set the versioning of",
        [SIM_TREE_LOCK] = "lock",
        [SIM_TREE_OPEN] = "begin storing",
        [SIM_TREE_LOOK] = "look up",
        [SIM_TREE_XATTRS] = "get xattrs of",
        [SIM_TREE_FIND] = "find",
        [SIM_TREE_READ_FOLDER] = "read directory",
        [SIM_TREE_LIST] = "list",
        [SIM_TREE_LIST_OBJECTS] = "list objects",
    };

    return names[verb] != NULL ? names[verb] : "change";
}
