#include "apps/common/daemon/monitor.h"

#include "apps/common/log_writer.h"
#include "net_real/real.h"

#include <stdio.h>
#include <string.h>

struct emitting {
    const struct dfs_monitored *daemon;
    struct dfs_conf_text *text;
    char last[96]; /* name without labels: HELP and TYPE stand once for each */
};

static bool ends_with(const char *name, size_t bytes, const char *end)
{
    const size_t end_bytes = strlen(end);

    return bytes > end_bytes && memcmp(name + bytes - end_bytes, end, end_bytes) == 0;
}

/* A time in ns has a second metric in seconds, as Prometheus wants it: "..._seconds" instead of "..._ns". */
static void emit_seconds(const struct emitting *emitting, const char *prefix, const char *name, size_t bytes,
                         const char *help, const char *type, uint64_t value)
{
    const bool is_total = ends_with(name, bytes, "_ns_total");
    const int stem = (int)(bytes - (is_total ? sizeof "ns_total" : sizeof "ns") + 1);
    const char *unit = strstr(help, "nanoseconds");
    const int before_unit = (int)(unit != NULL ? (size_t)(unit - help) : strlen(help));
    char whole[128];

    if (!is_total && !ends_with(name, bytes, "_ns"))
        return;
    (void)snprintf(whole, sizeof whole, "%s%.*sseconds%s", prefix, stem, name, is_total ? "_total" : "");
    dfs_conf_text_add(emitting->text, "# HELP %s %.*s%s\n# TYPE %s %s\n%s %llu.%09llu\n", whole, before_unit, help,
                      unit != NULL ? unit + strlen("nano") : "", whole, type, whole,
                      (unsigned long long)(value / DFS_SECONDS), (unsigned long long)(value % DFS_SECONDS));
}

/* The part of the name that the three kinds of lines of a histogram share; 0: it is none. */
static size_t histogram_bytes(const char *name, size_t bytes)
{
    static const char *const ends[] = {"_ms_bucket", "_ms_sum", "_ms_count"};

    for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++)
        if (ends_with(name, bytes, ends[i]))
            return bytes - strlen(ends[i]) + strlen("_ms");
    return 0;
}

/* `name` may end with labels: "dfs_meta_check{name=\"X\"}". Those of one metric come together. */
static void emit(void *ctx, const char *name, const char *help, uint64_t value)
{
    struct emitting *emitting = ctx;
    const struct dfs_daemon_role *role = emitting->daemon->role;
    const char *prefix = strncmp(name, "dfs_", 4) == 0 ? "" : role->metric_prefix;
    const size_t name_bytes = strcspn(name, "{");
    const size_t shared_bytes = histogram_bytes(name, name_bytes);
    const size_t bytes = shared_bytes > 0 ? shared_bytes : name_bytes;
    const bool is_counter = ends_with(name, bytes, "_total") || (role->is_counter != NULL && role->is_counter(name));
    const char *type = shared_bytes > 0 ? "histogram" : is_counter ? "counter" : "gauge";

    if (strlen(emitting->last) != bytes || memcmp(emitting->last, name, bytes) != 0)
        dfs_conf_text_add(emitting->text, "# HELP %s%.*s %s\n# TYPE %s%.*s %s\n", prefix, (int)bytes, name, help,
                          prefix, (int)bytes, name, type);
    (void)snprintf(emitting->last, sizeof emitting->last, "%.*s", (int)bytes, name);
    dfs_conf_text_add(emitting->text, "%s%s %llu\n", prefix, name, (unsigned long long)value);
    emit_seconds(emitting, prefix, name, bytes, help, type, value);
}

static void emit_host(struct emitting *emitting)
{
    struct dfs_real_stats stats;

    dfs_real_get_stats(emitting->daemon->real, &stats);
    emit(emitting, "dfs_build_info{version=\"" DFS_VERSION "\"}", "Always 1; the label is the server's version", 1);
    emit(emitting, "dfs_host_connections", "Open connections", stats.connections);
    emit(emitting, "dfs_host_accepted_total", "Incoming connections that completed the handshake", stats.accepted);
    emit(emitting, "dfs_host_opened_total", "Outgoing connections that completed the handshake", stats.opened);
    emit(emitting, "dfs_host_resumed_total", "Incoming and outgoing connections that resumed a TLS session",
         stats.resumed);
    emit(emitting, "dfs_host_refused_total", "Connections refused because of the connection limit", stats.refused);
    emit(emitting, "dfs_host_handshakes_failed_total", "Handshakes that failed or timed out", stats.handshakes_failed);
    emit(emitting, "dfs_host_received_bytes_total", "Bytes received on connections, excluding TLS overhead",
         stats.received_bytes);
    emit(emitting, "dfs_host_sent_bytes_total", "Bytes sent on connections, excluding TLS overhead", stats.sent_bytes);
    emit(emitting, "dfs_host_datagrams_received_total", "Datagrams received", stats.datagrams_received);
    emit(emitting, "dfs_host_datagrams_sent_total", "Datagrams sent", stats.datagrams_sent);
    emit(emitting, "dfs_host_datagrams_dropped_total", "Datagrams that could not be sent", stats.datagrams_dropped);
    emit(emitting, "dfs_host_disk_operations_total", "Disk operations submitted", stats.disk_operations);
    emit(emitting, "dfs_host_disk_failures_total", "Disk operations that failed with an I/O error or for lack of space",
         stats.disk_failures);
    if (emitting->daemon->renewal != NULL)
        emit(emitting, "dfs_host_certificate_end_seconds",
             "Expiry time of the server's certificate, in seconds since 1970",
             dfs_renewal_end_s(emitting->daemon->renewal));
    emit(emitting, "dfs_host_steps_total",
         "Events (messages, timers, disk completions) processed by the server's event loop", stats.steps);
    emit(emitting, "dfs_host_step_longest_ns",
         "Longest time that the server's event loop spent on one event, in nanoseconds", stats.step_longest_ns);
    emit(emitting, "dfs_host_log_lines_dropped_total", "Log lines dropped because standard error was blocked",
         dfs_log_writer_dropped());
}

void dfs_monitor_answer(const struct dfs_monitored *daemon, struct dfs_ask *ask, const char *line)
{
    struct dfs_conf_text text = {0};
    struct emitting emitting = {.daemon = daemon, .text = &text};

    if (strcmp(line, "/metrics") == 0 && daemon->machine != NULL) {
        dfs_conf_text_add(&text, "200 ");
        daemon->role->metrics(daemon->machine, emit, &emitting);
        emit_host(&emitting);
    } else if (strcmp(line, "/readyz") != 0 && strcmp(line, "/metrics") != 0) {
        /* A supervisor must not restart a daemon that is only waiting for another one. */
        dfs_conf_text_add(&text, "200 ok\n");
    } else if (daemon->machine == NULL || daemon->stopping) {
        dfs_conf_text_add(&text, "503 stopping\n");
    } else {
        dfs_conf_text_add(&text, daemon->role->is_ready(daemon->machine) ? "200 ok\n" : "503 not ready; see the log\n");
    }
    dfs_ask_done(ask, &text);
}
