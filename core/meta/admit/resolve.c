#include "core/meta/admit/resolve.h"

#include "core/meta/tree/change.h"
#include "core/meta/access/hello.h"
#include "core/meta/tree/read.h"
#include "core/meta/sessions/session.h"
#include "core/meta/server/reply.h"
#include "core/meta/state/outcomes.h"

#include <string.h>

/* The fields of a request that has `at`. */
struct fields {
    const struct dfs_id *operation; /* NULL: it is not answered by MADE */
    uint64_t *session;
    uint64_t *at;
    struct dfs_text *path;
    uint64_t *to_at; /* NULL: it has one path */
    struct dfs_text *to_path;
    const char *file_modes; /* that it needs if `at` itself is a file, with an empty path; NULL: it must not be */
};

#define FIELDS(member, ...) \
    (room->member = *(const struct dfs_m_##member *)body, \
     (struct fields){ \
         .session = &room->member.session, .at = &room->member.at, .path = &room->member.path, __VA_ARGS__})

static struct fields fields_of(uint32_t number, const void *body, union meta_resolved *room)
{
    switch (number) {
    case DFS_MSG_LOOK:
        return FIELDS(look, .file_modes = "r");
    case DFS_MSG_READ_FOLDER:
        return FIELDS(read_folder, .operation = NULL);
    case DFS_MSG_PUT_OPEN:
        return FIELDS(put_open, .file_modes = "w");
    case DFS_MSG_MAKE:
        return FIELDS(make, .operation = &room->make.operation);
    case DFS_MSG_SET_ATTRIBUTES:
        return FIELDS(set_attributes, .operation = &room->set_attributes.operation, .file_modes = "w");
    case DFS_MSG_RENAME:
        return FIELDS(rename, .operation = &room->rename.operation, .to_at = &room->rename.to_at,
                      .to_path = &room->rename.to_path);
    case DFS_MSG_UNLINK:
        return FIELDS(unlink, .operation = &room->unlink.operation);
    case DFS_MSG_CREATE:
        return FIELDS(create, .operation = &room->create.operation);
    case DFS_MSG_LINK:
        return FIELDS(link, .operation = &room->link.operation, .to_at = &room->link.to_at,
                      .to_path = &room->link.to_path, .file_modes = "rw");
    case DFS_MSG_EXCHANGE:
        return FIELDS(exchange, .operation = &room->exchange.operation, .to_at = &room->exchange.to_at,
                      .to_path = &room->exchange.to_path);
    case DFS_MSG_XATTRS:
        return FIELDS(xattrs, .file_modes = "r");
    case DFS_MSG_SET_XATTR:
        return FIELDS(set_xattr, .operation = &room->set_xattr.operation, .file_modes = "w");
    case DFS_MSG_MAKE_SPECIAL:
        return FIELDS(make_special, .operation = &room->make_special.operation);
    default:
        return (struct fields){.session = NULL};
    }
}

static enum dfs_status resolve(struct dfs_meta *meta, const struct meta_peer *peer, uint64_t *at, struct dfs_text *path,
                               const char *file_modes)
{
    if (*at == 0)
        return DFS_OK;
    const struct meta_folder *folder = meta_folders_find_entry(&meta->ns->folders, *at);
    const struct meta_version *version = folder != NULL ? NULL : meta_namespace_entry(meta->ns, *at);

    if (version != NULL && (file_modes == NULL || path->count > 0))
        return DFS_NOT_A_FOLDER;
    if (version != NULL) {
        *path = meta_path_text_for(meta, peer, file_modes, version);
        return DFS_OK;
    }
    if (folder == NULL || !meta_folder_is_shown(folder))
        return DFS_NOT_FOUND;
    *at = 0;
    if (folder->path == 0)
        return DFS_OK;
    char *text = dfs_arena_take(&meta->scratch, DFS_PATH_BYTES_MAX, 1);

    DFS_ASSERT(text != NULL);
    size_t bytes = meta_path_write(meta->ns, meta_path_at(&meta->ns->paths, folder->path), text);

    if (path->count > 0 && bytes + 1 + path->count > DFS_PATH_BYTES_MAX)
        return DFS_TOO_LARGE;
    if (path->count > 0) {
        text[bytes++] = '/';
        memcpy(text + bytes, path->at, path->count);
    }
    *path = (struct dfs_text){.at = text, .count = (uint32_t)bytes + path->count};
    return DFS_OK;
}

/* A change that was made before is still answered as then, though without its item. */
static void refuse(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_id *operation,
                   enum dfs_status status)
{
    const struct meta_outcome *outcome = operation == NULL ? NULL : meta_outcomes_find(meta->outcomes, operation);

    if (outcome != NULL) {
        meta_reply(meta, peer, request, DFS_MSG_MADE, &(struct dfs_m_made){.status = outcome->status});
        return;
    }
    if (operation != NULL)
        meta_outcome_refused(meta, operation, status, 0);
    meta_reply_status(meta, peer, request, status,
                      status == DFS_TOO_LARGE ? "a path must not exceed 1024 bytes" : NULL);
}

const void *meta_resolve(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, uint32_t number,
                         const void *body, union meta_resolved *room)
{
    const struct fields fields = fields_of(number, body, room);
    const bool only_reads = number == DFS_MSG_LOOK || number == DFS_MSG_READ_FOLDER || number == DFS_MSG_XATTRS;
    enum dfs_status status = DFS_OK;
    struct meta_session *session;

    if (fields.session == NULL ||
        (*fields.session == 0 && *fields.at == 0 && (fields.to_at == NULL || *fields.to_at == 0)))
        return body;
    if (!meta_claims_hold(meta, peer, request))
        return NULL;
    if (*fields.session != 0)
        status = meta_session_find(meta, peer, *fields.session, &session);
    if (status == DFS_SESSION_ENDED && only_reads) {
        *fields.session = 0;
        status = DFS_OK;
    }
    if (number == DFS_MSG_PUT_OPEN && *fields.at != 0)
        fields.path->count = 0;
    if (status == DFS_OK)
        status = resolve(meta, peer, fields.at, fields.path, fields.file_modes);
    if (status == DFS_OK && fields.to_at != NULL)
        status = resolve(meta, peer, fields.to_at, fields.to_path, NULL);
    if (status == DFS_OK)
        return room;
    refuse(meta, peer, request, fields.operation, status);
    return NULL;
}
