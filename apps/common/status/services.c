#include "apps/common/status/services.h"

#include "apps/common/release.h"
#include "apps/common/status/json.h"
#include "apps/common/status/versions.h"
#include "core/base/hash.h"
#include "core/wire/release.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define SUFFIX_BYTES (sizeof "~01234567")

/* Replaces control characters, and bytes that are not UTF-8 or were cut off. */
static struct dfs_text printable(char *out, size_t room, const char *text)
{
    (void)snprintf(out, room, "%s", text != NULL ? text : "");
    for (char *at = out; *(at += dfs_printable_bytes(dfs_text_of(at))) != '\0';)
        *at = '?';
    return dfs_text_of(out);
}

void dfs_service_draft_init(struct dfs_service_draft *draft, enum dfs_service_kind kind, const char *detail,
                            uint64_t period_ms)
{
    char host[DFS_HOST_NAME_BYTES_MAX + 1] = "localhost";
    char whole[2 * PATH_MAX];

    (void)gethostname(host, sizeof host - 1);
    (void)snprintf(whole, sizeof whole, "%s@%s%s%s", dfs_service_kind_name(kind), host, detail != NULL ? ":" : "",
                   detail != NULL ? detail : "");
    const uint32_t bytes = printable(draft->name, sizeof draft->name - SUFFIX_BYTES, whole).count;

    if (strcmp(draft->name, whole) != 0)
        (void)snprintf(draft->name + bytes, SUFFIX_BYTES, "~%08x", (uint32_t)dfs_hash64(0, whole, strlen(whole)));
    draft->message.report = (struct dfs_w_service_report){
        .kind = (uint8_t)kind, .name = dfs_text_of(draft->name), .release = dfs_own_release(), .period_ms = period_ms};
    dfs_service_draft_set(draft, NULL, NULL);
}

void dfs_service_draft_set(struct dfs_service_draft *draft, const char *error, const char *restart_error)
{
    struct dfs_w_service_report *report = &draft->message.report;

    report->state = error != NULL ? DFS_SERVICE_FAILED : DFS_SERVICE_OK;
    report->error = printable(draft->error, sizeof draft->error, error);
    report->restart_error = printable(draft->restart_error, sizeof draft->restart_error, restart_error);
}

static json_t *time_json(uint64_t ms)
{
    return ms != 0 ? dfs_json_number(ms) : json_null();
}

static json_t *text_json(struct dfs_text text)
{
    return text.count > 0 ? dfs_json_text(&text) : json_null();
}

json_t *dfs_service_json(const struct dfs_w_service_entry *entry)
{
    const struct dfs_w_service_report *report = &entry->report;

    return json_pack("{s:s, s:o, s:o, s:s, s:o, s:o, s:o, s:o, s:o, s:o}", "kind", dfs_service_kind_name(report->kind),
                     "name", text_json(report->name), "account", text_json(entry->account), "state",
                     dfs_service_state_name(report->state), "error", text_json(report->error), "restart_error",
                     text_json(report->restart_error), "version", dfs_version_json(report->release), "reported_ms",
                     time_json(entry->reported_ms), "succeeded_ms", time_json(entry->succeeded_ms), "due_ms",
                     time_json(dfs_service_due_ms(entry)));
}

json_t *dfs_trash_json(const struct dfs_m_health_done *done)
{
    const struct dfs_w_trash_state *trash = &done->trash;

    return json_pack("{s:o, s:o, s:s, s:o, s:b}", "bytes", dfs_json_number(trash->bytes), "keep_ms",
                     dfs_json_number(trash->keep_ms), "when_full", trash->yields != 0 ? "expire" : "keep",
                     "expired_until_ms", time_json(trash->reach_ms), "backup_incomplete",
                     trash->backup_is_incomplete != 0);
}
