#include "apps/common/status/agent.h"

#include "apps/common/daemon/orders.h"
#include "core/base/mem.h"
#include "core/conf/text.h"

#include <string.h>

#define SENTENCE_BYTES 1024

json_t *dfs_agent_findings_json(const char *config_file)
{
    char *text = dfs_order_findings(config_file);
    json_t *findings = json_array();
    char sentence[SENTENCE_BYTES];

    for (const char *at = text != NULL ? text : ""; *(at += strspn(at, "\n")) != '\0'; at += strcspn(at, "\n")) {
        dfs_quote_into(sentence, sizeof sentence, at, strcspn(at, "\n"));
        (void)json_array_append_new(findings, json_string(sentence));
    }
    dfs_free(text);
    return findings;
}
