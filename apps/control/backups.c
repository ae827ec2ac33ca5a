#include "apps/control/backups.h"

#include "apps/common/control/call.h"
#include "apps/common/os/file.h"
#include "apps/common/os/program.h"
#include "apps/common/setup/service.h"
#include "apps/common/status/services.h"
#include "apps/control/view.h"
#include "core/base/hash.h"
#include "core/base/mem.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define STATE_FILE "backup.state" /* the last success */
#define PACKAGE_ARCHIVES "/var/backups/dfs"
#define ARCHIVES_KEPT "14"
#define PERIOD "1d"
#define PERIOD_MS (UINT64_C(24) * 3600 * 1000)
#define NIGHT_HOUR 3

#define ASK_EVERY_NS (3 * DFS_SECONDS)
#define ASK_OLD_LEADER_EVERY_NS (60 * DFS_SECONDS)
/* Hosts and their disks join in quick succession, and one archive should cover them. */
#define SETTLE_NS (8 * DFS_SECONDS)
#define RETRY_MIN_NS (5 * DFS_SECONDS)
#define RETRY_MAX_NS (600 * DFS_SECONDS)
/* A backup that hangs must not prevent the next night's. */
#define RUN_MAX_NS (UINT64_C(12) * 3600 * DFS_SECONDS)
#define STOP_POLLS 100
#define STOP_POLL_US 50000
#define EXIT_NOT_FOUND 127

/* A backup that has begun. */
struct attempt {
    time_t at;
    uint64_t subject; /* see subject_of */
    uint64_t servers; /* see learn_servers */
};

struct backups {
    const char *directory;
    char *program;
    struct view view;
    char keys[DFS_RECIPIENT_BYTES_MAX + 1];
    struct dfs_addr leader; /* the server that has last told the keys */
    uint32_t next_server;   /* the one to ask first */
    dfs_time_ns ask_at;
    uint64_t servers;       /* as last learned */
    dfs_time_ns servers_at; /* when they changed */
    pid_t pid;              /* 0: no backup is running */
    dfs_time_ns kill_at;    /* of that process */
    struct attempt last;
    struct attempt succeeded;
    dfs_time_ns retry_at;
    dfs_duration_ns pause_ns; /* before that retry; 0: the last attempt has not failed */
};

/* The setting ------------------------------------------------------------------------------------------------------ */

/* Without a leader, no backup could be taken either. */
static bool learn_keys(struct backups *backups)
{
    const struct dfs_addrs servers = view_metadata_servers(&backups->view);
    const dfs_time_ns until = dfs_time_add(dfs_real_mono(), CONTROL_CALL_NS / 2);

    for (uint32_t i = 0; i < servers.count && dfs_real_mono() < until; i++, backups->next_server++) {
        const struct dfs_addr server = servers.at[backups->next_server % servers.count];
        const enum dfs_status status = control_fetch_recipient(&backups->view.local, server, backups->keys);

        if (status == DFS_DENIED)
            backups->ask_at = dfs_time_add(dfs_real_mono(), ASK_OLD_LEADER_EVERY_NS);
        if (status == DFS_OK) {
            backups->leader = server;
            return true;
        }
    }
    return false;
}

/*
 * A restored cluster finds and admits the data servers that its archive lists, and one that has left may have taken an
 * archive with it. false: no backup should begin, because the set is still changing, or no server could store it.
 */
static bool learn_servers(struct backups *backups)
{
    [[gnu::cleanup(control_servers_close)]] struct control_servers listed = {};
    bool has_target = false;
    uint64_t hash = 0;

    if (control_fetch_servers_at(&backups->view.local, backups->leader, &listed) != DFS_OK)
        return false;
    for (size_t i = 0; i < listed.count; i++) {
        const struct control_server *server = &listed.at[i];

        hash = dfs_hash64(hash, &server->node, sizeof server->node);
        hash = dfs_hash64(hash, &server->addr, sizeof server->addr);
        has_target |= !server->is_stopped && server->state != DFS_NODE_JOINING;
    }
    if (backups->servers != (hash >> 1 | 1) || !has_target)
        backups->servers_at = dfs_real_mono();
    backups->servers = hash >> 1 | 1;
    return dfs_real_mono() - backups->servers_at >= SETTLE_NS;
}

/* The schedule ----------------------------------------------------------------------------------------------------- */

/*
 * When this changes, the last archive no longer counts: it is for other keys, or from before this host was restored or
 * joined again. The same holds when a host is removed, because the cluster's newest archive may be gone with it.
 */
static uint64_t subject_of(const struct backups *backups)
{
    const struct control_hosts *hosts = &backups->view.hosts;
    uint64_t hash = dfs_hash64(0, backups->keys, strlen(backups->keys));

    hash = dfs_hash64(hash, &backups->view.local.node, sizeof backups->view.local.node);
    return dfs_hash64(hash, hosts->revoked, hosts->revoked_count * sizeof hosts->revoked[0]) >> 1 | 1;
}

/* The hosts of a cluster choose the same minute, so that their archives list nearly the same versions. */
static time_t last_night(const struct backups *backups, time_t now)
{
    time_t night = now + 1;

    for (int days = 0; night > now; days++) {
        struct tm local;

        (void)localtime_r(&now, &local);
        night = mktime(&(struct tm){.tm_year = local.tm_year,
                                    .tm_mon = local.tm_mon,
                                    .tm_mday = local.tm_mday - days,
                                    .tm_hour = NIGHT_HOUR,
                                    .tm_min = backups->view.local.meta.cluster.bytes[0] % 60,
                                    .tm_isdst = -1});
    }
    return night;
}

static bool differs(const struct attempt *one, const struct attempt *other)
{
    return one->subject != other->subject || one->servers != other->servers;
}

static bool is_due(const struct backups *backups, struct attempt next)
{
    const struct attempt *done = &backups->succeeded;

    if (backups->pause_ns != 0)
        return differs(&next, &backups->last) || dfs_real_mono() >= backups->retry_at;
    /* The clock may have been set back. */
    const bool is_in_future = done->at > next.at + (time_t)(PERIOD_MS / 1000);

    return differs(&next, done) || done->at < last_night(backups, next.at) || is_in_future;
}

static void save_success(struct backups *backups, struct attempt attempt)
{
    const struct control_last_backup last = {
        .began_s = (uint64_t)attempt.at, .subject = attempt.subject, .servers = attempt.servers};
    struct dfs_why why;

    backups->succeeded = attempt;
    backups->pause_ns = 0;
    if (control_write_json(backups->directory, STATE_FILE, control_write_last_backup(&last), &why) != DFS_OK)
        dfs_log(DFS_LOG_WARNING, "backup", "%s", why.text);
}

/* `error` NULL: the command has reported its failure itself. */
static void fail(struct backups *backups, const char *error)
{
    backups->pause_ns = dfs_time_min(dfs_time_max(2 * backups->pause_ns, RETRY_MIN_NS), RETRY_MAX_NS);
    backups->retry_at = dfs_time_add(dfs_real_mono(), backups->pause_ns);
    dfs_log(DFS_LOG_WARNING, "backup", "%s (retrying in %llu s)",
            error != NULL ? error : "dfs cluster backup has failed",
            (unsigned long long)(backups->pause_ns / DFS_SECONDS));
    if (error != NULL) {
        struct dfs_service_draft draft;

        dfs_service_draft_init(&draft, DFS_SERVICE_BACKUP, NULL, PERIOD_MS);
        dfs_service_draft_set(&draft, error, NULL);
        control_report_service(&backups->view.local, backups->leader, &draft.message);
    }
}

/* The process ------------------------------------------------------------------------------------------------------ */

/* The caller frees it. */
static char *archive_directory(const struct backups *backups)
{
    struct stat own;
    struct stat usual;
    const bool is_packaged = stat(backups->directory, &own) == 0 && stat(SERVICE_CONFIG_DIR, &usual) == 0 &&
                             own.st_dev == usual.st_dev && own.st_ino == usual.st_ino;

    return dfs_path_beside(backups->view.local.meta.data_dir, is_packaged ? PACKAGE_ARCHIVES : "backups");
}

[[noreturn]] static void become_backup(const char *program, char *const argv[], pid_t agent)
{
    sigset_t none;

    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    if (prctl(PR_SET_PDEATHSIG, SIGTERM) != 0 || getppid() != agent)
        _exit(EXIT_NOT_FOUND);
    dfs_program_become(program, NULL, argv);
}

static void start(struct backups *backups, struct attempt attempt)
{
    struct control_path keys = control_path(backups->directory, CONTROL_BACKUP_KEYS_FILE);
    struct control_path config = control_path(backups->directory, ".");
    struct dfs_why why;

    backups->last = attempt;
    if (control_write_text(backups->directory, CONTROL_BACKUP_KEYS_FILE, backups->keys, &why) != DFS_OK) {
        fail(backups, why.text);
        return;
    }
    char *archives = archive_directory(backups);
    char *const argv[] = {backups->program,
                          (char[]){"cluster"},
                          (char[]){"backup"},
                          (char[]){"--config-dir"},
                          config.text,
                          (char[]){"--recipient"},
                          keys.text,
                          (char[]){"--keep=" ARCHIVES_KEPT},
                          (char[]){"--every=" PERIOD},
                          archives,
                          NULL};
    const pid_t agent = getpid();

    dfs_log(DFS_LOG_INFO, "backup", "writing an archive to %s", archives);
    backups->pid = fork();
    if (backups->pid == 0) {
        (void)mkdir(archives, 0700); /* here, because remote storage may hang; the command reports a failure */
        become_backup(backups->program, argv, agent);
    }
    backups->kill_at = dfs_time_add(dfs_real_mono(), RUN_MAX_NS);
    if (backups->pid < 0) {
        backups->pid = 0;
        (void)dfs_file_failed("cannot start dfs cluster backup", errno, &why);
        fail(backups, why.text);
    }
    dfs_free(archives);
}

static void watch(struct backups *backups)
{
    const bool is_late = dfs_real_mono() >= backups->kill_at;
    struct dfs_why why;
    int code = 0;

    if (waitpid(backups->pid, &code, WNOHANG) != backups->pid) {
        if (is_late)
            (void)kill(backups->pid, SIGKILL);
        return;
    }
    backups->pid = 0;
    if (code == 0) {
        save_success(backups, backups->last);
    } else if (WIFSIGNALED(code)) {
        dfs_why_set(&why, "dfs cluster backup %s; check this host's memory, and the disk for the archives",
                    is_late ? "did not finish within 12 hours" : "was killed");
        fail(backups, why.text);
    } else {
        dfs_why_set(&why, "cannot run %s; install the package dfs-client", backups->program);
        fail(backups, WEXITSTATUS(code) == EXIT_NOT_FOUND ? why.text : NULL);
    }
}

void backups_tend(struct backups *backups)
{
    if (backups->pid != 0)
        watch(backups);
    if (backups->pid != 0 || dfs_real_mono() < backups->ask_at)
        return;
    backups->ask_at = dfs_time_add(dfs_real_mono(), ASK_EVERY_NS);
    if (!view_load(&backups->view, backups->directory) || !learn_keys(backups))
        return;
    if (backups->keys[0] == '\0') {
        /* If the setting returns, so must this host's entry in the status. */
        backups->succeeded = (struct attempt){0};
        backups->pause_ns = 0;
        control_remove(backups->directory, STATE_FILE);
        control_remove(backups->directory, CONTROL_BACKUP_KEYS_FILE);
    } else if (learn_servers(backups)) {
        const struct attempt next = {.at = time(NULL), .subject = subject_of(backups), .servers = backups->servers};

        if (is_due(backups, next))
            start(backups, next);
    }
}

struct backups *backups_new(const char *directory)
{
    struct backups *backups = dfs_alloc_zero(sizeof *backups);
    CONTROL_SCOPED(last_backup) last = control_load_last_backup(directory, STATE_FILE);

    backups->directory = directory;
    backups->program = dfs_program_installed_path("dfs");
    backups->succeeded = (struct attempt){(time_t)last.began_s, last.subject, last.servers};
    return backups;
}

void backups_free(struct backups *backups)
{
    int polls = 0;

    /* SIGTERM lets it delete its partial archive. */
    if (backups->pid != 0 && kill(backups->pid, SIGTERM) == 0)
        while (waitpid(backups->pid, NULL, WNOHANG) == 0 && ++polls < STOP_POLLS)
            (void)usleep(STOP_POLL_US);
    if (polls == STOP_POLLS)
        (void)kill(backups->pid, SIGKILL);
    dfs_free(backups->program);
    dfs_free(backups);
}
