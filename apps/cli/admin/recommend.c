#include "apps/cli/admin/recommend.h"

#include "apps/cli/admin/servers.h"
#include "apps/cli/admin/setting_value.h"
#include "core/conf/words.h"
#include "core/setup/recommended.h"

#include <stdio.h>
#include <string.h>

enum state {
    MATCHES,
    DIFFERS, /* the leader has another default, because it is not upgraded yet */
    KEPT,    /* the operator has set another value */
    APPLIED,
    STATES
};
static const char *const state_names[STATES] = {"matches", "differs", "kept", "applied"};

struct row {
    const struct dfs_recommendation *recommended;
    struct dfs_quoted value;
    const char *source;
    enum state state;
};

struct rows {
    struct row *at;
    size_t count;
};

static void rows_close(struct rows *rows)
{
    dfs_free(rows->at);
}

/* Comparing -------------------------------------------------------------------------------------------------------- */

static void add_row(struct rows *rows, const struct dfs_recommendation *recommended, uint64_t value, const char *source)
{
    int64_t wanted;
    const struct dfs_conf_key *key = dfs_recommended_setting(recommended, &wanted);
    struct row row = {recommended, cli_setting_text(key, value), source, KEPT};

    if (value == (uint64_t)wanted)
        row.state = MATCHES;
    else if (strcmp(source, "default") == 0)
        row.state = DIFFERS;
    rows->at = dfs_grow_array(rows->at, rows->count, sizeof row);
    rows->at[rows->count++] = row;
}

static enum dfs_status compare(struct cli_session *session, const char *what, struct rows *rows)
{
    DFS_OWNED struct dfs_m_settings_done *done = nullptr;
    const enum dfs_status status = cli_call_settings(session, what, nullptr, &done);

    for (size_t i = 0; status == DFS_OK && i < dfs_recommendations_count; i++) {
        for (uint32_t at = 0; at < done->settings_count; at++)
            if (strcmp(done->settings[at].name.at, dfs_recommendations[i].name) == 0)
                add_row(rows, &dfs_recommendations[i], done->settings[at].value, cli_setting_source(done, at));
    }
    return status;
}

static json_t *rows_json(const struct rows *rows)
{
    json_t *array = json_array();

    for (size_t i = 0; i < rows->count; i++) {
        const struct row *row = &rows->at[i];

        (void)json_array_append_new(
            array, json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:s}", "name", row->recommended->name, "kind", "setting",
                             "value", row->value.text, "source", row->source, "recommended", row->recommended->value,
                             "state", state_names[row->state], "effect", row->recommended->effect));
    }
    return array;
}

enum dfs_status cli_recommend_compare(struct cli_session *session, const char *what, json_t **ret_rows)
{
    CLI_SCOPED(rows) rows = {};
    const enum dfs_status status = compare(session, what, &rows);

    *ret_rows = rows_json(&rows);
    return status;
}

/* New clusters ----------------------------------------------------------------------------------------------------- */

json_t *cli_recommend_stored(json_t *rows)
{
    json_t *stored = json_object();

    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);

        if (strcmp(cli_text_of(row, "state"), state_names[MATCHES]) == 0 &&
            strcmp(cli_text_of(row, "source"), "cluster") == 0)
            (void)json_object_set(stored, cli_text_of(row, "name"), json_object_get(row, "value"));
    }
    return stored;
}

json_t *cli_recommend_initial(void)
{
    json_t *stored = json_object();

    for (size_t i = 0; i < dfs_recommendations_count; i++)
        (void)json_object_set_new(stored, dfs_recommendations[i].name, json_string(dfs_recommendations[i].value));
    return stored;
}

void cli_recommend_print_stored(json_t *stored)
{
    if (json_object_size(stored) == 0)
        return;
    (void)printf("Recommended settings stored in the cluster:\n\n");
    for (size_t i = 0; i < dfs_recommendations_count; i++) {
        const struct dfs_recommendation *at = &dfs_recommendations[i];

        if (json_object_get(stored, at->name) != nullptr)
            (void)printf("  %s %s: %s\n", at->name, at->value, at->effect);
    }
    (void)printf("\n");
}

/* dfs config recommend --------------------------------------------------------------------------------------------- */

struct recommend {
    bool applies;
    bool yes;
};

static const struct cli_option options[] = {
    CLI_FLAG(recommend, applies, "apply", 0,
             "store the safe defaults in the cluster, except where an operator has chosen a value"),
    CLI_FLAG(recommend, yes, "yes", 0, "no effect: --apply needs no confirmation"),
};

static bool has_state(const struct rows *rows, enum state state)
{
    for (size_t i = 0; i < rows->count; i++)
        if (rows->at[i].state == state)
            return true;
    return false;
}

static void print_row(const struct row *row)
{
    const char *name = row->recommended->name;
    const char *recommended = row->recommended->value;

    if (row->state == APPLIED)
        (void)printf("%s: %s is now stored in the cluster\n", name, recommended);
    else if (row->state != MATCHES)
        (void)printf("%s: %s; recommended: %s\n  effect:    %s\n", name, row->value.text, recommended,
                     row->recommended->effect);
    if (row->state == KEPT)
        (void)printf("  kept:      it is set in %s; to change it, run: dfs config set %s %s\n",
                     strcmp(row->source, "file") == 0 ? "the leader's file" : "the cluster", name, recommended);
}

static void print_rows(const struct rows *rows)
{
    for (size_t i = 0; i < rows->count; i++)
        print_row(&rows->at[i]);
    if (has_state(rows, DIFFERS))
        (void)printf("\nThe values that nobody has chosen change when the leader is upgraded; see dfs features.\n");
    else if (!has_state(rows, KEPT))
        (void)printf("All of these settings have their safe defaults.\n");
}

static enum dfs_status store(struct cli_session *session, struct row *row)
{
    const struct dfs_recommendation *recommended = row->recommended;
    char what[DFS_QUOTED_BYTES];
    int64_t value;

    (void)snprintf(what, sizeof what, "CONFIG %s", recommended->name);
    (void)dfs_recommended_setting(recommended, &value);
    const struct dfs_m_set_setting change = {
        .name = dfs_text_of(recommended->name), .is_set = true, .value = (uint64_t)value};
    const enum dfs_status status = cli_call_set_setting(session, what, &change, nullptr);

    if (status == DFS_OK)
        *row = (struct row){recommended, dfs_quote_text(recommended->value), "cluster", APPLIED};
    return status;
}

static enum dfs_status recommend(struct cli *cli, const struct recommend *given)
{
    CLI_SCOPED(rows) rows = {};

    if (given->yes && !given->applies)
        return cli_bad_usage(cli, "--yes requires --apply");
    enum dfs_status status = cli_connect(cli, "CONFIG");

    if (status == DFS_OK)
        status = compare(&cli->session, "CONFIG", &rows);
    for (size_t i = 0; given->applies && status == DFS_OK && i < rows.count; i++)
        if (strcmp(rows.at[i].source, "default") == 0)
            status = store(&cli->session, &rows.at[i]);
    if (status != DFS_OK && !has_state(&rows, APPLIED)) /* what was stored before a failure is shown */
        return status;
    if (cli->json)
        cli_print_json(rows_json(&rows));
    else
        print_rows(&rows);
    return status;
}

CLI_COMMAND_WITH(config_recommend, recommend, recommend, options);
