#include "apps/control/etcd_process.h"

#include "apps/common/control/call.h"
#include "apps/common/control/plan.h"
#include "apps/common/os/file.h"
#include "apps/common/own_address.h"
#include "apps/control/relay.h"
#include "core/base/assert.h"
#include "net_real/real.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <ftw.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#define RESTART_NS (3 * DFS_SECONDS)
#define STABLE_NS (5 * DFS_SECONDS) /* after RESTART_NS */
#define PROVEN_NS (120 * DFS_SECONDS)
#define CRASHES_MIN 3
#define EXEC_FAILED 127
#define STOP_NS (8 * DFS_SECONDS)
#define STOP_POLL_US 20000
/* etcd releases its log only at a snapshot, and an entry has up to half a megabyte. */
#define SNAPSHOT_COUNT "1000"
#define ARGUMENTS_MAX 40

struct control_path etcd_process_data_dir(const struct control_local *local, uint32_t generation)
{
    char name[16];

    (void)snprintf(name, sizeof name, "%u", generation);
    return control_path(local->etcd_dir.text, name);
}

static int remove_entry(const char *path, const struct stat *facts, int kind, struct FTW *walk)
{
    (void)facts;
    (void)kind;
    (void)walk;
    return remove(path);
}

void etcd_process_remove_data(const char *directory)
{
    (void)nftw(directory, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

static json_t *initial_cluster(const struct control_hosts *hosts, int own)
{
    struct dfs_conf_text list = {0};

    for (int i = 0; i < hosts->count; i++) {
        const struct dfs_addr peer = control_address(&hosts->at[i], CONTROL_PORT_PEER);
        char text[DFS_ADDRESS_TEXT_BYTES];

        dfs_address_print(&peer, text);
        if (i == own || hosts->at[i].member != 0)
            dfs_conf_text_add(&list, "%s%s=https://%s", list.count > 0 ? "," : "", hosts->at[i].name, text);
    }
    json_t *json = json_string(list.bytes);

    dfs_conf_text_close(&list);
    return json;
}

/* Flags, because etcd's configuration file has no keys for a revocation list. */
static json_t *member_flags(const struct control_local *local, const struct control_hosts *hosts, int own, bool is_new,
                            struct control_release release)
{
    const uint32_t generation = hosts->flags / CONTROL_GENERATION;
    json_t *client = control_address_json("https://", hosts->at[own].etcd);
    json_t *peer = control_address_json("https://", control_address(&hosts->at[own], CONTROL_PORT_PEER));
    json_t *ca = json_string(control_path(local->directory, CONTROL_ETCD_CA).text);
    json_t *certificate = json_string(control_path(local->directory, CONTROL_ETCD_CERTIFICATE).text);
    json_t *key = json_string(control_path(local->directory, CONTROL_ETCD_KEY).text);
    json_t *crl = json_string(control_path(local->directory, CONTROL_ETCD_CRL).text);
    const struct {
        const char *name;
        json_t *value;
    } settings[] = {
        {"name", json_string(hosts->at[own].name)},
        {"data-dir", json_string(etcd_process_data_dir(local, generation).text)},
        {"listen-client-urls", client},
        {"advertise-client-urls", json_incref(client)},
        {"listen-peer-urls", peer},
        {"initial-advertise-peer-urls", json_incref(peer)},
        {"client-cert-auth", json_string("true")},
        {"trusted-ca-file", ca},
        {"cert-file", certificate},
        {"key-file", key},
        {"client-crl-file", crl},
        {"peer-client-cert-auth", json_string("true")},
        {"peer-trusted-ca-file", json_incref(ca)},
        {"peer-cert-file", json_incref(certificate)},
        {"peer-key-file", json_incref(key)},
        {"peer-crl-file", json_incref(crl)},
        /* A host with several addresses may connect from another one than its certificate has. */
        {release.series < CONTROL_SERIES(3, 6) ? "experimental-peer-skip-client-san-verification"
                                               : "peer-skip-client-san-verification",
         json_string("true")},
        {"initial-cluster", initial_cluster(hosts, own)},
        {"initial-cluster-state", json_string(is_new ? "new" : "existing")},
        {"initial-cluster-token", json_sprintf("dfs-%u", generation)},
        {"strict-reconfig-check", json_string("true")},
        {"pre-vote", json_string("true")},          /* a member that returns from a partition forces no election */
        {"heartbeat-interval", json_string("200")}, /* ms; the most that etcd allows with its election timeout */
        {"snapshot-count", json_string(SNAPSHOT_COUNT)},
        {"auto-compaction-mode", json_string("periodic")},
        {"auto-compaction-retention", json_string("5m")},
    };
    json_t *flags = json_object();

    for (size_t i = 0; i < sizeof settings / sizeof settings[0]; i++)
        (void)json_object_set_new(flags, settings[i].name, settings[i].value);
    return flags;
}

static enum dfs_status spawn(struct control_etcd *etcd, json_t *take_flags, char *const *variables, pid_t *ret_pid,
                             struct dfs_why *ret_why)
{
    struct dfs_conf_text texts[ARGUMENTS_MAX] = {0};
    char *argv[ARGUMENTS_MAX + 2] = {etcd->path};
    size_t count = 0;
    const char *name;
    json_t *value;

    (void)json_object_update_new(
        take_flags, json_pack("{s:s, s:s, s:o}", "logger", "zap", "log-level", "error", "quota-backend-bytes",
                              json_sprintf("%llu", (unsigned long long)CONTROL_ETCD_QUOTA_BYTES)));
    json_object_foreach(take_flags, name, value)
    {
        DFS_ASSERT(count < ARGUMENTS_MAX);
        dfs_conf_text_add(&texts[count], "--%s=%s", name, json_string_value(value));
        argv[count + 1] = texts[count].bytes;
        count++;
    }
    const pid_t pid = control_spawn_etcd(argv, variables, -1);
    const enum dfs_status status = pid < 0 ? dfs_file_failed(etcd->path, errno, ret_why) : DFS_OK;

    while (count > 0)
        dfs_conf_text_close(&texts[--count]);
    json_decref(take_flags);
    *ret_pid = pid < 0 ? 0 : pid;
    return status;
}

enum dfs_status etcd_process_spawn(struct control_etcd *etcd, json_t *take_flags, pid_t *ret_pid,
                                   struct dfs_why *ret_why)
{
    return spawn(etcd, take_flags, NULL, ret_pid, ret_why);
}

/* A member that has moved may know only the former addresses of the others, and they only its former one. */
static enum dfs_status spawn_member(struct etcd_process *process, struct control_etcd *etcd, json_t *take_flags,
                                    const struct control_host *own, struct dfs_why *ret_why)
{
    char client[DFS_ADDRESS_TEXT_BYTES];
    char proxy[64];
    char no_proxy[DFS_ADDRESS_TEXT_BYTES + 16];
    char *const variables[CONTROL_ETCD_VARIABLES] = {proxy, no_proxy};
    const uint16_t relay_port = own->former_count > 0 ? relay_start() : 0;

    dfs_address_print(&own->etcd, client);
    (void)snprintf(proxy, sizeof proxy, "HTTPS_PROXY=http://127.0.0.1:%u", relay_port);
    (void)snprintf(no_proxy, sizeof no_proxy, "NO_PROXY=%s", client);
    process->address = own->etcd;
    return spawn(etcd, take_flags, relay_port != 0 ? variables : NULL, &process->pid, ret_why);
}

bool etcd_process_has_data(const char *directory)
{
    DIR *wal = opendir(control_path(directory, "member/wal").text);
    bool has_segment = wal == NULL && errno != ENOENT; /* etcd reports what else is wrong */

    for (const struct dirent *entry; wal != NULL && !has_segment && (entry = readdir(wal)) != NULL;)
        has_segment = fnmatch("*.wal", entry->d_name, 0) == 0;
    if (wal != NULL)
        (void)closedir(wal);
    return has_segment;
}

enum dfs_status etcd_process_prepare(const struct control_local *local, const struct control_hosts *hosts, int own,
                                     enum control_etcd_mode *ret_mode, struct control_etcd *ret_etcd,
                                     struct dfs_why *ret_why)
{
    const struct control_path data_dir = etcd_process_data_dir(local, hosts->flags / CONTROL_GENERATION);

    *ret_mode = control_etcd_mode(hosts, own, etcd_process_has_data(data_dir.text));
    if (*ret_mode == CONTROL_ETCD_LOST) {
        dfs_why_set(ret_why,
                    "etcd's data in %s is missing; mount its disk. If the directory is empty, the member is replaced. "
                    "If most hosts have lost it, run dfs control recover",
                    data_dir.text);
        return DFS_STORE_LOST;
    }
    return *ret_mode == CONTROL_ETCD_OFF || control_find_etcd(ret_etcd, ret_why) == DFS_OK ? DFS_OK : DFS_BAD_CONFIG;
}

/* The member does not run, so whatever accepts a connection is another process. */
static void set_broken(struct etcd_process *process, const struct control_host *own)
{
    const struct dfs_addr peer = control_address(own, CONTROL_PORT_PEER);

    DFS_ASSERT(process->pid == 0);
    process->is_broken = true;
    process->is_port_taken = control_port_accepts(&own->etcd) || control_port_accepts(&peer);
}

static enum dfs_status start(struct etcd_process *process, const struct control_local *local,
                             const struct control_hosts *hosts, int own, struct dfs_why *ret_why)
{
    const struct control_path data_dir = etcd_process_data_dir(local, process->generation);
    enum control_etcd_mode mode;
    struct control_etcd etcd;
    enum dfs_status status = etcd_process_prepare(local, hosts, own, &mode, &etcd, ret_why);

    /* Without the directory, its disk is probably not mounted. */
    if (mode == CONTROL_ETCD_LOST && dfs_directory_exists(data_dir.text))
        set_broken(process, &hosts->at[own]);
    if (status != DFS_OK || mode == CONTROL_ETCD_OFF)
        return status;
    /* Earlier generations never held the journal. */
    for (uint32_t old = 0; old < process->generation; old++)
        etcd_process_remove_data(etcd_process_data_dir(local, old).text);
    status = dfs_directory_make(data_dir.text, 0700, ret_why);
    if (status == DFS_OK)
        status = spawn_member(process, &etcd, member_flags(local, hosts, own, mode == CONTROL_ETCD_NEW, etcd.release),
                              &hosts->at[own], ret_why);
    if (status != DFS_OK)
        return status;
    process->start_at = dfs_time_add(dfs_real_mono(), RESTART_NS);
    dfs_log(DFS_LOG_INFO, "etcd", "started %s %s as process %d", etcd.path, etcd.release.text, (int)process->pid);
    return DFS_OK;
}

/* Without its log, etcd would acknowledge changes that a restart loses. dfs status reports the stopped member. */
static void stop_if_log_deleted(struct etcd_process *process, const struct control_local *local)
{
    const struct control_path data_dir = etcd_process_data_dir(local, process->generation);
    const bool had_log = process->has_log;

    process->has_log = process->pid != 0 && etcd_process_has_data(data_dir.text);
    if (process->pid == 0 || !had_log || process->has_log)
        return;
    dfs_log(DFS_LOG_ERROR, "etcd", "its log in %s was deleted; stopping it", data_dir.text);
    etcd_process_stop(process);
}

/* etcd panics or exits on data that it cannot use, with many different messages. */
static bool is_crash(int code)
{
    if (WIFEXITED(code))
        return WEXITSTATUS(code) != EXEC_FAILED;
    return WTERMSIG(code) == SIGABRT || WTERMSIG(code) == SIGBUS || WTERMSIG(code) == SIGSEGV;
}

static void reap(struct etcd_process *process, const struct control_host *own)
{
    int code;

    if (process->pid == 0)
        return;
    if (waitpid(process->pid, &code, WNOHANG) != process->pid) {
        if (dfs_real_mono() >= dfs_time_add(process->start_at, STABLE_NS)) {
            process->exits = 0;
            process->is_broken = false;
        }
        if (dfs_real_mono() >= dfs_time_add(process->start_at, PROVEN_NS))
            process->crashes = 0;
        return;
    }
    dfs_log(DFS_LOG_WARNING, "etcd", "ended with %s %d", WIFEXITED(code) ? "exit code" : "signal",
            WIFEXITED(code) ? WEXITSTATUS(code) : WTERMSIG(code));
    process->pid = 0;
    process->exits++;
    if (is_crash(code) && ++process->crashes >= CRASHES_MIN)
        set_broken(process, own);
}

enum dfs_status etcd_process_tend(struct etcd_process *process, const struct control_local *local,
                                  const struct control_hosts *hosts, int own, struct dfs_why *ret_why)
{
    relay_set_hosts(hosts);
    if (process->generation != hosts->flags / CONTROL_GENERATION ||
        !dfs_address_has_ip_of(&process->address, &hosts->at[own].etcd))
        etcd_process_stop(process);
    process->generation = hosts->flags / CONTROL_GENERATION;
    reap(process, &hosts->at[own]);
    stop_if_log_deleted(process, local);
    if (process->pid == 0 && dfs_real_mono() >= process->start_at) {
        const enum dfs_status status = start(process, local, hosts, own, ret_why);

        if (status != DFS_OK)
            return status;
    }
    if (process->exits < 2)
        return DFS_OK;
    dfs_why_set(ret_why, "etcd keeps exiting; see its messages with journalctl -u dfs-control");
    return DFS_UNAVAILABLE;
}

void etcd_process_stop(struct etcd_process *process)
{
    const dfs_time_ns until = dfs_time_add(dfs_real_mono(), STOP_NS);

    if (process->pid == 0)
        return;
    (void)kill(process->pid, SIGTERM);
    while (waitpid(process->pid, NULL, WNOHANG) == 0) {
        if (dfs_real_mono() >= until)
            (void)kill(process->pid, SIGKILL);
        (void)usleep(STOP_POLL_US);
    }
    process->pid = 0;
}
