#include "apps/cli/admin/recommend.h"

#include "apps/cli/admin/old_clients.h"
#include "apps/cli/admin/servers.h"
#include "apps/cli/admin/setting_value.h"
#include "core/setup/recommended.h"
#include "core/conf/words.h"

#include <stdio.h>
#include <string.h>

/* The values of a row's "state". */
#define MATCHES "matches"
#define DIFFERS "differs"
#define KEPT "kept"               /* the operator has set another value */
#define UNSUPPORTED "unsupported" /* the leader lacks the setting */
#define APPLIED "applied"

#define ENABLED "enabled"

static bool has_state(json_t *row, const char *state)
{
    return strcmp(cli_text_of(row, "state"), state) == 0;
}

static size_t count_state(json_t *rows, const char *state)
{
    size_t count = 0;

    for (size_t i = 0; i < json_array_size(rows); i++)
        count += has_state(json_array_get(rows, i), state);
    return count;
}

static const char *recommended_text(const struct dfs_recommendation *recommendation)
{
    return recommendation->feature != 0 ? ENABLED : recommendation->value;
}

/* Comparing -------------------------------------------------------------------------------------------------------- */

static void compare_setting(const struct dfs_recommendation *recommendation, const struct dfs_w_setting *setting,
                            bool is_in_file, json_t *row)
{
    int64_t wanted;
    const struct dfs_conf_key *key = dfs_recommended_setting(recommendation, &wanted);
    struct dfs_settings defaults;

    dfs_settings_init(&defaults);
    /* A leader older than 0.5 does not report which keys its file has. */
    is_in_file = is_in_file || setting->file_value != (uint64_t)dfs_key_get(key, &defaults);
    const char *source = setting->is_set != 0 ? "cluster" : is_in_file ? "file" : "default";
    const char *state = setting->value == (uint64_t)wanted   ? MATCHES
                        : setting->is_set != 0 || is_in_file ? KEPT
                                                             : DIFFERS;

    (void)json_object_update_new(row, json_pack("{s:o, s:s, s:s}", "value", cli_setting_json(key, setting->value),
                                                "source", source, "state", state));
}

static void take_settings(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_settings_done *done = result->message;

    if (result->status != DFS_OK || result->number != DFS_MSG_SETTINGS_DONE)
        return;
    for (size_t i = 0; i < dfs_recommendations_count; i++) {
        const struct dfs_recommendation *recommendation = &dfs_recommendations[i];

        for (uint32_t at = 0; at < done->settings_count && recommendation->feature == 0; at++)
            if (dfs_text_equal(done->settings[at].name, dfs_text_of(recommendation->name)))
                compare_setting(recommendation, &done->settings[at], (done->in_file >> at & 1) != 0,
                                json_array_get(ctx, i));
    }
}

static void add_clients(json_t *row, const struct dfs_w_old_client *clients, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        (void)json_array_append_new(json_object_get(row, "clients"), cli_old_client_json(&clients[i]));
}

static void take_features(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_features_done *done = result->message;

    if (result->status != DFS_OK || result->number != DFS_MSG_FEATURES_DONE)
        return;
    for (size_t i = 0; i < dfs_recommendations_count; i++) {
        const uint32_t feature = dfs_recommendations[i].feature;
        const bool is_enabled = (done->features & feature) != 0;
        const bool is_of_servers = (feature & DFS_FEATURE_ACLS) == 0; /* no client notices */
        const enum dfs_capability since =
            (feature & (DFS_FEATURE_FORMAT_8 | DFS_FEATURE_STREAM)) != 0 ? DFS_SINCE_FORMAT_8 : DFS_SINCE_FORMAT_7;
        json_t *row = json_array_get(ctx, i);

        if (feature == 0 || (is_of_servers && result->protocol < since))
            continue;
        (void)json_object_update_new(row, json_pack("{s:s, s:s, s:s}", "value", is_enabled ? ENABLED : "disabled",
                                                    "source", is_enabled ? "cluster" : "default", "state",
                                                    is_enabled ? MATCHES : DIFFERS));
        if (!is_enabled && !is_of_servers)
            add_clients(row, done->clients, done->clients_count);
        if (!is_enabled && feature == DFS_FEATURE_ACLS)
            add_clients(row, done->mounts, done->mounts_count);
    }
}

int cli_recommend_compare(struct cli_session *session, const char *what, json_t **ret_rows)
{
    *ret_rows = json_array();
    for (size_t i = 0; i < dfs_recommendations_count; i++) {
        const struct dfs_recommendation *at = &dfs_recommendations[i];

        (void)json_array_append_new(*ret_rows,
                                    json_pack("{s:s, s:s, s:n, s:n, s:s, s:s, s:s, s:s, s:s?, s:[]}", "name", at->name,
                                              "kind", at->feature != 0 ? "feature" : "setting", "value", "source",
                                              "recommended", recommended_text(at), "state", UNSUPPORTED, "effect",
                                              at->effect, "prepare", at->prepare, "risk", at->risk, "clients"));
    }
    const int rc = cli_session_do(session, what, DFS_CLIENT_SETTINGS, NULL, take_settings, *ret_rows);

    return rc != 0 ? rc
                   : cli_session_do(session, what, DFS_CLIENT_FEATURES, &(struct dfs_m_features){.enable = 0},
                                    take_features, *ret_rows);
}

bool cli_recommend_differs(json_t *rows)
{
    return count_state(rows, DIFFERS) + count_state(rows, UNSUPPORTED) > 0;
}

/* New clusters ----------------------------------------------------------------------------------------------------- */

/* A new cluster has it even without --recommended. */
static bool is_default(size_t index)
{
    return (dfs_recommendations[index].feature & DFS_FEATURES_DEFAULT) != 0;
}

json_t *cli_recommend_stored(json_t *rows)
{
    json_t *stored = json_object();

    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);

        if (!is_default(i) && has_state(row, MATCHES) && strcmp(cli_text_of(row, "source"), "cluster") == 0)
            (void)json_object_set(stored, cli_text_of(row, "name"), json_object_get(row, "value"));
    }
    return stored;
}

json_t *cli_recommend_initial(bool has_features)
{
    json_t *stored = json_object();

    for (size_t i = 0; i < dfs_recommendations_count; i++)
        if (!is_default(i) &&
            (has_features || (dfs_recommendations[i].feature == 0 && !dfs_recommendations[i].needs_feature)))
            (void)json_object_set_new(stored, dfs_recommendations[i].name,
                                      json_string(recommended_text(&dfs_recommendations[i])));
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
            (void)printf("  %s %s: %s\n", at->name, recommended_text(at), at->effect);
    }
    (void)printf("\n");
}

void cli_recommend_hint(void)
{
    (void)fflush(stdout);
    (void)fprintf(stderr,
                  "dfs: hint: this cluster was created without --recommended; to compare, run: dfs config recommend\n");
}

/* dfs config recommend --------------------------------------------------------------------------------------------- */

static void print_clients(FILE *out, json_t *clients)
{
    char account[CLI_SHOWN_BYTES];
    char when[CLI_TIME_BYTES];

    for (size_t i = 0; i < json_array_size(clients); i++) {
        json_t *client = json_array_get(clients, i);

        (void)fprintf(out, "  not ready: %s at %s, last seen %s\n", cli_shown(cli_text_of(client, "account"), account),
                      cli_text_of(client, "host"), cli_time(cli_number_of(client, "seen_ms"), when));
    }
}

static void print_row(FILE *out, json_t *row)
{
    const char *name = cli_text_of(row, "name");
    const char *recommended = cli_text_of(row, "recommended");

    if (has_state(row, MATCHES)) {
        (void)fprintf(out, "%s: %s, as recommended\n", name, recommended);
        return;
    }
    if (has_state(row, APPLIED))
        (void)fprintf(out, "%s: now %s\n", name, recommended);
    else if (has_state(row, UNSUPPORTED))
        (void)fprintf(out, "%s: unknown to the metadata server; recommended: %s\n", name, recommended);
    else
        (void)fprintf(out, "%s: %s; recommended: %s\n", name, cli_setting_shown(row).text, recommended);
    (void)fprintf(out, "  effect:    %s\n  requires:  %s\n", cli_text_of(row, "effect"), cli_text_of(row, "prepare"));
    if (json_is_string(json_object_get(row, "risk")))
        (void)fprintf(out, "  risk:      %s\n", cli_text_of(row, "risk"));
    print_clients(out, json_object_get(row, "clients"));
    if (has_state(row, KEPT))
        (void)fprintf(out, "  kept:      it is set in %s; to change it, run: dfs config set %s %s\n",
                      strcmp(cli_text_of(row, "source"), "file") == 0 ? "the leader's file" : "the cluster", name,
                      recommended);
}

static void print_rows(FILE *out, json_t *rows)
{
    for (size_t i = 0; i < json_array_size(rows); i++)
        print_row(out, json_array_get(rows, i));
}

static bool needs_yes(json_t *rows)
{
    for (size_t i = 0; i < dfs_recommendations_count; i++)
        if (has_state(json_array_get(rows, i), DIFFERS) && dfs_recommendations[i].risk != NULL)
            return true;
    return false;
}

static int apply_one(struct cli_session *session, const struct dfs_recommendation *recommendation)
{
    char what[DFS_QUOTED_BYTES];
    int64_t value;

    (void)snprintf(what, sizeof what, "CONFIG %s", recommendation->name);
    if (recommendation->feature != 0)
        return cli_session_do(session, what, DFS_CLIENT_FEATURES,
                              &(struct dfs_m_features){.enable = recommendation->feature}, NULL, NULL);
    (void)dfs_recommended_setting(recommendation, &value);
    const struct dfs_m_set_setting change = {
        .name = dfs_text_of(recommendation->name), .is_set = true, .value = (uint64_t)value};

    return cli_session_do(session, what, DFS_CLIENT_SET_SETTING, &change, NULL, NULL);
}

/* Stops at the first failure. The rows show what was applied before it. */
static int apply(const struct cli_options *cli, struct cli_session *session, bool yes, json_t *rows)
{
    if (count_state(rows, UNSUPPORTED) > 0)
        return cli_fail("CONFIG", DFS_REFUSED,
                        "nothing was changed, because the leader lacks a recommended setting; upgrade the metadata "
                        "servers");
    if (!yes && needs_yes(rows)) {
        print_rows(stderr, rows);
        return cli_bad_usage(cli, "nothing was changed, because of the risks above; to accept them, use --yes");
    }
    for (size_t i = 0; i < dfs_recommendations_count; i++) {
        json_t *row = json_array_get(rows, i);

        if (!has_state(row, DIFFERS))
            continue;
        const int rc = apply_one(session, &dfs_recommendations[i]);

        if (rc != 0)
            return rc;
        (void)json_object_update_new(row, json_pack("{s:O, s:s, s:s}", "value", json_object_get(row, "recommended"),
                                                    "source", "cluster", "state", APPLIED));
    }
    return 0;
}

static void print_result(const struct cli_options *cli, json_t *rows)
{
    if (cli->json) {
        cli_print_json(json_incref(rows));
        return;
    }
    print_rows(stdout, rows);
    if (count_state(rows, DIFFERS) > 0 && count_state(rows, UNSUPPORTED) == 0)
        (void)printf("\nTo apply the differences, run: dfs config recommend --apply%s\n",
                     needs_yes(rows) ? " --yes" : "");
}

int cli_config_recommend(const struct cli_options *cli, bool applies, bool yes)
{
    struct cli_session session;
    json_t *rows = NULL;
    int rc = cli_check_arguments(cli, 1, 1, "recommend");

    if (rc >= 0)
        return rc;
    if (yes && !applies)
        return cli_bad_usage(cli, "--yes requires --apply");
    rc = cli_session_open(&session, cli, true, "CONFIG");
    if (rc != 0)
        return rc;
    rc = cli_recommend_compare(&session, "CONFIG", &rows);
    if (rc == 0 && applies)
        rc = apply(cli, &session, yes, rows);
    cli_session_close(&session);
    if (rc == 0 || count_state(rows, APPLIED) > 0)
        print_result(cli, rows);
    json_decref(rows);
    return rc;
}
