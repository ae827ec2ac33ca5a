#include "apps/cli/admin/status_agent.h"

#include "apps/common/control/local.h"
#include "apps/common/status/agent.h"

#include <stdio.h>

json_t *cli_agent_findings(const char *directory)
{
    return dfs_agent_findings_json(control_path(directory, "meta.json").text);
}

void cli_print_agent_findings(json_t *findings)
{
    for (size_t i = 0; i < json_array_size(findings); i++)
        (void)printf("%-8s %s\n", i == 0 ? "agent" : "", json_string_value(json_array_get(findings, i)));
}

/* The advice follows the first semicolon outside the parentheses that hold each server's reason. */
static int length_without_advice(const char *words)
{
    int depth = 0;
    int length = 0;

    for (; words[length] != '\0' && (words[length] != ';' || depth > 0); length++)
        depth += (words[length] == '(') - (words[length] == ')');
    return length;
}

void cli_print_status_failure(const struct dfs_fault *fault, json_t *findings, bool is_own, bool as_json)
{
    char words[sizeof fault->words];

    (void)snprintf(words, sizeof words, "%.*s", is_own ? length_without_advice(fault->words) : (int)sizeof words - 1,
                   fault->words);
    (void)cli_fail("STATUS", fault->status, words);
    if (as_json) {
        const struct dfs_text text = dfs_text_of(words);

        cli_print_json(json_pack("{s:o, s:O}", "health", cli_json_text(&text), "agent_findings", findings));
        return;
    }
    (void)fprintf(stderr, "The control agent of this host reports:\n");
    for (size_t i = 0; i < json_array_size(findings); i++)
        (void)fprintf(stderr, "  %s\n", json_string_value(json_array_get(findings, i)));
}
