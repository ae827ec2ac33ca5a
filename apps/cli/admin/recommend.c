#include "apps/cli/admin/recommend.h"

#include "apps/cli/admin/servers.h"
#include "apps/cli/admin/setting_value.h"
#include "core/conf/words.h"
#include "core/setup/recommended.h"

#include <stdio.h>
#include <string.h>

/* The values of a row's "state". */
#define MATCHES "matches"
#define DIFFERS "differs" /* the leader has another default, because it is not upgraded yet */
#define KEPT "kept"       /* the operator has set another value */
#define APPLIED "applied"

static bool has_state(json_t *row, const char *state)
{
    return strcmp(cli_text_of(row, "state"), state) == 0;
}

static bool has_source(json_t *row, const char *source)
{
    return strcmp(cli_text_of(row, "source"), source) == 0;
}

static size_t count_state(json_t *rows, const char *state)
{
    size_t count = 0;

    for (size_t i = 0; i < json_array_size(rows); i++)
        count += has_state(json_array_get(rows, i), state);
    return count;
}

/* Comparing -------------------------------------------------------------------------------------------------------- */

static json_t *row_json(const struct dfs_recommendation *recommendation, const struct dfs_m_settings_done *done,
                        uint32_t index)
{
    const struct dfs_w_setting *setting = &done->settings[index];
    const char *source = cli_setting_source(done, index);
    const char *state = KEPT;
    int64_t wanted;
    const struct dfs_conf_key *key = dfs_recommended_setting(recommendation, &wanted);

    if (setting->value == (uint64_t)wanted)
        state = MATCHES;
    else if (strcmp(source, "default") == 0)
        state = DIFFERS;
    return json_pack("{s:s, s:s, s:o, s:s, s:s, s:s, s:s}", "name", recommendation->name, "kind", "setting", "value",
                     cli_setting_json(key, setting->value), "source", source, "recommended", recommendation->value,
                     "state", state, "effect", recommendation->effect);
}

static void take_settings(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_settings_done *done = result->message;

    if (result->status != DFS_OK || result->number != DFS_MSG_SETTINGS_DONE)
        return;
    for (size_t i = 0; i < dfs_recommendations_count; i++) {
        const struct dfs_recommendation *recommendation = &dfs_recommendations[i];

        for (uint32_t at = 0; at < done->settings_count; at++)
            if (dfs_text_equal(done->settings[at].name, dfs_text_of(recommendation->name)))
                (void)json_array_append_new(ctx, row_json(recommendation, done, at));
    }
}

enum dfs_status cli_recommend_compare(struct cli_session *session, const char *what, json_t **ret_rows)
{
    *ret_rows = json_array();
    return cli_session_do(session, what, DFS_CLIENT_SETTINGS, NULL, take_settings, *ret_rows);
}

/* New clusters ----------------------------------------------------------------------------------------------------- */

json_t *cli_recommend_stored(json_t *rows)
{
    json_t *stored = json_object();

    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);

        if (has_state(row, MATCHES) && has_source(row, "cluster"))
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

        if (json_object_get(stored, at->name) != NULL)
            (void)printf("  %s %s: %s\n", at->name, at->value, at->effect);
    }
    (void)printf("\n");
}

/* dfs config recommend --------------------------------------------------------------------------------------------- */

static void print_row(json_t *row)
{
    const char *name = cli_text_of(row, "name");
    const char *recommended = cli_text_of(row, "recommended");

    if (has_state(row, MATCHES))
        return;
    if (has_state(row, APPLIED)) {
        (void)printf("%s: %s is now stored in the cluster\n", name, recommended);
        return;
    }
    (void)printf("%s: %s; recommended: %s\n  effect:    %s\n", name, cli_text_of(row, "value"), recommended,
                 cli_text_of(row, "effect"));
    if (has_state(row, KEPT))
        (void)printf("  kept:      it is set in %s; to change it, run: dfs config set %s %s\n",
                     has_source(row, "file") ? "the leader's file" : "the cluster", name, recommended);
}

static void print_result(const struct cli *cli, json_t *rows)
{
    if (cli->json) {
        cli_print_json(json_incref(rows));
        return;
    }
    for (size_t i = 0; i < json_array_size(rows); i++)
        print_row(json_array_get(rows, i));
    if (count_state(rows, DIFFERS) > 0)
        (void)printf("\nThe values that nobody has chosen change when the leader is upgraded; see dfs features.\n");
    else if (count_state(rows, KEPT) == 0)
        (void)printf("All of these settings have their safe defaults.\n");
}

static enum dfs_status store(struct cli_session *session, const struct dfs_recommendation *recommendation, json_t *row)
{
    char what[DFS_QUOTED_BYTES];
    int64_t value;

    (void)snprintf(what, sizeof what, "CONFIG %s", recommendation->name);
    (void)dfs_recommended_setting(recommendation, &value);
    const struct dfs_m_set_setting change = {
        .name = dfs_text_of(recommendation->name), .is_set = true, .value = (uint64_t)value};
    const enum dfs_status rc = cli_session_do(session, what, DFS_CLIENT_SET_SETTING, &change, NULL, NULL);

    if (rc == DFS_OK)
        (void)json_object_update_new(
            row, json_pack("{s:s, s:s, s:s}", "value", recommendation->value, "source", "cluster", "state", APPLIED));
    return rc;
}

/* Stops at the first failure. The rows show what was applied before it. */
static enum dfs_status apply(struct cli_session *session, json_t *rows)
{
    enum dfs_status rc = DFS_OK;

    for (size_t i = 0; i < dfs_recommendations_count; i++) {
        for (size_t at = 0; at < json_array_size(rows) && rc == DFS_OK; at++) {
            json_t *row = json_array_get(rows, at);

            if (strcmp(cli_text_of(row, "name"), dfs_recommendations[i].name) == 0 && has_source(row, "default"))
                rc = store(session, &dfs_recommendations[i], row);
        }
    }
    return rc;
}

enum dfs_status cli_config_recommend(const struct cli *cli, bool applies, bool yes)
{
    struct cli_session session;
    json_t *rows = NULL;
    enum dfs_status rc = cli_check_arguments(cli, 1, 1, "recommend");

    if (rc != DFS_OK)
        return rc;
    if (yes && !applies)
        return cli_bad_usage(cli, "--yes requires --apply");
    rc = cli_session_open(&session, cli, true, "CONFIG");
    if (rc != DFS_OK)
        return rc;
    rc = cli_recommend_compare(&session, "CONFIG", &rows);
    if (rc == DFS_OK && applies)
        rc = apply(&session, rows);
    cli_session_close(&session);
    if (rc == DFS_OK || count_state(rows, APPLIED) > 0)
        print_result(cli, rows);
    json_decref(rows);
    return rc;
}
