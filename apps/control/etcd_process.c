#include "apps/control/etcd_process.h"

#include "apps/common/control/plan.h"
#include "apps/common/os/file.h"
#include "net_real/real.h"

#include <errno.h>
#include <ftw.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define CONFIG_FILE "control/etcd.json"
#define RESTART_NS (3 * DFS_SECONDS)
#define STOP_NS (8 * DFS_SECONDS)
#define STOP_POLL_US 20000
/* etcd keeps this many entries in memory, and one has up to half a megabyte. */
#define SNAPSHOT_COUNT 5000
/* The largest quota that etcd recommends. The journal takes at most half. */
#define QUOTA_BYTES ((json_int_t)8 << 30)

static struct control_path data_dir_of(const struct control_local *local, uint32_t generation)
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

static json_t *configuration(const struct control_local *local, const struct control_hosts *hosts, int own, bool is_new)
{
    const uint32_t generation = hosts->flags / CONTROL_GENERATION;
    json_t *client = control_address_json("https://", hosts->at[own].etcd);
    json_t *peer = control_address_json("https://", control_address(&hosts->at[own], CONTROL_PORT_PEER));
    json_t *tls =
        json_pack("{s:s, s:s, s:s, s:b}", "trusted-ca-file", control_path(local->directory, CONTROL_ETCD_CA).text,
                  "cert-file", control_path(local->directory, CONTROL_ETCD_CERTIFICATE).text, "key-file",
                  control_path(local->directory, CONTROL_ETCD_KEY).text, "client-cert-auth", true);
    const struct {
        const char *key;
        json_t *value;
    } settings[] = {
        {"name", json_string(hosts->at[own].name)},
        {"data-dir", json_string(data_dir_of(local, generation).text)},
        {"listen-client-urls", client},
        {"advertise-client-urls", json_incref(client)},
        {"listen-peer-urls", peer},
        {"initial-advertise-peer-urls", json_incref(peer)},
        {"client-transport-security", tls},
        {"peer-transport-security", json_incref(tls)},
        {"initial-cluster", initial_cluster(hosts, own)},
        {"initial-cluster-state", json_string(is_new ? "new" : "existing")},
        {"initial-cluster-token", json_sprintf("dfs-%u", generation)},
        {"strict-reconfig-check", json_true()},
        {"pre-vote", json_true()}, /* a member that returns from a partition forces no election */
        {"snapshot-count", json_integer(SNAPSHOT_COUNT)},
        {"quota-backend-bytes", json_integer(QUOTA_BYTES)},
        {"auto-compaction-mode", json_string("periodic")},
        {"auto-compaction-retention", json_string("5m")},
        {"logger", json_string("zap")},
        {"log-level", json_string("error")},
    };
    json_t *config = json_object();

    for (size_t i = 0; i < sizeof settings / sizeof settings[0]; i++)
        (void)json_object_set_new(config, settings[i].key, settings[i].value);
    return config;
}

static pid_t spawn(struct control_path program, struct control_path config)
{
    char option[] = "--config-file";
    char arm[] = "ETCD_UNSUPPORTED_ARCH=arm64"; /* etcd 3.4 needs it there, and ignores it elsewhere */
    char *const argv[] = {program.text, option, config.text, NULL};
    char *const environment[] = {arm, NULL};
    const pid_t parent = getpid();
    const pid_t pid = fork();
    sigset_t none;

    if (pid != 0)
        return pid;
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    (void)closefrom(3);
    /* An orphan would hold the ports and the directory against the next agent. */
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent)
        (void)execve(program.text, argv, environment);
    _exit(127);
}

static enum dfs_status start(struct etcd_process *process, const struct control_local *local,
                             const struct control_hosts *hosts, int own, struct dfs_why *ret_why)
{
    const struct control_path data_dir = data_dir_of(local, process->generation);
    const enum control_etcd_mode mode = control_etcd_mode(hosts, own, control_has(data_dir.text, "member/wal"));
    struct control_path program;

    if (mode == CONTROL_ETCD_OFF)
        return DFS_OK;
    if (mode == CONTROL_ETCD_LOST) {
        dfs_why_set(ret_why,
                    "etcd's data in %s is missing; mount its disk, or remove this control host and join it again. "
                    "If most hosts have lost it, run dfs control recover",
                    data_dir.text);
        return DFS_STORE_LOST;
    }
    if (!control_find_etcd(&program)) {
        dfs_why_set(ret_why, CONTROL_NO_ETCD);
        return DFS_BAD_CONFIG;
    }
    /* Earlier generations never held the journal. */
    for (uint32_t old = 0; old < process->generation; old++)
        (void)nftw(data_dir_of(local, old).text, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
    enum dfs_status status = dfs_directory_make(data_dir.text, 0700, ret_why);

    if (status == DFS_OK)
        status = control_write_json(local->directory, CONFIG_FILE,
                                    configuration(local, hosts, own, mode == CONTROL_ETCD_NEW), ret_why);
    if (status != DFS_OK)
        return status;
    const pid_t pid = spawn(program, control_path(local->directory, CONFIG_FILE));

    if (pid < 0)
        return dfs_file_failed(program.text, errno, ret_why);
    process->pid = pid;
    process->start_at = dfs_time_add(dfs_real_mono(), RESTART_NS);
    dfs_log(DFS_LOG_INFO, "etcd", "started %s as process %d", program.text, (int)pid);
    return DFS_OK;
}

enum dfs_status etcd_process_tend(struct etcd_process *process, const struct control_local *local,
                                  const struct control_hosts *hosts, int own, struct dfs_why *ret_why)
{
    int code;

    if (process->generation != hosts->flags / CONTROL_GENERATION)
        etcd_process_stop(process);
    process->generation = hosts->flags / CONTROL_GENERATION;
    if (process->pid != 0 && waitpid(process->pid, &code, WNOHANG) == process->pid) {
        dfs_log(DFS_LOG_WARNING, "etcd", "ended with %s %d", WIFEXITED(code) ? "exit code" : "signal",
                WIFEXITED(code) ? WEXITSTATUS(code) : WTERMSIG(code));
        process->pid = 0;
    }
    return process->pid == 0 && dfs_real_mono() >= process->start_at ? start(process, local, hosts, own, ret_why)
                                                                     : DFS_OK;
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
