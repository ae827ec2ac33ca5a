#include "apps/common/status/versions.h"

#include "core/wire/release.h"

/* Over all roles. */
struct summary {
    uint32_t known; /* any one of the known releases */
    bool is_mixed;
    bool has_unknown;
};

json_t *dfs_version_json(uint32_t release)
{
    char text[DFS_RELEASE_TEXT_BYTES];

    return release != DFS_RELEASE_UNKNOWN ? json_string(dfs_release_text(release, text)) : json_null();
}

uint32_t dfs_release_at(const struct dfs_w_number *releases, uint32_t count, uint32_t index)
{
    return index < count ? releases[index].value : DFS_RELEASE_UNKNOWN;
}

uint32_t dfs_release_of_metadata(const struct dfs_m_health_done *done, uint32_t index)
{
    return dfs_release_at(done->metadata_releases, done->metadata_releases_count, index);
}

static void count(struct summary *summary, json_t *counts, uint32_t release, uint32_t servers)
{
    char text[DFS_RELEASE_TEXT_BYTES];

    if (servers == 0)
        return;
    (void)dfs_release_text(release, text);
    (void)json_object_set_new(counts, text, json_integer(json_integer_value(json_object_get(counts, text)) + servers));
    if (release == DFS_RELEASE_UNKNOWN) {
        summary->has_unknown = true;
        return;
    }
    summary->is_mixed |= summary->known != DFS_RELEASE_UNKNOWN && summary->known != release;
    summary->known = release;
}

static json_t *count_metadata(struct summary *summary, const struct dfs_m_health_done *done)
{
    json_t *counts = json_object();

    if (done->metadata_count == 0)
        count(summary, counts, done->release, 1);
    for (uint32_t i = 0; i < done->metadata_count; i++)
        count(summary, counts, dfs_release_of_metadata(done, i), 1);
    return counts;
}

static json_t *count_auth(struct summary *summary, const struct dfs_m_health_done *done)
{
    json_t *counts = json_object();

    for (uint32_t i = 0; i < done->auth_count; i++)
        count(summary, counts, dfs_release_at(done->auth_releases, done->auth_releases_count, i), 1);
    return counts;
}

static json_t *count_data(struct summary *summary, const struct dfs_m_health_done *done)
{
    json_t *counts = json_object();

    for (uint32_t i = 0; i < done->data_releases_count; i++)
        count(summary, counts, done->data_releases[i].release, done->data_releases[i].servers);
    return counts;
}

json_t *dfs_versions_json(const struct dfs_m_health_done *done)
{
    struct summary summary = {.known = DFS_RELEASE_UNKNOWN};
    json_t *metadata = count_metadata(&summary, done);
    json_t *auth = count_auth(&summary, done);
    json_t *data = count_data(&summary, done);
    json_t *mixed = summary.has_unknown && !summary.is_mixed ? json_null() : json_boolean(summary.is_mixed);

    return json_pack("{s:o, s:o, s:o, s:o}", "mixed", mixed, "metadata", metadata, "auth", auth, "data", data);
}
