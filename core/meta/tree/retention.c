#include "core/meta/tree/retention.h"

#include "core/base/minmax.h"
#include "core/env/marks.h"
#include "core/meta/persist/append.h"
#include "core/meta/tree/note.h"
#include "core/meta/tree/scope.h"

#include <string.h>

#define DAY_S UINT64_C(86400)

/* What the ID, a retention and a legal hold take together. */
#define OWN_PROPERTIES 3
#define OWN_BYTES 80

#define NO_LOCK "the bucket has no object lock; enable it with PutObjectLockConfiguration"

static uint64_t now_s(const struct dfs_meta *meta)
{
    return meta->wall / DFS_SECONDS;
}

static struct dfs_retention retention_of(const struct dfs_meta *meta, const struct meta_version *version)
{
    return dfs_retention_parse(meta_property_value(meta, version, dfs_text_of(DFS_PROPERTY_RETENTION)));
}

/* A file may have brought along a retention that the bucket has never granted. */
static struct dfs_retention enforced(const struct meta_key *key, struct dfs_retention retention)
{
    if (key->bucket.versioning.has_lock == 0)
        retention.mode = DFS_RETENTION_NONE;
    else if (retention.mode == DFS_RETENTION_COMPLIANCE && retention.until_s > key->bucket.horizon_s)
        retention.mode = DFS_RETENTION_GOVERNANCE;
    return retention;
}

/* Its mode is DFS_RETENTION_NONE if it has ended. */
static struct dfs_retention retention_in_force(const struct dfs_meta *meta, const struct meta_key *key,
                                               const struct meta_version *version, const struct meta_lock_claim *claim)
{
    const uint64_t at_s = claim->now_s != 0 ? dfs_min(claim->now_s, now_s(meta)) : now_s(meta);
    struct dfs_retention retention = enforced(key, retention_of(meta, version));

    if (retention.mode != DFS_RETENTION_NONE && retention.until_s <= at_s)
        DFS_MARK(&meta->env, VERSION_RETENTION_ENDED);
    if (retention.until_s <= at_s)
        retention.mode = DFS_RETENTION_NONE;
    return retention;
}

/* The entry must be there as it is, because a scope such as rw:/ covers its path too. */
static bool may_bypass(const struct meta_lock_claim *claim)
{
    const char *scope = claim->peer->claims.scope;
    const size_t bytes = strlen(scope);
    const size_t mark_bytes = strlen(" " DFS_SCOPE_GOVERNANCE);

    return claim->bypasses &&
           (meta_scope_allows(claim->peer, "a", dfs_text_of("")) ||
            (bytes > mark_bytes && strcmp(scope + bytes - mark_bytes, " " DFS_SCOPE_GOVERNANCE) == 0));
}

static enum dfs_status check_release(const struct dfs_meta *meta, struct dfs_retention retention,
                                     const struct meta_lock_claim *claim, const char **ret_words)
{
    if (retention.mode == DFS_RETENTION_NONE)
        return DFS_OK;
    if (retention.mode == DFS_RETENTION_GOVERNANCE && may_bypass(claim)) {
        DFS_MARK(&meta->env, VERSION_GOVERNANCE_BYPASSED);
        return DFS_OK;
    }
    DFS_MARK(&meta->env, VERSION_RETENTION_ENFORCED);
    *ret_words = retention.mode == DFS_RETENTION_COMPLIANCE
                     ? "the version is under compliance retention, which nobody can end before its date"
                     : "the version is under governance retention, which only an administrator can bypass";
    return DFS_READ_ONLY;
}

enum dfs_status meta_retention_check_removal(const struct dfs_meta *meta, const struct meta_key *key,
                                             const struct meta_version *version, const struct meta_lock_claim *claim,
                                             const char **ret_words)
{
    if (key->bucket.versioning.has_lock != 0 &&
        meta_property_value(meta, version, dfs_text_of(DFS_PROPERTY_HOLD)).count > 0) {
        DFS_MARK(&meta->env, VERSION_HOLD_ENFORCED);
        *ret_words = "the version is under a legal hold; remove that first";
        return DFS_READ_ONLY;
    }
    return check_release(meta, retention_in_force(meta, key, version, claim), claim, ret_words);
}

static enum dfs_status check_length(const struct dfs_meta *meta, struct dfs_retention wanted, const char **ret_words)
{
    const uint64_t most_s = meta->config.retention_max_ns / DFS_SECONDS;

    if (wanted.mode != DFS_RETENTION_COMPLIANCE || (most_s > 0 && wanted.until_s <= now_s(meta) + most_s))
        return DFS_OK;
    *ret_words = "this compliance retention is longer than the cluster permits; an administrator can raise the limit "
                 "with dfs config set retention_max";
    return DFS_BAD_REQUEST;
}

static bool is_named(const struct dfs_w_property *property, const char *name)
{
    return dfs_text_equal(property->name, dfs_text_of(name));
}

static bool is_lock(const struct dfs_w_property *property)
{
    return is_named(property, DFS_PROPERTY_RETENTION) || is_named(property, DFS_PROPERTY_HOLD);
}

void meta_retention_show(const struct meta_key *key, struct dfs_w_property *properties, uint32_t count,
                         char buffer[DFS_RETENTION_BYTES])
{
    for (struct dfs_w_property *at = properties; at < properties + count; at++) {
        if (is_named(at, DFS_PROPERTY_RETENTION))
            at->value = dfs_text_of(dfs_retention_print(enforced(key, dfs_retention_parse(at->value)), buffer));
        else if (is_lock(at) && key->bucket.versioning.has_lock == 0)
            at->value = dfs_text_of("");
    }
}

bool meta_retention_is_kept(const struct dfs_meta *meta, const struct meta_version *version,
                            const struct dfs_w_property *properties, uint32_t count)
{
    static const char *const names[] = {DFS_PROPERTY_VERSION, DFS_PROPERTY_RETENTION, DFS_PROPERTY_HOLD};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        struct dfs_text value = dfs_text_of("");

        for (uint32_t k = 0; k < count; k++)
            value = is_named(&properties[k], names[i]) ? properties[k].value : value;
        if (!dfs_text_equal(value, meta_property_value(meta, version, dfs_text_of(names[i]))))
            return false;
    }
    return true;
}

static enum dfs_status check_replacement(const struct dfs_meta *meta, struct dfs_retention present,
                                         struct dfs_retention wanted, const struct meta_lock_claim *claim,
                                         const char **ret_words)
{
    const bool extends = wanted.mode == present.mode && wanted.until_s >= present.until_s;
    const enum dfs_status status = extends ? DFS_OK : check_release(meta, present, claim, ret_words);

    return status != DFS_OK || (extends && wanted.until_s == present.until_s) ? status
                                                                              : check_length(meta, wanted, ret_words);
}

enum dfs_status meta_retention_check_change(const struct dfs_meta *meta, const struct meta_key *key,
                                            const struct meta_version *version, const struct meta_lock_claim *claim,
                                            const struct dfs_w_property *properties, uint32_t count,
                                            const char **ret_words)
{
    enum dfs_status status = DFS_OK;

    for (const struct dfs_w_property *at = properties; at < properties + count && status == DFS_OK; at++) {
        if (is_named(at, DFS_PROPERTY_TAGS))
            continue;
        if (!is_lock(at) || key->bucket.versioning.has_lock == 0) {
            *ret_words = is_lock(at) ? NO_LOCK : "only the tags and the locks of a version can change";
            return DFS_BAD_REQUEST;
        }
        if (is_named(at, DFS_PROPERTY_RETENTION))
            status = check_replacement(meta, retention_in_force(meta, key, version, claim),
                                       dfs_retention_parse(at->value), claim, ret_words);
        if (status == DFS_OK)
            DFS_MARK(&meta->env, VERSION_LOCK_CHANGED);
    }
    return status;
}

static struct dfs_retention default_of(const struct dfs_meta *meta, const struct dfs_w_versioning *versioning)
{
    /* Years include their leap days, so that they are never too short. */
    const uint64_t days = versioning->days + 365u * versioning->years + (versioning->years + 3u) / 4;

    return (struct dfs_retention){(enum dfs_retention_mode)versioning->mode, now_s(meta) + days * DAY_S};
}

enum dfs_status meta_retention_check_default(const struct dfs_meta *meta, const struct dfs_w_versioning *versioning,
                                             const char **ret_words)
{
    return check_length(meta, default_of(meta, versioning), ret_words);
}

enum dfs_status meta_retention_check_new(const struct dfs_meta *meta, const struct meta_key *key,
                                         const struct dfs_w_property *properties, uint32_t count,
                                         const char **ret_words)
{
    struct dfs_retention wanted = {DFS_RETENTION_NONE, 0};
    size_t bytes = OWN_BYTES;

    for (const struct dfs_w_property *at = properties; at < properties + count; at++) {
        if (is_lock(at) && key->bucket.versioning.has_lock == 0) {
            *ret_words = NO_LOCK;
            return DFS_BAD_REQUEST;
        }
        if (is_named(at, DFS_PROPERTY_RETENTION))
            wanted = dfs_retention_parse(at->value);
        bytes += is_lock(at) ? 0 : at->name.count + at->value.count;
    }
    if (key->top != NULL && (count + OWN_PROPERTIES > DFS_PROPERTIES_MAX || bytes > DFS_PROPERTIES_BYTES_MAX)) {
        *ret_words = "the headers and tags leave no room for the version's ID and locks";
        return DFS_TOO_LARGE;
    }
    return check_length(meta, wanted.mode != DFS_RETENTION_NONE ? wanted : default_of(meta, &key->bucket.versioning),
                        ret_words);
}

void meta_retention_grant(struct dfs_meta *meta, const struct meta_key *key, const struct meta_version *version,
                          bool is_new)
{
    struct dfs_retention retention = retention_of(meta, version);
    char text[DFS_RETENTION_BYTES];

    if (is_new && retention.mode == DFS_RETENTION_NONE && key->bucket.versioning.mode != DFS_RETENTION_NONE) {
        retention = default_of(meta, &key->bucket.versioning);
        const struct dfs_w_property property = {dfs_text_of(DFS_PROPERTY_RETENTION),
                                                dfs_text_of(dfs_retention_print(retention, text))};

        DFS_MARK(&meta->env, VERSION_DEFAULT_RETENTION);
        (void)meta_note(meta, version, &property, 1);
    }
    const char *words;

    if (retention.mode != DFS_RETENTION_COMPLIANCE || retention.until_s <= key->bucket.horizon_s ||
        check_length(meta, retention, &words) != DFS_OK)
        return;
    struct meta_r_bucket bucket = key->bucket;

    bucket.horizon_s = retention.until_s + DAY_S; /* so that this record is rare */
    meta_append(meta, META_RECORD_BUCKET, &bucket);
}
