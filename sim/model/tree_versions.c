/* Versioned buckets: the stack of versions of each key, the files that must hold them, and their locks. */
#include "core/base/time.h"
#include "sim/model/tree_internal.h"

#include <stdio.h>
#include <string.h>

#define DAY_S 86400

/* Paths ------------------------------------------------------------------------------------------------------------ */

const struct sim_tree_node *sim_tree_bucket(const struct sim_tree *tree, struct dfs_text path)
{
    const struct sim_tree_node *node = tree->has_buckets ? sim_tree_follow(tree, &path) : NULL;

    while (node != NULL && node->inode->versioning.state == DFS_VERSIONING_OFF)
        node = node->parent;
    return node;
}

bool sim_tree_is_history(const struct sim_tree *tree, struct dfs_text path)
{
    const struct sim_tree_node *bucket = sim_tree_bucket(tree, path);
    char text[SIM_TREE_PATH_BYTES];

    if (bucket == NULL)
        return false;
    const uint32_t above = sim_tree_path(bucket, text).count;
    const struct dfs_text key = {path.at + above, path.count - above};

    return dfs_text_equal(key, dfs_text_of(DFS_HISTORY_NAME)) ||
           sim_tree_begins_with(key, dfs_text_of(DFS_HISTORY_NAME "/"));
}

static struct dfs_text history_path(const struct sim_tree *tree, const struct sim_tree_version *version,
                                    char text[SIM_TREE_PATH_BYTES])
{
    const uint32_t above = sim_tree_path(sim_tree_bucket(tree, version->key), text).count;
    char *end = stpcpy(text + above, DFS_HISTORY_NAME "/");

    for (uint32_t i = above; i < version->key.count; i++)
        end = version->key.at[i] == ' ' ? stpcpy(end, " !") : (char *)memcpy(end, version->key.at + i, 1) + 1;
    (void)snprintf(end, (size_t)(text + SIM_TREE_PATH_BYTES - end), "  %016llx%s%s",
                   (unsigned long long)~version->order, version->is_null ? ".null" : "",
                   version->is_marker ? ".deleted" : "");
    return dfs_text_of(text);
}

/* Stacks ----------------------------------------------------------------------------------------------------------- */

static struct sim_tree_version *first_from(struct sim_tree_version *version, struct dfs_text key)
{
    while (version != NULL && !dfs_text_equal(version->key, key))
        version = version->next;
    return version;
}

static struct sim_tree_version *older_than(const struct sim_tree_version *version)
{
    return first_from(version->next, version->key);
}

static bool is_at_key(const struct sim_tree *tree, const struct sim_tree_version *version)
{
    return !version->is_marker && first_from(tree->versions, version->key) == version;
}

static uint64_t order_of(const struct sim_tree *tree, const struct sim_tree_version *version)
{
    if (!version->is_null || !is_at_key(tree, version))
        return version->order;
    return older_than(version) != NULL ? older_than(version)->order + 1 : 1;
}

struct sim_tree_version *sim_tree_version(const struct sim_tree *tree, struct dfs_text key, uint64_t code)
{
    struct sim_tree_version *version = first_from(tree->versions, key);

    for (; version != NULL && code != 0; version = older_than(version)) {
        if (version->is_null ? !dfs_object_has_id(code)
                             : dfs_object_has_id(code) && dfs_object_order(code) == version->order)
            break;
    }
    return version;
}

struct sim_tree_inode *sim_tree_behind_markers(const struct sim_tree *tree, struct dfs_text key)
{
    const struct sim_tree_version *version = first_from(tree->versions, key);

    while (version != NULL && version->is_marker)
        version = older_than(version);
    return version != NULL ? version->inode : NULL;
}

const struct sim_tree_version *sim_tree_version_of(const struct sim_tree *tree, const struct sim_tree_inode *inode)
{
    const struct sim_tree_version *version = tree->versions;

    while (version != NULL && version->inode != inode)
        version = version->next;
    return version;
}

bool sim_tree_is_version(const struct sim_tree *tree, const struct sim_tree_inode *inode)
{
    return sim_tree_version_of(tree, inode) != NULL;
}

uint64_t sim_tree_version_code(const struct sim_tree *tree, const struct sim_tree_version *version)
{
    return dfs_object_code(order_of(tree, version),
                           (version->is_null ? DFS_OBJECT_NULL : 0) | (version->is_marker ? DFS_OBJECT_MARKER : 0) |
                               (first_from(tree->versions, version->key) == version ? DFS_OBJECT_LATEST : 0) |
                               (older_than(version) == NULL ? DFS_OBJECT_OLDEST : 0));
}

struct sim_tree_node *sim_tree_version_node(const struct sim_tree *tree, const struct sim_tree_version *version)
{
    char text[SIM_TREE_PATH_BYTES];

    if (sim_tree_bucket(tree, version->key) == NULL)
        return NULL;
    return sim_tree_find(tree, is_at_key(tree, version) ? version->key : history_path(tree, version, text),
                         DFS_KIND_FILE);
}

bool sim_tree_has_versions(const struct sim_tree_step *step)
{
    return step->request.versions.is_aware && step->request.kind != DFS_KIND_FOLDER &&
           sim_tree_bucket(step->tree, step->request.path) != NULL;
}

static struct sim_tree_version *push(struct sim_tree *tree, struct dfs_text key, struct sim_tree_version version)
{
    version.key = (struct dfs_text){sim_tree_names_keep(&tree->names, key.at, key.count), key.count};
    version.next = tree->versions;
    tree->versions = memcpy(sim_tree_alloc(tree, sizeof version), &version, sizeof version);
    return tree->versions;
}

/* Changes ---------------------------------------------------------------------------------------------------------- */

static void discard(struct sim_tree_step *step, struct sim_tree_version *version)
{
    struct sim_tree_node *node = sim_tree_version_node(step->tree, version);
    struct sim_tree_version **link = &step->tree->versions;

    while (*link != version)
        link = &(*link)->next;
    *link = version->next;
    sim_tree_unlink(step, node);
    sim_tree_prune(step, node->parent);
}

static void move(struct sim_tree_step *step, struct sim_tree_node *node, struct dfs_text path)
{
    struct sim_tree_node *from = node->parent;
    const bool is_object = step->request.is_object;

    sim_tree_detach(step, node);
    sim_tree_renumber(step, node->inode, path);
    step->request.is_object = !sim_tree_is_history(step->tree, path); /* those directories inherit no mode */
    sim_tree_attach(step, node, path);
    step->request.is_object = is_object;
    sim_tree_prune(step, from);
}

void sim_tree_keep_version(struct sim_tree_step *step)
{
    struct sim_tree *tree = step->tree;
    const struct dfs_text key = step->request.path;
    struct sim_tree_version *null = sim_tree_version(tree, key, dfs_object_code(0, DFS_OBJECT_NULL));
    struct sim_tree_version *latest = sim_tree_version(tree, key, 0);
    const bool replaces_null = sim_tree_bucket(tree, key)->inode->versioning.state == DFS_VERSIONING_SUSPENDED;
    const bool keeps = latest != NULL && !latest->is_marker && !(replaces_null && latest == null);
    char text[SIM_TREE_PATH_BYTES];

    if (keeps)
        latest->order = order_of(tree, latest);
    if (replaces_null && null != NULL)
        discard(step, null);
    if (keeps) {
        struct sim_tree_node *node = sim_tree_find(tree, key, DFS_KIND_FILE);

        node->parent->made |= step->request.verb == SIM_TREE_COMMIT; /* it must keep its inode number */
        latest->is_adopted = false;
        move(step, node, history_path(tree, latest, text));
    }
    step->about = sim_tree_find(tree, key, DFS_KIND_FILE);
}

void sim_tree_push_version(struct sim_tree_step *step, bool is_marker)
{
    const struct sim_tree_request *request = &step->request;
    const struct dfs_w_versioning *bucket = &sim_tree_bucket(step->tree, request->path)->inode->versioning;
    const struct sim_tree_version *older = sim_tree_version(step->tree, request->path, 0);
    const uint64_t code = request->versions.added;
    struct sim_tree_version *version = push(step->tree, request->path,
                                            (struct sim_tree_version){.order = dfs_object_order(code),
                                                                      .retention = request->versions.retention,
                                                                      .has_hold = request->versions.has_hold,
                                                                      .is_null = !dfs_object_has_id(code),
                                                                      .is_marker = is_marker});
    char text[SIM_TREE_PATH_BYTES];

    if (code == 0 || version->is_null != (bucket->state == DFS_VERSIONING_SUSPENDED) ||
        (older != NULL && order_of(step->tree, version) <= older->order))
        step->wrong_choice = "the new version has a wrong ID";
    if (is_marker) {
        const struct dfs_text path = history_path(step->tree, version, text);

        step->request.is_object = false;
        step->about = sim_tree_add(step, path, sim_tree_choose(step, path, false));
    } else if (version->retention.mode == DFS_RETENTION_NONE) {
        version->retention = (struct dfs_retention){(enum dfs_retention_mode)bucket->mode,
                                                    request->wall_ns / DFS_SECONDS +
                                                        (uint64_t)DAY_S * (bucket->days + 365u * bucket->years)};
    }
    version->inode = step->about->inode;
    version->file = version->inode->is.file;
}

/* Locks ------------------------------------------------------------------------------------------------------------ */

static bool is_retained(const struct sim_tree_step *step, const struct sim_tree_version *version)
{
    const struct dfs_retention retention = version->retention;

    return retention.mode != DFS_RETENTION_NONE && retention.until_s > step->request.wall_ns / DFS_SECONDS &&
           !(retention.mode == DFS_RETENTION_GOVERNANCE && step->request.versions.bypasses);
}

enum dfs_status sim_tree_lock_status(struct sim_tree_step *step)
{
    const struct sim_tree_versions *wanted = &step->request.versions;
    const struct sim_tree_version *version = sim_tree_version(step->tree, step->request.path, wanted->named);

    if (!sim_tree_has_versions(step))
        return step->told;
    if (version == NULL || version->is_marker)
        return DFS_NOT_FOUND;
    const bool extends =
        wanted->retention.mode == version->retention.mode && wanted->retention.until_s >= version->retention.until_s;

    return wanted->sets_retention && !extends && is_retained(step, version) ? DFS_READ_ONLY : DFS_OK;
}

void sim_tree_lock(struct sim_tree_step *step)
{
    const struct sim_tree_versions *wanted = &step->request.versions;
    struct sim_tree_version *version = sim_tree_version(step->tree, step->request.path, wanted->named);

    if (version != NULL && wanted->sets_retention)
        version->retention = wanted->retention;
    if (version != NULL && wanted->sets_hold)
        version->has_hold = wanted->has_hold;
}

/* Deletions -------------------------------------------------------------------------------------------------------- */

enum dfs_status sim_tree_delete_status(struct sim_tree_step *step)
{
    const struct sim_tree_request *request = &step->request;
    const bool adds_marker = request->versions.named == 0;
    const struct sim_tree_version *version = sim_tree_version(step->tree, request->path, request->versions.named);

    if (version == NULL || (adds_marker && version->is_marker))
        return adds_marker && request->number == 0 && !request->if_property ? DFS_OK : DFS_NOT_FOUND;
    if ((request->number != 0 && request->number != version->inode->is.version) ||
        (request->if_property && step->told == DFS_PRECONDITION_FAILED))
        return DFS_PRECONDITION_FAILED;
    if (adds_marker)
        return DFS_OK;
    const bool is_lone_marker = version->is_marker && older_than(version) == NULL;

    /* A lifecycle rule must never change what the key shows by deleting a version. */
    if (request->versions.is_expiry && version == sim_tree_version(step->tree, request->path, 0) && !is_lone_marker)
        return DFS_PRECONDITION_FAILED;
    return version->has_hold || is_retained(step, version) ? DFS_READ_ONLY : DFS_OK;
}

void sim_tree_delete(struct sim_tree_step *step)
{
    struct sim_tree *tree = step->tree;
    const struct dfs_text key = step->request.path;
    struct sim_tree_version *version = sim_tree_version(tree, key, step->request.versions.named);

    if (step->request.versions.named == 0) {
        sim_tree_keep_version(step);
        sim_tree_push_version(step, true);
        step->about = NULL;
        return;
    }
    const struct sim_tree_version *next = version == sim_tree_version(tree, key, 0) ? older_than(version) : NULL;
    struct sim_tree_node *revived = next != NULL && !next->is_marker ? sim_tree_version_node(tree, next) : NULL;

    discard(step, version);
    if (revived == NULL)
        return;
    if (sim_tree_find(tree, key, DFS_KIND_FILE) != NULL) /* a symbolic link */
        sim_tree_unlink(step, sim_tree_find(tree, key, DFS_KIND_FILE));
    move(step, revived, key);
}

/* Buckets ---------------------------------------------------------------------------------------------------------- */

static struct dfs_w_versioning result_of(const struct sim_tree_step *step, const struct sim_tree_node *bucket)
{
    const struct dfs_w_versioning *wanted = &step->request.versions.wanted;
    struct dfs_w_versioning result = wanted->has_lock != 0 ? *wanted : bucket->inode->versioning;

    result.state = wanted->state != DFS_VERSIONING_OFF ? wanted->state : bucket->inode->versioning.state;
    return result;
}

enum dfs_status sim_tree_versioning_status(struct sim_tree_step *step)
{
    const struct sim_tree_node *bucket = sim_tree_find(step->tree, step->request.path, DFS_KIND_FOLDER);

    if (bucket == NULL)
        return DFS_NOT_FOUND;
    const struct dfs_w_versioning result = result_of(step, bucket);

    return result.state == DFS_VERSIONING_ENABLED || (result.state == DFS_VERSIONING_SUSPENDED && result.has_lock == 0)
               ? DFS_OK
               : DFS_PRECONDITION_FAILED;
}

void sim_tree_versioning(struct sim_tree_step *step)
{
    struct sim_tree_node *bucket = sim_tree_find(step->tree, step->request.path, DFS_KIND_FOLDER);
    const bool is_new = bucket->inode->versioning.state == DFS_VERSIONING_OFF;
    char text[SIM_TREE_PATH_BYTES];

    bucket->inode->versioning = result_of(step, bucket);
    bucket->made = bucket->is_key = true;
    step->tree->has_buckets = true;
    for (const struct sim_tree_node *node = bucket; is_new && (node = sim_tree_next(bucket, node)) != NULL;) {
        if (sim_tree_is_regular(node))
            (void)push(step->tree, sim_tree_path(node, text),
                       (struct sim_tree_version){
                           .inode = node->inode, .file = node->inode->is.file, .is_null = true, .is_adopted = true});
    }
}

const char *sim_tree_buckets_misfit(const struct sim_tree_step *step)
{
    const struct sim_tree *tree = step->tree;
    const enum sim_tree_verb verb = step->request.verb;
    size_t files = 0;

    if ((verb == SIM_TREE_SET || verb == SIM_TREE_SET_XATTR) && sim_tree_is_version(tree, step->about->inode))
        return "it has changed the attributes of an object's version";
    for (const struct sim_tree_node *node = tree->has_buckets ? tree->root : NULL; node != NULL;
         node = sim_tree_next(tree->root, node)) {
        for (const struct sim_tree_node *at = sim_tree_is_regular(node) ? node : NULL; at != NULL; at = at->parent)
            files += at->inode->versioning.state != DFS_VERSIONING_OFF;
    }
    for (const struct sim_tree_version *version = tree->versions; version != NULL; version = version->next, files--) {
        const struct sim_tree_node *node = sim_tree_version_node(tree, version);

        if (node == NULL || node->inode != version->inode || !dfs_id_equal(&node->inode->is.file, &version->file))
            return "it has changed or removed a version of an object";
    }
    return files != 0 ? "it has put a file into a versioned bucket, which is no version" : NULL;
}
