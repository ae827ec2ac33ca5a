/* The attributes and origins that copies of trees set, and the details that show them. */
#include "core/wire/xattrs.h"
#include "sim/model/tree_internal.h"

#include <string.h>

#define ACCESS_ACL "73797374656d2e706f7369785f61636c5f616363657373=" /* its name in hexadecimal */
#define MINIMAL_ACL_DIGITS 56

static bool begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static bool has_name_of(const char *all, const char *one)
{
    return *sim_tree_xattr(all, one, strcspn(one, "=") + 1) != '\0';
}

/* Of attributes with the same name, the last counts. An ACL that the mode can express is not stored. */
static const char *merge(struct sim_tree *tree, const char *kept, const char *given)
{
    struct dfs_conf_text both = {0};
    struct dfs_conf_text merged = {0};

    dfs_conf_text_add(&both, "%s%s", kept, given);
    for (const char *at = both.bytes, *end; (end = strchr(at, ';')) != NULL; at = end + 1) {
        const bool is_minimal =
            begins_with(at, ACCESS_ACL) && (size_t)(end - at) == strlen(ACCESS_ACL) + MINIMAL_ACL_DIGITS;

        tree->has_acls |= !begins_with(at, SIM_TREE_USER_PREFIX);
        if (!is_minimal && !has_name_of(end + 1, at))
            dfs_conf_text_add(&merged, "%.*s", (int)(end + 1 - at), at);
    }
    const char *result =
        merged.bytes == NULL ? "" : sim_tree_names_keep(&tree->names, merged.bytes, strlen(merged.bytes));

    dfs_conf_text_close(&both);
    dfs_conf_text_close(&merged);
    return result;
}

void sim_tree_set_exact(const struct sim_tree_step *step, struct sim_tree_inode *inode)
{
    const struct sim_tree_request *request = &step->request;
    const struct dfs_w_exact *exact = &request->exact;
    const bool is_new_content = request->verb == SIM_TREE_COMMIT || request->verb == SIM_TREE_EDIT;

    if (is_new_content || (inode->is.kind == DFS_KIND_FILE &&
                           !(dfs_id_is_zero(&exact->origin.key) && dfs_id_is_zero(&exact->origin.file)))) {
        inode->origin = exact->origin;
        inode->origin_of = inode->is.file;
    }
    if (!request->has_exact)
        return;
    const char *kept = (exact->classes & DFS_XATTRS_USER) != 0 ? "" : inode->xattrs;
    const char *all = merge(step->tree, kept != NULL ? kept : "",
                            sim_tree_names_keep(&step->tree->names, exact->xattrs.at, exact->xattrs.count));

    inode->xattrs = kept != NULL ? all : NULL;
    if (request->verb == SIM_TREE_MAKE)
        sim_tree_set(inode, DFS_SETS_MODIFIED, &request->attributes);
    if (exact->classes == DFS_XATTRS_ALL && (request->verb == SIM_TREE_MAKE || (request->sets & DFS_SETS_MODE) != 0))
        inode->exact_xattrs = all;
}

/* The mode is filled into an access ACL when it is read, so only its length is compared. */
static bool has_exactly(const char *told, const char *expected)
{
    for (const char *at = expected, *end; (end = strchr(at, ';')) != NULL; at = end + 1) {
        if (*sim_tree_xattr(told, at, begins_with(at, ACCESS_ACL) ? strlen(ACCESS_ACL) : (size_t)(end + 1 - at)) ==
            '\0')
            return false;
    }
    return strlen(told) == strlen(expected);
}

const char *sim_tree_details_misfit(struct sim_tree *tree, const struct sim_tree_inode *inode,
                                    const struct dfs_w_details *details)
{
    const char *xattrs = tree->has_acls ? inode->exact_xattrs : inode->xattrs;

    if (dfs_id_is_zero(&details->key) == (inode->is.kind == DFS_KIND_FILE))
        return "content key";
    if (dfs_id_equal(&inode->origin_of, &inode->is.file) && !(dfs_id_equal(&details->origin.key, &inode->origin.key) &&
                                                              dfs_id_equal(&details->origin.file, &inode->origin.file)))
        return "origin";
    if (xattrs != NULL &&
        !has_exactly(sim_tree_names_keep(&tree->names, details->xattrs.at, details->xattrs.count), xattrs))
        return "extended attributes";
    return NULL;
}
