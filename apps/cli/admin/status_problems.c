#include "apps/cli/admin/status_problems.h"

#include "apps/cli/admin/servers.h"
#include "apps/common/status/hosts.h"

#include <stdio.h>
#include <string.h>

static void print_problem(json_t *problem)
{
    json_t *details = json_object_get(problem, "checks");
    const char *text = cli_text_of(problem, "text");
    char words[8 * DFS_WORDS_BYTES_MAX];

    dfs_quote_into(words, sizeof words, text, strlen(text));
    (void)printf("%s  %s", dfs_quote_text(cli_text_of(problem, "name")).text, words);
    for (size_t i = 0; i < json_array_size(details); i++)
        (void)printf("%s%s%s", i == 0 ? " (" : ", ", dfs_quote_text(json_string_value(json_array_get(details, i))).text,
                     i + 1 == json_array_size(details) ? ")" : "");
    (void)printf("\n         %s\n", cli_text_of(problem, "remedy"));
}

void cli_print_problems(json_t *health)
{
    json_t *problems = json_object_get(health, "problems");
    json_t *next = json_object_get(health, "next");
    const size_t count = json_array_size(problems);

    if (count > 0)
        (void)printf("health   %zu problem%s\n", count, cli_plural(count));
    else
        (void)printf("health   %s\n", cli_text_of(health, "health"));
    for (size_t i = 0; i < count; i++)
        print_problem(json_array_get(problems, i));
    for (size_t i = 0; i < json_array_size(next); i++)
        (void)printf("%-8s %s\n", i == 0 ? "next" : "", json_string_value(json_array_get(next, i)));
}

void cli_add_own_check(json_t *health, json_t *take_check)
{
    if (strcmp(cli_text_of(health, "health"), "well") == 0)
        (void)json_object_set(health, "health", json_object_get(take_check, "text"));
    (void)json_array_append_new(json_object_get(health, "checks"), take_check);
    (void)json_object_set_new(health, "problems", dfs_problems_json(health));
    /* The leader's forecast assumes that clients reach every server. */
    (void)json_array_clear(json_object_get(health, "next"));
    (void)json_array_clear(json_object_get(health, "hosts_stoppable"));
}
