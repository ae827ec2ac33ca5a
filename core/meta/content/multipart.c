#include "core/meta/content/multipart.h"

#include "core/meta/content/expiry.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/versions.h"
#include "core/meta/state/order.h"
#include "core/meta/state/tally.h"
#include "core/meta/tree/inode.h"
#include "core/meta/tree/note.h"
#include "core/meta/tree/read.h"
#include "core/meta/tree/scope.h"

#include <stdio.h>
#include <string.h>

#define TOP ".s3"
#define ACCOUNTS TOP "/user-"
#define UPLOADS "/uploads/"
#define PARTS "/parts/"
#define ID_DIGITS 32
#define PARTS_MAX 10000

/* Paths -------------------------------------------------------------------------------------------------- */

/* .s3/user-ACCOUNT/BUCKET/uploads/ID */
struct layout {
    bool is_valid;
    uint64_t bucket;      /* its entry */
    struct dfs_text base; /* up to BUCKET */
    const char *id;
};

static void advance(struct dfs_text *text, size_t bytes)
{
    *text = (struct dfs_text){text->at + bytes, text->count - (uint32_t)bytes};
}

static bool take(struct dfs_text *text, const char *prefix)
{
    if (text->count < strlen(prefix) || memcmp(text->at, prefix, strlen(prefix)) != 0)
        return false;
    advance(text, strlen(prefix));
    return true;
}

static struct layout layout_of(struct dfs_text path)
{
    struct layout layout = {.is_valid = false};
    struct dfs_text rest = path;
    const char *slash = take(&rest, ACCOUNTS) ? memchr(rest.at, '/', rest.count) : NULL;

    if (slash == NULL)
        return layout;
    advance(&rest, (size_t)(slash + 1 - rest.at));
    for (; rest.count > 0 && rest.at[0] >= '0' && rest.at[0] <= '9'; advance(&rest, 1))
        layout.bucket = 10 * layout.bucket + (uint64_t)(rest.at[0] - '0');
    layout.base = (struct dfs_text){path.at, path.count - rest.count};
    layout.is_valid = take(&rest, UPLOADS) && rest.count == ID_DIGITS;
    layout.id = rest.at;
    return layout;
}

/* NULL: this is not the file of an upload with parts. */
static const struct meta_folder *parts_of(const struct meta_namespace *ns, struct dfs_text file)
{
    const struct layout layout = layout_of(file);
    char path[DFS_PATH_BYTES_MAX + 1];

    if (!layout.is_valid)
        return NULL;
    (void)snprintf(path, sizeof path, "%.*s" PARTS "%.*s", (int)layout.base.count, layout.base.at, ID_DIGITS,
                   layout.id);
    return meta_namespace_folder(ns, path, strlen(path));
}

/* Objects ------------------------------------------------------------------------------------------------ */

struct dfs_text meta_multipart_target(const struct dfs_meta *meta, const struct meta_peer *peer,
                                      const struct meta_upload *part, char buffer[DFS_PATH_BYTES_MAX])
{
    const struct meta_namespace *ns = meta->ns;
    const struct dfs_text none = dfs_text_of("");
    const struct layout layout = layout_of(part->required);
    const struct meta_folder *bucket = layout.is_valid ? meta_folders_find_entry(&ns->folders, layout.bucket) : NULL;

    if (bucket == NULL || bucket->path == 0 || !meta_folder_is_shown(bucket))
        return none;
    const struct dfs_text key = meta_property_value(
        meta, meta_namespace_current(ns, part->required.at, part->required.count), dfs_text_of("s3.key"));
    struct dfs_text path = meta_path_text_in(meta, meta_path_at(&ns->paths, bucket->path), buffer);

    if (path.count + 1 + key.count > DFS_PATH_BYTES_MAX)
        return none;
    buffer[path.count++] = '/';
    memcpy(buffer + path.count, key.at, key.count);
    path.count += key.count;
    return meta_path_is_valid(path.at, path.count) && meta_scope_allows(peer, "w", path) ? path : none;
}

meta_total meta_multipart_bytes(const struct dfs_meta *meta, const struct meta_upload *part)
{
    const struct meta_folder *parts = parts_of(meta->ns, part->required);

    return parts != NULL ? parts->usage.bytes : 0;
}

bool meta_multipart_has_stored(const struct dfs_meta *meta, const struct meta_peer *peer, struct dfs_text id,
                               const struct meta_version *version)
{
    if (id.count != ID_DIGITS || version == NULL)
        return false;
    const struct dfs_text parts = meta_property_value(meta, version, dfs_text_of("s3.parts"));

    return parts.count >= ID_DIGITS && memcmp(parts.at, id.at, ID_DIGITS) == 0 &&
           dfs_text_equal(meta_version_account_name(meta, version), dfs_text_of(peer->claims.subject));
}

/* Removal ------------------------------------------------------------------------------------------------ */

static const struct meta_path *first_in(const struct meta_namespace *ns, const struct meta_folder *folder)
{
    return folder != NULL ? meta_order_at_least(&ns->paths, folder->first, "", 0) : NULL;
}

/* Whether a gateway could have stored it. */
static bool is_plain_file(const struct meta_namespace *ns, const struct meta_path *name)
{
    const struct meta_version *version = name->is_folder ? NULL : meta_path_current(ns, name);

    return meta_version_is_public(version) && meta_version_is_regular(version) &&
           meta_version_aliases(ns, version) == 0;
}

/* The caller has dealt with scope, leases and snapshots. */
static void discard(struct dfs_meta *meta, struct dfs_text path)
{
    const uint64_t number = meta_namespace_current(meta->ns, path.at, path.count)->version;
    const struct meta_request request = {
        .intent = {.appends = META_APPENDS_ALWAYS, .target = {.path = &path, .changes = true}}};

    meta_append_group(meta);
    meta_name_drop(meta, &request, path);
    meta_name_skip_trash(meta, path, number);
}

/* Iterates over the parts that a commit discards. The current one may be removed. */
struct cursor {
    const struct meta_path *next;
    uint32_t looks;
};

static struct cursor spent_parts(const struct meta_namespace *ns, const struct meta_upload *upload)
{
    struct dfs_text path = {upload->path, upload->path_bytes};

    if (meta_folder_at(&ns->folders, META_ROOT)->quota == NULL || !upload->is_object || take(&path, TOP "/"))
        return (struct cursor){.next = NULL};
    return (struct cursor){.next = first_in(ns, parts_of(ns, upload->consumed))};
}

static const struct meta_path *next_part(const struct meta_namespace *ns, struct cursor *cursor)
{
    while (cursor->next != NULL && cursor->looks++ < PARTS_MAX) {
        const struct meta_path *name = cursor->next;

        cursor->next = meta_order_next(&ns->paths, name);
        if (is_plain_file(ns, name))
            return name;
    }
    return NULL;
}

struct meta_usage meta_multipart_credit(const struct dfs_meta *meta, const struct meta_upload *upload)
{
    struct cursor cursor = spent_parts(meta->ns, upload);
    struct meta_usage usage = {.files = 0};

    for (const struct meta_path *name; (name = next_part(meta->ns, &cursor)) != NULL;)
        meta_usage_add(&usage, meta_usage_of_name(meta_path_current(meta->ns, name)), 1);
    return usage;
}

bool meta_multipart_admit(struct dfs_meta *meta, struct meta_request *request, const struct meta_upload *upload,
                          meta_removal_admitter admit_removal)
{
    const struct meta_namespace *ns = meta->ns;
    struct cursor cursor = spent_parts(ns, upload);
    char buffer[DFS_PATH_BYTES_MAX];

    if (cursor.next == NULL)
        return true;
    const struct meta_path *directory =
        meta_path_at(&ns->paths, meta_folder_at(&ns->folders, cursor.next->folder)->path);

    /* These two may lose several names at once and vanish, which the admission of a single name does not foresee. */
    if (!admit_removal(meta, request, layout_of(upload->consumed).base) ||
        !admit_removal(meta, request, meta_path_text_in(meta, directory, buffer)))
        return false;
    for (const struct meta_path *name; (name = next_part(ns, &cursor)) != NULL;) {
        if (!admit_removal(meta, request, meta_path_text_in(meta, name, buffer)))
            return false;
    }
    return true;
}

void meta_multipart_discard_parts(struct dfs_meta *meta, const struct meta_upload *upload)
{
    struct cursor cursor = spent_parts(meta->ns, upload);
    char buffer[DFS_PATH_BYTES_MAX];

    for (const struct meta_path *name; (name = next_part(meta->ns, &cursor)) != NULL;)
        discard(meta, meta_path_text_in(meta, name, buffer));
}
