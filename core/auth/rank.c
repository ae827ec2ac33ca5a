#include "core/auth/rank.h"

#include <string.h>

static const char *const places[] = {
    [DFS_AUTH_FIRST] = "first", [DFS_AUTH_FOLLOWS] = "follows", [DFS_AUTH_REPLACED] = "replaced"};
#define PLACES (sizeof places / sizeof places[0])

static const char *const state_names[DFS_AUTH_ROLE_STATE_COUNT] = {"UNKNOWN",   "PRIMARY",   "COPYING",
                                                                   "SECONDARY", "PROMOTING", "REPLACED"};

#define TO(state) (1u << DFS_AUTH_ROLE_##state)
static const uint32_t state_edges[DFS_AUTH_ROLE_STATE_COUNT] = {
    [DFS_AUTH_ROLE_UNKNOWN] = TO(PRIMARY) | TO(COPYING) | TO(SECONDARY) | TO(REPLACED),
    [DFS_AUTH_ROLE_PRIMARY] = TO(COPYING) | TO(SECONDARY) | TO(REPLACED),
    [DFS_AUTH_ROLE_COPYING] = TO(SECONDARY),
    [DFS_AUTH_ROLE_SECONDARY] = TO(PROMOTING),
    [DFS_AUTH_ROLE_PROMOTING] = TO(PRIMARY) | TO(SECONDARY),
};
static const struct dfs_path paths[] = {
    {DFS_AUTH_ROLE_UNKNOWN, "load", TO(PRIMARY) | TO(COPYING) | TO(SECONDARY) | TO(REPLACED)},
    {DFS_AUTH_ROLE_PRIMARY, "auth_order SUPERSEDED", TO(COPYING) | TO(SECONDARY)},
    {DFS_AUTH_ROLE_PRIMARY, "SUPERSEDED", TO(REPLACED)},
    {DFS_AUTH_ROLE_COPYING, "synced", TO(SECONDARY)},
    {DFS_AUTH_ROLE_SECONDARY, "auth_order command", TO(PROMOTING)},
    {DFS_AUTH_ROLE_PROMOTING, "disk", TO(PRIMARY)},
    {DFS_AUTH_ROLE_PROMOTING, "error", TO(SECONDARY)},
};
#undef TO
const struct dfs_gate dfs_auth_role_gate = {
    "auth_role",          state_names, state_edges, DFS_AUTH_ROLE_STATE_COUNT, "the role of an auth server",
    DFS_GATE_PATHS(paths)};

void dfs_auth_rank_write(const struct dfs_auth_rank *rank, struct dfs_lines *lines)
{
    json_t *managed = rank->is_managed ? json_true() : nullptr;

    dfs_lines_add_object(lines,
                         json_pack("{s:s, s:o, s:o, s:o, s:b, s:o*}", "place", places[rank->place], "turn",
                                   dfs_line_number(rank->turn), "changes", dfs_line_number(rank->changes), "heard",
                                   dfs_line_number(rank->heard_s), "doubts", rank->doubts, "managed", managed));
}

enum dfs_status dfs_auth_rank_read(const char *text, size_t count, struct dfs_auth_rank *ret_rank)
{
    if (count == 0)
        return DFS_BAD_CONFIG;
    json_auto_t *line = dfs_lines_parse(&text, text + count);
    const char *name = dfs_line_get_text(line, "place");

    for (size_t place = 0; name != nullptr && place < PLACES; place++) {
        if (strcmp(places[place], name) != 0)
            continue;
        *ret_rank = (struct dfs_auth_rank){.place = (enum dfs_auth_place)place,
                                           .turn = dfs_line_get_number(line, "turn"),
                                           .changes = dfs_line_get_number(line, "changes"),
                                           .heard_s = dfs_line_get_number(line, "heard"),
                                           .doubts = dfs_line_get_bool(line, "doubts"),
                                           .is_managed = dfs_line_get_bool(line, "managed")};
        return DFS_OK;
    }
    return DFS_BAD_CONFIG;
}
