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
    dfs_line_begin(lines);
    dfs_line_text(lines, "place", places[rank->place]);
    dfs_line_number(lines, "turn", rank->turn);
    dfs_line_number(lines, "changes", rank->changes);
    dfs_line_number(lines, "heard", rank->heard_s);
    dfs_line_bool(lines, "doubts", rank->doubts);
    if (rank->is_managed)
        dfs_line_bool(lines, "managed", true);
    dfs_line_end(lines);
}

enum dfs_status dfs_auth_rank_read(char *text, size_t count, struct dfs_auth_rank *ret_rank)
{
    struct dfs_auth_rank rank = {.place = DFS_AUTH_FIRST};
    size_t place = PLACES;
    struct dfs_member member;
    char *at = text;
    char *line = dfs_lines_next(&at, text + count);
    int more = -1;

    while (line != NULL && (more = dfs_line_member(&line, &member)) == 1) {
        if (strcmp(member.key, "place") == 0 && member.kind == DFS_MEMBER_TEXT) {
            for (place = 0; place < PLACES && strcmp(places[place], member.text) != 0;)
                place++;
        } else if (strcmp(member.key, "turn") == 0 && member.kind == DFS_MEMBER_NUMBER) {
            rank.turn = member.number;
        } else if (strcmp(member.key, "changes") == 0 && member.kind == DFS_MEMBER_NUMBER) {
            rank.changes = member.number;
        } else if (strcmp(member.key, "heard") == 0 && member.kind == DFS_MEMBER_NUMBER) {
            rank.heard_s = member.number;
        } else if (strcmp(member.key, "doubts") == 0 && member.kind == DFS_MEMBER_BOOL) {
            rank.doubts = member.truth;
        } else if (strcmp(member.key, "managed") == 0 && member.kind == DFS_MEMBER_BOOL) {
            rank.is_managed = member.truth;
        }
    }
    if (more != 0 || place == PLACES)
        return DFS_BAD_CONFIG;
    rank.place = (enum dfs_auth_place)place;
    *ret_rank = rank;
    return DFS_OK;
}
