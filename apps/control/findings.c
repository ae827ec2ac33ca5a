#include "apps/control/findings.h"

#include "apps/common/control/local.h"
#include "apps/common/daemon/orders.h"
#include "core/base/mem.h"

#include <string.h>
#include <utime.h>

/* Most failures are part of a normal change: etcd, for example, accepts a new member only every five seconds. */
#define WARN_AFTER_NS (10 * DFS_SECONDS)
#define WARN_EVERY_NS (60 * DFS_SECONDS)
/* A task that has not run for so long is no longer needed. */
#define LAPSES_NS (30 * DFS_SECONDS)
#define FILE_NAME "meta.json" DFS_ORDER_FINDINGS
#define ETCD_SUBJECT "etcd"

bool findings_note(struct findings *findings, enum task task, enum dfs_status status, const struct dfs_why *why)
{
    static const char *const names[TASKS] = {"start", "address",     "etcd",       "etcd",  "peers",
                                             "peers", "certificate", "revocation", "space", "hosts",
                                             "join",  "auth",        "metadata",   "ports", "step"};
    const dfs_time_ns now = dfs_real_mono();

    if (status == DFS_OK) {
        findings->tasks[task].warn_at = 0;
        findings->tasks[task].is_warned = false;
        return true;
    }
    if (findings->tasks[task].warn_at == 0 || now - findings->tasks[task].failed_at > WARN_EVERY_NS) {
        findings->tasks[task].warn_at = dfs_time_add(now, WARN_AFTER_NS);
        findings->tasks[task].is_warned = false;
    } else if (now >= findings->tasks[task].warn_at) {
        findings->tasks[task].warn_at = dfs_time_add(now, WARN_EVERY_NS);
        findings->tasks[task].is_warned = true;
        dfs_log(DFS_LOG_WARNING, names[task], "%s (retrying)", why->text);
    }
    findings->tasks[task].failed_at = now;
    findings->tasks[task].why = *why;
    return false;
}

void findings_publish(const struct findings *findings, const char *directory)
{
    struct dfs_conf_text text = {0};
    struct dfs_why why;

    for (int i = 0; i < TASKS; i++) {
        const char *words = findings->tasks[i].why.text;

        if (findings->tasks[i].is_warned && dfs_real_mono() - findings->tasks[i].failed_at < LAPSES_NS)
            dfs_conf_text_add(&text, "%.*s\n", (int)strcspn(words, "\n"), words);
    }
    if (text.count == 0)
        control_remove(directory, FILE_NAME);
    else if (control_write_text(directory, FILE_NAME, text.bytes, &why) == DFS_OK)
        (void)utime(control_path(directory, FILE_NAME).text, NULL);
    dfs_conf_text_close(&text);
}

struct dfs_why findings_of_etcd(const char *directory)
{
    char *text = dfs_order_findings(control_path(directory, "meta.json").text);
    struct dfs_why found = {.text = ""};
    char *rest = NULL;

    for (const char *line = text != NULL ? strtok_r(text, "\n", &rest) : NULL; line != NULL && found.text[0] == '\0';
         line = strtok_r(NULL, "\n", &rest))
        if (strncmp(line, ETCD_SUBJECT, strlen(ETCD_SUBJECT)) == 0)
            dfs_why_set(&found, "%s", line);
    dfs_free(text);
    return found;
}
